//! Tests with directories from older versions, which purged the log before the snapshot was durable.

use super::*;
use crate::fatal::FatalSwitch;
use crate::raft_types::{LogId, Vote};
use crate::storage::directory::{LOG_FILE, open_directory};
use crate::storage::log_store::LogStore;
use crate::storage::snapshots::SnapshotCoverage;
use crate::{
    MemberChange, MetaHandle, MetaOptions, MetaStore, PeerError, PeerFuture, PeerRequest, PeerTransport, Start,
};
use base::NodeId;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse, Write};
use openraft::raft::VoteRequest;
use openraft::storage::RaftLogStorage as _;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// More entries than a leader keeps after a snapshot.
const WRITES: u64 = 300;

fn no_fatal() -> FatalSwitch {
    FatalSwitch::new(|cause| panic!("unexpected: {cause}"))
}

/// Purges the whole log, whatever the snapshot holds.
async fn purge_everything(dir: &Path, vote: Option<Vote>) -> LogId {
    let found = RecoveredLog::read(&dir.join(LOG_FILE), FileOptions::PRODUCTION).unwrap();
    let mut log = LogStore::start(found, SnapshotCoverage::everything(), no_fatal()).unwrap();
    if let Some(vote) = vote {
        log.save_vote(&vote).await.unwrap();
    }
    let last = log.get_log_state().await.unwrap().last_log_id.unwrap();
    log.purge(last).await.unwrap();
    last
}

type Nodes = Arc<Mutex<BTreeMap<NodeId, MetaHandle>>>;

struct TestTransport(Nodes);

impl PeerTransport for TestTransport {
    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_> {
        let node = self.0.lock().unwrap().get(&to).cloned();
        Box::pin(async move {
            node.ok_or_else(|| PeerError::not_sent(to, "it is down"))?.handle_peer_request(request).await
        })
    }
}

async fn start(dir: &Path, nodes: &Nodes, node: u64, start: Start) -> MetaStore {
    let transport: Arc<dyn PeerTransport> = Arc::new(TestTransport(Arc::clone(nodes)));
    let options = MetaOptions { start, transport: Some(transport), ..MetaOptions::single(NodeId(node)) };
    let fatal = |cause| panic!("unexpected: {cause}");
    let store = MetaStore::open(&dir.join(node.to_string()), options, fatal).await.unwrap();
    nodes.lock().unwrap().insert(NodeId(node), store.handle());
    store
}

async fn stop(nodes: &Nodes, node: u64, store: MetaStore) {
    nodes.lock().unwrap().remove(&NodeId(node));
    store.close().await;
}

async fn put(handle: &MetaHandle, number: u64) {
    let write = Write::Put { key: format!("/{number}"), value: Bytes::from_static(b"v") };
    let response = handle.request(MetaRequest::Txn { compare: vec![], writes: vec![write] }).await;
    assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
}

#[tokio::test]
async fn a_voter_that_lost_a_snapshot_while_it_installed_it_gets_the_metadata_from_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let nodes = Nodes::default();
    let seed = start(dir.path(), &nodes, 1, Start::Bootstrap).await;
    let mut others = BTreeMap::new();
    for node in [2, 3] {
        others.insert(node, start(dir.path(), &nodes, node, Start::Join).await);
        seed.handle().change_members(MemberChange::AddLearner(NodeId(node))).await.unwrap();
        seed.handle().change_members(MemberChange::Promote(NodeId(node))).await.unwrap();
    }
    // The seed node has a snapshot, and a log that starts after it.
    for number in 0..WRITES {
        put(&seed.handle(), number).await;
    }
    let raft = seed.handle().parts.raft.clone();
    raft.trigger().snapshot().await.unwrap();
    raft.wait(None).metrics(|metrics| metrics.purged.is_some(), "the log is purged").await.unwrap();
    drop(raft);
    for (node, store) in others {
        stop(&nodes, node, store).await;
    }
    stop(&nodes, 1, seed).await;
    let floor = purge_everything(&dir.path().join("3"), None).await;

    let lost = start(dir.path(), &nodes, 3, Start::Join).await;
    let vote_floor = lost.handle().parts.vote_floor.clone();
    assert!(vote_floor.is_active() && vote_floor.floor() == Some(floor));
    let shorter = LogId::new(floor.leader_id, floor.index - 1);
    let vote_request =
        |last_log_id| PeerRequest::Vote(VoteRequest { vote: Vote::new(99, 2), last_log_id: Some(last_log_id) });
    let refused = lost.handle().handle_peer_request(vote_request(shorter)).await.unwrap_err();
    assert!(refused.reason.contains("is recovering log entries"), "VoteFloor I1: {refused}");
    // The vote floor survives a restart.
    stop(&nodes, 3, lost).await;
    let lost = start(dir.path(), &nodes, 3, Start::Join).await;
    assert!(lost.handle().parts.vote_floor.is_active(), "VoteFloor I2");

    let seed = start(dir.path(), &nodes, 1, Start::Join).await;
    put(&lost.handle(), WRITES).await;
    for number in [0, WRITES] {
        let read = lost.handle().request(MetaRequest::Get { key: format!("/{number}") }).await;
        assert!(matches!(read, MetaResponse::Value(Some(_))), "{read:?}");
    }
    assert!(!lost.handle().parts.vote_floor.is_active());
    // Its vote counted: without it the seed node could not have become leader.
    stop(&nodes, 3, lost).await;
    stop(&nodes, 1, seed).await;
}

#[tokio::test]
async fn a_former_leader_or_single_node_fails_to_open_with_the_remedy() {
    for (others, leader) in [(Peers::None, 2), (Peers::Reachable, 1)] {
        let dir = tempfile::tempdir().unwrap();
        let store = MetaStore::open(dir.path(), MetaOptions::single(NodeId(1)), |_| ()).await.unwrap();
        store.close().await;
        purge_everything(dir.path(), Some(Vote::new_committed(7, leader))).await;
        let before = std::fs::read(dir.path().join(LOG_FILE)).unwrap();
        let refused = open_directory(dir.path(), 1, FileOptions::PRODUCTION, others, &no_fatal());
        let refused = refused.map(|_| ()).unwrap_err().to_string();
        assert!(refused.contains("no snapshot covers the earlier entries"), "{refused}");
        assert!(refused.contains("join again as a new node"), "{refused}");
        assert_eq!(std::fs::read(dir.path().join(LOG_FILE)).unwrap(), before, "nothing was changed");
    }
}
