//! Simulated metadata stores: one per region, replicated by a majority of its nodes.
//!
//! Requests are applied serially to one state, so reads are linearizable and writes happen once. In a multi-node region, a leader
//! is elected among the nodes that reach a majority; a request of a node that reaches no such leader waits and is then
//! `Unavailable`. During the faults a write's outcome may be unknown: it happens at once, later, or never. Watch events arrive
//! late, in order, and only while the node reaches a leader; nodes learn of a new leader when they reach it, and of a lost one
//! after a random delay.
//!
//! **Invariants**
//! - I1  a write is applied at most once; one with any response but `Unavailable` was applied before the response.
//! - I2  a node receives every change once and in order, and those of one transaction together.
//!
//! **Out of scope**  Raft itself (`meta`).

use super::{Event, Phase, World, voters};
use crate::bugs::Bug;
use crate::history::NodeIncarnation;
use crate::host::ShardRef;
use crate::queue::{MS, SECOND, Time};
use base::{NodeId, RequestId};
use meta_api::{MetaRequest, MetaResponse};
use node::Input;
use std::collections::BTreeSet;
use tenancy::keys;

/// How long a request waits for a leader, as in `meta`; on the requester's clock.
const LEADER_WAIT: Time = 5 * SECOND;
/// Maximum delay of a write with an unknown outcome.
const LATE: Time = 6 * SECOND;
/// Like `LATE`, for takeover runs, where the write may survive several leader changes.
pub(super) const LATE_LONG: Time = 15 * SECOND;
/// Interval of elections and of catch-up for lagging nodes.
const TICK: Time = 100 * MS;
/// Longest time until a lost leader is replaced.
const ELECTION_MAX: Time = 600 * MS;
/// Nodes with higher numbers are learners.
pub(super) const VOTERS_MAX: u64 = 5;

/// The metadata leader of a region.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Leadership {
    pub(super) leader: Option<usize>,
    term: u64,
    /// When the next election is due.
    due: Option<Time>,
}

/// A request to the metadata.
pub(super) struct PendingMeta {
    pub(super) id: RequestId,
    pub(super) request: MetaRequest,
    /// When it was asked.
    pub(super) since: Time,
    /// Only the leader may issue it.
    pub(super) leader_only: bool,
}

impl World {
    pub(super) fn hosts_of(&self, region: usize) -> Vec<usize> {
        (0..self.hosts.len()).filter(|index| self.hosts[*index].region == region).collect()
    }

    /// Whether two nodes of a region can talk with each other about metadata.
    fn are_connected(&self, a: usize, b: usize) -> bool {
        !self.peers.is_cut(a, b) && !self.peers.is_cut(b, a)
    }

    /// Whether the process takes part in elections.
    fn votes(&self, index: usize) -> bool {
        self.hosts[index].booting || self.hosts[index].is_awake()
    }

    pub(super) fn leads(&self, index: usize) -> bool {
        self.leaders[self.hosts[index].region].leader == Some(index)
    }

    /// The voters of a host's region, if they change during the run.
    fn changing_voters(&self, index: usize) -> Option<&BTreeSet<NodeId>> {
        self.voters.as_ref().filter(|_| self.hosts[index].region == voters::REGION).map(|group| &group.voters)
    }

    pub(super) fn is_voter(&self, index: usize) -> bool {
        if let Some(voters) = self.changing_voters(index) {
            return voters.contains(&self.hosts[index].node);
        }
        self.hosts[index].node.0 <= VOTERS_MAX && self.options.role_of(self.hosts[index].node).stores()
    }

    fn can_lead(&self, index: usize) -> bool {
        self.is_voter(index) && self.reaches_majority(index)
    }

    fn reaches_majority(&self, index: usize) -> bool {
        let mut hosts = self.hosts_of(self.hosts[index].region);
        hosts.retain(|host| self.is_voter(*host));
        let reached = hosts.iter().filter(|other| self.votes(**other) && self.are_connected(index, **other)).count();
        let voters = self.changing_voters(index).map_or(hosts.len(), BTreeSet::len);
        self.votes(index) && 2 * reached > voters
    }

    /// Whether a request of this node is answered.
    pub(super) fn reaches_metadata(&self, index: usize) -> bool {
        let leadership = &self.leaders[self.hosts[index].region];
        self.options.nodes_in(self.hosts[index].region) == 1
            || leadership.leader.is_some_and(|leader| self.can_lead(leader) && self.are_connected(index, leader))
    }

    pub(super) fn plan_meta(&mut self, by: ShardRef, pending: PendingMeta) {
        self.record_opening(by, pending.id.owner, &pending.request);
        let at = self.now + 1 + self.rng.meta.below(self.options.meta_delay);
        let pending = PendingMeta { request: self.injector.to_metadata(pending.request), ..pending };
        self.queue.schedule(at, Event::Meta { by, pending });
    }

