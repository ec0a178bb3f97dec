//! A region's campaigns to become the primary of namespaces.
//!
//! **States**  pre-vote → vote → elected. The pre-vote changes nothing in the voters, so a standby that alone has lost the primary
//! disturbs no lease.

use crate::Claim;
use crate::messages::{Candidacy, Election, Round, Votes};
use base::{NamespaceName, RegionName};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Campaign {
    base: Claim,
    round: Round,
    votes: BTreeSet<RegionName>,
}

impl Campaign {
    fn has_majority(&self) -> bool {
        self.votes.len() >= self.base.majority()
    }

    fn begin(&mut self, term: u64, is_pre_vote: bool) {
        self.round = Round { term, is_pre_vote };
        self.votes = BTreeSet::new();
    }
}

/// An election that this region has won. It must replace the record of `base`, and no other, by one of this term.
#[derive(Clone, Copy, Debug)]
pub struct Elected<'a> {
    pub namespace: &'a NamespaceName,
    pub base: &'a Claim,
    pub term: u64,
    pub votes: &'a BTreeSet<RegionName>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Campaigns(BTreeMap<NamespaceName, Campaign>);

impl Campaigns {
    /// Runs a campaign against each of these claims, and ends all others.
    pub fn set(&mut self, wanted: impl IntoIterator<Item = (NamespaceName, Claim)>) {
        let mut running = std::mem::take(&mut self.0);
        for (namespace, base) in wanted {
            let round = Round { term: base.rank().term + 1, is_pre_vote: true };
            let kept = running.remove(&namespace).filter(|campaign| campaign.base == base);
            self.0.insert(namespace, kept.unwrap_or_else(|| Campaign { base, round, votes: BTreeSet::new() }));
        }
    }

    /// The voters of all campaigns.
    pub fn voters(&self) -> BTreeSet<&RegionName> {
        self.0.values().flat_map(|campaign| campaign.base.voters()).collect()
    }

    /// The request for the votes that this voter has not given.
    pub fn election(&self, voter: &RegionName) -> Option<Election> {
        let is_asked =
            |one: &Campaign| one.base.voters().contains(voter) && !one.votes.contains(voter) && !one.has_majority();
        let asked = self.0.iter().filter(|(_, campaign)| is_asked(campaign));
        let candidacies: Vec<_> = asked
            .map(|(namespace, one)| Candidacy {
                namespace: namespace.clone(),
                base: one.base.clone(),
                round: one.round,
            })
            .collect();
        (!candidacies.is_empty()).then_some(Election { candidacies })
    }

    /// Returns whether a campaign has reached its next state.
    pub fn handle_votes(&mut self, voter: &RegionName, Votes { granted, used_terms, .. }: Votes) -> bool {
        let mut has_advanced = false;
        for (namespace, term) in used_terms {
            let is_outbid = |one: &&mut Campaign| one.round.term <= term && !one.has_majority();
            if let Some(campaign) = self.0.get_mut(&namespace).filter(is_outbid) {
                campaign.begin(term.saturating_add(1), true);
            }
        }
        for (namespace, round) in granted {
            let counts =
                |one: &&mut Campaign| one.round == round && one.base.voters().contains(voter) && !one.has_majority();
            let Some(campaign) = self.0.get_mut(&namespace).filter(counts) else { continue };
            campaign.votes.insert(voter.clone());
            has_advanced |= campaign.has_majority();
            if campaign.has_majority() && round.is_pre_vote {
                campaign.begin(round.term, false);
            }
        }
        has_advanced
    }

    pub fn elected(&self) -> impl Iterator<Item = Elected<'_>> {
        let won = self.0.iter().filter(|(_, campaign)| campaign.has_majority());
        won.map(|(namespace, one)| Elected { namespace, base: &one.base, term: one.round.term, votes: &one.votes })
    }
}
