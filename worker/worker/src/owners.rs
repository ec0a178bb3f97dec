//! Has the region check the owners of all functions and connectors, so that placement stops those that it denies (ADR 0049).
//!
//! An instance whose owner is not checked yet can be placed: the region also checks the owner before it issues a token.

use crate::catalog::{Catalog, put};
use crate::error::ApiError;
use crate::worker::Worker;
use client::task::lock;
use functions::catalog::{FUNCTIONS, Function, FunctionRecord};
use functions::placement::{Denial, Denials};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// An owner can be as large as a token, and a request has at most 1 MiB.
const OWNERS_PER_REQUEST: usize = 25;

pub(crate) async fn run(worker: Arc<Worker>) {
    loop {
        match check(&worker).await {
            Ok(denials) => apply(&worker, denials),
            Err(error) => tracing::debug!("cannot check the owners of functions; trying again: {}", error.reason),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn check(worker: &Worker) -> Result<Denials, ApiError> {
    let region = &worker.region;
    let mut groups = BTreeMap::<String, (Value, Vec<_>)>::new();
    for function in worker.catalogs.functions(region) {
        let Function { name, record, spec } = &*function;
        if let Some(owner) = record.owner.as_ref().filter(|_| !region.tenant(&name.namespace).suspended) {
            let deployment = json!({"namespace": name.namespace, "kind": spec.runtime.kind(), "scope": record.scope, "owner": owner});
            let (_, members) = groups.entry(deployment.to_string()).or_insert_with(|| (deployment, Vec::new()));
            members.push((name.clone(), record.version));
        }
    }
    let groups = Vec::from_iter(groups.into_values());
    let mut denials = Denials::default();
    for groups in groups.chunks(OWNERS_PER_REQUEST) {
        let body: Value = groups.iter().map(|(deployment, _)| deployment.clone()).collect();
        let request = region.call("POST", "/admin/v2/worker/owners", Some(&body));
        let response = tokio::time::timeout(REQUEST_TIMEOUT, request).await.map_err(ApiError::unavailable)??;
        let results: Vec<Option<Denial>> = serde_json::from_slice(&response.body).map_err(ApiError::unavailable)?;
        for ((_, members), denial) in groups.iter().zip(results) {
            denials.0.extend(members.iter().filter_map(|member| Some((member.clone(), denial.clone()?))));
        }
    }
    Ok(denials)
}

fn apply(worker: &Worker, denials: Denials) {
    let before = worker.denials();
    for ((name, _), denial) in denials.0.iter().filter(|(key, _)| !before.0.contains_key(key)) {
        tracing::warn!(function = %name, "it may not run: {}", denial.reason);
    }
    if *before != denials {
        *lock(&worker.denials) = Arc::new(denials);
        worker.region.changes.send_replace(());
    }
}

/// Writes revocations to the functions' records, with which they reach backups and other regions.
pub(crate) async fn store_revocations(worker: &Worker, catalog: &Catalog) -> Result<(), ApiError> {
    let denials = worker.denials();
    let change = |function: Arc<Function>| {
        let denial = denials.get(&function).filter(|denial| denial.revoked && function.record.revoked.is_none())?;
        let record = FunctionRecord { revoked: Some(denial.reason.clone()), ..function.record.clone() };
        Some(put(format!("{FUNCTIONS}{}", function.name.local), &record))
    };
    let changes = || catalog.functions().into_iter().filter_map(change).collect::<Vec<_>>();
    if denials.0.is_empty() || changes().is_empty() {
        return Ok(());
    }
    let mut lock = catalog.lock(&worker.region).await?;
    lock.write(changes()).await
}
