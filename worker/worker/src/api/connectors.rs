//! The routes of docs/reference/connectors-api.md.

mod deploy;
mod mirror;
mod positions;

use super::http::{Reply, Request, Response, no_route, not_found, split_instance};
use super::{lifecycle, status};
use crate::builtin::Builtin;
use crate::error::ApiError;
use crate::worker::Worker;
use base::NamespaceName;
use connectors::framework::{Presence, Setting, SettingType};
use functions::name::FunctionName;
use functions::spec::{Runtime, Source, redact};
use serde_json::{Value, json};

pub(super) async fn handle(worker: &Worker, request: &Request, runtime: Runtime, path: &[&str]) -> Reply {
    let kind = runtime.kind();
    let namespace = |tenant, local| NamespaceName::new(tenant, local).map_err(ApiError::invalid);
    let builtins = format!("builtin{kind}s");
    match (request.method.as_str(), path) {
        ("GET", [first]) if *first == builtins => {
            // Pulsar's tools list only those that have a class.
            let describe = |Builtin { name, description, .. }| {
                let class = format!("builtin://{name}");
                json!({"name": name, "description": description, format!("{kind}Class"): class})
            };
            Ok(Response::json(&Builtin::all(runtime).into_iter().map(describe).collect::<Value>()))
        }
        ("GET", [first, name, "configdefinition"]) if *first == builtins => {
            let builtin = Builtin::find(runtime, name).map_err(|reason| ApiError::new(404, reason))?;
            Ok(Response::json(&builtin.settings.iter().map(describe_setting).collect::<Value>()))
        }
        ("POST", ["reloadBuiltInSources" | "reloadBuiltInSinks"]) => Ok(Response::done()),
        ("GET", [tenant, local]) => status::list(worker, request, &namespace(tenant, local)?, kind).await,
        (_, [tenant, local, name, rest @ ..]) => {
            functions::name::check(&format!("{kind} name"), name).map_err(ApiError::invalid)?;
            let name = FunctionName { namespace: namespace(tenant, local)?, local: (*name).to_owned() };
            Box::pin(on_connector(worker, request, runtime, &name, rest)).await
        }
        _ => Err(no_route(request)),
    }
}

async fn on_connector(
    worker: &Worker,
    request: &Request,
    runtime: Runtime,
    name: &FunctionName,
    path: &[&str],
) -> Reply {
    if let ("POST" | "PUT", []) = (request.method.as_str(), path) {
        return Box::pin(deploy::deploy(worker, request, runtime, name)).await;
    }
    let missing = || not_found(runtime.kind(), name);
    let catalog = worker.catalogs.current(&worker.region, &name.namespace).await?.ok_or_else(missing)?;
    let connector = catalog.function(name).filter(|found| found.spec.runtime == runtime).ok_or_else(missing)?;
    let (instance, path) = split_instance(&connector, path)?;
    match (request.method.as_str(), path) {
        ("GET", []) => {
            let mut config = redact(&connector.record.config);
            if runtime == Runtime::Sink {
                let topics = connector.spec.inputs.iter().filter(|input| matches!(input.source, Source::Topic(_)));
                config["inputs"] = topics.map(|input| input.source.to_string()).collect();
            }
            Ok(Response::json(&config))
        }
        ("DELETE", []) => {
            let mut warning = None;
            if runtime == Runtime::Source {
                // The record goes last, so that an interrupted request can be repeated.
                lifecycle::control(worker, &catalog, name, None, "stop").await?;
                warning = crate::source_cleanup::clean_up(worker, &connector).await.err();
            }
            let mut response = Box::pin(lifecycle::delete(worker, &catalog, name)).await?;
            response.warnings.extend(warning);
            Ok(response)
        }
        ("GET", ["status"]) => status::of_connector(worker, name, instance).await,
        ("POST", [action @ ("start" | "stop" | "restart")]) => {
            lifecycle::control(worker, &catalog, name, instance, action).await
        }
        ("GET", ["positions"]) if runtime == Runtime::Source => Box::pin(positions::show(&catalog, &connector)).await,
        ("PUT" | "DELETE", ["positions"]) if runtime == Runtime::Source => {
            Box::pin(positions::change(worker, request, &catalog, &connector)).await
        }
        _ => Err(no_route(request)),
    }
}

/// Pulsar's ConfigFieldDefinition.
fn describe_setting(Setting { name, kind, presence, help }: &Setting) -> Value {
    let type_name = match kind {
        SettingType::Text | SettingType::Secret | SettingType::Choice(_) => "java.lang.String",
        SettingType::Flag => "boolean",
        SettingType::Number(..) => "long",
        SettingType::List => "java.util.List",
        SettingType::Map => "java.util.Map",
    };
    let mut attributes = json!({
        "required": matches!(presence, Presence::Required).to_string(),
        "defaultValue": if let Presence::Default(text) = presence { *text } else { "" },
        "sensitive": matches!(kind, SettingType::Secret).to_string(),
        "help": help,
    });
    if let SettingType::Choice(choices) = kind {
        attributes["choices"] = choices.join(",").into();
    }
    json!({"fieldName": name, "typeName": type_name, "attributes": attributes})
}
