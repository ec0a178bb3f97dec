//! Tests of OpenID Connect: valid tokens, an invalid token for each rule, and when keys are fetched.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use auth::{
    AuthError, AuthMethod, Authenticator, ConfigError, IssuerError, IssuerKeys, OpenIdConfig, OpenIdVerifier,
    Principal, Providers, TlsAuth, TokenKey, TokenVerifier, TokenVerifierConfig, discovery_url, keys_url,
};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use proptest::prelude::{any, prop, prop_assert, proptest};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::LazyLock;

const RSA_PRIVATE: &[u8] = include_bytes!("keys/rsa-private.pem");
const EC_PRIVATE: &[u8] = include_bytes!("keys/ec-private.pem");
const EC_384_PRIVATE: &[u8] = include_bytes!("keys/ec384-private.pem");
const ED_PRIVATE: &[u8] = include_bytes!("keys/ed-private.pem");

const ISSUER: &str = "https://login.example";
const NOW_S: u64 = 1_767_225_600;
const NOW_MS: u64 = NOW_S * 1000;
const PEER: &str = "127.0.0.1:9";
const HOUR_MS: u64 = 3_600_000;

fn signer(algorithm: Algorithm) -> EncodingKey {
    match algorithm {
        Algorithm::ES256 => EncodingKey::from_ec_pem(EC_PRIVATE),
        Algorithm::ES384 => EncodingKey::from_ec_pem(EC_384_PRIVATE),
        Algorithm::EdDSA => EncodingKey::from_ed_pem(ED_PRIVATE),
        _ => EncodingKey::from_rsa_pem(RSA_PRIVATE),
    }
    .unwrap()
}

/// The public key as an issuer publishes it.
fn published(id: &str, algorithm: Algorithm) -> Value {
    let mut key = serde_json::to_value(Jwk::from_encoding_key(&signer(algorithm), algorithm).unwrap()).unwrap();
    key["kid"] = json!(id);
    key["use"] = json!("sig");
    key
}

fn key_set(keys: &[Value]) -> Result<IssuerKeys, IssuerError> {
    IssuerKeys::parse(json!({ "keys": keys }).to_string().as_bytes())
}

fn set(texts: &[&str]) -> BTreeSet<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

fn config() -> OpenIdConfig {
    OpenIdConfig::new(set(&[ISSUER, "https://other.example/"]), set(&["meridian", "pulsar"]))
}

/// A verifier that has fetched the issuer's keys, each named after its algorithm.
fn loaded() -> OpenIdVerifier {
    loaded_with(config())
}

fn loaded_with(config: OpenIdConfig) -> OpenIdVerifier {
    let algorithms = [Algorithm::RS256, Algorithm::ES256, Algorithm::ES384, Algorithm::EdDSA];
    let keys = algorithms.map(|algorithm| published(&format!("{algorithm:?}"), algorithm));
    let mut verifier = OpenIdVerifier::new(config).unwrap();
    verifier.set_keys(ISSUER, key_set(&keys), NOW_MS);
    verifier
}

fn claims() -> Value {
    json!({"iss": ISSUER, "aud": "meridian", "sub": "app", "iat": NOW_S, "exp": NOW_S + 60})
}

fn with(claim: &str, value: Value) -> Value {
    let mut claims = claims();
    claims[claim] = value;
    claims
}

fn without(claim: &str) -> Value {
    let mut claims = claims();
    claims.as_object_mut().unwrap().remove(claim);
    claims
}

fn signed_by(id: Option<&str>, algorithm: Algorithm, claims: &Value) -> String {
    let header = Header { kid: id.map(str::to_owned), ..Header::new(algorithm) };
    jsonwebtoken::encode(&header, claims, &signer(algorithm)).unwrap()
}

fn signed(claims: &Value) -> String {
    signed_by(Some("RS256"), Algorithm::RS256, claims)
}

fn refused(claims: &Value) -> AuthError {
    loaded().verify(&signed(claims), NOW_MS).unwrap_err()
}

#[test]
fn a_token_of_each_key_type_authenticates() {
    for algorithm in [Algorithm::RS256, Algorithm::ES256, Algorithm::ES384, Algorithm::EdDSA] {
        let token = signed_by(Some(&format!("{algorithm:?}")), algorithm, &with("jti", json!("t-1")));
        let expected = Principal {
            expires_at_ms: Some(NOW_MS + 60_000),
            token_id: Some("t-1".to_owned()),
            issued_at_ms: Some(NOW_MS),
            ..Principal::new("app", AuthMethod::Token)
        };
        assert_eq!(loaded().verify(&token, NOW_MS), Ok(expected), "{algorithm:?}");
    }
}

