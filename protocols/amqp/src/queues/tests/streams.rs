//! Streams: where consumers start, and what the limits keep.

use super::fixture::{Fixture, deletion, durable, from, numbered, table};
use crate::queues::{ConsumeSpec, ConsumerHandle, ErrorKind, Message, Outcome, Request, Value};
use serde_json::json;
use service::ScanStart;

fn stream() -> (&'static str, Value) {
    ("x-queue-type", "stream".into())
}

fn attach(f: &mut Fixture, argument: (&str, Value), prefetch: u32) -> ConsumerHandle {
    f.host.settle();
    let stream_start = f.with(|vhost, _, env| vhost.consumer_spec("q", &table(&[argument]), env)).unwrap().stream_start;
    f.consume(ConsumeSpec { stream_start, prefetch, ..from("q") })
}

fn contents(f: &mut Fixture) -> Vec<i64> {
    let consumer = attach(f, ("x-stream-offset", "first".into()), 10_000);
    f.received(consumer)
}

pub(super) fn offset(name: &str) {
    let mut f = Fixture::with_queue(&[stream()]);
    f.fill("q", 0..100);
    f.elapse(5_000);
    f.fill("q", 100..200);
    let now = Value::Timestamp(f.host.env.now.wall_ms.into());
    let starts = [
        ("first".into(), 0),
        ("last".into(), 199),
        ("next".into(), 200),
        (Value::I64(7), 7),
        ("2s".into(), 100),
        (now, 100),
    ];
    let consumers = starts.map(|(start, first)| (attach(&mut f, (name, start), 1_000), first));
    f.fill("q", 200..201);
    for (consumer, first) in consumers {
        assert_eq!(f.received(consumer), Vec::from_iter(first..201));
    }
}

/// Of 200 messages, the first two have the values `a` and `b`, the last has none, and the others have `c`.
fn filtered(arguments: &[(&str, Value)]) -> Result<Vec<i64>, ErrorKind> {
    let mut f = Fixture::with_queue(&[stream()]);
    for (n, value) in (0..).zip(["a", "b"].into_iter().chain(["c"; 197])) {
        let mut message = numbered("q", n);
        message.headers.push(("x-stream-filter-value".to_owned(), value.into()));
        f.publish("", message).unwrap();
    }
    f.fill("q", 199..200);
    let spec = f.with(|vhost, _, env| vhost.consumer_spec("q", &table(arguments), env)).map_err(|error| error.kind)?;
    let consumer =
        f.consume(ConsumeSpec { queue: "q".to_owned(), stream_start: Some(ScanStart::First), prefetch: 3, ..spec });
    Ok(f.received(consumer))
}

pub(super) fn filter(name: &str) {
    assert_eq!(filtered(&[(name, "b".into())]), Ok(vec![1]));
    assert_eq!(filtered(&[(name, Value::Array(vec!["b".into(), "a".into()]))]), Ok(vec![0, 1]));
    for items in [vec![], vec![Value::I32(1)], vec!["a".into(); 1_001], vec![Value::Text("a".repeat(256))]] {
        assert_eq!(filtered(&[(name, Value::Array(items))]), Err(ErrorKind::PreconditionFailed));
    }
}

pub(super) fn match_unfiltered(name: &str) {
    assert_eq!(filtered(&[("x-stream-filter", "a".into()), (name, Value::Bool(true))]), Ok(vec![0, 199]));
    assert_eq!(filtered(&[(name, "yes".into())]), Err(ErrorKind::PreconditionFailed));
}

pub(super) fn max_age(name: &str) {
    let mut f = Fixture::with_queue(&[stream(), (name, "2s".into())]);
    f.fill("q", 0..100);
    f.elapse(1_000);
    f.publish("", Message { ttl_ms: Some(1), ..numbered("q", 100) }).unwrap();
    f.elapse(1_000);
    assert_eq!(contents(&mut f), [100]);
    f.set_policy(json!({ "max-age": "1h" }));
    f.elapse(60_000);
    assert_eq!(contents(&mut f), [100]);
}

#[test]
fn every_outcome_only_gives_credit() {
    let mut f = Fixture::with_queue(&[stream()]);
    f.fill("q", 0..4);
    let consumer = attach(&mut f, ("x-stream-offset", "first".into()), 1);
    for (n, outcome) in (0i64..).zip([Outcome::Ack, Outcome::Requeue, Outcome::Reject, Outcome::Ack]) {
        assert_eq!(f.received(consumer), [n]);
        f.settle(n.cast_unsigned() + 1, outcome);
    }
    assert_eq!((contents(&mut f), f.count("q")), (vec![0, 1, 2, 3], Ok(4)));
}

#[test]
fn the_size_limit_holds_after_a_restart_without_an_index() {
    let mut f = Fixture::with_queue(&[stream(), ("x-max-length-bytes", Value::I32(8_000))]);
    f.fill("q", 0..1_100);
    f.elapse(2_000);
    f.crash();
    f.fill("q", 1_100..1_200);
    f.host.settle();
    assert!(f.with(|vhost, _, _| vhost.memory_bytes()) < 300_000);
    assert_eq!(contents(&mut f), Vec::from_iter(200..1_200));
}

#[test]
fn a_deleted_stream_leaves_neither_readers_nor_messages() {
    let mut f = Fixture::with_queue(&[stream()]);
    let empty = f.with(|vhost, _, _| vhost.memory_bytes());
    f.host.env.topics.by_name.get_mut("q").unwrap().subscriptions.insert("other".into(), Default::default());
    f.fill("q", 0..50);
    let consumer = attach(&mut f, ("x-stream-offset", "first".into()), 1);
    assert_eq!(f.received(consumer), [0]);
    f.ok(deletion("q"));
    f.settle(1, Outcome::Ack);
    f.declare(durable("q", &[stream()]));
    assert_eq!(f.with(|vhost, _, _| vhost.memory_bytes()), empty);
    f.fill("q", 50..51);
    assert_eq!(contents(&mut f), [50]);
}

#[test]
fn a_crash_after_a_lower_limit_removes_nothing_more() {
    let mut f = Fixture::with_queue(&[stream()]);
    f.fill("q", 0..1_000);
    f.elapse(2_000);
    f.set_policy(json!({ "max-length-bytes": 4_000 }));
    f.crash();
    assert_eq!(contents(&mut f), Vec::from_iter(500..1_000));
}

#[test]
fn an_offset_is_refused_where_several_regions_publish() {
    let refused = Some(ErrorKind::PreconditionFailed);
    for (has_primary, has_remote_producers, error) in
        [(false, false, refused), (true, true, refused), (true, false, None)]
    {
        let mut f = Fixture::with_queue(&[stream()]);
        f.host.env.is_replicated = true;
        f.host.env.has_primary = has_primary;
        f.host.env.metadata.has_remote_producers = has_remote_producers;
        let spec = ConsumeSpec { stream_start: Some(ScanStart::Offset(1)), prefetch: 1, ..from("q") };
        assert_eq!(f.request(Request::Consume(spec)).err(), error);
    }
}
