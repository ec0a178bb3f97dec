//! Tests of a tenant's quotas, their reporting, and its suspension.

use super::shares::{OTHER, acme, send_as, two_tenants};
use crate::fixture::clients::{earliest, named};
use crate::fixture::{TOPIC, TestBroker};
use api::admin_command::{AdminReply, TopicOp};
use api::throttling::Throttling;
use base::{NodeId, TenantName};
use context::limits::throttle_history::THROTTLE_EVENTS_MAX;
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::{PublishRate, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandLookupTopic, CommandProducer};

const SECOND: Duration = Duration::from_secs(1);

fn limited(record: &Value) -> TestBroker {
    let mut fixture = two_tenants();
    fixture.put(keys::tenant_key(&acme()), record);
    fixture
}

fn ten_a_second() -> Value {
    json!({ "publishThrottlingRateInMsg": 10 })
}

fn publish(fixture: &mut TestBroker, conn: u64, count: u64) {
    (1..=count).for_each(|sequence| fixture.publish(conn, sequence, "x"));
}

fn throttling(fixture: &TestBroker) -> Throttling {
    fixture.broker.throttling(fixture.now, &acme()).unwrap()
}

#[test]
fn a_tenant_over_its_quota_does_not_slow_another_on_the_same_connection() {
    let mut fixture = limited(&json!({ "publishRate": ten_a_second() }));
    fixture.produce(1, CommandProducer { producer_id: 2, topic: OTHER.to_owned(), ..CommandProducer::default() });
    publish(&mut fixture, 1, 100);
    fixture.take_commands(1);
    send_as(&mut fixture, 1, 2, 7);
    assert_eq!((fixture.lines(1), fixture.paused.len()), (vec!["receipt 2:7 at 1".to_owned()], 0));
}

#[test]
fn a_tenants_rate_holds_for_two_nodes_together() {
    let mut beds = [(); 2].map(|()| limited(&json!({ "publishRate": { "publishThrottlingRateInMsg": 100 } })));
    beds.iter_mut().for_each(|fixture| publish(fixture, 1, 1_000));
    let mut sums = Vec::new();
    for _ in 0..12 {
        let reports = beds.each_mut().map(|fixture| {
            fixture.advance(SECOND);
            fixture.broker.take_usage_report(fixture.now)
        });
        for (fixture, quotas) in beds.iter_mut().rev().zip(reports) {
            fixture.broker.handle_usage_report(fixture.now, NodeId(2), &quotas);
        }
        sums.push(beds.iter_mut().map(|fixture| fixture.lines(1).len()).sum::<usize>());
    }
    assert!(sums[2..].iter().all(|sum| (98..=102).contains(sum)), "{sums:?}");
    assert!((98..=102).contains(&throttling(&beds[0]).quotas[0].used), "{:?}", throttling(&beds[0]));
}

#[test]
fn a_namespaces_rate_is_shared_by_the_shards_of_a_node_but_not_by_nodes() {
    for (other, rate) in [(NodeId(1).shard(1), 100), (NodeId(2), 200)] {
        let mut shards = [(); 2].map(|()| {
            let mut fixture = two_tenants();
            fixture.broker.limits.pools.is_sharded = true;
            let limit = serde_json::from_value(json!({ "publishThrottlingRateInMsg": 100 })).unwrap();
            fixture.set_policies(|policies| policies.namespace_publish_rate = limit);
            publish(&mut fixture, 1, 1_000);
            fixture
        });
        let mut sums = Vec::new();
        for _ in 0..6 {
            let reports = shards.each_mut().map(|fixture| {
                fixture.advance(SECOND);
                fixture.broker.take_usage_report(fixture.now)
            });
            for (fixture, quotas) in shards.iter_mut().rev().zip(reports) {
                fixture.broker.handle_usage_report(fixture.now, other, &quotas);
            }
            sums.push(shards.iter_mut().map(|fixture| fixture.lines(1).len()).sum::<usize>());
        }
        assert!(sums[2..].iter().all(|sum| sum.abs_diff(rate) <= 2), "{other}: {sums:?}");
    }
}

