//! Tests of tenant limits and suspension.

use super::fixture::Fixture;
use crate::Method::{Get, Post, Put};
use crate::router::tenant_limiter::CONCURRENT_MAX;
use serde_json::json;
use std::time::Duration;

const ACME: &str = "/admin/v2/tenants/acme";
const ORDERS: &str = "/admin/v2/namespaces/acme/orders";

fn record(more: &str) -> String {
    format!(r#"{{"adminRoles":["boss"],"allowedClusters":["east"]{more}}}"#)
}

#[test]
fn requests_over_the_rate_are_refused_but_not_those_of_super_users_or_other_tenants() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, ACME, &record(r#","adminRate":3"#));
    fixture.advance(Duration::from_secs(1));
    fixture.set_role(Some("other-boss"));
    (0..10).for_each(|_| assert_eq!(fixture.rejected(Get, ORDERS, "").0, 403, "a stranger uses nothing up"));
    fixture.set_role(Some("boss"));
    assert_eq!([(); 5].map(|()| fixture.exec(Get, ORDERS, "").status), [200, 200, 200, 200, 429]);
    assert!(fixture.rejected(Get, ORDERS, "").1.contains("tenant acme has reached its limit adminRate of 3"));
    fixture.get(&format!("{ACME}/throttling"));
    for (role, path) in [("super", ORDERS), ("other-boss", "/admin/v2/namespaces/globex/events")] {
        fixture.set_role(Some(role));
        fixture.get(path);
    }
    fixture.advance(Duration::from_secs(1));
    fixture.set_role(Some("boss"));
    fixture.get(ORDERS);
}

#[test]
fn a_suspension_survives_updates_and_is_hidden_from_other_tenants() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, ACME, &record(r#","suspended":true"#));
    fixture.ok(Post, ACME, &record(""));
    fixture.get(ORDERS);
    fixture.set_role(Some("boss"));
    assert_eq!(fixture.get(&format!("{ACME}/throttling"))["suspended"], json!(true));
    let (status, reason) = fixture.rejected(Put, "/admin/v2/namespaces/acme/more", "");
    assert!(status == 403 && reason.contains("tenant acme is suspended"), "{reason}");
    assert_eq!(fixture.rejected(Get, "/admin/v2/meridian/top/acme", "").0, 403);
    fixture.set_role(Some("other-boss"));
    assert!(!fixture.rejected(Get, ORDERS, "").1.contains("suspended"));
    fixture.set_role(Some("super"));
    fixture.ok(Post, ACME, &record(r#","suspended":false"#));
    assert_eq!(fixture.get(ACME), json!({ "adminRoles": ["boss"], "allowedClusters": ["east"] }));
}

#[test]
fn invalid_quotas_change_nothing_and_low_quotas_delete_nothing() {
    let mut fixture = Fixture::seeded();
    for topic in ["a", "b"] {
        fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}"), "");
    }
    fixture.ok(Post, ACME, &record(r#","maxTopics":1"#));
    for (more, expected, part) in [
        (r#","shareWeight":0"#, 412, "from 1 to 1000"),
        (r#","publishBurstSeconds":61"#, 412, "from 0 to 60"),
        (r#","lookupRate":-2"#, 400, "-2"),
        (r#","adminRate":99999999999"#, 400, "99999999999"),
    ] {
        let (status, reason) = fixture.rejected(Post, ACME, &record(more));
        assert!(status == expected && reason.contains(part), "{more}: {status} {reason}");
    }
    let quota = json!({ "limit": "maxTopics", "unit": "topics", "value": 1, "used": 2, "near": true });
    assert_eq!(fixture.get(&format!("{ACME}/throttling"))["quotas"], json!([quota]));
    assert_eq!(fixture.rejected(Get, "/admin/v2/tenants/nobody/throttling", "").0, 404);
}

#[test]
fn concurrent_requests_per_tenant_are_limited_and_released() {
    let mut fixture = Fixture::seeded();
    let namespaces: Vec<String> = (0..CONCURRENT_MAX + 5).map(|number| format!("{ORDERS}{number}")).collect();
    fixture.set_role(Some("boss"));
    namespaces.iter().for_each(|path| drop(fixture.ok(Put, path, "")));
    for _ in 0..2 {
        let posts = namespaces.iter().map(|path| (format!("{path}/messageTTL"), "60".to_owned()));
        let statuses = fixture.post_together(posts);
        assert_eq!(statuses.iter().filter(|status| **status == 429).count(), 5, "TenantLimiter I1");
    }
}

#[test]
fn unused_partitions_and_concurrent_creations_count_against_the_topic_quota() {
    use crate::Method::{Delete, Post, Put};
    let mut fixture = Fixture::seeded();
    let path = |name: &str| format!("/admin/v2/persistent/acme/orders/{name}");
    fixture.ok(Post, "/admin/v2/tenants/acme", r#"{"allowedClusters":["east"],"maxTopics":10}"#);
    fixture.ok(Put, &path("first/partitions"), "3");
    let mut statuses =
        fixture.send_together(Put, (0..4).map(|number| (path(&format!("t{number}/partitions")), "3".to_owned())));
    statuses.extend(fixture.send_together(Put, (0..2).map(|number| (path(&format!("plain{number}")), String::new()))));
    statuses.sort_unstable();
    assert_eq!(statuses, [204, 204, 204, 412, 412, 412]);
    assert_eq!(fixture.rejected(Post, &path("first/partitions"), "4").0, 412);
    assert_eq!(fixture.rejected(Put, &path("first/partitions"), "3").0, 409);
    fixture.ok(Put, &path("first-partition-2"), "");
    fixture.ok(Delete, &path("first/partitions"), "");
    fixture.ok(Put, &path("last/partitions"), "3");
}
