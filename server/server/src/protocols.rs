//! The table of client protocols.
//!
//! Binding, TLS, handshake limits, errors for the wrong port, the ready line and the port check of `doctor` all follow from an
//! entry of [`PROTOCOLS`]. The entry names the protocol's settings and flags, which `config` and the CLI parse.

use crate::acceptor::{PortSpec, Protocol};
use crate::config::{ConfigError, ServerConfig};
use crate::conn::{ConnContext, PulsarHandler};
use crate::handshake_limiter::HandshakeLimits;
use crate::http::forwarding::Forwarder;
use crate::http::pages::Pages;
use crate::http::{self, Delegates, HttpHandler, Renderer};
use crate::kafka::KafkaHandler;
use crate::listener::{ConnectionHandler, Ports};
use crate::postgres::PostgresHandler;
use crate::proxy_protocol::ProxyProtocol;
use crate::services::{self, Hosts, ServiceHandler};
use crate::shard_set::ShardSet;
use crate::view_sync::ViewSync;
use bytes::Bytes;
use net::tls::ServerTls;
use service::Kind;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::runtime::Handle;
use wire::commands::unsolicited_error;
use wire::frame::encode_command;
use wire::pulsar::ServerError;

/// In the order of the ready line.
pub(crate) static PROTOCOLS: [&Registration; 7] = [&PULSAR, &HTTP, &KAFKA, &MQTT, &AMQP, &SQL, &RABBITMQ_API];

/// Everything that the server needs to serve one protocol.
pub(crate) struct Registration {
    pub protocol: Protocol,
    /// Limits on unauthenticated connections, for both ports together.
    pub handshake_limits: HandshakeLimits,
    /// Selects the protocol's TLS versions, cipher suites and ALPN.
    pub tls_config: fn(&ServerTls) -> ServerTls,
    pub handler: fn(&HandlerContext) -> Arc<dyn ConnectionHandler>,
}

/// What connection handlers are built from.
pub(crate) struct HandlerContext {
    shards: ShardSet,
    /// By shard.
    connections: Vec<ConnContext>,
    shard_by_port: BTreeMap<u16, usize>,
    /// Of the first shard.
    node_ports: Ports,
    /// The connection id counter of all protocols.
    last_conn_id: Arc<AtomicU64>,
    pub pool: Handle,
    pub view: ViewSync,
    pub proxy_protocol: Option<Arc<ProxyProtocol>>,
    forwarder: Arc<Forwarder>,
    pages: Option<Arc<dyn Pages>>,
    renderer: Renderer,
    hosts: Arc<Hosts>,
    has_mqtt_port: bool,
    has_authentication: bool,
}

/// How connections reach the shards. The lists are indexed by shard.
pub(crate) struct ShardAccess<'a> {
    pub shards: &'a ShardSet,
    pub connections: Vec<ConnContext>,
    pub ports: &'a [Ports],
    pub view: ViewSync,
    pub forwarder: Arc<Forwarder>,
}

impl HandlerContext {
    pub(crate) fn new(
        access: ShardAccess<'_>,
        pool: &Handle,
        pages: Option<Arc<dyn Pages>>,
        renderer: Renderer,
        hosts: &Arc<Hosts>,
        config: &ServerConfig,
    ) -> Self {
        let ShardAccess { shards, connections, ports, view, forwarder } = access;
        let node_ports = ports[0].clone();
        let ports =
            ports.iter().enumerate().flat_map(|(shard, ports)| ports.0.iter().map(move |port| (port.1.port(), shard)));
        Self {
            shards: shards.clone(),
            connections,
            shard_by_port: ports.collect(),
            node_ports,
            last_conn_id: Arc::default(),
            pool: pool.clone(),
            view,
            proxy_protocol: ProxyProtocol::new(&config.trusted_proxies, &renderer.metrics).map(Arc::new),
            forwarder,
            pages,
            renderer,
            hosts: Arc::clone(hosts),
            has_mqtt_port: config.mqtt_port.or(config.tls.mqtt_port).is_some(),
            has_authentication: config.auth.authentication_enabled,
        }
    }

