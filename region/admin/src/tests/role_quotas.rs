//! Tests of the endpoints for the quotas of roles.

use super::fixture::Fixture;
use crate::Method::Post;
use serde_json::{Value, json};

const ACME: &str = "/admin/v2/tenants/acme";
const QUOTAS: &str = "/admin/v2/tenants/acme/roleQuotas";

#[test]
fn an_admins_changes_are_merged_and_survive_a_replaced_tenant_record() {
    let mut fixture = Fixture::seeded();
    fixture.set_role(Some("boss"));
    fixture.ok(
        Post,
        QUOTAS,
        r#"{"*":{"publishBytes":5},"a":{"publishBytes":1,"dispatchBytes":2},"b":{"publishBytes":1}}"#,
    );
    fixture.ok(Post, QUOTAS, r#"{"a":{"publishBytes":null},"b":null}"#);
    fixture.ok(Post, &format!("{QUOTAS}?dryRun=true"), r#"{"a":null}"#);
    fixture.set_role(Some("super"));
    fixture.ok(Post, ACME, r#"{"allowedClusters":["east"]}"#);
    assert_eq!(fixture.get(QUOTAS), json!({ "*": { "publishBytes": 5 }, "a": { "dispatchBytes": 2 } }));
    fixture.ok(Post, ACME, r#"{"allowedClusters":["east"],"roleQuotas":{"c":{"publishBytes":3}}}"#);
    assert_eq!(fixture.get(QUOTAS), json!({ "c": { "publishBytes": 3 } }));
    fixture.ok(Post, QUOTAS, r#"{"c":null}"#);
    assert_eq!(fixture.get(ACME).get("roleQuotas"), None);
}

#[test]
fn invalid_quotas_change_nothing() {
    let mut fixture = Fixture::seeded();
    let many: Value = (0..1_001).map(|role| (role.to_string(), json!({ "publishBytes": 1 }))).collect();
    for (body, expected, part) in [
        (json!({ "a": { "publishBytes": 0 } }), 412, "remove a limit"),
        (json!({ "a": { "publishBytes": -1 } }), 400, "-1"),
        (json!({ "a": { "maxTopics": 1 } }), 400, "publishMessages"),
        (json!({ "": { "publishBytes": 1 } }), 412, "1 to 256 bytes"),
        (many, 412, "at most 1000 roles"),
    ] {
        let (status, reason) = fixture.rejected(Post, QUOTAS, &body.to_string());
        assert!(status == expected && reason.contains(part), "{status} {reason}");
    }
    assert_eq!(fixture.get(QUOTAS), json!({}));
}
