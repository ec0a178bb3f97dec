//! The switch for seeded bugs, which prove that the simulator's checkers detect real faults.
//!
//! A simulation runs on one thread, so the switch is per thread. Without the feature `seeded-bugs`, which only simulations and
//! tests enable, [`is_active`] is always false and the faulty code is compiled out.

#[cfg(feature = "seeded-bugs")]
thread_local! {
    static ACTIVE: std::cell::Cell<Option<&'static str>> = const { std::cell::Cell::new(None) };
}

/// Calls `run` with a seeded bug, or with none. The bug ends with the call, even if that panics.
#[cfg(feature = "seeded-bugs")]
pub fn with<T>(bug: Option<&'static str>, run: impl FnOnce() -> T) -> T {
    let outer = ACTIVE.replace(bug);
    let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(run));
    ACTIVE.set(outer);
    outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Whether the caller is to behave as it would with this bug. The names are those of `sim --bug`.
#[inline]
pub fn is_active(bug: &str) -> bool {
    active() == Some(bug)
}

/// Whether a bug named `group(…)` is active. An assertion that would preempt the checkers is skipped then.
#[inline]
pub fn is_any_active(group: &str) -> bool {
    active().and_then(|bug| bug.split_once('(')).is_some_and(|(name, _)| name == group)
}

#[inline]
fn active() -> Option<&'static str> {
    #[cfg(feature = "seeded-bugs")]
    return ACTIVE.get();
    #[cfg(not(feature = "seeded-bugs"))]
    None
}

#[cfg(all(test, feature = "seeded-bugs"))]
mod tests {
    use super::*;

    #[test]
    fn a_bug_is_active_only_during_its_call() {
        assert!(with(Some("A(B)"), || is_active("A(B)") && is_any_active("A") && !is_any_active("B")));
        std::panic::catch_unwind(|| with(Some("C"), || assert!(!is_active("C")))).unwrap_err();
        assert_eq!(active(), None);
    }
}
