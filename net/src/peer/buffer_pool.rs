//! Buffer pool for large frames.
//!
//! Each large frame has its own buffer, which is reused once the frame is dropped; a new one would cost a page fault per page.
//! The most recently used buffer is tried first: it is probably still in the CPU cache, and unneeded buffers age out.
//!
//! **Bounds**  At most [`POOL_BYTES_MAX`] are pooled per connection; other buffers are freed with their frames.

use bytes::BytesMut;
use std::collections::VecDeque;

/// Pool size per connection.
const POOL_BYTES_MAX: usize = 4 << 20;
/// Pooled buffers tried before a new one is allocated.
const CANDIDATES_MAX: usize = 32;
/// Capacities are rounded up to a multiple of this, so that frames of similar size can share buffers.
const STEP_BYTES: usize = 16 * 1024;

/// Reusable buffers of one connection.
#[derive(Debug, Default)]
pub(crate) struct BufferPool {
    /// The empty tail of each buffer (a frame holds the rest), with the buffer's total capacity.
    used: VecDeque<(BytesMut, usize)>,
    bytes: usize,
}

impl BufferPool {
    /// Returns an empty buffer with a capacity of one to two times `bytes`, and that capacity. Pass its empty tail and the
    /// capacity to [`Self::put`].
    pub(crate) fn take(&mut self, bytes: usize) -> (BytesMut, usize) {
        let from = self.used.len().saturating_sub(CANDIDATES_MAX);
        for at in (from..self.used.len()).rev() {
            let Some((end, size)) = self.used.get_mut(at) else { break };
            if (bytes..=2 * bytes).contains(size)
                && end.try_reclaim(*size)
                && let Some((end, size)) = self.used.remove(at)
            {
                self.bytes -= size;
                return (end, size);
            }
        }
        let fresh = BytesMut::with_capacity(bytes.next_multiple_of(STEP_BYTES));
        let size = fresh.capacity();
        (fresh, size)
    }

    /// Adds a buffer to the pool by its empty tail.
    pub(crate) fn put(&mut self, end: BytesMut, size: usize) {
        debug_assert!(end.is_empty(), "buffered bytes would be lost");
        self.used.push_back((end, size));
        self.bytes += size;
        while self.bytes > POOL_BYTES_MAX
            && let Some((_, held)) = self.used.pop_front()
        {
            self.bytes -= held;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BufferPool, POOL_BYTES_MAX, STEP_BYTES};
    use bytes::Bytes;

    /// A frame that fills its buffer up to `bytes`.
    fn frame(buffers: &mut BufferPool, bytes: usize) -> Bytes {
        let (mut buffer, size) = buffers.take(bytes);
        assert!(buffer.is_empty() && buffer.capacity() >= bytes);
        buffer.resize(bytes, 1);
        let frame = buffer.split().freeze();
        buffers.put(buffer, size);
        frame
    }

    #[test]
    fn a_buffer_is_reused_once_its_frame_and_all_slices_are_dropped() {
        let mut buffers = BufferPool::default();
        let first = frame(&mut buffers, 100_000);
        let at = first.as_ptr();
        let slice = first.slice(10..20);
        drop(first);
        let second = frame(&mut buffers, 100_000);
        assert_ne!(second.as_ptr(), at, "a slice of the first is in use");
        drop(slice);
        let third = frame(&mut buffers, 99_000);
        assert_eq!(third.as_ptr(), at);
        assert!(second.iter().all(|byte| *byte == 1));
    }

    #[test]
    fn the_buffer_that_was_filled_last_is_taken_first_if_it_fits() {
        let mut buffers = BufferPool::default();
        let frames = [100_000, 100_000, 300_000].map(|bytes| frame(&mut buffers, bytes));
        let at = frames.each_ref().map(|frame| frame.as_ptr());
        drop(frames);
        let again = [60_000, 60_000, 60_000].map(|bytes| frame(&mut buffers, bytes));
        assert_eq!([again[0].as_ptr(), again[1].as_ptr()], [at[1], at[0]]);
        assert!(!at.contains(&again[2].as_ptr()), "the large one would be wasted on it");
        assert_eq!(buffers.used.len(), 4);
    }

    #[test]
    fn the_pool_stays_within_its_limit() {
        let mut buffers = BufferPool::default();
        let frames: Vec<Bytes> = (0..100).map(|_| frame(&mut buffers, 100_000)).collect();
        assert!(buffers.bytes <= POOL_BYTES_MAX);
        assert_eq!(buffers.bytes, buffers.used.len() * 100_000_usize.next_multiple_of(STEP_BYTES));
        drop(frames);
        drop(frame(&mut buffers, 2 * POOL_BYTES_MAX));
        assert_eq!((buffers.bytes, buffers.used.len()), (0, 0), "that one alone is more than the bound");
    }
}
