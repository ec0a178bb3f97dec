//! Fetches of a consumer at the ends of its log: a start that moves, a trailing gap, and an open transaction.

use super::share::delivery_after;
use super::*;
use api::admin_command::MessageIdView;
use api::offsets::{LogBounds, Offsets, OffsetsResponse, READ_UNCOMMITTED};
use base::{LedgerId, Position};
use std::time::Duration;

const OUT_OF_RANGE: (i16, Option<u64>) = (1, None);

/// A consumer of a partition that ends at offset 10, where an open transaction has two records.
struct Consumer {
    session: Session,
    now: Mono,
    isolation_level: u8,
    wait_ms: i32,
    log_start: u64,
    /// The last readable entry.
    last: Position,
    consumer_id: u64,
    subscribed_uncommitted: bool,
    written: Vec<u8>,
}

impl Consumer {
    fn new() -> Self {
        Self {
            session: active(),
            now: NOW + Duration::from_secs(1),
            isolation_level: 1,
            wait_ms: 0,
            log_start: 0,
            last: Position::LATEST,
            consumer_id: 0,
            subscribed_uncommitted: false,
            written: Vec::new(),
        }
    }

    /// It has fetched offset 0.
    fn running() -> Self {
        let mut consumer = Self::new();
        consumer.fetch(0);
        consumer.deliver(0);
        consumer.wait();
        assert_eq!(consumer.response(), (0, Some(0)));
        consumer
    }

    /// Version 11, without a session.
    fn fetch(&mut self, offset: i64) {
        let mut body = Vec::new();
        [-1, self.wait_ms, 1, 1 << 20].into_iter().for_each(|field| body.put_i32(field));
        body.put_u8(self.isolation_level);
        body.put_slice(b"\0\0\0\0\xff\xff\xff\xff\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\xff\xff\xff\xff");
        [offset, -1].into_iter().for_each(|field| body.put_i64(field));
        body.put_slice(&[0, 1, 0, 0, 0, 0, 0, 0, 0, 0]);
        let frame = frame(ApiKey::Fetch, 11, &body);
        self.session.input().0.put_u32(frame.len().try_into().unwrap());
        self.session.input().0.put_slice(&frame);
        self.run();
    }

    fn deliver(&mut self, offset: u64) {
        self.session.handle_event(self.now, delivery_after(self.log_start, self.consumer_id, offset));
        self.run();
    }

    /// Lets a second pass.
    fn wait(&mut self) {
        self.now = self.now + Duration::from_secs(1);
        self.run();
    }

    fn run(&mut self) {
        loop {
            let (effects, has_more) = self.session.advance(self.now, true);
            if effects.is_empty() && !has_more {
                return;
            }
            for effect in effects {
                match effect {
                    Effect::Write(bytes) => self.written.extend(bytes),
                    Effect::Request(request) => self.respond(request),
                    _ => (),
                }
            }
        }
    }

    fn respond(&mut self, request: ClientRequest) {
        let event = match request {
            ClientRequest::GetPartitions { request_id, .. } => {
                ClientEvent::Partitions { is_kafka: false, request_id, outcome: Ok(1) }
            }
            ClientRequest::Offsets(call) => {
                let bounds = LogBounds { start: self.log_start, end: 10 };
                let start_after = Some(Position::EARLIEST);
                let (producers, epochs) = Default::default();
                let outcome = Ok(Offsets {
                    bounds,
                    durable_end: 12,
                    producers,
                    start_after,
                    found: None,
                    trailing_gap: None,
                    skipped: Vec::new(),
                    epochs,
                });
                ClientEvent::Offsets(Box::new(OffsetsResponse { request_id: call.request_id, outcome }))
            }
            ClientRequest::Subscribe(call) => {
                self.consumer_id = call.consumer_id;
                self.subscribed_uncommitted = call.metadata.contains_key(READ_UNCOMMITTED);
                ClientEvent::Success { request_id: call.request_id }
            }
            ClientRequest::GetLastMessageId { request_id, .. } => {
                let last = MessageIdView { position: self.last, partition: 0, batch_index: -1 };
                ClientEvent::LastMessage { request_id, last, acknowledged: Position::EARLIEST }
            }
            _ => return,
        };
        self.session.handle_event(self.now, event);
    }

