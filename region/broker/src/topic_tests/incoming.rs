//! Tests of entries that arrive from another region.

use super::regions::{fixture, from_west, replicate, to_west, unreplicated};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::TopicOp;
use base::{EntryData, LedgerId, Position, TopicName};
use bytes::Bytes;
use tenancy::{ClusterData, keys};
use wire::bookie::BookieRequest;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;
use wire::region::{RegionFrame, StatedGeneration};

/// The other region's number for its link.
const LINK: u64 = 5 << 24 | 1;

/// A position in the other region's log; −1 is before the first entry.
fn at(entry: i64) -> Position {
    if entry < 0 { Position::EARLIEST } else { Position::new(LedgerId(9), entry) }
}

fn open(topic: &str) -> RegionFrame {
    RegionFrame::Open {
        link: LINK,
        topic: TopicName::parse(topic).unwrap(),
        generation: StatedGeneration::FIRST,
        copy: None,
    }
}

/// Opens the link and returns this region's watermark.
fn opened(broker: &mut TestBroker) -> Option<Position> {
    from_west(broker, open(TOPIC));
    let mut frames = to_west(broker);
    // A replica without clients also reports that it is idle.
    frames.pop_if(|frame| matches!(frame, RegionFrame::AckSyncReply { payload, .. } if payload.starts_with(b"s{")));
    let [RegionFrame::Opened { link: LINK, watermark, .. }, _formats] = &frames[..] else { panic!("{frames:?}") };
    *watermark
}

fn entry(broker: &mut TestBroker, previous: i64, entry: i64) {
    let body = build_body(&MessageMetadata::default(), format!("w{entry}").as_bytes());
    let data = EntryData::new(Bytes::new(), body);
    from_west(broker, RegionFrame::Entry { link: LINK, previous: at(previous), position: at(entry), data });
}

/// The acks, rewinds and rejections sent to the other region, as text.
fn responses(broker: &mut TestBroker) -> Vec<String> {
    let text = |frame| match frame {
        RegionFrame::Ack { position, .. } => format!("stored {}", position.entry.0),
        RegionFrame::Rewind { watermark, .. } => format!("again after {}", watermark.map_or(-1, |at| at.entry.0)),
        RegionFrame::Refused { retry, reason, .. } => format!("refused, retry {retry}: {reason}"),
        other => format!("{other:?}"),
    };
    to_west(broker).into_iter().map(text).collect()
}

/// Subscribes on connection 2 and returns the delivered messages.
fn read(broker: &mut TestBroker) -> Vec<String> {
    broker.connect(2);
    broker.subscribe(2, earliest(7, SubType::Shared));
    broker.flow(2, 100);
    let said = broker.lines(2);
    assert_eq!(said[0], "success 7");
    said[1..].to_vec()
}

#[test]
fn each_entry_is_stored_once_and_says_where_it_came_from() {
    let mut broker = fixture();
    to_west(&mut broker);
    assert_eq!(opened(&mut broker), None);
    entry(&mut broker, -1, 0);
    entry(&mut broker, 0, 3);
    assert_eq!(responses(&mut broker), ["stored 0", "stored 3"]);
    entry(&mut broker, -1, 0);
    entry(&mut broker, 0, 3);
    responses(&mut broker);
    broker.publish(1, 0, "own");
    assert_eq!(read(&mut broker), ["message 1 at 0 w0 from west", "message 1 at 1 w3 from west", "message 1 at 2 own"]);
}

#[test]
fn after_a_gap_nothing_is_stored_until_it_is_filled() {
    let mut broker = fixture();
    to_west(&mut broker);
    opened(&mut broker);
    entry(&mut broker, -1, 0);
    responses(&mut broker);
    entry(&mut broker, 1, 2);
    entry(&mut broker, 2, 3);
    assert_eq!(responses(&mut broker), ["again after 0"], "it asks once");
    entry(&mut broker, 0, 1);
    entry(&mut broker, 1, 2);
    assert_eq!(responses(&mut broker), ["stored 1", "stored 2"]);
    assert_eq!(read(&mut broker).len(), 3);
}

