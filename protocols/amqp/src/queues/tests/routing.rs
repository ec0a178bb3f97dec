//! Exchanges and bindings.

use super::fixture::{Fixture, binding, deletion, durable, exchange, numbered, table};
use crate::queues::trie::{Trie, words};
use crate::queues::{BindingSpec, Destination, ErrorKind, ExchangeSpec, Message, Request, Value};
use base::Rng;
use std::collections::BTreeSet;

fn matches(pattern: &[&str], key: &[&str]) -> bool {
    match (pattern, key) {
        (["#", rest @ ..], _) => (0..=key.len()).any(|skipped| matches(rest, &key[skipped..])),
        ([first, rest @ ..], [word, words @ ..]) => (*first == "*" || first == word) && matches(rest, words),
        _ => pattern.is_empty() && key.is_empty(),
    }
}

#[test]
fn the_trie_agrees_with_the_definition_of_patterns() {
    let mut rng = Rng::new(1);
    let mut trie = Trie::default();
    let mut patterns = BTreeSet::new();
    let mut random =
        || Vec::from_iter((0..rng.below(5)).map(|_| *rng.pick(&["a", "b", "", "*", "#"]).unwrap())).join(".");
    for _ in 0..1_000 {
        let added = random();
        let removed = random();
        let key = random();
        trie.insert(&added);
        patterns.insert(added);
        trie.remove(&removed);
        patterns.remove(&removed);
        let mut found = Vec::from_iter(trie.matches(&key, &mut 10_000).unwrap());
        found.sort_unstable();
        let expected =
            patterns.iter().filter(|pattern| matches(&Vec::from_iter(words(pattern)), &Vec::from_iter(words(&key))));
        assert_eq!(found, Vec::from_iter(expected), "{key}");
    }
}

#[test]
fn many_wildcards_take_bounded_steps() {
    let mut trie = Trie::default();
    let key = ["a"; 128].join(".");
    trie.insert(&["#.a"; 64].join("."));
    assert_eq!(trie.matches(&key, &mut (128 * 128)).unwrap().count(), 1);
    assert!(trie.matches(&key, &mut 100).is_none());
}

#[test]
fn headers_match_all_or_any_arguments() {
    let mut f = Fixture::new(1);
    let modes = ["all", "any", "all-with-x"];
    for mode in modes {
        f.declare(durable(mode, &[]));
        let arguments =
            table(&[("x-match", mode.into()), ("a", Value::I32(1)), ("b", Value::Null), ("x-c", "c".into())]);
        f.ok(Request::Bind(BindingSpec { arguments, ..binding("amq.headers", "", mode) }));
    }
    f.crash();
    let headers = [("a", Value::U8(1)), ("b", "b".into()), ("x-c", "c".into())];
    for count in 0..=3 {
        f.publish("amq.headers", Message { headers: table(&headers[..count]), ..numbered("", count as i64) }).unwrap();
    }
    assert_eq!(modes.map(|mode| f.take_all(mode)), [vec![2, 3], vec![1, 2, 3], vec![3]]);
}

#[test]
fn cc_and_bcc_add_keys_and_each_queue_gets_one_copy() {
    let mut f = Fixture::with_queue(&[]);
    f.declare(durable("hidden", &[]));
    let headers = table(&[("CC", Value::Array(vec!["q".into()])), ("BCC", Value::Array(vec!["hidden".into()]))]);
    f.publish("", Message { headers: headers.clone(), ..numbered("q", 1) }).unwrap();
    assert_eq!(f.take_all("q"), [1]);
    assert_eq!(f.get("hidden", true).unwrap().message.headers, headers[..1]);
}

#[test]
fn exchanges_route_through_cycles_and_alternates_and_delete_themselves() {
    let mut f = Fixture::with_queue(&[]);
    f.declare(durable("rest", &[]));
    let outer = exchange("outer", "topic", &[("alternate-exchange", "amq.fanout".into())]);
    f.ok(Request::DeclareExchange(ExchangeSpec { is_auto_delete: true, ..outer }));
    f.ok(Request::DeclareExchange(ExchangeSpec {
        is_auto_delete: true,
        is_internal: true,
        ..exchange("inner", "fanout", &[])
    }));
    let link =
        |from, to: &str| BindingSpec { destination: Destination::Exchange(to.into()), ..binding(from, "a.*", "") };
    for spec in
        [link("outer", "inner"), link("inner", "outer"), binding("inner", "", "q"), binding("amq.fanout", "", "rest")]
    {
        f.ok(Request::Bind(spec));
    }
    f.crash();
    f.publish("outer", numbered("a.b", 1)).unwrap();
    f.publish("outer", numbered("b", 2)).unwrap();
    assert_eq!(f.publish("inner", numbered("", 3)), Err(ErrorKind::AccessRefused));
    assert_eq!([f.take_all("q"), f.take_all("rest")], [[1], [2]]);
    assert_eq!(f.admin(false, "route", &[("exchange", "outer"), ("key", "a.c")])["queues"].to_string(), r#"["q"]"#);
    f.ok(Request::Unbind(link("inner", "outer")));
    f.ok(deletion("q"));
    f.crash();
    assert_eq!((f.publish("outer", numbered("", 4)), f.metric("bindings")), (Err(ErrorKind::NotFound), 1));
}
