//! `[tls]`: the TLS ports.

use super::value::{flag, list, number, path, port};
use super::{Setting, Settings, settings};
use crate::config::tls::{HTTPS_PORT, PULSAR_TLS_PORT};

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    // Pulsar's deprecated switch follows the ports in its files, and applies only if no TLS port is set.
    "tls" "enabled" "tlsEnabled" enable_default_ports;
    "tls" "pulsar_port" "brokerServicePortTls" |s, v| port(&mut s.config.tls.pulsar_port, v);
    "tls" "https_port" "webServicePortTls" |s, v| port(&mut s.config.tls.https_port, v);
    "tls" "automatic" "" |s, v| flag(&mut s.config.tls.automatic, v);
    "tls" "certificate_file" "tlsCertificateFilePath" |s, v| path(&mut s.config.tls.certificate, v);
    "tls" "key_file" "tlsKeyFilePath" |s, v| path(&mut s.config.tls.key, v);
    "tls" "trust_certs_file" "tlsTrustCertsFilePath" |s, v| path(&mut s.config.tls.client_trust, v);
    "tls" "server_trust_certs_file" "brokerClientTrustCertsFilePath" |s, v| path(&mut s.config.tls.server_trust, v);
    "tls" "require_client_certificate" "tlsRequireTrustedClientCertOnConnect" |s, v| flag(&mut s.config.tls.client_auth.required, v);
    "tls" "allow_insecure_connection" "tlsAllowInsecureConnection" |s, v| flag(&mut s.config.tls.client_auth.allow_untrusted, v);
    "tls" "protocols" "tlsProtocols" |s, v| s.config.tls.pulsar_rules.set_versions(&names(v), &mut s.config.tls.ignored);
    "tls" "ciphers" "tlsCiphers" |s, v| s.config.tls.pulsar_rules.set_suites(&names(v), &mut s.config.tls.ignored);
    "tls" "https_protocols" "webServiceTlsProtocols" |s, v| s.config.tls.web_rules.set_versions(&names(v), &mut s.config.tls.ignored);
    "tls" "https_ciphers" "webServiceTlsCiphers" |s, v| s.config.tls.web_rules.set_suites(&names(v), &mut s.config.tls.ignored);
    "tls" "refresh_check_seconds" "tlsCertRefreshCheckDurationSec" |s, v| number(&mut s.config.tls.refresh_check_s, v);
    "tls" "keystore" "tlsEnabledWithKeyStore" |_, v| keystore(v);
};

/// Parses a list, which Pulsar's example files put in brackets.
fn names(value: &str) -> Vec<String> {
    list(value.trim_start_matches('[').trim_end_matches(']')).collect()
}

fn enable_default_ports(settings: &mut Settings, value: &str) -> Result<(), String> {
    let mut wanted = false;
    flag(&mut wanted, value)?;
    let tls = &mut settings.config.tls;
    if wanted && !tls.is_enabled() {
        (tls.pulsar_port, tls.https_port) = (Some(PULSAR_TLS_PORT), Some(HTTPS_PORT));
    }
    Ok(())
}

fn keystore(value: &str) -> Result<(), String> {
    let mut wanted = false;
    flag(&mut wanted, value)?;
    if !wanted {
        return Ok(());
    }
    Err("Java keystores are not read here: convert yours with `keytool -importkeystore -srckeystore broker.jks \
         -destkeystore broker.p12 -deststoretype PKCS12` and `openssl pkcs12 -in broker.p12 -nodes -out broker.pem`, then \
         set tlsCertificateFilePath and tlsKeyFilePath to broker.pem"
        .to_owned())
}
