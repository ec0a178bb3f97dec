//! Searches by record time, compared with a list of all records.

use super::offsets::{find, open_as, request};
use crate::fixture::clients::named;
use crate::fixture::{TOPIC, TestBroker, options};
use api::admin_command::{AdminReply, TopicOp};
use api::offsets::{OffsetQuery, OffsetsRequest, TimedOffset};
use api::publish::{KafkaPublish, PublishKind};
use api::request::{ClientRequest, CreateProducer, Credentials, PublishRequest};
use base::Rng;
use entry::kafka::{Builder, Record};
use std::cmp::Reverse;
use std::time::Duration;
use tenancy::Retention;
use wire::payload::BatchBuilder;
use wire::pulsar::{CompressionType, MessageMetadata, SingleMessageMetadata};

/// Batches have two records, and about 28 fill a span of the index.
const VALUE_BYTES: usize = 150_000;
const KEYS: u64 = 90;

struct Log {
    broker: TestBroker,
    /// The readable records.
    records: Vec<TimedOffset>,
    next_offset: u64,
}

impl Log {
    fn new() -> Self {
        let forever = Some(Retention::new(-1, -1));
        let broker = TestBroker::new(options(), |policies| policies.retention = forever);
        let mut log = Self { broker, records: Vec::new(), next_offset: 0 };
        log.restart();
        log
    }

    fn restart(&mut self) {
        self.broker.restart();
        open_as(&mut self.broker, Credentials::default());
        let create = CreateProducer { topic: TOPIC.to_owned(), ..Default::default() };
        request(&mut self.broker, ClientRequest::CreateProducer(Box::new(create)));
    }

    fn append(&mut self, batches: usize, time_of: &mut dyn FnMut(u64) -> u64) {
        let value = vec![7; VALUE_BYTES];
        for _ in 0..batches {
            let mut batch = Builder::default();
            for offset_delta in 0..2 {
                let offset = self.next_offset;
                let time_ms = time_of(self.next_offset);
                let key = (offset % KEYS).to_string();
                let timestamp_ms = time_ms.cast_signed();
                let key = Some(key.as_bytes());
                let value = Some(&value[..]);
                batch.push(&Record { offset_delta, timestamp_ms, key, value, headers: Vec::new() });
                self.records.push(TimedOffset { offset, time_ms });
                self.next_offset += 1;
            }
            let kind = PublishKind::Kafka(KafkaPublish::default());
            let publish = PublishRequest { producer_id: 0, body: batch.finish(None), kind };
            request(&mut self.broker, ClientRequest::Publish(publish));
        }
    }

    fn check(&mut self, case: &str) {
        let largest = self.records.iter().copied().min_by_key(|record| Reverse(record.time_ms));
        assert_eq!(find(&mut self.broker, OffsetQuery::LargestTime).found, largest, "{case}");
        let times = self.records.iter().step_by(23).chain(&largest).flat_map(|one| [one.time_ms, one.time_ms + 1]);
        for time_ms in times {
            let expected = self.records.iter().copied().find(|record| record.time_ms >= time_ms);
            assert_eq!(find(&mut self.broker, OffsetQuery::Time(time_ms)).found, expected, "{case} at {time_ms}");
        }
    }
}

#[test]
fn every_order_of_timestamps_is_searched_exactly_also_after_restarts_deletions_and_compaction() {
    let mut rng = Rng::new(7);
    let orders: [(&str, &mut dyn FnMut(u64) -> u64); 5] = [
        ("two sources", &mut |offset| 10_000 + 10 * offset - 5_000 * (offset / 20 % 2)),
        ("descending", &mut |offset| 10_000 - offset),
        ("equal", &mut |_| 10_000),
        ("one in the future", &mut |offset| if offset == 8 { 1 << 50 } else { 1 + offset }),
        ("random", &mut |offset| 10 * offset + rng.range(1, 500)),
    ];
    for (order, time_of) in orders {
        let mut log = Log::new();
        log.append(40, time_of);
        log.restart();
        log.append(40, time_of);
        log.check(&format!("{order}, with a gap in the index"));
        log.restart();
        log.check(&format!("{order}, restarted"));
        find(&mut log.broker, OffsetQuery::DeleteBefore(Some(9)));
        log.records.retain(|record| record.offset >= 9);
        log.check(&format!("{order}, after a deletion"));
        log.broker.topic_op(TopicOp::Compact);
        log.broker.advance(Duration::from_secs(60));
        log.check(&format!("{order}, compacted and retained"));
        log.broker.set_policies(|policies| policies.retention = Some(Retention::new(0, 0)));
        log.broker.advance(Duration::from_secs(120));
        log.records.retain(|record| record.offset >= log.next_offset - KEYS);
        log.append(2, time_of);
        log.check(&format!("{order}, compacted"));
    }
}

