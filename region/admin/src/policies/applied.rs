//! Inherited (`applied`) policy values of a topic: from its namespace, else from the region, with their source.
//!
//! **Out of scope**  The broker's typed equivalent (`tenancy::EffectivePolicies`).

use crate::handler::record::{no_namespace, policies};
use crate::handler::step::Context;
use crate::http::response::{ApiError, fields};
use crate::policies::namespace_policies::TABLE;
use base::{NamespaceName, TopicName};
use serde::Serialize;
use serde_json::{Map, Value, json};
use tenancy::{
    BacklogQuotaType, BacklogQuotas, Directory, EffectivePolicies, GeoDurability, Policies, SchemaCompatibility,
};

/// The level that a value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub(crate) enum Source {
    Topic,
    Namespace,
    Broker,
}

/// The namespace and region policies that the topics of one namespace inherit.
pub(crate) struct Inherited<'a> {
    directory: &'a Directory,
    policies: &'a Policies,
    fields: Map<String, Value>,
    effective: EffectivePolicies,
    default_retention: tenancy::Retention,
}

impl<'a> Inherited<'a> {
    pub(crate) fn of(context: &'a Context<'_>, namespace: &NamespaceName) -> Result<Self, ApiError> {
        let directory = context.directory();
        let policies = policies(context, namespace)?;
        let effective = directory.effective_of_namespace(namespace).ok_or_else(|| no_namespace(context, namespace))?;
        let default_retention = directory.defaults().retention;
        Ok(Self { directory, policies, fields: fields(policies)?, effective, default_retention })
    }

    pub(crate) fn of_topic(context: &'a Context<'_>, topic: &TopicName) -> Result<Self, ApiError> {
        let default_retention = context.directory().default_retention(topic);
        Ok(Self { default_retention, ..Self::of(context, topic.namespace())? })
    }

    /// The inherited value of the namespace policy at `path`.
    pub(crate) fn value(&self, path: &str) -> Option<(Value, Source)> {
        let own = self.of_namespace(path).map(|value| (value, Source::Namespace));
        own.or_else(|| self.of_region(path).map(|value| (value, Source::Broker)))
    }

    /// Both effective quotas of a topic that sets `own`, and the most specific level that sets one.
    pub(crate) fn quotas(&self, mut own: BacklogQuotas) -> (BacklogQuotas, Source) {
        let source = match (own.is_empty(), self.policies.backlog_quotas.is_empty()) {
            (false, _) => Source::Topic,
            (true, false) => Source::Namespace,
            (true, true) => Source::Broker,
        };
        own.entry(BacklogQuotaType::DestinationStorage).or_insert(self.effective.backlog_by_bytes);
        own.entry(BacklogQuotaType::MessageAge).or_insert(self.effective.backlog_by_age);
        (own, source)
    }

    /// The offload policies of a topic that sets `own`, merged field by field, and the most specific level that sets one.
    pub(crate) fn offload(&self, own: Option<&Value>) -> Option<(Value, Source)> {
        let single = |path| self.of_namespace(path).filter(|value| *value != -1);
        let singles = [
            ("managedLedgerOffloadThresholdInBytes", single("offloadThreshold")),
            ("managedLedgerOffloadThresholdInSeconds", single("offloadThresholdInSeconds")),
            ("managedLedgerOffloadDeletionLagInMillis", self.of_namespace("offloadDeletionLagMs")),
        ];
        let mut merged: Map<_, _> =
            singles.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
        let levels = [self.policies.offload_policies.as_ref(), own.and_then(Value::as_object)];
        merged.extend(levels.into_iter().flatten().flat_map(Map::clone).filter(|(_, value)| !value.is_null()));
        let is_set = !merged.is_empty() || levels != [None, None];
        is_set.then(|| (Value::Object(merged), if own.is_some() { Source::Topic } else { Source::Namespace }))
    }

