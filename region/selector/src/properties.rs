//! The subscription properties and the policy value that select a filter.

use crate::parser::{self, RuleError};
use std::collections::BTreeMap;

/// The filters that namespaces and topics may name in their `entryFilters`.
pub const FILTERS: [&str; 1] = ["jms"];
/// The subscription property that holds the selector.
pub const RULE_PROPERTY: &str = "jms.selector";
/// The property that turns the selector off when it is set to anything but `true`.
const ENABLED_PROPERTY: &str = "jms.filtering";

/// The selector in a subscription's properties, unless it is blank or turned off.
pub fn active_selector(properties: &BTreeMap<String, String>) -> Option<&String> {
    let is_enabled = properties.get(ENABLED_PROPERTY).is_none_or(|value| value.trim().eq_ignore_ascii_case("true"));
    properties.get(RULE_PROPERTY).filter(|text| is_enabled && !text.trim().is_empty())
}

/// Validates the selector in a subscription's properties, if there is one.
///
/// # Errors
/// The parse error, as a message for the user.
pub fn check_rule(properties: &BTreeMap<String, String>) -> Result<(), String> {
    let Some(text) = active_selector(properties) else { return Ok(()) };
    let describe =
        |error: RuleError| format!("the subscription property {RULE_PROPERTY} is not a valid selector: {error}");
    parser::parse(text).map(|_| ()).map_err(describe)
}
