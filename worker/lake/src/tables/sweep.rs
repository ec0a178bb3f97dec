//! Deletes the files that no snapshot refers to: those of expired snapshots, and those of failed commits.
//!
//! A file is deleted when two sweeps in a row find it unused. The time between them protects readers. The second starts with a
//! commit, after which the file's writer can no longer commit it, so safety does not depend on clocks.

use crate::tables::error::{Result, text};
use crate::tables::store::OWN_PREFIX;
use crate::tables::table::Table;
use crate::tables::{history, manifests, version};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tokio::sync::Mutex;

const UNUSED_FILES: &str = "metadata/unused-files.json";
const SNAPSHOTS_WARNED: usize = 1000;

/// The result of the previous sweep.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Unused {
    time_ms: i64,
    names: BTreeSet<String>,
}

/// Sweeps if that is due, and returns the time of the next sweep. No merge may be in progress.
pub(crate) async fn sweep(shared: &Mutex<Table>, now_ms: i64) -> Result<i64> {
    let store = shared.lock().await.store.clone();
    let previous: Unused =
        serde_json::from_slice(&store.get(UNUSED_FILES, None).await?.unwrap_or_default()).unwrap_or_default();
    let (table, is_fenced) = {
        let mut table = shared.lock().await;
        let due_ms = previous.time_ms.saturating_add(table.history.retention_ms);
        if (previous.time_ms..due_ms).contains(&now_ms) {
            return Ok(due_ms);
        }
        if table.metadata.snapshots().len() > SNAPSHOTS_WARNED {
            tracing::warn!(
                table = %store.location.url(),
                "the table has more than {SNAPSHOTS_WARNED} snapshots, which slows commits and queries; check its properties \
                 gc.enabled and history.expire.*, and its tags and branches"
            );
        }
        if !history::allows_deletion(&table.metadata) {
            return Ok(now_ms.saturating_add(table.history.retention_ms));
        }
        let must_fence = !previous.names.is_empty() || table.history.has_expired(&table.metadata, now_ms);
        if must_fence {
            table.fence(now_ms).await?;
        }
        (table.clone(), must_fence)
    };
    let mut names = BTreeSet::from_iter(store.list("").await?);
    // Only a commit proves that the table's properties are current.
    if is_fenced {
        let first_kept = version::first_kept(&table.metadata, table.metadata_bytes, table.version);
        version::StoredVersions::among(&names).delete_below(&store, first_kept, usize::MAX).await?;
    }
    names.retain(|name| {
        name.ends_with(".tmp") || name.split_once('/').is_some_and(|(_, file)| file.starts_with(OWN_PREFIX))
    });
    remove_used(&table, &mut names).await?;
    let (old, new): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| previous.names.contains(name));
    store.delete(&old).await?;
    let unused = Unused { time_ms: now_ms, names: new.into_iter().collect() };
    store.put(UNUSED_FILES, serde_json::to_vec(&unused).map_err(text)?.into()).await?;
    Ok(now_ms.saturating_add(table.history.retention_ms))
}

async fn remove_used(table: &Table, names: &mut BTreeSet<String>) -> Result<()> {
    let mut keep = |url: &str| _ = table.store.name(url).map(|name| names.remove(name));
    let mut all = table.manifests.clone();
    let mut seen: BTreeSet<_> = all.iter().map(|manifest| manifest.listed.manifest_path.clone()).collect();
    for snapshot in table.metadata.snapshots() {
        keep(snapshot.manifest_list());
        let mut listed = manifests::list(&table.store, snapshot).await?;
        listed.retain(|manifest| seen.insert(manifest.manifest_path.clone()));
        all.extend(manifests::load(&table.store, &listed).await?);
    }
    for manifest in &all {
        keep(&manifest.listed.manifest_path);
        manifest.entries.iter().for_each(|entry| keep(&entry.file.path));
    }
    Ok(())
}
