//! Completes and checks the settings of a source that has mirror tables.

use crate::api::http::Request;
use crate::error::ApiError;
use crate::tables::mirror::{Mirror, has_topic};
use crate::tables::record::Table;
use crate::worker::Worker;
use functions::catalog::{Function, Scope};
use functions::name::FunctionName;
use lake::tables::Mode;
use serde_json::{Value, json};

/// Leaves other connectors as they are.
pub(super) async fn complete(
    worker: &Worker,
    request: &Request,
    name: &FunctionName,
    builtin: &str,
    config: &mut Value,
    old: Option<&Function>,
) -> Result<(), ApiError> {
    let refusal = |status: u16, reason: &str| ApiError::new(status, format!("mirror {name}: {reason}"));
    let old = old.map(|old| &old.record.config);
    let old_mirror = old.and_then(|old| Mirror::parse(old).ok().flatten());
    let Some(mirror) = Mirror::parse(config).map_err(|reason| refusal(400, &reason))? else {
        return old_mirror.map_or(Ok(()), |_| Err(refusal(400, "mirror cannot be turned off; delete the source")));
    };
    if builtin != "postgres" {
        return Err(refusal(400, "only the source postgres has the setting mirror; remove it"));
    }
    if request.scope != Scope::Tenant {
        return Err(refusal(403, "a mirror enables tables, so only an admin of the tenant may deploy it"));
    }
    if old.is_some() && old_mirror.is_none() {
        return Err(refusal(409, "a source of this name exists, and is not a mirror; use another name"));
    }
    mirror.check(worker, &name.namespace, old_mirror.as_ref(), request.is_operator != Some(false)).await?;
    let reloads = request.flag("reload") || old_mirror.is_some_and(|old| old.text_columns != mirror.text_columns);
    add_defaults(config, &name.local, old, reloads);
    check_topics(worker, name, config).map_err(|reason| refusal(409, &reason))
}

fn check_topics(worker: &Worker, name: &FunctionName, config: &Value) -> Result<(), String> {
    let catalog = worker.catalogs.all(&worker.region).into_iter().find(|catalog| catalog.namespace == name.namespace);
    let Some(catalog) = catalog else { return Ok(()) };
    let mut tables = Table::all(&catalog).into_iter();
    if let Some(table) =
        tables.find(|table| table.record.settings.mode != Mode::Mirror && has_topic(config, &table.topic))
    {
        return Err(format!("the table of {} is not a mirror; disable it, or set another topicPrefix", table.topic));
    }
    let prefix = &config["configs"]["topicPrefix"];
    let shares_topics =
        |other: &Function| other.name != *name && other.record.config["configs"]["topicPrefix"] == *prefix;
    match catalog.functions().iter().find(|other| shares_topics(other)) {
        Some(other) => Err(format!("source {} has the same topicPrefix; set another", other.name)),
        None => Ok(()),
    }
}

/// `snapshotVersion` never falls, so a request that is repeated after a reload changes nothing.
fn add_defaults(config: &mut Value, name: &str, old: Option<&Value>, reloads: bool) {
    // Empty objects are not stored.
    if config["mirror"].as_object().is_some_and(|own| own.values().all(|value| value.is_null() || *value == json!([])))
    {
        config["mirror"] = true.into();
    }
    let own = &mut config["configs"];
    let old = old.map(|old| &old["configs"]);
    own["mirror"] = true.into();
    if own["topicPrefix"].as_str().is_none_or(str::is_empty) {
        own["topicPrefix"] = old.and_then(|old| old["topicPrefix"].as_str()).unwrap_or(name).into();
    }
    if let Some(old) = old {
        let least = snapshot_version(old) + u64::from(reloads || old["topicPrefix"] != own["topicPrefix"]);
        if snapshot_version(own) < least {
            own["snapshotVersion"] = least.into();
        }
    }
}

fn snapshot_version(configs: &Value) -> u64 {
    let version = &configs["snapshotVersion"];
    version.as_u64().or_else(|| version.as_str()?.trim().parse().ok()).unwrap_or(1)
}
