//! Concurrent reading of a region's configuration into manifest form. Never loads a topic.
//!
//! A *scope* is null for everything, or an object that maps the selected names to their inner scopes.

use super::layout::{NAMESPACE_POLICIES, full_name, key_of};
use crate::admin::api::{Api, REQUESTS_MAX, entries, strings};
use crate::admin::request::argument;
use crate::admin::value::scalar;
use crate::exit::Failure;
use crate::http::encode;
use base::TopicName;
use futures_util::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Policies that have another name in the namespace record.
pub(super) const NAMESPACE_ALIASES: &[(&str, &str)] = &[
    ("allowAutoUpdateSchemaWithReplicator", "is_allow_auto_update_schema_with_replicator"),
    ("allowedClusters", "allowed_clusters"),
    ("allowedTopicPropertyKeysForMetrics", "allowed_topic_property_keys_for_metrics"),
    ("autoSubscriptionCreation", "autoSubscriptionCreationOverride"),
    ("autoTopicCreation", "autoTopicCreationOverride"),
    ("backlogQuota", "backlog_quota_map"),
    ("compactionThreshold", "compaction_threshold"),
    ("deduplication", "deduplicationEnabled"),
    ("deduplicationSnapshotInterval", "deduplicationSnapshotIntervalSeconds"),
    ("delayedDelivery", "delayed_delivery_policies"),
    ("dispatchRate", "topicDispatchRate"),
    ("dispatcherPauseOnAckStatePersistent", "dispatcherPauseOnAckStatePersistentEnabled"),
    ("encryptionRequired", "encryption_required"),
    ("inactiveTopicPolicies", "inactive_topic_policies"),
    ("isAllowAutoUpdateSchema", "is_allow_auto_update_schema"),
    ("latencyStatsSampleRate", "latency_stats_sample_rate"),
    ("maxConsumersPerSubscription", "max_consumers_per_subscription"),
    ("maxConsumersPerTopic", "max_consumers_per_topic"),
    ("maxProducersPerTopic", "max_producers_per_topic"),
    ("maxSubscriptionsPerTopic", "max_subscriptions_per_topic"),
    ("maxTopicsPerNamespace", "max_topics_per_namespace"),
    ("maxUnackedMessagesPerConsumer", "max_unacked_messages_per_consumer"),
    ("maxUnackedMessagesPerSubscription", "max_unacked_messages_per_subscription"),
    ("messageTTL", "message_ttl_in_seconds"),
    ("migration", "migrated"),
    ("offloadDeletionLagMs", "offload_deletion_lag_ms"),
    ("offloadPolicies", "offload_policies"),
    ("offloadThreshold", "offload_threshold"),
    ("offloadThresholdInSeconds", "offload_threshold_in_seconds"),
    ("publishRate", "publishMaxMessageRate"),
    ("replicateSubscriptionState", "replicate_subscription_state"),
    ("replication", "replication_clusters"),
    ("resourceGroup", "resource_group_name"),
    ("retention", "retention_policies"),
    ("schemaAutoUpdateCompatibilityStrategy", "schema_auto_update_compatibility_strategy"),
    ("schemaCompatibilityStrategy", "schema_compatibility_strategy"),
    ("schemaValidationEnforced", "schema_validation_enforced"),
    ("subscribeRate", "clusterSubscribeRate"),
    ("subscriptionAuthMode", "subscription_auth_mode"),
    ("subscriptionExpirationTime", "subscription_expiration_time_minutes"),
    ("subscriptionTypesEnabled", "subscription_types_enabled"),
];
/// The record stores these per region; their own routes return this region's value.
const BY_REGION: [&str; 5] =
    ["publishRate", "dispatchRate", "subscriptionDispatchRate", "replicatorDispatchRate", "subscribeRate"];
