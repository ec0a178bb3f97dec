//! Output formatting: tables, JSON and YAML. Control characters are always escaped.

use client::admin::value::scalar;
use client::admin::yaml;
use client::exit::Failure;
use serde_json::Value;
use term::escape_controls;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum OutputFormat {
    #[default]
    #[value(alias = "text")]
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

/// Left-aligned columns.
pub(crate) fn columns<R: AsRef<[String]>>(rows: &[R]) -> Vec<String> {
    let count = rows.iter().map(|row| row.as_ref().len()).max().unwrap_or(0);
    let width =
        |column: usize| rows.iter().filter_map(|row| row.as_ref().get(column)).map(|cell| cell.chars().count()).max();
    let widths: Vec<usize> = (0..count).map(|column| width(column).unwrap_or(0).min(u16::MAX.into())).collect();
    let line = |row: &R| {
        let cells = row.as_ref().iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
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
    fn yaml_strings_round_trip_as_keys_and_values() {
        let texts = [
            "", "~", "null", "no", "007", "1.10", "<<", "a: b", "#", " a ", "*a", "a\nb\n", "\x1b[0m", "\u{9b}",
            "\x7f", "\u{2028}", "\u{feff}",
        ];
        for text in texts {
            let value = json!({ text: [text] });
            assert_eq!(
                yaml::read(&escape_controls(&yaml::write(&value).unwrap()), std::marker::PhantomData),
                Ok(value)
            );
        }
    }
}
