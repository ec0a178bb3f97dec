//! Seeded runs of publishes, settlements, disconnects and crashes, against a checker.
//!
//! Each message goes to `work` and `slow`. Rejected messages of `work` and expired ones of `slow` go to a dead-letter queue each.

use super::fixture::{Fixture, binding, durable, from, number, numbered, take_notices};
use crate::queues::{ConsumeSpec, Message, Notice, Outcome, Request, Target, Value};
use base::Rng;
use std::collections::BTreeSet;

#[derive(Default)]
struct Checker {
    confirmed: BTreeSet<i64>,
    delivered: BTreeSet<i64>,
    /// Tags and numbers.
    held: Vec<(u64, i64)>,
    acked: BTreeSet<i64>,
    acked_in_this_run: BTreeSet<i64>,
    durably_acked: BTreeSet<i64>,
}

impl Checker {
    fn observe(&mut self) {
        for notice in take_notices(|_| true) {
            match notice {
                Notice::Confirm { token, result: Ok(()), .. } => assert!(self.confirmed.insert(token as i64)),
                Notice::Deliver { delivery, .. } => {
                    let n = number(&delivery);
                    assert!(
                        !self.acked_in_this_run.contains(&n) && !self.durably_acked.contains(&n),
                        "{n} after its ack"
                    );
                    assert!(self.held.iter().all(|(_, held)| *held != n), "{n} is held twice");
                    if self.delivered.insert(n) {
                        assert_eq!(self.delivered.last(), Some(&n), "out of order");
                    } else {
                        assert!(delivery.is_redelivered, "{n} is not flagged");
                    }
                    self.held.push((delivery.tag, n));
                    assert!(self.held.len() <= PREFETCH as usize);
                }
                other => panic!("{other:?}"),
            }
        }
    }

    fn settle_some(&mut self, f: &mut Fixture, rng: &mut Rng) {
        let mut acked = Vec::new();
        for _ in 0..rng.below(self.held.len() as u64 + 1) {
            let (tag, n) = self.held.swap_remove(rng.below(self.held.len() as u64) as usize);
            let outcome = *rng.pick(&[Outcome::Ack, Outcome::Requeue, Outcome::Reject]).unwrap();
            f.settle(tag, outcome);
            acked.extend((outcome == Outcome::Ack).then_some(n));
        }
        self.acked.extend(&acked);
        self.acked_in_this_run.extend(&acked);
        if rng.one_in(4) {
            f.ok(Request::FlushAcks);
            self.durably_acked.extend(acked);
        }
    }

    fn finish(self, f: &mut Fixture) {
        f.reconnect();
        f.elapse(1_000);
        let [work, rejected, slow, expired] = ["work", "work.dead", "slow", "slow.dead"].map(|queue| {
            let count = f.count(queue);
            let numbers = f.take_all(queue);
            assert_eq!(count, Ok(numbers.len() as u64), "the count of {queue}");
            numbers
        });
        assert!(work.is_sorted() && slow.is_empty() && !self.confirmed.is_empty());
        for n in &self.confirmed {
            assert!(self.acked.contains(n) || work.contains(n) || rejected.contains(n), "work lost {n}");
            assert!(expired.contains(n), "slow lost {n}");
        }
        f.host.settle();
        assert!(f.host.env.topics.by_name.values().all(|topic| topic.subscriptions["amqp"].is_empty()));
        assert_eq!(["cache_bytes", "pending_bytes", "messages_unacknowledged"].map(|name| f.metric(name)), [0; 3]);
    }
}

const PREFETCH: u32 = 8;

fn run(seed: u64) {
    let mut f = Fixture::new(seed);
    let mut rng = Rng::new(!seed);
    let mut checker = Checker::default();
    for (queue, ttl) in [("work", Value::Null), ("slow", Value::I32(50))] {
        let dead = Value::Text(f.declare(durable(&format!("{queue}.dead"), &[])));
        f.declare(durable(
            queue,
            &[("x-message-ttl", ttl), ("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", dead)],
        ));
        f.ok(Request::Bind(binding("amq.fanout", "", queue)));
    }
    let consumer = ConsumeSpec { prefetch: PREFETCH, ..from("work") };
    f.consume(consumer.clone());
    for n in 0..400 {
        match rng.below(40) {
            0 | 1 => {
                if rng.one_in(2) {
                    f.reconnect();
                } else {
                    f.crash();
                    checker.acked_in_this_run.clear();
                }
                checker.held.clear();
                f.consume(consumer.clone());
            }
            2..6 => checker.settle_some(&mut f, &mut rng),
            6..22 => {
                let mut body = i64::to_be_bytes(n).to_vec();
                body.resize(8 << rng.below(15), 0);
                f.send(
                    Target::Exchange("amq.fanout"),
                    Message { body: body.into(), ..numbered("", n) },
                    Some(n as u64),
                )
                .unwrap();
            }
            _ => {
                f.host.env.now.wall_ms += 5;
                f.host.env.now.mono.0 += 5_000_000;
                f.host.step();
            }
        }
        checker.observe();
    }
    checker.finish(&mut f);
}

#[test]
fn confirmed_messages_survive_crashes_in_order() {
    for seed in 0..40 {
        println!("seed {seed}");
        run(seed);
    }
}

#[test]
fn a_flush_covers_deliveries_that_need_no_acknowledgement() {
    for seed in 0..30 {
        let mut f = Fixture::new(seed);
        f.declare(durable("q", &[]));
        f.fill("q", 0..15);
        f.host.settle();
        f.consume(ConsumeSpec { is_auto_ack: true, ..from("q") });
        assert_eq!(take_notices(|_| true).len(), 15);
        f.ok(Request::FlushAcks);
        assert!(f.host.env.topics.by_name["q"].subscriptions["amqp"].is_empty(), "seed {seed}");
    }
}
