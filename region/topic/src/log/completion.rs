//! The result of a request that a component of the topic has started.

use api::job::JobDone;
use managed::{AttachmentError, AttachmentResponse, CursorError, Entry, ReadError, ReadId};

/// Offered to each component in turn, until the one that waits for it takes it.
#[derive(Debug)]
pub(crate) enum Completion {
    Read {
        read: ReadId,
        result: Result<Vec<Entry>, ReadError>,
    },
    Cursor {
        ctx: u64,
        result: Result<(), CursorError>,
    },
    Attachment {
        ctx: u64,
        result: Result<AttachmentResponse, AttachmentError>,
    },
    /// A read of the compacted log.
    Compacted {
        ticket: u64,
        result: Result<Vec<storage_index::compacted::LiveEntry>, storage_index::compacted::ReadError>,
    },
    Job(JobDone),
}
