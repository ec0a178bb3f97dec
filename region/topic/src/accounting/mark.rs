//! Usage marks: how much of a topic the totals include, and the usage that advancing a mark adds to them.
//!
//! **Invariants**
//! - I1  an update commits only while the log's record has the version that it was computed with: once another owner has opened
//!   the log, the mark that it reads is final.

use crate::summary::Summary;
use api::usage::{Amount, Meter, Usage};
use base::{LedgerId, Position};
use managed::ManagedRecord;
use meta_api::Versioned;
use serde::{Deserialize, Serialize};
use subscription::outflow::OutflowTotals;

/// The accounting record stored next to a topic's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsageMark {
    /// Entries up to this position are counted as incoming traffic.
    pub position: Position,
    /// Bytes of that ledger up to `position`, unless it is trimmed.
    pub tail: u64,
    pub stored: Amount,
    /// As [`Meter::Offloaded`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub offloaded: Amount,
    #[serde(default, skip_serializing_if = "OutflowTotals::is_none")]
    pub passed: OutflowTotals,
    /// A cursor ledger that is no longer written and is fully counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sealed: Option<LedgerId>,
}

/// A summary that takes more is not stored, because one transaction has the marks of hundreds of topics.
const SUMMARY_BYTES_MAX: usize = 16 << 10;

/// The stored form of the mark of an evicted topic.
#[derive(Serialize)]
struct MarkWithSummary<'a> {
    #[serde(flatten)]
    mark: &'a UsageMark,
    summary: &'a Summary,
}

/// A usage mark and the traffic stored since.
#[derive(Debug)]
pub struct PendingUsage {
    pub mark: UsageMark,
    /// `None`: the metadata store has no mark yet.
    pub version: Option<u64>,
    /// The last stored entry.
    pub position: Position,
    pub published: Amount,
    pub replicated: Amount,
    /// See [`tenancy::is_state_log`].
    pub is_state_log: bool,
}

/// The durable state of a log, as accounting needs it.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogSummary {
    /// `None`: the log is deleted, and the mark must be deleted too.
    pub log_version: Option<u64>,
    pub tail: u64,
    pub stored: Amount,
    pub offloaded: Amount,
    pub outflow: Option<OutflowTotals>,
    pub sealed: Option<LedgerId>,
}

/// One update of a usage mark.
#[derive(Debug)]
pub struct MarkUpdate {
    pub mark: UsageMark,
    /// The usage to add to the totals.
    pub usage: Usage,
    pub mark_version: Option<u64>,
    /// I1
    pub log_version: Option<u64>,
    /// Of a topic that has just been evicted.
    pub summary: Option<Box<Summary>>,
}

impl MarkUpdate {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mark = &self.mark;
        // Numbers and strings always serialise.
        let with_summary = |summary: &Summary| serde_json::to_vec(&MarkWithSummary { mark, summary }).ok();
        let whole = self.summary.as_deref().and_then(with_summary).filter(|bytes| bytes.len() <= SUMMARY_BYTES_MAX);
        whole.or_else(|| serde_json::to_vec(mark).ok()).unwrap_or_default()
    }
}

/// The summary in a stored mark, if it describes the log whose record has this version (`summary` I1).
pub fn valid_summary(mark: &Versioned, log_version: u64) -> Option<Summary> {
    #[derive(Deserialize)]
    struct Stored {
        summary: Option<Summary>,
    }
    if mark.version <= log_version {
        return None;
    }
    serde_json::from_slice::<Stored>(&mark.value).ok()?.summary
}

/// The outcome of a [`MarkUpdate`].
#[derive(Debug)]
pub enum UpdateOutcome {
    Written {
        version: u64,
    },
    /// The log's record has changed (I1).
    Outdated,
    /// The metadata store has a different mark, left by an earlier topic of the same name.
    MarkConflict(Option<Versioned>),
    /// The transaction failed for a reason unrelated to this update.
    Retry,
}

/// What a log adds to [`Meter::Offloaded`].
pub(crate) fn offloaded_amount(log: &ManagedRecord) -> Amount {
    Amount(log.offloaded().bytes, log.offloaded().released_bytes)
}

