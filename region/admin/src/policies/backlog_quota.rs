//! Backlog quotas of namespaces and topics: one by size and one by age, each below the retention limit.

use crate::handler::call::Call;
use crate::handler::record;
use crate::handler::record::{edit_namespace, update_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use crate::policies::applied::Inherited;
use crate::policies::rules::warn_of_negatives;
use crate::policies::scope::Scope;
use crate::policies::topic_policies;
use tenancy::{BacklogQuota, BacklogQuotaType, BacklogQuotas, Retention};

pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    if call.flag("applied") {
        return Ok(Step::Reply(json(&Inherited::of(context, &namespace)?.quotas(BacklogQuotas::new()).0)));
    }
    Ok(Step::Reply(json(&record::policies(context, &namespace)?.backlog_quotas)))
}

pub(crate) fn set_of_namespace(_context: &Context<'_>, call: Call) -> Next {
    let quota = requested_quota(&call)?;
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        record.policies.backlog_quotas.extend(&quota);
        check_quota("namespace", record.policies.retention, &quota)
    })
}

pub(crate) fn remove_of_namespace(_context: &Context<'_>, call: Call) -> Next {
    let kind = kind(&call)?;
    update_namespace(call.namespace()?, move |record| {
        record.policies.backlog_quotas.remove(&kind);
    })
}

pub(crate) fn of_topic(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&match topic_policies::requested(context, &call)? {
        (own, Some(above)) => above.quotas(own.backlog_quotas).0,
        (own, None) => own.backlog_quotas,
    })))
}

pub(crate) fn set_of_topic(context: &Context<'_>, call: Call) -> Next {
    let quota = requested_quota(&call)?;
    let scope = Scope::of(&call)?;
    topic_policies::edit(context, &call, move |_, record| {
        scope.parts(record).into_iter().for_each(|part| part.backlog_quotas.extend(&quota));
        check_quota("topic", scope.applied(record).retention, &quota)
    })
}

pub(crate) fn remove_of_topic(context: &Context<'_>, call: Call) -> Next {
    let kind = kind(&call)?;
    let scope = Scope::of(&call)?.for_removal();
    topic_policies::edit(context, &call, move |_, record| {
        for part in scope.parts(record) {
            part.backlog_quotas.remove(&kind);
        }
        Ok(())
    })
}

/// The quota type in the query; storage by default.
fn kind(call: &Call) -> Result<BacklogQuotaType, ApiError> {
    match call.query_param("backlogQuotaType") {
        None | Some("") => Ok(BacklogQuotaType::DestinationStorage),
        Some(name) => BacklogQuotaType::parse(&name.to_ascii_lowercase())
            .ok_or_else(|| ApiError::bad_value("backlogQuotaType must be destination_storage or message_age")),
    }
}

/// The one quota that a request sets.
fn requested_quota(call: &Call) -> Result<BacklogQuotas, ApiError> {
    let kind = kind(call)?;
    let quota = call.required("BacklogQuota")?;
    warn_of_negatives(call, "backlogQuota", &call.json()?);
    warn_of_wrong_kind(call, kind, &quota);
    Ok([(kind, quota)].into())
}

/// Each quota type uses only its own limit. Tools send both, so sending only the other one suggests the wrong type.
pub(crate) fn warn_of_wrong_kind(call: &Call, kind: BacklogQuotaType, quota: &BacklogQuota) {
    let text = match (kind, quota.limit_bytes, quota.limit_s) {
        (BacklogQuotaType::DestinationStorage, None, Some(_)) => {
            "limitTime has no effect in a quota by size: set backlogQuotaType=message_age"
        }
        (BacklogQuotaType::MessageAge, Some(_), None) => {
            "limitSize has no effect in a quota by age: set backlogQuotaType=destination_storage"
        }
        _ => return,
    };
    call.warnings.add("backlog quota type", text);
}

/// Checks that a new retention policy exceeds the backlog quotas.
pub(crate) fn check_retention(
    level: &str,
    retention: Option<Retention>,
    quotas: &BacklogQuotas,
) -> Result<(), ApiError> {
    retention.unwrap_or_default().check_against(quotas).map_err(|error| {
        ApiError::bad_value(format!("Retention Quota must exceed configured backlog quota for {level}: {error}"))
    })
}

fn check_quota(level: &str, retention: Option<Retention>, quota: &BacklogQuotas) -> Result<(), ApiError> {
    retention.unwrap_or_default().check_against(quota).map_err(|error| {
        ApiError::bad_value(format!("Backlog Quota exceeds configured retention quota for {level}: {error}"))
    })
}
