//! The first offset of a log, for consumers that read by offset.
//!
//! A deletion of records raises it, as an owner record of the cursor ledger. Retention then ends for the entries before it, while
//! subscriptions and links keep what they have not acknowledged.

use base::{LedgerId, Position};
use bytes::{Buf, Bytes};
use compacted::CompactedLog;
use managed::{ManagedLedger, RecordChange};

const KEY: &[u8] = b"start";

/// The start of a log after a deletion of records.
#[derive(Clone, Copy, Debug)]
pub struct LogStart {
    pub offset: u64,
    /// The entries up to here have only lower offsets.
    pub after: Position,
}

impl LogStart {
    /// The newest value, which may not be durable yet.
    pub fn of(ledger: &ManagedLedger) -> Option<Self> {
        let mut value = &ledger.cursors().owner_records(KEY).next()?.1[..];
        let (offset, ledger) = (value.try_get_u64().ok()?, LedgerId(value.try_get_u64().ok()?));
        Some(Self { offset, after: Position::new(ledger, value.try_get_i64().ok()?) })
    }

    /// The change that stores it. The start never moves back.
    pub fn change(self, ledger: &ManagedLedger) -> RecordChange {
        let Self { offset, after } = Self::of(ledger).filter(|stored| stored.offset > self.offset).unwrap_or(self);
        let value = [offset.to_be_bytes(), after.ledger.0.to_be_bytes(), after.entry.0.to_be_bytes()].concat().into();
        RecordChange::Put { key: Bytes::from_static(KEY), value }
    }
}

/// The records before this offset have been deleted on request.
pub fn deleted_before(ledger: &ManagedLedger) -> u64 {
    LogStart::of(ledger).map_or(0, |start| start.offset)
}

/// The offset from which on neither retention nor a deletion has removed a record; `u64::MAX` if they have removed all.
///
/// It follows the ledgers that were freed in the middle of the log, because a consumer would pass over them without an error.
/// `is_whole`: the log has lost no entry, so offsets before its first one are a harmless gap.
pub fn start_offset(ledger: &ManagedLedger, compacted: &CompactedLog, is_whole: bool) -> u64 {
    let (chain, summary) = (ledger.chain(), compacted.summary());
    // Only Kafka's `cleanup.policy` records the first offset of a compacted log.
    let retained = if let Some(kafka) = summary.and_then(|summary| summary.kafka) {
        kafka.start_offset
    } else if is_whole || summary.is_some_and(|summary| summary.entries > 0) {
        0
    } else if chain.entries_after(chain.dropped_up_to()) == 0 {
        u64::MAX
    } else {
        managed::first_index(chain, ledger.store().record()).unwrap_or(0)
    };
    retained.max(deleted_before(ledger))
}
