//! Bookie options, effects and statistics.

use crate::disk::DiskOp;
use crate::layout::DamageReport;
use base::{EntryId, LedgerId, NodeId};
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;
use wire::bookie::BookieResponse;

/// What is known of the disk when a bookie starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BookieStart {
    /// The disk has everything this bookie ever acknowledged, except for damage that the log itself reveals.
    Clean,
    /// Anything may be missing undetectably: an empty, restored or cloned disk under a known identity. Must be passed at every
    /// start until [`crate::Bookie::start_is_recorded`]; after that it is recorded on the disk.
    MayHaveLost,
}

/// The ledgers in the metadata store, used to garbage-collect all others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerListing {
    /// Every ledger that the metadata has, from a linearizable read that was begun after the process started and after
    /// `below` was read.
    pub known: BTreeSet<LedgerId>,
    /// An id that the ledger counter had not allocated before the listing: this region's ledgers at or above it may be newer than
    /// the listing. (Ids are allocated in blocks, so a lower one may be newer too, but such a ledger was not on this disk at
    /// startup.)
    pub below: LedgerId,
}

impl LedgerListing {
    /// Whether a ledger that was on disk before the listing is known to be deleted.
    pub fn is_gone(&self, ledger: LedgerId) -> bool {
        ledger.region() == self.below.region() && ledger < self.below && !self.known.contains(&ledger)
    }
}

/// Limits of one bookie.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BookieOptions {
    /// Maximum bytes of adds waiting for the disk; further adds get `Unknown` (overload).
    pub pending_bytes_max: u64,
    /// Maximum bytes of in-flight reads; further reads get `Unknown` (overload). One read is always allowed.
    pub pending_read_bytes_max: u64,
    /// Maximum entry size (head and body), bytes; at most the device's [`crate::layout::LayoutOptions::entry_bytes_max`].
    pub entry_bytes_max: u32,
    /// Below this much free space adds get `ReadOnly`; the reserve is for fences, deletes and the cleaner.
    pub reserve_bytes: u64,
    /// A sealed file whose live part is below this many percent of its size is emptied by the cleaner. The threshold rises
    /// as the disk fills.
    pub clean_below_percent: u32,
    /// How fast the cleaner copies live records out of mostly dead files, bytes per second.
    pub clean_bytes_per_s: u64,
    /// Duration of one scrub pass over all stored data; `None` disables scrubbing.
    pub scrub_pass: Option<Duration>,
    /// What is known of the disk.
    pub start: BookieStart,
    /// Whether the ledgers that the listing at startup omits are deleted at once. Otherwise the node must find them.
    pub deletes_unlisted: bool,
    /// Tells a recovery that entries which may be lost do not exist, so that it can close their ledger without them.
    pub unclean_recovery: bool,
    /// Above this many ledgers, the index entries of small ones that are not being written are packed.
    pub unpacked_ledgers_max: usize,
}

impl BookieOptions {
    /// Server defaults: 128 MiB of pending adds, 64 MiB of reads, entries up to 16 MiB, a 128 MiB reserve, files less than half
    /// live are cleaned at 64 MiB/s, one scrub pass every 14 days, a clean start that deletes orphans.
    pub fn standard() -> Self {
        Self {
            pending_bytes_max: 128 << 20,
            pending_read_bytes_max: 64 << 20,
            entry_bytes_max: 16 << 20,
            reserve_bytes: 128 << 20,
            clean_below_percent: 50,
            clean_bytes_per_s: 64 << 20,
            scrub_pass: Some(Duration::from_secs(14 * 24 * 3600)),
            start: BookieStart::Clean,
            deletes_unlisted: true,
            unclean_recovery: false,
            unpacked_ledgers_max: 1 << 15,
        }
    }
}

/// A bookie's effects, to be executed in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BookieEffect {
    Respond {
        to: NodeId,
        response: BookieResponse,
    },
    Disk(DiskOp),
    /// A linearizable read of this ledger's metadata; pass the result to [`crate::Bookie::handle_existence`].
    CheckLedger {
        ledger: LedgerId,
    },
    /// Corruption was found and must be reported to the operator.
    Damaged(Damage),
}

/// Corruption found in stored data. The affected entries read as `Unknown`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub report: DamageReport,
    /// The damaged entry, if known.
    pub entry: Option<(LedgerId, EntryId)>,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.entry {
            Some((ledger, entry)) => write!(f, "{} (ledger {ledger}, entry {entry})", self.report),
            None => write!(f, "{}", self.report),
        }
    }
}

/// Bookie statistics, for metrics and diagnostics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BookieStats {
    /// Bytes written to log files in use, padding included.
    pub log_bytes: u64,
    /// Bytes of live records.
    pub live_bytes: u64,
    /// Log files in use.
    pub files: u64,
    pub ledgers: u64,
    /// Ledgers that may have lost entries and are not repaired.
    pub limbo_ledgers: u64,
    /// Every ledger may have lost entries; lasts until [`crate::Bookie::retain_ledgers`].
    pub limbo: bool,
    /// Points of the sparse index in memory.
    pub index_points: u64,
    /// Adds are refused because the disk is nearly full.
    pub read_only: bool,
    pub free_bytes: u64,
    pub total_bytes: u64,
    pub pending_bytes: u64,
    pub pending_reads: u64,
    pub entries_added_total: u64,
    pub bytes_added_total: u64,
    pub bytes_read_total: u64,
    /// Adds refused because the ledger was fenced.
    pub adds_fenced_total: u64,
    /// Requests that got `Unknown` because a limit was reached.
    pub overloaded_total: u64,
    /// Reads that hit damage: a wrong checksum, an unexpected record or an unreadable block.
    pub damaged_reads_total: u64,
    /// Damaged locations found by the scrubber.
    pub scrub_damage_total: u64,
    pub scrubbed_bytes_total: u64,
    pub scrub_passes_total: u64,
    /// Damaged locations found when the log was opened.
    pub damaged_at_open: u64,
    pub relocated_bytes_total: u64,
    pub files_freed_total: u64,
}