#[test]
fn a_burst_passes_at_once_and_is_saved_up_again() {
    let mut fixture = limited(&json!({ "publishRate": ten_a_second(), "publishBurstSeconds": 3 }));
    fixture.advance(5 * SECOND);
    for _ in 0..2 {
        publish(&mut fixture, 1, 50);
        assert_eq!(fixture.lines(1).len(), 31);
        fixture.advance(SECOND);
        assert_eq!(fixture.lines(1).len(), 10);
        fixture.advance(60 * SECOND);
        fixture.take_commands(1);
    }
}

#[test]
fn each_producer_has_the_rate_of_producers_for_itself() {
    let mut fixture = limited(&json!({ "producerPublishRate": ten_a_second() }));
    fixture.connect(3);
    fixture.produce(3, CommandProducer::default());
    fixture.take_commands(3);
    [1, 3].into_iter().for_each(|conn| publish(&mut fixture, conn, 50));
    fixture.advance(2 * SECOND);
    assert_eq!([1, 3].map(|conn| fixture.lines(conn).len()), [21, 21]);
}

#[test]
fn no_policy_raises_a_limit_above_its_tenants() {
    let mut fixture = limited(&json!({ "maxSubscriptionsPerTopic": 1 }));
    fixture.set_policies(|policies| policies.max_subscriptions_per_topic = Some(0));
    fixture.subscribe(1, earliest(7, SubType::Shared));
    fixture.subscribe(
        2,
        wire::pulsar::CommandSubscribe { subscription: "more".to_owned(), ..earliest(8, SubType::Shared) },
    );
    assert_eq!(fixture.lines(1), ["success 7"]);
    assert!(fixture.error_line(2, &[TOPIC, "limit of 1 subscriptions"]).starts_with("error 8"));
}

#[test]
fn lookups_over_the_rate_are_to_be_tried_again() {
    let mut fixture = limited(&json!({ "lookupRate": 5 }));
    fixture.advance(SECOND);
    let mut look_up = |topic: &str| {
        fixture.send_command(
            1,
            CommandLookupTopic { topic: topic.to_owned(), request_id: 7, ..CommandLookupTopic::default() },
        );
        fixture.lines(1).concat()
    };
    let responses: Vec<String> = (0..20).map(|_| look_up(TOPIC)).collect();
    assert_eq!(responses.iter().filter(|answer| answer.contains("MetadataError")).count(), 14, "{responses:?}");
    assert!(look_up(OTHER).contains("connect"));
    assert_eq!((throttling(&fixture).throttles[0].limit, throttling(&fixture).throttles[0].times), ("lookupRate", 14));
}

#[test]
fn a_throttle_is_reported_with_owner_value_and_time_only_to_its_tenant() {
    let mut fixture = limited(&json!({ "publishRate": { "publishThrottlingRateInMsg": 1_000 } }));
    let rate = PublishRate { publish_throttling_rate_in_msg: 10, ..PublishRate::default() };
    fixture.set_policies(|policies| policies.namespace_publish_rate = Some(rate));
    let since = fixture.now.wall_ms;
    publish(&mut fixture, 1, 100);
    fixture.advance(3 * SECOND);
    let Throttling { throttles, held_bytes, .. } = throttling(&fixture);
    let [one] = &throttles[..] else { panic!("{throttles:?}") };
    assert_eq!(
        (one.limit, &*one.owner, &*one.value),
        ("namespacePublishRate", "namespace acme/orders", "10 messages/s")
    );
    assert!(one.active && one.since == since && one.longest_wait_ms == 100 && held_bytes > 0, "{one:?}");
    let other = fixture.broker.throttling(fixture.now, &TenantName::parse("globex").unwrap()).unwrap();
    assert!(other.throttles.is_empty() && other.held_bytes == 0, "quotas I1");
    fixture.advance(60 * SECOND);
    assert!(!throttling(&fixture).throttles[0].active);
    fixture.advance(300 * SECOND);
    assert!(throttling(&fixture).throttles.is_empty());
}

