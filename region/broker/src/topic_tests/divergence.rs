//! Tests of divergence: every topic state converges between two regions, or is reported until its remedy is applied.

use super::primary;
use super::replicated::{EAST, Regions, WEST, region};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::{AdminCommand, AdminReply, Force, StartAt, TopicOp, TopicScope};
use base::TopicName;
use meta_api::Write;
use parity::{GeoStatus, RegionConnection, StatusBuilder};
use serde_json::json;
use std::time::Duration;
use tenancy::{PartitionedRecord, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe};

fn name(local: &str) -> TopicName {
    TopicName::parse(&format!("persistent://acme/orders/{local}")).unwrap()
}

/// What `geo status` reports in a region whose connection is up.
fn status(regions: &mut Regions, at: usize) -> GeoStatus {
    let broker = &mut regions.brokers[at];
    let mut surveyor = StatusBuilder::new(broker.now.wall_ms, 10);
    surveyor.add_region(&region(1 - at), RegionConnection { is_up: true, ..RegionConnection::default() });
    let mut from = None;
    loop {
        let replies = broker.command(AdminCommand::Survey { from, scope: TopicScope::Region });
        let [AdminReply::Survey { list, next }] = &replies[..] else { panic!("{replies:?}") };
        assert!(list.len() <= crate::replication::lag::PAGE_SIZE, "survey I1");
        for (topic, state) in list {
            match state {
                Ok(links) => surveyor.add_topic(topic, links.clone()),
                Err(code) => surveyor.add_uncounted(topic, *code),
            }
        }
        from = next.clone();
        if from.is_none() {
            return surveyor.finish(&region(at), 0, Vec::new());
        }
    }
}

/// Why a topic blocks a switchover to the other region.
fn blocker(regions: &mut Regions, at: usize, local: &str) -> Option<String> {
    let replies = regions.brokers[at].command(AdminCommand::Topic { topic: name(local), op: TopicOp::Drain });
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    drain.blockers.get(&region(1 - at)).cloned()
}

#[track_caller]
fn assert_reported(regions: &mut Regions, at: usize, local: &str, text: &str) {
    let survey = status(regions, at);
    let advice = survey.regions[region(1 - at).as_str()].advice.clone().unwrap_or_default();
    assert!(!survey.is_healthy() && advice.contains(text), "replicas I1: {survey:?}");
    assert!(blocker(regions, at, local).is_some_and(|reason| reason.contains(text)));
}

#[track_caller]
fn assert_converged(regions: &mut Regions) {
    for at in [EAST, WEST] {
        let survey = status(regions, at);
        assert!(survey.is_healthy() && survey.is_complete() && survey.only_here.lag.is_zero(), "{survey:?}");
    }
}

/// Long enough for a refused link to be opened again.
fn retry(regions: &mut Regions) {
    (0..30).for_each(|_| regions.settle());
}

fn publish(broker: &mut TestBroker, conn: u64, local: &str, text: &str) {
    broker.connect(conn);
    broker.produce(conn, CommandProducer { topic: name(local).to_string(), ..named(0, "q") });
    broker.publish(conn, 0, text);
    broker.close(conn);
}

fn read(regions: &mut Regions, at: usize, conn: u64, local: &str) -> Vec<String> {
    let broker = &mut regions.brokers[at];
    broker.connect(conn);
    broker.subscribe(conn, CommandSubscribe { topic: name(local).to_string(), ..earliest(0, SubType::Shared) });
    broker.flow(conn, 100);
    regions.texts(at, conn)
}

fn delete(broker: &mut TestBroker, local: &str) {
    let replies = broker.command(AdminCommand::Topic { topic: name(local), op: TopicOp::Delete { force: Force::Yes } });
    assert!(matches!(replies[..], [AdminReply::Done]), "{replies:?}");
}

fn partition(broker: &mut TestBroker, local: &str, partitions: u32) {
    broker.put(keys::partitioned_key(&name(local)), &PartitionedRecord { partitions, ..PartitionedRecord::default() });
}

