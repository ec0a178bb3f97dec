//! Delivery order, credit, selectors and topic subscriptions.

use super::fixture::{Fixture, admin, durable, from, number, numbered, take_notices};
use crate::queues::limits::{CACHE_BYTES_MAX, INDEXED_ENTRIES_MAX};
use crate::queues::names::DIRECT_REPLY_TO;
use crate::queues::{
    ConsumeSpec, ErrorKind, Message, Notice, Outcome, Reply, Request, SubscriptionSpec, Target, Value,
    subscription_queue,
};

fn drains() -> usize {
    take_notices(|notice| matches!(notice, Notice::Drained { .. })).len()
}

#[test]
fn consumers_take_turns_up_to_their_prefetch_and_by_priority() {
    let mut f = Fixture::with_queue(&[]);
    let [a, b, preferred] = [0, 0, 5].map(|priority| f.consume(ConsumeSpec { prefetch: 2, priority, ..from("q") }));
    f.fill("q", 0..10);
    assert_eq!([preferred, a, b].map(|consumer| f.received(consumer)), [[0, 1], [2, 4], [3, 5]]);
    f.settle(4, Outcome::Ack);
    assert_eq!(f.received(b), [6]);
    assert!(f.admin(false, "queues/q", &[])["explanation"].to_string().contains("prefetch limit"));
    f.reconnect();
    assert!(f.get("q", true).unwrap().is_redelivered);
    assert_eq!(f.take_all("q"), [1, 2, 4, 5, 6, 7, 8, 9]);
}

#[test]
fn queues_share_the_prefetch_of_a_channel() {
    let mut f = Fixture::with_queue(&[]);
    f.declare(durable("r", &[]));
    f.with(|vhost, channel, _| vhost.set_channel_prefetch(channel, 1, false));
    let consumers = ["q", "r"].map(|queue| {
        f.fill(queue, 0..10);
        f.consume(from(queue))
    });
    for tag in 1..6 {
        f.host.settle();
        f.settle(tag, Outcome::Ack);
    }
    assert_eq!(consumers.map(|consumer| f.received(consumer)), [[0, 1, 2]; 2]);
}

#[test]
fn a_single_active_consumer_is_succeeded_by_the_oldest() {
    let mut f = Fixture::with_queue(&[("x-single-active-consumer", Value::Bool(true))]);
    let [first, second, _] = [(); 3].map(|()| f.consume(from("q")));
    assert_eq!(
        f.request(Request::Consume(ConsumeSpec { is_exclusive: true, ..from("q") })),
        Err(ErrorKind::AccessRefused)
    );
    f.fill("q", 0..3);
    assert_eq!(f.received(first), [0, 1, 2]);
    f.with(|vhost, _, env| vhost.cancel(first, env));
    f.fill("q", 3..6);
    assert_eq!(f.received(second), [3, 4, 5]);
}

#[test]
fn a_drain_delivers_the_backlog_first_and_waits_for_a_full_socket() {
    let mut f = Fixture::with_queue(&[]);
    let consumer = f.consume(ConsumeSpec { needs_credit: true, ..from("q") });
    f.fill("q", 0..500);
    f.with(|vhost, _, _| vhost.set_credit(consumer, 2, true));
    assert_eq!((f.received(consumer), drains()), (vec![0, 1], 1));
    f.with(|vhost, channel, env| {
        env.write(channel.client, &vec![0; 1 << 20]);
        vhost.set_credit(consumer, 1_000, true);
    });
    f.elapse(200);
    assert_eq!((f.received(consumer).len(), drains()), (0, 0));
    f.host.receive(f.channel.client);
    f.elapse(100);
    f.fill("q", 500..501);
    assert_eq!((f.received(consumer), drains()), ((2..500).collect(), 1));
}

#[test]
fn priorities_order_a_backlog_that_exceeds_the_cache() {
    let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(3))]);
    for n in 0..3_000 {
        f.send(Target::Queue("q"), Message { priority: Some((n % 5) as u8), ..numbered("", n) }, None).unwrap();
    }
    f.consume(ConsumeSpec { needs_credit: true, ..from("q") });
    assert_eq!(f.count("q"), Ok(3_000));
    assert!((CACHE_BYTES_MAX / 2..=CACHE_BYTES_MAX).contains(&(f.metric("cache_bytes") as usize)));
    let consumer = f.consume(ConsumeSpec { is_auto_ack: true, ..from("q") });
    let mut expected: Vec<_> = (0..3_000).collect();
    expected.sort_by_key(|n| -(n % 5_i64).min(3));
    assert_eq!(f.received(consumer), expected);
    assert_eq!(f.metric("cache_bytes"), 0);
}

#[test]
fn a_deep_backlog_is_counted_and_purged_without_being_held() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..5_000);
    let held = f.get("q", false).unwrap();
    assert_eq!(f.count("q"), Ok(4_999));
    assert!(f.metric("cache_bytes") < CACHE_BYTES_MAX as u64 / 2);
    assert_eq!(f.ok(Request::Purge { queue: "q".into() }), Reply::Removed { messages: 4_999 });
    f.crash();
    assert_eq!(f.take_all("q"), [number(&held)]);
}