#[test]
fn a_pulsar_message_counts_at_its_event_time_or_else_its_publish_time() {
    let mut log = Log::new();
    let publish_time = 3_000;
    log.broker.connect(1);
    log.broker.produce(1, named(1, "p"));
    let single = |event_time| MessageMetadata { event_time, publish_time, ..Default::default() };
    log.broker.send(1, 0, single(Some(1_000)), b"v");
    log.broker.send(1, 1, single(None), b"v");
    let mut batch = BatchBuilder::default();
    for event_time in [Some(2_000), Some(5_000), None, Some(6_000)] {
        batch.push(SingleMessageMetadata { event_time, ..Default::default() }, b"v");
    }
    log.broker.send(1, 2, MessageMetadata { num_messages_in_batch: Some(4), ..single(None) }, &batch.finish());
    let future_ms = 2 * log.broker.now.wall_ms;
    log.broker.send(1, 6, single(Some(future_ms)), b"v");
    for (wanted, offset, time_ms) in
        [(0, 0, 1_000), (1_001, 1, 3_000), (3_001, 3, 5_000), (5_001, 5, 6_000), (6_001, 6, future_ms)]
    {
        assert_eq!(find(&mut log.broker, OffsetQuery::Time(wanted)).found, Some(TimedOffset { offset, time_ms }));
    }
}

/// Publishes a batch of three messages on connection 1. Only the second has an event time.
pub(super) fn publish_batch(broker: &mut TestBroker, codec: CompressionType, event_ms: u64) {
    broker.connect(1);
    broker.produce(1, named(1, "p"));
    let mut batch = BatchBuilder::default();
    for event_time in [None, Some(event_ms), None] {
        batch.push(SingleMessageMetadata { event_time, ..Default::default() }, b"v");
    }
    let plain = batch.finish();
    let metadata = MessageMetadata {
        publish_time: broker.now.wall_ms,
        num_messages_in_batch: Some(3),
        compression: Some(codec.into()),
        uncompressed_size: plain.len().try_into().ok(),
        ..Default::default()
    };
    broker.send(1, 0, metadata, &entry::compression::compress(codec, plain).unwrap());
}

#[test]
fn a_future_event_time_inside_a_pulsar_batch_is_found() {
    for codec in [CompressionType::None, CompressionType::Lz4] {
        let mut log = Log::new();
        let time_ms = 2 * log.broker.now.wall_ms;
        log.append(1, &mut |_| time_ms - 1);
        publish_batch(&mut log.broker, codec, time_ms);
        log.append(30, &mut |_| 1);
        for query in [OffsetQuery::Time(time_ms), OffsetQuery::LargestTime, OffsetQuery::Time(time_ms)] {
            assert_eq!(find(&mut log.broker, query).found, Some(TimedOffset { offset: 3, time_ms }), "{codec:?}");
            log.restart();
        }
    }
}

#[test]
fn a_lookup_by_key_finds_no_deleted_record() {
    let has_values = |log: &mut Log| {
        ["1", "2", "3"].map(|key| match &log.broker.topic_op(TopicOp::GetKey { key: key.into() })[..] {
            [AdminReply::Key(found)] => found.is_some(),
            other => panic!("{other:?}"),
        })
    };
    let mut log = Log::new();
    log.append(2, &mut |_| 1);
    assert_eq!(has_values(&mut log), [true; 3]);
    find(&mut log.broker, OffsetQuery::DeleteBefore(Some(3)));
    assert_eq!(has_values(&mut log), [false, false, true], "cached");
    log.broker.topic_op(TopicOp::Compact);
    log.broker.advance(Duration::from_secs(60));
    log.restart();
    assert_eq!(has_values(&mut log), [false, false, true], "compacted");
}

#[test]
fn a_search_reads_no_span_that_the_index_rules_out() {
    let mut log = Log::new();
    log.append(58, &mut |offset| 1 + offset);
    log.restart();
    log.broker.hold_storage = true;
    // Opening has cached the later spans, but not the first one.
    let search = OffsetsRequest { request_id: 1, topic: TOPIC.to_owned(), query: OffsetQuery::Time(1), create: false };
    assert_eq!(request(&mut log.broker, ClientRequest::Offsets(Box::new(search))), []);
    assert_eq!(find(&mut log.broker, OffsetQuery::Time(65)).found, Some(TimedOffset { offset: 64, time_ms: 65 }));
    assert_eq!(find(&mut log.broker, OffsetQuery::LargestTime).found, Some(TimedOffset { offset: 115, time_ms: 116 }));
}
