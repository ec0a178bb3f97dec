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
    /// The last renewal that it has granted, apart from the `refused` namespaces.
    last: Option<Stamp>,
    refused: BTreeMap<NamespaceName, Refused>,
    /// See [`Renewal::since`].
    since: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Refused {
    last_grant: Option<Stamp>,
    /// Since when the voter awaits a successor.
    opposed_since: Option<Mono>,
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
        let generation = self.generation;
        let former = self.held.remove(namespace);
        self.grants
            .values_mut()
            .filter_map(|grants| grants.refused.get_mut(namespace))
            .for_each(|one| one.opposed_since = None);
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
        self.grants.iter().filter_map(move |(voter, Grants { since, refused, .. })| {
            let is_own = |held: &Held| held.claim.voters().contains(voter);
            self.held.values().find(|held| is_own(held))?;
            let all = self.held.iter().take_while(|_| *since < self.generation || !refused.is_empty());
            let sent = all.filter(|(namespace, held)| {
                is_own(held) && (held.generation > *since || refused.contains_key(namespace))
            });
            let claims = sent.map(|(namespace, held)| (namespace.clone(), held.claim.clone())).collect();
            let released =
                refused.keys().filter(|namespace| !self.held.get(namespace).is_some_and(is_own)).cloned().collect();
            Some((voter, Renewal { stamp, since: *since, claims, released }))
        })
    }

    /// Returns whether the voter needs a renewal with all claims.
    pub fn handle_response(&mut self, now: Mono, voter: &RegionName, Renewed { mut stamp, refused }: Renewed) -> bool {
        if is_active("Lease(CountedFromResponse)") {
            stamp.sent_at = now.0;
        }
        let is_current = |grants: &&mut Grants| stamp.holder == self.id && grants.last <= Some(stamp);
        let Some(grants) = self.grants.get_mut(voter).filter(is_current) else { return false };
        let Some(refused) = refused else { return std::mem::take(&mut grants.since) > 0 };
        let refused = refused.into_iter().map(|(namespace, refusal)| {
            let before = grants
                .refused
                .get(&namespace)
                .copied()
                .unwrap_or(Refused { last_grant: grants.last, opposed_since: None });
            (
                namespace,
                Refused {
                    opposed_since: (refusal == Refusal::Voted).then(|| before.opposed_since.unwrap_or(now)),
                    ..before
                },
            )
        });
        *grants = Grants { last: Some(stamp), refused: refused.collect(), since: stamp.generation };
        false
    }

    /// The last renewal of a namespace that each of its voters has granted.
    fn granted<'a>(&'a self, namespace: &'a NamespaceName, held: &'a Held) -> impl Iterator<Item = Stamp> + 'a {
        let voters = held.claim.voters().iter().filter_map(|voter| self.grants.get(voter));
        let last =
            voters.filter_map(|grants| grants.refused.get(namespace).map_or(grants.last, |refused| refused.last_grant));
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
        self.grants.get(voter)?.last.map(|last| Mono(last.sent_at))
    }

    /// Whether a voter has awaited a successor for a whole time-out. That election has failed, and the holder must win a later one to
    /// get the voter's grants again.
    pub fn is_opposed(&self, now: Mono, namespace: &NamespaceName) -> bool {
        let mut since = self.grants.values().filter_map(|grants| grants.refused.get(namespace)?.opposed_since);
        since.any(|since| self.claim(namespace).is_some_and(|claim| now >= since + claim.timeout()))
    }
}