/// Policies that have another name in the response for a topic.
const TOPIC_ALIASES: &[(&str, &str)] = &[
    ("autoSubscriptionCreation", "autoSubscriptionCreationOverride"),
    ("backlogQuota", "backLogQuotaMap"),
    ("deduplicationSnapshotInterval", "deduplicationSnapshotIntervalSeconds"),
    ("dispatcherPauseOnAckStatePersistent", "dispatcherPauseOnAckStatePersistentEnabled"),
    ("maxConsumers", "maxConsumerPerTopic"),
    ("maxProducers", "maxProducerPerTopic"),
    ("messageTTL", "messageTTLInSeconds"),
    ("replication", "replicationClusters"),
    ("resourceGroup", "resourceGroupName"),
    ("retention", "retentionPolicies"),
    ("subscriptionExpirationTime", "subscriptionExpirationTimeInMinutes"),
];

type Fetched = Result<Value, Failure>;

pub(super) async fn region(api: &Api, groups: &Value, tenants: &Value) -> Fetched {
    let group = async |name: &str| api.find(&format!("/admin/v2/resourcegroups/{}", encode(name))).await;
    let groups = each(names(api, "/admin/v2/resourcegroups", groups).await?, group).await?;
    let tenants =
        each(names(api, "/admin/v2/tenants", tenants).await?, async |name| tenant(api, name, &tenants[name]).await)
            .await?;
    Ok(Value::from_iter([("resourceGroups", groups), ("tenants", tenants)]))
}

/// The names in the scope, or the last segments of all names listed at `path`, except the system namespace.
async fn names(api: &Api, path: &str, scope: &Value) -> Result<Vec<String>, Failure> {
    if !scope.is_null() {
        return Ok(entries(scope).map(|(name, _)| name.clone()).collect());
    }
    let all = api.get(path).await?;
    Ok(strings(&all)
        .filter(|name| *name != "pulsar/system")
        .filter_map(|name| name.rsplit('/').next())
        .map(str::to_owned)
        .collect())
}

/// Reads each name and returns an object of those that exist.
async fn each(names: Vec<String>, read: impl AsyncFn(&str) -> Fetched) -> Fetched {
    let found: Vec<Value> = stream::iter(&names).map(|name| read(name)).buffered(REQUESTS_MAX).try_collect().await?;
    Ok(names.into_iter().zip(found).filter(|(_, found)| !found.is_null()).collect())
}

async fn tenant(api: &Api, name: &str, scope: &Value) -> Fetched {
    let mut record = api.find(&format!("/admin/v2/tenants/{}", encode(name))).await?;
    if record.is_object() {
        let names = names(api, &format!("/admin/v2/namespaces/{}", encode(name)), scope).await?;
        record["namespaces"] =
            each(names, async |local| namespace(api, &format!("{name}/{local}"), &scope[local]).await).await?;
    }
    Ok(record)
}

fn renamed(record: &Value, names: &[(&str, &str)]) -> Value {
    let ours = |key: &str| names.iter().find(|(_, theirs)| *theirs == key).map_or(key, |(ours, _)| ours).to_owned();
    entries(record).map(|(key, value)| (ours(key), value.clone())).collect()
}

async fn namespace(api: &Api, name: &str, scope: &Value) -> Fetched {
    let part = argument("ns", name).map_err(Failure::refused)?;
    let path = format!("/admin/v2/namespaces/{part}");
    let record = api.find(&path).await?;
    if record.is_null() {
        return Ok(Value::Null);
    }
    let mut policies = renamed(&record, NAMESPACE_ALIASES);
    for word in BY_REGION {
        let is_set = entries(&policies[word]).next().is_some();
        policies[word] = if is_set { api.find(&format!("{path}/{word}")).await? } else { Value::Null };
    }
    let legacy_rates = &record["clusterDispatchRate"];
    if policies["dispatchRate"].is_null() && entries(legacy_rates).next().is_some() {
        // The older name of `dispatchRate`. The applied value tells whether one of its entries is for this region.
        let applied = api.find(&format!("{path}/dispatchRate?applied=true")).await?;
        policies["dispatchRate"] = json!(entries(legacy_rates).map(|(_, rate)| rate).find(|rate| **rate == applied));
    }
    let group = api.find(&format!("{path}/antiAffinity")).await?;
    policies["antiAffinity"] = json!((!group.is_null()).then(|| scalar(&group)));
    policies["bookieAffinity"] = api.find(&format!("{path}/persistence/bookieAffinity")).await?;
    let grants = &record["auth_policies"];
    let of_topic = |(topic, roles): (&String, &Value)| {
        // A grant on another namespace's topic has no effect, and must not become one on a topic of this namespace.
        let topic = TopicName::parse(topic).ok().filter(|topic| topic.namespace().to_string() == name)?;
        Some((key_of(&topic), roles.clone()))
    };
    let topics = topics(api, &part, scope).await?;
    let read = async |key: &str| topic(api, &full_name(name, key), topics[key]).await;
    let topics = each(topics.keys().cloned().collect(), read).await?;
    Ok(json!({
        "bundles": record["bundles"]["numBundles"],
        "policies": NAMESPACE_POLICIES.normalize(&policies),
        "properties": record["properties"],
        "permissions": grants["namespace_auth"],
        "subscriptionPermissions": grants["subscription_auth_roles"],
        "topicPermissions": entries(&grants["destination_auth"]).filter_map(of_topic).collect::<Value>(),
        "mqttPermissions": record["mqttPermissions"],
        "mqttShards": record["mqttShards"],
        "topics": topics,
        "raw": record,
    }))
}

