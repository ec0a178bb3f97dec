//! Tests of the owner records.

use super::fixture::{TestLog, options};
use crate::owner_records::PURGE_DELAY;
use crate::{CursorError, ManagedOptions, RecordChange};
use base::{Position, Rng};
use bytes::Bytes;
use std::collections::BTreeMap;

fn write(rig: &mut TestLog, changes: Vec<RecordChange>) -> Result<u64, CursorError> {
    let ctx = rig.next_ctx();
    rig.log.write_owner_records(rig.now, changes, ctx, &mut rig.fx).map(|()| ctx)
}

fn put(key: &[u8], value: &[u8]) -> RecordChange {
    RecordChange::Put { key: Bytes::copy_from_slice(key), value: Bytes::copy_from_slice(value) }
}

fn remove(prefix: &[u8]) -> RecordChange {
    RecordChange::Remove { prefix: Bytes::copy_from_slice(prefix) }
}

fn stored(rig: &TestLog) -> BTreeMap<Vec<u8>, Vec<u8>> {
    rig.log.cursors().owner_records(b"").map(|(key, value)| (key.to_vec(), value.to_vec())).collect()
}

#[test]
fn records_survive_summaries_snapshots_and_crashes() {
    let mut rig = TestLog::new(ManagedOptions { summary_every: 3, cursor_log_bytes_max: 300, ..options() });
    let mut rng = Rng::new(7);
    let mut model = BTreeMap::<Vec<u8>, Vec<u8>>::new();
    for step in 0..250_u8 {
        let key = [rng.range(0, 3) as u8, rng.range(0, 3) as u8];
        let prefix = [rng.range(0, 8) as u8];
        let ctx = write(&mut rig, vec![remove(&prefix), put(&key, &[step])]).unwrap();
        if step % 11 == 5 {
            rig.reopen(); // The write never reached a bookie.
        } else {
            assert_eq!(rig.result(ctx), Ok(()));
            model.retain(|key, _| !key.starts_with(&prefix));
            model.insert(key.to_vec(), vec![step]);
        }
        assert_eq!(stored(&rig), model);
    }
}

#[test]
fn the_cursor_ledger_is_replaced_some_time_after_the_last_record_is_removed() {
    let mut rig = TestLog::new(options());
    rig.cursor("s", Position::EARLIEST);
    let ledger = |rig: &TestLog| rig.log.cursors().log.open_writer().unwrap().ledger();
    let first = ledger(&rig);
    for changes in [vec![put(b"a", b"1")], vec![remove(b"a")], vec![put(b"b", b"2")]] {
        write(&mut rig, changes).unwrap();
        rig.drive();
    }
    rig.advance_time(PURGE_DELAY);
    assert_eq!(ledger(&rig), first);
    write(&mut rig, vec![remove(b"b")]).unwrap();
    rig.drive();
    rig.advance_time(PURGE_DELAY);
    let second = ledger(&rig);
    assert_ne!(second, first);
    rig.advance_time(PURGE_DELAY);
    assert_eq!(ledger(&rig), second);
}

#[test]
fn a_log_without_cursors_or_records_opens_after_the_purge() {
    let mut rig = TestLog::new(options());
    write(&mut rig, vec![put(b"a", b"1"), remove(b"a")]).unwrap();
    rig.drive();
    rig.advance_time(PURGE_DELAY);
    rig.cursor("s", Position::EARLIEST);
    rig.reopen();
    assert_eq!((stored(&rig).len(), rig.log.cursors().iter().count()), (0, 1));
}

#[test]
fn an_oversized_write_changes_nothing() {
    let mut rig = TestLog::new(options());
    let result = write(&mut rig, vec![put(b"a", b"1"), put(b"b", &vec![0; 3 << 20])]);
    assert!(matches!(result, Err(CursorError::TooLarge { .. })));
    assert!(stored(&rig).is_empty() && rig.take().is_empty());
}
