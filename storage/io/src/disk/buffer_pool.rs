//! Buffer pool for long reads. A buffer returns to the pool when its last slice is dropped.
//!
//! Fresh memory costs a page fault and zeroing per page, which is more than the direct read itself.
//!
//! **Invariants**
//! - I1  the pool holds at most [`BUFFERS_MAX`] buffers of at most [`BUFFER_BYTES_MAX`].

use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Enough for one reader's read-ahead plus the data queued for its socket.
const BUFFERS_MAX: usize = 12;
const BUFFER_BYTES_MAX: usize = 2 << 20;
/// Sizes are multiples of this, so that reads of about the same length share buffers.
const GRAIN_BYTES: usize = 128 << 10;

/// Idle read buffers.
#[derive(Clone, Debug, Default)]
pub(crate) struct BufferPool(Arc<Mutex<VecDeque<Vec<u8>>>>);

/// A buffer in use, which returns to its pool on drop.
struct PooledBuffer {
    memory: Vec<u8>,
    pool: BufferPool,
}

impl BufferPool {
    /// A buffer of at least `len` bytes, which may contain stale data.
    pub(crate) fn take(&self, len: usize) -> Vec<u8> {
        let len = len.next_multiple_of(GRAIN_BYTES);
        let mut pool = self.lock();
        let spare = pool.iter().rposition(|spare| spare.len() == len).and_then(|at| pool.remove(at));
        drop(pool);
        spare.unwrap_or_else(|| vec![0; len])
    }

    /// Wraps the buffer as `Bytes` that return it to the pool when dropped.
    pub(crate) fn wrap(&self, memory: Vec<u8>) -> Bytes {
        if memory.len() > BUFFER_BYTES_MAX {
            return memory.into(); // I1
        }
        Bytes::from_owner(PooledBuffer { memory, pool: self.clone() })
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Vec<u8>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.memory
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        let mut pool = self.pool.lock();
        if pool.len() >= BUFFERS_MAX {
            pool.pop_front(); // I1
        }
        pool.push_back(std::mem::take(&mut self.memory));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_returns_only_when_its_last_slice_is_dropped() {
        let pool = BufferPool::default();
        let bytes = pool.wrap(pool.take(300_000));
        let address = bytes.as_ptr();
        let slice = bytes.slice(5..9);
        drop(bytes);
        assert!(pool.lock().is_empty());
        drop(slice);
        assert_eq!(pool.lock().len(), 1);
        let again = pool.take(310_000);
        assert_eq!(again.as_ptr(), address);
    }

    #[test]
    fn the_pool_limits_buffer_count_and_size() {
        let pool = BufferPool::default();
        drop(pool.wrap(pool.take(BUFFER_BYTES_MAX + 1)));
        assert!(pool.lock().is_empty(), "I1");
        drop((0..2 * BUFFERS_MAX).map(|_| pool.wrap(pool.take(1))).collect::<Vec<_>>());
        assert_eq!(pool.lock().len(), BUFFERS_MAX, "I1");
    }
}
