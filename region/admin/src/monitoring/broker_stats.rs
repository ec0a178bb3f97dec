//! Pulsar's `broker-stats` endpoints for the local node.
//!
//! **Out of scope**  Other nodes: each reports only the topics that it has loaded.

mod dump;
mod load;

pub(crate) use dump::topics;
pub(crate) use load::load_report;

use crate::ProcessUsage;
use crate::handler::call::Call;
use crate::handler::commands;
use crate::handler::step::{Context, Next, Step};
use crate::http::response;
use crate::http::response::ApiError;
use crate::metrics::snapshot::MetricsSnapshot;
use crate::monitoring::collect;
use api::stats::{LATENCY_BOUNDS_US, RATE_WINDOW, TopicMetrics};
use serde_json::{Value, json, to_vec};
use std::collections::BTreeMap;

/// Metric groups, each with its dimensions.
pub(crate) fn metrics(_context: &Context<'_>, _call: Call) -> Next {
    collect::take(|_, snapshot| {
        Step::report(move |measure| {
            let namespaces = snapshot.by_namespace().into_iter();
            let namespaces =
                namespaces.map(|(name, topics)| (json!({ "namespace": name.to_string() }), of_namespace(&topics)));
            let group = |(dimensions, metrics): (Value, Value)| json!({ "metrics": metrics, "dimensions": dimensions });
            to_vec(&of_node(&snapshot, &measure()).into_iter().chain(namespaces).map(group).collect::<Value>())
        })
    })
}

/// Always empty: there is no JVM.
pub(crate) fn mbeans(_context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(response::json(&json!([]))))
}

/// Message memory is reported as direct and the rest of the process as heap. There are no Netty arenas.
pub(crate) fn allocator(_context: &Context<'_>, call: Call) -> Next {
    commands::broker_stats(move |_, stats| {
        let messages = stats.cache_bytes + stats.pending_publish_bytes;
        let (direct, has_heap) = match call.param("allocator") {
            "default" => (stats.pending_publish_bytes, true),
            "ml-cache" => (stats.cache_bytes, false),
            other => {
                return Err(ApiError::new(
                    406,
                    format!("Invalid allocator name : {other}; ask for default or ml-cache"),
                ));
            }
        };
        Step::report(move |measure| {
            let heap = if has_heap { (measure().memory.usage as u64).saturating_sub(messages) } else { 0 };
            to_vec(&json!({
                "numDirectArenas": 0, "numHeapArenas": 0, "numThreadLocalCaches": 0, "normalCacheSize": 0, "smallCacheSize": 0,
                "usedDirectMemory": direct, "usedHeapMemory": heap, "directArenas": [], "heapArenas": [],
            }))
        })
    })
}

/// Pending ledger operations per topic, by namespace.
pub(crate) fn ledger_work(_context: &Context<'_>, _call: Call) -> Next {
    collect::take(|_, snapshot| {
        Step::report(move |_| {
            let mut all: BTreeMap<String, BTreeMap<String, Value>> = BTreeMap::new();
            for TopicMetrics { name, ledger_work: work, .. } in snapshot.loaded_logs() {
                // A managed ledger opens data and cursor ledgers together, and deletes both through one queue.
                let counts = json!({
                    "dataLedgerOpenOp": u8::from(work.opens), "dataLedgerCloseOp": u8::from(work.closes_data),
                    "dataLedgerCreateOp": u8::from(work.creates_data), "dataLedgerDeleteOp": work.deletions,
                    "cursorLedgerOpenOp": 0, "cursorLedgerCloseOp": u8::from(work.closes_cursors),
                    "cursorLedgerCreateOp": u8::from(work.creates_cursors), "cursorLedgerDeleteOp": 0,
                });
                all.entry(name.namespace().to_string()).or_default().insert(name.to_string(), counts);
            }
            to_vec(&all)
        })
    })
}

/// Pulsar's default load manager refuses this too.
pub(crate) fn availability(_context: &Context<'_>, _call: Call) -> Next {
    let reason = "the load manager does not support this operation: it keeps no ranks of brokers; ask each node for its load-report";
    Err(ApiError::new(409, reason))
}

/// Pairs of dimensions and metrics.
fn of_node(snapshot: &MetricsSnapshot, usage: &ProcessUsage) -> [(Value, Value); 3] {
    let broker = &snapshot.broker;
    let cluster = snapshot.options.region_name.as_str();
    let about = |metric: &str| json!({ "broker": snapshot.host(), "cluster": cluster, "metric": metric });
    let cache = json!({
        "brk_ml_count": snapshot.loaded_logs().count(),
        "brk_ml_cache_used_size": broker.cache_bytes,
        "brk_ml_cache_evictions": broker.cache.evictions as u64,
        "brk_ml_cache_hits_rate": broker.cache.hits_rate,
        "brk_ml_cache_hits_throughput": broker.cache.hits_throughput,
        "brk_ml_cache_misses_rate": broker.cache.misses_rate,
        "brk_ml_cache_misses_throughput": broker.cache.misses_throughput,
    });
    let used = [
        ("brk_lb_cpu_usage", usage.cpu),
        ("brk_lb_memory_usage", usage.memory),
        ("brk_lb_directMemory_usage", snapshot.message_memory()),
        ("brk_lb_bandwidth_in_usage", usage.network_in),
        ("brk_lb_bandwidth_out_usage", usage.network_out),
    ];
    let used = used.into_iter().filter_map(|(name, used)| Some((name, used.share()? * 100.0))).collect();
    let connections = json!({ "brk_active_connections": broker.connections });
    [(json!({}), cache), (about("broker_connection"), connections), (about("loadBalancing"), used)]
}

fn of_namespace(topics: &[&TopicMetrics]) -> Value {
    let rate = |of: fn(&TopicMetrics) -> f64| topics.iter().copied().map(of).sum::<f64>();
    let count = |of: &dyn Fn(&TopicMetrics) -> u64| topics.iter().copied().map(of).sum::<u64>();
    let links = || topics.iter().flat_map(|topic| &topic.replication).map(|(_, link)| link);
    let mut metrics = json!({
        "brk_in_rate": rate(|own| own.traffic.msg_rate_in),
        "brk_in_tp_rate": rate(|own| own.traffic.msg_throughput_in),
        "brk_out_rate": rate(|own| own.traffic.msg_rate_out),
        "brk_out_tp_rate": rate(|own| own.traffic.msg_throughput_out),
        "brk_storage_size": count(&|own| own.storage.storage_size),
        "brk_no_of_producers": count(&|own| own.producers),
        "brk_no_of_subscriptions": count(&TopicMetrics::subscription_count),
        "brk_no_of_consumers": count(&TopicMetrics::consumers),
        "brk_no_of_replicators": links().count(),
        "brk_msg_backlog": count(&TopicMetrics::backlog),
        "brk_replication_backlog": links().map(|link| link.replication_backlog).sum::<u64>(),
        "brk_max_replication_delay_second": links().map(|link| link.replication_delay_in_seconds).max().unwrap_or(0),
    });
    let bounds_ms: Vec<f64> = [0].iter().chain(&LATENCY_BOUNDS_US).map(|us| *us as f64 / 1000.0).collect();
    let classes =
        bounds_ms.windows(2).map(|pair| format!("{:?}_{:?}", pair[0], pair[1])).chain(["OVERFLOW".to_owned()]);
    for (class, name) in classes.enumerate() {
        let per_second = count(&|own| own.entries.write_latency[class]) as f64 / RATE_WINDOW.as_secs_f64();
        metrics[format!("brk_AddEntryLatencyBuckets_{name}")] = per_second.into();
    }
    metrics
}
