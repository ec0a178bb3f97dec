//! The effect of every argument. Each check gets the name of its argument.

use super::fixture::{Fixture, binding, durable, exchange, from, numbered, table, take_notices};
use crate::queues::arguments::{CONSUMER, EXCHANGE, QUEUE, STREAM, STREAM_CONSUMER, TUNING};
use crate::queues::definition::{ExchangeSettings, QueueSettings};
use crate::queues::{BindingSpec, ConsumeSpec, ErrorKind, Message, Notice, Outcome, Request, Target, Value, field};
use std::collections::BTreeSet;

const BINDING: &[&str] = &["x-match"];

type Check = fn(&str);

const EFFECTS: &[(&str, Check)] = &[
    ("x-queue-type", queue_type),
    ("x-expires", expires),
    ("x-message-ttl", message_ttl),
    ("x-max-length", |name| maximum_length(name, 2)),
    ("x-max-length-bytes", |name| maximum_length(name, 16)),
    ("x-overflow", overflow),
    ("x-dead-letter-exchange", dead_letter_exchange),
    ("x-dead-letter-routing-key", dead_letter_routing_key),
    ("x-dead-letter-strategy", dead_letter_strategy),
    ("x-max-priority", max_priority),
    ("x-delivery-limit", delivery_limit),
    ("x-single-active-consumer", single_active_consumer),
    ("x-consumer-timeout", consumer_timeout),
    ("alternate-exchange", alternate_exchange),
    ("x-delayed-type", delayed_type),
    ("x-priority", consumer_priority),
    ("x-match", header_match),
    ("x-max-age", super::streams::max_age),
    ("x-stream-offset", super::streams::offset),
    ("x-stream-filter", super::streams::filter),
    ("x-stream-match-unfiltered", super::streams::match_unfiltered),
    ("hash-header", |name| hashed_value(name, "n")),
    ("hash-property", |name| hashed_value(name, "message_id")),
];

#[test]
fn every_argument_has_its_effect() {
    let accepted = BTreeSet::from_iter([QUEUE, EXCHANGE, CONSUMER, BINDING, STREAM, STREAM_CONSUMER].concat());
    assert_eq!(BTreeSet::from_iter(EFFECTS.iter().map(|(name, _)| *name)), accepted, "each argument needs a check");
    let stored = [serde_json::json!(QueueSettings::default()), serde_json::json!(ExchangeSettings::default())];
    for name in stored.iter().flat_map(|settings| settings.as_object().unwrap().keys()) {
        let is_argument = name.starts_with("x-") && name != "x-delayed-message";
        assert!(!is_argument || accepted.contains(name.as_str()), "the setting {name} needs a check");
    }
    for (name, check) in EFFECTS {
        println!("{name}");
        check(name);
    }
}

#[test]
fn an_argument_without_an_effect_is_logged_once() {
    let mut f = Fixture::with_queue(&Vec::from_iter(TUNING.iter().map(|name| (*name, Value::I32(1)))));
    assert_eq!(f.host.env.warnings, [""; 0]);
    for (name, value) in [
        ("x-max-age", "1h".into()),
        ("x-quorum-initial-group-size", Value::I32(5)),
        ("x-dead-letter-strategy", "at-least-once".into()),
        ("x-dead-letter-strategy", "twice".into()),
        ("x-consumer-timeout", "soon".into()),
    ] {
        for is_new in [true, false] {
            f.declare(durable("q", &[(name, value.clone())]));
            assert_eq!(f.has_warned(name), is_new, "{name}");
        }
    }
    for (name, value) in [("x-cache-size", Value::I32(1)), ("alternate-exchange", "".into())] {
        f.ok(Request::DeclareExchange(exchange(name, "fanout", &[(name, value)])));
        assert!(f.has_warned(name), "{name}");
    }
    let offset = table(&[("x-stream-offset", "first".into())]);
    assert_eq!(f.with(|vhost, _, env| vhost.consumer_spec("q", &offset, env)), Ok(ConsumeSpec::default()));
    assert!(f.has_warned("x-stream-offset"));
}

fn quorum() -> (&'static str, Value) {
    ("x-queue-type", "quorum".into())
}

