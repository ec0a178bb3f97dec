//! Tests of the check that precedes the stop of a node.

use super::{StopCheck, StopObstacle};
use crate::fixture::{edit, fill_disk, ids, region, stop};
use crate::{NodeRole, View};
use base::{EntryId, LedgerId, NodeId};
use ledger::{LedgerMetadata, LedgerState, ReplicationConfig};
use meta_api::Compare;
use tenancy::keys;

const LEDGER: LedgerId = LedgerId(7);

fn check(view: &View, node: u64) -> Result<StopCheck, StopObstacle> {
    StopCheck::new(view, &ids(&[1, 2, 3]), 2, NodeId(node))
}

/// A closed ledger on all these bookies. 0 is a vacant slot.
fn ledger(bookies: &[u64], ack_quorum: u32) -> LedgerMetadata {
    let replicas = u32::try_from(bookies.len()).unwrap();
    let replication = ReplicationConfig::new(replicas, replicas, ack_quorum).unwrap();
    let open = LedgerMetadata::new(replication, bookies.iter().copied().map(NodeId).collect(), 0).unwrap();
    LedgerMetadata { state: LedgerState::Closed { last_entry: EntryId(9), length: 0 }, ..open }
}

#[test]
fn a_voter_may_stop_only_while_the_other_two_run() {
    assert!(check(&region(3), 1).is_ok());
    let faults: [fn(&mut View); 3] = [
        |view| stop(view, 3),
        |view| edit(view, 3, |record| record.draining = true),
        |view| edit(view, 3, |record| record.incarnation = 2),
    ];
    for fault in faults {
        let mut view = region(4);
        fault(&mut view);
        assert_eq!(check(&view, 1).unwrap_err(), StopObstacle::NoMajority { remaining: 1, voters: 3 }, "I1");
        assert!(check(&view, 3).is_ok());
        assert!(check(&view, 4).is_ok());
    }
}

#[test]
fn a_small_region_can_spare_only_a_broker() {
    let mut view = region(2);
    edit(&mut view, 2, |record| record.role = NodeRole::Broker);
    let check = |node| StopCheck::new(&view, &ids(&[1]), 1, NodeId(node));
    assert_eq!(check(1).unwrap_err(), StopObstacle::SmallRegion);
    assert!(check(2).is_ok());
}

#[test]
fn a_node_stays_if_publishing_would_stop_without_it() {
    let mut view = region(3);
    fill_disk(&mut view, 3);
    assert_eq!(check(&view, 1).unwrap_err(), StopObstacle::TooFewBookies { remaining: 1, needed: 2 });
    assert!(check(&view, 3).is_ok());
    fill_disk(&mut view, 2);
    assert!(check(&view, 1).is_ok(), "publishing has stopped already");
}

#[test]
fn an_entry_keeps_its_ack_quorum_or_all_of_its_other_replicas() {
    let mut view = region(6);
    stop(&mut view, 5);
    edit(&mut view, 6, |record| record.faults.entries = true);
    let check = check(&view, 1).unwrap();
    let too_few = |remaining, needed| Err(StopObstacle::TooFewReplicas { ledger: LEDGER, remaining, needed });
    let cases = [
        (ledger(&[1, 2, 3], 2), Ok(())),
        (ledger(&[1, 2, 0], 2), too_few(1, 2)),
        (ledger(&[1, 2, 5], 2), too_few(1, 2)),
        (ledger(&[1, 2, 6], 2), too_few(1, 2)),
        (ledger(&[1, 2, 5], 1), Ok(())),
        (ledger(&[2, 3, 5], 3), Ok(())),
        (ledger(&[1, 2, 3], 3), Ok(())),
        (ledger(&[1, 5], 2), too_few(0, 1)),
        (ledger(&[1], 1), Ok(())),
        (LedgerMetadata { unchecked: true, ..ledger(&[1, 2, 3], 2) }, Err(StopObstacle::Unchecked(LEDGER))),
    ];
    for (metadata, expected) in cases {
        assert_eq!(check.check_ledger(LEDGER, &metadata), expected, "I2: {metadata:?}");
    }
}

#[test]
fn a_check_depends_on_the_records_of_the_nodes_that_it_counts_on() {
    let view = region(3);
    let (_, _, version) = view.nodes().find(|(node, ..)| *node == NodeId(2)).unwrap();
    let condition = Compare::Version { key: keys::node_key(NodeId(2)), version };
    assert!(check(&view, 1).unwrap().conditions().contains(&condition), "I3");
}
