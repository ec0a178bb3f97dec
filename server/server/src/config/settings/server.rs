//! `[server]`: addresses, ports and the region's name.

use super::value::{Value, flag, items, list, number, port, text};
use super::{Setting, settings};
use base::{RegionId, RegionName};
use ipnet::IpNet;
use std::net::IpAddr;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Data directory; created if missing.
    "server" "data" "" { Path, |s, v| { s.config.data = v.into(); Ok(()) }, |s| s.config.data.show() }
    /// Region name (Pulsar's cluster name). Choose it before the first start.
    "server" "region" "clusterName" (region_name config.region)
    /// 1 to 255. Must differ between connected regions, and can never change. [default: derived from the name]
    "server" "region_number" "" (region_number config.region_number)
    /// Listen address. A non-loopback address requires authentication or `insecure`.
    "server" "bind" "bindAddress" (ip_address config.bind)
    /// Host that clients, nodes and other regions are told to connect to.
    /// [default: the bind address; the host name for `0.0.0.0` or `::`]
    "server" "advertised" "advertisedAddress" (text config.advertised)
    /// This node's addresses for [clients in other networks](docs/guides/clients.md#advertised-listeners), each as
    /// `NAME:SCHEME://HOST:PORT`. Other regions use the listener that has a `quic` address.
    "server" "advertised_listeners" "advertisedListeners" (list config.listeners.advertised)
    /// Further ports whose clients get the addresses of a listener, each as `NAME:SCHEME://IP:PORT`.
    "server" "bind_addresses" "bindAddresses" (list config.listeners.bound)
    /// Addresses and networks, such as `10.0.0.0/24`, whose [PROXY protocol](docs/guides/proxies.md#keep-client-addresses) headers
    /// are accepted on every client port. [default: none]
    "server" "trusted_proxies" "" (networks config.trusted_proxies)
    /// Plaintext Pulsar port. 0 picks a free port; an empty value disables it, if the TLS port is set.
    "server" "pulsar_port" "brokerServicePort" (port config.pulsar_port)
    /// Plaintext HTTP port. 0 picks a free port; an empty value disables it, if the HTTPS port is set.
    "server" "http_port" "webServicePort" (port config.http_port)
    /// Plaintext Kafka port, usually 9092. 0 picks a free port. [default: none]
    "server" "kafka_port" "kafkaPort" (port config.kafka_port)
    /// Plaintext MQTT port, usually 1883. 0 picks a free port. Either MQTT port also enables WebSocket at `/mqtt`. [default: none]
    "server" "mqtt_port" "mqttPort" (port config.mqtt_port)
    /// Plaintext AMQP port, usually 5672. 0 picks a free port. [default: none]
    "server" "amqp_port" "amqpPort" (port config.amqp_port)
    /// Port for PostgreSQL clients, usually 5432. It offers TLS if the server has a TLS port. 0 picks a free port. [default: none]
    "server" "sql_port" "sqlPort" (port config.sql_port)
    /// Plaintext port for RabbitMQ's management API, usually 15672. 0 picks a free port.
    "server" "rabbitmq_api_port" "rabbitmqApiPort" (port config.rabbitmq_api_port)
    /// Open the usual plaintext ports of Kafka, MQTT, AMQP and RabbitMQ's management API, and with a worker that of SQL. A port that
    /// is set keeps its value, and an empty one stays closed.
    "server" "all_protocols" "" (flag config.all_protocols)
    /// UDP port for other regions; 0 picks a free port.
    "server" "quic_port" "" (number config.quic_port)
    /// Each [shard](docs/guides/production.md#shards) after the first has four ports from here on: Pulsar, Pulsar TLS, Kafka and
    /// Kafka TLS. 0 picks free ports.
    "server" "shard_port_base" "" (number config.shard_port_base)
    /// Allow a non-loopback address without authentication.
    "server" "insecure" "" (flag config.insecure)
    /// Create the tenants `public` and `pulsar` and their default namespaces if they are missing.
    "server" "create_defaults" "" (flag config.create_defaults)
    /// Whether those include `public/default`. Turn it off in a region that could lose its disks together with its list of protected namespaces.
    "server" "create_public_default" "" (flag config.create_public_default)
    /// Maximum bytes per message or batch, at most 11 MiB. Metadata may add 9.5 KiB.
    "server" "max_message_size" "maxMessageSize" (number config.message_bytes_max)
    /// Interval between pings to an idle client.
    "server" "keep_alive_interval_seconds" "keepAliveIntervalSeconds" (number config.keep_alive_s)
    /// 5 enables [other entry formats](docs/guides/upgrade.md#entry-formats) and rules out a rollback.
    "server" "data_format" "" (data_format config.data_format)
    /// [Load topics that contain messages](docs/reference/limits.md#many-topics) without waiting for a client.
    "server" "load_backlogs" "" (flag config.load_backlogs)
    /// Close an AMQP channel that leaves a delivery unacknowledged for this long, unless its queue has its own
    /// [time-out](docs/reference/amqp-queues.md#acknowledgement-time-out). 0 is no limit.
    "server" "amqp_consumer_timeout_ms" "" (number config.amqp_consumer_timeout_ms)
    /// Tell clients that [Key_Shared](docs/guides/clients.md) preserves per-key order across negative acknowledgements.
    /// No Pulsar release has fixed this command's protocol numbers yet, so enable it only for clients that use those in
    /// `wire/proto/pulsar.proto`.
    "server" "ordered_negative_ack" "keySharedNegativeAckOrderingEnabled" (flag config.ordered_negative_ack)
};

fn region_name(value: &str) -> Result<RegionName, String> {
    RegionName::parse(value).map_err(|error| error.to_string())
}

fn region_number(value: &str) -> Result<Option<RegionId>, String> {
    match value.parse::<u8>() {
        Ok(number @ 1..) => Ok(Some(RegionId(number))),
        _ => Err(format!("'{value}' is not a region number: use 1 to 255")),
    }
}

fn ip_address(value: &str) -> Result<IpAddr, String> {
    value.parse().map_err(|_| format!("'{value}' is not an IP address: write one, such as 127.0.0.1, 0.0.0.0 or ::1"))
}

fn networks(value: &str) -> Result<Vec<IpNet>, String> {
    let network = |item: &str| {
        let parsed = item.parse::<IpNet>().or_else(|_| item.parse::<IpAddr>().map(IpNet::from));
        parsed.map_err(|_| {
            format!("'{item}' is not an IP address or a network: write one, such as 10.0.0.5 or 10.0.0.0/24")
        })
    };
    items(value).map(network).collect()
}

fn data_format(value: &str) -> Result<u32, String> {
    let oldest = entry::DATA_FORMAT_DEFAULT;
    let newest = entry::DATA_FORMAT_MAX;
    let known = value.parse().ok().filter(|format| (oldest..=newest).contains(format));
    known.ok_or_else(|| format!("'{value}' is not a data format that this version writes: give {oldest} to {newest}"))
}
