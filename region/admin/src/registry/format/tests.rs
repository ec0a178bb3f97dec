//! Canonical forms, compatibility verdicts and damaged input for each format.

use super::*;
use base::Rng;
use serde_json::json;

const AVRO: &str = r#"{"fields":[{"default":null,"type":["null","a.R"],"name":"next"},{"name":"n","type":{"type":"int"}},
    {"name":"e","type":{"symbols":["X"],"type":"enum","name":"E","namespace":"a"}}],"name":"a.R","type":"record"}"#;
const JSON: &str = r##"{"type":"object","required":["a"],"$defs":{"n":{"type":["integer","null"],"minimum":1}},
    "properties":{"a":{"$ref":"#/$defs/n"},"b":{"oneOf":[{"$ref":"#"},{"type":"array","items":[{"enum":[1]}]}]}}}"##;
const PROTO: &str = r#"syntax = "proto2"; package a.b; import "google/protobuf/timestamp.proto"; option java_package = "é\n\x41\101";
    /* comment */ message M { reserved 9 to 11; extensions 100 to max; map<string, M> m = 1; // comment
    oneof o { E e = 2 [default = X]; google.protobuf.Timestamp t = 3 [(x.y) = { a: -1.5e3 }]; }
    repeated group G = 4 { repeated sint32 n = 1 [packed = true]; } enum E { X = 0; reserved -3 to -2; } }
    extend M { optional bytes x = 0x64 [default = "\001"]; } service S { rpc Call(M) returns (stream M); }"#;

