//! Encrypted bytes on their way between a session and the system.
//!
//! **What**  They lie in a large block of memory that the thread lends to the connection while there are any. So the block that
//! was used last is used next, still near the processor, whichever connection that is for, and a silent one holds nothing.
//!
//! **Bounds**  Each thread remembers [`SPARES_MAX`] blocks. A connection that waits keeps at most what it holds, rounded up to a
//! block above [`SHRINK_BYTES_MAX`].

use std::cell::RefCell;

/// Twice what waits at most: what the system takes piece by piece is then moved at most once.
const BLOCK_BYTES: usize = 512 * 1024;
/// One for each direction of a connection, and as many for whom it wakes.
const SPARES_MAX: usize = 4;
/// Whoever waits with no more gives its block back: four records of TLS.
const SHRINK_BYTES_MAX: usize = 68 * 1024;

thread_local! {
    static SPARES: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// What is on its way: `bytes[from..to]`.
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

    /// At least `bytes` bytes to write to, behind what is on its way.
    pub(crate) fn room(&mut self, bytes: usize) -> &mut [u8] {
        if self.bytes.len() - self.to < bytes {
            let (filled, wanted) = (self.len(), self.len() + bytes);
            if self.bytes.len() < wanted {
                let mut block = block(wanted);
                block[..filled].copy_from_slice(self.filled());
                release(std::mem::replace(&mut self.bytes, block));
            } else {
                self.bytes.copy_within(self.from..self.to, 0);
            }
            (self.from, self.to) = (0, filled);
        }
        &mut self.bytes[self.to..]
    }

    /// So many bytes of [`Self::room`] were written.
    pub(crate) fn fill(&mut self, bytes: usize) {
        self.to += bytes;
        debug_assert!(self.to <= self.bytes.len(), "there was no room for them");
    }

    /// The first `bytes` bytes have arrived.
    pub(crate) fn advance(&mut self, bytes: usize) {
        self.from += bytes;
        debug_assert!(self.from <= self.to, "they were never there");
        if self.is_empty() {
            *self = Self::default();
        }
    }

    /// The connection will wait now, perhaps for long: a little is kept in as little memory.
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

/// Memory of at least `bytes` bytes: a block of this thread, unless that is too small.
fn block(bytes: usize) -> Vec<u8> {
    let spare = if bytes <= BLOCK_BYTES { SPARES.try_with(|spares| spares.borrow_mut().pop()) } else { Ok(None) };
    spare.ok().flatten().unwrap_or_else(|| vec![0; bytes.max(BLOCK_BYTES)])
}

fn release(block: Vec<u8>) {
    if block.len() != BLOCK_BYTES {
        return;
    }
    // A thread that ends remembers nothing any more.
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
        let (mut buffer, mut seen) = (RecordBuffer::default(), Vec::new());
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
