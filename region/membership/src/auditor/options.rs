//! Options and stats of the auditor.

pub use base::storage_stats::AuditStats;
use ledger::RepairOptions;
use std::time::Duration;

/// Auditor timing and rate limit.
#[derive(Clone, Copy, Debug)]
pub struct AuditorOptions {
    /// How long a node may be down before its bookie is replaced in ensembles.
    pub grace: Duration,
    /// Interval between full scans while idle.
    pub scan_interval: Duration,
    /// The rate limit of all repairs in the region together; `None`: each worker follows its spare capacity.
    pub bytes_per_s: Option<u64>,
    /// Options for each ledger repair, except for its rate.
    pub repair: RepairOptions,
}

impl AuditorOptions {
    /// Server defaults: 30 s of grace, a scan every 10 min, and no fixed rate.
    pub fn standard() -> Self {
        let grace = Duration::from_secs(30);
        let scan_interval = Duration::from_secs(600);
        Self { grace, scan_interval, bytes_per_s: None, repair: RepairOptions::standard() }
    }

    /// The defaults with another grace period and rate, in bytes per second; 0 follows spare capacity.
    pub fn new(grace: Duration, bytes_per_s: u64) -> Self {
        Self { grace, bytes_per_s: (bytes_per_s > 0).then_some(bytes_per_s), ..Self::standard() }
    }
}
