//! A tenant's own metrics: their scope, their limits, and several nodes.

use super::fixture::Fixture;
use super::multi_node::TestCluster;
use crate::Method::{Get, Post, Put};
use std::time::Duration;

const METRICS: &str = "/admin/v2/tenants/acme/metrics";

fn count(page: &str, start: &str) -> usize {
    page.lines().filter(|line| line.starts_with(start)).count()
}

#[test]
fn a_large_tenant_is_folded_and_sees_no_other() {
    let mut fixture = Fixture::seeded();
    let mut created = 0;
    fixture.ok(Put, "/admin/v2/persistent/globex/events/t", "");
    // One page, several pages, and more topics than are found by name.
    for (topics, series) in [(2, 2), (700, 1), (2_001, 1)] {
        for index in std::mem::replace(&mut created, topics)..topics {
            fixture.ok(Put, &format!("/admin/v2/persistent/acme/orders/t{index}"), "");
        }
        let id = fixture.start(Get, METRICS, "");
        while fixture.api.pending() > 0 {
            fixture.advance(Duration::ZERO);
        }
        let page = fixture.response_to(id).unwrap().body;
        let loaded = format!("pulsar_topics_count{{node=\"1\",cluster=\"east\",namespace=\"acme/orders\"}} {topics}\n");
        assert!(page.contains(&loaded) && !page.contains("globex") && !page.contains("pulsar_broker_"), "{page}");
        assert_eq!(count(&page, "pulsar_storage_size{"), series);
    }
}

#[test]
fn each_tenant_has_its_own_request_rate() {
    let mut fixture = Fixture::seeded();
    let served = (0..20).filter(|_| fixture.exec(Get, METRICS, "").status == 200).count();
    assert!((5..=6).contains(&served), "{served}");
    assert_eq!(fixture.rejected(Get, "/admin/v2/tenants/acme/audit", "").0, 429);
    fixture.ok(Get, "/admin/v2/tenants/globex/metrics", "");
    fixture.advance(Duration::from_secs(1));
    fixture.ok(Get, METRICS, "");
}

#[test]
fn one_page_covers_all_nodes_and_names_the_silent_ones() {
    let mut cluster = TestCluster::of(3, 1);
    for (bundle, node) in [(0, 1), (1, 2), (2, 3), (3, 3)] {
        cluster.assign(bundle, node, 1);
    }
    cluster.ok(1, Put, "/admin/v2/persistent/acme/orders/t/partitions", "8");
    cluster.ok(1, Post, "/admin/v2/persistent/acme/orders/t/createMissedPartitions", "");
    cluster.ok(1, Put, "/admin/v2/persistent/acme/orders/t/subscription/s", "");
    let page = cluster.ok(2, Get, METRICS, "").body;
    assert_eq!(
        ["pulsar_storage_size{", "# TYPE pulsar_storage_size ", "# Node"].map(|start| count(&page, start)),
        [8, 1, 0]
    );

    let id = cluster.start(2, Get, METRICS, "");
    cluster.messages.retain(|message| message.to.0 != 3);
    cluster.settle();
    cluster.advance(Duration::from_secs(5));
    let page = cluster.response_to(2, id).unwrap().body;
    for (node, is_up) in [(1, 1), (2, 1), (3, 0)] {
        assert!(
            page.contains(&format!("meridian_tenant_node_up{{cluster=\"east\",node=\"{node}\"}} {is_up}\n")),
            "{page}"
        );
    }
}
