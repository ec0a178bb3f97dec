//! What a subscription remembers because of transactions, and the queries that `acks::transactional` needs.

use super::CursorOps;
use base::{Mono, Position};
use entry::EntryView;
use managed::Cursor;
use std::collections::BTreeMap;
use txn::participant::{Remaining, TxnAck};
use wire::payload::{key_hash, sticky_key_slot};

/// An entry's slot in a Key_Shared and in a Shared dispatcher.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slots {
    pub by_key: u16,
    pub by_chunk: u16,
}

#[derive(Debug, Default)]
pub(super) struct TxnState {
    /// Entries that a shared dispatcher passed over because an open transaction has acknowledged them.
    skipped: BTreeMap<Position, Slots>,
    /// The aborted entries up to here are acknowledged.
    pub(super) swept: Option<Position>,
    /// When to look for further aborted entries.
    pub(super) sweep_at: Option<Mono>,
}

impl CursorOps {
    /// The messages of an entry that neither the cursor nor a pending operation has acknowledged.
    pub(crate) fn remaining(&self, cursor: &Cursor, position: Position) -> Remaining {
        match Remaining::in_cursor(cursor, position) {
            Remaining::Nothing => Remaining::Nothing,
            stored => stored.intersect(self.remaining_after_pending(position)),
        }
    }

    pub(crate) fn record_skipped(&mut self, position: Position, view: &EntryView) {
        let slots = Slots { by_key: sticky_key_slot(key_hash(view)), by_chunk: crate::chunks::slot_of(view) };
        self.txn.get_or_insert_default().skipped.insert(position, slots);
    }

    /// Takes the skipped entries that `ack` covers.
    pub(crate) fn take_skipped(&mut self, ack: &TxnAck) -> Vec<(Position, Slots)> {
        let first = if ack.is_cumulative { Position::EARLIEST } else { ack.position };
        let skipped = self.txn.as_mut().map(|txn| txn.skipped.extract_if(first..=ack.position, |_, _| true));
        skipped.into_iter().flatten().collect()
    }

    /// Drops the skipped entries that the mark-delete has passed.
    pub(crate) fn forget_skipped(&mut self, mark_delete: Position) {
        self.take_skipped(&TxnAck { position: mark_delete, left: None, is_cumulative: true });
    }

    pub(crate) fn swept(&self) -> Position {
        self.txn.as_ref().and_then(|txn| txn.swept).unwrap_or(Position::EARLIEST)
    }

    pub(crate) fn set_swept(&mut self, swept: Position, again_at: Option<Mono>) {
        let txn = self.txn.get_or_insert_default();
        txn.swept = Some(swept);
        txn.sweep_at = again_at;
    }

    pub(crate) fn cancel_sweep(&mut self) {
        self.txn.iter_mut().for_each(|txn| txn.sweep_at = None);
    }

    /// Whether operations wait for their turn or for a busy log.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.queued.each.is_empty() || self.retry_at.is_some() || self.unfinished() >= super::ACK_OPS_MAX
    }

    /// Whether so many entries were dropped without delivery that dispatch must wait for storage.
    pub(crate) fn is_dropping_too_fast(&self) -> bool {
        !self.dropped.is_empty() && self.is_congested()
    }
}
