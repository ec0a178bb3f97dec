//! Failure propagation between checks that depend on each other, possibly in cycles.
//!
//! A check holds until it, or a check that it depends on, fails. Failures propagate one step at a time and each dependency is
//! followed once, so recursive types need no second pass.

/// Checks, numbered from 0. `C` is the cause of a failure.
#[derive(Debug)]
pub(super) struct Dependencies<C> {
    checks: Vec<State<C>>,
    /// Failures that are not recorded yet.
    pending: Vec<(usize, C)>,
}

#[derive(Debug)]
enum State<C> {
    /// With the checks that fail when this one does, and their causes.
    Holds(Vec<(usize, C)>),
    Failed(C),
}

impl<C> Dependencies<C> {
    pub(super) fn new() -> Self {
        Self { checks: Vec::new(), pending: Vec::new() }
    }

    pub(super) fn add(&mut self) -> usize {
        self.checks.push(State::Holds(Vec::new()));
        self.checks.len() - 1
    }

    pub(super) fn fail(&mut self, check: usize, cause: C) {
        self.pending.push((check, cause));
    }

    /// Makes `check` fail with `cause` if `on` does.
    pub(super) fn depend(&mut self, check: usize, on: usize, cause: C) {
        match &mut self.checks[on] {
            State::Holds(dependents) => {
                // Most checks have one dependent.
                dependents.reserve_exact(usize::from(dependents.is_empty()));
                dependents.push((check, cause));
            }
            State::Failed(_) => self.fail(check, cause),
        }
    }

    /// Records one pending failure. Returns `false` if there was none.
    pub(super) fn propagate(&mut self) -> bool {
        let Some((check, cause)) = self.pending.pop() else { return false };
        if let State::Holds(dependents) = &mut self.checks[check] {
            self.pending.append(dependents);
            self.checks[check] = State::Failed(cause);
        }
        true
    }

    /// The first cause of a check's failure. Following causes from check to check never leads in a circle.
    pub(super) fn failure(&self, check: usize) -> Option<&C> {
        if let State::Failed(cause) = &self.checks[check] { Some(cause) } else { None }
    }
}
