//! The counters of namespaces, which outlive their topics.
//!
//! **What**  What a topic has counted is added to its namespace when somebody looks at it, and when it ends: messages pay nothing.
//!
//! **Invariants**
//! - I1  the counters of a namespace only grow while it exists, whenever its topics come, go or are looked at.

use crate::context::BrokerContext;
use crate::stats::{Counters, TopicMetrics};
use base::{NamespaceName, OwnerId};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct NamespaceCounters {
    by_namespace: BTreeMap<NamespaceName, Counters>,
    /// What was added of loaded topics so far.
    added: BTreeMap<OwnerId, Counters>,
}

impl NamespaceCounters {
    /// Adds what is new of a topic, and answers the counters of its namespace.
    pub(crate) fn add(&mut self, slot: OwnerId, topic: &TopicMetrics) -> Counters {
        let sum = self.by_namespace.entry(topic.name.namespace().clone()).or_default();
        if topic.counters != Counters::default() {
            let before = self.added.insert(slot, topic.counters).unwrap_or_default();
            sum.add_growth(&before, &topic.counters); // I1
        }
        *sum
    }

    /// A topic is loaded no longer.
    pub(crate) fn end(&mut self, slot: OwnerId, topic: &TopicMetrics, core: &BrokerContext) {
        self.add(slot, topic);
        self.added.remove(&slot);
        self.forget_if_deleted(topic.name.namespace(), core);
    }

    pub(crate) fn forget_if_deleted(&mut self, namespace: &NamespaceName, core: &BrokerContext) {
        if core.directory.namespace(namespace).is_none() {
            self.by_namespace.remove(namespace);
        }
    }
}
