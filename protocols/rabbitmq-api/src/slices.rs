//! Imports the objects of one virtual host in several requests, because its service checks each request in one step.

use crate::file::SECTIONS;
use crate::http::{Error, Result, items, merged, text};
use crate::session::{BODY_BYTES_MAX, Session, Vhost};
use base::NamespaceName;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tenancy::object_limits::{LimitValues, ObjectLimit};

const SLICE_BYTES_MAX: usize = BODY_BYTES_MAX / 4;
/// Half of the memory of compiled policies that a service takes in one request.
const SLICE_POLICY_BYTES_MAX: u64 = 2 << 20;
/// What the service assumes for an invalid policy.
const INVALID_POLICY_BYTES: u64 = 128 << 10;
/// Each waits about 20 s for the import of one slice, which goes on meanwhile.
const ATTEMPTS_MAX: usize = 10;

/// The list of an object, and its text.
type Object<'a> = (&'static str, &'a str);

/// The objects of one virtual host.
#[derive(Default)]
pub(crate) struct Objects {
    /// As JSON text, by their lists.
    lists: BTreeMap<&'static str, Vec<String>>,
    /// The index of each named object in its list.
    indexes: BTreeMap<(&'static str, String), usize>,
    /// The further fields of each request.
    pub fields: Value,
}

#[derive(Default)]
struct Slice<'a> {
    objects: Vec<Object<'a>>,
    /// The file's queues and exchanges that its bindings name. A dry run needs them, since it has created none.
    ends: BTreeSet<Object<'a>>,
    bytes: usize,
    policy_bytes: u64,
}

/// The result of a dry run.
#[derive(Default)]
pub(crate) struct Report {
    pub warnings: Vec<String>,
    topics: Vec<Value>,
    memory_bytes: u64,
    /// The new objects by their lists.
    counts: BTreeMap<&'static str, u64>,
}

fn parse(object: &str) -> Value {
    serde_json::from_str(object).unwrap_or_default()
}

fn policy_bytes(policy: &str, namespace: &NamespaceName) -> u64 {
    let report = amqp::check_definitions(&json!({ "policies": [parse(policy)] }), namespace);
    report.ok().and_then(|report| report["needs"]["memoryBytes"].as_u64()).unwrap_or(INVALID_POLICY_BYTES)
}

/// The default applies if the service is not running, or has an older version.
fn check_count(list: &str, limit: ObjectLimit, count: u64, summary: &Value) -> Result<()> {
    let max = summary["limits"][list].as_u64().unwrap_or_else(|| LimitValues::default()[limit] as u64);
    if count <= max {
        return Ok(());
    }
    let remedy = format!("import fewer at a time, or raise [limits] {}", limit.key());
    Err(Error::invalid(format!("it would have {count} {list}, but a virtual host may have {max}; {remedy}")))
}

async fn send(session: &Session, vhost: &Vhost, body: &Value, is_dry_run: bool) -> Result<Value> {
    let path = vhost.amqp(&format!("/definitions?dryRun={is_dry_run}"));
    for _ in 1..ATTEMPTS_MAX {
        match session.send("POST", &path, body).await {
            Err(Error { status: 503, .. }) if !is_dry_run => (),
            other => return other,
        }
    }
    session.send("POST", &path, body).await
}

impl Report {
    /// `has_ends`: the request had bindings, and objects that another one has counted.
    fn add(&mut self, own: &Value, has_ends: bool) {
        self.warnings.extend(items(&own["warnings"]).iter().map(|one| text(one).to_owned()));
        for (list, _) in amqp::LIST_LIMITS.into_iter().filter(|(list, _)| !has_ends || *list == "bindings") {
            *self.counts.entry(list).or_default() += own["new"][list].as_u64().unwrap_or(0);
        }
        let memory_bytes = if has_ends { &own["new"]["bindingBytes"] } else { &own["needs"]["memoryBytes"] };
        self.memory_bytes += memory_bytes.as_u64().unwrap_or(0);
        if !has_ends {
            self.topics.extend_from_slice(items(&own["needs"]["topics"]));
        }
    }

    /// For the quota check, in which the names of the topics may take `room` bytes.
    pub(crate) fn needs(&self, room: &mut usize) -> Value {
        let fits = |topic: &&Value| {
            *room = room.saturating_sub(topic.to_string().len() + 1);
            *room > 0
        };
        let named = Vec::from_iter(self.topics.iter().take_while(fits));
        let unnamed = self.topics.len() - named.len();
        json!({ "topics": named, "unnamedTopics": unnamed, "memoryBytes": self.memory_bytes.min(u32::MAX.into()) })
    }
}

impl Objects {
    pub(crate) fn push(&mut self, list: &'static str, object: &Value) {
        let objects = self.lists.entry(list).or_default();
        if let Some(name) = object["name"].as_str() {
            self.indexes.insert((list, name.to_owned()), objects.len());
        }
        objects.push(object.to_string());
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    fn list(&self, list: &str) -> &[String] {
        self.lists.get(list).map(Vec::as_slice).unwrap_or_default()
    }

    fn ends_of(&self, binding: &str) -> impl Iterator<Item = Object<'_>> {
        let binding = parse(binding);
        let destinations = if binding["destination_type"] == "exchange" { "exchanges" } else { "queues" };
        let keys = [("exchanges", "source"), (destinations, "destination")]
            .map(|(list, end)| (list, text(&binding[end]).to_owned()));
        keys.into_iter().filter_map(|key| Some((key.0, self.list(key.0).get(*self.indexes.get(&key)?)?.as_str())))
    }