    fn http_handler(&self) -> HttpHandler {
        let Self { shards, connections, last_conn_id, pool, pages, renderer, .. } = self;
        let pulsar_if_open = |port: &PortSpec| self.node_ports.get(port.ready_key).map(|_| self.pulsar_handler());
        let delegates = Delegates {
            pages: pages.clone(),
            forwarder: Arc::clone(&self.forwarder),
            mqtt: self.has_mqtt_port.then(|| self.service_handler(Kind::Mqtt)),
            pulsar: pulsar_if_open(&PULSAR.protocol.plain),
            pulsar_tls: pulsar_if_open(&PULSAR.protocol.tls),
        };
        HttpHandler::new(
            (shards, self.view.clone()),
            connections[0].message_bytes_max,
            Arc::clone(last_conn_id),
            renderer.clone(),
            pool.clone(),
            delegates,
        )
    }

    fn pulsar_handler(&self) -> Arc<PulsarHandler> {
        Arc::new(PulsarHandler {
            shards: self.connections.clone(),
            shard_by_port: self.shard_by_port.clone(),
            last_conn_id: Arc::clone(&self.last_conn_id),
        })
    }

    fn service_handler(&self, kind: Kind) -> Arc<ServiceHandler> {
        ServiceHandler::new(kind, &self.hosts, &self.last_conn_id)
    }
}

fn http_error(reason: &str) -> Bytes {
    Bytes::from(format!(
        "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: {}\r\n\
         Connection: close\r\n\r\n{reason}\n",
        reason.len() + 1
    ))
}

pub(crate) static PULSAR: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "pulsar",
            ready_key: "pulsar",
            scheme: "pulsar",
            purpose: "Pulsar clients",
            flag: "--pulsar-port",
            setting: "brokerServicePort",
            configured: |config| config.pulsar_port,
        },
        tls: PortSpec {
            name: "pulsar-tls",
            ready_key: "pulsar_tls",
            scheme: "pulsar+ssl",
            purpose: "Pulsar clients under TLS",
            flag: "--pulsar-tls-port",
            setting: "brokerServicePortTls",
            configured: |config| config.tls.pulsar_port,
        },
        handler_detects_tls: true,
        encode_error: |reason| encode_command(&unsolicited_error(ServerError::NotAllowedError, reason)),
    },
    // High enough for all clients reconnecting after a restart.
    handshake_limits: HandshakeLimits { total_max: 4096, per_address_max: 1024 },
    tls_config: ServerTls::clone,
    handler: |context| Arc::new(context.pulsar_handler()),
};

pub(crate) static HTTP: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "http",
            ready_key: "http",
            scheme: "http",
            purpose: "HTTP",
            flag: "--http-port",
            setting: "webServicePort",
            configured: |config| config.http_port,
        },
        tls: PortSpec {
            name: "https",
            ready_key: "https",
            scheme: "https",
            purpose: "HTTPS",
            flag: "--https-port",
            setting: "webServicePortTls",
            configured: |config| config.tls.https_port,
        },
        handler_detects_tls: false,
        encode_error: http_error,
    },
    // Connections without a complete request must not use up all connection slots.
    handshake_limits: HandshakeLimits { total_max: http::CONNECTIONS_MAX / 4, per_address_max: 512 },
    tls_config: ServerTls::for_web,
    handler: |context| Arc::new(context.http_handler()),
};

pub(crate) static KAFKA: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "kafka",
            ready_key: "kafka",
            scheme: "PLAINTEXT",
            purpose: "Kafka clients",
            flag: "--kafka-port",
            setting: "kafkaPort",
            configured: |config| config.kafka_port,
        },
        tls: PortSpec {
            name: "kafka-tls",
            ready_key: "kafka_tls",
            scheme: "SSL",
            purpose: "Kafka clients under TLS",
            flag: "--kafka-tls-port",
            setting: "kafkaPortTls",
            configured: |config| config.tls.kafka_port,
        },
        handler_detects_tls: false,
        // The protocol has no response that a client could read without its request.
        encode_error: |_| Bytes::new(),
    },
    handshake_limits: HandshakeLimits { total_max: 4096, per_address_max: 1024 },
    tls_config: ServerTls::clone,
    handler: |context| Arc::new(KafkaHandler::new(&context.connections, Arc::clone(&context.last_conn_id))),
};

