//! Cursor summaries: periodic inline snapshots in the cursor ledger, from which a replay starts (ADR 0020).
//!
//! Records are tiny and scattered over a bookie's log, so each costs a replay one disk read. A summary is a snapshot record in
//! the *head* of an entry and holds the state after that entry's body. The bodies are complete without it: a version that ignores
//! heads replays them all, and so does this one if the last summary is missing.
//!
//! **Out of scope**  Writing (`cursor_log`) and reading (`replay`).
//!
//! **Tests**  `machine/tests/cursors.rs`; the property tests of `machine` have a summary every few records.

use crate::Checkpoint;
use crate::cursor_record::{CursorOp, RecordWriter};
use crate::cursor_set::CursorSet;
use base::EntryId;
use bytes::Bytes;

/// A larger state gets no summary. A head holds less than twice as much.
pub(crate) const SUMMARY_BYTES_MAX: usize = 32 << 10;

/// The last entry at or before `up_to` that should carry a summary. A ledger's first entry needs none.
pub(crate) fn last_summary_entry(up_to: EntryId, every: u32) -> Option<EntryId> {
    let entry = up_to.0 - up_to.0.checked_rem(i64::from(every))?;
    (entry > 0).then_some(EntryId(entry))
}

/// Encodes a summary; `None` if it is too large, empty if there is no state.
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