    /// A small file is one slice, which the service undoes if it fails. Otherwise each slice has objects of one list.
    fn slices(&self, namespace: &NamespaceName) -> Vec<Slice<'_>> {
        let policies = self.list("policies");
        let compiled = Vec::from_iter(policies.iter().map(|policy| policy_bytes(policy, namespace)));
        let objects_of = |list: &'static str| self.list(list).iter().map(move |object| (list, object.as_str()));
        let lists = SECTIONS.map(|section| section.0);
        let bytes: usize = self.lists.values().flatten().map(String::len).sum();
        if bytes <= SLICE_BYTES_MAX && compiled.iter().sum::<u64>() <= SLICE_POLICY_BYTES_MAX {
            return vec![Slice { objects: lists.into_iter().flat_map(objects_of).collect(), ..Slice::default() }];
        }
        let mut slices = Vec::new();
        for list in lists {
            let mut slice = Slice::default();
            for (index, object) in objects_of(list).enumerate() {
                slice.objects.push(object);
                slice.bytes += object.1.len() + 1;
                match list {
                    "policies" => slice.policy_bytes += compiled[index],
                    "bindings" => {
                        let new_ends = self.ends_of(object.1).filter(|end| slice.ends.insert(*end));
                        slice.bytes += new_ends.map(|end| end.1.len() + 1).sum::<usize>();
                    }
                    _ => (),
                }
                if slice.bytes >= SLICE_BYTES_MAX || slice.policy_bytes >= SLICE_POLICY_BYTES_MAX {
                    slices.push(std::mem::take(&mut slice));
                }
            }
            slices.extend((!slice.objects.is_empty()).then_some(slice));
        }
        slices
    }

    fn body<'a>(&self, objects: impl Iterator<Item = &'a Object<'a>>) -> Value {
        let mut lists = BTreeMap::<&str, Vec<Value>>::new();
        objects.for_each(|(list, object)| lists.entry(list).or_default().push(parse(object)));
        merged(merged(json!({}), self.fields.clone()), json!(lists))
    }

    /// Stops at the first slice with an error. `summary` is that of the service; unless it runs, this does not start it.
    pub(crate) async fn check(&self, session: &Session, vhost: &Vhost, summary: &Value) -> Result<Report> {
        // Before they are compiled.
        check_count("policies", ObjectLimit::AmqpPolicies, self.list("policies").len() as u64, summary)?;
        let mut report = Report::default();
        for slice in self.slices(&vhost.namespace) {
            let body = self.body(slice.ends.iter().chain(&slice.objects));
            let own = if summary["queues"].is_number() {
                send(session, vhost, &body, true).await?
            } else {
                amqp::check_definitions(&body, &vhost.namespace)
                    .map_err(|(status, reason)| Error::new(status, reason))?
            };
            report.add(&own, !slice.ends.is_empty());
        }
        for (list, limit) in amqp::LIST_LIMITS {
            let new = report.counts.get(list).copied().unwrap_or(0);
            if new > 0 {
                check_count(list, limit, summary[list].as_u64().unwrap_or(0) + new, summary)?;
            }
        }
        Ok(report)
    }

    pub(crate) async fn apply(&self, session: &Session, vhost: &Vhost) -> Result<()> {
        for slice in self.slices(&vhost.namespace) {
            send(session, vhost, &self.body(slice.objects.iter()), false).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_slice_passes_alone_and_each_object_counts_once() {
        let namespace = NamespaceName::parse("public/shop").unwrap();
        let mut objects = Objects::default();
        let name = |number: usize| format!("{number:0200}");
        let pattern = format!("^{}$", "abcdefghijklmnopqrstuvwxyz0123456789".repeat(4));
        objects.push("exchanges", &json!({ "name": "x", "type": "direct" }));
        for number in 0..1_500 {
            objects.push("queues", &json!({ "name": name(number) }));
            objects
                .push("bindings", &json!({ "source": "x", "destination": name(number), "destination_type": "queue" }));
        }
        for number in 0..120 {
            objects.push(
                "policies",
                &json!({ "name": name(number), "pattern": pattern, "definition": { "max-length": 1 } }),
            );
        }
        let mut report = Report::default();
        let slices = objects.slices(&namespace);
        for slice in &slices {
            let body = objects.body(slice.ends.iter().chain(&slice.objects));
            assert!(body.to_string().len() < SLICE_BYTES_MAX + 1_000);
            report.add(&amqp::check_definitions(&body, &namespace).unwrap(), !slice.ends.is_empty());
        }
        assert!(slices.len() > 6);
        assert_eq!(report.counts, [("queues", 1_500), ("exchanges", 1), ("bindings", 1_500), ("policies", 120)].into());
        let needs = report.needs(&mut 100_000);
        assert_eq!((items(&needs["topics"]).len(), &needs["unnamedTopics"]), (492, &json!(1_008)));
    }
}
