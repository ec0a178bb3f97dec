//! Creation and deletion of replicated subscriptions, and the effect of another region's frames on them.
//!
//! A subscription that is created where one of its name was deleted has the next *generation*. The generation is part of the
//! epoch (`link::cursors::Epoch`), so regions that still have the old subscription follow the new one as they follow a seek. A region
//! that never knew the old subscription learns of its deletion from a `Declined` frame, and then raises its own generation.
//!
//! **Invariants**
//! - I1  a deleted subscription stays deleted, and one that an operator took out of replication stays local, whatever other
//!   regions send about the same or an older generation.
//! - I2  acknowledgements of one generation never count in another, except by I4.
//! - I3  a new generation from another region does not skip the backlog of a region that is serving the subscription. The primary
//!   region has the others return to its backlog, since one of them may take over.
//! - I4  a new generation from another region does not move the cursor of an AMQP queue in the primary region: a failover has undone
//!   that deletion, and the queue is still the old one. The other regions adopt the primary's cursor.
//! - I5  after a failover, acknowledgements of the lost region's MQTT service do not count. They stand for messages that it moved
//!   into its state, and the new primary does not adopt later changes of that state.
//! - I6  a protected primary's deletion after a failover also deletes the generations that the lost region had created meanwhile.
//!
//! **Tests**  `region/broker/src/topic_tests/generations.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::replication::links::Links;
use crate::replication::replicated::{
    Attempt, ReplicatedSubs, WAITING_MAX, cursor_view, mark_delete_before, send_sync_reply,
};
use crate::subscriptions::Subscriptions;
use crate::subscriptions::creation::{CreationWaiter, set_unconfirmed};
use api::admin_command::StartAt;
use api::properties::{EPOCH_START, PRIMARY_TERM, REPLICATED, UNCONFIRMED, mark_replicated};
use base::{Position, RegionName, SubscriptionName};
use context::primary::Routing;
use link::cursors::{AckSync, ControlFrame, CursorView, Epoch, EpochState, SyncAction, first_after};
use std::collections::BTreeMap;
use subscription::MoveReply;
use subscription::env::SubId;
use tenancy::service::Kind;
use tenancy::service::queue_names::is_queue_subscription;

/// The distance between the epochs that two failovers start (I5).
const SEEKS_PER_TERM: u64 = 1 << 15;

/// The distance between the generations that the deletions after two failovers end (I6).
const GENERATIONS_PER_TERM: u64 = 1 << 20;

/// An ack sync from another region, with the local subscription that it is for.
pub(crate) struct RoutedSync<'a> {
    pub id: SubId,
    name: SubscriptionName,
    from: &'a RegionName,
    link: u64,
    sync: AckSync,
}

impl ReplicatedSubs {
    /// Records a tombstone for a subscription that is about to be deleted, if other regions may have it. Returns true if it did:
    /// the caller writes a checkpoint before it deletes the cursor, so a crash never leaves the deletion without the tombstone.
    pub(crate) fn record_deletion(
        &mut self,
        id: SubId,
        log: &mut TopicLog,
        subs: &Subscriptions,
        links: &Links,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(sub) = subs.by_id.get(&id) else { return false };
        if log.copy_role().is_some() {
            return sub.durability() == api::client::Durability::Durable
                && log.record_deleted_in_tenure(sub.name().as_str());
        }
        let was_replicated = sub.is_replicated() || subs.cursor_property(id, REPLICATED, log).is_some();
        let has_peers =
            subs.cursor_property(id, EPOCH_START, log).is_some() || !log.settings().remote_regions.is_empty();
        if was_replicated && has_peers {
            let of_term =
                first_generation_of_term(log, env).filter(|_| env.core.orders_progress(log.name().namespace()));
            let generation = epoch_start_of(id, log, subs).epoch.generation().max(of_term.unwrap_or(0)); // I6
            log.record_subscription_deleted(sub.name().as_str(), generation);
            // Otherwise a region learns of it only when it has new acknowledgements to send.
            let declined = ControlFrame::Declined { subscription: sub.name().to_string(), deleted: Some(generation) };
            for ((region, _), receiver) in links.incoming.iter() {
                send_sync_reply(env.out, region, receiver.link(), declined.encode());
            }
        }
        if let Some(replicated) = self.state.if_used() {
            replicated.deleted_in.remove(&id);
        }
        was_replicated && has_peers
    }

