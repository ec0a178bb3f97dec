//! Tests of readiness, of `can-stop`, and of a node's own request to stop.

use super::fixture::Fixture;
use crate::Method::Get;
use crate::StopKind;
use base::{EntryId, LedgerId, NodeId};
use ledger::{LedgerMetadata, LedgerState, ReplicationConfig};
use membership::{AliveRecord, NodeRecord, NodeRole};
use meta_api::{MetaRequest, Write};
use std::time::Duration;
use tenancy::keys;

fn can_stop(node: u64) -> String {
    format!("/admin/v2/cluster/nodes/{node}/can-stop")
}

/// 0 is a vacant slot.
fn put_ledger(fixture: &mut Fixture, ledger: u64, bookies: [u64; 3]) {
    let replication = ReplicationConfig::new(3, 3, 2).unwrap();
    let open = LedgerMetadata::new(replication, bookies.map(NodeId).to_vec(), 0).unwrap();
    let closed = LedgerMetadata { state: LedgerState::Closed { last_entry: EntryId(9), length: 0 }, ..open };
    fixture.put(LedgerId(ledger).key(), serde_json::to_vec(&closed).unwrap().into());
}

fn own_record(fixture: &Fixture) -> &NodeRecord {
    fixture.broker.core().cluster.view().unwrap().node(NodeId(1)).unwrap()
}

#[test]
fn a_node_without_a_majority_is_alive_but_not_ready() {
    let mut fixture = Fixture::of_nodes(3);
    fixture.ok(Get, "/readyz", "");
    fixture.broker.set_isolated(fixture.now, true);
    assert_eq!(fixture.rejected(Get, &can_stop(2), "").0, 503);
    let status = fixture.get("/admin/v2/cluster/status");
    assert!(status["nodes"][0]["notReady"].as_str().unwrap().contains("majority"), "{status}");

    fixture.set_role(None);
    let (status, reason) = fixture.rejected(Get, "/readyz", "");
    assert!(status == 503 && reason.contains("majority"), "{status} {reason}");
    fixture.ok(Get, "/livez", "");
}

#[test]
fn can_stop_names_a_missing_majority_and_a_ledger_with_too_few_replicas() {
    let mut fixture = Fixture::of_nodes(3);
    // More than one page of ledgers.
    (1..=600).for_each(|ledger| put_ledger(&mut fixture, ledger, [1, 2, 3]));
    assert_eq!(fixture.get(&can_stop(1))["canStop"], true);

    put_ledger(&mut fixture, 601, [1, 2, 0]);
    let (status, reason) = fixture.rejected(Get, &can_stop(1), "");
    assert!(status == 412 && reason.contains("ledger 601 would have 1 of the 2 replicas"), "{status} {reason}");
    assert_eq!(fixture.get(&can_stop(3))["canStop"], true);

    fixture.delete(keys::alive_key(NodeId(2)));
    let (status, reason) = fixture.rejected(Get, &can_stop(3), "");
    assert!(status == 412 && reason.contains("no majority"), "{status} {reason}");
    assert_eq!(fixture.rejected(Get, &can_stop(4), "").0, 404);
    assert_eq!(Fixture::seeded().rejected(Get, &can_stop(1), "").0, 412);
}

#[test]
fn can_stop_refuses_for_the_only_node_that_serves_topics() {
    let mut fixture = Fixture::of_nodes(3);
    for node in [2, 3].map(NodeId) {
        let record = NodeRecord { role: NodeRole::Storage, ..own_record(&fixture).clone() };
        fixture.put(keys::node_key(node), record.encode());
    }
    let (status, reason) = fixture.rejected(Get, &can_stop(1), "");
    assert!(status == 412 && reason.contains("another broker"), "{status} {reason}");
    assert_eq!(fixture.get(&can_stop(2))["canStop"], true);
}

#[test]
fn a_node_waits_until_the_region_can_do_without_it_and_says_why() {
    let mut fixture = Fixture::of_nodes(3);
    fixture.delete(keys::alive_key(NodeId(3)));
    (0..3).for_each(|_| fixture.request_stop());
    assert!(!fixture.may_stop && own_record(&fixture).awaits_stop && !own_record(&fixture).draining);
    assert!(matches!(&fixture.logged[..], [line] if line.contains("no majority")), "{:?}", fixture.logged);
    fixture.ok(Get, "/readyz", "");

    fixture.put(keys::alive_key(NodeId(3)), AliveRecord { incarnation: 1 }.encode());
    fixture.request_stop();
    assert!(fixture.may_stop && own_record(&fixture).draining);
}

