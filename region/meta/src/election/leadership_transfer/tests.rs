//! Tests with three voters, some with size-limited logs.

use crate::storage::wal::FileOptions;
use crate::{
    Connectivity, Leadership, MemberChange, MetaHandle, MetaOptions, MetaStore, PeerError, PeerFuture, PeerRequest,
    PeerResponse, PeerTransport, Start,
};
use base::NodeId;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse, Write};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

const SMALL: u64 = 512 << 10;
const LARGE: u64 = 64 << 20;
/// More than a small log holds.
const WRITES: u64 = 600;
const WRITERS: u64 = 24;
const MOVES: u32 = 3;
const WAIT_MAX: Duration = Duration::from_secs(20);

#[derive(Default)]
struct TestNetwork {
    nodes: Mutex<BTreeMap<NodeId, MetaHandle>>,
    /// While set, forwarded writes are held in transit.
    hold: watch::Sender<bool>,
    held: watch::Sender<usize>,
    /// The nodes that have received a pre-vote request.
    polled: Mutex<BTreeSet<NodeId>>,
}

struct TestTransport(Arc<TestNetwork>);

impl PeerTransport for TestTransport {
    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_> {
        let node = self.0.nodes.lock().unwrap().get(&to).cloned();
        Box::pin(async move {
            let node = node.ok_or_else(|| PeerError::not_sent(to, "it is down"))?;
            if matches!(request, PeerRequest::Write(_)) && *self.0.hold.borrow() {
                self.0.held.send_modify(|held| *held += 1);
                self.0.hold.subscribe().wait_for(|hold| !hold).await.unwrap();
            }
            if matches!(request, PeerRequest::PreVote) {
                self.0.polled.lock().unwrap().insert(to);
            }
            let response: PeerResponse = node.handle_peer_request(request).await?;
            Ok(response)
        })
    }
}

struct Region {
    dir: TempDir,
    network: Arc<TestNetwork>,
    stores: BTreeMap<u64, MetaStore>,
}

impl Region {
    /// Three voters with logs of at most so many bytes; node 1 leads.
    async fn new(sizes: [u64; 3]) -> Self {
        let mut region = Self { dir: tempfile::tempdir().unwrap(), network: Arc::default(), stores: BTreeMap::new() };
        region.start(1, sizes[0]).await;
        for node in [2, 3] {
            region.start(node, sizes[usize::try_from(node).unwrap() - 1]).await;
            region.node(1).change_members(MemberChange::AddLearner(NodeId(node))).await.unwrap();
            region.node(1).change_members(MemberChange::Promote(NodeId(node))).await.unwrap();
        }
        for node in 1..=3 {
            region.set_exited(node, &[]);
        }
        region
    }

    async fn start(&mut self, node: u64, file_bytes_max: u64) {
        let start = if node == 1 { Start::Bootstrap } else { Start::Join };
        let transport: Arc<dyn PeerTransport> = Arc::new(TestTransport(Arc::clone(&self.network)));
        let options = MetaOptions { start, transport: Some(transport), ..MetaOptions::single(NodeId(node)) };
        let files = FileOptions {
            ahead_bytes: 256 << 10,
            rewrite_bytes_min: 1 << 30,
            file_bytes_max,
            ..FileOptions::PRODUCTION
        };
        let fatal = move |cause| panic!("a full disk is not fatal to node {node}: {cause}");
        let store = MetaStore::open_with(&self.dir.path().join(node.to_string()), options, files, fatal).await.unwrap();
        self.network.nodes.lock().unwrap().insert(NodeId(node), store.handle());
        self.stores.insert(node, store);
    }

    async fn stop(&mut self, node: u64) {
        self.network.nodes.lock().unwrap().remove(&NodeId(node));
        self.stores.remove(&node).unwrap().close().await;
    }

    fn node(&self, node: u64) -> MetaHandle {
        self.stores[&node].handle()
    }

    /// Reports to `node` that all other nodes are connected, except those in `gone`.
    fn set_exited(&self, node: u64, gone: &[u64]) {
        let nodes =
            |is_gone| (1..=3).filter(move |other| *other != node && gone.contains(other) == is_gone).map(NodeId);
        self.node(node)
            .set_connectivity(Connectivity { connected: nodes(false).collect(), exited: nodes(true).collect() });
    }

    /// Waits until `node` knows a matching leader.
    async fn wait_for_leader(&self, node: u64, is_awaited: impl Fn(NodeId) -> bool) {
        let mut leadership = self.node(node).leadership();
        leadership.wait_for(|known| known.leader.is_some_and(&is_awaited)).await.unwrap();
    }

    fn leadership(&self, node: u64) -> Leadership {
        *self.node(node).leadership().borrow()
    }
}

fn write(number: u64) -> MetaRequest {
    let write = Write::Put { key: format!("/k/{number}"), value: Bytes::from(vec![7; 1000]) };
    MetaRequest::Txn { compare: vec![], writes: vec![write] }
}

async fn put(handle: &MetaHandle, number: u64) -> MetaResponse {
    handle.request(write(number)).await
}

