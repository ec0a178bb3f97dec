//! Who gets in, and by what name.

use super::{Folder, fixture, load, made, options};
use crate::{
    ClientTlsOptions, Demand, Rules, ServerTls, ServerTlsOptions, client_config, explain_client, explain_server,
};
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, Error, ProtocolVersion, ServerConnection};
use std::path::PathBuf;
use std::sync::Arc;

/// Carries bytes between both until neither has any; the first error of each.
fn shake(client: &mut ClientConnection, server: &mut ServerConnection) -> (Result<(), Error>, Result<(), Error>) {
    let (mut of_client, mut of_server) = (Ok(()), Ok(()));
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

pub(super) struct Meeting {
    pub(super) client: Result<(), String>,
    pub(super) server: Result<(), String>,
    pub(super) name: Option<String>,
    version: Option<ProtocolVersion>,
}

pub(super) fn meet(server: &ServerTls, client: &ClientTlsOptions, host: &str) -> Meeting {
    let config = client_config(client, &mut Vec::new()).unwrap_or_else(|error| panic!("{error}"));
    let mut dialler = ClientConnection::new(config, ServerName::try_from(host.to_owned()).unwrap()).unwrap();
    let mut listener = ServerConnection::new(server.config()).unwrap();
    let (of_client, of_server) = shake(&mut dialler, &mut listener);
    Meeting {
        client: of_client.map_err(|error| explain_server(&error)),
        server: of_server.map_err(|error| explain_client(&error)),
        name: server.client_name(listener.peer_certificates()),
        version: listener.protocol_version(),
    }
}

pub(super) fn broker(demand: Demand, trust: Option<PathBuf>) -> ServerTlsOptions {
    ServerTlsOptions { client_trust: trust, demand, ..options(&fixture("broker.pem"), &fixture("broker.key")) }
}

pub(super) fn trusting() -> ClientTlsOptions {
    ClientTlsOptions { trust: Some(fixture("ca.pem")), ..ClientTlsOptions::default() }
}

fn showing(name: &str) -> ClientTlsOptions {
    let (certificate, key) = (fixture(&format!("{name}.pem")), fixture(&format!("{name}.key")));
    ClientTlsOptions { certificate: Some(certificate), key: Some(key), ..trusting() }
}

#[test]
fn the_certificates_of_pulsars_tutorial_work_with_both_versions_of_tls() {
    for (wanted, version) in [("TLSv1.2", ProtocolVersion::TLSv1_2), ("TLSv1.3", ProtocolVersion::TLSv1_3)] {
        let mut rules = Rules::default();
        rules.set_versions(&[wanted.to_owned()], &mut Vec::new()).unwrap();
        let demand = Demand { certificate: true, strangers: false };
        let (server, _) = load(ServerTlsOptions { pulsar: rules, ..broker(demand, Some(fixture("ca.pem"))) }).unwrap();
        let met = meet(&server, &showing("client"), "localhost");
        assert_eq!((met.client, met.server), (Ok(()), Ok(())));
        assert_eq!((met.name.as_deref(), met.version), (Some("admin"), Some(version)));
    }
}

#[test]
fn a_client_is_asked_when_there_is_trust_and_must_answer_only_when_that_is_said() {
    let (without, _) = load(broker(Demand::default(), None)).unwrap();
    assert_eq!(meet(&without, &showing("client"), "127.0.0.1").name, None, "nobody asks");
    let (asking, _) = load(broker(Demand::default(), Some(fixture("ca.pem")))).unwrap();
    let silent = meet(&asking, &trusting(), "localhost");
    assert_eq!((silent.server, silent.name), (Ok(()), None));
    assert_eq!(meet(&asking, &showing("client"), "localhost").name.as_deref(), Some("admin"));
    let demand = Demand { certificate: true, strangers: false };
    let (demanding, _) = load(broker(demand, Some(fixture("ca.pem")))).unwrap();
    let refused = meet(&demanding, &trusting(), "localhost").server.unwrap_err();
    assert_eq!(refused, "it brought no certificate, and tlsRequireTrustedClientCertOnConnect demands one");
}

#[test]
fn a_stranger_never_gets_a_name() {
    let (strict, _) = load(broker(Demand::default(), Some(fixture("ca.pem")))).unwrap();
    let refused = meet(&strict, &showing("curve"), "localhost");
    assert_eq!(refused.server.unwrap_err(), "nobody in tlsTrustCertsFilePath vouches for its certificate");
    let lax = Demand { certificate: false, strangers: true };
    let (lax, _) = load(broker(lax, Some(fixture("ca.pem")))).unwrap();
    let stranger = meet(&lax, &showing("curve"), "localhost");
    assert_eq!((stranger.server, stranger.name), (Ok(()), None));
    assert_eq!(meet(&lax, &showing("client"), "localhost").name.as_deref(), Some("admin"));
    let any = Demand { certificate: true, strangers: true };
    let (any, _) = load(broker(any, None)).unwrap();
    let stranger = meet(&any, &showing("client"), "localhost");
    assert_eq!((stranger.server, stranger.name), (Ok(()), None), "nobody vouches for anybody");
}

#[test]
fn a_certificate_in_the_trust_file_vouches_for_itself_and_for_nobody_else() {
    use rcgen::{CertificateParams, DnType, Issuer, KeyPair};
    let folder = Folder::new();
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name.push(DnType::CommonName, "robot");
    let key = KeyPair::generate().unwrap();
    let own = folder.write("robot.pem", params.self_signed(&key).unwrap().pem());
    let own_key = folder.write("robot.key", key.serialize_pem());
    let (server, _) = load(broker(Demand::default(), Some(own.clone()))).unwrap();
    let robot = ClientTlsOptions { certificate: Some(own), key: Some(own_key), ..trusting() };
    assert_eq!(meet(&server, &robot, "localhost").name.as_deref(), Some("robot"));

    let mut forged = CertificateParams::new(Vec::new()).unwrap();
    forged.distinguished_name.push(DnType::CommonName, "admin");
    let forged_key = KeyPair::generate().unwrap();
    let forged = forged.signed_by(&forged_key, &Issuer::new(params, key)).unwrap();
    let (forged, forged_key) =
        (folder.write("forged.pem", forged.pem()), folder.write("forged.key", forged_key.serialize_pem()));
    let forger = ClientTlsOptions { certificate: Some(forged), key: Some(forged_key), ..trusting() };
    let met = meet(&server, &forger, "localhost");
    assert!(met.server.is_err(), "Trust I1");
}

#[test]
fn a_server_is_checked_for_its_issuer_and_its_name() {
    let (server, _) = load(broker(Demand::default(), None)).unwrap();
    let wrong_host = meet(&server, &trusting(), "broker.example.com").client.unwrap_err();
    assert_eq!(
        wrong_host,
        "the server's certificate is for localhost, 127.0.0.1 and not for broker.example.com: connect by a name that it has"
    );
    let any_host = ClientTlsOptions { any_host: true, ..trusting() };
    assert_eq!(meet(&server, &any_host, "broker.example.com").client, Ok(()));
    let stranger = ClientTlsOptions { trust: Some(fixture("curve.pem")), ..ClientTlsOptions::default() };
    assert_eq!(
        meet(&server, &stranger, "localhost").client.unwrap_err(),
        "nobody whom this client trusts vouches for the server's certificate: name the file of the authority that issued it"
    );
    let insecure = ClientTlsOptions { allow_insecure: true, ..ClientTlsOptions::default() };
    assert_eq!(meet(&server, &insecure, "elsewhere").client, Ok(()));
}

#[test]
fn a_server_that_signed_its_own_certificate_is_trusted_by_that_certificate() {
    let (server, _) = load(options(&fixture("curve.pem"), &fixture("curve.key"))).unwrap();
    let pinned = ClientTlsOptions { trust: Some(fixture("curve.pem")), ..ClientTlsOptions::default() };
    assert_eq!(meet(&server, &pinned, "localhost").client, Ok(()));
    assert!(meet(&server, &pinned, "other").client.unwrap_err().contains("is for localhost and not for other"));
    let folder = Folder::new();
    let (old, key) = made("old", 2001..2002);
    let (old, key) = (folder.write("old.pem", old), folder.write("old.key", key));
    let (server, _) = load(options(&old, &key)).unwrap();
    let pinned = ClientTlsOptions { trust: Some(old), ..ClientTlsOptions::default() };
    assert!(meet(&server, &pinned, "localhost").client.is_err(), "it has ended");
}

#[test]
fn a_host_that_the_certificate_lacks_is_seen_before_any_client_comes() {
    let (server, _) = load(broker(Demand::default(), None)).unwrap();
    assert_eq!((server.misnamed("localhost"), server.misnamed("127.0.0.1")), (None, None));
    for host in ["broker-1", "[::1]", "10.0.0.1"] {
        assert_eq!(server.misnamed(host).as_deref(), Some("localhost, 127.0.0.1"), "{host}");
    }
    let (first, _) = load(options(&fixture("client.pem"), &fixture("client.key"))).unwrap();
    assert_eq!(first.misnamed("admin").as_deref(), Some(""), "X.509 version 1 has no place for names");
}

#[test]
fn a_plain_client_is_told_apart() {
    let (server, _) = load(broker(Demand::default(), None)).unwrap();
    let mut listener = ServerConnection::new(server.config()).unwrap();
    listener.read_tls(&mut &b"\x00\x00\x00\x1f\x00\x00\x00\x1b\x08\x02\x12\x17 and more bytes"[..]).unwrap();
    let error = listener.process_new_packets().unwrap_err();
    assert_eq!(
        explain_client(&error),
        "it does not speak TLS: this port is for pulsar+ssl:// and https://, the plain ones are others"
    );
}

#[test]
fn a_second_connection_resumes_the_session_and_keeps_the_name() {
    let (server, _) = load(broker(Demand::default(), Some(fixture("ca.pem")))).unwrap();
    let config = client_config(&showing("client"), &mut Vec::new()).unwrap();
    let mut kinds = Vec::new();
    for _ in 0..2 {
        let host = ServerName::try_from("localhost").unwrap();
        let mut client = ClientConnection::new(Arc::clone(&config), host).unwrap();
        let mut listener = ServerConnection::new(server.config()).unwrap();
        assert_eq!(shake(&mut client, &mut listener), (Ok(()), Ok(())));
        assert_eq!(server.client_name(listener.peer_certificates()).as_deref(), Some("admin"));
        kinds.push(listener.handshake_kind().unwrap());
    }
    assert_eq!(kinds[1], rustls::HandshakeKind::Resumed);
}
