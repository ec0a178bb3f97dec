//! Test fixture: metadata nodes in one process, on a network with partitions, slow links and lost responses.

use base::NodeId;
use bytes::Bytes;
use meta::{
    Leadership, MemberChange, MetaHandle, MetaOptions, MetaStore, PeerError, PeerFuture, PeerRequest, PeerResponse,
    PeerTransport, Start,
};
use meta_api::{Admission, MetaRequest, MetaResponse, Write};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::time::Instant;

/// Carries requests between the nodes of a test, as bytes.
#[derive(Default)]
pub(crate) struct TestNetwork {
    nodes: Mutex<BTreeMap<NodeId, MetaHandle>>,
    cut: Mutex<BTreeSet<NodeId>>,
    /// A node that can send requests but receives none.
    unreachable: Mutex<Option<NodeId>>,
    pub(crate) sent_by_unreachable: watch::Sender<u64>,
    /// A node of a version that cannot decode the requests that ask what it supports.
    pub(crate) older: Mutex<Option<NodeId>>,
    /// Larger requests are not sent.
    pub(crate) request_bytes_max: Mutex<Option<usize>>,
    /// Every n-th forwarded write loses its response; 0 for none.
    lose_every: Mutex<u64>,
    writes_sent: Mutex<u64>,
    responses_lost: Mutex<u64>,
    /// Slow links by destination: bytes per second, and when the link becomes idle.
    slow: Mutex<BTreeMap<NodeId, (usize, Instant)>>,
}

impl TestNetwork {
    /// Limits the bandwidth to the node from now on.
    pub(crate) fn slow_down(&self, node: NodeId, bytes_per_second: usize) {
        self.slow.lock().unwrap().insert(node, (bytes_per_second, Instant::now()));
    }

    /// The arrival time of a message sent now. Messages queue in order, even if their sender has given up.
    fn arrival(&self, to: NodeId, bytes: usize) -> Instant {
        let now = Instant::now();
        let mut slow = self.slow.lock().unwrap();
        let Some((bytes_per_second, free_at)) = slow.get_mut(&to) else { return now };
        *free_at = now.max(*free_at) + Duration::from_secs(1) * bytes as u32 / *bytes_per_second as u32;
        *free_at
    }

    /// Whether the answer of this request gets lost.
    fn loses(&self, request: &PeerRequest) -> bool {
        let every = *self.lose_every.lock().unwrap();
        if every == 0 || !matches!(request, PeerRequest::Write(_)) {
            return false;
        }
        let mut sent = self.writes_sent.lock().unwrap();
        *sent += 1;
        let loses = sent.is_multiple_of(every);
        *self.responses_lost.lock().unwrap() += u64::from(loses);
        loses
    }

    pub(crate) fn drop_write_responses(&self, every: u64) {
        *self.lose_every.lock().unwrap() = every;
    }

    pub(crate) fn responses_lost(&self) -> u64 {
        *self.responses_lost.lock().unwrap()
    }

    /// Partitions the node from all others.
    pub(crate) fn cut(&self, node: NodeId) {
        self.cut.lock().unwrap().insert(node);
    }

    pub(crate) fn set_unreachable(&self, node: Option<NodeId>) {
        *self.unreachable.lock().unwrap() = node;
    }

    pub(crate) fn heal(&self, node: NodeId) {
        self.cut.lock().unwrap().remove(&node);
    }
}

/// Connection timeout, as in `peer`: a message that takes longer blocks the pings.
const SILENCE_MAX: Duration = Duration::from_secs(1);

/// One node's end of the test network.
struct TestTransport {
    from: NodeId,
    network: Arc<TestNetwork>,
}

impl PeerTransport for TestTransport {
    /// A node that a test reports as exited counts as such, even if it still sends.
    fn has_hung_up(&self, _node: NodeId) -> bool {
        true
    }

    fn exchange(&self, to: NodeId, request: PeerRequest) -> PeerFuture<'_> {
        let deaf = *self.network.unreachable.lock().unwrap();
        self.network.sent_by_unreachable.send_modify(|asked| *asked += u64::from(deaf == Some(self.from)));
        let is_cut = {
            let cut = self.network.cut.lock().unwrap();
            cut.contains(&to) || cut.contains(&self.from) || deaf == Some(to)
        };
        let node = self.network.nodes.lock().unwrap().get(&to).filter(|_| !is_cut).cloned();
        let loses = self.network.loses(&request);
        Box::pin(async move {
            let Some(node) = node else { return Err(PeerError::not_sent(to, "switched off")) };
            let is_probe = matches!(request, PeerRequest::SupportsAdmitted | PeerRequest::SupportsLargeState);
            if is_probe && *self.network.older.lock().unwrap() == Some(to) {
                return Err(PeerError::unanswered(to, "an unknown request"));
            }
            let request = request.encode().unwrap();
            if self.network.request_bytes_max.lock().unwrap().is_some_and(|max| request.len() > max) {
                return Err(PeerError::not_sent(to, "too large"));
            }
            let arrival = self.network.arrival(to, request.len());
            if arrival > Instant::now() + SILENCE_MAX {
                tokio::time::sleep(SILENCE_MAX).await;
                return Err(PeerError::unanswered(to, "nothing was heard of it for too long"));
            }
            tokio::time::sleep_until(arrival).await;
            let request = PeerRequest::decode(&request).unwrap();
            let response = node.handle_peer_request(request).await?;
            if loses {
                return Err(PeerError::unanswered(to, "the answer was lost"));
            }
            Ok(PeerResponse::decode(&response.encode().unwrap()).unwrap())
        })
    }
}

