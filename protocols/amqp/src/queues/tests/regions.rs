//! Replicas of other regions' messages.

use super::fixture::{Fixture, binding, durable, exchange, numbered, table};
use crate::queues::{Message, QueueSpec, Request, Value, names, store};
use service::{Change, State};

/// Appends the first message of a topic again, as if another region had stored it.
fn replicate_first(f: &mut Fixture, topic: &str) {
    let topics = &mut f.host.env.topics;
    let stored = topics.by_name[topic].log.values().next().unwrap().clone();
    topics.append(topic, stored.message, stored.publish_time_ms, false).unwrap();
    topics.by_name.get_mut(topic).unwrap().log.values_mut().for_each(|stored| stored.is_replicated = true);
}

/// Each way in which a message leaves `q` or the delay queue by itself, and reaches `target`.
#[test]
fn only_the_region_of_a_message_discards_it_until_there_is_a_primary() {
    let delayed = Message { headers: table(&[("x-delay", Value::I32(100))]), ..numbered("q", 7) };
    for (limit, through, message, topic) in [
        (("x-message-ttl", Value::I32(100)), "", numbered("q", 7), "q"),
        (("x-max-length", Value::I32(0)), "", numbered("q", 7), "q"),
        (("x-max-length-bytes", Value::I32(0)), "", numbered("q", 7), "q"),
        (("x-queue-type", "classic".into()), "", Message { ttl_ms: Some(100), ..numbered("q", 7) }, "q"),
        (("x-queue-type", "classic".into()), "later", delayed, names::DELAY_TOPIC),
    ] {
        let mut f = Fixture::new(1);
        f.host.env.is_replicated = true;
        f.declare(durable("target", &[]));
        f.declare(durable("q", &[limit, ("x-dead-letter-exchange", "amq.fanout".into())]));
        f.ok(Request::DeclareExchange(exchange("later", "x-delayed-message", &[("x-delayed-type", "fanout".into())])));
        ["amq.fanout", "later"].into_iter().for_each(|name| _ = f.ok(Request::Bind(binding(name, "", "target"))));
        f.publish(through, message).unwrap();
        f.elapse(1_000);
        assert_eq!(f.take_all("target"), [7], "its own message");

        replicate_first(&mut f, topic);
        f.elapse(10_000);
        assert_eq!([f.count("q"), f.count("target")], [Ok(0); 2]);
        assert_eq!(f.host.env.topics.by_name[topic].subscriptions["amqp"].len(), 1, "the replica is not acknowledged");

        f.host.env.has_primary = true;
        f.crash();
        f.elapse(1_000);
        assert_eq!(f.take_all("target"), [7], "the replica");
    }
}

#[test]
fn a_limit_of_this_region_spares_a_replica_whose_own_region_has_none() {
    let mut f = Fixture::with_queue(&[("x-message-ttl", Value::I32(100))]);
    f.host.env.is_replicated = true;
    f.declare(durable("unlimited", &[]));
    f.publish("", numbered("unlimited", 7)).unwrap();
    f.elapse(1_000);
    let topics = &mut f.host.env.topics;
    let stored = topics.by_name["unlimited"].log.values().next().unwrap().clone();
    topics.append("q", stored.message, stored.publish_time_ms, false).unwrap();
    topics.by_name.get_mut("q").unwrap().log.values_mut().for_each(|stored| stored.is_replicated = true);
    f.elapse(1_000);
    assert_eq!(f.host.env.topics.by_name["q"].subscriptions["amqp"].len(), 1, "the replica is not acknowledged");
}

#[test]
fn a_replica_from_another_protocol_expires() {
    let mut f = Fixture::with_queue(&[("x-message-ttl", Value::I32(100))]);
    f.host.env.is_replicated = true;
    let topics = &mut f.host.env.topics;
    topics.append("q", service::Message::default(), 0, false).unwrap();
    topics.by_name.get_mut("q").unwrap().log.values_mut().for_each(|stored| stored.is_replicated = true);
    f.elapse(1_000);
    assert!(f.host.env.topics.by_name["q"].subscriptions["amqp"].is_empty());
}

#[test]
fn the_message_of_an_exclusive_queue_is_not_delivered_in_another_region() {
    let mut f = Fixture::new(1);
    f.host.env.is_replicated = true;
    f.declare(QueueSpec { is_exclusive: true, ..durable("q", &[]) });
    f.fill("q", 0..1);
    assert_eq!(f.take_all("q"), [0]);
    replicate_first(&mut f, "q");
    assert!(f.take_all("q").is_empty());
    assert_eq!(f.host.env.topics.by_name["q"].subscriptions["amqp"].len(), 1);
}

#[test]
fn a_deletion_that_a_failover_has_interrupted_keeps_the_messages() {
    for (term, kept) in [(0, vec![]), (1, vec![0])] {
        let mut f = Fixture::with_queue(&[]);
        f.fill("q", 0..1);
        let row = br#"{"location":{"topic":"q","subscription":"amqp"},"owns_topic":true,"term":0}"#;
        let queue = store::key(store::QUEUE, "q");
        let cleanup = store::key(store::CLEANUP, "q/amqp");
        f.host.env.update(&[Change::Remove(&queue), Change::Put(&cleanup, row)]);
        f.host.settle();
        f.host.env.primary_term = term;
        f.crash();
        f.declare(durable("q", &[]));
        assert_eq!(f.take_all("q"), kept);
    }
}
