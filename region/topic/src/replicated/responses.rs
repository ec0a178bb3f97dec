//! Responses of other regions on this topic's links, and the links that wait for them (`ack_barrier`).

use super::ack_barrier::has_acks_after;
use crate::{Topic, TopicEnv};
use base::{Mono, RegionName, SubscriptionName};
use bytes::Bytes;
use cursors::{AckSyncReply, ControlFrame, PositionMapAck};
use link::LinkSender;
use std::collections::BTreeSet;
use subscription::env::SubId;

impl Topic {
    /// Handles a region's reply to a sync frame on our link.
    pub fn handle_sync_reply(&mut self, from: &RegionName, link: u64, payload: &Bytes, env: &mut TopicEnv<'_>) {
        if self.replicated.links.get(from) != Some(&link) {
            return; // It belongs to an earlier link.
        }
        if let Ok(response) = cursors::Announcement::decode(payload) {
            return self.handle_id_claim_confirmed(from, response);
        }
        match ControlFrame::decode(payload) {
            Ok(ControlFrame::Status { request, status }) => {
                return self.handle_forward_response(from, Some((request, status)), env);
            }
            Ok(ControlFrame::Declined { subscription, deleted }) => {
                let Some(id) = self.sub_named(&subscription) else { return };
                deleted.into_iter().for_each(|deleted| self.handle_remote_deletion(id, from, deleted, env));
                if !self.replicated.resetting.contains(&id) {
                    self.lower_barrier(from, id, env);
                }
                return;
            }
            Ok(ControlFrame::Sequence { request, last, in_use }) => {
                return super::sequence_query::handle_response(self, from, request, (last, in_use), env);
            }
            Ok(ControlFrame::Create { .. } | ControlFrame::GetSequence { .. }) | Err(_) => (),
        }
        if let (Ok(known), Some(placing)) =
            (PositionMapAck::decode(payload), self.replicated.position_sync.get_mut(from))
        {
            placing.handle_ack(env.now.mono, known);
            return self.handle_forward_response(from, None, env);
        }
        let Ok(reply) = AckSyncReply::decode(payload) else { return };
        let Some(id) = self.sub_named(&reply.subscription) else { return };
        let handled = self.with_shared(id, |shared, view| {
            shared.handle_reply(env.now.mono, from, &reply, view);
            (shared.epoch_state().epoch, shared.is_synced_with(from))
        });
        let Some((epoch, is_synced)) = handled else { return };
        if reply.epoch.generation() >= epoch.generation() {
            self.record_confirmed(id, from, env);
            if let Some(regions) = self.replicated.deleted_in.get_mut(&id) {
                regions.remove(from);
            }
        }
        if is_synced || reply.epoch > epoch {
            self.lower_barrier(from, id, env);
        }
    }

    fn sub_named(&self, name: &str) -> Option<SubId> {
        self.subs.by_name.get(&SubscriptionName::parse(name).ok()?).copied()
    }

    /// Until when the link to a region must not read entries.
    pub(crate) fn awaits_acks_until(&mut self, region: &RegionName, env: &TopicEnv<'_>) -> Option<Mono> {
        if self.replicated.by_sub.is_empty() {
            return None;
        }
        self.refresh_open_links(env); // A link reads in the step in which it opens.
        self.replicated.barriers.blocks_until(env.now.mono, region)
    }

    fn lower_barrier(&mut self, region: &RegionName, id: SubId, env: &mut TopicEnv<'_>) {
        if self.replicated.barriers.confirm(region, id) {
            self.with_sender(region, env, LinkSender::handle_unthrottled);
        }
    }

    /// The replicated subscriptions that have acknowledged entries which the open link to a region has yet to send.
    pub(super) fn acked_ahead_of(&self, region: &RegionName) -> BTreeSet<SubId> {
        let sender = self.links.out.get(region).and_then(|link| link.sender.as_ref());
        let Some(sender) = sender.filter(|sender| sender.streaming_link().is_some()) else { return BTreeSet::new() };
        let is_ahead = |id: &SubId| {
            let cursor = self.subs.by_id.get(id).and_then(|sub| self.ledger.cursor(sub.cursor()));
            cursor.is_some_and(|cursor| has_acks_after(cursor, sender.resume().mark_delete, &self.ledger))
        };
        self.replicated.by_sub.keys().copied().filter(is_ahead).collect()
    }
}
