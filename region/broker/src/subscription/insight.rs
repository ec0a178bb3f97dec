//! Where an entry is in a subscription, and what its dispatcher waits for. Nothing of the subscription changes.

use super::consumer::{Consumer, ConsumerKey};
use super::{Dispatcher, Subscription};
use crate::env::Env;
use crate::insight::{Dispatching, Stage, Whereabouts};
use base::Position;
use managed::{AckSet, ManagedLedger};

impl Subscription {
    pub(crate) fn dispatching(&self, env: &Env<'_>) -> Dispatching {
        let ledger = &*env.ledger;
        let delayed = match &self.dispatcher {
            Dispatcher::Shared(shared) => Some(&shared.delayed),
            Dispatcher::Idle | Dispatcher::Single(_) => None,
        };
        let backlog = self.backlog(ledger);
        let unread = self.read_position().map(|next| ledger.entries_after(ledger.previous_position(next)));
        let full = self.consumers.iter().filter(|consumer| !env.out.writable(consumer.spec.key.conn));
        Dispatching {
            paused: self.paused,
            resetting: self.resetting,
            terminated: self.terminated,
            unread: unread.map_or(backlog, |unread| unread.min(backlog)),
            in_flight: self.unacked(ledger),
            rate_used_up: env.limit.blocked_until(env.now.mono).is_some(),
            next_due: delayed.and_then(|delayed| delayed.next_due_ms()),
            delayed_full: delayed.is_some_and(|delayed| delayed.is_full()),
            some_keys_only: self.is_active() && self.filter.names_keys(),
            unacked_max_per_consumer: self.options.unacked_max_per_consumer,
            unacked_max_per_subscription: self.options.unacked_max_per_subscription,
            full_connections: full.map(address).collect(),
            active_address: self.active_consumer().map(address),
            oldest: self.nth_unacked(1, ledger).map(|oldest| (oldest, self.whereabouts(oldest, None, ledger))),
        }
    }

    /// `index`: which message of a batch is meant.
    pub(crate) fn whereabouts(&self, position: Position, index: Option<u32>, ledger: &ManagedLedger) -> Whereabouts {
        let cursor = ledger.cursor(self.cursor);
        let left = cursor.and_then(|cursor| cursor.batch_ack(position));
        let is_done = left.zip(index).is_some_and(|(left, index)| !left.is_unacked(index));
        if is_done || cursor.is_none_or(|cursor| cursor.is_acked(position)) {
            return Whereabouts { stage: Stage::Acknowledged, ..Whereabouts::default() };
        }
        let (stage, holder) = self.stage_of(position);
        let holder: Option<&Consumer> = holder.and_then(|key| self.consumers.get(key));
        Whereabouts {
            stage,
            consumer: holder.map(|consumer| consumer.spec.name.clone()),
            address: holder.map(address),
            redeliveries: self.redeliveries.count(position),
            unacked_in_batch: left.map(AckSet::unacked),
        }
    }

    /// Of an entry that the cursor does not have as acknowledged.
    fn stage_of(&self, position: Position) -> (Stage, Option<ConsumerKey>) {
        if self.read_position().is_none_or(|next| position >= next) {
            return (Stage::Unread, None);
        }
        match &self.dispatcher {
            Dispatcher::Idle => (Stage::Unread, None),
            Dispatcher::Single(single) => {
                let chooses = self.filter.names_keys() || single.active().is_some_and(|key| self.reads_compacted(key));
                (if chooses { Stage::Offered } else { Stage::Delivered }, single.active())
            }
            // `shared` I1 leaves no other place.
            Dispatcher::Shared(shared) => match shared.pending.holder(position) {
                Some(key) => (Stage::Delivered, Some(key)),
                None if shared.replay.slot(position).is_some() => (Stage::Waiting, None),
                None if self.ops.asked(position) == Some(None) => (Stage::Acknowledged, None),
                None => (Stage::Delayed, None),
            },
        }
    }
}

fn address(consumer: &Consumer) -> String {
    consumer.spec.address.trim_start_matches('/').to_owned()
}
