//! Options of a managed ledger: replication, sizes, retention and limits.

use base::{NodeId, Now, RegionId};
use ledger::ReplicationConfig;
use meta_api::Compare;
use std::time::Duration;

/// With [`ManagedOptions::scales_ledger_age`], one ledger covers up to this fraction (1/n) of the retention.
const RETENTION_PARTS: u32 = 12;
/// Upper limit of the scaled ledger age.
const SCALED_AGE_MAX: Duration = Duration::from_secs(30 * 24 * 3600);
/// [`SegmentLimits`] double with every so many ledgers of a log, so that small limits cannot fill the metadata store.
const LEDGERS_PER_DOUBLING: u64 = 100;
const SEGMENT_AGE_MIN: Duration = Duration::from_secs(1);
const SEGMENT_BYTES_MIN: u64 = 1 << 20;
/// The default of [`ManagedOptions::unsubscribed`].
const UNSUBSCRIBED: Retention = Retention { bytes: Some(4 << 30), time: Some(Duration::from_secs(600)) };

/// How much of the log is kept after every durable cursor has passed it. A closed ledger is trimmed when it exceeds either limit;
/// `None` means no limit of that kind. Both `None`: kept forever. Both zero: trimmed as soon as it is consumed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Bytes of the whole log to keep, consumed or not: the oldest consumed ledger is trimmed if at least this much remains.
    pub bytes: Option<u64>,
    /// Time to keep a ledger after it was closed.
    pub time: Option<Duration>,
}

impl Retention {
    /// Nothing is kept beyond what cursors need.
    pub const NONE: Self = Self { bytes: Some(0), time: Some(Duration::ZERO) };
    /// Everything is kept for ever.
    pub const FOREVER: Self = Self { bytes: None, time: None };
}

/// Limits below the general ones at which a ledger rolls over, so that retention deletes entries soon after they expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentLimits {
    pub age: Duration,
    pub bytes: u64,
}

/// Whether trimming waits for the owner's checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CheckpointRule {
    /// The owner derives no state from the log: checkpoints do not hold trimming back.
    Unused,
    /// The owner rebuilds state from the log: nothing after the last durable checkpoint is trimmed, and nothing at all
    /// before there is one.
    Required,
}

/// Whether ledgers in the middle of the chain are freed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FreeRule {
    /// Only the oldest ledgers are trimmed.
    Never,
    /// A ledger is freed once every durable cursor has acknowledged all of it.
    Acknowledged,
    /// Such ledgers are found ([`crate::Cursors::has_freeable_ledgers`]), but kept until the rule is `Acknowledged`.
    Paused,
}

/// What `open` does if the managed ledger does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Create it, empty.
    CreateIfAbsent,
    /// Fail with [`crate::OpenError::NotFound`].
    MustExist,
}

/// The options of one managed ledger. Exceeding a limit yields a typed error.
#[derive(Clone, Debug, PartialEq)]
pub struct ManagedOptions {
    /// Ensemble size and quorums of the data ledgers and the cursor ledger.
    pub replication: ReplicationConfig,
    /// An entry waits for so many replicas if that is above the ack quorum; at most for the write quorum.
    pub acks_min: u32,
    /// With the storage class `object`, the journal that takes all new ledgers except those of cursors.
    pub journal: Option<NodeId>,
    /// The region whose ledger ids are used.
    pub region: RegionId,
    /// A ledger rolls over at this many entries.
    pub ledger_entries_max: u64,
    /// A ledger rolls over at this many bytes.
    pub ledger_bytes_max: u64,
    /// A non-empty ledger rolls over at this age.
    pub ledger_age_max: Duration,
    /// Minimum age before any of the three limits above causes a rollover.
    pub ledger_age_min: Duration,
    /// Keeps ledgers small regardless of the limits above, because only a closed ledger can be offloaded to free a disk.
    pub rolls_early: bool,
    /// Keeps them smaller still, so that a table's last snapshot holds on to little obsolete data.
    pub has_small_ledgers: bool,
    /// Raises `ledger_age_max` for a log that keeps its entries for long, so that a slow log needs few ledgers.
    pub scales_ledger_age: bool,
    /// See [`Self::set_segments`].
    pub segments: Option<SegmentLimits>,
    /// The ledger list is paged once it has grown by this many ledgers under this owner.
    pub inline_growth_max: usize,
    /// Ledgers of one page; at least 1.
    pub page_ledgers: usize,
    /// False lets new ledgers use the reserve of a full metadata store.
    pub is_tenant_data: bool,
    /// A fully consumed current ledger rolls over early at this size, so that its space can be reclaimed.
    pub consumed_bytes_min: u64,
    /// A fully consumed current ledger rolls over early at this age.
    pub consumed_age_min: Duration,
    pub retention: Retention,
    /// Additional retention while there is no durable cursor at all, so that a topic's first subscription may be created after
    /// its first messages, even across a restart.
    pub unsubscribed: Retention,
    pub checkpoint: CheckpointRule,
    /// Bytes of recent and read-ahead entries this topic may hold in memory.
    pub cache_bytes_max: u64,
    /// The tail cache grows beyond `cache_bytes_max` for readers that are at most this many bytes behind.
    pub cached_lag_bytes_max: u64,
    /// Target size of one catch-up read from the bookies, in bytes.
    pub read_block_bytes: u32,
    /// The cursor ledger is replaced by a snapshot beyond this many bytes.
    pub cursor_log_bytes_max: u64,
    /// Every n-th cursor record carries a summary, from which a replay can start; 0 disables summaries.
    pub summary_every: u32,
    /// The [holes](crate::Cursor::holes) of a cursor at which its owner stops adding more. The log itself refuses none.
    pub cursor_ranges_max: usize,
    /// A cursor with more ranges and partly acknowledged batches is stored in the packed form, which older versions cannot read.
    pub cursor_plain_max: usize,
    /// The owner limits the [weight](crate::Cursor::weight) of a cursor instead of its holes, and snapshots may store very many
    /// holes as bitmaps, which versions before data format 6 cannot read.
    pub has_dense_holes: bool,
    /// Cursors (durable and volatile) of one managed ledger.
    pub cursors_max: usize,
    /// Adds accepted but not yet persisted.
    pub pending_adds_max: usize,
    /// Bytes of those adds.
    pub pending_bytes_max: u64,
    /// Limit on pending reads and, separately, on pending cursor operations.
    pub pending_requests_max: usize,
    /// How long a bookie may take before another is tried.
    pub bookie_timeout: Duration,
    /// The bookie to read from first if it has a replica, such as the local one.
    pub local_bookie: Option<NodeId>,
    /// An extra condition on every change of the record, which checks that the owner still owns the log. If it fails, the log was
    /// taken over.
    pub guard: Option<Compare>,
    /// Whether to emit [`crate::ManagedEffect::Log`].
    pub debug_log: bool,
}

