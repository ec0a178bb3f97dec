//! Tests of protected namespaces whose standbys are exact copies of the primary's logs.

mod absent_standby;
mod conversion;
pub(super) mod delays;
mod levels;
mod rejoin;
mod restricted;
pub(super) mod transactions;
mod unprotected;

use super::mirror::run;
use super::primary::{self, change_primary, namespace};
use super::replicated::{EAST, Regions, WEST, region};
use super::txn_fixture::{self, Txn};
use crate::fixture::TOPIC;
use crate::fixture::clients::{earliest, named};
use api::admin_command::{AdminReply, Force, TopicOp};
use base::{Position, SubscriptionName, Tenure, TopicName};
use context::schema;
use meta_api::Write;
use tenancy::{
    AutoFailover, FAILOVER_GAP, FailoverSettings, LogCopies, Policies, PrimaryRecord, PrimaryTransition, Retention,
    keys,
};
use topic::log::TopicLog;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandAddPartitionToTxn, CommandProducer, CommandSubscribe, MessageMetadata, Schema};
use wire::region::RegionFrame;

/// What the first failover to West skips, which is region 2.
const WEST_GAP: u64 = 2 * FAILOVER_GAP;
const OUTPUT: &str = "persistent://acme/orders/output";

/// East is the primary, with a producer on connection 1.
pub(super) fn copied(set: impl Fn(&mut Policies)) -> Regions {
    protect(primary::regions(), set)
}

fn protect(mut regions: Regions, set: impl Fn(&mut Policies)) -> Regions {
    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            set(policies);
        });
    }
    let record = PrimaryRecord {
        step: 1,
        home: Some(region(EAST)),
        writer: Some(region(EAST)),
        protected: true,
        copies: Some(LogCopies::new(0)),
        ..Default::default()
    };
    regions.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    run(&mut regions, 1);
    connect_producer(&mut regions, EAST);
    regions
}

fn retaining() -> Regions {
    copied(|policies| policies.retention = Some(Retention::new(-1, -1)))
}

pub(super) fn connect_producer(regions: &mut Regions, at: usize) {
    regions.brokers[at].close(1);
    regions.brokers[at].connect(1);
    regions.brokers[at].produce(1, named(1, "p"));
    run(regions, 1);
    let lines = regions.brokers[at].lines(1);
    assert!(lines.last().is_some_and(|line| line.starts_with("producer 1 p")), "{lines:?}");
}

fn log(regions: &Regions, at: usize) -> &TopicLog {
    let topics = &regions.brokers[at].broker.topics;
    &topics.by_slot[&topics.slot_of(&TopicName::parse(TOPIC).unwrap()).unwrap()].path.log
}

fn positions(regions: &Regions, at: usize) -> Vec<Position> {
    let chain = log(regions, at).chain();
    (0..chain.entries()).filter_map(|n| chain.position_at(chain.first(), n)).collect()
}

fn first_offset_of_last_ledger(regions: &Regions, at: usize) -> u64 {
    log(regions, at).ledger().store().record().ledgers.last().unwrap().start.unwrap().index()
}

fn subscriptions(regions: &mut Regions, at: usize) -> Vec<String> {
    regions.brokers[at].replies();
    let replies = regions.brokers[at].topic_op(TopicOp::Subscriptions);
    let [AdminReply::Names(names)] = &replies[..] else { panic!("{replies:?}") };
    names.clone()
}

/// What a new reader gets.
pub(super) fn read(regions: &mut Regions, at: usize, conn: u64) -> Vec<String> {
    let start = wire::pulsar::MessageIdData { ledger_id: u64::MAX, entry_id: u64::MAX, ..Default::default() };
    let subscription = format!("reader-{conn}");
    let reader =
        CommandSubscribe { subscription, durable: Some(false), start_message_id: Some(start), ..Default::default() };
    regions.brokers[at].connect(conn);
    regions.brokers[at].subscribe(conn, reader);
    regions.brokers[at].flow(conn, 1_000);
    regions.settle();
    regions.texts(at, conn)
}