fn partitions(regions: &Regions, local: &str) -> [Option<u32>; 2] {
    regions.brokers.each_ref().map(|broker| broker.broker.core().directory.partitions(&name(local)))
}

fn replicate_topic(broker: &mut TestBroker, local: &str, regions: &[&str]) {
    broker.put(keys::topic_policies_key(&name(local)), &json!({ "policies": { "replicationClusters": regions } }));
}

#[test]
fn partitioned_here_and_plain_there_is_reported_in_both_and_the_remedy_keeps_the_messages() {
    let mut regions = Regions::new();
    regions.cut();
    partition(&mut regions.brokers[EAST], "p", 3);
    publish(&mut regions.brokers[EAST], 5, "p-partition-2", "e");
    publish(&mut regions.brokers[WEST], 5, "p", "w");
    regions.connect();
    regions.settle();
    let conflict = "partitioned in region east and non-partitioned in region west";
    assert_reported(&mut regions, EAST, "p-partition-2", conflict);
    assert_reported(&mut regions, WEST, "p", conflict);
    assert_eq!([EAST, WEST].map(|at| status(&mut regions, at).only_here.lag.messages), [1, 1]);
    assert!(!regions.brokers[EAST].broker.core().directory.has_topic(&name("p")), "a name has one kind in a region");

    assert_eq!(read(&mut regions, WEST, 6, "p"), ["w"]);
    delete(&mut regions.brokers[WEST], "p");
    retry(&mut regions);
    assert_eq!(partitions(&regions, "p"), [Some(3); 2]);
    assert_eq!(read(&mut regions, WEST, 7, "p-partition-2"), ["e"]);
    assert_converged(&mut regions);
}

#[test]
fn both_kinds_under_one_name_are_reported_until_the_plain_topic_is_deleted() {
    let mut regions = Regions::new();
    // The state that a link of an older version left behind.
    partition(&mut regions.brokers[EAST], "t", 2);
    assert_reported(&mut regions, EAST, "t", "both a partitioned and a non-partitioned topic");
    regions.brokers.iter_mut().for_each(|broker| delete(broker, "t"));
    publish(&mut regions.brokers[EAST], 5, "t-partition-0", "e");
    retry(&mut regions);
    assert_eq!(read(&mut regions, WEST, 6, "t-partition-0"), ["e"]);
    assert_eq!(partitions(&regions, "t"), [Some(2); 2]);
    assert_converged(&mut regions);
}

#[test]
fn a_topic_created_again_with_fewer_partitions_gets_those_of_the_other_region() {
    let mut regions = Regions::new();
    partition(&mut regions.brokers[EAST], "p", 3);
    regions.settle();
    regions.brokers[WEST].write(Write::Delete { key: keys::partitioned_key(&name("p")) });
    partition(&mut regions.brokers[WEST], "p", 1);
    publish(&mut regions.brokers[EAST], 5, "p-partition-2", "e");
    regions.settle();
    assert_eq!(partitions(&regions, "p"), [Some(3); 2]);
    assert_converged(&mut regions);
}

#[test]
fn termination_in_one_region_is_reported_in_both_and_messages_still_reach_it() {
    let mut regions = Regions::new();
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.brokers[EAST].topic_op(TopicOp::Terminate);
    regions.settle();
    for at in [EAST, WEST] {
        assert_reported(&mut regions, at, "t", "terminated in region east and accepts producers in region west");
    }
    regions.publish(WEST, &["late"]);
    assert_eq!(regions.texts(EAST, 2), ["late"]);

    regions.brokers[WEST].restart();
    regions.cut();
    regions.connect();
    retry(&mut regions);
    assert_reported(&mut regions, WEST, "t", "terminated in region east");
    regions.brokers[WEST].topic_op(TopicOp::Terminate);
    regions.settle();
    assert_converged(&mut regions);
}

