//! Messages between the metadata nodes of a region, and their encoding.
//!
//! ```text
//! message = format u8 (1), body (postcard), CRC32C of all before it, little-endian
//! ```
//!
//! **Invariants**
//! - I1  a message has at most [`PEER_MESSAGE_BYTES_MAX`] bytes; larger ones are neither encoded nor decoded.
//!
//! **Out of scope**  Sending (`transport`, `write_queue`, `read_queue`, `members`), handling (`peer_handler`), the transport
//! ([`crate::PeerTransport`]).
//!
//! **Tests**  `messages/tests.rs`: golden bytes, round trips, every damaged byte rejected.

use crate::network::member_change::{MemberChange, MemberError};
use crate::raft_types::{Entry, LogId, RaftTypes, StoredMembership, Vote, WriteBatch};
use base::NodeId;
use bytes::Bytes;
use meta_api::{MetaRequest, MetaResponse, STATE_BYTES_MAX};
use openraft::error::InstallSnapshotError;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest,
    VoteResponse,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Bytes of one message. The largest are appends and forwarded writes: 4 MiB of writes, or a single one, which has at
/// most 8 MiB of puts, 4 MiB of keys to delete and 4 MiB of keys in conditions.
pub const PEER_MESSAGE_BYTES_MAX: usize = 32 << 20;
/// Frame size that every transport supports, in bytes. Larger requests are chunked; responses have lower limits.
pub(crate) const FRAME_BYTES_MAX: usize = 15 << 20;
/// Snapshot bytes per message.
pub(crate) const SNAPSHOT_CHUNK_BYTES: u64 = 256 << 10;
/// Response timeout, except for a snapshot's last chunk. A leader times out a write one second earlier.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);
/// Assumed minimum rate of decoding, writing and fsyncing a snapshot before its last chunk is acknowledged.
const INSTALL_BYTES_PER_SECOND: u64 = 8 << 20;
/// The longest install timeout. Only the fsync of the last chunks and the events for the watchers remain by then.
pub(crate) const INSTALL_WAIT_MAX: Duration =
    Duration::from_secs(RESPONSE_TIMEOUT.as_secs() + 2 * STATE_BYTES_MAX / INSTALL_BYTES_PER_SECOND);
/// The format that this version writes and reads.
const FORMAT: u8 = 1;
const CRC_LEN: usize = 4;

/// A request from one metadata node to another.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum PeerRequest {
    Append(AppendEntriesRequest<RaftTypes>),
    Vote(VoteRequest<u64>),
    Snapshot(InstallSnapshotRequest<RaftTypes>),
    /// Forwarded writes for the leader to propose. Not idempotent: a duplicate delivery applies them twice.
    Write(WriteBatch),
    /// The log index that a linearizable read must wait for.
    ReadIndex,
    /// A membership change; idempotent.
    Change(MemberChange),
    /// The membership that the receiver has applied.
    Membership,
    /// Whether the receiver's log has enough space to lead.
    HasSpace,
    /// A forwarded read, from a node that cannot apply the leader's entries.
    Read(MetaRequest),
    /// A chunk of a larger request. The response to the last chunk is the response to the whole.
    Chunk(RequestChunk),
    /// Whether the receiver has lost its leader, and where its log ends.
    PreVote,
    /// Whether the receiver can decode [`MetaRequest::admitted_marker`]. An older node cannot decode this request.
    SupportsAdmitted,
    /// Committed entries from this index on, for a node whose log is full. An older node cannot decode this request.
    Committed {
        from: u64,
    },
    /// Whether the receiver reads its state from disk, and so can have more than fits in memory. An older node cannot decode this
    /// request.
    SupportsLargeState,
}

/// The response to the request of the same name, unless noted otherwise.
#[derive(Debug, Serialize, Deserialize)]
pub enum PeerResponse {
    Append(AppendEntriesResponse<u64>),
    Vote(VoteResponse<u64>),
    Snapshot(InstallSnapshotResponse<u64>),
    /// A snapshot chunk arrived out of order.
    SnapshotRefused(InstallSnapshotError),
    /// One outcome per write, in their order.
    Write(Vec<WriteOutcome>),
    ReadIndex(Option<LogId>),
    Change(Result<(), MemberError>),
    Membership(StoredMembership),
    /// To `ReadIndex`, `Change` and `Read`: this node does not lead, and nothing was done.
    NotLeader,
    HasSpace(bool),
    Read(MetaResponse),
    /// To any chunk but the last.
    ChunkAck,
    PreVote(PreVoteResponse),
    SupportsAdmitted,
    /// `None`: they are not in the log.
    Committed(Option<Vec<Entry>>),
    SupportsLargeState,
}

/// The outcome of one write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WriteOutcome {
    Completed(MetaResponse),
    /// The write is in no log and never will be, so the sender may retry it.
    NotProposed,
}

