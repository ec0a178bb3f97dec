//! Tests of inactive replicated topics, with two whole brokers.

use super::regions;
use super::regions::{to_west, west};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::io::{BrokerInput, RegionEvent};
use base::{RegionId, RegionName, TopicName};
use serde_json::json;
use std::time::Duration;
use tenancy::{ClusterData, InactiveTopics, keys};
use wire::pulsar::CommandSubscribe;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

/// Two regions whose topic has a message, and a producer on connection 1 of the first.
fn regions() -> [TestBroker; 2] {
    let all = [(RegionName::parse("east").unwrap(), RegionId(1)), (west(), RegionId(2))];
    let mut beds = all.clone().map(|(region_name, region)| {
        let mut broker = TestBroker::new(context::BrokerOptions { region_name, region, ..options() }, |policies| {
            policies.replication_clusters = all.iter().map(|(name, _)| name.clone()).collect();
            policies.inactive_topics = Some(InactiveTopics { delete_while_inactive: true, ..Default::default() });
            policies.subscription_expiration_minutes = Some(1);
        });
        for (name, number) in &all {
            broker.put(keys::cluster_key(name), &ClusterData { number: Some(*number), ..ClusterData::default() });
            if *number != region {
                broker.handle(BrokerInput::Region(RegionEvent::Up { region: name.clone() }));
            }
        }
        broker.connect(1);
        broker
    });
    beds[0].produce(1, named(1, "p"));
    beds[0].publish(1, 0, "a");
    assert_eq!(pass(&mut beds, 10), [true; 2]);
    beds
}

/// Advances by `seconds` and returns in which regions the topic exists.
fn pass(beds: &mut [TestBroker; 2], seconds: u32) -> [bool; 2] {
    for turn in 0..seconds as usize * 4 {
        let broker = &mut beds[turn % 2];
        broker.advance(Duration::from_millis(500));
        let from = broker.broker.core.options.region_name.clone();
        for (_, frame) in std::mem::take(&mut broker.sent) {
            beds[1 - turn % 2].handle(BrokerInput::Region(RegionEvent::Frame { from: from.clone(), frame }));
        }
    }
    beds.each_ref().map(|broker| broker.broker.core.directory.has_topic(&topic()))
}

/// The messages that a new subscription in one region gets from a new producer in the other.
fn crosses(beds: &mut [TestBroker; 2], from: usize) -> Vec<String> {
    beds.iter_mut().for_each(|broker| broker.connect(2));
    beds[from].produce(2, named(7, "q"));
    beds[from].publish(2, 0, "b");
    assert_eq!(pass(beds, 10), [true; 2]);
    beds[1 - from].subscribe(2, earliest(8, SubType::Shared));
    beds[1 - from].flow(2, 10);
    beds[1 - from].lines(2)
}

#[test]
fn an_unused_topic_is_deleted_and_recreated_in_all_regions() {
    let mut beds = regions();
    beds[0].close(1);
    assert_eq!([175, 15, 900].map(|seconds| pass(&mut beds, seconds)), [[true; 2], [false; 2], [false; 2]]);
    assert_eq!(beds.each_ref().map(|broker| broker.alarms.len()), [1, 1], "deleted once: {:?}", beds[0].alarms);
    assert_eq!(crosses(&mut beds, 0), ["success 8", "message 1 at 0 b from east"]);
}

#[test]
fn a_topic_used_in_one_region_is_kept_everywhere_and_suspended_links_resume() {
    let mut beds = regions();
    assert_eq!(pass(&mut beds, 400), [true; 2]);
    assert_eq!(crosses(&mut beds, 1), ["success 8", "message 1 at 0 a", "message 1 at 1 b from west"]);
    assert!(beds.iter().all(|broker| broker.alarms.is_empty()));
}

#[test]
fn a_topic_stays_while_another_region_lacks_a_message_or_cannot_be_reached() {
    for is_reached in [true, false] {
        let [mut broker, _] = regions();
        broker.handle(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
        if is_reached {
            broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
            broker.publish(1, 1, "b");
        }
        broker.close(1);
        broker.advance(Duration::from_secs(900));
        assert!(broker.broker.core.directory.has_topic(&topic()), "idle I3");
    }
}

#[test]
fn a_replicated_subscription_does_not_expire() {
    let mut beds = regions();
    beds[0].subscribe(1, CommandSubscribe { replicate_subscription_state: Some(true), ..earliest(7, SubType::Shared) });
    beds[0].close(1);
    assert_eq!(pass(&mut beds, 400), [true; 2]);
    assert!(beds.iter().all(|broker| broker.alarms.is_empty()));
}

#[test]
fn replication_resumes_after_a_restart_without_a_client() {
    let mut broker = regions::fixture();
    broker.publish(1, 0, "a");
    broker.restart();
    broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
    broker.sent.clear();
    broker.advance(Duration::from_secs(3));
    assert!(matches!(to_west(&mut broker)[..], [RegionFrame::Open { .. }, ..]));
}

#[test]
fn a_topic_is_sent_to_the_regions_that_it_chooses_and_its_namespace_allows() {
    let allowed = json!({ "replication_clusters": ["east", "west"], "allowed_clusters": ["east"] });
    let chosen = json!({ "replicationClusters": ["east"] });
    for (key, policies) in
        [(keys::namespace_key(topic().namespace()), allowed), (keys::topic_policies_key(&topic()), chosen)]
    {
        let [mut broker, _] = regions();
        broker.put(key, &json!({ "policies": policies }));
        broker.publish(1, 1, "b");
        let sent = to_west(&mut broker);
        assert!(matches!(sent[..], [RegionFrame::Close { .. }]), "{sent:?}");
    }
}
