//! Tiered storage in the server: the threads that execute the node's store requests.
//!
//! Checksums and signatures of large objects take milliseconds, so they have a runtime of their own, at a lower priority.
//!
//! **Invariants**
//! - I1  startup never waits for the store.
//! - I2  each request gets exactly one response, also without a store.

mod access;
mod checkpoints;
mod copies;
mod markers;
mod metrics;
mod retention;

use crate::boot_error::{BootError, io_error};
use crate::config::{ConfigError, ServerConfig, StoreConfig};
use crate::metrics::ServerMetrics;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::task;
use base::{NodeId, RegionName, RequestId};
use checkpoints::{Access, Checkpoints, Objects};
use copies::{Change, Copies};
use markers::Markers;
use meta::MetaHandle;
use meta_api::{MetaRequest, MetaResponse};
use node::Input;
use object::Driver;
use offload::{
    Destination, Location, OwnerStamp, StampValue, StoreError, StoreErrorKind, StoreRequest, StoreResponse, StoreResult,
};
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use storage_io::tiered::{Check, Executor, Store};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

const NO_STORE: &str =
    "this node has no object store: give it the [offload] settings with which the data was offloaded";
/// At most one failed read is logged in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(10);
const RENEWAL_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Bounds the threads that a hung network file system can hold.
const BLOCKING_THREADS_MAX: usize = 192;

/// The result of a check of the node's default bucket.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StoreReport {
    pub bucket: String,
    /// `None` from an older version, or if the node does not run with a store.
    pub prefix: Option<String>,
    /// The operations that succeeded.
    pub passed: Vec<String>,
    /// For each one that failed, a message with the remedy.
    pub errors: Vec<String>,
    /// What will fail or cost much, each with the remedy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// What an operator should know about the bucket, but need not change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Why the metadata of the storage class `object` is not saved, with the remedy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoints: Option<String>,
}

impl StoreReport {
    fn new(bucket: String, checks: Vec<Check>) -> Self {
        let passed =
            checks.iter().filter(|check| check.error.is_none()).map(|check| check.operation.to_owned()).collect();
        let errors = checks.into_iter().filter_map(|check| check.error).collect();
        Self { bucket, passed, errors, ..Self::default() }
    }

    /// Adds the findings about a store whose operations have all succeeded.
    async fn add_warnings(&mut self, store: &Store, directory: &str, has_journals: bool) {
        if !self.errors.is_empty() {
            return;
        }
        self.warnings.extend(store.renewal_failure());
        if let Some(found) = store.retention(&self.bucket, directory).await {
            retention::report(found, has_journals, self);
        }
    }
}

/// The store's threads, which end when this is dropped.
#[derive(Debug)]
pub(crate) struct StoreThreads(Option<Runtime>);

impl Drop for StoreThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// A cheap handle to the node's store, if it has one.
#[derive(Clone)]
pub(crate) struct StoreHandle {
    runtime: Handle,
    store: Option<Arc<NodeStore>>,
    meta: MetaHandle,
    /// Wakes the task of `access`.
    check_wanted: Arc<Notify>,
}

impl std::fmt::Debug for StoreHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StoreHandle").finish_non_exhaustive()
    }
}

struct NodeStore {
    executor: Executor,
    /// Only for the `filesystem` driver.
    markers: Option<Markers>,
    copies: Copies,
    checkpoints: Checkpoints,
    meta: MetaHandle,
    bucket: String,
    prefix: String,
    probe_directory: String,
    logged: Mutex<Option<Instant>>,
}

/// The store that the settings describe. Logs their warnings.
pub(crate) fn configure(config: &ServerConfig) -> Result<Option<StoreConfig>, ConfigError> {
    let mut warnings = Vec::new();
    let store = config.offload.store(&mut warnings);
    warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    Ok(store?.map(|store| StoreConfig { threads: config.resources().offload_threads, ..store }))
}

