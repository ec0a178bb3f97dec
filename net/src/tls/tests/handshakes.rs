//! Handshakes: which peers are accepted, and under which name.

use super::{TestDir, fixture, load, options, self_signed};
use crate::tls::{
    ClientAuth, ClientTlsOptions, ProtocolSettings, ServerTls, ServerTlsOptions, client_config, explain_client,
    explain_server,
};
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, Error, ProtocolVersion, ServerConnection};
use std::path::PathBuf;
use std::sync::Arc;

/// Exchanges bytes until neither side has any; returns each side's first error.
fn pump(client: &mut ClientConnection, server: &mut ServerConnection) -> (Result<(), Error>, Result<(), Error>) {
    let mut of_client = Ok(());
    let mut of_server = Ok(());
    loop {
        let mut moved = false;
        let mut wire = Vec::new();
        while client.wants_write() {
            client.write_tls(&mut wire).unwrap();
        }
        moved |= !wire.is_empty();
        let mut rest = wire.as_slice();
        while !rest.is_empty() && server.read_tls(&mut rest).unwrap() > 0 {
            let done = server.process_new_packets().map(drop);
            of_server = of_server.and(done);
        }
        let mut wire = Vec::new();
        while server.wants_write() {
            server.write_tls(&mut wire).unwrap();
        }
        moved |= !wire.is_empty();
        let mut rest = wire.as_slice();
        while !rest.is_empty() && client.read_tls(&mut rest).unwrap() > 0 {
            let done = client.process_new_packets().map(drop);
            of_client = of_client.and(done);
        }
        if !moved {
            return (of_client, of_server);
        }
    }
}

pub(super) struct HandshakeResult {
    pub(super) client: Result<(), String>,
    pub(super) server: Result<(), String>,
    pub(super) name: Option<String>,
    version: Option<ProtocolVersion>,
}

pub(super) fn handshake(server: &ServerTls, client: &ClientTlsOptions, host: &str) -> HandshakeResult {
    let config = client_config(client, &mut Vec::new()).unwrap_or_else(|error| panic!("{error}"));
    let mut dialler = ClientConnection::new(config, ServerName::try_from(host.to_owned()).unwrap()).unwrap();
    let mut listener = ServerConnection::new(server.config()).unwrap();
    let (of_client, of_server) = pump(&mut dialler, &mut listener);
    HandshakeResult {
        client: of_client.map_err(|error| explain_server(&error)),
        server: of_server.map_err(|error| explain_client(&error)),
        name: server.client_name(listener.peer_certificates()),
        version: listener.protocol_version(),
    }
}

pub(super) fn broker(client_auth: ClientAuth, trust: Option<PathBuf>) -> ServerTlsOptions {
    ServerTlsOptions { client_trust: trust, client_auth, ..options(&fixture("broker.pem"), &fixture("broker.key")) }
}

pub(super) fn trusting() -> ClientTlsOptions {
    ClientTlsOptions { trust: Some(fixture("ca.pem")), ..ClientTlsOptions::default() }
}

fn presenting(name: &str) -> ClientTlsOptions {
    let certificate = fixture(&format!("{name}.pem"));
    let key = fixture(&format!("{name}.key"));
    ClientTlsOptions { certificate: Some(certificate), key: Some(key), ..trusting() }
}

#[test]
fn the_certificates_of_pulsars_tutorial_work_with_both_versions_of_tls() {
    for (wanted, version) in [("TLSv1.2", ProtocolVersion::TLSv1_2), ("TLSv1.3", ProtocolVersion::TLSv1_3)] {
        let mut rules = ProtocolSettings::default();
        rules.set_versions(&[wanted.to_owned()], &mut Vec::new()).unwrap();
        let client_auth = ClientAuth { required: true, allow_untrusted: false };
        let (server, _) =
            load(ServerTlsOptions { pulsar: rules, ..broker(client_auth, Some(fixture("ca.pem"))) }).unwrap();
        let result = handshake(&server, &presenting("client"), "localhost");
        assert_eq!((result.client, result.server), (Ok(()), Ok(())));
        assert_eq!((result.name.as_deref(), result.version), (Some("admin"), Some(version)));
    }
}

