//! Automatic failover: runs the state machines of `lease` in a broker (ADR 0044).
//!
//! Every shard holds its own `leases`, so one that is paused or isolated stops serving by its own clock. The gateway of the base lane
//! also is the region's voter (`voting`), decides which `standbys` may be elected, and runs this region's `elections`.
//!
//! **Invariants**
//! - I1  `FailoverView::leased` is checked at the start of each step, before any input is handled.
//!
//! **Out of scope**  What an unconfirmed primary refuses (`context::primary`); receipts that wait for standbys (`topic::publishing`).
//!
//! **Tests**  `topic_tests/auto_failover.rs`; the simulator's `lease` runs.

mod decisions;
mod elections;
mod leases;
mod standbys;
mod transport;
mod voting;

use crate::broker_message::failover::{Body, FailoverMessage};
use crate::replication::barriers::Barriers;
use crate::replication::inventories::Inventories;
use crate::replication::policy_sync::PolicySync;
use base::{Mono, NamespaceName, Now, RegionName, RequestId, TopicName, earliest};
use context::BrokerContext;
use context::outbox::Outbox;
use context::owners::Component;
use decisions::Decisions;
use elections::Elections;
use lease::Claim;
use leases::Leases;
use meta_api::MetaResponse;
use standbys::Standbys;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::AutoFailover;
use transport::Transport;
use voting::Voting;

/// A lease is renewed this many times per time-out.
const TICKS_PER_TIMEOUT: u32 = 10;
const TICK_MAX: Duration = Duration::from_secs(1);
/// Changes of claims that arrive within this time share a renewal.
const CHANGE_DELAY: Duration = Duration::from_millis(20);

/// The broker's other components, during one step.
pub(crate) struct FailoverEnv<'a> {
    pub now: Now,
    pub core: &'a mut BrokerContext,
    pub out: &'a mut Outbox,
    pub barriers: &'a mut Barriers,
    pub inventories: &'a Inventories,
    pub policy_sync: &'a mut PolicySync,
}

#[derive(Debug)]
pub(crate) struct Failover {
    leases: Leases,
    /// The claims of other regions.
    others: BTreeMap<NamespaceName, Claim>,
    voting: Voting,
    elections: Elections,
    standbys: Standbys,
    decisions: Decisions,
    transport: Transport,
    tick_at: Option<Mono>,
    /// The last tick that followed a whole interval. Changes cause others in between.
    counted_at: Mono,
}

