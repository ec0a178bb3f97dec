//! Handling of Raft RPCs and forwarded requests from other metadata nodes.

use crate::election::leader_tracker::LeaderAt;
use crate::election::leadership_transfer::LEADER_SPACE_BYTES;
use crate::handle::HandleParts;
use crate::network::messages::{FRAME_BYTES_MAX, PeerRequest, PeerResponse, RequestChunk, WriteOutcome};
use crate::network::transport::PeerError;
use crate::raft_types::{HEARTBEAT_MS, RaftTypes, SnapshotChunk, Vote, WriteBatch, log_bytes};
use crate::requests::read_queue::ReadIndexError;
use crate::storage::snapshots::{ChunkError, ChunkOutcome};
use base::NodeId;
use meta_api::MetaResponse;
use openraft::error::{InstallSnapshotError, SnapshotMismatch};
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotResponse, VoteRequest};
use openraft::{Snapshot, SnapshotMeta, SnapshotSegmentId};
use std::sync::Arc;
use std::time::Duration;

/// Error text when the log has no space for entries or a snapshot.
const NO_SPACE: &str = "its metadata log has no room: free some space on its disk";
/// Error text for a leader that resends a snapshot too soon.
const STILL_WRITING: &str = "it is still writing the previous snapshot";
/// Error text for a candidate whose log ends below this node's vote floor.
const BELOW_VOTE_FLOOR: &str = "it is recovering log entries that this candidate does not have";
/// Maximum bytes of conflicting values in one response. A write whose conflict does not fit gets `Unavailable`.
const CONFLICT_BYTES_MAX: usize = FRAME_BYTES_MAX / 2;
/// While entries or a snapshot are written, openraft responds to nothing and the leader sends no heartbeats.
const LEASE_RENEW_EVERY: Duration = Duration::from_millis(HEARTBEAT_MS);

/// Handles a peer's request.
pub(crate) async fn handle_request(parts: &HandleParts, request: PeerRequest) -> Result<PeerResponse, PeerError> {
    let is_from_leader = matches!(request, PeerRequest::Append(_) | PeerRequest::Snapshot(_));
    let response = dispatch(parts, request).await;
    // Only now: Raft's election timer has expired long ago, and is reset when Raft handles the request.
    if is_from_leader {
        crate::election::rejoin::mark_rejoined(&parts.has_rejoined);
    }
    response
}

async fn dispatch(parts: &HandleParts, request: PeerRequest) -> Result<PeerResponse, PeerError> {
    match request {
        PeerRequest::Append(request) => while_renewing_lease(parts, request.vote, append(parts, request)).await,
        PeerRequest::Vote(request) if parts.vote_floor.forbids(request.last_log_id) => {
            Err(failed(parts.node, BELOW_VOTE_FLOOR))
        }
        PeerRequest::Vote(request) => vote(parts, request).await,
        PeerRequest::PreVote => parts
            .pre_vote
            .local_response()
            .await
            .map(PeerResponse::PreVote)
            .ok_or_else(|| failed(parts.node, "it has stopped")),
        PeerRequest::Snapshot(chunk) => while_renewing_lease(parts, chunk.vote, snapshot(parts, chunk)).await,
        PeerRequest::Chunk(chunk) => receive_chunk(parts, &chunk).await,
        PeerRequest::Write(batch) => Ok(PeerResponse::Write(write(parts, batch).await)),
        PeerRequest::ReadIndex => match parts.reads.read_index().await {
            Ok(read_index) => Ok(PeerResponse::ReadIndex(read_index)),
            Err(reason) => read_error_response(parts.node, &reason),
        },
        PeerRequest::Read(request) => match parts.reads.current_for_peer().await {
            Ok(()) => Ok(PeerResponse::Read(parts.read(&request))),
            Err(reason) => read_error_response(parts.node, &reason),
        },
        PeerRequest::Change(change) => match parts.leader_tracker.leader() {
            LeaderAt::Local => Ok(PeerResponse::Change(parts.members.change_for_peer(change).await)),
            LeaderAt::Peer(_) | LeaderAt::Unknown => Ok(PeerResponse::NotLeader),
        },
        PeerRequest::Membership => Ok(PeerResponse::Membership(parts.applied.read().membership.clone())),
        PeerRequest::SupportsAdmitted => Ok(PeerResponse::SupportsAdmitted),
        PeerRequest::SupportsLargeState => Ok(PeerResponse::SupportsLargeState),
        PeerRequest::Committed { from } => Ok(PeerResponse::Committed(parts.apply_ahead.committed_entries(from))),
        PeerRequest::HasSpace => Ok(PeerResponse::HasSpace(parts.transfer.space().ensure(LEADER_SPACE_BYTES).await)),
    }
}