pub(super) fn switch_over(regions: &mut Regions, from: usize) {
    let to = region(1 - from);
    let until_ms = regions.brokers[from].now.wall_ms + 10_000;
    change_primary(regions, from, PrimaryTransition::BeginSwitchover { to: to.clone(), until_ms });
    run(regions, 1);
    regions.brokers[from].replies();
    let replies = regions.brokers[from].topic_op(TopicOp::Drain);
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((drain.untold, drain.behind[&to].0), (0, 0));
    change_primary(regions, from, PrimaryTransition::Set { home: to });
    run(regions, 1);
    connect_producer(regions, 1 - from);
}

fn fail_over(regions: &mut Regions) {
    regions.cut();
    regions.held.clear();
    regions.hold_entries = false;
    regions.drops = |_| true;
    change_primary(regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    run(regions, 1);
    connect_producer(regions, WEST);
}

#[test]
fn both_regions_have_the_same_positions_and_offsets_through_restarts_and_switchovers() {
    let mut regions = retaining();
    regions.publish(EAST, &["a", "b"]);
    regions.cut();
    regions.brokers[WEST].restart();
    regions.connect();
    regions.publish(EAST, &["c"]);
    run(&mut regions, 2);
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));

    switch_over(&mut regions, EAST);
    regions.publish(WEST, &["d"]);
    switch_over(&mut regions, WEST);
    regions.publish(EAST, &["e"]);
    let tenures: Vec<_> = positions(&regions, EAST).iter().map(|position| position.ledger.tenure().0).collect();
    assert_eq!(tenures, [0, 0, 0, 32, 33], "log::copy I1");
    assert_eq!(positions(&regions, WEST), positions(&regions, EAST));
    assert_eq!([EAST, WEST].map(|at| first_offset_of_last_ledger(&regions, at)), [4, 4]);
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c", "d", "e"]);
    assert!(regions.brokers.iter().all(|broker| broker.alarms.is_empty()), "{:?}", regions.brokers[EAST].alarms);
}

#[test]
fn a_switchover_closes_a_producer_only_after_the_receipts_that_wait_for_a_slow_standby() {
    let mut regions = copied(|policies| policies.geo_durability = Some(tenancy::GeoDurability::Sync { regions: 1 }));
    regions.hold_entries = true;
    regions.publish(EAST, &["a"]);
    primary::start_switchover(&mut regions);
    run(&mut regions, 3);
    regions.release();
    run(&mut regions, 1);
    let lines = regions.brokers[EAST].lines(1);
    assert_eq!(lines[1..], ["receipt 1:0 at 0", "close producer 1"], "geo_durability R2");
}

#[test]
fn a_switchover_waits_until_its_target_has_responded_again() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    run(&mut regions, 2);
    regions.drops = |frame| matches!(frame, RegionFrame::AckSyncReply { .. });
    primary::start_switchover(&mut regions);
    run(&mut regions, 1);
    regions.brokers[EAST].replies();
    let replies = regions.brokers[EAST].topic_op(TopicOp::Drain);
    assert!(matches!(&replies[..], [AdminReply::Drain(drain)] if drain.untold > 0), "{replies:?}");
}

#[test]
fn a_new_topic_starts_above_the_gap_of_a_failover_unless_it_is_being_restored() {
    for (is_restored, first_offset) in [(false, WEST_GAP), (true, 0)] {
        let mut regions = copied(|policies| {
            policies.properties.extend(is_restored.then(|| (tenancy::RESTORING.to_owned(), String::new())));
        });
        fail_over(&mut regions);
        let west = &mut regions.brokers[WEST];
        west.connect(3);
        west.produce(3, CommandProducer { topic: OUTPUT.to_owned(), ..named(7, "out") });
        west.publish(3, 0, "first");
        let slot = west.broker.topics.slot_of(&TopicName::parse(OUTPUT).unwrap()).unwrap();
        let record = west.broker.topics.by_slot[&slot].path.log.ledger().store().record();
        assert_eq!(record.ledgers[0].start.map_or(0, |start| start.index()), first_offset);
    }
}

