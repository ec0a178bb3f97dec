//! Tests of the tenants' memory accounts.

use super::shares::{OTHER, acme, two_tenants};
use crate::fixture::clients::earliest;
use crate::session::admission::CONNECTIONS_RESERVED;
use serde_json::json;
use tenancy::accounts::MemoryKind;
use tenancy::keys;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe, KeyValue};

#[test]
fn a_tenant_at_its_memory_quota_creates_nothing_and_still_consumes() {
    let mut fixture = two_tenants();
    fixture.subscribe(1, earliest(7, SubType::Shared));
    fixture.close(1);
    fixture.put(keys::tenant_key(&acme()), &json!({ "maxMemoryBytes": 1 }));
    fixture.connect(3);
    fixture.take_commands(3);
    let topic = format!("{}-new", crate::fixture::TOPIC);
    fixture.produce(3, CommandProducer { topic, ..CommandProducer::default() });
    fixture.error_line(3, &["tenant acme", "maxMemoryBytes"]);
    fixture.subscribe(3, CommandSubscribe { subscription: "new".to_owned(), ..earliest(8, SubType::Shared) });
    fixture.error_line(3, &["maxMemoryBytes"]);
    fixture.subscribe(3, earliest(9, SubType::Shared));
    fixture.flow(3, 1);
    assert_eq!(fixture.take_bodies(3).len(), 1);

    fixture.close(3);
    let report = fixture.broker.throttling(fixture.now, &acme()).unwrap();
    assert_eq!((report.throttles[0].limit, report.throttles[0].times), ("maxMemoryBytes", 2));
    assert_eq!((report.memory.kinds["clients"], report.memory.kinds["topics"]), (0, 8 << 10));
}

#[test]
fn at_the_memory_limit_only_the_tenant_without_memory_is_refused_clients() {
    let mut fixture = two_tenants();
    fixture.put(keys::tenant_key(&acme()), &json!({ "maxMemoryBytes": 1 }));
    let _clients = fixture.broker.core.accounts.of(&acme()).charge(MemoryKind::Clients, 1 << 30);
    fixture.broker.ingress.is_memory_exhausted = true;
    for conn in (3..).take(2 * CONNECTIONS_RESERVED) {
        fixture.connect(conn);
        fixture.produce(conn, CommandProducer { topic: OTHER.to_owned(), ..CommandProducer::default() });
    }
    assert!(fixture.closed.is_empty());
    fixture.produce(1, CommandProducer { producer_id: 2, ..CommandProducer::default() });
    fixture.error_line(1, &["maxMemoryBytes"]);
    // Before their login, connections are refused only if many have named no tenant.
    let last = 1_000 + CONNECTIONS_RESERVED as u64;
    (1_000..=last).for_each(|conn| fixture.open(conn));
    fixture.error_line(last, &["memory limit"]);
}

#[test]
fn the_metadata_of_producers_and_consumers_counts_until_they_close() {
    let mut fixture = two_tenants();
    let metadata: Vec<_> = (0..4_000).map(|key| KeyValue { key: key.to_string(), value: String::new() }).collect();
    fixture.produce(1, CommandProducer { producer_id: 2, metadata: metadata.clone(), ..CommandProducer::default() });
    fixture.subscribe(1, CommandSubscribe { metadata, ..earliest(7, SubType::Shared) });
    assert!(fixture.broker.throttling(fixture.now, &acme()).unwrap().memory.kinds["clients"] > 1_000_000);
    fixture.close(1);
    assert_eq!(fixture.broker.throttling(fixture.now, &acme()).unwrap().memory.kinds["clients"], 0);
}
