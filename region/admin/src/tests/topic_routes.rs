//! Tests of long listings, topic auto-creation and unsupported features.

use super::fixture::Fixture;
use super::multi_node::TestCluster;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use std::time::Duration;

const ORDERS: &str = "/admin/v2/persistent/acme/orders";

#[test]
fn long_concurrent_listings_are_batched_and_sorted() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{ORDERS}/p/partitions"), "2500");
    let mut names: Vec<String> = (0..120).map(|number| format!("t{number}")).collect();
    for name in names.iter().map(String::as_str).chain(["p-partition-7", "__change_events"]) {
        fixture.ok(Put, &format!("{ORDERS}/{name}"), "");
    }
    names.extend((0..2500).map(|index| format!("p-partition-{index}")));
    names.sort();
    let names: Vec<String> = names.iter().map(|name| format!("persistent://acme/orders/{name}")).collect();
    let ids: Vec<_> = (0..6).map(|_| fixture.start(Get, ORDERS, "")).collect();
    assert_eq!(fixture.api.pending(), 6);
    while fixture.api.pending() > 0 {
        fixture.advance(Duration::ZERO);
    }
    for id in ids {
        assert_eq!(fixture.response_to(id).unwrap().json(), json!(names));
    }
}

#[test]
fn a_subscription_creates_no_topic_beyond_a_limit_or_for_a_request_that_is_refused() {
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.rejected(Put, &format!("{ORDERS}/a/subscription/s"), r#"{"ledgerId":"x"}"#).0, 400);
    fixture.ok(Put, &format!("{ORDERS}/p/partitions"), "1");
    assert_eq!(fixture.rejected(Put, &format!("{ORDERS}/p-partition-1/subscription/s"), "").0, 412);
    fixture.ok(Put, &format!("{ORDERS}/p/subscription/s"), "");
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/maxTopicsPerNamespace", "1");
    assert_eq!(fixture.rejected(Put, &format!("{ORDERS}/b/subscription/s"), "").0, 412);
    assert_eq!(fixture.get(ORDERS), json!(["persistent://acme/orders/p-partition-0"]));
}

#[test]
fn any_node_creates_inspects_trims_and_deletes_all_partitions() {
    let mut cluster = TestCluster::of(3, 1);
    for (bundle, node) in [(0, 1), (1, 2), (2, 3), (3, 3)] {
        cluster.assign(bundle, node, 1);
    }
    let creation = r#"{"allowAutoTopicCreation":true,"topicType":"partitioned","defaultNumPartitions":8}"#;
    cluster.ok(1, Post, "/admin/v2/namespaces/acme/orders/autoTopicCreation", creation);
    for node in 1..=3 {
        cluster.ok(node, Put, &format!("{ORDERS}/t/subscription/s"), "");
        let info = cluster.ok(node, Get, &format!("{ORDERS}/t/internal-info"), "").json();
        let partitions = info["partitions"].as_object().unwrap().values();
        assert_eq!(partitions.filter(|one| one["cursors"]["s"].is_object()).count(), 8);
        let backlog = cluster.ok(node, Get, &format!("{ORDERS}/t/backlog"), "").json();
        assert_eq!(backlog["cursorDetails"]["s"]["cursorBacklog"], 0);
        for (method, rest) in [(Post, "trim"), (Delete, "truncate"), (Delete, "partitions")] {
            cluster.ok(node, method, &format!("{ORDERS}/t/{rest}"), "");
        }
    }
}

#[test]
fn offloading_without_a_store_and_shadows_are_refused_and_read_as_unset() {
    let mut fixture = Fixture::seeded();
    assert_eq!(fixture.rejected(Get, &format!("{ORDERS}/t/offload"), "").0, 404);
    fixture.ok(Put, &format!("{ORDERS}/t"), "");
    for (rest, body, words) in [("t/offload", "", "no object store"), ("t/shadowTopics", r#"["u"]"#, "Meridian has no")]
    {
        let (status, reason) = fixture.rejected(Put, &format!("{ORDERS}/{rest}"), body);
        assert!(status == 412 && reason.contains(words), "{rest}: {status} {reason}");
    }
    assert_eq!(fixture.get(&format!("{ORDERS}/t/offload"))["status"], "NOT_RUN");
    assert_eq!(fixture.ok(Get, &format!("{ORDERS}/t/shadowTopics"), "").body, "");
    fixture.ok(Delete, &format!("{ORDERS}/t/shadowTopics"), "");
}

#[test]
fn a_bare_plus_in_the_name_of_a_subscription_is_a_plus_as_the_go_client_means_it() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{ORDERS}/t/subscription/a+b"), "");
    assert_eq!(fixture.get(&format!("{ORDERS}/t/subscriptions")), json!(["a+b"]));
}

#[test]
fn the_limit_of_subscriptions_holds_for_operators_too() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Post, "/admin/v2/namespaces/acme/orders/maxSubscriptionsPerTopic", "1");
    fixture.ok(Put, &format!("{ORDERS}/t/subscription/a"), "");
    let (status, reason) = fixture.rejected(Put, &format!("{ORDERS}/t/subscription/b"), "");
    assert!(status == 412 && reason.contains("limit of 1 subscriptions"), "{status} {reason}");
}

#[test]
fn a_name_with_a_plus_is_reached_while_none_with_a_space_exists() {
    let mut fixture = Fixture::seeded();
    let ambiguous = format!("{ORDERS}/a+b/subscription/c%2Bd");
    let list = format!("{ORDERS}/a+b/subscriptions");
    for name in ["c%252Bd", "c%2520d"] {
        fixture.ok(Put, &format!("{ORDERS}/a%2Bb/subscription/{name}"), "");
    }
    fixture.ok(Delete, &ambiguous, "");
    assert_eq!(fixture.get(&list), json!(["c+d"]));
    fixture.ok(Post, &format!("{ambiguous}/skip_all"), "");
    fixture.ok(Post, &format!("{ORDERS}/a+b/permissions/guest"), r#"["consume"]"#);
    fixture.set_role(Some("guest"));
    assert_eq!(fixture.get(&list), json!(["c+d"]));
    fixture.set_role(Some("stranger"));
    let (status, reason) = fixture.rejected(Get, &list, "");
    assert!(status == 403 && !reason.contains("a+b"), "{status} {reason}");
    fixture.set_role(Some("super"));
    fixture.ok(Put, &format!("{ORDERS}/a%20b"), "");
    assert_eq!(fixture.get(&list), json!([]));
    fixture.set_role(Some("guest"));
    assert_eq!(fixture.rejected(Get, &list, "").0, 403, "the grant is for the other topic");
}

#[test]
fn a_reset_without_a_position_is_rejected() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{ORDERS}/t/subscription/s"), "");
    for body in ["", "null", "{}"] {
        let (status, reason) = fixture.rejected(Post, &format!("{ORDERS}/t/subscription/s/resetcursor"), body);
        assert!(status == 400 && reason.contains("ledgerId"), "'{body}': {status} {reason}");
    }
}
