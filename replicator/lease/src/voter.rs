//! A voter: grants leases to primary regions, and votes for their successors.
//!
//! The caller stores every [`Voter::take_change`], and confirms that no other node has become the region's voter, before it sends a response.
//!
//! **Invariants**
//! - I1  a voter that starts assumes that it has just granted every lease, also of the namespaces that it does not know.
//! - I2  after a vote, or a later claim of another region, the former holder gets no grant.

use crate::Claim;
use crate::claim::Rank;
use crate::messages::{Candidacy, Election, Refusal, Renewal, Renewed, Votes};
use base::seeded::is_active;
use base::{Mono, NamespaceName, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Each start of a holder adds one.
const CHECKED_MAX: usize = 1_000;

/// What a voter stores of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ballot {
    claim: Claim,
    /// Lower claims are refused (I2).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    successor: Option<(Rank, RegionName)>,
    /// Nothing was granted under it yet. The voter may have lost its disk, and with it a grant to another region.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_new: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Revocation {
    last_grant: Mono,
    at: Mono,
}

/// The voter has seen all claims of this generation of a holder, and still grants them, apart from the `refused` ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Checked {
    generation: u64,
    refused: BTreeMap<NamespaceName, Refusal>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Voter {
    started: Mono,
    ballots: BTreeMap<NamespaceName, Ballot>,
    changed: BTreeSet<NamespaceName>,
    /// The last renewal of each region.
    heard: BTreeMap<RegionName, Mono>,
    /// For the ballots that have got a successor since the start.
    revoked: BTreeMap<NamespaceName, Revocation>,
    /// By region and holder.
    checked: BTreeMap<(RegionName, u64), Checked>,
}

impl Voter {
    pub fn new(now: Mono, ballots: BTreeMap<NamespaceName, Ballot>) -> Self {
        let started = if is_active("Lease(GrantsForgottenAtStart)") { Mono(0) } else { now }; // I1
        let (heard, revoked, checked) = Default::default();
        Self { started, ballots, changed: BTreeSet::new(), heard, revoked, checked }
    }

    pub fn ballots(&self) -> &BTreeMap<NamespaceName, Ballot> {
        &self.ballots
    }

    /// One of the ballots that have changed since they were last taken.
    pub fn take_change(&mut self) -> Option<(NamespaceName, &Ballot)> {
        let namespace = self.changed.pop_first()?;
        self.ballots.get(&namespace).map(|ballot| (namespace, ballot))
    }

    /// When the region has last renewed its leases, or may have.
    pub fn last_heard(&self, region: &RegionName) -> Mono {
        self.heard.get(region).copied().unwrap_or(self.started)
    }

    pub fn renew(
        &mut self,
        now: Mono,
        from: &RegionName,
        Renewal { stamp, since, claims, released }: Renewal,
    ) -> Renewed {
        let key = (from.clone(), stamp.holder);
        if since > 0
            && self.checked.get(&key).is_none_or(|known| !(since..=stamp.generation).contains(&known.generation))
        {
            return Renewed { stamp, refused: None };
        }
        let mut refused = self.checked.remove(&key).filter(|_| since > 0).unwrap_or_default().refused;
        released.iter().for_each(|namespace| _ = refused.remove(namespace));
        for (namespace, claim) in claims {
            let is_valid = claim.holder == *from && claim.auto.settings.check().is_ok();
            match if is_valid { self.grant(now, &namespace, claim) } else { Err(Refusal::Outdated) } {
                Ok(()) => refused.remove(&namespace),
                Err(refusal) => refused.insert(namespace, refusal),
            };
        }
        if self.checked.len() >= CHECKED_MAX {
            self.checked.clear();
        }
        self.checked.insert(key, Checked { generation: stamp.generation, refused: refused.clone() });
        self.heard.insert(from.clone(), now);
        Renewed { stamp, refused: Some(refused.into_iter().collect()) }
    }

    /// Makes the holders of a region send their claim of a namespace again (I2).
    fn recheck(&mut self, region: &RegionName, namespace: &NamespaceName) {
        let of_region = self.checked.range_mut((region.clone(), 0)..=(region.clone(), u64::MAX));
        for (_, checked) in of_region.filter(|_| !is_active("Lease(RenewalsNotChecked)")) {
            checked.refused.insert(namespace.clone(), Refusal::Outdated);
        }
    }

    fn grant(&mut self, now: Mono, namespace: &NamespaceName, claim: Claim) -> Result<(), Refusal> {
        let has_waited = now >= self.started + claim.timeout() || is_active("Lease(EmptyVoterGrants)");
        self.accept(now, namespace, claim)?;
        let Some(ballot) = self.ballots.get_mut(namespace).filter(|ballot| ballot.is_new) else { return Ok(()) };
        if !has_waited {
            return Err(Refusal::NotExpired); // I1
        }
        ballot.is_new = false;
        self.changed.insert(namespace.clone());
        Ok(())
    }