/// Handles a vote request, ignoring the lease of a leader that has exited (`fast_election`).
async fn vote(parts: &HandleParts, request: VoteRequest<u64>) -> Result<PeerResponse, PeerError> {
    let term = request.vote.leader_id().term;
    if parts.pre_vote.local_response().await.is_some_and(|own| own.yields_to(term, request.last_log_id)) {
        // Openraft has no call that ends a lease, but it adopts a higher term from a snapshot and skips an empty snapshot. A
        // candidate's vote names no leader, and is granted only by Raft's own log comparison below.
        let empty = Snapshot { meta: SnapshotMeta::default(), snapshot: Box::default() };
        parts.raft.install_full_snapshot(request.vote, empty).await.map_err(|error| failed(parts.node, error))?;
    }
    parts.raft.vote(request).await.map(PeerResponse::Vote).map_err(|error| failed(parts.node, error))
}

/// Stores a snapshot chunk, and passes the snapshot to Raft once it is complete. Each chunk counts as a heartbeat, because the
/// leader sends nothing else meanwhile.
async fn snapshot(parts: &HandleParts, chunk: SnapshotChunk) -> Result<PeerResponse, PeerError> {
    renew_lease(parts, chunk.vote).await;
    let vote =
        parts.raft.with_raft_state(|state| *state.vote_ref()).await.map_err(|error| failed(parts.node, error))?;
    let is_from_leader = chunk.vote >= vote;
    if !is_from_leader {
        return Ok(PeerResponse::Snapshot(InstallSnapshotResponse { vote }));
    }

    let chunk = Arc::new(chunk);
    let outcome = store_chunk(parts, Arc::clone(&chunk)).await;
    let is_full = matches!(outcome, Err(ChunkError::NoSpace));
    if let Some(wants_more) = parts.apply_ahead.take_chunk(&chunk, is_full).await {
        parts.transfer.record_stored(false);
        let response = PeerResponse::Snapshot(InstallSnapshotResponse { vote });
        return if wants_more { Ok(response) } else { Err(failed(parts.node, NO_SPACE)) };
    }

    let response = match outcome {
        Ok(ChunkOutcome::Stored) => InstallSnapshotResponse { vote },
        Ok(ChunkOutcome::Complete(data)) => {
            let snapshot = Snapshot { meta: chunk.meta.clone(), snapshot: Box::new(data) };
            let installed = parts.raft.install_full_snapshot(chunk.vote, snapshot).await;
            let snapshots = Arc::clone(&parts.snapshots);
            let _ = tokio::task::spawn_blocking(move || snapshots.discard_unneeded()).await;
            installed.map_err(|error| failed(parts.node, error))?.into()
        }
        Ok(ChunkOutcome::OutOfOrder) => return Ok(restart_transfer(&chunk)),
        Ok(ChunkOutcome::Busy) => return Err(failed(parts.node, STILL_WRITING)),
        Err(ChunkError::Failed(reason)) => return Err(failed(parts.node, reason)),
        Err(ChunkError::NoSpace) => {
            parts.transfer.record_stored(false);
            return Err(failed(parts.node, NO_SPACE));
        }
    };
    parts.transfer.record_stored(true);
    Ok(PeerResponse::Snapshot(response))
}

async fn store_chunk(parts: &HandleParts, chunk: Arc<SnapshotChunk>) -> Result<ChunkOutcome, ChunkError> {
    if !parts.transfer.space().ensure(LEADER_SPACE_BYTES).await {
        return Err(ChunkError::NoSpace);
    }
    let snapshots = Arc::clone(&parts.snapshots);
    let stored = tokio::task::spawn_blocking(move || snapshots.receive(&chunk)).await;
    stored.map_err(|error| ChunkError::Failed(error.to_string()))?
}

/// The sender needs this exact error to restart the snapshot from the first chunk.
fn restart_transfer(chunk: &SnapshotChunk) -> PeerResponse {
    let segment = |offset| SnapshotSegmentId { id: chunk.meta.snapshot_id.clone(), offset };
    let mismatch = SnapshotMismatch { expect: segment(0), got: segment(chunk.offset) };
    PeerResponse::SnapshotRefused(InstallSnapshotError::SnapshotMismatch(mismatch))
}

