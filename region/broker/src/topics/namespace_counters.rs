//! Per-namespace counters, which outlive their topics.
//!
//! A topic's counters are added to its namespace when they are collected and when it closes, so the message path has no overhead.
//!
//! **Invariants**
//! - I1  a namespace's counters never decrease while it exists, whenever its topics are loaded, closed or collected.

use api::stats::{Counters, TopicMetrics};
use base::{NamespaceName, OwnerId};
use context::BrokerContext;
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(crate) struct NamespaceCounters {
    by_namespace: BTreeMap<NamespaceName, Counters>,
    /// The amounts already added for each loaded topic.
    added: BTreeMap<OwnerId, Counters>,
}

impl NamespaceCounters {
    /// Adds a topic's increase and returns its namespace's counters.
    pub(crate) fn add(&mut self, slot: OwnerId, topic: &TopicMetrics) -> Counters {
        let sum = self.by_namespace.entry(topic.name.namespace().clone()).or_default();
        if topic.counters != Counters::default() {
            let before = self.added.insert(slot, topic.counters).unwrap_or_default();
            sum.add_growth(&before, &topic.counters); // I1
        }
        *sum
    }

    pub(crate) fn of(&self, namespace: &NamespaceName) -> Counters {
        self.by_namespace.get(namespace).copied().unwrap_or_default()
    }

    /// Adds the final counters of an unloaded topic.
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
