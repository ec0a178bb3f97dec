//! Where a table's files are, and access to them. Nothing outside the table's directory is read or deleted.

use crate::tables::error::Result;
use crate::tables::warehouse::Warehouse;
use base::TopicName;
use bytes::Bytes;
use futures_util::future::try_join_all;
use object::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

/// Added to the name of a table, it names its error table.
pub const ERRORS_SUFFIX: &str = "__errors";
/// Starts the names of our files. Those of other programs are never deleted.
pub(crate) const OWN_PREFIX: &str = "meridian-";
pub(crate) const PARALLEL_REQUESTS: usize = 8;
/// Names the region that has last taken the table over.
const WRITER: &str = "regions/writer";
/// With a region's name: that region has deleted the table's namespace.
const RELEASED: &str = "released/";

/// The directory of one table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Location {
    pub warehouse: Warehouse,
    path: String,
}

impl Location {
    /// `id` is new for each table, so a later topic or tenant of the same name has another directory.
    pub fn new(warehouse: Warehouse, topic: &TopicName, id: &str) -> Self {
        let plain = |name: &str| -> String {
            name.chars().take(100).map(|c| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' }).collect()
        };
        let names = [topic.tenant().as_str(), topic.namespace().local(), topic.local()].map(plain);
        Self { warehouse, path: format!("{}-{}", names.join("/"), plain(id)) }
    }

    #[must_use]
    pub fn errors(&self) -> Self {
        Self { warehouse: self.warehouse.clone(), path: format!("{}{ERRORS_SUFFIX}", self.path) }
    }

    pub fn url(&self) -> String {
        format!("{}/{}", self.warehouse.url, self.path)
    }

    /// Deletes all files of the table and of its error table.
    pub async fn purge(&self) -> Result<()> {
        // The releases come last, so that an interrupted purge is repeated.
        for store in [Store::open(&self.errors())?, Store::open(self)?] {
            store.delete(&store.list("").await?).await?;
            if let Some(root) = self.warehouse.directory() {
                // Only empty directories and unfinished files are left.
                drop(tokio::fs::remove_dir_all(format!("{root}/{}", store.location.path)).await);
            }
        }
        Ok(())
    }

    /// The size of all files of the table and of its error table.
    pub async fn bytes(&self) -> Result<u64> {
        let mut bytes = 0;
        for store in [Store::open(self)?, Store::open(&self.errors())?] {
            bytes += store.objects("").await?.iter().map(|object| object.bytes).sum::<u64>();
        }
        Ok(bytes)
    }

    /// `None` if no region has taken the table over.
    pub async fn writer(&self) -> Result<Option<String>> {
        Ok(Store::open(self)?.get(WRITER, None).await?.map(|name| String::from_utf8_lossy(&name).into_owned()))
    }

    /// A region that was cut off does not know its successor, and learns of it here.
    pub async fn set_writer(&self, region: &str) -> Result<()> {
        self.hold(region).await?;
        Store::open(self)?.put(WRITER, region.to_owned().into()).await
    }

    /// Withdraws an earlier release.
    pub async fn hold(&self, region: &str) -> Result<()> {
        Store::open(self)?.delete(&[format!("{RELEASED}{region}")]).await
    }

    /// Gives up a region's share of the files. Returns those of the `holders` and the last writer that have not done so, and
    /// purges the table if there are none.
    pub async fn release(&self, region: &str, mut holders: BTreeSet<String>) -> Result<BTreeSet<String>> {
        let store = Store::open(self)?;
        holders.extend(self.writer().await?);
        holders.remove(region);
        if !holders.is_empty() {
            if store.list("").await?.is_empty() {
                return Ok(BTreeSet::new());
            }
            // Of two regions that write and then list, at least one sees the other.
            store.put(&format!("{RELEASED}{region}"), region.to_owned().into()).await?;
            let released = store.list(RELEASED).await?;
            holders.retain(|holder| !released.contains(&format!("{RELEASED}{holder}")));
        }
        if holders.is_empty() {
            Box::pin(self.purge()).await?;
        }
        Ok(holders)
    }
}

/// Names are relative to the table's directory.
#[derive(Clone)]
pub(crate) struct Store {
    pub location: Arc<Location>,
    bucket: Arc<Bucket>,
    prefix: String,
}

impl Store {
    pub(crate) fn open(location: &Location) -> Result<Self> {
        let prefix = format!("{}/{}/", location.warehouse.parts()?.2, location.path).trim_start_matches('/').to_owned();
        Ok(Self { location: Arc::new(location.clone()), bucket: location.warehouse.bucket()?, prefix })
    }

