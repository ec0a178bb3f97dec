//! Tests of supported and rejected operations on non-persistent topics.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;

const NP: &str = "/admin/v2/non-persistent/acme/orders/t";
const FULL: &str = "non-persistent://acme/orders/t";

#[test]
fn a_non_persistent_topic_is_created_listed_inspected_and_deleted() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, NP, "");
    assert_eq!(fixture.rejected(Put, NP, "").0, 409);
    assert_eq!(fixture.get("/admin/v2/non-persistent/acme/orders"), json!([FULL]));
    assert_eq!(fixture.get("/admin/v2/persistent/acme/orders"), json!([]));
    let topics = "/admin/v2/namespaces/acme/orders/topics";
    assert_eq!(fixture.get(topics), json!([]), "others are listed when they are asked for");
    assert_eq!(fixture.get(&format!("{topics}?mode=NON_PERSISTENT")), json!([FULL]));
    assert_eq!(fixture.get(&format!("{topics}?mode=ALL")), json!([FULL]));
    let stats = fixture.get(&format!("{NP}/stats"));
    assert_eq!(
        (&stats["msgDropRate"], &stats["publishers"], &stats["storageSize"]),
        (&json!(0.0), &json!([]), &json!(0))
    );
    assert_eq!(fixture.get(&format!("{NP}/internalStats"))["numberOfEntries"], json!(0));
    assert_eq!(fixture.get(&format!("{NP}/subscriptions")), json!([]));
    fixture.ok(Post, &format!("{NP}/maxProducers"), "3");
    assert_eq!(fixture.get(&format!("{NP}/maxProducers")), json!(3));
    fixture.ok(Put, &format!("{NP}/unload"), "");
    fixture.ok(Delete, NP, "");
    fixture.ok(Delete, NP, "");
    assert_eq!(fixture.rejected(Get, &format!("{NP}/stats"), "").0, 404);
}

#[test]
fn a_partitioned_non_persistent_topic_grows_and_is_deleted() {
    let mut fixture = Fixture::seeded();
    let path = format!("{NP}/partitions");
    fixture.ok(Put, &path, "2");
    assert_eq!(fixture.rejected(Put, NP, "").0, 409);
    assert_eq!(fixture.rejected(Post, &path, "1").0, 422);
    fixture.ok(Post, &path, "2");
    fixture.ok(Post, &path, "3");
    assert_eq!(fixture.get("/admin/v2/non-persistent/acme/orders/partitioned"), json!([FULL]));
    assert_eq!(fixture.get("/admin/v2/non-persistent/acme/orders").as_array().unwrap().len(), 3);
    fixture.ok(Post, &format!("{NP}/createMissedPartitions"), "");
    let stats = fixture.get(&format!("{NP}/partitioned-stats"));
    assert_eq!(stats["partitions"].as_object().unwrap().len(), 3);
    assert_eq!(stats["msgDropRate"], json!(0.0));
    fixture.ok(Delete, &path, "");
    assert_eq!(fixture.get("/admin/v2/non-persistent/acme/orders"), json!([]));
}

#[test]
fn the_bundle_listing_is_for_non_persistent_topics_only() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, NP, "");
    let bundle = fixture.ok(Get, "/lookup/v2/topic/non-persistent/acme/orders/t/bundle", "").body;
    assert_eq!(fixture.get(&format!("/admin/v2/non-persistent/acme/orders/{bundle}")), json!([FULL]));
    assert_eq!(fixture.rejected(Get, "/admin/v2/non-persistent/acme/orders/0x1_0x2", "").0, 412);
    assert_eq!(fixture.rejected(Get, "/admin/v2/non-persistent/acme/orders/none", "").0, 412);
    assert_eq!(fixture.rejected(Get, &format!("/admin/v2/persistent/acme/orders/{bundle}"), "").0, 405);
}

#[test]
fn operations_that_need_a_log_are_rejected_with_pulsars_status() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, NP, "");
    for (method, rest, status) in [
        (Get, "lastMessageId", 405),
        (Post, "terminate", 406),
        (Put, "properties", 406),
        (Delete, "truncate", 412),
        (Put, "subscription/s", 400),
        (Post, "subscription/s/skip_all", 405),
    ] {
        let (found, reason) = fixture.rejected(method, &format!("{NP}/{rest}"), "");
        assert_eq!(found, status, "{rest}");
        assert!(reason.contains(FULL), "{reason}");
    }
    fixture.ok(Post, &format!("{NP}/subscription/s/resetcursor/1"), "");
    assert_eq!(fixture.rejected(Delete, &format!("{NP}/subscription/s"), "").0, 404);
}

#[test]
fn schemas_are_deleted_with_the_last_topic_that_shares_them() {
    const SCHEMA: &str = "/admin/v2/schemas/acme/orders/t/schema";
    const STORED: &str = "/admin/v2/persistent/acme/orders/t";
    for [first, second] in [[NP, STORED], [STORED, NP]] {
        let mut fixture = Fixture::seeded();
        fixture.ok(Put, first, "");
        fixture.ok(Put, second, "");
        fixture.ok(Post, SCHEMA, r#"{"type":"STRING","schema":""}"#);
        fixture.ok(Delete, first, "");
        assert_eq!(fixture.get(SCHEMA)["type"], json!("STRING"));
        fixture.ok(Delete, second, "");
        assert_eq!(fixture.rejected(Get, SCHEMA, "").0, 404);
    }
}
