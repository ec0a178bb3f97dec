//! One region of three is gone: `east` is a whole broker, and a test plays `west`, which is lost, and `north`.

use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC, options};
use crate::io::{BrokerInput, RegionEvent};
use base::{EntryData, LedgerId, Position, RegionId, RegionName, TopicName};
use bytes::Bytes;
use cursors::Placed;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::{ClusterData, keys};
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;
use wire::pulsar::command_subscribe::SubType;
use wire::region::RegionFrame;

const WEST: RegionId = RegionId(2);
const NORTH: RegionId = RegionId(3);
/// The numbers of their links.
const OF_WEST: u64 = 5 << 24 | 1;
const OF_NORTH: u64 = 6 << 24 | 1;

fn region(name: &str) -> RegionName {
    RegionName::parse(name).unwrap()
}

/// An entry's place in the log of `west`, where it was published.
fn at(entry: i64) -> Position {
    if entry < 0 { Position::EARLIEST } else { Position::new(LedgerId::compose(WEST, 9), entry) }
}

fn bed() -> Bed {
    let mut bed = Bed::new(options(), |_| ());
    for (name, number) in [("east", 1), ("west", 2), ("north", 3)] {
        let data = ClusterData { number: Some(RegionId(number)), ..ClusterData::default() };
        bed.put(keys::cluster_key(&region(name)), &data);
    }
    let all = BTreeSet::from(["east", "west", "north"].map(region));
    bed.set_policies(|policies| policies.replication_clusters = all);
    for name in ["west", "north"] {
        bed.hear(BrokerInput::Region(RegionEvent::Up { region: region(name) }));
    }
    bed.connect(1);
    bed.produce(1, named(1, "p"));
    for frame in to_north(&mut bed) {
        if let RegionFrame::Open { link, .. } = frame {
            hear(
                &mut bed,
                "north",
                RegionFrame::Opened { link, incarnation: 7, watermark: None, credit_bytes: 1 << 20 },
            );
        }
    }
    bed
}

fn hear(bed: &mut Bed, from: &str, frame: RegionFrame) {
    bed.hear(BrokerInput::Region(RegionEvent::Frame { from: region(from), frame }));
}

/// Frames of links that `north` was sent.
fn to_north(bed: &mut Bed) -> Vec<RegionFrame> {
    let sent = std::mem::take(&mut bed.sent).into_iter().filter(|(to, _)| *to == region("north"));
    let is_told = |frame: &RegionFrame| matches!(frame, RegionFrame::Told { .. } | RegionFrame::Policy { .. });
    sent.map(|(_, frame)| frame).filter(|frame| !is_told(frame)).collect()
}

fn topic() -> TopicName {
    TopicName::parse(TOPIC).unwrap()
}

/// Entries of `west`, brought by one of the two.
fn entries(bed: &mut Bed, from: &str, link: u64, numbers: std::ops::Range<i64>) {
    for entry in numbers {
        let data =
            EntryData::new(Bytes::new(), build_body(&MessageMetadata::default(), format!("w{entry}").as_bytes()));
        hear(bed, from, RegionFrame::Entry { link, previous: at(entry - 1), position: at(entry), data });
    }
}

/// `north` says that it has so many of the entries of `west`.
fn north_has(bed: &mut Bed, entries: u32) {
    let there = Position::new(LedgerId::compose(NORTH, 4), 0);
    let said = Placed(vec![(at(0), there, entries)]).encode().into();
    hear(bed, "north", RegionFrame::Told { link: OF_NORTH, said });
}

/// `west` has sent four entries here; of those `north` has the first only.
fn torn() -> Bed {
    let mut bed = bed();
    hear(&mut bed, "west", RegionFrame::Open { link: OF_WEST, topic: topic() });
    hear(&mut bed, "north", RegionFrame::Open { link: OF_NORTH, topic: topic() });
    entries(&mut bed, "west", OF_WEST, 0..4);
    north_has(&mut bed, 1);
    bed.pass(Duration::from_secs(1));
    to_north(&mut bed);
    bed
}

fn down(bed: &mut Bed) {
    bed.hear(BrokerInput::Region(RegionEvent::Down { region: region("west"), reason: "lost".to_owned() }));
}

