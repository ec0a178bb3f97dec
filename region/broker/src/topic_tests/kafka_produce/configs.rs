//! Tests of Kafka's topic configs, which are set here on a loaded topic that no Kafka client has created.

use super::{API, batch, fixture, numbered, request, restart, send};
use crate::fixture::{TOPIC, TestBroker};
use crate::topic_tests::record_time::publish_batch;
use api::admin_command::TopicOp;
use api::event::{ClientEvent, ErrorCode};
use api::log_command::{LogOp, PropertyChange};
use api::offsets::{OffsetQuery, OffsetsRequest};
use api::request::ClientRequest;
use base::TopicName;
use entry::kafka::{Builder, ProducerSequence, Record};
use std::time::Duration;
use tenancy::{Retention, TopicPolicies, TopicPolicyRecord, keys};
use wire::pulsar::CompressionType;

const SECOND: Duration = Duration::from_secs(1);

fn configure(broker: &mut TestBroker, retention: Retention, configs: &[(&str, &str)]) {
    broker.set_policies(|policies| policies.retention = Some(retention));
    let all = configs.iter().chain(&[("configs.in.policies", "retention.ms")]);
    let properties = all.map(|(name, value)| (format!("kafka.{name}"), (*value).to_owned()));
    broker.topic_op(TopicOp::Log(LogOp::ChangeProperties(PropertyChange::Add(properties.collect()))));
}

fn first_offset(broker: &mut TestBroker) -> u64 {
    let query = OffsetsRequest { request_id: 3, topic: TOPIC.to_owned(), query: OffsetQuery::Bounds, create: false };
    request(broker, ClientRequest::Offsets(Box::new(query)));
    let Some(ClientEvent::Offsets(response)) = broker.events.remove(&API).unwrap().pop() else { panic!("no offsets") };
    response.outcome.unwrap().bounds.start
}

#[test]
fn an_idle_topic_deletes_its_records_soon_after_the_retention_time_and_never_before() {
    // Idempotent batches stay until a checkpoint covers them.
    let cases =
        [(2, None, 5), (90, None, 101), (90, Some("1000"), 92), (3_600, None, 3_901), (3_600, Some("1"), 3_602)];
    for (seconds, segment_ms, gone_after) in cases {
        for is_set_first in [true, false] {
            let mut broker = fixture(false);
            let retention = Retention::exact(Some(u64::from(seconds) * 1_000), None);
            let configs = Vec::from_iter(segment_ms.map(|ms| ("segment.ms", ms)));
            if is_set_first {
                configure(&mut broker, retention, &configs);
            }
            assert_eq!(send(&mut broker, [numbered(7, 0, 0), numbered(7, 0, 2)]), [Ok(Some(0)), Ok(Some(2))]);
            configure(&mut broker, retention, &configs);
            broker.advance(seconds * SECOND - Duration::from_millis(1));
            assert_eq!(first_offset(&mut broker), 0, "{seconds} s");
            broker.advance((gone_after - seconds) * SECOND);
            assert_eq!(first_offset(&mut broker), 4, "{seconds} s, {segment_ms:?}, {is_set_first}");
            restart(&mut broker);
            assert_eq!(send(&mut broker, [numbered(7, 0, 2), numbered(7, 0, 4)]), [Ok(Some(2)), Ok(Some(4))]);
        }
    }
}

#[test]
fn retention_by_size_deletes_segments_of_the_configured_size() {
    for (configs, first) in [(&[][..], 0), (&[("segment.bytes", "1048576")], 8)] {
        let mut broker = fixture(false);
        configure(&mut broker, Retention::exact(None, Some(2_000_000)), configs);
        for number in 0..8 {
            let sequence = ProducerSequence { producer_id: 7, epoch: 0, first: 2 * number, records: 2 };
            send(&mut broker, [batch(Some(sequence), &vec![0; 300_000])]);
        }
        broker.advance(5 * SECOND);
        assert_eq!(first_offset(&mut broker), first);
    }
}

/// Stores a batch whose timestamp is so many seconds in the future, and lets its ledger end.
fn send_ahead(broker: &mut TestBroker, seconds: u64) {
    let mut batch = Builder::default();
    let timestamp_ms = (broker.now.wall_ms + 1_000 * seconds).cast_signed();
    batch.push(&Record { timestamp_ms, key: Some(b"k"), value: Some(b"v"), ..Record::default() });
    send(broker, [batch.finish(None)]);
    broker.advance(20 * SECOND);
}

#[test]
fn retention_by_time_counts_from_a_future_timestamp_also_after_a_restart() {
    let minute = Retention::exact(Some(60_000), None);
    let by_size = Retention::exact(Some(60_000), Some(1));
    let append_time = [("message.timestamp.type", "LogAppendTime")];
    for (retention, configs, first) in [(minute, &[][..], 1), (by_size, &[][..], 3), (minute, &append_time[..], 3)] {
        let mut broker = fixture(false);
        configure(&mut broker, retention, configs);
        [0, 600, 0].into_iter().for_each(|seconds| send_ahead(&mut broker, seconds));
        restart(&mut broker);
        // The second batch expires 620 s from now.
        broker.advance(619 * SECOND);
        restart(&mut broker);
        assert_eq!(first_offset(&mut broker), first, "{retention:?}, {configs:?}");
        broker.advance(55 * SECOND);
        assert_eq!(first_offset(&mut broker), 3, "{retention:?}, {configs:?}");
    }
}

