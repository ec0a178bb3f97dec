//! Simple namespace policies: one value each, addressed by the last path segment.

use crate::handler::call::Call;
use crate::handler::record;
use crate::handler::record::edit_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, fields, no_content, unset};
use crate::policies::applied::Inherited;
use crate::policies::policy::{Location, Policy, Setter, Shape, unknown};
use crate::policies::{backlog_quota, no_effect, offload, resource_groups};
use serde_json::Value;
use tenancy::Policies;

macro_rules! policies {
    ($($setter:ident $path:literal $place:ident $key:literal $shape:expr;)*) => {
        &[$(Policy { path: $path, key: $key, location: Location::$place, setter: Setter::$setter, shape: $shape }),*]
    };
}

pub(crate) const fn at_least(min: i64, rule: &'static str) -> Shape {
    Shape::Number { min, rule }
}

/// Every policy that Pulsar's tools set this way. Pulsar's client tests match on the error texts.
pub(crate) const TABLE: &[Policy] = policies! {
    Post "messageTTL" Field "message_ttl_in_seconds" at_least(0, "Invalid value for message TTL");
    Post "subscriptionExpirationTime" Field "subscription_expiration_time_minutes" at_least(0, "Invalid value for subscription expiration time");
    Post "deduplication" Field "deduplicationEnabled" Shape::Flag;
    Post "deduplicationSnapshotInterval" Field "deduplicationSnapshotIntervalSeconds" at_least(0, "interval must be greater than or equal to 0");
    Post "autoTopicCreation" Field "autoTopicCreationOverride" Shape::Object;
    Post "autoSubscriptionCreation" Field "autoSubscriptionCreationOverride" Shape::Object;
    Post "retention" Field "retention_policies" Shape::Object;
    Post "persistence" Field "persistence" Shape::Object;
    Post "dispatchRate" PerCluster "topicDispatchRate" Shape::Object;
    Post "subscriptionDispatchRate" PerCluster "subscriptionDispatchRate" Shape::Object;
    Post "replicatorDispatchRate" PerCluster "replicatorDispatchRate" Shape::Object;
    Post "subscribeRate" PerCluster "clusterSubscribeRate" Shape::Object;
    Post "publishRate" PerCluster "publishMaxMessageRate" Shape::Object;
    Post "namespacePublishRate" Field "namespacePublishRate" Shape::Object;
    Post "namespaceDispatchRate" Field "namespaceDispatchRate" Shape::Object;
    Post "namespaceReplicationRate" Field "namespaceReplicationRate" Shape::Object;
    Put "compactionThreshold" Field "compaction_threshold" at_least(0, "compactionThreshold must be 0 or more");
    Put "offloadThreshold" Field "offload_threshold" at_least(i64::MIN, "");
    Put "offloadThresholdInSeconds" Field "offload_threshold_in_seconds" at_least(i64::MIN, "");
    Put "offloadDeletionLagMs" Field "offload_deletion_lag_ms" at_least(i64::MIN, "");
    Post "offloadPolicies" Field "offload_policies" Shape::Object;
    Post "maxProducersPerTopic" Field "max_producers_per_topic" at_least(0, "maxProducersPerTopic must be 0 or more");
    Post "maxConsumersPerTopic" Field "max_consumers_per_topic" at_least(0, "maxConsumersPerTopic must be 0 or more");
    Post "maxConsumersPerSubscription" Field "max_consumers_per_subscription" at_least(0, "maxConsumersPerSubscription must be 0 or more");
    Post "maxUnackedMessagesPerConsumer" Field "max_unacked_messages_per_consumer" at_least(0, "maxUnackedMessagesPerConsumer must be 0 or more");
    Post "maxUnackedMessagesPerSubscription" Field "max_unacked_messages_per_subscription" at_least(0, "maxUnackedMessagesPerSubscription must be 0 or more");
    Post "maxSubscriptionsPerTopic" Field "max_subscriptions_per_topic" at_least(0, "maxSubscriptionsPerTopic must be 0 or more");
    Post "maxTopicsPerNamespace" Field "max_topics_per_namespace" at_least(0, "maxTopicsPerNamespace must be 0 or more");
    Post "delayedDelivery" Field "delayed_delivery_policies" Shape::Object;
    Post "inactiveTopicPolicies" Field "inactive_topic_policies" Shape::Object;
    Post "encryptionRequired" Field "encryption_required" Shape::Flag;
    Post "subscriptionAuthMode" Field "subscription_auth_mode" Shape::Text;
    Put "schemaCompatibilityStrategy" Field "schema_compatibility_strategy" Shape::Text;
    Put "schemaAutoUpdateCompatibilityStrategy" Field "schema_auto_update_compatibility_strategy" Shape::Text;
    Post "schemaValidationEnforced" Field "schema_validation_enforced" Shape::Flag;
    Post "isAllowAutoUpdateSchema" Field "is_allow_auto_update_schema" Shape::Flag;
    Post "subscriptionTypesEnabled" Field "subscription_types_enabled" Shape::List;
    Post "resourcegroup" Field "resource_group_name" Shape::Name;
    Post "entryFilters" Field "entryFilters" Shape::Object;
    Post "migration" Field "migrated" Shape::Flag;
    Post "replicateSubscriptionState" Field "replicate_subscription_state" Shape::Flag;
    Post "writeCaching" Field "writeCaching" Shape::Flag;
    Post "storageClass" Field "storageClass" Shape::Text;
    Post "geoDurability" Field "geoDurability" Shape::Object;
    Post "dispatcherPauseOnAckStatePersistent" Field "dispatcherPauseOnAckStatePersistentEnabled" Shape::Flag;
    Post "allowedTopicPropertyKeysForMetrics" Field "allowed_topic_property_keys_for_metrics" Shape::List;
    Post "scalableTopicAutoScalePolicy" Field "scalableTopicAutoScalePolicy" Shape::Object;
    // Pulsar has no route for these two. Export and restore need one.
    Post "latencyStatsSampleRate" Field "latency_stats_sample_rate" Shape::Object;
    Post "allowAutoUpdateSchemaWithReplicator" Field "is_allow_auto_update_schema_with_replicator" Shape::Flag;
};