/// Whether the key exists; retries while unavailable.
async fn has(handle: &MetaHandle, number: u64) -> bool {
    loop {
        match handle.request(MetaRequest::Get { key: format!("/k/{number}") }).await {
            MetaResponse::Value(value) => return value.is_some(),
            MetaResponse::Unavailable { .. } => (),
            other => panic!("{other:?}"),
        }
    }
}

/// Issues all writes concurrently across all nodes, with reads in between on the `readers`.
async fn write_everywhere(region: &Region, readers: RangeInclusive<u64>) {
    let mut writers = JoinSet::new();
    for first in 0..WRITERS {
        let node = 1 + first % 3;
        let handle = region.node(node);
        let reads = readers.contains(&node);
        writers.spawn(async move {
            for number in (first..WRITES).step_by(usize::try_from(WRITERS).unwrap()) {
                let mut response = put(&handle, number).await;
                while matches!(&response, MetaResponse::Unavailable { reason } if reason.contains("lost its leadership"))
                {
                    response = put(&handle, number).await; // The write was in flight during the leader change.
                }
                assert!(matches!(response, MetaResponse::Committed { .. }), "write {number}: {response:?}");
                if reads {
                    let read = handle.request(MetaRequest::Get { key: format!("/k/{number}") }).await;
                    assert!(matches!(read, MetaResponse::Value(Some(_))), "read {number}: {read:?}");
                }
            }
        });
    }
    while let Some(ended) = writers.join_next().await {
        ended.unwrap();
    }
}

#[tokio::test]
async fn a_leader_with_a_full_log_steps_down_and_every_write_succeeds() {
    let mut region = Region::new([SMALL, LARGE, LARGE]).await;
    assert_eq!(region.leadership(2).leader, Some(NodeId(1)));
    write_everywhere(&region, 2..=3).await;
    let led = region.leadership(2);
    assert_ne!(led.leader, Some(NodeId(1)));
    assert!(has(&region.node(3), WRITES - 1).await);
    region.stop(1).await;
    region.start(1, LARGE).await;
    assert!(has(&region.node(1), WRITES - 1).await, "with room it gets what it missed");
    assert_eq!(region.leadership(2).term, led.term, "no new election was held");
}

#[tokio::test]
async fn the_lead_moves_under_load_and_no_request_is_refused() {
    let region = Region::new([LARGE, LARGE, LARGE]).await;
    let moves = async {
        for round in 0..MOVES {
            let leader = region.leadership(2).leader.unwrap().0;
            // The leader stays if the others do not elect one in time; retry then.
            while !region.node(leader).parts.transfer.step_down().await {}
            region.wait_for_leader(2, |now| now.0 != leader).await;
            // Commit a write between moves, so that no write starves.
            let response = put(&region.node(2), WRITES + u64::from(round)).await;
            assert!(matches!(response, MetaResponse::Committed { .. }), "after move {round}: {response:?}");
        }
    };
    tokio::join!(write_everywhere(&region, 1..=3), moves);
}

#[tokio::test]
async fn two_nodes_that_take_each_other_for_the_leader_do_not_wait_for_each_other() {
    let region = Region::new([LARGE, LARGE, LARGE]).await;
    region.network.hold.send_replace(true);
    let mut held = region.network.held.subscribe();
    let mut writes = JoinSet::new();
    let mut send = |node| {
        let handle = region.node(node);
        writes.spawn(async move { put(&handle, node).await });
    };
    // To node 1, which leads.
    (2..=3).for_each(&mut send);
    held.wait_for(|held| *held == 2).await.unwrap();
    while !region.node(1).parts.transfer.step_down().await {}
    region.wait_for_leader(1, |leader| leader != NodeId(1)).await;
    send(1);
    held.wait_for(|held| *held == 3).await.unwrap();
    region.network.hold.send_replace(false);
    for response in writes.join_all().await {
        assert!(matches!(response, MetaResponse::Committed { .. }), "WriteQueue I5: {response:?}");
    }
}

#[tokio::test]
async fn leader_only_writes_are_not_forwarded() {
    let region = Region::new([LARGE, LARGE, LARGE]).await;
    let response = region.node(2).write_as_leader(write(1)).await;
    assert!(
        matches!(&response, MetaResponse::Unavailable { reason } if reason.contains("does not lead")),
        "{response:?}"
    );
    let response = region.node(1).write_as_leader(write(2)).await;
    assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
    assert!(!has(&region.node(3), 1).await, "WriteQueue I5: it was not passed on");
    assert!(has(&region.node(3), 2).await);
}

#[tokio::test]
async fn leader_only_writes_do_not_queue_behind_forwarded_ones() {
    let region = Region::new([LARGE, LARGE, LARGE]).await;
    region.network.hold.send_replace(true);
    let mut held = region.network.held.subscribe();
    let mut writes = JoinSet::new();
    for node in [2, 3] {
        let handle = region.node(node);
        writes.spawn(async move { put(&handle, node).await });
    }
    held.wait_for(|held| *held == 2).await.unwrap();
    while !region.node(1).parts.transfer.step_down().await {}
    region.wait_for_leader(1, |leader| leader != NodeId(1)).await;
    let leader = region.leadership(1).leader.unwrap();
    region.wait_for_leader(leader.0, |known| known == leader).await;
    let response = region.node(leader.0).write_as_leader(write(4)).await;
    assert!(matches!(response, MetaResponse::Committed { .. }), "WriteQueue I5: {response:?}");
    region.network.hold.send_replace(false);
    for response in writes.join_all().await {
        assert!(matches!(response, MetaResponse::Committed { .. }), "{response:?}");
    }
}