pub(crate) fn start(
    config: Option<StoreConfig>,
    server: &ServerConfig,
    (node, shared_node): (NodeId, Option<NodeId>),
    (meta, metrics, pool): (&MetaHandle, &ServerMetrics, &Handle),
) -> Result<(StoreHandle, StoreThreads), BootError> {
    let Some(config) = config else {
        task::spawn(pool, "offload-startup", warn_at_startup(None, meta.clone()));
        let handle =
            StoreHandle { runtime: pool.clone(), store: None, meta: meta.clone(), check_wanted: Arc::default() };
        return Ok((handle, StoreThreads(None)));
    };
    let threads = runtime(config.threads).map_err(io_error("start the threads of tiered storage"))?;
    let runtime = threads.handle().clone();
    let threads = StoreThreads(Some(threads));
    let markers = (config.driver == Driver::Directory).then(|| Markers::new(meta.clone(), shared_node));
    let destination = Destination::of_region(&config.options.bucket, &config.options.prefix, server.region.as_str());
    let copies = Copies::new(server, node, destination.clone(), meta.clone());
    let copies = copies.map_err(io_error("inspect the data directory"))?;
    let (checkpoints, demands) = Checkpoints::new(meta.clone());
    let opened = NodeStore::open(config, &server.region, markers, copies, checkpoints, meta.clone());
    let store = Arc::new(runtime.block_on(opened)?);
    let objects = Arc::new(Objects::new(Arc::clone(&store), meta.clone(), server.region.as_str(), destination, node));
    let checkpointed = (Arc::clone(&store), Arc::clone(&objects));
    let followed = Arc::clone(&store);
    let guarded = Arc::clone(&store);
    let watched = Arc::clone(&store);
    let measured = Arc::clone(&store);
    // I1
    task::spawn(&runtime, "offload-startup", warn_at_startup(Some(Arc::clone(&store)), meta.clone()));
    task::spawn(&runtime, "offload-metrics", metrics::watch(measured, metrics.clone()));
    task::spawn(&runtime, "offload-credentials", log_renewal_failures(Arc::clone(&store)));
    task::spawn(&runtime, "offload-copies", async move { guarded.copies.watch(&guarded).await });
    task::spawn(&runtime, "offload-deltas", async move { followed.checkpoints.write_deltas(&*objects, demands).await });
    task::spawn(&runtime, "offload-checkpoints", async move {
        let (store, objects) = checkpointed;
        store.checkpoints.run(&*objects).await;
    });
    task::spawn(&runtime, "offload-markers", async move {
        if let Some(markers) = &watched.markers {
            markers.watch(&watched.bucket).await;
        }
    });
    Ok((StoreHandle { runtime, store: Some(store), meta: meta.clone(), check_wanted: Arc::default() }, threads))
}

/// Checks the bucket from a process that is not a running node. A directory that the node would create is not created.
pub(crate) fn check_before_start(config: StoreConfig, region: &RegionName) -> std::io::Result<StoreReport> {
    let directory = probe_directory(&config, region);
    let bucket = config.options.bucket;
    let existing = Path::new(&bucket).ancestors().find(|path| config.driver == Driver::Directory && path.exists());
    let probed = existing.and_then(Path::to_str).unwrap_or(&bucket);
    let threads = runtime(config.threads)?;
    let store = Store::new(config.service);
    let checks = threads.block_on(storage_io::tiered::check(&store, probed, &directory));
    let mut report = StoreReport::new(bucket, checks);
    threads.block_on(report.add_warnings(&store, &directory, false));
    threads.shutdown_background();
    Ok(report)
}

fn runtime(threads: usize) -> std::io::Result<Runtime> {
    // Elsewhere the priority is that of the whole process.
    let lower_priority = || _ = cfg!(target_os = "linux").then(|| rustix::process::setpriority_process(None, 5));
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(threads).max_blocking_threads(BLOCKING_THREADS_MAX).on_thread_start(lower_priority);
    builder.thread_name("meridian-store").enable_all().build()
}

/// `PREFIX/REGION/`, to which the credentials may be limited. In a directory it is the root, so that nothing stays behind.
fn probe_directory(config: &StoreConfig, region: &RegionName) -> String {
    if config.driver == Driver::Directory {
        return String::new();
    }
    let segments = config.options.prefix.split('/').filter(|segment| !segment.is_empty()).chain([region.as_str()]);
    segments.map(|segment| format!("{segment}/")).collect()
}

