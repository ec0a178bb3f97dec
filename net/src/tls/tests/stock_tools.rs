//! Keys, certificates and revocation lists as keytool and OpenSSL make them (`fixtures/stock/make.sh`).

use super::handshakes::{HandshakeResult, broker, handshake, trusting};
use super::{TestDir, fixture, load, options, text};
use crate::tls::{ClientAuth, ClientTlsOptions, ServerTls};
use std::path::PathBuf;

fn stock(name: &str) -> PathBuf {
    fixture(&format!("stock/{name}"))
}

/// One file with the content of these PEM files.
fn bundle(dir: &TestDir, names: &[&str]) -> PathBuf {
    dir.write(&names.join("+"), names.iter().map(|name| text(&format!("stock/{name}.pem"))).collect::<String>())
}

/// A server with this trust file, and its warnings about that file.
fn server_trusting(trust: PathBuf, client_auth: ClientAuth) -> (ServerTls, Vec<String>) {
    let prefix = format!("{}: ", trust.display());
    let (server, warnings) = load(broker(client_auth, Some(trust))).unwrap();
    (server, warnings.iter().filter_map(|line| line.strip_prefix(&prefix)).map(str::to_owned).collect())
}

fn present(server: &ServerTls, certificates: &[&str]) -> HandshakeResult {
    let dir = TestDir::new();
    let certificate = Some(bundle(&dir, certificates));
    let key = Some(stock("app.key"));
    handshake(server, &ClientTlsOptions { certificate, key, ..trusting() }, "localhost")
}

#[test]
fn an_ec_key_from_a_java_keystore_serves_and_logs_in() {
    for file in ["keytool-p256.pem", "keytool-p384.pem"].map(stock) {
        let (server, _) = load(options(&file, &file)).unwrap();
        let client = ClientTlsOptions { trust: Some(file.clone()), ..ClientTlsOptions::default() };
        assert_eq!(handshake(&server, &client, "localhost").client, Ok(()));

        let (server, _) = server_trusting(file.clone(), ClientAuth::default());
        let client = ClientTlsOptions { certificate: Some(file), ..trusting() };
        assert_eq!(handshake(&server, &client, "localhost").name.as_deref(), Some("broker"));
    }
}

#[test]
fn an_ec_key_from_a_java_keystore_must_match_the_certificate() {
    for certificate in [stock("good.pem"), stock("keytool-p384.pem"), fixture("broker.pem")] {
        let error = load(options(&certificate, &stock("keytool-p256.pem"))).unwrap_err();
        assert!(error.contains("this private key does not belong to the certificate"), "{error}");
    }
}

#[test]
fn common_names_in_t61_and_bmp_strings_are_roles() {
    let (server, _) = server_trusting(stock("ca.pem"), ClientAuth::default());
    for name in ["t61", "bmp"] {
        assert_eq!(present(&server, &[name]).name.as_deref(), Some("jürgen_app"), "{name}");
    }
}

#[test]
fn a_client_certificate_marked_as_ca_is_refused_with_that_cause() {
    let (server, _) = server_trusting(stock("ca.pem"), ClientAuth::default());
    let error = present(&server, &["marked-ca"]).server.unwrap_err();
    assert!(error.starts_with("its certificate is marked as a CA") && error.contains("CA:FALSE"), "{error}");
}

#[test]
fn unsupported_signatures_are_explained_at_load_and_at_the_handshake() {
    for (name, words) in [("p521", "has a P-521 key"), ("sha512", "is signed with ECDSA and SHA-512")] {
        let (server, warnings) = server_trusting(stock(&format!("ca-{name}.pem")), ClientAuth::default());
        let expected = format!("the CA 'CN=ca-{name}' {words}");
        assert!(matches!(&warnings[..], [line] if line.starts_with(&expected)), "{warnings:?}");
        for certificate in [name, &format!("{name}-v1")] {
            let error = present(&server, &[certificate]).server.unwrap_err();
            assert!(error.contains("unsupported signature, such as P-521"), "{certificate}: {error}");
        }
    }
}

