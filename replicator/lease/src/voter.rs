//! A voter: grants leases to primary regions, and votes for their successors.
//!
//! The caller stores every [`Voter::take_change`], and confirms that no other node has become the region's voter, before it sends a response.
//!
//! **Invariants**
//! - I1  a voter that starts assumes that it has just granted every lease, also of the namespaces that it does not know.
//! - I2  after a vote, or a later claim of another region, the former holder gets no grant.

mod rehearsal;

use crate::Claim;
use crate::claim::Rank;
use crate::messages::{Candidacy, Coverage, Election, Refusal, Renewal, RenewalOutcome, Renewed, Votes};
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

/// The voter has stopped granting a namespace to the holder of its ballot.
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

/// An uninterrupted series of a holder's requests to be replaced.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Resignation {
    holder: RegionName,
    since: Mono,
    lapses_at: Mono,
}

/// The response to one candidacy.
enum Vote {
    Granted,
    /// The candidate has missed this record.
    Outdated(Claim),
    /// The voter has given this term to another candidate.
    TermUsed(u64),
    Withheld,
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
    /// The namespaces whose ballots were lost with the region's disks.
    abstentions: BTreeSet<NamespaceName>,
    resignations: BTreeMap<NamespaceName, Resignation>,
}

impl Voter {
    pub fn new(now: Mono, ballots: BTreeMap<NamespaceName, Ballot>) -> Self {
        // I1: this stands for the time of every grant and vote that the voter does not remember.
        let started = if is_active("Lease(GrantsForgottenAtStart)") { Mono(0) } else { now };
        Self {
            started,
            ballots,
            changed: BTreeSet::new(),
            heard: BTreeMap::new(),
            revoked: BTreeMap::new(),
            checked: BTreeMap::new(),
            abstentions: BTreeSet::new(),
            resignations: BTreeMap::new(),
        }
    }

