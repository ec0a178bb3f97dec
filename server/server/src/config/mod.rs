//! Server configuration.
//!
//! [`ServerConfig`] is the validated result; [`Settings`] builds it from a Pulsar `broker.conf`, a TOML file, the environment and
//! flags, in increasing precedence. All setting names are listed in `settings`.

mod address;
mod audit;
mod auth;
mod broker_conf;
mod encryption;
mod file;
#[doc(hidden)]
pub mod fuzz;
mod machine;
mod node;
mod offload;
mod resources;
mod security_keys;
mod settings;
mod storage;
#[cfg(test)]
mod tests;
mod tls;
mod traces;

pub use self::auth::{AuthConfig, AuthProvider, IssuersConfig};
pub use self::offload::OffloadConfig;
pub(crate) use self::offload::StoreConfig;
pub use self::tls::TlsConfig;
pub(crate) use address::url_host;
pub use audit::{AuditConfig, AuditTarget};
pub use encryption::EncryptionConfig;
pub use machine::Machine;
pub use node::NodeConfig;
pub(crate) use resources::CACHE_BYTES_MIN;
pub use resources::{Resources, ResourcesConfig};
pub use settings::{Setting, Settings, read_key};
pub use storage::StorageConfig;
pub use traces::TracesConfig;

use base::{RegionId, RegionName};
use ipnet::IpNet;
use std::net::IpAddr;
use std::path::PathBuf;
use tenancy::BrokerDefaults;
use tenancy::object_limits::LimitValues;

/// The largest message that every component accepts: a consumer's write buffer holds one on top of its unread window.
pub(crate) const MESSAGE_BYTES_MAX: u32 = 11 << 20;

/// Everything that a server needs to start.
#[derive(Clone, Debug)]
pub struct ServerConfig {
    pub data: PathBuf,
    pub region: RegionName,
    /// `None`: derived from the region's name at the first start, and kept.
    pub region_number: Option<RegionId>,
    pub bind: IpAddr,
    /// The advertised name or address. `None`: the bind address, or the host name when binding all addresses.
    pub advertised: Option<String>,
    pub listeners: ListenersConfig,
    /// The networks whose PROXY protocol headers are accepted.
    pub trusted_proxies: Vec<IpNet>,
    /// `None`: no plaintext Pulsar port.
    pub pulsar_port: Option<u16>,
    /// `None`: no plaintext HTTP port.
    pub http_port: Option<u16>,
    /// `None`: no plaintext Kafka port.
    pub kafka_port: Option<u16>,
    pub mqtt_port: Option<u16>,
    pub amqp_port: Option<u16>,
    pub sql_port: Option<u16>,
    pub rabbitmq_api_port: Option<u16>,
    /// Ports that no source sets get their standard numbers.
    pub all_protocols: bool,
    pub quic_port: u16,
    /// The first port of the shards after the first; 0: free ports.
    pub shard_port_base: u16,
    /// Allow a non-loopback address without authentication.
    pub insecure: bool,
    /// Create the default tenants and namespaces, such as `public/default`, at the first start.
    pub create_defaults: bool,
    /// Whether the defaults include `public/default`.
    pub create_public_default: bool,
    /// It only votes on automatic failovers.
    pub is_witness: bool,
    pub auth: AuthConfig,
    pub tls: TlsConfig,
    pub encryption: EncryptionConfig,
    pub offload: OffloadConfig,
    pub message_bytes_max: u32,
    /// Region-wide settings, such as the defaults for topics and namespaces without their own policies.
    pub topics: BrokerDefaults,
    /// Interval between rechecks of client credentials.
    pub auth_check_s: u64,
    pub keep_alive_s: u64,
    /// Announce to clients that negative acknowledgements preserve per-key order.
    pub ordered_negative_ack: bool,
    /// Load topics that have a backlog even if no client uses them.
    pub load_backlogs: bool,
    /// The default acknowledgement time-out of AMQP queues; 0 is none.
    pub amqp_consumer_timeout_ms: u64,
    /// The newest data format that this node may write. Raising it rules out a rollback.
    pub data_format: u32,
    pub machine: Machine,
    pub resources: ResourcesConfig,
    pub storage: StorageConfig,
    pub node: NodeConfig,
    pub replication: ReplicationConfig,
    pub audit: AuditConfig,
    pub metrics: api::stats::MetricsOptions,
    pub limits: LimitValues,
    /// Overrides the network speed that the interfaces report.
    pub network_gbps: Option<f64>,
    /// `None`: tracing is disabled.
    pub traces: Option<TracesConfig>,
    /// A warning about OpenTelemetry variables that are ignored.
    pub traces_warning: Option<String>,
    pub worker: WorkerConfig,
}

pub(crate) const BIND_SETTING: &str = "--bind-addresses";

/// The entries of the advertised listeners and of their bind addresses, as they were written.
#[derive(Clone, Debug, Default)]
pub struct ListenersConfig {
    pub advertised: Vec<String>,
    pub bound: Vec<String>,
}

/// The worker that the server runs as a child process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorkerConfig {
    pub enabled: bool,
    pub process_functions: bool,
    pub allow_hosts: Vec<String>,
    pub allow_dirs: Vec<String>,
    pub secrets_dir: Option<PathBuf>,
    pub tables: Option<String>,
    pub tables_endpoint: Option<String>,
    pub tables_region: Option<String>,
    pub sql_memory_bytes: Option<u64>,
    pub sql_timeout_seconds: Option<u64>,
    pub args: Vec<String>,
}

