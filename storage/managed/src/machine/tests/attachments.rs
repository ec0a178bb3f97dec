//! Tests of attached ledgers: commits and crashes, failures, encryption, deletion and the stored form.

use super::fixture::{data, options};
use super::keys::keys;
use crate::AttachmentRequest::{Append, Close, Commit, Create, Discard, Read};
use crate::testing::Fixture;
use crate::{
    AttachmentError, AttachmentRequest, AttachmentResponse, ManagedEffect, ManagedEvent, ManagedOptions, ManagedRecord,
    Retention, SetCommit, SetName, TrimHolder, UNCOMMITTED_LEDGERS_MAX,
};
use base::{EntryData, LedgerId, Position};
use bytes::Bytes;
use crypt::KeyVersion;
use std::ops::Range;
use std::time::Duration;
use wire::bookie::BookieRequest;

fn create(t: &mut Fixture, set: SetName) -> LedgerId {
    match t.request(Create { set }) {
        Ok(AttachmentResponse::Created { ledger }) => ledger,
        other => panic!("{other:?}"),
    }
}

fn write(t: &mut Fixture, set: SetName, numbers: Range<u64>) -> LedgerId {
    let ledger = create(t, set);
    numbers.clone().for_each(|n| t.submit(n, Append { ledger, data: data(n) }));
    let entries = numbers.end - numbers.start;
    assert_eq!(t.request(Close { ledger }), Ok(AttachmentResponse::Closed { ledger, entries, bytes: 11 * entries }));
    let appended = numbers.zip(0..).map(|(n, entry)| (n, Ok(AttachmentResponse::Appended { ledger, entry })));
    assert_eq!(t.take_attachments(), appended.collect::<Vec<_>>());
    ledger
}

