//! openraft's network layer, on top of a pluggable transport.

use crate::network::chunk_size::ChunkSize;
use crate::network::chunking::PeerClient;
use crate::network::messages::{PeerRequest, PeerResponse};
use crate::network::transport::{NO_TRANSPORT, PeerError, PeerFuture};
use crate::raft_types::{LogId, RaftTypes, Vote, log_bytes};
use base::NodeId;
use openraft::error::{InstallSnapshotError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// Backoff for an unreachable node. Shorter than the election timeout, so that a returning voter hears from the leader before it
/// campaigns.
const UNREACHABLE_PAUSE: Duration = Duration::from_millis(100);
/// Additional backoff for a node that rejects a snapshot: the leader sends it nothing else until it accepts.
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(400);

/// openraft's network factory; without a transport every node is unreachable.
pub(crate) struct PeerNetwork(pub(crate) Option<PeerClient>);

/// openraft's connection to one node.
///
/// Openraft times out an append after one heartbeat interval, whatever its size, and then retries it. So an append stays in
/// flight across calls, and the retry keeps waiting for it.
pub(crate) struct PeerConnection {
    to: NodeId,
    client: Option<PeerClient>,
    chunk_size: ChunkSize,
    /// The lock only makes the type `Sync`; access is exclusive.
    in_flight: Mutex<Option<InFlightAppend>>,
}

/// Entries that were sent and not yet acknowledged.
struct InFlightAppend {
    vote: Vote,
    prev_log_id: Option<LogId>,
    last: Option<LogId>,
    bytes: usize,
    since: Instant,
    response: PeerFuture<'static>,
}

type CallError<E> = RPCError<u64, openraft::EmptyNode, E>;

impl RaftNetworkFactory<RaftTypes> for PeerNetwork {
    type Network = PeerConnection;

    async fn new_client(&mut self, target: u64, _node: &openraft::EmptyNode) -> PeerConnection {
        let chunk_size = ChunkSize::default();
        let in_flight = Mutex::default();
        PeerConnection { to: NodeId(target), client: self.0.clone(), chunk_size, in_flight }
    }
}

impl InFlightAppend {
    /// Sends as many entries as fit into the chunk size, at least one.
    fn begin(client: PeerClient, to: NodeId, mut request: AppendEntriesRequest<RaftTypes>, chunk_size: usize) -> Self {
        let mut bytes = 0;
        let mut count = 0;
        for entry in &request.entries {
            let more = usize::try_from(log_bytes(std::slice::from_ref(entry))).unwrap_or(usize::MAX);
            if count > 0 && bytes + more > chunk_size {
                break;
            }
            bytes += more;
            count += 1;
        }
        request.entries.truncate(count);
        let vote = request.vote;
        let prev_log_id = request.prev_log_id;
        let last = request.entries.last().map(|entry| entry.log_id);
        let response = async move {
            let request = PeerRequest::Append(request);
            if bytes > chunk_size {
                client.call_chunked(to, request, Some(vote), chunk_size).await
            } else {
                client.call(to, request).await
            }
        };
        Self { vote, prev_log_id, last, bytes, since: Instant::now(), response: Box::pin(response) }
    }
}

impl PeerConnection {
    async fn exchange<E: std::error::Error>(&self, request: PeerRequest) -> Result<PeerResponse, CallError<E>> {
        let Some(client) = &self.client else { return Err(self.unreachable(NO_TRANSPORT)) };
        let response = client.call(self.to, request).await;
        response.map_err(|error| RPCError::Unreachable(Unreachable::new(&error)))
    }

    fn unexpected_response<E: std::error::Error>(&self) -> CallError<E> {
        self.unreachable("unexpected response type")
    }

    fn unreachable<E: std::error::Error>(&self, reason: &str) -> CallError<E> {
        RPCError::Unreachable(Unreachable::new(&PeerError::not_sent(self.to, reason)))
    }

    /// Sends entries, or keeps waiting for the append in flight. Also returns the last entry sent.
    async fn replicate(
        &mut self,
        request: AppendEntriesRequest<RaftTypes>,
    ) -> Result<(AppendEntriesResponse<u64>, Option<LogId>), CallError<RaftError<u64>>> {
        let Some(client) = self.client.clone() else { return Err(self.unreachable(NO_TRANSPORT)) };
        let to = self.to;
        let chunk_size = self.chunk_size.bytes();
        let in_flight = self.in_flight.get_mut().unwrap_or_else(PoisonError::into_inner);
        let is_same = |sent: &InFlightAppend| (sent.vote, sent.prev_log_id) == (request.vote, request.prev_log_id);
        if !in_flight.as_ref().is_some_and(is_same) {
            *in_flight = None;
        }
        let sent = in_flight.get_or_insert_with(|| InFlightAppend::begin(client, to, request, chunk_size));
        let reply = sent.response.as_mut().await;
        let bytes = sent.bytes;
        let last = sent.last;
        let took = sent.since.elapsed();
        *in_flight = None;
        match reply {
            Ok(PeerResponse::Append(response)) => {
                let chunks = u32::try_from(bytes.div_ceil(chunk_size)).unwrap_or(u32::MAX).max(1);
                self.chunk_size.record_response(bytes.min(chunk_size), took / chunks);
                Ok((response, last))
            }
            Ok(_) => Err(self.unexpected_response()),
            Err(error) => {
                self.chunk_size.record_timeout(bytes.min(chunk_size));
                Err(RPCError::Unreachable(Unreachable::new(&error)))
            }
        }
    }
}

impl RaftNetwork<RaftTypes> for PeerConnection {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<RaftTypes>,
        _option: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, CallError<RaftError<u64>>> {
        let Some(wanted) = request.entries.last().map(|entry| entry.log_id) else {
            let response = self.exchange(PeerRequest::Append(request)).await?;
            return if let PeerResponse::Append(response) = response {
                Ok(response)
            } else {
                Err(self.unexpected_response())
            };
        };
        match self.replicate(request).await? {
            (AppendEntriesResponse::Success, last) if last < Some(wanted) => {
                Ok(AppendEntriesResponse::PartialSuccess(last))
            }
            (response, _) => Ok(response),
        }
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<RaftTypes>,
        _option: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, CallError<RaftError<u64, InstallSnapshotError>>> {
        let response = self.exchange(PeerRequest::Snapshot(request)).await;
        if response.is_err() {
            // After a few tries openraft sends the whole snapshot again.
            tokio::time::sleep(SNAPSHOT_PAUSE).await;
        }
        match response? {
            PeerResponse::Snapshot(response) => Ok(response),
            PeerResponse::SnapshotRefused(error) => {
                Err(RPCError::RemoteError(RemoteError::new(self.to.0, RaftError::APIError(error))))
            }
            _ => Err(self.unexpected_response()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        _option: RPCOption,
    ) -> Result<VoteResponse<u64>, CallError<RaftError<u64>>> {
        let response = self.exchange(PeerRequest::Vote(request)).await?;
        if let PeerResponse::Vote(response) = response { Ok(response) } else { Err(self.unexpected_response()) }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(UNREACHABLE_PAUSE))
    }
}
