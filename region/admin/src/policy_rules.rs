//! Which values of a policy are refused, for namespaces and topics alike, with Pulsar's statuses.
//!
//! **Not here**  Rules between two policies (`backlog_quota`, the handlers); what has no effect (`no_effect`).

use crate::answer::Refusal;
use crate::call::{read, whole};
use crate::step::Context;
use broker::subscription::FILTERS;
use ledger::ENSEMBLE_MAX;
use serde_json::Value;
use tenancy::{AutoTopicCreation, EntryFilters, Persistence, PolicyError, Retention, SchemaCompatibility};

/// The value of the policy at `path`, which its type has read already, as it is stored.
pub(crate) fn checked(context: &Context<'_>, path: &str, value: Value) -> Result<Value, Refusal> {
    match path {
        "autoTopicCreation" => return topic_creation(context, read(value, path)?),
        "schemaAutoUpdateCompatibilityStrategy" => return older_strategy(value.as_str().unwrap_or_default()),
        "persistence" => check_persistence(read(value.clone(), path)?)?,
        "retention" => read::<Retention>(value.clone(), path)?.check().map_err(malformed)?,
        "entryFilters" => check_filters(&read(value.clone(), path)?)?,
        "resourcegroup" | "resourceGroup" => {
            crate::resource_groups::require(context, value.as_str().unwrap_or_default())?
        }
        "maxMessageSize" => check_message_size(context, &value)?,
        "delayedDelivery" => check_numbers(path, &value, 0)?,
        "inactiveTopicPolicies" if value["deleteWhileInactive"] == true => check_numbers(path, &value, 0)?,
        _ => check_numbers(path, &value, -1)?,
    }
    Ok(value)
}

/// That no number among the fields of an object is below `least`.
pub(crate) fn check_numbers(what: &str, object: &Value, least: i64) -> Result<(), Refusal> {
    let mut fields = object.as_object().into_iter().flatten();
    match fields.find(|(_, value)| whole(value).is_some_and(|number| number < least)) {
        Some((key, _)) => {
            Err(Refusal::bad_value(format!("Invalid value for {what}: {key:.64} must be {least} or more")))
        }
        None => Ok(()),
    }
}

fn malformed(error: PolicyError) -> Refusal {
    Refusal::new(400, error.0)
}

fn topic_creation(context: &Context<'_>, mut creation: AutoTopicCreation) -> Result<Value, Refusal> {
    creation.topic_type = creation.topic_type.map(|kind| kind.to_ascii_lowercase());
    creation.check()?;
    crate::settings::check_partitions(context, creation.partitions().unwrap_or(0))?;
    Ok(serde_json::json!(creation))
}

fn older_strategy(given: &str) -> Result<Value, Refusal> {
    let names = SchemaCompatibility::OLDER_NAMES.map(|(name, _)| name);
    let known = names.into_iter().find(|name| name.eq_ignore_ascii_case(given)).map(Value::from);
    known.ok_or_else(|| Refusal::new(400, format!("there is no strategy '{given:.64}': use {}", names.join(", "))))
}

fn check_persistence(persistence: Persistence) -> Result<(), Refusal> {
    if !(1..=ENSEMBLE_MAX).contains(&persistence.bookkeeper_ensemble) {
        return Err(Refusal::new(400, format!("Bookkeeper-Ensemble must be <= {ENSEMBLE_MAX} and > 0.")));
    }
    persistence.check().map_err(malformed)
}

fn check_message_size(context: &Context<'_>, size: &Value) -> Result<(), Refusal> {
    let most = context.directory().defaults().max_message_bytes;
    if size.as_u64().is_some_and(|size| size > u64::from(most)) {
        return Err(Refusal::bad_value(format!(
            "topic-level maxMessageSize {size} exceeds the broker's limit of {most} bytes"
        )));
    }
    Ok(())
}

/// Only filters that are built in can be named: there are no plug-ins.
fn check_filters(filters: &EntryFilters) -> Result<(), Refusal> {
    let mut names = filters.entry_filter_names.split(',').map(str::trim).filter(|name| !name.is_empty()).peekable();
    let known = FILTERS.join(", ");
    if names.peek().is_none() {
        let words =
            format!("entryFilterNames can't be empty: name filters ({known}), or use DELETE to remove the policy");
        return Err(Refusal::new(400, words));
    }
    match names.find(|name| !FILTERS.contains(name)) {
        Some(name) => Err(Refusal::new(400, format!("Entry filter '{name}' not found; this broker has: {known}"))),
        None => Ok(()),
    }
}
