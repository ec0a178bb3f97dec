//! The cost of Confluent's schema registry API, and the state that a node keeps between its requests.

use super::fixture::Fixture;
use crate::Method::{Delete, Get, Post};
use base::{Domain, NamespaceName, TopicName};
use context::schema;
use serde_json::json;
use tenancy::keys;
use wire::pulsar::Schema;

const ROOT: &str = "/schema-registry/namespaces/acme/orders";

fn namespace() -> NamespaceName {
    NamespaceName::parse("acme/orders").unwrap()
}

fn body(number: usize) -> String {
    let fields = json!([{ "name": format!("f{number}"), "type": "int", "default": 0 }]);
    json!({ "schema": json!({ "type": "record", "name": "R", "fields": fields }).to_string() }).to_string()
}

/// The work of registering, reading and deleting schemas, each given by its subject and its number.
fn work(count: usize, place: fn(usize) -> (usize, usize)) -> u64 {
    let mut fixture = Fixture::seeded();
    let mut versions = Vec::new();
    for (subject, number) in (0..count).map(place) {
        let path = format!("{ROOT}/subjects/t{subject}-value");
        let registered = fixture.ok(Post, &format!("{path}/versions"), &body(number)).json();
        versions.push((format!("{path}/versions/{}", registered["version"]), path, number, registered));
    }
    for (version, path, number, registered) in &versions {
        assert_eq!(fixture.ok(Post, path, &body(*number)).json(), *registered);
        assert_eq!(fixture.get(version), *registered);
        assert_eq!(fixture.get(&format!("{ROOT}/schemas/ids/{}", registered["id"]))["schema"], registered["schema"]);
        fixture.get(&format!("{path}/versions/latest"));
    }
    // Deletions now erase records.
    fixture.now.wall_ms += 60_000;
    for (version, ..) in &versions {
        fixture.ok(Delete, version, "");
        fixture.ok(Delete, &format!("{version}?permanent=true"), "");
    }
    fixture.api.registry_work(&namespace()).unwrap()
}

#[test]
fn ten_times_as_many_schemas_take_ten_times_the_work() {
    type Shape<T> = fn(usize) -> T;
    let shapes: [(&str, Shape<_>); 3] =
        [("subjects", |index| (index, index)), ("versions", |index| (0, index)), ("one schema", |index| (index, 0))];
    for (shape, place) in shapes {
        let [few, many] = [20, 200].map(|count| work(count, place));
        assert!(few >= 20 && many <= 11 * few, "{shape}: {few} and {many}");
    }
}

#[test]
fn a_node_notices_records_that_arrive_late_are_replaced_or_disappear() {
    let mut fixture = Fixture::seeded();
    let log = TopicName::new(Domain::Persistent, namespace(), TopicName::SCHEMA_REGISTRY).unwrap();
    for subject in ["a", "b", "c"] {
        fixture.ok(Post, &format!("{ROOT}/subjects/{subject}/versions"), &body(0));
    }
    let stored = fixture.broker.core().schemas.versions(&log).unwrap().values();
    let records: Vec<(String, Schema)> =
        stored.map(|stored| (keys::schema_version_key(&log, stored.version), stored.schema.clone())).collect();
    let [(first, a), (second, b), _] = &records[..] else { panic!("three records") };
    let changes =
        [(first, None, "b c"), (first, Some(a), "a b c"), (second, Some(a), "a c"), (first, Some(b), "a b c")];
    fixture.ok(Get, &format!("{ROOT}/subjects"), "");
    for (key, record, expected) in changes {
        match record {
            Some(record) => fixture.put(key.clone(), schema::encode(record, 0)),
            None => fixture.delete(key.clone()),
        }
        assert_eq!(fixture.get(&format!("{ROOT}/subjects")), json!(expected.split(' ').collect::<Vec<_>>()));
    }
}
