//! Quotas that nodes share, within a region and between regions.

use super::shares::{acme, two_tenants};
use crate::fixture::{TOPIC, TestBroker};
use api::io::{BrokerInput, RegionEvent};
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

/// Two brokers with one producer of acme each; each sees the other as region west.
fn pair(record: &Value) -> [TestBroker; 2] {
    [(); 2].map(|()| {
        let mut fixture = two_tenants();
        fixture.put(keys::tenant_key(&acme()), record);
        fixture.handle(BrokerInput::Region(RegionEvent::Up { region: west() }));
        fixture
    })
}

fn report_to_node(from: &mut TestBroker, to: &mut TestBroker) {
    assert!(from.broker.usage_report_due().is_some_and(|at| at <= from.now.mono));
    to.broker.handle_usage_report(to.now, OTHER_NODE, &from.broker.take_usage_report(from.now));
}

/// Returns the number of frames sent.
fn report_to_region(from: &mut TestBroker, to: &mut TestBroker) -> usize {
    from.broker.take_usage_report(from.now);
    from.handle(BrokerInput::MetaEvents(Vec::new()));
    let sent = std::mem::take(&mut from.sent);
    let deliver = |(_, frame)| to.handle(BrokerInput::Region(RegionEvent::Frame { from: west(), frame }));
    sent.into_iter().map(deliver).count()
}

fn gets_producer(fixture: &mut TestBroker, producer_id: u64) -> bool {
    fixture.produce(1, CommandProducer { producer_id, topic: TOPIC.to_owned(), ..CommandProducer::default() });
    fixture.lines(1).concat().starts_with("producer")
}

#[test]
fn producers_count_over_all_nodes_until_they_leave_or_their_node_is_lost_or_silent() {
    let ends: [fn(&mut TestBroker, &mut TestBroker); 3] = [
        |_, there| there.close(1),
        |here, _| here.broker.set_peer(here.now, OTHER_NODE, false),
        |here, _| {
            here.advance(3 * SECOND);
            here.broker.take_usage_report(here.now);
        },
    ];
    for (index, end) in ends.into_iter().enumerate() {
        let [mut here, mut there] = pair(&json!({ "maxProducers": 3 }));
        report_to_node(&mut there, &mut here);
        assert!(gets_producer(&mut here, 2));
        here.produce(1, CommandProducer { producer_id: 3, ..CommandProducer::default() });
        here.error_line(1, &["tenant acme has 3 producers open, its limit maxProducers is 3"]);
        end(&mut here, &mut there);
        if index == 0 {
            there.advance(Duration::from_millis(10));
            report_to_node(&mut there, &mut here);
        }
        assert!(gets_producer(&mut here, 3), "RemoteCounts I1: {index}");
    }
}

#[test]
fn nothing_is_reported_for_a_tenant_without_limits() {
    let [fixture, _] = pair(&json!({}));
    assert_eq!(fixture.broker.usage_report_due(), None);
}

#[test]
fn a_global_rate_is_shared_by_two_regions_and_applies_to_each_while_partitioned() {
    let rate = json!({ "publishThrottlingRateInMsg": 100 });
    let [mut east, mut west] =
        pair(&json!({ "publishRate": rate, "allowedClusters": ["east", "west"], "quotasOverAllRegions": true }));
    for fixture in [&mut east, &mut west] {
        (1..=2_000).for_each(|sequence| fixture.publish(1, sequence, "x"));
    }
    let mut sums = Vec::new();
    for second in 0..16 {
        [&mut east, &mut west].into_iter().for_each(|fixture| fixture.advance(SECOND));
        if second < 10 {
            report_to_region(&mut east, &mut west);
            report_to_region(&mut west, &mut east);
        } else {
            [&mut east, &mut west].into_iter().for_each(|fixture| drop(fixture.broker.take_usage_report(fixture.now)));
        }
        sums.push(east.lines(1).len() + west.lines(1).len());
    }
    assert!(sums[2..10].iter().all(|sum| (98..=102).contains(sum)), "{sums:?}");
    assert!(sums[14..].iter().all(|sum| (198..=202).contains(sum)), "{sums:?}");
}

#[test]
fn a_region_neither_reports_nor_counts_unless_its_own_record_opts_in() {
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
        assert_eq!(report_to_region(&mut there, &mut here), 1);
        assert_eq!(gets_producer(&mut here, 2), !is_shared, "{own}");
        assert_eq!(report_to_region(&mut here, &mut there), usize::from(is_shared), "reporting I1");
    }
}
