//! Keeps the region's register of tables' files current, and deletes the files of deleted namespaces (ADR 0049).
//!
//! Files are deleted only on a record that says so, never because a table is missing from a catalog or the view.

use super::record::{Table, choose_worker};
use crate::error::ApiError;
use crate::region::{Region, unless_missing};
use crate::worker::Worker;
use base::{NamespaceName, TopicName};
use client::clock::wall_ms;
use client::http::encode;
use client::task::lock;
use lake::tables::Location;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::sleep;

const PATH: &str = "/admin/v2/worker/table-files";
const DELETION_INTERVAL: Duration = Duration::from_secs(2);
const RETRY_MAX_MS: u64 = 60_000;
/// A worker that was paused can still add a file, so a deletion repeats at doubling intervals until this age.
const DELETION_AGE_MS: u64 = 600_000;
/// The same while the only worker that is known to see the directory is down.
const UNSURE_DELETION_AGE_MS: u64 = 30 * 86_400_000;
const IDLE_MEASURE_INTERVAL: Duration = Duration::from_secs(600);

/// A data format: add only fields that have a default.
#[derive(Serialize, Deserialize)]
pub(super) struct Files {
    pub topic: TopicName,
    pub id: String,
    pub location: Location,
    /// The last known writer. The files count in its usage only.
    pub region: String,
    worker: String,
}

#[derive(Deserialize)]
pub(super) struct Record {
    pub table: Files,
    deleted: Option<Deletion>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Deletion {
    time_ms: u64,
    regions: BTreeSet<String>,
}

impl Files {
    fn is_placed_on(&self, worker: &Worker) -> bool {
        choose_worker(&worker.region, &self.id, &self.location, &self.worker).as_ref() == Some(&worker.identity.id)
    }

    /// Whether an empty listing shows that the files are gone.
    fn is_visible_to(&self, worker: &Worker) -> bool {
        self.location.warehouse.directory().is_none() || self.worker == worker.identity.id
    }
}

/// Registers a table, or updates its size. Never call it for a restored record, which names the files of the original.
pub(super) async fn report(region: &Region, table: &Table, bytes: Option<u64>) -> Result<(), ApiError> {
    // An older server has no register.
    let (Some(catalog), topic, record) = (table.catalog, table.topic.clone(), table.record.clone()) else {
        return Ok(());
    };
    let files = Files { topic, id: record.id, location: record.location, region: record.region, worker: record.worker };
    put(region, &files, json!({"table": files, "catalog": catalog, "bytes": bytes})).await
}

async fn put(region: &Region, files: &Files, body: Value) -> Result<(), ApiError> {
    let namespace = files.topic.namespace();
    let response = unless_missing(region.call("PUT", &format!("{PATH}/{namespace}/{}", files.id), Some(&body)).await)?;
    if response.is_some_and(|response| response.json()["storageFull"] == true) {
        // The next commit or merge must see the quota.
        region.refresh_view().await?;
    }
    Ok(())
}

pub(super) async fn unregister(region: &Region, namespace: &NamespaceName, id: &str) -> Result<(), ApiError> {
    unless_missing(region.call("DELETE", &format!("{PATH}/{namespace}/{id}"), None).await).map(drop)
}

pub(super) async fn of_namespace(region: &Region, namespace: &NamespaceName) -> Result<Vec<Record>, ApiError> {
    list(region, &format!("namespace={}", encode(&namespace.to_string()))).await
}

async fn list(region: &Region, query: &str) -> Result<Vec<Record>, ApiError> {
    let mut records = Vec::new();
    let mut after = Some(String::new());
    while let Some(key) = after {
        let page = region.call("GET", &format!("{PATH}?{query}&after={}", encode(&key)), None).await?.json();
        records
            .extend(page["records"].as_array().into_iter().flatten().filter_map(|one| Record::deserialize(one).ok()));
        after = page["next"].as_str().map(str::to_owned);
    }
    Ok(records)
}

/// Measures the tables that are disabled or failing, whose files an operator may have removed.
pub(super) async fn measure_idle_regularly(worker: &Worker) {
    loop {
        sleep(IDLE_MEASURE_INTERVAL).await;
        for Record { table, .. } in list(&worker.region, "").await.unwrap_or_default() {
            let is_running = lock(&worker.tables.0).get(&table.id).is_some_and(|report| lock(report).running);
            if !is_running
                && table.region == worker.region.view().region
                && table.is_placed_on(worker)
                && let Ok(bytes) = Box::pin(worker.settings.reachable(&table.location).bytes()).await
                && (bytes > 0 || table.is_visible_to(worker))
            {
                drop(put(&worker.region, &table, json!({"bytes": bytes})).await);
            }
        }
    }
}

pub(super) async fn delete_regularly(worker: &Worker) {
    let mut due_ms = BTreeMap::new();
    loop {
        sleep(DELETION_INTERVAL).await;
        let Ok(records) = list(&worker.region, "deleted").await else { continue };
        let mut previous = std::mem::take(&mut due_ms);
        for Record { table, deleted } in records {
            let Some(deletion) = deleted.filter(|_| table.is_placed_on(worker)) else { continue };
            let mut due = previous.remove(&table.id).unwrap_or(0);
            if due <= wall_ms() {
                let age_ms = wall_ms().saturating_sub(deletion.time_ms);
                let result = Box::pin(delete(worker, &table, deletion.regions, age_ms)).await.inspect_err(|error| {
                    tracing::warn!(topic = %table.topic, "cannot delete a table's files; trying again: {}", error.reason);
                });
                due = wall_ms() + if result.is_ok() { age_ms.min(DELETION_AGE_MS) } else { age_ms.min(RETRY_MAX_MS) };
            }
            due_ms.insert(table.id, due);
        }
    }
}

/// The record stays as long as the files, so that the nodes report them.
async fn delete(worker: &Worker, files: &Files, mut regions: BTreeSet<String>, age_ms: u64) -> Result<(), ApiError> {
    let region = &worker.region;
    let location = worker.settings.reachable(&files.location);
    regions.insert(files.region.clone());
    let holders = location.release(&region.view().region, regions).await.map_err(ApiError::unavailable)?;
    if !holders.is_empty() {
        tracing::info!(files = location.url(), ?holders, "a table stays until these regions delete its namespace too");
    } else if age_ms > if files.is_visible_to(worker) { DELETION_AGE_MS } else { UNSURE_DELETION_AGE_MS } {
        region.call("DELETE", &format!("{PATH}/{}/{}?deleted", files.topic.namespace(), files.id), None).await?;
    }
    Ok(())
}
