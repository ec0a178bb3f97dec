//! Topic ids, by which Kafka's clients name topics. They are derived from the metadata, not stored.
//!
//! The high half of an id is a hash of the topic's name, and the low half identifies its creation. A partitioned topic's creation
//! time is replicated with it, so its id is the same in every region.

use super::{Directory, NamespaceTopics};
use base::{Domain, NamespaceName, TopicName};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

/// Distinguishes a topic from the others of its namespace, and from a deleted one of the same name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicId(pub u128);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicInfo {
    pub id: TopicId,
    /// 0 if the topic is not partitioned.
    pub partitions: u32,
}

impl TopicInfo {
    /// The number of partitions that a Kafka client sees.
    pub fn count(self) -> u32 {
        self.partitions.max(1)
    }
}

/// The top bit is clear, so that an id in Base64 never starts with a hyphen, like a command-line flag.
fn name_hash(local: &str) -> u64 {
    Sha256::digest(local).first_chunk().map_or(0, |first| u64::from_be_bytes(*first) >> 1)
}

fn has_id(topic: &TopicName) -> bool {
    topic.is_persistent() && topic.partition().is_none() && !topic.is_system()
}

impl NamespaceTopics {
    /// Updates the index of names after a change of the topic's records.
    pub(super) fn reindex(&mut self, topic: &TopicName) {
        let Some(index) = self.by_name_hash.get_mut().filter(|_| has_id(topic)) else { return };
        let local = topic.local();
        let entry = (name_hash(topic.local()), topic.local().into());
        if self.persistent.contains_key(local) || self.partitioned.contains_key(&(Domain::Persistent, local.into())) {
            index.insert(entry);
        } else {
            index.remove(&entry);
        }
    }

    fn index(&self, namespace: &NamespaceName) -> &BTreeSet<(u64, Box<str>)> {
        self.by_name_hash.get_or_init(|| {
            let plain = self.persistent.names_from("").map(|local| (Domain::Persistent, local));
            let all = plain.chain(self.partitioned.keys().map(|(domain, local)| (*domain, local.to_string())));
            let names = all.filter_map(|(domain, local)| TopicName::new(domain, namespace.clone(), &local).ok());
            names.filter(has_id).map(|topic| (name_hash(topic.local()), topic.local().into())).collect()
        })
    }
}

impl Directory {
    /// `None` for a missing, non-persistent or system topic, and for a partition.
    pub fn topic_info(&self, topic: &TopicName) -> Option<TopicInfo> {
        let (creation, partitions) = match self.partitioned(topic) {
            _ if !has_id(topic) => return None,
            Some(record) => (record.created_ms.unwrap_or(1), record.partitions),
            None => (self.incarnation(topic)?, 0),
        };
        Some(TopicInfo { id: TopicId((u128::from(name_hash(topic.local())) << 64) | u128::from(creation)), partitions })
    }

    pub fn topic_by_id(&self, namespace: &NamespaceName, id: TopicId) -> Option<TopicName> {
        let hash = u64::try_from(id.0 >> 64).ok()?;
        let from = self.topics.get(namespace)?.index(namespace).range((hash, Box::default())..);
        from.take_while(|(own, _)| *own == hash)
            .filter_map(|(_, local)| TopicName::new(Domain::Persistent, namespace.clone(), local).ok())
            .find(|topic| self.topic_info(topic).is_some_and(|info| info.id == id))
    }
}
