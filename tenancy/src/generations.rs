//! Generations of topic names, by which standby regions follow the deletions in a protected namespace (ADR 0042).
//!
//! The primary region raises a name's generation in the transaction that deletes its topic. Regions exchange entries and records
//! of a name only while they agree on its generation, so nothing of a deleted topic reaches its successor.
//!
//! **Invariants**
//! - I1  a standby deletes its replica only if the primary has deleted the topic after the standby's generation began.
//! - I2  the primary deletes nothing because of another region's record: it overrules that record, and all replicas stay.
//! - I3  a namespace keeps at most [`DELETED_MAX`] records of names that no topic has; a new one evicts the oldest.
//! - I4  a deletion that is two failovers old is not followed: this region may have been the primary between them.
//!
//! **Out of scope**  Writing the records (`context::tombstones`), sending and applying them (`broker::replication`).

use crate::digest_of;
use base::{NamespaceName, TopicName};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const DELETED_MAX: usize = 10_000;
/// Regions evict independently, so they compare only the newest records.
const COMPARED_MAX: usize = DELETED_MAX / 2;

/// The metadata record of a name's deletions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Generation {
    pub number: u64,
    /// Replicas of a lower generation are deleted.
    pub floor: u64,
    /// The time of the last deletion, in Unix milliseconds. It only orders the eviction.
    pub deleted_ms: u64,
    /// The term of the primary record at that deletion.
    pub term: u64,
    /// This region has yet to delete its replica. Not replicated.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_pending: bool,
}

impl Generation {
    /// The record after the primary has deleted the topic.
    #[must_use]
    pub fn after_deletion(self, now_ms: u64, term: u64) -> Self {
        let number = self.number.saturating_add(1);
        Self { number, floor: number, deleted_ms: now_ms, term, is_pending: false }
    }

    /// Two regions that both acted as the primary may have used one number.
    fn rank(self) -> (u64, u64, u64) {
        (self.number, self.floor, self.deleted_ms)
    }

    /// A standby's record after it has received the primary's in `term`; `None` if it stays.
    pub fn following(self, primary: Self, term: u64) -> Option<Self> {
        let may_have_served = term > primary.term.saturating_add(1); // I4
        let is_pending = self.is_pending || (primary.floor > self.number && !may_have_served); // I1
        (primary.rank() > self.rank()).then_some(Self { is_pending, ..primary })
    }

    /// The primary's record after it has received another region's; `None` if it stays (I2).
    pub fn overruling(self, other: Self) -> Option<Self> {
        let number = other.number.saturating_add(1);
        let deleted_ms = other.deleted_ms;
        (other.rank() > self.rank()).then_some(Self { number, deleted_ms, ..self })
    }
}

#[derive(Debug, Default)]
struct OfNamespace {
    by_name: BTreeMap<TopicName, Generation>,
    /// The digest of each record.
    by_age: BTreeMap<(u64, TopicName), u64>,
}

/// All generation records of a region.
#[derive(Debug, Default)]
pub struct Generations {
    namespaces: BTreeMap<NamespaceName, OfNamespace>,
    pending: BTreeSet<TopicName>,
}

impl Generations {
    pub(crate) fn set(&mut self, name: &TopicName, record: Option<Generation>) {
        let own = self.namespaces.entry(name.namespace().clone()).or_default();
        if let Some(old) = own.by_name.remove(name) {
            own.by_age.remove(&(old.deleted_ms, name.clone()));
            self.pending.remove(name);
        }
        if let Some(record) = record {
            own.by_name.insert(name.clone(), record);
            own.by_age.insert((record.deleted_ms, name.clone()), digest_of(&(name, record)));
            self.pending.extend(record.is_pending.then(|| name.clone()));
        } else if own.by_name.is_empty() {
            self.namespaces.remove(name.namespace());
        }
    }

    /// Generation 0 for a name that was never deleted.
    pub fn of(&self, name: &TopicName) -> Generation {
        self.namespaces.get(name.namespace()).and_then(|own| own.by_name.get(name)).copied().unwrap_or_default()
    }

    /// The names whose replicas this region has yet to delete.
    pub fn pending(&self) -> &BTreeSet<TopicName> {
        &self.pending
    }

    /// Equal in two regions if both have applied the same deletions.
    pub fn digest(&self, namespace: &NamespaceName) -> u64 {
        let records = self.namespaces.get(namespace).into_iter().flat_map(|own| own.by_age.values().rev());
        records.take(COMPARED_MAX).fold(0, |all, one| all ^ one)
    }

    /// The name whose record makes room for another one (I3).
    pub(crate) fn evicted(&self, namespace: &NamespaceName, exists: impl Fn(&TopicName) -> bool) -> Option<&TopicName> {
        let own = self.namespaces.get(namespace)?;
        let older = own.by_age.keys().take((own.by_age.len() + 1).saturating_sub(DELETED_MAX));
        older.map(|(_, name)| name).find(|name| !exists(name) && !self.pending.contains(*name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Generation = Generation { number: 0, floor: 0, deleted_ms: 0, term: 0, is_pending: false };

    fn topic(name: &str) -> TopicName {
        TopicName::parse(&format!("persistent://acme/orders/{name}")).unwrap()
    }

    #[test]
    fn i1_a_standby_deletes_its_replica_once_for_any_number_of_deletions() {
        let primary = FIRST.after_deletion(5, 0).after_deletion(6, 0);
        let standby = FIRST.following(primary, 0).unwrap();
        assert!(standby.is_pending, "I1");
        let done = Generation { is_pending: false, ..standby };
        assert_eq!(
            (done, done.following(primary, 0), done.following(FIRST.after_deletion(5, 0), 0)),
            (primary, None, None),
            "I1"
        );
    }

    #[test]
    fn i4_a_region_that_may_have_served_since_a_deletion_keeps_its_replica() {
        let is_deleted = |term| FIRST.following(FIRST.after_deletion(5, 1), term).unwrap().is_pending;
        assert_eq!([1, 2, 3].map(is_deleted), [true, true, false], "I4");
    }

    #[test]
    fn i2_a_deletion_by_a_former_primary_removes_no_replica() {
        let former = FIRST.after_deletion(5, 0);
        let primary = FIRST.overruling(former).unwrap();
        for standby in [FIRST, former] {
            assert_eq!(standby.following(primary, 0), Some(primary), "I2");
        }
        assert_eq!(primary.overruling(primary), None);
        assert!(primary.following(primary.after_deletion(9, 0), 0).unwrap().is_pending);
    }

    #[test]
    fn i3_the_oldest_record_without_a_topic_is_evicted_and_the_digest_stays() {
        let mut all = Generations::default();
        let namespace = topic("t").namespace().clone();
        for at in 0..=DELETED_MAX as u64 {
            assert_eq!(all.evicted(&namespace, |_| false).is_some(), at == DELETED_MAX as u64, "I3");
            all.set(&topic(&format!("t{at}")), Some(FIRST.after_deletion(at, 0)));
        }
        assert_eq!(all.evicted(&namespace, |name| *name == topic("t0")), Some(&topic("t1")), "I3");
        let digest = all.digest(&namespace);
        all.set(&topic("t1"), None);
        assert_eq!(all.digest(&namespace), digest);
        all.set(&topic("new"), Some(FIRST.after_deletion(u64::MAX, 0)));
        assert_ne!(all.digest(&namespace), digest);
    }
}