#[test]
fn a_failover_undoes_the_deletions_of_schemas_that_were_not_replicated() {
    let topic = TopicName::parse(TOPIC).unwrap();
    let registry = TopicName::parse(&format!("persistent://acme/orders/{}", TopicName::SCHEMA_REGISTRY)).unwrap();
    let put = |regions: &mut Regions, topic: &TopicName, version, data: &str| {
        let schema = Schema { name: "t".to_owned(), schema_data: data.as_bytes().to_vec().into(), ..Schema::default() };
        let value = schema::encode(&schema, regions.brokers[EAST].now.wall_ms);
        regions.brokers[EAST].write(Write::Put { key: keys::schema_version_key(topic, version), value });
    };
    let mut regions = retaining();
    put(&mut regions, &topic, 1, "first");
    run(&mut regions, 1);
    regions.cut();
    let value = regions.brokers[EAST].broker.core().schemas.erasure(&topic, regions.brokers[EAST].now.wall_ms);
    regions.brokers[EAST].write(Write::Put { key: keys::schema_version_key(&topic, 1001), value });
    put(&mut regions, &registry, 1, "{\"delete\":{\"subject\":\"s\",\"ids\":[7],\"permanent\":true}}\n");

    fail_over(&mut regions);
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 40);
    for broker in &regions.brokers {
        let schemas = &broker.broker.core().schemas;
        let in_force = [schemas.get(&topic, 1), schemas.latest(&topic)];
        assert!(
            in_force.iter().all(|one| one.is_some_and(|one| one.schema.schema_data == b"first"[..])),
            "{in_force:?}"
        );
        let record = &schemas.get(&registry, 1).unwrap().schema.schema_data;
        assert!(String::from_utf8_lossy(record).contains("\"ids\":[]"), "lost_deletions I1");
    }
}

#[test]
fn a_consumer_continues_in_the_new_primary_and_acknowledges_with_the_old_ids() {
    let mut regions = retaining();
    regions.publish(EAST, &["a", "b", "c", "d"]);
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.brokers[EAST].ack(2, &[0, 2], None);
    regions.settle();
    assert_eq!(regions.backlog(WEST), 2);
    regions.brokers[EAST].close(2);

    switch_over(&mut regions, EAST);
    assert_eq!(regions.consume(WEST, 2, SubType::Shared, false), ["b", "d"]);
    assert_eq!(regions.brokers[WEST].id(3), regions.brokers[EAST].id(3));
    regions.brokers[WEST].ack(2, &[3], None);
    regions.settle();
    assert_eq!((regions.backlog(WEST), regions.backlog(EAST)), (1, 1));
}

#[test]
fn a_failover_reuses_no_id_and_no_offset_of_the_lost_entries() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    regions.hold_entries = true;
    regions.publish(EAST, &["lost"]);
    fail_over(&mut regions);
    regions.brokers[WEST].restart();
    regions.brokers[WEST].connect(8);
    run(&mut regions, 6);
    connect_producer(&mut regions, WEST);
    regions.publish(WEST, &["b"]);

    let own = *positions(&regions, WEST).last().unwrap();
    assert!(own > log(&regions, EAST).chain().last_confirmed() && own.ledger.tenure() == Tenure(48));
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 1 + WEST_GAP, "log::copy I3");
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b"]);

    regions.brokers[WEST].replies();
    let replies = regions.brokers[WEST].topic_op(TopicOp::Drain);
    let [AdminReply::Drain(drain)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(drain.behind[&region(EAST)].0, 2, "the lag leaves the gap out");
}