impl StoreHandle {
    /// Executes a request in the background, and sends the result to the node (I2).
    pub(crate) fn submit(&self, id: RequestId, request: StoreRequest, node: &NodeHandle) {
        let store = self.store.clone();
        let node = node.clone();
        let check_wanted = Arc::clone(&self.check_wanted);
        task::spawn(&self.runtime, "store-request", async move {
            let result = match store {
                Some(store) => Box::pin(store.execute(request)).await,
                None => Err(StoreError::unavailable(NO_STORE)),
            };
            if result.as_ref().is_err_and(|error| error.kind == StoreErrorKind::Unavailable) {
                check_wanted.notify_one();
            }
            // An error means that the process is exiting.
            let _ = node.send(ShardInput::Node(Input::Store { id, result })).await;
        });
    }

    /// Checks the node's default bucket; `None` if it has no store and needs none.
    pub(crate) async fn check(&self) -> Option<StoreReport> {
        let Some(store) = self.store.clone() else {
            let bucket = first_location(&self.meta).await.ok()??.upload.bucket;
            return Some(StoreReport { errors: vec![unreadable(&bucket)], bucket, ..StoreReport::default() });
        };
        let (reply, report) = oneshot::channel();
        let meta = self.meta.clone();
        // The task goes on if the client leaves, so that it deletes its object.
        task::spawn(&self.runtime, "store-check", async move {
            let mut report = store.check().await;
            report.add_warnings(store.executor.store(), &store.probe_directory, has_journals(&meta).await).await;
            if report.errors.is_empty() {
                report.errors.extend(store.copies.refusal());
                report.errors.extend(store.ownership_conflict().await);
                report.checkpoints = store.checkpoints.failure();
            }
            drop(reply.send(report));
        });
        report.await.ok()
    }
}

impl NodeStore {
    async fn open(
        config: StoreConfig,
        region: &RegionName,
        markers: Option<Markers>,
        copies: Copies,
        checkpoints: Checkpoints,
        meta: MetaHandle,
    ) -> Result<Self, BootError> {
        let probe_directory = probe_directory(&config, region);
        let prefix = config.options.prefix.trim_matches('/').to_owned();
        let executor = Executor::open(Store::new(config.service), &config.cache).await;
        let executor = executor.map_err(io_error("create the cache of tiered storage"))?;
        Ok(Self {
            executor,
            markers,
            copies,
            checkpoints,
            meta,
            bucket: config.options.bucket,
            prefix,
            probe_directory,
            logged: Mutex::default(),
        })
    }

    async fn execute(&self, request: StoreRequest) -> StoreResult {
        self.copies.admit(&request).await?;
        self.checkpoints.guard(request, |request| Box::pin(self.execute_admitted(request))).await
    }

    async fn execute_admitted(&self, request: StoreRequest) -> StoreResult {
        let is_read = request.is_read() && !matches!(request, StoreRequest::Journal(_));
        let result = match &self.markers {
            Some(markers) => markers.guard(request, |request| self.executor.execute(request)).await,
            None => self.executor.execute(request).await,
        };
        // The uploader, the collector and the journals report their own failures.
        if is_read && let Err(error) = &result {
            self.log(error);
        }
        result
    }

    async fn check(&self) -> StoreReport {
        let mut checks = Vec::new();
        if let Some(markers) = &self.markers {
            checks.push(Check {
                operation: "marker",
                error: markers.prove(&self.bucket).await.err().map(|error| error.message),
            });
        }
        if checks.iter().all(|check| check.error.is_none()) {
            checks.extend(storage_io::tiered::check(self.executor.store(), &self.bucket, &self.probe_directory).await);
        }
        StoreReport { prefix: Some(self.prefix.clone()), ..StoreReport::new(self.bucket.clone(), checks) }
    }