    /// The voter may have forgotten a vote or a bar in these namespaces. It grants none of them, and so gets no ballot to vote with.
    #[must_use]
    pub fn abstaining_from(self, namespaces: BTreeSet<NamespaceName>) -> Self {
        Self { abstentions: namespaces, ..self }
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

    /// The holder asks to be replaced. That lapses unless it is repeated. Its lease lasts until it expires after a vote (I2).
    pub fn record_resignation(&mut self, now: Mono, from: &RegionName, namespace: NamespaceName) {
        let Some(ballot) = self.ballots.get(&namespace).filter(|ballot| ballot.claim.holder == *from) else { return };
        let lapses_at = now + ballot.claim.timeout() / 2;
        let since = self.resigned_since(now, &namespace, from).unwrap_or(now);
        self.resignations.insert(namespace, Resignation { holder: from.clone(), since, lapses_at });
    }

    pub fn resigned_since(&self, now: Mono, namespace: &NamespaceName, holder: &RegionName) -> Option<Mono> {
        let resignation = self.resignations.get(namespace)?;
        (resignation.holder == *holder && now < resignation.lapses_at).then_some(resignation.since)
    }

    /// Since when the holder of a namespace has been silent, or has asked to be replaced.
    pub fn absent_since(&self, now: Mono, namespace: &NamespaceName, holder: &RegionName) -> Mono {
        let last_heard = self.last_heard(holder);
        self.resigned_since(now, namespace, holder).map_or(last_heard, |since| since.min(last_heard))
    }

    pub fn renew(&mut self, now: Mono, from: &RegionName, renewal: Renewal) -> Renewed {
        let Renewal { stamp, coverage, claims, released } = renewal;
        let key = (from.clone(), stamp.holder);

        // The response grants the claims that the renewal leaves out, so the voter must have checked those before.
        if let Coverage::ChangesAfter(since) = coverage {
            let checked = self.checked.get(&key);
            if !checked.is_some_and(|checked| (since..=stamp.generation).contains(&checked.generation)) {
                return Renewed { stamp, outcome: RenewalOutcome::NeedsAllClaims };
            }
        }
        let before = self.checked.remove(&key).unwrap_or_default();
        let mut refused = match coverage {
            Coverage::AllClaims => BTreeMap::new(),
            Coverage::ChangesAfter(_) => before.refused,
        };

        for namespace in &released {
            refused.remove(namespace);
        }
        for (namespace, claim) in claims {
            match self.grant(now, from, &namespace, claim) {
                Ok(()) => refused.remove(&namespace),
                Err(refusal) => refused.insert(namespace, refusal),
            };
        }

        // Forgetting is safe: the holders that still run send all their claims again.
        if self.checked.len() >= CHECKED_MAX {
            self.checked.clear();
        }
        self.checked.insert(key, Checked { generation: stamp.generation, refused: refused.clone() });
        self.heard.insert(from.clone(), now);
        Renewed { stamp, outcome: RenewalOutcome::Granted { except: refused.into_iter().collect() } }
    }

    /// Makes the holders of a region send their claim of a namespace again (I2).
    fn recheck(&mut self, region: &RegionName, namespace: &NamespaceName) {
        if is_active("Lease(RenewalsNotChecked)") {
            return;
        }
        let holders = (region.clone(), u64::MIN)..=(region.clone(), u64::MAX);
        for (_, checked) in self.checked.range_mut(holders) {
            checked.refused.insert(namespace.clone(), Refusal::Outdated);
        }
    }

    fn grant(&mut self, now: Mono, from: &RegionName, namespace: &NamespaceName, claim: Claim) -> Result<(), Refusal> {
        if claim.holder != *from || claim.auto.settings.check().is_err() {
            return Err(Refusal::Outdated);
        }
        if self.abstentions.contains(namespace) {
            return Err(Refusal::NotExpired);
        }
        let timeout = claim.timeout();
        self.accept(now, namespace, claim)?;

        // I1: a voter that has lost its disk may have granted the namespace to another region just before it started.
        if let Some(ballot) = self.ballots.get_mut(namespace)
            && ballot.is_new
        {
            if now < self.started + timeout && !is_active("Lease(EmptyVoterGrants)") {
                return Err(Refusal::NotExpired);
            }
            ballot.is_new = false;
            self.changed.insert(namespace.clone());
        }
        Ok(())
    }

    /// Checks a claim against the ballot, and makes it the ballot if it is later.
    fn accept(&mut self, now: Mono, namespace: &NamespaceName, claim: Claim) -> Result<(), Refusal> {
        let Some(Ballot { claim: known, successor, .. }) = self.ballots.get(namespace) else {
            self.store(namespace, claim);
            return Ok(());
        };
        let is_later = claim.is_later_than(known);
        let is_same_term = claim.rank().is_in_term_of(known.rank());
        let is_same_holder = claim.holder == known.holder;

        // The nodes of a region get its records at different times, so the holder's earlier claims of this term stay valid.
        let is_current = is_same_holder && is_same_term;
        if !is_later && !is_current {
            return Err(Refusal::Outdated);
        }
        if let Some((promised, _)) = successor
            && claim.rank() < *promised
            && !is_active("Lease(GrantsAfterVote)")
        {
            return Err(Refusal::Voted); // I2
        }
        if !is_later {
            return Ok(());
        }

        // `lease` I1. A holder that has handed over stopped serving before it wrote that record.
        let is_handed_over = is_same_term && claim.handed_over_by() == Some(&known.holder);
        let is_expired = now >= self.last_grant(namespace) + known.timeout() || is_active("Lease(ExpiryNotAwaited)");
        if !is_same_holder && !is_handed_over && !is_expired {
            // Without a successor the former holder would go on renewing, and its lease would never expire.
            self.set_successor(now, namespace, (claim.rank(), claim.holder));
            return Err(Refusal::NotExpired);
        }
        self.store(namespace, claim);
        Ok(())
    }

    /// The last time at which the holder of a ballot may have got a grant.
    fn last_grant(&self, namespace: &NamespaceName) -> Mono {
        if let Some(Ballot { claim, successor: None, .. }) = self.ballots.get(namespace) {
            return self.last_heard(&claim.holder);
        }
        // The holder may still renew other namespaces, but has got no grant of this one since the revocation.
        self.revoked.get(namespace).map_or(self.started, |revoked| revoked.last_grant)
    }

    fn store(&mut self, namespace: &NamespaceName, mut claim: Claim) {
        let mut is_new = true;
        if let Some(former) = self.ballots.remove(namespace) {
            debug_assert!(claim.is_later_than(&former.claim), "the rank of a ballot only grows");
            claim.inherit_writer_number(&former.claim);
            is_new = former.is_new;
            if former.claim.holder != claim.holder {
                self.recheck(&former.claim.holder, namespace);
            }
        }

        self.ballots.insert(namespace.clone(), Ballot { claim, successor: None, is_new });
        self.revoked.remove(namespace);
        self.changed.insert(namespace.clone());
    }

    /// Stops the grants to the holder of a ballot (I2).
    fn set_successor(&mut self, now: Mono, namespace: &NamespaceName, successor: (Rank, RegionName)) {
        // Read first: once the ballot has a successor, `last_grant` returns what is recorded below.
        let last_grant = self.last_grant(namespace);
        let Some(ballot) = self.ballots.get_mut(namespace) else { return };
        // A repeated request must not prolong the time that the successor has to claim the namespace.
        if ballot.successor.as_ref() == Some(&successor) {
            return;
        }
        ballot.successor = Some(successor);

        let holder = ballot.claim.holder.clone();
        self.recheck(&holder, namespace);
        self.revoked.insert(namespace.clone(), Revocation { last_grant, at: now });
        self.changed.insert(namespace.clone());
    }

    pub fn vote(&mut self, now: Mono, from: &RegionName, election: Election) -> Votes {
        let rehearsal = election.rehearsal.map(|request| self.rehearse(now, from, request));
        let mut votes = Votes { rehearsal, ..Votes::default() };
        for candidacy in election.candidacies {
            let vote = self.decide(now, from, &candidacy);
            let Candidacy { namespace, base, round } = candidacy;
            match vote {
                Vote::Granted => {
                    if !round.is_pre_vote {
                        self.set_successor(now, &namespace, (base.rank().at_term(round.term), from.clone()));
                    }
                    votes.granted.push((namespace, round));
                }
                Vote::Outdated(newer) => votes.newer.push((namespace, newer)),
                Vote::TermUsed(term) => votes.used_terms.push((namespace, term)),
                Vote::Withheld => (),
            }
        }
        votes
    }

    /// The rules are the same for a pre-vote and a vote.
    fn decide(&self, now: Mono, candidate: &RegionName, candidacy: &Candidacy) -> Vote {
        let Candidacy { namespace, base, round } = candidacy;
        // Without a ballot the voter cannot tell whether the candidate's record is the newest.
        let Some(Ballot { claim: known, successor, .. }) = self.ballots.get(namespace) else { return Vote::Withheld };
        if known.is_later_than(base) && !is_active("Lease(StaleCandidateWins)") {
            return Vote::Outdated(known.clone()); // `lease` I2
        }

        if let Some((promised, promised_to)) = successor {
            let wanted = base.rank().at_term(round.term);
            // The first response may have been lost.
            if *promised == wanted && promised_to == candidate {
                return Vote::Granted;
            }
            if *promised >= wanted {
                return Vote::TermUsed(promised.term);
            }
            // The winner of an earlier vote needs time to claim the namespace.
            let voted_at = self.revoked.get(namespace).map_or(self.started, |revoked| revoked.at);
            if promised_to != candidate && now < voted_at + known.timeout() / 2 {
                return Vote::Withheld;
            }
        }

        // A primary campaigns to get back the voters of a failed election. It displaces no other region, so it need not wait.
        let is_primary = base.holder == *candidate;
        let is_primary_absent = now >= self.absent_since(now, namespace, &base.holder) + known.timeout();
        let may_lead = is_primary || (base.auto.is_eligible(candidate) && is_primary_absent);
        if may_lead && round.term > base.rank().term { Vote::Granted } else { Vote::Withheld }
    }
}
