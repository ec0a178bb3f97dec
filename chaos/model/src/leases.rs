//! Model checker for automatic failover: the real state machines of `lease` in two regions and a witness, with one namespace.
//!
//! Time advances in ticks of half a time-out, and the clocks of the holders are 9% slower than those of the voters. A request is
//! normally answered at once. Any request may never be sent, which covers every cut in either direction and every pause. A
//! [`Scenario`] allows a number of further faults, and one decision of the primary.
//!
//! **Properties**  Two regions never serve at once. No standby is elected after the primary has stopped waiting for it.
//!
//! **Out of scope**  Several shards, and the voter's storage (`sim`).
//!
//! **Tests**  `tests/leases.rs`.

mod state;

use crate::{Counterexample, Report};
use state::{Action, State};
use stateright::{Checker, HasDiscoveries, Model, Property};

/// A fault that a scenario allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Fault {
    /// A request, or a response, arrives at any later time or never.
    Delay,
    /// A voter starts again with its ballots.
    Restart,
    /// The witness starts again without them.
    LostDisk,
}

/// What the first primary may decide once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Decision {
    Bar,
    Pause,
    Switchover,
}

#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// The ticks for which the primary has been silent when the search begins. If any, votes and faults end with the next tick.
    pub silent: u8,
    pub ticks: u8,
    /// Each happens at most once.
    pub faults: &'static [Fault],
    pub decision: Option<Decision>,
    pub bug: Option<&'static str>,
}

const SAFETY: [&str; 2] = ["one region serves at a time", "no barred standby is elected"];
const COVERAGE: &str = "the standby serves";

impl Model for Scenario {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        base::seeded::with(self.bug, || State::initial(self)).into_iter().collect()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        state.actions(actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        base::seeded::with(self.bug, || state.clone().after(action))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFETY[0], |_, state: &State| state.serving != [true; 2]),
            Property::always(SAFETY[1], |_, state: &State| !state.has_lost_receipts()),
            Property::sometimes(COVERAGE, |_, state: &State| state.serving[1]),
        ]
    }
}

/// Searches breadth first until a property is violated, all states are visited, or about `steps_max` steps are done.
pub fn explore(scenario: Scenario, threads: usize, steps_max: usize) -> Report {
    let search = scenario.checker().threads(threads).target_state_count(steps_max);
    let checker = search.finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
    let counterexample = SAFETY.into_iter().find_map(|property| {
        let trace = checker.discovery(property)?.into_actions().iter().map(|action| format!("{action:?}")).collect();
        Some(Counterexample { property, trace })
    });
    Report {
        states: checker.unique_state_count(),
        steps: checker.state_count(),
        exhaustive: checker.state_count() < steps_max,
        depth: checker.max_depth(),
        uncovered: Vec::from_iter(
            (counterexample.is_none() && checker.discovery(COVERAGE).is_none()).then_some(COVERAGE),
        ),
        counterexample,
    }
}
