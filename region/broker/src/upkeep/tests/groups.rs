//! Namespaces that have a resource group's rates together.

use super::{SECOND, bed, publish};
use crate::bed::Bed;
use crate::bed::clients::earliest;
use base::{NamespaceName, NodeId};
use serde_json::json;
use tenancy::keys;
use wire::pulsar::command_subscribe::SubType;
use wire::pulsar::{CommandProducer, CommandSubscribe};

fn attached(rate: &str) -> Bed {
    let mut bed = bed(|policies| policies.resource_group_name = Some("gold".to_owned()));
    bed.put(keys::resource_group_key("gold"), &json!({ rate: 10 }));
    bed
}

#[test]
fn two_namespaces_get_half_of_the_rate_each_and_all_they_want_when_it_is_lifted() {
    for (rate, conns) in [("publishRateInMsgs", [1, 3]), ("dispatchRateInMsgs", [2, 4])] {
        let (mut bed, topic) = (attached(rate), "persistent://acme/other/t".to_owned());
        let other = keys::namespace_key(&NamespaceName::parse("acme/other").unwrap());
        bed.put(other, &json!({ "policies": { "resource_group_name": "gold" } }));
        bed.connect(4);
        bed.produce(3, CommandProducer { topic: topic.clone(), ..CommandProducer::default() });
        bed.subscribe(4, CommandSubscribe { topic, ..earliest(7, SubType::Shared) });
        bed.flow(4, 1_000);
        bed.taken(conns[1]);
        publish(&mut bed, 50);
        (0..50).for_each(|sequence| bed.publish(3, sequence, "x"));
        bed.pass(4 * SECOND);
        let got = conns.map(|conn| bed.said(conn).len());
        assert!(got.iter().all(|got| (19..=21).contains(got)), "Pools I1: {rate} {got:?}");
        bed.put(keys::resource_group_key("gold"), &json!({}));
        bed.pass(SECOND);
        assert_eq!(conns.map(|conn| 50 - bed.said(conn).len()), got);
    }
}

#[test]
fn two_nodes_that_hear_of_each_other_get_half_of_the_rate_each() {
    for (rate, conn) in [("publishRateInMsgs", 1), ("dispatchRateInMsgs", 2)] {
        let mut beds = [attached(rate), attached(rate)];
        beds.iter_mut().for_each(|bed| publish(bed, 60));
        for second in 0..6 {
            let said = beds.each_mut().map(|bed| {
                bed.pass(SECOND);
                let got = bed.said(conn).len();
                assert!(second == 0 || (4..=6).contains(&got), "{rate}: {got} in second {second}");
                bed.broker.take_use(bed.now)
            });
            for (bed, quotas) in beds.iter_mut().rev().zip(said) {
                bed.broker.handle_use(bed.now, NodeId(2), &quotas);
            }
        }
    }
}