#[test]
fn a_client_certificate_is_requested_with_a_ca_and_required_only_if_configured() {
    let (without, _) = load(broker(ClientAuth::default(), None)).unwrap();
    assert_eq!(handshake(&without, &presenting("client"), "127.0.0.1").name, None, "no certificate is requested");
    let (asking, _) = load(broker(ClientAuth::default(), Some(fixture("ca.pem")))).unwrap();
    let silent = handshake(&asking, &trusting(), "localhost");
    assert_eq!((silent.server, silent.name), (Ok(()), None));
    assert_eq!(handshake(&asking, &presenting("client"), "localhost").name.as_deref(), Some("admin"));
    let client_auth = ClientAuth { required: true, allow_untrusted: false };
    let (demanding, _) = load(broker(client_auth, Some(fixture("ca.pem")))).unwrap();
    let refused = handshake(&demanding, &trusting(), "localhost").server.unwrap_err();
    assert_eq!(refused, "it presented no certificate, and tlsRequireTrustedClientCertOnConnect demands one");
}

#[test]
fn an_untrusted_certificate_never_yields_a_name() {
    let (strict, _) = load(broker(ClientAuth::default(), Some(fixture("ca.pem")))).unwrap();
    let refused = handshake(&strict, &presenting("curve"), "localhost");
    assert_eq!(refused.server.unwrap_err(), "its certificate is not signed by a CA in tlsTrustCertsFilePath");
    let lax = ClientAuth { required: false, allow_untrusted: true };
    let (lax, _) = load(broker(lax, Some(fixture("ca.pem")))).unwrap();
    let untrusted = handshake(&lax, &presenting("curve"), "localhost");
    assert_eq!((untrusted.server, untrusted.name), (Ok(()), None));
    assert_eq!(handshake(&lax, &presenting("client"), "localhost").name.as_deref(), Some("admin"));
    let any = ClientAuth { required: true, allow_untrusted: true };
    let (any, _) = load(broker(any, None)).unwrap();
    let untrusted = handshake(&any, &presenting("client"), "localhost");
    assert_eq!((untrusted.server, untrusted.name), (Ok(()), None), "no CA is configured");
}

#[test]
fn a_non_ca_certificate_in_the_trust_file_is_trusted_only_for_itself() {
    use rcgen::{CertificateParams, DnType, Issuer, KeyPair};
    let dir = TestDir::new();
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, "robot");
    let key = KeyPair::generate().unwrap();
    let own = dir.write("robot.pem", params.self_signed(&key).unwrap().pem());
    let own_key = dir.write("robot.key", key.serialize_pem());
    let (server, _) = load(broker(ClientAuth::default(), Some(own.clone()))).unwrap();
    let robot = ClientTlsOptions { certificate: Some(own), key: Some(own_key), ..trusting() };
    assert_eq!(handshake(&server, &robot, "localhost").name.as_deref(), Some("robot"));

    let mut forged = CertificateParams::new(Vec::new()).unwrap();
    forged.distinguished_name.push(DnType::CommonName, "admin");
    let forged_key = KeyPair::generate().unwrap();
    let forged = forged.signed_by(&forged_key, &Issuer::new(params, key)).unwrap();
    let forged = dir.write("forged.pem", forged.pem());
    let forged_key = dir.write("forged.key", forged_key.serialize_pem());
    let forger = ClientTlsOptions { certificate: Some(forged), key: Some(forged_key), ..trusting() };
    let result = handshake(&server, &forger, "localhost");
    assert!(result.server.is_err(), "TrustStore I1");
}

