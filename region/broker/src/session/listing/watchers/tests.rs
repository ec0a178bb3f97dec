//! Tests of watcher limits, clean-up and update rounds.

use super::*;
use base::RegionName;
use tenancy::{BrokerDefaults, keys};

const CONN: ConnId = ConnId(1);

fn directory(locals: &[&str]) -> Directory {
    let mut directory = Directory::new(RegionName::parse("east").unwrap(), BrokerDefaults::standalone());
    for local in locals {
        directory.apply(&keys::topic_key(&topic(local)), Some(b"{}"));
    }
    directory
}

fn topic(local: &str) -> TopicName {
    TopicName::parse(&format!("acme/orders/{local}")).unwrap()
}

fn watch(watchers: &mut Watchers, key: WatcherKey, text: &str, directory: &Directory) -> Result<usize, String> {
    let pattern = TopicPattern::parse(&format!("acme/orders/{text}")).unwrap();
    assert!(watchers.prepare(key, topic("a").namespace(), text, directory, &mut WorkMeter::default())?);
    let list = watchers.watch(key, topic("a").namespace(), (text, pattern), directory)?;
    Ok(list.names().len())
}

#[test]
fn nothing_is_left_of_watchers_that_are_gone() {
    let mut watchers = Watchers::default();
    let directory = directory(&["a", "b"]);
    for (key, text) in [((CONN, 1), "a"), ((CONN, 2), ".*"), ((ConnId(2), 1), ".*"), ((CONN, 1), "b")] {
        watch(&mut watchers, key, text, &directory).unwrap();
    }
    assert_eq!(
        watchers.patterns.held_by(topic("a").namespace().tenant()),
        2,
        "Watchers I1: a watcher that changed its pattern keeps no other"
    );
    watchers.close_all_of(CONN);
    assert_eq!(watchers.patterns.held_by(topic("a").namespace().tenant()), 1, "Watchers I1");
    watchers.close((ConnId(2), 1));
    assert!(watchers.namespaces.is_empty() && watchers.targets.is_empty(), "Watchers I1");
}

#[test]
fn limits_apply_per_connection_and_tenant_but_not_to_repeated_watches() {
    let mut watchers = Watchers::default();
    let directory = directory(&["a"]);
    for id in 0..1_000 {
        assert_eq!(watch(&mut watchers, (CONN, id), &format!("a|x{id}"), &directory), Ok(1));
    }
    assert!(watch(&mut watchers, (CONN, 1_000), "a", &directory).unwrap_err().contains("this connection"));
    assert!(watch(&mut watchers, (ConnId(2), 1), "a", &directory).unwrap_err().contains("this broker"));
    assert_eq!(watch(&mut watchers, (ConnId(2), 1), "a|x7", &directory), Ok(1), "others watch by it already");
    assert_eq!(watch(&mut watchers, (CONN, 999), "a|x999", &directory), Ok(1));
    let other = NamespaceName::parse("globex/events").unwrap();
    let pattern = "globex/events/.*";
    watchers.prepare((ConnId(3), 1), &other, pattern, &directory, &mut WorkMeter::default()).unwrap();
    let pattern = (pattern, TopicPattern::parse(pattern).unwrap());
    assert!(watchers.watch((ConnId(3), 1), &other, pattern, &directory).is_ok(), "another tenant has its own share");
}

#[test]
fn rounds_are_spaced_and_an_unwatched_namespace_schedules_none() {
    let mut watchers = Watchers::default();
    let mut directory = directory(&[]);
    let at = |ms: u64| Now { mono: Mono(ms * 1_000_000), wall_ms: ms };
    watchers.record_topic(at(500), &topic("a"));
    assert_eq!(watchers.next_deadline(), None);
    watch(&mut watchers, (CONN, 1), ".*", &directory).unwrap();
    for (ms, due, local) in [(500, 500, "a"), (501, 600, "b"), (800, 800, "c")] {
        directory.apply(&keys::topic_key(&topic(local)), Some(b"{}"));
        watchers.record_topic(at(ms), &topic(local));
        assert_eq!(watchers.next_deadline(), Some(at(due).mono), "Watchers I2");
        assert!(due == ms || watchers.begin_round(at(ms), &directory, &mut WorkMeter::default()).is_empty());
        assert_eq!(watchers.begin_round(at(due), &directory, &mut WorkMeter::default()).len(), 1);
        assert_eq!(watchers.catch_up((CONN, 1)).unwrap().0.new.len(), 1);
    }
}
