//! Tests of encrypted logs: what bookies and readers receive, and behaviour without the key.

use super::fixture::{KEY, TestLog, options};
use crate::{ManagedEffect, ManagedEvent, ManagedOptions, ManagedRecord, Read, ReadError};
use base::{EntryData, Position};
use bytes::Bytes;
use crypt::{Entropy, KeyRecord, KeyVersion, LogKeys, MasterKey, Secret};
use std::sync::Arc;
use wire::bookie::BookieRequest;

/// The first `versions` versions of the key derived from `seed`.
pub(super) fn keys(seed: u8, versions: u32) -> Arc<LogKeys> {
    let secret = Secret::filled(|bytes| bytes.first_mut().map(|first| *first = seed).ok_or(())).unwrap();
    let masters = [MasterKey::new(secret.clone())];
    let entropy = Entropy::new(secret);
    let rotate = |record: KeyRecord, _| record.rotated("t", &masters, &masters[0], &entropy, 0).unwrap();
    Arc::new((0..versions).fold(KeyRecord::default(), rotate).unwrapped("t", &masters, 1).unwrap())
}

fn rig() -> TestLog {
    TestLog::new(ManagedOptions { ledger_entries_max: 100, ..options() })
}

fn set(rig: &mut TestLog, keys: Arc<LogKeys>) {
    rig.log.set_keys(rig.now, Some(keys), &mut rig.fx);
}

fn stored(rig: &mut TestLog) -> Bytes {
    let found = rig.storage.meta().iter_prefix(KEY).next().map(|(_, found)| found.value.clone());
    found.unwrap()
}

fn versions(rig: &mut TestLog) -> Vec<(Option<u32>, u64)> {
    let record = ManagedRecord::decode(&stored(rig)).unwrap();
    record.ledgers.iter().map(|ledger| (ledger.key.map(|mark| mark.version.0), ledger.entries)).collect()
}

#[test]
fn a_long_list_keeps_the_keys_of_its_ledgers_in_rows_and_in_pages() {
    for inline_growth_max in [100, 2] {
        let mut rig = TestLog::new(ManagedOptions { inline_growth_max, page_ledgers: 3, ..options() });
        set(&mut rig, keys(1, 1));
        rig.add(0..50);
        rig.reopen();
        assert_eq!(rig.log.missing_key(), Some(KeyVersion(1)));
        set(&mut rig, keys(1, 1));
        assert_eq!(rig.numbers(Position::EARLIEST), Vec::from_iter(0..50));
    }
}

#[test]
fn bookies_get_ciphertext_and_a_log_without_keys_gives_them_what_was_added() {
    let added = EntryData::new(Bytes::from_static(b"a head"), Bytes::from_static(b"a body"));
    for keys in [None, Some(keys(1, 1))] {
        let mut rig = rig();
        rig.log.set_keys(rig.now, keys.clone(), &mut rig.fx);
        rig.add(0..1);
        rig.log.add(rig.now, 1, added.clone(), &mut rig.fx).unwrap();
        let sent = rig.fx.take();
        assert_eq!(sent.len(), 3);
        for effect in sent {
            let ManagedEffect::Bookie { request: BookieRequest::Add { data, .. }, .. } = effect else { panic!() };
            assert_eq!((data.head == added.head, data.body.starts_with(&added.body)), (keys.is_none(), keys.is_none()));
        }
    }
}

#[test]
fn a_new_key_begins_a_ledger_and_the_next_owner_reads_plain_old_and_new_ones() {
    let mut rig = rig();
    rig.add(0..2);
    set(&mut rig, keys(1, 1));
    rig.add(2..5);
    set(&mut rig, keys(1, 2));
    rig.add(5..9);
    let bytes = rig.log.chain().bytes();
    rig.reopen();
    assert_eq!(versions(&mut rig), [(None, 2), (Some(1), 3), (Some(2), 4)], "recovered without a key");
    set(&mut rig, keys(1, 1));
    assert_eq!(rig.log.missing_key(), Some(KeyVersion(2)));
    set(&mut rig, keys(1, 2));
    assert_eq!(rig.log.missing_key(), None);
    assert_eq!(rig.numbers(Position::EARLIEST), (0..9).collect::<Vec<_>>());
    assert_eq!(rig.log.chain().bytes(), bytes, "tags are not counted");
}

#[test]
fn adds_wait_for_a_key_and_one_that_changes_while_a_ledger_is_made_is_not_used() {
    let mut rig = rig();
    set(&mut rig, Arc::default());
    assert_eq!(rig.add(0..3), []);
    set(&mut rig, keys(1, 1));
    set(&mut rig, keys(1, 2));
    assert_eq!(rig.take().len(), 3);
    rig.reopen();
    assert_eq!(versions(&mut rig), [(Some(2), 3)]);
}

#[test]
fn without_its_key_or_with_another_a_read_fails_and_the_log_can_be_deleted() {
    let mut rig = rig();
    set(&mut rig, keys(1, 1));
    rig.add(0..3);
    for (keys, expected) in [(None, "key version 1, which is not there"), (Some(keys(2, 1)), "does not decrypt")] {
        rig.reopen();
        rig.log.set_keys(rig.now, keys, &mut rig.fx);
        assert!(matches!(rig.log.read(rig.now, Position::EARLIEST, 9, 1 << 20, &mut rig.fx), Read::Pending(_)));
        let events = rig.take();
        let [ManagedEvent::ReadDone { result: Err(ReadError::Unavailable { reason, .. }), .. }] = &events[..] else {
            panic!("{events:?}")
        };
        assert!(reason.contains(expected), "{reason}");
    }
    rig.log.delete(rig.now, Vec::new(), &mut rig.fx);
    assert_eq!(rig.take(), [ManagedEvent::Deleted { result: Ok(()) }]);
    assert_eq!(rig.storage.stored_ledgers(), []);
}

#[test]
fn an_older_version_reads_a_plain_record_and_rejects_an_encrypted_one() {
    let mut rig = rig();
    rig.add(0..1);
    let plain = stored(&mut rig);
    assert!(
        serde_json::from_slice::<ManagedRecord>(&plain).is_ok() && !String::from_utf8_lossy(&plain).contains("key")
    );
    set(&mut rig, keys(1, 1));
    rig.add(1..2);
    let error = serde_json::from_slice::<ManagedRecord>(&stored(&mut rig)).unwrap_err().to_string();
    assert!(error.contains("data format 3"), "{error}");
}
