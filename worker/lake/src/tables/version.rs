//! The numbered metadata files of a table, laid out as by Iceberg's Hadoop catalog. Creating the next one is the commit.
//!
//! Old versions are deleted in ascending order. A writer that has paused could create one of them again, so a commit counts only
//! if its predecessor still exists afterwards.

use crate::tables::error::Result;
use crate::tables::store::{Location, Store};
use bytes::Bytes;

pub(crate) const VERSIONS_KEPT: u64 = 20;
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

pub(crate) async fn commit(store: &Store, version: u64, json: Bytes) -> Result<()> {
    if version > VERSIONS_KEPT {
        store.delete(&[name(version - VERSIONS_KEPT)]).await?;
    }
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

pub(crate) fn number(name: &str) -> Option<u64> {
    name.strip_prefix("metadata/v")?.strip_suffix(".metadata.json")?.parse::<u32>().ok().map(u64::from)
}
