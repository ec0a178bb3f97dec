//! Grants by MQTT topic filter.

use crate::handler::call::Call;
use crate::handler::grant_batch::check_role;
use crate::handler::record::{edit_namespace, policies};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use crate::policies::permissions::role;
use auth::Action;
use serde_json::json;
use std::collections::BTreeSet;
use tenancy::FilterGrants;

pub(crate) fn check(grants: &FilterGrants) -> Result<(), ApiError> {
    grants.validate()?;
    grants.rules().try_for_each(|(role, ..)| check_role(role))
}

pub(crate) fn list(context: &Context<'_>, call: Call) -> Next {
    let rules = policies(context, &call.namespace()?)?.mqtt_permissions.rules();
    let items: Vec<_> =
        rules.map(|(role, filter, actions)| json!({ "role": role, "filter": filter, "actions": actions })).collect();
    Ok(Step::Reply(json(&json!({ "items": items, "next": null }))))
}

pub(crate) fn grant(_context: &Context<'_>, call: Call) -> Next {
    let role = role(&call)?;
    let filter = call.param("filter").to_owned();
    let actions: BTreeSet<Action> = call.required("list of actions")?;
    if actions.is_empty() {
        return Err(ApiError::bad_value(
            "the list of actions is empty: name produce or consume, or revoke the permission",
        ));
    }
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        record.policies.mqtt_permissions.grant(&role, &filter, actions.clone());
        check(&record.policies.mqtt_permissions)
    })
}

/// Fails if there is no such rule, so that a mistyped filter does not look revoked.
pub(crate) fn revoke(_context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let role = role(&call)?;
    let filter = call.params.get("filter").cloned();
    edit_namespace(namespace.clone(), no_content(), move |_, record| {
        if record.policies.mqtt_permissions.revoke(&role, filter.as_deref()) {
            return Ok(());
        }
        let reason =
            format!("role '{role}' has no such MQTT permission; see `meridian admin mqtt permissions {namespace}`");
        Err(ApiError::new(404, reason))
    })
}
