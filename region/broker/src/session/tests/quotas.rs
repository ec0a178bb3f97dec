//! A tenant's quotas, what is told of them, and its suspension.

use super::shares::{OTHER, acme, send_as, two_tenants};
use crate::admin_command::{AdminReply, TopicOp};
use crate::bed::clients::{earliest, named};
use crate::bed::{Bed, TOPIC};
use crate::limits::bites::BITES_MAX;
use crate::quotas::Throttling;
use base::{NodeId, TenantName};
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::{PublishRate, keys};
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandLookupTopic, CommandProducer};

const SECOND: Duration = Duration::from_secs(1);

fn limited(record: &Value) -> Bed {
    let mut bed = two_tenants();
    bed.put(keys::tenant_key(&acme()), record);
    bed
}

fn ten_a_second() -> Value {
    json!({ "publishThrottlingRateInMsg": 10 })
}

fn publish(bed: &mut Bed, conn: u64, count: u64) {
    (1..=count).for_each(|sequence| bed.publish(conn, sequence, "x"));
}

fn told(bed: &Bed) -> Throttling {
    bed.broker.throttling(bed.now, &acme()).unwrap()
}

#[test]
fn a_tenant_over_its_quota_does_not_slow_another_on_the_same_connection() {
    let mut bed = limited(&json!({ "publishRate": ten_a_second() }));
    bed.produce(1, CommandProducer { producer_id: 2, topic: OTHER.to_owned(), ..CommandProducer::default() });
    publish(&mut bed, 1, 100);
    bed.taken(1);
    send_as(&mut bed, 1, 2, 7);
    assert_eq!((bed.said(1), bed.paused.len()), (vec!["receipt 2:7 at 1".to_owned()], 0));
}

#[test]
fn a_tenants_rate_holds_for_two_nodes_together() {
    let mut beds = [(); 2].map(|()| limited(&json!({ "publishRate": { "publishThrottlingRateInMsg": 100 } })));
    beds.iter_mut().for_each(|bed| publish(bed, 1, 1_000));
    let mut sums = Vec::new();
    for _ in 0..12 {
        let said = beds.each_mut().map(|bed| {
            bed.pass(SECOND);
            bed.broker.take_use(bed.now)
        });
        for (bed, quotas) in beds.iter_mut().rev().zip(said) {
            bed.broker.handle_use(bed.now, NodeId(2), &quotas);
        }
        sums.push(beds.iter_mut().map(|bed| bed.said(1).len()).sum::<usize>());
    }
    assert!(sums[2..].iter().all(|sum| (98..=102).contains(sum)), "{sums:?}");
    assert!((98..=102).contains(&told(&beds[0]).quotas[0].used), "{:?}", told(&beds[0]));
}

#[test]
fn a_burst_passes_at_once_and_is_saved_up_again() {
    let mut bed = limited(&json!({ "publishRate": ten_a_second(), "publishBurstSeconds": 3 }));
    bed.pass(5 * SECOND);
    for _ in 0..2 {
        publish(&mut bed, 1, 50);
        assert_eq!(bed.said(1).len(), 31);
        bed.pass(SECOND);
        assert_eq!(bed.said(1).len(), 10);
        bed.pass(60 * SECOND);
        bed.taken(1);
    }
}

#[test]
fn each_producer_has_the_rate_of_producers_for_itself() {
    let mut bed = limited(&json!({ "producerPublishRate": ten_a_second() }));
    bed.connect(3);
    bed.produce(3, CommandProducer::default());
    bed.taken(3);
    [1, 3].into_iter().for_each(|conn| publish(&mut bed, conn, 50));
    bed.pass(2 * SECOND);
    assert_eq!([1, 3].map(|conn| bed.said(conn).len()), [21, 21]);
}

#[test]
fn no_policy_raises_a_limit_above_its_tenants() {
    let mut bed = limited(&json!({ "maxSubscriptionsPerTopic": 1 }));
    bed.set_policies(|policies| policies.max_subscriptions_per_topic = Some(0));
    bed.subscribe(1, earliest(7, SubType::Shared));
    bed.subscribe(
        2,
        wire::pulsar::CommandSubscribe { subscription: "more".to_owned(), ..earliest(8, SubType::Shared) },
    );
    assert_eq!(bed.said(1), ["success 7"]);
    assert!(bed.refusal(2, &[TOPIC, "limit of 1 subscriptions"]).starts_with("error 8"));
}

#[test]
fn lookups_over_the_rate_are_to_be_tried_again() {
    let mut bed = limited(&json!({ "lookupRate": 5 }));
    bed.pass(SECOND);
    let mut look_up = |topic: &str| {
        bed.say(1, CommandLookupTopic { topic: topic.to_owned(), request_id: 7, ..CommandLookupTopic::default() });
        bed.said(1).concat()
    };
    let answers: Vec<String> = (0..20).map(|_| look_up(TOPIC)).collect();
    assert_eq!(answers.iter().filter(|answer| answer.contains("MetadataError")).count(), 14, "{answers:?}");
    assert!(look_up(OTHER).contains("connect"));
    assert_eq!((told(&bed).throttles[0].limit, told(&bed).throttles[0].times), ("lookupRate", 14));
}

