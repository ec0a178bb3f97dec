//! Options and stats of the auditor.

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
        let (grace, scan_interval) = (Duration::from_secs(30), Duration::from_secs(600));
        Self { grace, scan_interval, bytes_per_s: None, repair: RepairOptions::standard() }
    }

    /// The defaults with another grace period and rate, in bytes per second; 0 follows spare capacity.
    pub fn new(grace: Duration, bytes_per_s: u64) -> Self {
        Self { grace, bytes_per_s: (bytes_per_s > 0).then_some(bytes_per_s), ..Self::standard() }
    }
}

/// Auditor metrics. Scan results are 0 on a node that is not the leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AuditStats {
    /// Ledgers with entries that have, or will have, fewer replicas than their write quorum.
    pub ledgers: u64,
    /// Under-replicated entries, excluding the fragment that is still being written.
    pub entries: u64,
    /// Entries with fewer replicas than the ack quorum.
    pub entries_below_ack_quorum: u64,
    /// Repaired since this process started. The leader counts ledgers; each worker counts the entries and bytes that it copied.
    pub repaired_ledgers_total: u64,
    pub repaired_entries_total: u64,
    pub repaired_bytes_total: u64,
    pub failed_repairs_total: u64,
    /// Ledgers that this node's worker is copying, and the rate that they are allowed together.
    pub repairs_running: u64,
    pub repair_bytes_per_s_max: u64,
    /// Ledgers of which live bookies may be missing entries, counted once per bookie.
    pub ledgers_in_limbo: u64,
    /// Ledgers closed by a recovery whose bookies have not all been probed yet.
    pub ledgers_unchecked: u64,
    /// Ledgers with an entry that a repair found on no bookie.
    pub ledgers_without_copies: u64,
}
