//! Tests that replicated topics are evicted in all regions, and that a region's loss of data is noticed without a client.

use super::{is_evicted, log_version, metrics, topic};
use crate::fixture::clients::named;
use crate::topic_tests::copies::{connect_producer, copied, read};
use crate::topic_tests::mirror::run;
use crate::topic_tests::primary::{change_primary, namespace, start_switchover};
use crate::topic_tests::replicated::{EAST, Regions, WEST, region};
use api::admin_command::{ActiveTopicsRequest, AdminCommand, AdminReply, Force, TopicDrain, TopicOp, TopicScope};
use api::io::{BrokerInput, RegionEvent};
use parity::{TopicLink, Uncounted};
use tenancy::{PrimaryTransition, Retention};
use wire::pulsar::command_subscribe::SubType;
use wire::region::{RegionFrame, RegionMessage};

/// Closes all clients, and leaves no memory for idle topics in one region.
fn leave(regions: &mut Regions, short_of_memory: usize) {
    for broker in &mut regions.brokers {
        (1..=9).for_each(|conn| broker.close(conn));
    }
    regions.brokers[short_of_memory].broker.core.options.idle_topic_bytes_max = 0;
    regions.brokers[short_of_memory].broker.topics.eviction.review_now();
    run(regions, 6);
}

fn are_evicted(regions: &Regions) -> [bool; 2] {
    regions.brokers.each_ref().map(is_evicted)
}

fn versions(regions: &Regions) -> [u64; 2] {
    regions.brokers.each_ref().map(log_version)
}

/// A protected topic with two messages, which both regions have evicted.
fn evicted_copies() -> Regions {
    let mut regions = copied(|policies| policies.retention = Some(Retention::new(-1, -1)));
    regions.publish(EAST, &["a", "b"]);
    leave(&mut regions, EAST);
    assert_eq!(are_evicted(&regions), [true, true]);
    regions
}

fn drain(regions: &mut Regions, at: usize) -> TopicDrain {
    regions.brokers[at].replies();
    let mut replies = regions.brokers[at].topic_op(TopicOp::Drain);
    let Some(AdminReply::Drain(drain)) = replies.pop() else { panic!("{replies:?}") };
    *drain
}

fn survey(regions: &mut Regions, at: usize) -> Result<Vec<TopicLink>, Uncounted> {
    regions.brokers[at].replies();
    let mut replies = regions.brokers[at].command(AdminCommand::Survey { from: None, scope: TopicScope::Region });
    let Some(AdminReply::Survey { list, .. }) = replies.pop() else { panic!("{replies:?}") };
    list.into_iter().find(|(name, _)| *name == topic()).unwrap().1
}

/// The topics that a switchover from East would ask.
fn active_topics(regions: &mut Regions) -> Option<Vec<String>> {
    let east = &mut regions.brokers[EAST];
    let core = east.broker.core();
    let digest = core.listing_digest(&namespace());
    let request =
        ActiveTopicsRequest { shard: core.options.node, namespace: namespace(), target: region(WEST), digest };
    east.replies();
    let mut replies = east.command(AdminCommand::ActiveTopics(request));
    let Some(AdminReply::ActiveTopics(active)) = replies.pop() else { panic!("{replies:?}") };
    active.names.map(|names| names.into_iter().filter(|name| !name.starts_with("__")).collect())
}

fn restart(regions: &mut Regions, at: usize) {
    regions.cut();
    regions.brokers[at].restart();
    regions.connect();
    run(regions, 6);
}

fn publish_again(regions: &mut Regions, at: usize, text: &str) {
    regions.brokers[at].connect(1);
    regions.brokers[at].produce(1, named(1, "p"));
    regions.publish(at, &[text]);
}

#[test]
fn both_regions_evict_a_protected_topic_and_load_it_for_the_next_message() {
    let mut regions = evicted_copies();
    publish_again(&mut regions, EAST, "c");
    run(&mut regions, 6);
    assert_eq!(are_evicted(&regions), [false, false], "presence I3");
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c"]);
    assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()), "{:?}", regions.brokers[EAST].alarms);
}

