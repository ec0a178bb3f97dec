//! Topic policies, which override those of the namespace. Partitions share the policies of their partitioned topic.

use crate::handler::call::Call;
use crate::handler::record;
use crate::handler::record::{Edit, decode_or_default, edit_record, put_json, require_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::handler::topic::{exists, when_visible};
use crate::http::response::{ApiError, fields, json, no_content, unset};
use crate::policies::applied::{Inherited, Source};
use crate::policies::backlog_quota::check_retention;
use crate::policies::namespace_policies::at_least;
use crate::policies::policy::{Location, Policy, Setter, Shape, unknown};
use crate::policies::replication::check_replication;
use crate::policies::rules::warn_of_negatives;
use crate::policies::scope::Scope;
use api::admin_command::FailureCause;
use api::topic_configs::ChangedConfigs;
use base::TopicName;
use meta_api::{Compare, Write};
use serde_json::{Map, Value};
use tenancy::{DispatchRate, TopicPolicies, TopicPolicyRecord, keys};

/// A topic policy, and the namespace policy that it falls back to.
pub(crate) struct TopicPolicy {
    pub policy: Policy,
    pub namespace: &'static str,
}

macro_rules! policies {
    ($($setter:ident $path:literal $key:literal $namespace:literal $shape:expr;)*) => {
        &[$(TopicPolicy {
            policy: Policy { path: $path, key: $key, location: Location::Field, setter: Setter::$setter, shape: $shape },
            namespace: $namespace,
        }),*]
    };
}

/// Every policy that Pulsar's tools set this way.
pub(crate) const TABLE: &[TopicPolicy] = policies! {
    Post "messageTTL" "messageTtlS" "messageTTL" at_least(0, "Invalid value for message TTL");
    Post "subscriptionExpirationTime" "subscriptionExpirationMinutes" "subscriptionExpirationTime" at_least(0, "Invalid value for subscription expiration time");
    Post "retention" "retention" "retention" Shape::Object;
    Post "persistence" "persistence" "persistence" Shape::Object;
    Post "delayedDelivery" "delayedDelivery" "delayedDelivery" Shape::Object;
    Post "dispatchRate" "dispatchRate" "dispatchRate" Shape::Object;
    Post "subscriptionDispatchRate" "subscriptionDispatchRate" "subscriptionDispatchRate" Shape::Object;
    Post "replicatorDispatchRate" "replicatorDispatchRate" "replicatorDispatchRate" Shape::Object;
    Post "subscribeRate" "subscribeRate" "subscribeRate" Shape::Object;
    Post "publishRate" "publishRate" "publishRate" Shape::Object;
    Post "inactiveTopicPolicies" "inactiveTopics" "inactiveTopicPolicies" Shape::Object;
    Post "offloadPolicies" "offloadPolicies" "offloadPolicies" Shape::Object;
    Post "autoSubscriptionCreation" "autoSubscriptionCreation" "autoSubscriptionCreation" Shape::Object;
    Post "entryFilters" "entryFilters" "entryFilters" Shape::Object;
    Post "maxProducers" "maxProducers" "maxProducersPerTopic" at_least(0, "maxProducers must be 0 or more");
    Post "maxConsumers" "maxConsumers" "maxConsumersPerTopic" at_least(0, "maxConsumers must be 0 or more");
    Post "maxConsumersPerSubscription" "maxConsumersPerSubscription" "maxConsumersPerSubscription" at_least(0, "Invalid value for maxConsumersPerSubscription");
    Post "maxSubscriptionsPerTopic" "maxSubscriptionsPerTopic" "maxSubscriptionsPerTopic" at_least(0, "maxSubscriptionsPerTopic must be 0 or more");
    Post "maxMessageSize" "maxMessageSize" "maxMessageSize" at_least(0, "topic-level maxMessageSize must be greater than or equal to 0");
    Post "maxUnackedMessagesOnConsumer" "maxUnackedMessagesOnConsumer" "maxUnackedMessagesPerConsumer" at_least(0, "maxUnackedNum must be 0 or more");
    Post "maxUnackedMessagesOnSubscription" "maxUnackedMessagesOnSubscription" "maxUnackedMessagesPerSubscription" at_least(0, "maxUnackedNum must be 0 or more");
    Post "compactionThreshold" "compactionThresholdBytes" "compactionThreshold" at_least(0, "Invalid value for compactionThreshold");
    Post "deduplicationSnapshotInterval" "deduplicationSnapshotIntervalS" "deduplicationSnapshotInterval" at_least(0, "interval must be 0 or more");
    Post "deduplicationEnabled" "deduplicationEnabled" "deduplication" Shape::Flag;
    Put "schemaCompatibilityStrategy" "schemaCompatibility" "schemaCompatibilityStrategy" Shape::Text;
    Post "schemaValidationEnforced" "schemaValidationEnforced" "schemaValidationEnforced" Shape::Flag;
    Post "subscriptionTypesEnabled" "subscriptionTypesEnabled" "subscriptionTypesEnabled" Shape::List;
    Post "replication" "replicationClusters" "replication" Shape::List;
    Post "replicateSubscriptionState" "replicateSubscriptionState" "replicateSubscriptionState" Shape::Flag;
    Post "geoDurability" "geoDurability" "geoDurability" Shape::Object;
    Post "storageClass" "storageClass" "storageClass" Shape::Text;
    Post "dispatcherPauseOnAckStatePersistent" "dispatcherPauseOnAckStatePersistent" "dispatcherPauseOnAckStatePersistent" Shape::Flag;
    Post "resourceGroup" "resourceGroup" "resourcegroup" Shape::Name;
};

fn find(call: &Call) -> Result<&'static TopicPolicy, ApiError> {
    let word = call.param("policy");
    let found = TABLE.iter().find(|own| own.policy.path.eq_ignore_ascii_case(word));
    found.ok_or_else(|| unknown("a topic", word, TABLE.iter().map(|own| own.policy.path)))
}

