//! Tests of dispatch from the index of delayed messages.

use super::SubscriptionOptions;
use super::tests_fixture::{Cache, Draft, Fixture, OPTIONS};
use api::client::SubType;
use base::Position;

fn publish_after(fixture: &mut Fixture, after_ms: u64) -> Position {
    let deliver_at_ms = i64::try_from(fixture.now.wall_ms + after_ms).ok();
    fixture.publish_one(&Draft { deliver_at_ms, ..Draft::default() })
}

#[test]
fn scattered_entries_come_in_the_order_in_which_they_are_due() {
    for cache in [Cache::Warm, Cache::Cold, Cache::Large] {
        let mut fixture = Fixture::with(OPTIONS, cache);
        fixture.consumer(1, SubType::Shared, 1_000);
        let delays = (0..200).map(|n| 10_000 + n * 73 % 100);
        let mut expected: Vec<(u64, Position)> = delays.map(|ms| (ms, publish_after(&mut fixture, ms))).collect();
        expected.sort_unstable();
        fixture.advance(9_999);
        assert_eq!(fixture.got(1), []);
        (0..200).for_each(|_| fixture.advance(20));
        assert!(fixture.got(1).iter().eq(expected.iter().map(|(_, position)| position)), "due I2");
    }
}

#[test]
fn a_new_dispatcher_skips_held_entries_without_reading_them() {
    let mut fixture = Fixture::with(OPTIONS, Cache::Large);
    fixture.consumer(1, SubType::Shared, 10);
    (0..300).for_each(|_| _ = publish_after(&mut fixture, 60_000));
    let prompt = fixture.publish_one(&Draft::default());
    (0..300).for_each(|_| _ = publish_after(&mut fixture, 60_000));
    fixture.leave(1);
    fixture.log.read_path_mut().evict_to(0);
    fixture.log.read_path_mut().take_counts();
    fixture.consumer(2, SubType::Shared, 10);
    assert_eq!(fixture.got(2), [prompt]);
    assert_eq!(fixture.log.read_path_mut().take_counts().miss_entries, 1);
}

#[test]
fn a_subscription_that_missed_releases_finds_each_entry_once() {
    for sub_type in [SubType::Shared, SubType::KeyShared] {
        let mut fixture = Fixture::new();
        fixture.consumer(1, sub_type, 5);
        let due: Vec<Position> = (0..40).map(|_| publish_after(&mut fixture, 1_000)).collect();
        publish_after(&mut fixture, 60_000);
        fixture.advance(1_000);
        fixture.ack(1, &due[1..3]);
        fixture.delays.or_default().forget_releases(u64::MAX);
        fixture.flow(1, 100);
        assert_eq!(fixture.got(1), due, "due I1");
    }
}

#[test]
fn a_due_entry_does_not_overtake_the_backlog() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::KeyShared, 1);
    fixture.publish(3);
    let delayed = publish_after(&mut fixture, 1_000);
    fixture.delays.or_default().hold(delayed, fixture.now.wall_ms + 1_000, fixture.now.wall_ms);
    fixture.publish(1);
    fixture.advance(1_000);
    fixture.flow(1, 100);
    assert_eq!(fixture.got(1), fixture.published);
}

#[test]
fn a_released_entry_is_held_again_if_the_clock_jumps_back() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 1);
    let first = publish_after(&mut fixture, 1_000);
    let second = publish_after(&mut fixture, 1_000);
    fixture.advance(1_000);
    fixture.now.wall_ms -= 500;
    fixture.flow(1, 10);
    fixture.advance(499);
    assert_eq!(fixture.got(1), [first]);
    fixture.advance(1);
    assert_eq!(fixture.got(1), [first, second]);
}

#[test]
fn disabling_delayed_delivery_sends_what_waits_and_nothing_twice() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 10);
    let delayed = publish_after(&mut fixture, 60_000);
    fixture.act(|sub, env| sub.set_options(SubscriptionOptions { delayed_delivery: false, ..OPTIONS }, env));
    assert_eq!((fixture.got(1), fixture.backlog_stats().msg_delayed), (vec![delayed], 0));
    fixture.act(|sub, env| sub.set_options(OPTIONS, env));
    fixture.advance(60_000);
    assert_eq!(fixture.got(1), [delayed]);
}

#[test]
fn a_cancelled_entry_is_acknowledged_and_a_rescheduled_one_comes_at_its_new_time() {
    let mut fixture = Fixture::new();
    fixture.consumer(1, SubType::Shared, 10);
    let now_ms = fixture.now.wall_ms;
    let [cancelled, earlier, later] = [(); 3].map(|()| publish_after(&mut fixture, 2_000));
    fixture.delays.or_default().cancel(cancelled);
    assert!(fixture.delays.or_default().reschedule(earlier, now_ms + 2_000, now_ms + 1_000, now_ms));
    assert!(fixture.delays.or_default().reschedule(later, now_ms + 2_000, now_ms + 3_000, now_ms));
    fixture.advance(1_000);
    assert_eq!((fixture.got(1), fixture.backlog_stats().msg_backlog), (vec![earlier], 2));
    fixture.advance(1_999);
    assert_eq!(fixture.got(1), [earlier]);
    fixture.advance(1);
    assert_eq!(fixture.got(1), [earlier, later]);
}
