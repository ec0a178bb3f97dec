//! A barrier in the cursor log: tells when all acknowledgements so far are durable and none of them was taken back.

/// The state of the barrier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Barrier {
    Idle,
    /// It waits for a record.
    Pending,
    /// It waits for a record, but no longer proves anything.
    Broken,
    Passed,
}

impl Barrier {
    pub(crate) fn is_idle(self) -> bool {
        self == Self::Idle
    }

    /// Called when a durable cursor is created or reset.
    pub(crate) fn invalidate(&mut self) {
        *self = if matches!(self, Self::Pending | Self::Broken) { Self::Broken } else { Self::Idle };
    }

    /// Called when the record that it waits for is durable.
    pub(crate) fn handle_durable(&mut self) {
        *self = if *self == Self::Pending { Self::Passed } else { Self::Idle };
    }

    /// Whether the barrier has been passed; it is idle afterwards.
    pub(crate) fn take_passed(&mut self) -> bool {
        let is_passed = *self == Self::Passed;
        if is_passed {
            *self = Self::Idle;
        }
        is_passed
    }
}
