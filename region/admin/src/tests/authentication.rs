//! Authentication tests: proxies, revoked tokens, and fetching an issuer's keys.

use super::fixture::{Fixture, TestResponse};
use crate::Method::{Get, Post, Put};
use crate::{HttpId, HttpRequest};
use api::io::BrokerInput;
use auth::{IssuerError, IssuerKeys};

const ISSUER: &str = "https://id.example.com";
/// The public half of `auth/tests/keys/ec-private.pem`.
const KEYS: &str = r#"{"keys":[{"kty":"EC","crv":"P-256","alg":"ES256","use":"sig",
    "x":"D5BJ4jK9VeaR_kgUWq1YlqxjzKX5F8OR8Xxlw41mML8","y":"lJulCK_ezUTdSbDStwqko9zRxfWVCfwysM15vwR5-oo"}]}"#;
/// A token of [`ISSUER`] for `super`, signed with that key, valid for an hour from the fixture's start time.
const TOKEN: [&str; 3] = [
    "eyJhbGciOiJFUzI1NiJ9",
    "eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUuY29tIiwic3ViIjoic3VwZXIiLCJhdWQiOiJtZXJpZGlhbiIsImlhdCI6MTcwMDAwMDAwMCwiZXhwIjoxNzAwMDAzNjAwfQ",
    "IxloOrzO6oFihzsqGiPBRwDcXF3iIdMJdPGVFQx0m_p4LIIaySReRhqbvbtCW6FNI6EVCukfwqf-B_7A6QCJZw",
];

fn with_token() -> HttpRequest {
    HttpRequest {
        scheme: crate::Scheme::Http,
        method: Get,
        path: "/admin/v2/tenants".to_owned(),
        query: String::new(),
        peer: "10.0.0.7:1".to_owned(),
        host: None,
        listener: None,
        authorization: Some(format!("Bearer {}", TOKEN.join("."))),
        original_principal: None,
        tls_common_name: None,
        body: bytes::Bytes::new(),
    }
}

