//! Stored data of a topic that no longer exists (ADR 0063).

use crate::LedgerId;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Range;

/// What a ledger stores for its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum LossKind {
    Messages,
    Cursors,
    CompactedLog,
    KeyIndex,
    DelayIndex,
    DelayEdits,
    LateMessages,
}

/// Consecutive entries of one ledger that are lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Loss {
    pub kind: LossKind,
    pub ledger: LedgerId,
    pub first_entry: u64,
    /// `None` if the ledger's end is lost, so that it is unknown whether it had any of these entries.
    pub last_entry: Option<u64>,
    /// The offset after the last message before the range, if that is known.
    pub first_offset: Option<u64>,
    /// The offset of the first message after the range, if that is known.
    pub next_offset: Option<u64>,
    /// When it was accepted, in Unix milliseconds; `None` while it is only reported.
    pub recorded_ms: Option<u64>,
}

impl Loss {
    /// The inverse of [`Self::entries`].
    pub fn new(kind: LossKind, ledger: LedgerId, entries: &Range<u64>) -> Self {
        Self {
            kind,
            ledger,
            first_entry: entries.start,
            last_entry: (entries.end < u64::MAX).then(|| entries.end - 1),
            first_offset: None,
            next_offset: None,
            recorded_ms: None,
        }
    }

    /// The range ends at `u64::MAX` if the ledger's end is lost.
    pub fn entries(&self) -> Range<u64> {
        self.first_entry..self.last_entry.map_or(u64::MAX, |last| last + 1)
    }

    fn fmt_messages(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { ledger, first_entry, .. } = self;
        match self.last_entry {
            Some(last) => write!(f, "the messages with the IDs {ledger}:{first_entry} to {ledger}:{last}")?,
            None => write!(f, "any messages that ledger {ledger} had from the ID {ledger}:{first_entry} on")?,
        }
        match (self.first_offset, self.next_offset) {
            (Some(first), Some(next)) => write!(f, " (offsets {first} to {})", next.saturating_sub(1)),
            (Some(first), None) => write!(f, " (from offset {first})"),
            (None, Some(next)) => write!(f, " (before offset {next})"),
            (None, None) => Ok(()),
        }
    }
}

/// What an operator gives up by accepting it.
impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match self.kind {
            LossKind::Messages => return self.fmt_messages(f),
            LossKind::Cursors if self.first_entry == 0 => "all subscriptions, and the outcomes of transactions",
            LossKind::Cursors => "the latest acknowledgements, subscriptions and outcomes of transactions",
            LossKind::CompactedLog => "all values that only the compacted log has",
            LossKind::KeyIndex => "the index of keys, which is rebuilt",
            LossKind::DelayIndex => "the index of delayed messages, which is rebuilt",
            LossKind::DelayEdits => "all cancellations and new times of delayed messages",
            LossKind::LateMessages => "all late messages that this region had set aside",
        };
        write!(f, "{subject} (ledger {} from entry {})", self.ledger, self.first_entry)
    }
}
