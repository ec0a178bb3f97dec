//! Message groups.

use super::fixture::{Fixture, durable, from, number, numbered, take_notices};
use crate::queues::limits::CACHE_BYTES_MAX;
use crate::queues::{ConsumeSpec, Message, Notice, Outcome, Target};
use base::Rng;
use std::collections::BTreeMap;

fn send(f: &mut Fixture, group: &str, numbers: std::ops::Range<i64>) {
    for n in numbers {
        f.send(Target::Queue("q"), Message { group_id: Some(group.into()), ..numbered("", n) }, None).unwrap();
    }
    f.host.settle();
}

#[test]
fn a_group_waits_for_its_consumer_and_holds_up_no_other() {
    let mut f = Fixture::with_queue(&[]);
    let slow = f.consume(ConsumeSpec { prefetch: 1, ..from("q") });
    let other = f.consume(from("q"));
    send(&mut f, "a", 0..3);
    send(&mut f, "b", 3..5);
    f.fill("q", 5..6);
    assert_eq!([slow, other].map(|consumer| f.received(consumer)), [vec![0], vec![3, 4, 5]]);
    let browser = f.consume(ConsumeSpec { is_browser: true, ..from("q") });
    assert_eq!(f.received(browser), [1, 2]);
    f.settle(1, Outcome::Ack);
    assert_eq!([slow, other].map(|consumer| f.received(consumer)), [vec![1], vec![]]);
    f.with(|vhost, _, env| vhost.cancel(slow, env));
    assert_eq!([other, browser].map(|consumer| f.received(consumer)), [vec![2], vec![]]);
}

#[test]
fn a_consumer_does_not_own_messages_that_its_selector_excludes() {
    let mut f = Fixture::with_queue(&[]);
    let consumers = ["n < 2", "n >= 2"].map(|text| f.consume(ConsumeSpec { selector: Some(text.into()), ..from("q") }));
    send(&mut f, "a", 0..4);
    assert_eq!(consumers.map(|consumer| f.received(consumer)), [[0, 1], [2, 3]]);
}

#[test]
fn an_idle_consumer_does_not_index_the_backlog_of_a_group() {
    let mut f = Fixture::with_queue(&[]);
    (0..2).for_each(|_| _ = f.consume(ConsumeSpec { prefetch: 1, ..from("q") }));
    send(&mut f, "a", 0..2_000);
    assert!(f.metric("cache_bytes") < CACHE_BYTES_MAX as u64 / 2);
}

#[test]
fn each_group_is_processed_in_order_by_one_consumer_while_consumers_come_and_go() {
    const GROUPS: i64 = 7;
    const MESSAGES: i64 = 30 * GROUPS;
    for seed in 0..20 {
        let mut f = Fixture::new(seed);
        let mut rng = Rng::new(!seed);
        f.declare(durable("q", &[]));
        (0..MESSAGES).for_each(|n| send(&mut f, &(n % GROUPS).to_string(), n..n + 1));
        let client = f.channel.client;
        let join = |f: &mut Fixture| {
            f.channel = f.with(|vhost, _, _| vhost.open_channel(client, 0));
            f.consume(ConsumeSpec { prefetch: 3, ..from("q") });
            f.channel
        };
        let mut channels = [(); 3].map(|()| join(&mut f));
        let mut held = Vec::new();
        let mut owners = BTreeMap::new();
        let mut next = Vec::from_iter(0..GROUPS);
        while next.iter().any(|n| *n < MESSAGES) {
            f.host.settle();
            for notice in take_notices(|_| true) {
                let Notice::Deliver { channel, delivery, .. } = notice else { panic!("{notice:?}") };
                let n = number(&delivery);
                assert_eq!(*owners.entry(n % GROUPS).or_insert(channel), channel, "seed {seed}");
                held.push((channel, delivery.tag, n));
            }
            assert!(!held.is_empty(), "seed {seed}: the queue has stalled");
            let chosen = &mut channels[rng.below(3) as usize];
            f.channel = *chosen;
            if rng.one_in(20) {
                f.with(|vhost, channel, env| vhost.close_channel(channel, env));
                held.retain(|(channel, ..)| channel != chosen);
                owners.retain(|_, channel| channel != chosen);
                *chosen = join(&mut f);
            } else if let Some(index) = held.iter().position(|(channel, ..)| channel == chosen) {
                let (_, tag, n) = held.remove(index);
                assert_eq!(std::mem::replace(&mut next[(n % GROUPS) as usize], n + GROUPS), n, "seed {seed}");
                f.settle(tag, Outcome::Ack);
            }
        }
    }
}
