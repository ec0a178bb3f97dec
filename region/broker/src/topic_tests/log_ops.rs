//! Tests of admin operations that inspect, trim and truncate a log.

use super::regions;
use super::regions::{from_west, to_west, west};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, FailureKind, StartAt, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use api::log_command::{EntryCounts, LogLayout, LogOp, PropertyChange};
use base::{Position, SubscriptionName};
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{KeyValue, MessageMetadata};
use wire::region::RegionFrame;

const TRUNCATE: TopicOp = TopicOp::Log(LogOp::Truncate);

/// A topic that keeps and deduplicates everything, a producer, and a consumer of `s`.
fn fixture() -> TestBroker {
    let mut broker = TestBroker::new(options(), |policies| {
        let retention = r#"{"retentionTimeInMinutes":-1,"retentionSizeInMB":-1}"#;
        policies.retention = serde_json::from_str(retention).unwrap();
        policies.deduplication_enabled = Some(true);
    });
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.produce(1, named(1, "p"));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker
}

fn shape(broker: &mut TestBroker) -> LogLayout {
    let replies = broker.topic_op(TopicOp::Log(LogOp::Shape));
    let [AdminReply::Shape(shape)] = &replies[..] else { panic!("{replies:?}") };
    (**shape).clone()
}

fn entries(broker: &mut TestBroker) -> u64 {
    shape(broker).ledgers.iter().map(|ledger| ledger.entries).sum()
}

/// The reply that arrives within ten seconds.
fn await_reply(broker: &mut TestBroker) -> AdminReply {
    let after_a_while = |_| {
        broker.advance(Duration::from_millis(100));
        broker.replies().pop()
    };
    (0..100).find_map(after_a_while).unwrap()
}

fn truncate(broker: &mut TestBroker) {
    assert!(broker.topic_op(TRUNCATE).is_empty());
    let reply = await_reply(broker);
    assert!(matches!(reply, AdminReply::Done), "{reply:?}");
}

#[test]
fn truncation_passes_retention_and_compaction_for_good_and_duplicates_are_still_known() {
    let mut broker = fixture();
    broker.send(1, 0, MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() }, b"a");
    broker.topic_op(TopicOp::Compact);
    broker.advance(Duration::from_secs(1));
    broker.topic_op(TopicOp::Log(LogOp::Trim));
    assert_eq!((entries(&mut broker), shape(&mut broker).cursors.len()), (1, 1));
    truncate(&mut broker);
    broker.restart();
    assert_eq!(entries(&mut broker), 0, "truncation I2");
    assert!(matches!(broker.topic_op(TRUNCATE)[..], [AdminReply::Done]), "nothing is left to do");
    broker.connect(3);
    broker.produce(3, named(1, "p"));
    broker.publish(3, 0, "a");
    broker.publish(3, 1, "b");
    assert_eq!(shape(&mut broker).cursors["s"].backlog, 1);
}

#[test]
fn messages_published_after_a_truncation_began_are_kept() {
    let mut broker = fixture();
    broker.publish(1, 0, "old");
    broker.hold_storage = true;
    broker.publish(1, 1, "on its way");
    assert!(broker.topic_op(TRUNCATE).is_empty());
    assert_eq!(broker.failure(TRUNCATE, &[TOPIC, "being truncated"]), FailureKind::AlreadyExists);
    broker.publish(1, 2, "new");
    broker.release_storage();
    assert!(matches!(await_reply(&mut broker), AdminReply::Done));
    broker.take_commands(2);
    broker.flow(2, 10);
    assert_eq!(broker.lines(2), ["message 1 at 0 new"]);
}

#[test]
fn a_truncation_is_answered_when_its_topic_is_unloaded() {
    let mut broker = fixture();
    broker.publish(1, 0, "a");
    assert!(broker.topic_op(TRUNCATE).is_empty());
    assert!(matches!(broker.topic_op(TopicOp::Unload)[..], [AdminReply::Done, AdminReply::Failed(_)]));
}

