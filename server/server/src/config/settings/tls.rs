//! `[tls]`: the TLS ports.

use super::value::{flag, items, number, path, port};
use super::{Setting, Settings, settings};
use crate::config::tls::{HTTPS_PORT, PULSAR_TLS_PORT};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Open the TLS ports 6651 and 8443 unless others are set, and generate a CA and certificate in `DATA/tls` unless
    /// `certificate_file` is set.
    "tls" "automatic" "" (flag config.tls.automatic)
    /// Pulsar's deprecated switch: open 6651 and 8443 if neither `pulsar_port` nor `https_port` is set.
    "tls" "enabled" "tlsEnabled" {
        Boolean,
        enable_default_ports,
        |s| s.config.tls.has_pulsar_or_https_port().to_string()
    }
    /// Port for `pulsar+ssl://`. [default: none]
    "tls" "pulsar_port" "brokerServicePortTls" (port config.tls.pulsar_port)
    /// Port for `https://`. [default: none]
    "tls" "https_port" "webServicePortTls" (port config.tls.https_port)
    /// TLS port for Kafka clients. `automatic` and `enabled` do not open it. [default: none]
    "tls" "kafka_port" "kafkaPortTls" (port config.tls.kafka_port)
    /// TLS port for MQTT clients, usually 8883. `automatic` and `enabled` do not open it. [default: none]
    "tls" "mqtt_port" "mqttPortTls" (port config.tls.mqtt_port)
    /// TLS port for AMQP clients, usually 5671. `automatic` and `enabled` do not open it. [default: none]
    "tls" "amqp_port" "amqpPortTls" (port config.tls.amqp_port)
    /// Port for PostgreSQL clients that requires TLS. `automatic` and `enabled` do not open it. [default: none]
    "tls" "sql_port" "sqlPortTls" (port config.tls.sql_port)
    /// TLS port for RabbitMQ's management API, usually 15671. `automatic` and `enabled` do not open it.
    "tls" "rabbitmq_api_port" "rabbitmqApiPortTls" (port config.tls.rabbitmq_api_port)
    /// Server certificate and its intermediates, PEM or DER. The flag also opens 6651 and 8443, as `enabled` does.
    "tls" "certificate_file" "tlsCertificateFilePath" (path config.tls.certificate)
    /// Private key. [default: the certificate file]
    "tls" "key_file" "tlsKeyFilePath" (path config.tls.key)
    /// CAs for client certificates. If set, clients are asked for a certificate.
    "tls" "trust_certs_file" "tlsTrustCertsFilePath" (path config.tls.client_trust)
    /// CAs for the HTTPS ports of other nodes and regions, which the [console](docs/guides/console.md) calls.
    /// [default: system trust store; with `--tls`, the node's own CA]
    "tls" "server_trust_certs_file" "brokerClientTrustCertsFilePath" (path config.tls.server_trust)
    /// Refuse clients without a certificate.
    "tls" "require_client_certificate" "tlsRequireTrustedClientCertOnConnect" (flag config.tls.client_auth.required)
    /// Accept client certificates from unknown CAs. They grant no role.
    "tls" "allow_insecure_connection" "tlsAllowInsecureConnection" (flag config.tls.client_auth.allow_untrusted)
    /// Versions for all TLS ports but HTTPS. Older ones are not supported. [default: `TLSv1.2`, `TLSv1.3`]
    "tls" "protocols" "tlsProtocols" {
        List,
        |s, v| s.config.tls.pulsar_rules.set_versions(&names(v), &mut s.config.tls.ignored),
        |_| String::new()
    }
    /// Versions for the HTTPS port. [default: `TLSv1.2`, `TLSv1.3`]
    "tls" "https_protocols" "webServiceTlsProtocols" {
        List,
        |s, v| s.config.tls.web_rules.set_versions(&names(v), &mut s.config.tls.ignored),
        |_| String::new()
    }
    /// Cipher suites for all TLS ports but HTTPS, by Java or OpenSSL name. Unknown ones are logged and ignored.
    /// [default: all supported]
    "tls" "ciphers" "tlsCiphers" {
        List,
        |s, v| s.config.tls.pulsar_rules.set_suites(&names(v), &mut s.config.tls.ignored),
        |_| String::new()
    }
    /// Cipher suites for the HTTPS port. [default: all supported]
    "tls" "https_ciphers" "webServiceTlsCiphers" {
        List,
        |s, v| s.config.tls.web_rules.set_suites(&names(v), &mut s.config.tls.ignored),
        |_| String::new()
    }
    /// Maximum time between checks for changed certificate files. They are checked at least every 4 s anyway.
    "tls" "refresh_check_seconds" "tlsCertRefreshCheckDurationSec" (number config.tls.refresh_check_s)
    /// Java keystores are not supported. `true` fails with instructions for converting to PEM.
    "tls" "keystore" "tlsEnabledWithKeyStore" { Boolean, |_, v| keystore(v), |_| false.to_string() }
};

/// Parses a list, which Pulsar's example files put in brackets.
fn names(value: &str) -> Vec<String> {
    items(value.trim_start_matches('[').trim_end_matches(']')).map(str::to_owned).collect()
}

/// Pulsar's deprecated switch follows the ports in its files, and applies only if neither of them is set.
fn enable_default_ports(settings: &mut Settings, value: &str) -> Result<(), String> {
    let tls = &mut settings.config.tls;
    if flag(value)? && !tls.has_pulsar_or_https_port() {
        tls.pulsar_port = Some(PULSAR_TLS_PORT);
        tls.https_port = Some(HTTPS_PORT);
    }
    Ok(())
}

fn keystore(value: &str) -> Result<(), String> {
    if !flag(value)? {
        return Ok(());
    }
    Err("Java keystores are not read here: convert yours with `keytool -importkeystore -srckeystore broker.jks \
         -destkeystore broker.p12 -deststoretype PKCS12` and `openssl pkcs12 -in broker.p12 -nodes -out broker.pem`, then \
         set tlsCertificateFilePath and tlsKeyFilePath to broker.pem"
        .to_owned())
}
