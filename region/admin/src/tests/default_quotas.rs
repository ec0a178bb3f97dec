//! Default quotas: which tenants get them, and how they survive updates.

use super::fixture::Fixture;
use crate::Method::{Delete, Post, Put};
use serde_json::json;

const DEFAULTS: &str = "/admin/v2/meridian/default-quotas";
const SHOP: &str = "/admin/v2/tenants/shop";
/// All that Pulsar's tools send.
const PLAIN: &str = r#"{"adminRoles":["boss"],"allowedClusters":["east"]}"#;

fn fixture() -> Fixture {
    let mut fixture = Fixture::seeded();
    let quotas = r#"{"maxTopics":5,"maxUsers":6,"maxProducers":7,"publishRate":{"publishThrottlingRateInByte":900}}"#;
    fixture.ok(Post, DEFAULTS, quotas);
    fixture
}

#[test]
fn a_new_tenant_gets_the_defaults_that_its_request_omits() {
    let mut fixture = fixture();
    let body =
        r#"{"allowedClusters":["east"],"MAXTOPICS":9,"maxUsers":null,"publishRate":{"publishThrottlingRateInMsg":3}}"#;
    fixture.ok(Put, SHOP, body);
    let expected = json!({
        "adminRoles": [], "allowedClusters": ["east"], "maxTopics": 9, "maxProducers": 7, "keepQuotas": true,
        "publishRate": { "publishThrottlingRateInMsg": 3, "publishThrottlingRateInByte": 900 },
    });
    assert_eq!(fixture.get(SHOP), expected);
}

#[test]
fn existing_restored_and_mirrored_tenants_get_none() {
    let mut fixture = fixture();
    fixture.ok(Post, "/admin/v2/tenants/acme", PLAIN);
    fixture.ok(Put, "/admin/v2/tenants/restored?skipDefaultQuotas=true", PLAIN);
    fixture.ok(Post, "/admin/v2/meridian/geo/tenants/mirrored", &format!(r#"{{"regions":["east"],"tenant":{PLAIN}}}"#));
    fixture.ok(Delete, DEFAULTS, "");
    fixture.ok(Put, "/admin/v2/tenants/later", PLAIN);
    for name in ["acme", "restored", "mirrored", "later"] {
        assert_eq!(fixture.get(&format!("/admin/v2/tenants/{name}")).to_string(), PLAIN, "{name}");
    }
}

#[test]
fn an_update_keeps_the_quotas_that_it_omits() {
    let mut fixture = fixture();
    fixture.ok(Put, SHOP, PLAIN);
    let created = fixture.get(SHOP);
    fixture.ok(Delete, DEFAULTS, "");
    fixture.ok(Post, SHOP, PLAIN);
    assert_eq!(fixture.get(SHOP), created);
    fixture.ok(Post, SHOP, r#"{"allowedClusters":["east"],"maxTopics":null,"keepQuotas":null}"#);
    let record = fixture.get(SHOP);
    assert_eq!(json!([record["maxTopics"], record["maxUsers"], record["adminRoles"]]), json!([null, 6, []]));
    fixture.ok(Post, SHOP, PLAIN);
    assert_eq!(fixture.get(SHOP).to_string(), PLAIN);
}

#[test]
fn invalid_defaults_change_nothing() {
    let mut fixture = fixture();
    let before = fixture.get(DEFAULTS);
    for (body, part) in [
        (r#"{"maxTopic":1}"#, "did you mean maxTopics?"),
        (r#"{"shareWeight":0}"#, "shareWeight"),
        (PLAIN, "adminRoles"),
        ("", "empty"),
    ] {
        let (_, reason) = fixture.rejected(Post, DEFAULTS, body);
        assert!(reason.contains(part), "{reason}");
    }
    assert_eq!(fixture.get(DEFAULTS), before);
}
