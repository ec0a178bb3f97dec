//! Tests of windows against their definition.

use super::{Clock, IDLE_MS, WindowSpec, Windows};
use crate::message::Message;
use crate::state::{SharedRows, State};
use base::{Rng, TopicName};

fn at(topic: &str, event_time_ms: u64) -> Message {
    Message { topic: topic.into(), event_time_ms, ..Message::default() }
}

/// The end of each due window, and the event times of its messages.
fn drain(windows: &mut Windows, now_ms: u64) -> Vec<(u64, Vec<u64>)> {
    let mut due = Vec::new();
    while windows.due_at().is_some_and(|time| time <= now_ms) {
        let ((_, end), messages) = windows.peek().unwrap();
        due.push((end, messages.iter().map(|message| message.event_time_ms).collect()));
        windows.complete();
    }
    due
}

fn restarted(mut windows: Windows, rows: &SharedRows) -> Windows {
    windows.save().into_iter().for_each(|(key, value)| rows.lock().apply(key, value.as_deref(), "", 0));
    Windows::load(windows.spec, 0, &State::new(rows.clone(), "0".into(), u64::MAX)).unwrap()
}

#[test]
fn i1_windows_are_the_same_with_any_restarts() {
    for seed in 0..300 {
        let mut rng = Rng::new(seed);
        let rows = SharedRows::default();
        let slide = 1 + rng.below(5);
        let clock = if seed % 2 == 0 { Clock::Count } else { Clock::ProcessingTime };
        let length = slide + rng.below(7);
        let mut windows = Windows::load(WindowSpec { length, slide, clock }, 0, &State::default()).unwrap();
        let mut now = 0;
        let mut positions = Vec::new();
        let mut found = Vec::new();
        for _ in 0..60 {
            assert_eq!(windows.add(at("t", now), now), None);
            positions.push(now);
            now += if seed % 2 == 0 { 1 } else { rng.below(12) };
            if rng.below(3) == 0 {
                windows = restarted(windows, &rows);
            }
            found.extend(drain(&mut windows, now));
        }
        let content =
            |end: u64| positions.iter().copied().filter(|at| *at < end && at + length >= end).collect::<Vec<_>>();
        let expected = (1..=now / slide).map(|index| (index * slide, content(index * slide)));
        assert_eq!(found, expected.filter(|(_, content)| !content.is_empty()).collect::<Vec<_>>(), "seed {seed}");
        let waiting = windows.waiting.len();
        assert_eq!(restarted(windows, &rows).waiting.len(), waiting, "completed messages leave no rows");
    }
}

#[test]
fn event_time_waits_for_the_slowest_partition_until_it_is_idle() {
    let clock = Clock::EventTime { lag_ms: 5, late_topic: TopicName::parse("late").unwrap() };
    let mut windows = Windows::load(WindowSpec { length: 10, slide: 10, clock }, 0, &State::default()).unwrap();
    windows.expect("b".into(), 100);
    assert_eq!(windows.add(at("b", u64::MAX), 100), Some(at("b", u64::MAX)));
    for (topic, time) in [("a", 3), ("a", 28), ("b", 14), ("b", 2)] {
        assert_eq!((windows.add(at(topic, time), 100), drain(&mut windows, 100)), (None, vec![]));
    }
    windows.add(at("b", 15), 100);
    assert_eq!(drain(&mut windows, 100), [(10, vec![2, 3])]);
    assert_eq!(windows.add(at("b", 9), 100), Some(at("b", 9)));
    windows.expect("b".into(), 200);
    assert_eq!(drain(&mut windows, 100 + IDLE_MS), []);
    assert_eq!(drain(&mut windows, 200 + IDLE_MS), [(20, vec![14, 15])]);
}

#[test]
fn a_large_message_is_stored_in_pieces() {
    let mut windows =
        Windows::load(WindowSpec { length: 2, slide: 2, clock: Clock::Count }, 0, &State::default()).unwrap();
    let message = Message {
        value: Some((0..3_000_000).map(|n| (n % 251) as u8).collect()),
        properties: vec![Default::default(); 2000],
        ..at("t", 1)
    };
    windows.add(message.clone(), 0);
    assert!(restarted(windows, &SharedRows::default()).peek().unwrap().1 == [message]);
}
