//! The state of all cursors, beside every so many records of the cursor ledger: a replay begins at the last one (ADR 0020).
//!
//! **What**  Records are tiny and stand far apart in a bookie's log, so that each costs a replay one read of the disk. A summary is a
//! record like those of a snapshot, in the *head* of an entry, and holds the state after that entry's body. Bodies are complete
//! without it: a version that reads no heads replays them all, and so does this one where the last summary is missing.
//!
//! **Not here**  Writing (`cursor_log`) and reading (`replay`).
//!
//! **Tests**  `machine/tests/cursors.rs`; the property tests of `machine` have a summary every few records.

use crate::Checkpoint;
use crate::cursor_record::{CursorOp, RecordWriter};
use crate::cursor_set::CursorSet;
use base::EntryId;
use bytes::Bytes;

/// A larger state gets no summary. A head holds less than twice as much.
pub(crate) const SUMMARY_BYTES_MAX: usize = 32 << 10;

/// The last entry up to this one that is to carry a summary. The first of a ledger needs none.
pub(crate) fn last_summary_entry(up_to: EntryId, every: u32) -> Option<EntryId> {
    let entry = up_to.0 - up_to.0.checked_rem(i64::from(every))?;
    (entry > 0).then_some(EntryId(entry))
}

/// `None` when it is too large; empty when there is nothing to keep.
pub(crate) fn summary(cursors: &CursorSet, checkpoint: Option<&Checkpoint>) -> Option<Bytes> {
    if checkpoint.is_some_and(|checkpoint| checkpoint.bytes.len() > SUMMARY_BYTES_MAX) {
        return None;
    }
    let mut record = RecordWriter::default();
    let ops = cursors.snapshot(usize::MAX);
    for op in ops.chain(checkpoint.cloned().map(CursorOp::Checkpoint)) {
        record.push(&op);
        if record.len() > SUMMARY_BYTES_MAX {
            return None;
        }
    }
    Some(if record.is_empty() { Bytes::new() } else { record.finish() })
}
