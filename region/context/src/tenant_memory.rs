//! Per-tenant accounting of the memory held by connections.
//!
//! Counted in units of [`GRAIN_BYTES`], so a connection with little in flight never needs a tenant lookup.
//!
//! **Invariants**
//! - I1  each sum is the total of its scheduling class's connections, and no sum is 0.

use crate::scheduling::SchedulingClass;
use base::FixedMap;

pub const GRAIN_BYTES: u64 = 64 << 10;

/// The memory counted for one connection.
#[derive(Debug, Default)]
pub struct ConnMemory {
    pub class: SchedulingClass,
    counted: u64,
}

#[derive(Debug, Default)]
pub struct TenantMemory(FixedMap<SchedulingClass, u64>);

impl TenantMemory {
    /// Sets a connection's memory; returns its scheduling class's sum if that changed.
    pub(crate) fn set(&mut self, memory: &mut ConnMemory, bytes: u64) -> Option<u64> {
        let counted = bytes / GRAIN_BYTES * GRAIN_BYTES;
        let before = std::mem::replace(&mut memory.counted, counted);
        if before == counted {
            return None;
        }
        let sum = self.of(memory.class) + counted;
        assert!(sum >= before, "TenantMemory I1: {before} bytes were counted");
        match sum - before {
            0 => self.0.remove(&memory.class),
            sum => self.0.insert(memory.class, sum),
        };
        Some(sum - before)
    }

    pub(crate) fn reassign(&mut self, memory: &mut ConnMemory, class: SchedulingClass) {
        let bytes = memory.counted;
        self.set(memory, 0);
        memory.class = class;
        self.set(memory, bytes);
    }

    pub(crate) fn of(&self, class: SchedulingClass) -> u64 {
        self.0.get(&class).copied().unwrap_or(0)
    }

    /// Number of scheduling classes that hold memory.
    pub(crate) fn class_count(&self) -> u64 {
        self.0.len() as u64
    }
}