#[test]
fn the_lag_of_a_subscription_leaves_out_the_gap_of_a_failover() {
    let mut regions = retaining();
    regions.brokers[EAST].connect(2);
    regions.brokers[EAST].subscribe(2, earliest(2, SubType::Shared));
    regions.publish(EAST, &["a"]);
    run(&mut regions, 2);
    fail_over(&mut regions);
    regions.publish(WEST, &["b"]);

    regions.brokers[WEST].replies();
    let replies = regions.brokers[WEST].topic_op(TopicOp::DatedStats(api::stats::BacklogAgeScope::Lag));
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(stats.subscriptions["s"].lag.unwrap().messages, 2);
}

#[test]
fn the_offset_of_a_consumer_that_had_read_a_trimmed_log_stays_valid_after_a_failover() {
    let mut regions = copied(|_| ());
    regions.publish(EAST, &["a", "b"]);
    for _ in 0..2 {
        regions.brokers.iter_mut().for_each(|broker| broker.advance(std::time::Duration::from_secs(3_600)));
        run(&mut regions, 3);
    }
    assert_eq!(positions(&regions, WEST), []);
    fail_over(&mut regions);
    regions.publish(WEST, &["c"]);

    let from = base::RegionId(1);
    regions.brokers[WEST].replies();
    let replies = regions.brokers[WEST].topic_op(TopicOp::TranslateOffset(from, 0));
    assert!(matches!(replies[..], [AdminReply::Translated { offset: 2, .. }]), "the log starts at 2: {replies:?}");
}

#[test]
fn a_former_primary_that_is_a_prefix_follows_again() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    fail_over(&mut regions);
    regions.publish(WEST, &["b"]);
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 3);
    assert_eq!(positions(&regions, EAST), positions(&regions, WEST));

    switch_over(&mut regions, WEST);
    regions.publish(EAST, &["c"]);
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 2 + WEST_GAP, "a switchover leaves no gap");
}

#[test]
fn acknowledgements_wait_for_the_output_and_a_new_subscription_does_not() {
    let mut regions = retaining();
    regions.brokers[EAST].connect(3);
    regions.brokers[EAST].produce(3, CommandProducer { topic: OUTPUT.to_owned(), ..named(7, "out") });
    run(&mut regions, 1);
    regions.publish(EAST, &["a", "b"]);
    regions.hold_entries = true;
    regions.brokers[EAST].publish(3, 0, "result");
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.brokers[EAST].ack(2, &[0, 1], None);
    run(&mut regions, 2);
    assert_eq!(regions.backlog(WEST), 2, "sending I1 and I2");
    regions.release();
    run(&mut regions, 1);
    assert_eq!(regions.backlog(WEST), 0);
}

#[test]
fn entries_wait_until_the_standby_has_a_new_subscription() {
    let mut regions = retaining();
    regions.drops = |frame| matches!(frame, RegionFrame::AckSync { .. });
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(EAST, &["a"]);
    assert_eq!(positions(&regions, WEST), [], "sending I2");
    regions.drops = |_| false;
    run(&mut regions, 2);
    assert_eq!(regions.backlog(WEST), 1);
}

#[test]
fn only_the_primary_changes_a_subscription() {
    let mut regions = retaining();
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.brokers[EAST].close(2);
    let delete = || TopicOp::DeleteSubscription { name: SubscriptionName::parse("s").unwrap(), force: Force::No };
    regions.brokers[WEST].failure(delete(), &["primary region"]);
    assert_eq!(subscriptions(&mut regions, WEST), ["s"]);

    regions.brokers[EAST].topic_op(delete());
    regions.settle();
    assert_eq!(subscriptions(&mut regions, WEST), [""; 0]);
}