/// The queue `q` dead-letters to `dead`.
fn with_dead_letters(arguments: &[(&str, Value)]) -> Fixture {
    let mut f = Fixture::with_queue(&[arguments, &[("x-dead-letter-exchange", "amq.fanout".into())]].concat());
    f.declare(durable("dead", &[]));
    f.ok(Request::Bind(binding("amq.fanout", "", "dead")));
    f
}

/// Takes the dead letters, which must all have this reason.
fn dead_letters(f: &mut Fixture, reason: &str) -> Vec<i64> {
    f.host.settle();
    let all = Vec::from_iter(std::iter::from_fn(|| f.get("dead", true)));
    for delivery in &all {
        assert_eq!(field(&delivery.message.headers, "x-last-death-reason"), Some(&reason.into()));
    }
    all.iter().map(super::fixture::number).collect()
}

fn fill_ranked(f: &mut Fixture, numbers: std::ops::Range<i64>, priority: u8) {
    for n in numbers {
        f.send(Target::Queue("q"), Message { priority: Some(priority), ..numbered("", n) }, None).unwrap();
    }
    f.host.settle();
}

fn queue_type(name: &str) {
    let stream = Request::DeclareQueue(durable("s", &[(name, "ring".into())]));
    assert_eq!(Fixture::new(1).request(stream), Err(ErrorKind::PreconditionFailed));
    for (kind, order, left) in [("classic", [0, 1, 2, 3, 4, 5, 6], 1), ("quorum", [500, 501, 0, 502, 503, 1, 2], 0)] {
        let mut f = Fixture::with_queue(&[(name, kind.into())]);
        fill_ranked(&mut f, 0..500, 4);
        fill_ranked(&mut f, 500..502, 5);
        fill_ranked(&mut f, 502..504, 9);
        f.crash();
        assert_eq!(f.take_all("q")[..7], order);
        f.fill("q", 0..1);
        (0..=20).for_each(|count| assert_eq!(f.refuse("q", Outcome::Requeue).delivery_count, count));
        assert_eq!((f.count("q"), f.has_warned("exceed its delivery limit")), (Ok(left), left == 0));
    }
}

fn expires(name: &str) {
    let mut f = Fixture::with_queue(&[(name, Value::I32(1_000))]);
    f.elapse(999);
    assert_eq!(f.topics(), ["q"]);
    f.elapse(1);
    assert_eq!(f.count("q"), Err(ErrorKind::NotFound));
}

fn message_ttl(name: &str) {
    let mut f = with_dead_letters(&[(name, Value::I32(1_000)), ("x-max-priority", Value::I32(9))]);
    fill_ranked(&mut f, 0..1, 0);
    f.elapse(999);
    fill_ranked(&mut f, 1..2, 9);
    assert_eq!(f.count("q"), Ok(2));
    f.elapse(1);
    assert_eq!((dead_letters(&mut f, "expired"), f.take_all("q")), (vec![0], vec![1]));
}

fn maximum_length(name: &str, two_messages: i32) {
    let mut f = with_dead_letters(&[(name, Value::I32(two_messages))]);
    f.fill("q", 0..4);
    assert_eq!((dead_letters(&mut f, "maxlen"), f.take_all("q")), (vec![0, 1], vec![2, 3]));
}

fn overflow(name: &str) {
    let refused = Err(ErrorKind::LimitExceeded);
    for (mode, result, kept, dead) in [
        ("drop-head", Ok(true), 1, vec![0]),
        ("reject-publish", refused, 0, vec![]),
        ("reject-publish-dlx", refused, 0, vec![1]),
    ] {
        let mut f = with_dead_letters(&[(name, mode.into()), ("x-max-length", Value::I32(1))]);
        assert_eq!([0, 1].map(|n| f.publish("", numbered("q", n))), [Ok(true), result]);
        assert_eq!((dead_letters(&mut f, "maxlen"), f.take_all("q")), (dead, vec![kept]));
    }
}

