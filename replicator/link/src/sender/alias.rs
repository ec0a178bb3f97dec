//! Alias positions for entries that the remote would mistake for duplicates.
//!
//! After a restore from an old disk, the remote's watermark comes from a history that this log no longer has. The receiver drops
//! everything at or below its watermark, so unconfirmed entries there are sent under an alias: a position in the watermark's
//! ledger that is far above any real entry. Entries of later ledgers keep their own positions.
//!
//! An alias holds a generation and the entry's message index. Links to several regions therefore never give one alias to two
//! entries, which `relay_cache` relies on. Each attempt starts a generation above the watermark's.
//!
//! **Invariants**
//! - I1  the positions sent in one attempt ascend, starting above the watermark.

use crate::{LinkEntry, LinkResume};
use base::Position;

/// Low bits of an alias's entry id, for the message index.
const INDEX_BITS: u32 = 44;
/// Receivers refuse entry ids from 2^62 on in their checkpoints.
const GENERATION_MAX: i64 = (1 << 17) - 1;

/// The aliases of one attempt.
#[derive(Clone, Copy, Debug)]
pub(super) struct Aliases {
    first: Position,
}

impl Aliases {
    /// `None` unless the attempt resumed from a watermark that is not in this log.
    pub(super) fn of(resume: &LinkResume) -> Option<Self> {
        let watermark = Some(resume.diverged_at).filter(|watermark| *watermark != Position::EARLIEST)?;
        let generation = ((watermark.entry.0 >> INDEX_BITS) + 1).clamp(1, GENERATION_MAX);
        Some(Self { first: Position::new(watermark.ledger, generation << INDEX_BITS) })
    }

    /// The position to send an entry under.
    pub(super) fn position_of(self, entry: &LinkEntry, last_sent: Position) -> Position {
        if entry.position.ledger > self.first.ledger {
            return entry.position;
        }
        let index = (entry.messages_end % (1 << INDEX_BITS)).cast_signed();
        let alias = Position::new(self.first.ledger, self.first.entry.0 + index).max(last_sent.next());
        assert!(alias > last_sent, "Aliases I1: {alias} after {last_sent}");
        alias
    }

    /// Whether entries after this cursor position may need an alias.
    pub(super) fn may_be_unconfirmed(self, mark_delete: Position) -> bool {
        mark_delete.ledger <= self.first.ledger
    }
}
