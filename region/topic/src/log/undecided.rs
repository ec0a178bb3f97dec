//! The entries of another region's transactions that are not decided yet (`txn::participant::Replicated`).
//!
//! Their range is derived from the log, so it is part of the checkpoint, and an append needs no other write.
//!
//! **Invariants**
//! - I1  the range does not begin earlier after a restart, so the stable position does not move back.

use crate::log::TopicLog;
use crate::log::state::LogState;
use base::{Position, TopicName};
use tenancy::FunctionTopic;

/// Whether an ordinary entry is hidden with the transactions before it. A source's position stands for their output.
pub(crate) fn depends_on_earlier_entries(topic: &TopicName) -> bool {
    matches!(FunctionTopic::of(topic), Some(FunctionTopic::State(_)))
}

impl LogState {
    /// Called for each replicated entry, in order. False if it is not undecided.
    pub(super) fn add_undecided(&mut self, position: Position, is_in_txn: bool, topic: &TopicName) -> bool {
        let is_undecided = is_in_txn || (self.undecided.is_some() && depends_on_earlier_entries(topic));
        if is_undecided {
            self.undecided.get_or_insert_with(|| Box::new((position, position))).1 = position;
        }
        is_undecided
    }

    pub(super) fn decide_up_to(&mut self, decided: Position) {
        self.undecided.take_if(|range| range.1 <= decided);
        self.undecided.iter_mut().for_each(|range| range.0 = range.0.max(decided.next()));
    }
}

impl TopicLog {
    /// The first and last position that may hold an undecided entry.
    pub(crate) fn undecided(&self) -> Option<(Position, Position)> {
        self.state.undecided.as_deref().copied()
    }

    /// Lets the entries up to here be read. The participant has stored that (I1).
    pub(crate) fn decide_up_to(&mut self, decided: Position) {
        self.state.decide_up_to(decided);
        self.apply_undecided();
        self.request_wake();
    }

    /// Tells the participant, which limits all reads.
    pub(super) fn apply_undecided(&mut self) {
        let first = self.undecided().map(|(first, _)| first);
        if first.is_some() || self.txns.as_used().is_some() {
            self.txns.or_default().set_first_undecided(first);
        }
    }

    /// Whether this region has taken over, and may still lack the acknowledgements or offsets of a committed transaction.
    pub(crate) fn awaits_commits(&self) -> bool {
        self.awaits_commits
    }

    /// False if that is no change.
    pub(crate) fn set_awaits_commits(&mut self, awaits: bool) -> bool {
        std::mem::replace(&mut self.awaits_commits, awaits) != awaits
    }
}
