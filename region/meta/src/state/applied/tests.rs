//! Tests of watch events after a snapshot install, and of the sole-leader check.

use super::*;
use bytes::Bytes;
use meta_api::{MetaRequest, Versioned, Write};
use openraft::{CommittedLeaderId, Membership};
use proptest::prelude::{any, proptest};
use std::collections::{BTreeMap, BTreeSet};

fn log_id(node: u64, index: u64) -> LogId {
    LogId::new(CommittedLeaderId::new(1, node), index)
}

fn write(state: &mut PagedState, key: u8, value: Option<u8>) {
    let key = format!("/{key}");
    let write = match value {
        Some(value) => Write::Put { key, value: Bytes::from(vec![value]) },
        None => Write::Delete { key },
    };
    state.apply(&MetaRequest::Txn { compare: vec![], writes: vec![write] });
}

fn voters(configs: Vec<BTreeSet<u64>>) -> StoredMembership {
    StoredMembership::new(Some(log_id(1, 1)), Membership::new(configs, None))
}

proptest! {
    #[test]
    fn a_watcher_that_follows_the_difference_holds_the_later_state(
        before in proptest::collection::vec((0..8u8, any::<Option<u8>>()), 0..20),
        after in proptest::collection::vec((0..8u8, any::<Option<u8>>()), 0..20),
    ) {
        let mut earlier = PagedState::default();
        before.into_iter().for_each(|(key, value)| write(&mut earlier, key, value));
        let mut later = earlier.fork();
        after.into_iter().for_each(|(key, value)| write(&mut later, key, value));
        let mut followed: BTreeMap<String, Versioned> = earlier.scan("").collect();
        let mut last = earlier.revision();
        for MetaEvent { revision, key, value } in difference(&earlier, &later, &["/".to_owned()]).unwrap() {
            assert!(revision >= last && revision > earlier.revision() && revision <= later.revision());
            last = revision;
            match value {
                Some(value) => drop(followed.insert(key, Versioned { value, version: revision })),
                None => assert!(followed.remove(&key).is_some()),
            }
        }
        let expected: BTreeMap<String, Versioned> = later.scan("").collect();
        assert_eq!(followed, expected);
    }
}

#[test]
fn a_sole_leader_has_led_and_has_no_pending_voter_change() {
    let mut applied = Applied { last: Some(log_id(1, 2)), ..Applied::default() };
    assert!(!applied.is_sole_leader(1), "no membership yet");
    applied.set_membership(voters(vec![BTreeSet::from([1])]));
    assert!(applied.is_sole_leader(1) && !applied.is_sole_leader(2));
    applied.expect_other_voters();
    assert!(!applied.is_sole_leader(1), "another set of voters may be in its log");
    applied.set_membership(voters(vec![BTreeSet::from([1]), BTreeSet::from([1, 2])]));
    assert!(!applied.is_sole_leader(1));
    applied.set_membership(voters(vec![BTreeSet::from([1])]));
    applied.last = Some(log_id(2, 3));
    assert!(!applied.is_sole_leader(1), "what node 2 committed last may not be applied yet");
}

/// Raises the revision by one each time it is applied.
fn increment(index: u64) -> Entry {
    let batch = crate::raft_types::WriteBatch::new(vec![MetaRequest::Reserve { key: "/n".to_owned(), by: 1 }]);
    Entry { log_id: log_id(1, index), payload: EntryPayload::Normal(batch) }
}

#[test]
fn i1_i3_raft_catches_up_with_entries_applied_ahead() {
    for snapshot_entries in 0..=4 {
        let mut applied = Applied::default();
        let mut leader = Applied::default();
        let (_, watch) = applied.watch(&["/"]).unwrap();
        for index in [0, 1, 1, 4, 2] {
            applied.apply_ahead(&increment(index));
        }
        assert_eq!(applied.state.revision(), 3, "duplicates and entries after a gap are ignored");
        for index in 0..snapshot_entries {
            leader.apply(&increment(index));
        }
        let events = difference(&applied.state, &leader.state, &applied.watchers.prefixes()).unwrap();
        applied.replace(leader.state, leader.last, leader.membership, &events);
        for index in snapshot_entries..5 {
            assert_eq!(applied.fork_for_snapshot().is_some(), index >= 3, "I3");
            applied.apply(&increment(index));
        }
        assert_eq!((applied.state.revision(), watch.queued()), (5, 5));
    }
}
