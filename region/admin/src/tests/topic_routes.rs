//! Long listings, topics that are created on demand, and what is not offered.

use super::bed::Bed;
use super::town::Town;
use crate::Method::{Delete, Get, Post, Put};
use serde_json::json;
use std::time::Duration;

const ORDERS: &str = "/admin/v2/persistent/acme/orders";

#[test]
fn long_listings_come_in_portions_sorted_and_to_all_who_ask_at_once() {
    let mut bed = Bed::furnished();
    bed.ok(Put, &format!("{ORDERS}/p/partitions"), "2500");
    let mut names: Vec<String> = (0..120).map(|number| format!("t{number}")).collect();
    for name in names.iter().map(String::as_str).chain(["p-partition-7", "__change_events"]) {
        bed.ok(Put, &format!("{ORDERS}/{name}"), "");
    }
    names.extend((0..2500).map(|index| format!("p-partition-{index}")));
    names.sort();
    let names: Vec<String> = names.iter().map(|name| format!("persistent://acme/orders/{name}")).collect();
    let asked: Vec<_> = (0..6).map(|_| bed.start(Get, ORDERS, "")).collect();
    assert_eq!(bed.api.pending(), 6);
    while bed.api.pending() > 0 {
        bed.pass(Duration::ZERO);
    }
    for id in asked {
        assert_eq!(bed.answer_to(id).unwrap().json(), json!(names));
    }
}

#[test]
fn a_subscription_creates_no_topic_beyond_a_limit_or_for_a_request_that_is_refused() {
    let mut bed = Bed::furnished();
    assert_eq!(bed.refused(Put, &format!("{ORDERS}/a/subscription/s"), r#"{"ledgerId":"x"}"#).0, 400);
    bed.ok(Put, &format!("{ORDERS}/p/partitions"), "1");
    assert_eq!(bed.refused(Put, &format!("{ORDERS}/p-partition-1/subscription/s"), "").0, 412);
    bed.ok(Put, &format!("{ORDERS}/p/subscription/s"), "");
    bed.ok(Post, "/admin/v2/namespaces/acme/orders/maxTopicsPerNamespace", "1");
    assert_eq!(bed.refused(Put, &format!("{ORDERS}/b/subscription/s"), "").0, 412);
    assert_eq!(bed.get(ORDERS), json!(["persistent://acme/orders/p-partition-0"]));
}

#[test]
fn any_node_creates_looks_into_shortens_and_deletes_partitions_of_all() {
    let mut town = Town::of(3, 1);
    for (bundle, node) in [(0, 1), (1, 2), (2, 3), (3, 3)] {
        town.give(bundle, node, 1);
    }
    let creation = r#"{"allowAutoTopicCreation":true,"topicType":"partitioned","defaultNumPartitions":8}"#;
    town.ok(1, Post, "/admin/v2/namespaces/acme/orders/autoTopicCreation", creation);
    for node in 1..=3 {
        town.ok(node, Put, &format!("{ORDERS}/t/subscription/s"), "");
        let info = town.ok(node, Get, &format!("{ORDERS}/t/internal-info"), "").json();
        let partitions = info["partitions"].as_object().unwrap().values();
        assert_eq!(partitions.filter(|one| one["cursors"]["s"].is_object()).count(), 8);
        let backlog = town.ok(node, Get, &format!("{ORDERS}/t/backlog"), "").json();
        assert_eq!(backlog["cursorDetails"]["s"]["cursorBacklog"], 0);
        for (method, rest) in [(Post, "trim"), (Delete, "truncate"), (Delete, "partitions")] {
            town.ok(node, method, &format!("{ORDERS}/t/{rest}"), "");
        }
    }
}

#[test]
fn offloading_and_shadows_are_refused_and_read_as_unset() {
    let mut bed = Bed::furnished();
    assert_eq!(bed.refused(Get, &format!("{ORDERS}/t/offload"), "").0, 404);
    bed.ok(Put, &format!("{ORDERS}/t"), "");
    for (rest, body) in [("t/offload", ""), ("t/shadowTopics", r#"["u"]"#)] {
        let (status, reason) = bed.refused(Put, &format!("{ORDERS}/{rest}"), body);
        assert!(status == 412 && reason.contains("Meridian has no"), "{rest}: {status} {reason}");
    }
    assert_eq!(bed.get(&format!("{ORDERS}/t/offload"))["status"], "NOT_RUN");
    assert_eq!(bed.ok(Get, &format!("{ORDERS}/t/shadowTopics"), "").body, "");
    bed.ok(Delete, &format!("{ORDERS}/t/shadowTopics"), "");
}

#[test]
fn a_bare_plus_in_the_name_of_a_subscription_is_a_plus_as_the_go_client_means_it() {
    let mut bed = Bed::furnished();
    bed.ok(Put, &format!("{ORDERS}/t/subscription/a+b"), "");
    assert_eq!(bed.get(&format!("{ORDERS}/t/subscriptions")), json!(["a+b"]));
}

#[test]
fn the_limit_of_subscriptions_holds_for_operators_too() {
    let mut bed = Bed::furnished();
    bed.ok(Post, "/admin/v2/namespaces/acme/orders/maxSubscriptionsPerTopic", "1");
    bed.ok(Put, &format!("{ORDERS}/t/subscription/a"), "");
    let (status, reason) = bed.refused(Put, &format!("{ORDERS}/t/subscription/b"), "");
    assert!(status == 412 && reason.contains("limit of 1 subscriptions"), "{status} {reason}");
}

#[test]
fn a_name_with_a_plus_is_reached_while_none_with_a_space_exists() {
    let mut bed = Bed::furnished();
    let (doubtful, list) = (format!("{ORDERS}/a+b/subscription/c%2Bd"), format!("{ORDERS}/a+b/subscriptions"));
    for name in ["c%252Bd", "c%2520d"] {
        bed.ok(Put, &format!("{ORDERS}/a%2Bb/subscription/{name}"), "");
    }
    bed.ok(Delete, &doubtful, "");
    assert_eq!(bed.get(&list), json!(["c+d"]));
    bed.ok(Post, &format!("{doubtful}/skip_all"), "");
    bed.ok(Post, &format!("{ORDERS}/a+b/permissions/guest"), r#"["consume"]"#);
    bed.become_role(Some("guest"));
    assert_eq!(bed.get(&list), json!(["c+d"]));
    bed.become_role(Some("stranger"));
    let (status, reason) = bed.refused(Get, &list, "");
    assert!(status == 403 && !reason.contains("a+b"), "{status} {reason}");
    bed.become_role(Some("super"));
    bed.ok(Put, &format!("{ORDERS}/a%20b"), "");
    assert_eq!(bed.get(&list), json!([]));
    bed.become_role(Some("guest"));
    assert_eq!(bed.refused(Get, &list, "").0, 403, "the grant is for the other topic");
}

#[test]
fn a_reset_that_names_no_place_is_refused() {
    let mut bed = Bed::furnished();
    bed.ok(Put, &format!("{ORDERS}/t/subscription/s"), "");
    for body in ["", "null", "{}"] {
        let (status, reason) = bed.refused(Post, &format!("{ORDERS}/t/subscription/s/resetcursor"), body);
        assert!(status == 400 && reason.contains("ledgerId"), "'{body}': {status} {reason}");
    }
}
