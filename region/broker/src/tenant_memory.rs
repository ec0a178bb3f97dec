//! Memory that connections hold, summed by tenant.
//!
//! **What**  It is counted in steps of [`GRAIN_BYTES`], so that a connection with little under way never looks its tenant up.
//!
//! **Invariants**
//! - I1  a sum is that of its payer's holdings, and none is 0.

use crate::scheduling::SchedulingClass;
use base::FixedMap;

pub(crate) const GRAIN_BYTES: u64 = 64 << 10;

/// What is counted for one connection.
#[derive(Debug, Default)]
pub(crate) struct ConnMemory {
    pub class: SchedulingClass,
    counted: u64,
}

#[derive(Debug, Default)]
pub(crate) struct TenantMemory(FixedMap<SchedulingClass, u64>);

impl TenantMemory {
    /// A connection holds so much now; answers its payer's sum if that changed.
    pub(crate) fn set(&mut self, memory: &mut ConnMemory, bytes: u64) -> Option<u64> {
        let counted = bytes / GRAIN_BYTES * GRAIN_BYTES;
        let before = std::mem::replace(&mut memory.counted, counted);
        if before == counted {
            return None;
        }
        let sum = self.of(memory.class) + counted;
        assert!(sum >= before, "Holdings I1: {before} bytes were counted");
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

    /// How many hold anything.
    pub(crate) fn class_count(&self) -> u64 {
        self.0.len() as u64
    }
}