#[tokio::test]
async fn a_follower_with_a_full_log_causes_no_election_and_recovers() {
    let mut region = Region::new([LARGE, SMALL, LARGE]).await;
    let led = region.leadership(3);
    let mut watch = region.node(2).watch(&["/k"]).await.unwrap();
    for number in 0..WRITES {
        let response = put(&region.node(1), number).await;
        assert!(matches!(response, MetaResponse::Committed { .. }), "write {number}: {response:?}");
    }
    for number in 0..WRITES {
        let events = tokio::time::timeout(WAIT_MAX, watch.events.next()).await.expect("its watchers miss no change");
        assert_eq!(events.unwrap()[0].key, format!("/k/{number}"));
    }
    assert!(region.node(2).status().last_log < Some(WRITES), "it has no room for all");
    assert!(has(&region.node(2), WRITES - 1).await);
    assert!(matches!(put(&region.node(2), WRITES).await, MetaResponse::Committed { .. }));
    assert!(has(&region.node(2), WRITES).await, "it reads what it has written");
    assert_eq!(region.leadership(3), led);
    region.stop(2).await;
    region.start(2, LARGE).await;
    assert!(has(&region.node(2), WRITES - 1).await);
    assert_eq!(region.leadership(3), led);
}

#[tokio::test]
async fn a_follower_with_a_full_log_catches_up_after_the_leader_has_purged_entries() {
    let mut region = Region::new([LARGE, SMALL, LARGE]).await;
    for number in 0..2 * WRITES {
        assert!(matches!(put(&region.node(1), number).await, MetaResponse::Committed { .. }));
    }
    region.stop(2).await;
    let raft = region.node(1).parts.raft.clone();
    raft.trigger().snapshot().await.unwrap();
    raft.wait(Some(WAIT_MAX)).metrics(|metrics| metrics.purged.is_some(), "purge").await.unwrap();
    assert!(matches!(put(&region.node(1), 2 * WRITES).await, MetaResponse::Committed { .. }));
    region.start(2, SMALL).await;
    let caught_up = async { while !region.node(2).catch_up().await {} };
    tokio::time::timeout(WAIT_MAX, caught_up).await.expect("it catches up");
    assert_eq!(region.node(2).watch(&["/k"]).await.unwrap().items, region.node(1).watch(&["/k"]).await.unwrap().items);
    assert!(region.node(2).status().last_log < Some(WRITES), "it has stored nothing");
}

#[tokio::test]
async fn if_all_logs_are_full_the_leader_stays_and_serves_reads() {
    let region = Region::new([SMALL, SMALL, SMALL]).await;
    let mut refused = None;
    for number in 0..WRITES {
        if let MetaResponse::Unavailable { reason } = put(&region.node(1), number).await {
            refused = Some((number, reason));
            break;
        }
    }
    let (number, reason) = refused.unwrap();
    assert!(reason.contains("the disk is full"), "{reason}");
    assert!(has(&region.node(1), number - 1).await);
    assert!(!has(&region.node(1), number).await);
}

/// `cargo xtask chaos "kill leader"` measures that this is faster than Raft's own timer.
#[tokio::test]
async fn an_exited_leader_is_replaced_after_a_pre_vote() {
    let mut region = Region::new([LARGE; 3]).await;
    assert!(matches!(put(&region.node(1), 1).await, MetaResponse::Committed { .. }));
    for node in [2, 3] {
        region.set_exited(node, &[1]);
    }
    region.stop(1).await;
    for node in [2, 3] {
        region.wait_for_leader(node, |leader| leader != NodeId(1)).await;
        assert!(has(&region.node(node), 1).await);
    }
    assert!(!region.network.polled.lock().unwrap().is_empty());
}

/// Simulates a firewall that refuses connections in one direction: the term must not rise.
#[tokio::test]
async fn a_leader_that_refuses_connections_but_sends_heartbeats_stays() {
    let region = Region::new([LARGE; 3]).await;
    let led = region.leadership(3);
    let begun = Instant::now();
    for node in [2, 3] {
        region.node(node).set_connectivity(Connectivity {
            connected: (1..=3).filter(|other| *other != node).map(NodeId).collect(),
            exited: [NodeId(1)].into(),
        });
    }
    let mut number = 0;
    while begun.elapsed() < Duration::from_millis(1200) {
        let response = put(&region.node(1), number % 64).await;
        assert!(matches!(response, MetaResponse::Committed { .. }), "write {number}: {response:?}");
        number += 1;
    }
    assert_eq!([2, 3].map(|node| region.leadership(node)), [led, led]);
}
