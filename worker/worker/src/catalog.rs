//! The catalogs of the region's namespaces. Every worker follows all of them, and any worker can change one under its lock.

use crate::error::ApiError;
use crate::follower::{Follower, RowWriter};
use crate::region::Region;
use base::{Backoff, NamespaceName};
use bytes::Bytes;
use client::cause::Cause;
use client::error::ClientError;
use client::pulsar::{Client, Receipt};
use client::task::{Task, lock};
use functions::catalog::{Code, FUNCTIONS, Function, FunctionRecord, PACKAGES, PIECE_BYTES, REGIONS};
use functions::name::{FunctionName, SystemTopic};
use functions::spec::Spec;
use functions::state::{Change, SharedRows};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::watch;

const RECORD_BYTES_MAX: u64 = 16 << 20;
const LOCK_TIMEOUT: Duration = Duration::from_secs(60);
const FOLLOW_BACKOFF: Backoff = Backoff::from_millis(250, 500);
const LOCK_BACKOFF: Backoff = Backoff::from_millis(10, 50);

#[derive(Default)]
pub(crate) struct Catalogs(Mutex<BTreeMap<NamespaceName, (Arc<Catalog>, Task)>>);

impl Catalogs {
    /// Follows the catalogs of the current view, and returns them.
    pub(crate) fn all(&self, region: &Region) -> Vec<Arc<Catalog>> {
        let mut catalogs = lock(&self.0);
        let view = region.view();
        let current: BTreeMap<_, _> = view.namespaces.iter().map(|one| (&one.name, one.catalog)).collect();
        catalogs.retain(|name, (old, _)| current.get(name).is_some_and(|new| new.is_none() || *new == old.incarnation));
        for (name, incarnation) in current {
            catalogs.entry(name.clone()).or_insert_with(|| {
                let catalog = Arc::new(Catalog::new(name.clone(), incarnation, region));
                (Arc::clone(&catalog), Task::spawn(catalog.follow(region.changes.clone())))
            });
        }
        catalogs.values().map(|(catalog, _)| Arc::clone(catalog)).collect()
    }

    pub(crate) fn functions(&self, region: &Region) -> Vec<Arc<Function>> {
        self.all(region).iter().flat_map(|catalog| catalog.functions()).collect()
    }

    /// The catalog with every change that was confirmed before the call; `None` if the namespace has none.
    pub(crate) async fn current(
        &self,
        region: &Region,
        name: &NamespaceName,
    ) -> Result<Option<Arc<Catalog>>, ApiError> {
        region.refresh_view().await?;
        let Some(catalog) = self.all(region).into_iter().find(|catalog| catalog.namespace == *name) else {
            return Ok(None);
        };
        if region.tenant(name).suspended {
            return Err(ApiError::new(
                403,
                format!("tenant {} is suspended, and its functions are stopped; resume it first", name.tenant()),
            ));
        }
        if catalog.follower().await?.catch_up().await.is_err() {
            // The topic has just moved.
            catalog.follower().await?.catch_up().await?;
        }
        Ok(Some(catalog))
    }

    pub(crate) async fn create(&self, region: &Region, name: &NamespaceName) -> Result<Arc<Catalog>, ApiError> {
        region.create_topic(&SystemTopic::code(name)).await?;
        region.create_topic(&SystemTopic::catalog(name)).await?;
        let restoring =
            || ApiError::unavailable(format!("namespace {name} is being restored or deleted; try again later"));
        self.current(region, name).await?.ok_or_else(restoring)
    }
}

/// Each function's row, with its parsed form if it is valid.
type Parsed = BTreeMap<String, (Bytes, Option<Arc<Function>>)>;

pub(crate) struct Catalog {
    pub namespace: NamespaceName,
    /// Differs in a later namespace of the same name.
    pub incarnation: Option<u64>,
    /// With the worker's own permissions.
    pub client: Client,
    follower: tokio::sync::Mutex<Option<Arc<Follower>>>,
    /// Those of the last follower that caught up, so functions keep running while the topic is unavailable.
    rows: Mutex<SharedRows>,
    parsed: Mutex<Parsed>,
    local_writers: tokio::sync::Mutex<()>,
}

