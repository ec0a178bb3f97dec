//! Tests of the plan and the route of a recovery from a lost majority.

use super::fixture::Fixture;
use crate::Method::{Get, Post};
use crate::{RECOVERY_PATH, RecoveryPlan};
use base::{EntryId, LedgerId, NodeId};
use ledger::{LedgerMetadata, ReplicationConfig};
use membership::RecoveryRecord;
use meta_api::{MetaRequest, MetaResponse, MetaState, Write};
use offload::{OwnerStamp, StampValue};
use std::collections::BTreeSet;
use tenancy::keys;

/// 0 is a vacant slot.
fn open_ledger(bookies: [u64; 3]) -> LedgerMetadata {
    LedgerMetadata::new(ReplicationConfig::new(3, 3, 2).unwrap(), bookies.map(NodeId).to_vec(), 0).unwrap()
}

fn recover(fixture: &mut Fixture, survivors: &[u64]) {
    let survivors: BTreeSet<NodeId> = survivors.iter().copied().map(NodeId).collect();
    for request in RecoveryPlan::new(&fixture.meta, &survivors, fixture.now.wall_ms).requests {
        let (response, events) = fixture.meta.apply(&request);
        assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
        fixture.apply_events(events);
    }
}

fn stored<T: serde::de::DeserializeOwned>(fixture: &Fixture, key: &str) -> T {
    serde_json::from_slice(&fixture.meta.get(key).unwrap().value).unwrap()
}

#[test]
fn i2_only_ledgers_that_may_lack_confirmed_entries_are_marked() {
    let closed = |bookies| open_ledger(bookies).closed_at(EntryId(9), 0);
    let cases = [
        (open_ledger([1, 2, 3]), true, vec![2, 3]),
        // The survivor has confirmed every entry.
        (open_ledger([1, 2, 0]), false, vec![]),
        (closed([1, 2, 3]), false, vec![]),
        (LedgerMetadata { unchecked: true, ..closed([1, 2, 3]) }, true, vec![2, 3]),
        (closed([0, 2, 3]), true, vec![2, 3]),
    ];
    for (before, accepts_loss, given_up) in cases {
        let mut fixture = Fixture::of_nodes(3);
        fixture.put(LedgerId(1).key(), serde_json::to_vec(&before).unwrap().into());
        recover(&mut fixture, &[1]);
        let given_up = given_up.into_iter().map(NodeId).collect();
        let expected = if accepts_loss { before.giving_up(given_up) } else { before };
        assert_eq!(stored::<LedgerMetadata>(&fixture, &LedgerId(1).key()), expected);
    }
}

#[test]
fn the_lost_nodes_are_removed_and_excluded_and_ledgers_keep_three_replicas() {
    let mut fixture = Fixture::of_nodes(3);
    fixture.put(keys::NODE_COUNTER.to_owned(), "3".into());
    fixture.put(keys::LEDGER_COUNTER.to_owned(), "5000".into());
    recover(&mut fixture, &[1]);

    let core = fixture.broker.core();
    assert_eq!(core.cluster.view().unwrap().nodes().count(), 1);
    assert_eq!(core.nodes, 3, "I3");
    assert!(stored::<u64>(&fixture, keys::LEDGER_COUNTER) > 1_000_000, "I1");
    let record: RecoveryRecord = stored(&fixture, keys::RECOVERY);
    let next_node = stored::<u64>(&fixture, keys::NODE_COUNTER) + 1;
    assert_eq!([1, 2, 4, next_node].map(|node| record.excludes(NodeId(node))), [false, true, true, false]);
}

#[test]
fn only_a_super_user_recovers_and_must_name_the_survivors() {
    let mut fixture = Fixture::of_nodes(3);
    assert_eq!(fixture.rejected(Post, RECOVERY_PATH, "").0, 400);
    fixture.ok(Post, &format!("{RECOVERY_PATH}?survivors=1,4"), "");

    fixture.set_role(Some("stranger"));
    assert_eq!(fixture.rejected(Get, RECOVERY_PATH, "").0, 401);
    assert_eq!(fixture.rejected(Post, &format!("{RECOVERY_PATH}?survivors=1"), "").0, 401);
}

#[test]
fn the_owner_stamp_passes_what_the_lost_nodes_may_have_written() {
    let stamp = OwnerStamp { bucket: "b".to_owned(), directory: "d".to_owned(), id: 1, value: StampValue::Count(5) };
    let mut metadata = MetaState::new();
    let value = serde_json::to_vec(&stamp).unwrap().into();
    let writes = vec![Write::Put { key: offload::keys::OWNER.to_owned(), value }];
    metadata.apply(&MetaRequest::Txn { compare: Vec::new(), writes });

    for request in RecoveryPlan::new(&metadata, &BTreeSet::new(), 9_000).requests {
        metadata.apply(&request);
    }
    let raised: OwnerStamp = serde_json::from_slice(&metadata.get(offload::keys::OWNER).unwrap().value).unwrap();
    assert_eq!(raised, OwnerStamp { value: StampValue::Count(9_000), ..stamp });
}
