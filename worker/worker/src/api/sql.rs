//! `POST /admin/v2/sql`, as docs/reference/sql.md describes it.

use super::http::{Reply, Request, Response};
use super::tables::source_warning;
use crate::catalog::Catalog;
use crate::error::ApiError;
use crate::sql::Query;
use crate::worker::Worker;
use base::{NamespaceName, TopicName};
use client::task::lock;
use futures_util::FutureExt;
use lake::tables::Location;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::timeout;

/// A result does not wait longer for the worker that runs a mirror's source.
const SOURCE_STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// Catching up with a catalog takes requests, so a query does it once for each namespace.
type Catalogs = Mutex<BTreeMap<NamespaceName, Arc<OnceCell<Option<Arc<Catalog>>>>>>;

pub(super) async fn query(worker: &Worker, request: &Request) -> Reply {
    let catalogs = Catalogs::default();
    let query = Query {
        region: &worker.region,
        usage: &worker.usage,
        accounts: &worker.queries,
        locate: &|table| locate(worker, &catalogs, table).boxed(),
        mirror_warning: &|mirror| mirror_warning(worker, mirror).boxed(),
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
        Ok((content_type, (body, warnings))) => Response { warnings, ..Response::new(content_type, body) },
        Err(error) => Response { status: error.http_status(), ..Response::json(&error) },
    })
}

async fn locate(worker: &Worker, catalogs: &Catalogs, table: TopicName) -> Result<Option<Location>, ApiError> {
    let cell = Arc::clone(lock(catalogs).entry(table.namespace().clone()).or_default());
    let catalog = cell.get_or_try_init(|| worker.catalogs.current(&worker.region, table.namespace()).boxed()).await?;
    crate::tables::locate_for_query(worker, catalog.as_deref(), &table).await
}

async fn mirror_warning(worker: &Worker, mirror: TopicName) -> Option<String> {
    let warning = timeout(SOURCE_STATUS_TIMEOUT, Box::pin(source_warning(worker, &mirror))).await;
    warning.unwrap_or_else(|_| Some("the state of its source is unknown, so rows may be outdated".to_owned()))
}
