//! Breadth-first search of a scenario's state space.

use crate::properties::{COVERAGE, SAFETY};
use crate::scenario::Scenario;
use crate::state::{Action, State};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::HashMap;

/// The result of a search.
#[derive(Clone, Debug)]
pub struct Report {
    /// Distinct states.
    pub states: usize,
    /// States generated, including duplicates.
    pub steps: usize,
    /// Whether all states were visited before the bound was reached.
    pub exhaustive: bool,
    /// The maximum search depth, in actions.
    pub depth: usize,
    /// The most severe violated property; the search stops at the first violation.
    pub counterexample: Option<Counterexample>,
    /// Coverage properties that were never reached; empty if there is a counterexample.
    pub uncovered: Vec<&'static str>,
}

/// A violated property and a shortest trace to it.
#[derive(Clone, Debug)]
pub struct Counterexample {
    pub property: &'static str,
    pub trace: Vec<String>,
}

struct LedgerModel(Scenario);

impl Model for LedgerModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![base::seeded::with(self.0.bug, || State::initial(&self.0))]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        state.actions(&self.0, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        // The switch is per thread, and the checker has its own threads.
        base::seeded::with(self.0.bug, || state.next_state(&self.0, action))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFETY[0].0, |model: &Self, state| SAFETY[0].1(&model.0, state)),
            Property::always(SAFETY[1].0, |model: &Self, state| SAFETY[1].1(&model.0, state)),
            Property::always(SAFETY[2].0, |model: &Self, state| SAFETY[2].1(&model.0, state)),
            Property::always(SAFETY[3].0, |model: &Self, state| SAFETY[3].1(&model.0, state)),
            Property::always(SAFETY[4].0, |model: &Self, state| SAFETY[4].1(&model.0, state)),
            Property::sometimes(COVERAGE[0].0, |model: &Self, state| COVERAGE[0].1(&model.0, state)),
            Property::sometimes(COVERAGE[1].0, |model: &Self, state| COVERAGE[1].1(&model.0, state)),
            Property::sometimes(COVERAGE[2].0, |model: &Self, state| COVERAGE[2].1(&model.0, state)),
            Property::sometimes(COVERAGE[3].0, |model: &Self, state| COVERAGE[3].1(&model.0, state)),
        ]
    }
}

/// Searches breadth first on `threads` threads until a property is violated, all states are visited, or about `steps_max` steps
/// are done. A state takes a few hundred bytes.
pub fn explore(scene: Scenario, threads: usize, steps_max: usize) -> Report {
    let model = LedgerModel(scene).checker().threads(threads).target_state_count(steps_max);
    let checker = model.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let found: HashMap<&str, _> = checker.discoveries();
    let broken = SAFETY.iter().find_map(|(property, _)| Some((*property, found.get(property)?.clone())));
    let counterexample = broken.map(|(property, path)| Counterexample { property, trace: describe_path(path) });
    let seen = |name: &str| found.contains_key(name);
    let uncovered =
        COVERAGE.iter().map(|(name, _)| *name).filter(|name| counterexample.is_none() && !seen(name)).collect();
    Report {
        states: checker.unique_state_count(),
        steps: checker.state_count(),
        exhaustive: checker.state_count() < steps_max,
        depth: checker.max_depth(),
        counterexample,
        uncovered,
    }
}

fn describe_path(path: stateright::Path<State, Action>) -> Vec<String> {
    let mut trace = Vec::new();
    for (state, action) in path.into_vec() {
        trace.extend(action.map(|action| state.describe(action)));
        trace.extend(state.violation().map(str::to_owned));
    }
    trace
}
