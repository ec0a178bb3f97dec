//! The log as subscriptions and links consume it, and the accounting of that traffic (`subscription::outflow`).

use super::TopicLog;
use super::requests::Requester;
use api::usage::{Amount, Usage};
use base::{Entry, Mono, Now, Position, RegionName, SubscriptionName};
use context::BrokerContext;
use context::limits::DispatchLimit;
use context::outbox::Outbox;
use link::LinkEntry;
use managed::CursorId;
use subscription::env::{Env, LateRule};
use subscription::outflow::{LogAccess, Outflow, OutflowRecord};
use tenancy::{PublishRates, Publishers};

impl TopicLog {
    /// The environment for one call into a subscription.
    #[inline]
    pub(crate) fn subscription_env<'a>(
        &'a mut self,
        name: &SubscriptionName,
        now: Now,
        core: &'a BrokerContext,
        out: &'a mut Outbox,
        limit: &'a mut dyn DispatchLimit,
    ) -> Env<'a> {
        Env {
            now,
            out,
            limit,
            partition: self.partition(),
            late: self.late_rule(core),
            is_short_of_memory: false,
            ledger: &mut self.ledger,
            ledger_fx: &mut self.ledger_fx,
            requests: &mut self.requests,
            outflow: &mut self.outflow,
            regions: &core.region_names,
            compaction_cursor: self.compaction_cursor,
            compacted: &mut self.compacted,
            delays: &mut self.delays,
            txns: &mut self.txns,
            traced: core.options.traces.then(|| (&self.name, name.clone())),
        }
    }

    #[inline]
    fn late_rule(&self, core: &BrokerContext) -> Option<LateRule> {
        if !self.settings.is_protected_primary || self.name.is_system() {
            return None;
        }
        let record = core
            .directory
            .primary(self.name.namespace())
            .filter(|record| record.failed_over && record.publishers == Publishers::Home)?;
        Some(LateRule { since_ms: record.changed_ms?, message_bytes_max: core.options.message_bytes_max as usize })
    }

    pub(crate) fn sample_publish_rate(&mut self, now: Mono) -> PublishRates {
        self.rare.or_default().publish_rate.or_default().at(now, &self.meters)
    }

    /// Moves a link's cursor back or forward to `to`, but not forward beyond `limit`.
    pub(crate) fn move_link_cursor(
        &mut self,
        now: Now,
        region: &RegionName,
        id: CursorId,
        to: Position,
        limit: Position,
    ) {
        let ctx = self.new_context(Requester::Log);
        let Some(current) = self.ledger.cursor(id).map(managed::Cursor::mark_delete) else { return };
        if to < current {
            self.ledger.reset_cursor(now, id, to, ctx, &mut self.ledger_fx);
        } else if to.min(limit) > current {
            let access = LogAccess { now, ledger: &mut self.ledger, fx: &mut self.ledger_fx };
            self.outflow.or_default().ack_link(access, region, id, to.min(limit), ctx);
        }
    }

    pub(crate) fn record_link_read(&mut self, cursor: CursorId, entries: &[LinkEntry]) {
        self.outflow.or_default().record_link_read(cursor, entries);
    }

    pub(crate) fn count_egress(&mut self, sent: Amount) {
        if !tenancy::is_state_log(self.name()) {
            self.outflow.or_default().count_egress(sent);
        }
    }

    pub(crate) fn count_lookup(&mut self, bytes: usize) {
        self.meters.record_lookup(bytes as u64);
        self.outflow.or_default().count_lookup(Amount::of(1, bytes));
    }

    /// Counts the first owed range up to `through`. Aborted entries were never sent.
    pub(crate) fn count_owed(&mut self, now: Now, entries: &[Entry], through: Position) {
        let sent: Vec<Entry> = entries.iter().filter(|entry| !self.is_aborted(entry.position)).cloned().collect();
        let access = LogAccess { now, ledger: &mut self.ledger, fx: &mut self.ledger_fx };
        self.outflow.or_default().count_owed(access, &sent, through);
    }

    pub(crate) fn restore_outflow(&mut self) {
        if let Some(record) = OutflowRecord::durable(&self.ledger) {
            let outflow = self.outflow.or_default();
            outflow.may_owe = record.oldest_owed().is_some();
            outflow.record = record;
        }
    }

    /// Finds the oldest entry that is owed in memory or in the durable record, and remembers if there is none.
    pub(crate) fn refresh_oldest_owed(&mut self) -> Option<Position> {
        let outflow = self.outflow.if_used().filter(|outflow| outflow.may_owe)?;
        let durable = OutflowRecord::durable(&self.ledger).and_then(|record| record.oldest_owed());
        let oldest = durable.into_iter().chain(outflow.record.oldest_owed()).min();
        outflow.may_owe = oldest.is_some();
        oldest
    }

    pub(crate) fn take_unmarked_usage(&mut self) -> Option<Usage> {
        self.outflow.if_used().map(Outflow::take_unmarked)
    }

    pub(crate) fn prune_outflow(&mut self) {
        if let Some(outflow) = self.outflow.if_used() {
            outflow.prune(&self.ledger);
        }
    }
}
