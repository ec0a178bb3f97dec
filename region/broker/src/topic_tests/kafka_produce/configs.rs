//! Tests of Kafka's topic configs, which are set here on a loaded topic that no Kafka client has created.

use super::{API, batch, fixture, numbered, request, restart, send};
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::TopicOp;
use api::event::{ClientEvent, ErrorCode};
use api::log_command::{LogOp, PropertyChange};
use api::offsets::{OffsetQuery, OffsetsRequest};
use api::request::ClientRequest;
use std::time::Duration;
use tenancy::Retention;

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
            let (mut broker, retention) = (fixture(false), Retention::exact(Some(u64::from(seconds) * 1_000), None));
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
        for _ in 0..8 {
            send(&mut broker, [batch(None, &vec![0; 300_000])]);
        }
        broker.advance(5 * SECOND);
        assert_eq!(first_offset(&mut broker), first);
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
    let topic = broker.broker.topics.by_slot.values().find(|topic| topic.log.name.to_string() == TOPIC).unwrap();
    let ledgers = topic.log.ledger.chain().ledgers().len();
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