#[test]
fn the_role_is_taken_from_the_configured_claim() {
    let own = loaded_with(OpenIdConfig { role_claim: "roles".to_owned(), ..config() });
    assert_eq!(own.verify(&signed(&with("roles", json!(["ops", "dev"]))), NOW_MS).unwrap().role, "ops");
    assert!(matches!(own.verify(&signed(&claims()), NOW_MS), Err(AuthError::NoRole { .. })));
}

#[test]
fn only_configured_issuers_are_trusted_each_with_its_own_keys() {
    for issuer in [json!("https://evil.example"), json!("https://login.example.evil.example"), json!(5), json!(null)] {
        assert!(matches!(refused(&with("iss", issuer)), AuthError::IssuerRefused { .. }));
    }
    assert!(matches!(refused(&without("iss")), AuthError::IssuerRefused { .. }));
    let other = refused(&with("iss", json!("https://other.example/")));
    assert_eq!(other, AuthError::KeysNeeded { issuer: "https://other.example/".to_owned() });
    let slash = loaded().verify(&signed(&with("iss", json!("https://login.example/"))), NOW_MS);
    assert!(slash.is_ok(), "a slash at the end makes no other issuer");
}

#[test]
fn a_token_must_be_made_for_one_of_the_audiences() {
    for audience in [json!("pulsar"), json!(["x", "meridian"])] {
        assert!(loaded().verify(&signed(&with("aud", audience)), NOW_MS).is_ok());
    }
    for audience in [json!("other"), json!([]), json!(["x"]), json!(null), json!({"meridian": 1})] {
        assert!(matches!(refused(&with("aud", audience)), AuthError::WrongAudience { .. }));
    }
    assert!(matches!(refused(&without("aud")), AuthError::WrongAudience { .. }));
}

#[test]
fn missing_required_claims_are_named() {
    for claim in ["exp", "iat", "sub"] {
        assert_eq!(refused(&without(claim)), AuthError::ClaimMissing { claim });
        assert_eq!(refused(&with(claim, json!(null))), AuthError::ClaimMissing { claim });
    }
}

#[test]
fn times_are_checked_with_the_leeway() {
    assert!(matches!(refused(&with("exp", json!(NOW_S))), AuthError::TokenExpired { .. }));
    assert!(matches!(refused(&with("nbf", json!(NOW_S + 1))), AuthError::TokenNotYetValid { .. }));
    assert!(matches!(refused(&with("iat", json!(NOW_S + 1))), AuthError::TokenNotYetValid { .. }));
    assert!(matches!(refused(&with("exp", json!("soon"))), AuthError::BadTime { claim: "exp" }));
    let patient = loaded_with(OpenIdConfig { leeway_s: 2, ..config() });
    for (claim, at_s) in [("exp", NOW_S - 1), ("nbf", NOW_S + 1), ("iat", NOW_S + 1)] {
        assert!(patient.verify(&signed(&with(claim, json!(at_s))), NOW_MS).is_ok(), "{claim}");
    }
}

#[test]
fn a_key_verifies_its_own_algorithm_only() {
    let other_hash = signed_by(Some("RS256"), Algorithm::RS512, &claims());
    assert!(matches!(loaded().verify(&other_hash, NOW_MS), Err(AuthError::AlgorithmRefused { .. })));
    let other_type = signed_by(Some("RS256"), Algorithm::ES256, &claims());
    assert!(matches!(loaded().verify(&other_type, NOW_MS), Err(AuthError::AlgorithmRefused { .. })));
    let other_key = signed_by(Some("ES256"), Algorithm::ES256, &claims());
    let (message, _) = other_key.rsplit_once('.').unwrap();
    let (_, signature) = signed(&claims()).rsplit_once('.').map(|(a, b)| (a.to_owned(), b.to_owned())).unwrap();
    assert_eq!(loaded().verify(&format!("{message}.{signature}"), NOW_MS), Err(AuthError::BadSignature));
}

