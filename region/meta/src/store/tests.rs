//! A node whose raft ends, and one that has no space for snapshots.

use super::*;
use crate::raft_types::{LogId, SnapshotMeta, StoredMembership, Vote};
use crate::{MetaHandle, PeerError, PeerFuture, PeerRequest, PeerTransport};
use base::NodeId;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse, MetaState, Write};
use openraft::CommittedLeaderId;
use openraft::raft::InstallSnapshotRequest;
use std::fs::File;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

/// A snapshot from node 2, the leader of a much later term.
fn snapshot(index: u64, data: Vec<u8>) -> PeerRequest {
    let last_log_id = Some(LogId::new(CommittedLeaderId::new(99, 2), index));
    let meta =
        SnapshotMeta { last_log_id, last_membership: StoredMembership::default(), snapshot_id: index.to_string() };
    let vote = Vote::new_committed(99, 2);
    PeerRequest::Snapshot(InstallSnapshotRequest { vote, meta, offset: 0, data, done: true })
}

fn put(key: &str) -> MetaRequest {
    let write = Write::Put { key: key.to_owned(), value: Bytes::from_static(b"v") };
    MetaRequest::Txn { compare: vec![], writes: vec![write] }
}

fn is_running(handle: &MetaHandle) -> bool {
    handle.parts.raft.metrics().borrow().running_state.is_ok()
}

#[tokio::test]
async fn a_node_whose_raft_ends_says_why_and_ends() {
    let dir = tempfile::tempdir().unwrap();
    let (tripped, cause) = oneshot::channel();
    let store = MetaStore::open(dir.path(), MetaOptions::single(NodeId(1)), |cause| drop(tripped.send(cause))).await;
    let store = store.unwrap();
    // There are no writes here that would notice the failure.
    let handle = store.handle();
    let damaged = snapshot(1000, b"no state".to_vec());
    assert!(handle.handle_peer_request(damaged.clone()).await.is_err());
    assert!(is_running(&handle), "raft does not get a damaged snapshot");
    let PeerRequest::Snapshot(InstallSnapshotRequest { vote, meta, .. }) = damaged else { panic!("a snapshot") };
    let never_received = openraft::Snapshot { meta, snapshot: Box::default() };
    assert!(handle.parts.raft.install_full_snapshot(vote, never_received).await.is_err());
    let cause = cause.await.unwrap().to_string();
    assert!(cause.contains("raft node of the metadata store stopped") && cause.contains("snapshot"), "{cause}");
    store.close().await;
}

static DISK_IS_FULL: AtomicBool = AtomicBool::new(false);

fn allocate_unless_full(_: &File, _: u64) -> io::Result<()> {
    if DISK_IS_FULL.load(Ordering::Relaxed) { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
}

struct NoPeers;

impl PeerTransport for NoPeers {
    fn exchange(&self, to: NodeId, _request: PeerRequest) -> PeerFuture<'_> {
        Box::pin(async move { Err(PeerError::not_sent(to, "no such node")) })
    }
}

#[tokio::test]
async fn snapshots_wait_for_space_and_the_node_lives() {
    let files = FileOptions { allocate: allocate_unless_full, ..FileOptions::PRODUCTION };
    let fatal = |cause| panic!("a full disk is not fatal: {cause}");
    let dir = tempfile::tempdir().unwrap();
    let store = MetaStore::open_with(dir.path(), MetaOptions::single(NodeId(1)), files, fatal).await.unwrap();
    let handle = store.handle();
    DISK_IS_FULL.store(true, Ordering::Relaxed);
    handle.request(put("/a")).await;
    // A local snapshot is deferred and the log is kept.
    handle.parts.raft.trigger().snapshot().await.unwrap();
    while !handle.parts.snapshots.lacks_space() {
        assert!(matches!(handle.request(put("/a")).await, MetaResponse::Committed { .. }));
    }
    assert!(is_running(&handle) && handle.parts.snapshots.current().is_none());
    store.close().await;

    // A received snapshot is rejected, so the sender retries.
    let dir = tempfile::tempdir().unwrap();
    let mut state = MetaState::new();
    state.apply(&put("/b"));
    let state = state.to_snapshot().to_vec();
    let options =
        MetaOptions { start: Start::Join, transport: Some(Arc::new(NoPeers)), ..MetaOptions::single(NodeId(1)) };
    let store = MetaStore::open_with(dir.path(), options, files, fatal).await.unwrap();
    let handle = store.handle();
    for _again in 0..2 {
        let refused = handle.handle_peer_request(snapshot(1000, state.clone())).await.unwrap_err();
        assert!(refused.reason.contains("free some space"), "{refused}");
        assert!(is_running(&handle) && handle.parts.snapshots.current().is_none());
        assert_eq!((handle.metrics().keys, handle.status().last_applied), (1, None), "it is only in memory");
    }
    DISK_IS_FULL.store(false, Ordering::Relaxed);
    handle.handle_peer_request(snapshot(1000, state)).await.unwrap();
    assert_eq!(handle.metrics().keys, 1);
    assert!(handle.parts.snapshots.current().is_some());
    store.close().await;
}