    pub(super) fn on_meta(&mut self, by: ShardRef, pending: PendingMeta) {
        let index = by.host;
        let PendingMeta { id, request, since, leader_only } = pending;
        if self.hosts[index].process_of(by).is_none() {
            // The process is gone, but its request may still be in flight.
            if self.options.nodes > 1 && request.is_write() && self.rng.meta.percent(50) {
                self.apply(self.hosts[index].region, self.incarnation_of(by), &request);
            }
            return;
        }
        if self.injector.is(Bug::StaleReads) && !request.is_write() {
            let response = self.read_local(index, &request);
            return self.respond_meta(by, id, response);
        }
        if leader_only && !self.leads(index) {
            let reason = "this node does not lead the metadata".to_owned();
            return self.respond_meta(by, id, MetaResponse::Unavailable { reason });
        }
        let is_blocked =
            self.injector.is(Bug::StoreBlocksMetadata) && self.objects.is_down(self.hosts[index].region, self.now);
        if is_blocked || !self.reaches_metadata(index) {
            if self.hosts[index].waited(since, self.now) < LEADER_WAIT {
                let at = self.now + self.rng.meta.range(10 * MS, 200 * MS);
                let pending = PendingMeta { id, request, since, leader_only };
                self.queue.schedule(at, Event::Meta { by, pending });
                return;
            }
            let reason = "no leader is reached".to_owned();
            return self.respond_meta(by, id, MetaResponse::Unavailable { reason });
        }
        let is_spared = self.awaits_drills() || self.options.is_witness(self.hosts[index].region);
        let unknown = if is_spared { 0 } else { self.options.cluster.meta_unknown };
        if request.is_write() && matches!(self.phase, Phase::Faults { .. }) && self.rng.meta.percent(unknown) {
            return self.lose_outcome(by, id, request);
        }
        let response = self.apply(self.hosts[index].region, self.incarnation_of(by), &request);
        self.respond_meta(by, id, response);
    }

    fn respond_meta(&mut self, to: ShardRef, id: RequestId, response: MetaResponse) {
        let at = self.now + 1 + self.rng.meta.below(self.options.meta_delay);
        self.feed_at(at, to, Input::Meta { id, response });
    }

    /// [`Bug::StaleReads`]: reads the node's lagging local state.
    fn read_local(&mut self, index: usize, request: &MetaRequest) -> MetaResponse {
        let reaches = self.reaches_metadata(index);
        let at = if reaches { self.now } else { self.hosts[index].last_synced_at };
        let lag = self.rng.meta.below(self.options.cluster.watch_lag.max(1));
        self.regions[self.hosts[index].region].read_as_of(at.saturating_sub(lag), request)
    }

    /// Gives a write an unknown outcome: it happens now, later, or never (I1).
    fn lose_outcome(&mut self, to: ShardRef, id: RequestId, request: MetaRequest) {
        let region = self.hosts[to.host].region;
        let by = self.incarnation_of(to);
        match self.rng.meta.below(4) {
            0 => (),
            1 => {
                let longest = if self.options.cluster.takeovers.is_some() { LATE_LONG } else { LATE };
                let at = self.now + self.rng.meta.below(longest);
                self.record_disturbance(at);
                self.queue.schedule(at, Event::LateWrite { region, by, request });
            }
            _ => drop(self.apply(region, by, &request)),
        }
        let response = MetaResponse::Unavailable { reason: "the leader changed meanwhile".to_owned() };
        let at = self.now + 1 + self.rng.meta.below(6 * SECOND);
        self.record_disturbance(at);
        self.feed_at(at, to, Input::Meta { id, response });
    }

    /// Applies a request; `by` is the requester in a multi-node region.
    pub(super) fn apply(&mut self, region: usize, by: Option<NodeIncarnation>, request: &MetaRequest) -> MetaResponse {
        if self.injector.is(Bug::MetadataNotDurable) && request.is_write() {
            self.regions[region].save_for_rollback();
        }
        if self.injector.is(Bug::StaleReads) && request.is_write() {
            self.regions[region].keep_past(self.now);
        }
        super::roles::check_write(self, request);
        let by = by.map(|by| (by, self.owners_before(region, request)));
        let response = self.regions[region].apply(request);
        if let (MetaResponse::Committed { .. }, Some((by, before))) = (&response, by) {
            self.record_change(region, by, before);
        }
        self.record_deletion(request, &response);
        if matches!(response, MetaResponse::Committed { .. }) {
            self.objects.record_metadata_change(region);
            super::moves::track_write(self, request);
        }
        self.announce_changes(region);
        response
    }

    // ---- watching