#[test]
fn i1_unreplicated_entries_are_neither_truncated_nor_trimmed() {
    let mut broker = regions::fixture();
    let [RegionFrame::Open { link, .. }] = to_west(&mut broker)[..] else { panic!("no link") };
    from_west(&mut broker, RegionFrame::Opened { link, incarnation: 42, watermark: None, credit_bytes: 1 << 20 });
    broker.publish(1, 0, "a");
    let [RegionFrame::Entry { position, .. }] = to_west(&mut broker)[..] else { panic!("no entry") };
    assert!(broker.topic_op(TRUNCATE).is_empty());
    assert!(
        matches!(await_reply(&mut broker), AdminReply::Failed(failure) if failure.reason.contains("west still lacks"))
    );
    broker.topic_op(TopicOp::Log(LogOp::Trim));
    assert_eq!(entries(&mut broker), 1);
    assert!(broker.topic_op(TRUNCATE).is_empty());
    // The link has stalled meanwhile and reopens.
    broker.handle(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    to_west(&mut broker);
    broker.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
    broker.advance(Duration::from_secs(1));
    let [.., RegionFrame::Open { link, .. }] = to_west(&mut broker)[..] else { panic!("no new link") };
    from_west(
        &mut broker,
        RegionFrame::Opened { link, incarnation: 42, watermark: Some(position), credit_bytes: 1 << 20 },
    );
    assert!(matches!(await_reply(&mut broker), AdminReply::Done));
    assert_eq!(entries(&mut broker), 0);
    broker.handle(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    broker.publish(1, 1, "b");
    assert_eq!(broker.failure(TRUNCATE, &[TOPIC, "west lacks"]), FailureKind::Precondition);
}

#[test]
fn every_index_leads_to_its_entry_and_one_that_is_gone_to_the_earliest() {
    let mut broker = fixture();
    broker.publish(1, 0, "gone");
    truncate(&mut broker);
    for (sequence, count) in [(10, 3), (20, 1), (30, 2), (40, 1)] {
        broker.send(
            1,
            sequence,
            MessageMetadata { num_messages_in_batch: Some(count), ..MessageMetadata::default() },
            b"",
        );
    }
    broker.restart();
    let mut find = |index| match broker.topic_op(TopicOp::Log(LogOp::FindIndex(index)))[..] {
        [AdminReply::MessageId(view)] => view.position,
        ref other => panic!("{index}: {other:?}"),
    };
    assert_eq!(find(0), Position::EARLIEST);
    assert_eq!([1, 2, 3, 4, 5, 6, 7].map(|index| find(index).entry.0), [0, 0, 0, 1, 2, 2, 3]);
    assert_eq!(broker.failure(TopicOp::Log(LogOp::FindIndex(8)), &[TOPIC]), FailureKind::NotFound);
}

#[test]
fn indexes_continue_after_a_fully_trimmed_topic_is_reloaded_without_a_checkpoint() {
    let mut broker = TestBroker::new(options(), |_| ());
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    (0..2).for_each(|sequence| broker.publish(1, sequence, "gone"));
    truncate(&mut broker);
    broker.restart();
    (1..=2).for_each(|conn| broker.connect(conn));
    broker.subscribe(2, earliest(2, SubType::Shared));
    broker.produce(1, named(1, "p"));
    broker.publish(1, 2, "third");
    let replies = broker.topic_op(TopicOp::Log(LogOp::FindIndex(2)));
    assert!(matches!(replies[..], [AdminReply::MessageId(view)] if view.position.entry.0 == 0), "{replies:?}");
}

#[test]
fn an_analysis_goes_by_the_filter_leaves_out_what_is_acknowledged_and_changes_nothing() {
    let mut broker = fixture();
    for (sequence, colour) in (0..).zip(["red", "red", "blue", "red", "blue"]) {
        let properties = vec![KeyValue { key: "colour".to_owned(), value: colour.to_owned() }];
        broker.send(1, sequence, MessageMetadata { properties, ..MessageMetadata::default() }, b"x");
    }
    broker.flow(2, 2);
    broker.ack(2, &[1], Some(9));
    broker.restart();
    let name = SubscriptionName::parse("s").unwrap();
    let properties = [("jms.selector".to_owned(), "colour = 'red'".to_owned())].into();
    broker.topic_op(TopicOp::SetSubscriptionProperties { name: name.clone(), properties });
    let mut piece =
        |from| match &broker.topic_op(TopicOp::Log(LogOp::Analyze { name: name.clone(), from, entries_max: 3 }))[..] {
            [AdminReply::Analysis(piece)] => **piece,
            other => panic!("{other:?}"),
        };
    let mut all = piece(StartAt::Earliest);
    assert!(all.next.is_some());
    while let Some(next) = all.next {
        all = all.followed_by(piece(StartAt::Position(next)));
    }
    assert_eq!([all.accepted, all.rejected], [EntryCounts { entries: 2, messages: 2 }; 2]);
    assert_eq!(shape(&mut broker).cursors["s"].backlog, 4);
}

#[test]
fn properties_are_answered_when_durable_and_clients_stay() {
    let mut broker = fixture();
    broker.take_commands(1);
    let add = |value| TopicOp::Log(LogOp::ChangeProperties(PropertyChange::Add([("a".to_owned(), value)].into())));
    broker.hold_meta = true;
    assert!(broker.topic_op(add("1".to_owned())).is_empty() && broker.topic_op(add("2".to_owned())).is_empty());
    broker.release_meta();
    assert!(matches!(broker.replies()[..], [AdminReply::Done, AdminReply::Done]));
    assert_eq!(broker.failure(add("x".repeat(64 << 10)), &["limited"]), FailureKind::TooMany);
    assert!(broker.lines(1).is_empty());
    broker.restart();
    assert_eq!(shape(&mut broker).properties["a"], "2");
}

#[test]
fn a_subscription_that_reaches_the_limit_of_holes_is_logged_and_its_acknowledgements_are_listed_from_a_position() {
    let mut broker = fixture();
    broker.broker.topics.by_slot.values_mut().for_each(|topic| topic.path.log.set_cursor_ranges_max(3));
    (0..6).for_each(|n| broker.publish(1, n, "m"));
    broker.flow(2, 10);
    broker.ack(2, &[1, 3, 5], None);
    assert!(broker.alarms.iter().any(|text| text.contains(TOPIC) && text.contains("3 holes")), "{:?}", broker.alarms);
    let all = shape(&mut broker).cursors["s"].acked.clone();
    let replies = broker.topic_op(TopicOp::Log(LogOp::ShapePage(Position::new(all[1].0, all[1].1))));
    let [AdminReply::Shape(page)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((&page.cursors["s"].acked[..], page.next_page), (&all[1..], None));
}