#[test]
fn a_node_does_not_count_on_another_whose_stop_it_has_not_seen_yet() {
    let mut fixture = Fixture::of_nodes(3);
    let value = NodeRecord { incarnation: 1, draining: true, ..NodeRecord::default() }.encode();
    let writes = vec![Write::Put { key: keys::node_key(NodeId(2)), value }];
    fixture.meta.apply(&MetaRequest::Txn { compare: Vec::new(), writes });
    fixture.request_stop();
    assert!(!fixture.may_stop && !own_record(&fixture).draining, "I1");
}

#[test]
fn a_node_does_not_wait_in_a_region_that_is_small_or_shuts_down() {
    for mut fixture in [Fixture::seeded(), Fixture::of_nodes(2)] {
        fixture.request_stop();
        assert!(fixture.may_stop, "I2");
    }

    let mut fixture = Fixture::of_nodes(3);
    fixture.delete(keys::alive_key(NodeId(3)));
    let waiting = NodeRecord { incarnation: 1, awaits_stop: true, ..NodeRecord::default() };
    fixture.put(keys::node_key(NodeId(2)), waiting.encode());
    fixture.request_stop();
    assert!(fixture.may_stop, "I2");
}

#[test]
fn an_isolated_node_stops_unless_its_majority_returns_soon() {
    let mut fixture = Fixture::of_nodes(3);
    fixture.broker.set_isolated(fixture.now, true);
    for _ in 0..10 {
        fixture.request_stop();
        assert!(!fixture.may_stop);
        fixture.advance(Duration::from_secs(1));
    }
    fixture.request_stop();
    assert!(fixture.may_stop);
}

fn upgraded_region(nodes: u64) -> Fixture {
    let mut fixture = Fixture::of_nodes(nodes);
    for node in (1..=nodes).map(NodeId) {
        let record = fixture.broker.core().cluster.view().unwrap().node(node).unwrap().clone();
        let record = NodeRecord { newest_format: Some(entry::DATA_FORMAT_NEWEST), ..record };
        fixture.put(keys::node_key(node), record.encode());
    }
    fixture
}

#[test]
fn a_node_that_leaves_stops_only_without_a_vote_and_without_entries() {
    let mut fixture = upgraded_region(4);
    put_ledger(&mut fixture, 1, [1, 2, 3]);
    (0..2).for_each(|_| fixture.request_stop_as(StopKind::Leave));
    assert!(!fixture.may_stop && own_record(&fixture).is_leaving && own_record(&fixture).retiring);

    put_ledger(&mut fixture, 1, [4, 2, 3]);
    fixture.request_stop_as(StopKind::Leave);
    assert!(!fixture.may_stop, "I3: it votes");

    put_ledger(&mut fixture, 2, [1, 2, 3]);
    fixture.broker.set_members([2, 3, 4].map(NodeId).to_vec(), vec![NodeId(1)]);
    fixture.request_stop_as(StopKind::Leave);
    assert!(!fixture.may_stop, "I3: it has entries");

    put_ledger(&mut fixture, 2, [4, 2, 3]);
    fixture.request_stop_as(StopKind::Leave);
    assert!(fixture.may_stop);
}

#[test]
fn a_node_does_not_leave_a_region_of_three_and_stays_a_member_if_the_region_is_scaled_up_again() {
    let mut fixture = upgraded_region(3);
    fixture.request_stop_as(StopKind::Leave);
    assert!(!fixture.may_stop && !own_record(&fixture).retiring, "I3");
    assert!(matches!(&fixture.logged[..], [line] if line.contains("need 3 storage nodes")), "{:?}", fixture.logged);

    let mut fixture = upgraded_region(4);
    fixture.request_stop_as(StopKind::Leave);
    fixture.request_stop();
    assert!(fixture.may_stop && !own_record(&fixture).is_leaving && !own_record(&fixture).retiring);
}