#[test]
fn a_topic_deleted_in_one_region_is_reported_while_the_other_has_messages_in_it() {
    let mut regions = Regions::new();
    regions.consume(EAST, 2, SubType::Shared, false);
    delete(&mut regions.brokers[WEST], "t");
    retry(&mut regions);
    assert_converged(&mut regions);
    assert_eq!(status(&mut regions, EAST).regions["west"].deleted_there, 1);

    regions.publish(EAST, &["a", "b"]);
    assert_reported(&mut regions, EAST, "t", "deleted in region west and still has messages in region east");
    assert_eq!(status(&mut regions, EAST).only_here.lag.messages, 2);
    regions.brokers[WEST].topic_op(TopicOp::Create { properties: [].into() });
    regions.settle();
    assert_eq!(read(&mut regions, WEST, 5, "t"), ["a", "b"]);
    assert_converged(&mut regions);
}

pub(super) fn keyed(key: &str) -> wire::pulsar::MessageMetadata {
    wire::pulsar::MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() }
}

/// Publishes a value of a key in the east, and compacts the topic there until only its compacted log has the value.
fn compact_value(regions: &mut Regions, conn: u64, key: &str) {
    let east = &mut regions.brokers[EAST];
    east.connect(conn);
    east.produce(conn, named(1, "keys"));
    east.send(conn, 0, wire::pulsar::MessageMetadata { publish_time: east.now.wall_ms, ..keyed(key) }, b"v");
    east.close(conn);
    east.topic_op(TopicOp::Compact);
    (0..80).for_each(|_| regions.settle());
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    for _ in 0..3 {
        retry(regions);
        regions.brokers[EAST].topic_op(TopicOp::Log(api::log_command::LogOp::Trim));
    }
    let replies = regions.brokers[EAST].topic_op(TopicOp::InternalStats);
    let is_freed = matches!(&replies[..], [AdminReply::Internal(stats)] if stats.number_of_entries == 0);
    assert!(is_freed, "{replies:?} {:?} {:?}", status(regions, EAST), regions.brokers[EAST].alarms);
}

/// The regions that the east names to `geo verify` as lacking its compacted values.
fn lacking_compacted(regions: &mut Regions) -> Vec<base::RegionName> {
    let mut check = parity::LogCheck::new(vec![region(EAST), region(WEST)]);
    while check.result().is_none() {
        for query in check.requests() {
            let replies = regions.brokers[query.region].topic_op(TopicOp::Digest(Box::new(query.request)));
            let [AdminReply::Digest(page)] = &replies[..] else { panic!("{replies:?}") };
            check.handle_response(query.region, Some((**page).clone()));
        }
        regions.settle();
    }
    check.result().unwrap().lacking_compacted.iter().map(|(lacking, _)| lacking.clone()).collect()
}

/// Deletes a region's replica and creates it again.
fn replace_replica(regions: &mut Regions, at: usize) {
    regions.cut();
    delete(&mut regions.brokers[at], "t");
    regions.brokers[at].topic_op(TopicOp::Create { properties: [].into() });
    regions.connect();
}

#[test]
fn an_added_or_replaced_region_gets_the_compacted_values_before_the_ledgers() {
    for (is_added, is_interrupted) in [(true, false), (true, true), (false, false)] {
        let mut regions = Regions::new();
        if is_added {
            regions.brokers.iter_mut().for_each(|broker| replicate_topic(broker, "t", &["east"]));
            regions.settle();
        }
        compact_value(&mut regions, 5, "k");
        compact_value(&mut regions, 6, "other");
        publish(&mut regions.brokers[EAST], 7, "t", "later");
        regions.settle();
        regions.hold_entries = is_interrupted;
        if is_added {
            regions.brokers.iter_mut().for_each(|broker| replicate_topic(broker, "t", &["east", "west"]));
        } else {
            replace_replica(&mut regions, WEST);
        }
        if is_interrupted {
            regions.settle();
            assert!(
                matches!(&regions.brokers[EAST].topic_op(TopicOp::Drain)[..], [AdminReply::Drain(drain)] if drain.behind[&region(WEST)].0 == 3)
            );
            regions.cut();
            regions.brokers[EAST].restart();
            regions.hold_entries = false;
            regions.connect();
        }
        (0..10).for_each(|_| regions.settle());
        assert_eq!(read(&mut regions, WEST, 5, "t"), ["v", "v", "later"], "{is_added} {is_interrupted}");
        assert_converged(&mut regions);
        assert!(lacking_compacted(&mut regions).is_empty());
    }
}