#[test]
fn what_only_this_region_has_of_a_lost_one_is_sent_to_the_other_in_its_order() {
    let mut bed = torn();
    down(&mut bed);
    let frames = to_north(&mut bed);
    let [RegionFrame::Carry { link, origin: WEST, .. }] = frames[..] else { panic!("{frames:?}") };
    hear(
        &mut bed,
        "north",
        RegionFrame::Opened { link, incarnation: 7, watermark: Some(at(0)), credit_bytes: 1 << 20 },
    );
    let sent = to_north(&mut bed).into_iter().map(|frame| match frame {
        RegionFrame::Entry { link: on, previous, position, .. } if on == link => (previous, position),
        other => panic!("{other:?}"),
    });
    assert_eq!(sent.collect::<Vec<_>>(), [(at(0), at(1)), (at(1), at(2)), (at(2), at(3))]);
    north_has(&mut bed, 4);
    let frames = to_north(&mut bed);
    let closes = |frame: &RegionFrame| matches!(frame, RegionFrame::Close { link: on, .. } if *on == link);
    assert!(frames.iter().any(closes), "{frames:?}");
}

#[test]
fn a_region_that_is_back_brings_its_entries_itself() {
    let mut bed = torn();
    down(&mut bed);
    bed.hear(BrokerInput::Region(RegionEvent::Up { region: region("west") }));
    let frames = to_north(&mut bed);
    assert!(matches!(frames[..], [RegionFrame::Carry { .. }, RegionFrame::Close { .. }]), "{frames:?}");
}

#[test]
fn the_log_keeps_what_another_region_is_still_to_get_from_a_third() {
    let mut bed = torn();
    let mark = |bed: &mut Bed| {
        let replies = bed.ask(TopicOp::InternalStats);
        let [AdminReply::Internal(stats)] = &replies[..] else { panic!("{replies:?}") };
        stats.cursors["pulsar.repl.north"].number_of_entries_since_first_not_acked_message
    };
    assert_eq!(mark(&mut bed), 3, "north lacks the last three");
    north_has(&mut bed, 4);
    assert_eq!(mark(&mut bed), 0);
}

#[test]
fn entries_of_a_lost_region_are_taken_from_whoever_has_them_and_from_itself_when_it_is_back() {
    let mut bed = bed();
    hear(&mut bed, "west", RegionFrame::Open { link: OF_WEST, topic: topic() });
    entries(&mut bed, "west", OF_WEST, 0..1);
    down(&mut bed);
    hear(&mut bed, "north", RegionFrame::Carry { link: OF_NORTH, topic: topic(), origin: WEST });
    entries(&mut bed, "north", OF_NORTH, 0..3);
    bed.hear(BrokerInput::Region(RegionEvent::Up { region: region("west") }));
    bed.sent.clear();
    hear(&mut bed, "west", RegionFrame::Open { link: OF_WEST + 1, topic: topic() });
    let opened = |(_, frame): &(RegionName, RegionFrame)| match frame {
        RegionFrame::Opened { watermark, .. } => *watermark,
        _ => None,
    };
    assert_eq!(bed.sent.iter().find_map(opened), Some(at(2)));
    entries(&mut bed, "west", OF_WEST + 1, 2..4);
    bed.connect(2);
    bed.subscribe(2, earliest(7, SubType::Shared));
    bed.flow(2, 100);
    let said = bed.said(2).join("\n");
    let texts = ["w0", "w1", "w2", "w3"].map(|text| said.matches(&format!(" {text} ")).count());
    assert_eq!(texts, [1; 4], "{said}");
}

#[test]
fn a_topic_that_cannot_be_opened_is_not_taken_for_deleted_by_another_region() {
    let mut bed = bed();
    bed.ask(TopicOp::Unload);
    bed.put(keys::managed_ledger_key(&topic()), &"damaged");
    to_north(&mut bed);
    hear(&mut bed, "north", RegionFrame::Open { link: OF_NORTH, topic: topic() });
    let answers = to_north(&mut bed);
    let [RegionFrame::Refused { retry, reason, .. }] = &answers[..] else { panic!("{answers:?}") };
    assert!(*retry && reason.contains("cannot be opened"), "it keeps its messages and asks again: {reason}");
}
