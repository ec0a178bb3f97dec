//! Options for runs in which the first of two regions fails and comes back.

use super::Options;
use crate::queue::{MS, SECOND};
use base::Rng;

/// What happens to the first region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recovery {
    /// It dies with unreplicated messages. Its producers restart in the other region, and later reconnect to either.
    Failback,
    /// It is started from an old copy of its disk and metadata.
    OldDisk,
}

impl Options {
    /// The options of a seed for a [`Recovery`]. Clocks are accurate, because deduplication and ledger ids rely on them here.
    pub fn of_recovery_seed(seed: u64) -> Self {
        let mut rng = Rng::new(seed).fork("recovery options");
        let base = Self::of_seed(seed);
        // Other outages often end the planned one early, or keep messages from being replicated at all.
        let base = if rng.percent(70) { base.without_faults() } else { base };
        let mut options = Self {
            topics: 1,
            producers_per_topic: 1,
            messages: 70 * (1 + base.batch_max) / 2,
            payload_max: 16,
            pause_max: rng.range(500, 700) * MS,
            faults_for: 20 * SECOND,
            crashes: base.crashes.min(2),
            freezes: 0,
            clock_jumps: 0,
            quota: None,
            ledger_entries: *rng.pick(&[5, 20, 1000]).unwrap_or(&20),
            late_topic: false,
            local_messages: false,
            ..base
        };
        options.geo.recovery = Some(if seed.is_multiple_of(2) { Recovery::Failback } else { Recovery::OldDisk });
        options.with_true_clocks()
    }
}
