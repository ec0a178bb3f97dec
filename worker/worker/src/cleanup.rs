//! Background work on catalogs: removes what deleted functions leave behind, and sends everything to a region that is added.

use crate::catalog::{Catalog, check_primary, put};
use crate::error::ApiError;
use crate::region::{Access, Region, unless_missing};
use crate::worker::Worker;
use base::TopicName;
use client::clock::wall_ms;
use client::task::Task;
use functions::catalog::{DELETED, DeletedRecord, PACKAGES, PackageRecord, REGIONS};
use functions::name::SystemTopic;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(1);
const INTERVALS_PER_EVICTION: u64 = 60;
/// The request that deletes a function cleans up in its own region, once the instances have stopped.
const DELETION_AGE_MIN_MS: u64 = 5000;
/// A property of the catalog topic, and so local to the region: the time of the last deletion that is complete here.
const CLEANED_UP_TO: &str = "cleanedUpTo";

pub(crate) async fn run(worker: Arc<Worker>) {
    let region = &worker.region;
    let mut tasks = BTreeMap::new();
    for round in 1..=u64::MAX {
        tokio::time::sleep(INTERVAL).await;
        if round.is_multiple_of(INTERVALS_PER_EVICTION) {
            let wanted =
                worker.catalogs.functions(region).iter().map(|function| function.record.code.sha256.clone()).collect();
            tokio::task::block_in_place(|| worker.code.evict(&wanted));
        }
        // One worker does the rest, in a task per catalog, so that a throttled tenant delays no other.
        let is_first = region.workers().first().is_some_and(|first| first.id == worker.identity.id);
        let mut previous = std::mem::take(&mut tasks);
        for catalog in worker.catalogs.all(region).into_iter().filter(|_| is_first) {
            let identity = Arc::as_ptr(&catalog).addr();
            tasks.insert(
                identity,
                previous.remove(&identity).unwrap_or_else(|| Task::spawn(maintain(Arc::clone(&worker), catalog))),
            );
        }
    }
}

async fn maintain(worker: Arc<Worker>, catalog: Arc<Catalog>) {
    let mut done = 0;
    loop {
        let mut result = Box::pin(send_to_new_regions(&worker.region, &catalog)).await;
        result = result.and(Box::pin(crate::owners::store_revocations(&worker, &catalog)).await);
        let latest = last_deletion_ms(&catalog);
        if latest > done {
            let up_to = latest.min(wall_ms() - DELETION_AGE_MIN_MS);
            result =
                result.and(Box::pin(finish_deletions(&worker.region, &catalog, up_to)).await.map(|_| done = up_to));
        }
        if let Err(error) = result {
            tracing::debug!(namespace = %catalog.namespace, "cleanup failed; trying again: {}", error.reason);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

pub(crate) fn deletion_key(deleted_ms: u64) -> String {
    format!("{DELETED}{deleted_ms:015}")
}

pub(crate) fn last_deletion_ms(catalog: &Catalog) -> u64 {
    catalog.rows().lock().under(DELETED).last().and_then(|(key, _)| key[DELETED.len()..].parse().ok()).unwrap_or(0)
}

/// Deletes this region's state topics and subscriptions of the functions that were deleted up to this time.
/// Returns a warning for each subscription that the function's owner may not delete.
pub(crate) async fn finish_deletions(
    region: &Region,
    catalog: &Catalog,
    up_to_ms: u64,
) -> Result<Vec<String>, ApiError> {
    let mut warnings = Vec::new();
    let properties = format!("/admin/v2/persistent/{}/properties", SystemTopic::catalog(&catalog.namespace));
    let done =
        region.call("GET", &properties, None).await?.json()[CLEANED_UP_TO].as_str().and_then(|time| time.parse().ok());
    let keys = deletion_key(done.unwrap_or(0) + 1)..=deletion_key(up_to_ms);
    let keys: Vec<_> =
        catalog.rows().lock().under(DELETED).map(|(key, _)| key.to_owned()).filter(|key| keys.contains(key)).collect();
    for deleted in keys.iter().filter_map(|key| catalog.record::<DeletedRecord>(key)) {
        let access = Access { scope: deleted.scope, owner: deleted.owner.as_ref(), kind: None };
        let login = region.log_in(&deleted.name, &deleted.id, access).await?;
        let mut sharing = catalog.functions();
        sharing.retain(|function| function.spec.subscription == deleted.subscription);
        for topic in deleted.topics.iter().filter_map(|topic| TopicName::parse(topic).ok()) {
            if !sharing.iter().any(|function| function.spec.consumes(&topic)) {
                match login.on_subscription("DELETE", &topic, &deleted.subscription, "?force=true").await {
                    Err(ApiError { status: 403, reason }) => {
                        tracing::warn!(function = %deleted.name, "its subscription stays after its deletion: {reason}");
                        warnings.push(format!(
                            "subscription {} of {topic} stays, because the owner of {} may not delete it; if it is \
                             unused, delete it with `meridian admin topics unsubscribe`",
                            deleted.subscription, deleted.name
                        ));
                    }
                    other => other?,
                }
            }
        }
        let state = format!("/admin/v2/persistent/{}?force=true", SystemTopic::state(&catalog.namespace, &deleted.id));
        unless_missing(region.call("DELETE", &state, None).await)?;
        region.call("PUT", &properties, Some(&json!({CLEANED_UP_TO: deleted.deleted_ms.to_string()}))).await?;
    }
    Ok(warnings)
}

/// Replication sends a new region only the messages that are not compacted yet, so the rows are published again.
async fn send_to_new_regions(region: &Region, catalog: &Catalog) -> Result<(), ApiError> {
    let Some(sent) = catalog.record::<Vec<String>>(REGIONS) else { return Ok(()) };
    let Some(view) = region.namespace(&catalog.namespace).filter(|view| view.clusters != sent) else { return Ok(()) };
    check_primary(region, &catalog.namespace)?;
    let sender = view.primary.as_ref().or_else(|| sent.iter().find(|old| view.clusters.contains(old)));
    if sender.is_some_and(|sender| *sender != region.view().region) {
        return Ok(());
    }
    let mut lock = catalog.lock(region).await?;
    if view.clusters.len() > 1 && !view.clusters.iter().all(|cluster| sent.contains(cluster)) {
        let packages = catalog.records::<PackageRecord>(PACKAGES).into_values().map(|package| package.code);
        let files = packages.chain(catalog.functions().into_iter().map(|function| function.record.code.clone()));
        for code in files.map(|code| (code.sha256.clone(), code)).collect::<BTreeMap<_, _>>().values() {
            lock.write_code(code, &crate::code::download(region, &catalog.namespace, code).await?).await?;
        }
        let rows = catalog.rows().lock().snapshot();
        lock.write(rows).await?;
    }
    lock.write(vec![put(REGIONS.to_owned(), &view.clusters)]).await
}
