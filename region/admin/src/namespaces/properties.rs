//! User-defined namespace properties.

use crate::handler::call::Call;
use crate::handler::record::{edit_namespace, edit_namespace_with_response, policies};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, bare, json, no_content, unset};
use std::collections::BTreeMap;

type Properties = BTreeMap<String, String>;

/// Maximum number of properties of one object, and their maximum total bytes.
const COUNT_MAX: usize = 1024;
const BYTES_MAX: usize = 64 * 1024;

pub(crate) fn check(properties: &Properties) -> Result<(), ApiError> {
    let bytes: usize = properties.iter().map(|(key, value)| key.len() + value.len()).sum();
    if properties.len() > COUNT_MAX || bytes > BYTES_MAX {
        return Err(ApiError::bad_value(format!(
            "properties are limited to {COUNT_MAX} and {BYTES_MAX} bytes together"
        )));
    }
    Ok(())
}

fn of<'a>(context: &'a Context<'_>, call: &Call) -> Result<&'a Properties, ApiError> {
    Ok(&policies(context, &call.namespace()?)?.properties)
}

pub(crate) fn of_namespace(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(of(context, &call)?)))
}

pub(crate) fn one_of_namespace(context: &Context<'_>, call: Call) -> Next {
    let value = of(context, &call)?.get(call.param("key"));
    Ok(Step::Reply(shown(value.cloned())))
}

/// A single value is returned unquoted.
fn shown(value: Option<String>) -> crate::HttpResponse {
    value.map_or_else(unset, bare)
}

fn change_namespace(call: &Call, change: impl Fn(&mut Properties) + Send + Sync + 'static) -> Next {
    edit_namespace(call.namespace()?, no_content(), move |_, record| {
        change(&mut record.policies.properties);
        check(&record.policies.properties)
    })
}

pub(crate) fn add_to_namespace(_context: &Context<'_>, call: Call) -> Next {
    let more: Properties = call.optional("map of properties")?.unwrap_or_default();
    change_namespace(&call, move |own| own.extend(more.clone()))
}

pub(crate) fn clear_namespace(_context: &Context<'_>, call: Call) -> Next {
    change_namespace(&call, Properties::clear)
}

pub(crate) fn set_one_of_namespace(_context: &Context<'_>, call: Call) -> Next {
    let key = call.param("key").to_owned();
    let value = call.param("value").to_owned();
    change_namespace(&call, move |own| {
        own.insert(key.clone(), value.clone());
    })
}

pub(crate) fn remove_one_of_namespace(_context: &Context<'_>, call: Call) -> Next {
    let key = call.param("key").to_owned();
    edit_namespace_with_response(call.namespace()?, move |_, record| Ok(shown(record.policies.properties.remove(&key))))
}
