//! File formats: each gives the same result, or a one-line error with file, cause and remedy.

use super::{TestDir, bytes, fixture, load, options, self_signed, text};
use crate::tls::cert_file::CertFile;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::CertificateDer;
use std::path::Path;

fn der(pem: &str) -> Vec<u8> {
    CertFile::parse(text(pem).as_bytes()).unwrap().certificates.remove(0).to_vec()
}

fn key_der(pem: &str) -> Vec<u8> {
    CertFile::parse(text(pem).as_bytes()).unwrap().keys.remove(0).secret_der().to_vec()
}

fn wide(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// The chain that these files yield.
fn presented(dir: &TestDir, certificate: &[u8], key: &[u8]) -> Vec<CertificateDer<'static>> {
    let certificate = dir.write("tls.crt", certificate);
    let key = dir.write("tls.key", key);
    let provider = crate::crypto::provider();
    let pair = crate::tls::pair::CertificateAndKey::read(&certificate, &key, &provider)
        .unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(pair.warnings, Vec::<String>::new());
    pair.certified.cert.clone()
}

#[test]
fn every_form_of_a_certificate_is_the_same_certificate() {
    let broker = text("broker.pem");
    let key = text("broker.key");
    let one_line = broker.replace('\n', " ");
    let forms: [(&str, Vec<u8>); 12] = [
        ("PEM", broker.clone().into_bytes()),
        ("DER", der("broker.pem")),
        ("a byte-order mark", format!("\u{feff}{broker}").into_bytes()),
        ("CRLF", broker.replace('\n', "\r\n").into_bytes()),
        ("UTF-16", wide(&broker)),
        ("text around it", format!("subject=CN = server\n\n{broker}\nBag Attributes\n").into_bytes()),
        ("text in Latin-1 before it", [b"friendlyName: M\xfcller\n".as_slice(), broker.as_bytes()].concat()),
        ("one line", one_line.into_bytes()),
        ("written-out line ends", broker.replace('\n', "\\n").into_bytes()),
        ("base64 of Kubernetes", STANDARD.encode(&broker).into_bytes()),
        ("indented, with empty lines", broker.replace('\n', "\n\n   ").into_bytes()),
        ("the key in the same file", format!("{key}{broker}").into_bytes()),
    ];
    let dir = TestDir::new();
    for (form, content) in forms {
        let chain = presented(&dir, &content, key.as_bytes());
        assert_eq!(chain, [CertificateDer::from(der("broker.pem"))], "{form}");
    }
}

#[test]
fn every_form_of_a_key_fits_its_certificate() {
    let dir = TestDir::new();
    let pkcs8 = text("broker.key");
    let forms: [(&str, Vec<u8>); 7] = [
        ("PKCS#8", pkcs8.clone().into_bytes()),
        ("PKCS#1", bytes("broker.pkcs1.key")),
        ("PKCS#8 in DER", key_der("broker.key")),
        ("PKCS#1 in DER", key_der("broker.pkcs1.key")),
        ("CRLF and a byte-order mark", format!("\u{feff}{}", pkcs8.replace('\n', "\r\n")).into_bytes()),
        ("UTF-16", wide(&pkcs8)),
        ("behind the certificate", format!("{}{pkcs8}", text("broker.pem")).into_bytes()),
    ];
    for (form, content) in forms {
        assert_eq!(presented(&dir, &bytes("broker.pem"), &content).len(), 1, "{form}");
    }
    for (form, content) in [("SEC1", bytes("curve.key")), ("SEC1 in DER", key_der("curve.key"))] {
        assert_eq!(presented(&dir, &bytes("curve.pem"), &content).len(), 1, "{form}");
    }
}

#[test]
fn the_certificate_of_the_key_comes_first_and_its_issuers_follow() {
    let dir = TestDir::new();
    let shuffled = format!("{}{}{}{}", text("ca.pem"), text("curve.pem"), text("broker.pem"), text("ca.pem"));
    let chain = presented(&dir, shuffled.as_bytes(), &bytes("broker.key"));
    assert_eq!(chain, ["broker.pem", "ca.pem", "curve.pem"].map(|name| CertificateDer::from(der(name))));
}

