//! Tests of backup readers: only a super user's are exempt from the tenant's limits.

use crate::fixture::TestBroker;
use crate::fixture::clients::{earliest, named};
use api::request::BACKUP_READER;
use api::usage::{Amount, Meter, Usage};
use base::NamespaceName;
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::keys;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandLookupTopic, CommandSubscribe, KeyValue};

const MESSAGES: usize = 20;

fn set_limits(fixture: &mut TestBroker, mut tenant: Value, policies: &Value) {
    let namespace = NamespaceName::parse("acme/orders").unwrap();
    tenant["adminRoles"] = json!(["boss"]);
    fixture.put(keys::tenant_key(namespace.tenant()), &tenant);
    fixture.put(keys::namespace_key(&namespace), &json!({ "policies": policies }));
}

/// A topic with messages and one consumer of the tenant.
fn in_use() -> TestBroker {
    let mut fixture = TestBroker::with_auth();
    let conn = fixture.log_in("boss");
    fixture.subscribe(conn, earliest(1, SubType::Shared));
    fixture.produce(conn, named(2, "p"));
    (0..MESSAGES as u64).for_each(|number| fixture.publish(conn, number, "x"));
    fixture
}

fn backup_reader() -> CommandSubscribe {
    let metadata = vec![KeyValue { key: BACKUP_READER.to_owned(), value: "true".to_owned() }];
    let subscription = "backup".to_owned();
    CommandSubscribe { subscription, durable: Some(false), metadata, ..earliest(9, SubType::Exclusive) }
}

/// How many messages this role gets at once, on its fifth attempt.
fn read(fixture: &mut TestBroker, role: &str, command: &CommandSubscribe) -> usize {
    for _ in 0..4 {
        let earlier = fixture.log_in(role);
        fixture.subscribe(earlier, command.clone());
        fixture.close(earlier);
    }
    let conn = fixture.log_in(role);
    fixture.subscribe(conn, command.clone());
    fixture.flow(conn, 100);
    let got = fixture.lines(conn).iter().filter(|line| line.starts_with("message")).count();
    fixture.close(conn);
    got
}

#[test]
fn every_limit_of_a_tenant_binds_its_admin_and_none_a_super_user() {
    let rate = json!({ "dispatchThrottlingRateInMsg": 1, "ratePeriodInSecond": 60 });
    let once = json!({ "subscribeThrottlingRatePerConsumer": 1, "ratePeriodInSecond": 60 });
    let of_tenant = [
        json!({ "maxConsumers": 1 }),
        json!({ "maxConnections": 1 }),
        json!({ "connectionRate": 1 }),
        json!({ "maxSubscriptionsPerTopic": 1 }),
        json!({ "dispatchRate": rate }),
        json!({ "suspended": true }),
    ];
    let of_namespace = [
        json!({ "subscription_types_enabled": ["Shared"] }),
        json!({ "max_consumers_per_topic": 1 }),
        json!({ "namespaceDispatchRate": rate }),
        json!({ "topicDispatchRate": { "standalone": rate, "east": rate } }),
        json!({ "subscriptionDispatchRate": { "standalone": rate, "east": rate } }),
        json!({ "clusterSubscribeRate": { "standalone": once, "east": once } }),
    ];
    let all = of_tenant.map(|tenant| (tenant, json!({}))).into_iter();
    for (tenant, policies) in all.chain(of_namespace.map(|policies| (json!({}), policies))) {
        let mut fixture = in_use();
        set_limits(&mut fixture, tenant.clone(), &policies);
        assert!(read(&mut fixture, "boss", &backup_reader()) < MESSAGES, "{tenant} {policies}");
        assert_eq!(read(&mut fixture, "super", &backup_reader()), MESSAGES, "{tenant} {policies}");
    }
}

#[test]
fn only_a_marked_backup_reader_is_exempt() {
    let mut fixture = in_use();
    set_limits(&mut fixture, json!({ "maxConsumers": 1 }), &json!({}));
    for command in [
        CommandSubscribe { metadata: Vec::new(), ..backup_reader() },
        CommandSubscribe { durable: Some(true), ..backup_reader() },
        CommandSubscribe { sub_type: SubType::Shared as i32, ..backup_reader() },
    ] {
        assert_eq!(read(&mut fixture, "super", &command), 0);
    }
}

#[test]
fn a_backup_does_not_count_against_the_tenant_and_outlasts_its_suspension() {
    let mut fixture = in_use();
    let limits = json!({ "maxConsumers": 2, "maxSubscriptionsPerTopic": 2, "maxConnections": 2 });
    set_limits(&mut fixture, limits, &json!({ "max_consumers_per_topic": 2 }));
    let backup = fixture.log_in("super");
    let app = fixture.log_in("boss");
    fixture.subscribe(backup, backup_reader());
    assert_eq!(fixture.try_consume(app, 1, "second"), Ok(()));
    set_limits(&mut fixture, json!({ "suspended": true }), &json!({}));
    fixture.advance(Duration::from_secs(120));
    assert_eq!(fixture.handle_counts(), (0, 1));
}

#[test]
fn only_a_backup_of_a_super_user_is_not_billed() {
    for (role, billed) in [("super", 0), ("boss", MESSAGES as u64)] {
        let mut fixture = in_use();
        assert_eq!(read(&mut fixture, role, &backup_reader()), MESSAGES);
        fixture.advance(Duration::from_secs(5));
        let mut usage = Usage::default();
        fixture.meta.iter_prefix(keys::USAGE).for_each(|(_, record)| usage += Usage::decode(&record.value).unwrap());
        assert_eq!([usage[Meter::Out], usage[Meter::Egress]].map(|Amount(messages, _)| messages), [billed; 2]);
    }
}

#[test]
fn the_lookup_rate_of_a_tenant_does_not_bind_a_super_user() {
    let mut fixture = in_use();
    set_limits(&mut fixture, json!({ "lookupRate": 1 }), &json!({}));
    let conn = fixture.log_in("super");
    for request_id in 1..=5 {
        fixture.send_command(
            conn,
            CommandLookupTopic { topic: crate::fixture::TOPIC.to_owned(), request_id, ..Default::default() },
        );
    }
    assert_eq!(fixture.lines(conn).iter().filter(|line| line.contains("connect")).count(), 5);
}
