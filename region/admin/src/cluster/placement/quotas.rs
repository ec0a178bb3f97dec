//! Resource quotas: the expected load of bundles. A bundle's quota is stored with its namespace and ends with either.

use super::{change, read, reply};
use crate::handler::call::Call;
use crate::handler::record::{edit_namespace, no_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use std::collections::BTreeSet;
use tenancy::{BundleRange, PolicyRecord, ResourceQuota, keys};

const VALUE_MAX: f64 = 1e15;

pub(crate) fn get_default(_context: &Context<'_>, _call: Call) -> Next {
    read(keys::DEFAULT_RESOURCE_QUOTA.to_owned(), |_, quota: Option<ResourceQuota>| {
        Ok(Step::Reply(json(&quota.unwrap_or_default())))
    })
}

pub(crate) fn set_default(_context: &Context<'_>, call: Call) -> Next {
    let quota = quota_of(&call)?;
    let edit = move |stored: &mut ResourceQuota| {
        *stored = quota;
        Ok(())
    };
    change(keys::DEFAULT_RESOURCE_QUOTA.to_owned(), edit, reply)
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let record = context.directory().namespace_record(&namespace).ok_or_else(|| no_namespace(context, &namespace))?;
    match record.local.resource_quotas.get(&bundle_of(&call, record)?) {
        Some(quota) => Ok(Step::Reply(json(quota))),
        None => get_default(context, call),
    }
}

pub(crate) fn set(_context: &Context<'_>, call: Call) -> Next {
    let quota = quota_of(&call)?;
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        let bundle = bundle_of(&call, record)?;
        let undivided: BTreeSet<String> = record.policies.bundles.ranges().map(|range| range.to_string()).collect();
        record.local.resource_quotas.retain(|range, _| undivided.contains(range));
        record.local.resource_quotas.insert(bundle, quota);
        Ok(())
    })
}

pub(crate) fn remove(_context: &Context<'_>, call: Call) -> Next {
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        let bundle = bundle_of(&call, record)?;
        let none = || ApiError::new(404, format!("bundle {bundle} has no resource quota of its own"));
        record.local.resource_quotas.remove(&bundle).map(drop).ok_or_else(none)
    })
}

fn bundle_of(call: &Call, record: &PolicyRecord) -> Result<String, ApiError> {
    let text = call.param("bundle");
    let range = BundleRange::parse(text).filter(|range| record.policies.bundles.ranges().any(|own| own == *range));
    let none = || {
        ApiError::bad_value(format!(
            "Invalid bundle range: {text:.64}; `namespaces bundles` lists those that there are"
        ))
    };
    range.map(|range| range.to_string()).ok_or_else(none)
}

fn quota_of(call: &Call) -> Result<ResourceQuota, ApiError> {
    let quota: ResourceQuota = call.required("ResourceQuota")?;
    let values = [
        ("msgRateIn", quota.msg_rate_in),
        ("msgRateOut", quota.msg_rate_out),
        ("bandwidthIn", quota.bandwidth_in),
        ("bandwidthOut", quota.bandwidth_out),
        ("memory", quota.memory),
    ];
    match values.iter().find(|(_, value)| !(0.0..=VALUE_MAX).contains(value)) {
        Some((name, _)) => {
            Err(ApiError::bad_value(format!("{name} of a resource quota must be from 0 to {VALUE_MAX:e}")))
        }
        None => Ok(quota),
    }
}