#[test]
fn what_is_no_certificate_is_named_with_the_remedy() {
    let broker = text("broker.pem");
    let cut = broker.split("-----END").next().unwrap().to_owned();
    let cases: [(&str, Vec<u8>, &str); 11] = [
        ("empty.pem", Vec::new(), "the file is empty"),
        ("blank.pem", b"\n \n".to_vec(), "the file is empty"),
        ("thesis.txt", b"hello".to_vec(), "it is neither PEM nor DER: name a file with -----BEGIN …----- blocks"),
        (
            "cut.pem",
            cut.into_bytes(),
            "the block CERTIFICATE that begins in line 1 has no end: the file is cut off, copy it anew",
        ),
        (
            "bent.pem",
            format!("x\n{}", broker.replacen("MII", "M!I", 1)).into_bytes(),
            "the block CERTIFICATE in line 2 is damaged: copy the file anew",
        ),
        (
            "tls.key",
            bytes("broker.key"),
            "it holds a private key and no certificate: the certificate and key files may be swapped",
        ),
        (
            "tls.csr",
            b"-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n".to_vec(),
            "it is a certificate request: have a CA sign it and use the resulting certificate",
        ),
        (
            "tls.p7b",
            bytes("broker.p7b"),
            "it is a PKCS#7 bundle: take the certificates out with `openssl pkcs7 -in tls.p7b -print_certs -out \
             certificates.pem` (add -inform der if that fails)",
        ),
        (
            "tls.p12",
            bytes("broker.p12"),
            "it is a PKCS#12 keystore: convert it with `openssl pkcs12 -in tls.p12 -nodes -out server.pem`, and name \
             server.pem as certificate and as key",
        ),
        (
            "broker.jks",
            vec![0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2],
            "it is a Java keystore: convert it with `keytool -importkeystore -srckeystore broker.jks -destkeystore \
             server.p12 -deststoretype PKCS12`, then `openssl pkcs12 -in server.p12 -nodes -out server.pem`, and name \
             server.pem as certificate and as key",
        ),
        (
            "parameters.pem",
            b"-----BEGIN DH PARAMETERS-----\nAAAA\n-----END DH PARAMETERS-----\n".to_vec(),
            "it holds no certificate: name a file with -----BEGIN CERTIFICATE-----",
        ),
    ];
    let dir = TestDir::new();
    for (name, content, expected) in cases {
        let path = dir.write(name, content);
        let error = load(options(&path, &fixture("broker.key"))).unwrap_err();
        assert_eq!(dir.strip_path(&error), format!("{name}: {expected}"));
    }
    let missing = load(options(Path::new("/nowhere/tls.crt"), &fixture("broker.key"))).unwrap_err();
    assert_eq!(missing, "/nowhere/tls.crt: there is no such file");
    let error = load(options(dir.0.path(), &fixture("broker.key"))).unwrap_err();
    assert!(error.ends_with(": it is a directory: name a file"), "{error}");
}

#[test]
fn what_is_no_key_is_named_with_the_remedy() {
    let encrypted = |name: &str| {
        format!(
            "the private key is encrypted: save it without a password, `openssl pkey -in {name} -out key.pem`, readable \
             only by the user of this process"
        )
    };
    let openssh = b"-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n-----END OPENSSH PRIVATE KEY-----\n";
    let cases: [(&str, Vec<u8>, String); 8] = [
        ("a.key", bytes("broker.encrypted.key"), encrypted("a.key")),
        ("b.key", bytes("broker.legacy.key"), encrypted("b.key")),
        (
            "id_rsa",
            openssh.to_vec(),
            "it is a key of OpenSSH: convert a copy of it with `ssh-keygen -p -N \"\" -m pkcs8 -f id_rsa`".to_owned(),
        ),
        (
            "public.pem",
            b"-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n".to_vec(),
            "it is a public key: name the private key that belongs to it".to_owned(),
        ),
        (
            "tls.crt",
            bytes("ca.pem"),
            "it holds a certificate and no private key: name the file of the key that belongs to it".to_owned(),
        ),
        (
            "bent.key",
            b"-----BEGIN PRIVATE KEY-----\nMAAA\n-----END PRIVATE KEY-----\n".to_vec(),
            "the block PRIVATE KEY in line 1 is not a supported kind of key".to_owned(),
        ),
        (
            "tls.p12",
            bytes("broker.p12"),
            "it is a PKCS#12 keystore: convert it with `openssl pkcs12 -in tls.p12 -nodes -out server.pem`, and name \
             server.pem as certificate and as key"
                .to_owned(),
        ),
        (
            "other.key",
            bytes("client.key"),
            "this private key does not belong to the certificate in broker.pem: name the key that the certificate was \
             requested with; `openssl pkey -in other.key -pubout` and `openssl x509 -in broker.pem -noout -pubkey` print \
             the same for a pair"
                .to_owned(),
        ),
    ];
    let dir = TestDir::new();
    let certificate = dir.write("broker.pem", bytes("broker.pem"));
    for (name, content, expected) in cases {
        let path = dir.write(name, content);
        let error = load(options(&certificate, &path)).unwrap_err();
        assert_eq!(dir.strip_path(&error), format!("{name}: {expected}"));
    }
}

#[test]
fn an_invalid_period_and_a_world_readable_key_cause_warnings() {
    use std::os::unix::fs::PermissionsExt;
    let dir = TestDir::new();
    let cases = [
        (2001..2002, "tls.crt: the certificate expired on 2002-01-01, clients refuse it: replace it"),
        (
            2901..2902,
            "tls.crt: the certificate begins to be valid on 2901-01-01, clients refuse it until then: is the clock of this \
             machine right?",
        ),
    ];
    for (years, expected) in cases {
        let (certificate, key) = self_signed("old", years);
        let certificate = dir.write("tls.crt", certificate);
        let key = dir.write("tls.key", key);
        let (_, warnings) = load(options(&certificate, &key)).unwrap();
        assert_eq!(warnings.iter().map(|warning| dir.strip_path(warning)).collect::<Vec<_>>(), [expected]);
    }
    let key = dir.write("open.key", bytes("broker.key"));
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o644)).unwrap();
    let (_, warnings) = load(options(&fixture("broker.pem"), &key)).unwrap();
    let expected =
        "open.key: every user on this machine can read this private key: `chmod o-rwx open.key` keeps it private";
    assert_eq!(warnings.iter().map(|warning| dir.strip_path(warning)).collect::<Vec<_>>(), [expected]);
}
