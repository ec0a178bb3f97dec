//! A queue holds only the messages that it needs, and clients cannot tell.

use super::fixture::{Fixture, durable, from, number, numbered};
use crate::queues::limits::{READ_AHEAD_BUDGET_BYTES, READ_AHEAD_MESSAGES};
use crate::queues::release::IDLE_TIME;
use crate::queues::{ConsumeSpec, Message, Outcome, Reply, Request, Target, Value};

const BACKLOG: i64 = 100;

fn with_backlog(arguments: &[(&str, Value)]) -> Fixture {
    let mut f = Fixture::with_queue(arguments);
    f.fill("q", 0..BACKLOG);
    f.host.settle();
    f
}

fn become_idle(f: &mut Fixture) {
    f.elapse(IDLE_TIME.as_millis() as u64 + 1_000);
}

/// A consumer takes `prefetch` messages, and leaves without acknowledging them.
fn abandon(f: &mut Fixture, prefetch: u32) {
    let consumer = f.consume(ConsumeSpec { prefetch, ..from("q") });
    assert_eq!(f.received(consumer).len(), prefetch as usize);
    assert!(f.held_messages() >= READ_AHEAD_MESSAGES / 2);
    f.reconnect();
}

fn append_foreign(f: &mut Fixture, number: i64) {
    let message = service::Message { payload: number.to_be_bytes().to_vec().into(), ..service::Message::default() };
    let now_ms = f.host.env.now.wall_ms;
    f.host.env.topics.append("q", message, now_ms, false).unwrap();
}

#[test]
fn a_queue_without_consumers_holds_only_its_first_message() {
    for arguments in [
        vec![],
        vec![("x-max-priority", Value::I32(5))],
        vec![("x-message-ttl", Value::I32(600_000))],
        vec![("x-max-length", Value::I32(1_000))],
        vec![("x-queue-type", "stream".into())],
    ] {
        let mut f = with_backlog(&arguments);
        assert_eq!(f.count("q"), Ok(100));
        assert_eq!(f.held_messages(), 1, "{arguments:?}");
        f.crash();
        become_idle(&mut f);
        assert_eq!(f.metric("messages_ready"), 100);
        assert_eq!(f.held_messages(), 1, "{arguments:?} after a restart");
    }
}

#[test]
fn a_get_reads_little_further() {
    let mut f = with_backlog(&[]);
    for expected in 0..3 {
        assert_eq!(f.get("q", true).as_ref().map(number), Some(expected));
        f.elapse(1_000);
        assert!(f.held_messages() <= 4);
    }
    assert_eq!(f.take_all("q"), Vec::from_iter(3..BACKLOG));
}

#[test]
fn released_messages_keep_their_order_flags_and_delivery_counts() {
    let mut f = with_backlog(&[]);
    for _ in 0..2 {
        abandon(&mut f, 10);
        become_idle(&mut f);
        assert_eq!(f.held_messages(), 1);
        assert_eq!(f.metric("read_ahead_bytes"), 0);
        assert_eq!(f.metric("messages_ready"), 100);
        assert_eq!(f.count("q"), Ok(100));
    }
    for expected in 0..BACKLOG {
        let delivery = f.get("q", true).unwrap();
        assert_eq!(number(&delivery), expected);
        assert_eq!(delivery.is_redelivered, expected < 10);
        assert_eq!(delivery.delivery_count, if expected < 10 { 2 } else { 0 });
    }
    assert!(f.get("q", true).is_none());
}

#[test]
fn priorities_apply_to_messages_that_were_never_read_or_are_released() {
    let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(2))]);
    for n in 0..60 {
        f.publish("", Message { priority: Some((n % 3) as u8), ..numbered("q", n) }).unwrap();
    }
    let mut expected = Vec::from_iter(0..60);
    expected.sort_by_key(|n| -(n % 3));
    for n in expected.drain(..3) {
        // The get must not rely on the sync of this declaration, which reads nothing.
        f.count("q").unwrap();
        assert_eq!(f.get("q", true).as_ref().map(number), Some(n));
        f.elapse(61_000);
        assert_eq!(f.held_messages(), 1);
    }
    assert_eq!(f.take_all("q"), expected);
}

