//! Memory that connections hold, summed by tenant.
//!
//! **What**  It is counted in steps of [`GRAIN_BYTES`], so that a connection with little under way never looks its tenant up.
//!
//! **Invariants**
//! - I1  a sum is that of its payer's holdings, and none is 0.

use crate::payers::Payer;
use base::FixedMap;

pub(crate) const GRAIN_BYTES: u64 = 64 << 10;

/// What is counted for one connection.
#[derive(Debug, Default)]
pub(crate) struct Holding {
    pub payer: Payer,
    counted: u64,
}

#[derive(Debug, Default)]
pub(crate) struct Holdings(FixedMap<Payer, u64>);

impl Holdings {
    /// A connection holds so much now; answers its payer's sum if that changed.
    pub(crate) fn set(&mut self, holding: &mut Holding, bytes: u64) -> Option<u64> {
        let counted = bytes / GRAIN_BYTES * GRAIN_BYTES;
        let before = std::mem::replace(&mut holding.counted, counted);
        if before == counted {
            return None;
        }
        let sum = self.of(holding.payer) + counted;
        assert!(sum >= before, "Holdings I1: {before} bytes were counted");
        match sum - before {
            0 => self.0.remove(&holding.payer),
            sum => self.0.insert(holding.payer, sum),
        };
        Some(sum - before)
    }

    pub(crate) fn hand_over(&mut self, holding: &mut Holding, payer: Payer) {
        let bytes = holding.counted;
        self.set(holding, 0);
        holding.payer = payer;
        self.set(holding, bytes);
    }

    pub(crate) fn of(&self, payer: Payer) -> u64 {
        self.0.get(&payer).copied().unwrap_or(0)
    }

    /// How many hold anything.
    pub(crate) fn payers(&self) -> u64 {
        self.0.len() as u64
    }
}
