//! A shard's leases: renews them, and keeps `context::failover::FailoverView` equal to them.
//!
//! **Invariants**
//! - I1  receipts wait for a standby again as soon as the record no longer bars it, and stop waiting only once a majority has the bar.
//! - I2  a voter whose responses do not arrive gets no more renewals, which would keep it from electing a standby.

use super::FailoverEnv;
use super::transport::Transport;
use crate::broker_message::failover::Body;
use base::{Mono, NamespaceName, RegionName, earliest};
use context::BrokerContext;
use context::outbox::Outbox;
use lease::{Claim, Holder, Renewed};
use std::collections::{BTreeMap, BTreeSet};

/// Less than half of the shortest time-out.
const UNANSWERED_TICKS_MAX: u32 = 4;

#[derive(Debug)]
pub(super) struct Leases {
    pub holder: Holder,
    /// No lease ends earlier.
    next_expiry: Option<Mono>,
    /// The claims that wait for a lease or a confirmation. Only these are reviewed before `next_expiry`.
    awaited: BTreeSet<NamespaceName>,
    changed: BTreeSet<NamespaceName>,
    /// The leases that have expired and not returned, and how many of them the log has reported.
    lost: BTreeSet<NamespaceName>,
    reported: usize,
    /// When each claim without a lease counts as abandoned.
    abandon_at: BTreeMap<NamespaceName, Mono>,
    /// The ticks since each voter's last response.
    unanswered: BTreeMap<RegionName, u32>,
}

impl Leases {
    pub(super) fn new(id: u64) -> Self {
        let (awaited, changed, lost, abandon_at, unanswered) = Default::default();
        Self { holder: Holder::new(id), next_expiry: None, awaited, changed, lost, reported: 0, abandon_at, unanswered }
    }

    pub(super) fn next_expiry(&self) -> Option<Mono> {
        self.next_expiry
    }

    #[inline]
    pub(super) fn take_changed(&mut self, core: &BrokerContext, out: &mut Outbox) -> Option<BTreeSet<NamespaceName>> {
        if self.changed.is_empty() {
            return None;
        }
        let reported = std::mem::replace(&mut self.reported, self.lost.len());
        if let Some(first) =
            self.lost.first().filter(|_| self.reported > reported && core.options.node.shard_index() == 0)
        {
            out.alarm(format!(
                "no majority of the voters has renewed the lease of {}, such as {first}: this node serves none of them until one does",
                parity::pluralize(self.reported as u64, "namespace")
            ));
        }
        Some(std::mem::take(&mut self.changed))
    }

    /// False if the claim is unchanged.
    pub(super) fn set_claim(
        &mut self,
        now: Mono,
        namespace: &NamespaceName,
        claim: Option<Claim>,
        core: &mut BrokerContext,
    ) -> bool {
        let is_changed = self.holder.set_claim(namespace, claim);
        if is_changed {
            self.review(now, namespace, core);
            self.lost.remove(namespace);
        }
        is_changed
    }

    pub(super) fn renew_all(&mut self, now: Mono, is_periodic: bool, transport: &mut Transport) {
        for (voter, renewal) in self.holder.renewals(now) {
            let ticks = self.unanswered.entry(voter.clone()).or_default();
            *ticks = ticks.saturating_add(is_periodic.into());
            transport.send(voter, if *ticks > UNANSWERED_TICKS_MAX { Body::Ping } else { Body::Renewal(renewal) }); // I2
        }
    }

    fn renew(&self, now: Mono, voter: &RegionName, transport: &mut Transport) {
        if let Some((_, renewal)) = self.holder.renewals(now).find(|(own, _)| *own == voter) {
            transport.send(voter, Body::Renewal(renewal));
        }
    }

    pub(super) fn handle_pong(&mut self, now: Mono, voter: &RegionName, transport: &mut Transport) {
        if self.unanswered.remove(voter).is_some_and(|ticks| ticks > UNANSWERED_TICKS_MAX) {
            self.renew(now, voter, transport);
        }
    }

    pub(super) fn handle_response(
        &mut self,
        voter: &RegionName,
        renewed: Renewed,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        self.unanswered.remove(voter);
        if self.holder.handle_response(env.now.mono, voter, renewed) {
            return self.renew(env.now.mono, voter, transport);
        }
        if let Some(sent_at) = self.holder.answered(voter) {
            env.core.failover.round_trips.insert(voter.clone(), env.now.mono.since(sent_at));
        }
        self.review_awaited(env.now.mono, env.core);
    }

    pub(super) fn review_awaited(&mut self, now: Mono, core: &mut BrokerContext) {
        std::mem::take(&mut self.awaited).iter().for_each(|namespace| self.review(now, namespace, core));
    }

    pub(super) fn review_all(&mut self, now: Mono, core: &mut BrokerContext) {
        let all: Vec<_> = self.holder.claims().map(|(namespace, _)| namespace.clone()).collect();
        self.next_expiry = None;
        all.iter().for_each(|namespace| self.review(now, namespace, core));
    }

    fn review(&mut self, now: Mono, namespace: &NamespaceName, core: &mut BrokerContext) {
        let view = &mut core.failover;
        let claim = self.holder.claim(namespace);
        let expiry = self.holder.expiry(namespace).filter(|at| now < *at);
        let is_confirmed = self.holder.is_confirmed(namespace);
        self.next_expiry = earliest(self.next_expiry, expiry);
        if claim.is_some() && (expiry.is_none() || !is_confirmed) {
            self.awaited.insert(namespace.clone());
        }
        if expiry.is_some() != view.leased.contains(namespace) {
            self.changed.insert(namespace.clone());
            if view.leased.remove(namespace) {
                self.lost.insert(namespace.clone());
            } else {
                view.leased.insert(namespace.clone());
                self.lost.remove(namespace);
                core.unconfirmed_primaries.confirm(namespace);
            }
        }
        if let Some(claim) = claim.filter(|claim| claim.auto.needs_lease() && expiry.is_none()) {
            // The voters wait a tenth of the time-out longer than the lease lasts, and an election takes a few round trips.
            let at = *self.abandon_at.entry(namespace.clone()).or_insert_with(|| now + claim.timeout() / 5);
            self.changed.extend((at <= now && view.abandoned.insert(namespace.clone())).then(|| namespace.clone()));
        } else if self.abandon_at.remove(namespace).is_some() {
            view.abandoned.remove(namespace);
        }
        let before = view.barred.get(namespace);
        let standbys =
            claim.into_iter().flat_map(|claim| &claim.auto.standbys).filter(|(_, standby)| standby.is_barred());
        let is_stored = |region: &&RegionName| is_confirmed || before.is_some_and(|before| before.contains(*region)); // I1
        let barred: BTreeSet<_> = standbys.map(|(region, _)| region).filter(is_stored).cloned().collect();
        if before != Some(&barred).filter(|barred| !barred.is_empty()) {
            self.changed.insert(namespace.clone());
            view.barred.remove(namespace);
            view.barred.extend((!barred.is_empty()).then(|| (namespace.clone(), barred)));
        }
    }
}
