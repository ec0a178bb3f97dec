//! Offsets in transactions, against a model, with crashes before and after each write is durable.

use super::*;
use crate::coordinator::tests::Fixture;
use api::group::{CommittedOffset, Member};
use api::share_group::ShareOp;
use base::Rng;

fn partition(index: i32) -> Partition {
    Partition { topic: "t".to_owned(), index }
}

fn commit(generation: i32, offset: i64) -> GroupOp {
    let offsets = [0, 1].map(|index| (partition(index), CommittedOffset { offset, ..CommittedOffset::default() }));
    GroupOp::Commit { member: Member::default(), generation, offsets: offsets.into() }
}

/// Commits the offset for two partitions, on a connection of the same number; `None` while the response waits.
fn add(fixture: &mut Fixture, txns: &mut TxnOffsets, txn: TxnId, generation: i32, offset: i64) -> Option<Outcome> {
    fixture.requests += 1;
    let to = Requester::Client { conn: ConnId(offset.cast_unsigned()), request_id: fixture.requests };
    let op = commit(generation, offset);
    fixture.fetch(&op);
    txns.add(Some(txn), (to, "g".to_owned(), op), &mut fixture.coordinator, &fixture.topics, fixture.now);
    fixture.settle();
    fixture.responses.remove(&fixture.requests)
}

#[test]
fn a_former_member_commits_nothing() {
    let mut fixture = Fixture::new();
    let mut txns = TxnOffsets::default();
    assert_eq!(add(&mut fixture, &mut txns, TxnId::default(), 3, 1), Some(Err(GroupError::UnknownMember)));
    assert!(fixture.coordinator.are_stable("g", None));
}

#[test]
fn only_a_subscribed_group_keeps_the_partitions_in_which_it_has_no_offset() {
    for (is_subscribed, evicts) in [(true, false), (false, false), (true, true), (false, true)] {
        let mut fixture = Fixture::evicting(evicts);
        fixture.call(commit(-1, 5)).unwrap();
        if is_subscribed {
            fixture.form(vec![crate::coordinator::tests::join(&Member::default(), &["range"])]);
        }
        fixture.restart();
        let mut lowest = |partition| fixture.lowest_offsets(&partition);
        assert_eq!(lowest(partition(1)), [(None, 5)]);
        assert_eq!(lowest(partition(2)), Vec::from_iter(is_subscribed.then_some((None, 0))));
        assert_eq!(lowest(Partition { topic: "other".to_owned(), index: 2 }), []);
    }
}

#[test]
fn i4_an_older_connection_is_refused() {
    let mut fixture = Fixture::new();
    let mut txns = TxnOffsets::default();
    add(&mut fixture, &mut txns, TxnId::default(), -1, 2).unwrap().unwrap();
    assert_eq!(add(&mut fixture, &mut txns, TxnId::default(), -1, 1), Some(Err(GroupError::Unavailable)));
}

#[test]
fn offsets_follow_the_outcome_through_crashes() {
    for seed in 0..40 {
        let mut fixture = Fixture::evicting(seed >= 30);
        let mut txns = TxnOffsets::default();
        let mut rng = Rng::new(seed);
        let mut pending = BTreeMap::new();
        let mut committed = Vec::new();
        for offset in 0..200 {
            let txn = TxnId { coordinator: 1, sequence: rng.below(3) };
            let is_lost = rng.one_in(4);
            fixture.is_stalled = is_lost;
            if !is_lost && rng.one_in(6) {
                fixture.call(commit(-1, offset)).unwrap();
                committed = vec![offset; 2];
            } else if rng.one_in(2) {
                let response = add(&mut fixture, &mut txns, txn, -1, offset);
                assert_eq!(response, (!is_lost).then(|| Ok(GroupReply::Each(vec![Ok(()); 2]))), "I1");
                pending.extend(response.map(|_| (txn, offset)));
            } else {
                let decision = if rng.one_in(3) { Decision::Abort } else { Decision::Commit };
                txns.end(txn, decision, &mut fixture.coordinator, &fixture.topics, fixture.now);
                while fixture.read_pages() {
                    txns.resume(&mut fixture.coordinator, &fixture.topics, fixture.now);
                }
                let late = add(&mut fixture, &mut txns, txn, -1, offset);
                assert_eq!(late, (!is_lost).then_some(Err(GroupError::FencedProducer)), "I3");
                assert_eq!(txns.take_ended(&fixture.coordinator).is_empty(), is_lost, "I3");
                if !is_lost && let (Some(offset), Decision::Commit) = (pending.remove(&txn), decision) {
                    committed = committed.max(vec![offset; 2]); // I5
                }
            }
            if is_lost || rng.one_in(5) {
                fixture.restart();
                txns = TxnOffsets::open(&fixture.coordinator);
                fixture.is_stalled = false;
            }
            assert_eq!(fixture.offsets(), committed, "seed {seed}");
            let lowest = pending.values().chain(&committed).min().map(|offset| (None, offset.cast_unsigned()));
            if fixture.evicts {
                // The floors may be too low until the next survey.
                let floor = fixture.lowest_offsets(&partition(1)).first().copied();
                assert!(lowest.is_none() || (floor.is_some() && floor <= lowest), "seed {seed}");
                fixture.advance(std::time::Duration::from_secs(2));
                fixture.lowest_offsets(&partition(1));
                fixture.advance(std::time::Duration::from_millis(10));
            }
            assert_eq!(fixture.lowest_offsets(&partition(1)), Vec::from_iter(lowest), "seed {seed}");
            let are_stable = [
                fixture.coordinator.are_stable("g", None),
                fixture.coordinator.are_stable("g", Some(&[partition(1)])),
                txns.bytes == 0,
            ];
            assert_eq!(are_stable, [pending.is_empty(); 3], "seed {seed}");
            assert!(
                fixture.coordinator.are_stable("g", Some(&[partition(2)])) && fixture.coordinator.are_stable("f", None)
            );
        }
    }
}

#[test]
fn a_share_group_that_took_the_name_during_a_transaction_can_be_deleted() {
    let mut fixture = Fixture::new();
    let mut txns = TxnOffsets::default();
    add(&mut fixture, &mut txns, TxnId::default(), -1, 2).unwrap().unwrap();
    fixture.call(GroupOp::Share(ShareOp::AddTopics(["t".to_owned()].into()))).unwrap();
    txns.end(TxnId::default(), Decision::Commit, &mut fixture.coordinator, &fixture.topics, fixture.now);
    assert_eq!(fixture.call(GroupOp::Share(ShareOp::Delete)), Ok(GroupReply::Done));
}
