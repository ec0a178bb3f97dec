//! Message id generations of durable subscriptions, which keep a consumer's ids increasing across regions (ADR 0023).
//!
//! The topic's record holds the highest range of ids that any region has claimed. A region claims its next range when a consumer
//! joins that may come from another region, and announces the claim on the topic's links.
//!
//! **Invariants**
//! - I1  a generation above 0 is stored before any message is delivered in it.
//! - I2  the generation never changes under a connected consumer. It may have discarded messages, and its next cumulative
//!   acknowledgement would cover them.
//! - I3  a claim is sent on a link before the acknowledgements of messages that were delivered under it.
//!
//! **Out of scope**  The encoding and the order of claims (`link::cursors::IdClaim`), ids that clients send (`foreign_ids`).
//!
//! **Tests**  `region/broker/src/topic_tests/message_ids.rs`

use crate::TopicEnv;
use crate::log::requests::Requester;
use crate::log::{TopicLog, imported};
use crate::replication::links::Links;
use crate::replication::replicated::ReplicatedSubs;
use crate::subscriptions::Subscriptions;
use api::admin_command::StartAt;
use api::client::{Durability, SubType};
use api::properties::FOLLOWS_CLAIM;
use base::{Mono, RegionId, RegionName, Tenure};
use link::cursors::{Announcement, Announcer, IdClaim, IdRange};
use managed::Cursor;
use std::collections::BTreeMap;
use subscription::Subscription;
use subscription::env::SubId;

/// In-memory state that accompanies the claim in the topic's record.
#[derive(Debug, Default)]
pub(crate) struct IdClaims {
    /// The change of the record that holds the latest claim, until it is stored.
    unstored: Option<u64>,
    /// Subscriptions that wait for that.
    waiting: Vec<SubId>,
    /// For each region with an open link: the link's number and the announcement on it.
    announcers: BTreeMap<RegionName, (u64, Announcer)>,
    /// Subscriptions that became replicated while consumers were connected.
    unclaimed: Vec<SubId>,
}

impl IdClaims {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.announcers.values().filter_map(|(_, announcer)| announcer.next_deadline()).min()
    }

    pub(crate) fn record_replicated(&mut self, id: SubId) {
        self.unclaimed.push(id);
    }
}

impl ReplicatedSubs {
    /// A reader starts, or a consumer seeks, at `start`: the ids that follow are to be above its id (I3). False when it has no valid id.
    pub(crate) fn continue_ids_above(
        &mut self,
        id: SubId,
        start: StartAt,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let (StartAt::Position(start_id) | StartAt::After(start_id)) = start else { return false };
        let (Some(range), Some(sub)) = (IdRange::of(start_id), subs.by_id.get_mut(&id)) else { return false };
        let (_, position) = link::cursors::decode_id(start_id);
        let Some((region, plain_from)) = id_space(log) else { return false };
        if plain_from.is_some_and(|tenure| position.ledger.tenure() >= tenure) {
            return false;
        }
        let is_original = range.region == region && imported::is_original_id(position, log);
        let range = IdRange { generation: range.generation + u32::from(is_original), ..range };
        if sub.durability() == Durability::NonDurable {
            // A reader names its last id whenever it reconnects, so nothing needs to be stored.
            sub.ids.or_default().generation = range.continued_in(region).generation;
            sub.ids.or_default().plain_from = plain_from;
            return true;
        }
        range <= IdRange { generation: sub.ids.generation, region } || self.claim_ids_above(id, range, log, subs, env)
    }

    fn store_id_claim(&mut self, claim: IdClaim, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        if claim == log.id_claim() {
            return;
        }
        let change = log.update_record(env, |record| record.id_claim = Some(Box::new(claim)));
        self.state.or_default().id_claims.unstored = Some(change);
    }

    /// A consumer of this type is about to join.
    pub(crate) fn claim_ids_for(
        &mut self,
        id: SubId,
        kind: SubType,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(sub) = subs.by_id.get(&id) else { return };
        // Beside connected consumers, only a Failover consumer can become the one that acknowledges cumulatively.
        let may_take_over = !sub.is_active() || kind == SubType::Failover && sub.kind() == Some(kind);
        if may_take_over && follows_claim(sub, kind, log) {
            self.claim_ids(id, log, subs, env);
        }
    }

    fn claim_ids(&mut self, id: SubId, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        let Some((region, plain_from)) = id_space(log) else { return };
        // No move changes the ids of an exact copy.
        let record = env.core.directory.primary(log.name().namespace()).filter(|_| log.copy_role().is_none());
        let claim = log.id_claim().taken_by(region, record.map_or(0, |record| record.term));
        self.store_id_claim(claim, log, env);
        // Such a subscription has had this region's own IDs, which may be above the range of the region whose log has been copied.
        let is_of_former_replica =
            region != env.core.options.region && subs.by_id.get(&id).is_some_and(|sub| !sub.is_replicated());
        let generation = claim.range.generation + u32::from(is_of_former_replica);
        let is_stored = self.state.id_claims.unstored.is_none();
        if subs.by_id.get(&id).is_none_or(|sub| sub.ids.generation == generation) {
            return;
        }
        if !is_stored {
            self.state.or_default().id_claims.waiting.push(id);
        }
        subs.with_sub(id, log, env, |sub, sub_env| {
            sub.disconnect_all(sub_env); // I2
            sub.ids.or_default().generation = generation;
            sub.ids.or_default().plain_from = plain_from;
            sub.wait_for_ids(!is_stored, sub_env); // I1
        });
    }