impl Failover {
    /// `id` must differ from that of any other shard or start.
    pub(crate) fn new(id: u64) -> Self {
        let (others, voting, elections, standbys, decisions, transport, tick_at, counted_at) = Default::default();
        Self { leases: Leases::new(id), others, voting, elections, standbys, decisions, transport, tick_at, counted_at }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.tick_at, self.leases.next_expiry())
    }

    /// I1
    #[inline]
    pub(crate) fn expire(&mut self, now: Mono, core: &mut BrokerContext) {
        if self.leases.next_expiry().is_some_and(|at| at <= now) {
            self.leases.review_all(now, core);
        }
    }

    /// The namespaces whose lease or barred standbys have changed, if any. That must be applied to their topics.
    #[inline]
    pub(crate) fn take_changed(&mut self, core: &BrokerContext, out: &mut Outbox) -> Option<BTreeSet<NamespaceName>> {
        self.leases.take_changed(core, out)
    }

    /// Called when a namespace or its primary record has changed. True if no more than the states of its standbys has.
    pub(crate) fn handle_change(&mut self, now: Mono, namespace: &NamespaceName, core: &mut BrokerContext) -> bool {
        let claim =
            core.primary_record(namespace).and_then(|record| Claim::of(record, |region| core.number_of(region)));
        let known = self.leases.holder.claim(namespace).or_else(|| self.others.get(namespace));
        let has_same_routing = known.zip(claim.as_ref()).is_some_and(|(known, claim)| known.has_same_routing(claim));
        let (own, other) = match claim {
            Some(claim) if claim.holder == core.options.region_name => (Some(claim), None),
            claim => (None, claim),
        };
        let is_new = other.is_some() && self.others.get(namespace) != other.as_ref();
        if other
            .as_ref()
            .is_some_and(|claim| self.others.get(namespace).is_none_or(|known| known.holder != claim.holder))
        {
            self.elections.record_move(now, namespace);
        }
        match other {
            Some(claim) => _ = self.others.insert(namespace.clone(), claim),
            None => {
                self.others.remove(namespace);
                self.elections.forget(namespace);
            }
        }
        self.standbys.handle_change();
        if self.leases.set_claim(now, namespace, own, core) || is_new {
            self.tick_at = earliest(self.tick_at, Some(now + CHANGE_DELAY));
        }
        has_same_routing
    }

    /// Called when a cluster record has changed: claims have region numbers.
    pub(crate) fn handle_regions_change(&mut self, now: Mono, core: &mut BrokerContext) {
        let claimed: Vec<_> = self.claims().map(|(namespace, _)| namespace.clone()).collect();
        claimed.iter().for_each(|namespace| _ = self.handle_change(now, namespace, core));
        self.tick_soon(now, core);
    }

    /// Called when a region has connected.
    pub(crate) fn tick_soon(&mut self, now: Mono, core: &BrokerContext) {
        if self.is_needed(core) {
            self.tick_at = earliest(self.tick_at, Some(now + CHANGE_DELAY));
        }
    }

    fn claims(&self) -> impl Iterator<Item = (&NamespaceName, &Claim)> {
        self.leases.holder.claims().chain(&self.others)
    }

    /// A new voter grants no new claim for a time-out, so it starts as soon as an automatic failover is foreseeable.
    fn is_needed(&self, core: &BrokerContext) -> bool {
        self.claims().next().is_some() || self.voting.was_asked() || core.witnesses().next().is_some()
    }

    pub(crate) fn on_deadline(&mut self, env: &mut FailoverEnv<'_>) {
        let now = env.now.mono;
        if self.tick_at.take_if(|at| *at <= now).is_none() || !self.is_needed(env.core) {
            return;
        }
        let shortest = self.claims().map(|(_, claim)| claim.timeout() / TICKS_PER_TIMEOUT).min();
        let tick = shortest.map_or(TICK_MAX, |tick| tick.min(TICK_MAX));
        self.tick_at = Some(now + tick);
        let is_periodic = now.since(self.counted_at) >= tick;
        self.counted_at = if is_periodic { now } else { self.counted_at };
        self.leases.review_awaited(now, env.core);
        self.voting.follow_gateway(env);
        self.leases.renew_all(now, is_periodic, &mut self.transport);
        if env.core.is_gateway {
            self.complete_changes(env);
            self.standbys.review(tick, &self.leases.holder, (&mut self.decisions, &mut self.transport), env);
        }
        self.elections.review(self.voting.voter(), &self.others, &self.leases.holder, &mut self.transport, env);
        self.elections.write_results(self.voting.voter(), &mut self.decisions, env);
        self.deliver(env);
    }

    /// Completes the starts and pauses that a majority has stored.
    fn complete_changes(&mut self, env: &mut FailoverEnv<'_>) {
        let holder = &self.leases.holder;
        for (namespace, claim) in holder.claims() {
            // With round trips that are too slow for a lease, the primary would stop serving.
            let is_safe = |next: &AutoFailover| next.is_paused() || env.core.failover.leased.contains(namespace);
            if let Some(next) = claim.auto.confirmed().filter(|next| holder.is_confirmed(namespace) && is_safe(next)) {
                let text = if next.is_paused() { "it is paused" } else { "it is on" };
                self.decisions.write_change(
                    namespace,
                    next,
                    format!("{text}, as a majority of the voters has confirmed"),
                    env,
                );
            }
        }
    }

    /// A topic reports a standby that is behind.
    pub(crate) fn handle_overdue(
        &mut self,
        topic: TopicName,
        region: RegionName,
        blocks_receipts: bool,
        env: &mut FailoverEnv<'_>,
    ) {
        if !blocks_receipts {
            return standbys::bar(&topic, &region, &mut self.decisions, env);
        }
        if self.standbys.suspect(env.now.mono, topic, region) {
            self.tick_soon(env.now.mono, env.core);
        }
    }

    /// Handles the content of a [`wire::region::RegionMessage::Failover`].
    pub(crate) fn receive_from_region(&mut self, from: RegionName, value: &[u8], env: &mut FailoverEnv<'_>) {
        self.transport.receive(from, value);
        self.deliver(env);
    }

    pub(crate) fn receive_from_shard(&mut self, message: FailoverMessage, env: &mut FailoverEnv<'_>) {
        self.handle(message, env);
        self.deliver(env);
    }

    pub(crate) fn handle_meta(&mut self, id: RequestId, response: MetaResponse, env: &mut FailoverEnv<'_>) {
        if id.owner == Component::Voter.id() {
            self.voting.handle_meta(id, response, &mut self.transport, env);
            return self.deliver(env);
        }
        self.decisions.handle_meta(id, &response, env.out);
    }

    fn deliver(&mut self, env: &mut FailoverEnv<'_>) {
        while let Some(message) = self.transport.next_own(env.core, env.out) {
            self.handle(message, env);
        }
        self.voting.store(env.out);
    }

    fn handle(&mut self, FailoverMessage { from, shard, body }: FailoverMessage, env: &mut FailoverEnv<'_>) {
        let now = env.now.mono;
        match body {
            Body::Renewal(renewal) => {
                self.voting.ask(from, shard, |voter, from| Body::Renewed(voter.renew(now, from, renewal)))
            }
            Body::Election(election) => {
                self.voting.ask(from, shard, |voter, from| Body::Votes(voter.vote(now, from, election)))
            }
            Body::Renewed(renewed) => {
                self.leases.handle_response(&from, renewed, &mut self.transport, env);
                self.standbys.bar_suspects(&self.leases.holder, &mut self.decisions, env);
            }
            Body::Ping => self.transport.respond(from, shard, Body::Pong),
            Body::Pong => self.leases.handle_pong(now, &from, &mut self.transport),
            Body::Votes(votes) => {
                self.elections.handle_votes(&from, votes, &mut self.transport, env);
                self.elections.write_results(self.voting.voter(), &mut self.decisions, env);
            }
            Body::Progress(times) => self.elections.record_progress(&from, times, &self.others),
            Body::Standing(times) => self.elections.compare_standing(&from, times, &self.others, env),
        }
        if self.tick_at.is_none() {
            self.tick_soon(now, env.core);
        }
    }
}