/// Returns the topic if it exists; only existing topics have policies.
fn existing(context: &Context<'_>, topic: TopicName) -> Result<TopicName, ApiError> {
    require_namespace(context, topic.namespace())?;
    if exists(context, &topic) { Ok(topic) } else { Err(ApiError::new(404, format!("Topic {topic} not found"))) }
}

// ── Reading

impl TopicPolicy {
    /// The effective value for a topic whose own policies are `own`.
    pub(crate) fn applied(&self, own: &Map<String, Value>, inherited: &Inherited<'_>) -> Option<(Value, Source)> {
        if self.policy.path == "offloadPolicies" {
            return inherited.offload(self.policy.value(own, ""));
        }
        let own = self.policy.value(own, "").filter(|value| self.policy.shape != Shape::Text || **value != "UNDEFINED");
        own.map(|value| (value.clone(), Source::Topic)).or_else(|| inherited.value(self.namespace))
    }
}

/// The policies of the requested topic and, with `applied`, the inherited ones.
pub(crate) fn requested<'a>(
    context: &'a Context<'_>,
    call: &Call,
) -> Result<(TopicPolicies, Option<Inherited<'a>>), ApiError> {
    let topic = existing(context, call.topic()?)?;
    let scope = Scope::of(call)?;
    let nothing = TopicPolicyRecord::default();
    let record = context.directory().topic_policies(&topic).unwrap_or(&nothing);
    if call.flag("applied") {
        let mut own = scope.applied(record);
        own.retention = applied_retention(context, &topic, &own);
        return Ok((own, Some(Inherited::of_topic(context, &topic)?)));
    }
    Ok((scope.shown(record)?, None))
}

fn applied_retention(context: &Context<'_>, topic: &TopicName, own: &TopicPolicies) -> Option<tenancy::Retention> {
    own.retention.map(|own| context.directory().raised_retention(topic, own).unwrap_or(own))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    when_visible(context, call.topic()?, move |context| show(context, &call))
}

fn show(context: &Context<'_>, call: &Call) -> Next {
    let row = find(call)?;
    let (own, inherited) = requested(context, call)?;
    let own = fields(&own)?;
    let value = match inherited {
        Some(inherited) => row.applied(&own, &inherited).map(|(value, _)| value),
        None => row.policy.value(&own, "").cloned(),
    };
    row.policy.warn::<TopicPolicies>(context, call, value.as_ref());
    Ok(Step::Reply(match (value, row.policy.path) {
        (Some(value), _) => row.policy.render(value),
        (None, "schemaValidationEnforced" | "dispatcherPauseOnAckStatePersistent") => json(&false),
        (None, "subscriptionTypesEnabled") if !own.is_empty() => json(&Value::Array(Vec::new())),
        (
            None,
            "publishRate"
            | "maxConsumersPerSubscription"
            | "maxSubscriptionsPerTopic"
            | "maxMessageSize"
            | "subscriptionTypesEnabled",
        ) => no_content(),
        (None, _) => unset(),
    }))
}

