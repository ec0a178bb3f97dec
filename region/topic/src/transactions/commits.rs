//! The components that keep transactions whole in other regions (ADR 0043). `persistent::commits` passes inputs to them.

use super::commit_log::CommitLog;
use super::late_copies::LateCopies;
use super::undecided::Undecided;
use base::{Mono, Position, RegionId, earliest};
use table::Version;

#[derive(Debug, Default)]
pub(crate) struct Commits {
    pub(crate) log: CommitLog,
    pub(crate) undecided: Undecided,
    pub(crate) copies: LateCopies,
    pub(crate) applying: Option<Box<Applying>>,
}

impl Commits {
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.log.next_deadline(), earliest(self.undecided.next_deadline(), self.copies.next_deadline()))
    }
}

/// What the confirmation of the commit records up to `last` waits for.
#[derive(Debug)]
pub(crate) struct Applying {
    pub(crate) last: Position,
    pub(crate) change: u64,
    pub(crate) offsets: Option<Version>,
    pub(crate) subscriptions: Vec<String>,
    /// The regions whose hidden entries are being copied.
    pub(crate) hidden: Vec<RegionId>,
}
