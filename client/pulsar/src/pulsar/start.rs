//! Where a reader starts.

use super::Position;
use wire::pulsar::MessageIdData;

/// The protocol takes a time relative to the server's clock.
const CLOCK_SKEW_S: u64 = 30;

/// A position may be one of another region. The reader then gets at least the entries that followed it there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    Earliest,
    At(Position),
    After(Position),
    /// Somewhat before the first entry that was stored at this Unix time in milliseconds.
    Time(u64),
}

impl Start {
    pub(super) fn message_id(self) -> Option<MessageIdData> {
        let (ledger_id, entry_id) = match self {
            Self::At(position) => position,
            Self::After((ledger, entry)) => (ledger, entry.wrapping_add(1)),
            Self::Earliest | Self::Time(_) => return None,
        };
        Some(MessageIdData { ledger_id, entry_id, ..MessageIdData::default() })
    }

    pub(super) fn rollback_seconds(self) -> Option<u64> {
        let Self::Time(time_ms) = self else { return None };
        Some(crate::clock::wall_ms().saturating_sub(time_ms) / 1000 + CLOCK_SKEW_S)
    }
}
