//! Memory of long reads, used again when the last entry that lay in it is gone.
//!
//! **What**  New memory costs a page fault and zeros for each page, which is more than the read past the page cache itself costs.
//!
//! **Invariants**
//! - I1  at most [`SPARES_MAX`] buffers of at most [`SPARE_BYTES_MAX`] wait.

use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What is read ahead of one reader, and what waits for its socket.
const SPARES_MAX: usize = 12;
const SPARE_BYTES_MAX: usize = 2 << 20;
/// Sizes are multiples of this, so that reads of about the same length share buffers.
const GRAIN_BYTES: usize = 128 << 10;

/// Buffers that wait for the next read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Spares(Arc<Mutex<VecDeque<Vec<u8>>>>);

/// A buffer on its way through the process.
struct Lent {
    memory: Vec<u8>,
    home: Spares,
}

impl Spares {
    /// At least `len` bytes, which may still hold an earlier read.
    pub(crate) fn take(&self, len: usize) -> Vec<u8> {
        let len = len.next_multiple_of(GRAIN_BYTES);
        let mut spares = self.lock();
        let spare = spares.iter().rposition(|spare| spare.len() == len).and_then(|at| spares.remove(at));
        drop(spares);
        spare.unwrap_or_else(|| vec![0; len])
    }

    /// The memory as bytes that bring it back when they end.
    pub(crate) fn lend(&self, memory: Vec<u8>) -> Bytes {
        if memory.len() > SPARE_BYTES_MAX {
            return memory.into(); // I1
        }
        Bytes::from_owner(Lent { memory, home: self.clone() })
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<Vec<u8>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AsRef<[u8]> for Lent {
    fn as_ref(&self) -> &[u8] {
        &self.memory
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        let mut spares = self.home.lock();
        if spares.len() >= SPARES_MAX {
            spares.pop_front(); // I1
        }
        spares.push_back(std::mem::take(&mut self.memory));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_comes_back_when_its_last_slice_is_gone_and_not_before() {
        let spares = Spares::default();
        let lent = spares.lend(spares.take(300_000));
        let (place, slice) = (lent.as_ptr(), lent.slice(5..9));
        drop(lent);
        assert!(spares.lock().is_empty());
        drop(slice);
        assert_eq!(spares.lock().len(), 1);
        let again = spares.take(310_000);
        assert_eq!(again.as_ptr(), place);
    }

    #[test]
    fn few_buffers_wait_and_no_huge_one() {
        let spares = Spares::default();
        drop(spares.lend(spares.take(SPARE_BYTES_MAX + 1)));
        assert!(spares.lock().is_empty(), "I1");
        drop((0..2 * SPARES_MAX).map(|_| spares.lend(spares.take(1))).collect::<Vec<_>>());
        assert_eq!(spares.lock().len(), SPARES_MAX, "I1");
    }
}
