//! Tests of the connections that a shard keeps.

use super::shares::{OTHER, acme, two_tenants};
use crate::fixture::{TOPIC, TestBroker};
use crate::session::admission::UNUSED_AFTER;
use serde_json::json;
use std::time::Duration;
use tenancy::keys;
use wire::pulsar::CommandProducer;

fn open_producer(fixture: &mut TestBroker, conn: u64, topic: &str) {
    fixture.connect(conn);
    fixture.produce(conn, CommandProducer { topic: topic.to_owned(), ..CommandProducer::default() });
}

fn wait_until_unused(fixture: &mut TestBroker) {
    fixture.advance(UNUSED_AFTER + Duration::from_secs(1));
}

fn closed(fixture: &TestBroker) -> Vec<u64> {
    fixture.closed.keys().copied().collect()
}

/// acme has 19 of its 20 connections.
fn full_shard() -> TestBroker {
    let mut fixture = two_tenants();
    fixture.broker.core.options.connections_max = 20;
    (3..=20).for_each(|conn| open_producer(&mut fixture, conn, TOPIC));
    assert!(fixture.closed.is_empty());
    fixture
}

#[test]
fn i1_a_full_shard_closes_a_connection_of_the_largest_tenant() {
    let mut fixture = full_shard();
    open_producer(&mut fixture, 21, TOPIC);
    assert_eq!(closed(&fixture), [21], "the largest tenant displaces none of its own");
    assert!(fixture.closed[&21].contains("limit of 20 connections"));
    fixture.close(21);
    fixture.closed.clear();

    // The tenants end with the same number.
    for (conn, displaced) in (22..31).zip((12..=20).rev()) {
        open_producer(&mut fixture, conn, OTHER);
        assert_eq!(closed(&fixture), [displaced]);
        fixture.close(displaced);
        fixture.closed.clear();
    }
    open_producer(&mut fixture, 31, OTHER);
    assert_eq!(closed(&fixture), [31]);
}

#[test]
fn connections_beyond_the_limit_are_few_and_must_name_their_tenant_soon() {
    let mut fixture = full_shard();
    (21..=22).for_each(|conn| fixture.connect(conn));
    fixture.open(23);
    assert_eq!(closed(&fixture), [23]);
    fixture.close(23);
    fixture.closed.clear();
    wait_until_unused(&mut fixture);
    assert_eq!(closed(&fixture), [21, 22]);
}

#[test]
fn i2_clients_that_the_quota_has_refused_do_not_all_keep_their_connections() {
    let mut fixture = two_tenants();
    fixture.put(keys::tenant_key(&acme()), &json!({ "maxConnections": 1 }));
    for conn in 3..16 {
        open_producer(&mut fixture, conn, TOPIC);
        fixture.error_line(conn, &["tenant acme"]);
    }
    assert!(fixture.closed.is_empty());
    wait_until_unused(&mut fixture);
    assert_eq!(closed(&fixture), [3, 4, 5]);
    assert!(fixture.closed[&3].contains("maxConnections of 1"));
}

#[test]
fn i2_a_suspension_closes_the_connections_that_serve_no_other_tenant() {
    let mut fixture = two_tenants();
    open_producer(&mut fixture, 3, OTHER);
    fixture.produce(3, CommandProducer { producer_id: 2, ..CommandProducer::default() });
    fixture.put(keys::tenant_key(&acme()), &json!({ "suspended": true }));
    open_producer(&mut fixture, 4, TOPIC);
    wait_until_unused(&mut fixture);
    assert_eq!(closed(&fixture), [1, 4]);
    assert!(fixture.closed[&1].contains("tenant acme is suspended"));
}
