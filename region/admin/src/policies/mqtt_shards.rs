//! The number of shards of a namespace's MQTT service (ADR 0052).

use crate::geo::switchover::drain_status;
use crate::handler::call::Call;
use crate::handler::record::edit_namespace;
use crate::handler::step::{Context, Next, Step};
use crate::http::response::{ApiError, json, no_content};
use base::NamespaceName;
use parity::{Capability, DrainStatus};
use service::{Kind, Shard};
use tenancy::Policies;

fn invalid(count: i64) -> ApiError {
    ApiError::bad_value(format!("the number of MQTT shards is {count}: give 1, 2, 4, 8 or 16"))
}

pub(crate) fn check(context: &Context<'_>, namespace: &NamespaceName, policies: &Policies) -> Result<(), ApiError> {
    let Some(count) = policies.mqtt_shards.filter(|count| *count != 1) else { return Ok(()) };
    if !Shard::is_valid_count(count) {
        return Err(invalid(count.into()));
    }
    let own = (!context.core.is_format_16_enabled()).then(|| context.directory().cluster_name());
    match own.cloned().or_else(|| context.core.peer_without(&Capability::mqtt_shards(), namespace)) {
        Some(region) => {
            Err(ApiError::bad_value(format!("MQTT shards need data format 16: upgrade every node of region {region}")))
        }
        None => Ok(()),
    }
}

/// The number in effect.
pub(crate) fn get(context: &Context<'_>, call: Call) -> Next {
    Ok(Step::Reply(json(&context.core.service_shards(Kind::Mqtt, &call.known_namespace(context)?))))
}

pub(crate) fn set(context: &Context<'_>, call: Call) -> Next {
    let namespace = call.namespace()?;
    let wanted = call.required::<i64>("number of shards")?;
    let count =
        u8::try_from(wanted).ok().filter(|count| Shard::is_valid_count(*count)).ok_or_else(|| invalid(wanted))?;
    let directory = context.directory();
    let moves_sessions = count > directory.mqtt_shards(&namespace) && directory.has_state_topic(Kind::Mqtt, &namespace);
    if !moves_sessions || context.core.inventory_peers(&namespace).next().is_none() {
        return store(namespace, count);
    }
    let step = drain_status(context, namespace.clone(), move |context, status| {
        check_standbys(context, &namespace, &status)?;
        store(namespace, count)
    });
    step.map(Step::without_redirect)
}

/// No client is served until every standby has the sessions of the new shards. The limits are those of a switchover.
fn check_standbys(context: &Context<'_>, namespace: &NamespaceName, status: &DrainStatus) -> Result<(), ApiError> {
    for region in context.core.inventory_peers(namespace) {
        let state = if !context.core.is_region_up(region) {
            "is unreachable"
        } else if status.divergence(region).is_some() {
            "cannot take over"
        } else if status.excessive_lag(context.directory().cluster_name(), region).is_some() {
            "is behind"
        } else {
            continue;
        };
        let reason = format!(
            "region {region} {state}, and new MQTT shards of {namespace} start only once it has their sessions: see \
             `meridian geo status`, and try again when it has caught up"
        );
        return Err(ApiError::new(503, reason));
    }
    Ok(())
}

fn store(namespace: NamespaceName, count: u8) -> Next {
    edit_namespace(namespace.clone(), no_content(), move |context, record| {
        let directory = context.directory();
        let current = record.policies.mqtt_shards.unwrap_or(1).max(directory.stored_mqtt_shards(&namespace));
        if count < current && directory.has_state_topic(Kind::Mqtt, &namespace) {
            return Err(ApiError::bad_value(format!(
                "namespace {namespace} has {current} MQTT shards, and their number can only grow: use a new namespace, or \
                 discard all MQTT data by stopping the clients and deleting the topics __transaction_mqtt* and mqtt"
            )));
        }
        record.policies.mqtt_shards = Some(count).filter(|count| *count > 1);
        check(context, &namespace, &record.policies)
    })
}