#[test]
fn only_some_replicated_topics_stay_loaded_within_the_budget() {
    let mut regions = Regions::new();
    for number in 0..260 {
        let topic = base::TopicName::parse(&format!("{}-{number}", topic())).unwrap();
        let op = TopicOp::Create { properties: [].into() };
        regions.brokers[EAST].command(AdminCommand::Topic { topic, op });
    }
    let evicted = |regions: &Regions| regions.brokers.each_ref().map(|one| one.broker.stats(one.now).evicted_topics);
    run(&mut regions, 25);
    assert_eq!(evicted(&regions), [0, 0]);
    run(&mut regions, 15);
    assert!(matches!(evicted(&regions), [east, west] if east == west && (10..=20).contains(&east)));
}

#[test]
fn a_standby_waits_for_its_primary_and_a_reader_in_it_keeps_the_primary_loaded() {
    let mut regions = copied(|_| ());
    regions.publish(EAST, &["a"]);
    leave(&mut regions, WEST);
    assert_eq!(are_evicted(&regions), [false, false], "presence I2");

    let mut regions = evicted_copies();
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b"]);
    run(&mut regions, 6);
    assert_eq!(are_evicted(&regions), [false, false], "presence I3");
}

#[test]
fn restarts_surveys_and_a_switchover_load_no_evicted_topic() {
    let mut regions = evicted_copies();
    let before = versions(&regions);
    for at in [EAST, WEST] {
        restart(&mut regions, at);
        assert!(survey(&mut regions, EAST).unwrap()[0].lag.is_zero());
        assert_eq!(drain(&mut regions, EAST).behind[&region(WEST)], (0, 0));
    }
    start_switchover(&mut regions);
    run(&mut regions, 1);
    assert_eq!(active_topics(&mut regions), Some(Vec::new()));
    change_primary(&mut regions, EAST, PrimaryTransition::Set { home: region(WEST) });
    run(&mut regions, 6);
    assert_eq!(versions(&regions), before);

    connect_producer(&mut regions, WEST);
    regions.publish(WEST, &["c"]);
    assert_eq!(read(&mut regions, EAST, 5), ["a", "b", "c"]);
}

#[test]
fn a_check_right_after_a_restart_waits_for_the_seals_and_loads_no_topic() {
    let mut regions = evicted_copies();
    let before = versions(&regions);
    regions.cut();
    regions.brokers[EAST].restart();
    regions.connect();
    regions.settle();
    regions.brokers[EAST].replies();
    assert!(regions.brokers[EAST].topic_op(TopicOp::Drain).is_empty());
    run(&mut regions, 4);
    let replies = regions.brokers[EAST].replies();
    assert!(matches!(&replies[..], [AdminReply::Drain(drain)] if drain.behind[&region(WEST)] == (0, 0)), "{replies:?}");
    assert_eq!(versions(&regions), before);
}

#[test]
fn a_switchover_waits_until_its_target_has_responded_for_the_evicted_topics() {
    let mut regions = evicted_copies();
    regions.drops = |frame| matches!(frame, RegionFrame::Message { message: RegionMessage::Seals { .. }, .. });
    start_switchover(&mut regions);
    run(&mut regions, 1);
    assert_eq!(active_topics(&mut regions), None, "comparisons I3");
    regions.drops = |_| false;
    run(&mut regions, 3);
    assert_eq!(active_topics(&mut regions), Some(Vec::new()));
}

#[test]
fn a_standby_on_old_disks_catches_up_without_a_client() {
    for has_disconnected in [true, false] {
        let mut regions = evicted_copies();
        let old_disks = (regions.brokers[WEST].meta.clone(), regions.brokers[WEST].storage.clone());
        publish_again(&mut regions, EAST, "c");
        leave(&mut regions, EAST);
        assert_eq!(are_evicted(&regions), [true, true]);

        let west = &mut regions.brokers[WEST];
        (west.meta, west.storage) = old_disks;
        west.restart();
        if has_disconnected {
            regions.cut();
            regions.connect();
            assert_eq!(survey(&mut regions, EAST), Err(Uncounted::Unloaded), "comparisons I2");
        } else {
            regions.brokers[WEST].handle(BrokerInput::Region(RegionEvent::Up { region: region(EAST) }));
        }
        run(&mut regions, 20);
        regions.cut();
        assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c"], "disconnected: {has_disconnected}");
    }
}