    /// Finds the subscription of an ack sync; `None` if the sync is declined or deferred.
    pub(crate) fn route_ack_sync<'a>(
        &mut self,
        from: &'a RegionName,
        link: u64,
        sync: AckSync,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> Option<RoutedSync<'a>> {
        let name = SubscriptionName::parse(&sync.subscription).ok()?;
        let generation = sync.epoch_state.epoch.generation();
        let declined = |deleted| ControlFrame::Declined { subscription: name.to_string(), deleted }.encode();
        let Some(id) = subs.by_name.get(&name).copied() else {
            if !subs.has_subscription(&name) {
                match log.state().tombstones.generation(name.as_str()).filter(|deleted| *deleted >= generation) {
                    Some(deleted) => {
                        send_sync_reply(env.out, from, link, declined(Some(deleted))); // I1
                        return None;
                    }
                    None => create_from_sync(&name, &sync, log, subs, env),
                }
            }
            self.wait_for_cursor(name, from, link, sync);
            return None;
        };
        let is_local_successor =
            !self.is_replicated(id) && generation < epoch_start_of(id, log, subs).epoch.generation();
        if is_local_successor || subs.cursor_property(id, REPLICATED, log) == Some("0") {
            send_sync_reply(env.out, from, link, declined(None)); // I1
            return None;
        }
        Some(RoutedSync { id, name, from, link, sync })
    }

    pub(crate) fn merge_ack_sync(
        &mut self,
        routed: RoutedSync<'_>,
        attempt: Attempt,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let RoutedSync { id, name, from, link, sync } = routed;
        if subs.by_id.get(&id).is_some_and(|sub| sub.reset.is_running()) {
            return self.wait_for_cursor(name, from, link, sync);
        }
        if env.core.directory.protected_primary(log.name().namespace()) == Some(from) {
            self.with_replica(id, log, subs, |replica, view| replica.adopt_base(&sync.epoch_state, view));
        }
        // I2: the epochs of two generations differ.
        match self.with_replica(id, log, subs, |replica, view| replica.handle_sync(&sync, view)) {
            Some(SyncAction::Reply(reply)) => {
                if reply.epoch == sync.epoch_state.epoch && (sync.up_to.is_some() || !sync.acked.is_empty()) {
                    record_confirmed(id, from, log, subs, env); // These acknowledgements must not move on to a later generation.
                }
                self.state.or_default().pending_replies.entry(id).or_default().push((from.clone(), link, reply));
            }
            // The cursor could not be reset; the region will resend.
            Some(SyncAction::Seek { .. }) if attempt == Attempt::Retry => (),
            Some(SyncAction::Seek { epoch_state, first }) => {
                self.follow_epoch(id, epoch_state, first, log, subs, env);
                self.wait_for_cursor(name, from, link, sync);
            }
            Some(SyncAction::InboxFull) | None => (),
        }
    }

    /// Resets the cursor to the start of another region's later epoch; `first` is the first entry of that epoch here.
    pub(super) fn follow_epoch(
        &mut self,
        id: SubId,
        mut epoch_state: EpochState,
        mut first: Option<Position>,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = subs.by_id.get(&id) else { return };
        let core = env.core;
        let namespace = log.name().namespace();
        let is_primary = core.primary_record(namespace).is_some() && core.consumer_routing(namespace) == Routing::Local;
        let is_recreation = epoch_state.epoch == Epoch::first_of(epoch_state.epoch.generation());
        let is_queue =
            is_queue_subscription(sub.name().as_str()) && core.directory.has_state_topic(Kind::Amqp, namespace);
        if is_recreation && is_primary && is_queue {
            return self.start_own_epoch(id, epoch_state.epoch, log, subs, env); // I4
        }
        if is_recreation && (is_primary || sub.is_active()) {
            let view = cursor_view(Some(sub.cursor()), log);
            let base = epoch_state.base.clone();
            epoch_state.limit_base(&log.state().origin_index.floors(view.mark_delete())); // I3
            if is_primary && epoch_state.base != base {
                epoch_state.epoch = epoch_state.epoch.after(core.options.region);
            }
            first = first_after(&epoch_state.base, &view);
        }
        let to = start_of_epoch(&epoch_state, first, log);
        self.store_epoch_start(id, &epoch_state.started_at(to, &log.state().origin_index), log, subs);
        subs.with_sub(id, log, env, |sub, sub_env| sub.begin_reset(to, None, MoveReply::Ignore, sub_env));
    }

    /// Starts an epoch after `previous` at the cursor's position, to which the other regions then move theirs.
    fn start_own_epoch(
        &mut self,
        id: SubId,
        previous: Epoch,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &TopicEnv<'_>,
    ) {
        let Some(sub) = subs.by_id.get(&id) else { return };
        let base = log.state().origin_index.floors(cursor_view(Some(sub.cursor()), log).mark_delete());
        let own = EpochState { epoch: previous.after(env.core.options.region), start: base.clone(), base };
        self.change_epoch_without_reset(id, &own, log, subs, env);
    }

    /// Starts an epoch of each MQTT shard's subscription, once for each failover to this region (I5).
    pub(crate) fn fence_service_acks(&mut self, log: &mut TopicLog, subs: &mut Subscriptions, env: &TopicEnv<'_>) {
        let Some(term) = env.core.mqtt_failover_term(log.name()).filter(|_| log.is_ready()) else { return };
        let is_stale =
            |id: &SubId| self.is_replicated(*id) && subs.cursor_property(*id, PRIMARY_TERM, log) != Some(&term);
        let stale: Vec<_> = subs.of_mqtt_shards().map(subscription::Subscription::id).filter(is_stale).collect();
        for id in stale {
            // The epoch of an earlier failover may still be on its way, and must not win.
            let current = epoch_start_of(id, log, subs).epoch;
            let of_term = u64::from(term.parse().unwrap_or(u16::MAX)) * SEEKS_PER_TERM;
            let lowest = Epoch { number: Epoch::first_of(current.generation()).number + of_term, ..current };
            self.start_own_epoch(id, current.max(lowest), log, subs, env);
            subs.edit_cursor_properties(id, MoveReply::Ignore, log, env, |all| {
                _ = all.insert(PRIMARY_TERM.to_owned(), term.clone())
            });
        }
    }

    fn change_epoch_without_reset(
        &mut self,
        id: SubId,
        epoch_state: &EpochState,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &TopicEnv<'_>,
    ) {
        subs.edit_cursor_properties(id, MoveReply::Ignore, log, env, |all| {
            all.insert(EPOCH_START.to_owned(), epoch_state.to_text());
        });
        self.state.or_default().resetting.insert(id);
        subs.active.insert(id);
    }

    /// Defers a region's latest ack sync until the cursor is ready; the region resends the earlier ones.
    fn wait_for_cursor(&mut self, name: SubscriptionName, from: &RegionName, link: u64, sync: AckSync) {
        if self.state.deferred.len() < WAITING_MAX {
            self.state.or_default().deferred.insert((name, from.clone()), (link, sync));
        }
    }

    /// A region has deleted a subscription of this name. If it never had this one, this one moves on to the next generation, with
    /// its cursor unchanged, and the region then accepts it.
    pub(crate) fn handle_remote_deletion(
        &mut self,
        id: SubId,
        from: &RegionName,
        deleted: u32,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let epoch_state = epoch_start_of(id, log, subs);
        let is_settled = self.is_replicated(id) && subs.by_id.get(&id).is_some_and(|sub| !sub.reset.is_running());
        if !is_settled || epoch_state.epoch.generation() > deleted {
            return;
        }
        let is_from_primary = env.core.directory.protected_primary(log.name().namespace()) == Some(from);
        let of_term = first_generation_of_term(log, env).filter(|_| is_from_primary);
        if of_term.is_some_and(|first| epoch_state.epoch.generation() < first && first <= deleted) {
            record_confirmed(id, from, log, subs, env); // I6
            self.state.or_default().deleted_in.entry(id).or_default().insert(from.clone());
        } else if is_unconfirmed(id, from, log, subs) || is_overruled(from, log, env) {
            let next = EpochState { epoch: Epoch::first_of(deleted.saturating_add(1)), ..epoch_state };
            self.change_epoch_without_reset(id, &next, log, subs, env);
        } else {
            self.state.or_default().deleted_in.entry(id).or_default().insert(from.clone());
        }
    }
}

