//! Tests of chaining, and of the order of changes.

use super::chain::{Pipeline, expand};
use super::operation::Operation;
use super::plan::Planner;
use crate::admin::yaml;
use serde_json::json;
use std::marker::PhantomData;

fn pipeline(steps: &str) -> Result<Pipeline, String> {
    let text =
        format!("[{{name: p, namespace: t/n, input: in, output: out, defaults: {{py: f.py}}, steps: [{steps}]}}]");
    Ok(expand(&yaml::read(&text, PhantomData).unwrap())?.remove(0))
}

/// A pipeline with a step for each letter.
fn chain(names: &str) -> Pipeline {
    pipeline(&names.chars().map(|name| format!("{{name: {name}}},")).collect::<String>()).unwrap()
}

fn transition(from: &str, to: &str) -> String {
    let wanted = chain(to);
    let planner = Planner::new(&wanted, chain(from).wirings().cloned().collect(), true).unwrap();
    let words = |operations: Vec<Operation>| {
        operations.into_iter().filter_map(|operation| match operation {
            Operation::Subscribe(new, start) => Some(format!("{start} {}", new.topic.local())),
            Operation::Drain(old) => Some(format!("drain {}", old.topic.local())),
            Operation::Unsubscribe(old) => Some(format!("leave {}", old.topic.local())),
            _ => None,
        })
    };
    let step = |name: &str| words(planner.before(name)).chain([name.to_owned()]).chain(words(planner.after(name)));
    words(planner.new_subscriptions()).chain(planner.order().into_iter().flat_map(step)).collect::<Vec<_>>().join(", ")
}

#[test]
fn steps_are_chained_unless_they_name_their_topics() {
    let found = pipeline("{name: a}, {name: b, output: mid}, {name: c}, {name: d, input: mid, output: null}").unwrap();
    let first = json!({
        "tenant": "t", "namespace": "n", "name": "a", "pipeline": "p", "py": "f.py", "subName": "t/n/pipeline/p",
        "inputs": ["persistent://t/n/in"], "output": "persistent://t/n/p-b-input",
        "subscriptionPosition": "Earliest", "cleanupSubscription": false,
    });
    assert_eq!(found.functions[0].config, first);
    let rest = found.wirings().skip(1);
    let rest: Vec<_> = rest.map(|step| (step.inputs[0].local(), step.output.as_ref().map(|to| to.local()))).collect();
    assert_eq!(rest, [("p-b-input", Some("mid")), ("mid", Some("out")), ("mid", None)]);
    assert_eq!(found.functions[3].wiring.subscription, "t/n/d");
}

#[test]
fn a_source_starts_a_branch_and_a_sink_ends_it() {
    let found = pipeline("{name: a}, {name: b, source: http, topicName: mid}, {name: c, sink: file}").unwrap();
    let source = json!({
        "tenant": "t", "namespace": "n", "name": "b", "pipeline": "p", "sourceType": "http", "topicName": "persistent://t/n/mid",
    });
    let sink = json!({
        "tenant": "t", "namespace": "n", "name": "c", "pipeline": "p", "sinkType": "file", "inputs": ["persistent://t/n/mid"],
        "sourceSubscriptionName": "t/n/pipeline/p", "sourceSubscriptionPosition": "Earliest", "cleanupSubscription": false,
    });
    assert_eq!([&found.functions[1].config, &found.functions[2].config], [&source, &sink]);
    let error = Planner::new(&found, chain("ab").wirings().cloned().collect(), true).unwrap_err();
    assert!(error.contains("step b is deployed as a function"), "{error}");
}

#[test]
fn invalid_pipelines_are_explained() {
    for (steps, part) in [
        ("{name: a}, {name: b, input: out, output: in}, {name: c, input: out, output: x}", "cycle through a, b:"),
        ("{name: a}, {name: b, topicsPattern: 'x|o.*'}", "cycle through b:"),
        ("{name: a, deadLetterTopic: in-partition-0}", "cycle through a:"),
        ("{name: a}, {name: a}", "step t/n/a occurs twice"),
        ("{name: a, output: null}, {name: b}", "step b: it has no input"),
        ("{name: a, output: x}", "no step writes to persistent://t/n/out"),
        ("{name: a, input: x}", "both the pipeline and its first step"),
        ("{name: a, sink: http, output: x}", "a sink writes no topic"),
        ("{name: a, sink: http}, {name: b}", "step b: it has no input"),
        ("{name: a}, {name: b, source: http, input: x}", "a source reads no topic"),
        ("{name: a, py: null}", "exactly one of wasm"),
        ("{name: a, cleanupSubscription: true}", "is set by the pipeline"),
    ] {
        let error = pipeline(steps).unwrap_err();
        assert!(error.contains(part), "{steps}: {error}");
    }
}

#[test]
fn i1_subscriptions_come_first_and_an_inserted_step_abandons_none() {
    assert_eq!(transition("", "ab"), "earliest in, latest p-b-input, b, a");
    assert_eq!(transition("ac", "abc"), "latest p-b-input, c, b, a");
    assert_eq!(transition("b", "ab"), "latest p-b-input, b, a");
}

#[test]
fn i2_a_generated_topic_is_drained_after_its_writer_has_left() {
    assert_eq!(transition("abc", "ac"), "c, a, drain p-b-input, b, leave p-b-input");
    assert_eq!(transition("ab", "b"), "a, drain p-b-input, b, leave p-b-input");
    assert_eq!(transition("ab", "ba"), "latest p-a-input, a, drain p-b-input, b, leave p-b-input");
    assert_eq!(transition("ab", ""), "a, leave in, drain p-b-input, b, leave p-b-input");
}

#[test]
fn no_function_is_deleted_or_taken_over_implicitly() {
    let mut deployed: Vec<_> = chain("ab").wirings().cloned().collect();
    assert!(Planner::new(&chain("a"), deployed.clone(), false).unwrap_err().contains("--prune"));
    deployed[0].pipeline = None;
    assert!(Planner::new(&chain("a"), deployed, true).unwrap_err().contains("outside of this pipeline"));
}