    /// The offset of each batch in the response, and whether it is a control batch. Each has one record.
    fn batches(&mut self) -> Vec<(u64, bool)> {
        let records = Bytes::from(std::mem::take(&mut self.written)).slice(71..);
        let describe = |batch: Bytes| {
            assert_eq!(entry::kafka::Batch::parse(&batch).unwrap().count, 1);
            ((&batch[..]).get_u64(), batch[22] & 0x20 != 0)
        };
        entry::kafka::split(records).unwrap().into_iter().map(describe).collect()
    }

    /// The partition's error code, and the offset of its first batch.
    fn response(&mut self) -> (i16, Option<u64>) {
        let written = std::mem::take(&mut self.written);
        ((&written[33..]).get_i16(), (&written[71..]).try_get_u64().ok())
    }
}

#[test]
fn a_gap_is_an_error_only_if_the_log_starts_after_the_consumer() {
    for (log_start, expected) in [(0, (0, Some(5))), (1, (0, Some(5))), (2, OUT_OF_RANGE), (5, OUT_OF_RANGE)] {
        let mut consumer = Consumer::running();
        consumer.log_start = log_start;
        consumer.deliver(5);
        consumer.fetch(1);
        assert_eq!(consumer.response(), expected, "start {log_start}");
    }
}

#[test]
fn records_that_were_deleted_after_they_were_read_ahead_are_not_returned() {
    for (log_start, expected) in [(1, (0, Some(1))), (2, OUT_OF_RANGE)] {
        let mut consumer = Consumer::running();
        consumer.deliver(1);
        consumer.log_start = log_start;
        consumer.wait();
        consumer.fetch(1);
        assert_eq!(consumer.response(), expected, "start {log_start}");
    }
}

#[test]
fn removed_records_at_the_end_are_skipped_only_if_retention_has_not_removed_them() {
    for (log_start, expected) in [(0, (0, Some(9))), (10, OUT_OF_RANGE)] {
        let mut consumer = Consumer::running();
        consumer.log_start = log_start;
        consumer.last = Position::EARLIEST;
        consumer.wait();
        consumer.fetch(1);
        assert_eq!(consumer.response(), (0, None));
        consumer.fetch(1);
        assert_eq!(consumer.response(), expected, "start {log_start}");
    }
}

#[test]
fn the_first_fetch_in_a_trailing_gap_gets_a_control_batch_before_the_end_of_its_isolation_level() {
    for (isolation_level, marker) in [(0, 11), (1, 9)] {
        let mut consumer = Consumer { isolation_level, last: Position::EARLIEST, ..Consumer::new() };
        consumer.fetch(3);
        assert_eq!(consumer.batches(), [(marker, true)]);
    }
}

#[test]
fn a_fetch_with_a_long_wait_gets_a_gap_that_appears_meanwhile() {
    let mut consumer = Consumer { wait_ms: 20_000, ..Consumer::running() };
    consumer.fetch(1);
    consumer.wait();
    assert!(consumer.written.is_empty());
    consumer.last = Position::EARLIEST;
    consumer.wait();
    assert!(!consumer.written.is_empty());
    assert_eq!(consumer.batches(), [(9, true)]);
}

#[test]
fn the_control_batch_follows_the_last_readable_batch() {
    let mut consumer = Consumer { last: Position::new(LedgerId(1), 4), ..Consumer::new() };
    consumer.fetch(3);
    consumer.deliver(3);
    consumer.deliver(4);
    assert_eq!(consumer.batches(), [(3, false), (4, false), (9, true)]);
}

#[test]
fn the_reader_and_its_high_watermark_cover_an_open_transaction_only_with_read_uncommitted() {
    for (isolation_level, high_watermark) in [(0, 12), (1, 10)] {
        let mut consumer = Consumer { isolation_level, ..Consumer::running() };
        consumer.fetch(1);
        consumer.wait();
        assert_eq!(consumer.subscribed_uncommitted, isolation_level == 0);
        assert_eq!((&consumer.written[35..]).get_i64(), high_watermark);
    }
}
