//! The numbered metadata files of a table, laid out as by Iceberg's Hadoop catalog. Creating the next one is the commit.
//!
//! Old versions are deleted in ascending order. A writer that has paused could create one of them again, so a commit counts only
//! if its predecessor still exists afterwards.
//!
//! Some catalogs store the path of one version, so a version stays while its snapshot is in the history of the main branch.

use crate::tables::error::Result;
use crate::tables::history;
use crate::tables::store::{Location, Store};
use bytes::Bytes;
use iceberg::spec::{MAIN_BRANCH, TableMetadata};
use std::collections::BTreeSet;

pub(crate) const VERSIONS_KEPT: u64 = 20;
/// Twice the limit on snapshots, because some commits add none.
const VERSIONS_MAX: u64 = 400;
/// Properties can keep so many snapshots that each version is large.
const VERSIONS_BYTES_MAX: u64 = 256 << 20;
/// Keeps a commit short after many snapshots have expired at once.
const DELETIONS_PER_COMMIT: usize = 4;
/// In a snapshot's summary: the version that added it.
pub(crate) const ADDED_IN: &str = "meridian.metadata-version";
const HINT: &str = "metadata/version-hint.text";

pub struct MetadataFile {
    pub url: String,
    pub json: Bytes,
    pub(crate) version: u64,
}

impl MetadataFile {
    /// The current one.
    pub async fn load(location: &Location) -> Result<Self> {
        let store = Store::open(location)?;
        let mut version = hint(&store).await?;
        if !store.exists(&name(version)).await? {
            version = store.list("metadata/v").await?.iter().filter_map(|name| number(name)).max().ok_or_else(|| {
                format!(
                    "there is no table at {}: all workers must share that directory or bucket (--tables); if its files were \
                     deleted, disable the table and enable it again",
                    location.url()
                )
            })?;
        }
        while store.exists(&name(version + 1)).await? {
            version += 1;
        }
        let url = store.url(&name(version));
        Ok(Self { json: store.read(&url, None).await?, url, version })
    }
}

/// The oldest version to keep once `latest` exists. `bytes` is the size of the file of `metadata`.
pub(crate) fn first_kept(metadata: &TableMetadata, bytes: usize, latest: u64) -> u64 {
    if history::is_disabled(metadata, "write.metadata.delete-after-commit.enabled") {
        return 0;
    }
    let logged = history::number(metadata, "write.metadata.previous-versions-max").map_or(100, i64::cast_unsigned);
    // The version of another program's snapshot is unknown, so only the limit applies until it expires.
    let oldest = history::ancestors(metadata, MAIN_BRANCH).pop();
    let in_use =
        oldest.and_then(|snapshot| snapshot.summary().additional_properties.get(ADDED_IN)?.parse::<u64>().ok());
    let count_max = (VERSIONS_BYTES_MAX / bytes.max(1) as u64).clamp(1, VERSIONS_MAX);
    let within_limit = in_use.unwrap_or(0).max(latest.saturating_sub(count_max - 1));
    within_limit.min(latest.saturating_sub(logged.max(VERSIONS_KEPT - 1)))
}

/// The versions in the store. A writer lists them once, and then keeps track.
#[derive(Clone, Default)]
pub(crate) struct StoredVersions(BTreeSet<u64>);

impl StoredVersions {
    pub(crate) fn among<'a>(names: impl IntoIterator<Item = &'a String>) -> Self {
        Self(names.into_iter().filter_map(|name| number(name)).collect())
    }

    /// Deletes a few expired versions before the commit that follows `current`.
    pub(crate) async fn trim(&mut self, store: &Store, first_kept: u64, current: u64) -> Result<()> {
        if self.0.is_empty() {
            *self = Self::among(&store.list("metadata/v").await?);
        }
        self.0.insert(current);
        self.delete_below(store, first_kept, DELETIONS_PER_COMMIT).await
    }

    /// One at a time, because the order fences paused writers.
    pub(crate) async fn delete_below(&mut self, store: &Store, first_kept: u64, count_max: usize) -> Result<()> {
        let expired: Vec<u64> = self.0.range(..first_kept).take(count_max).copied().collect();
        for version in expired {
            store.delete(&[name(version)]).await?;
            self.0.remove(&version);
        }
        Ok(())
    }
}

pub(crate) async fn commit(store: &Store, version: u64, json: Bytes) -> Result<()> {
    let has_predecessor = async || Ok::<_, String>(version == 1 || store.exists(&name(version - 1)).await?);
    let is_next = hint(store).await? < version && has_predecessor().await?;
    if !(is_next && store.create(&name(version), json).await? && has_predecessor().await?) {
        return Err(format!("another writer has changed the table at {}; reading it again", store.location.url()));
    }
    store.put(HINT, version.to_string().into()).await
}

/// A crash can leave the hint behind, and some readers look no further.
pub(crate) async fn repair_hint(store: &Store, version: u64) -> Result<()> {
    if hint(store).await? == version { Ok(()) } else { store.put(HINT, version.to_string().into()).await }
}

/// Some stores ignore the condition of a write. Two writers could then overwrite each other's commits.
pub(crate) async fn check_exclusive(store: &Store) -> Result<()> {
    if store.create(HINT, "1".into()).await? {
        return Err(format!(
            "{} ignores conditional writes (If-None-Match), which tables need; upgrade the store",
            store.location.warehouse.url
        ));
    }
    Ok(())
}

async fn hint(store: &Store) -> Result<u64> {
    let text = store.get(HINT, None).await?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&text).trim().parse::<u32>().map_or(0, u64::from))
}

pub(crate) fn name(version: u64) -> String {
    format!("metadata/v{version}.metadata.json")
}

fn number(name: &str) -> Option<u64> {
    name.strip_prefix("metadata/v")?.strip_suffix(".metadata.json")?.parse::<u32>().ok().map(u64::from)
}
