//! Pulsar's load report: the node's traffic and resource usage.

use crate::ProcessUsage;
use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::metrics::snapshot::MetricsSnapshot;
use crate::monitoring::collect;
use api::stats::{MetricsSource, TopicMetrics};
use base::Now;
use membership::BundleId;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const MIB: f64 = 1024.0 * 1024.0;

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Load {
    msg_rate_in: f64,
    msg_throughput_in: f64,
    msg_rate_out: f64,
    msg_throughput_out: f64,
    consumer_count: u64,
    producer_count: u64,
    topics: u64,
    cache_size: u64,
}

#[derive(Default)]
struct Loads {
    all: Load,
    /// Only bundles with loaded topics.
    bundles: BTreeMap<BundleId, Load>,
}

pub(crate) fn load_report(_context: &Context<'_>, _call: Call) -> Next {
    collect::gather(Loads::default(), None, add, |_, loads| {
        collect::of_node(move |context, node| {
            let now = context.now;
            Step::report(move |measure| serde_json::to_vec(&report(&node, now, &loads, &measure())))
        })
    })
}

fn add(context: &Context<'_>, loads: &mut Loads, topics: Vec<TopicMetrics>) {
    for topic in topics.into_iter().filter(|topic| topic.source == MetricsSource::Loaded) {
        let Some(policies) = context.directory().namespace(topic.name.namespace()) else { continue };
        let bundle = (topic.name.namespace().clone(), policies.bundles.range_of(&topic.name));
        for load in [&mut loads.all, loads.bundles.entry(bundle).or_default()] {
            load.msg_rate_in += topic.traffic.msg_rate_in;
            load.msg_throughput_in += topic.traffic.msg_throughput_in;
            load.msg_rate_out += topic.traffic.msg_rate_out;
            load.msg_throughput_out += topic.traffic.msg_throughput_out;
            load.consumer_count += topic.consumers();
            load.producer_count += topic.producers;
            load.topics += 1;
            load.cache_size += topic.cache_bytes;
        }
    }
}

/// In Pulsar's units: percent of a core, MiB, kbit/s.
fn report(node: &MetricsSnapshot, now: Now, Loads { all, bundles }: &Loads, usage: &ProcessUsage) -> Value {
    let bundles: BTreeMap<_, _> =
        bundles.iter().map(|((name, range), load)| (format!("{name}/{range}"), load)).collect();
    let options = &node.options;
    let mut report = json!({
        "persistentTopicsEnabled": true, "nonPersistentTopicsEnabled": true,
        "cpu": usage.cpu.in_units_of(0.01),
        "memory": usage.memory.in_units_of(MIB), "directMemory": node.message_memory().in_units_of(MIB),
        "bandwidthIn": usage.network_in.in_units_of(1000.0), "bandwidthOut": usage.network_out.in_units_of(1000.0),
        "maxResourceUsage": usage.largest_share(),
        "msgRateIn": all.msg_rate_in, "msgThroughputIn": all.msg_throughput_in,
        "msgRateOut": all.msg_rate_out, "msgThroughputOut": all.msg_throughput_out,
        "numTopics": all.topics, "numConsumers": all.consumer_count, "numProducers": all.producer_count,
        "numBundles": bundles.len(), "bundles": bundles.keys().collect::<Vec<_>>(), "lastStats": bundles,
        "lastUpdate": now.wall_ms, "startTimestamp": now.wall_ms.saturating_sub(now.mono.0 / 1_000_000),
        "brokerVersionString": options.server_version, "protocols": {}, "advertisedListeners": {},
        // The Java client picks the deserializer class by this field.
        "loadReportType": "LocalBrokerData",
    });
    for (key, url) in [
        ("webServiceUrl", Some(&options.http_url).filter(|url| url.starts_with("http://"))),
        ("webServiceUrlTls", options.https_url.as_ref()),
        ("pulsarServiceUrl", options.urls.plain.as_ref()),
        ("pulsarServiceUrlTls", options.urls.tls.as_ref()),
    ] {
        if let Some(url) = url {
            report[key] = url.as_str().into();
        }
    }
    report
}
