//! Pooled buffers for ciphertext between a TLS session and its socket.
//!
//! A connection borrows a large block from a thread-local pool only while it has data. The most recently used block, still in the
//! CPU cache, serves the next connection, and an idle connection holds none.
//!
//! **Bounds**  Each thread pools [`SPARES_MAX`] blocks. A waiting connection keeps only its data, or a whole block if it has more
//! than [`SHRINK_BYTES_MAX`].

use std::cell::RefCell;

/// Twice the maximum buffered data, so that partially written data is moved at most once.
const BLOCK_BYTES: usize = 512 * 1024;
/// One for each direction of a connection, and as many for a connection that it wakes.
const SPARES_MAX: usize = 4;
/// A waiting connection with at most this much (four TLS records) releases its block.
const SHRINK_BYTES_MAX: usize = 68 * 1024;

thread_local! {
    static SPARES: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// The buffered data is `bytes[from..to]`.
#[derive(Default)]
pub(crate) struct RecordBuffer {
    bytes: Vec<u8>,
    from: usize,
    to: usize,
}

impl RecordBuffer {
    pub(crate) fn len(&self) -> usize {
        self.to - self.from
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.from == self.to
    }

    pub(crate) fn filled(&self) -> &[u8] {
        &self.bytes[self.from..self.to]
    }

    pub(crate) fn filled_mut(&mut self) -> &mut [u8] {
        &mut self.bytes[self.from..self.to]
    }

    /// At least `bytes` writable bytes after the buffered data.
    pub(crate) fn room(&mut self, bytes: usize) -> &mut [u8] {
        if self.bytes.len() - self.to < bytes {
            let filled = self.len();
            let wanted = self.len() + bytes;
            if self.bytes.len() < wanted {
                let mut block = block(wanted);
                block[..filled].copy_from_slice(self.filled());
                release(std::mem::replace(&mut self.bytes, block));
            } else {
                self.bytes.copy_within(self.from..self.to, 0);
            }
            self.from = 0;
            self.to = filled;
        }
        &mut self.bytes[self.to..]
    }

    /// Marks bytes of [`Self::room`] as filled.
    pub(crate) fn fill(&mut self, bytes: usize) {
        self.to += bytes;
        debug_assert!(self.to <= self.bytes.len(), "there was no room for them");
    }

    /// Consumes the first `bytes` bytes.
    pub(crate) fn advance(&mut self, bytes: usize) {
        self.from += bytes;
        debug_assert!(self.from <= self.to, "they were never there");
        if self.is_empty() {
            *self = Self::default();
        }
    }

    /// Before a possibly long wait: moves little data to an allocation of its exact size.
    pub(crate) fn shrink(&mut self) {
        if self.bytes.len() == BLOCK_BYTES && self.len() <= SHRINK_BYTES_MAX {
            let held = self.filled().to_vec();
            *self = Self { from: 0, to: held.len(), bytes: held };
        }
    }

    #[cfg(test)]
    pub(crate) fn memory(&self) -> usize {
        self.bytes.len()
    }
}

impl Drop for RecordBuffer {
    fn drop(&mut self) {
        release(std::mem::take(&mut self.bytes));
    }
}

/// At least `bytes` bytes: a pooled block, unless that is too small.
fn block(bytes: usize) -> Vec<u8> {
    let spare = if bytes <= BLOCK_BYTES { SPARES.try_with(|spares| spares.borrow_mut().pop()) } else { Ok(None) };
    spare.ok().flatten().unwrap_or_else(|| vec![0; bytes.max(BLOCK_BYTES)])
}

fn release(block: Vec<u8>) {
    if block.len() != BLOCK_BYTES {
        return;
    }
    // The pool is gone while the thread exits.
    let _ = SPARES.try_with(|spares| {
        let mut spares = spares.borrow_mut();
        if spares.len() < SPARES_MAX {
            spares.push(block);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::{BLOCK_BYTES, RecordBuffer, SHRINK_BYTES_MAX, SPARES, SPARES_MAX};

    fn put(buffer: &mut RecordBuffer, bytes: &[u8]) {
        buffer.room(bytes.len())[..bytes.len()].copy_from_slice(bytes);
        buffer.fill(bytes.len());
    }

    #[test]
    fn bytes_leave_in_the_order_in_which_they_came_however_much_memory_that_takes() {
        let mut buffer = RecordBuffer::default();
        let mut seen = Vec::new();
        let all: Vec<u8> = (0..4_000_000_u32).map(|at| at.to_le_bytes()[1]).collect();
        for (number, piece) in all.chunks(100_000).enumerate() {
            put(&mut buffer, piece);
            let step = buffer.len() / (1 + number % 3);
            seen.extend_from_slice(&buffer.filled()[..step]);
            buffer.advance(step);
            if number % 5 == 0 {
                buffer.shrink();
            }
        }
        seen.extend_from_slice(buffer.filled());
        assert!(seen == all);
    }

    #[test]
    fn an_empty_buffer_holds_no_memory_and_a_small_one_shrinks() {
        let mut buffer = RecordBuffer::default();
        put(&mut buffer, &[7; 100]);
        assert_eq!(buffer.memory(), BLOCK_BYTES);
        buffer.shrink();
        assert_eq!((buffer.memory(), buffer.filled()), (100, &[7; 100][..]));
        put(&mut buffer, &[8; SHRINK_BYTES_MAX]);
        buffer.shrink();
        assert_eq!(buffer.memory(), BLOCK_BYTES, "moving so much would cost more than it saves");
        buffer.advance(buffer.len());
        assert_eq!(buffer.memory(), 0);
    }

    #[test]
    fn a_thread_remembers_few_blocks() {
        let mut buffers: Vec<RecordBuffer> = (0..2 * SPARES_MAX).map(|_| RecordBuffer::default()).collect();
        buffers.iter_mut().for_each(|buffer| put(buffer, b"x"));
        drop(buffers);
        assert_eq!(SPARES.with_borrow(Vec::len), SPARES_MAX);
    }
}