fn parse(format: Format, text: &str) -> Parsed {
    Parsed::new(format, text, &[]).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn reads(reader: &Parsed, writer: &Parsed) -> bool {
    reader.reads(writer, &mut Budget::new(1 << 22)).is_ok()
}

/// A case is the old schema, the new one, and whether the change is backward and forward compatible.
fn assert_verdicts(format: Format, template: &str, cases: &[(&str, &str, bool, bool)]) {
    for (before, after, backward, forward) in cases {
        let [old, new] = [before, after].map(|text| parse(format, &template.replace('%', text).replace('\'', "\"")));
        assert_eq!((reads(&new, &old), reads(&old, &new)), (*backward, *forward), "{before} -> {after}");
    }
}

#[test]
fn avro_is_printed_as_java_prints_it() {
    let expected = json!({ "type": "record", "name": "R", "namespace": "a", "fields": [
        { "name": "next", "type": ["null", "R"], "default": null },
        { "name": "n", "type": "int" },
        { "name": "e", "type": { "type": "enum", "name": "E", "symbols": ["X"] } },
    ] });
    assert_eq!(parse(Format::Avro, AVRO).canonical, expected.to_string());
}

#[test]
fn protobuf_survives_both_of_its_forms() {
    for form in ["", "serialized"] {
        let converted = parse(Format::Protobuf, PROTO).render(form);
        assert_eq!(parse(Format::Protobuf, &converted).canonical, parse(Format::Protobuf, PROTO).canonical);
    }
}

#[test]
fn avro_verdicts() {
    let one = "{'type':'enum','name':'E','symbols':['A']}";
    let two = "{'type':'enum','name':'E','symbols':['A','B']}";
    let cases = [
        ("'int'", "'long'", true, false),
        ("'string'", "['null','string']", true, false),
        ("['null','int']", "['null','int','string']", true, false),
        (one, two, true, false),
        (&one.replace('}', ",'default':'A'}"), two, true, true),
    ];
    assert_verdicts(Format::Avro, "%", &cases);
}

#[test]
fn json_schema_verdicts() {
    let cases = [
        ("'type':'integer'", "'type':'number'", true, false),
        ("'type':'string'", "'oneOf':[{'type':'null'},{'type':'string'}]", true, false),
        ("'type':['string','null']", "'anyOf':[{'type':'null'},{'type':'string'}]", true, true),
        ("'maxLength':3", "'maxLength':4,'title':'t'", true, false),
        ("'multipleOf':4", "'multipleOf':2", true, false),
        ("'const':1", "'enum':[1,2]", true, false),
        ("'pattern':'a'", "'pattern':'b'", false, false),
        ("", "'properties':{'a':{'type':'string'}}", false, true),
        ("'additionalProperties':false", "'additionalProperties':false,'properties':{'a':{}}", true, false),
        ("'properties':{'a':{}}", "'properties':{'a':{}},'required':['a']", false, true),
        ("'items':{'$ref':'#'},'maxItems':1", "'items':{'$ref':'#'}", true, false),
        ("'allOf':[{'minimum':1},{'maximum':2}]", "'allOf':[{'maximum':2}]", true, false),
    ];
    assert_verdicts(Format::Json, "{%}", &cases);
}

#[test]
fn keywords_beside_a_reference_count_unless_the_draft_ignores_them() {
    let template = "{'$defs':{'s':{'type':'string'},'t':{'type':'string','minLength':1}},%}";
    let cases = [
        ("'$ref':'#/$defs/s'", "'$ref':'#/$defs/s','title':'t'", true, true),
        ("'$ref':'#/$defs/s'", "'$ref':'#/$defs/s','maxLength':3", false, true),
        ("'$ref':'#/$defs/s','maxLength':3", "'$ref':'#/$defs/s','maxLength':4", true, false),
        ("'$ref':'#/$defs/s','maxLength':3", "'$ref':'#/$defs/t','maxLength':3", false, true),
        ("'$ref':'#/$defs/t'", "'$ref':'#/$defs/s','minLength':1,'type':'string'", true, true),
        ("'$ref':'unknown'", "'$ref':'other'", false, false),
    ];
    assert_verdicts(Format::Json, template, &cases);
    let draft_7 = template.replace('%', "'$schema':'http://json-schema.org/draft-07/schema#','$ref':'#/$defs/s'%");
    assert_verdicts(Format::Json, &draft_7, &[("", ",'maxLength':3", true, true)]);
}

#[test]
fn a_property_is_compared_with_the_patterns_that_match_its_name() {
    let named = "'properties':{'a1':{'type':'integer'}}";
    let pattern = "'patternProperties':{'^a':{'type':'number'}}";
    let both = format!("{named},{pattern}");
    let cases = [
        (named, pattern, true, false),
        (named, &pattern.replace("^a", "^b"), false, false),
        (named, &both.replace("number", "string"), false, false),
        (pattern, &both, false, true),
        (pattern, &both.replace("a1", "b1"), true, false),
        (&both.replace("^a", "^(?!b)"), &both.replace("^a", "^(?!b)"), true, true),
    ];
    assert_verdicts(Format::Json, "{'additionalProperties':false,%}", &cases);
}

#[test]
fn patterns_that_match_a_common_name_are_compared() {
    for (old, added, kind, is_compatible) in [
        ("^a", "^ab", "string", false),
        ("^a", "z$", "string", false),
        ("[0-9]", "^x.$", "string", false),
        ("^a", "^ab", "number", true),
        ("^a", "^b", "string", true),
        ("^[a-m]+$", "[n-z]", "string", true),
        ("_id$", "_name$", "string", true),
    ] {
        let before = format!("'{old}':{{'type':'integer'}}");
        let after = format!("{before},'{added}':{{'type':'{kind}'}}");
        let cases = [(before.as_str(), after.as_str(), is_compatible, false)];
        assert_verdicts(Format::Json, "{'additionalProperties':false,'patternProperties':{%}}", &cases);
    }
}

#[test]
fn protobuf_verdicts() {
    let cases = [
        ("int32 a = 1;", "int64 b = 1; string c = 2;", true, true),
        ("int32 a = 1;", "sint32 a = 1;", false, false),
        ("string a = 1;", "repeated bytes a = 1;", true, true),
        ("map<int32, M> a = 1;", "map<int32, M> b = 1;", true, true),
        ("map<int32, M> a = 1;", "map<int32, bool> a = 1;", false, false),
        ("", "message N {} optional N n = 1;", true, false),
        ("oneof o { bool a = 1; }", "oneof o { bool a = 1; bool b = 2; }", true, false),
        ("bool a = 1; bool b = 2;", "oneof o { bool a = 1; bool b = 2; }", false, true),
    ];
    assert_verdicts(Format::Protobuf, "syntax = 'proto3'; message M { % }", &cases);
}

#[test]
fn invalid_and_deeply_nested_schemas_are_refused() {
    for (format, text) in [
        (Format::Avro, r#""Unknown""#),
        (Format::Avro, r#"{"type":"record","name":"a-b","fields":[]}"#),
        (Format::Avro, &"[".repeat(100_000)),
        (Format::Json, r#"{"type":"record"}"#),
        (Format::Json, r##"{"$ref":"#/missing"}"##),
        (Format::Protobuf, "import \"other.proto\";"),
        (Format::Protobuf, "message M { optional N n = 1; }"),
        (Format::Protobuf, "message M { optional M a = 1; optional M b = 1; }"),
        (Format::Protobuf, "message M { reserved 1 to 2147483647; }"),
        (Format::Protobuf, &"message M {".repeat(30_000)),
        (Format::Protobuf, &format!("message M {{ {}", "oneof o { group G = 1 {".repeat(20_000))),
        (Format::Protobuf, &"extend M { optional group G = 1 {".repeat(15_000)),
        (Format::Protobuf, &format!("option a = {}", "{a:".repeat(100_000))),
        (Format::Protobuf, &format!("{0} \"{0}\" //{0}", "a".repeat(150_000))),
        (Format::Protobuf, &"\u{1} ".repeat(100_000)),
    ] {
        assert!(Parsed::new(format, text, &[]).is_err(), "{text:.80}");
    }
}

#[test]
fn shared_json_definitions_are_compared_once() {
    let level = |n: usize| json!({ "properties": { "a": { "$ref": format!("#/d/{n}") }, "b": { "$ref": format!("#/d/{n}") }, "c": { "$ref": "#" } } });
    let levels: Vec<_> = (1..=40).map(level).chain([json!({})]).collect();
    let schema = parse(Format::Json, &json!({ "$ref": "#/d/0", "d": levels }).to_string());
    assert!(reads(&schema, &schema));
}

#[test]
fn a_damaged_schema_is_refused_or_reads_itself() {
    let pieces = [
        "",
        "-",
        "\"",
        "\\",
        "{",
        "}",
        "[",
        ".",
        "é",
        "0",
        "f",
        "A",
        "/",
        "/*",
        "\n",
        "2147483647",
        "9223372036854775808",
        "null",
    ];
    let mut rng = Rng::new(1);
    let serialized = parse(Format::Protobuf, PROTO).render("serialized");
    for (format, text) in
        [(Format::Avro, AVRO), (Format::Json, JSON), (Format::Protobuf, PROTO), (Format::Protobuf, &serialized)]
    {
        for _ in 0..5000 {
            let mut chars: Vec<char> = text.chars().collect();
            for _ in 0..=rng.below(2) {
                let at = rng.below(chars.len() as u64 - 2) as usize;
                chars.splice(at..at + rng.below(3) as usize, rng.pick(&pieces).unwrap().chars());
            }
            let damaged = String::from_iter(chars);
            assert!(Parsed::new(format, &damaged, &[]).ok().is_none_or(|parsed| reads(&parsed, &parsed)), "{damaged}");
        }
    }
}

/// Repeats 1 KiB of options.
fn extension_ranges(message: &str, copies: usize) -> String {
    let ranges = (1..=copies).map(|number| number.to_string()).collect::<Vec<_>>().join(",");
    let options = r#"[(a) = { b: ';\'}"'; ] }, (c) = "\\" /** "; **/"#;
    format!("message {message} {{ message N {{}} // it's\n extensions {ranges}, 999 to max {options:1023}]; }}")
}

#[test]
fn what_the_protobuf_parser_copies_is_limited() {
    let is_over = |text: &str, imports: &[Source<'_>]| {
        Parsed::new(Format::Protobuf, text, imports).is_err_and(|error| error.contains("repeat more than"))
    };
    parse(Format::Protobuf, &extension_ranges("M", 256));
    assert!(is_over(&extension_ranges("M", 257), &[]));
    assert!(is_over(&extension_ranges("M", 128), &[Source { name: "i", text: &extension_ranges("I", 129) }]));

    let extend = |count: usize| {
        let fields: Vec<_> = (1..=count).map(|number| format!("optional group G{number} = {number} {{}}")).collect();
        format!("message {0} {{ extensions 1 to max; }} extend {0} {{ {1} }}", "M".repeat(254), fields.concat())
    };
    parse(Format::Protobuf, &extend(1024));
    assert!(is_over(&extend(1025), &[]));
}

#[test]
fn mentions_of_extensions_copy_nothing() {
    let text = format!("; extensions {}1 to 2 [a = {}];", "1,".repeat(600), "b".repeat(600));
    let fields = format!("optional string extensions = 1 [default = '{text}']; optional M extend = 2;");
    parse(Format::Protobuf, &format!("/* {text} */ message M {{ // {text}\n {fields} }}"));
}
