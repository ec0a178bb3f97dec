//! Tests that no client notices the eviction of an idle virtual host.

use super::fixture::{Fixture, durable, number};
use crate::queues::{Outcome, Value};
use std::time::Duration;

fn take_flags(f: &mut Fixture) -> Vec<(i64, bool)> {
    std::iter::from_fn(|| f.get("q", true)).map(|delivery| (number(&delivery), delivery.is_redelivered)).collect()
}

#[test]
fn the_backlog_of_a_consumed_queue_is_not_flagged_as_redelivered() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..3);
    f.refuse("q", Outcome::Ack);
    f.evict(1_000);
    assert_eq!(take_flags(&mut f), [(1, false), (2, false)]);
}

#[test]
fn messages_that_a_crash_has_flagged_stay_flagged() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1);
    f.get("q", false).unwrap();
    f.host.settle();
    f.crash();
    f.elapse(1_000);
    f.fill("q", 1..2);
    f.evict(1_000);
    assert_eq!(take_flags(&mut f), [(0, true), (1, false)]);
}

#[test]
fn a_requeued_message_keeps_the_virtual_host_running() {
    let mut f = Fixture::with_queue(&[]);
    f.fill("q", 0..1);
    f.refuse("q", Outcome::Requeue);
    assert_eq!(f.idle_state(), None);
    f.refuse("q", Outcome::Ack);
    assert!(f.idle_state().is_some());
}

#[test]
fn an_unused_queue_expires_on_time() {
    let mut f = Fixture::with_queue(&[("x-expires", Value::I64(100_000))]);
    let expires_at = f.host.env.now.mono + Duration::from_secs(100);
    assert_eq!(f.idle_state().unwrap().until, Some(expires_at));
    f.evict(70_000);
    f.elapse(9_000);
    assert_eq!(f.topics(), ["q"]);
    f.elapse(2_000);
    assert!(f.topics().is_empty());
}

#[test]
fn the_idle_state_has_the_lag_of_each_queue_and_the_first_expiry() {
    let mut f = Fixture::with_queue(&[("x-message-ttl", Value::I64(100_000))]);
    f.declare(durable("long", &[]));
    let expires_at = f.host.env.now.mono + Duration::from_secs(100);
    f.fill("q", 0..1);
    f.fill("long", 0..5);
    let state = f.idle_state().unwrap();
    assert_eq!(state.groups.iter().map(|(lag, _)| *lag).collect::<Vec<_>>(), [5, 1]);
    assert_eq!(state.until, Some(expires_at));
}
