//! Read-only diagnostics: the delivery state of an entry, and what the dispatcher is waiting for.

use super::consumer::Consumer;
use super::{Dispatcher, Subscription};
use crate::backlog;
use crate::env::Env;
use api::insight::{DeliveryStage, DeliveryStatus, DispatchStatus};
use base::Position;
use managed::{AckSet, ManagedLedger};
use txn::participant::Participant;

impl Subscription {
    pub fn dispatch_status(&self, env: &Env<'_>) -> DispatchStatus {
        let ledger = &*env.ledger;
        let delayed = self.delayed(ledger, env.delays);
        let backlog = self.backlog(ledger);
        let unread = self.read_position().map(|next| ledger.chain().entries_after(ledger.chain().previous(next)));
        let full = self.consumers.iter().filter(|consumer| !env.out.writable(consumer.spec.key.conn));
        let waits =
            matches!(&self.dispatcher, Dispatcher::Single(single) if single.awaits_transaction(self.cursor(), env));
        let unread = if waits { 0 } else { unread.unwrap_or(backlog).min(backlog - delayed) };
        let unstable =
            env.txns.oldest_entry().map_or(0, |first| ledger.chain().entries_after(first.previous())).min(unread);
        DispatchStatus {
            paused: self.paused,
            resetting: self.reset.is_running(),
            terminated: self.terminated,
            unread: unread - unstable,
            unstable,
            open_transaction: env.txns.oldest().filter(|_| unstable > 0).map(|(open, _)| open),
            in_flight: self.unacked(ledger),
            rate_used_up: env.limit.blocked_until(env.now.mono).is_some()
                || self
                    .consumers
                    .iter()
                    .any(|one| env.limit.role_blocked_until(env.now.mono, one.spec.key.conn).is_some()),
            next_due: env.delays.next_due_ms().filter(|_| delayed > 0),
            delayed_full: false,
            some_keys_only: self.is_active() && self.filter.has_key_ranges(),
            unacked_max_per_consumer: self.options.applied_to(&self.consumers).unacked_max_per_consumer,
            unacked_max_per_subscription: self.options.applied_to(&self.consumers).unacked_max_per_subscription,
            full_connections: full.map(address).collect(),
            active_address: self.dispatcher.active(&self.consumers).map(address),
            oldest: backlog::nth_unacked(self.cursor(), 1, ledger)
                .map(|oldest| (oldest, self.entry_status(oldest, None, ledger, env.txns))),
        }
    }

    /// `index` selects a message within a batch.
    pub fn entry_status(
        &self,
        position: Position,
        index: Option<u32>,
        ledger: &ManagedLedger,
        txns: &Participant,
    ) -> DeliveryStatus {
        let cursor = ledger.cursor(self.cursor());
        let left = cursor.and_then(|cursor| cursor.batch_ack(position));
        let is_done = left.zip(index).is_some_and(|(left, index)| !left.is_unacked(index));
        if is_done || cursor.is_none_or(|cursor| cursor.is_acked(position)) {
            return DeliveryStatus { stage: DeliveryStage::Acknowledged, ..DeliveryStatus::default() };
        }
        let (stage, holder) = self.dispatcher.stage_of(position, &self.consumers, &self.filter, &self.acks.ops);
        let holder: Option<&Consumer> = holder.and_then(|key| self.consumers.get(key));
        let covers = |left: Option<&AckSet>| left.zip(index).is_none_or(|(left, index)| !left.is_unacked(index));
        let acknowledged_in =
            txns.acks().holders(self.cursor(), position).find(|(_, left)| covers(*left)).map(|(txn, _)| txn);
        DeliveryStatus {
            stage: if acknowledged_in.is_some() { DeliveryStage::Delivered } else { stage },
            acknowledged_in,
            consumer: holder.map(|consumer| consumer.spec.name.clone()),
            address: holder.map(address),
            redeliveries: self.redeliveries.count(position),
            unacked_in_batch: left.map(AckSet::unacked),
        }
    }
}

fn address(consumer: &Consumer) -> String {
    consumer.spec.address.trim_start_matches('/').to_owned()
}
