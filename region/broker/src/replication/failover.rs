//! Automatic failover: runs the state machines of `lease` in a broker (ADR 0044).
//!
//! Every shard holds its own `leases`, so one that is paused or isolated stops serving by its own clock. The gateway of the base lane
//! also is the region's voter (`voting`), decides which `standbys` may be elected, and runs this region's `elections` and their
//! `rehearsals`. It also ends the `rebuilds` of standbys that had lost their data. Any shard sends `resignations`.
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
mod rebuilds;
mod rehearsals;
mod resignations;
mod standbys;
mod transport;
mod voting;

use crate::broker_message::failover::{Body, FailoverMessage};
use crate::replication::barriers::Barriers;
use crate::replication::inventories::Inventories;
use crate::replication::policy_sync::PolicySync;
use crate::topics::Topics;
use base::{Mono, NamespaceName, Now, RegionName, RequestId, TopicName, earliest};
use context::BrokerContext;
use context::limits::journal::JournalWindow;
use context::outbox::Outbox;
use context::owners::Component;
use decisions::Decisions;
use elections::Elections;
use lease::Claim;
use leases::Leases;
use meta_api::MetaResponse;
use rehearsals::Rehearsals;
use resignations::Resignations;
use standbys::Standbys;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use transport::Transport;
use voting::{VoterRequest, Voting};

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
    pub topics: &'a Topics,
    pub journal: &'a JournalWindow,
}

