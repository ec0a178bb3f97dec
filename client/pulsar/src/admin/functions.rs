//! The client side of the APIs of functions and connectors: code, upload forms, and the topics that they connect.

use super::api;
use crate::exit::Failure;
use crate::http::{Form, HttpResponse, TRANSFER_BYTES_MAX, encode};
use base::{NamespaceName, TopicName};
use bytes::Bytes;
use serde_json::{Value, json};
use std::io::Read;
use std::path::Path;

/// The settings that name a function's code.
pub const CODE_KEYS: [&str; 4] = ["wasm", "py", "jar", "go"];
/// The settings that name a connector's type.
const TYPE_KEYS: [&str; 3] = ["archive", "sourceType", "sinkType"];

/// What a worker runs. The three kinds share the names of a namespace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Component {
    #[default]
    Function,
    Source,
    Sink,
}

impl Component {
    pub const ALL: [Self; 3] = [Self::Function, Self::Source, Self::Sink];

    pub fn name(self) -> &'static str {
        match self {
            Self::Function => "function",
            Self::Source => "source",
            Self::Sink => "sink",
        }
    }

    pub fn list_path(self, namespace: &NamespaceName) -> String {
        format!("/admin/v3/{}s/{}/{}", self.name(), encode(namespace.tenant().as_str()), encode(namespace.local()))
    }

    pub fn path(self, namespace: &NamespaceName, name: &str) -> String {
        format!("{}/{}", self.list_path(namespace), encode(name))
    }

    /// The form that creates or updates one.
    pub fn form(self, config: &Value, code: Option<&Code>) -> Form {
        let field = match self {
            Self::Function => "functionConfig",
            Self::Source => "sourceConfig",
            Self::Sink => "sinkConfig",
        };
        let form = Form::default().json(field, config);
        match code {
            Some(Code::File { name, content }) => form.file("data", name, content.clone()),
            Some(Code::Url(url)) => form.text("url", url),
            None => form,
        }
    }
}

/// Fails with exit code 64 if the region has no worker.
pub fn ensure_success(response: HttpResponse) -> Result<HttpResponse, Failure> {
    if response.status == 501 { Err(Failure::with_code(64, response.reason())) } else { api::ensure_success(response) }
}

/// The name and the content of a file to upload.
pub fn read_file(path: &Path) -> Result<(String, Bytes), Failure> {
    let mut content = Vec::new();
    let size = std::fs::File::open(path)
        .and_then(|file| file.take(TRANSFER_BYTES_MAX as u64 + 1).read_to_end(&mut content))
        .map_err(|error| Failure::io(format!("cannot read {}", path.display()), error))?;
    if size > TRANSFER_BYTES_MAX {
        let limit = TRANSFER_BYTES_MAX >> 20;
        return Err(Failure::config(format!("{} exceeds the upload limit of {limit} MiB", path.display())));
    }
    Ok((path.file_name().unwrap_or_default().to_string_lossy().into_owned(), content.into()))
}

#[derive(Clone, Debug)]
pub enum Code {
    File { name: String, content: Bytes },
    Url(String),
}

impl Code {
    /// Reads the code that `config` names, relative to `directory`, and leaves only the file's name in `config`.
    pub fn load(config: &mut Value, directory: &Path) -> Result<Option<Self>, Failure> {
        let mut given = CODE_KEYS.into_iter().filter_map(|key| Some((key, config[key].as_str()?.to_owned())));
        let Some((key, location)) = given.next() else { return Ok(None) };
        if let Some((other, _)) = given.next() {
            return Err(Failure::usage(format!("both {key} and {other} name the function's code: remove one")));
        }
        if location.contains("://") || location.starts_with("file:") {
            return Ok(Some(Self::Url(location)));
        }
        let (name, content) = read_file(&directory.join(location))?;
        config[key] = json!(name);
        Ok(Some(Self::File { name, content }))
    }
}

/// Applies the settings `above` to `below`. Maps such as `resources` are merged by key, and code replaces code of any language.
pub fn overlay(below: &Value, above: &Value) -> Value {
    let is_code = |key: &str| CODE_KEYS.contains(&key) || TYPE_KEYS.contains(&key);
    let has_code = api::entries(above).any(|(key, value)| is_code(key) && value.is_string());
    let kept = api::entries(below).filter(|(key, _)| !(has_code && is_code(key)));
    let mut merged: Value = kept.map(|(key, value)| (key, value.clone())).collect();
    for (key, value) in api::entries(above) {
        match (&mut merged[key], value.clone()) {
            (Value::Object(keys), Value::Object(more)) => keys.extend(more),
            (slot, value) => *slot = value,
        }
    }
    merged
}

