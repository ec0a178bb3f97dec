//! Starts what executes the shards' effects: the audit log, the trace exporter, the object store, hosts and key fetching.

use super::storage::Storage;
use crate::audit::{AuditLog, AuditThread, TenantReader};
use crate::boot_error::{BootError, io_error};
use crate::clock::Clock;
use crate::cluster::startup::{ClusterStartup, LocalNode};
use crate::config::{ServerConfig, StoreConfig};
use crate::geo::GeoHandle;
use crate::http::Renderer;
use crate::http::worker_calls::WorkerCalls;
use crate::issuers::{IssuerClient, Issuers};
use crate::metrics::ServerMetrics;
use crate::node_handle::AfterChanges;
use crate::services::Hosts;
use crate::shard::Executors;
use crate::shard_set::ShardSet;
use crate::spans::{self, ExporterHandle, FunctionSpans};
use crate::tiered::{self, StoreThreads};
use crate::workers::hub::Hub;
use std::sync::Arc;
use tokio::runtime::Runtime;
use tokio::sync::mpsc;

/// What startup has prepared for the executors.
pub(super) struct Parts {
    pub clock: Clock,
    pub me: LocalNode,
    pub shards: ShardSet,
    pub geo: GeoHandle,
    pub meta_responses: mpsc::Sender<AfterChanges>,
    pub issuer_client: Option<IssuerClient>,
    pub offload: Option<StoreConfig>,
}

/// What a shutdown must stop or wait for.
#[derive(Debug)]
pub(super) struct Background {
    pub audit: AuditThread,
    pub last_spans: ExporterHandle,
    pub hosts: Arc<Hosts>,
    _store: StoreThreads,
}

pub(super) fn start(
    config: &ServerConfig,
    runtime: &Runtime,
    storage: &Storage,
    cluster: Option<&ClusterStartup>,
    parts: Parts,
) -> Result<(Executors, Renderer, Background), BootError> {
    let Parts { clock, me, shards, geo, meta_responses, issuer_client, offload } = parts;
    let meta = storage.meta.handle();
    let pool = runtime.handle().clone();
    let metrics =
        ServerMetrics::new(&config.region).with_limits(&config.limits).with_process(clock, config.network_gbps);

    let (audit, audit_thread) = AuditLog::start(config, clock, &metrics)
        .map_err(io_error("start the audit log: set [audit] folder, or enabled = false"))?;
    // Shard 0 passes on the later changes of tenants.
    audit.load_tenants(&storage.watch.items);
    let tenant_data = Arc::new(TenantReader(audit.clone(), metrics.clone()));

    let (spans, last_spans) = spans::start(config, me.node, &metrics, &pool);
    let (store, store_threads) = tiered::start(offload, config, (me.node, me.peer_id()), (&meta, &metrics, &pool))?;

    let hub = Hub::new(config.worker.is_enabled(), clock.now().wall_ms);
    let workers = Arc::new(WorkerCalls::new(hub, spans.as_ref().map(FunctionSpans::of)));

    let internal_key = storage.internal_key.clone();
    let hosts = Hosts::new(config, (me.node, &shards, runtime), clock, (&metrics, &audit), internal_key)
        .map_err(io_error("start threads"))?;
    let issuers = Issuers::start(issuer_client, config, &pool, &shards);
    let peers = cluster.map(|cluster| (Arc::clone(&cluster.endpoint), cluster.active.clone()));

    let recovery = cluster.and_then(|cluster| cluster.recovery.clone());
    let renderer = Renderer { metrics, store: store.clone(), workers, recovery };
    let background = Background { audit: audit_thread, last_spans, hosts: Arc::clone(&hosts), _store: store_threads };
    let executors = Executors {
        clock,
        meta,
        meta_responses,
        geo,
        pool,
        shards,
        issuers,
        audit,
        tenant_data,
        spans,
        store,
        hosts,
        peers,
    };
    Ok((executors, renderer, background))
}