/// Buffers a chunk, and handles the request once it is complete.
async fn receive_chunk(parts: &HandleParts, chunk: &RequestChunk) -> Result<PeerResponse, PeerError> {
    if let Some(leader) = chunk.leader {
        renew_lease(parts, leader).await;
    }
    let Some(whole) = parts.reassembler.push(chunk).map_err(|error| failed(parts.node, error))? else {
        return Ok(PeerResponse::ChunkAck);
    };
    match PeerRequest::decode(&whole) {
        Ok(PeerRequest::Chunk(_)) => Err(failed(parts.node, "a chunked request contains another chunk")),
        Ok(request) => Box::pin(handle_request(parts, request)).await,
        Err(error) => Err(failed(parts.node, error)),
    }
}

/// Runs work that may outlast the election timeout, during which the leader sends no heartbeats.
async fn while_renewing_lease<T>(parts: &HandleParts, vote: Vote, work: impl Future<Output = T>) -> T {
    let mut work = std::pin::pin!(work);
    loop {
        tokio::select! {
            done = &mut work => return done,
            () = tokio::time::sleep(LEASE_RENEW_EVERY) => renew_lease(parts, vote).await,
        }
    }
}

/// Resets the election timer by passing Raft a synthetic empty heartbeat from the leader.
async fn renew_lease(parts: &HandleParts, vote: Vote) {
    let heartbeat = AppendEntriesRequest { vote, prev_log_id: None, entries: Vec::new(), leader_commit: None };
    // Only enqueue it: Raft may be too busy to respond, and the response is irrelevant.
    let _ = tokio::time::timeout(Duration::ZERO, parts.raft.append_entries(heartbeat)).await;
}

/// Appends entries. If the log has no space, the request counts only as a heartbeat and the leader gets an error and retries.
async fn append(parts: &HandleParts, request: AppendEntriesRequest<RaftTypes>) -> Result<PeerResponse, PeerError> {
    let fits = request.entries.is_empty() || parts.transfer.space().ensure(log_bytes(&request.entries)).await;
    if !request.entries.is_empty() {
        parts.transfer.record_stored(fits);
    }
    let mut request = if fits { request } else { AppendEntriesRequest { entries: Vec::new(), ..request } };
    if request.entries.is_empty() && parts.vote_floor.is_active() {
        // The leader may remember this node's old match index and would treat a conflict as a log reversion. Do not report one;
        // it sends a snapshot anyway.
        request.prev_log_id = None;
    }
    match parts.raft.append_entries(request).await {
        Ok(AppendEntriesResponse::Success | AppendEntriesResponse::PartialSuccess(_)) if !fits => {
            Err(failed(parts.node, NO_SPACE))
        }
        response => response.map(PeerResponse::Append).map_err(|error| failed(parts.node, error)),
    }
}

async fn write(parts: &HandleParts, batch: WriteBatch) -> Vec<WriteOutcome> {
    if parts.leader_tracker.leader() != LeaderAt::Local {
        return vec![WriteOutcome::NotProposed; batch.requests().len()];
    }
    let mut outcomes = parts.write_sender.write_for_peer(batch.into_requests()).await;
    let mut bytes = 0;
    for outcome in &mut outcomes {
        if let WriteOutcome::Completed(MetaResponse::Conflict { actual: Some(actual), .. }) = outcome {
            bytes += actual.value.len();
            if bytes > CONFLICT_BYTES_MAX {
                let reason =
                    "nothing was written: a condition did not hold, and the conflicting value is too large to send";
                *outcome = WriteOutcome::Completed(MetaResponse::Unavailable { reason: reason.to_owned() });
            }
        }
    }
    outcomes
}

fn read_error_response(node: NodeId, reason: &ReadIndexError) -> Result<PeerResponse, PeerError> {
    match reason {
        ReadIndexError::NotLeader => Ok(PeerResponse::NotLeader),
        ReadIndexError::Behind | ReadIndexError::Unavailable(_) => Err(failed(node, reason)),
    }
}

fn failed(node: NodeId, error: impl std::fmt::Display) -> PeerError {
    PeerError::unanswered(node, error.to_string())
}
