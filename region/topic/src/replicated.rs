//! Replicated subscriptions: acknowledgements in one region apply in all others.
//!
//! Connects this topic's cursors, the ack merging state machines (`cursors`) and the topic's links. Ack sync messages travel on
//! the topic's link to a region and end with it. So do reports of where a region stored replicated entries, which are sent even
//! without replicated subscriptions to translate message ids (`foreign_ids`). A cursor property says whether a subscription is
//! replicated; without it, the policies decide.
//!
//! **Invariants**
//! - I1  acks from another region are applied before the entries that came with them are delivered.
//! - I2  an ack sync is confirmed only once it is durable here, because the sender may then forget those origin positions.
//! - I3  acknowledgements that were stored when a link opened reach the other region before their entries (`ack_barrier`).
//!
//! **Out of scope**  Cursor operations (`subscription::merge`), origin positions (`cursors::OriginIndex`), creation and deletion
//! (`lifecycle`, `forward`).

mod ack_barrier;
mod forward;
mod lifecycle;
mod responses;
mod sequence_query;
mod suspended;
pub mod tombstones;
mod view;

use crate::links::send;
use crate::subscribe::SubscribeSpec;
use crate::{Topic, TopicEnv};
use ack_barrier::AckBarriers;
use api::client::Durability;
use api::io::BrokerEffect;
use api::properties::{EPOCH_START, REPLICATED};
use base::{Mono, Position, RegionName, SubscriptionName, earliest};
use bytes::Bytes;
use context::outbox::Outbox;
use cursors::{
    AckSync, AckSyncReply, AckedSet, ControlFrame, EpochState, Forwarder, OriginIndex, PositionSender,
    ReplicatedCursor, is_position_frame,
};
use managed::{Cursor, CursorId};
use std::collections::{BTreeMap, BTreeSet};
use subscription::MoveReply;
use subscription::env::SubId;
use view::LocalCursor;
use wire::region::RegionFrame;

/// Maximum deferred ack syncs per topic.
pub const WAITING_MAX: usize = 1_000;

/// Ack syncs for subscriptions whose cursor is being created or reset.
type DeferredSyncs = BTreeMap<(SubscriptionName, RegionName), (u64, AckSync)>;

/// Whether a frame was already deferred for its cursor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attempt {
    First,
    Retry,
}

/// Replication state of all subscriptions of a topic.
#[derive(Default)]
pub struct ReplicatedSubs {
    pub(super) id_claims: super::id_claims::IdClaims,
    by_sub: BTreeMap<SubId, ReplicatedCursor<RegionName>>,
    /// Subscriptions that may have work to do. The others cost nothing per input.
    pub active: BTreeSet<SubId>,
    suspended: suspended::Suspended,
    /// The link number of each region with an open link.
    links: BTreeMap<RegionName, u64>,
    position_sync: BTreeMap<RegionName, PositionSender>,
    deferred: DeferredSyncs,
    /// Subscriptions whose cursors are being reset.
    resetting: BTreeSet<SubId>,
    /// Replies that wait until the merged acks are durable.
    pending_replies: BTreeMap<SubId, Vec<(RegionName, u64, AckSyncReply)>>,
    /// The regions that have deleted a subscription which exists here. They report it again on every new link.
    pub(super) deleted_in: BTreeMap<SubId, BTreeSet<RegionName>>,
    barriers: AckBarriers,
    forwarder: Forwarder<SubscribeSpec>,
    pub(crate) sequence_queries: sequence_query::SequenceQueries,
}

impl ReplicatedSubs {
    pub(crate) fn next_deadline(&self, names: &OriginIndex) -> Option<Mono> {
        let placing = self.position_sync.values().filter_map(|placing| placing.next_deadline(names)).min();
        let own = earliest(placing, earliest(self.forwarder.next_deadline(), self.sequence_queries.next_deadline()));
        let active = self.active.iter().filter_map(|id| self.by_sub.get(id)?.next_deadline()).min();
        earliest(own, earliest(active, self.suspended.next_deadline()))
    }
}

pub fn send_sync(out: &mut Outbox, to: &RegionName, link: u64, payload: Vec<u8>) {
    send(out, to, RegionFrame::AckSync { link, payload: payload.into() });
}