impl Catalog {
    fn new(namespace: NamespaceName, incarnation: Option<u64>, region: &Region) -> Self {
        let client = Client::for_worker(region.config.service.clone(), region.config.caller.clone());
        let (follower, rows, parsed, local_writers) = Default::default();
        Self { namespace, incarnation, client, follower, rows, parsed, local_writers }
    }

    async fn follow(self: Arc<Self>, changes: watch::Sender<()>) {
        let mut failures = 0;
        loop {
            let error = match self.follower().await {
                Ok(follower) => follower.watch(|| changes.send_replace(())).await,
                Err(error) => error,
            };
            tracing::debug!(namespace = %self.namespace, "cannot read the function catalog: {error}");
            tokio::time::sleep(FOLLOW_BACKOFF.record_failure(&mut failures)).await;
        }
    }

    async fn follower(&self) -> Result<Arc<Follower>, ClientError> {
        let mut current = self.follower.lock().await;
        if let Some(follower) = current.as_ref().filter(|follower| follower.is_open()) {
            return Ok(Arc::clone(follower));
        }
        let topic = SystemTopic::catalog(&self.namespace);
        let follower = Box::pin(Follower::open(&self.client, &topic, String::new(), u64::MAX)).await?;
        follower.catch_up().await?;
        *lock(&self.rows) = follower.rows.clone();
        Ok(Arc::clone(current.insert(Arc::new(follower))))
    }

    pub(crate) fn rows(&self) -> SharedRows {
        lock(&self.rows).clone()
    }

    /// The valid records under a prefix, by the rest of their keys.
    pub(crate) fn records<T: DeserializeOwned>(&self, prefix: &str) -> BTreeMap<String, T> {
        let read =
            |(key, row): (&str, &Bytes)| Some((key[prefix.len()..].to_owned(), serde_json::from_slice(row).ok()?));
        self.rows().lock().under(prefix).filter_map(read).collect()
    }

    pub(crate) fn record<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_slice(self.rows().lock().get(key)?).ok()
    }

    pub(crate) fn functions(&self) -> Vec<Arc<Function>> {
        let rows = self.rows();
        let mut parsed = lock(&self.parsed);
        let rows = rows.lock();
        parsed.retain(|key, (row, _)| rows.get(key) == Some(row));
        for (key, row) in rows.under(FUNCTIONS) {
            if !parsed.contains_key(key) {
                let function = self.parse(&key[FUNCTIONS.len()..], row).inspect_err(|error| {
                    tracing::warn!(namespace = %self.namespace, key, "cannot read a function; upgrade this worker: {error}");
                });
                parsed.insert(key.to_owned(), (row.clone(), function.ok().map(Arc::new)));
            }
        }
        parsed.values().filter_map(|(_, function)| function.clone()).collect()
    }

    fn parse(&self, name: &str, row: &[u8]) -> Result<Function, String> {
        let record: FunctionRecord = serde_json::from_slice(row).map_err(|error| error.to_string())?;
        let mut spec = Spec::parse(&record.config)?;
        spec.adapt_to(record.is_ordered_by_default);
        Ok(Function { name: FunctionName::new(self.namespace.clone(), name)?, spec, record })
    }

    pub(crate) fn function(&self, name: &FunctionName) -> Option<Arc<Function>> {
        self.functions().into_iter().find(|function| function.name == *name)
    }

    /// Whether a function or a package has this code, also one that this version cannot parse.
    fn refers_to(&self, code: &Code) -> bool {
        let rows = self.rows();
        let rows = rows.lock();
        rows.under(FUNCTIONS)
            .chain(rows.under(PACKAGES))
            .any(|(_, row)| String::from_utf8_lossy(row).contains(&code.sha256))
    }

    /// Excludes all other writers in the region, and waits for their changes.
    pub(crate) async fn lock(&self, region: &Region) -> Result<CatalogLock<'_>, ApiError> {
        check_primary(region, &self.namespace)?;
        let acquire = async {
            let turn = self.local_writers.lock().await;
            let mut failures = 0;
            loop {
                match RowWriter::open(&self.client, &SystemTopic::catalog(&self.namespace), Some("catalog")).await {
                    Err(error) if error.cause() == Some(Cause::ProducerNameTaken) => {
                        tokio::time::sleep(LOCK_BACKOFF.record_failure(&mut failures)).await;
                    }
                    opened => return opened.map(|writer| (turn, writer)),
                }
            }
        };
        let busy = |_| {
            ApiError::unavailable(format!(
                "other changes to the functions of {} take too long; try again",
                self.namespace
            ))
        };
        let (_turn, mut writer) = Box::pin(tokio::time::timeout(LOCK_TIMEOUT, acquire)).await.map_err(busy)??;
        let follower = self.follower().await?;
        // The last write of the previous holder may not be durable yet, and precedes this one.
        let mut rows = vec![put("lock".to_owned(), &true)];
        if follower.rows.lock().get(REGIONS).is_none() {
            rows.extend(region.namespace(&self.namespace).map(|view| put(REGIONS.to_owned(), &view.clusters)));
        }
        writer.write(rows, &follower).await?;
        Ok(CatalogLock { catalog: self, writer, follower, _turn })
    }
}

