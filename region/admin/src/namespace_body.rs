//! The policies that a namespace is created with.
//!
//! **Invariants**
//! - I1  what the route of a policy refuses is refused here, in the same words.

use crate::answer::Refusal;
use crate::body::{field_mut, take_field};
use crate::call::Call;
use crate::namespace_policies::TABLE;
use crate::policy::{Place, Policy};
use crate::policy_rules::check_numbers;
use crate::step::Context;
use crate::{backlog_quota, no_effect, permissions, properties};
use serde_json::{Value, json};
use tenancy::{Bundles, Policies};

pub(crate) fn read(context: &Context<'_>, call: &Call) -> Result<Policies, Refusal> {
    let mut body = call.json()?;
    if body.is_null() || body == "" {
        body = json!({});
    }
    // The Go client sends Go's zero for what nobody has set.
    for (key, value) in body.as_object_mut().into_iter().flatten() {
        if *value == "" || (key.to_ascii_lowercase().starts_with("offload_") && *value == 0) {
            *value = Value::Null;
        }
    }
    for policy in TABLE {
        accept(context, call, policy, &mut body)?; // I1
    }
    // Pulsar knows these fields and the record does not; the first two are empty by now.
    take_field(&mut body, "allowed_topic_property_keys_for_metrics");
    take_field(&mut body, "scalableTopicAutoScalePolicy");
    if let Some(flag) = take_field(&mut body, "is_allow_auto_update_schema_with_replicator") {
        no_effect::sift(no_effect::WITH_REPLICATOR, flag)?;
    }
    for name in ["backlog_quota_map", "clusterDispatchRate"] {
        let mut entries = field_mut(&mut body, name).and_then(|map| map.as_object()).into_iter().flatten();
        entries.try_for_each(|(_, value)| check_numbers(name, value, -1))?;
    }
    let has_bundles = field_mut(&mut body, "bundles").is_some_and(|bundles| !bundles.is_null());
    let mut policies: Policies = call.read(body, "Policies")?;
    if !has_bundles {
        policies.bundles = Bundles::even(context.directory().defaults().namespace_bundles);
    }
    check(&policies)?;
    permissions::check_grants(&call.namespace()?, &policies.grants)?;
    Ok(policies)
}

/// Puts what is stored of one policy in the place of what was sent.
fn accept(context: &Context<'_>, call: &Call, policy: &Policy, body: &mut Value) -> Result<(), Refusal> {
    let values = match (policy.place, field_mut(body, policy.key)) {
        (Place::Field, Some(value)) => vec![value],
        (Place::PerCluster, Some(Value::Object(by_cluster))) => {
            if let Some(name) =
                by_cluster.keys().find(|name| !context.directory().clusters().any(|(own, _)| own.as_str() == *name))
            {
                let key = policy.key;
                return Err(Refusal::new(
                    403,
                    format!("Invalid cluster id: {name:.64}; {key} has a rate for each cluster"),
                ));
            }
            by_cluster.values_mut().collect()
        }
        _ => Vec::new(),
    };
    for value in values {
        *value = policy.accepted::<Policies>(context, call, value.take())?.unwrap_or_default();
    }
    Ok(())
}

/// What has no row among the simple policies.
fn check(policies: &Policies) -> Result<(), Refusal> {
    if policies.deleted {
        return Err(no_effect::refusal("deleted", "a namespace is deleted by DELETE; leave it out"));
    }
    if !policies.latency_stats_sample_rate.is_empty() {
        return Err(no_effect::refusal("latency_stats_sample_rate", "latencies are not sampled; leave it out"));
    }
    policies.backlog_quotas.iter().try_for_each(|(kind, quota)| backlog_quota::check_kind(*kind, quota))?;
    backlog_quota::check_retention("namespace", policies.retention, &policies.backlog_quotas)?;
    properties::check(&policies.properties)
}
