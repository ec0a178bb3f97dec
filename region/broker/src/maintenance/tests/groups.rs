//! Tests of namespaces that share a resource group's rates.

use super::{SECOND, fixture, publish};
use crate::fixture::TestBroker;
use crate::fixture::clients::earliest;
use base::{NamespaceName, NodeId};
use serde_json::json;
use tenancy::keys;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe};

fn attached(rate: &str) -> TestBroker {
    let mut broker = fixture(|policies| policies.resource_group_name = Some("gold".to_owned()));
    broker.put(keys::resource_group_key("gold"), &json!({ rate: 10 }));
    broker
}

#[test]
fn two_namespaces_get_half_of_the_rate_each_and_all_they_want_when_it_is_lifted() {
    for (rate, conns) in [("publishRateInMsgs", [1, 3]), ("dispatchRateInMsgs", [2, 4])] {
        let mut broker = attached(rate);
        let topic = "persistent://acme/other/t".to_owned();
        let other = keys::namespace_key(&NamespaceName::parse("acme/other").unwrap());
        broker.put(other, &json!({ "policies": { "resource_group_name": "gold" } }));
        broker.connect(4);
        broker.produce(3, CommandProducer { topic: topic.clone(), ..CommandProducer::default() });
        broker.subscribe(4, CommandSubscribe { topic, ..earliest(7, SubType::Shared) });
        broker.flow(4, 1_000);
        broker.take_commands(conns[1]);
        publish(&mut broker, 50);
        (0..50).for_each(|sequence| broker.publish(3, sequence, "x"));
        broker.advance(4 * SECOND);
        let got = conns.map(|conn| broker.lines(conn).len());
        assert!(got.iter().all(|got| (19..=21).contains(got)), "Pools I1: {rate} {got:?}");
        broker.put(keys::resource_group_key("gold"), &json!({}));
        broker.advance(SECOND);
        assert_eq!(conns.map(|conn| 50 - broker.lines(conn).len()), got);
    }
}

#[test]
fn two_nodes_that_exchange_usage_get_half_of_the_rate_each() {
    for (rate, conn) in [("publishRateInMsgs", 1), ("dispatchRateInMsgs", 2)] {
        let mut beds = [attached(rate), attached(rate)];
        beds.iter_mut().for_each(|broker| publish(broker, 60));
        for second in 0..6 {
            let said = beds.each_mut().map(|broker| {
                broker.advance(SECOND);
                let got = broker.lines(conn).len();
                assert!(second == 0 || (4..=6).contains(&got), "{rate}: {got} in second {second}");
                broker.broker.take_usage_report(broker.now)
            });
            for (broker, quotas) in beds.iter_mut().rev().zip(said) {
                broker.broker.handle_usage_report(broker.now, NodeId(2), &quotas);
            }
        }
    }
}
