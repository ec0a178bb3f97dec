//! `POST /admin/v2/sql`, as docs/reference/sql.md describes it.

use super::http::{Reply, Request, Response};
use crate::sql::Query;
use crate::worker::Worker;
use futures_util::FutureExt;

pub(super) async fn query(worker: &Worker, request: &Request) -> Reply {
    let query = Query {
        region: &worker.region,
        usage: &worker.usage,
        accounts: &worker.queries,
        locate: &|table| async move { crate::tables::locate(worker, &table).await }.boxed(),
        auth_token: worker.settings.auth_token.as_deref(),
        caller: &request.caller,
        role: &request.role,
        body: &request.body,
    };
    let outcome = tokio::select! {
        outcome = Box::pin(query.run()) => outcome,
        () = request.abandoned.notified() => return Ok(Response::done()),
    };
    Ok(match outcome {
        Ok((content_type, body)) => Response::new(content_type, body),
        Err(error) => Response { status: error.http_status(), ..Response::json(&error) },
    })
}
