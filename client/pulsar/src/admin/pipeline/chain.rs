//! Expansion of pipelines into function settings: defaults, full topic names, and the topics between steps. No I/O.

use super::connector::{self, component_of};
use crate::admin::api::{entries, strings};
use crate::admin::functions::{CODE_KEYS, Component, Wiring, overlay};
use base::{NamespaceName, TopicName};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Settings whose keys are input topics.
const INPUT_MAPS: [&str; 3] = ["inputSpecs", "customSerdeInputs", "customSchemaInputs"];
const INPUT_KEYS: [&str; 3] = ["input", "inputs", "topicsPattern"];
/// Settings that a step cannot override.
const RESERVED_KEYS: [&str; 5] = ["tenant", "namespace", "fqfn", "pipeline", "cleanupSubscription"];

#[derive(Debug)]
pub(crate) struct Pipeline {
    pub(crate) name: String,
    pub(crate) namespace: NamespaceName,
    pub(super) functions: Vec<Function>,
}

#[derive(Debug)]
pub(super) struct Function {
    pub(super) config: Value,
    pub(super) wiring: Wiring,
}

/// Returns the pipelines of a file, each before those that feed it.
pub(crate) fn expand(list: &Value) -> Result<Vec<Pipeline>, String> {
    let expand = |one: &Value| Pipeline::new(one).map_err(|error| format!("pipeline {}: {error}", name_of(one)));
    let pipelines: Vec<Pipeline> = list.as_array().into_iter().flatten().map(expand).collect::<Result<_, _>>()?;
    let mut seen = BTreeSet::new();
    for pipeline in &pipelines {
        let mut names = vec![format!("pipeline {}/{}", pipeline.namespace, pipeline.name)];
        for step in pipeline.wirings() {
            names.push(format!("step {}/{}", pipeline.namespace, step.name));
            names.push(format!("generated topic {}", pipeline.generated_topic(&step.name)));
            names.extend(step.inputs.iter().map(|topic| format!("subscription {} of {topic}", step.subscription)));
        }
        if let Some(name) = names.into_iter().find(|name| !seen.insert(name.clone())) {
            return Err(format!("{name} occurs twice: give one of them another name"));
        }
    }
    let (_, rest) = sort(pipelines.iter().flat_map(Pipeline::wirings).collect(), |a, b| a.feeds(b));
    let (_, cycle) = sort(rest, |a, b| b.feeds(a));
    if !cycle.is_empty() {
        let names = cycle.iter().map(|step| step.name.as_str()).collect::<Vec<_>>().join(", ");
        return Err(format!("messages would run in a cycle through {names}: change an input or an output"));
    }
    let (mut sorted, rest) = sort(pipelines, |a, b| {
        !std::ptr::eq(a, b) && b.wirings().any(|writer| a.wirings().any(|reader| writer.feeds(reader)))
    });
    sorted.extend(rest);
    Ok(sorted)
}

/// Topological sort. Also returns the items that are in a cycle or follow one.
pub(super) fn sort<T>(mut rest: Vec<T>, precedes: impl Fn(&T, &T) -> bool) -> (Vec<T>, Vec<T>) {
    let mut sorted = Vec::new();
    while let Some(at) = rest.iter().position(|item| !rest.iter().any(|other| precedes(other, item))) {
        sorted.push(rest.remove(at));
    }
    (sorted, rest)
}

fn name_of(record: &Value) -> &str {
    record["name"].as_str().unwrap_or_default()
}

/// The input of a source is the other system.
fn has_inputs(record: &Value) -> bool {
    component_of(record) == Component::Source || INPUT_KEYS.iter().chain(&INPUT_MAPS).any(|key| !record[key].is_null())
}

impl Pipeline {
    fn new(given: &Value) -> Result<Self, String> {
        let namespace = given["namespace"].as_str().unwrap_or("public/default");
        let namespace = NamespaceName::parse(namespace).map_err(|error| error.to_string())?;
        let mut pipeline = Self { name: name_of(given).to_owned(), namespace, functions: Vec::new() };
        let defaults = &given["defaults"];
        let steps = given["steps"].as_array().map_or(&[][..], Vec::as_slice);
        if has_inputs(defaults) || !defaults["output"].is_null() || !defaults["name"].is_null() {
            return Err("defaults cannot have a name, inputs or an output: set them in a step".to_owned());
        }
        if has_inputs(given) && steps.first().is_some_and(has_inputs) {
            return Err("both the pipeline and its first step name inputs: remove one".to_owned());
        }
        let mut inputs: Value = INPUT_KEYS.into_iter().map(|key| (key, given[key].clone())).collect();
        for (at, step) in steps.iter().enumerate() {
            let component = component_of(step);
            let step = &connector::with_function_keys(step);
            let defaults = match component {
                Component::Function => defaults.clone(),
                Component::Source => json!({ "deadLetterTopic": defaults["deadLetterTopic"] }),
                Component::Sink => json!({ "deadLetterTopic": defaults["deadLetterTopic"], "output": null }),
            };
            let next = steps.get(at + 1).filter(|next| !has_inputs(next));
            let mut implied = if has_inputs(step) { json!({}) } else { inputs };
            implied["subscriptionPosition"] = json!("Earliest");
            implied["output"] =
                next.map_or_else(|| given["output"].clone(), |next| json!(pipeline.generated_topic(name_of(next))));
            if !has_inputs(step) {
                implied["subName"] = json!(format!("{}/pipeline/{}", pipeline.namespace, pipeline.name));
            }
            let mut config = overlay(&overlay(&implied, &defaults), step);
            if at > 0 && !has_inputs(step) && step["subscriptionPosition"].is_null() {
                config["subscriptionPosition"] = json!("Earliest");
            }
            inputs = json!({ "input": config["output"] });
            let function = pipeline.function(config).map_err(|error| format!("step {}: {error}", name_of(step)))?;
            pipeline.functions.push(function);
        }
        match given["output"].as_str().map(|name| pipeline.topic(name)).transpose()? {
            Some(output) if !steps.is_empty() && !pipeline.wirings().any(|step| step.writes(&output)) => {
                Err(format!("no step writes to {output}: remove the output of the pipeline or of its last step"))
            }
            _ => Ok(pipeline),
        }
    }

