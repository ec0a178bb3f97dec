//! Non-persistent topics: what can be asked of them, and what not.

use super::bed::Bed;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;

const NP: &str = "/admin/v2/non-persistent/acme/orders/t";
const FULL: &str = "non-persistent://acme/orders/t";

#[test]
fn a_non_persistent_topic_is_created_listed_looked_into_and_deleted() {
    let mut bed = Bed::furnished();
    bed.ok(Put, NP, "");
    assert_eq!(bed.refused(Put, NP, "").0, 409);
    assert_eq!(bed.get("/admin/v2/non-persistent/acme/orders"), json!([FULL]));
    assert_eq!(bed.get("/admin/v2/persistent/acme/orders"), json!([]));
    let topics = "/admin/v2/namespaces/acme/orders/topics";
    assert_eq!(bed.get(topics), json!([]), "others are listed when they are asked for");
    assert_eq!(bed.get(&format!("{topics}?mode=NON_PERSISTENT")), json!([FULL]));
    assert_eq!(bed.get(&format!("{topics}?mode=ALL")), json!([FULL]));
    let stats = bed.get(&format!("{NP}/stats"));
    assert_eq!(
        (&stats["msgDropRate"], &stats["publishers"], &stats["storageSize"]),
        (&json!(0.0), &json!([]), &json!(0))
    );
    assert_eq!(bed.get(&format!("{NP}/internalStats"))["numberOfEntries"], json!(0));
    assert_eq!(bed.get(&format!("{NP}/subscriptions")), json!([]));
    bed.ok(Post, &format!("{NP}/maxProducers"), "3");
    assert_eq!(bed.get(&format!("{NP}/maxProducers")), json!(3));
    bed.ok(Put, &format!("{NP}/unload"), "");
    bed.ok(Delete, NP, "");
    bed.ok(Delete, NP, "");
    assert_eq!(bed.refused(Get, &format!("{NP}/stats"), "").0, 404);
}

#[test]
fn a_partitioned_non_persistent_topic_grows_and_goes() {
    let mut bed = Bed::furnished();
    let path = format!("{NP}/partitions");
    bed.ok(Put, &path, "2");
    assert_eq!(bed.refused(Put, NP, "").0, 409);
    assert_eq!(bed.refused(Post, &path, "1").0, 422);
    bed.ok(Post, &path, "2");
    bed.ok(Post, &path, "3");
    assert_eq!(bed.get("/admin/v2/non-persistent/acme/orders/partitioned"), json!([FULL]));
    assert_eq!(bed.get("/admin/v2/non-persistent/acme/orders").as_array().unwrap().len(), 3);
    bed.ok(Post, &format!("{NP}/createMissedPartitions"), "");
    let stats = bed.get(&format!("{NP}/partitioned-stats"));
    assert_eq!(stats["partitions"].as_object().unwrap().len(), 3);
    assert_eq!(stats["msgDropRate"], json!(0.0));
    bed.ok(Delete, &path, "");
    assert_eq!(bed.get("/admin/v2/non-persistent/acme/orders"), json!([]));
}

#[test]
fn topics_of_a_bundle_are_listed_for_those_without_a_log() {
    let mut bed = Bed::furnished();
    bed.ok(Put, NP, "");
    let bundle = bed.ok(Get, "/lookup/v2/topic/non-persistent/acme/orders/t/bundle", "").body;
    assert_eq!(bed.get(&format!("/admin/v2/non-persistent/acme/orders/{bundle}")), json!([FULL]));
    assert_eq!(bed.refused(Get, "/admin/v2/non-persistent/acme/orders/0x1_0x2", "").0, 412);
    assert_eq!(bed.refused(Get, "/admin/v2/non-persistent/acme/orders/none", "").0, 412);
    assert_eq!(bed.refused(Get, &format!("/admin/v2/persistent/acme/orders/{bundle}"), "").0, 405);
}

#[test]
fn what_needs_a_log_is_refused_with_the_status_of_pulsar_and_a_reason() {
    let mut bed = Bed::furnished();
    bed.ok(Put, NP, "");
    for (method, rest, status) in [
        (Get, "lastMessageId", 405),
        (Post, "terminate", 406),
        (Put, "properties", 406),
        (Delete, "truncate", 412),
        (Put, "subscription/s", 400),
        (Post, "subscription/s/skip_all", 405),
    ] {
        let (found, reason) = bed.refused(method, &format!("{NP}/{rest}"), "");
        assert_eq!(found, status, "{rest}");
        assert!(reason.contains(FULL), "{reason}");
    }
    bed.ok(Post, &format!("{NP}/subscription/s/resetcursor/1"), "");
    assert_eq!(bed.refused(Delete, &format!("{NP}/subscription/s"), "").0, 404);
}

#[test]
fn schemas_go_with_the_last_of_the_two_topics_that_share_them() {
    const SCHEMA: &str = "/admin/v2/schemas/acme/orders/t/schema";
    const STORED: &str = "/admin/v2/persistent/acme/orders/t";
    for [first, second] in [[NP, STORED], [STORED, NP]] {
        let mut bed = Bed::furnished();
        bed.ok(Put, first, "");
        bed.ok(Put, second, "");
        bed.ok(Post, SCHEMA, r#"{"type":"STRING","schema":""}"#);
        bed.ok(Delete, first, "");
        assert_eq!(bed.get(SCHEMA)["type"], json!("STRING"));
        bed.ok(Delete, second, "");
        assert_eq!(bed.refused(Get, SCHEMA, "").0, 404);
    }
}
