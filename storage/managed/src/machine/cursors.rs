//! The owner's cursor requests: each is accepted only by an open log, and passed to `cursors`.

use super::ManagedLedger;
use crate::context::Fx;
use crate::cursors::{Applied, CheckedOps, cursor_done};
use crate::pending_ops::Waiter;
use crate::{AckSet, CHECKPOINT_BYTES_MAX, Checkpoint, CursorError, CursorId, RecordChange};
use base::{Now, Position};
use std::collections::BTreeMap;

impl ManagedLedger {
    /// Creates a durable cursor with the mark-delete nearest to `mark_delete`. It is listed immediately and durable at
    /// `CursorDone { ctx }`. Errors are reported the same way; the returned id is then invalid.
    pub fn create_cursor(
        &mut self,
        now: Now,
        name: &str,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
        ctx: u64,
        fx: &mut Fx,
    ) -> CursorId {
        let id = self.cursors.allocate();
        let mark_delete = self.chain.clamp(mark_delete);
        let options = &self.cx.options;
        let result =
            self.phase.check_open().and_then(|()| self.cursors.ops_create(id, name, mark_delete, properties, options));
        self.finish_op(now, id, result, ctx, fx);
        id
    }

    /// Creates a non-durable cursor: its operations complete immediately, and it does not hold back trimming.
    pub fn create_volatile_cursor(
        &mut self,
        name: &str,
        mark_delete: Position,
        properties: BTreeMap<String, String>,
    ) -> CursorId {
        self.cursors.create_volatile(name, self.chain.clamp(mark_delete), properties)
    }

    /// Cumulative ack up to `position`. With `partial`, those messages of the batch at `position` stay unacknowledged. A position
    /// at or below the mark-delete is a successful no-op.
    pub fn ack_up_to(
        &mut self,
        now: Now,
        id: CursorId,
        position: Position,
        partial: Option<AckSet>,
        ctx: u64,
        fx: &mut Fx,
    ) {
        let result = self
            .phase
            .check_open()
            .and_then(|()| self.cursors.ops_up_to(id, position, partial, &self.chain, &self.cx.options));
        self.finish_op(now, id, result, ctx, fx);
    }

    /// Individual acks. An ack set lists the messages that stay unacknowledged and is intersected with the stored one. Atomic: if
    /// any entry does not exist, the whole list is rejected.
    pub fn ack_each(&mut self, now: Now, id: CursorId, acks: &[(Position, Option<AckSet>)], ctx: u64, fx: &mut Fx) {
        let result =
            self.phase.check_open().and_then(|()| self.cursors.ops_each(id, acks, &self.chain, &self.cx.options));
        self.finish_op(now, id, result, ctx, fx);
    }

    /// Moves the mark-delete to the position nearest to `to`, in either direction, and discards all individual acks. It is
    /// clamped to the range from just before the first readable entry to the last confirmed one.
    pub fn reset_cursor(&mut self, now: Now, id: CursorId, to: Position, ctx: u64, fx: &mut Fx) {
        let to = self.chain.clamp(to);
        let result = self.phase.check_open().and_then(|()| self.cursors.ops_reset(id, to, &self.cx.options));
        self.finish_op(now, id, result, ctx, fx);
    }

    /// Deletes the cursor. Never rejected as busy: the owner may already have dropped its state for the cursor, and the number of
    /// cursors is bounded.
    pub fn delete_cursor(&mut self, now: Now, id: CursorId, ctx: u64, fx: &mut Fx) {
        let result = self.phase.check_open().and_then(|()| self.cursors.ops_delete(id));
        self.finish_op(now, id, result, ctx, fx);
        self.trimmer.recheck();
    }

    /// Replaces the cursor's properties.
    pub fn set_cursor_properties(
        &mut self,
        now: Now,
        id: CursorId,
        properties: BTreeMap<String, String>,
        ctx: u64,
        fx: &mut Fx,
    ) {
        let result =
            self.phase.check_open().and_then(|()| self.cursors.ops_properties(id, properties, &self.cx.options));
        self.finish_op(now, id, result, ctx, fx);
    }

    /// Changes owner records atomically. The changes are visible at once, and durable at `CursorDone { ctx }`, which is no
    /// earlier than all previous cursor operations.
    ///
    /// # Errors
    /// [`CursorError`]: nothing changed and no event follows.
    ///
    /// # Panics
    /// If `changes` is empty.
    pub fn write_owner_records(
        &mut self,
        now: Now,
        changes: Vec<RecordChange>,
        ctx: u64,
        fx: &mut Fx,
    ) -> Result<(), CursorError> {
        self.phase.check_open()?;
        self.cursors.write_owner_records(changes, ctx, &self.chain, &self.cx.options)?;
        self.settle(now, fx);
        Ok(())
    }

    /// Saves opaque state of the owner; `Checkpointed { ctx }` when durable. When a newer checkpoint comes before an
    /// older one was written, both are reported together and the newer one is kept.
    ///
    /// # Panics
    /// When the bytes exceed [`CHECKPOINT_BYTES_MAX`] or the position was never confirmed: the owner bounds its state
    /// and knows what it has seen.
    pub fn checkpoint(&mut self, now: Now, checkpoint: Checkpoint, ctx: u64, fx: &mut Fx) {
        assert!(checkpoint.bytes.len() <= CHECKPOINT_BYTES_MAX, "a checkpoint of {} bytes", checkpoint.bytes.len());
        // The last checkpoint may be at an entry that was lost since.
        let saved = self.cursors.log.checkpoint().map_or(Position::EARLIEST, |saved| saved.position);
        let confirmed = self.chain.last_confirmed().max(saved);
        assert!(checkpoint.position <= confirmed, "a checkpoint at {}", checkpoint.position);
        if self.is_open() {
            self.cursors.log.save_checkpoint(checkpoint, Waiter::Checkpoint(ctx));
            self.settle(now, fx);
        }
    }

    /// Applies the operations and completes them, immediately or once they are durable.
    fn finish_op(&mut self, now: Now, id: CursorId, ops: CheckedOps, ctx: u64, fx: &mut Fx) {
        match ops.map(|ops| self.cursors.apply(id, &ops, ctx, &self.chain)) {
            Ok(Applied::Queued) => self.settle(now, fx),
            Ok(Applied::Done) => fx.push(cursor_done(ctx, Ok(()))),
            Err(error) => fx.push(cursor_done(ctx, Err(error))),
        }
    }
}