pub(crate) fn epoch_start_of(id: SubId, log: &TopicLog, subs: &Subscriptions) -> EpochState {
    subs.cursor_property(id, EPOCH_START, log).and_then(EpochState::parse).unwrap_or_default()
}

/// The mark-delete at which an epoch starts here. One that starts before every entry includes the compacted log.
fn start_of_epoch(epoch: &EpochState, first: Option<Position>, log: &TopicLog) -> Position {
    let is_earliest = epoch.base.is_empty() && log.compacted().horizon().is_some();
    if is_earliest { Position::EARLIEST } else { mark_delete_before(first, log) }
}

/// Creates a subscription that so far exists only in another region.
pub(super) fn create_from_sync(
    name: &SubscriptionName,
    sync: &AckSync,
    log: &mut TopicLog,
    subs: &mut Subscriptions,
    env: &mut TopicEnv<'_>,
) {
    let to = start_of_epoch(&sync.epoch_state, first_after(&sync.epoch_state.base, &cursor_view(None, log)), log);
    let epoch_state = sync.epoch_state.clone().started_at(to, &log.state().origin_index);
    let mut properties = BTreeMap::from([(EPOCH_START.to_owned(), epoch_state.to_text())]);
    mark_replicated(&mut properties);
    subs.create_subscription(name.clone(), StartAt::After(to), properties, CreationWaiter::Internal, log, env);
}

