//! Tests of a topic's replication status and of log digests.

use super::regions::{fixture, from_west, to_west, west};
use crate::fixture::TestBroker;
use api::admin_command::{AdminCommand, AdminReply, TopicOp};
use api::io::{BrokerInput, RegionEvent};
use base::{Position, RegionId, RegionName};
use parity::{DigestPage, DigestRequest, LogCheck, TopicLink};
use std::time::Duration;
use wire::pulsar::MessageMetadata;
use wire::region::RegionFrame;

fn link(broker: &mut TestBroker) -> TopicLink {
    let replies = broker.command(AdminCommand::Lags { after: None });
    let [AdminReply::Lags { list, last: None }] = &replies[..] else { panic!("{replies:?}") };
    let [(_, links)] = &list[..] else { panic!("{list:?}") };
    links[0].clone()
}

fn open(broker: &mut TestBroker) -> u64 {
    let frames = to_west(broker);
    let [RegionFrame::Open { link, .. }] = &frames[..] else { panic!("{frames:?}") };
    from_west(broker, RegionFrame::Opened { link: *link, incarnation: 42, watermark: None, credit_bytes: 1 << 20 });
    *link
}

fn last(broker: &mut TestBroker) -> Position {
    let replies = broker.topic_op(TopicOp::LastMessageId);
    let [AdminReply::MessageId(last)] = &replies[..] else { panic!("{replies:?}") };
    last.position
}

#[test]
fn lag_is_reported_until_the_other_region_confirms() {
    let mut broker = fixture();
    open(&mut broker);
    broker.publish(1, 0, "a");
    broker.publish(1, 1, "b");
    broker.advance(Duration::from_secs(2));
    let behind = link(&mut broker);
    assert_eq!((behind.lag.messages, behind.lag.age_ms, behind.progress_ms, behind.error), (2, 2_000, None, None));
    assert!(behind.lag.bytes > 0);
    broker.handle(BrokerInput::Region(RegionEvent::Down { region: west(), reason: "no route".to_owned() }));
    broker.advance(Duration::from_secs(9));
    assert_eq!(link(&mut broker).error.unwrap(), "there is no connection to the region");
    let connection = broker.broker.core().connection(&west());
    assert_eq!((connection.is_up, connection.reason.as_deref()), (false, Some("no route")));
}

#[test]
fn stats_have_the_fields_that_explain_a_stalled_replicator() {
    let mut broker = fixture();
    let link = open(&mut broker);
    broker.publish(1, 0, "a");
    let position = last(&mut broker);
    let broker_ms = broker.now.wall_ms;
    from_west(&mut broker, RegionFrame::Ack { link, position, credit_bytes: 1 << 20 });
    let replies = broker.topic_op(TopicOp::Stats);
    let [AdminReply::Stats(stats)] = &replies[..] else { panic!("{replies:?}") };
    let shown = serde_json::to_value(&stats.replication["west"]).unwrap();
    assert_eq!((&shown["replicatorState"], &shown["producerState"]), (&"STARTED".into(), &"READY".into()));
    assert_eq!(shown["replicatorHealth"], serde_json::json!({ "healthy": true, "message": null }));
    for key in ["lastCursorReadStartedAt", "lastSendStartedAt", "lastReplicationSucceededAt"] {
        assert_eq!(shown[key], broker_ms, "{key}");
    }
    let sum = api::stats::TopicStats::sum([&**stats]);
    let shown = serde_json::to_value(&sum.replication["west"]).unwrap();
    assert_eq!(shown.get("replicatorState"), None, "partitions together have no state");
}

fn digest_page(broker: &mut TestBroker, request: DigestRequest) -> DigestPage {
    let replies = broker.topic_op(TopicOp::Digest(Box::new(request)));
    let [AdminReply::Digest(piece)] = &replies[..] else { panic!("{replies:?}") };
    (**piece).clone()
}

fn among(names: &[&str]) -> Vec<RegionName> {
    names.iter().map(|name| RegionName::parse(name).unwrap()).collect()
}

#[test]
fn equal_logs_have_equal_digests_which_omit_selectively_replicated_messages() {
    let mut broker = fixture();
    for (sequence, text) in [(0, "a"), (1, "b")] {
        broker.publish(1, sequence, text);
    }
    let only = MessageMetadata { replicate_to: vec!["north".to_owned()], ..MessageMetadata::default() };
    broker.send(1, 2, only, b"c");
    let regions = among(&["east", "west"]);
    let mut check = LogCheck::new(regions);
    // Compare the log with itself.
    while check.result().is_none() {
        for request in check.requests() {
            let response = digest_page(&mut broker, request.request);
            assert_eq!((response.left_out, response.rest_ms), (1, 0));
            check.handle_response(request.region, Some(response));
        }
    }
    let verdict = check.result().unwrap();
    let proof = &verdict.origins[&RegionId(1)];
    assert_eq!((verdict.difference, verdict.excluded, proof.entries, proof.messages), (None, 1, 2, 2));
}

#[test]
fn digest_reads_are_rate_limited() {
    let mut broker = fixture();
    broker.publish(1, 0, "a");
    let request =
        |from| DigestRequest { among: among(&["east"]), from, open: Vec::new(), block_entries: 1024, only: None };
    // Small logs cost little.
    for _ in 0..1_000 {
        assert_eq!(digest_page(&mut broker, request(None)).rest_ms, 0);
    }
    let large = vec![7; 4 << 20];
    broker.send(1, 1, MessageMetadata::default(), &large);
    let from = Some(last(&mut broker));
    let mut read = 0;
    let rest = loop {
        let response = digest_page(&mut broker, request(from));
        if response.rest_ms > 0 {
            assert_eq!(
                (response.next, response.blocks.len(), response.is_end),
                (from, 0, false),
                "it tells nothing else"
            );
            break response.rest_ms;
        }
        read += 1;
        assert!(read < 10, "there is a limit");
    };
    broker.advance(Duration::from_millis(rest));
    assert_eq!(digest_page(&mut broker, request(from)).rest_ms, 0);
}
