//! The types that openraft is instantiated with.

use crate::snapshot_data::SnapshotData;
use meta_api::{MetaRequest, MetaResponse};
use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The payload of one Raft entry: the writes that queued while the previous entry was made durable. Shared, because openraft
/// clones entries for the log, the state machine and other voters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteBatch(Arc<BatchParts>);

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct BatchParts {
    requests: Vec<MetaRequest>,
    #[serde(skip)]
    logged: LoggedMark,
}

/// Whether this process has put the batch into its log. It is no part of the batch's value.
#[derive(Debug, Default)]
struct LoggedMark(AtomicBool);

impl PartialEq for LoggedMark {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for LoggedMark {}

impl WriteBatch {
    pub(crate) fn new(requests: Vec<MetaRequest>) -> Self {
        Self(Arc::new(BatchParts { requests, logged: LoggedMark::default() }))
    }

    pub(crate) fn requests(&self) -> &[MetaRequest] {
        &self.0.requests
    }

    /// Bytes of all requests.
    pub(crate) fn bytes(&self) -> usize {
        self.requests().iter().map(MetaRequest::encoded_len).sum()
    }

    pub(crate) fn into_requests(self) -> Vec<MetaRequest> {
        match Arc::try_unwrap(self.0) {
            Ok(parts) => parts.requests,
            Err(shared) => shared.requests.clone(),
        }
    }

    /// Openraft returns "not the leader" both before it logs a batch and after it truncates one from its log. Only in the first
    /// case can no voter ever commit it; this mark distinguishes the two.
    pub(crate) fn mark_logged(&self) {
        self.0.logged.0.store(true, Ordering::Release);
    }

    pub(crate) fn is_logged(&self) -> bool {
        self.0.logged.0.load(Ordering::Acquire)
    }
}

/// One response per write of the batch, in order; empty for entries without a batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteResponses(pub(crate) Vec<MetaResponse>);

openraft::declare_raft_types!(
    /// Nodes are identified by number; their addresses are up to the transport.
    pub RaftTypes:
        D = WriteBatch,
        R = WriteResponses,
        NodeId = u64,
        Node = openraft::EmptyNode,
        SnapshotData = SnapshotData,
);

pub(crate) type Entry = openraft::Entry<RaftTypes>;
pub(crate) type LogId = openraft::LogId<u64>;
pub(crate) type Membership = openraft::Membership<u64, openraft::EmptyNode>;
pub(crate) type Raft = openraft::Raft<RaftTypes>;
pub(crate) type SnapshotChunk = openraft::raft::InstallSnapshotRequest<RaftTypes>;
pub(crate) type SnapshotMeta = openraft::SnapshotMeta<u64, openraft::EmptyNode>;
pub(crate) type StorageError = openraft::StorageError<u64>;
pub(crate) type StoredMembership = openraft::StoredMembership<u64, openraft::EmptyNode>;
pub(crate) type Vote = openraft::Vote<u64>;

/// Heartbeat interval in milliseconds; also the pace of Raft's own clock.
pub(crate) const HEARTBEAT_MS: u64 = 100;

/// Bytes that an entry takes in the log beside its requests.
pub(crate) const ENTRY_OVERHEAD: u64 = 256;

/// Bytes that these entries take in the log, at most.
pub(crate) fn log_bytes(entries: &[Entry]) -> u64 {
    let requests = |entry: &Entry| match &entry.payload {
        EntryPayload::Normal(batch) => batch.requests().iter().map(|request| request.encoded_len() as u64 + 4).sum(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 0,
    };
    entries.iter().map(|entry| ENTRY_OVERHEAD + requests(entry)).sum()
}
