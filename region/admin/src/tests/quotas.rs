//! A tenant's own limits and its suspension.

use super::bed::Bed;
use crate::Method::{Get, Post, Put};
use crate::places::PLACES_MAX;
use serde_json::json;
use std::time::Duration;

const ACME: &str = "/admin/v2/tenants/acme";
const ORDERS: &str = "/admin/v2/namespaces/acme/orders";

fn record(more: &str) -> String {
    format!(r#"{{"adminRoles":["boss"],"allowedClusters":["east"]{more}}}"#)
}

#[test]
fn requests_over_the_rate_are_refused_but_not_those_of_super_users_or_other_tenants() {
    let mut bed = Bed::furnished();
    bed.ok(Post, ACME, &record(r#","adminRate":3"#));
    bed.pass(Duration::from_secs(1));
    bed.become_role(Some("other-boss"));
    (0..10).for_each(|_| assert_eq!(bed.refused(Get, ORDERS, "").0, 403, "a stranger uses nothing up"));
    bed.become_role(Some("boss"));
    assert_eq!([(); 5].map(|()| bed.ask(Get, ORDERS, "").status), [200, 200, 200, 200, 429]);
    assert!(bed.refused(Get, ORDERS, "").1.contains("tenant acme has reached its limit adminRate of 3"));
    bed.get(&format!("{ACME}/throttling"));
    for (role, path) in [("super", ORDERS), ("other-boss", "/admin/v2/namespaces/globex/events")] {
        bed.become_role(Some(role));
        bed.get(path);
    }
    bed.pass(Duration::from_secs(1));
    bed.become_role(Some("boss"));
    bed.get(ORDERS);
}

#[test]
fn a_suspension_outlasts_an_update_that_does_not_name_it_and_is_told_to_no_stranger() {
    let mut bed = Bed::furnished();
    bed.ok(Post, ACME, &record(r#","suspended":true"#));
    bed.ok(Post, ACME, &record(""));
    bed.get(ORDERS);
    bed.become_role(Some("boss"));
    assert_eq!(bed.get(&format!("{ACME}/throttling"))["suspended"], json!(true));
    let (status, reason) = bed.refused(Put, "/admin/v2/namespaces/acme/more", "");
    assert!(status == 403 && reason.contains("tenant acme is suspended"), "{reason}");
    assert_eq!(bed.refused(Get, "/admin/v2/meridian/top/acme", "").0, 403);
    bed.become_role(Some("other-boss"));
    assert!(!bed.refused(Get, ORDERS, "").1.contains("suspended"));
    bed.become_role(Some("super"));
    bed.ok(Post, ACME, &record(r#","suspended":false"#));
    assert_eq!(bed.get(ACME), json!({ "adminRoles": ["boss"], "allowedClusters": ["east"] }));
}

#[test]
fn a_quota_that_is_none_changes_nothing_and_one_below_the_use_deletes_nothing() {
    let mut bed = Bed::furnished();
    for topic in ["a", "b"] {
        bed.ok(Put, &format!("/admin/v2/persistent/acme/orders/{topic}"), "");
    }
    bed.ok(Post, ACME, &record(r#","maxTopics":1"#));
    for (more, expected, part) in [
        (r#","shareWeight":0"#, 412, "from 1 to 1000"),
        (r#","publishBurstSeconds":61"#, 412, "from 0 to 60"),
        (r#","lookupRate":-2"#, 400, "-2"),
        (r#","adminRate":99999999999"#, 400, "99999999999"),
    ] {
        let (status, reason) = bed.refused(Post, ACME, &record(more));
        assert!(status == expected && reason.contains(part), "{more}: {status} {reason}");
    }
    let quota = json!({ "limit": "maxTopics", "unit": "topics", "value": 1, "used": 2, "near": true });
    assert_eq!(bed.get(&format!("{ACME}/throttling"))["quotas"], json!([quota]));
    assert_eq!(bed.refused(Get, "/admin/v2/tenants/nobody/throttling", "").0, 404);
}

#[test]
fn a_tenant_has_only_some_of_the_places_for_requests_under_way_and_gets_them_back() {
    let mut bed = Bed::furnished();
    let namespaces: Vec<String> = (0..PLACES_MAX + 5).map(|number| format!("{ORDERS}{number}")).collect();
    bed.become_role(Some("boss"));
    namespaces.iter().for_each(|path| drop(bed.ok(Put, path, "")));
    for _ in 0..2 {
        let posts = namespaces.iter().map(|path| (format!("{path}/messageTTL"), "60".to_owned()));
        let statuses = bed.post_together(posts);
        assert_eq!(statuses.iter().filter(|status| **status == 429).count(), 5, "Places I1");
    }
}
