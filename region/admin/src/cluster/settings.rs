//! Region configuration: effective values and dynamic updates.
//!
//! **Out of scope**  The settings' names and values (`tenancy::RegionSetting`).

use crate::handler::call::Call;
use crate::handler::record::{Edit, edit_record};
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content, unset};
use meta_api::Write;
use std::collections::BTreeMap;
use tenancy::{RegionSetting, keys};

/// Why Pulsar's other settings cannot be changed here, by name prefix.
const REASONS: [(&[&str], &str); 5] = [
    (
        &["superUser", "auth", "token", "tls", "brokerClient"],
        "security settings are read at startup: change the configuration and restart",
    ),
    (
        &["loadBalance", "loadManager", "minUnload", "maxUnload"],
        "it tunes a load manager of Pulsar's, and Meridian has its own",
    ),
    (
        &["managedLedger", "bookkeeper", "schemaLedger", "autoSkip"],
        "it tunes BookKeeper or Pulsar's cache, and Meridian has its own storage",
    ),
    (
        &["dispatcher", "keyShared", "preciseDispatcher", "unblockStuck"],
        "it tunes Pulsar's dispatchers, and Meridian has its own",
    ),
    (&["dispatchThrottlingOn"], "rates always count messages, and apply to every consumer"),
];

pub(crate) fn dynamic_names(_context: &Context<'_>, _call: Call) -> Next {
    let mut names: Vec<&str> = RegionSetting::dynamic().map(|setting| setting.name).collect();
    names.sort_unstable();
    Ok(Step::Reply(json(&names)))
}

pub(crate) fn dynamic_values(context: &Context<'_>, _call: Call) -> Next {
    let values: BTreeMap<&str, &str> = context.directory().dynamic_configs().collect();
    Ok(Step::Reply(json(&values)))
}

pub(crate) fn runtime_values(context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(json(&effective(context))))
}

fn effective(context: &Context<'_>) -> BTreeMap<&'static str, String> {
    let options = &context.core.options;
    let defaults = context.directory().defaults();
    let classes = context::offload_rules::check_object_class(context.core).map_or("disk", |()| "disk,object");
    let others = [
        ("clusterName", options.region_name.to_string()),
        ("storageClasses", classes.to_owned()),
        ("maxMessageSize", options.message_bytes_max.to_string()),
        ("keepAliveIntervalSeconds", options.keep_alive.as_secs().to_string()),
        ("brokerDeduplicationEnabled", defaults.deduplication_enabled.to_string()),
        ("brokerDeduplicationSnapshotIntervalSeconds", defaults.deduplication_snapshot_interval_s.to_string()),
        ("brokerDeduplicationEntriesInterval", defaults.deduplication_entries_interval.to_string()),
        ("brokerDeduplicationProducerInactivityTimeoutMinutes", defaults.deduplication_inactivity_minutes.to_string()),
    ];
    RegionSetting::all().iter().map(|setting| (setting.name, (setting.show)(defaults))).chain(others).collect()
}

fn dynamic(context: &Context<'_>, call: &Call, verb: &str) -> Result<&'static RegionSetting, ApiError> {
    let given = call.param("name");
    RegionSetting::dynamic().find(|setting| setting.name.eq_ignore_ascii_case(given)).ok_or_else(|| {
        let reason = if effective(context).keys().any(|name| name.eq_ignore_ascii_case(given)) {
            "set it in the configuration and restart"
        } else {
            let known = REASONS.iter().find(|(starts, _)| starts.iter().any(|start| given.starts_with(start)));
            known.map_or("Meridian does not use it", |(_, reason)| reason)
        };
        let shown: String = given.chars().take(96).collect();
        ApiError::bad_value(format!(
            "Can't {verb} non-dynamic configuration: '{shown}' cannot be changed at run time: {reason}. \
             GET /admin/v2/brokers/configuration lists those that can"
        ))
    })
}

pub(crate) fn set_dynamic(context: &Context<'_>, call: Call) -> Next {
    let setting = dynamic(context, &call, "update")?;
    let value = call.param("value").trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
    let mut tried = context.directory().defaults().clone();
    let checked =
        (setting.set)(&mut tried, value).and_then(|()| match tried.auto_topic_creation.default_num_partitions {
            Some(count @ ..1) if setting.name == "defaultNumPartitions" => {
                Err(format!("a topic has 1 partition or more, not {count}"))
            }
            _ => Ok(()),
        });
    checked
        .map_err(|rule| ApiError::bad_value(format!("Invalid dynamic-config value for {}: {rule}", setting.name)))?;
    let key = keys::dynamic_config_key(setting.name);
    let value = bytes::Bytes::from(value.to_owned());
    edit_record(key.clone(), move |_, _| {
        let writes = vec![Write::Put { key: key.clone(), value: value.clone() }];
        // The Java client hangs on an empty response declared as plain text.
        Ok(Edit { compare: Vec::new(), writes, response: unset() })
    })
}

pub(crate) fn remove_dynamic(context: &Context<'_>, call: Call) -> Next {
    let key = keys::dynamic_config_key(dynamic(context, &call, "delete")?.name);
    edit_record(key.clone(), move |_, found| {
        let writes = found.map(|_| Write::Delete { key: key.clone() }).into_iter().collect();
        Ok(Edit { compare: Vec::new(), writes, response: no_content() })
    })
}

/// Checks that a count limit allows one more item; a `max` of 0 is unlimited.
pub(crate) fn check_count_limit(setting: &str, max: u32, what: &str, existing: impl Iterator) -> Result<(), ApiError> {
    if max == 0 || existing.count() < max as usize {
        return Ok(());
    }
    Err(ApiError::bad_value(format!("Exceed the maximum number of {what}: {setting} is {max}; delete one or raise it")))
}

/// Checks a partition count against the configured maximum.
pub(crate) fn check_partitions(context: &Context<'_>, count: u32) -> Result<(), ApiError> {
    let max = context.directory().defaults().partitions_max();
    if count <= max {
        return Ok(());
    }
    Err(ApiError::new(
        406,
        format!("Number of partitions should be less than or equal to {max} (maxNumPartitionsPerPartitionedTopic)"),
    ))
}
