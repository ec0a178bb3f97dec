//! Policies over time and through restarts. `chaos/live/python/amqp/like_rabbitmq.py` checks their precedence.

use super::fixture::{Fixture, durable, exchange, take_notices};
use crate::queues::pattern::Pattern;
use crate::queues::{ErrorKind, Notice, Outcome, Request, Value};
use serde_json::json;

#[test]
fn patterns_are_searched_and_may_exclude_names() {
    for (pattern, matching, other) in [
        ("der", "orders", "DER"),
        (r"^ü\.\d+$", "ü.12", "ü.1x"),
        (r"(?i)\bA", "x.a", "xa"),
        (r"^(?!amq\.|[)]).*", "x.amq.", "amq.x"),
        (r"^(?!.*\.dlq$)(?!b)(a|b)", "a", "a.dlq"),
        (r"^a.*(?<!\.dlq)$", "a.dlq.x", "a.dlq"),
    ] {
        let parsed = Pattern::parse(pattern).unwrap();
        assert!(parsed.matches(matching) && !parsed.matches(other), "{pattern}");
    }
    assert!(Pattern::parse("").unwrap().matches("any"));
    for (pattern, cause) in [
        ("(", "unclosed"),
        ("^(?!a)b|c", "look-around"),
        ("^(?!a)?b", "look-around"),
        ("[ab]*a[ab]{30}", "too complex"),
    ] {
        assert!(Pattern::parse(pattern).is_err_and(|text| text.contains(cause)), "{pattern}");
    }
}

#[test]
fn a_message_keeps_the_ttl_of_its_publish() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1);
    f.elapse(1);
    f.set_policy(json!({ "message-ttl": 1_000 }));
    f.fill("q", 1..200);
    f.elapse(1);
    f.admin(true, "policies/p", &[]);
    f.fill("q", 200..201);
    f.elapse(5_000);
    f.crash();
    assert_eq!(f.take_all("q"), [0, 200]);
}

#[test]
fn a_producer_cannot_read_through_the_dead_letters_of_a_policy() {
    let mut f = Fixture::new(1);
    f.declare(durable("dead", &[]));
    f.set_policy(json!({ "dead-letter-exchange": "", "dead-letter-routing-key": "dead" }));
    let mut producer = service::Permissions { may_create_topics: true, ..Default::default() };
    producer.namespace.produce = true;
    f.connect(producer);
    let spec = durable("q", &[("x-message-ttl", Value::I32(0))]);
    f.declare(spec.clone());
    f.reconnect();
    f.fill("q", 0..1);
    f.elapse(5_000);
    assert_eq!(f.count("dead"), Ok(0));
    f.declare(spec);
    f.elapse(5_000);
    assert_eq!(f.take_all("dead"), [0]);
}

#[test]
fn expiry_counts_from_the_change() {
    let mut f = Fixture::with_queue(&[]);
    f.elapse(5_000);
    f.set_policy(json!({ "expires": 1_000 }));
    f.elapse(999);
    assert_eq!(f.topics(), ["q"]);
    f.elapse(1);
    assert_eq!(f.count("q"), Err(ErrorKind::NotFound));
}

#[test]
fn a_waiting_dead_letter_is_not_routed_by_its_key_once_its_policy_is_gone() {
    let mut f = Fixture::with_queue(&[("x-queue-type", "quorum".into())]);
    f.set_policy(
        json!({ "dead-letter-exchange": "x", "dead-letter-strategy": "at-least-once", "overflow": "reject-publish" }),
    );
    f.fill("q", 0..1);
    f.refuse("q", Outcome::Reject);
    assert_eq!(f.metric("dead_letters_stranded"), 1);
    f.admin(true, "policies/p", &[]);
    f.elapse(5_000);
    assert_eq!((f.count("q"), f.metric("dead_letters_dropped_total")), (Ok(0), 1));
}

#[test]
fn a_policy_overrides_the_default_time_out() {
    for (policy, setting, expected) in
        [(None, None, 0), (None, Some(10), 1), (Some(10), None, 1), (Some(i64::MAX), Some(10), 0)]
    {
        let mut f = Fixture::with_queue(&[]);
        f.host.env.metadata.consumer_timeout_ms = setting;
        policy.into_iter().for_each(|ms| f.set_policy(json!({ "consumer-timeout": ms })));
        f.fill("q", 0..1);
        f.get("q", false).unwrap();
        f.elapse(86_400_000);
        assert_eq!(take_notices(|notice| matches!(notice, Notice::TimedOut { .. })).len(), expected);
    }
}

#[test]
fn a_change_that_takes_several_turns_reaches_every_queue() {
    let mut f = Fixture::with_queue(&[]);
    (0..2_500).for_each(|n| _ = f.ok(Request::DeclareExchange(exchange(&n.to_string(), "direct", &[]))));
    f.fill("q", 0..3);
    f.set_policy(json!({ "max-length": 1 }));
    assert_eq!(f.take_all("q"), [2]);
}

#[test]
fn new_state_waits_for_all_nodes() {
    let mut f = Fixture::new(1);
    f.host.env.metadata.awaits_format_15 = true;
    assert_eq!(f.put_policy("p", json!({ "pattern": "", "definition": { "expires": 1 } })).unwrap_err().0, 412);
    let stream = Request::DeclareQueue(durable("q", &[("x-queue-type", "stream".into())]));
    for request in [stream, Request::DeclareExchange(exchange("x", "x-consistent-hash", &[]))] {
        assert_eq!(f.request(request), Err(ErrorKind::PreconditionFailed));
    }
}

#[test]
fn new_state_waits_for_an_older_standby() {
    let mut f = Fixture::new(1);
    f.host.env.metadata.older_standby = base::RegionName::parse("west").ok();
    let (status, text) = f.put_policy("p", json!({ "pattern": "", "definition": { "expires": 1 } })).unwrap_err();
    assert!(status == 412 && text.contains("standby region west"), "{status} {text}");
}