fn commit(sets: &[(SetName, &[LedgerId], &'static str)]) -> AttachmentRequest {
    let set = |(set, ledgers, state): &(SetName, &[LedgerId], &'static str)| SetCommit {
        set: *set,
        ledgers: ledgers.to_vec(),
        state: Bytes::from(*state),
    };
    Commit { sets: sets.iter().map(set).collect() }
}

fn read_all(ledger: LedgerId) -> AttachmentRequest {
    Read { ledger, first: 0, entries_max: 100, bytes_max: 1 << 20 }
}

/// The state and the entries of a committed set.
fn content(t: &mut Fixture, set: SetName) -> Option<(Bytes, Vec<EntryData>)> {
    let set = t.log.store().attached(set)?.clone();
    let entries = set.ledgers.iter().flat_map(|ledger| match t.request(read_all(ledger.id)) {
        Ok(AttachmentResponse::Read { entries, .. }) => entries,
        other => panic!("{other:?}"),
    });
    Some((set.state.clone(), entries.collect()))
}

fn expected(state: &'static str, numbers: Range<u64>) -> Option<(Bytes, Vec<EntryData>)> {
    Some((Bytes::from(state), numbers.map(data).collect()))
}

fn stored_record(t: &mut Fixture) -> Bytes {
    t.storage.meta().iter_prefix("/ml/").next().unwrap().1.value.clone()
}

#[test]
fn a_crash_at_any_point_leaves_the_old_or_the_new_sets_and_no_orphan() {
    // Attachments I1, I2
    for steps in 0.. {
        let mut t = Fixture::with_options(options());
        let kept = write(&mut t, SetName::Keys, 0..2);
        let old = write(&mut t, SetName::Compacted, 0..3);
        t.request(commit(&[(SetName::Keys, &[kept], "k1"), (SetName::Compacted, &[old], "c1")])).unwrap();
        let run = LedgerId(old.0 + 1);
        let new = LedgerId(old.0 + 2);
        let requests = [
            Create { set: SetName::Keys },
            Create { set: SetName::Compacted },
            Append { ledger: run, data: data(2) },
            Append { ledger: new, data: data(7) },
            Close { ledger: run },
            Close { ledger: new },
            commit(&[(SetName::Keys, &[kept, run], "k2"), (SetName::Compacted, &[new], "c2")]),
        ];
        let mut left = steps;
        let mut requests = requests.into_iter();
        let mut results = Vec::new();
        while left > 0 {
            if t.step() {
                left -= 1;
                results.extend(t.take_events());
            } else {
                let Some(request) = requests.next() else { break };
                t.submit(0, request);
            }
        }
        let is_confirmed =
            results.contains(&ManagedEvent::Attachment { ctx: 0, result: Ok(AttachmentResponse::Committed) });
        t.crash();
        let found = [content(&mut t, SetName::Keys), content(&mut t, SetName::Compacted)];
        let is_new = found == [expected("k2", 0..3), expected("c2", 7..8)];
        assert!(is_new || (!is_confirmed && found == [expected("k1", 0..2), expected("c1", 0..3)]), "{steps}");
        let listed = if is_new { vec![kept, run, new] } else { vec![kept, old] };
        assert_eq!(t.storage.meta().len(), 1 + listed.len(), "{steps}");
        // A bookie collects the replicas whose delete request the crash has lost.
        let stored = t.storage.stored_ledgers();
        assert!(stored == listed || (is_new && left == 0 && stored == [kept, old, run, new]), "{steps}: {stored:?}");
        if left > 0 {
            assert!(is_confirmed && steps > 20);
            break;
        }
    }
}

#[test]
fn a_full_disk_or_silent_bookies_fail_the_ledger_and_not_the_log() {
    let mut t = Fixture::with_options(options());
    let full = create(&mut t, SetName::Delay);
    let silent = create(&mut t, SetName::Delay);
    t.storage.is_full = true;
    t.submit(1, Append { ledger: full, data: data(1) });
    t.submit(2, Close { ledger: full });
    let error = Err(AttachmentError::unavailable("the disks of the bookies are full"));
    assert_eq!(t.take_attachments(), [(1, error.clone()), (2, error)]);
    t.storage.is_full = false;
    t.submit(3, Append { ledger: silent, data: data(1) });
    t.fx.take();
    t.advance(Duration::from_secs(30));
    assert_eq!(t.take_attachments(), [(3, Err(AttachmentError::unavailable("a write timed out")))]);
    assert_eq!((t.storage.meta().len(), t.log.next_deadline()), (1, None));
    t.append(data(1));
}

#[test]
fn a_full_metadata_store_fails_only_the_request() {
    let mut t = Fixture::with_options(options());
    let ledger = write(&mut t, SetName::Keys, 0..1);
    t.storage.admission.growth_bytes_max = 0;
    assert!(matches!(t.request(Create { set: SetName::Keys }), Err(AttachmentError::Unavailable { .. })));
    assert_eq!(t.request(commit(&[(SetName::Keys, &[ledger], "")])), Ok(AttachmentResponse::Committed));
    assert_eq!(t.take_events(), []);
}

#[test]
fn invalid_requests_are_rejected() {
    let mut t = Fixture::new();
    let closed = write(&mut t, SetName::Keys, 0..1);
    let open = create(&mut t, SetName::Keys);
    (2..UNCOMMITTED_LEDGERS_MAX).for_each(|_| assert!(create(&mut t, SetName::Keys) > open));
    for request in [
        Create { set: SetName::Keys },
        Append { ledger: closed, data: data(0) },
        read_all(open),
        Read { ledger: closed, first: 1, entries_max: 1, bytes_max: 1 },
        commit(&[(SetName::Keys, &[open], "")]),
        commit(&[(SetName::Delay, &[closed], "")]),
        commit(&[(SetName::Keys, &[closed, closed], "")]),
    ] {
        assert!(matches!(t.request(request.clone()), Err(AttachmentError::Invalid { .. })), "{request:?}");
    }
    t.submit(1, commit(&[(SetName::Keys, &[closed], "")]));
    assert_eq!(t.request(Discard { ledger: closed }), Err(AttachmentError::Busy));
    assert!(matches!(t.request(Discard { ledger: closed }), Err(AttachmentError::Invalid { .. })));
    t.log.close(t.now, &mut t.fx);
    t.drive();
    assert_eq!(t.storage.meta().len(), 2, "a close deletes the uncommitted ledgers");
}

#[test]
fn a_read_of_a_replaced_ledger_fails() {
    let mut t = Fixture::new();
    let ledger = write(&mut t, SetName::Keys, 0..1);
    t.request(commit(&[(SetName::Keys, &[ledger], "")])).unwrap();
    t.submit(1, read_all(ledger));
    t.fx.take();
    t.request(commit(&[(SetName::Keys, &[], "")])).unwrap();
    assert_eq!(t.take_attachments(), [(1, Err(AttachmentError::NoSuchLedger { ledger }))]);
    assert!(t.log.store().record().attached.is_none() && t.storage.stored_ledgers().is_empty());
}

#[test]
fn attached_ledgers_are_encrypted_and_readable_after_a_rotation() {
    let mut t = Fixture::new();
    t.log.set_keys(t.now, Some(keys(1, 1)), &mut t.fx);
    let ledger = create(&mut t, SetName::Compacted);
    t.submit(0, Append { ledger, data: data(0) });
    let is_plain = |effect: &ManagedEffect| matches!(effect, ManagedEffect::Bookie { request: BookieRequest::Add { data: sent, .. }, .. } if sent.body.starts_with(&data(0).body));
    assert!(!t.fx.is_empty() && !t.fx.iter().any(is_plain));
    t.request(Close { ledger }).unwrap();
    t.request(commit(&[(SetName::Compacted, &[ledger], "c")])).unwrap();
    t.log.set_keys(t.now, Some(keys(1, 2)), &mut t.fx);
    t.crash();
    assert_eq!(content(&mut t, SetName::Compacted), expected("c", 0..1));
    t.log.set_keys(t.now, None, &mut t.fx);
    assert_eq!(t.log.missing_key(), Some(KeyVersion(1)));
    assert!(matches!(t.request(read_all(ledger)), Err(AttachmentError::Unavailable { .. })));
}

#[test]
fn deleting_the_log_deletes_its_attached_ledgers() {
    let mut t = Fixture::with_options(options());
    let ledger = write(&mut t, SetName::Compacted, 0..2);
    t.request(commit(&[(SetName::Compacted, &[ledger], "c")])).unwrap();
    write(&mut t, SetName::Keys, 0..2);
    t.submit(0, Create { set: SetName::Delay });
    t.step();
    t.log.delete(t.now, Vec::new(), &mut t.fx);
    t.drive();
    assert_eq!(t.take_events(), [ManagedEvent::Deleted { result: Ok(()) }]);
    assert_eq!((t.storage.meta().len(), t.storage.stored_ledgers()), (0, vec![]));
}

#[test]
fn only_a_compacted_set_makes_the_record_unreadable_to_older_versions() {
    let mut t = Fixture::with_options(ManagedOptions { inline_growth_max: 1, page_ledgers: 2, ..options() });
    t.request(commit(&[(SetName::Keys, &[], "k"), (SetName::Delay, &[], "d")])).unwrap();
    assert!(stored_record(&mut t).starts_with(br#"{"epoch":1,"#));
    t.request(commit(&[(SetName::Compacted, &[], "c")])).unwrap();
    let error = serde_json::from_slice::<ManagedRecord>(&stored_record(&mut t)).unwrap_err();
    assert!(error.to_string().contains("run a newer Meridian"), "ManagedRecord I4: {error}");
    (0..30).for_each(|n| assert!(t.append(data(n)) > Position::EARLIEST));
    t.crash();
    assert!(t.log.store().record().pages.is_some());
    assert_eq!((t.log.chain().entries(), content(&mut t, SetName::Compacted)), (30, expected("c", 0..0)));
}

#[test]
fn every_holder_holds_back_trimming() {
    let mut t = Fixture::with_options(ManagedOptions { unsubscribed: Retention::NONE, ..options() });
    t.log.hold_trim(t.now, TrimHolder::Keys, Position::EARLIEST, &mut t.fx);
    let positions: Vec<_> = (0..13).map(|n| t.append(data(n))).collect();
    for (holder, held, first) in [
        (TrimHolder::Delay, positions[4], 0),
        (TrimHolder::Keys, positions[8], 4),
        (TrimHolder::Delay, Position::LATEST, 8),
        (TrimHolder::Keys, Position::LATEST, 12),
    ] {
        t.log.hold_trim(t.now, holder, held, &mut t.fx);
        t.drive();
        assert_eq!(t.log.chain().first(), positions[first]);
    }
}