    pub(crate) fn url(&self, name: &str) -> String {
        format!("{}/{name}", self.location.url())
    }

    pub(crate) fn new_url(&self, directory: &str, extension: &str) -> String {
        self.url(&format!("{directory}/{OWN_PREFIX}{}.{extension}", uuid::Uuid::new_v4().simple()))
    }

    /// Programs spell the scheme in different ways, so only the table's own path is compared.
    pub(crate) fn name<'a>(&self, url: &'a str) -> Result<&'a str> {
        let name = url.split_once(&format!("/{}/", self.location.path)).map(|(_, name)| name);
        name.ok_or_else(|| {
            format!("another program has added {url:.300}, which is outside the table; remove it from the table")
        })
    }

    /// Reads a file that the table refers to.
    pub(crate) async fn read(&self, url: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        self.get(self.name(url)?, range)
            .await?
            .ok_or_else(|| format!("{url} is missing: it has expired or was deleted"))
    }

    pub(crate) async fn get(&self, name: &str, range: Option<Range<u64>>) -> Result<Option<Bytes>> {
        let key = self.key(name)?;
        let read = match range {
            Some(range) => Box::pin(self.bucket.get_range(&key, range)).await,
            None => Box::pin(self.bucket.get(&key)).await,
        };
        self.outcome("read", read)
    }

    pub(crate) async fn exists(&self, name: &str) -> Result<bool> {
        Ok(self.get(name, Some(0..1)).await?.is_some())
    }

    pub(crate) async fn put(&self, name: &str, body: Bytes) -> Result<()> {
        self.outcome("write to", Box::pin(self.bucket.put(&self.key(name)?, body)).await)
    }

    /// False if the file exists.
    pub(crate) async fn create(&self, name: &str, body: Bytes) -> Result<bool> {
        self.outcome("write to", Box::pin(self.bucket.create(&self.key(name)?, body)).await)
    }

    /// Writes a file with a new name. Unlike with `put`, what a crash leaves in a directory shows in listings.
    pub(crate) async fn add(&self, url: &str, body: Bytes) -> Result<()> {
        match self.location.warehouse.directory() {
            Some(_) => self.create(self.name(url)?, body).await.map(drop),
            None => self.put(self.name(url)?, body).await,
        }
    }

    pub(crate) async fn delete(&self, names: &[String]) -> Result<()> {
        for names in names.chunks(PARALLEL_REQUESTS) {
            let keys = names.iter().map(|name| self.key(name)).collect::<Result<Vec<_>>>()?;
            self.outcome("delete from", try_join_all(keys.iter().map(|key| self.bucket.delete(key))).await)?;
        }
        Ok(())
    }

    pub(crate) async fn list(&self, prefix: &str) -> Result<Vec<String>> {
        let objects = self.objects(prefix).await?;
        Ok(objects.iter().filter_map(|object| object.key.strip_prefix(&self.prefix)).map(str::to_owned).collect())
    }

    async fn objects(&self, prefix: &str) -> Result<Vec<object::Object>> {
        self.outcome("list", Box::pin(self.bucket.list(&self.key(prefix)?)).await)
    }

    fn key(&self, name: &str) -> Result<String> {
        #[cfg(test)]
        faults::step()?;
        Ok(format!("{}{name}", self.prefix))
    }

    fn outcome<T>(&self, verb: &str, result: std::result::Result<T, object::Error>) -> Result<T> {
        #[cfg(test)]
        faults::step()?;
        result.map_err(|error| format!("cannot {verb} {}: {error}", self.location.url()))
    }
}

#[cfg(test)]
pub(crate) mod faults {
    use std::cell::Cell;

    thread_local! {
        /// Each request has a step before it is sent, and one after it has taken effect.
        pub(crate) static STEPS_LEFT: Cell<u64> = const { Cell::new(u64::MAX) };
    }

    pub(super) fn step() -> Result<(), String> {
        STEPS_LEFT.set(STEPS_LEFT.get().checked_sub(1).ok_or("injected fault")?);
        Ok(())
    }
}
