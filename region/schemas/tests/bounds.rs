//! Hostile definitions: depth, memory and work stay bounded, and the verdicts stay right.

use bytes::Bytes;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use schemas::{Budget, Comparison, ParsedSchema, check, validate};
use serde_json::{Value, json};
use std::task::Poll;
use tenancy::SchemaCompatibility::{Backward, Full};
use wire::pulsar::Schema;
use wire::pulsar::schema::Type;

fn avro(definition: impl ToString) -> Schema {
    Schema { schema_data: Bytes::from(definition.to_string()), r#type: Type::Avro as i32, ..Schema::default() }
}

fn record(name: &str, fields: impl IntoIterator<Item = Value>) -> Value {
    json!({ "type": "record", "name": name, "fields": fields.into_iter().collect::<Vec<_>>() })
}

fn field(name: &str, kind: impl Into<Value>) -> Value {
    json!({ "name": name, "type": kind.into() })
}

/// A flat list of records, each of which refers to the one before. Only the last one is compared directly.
fn chain(version: u32, length: usize, innermost: &str) -> Schema {
    let previous = |n: usize| n.checked_sub(1).map_or_else(|| innermost.to_owned(), |n| format!("L{n}"));
    let links = (0..length).map(|n| record(&format!("L{n}"), [field("next", json!(["null", previous(n)]))]));
    let links: Vec<Value> = std::iter::once(json!("null")).chain(links).collect();
    let definitions = json!({ "name": format!("v{version}"), "type": links, "default": null });
    avro(record("Root", [definitions, field("head", previous(length))]))
}

/// A union of records that differ from each other in their only field.
fn wide_union(prefix: &str, width: usize, kind: &str) -> Schema {
    let branches = (0..width).map(|n| record(&format!("{prefix}{n}"), [field(&format!("f{n}"), kind)]));
    avro(record("Root", [field("event", branches.collect::<Vec<_>>())]))
}

/// The BACKWARD verdict, and the work that it took, in thousands.
fn compare(old: &Schema, new: &Schema) -> (Result<(), String>, usize) {
    let mut comparison = Comparison::new(Backward, &ParsedSchema::new(old), &ParsedSchema::new(new));
    let mut slices = 1;
    loop {
        match comparison.advance(&mut Budget::new(1_000)) {
            Poll::Ready(result) => return (result.map_err(|error| error.to_string()), slices),
            Poll::Pending => slices += 1,
        }
    }
}

#[test]
fn a_long_chain_of_records_is_compared_to_its_end() {
    let old = chain(1, 7_000, "int");
    assert_eq!(check(Full, [&old].into_iter(), &chain(2, 7_000, "int")), Ok(()));
    let error = compare(&old, &chain(2, 7_000, "string")).0.unwrap_err();
    assert!(error.contains("head.next.next") && error.ends_with("…: no branch of the union reads int"), "{error}");
    assert!(error.len() < 400, "{error}");
}

#[test]
fn work_grows_linearly_with_chains_and_unions() {
    let chains = |size| compare(&chain(1, size, "int"), &chain(2, size, "long"));
    let unions = |size| compare(&wide_union("E", size, "int"), &wide_union("E", size, "long"));
    let moved = |size| compare(&wide_union("a.E", size, "int"), &wide_union("b.E", size, "long"));
    for (small, large) in [(chains(500), chains(5_000)), (unions(500), unions(5_000)), (moved(500), moved(5_000))] {
        assert_eq!((small.0, large.0), (Ok(()), Ok(())));
        assert!(small.1 > 1 && large.1 <= 11 * small.1, "{} and {}", small.1, large.1);
    }
}

#[test]
fn quadratic_comparisons_succeed_up_to_a_limit_and_are_refused_beyond_it() {
    let renamed = |size| compare(&wide_union("Old", size, "int"), &wide_union("New", size, "int"));
    assert_eq!(renamed(1_000).0, Ok(()));
    let (result, work) = renamed(5_000);
    assert!(result.unwrap_err().contains("too large to be compared"));
    assert!(work <= 50_001, "Resolution I2: {work}");
}

#[test]
fn parsing_takes_memory_in_proportion_to_the_text() {
    let enums = (0..2_000).map(|n| json!({ "type": "enum", "name": format!("E{n}"), "symbols": [], "aliases": ["a"] }));
    let mut long_namespace = record("Root", [field("a", enums.collect::<Vec<_>>())]);
    long_namespace["namespace"] = "n".repeat(100_000).into();
    let padded = |item: String| avro(format!(r#"{{"type":"int","x":[{}]}}"#, vec![item; 1_000].join(",")));
    let objects = format!("{}0{}", r#"{"":"#.repeat(40), "}".repeat(40));
    for schema in [avro(long_namespace), padded(objects), padded("[".repeat(100) + &"]".repeat(100))] {
        let allocated = allocation_counter::measure(|| assert_eq!(validate(&schema), Ok(())));
        let bytes = schema.schema_data.len() as u64;
        assert!(allocated.bytes_max <= 20 * bytes, "Definition I2: {} for {bytes}", allocated.bytes_max);
    }
}

#[test]
fn deep_json_is_refused_and_errors_do_not_repeat_long_names() {
    for text in ["[".repeat(200_000), r#"{"type":"#.repeat(50_000)] {
        assert!(validate(&avro(text)).unwrap_err().to_string().contains("more than 1000 levels"));
    }
    let long = "x".repeat(100_000);
    assert!(validate(&avro(record("R", [field(&long, long.as_str())]))).unwrap_err().to_string().len() < 400);
}

#[test]
fn the_deepest_definitions_fit_into_half_of_a_threads_stack() {
    let nest = |open: &str, close: &str, depth: usize, innermost: &str| {
        let open: String = (0..depth).map(|n| open.replace('#', &n.to_string())).collect();
        avro(format!("{open}\"{innermost}\"{}", close.repeat(depth)))
    };
    let run = move || {
        for (open, close, depth) in [
            (r#"{"type":"array","items":"#, "}", 1_000),
            (r#"{"type":"record","name":"R#","fields":[{"name":"f","default":null,"type":["null","#, "]}]}", 250),
        ] {
            let old = nest(open, close, depth, "int");
            let new = nest(open, close, depth, "long");
            assert_eq!((compare(&old, &new).0, compare(&new, &old).0.is_ok()), (Ok(()), false));
            let spaced = ParsedSchema::new(&nest(open, &format!(" {close}"), depth, "int"));
            assert!(spaced.is_same(&ParsedSchema::new(&old)) && spaced.fingerprint().is_some());
            assert!(validate(&nest(open, close, depth + 1, "int")).is_err());
        }
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(run).unwrap().join().unwrap();
}

#[test]
fn a_long_chain_of_forward_references_is_compared_to_its_end() {
    let chain = |innermost: &str| {
        let next = |n: usize| if n == 7_000 { innermost.to_owned() } else { format!("L{}", n + 1) };
        let links = (0..=7_000).map(|n| record(&format!("L{n}"), [field("next", next(n))]));
        avro(record("Root", [field("head", "L0"), field("definitions", links.collect::<Vec<_>>())]))
    };
    assert_eq!(compare(&chain("int"), &chain("long")).0, Ok(()));
    assert!(compare(&chain("long"), &chain("int")).0.unwrap_err().ends_with("…: int does not read long"));
}

#[test]
fn defaults_that_expand_without_end_are_checked_within_bounds() {
    let optional = |name: &str, kind: Value| json!({ "name": name, "type": kind, "default": {} });
    let old = avro(record("Root", []));
    // The default of each level contains that of the next one twice: 2^60 values.
    let doubling = (0..60).fold(record("L0", []), |inner, n| {
        record(&format!("L{}", n + 1), [optional("a", inner), optional("b", json!(format!("L{n}")))])
    });
    assert_eq!(compare(&old, &avro(record("Root", [optional("f", doubling)]))).0, Ok(()));
    let endless = avro(record("Root", [optional("f", json!("Root"))]));
    assert!(compare(&old, &endless).0.unwrap_err().contains("its default does not fit"));
}

#[test]
fn a_full_name_is_the_same_however_it_is_written() {
    let with = |names: Value| {
        let mut kind = json!({ "type": "enum", "symbols": ["X"] });
        kind.as_object_mut().unwrap().extend(names.as_object().unwrap().clone());
        avro(record("a.b.Root", [field("first", kind.clone()), field("again", kind["name"].clone())]))
    };
    let old = with(json!({ "name": "E" }));
    for same in [
        json!({ "name": "a.b.E" }),
        json!({ "name": "E", "namespace": "a.b" }),
        json!({ "name": "F", "aliases": ["E"] }),
        json!({ "name": "c.F", "namespace": "c", "aliases": ["a.b.E"] }),
        json!({ "name": "E", "namespace": "" }),
    ] {
        assert_eq!(compare(&old, &with(same)).0, Ok(()));
    }
    let error = compare(&old, &with(json!({ "name": "F", "namespace": "" }))).0.unwrap_err();
    assert!(error.ends_with("its name is 'F', the writer's schema has 'a.b.E'"), "{error}");
}

/// Each record's fields; each field is a union of types. 0 is int, 1 is long, and `n + 2` is record `n`.
type Graph = Vec<Vec<Vec<usize>>>;

fn graphs() -> impl Strategy<Value = Graph> {
    let union = prop::collection::vec(0..6usize, 1..4);
    prop::collection::vec(prop::collection::vec(union, 0..3), 4)
}

/// Defines each record where it is first used.
fn render(graph: &Graph, kind: usize, defined: &mut Vec<usize>) -> Value {
    let Some(index) = kind.checked_sub(2) else { return json!(["int", "long"][kind]) };
    if defined.contains(&index) {
        return json!(format!("R{index}"));
    }
    defined.push(index);
    let fields = graph[index].iter().enumerate().map(|(n, union)| {
        field(&format!("f{n}"), union.iter().map(|kind| render(graph, *kind, defined)).collect::<Vec<_>>())
    });
    record(&format!("R{index}"), fields)
}

/// The reference: assume that every record reads every other, and withdraw assumptions until the rest are consistent.
/// A written record is read by the branch of its name, or else by the first record. No writer lacks a field of a reader.
fn reads(reader: &Graph, writer: &Graph) -> bool {
    let mut fits = [[true; 4]; 4];
    for _ in 0..16 {
        let before = fits;
        let one = |read: &[usize], w: usize| {
            let branch = read.iter().find(|r| **r == w).or_else(|| read.iter().find(|r| **r >= 2));
            if w >= 2 { branch.is_some_and(|r| before[r - 2][w - 2]) } else { read.iter().any(|r| (w..2).contains(r)) }
        };
        for (r, w) in (0..4).flat_map(|r| (0..4).map(move |w| (r, w))) {
            fits[r][w] = reader[r].iter().zip(&writer[w]).all(|(read, written)| written.iter().all(|w| one(read, *w)));
        }
    }
    fits[0][0]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1_000, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn recursive_records_get_the_verdict_of_the_reference(mut old in graphs(), new in graphs()) {
        old.iter_mut().for_each(|fields| fields.resize(2, vec![0]));
        let [before, after] = [&old, &new].map(|graph| avro(render(graph, 2, &mut Vec::new())));
        prop_assert_eq!(compare(&before, &after).0.is_ok(), reads(&new, &old), "Resolution I1");
    }

    #[test]
    fn fuzz_properties_hold_for_damaged_definitions(
        kind in 0..4u8,
        pair in [graphs(), graphs()],
        damage in prop::collection::vec((any::<prop::sample::Index>(), prop::sample::select(&b"[]{}\",:.0R/*\\\0"[..])), 0..3),
    ) {
        let definitions = pair.map(|graph| {
            let text = render(&graph, 2, &mut Vec::new()).to_string().into_bytes();
            let length = u32::try_from(text.len()).unwrap().to_be_bytes();
            match kind {
                2 => json!({ "fileDescriptorSet": "CgA=", "rootMessageTypeName": format!("M{}", graph[0].len()) }).to_string().into(),
                3 => [&[0; 4], &length[..], &text].concat(),
                _ => text,
            }
        });
        let mut input = [vec![kind], definitions.join(&0xff)].concat();
        for (at, byte) in damage {
            *at.get_mut(&mut input) = byte;
        }
        schemas::fuzz::schema_pair(&input);
    }
}
