//! Tests of operations on all topics of a namespace or bundle.

use super::fixture::Fixture;
use super::multi_node::TestCluster;
use crate::Method::{Delete, Get, Post, Put};
use crate::namespaces::sweep::BATCH_TOPICS;
use base::TopicName;
use serde_json::json;
use std::time::Duration;
use tenancy::{Bundles, topic_hash};

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TP: &str = "/admin/v2/persistent/acme/orders/t";

#[test]
fn many_topics_are_processed_in_batches() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &format!("{TP}/partitions"), &(BATCH_TOPICS + 1).to_string());
    fixture.ok(Put, &format!("{TP}/subscription/s"), "");
    fixture.ok(Put, &format!("{NS}/unload"), "");
    let in_two_steps = |fixture: &mut Fixture, method, rest: &str| {
        let id = fixture.start(method, &format!("{NS}{rest}"), "");
        assert_eq!(fixture.response_to(id), None, "{rest}");
        fixture.advance(Duration::ZERO);
        fixture.response_to(id).unwrap()
    };
    assert_eq!(in_two_steps(&mut fixture, Post, "/unsubscribe/s").status, 204);
    assert_eq!(fixture.get(&format!("{TP}/subscriptions")), json!([]));
    let all = in_two_steps(&mut fixture, Get, "/0x00000000_0xffffffff/topicHashPositions").json();
    assert_eq!(all["topicHashPositions"].as_object().unwrap().len(), BATCH_TOPICS + 1);
    assert_eq!(in_two_steps(&mut fixture, Delete, "?force=true").status, 204);
}

#[test]
fn work_on_a_bundle_reaches_its_topics_at_another_node_and_no_others() {
    let mut cluster = TestCluster::of(3, 1);
    (0..4).for_each(|bundle| cluster.assign(bundle, 2, 1));
    cluster.ok(2, Put, &format!("{TP}/partitions"), "8");
    cluster.ok(2, Put, &format!("{TP}/subscription/s"), "");
    let range = |index| Bundles::default().range_of(&TopicName::parse("acme/orders/t").unwrap().with_partition(index));
    cluster.ok(1, Post, &format!("{NS}/{}/unsubscribe/s", range(0)), "");
    for index in 0..8 {
        let left = cluster.ok(2, Get, &format!("{TP}-partition-{index}/subscriptions"), "").json();
        assert_eq!(left, if range(index) == range(0) { json!([]) } else { json!(["s"]) });
    }
    assert_eq!(cluster.exec(1, Post, &format!("{NS}/0x00000000_0x30000000/clearBacklog"), "").status, 412);
    assert_eq!(cluster.exec(1, Delete, &format!("{NS}/{}?force=true", range(0)), "").status, 307);
}

#[test]
fn a_bundle_lists_requested_topics_and_is_deletable_when_empty() {
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, TP, "");
    let topic = TopicName::parse("acme/orders/t").unwrap();
    let bundle = format!("{NS}/{}", Bundles::default().range_of(&topic));
    let mut found =
        |query: &str| fixture.get(&format!("{bundle}/topicHashPositions?{query}"))["topicHashPositions"].take();
    assert_eq!(found("topics=acme%252Forders%252Ft&topics=other"), json!({topic.to_string(): topic_hash(&topic)}));
    assert_eq!(found("topics=globex/events/t"), json!({}));
    assert_eq!(fixture.rejected(Delete, &bundle, "").0, 409);
    fixture.ok(Delete, &format!("{bundle}?force=true"), "");
    fixture.ok(Delete, TP, "");
    fixture.ok(Delete, &bundle, "");
}

#[test]
fn a_namespace_without_traffic_has_no_hot_bundle() {
    let mut fixture = Fixture::seeded();
    for action in ["unload", "split"] {
        let (status, reason) = fixture.rejected(Put, &format!("{NS}/HOT/{action}"), "");
        assert!(status == 412 && reason.contains("carries any traffic"), "{status} {reason}");
    }
}
