//! All policies of a topic in one response (Pulsar's PIP-500): those set, or the effective ones with their source.

use crate::handler::call::Call;
use crate::handler::step::{Context, Next, Step};
use crate::http::response;
use crate::http::response::fields;
use crate::policies::applied::Source;
use crate::policies::topic_policies::{TABLE, requested};
use serde_json::{Map, Value, json};

/// The response lists each field of `delayedDelivery` as a separate policy.
const DELAYED: [(&str, &str); 3] = [
    ("delayedDeliveryEnabled", "active"),
    ("delayedDeliveryTickTimeMillis", "tickTime"),
    ("delayedDeliveryMaxDelayInMillis", "maxDeliveryDelayInMillis"),
];

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let (policies, above) = requested(context, &call)?;
    let own = fields(&policies)?;
    let mut all = Map::new();
    let mut enter = |name: &str, value: Value, source: Source| {
        all.insert(name.to_owned(), if above.is_some() { json!({ "value": value, "source": source }) } else { value });
    };
    for row in TABLE {
        let (value, source) = match (&above, row.policy.value(&own, "")) {
            (Some(above), _) => row.applied(&own, above).unwrap_or((Value::Null, Source::Broker)),
            (None, Some(value)) => (value.clone(), Source::Topic),
            (None, None) => continue,
        };
        match row.policy.path {
            "delayedDelivery" => DELAYED.iter().for_each(|(name, field)| enter(name, value[field].clone(), source)),
            path => enter(name_of(path), value, source),
        }
    }
    let (quotas, source) = match &above {
        Some(above) => above.quotas(policies.backlog_quotas),
        None => (policies.backlog_quotas, Source::Topic),
    };
    if !quotas.is_empty() {
        enter("backLogQuotaMap", json!(quotas), source);
    }
    let rates = policies.dispatch_rate_of_subscription;
    if !rates.is_empty() {
        let rates = rates.into_iter().map(|(name, rate)| (name, json!({ "dispatchRate": rate })));
        enter("subscriptionPolicies", rates.collect(), Source::Topic);
    }
    Ok(Step::Reply(response::json(&all)))
}

/// What Pulsar's `TopicPolicies` calls the policy at `path`.
fn name_of(path: &str) -> &str {
    match path {
        "messageTTL" => "messageTTLInSeconds",
        "retention" => "retentionPolicies",
        "autoSubscriptionCreation" => "autoSubscriptionCreationOverride",
        "maxProducers" => "maxProducerPerTopic",
        "maxConsumers" => "maxConsumerPerTopic",
        "deduplicationSnapshotInterval" => "deduplicationSnapshotIntervalSeconds",
        "replication" => "replicationClusters",
        "dispatcherPauseOnAckStatePersistent" => "dispatcherPauseOnAckStatePersistentEnabled",
        "resourceGroup" => "resourceGroupName",
        "subscriptionExpirationTime" => "subscriptionExpirationTimeInMinutes",
        same => same,
    }
}