#[test]
fn a_revocation_list_refuses_exactly_the_certificates_that_it_names() {
    let dir = TestDir::new();
    let (before, _) = server_trusting(stock("ca.pem"), ClientAuth::default());
    for list in ["crl-v1", "crl-v2"] {
        let (server, warnings) = server_trusting(bundle(&dir, &["ca", list]), ClientAuth::default());
        let (lax, _) =
            server_trusting(bundle(&dir, &["ca", list]), ClientAuth { required: false, allow_untrusted: true });
        assert_eq!(warnings, Vec::<String>::new());
        for chain in [&["revoked"][..], &["revoked-v1"], &["chained", "intermediate"]] {
            assert_eq!(present(&before, chain).name.as_deref(), Some("app"), "{chain:?}");
            let refused = present(&server, chain);
            assert!(refused.server.unwrap_err().contains("is in a revocation list"), "{list} {chain:?}");
            assert!(refused.client.unwrap_err().contains("is revoked"), "{list} {chain:?}");
            assert_eq!(present(&lax, chain).name, None, "{list} {chain:?}");
        }
        for chain in [&["good"][..], &["good", "intermediate"]] {
            assert_eq!(present(&server, chain).name.as_deref(), Some("app"), "{list} {chain:?}");
        }
    }
}

#[test]
fn a_revoked_intermediate_in_the_trust_file_is_not_trusted() {
    let dir = TestDir::new();
    let (server, _) = server_trusting(bundle(&dir, &["ca", "intermediate"]), ClientAuth::default());
    assert_eq!(present(&server, &["chained"]).server, Ok(()));
    let (server, _) = server_trusting(bundle(&dir, &["ca", "intermediate", "crl-v2"]), ClientAuth::default());
    assert!(present(&server, &["chained"]).server.is_err());
}

#[test]
fn a_client_refuses_a_revoked_server() {
    let dir = TestDir::new();
    let client = ClientTlsOptions { trust: Some(bundle(&dir, &["ca", "crl-v2"])), ..ClientTlsOptions::default() };
    let connect =
        |name| handshake(&load(options(&stock(name), &stock("app.key"))).unwrap().0, &client, "localhost").client;
    assert_eq!(connect("good.pem"), Ok(()));
    assert!(connect("revoked.pem").unwrap_err().contains("is in a revocation list"));
}

#[test]
fn a_damaged_revocation_list_is_a_warning() {
    let dir = TestDir::new();
    let content = text("stock/ca.pem") + "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n";
    let (server, warnings) = server_trusting(dir.write("trust.pem", content), ClientAuth::default());
    assert_eq!(warnings, ["a revocation list in it cannot be parsed and is not enforced: replace the list"]);
    assert_eq!(present(&server, &["good"]).name.as_deref(), Some("app"));
}

#[test]
fn a_server_certificate_of_version_1_fails_only_the_check_of_the_host() {
    // The trust file has no revocation list.
    let (server, _) = load(options(&stock("revoked-v1.pem"), &stock("app.key"))).unwrap();
    let connect = |client| handshake(&server, &client, "localhost").client;
    let verifying = ClientTlsOptions { trust: Some(stock("ca.pem")), ..ClientTlsOptions::default() };
    assert_eq!(connect(ClientTlsOptions { allow_insecure: true, ..trusting() }), Ok(()));
    assert_eq!(connect(ClientTlsOptions { any_host: true, ..verifying.clone() }), Ok(()));
    assert!(connect(ClientTlsOptions { any_host: true, ..trusting() }).unwrap_err().contains("unknown CA"));
    let error = connect(verifying).unwrap_err();
    assert!(error.contains("X.509 version 1") && error.contains("subjectAltName"), "{error}");
}