fn dead_letter_exchange(name: &str) {
    for exchange in ["", "amq.direct"] {
        let mut f = Fixture::with_queue(&[(name, exchange.into())]);
        f.ok(Request::Bind(binding("amq.fanout", "", "q")));
        for (n, target) in [(0, "a"), (1, "b")] {
            f.declare(durable(target, &[]));
            f.ok(Request::Bind(binding("amq.direct", target, target)));
            f.publish("amq.fanout", numbered(target, n)).unwrap();
            f.refuse("q", Outcome::Reject);
        }
        assert_eq!(["q", "a", "b"].map(|queue| f.take_all(queue)), [vec![], vec![0], vec![1]]);
    }
}

fn dead_letter_routing_key(name: &str) {
    let mut f = Fixture::with_queue(&[("x-dead-letter-exchange", "".into()), (name, "dead".into())]);
    f.declare(durable("dead", &[]));
    f.fill("q", 0..1);
    f.refuse("q", Outcome::Reject);
    assert_eq!(dead_letters(&mut f, "rejected"), [0]);
}

/// The target is missing for the first message, and full for the third.
fn dead_letter_strategy(name: &str) {
    let rejecting = ("x-overflow", Value::from("reject-publish"));
    for (strategy, expected) in [("at-most-once", vec![1]), ("at-least-once", vec![0, 1, 2])] {
        let target = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "dead".into())];
        let arguments = [&target[..], &[quorum(), rejecting.clone()]].concat();
        let mut f = Fixture::with_queue(&arguments);
        f.declare(durable("q", &[&arguments[..], &[(name, strategy.into())]].concat()));
        f.crash();
        f.fill("q", 0..3);
        f.refuse("q", Outcome::Reject);
        assert!(f.has_warned("dead letters: exchange '' is missing, or routes them to no queue"));
        f.declare(durable("dead", &[rejecting.clone(), ("x-max-length", Value::I32(1))]));
        f.refuse("q", Outcome::Reject);
        f.refuse("q", Outcome::Reject);
        let mut received = Vec::new();
        for _ in 0..3 {
            f.elapse(5_000);
            received.extend(dead_letters(&mut f, "rejected"));
        }
        received.sort_unstable();
        assert_eq!((received, f.metric("dead_letters_stranded")), (expected, 0));
    }
}

/// The backlog is many times the read-ahead and the cache.
fn max_priority(name: &str) {
    let mut f = Fixture::with_queue(&[(name, Value::I32(2))]);
    fill_ranked(&mut f, 0..2_000, 0);
    [(2_000, 1), (2_001, 2), (2_002, 9)].into_iter().for_each(|(n, priority)| fill_ranked(&mut f, n..n + 1, priority));
    f.crash();
    let consumer = f.consume(ConsumeSpec { prefetch: 4, ..from("q") });
    assert_eq!(f.received(consumer), [2_001, 2_002, 2_000, 0]);
}

fn delivery_limit(name: &str) {
    for (limit, dead) in [(3, vec![0]), (-1, vec![])] {
        let mut f = with_dead_letters(&[quorum(), (name, Value::I32(limit))]);
        f.fill("q", 0..1);
        for _ in 0..if limit < 0 { 30 } else { limit + 1 } {
            f.refuse("q", Outcome::Requeue);
            if limit > 0 {
                f.crash();
            }
        }
        assert_eq!((dead_letters(&mut f, "delivery_limit"), f.count("q")), (dead, Ok(u64::from(limit < 0))));
    }
}

fn single_active_consumer(name: &str) {
    for (kind, after_handover) in [("classic", [vec![1], vec![]]), ("quorum", [vec![], vec![1]])] {
        let mut f = Fixture::with_queue(&[(name, Value::Bool(true)), ("x-queue-type", kind.into())]);
        let first = f.consume(ConsumeSpec { prefetch: 1, ..from("q") });
        f.fill("q", 0..1);
        let preferred = f.consume(ConsumeSpec { priority: 1, ..from("q") });
        f.fill("q", 1..2);
        assert_eq!([first, preferred].map(|consumer| f.received(consumer)), [vec![0], vec![]]);
        f.settle(1, Outcome::Ack);
        assert_eq!([first, preferred].map(|consumer| f.received(consumer)), after_handover);
    }
}