fn is_zero(amount: &Amount) -> bool {
    *amount == Amount::default()
}

impl Default for UsageMark {
    fn default() -> Self {
        let stored = Amount::default();
        let passed = OutflowTotals::default();
        Self { position: Position::EARLIEST, tail: 0, stored, offloaded: stored, passed, sealed: None }
    }
}

impl UsageMark {
    /// A corrupt mark is treated as covering the whole log, because nothing may be counted twice.
    pub fn decode(record: &[u8], end: Position) -> Self {
        serde_json::from_slice(record).unwrap_or_else(|_| Self { position: end, ..Self::default() })
    }

    /// Whether the next owner of this log would find nothing to count.
    pub fn covers(&self, log: &ManagedRecord) -> bool {
        let last = log.last_position();
        log.ledgers.iter().all(|ledger| ledger.closed_ms.is_some())
            && self.position == last
            && self.stored.1 == log.plain_bytes() + log.attached_bytes()
            && self.offloaded == offloaded_amount(log)
            && (self.sealed == log.cursor_ledger || last == Position::EARLIEST)
    }
}

impl Default for PendingUsage {
    fn default() -> Self {
        let zero = Amount::default();
        let position = Position::EARLIEST;
        Self {
            mark: UsageMark::default(),
            version: None,
            position,
            published: zero,
            replicated: zero,
            is_state_log: false,
        }
    }
}

impl PendingUsage {
    /// `None` if the mark is up to date.
    pub fn next_update(&self, summary: &LogSummary) -> Option<MarkUpdate> {
        let update = self.update(summary);
        let old = self.mark;
        let has_changed = match self.version {
            None => self.position != Position::EARLIEST,
            Some(_) => {
                // If cursors are written again, they go to a different ledger than the one in the mark.
                let sealed = update.mark.sealed.or(old.sealed);
                summary.log_version.is_none() || UsageMark { sealed, ..update.mark } != old
            }
        };
        has_changed.then_some(update)
    }

    /// The update to the log's current state, which may change nothing.
    pub fn update(&self, summary: &LogSummary) -> MarkUpdate {
        let old = self.mark;
        // Lost or restored cursors never reduce the totals.
        let is_behind = |new: &OutflowTotals| {
            new.series == old.passed.series
                && (new.out.0 < old.passed.out.0 || new.replicated.0 < old.passed.replicated.0)
        };
        let passed = summary.outflow.filter(|new| !is_behind(new)).unwrap_or(old.passed);
        let LogSummary { tail, stored, offloaded, sealed, .. } = *summary;
        let mark = UsageMark { position: self.position, tail, stored, offloaded, passed, sealed };
        let before = if old.passed.series == passed.series { old.passed } else { OutflowTotals::default() };
        let mut usage = Usage::default();
        usage[Meter::In] = self.published;
        usage[Meter::ReplicatedIn] = self.replicated;
        usage[Meter::Out] = passed.out - before.out;
        if !self.is_state_log {
            usage[Meter::ReplicatedOut] = passed.replicated - before.replicated;
        }
        usage[Meter::Stored] = mark.stored - old.stored;
        usage[Meter::Offloaded] = mark.offloaded - old.offloaded;
        MarkUpdate { mark, usage, mark_version: self.version, log_version: summary.log_version, summary: None }
    }

    pub fn apply_outcome(&mut self, update: &MarkUpdate, outcome: &UpdateOutcome) {
        match outcome {
            UpdateOutcome::Written { version } => {
                assert_eq!(
                    self.version, update.mark_version,
                    "PendingUsage I1: an update is based on the current mark"
                );
                self.mark = update.mark;
                self.version = Some(*version);
                self.published = self.published - update.usage[Meter::In];
                self.replicated = self.replicated - update.usage[Meter::ReplicatedIn];
            }
            UpdateOutcome::MarkConflict(found) => {
                let other = found.as_ref().map(|found| UsageMark::decode(&found.value, self.position));
                let other = other.unwrap_or_default();
                self.mark.stored = other.stored;
                self.mark.offloaded = other.offloaded;
                self.version = found.as_ref().map(|found| found.version);
            }
            UpdateOutcome::Outdated | UpdateOutcome::Retry => (),
        }
    }
}
