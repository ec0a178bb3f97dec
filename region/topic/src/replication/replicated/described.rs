//! The acknowledgements of a transaction in its commit record (ADR 0043). They have the form of an ack sync, so epochs and
//! deleted subscriptions are treated alike.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::replicated::ReplicatedSubs;
use crate::replication::replicated::lifecycle::create_from_sync;
use crate::subscriptions::Subscriptions;
use base::{SubscriptionName, TxnId};
use link::cursors::{AckSync, AckedSet, SyncAction};
use managed::AckSet;

impl ReplicatedSubs {
    /// The pending acknowledgements of a transaction, for each replicated subscription.
    pub(crate) fn describe_acks(&self, txn: TxnId, log: &TopicLog, subs: &Subscriptions) -> Vec<Vec<u8>> {
        let pending = log.txns().acks();
        let described = pending.of(txn).filter_map(|(cursor, cumulative, each)| {
            let sub = subs.of_cursor(log.ledger(), cursor)?;
            let epoch_state = self.state.by_sub.get(&sub.id())?.epoch_state().clone();
            let mark = log.ledger().cursor(cursor)?.mark_delete();
            let before = cumulative.map(|ack| subscription::between(mark, ack.position.previous(), log.ledger()));
            let mut locals: AckedSet = before.unwrap_or_default();
            let each = each.iter().map(|position| (*position, pending.ack_set(txn, cursor, *position)));
            for (position, left) in each.chain(cumulative.map(|ack| (ack.position, ack.left.as_ref()))) {
                locals.insert_partial(position, left.map(AckSet::to_wire).unwrap_or_default());
            }
            let subscription = sub.name().to_string();
            let acked = log.state().origin_index.to_origin(&locals);
            Some(AckSync { subscription, epoch_state, seq: 0, wants_floors: false, up_to: None, acked }.encode())
        });
        described.collect()
    }

    /// Takes the acknowledgements of another region's transaction. False if their cursor is not ready, so that they must be repeated.
    pub(crate) fn apply_described(
        &mut self,
        sync: &AckSync,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Ok(name) = SubscriptionName::parse(&sync.subscription) else { return true };
        let Some(sub) = subs.named(&name) else {
            let deleted = log.state().tombstones.generation(name.as_str());
            let is_deleted = deleted >= Some(sync.epoch_state.epoch.generation());
            if !is_deleted && !subs.has_subscription(&name) {
                create_from_sync(&name, sync, log, subs, env);
            }
            return is_deleted;
        };
        let id = sub.id();
        if sub.reset.is_running() || self.state.resetting.contains(&id) {
            return false;
        }
        match self.with_replica(id, log, subs, |replica, view| replica.handle_sync(sync, view)) {
            Some(SyncAction::Reply(_)) | None => true,
            Some(SyncAction::Seek { epoch_state, first }) => {
                self.follow_epoch(id, epoch_state, first, log, subs, env);
                false
            }
            Some(SyncAction::InboxFull) => false,
        }
    }
}
