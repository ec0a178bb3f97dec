//! What a recreated topic keeps, and what it does not inherit from the deleted one.

use super::fixture::{Fixture, Order};
use super::topics::{TP, with_topic};
use crate::Method::{Delete, Get, Post, Put};
use base::TopicName;
use meta_api::{MetaRequest, MetaResponse};
use serde_json::json;
use tenancy::keys;

#[test]
fn grants_of_a_deleted_topic_do_not_return_with_its_name() {
    let mut fixture = with_topic();
    fixture.ok(Post, &format!("{TP}/permissions/guest"), r#"["consume"]"#);
    assert_eq!(fixture.get(&format!("{TP}/permissions"))["guest"], json!(["consume"]));
    fixture.ok(Delete, TP, "");
    fixture.ok(Put, TP, "");
    assert!(fixture.get(&format!("{TP}/permissions")).get("guest").is_none());
    assert_eq!(fixture.rejected(Delete, &format!("{TP}/permissions/guest"), "").0, 412);
}

#[test]
fn schemas_of_a_deleted_topic_do_not_return_with_its_name() {
    let mut fixture = with_topic();
    let schema = "/admin/v2/schemas/acme/orders/t/schema";
    let path = format!("{TP}/partitions");
    for (deletion, creation, body) in [(TP, path.as_str(), "2"), (path.as_str(), TP, "")] {
        fixture.ok(Post, schema, r#"{"type":"STRING","schema":""}"#);
        fixture.ok(Delete, deletion, "");
        assert_eq!(fixture.rejected(Get, schema, "").0, 404);
        fixture.ok(Put, creation, body);
        let number = r#"{"type":"INT64","schema":""}"#;
        assert_eq!(fixture.ok(Post, schema, number).json(), json!({"version": {"version": 0}}), "any other fits");
        fixture.ok(Delete, &format!("{schema}?force=true"), "");
    }
    fixture.ok(Delete, TP, "");
    fixture.ok(Put, &path, "2");
    fixture.ok(Post, schema, r#"{"type":"STRING","schema":""}"#);
    fixture.ok(Delete, &format!("{TP}-partition-1"), "");
    assert_eq!(fixture.get(schema)["type"], json!("STRING"), "the other partition still has it");
}

fn stored(fixture: &mut Fixture, key: &str) -> Option<bytes::Bytes> {
    let (response, _) = fixture.meta.apply(&MetaRequest::Get { key: key.to_owned() });
    let MetaResponse::Value(found) = response else { panic!("{response:?}") };
    found.map(|item| item.value)
}

/// Deletes a topic with so many schema versions. Before this node sees that, another one may register version 0 and recreate the
/// topic. Returns how many versions remain.
fn schemas_after_deletion(domain: &str, is_partitioned: bool, versions: u64, meanwhile: &[Rewrite]) -> usize {
    let topic = TopicName::parse(&format!("{domain}://acme/orders/t")).unwrap();
    let path = format!("/admin/v2/{domain}/acme/orders/t{}", if is_partitioned { "/partitions" } else { "" });
    let record_key = if is_partitioned { keys::partitioned_key(&topic) } else { keys::topic_key(&topic) };
    let version_key = |version| keys::schema_version_key(&topic, version);
    let mut fixture = Fixture::seeded();
    fixture.ok(Put, &path, if is_partitioned { "2" } else { "" });
    fixture.ok(Post, "/admin/v2/schemas/acme/orders/t/schema", r#"{"type":"STRING","schema":""}"#);
    let record = stored(&mut fixture, &record_key).unwrap();
    let schema = stored(&mut fixture, &version_key(0)).unwrap();
    (1..versions).for_each(|version| fixture.put(version_key(version), schema.clone()));

    fixture.order = Order::EventsHeld;
    fixture.committed.clear();
    let deletion = fixture.start(Delete, &path, "");
    assert_eq!((stored(&mut fixture, &record_key), fixture.response_to(deletion)), (None, None));
    let mut events = fixture.committed.clone();
    for rewrite in meanwhile {
        let (key, value) = match rewrite {
            Rewrite::Schema => (version_key(0), schema.clone()),
            Rewrite::Topic => (record_key.clone(), record.clone()),
        };
        let writes = vec![meta_api::Write::Put { key, value }];
        events.extend(fixture.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes }).1);
    }
    fixture.order = Order::ResponseFirst;
    fixture.apply_events(events);
    assert_eq!(fixture.response_to(deletion).map(|response| response.status), Some(204), "{path}");
    (0..versions).filter_map(|version| stored(&mut fixture, &version_key(version))).count()
}

enum Rewrite {
    Schema,
    Topic,
}

#[test]
fn a_deletion_spares_the_schemas_of_a_recreated_topic() {
    for (domain, is_partitioned) in [("persistent", false), ("persistent", true), ("non-persistent", false)] {
        let remaining =
            |versions, meanwhile: &[Rewrite]| schemas_after_deletion(domain, is_partitioned, versions, meanwhile);
        assert_eq!(remaining(2, &[Rewrite::Topic]), 0, "it inherits none");
        assert_eq!(remaining(2, &[Rewrite::Topic, Rewrite::Schema]), 1);
        assert_eq!(remaining(2, &[Rewrite::Schema]), 1, "a producer registers its schema first");
        assert_eq!(remaining(1_000, &[Rewrite::Topic]), 0, "the most that one transaction takes");
        assert_eq!(remaining(1_001, &[]), 0);
        assert_eq!(remaining(1_001, &[Rewrite::Topic]), 1_001, "its clients may already use them");
    }
}
