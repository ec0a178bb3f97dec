//! One memory limit for all memories and tables of a guest.

use crate::memory::{EXHAUSTED, POOL, Reservation};
use wasmtime::{ResourceLimiter, Result, ensure};

/// Each memory reserves 4 GiB of address space.
const MEMORIES_MAX: usize = 4;
/// A component has a core instance for each of its shared libraries.
const INSTANCES_MAX: usize = 64;

pub(crate) struct MemoryBudget {
    pub(crate) used: u64,
    pub(crate) limit: u64,
    reservation: Reservation<'static>,
}

impl MemoryBudget {
    pub(crate) fn new(limit: u64) -> Self {
        Self { used: 0, limit, reservation: POOL.reserve() }
    }

    /// Traps at the limit. After a mere refusal, the guest would abort with a message that does not name the limit.
    fn grow(&mut self, current: usize, desired: usize, maximum: Option<usize>, unit: usize) -> Result<bool> {
        if maximum.is_some_and(|maximum| desired > maximum) {
            return Ok(false);
        }
        let used = self.used.saturating_add(desired.saturating_sub(current).saturating_mul(unit) as u64);
        ensure!(
            used <= self.limit,
            "it exceeded its memory limit of {} MiB; use less, or raise --ram",
            self.limit >> 20
        );
        ensure!(self.reservation.resize(used), "{}", EXHAUSTED);
        self.used = used;
        Ok(true)
    }
}

impl ResourceLimiter for MemoryBudget {
    fn memory_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> Result<bool> {
        self.grow(current, desired, maximum, 1)
    }

    fn table_growing(&mut self, current: usize, desired: usize, maximum: Option<usize>) -> Result<bool> {
        self.grow(current, desired, maximum, size_of::<usize>())
    }

    fn instances(&self) -> usize {
        INSTANCES_MAX
    }

    fn tables(&self) -> usize {
        INSTANCES_MAX
    }

    fn memories(&self) -> usize {
        MEMORIES_MAX
    }
}