pub fn send_sync_reply(out: &mut Outbox, to: &RegionName, link: u64, payload: Vec<u8>) {
    send(out, to, RegionFrame::AckSyncReply { link, payload: payload.into() });
}

impl Topic {
    fn cursor_view(&self, cursor: Option<CursorId>) -> LocalCursor<'_> {
        let cursor = cursor.and_then(|id| self.ledger.cursor(id));
        LocalCursor { ledger: &self.ledger, names: &self.log.origin_index, cursor }
    }

    /// Runs `act` on a subscription's replication state and a view of its cursor.
    fn with_shared<R>(
        &mut self,
        id: SubId,
        act: impl FnOnce(&mut ReplicatedCursor<RegionName>, &LocalCursor<'_>) -> R,
    ) -> Option<R> {
        let cursor = self.ledger.cursor(self.subs.by_id.get(&id)?.cursor());
        let view = LocalCursor { ledger: &self.ledger, names: &self.log.origin_index, cursor };
        let ReplicatedSubs { by_sub, active, .. } = self.replicated.if_used()?;
        let shared = by_sub.get_mut(&id)?;
        active.insert(id);
        Some(act(shared, &view))
    }

    /// Read-only variant of `with_shared`.
    pub(super) fn inspect_shared<R>(
        &self,
        id: SubId,
        see: impl FnOnce(&ReplicatedCursor<RegionName>, &LocalCursor<'_>) -> R,
    ) -> Option<R> {
        let cursor = self.ledger.cursor(self.subs.by_id.get(&id)?.cursor());
        let view = LocalCursor { ledger: &self.ledger, names: &self.log.origin_index, cursor };
        Some(see(self.replicated.by_sub.get(&id)?, &view))
    }

    pub(super) fn is_shared(&self, id: SubId) -> bool {
        self.replicated.by_sub.contains_key(&id)
    }

    /// The sorted names of the replicated subscriptions.
    pub(super) fn replicated_names(&self) -> Vec<String> {
        let all = self.subs.by_name.iter().filter(|(_, id)| self.is_shared(**id));
        let mut names: Vec<String> = all.map(|(name, _)| name.to_string()).collect();
        names.sort_unstable();
        names
    }

    fn property(&self, id: SubId, name: &str) -> Option<&str> {
        let cursor = self.ledger.cursor(self.subs.by_id.get(&id)?.cursor())?;
        cursor.properties().get(name).map(String::as_str)
    }

    // ---- enabling and disabling ----

    /// Called when the topic was opened or its policies changed.
    pub(crate) fn refresh_all_replicated(&mut self, env: &TopicEnv<'_>) {
        let subs: Vec<SubId> = self.subs.by_id.keys().copied().collect();
        subs.into_iter().for_each(|id| self.refresh_replicated(id, env));
        let Some(replicated) = self.replicated.if_used() else { return };
        replicated.by_sub.retain(|id, _| self.subs.by_id.contains_key(id));
    }

    /// Starts or stops replicating a subscription, according to its cursor and the policies.
    pub(crate) fn refresh_replicated(&mut self, id: SubId, env: &TopicEnv<'_>) {
        let policy = self.settings.policies.replicate_subscription_state == Some(true);
        let wanted = self.property(id, REPLICATED).map_or(policy, |payload| payload == "1");
        let durable = self.subs.by_id.get(&id).is_some_and(|sub| sub.durability() == Durability::Durable);
        let wanted = wanted && durable && self.name.is_persistent();
        let Some(sub) = self.subs.by_id.get_mut(&id) else { return };
        sub.set_replicated(wanted, &self.ledger);
        self.subs.index.changed.push(id);
        let was = self.replicated.by_sub.contains_key(&id);
        if was && !wanted {
            self.replicated.by_sub.remove(&id);
        } else if wanted && !was {
            if sub.is_active() {
                self.replicated.id_claims.record_replicated(id);
            }
            let cursor = sub.cursor();
            let standing = self.epoch_start_of(id);
            let mut shared = ReplicatedCursor::new(env.core.options.region, standing, &self.cursor_view(Some(cursor)));
            self.replicated.links.keys().for_each(|region| shared.link_up(env.now.mono, region.clone()));
            self.replicated.by_sub.insert(id, shared);
            self.replicated.active.insert(id);
        }
    }

    /// Enables or disables replication of a subscription. The reply is sent once that is durable.
    pub(crate) fn set_replicated(&mut self, id: SubId, on: bool, reply: MoveReply, env: &mut TopicEnv<'_>) {
        let mut changes = BTreeMap::from([(REPLICATED.to_owned(), if on { "1" } else { "0" }.to_owned())]);
        if on && !self.is_shared(id) && self.property(id, REPLICATED).is_none() {
            self.mark_unconfirmed(&mut changes);
        }
        self.edit_cursor_properties(id, reply, env, |properties| properties.extend(changes));
        self.refresh_replicated(id, env);
        self.apply_primary(env);
    }

    /// Enables replication of a durable subscription at a client's request.
    pub(crate) fn request_replication(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let durable = self.subs.by_id.get(&id).is_some_and(|sub| sub.durability() == Durability::Durable);
        if durable && self.property(id, REPLICATED) != Some("1") {
            self.set_replicated(id, true, MoveReply::Ignore, env);
        }
    }

    // ---- seeks and resets ----

    /// Records a local seek or reset, which other regions follow if the subscription is replicated.
    pub(crate) fn record_reset(&mut self, id: SubId, to: Position) {
        let names = &self.log.origin_index;
        if let Some(standing) = self.replicated.by_sub.get(&id).map(|shared| shared.state_after_seek(to, names)) {
            self.store_epoch_start(id, &standing);
        }
    }

    fn store_epoch_start(&mut self, id: SubId, standing: &EpochState) {
        let Some(sub) = self.subs.by_id.get_mut(&id).filter(|sub| !sub.is_resetting()) else { return };
        let mut properties = self.ledger.cursor(sub.cursor()).map(Cursor::properties).cloned().unwrap_or_default();
        properties.insert(EPOCH_START.to_owned(), standing.to_text());
        sub.set_reset_properties(properties);
        self.replicated.resetting.insert(id);
    }

    /// The mark-delete position that skips the entries before the epoch's base, as exactly as one position can.
    fn mark_delete_before(&self, first: Option<Position>) -> Position {
        let mark = first.map_or_else(|| self.ledger.last_confirmed(), |first| self.ledger.previous_position(first));
        self.ledger.clamp_mark_delete(mark)
    }

    // ---- receiving ----

    /// Handles a sync frame (acks, positions, id claims or control requests) on another region's link to this topic.
    pub fn handle_sync(&mut self, from: &RegionName, link: u64, payload: &Bytes, env: &mut TopicEnv<'_>) {
        if !self.is_ready() {
            return;
        }
        let Some(receiver) = self.links.incoming_key(from, link).and_then(|key| self.links.incoming.get_mut(&key))
        else {
            return self.reject_attempt(from, link, env);
        };
        receiver.mark_used();
        if let Ok(announcement) = cursors::Announcement::decode(payload) {
            return self.handle_id_claim(from, link, announcement, env);
        }
        match ControlFrame::decode(payload) {
            Ok(ControlFrame::Create { request, subscription }) => {
                return self.handle_create_request((from, link), request, subscription, env);
            }
            Ok(ControlFrame::GetSequence { request, producer }) => {
                return sequence_query::handle_request(self, (from, link), request, &producer, env);
            }
            _ => (),
        }
        if is_position_frame(payload) {
            return self.handle_remote_positions(from, link, payload, env);
        }
        match AckSync::decode(payload) {
            Ok(sync) => self.apply_ack_sync(from, link, sync, Attempt::First, env),
            Err(error) => {
                let text = format!(
                    "acknowledgements from region {from} for a subscription of {} cannot be read: {error}",
                    self.name
                );
                env.out.effect(BrokerEffect::Alarm { text });
            }
        }
    }

    /// Resends all acks after a region disconnected, because only some regions may have received its last ones.
    pub(crate) fn resync_acks(&mut self, gone: &RegionName, now: Mono) {
        let Some(ReplicatedSubs { links, by_sub, active, .. }) = self.replicated.if_used() else { return };
        active.extend(by_sub.keys());
        for region in links.keys().filter(|region| *region != gone) {
            by_sub.values_mut().for_each(|shared| shared.link_up(now, region.clone()));
        }
    }

    fn report_positions(&mut self, env: &mut TopicEnv<'_>) {
        let replicated = &mut *self.replicated;
        for (region, placing) in &mut replicated.position_sync {
            if let (Some(placed), Some(link)) =
                (placing.step(env.now.mono, &self.log.origin_index), replicated.links.get(region).copied())
            {
                let frame = RegionFrame::AckSync { link, payload: placed.encode().into() };
                env.out.effect(BrokerEffect::Region { to: region.clone(), group: link::link_number(link), frame });
            }
        }
    }

    // ---- after every input ----

    /// Applies received acks and sends new ones. True if the log has effects to settle as a result.
    pub(crate) fn settle_replicated(&mut self, env: &mut TopicEnv<'_>) -> bool {
        let alone = self.links.out.is_empty() && self.replicated.links.is_empty();
        let is_idle = self.replicated.deferred.is_empty() && self.replicated.suspended.next_deadline().is_none();
        if alone && self.replicated.by_sub.is_empty() && is_idle {
            self.settle_forwarded(env);
            return !self.ledger_fx.is_empty();
        }
        self.refresh_open_links(env);
        self.report_positions(env);
        self.settle_forwarded(env);
        let incoming = &self.links;
        self.replicated.deferred.retain(|(_, from), (link, _)| incoming.is_receiving(from, *link));
        let ready = |name: &SubscriptionName| {
            let id = self.subs.by_name.get(name)?;
            Some(!self.subs.by_id.get(id)?.is_resetting())
        };
        let found: Vec<_> =
            self.replicated.deferred.keys().filter(|(name, _)| ready(name) == Some(true)).cloned().collect();
        self.settle_each(env);
        if !found.is_empty() {
            for key in found {
                if let Some((link, sync)) = self.replicated.deferred.remove(&key) {
                    self.apply_ack_sync(&key.1, link, sync, Attempt::Retry, env);
                }
            }
            self.settle_each(env);
        }
        !self.ledger_fx.is_empty()
    }

    /// Updates the set of open links.
    fn refresh_open_links(&mut self, env: &TopicEnv<'_>) {
        let open = |region: &RegionName| self.links.out.get(region)?.sender.as_ref()?.streaming_link();
        let regions = self.links.out.keys().chain(self.replicated.links.keys());
        let changed = regions.filter(|region| open(region) != self.replicated.links.get(*region).copied());
        let changed: Vec<(RegionName, Option<u64>)> = changed.map(|region| (region.clone(), open(region))).collect();
        for (region, open_link) in changed {
            let ahead = self.acked_ahead_of(&region);
            self.replicated.barriers.raise(env.now.mono, &region, ahead); // I3
            self.replicated.forwarder.resend(env.now.mono);
            let ReplicatedSubs { by_sub, active, .. } = &mut *self.replicated;
            active.extend(by_sub.keys());
            let shared = by_sub.values_mut();
            match open_link {
                Some(link) => {
                    shared.for_each(|shared| shared.link_up(env.now.mono, region.clone()));
                    self.replicated.position_sync.insert(region.clone(), PositionSender::default());
                    self.replicated.links.insert(region, link);
                }
                None => {
                    shared.for_each(|shared| shared.link_down(&region));
                    self.replicated.position_sync.remove(&region);
                    self.replicated.links.remove(&region);
                }
            }
        }
    }

    /// Sends the replies whose acks have become durable (I2).
    fn send_pending_replies(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        if !self.replicated.pending_replies.contains_key(&id)
            || self.subs.by_id.get(&id).is_none_or(|sub| !sub.merger.is_merged())
        {
            return;
        }
        for (to, link, reply) in self.replicated.pending_replies.remove(&id).unwrap_or_default() {
            send_sync_reply(env.out, &to, link, reply.encode());
        }
    }

    /// Number of replicated subscriptions with acks that `region` lacks.
    pub(crate) fn unsynced_to(&self, region: &RegionName) -> u64 {
        let has_new_acks = |id| self.subs.by_id.get(id).is_some_and(|sub| sub.merger.has_new_acks());
        let all = self.replicated.by_sub.iter();
        all.filter(|(id, shared)| has_new_acks(id) || !shared.is_confirmed_by(region)).count() as u64
    }

    /// Drops the origin positions of trimmed entries, once all other regions have their acks.
    pub(crate) fn trim_origin_index(&mut self) {
        if !self.is_ready() {
            return; // Which subscriptions are replicated is not known yet.
        }
        let wanted = |region: &&RegionName| !self.links.declined.contains(region);
        let regions: Vec<&RegionName> = self.settings.remote_regions.iter().filter(wanted).collect();
        let is_synced = |id| self.subs.by_id.get(id).is_none_or(|sub| !sub.merger.has_new_acks());
        let mut all = self.replicated.by_sub.iter();
        if all.all(|(id, shared)| is_synced(id) && regions.iter().all(|region| shared.is_confirmed_by(region))) {
            self.log.origin_index.trim(self.ledger.first_position());
        }
    }

    fn settle_each(&mut self, env: &mut TopicEnv<'_>) {
        let ReplicatedSubs { suspended, active, .. } = &mut *self.replicated;
        suspended.resume(env.now.mono, self.ledger.last_confirmed(), active);
        for id in active.iter().copied().collect::<Vec<_>>() {
            let is_caught_up = self.settle_one(id, env);
            let ReplicatedSubs { by_sub, suspended, .. } = &mut *self.replicated;
            let shared = by_sub.get(&id).filter(|_| self.subs.by_id.get(&id).is_some_and(|sub| !sub.is_resetting()));
            let has_pending = shared.is_some_and(ReplicatedCursor::has_pending_acks);
            suspended.set(id, shared.and_then(ReplicatedCursor::next_deadline), has_pending);
            if is_caught_up || !has_pending {
                self.replicated.active.remove(&id); // `with_sub` and `with_shared` reactivate it.
            }
        }
    }

    /// True if all received acks for entries in the log are applied.
    fn settle_one(&mut self, id: SubId, env: &mut TopicEnv<'_>) -> bool {
        let Some(sub) = self.subs.by_id.get_mut(&id) else {
            self.replicated.by_sub.remove(&id);
            self.replicated.pending_replies.remove(&id);
            return true;
        };
        if sub.is_resetting() {
            return false;
        }
        let now = env.now.mono;
        let (new_acks, can_merge) = (sub.take_new_acks(&self.ledger), sub.can_merge(now));
        let moved = self.replicated.resetting.remove(&id);
        let kept = moved.then(|| self.epoch_start_of(id));
        let ready = self.with_shared(id, |shared, view| {
            if let Some(kept) = kept.filter(|kept| kept != shared.epoch_state()) {
                shared.start_epoch(now, kept, view);
            }
            if let Some(new_acks) = new_acks {
                shared.add(now, &new_acks, view.names);
            }
            if can_merge { shared.take_ready(view) } else { AckedSet::default() }
        });
        let retry = self.subs.by_id.get(&id).and_then(|sub| sub.merger.next_deadline()).is_some_and(|at| at <= now);
        let mut is_behind = !can_merge;
        if let Some(ready) = ready.filter(|ready| !ready.is_empty() || retry) {
            let later = self.with_sub(id, env, |sub, sub_env| sub.merge(ready, sub_env)).unwrap_or_default(); // I1
            is_behind = !later.is_empty();
            if is_behind {
                self.with_shared(id, |shared, view| shared.put_back(&later, view.names));
            }
        }
        let has_pending = self.replicated.by_sub.get(&id).is_some_and(ReplicatedCursor::has_pending_acks);
        let last = self.ledger.last_confirmed();
        let is_released =
            self.subs.by_id.get_mut(&id).is_some_and(|sub| sub.merger.limit_dispatch(has_pending, is_behind, last));
        if is_released && !self.log_grew {
            self.with_sub(id, env, |sub, sub_env| sub.wake(sub_env));
        }
        self.send_pending_replies(id, env);
        self.send_acks(id, env);
        !is_behind
    }

    /// Sends new acks to other regions if they are due.
    fn send_acks(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let now = env.now.mono;
        let due = self.replicated.by_sub.get(&id).and_then(ReplicatedCursor::next_deadline).is_some_and(|at| at <= now);
        let Some(name) = self.subs.by_id.get(&id).filter(|_| due).map(|sub| sub.name().to_string()) else { return };
        let payload = self.with_shared(id, |shared, view| shared.poll(now, &name, view)).unwrap_or_default();
        for (region, sync) in payload {
            if let Some(link) = self.replicated.links.get(&region).copied() {
                send_sync(env.out, &region, link, sync.encode());
            }
        }
    }
}