pub(crate) fn check_primary(region: &Region, namespace: &NamespaceName) -> Result<(), ApiError> {
    match region.namespace(namespace).and_then(|view| view.primary).filter(|primary| *primary != region.view().region) {
        Some(primary) => {
            Err(ApiError::new(409, format!("the primary region of {namespace} is {primary}; send the request there")))
        }
        None => Ok(()),
    }
}

pub(crate) fn put(key: String, record: &impl Serialize) -> Change {
    (key, Some(serde_json::json!(record).to_string().into()))
}

pub(crate) struct CatalogLock<'a> {
    catalog: &'a Catalog,
    writer: RowWriter,
    follower: Arc<Follower>,
    _turn: tokio::sync::MutexGuard<'a, ()>,
}

impl CatalogLock<'_> {
    pub(crate) async fn write(&mut self, changes: Vec<Change>) -> Result<(), ApiError> {
        Ok(self.writer.write(changes, &self.follower).await?)
    }

    pub(crate) fn check_room(&self) -> Result<(), ApiError> {
        let rows = self.follower.rows.lock();
        if rows.under(FUNCTIONS).chain(rows.under(PACKAGES)).map(|(_, row)| row.len() as u64).sum::<u64>()
            < RECORD_BYTES_MAX
        {
            return Ok(());
        }
        let namespace = &self.catalog.namespace;
        let limit = RECORD_BYTES_MAX >> 20;
        Err(ApiError::new(
            412,
            format!("the functions and packages of {namespace} have {limit} MiB of settings; delete some"),
        ))
    }

    /// Stores a file, unless the region has it. Call it before a record refers to the file.
    pub(crate) async fn add_code(&self, region: &Region, code: &Code, content: &Bytes) -> Result<(), ApiError> {
        // After a failover, a record can be here without its file.
        let last = code.piece_keys().next_back().unwrap_or_default();
        if self.catalog.refers_to(code) && crate::code::piece(region, &self.catalog.namespace, &last).await.is_ok() {
            return Ok(());
        }
        if region.tenant(&self.catalog.namespace).storage_full {
            let tenant = self.catalog.namespace.tenant();
            return Err(ApiError::new(
                412,
                format!("tenant {tenant} has reached its quota stored-bytes; free storage, or have it raised"),
            ));
        }
        self.write_code(code, content).await
    }

    /// Deletes a file, unless a record refers to it.
    pub(crate) async fn release_code(&self, code: &Code) {
        if !self.catalog.refers_to(code)
            && let Err(error) = self.write_code(code, &Bytes::new()).await
        {
            tracing::warn!(namespace = %self.catalog.namespace, "cannot delete unused code: {}", error.reason);
        }
    }

    pub(crate) async fn write_code(&self, code: &Code, content: &Bytes) -> Result<(), ApiError> {
        let topic = SystemTopic::code(&self.catalog.namespace);
        let mut writer = Box::pin(RowWriter::open(&self.catalog.client, &topic, None)).await?;
        let mut pieces = content.chunks(PIECE_BYTES).map(|piece| content.slice_ref(piece));
        for key in code.piece_keys() {
            Receipt::all(writer.send(vec![(key, pieces.next())], &SharedRows::default(), None)).await?;
        }
        Ok(())
    }
}
