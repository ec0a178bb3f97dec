//! Responses of other regions on this topic's links, and the links that wait for them (`ack_barrier`).

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;
use crate::replication::replicated::ack_barrier::has_acks_after;
use crate::replication::replicated::lifecycle::record_confirmed;
use crate::replication::sync_frames::SubscriptionReply;
use crate::subscriptions::Subscriptions;
use base::{Mono, RegionName};
use link::cursors::AckSyncReply;
use std::collections::BTreeSet;
use subscription::env::SubId;

impl ReplicatedSubs {
    /// The time until which the link to a region must not read entries, if it has a barrier. A protected primary sends entries first.
    pub(crate) fn awaits_acks_until(
        &mut self,
        region: &RegionName,
        log: &TopicLog,
        subs: &mut Subscriptions,
        links: &Links,
        env: &TopicEnv<'_>,
    ) -> Option<Mono> {
        if self.state.by_sub.is_empty() || env.core.orders_progress(log.name().namespace()) {
            return None;
        }
        self.refresh_open_links(log, subs, links, env); // A link reads in the step in which it opens.
        self.state.barriers.blocks_until(env.now.mono, region)
    }

    /// The replicated subscriptions that have acknowledged entries which the open link to a region has yet to send.
    pub(crate) fn acked_ahead_of(
        &self,
        region: &RegionName,
        log: &TopicLog,
        subs: &Subscriptions,
        links: &Links,
    ) -> BTreeSet<SubId> {
        let sender = links.out.get(region).and_then(|link| link.sender.as_ref());
        let Some(sender) = sender.filter(|sender| sender.streaming_link().is_some()) else { return BTreeSet::new() };
        let is_ahead = |id: &SubId| {
            let cursor = subs.by_id.get(id).and_then(|sub| log.ledger().cursor(sub.cursor()));
            cursor.is_some_and(|cursor| has_acks_after(cursor, sender.resume().mark_delete, log.ledger()))
        };
        self.state.by_sub.keys().copied().filter(is_ahead).collect()
    }

    /// Handles a region's reply to a sync frame on our link. True if that lifts the link's barrier.
    pub(crate) fn handle_sync_reply(
        &mut self,
        from: &RegionName,
        link: u64,
        reply: SubscriptionReply,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        if self.state.links.get(from) != Some(&link) {
            return false; // The reply belongs to an earlier link.
        }
        match reply {
            SubscriptionReply::AcksConfirmed(reply) => self.handle_acks_confirmed(from, &reply, log, subs, env),
            SubscriptionReply::Declined { subscription, deleted } => {
                let Some(id) = subs.sub_named(&subscription) else { return false };
                if let Some(generation) = deleted {
                    self.handle_remote_deletion(id, from, generation, log, subs, env);
                }
                if self.state.resetting.contains(&id) {
                    return false;
                }
                self.state.or_default().barriers.confirm(from, id)
            }
            SubscriptionReply::PositionsConfirmed(known) => {
                if let Some(sender) = self.state.or_default().position_sync.get_mut(from) {
                    sender.handle_ack(env.now.mono, known);
                    self.handle_forward_response(from, None, log, env);
                }
                false
            }
            SubscriptionReply::IdClaimConfirmed(response) => {
                self.handle_id_claim_confirmed(from, response);
                false
            }
            SubscriptionReply::Created { request, status } => {
                self.handle_forward_response(from, Some((request, status)), log, env);
                false
            }
            SubscriptionReply::Sequence { request, last, in_use } => {
                self.handle_sequence_response(from, request, last, in_use, log, env);
                false
            }
        }
    }

    /// True if the reply lifts the link's barrier.
    fn handle_acks_confirmed(
        &mut self,
        from: &RegionName,
        reply: &AckSyncReply,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(id) = subs.sub_named(&reply.subscription) else { return false };
        let handled = self.with_replica(id, log, subs, |replica, view| {
            replica.handle_reply(env.now.mono, from, reply, view);
            (replica.epoch_state().epoch, replica.is_synced_with(from))
        });
        let Some((epoch, is_synced)) = handled else { return false };
        if reply.epoch.generation() >= epoch.generation() {
            record_confirmed(id, from, log, subs, env);
            if let Some(regions) = self.state.or_default().deleted_in.get_mut(&id) {
                regions.remove(from);
            }
        }
        if !is_synced && reply.epoch <= epoch {
            return false;
        }
        self.state.or_default().barriers.confirm(from, id)
    }
}
