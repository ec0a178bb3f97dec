//! What leaves a connection that many threads queue for and one task writes.
//!
//! **What**  [`Gather`] makes pieces for the system out of what was queued. The writer may lend its socket to whoever queues, as long
//! as nothing is on its way out: a little, up to [`DIRECT_BYTES_MAX`], is written at once then, because waking the writer for it
//! would take longer. The rest is the writer's.
//!
//! **Invariants**
//! - I1  pieces hold the bytes in the order in which they were added, and none of them is empty.
//!
//! **Not here**  The queues, their bounds, and when a socket is lent: that depends on what each queue owes to whom.

use bytes::{Bytes, BytesMut};
use std::collections::VecDeque;

/// What whoever queues may write itself, in bytes: answers, receipts, a few small messages.
pub const DIRECT_BYTES_MAX: u64 = 16 * 1024;
/// Pieces up to this size are copied together; larger ones are written, or encrypted, where they lie.
const GATHER_BYTES_MAX: usize = 1024;

/// Pieces in the making. Used again, it keeps its memory.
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

    /// Where something small can be written that is in no piece yet; it comes behind all that was added.
    pub fn small(&mut self) -> &mut BytesMut {
        &mut self.small
    }

    /// All pieces since the last call.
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
        let (mut gather, large) = (Gather::default(), Bytes::from(vec![1; GATHER_BYTES_MAX + 1]));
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