/// The topics that a function or connector reads and writes.
#[derive(Clone, Debug, Default)]
pub struct Wiring {
    pub component: Component,
    pub name: String,
    pub pipeline: Option<String>,
    pub subscription: String,
    pub inputs: Vec<TopicName>,
    pub patterns: Vec<String>,
    pub output: Option<TopicName>,
    pub dead_letter_topic: Option<TopicName>,
    pub log_topic: Option<TopicName>,
}

impl Wiring {
    /// Parses the response to `?details=true`.
    pub fn list(details: &Value) -> Vec<Self> {
        let topic = |name: &str| TopicName::parse(name).ok();
        let parse = |one: &Value| {
            Some(Self {
                component: match one["runtime"].as_str() {
                    Some("SOURCE") => Component::Source,
                    Some("SINK") => Component::Sink,
                    _ => Component::Function,
                },
                name: one["name"].as_str()?.to_owned(),
                pipeline: one["pipeline"].as_str().map(str::to_owned),
                subscription: one["subscription"].as_str().unwrap_or_default().to_owned(),
                inputs: api::strings(&one["inputs"]).filter_map(topic).collect(),
                patterns: api::strings(&one["patterns"]).map(str::to_owned).collect(),
                output: one["output"].as_str().and_then(topic),
                dead_letter_topic: one["deadLetterTopic"].as_str().and_then(topic),
                log_topic: one["logTopic"].as_str().and_then(topic),
            })
        };
        details.as_array().into_iter().flatten().filter_map(parse).collect()
    }

    /// Whether the function reads the topic or one of its partitions.
    pub fn reads(&self, topic: &TopicName) -> bool {
        let whole = topic.partitioned();
        let matches = |pattern: &String| {
            let (namespace, local) = pattern.rsplit_once('/').unwrap_or_default();
            let regex = regex::Regex::new(&format!("^{namespace}/(?:{local})$"));
            regex.is_ok_and(|regex| regex.is_match(&whole.to_string()))
        };
        self.inputs.iter().any(|input| input.partitioned() == whole) || self.patterns.iter().any(matches)
    }

    pub fn outputs(&self) -> impl Iterator<Item = &TopicName> {
        [&self.output, &self.dead_letter_topic, &self.log_topic].into_iter().flatten()
    }

    pub fn writes(&self, topic: &TopicName) -> bool {
        self.outputs().any(|output| output.partitioned() == topic.partitioned())
    }

    pub fn feeds(&self, other: &Self) -> bool {
        self.outputs().any(|topic| other.reads(topic))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_is_one_file_or_url() {
        let directory = tempfile::tempdir().unwrap();
        let load = |mut config: Value| Code::load(&mut config, directory.path()).map(|code| (code, config));
        std::fs::write(directory.path().join("a.py"), "x").unwrap();
        let (code, config) = load(json!({ "py": "./a.py" })).unwrap();
        assert!(matches!(code, Some(Code::File { content, .. }) if content == "x") && config["py"] == "a.py");
        assert!(matches!(load(json!({ "jar": "function://a/b/c@1" })), Ok((Some(Code::Url(_)), _))));
        assert!(load(json!({ "py": "a.py", "go": "a" })).unwrap_err().reason().contains("both py and go"));
        std::fs::File::create(directory.path().join("big")).unwrap().set_len(129 << 20).unwrap();
        assert!(load(json!({ "wasm": "big" })).unwrap_err().reason().contains("128 MiB"));
    }

    #[test]
    fn an_overlay_merges_maps_and_replaces_lists_and_code() {
        let below = json!({ "py": "a", "inputs": ["a"], "resources": { "cpu": 1 } });
        let merged = overlay(&below, &json!({ "wasm": "b", "inputs": ["b"], "resources": { "ram": 2 } }));
        assert_eq!(merged, json!({ "wasm": "b", "inputs": ["b"], "resources": { "cpu": 1, "ram": 2 } }));
    }
}
