//! Warnings about offload policies: why one has no effect in this region, and which of its fields are not used.

use crate::handler::call::Call;
use crate::policies::no_effect::NoEffect;
use base::TenantName;
use context::{BrokerContext, offload_rules};
use serde_json::Value;
use tenancy::{EffectiveOffload, OffloadPolicies, Policies};

/// The suffixes of fields that describe how to reach a store.
const ACCESS_FIELDS: [&str; 4] = ["ServiceEndpoint", "Role", "KeyFile", "ProfilePath"];
const OPERATORS_STORE: &str = "the region uses only the store and the credentials that its operator has configured";

/// Takes the credentials out of a request's `offloadPolicies`.
pub(crate) fn remove_credentials(call: &Call, value: &mut Value) {
    if value.as_object_mut().is_some_and(tenancy::remove_credentials) {
        call.warnings
            .add("offload credentials", format!("credentials in offloadPolicies are not stored: {OPERATORS_STORE}"));
    }
}

/// Of the namespace's single offload policies.
pub(crate) fn singles_without_effect(core: &BrokerContext, policies: &Policies) -> Vec<NoEffect> {
    let above = policies.offload_policies.as_ref().map(EffectiveOffload::of).unwrap_or_default();
    let singles = [
        ("offloadThreshold", policies.offload_threshold_bytes.0, above.threshold_bytes),
        ("offloadThresholdInSeconds", policies.offload_threshold_s.0, above.threshold_s),
        ("offloadDeletionLagMs", policies.offload_deletion_lag_ms.unwrap_or(-1), above.deletion_lag_ms),
    ];
    let reason = |own, above: Option<i64>| match offload_rules::store(core) {
        Err(reason) => Some(reason.into()),
        Ok(_) => above.filter(|above| *above != own).map(|above| {
            format!("offloadPolicies of the namespace sets it to {above}, which takes precedence; change it there")
                .into()
        }),
    };
    let set = singles.into_iter().filter(|(_, own, _)| *own >= 0);
    set.filter_map(|(policy, own, above)| Some((policy, reason(own, above)?))).collect()
}

/// Of the `offloadPolicies` of a namespace or topic.
pub(crate) fn without_effect(
    core: &BrokerContext,
    tenant: &TenantName,
    fields: Option<&OffloadPolicies>,
) -> Option<NoEffect> {
    let fields = fields.filter(|fields| !fields.is_empty())?;
    let usable = offload_rules::store(core).map_err(str::to_owned);
    if let Err(reason) =
        usable.and_then(|store| offload_rules::bucket_and_prefix(store, tenant, &EffectiveOffload::of(fields)))
    {
        return Some(("offloadPolicies", reason.into()));
    }
    let is_set = |value: &Value| value.as_str().is_some_and(|text| !text.is_empty());
    let mut set = fields.iter().filter(|(_, value)| is_set(value));
    set.any(|(name, _)| ACCESS_FIELDS.iter().any(|suffix| name.ends_with(suffix)))
        .then(|| ("an endpoint, role or file in offloadPolicies", OPERATORS_STORE.into()))
}
