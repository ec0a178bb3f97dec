//! Write coalescing for a connection with many senders and one writer task.
//!
//! [`Gather`] turns queued data into chunks for vectored writes. While nothing is pending, the writer may lend its socket to the
//! senders, who then write up to [`DIRECT_BYTES_MAX`] inline, which is faster than waking the writer. The writer handles the
//! rest.
//!
//! **Invariants**
//! - I1  chunks hold the bytes in the order in which they were added, and none of them is empty.
//!
//! **Out of scope**  The queues, their limits, and when a socket is lent, which differ per queue.

use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;

/// The most that a sender may write inline: responses, receipts, a few small messages.
pub const DIRECT_BYTES_MAX: u64 = 16 * 1024;
/// Chunks up to this size are coalesced; larger ones are written or encrypted without a copy.
const GATHER_BYTES_MAX: usize = 1024;

/// Builds a list of chunks. Reusing it keeps its allocation.
#[derive(Debug, Default)]
pub struct Gather {
    small: BytesMut,
    chunks: VecDeque<Bytes>,
}

impl Gather {
    pub fn add(&mut self, chunk: Bytes) {
        if chunk.len() <= GATHER_BYTES_MAX {
            self.small.extend_from_slice(&chunk);
        } else {
            self.end_small();
            self.chunks.push_back(chunk);
        }
    }

    /// The coalescing buffer, for appending small data after everything added so far.
    pub fn small(&mut self) -> &mut BytesMut {
        &mut self.small
    }

    /// Takes all chunks added since the last call.
    pub fn take(&mut self) -> VecDeque<Bytes> {
        self.end_small();
        std::mem::take(&mut self.chunks)
    }

    fn end_small(&mut self) {
        if !self.small.is_empty() {
            self.chunks.push_back(self.small.split().freeze()); // I1
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i1_small_chunks_are_coalesced_and_large_ones_are_not_copied() {
        let mut gather = Gather::default();
        let large = Bytes::from(vec![1; GATHER_BYTES_MAX + 1]);
        gather.small().extend_from_slice(b"head");
        for chunk in
            [Bytes::from_static(b"body"), large.clone(), large.clone(), Bytes::new(), Bytes::from_static(b"end")]
        {
            gather.add(chunk);
        }
        let chunks = gather.take();
        assert_eq!(chunks, [Bytes::from_static(b"headbody"), large.clone(), large.clone(), Bytes::from_static(b"end")]);
        assert_eq!(chunks[1].as_ptr(), large.as_ptr());
        assert!(gather.take().is_empty(), "I1");
    }
}
