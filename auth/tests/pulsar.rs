//! Keys and tokens made by Pulsar's own tools (`pulsar/MakeFixtures.java`), and tokens with several roles.

#![allow(clippy::unwrap_used, reason = "a test may stop at the first surprise")]

use auth::{
    AuthError, IssuerKeys, OpenIdConfig, OpenIdVerifier, Principal, PublicAlg, ROLES_MAX, SigningKey, TokenClaims,
    TokenKey, TokenVerifier, TokenVerifierConfig, create_token,
};
use jsonwebtoken::{EncodingKey, Header};
use serde_json::{Value, json};

const NOW_MS: u64 = 1_767_225_600_000;
const ISSUER: &str = "https://login.example";
const ES512_PUBLIC: &str = include_str!("pulsar/ES512.public");
const ES512_TOKEN: &str = include_str!("pulsar/ES512.jwt");
/// Of [`ISSUER`], with `sub` "app" and `roles` "writer" and "reader".
const ISSUED_TOKEN: &str = include_str!("pulsar/ES512-issued.jwt");

fn verifier(alg: PublicAlg, key: &str) -> TokenVerifier {
    TokenVerifier::new(TokenVerifierConfig::new(vec![TokenKey::Public { alg, pem_or_der: key.into() }])).unwrap()
}

fn issuer(roles_claim: Option<&str>) -> OpenIdVerifier {
    let config = OpenIdConfig::new([ISSUER.to_owned()].into(), ["meridian".to_owned()].into());
    let mut verifier =
        OpenIdVerifier::new(OpenIdConfig { roles_claim: roles_claim.map(str::to_owned), ..config }).unwrap();
    let keys = format!(r#"{{"keys": [{}]}}"#, include_str!("pulsar/ES512.jwk"));
    verifier.set_keys(ISSUER, IssuerKeys::parse(keys.as_bytes()), NOW_MS);
    verifier
}

fn roles(principal: &Principal) -> Vec<&str> {
    principal.roles().collect()
}

fn verified(claim: &str, roles_claim: Option<&str>, claims: &Value) -> Principal {
    let secret = [7; 32];
    let config = TokenVerifierConfig {
        claim: claim.to_owned(),
        roles_claim: roles_claim.map(str::to_owned),
        ..TokenVerifierConfig::new(vec![TokenKey::Hmac(secret.to_vec())])
    };
    let token = jsonwebtoken::encode(&Header::default(), claims, &EncodingKey::from_secret(&secret).unwrap()).unwrap();
    TokenVerifier::new(config).unwrap().verify(&token, NOW_MS).unwrap()
}

#[test]
fn tokens_of_long_rsa_keys_are_accepted_with_the_default_algorithm() {
    let key_3072 = include_str!("pulsar/RS384.public");
    let token_3072 = include_str!("pulsar/RS384.jwt");
    let key_4096 = include_str!("pulsar/RS512.public");
    let token_4096 = include_str!("pulsar/RS512.jwt");
    for (key, own, foreign) in [(key_3072, token_3072, token_4096), (key_4096, token_4096, token_3072)] {
        let verifier = verifier(PublicAlg::Rs256, key);
        assert_eq!(verifier.verify(own, NOW_MS).unwrap().role, "app");
        assert_eq!(verifier.verify(foreign, NOW_MS), Err(AuthError::BadSignature));
    }
}

#[test]
fn es512_verifies_with_a_configured_key_and_with_a_key_of_an_issuer() {
    assert_eq!(verifier(PublicAlg::Es512, ES512_PUBLIC).verify(ES512_TOKEN, NOW_MS).unwrap().role, "app");
    assert_eq!(issuer(None).verify(ISSUED_TOKEN, NOW_MS).unwrap().role, "app");
}

#[test]
fn es512_refuses_a_signature_that_does_not_match() {
    let (message, signature) = ISSUED_TOKEN.trim().rsplit_once('.').unwrap();
    let of_other_message = ES512_TOKEN.trim().rsplit_once('.').unwrap().1;
    for wrong in [of_other_message, &signature[4..], &"A".repeat(signature.len()), ""] {
        let token = format!("{message}.{wrong}");
        assert_eq!(verifier(PublicAlg::Es512, ES512_PUBLIC).verify(&token, NOW_MS), Err(AuthError::BadSignature));
        assert_eq!(issuer(None).verify(&token, NOW_MS), Err(AuthError::BadSignature));
    }
}

#[test]
fn es512_signs_with_a_private_key_of_pulsar_and_with_no_other_curve() {
    let sign = |key: &str| {
        create_token(
            &SigningKey::Private { alg: PublicAlg::Es512, pem_or_der: key.into() },
            &TokenClaims::of_role("own"),
        )
    };
    let token = sign(include_str!("pulsar/ES512.private")).unwrap();
    assert_eq!(verifier(PublicAlg::Es512, ES512_PUBLIC).verify(&token, NOW_MS).unwrap().role, "own");
    assert!(sign(include_str!("keys/ec384-private.pem")).is_err());
}

#[test]
fn further_roles_count_only_when_their_claim_is_configured() {
    assert_eq!(roles(&issuer(None).verify(ISSUED_TOKEN, NOW_MS).unwrap()), ["app"]);
    assert_eq!(roles(&issuer(Some("roles")).verify(ISSUED_TOKEN, NOW_MS).unwrap()), ["app", "reader", "writer"]);
    let claims = json!({"sub": "app", "groups": ["b", "a"], "roles": ["c"]});
    assert_eq!(roles(&verified("groups", None, &claims)), ["b"]);
    assert_eq!(roles(&verified("groups", Some("groups"), &claims)), ["b", "a"]);
}

#[test]
fn entries_that_are_no_role_names_are_skipped() {
    for (claim, expected) in [
        (json!("one"), &["app", "one"][..]),
        (json!([7, "", "line\nbreak", null, ["nested"], "app", "one", "one"]), &["app", "one"]),
        (json!({"one": true}), &["app"]),
        (Value::Null, &["app"]),
    ] {
        assert_eq!(roles(&verified("sub", Some("roles"), &json!({"sub": "app", "roles": claim}))), expected);
    }
}

#[test]
fn roles_beyond_the_limit_are_ignored() {
    let many: Vec<String> = (0..2_000).rev().map(|number| format!("r{number}")).collect();
    let principal = verified("sub", Some("roles"), &json!({"sub": "app", "roles": many}));
    assert_eq!(principal.other_roles, many[..ROLES_MAX].iter().cloned().collect());
}
