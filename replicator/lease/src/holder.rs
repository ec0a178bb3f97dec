//! The leases that one shard of a primary region holds.
//!
//! **Invariants**
//! - I1  a lease counts from the sending of its renewal, and is a tenth shorter than the voters assume.
//! - I2  a response counts only for the claims that its renewal had.

use crate::Claim;
use crate::messages::{Coverage, Refusal, Renewal, RenewalOutcome, Renewed, Stamp};
use base::seeded::is_active;
use base::{Mono, NamespaceName, RegionName};
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Held {
    claim: Claim,
    /// The first generation with a claim whose grants count for this one (I2).
    first_generation: u64,
    /// The first generation with this claim.
    generation: u64,
}

/// A voter's responses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Grants {
    /// The last renewal that it has granted, apart from the `refused` namespaces.
    last: Option<Stamp>,
    refused: BTreeMap<NamespaceName, Refused>,
    /// Of the next renewal.
    coverage: Coverage,
}

impl Grants {
    /// The last renewal that the voter has granted for a namespace.
    fn last_of(&self, namespace: &NamespaceName) -> Option<Stamp> {
        match self.refused.get(namespace) {
            Some(refused) => refused.last_grant,
            None => self.last,
        }
    }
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
    /// Counts the changes of the claims.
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
        let former = self.held.remove(namespace);

        // A voter that has refused the former claim may accept this one.
        for grants in self.grants.values_mut() {
            if let Some(refused) = grants.refused.get_mut(namespace) {
                refused.opposed_since = None;
            }
        }

        let Some(claim) = claim else { return true };
        for voter in claim.voters() {
            self.grants.entry(voter.clone()).or_default();
        }
        // The lease goes on without a gap if only the states of the standbys have changed.
        let first_generation = match former {
            Some(former) if claim.continues(&former.claim) => former.first_generation,
            Some(_) | None => self.generation,
        };
        self.held.insert(namespace.clone(), Held { claim, first_generation, generation: self.generation });
        true
    }

    pub fn claim(&self, namespace: &NamespaceName) -> Option<&Claim> {
        self.held.get(namespace).map(|held| &held.claim)
    }

    pub fn claims(&self) -> impl Iterator<Item = (&NamespaceName, &Claim)> {
        self.held.iter().map(|(namespace, held)| (namespace, &held.claim))
    }

    /// One for each voter of any claim.
    pub fn renewals(&self, now: Mono) -> impl Iterator<Item = (&RegionName, Renewal)> {
        self.grants.keys().filter_map(move |voter| Some((voter, self.renewal(now, voter)?)))
    }

    /// `None` if no claim has this voter.
    pub fn renewal(&self, now: Mono, voter: &RegionName) -> Option<Renewal> {
        let Grants { coverage, refused, .. } = self.grants.get(voter)?;
        let has_voter = |held: &Held| held.claim.voters().contains(voter);
        if !self.held.values().any(has_voter) {
            return None;
        }

        let mut claims = Vec::new();
        // Most renewals have no claim to list, and must not take time for each namespace.
        if coverage.includes(self.generation) || !refused.is_empty() {
            for (namespace, held) in &self.held {
                let is_listed = coverage.includes(held.generation) || refused.contains_key(namespace);
                if has_voter(held) && is_listed {
                    claims.push((namespace.clone(), held.claim.clone()));
                }
            }
        }

        let is_claimed = |namespace: &NamespaceName| self.held.get(namespace).is_some_and(has_voter);
        let released = refused.keys().filter(|namespace| !is_claimed(namespace)).cloned().collect();
        let stamp = Stamp { holder: self.id, generation: self.generation, sent_at: now.0 };
        Some(Renewal { stamp, coverage: *coverage, claims, released })
    }

    /// Returns whether the voter needs a renewal with all claims at once.
    pub fn handle_response(&mut self, now: Mono, voter: &RegionName, response: Renewed) -> bool {
        let Renewed { mut stamp, outcome } = response;
        if is_active("Lease(CountedFromResponse)") {
            stamp.sent_at = now.0;
        }

        let Some(grants) = self.grants.get_mut(voter) else { return false };
        // The times in a response to an earlier process are of another clock, and a later response may have overtaken this one.
        if stamp.holder != self.id || Some(stamp) < grants.last {
            return false;
        }

        let refusals = match outcome {
            RenewalOutcome::Granted { except } => except,
            RenewalOutcome::NeedsAllClaims => {
                // Several renewals may be in flight, and only the first of their responses causes a large one.
                let is_first = grants.coverage != Coverage::AllClaims;
                grants.coverage = Coverage::AllClaims;
                return is_first;
            }
        };

        let mut refused = BTreeMap::new();
        for (namespace, refusal) in refusals {
            // A refusal does not revoke the grants before it, which run until they expire.
            let last_grant = grants.last_of(&namespace);
            let opposed_before = grants.refused.get(&namespace).and_then(|before| before.opposed_since);
            let opposed_since = match refusal {
                Refusal::Voted => Some(opposed_before.unwrap_or(now)),
                Refusal::NotExpired | Refusal::Outdated => None,
            };
            refused.insert(namespace, Refused { last_grant, opposed_since });
        }
        *grants = Grants { last: Some(stamp), refused, coverage: Coverage::from(stamp.generation) };
        false
    }

    /// The last renewal of a namespace that each of its voters has granted.
    fn granted<'a>(&'a self, namespace: &'a NamespaceName, held: &'a Held) -> impl Iterator<Item = Stamp> + 'a {
        debug_assert!(held.first_generation <= held.generation && held.generation <= self.generation);
        let last = held.claim.voters().iter().filter_map(|voter| self.grants.get(voter)?.last_of(namespace));
        last.filter(|stamp| stamp.generation >= held.first_generation) // I2
    }

    /// When the lease of a namespace ends; `None` if it has had none.
    pub fn expiry(&self, namespace: &NamespaceName) -> Option<Mono> {
        let held = self.held.get(namespace)?;

        // The lease counts from the oldest of the newest grants that make a majority.
        let mut newest_first: Vec<u64> = self.granted(namespace, held).map(|stamp| stamp.sent_at).collect();
        newest_first.sort_unstable_by(|left, right| right.cmp(left));
        let sent_at = *newest_first.get(held.claim.majority().checked_sub(1)?)?;

        // I1: this clock may run a tenth slower than those of the voters.
        let timeout = held.claim.timeout();
        let margin = if is_active("Lease(NoMarginForDrift)") { Duration::ZERO } else { timeout / 10 };
        Some(Mono(sent_at) + (timeout - margin))
    }

    /// Whether a majority has stored the namespace's current claim.
    pub fn is_confirmed(&self, namespace: &NamespaceName) -> bool {
        let Some(held) = self.held.get(namespace) else { return false };
        let stored = self.granted(namespace, held).filter(|stamp| stamp.generation >= held.generation);
        stored.count() >= held.claim.majority()
    }

    /// When the last renewal was sent that a voter has responded to.
    pub fn answered(&self, voter: &RegionName) -> Option<Mono> {
        self.grants.get(voter)?.last.map(|last| Mono(last.sent_at))
    }

    /// Whether a voter has awaited a successor for a whole time-out. That election has failed, and the holder must win a later one to
    /// get the voter's grants again.
    pub fn is_opposed(&self, now: Mono, namespace: &NamespaceName) -> bool {
        let Some(claim) = self.claim(namespace) else { return false };
        let mut opposed = self.grants.values().filter_map(|grants| grants.refused.get(namespace)?.opposed_since);
        opposed.any(|since| now >= since + claim.timeout())
    }
}
