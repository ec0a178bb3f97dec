//! Tests of topics that lose entries on their only bookie: the report, the recorded loss, and what follows it.

use super::mirror::{run, with_primary};
use super::offsets::{API, bounds, open_as, request};
use super::replicated::{EAST, Regions, WEST, region};
use super::txn_fixture::{self, KINDS, Txn, backlog, consume, received};
use crate::fixture::TestBroker;
use crate::fixture::clients::{earliest, named};
use api::admin_command::{AdminCommand, AdminReply, Force, TopicOp};
use api::event::ClientEvent;
use api::log_command::{LogOp, RunState, SalvageOp};
use api::publish::{KafkaPublish, PublishKind};
use api::request::{ClientRequest, CreateProducer, Credentials, PublishRequest};
use base::{LedgerId, Loss, LossKind};
use entry::kafka::{Builder, ProducerSequence, Record};
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;
use tenancy::Retention;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandSubscribe, MessageMetadata};

const SECOND: Duration = Duration::from_secs(1);

/// A deduplicating topic with the subscription `s`.
fn fixture() -> TestBroker {
    let mut broker = txn_fixture::fixture(|policies| policies.deduplication_enabled = Some(true));
    consume(&mut broker, 2, SubType::Shared);
    broker.close(2);
    broker
}

fn publish(broker: &mut TestBroker, numbers: Range<u64>) {
    numbers.for_each(|number| broker.publish(1, number, &number.to_string()));
}

pub(super) fn last_ledger(broker: &mut TestBroker) -> LedgerId {
    let Some(AdminReply::Shape(shape)) = broker.topic_op(TopicOp::Log(LogOp::Shape)).pop() else { panic!() };
    shape.ledgers.last().unwrap().id
}

pub(super) fn lose(broker: &mut TestBroker, ledger: LedgerId, entries: Range<i64>) {
    broker.storage.nodes().into_iter().for_each(|node| broker.storage.lose(node, ledger, entries.clone()));
}

fn lose_and_crash(broker: &mut TestBroker, entries: Range<i64>) {
    let ledger = last_ledger(broker);
    lose(broker, ledger, entries);
    broker.restart();
}

