//! The first offset after a deletion of records, as an owner record of the cursor ledger.
//!
//! Retention ends for the entries before it. Subscriptions and links keep what they have not acknowledged.

use crate::log::TopicLog;
use base::{LedgerId, Now, Position};
use bytes::{Buf, Bytes};
use managed::{CursorError, RecordChange};
use subscription::env::SubId;

const KEY: &[u8] = b"start";

#[derive(Clone, Copy, Debug)]
pub(super) struct LogStart {
    pub offset: u64,
    /// The entries up to here have only lower offsets.
    pub after: Position,
}

impl LogStart {
    /// The newest value, which may not be durable yet.
    pub(super) fn of(log: &TopicLog) -> Option<Self> {
        let mut value = &log.ledger.cursors().owner_records(KEY).next()?.1[..];
        let (offset, ledger) = (value.try_get_u64().ok()?, LedgerId(value.try_get_u64().ok()?));
        Some(Self { offset, after: Position::new(ledger, value.try_get_i64().ok()?) })
    }

    /// Returns the context of the write's completion. The start never moves back.
    pub(super) fn store(self, now: Now, log: &mut TopicLog) -> Result<u64, CursorError> {
        let Self { offset, after } = Self::of(log).filter(|stored| stored.offset > self.offset).unwrap_or(self);
        let value = [offset.to_be_bytes(), after.ledger.0.to_be_bytes(), after.entry.0.to_be_bytes()].concat().into();
        let (change, ctx) = (RecordChange::Put { key: Bytes::from_static(KEY), value }, log.requests.context(SubId(0)));
        log.ledger.write_owner_records(now, vec![change], ctx, &mut log.ledger_fx).map(|()| ctx)
    }
}

/// Lets the log trim the deleted entries.
pub(crate) fn release_deleted(now: Now, log: &mut TopicLog) {
    if let Some(start) = LogStart::of(log) {
        managed::end_retention(&mut log.ledger, now, start.after, &mut log.ledger_fx);
    }
}