impl ManagedOptions {
    /// Sensible values for a region with this replication; sizes as in docs/reference/configuration.md.
    pub fn new(region: RegionId, replication: ReplicationConfig) -> Self {
        Self {
            replication,
            acks_min: 0,
            journal: None,
            region,
            ledger_entries_max: 50_000,
            ledger_bytes_max: 256 << 20,
            ledger_age_max: Duration::from_secs(4 * 3600),
            ledger_age_min: Duration::ZERO,
            rolls_early: false,
            has_small_ledgers: false,
            scales_ledger_age: true,
            segments: None,
            inline_growth_max: 2048,
            page_ledgers: 256,
            is_tenant_data: true,
            consumed_bytes_min: 32 << 20,
            consumed_age_min: Duration::from_secs(600),
            retention: Retention::NONE,
            unsubscribed: UNSUBSCRIBED,
            checkpoint: CheckpointRule::Unused,
            cache_bytes_max: 4 << 20,
            cached_lag_bytes_max: 0,
            read_block_bytes: 1 << 20,
            cursor_log_bytes_max: 4 << 20,
            summary_every: 32,
            cursor_ranges_max: 2_000_000,
            cursor_plain_max: 100_000,
            has_dense_holes: false,
            cursors_max: 50_000,
            pending_adds_max: 1_000_000,
            pending_bytes_max: 256 << 20,
            pending_requests_max: 10_000,
            bookie_timeout: Duration::from_secs(5),
            local_bookie: None,
            guard: None,
            debug_log: false,
        }
    }

    /// With limits, the retention is meant exactly, so a log without cursors gets no additional one.
    pub fn set_segments(&mut self, limits: Option<SegmentLimits>) {
        if limits != self.segments {
            self.segments = limits;
            self.unsubscribed = if limits.is_some() { Retention::NONE } else { UNSUBSCRIBED };
        }
    }

    /// The age at which [`Self::segments`] ends a ledger of `bytes`, in a log of so many ledgers.
    pub(crate) fn segment_age(&self, bytes: u64, ledgers: u64) -> Duration {
        let Some(limits) = self.segments else { return Duration::MAX };
        let factor = 1_u32 << (ledgers / LEDGERS_PER_DOUBLING).min(31);
        let is_full = bytes >= limits.bytes.max(SEGMENT_BYTES_MIN).saturating_mul(factor.into());
        let age = if is_full { Duration::ZERO } else { limits.age.max(SEGMENT_AGE_MIN).saturating_mul(factor) };
        age.max(self.ledger_age_min)
    }

    /// The age at which a ledger of `bytes` rolls over, given that the log's oldest ledger was closed at `oldest_ms`.
    pub(crate) fn rollover_age(&self, bytes: u64, oldest_ms: Option<u64>, now: Now) -> Duration {
        let fixed = self.ledger_age_max.max(self.ledger_age_min);
        let is_large = self.retention.bytes.is_some_and(|kept| kept > 0 && bytes >= kept / u64::from(RETENTION_PARTS));
        if !self.scales_ledger_age || is_large {
            return fixed;
        }
        // A backlog keeps ledgers as a retention does.
        let oldest = Duration::from_millis(oldest_ms.map_or(0, |closed_ms| now.wall_ms.saturating_sub(closed_ms)));
        let kept = self.retention.time.unwrap_or(Duration::MAX).max(oldest);
        fixed.max(SCALED_AGE_MAX.min(kept / RETENTION_PARTS))
    }
}
