//! Deletion of an inactive topic.
//!
//! The log is deleted first, then the record, policies and schemas in one transaction. Unlike an explicit deletion it leaves no
//! tombstone, so a region that uses the topic again recreates it.
//!
//! **Invariants**
//! - I1  clients are told to retry until this node's directory shows the topic deleted and it can be recreated.
//! - I2  a partitioned topic is deleted only in a transaction that finds none of its partitions.
//!
//! **Out of scope**  When to delete (`idle`).

use crate::broker::Broker;
use api::io::BrokerEffect;
use base::{Now, RequestId, TopicName};
use context::owners::NO_REPLY;
use meta_api::{Compare, MetaRequest, Write};
use tenancy::keys;
use topic::Topic;

/// Maximum schema versions or partitions per transaction; if there are more, their records are kept.
const TXN_KEYS_MAX: u32 = 1_000;

impl Broker {
    /// Deletes of the keys that only this topic uses. Partitions and regions share policies and schemas; the persistent and
    /// non-persistent topics of a name share schemas.
    pub(super) fn owned_key_deletions(&self, name: &TopicName) -> Vec<Write> {
        if name.partition().is_some() || self.core.is_replicated(name) {
            return Vec::new();
        }
        let is_shared = self.core.directory.exists_in_other_domain(name);
        let versions = self.core.schemas.versions(name).filter(|all| !is_shared && all.len() <= TXN_KEYS_MAX as usize);
        let schemas = versions.into_iter().flatten().map(|(version, _)| keys::schema_version_key(name, *version));
        schemas.chain([keys::topic_policies_key(name)]).map(|key| Write::Delete { key }).collect()
    }

    /// Called when the directory shows that a topic is deleted.
    pub(crate) fn handle_topic_gone(&mut self, now: Now, name: &TopicName) {
        let is_inactive = |slot: &_| self.topics.by_slot.get(slot).is_some_and(|topic| topic.admin.inactive.is_some());
        let Some(slot) = self.topics.slot_of(name).filter(is_inactive) else { return };
        self.with_topic(slot, now, Topic::handle_record_deleted); // I1
        if let Some(request) = self.partitioned_deletion(&name.partitioned()) {
            self.out.effect(BrokerEffect::Meta { id: RequestId::new(NO_REPLY, 0), request });
        }
    }

    fn partitioned_deletion(&self, name: &TopicName) -> Option<MetaRequest> {
        let directory = &self.core.directory;
        let count = directory.partitions(name).filter(|count| *count <= TXN_KEYS_MAX)?;
        let partitions = || (0..count).map(|index| name.with_partition(index));
        if !directory.defaults().delete_inactive_partitioned
            || self.core.is_replicated(name)
            || partitions().any(|partition| directory.has_topic(&partition))
        {
            return None;
        }
        let key = keys::partitioned_key(name);
        let mut compare = vec![Compare::Version { version: self.core.version_of(&key)?, key: key.clone() }];
        compare.extend(partitions().map(|partition| Compare::Absent { key: keys::topic_key(&partition) })); // I2
        let mut writes = self.owned_key_deletions(name);
        writes.push(Write::Delete { key });
        Some(MetaRequest::Txn { compare, writes })
    }
}