/// `None` unless the primary region has taken over in a failover.
fn first_generation_of_term(log: &TopicLog, env: &TopicEnv<'_>) -> Option<u32> {
    let record = env.core.primary_record(log.name().namespace()).filter(|record| record.failed_over)?;
    u32::try_from(record.term.saturating_mul(GENERATIONS_PER_TERM)).ok()
}

/// Whether this is the primary of a protected namespace, which keeps what a standby or a deposed primary has deleted.
fn is_overruled(from: &RegionName, log: &TopicLog, env: &TopicEnv<'_>) -> bool {
    let namespace = log.name().namespace();
    env.core.orders_progress(namespace)
        && env.core.primary_record(namespace).is_some_and(|record| !record.is_followed(from, env.now.wall_ms))
}

fn is_unconfirmed(id: SubId, region: &RegionName, log: &TopicLog, subs: &Subscriptions) -> bool {
    subs.cursor_property(id, UNCONFIRMED, log).is_some_and(|list| list.split(',').any(|name| name == region.as_str()))
}

/// A region has this subscription: if it reports a deletion later, it has deleted this one.
pub(crate) fn record_confirmed(
    id: SubId,
    region: &RegionName,
    log: &mut TopicLog,
    subs: &Subscriptions,
    env: &mut TopicEnv<'_>,
) {
    if is_unconfirmed(id, region, log, subs) {
        subs.edit_cursor_properties(id, MoveReply::Ignore, log, env, |properties| {
            let list = properties.remove(UNCONFIRMED).unwrap_or_default();
            set_unconfirmed(properties, list.split(',').filter(|name| *name != region.as_str()));
        });
    }
}