static MQTT: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "mqtt",
            ready_key: "mqtt",
            scheme: "mqtt",
            purpose: "MQTT clients",
            flag: "--mqtt-port",
            setting: "mqttPort",
            configured: |config| config.mqtt_port,
        },
        tls: PortSpec {
            name: "mqtt-tls",
            ready_key: "mqtt_tls",
            scheme: "mqtts",
            purpose: "MQTT clients under TLS",
            flag: "--mqtt-tls-port",
            setting: "mqttPortTls",
            configured: |config| config.tls.mqtt_port,
        },
        handler_detects_tls: false,
        encode_error: |_| Bytes::new(),
    },
    handshake_limits: services::HANDSHAKE_LIMITS,
    tls_config: ServerTls::clone,
    handler: |context| Arc::new(context.service_handler(Kind::Mqtt)),
};

static AMQP: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "amqp",
            ready_key: "amqp",
            scheme: "amqp",
            purpose: "AMQP clients",
            flag: "--amqp-port",
            setting: "amqpPort",
            configured: |config| config.amqp_port,
        },
        tls: PortSpec {
            name: "amqp-tls",
            ready_key: "amqp_tls",
            scheme: "amqps",
            purpose: "AMQP clients under TLS",
            flag: "--amqp-tls-port",
            setting: "amqpPortTls",
            configured: |config| config.tls.amqp_port,
        },
        handler_detects_tls: false,
        encode_error: |_| Bytes::new(),
    },
    handshake_limits: services::HANDSHAKE_LIMITS,
    tls_config: ServerTls::clone,
    handler: |context| Arc::new(context.service_handler(Kind::Amqp)),
};

static SQL: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "sql",
            ready_key: "sql",
            scheme: "postgresql",
            purpose: "PostgreSQL clients",
            flag: "--sql-port",
            setting: "sqlPort",
            configured: |config| config.sql_port,
        },
        tls: PortSpec {
            name: "sql-tls",
            ready_key: "sql_tls",
            scheme: "postgresql",
            purpose: "PostgreSQL clients under TLS",
            flag: "--sql-tls-port",
            setting: "sqlPortTls",
            configured: |config| config.tls.sql_port,
        },
        handler_detects_tls: true,
        encode_error: |_| Bytes::new(),
    },
    handshake_limits: HandshakeLimits { total_max: 1024, per_address_max: 256 },
    tls_config: ServerTls::clone,
    handler: |context| {
        let node = context.shards.first().clone();
        let renderer = context.renderer.clone();
        Arc::new(PostgresHandler::new(node, renderer, context.has_authentication, Arc::clone(&context.last_conn_id)))
    },
};

static RABBITMQ_API: Registration = Registration {
    protocol: Protocol {
        plain: PortSpec {
            name: "rabbitmq-api",
            ready_key: "rabbitmq_api",
            scheme: "http",
            purpose: "RabbitMQ's management API",
            flag: "--rabbitmq-api-port",
            setting: "rabbitmqApiPort",
            configured: |config| config.rabbitmq_api_port,
        },
        tls: PortSpec {
            name: "rabbitmq-api-tls",
            ready_key: "rabbitmq_api_tls",
            scheme: "https",
            purpose: "RabbitMQ's management API under TLS",
            flag: "--rabbitmq-api-tls-port",
            setting: "rabbitmqApiPortTls",
            configured: |config| config.tls.rabbitmq_api_port,
        },
        handler_detects_tls: false,
        encode_error: http_error,
    },
    handshake_limits: HandshakeLimits { total_max: 1024, per_address_max: 256 },
    tls_config: ServerTls::for_web,
    handler: |context| Arc::new(context.http_handler().for_rabbitmq(context.node_ports.clone())),
};

