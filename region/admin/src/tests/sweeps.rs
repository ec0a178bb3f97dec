//! Work on all topics of a namespace or of a bundle.

use super::bed::Bed;
use super::town::Town;
use crate::Method::{Delete, Get, Post, Put};
use crate::sweep::PORTION;
use base::TopicName;
use serde_json::json;
use std::time::Duration;
use tenancy::{Bundles, topic_hash};

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TP: &str = "/admin/v2/persistent/acme/orders/t";

#[test]
fn many_topics_are_worked_on_in_portions() {
    let mut bed = Bed::furnished();
    bed.ok(Put, &format!("{TP}/partitions"), &(PORTION + 1).to_string());
    bed.ok(Put, &format!("{TP}/subscription/s"), "");
    bed.ok(Put, &format!("{NS}/unload"), "");
    let in_two_turns = |bed: &mut Bed, method, rest: &str| {
        let id = bed.start(method, &format!("{NS}{rest}"), "");
        assert_eq!(bed.answer_to(id), None, "{rest}");
        bed.pass(Duration::ZERO);
        bed.answer_to(id).unwrap()
    };
    assert_eq!(in_two_turns(&mut bed, Post, "/unsubscribe/s").status, 204);
    assert_eq!(bed.get(&format!("{TP}/subscriptions")), json!([]));
    let all = in_two_turns(&mut bed, Get, "/0x00000000_0xffffffff/topicHashPositions").json();
    assert_eq!(all["topicHashPositions"].as_object().unwrap().len(), PORTION + 1);
    assert_eq!(in_two_turns(&mut bed, Delete, "?force=true").status, 204);
}

#[test]
fn work_on_a_bundle_reaches_its_topics_at_another_node_and_no_others() {
    let mut town = Town::of(3, 1);
    (0..4).for_each(|bundle| town.give(bundle, 2, 1));
    town.ok(2, Put, &format!("{TP}/partitions"), "8");
    town.ok(2, Put, &format!("{TP}/subscription/s"), "");
    let range = |index| Bundles::default().range_of(&TopicName::parse("acme/orders/t").unwrap().with_partition(index));
    town.ok(1, Post, &format!("{NS}/{}/unsubscribe/s", range(0)), "");
    for index in 0..8 {
        let left = town.ok(2, Get, &format!("{TP}-partition-{index}/subscriptions"), "").json();
        assert_eq!(left, if range(index) == range(0) { json!([]) } else { json!(["s"]) });
    }
    assert_eq!(town.ask(1, Post, &format!("{NS}/0x00000000_0x30000000/clearBacklog"), "").status, 412);
    assert_eq!(town.ask(1, Delete, &format!("{NS}/{}?force=true", range(0)), "").status, 307);
}

#[test]
fn a_bundle_shows_the_topics_that_are_asked_for_and_goes_when_it_is_empty() {
    let mut bed = Bed::furnished();
    bed.ok(Put, TP, "");
    let topic = TopicName::parse("acme/orders/t").unwrap();
    let bundle = format!("{NS}/{}", Bundles::default().range_of(&topic));
    let mut found = |query: &str| bed.get(&format!("{bundle}/topicHashPositions?{query}"))["topicHashPositions"].take();
    assert_eq!(found("topics=acme%252Forders%252Ft&topics=other"), json!({topic.to_string(): topic_hash(&topic)}));
    assert_eq!(found("topics=globex/events/t"), json!({}));
    assert_eq!(bed.refused(Delete, &bundle, "").0, 409);
    bed.ok(Delete, &format!("{bundle}?force=true"), "");
    bed.ok(Delete, TP, "");
    bed.ok(Delete, &bundle, "");
}
