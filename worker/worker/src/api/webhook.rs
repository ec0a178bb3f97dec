//! Passes a webhook to the instance of its source, which authenticates it. The node has not.

use super::http::{Reply, Request, Response};
use super::reports::placement;
use crate::error::ApiError;
use crate::worker::Worker;
use base::NamespaceName;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use connectors::framework::{Rejection, Webhook};
use functions::name::FunctionName;
use functions::placement::Assignment;
use functions::spec::Runtime;
use serde_json::json;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(20);

pub(super) async fn receive(worker: &Worker, request: &Request, [tenant, local, name]: [&str; 3]) -> Reply {
    let name = NamespaceName::new(tenant, local).ok().and_then(|namespace| FunctionName::new(namespace, name).ok());
    let webhook = Webhook { headers: request.headers.clone(), body: request.body.clone() };
    let result = match name {
        Some(name) => within_timeout(deliver(worker, &name, webhook)).await,
        None => Err(Rejection::NotFound),
    };
    result.map(|()| Response::json(&json!({}))).map_err(|rejection| match rejection {
        Rejection::NotFound => ApiError::new(404, "there is no such webhook source; check the URL"),
        Rejection::Unauthenticated(reason) => ApiError::new(401, reason),
        Rejection::Unavailable => {
            ApiError::unavailable("the source cannot store the webhook in this region now; send it again")
        }
    })
}

/// Serves a webhook that another worker got.
pub(super) async fn receive_from_peer(worker: &Worker, request: &Request) -> Reply {
    let (name, headers, body): (_, _, String) = request.json()?;
    let webhook = Webhook { headers, body: STANDARD.decode(body).map_err(ApiError::invalid)?.into() };
    Ok(Response::json(&match worker.instances.source(&name) {
        Some(source) => within_timeout(source.receive(webhook)).await,
        None => Err(Rejection::Unavailable),
    }))
}

async fn within_timeout(work: impl Future<Output = Result<(), Rejection>>) -> Result<(), Rejection> {
    tokio::time::timeout(TIMEOUT, work).await.unwrap_or(Err(Rejection::Unavailable))
}

async fn deliver(worker: &Worker, name: &FunctionName, webhook: Webhook) -> Result<(), Rejection> {
    if let Some(source) = worker.instances.source(name) {
        return source.receive(webhook).await;
    }
    let catalog = worker.catalogs.all(&worker.region).into_iter().find(|catalog| catalog.namespace == name.namespace);
    let catalog = catalog.ok_or(Rejection::NotFound)?;
    if !catalog
        .function(name)
        .is_some_and(|found| found.spec.runtime == Runtime::Source && found.spec.builtin == "http")
    {
        // A sender may give up after a 404, so a worker that has not read the catalog yet does not send one.
        let is_read = catalog.rows().lock().bytes() > 0;
        return Err(if is_read { Rejection::NotFound } else { Rejection::Unavailable });
    }
    let placed = placement(worker).into_iter().find(|(function, _)| function.name == *name);
    let Some(Assignment::Worker(peer)) = placed.and_then(|(_, mut instances)| instances.pop()) else {
        return Err(Rejection::Unavailable);
    };
    let slots = worker.slots.of(name.namespace.tenant());
    let _slot = slots.forwarding.acquire().await;
    let body = json!([name, webhook.headers, STANDARD.encode(webhook.body)]);
    let response = worker.region.call("POST", &format!("/admin/v2/worker/peers/{peer}/webhook"), Some(&body)).await;
    response
        .ok()
        .and_then(|response| serde_json::from_slice(&response.body).ok())
        .unwrap_or(Err(Rejection::Unavailable))
}