#[derive(Debug)]
pub(crate) struct Failover {
    leases: Leases,
    /// The claims of other regions.
    others: BTreeMap<NamespaceName, Claim>,
    voting: Voting,
    elections: Elections,
    rehearsals: Rehearsals,
    resignations: Resignations,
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
        Self {
            leases: Leases::new(id),
            others: BTreeMap::new(),
            voting: Voting::default(),
            elections: Elections::default(),
            rehearsals: Rehearsals::default(),
            resignations: Resignations::default(),
            standbys: Standbys::default(),
            decisions: Decisions::default(),
            transport: Transport::default(),
            tick_at: None,
            counted_at: Mono::default(),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.tick_at, self.leases.next_expiry())
    }

    /// Ends the leases that have expired (I1).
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
        // `context::primary` I3: without a claim, this region neither renews a lease nor campaigns.
        let record = core.primary_record(namespace).filter(|_| !core.emptied.contains(namespace));
        let claim = record.and_then(|record| Claim::of(record, |region| core.number_of(region)));
        let known = self.leases.holder.claim(namespace).or_else(|| self.others.get(namespace));
        let has_same_routing = match (known, &claim) {
            (Some(known), Some(claim)) => known.has_same_routing(claim),
            _ => false,
        };

        self.standbys.handle_change();
        if claim.is_none() {
            core.failover.rehearsals.forget(namespace);
        }
        let has_changed = match claim {
            Some(claim) if claim.holder != core.options.region_name => {
                let is_new = self.set_other_claim(now, namespace, claim);
                let was_own = self.leases.set_claim(now, namespace, None, core);
                is_new || was_own
            }
            own => {
                self.others.remove(namespace);
                self.elections.forget(namespace);
                self.leases.set_claim(now, namespace, own, core)
            }
        };
        debug_assert!(
            self.leases.holder.claim(namespace).is_none() || !self.others.contains_key(namespace),
            "{namespace} is claimed by one region"
        );

        if has_changed {
            self.tick_at = earliest(self.tick_at, Some(now + CHANGE_DELAY));
        }
        has_same_routing
    }

    /// Called when a namespace has got or lost its mark of lost data. The next voter abstains from the marked ones.
    pub(crate) fn handle_emptied_change(&mut self, now: Mono, namespace: &NamespaceName, core: &mut BrokerContext) {
        self.voting.stop();
        self.handle_change(now, namespace, core);
        self.ensure_tick(now, core);
    }

    /// Called after an input that may have made the ticks necessary.
    pub(crate) fn ensure_tick(&mut self, now: Mono, core: &BrokerContext) {
        if self.tick_at.is_none() {
            self.tick_soon(now, core);
        }
    }

    /// False if the claim is unchanged.
    fn set_other_claim(&mut self, now: Mono, namespace: &NamespaceName, claim: Claim) -> bool {
        let known = self.others.get(namespace);
        if known == Some(&claim) {
            return false;
        }
        if known.is_none_or(|known| known.holder != claim.holder) {
            self.elections.record_move(now, namespace);
        }
        self.rehearsals.handle_change(now, namespace);
        self.others.insert(namespace.clone(), claim);
        true
    }

    /// Called when a cluster record has changed: claims have region numbers.
    pub(crate) fn handle_regions_change(&mut self, now: Mono, core: &mut BrokerContext) {
        let claimed: Vec<_> = self.claims().map(|(namespace, _)| namespace.clone()).collect();
        for namespace in &claimed {
            self.handle_change(now, namespace, core);
        }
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
        let has_voter = self.claims().next().is_some() || self.voting.was_asked() || core.witnesses().next().is_some();
        has_voter || !core.emptied.is_empty() || core.inventories.emptied().next().is_some()
    }

    pub(crate) fn on_deadline(&mut self, env: &mut FailoverEnv<'_>) {
        let now = env.now.mono;
        if self.tick_at.is_none_or(|at| now < at) {
            return;
        }
        if !self.is_needed(env.core) {
            self.tick_at = None;
            return;
        }

        // A primary that has lost its data has no claim, but repeats its resignation.
        let resigned = env.core.emptied.iter().filter_map(|namespace| env.core.own_failover(namespace));
        let timeouts = self.claims().map(|(_, claim)| claim.timeout());
        let shortest = timeouts.chain(resigned.map(|auto| auto.settings.timeout())).min();
        let tick = shortest.map_or(TICK_MAX, |timeout| TICK_MAX.min(timeout / TICKS_PER_TIMEOUT));
        self.tick_at = Some(now + tick);
        // A burst of changes causes many ticks, which must not make a voter seem silent.
        let is_periodic = now.since(self.counted_at) >= tick;
        if is_periodic {
            self.counted_at = now;
        }

        self.leases.review_awaited(now, env.core);
        self.voting.follow_gateway(env);
        self.leases.renew_all(now, is_periodic, &mut self.transport);

        // All shards have the claims, and one of them writes the records.
        let passed = env.barriers.take_catch_ups();
        if env.core.is_gateway {
            self.complete_changes(env);
            self.standbys.review(tick, &passed, &self.leases.holder, &mut self.decisions, &mut self.transport, env);
            rebuilds::review(&passed, &self.leases.holder, &mut self.transport, env);
        }
        self.resignations.review(&passed, &self.leases.holder, &mut self.transport, env);

        self.elections.review(self.voting.voter(), &self.others, &self.leases.holder, &mut self.transport, env);
        // An election that is won is written again until the record has changed, because a write may fail.
        self.elections.write_results(self.voting.voter(), &mut self.decisions, env);
        self.rehearsals.review(&self.others, &mut self.transport, env);
        self.deliver(env);
    }

    /// Completes the starts and pauses that a majority has stored.
    fn complete_changes(&mut self, env: &mut FailoverEnv<'_>) {
        let holder = &self.leases.holder;
        for (namespace, claim) in holder.claims() {
            let Some(next) = claim.auto.confirmed() else { continue };
            if !holder.is_confirmed(namespace) {
                continue;
            }
            // With round trips that are too slow for a lease, the primary would stop serving.
            if !next.is_paused() && !env.core.failover.leased.contains(namespace) {
                continue;
            }
            let state = if next.is_paused() { "it is paused" } else { "it is on" };
            let text = format!("{state}, as a majority of the voters has confirmed");
            self.decisions.write_change(namespace, next, text, env);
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
        // Its bar waits for the responses to a later renewal.
        let is_new_suspect = self.standbys.suspect(env.now.mono, topic, region);
        if is_new_suspect {
            self.tick_soon(env.now.mono, env.core);
        }
    }

    /// A topic reports a standby whose replica has diverged.
    pub(crate) fn handle_missing_data(&mut self, topic: &TopicName, region: &RegionName, env: &mut FailoverEnv<'_>) {
        standbys::disqualify(topic, region, &mut self.decisions, env);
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

    /// Ends every step: handles the messages for this shard, including those that this causes, and sends the others.
    fn deliver(&mut self, env: &mut FailoverEnv<'_>) {
        while let Some(message) = self.transport.next_own(env.core, env.out) {
            self.handle(message, env);
        }
        // Last, so that all responses of this step share one metadata request.
        self.voting.store(env.out);
    }

    fn handle(&mut self, message: FailoverMessage, env: &mut FailoverEnv<'_>) {
        let FailoverMessage { from, shard, body } = message;
        let now = env.now.mono;
        match body {
            Body::Renewal(renewal) => self.voting.handle_request(now, from, shard, VoterRequest::Renewal(renewal)),
            Body::Election(election) => self.voting.handle_request(now, from, shard, VoterRequest::Election(election)),
            Body::Renewed(renewed) => {
                self.leases.handle_response(&from, renewed, &mut self.transport, env);
                self.standbys.bar_suspects(&self.leases.holder, &mut self.decisions, env);
            }
            Body::Ping => self.transport.respond(from, shard, Body::Pong),
            Body::Pong => self.leases.handle_pong(now, &from, &mut self.transport),
            Body::Votes(votes) => {
                self.rehearsals.handle_votes(&from, &votes, &self.others, &mut self.transport, env);
                self.elections.handle_votes(&from, votes, &mut self.transport, env);
                self.elections.write_results(self.voting.voter(), &mut self.decisions, env);
            }
            Body::Progress(times) => self.elections.record_progress(&from, times, &self.others),
            Body::Standing(times) => self.elections.compare_standing(&from, times, &self.others, env),
            Body::Rehearsed(reports) => rehearsals::distribute(&from, &reports, &mut self.transport, env.core),
            Body::RehearsedForShard(reports) => rehearsals::store(now, &from, reports, env.core),
            Body::Rebuilt(namespace, tenure) => rebuilds::handle_rebuilt(&from, &namespace, tenure, env),
            Body::Resignation(namespaces) => self.voting.handle_resignation(now, &from, namespaces),
        }

        // A region without claims, such as a witness, may have no tick yet, and its voter starts with the first one.
        self.ensure_tick(now, env.core);
    }
}
