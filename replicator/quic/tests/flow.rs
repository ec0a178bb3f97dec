//! Tests of frame order and flow control.

use crate::region;
use crate::region::{connected, entry, limits};
use base::{EntryData, LedgerId, Position, TopicName};
use bytes::Bytes;
use quic::{QuicEvent, QuicLimits, SendStatus};
use std::collections::BTreeMap;
use wire::payload::build_body;
use wire::pulsar::MessageMetadata;
use wire::region::RegionFrame;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn frames_of_each_group_arrive_in_order_in_both_directions() {
    const GROUPS: u64 = 50;
    const EACH: i64 = 200;
    let (a, mut ra, b, mut rb) = connected(limits()).await;
    for number in 0..EACH {
        for group in 0..GROUPS {
            let bytes = (group as usize * 37 + number as usize) % 3_000;
            ra.endpoint.send(&b.name, 0, group, entry(group, number, bytes)).unwrap();
            rb.endpoint.send(&a.name, 0, group, entry(group, number, bytes)).unwrap();
        }
    }
    for running in [&mut ra, &mut rb] {
        let mut next: BTreeMap<u64, i64> = BTreeMap::new();
        for _ in 0..GROUPS * EACH as u64 {
            let RegionFrame::Entry { link, position, data, .. } = running.until_frame().await else {
                panic!("only entries were sent");
            };
            let expected = next.entry(link).or_default();
            assert_eq!(position.entry.0, *expected, "group {link}");
            assert!(data.body.iter().all(|b| *b == *expected as u8));
            *expected += 1;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn non_persistent_messages_arrive_once_and_in_order_beside_entries() {
    const COUNT: u32 = 300;
    let (_a, ra, b, mut rb) = connected(limits()).await;
    let topic = TopicName::parse("non-persistent://a/b/c").unwrap();
    for number in 0..COUNT {
        ra.endpoint.send(&b.name, 0, 1, entry(1, i64::from(number), 500)).unwrap();
        let body = Bytes::from(vec![0; 500]);
        ra.endpoint
            .send(&b.name, 0, 2, RegionFrame::NonPersistent { topic: topic.clone(), messages: number, body })
            .unwrap();
    }
    let mut entries = 0;
    let mut non_persistent = 0;
    while entries + non_persistent < 2 * COUNT {
        match rb.until_frame().await {
            RegionFrame::NonPersistent { messages, .. } => {
                assert_eq!(messages, non_persistent);
                non_persistent += 1;
            }
            _ => entries += 1,
        }
    }
    assert_eq!((entries, non_persistent), (COUNT, COUNT));
}

/// The cost of one of this test's entries.
const COST: u64 = 1_004 + 128;

fn small_bounds() -> QuicLimits {
    QuicLimits {
        queue_bytes_max: 100_000,
        inbound_bytes_max: 50_000,
        stream_window_bytes: 40_000,
        connection_window_bytes: 60_000,
        send_window_bytes: 50_000,
        ..limits()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn held_permits_stop_the_sender_and_control_frames_still_pass() {
    let (_a, mut ra, b, mut rb) = connected(small_bounds()).await;
    // Everything that queues, windows and buffers can hold is far below this.
    let sent_max = 600;
    let mut sent = 0;
    let mut full = false;
    // The receiver takes as many frames as its bound allows and keeps them: then no bulk frame can be handed out any more,
    // and the sender is told to stop.
    let mut held = Vec::new();
    let mut is_stuck = false;
    while !is_stuck {
        if !full {
            full = push(&ra, &b.name, &mut sent);
        }
        while let Ok(event) = ra.events.try_recv() {
            full &= !matches!(event, QuicEvent::Writable { .. });
        }
        while let Ok(event) = rb.events.try_recv() {
            held.push(event);
        }
        is_stuck = full && (held.len() as u64 + 1) * COST > 50_000;
        tokio::task::yield_now().await;
    }
    assert!(sent < sent_max, "{sent} frames were taken");
    let ack = RegionFrame::Ack { link: 1, position: Position::EARLIEST, credit_bytes: 1 };
    ra.endpoint.send(&b.name, 0, 3, ack.clone()).unwrap();
    assert_eq!(rb.until_frame().await, ack, "a control frame waits for no bulk frame");
    // Once the permits are dropped, everything arrives and the sender is notified.
    let taken = held.len() as i64;
    held.clear();
    for number in taken..sent {
        assert_eq!(rb.until_frame().await, entry(1, number, 1_000));
    }
    ra.until(|event| matches!(event, QuicEvent::Writable { .. }).then_some(())).await;
    assert_eq!(ra.endpoint.send(&b.name, 0, 3, entry(1, sent, 1_000)), Ok(SendStatus::Writable));
}

/// Sends the next entry; returns whether the queue is full.
fn push(from: &region::Running, to: &base::RegionName, sent: &mut i64) -> bool {
    let outcome = from.endpoint.send(to, 0, 3, entry(1, *sent, 1_000)).unwrap();
    *sent += 1;
    outcome == SendStatus::Full
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_entry_larger_than_the_inbound_bound_passes_alone() {
    let (_a, ra, b, mut rb) = connected(small_bounds()).await;
    ra.endpoint.send(&b.name, 0, 3, entry(1, 0, 300_000)).unwrap();
    assert_eq!(rb.until_frame().await, entry(1, 0, 300_000));
}

#[tokio::test]
async fn what_producers_did_not_compress_travels_compressed_and_arrives_as_it_was() {
    let metadata = MessageMetadata { producer_name: "p".into(), ..MessageMetadata::default() };
    let payload = br#"{"order":17,"state":"paid","lines":[1,2,3]}"#.repeat(1_000);
    let body = build_body(&metadata, &payload);
    let data = EntryData::new(Bytes::from_static(b"head"), body);
    let frame = |number| {
        let at = |entry| Position::new(LedgerId(1), entry);
        RegionFrame::Entry { link: 1, previous: at(number - 1), position: at(number), data: data.clone() }
    };
    for (compression, most) in [(true, 10_000), (false, 1_000_000)] {
        let (_a, ra, b, mut rb) = connected(QuicLimits { compression, ..limits() }).await;
        for number in 0..10 {
            ra.endpoint.send(&b.name, 0, 1, frame(number)).unwrap();
        }
        for number in 0..10 {
            assert_eq!(rb.until_frame().await, frame(number));
        }
        let sent = ra.endpoint.status()[0].sent_bytes;
        assert!((most / 10..most).contains(&sent), "{sent} bytes were sent, compression {compression}");
    }
}

#[tokio::test]
async fn a_frame_above_the_limit_ends_the_connection_with_the_reason() {
    let (_a, mut ra, b, mut rb) = connected(QuicLimits { frame_bytes_max: 10_000, ..limits() }).await;
    ra.endpoint.send(&b.name, 0, 3, entry(1, 0, 20_000)).unwrap();
    let reason = rb.until_down().await;
    assert!(reason.contains("more than the 10000 allowed"), "{reason}");
    assert!(ra.until_down().await.contains("more than the 10000 allowed"));
    ra.until_up().await;
}
