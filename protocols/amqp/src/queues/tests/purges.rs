//! A purge goes by position in the log, whatever the timestamps are.

use super::fixture::{Fixture, durable, exchange, numbered};
use crate::queues::{Message, Outcome, Reply, Request, mapping};

fn append(f: &mut Fixture, number: i64, publish_time_ms: u64, deliver_at_ms: Option<u64>) {
    let message = mapping::encode(&Message { deliver_at_ms, ..numbered("", number) });
    f.host.env.topics.append("q", message, publish_time_ms, false).unwrap();
}

/// A consumer holds message 0, and an operator has the response to a purge that has yet to read the backlog.
fn with_unfinished_purge(seed: u64) -> Fixture {
    let mut f = Fixture::new(seed);
    f.declare(durable("q", &[]));
    let now_ms = f.host.env.now.wall_ms;
    (0..600).for_each(|n| append(&mut f, n, [0, now_ms + 1, u64::MAX][n as usize % 3], None));
    f.get("q", false).unwrap();
    f.host.env.topics.by_name.get_mut("q").unwrap().is_stalled = true;
    f.admin(true, "queues/q/messages", &[]);
    f.ok(Request::DeclareExchange(exchange("durable-state", "direct", &[])));
    f.host.env.now.wall_ms += 1;
    append(&mut f, -1, 0, None);
    append(&mut f, -2, u64::MAX, None);
    f.host.env.topics.by_name.get_mut("q").unwrap().is_stalled = false;
    f
}

#[test]
fn a_purge_takes_exactly_the_earlier_ready_messages_also_through_a_crash() {
    for seed in 0..30 {
        let mut f = with_unfinished_purge(seed);
        (0..seed).for_each(|_| _ = f.host.step());
        if seed % 3 == 0 {
            f.settle(1, Outcome::Requeue);
        } else {
            f.crash();
        }
        assert_eq!(f.take_all("q"), [0, -1, -2], "seed {seed}");
    }
}

#[test]
fn a_purge_does_not_resume_in_another_region_or_topic() {
    for (region, topic_id) in [("west", 0), ("east", 1)] {
        let mut f = with_unfinished_purge(1);
        f.crash();
        f.host.env.region = region.into();
        let topic = f.host.env.topics.by_name.get_mut("q").unwrap();
        topic.id = topic_id;
        let left = topic.subscriptions["amqp"].len();
        assert_eq!(f.take_all("q").len(), left);
        assert!(f.has_warned("purge it again"));
    }
}

#[test]
fn a_purge_takes_the_delayed_messages_of_other_protocols_and_spares_a_held_one() {
    let mut f = Fixture::with_queue(&[]);
    let now_ms = f.host.env.now.wall_ms;
    f.publish("", Message { deliver_at_ms: Some(now_ms + 10), ..numbered("q", 0) }).unwrap();
    f.elapse(20);
    f.get("q", false).unwrap();
    append(&mut f, 1, u64::MAX, Some(now_ms + 500));
    assert_eq!(f.ok(Request::Purge { queue: "q".into() }), Reply::Removed { messages: 0 });
    append(&mut f, 2, 0, Some(now_ms + 500));
    f.crash();
    f.elapse(500);
    assert_eq!(f.take_all("q"), [0, 2]);
}

#[test]
fn a_reset_of_the_cursor_undoes_a_purge() {
    for is_operator in [false, true] {
        let mut f = Fixture::with_queue(&[]);
        f.fill("q", 0..100);
        if is_operator {
            f.admin(true, "queues/q/messages", &[]);
        } else {
            f.ok(Request::Purge { queue: "q".into() });
        }
        f.host.settle();
        assert_eq!(f.count("q"), Ok(0));
        f.host.env.topics.rewind("q");
        assert_eq!(f.take_all("q"), Vec::from_iter(0..100));
    }
}
