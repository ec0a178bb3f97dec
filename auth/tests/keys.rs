//! Tests of key sources and key file formats.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use auth::{
    AuthError, ConfigError, KeySource, PublicAlg, SigningKey, TokenClaims, TokenKey, TokenVerifier,
    TokenVerifierConfig, create_token, key_to_data_url,
};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE, URL_SAFE_NO_PAD};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use proptest::prelude::{any, prop, prop_assert, prop_assert_eq, proptest};
use serde_json::json;

const RSA_PRIVATE: &[u8] = include_bytes!("keys/rsa-private.pem");
const RSA_PUBLIC: &[u8] = include_bytes!("keys/rsa-public.pem");
const EC_PRIVATE: &[u8] = include_bytes!("keys/ec-private.pem");
const EC_PUBLIC: &[u8] = include_bytes!("keys/ec-public.pem");
const EC_384_PRIVATE: &[u8] = include_bytes!("keys/ec384-private.pem");
const EC_384_PUBLIC: &[u8] = include_bytes!("keys/ec384-public.pem");
const NOW_MS: u64 = 1_767_225_600_000;

/// 32 fixed pseudo-random bytes whose base64 text uses both special characters of either alphabet.
fn secret() -> Vec<u8> {
    let mut bytes: Vec<u8> = (0..32u8).map(|n| n.wrapping_mul(151) ^ 0x5a).collect();
    bytes[..3].copy_from_slice(&[0xfb, 0xff, 0xbf]);
    bytes
}

fn verifier(key: TokenKey) -> Result<TokenVerifier, ConfigError> {
    TokenVerifier::new(TokenVerifierConfig::new(vec![key]))
}

fn signed_with(secret: &[u8]) -> String {
    jsonwebtoken::encode(
        &Header::new(Algorithm::HS256),
        &json!({"sub": "a"}),
        &EncodingKey::from_secret(secret).unwrap(),
    )
    .unwrap()
}

fn file(path: &str) -> Result<KeySource, ConfigError> {
    Ok(KeySource::File(path.to_owned()))
}

#[test]
fn key_sources_are_read_as_pulsar_writes_them() {
    assert_eq!(KeySource::parse("file:///etc/k"), file("/etc/k"));
    assert_eq!(KeySource::parse(" keys/k.pem "), file("keys/k.pem"));
    let url = key_to_data_url(&secret());
    assert_eq!(KeySource::parse(&url), Ok(KeySource::Inline(secret())));
    let typed = url.replace("data:;", "data:application/octet-stream;");
    assert_eq!(KeySource::parse(&typed), Ok(KeySource::Inline(secret())));
    assert_eq!(KeySource::parse("data:,a%3Ab"), Ok(KeySource::Inline(b"a:b".to_vec())));
    for bad in ["", "\"\"", "file://", "file:", "data:;base64", "data:;base64,***", "https://host/key"] {
        assert!(KeySource::parse(bad).is_err(), "{bad}");
    }
}

#[test]
fn file_urls_are_decoded_with_and_without_a_host() {
    for url in ["file:///etc/my%20key", "file:/etc/my%20key", "file://localhost/etc/my%20key", "FILE:///etc/my key"] {
        assert_eq!(KeySource::parse(url), file("/etc/my key"), "{url}");
    }
    assert_eq!(KeySource::parse("file://keys/secret"), file("keys/secret"), "a relative path with too many slashes");
    assert_eq!(KeySource::parse("file:///etc/100%25%zz%"), file("/etc/100%%zz%"));
    assert_eq!(KeySource::parse("/etc/my%20key"), file("/etc/my%20key"), "a path is no URL");
    assert_eq!(KeySource::parse("\u{feff}'file:///etc/k'\r\n"), file("/etc/k"));
}

#[test]
fn a_bare_base64_text_is_a_key_unless_there_is_a_file_of_that_name() {
    for text in [STANDARD.encode(secret()), URL_SAFE.encode(secret()), URL_SAFE_NO_PAD.encode(secret())] {
        let source = KeySource::parse(&text).unwrap();
        assert_eq!(source, KeySource::FileOrInline { path: text.clone(), content: secret() }, "{text}");
        assert!(!format!("{source:?}").contains(&text[..8]), "{source:?}");
    }
    // This path is valid base64, but a missing file must not turn it into a guessable key.
    let path = "/run/secrets/pulsar/authentication/tokensecretkey00/";
    assert_eq!(KeySource::parse(path), file(path));
}

