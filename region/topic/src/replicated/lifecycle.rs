//! Creation and deletion of replicated subscriptions, and the effect of another region's frames on them.
//!
//! A subscription that is created where one of its name was deleted has the next *generation*. The generation is part of the
//! epoch (`cursors::Epoch`), so regions that still have the old subscription follow the new one as they follow a seek. A region
//! that never knew the old subscription learns of its deletion from a `Declined` frame, and then raises its own generation.
//!
//! **Invariants**
//! - I1  a deleted subscription stays deleted, and one that an operator took out of replication stays local, whatever other
//!   regions
//!   send about the same or an older generation.
//! - I2  acknowledgements of one generation never count in another.
//! - I3  a new generation from another region does not skip the backlog of a region that is serving the subscription. The primary
//!   region has the others return to its backlog, since one of them may take over.
//!
//! **Tests**  `topic/tests/generations.rs`.

use super::{Attempt, WAITING_MAX, send_sync_reply};
use crate::{Topic, TopicEnv};
use api::admin_command::StartAt;
use api::properties::{EPOCH_START, REPLICATED, UNCONFIRMED, mark_replicated};
use base::{Position, RegionName, SubscriptionName};
use context::primary::Routing;
use cursors::{AckSync, ControlFrame, CursorView, Epoch, EpochState, SyncAction, first_after};
use managed::Cursor;
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};

impl Topic {
    pub(super) fn epoch_start_of(&self, id: SubId) -> EpochState {
        self.property(id, EPOCH_START).and_then(EpochState::parse).unwrap_or_default()
    }

    /// The reply is sent once the change is durable.
    pub(super) fn edit_cursor_properties(
        &mut self,
        id: SubId,
        reply: MoveReply,
        env: &TopicEnv<'_>,
        change: impl FnOnce(&mut BTreeMap<String, String>),
    ) {
        let Some(cursor) = self.subs.by_id.get(&id).map(|sub| sub.cursor()) else { return };
        let mut properties = self.ledger.cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        change(&mut properties);
        let ctx = self.requests.context(SubId(0));
        self.admin.expect_cursor(ctx, reply);
        self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
    }

    /// Completes the properties of a cursor that is created at `mark_delete`, unless another region has supplied them.
    pub(crate) fn init_cursor_properties(
        &self,
        name: &str,
        mark_delete: Position,
        properties: &mut BTreeMap<String, String>,
    ) {
        let generation = self.log.tombstones.next_generation(name);
        if properties.contains_key(EPOCH_START) || (generation == 0 && self.settings.remote_regions.is_empty()) {
            return;
        }
        let base = self.log.origin_index.floors(mark_delete);
        let standing = EpochState { epoch: Epoch::first_of(generation), start: base.clone(), base };
        properties.insert(EPOCH_START.to_owned(), standing.to_text());
        if properties.contains_key(REPLICATED) || self.settings.policies.replicate_subscription_state == Some(true) {
            self.mark_unconfirmed(properties);
        }
    }

    /// Replication of a subscription begins: no other region has confirmed it yet.
    pub(super) fn mark_unconfirmed(&self, properties: &mut BTreeMap<String, String>) {
        set_unconfirmed(properties, self.settings.remote_regions.iter().map(RegionName::as_str));
    }

    /// Records a tombstone for a subscription that is about to be deleted, if other regions may have it. The checkpoint is written
    /// before the deletion of the cursor, so a crash never leaves the deletion without it.
    pub(crate) fn record_deletion(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let Some(sub) = self.subs.by_id.get(&id) else { return };
        let was_replicated = sub.is_replicated() || self.property(id, REPLICATED).is_some();
        let has_peers = self.property(id, EPOCH_START).is_some() || !self.settings.remote_regions.is_empty();
        if was_replicated && has_peers {
            let generation = self.epoch_start_of(id).epoch.generation();
            self.log.tombstones.insert(sub.name().as_str(), generation);
            // Otherwise a region learns of it only when it has new acknowledgements to send.
            let declined = ControlFrame::Declined { subscription: sub.name().to_string(), deleted: Some(generation) };
            for ((region, _), receiver) in self.links.incoming.iter() {
                send_sync_reply(env.out, region, receiver.link(), declined.encode());
            }
            self.checkpoint_now(env);
        }
        if let Some(replicated) = self.replicated.if_used() {
            replicated.deleted_in.remove(&id);
        }
    }

