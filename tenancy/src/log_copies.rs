//! The part of a primary record that numbers the positions and offsets of a namespace whose standbys copy its logs (ADR 0065).
//!
//! **Invariants**
//! - I1  every move raises the tenure. A failover raises it above all that the earlier terms can have had, also unknown ones.
//! - I2  a failover raises the sum of the gaps by one gap for each term that it passes, since each may have had a failover.
//! - I3  the copies begin in the tenure that the regions have shared until then, and end with a new one that they share again. The
//!   tenure after a shared one is left out, because the message IDs of ADR 0023 use its number.
//! - I4  operators' failovers to different regions reach different sums, also if they do not know of each other.
//!
//! **Tests**  `tests/primary.rs` checks I1 to I4.

use base::{RegionId, RegionName, Tenure};
use serde::{Deserialize, Serialize};

/// The tenures of one term. Its failover takes the first, and each switchover the next.
const TENURES_PER_TERM: u64 = 16;

/// The offsets that an election skips.
pub const ELECTION_GAP: u64 = 1 << 24;
/// An operator's failover skips a multiple of these offsets. The former primary may still be serving.
pub const FAILOVER_GAP: u64 = 1 << 32;
/// Such a failover continues in the next round of this many multiples, at the one that has its region's number (I4).
const GAPS_PER_ROUND: u64 = 256;

/// Says that the standbys' logs are exact copies of the primary's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct LogCopies {
    pub tenure: Tenure,
    /// The tenure in which the copies began. Until then, each region has written a replica of its own in it.
    pub first_tenure: Tenure,
    /// The term from which tenures count.
    pub first_term: u64,
    /// The offsets that all failovers have skipped.
    pub gaps: u64,
    /// A new topic skips only the gaps beyond these. No region that they were left for can have created it.
    pub closed_gaps: u64,
    /// The tenure that the last failover began; 0 if there was none.
    pub failover: Tenure,
    /// The same for the last one whose new primary may have lacked something that a client had seen.
    pub lossy_failover: Tenure,
    /// When the last failover was decided, in Unix milliseconds.
    pub failover_ms: u64,
    /// No late message is published before an operator asks for it.
    pub holds_late_messages: bool,
    /// Until this Unix time in milliseconds, the first primary's coordinators may have transactional ids from before the copies.
    pub earlier_ids_until_ms: u64,
}

/// What remains of exact copies when a namespace loses its protection.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FormerCopies {
    /// Its tenure is the one in which all regions write now. A later protection continues with these numbers.
    pub copies: LogCopies,
    /// The last primary. It keeps the namespace's transactional ids in the transaction log.
    pub primary: RegionName,
}

impl LogCopies {
    /// For a namespace that is in this term.
    pub fn new(term: u64) -> Self {
        Self { first_term: term, ..Self::default() }
    }

    /// Whether there were failovers after this tenure, and none has lost anything that a client had seen.
    pub fn is_lossless_since(self, tenure: Tenure) -> bool {
        self.failover > tenure && self.lossy_failover <= tenure
    }

    /// The offsets that an operator's failover to this region skips (I4).
    pub fn failover_gap(self, region: RegionId) -> u64 {
        let used = self.gaps / FAILOVER_GAP;
        let round_start = used.next_multiple_of(GAPS_PER_ROUND);
        (round_start + u64::from(region.0).max(1) - used).saturating_mul(FAILOVER_GAP)
    }

    /// After a failover from a record of term `before` to `term`.
    #[must_use]
    pub(crate) fn after_failover(self, (before, term): (u64, u64), gap: u64, now_ms: u64) -> Self {
        let gaps = self.gaps.saturating_add(term.saturating_sub(before).saturating_mul(gap)); // I2
        let tenure = self.first_tenure_of(term).max(self.next_tenure());
        Self { tenure, gaps, failover: tenure, lossy_failover: tenure, failover_ms: now_ms, ..self }
    }

    /// Like [`Self::after_failover`], for an election. Only a majority knows that its standby has not been barred.
    #[must_use]
    pub(crate) fn after_election(self, terms: (u64, u64), is_lossless: bool, now_ms: u64) -> Self {
        let next = self.after_failover(terms, ELECTION_GAP, now_ms);
        if is_lossless { Self { lossy_failover: self.lossy_failover, ..next } } else { next }
    }

    #[must_use]
    pub(crate) fn after_switchover(self) -> Self {
        Self { tenure: self.next_tenure(), ..self }
    }

    /// I3
    #[must_use]
    pub(crate) fn ended(self) -> Self {
        let tenure = self.next_tenure();
        Self { tenure, first_tenure: tenure, closed_gaps: self.gaps, failover: Tenure::default(), ..self }
    }

    /// Whether a switchover cannot have led from `earlier` to this.
    pub fn skips_a_move_since(self, earlier: Self) -> bool {
        self.tenure > earlier.next_tenure()
    }

    /// I3
    fn next_tenure(self) -> Tenure {
        let is_shared = self.tenure == self.first_tenure && self.tenure > Tenure::default();
        if is_shared { self.tenure.next().next() } else { self.tenure.next() }
    }

    /// Whether the tenure belongs to a later term, which must then begin (I1).
    pub(crate) fn outgrows(self, term: u64) -> bool {
        self.tenure >= self.first_tenure_of(term + 1)
    }

    fn first_tenure_of(self, term: u64) -> Tenure {
        let passed = term.saturating_sub(self.first_term).saturating_mul(TENURES_PER_TERM);
        let number = passed.saturating_add(Tenure::FIRST_AFTER_MOVE.0.into());
        Tenure(u16::try_from(number).unwrap_or(u16::MAX)).min(Tenure::MAX)
    }
}
