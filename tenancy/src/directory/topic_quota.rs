//! The number of topics that quotas count. A partition counts from the creation of its partitioned topic, though it gets a record of
//! its own only at its first use.
//!
//! **Tests**  `tests/directory.rs`.

use super::{Directory, NamespaceTopics};
use base::{NamespaceName, TenantName, TopicName};

impl NamespaceTopics {
    fn partitions(&self, topic: &TopicName) -> u32 {
        self.partitioned.get(&(topic.domain(), topic.local().into())).map_or(0, |record| record.partitions)
    }

    fn is_declared_partition(&self, topic: &TopicName) -> bool {
        topic.partition().is_some_and(|index| index < self.partitions(&topic.partitioned()))
    }

    /// The unused partitions that a change of this name's records can affect: itself, or its own.
    pub(super) fn unused_partitions_of(&self, topic: &TopicName) -> usize {
        if self.partitioned.is_empty() {
            return 0;
        }
        let names = self.of(topic.domain());
        let count = self.partitions(topic);
        let itself = usize::from(self.is_declared_partition(topic) && !names.contains_key(topic.local()));
        if count == 0 {
            return itself;
        }
        let prefix = format!("{}-partition-", topic.local());
        let is_index =
            |digits: &str| digits.parse::<u32>().is_ok_and(|index| index < count && index.to_string() == digits);
        let later = names.names_from(&prefix).map_while(|name| name.strip_prefix(&prefix).map(is_index));
        itself + count as usize - later.filter(|is_partition| *is_partition).count()
    }

    fn quota_count(&self) -> usize {
        self.count() + self.unused_partitions
    }
}

impl Directory {
    pub fn counted_topics(&self, namespace: &NamespaceName) -> usize {
        self.topics.get(namespace).map_or(0, NamespaceTopics::quota_count)
    }

    pub fn counted_topics_of_tenant(&self, tenant: &TenantName) -> usize {
        self.topics_in(tenant).map(NamespaceTopics::quota_count).sum()
    }

    /// As how many topics this name counts already.
    pub fn counted_as(&self, topic: &TopicName) -> usize {
        let Some(topics) = self.topics.get(topic.namespace()) else { return 0 };
        (topics.partitions(topic) as usize).max((self.has_topic(topic) || topics.is_declared_partition(topic)).into())
    }
}
