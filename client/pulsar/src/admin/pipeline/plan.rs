//! Planner: compares a pipeline with the deployed functions, and orders the changes so that no message is lost.

use super::chain::{Function, Pipeline, sort};
use super::operation::{Operation, Subscription};
use crate::admin::api::{Api, entries};
use crate::admin::functions::{Code, Component, Wiring, ensure_success};
use crate::admin::value::scalar;
use crate::exit::Failure;
use crate::notice::Notice;
use base::TopicName;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::path::Path;

/// Settings that the diff of a new function omits, because every step has them.
const IMPLIED_KEYS: [&str; 6] =
    ["tenant", "namespace", "name", "subName", "sourceSubscriptionName", "cleanupSubscription"];

/// The creation, update or deletion of one function.
#[derive(Debug, Default)]
pub(crate) struct Change {
    pub(crate) description: String,
    pub(crate) from: Value,
    pub(crate) to: Value,
    pub(crate) operations: Vec<Operation>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Options<'a> {
    /// The base of relative paths.
    pub(crate) directory: &'a Path,
    pub(crate) prune: bool,
    /// The same file creates the namespace, so the worker cannot be asked about it yet.
    pub(crate) is_new_namespace: bool,
}

pub(crate) async fn changes(api: &Api, pipeline: &Pipeline, options: Options<'_>) -> Result<Vec<Change>, Failure> {
    let mut deployed = Vec::new();
    for component in Component::ALL.into_iter().filter(|_| !options.is_new_namespace) {
        let response =
            api.request("GET", &format!("{}?details=true", component.list_path(&pipeline.namespace)), None).await?;
        // A pipeline of functions needs neither a version with connectors nor the permission for them.
        if component == Component::Function || !matches!(response.status, 403 | 404 | 501) {
            deployed.extend(Wiring::list(&ensure_success(response)?.json()));
        }
    }
    let planner = Planner::new(pipeline, deployed, options.prune).map_err(Failure::config)?;
    let mut changes = Vec::new();
    for name in planner.order() {
        let step = pipeline.wirings().chain(&planner.deployed).find(|step| step.name == name);
        let component = step.map(|step| step.component).unwrap_or_default();
        let path = component.path(&pipeline.namespace, name);
        let change = match planner.wanted(name) {
            Some(function) => deployment(api, &path, function, options)
                .await
                .map_err(|failure| failure.map_reason(|reason| format!("step {name}: {reason}")))?,
            None => {
                let from = json!({ "pipeline": pipeline.name });
                Some(Change { from, operations: vec![Operation::Delete(path)], ..Change::default() })
            }
        };
        changes.extend(change.map(|change| Change {
            description: format!("{} {}/{name}", component.name(), pipeline.namespace),
            operations: [planner.before(name), change.operations, planner.after(name)].concat(),
            ..change
        }));
    }
    if let Some(first) = changes.first_mut() {
        first.operations.splice(..0, planner.new_subscriptions()); // I1
    }
    for old in &planner.deployed {
        let is_kept = |pattern: &&String| {
            pipeline.wirings().any(|new| new.subscription == old.subscription && new.patterns.contains(pattern))
        };
        for pattern in old.patterns.iter().filter(|pattern| !is_kept(pattern)) {
            let kept = format!("the topics that match {pattern} keep the subscription {}", old.subscription);
            Notice::Note(&format!("{kept}; `meridian admin topics unsubscribe` deletes it")).emit();
        }
    }
    Ok(changes)
}

/// Asks the worker what a deployment would change; `None` if nothing.
async fn deployment(
    api: &Api,
    path: &str,
    function: &Function,
    options: Options<'_>,
) -> Result<Option<Change>, Failure> {
    let mut config = function.config.clone();
    let path = format!("{path}?replace=true");
    let code = Code::load(&mut config, options.directory)?;
    let component = function.wiring.component;
    let dry_run = async |query: &str, url: Option<&Code>| {
        let form = component.form(&config, url);
        ensure_success(api.transfer("PUT", &format!("{path}&dryRun=true{query}"), Some(&form)).await?)
    };
    let mut difference = Value::Null;
    if !options.is_new_namespace {
        let (digest, url) = match &code {
            Some(Code::File { content, .. }) => {
                let digest: String = Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect();
                (format!("&sha256={digest}"), None)
            }
            url => (String::new(), url.as_ref()),
        };
        difference = dry_run(&format!("{digest}&skipConnectionTest=true"), url).await?.json();
    }
    let mut from = Value::Null;
    let mut to = Value::Null;
    let shown = |key: &str, value: &Value| if key.starts_with("secrets") { json!("(hidden)") } else { value.clone() };
    if difference["exists"] == true {
        for change in difference["changes"].as_array().into_iter().flatten() {
            let key = &scalar(&change["field"]);
            from[key] = shown(key, &change["from"]);
            to[key] = shown(key, &change["to"]);
        }
    } else {
        let own = entries(&config).filter(|(key, _)| !IMPLIED_KEYS.contains(&key.as_str()));
        to = own.map(|(key, value)| (key, shown(key, value))).collect();
        // Only the worker knows which of a connector's settings are secret.
        if let Some(configs) = to.get_mut("configs") {
            *configs = entries(configs).map(|(name, _)| name.clone()).collect();
        }
    }
    // The connection test. An unchanged connector whose other side is down does not block the pipeline.
    if component != Component::Function && !to.is_null() && !options.is_new_namespace {
        dry_run("", None).await?;
    }
    let operations = vec![Operation::Deploy(path, component.form(&config, code.as_ref()))];
    Ok((!to.is_null()).then(|| Change { from, to, operations, ..Change::default() }))
}

