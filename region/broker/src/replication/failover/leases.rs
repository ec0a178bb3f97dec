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
use context::failover::FailoverView;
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
        Self {
            holder: Holder::new(id),
            next_expiry: None,
            awaited: BTreeSet::new(),
            changed: BTreeSet::new(),
            lost: BTreeSet::new(),
            reported: 0,
            abandon_at: BTreeMap::new(),
            unanswered: BTreeMap::new(),
        }
    }

    pub(super) fn next_expiry(&self) -> Option<Mono> {
        self.next_expiry
    }

    #[inline]
    pub(super) fn take_changed(&mut self, core: &BrokerContext, out: &mut Outbox) -> Option<BTreeSet<NamespaceName>> {
        if self.changed.is_empty() {
            return None;
        }

        let has_lost_more = self.lost.len() > self.reported;
        self.reported = self.lost.len();
        // The shards of a node lose their leases together, so one reports it.
        if has_lost_more
            && core.options.node.shard_index() == 0
            && let Some(first) = self.lost.first()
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
            // After the review, which counts any lease that ends as lost. One that ends with its claim needs no alarm.
            self.lost.remove(namespace);
        }
        is_changed
    }

    pub(super) fn renew_all(&mut self, now: Mono, is_periodic: bool, transport: &mut Transport) {
        for (voter, renewal) in self.holder.renewals(now) {
            let ticks = self.unanswered.entry(voter.clone()).or_default();
            if is_periodic {
                *ticks = ticks.saturating_add(1);
            }
            let body = if *ticks > UNANSWERED_TICKS_MAX { Body::Ping } else { Body::Renewal(renewal) }; // I2
            transport.send(voter, body);
        }
    }

    fn renew(&self, now: Mono, voter: &RegionName, transport: &mut Transport) {
        if let Some(renewal) = self.holder.renewal(now, voter) {
            transport.send(voter, Body::Renewal(renewal));
        }
    }

    pub(super) fn handle_pong(&mut self, now: Mono, voter: &RegionName, transport: &mut Transport) {
        let ticks = self.unanswered.remove(voter).unwrap_or(0);
        // Several pings may be in flight, and only the first response causes a renewal.
        if ticks > UNANSWERED_TICKS_MAX {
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
        let needs_all_claims = self.holder.handle_response(env.now.mono, voter, renewed);
        if needs_all_claims {
            return self.renew(env.now.mono, voter, transport);
        }
        if let Some(sent_at) = self.holder.answered(voter) {
            env.core.failover.round_trips.insert(voter.clone(), env.now.mono.since(sent_at));
        }
        self.review_awaited(env.now.mono, env.core);
    }

    pub(super) fn review_awaited(&mut self, now: Mono, core: &mut BrokerContext) {
        // The review adds again those that still wait.
        for namespace in std::mem::take(&mut self.awaited) {
            self.review(now, &namespace, core);
        }
    }

    pub(super) fn review_all(&mut self, now: Mono, core: &mut BrokerContext) {
        let all: Vec<_> = self.holder.claims().map(|(namespace, _)| namespace.clone()).collect();
        self.next_expiry = None;
        for namespace in &all {
            self.review(now, namespace, core);
        }
        debug_assert!(self.next_expiry.is_none_or(|at| now < at), "no expired lease remains");
    }

    /// Makes the shard's view of one namespace agree with the grants.
    fn review(&mut self, now: Mono, namespace: &NamespaceName, core: &mut BrokerContext) {
        let expiry = self.holder.expiry(namespace).filter(|at| now < *at);
        let is_leased = expiry.is_some();
        let is_confirmed = self.holder.is_confirmed(namespace);

        self.next_expiry = earliest(self.next_expiry, expiry);
        if self.holder.claim(namespace).is_some() && !(is_leased && is_confirmed) {
            self.awaited.insert(namespace.clone());
        }

        self.update_leased(namespace, is_leased, core);
        self.update_abandoned(now, namespace, is_leased, &mut core.failover);
        self.update_barred(namespace, is_confirmed, &mut core.failover);
    }

    fn update_leased(&mut self, namespace: &NamespaceName, is_leased: bool, core: &mut BrokerContext) {
        if is_leased == core.failover.leased.contains(namespace) {
            return;
        }
        self.changed.insert(namespace.clone());
        if is_leased {
            core.failover.leased.insert(namespace.clone());
            self.lost.remove(namespace);
            // A lease shows that no other region has taken over while this node was down.
            core.unconfirmed_primaries.confirm(namespace);
        } else {
            core.failover.leased.remove(namespace);
            self.lost.insert(namespace.clone());
        }
    }

    fn update_abandoned(&mut self, now: Mono, namespace: &NamespaceName, is_leased: bool, view: &mut FailoverView) {
        let unleased = self.holder.claim(namespace).filter(|claim| claim.auto.needs_lease() && !is_leased);
        let Some(claim) = unleased else {
            self.abandon_at.remove(namespace);
            view.abandoned.remove(namespace);
            return;
        };

        // The voters wait a tenth of the time-out longer than the lease lasts, and an election takes a few round trips.
        let at = *self.abandon_at.entry(namespace.clone()).or_insert_with(|| now + claim.timeout() / 5);
        if at <= now && !view.abandoned.contains(namespace) {
            view.abandoned.insert(namespace.clone());
            self.changed.insert(namespace.clone());
        }
    }

    /// I1
    fn update_barred(&mut self, namespace: &NamespaceName, is_confirmed: bool, view: &mut FailoverView) {
        let before = view.barred.remove(namespace).unwrap_or_default();
        let mut barred = BTreeSet::new();
        if let Some(claim) = self.holder.claim(namespace) {
            for (region, standby) in &claim.auto.standbys {
                // A bar that a majority has stored stays in force while a later claim is unconfirmed.
                if standby.is_barred() && (is_confirmed || before.contains(region)) {
                    barred.insert(region.clone());
                }
            }
        }

        if barred != before {
            self.changed.insert(namespace.clone());
        }
        if !barred.is_empty() {
            view.barred.insert(namespace.clone(), barred);
        }
    }
}
