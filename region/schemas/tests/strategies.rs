//! Tests of schema compatibility: the verdicts of Apache Pulsar 4.2.4, and general properties.

use crate::compare;
use bytes::{BufMut, Bytes, BytesMut};
use proptest::prelude::*;
use proptest::strategy::Strategy as _;
use schemas::{ParsedSchema, check, same, validate};
use serde_json::{Value, json};
use tenancy::SchemaCompatibility as Strategy;
use wire::pulsar::schema::Type;
use wire::pulsar::{KeyValue, Schema};

fn schema(kind: Type, definition: &Value) -> Schema {
    let schema_data = Bytes::from(definition.to_string());
    Schema { name: "t".to_owned(), schema_data, r#type: kind as i32, properties: Vec::new() }
}

fn record(fields: Value) -> Value {
    json!({ "type": "record", "name": "R", "fields": fields })
}

#[test]
fn verdicts_are_those_of_pulsar() {
    let rows: Vec<Value> = serde_json::from_str(include_str!("verdicts.json")).unwrap();
    assert!(rows.len() > 30);
    let mut wrong = Vec::new();
    for kind in [Type::Avro, Type::Json] {
        for row in &rows {
            let old = schema(kind, &row["old"]);
            let new = schema(kind, &row["new"]);
            assert_eq!((validate(&old), validate(&new)), (Ok(()), Ok(())), "{row}");
            let strategies =
                [("backward", Strategy::Backward), ("forward", Strategy::Forward), ("full", Strategy::Full)];
            for (name, strategy) in strategies {
                let verdict = check(strategy, [&old].into_iter(), &new);
                if verdict.is_ok() != row[name].as_bool().unwrap() {
                    wrong.push(format!("{kind:?} {name} {}: {verdict:?}", row["what"]));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

/// The rows of `java_verdicts.jsonl`; `oracle/README.md` says how they are recorded.
fn java_verdicts() -> Vec<Value> {
    include_str!("java_verdicts.jsonl").lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
}

#[test]
fn hard_cases_get_the_verdicts_of_java_avro() {
    let compared: Vec<Option<String>> = java_verdicts().iter().flat_map(compare::differences).collect();
    assert!(compared.len() > 250);
    assert_eq!(compared.into_iter().flatten().collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn what_only_javas_parser_refuses_is_accepted_with_a_warning_and_can_evolve() {
    let is_error = |what: &str| {
        let is_json_error = ["comment", "documents", "comma", "escape", "line break", "zero", "NaN", "no text"];
        let is_avro_error = ["defined", "a later type", "negative", "at the top"];
        is_json_error.iter().chain(&is_avro_error).any(|word| what.contains(word))
    };
    for row in java_verdicts().iter().filter(|row| row["old_valid"] == false) {
        let parsed = ParsedSchema::new(&compare::schema(&row["old"]));
        let is_tolerated = parsed.validate().is_ok() && parsed.warning().is_some();
        assert_eq!(is_tolerated, !is_error(row["what"].as_str().unwrap()), "{row}");
    }
    let with = |kind: &str| {
        let nested = json!({ "type": ["null", [{ "type": ["boolean", kind] }], "null"] });
        schema(Type::Avro, &record(json!([{ "name": "b-c", "type": nested }])))
    };
    assert_eq!(check(Strategy::Backward, [&with("int")].into_iter(), &with("long")), Ok(()));
    assert!(check(Strategy::Forward, [&with("int")].into_iter(), &with("long")).is_err());
}

#[test]
fn text_that_is_not_utf8_is_read_as_java_does() {
    let with = |text: &'static [u8]| Schema { schema_data: Bytes::from_static(text), ..schema(Type::Avro, &json!(1)) };
    let latin1 = with(b"{\"type\":\"int\",\"unit\":\"\xb0C\"}");
    assert_eq!(validate(&latin1), Ok(()));
    assert!(same(&latin1, &with(br#"{"type":"int","unit":"\ufffdC"}"#)), "the REST API and backups hold this form");
}

#[test]
fn protobuf_and_external_schemas_are_not_compared() {
    for kind in [Type::Protobuf, Type::External] {
        let [old, new] = ["int", "long"].map(|number| schema(kind, &record(json!([{ "name": "a", "type": number }]))));
        assert_eq!(check(Strategy::Full, [&old].into_iter(), &new), Ok(()));
        assert!(check(Strategy::AlwaysIncompatible, [&old].into_iter(), &new).is_err());
        assert!(check(Strategy::Full, [&old].into_iter(), &Schema { r#type: Type::Avro as i32, ..new }).is_err());
    }
}

#[test]
fn transitive_strategies_hold_against_every_version() {
    let versions = [
        schema(Type::Avro, &record(json!([{ "name": "a", "type": "int" }]))),
        schema(
            Type::Avro,
            &record(json!([{ "name": "a", "type": "int" }, { "name": "b", "type": "int", "default": 0 }])),
        ),
    ];
    // It reads the second version, but of the first one it lacks "b" without a default.
    let new = schema(Type::Avro, &record(json!([{ "name": "b", "type": "int" }])));
    assert_eq!(check(Strategy::Backward, versions.iter(), &new), Ok(()));
    let refused = check(Strategy::BackwardTransitive, versions.iter(), &new).unwrap_err().to_string();
    assert!(refused.contains("b: it is missing"), "{refused}");
}

#[test]
fn always_means_always() {
    let old = schema(Type::Avro, &record(json!([])));
    let other = schema(Type::String, &json!(""));
    assert_eq!(check(Strategy::AlwaysCompatible, [&old].into_iter(), &other), Ok(()));
    let new = schema(Type::Avro, &record(json!([{ "name": "a", "type": "int", "default": 0 }])));
    assert!(check(Strategy::AlwaysIncompatible, [&old].into_iter(), &new).is_err());
    assert_eq!(check(Strategy::AlwaysIncompatible, [&old].into_iter(), &old), Ok(()), "it is no other one");
}

#[test]
fn an_error_names_the_path_to_the_field() {
    let inner = |kind: &str| json!({ "type": "record", "name": "I", "fields": [{ "name": "zip", "type": kind }] });
    let old = inner("string");
    let new = inner("int");
    let old = record(json!([{ "name": "home", "type": old }]));
    let new = record(json!([{ "name": "home", "type": new }]));
    let refused =
        check(Strategy::Full, [&schema(Type::Avro, &old)].into_iter(), &schema(Type::Avro, &new)).unwrap_err();
    assert!(refused.to_string().ends_with("home.zip: int does not read string"), "{refused}");
}

#[test]
fn key_and_value_are_checked_separately() {
    let pair = |value: &Value| {
        let mut data = BytesMut::new();
        for half in [String::new(), value.to_string()] {
            data.put_i32(i32::try_from(half.len()).unwrap());
            data.put_slice(half.as_bytes());
        }
        let property = |key: &str, value: &str| KeyValue { key: key.to_owned(), value: value.to_owned() };
        let properties = vec![property("key.schema.type", "STRING"), property("value.schema.type", "AVRO")];
        Schema { name: "t".to_owned(), schema_data: data.freeze(), r#type: Type::KeyValue as i32, properties }
    };
    let old = pair(&record(json!([{ "name": "a", "type": "int" }])));
    let wider = pair(&record(json!([{ "name": "a", "type": "long" }])));
    assert_eq!(validate(&old), Ok(()));
    assert_eq!(check(Strategy::Backward, [&old].into_iter(), &wider), Ok(()));
    let refused = check(Strategy::Forward, [&old].into_iter(), &wider).unwrap_err().to_string();
    assert!(refused.starts_with("value: "), "{refused}");
    let cut = Schema { schema_data: old.schema_data.slice(..9), ..old };
    assert!(validate(&cut).unwrap_err().to_string().contains("cut off"));
}

#[test]
fn of_native_protobuf_the_root_message_stays() {
    let native =
        |name: &str| schema(Type::ProtobufNative, &json!({ "fileDescriptorSet": "CgA=", "rootMessageTypeName": name }));
    assert_eq!(validate(&native("a.B")), Ok(()));
    assert_eq!(check(Strategy::Full, [&native("a.B")].into_iter(), &native("a.B")), Ok(()));
    assert!(check(Strategy::Full, [&native("a.B")].into_iter(), &native("a.C")).is_err());
    assert!(validate(&schema(Type::ProtobufNative, &json!({}))).is_err());
}

#[test]
fn definitions_of_another_form_are_the_same_schema() {
    let one = schema(Type::Avro, &record(json!([{ "name": "a", "type": "int" }])));
    let text = "{ \"fields\": [{\"type\": {\"type\": \"int\"}, \"doc\": \"x\", \"name\": \"a\"}],\r\n \"name\": \"R\", \"type\": \"record\"}";
    let other = Schema { schema_data: Bytes::from(text), ..one.clone() };
    assert!(same(&one, &other));
    assert!(!same(&one, &Schema { r#type: Type::Json as i32, ..one.clone() }));
    assert!(!same(&one, &schema(Type::Avro, &record(json!([{ "name": "a", "type": "long" }])))));
}

#[test]
fn broken_definitions_are_named() {
    for (definition, reason) in [
        (json!({ "type": "record", "name": "R" }), "a record without \"fields\""),
        (json!({ "type": "Unknown" }), "type 'Unknown' is not defined"),
        (record(json!([{ "name": "a", "type": "int" }, { "name": "a", "type": "int" }])), "field 'a' is there twice"),
        (json!(["null", "int"]), "a union cannot be the whole schema"),
    ] {
        let refused = validate(&schema(Type::Avro, &definition)).unwrap_err().to_string();
        assert!(refused.contains(reason), "{refused}");
    }
    let marked = Schema { schema_data: Bytes::from_static(b"\xef\xbb\xbf\"int\""), ..schema(Type::Avro, &json!(1)) };
    assert_eq!(validate(&marked), Ok(()), "a byte-order mark is no part of it");
}

#[test]
fn definitions_that_name_themselves_in_many_ways_are_compared_in_good_time() {
    let fields = |kind: &str| -> Vec<Value> {
        let next = (0..400).map(|n| json!({ "name": format!("f{n}"), "type": ["null", "R"], "default": null }));
        next.chain([json!({ "name": "x", "type": kind })]).collect()
    };
    let old = record(json!(fields("int")));
    let new = record(json!(fields("long")));
    let old = schema(Type::Avro, &old);
    let new = schema(Type::Avro, &new);
    assert_eq!(check(Strategy::Backward, [&old].into_iter(), &new), Ok(()));
    assert!(check(Strategy::Forward, [&old].into_iter(), &new).is_err());
}

#[test]
fn a_failed_assumption_about_a_recursive_type_propagates() {
    let chain = |name: &str, next: Value, more: Value| -> Value {
        let next = json!({ "name": "next", "type": ["null", next] });
        let fields: Vec<Value> = std::iter::once(next).chain(more.as_array().unwrap().clone()).collect();
        json!({ "type": "record", "name": name, "fields": fields })
    };
    let z = |kind: &str| json!([{ "name": "z", "type": kind }]);
    let old = json!([{ "name": "r", "type": chain("W", json!("W"), z("string")) }]);
    // P reads no text as "z", and Q contains P.
    let p = chain("P", chain("Q", json!("P"), json!([])), z("int"));
    let new = json!([{ "name": "r", "type": [p, "Q"] }]);
    let old = schema(Type::Avro, &record(old));
    let new = schema(Type::Avro, &record(new));
    assert!(check(Strategy::Backward, [&old].into_iter(), &new).is_err());
}

fn kinds() -> impl proptest::strategy::Strategy<Value = Value> {
    let leaf = prop::sample::select(vec!["null", "int", "long", "double", "string", "bytes", "boolean"]);
    leaf.prop_map(|name| json!(name)).prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            inner.clone().prop_map(|items| json!({ "type": "array", "items": items })),
            inner.prop_map(|values| json!({ "type": "map", "values": values })),
        ]
    })
}

proptest! {
    /// Adding or removing only fields with defaults is compatible under every strategy.
    #[test]
    fn fields_with_defaults_come_and_go(kinds in prop::collection::vec((kinds(), any::<bool>(), any::<bool>()), 1..8)) {
        let fields = |wanted: &dyn Fn(&(Value, bool, bool)) -> bool| -> Value {
            let fields = kinds.iter().enumerate().filter(|(_, kind)| wanted(kind));
            fields.map(|(n, (kind, ..))| json!({ "name": format!("f{n}"), "type": ["null", kind], "default": null })).collect()
        };
        let old = schema(Type::Avro, &record(fields(&|kind| kind.1)));
        let new = schema(Type::Avro, &record(fields(&|kind| kind.2)));
        prop_assert_eq!(check(Strategy::FullTransitive, [&old].into_iter(), &new), Ok(()));
    }

    /// No input causes a panic.
    #[test]
    fn arbitrary_text_never_panics(old in "\\PC{0,60}", new in "\\PC{0,60}") {
        let of = |text: &str| Schema { schema_data: Bytes::from(text.to_owned()), ..schema(Type::Json, &json!(0)) };
        prop_assert_eq!(check(Strategy::Full, [&of(&old)].into_iter(), &of(&new)).is_ok(), old == new);
    }
}
