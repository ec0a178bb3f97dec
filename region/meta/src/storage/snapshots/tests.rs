//! Snapshots that arrive in chunks, and files that are damaged while they are in use.

use super::*;
use crate::raft_types::Vote;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse, Write};
use openraft::CommittedLeaderId;
use std::os::unix::fs::FileExt;
use tempfile::TempDir;

/// Passes another node's snapshot to `snapshots` as its transfer would.
pub(crate) fn transfer(snapshots: &Snapshots, meta: &SnapshotMeta, data: &SnapshotData) -> Box<SnapshotData> {
    let bytes = data.snapshot().unwrap().read_encoded(0, usize::MAX).unwrap();
    let whole = SnapshotChunk { meta: meta.clone(), ..chunk(&bytes, 0..bytes.len()) };
    let Ok(ChunkOutcome::Complete(data)) = snapshots.receive(&whole) else { panic!("it is complete") };
    Box::new(data)
}

fn meta() -> SnapshotMeta {
    SnapshotMeta { last_log_id: Some(LogId::new(CommittedLeaderId::new(1, 1), 7)), ..SnapshotMeta::default() }
}

fn chunk(bytes: &[u8], range: std::ops::Range<usize>) -> SnapshotChunk {
    let done = range.end == bytes.len();
    SnapshotChunk { vote: Vote::default(), meta: meta(), offset: range.start as u64, data: bytes[range].to_vec(), done }
}

fn state() -> PagedState {
    let mut state = PagedState::default();
    let put = Write::Put { key: "/key".to_owned(), value: Bytes::from_static(b"value") };
    state.apply(&MetaRequest::Txn { compare: vec![], writes: vec![put] });
    state
}

fn open_empty() -> (TempDir, Snapshots) {
    let dir = tempfile::tempdir().unwrap();
    let fatal = FatalSwitch::new(|cause| panic!("unexpected: {cause}"));
    let snapshots = Snapshots::open(&dir.path().join("snapshot"), FileOptions::PRODUCTION, &fatal).unwrap();
    (dir, snapshots)
}

#[test]
fn the_file_has_the_bytes_that_earlier_versions_write() {
    let (_dir, snapshots) = open_empty();
    snapshots.save(&meta(), &state(), || true).unwrap();
    let text = serde_json::to_vec(&meta()).unwrap();
    let text_len = u32::try_from(text.len()).unwrap().to_le_bytes();
    let state = state().to_snapshot();
    let mut expected = [b"MDNSNAP\x01", &text_len[..], &text, &(state.len() as u64).to_le_bytes(), &state].concat();
    expected.extend(crc32c::crc32c(&expected).to_le_bytes());
    assert_eq!(std::fs::read(snapshots.path()).unwrap(), expected);
}

#[test]
fn chunks_may_repeat_but_not_skip_and_none_is_taken_during_an_install() {
    let (_dir, snapshots) = open_empty();
    let bytes = state().to_snapshot();
    let receive = |range| snapshots.receive(&chunk(&bytes, range)).unwrap();
    assert!(matches!(receive(10..20), ChunkOutcome::OutOfOrder));
    for range in [0..10, 10..20, 0..10, 10..20, 10..20] {
        assert!(matches!(receive(range), ChunkOutcome::Stored));
    }
    assert!(matches!(receive(30..bytes.len()), ChunkOutcome::OutOfOrder));
    let ChunkOutcome::Complete(data) = receive(20..bytes.len()) else { panic!("it is complete") };

    assert!(matches!(receive(0..10), ChunkOutcome::Busy), "Incoming I1");
    snapshots.discard_unneeded();
    snapshots.install().unwrap().unwrap();
    drop(data);
    assert!(matches!(receive(0..10), ChunkOutcome::Stored));
    let stored = snapshots.reopened().stored().unwrap();
    assert_eq!((stored.meta, PagedState::from(stored.state).to_snapshot()), (meta(), bytes.clone()));
}

#[test]
fn a_damaged_ignored_or_abandoned_snapshot_leaves_no_file() {
    let (dir, snapshots) = open_empty();
    let files = || std::fs::read_dir(dir.path()).unwrap().count();
    let mut bytes = state().to_snapshot().to_vec();
    drop(snapshots.receive(&chunk(&bytes, 0..bytes.len())).unwrap());
    snapshots.discard_unneeded();
    assert_eq!(files(), 0);

    *bytes.last_mut().unwrap() ^= 1;
    assert!(matches!(snapshots.receive(&chunk(&bytes, 0..bytes.len())), Err(ChunkError::Failed(_))));
    assert!(snapshots.save(&meta(), &state(), || false).unwrap().is_none());
    assert_eq!(files(), 0);

    snapshots.receive(&chunk(&bytes, 0..10)).unwrap();
    snapshots.save(&meta(), &state(), || true).unwrap();
    assert_eq!(files(), 1);
}

#[test]
fn a_file_that_is_damaged_while_in_use_is_fatal_and_gives_no_answer() {
    let (_dir, snapshots) = open_empty();
    snapshots.save(&meta(), &state(), || true).unwrap();
    let (tripped, mut cause) = tokio::sync::oneshot::channel();
    let fatal = FatalSwitch::new(move |cause| drop(tripped.send(cause)));
    let reopened = Snapshots::open(snapshots.path(), FileOptions::PRODUCTION, &fatal).unwrap();
    let file = std::fs::OpenOptions::new().write(true).open(snapshots.path()).unwrap();
    file.write_all_at(b"V", file.metadata().unwrap().len() - 13).unwrap();

    let state = PagedState::from(reopened.stored().unwrap().state);
    let response = state.read(&MetaRequest::Get { key: "/key".to_owned() });
    assert!(matches!(response, Some(MetaResponse::Unavailable { .. })), "{response:?}");
    assert!(cause.try_recv().unwrap().to_string().contains("checksum has changed"));
    assert!(reopened.save(&meta(), &state, || true).is_err());
}
