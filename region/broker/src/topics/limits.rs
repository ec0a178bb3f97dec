//! Limits on the number of topics per namespace and per tenant.
//!
//! **Invariants**
//! - I1  topics that this node is creating count, so concurrent creations cannot exceed a limit.
//!
//! **Tests**  `session/tests/storms.rs`.

use api::event::{BrokerError, ErrorCode};
use base::{NamespaceName, TenantName, TopicName};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::Directory;

/// Topics that are being created here, until the directory shows them.
#[derive(Debug, Default)]
pub(crate) struct PendingTopics(BTreeMap<NamespaceName, BTreeSet<TopicName>>);

impl PendingTopics {
    pub(crate) fn begin(&mut self, topic: &TopicName) {
        self.0.entry(topic.namespace().clone()).or_default().insert(topic.clone());
    }

    pub(crate) fn end(&mut self, topic: &TopicName) {
        if self.0.get_mut(topic.namespace()).is_some_and(|topics| topics.remove(topic) && topics.is_empty()) {
            self.0.remove(topic.namespace());
        }
    }

    /// Checks the limits for a new topic that counts as `more` topics.
    ///
    /// # Errors
    /// The limit that it would exceed.
    pub(crate) fn check_limits(&self, directory: &Directory, name: &TopicName, more: usize) -> Result<(), BrokerError> {
        let (namespace, tenant) = (name.namespace(), name.tenant());
        if self.has(name) {
            return Ok(());
        }
        let limit =
            directory.effective_of_namespace(namespace).and_then(|policies| policies.limits.topics_per_namespace);
        let count = || directory.topic_count(namespace) + self.of_namespace(namespace); // I1
        if let Some(max) = limit.filter(|max| count() + more > *max as usize) {
            let text = format!(
                "Exceed maximum number of topics in namespace {namespace}: its limit maxTopicsPerNamespace is {max}"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        let limit = directory.tenant(tenant).and_then(|tenant| tenant.max_topics);
        // A partition metadata request creates a partitioned topic but none of its partitions.
        let count = || directory.topic_count_of_tenant(tenant).max(directory.partitioned_count_of_tenant(tenant));
        if let Some(max) = limit.filter(|max| count() + self.of_tenant(tenant) + more > *max as usize) {
            let text = format!("tenant {tenant} has reached its limit maxTopics of {max}: delete topics or raise it");
            return Err((ErrorCode::NotAllowed, text));
        }
        Ok(())
    }

    fn has(&self, topic: &TopicName) -> bool {
        self.0.get(topic.namespace()).is_some_and(|topics| topics.contains(topic))
    }

    pub(crate) fn of_namespace(&self, namespace: &NamespaceName) -> usize {
        self.0.get(namespace).map_or(0, BTreeSet::len)
    }

    fn of_tenant(&self, tenant: &TenantName) -> usize {
        self.0.iter().filter(|(namespace, _)| namespace.tenant() == tenant).map(|(_, topics)| topics.len()).sum()
    }
}
