//! A namespace's region-local anti-affinity group and bookie affinity.

use super::{cluster_of, parse_name};
use crate::handler::call::{Call, Identity};
use crate::handler::record::{no_namespace, update_namespace};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, bare, json, unset, without_nulls};
use base::{NamespaceName, TenantName};
use serde_json::Value;
use tenancy::{BookieAffinity, LocalPolicies, Object, Operation, authorize};

const GROUP: &str = "Anti-affinity group";

fn local<'a>(context: &'a Context<'_>, call: &Call) -> Result<&'a LocalPolicies, ApiError> {
    let namespace = call.namespace()?;
    let record = context.directory().namespace_record(&namespace);
    record.map(|record| &record.local).ok_or_else(|| no_namespace(context, &namespace))
}

pub(crate) fn bookies(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(
        local(context, &call)?
            .bookie_affinity
            .as_ref()
            .map_or_else(unset, |own| json(&without_nulls(serde_json::json!(own)))),
    ))
}

pub(crate) fn set_bookies(_context: &Context<'_>, call: Call) -> Next {
    let affinity: Option<BookieAffinity> = call.optional("BookieAffinityGroupData")?;
    if affinity.is_none() {
        call.warnings.add_empty_policy("bookieAffinity");
    }
    let lists =
        affinity.iter().flat_map(|it| [&it.bookkeeper_affinity_group_primary, &it.bookkeeper_affinity_group_secondary]);
    for list in lists.flatten().filter(|list| !list.is_empty()) {
        parse_name("A list of bookie groups", list)?;
    }
    update_namespace(call.namespace()?, move |record| record.local.bookie_affinity.clone_from(&affinity))
}

pub(crate) fn remove_bookies(_context: &Context<'_>, call: Call) -> Next {
    update_namespace(call.namespace()?, |record| record.local.bookie_affinity = None)
}

pub(crate) fn group(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(local(context, &call)?.anti_affinity_group.clone().map_or_else(unset, bare)))
}

/// The Java client sends the name unquoted, the Go client as JSON.
pub(crate) fn set_group(_context: &Context<'_>, call: Call) -> Next {
    let group = match call.json()? {
        Value::Null => String::new(),
        Value::String(name) => name,
        Value::Array(_) | Value::Object(_) => {
            return Err(ApiError::new(400, "the body is not a group name: send a string"));
        }
        Value::Bool(_) | Value::Number(_) => {
            String::from_utf8_lossy(&call.body).trim_start_matches('\u{feff}').to_owned()
        }
    };
    let group = parse_name(GROUP, &group)?;
    update_namespace(call.namespace()?, move |record| record.local.anti_affinity_group = Some(group.clone()))
}

pub(crate) fn remove_group(_context: &Context<'_>, call: Call) -> Next {
    update_namespace(call.namespace()?, |record| record.local.anti_affinity_group = None)
}

/// The namespaces of a group. The tenant is in the query, which `access` does not read, so this authorizes it.
pub(crate) fn members(context: &Context<'_>, call: Call) -> Next {
    let named = call.query_param("tenant").or_else(|| call.query_param("property"));
    let tenant =
        TenantName::parse(named.ok_or_else(|| ApiError::new(400, "Tenant should not be null: add ?tenant=NAME"))?)?;
    let core = context.core;
    let caller = call.identity.as_ref().map(Identity::caller);
    authorize(&core.directory, caller, &core.authorization, Operation::ListNamespaces, Object::Tenant(&tenant))
        .map_err(|denied| ApiError::new(403, denied.to_string()))?;
    cluster_of(context, &call)?;
    let group = parse_name(GROUP, call.param("group"))?.to_lowercase();
    let is_in =
        |local: &LocalPolicies| local.anti_affinity_group.as_ref().is_some_and(|own| own.to_lowercase() == group);
    let members = core.directory.namespaces_of(&tenant).filter(|(_, record)| is_in(&record.local));
    let names: Vec<&NamespaceName> = members.map(|(name, _)| name).collect();
    Ok(Step::Reply(json(&names)))
}
