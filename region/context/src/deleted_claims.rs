//! The message id claims of recently deleted topics (ADR 0023).
//!
//! A consumer outlives a forced deletion and keeps discarding ids up to its cumulative acknowledgement, so a topic that is
//! created again starts with the claim of its predecessor. The claims are kept in memory: such a consumer returns within seconds.
//!
//! **Invariants**
//! - I1  the claims of the last [`KEPT_MIN`] deletions are known, and at most twice as many.

use base::TopicName;
use link::cursors::IdClaim;
use std::collections::BTreeMap;

const KEPT_MIN: usize = 20_000;

/// Claims by topic name.
#[derive(Debug, Default)]
pub struct DeletedClaims {
    recent: BTreeMap<TopicName, IdClaim>,
    older: BTreeMap<TopicName, IdClaim>,
}

impl DeletedClaims {
    pub fn insert(&mut self, topic: TopicName, claim: IdClaim) {
        if self.recent.len() >= KEPT_MIN {
            self.older = std::mem::take(&mut self.recent); // I1
        }
        self.recent.insert(topic, claim);
    }

    pub fn get(&self, topic: &TopicName) -> Option<IdClaim> {
        self.recent.get(topic).or_else(|| self.older.get(topic)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_the_oldest_claims_are_dropped() {
        let topic = |number: usize| TopicName::parse(&format!("persistent://a/b/t{number}")).unwrap();
        let mut claims = DeletedClaims::default();
        (0..=2 * KEPT_MIN).for_each(|number| claims.insert(topic(number), IdClaim::default()));
        assert!(claims.get(&topic(0)).is_none());
        assert!(claims.get(&topic(KEPT_MIN)).is_some() && claims.get(&topic(2 * KEPT_MIN)).is_some());
    }
}
