//! Effects and events of a managed ledger.

use crate::{AttachmentError, AttachmentResponse, CursorError, DeleteError, OpenError, ReadError};
pub use base::Entry;
use base::{LogRecord, NodeId, Position, RequestId};
use bytes::Bytes;
use meta_api::MetaRequest;
use offload::OffloadRequest;
use wire::bookie::BookieRequest;

/// One effect. The owner executes effects in order and routes each response back by its [`RequestId`].
#[derive(Clone, Debug, PartialEq)]
pub enum ManagedEffect {
    /// Pass the response to [`crate::ManagedLedger::handle_bookie`].
    Bookie {
        to: NodeId,
        request: BookieRequest,
    },
    /// Pass the response to [`crate::ManagedLedger::handle_meta`].
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
    /// Allocate a ledger id of this region, larger than all earlier ones, and pass it to
    /// [`crate::ManagedLedger::handle_ledger_id`].
    NeedLedgerId {
        id: RequestId,
    },
    /// Pass the response to [`crate::ManagedLedger::handle_offload`].
    Offload {
        id: RequestId,
        request: OffloadRequest,
    },
    Event(ManagedEvent),
    /// Only if [`crate::ManagedOptions::debug_log`] is set.
    Log(Box<LogRecord>),
}

/// An event for the owner.
#[derive(Clone, Debug, PartialEq)]
pub enum ManagedEvent {
    /// The log is ready for reads, adds and cursor operations. The owner rebuilds its state from the last saved checkpoint and
    /// the entries after `checkpoint.position`.
    Opened {
        checkpoint: Option<Checkpoint>,
    },
    /// Opening failed; drop the managed ledger.
    OpenFailed {
        error: OpenError,
    },
    /// The add with this `ctx` is durable at `position`. Strictly in the order of the adds.
    Persisted {
        ctx: u64,
        position: Position,
    },
    /// Whether these adds (oldest first) are stored is unknown. [`ManagedEvent::Fenced`] follows.
    AddsUnknown {
        ctxs: Vec<u64>,
    },
    /// Another owner has taken over, or the storage can no longer be trusted to be ours: drop this and open again.
    /// Terminal; `reason` is for the log.
    Fenced {
        reason: String,
    },
    ReadDone {
        read: ReadId,
        result: Result<Vec<Entry>, ReadError>,
    },
    /// The outcome of a cursor operation; `Ok` is durable.
    CursorDone {
        ctx: u64,
        result: Result<(), CursorError>,
    },
    /// The checkpoint with this `ctx` is durable.
    Checkpointed {
        ctx: u64,
    },
    /// The result of the attachment request with this `ctx`.
    Attachment {
        ctx: u64,
        result: Result<AttachmentResponse, AttachmentError>,
    },
    /// Everything before `first` was trimmed and can no longer be read.
    Trimmed {
        first: Position,
    },
    /// The result of `delete`: metadata and replicas are deleted. Terminal if `Ok`.
    Deleted {
        result: Result<(), DeleteError>,
    },
    /// The result of `close`: every pending add and cursor operation has completed. Terminal.
    Closed,
}

/// Opaque state of the owner that covers the log up to and including `position`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    pub position: Position,
    /// At most [`CHECKPOINT_BYTES_MAX`].
    pub bytes: Bytes,
}

/// Largest accepted checkpoint, in bytes: with everything else that a record may hold it fits one entry.
pub const CHECKPOINT_BYTES_MAX: usize = 12 << 20;

/// Identifies a pending read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(pub u64);

/// Identifies a cursor within one opened managed ledger; never reused, and invalid after the next open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CursorId(pub u64);

/// The result of `read`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Read {
    /// At least one entry, consecutive in the log.
    Ready(Vec<Entry>),
    /// [`ManagedEvent::ReadDone`] with this id will follow.
    Pending(ReadId),
    /// Nothing readable at or after the position now.
    AtTail,
    /// Too many reads are pending, or the managed ledger is not open: retry after the next event.
    Busy,
}

/// How reads were served, in entries and bytes of their data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReadCounts {
    /// Served from memory.
    pub hit_entries: u64,
    pub hit_bytes: u64,
    /// Fetched from bookies.
    pub miss_entries: u64,
    pub miss_bytes: u64,
    pub evicted_entries: u64,
}
