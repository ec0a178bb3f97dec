//! The leases that one shard of a primary region holds.
//!
//! **Invariants**
//! - I1  a lease counts from the sending of its renewal, and is a tenth shorter than the voters assume.
//! - I2  a response counts only for the claims that its renewal had.

use crate::Claim;
use crate::messages::{Refusal, Renewal, Renewed, Stamp};
use base::seeded::is_active;
use base::{Mono, NamespaceName, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Held {
    claim: Claim,
    /// The first generation with a claim whose grants count, and the first with this one (I2).
    first_generation: u64,
    generation: u64,
}

/// A voter's responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Grants {
    /// The last renewal that it has granted in full.
    all: Option<Stamp>,
    /// The later grants of single namespaces.
    later: BTreeMap<NamespaceName, Stamp>,
    /// See [`Renewal::since`].
    since: u64,
    /// The namespaces for which it has voted for a successor, and since when.
    opposed: BTreeMap<NamespaceName, Mono>,
    /// When the last renewal was sent that it has responded to.
    answered: Option<Mono>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Holder {
    id: u64,
    generation: u64,
    held: BTreeMap<NamespaceName, Held>,
    grants: BTreeMap<RegionName, Grants>,
}

impl Holder {
    /// `id` must differ from that of any other holder, also of an earlier process.
    pub fn new(id: u64) -> Self {
        Self { id, generation: 0, held: BTreeMap::new(), grants: BTreeMap::new() }
    }

    /// Sets or ends the claim of a namespace. False if that is no change.
    pub fn set_claim(&mut self, namespace: &NamespaceName, claim: Option<Claim>) -> bool {
        if self.claim(namespace) == claim.as_ref() {
            return false;
        }
        self.generation += 1;
        let (generation, former) = (self.generation, self.held.remove(namespace));
        self.grants.values_mut().for_each(|grants| _ = grants.opposed.remove(namespace));
        let Some(claim) = claim else { return true };
        for voter in claim.voters() {
            self.grants.entry(voter.clone()).or_default();
        }
        let former = former.filter(|former| claim.continues(&former.claim));
        let first_generation = former.map_or(generation, |former| former.first_generation);
        self.held.insert(namespace.clone(), Held { claim, first_generation, generation });
        true
    }

    pub fn claim(&self, namespace: &NamespaceName) -> Option<&Claim> {
        self.held.get(namespace).map(|held| &held.claim)
    }

    pub fn claims(&self) -> impl Iterator<Item = (&NamespaceName, &Claim)> {
        self.held.iter().map(|(namespace, held)| (namespace, &held.claim))
    }

    /// One for each voter.
    pub fn renewals(&self, now: Mono) -> impl Iterator<Item = (&RegionName, Renewal)> {
        let stamp = Stamp { holder: self.id, generation: self.generation, sent_at: now.0 };
        self.grants.iter().filter_map(move |(voter, Grants { since, .. })| {
            let mut own = self.held.iter().filter(|(_, held)| held.claim.voters().contains(voter)).peekable();
            own.peek()?;
            let changed = own.take_while(|_| *since < self.generation).filter(|(_, held)| held.generation > *since);
            let claims = changed.map(|(namespace, held)| (namespace.clone(), held.claim.clone())).collect();
            Some((voter, Renewal { stamp, since: *since, claims }))
        })
    }

    /// Returns whether the voter needs a renewal with all claims.
    pub fn handle_response(&mut self, now: Mono, voter: &RegionName, Renewed { mut stamp, refused }: Renewed) -> bool {
        let Some(grants) = self.grants.get_mut(voter).filter(|_| stamp.holder == self.id) else { return false };
        if is_active("Lease(CountedFromResponse)") {
            stamp.sent_at = now.0;
        }
        grants.answered = grants.answered.max(Some(Mono(stamp.sent_at)));
        let Some(refused) = refused else { return std::mem::take(&mut grants.since) > 0 };
        if grants.all.is_some_and(|all| stamp <= all) {
            return false;
        }
        let (refused, opposed) = (BTreeMap::from_iter(refused), std::mem::take(&mut grants.opposed));
        if refused.is_empty() {
            (grants.all, grants.since) = (Some(stamp), stamp.generation);
            grants.later.retain(|_, later| *later > stamp);
            return false;
        }
        for namespace in self.held.keys() {
            match refused.get(namespace) {
                Some(Refusal::Voted) => {
                    _ = grants.opposed.insert(namespace.clone(), opposed.get(namespace).copied().unwrap_or(now))
                }
                Some(Refusal::NotExpired | Refusal::Outdated) => (),
                None if grants.later.get(namespace) < Some(&stamp) => _ = grants.later.insert(namespace.clone(), stamp),
                None => (),
            }
        }
        false
    }

    /// The last renewal of a namespace that each of its voters has granted.
    fn granted<'a>(&'a self, namespace: &'a NamespaceName, held: &'a Held) -> impl Iterator<Item = Stamp> + 'a {
        let voters = held.claim.voters().iter().filter_map(|voter| self.grants.get(voter));
        let last = voters.filter_map(|grants| grants.later.get(namespace).copied().or(grants.all));
        last.filter(|stamp| stamp.generation >= held.first_generation) // I2
    }

    /// When the lease of a namespace ends; `None` if it has had none.
    pub fn expiry(&self, namespace: &NamespaceName) -> Option<Mono> {
        let held = self.held.get(namespace)?;
        let mut times: Vec<u64> = self.granted(namespace, held).map(|stamp| stamp.sent_at).collect();
        times.sort_unstable_by(|left, right| right.cmp(left));
        let margin = if is_active("Lease(NoMarginForDrift)") { Duration::ZERO } else { held.claim.timeout() / 10 };
        times.get(held.claim.majority().checked_sub(1)?).map(|sent_at| Mono(*sent_at) + (held.claim.timeout() - margin)) // I1
    }

    /// Whether a majority has stored the namespace's current claim.
    pub fn is_confirmed(&self, namespace: &NamespaceName) -> bool {
        self.held.get(namespace).is_some_and(|held| {
            self.granted(namespace, held).filter(|stamp| stamp.generation >= held.generation).count()
                >= held.claim.majority()
        })
    }

    /// When the last renewal was sent that a voter has responded to.
    pub fn answered(&self, voter: &RegionName) -> Option<Mono> {
        self.grants.get(voter)?.answered
    }

    /// Whether a voter has awaited a successor for a whole time-out. That election has failed, and the holder must win a later one to
    /// get the voter's grants again.
    pub fn is_opposed(&self, now: Mono, namespace: &NamespaceName) -> bool {
        let mut since = self.grants.values().filter_map(|grants| grants.opposed.get(namespace));
        since.any(|since| self.claim(namespace).is_some_and(|claim| now >= *since + claim.timeout()))
    }
}