    /// Applies the acknowledgements that another region sent for a subscription.
    pub(super) fn apply_ack_sync(
        &mut self,
        from: &RegionName,
        link: u64,
        sync: AckSync,
        attempt: Attempt,
        env: &mut TopicEnv<'_>,
    ) {
        let Ok(name) = SubscriptionName::parse(&sync.subscription) else { return };
        let generation = sync.epoch_state.epoch.generation();
        let declined = |deleted| ControlFrame::Declined { subscription: name.to_string(), deleted }.encode();
        let Some(id) = self.subs.by_name.get(&name).copied() else {
            if !self.has_subscription(&name) {
                match self.log.tombstones.generation(name.as_str()).filter(|deleted| *deleted >= generation) {
                    Some(deleted) => return send_sync_reply(env.out, from, link, declined(Some(deleted))), // I1
                    None => self.create_from_sync(&name, &sync, env),
                }
            }
            return self.wait_for_cursor(name, from, link, sync);
        };
        let is_local_successor = !self.is_shared(id) && generation < self.epoch_start_of(id).epoch.generation();
        if is_local_successor || self.property(id, REPLICATED) == Some("0") {
            return send_sync_reply(env.out, from, link, declined(None)); // I1
        }
        self.request_replication(id, env);
        if self.subs.by_id.get(&id).is_some_and(Subscription::is_resetting) {
            return self.wait_for_cursor(name, from, link, sync);
        }
        // I2: the epochs of two generations differ.
        match self.with_shared(id, |shared, view| shared.handle_sync(&sync, view)) {
            Some(SyncAction::Reply(reply)) => {
                if reply.epoch == sync.epoch_state.epoch && (sync.up_to.is_some() || !sync.acked.is_empty()) {
                    self.record_confirmed(id, from, env); // These acknowledgements must not move on to a later generation.
                }
                self.replicated.pending_replies.entry(id).or_default().push((from.clone(), link, reply));
            }
            // The cursor could not be reset; the region will resend.
            Some(SyncAction::Seek { .. }) if attempt == Attempt::Retry => (),
            Some(SyncAction::Seek { epoch_state, first }) => {
                self.follow_epoch(id, epoch_state, first, env);
                self.wait_for_cursor(name, from, link, sync);
            }
            Some(SyncAction::InboxFull) | None => (),
        }
    }

    /// Resets the cursor to the start of another region's later epoch; `first` is the first entry of that epoch here.
    fn follow_epoch(
        &mut self,
        id: SubId,
        mut standing: EpochState,
        mut first: Option<Position>,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = self.subs.by_id.get(&id) else { return };
        let (core, namespace) = (env.core, self.name.namespace());
        let is_primary = core.primary_record(namespace).is_some() && core.consumer_routing(namespace) == Routing::Local;
        let is_recreation = standing.epoch == Epoch::first_of(standing.epoch.generation());
        if is_recreation && (is_primary || sub.is_active()) {
            let view = self.cursor_view(Some(sub.cursor()));
            let base = standing.base.clone();
            standing.limit_base(&self.log.origin_index.floors(view.mark_delete())); // I3
            if is_primary && standing.base != base {
                standing.epoch = standing.epoch.after(core.options.region);
            }
            first = first_after(&standing.base, &view);
        }
        let to = self.mark_delete_before(first);
        self.store_epoch_start(id, &standing.started_at(to, &self.log.origin_index));
        self.with_sub(id, env, |sub, sub_env| sub.begin_reset(to, None, MoveReply::Ignore, sub_env));
    }

    /// Defers a region's latest ack sync until the cursor is ready; the region resends the earlier ones.
    fn wait_for_cursor(&mut self, name: SubscriptionName, from: &RegionName, link: u64, sync: AckSync) {
        if self.replicated.deferred.len() < WAITING_MAX {
            self.replicated.deferred.insert((name, from.clone()), (link, sync));
        }
    }

    /// Creates a subscription that so far exists only in another region.
    fn create_from_sync(&mut self, name: &SubscriptionName, sync: &AckSync, env: &mut TopicEnv<'_>) {
        let to = self.mark_delete_before(first_after(&sync.epoch_state.base, &self.cursor_view(None)));
        let standing = sync.epoch_state.clone().started_at(to, &self.log.origin_index);
        let mut properties = BTreeMap::from([(EPOCH_START.to_owned(), standing.to_text())]);
        mark_replicated(&mut properties);
        self.create_subscription_as(name.clone(), StartAt::After(to), properties, env);
    }

    fn is_unconfirmed(&self, id: SubId, region: &RegionName) -> bool {
        self.property(id, UNCONFIRMED).is_some_and(|list| list.split(',').any(|name| name == region.as_str()))
    }

    /// A region has this subscription: if it reports a deletion later, it has deleted this one.
    pub(super) fn record_confirmed(&mut self, id: SubId, region: &RegionName, env: &mut TopicEnv<'_>) {
        if self.is_unconfirmed(id, region) {
            self.edit_cursor_properties(id, MoveReply::Ignore, env, |properties| {
                let list = properties.remove(UNCONFIRMED).unwrap_or_default();
                set_unconfirmed(properties, list.split(',').filter(|name| *name != region.as_str()));
            });
        }
    }

    /// A region has deleted a subscription of this name. If it never had this one, this one moves on to the next generation, with
    /// its cursor unchanged, and the region then accepts it.
    pub(super) fn handle_remote_deletion(
        &mut self,
        id: SubId,
        from: &RegionName,
        deleted: u32,
        env: &mut TopicEnv<'_>,
    ) {
        let standing = self.epoch_start_of(id);
        let is_settled = self.is_shared(id) && self.subs.by_id.get(&id).is_some_and(|sub| !sub.is_resetting());
        if !is_settled || standing.epoch.generation() > deleted {
            return;
        }
        if self.is_unconfirmed(id, from) {
            let text = EpochState { epoch: Epoch::first_of(deleted.saturating_add(1)), ..standing }.to_text();
            self.edit_cursor_properties(id, MoveReply::Ignore, env, |all| {
                drop(all.insert(EPOCH_START.to_owned(), text))
            });
            self.replicated.resetting.insert(id);
            self.replicated.active.insert(id);
        } else {
            self.replicated.deleted_in.entry(id).or_default().insert(from.clone());
        }
    }
}

fn set_unconfirmed<'a>(properties: &mut BTreeMap<String, String>, regions: impl Iterator<Item = &'a str>) {
    let list = regions.collect::<Vec<_>>().join(",");
    if !list.is_empty() {
        properties.insert(UNCONFIRMED.to_owned(), list);
    }
}
