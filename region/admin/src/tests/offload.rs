//! Tests of offload policies and routes in a region with a store.

use super::fixture::{Fixture, options};
use crate::Method::{Get, Post, Put};
use base::NodeId;
use context::{BrokerOptions, OffloadOptions};
use membership::NodeRecord;
use serde_json::json;
use tenancy::keys;

const NS: &str = "/admin/v2/namespaces/acme/orders";
const TOPIC: &str = "/admin/v2/persistent/acme/orders/t";

fn with_store() -> BrokerOptions {
    let offload = OffloadOptions {
        driver: "aws-s3".to_owned(),
        bucket: "cold".to_owned(),
        prefix: String::new(),
        allowed: vec!["shared/{tenant}".to_owned()],
        threshold_bytes: None,
        threshold_age: None,
        deletion_lag: std::time::Duration::ZERO,
        early_percent: 0,
        flush_interval: std::time::Duration::from_millis(250),
        journal_age: std::time::Duration::from_secs(300),
        unclean_recovery: false,
    };
    BrokerOptions { offload: Some(offload), ..options() }
}

#[test]
fn a_policy_warns_only_of_what_has_no_effect() {
    let mut fixture = Fixture::with(with_store()).seed();
    for (policies, expected) in [
        (json!({ "managedLedgerOffloadDriver": "S3", "s3ManagedLedgerOffloadBucket": "shared/acme/a" }), None),
        (json!({ "s3ManagedLedgerOffloadCredentialId": "", "managedLedgerOffloadServiceEndpoint": "" }), None),
        (json!({ "managedLedgerOffloadBucket": "shared/other" }), Some("or name cold or shared/acme")),
        (json!({ "managedLedgerOffloadDriver": "azureblob" }), Some("the region's store has aws-s3")),
        (json!({ "s3ManagedLedgerOffloadServiceEndpoint": "http://localhost" }), Some("an endpoint, role or file")),
        (json!({ "s3ManagedLedgerOffloadCredentialSecret": "hidden" }), Some("are not stored")),
    ] {
        let response = fixture.ok(Post, &format!("{NS}/offloadPolicies"), &policies.to_string());
        match (&response.warnings()[..], expected) {
            ([], None) => (),
            ([text], Some(words)) if text.contains(words) && !text.contains("hidden") => (),
            (warnings, _) => panic!("{policies}: {warnings:?}"),
        }
        assert!(!fixture.ok(Get, NS, "").body.contains("hidden"));
    }
    assert_eq!(fixture.ok(Put, &format!("{NS}/offloadThreshold"), "5").warnings(), [""; 0]);
    fixture.ok(Post, &format!("{NS}/offloadPolicies"), r#"{"managedLedgerOffloadThresholdInBytes":-1}"#);
    assert!(fixture.ok(Put, &format!("{NS}/offloadThreshold"), "6").warnings()[0].contains("takes precedence"));
}

#[test]
fn applied_offload_policies_are_merged_field_by_field() {
    let mut fixture = Fixture::with(with_store()).seed();
    let topic = "/admin/v2/persistent/acme/orders/t";
    fixture.ok(Put, topic, "");
    fixture.ok(Put, &format!("{NS}/offloadThreshold"), "5");
    fixture.ok(Put, &format!("{NS}/offloadDeletionLagMs"), "6");
    fixture.ok(Post, &format!("{NS}/offloadPolicies"), r#"{"managedLedgerOffloadThresholdInSeconds":7}"#);
    fixture.ok(Post, &format!("{topic}/offloadPolicies"), r#"{"managedLedgerOffloadThresholdInBytes":8}"#);
    let expected = json!({
        "managedLedgerOffloadThresholdInBytes": 8,
        "managedLedgerOffloadThresholdInSeconds": 7,
        "managedLedgerOffloadDeletionLagInMillis": 6,
    });
    assert_eq!(fixture.ok(Get, &format!("{topic}/offloadPolicies?applied=true"), "").json(), expected);
}

#[test]
fn nothing_is_offloaded_until_every_node_knows_format_7() {
    let mut fixture = Fixture::with(BrokerOptions { incarnation: 1, shared: true, ..with_store() }).seed();
    for (format, warnings) in [(6, 1), (7, 0)] {
        let record = NodeRecord { newest_format: Some(format), ..NodeRecord::default() };
        fixture.put(keys::node_key(NodeId(2)), record.encode());
        let response = fixture.ok(Put, &format!("{NS}/offloadThreshold"), "0");
        assert_eq!(response.warnings().iter().filter(|text| text.contains("upgrade every node")).count(), warnings);
    }
}

#[test]
fn a_request_needs_a_message_id_and_one_partition() {
    let mut fixture = Fixture::with(with_store()).seed();
    let route = format!("{TOPIC}/offload");
    let id = r#"{"ledgerId":5,"entryId":0,"partitionIndex":-1}"#;
    fixture.ok(Put, TOPIC, "");
    assert_eq!(fixture.rejected(Put, &route, "").0, 400);
    assert_eq!(fixture.get(&route)["status"], "NOT_RUN");
    assert_eq!(fixture.ok(Put, &route, id).status, 204);
    let status = fixture.get(&route);
    assert_eq!((&status["status"], &status["pendingBytes"]), (&json!("SUCCESS"), &json!(0)));
    fixture.ok(Put, &format!("{TOPIC}s/partitions"), "2");
    assert_eq!(fixture.rejected(Put, &format!("{TOPIC}s/offload"), id).0, 404);
}

#[test]
fn the_class_object_needs_a_store_and_format_18_on_every_node() {
    let route = format!("{NS}/storageClass");
    let object = r#""object""#;
    let mut fixture = Fixture::seeded();
    assert!(fixture.rejected(Post, &route, object).1.contains("region east has none"));
    assert_eq!(fixture.rejected(Put, &format!("{NS}2"), r#"{"storageClass":"object"}"#).0, 412);
    let mut fixture = Fixture::with(BrokerOptions { incarnation: 1, shared: true, ..with_store() }).seed();
    fixture.put(
        keys::node_key(NodeId(1)),
        NodeRecord { incarnation: 1, newest_format: Some(18), ..NodeRecord::default() }.encode(),
    );
    fixture.put(keys::node_key(NodeId(2)), NodeRecord::default().encode());
    assert_eq!(fixture.ok(Post, &route, object).warnings(), [""; 0], "a joining node does not count");
    for (format, lacks_store, words) in [(17, false, "data format 18"), (18, true, "node 2 has none")] {
        let record = NodeRecord { incarnation: 1, newest_format: Some(format), lacks_store, ..NodeRecord::default() };
        fixture.put(keys::node_key(NodeId(2)), record.encode());
        assert!(fixture.rejected(Post, &route, object).1.contains(words));
        assert!(fixture.ok(Get, &route, "").warnings()[0].contains("stored on the disks"));
    }
}