#[test]
fn the_watermark_is_reported_after_a_restart() {
    let mut broker = fixture();
    to_west(&mut broker);
    opened(&mut broker);
    entry(&mut broker, -1, 0);
    entry(&mut broker, 0, 1);
    broker.restart();
    broker.sent.clear();
    assert_eq!(opened(&mut broker), Some(at(1)));
    entry(&mut broker, 0, 1);
    entry(&mut broker, 1, 2);
    assert_eq!(responses(&mut broker).last().unwrap(), "stored 2");
    assert_eq!(read(&mut broker).len(), 3);
}

#[test]
fn a_region_that_a_namespace_does_not_replicate_with_is_refused_for_now() {
    let mut broker = fixture();
    to_west(&mut broker);
    from_west(&mut broker, open("persistent://acme/other/t"));
    let missing = responses(&mut broker);
    assert!(missing[0].starts_with("refused, retry true: namespace acme/other does not exist"), "{missing:?}");
    let west = keys::cluster_key(&super::regions::west());
    let unknown = ClusterData::default();
    broker.put(west, &unknown);
    from_west(&mut broker, open(TOPIC));
    let unregistered = responses(&mut broker);
    assert!(unregistered[0].contains("region west has no number here"), "{unregistered:?}");
    broker.set_policies(|_| ());
    responses(&mut broker);
    from_west(&mut broker, open(TOPIC));
    let not_replicated = responses(&mut broker);
    assert!(not_replicated[0].contains("does not replicate with west"), "{not_replicated:?}");
}

#[test]
fn a_topic_that_closes_ends_the_link_and_a_terminated_one_still_takes_entries() {
    let mut broker = fixture();
    to_west(&mut broker);
    opened(&mut broker);
    broker.topic_op(TopicOp::Terminate);
    responses(&mut broker);
    entry(&mut broker, -1, 0);
    assert_eq!(responses(&mut broker), ["stored 0"]);
    broker.topic_op(TopicOp::Unload);
    let replies = responses(&mut broker);
    assert!(replies.iter().any(|text| text.starts_with("refused, retry true: the topic is unloaded")), "{replies:?}");
    assert_eq!(read(&mut broker), ["message 1 at 0 w0 from west"]);
}

/// Connects a producer, and publishes `count` messages of this size.
fn publish_own(broker: &mut TestBroker, count: u64, bytes: usize) {
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    (0..count).for_each(|sequence| broker.publish(1, sequence, &"x".repeat(bytes)));
    assert_eq!(broker.lines(1).len() as u64, count + 1);
}

#[test]
fn a_log_that_was_never_replicated_is_not_replayed_when_replication_starts() {
    let mut broker = unreplicated();
    publish_own(&mut broker, 65, 1 << 20);
    let own = LedgerId(broker.id(0).ledger_id);
    broker.topic_op(TopicOp::Unload);
    for open in ["with the mark", "with the checkpoint"] {
        broker.restart();
        broker.hold_storage = true;
        broker.set_policies(replicate);
        broker.connect(1);
        broker.produce(1, named(1, "p"));
        while broker.lines(1) != ["producer 1 p"] {
            assert!(!broker.held_storage.is_empty(), "{open}: the topic does not open");
            for (_, request) in &broker.held_storage {
                let is_replay =
                    matches!(request, BookieRequest::Read { ledger, from, .. } if *ledger == own && from.0 < 64);
                assert!(!is_replay, "replay I4, {open}: {request:?}");
            }
            broker.flush_held_storage();
        }
        broker.release_storage();
    }
}

#[test]
fn the_watermark_is_found_again_after_a_time_without_replication() {
    // With deduplication, the topic derives state before replication starts.
    for deduplication in [false, true] {
        let mut broker = unreplicated();
        publish_own(&mut broker, 2, 1);
        broker.set_policies(|policies| policies.deduplication_enabled = Some(deduplication));
        broker.set_policies(replicate);
        assert_eq!(opened(&mut broker), None);
        entry(&mut broker, -1, 0);
        broker.restart();
        broker.set_policies(|_| ());
        publish_own(&mut broker, 2, 1);
        broker.set_policies(replicate);
        broker.sent.clear();
        assert_eq!(opened(&mut broker), Some(at(0)), "deduplication {deduplication}");
    }
}

#[test]
fn replication_that_starts_while_the_topic_opens_accepts_links() {
    let mut broker = unreplicated();
    broker.connect(1);
    broker.hold_meta = true;
    broker.produce(1, named(1, "p"));
    broker.set_policies(replicate);
    broker.release_meta();
    assert_eq!(opened(&mut broker), None);
}