#[test]
fn unread_messages_expire_on_time() {
    let mut f =
        Fixture::with_queue(&[("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "dead".into())]);
    f.declare(durable("dead", &[]));
    for n in 0..BACKLOG {
        let ttl_ms = Some(if n < 60 { 20_000 } else { 40_000 });
        f.send(Target::Exchange(""), Message { ttl_ms, ..numbered("q", n) }, None).unwrap();
    }
    f.elapse(20_001);
    assert_eq!(f.metric("expired_total"), 60);
    f.elapse(20_000);
    assert_eq!(f.take_all("dead"), Vec::from_iter(0..BACKLOG));
}

#[test]
fn a_new_consumer_does_not_get_an_unread_message_with_a_ttl_of_zero() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1);
    f.publish("", Message { ttl_ms: Some(0), ..numbered("q", 1) }).unwrap();
    let consumer = f.consume(from("q"));
    assert_eq!(f.received(consumer), [0]);
}

#[test]
fn length_limits_count_released_messages() {
    for limit in [("x-max-length", Value::I64(BACKLOG)), ("x-max-length-bytes", Value::I64(8 * BACKLOG))] {
        for has_restarted in [false, true] {
            let mut f = with_backlog(std::slice::from_ref(&limit));
            if has_restarted {
                f.crash();
            }
            abandon(&mut f, 5);
            f.elapse(61_000);
            assert_eq!(f.held_messages(), 1);
            f.fill("q", BACKLOG..BACKLOG + 7);
            assert_eq!(f.count("q"), Ok(100));
            assert_eq!(f.take_all("q"), Vec::from_iter(7..BACKLOG + 7));
        }
    }
}

#[test]
fn a_purge_removes_released_messages() {
    let mut f = with_backlog(&[]);
    abandon(&mut f, 5);
    become_idle(&mut f);
    assert_eq!(f.ok(Request::Purge { queue: "q".into() }), Reply::Removed { messages: 100 });
    assert!(f.get("q", true).is_none());
}

#[test]
fn an_operators_purge_of_released_messages_resumes_after_a_crash() {
    let mut f = with_backlog(&[]);
    abandon(&mut f, 5);
    become_idle(&mut f);
    f.host.env.topics.by_name.get_mut("q").unwrap().is_stalled = true;
    assert_eq!(f.admin(true, "queues/q/messages", &[])["messages"], 100);
    f.host.settle();
    f.crash();
    f.host.env.topics.by_name.get_mut("q").unwrap().is_stalled = false;
    assert!(f.get("q", true).is_none());
}

#[test]
fn a_queue_with_an_unacknowledged_delivery_releases_nothing() {
    let mut f = with_backlog(&[]);
    abandon(&mut f, 5);
    let delivery = f.get("q", false).unwrap();
    become_idle(&mut f);
    assert!(f.held_messages() > 1);
    f.settle(delivery.tag, Outcome::Requeue);
    become_idle(&mut f);
    assert_eq!(f.held_messages(), 1);
    assert_eq!(f.take_all("q"), Vec::from_iter(0..BACKLOG));
}

#[test]
fn consumers_of_many_queues_share_one_budget_and_all_progress() {
    let mut f = Fixture::new(1);
    let names: Vec<_> = (0..150).map(|index| format!("q{index}")).collect();
    for name in &names {
        f.declare(durable(name, &[]));
        f.fill(name, 0..40);
        f.consume(ConsumeSpec { prefetch: 1, ..from(name) });
    }
    f.host.settle();
    let bytes = f.metric("read_ahead_bytes") as usize;
    assert!((READ_AHEAD_BUDGET_BYTES..READ_AHEAD_BUDGET_BYTES / 10 * 11).contains(&bytes), "{bytes}");

    let consumer = f.consume(ConsumeSpec { is_auto_ack: true, ..from("q149") });
    assert_eq!(f.received(consumer), Vec::from_iter(1..40));
    f.reconnect();
    become_idle(&mut f);
    assert_eq!(f.metric("read_ahead_bytes"), 0);
}

#[test]
fn the_messages_of_other_producers_are_read_for_counting_until_memory_is_needed() {
    let mut f = Fixture::with_queue(&[]);
    (0..BACKLOG).for_each(|n| append_foreign(&mut f, n));
    become_idle(&mut f);
    assert!(f.held_messages() >= READ_AHEAD_MESSAGES);

    f.declare(durable("large", &[]));
    for n in 0..10 {
        let body = vec![0; READ_AHEAD_BUDGET_BYTES / 8].into();
        f.publish("", Message { body, ..numbered("large", n) }).unwrap();
    }
    f.consume(ConsumeSpec { needs_credit: true, ..from("large") });
    become_idle(&mut f);
    assert!(f.held_messages() <= 11);
    assert_eq!(f.count("q"), Ok(100));
    assert_eq!(f.take_all("q"), Vec::from_iter(0..BACKLOG));
}