    /// A client seeks a durable subscription to an id above those that it delivers: from now on they are to be above that id. False
    /// when no region can have given out that id.
    fn claim_ids_above(
        &mut self,
        id: SubId,
        range: IdRange,
        log: &mut TopicLog,
        subs: &Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let cursor = subs.by_id.get(&id).map(Subscription::cursor);
        let (Some(claim), Some(cursor)) = (log.id_claim().covering(range), cursor) else { return false };
        self.store_id_claim(claim, log, env);
        let mut properties = log.ledger().cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        if properties.insert(FOLLOWS_CLAIM.to_owned(), "1".to_owned()).is_none() {
            log.set_cursor_properties(Requester::Log, env.now, cursor, properties);
        }
        true
    }

    /// The record is stored up to this change (I1).
    pub(crate) fn handle_id_claim_stored(
        &mut self,
        change: u64,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if self.state.id_claims.unstored.is_none_or(|unstored| unstored > change) {
            return;
        }
        self.state.or_default().id_claims.unstored = None;
        for id in std::mem::take(&mut self.state.or_default().id_claims.waiting) {
            subs.with_sub(id, log, env, |sub, sub_env| sub.wait_for_ids(false, sub_env));
        }
    }

    /// Runs after every input, before acknowledgements are sent to other regions (I3).
    pub(crate) fn settle_id_claims(
        &mut self,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        links: &Links,
        env: &mut TopicEnv<'_>,
    ) {
        for id in self.state.if_used().map(|used| std::mem::take(&mut used.id_claims.unclaimed)).unwrap_or_default() {
            let sub = subs.by_id.get(&id);
            if sub.is_some_and(|sub| sub.kind().is_some_and(|kind| follows_claim(sub, kind, log))) {
                self.claim_ids(id, log, subs, env);
            }
        }
        let Some(claim) = log.record().id_claim.as_deref().copied() else { return };
        let open = |region: &RegionName| links.out.get(region)?.sender.as_ref()?.streaming_link();
        let announcers = &mut self.state.or_default().id_claims.announcers;
        announcers.retain(|region, (link, _)| open(region) == Some(*link));
        for (region, link) in links.out.keys().filter_map(|region| Some((region, open(region)?))) {
            let (_, announcer) = announcers.entry(region.clone()).or_insert_with(|| (link, Announcer::default()));
            if let Some(announcement) = announcer.step(env.now.mono, claim) {
                super::send_sync(env.out, region, link, announcement.encode());
            }
        }
    }

    /// Another region announces a claim. If that was delayed, consumers that have joined meanwhile may be discarding everything:
    /// they are disconnected, and get a higher range when they return.
    pub(crate) fn handle_id_claim(
        &mut self,
        from: &RegionName,
        link: u64,
        frame: Announcement,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        let is_higher = frame.claim.range > log.id_claim().range;
        self.store_id_claim(log.id_claim().merged(frame.claim), log, env);
        super::send_sync_reply(env.out, from, link, frame.encode());
        if !is_higher || !frame.is_delayed {
            return;
        }
        let is_affected = |sub: &Subscription| {
            sub.is_replicated()
                && !sub.is_paused()
                && matches!(sub.kind(), Some(SubType::Exclusive | SubType::Failover))
        };
        let ids: Vec<SubId> = subs.connected().filter(|sub| is_affected(sub)).map(Subscription::id).collect();
        for id in ids {
            subs.with_sub(id, log, env, |sub, sub_env| sub.disconnect_all(sub_env));
        }
    }

    /// Another region confirms a claim.
    pub(crate) fn handle_id_claim_confirmed(&mut self, from: &RegionName, response: Announcement) {
        if let Some((_, announcer)) = self.state.if_used().and_then(|used| used.id_claims.announcers.get_mut(from)) {
            announcer.handle_response(response);
        }
    }
}

/// The region whose positions get a generation, and the tenure from which they do not. `None` if no position does.
fn id_space(log: &TopicLog) -> Option<(RegionId, Option<Tenure>)> {
    match log.copy_role() {
        Some(_) => log.last_conversion().map(|conversion| (conversion.region(), Some(conversion.tenure.next()))),
        None => Some((log.state().origin_index.own(), None)),
    }
}

/// Only Exclusive and Failover consumers acknowledge cumulatively; the others keep plain ids unless a seek needs more.
fn follows_claim(sub: &Subscription, kind: SubType, log: &TopicLog) -> bool {
    let is_marked = |cursor: &Cursor| cursor.properties().contains_key(FOLLOWS_CLAIM);
    let is_durable = sub.durability() == Durability::Durable;
    let has_moved = sub.is_replicated() || is_durable && log.last_conversion().is_some();
    has_moved && matches!(kind, SubType::Exclusive | SubType::Failover)
        || is_durable && log.ledger().cursor(sub.cursor()).is_some_and(is_marked)
}
