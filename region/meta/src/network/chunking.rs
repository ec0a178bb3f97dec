//! Chunking of large peer requests; each chunk is acknowledged before the next is sent.
//!
//! All traffic between two nodes, including pings, shares one connection. A large request on a slow link would block it until the
//! nodes declare each other dead, and transports limit the frame size.
//!
//! **Invariants**
//! - I1  a request is handled only when all its chunks have arrived in order: if one is lost, it has no effect.
//! - I2  partial requests hold at most [`PARTIAL_BYTES_MAX`] bytes; the oldest is evicted.
//!
//! **Out of scope**  The chunk size (`chunk_size`), handling the requests (`peer_handler`).
//!
//! **Tests**  `chunking/tests.rs`; `tests/slow_link.rs` through whole nodes.

use crate::network::messages::{FRAME_BYTES_MAX, PEER_MESSAGE_BYTES_MAX, PeerRequest, PeerResponse, RequestChunk};
use crate::network::transport::{PeerError, PeerTransport};
use crate::raft_types::Vote;
use base::NodeId;
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum total bytes of partially received requests.
const PARTIAL_BYTES_MAX: usize = 2 * PEER_MESSAGE_BYTES_MAX;

/// Sends this node's requests to its peers.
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

    /// Sends a request in one message and waits for the response.
    ///
    /// # Errors
    /// [`PeerError`] if none came in time.
    pub(crate) async fn call(&self, to: NodeId, request: PeerRequest) -> Result<PeerResponse, PeerError> {
        let limit = request.response_timeout();
        let response = tokio::time::timeout(limit, self.transport.exchange(to, request)).await;
        response.unwrap_or_else(|_elapsed| Err(PeerError::unanswered(to, "the request timed out")))
    }

    pub(crate) fn has_hung_up(&self, node: NodeId) -> bool {
        self.transport.has_hung_up(node)
    }

    /// Sends a request in chunks of `chunk_bytes`.
    ///
    /// # Errors
    /// [`PeerError`]; it reports the request as sent only if the last chunk was (I1).
    pub(crate) async fn call_chunked(
        &self,
        to: NodeId,
        request: PeerRequest,
        leader: Option<Vote>,
        chunk_bytes: usize,
    ) -> Result<PeerResponse, PeerError> {
        // Encoding is slow, and this may be the Raft thread.
        let encoded = tokio::task::spawn_blocking(move || (request.encode(), request)).await;
        let (whole, request) = encoded.map_err(|error| PeerError::not_sent(to, error.to_string()))?;
        let whole = whole.map_err(|error| PeerError::not_sent(to, error.to_string()))?;
        let whole = Bytes::from(whole);
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let mut offset = 0;
        loop {
            let end = whole.len().min(offset + chunk_bytes.max(1));
            let bytes = whole.slice(offset..end);
            let chunk = RequestChunk { from: self.from, number, leader, offset, total: whole.len(), bytes };
            let response = self.call(to, PeerRequest::Chunk(chunk)).await;
            match response {
                response if end == whole.len() => return response,
                Ok(PeerResponse::ChunkAck) => offset = end,
                // The peer may run a version without chunking.
                Err(error) if error.sent && offset == 0 && whole.len() <= FRAME_BYTES_MAX => {
                    return self.call(to, request).await;
                }
                Ok(_) => return Err(PeerError::not_sent(to, "unexpected response type")),
                Err(error) => return Err(PeerError::not_sent(to, error.reason)),
            }
        }
    }
}

/// Reassembles chunked requests.
#[derive(Debug, Default)]
pub(crate) struct Reassembler(Mutex<VecDeque<PartialRequest>>);

#[derive(Debug)]
struct PartialRequest {
    from: NodeId,
    number: u64,
    bytes: Vec<u8>,
}

impl Reassembler {
    /// Adds a chunk, and returns the whole request if it was the last one.
    ///
    /// # Errors
    /// A message if the request is too large or the chunk is out of order.
    pub(crate) fn push(&self, chunk: &RequestChunk) -> Result<Option<Vec<u8>>, &'static str> {
        let RequestChunk { from, number, leader: _, offset, total, bytes } = chunk;
        if *total > PEER_MESSAGE_BYTES_MAX {
            return Err("a chunked request is too large");
        }
        let mut partials = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = partials.iter().position(|partial| (partial.from, partial.number) == (*from, *number));
        let known = known.and_then(|at| partials.remove(at));
        let mut partial = match known {
            Some(partial) if partial.bytes.len() == *offset => partial,
            // A restarted sender reuses request numbers.
            Some(_) | None if *offset == 0 => PartialRequest { from: *from, number: *number, bytes: Vec::new() },
            Some(_) | None => return Err("a request chunk is out of order"),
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