fn consumer_timeout(name: &str) {
    let timeouts = || take_notices(|notice| matches!(notice, Notice::TimedOut { .. })).len();
    let mut f = Fixture::with_queue(&[(name, Value::I32(1_000))]);
    f.fill("q", 0..2);
    f.get("q", false).unwrap();
    f.elapse(500);
    f.consume(from("q"));
    f.settle(1, Outcome::Ack);
    f.elapse(999);
    assert_eq!(timeouts(), 0);
    f.elapse(1);
    assert_eq!(timeouts(), 1);
}

fn alternate_exchange(name: &str) {
    let mut f = Fixture::with_queue(&[]);
    f.ok(Request::DeclareExchange(exchange("x", "direct", &[(name, "amq.fanout".into())])));
    assert_eq!(f.publish("x", numbered("", 0)), Ok(false));
    f.ok(Request::Bind(binding("amq.fanout", "", "q")));
    assert_eq!((f.publish("x", numbered("", 1)), f.take_all("q")), (Ok(true), vec![1]));
}

fn delayed_type(name: &str) {
    const SIXTY_DAYS: u64 = 60 * 24 * 3_600_000;
    let mut f = Fixture::with_queue(&[]);
    f.ok(Request::DeclareExchange(exchange("x", "x-delayed-message", &[(name, "topic".into())])));
    f.ok(Request::Bind(binding("x", "a.*", "q")));
    for (n, key) in [(0, "a.b"), (1, "b")] {
        f.publish("x", Message { headers: table(&[("x-delay", Value::U64(SIXTY_DAYS))]), ..numbered(key, n) }).unwrap();
    }
    f.elapse(SIXTY_DAYS - 1);
    assert_eq!(f.count("q"), Ok(0));
    f.elapse(1);
    assert_eq!(f.take_all("q"), [0]);
}

fn consumer_priority(name: &str) {
    let mut f = Fixture::with_queue(&[]);
    let consumers = [-1, 1].map(|priority| {
        let arguments = table(&[(name, Value::I8(priority))]);
        let priority = f.with(|vhost, _, env| vhost.consumer_spec("q", &arguments, env)).unwrap().priority;
        f.consume(ConsumeSpec { priority, prefetch: 2, ..from("q") })
    });
    f.fill("q", 0..3);
    assert_eq!(consumers.map(|consumer| f.received(consumer)), [vec![2], vec![0, 1]]);
}

fn header_match(name: &str) {
    for (mode, x_header, is_routed) in
        [("all", 0, false), ("any", 0, true), ("all-with-x", 1, false), ("any-with-x", 1, true)]
    {
        let mut f = Fixture::with_queue(&[]);
        let present = [("a", Value::I32(1)), ("x-a", Value::I32(1))][x_header].clone();
        let arguments = table(&[(name, mode.into()), present.clone(), ("absent", Value::I32(1))]);
        f.ok(Request::Bind(BindingSpec { arguments, ..binding("amq.headers", "", "q") }));
        assert_eq!(f.publish("amq.headers", Message { headers: table(&[present]), ..numbered("", 0) }), Ok(is_routed));
    }
}

fn hashed_value(name: &str, value: &str) {
    let mut f = Fixture::new(1);
    f.ok(Request::DeclareExchange(exchange("x", "x-consistent-hash", &[(name, value.into())])));
    for (queue, weight) in [("a", "1"), ("b", "3"), ("c", "1")] {
        f.declare(durable(queue, &[]));
        f.ok(Request::Bind(binding("x", weight, queue)));
    }
    assert_eq!(f.request(Request::Bind(binding("x", "0", "a"))), Err(ErrorKind::PreconditionFailed));
    let spread = |f: &mut Fixture| {
        for n in 0..500 {
            f.send(Target::Exchange("x"), Message { message_id: Some(Value::I64(n)), ..numbered("same", n) }, None)
                .unwrap();
        }
        ["a", "b", "c"].map(|queue| BTreeSet::from_iter(f.take_all(queue)))
    };
    let before = spread(&mut f);
    assert_eq!(before.each_ref().map(BTreeSet::len), [110, 308, 82], "a new version must route alike");
    f.ok(Request::Unbind(binding("x", "1", "a")));
    f.host.settle();
    f.crash();
    let after = spread(&mut f);
    assert!(before[1].is_subset(&after[1]) && before[2].is_subset(&after[2]));
    assert_eq!((after[0].len(), after[1].len() + after[2].len()), (0, 500));
}