#[test]
fn a_replaced_region_that_lacks_its_own_compacted_values_is_reported_until_they_are_published_again() {
    let mut regions = Regions::new();
    regions.brokers[WEST].send(1, 0, keyed("k"), b"v");
    regions.settle();
    compact_value(&mut regions, 5, "other");
    assert_converged(&mut regions);
    replace_replica(&mut regions, WEST);
    retry(&mut regions);
    assert_reported(&mut regions, EAST, "t", "region west has not received the values that region east had compacted");
    assert_eq!(lacking_compacted(&mut regions), [region(WEST)], "values I2");

    compact_value(&mut regions, 6, "k");
    compact_value(&mut regions, 7, "other");
    assert_converged(&mut regions);
    assert!(lacking_compacted(&mut regions).is_empty());
}

#[test]
fn a_topic_deleted_in_one_region_is_reported_while_the_other_has_only_compacted_values() {
    let mut regions = Regions::new();
    compact_value(&mut regions, 5, "k");
    delete(&mut regions.brokers[WEST], "t");
    retry(&mut regions);
    assert_reported(&mut regions, EAST, "t", "deleted in region west and still has messages in region east");
}

#[test]
fn a_topic_deleted_everywhere_and_created_again_in_one_region_is_reported() {
    let mut regions = Regions::new();
    regions.brokers.iter_mut().for_each(|broker| delete(broker, "t"));
    regions.settle();
    regions.consume(EAST, 2, SubType::Shared, false);
    publish(&mut regions.brokers[EAST], 5, "t", "new");
    regions.settle();
    assert_reported(&mut regions, EAST, "t", "deleted in region west");
}

#[test]
fn messages_from_before_a_topic_was_created_again_are_reported_until_they_are_consumed() {
    let mut regions = Regions::new();
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(WEST, &["old"]);
    delete(&mut regions.brokers[WEST], "t");
    publish(&mut regions.brokers[WEST], 5, "t", "new");
    retry(&mut regions);
    assert_eq!(regions.texts(EAST, 2), ["old", "new"]);
    assert_reported(&mut regions, EAST, "t", "deleted and created again in region west");

    regions.brokers[WEST].restart();
    regions.cut();
    regions.connect();
    retry(&mut regions);
    assert_eq!(status(&mut regions, EAST).only_here.lag.messages, 1, "west remembers it across a restart");
    regions.brokers[EAST].ack(2, &[0], None);
    assert_converged(&mut regions);
}

#[test]
fn a_trim_that_is_not_committed_yet_is_taken_neither_for_a_deletion_nor_for_an_old_disk() {
    let mut regions = Regions::new();
    regions.consume(WEST, 2, SubType::Shared, false);
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(EAST, &["a", "b"]);
    regions.brokers[EAST].advance(Duration::from_secs(60)); // For a checkpoint, which trimming waits for.
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    assert_eq!(regions.consume(EAST, 3, SubType::Shared, false), ["a", "b"]);
    regions.brokers[EAST].ack(3, &[0], None);
    regions.brokers[EAST].advance(Duration::from_secs(60));
    regions.brokers[EAST].hold_meta = true;
    regions.brokers[EAST].ack(3, &[1], None);
    regions.settle();
    assert!(!regions.brokers[EAST].held_meta.is_empty(), "the trim waits for its commit");
    regions.cut();
    regions.connect();
    regions.settle();
    regions.brokers[EAST].release_meta();
    assert_converged(&mut regions);
    assert_eq!(regions.brokers[EAST].alarms, [""; 0]);
}