#[test]
fn a_dispatch_rate_throttles_only_while_there_is_more_to_send() {
    let mut fixture = limited(&json!({ "dispatchRate": { "dispatchThrottlingRateInMsg": 10 } }));
    fixture.subscribe(2, earliest(7, SubType::Exclusive));
    fixture.flow(2, 1_000);
    fixture.advance(SECOND);
    assert!(throttling(&fixture).throttles.is_empty(), "{:?}", throttling(&fixture));
    publish(&mut fixture, 1, 100);
    fixture.advance(SECOND);
    assert_eq!(
        (throttling(&fixture).throttles[0].limit, &*throttling(&fixture).throttles[0].owner),
        ("dispatchRate", "tenant acme")
    );
}

#[test]
fn an_exhausted_maximum_is_reported_as_a_throttle() {
    let mut fixture = limited(&json!({ "maxProducers": 2, "maxConsumers": 2 }));
    assert!(throttling(&fixture).throttles.is_empty());
    fixture.produce(1, CommandProducer { producer_id: 2, ..CommandProducer::default() });
    let [throttle] = &throttling(&fixture).throttles[..] else { panic!() };
    assert_eq!((throttle.limit, throttle.active), ("maxProducers", true));
    assert!(throttle.remedy.ends_with("--quota producers=N"), "{}", throttle.remedy);
}

#[test]
fn the_throttle_history_is_bounded() {
    let mut fixture = limited(&json!({ "producerPublishRate": ten_a_second() }));
    for producer_id in 2..50 {
        fixture
            .produce(1, CommandProducer { producer_id, topic: format!("{TOPIC}{producer_id}"), ..Default::default() });
        (0..2).for_each(|sequence| send_as(&mut fixture, 1, producer_id, sequence));
    }
    assert_eq!(throttling(&fixture).throttles.len(), THROTTLE_EVENTS_MAX);
}

#[test]
fn the_operator_is_warned_once_of_a_tenant_at_four_fifths_of_a_quota() {
    let mut fixture = limited(&json!({ "maxProducers": 5 }));
    for (producer_id, warnings) in [(2, 0), (3, 0), (4, 1), (5, 1)] {
        fixture.produce(1, CommandProducer { producer_id, ..CommandProducer::default() });
        fixture.advance(2 * SECOND);
        assert_eq!(fixture.alarms.len(), warnings);
    }
    assert!(
        fixture.alarms[0].starts_with("tenant acme uses 4 of its 5 producers (maxProducers)"),
        "{:?}",
        fixture.alarms
    );
}

#[test]
fn a_suspended_tenant_loses_its_clients_and_nothing_else() {
    let mut fixture = two_tenants();
    fixture.set_policies(|policies| policies.subscription_expiration_minutes = Some(1));
    fixture.subscribe(1, earliest(7, SubType::Shared));
    fixture.take_commands(1);
    fixture.put(keys::tenant_key(&acme()), &json!({ "suspended": true }));
    fixture.advance(600 * SECOND);
    let closed: Vec<String> = fixture.lines(1).into_iter().filter(|line| line.starts_with("close")).collect();
    assert_eq!(closed, ["close producer 1", "close consumer 1"]);
    assert!(fixture.closed[&1].contains("tenants resume acme"));
    fixture.close(1);
    fixture.connect(1);
    fixture.produce(1, named(8, "p"));
    assert_eq!(
        fixture.error_line(1, &["tenant acme is suspended", "tenants resume acme"]),
        "error 8 AuthorizationError"
    );
    fixture.publish(2, 1, "goes on");
    assert_eq!(fixture.lines(2).len(), 1);
    let replies = fixture.topic_op(TopicOp::Stats);
    assert!(matches!(&replies[..], [AdminReply::Stats(stats)] if stats.subscriptions["s"].backlog.msg_backlog == 1));
    fixture.put(keys::tenant_key(&acme()), &json!({}));
    fixture.produce(1, named(9, "p"));
    assert_eq!(fixture.lines(1), ["producer 9 p"]);
}
