//! The part of a primary record that numbers the positions and offsets of a namespace whose standbys copy its logs (ADR 0065).
//!
//! **Invariants**
//! - I1  every move raises the tenure. A failover raises it above all that the earlier terms can have had, also unknown ones.
//! - I2  a failover raises the sum of the gaps by one gap for each term that it passes, since each may have had a failover.
//! - I3  the copies begin in the tenure that the regions have shared until then, and end with a new one that they share again. The
//!   tenure after a shared one is left out, because the message IDs of ADR 0023 use its number.
//!
//! **Tests**  `tests/primary.rs` checks I1, I2 and I3.

use base::{RegionName, Tenure};
use serde::{Deserialize, Serialize};

/// The tenures of one term. Its failover takes the first, and each switchover the next.
const TENURES_PER_TERM: u64 = 16;

/// The offsets that an election skips.
pub const ELECTION_GAP: u64 = 1 << 24;
/// The offsets that an operator's failover skips. The former primary may still be serving.
pub const FAILOVER_GAP: u64 = 1 << 32;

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

    /// After a failover from a record of term `before` to `term`.
    #[must_use]
    pub(crate) fn after_failover(self, before: u64, term: u64, gap: u64) -> Self {
        let gaps = self.gaps.saturating_add(term.saturating_sub(before).saturating_mul(gap)); // I2
        let tenure = self.first_tenure_of(term).max(self.next_tenure());
        Self { tenure, gaps, failover: tenure, lossy_failover: tenure, ..self }
    }

    /// Like [`Self::after_failover`], for an election. Only a majority knows that its standby has not been barred.
    #[must_use]
    pub(crate) fn after_election(self, before: u64, term: u64, is_lossless: bool) -> Self {
        let next = self.after_failover(before, term, ELECTION_GAP);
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
