//! Requests that are too large to go at once: in pieces, each of which is answered before the next one leaves.
//!
//! **What**  All that two nodes ask each other shares one connection, pings too. A large request on a slow line would keep them
//! from hearing each other until they take each other for dead, and no transport takes more than so much at once.
//!
//! **Invariants**
//! - I1  a request is handed on only when all its pieces have come, in order: if one is lost, nothing has happened.
//! - I2  unfinished requests have at most [`PARTIAL_BYTES_MAX`] bytes; the oldest makes way.
//!
//! **Not here**  How large a piece should be (`stride`), what the requests mean (`answers`).
//!
//! **Tests**  `parcels/tests.rs`; `tests/slow_line.rs` through whole nodes.

use crate::peer_messages::{FRAME_BYTES_MAX, PEER_MESSAGE_BYTES_MAX, PeerRequest, PeerResponse};
use crate::peers::{PeerError, PeerTransport};
use crate::raft_types::Vote;
use base::NodeId;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// Bytes of requests of which pieces are missing.
const PARTIAL_BYTES_MAX: usize = 2 * PEER_MESSAGE_BYTES_MAX;

/// A part of an encoded request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestChunk {
    pub(crate) from: NodeId,
    /// Tells the requests of one sender apart.
    pub(crate) number: u64,
    /// The leader whose entries these are: it shows itself with each piece.
    pub(crate) leader: Option<Vote>,
    pub(crate) offset: usize,
    /// Bytes of the whole.
    pub(crate) total: usize,
    pub(crate) bytes: Bytes,
}

/// Carries this node's requests to others.
#[derive(Clone)]
pub(crate) struct PeerClient {
    from: NodeId,
    transport: Arc<dyn PeerTransport>,
    next_number: Arc<AtomicU64>,
}

impl PeerClient {
    pub(crate) fn new(from: NodeId, transport: Arc<dyn PeerTransport>) -> Self {
        Self { from, transport, next_number: Arc::default() }
    }

    /// Sends a request at once and waits for its answer.
    ///
    /// # Errors
    /// [`PeerError`] when none came in time.
    pub(crate) async fn call(&self, to: NodeId, request: PeerRequest) -> Result<PeerResponse, PeerError> {
        let limit = request.response_timeout();
        let response = tokio::time::timeout(limit, self.transport.exchange(to, request)).await;
        response.unwrap_or_else(|_elapsed| Err(PeerError::unanswered(to, "it took too long")))
    }

    pub(crate) fn has_hung_up(&self, node: NodeId) -> bool {
        self.transport.has_hung_up(node)
    }

    /// Sends a request in pieces of so many bytes.
    ///
    /// # Errors
    /// [`PeerError`]; it says that the request was sent only when its last piece was (I1).
    pub(crate) async fn call_chunked(
        &self,
        to: NodeId,
        request: PeerRequest,
        leader: Option<Vote>,
        chunk_bytes: usize,
    ) -> Result<PeerResponse, PeerError> {
        // It takes its time, and this may be raft's thread.
        let encoded = tokio::task::spawn_blocking(move || (request.encode(), request)).await;
        let (whole, request) = encoded.map_err(|error| PeerError::not_sent(to, error.to_string()))?;
        let whole = whole.map_err(|error| PeerError::not_sent(to, error.to_string()))?;
        let (whole, number) = (Bytes::from(whole), self.next_number.fetch_add(1, Ordering::Relaxed));
        let mut offset = 0;
        loop {
            let end = whole.len().min(offset + chunk_bytes.max(1));
            let bytes = whole.slice(offset..end);
            let chunk = RequestChunk { from: self.from, number, leader, offset, total: whole.len(), bytes };
            let response = self.call(to, PeerRequest::Chunk(chunk)).await;
            match response {
                response if end == whole.len() => return response,
                Ok(PeerResponse::ChunkAck) => offset = end,
                // It may be of a version that knows no pieces.
                Err(error) if error.sent && offset == 0 && whole.len() <= FRAME_BYTES_MAX => {
                    return self.call(to, request).await;
                }
                Ok(_) => return Err(PeerError::not_sent(to, "its answer belongs to another request")),
                Err(error) => return Err(PeerError::not_sent(to, error.reason)),
            }
        }
    }
}

/// Requests of which pieces are missing.
#[derive(Debug, Default)]
pub(crate) struct Reassembler(Mutex<VecDeque<PartialRequest>>);

#[derive(Debug)]
struct PartialRequest {
    from: NodeId,
    number: u64,
    bytes: Vec<u8>,
}

impl Reassembler {
    /// Takes a piece, and gives the whole request when it was the last one.
    ///
    /// # Errors
    /// A sentence, when the piece does not follow the one before.
    pub(crate) fn push(&self, chunk: &RequestChunk) -> Result<Option<Vec<u8>>, &'static str> {
        let RequestChunk { from, number, leader: _, offset, total, bytes } = chunk;
        if *total > PEER_MESSAGE_BYTES_MAX {
            return Err("a request in pieces is too large");
        }
        let mut partials = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = partials.iter().position(|partial| (partial.from, partial.number) == (*from, *number));
        let known = known.and_then(|at| partials.remove(at));
        let mut partial = match known {
            Some(partial) if partial.bytes.len() == *offset => partial,
            // A sender that has started again counts from the beginning.
            Some(_) | None if *offset == 0 => PartialRequest { from: *from, number: *number, bytes: Vec::new() },
            Some(_) | None => return Err("a piece of a request does not follow the one before"),
        };
        partial.bytes.extend_from_slice(bytes);
        if partial.bytes.len() >= *total {
            return Ok(Some(partial.bytes)); // I1
        }
        partials.push_back(partial);
        while partials.iter().map(|partial| partial.bytes.len()).sum::<usize>() > PARTIAL_BYTES_MAX {
            partials.pop_front(); // I2
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