#[test]
fn what_may_be_a_key_is_not_shown_when_there_is_no_such_file() {
    let key = STANDARD.encode(secret());
    for text in [format!("{key}*"), format!("{key}."), "correct horse battery staple and more".to_owned()] {
        assert!(!KeySource::display_path(&text).contains(&text[..8]), "{text}");
        assert!(!format!("{:?}", KeySource::parse(&text).unwrap()).contains(&text[..8]), "{text}");
    }
    for path in ["secret", "/etc/pulsar/secret.key", "/run/secrets/a-rather-long-name-for-a-secret-key"] {
        assert_eq!(KeySource::display_path(path), path);
    }
}

#[test]
fn a_secret_and_its_base64_text_are_the_same_key_however_the_file_was_saved() {
    let text = STANDARD.encode(secret());
    let token = create_token(&SigningKey::Hmac(secret()), &TokenClaims::of_role("a")).unwrap();
    for saved in [
        text.clone(),
        format!("{text}\n"),
        format!("\u{feff}{text}\r\n"),
        format!("\"{text}\"\n"),
        format!("{}\n", URL_SAFE.encode(secret())),
        format!("{}\n{}\n", &text[..20], &text[20..]),
    ] {
        let saved = saved.into_bytes();
        let own = verifier(TokenKey::Hmac(saved.clone())).unwrap();
        assert!(own.verify(&token, NOW_MS).is_ok(), "{:?}", String::from_utf8(saved.clone()));
        assert!(own.verify(&signed_with(&saved), NOW_MS).is_ok(), "Pulsar signs with the file, byte for byte");
        let other = create_token(&SigningKey::Hmac(saved), &TokenClaims::of_role("a")).unwrap();
        assert!(verifier(TokenKey::Hmac(secret())).unwrap().verify(&other, NOW_MS).is_ok());
    }
}

#[test]
fn a_binary_secret_stays_exactly_as_it_is() {
    for end in *b"\n \"" {
        let mut bytes = secret();
        bytes[31] = end;
        let own = verifier(TokenKey::Hmac(bytes.clone())).unwrap();
        assert!(own.verify(&signed_with(&bytes), NOW_MS).is_ok());
        assert_eq!(own.verify(&signed_with(&bytes[..31]), NOW_MS), Err(AuthError::BadSignature));
        let token = create_token(&SigningKey::Hmac(bytes.clone()), &TokenClaims::of_role("a")).unwrap();
        assert_eq!(token, create_token(&SigningKey::Hmac(bytes), &TokenClaims::of_role("a")).unwrap());
        assert!(own.verify(&token, NOW_MS).is_ok());
    }
}

#[test]
fn a_long_text_of_ones_own_is_a_secret_with_and_without_the_newline_of_an_editor() {
    let hexadecimal = "0f1e2d3c4b5a69788796a5b4c3d2e1f0".repeat(2);
    let own = verifier(TokenKey::Hmac(format!("{hexadecimal}\n").into_bytes())).unwrap();
    for secret in [hexadecimal.clone(), format!("{hexadecimal}\n")] {
        assert!(own.verify(&signed_with(secret.as_bytes()), NOW_MS).is_ok());
    }
    assert!(verifier(TokenKey::Hmac(b"short password\n".to_vec())).is_err());
}

fn der(pem: &[u8]) -> Vec<u8> {
    let text = std::str::from_utf8(pem).unwrap();
    STANDARD.decode(text.lines().filter(|line| !line.starts_with('-')).collect::<String>()).unwrap()
}

/// The PKCS #1 key inside an RSA public key: after the algorithm identifier and the bit string header.
fn pkcs1(public: &[u8]) -> Vec<u8> {
    der(public)[24..].to_vec()
}