pub(super) fn salvage(broker: &mut TestBroker, op: fn(BTreeSet<LedgerId>) -> SalvageOp) -> Vec<Loss> {
    txn_fixture::admin(broker, TopicOp::Log(LogOp::Salvage(op(BTreeSet::new()))));
    let replies = broker.topic_op(TopicOp::Log(LogOp::Salvage(SalvageOp::Status)));
    let [AdminReply::Salvage(status)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!(status.state, RunState::Done);
    status.losses.clone()
}

fn damaged_topics(broker: &mut TestBroker) -> usize {
    let Some(AdminReply::DamagedTopics(topics)) = broker.command(AdminCommand::DamagedTopics).pop() else { panic!() };
    topics.len()
}

/// Sends one record of an idempotent producer on a new connection, and returns its offset.
fn send_kafka(broker: &mut TestBroker, producer_id: u64, first: u32) -> u64 {
    let create = CreateProducer { topic: crate::fixture::TOPIC.to_owned(), ..Default::default() };
    request(broker, ClientRequest::CreateProducer(Box::new(create)));
    let mut batch = Builder::default();
    batch.push(&Record { value: Some(b"v"), ..Record::default() });
    let body = batch.finish(Some(ProducerSequence { producer_id, epoch: 0, first, records: 1 }));
    let publish = PublishRequest { producer_id: 0, body, kind: PublishKind::Kafka(KafkaPublish::default()) };
    match &request(broker, ClientRequest::Publish(publish))[..] {
        [ClientEvent::OffsetReceipt { offset: Some(offset), .. }] => *offset,
        other => panic!("{other:?} on connection {API}"),
    }
}

#[test]
fn a_damaged_topic_is_reported_and_serves_the_rest_only_after_the_loss_is_accepted() {
    for kind in KINDS {
        let mut broker = fixture();
        publish(&mut broker, 0..6);
        lose_and_crash(&mut broker, 2..4);
        broker.topic_op(TopicOp::Stats);
        broker.advance(60 * SECOND);
        assert_eq!(damaged_topics(&mut broker), 1);
        let [loss, ..] = salvage(&mut broker, SalvageOp::Report)[..] else { panic!() };
        assert_eq!(
            (loss.entries(), loss.first_offset, loss.next_offset, loss.recorded_ms),
            (2..4, Some(2), Some(4), None)
        );

        salvage(&mut broker, SalvageOp::Accept);
        assert_eq!(damaged_topics(&mut broker), 0);
        assert!(broker.alarms.iter().any(|alarm| alarm.contains(&format!("gives up {loss}"))), "{:?}", broker.alarms);
        assert_eq!(backlog(&mut broker), 4);
        assert_eq!(consume(&mut broker, 3, kind), ["0", "1", "4", "5"]);
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        publish(&mut broker, 5..7);
        assert_eq!(received(&mut broker, 3), ["6"], "the producer's last sequence ID is known");
    }
}

#[test]
fn idempotent_producers_continue_after_their_lost_batches_and_no_offset_is_reused() {
    for (lost, is_end_lost) in [(1..2, false), (1..3, true), (0..3, true)] {
        let mut broker = fixture();
        open_as(&mut broker, Credentials::default());
        assert_eq!([(7, 0), (7, 1), (8, 0)].map(|(id, first)| send_kafka(&mut broker, id, first)), [0, 1, 2]);
        let ledger = last_ledger(&mut broker);
        broker.restart();
        broker.topic_op(TopicOp::Stats);
        lose(&mut broker, ledger, lost);
        broker.restart();
        salvage(&mut broker, SalvageOp::Accept);
        for _ in 0..2 {
            broker.restart();
            open_as(&mut broker, Credentials::default());
            assert_eq!(bounds(&mut broker).1, if is_end_lost { 1 << 32 } else { 3 });
        }
        assert_eq!(send_kafka(&mut broker, 7, 2), if is_end_lost { 1 << 32 } else { 3 });
    }
}

#[test]
fn transactions_keep_their_outcomes_and_an_open_one_ends_without_its_lost_messages() {
    let mut broker = fixture();
    let [aborted, open] = [(); 2].map(|()| Txn::begin(&mut broker));
    for (sequence, txn, text) in [(0, aborted, "a"), (1, aborted, "b"), (2, open, "c"), (3, open, "d")] {
        txn.publish(&mut broker, 1, sequence, text);
    }
    aborted.abort(&mut broker);
    publish(&mut broker, 4..5);
    lose_and_crash(&mut broker, 1..3);
    salvage(&mut broker, SalvageOp::Accept);
    txn_fixture::restart(&mut broker);
    assert_eq!(consume(&mut broker, 3, SubType::Exclusive), [""; 0]);
    open.commit(&mut broker);
    assert_eq!(received(&mut broker, 3), ["d", "4"]);
    assert_eq!(backlog(&mut broker), 2);
}

#[test]
fn delayed_messages_are_delivered_around_lost_ones() {
    let mut broker = fixture();
    consume(&mut broker, 2, SubType::Shared);
    for sequence in 0..4 {
        let deliver_at_time = Some(broker.now.wall_ms.cast_signed() + 600_000);
        let metadata = MessageMetadata { deliver_at_time, ..Default::default() };
        broker.send(1, sequence, metadata, sequence.to_string().as_bytes());
    }
    broker.advance(120 * SECOND);
    lose_and_crash(&mut broker, 1..3);
    salvage(&mut broker, SalvageOp::Accept);
    assert_eq!(consume(&mut broker, 3, SubType::Shared), [""; 0]);
    broker.advance(600 * SECOND);
    assert_eq!(received(&mut broker, 3), ["0", "3"]);
}

#[test]
fn compaction_skips_lost_entries_and_a_damaged_compacted_log_is_rebuilt_from_what_remains() {
    let mut broker = fixture();
    for (sequence, key) in (0..).zip(["a", "b", "a", "c"]) {
        let metadata = MessageMetadata { partition_key: Some(key.to_owned()), ..Default::default() };
        broker.send(1, sequence, metadata, format!("{key}{sequence}").as_bytes());
    }
    lose_and_crash(&mut broker, 1..2);
    for (conn, kind) in [(3, LossKind::Messages), (4, LossKind::CompactedLog)] {
        assert_eq!(salvage(&mut broker, SalvageOp::Accept)[0].kind, kind);
        txn_fixture::admin(&mut broker, TopicOp::Compact);
        broker.advance(SECOND);
        let subscription = format!("latest-{conn}");
        broker.connect(conn);
        broker.subscribe(
            conn,
            CommandSubscribe { subscription, read_compacted: Some(true), ..earliest(1, SubType::Exclusive) },
        );
        broker.flow(conn, 100);
        assert_eq!(received(&mut broker, conn), ["a2", "c3"]);
        let (_, stored) = broker.meta.iter_prefix(tenancy::keys::MANAGED_LEDGERS).next().unwrap();
        let record = managed::ManagedRecord::read(&stored.value).unwrap();
        lose(&mut broker, record.attached(managed::SetName::Compacted).unwrap().ledgers[0].id, 0..1);
    }
}

#[test]
fn replication_continues_whether_or_not_the_other_region_has_the_lost_messages() {
    for (is_sent, expected) in [(true, &["a", "b", "c", "d"][..]), (false, &["a", "d"])] {
        let mut regions = Regions::new();
        regions.consume(WEST, 2, SubType::Exclusive, false);
        regions.consume(EAST, 2, SubType::Exclusive, false);
        regions.publish(EAST, &["a"]);
        if !is_sent {
            regions.cut();
        }
        regions.publish(EAST, &["b", "c"]);
        regions.cut();
        let east = &mut regions.brokers[EAST];
        lose_and_crash(east, 1..3);
        salvage(east, SalvageOp::Accept);
        east.connect(1);
        east.produce(1, named(1, "p"));
        regions.connect();
        regions.publish(EAST, &["d"]);
        regions.settle();
        assert_eq!(regions.texts(WEST, 2), expected);
    }
}

fn obstacles(broker: &mut TestBroker) -> Vec<String> {
    broker.replies();
    let Some(AdminReply::Drain(drain)) = broker.topic_op(TopicOp::Drain).pop() else { panic!() };
    drain.not_followed.into_iter().map(|(_, obstacle)| obstacle.what).collect()
}

#[test]
fn a_loss_in_the_standby_is_an_obstacle_while_its_messages_are_needed() {
    let mut regions = with_primary(true);
    regions.publish(EAST, &["a", "b", "c"]);
    run(&mut regions, 1);
    regions.cut();
    lose_and_crash(&mut regions.brokers[WEST], 1..2);
    salvage(&mut regions.brokers[WEST], SalvageOp::Accept);
    regions.connect();
    regions.publish(EAST, &["d"]);
    run(&mut regions, 2);
    let found = obstacles(&mut regions.brokers[WEST]);
    assert!(matches!(&found[..], [what] if what.contains("region west has given up the messages")), "{found:?}");

    for broker in &mut regions.brokers {
        broker.set_policies(|policies| {
            policies.replication_clusters = [region(EAST), region(WEST)].into();
            policies.retention = Some(tenancy::Retention::new(0, 0));
        });
    }
    run(&mut regions, 1);
    assert_eq!(obstacles(&mut regions.brokers[WEST]), [""; 0]);
}

#[test]
fn the_last_message_id_names_no_lost_entry() {
    for (lost, last) in [(2..3, Some(1)), (0..3, None)] {
        let mut broker = fixture();
        publish(&mut broker, 0..3);
        let ledger = last_ledger(&mut broker);
        // The checkpoint of a clean close has seen the last entry.
        broker.topic_op(TopicOp::Unload);
        lose(&mut broker, ledger, lost);
        salvage(&mut broker, SalvageOp::Accept);
        let Some(AdminReply::MessageId(id)) = broker.topic_op(TopicOp::LastMessageId).pop() else { panic!() };
        assert_eq!(Some(id.position.entry.0).filter(|entry| *entry >= 0), last);
    }
}

#[test]
fn a_topic_whose_checkpoint_is_at_a_lost_entry_saves_another_one() {
    for lost in [2..3, 0..3] {
        let mut broker = fixture();
        broker.set_policies(|policies| policies.retention = Some(Retention::new(-1, -1)));
        open_as(&mut broker, Credentials::default());
        (0..3).for_each(|first| _ = send_kafka(&mut broker, 7, first));
        let ledger = last_ledger(&mut broker);
        broker.topic_op(TopicOp::Unload);
        lose(&mut broker, ledger, lost);
        salvage(&mut broker, SalvageOp::Accept);
        broker.topic_op(TopicOp::Stats);
        broker.set_policies(|policies| policies.deduplication_snapshot_interval_s = Some(1));
        broker.advance(60 * SECOND);

        broker.restart();
        open_as(&mut broker, Credentials::default());
        assert_eq!(send_kafka(&mut broker, 7, 3), 1 << 32);
    }
}

#[test]
fn a_topic_whose_ledger_cannot_be_recovered_is_deleted_by_force() {
    let mut broker = fixture();
    publish(&mut broker, 0..3);
    lose_and_crash(&mut broker, 0..3);
    assert!(broker.topic_op(TopicOp::Delete { force: Force::Yes }).is_empty());
    broker.advance(10 * SECOND);
    assert!(matches!(broker.replies()[..], [AdminReply::Done]));
    assert!(broker.meta.iter_prefix("/ledgers/").next().is_none());
}