/// All ports: the plaintext ones, then those for TLS.
fn all_ports() -> impl Iterator<Item = &'static PortSpec> {
    let protocols = PROTOCOLS.iter().map(|registration| &registration.protocol);
    protocols.clone().map(|protocol| &protocol.plain).chain(protocols.map(|protocol| &protocol.tls))
}

/// The ports that are enabled, with their numbers.
pub(crate) fn enabled_ports(config: &ServerConfig) -> impl Iterator<Item = (&'static PortSpec, u16)> {
    all_ports().filter_map(|port| Some((port, (port.configured)(config)?)))
}

/// The setting that chooses the ports of the shards after the first.
pub(crate) const SHARD_PORTS_SETTING: &str = "[server] shard_port_base";

/// The enabled ports of a shard after the first. Each protocol has a fixed offset, so that enabling one moves no other.
///
/// # Errors
/// When a port would be above 65535.
pub(crate) fn shard_ports(config: &ServerConfig, shard: usize) -> Result<Vec<(&'static PortSpec, u16)>, ConfigError> {
    let ports = [&PULSAR.protocol.plain, &PULSAR.protocol.tls, &KAFKA.protocol.plain, &KAFKA.protocol.tls];
    let base = usize::from(config.shard_port_base);
    let enabled = ports.into_iter().zip(base + ports.len() * (shard - 1)..).filter_map(|(port, number)| {
        let number = if (port.configured)(config)? == 0 || base == 0 { 0 } else { number };
        let rule = |_| format!("shard {shard} would listen on port {number}, which is above 65535: use a lower base");
        Some(u16::try_from(number).map(|number| (port, number)).map_err(rule))
    });
    enabled.collect::<Result<_, _>>().map_err(|rule| ConfigError::new(SHARD_PORTS_SETTING, rule))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use base::RegionName;

    #[test]
    fn shards_have_four_ports_each_and_follow_a_free_port_of_the_node() {
        let mut config = ServerConfig::standalone("data".into(), RegionName::parse("east").unwrap());
        config.kafka_port = Some(9092);
        config.tls.pulsar_port = Some(0);
        let ports: Vec<_> = shard_ports(&config, 2).unwrap().iter().map(|port| (port.0.ready_key, port.1)).collect();
        assert_eq!(ports, [("pulsar", 6704), ("pulsar_tls", 0), ("kafka", 6706)]);
        config.shard_port_base = 65_530;
        assert!(shard_ports(&config, 2).unwrap_err().to_string().contains("port 65536"));
    }

    #[test]
    fn each_port_is_enabled_by_the_setting_that_its_entry_names() {
        let dir = tempfile::tempdir().unwrap();
        let lines: Vec<_> =
            all_ports().zip(7000..).map(|(port, number)| format!("{}={number}", port.setting)).collect();
        std::fs::write(dir.path().join("broker.conf"), lines.join("\n")).unwrap();
        let mut defaults = ServerConfig::standalone(dir.path().into(), RegionName::parse("east").unwrap());
        defaults.tls.automatic = true;
        let mut settings = Settings::new(defaults);
        settings.broker_conf(&dir.path().join("broker.conf")).unwrap();
        let config = settings.finish().unwrap().0;
        let ports: Vec<_> = enabled_ports(&config).map(|(port, number)| (port.ready_key, number)).collect();
        let keys = [
            "pulsar",
            "http",
            "kafka",
            "mqtt",
            "amqp",
            "sql",
            "rabbitmq_api",
            "pulsar_tls",
            "https",
            "kafka_tls",
            "mqtt_tls",
            "amqp_tls",
            "sql_tls",
            "rabbitmq_api_tls",
        ];
        assert_eq!(ports, keys.into_iter().zip(7000..).collect::<Vec<_>>());
    }
}