#[test]
fn a_subscription_deleted_only_in_the_standby_is_reported_and_keeps_its_backlog_when_created_again() {
    let mut regions = primary::regions();
    primary::set_primary(&mut regions, EAST, EAST);
    regions.consume(EAST, 2, SubType::Shared, true);
    regions.publish(EAST, &["a", "b", "c"]);
    regions.brokers[EAST].ack(2, &[0], None);
    regions.brokers[EAST].close(2);
    regions.settle();
    regions.delete(WEST);
    regions.settle();
    assert_reported(&mut regions, EAST, "t", "subscription s was deleted in region west");
    regions.cut();
    regions.brokers[EAST].restart();
    regions.connect();
    regions.brokers[EAST].topic_op(TopicOp::Stats);
    retry(&mut regions);
    assert_reported(&mut regions, EAST, "t", "subscription s was deleted in region west");

    regions.create(WEST, StartAt::Latest);
    retry(&mut regions);
    assert_converged(&mut regions);
    assert_eq!((regions.backlog(EAST), regions.backlog(WEST)), (2, 2), "lifecycle I3");
    regions.delete(WEST);
    regions.settle();
    regions.delete(EAST);
    assert_converged(&mut regions);
}

#[test]
fn a_topic_whose_policy_excludes_a_region_blocks_a_move_there_while_it_has_messages() {
    let mut regions = Regions::new();
    regions.consume(EAST, 2, SubType::Shared, false);
    replicate_topic(&mut regions.brokers[EAST], "t", &["east"]);
    regions.settle();
    assert_eq!(blocker(&mut regions, EAST, "t"), None);
    regions.publish(EAST, &["a"]);
    assert!(blocker(&mut regions, EAST, "t").unwrap().contains("does not replicate it to region west"));
    let survey = status(&mut regions, EAST);
    assert_eq!((survey.is_healthy(), survey.only_here.unreplicated_topics), (true, 1));
}

#[test]
fn a_topic_replicated_by_its_own_policy_alone_is_reported_until_both_regions_agree() {
    let mut regions = Regions::new();
    for (at, broker) in regions.brokers.iter_mut().enumerate() {
        broker.set_policies(|policies| policies.replication_clusters = [region(at)].into());
        broker.sent.clear();
    }
    partition(&mut regions.brokers[EAST], "p", 3);
    replicate_topic(&mut regions.brokers[EAST], "p", &["east", "west"]);
    publish(&mut regions.brokers[EAST], 5, "p-partition-2", "e");
    retry(&mut regions);
    let survey = status(&mut regions, EAST);
    let advice = survey.regions["west"].advice.clone().unwrap_or_default();
    assert!(advice.contains("set-replication-clusters") && survey.only_here.lag.messages == 1, "{survey:?}");

    partition(&mut regions.brokers[WEST], "p", 1);
    replicate_topic(&mut regions.brokers[WEST], "p", &["east", "west"]);
    retry(&mut regions);
    assert_eq!(read(&mut regions, WEST, 6, "p-partition-2"), ["e"]);
    partition(&mut regions.brokers[EAST], "p", 5);
    regions.settle();
    assert_eq!(partitions(&regions, "p"), [Some(5); 2]);
    assert_converged(&mut regions);
}

#[test]
fn a_topic_that_is_not_loaded_is_unknown_and_the_survey_loads_it() {
    let mut regions = Regions::new();
    regions.cut();
    regions.publish(EAST, &["a"]);
    retry(&mut regions);
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    let survey = status(&mut regions, EAST);
    assert_eq!((survey.unknown.first.as_deref(), survey.is_healthy()), (Some(TOPIC), false), "survey I2");
    regions.settle();
    let survey = status(&mut regions, EAST);
    assert_eq!((survey.unknown.topics(), survey.only_here.lag.messages), (0, 1));
}

#[test]
fn a_survey_counts_each_topic_once_across_pages() {
    let mut regions = Regions::new();
    let topics = 2 * crate::replication::lag::PAGE_SIZE + 7;
    (0..topics).for_each(|at| regions.brokers[EAST].put(keys::topic_key(&name(&format!("u{at}"))), &json!({})));
    let survey = status(&mut regions, EAST);
    assert_eq!((survey.unknown.unloaded, survey.regions["west"].topics), (topics as u64, 1));
}
