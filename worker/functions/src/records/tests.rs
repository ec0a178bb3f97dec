//! Payloads of every format, intact and corrupt. The Avro and Protobuf samples were written by fastavro and Google's library.

use crate::message::Schema;
use crate::records::{Decoder, conform, registry_schema};
use arrow_cast::display::array_value_to_string;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

fn decoder(kind: &str, definition: &Value) -> Result<Decoder, String> {
    Decoder::new(Some(&Schema { kind: kind.to_owned(), definition: definition.to_string() }))
}

fn record(fields: &Value) -> Value {
    let fields: Value =
        fields.as_object().unwrap().iter().map(|(name, kind)| json!({"name": name, "type": kind})).collect();
    json!({"type": "record", "name": "R", "fields": fields})
}

fn row(decoder: &mut Decoder, payload: &[u8]) -> Result<String, String> {
    decoder.append(None)?;
    let appended = decoder.append(Some(payload));
    let columns = decoder.finish().unwrap();
    assert!(columns.iter().all(|column| column.is_null(0) && column.len() == 1 + usize::from(appended.is_ok())));
    appended?;
    Ok(columns.iter().map(|column| array_value_to_string(column, 1).unwrap_or_default()).collect::<Vec<_>>().join("|"))
}

fn samples() -> Vec<(Decoder, Vec<u8>, Value)> {
    let sample = |line| {
        let sample: Value = serde_json::from_str(line).unwrap();
        let kind = sample["kind"].as_str().unwrap();
        let payload = STANDARD.decode(sample["payload"].as_str().unwrap()).unwrap();
        let decoder = match sample["registered"].as_str() {
            Some(text) => Decoder::new(Some(&registry_schema(kind, text, &payload))),
            None => decoder(kind, &sample["schema"]),
        };
        (decoder.unwrap(), payload, sample)
    };
    include_str!("samples.jsonl").lines().map(sample).collect()
}

#[test]
fn every_format_decodes_to_columns_and_to_json() {
    for (mut decoder, payload, sample) in samples() {
        assert_eq!(decoder.to_json(&payload).unwrap(), sample["json"]);
        assert_eq!(row(&mut decoder, &payload).unwrap(), sample["row"]);
    }
}

#[test]
fn a_corrupt_payload_adds_a_whole_row_or_nothing() {
    for (mut decoder, payload, _) in samples() {
        let mut refused = 0;
        for at in 0..payload.len() {
            for middle in [&[][..], &[0], &[1], &[0x7f], &[0xff; 9], &[payload[at] ^ 2]] {
                let corrupt = [&payload[..at], middle, &payload[at + 1..]].concat();
                refused += usize::from(row(&mut decoder, &corrupt).is_err() & decoder.to_json(&corrupt).is_err());
            }
        }
        assert!(refused > 0);
    }
}

#[test]
fn recursive_and_exponential_schemas_are_refused() {
    let error = |kind, schema| decoder(kind, &schema).err().unwrap();
    assert!(error("AVRO", record(&json!({"next": ["null", "R"]}))).contains("field next: type R is recursive"));
    let mut inner = record(&json!({"next": "R"}));
    inner["name"] = "Inner".into();
    assert!(error("AVRO", record(&json!({"inner": inner}))).contains("field inner.next: type R is recursive"));
    assert!(error("JSON", json!({"properties": {"next": {"$ref": "#"}}})).contains("is recursive"));
    let doubled = (1..25).fold(json!({"type": "fixed", "name": "T0", "size": 0}), |inner, level| {
        let mut outer = record(&json!({"a": inner, "b": format!("T{}", level - 1)}));
        outer["name"] = format!("T{level}").into();
        outer
    });
    assert!(error("AVRO", doubled).contains("more than 20000 types"));
}

#[test]
fn a_few_bytes_cannot_decode_to_a_huge_list() {
    let mut nulls = decoder("AVRO", &json!({"type": "array", "items": "null"})).unwrap();
    assert!(row(&mut nulls, &[0xfe, 0xff, 0xff, 0xff, 0x7f, 0]).unwrap_err().contains("64 MiB"));
}

#[test]
fn json_takes_every_spelling_of_a_time() {
    let mut times = decoder("JSON", &json!({"type": "string", "format": "date-time"})).unwrap();
    for time in [
        r#""2026-01-02""#,
        r#""2026-01-02 00:00:00""#,
        r#""2026-01-02T01:00:00+01:00""#,
        "1767312000000",
        "\u{feff}1767312000.000000000\r\n",
    ] {
        assert_eq!(row(&mut times, time.as_bytes()).unwrap(), "2026-01-02T00:00:00Z");
    }
    assert!(row(&mut times, br#""01/02/2026""#).unwrap_err().contains("ISO 8601"));
}

#[test]
fn nested_columns_are_widened_by_name() {
    let version = |fields| {
        decoder("AVRO", &json!({"type": "map", "values": {"type": "array", "items": record(&fields)}})).unwrap()
    };
    let mut old = version(json!({"n": "int"}));
    let new = version(json!({"added": "string", "n": "long"}));
    old.append(Some(&[2, 2, b'k', 2, 14, 0, 0])).unwrap();
    let widened = conform(&old.finish().unwrap()[0], new.fields()[0].data_type()).unwrap();
    assert_eq!(widened.data_type(), new.fields()[0].data_type());
    assert_eq!(array_value_to_string(&widened, 0).unwrap(), "{k: [{added: , n: 7}]}");
}

#[test]
fn the_properties_of_json_subschemas_are_columns() {
    let integer = json!({"type": "integer"});
    let base = json!({"$ref": "#/$defs/base"});
    let schema = json!({
        "$defs": {"base": {"properties": {"id": integer, "next": base}}},
        "$ref": "#/$defs/base",
        "properties": {"id": {"minimum": 1}, "nested": {"properties": {"x": integer}}},
        "allOf": [base, {"properties": {"all": integer}}],
        "oneOf": [{"properties": {"one": integer, "mixed": integer}}, {"properties": {"mixed": {"type": "string"}}}],
        "then": {"properties": {"nested": {"properties": {"y": integer}}}},
    });
    let mut decoder = decoder("JSON", &schema).unwrap();
    let payload = br#"{"id":1,"nested":{"x":2,"y":3},"next":{"id":4},"all":5,"one":6,"mixed":"m"}"#;
    assert_eq!(row(&mut decoder, payload).unwrap(), r#"1|{"x":2,"y":3}|{"id":4}|5|6|m"#);
    let integers = decoder.fields().iter().filter(|field| field.data_type().is_integer());
    assert_eq!(integers.map(|field| field.name().as_str()).collect::<Vec<_>>(), ["id", "all", "one"]);
}