#[test]
fn selectors_and_browsers_leave_other_messages_in_place() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1_000);
    let held = f.get("q", false).unwrap();
    let picky = f.consume(ConsumeSpec { selector: Some("n % 400 = 0 AND JMSType = 'q'".into()), ..from("q") });
    assert_eq!(f.received(picky), [400, 800]);
    let browser = f.consume(ConsumeSpec { is_browser: true, ..from("q") });
    f.settle(held.tag, Outcome::Release);
    assert_eq!(f.received(picky), [0]);
    let rest: Vec<_> = (0..1_000).filter(|n| n % 400 != 0).collect();
    assert_eq!(f.received(browser), rest);
    assert_eq!(f.take_all("q"), rest);
}

#[test]
fn a_durable_subscription_filters_its_topic_and_is_replaced_by_a_different_one() {
    let mut f = Fixture::new(1);
    let selector = Some("n > 1".into());
    let no_local = Some("me".into());
    let spec = SubscriptionSpec {
        topic: "t".into(),
        name: "s".into(),
        is_durable: true,
        is_shared: false,
        selector,
        no_local,
    };
    let queue = subscription_queue("s");
    f.ok(Request::Subscribe(spec.clone()));
    for n in [0, 2, 1, 3, 4] {
        f.send(Target::Topic("t"), Message { origin: (n == 3).then(|| "me".into()), ..numbered("", n) }, None).unwrap();
    }
    f.host.settle();
    f.crash();
    f.ok(Request::Subscribe(spec.clone()));
    let consumer = f.consume(from(&queue));
    assert_eq!(f.received(consumer), [2, 4]);
    let changed = Request::Subscribe(SubscriptionSpec { selector: None, ..spec });
    assert_eq!(f.request(Request::Consume(from(&queue))), Err(ErrorKind::ResourceLocked));
    assert_eq!(f.request(changed.clone()), Err(ErrorKind::ResourceLocked));
    f.reconnect();
    assert_eq!(f.ok(changed), Reply::Queue { name: queue, messages: 0, consumers: 0 });
}

#[test]
fn a_direct_reply_reaches_the_requester_while_it_consumes() {
    let mut f = Fixture::with_queue(&[]);
    let call = Message { reply_to: Some(DIRECT_REPLY_TO.into()), ..numbered("q", 1) };
    assert_eq!(f.publish("", call.clone()), Err(ErrorKind::PreconditionFailed));
    let requester = f.consume(ConsumeSpec { is_auto_ack: true, ..from(DIRECT_REPLY_TO) });
    f.publish("", call).unwrap();
    f.connect(admin());
    let address = f.get("q", true).unwrap().message.reply_to.clone().unwrap();
    assert_eq!(f.publish("", numbered(&address, 2)), Ok(true));
    assert_eq!(f.received(requester), [2]);
    f.with(|vhost, _, env| vhost.cancel(requester, env));
    assert_eq!(f.publish("", numbered(&address, 3)), Ok(false));
}

#[test]
fn a_publisher_waits_while_a_large_fan_out_is_written() {
    let mut f = Fixture::new(1);
    for queue in (0..40).map(|n| n.to_string()) {
        f.declare(durable(&queue, &[]));
        f.ok(Request::Bind(super::fixture::binding("amq.fanout", "", &queue)));
    }
    let waits = [(); 2].map(|()| {
        f.send(Target::Exchange("amq.fanout"), Message { body: vec![0; 5 << 20].into(), ..Message::default() }, None)
            .unwrap();
        f.with(|vhost, channel, _| vhost.must_wait(channel.client))
    });
    f.host.settle();
    assert_eq!((waits, take_notices(|_| true)), ([false, true], vec![Notice::Resumed(f.channel.client)]));
    assert_eq!((f.metric("messages_ready"), f.metric("pending_bytes")), (80, 0));
}

#[test]
fn a_message_of_1_0_without_a_priority_ranks_as_4() {
    let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(9))]);
    for (n, priority) in [(3, Some(3)), (4, None), (5, Some(5))] {
        let mut message = Message { priority, ..numbered("q", n) };
        message.set_dialect(crate::queues::Dialect::V10);
        f.publish("", message).unwrap();
    }
    assert_eq!(f.take_all("q"), [5, 4, 3]);
}

#[test]
fn a_backlog_beyond_the_index_is_reported_and_stops_no_other_queue() {
    let mut f = Fixture::with_queue(&[("x-max-priority", Value::I32(1))]);
    f.declare(durable("plain", &[]));
    f.consume(ConsumeSpec { needs_credit: true, ..from("q") });
    f.fill("q", 0..2 * INDEXED_ENTRIES_MAX as i64);
    assert_eq!(f.count("q"), Ok(2 * INDEXED_ENTRIES_MAX as u64));
    assert!(f.has_warned("of queue 'q' miss its newest messages"));
    let consumer = f.consume(from("plain"));
    f.fill("plain", 0..100);
    assert_eq!(f.received(consumer).len(), 100);
}

#[test]
fn a_full_channel_holds_consumers_without_acknowledgements_only_if_asked_to() {
    for (holds_all, early) in [(false, 1), (true, 0)] {
        let mut f = Fixture::with_queue(&[]);
        f.declare(durable("r", &[]));
        f.with(|vhost, channel, _| vhost.set_channel_prefetch(channel, 1, holds_all));
        f.fill("q", 0..1);
        f.fill("r", 0..1);
        f.consume(from("q"));
        let consumer = f.consume(ConsumeSpec { is_auto_ack: true, ..from("r") });
        assert_eq!(f.received(consumer).len(), early);
        f.settle(1, Outcome::Ack);
        assert_eq!(f.received(consumer).len(), 1 - early);
    }
}