    /// The problem and its remedy, if a copy of the region has used the store.
    async fn ownership_conflict(&self) -> Option<String> {
        let request = MetaRequest::Get { key: offload::keys::OWNER.to_owned() };
        let MetaResponse::Value(Some(stored)) = self.meta.request(request).await else { return None };
        let stamp: OwnerStamp = serde_json::from_slice(&stored.value).ok()?;
        let found = Box::pin(self.executor.execute(StoreRequest::ReadStamp(stamp.clone()))).await;
        (found == Ok(StoreResponse::Stamp(Some(StampValue::Conflict)))).then(|| stamp.describe_conflict())
    }

    fn log(&self, error: &StoreError) {
        let mut logged = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        if logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            *logged = Some(Instant::now());
            tracing::warn!("tiered storage: {error}");
        }
    }
}

impl Access for Arc<NodeStore> {
    fn store(&self) -> &Store {
        self.executor.store()
    }

    async fn admit_write(&self) -> Result<(), StoreError> {
        self.copies.admit_change(Change::Write).await?;
        self.admit_read().await
    }

    async fn admit_read(&self) -> Result<(), StoreError> {
        match &self.markers {
            Some(markers) => markers.prove(&self.bucket).await,
            None => Ok(()),
        }
    }

    async fn may_delete(&self) -> bool {
        self.copies.admit_change(Change::Deletion).await.is_ok() && self.ownership_conflict().await.is_none()
    }
}

/// The location of one of the region's offloaded ledgers, if it has any.
async fn first_location(meta: &MetaHandle) -> Result<Option<Location>, MetaResponse> {
    let request = MetaRequest::Range { prefix: offload::keys::LOCATIONS.to_owned(), after: None, limit: 1 };
    match meta.request(request).await {
        MetaResponse::Range { items, .. } => {
            Ok(items.first().and_then(|(_, stored)| serde_json::from_slice(&stored.value).ok()))
        }
        failed => Err(failed),
    }
}

/// Whether the region has data of the storage class `object`.
async fn has_journals(meta: &MetaHandle) -> bool {
    let request = MetaRequest::Range { prefix: offload::keys::FENCES.to_owned(), after: None, limit: 1 };
    matches!(meta.request(request).await, MetaResponse::Range { items, .. } if !items.is_empty())
}

/// Logs when renewals of the store's credentials start to fail, and when they succeed again.
async fn log_renewal_failures(store: Arc<NodeStore>) {
    let mut was_failing = false;
    loop {
        tokio::time::sleep(RENEWAL_POLL_INTERVAL).await;
        let failure = store.executor.store().renewal_failure();
        match &failure {
            Some(failure) if !was_failing => tracing::warn!("tiered storage: {failure}"),
            None if was_failing => tracing::info!("tiered storage: the store's credentials are renewed"),
            Some(_) | None => (),
        }
        was_failing = failure.is_some();
    }
}

fn unreadable(bucket: &str) -> String {
    format!("data that was offloaded to bucket {bucket} cannot be read or deleted: {NO_STORE}")
}

/// Warns if the store does not respond, or is not the one to which the region has offloaded.
async fn warn_at_startup(store: Option<Arc<NodeStore>>, meta: MetaHandle) {
    let location = loop {
        match first_location(&meta).await {
            Ok(location) => break location,
            Err(_) => tokio::time::sleep(Duration::from_secs(1)).await,
        }
    };
    match (store, location) {
        (None, None) => (),
        (None, Some(Location { upload, .. })) => tracing::warn!("{}", unreadable(&upload.bucket)),
        (Some(store), Some(Location { upload, .. })) => {
            match store.executor.store().get(&upload.bucket, &upload.key(0), 0..1).await {
                Ok(_) => (),
                Err(StoreError { kind: StoreErrorKind::Damaged, message, .. }) => {
                    tracing::warn!(
                        "the store lacks offloaded data; check that [offload] names the region's store: {message}"
                    );
                }
                Err(error) => tracing::warn!("tiered storage: {error}"),
            }
        }
        // The markers report on a directory.
        (Some(store), None) if store.markers.is_some() => (),
        (Some(store), None) => {
            if let Err(error) =
                store.executor.store().list(&store.bucket, &format!("{}.probe-", store.probe_directory)).await
            {
                tracing::warn!("tiered storage: {error}");
            }
        }
    }
}