#[test]
fn a_server_is_checked_for_its_issuer_and_its_name() {
    let (server, _) = load(broker(ClientAuth::default(), None)).unwrap();
    let wrong_host = handshake(&server, &trusting(), "broker.example.com").client.unwrap_err();
    assert_eq!(
        wrong_host,
        "the server's certificate is for localhost, 127.0.0.1 and not for broker.example.com: connect by a name that it has"
    );
    assert!(handshake(&server, &trusting(), "192.0.2.1").client.unwrap_err().ends_with("--advertised NAME"));
    let any_host = ClientTlsOptions { any_host: true, ..trusting() };
    assert_eq!(handshake(&server, &any_host, "broker.example.com").client, Ok(()));
    let untrusted = ClientTlsOptions { trust: Some(fixture("curve.pem")), ..ClientTlsOptions::default() };
    assert_eq!(
        handshake(&server, &untrusted, "localhost").client.unwrap_err(),
        "the server's certificate is signed by an unknown CA: add that CA to the trusted certificates"
    );
    let insecure = ClientTlsOptions { allow_insecure: true, ..ClientTlsOptions::default() };
    assert_eq!(handshake(&server, &insecure, "elsewhere").client, Ok(()));
}

#[test]
fn a_server_that_signed_its_own_certificate_is_trusted_by_that_certificate() {
    let (server, _) = load(options(&fixture("curve.pem"), &fixture("curve.key"))).unwrap();
    let pinned = ClientTlsOptions { trust: Some(fixture("curve.pem")), ..ClientTlsOptions::default() };
    assert_eq!(handshake(&server, &pinned, "localhost").client, Ok(()));
    assert!(handshake(&server, &pinned, "other").client.unwrap_err().contains("is for localhost and not for other"));
    let dir = TestDir::new();
    let (old, key) = self_signed("old", 2001..2002);
    let old = dir.write("old.pem", old);
    let key = dir.write("old.key", key);
    let (server, _) = load(options(&old, &key)).unwrap();
    let pinned = ClientTlsOptions { trust: Some(old), ..ClientTlsOptions::default() };
    assert!(handshake(&server, &pinned, "localhost").client.is_err(), "it has expired");
}

#[test]
fn a_host_that_the_certificate_lacks_is_seen_before_any_client_comes() {
    let (server, _) = load(broker(ClientAuth::default(), None)).unwrap();
    assert_eq!((server.host_mismatch("localhost"), server.host_mismatch("127.0.0.1")), (None, None));
    for host in ["broker-1", "[::1]", "10.0.0.1"] {
        assert_eq!(server.host_mismatch(host).as_deref(), Some("localhost, 127.0.0.1"), "{host}");
    }
    let (first, _) = load(options(&fixture("client.pem"), &fixture("client.key"))).unwrap();
    assert_eq!(first.host_mismatch("admin").as_deref(), Some(""), "X.509 version 1 has no place for names");
}

#[test]
fn a_plaintext_client_is_detected() {
    let (server, _) = load(broker(ClientAuth::default(), None)).unwrap();
    let mut listener = ServerConnection::new(server.config()).unwrap();
    listener.read_tls(&mut &b"\x00\x00\x00\x1f\x00\x00\x00\x1b\x08\x02\x12\x17 and more bytes"[..]).unwrap();
    let error = listener.process_new_packets().unwrap_err();
    assert_eq!(
        explain_client(&error),
        "it does not speak TLS: this port is for pulsar+ssl:// and https://; use the plaintext port instead"
    );
}

#[test]
fn a_second_connection_resumes_the_session_and_keeps_the_name() {
    let (server, _) = load(broker(ClientAuth::default(), Some(fixture("ca.pem")))).unwrap();
    let config = client_config(&presenting("client"), &mut Vec::new()).unwrap();
    let mut kinds = Vec::new();
    for _ in 0..2 {
        let host = ServerName::try_from("localhost").unwrap();
        let mut client = ClientConnection::new(Arc::clone(&config), host).unwrap();
        let mut listener = ServerConnection::new(server.config()).unwrap();
        assert_eq!(pump(&mut client, &mut listener), (Ok(()), Ok(())));
        assert_eq!(server.client_name(listener.peer_certificates()).as_deref(), Some("admin"));
        kinds.push(listener.handshake_kind().unwrap());
    }
    assert_eq!(kinds[1], rustls::HandshakeKind::Resumed);
}
