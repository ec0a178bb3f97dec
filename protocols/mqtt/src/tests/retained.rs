//! The search for the retained messages of a filter, and its continuation after a restart.

use super::fixture::{Broker, NONE, bytes, persistent, retained, subscription};
use crate::limits::Budget;
use crate::mapping::Publication;
use crate::retained::{Provenance, Retained};
use crate::topic;
use base::Rng;
use mqtt_proto::v5::{self, Packet};
use service::testing::MemoryEnv;
use std::collections::BTreeSet;

/// An empty payload deletes.
fn set(store: &mut Retained, name: &str, payload: &'static str, env: &mut MemoryEnv) {
    let topic = name.to_owned();
    let properties = Default::default();
    let payload = payload.into();
    store.set(
        0,
        &Publication { expires_at_ms: None, qos: 1, retain: true, topic, properties, payload },
        Provenance::default(),
        env,
    );
}

/// The names that match, and the steps of the search.
fn search(store: &Retained, filter: &str, env: &MemoryEnv) -> (Vec<String>, usize) {
    let mut cursor = store.cursor(1);
    let mut names = Vec::new();
    let mut steps = 0;
    while !cursor.is_done {
        let mut budget = Budget::slice();
        names.extend(store.next(filter, None, &mut cursor, &mut budget, env).map(|(_, found)| found.topic));
        steps += budget.spent();
    }
    (names, steps)
}

#[test]
fn a_search_takes_the_same_steps_with_500_and_5_000_devices() {
    let cases = [
        ("+/device7/config", 1),
        ("+/device7/#", 1),
        ("+/+/alarm", 3),
        ("site7/+/alarm", 1),
        ("+/+/+/alarm/#", 0),
        ("site7/+", 1),
        ("+/+", 1),
        ("+", 0),
        ("site7/device7/#", 1),
        ("site7/device7/config", 1),
        ("other/+/config", 0),
    ];
    let steps = [500, 5000].map(|devices| {
        let mut store = Retained::default();
        let mut env = Broker::new().host.env;
        for number in 0..devices {
            set(&mut store, &format!("site{}/device{number}/config", number % 10), "x", &mut env);
            set(&mut store, &format!("$site/{number}"), "x", &mut env);
        }
        for name in ["site1/a/alarm", "site7/b/alarm", "site9/c/alarm", "site7/state"] {
            set(&mut store, name, "x", &mut env);
        }
        cases.map(|(filter, matches)| {
            let (names, steps) = search(&store, filter, &env);
            assert!(names.len() == matches && steps <= 8 * (matches + 1), "{filter}: {names:?} in {steps} steps");
            steps
        })
    });
    assert_eq!(steps[0], steps[1]);
}

fn random_path(levels: &[&str], rng: &mut Rng) -> String {
    let mut path: Vec<&str> = (0..rng.range(1, 5)).map(|_| *rng.pick(levels).unwrap()).collect();
    if rng.one_in(8) {
        path.splice(1..1, ["a"; 15]);
    }
    path.join("/")
}

#[test]
fn a_search_finds_exactly_the_names_that_its_filter_covers() {
    for seed in 0..20 {
        let mut store = Retained::default();
        let mut env = Broker::new().host.env;
        let mut rng = Rng::new(seed);
        let mut names = BTreeSet::new();
        for _ in 0..400 {
            let name = random_path(&["a", "a!", "b", "", "$a", "%"], &mut rng);
            let deletes = rng.one_in(3);
            if topic::is_name(&name) {
                set(&mut store, &name, if deletes { "" } else { "x" }, &mut env);
                _ = if deletes { names.remove(&name) } else { names.insert(name) };
            }
        }
        for _ in 0..100 {
            let filter = random_path(&["a", "b", "", "$a", "+", "+"], &mut rng) + if rng.one_in(3) { "/#" } else { "" };
            let expected: Vec<_> = names.iter().filter(|name| topic::covers(&filter, name)).cloned().collect();
            assert_eq!(search(&store, &filter, &env).0, expected, "seed {seed}: {filter}");
        }
    }
}

#[test]
fn a_persistent_session_gets_each_retained_message_once_through_restarts() {
    let mut broker = Broker::new();
    let names: Vec<String> = (0..8).map(|number| format!("{number}/config")).collect();
    let mut connect = persistent("a");
    connect.properties.receive_max = Some(1);
    let mut client = broker.connect(connect.clone());
    names
        .iter()
        .for_each(|name| broker.produce(name, "old", &[("meridian.mqtt.retain", "true"), ("meridian.mqtt.qos", "2")]));
    assert_eq!(broker.request(client, subscription("+/config", 2)), 2);
    broker.publish(retained("9/config", "live"));
    for name in &names {
        broker.host.crash();
        client = broker.connect(connect.clone());
        let Packet::Publish(got) = broker.next(client) else { panic!("no message") };
        assert_eq!((&*got.topic_name, got.retain), (name.as_str(), true));
        let id = got.qos_pid.pid().unwrap();
        broker.host.send(client, &bytes(v5::Pubrec::new_success(id)));
        assert!(matches!(broker.next(client), Packet::Pubrel(_)));
        broker.host.send(client, &bytes(v5::Pubcomp::new_success(id)));
        broker.elapse(1);
    }
    assert_eq!(broker.payloads(client), ["live"]);
    broker.elapse(1);
    broker.host.crash();
    let client = broker.connect(connect);
    assert_eq!(broker.payloads(client), NONE);
    assert!(!broker.rows().contains('n'));
}