#[test]
fn a_standby_trims_what_the_primary_has_trimmed_and_no_more() {
    let mut regions = copied(|_| ());
    regions.consume(EAST, 2, SubType::Shared, false);
    regions.publish(EAST, &["a", "b"]);
    regions.brokers[EAST].ack(2, &[0, 1], None);
    regions.settle();
    regions.cut();
    regions.drops = |_| true;
    regions.brokers[WEST].restart();
    assert_eq!(regions.backlog(WEST), 0);
    regions.brokers[WEST].advance(std::time::Duration::from_secs(3_600));
    assert_eq!((regions.backlog(WEST), positions(&regions, WEST).len()), (0, 2), "log::copy I2");

    regions.brokers[EAST].advance(std::time::Duration::from_secs(3_600));
    regions.drops = |_| false;
    regions.connect();
    run(&mut regions, 3);
    assert_eq!([EAST, WEST].map(|at| positions(&regions, at)), [[], []]);
    regions.brokers[EAST].close(2);
    switch_over(&mut regions, EAST);
    regions.publish(WEST, &["c"]);
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 2);
}

#[test]
fn an_open_transaction_delays_no_entry_and_a_standby_shows_only_committed_ones() {
    let mut regions = retaining();
    txn_fixture::enable(&mut regions.brokers[EAST]);
    regions.consume(EAST, 2, SubType::Shared, false);
    let east = &mut regions.brokers[EAST];
    let [aborted, committed] = [Txn::begin(east), Txn::begin(east)];
    east.publish(1, 0, "a");
    aborted.publish(east, 1, 1, "aborted");
    committed.publish(east, 1, 2, "committed");
    east.publish(1, 3, "b");
    regions.settle();
    assert_eq!(positions(&regions, WEST).len(), 4);
    assert_eq!(read(&mut regions, WEST, 5), ["a"]);

    aborted.abort(&mut regions.brokers[EAST]);
    regions.settle();
    assert_eq!(regions.texts(WEST, 5), [""; 0]);
    regions.cut();
    regions.brokers[WEST].restart();
    assert_eq!(read(&mut regions, WEST, 6), ["a"]);
    regions.connect();
    committed.commit(&mut regions.brokers[EAST]);
    run(&mut regions, 2);
    assert_eq!(regions.texts(WEST, 6), ["committed", "b"]);

    regions.brokers[EAST].close(2);
    switch_over(&mut regions, EAST);
    assert_eq!(read(&mut regions, WEST, 7), ["a", "committed", "b"]);
}

#[test]
fn a_new_primary_drops_the_duplicates_of_the_former_ones_producers() {
    let mut regions = copied(|policies| {
        policies.retention = Some(Retention::new(-1, -1));
        policies.deduplication_enabled = Some(true);
    });
    regions.publish(EAST, &["a", "b"]);
    fail_over(&mut regions);
    regions.brokers[WEST].publish(1, 1, "b");
    regions.brokers[WEST].publish(1, 2, "c");
    assert_eq!(read(&mut regions, WEST, 5), ["a", "b", "c"]);
}

/// Sets a largest loss of 0.
fn allow_no_loss(regions: &mut Regions) {
    let voters = ["east", "west", "witness"].map(|name| base::RegionName::parse(name).unwrap()).into();
    let auto = AutoFailover::start(None, FailoverSettings { timeout_ms: 60_000, max_loss_s: Some(0), voters }, 1);
    let record = regions.brokers[EAST].broker.core.directory.primary(&namespace()).unwrap();
    let record = record.with_auto_failover(&region(EAST), auto.unwrap()).unwrap();
    regions.brokers[EAST].put(keys::primary_key(&namespace()), &record);
    run(regions, 1);
}