impl WorkerConfig {
    pub fn is_enabled(&self) -> bool {
        self.enabled || self.process_functions
    }
}

/// Settings of the links to other regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationConfig {
    pub congestion: quic::Congestion,
    /// Compress messages in transit that producers did not compress.
    pub compression: bool,
    /// The most nodes that connect to other regions.
    pub gateways: usize,
    /// A protected namespace up to this size is converted to exact copies without an operator; 0: none is.
    pub convert_up_to_bytes: u64,
}

/// An invalid setting, with the rule that it breaks and the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{setting}: {rule}")]
pub struct ConfigError {
    pub setting: String,
    pub rule: String,
}

impl ConfigError {
    pub fn new(setting: &str, rule: impl Into<String>) -> Self {
        Self { setting: setting.to_owned(), rule: rule.into() }
    }
}

impl ServerConfig {
    /// The embedded defaults.
    pub fn standalone(data: PathBuf, region: RegionName) -> Self {
        Self {
            data,
            region,
            region_number: None,
            bind: IpAddr::from([127, 0, 0, 1]),
            advertised: None,
            listeners: ListenersConfig::default(),
            trusted_proxies: Vec::new(),
            pulsar_port: Some(6650),
            http_port: Some(8080),
            kafka_port: None,
            mqtt_port: None,
            amqp_port: None,
            sql_port: None,
            rabbitmq_api_port: None,
            all_protocols: false,
            quic_port: 6660,
            shard_port_base: 6700,
            insecure: false,
            create_defaults: true,
            create_public_default: true,
            is_witness: false,
            auth: AuthConfig::default(),
            tls: TlsConfig { refresh_check_s: 300, ..TlsConfig::default() },
            encryption: EncryptionConfig::default(),
            offload: OffloadConfig::default(),
            message_bytes_max: 5 * 1024 * 1024,
            topics: BrokerDefaults::standalone(),
            auth_check_s: 60,
            keep_alive_s: 30,
            ordered_negative_ack: false,
            load_backlogs: true,
            amqp_consumer_timeout_ms: 0,
            data_format: entry::DATA_FORMAT_DEFAULT,
            machine: Machine::detect(),
            resources: ResourcesConfig::default(),
            storage: StorageConfig::default(),
            node: NodeConfig {
                peer_port: 6655,
                encrypt_entries: true,
                voter_grace_s: 600,
                lost_after_s: 30,
                repair_bytes_per_s: 0,
                watchdog_ms: 500,
                watchdog_single_node: false,
                balance_interval_s: 10,
                ..NodeConfig::default()
            },
            replication: ReplicationConfig {
                congestion: quic::Congestion::Bbr,
                compression: true,
                gateways: 1,
                convert_up_to_bytes: 256 << 20,
            },
            audit: AuditConfig::default(),
            metrics: api::stats::MetricsOptions::default(),
            limits: LimitValues::default(),
            network_gbps: None,
            traces: None,
            traces_warning: None,
            worker: WorkerConfig::default(),
        }
    }

    /// Validates the combination of settings.
    ///
    /// # Errors
    /// The first rule that is broken.
    pub fn check(&self) -> Result<(), ConfigError> {
        if !self.bind.is_loopback() && !self.auth.authentication_enabled && !self.insecure {
            let rule = format!(
                "{} is not a loopback address and authentication is off: anybody who reaches it could do anything. \
                 Set authenticationEnabled, or pass --insecure if that is meant",
                self.bind
            );
            return Err(ConfigError::new("--bind", rule));
        }
        if self.auth.authorization_enabled && !self.auth.authentication_enabled {
            let rule = "authorization requires authentication: set authenticationEnabled as well";
            return Err(ConfigError::new("authorizationEnabled", rule));
        }
        let quorums = self.topics.persistence_shared.check();
        quorums.map_err(|rule| ConfigError::new("topics.ensemble_size, write_quorum, ack_quorum", rule.to_string()))?;
        self.check_tls()?;
        self.check_audit()?;
        self.check_resources()?;
        self.check_listeners()?;
        self.check_storage()?;
        self.check_node()
    }

    /// Leaves only what a witness needs: HTTP, the port for regions, and one shard.
    pub fn restrict_to_witness(&mut self) {
        let tls = &mut self.tls;
        let plain = [
            &mut self.pulsar_port,
            &mut self.kafka_port,
            &mut self.mqtt_port,
            &mut self.amqp_port,
            &mut self.sql_port,
            &mut self.rabbitmq_api_port,
        ];
        let encrypted = [
            &mut tls.pulsar_port,
            &mut tls.kafka_port,
            &mut tls.mqtt_port,
            &mut tls.amqp_port,
            &mut tls.sql_port,
            &mut tls.rabbitmq_api_port,
        ];
        plain.into_iter().chain(encrypted).for_each(|port| *port = None);
        self.listeners = ListenersConfig::default();
        self.is_witness = true;
        self.create_defaults = false;
        self.worker = WorkerConfig::default();
    }

    /// Caps the announced message size at what can be delivered; clients chunk or reject larger messages.
    pub(crate) fn clamp_message_size(&mut self) {
        if self.message_bytes_max > MESSAGE_BYTES_MAX {
            tracing::warn!(
                "max_message_size (maxMessageSize) is {} bytes, more than the {MESSAGE_BYTES_MAX} that can be \
                 delivered: using {MESSAGE_BYTES_MAX}; enable chunking in clients that send more",
                self.message_bytes_max
            );
            self.message_bytes_max = MESSAGE_BYTES_MAX;
        }
    }
}