#[test]
fn public_keys_are_read_in_each_form_that_tools_write() {
    let armoured = |label: &str, der: &[u8]| {
        let body = STANDARD.encode(der);
        format!("\u{feff}-----BEGIN {label}-----\r\n{}\r\n-----END {label}-----\r\n", body).into_bytes()
    };
    let rsa = [
        RSA_PUBLIC.to_vec(),
        der(RSA_PUBLIC),
        pkcs1(RSA_PUBLIC),
        armoured("PUBLIC KEY", &der(RSA_PUBLIC)),
        armoured("RSA PUBLIC KEY", &pkcs1(RSA_PUBLIC)),
        format!("{}\n", STANDARD.encode(der(RSA_PUBLIC))).into_bytes(),
        URL_SAFE.encode(pkcs1(RSA_PUBLIC)).into_bytes(),
    ];
    let ec = [der(EC_PUBLIC), armoured("PUBLIC KEY", &der(EC_PUBLIC)), STANDARD.encode(der(EC_PUBLIC)).into_bytes()];
    for (alg, private, forms) in [(PublicAlg::Rs256, RSA_PRIVATE, rsa.as_slice()), (PublicAlg::Es256, EC_PRIVATE, &ec)]
    {
        let key = SigningKey::Private { alg, pem_or_der: STANDARD.encode(der(private)).into_bytes() };
        let token = create_token(&key, &TokenClaims::of_role("a")).unwrap();
        for (index, form) in forms.iter().enumerate() {
            let own = verifier(TokenKey::Public { alg, pem_or_der: form.clone() });
            assert!(own.unwrap().verify(&token, NOW_MS).is_ok(), "{alg:?}, form {index}");
        }
    }
}

#[test]
fn private_keys_are_read_in_each_form_that_tools_write() {
    // What `openssl pkey -traditional` makes of the same keys: the content of the last element of PKCS #8.
    let inner = |pem: &[u8], head: usize| der(pem)[head..].to_vec();
    let armoured = |label: &str, der: &[u8]| {
        format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", STANDARD.encode(der)).into_bytes()
    };
    let parameters = armoured("EC PARAMETERS", b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07");
    let sec1 = inner(EC_PRIVATE, 29);
    for (alg, public, form) in [
        (PublicAlg::Rs256, RSA_PUBLIC, inner(RSA_PRIVATE, 26)),
        (PublicAlg::Rs256, RSA_PUBLIC, armoured("RSA PRIVATE KEY", &inner(RSA_PRIVATE, 26))),
        (PublicAlg::Es256, EC_PUBLIC, sec1.clone()),
        (PublicAlg::Es256, EC_PUBLIC, armoured("EC PRIVATE KEY", &sec1)),
        (PublicAlg::Es256, EC_PUBLIC, [parameters, armoured("EC PRIVATE KEY", &sec1)].concat()),
        (PublicAlg::Es384, EC_384_PUBLIC, inner(EC_384_PRIVATE, 27)),
    ] {
        let token = create_token(&SigningKey::Private { alg, pem_or_der: form }, &TokenClaims::of_role("a")).unwrap();
        let own = verifier(TokenKey::Public { alg, pem_or_der: public.to_vec() }).unwrap();
        assert!(own.verify(&token, NOW_MS).is_ok(), "{alg:?}");
    }
}

#[test]
fn a_public_key_is_refused_as_a_secret_in_each_form() {
    for form in [RSA_PUBLIC.to_vec(), der(RSA_PUBLIC), pkcs1(RSA_PUBLIC), STANDARD.encode(der(EC_PUBLIC)).into_bytes()]
    {
        assert_eq!(verifier(TokenKey::Hmac(form)).unwrap_err(), ConfigError::SecretIsKey);
    }
}

proptest! {
    #[test]
    fn arbitrary_key_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let text = String::from_utf8_lossy(&bytes).into_owned();
        drop(KeySource::parse(&text));
        drop(KeySource::parse(&format!("file:{text}")));
        drop(KeySource::parse(&format!("data:;base64,{text}")));
        for alg in [PublicAlg::Rs256, PublicAlg::Es256, PublicAlg::EdDsa] {
            let opened = verifier(TokenKey::Public { alg, pem_or_der: bytes.clone() });
            let key = SigningKey::Private { alg, pem_or_der: bytes.clone() };
            let signed = create_token(&key, &TokenClaims::of_role("a"));
            prop_assert!(opened.is_err() && signed.is_err());
        }
        prop_assert_eq!(verifier(TokenKey::Hmac(bytes.clone())).is_ok(), bytes.len() >= 32);
    }
}