#[test]
fn a_replica_that_a_standby_has_deleted_is_sent_again() {
    let mut regions = evicted_copies();
    regions.drops = |frame| matches!(frame, RegionFrame::Open { .. });
    regions.brokers[WEST].topic_op(TopicOp::Delete { force: Force::Yes });
    run(&mut regions, 1);
    assert!(is_evicted(&regions.brokers[EAST]) && !super::exists(&regions.brokers[WEST]));
    regions.drops = |_| false;
    run(&mut regions, 15);
    regions.cut();
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b"], "seals I1");
}

#[test]
fn a_topic_is_evicted_with_its_lag_while_the_standby_is_away_and_is_sent_when_it_returns() {
    let mut regions = evicted_copies();
    regions.cut();
    regions.drops = |_| true;
    publish_again(&mut regions, EAST, "c");
    leave(&mut regions, EAST);
    assert_eq!(are_evicted(&regions), [true, true]);
    let before = versions(&regions);
    let links = survey(&mut regions, EAST).unwrap();
    assert_eq!(links[0].lag.messages, 1);
    assert!(links[0].lag.age_ms >= 6_000 && links[0].error.is_some(), "{links:?}");
    assert_eq!(drain(&mut regions, EAST).behind[&region(WEST)].0, 1);
    assert_eq!(metrics(&mut regions.brokers[EAST])[0].replication[0].1.replication_backlog, 1);
    assert_eq!(versions(&regions), before);

    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 10);
    assert_eq!(are_evicted(&regions), [true, true]);
    assert!(survey(&mut regions, EAST).unwrap()[0].lag.is_zero());
    regions.cut();
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c"]);
}

#[test]
fn a_new_primary_counts_only_new_messages_as_the_lag_of_a_standby_that_is_away() {
    let mut regions = evicted_copies();
    start_switchover(&mut regions);
    run(&mut regions, 1);
    change_primary(&mut regions, EAST, PrimaryTransition::Set { home: region(WEST) });
    run(&mut regions, 6);
    assert_eq!(are_evicted(&regions), [true, true]);

    regions.cut();
    regions.drops = |_| true;
    connect_producer(&mut regions, WEST);
    regions.publish(WEST, &["c"]);
    run(&mut regions, 1);
    assert_eq!(survey(&mut regions, WEST).unwrap()[0].lag.messages, 1);

    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 6);
    assert!(survey(&mut regions, WEST).unwrap()[0].lag.is_zero());
    assert_eq!(read(&mut regions, EAST, 5), ["a", "b", "c"]);
}

#[test]
fn a_former_primary_sets_aside_the_tail_of_an_evicted_topic() {
    let mut regions = evicted_copies();
    regions.cut();
    regions.drops = |_| true;
    publish_again(&mut regions, EAST, "late");
    leave(&mut regions, EAST);
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    run(&mut regions, 2);
    assert_eq!(are_evicted(&regions), [true, true]);

    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 20);
    regions.cut();
    for at in [WEST, EAST] {
        assert_eq!(read(&mut regions, at, 5), ["a", "b", "late"]);
    }
}

#[test]
fn a_topic_with_several_writers_is_evicted_everywhere_and_keeps_its_acknowledgements() {
    let mut regions = Regions::new();
    assert!(regions.consume(EAST, 2, SubType::Shared, true).is_empty());
    regions.publish(EAST, &["a"]);
    regions.publish(WEST, &["b"]);
    regions.brokers[EAST].ack(2, &[0], None);
    leave(&mut regions, WEST);
    assert_eq!(are_evicted(&regions), [true, true]);
    let before = versions(&regions);
    restart(&mut regions, EAST);
    assert!(survey(&mut regions, EAST).is_ok());
    assert_eq!(versions(&regions), before);

    publish_again(&mut regions, EAST, "c");
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, true), ["b", "c"]);
}
