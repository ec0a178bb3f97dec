//! Output formatting: tables, JSON and YAML. Control characters are always escaped.

use super::yaml;
use crate::exit::Failure;
use crate::term;
use serde_json::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OutputFormat {
    Table,
    Json,
    Yaml,
}

/// Prints a value. As a table, null and an empty list print nothing.
pub(super) fn print(value: &Value, form: OutputFormat) -> Result<(), Failure> {
    match form {
        OutputFormat::Json => lines(&[format!("{value:#}")]),
        OutputFormat::Yaml => lines(&[yaml::write(value)?]),
        OutputFormat::Table if value.is_null() => Ok(()),
        OutputFormat::Table => lines(&rows(value)),
    }
}

pub(super) fn lines(lines: &[String]) -> Result<(), Failure> {
    if lines.is_empty() { Ok(()) } else { term::output(&escape_controls(&lines.join("\n"))) }
}

/// Escapes control characters as JSON does, except newlines and tabs.
pub(crate) fn escape_controls(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() && !matches!(letter, '\n' | '\t') {
            out.push_str(&format!("\\u{:04x}", u32::from(letter)));
        } else {
            out.push(letter);
        }
    }
    out
}

/// A list is one item per line, an object one path per line.
pub(super) fn rows(value: &Value) -> Vec<String> {
    match value {
        Value::Array(items) => items.iter().map(scalar).collect(),
        Value::Object(_) => {
            let mut leaves = Vec::new();
            flatten("", value, &mut leaves);
            let width = leaves.iter().map(|(key, _)| key.chars().count()).max().unwrap_or(0).min(u16::MAX.into());
            leaves.into_iter().map(|(key, value)| format!("{key:<width$}  {value}")).collect()
        }
        other => vec![scalar(other)],
    }
}

pub(super) fn scalar(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn flatten(prefix: &str, value: &Value, out: &mut Vec<(String, String)>) {
    let path = |key: &str| if prefix.is_empty() { key.to_owned() } else { format!("{prefix}.{key}") };
    match value {
        Value::Object(map) if !map.is_empty() => map.iter().for_each(|(key, value)| flatten(&path(key), value, out)),
        Value::Array(items) if items.iter().any(Value::is_object) => {
            items.iter().enumerate().for_each(|(at, value)| flatten(&path(&at.to_string()), value, out));
        }
        Value::Array(items) => out.push((prefix.to_owned(), items.iter().map(scalar).collect::<Vec<_>>().join(", "))),
        other => out.push((prefix.to_owned(), scalar(other))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn values_render_as_table_rows() {
        assert_eq!(rows(&json!(["a", 1])), ["a", "1"]);
        let object = json!({ "a": { "b": [1, 2] }, "long": "x", "list": [{ "c": null }] });
        assert_eq!(rows(&object), ["a.b       1, 2", "long      x", "list.0.c  null"]);
        assert_eq!(rows(&json!("ok")), ["ok"]);
    }

    #[test]
    fn control_characters_are_escaped_and_json_keeps_its_value() {
        let text = "a\x1b[2J\r\u{9b}\x7f\n\tü";
        assert_eq!(escape_controls(text), "a\\u001b[2J\\u000d\\u009b\\u007f\n\tü");
        assert_eq!(serde_json::from_str::<String>(&escape_controls(&json!(text).to_string())).unwrap(), text);
    }
}
