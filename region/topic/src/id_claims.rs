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
//! **Out of scope**  The encoding and the order of claims (`cursors::IdClaim`), ids that clients send (`foreign_ids`).
//!
//! **Tests**  `tests/message_ids.rs`

use crate::{Topic, TopicEnv};
use api::client::{Durability, SubType};
use api::io::BrokerEffect;
use api::properties::FOLLOWS_CLAIM;
use base::{Mono, RegionName};
use cursors::{Announcement, Announcer, IdClaim, IdRange};
use managed::Cursor;
use std::collections::BTreeMap;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};
use wire::region::RegionFrame;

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

impl Topic {
    fn id_claim(&self) -> IdClaim {
        self.record.value.id_claim.as_deref().copied().unwrap_or_default()
    }

    fn store_id_claim(&mut self, claim: IdClaim, env: &mut TopicEnv<'_>) {
        if claim == self.id_claim() {
            return;
        }
        self.record.value.id_claim = Some(Box::new(claim));
        let (change, request) = self.record.changed();
        if let Some((id, request)) = request {
            env.out.effect(BrokerEffect::Meta { id, request });
        }
        self.replicated.id_claims.unstored = Some(change);
    }

    /// Only Exclusive and Failover consumers acknowledge cumulatively; the others keep plain ids unless a seek needs more.
    fn follows_claim(&self, sub: &Subscription, kind: SubType) -> bool {
        let is_marked = |cursor: &Cursor| cursor.properties().contains_key(FOLLOWS_CLAIM);
        sub.is_replicated() && matches!(kind, SubType::Exclusive | SubType::Failover)
            || sub.durability() == Durability::Durable && self.ledger.cursor(sub.cursor()).is_some_and(is_marked)
    }

    /// A consumer of this type is about to join.
    pub(super) fn claim_ids_for(&mut self, id: SubId, kind: SubType, env: &mut TopicEnv<'_>) {
        let Some(sub) = self.subs.by_id.get(&id) else { return };
        // Beside connected consumers, only a Failover consumer can become the one that acknowledges cumulatively.
        let may_take_over = !sub.is_active() || kind == SubType::Failover && sub.kind() == Some(kind);
        if may_take_over && self.follows_claim(sub, kind) {
            self.claim_ids(id, env);
        }
    }

    fn claim_ids(&mut self, id: SubId, env: &mut TopicEnv<'_>) {
        let term = env.core.directory.primary(self.name.namespace()).map_or(0, |home| home.term);
        let claim = self.id_claim().taken_by(env.core.options.region, term);
        self.store_id_claim(claim, env);
        let (generation, is_stored) = (claim.range.generation, self.replicated.id_claims.unstored.is_none());
        if self.subs.by_id.get(&id).is_none_or(|sub| sub.ids().generation == generation) {
            return;
        }
        if !is_stored {
            self.replicated.id_claims.waiting.push(id);
        }
        self.with_sub(id, env, |sub, sub_env| {
            sub.disconnect_all(sub_env); // I2
            sub.ids_mut().generation = generation;
            sub.wait_for_ids(!is_stored, sub_env); // I1
        });
    }

    /// A client seeks a durable subscription to an id above those that it delivers: from now on they are to be above that id. False
    /// when no region can have given out that id.
    pub(super) fn claim_ids_above(&mut self, id: SubId, range: IdRange, env: &mut TopicEnv<'_>) -> bool {
        let cursor = self.subs.by_id.get(&id).map(Subscription::cursor);
        let (Some(claim), Some(cursor)) = (self.id_claim().covering(range), cursor) else { return false };
        self.store_id_claim(claim, env);
        let mut properties = self.ledger.cursor(cursor).map(Cursor::properties).cloned().unwrap_or_default();
        if properties.insert(FOLLOWS_CLAIM.to_owned(), "1".to_owned()).is_none() {
            let ctx = self.requests.context(SubId(0));
            self.admin.expect_cursor(ctx, MoveReply::Ignore);
            self.ledger.set_cursor_properties(env.now, cursor, properties, ctx, &mut self.ledger_fx);
        }
        true
    }

    /// The record is stored up to this change (I1).
    pub(super) fn handle_id_claim_stored(&mut self, change: u64, env: &mut TopicEnv<'_>) {
        if self.replicated.id_claims.unstored.is_none_or(|unstored| unstored > change) {
            return;
        }
        self.replicated.id_claims.unstored = None;
        for id in std::mem::take(&mut self.replicated.id_claims.waiting) {
            self.with_sub(id, env, |sub, sub_env| sub.wait_for_ids(false, sub_env));
        }
    }

    /// Runs after every input, before acknowledgements are sent to other regions (I3).
    pub(super) fn settle_id_claims(&mut self, env: &mut TopicEnv<'_>) {
        for id in
            self.replicated.if_used().map(|used| std::mem::take(&mut used.id_claims.unclaimed)).unwrap_or_default()
        {
            let sub = self.subs.by_id.get(&id);
            if sub.is_some_and(|sub| sub.kind().is_some_and(|kind| self.follows_claim(sub, kind))) {
                self.claim_ids(id, env);
            }
        }
        let Some(claim) = self.record.value.id_claim.as_deref().copied() else { return };
        let open = |region: &RegionName| self.links.out.get(region)?.sender.as_ref()?.streaming_link();
        let announcers = &mut self.replicated.id_claims.announcers;
        announcers.retain(|region, (link, _)| open(region) == Some(*link));
        for (region, link) in self.links.out.keys().filter_map(|region| Some((region, open(region)?))) {
            let (_, announcer) = announcers.entry(region.clone()).or_insert_with(|| (link, Announcer::default()));
            if let Some(announcement) = announcer.step(env.now.mono, claim) {
                let frame = RegionFrame::AckSync { link, payload: announcement.encode().into() };
                env.out.effect(BrokerEffect::Region { to: region.clone(), group: link::link_number(link), frame });
            }
        }
    }

    /// Another region announces a claim. If that was delayed, consumers that have joined meanwhile may be discarding everything:
    /// they are disconnected, and get a higher range when they return.
    pub(super) fn handle_id_claim(
        &mut self,
        from: &RegionName,
        link: u64,
        frame: Announcement,
        env: &mut TopicEnv<'_>,
    ) {
        let is_higher = frame.claim.range > self.id_claim().range;
        self.store_id_claim(self.id_claim().merged(frame.claim), env);
        let response = RegionFrame::AckSyncReply { link, payload: frame.encode().into() };
        env.out.effect(BrokerEffect::Region { to: from.clone(), group: link::link_number(link), frame: response });
        if !is_higher || !frame.is_delayed {
            return;
        }
        let is_affected = |sub: &Subscription| {
            sub.is_replicated()
                && !sub.is_paused()
                && matches!(sub.kind(), Some(SubType::Exclusive | SubType::Failover))
        };
        let subs: Vec<SubId> = self.subs.connected().filter(|sub| is_affected(sub)).map(Subscription::id).collect();
        for id in subs {
            self.with_sub(id, env, |sub, sub_env| sub.disconnect_all(sub_env));
        }
    }

    /// Another region confirms a claim.
    pub(super) fn handle_id_claim_confirmed(&mut self, from: &RegionName, response: Announcement) {
        if let Some((_, announcer)) = self.replicated.if_used().and_then(|used| used.id_claims.announcers.get_mut(from))
        {
            announcer.handle_response(response);
        }
    }
}