// ── Writing

/// Changes the record of the topic's policies, and raises its version for other regions.
pub(crate) fn edit(
    context: &Context<'_>,
    call: &Call,
    change: impl Fn(&Context<'_>, &mut TopicPolicyRecord) -> Result<(), ApiError> + Send + Sync + 'static,
) -> Next {
    let topic = call.topic()?;
    let is_operator = crate::handler::access::is_operator(context, call);
    let change = move |context: &Context<'_>, record: &mut TopicPolicyRecord| {
        let before = resource_groups_of(record);
        change(context, record)?;
        crate::policies::resource_groups::check_change(is_operator, &before, &resource_groups_of(record))
    };
    when_visible(context, topic.clone(), |context| edit_existing(context, existing(context, topic)?, change))
}

/// The group at each level of a record: one that is overridden here may apply in other regions.
fn resource_groups_of(record: &TopicPolicyRecord) -> [Option<String>; 3] {
    let levels =
        [Some(&record.policies), record.global.as_ref().map(|global| &global.policies), record.local.as_deref()];
    levels.map(|policies| policies?.resource_group.clone())
}

fn edit_existing(
    context: &Context<'_>,
    topic: TopicName,
    change: impl Fn(&Context<'_>, &mut TopicPolicyRecord) -> Result<(), ApiError> + Send + Sync + 'static,
) -> Next {
    let base = topic.partitioned();
    let key = keys::topic_policies_key(&base);
    let topic_key = match context.directory().partitions(&base) {
        Some(_) => keys::partitioned_key(&base),
        None => keys::topic_key(&topic),
    };
    edit_record(key.clone(), move |context, found| {
        let before: TopicPolicyRecord = decode_or_default(found, &key)?;
        let mut record = before.clone();
        change(context, &mut record)?;
        let record = versioned(context, &topic, record, &before);
        let gone = ApiError::new(404, format!("Topic {topic} not found"));
        let compare = vec![(Compare::Exists { key: topic_key.clone() }, gone)];
        Ok(Edit { compare, writes: vec![put_json(key.clone(), &record)?], response: no_content() })
    })
}

/// The record with the versions by which other regions merge it.
fn versioned(
    context: &Context<'_>,
    topic: &TopicName,
    mut record: TopicPolicyRecord,
    before: &TopicPolicyRecord,
) -> TopicPolicyRecord {
    let own = context.directory().cluster_name();
    if context.core.mirrors_all_settings(topic.namespace()) {
        record.record_local_changes(before, own, context.now.wall_ms);
    }
    record.versioned(before, own, context.now.wall_ms)
}

pub(crate) fn post(context: &Context<'_>, call: Call) -> Next {
    set(context, &call, Setter::Post)
}

pub(crate) fn put(context: &Context<'_>, call: Call) -> Next {
    set(context, &call, Setter::Put)
}

fn set(context: &Context<'_>, call: &Call, with: Setter) -> Next {
    let policy = &find(call)?.policy;
    change(context, call, policy, policy.requested::<TopicPolicies>(context, call, with)?)
}

pub(crate) fn remove(context: &Context<'_>, call: Call) -> Next {
    change(context, &call, &find(&call)?.policy, None)
}

/// Removes both local and global policies, as Pulsar does. The record stays, to propagate the removal.
pub(crate) fn remove_all(context: &Context<'_>, call: Call) -> Next {
    let topic = call.topic_in_known_namespace(context)?;
    if !exists(context, &topic) {
        return Ok(Step::Reply(no_content()));
    }
    edit(context, &call, |_, record| {
        record.local = None;
        record.pinned = None;
        Scope::Global.parts(record).into_iter().for_each(|part| *part = TopicPolicies::default());
        Ok(())
    })
}

fn change(context: &Context<'_>, call: &Call, policy: &'static Policy, value: Option<Value>) -> Next {
    let topic = call.topic()?;
    let scope = Scope::of(call)?;
    let scope = if value.is_some() { scope } else { scope.for_removal() };
    let configs = ChangedConfigs::of(&call.query);
    edit(context, call, move |context, record| {
        let retention = applied_retention(context, &topic, &scope.applied(record));
        for part in scope.parts(record) {
            let had_retention = part.retention.is_some();
            *part = policy.replaced(part, "", value.as_ref())?;
            if policy.path == "retention" {
                let inherited =
                    context.directory().namespace(topic.namespace()).and_then(|policies| policies.retention);
                part.retention = match part.retention {
                    Some(new) => Some(configs.merge_retention(retention, new)),
                    None => configs.remaining_retention(retention.filter(|_| had_retention), inherited),
                };
            }
        }
        let changed = TopicPolicies { geo_durability: record.policies.geo_durability, ..scope.applied(record) };
        check(context, &topic, policy, &changed)
    })
}

/// The write of the `policies` in a request that creates a topic, so that a crash cannot leave the topic without them.
pub(crate) fn initial(context: &Context<'_>, call: &Call, topic: &TopicName) -> Result<Option<Write>, ApiError> {
    const ALLOWED: [&str; 4] = ["retention", "compactionThreshold", "maxMessageSize", "storageClass"];
    let before = context.directory().topic_policies(topic).cloned().unwrap_or_default();
    let body = call.value();
    let mut record = None;
    for TopicPolicy { policy, .. } in TABLE.iter().filter(|own| ALLOWED.contains(&own.policy.path)) {
        let Some(value) = body["policies"].get(policy.path) else { continue };
        let cause = match policy.path {
            "maxMessageSize" | "storageClass" => FailureCause::UnsupportedPolicy,
            _ => FailureCause::Other,
        };
        let validated = policy.validated::<TopicPolicies>(context, call, value.clone());
        let value = validated.map_err(|error| error.with_cause(cause))?;
        for part in Scope::Plain.parts(record.get_or_insert_with(|| before.clone())) {
            *part = policy.replaced(part, "", value.as_ref())?;
            check(context, topic, policy, part)?;
        }
    }
    let record = record.map(|record| versioned(context, topic, record, &before));
    record.map(|record| put_json(keys::topic_policies_key(topic), &record)).transpose()
}

/// Checks a changed policy against the others.
fn check(context: &Context<'_>, topic: &TopicName, policy: &Policy, policies: &TopicPolicies) -> Result<(), ApiError> {
    let namespace = record::policies(context, topic.namespace())?;
    // `geoDurability` must not require more regions than the topic is replicated to.
    let check_durability = |clusters| {
        let durability = policies.geo_durability.or(namespace.geo_durability).unwrap_or_default();
        Ok(durability.check_against(clusters, context.directory().cluster_name())?)
    };
    match (policy.path, &policies.replication_clusters) {
        ("retention", _) => check_retention("topic", policies.retention, &policies.backlog_quotas),
        ("replication", Some(clusters)) => {
            check_replication(context, topic.namespace(), clusters, &namespace.allowed_clusters)?;
            check_durability(clusters)
        }
        ("geoDurability", own) => check_durability(own.as_ref().unwrap_or(&namespace.replication_clusters)),
        _ => Ok(()),
    }
}

// ── The rate of one subscription

pub(crate) fn subscription_rate(context: &Context<'_>, call: Call) -> Next {
    let (own, inherited) = requested(context, &call)?;
    let rate = own.dispatch_rate_of_subscription.get(call.subscription()?.as_str());
    Ok(Step::Reply(match (rate, own.subscription_dispatch_rate.as_ref(), inherited) {
        (Some(rate), ..) | (None, Some(rate), Some(_)) => json(rate),
        (None, None, Some(inherited)) => {
            inherited.value("subscriptionDispatchRate").map_or_else(unset, |(rate, _)| json(&rate))
        }
        (None, _, None) => unset(),
    }))
}

pub(crate) fn set_subscription_rate(context: &Context<'_>, call: Call) -> Next {
    let subscription = call.subscription()?.to_string();
    let scope = Scope::of(&call)?;
    let rate: DispatchRate = call.required("DispatchRate")?;
    warn_of_negatives(&call, "dispatchRate", &serde_json::json!(rate));
    edit(context, &call, move |_, record| {
        for part in scope.parts(record) {
            part.dispatch_rate_of_subscription.insert(subscription.clone(), rate);
        }
        Ok(())
    })
}

pub(crate) fn remove_subscription_rate(context: &Context<'_>, call: Call) -> Next {
    let subscription = call.subscription()?.to_string();
    let scope = Scope::of(&call)?.for_removal();
    edit(context, &call, move |_, record| {
        for part in scope.parts(record) {
            part.dispatch_rate_of_subscription.remove(&subscription);
        }
        Ok(())
    })
}