    pub(super) fn wirings(&self) -> impl Iterator<Item = &Wiring> {
        self.functions.iter().map(|function| &function.wiring)
    }

    /// The topic between `step` and the step before it.
    pub(super) fn generated_topic(&self, step: &str) -> String {
        format!("persistent://{}/{}-{step}-input", self.namespace, self.name)
    }

    fn topic(&self, name: &str) -> Result<TopicName, String> {
        let (domain, local) = name.split_once("://").unwrap_or(("persistent", name));
        let full = if local.contains('/') { name.to_owned() } else { format!("{domain}://{}/{local}", self.namespace) };
        TopicName::parse(&full).map_err(|error| error.to_string())
    }

    /// Expands the topic name at a JSON pointer.
    fn qualify(&self, config: &mut Value, pointer: &str) -> Result<Option<TopicName>, String> {
        let Some(Value::String(name)) = config.pointer_mut(pointer) else { return Ok(None) };
        let topic = self.topic(name)?;
        *name = topic.to_string();
        Ok(Some(topic))
    }

    fn function(&self, mut config: Value) -> Result<Function, String> {
        if let Some(key) = RESERVED_KEYS.iter().find(|key| !config[key].is_null()) {
            return Err(format!("{key} is set by the pipeline: remove it"));
        }
        if CODE_KEYS.iter().chain(&["source", "sink"]).filter(|key| config[key].is_string()).count() != 1 {
            return Err(format!("name its code with exactly one of {}, source, sink", CODE_KEYS.join(", ")));
        }
        let name = name_of(&config).to_owned();
        let single = config["input"].take();
        let inputs = single.as_str().into_iter().chain(strings(&config["inputs"])).map(|name| self.topic(name));
        let mut wiring = Wiring {
            component: component_of(&config),
            inputs: inputs.collect::<Result<_, _>>()?,
            subscription: config["subName"]
                .as_str()
                .map_or_else(|| format!("{}/{name}", self.namespace), str::to_owned),
            name,
            pipeline: Some(self.name.clone()),
            patterns: self.qualify(&mut config, "/topicsPattern")?.iter().map(TopicName::to_string).collect(),
            output: self.qualify(&mut config, "/output")?,
            dead_letter_topic: self.qualify(&mut config, "/deadLetterTopic")?,
            log_topic: self.qualify(&mut config, "/logTopic")?,
        };
        self.qualify(&mut config, "/windowConfig/lateDataTopic")?;
        config["inputs"] = wiring.inputs.iter().map(TopicName::to_string).collect();
        for key in INPUT_MAPS.into_iter().chain(["customSchemaOutputs"]) {
            for (name, spec) in entries(&config[key].take()) {
                let topic = self.topic(name)?;
                config[key][topic.to_string()] = spec.clone();
                if spec["regexPattern"] == true || spec["isRegexPattern"] == true {
                    wiring.patterns.push(topic.to_string());
                } else if INPUT_MAPS.contains(&key) && !wiring.inputs.contains(&topic) {
                    wiring.inputs.push(topic);
                }
            }
        }
        if wiring.inputs.is_empty() && wiring.patterns.is_empty() && wiring.component != Component::Source {
            return Err("it has no input: add `input` to it, or to the pipeline if it is the first".to_owned());
        }
        config["tenant"] = json!(self.namespace.tenant().as_str());
        config["namespace"] = json!(self.namespace.local());
        config["pipeline"] = json!(self.name);
        config["cleanupSubscription"] = json!(false);
        connector::convert(&mut config, &wiring)?;
        let set = entries(&config).filter(|(_, value)| !value.is_null());
        Ok(Function { config: set.map(|(key, value)| (key, value.clone())).collect(), wiring })
    }
}
