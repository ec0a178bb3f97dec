//! Verifies that the database's log is still the one that the source has read.
//!
//! A restored volume keeps its timeline and slot, and soon has other transactions at the same LSNs. So each stream starts before
//! the source's position, at the last transaction that had changes. That one must arrive again, and no other before the position.

use super::pgoutput::{Message, Transaction};
use super::publication::Publication;
use serde::{Deserialize, Serialize};
use tokio_postgres::types::PgLsn;

pub(super) const RESTORED: &str = "the database was restored to an earlier state";

/// Stored with the stream's position.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct History {
    /// Why the stream cannot continue.
    pub(super) gap: Option<String>,
    pub(super) timeline: Option<u32>,
    pub(super) publication: Option<Publication>,
    /// The last transaction with changes.
    pub(super) last: Option<Transaction>,
    /// The LSN of the last snapshot, or else the one from which transactions are tracked.
    pub(super) base_lsn: u64,
    /// The position that it was stored with, which reveals that a user has set another.
    pub(super) stored_lsn: u64,
    /// The source has had a history since its first start.
    pub(super) is_from_start: bool,
}

impl History {
    pub(super) fn track_from(&mut self, lsn: u64) {
        self.last = None;
        self.base_lsn = lsn;
    }

    /// Takes the history file of a new timeline. Returns where it left the known one, if it has all that was published.
    pub(super) fn fork_lsn(&self, file: &str) -> Option<u64> {
        let mut lines = file.lines().map(str::split_whitespace);
        let fork = lines.find_map(|mut line| (line.next()?.parse().ok() == self.timeline).then(|| line.next())?)?;
        let fork = u64::from(fork.parse::<PgLsn>().ok()?);
        (self.base_lsn <= fork && self.last.is_none_or(|last| last.commit_lsn < fork)).then_some(fork)
    }
}

/// Checks the part of a stream that the source has read before.
pub(super) struct Replay {
    pub(super) start_lsn: u64,
    end_lsn: u64,
    /// Until it has arrived.
    expected: Option<Transaction>,
    allows_changes: bool,
    pub(super) is_verified: bool,
}

impl Replay {
    /// The log before `confirmed_lsn` needs no check, because the source confirms only what it has verified.
    pub(super) fn new(history: &History, confirmed_lsn: u64, end_lsn: u64) -> Self {
        let start_lsn = history.last.map_or(history.base_lsn, |last| last.commit_lsn).max(confirmed_lsn).min(end_lsn);
        let expected = history.last.filter(|last| last.commit_lsn == start_lsn);
        let is_verified = start_lsn == end_lsn && expected.is_none();
        Self { start_lsn, end_lsn, expected, allows_changes: false, is_verified }
    }

    /// Whether the message agrees with what was read.
    pub(super) fn check(&mut self, message: &Message<'_>) -> bool {
        let reached = match message {
            Message::Begin(transaction) => {
                self.allows_changes = self.expected.take_if(|expected| *expected == *transaction).is_some();
                transaction.commit_lsn
            }
            Message::KeepAlive { sent_lsn: lsn } | Message::Commit { end_lsn: lsn } => *lsn,
            Message::Change { .. } | Message::Truncate { .. } => return self.allows_changes,
            Message::Relation { .. } | Message::Other => return true,
        };
        self.is_verified = self.expected.is_none() && reached >= self.end_lsn;
        self.expected.is_none_or(|expected| reached <= expected.commit_lsn)
    }
}