#[test]
fn with_no_loss_a_subscription_is_confirmed_once_the_standby_has_it() {
    for reopens in [false, true] {
        let mut regions = retaining();
        allow_no_loss(&mut regions);
        regions.drops = transactions::is_progress;
        regions.brokers[EAST].connect(2);
        let subscribe = |regions: &mut Regions| {
            regions.brokers[EAST].subscribe(2, earliest(7, SubType::Shared));
            regions.settle();
            assert_eq!(regions.brokers[EAST].lines(2), [""; 0], "subscribers I1");
        };
        subscribe(&mut regions);
        if reopens {
            regions.brokers[EAST].topic_op(TopicOp::Unload);
            run(&mut regions, 2);
            assert_eq!(regions.brokers[EAST].lines(2), ["error 7 ServiceNotReady"]);
            subscribe(&mut regions);
        }

        regions.drops = |_| false;
        run(&mut regions, 6);
        assert_eq!(regions.brokers[EAST].lines(2), ["success 7"]);
        assert_eq!(subscriptions(&mut regions, WEST), ["s"]);
    }
}

#[test]
fn with_no_loss_receipts_and_deliveries_wait_for_the_standby_but_not_for_an_open_transaction() {
    let mut regions = retaining();
    let east = &mut regions.brokers[EAST];
    txn_fixture::enable(east);
    let txn = Txn::begin(east);
    allow_no_loss(&mut regions);

    regions.brokers[EAST].connect(2);
    regions.brokers[EAST].subscribe(2, earliest(7, SubType::Shared));
    run(&mut regions, 1);
    regions.brokers[EAST].flow(2, 10);

    regions.hold_entries = true;
    regions.publish(EAST, &["a"]);
    assert_eq!(regions.brokers[EAST].lines(1), [""; 0]);
    assert_eq!(regions.texts(EAST, 2), [""; 0], "geo_durability R5");
    regions.release();
    assert_eq!(regions.brokers[EAST].lines(1).len(), 1);
    assert_eq!(regions.texts(EAST, 2), ["a"]);

    let east = &mut regions.brokers[EAST];
    let request = CommandAddPartitionToTxn {
        txnid_most_bits: Some(0),
        txnid_least_bits: Some(txn.0),
        partitions: vec![TOPIC.to_owned()],
        ..Default::default()
    };
    east.send_command(txn_fixture::CONTROL, request);
    run(&mut regions, 2);
    regions.hold_entries = true;
    let metadata = MessageMetadata { txnid_most_bits: Some(0), txnid_least_bits: Some(txn.0), ..Default::default() };
    regions.brokers[EAST].send(1, 1, metadata, b"open");
    regions.brokers[EAST].publish(1, 2, "b");
    regions.settle();
    assert_eq!(regions.brokers[EAST].lines(1), [""; 0]);
    regions.release();
    assert_eq!(regions.brokers[EAST].lines(1).iter().filter(|line| line.starts_with("receipt")).count(), 2);
    assert_eq!(positions(&regions, WEST).len(), 3);
}

#[test]
fn with_no_loss_a_new_subscription_to_a_reopened_topic_starts_at_the_end() {
    let mut regions = retaining();
    regions.publish(EAST, &["old"]);
    allow_no_loss(&mut regions);
    regions.cut();
    regions.brokers[EAST].topic_op(TopicOp::Unload);
    run(&mut regions, 2);
    regions.brokers[EAST].connect(2);
    regions.brokers[EAST].subscribe(2, CommandSubscribe::default());
    regions.connect();
    run(&mut regions, 6);
    regions.brokers[EAST].flow(2, 10);
    connect_producer(&mut regions, EAST);
    regions.publish(EAST, &["new"]);
    assert_eq!(regions.texts(EAST, 2), ["new"]);
}

