//! Parsing and validation of the policies in a create-namespace request.
//!
//! **Invariants**
//! - I1  a value that a policy's own route rejects is rejected here with the same message, except a negative count or time:
//!   Pulsar accepts that here.

use crate::handler::body::field_mut;
use crate::handler::call::{Call, integer};
use crate::handler::step::Context;
use crate::http::response::ApiError;
use crate::namespaces::properties;
use crate::policies::namespace_policies::TABLE;
use crate::policies::no_effect::PolicySet;
use crate::policies::policy::{Location, Policy, Shape};
use crate::policies::rules::warn_of_negatives;
use crate::policies::{backlog_quota, mqtt_permissions, mqtt_shards, permissions};
use serde_json::{Value, json};
use tenancy::{Bundles, Policies};

pub(crate) fn read(context: &Context<'_>, call: &Call) -> Result<Policies, ApiError> {
    let mut body = call.json()?;
    if body.is_null() || body == "" {
        body = json!({});
    }
    // The Go client sends an empty string for a name that the user has not set.
    for value in body.as_object_mut().into_iter().flat_map(|fields| fields.values_mut()).filter(|value| **value == "") {
        *value = Value::Null;
    }
    for policy in TABLE {
        normalize(context, call, policy, &mut body)?; // I1
    }
    for name in ["backlog_quota_map", "clusterDispatchRate"] {
        let entries = field_mut(&mut body, name).and_then(|map| map.as_object()).into_iter().flatten();
        entries.for_each(|(_, value)| warn_of_negatives(call, name, value));
    }
    let has_bundles = field_mut(&mut body, "bundles").is_some_and(|bundles| !bundles.is_null());
    let mut policies: Policies = call.read(body, "Policies")?;
    if !has_bundles {
        let configured = context.directory().defaults().namespace_bundles;
        policies.bundles = Bundles::even(membership::default_bundles(configured, context.core.options.shard_count()));
    }
    check(call, &policies)?;
    permissions::check_grants(call, &policies.grants)?;
    mqtt_permissions::check(&policies.mqtt_permissions)?;
    mqtt_shards::check(context, &call.namespace()?, &policies)?;
    policies.warn(context, call);
    Ok(policies)
}

/// Replaces one policy in the body with its validated, stored form.
fn normalize(context: &Context<'_>, call: &Call, policy: &Policy, body: &mut Value) -> Result<(), ApiError> {
    let values = match (policy.location, field_mut(body, policy.key)) {
        (Location::Field, Some(value)) => vec![value],
        (Location::PerCluster, Some(Value::Object(by_cluster))) => {
            if let Some(name) =
                by_cluster.keys().find(|name| !context.directory().clusters().any(|(own, _)| own.as_str() == *name))
            {
                let text = format!("{} has no effect for '{name:.64}': there is no such cluster", policy.key);
                call.warnings.add("unknown cluster", text);
            }
            by_cluster.values_mut().collect()
        }
        _ => Vec::new(),
    };
    for value in values {
        if let Shape::Number { min, rule } = policy.shape
            && integer(value).is_some_and(|number| number < min)
        {
            call.warnings.add("negative number", format!("{} is ignored: {rule}", policy.key));
            *value = Value::Null;
        }
        *value = policy.validated::<Policies>(context, call, value.take())?.unwrap_or_default();
    }
    Ok(())
}

/// Validates the policies that are not in the table of simple policies.
fn check(call: &Call, policies: &Policies) -> Result<(), ApiError> {
    policies.backlog_quotas.iter().for_each(|(kind, quota)| backlog_quota::warn_of_wrong_kind(call, *kind, quota));
    backlog_quota::check_retention("namespace", policies.retention, &policies.backlog_quotas)?;
    properties::check(&policies.properties)
}