/// A failure to encode or decode a message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerCodecError {
    #[error("a metadata message of {bytes} bytes, the limit is {PEER_MESSAGE_BYTES_MAX}")]
    TooLarge { bytes: usize },
    #[error("a metadata message of {bytes} bytes is damaged: {what}")]
    Damaged { bytes: usize, what: String },
    #[error(
        "a metadata message of format {format}, this version reads format {FORMAT}: bring both nodes to one version"
    )]
    Format { format: u8 },
}

impl PeerRequest {
    /// The forwarded writes; empty for any other request.
    pub fn writes(&self) -> &[MetaRequest] {
        if let Self::Write(batch) = self { batch.requests() } else { &[] }
    }

    /// How long a transport needs to wait for the response.
    pub fn response_timeout(&self) -> Duration {
        match self {
            Self::Snapshot(request) if request.done => {
                let bytes = request.offset + u64::try_from(request.data.len()).unwrap_or(u64::MAX);
                (RESPONSE_TIMEOUT + Duration::from_secs(bytes / INSTALL_BYTES_PER_SECOND)).min(INSTALL_WAIT_MAX)
            }
            _ => RESPONSE_TIMEOUT,
        }
    }

    /// The request's bytes.
    ///
    /// # Errors
    /// [`PeerCodecError::TooLarge`].
    pub fn encode(&self) -> Result<Vec<u8>, PeerCodecError> {
        encode(self)
    }

    /// Reads one request that fills `bytes`.
    ///
    /// # Errors
    /// [`PeerCodecError`] when the bytes are not exactly one undamaged request of this format.
    pub fn decode(bytes: &[u8]) -> Result<Self, PeerCodecError> {
        decode(bytes)
    }
}

impl PeerResponse {
    /// The response's bytes.
    ///
    /// # Errors
    /// [`PeerCodecError::TooLarge`].
    pub fn encode(&self) -> Result<Vec<u8>, PeerCodecError> {
        encode(self)
    }

    /// Reads one response that fills `bytes`.
    ///
    /// # Errors
    /// [`PeerCodecError`] when the bytes are not exactly one undamaged response of this format.
    pub fn decode(bytes: &[u8]) -> Result<Self, PeerCodecError> {
        decode(bytes)
    }
}

fn encode(message: &impl Serialize) -> Result<Vec<u8>, PeerCodecError> {
    let mut bytes = vec![FORMAT];
    postcard::to_extend(message, &mut bytes)
        .map_err(|error| PeerCodecError::Damaged { bytes: 0, what: error.to_string() })?;
    let crc = crc32c::crc32c(&bytes);
    bytes.extend_from_slice(&crc.to_le_bytes());
    // PeerMessages I1
    if bytes.len() > PEER_MESSAGE_BYTES_MAX {
        return Err(PeerCodecError::TooLarge { bytes: bytes.len() });
    }
    Ok(bytes)
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, PeerCodecError> {
    let damaged = |what: &str| PeerCodecError::Damaged { bytes: bytes.len(), what: what.to_owned() };
    if bytes.len() > PEER_MESSAGE_BYTES_MAX {
        return Err(PeerCodecError::TooLarge { bytes: bytes.len() });
    }
    let (checked, crc) = bytes.split_last_chunk::<CRC_LEN>().ok_or_else(|| damaged("it is truncated"))?;
    if crc32c::crc32c(checked) != u32::from_le_bytes(*crc) {
        return Err(damaged("checksum mismatch"));
    }
    let (format, body) = checked.split_first().ok_or_else(|| damaged("it is empty"))?;
    if *format != FORMAT {
        return Err(PeerCodecError::Format { format: *format });
    }
    let (message, rest) = postcard::take_from_bytes(body).map_err(|error| damaged(&error.to_string()))?;
    if rest.is_empty() { Ok(message) } else { Err(damaged("it has trailing bytes")) }
}

#[cfg(test)]
mod tests;

/// A part of an encoded request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestChunk {
    pub(crate) from: NodeId,
    /// Identifies the request among those of its sender.
    pub(crate) number: u64,
    /// The leader's vote, if the request carries entries: each chunk then counts as a heartbeat.
    pub(crate) leader: Option<Vote>,
    pub(crate) offset: usize,
    /// Size of the whole request, in bytes.
    pub(crate) total: usize,
    pub(crate) bytes: Bytes,
}

/// A voter's report on its leader and its own log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreVoteResponse {
    pub(crate) term: u64,
    /// The voter's leader, if that process has exited.
    pub(crate) lost_leader: Option<NodeId>,
    pub(crate) last_log: Option<LogId>,
    /// The voter's log has space and no active vote floor.
    pub(crate) could_lead: bool,
}
