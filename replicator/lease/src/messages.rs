//! The requests to a voter, and its responses. Each covers many namespaces, and may be lost, repeated or delayed.

use crate::Claim;
use base::NamespaceName;
use serde::{Deserialize, Serialize};

/// Asks for the leases of all claims of one holder.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Renewal {
    pub(crate) stamp: Stamp,
    /// The last generation that the voter has responded to, or 0.
    pub(crate) since: u64,
    /// Those that have changed after it or were refused, so that a renewal's size does not grow with the namespaces.
    pub(crate) claims: Vec<(NamespaceName, Claim)>,
    /// The refused namespaces that the holder no longer claims.
    pub(crate) released: Vec<NamespaceName>,
}

/// Those of one holder are in the order of their renewals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct Stamp {
    /// Random for each holder and start.
    pub(crate) holder: u64,
    /// Counts the changes of its claims.
    pub(crate) generation: u64,
    /// On its monotonic clock.
    pub(crate) sent_at: u64,
}

/// The response to a [`Renewal`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Renewed {
    pub(crate) stamp: Stamp,
    /// All others are granted. `None`: nothing is, because the voter needs all claims.
    pub(crate) refused: Option<Vec<(NamespaceName, Refusal)>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Refusal {
    /// Another region may still hold the lease.
    NotExpired,
    /// The voter has a later claim, or needs this one again to tell.
    Outdated,
    /// It has voted for a successor, which has not claimed the namespace.
    Voted,
}

/// Asks for votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Election {
    pub(crate) candidacies: Vec<Candidacy>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Candidacy {
    pub(crate) namespace: NamespaceName,
    /// The newest record that the candidate has.
    pub(crate) base: Claim,
    pub(crate) round: Round,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Round {
    pub(crate) term: u64,
    /// The voter only says how it would vote.
    pub(crate) is_pre_vote: bool,
}

/// The response to an [`Election`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Votes {
    pub(crate) granted: Vec<(NamespaceName, Round)>,
    /// The terms in which the voter has voted for others.
    pub(crate) used_terms: Vec<(NamespaceName, u64)>,
    /// The records that the candidate has missed.
    pub newer: Vec<(NamespaceName, Claim)>,
}
