//! The owner's access to the components. Their public methods cause no effects; requests that do go through the managed ledger.

use super::{ManagedLedger, Phase};
use crate::{Appender, Chain, Context, Cursor, CursorId, Cursors, ManagedOptions, ReadPath, RecordStore};
use base::Position;

impl ManagedLedger {
    /// Whether the log has opened and is not closing, being deleted or stopped.
    pub fn is_open(&self) -> bool {
        matches!(self.phase, Phase::Open)
    }

    /// Whether no ledger takes entries and no request is pending. Without an input, nothing then changes before the next deadline,
    /// and the next owner would compute the same deadline.
    pub fn is_idle(&self) -> bool {
        self.is_open()
            && self.appender.is_idle()
            && self.cursors.log.is_idle()
            && self.store.is_idle()
            && self.trimmer.is_idle()
            && self.deletions.len() == 0
            && self.read_path.next_deadline().is_none()
            && self.attachments.as_ref().is_none_or(|attachments| attachments.is_idle())
            && self.offloading.as_ref().is_none_or(|offloading| offloading.is_idle())
    }

    pub fn options(&self) -> &ManagedOptions {
        &self.cx.options
    }

    /// Changes the settings that apply to future ledgers.
    pub fn context_mut(&mut self) -> &mut Context {
        &mut self.cx
    }

    /// The positions and sizes of the readable entries.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The committed metadata record.
    pub fn store(&self) -> &RecordStore {
        &self.store
    }

    /// The pending adds and the open ledger.
    pub fn appender(&self) -> &Appender {
        &self.appender
    }

    pub fn cursors(&self) -> &Cursors {
        &self.cursors
    }

    /// The last entry that the durable checkpoint covers.
    pub fn checkpointed_up_to(&self) -> Position {
        self.cursors.log.checkpoint_floor()
    }

    pub fn cursor(&self, id: CursorId) -> Option<&Cursor> {
        self.cursors.get(id)
    }

    /// The cached entries.
    pub fn read_path(&self) -> &ReadPath {
        &self.read_path
    }

    /// Evicts cached entries and takes the read statistics.
    pub fn read_path_mut(&mut self) -> &mut ReadPath {
        &mut self.read_path
    }
}
