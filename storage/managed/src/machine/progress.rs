//! The owner's requests for sharing the log's progress with other regions (`crate::progress`).

use super::ManagedLedger;
use crate::context::Fx;
use crate::cursors::{Applied, cursor_done};
use crate::progress::update::Update;
use crate::{CursorError, Imported, ProgressImport, ProgressRule, ProgressSide};
use base::{Now, Position, RegionId};
use bytes::Bytes;

impl ManagedLedger {
    /// Makes the log the source of its progress, or a copy. Not durable.
    pub fn share_progress(&mut self, side: ProgressSide, rule: ProgressRule) {
        self.cursors.share_progress(side, rule);
    }

    /// Undoes [`Self::share_progress`], before any progress was taken or imported.
    pub fn stop_sharing_progress(&mut self) {
        self.cursors.stop_sharing_progress();
    }

    /// In a source: begins to collect changes for a region's copy, or begins again. The first update is a snapshot.
    pub fn open_feed(&mut self, region: RegionId) {
        self.cursors.open_feed(region);
    }

    pub fn close_feed(&mut self, region: RegionId) {
        self.cursors.close_feed(region);
    }

    /// The next update for a region's copy; `None` if nothing has changed. It may refer to every entry that is confirmed now.
    ///
    /// `removed_earlier` is the last entry that an earlier source has removed. This log may never have had those ledgers.
    pub fn take_progress(&mut self, region: RegionId, removed_earlier: Position) -> Option<Bytes> {
        let last_removed = self.chain.dropped_up_to().max(removed_earlier).ledger;
        self.cursors.take_update(region, last_removed, &self.chain, &self.cx.options)
    }

    /// In a copy: applies an update at once. It is durable at `CursorDone { ctx }`. The log must have the entries that it refers to.
    ///
    /// # Errors
    /// [`CursorError`]: nothing changed and no event follows.
    pub fn import_progress(
        &mut self,
        now: Now,
        import: ProgressImport<'_>,
        ctx: u64,
        fx: &mut Fx,
    ) -> Result<Imported, CursorError> {
        self.phase.check_open()?;
        let update = import.update.map_or_else(|| Ok(Update::empty()), Update::decode);
        let update = update.map_err(|error| CursorError::UnreadableUpdate { reason: error.to_string() })?;
        let (applied, imported) = self.cursors.import(update, import, ctx, &self.chain, &self.cx.options)?;
        if !imported.deleted.is_empty() {
            self.trimmer.recheck();
        }
        match applied {
            Applied::Queued => self.settle(now, fx),
            Applied::Done => fx.push(cursor_done(ctx, Ok(()))),
        }
        Ok(imported)
    }
}
