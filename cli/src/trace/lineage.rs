//! Follows a message through functions, back to its first input and forward to its last outputs.

use super::search::{self, Message};
use api::insight::{DeliveryStage, MessageTrace};
use base::NamespaceName;
use client::admin::functions::{Component, Wiring};
use client::node::NodeClient;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Hops in each direction. This also ends a cycle.
const HOPS_MAX: usize = 50;

#[derive(Debug)]
enum Finding {
    Input(Message),
    Output(Message),
    DeadLetter(Message),
    Note(String),
}

#[derive(Debug)]
struct Hop {
    /// 1 for a neighbour of the traced message.
    depth: usize,
    function: Option<String>,
    finding: Finding,
}

impl Hop {
    fn note(depth: usize, text: String) -> Self {
        Self { depth, function: None, finding: Finding::Note(text) }
    }

    fn line(&self) -> String {
        let function = self.function.as_ref().map(|name| format!("function {name}: ")).unwrap_or_default();
        let finding = match &self.finding {
            Finding::Input(message) => format!("input {message}"),
            Finding::Output(message) => format!("output {message}"),
            Finding::DeadLetter(message) => format!("dead letter {message}"),
            Finding::Note(text) => text.clone(),
        };
        format!("{}{function}{finding}", "  ".repeat(self.depth))
    }

    fn to_json(&self) -> Value {
        let (key, value) = match &self.finding {
            Finding::Input(message) => ("input", message.to_json()),
            Finding::Output(message) => ("output", message.to_json()),
            Finding::DeadLetter(message) => ("deadLetter", message.to_json()),
            Finding::Note(text) => ("note", json!(text)),
        };
        json!({ "depth": self.depth, "function": self.function, key: value })
    }
}

/// Both trees are in depth-first order. They are empty without a worker or the permission `functions`.
#[derive(Debug)]
pub(super) struct Lineage {
    came_from: Vec<Hop>,
    became: Vec<Hop>,
}

impl Lineage {
    pub(super) async fn of(node: &NodeClient, message: &Message, trace: &MessageTrace) -> Self {
        let mut walker = Walker { node, namespaces: BTreeMap::new() };
        let inputs = walker.inputs(message, 1).await;
        let outputs = walker.outputs(message, trace, 1).await;
        if walker.namespaces.values().all(Option::is_none) {
            return Self { came_from: Vec::new(), became: Vec::new() };
        }
        Self { came_from: walker.walk(inputs).await, became: walker.walk(outputs).await }
    }

    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        let sections = [("came from:", &self.came_from), ("became:", &self.became)];
        let sections = sections.into_iter().filter(|(_, hops)| !hops.is_empty());
        sections.flat_map(|(title, hops)| [title.to_owned()].into_iter().chain(hops.iter().map(Hop::line)))
    }

    pub(super) fn add_to(&self, report: &mut Value) {
        for (key, hops) in [("cameFrom", &self.came_from), ("became", &self.became)] {
            if !hops.is_empty() {
                report[key] = hops.iter().map(Hop::to_json).collect();
            }
        }
    }
}

struct Walker<'a> {
    node: &'a NodeClient,
    /// The functions of each namespace that was queried; `None` if they cannot be listed.
    namespaces: BTreeMap<NamespaceName, Option<Vec<Wiring>>>,
}

impl Walker<'_> {
    async fn walk(&mut self, mut pending: Vec<Hop>) -> Vec<Hop> {
        let mut hops = Vec::new();
        while !pending.is_empty() && hops.len() < HOPS_MAX {
            let hop = pending.remove(0);
            let depth = hop.depth + 1;
            let next = match &hop.finding {
                Finding::Input(message) => self.inputs(message, depth).await,
                Finding::Output(message) | Finding::DeadLetter(message) => match self.node.get(&message.path()).await {
                    Ok(trace) => self.outputs(message, &trace, depth).await,
                    Err(failure) => vec![Hop::note(depth, format!("cannot be followed: {failure}"))],
                },
                Finding::Note(_) => Vec::new(),
            };
            pending.splice(..0, next);
            hops.push(hop);
        }
        if !pending.is_empty() {
            hops.push(Hop::note(1, format!("stopped after {HOPS_MAX} steps: trace one of these messages to continue")));
        }
        hops
    }

    /// The functions of these namespaces, with their full names.
    async fn functions(&mut self, namespaces: BTreeSet<NamespaceName>) -> Vec<Wiring> {
        let mut functions = Vec::new();
        for namespace in namespaces {
            if !self.namespaces.contains_key(&namespace) {
                let details =
                    self.node.get(&format!("{}?details=true", Component::Function.list_path(&namespace))).await;
                self.namespaces.insert(namespace.clone(), details.ok().as_ref().map(Wiring::list));
            }
            let named = |one: &Wiring| Wiring { name: format!("{namespace}/{}", one.name), ..one.clone() };
            functions.extend(self.namespaces[&namespace].iter().flatten().map(named));
        }
        functions
    }

    async fn inputs(&mut self, message: &Message, depth: usize) -> Vec<Hop> {
        let inputs = match search::inputs(self.node, message).await {
            Ok(inputs) => inputs,
            Err(failure) => return vec![Hop::note(depth, format!("cannot be followed: {failure}"))],
        };
        let mut hops = Vec::new();
        for input in inputs.into_iter().take(HOPS_MAX + 1) {
            let functions = self.functions([&input, message].map(|one| one.topic.namespace().clone()).into()).await;
            let function = functions.into_iter().find(|one| one.reads(&input.topic) && one.writes(&message.topic));
            hops.push(Hop { depth, function: function.map(|one| one.name), finding: Finding::Input(input) });
        }
        hops
    }

    async fn outputs(&mut self, message: &Message, trace: &MessageTrace, depth: usize) -> Vec<Hop> {
        // By default, the name of a function's subscription starts with the function's namespace.
        let namespaces = trace.subscriptions.keys().map(|name| {
            let prefix = name.match_indices('/').nth(1).and_then(|(end, _)| NamespaceName::parse(&name[..end]).ok());
            prefix.unwrap_or_else(|| message.topic.namespace().clone())
        });
        let mut hops = Vec::new();
        for function in self.functions(namespaces.collect()).await.iter().filter(|one| one.reads(&message.topic)) {
            let Some(delivery) = trace.subscriptions.get(&function.subscription) else { continue };
            let mut findings = Vec::new();
            for topic in [&function.output, &function.dead_letter_topic].into_iter().flatten() {
                let kind = if function.output.as_ref() == Some(topic) { Finding::Output } else { Finding::DeadLetter };
                match search::outputs(self.node, message, trace, topic).await {
                    Ok(found) => findings.extend(found.into_iter().map(kind)),
                    Err(failure) => findings.push(Finding::Note(format!("not found in {topic}: {failure}"))),
                }
            }
            if findings.iter().all(|finding| matches!(finding, Finding::Note(_))) {
                let is_done = matches!(delivery.stage, DeliveryStage::Acknowledged);
                let state = if is_done { "acknowledged; no output found" } else { "not processed yet" };
                findings.insert(0, Finding::Note(state.to_owned()));
            }
            hops.extend(findings.into_iter().map(|finding| Hop {
                depth,
                function: Some(function.name.clone()),
                finding,
            }));
        }
        hops
    }
}