/// The topics of a namespace, and whether each has partitions.
async fn topics(api: &Api, namespace: &str, scope: &Value) -> Result<BTreeMap<String, bool>, Failure> {
    let mut topics = BTreeMap::new();
    for domain in ["persistent", "non-persistent"] {
        for end in ["", "/partitioned"] {
            let listed = api.find(&format!("/admin/v2/{domain}/{namespace}{end}")).await?;
            for name in strings(&listed) {
                let topic = TopicName::parse(name).map_err(Failure::refused)?;
                if topic.partition().is_none() && (scope.is_null() || scope.get(key_of(&topic)).is_some()) {
                    topics.insert(key_of(&topic), !end.is_empty());
                }
            }
        }
    }
    Ok(topics)
}

async fn topic(api: &Api, name: &str, has_partitions: bool) -> Fetched {
    let part = |kind| argument(kind, name).map_err(Failure::refused);
    let path = format!("/admin/v2/{}", part("topic")?);
    let is_persistent = name.starts_with("persistent:");
    let own = api.find(&format!("{path}/policies")).await?;
    if own.is_null() && !is_persistent {
        return Ok(Value::Null);
    }
    if own.is_null() {
        // Either deleted since the listing, or the server lacks this route. Policies must not be omitted silently.
        return match api.request("GET", &format!("{path}/properties"), None).await?.status {
            404 => Ok(Value::Null),
            _ => Err(Failure::refused(format!(
                "the server cannot return the policies of {name} in one call: upgrade it"
            ))),
        };
    }
    let global = api.find(&format!("{path}/policies?isGlobal=true")).await?;
    let properties = if is_persistent { api.find(&format!("{path}/properties")).await? } else { Value::Null };
    let metadata = if has_partitions { api.find(&format!("{path}/partitions")).await? } else { Value::Null };
    let versions = api.find(&format!("/admin/v2/schemas/{}/schemas", part("subject")?)).await?;
    let versions = versions["getSchemaResponses"].as_array().into_iter().flatten();
    Ok(json!({
        "partitions": metadata["partitions"],
        "properties": properties,
        "policies": topic_policies(&own),
        "globalPolicies": topic_policies(&global),
        "raw": { "local": own, "global": global, "properties": properties },
        "schemas": versions.map(|version| renamed(version, &[("schema", "data")])).collect::<Value>(),
    }))
}

fn topic_policies(response: &Value) -> Value {
    let mut policies = renamed(response, TOPIC_ALIASES);
    if let Some(active) = response["delayedDeliveryEnabled"].as_bool() {
        let tick = &response["delayedDeliveryTickTimeMillis"];
        let most = &response["delayedDeliveryMaxDelayInMillis"];
        policies["delayedDelivery"] = json!({ "active": active, "tickTime": tick, "maxDeliveryDelayInMillis": most });
    }
    for (name, own) in entries(&response["subscriptionPolicies"]) {
        policies["dispatchRateOfSubscription"][name] = own["dispatchRate"].clone();
    }
    policies
}