/// Nodes 1 to n of one region.
pub(crate) struct Cluster {
    dir: TempDir,
    pub(crate) network: Arc<TestNetwork>,
    stores: BTreeMap<NodeId, MetaStore>,
    /// For the nodes that start from now on.
    pub(crate) admission: Admission,
    pub(crate) raised_limit: Option<u64>,
}

impl Cluster {
    /// A region with only the seed node 1.
    pub(crate) async fn bootstrap() -> Self {
        let network = Arc::default();
        let admission = Admission::default();
        let mut cluster =
            Self { dir: tempfile::tempdir().unwrap(), network, stores: BTreeMap::new(), admission, raised_limit: None };
        cluster.start(1, Start::Bootstrap).await;
        cluster
    }

    /// A seed node and two joiners, all voters.
    pub(crate) async fn of_three() -> Self {
        let mut cluster = Self::bootstrap().await;
        for node in [2, 3] {
            cluster.start(node, Start::Join).await;
            cluster.node(1).change_members(MemberChange::AddLearner(NodeId(node))).await.unwrap();
            cluster.node(1).change_members(MemberChange::Promote(NodeId(node))).await.unwrap();
        }
        cluster
    }

    pub(crate) fn dir(&self, node: u64) -> PathBuf {
        self.dir.path().join(node.to_string())
    }

    pub(crate) async fn start(&mut self, node: u64, start: Start) {
        let id = NodeId(node);
        let transport = TestTransport { from: id, network: Arc::clone(&self.network) };
        let options = MetaOptions {
            start,
            transport: Some(Arc::new(transport)),
            admission: self.admission,
            raised_limit: self.raised_limit,
            ..MetaOptions::single(id)
        };
        let store = MetaStore::open(&self.dir(node), options, |cause| panic!("unexpected: {cause}")).await.unwrap();
        self.network.nodes.lock().unwrap().insert(id, store.handle());
        self.stores.insert(id, store);
    }

    pub(crate) async fn stop(&mut self, node: NodeId) {
        self.network.nodes.lock().unwrap().remove(&node);
        self.stores.remove(&node).unwrap().close().await;
    }

    /// Stops an idle node, and undoes what it writes on a clean shutdown.
    pub(crate) async fn kill(&mut self, node: NodeId) {
        let paths = std::fs::read_dir(self.dir(node.0)).unwrap().map(|entry| entry.unwrap().path());
        let files: Vec<_> = paths.map(|path| (std::fs::read(&path).unwrap(), path)).collect();
        self.stop(node).await;
        for (content, path) in files {
            std::fs::write(path, content).unwrap();
        }
    }

    pub(crate) fn node(&self, node: u64) -> MetaHandle {
        self.stores[&NodeId(node)].handle()
    }

    /// A leader that `witness` knows and that is not `not`.
    pub(crate) async fn leader(&self, witness: u64, not: Option<NodeId>) -> NodeId {
        let mut leadership = self.node(witness).leadership();
        let is_new = |known: &Leadership| known.leader.is_some() && known.leader != not;
        leadership.wait_for(is_new).await.unwrap().leader.unwrap()
    }

    /// Two nodes that do not lead.
    pub(crate) async fn followers(&self) -> [u64; 2] {
        let leader = self.leader(1, None).await.0;
        let mut others = (1..=3).filter(|node| *node != leader);
        [others.next().unwrap(), others.next().unwrap()]
    }
}

pub(crate) fn put(key: &str, value: &str) -> MetaRequest {
    let write = Write::Put { key: key.to_owned(), value: Bytes::copy_from_slice(value.as_bytes()) };
    MetaRequest::Txn { compare: vec![], writes: vec![write] }
}

/// Retries the put, which is idempotent, until it commits.
pub(crate) async fn must_put(handle: &MetaHandle, key: &str, value: &str) {
    loop {
        match handle.request(put(key, value)).await {
            MetaResponse::Committed { .. } => return,
            MetaResponse::Unavailable { .. } => (),
            other => panic!("{other:?}"),
        }
    }
}

pub(crate) async fn value(handle: &MetaHandle, key: &str) -> Option<String> {
    loop {
        match handle.request(MetaRequest::Get { key: key.to_owned() }).await {
            MetaResponse::Value(item) => return item.map(|item| String::from_utf8(item.value.to_vec()).unwrap()),
            MetaResponse::Unavailable { .. } => (),
            other => panic!("a value, not {other:?}"),
        }
    }
}