    /// Schedules watch events for every node, each with its own delay.
    pub(super) fn announce_changes(&mut self, region: usize) {
        let up_to = self.regions[region].changes();
        let watch_lag = if self.awaits_drills() { 0 } else { self.options.cluster.watch_lag };
        let lag = watch_lag.max(self.options.meta_delay);
        for host in self.hosts_of(region) {
            let boot = self.hosts[host].boot;
            if self.hosts[host].process.as_ref().is_some_and(|process| process.watched < up_to) {
                let at = self.now + 1 + self.rng.meta.below(lag);
                self.queue.schedule(at, Event::Watch { host, boot, up_to });
            }
        }
    }

    pub(super) fn on_watch(&mut self, index: usize, boot: u64, up_to: usize) {
        // A thawed node has to catch up first.
        let sleeps = self.options.cluster.takeovers.is_some() && !self.hosts[index].is_awake();
        if self.hosts[index].boot != boot || sleeps || !self.reaches_metadata(index) {
            return; // A later tick delivers it.
        }
        let host = &mut self.hosts[index];
        let Some(process) = host.process.as_mut().filter(|process| process.watched < up_to) else { return };
        let from = std::mem::replace(&mut process.watched, up_to); // I2
        let mut events = self.regions[host.region].changes_between(from, up_to);
        if self.injector.triggers(Bug::ChangeNotTold) {
            events.pop();
        }
        self.record_primary_updates(index, &events);
        if self.injector.is(Bug::HomeFenceIgnored) {
            events.retain(|event| !event.key.starts_with(keys::PRIMARIES));
        }
        self.feed_all(index, || Input::MetaEvents(events.clone()));
    }

    // ---- leading

    pub(super) fn on_store_tick(&mut self) {
        for host in 0..self.hosts.len() {
            if self.hosts[host].is_awake() && self.reaches_metadata(host) {
                self.hosts[host].last_synced_at = self.now;
            }
        }
        for region in 0..self.options.regions {
            self.elect(region);
            self.announce_leader(region);
            self.announce_changes(region);
        }
        voters::reconcile(self);
        self.queue.schedule(self.now + TICK, Event::StoreTick);
    }

    fn elect(&mut self, region: usize) {
        let leadership = self.leaders[region];
        if leadership.leader.is_some_and(|leader| self.can_lead(leader)) {
            self.leaders[region].due = None;
            return;
        }
        match leadership.due {
            None => {
                let wait = if leadership.term == 0 { 0 } else { self.rng.meta.range(ELECTION_MAX / 4, ELECTION_MAX) };
                self.leaders[region].due = Some(self.now + wait);
            }
            Some(due) if due <= self.now => self.elect_other(region),
            Some(_) => (),
        }
    }

    /// Elects a leader, a different one if possible.
    pub(super) fn elect_other(&mut self, region: usize) {
        let now = self.leaders[region].leader;
        let able: Vec<usize> = self.hosts_of(region).into_iter().filter(|index| self.can_lead(*index)).collect();
        let others: Vec<usize> = able.iter().copied().filter(|index| Some(*index) != now).collect();
        if let Some(leader) = self.rng.meta.pick(if others.is_empty() { &able } else { &others }).copied() {
            self.lead(region, leader);
        }
    }

    /// Elects this node, if it reaches a majority.
    pub(super) fn elect_this(&mut self, leader: usize) {
        if self.can_lead(leader) {
            self.lead(self.hosts[leader].region, leader);
        }
    }

    fn lead(&mut self, region: usize, leader: usize) {
        let term = self.leaders[region].term + 1;
        self.trace.record(self.now, format_args!("node {leader} leads {region} in term {term}"));
        self.leaders[region] = Leadership { leader: Some(leader), term, due: None };
        self.announce_leader(region);
    }

    /// Notifies nodes of the leader; one that cannot reach it notices after a random delay.
    fn announce_leader(&mut self, region: usize) {
        let Leadership { leader, term, .. } = self.leaders[region];
        let number = leader.map(|leader| self.hosts[leader].node);
        for host in self.hosts_of(region) {
            let reaches = self.reaches_metadata(host);
            // A node that knew no leader is not notified of its loss.
            let apart = !reaches && !self.reaches_majority(host);
            let Some(process) = self.hosts[host].process.as_mut().filter(|process| !process.frozen) else { continue };
            let news: (Option<NodeId>, u64) = match (reaches, process.leadership) {
                (true, _) => (number, term),
                (false, known) if self.rng.meta.percent(10) => (None, known.1),
                (false, known) => known,
            };
            if process.leadership == news {
                continue;
            }
            process.leadership = news;
            let delay = self.rng.meta.below(50 * MS);
            self.leader_news_at[host] = self.leader_news_at[host].max(self.now + delay);
            for shard in self.hosts[host].shards() {
                let input = Input::Leadership { leader: news.0, term: news.1, isolated: apart && news.0.is_none() };
                self.feed_at(self.leader_news_at[host], shard, input);
            }
        }
    }
}
