//! Replicated topics that nobody uses, between two whole brokers.

use super::regions::{self, to_west, west};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use crate::io::{BrokerInput, RegionEvent};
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
fn regions() -> [Bed; 2] {
    let all = [(RegionName::parse("east").unwrap(), RegionId(1)), (west(), RegionId(2))];
    let mut beds = all.clone().map(|(region_name, region)| {
        let mut bed = Bed::new(crate::BrokerOptions { region_name, region, ..options() }, |policies| {
            policies.replication_clusters = all.iter().map(|(name, _)| name.clone()).collect();
            policies.inactive_topics = Some(InactiveTopics { delete_while_inactive: true, ..Default::default() });
            policies.subscription_expiration_minutes = Some(1);
        });
        for (name, number) in &all {
            bed.put(keys::cluster_key(name), &ClusterData { number: Some(*number), ..ClusterData::default() });
            if *number != region {
                bed.hear(BrokerInput::Region(RegionEvent::Up { region: name.clone() }));
            }
        }
        bed.connect(1);
        bed
    });
    beds[0].produce(1, named(1, "p"));
    beds[0].publish(1, 0, "a");
    assert_eq!(pass(&mut beds, 10), [true; 2]);
    beds
}

/// Where the topic exists after so many seconds.
fn pass(beds: &mut [Bed; 2], seconds: u32) -> [bool; 2] {
    for turn in 0..seconds as usize * 4 {
        let bed = &mut beds[turn % 2];
        bed.pass(Duration::from_millis(500));
        let from = bed.broker.core.options.region_name.clone();
        for (_, frame) in std::mem::take(&mut bed.sent) {
            beds[1 - turn % 2].hear(BrokerInput::Region(RegionEvent::Frame { from: from.clone(), frame }));
        }
    }
    beds.each_ref().map(|bed| bed.broker.core.directory.has_topic(&topic()))
}

/// What a new subscription in one region gets of a new producer in the other.
fn crosses(beds: &mut [Bed; 2], from: usize) -> Vec<String> {
    beds.iter_mut().for_each(|bed| bed.connect(2));
    beds[from].produce(2, named(7, "q"));
    beds[from].publish(2, 0, "b");
    assert_eq!(pass(beds, 10), [true; 2]);
    beds[1 - from].subscribe(2, earliest(8, SubType::Shared));
    beds[1 - from].flow(2, 10);
    beds[1 - from].said(2)
}

#[test]
fn a_topic_that_no_region_uses_goes_everywhere_and_comes_back_everywhere() {
    let mut beds = regions();
    beds[0].close(1);
    assert_eq!([175, 15, 900].map(|seconds| pass(&mut beds, seconds)), [[true; 2], [false; 2], [false; 2]]);
    assert_eq!(beds.each_ref().map(|bed| bed.alarms.len()), [1, 1], "deleted once: {:?}", beds[0].alarms);
    assert_eq!(crosses(&mut beds, 0), ["success 8", "message 1 at 0 b from east"]);
}

#[test]
fn a_topic_that_one_region_uses_stays_everywhere_and_resting_links_wake() {
    let mut beds = regions();
    assert_eq!(pass(&mut beds, 400), [true; 2]);
    assert_eq!(crosses(&mut beds, 1), ["success 8", "message 1 at 0 a", "message 1 at 1 b from west"]);
    assert!(beds.iter().all(|bed| bed.alarms.is_empty()));
}

#[test]
fn a_topic_stays_while_another_region_lacks_a_message_or_cannot_be_reached() {
    for is_reached in [true, false] {
        let [mut bed, _] = regions();
        bed.hear(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
        if is_reached {
            bed.hear(BrokerInput::Region(RegionEvent::Up { region: west() }));
            bed.publish(1, 1, "b");
        }
        bed.close(1);
        bed.pass(Duration::from_secs(900));
        assert!(bed.broker.core.directory.has_topic(&topic()), "idle I3");
    }
}

#[test]
fn a_replicated_subscription_does_not_expire() {
    let mut beds = regions();
    beds[0].subscribe(1, CommandSubscribe { replicate_subscription_state: Some(true), ..earliest(7, SubType::Shared) });
    beds[0].close(1);
    assert_eq!(pass(&mut beds, 400), [true; 2]);
    assert!(beds.iter().all(|bed| bed.alarms.is_empty()));
}

#[test]
fn what_another_region_lacks_is_offered_after_a_restart_without_a_client() {
    let mut bed = regions::bed();
    bed.publish(1, 0, "a");
    bed.restart();
    bed.hear(BrokerInput::Region(RegionEvent::Up { region: west() }));
    bed.sent.clear();
    bed.pass(Duration::from_secs(3));
    assert!(matches!(to_west(&mut bed)[..], [RegionFrame::Open { .. }, ..]));
}

#[test]
fn a_topic_is_sent_to_the_regions_that_it_chooses_and_its_namespace_allows() {
    let allowed = json!({ "replication_clusters": ["east", "west"], "allowed_clusters": ["east"] });
    let chosen = json!({ "replicationClusters": ["east"] });
    for (key, policies) in
        [(keys::namespace_key(topic().namespace()), allowed), (keys::topic_policies_key(&topic()), chosen)]
    {
        let [mut bed, _] = regions();
        bed.put(key, &json!({ "policies": policies }));
        bed.publish(1, 1, "b");
        let sent = to_west(&mut bed);
        assert!(matches!(sent[..], [RegionFrame::Close { .. }]), "{sent:?}");
    }
}
