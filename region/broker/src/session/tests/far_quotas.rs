//! Quotas that nodes share, within a region and between regions.

use super::shares::{acme, two_tenants};
use crate::bed::{Bed, TOPIC};
use crate::io::{BrokerInput, RegionEvent};
use base::{NodeId, RegionName};
use serde_json::{Value, json};
use std::time::Duration;
use tenancy::keys;
use wire::pulsar::CommandProducer;

const SECOND: Duration = Duration::from_secs(1);
const OTHER_NODE: NodeId = NodeId(2);

fn west() -> RegionName {
    RegionName::parse("west").unwrap()
}

/// Each has one producer of acme, and takes the other for the region west.
fn pair(record: &Value) -> [Bed; 2] {
    [(); 2].map(|()| {
        let mut bed = two_tenants();
        bed.put(keys::tenant_key(&acme()), record);
        bed.hear(BrokerInput::Region(RegionEvent::Up { region: west() }));
        bed
    })
}

fn tell_node(from: &mut Bed, to: &mut Bed) {
    assert!(from.broker.use_due().is_some_and(|at| at <= from.now.mono));
    to.broker.handle_use(to.now, OTHER_NODE, &from.broker.take_use(from.now));
}

/// Answers how many frames went.
fn tell_region(from: &mut Bed, to: &mut Bed) -> usize {
    from.broker.take_use(from.now);
    from.hear(BrokerInput::MetaEvents(Vec::new()));
    let sent = std::mem::take(&mut from.sent);
    let heard = |(_, frame)| to.hear(BrokerInput::Region(RegionEvent::Frame { from: west(), frame }));
    sent.into_iter().map(heard).count()
}

fn gets_producer(bed: &mut Bed, producer_id: u64) -> bool {
    bed.produce(1, CommandProducer { producer_id, topic: TOPIC.to_owned(), ..CommandProducer::default() });
    bed.said(1).concat().starts_with("producer")
}

#[test]
fn producers_count_over_all_nodes_until_they_leave_or_their_node_is_lost_or_silent() {
    let ends: [fn(&mut Bed, &mut Bed); 3] = [
        |_, there| there.close(1),
        |here, _| here.broker.set_peer(here.now, OTHER_NODE, false),
        |here, _| {
            here.pass(3 * SECOND);
            here.broker.take_use(here.now);
        },
    ];
    for (index, end) in ends.into_iter().enumerate() {
        let [mut here, mut there] = pair(&json!({ "maxProducers": 3 }));
        tell_node(&mut there, &mut here);
        assert!(gets_producer(&mut here, 2));
        here.produce(1, CommandProducer { producer_id: 3, ..CommandProducer::default() });
        here.refusal(1, &["tenant acme has 3 producers open, its limit maxProducers is 3"]);
        end(&mut here, &mut there);
        if index == 0 {
            there.pass(Duration::from_millis(10));
            tell_node(&mut there, &mut here);
        }
        assert!(gets_producer(&mut here, 3), "Counts I1: {index}");
    }
}

#[test]
fn nothing_is_told_of_a_tenant_without_such_limits() {
    let [bed, _] = pair(&json!({}));
    assert_eq!(bed.broker.use_due(), None);
}

#[test]
fn a_rate_over_all_regions_holds_for_two_together_and_for_each_while_they_are_apart() {
    let rate = json!({ "publishThrottlingRateInMsg": 100 });
    let [mut east, mut west] =
        pair(&json!({ "publishRate": rate, "allowedClusters": ["east", "west"], "quotasOverAllRegions": true }));
    for bed in [&mut east, &mut west] {
        (1..=2_000).for_each(|sequence| bed.publish(1, sequence, "x"));
    }
    let mut sums = Vec::new();
    for second in 0..16 {
        [&mut east, &mut west].into_iter().for_each(|bed| bed.pass(SECOND));
        if second < 10 {
            tell_region(&mut east, &mut west);
            tell_region(&mut west, &mut east);
        } else {
            [&mut east, &mut west].into_iter().for_each(|bed| drop(bed.broker.take_use(bed.now)));
        }
        sums.push(east.said(1).len() + west.said(1).len());
    }
    assert!(sums[2..10].iter().all(|sum| (98..=102).contains(sum)), "{sums:?}");
    assert!(sums[14..].iter().all(|sum| (198..=202).contains(sum)), "{sums:?}");
}

#[test]
fn a_region_neither_tells_nor_counts_unless_its_own_record_says_so() {
    let record =
        |clusters: Value, all| json!({ "maxProducers": 2, "allowedClusters": clusters, "quotasOverAllRegions": all });
    let shared = record(json!(["east", "west"]), true);
    for (own, is_shared) in [
        (shared.clone(), true),
        (record(json!(["east", "west"]), false), false),
        (record(json!(["east"]), true), false),
    ] {
        let [mut here, mut there] = pair(&shared);
        here.put(keys::tenant_key(&acme()), &own);
        assert_eq!(tell_region(&mut there, &mut here), 1);
        assert_eq!(gets_producer(&mut here, 2), !is_shared, "{own}");
        assert_eq!(tell_region(&mut here, &mut there), usize::from(is_shared), "telling I1");
    }
}
