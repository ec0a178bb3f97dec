//! Publish time history that distinguishes a resent message from a new one with a reused sequence id.
//!
//! A producer that restarts in another region continues from the last sequence id replicated there, so it reuses the ids of
//! messages that were still in transit. A client library resends a message unchanged, publish time included, while the restarted
//! producer stamps later times. [`History`] keeps just enough publish times to see the difference.
//!
//! **Invariants**
//! - I1  every recorded message is covered by a peak until more than [`PEAKS_MAX`] exist; forgetting one can only store a
//!   duplicate.

use base::Position;
use serde::{Deserialize, Serialize};

/// One peak per producer instance whose ids have not been overtaken yet.
const PEAKS_MAX: usize = 4;
/// A replicated entry that arrives this long after its publish time left time for a restart in this region.
const LATE_MS: u64 = 1_000;

/// Where the entry with the highest sequence id came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// Published in this region, at this position.
    Local(Position),
    /// Replicated from another region.
    Replicated,
}

/// The publish times of one producer name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct History {
    /// Sequence id and publish time of each message that no other message exceeds in both.
    peaks: Vec<(u64, u64)>,
    /// Position of the entry with the highest id, if it was published in this region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    local: Option<Position>,
    /// The entry with the highest id was replicated here late.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    late: bool,
}

impl History {
    /// Also true for a name restored from the checkpoint of a version that kept no publish times.
    pub(crate) fn is_empty(&self) -> bool {
        self.peaks.is_empty()
    }

    pub(crate) fn record(&mut self, sequence_id: u64, published_ms: u64) {
        if self.covers(sequence_id, published_ms) {
            return;
        }
        self.peaks.retain(|(id, ms)| *id > sequence_id || *ms > published_ms);
        if self.peaks.len() == PEAKS_MAX {
            self.peaks.remove(0);
        }
        self.peaks.push((sequence_id, published_ms));
        assert!(self.peaks.len() <= PEAKS_MAX, "History I1: the peaks are bounded");
    }

    /// The entry with the highest id became durable, `age_ms` after its publish time.
    pub(crate) fn record_highest(&mut self, arrival: Arrival, age_ms: u64) {
        (self.local, self.late) = match arrival {
            Arrival::Local(position) => (Some(position), false),
            Arrival::Replicated => (None, age_ms >= LATE_MS),
        };
    }

    /// The highest id arrived after a producer had been told a lower one.
    pub(crate) fn record_late(&mut self) {
        self.local = None;
        self.late = true;
    }

    /// Whether a message is not a resend, and its producer may have started without knowing the highest id. `was_delayed` says
    /// whether another region may have lacked an entry.
    pub(crate) fn suggests_reuse(
        &self,
        sequence_id: u64,
        published_ms: u64,
        was_delayed: impl FnOnce(Arrival) -> bool,
    ) -> bool {
        if self.is_empty() || self.covers(sequence_id, published_ms) {
            return false;
        }
        self.peaks.len() > 1 || self.late || was_delayed(self.local.map_or(Arrival::Replicated, Arrival::Local))
    }

    fn covers(&self, sequence_id: u64, published_ms: u64) -> bool {
        self.peaks.iter().any(|(id, ms)| sequence_id <= *id && published_ms <= *ms)
    }
}