#[test]
fn neither_none_nor_hmac_triggers_a_key_fetch() {
    let unloaded = OpenIdVerifier::new(config()).unwrap();
    let modulus = published("RS256", Algorithm::RS256)["n"].as_str().unwrap().to_owned();
    let header = Header { kid: Some("RS256".to_owned()), ..Header::new(Algorithm::HS256) };
    let forged =
        jsonwebtoken::encode(&header, &claims(), &EncodingKey::from_secret(modulus.as_bytes()).unwrap()).unwrap();
    let (_, behind) = forged.split_once('.').unwrap();
    let none = format!("eyJhbGciOiJub25lIn0.{behind}");
    for token in [&forged, &none] {
        for own in [&unloaded, &loaded()] {
            assert!(matches!(own.verify(token, NOW_MS), Err(AuthError::AlgorithmRefused { .. })));
        }
    }
}

#[test]
fn a_key_that_the_token_brings_along_is_ignored() {
    let header = Header {
        kid: Some("RS256".to_owned()),
        jku: Some("https://evil.example/keys".to_owned()),
        x5u: Some("https://evil.example/certificate".to_owned()),
        jwk: Some(Jwk::from_encoding_key(&signer(Algorithm::ES256), Algorithm::ES256).unwrap()),
        ..Header::new(Algorithm::ES256)
    };
    let forged = jsonwebtoken::encode(&header, &claims(), &signer(Algorithm::ES256)).unwrap();
    assert!(matches!(loaded().verify(&forged, NOW_MS), Err(AuthError::AlgorithmRefused { .. })));
}

#[test]
fn a_token_without_a_key_id_is_verified_when_only_one_key_fits() {
    let token = signed_by(None, Algorithm::RS256, &claims());
    assert!(loaded().verify(&token, NOW_MS).is_ok());
    let mut two = OpenIdVerifier::new(config()).unwrap();
    two.set_keys(ISSUER, key_set(&["a", "b"].map(|id| published(id, Algorithm::RS256))), NOW_MS);
    assert!(matches!(two.verify(&token, NOW_MS), Err(AuthError::UnknownKey { .. })));
}

#[test]
fn keys_are_fetched_initially_and_on_rotation_but_not_per_token() {
    let wanted = Err(AuthError::KeysNeeded { issuer: ISSUER.to_owned() });
    let mut own = OpenIdVerifier::new(config()).unwrap();
    let token = |id| signed_by(Some(id), Algorithm::RS256, &with("exp", json!(NOW_S + 1_000_000)));
    assert_eq!(own.verify(&token("old"), NOW_MS), wanted);
    own.set_keys(ISSUER, key_set(&[published("old", Algorithm::RS256)]), NOW_MS);
    assert!(own.verify(&token("old"), NOW_MS).is_ok());

    let unknown = Err(AuthError::UnknownKey { issuer: ISSUER.to_owned() });
    assert_eq!(own.verify(&token("new"), NOW_MS), unknown, "it was asked just now");
    assert_eq!(own.verify(&token("new"), NOW_MS + 299_999), unknown);
    assert_eq!(own.verify(&token("new"), NOW_MS + 300_000), wanted);
    own.set_keys(ISSUER, key_set(&[published("new", Algorithm::RS256)]), NOW_MS + 300_000);
    assert!(own.verify(&token("new"), NOW_MS + 300_000).is_ok());
    assert_eq!(own.verify(&token("old"), NOW_MS + 300_000), unknown, "a key that is published no more ends at once");
}

#[test]
fn keys_of_an_unreachable_issuer_are_used_until_they_expire() {
    let mut own = loaded();
    let gone = || Err(IssuerError::Unreachable("connection refused".to_owned()));
    let token = signed(&with("exp", json!(NOW_S + 1_000_000)));
    own.set_keys(ISSUER, gone(), NOW_MS + 18 * HOUR_MS);
    assert!(own.verify(&token, NOW_MS + 24 * HOUR_MS - 1).is_ok());
    own.set_keys(ISSUER, gone(), NOW_MS + 24 * HOUR_MS - 1);
    let silent = Err(AuthError::NoIssuerKeys { issuer: ISSUER.to_owned() });
    assert_eq!(own.verify(&token, NOW_MS + 24 * HOUR_MS), silent);
    assert!(matches!(own.verify(&token, NOW_MS + 25 * HOUR_MS), Err(AuthError::KeysNeeded { .. })));
}

