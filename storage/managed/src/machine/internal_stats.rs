//! Internal statistics for operators: the open ledgers and the ledger operations in progress.

use super::{ManagedLedger, Phase};
use crate::CursorId;
use crate::cursor_record::{CursorOp, RecordWriter};
use base::EntryId;

/// The number of a cursor's ranges that are encoded to estimate the size of all of them.
const RANGES_SAMPLED_MAX: usize = 256;
/// The usual size of a range in the packed form.
const PACKED_RANGE_BYTES: u64 = 2;

/// The ledger operations in progress on one log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LedgerActivity {
    pub opens: bool,
    pub creates_data: bool,
    pub closes_data: bool,
    pub creates_cursors: bool,
    pub closes_cursors: bool,
    /// Outstanding delete requests to bookies, for data and cursor ledgers.
    pub deletions: usize,
}

impl ManagedLedger {
    pub fn ledger_activity(&self) -> LedgerActivity {
        let (creates_data, closes_data) = self.appender.creates_and_closes();
        let (creates_cursors, closes_cursors) = self.cursor_log.creates_and_closes();
        let (opens, deletions) = (matches!(self.phase, Phase::Opening(_)), self.deletions.len());
        LedgerActivity { opens, creates_data, closes_data, creates_cursors, closes_cursors, deletions }
    }

    /// The creation time of the open ledger, Unix milliseconds; `None` if none is open.
    pub fn open_ledger_created_ms(&self) -> Option<u64> {
        let (ledger, _) = self.appender.bookies()?;
        Some(self.appender.metadata_of(ledger)?.created_ms)
    }

    /// The creation time and last entry of the open cursor ledger.
    pub fn open_cursor_ledger(&self) -> Option<(u64, EntryId)> {
        self.cursor_log.open_writer().map(|writer| (writer.metadata().created_ms, writer.last_confirmed()))
    }

    /// Bytes that the acknowledged ranges of a cursor take in the cursor ledger.
    pub fn range_bytes(&self, id: CursorId) -> u64 {
        let Some(cursor) = self.cursor(id).filter(|cursor| cursor.range_count() > 0) else { return 0 };
        if cursor.item_count() > self.cx.options.cursor_plain_max {
            return PACKED_RANGE_BYTES * cursor.range_count() as u64;
        }
        let mut record = RecordWriter::default();
        for (ledger, start, end) in cursor.individually_acked().take(RANGES_SAMPLED_MAX) {
            record.push(&CursorOp::Ack { id: id.0, ledger, start, end });
        }
        (record.len() * cursor.range_count() / cursor.range_count().min(RANGES_SAMPLED_MAX)) as u64
    }
}