/// The part of planning that needs no I/O.
#[derive(Debug)]
pub(super) struct Planner<'a> {
    pipeline: &'a Pipeline,
    /// The pipeline's functions in the region.
    deployed: Vec<Wiring>,
}

fn subscriptions(step: &Wiring) -> impl Iterator<Item = Subscription> {
    let topics = step.inputs.iter().filter(|topic| topic.is_persistent());
    topics.map(|topic| Subscription { topic: topic.clone(), name: step.subscription.clone() })
}

fn consumes(step: &Wiring, subscription: &Subscription) -> bool {
    step.subscription == subscription.name && step.reads(&subscription.topic)
}

impl<'a> Planner<'a> {
    /// `functions` are all those of the namespace.
    pub(super) fn new(pipeline: &'a Pipeline, functions: Vec<Wiring>, prune: bool) -> Result<Self, String> {
        let (deployed, others): (Vec<_>, Vec<_>) =
            functions.into_iter().partition(|function| function.pipeline.as_ref() == Some(&pipeline.name));
        let planner = Self { pipeline, deployed };
        if let Some(Wiring { name, component, .. }) = others.iter().find(|other| planner.wanted(&other.name).is_some())
        {
            return Err(format!(
                "{} {name} exists outside of this pipeline: rename the step, or delete it",
                component.name()
            ));
        }
        let changes_kind =
            |old: &&Wiring| planner.wanted(&old.name).is_some_and(|new| new.wiring.component != old.component);
        if let Some(Wiring { name, component, .. }) = planner.deployed.iter().find(changes_kind) {
            return Err(format!("step {name} is deployed as a {}: give the new step another name", component.name()));
        }
        match planner.deployed.iter().find(|old| !prune && planner.wanted(&old.name).is_none()) {
            Some(Wiring { name, .. }) => {
                Err(format!("step {name} is deployed but not in the file: add --prune to delete it with its state"))
            }
            None => Ok(planner),
        }
    }

    fn wanted(&self, name: &str) -> Option<&Function> {
        self.pipeline.functions.iter().find(|function| function.wiring.name == name)
    }

    fn is_generated(&self, topic: &TopicName, step: &str) -> bool {
        topic.to_string() == self.pipeline.generated_topic(step)
    }

    /// Readers go before their writers. Steps that are removed or must drain go last, after their previous writers (I2).
    pub(super) fn order(&self) -> Vec<&str> {
        let is_late = |step: &&Wiring| self.wanted(&step.name).is_none() || !self.before(&step.name).is_empty();
        let (early, _) = sort(self.pipeline.wirings().filter(|step| !is_late(step)).collect(), |a, b| b.feeds(a));
        let (late, cycle) = sort(self.deployed.iter().filter(is_late).collect(), |a, b| a.feeds(b));
        early.into_iter().chain(late).chain(cycle).map(|step| step.name.as_str()).collect()
    }

    pub(super) fn new_subscriptions(&self) -> Vec<Operation> {
        let mut operations = Vec::new();
        for Function { config, wiring } in &self.pipeline.functions {
            for new in subscriptions(wiring).filter(|new| !self.deployed.iter().any(|old| consumes(old, new))) {
                let is_generated = self.is_generated(&new.topic, &wiring.name);
                // An unused generated topic can only hold messages that an earlier step of this name has processed.
                let is_unused = is_generated && !self.deployed.iter().any(|old| old.writes(&new.topic));
                let is_latest = is_unused
                    || config["subscriptionPosition"] == "Latest"
                    || config["sourceSubscriptionPosition"] == "Latest";
                operations.extend(is_generated.then(|| Operation::CreateTopic(new.topic.clone())));
                operations.push(Operation::Subscribe(new, if is_latest { "latest" } else { "earliest" }));
            }
        }
        operations
    }

    /// The subscriptions of a deployed step that no step will consume.
    fn abandoned(&self, name: &str) -> Vec<Subscription> {
        let old = self.deployed.iter().filter(|old| old.name == name).flat_map(subscriptions);
        old.filter(|old| !self.pipeline.wirings().any(|new| consumes(new, old))).collect()
    }

    /// What precedes the update or deletion of a step.
    pub(super) fn before(&self, name: &str) -> Vec<Operation> {
        let ends = |old: &Subscription| {
            self.is_generated(&old.topic, name) && !self.pipeline.wirings().any(|new| new.writes(&old.topic))
        };
        self.abandoned(name).into_iter().filter(ends).map(Operation::Drain).collect()
    }

    pub(super) fn after(&self, name: &str) -> Vec<Operation> {
        self.abandoned(name).into_iter().map(Operation::Unsubscribe).collect()
    }
}
