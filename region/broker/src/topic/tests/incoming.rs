//! Entries come from another region.

use super::regions::{bed, from_west, to_west};
use crate::admin_command::TopicOp;
use crate::bed::clients::earliest;
use crate::bed::{Bed, TOPIC};
use base::{EntryData, LedgerId, Position, TopicName};
use bytes::Bytes;
use tenancy::{ClusterData, keys};
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

/// The other region's number for its link.
const LINK: u64 = 5 << 24 | 1;

/// A place in the other region's log; −1 is before the first entry.
fn at(entry: i64) -> Position {
    if entry < 0 { Position::EARLIEST } else { Position::new(LedgerId(9), entry) }
}

fn open(topic: &str) -> RegionFrame {
    RegionFrame::Open { link: LINK, topic: TopicName::parse(topic).unwrap() }
}

/// Opens the link; answers up to where this region has everything.
fn opened(bed: &mut Bed) -> Option<Position> {
    from_west(bed, open(TOPIC));
    let frames = to_west(bed);
    let [RegionFrame::Opened { link: LINK, watermark, .. }] = &frames[..] else { panic!("{frames:?}") };
    *watermark
}

fn entry(bed: &mut Bed, previous: i64, entry: i64) {
    let body = build_body(&MessageMetadata::default(), format!("w{entry}").as_bytes());
    let data = EntryData::new(Bytes::new(), body);
    from_west(bed, RegionFrame::Entry { link: LINK, previous: at(previous), position: at(entry), data });
}

/// What the other region was told: up to where everything is stored, or from where on it shall send again.
fn told(bed: &mut Bed) -> Vec<String> {
    let words = |frame| match frame {
        RegionFrame::Ack { position, .. } => format!("stored {}", position.entry.0),
        RegionFrame::Rewind { watermark, .. } => format!("again after {}", watermark.map_or(-1, |at| at.entry.0)),
        RegionFrame::Refused { retry, reason, .. } => format!("refused, retry {retry}: {reason}"),
        other => format!("{other:?}"),
    };
    to_west(bed).into_iter().map(words).collect()
}

/// Subscribes on connection 2 and takes what there is.
fn read(bed: &mut Bed) -> Vec<String> {
    bed.connect(2);
    bed.subscribe(2, earliest(7, SubType::Shared));
    bed.flow(2, 100);
    let said = bed.said(2);
    assert_eq!(said[0], "success 7");
    said[1..].to_vec()
}

#[test]
fn each_entry_is_stored_once_and_says_where_it_came_from() {
    let mut bed = bed();
    to_west(&mut bed);
    assert_eq!(opened(&mut bed), None);
    entry(&mut bed, -1, 0);
    entry(&mut bed, 0, 3);
    assert_eq!(told(&mut bed), ["stored 0", "stored 3"]);
    entry(&mut bed, -1, 0);
    entry(&mut bed, 0, 3);
    told(&mut bed);
    bed.publish(1, 0, "own");
    assert_eq!(read(&mut bed), ["message 1 at 0 w0 from west", "message 1 at 1 w3 from west", "message 1 at 2 own"]);
}

#[test]
fn behind_a_gap_nothing_is_stored_until_it_is_filled() {
    let mut bed = bed();
    to_west(&mut bed);
    opened(&mut bed);
    entry(&mut bed, -1, 0);
    told(&mut bed);
    entry(&mut bed, 1, 2);
    entry(&mut bed, 2, 3);
    assert_eq!(told(&mut bed), ["again after 0"], "it asks once");
    entry(&mut bed, 0, 1);
    entry(&mut bed, 1, 2);
    assert_eq!(told(&mut bed), ["stored 1", "stored 2"]);
    assert_eq!(read(&mut bed).len(), 3);
}

#[test]
fn after_a_restart_the_other_region_hears_up_to_where_everything_is_here() {
    let mut bed = bed();
    to_west(&mut bed);
    opened(&mut bed);
    entry(&mut bed, -1, 0);
    entry(&mut bed, 0, 1);
    bed.restart();
    bed.sent.clear();
    assert_eq!(opened(&mut bed), Some(at(1)));
    entry(&mut bed, 0, 1);
    entry(&mut bed, 1, 2);
    assert_eq!(told(&mut bed).last().unwrap(), "stored 2");
    assert_eq!(read(&mut bed).len(), 3);
}

#[test]
fn a_region_that_a_namespace_does_not_replicate_with_is_refused_for_now() {
    let mut bed = bed();
    to_west(&mut bed);
    from_west(&mut bed, open("persistent://acme/other/t"));
    let told_missing = told(&mut bed);
    assert!(
        told_missing[0].starts_with("refused, retry true: namespace acme/other does not exist"),
        "{told_missing:?}"
    );
    let (west, unknown) = (keys::cluster_key(&super::regions::west()), ClusterData::default());
    bed.put(west, &unknown);
    from_west(&mut bed, open(TOPIC));
    let told_unknown = told(&mut bed);
    assert!(told_unknown[0].contains("region west has no number here"), "{told_unknown:?}");
    bed.set_policies(|_| ());
    told(&mut bed);
    from_west(&mut bed, open(TOPIC));
    let told_apart = told(&mut bed);
    assert!(told_apart[0].contains("does not replicate with west"), "{told_apart:?}");
}

#[test]
fn a_topic_that_closes_ends_the_link_and_a_terminated_one_still_takes_entries() {
    let mut bed = bed();
    to_west(&mut bed);
    opened(&mut bed);
    bed.ask(TopicOp::Terminate);
    told(&mut bed);
    entry(&mut bed, -1, 0);
    assert_eq!(told(&mut bed), ["stored 0"]);
    bed.ask(TopicOp::Unload);
    let told = told(&mut bed);
    assert!(told.iter().any(|words| words.starts_with("refused, retry true: the topic is unloaded")), "{told:?}");
    assert_eq!(read(&mut bed), ["message 1 at 0 w0 from west"]);
}
