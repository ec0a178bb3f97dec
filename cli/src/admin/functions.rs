//! Execution of the commands that a worker serves: functions, connectors, packages and tables. It validates the settings.

use super::show::{self, OutputFormat};
use super::verbs::WorkerAction;
use crate::template::rfc3339;
use base::NamespaceName;
use client::admin::api::{Api, items};
use client::admin::functions::{self, CODE_KEYS, Code, Component, ensure_success, read_file};
use client::admin::manifest;
use client::admin::request::Request;
use client::admin::value::scalar;
use client::exit::Failure;
use client::http::{Form, encode};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

const WATCH_INTERVAL: Duration = Duration::from_secs(1);

pub(super) async fn perform(
    api: &Api,
    component: Component,
    action: WorkerAction,
    request: &Request,
    format: OutputFormat,
) -> Result<(), Failure> {
    let method = request.method;
    let file = Path::new(request.text("file"));
    let flags = split_fqfn(request.body.clone().unwrap_or_default())?;
    let path = || Ok::<_, Failure>(path_of(component, &flags)? + request.path.trim_end_matches('/'));
    let response = match action {
        WorkerAction::Send => api.request(method, &request.path, request.body.as_ref()).await?,
        WorkerAction::List => api.request(method, &component.list_path(&namespace_of(&flags)?), None).await?,
        WorkerAction::QueryState if request.is("watch") => return watch(api, &path()?, format).await,
        WorkerAction::Call | WorkerAction::QueryState => api.request(method, &path()?, None).await?,
        WorkerAction::Logs => return logs(api, &path()?, &request.local["instance"], format).await,
        WorkerAction::Trigger => return trigger(api, &path()?, request, format).await,
        WorkerAction::Download => return download(api, &path()?, file).await,
        WorkerAction::DownloadPackage => return download(api, &request.path, file).await,
        WorkerAction::Deploy => {
            let from_file = request.local["config"].as_str().map(manifest::load_function).transpose()?;
            let mut config = settings(from_file.unwrap_or_default(), &flags)?;
            let path = path_of(component, &config)? + request.path.trim_start_matches('/');
            let code = Code::load(&mut config, Path::new(""))?;
            api.transfer(method, &path, Some(&component.form(&config, code.as_ref()))).await?
        }
        WorkerAction::Mirror => return mirror(api, request, &flags, format).await,
        WorkerAction::Builtins => return builtins(api, &request.path, format).await,
        WorkerAction::SetPositions => api.request(method, &path()?, Some(&request.local["positions"])).await?,
        WorkerAction::ResetPositions => {
            let path = path()?;
            if !request.is("yes") {
                term::confirm("Forget the source's positions, so that it publishes everything again?", "--yes")?;
            }
            api.request(method, &path, None).await?
        }
        WorkerAction::PutState => {
            let state = &request.local["state"];
            let key = state["key"].as_str().filter(|key| !key.is_empty());
            let key = key.ok_or_else(|| Failure::usage(r#"--state needs a key: {"key":"a","stringValue":"b"}"#))?;
            let form = Form::default().json("state", state);
            api.transfer(method, &format!("{}/{}", path()?, encode(key)), Some(&form)).await?
        }
        WorkerAction::UploadPackage => {
            let (name, content) = read_file(file)?;
            let form = Form::default().json("metadata", &flags).file("file", &name, content);
            api.transfer(method, &request.path, Some(&form)).await?
        }
    };
    show::print(&ensure_success(response)?.json(), format)
}

/// Creates the source, or updates it. Settings that are omitted stay as they are.
async fn mirror(api: &Api, request: &Request, flags: &Value, format: OutputFormat) -> Result<(), Failure> {
    let from_file = request.local["config"].as_str().map(manifest::load_function).transpose()?;
    let given = settings(from_file.unwrap_or_default(), flags)?;
    let path = path_of(Component::Source, &given)?;
    let stored = api.request("GET", &path, None).await?;
    let (method, stored) =
        if stored.status == 404 { ("POST", Value::Null) } else { ("PUT", ensure_success(stored)?.json()) };
    let tables = stored.get("mirror").filter(|tables| tables.is_object()).cloned().unwrap_or(Value::Bool(true));
    let config = functions::overlay(&json!({"sourceType": "postgres", "mirror": tables}), &given);
    let path = path + request.path.trim_start_matches('/');
    let form = Component::Source.form(&config, None);
    show::print(&ensure_success(api.transfer(method, &path, Some(&form)).await?)?.json(), format)
}

/// Replaces `fqfn` by its three parts.
fn split_fqfn(mut config: Value) -> Result<Value, Failure> {
    let Some(Value::String(fqfn)) = config.as_object_mut().and_then(|keys| keys.remove("fqfn")) else {
        return Ok(config);
    };
    if fqfn.split('/').count() != 3 {
        return Err(Failure::usage(format!("fqfn '{fqfn}' is not TENANT/NAMESPACE/NAME")));
    }
    for (key, part) in ["tenant", "namespace", "name"].into_iter().zip(fqfn.split('/')) {
        if config[key].as_str().is_some_and(|own| own != part) {
            return Err(Failure::usage(format!("fqfn '{fqfn}' contradicts {key} {}: remove one", config[key])));
        }
        config[key] = json!(part);
    }
    Ok(config)
}

fn namespace_of(config: &Value) -> Result<NamespaceName, Failure> {
    match (config["tenant"].as_str(), config["namespace"].as_str().unwrap_or("default")) {
        (None, full) if full.contains('/') => NamespaceName::parse(full),
        (tenant, local) => NamespaceName::new(tenant.unwrap_or("public"), local),
    }
    .map_err(Failure::usage)
}

fn path_of(component: Component, config: &Value) -> Result<String, Failure> {
    let name = config["name"].as_str().filter(|name| !name.is_empty());
    let name = name.ok_or_else(|| Failure::usage(format!("name the {} with --name or --fqfn", component.name())))?;
    Ok(component.path(&namespace_of(config)?, name))
}

/// Pulsar's `FunctionConfig`, `SourceConfig` or `SinkConfig`, with the default namespace and an inferred name.
fn settings(from_file: Value, flags: &Value) -> Result<Value, Failure> {
    let mut config = functions::overlay(&split_fqfn(from_file)?, flags);
    let namespace = namespace_of(&config)?;
    config["tenant"] = json!(namespace.tenant().as_str());
    config["namespace"] = json!(namespace.local());
    let class = config["className"].as_str().and_then(|class| class.rsplit(['.', '$']).next());
    let file = CODE_KEYS.iter().find_map(|key| config[key].as_str()?.rsplit('/').next()?.split('@').next());
    let stem = file.and_then(|file| Path::new(file).file_stem()?.to_str());
    config["name"] = json!(config["name"].as_str().or(class).or(stem));
    Ok(config)
}

/// Prints the types of connectors, or the settings of one.
async fn builtins(api: &Api, path: &str, format: OutputFormat) -> Result<(), Failure> {
    let list = ensure_success(api.request("GET", path, None).await?)?.json();
    if format != OutputFormat::Table {
        return show::print(&list, format);
    }
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let row = |item: &Value| match &item["attributes"] {
        Value::Null => vec![text(&item["name"]), text(&item["description"])],
        setting => {
            let default =
                if setting["required"] == "true" { "(required)".to_owned() } else { text(&setting["defaultValue"]) };
            vec![text(&item["fieldName"]), default, text(&setting["help"])]
        }
    };
    show::lines(&show::columns(&items(&list).map(row).collect::<Vec<_>>()))
}

async fn download(api: &Api, path: &str, file: &Path) -> Result<(), Failure> {
    let content = ensure_success(api.transfer("GET", path, None).await?)?.body;
    std::fs::write(file, content).map_err(|error| Failure::io(format!("cannot write {}", file.display()), error))
}

async fn trigger(api: &Api, path: &str, request: &Request, format: OutputFormat) -> Result<(), Failure> {
    let mut form = match request.local["file"].as_str().map(|file| read_file(file.as_ref())).transpose()? {
        Some((name, content)) => Form::default().file("dataStream", &name, content),
        None => Form::default().text("data", request.text("value")),
    };
    if let Some(topic) = request.local["input"].as_str() {
        form = form.text("topic", topic);
    }
    let output = ensure_success(api.transfer("POST", path, Some(&form)).await?)?.body;
    show::print(&json!(super::messages::readable(&output)), format)
}

async fn logs(api: &Api, path: &str, instance: &Value, format: OutputFormat) -> Result<(), Failure> {
    let all = ensure_success(api.request("GET", path, None).await?)?.json();
    let mut lines = all.as_array().cloned().unwrap_or_default();
    lines.retain(|line| instance.is_null() || line["instanceId"] == *instance);
    lines.sort_by_key(|line| line["time"].as_u64());
    if format != OutputFormat::Table {
        return show::print(&lines.into(), format);
    }
    let row = |line: &Value| {
        let time = line["time"].as_u64().map_or_else(|| scalar(&line["time"]), rfc3339);
        [time, scalar(&line["instanceId"]), scalar(&line["level"]), scalar(&line["text"])]
    };
    show::lines(&show::columns(&lines.iter().map(row).collect::<Vec<_>>()))
}

async fn watch(api: &Api, path: &str, format: OutputFormat) -> Result<(), Failure> {
    let mut previous = None;
    loop {
        let response = api.request("GET", path, None).await?;
        if previous.replace(response.body.clone()).as_ref() != Some(&response.body) {
            match response.status {
                404 => term::error_line(&term::escape_controls(&response.reason())),
                _ => show::print(&ensure_success(response)?.json(), format)?,
            }
        }
        tokio::time::sleep(WATCH_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn path(from_file: Value, flags: Value) -> Result<String, Failure> {
        path_of(Component::Function, &settings(from_file, &split_fqfn(flags)?)?)
    }

    #[test]
    fn the_name_comes_from_flags_then_the_file_then_the_class_then_the_code() {
        for (from_file, flags, expected) in [
            (json!({ "name": "x" }), json!({ "fqfn": "a/b/c" }), "a/b/c"),
            (json!({ "fqfn": "a/b/c" }), json!({ "tenant": "t", "className": "X" }), "t/b/c"),
            (Value::Null, json!({ "className": "org.acme.Upper", "jar": "x.jar" }), "public/default/Upper"),
            (Value::Null, json!({ "namespace": "a/b", "wasm": "../out/upper.wasm" }), "a/b/upper"),
            (Value::Null, json!({ "py": "function://a/b/upper@1.2" }), "public/default/upper"),
        ] {
            assert_eq!(path(from_file, flags).unwrap(), format!("/admin/v3/functions/{expected}"));
        }
    }

    #[test]
    fn a_missing_or_ambiguous_name_is_refused() {
        for (flags, part) in [
            (json!({}), "--name or --fqfn"),
            (json!({ "fqfn": "a/b/" }), "--name or --fqfn"),
            (json!({ "fqfn": "a/b" }), "TENANT/NAMESPACE/NAME"),
            (json!({ "fqfn": "a/b/c", "name": "d" }), "contradicts name"),
        ] {
            assert!(path(Value::Null, flags).unwrap_err().reason().contains(part), "{part}");
        }
    }
}
