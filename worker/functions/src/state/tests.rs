//! Tests of the state against a plain map.

use super::{SharedRows, State};
use base::Rng;
use std::collections::BTreeMap;

fn commit(state: &mut State, rows: &SharedRows) {
    state.accept();
    let expected = state.bytes();
    let before = rows.lock().bytes();
    state.take_changes().into_iter().for_each(|(key, value)| rows.lock().apply(key, value.as_deref(), "", 0));
    assert_eq!(rows.lock().bytes(), expected, "the size before was {before}");
}

#[test]
fn writers_that_take_turns_see_one_map_and_failed_invocations_leave_no_trace() {
    const KEYS: [&str; 5] = ["", "a", "a/", "a/0", "1/a"];
    for seed in 0..100 {
        let mut rng = Rng::new(seed);
        let rows = SharedRows::default();
        let mut model = BTreeMap::<&str, i64>::new();
        let mut state = State::new(rows.clone(), "0".to_owned(), u64::MAX);
        let mut accepted = model.clone();
        for step in 0..200 {
            let key = KEYS[rng.below(5) as usize];
            match rng.below(7) {
                0 | 1 => {
                    *model.entry(key).or_default() += step;
                    assert_eq!(state.increment(key, step), Ok(model[key]));
                }
                2 => drop((state.put(key, &step.to_be_bytes()), model.insert(key, step))),
                3 => _ = (state.delete(key), model.remove(key)),
                4 => {
                    () = state.accept();
                    accepted = model.clone();
                }
                5 => {
                    () = state.roll_back();
                    model = accepted.clone();
                }
                _ => {
                    commit(&mut state, &rows);
                    state = State::new(rows.clone(), rng.below(3).to_string(), u64::MAX);
                    accepted = model.clone();
                }
            }
            for key in KEYS {
                assert_eq!(state.get(key), model.get(key).map(|sum| sum.to_be_bytes().to_vec()), "seed {seed}");
            }
            assert_eq!(state.keys().len(), model.len());
        }
    }
}

#[test]
fn concurrent_increments_add_up() {
    let rows = SharedRows::default();
    let mut writers = ["east/0", "east/1"].map(|name| State::new(rows.clone(), name.to_owned(), u64::MAX));
    writers.iter_mut().for_each(|state| assert_eq!(state.increment("n", 2), Ok(2)));
    writers.iter_mut().for_each(|state| commit(state, &rows));
    assert!(writers[0].increment("n", i64::MAX).is_err());
    assert_eq!(writers[0].counter("n"), Ok(4));
}

#[test]
fn a_full_state_refuses_growth_and_keeps_empty_values() {
    let rows = SharedRows::default();
    let mut state = State::new(rows.clone(), "0".to_owned(), 1000);
    state.put("a", &[0; 800]).unwrap();
    assert!(state.increment("b", 1).unwrap_err().contains("--ram"));
    assert!(state.increment("a", 1).unwrap_err().contains("not a counter"));
    state.put("a", &[]).unwrap();
    commit(&mut state, &rows);
    assert_eq!((state.get("a"), state.increment("b", 1)), (Some(Vec::new()), Ok(1)));
}

#[test]
fn a_late_value_of_a_lost_region_replaces_no_newer_value_or_deletion() {
    let rows = SharedRows::default();
    let mut rows = rows.lock();
    rows.apply("kept".into(), Some(b"new"), "", 20);
    rows.apply("deleted".into(), None, "", 20);
    ["kept", "deleted", "other"].into_iter().for_each(|key| rows.apply(key.into(), Some(b"old"), "east", 10));
    assert_eq!(rows.under("").collect::<Vec<_>>(), [("kept", &"new".into()), ("other", &"old".into())]);
    assert_eq!(rows.publish_time_for(&[("other".into(), None)], 5), 11);
}

#[test]
fn the_stored_rows_keep_their_format() {
    let mut state = State::new(SharedRows::default(), "east/0".to_owned(), u64::MAX);
    assert_eq!((state.increment("n", 2), state.put("é", b"v")), (Ok(2), Ok(())));
    state.accept();
    let expected = [("s/1/n/east/0", "\x01\0\0\0\0\0\0\0\x02"), ("s/2/é/", "\x01v")];
    assert_eq!(state.take_changes(), expected.map(|(key, value)| (key.to_owned(), Some(value.into()))));
}