    fn accept(&mut self, now: Mono, namespace: &NamespaceName, claim: Claim) -> Result<(), Refusal> {
        let Some(Ballot { claim: known, successor, .. }) = self.ballots.get(namespace) else {
            self.store(namespace, claim);
            return Ok(());
        };
        let is_same_term = claim.rank().is_in_term_of(known.rank());
        // The nodes of a region get its records at different times.
        let is_current = claim.holder == known.holder && is_same_term;
        if claim.rank() <= known.rank() && !is_current {
            return Err(Refusal::Outdated);
        }
        if successor.as_ref().is_some_and(|(rank, _)| claim.rank() < *rank) && !is_active("Lease(GrantsAfterVote)") {
            return Err(Refusal::Voted); // I2
        }
        if claim.rank() <= known.rank() {
            return Ok(());
        }
        let is_handed_over = is_same_term && claim.handed_over_by() == Some(&known.holder);
        let is_expired = now >= self.last_grant(namespace) + known.timeout() || is_active("Lease(ExpiryNotAwaited)");
        if claim.holder != known.holder && !is_handed_over && !is_expired {
            self.set_successor(now, namespace, (claim.rank(), claim.holder));
            return Err(Refusal::NotExpired); // `lease` I1
        }
        self.store(namespace, claim);
        Ok(())
    }

    /// The last time at which the holder of a ballot may have got a grant.
    fn last_grant(&self, namespace: &NamespaceName) -> Mono {
        match self.ballots.get(namespace) {
            Some(Ballot { claim, successor: None, .. }) => self.last_heard(&claim.holder),
            _ => self.revoked.get(namespace).map_or(self.started, |revoked| revoked.last_grant),
        }
    }

    fn store(&mut self, namespace: &NamespaceName, claim: Claim) {
        let holder = claim.holder.clone();
        let is_new = self.ballots.get(namespace).is_none_or(|ballot| ballot.is_new);
        let former = self.ballots.insert(namespace.clone(), Ballot { claim, successor: None, is_new });
        former
            .filter(|former| former.claim.holder != holder)
            .inspect(|former| self.recheck(&former.claim.holder, namespace));
        self.revoked.remove(namespace);
        self.changed.insert(namespace.clone());
    }

    fn set_successor(&mut self, now: Mono, namespace: &NamespaceName, successor: (Rank, RegionName)) {
        let last_grant = self.last_grant(namespace);
        let ballot = self.ballots.get_mut(namespace).filter(|ballot| ballot.successor.as_ref() != Some(&successor));
        let Some(ballot) = ballot else { return };
        ballot.successor = Some(successor);
        let holder = ballot.claim.holder.clone();
        self.recheck(&holder, namespace);
        self.revoked.insert(namespace.clone(), Revocation { last_grant, at: now });
        self.changed.insert(namespace.clone());
    }

    pub fn vote(&mut self, now: Mono, from: &RegionName, election: Election) -> Votes {
        let mut votes = Votes::default();
        for Candidacy { namespace, base, round } in election.candidacies {
            // Without a ballot it cannot tell whether the candidate's record is the newest.
            let Some(Ballot { claim: known, successor, .. }) = self.ballots.get(&namespace) else { continue };
            if base.rank() < known.rank() && !is_active("Lease(StaleCandidateWins)") {
                votes.newer.push((namespace, known.clone())); // `lease` I2
                continue;
            }
            let wanted = (base.rank().at_term(round.term), from.clone());
            let is_repeated = successor.as_ref() == Some(&wanted);
            if let Some((rank, _)) = successor.as_ref().filter(|(rank, _)| *rank >= wanted.0 && !is_repeated) {
                votes.used_terms.push((namespace, rank.term));
                continue;
            }
            let is_vacant = base.holder == *from
                || (base.auto.is_eligible(from) && now >= self.last_heard(&base.holder) + known.timeout());
            // The winner of an earlier vote needs time to claim the namespace.
            let voted_at = self.revoked.get(&namespace).map_or(self.started, |revoked| revoked.at);
            let is_open =
                successor.as_ref().is_none_or(|(_, region)| region == from || now >= voted_at + known.timeout() / 2);
            if is_repeated || (is_vacant && is_open && round.term > base.rank().term) {
                if !round.is_pre_vote {
                    self.set_successor(now, &namespace, wanted);
                }
                votes.granted.push((namespace, round));
            }
        }
        votes
    }
}
