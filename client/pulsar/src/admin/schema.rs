//! Schema files: a plain Avro schema, or the admin API's wrapper `{type, schema, properties}`.

use crate::admin::yaml;
use serde_json::{Value, json};
use std::marker::PhantomData;
use std::path::Path;

/// Values of `type` that only Avro has.
const AVRO_ONLY: [&str; 9] = ["record", "error", "enum", "array", "map", "fixed", "int", "long", "null"];
/// Avro types that are also Pulsar schema types.
const SHARED: [&str; 5] = ["string", "bytes", "boolean", "float", "double"];

/// The request body for the schema in `text`, which was read from `file`.
///
/// # Errors
/// If the text is neither form.
pub fn request_body(file: &str, text: &str) -> Result<Value, String> {
    let json = serde_json::from_str::<Value>(text).ok();
    let is_json = json.is_some();
    let mut body = match json {
        Some(value) => value,
        None => yaml::read(text, PhantomData).map_err(|error| yaml::explain(text, error))?,
    };
    // In YAML, any prose is a string.
    if (is_json || body.is_object()) && is_avro(file, &body) {
        // The original text keeps its key order and the digits of its numbers.
        let definition = if is_json { text.trim().to_owned() } else { body.to_string() };
        return Ok(json!({ "type": "AVRO", "schema": definition }));
    }
    if !body.is_object() {
        return Err(yaml::explain(text, "expected an Avro schema, or an object with type and schema".to_owned()));
    }
    // The API takes a definition as a string; users write it as JSON.
    if let Some(definition) = body.get_mut("schema").filter(|value| value.is_object() || value.is_array()) {
        *definition = json!(definition.to_string());
    }
    Ok(body)
}

fn is_avro(file: &str, value: &Value) -> bool {
    let is_avsc = Path::new(file).extension().is_some_and(|extension| extension.eq_ignore_ascii_case("avsc"));
    match &value["type"] {
        // A primitive type or a union.
        _ if value.is_string() || value.is_array() => true,
        Value::String(kind) if SHARED.contains(&kind.as_str()) => {
            value.get("schema").is_none() && (is_avsc || value.get("logicalType").is_some())
        }
        Value::String(kind) => AVRO_ONLY.contains(&kind.as_str()),
        kind => kind.is_object() || kind.is_array(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_avro_form_is_sent_as_written() {
        for text in [
            r#"{"type":"record","name":"O","fields":[],"schema":"custom"}"#,
            r#"{"type": "enum", "name": "E", "symbols": ["A"]}"#,
            r#"{"type":"array","items":"long"}"#,
            r#"{"type":"bytes","logicalType":"decimal","precision":4}"#,
            r#"["null","string"]"#,
            r#""string""#,
        ] {
            assert_eq!(request_body("-", &format!("\n{text}\n")), Ok(json!({ "type": "AVRO", "schema": text })));
        }
    }

    #[test]
    fn a_type_that_pulsar_also_has_is_avro_only_in_an_avsc_file() {
        let kind = |file| request_body(file, r#"{"type":"string"}"#).unwrap()["type"].clone();
        assert_eq!([kind("a.AVSC"), kind("a.json")], ["AVRO", "string"]);
    }

    #[test]
    fn the_wrapper_is_kept_and_other_text_is_rejected() {
        let body = request_body("a.avsc", "type: JSON\nschema: {type: record}\nproperties: {a: b}");
        assert_eq!(body, Ok(json!({ "type": "JSON", "schema": r#"{"type":"record"}"#, "properties": { "a": "b" } })));
        for text in ["", "some words", "7"] {
            assert!(request_body("a.avsc", text).unwrap_err().contains("expected an Avro schema"), "{text}");
        }
    }
}
