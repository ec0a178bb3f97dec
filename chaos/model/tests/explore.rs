//! Checks that the correct state machines satisfy every safety property in every scenario.

use model::scenario::SearchMode;
use model::{Scenario, explore};

/// Step limit for the scenarios that are too large to search exhaustively.
const STEPS_MAX: usize = 150_000;
/// Minimum total number of states, so that a search cannot shrink unnoticed.
const STATES_MIN: usize = 400_000;

#[test]
fn safety_properties_hold_in_every_state() {
    let mut states = 0;
    for (scene, extent) in Scenario::all() {
        let steps_max = if extent == SearchMode::Exhaustive { 3_000_000 } else { STEPS_MAX };
        let report = explore(scene, 2, steps_max);
        let name = scene.name;
        let whole = report.exhaustive;
        println!("{name}: {} states, {} steps, depth {}, whole: {whole}", report.states, report.steps, report.depth);
        assert!(report.counterexample.is_none(), "{name}: {:#?}", report.counterexample);
        if extent == SearchMode::Exhaustive {
            assert!(whole, "{name} has grown: {} states", report.states);
            assert_eq!(report.uncovered, Vec::<&str>::new(), "{name}");
        }
        states += report.states;
    }
    println!("{states} states in all");
    assert!(states >= STATES_MIN, "{states} states in all");
}
