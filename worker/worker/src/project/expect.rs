//! Compares what a function did with what a case expects.

use base64::prelude::{BASE64_STANDARD, Engine};
use functions::message::Output;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Outcome {
    pub outputs: Vec<Output>,
    pub errors: Vec<String>,
    pub logs: Vec<String>,
    /// Counters are numbers, and values are text.
    pub state: Map<String, Value>,
    pub metrics: BTreeMap<String, f64>,
    /// The indexes of the acknowledged inputs.
    pub acks: Vec<u64>,
}

/// What is left out is not checked, except that an unexpected error fails the case.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Expect {
    outputs: Option<Vec<Value>>,
    error: Option<String>,
    logs: Vec<String>,
    state: Map<String, Value>,
    metrics: BTreeMap<String, f64>,
    acks: Option<Vec<u64>>,
}

impl Expect {
    pub(crate) fn mismatches(&self, outcome: &Outcome) -> Vec<String> {
        let is_expected = |error: &str| self.error.as_ref().is_some_and(|part| error.contains(part));
        let unexpected = outcome.errors.iter().filter(|error| !is_expected(error));
        let mut found: Vec<_> = unexpected.map(|error| format!("unexpected error: {error}")).collect();
        let mut check = |holds: bool, subject: &str, expected: Value, actual: Value| {
            found.extend((!holds).then(|| format!("{subject}: expected {expected}, got {actual}")));
        };
        check(self.error.is_none() || !outcome.errors.is_empty(), "error", json!(self.error), Value::Null);
        if let Some(outputs) = &self.outputs {
            let count = outcome.outputs.len();
            check(outputs.len() == count, "number of outputs", json!(outputs.len()), json!(count));
            for (number, (expected, output)) in (1..).zip(outputs.iter().zip(&outcome.outputs)) {
                check(output_matches(expected, output), &format!("output {number}"), expected.clone(), summary(output));
            }
        }
        for (key, expected) in &self.state {
            let actual = json!(outcome.state.get(key));
            check(value_matches(expected, &actual), &format!("state '{key}'"), expected.clone(), actual);
        }
        for (name, expected) in &self.metrics {
            let actual = outcome.metrics.get(name);
            check(actual == Some(expected), &format!("metric '{name}'"), json!(expected), json!(actual));
        }
        for part in &self.logs {
            check(outcome.logs.iter().any(|line| line.contains(part)), "log line", json!(part), Value::Null);
        }
        check(
            self.acks.as_ref().is_none_or(|acks| *acks == outcome.acks),
            "acks",
            json!(self.acks),
            json!(outcome.acks),
        );
        found
    }
}

/// A binary value has no field `value`.
fn fields(output: &Output) -> Vec<(&'static str, Value)> {
    let text = output.value.as_deref().map(str::from_utf8).transpose().ok();
    let others = [
        ("valueBase64", json!(output.value.as_ref().map(|value| BASE64_STANDARD.encode(value)))),
        ("topic", json!(output.topic)),
        ("key", json!(output.key)),
        ("properties", output.properties.iter().cloned().collect()),
        ("eventTime", json!(output.event_time_ms)),
        ("deliverAt", json!(output.deliver_at_ms)),
    ];
    text.map(|text| ("value", json!(text))).into_iter().chain(others).collect()
}

/// The value, and the other fields that are set.
pub(crate) fn summary(output: &Output) -> Value {
    let mut fields = fields(output).into_iter();
    let unset = [Value::Null, json!(0), json!({})];
    fields
        .next()
        .into_iter()
        .chain(fields.filter(|(name, value)| *name != "valueBase64" && !unset.contains(value)))
        .collect()
}

fn output_matches(expected: &Value, output: &Output) -> bool {
    let fields = fields(output);
    let has =
        |name: &str, expected| fields.iter().any(|(field, actual)| *field == name && value_matches(expected, actual));
    match expected {
        Value::Object(expected) => expected.iter().all(|(name, value)| has(name, value)),
        value => has("value", value),
    }
}

/// An expectation other than a string or null also matches its JSON text, in any formatting.
fn value_matches(expected: &Value, actual: &Value) -> bool {
    let parsed = || serde_json::from_str::<Value>(actual.as_str()?).ok();
    expected == actual || (!expected.is_string() && !expected.is_null() && parsed().as_ref() == Some(expected))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_expectation_passes_and_fails() {
        let outcome = Outcome {
            outputs: vec![Output { value: Some(r#"{"a": 1}"#.into()), key: Some("k".into()), ..Output::default() }],
            logs: vec!["INFO started".to_owned()],
            state: Map::from_iter([("n".to_owned(), json!(2))]),
            metrics: [("m".to_owned(), 1.0)].into(),
            ..Outcome::default()
        };
        for (field, right, wrong) in [
            ("outputs", json!([r#"{"a": 1}"#]), json!([])),
            ("outputs", json!([{"value": {"a": 1}}]), json!([{"value": {"a": 2}}])),
            ("outputs", json!([{"key": "k", "topic": null}]), json!([{"misspelled": null}])),
            ("state", json!({"n": 2, "absent": null}), json!({"n": null})),
            ("metrics", json!({"m": 1}), json!({"m": 2})),
            ("logs", json!(["started"]), json!(["stopped"])),
            ("acks", json!([]), json!([0])),
            ("error", Value::Null, json!("failed")),
        ] {
            let count = |value| Expect::deserialize(json!({ field: value })).unwrap().mismatches(&outcome).len();
            assert_eq!((count(&right), count(&wrong)), (0, 1), "{field}: {right}");
        }
    }
}
