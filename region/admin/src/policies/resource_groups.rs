//! Resource groups: rate limits shared by several namespaces.
//!
//! **Out of scope**  Attaching (the policy `resourcegroup`), enforcing the rates (`broker`).

use crate::handler::call::{Call, integer};
use crate::handler::record::{Edit, decode, edit_record, put_json};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use meta_api::Write;
use serde_json::{Map, Value};
use tenancy::object_limits::ObjectLimit;
use tenancy::{ResourceGroup, keys};

const NAME_BYTES_MAX: usize = 255;

fn name(call: &Call) -> Result<String, ApiError> {
    let name = call.param("name");
    if name.len() > NAME_BYTES_MAX || name.chars().any(|c| c.is_control() || c == '/') {
        let rule = format!(
            "the name of a resource group has at most {NAME_BYTES_MAX} bytes, no slash and no control character"
        );
        return Err(ApiError::bad_value(rule));
    }
    Ok(name.to_owned())
}

fn missing() -> ApiError {
    ApiError::new(404, "ResourceGroup does not exist")
}

/// Checks that the group exists.
pub(crate) fn require(context: &Context<'_>, name: &str) -> Result<(), ApiError> {
    match context.directory().resource_group(name) {
        Some(_) => Ok(()),
        None => Err(ApiError::bad_value(format!("ResourceGroup does not exist: create '{name:.64}' first"))),
    }
}

/// A group is an operator's limit on a tenant, and may belong to another tenant: only super users attach and detach.
/// `is_operator` comes from [`crate::handler::access::is_operator`].
pub(crate) fn check_change<T: PartialEq>(is_operator: bool, before: &T, after: &T) -> Result<(), ApiError> {
    if is_operator || before == after {
        return Ok(());
    }
    Err(ApiError::new(
        403,
        "only a super user attaches a namespace or topic to a resource group, or detaches it: ask one",
    ))
}

pub(crate) fn list(context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(json(&context.directory().resource_groups().collect::<Vec<_>>())))
}

pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(context.directory().resource_group(&name(&call)?).ok_or_else(missing)?)))
}

/// Creates a group, or changes the rates that the body names.
pub(crate) fn put(_context: &Context<'_>, call: Call) -> Next {
    let key = keys::resource_group_key(&name(&call)?);
    let given: Map<String, Value> = call.required("resource group")?;
    edit_record(key.clone(), move |context, found| {
        let max = context.core.accounts.limits().values[ObjectLimit::ResourceGroups];
        if found.is_none() && context.directory().resource_groups().count() >= max {
            return Err(ApiError::bad_value(format!(
                "a region has at most {max} resource groups: delete one first, or raise [limits] resource_groups"
            )));
        }
        let mut group = found.map_or_else(|| Ok(ResourceGroup::default()), |bytes| decode(bytes, &key))?;
        for (field, value) in given.iter().filter(|(_, value)| !value.is_null()) {
            set_rate(&mut group, field, value)?;
        }
        Ok(Edit { compare: Vec::new(), writes: vec![put_json(key.clone(), &group)?], response: no_content() })
    })
}

fn set_rate(group: &mut ResourceGroup, field: &str, value: &Value) -> Result<(), ApiError> {
    // Pulsar's clients parse message rates as 32-bit integers.
    let fields = [
        ("publishRateInMsgs", &mut group.publish_rate_in_msgs, i32::MAX.into()),
        ("publishRateInBytes", &mut group.publish_rate_in_bytes, i64::MAX),
        ("dispatchRateInMsgs", &mut group.dispatch_rate_in_msgs, i32::MAX.into()),
        ("dispatchRateInBytes", &mut group.dispatch_rate_in_bytes, i64::MAX),
    ];
    let known = fields.each_ref().map(|(name, ..)| *name).join(", ");
    let Some((name, rate, max)) = fields.into_iter().find(|(name, ..)| name.eq_ignore_ascii_case(field)) else {
        let shown: String = field.chars().take(64).collect();
        return Err(ApiError::new(400, format!("a resource group has no field '{shown}': use {known}")));
    };
    let rule = format!("{name} is a whole number up to {max}, or -1 for no limit");
    *rate = integer(value).ok_or_else(|| ApiError::new(400, rule.clone()))?;
    if (-1..=max).contains(rate) { Ok(()) } else { Err(ApiError::bad_value(rule)) }
}

pub(crate) fn delete(_context: &Context<'_>, call: Call) -> Next {
    let name = name(&call)?;
    let key = keys::resource_group_key(&name);
    edit_record(key.clone(), move |context, found| {
        found.ok_or_else(missing)?;
        if let Some(user) = context.directory().user_of_resource_group(&name) {
            return Err(ApiError::bad_value(format!(
                "ResourceGroup is in use: {user} is attached to {name}; detach it first"
            )));
        }
        Ok(Edit { compare: Vec::new(), writes: vec![Write::Delete { key: key.clone() }], response: no_content() })
    })
}
