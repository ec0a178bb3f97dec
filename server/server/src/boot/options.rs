//! Derives the thread pool and the options of the state machines from the configuration.

use crate::cluster::startup::LocalNode;
use crate::config::{ServerConfig, StoreConfig};
use crate::urls::Urls;
use base::RegionId;
use context::BrokerOptions;
use node::Node;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};

pub(super) fn io_threads(config: &ServerConfig) -> std::io::Result<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(config.resources().io_threads)
        .thread_name("meridian-io")
        .enable_all()
        .build()
}

pub(super) fn broker_options(
    config: &ServerConfig,
    urls: &Urls,
    number: RegionId,
    me: LocalNode,
    store: Option<&StoreConfig>,
) -> BrokerOptions {
    BrokerOptions {
        zone_reads: config.node.zone_reads,
        offload: store.map(|store| store.options.clone()),
        node: me.node,
        incarnation: me.incarnation,
        shared: me.shared,
        is_witness: config.is_witness,
        urls: urls.broker(),
        shards: urls.shards(),
        http_url: urls.web_url(),
        https_url: urls.https_url(),
        kafka_address: urls.kafka_address(),
        kafka_tls_address: urls.kafka_tls_address(),
        listeners: urls.listeners(config),
        ports: crate::protocols::enabled_ports(config).map(|(port, _)| port.name).collect(),
        server_version: format!("Pulsar Server 4.2.0 (Meridian {})", env!("CARGO_PKG_VERSION")),
        message_bytes_max: config.message_bytes_max,
        keep_alive: Duration::from_secs(config.keep_alive_s),
        ordered_negative_ack: config.ordered_negative_ack,
        load_backlogs: config.load_backlogs,
        convert_bytes_max: Some(config.replication.convert_up_to_bytes).filter(|most| *most > 0),
        amqp_consumer_timeout_ms: config.amqp_consumer_timeout_ms,
        data_format: config.data_format,
        metrics: config.metrics,
        traces: config.traces.is_some(),
        debug_log: crate::debug_log::is_enabled(),
        auth_check: Duration::from_secs(config.auth_check_s),
        ..config.resources().broker_options(BrokerOptions::standard(config.region.clone(), number))
    }
}

/// Configures the auditor and the balancer of a multi-node region.
pub(super) fn set_cluster_options(machines: &mut Node, config: &ServerConfig) {
    let lost_after = Duration::from_secs(config.node.lost_after_s);
    let rate = config.node.repair_bytes_per_s;
    machines.set_auditor_options(membership::AuditorOptions::new(lost_after, rate));
    let every = membership::BalanceOptions::interval(Duration::from_secs(config.node.balance_interval_s.max(1)));
    let excluded = config.topics.balancing.excluded.clone();
    machines.set_balance_options(membership::BalanceOptions { excluded, ..every });
    machines.set_deletion_delay(config.offload.deletion_delay());
}