#[test]
fn kafka_records_count_from_their_timestamps_in_any_topic_and_other_messages_only_with_kafka_configs() {
    let minute = Retention::new(1, -1);
    let compact = [("cleanup.policy", "compact,delete")];
    // The configs are set afterwards. Then come the seconds ahead of a Kafka record and of a Pulsar batch, and the first offset.
    let cases =
        [(None, 3_000, 0, 0), (None, 0, 3_000, 4), (Some(&[][..]), 0, 3_000, 1), (Some(&compact[..]), 0, 3_000, 1)];
    let firsts = cases.map(|(configs, kafka_s, pulsar_s, _)| {
        let mut broker = fixture(false);
        broker.set_policies(|policies| policies.retention = Some(minute));
        send_ahead(&mut broker, kafka_s);
        restart(&mut broker);
        let event_ms = broker.now.wall_ms + 1_000 * pulsar_s;
        publish_batch(&mut broker, CompressionType::Lz4, event_ms);
        restart(&mut broker);
        if let Some(configs) = configs {
            configure(&mut broker, minute, configs);
            broker.set_policies(|policies| {
                policies.retention = Some(minute);
                policies.compaction_threshold_bytes = configs.first().map(|_| 1);
            });
        }
        [3_030, 60].map(|seconds| {
            broker.advance(seconds * SECOND);
            first_offset(&mut broker)
        })
    });
    assert_eq!(firsts, cases.map(|(.., first)| [first, 4]));
}

#[test]
fn a_future_timestamp_counts_after_a_crash_just_behind_its_fsync() {
    for is_configured in [true, false] {
        let mut broker = fixture(false);
        broker.set_policies(|policies| policies.retention = Some(Retention::new(1, -1)));
        if is_configured {
            configure(&mut broker, Retention::new(1, -1), &[]);
        }
        super::publish_as_pulsar_client(&mut broker);
        // The topic has no cursor ledger yet, so it can store nothing but the batch.
        broker.hold_meta = true;
        let mut batch = Builder::default();
        let timestamp_ms = (broker.now.wall_ms + 3_000_000).cast_signed();
        batch.push(&Record { timestamp_ms, value: Some(b"v"), ..Record::default() });
        assert_eq!(send(&mut broker, [batch.finish(None)]), [Ok(Some(1))]);
        restart(&mut broker);
        broker.advance(3_059 * SECOND);
        assert_eq!(first_offset(&mut broker), 0, "{is_configured}");
        broker.advance(2 * SECOND);
        assert_eq!(first_offset(&mut broker), 2, "{is_configured}");
    }
}

#[test]
fn a_copied_limit_rises_with_the_namespace_unless_it_was_changed_since() {
    for (copied_ms, first) in [("60000", 0), ("5000", 1)] {
        let mut broker = fixture(false);
        configure(&mut broker, Retention::new(60, -1), &[("inherited.retention.ms", copied_ms)]);
        let policies = TopicPolicies { retention: Some(Retention::new(1, 100)), ..TopicPolicies::default() };
        let key = keys::topic_policies_key(&TopicName::parse(TOPIC).unwrap());
        broker.put(key, &TopicPolicyRecord { policies, ..TopicPolicyRecord::default() });
        send_ahead(&mut broker, 0);
        broker.advance(100 * SECOND);
        assert_eq!(first_offset(&mut broker), first, "{copied_ms}");
    }
}

#[test]
fn more_replicas_than_nodes_cause_a_warning_when_they_are_set_and_when_the_topic_loads() {
    for (config, value, warnings) in
        [("min.insync.replicas", "2", 1), ("replication.factor", "3", 1), ("replication.factor", "1", 0)]
    {
        let mut broker = fixture(false);
        configure(&mut broker, Retention::new(-1, -1), &[(config, value)]);
        broker.advance(SECOND);
        assert_eq!(std::mem::take(&mut broker.alarms).len(), warnings, "{config}={value}");
        restart(&mut broker);
        assert_eq!(broker.alarms.iter().filter(|text| text.contains("only 1 of its replicas")).count(), warnings);
    }
}

#[test]
fn short_segments_do_not_make_the_ledgers_grow_with_the_time() {
    let mut broker = fixture(false);
    configure(&mut broker, Retention::new(-1, -1), &[("segment.ms", "1")]);
    for _ in 0..700 {
        send(&mut broker, [batch(None, b"v")]);
        broker.advance(SECOND);
    }
    let topic = broker.broker.topics.by_slot.values().find(|topic| topic.path.log.name().to_string() == TOPIC).unwrap();
    let ledgers = topic.path.log.chain().ledgers().len();
    assert!((290..=310).contains(&ledgers), "100 each of 1 s, 2 s and 4 s, but {ledgers}");
}

#[test]
fn a_batch_is_refused_while_fewer_nodes_are_writable_than_must_be_in_sync() {
    let refused = Err(ErrorCode::NotEnoughReplicas);
    for (nodes, factor, response) in [(1, "3", Ok(Some(2))), (3, "1", Ok(Some(2))), (3, "3", refused)] {
        let mut broker = fixture(false);
        configure(&mut broker, Retention::new(-1, -1), &[("min.insync.replicas", "2"), ("replication.factor", factor)]);
        assert_eq!(send(&mut broker, [numbered(7, 0, 0)]), [Ok(Some(0))]);
        broker.broker.core.nodes = nodes;
        assert_eq!(send(&mut broker, [numbered(7, 0, 2)]), [response]);
    }
}