#[test]
fn a_standby_that_hears_of_a_compaction_and_its_trim_at_once_keeps_the_values_until_the_primary_deletes_them() {
    let mut regions = copied(|_| ());
    let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..Default::default() };
    regions.brokers[EAST].send(1, 0, metadata, b"v");
    run(&mut regions, 1);
    regions.drops = transactions::is_progress;
    regions.brokers[EAST].topic_op(TopicOp::Compact);
    for _ in 0..2 {
        run(&mut regions, 2);
        regions.brokers.iter_mut().for_each(|broker| broker.advance(std::time::Duration::from_secs(3_600)));
    }
    assert_eq!(positions(&regions, EAST), []);
    regions.drops = |_| false;
    run(&mut regions, 10);
    assert_eq!(log(&regions, WEST).compacted().summary().map(|summary| summary.entries), Some(1));

    let name = SubscriptionName::parse("__compaction").unwrap();
    regions.brokers[EAST].topic_op(TopicOp::DeleteSubscription { name, force: Force::No });
    run(&mut regions, 10);
    assert_eq!(log(&regions, WEST).compacted().horizon(), None);
}

#[test]
fn a_copy_that_has_only_the_compacted_log_finds_its_keys() {
    let mut regions = primary::regions();
    regions.brokers[EAST].set_policies(|policies| policies.replication_clusters = [region(EAST)].into());
    connect_producer(&mut regions, EAST);
    let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..Default::default() };
    regions.brokers[EAST].send(1, 0, metadata, b"v");
    regions.brokers[EAST].topic_op(TopicOp::Compact);
    for _ in 0..2 {
        run(&mut regions, 2);
        regions.brokers.iter_mut().for_each(|broker| broker.advance(std::time::Duration::from_secs(3_600)));
    }
    assert_eq!(positions(&regions, EAST), []);

    let mut regions = protect(regions, |_| ());
    run(&mut regions, 10);
    switch_over(&mut regions, EAST);
    regions.brokers[WEST].replies();
    let replies = regions.brokers[WEST].topic_op(TopicOp::GetKey { key: b"k".to_vec() });
    let [AdminReply::Key(Some(found))] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(found.payload.as_deref(), Some(&b"v"[..]));
}

#[test]
fn a_topic_that_was_compacted_while_it_was_empty_keeps_its_values_after_a_failover() {
    let mut regions = copied(|_| ());
    regions.brokers[EAST].topic_op(TopicOp::Compact);
    run(&mut regions, 5);
    let metadata = MessageMetadata { partition_key: Some("k".to_owned()), ..Default::default() };
    regions.brokers[EAST].send(1, 0, metadata, b"v");
    run(&mut regions, 1);
    fail_over(&mut regions);
    regions.drops = |_| false;
    regions.connect();
    for _ in 0..3 {
        run(&mut regions, 5);
        regions.brokers.iter_mut().for_each(|broker| broker.advance(std::time::Duration::from_secs(3_600)));
    }
    assert_eq!(log(&regions, WEST).compacted().horizon(), Some(Position::EARLIEST));
    assert_eq!(positions(&regions, WEST).len(), 1);
}

#[test]
fn a_primary_whose_standby_is_removed_still_skips_the_gap_of_its_failover() {
    let mut regions = retaining();
    regions.publish(EAST, &["a"]);
    regions.cut();
    regions.drops = |_| true;
    change_primary(&mut regions, WEST, PrimaryTransition::Failover { home: region(WEST) });
    regions.brokers[WEST].set_policies(|policies| {
        policies.replication_clusters = [region(WEST)].into();
        policies.retention = Some(Retention::new(-1, -1));
    });
    connect_producer(&mut regions, WEST);
    regions.publish(WEST, &["b"]);
    assert_eq!(first_offset_of_last_ledger(&regions, WEST), 1 + WEST_GAP);
    assert_eq!(positions(&regions, WEST)[1].ledger.tenure(), Tenure(48));
}

#[test]
fn termination_and_truncation_follow() {
    let mut regions = retaining();
    regions.publish(EAST, &["a", "b"]);
    regions.brokers[EAST].topic_op(TopicOp::Log(api::log_command::LogOp::Truncate));
    run(&mut regions, 3);
    assert_eq!(positions(&regions, WEST), []);
    regions.brokers[EAST].topic_op(TopicOp::Terminate);
    run(&mut regions, 1);
    assert!(log(&regions, WEST).is_terminated_durably());
}