/// Pulsar sets this policy by a query parameter of `isAllowAutoUpdateSchema`.
const WITH_REPLICATOR: &str = "allowAutoUpdateSchemaWithReplicator";

fn find(call: &Call) -> Result<&'static Policy, ApiError> {
    let word = call.param("policy");
    let found = TABLE.iter().find(|policy| policy.path.eq_ignore_ascii_case(word));
    found.ok_or_else(|| match word {
        "configversion" => ApiError::new(405, "configversion is not supported: read replication instead"),
        _ => unknown("a namespace", word, TABLE.iter().map(|policy| policy.path)),
    })
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let policy = find(&call)?;
    // Pulsar always returns a value for `isAllowAutoUpdateSchema`.
    let value = if call.flag("applied") || policy.path == "isAllowAutoUpdateSchema" {
        Inherited::of(context, &namespace)?.value(policy.path).map(|(value, _)| value)
    } else {
        let fields = fields(record::policies(context, &namespace)?)?;
        policy.value(&fields, context.directory().cluster_name().as_str()).cloned()
    };
    policy.warn::<Policies>(context, &call, value.as_ref());
    Ok(Step::Reply(match (value, policy.path) {
        (Some(value), _) => policy.render(value),
        (None, "maxTopicsPerNamespace") => policy.render(0.into()),
        (None, "dispatcherPauseOnAckStatePersistent") => policy.render(false.into()),
        (None, "schemaAutoUpdateCompatibilityStrategy") => no_content(),
        (None, _) => unset(),
    }))
}

pub(crate) fn post(context: &Context<'_>, call: Call) -> Next {
    set(context, &call, Setter::Post)
}

pub(crate) fn put(context: &Context<'_>, call: Call) -> Next {
    set(context, &call, Setter::Put)
}

fn set(context: &Context<'_>, call: &Call, with: Setter) -> Next {
    let policy = find(call)?;
    let flag = call.query_param(WITH_REPLICATOR).filter(|_| policy.path == "isAllowAutoUpdateSchema");
    let mut values = vec![(policy, policy.requested::<Policies>(context, call, with)?)];
    if let Some((flag, row)) = flag.zip(TABLE.iter().find(|row| row.path == WITH_REPLICATOR)) {
        values.push((row, row.validated::<Policies>(context, call, flag.into())?));
    }
    change(context, call, values)
}

pub(crate) fn remove(context: &Context<'_>, call: &Call) -> Next {
    change(context, call, vec![(find(call)?, None)])
}

fn change(context: &Context<'_>, call: &Call, values: Vec<(&'static Policy, Option<Value>)>) -> Next {
    let is_operator = crate::handler::access::is_operator(context, call);
    let warnings = call.warnings.clone();
    edit_namespace(call.namespace()?, no_content(), move |context, record| {
        let group = record.policies.resource_group_name.clone();
        for (policy, value) in &values {
            replace(context, &mut record.policies, policy, value.as_ref())?;
            let overridden = offload::singles_without_effect(context.core, &record.policies);
            for found in overridden.iter().filter(|(path, _)| *path == policy.path) {
                warnings.add(found.0, no_effect::text(found));
            }
        }
        resource_groups::check_change(is_operator, &group, &record.policies.resource_group_name)
    })
}

fn replace(
    context: &Context<'_>,
    policies: &mut Policies,
    policy: &Policy,
    value: Option<&Value>,
) -> Result<(), ApiError> {
    let cluster = context.directory().cluster_name().as_str();
    *policies = policy.replaced(policies, cluster, value)?;
    match policy.path {
        "retention" => backlog_quota::check_retention("namespace", policies.retention, &policies.backlog_quotas),
        "writeCaching" if policies.write_caching == Some(true) && !context.core.is_format_17_enabled() => Err(
            ApiError::bad_value(format!("write caching needs data format 17: upgrade every node of region {cluster}")),
        ),
        "geoDurability" => check_durability(context, policies),
        "dispatchRate" => {
            // Otherwise the value under the legacy field name would apply.
            policies.cluster_dispatch_rate.remove(cluster);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Checks that `geoDurability` requires no more regions than the namespace has.
pub(crate) fn check_durability(context: &Context<'_>, policies: &Policies) -> Result<(), ApiError> {
    let durability = policies.geo_durability.unwrap_or_default();
    Ok(durability.check_against(&policies.replication_clusters, context.directory().cluster_name())?)
}
