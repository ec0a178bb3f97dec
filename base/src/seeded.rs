//! The switch for seeded bugs, which prove that the simulator's checkers detect real faults.
//!
//! A simulation runs on one thread, so the switch is per thread. Without the feature `seeded-bugs`, which only the simulator
//! enables, [`is_active`] is always false and the faulty code is compiled out.

#[cfg(feature = "seeded-bugs")]
thread_local! {
    static ACTIVE: std::cell::Cell<Option<&'static str>> = const { std::cell::Cell::new(None) };
}

/// Selects the seeded bug of this thread, or none.
#[cfg(feature = "seeded-bugs")]
pub fn activate(bug: Option<&'static str>) {
    ACTIVE.set(bug);
}

/// Whether the caller is to behave as it would with this bug. The names are those of `sim --bug`.
#[cfg(feature = "seeded-bugs")]
pub fn is_active(bug: &str) -> bool {
    ACTIVE.get() == Some(bug)
}

#[cfg(not(feature = "seeded-bugs"))]
#[inline]
pub const fn is_active(_bug: &str) -> bool {
    false
}