#[test]
fn revoking_the_callers_own_token_needs_force() {
    let mut fixture = Fixture::seeded();
    let request = |query: &str, body: &str| HttpRequest {
        method: Put,
        path: "/admin/v2/meridian/revoked-tokens".to_owned(),
        query: query.to_owned(),
        body: bytes::Bytes::from(body.to_owned()),
        ..with_token()
    };
    let id = fixture.send(request("", r#"{"subject":"super"}"#));
    let response = provide_keys(&mut fixture, id, IssuerKeys::parse(KEYS.as_bytes()));
    assert_eq!(response.status, 409, "{}", response.body);
    // The caller's token was issued after that time, so it stays valid.
    let id = fixture.send(request("", r#"{"subject":"super","issuedBefore":1600000000000}"#));
    assert_eq!(fixture.response_to(id).unwrap().status, 204);
    let id = fixture.send(request("force=true", r#"{"subject":"super"}"#));
    assert_eq!(fixture.response_to(id).unwrap().status, 204);
    let id = fixture.send(with_token());
    assert_eq!(fixture.response_to(id).unwrap().status, 401);
}

/// The status of a request that `role` makes on behalf of `original`.
fn status(fixture: &mut Fixture, role: &str, original: Option<&str>, path: &str) -> u16 {
    fixture.set_role(Some(role));
    fixture.original = original.map(str::to_owned);
    fixture.exec(Get, path, "").status
}

#[test]
fn the_proxy_and_the_original_principal_must_both_be_authorized() {
    let mut fixture = Fixture::seeded();
    let stats = "/admin/v2/persistent/acme/orders";
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/permissions/proxy", r#"["produce"]"#);
    for (role, original, expected) in [
        ("proxy", Some("producer"), 200),
        ("proxy", Some("stranger"), 403),
        ("proxy", Some("super"), 200),
        ("proxy", None, 401),
        ("proxy", Some(" "), 401),
        ("proxy", Some("proxy"), 401),
        ("producer", Some("super"), 401),
        // Pulsar's proxy repeats the role of a client that sent its own credentials.
        ("producer", Some("producer"), 200),
    ] {
        assert_eq!(status(&mut fixture, role, original, stats), expected, "{role} for {original:?}");
    }
    assert_eq!(status(&mut fixture, "proxy", Some("super"), "/admin/v2/tenants"), 401, "the proxy is no super user");
}

/// Completes the broker's key fetch and returns the request's response.
fn provide_keys(fixture: &mut Fixture, id: HttpId, keys: Result<IssuerKeys, IssuerError>) -> TestResponse {
    assert_eq!(fixture.fetches, [ISSUER]);
    assert!(fixture.response_to(id).is_none(), "it waits");
    fixture.feed_broker(BrokerInput::Keys { issuer: ISSUER.to_owned(), fetched: keys });
    fixture.response_to(id).unwrap()
}

#[test]
fn a_token_waits_for_its_issuers_keys() {
    let mut fixture = Fixture::seeded();
    let id = fixture.send(with_token());
    let response = provide_keys(&mut fixture, id, IssuerKeys::parse(KEYS.as_bytes()));
    assert_eq!(response.status, 200, "{}", response.body);
    let id = fixture.send(with_token());
    assert_eq!(fixture.response_to(id).unwrap().status, 200, "the keys are known now");
}

#[test]
fn an_unreachable_issuer_gives_503() {
    let mut fixture = Fixture::seeded();
    let id = fixture.send(with_token());
    let response = provide_keys(&mut fixture, id, Err(IssuerError::Unreachable("no route".to_owned())));
    assert_eq!(response.status, 503, "{}", response.body);
    assert!(response.reason().contains(ISSUER));
}

fn send_password(fixture: &mut Fixture, login: &str) -> HttpId {
    use base64::prelude::{BASE64_STANDARD, Engine};
    let authorization = Some(format!("Basic {}", BASE64_STANDARD.encode(login)));
    fixture.send(HttpRequest { authorization, ..with_token() })
}

/// The budget for passwords follows the wall clock.
fn pass_ms(fixture: &mut Fixture, time_ms: u64) {
    for _ in 0..time_ms / 20 {
        fixture.now.wall_ms += 20;
        fixture.advance(std::time::Duration::from_millis(20));
    }
}

#[test]
fn passwords_wait_for_their_check_and_one_tenant_leaves_room_for_the_others() {
    let mut fixture = Fixture::seeded();
    let flood: Vec<_> = (0..300).map(|n| send_password(&mut fixture, &format!("old.worker:wrong{n}"))).collect();
    assert_eq!(fixture.response_to(flood[0]).unwrap().status, 401);
    assert!(fixture.response_to(flood[100]).is_none(), "it waits");
    let last = fixture.response_to(flood[299]).unwrap();
    assert_eq!(last.status, 503, "{}", last.body);
    assert_eq!(last.headers, [("Retry-After".to_owned(), "1".to_owned())]);
    assert!(last.reason().contains("too many passwords"), "{}", last.body);

    let right = send_password(&mut fixture, "super:a");
    pass_ms(&mut fixture, 200);
    assert_eq!(fixture.response_to(right).unwrap().status, 200);
    pass_ms(&mut fixture, 5_000);
    assert_eq!(fixture.response_to(flood[100]).unwrap().status, 401);
}

#[test]
fn a_revoked_token_is_refused_here_as_well() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, "/admin/v2/meridian/revoked-tokens", r#"{"subject":"super"}"#);
    let id = fixture.send(with_token());
    let response = provide_keys(&mut fixture, id, IssuerKeys::parse(KEYS.as_bytes()));
    assert_eq!(response.status, 401);
    assert!(response.reason().contains("all tokens of 'super' are revoked"), "{}", response.body);
    fixture.ok(Get, "/admin/v2/tenants", "");
}

#[test]
fn requests_waiting_for_keys_are_bounded() {
    let mut fixture = Fixture::seeded();
    let ids: Vec<HttpId> = (0..100).map(|_| fixture.send(with_token())).collect();
    let refused = ids
        .iter()
        .filter_map(|id| fixture.response_to(*id))
        .inspect(|response| assert_eq!(response.status, 503))
        .count();
    assert_eq!((refused, fixture.api.pending()), (36, 64));
    fixture.ok(Get, "/admin/v2/tenants", "");
}

#[test]
fn a_tenant_has_as_many_administrators_as_it_names() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"adminRoles":["boss","second"],"allowedClusters":["east"]}"#);
    for role in ["boss", "second"] {
        fixture.set_role(Some(role));
        fixture.ok(Put, &format!("/admin/v2/namespaces/acme/of-{role}"), "");
        fixture.ok(Post, &format!("/admin/v2/namespaces/acme/of-{role}/messageTTL"), "60");
        assert_eq!(fixture.rejected(Put, "/admin/v2/namespaces/globex/theirs", "").0, 403);
    }
}