#[test]
fn a_clock_set_back_does_not_block_key_fetches() {
    let token = signed_by(Some("new"), Algorithm::RS256, &claims());
    assert!(matches!(loaded().verify(&token, NOW_MS), Err(AuthError::UnknownKey { .. })));
    assert!(matches!(loaded().verify(&token, NOW_MS - HOUR_MS), Err(AuthError::KeysNeeded { .. })));
}

#[test]
fn fetches_have_a_minimum_interval() {
    let mut own = OpenIdVerifier::new(OpenIdConfig { miss_refresh_s: 0, ..config() }).unwrap();
    own.set_keys(ISSUER, key_set(&[published("old", Algorithm::RS256)]), NOW_MS);
    assert!(matches!(own.verify(&signed(&claims()), NOW_MS), Err(AuthError::UnknownKey { .. })));
    assert!(matches!(own.verify(&signed(&claims()), NOW_MS + 1000), Err(AuthError::KeysNeeded { .. })));
}

#[test]
fn configured_keys_and_issuers_are_offered_together() {
    let secret: Vec<u8> = (0..40).collect();
    let by_keys = TokenVerifier::new(TokenVerifierConfig::new(vec![TokenKey::Hmac(secret.clone())])).unwrap();
    let open_id = Some(OpenIdVerifier::new(config()).unwrap());
    let providers = Providers {
        token: Some(by_keys),
        open_id,
        basic: None,
        tls: TlsAuth::Disabled,
        anonymous_role: None,
        internal: None,
    };
    let mut on = Authenticator::On(providers);
    let key = EncodingKey::from_secret(&secret).unwrap();
    let own = jsonwebtoken::encode(&Header::new(Algorithm::HS256), &json!({"sub": "own"}), &key).unwrap();
    let authenticate = |on: &Authenticator, token: &str| on.authenticate("token", token.as_bytes(), None, PEER, NOW_MS);
    assert_eq!(authenticate(&on, &own).unwrap().role, "own");
    assert!(matches!(authenticate(&on, &signed(&claims())), Err(AuthError::KeysNeeded { .. })));
    on.set_keys(ISSUER, key_set(&[published("RS256", Algorithm::RS256)]), NOW_MS);
    assert_eq!(authenticate(&on, &signed(&claims())).unwrap().role, "app");
    let foreign = jsonwebtoken::encode(
        &Header::new(Algorithm::HS256),
        &json!({"sub": "x"}),
        &EncodingKey::from_secret(&[9; 32]).unwrap(),
    );
    assert_eq!(
        authenticate(&on, &foreign.unwrap()),
        Err(AuthError::BadSignature),
        "what the configured keys say helps more"
    );
}

#[test]
fn what_is_missing_in_the_configuration_is_named() {
    let refuse = |config| OpenIdVerifier::new(config).unwrap_err();
    assert_eq!(refuse(OpenIdConfig::new(set(&[]), set(&["a"]))), ConfigError::NoIssuer);
    assert_eq!(refuse(OpenIdConfig::new(set(&[ISSUER]), set(&[]))), ConfigError::NoAudience);
    for issuer in ["http://login.example", "login.example", "ftp://login.example", ""] {
        let bad = OpenIdConfig::new(set(&[issuer]), set(&["a"]));
        assert_eq!(refuse(bad.clone()), ConfigError::BadIssuer { issuer: issuer.to_owned() });
        let lax = OpenIdVerifier::new(OpenIdConfig { require_https: false, ..bad });
        assert_eq!(lax.is_ok(), issuer.starts_with("http://"), "{issuer}");
    }
}

#[test]
fn discovery_names_the_keys_of_the_same_issuer_over_https() {
    assert_eq!(discovery_url("https://a.example/t/"), "https://a.example/t/.well-known/openid-configuration");
    let document = |issuer: &str, keys: &str| json!({"issuer": issuer, "jwks_uri": keys, "x": 1}).to_string();
    let read = |text: String| keys_url(ISSUER, text.as_bytes());
    assert_eq!(read(document("https://login.example/", "https://k.example/j")), Ok("https://k.example/j".to_owned()));
    assert!(matches!(read(document("https://evil.example", "https://k")), Err(IssuerError::OtherIssuer { .. })));
    assert!(matches!(read(document(ISSUER, "http://k.example")), Err(IssuerError::InsecureKeys { .. })));
    assert!(matches!(read(document(ISSUER, "file:///etc/passwd")), Err(IssuerError::InsecureKeys { .. })));
    for garbage in ["", "<html>", "[]", "{}", "{\"issuer\": 1}"] {
        assert_eq!(read(garbage.to_owned()), Err(IssuerError::BadDiscovery), "{garbage}");
    }
}

