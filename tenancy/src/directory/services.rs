//! The system topics of the MQTT and AMQP services (ADR 0031): their names, and the policies that do not apply to them.

use super::Directory;
use crate::effective::EffectivePolicies;
use crate::geo_durability::GeoDurability;
use crate::retention::Retention;
use crate::service::Kind;
use base::{Domain, NamespaceName, TopicName};

/// A namespace has this property while its services are restored. They do not run then, and their topics keep every entry.
pub const RESTORING_SERVICES: &str = "meridian.restore.services";

/// A system topic of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceTopic {
    /// The log of its table.
    State(Kind),
    /// Messages that have no ordinary topic.
    Data(Kind),
}

impl ServiceTopic {
    /// `None` for any other topic.
    pub fn of(topic: &TopicName) -> Option<Self> {
        Kind::ALL.into_iter().find_map(|kind| match topic.local().strip_prefix(kind.state_topic())? {
            _ if !topic.is_persistent() => None,
            "" => Some(Self::State(kind)),
            rest => rest.starts_with('_').then_some(Self::Data(kind)),
        })
    }

    pub fn is_state(topic: &TopicName) -> bool {
        matches!(Self::of(topic), Some(Self::State(_)))
    }

    pub fn kind(self) -> Kind {
        let (Self::State(kind) | Self::Data(kind)) = self;
        kind
    }

    /// The name of a namespace's state topic.
    pub fn state(kind: Kind, namespace: &NamespaceName) -> Option<TopicName> {
        TopicName::new(Domain::Persistent, namespace.clone(), kind.state_topic()).ok()
    }
}

impl Directory {
    /// Whether the namespace uses this protocol.
    pub fn has_state_topic(&self, kind: Kind, namespace: &NamespaceName) -> bool {
        self.topics.get(namespace).is_some_and(|topics| topics.persistent.contains_key(kind.state_topic()))
    }

    pub fn is_restoring_services(&self, namespace: &NamespaceName) -> bool {
        self.namespace(namespace).is_some_and(|policies| policies.properties.contains_key(RESTORING_SERVICES))
    }

    /// Only the service removes entries from its topics. They have one writer, so they are replicated only with a primary region.
    pub(super) fn with_service_rules(&self, topic: &TopicName, policies: EffectivePolicies) -> EffectivePolicies {
        let Some(own) = ServiceTopic::of(topic) else { return self.with_queue_rules(topic, policies) };
        let backlog_quotas = (policies.backlog_by_age, policies.backlog_by_bytes);
        let mut policies = self.without_restrictions(policies);
        match own {
            ServiceTopic::State(_) => {
                policies.geo_durability = GeoDurability::Async;
                (policies.rates.topic_dispatch, policies.rates.subscription_dispatch) = Default::default();
            }
            ServiceTopic::Data(_) => (policies.backlog_by_age, policies.backlog_by_bytes) = backlog_quotas,
        }
        let primary = self.primary(topic.namespace()).and_then(|record| record.home.as_ref());
        if !primary.is_some_and(|primary| policies.replication_clusters.contains(primary)) {
            policies.replication_clusters.retain(|region| *region == self.cluster);
            policies.geo_durability = GeoDurability::Async;
        }
        let (storage, is_held) = (&mut policies.storage, self.is_restoring_services(topic.namespace()));
        storage.retention = if is_held { Retention::new(-1, -1) } else { Retention::default() };
        (storage.compaction_threshold_bytes, storage.subscription_expiration_minutes) = (None, None);
        policies
    }
}
