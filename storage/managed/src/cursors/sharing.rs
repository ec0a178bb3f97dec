//! Connects the cursors to the feeds and imports of `progress`.

use super::{Applied, Cursors, RECORD_BYTES_MAX};
use crate::chain::Chain;
use crate::cursor_record::CursorOp;
use crate::pending_ops::Waiter;
use crate::progress::Progress;
use crate::progress::feed::Feed;
use crate::progress::import::Importer;
use crate::progress::update::{self, Update};
use crate::{CursorError, CursorId, Imported, ManagedOptions, ProgressImport, ProgressRule, ProgressSide};
use base::RegionId;
use bytes::Bytes;

impl Cursors {
    /// Whether [`crate::ManagedLedger::take_progress`] would return an update.
    pub fn has_progress_for(&self, region: RegionId) -> bool {
        let mut feeds = self.progress.iter().flat_map(|progress| &progress.feeds);
        feeds.any(|(to, feed)| *to == region && !feed.is_empty())
    }

    /// The cursors that are part of the progress, from this id on.
    pub fn shared_from(&self, first: CursorId) -> impl Iterator<Item = (CursorId, &crate::Cursor)> {
        let is_shared = |cursor| self.progress.as_ref().is_some_and(|progress| progress.rule.covers(cursor));
        self.set.iter_from(first).filter(move |(_, cursor)| is_shared(cursor))
    }

    /// An id above those of all cursors so far, and not above any later one.
    pub fn next_id(&self) -> CursorId {
        self.set.next_id()
    }

    pub(crate) fn share_progress(&mut self, side: ProgressSide, rule: ProgressRule) {
        self.progress = Some(Box::new(Progress { rule, side, feeds: Vec::new() }));
    }

    pub(crate) fn stop_sharing_progress(&mut self) {
        self.progress = None;
    }

    pub(crate) fn open_feed(&mut self, region: RegionId) {
        self.close_feed(region);
        if let Some(progress) = self.progress.as_mut().filter(|progress| progress.side == ProgressSide::Source) {
            progress.feeds.push((region, Feed::NeedsSnapshot));
        }
    }

    pub(crate) fn close_feed(&mut self, region: RegionId) {
        self.progress.iter_mut().for_each(|progress| progress.feeds.retain(|(to, _)| *to != region));
    }

    pub(crate) fn take_update(
        &mut self,
        region: RegionId,
        last_removed: base::LedgerId,
        chain: &Chain,
        options: &ManagedOptions,
    ) -> Option<Bytes> {
        let progress = self.progress.as_mut()?;
        let (_, feed) = progress.feeds.iter_mut().find(|(to, feed)| *to == region && !feed.is_empty())?;
        Some(update::encode(feed.take(), progress.rule, &self.set, last_removed, chain, options))
    }

    /// Applies an update in memory, and queues it for one record or snapshot (`progress` I2).
    pub(crate) fn import(
        &mut self,
        update: Update,
        import: ProgressImport<'_>,
        ctx: u64,
        chain: &Chain,
        options: &ManagedOptions,
    ) -> Result<(Applied, Imported), CursorError> {
        let progress = self.progress.as_ref().filter(|progress| progress.side == ProgressSide::Copy);
        let rule = progress.ok_or(CursorError::NotACopy)?.rule;
        self.check_room(options)?;

        let (ops, imported) = Importer::new(rule, &mut self.set, chain).run(update, import);
        self.observe_rewinds(&ops);
        if ops.is_empty() {
            let is_waiting = self.log.attach(Waiter::Cursor(ctx));
            return Ok((if is_waiting { Applied::Queued } else { Applied::Done }, imported));
        }
        if ops.iter().map(CursorOp::memory_bytes).sum::<usize>() > RECORD_BYTES_MAX {
            self.log.submit_snapshot(Waiter::Cursor(ctx));
        } else {
            self.log.submit_together(&ops, Waiter::Cursor(ctx));
        }
        Ok((Applied::Queued, imported))
    }

    /// `progress` I3
    pub(super) fn check_writable(&self, cursor: &crate::Cursor) -> Result<(), CursorError> {
        match &self.progress {
            Some(progress) if progress.is_read_only(cursor) => {
                Err(CursorError::Copied { name: cursor.name().to_owned() })
            }
            Some(_) | None => Ok(()),
        }
    }
}
