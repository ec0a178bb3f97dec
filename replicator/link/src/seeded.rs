//! Seeded bugs, to prove that the checkers detect them. They can be enabled only with the feature `seeded-bugs`.

/// One protocol bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SeededBug {
    /// The receiver accepts an entry that is one step past the successor.
    OffByOneSuccessor,
    /// The receiver answers everything at or below its watermark, durable or not, by acknowledging that very entry.
    WatermarkAsDuplicateAck,
    /// The receiver acknowledges what it accepted, before it is durable.
    AckBeforeDurable,
    /// The sender restarts without `last_forwarded`.
    ForgottenLastForwarded,
    /// The sender ignores `Rewind`.
    RewindIgnored,
    /// A skipped entry moves the cursor over unacknowledged ones.
    SkipPassesUnacked,
    /// The sender treats any incarnation of the remote replica as the one that acknowledged.
    IncarnationIgnored,
    /// The sender exceeds the window.
    CreditIgnored,
}

/// The seeded bug of a state machine, if any.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SeededBugSlot {
    #[cfg(feature = "seeded-bugs")]
    bug: Option<SeededBug>,
}

impl SeededBugSlot {
    #[cfg(feature = "seeded-bugs")]
    pub(crate) fn plant(&mut self, bug: SeededBug) {
        self.bug = Some(bug);
    }

    #[cfg(feature = "seeded-bugs")]
    pub(crate) fn has(self, bug: SeededBug) -> bool {
        self.bug == Some(bug)
    }

    #[cfg(not(feature = "seeded-bugs"))]
    pub(crate) fn has(self, _bug: SeededBug) -> bool {
        false
    }
}
