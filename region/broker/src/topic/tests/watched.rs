//! What operators see of a topic on its way to another region, and proofs of what its log holds.

use super::regions::{bed, from_west, to_west, west};
use crate::admin_command::{AdminCommand, AdminReply, TopicOp};
use crate::bed::Bed;
use crate::io::{BrokerInput, RegionEvent};
use base::{Position, RegionId, RegionName};
use parity::{Check, DigestAsk, DigestPiece, TopicLink};
use std::time::Duration;
use wire::pulsar::MessageMetadata;
use wire::region::RegionFrame;

fn link(bed: &mut Bed) -> TopicLink {
    let replies = bed.command(AdminCommand::Lags { after: None });
    let [AdminReply::Lags { list, last: None }] = &replies[..] else { panic!("{replies:?}") };
    let [(_, links)] = &list[..] else { panic!("{list:?}") };
    links[0].clone()
}

fn open(bed: &mut Bed) -> u64 {
    let frames = to_west(bed);
    let [RegionFrame::Open { link, .. }] = &frames[..] else { panic!("{frames:?}") };
    from_west(bed, RegionFrame::Opened { link: *link, incarnation: 42, watermark: None, credit_bytes: 1 << 20 });
    *link
}

fn last(bed: &mut Bed) -> Position {
    let replies = bed.ask(TopicOp::LastMessageId);
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    last.position
}

#[test]
fn what_the_other_region_lacks_is_counted_until_it_confirms() {
    let mut bed = bed();
    open(&mut bed);
    bed.publish(1, 0, "a");
    bed.publish(1, 1, "b");
    bed.pass(Duration::from_secs(2));
    let behind = link(&mut bed);
    assert_eq!((behind.lag.messages, behind.lag.age_ms, behind.progress_ms, behind.trouble), (2, 2_000, None, None));
    assert!(behind.lag.bytes > 0);
    bed.hear(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    bed.pass(Duration::from_secs(9));
    assert_eq!(link(&mut bed).trouble.unwrap(), "there is no connection to the region");
    let connection = bed.broker.core().connection(&west());
    assert_eq!((connection.is_up, connection.reason.as_deref()), (false, Some("no route")));
}

#[test]
fn stats_have_the_fields_that_tell_why_a_replicator_stands_still() {
    let mut bed = bed();
    let link = open(&mut bed);
    bed.publish(1, 0, "a");
    let (position, taken_ms) = (last(&mut bed), bed.now.wall_ms);
    from_west(&mut bed, RegionFrame::Ack { link, position, credit_bytes: 1 << 20 });
    let replies = bed.ask(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    let shown = serde_json::to_value(&stats.replication["west"]).unwrap();
    assert_eq!((&shown["replicatorState"], &shown["producerState"]), (&"STARTED".into(), &"READY".into()));
    assert_eq!(shown["replicatorHealth"], serde_json::json!({ "healthy": true, "message": null }));
    for key in ["lastCursorReadStartedAt", "lastSendStartedAt", "lastReplicationSucceededAt"] {
        assert_eq!(shown[key], taken_ms, "{key}");
    }
    let sum = crate::stats::TopicStats::sum([&**stats]);
    let shown = serde_json::to_value(&sum.replication["west"]).unwrap();
    assert_eq!(shown.get("replicatorState"), None, "partitions together have no state");
}

fn piece(bed: &mut Bed, ask: DigestAsk) -> DigestPiece {
    let replies = bed.ask(TopicOp::Digest(Box::new(ask)));
    let [AdminReply::Digest(piece)] = &replies[..] else { panic!("{replies:?}") };
    (**piece).clone()
}

fn among(names: &[&str]) -> Vec<RegionName> {
    names.iter().map(|name| RegionName::parse(name).unwrap()).collect()
}

#[test]
fn proofs_are_equal_where_the_log_is_and_leave_out_what_is_for_some_regions_only() {
    let mut bed = bed();
    for (sequence, text) in [(0, "a"), (1, "b")] {
        bed.publish(1, sequence, text);
    }
    let only = MessageMetadata { replicate_to: vec!["north".to_owned()], ..MessageMetadata::default() };
    bed.send(1, 2, only, b"c");
    let regions = among(&["east", "west"]);
    let mut check = Check::new(regions);
    // The log beside itself.
    while check.verdict().is_none() {
        for ask in check.asks() {
            let answer = piece(&mut bed, ask.ask);
            assert_eq!((answer.left_out, answer.rest_ms), (1, 0));
            check.take(ask.region, Some(answer));
        }
    }
    let verdict = check.verdict().unwrap();
    let proof = &verdict.origins[&RegionId(1)];
    assert_eq!((verdict.difference, verdict.left_out, proof.entries, proof.messages), (None, 1, 2, 2));
}

#[test]
fn logs_are_read_for_proofs_no_faster_than_publishers_can_bear() {
    let mut bed = bed();
    bed.publish(1, 0, "a");
    let ask = |from| DigestAsk { among: among(&["east"]), from, open: Vec::new(), block_entries: 1024, only: None };
    // Small logs cost little.
    for _ in 0..1_000 {
        assert_eq!(piece(&mut bed, ask(None)).rest_ms, 0);
    }
    let large = vec![7; 4 << 20];
    bed.send(1, 1, MessageMetadata::default(), &large);
    let from = Some(last(&mut bed));
    let mut read = 0;
    let rest = loop {
        let answer = piece(&mut bed, ask(from));
        if answer.rest_ms > 0 {
            assert_eq!((answer.next, answer.blocks.len(), answer.is_end), (from, 0, false), "it tells nothing else");
            break answer.rest_ms;
        }
        read += 1;
        assert!(read < 10, "there is a limit");
    };
    bed.pass(Duration::from_millis(rest));
    assert_eq!(piece(&mut bed, ask(from)).rest_ms, 0);
}