#[test]
fn the_limit_that_bites_is_told_with_its_owner_value_and_time_and_to_no_other_tenant() {
    let mut bed = limited(&json!({ "publishRate": { "publishThrottlingRateInMsg": 1_000 } }));
    let rate = PublishRate { publish_throttling_rate_in_msg: 10, ..PublishRate::default() };
    bed.set_policies(|policies| policies.namespace_publish_rate = Some(rate));
    let since = bed.now.wall_ms;
    publish(&mut bed, 1, 100);
    bed.pass(3 * SECOND);
    let Throttling { throttles, held_bytes, .. } = told(&bed);
    let [one] = &throttles[..] else { panic!("{throttles:?}") };
    assert_eq!(
        (one.limit, &*one.owner, &*one.value),
        ("namespacePublishRate", "namespace acme/orders", "10 messages/s")
    );
    assert!(one.active && one.since == since && one.longest_wait_ms == 100 && held_bytes > 0, "{one:?}");
    let other = bed.broker.throttling(bed.now, &TenantName::parse("globex").unwrap()).unwrap();
    assert!(other.throttles.is_empty() && other.held_bytes == 0, "quotas I1");
    bed.pass(60 * SECOND);
    assert!(!told(&bed).throttles[0].active);
    bed.pass(300 * SECOND);
    assert!(told(&bed).throttles.is_empty());
}

#[test]
fn a_dispatch_rate_bites_only_while_there_is_more_to_send() {
    let mut bed = limited(&json!({ "dispatchRate": { "dispatchThrottlingRateInMsg": 10 } }));
    bed.subscribe(2, earliest(7, SubType::Exclusive));
    bed.flow(2, 1_000);
    bed.pass(SECOND);
    assert!(told(&bed).throttles.is_empty(), "{:?}", told(&bed));
    publish(&mut bed, 1, 100);
    bed.pass(SECOND);
    assert_eq!((told(&bed).throttles[0].limit, &*told(&bed).throttles[0].owner), ("dispatchRate", "tenant acme"));
}

#[test]
fn few_bites_are_remembered_of_many_topics() {
    let mut bed = limited(&json!({ "producerPublishRate": ten_a_second() }));
    for producer_id in 2..50 {
        bed.produce(1, CommandProducer { producer_id, topic: format!("{TOPIC}{producer_id}"), ..Default::default() });
        (0..2).for_each(|sequence| send_as(&mut bed, 1, producer_id, sequence));
    }
    assert_eq!(told(&bed).throttles.len(), BITES_MAX);
}

#[test]
fn the_operator_is_warned_once_of_a_tenant_at_four_fifths_of_a_quota() {
    let mut bed = limited(&json!({ "maxProducers": 5 }));
    for (producer_id, warnings) in [(2, 0), (3, 0), (4, 1), (5, 1)] {
        bed.produce(1, CommandProducer { producer_id, ..CommandProducer::default() });
        bed.pass(2 * SECOND);
        assert_eq!(bed.alarms.len(), warnings);
    }
    assert!(bed.alarms[0].starts_with("tenant acme uses 4 of its 5 producers (maxProducers)"), "{:?}", bed.alarms);
}

#[test]
fn a_suspended_tenant_loses_its_clients_and_nothing_else() {
    let mut bed = two_tenants();
    bed.set_policies(|policies| policies.subscription_expiration_minutes = Some(1));
    bed.subscribe(1, earliest(7, SubType::Shared));
    bed.taken(1);
    bed.put(keys::tenant_key(&acme()), &json!({ "suspended": true }));
    bed.pass(600 * SECOND);
    let closed: Vec<String> = bed.said(1).into_iter().filter(|line| line.starts_with("close")).collect();
    assert_eq!(closed, ["close producer 1", "close consumer 1"]);
    bed.produce(1, named(8, "p"));
    assert_eq!(bed.refusal(1, &["tenant acme is suspended", "tenants resume acme"]), "error 8 AuthorizationError");
    bed.publish(2, 1, "goes on");
    assert_eq!(bed.said(2).len(), 1);
    let replies = bed.ask(TopicOp::Stats);
    assert!(matches!(&replies[..], [AdminReply::Stats(stats)] if stats.subscriptions["s"].backlog.msg_backlog == 1));
    bed.put(keys::tenant_key(&acme()), &json!({}));
    bed.produce(1, named(9, "p"));
    assert_eq!(bed.said(1), ["producer 9 p"]);
}
