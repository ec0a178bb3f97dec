//! The settings of a broker.

use base::{NodeId, RegionId, RegionName};
use membership::{ListenerAddresses, ShardAddresses};
use std::time::Duration;
use wire::commands::BrokerUrls;

/// A broker's settings, all taken from the server's configuration.
#[derive(Clone, Debug)]
pub struct BrokerOptions {
    /// This shard's id.
    pub node: NodeId,
    /// All shards of this node, starting with shard 0; empty if there is only one.
    pub shards: Vec<ShardAddresses>,
    /// This node's incarnation: one per start.
    pub incarnation: u64,
    /// Whether other nodes serve topics of this region as well.
    pub shared: bool,
    /// Clients that name their zone are served there (ADR 0057).
    pub zone_reads: bool,
    /// It only votes on automatic failovers.
    pub is_witness: bool,
    pub region_name: RegionName,
    pub region: RegionId,
    /// Where clients reach this broker.
    pub urls: BrokerUrls,
    /// `http://host:port`, which identifies this broker; the HTTPS URL if the plaintext port is off.
    pub http_url: String,
    /// `https://host:port` where that port is open.
    pub https_url: Option<String>,
    /// `host:port` of the Kafka ports that are open.
    pub kafka_address: Option<String>,
    pub kafka_tls_address: Option<String>,
    /// This node's advertised listeners.
    pub listeners: ListenerAddresses,
    /// The names of all client ports that are open, such as `kafka-tls`.
    pub ports: Vec<&'static str>,
    /// Free text for the handshake.
    pub server_version: String,
    /// Largest message a client may send, in bytes; announced in the handshake.
    pub message_bytes_max: u32,
    /// Idle time after which a connection is pinged; it is closed after twice this time.
    pub keep_alive: Duration,
    /// How long a request that delays its connection waits for a topic of the class `disk` to load. `None`: no class has a limit.
    pub load_wait_max: Option<Duration>,
    /// How often credentials are checked for expiry.
    pub auth_check: Duration,
    /// Bytes published and not yet durable, over all connections.
    pub pending_bytes_max: u64,
    /// Bytes of recent entries that one topic may cache.
    pub topic_cache_bytes: u64,
    /// A topic caches more for consumers that are at most this many bytes behind.
    pub cached_lag_bytes_max: u64,
    /// Bytes that all topics together may cache.
    pub cache_bytes_max: u64,
    /// Bytes that the loaded topics without clients may take together. Beyond that, they are evicted.
    pub idle_topic_bytes_max: u64,
    /// Maximum number of concurrent connections.
    pub connections_max: u64,
    /// Whether key order is preserved across negative acknowledgements; advertised to clients.
    pub ordered_negative_ack: bool,
    /// Whether topics with a backlog are loaded before any client uses them.
    pub load_backlogs: bool,
    /// A protected namespace up to this size is converted to exact copies without an operator; `None`: none is.
    pub convert_bytes_max: Option<u64>,
    /// The default acknowledgement time-out of AMQP queues; 0 is none.
    pub amqp_consumer_timeout_ms: u64,
    /// The memory for the queues of an MQTT shard's offline sessions. With `None`, a simulated node acts as before data format 22.
    pub mqtt_offline_memory_bytes: Option<usize>,
    pub metrics: api::stats::MetricsOptions,
    /// Whether traced messages produce spans.
    pub traces: bool,
    /// Whether to emit debug log records.
    pub debug_log: bool,
    /// The newest data format that this node may write; it decides the entry formats.
    pub data_format: u32,
    /// `None`: no object store is configured.
    pub offload: Option<crate::OffloadOptions>,
    /// `None` outside simulations.
    pub sim_overrides: Option<SimOverrides>,
}

impl BrokerOptions {
    /// False without a budget for idle topics.
    pub fn evicts_topics(&self) -> bool {
        self.idle_topic_bytes_max < u64::MAX
    }

    pub fn has_kafka_port(&self) -> bool {
        self.kafka_address.is_some() || self.kafka_tls_address.is_some()
    }

    /// Defaults for node 1 of a single-node region, with the server's limits and no address. Callers override the fields they
    /// need.
    pub fn standard(region_name: RegionName, region: RegionId) -> Self {
        Self {
            node: NodeId(1),
            shards: Vec::new(),
            incarnation: 0,
            shared: false,
            zone_reads: false,
            is_witness: false,
            region_name,
            region,
            urls: BrokerUrls::default(),
            http_url: String::new(),
            https_url: None,
            kafka_address: None,
            kafka_tls_address: None,
            listeners: ListenerAddresses::new(),
            ports: Vec::new(),
            server_version: "Meridian".to_owned(),
            message_bytes_max: 5 << 20,
            keep_alive: Duration::from_secs(30),
            load_wait_max: Some(Duration::from_secs(10)),
            auth_check: Duration::from_secs(60),
            pending_bytes_max: 64 << 20,
            topic_cache_bytes: 16 << 20,
            cached_lag_bytes_max: 0,
            cache_bytes_max: 128 << 20,
            idle_topic_bytes_max: 256 << 20,
            connections_max: 50_000,
            ordered_negative_ack: false,
            load_backlogs: true,
            convert_bytes_max: None,
            amqp_consumer_timeout_ms: 0,
            mqtt_offline_memory_bytes: Some(1 << 20),
            metrics: api::stats::MetricsOptions::default(),
            traces: false,
            debug_log: false,
            data_format: entry::DATA_FORMAT_DEFAULT,
            offload: None,
            sim_overrides: None,
        }
    }
}

/// Per-topic overrides for simulation: small limits that make rare production paths frequent.
#[derive(Clone, Copy, Debug)]
pub struct SimOverrides {
    /// Entries after which a ledger rolls over.
    pub ledger_entries_max: u64,
    /// Bytes beyond which the cursor ledger is replaced by a snapshot.
    pub cursor_log_bytes_max: u64,
    /// Entries after which the state derived from the log is saved.
    pub checkpoint_entries: u64,
    /// Records that an index of keys or delayed messages keeps in memory before it writes a run; `None`: as in production.
    pub index_records: Option<usize>,
    /// The budget of a coordinator's table is drawn below this in every step; `None`: as in production.
    pub table_bytes_max: Option<u64>,
    /// Each step tells one topic of a change of its primary region.
    pub moves_topics_singly: bool,
}