    fn of_namespace(&self, path: &str) -> Option<Value> {
        let policies = self.policies;
        let cluster = self.directory.cluster_name().as_str();
        let own = TABLE.iter().find(|row| row.path == path).and_then(|row| row.value(&self.fields, cluster)).cloned();
        match path {
            "replication" => Some(json!(policies.replication_clusters)),
            "dispatchRate" => own.or_else(|| policies.cluster_dispatch_rate.get(cluster).map(|rate| json!(rate))),
            "schemaValidationEnforced" | "encryptionRequired" => own.filter(|flag| *flag == true),
            "subscriptionTypesEnabled" => own.filter(|_| !policies.subscription_types_enabled.is_empty()),
            "schemaCompatibilityStrategy" if policies.schema_compatibility == SchemaCompatibility::Undefined => {
                let older = policies.schema_auto_update_compatibility_strategy.as_deref()?;
                SchemaCompatibility::of_older_policy(older).map(|strategy| json!(strategy))
            }
            _ => own,
        }
    }

    fn of_region(&self, path: &str) -> Option<Value> {
        let defaults = self.directory.defaults();
        Some(match path {
            "messageTTL" => json!(defaults.message_ttl_s),
            "subscriptionExpirationTime" => json!(defaults.subscription_expiration_minutes),
            "retention" => json!(self.default_retention),
            "persistence" => json!(defaults.persistence),
            "delayedDelivery" => json!(defaults.delayed_delivery),
            "dispatchRate" => rate(&defaults.topic_dispatch_rate),
            "subscriptionDispatchRate" => rate(&defaults.subscription_dispatch_rate),
            "replicatorDispatchRate" => rate(&defaults.replicator_dispatch_rate),
            "subscribeRate" => rate(&defaults.subscribe_rate),
            "publishRate" => rate(&defaults.topic_publish_rate),
            "inactiveTopicPolicies" => json!(defaults.inactive_topics),
            "autoTopicCreation" => json!(defaults.auto_topic_creation),
            "autoSubscriptionCreation" => {
                json!({ "allowAutoSubscriptionCreation": defaults.auto_subscription_creation })
            }
            "maxProducersPerTopic" => json!(defaults.max_producers_per_topic),
            "maxConsumersPerTopic" => json!(defaults.max_consumers_per_topic),
            "maxConsumersPerSubscription" => json!(defaults.max_consumers_per_subscription),
            "maxSubscriptionsPerTopic" => json!(defaults.max_subscriptions_per_topic),
            "maxTopicsPerNamespace" => json!(defaults.max_topics_per_namespace),
            "maxMessageSize" => json!(defaults.max_message_bytes),
            "maxUnackedMessagesPerConsumer" => json!(defaults.max_unacked_messages_per_consumer),
            "maxUnackedMessagesPerSubscription" => json!(defaults.max_unacked_messages_per_subscription),
            "compactionThreshold" => json!(defaults.compaction_threshold_bytes),
            "deduplication" => json!(defaults.deduplication_enabled),
            "deduplicationSnapshotInterval" => json!(defaults.deduplication_snapshot_interval_s),
            "schemaCompatibilityStrategy" => json!(defaults.schema_compatibility),
            "schemaValidationEnforced" => json!(defaults.schema_validation_enforced),
            "isAllowAutoUpdateSchema" => json!(defaults.allow_auto_update_schema),
            "encryptionRequired" => json!(defaults.encryption_required),
            "subscriptionTypesEnabled" => json!(self.effective.subscription_types_enabled),
            "entryFilters" => json!(tenancy::EntryFilters::default()),
            "dispatcherPauseOnAckStatePersistent" => json!(false),
            "writeCaching" => json!(defaults.write_caching),
            "storageClass" => json!(tenancy::StorageClass::Disk),
            "geoDurability" => json!(GeoDurability::Async),
            _ => return None,
        })
    }
}

/// In the settings of Pulsar's brokers "no limit" is 0.
fn rate(rate: &impl Serialize) -> Value {
    let fields = fields(rate).unwrap_or_default().into_iter();
    fields.map(|(key, value)| (key, if value == -1 { json!(0) } else { value })).collect()
}
