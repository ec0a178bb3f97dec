//! Operators look into a log, and make it shorter.

use super::regions::{self, from_west, to_west, west};
use crate::admin_command::{AdminReply, FailureKind, StartAt, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use crate::io::{BrokerInput, RegionEvent};
use crate::log_command::{LogOp, LogShape, PropertyChange, Tally};
use base::{Position, SubscriptionName};
use std::time::Duration;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{KeyValue, MessageMetadata};
use wire::region::RegionFrame;

const TRUNCATE: TopicOp = TopicOp::Log(LogOp::Truncate);

/// A topic that keeps and deduplicates everything, a producer, and a consumer of `s`.
fn bed() -> Bed {
    let mut bed = Bed::new(options(), |policies| {
        let retention = r#"{"retentionTimeInMinutes":-1,"retentionSizeInMB":-1}"#;
        policies.retention = serde_json::from_str(retention).unwrap();
        policies.deduplication_enabled = Some(true);
    });
    (1..=2).for_each(|conn| bed.connect(conn));
    bed.produce(1, named(1, "p"));
    bed.subscribe(2, earliest(2, SubType::Shared));
    bed
}

fn shape(bed: &mut Bed) -> LogShape {
    let replies = bed.ask(TopicOp::Log(LogOp::Shape));
    let [AdminReply::Shape(shape)] = &replies[..] else { panic!("{replies:?}") };
    (**shape).clone()
}

fn entries(bed: &mut Bed) -> u64 {
    shape(bed).ledgers.iter().map(|ledger| ledger.entries).sum()
}

/// The answer that comes within ten seconds.
fn later(bed: &mut Bed) -> AdminReply {
    let after_a_while = |_| {
        bed.pass(Duration::from_millis(100));
        bed.replies().pop()
    };
    (0..100).find_map(after_a_while).unwrap()
}

fn truncate(bed: &mut Bed) {
    assert!(bed.ask(TRUNCATE).is_empty());
    let reply = later(bed);
    assert!(matches!(reply, AdminReply::Done), "{reply:?}");
}

#[test]
fn truncation_passes_retention_and_compaction_for_good_and_duplicates_are_still_known() {
    let mut bed = bed();
    bed.send(1, 0, MessageMetadata { partition_key: Some("k".to_owned()), ..MessageMetadata::default() }, b"a");
    bed.ask(TopicOp::Compact);
    bed.pass(Duration::from_secs(1));
    bed.ask(TopicOp::Log(LogOp::Trim));
    assert_eq!((entries(&mut bed), shape(&mut bed).cursors.len()), (1, 2));
    truncate(&mut bed);
    bed.restart();
    assert_eq!(entries(&mut bed), 0, "truncation I2");
    assert!(matches!(bed.ask(TRUNCATE)[..], [AdminReply::Done]), "nothing is left to do");
    bed.connect(3);
    bed.produce(3, named(1, "p"));
    bed.publish(3, 0, "a");
    bed.publish(3, 1, "b");
    assert_eq!(shape(&mut bed).cursors["s"].backlog, 1);
}

#[test]
fn what_is_published_after_a_truncation_began_stays() {
    let mut bed = bed();
    bed.publish(1, 0, "old");
    bed.hold_storage = true;
    bed.publish(1, 1, "on its way");
    assert!(bed.ask(TRUNCATE).is_empty());
    assert_eq!(bed.failure(TRUNCATE, &[TOPIC, "being truncated"]), FailureKind::AlreadyExists);
    bed.publish(1, 2, "new");
    bed.release_storage();
    assert!(matches!(later(&mut bed), AdminReply::Done));
    bed.taken(2);
    bed.flow(2, 10);
    assert_eq!(bed.said(2), ["message 1 at 0 new"]);
}

#[test]
fn a_truncation_is_answered_when_its_topic_is_unloaded() {
    let mut bed = bed();
    bed.publish(1, 0, "a");
    assert!(bed.ask(TRUNCATE).is_empty());
    assert!(matches!(bed.ask(TopicOp::Unload)[..], [AdminReply::Done, AdminReply::Failed(_)]));
}

#[test]
fn i1_what_another_region_lacks_is_neither_truncated_nor_trimmed() {
    let mut bed = regions::bed();
    let [RegionFrame::Open { link, .. }] = to_west(&mut bed)[..] else { panic!("no link") };
    from_west(&mut bed, RegionFrame::Opened { link, incarnation: 42, watermark: None, credit_bytes: 1 << 20 });
    bed.publish(1, 0, "a");
    let [RegionFrame::Entry { position, .. }] = to_west(&mut bed)[..] else { panic!("no entry") };
    assert!(bed.ask(TRUNCATE).is_empty());
    assert!(matches!(later(&mut bed), AdminReply::Failed(failure) if failure.reason.contains("west still lacks")));
    bed.ask(TopicOp::Log(LogOp::Trim));
    assert_eq!(entries(&mut bed), 1);
    assert!(bed.ask(TRUNCATE).is_empty());
    // The link has stalled meanwhile, and begins anew.
    bed.hear(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    to_west(&mut bed);
    bed.hear(BrokerInput::Region(RegionEvent::Up { region: west() }));
    bed.pass(Duration::from_secs(1));
    let [.., RegionFrame::Open { link, .. }] = to_west(&mut bed)[..] else { panic!("no new link") };
    from_west(
        &mut bed,
        RegionFrame::Opened { link, incarnation: 42, watermark: Some(position), credit_bytes: 1 << 20 },
    );
    assert!(matches!(later(&mut bed), AdminReply::Done));
    assert_eq!(entries(&mut bed), 0);
    bed.hear(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    bed.publish(1, 1, "b");
    assert_eq!(bed.failure(TRUNCATE, &[TOPIC, "west lacks"]), FailureKind::Precondition);
}

#[test]
fn every_index_leads_to_its_entry_and_one_that_is_gone_to_the_earliest() {
    let mut bed = bed();
    bed.publish(1, 0, "gone");
    truncate(&mut bed);
    for (sequence, count) in [(10, 3), (20, 1), (30, 2), (40, 1)] {
        bed.send(
            1,
            sequence,
            MessageMetadata { num_messages_in_batch: Some(count), ..MessageMetadata::default() },
            b"",
        );
    }
    bed.restart();
    let mut find = |index| match bed.ask(TopicOp::Log(LogOp::FindIndex(index)))[..] {
        [AdminReply::MessageId(view)] => view.position,
        ref other => panic!("{index}: {other:?}"),
    };
    assert_eq!(find(0), Position::EARLIEST);
    assert_eq!([1, 2, 3, 4, 5, 6, 7].map(|index| find(index).entry.0), [0, 0, 0, 1, 2, 2, 3]);
    assert_eq!(bed.failure(TopicOp::Log(LogOp::FindIndex(8)), &[TOPIC]), FailureKind::NotFound);
}

#[test]
fn an_analysis_goes_by_the_filter_leaves_out_what_is_acknowledged_and_changes_nothing() {
    let mut bed = bed();
    for (sequence, colour) in (0..).zip(["red", "red", "blue", "red", "blue"]) {
        let properties = vec![KeyValue { key: "colour".to_owned(), value: colour.to_owned() }];
        bed.send(1, sequence, MessageMetadata { properties, ..MessageMetadata::default() }, b"x");
    }
    bed.flow(2, 2);
    bed.ack(2, &[1], Some(9));
    bed.restart();
    let name = SubscriptionName::parse("s").unwrap();
    let properties = [("jms.selector".to_owned(), "colour = 'red'".to_owned())].into();
    bed.ask(TopicOp::SetSubscriptionProperties { name: name.clone(), properties });
    let mut piece = |from| match &bed.ask(TopicOp::Log(LogOp::Analyze { name: name.clone(), from, entries_max: 3 }))[..]
    {
        [AdminReply::Analysis(piece)] => **piece,
        other => panic!("{other:?}"),
    };
    let mut all = piece(StartAt::Earliest);
    assert!(all.next.is_some());
    while let Some(next) = all.next {
        all = all.followed_by(piece(StartAt::Position(next)));
    }
    assert_eq!([all.accepted, all.rejected], [Tally { entries: 2, messages: 2 }; 2]);
    assert_eq!(shape(&mut bed).cursors["s"].backlog, 4);
}

#[test]
fn properties_are_answered_when_durable_and_clients_stay() {
    let mut bed = bed();
    bed.taken(1);
    let add = |value| TopicOp::Log(LogOp::ChangeProperties(PropertyChange::Add([("a".to_owned(), value)].into())));
    bed.hold_meta = true;
    assert!(bed.ask(add("1".to_owned())).is_empty() && bed.ask(add("2".to_owned())).is_empty());
    bed.release_meta();
    assert!(matches!(bed.replies()[..], [AdminReply::Done, AdminReply::Done]));
    assert_eq!(bed.failure(add("x".repeat(64 << 10)), &["limited"]), FailureKind::TooMany);
    assert!(bed.said(1).is_empty());
    bed.restart();
    assert_eq!(shape(&mut bed).properties["a"], "2");
}

#[test]
fn a_subscription_that_reaches_the_limit_of_holes_is_logged_and_its_acknowledgements_are_listed_from_a_position() {
    let mut bed = bed();
    bed.broker.topics.by_slot.values_mut().for_each(|topic| topic.ledger.set_cursor_ranges_max(3));
    (0..6).for_each(|n| bed.publish(1, n, "m"));
    bed.flow(2, 10);
    bed.ack(2, &[1, 3, 5], None);
    assert!(bed.alarms.iter().any(|text| text.contains(TOPIC) && text.contains("3 holes")), "{:?}", bed.alarms);
    let all = shape(&mut bed).cursors["s"].acked.clone();
    let replies = bed.ask(TopicOp::Log(LogOp::ShapePage(Position::new(all[1].0, all[1].1))));
    let [AdminReply::Shape(page)] = &replies[..] else { panic!("{replies:?}") };
    assert_eq!((&page.cursors["s"].acked[..], page.next_page), (&all[1..], None));
}
