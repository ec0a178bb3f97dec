//! The log's requests for the progress that a primary shares with its standbys (`managed::progress`).

use crate::log::copy::PrimaryView;
use crate::log::requests::{Requester, Ticket};
use crate::log::state::LogState;
use crate::log::{TopicLog, conversion};
use base::{NamespaceName, Now, Position, RegionId};
use bytes::Bytes;
use managed::{CursorError, Imported, ProgressImport, RecordChange, RequiredCursor};
use subscription::env::SubId;
use txn::participant::{
    Participant, hides_entries_up_to, is_other_log_key, is_txn_record, open_after, other_log_record,
};

impl TopicLog {
    pub(crate) fn open_feed(&mut self, region: RegionId) {
        self.ledger.open_feed(region);
    }

    pub(crate) fn close_feed(&mut self, region: RegionId) {
        self.ledger.close_feed(region);
    }

    pub(crate) fn take_progress(&mut self, region: RegionId) -> Option<Bytes> {
        let removed_earlier = self.dropped_by_earlier_primaries().unwrap_or(Position::EARLIEST);
        self.ledger.take_progress(region, removed_earlier)
    }

    /// In a standby: applies an update, and stores it with one write. Returns the context of that write.
    pub(crate) fn import_progress(
        &mut self,
        now: Now,
        view: Option<PrimaryView>,
        update: Option<&[u8]>,
        required: Vec<RequiredCursor>,
        other_logs: &[NamespaceName],
    ) -> Result<(u64, Imported), CursorError> {
        let dropped = view.map_or(Position::EARLIEST, |view| view.state.dropped);
        let keeps_record = &|key: &[u8]| hides_entries_up_to(key, dropped) || is_other_log_key(key);
        let own_records = other_logs.iter().map(other_log_record).chain(view.map(PrimaryView::to_record)).collect();
        let import = ProgressImport { update, required, keeps_record, own_records };
        let ctx = self.requests.context(SubId::TOPIC);
        let imported = self.ledger.import_progress(now, import, ctx, &mut self.ledger_fx)?;
        self.expect(Ticket::Context(ctx), Requester::Progress);

        // The aborted entries come first, because the view lets readers pass them.
        if imported.records.iter().any(is_txn_record) {
            self.txns.or_default().follow(&imported.records, &self.ledger);
        }
        let is_conversion = |change: &RecordChange| match change {
            RecordChange::Put { key, .. } => key.starts_with(conversion::PREFIX),
            RecordChange::Remove { prefix } => prefix.starts_with(conversion::PREFIX),
        };
        if imported.records.iter().any(is_conversion) {
            self.load_conversions();
        }
        if let Some(view) = view {
            self.follow_primary_view(now, view);
        }
        Ok((ctx, imported))
    }

    /// The state of producers and late messages that a standby cannot derive if it lacks the beginning of the log.
    pub(crate) fn producer_state(&self) -> Option<Bytes> {
        self.state.needs_checkpoint().then(|| self.state.save())
    }

    /// In a standby: adds the producers that the primary knows better. True if that has changed anything.
    pub(crate) fn adopt_producer_state(&mut self, saved: &[u8]) -> bool {
        let own = self.state.origin_index.own_region();
        let Some(primary) = LogState::restore(own, Position::EARLIEST, saved) else { return false };
        let has_more_names = self.is_dedup_enabled() && self.state.dedup.adopt(primary.dedup);
        let ids = primary.idempotence.as_used().filter(|ids| !ids.is_empty());
        let has_more_ids = ids.is_some_and(|ids| self.state.idempotence.or_default().adopt(ids));
        let has_more_late = primary.late.as_used().is_some_and(|late| self.state.late.or_default().adopt(late));
        has_more_names || has_more_ids || has_more_late
    }

    /// Keeps a former primary from bringing a deleted subscription back with its tail. True if that needs a checkpoint.
    pub(crate) fn record_deleted_in_tenure(&mut self, subscription: &str) -> bool {
        let tenure = self.copy_role().map_or(0, |role| role.tenure.0);
        if tenure > 0 {
            self.record_subscription_deleted(subscription, tenure.into());
        }
        tenure > 0
    }

    /// In a standby: whether the log's progress lacks the outcome of the transaction of an entry.
    pub(crate) fn may_be_open(&self, txn: base::TxnId, entry: Position) -> bool {
        entry > self.covered_end() || txn::participant::is_open_in(&self.ledger, txn)
    }

    /// The last step of a standby's replay. Its own transactions may be open, if it was the primary.
    pub(super) fn restore_copied_txns(&mut self) {
        if let Some(txns) = Participant::of_copy(&self.ledger) {
            *self.txns.or_default() = txns;
        }
        let last = self.ledger.chain().last_confirmed();
        if let Some(after) = open_after(&self.ledger).filter(|after| *after < last) {
            let first = self.undecided().map_or_else(|| after.next(), |(first, _)| first.min(after.next()));
            self.state.undecided = Some(Box::new((first, last)));
        }
        self.state.decide_up_to(self.primary_view().map_or(Position::EARLIEST, PrimaryView::decided));
        self.apply_undecided();
    }
}