#[test]
fn keys_that_cannot_be_used_are_skipped_and_the_others_stay() {
    let good = published("good", Algorithm::ES256);
    let odd = [
        json!({"kty": "oct", "kid": "o", "k": "AAAA"}),
        json!({"kty": "quantum", "kid": "q"}),
        json!({"kty": "EC", "crv": "secp256k1", "x": "AA", "y": "AA"}),
        json!({"kty": "EC", "crv": "P-256", "x": "AA"}),
        json!({"kty": "OKP", "crv": "Ed25519", "x": "AAAA"}),
        json!({"kty": "RSA", "kid": "short", "n": "AQAB", "e": "AQAB"}),
        json!({"kid": 5}),
        json!("text"),
    ];
    let mut for_encryption = published("enc", Algorithm::RS256);
    for_encryption["use"] = json!("enc");
    let mut all = odd.to_vec();
    all.push(for_encryption);
    assert_eq!(key_set(&all).unwrap_err(), IssuerError::NoUsableKey { skipped: 9 });
    all.push(good);
    assert_eq!(key_set(&all).unwrap().count(), 1);
    assert!(matches!(key_set(&vec![json!({}); 101]), Err(IssuerError::TooManyKeys { count: 101, limit: 100 })));
    for garbage in ["", "[]", "{}", "{\"keys\": 5}", "\u{0}"] {
        assert_eq!(IssuerKeys::parse(garbage.as_bytes()).unwrap_err(), IssuerError::BadKeys, "{garbage}");
    }
}

#[test]
fn a_key_without_an_algorithm_verifies_those_of_its_type() {
    let mut key = published("k", Algorithm::RS256);
    key.as_object_mut().unwrap().remove("alg");
    key.as_object_mut().unwrap().remove("use");
    let mut own = OpenIdVerifier::new(config()).unwrap();
    own.set_keys(ISSUER, key_set(&[key]), NOW_MS);
    for algorithm in [Algorithm::RS256, Algorithm::RS512] {
        assert!(own.verify(&signed_by(Some("k"), algorithm, &claims()), NOW_MS).is_ok(), "{algorithm:?}");
    }
    let padded = signed_by(Some("k"), Algorithm::PS256, &claims());
    assert!(matches!(own.verify(&padded, NOW_MS), Err(AuthError::AlgorithmRefused { .. })));
}

#[test]
fn no_error_and_no_debug_output_repeats_a_token_or_its_claims() {
    let token = signed(&with("iss", json!("https://canary.example")));
    let mut texts = vec![format!("{0} {0:?}", loaded().verify(&token, NOW_MS).unwrap_err())];
    texts.push(format!("{0} {0:?}", refused(&with("aud", json!("canary")))));
    texts.push(format!("{:?}", loaded()));
    assert!(texts.iter().all(|text| !text.contains("canary") && text.len() < 4000), "{texts:?}");
}

static ONE_OF_EACH: LazyLock<Vec<String>> = LazyLock::new(|| {
    let algorithms = [Algorithm::RS256, Algorithm::ES256, Algorithm::ES384, Algorithm::EdDSA];
    algorithms.into_iter().map(|algorithm| signed_by(None, algorithm, &claims())).collect()
});

proptest! {
    #[test]
    fn no_document_panics_its_reader(bytes in prop::collection::vec(any::<u8>(), 0..100), x in "[A-Za-z0-9_=+/-]{0,700}") {
        prop_assert!(keys_url(ISSUER, &bytes).is_err() && IssuerKeys::parse(&bytes).is_err());
        let curves = ["P-256", "P-384", "Ed25519"].map(|curve| json!({"kty": "EC", "crv": curve, "x": x, "y": x}));
        let others = [json!({"kty": "OKP", "crv": "Ed25519", "x": x}), json!({"kty": "RSA", "n": x, "e": "AQAB"})];
        let mut own = OpenIdVerifier::new(config()).unwrap();
        for key in curves.into_iter().chain(others) {
            own.set_keys(ISSUER, key_set(&[key]), NOW_MS);
            prop_assert!(ONE_OF_EACH.iter().all(|token| own.verify(token, NOW_MS).is_err()));
        }
    }
}
