//! The limits on the number of topics per namespace and per tenant, for clients and for the admin API.
//!
//! **Tests**  `region/broker/src/session/tests/storms.rs`, `region/admin/src/tests/quotas.rs`.

use crate::BrokerContext;
use api::admin_command::AdminFailure;
use base::{Mono, TopicName};
use tenancy::accounts::Growth;

impl BrokerContext {
    /// Checks that `name` may have `count` partitions, or 1 for a topic without any. The topics that this shard is creating count.
    /// Returns what the caller must reserve in [`Self::new_topics`] if it goes on.
    ///
    /// # Errors
    /// The limit that it would exceed.
    pub fn check_topic_quota(&self, now: Mono, name: &TopicName, count: usize) -> Result<usize, AdminFailure> {
        let directory = &self.directory;
        let namespace = name.namespace();
        let tenant = name.tenant();
        let more = count.saturating_sub(directory.counted_as(name));
        if more > 0 {
            self.admit_growth(now, name, Growth::Memory)?;
        } else if name.partition().is_some() && !directory.has_topic(name) {
            self.admit_growth(now, name, Growth::Traffic)?;
        }
        let of_namespace = directory.effective_of_namespace(namespace).and_then(|own| own.limits.topics_per_namespace);
        let of_tenant = directory.tenant(tenant).and_then(|record| record.max_topics);
        if more <= self.new_topics.amount(now, tenant, name) || of_namespace.or(of_tenant).is_none() {
            return Ok(0);
        }
        let pending = self.new_topics.sum(now, tenant, |other| other.namespace() == namespace && other != name);
        if let Some(max) =
            of_namespace.filter(|max| directory.counted_topics(namespace) + pending + more > *max as usize)
        {
            return Err(AdminFailure::limit_reached(format!(
                "Exceed maximum number of topics in namespace {namespace}: its limit maxTopicsPerNamespace is {max}"
            )));
        }
        let used = directory.counted_topics_of_tenant(tenant) + self.new_topics.sum(now, tenant, |other| other != name);
        match of_tenant.filter(|max| used + more > *max as usize) {
            Some(max) => Err(AdminFailure::limit_reached(format!(
                "tenant {tenant} has reached its limit maxTopics of {max}: delete topics or raise it. Each partition counts: \
                 it has {used}, and {name} needs {more} more"
            ))),
            None => Ok(more),
        }
    }

    /// Counts a topic until [`Self::end_topic_creation`].
    pub fn begin_topic_creation(&self, name: &TopicName, count: usize) {
        self.new_topics.hold(name.tenant(), name.clone(), count.saturating_sub(self.directory.counted_as(name)));
    }

    /// Called when the view shows the topic, or its creation has failed.
    pub fn end_topic_creation(&self, name: &TopicName) {
        self.new_topics.release(name.tenant(), name);
    }
}
