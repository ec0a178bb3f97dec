//! A compare-and-put (CAS) of ledger metadata, retried until its outcome is known.
//!
//! **States**  Putting → Won | Lost;  without a response: Putting → Backoff → Checking → Putting | Won | Lost.
//!
//! **Invariants**
//! - I1  the proposal and the version that it replaces never change during the attempt.
//! - I2  Won only if the store reported a commit or contains exactly the proposal: a lost response is not a conflict.
//! - I3  at most one request is outstanding; responses to any other are ignored.
//!
//! **Out of scope**  Reacting to the outcome (`writer`, `recovery`).
//!
//! **Tests**  the table below; the simulator in `tests/` drops store responses.

use crate::{LedgerEffect, LedgerMetadata, MetadataOutcome, RequestIds, VersionedMetadata};
use base::{Backoff, Effects, LedgerId, Mono, Now, RequestId};
use std::time::Duration;

/// Timeout after which a store request is retried.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::from_millis(100, 2_000);

/// The status of an attempt.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum CasStatus {
    Pending,
    Won {
        version: u64,
    },
    /// The store has a different value; `None` if the ledger was deleted.
    Lost(Option<VersionedMetadata>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Step {
    Putting { id: RequestId, deadline: Mono },
    Checking { id: RequestId, deadline: Mono },
    Backoff { until: Mono },
}

/// A compare-and-put in progress.
#[derive(Clone, Debug, Hash)]
pub(crate) struct MetadataCas {
    ledger: LedgerId,
    base_version: u64,
    proposed: LedgerMetadata,
    step: Step,
    failures: u32,
}

impl MetadataCas {
    pub(crate) fn start<E>(
        ids: &mut RequestIds,
        ledger: LedgerId,
        base_version: u64,
        proposed: LedgerMetadata,
        now: Now,
        fx: &mut Effects<LedgerEffect<E>>,
    ) -> Self {
        assert!(proposed.check().is_ok(), "LedgerMetadata I1-I3: {proposed:?}");
        let step = Step::Backoff { until: now.mono };
        let mut cas = Self { ledger, base_version, proposed, step, failures: 0 };
        cas.put(ids, now, fx);
        cas
    }

    /// Handles a response from the store.
    pub(crate) fn handle<E>(
        &mut self,
        ids: &mut RequestIds,
        now: Now,
        id: RequestId,
        outcome: MetadataOutcome,
        fx: &mut Effects<LedgerEffect<E>>,
    ) -> CasStatus {
        let awaited = match self.step {
            Step::Putting { id, .. } | Step::Checking { id, .. } => Some(id),
            Step::Backoff { .. } => None,
        };
        if awaited != Some(id) {
            return CasStatus::Pending; // I3: late or duplicate.
        }
        match outcome {
            MetadataOutcome::Committed { version } => CasStatus::Won { version },
            MetadataOutcome::Conflict { actual } => self.compare(actual),
            MetadataOutcome::Current(Some(actual)) if actual.version == self.base_version => {
                self.put(ids, now, fx);
                CasStatus::Pending
            }
            MetadataOutcome::Current(actual) => self.compare(actual),
            MetadataOutcome::Unavailable => {
                self.back_off(now);
                CasStatus::Pending
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Mono {
        match self.step {
            Step::Putting { deadline, .. } | Step::Checking { deadline, .. } => deadline,
            Step::Backoff { until } => until,
        }
    }

    pub(crate) fn on_deadline<E>(&mut self, ids: &mut RequestIds, now: Now, fx: &mut Effects<LedgerEffect<E>>) {
        if now.mono < self.next_deadline() {
            return;
        }
        match self.step {
            Step::Putting { .. } | Step::Checking { .. } => self.back_off(now),
            Step::Backoff { .. } => {
                let id = ids.allocate();
                fx.push(LedgerEffect::ReadMetadata { id, ledger: self.ledger });
                self.step = Step::Checking { id, deadline: now.mono + RESPONSE_TIMEOUT };
            }
        }
    }

    pub(crate) fn proposed(&self) -> &LedgerMetadata {
        &self.proposed
    }

    pub(crate) fn into_proposed(self) -> LedgerMetadata {
        self.proposed
    }

    /// The number of requests that timed out or failed.
    pub(crate) fn failures(&self) -> u32 {
        self.failures
    }

    fn compare(&self, actual: Option<VersionedMetadata>) -> CasStatus {
        match actual {
            Some(actual) if actual.metadata == self.proposed => CasStatus::Won { version: actual.version }, // I2
            actual => CasStatus::Lost(actual),
        }
    }

    fn put<E>(&mut self, ids: &mut RequestIds, now: Now, fx: &mut Effects<LedgerEffect<E>>) {
        let id = ids.allocate();
        let metadata = self.proposed.clone();
        fx.push(LedgerEffect::CasMetadata { id, ledger: self.ledger, version: self.base_version, metadata });
        self.step = Step::Putting { id, deadline: now.mono + RESPONSE_TIMEOUT };
    }

    fn back_off(&mut self, now: Now) {
        let backoff = RETRY.record_failure(&mut self.failures);
        self.step = Step::Backoff { until: now.mono + backoff };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReplicationConfig;
    use base::{NodeId, OwnerId};

    type Fx = Effects<LedgerEffect<()>>;

    fn now(ms: u64) -> Now {
        Now { mono: Mono(ms * 1_000_000), wall_ms: ms }
    }

    fn started() -> (RequestIds, MetadataCas, LedgerMetadata, Fx) {
        let mut ids = RequestIds::new(OwnerId(1), 1);
        let open = LedgerMetadata::new(ReplicationConfig::SINGLE, vec![NodeId(1)], 0).unwrap();
        let mut fx = Fx::new();
        let cas = MetadataCas::start(&mut ids, LedgerId(9), 4, open.in_recovery(), now(0), &mut fx);
        (ids, cas, open, fx)
    }

    fn id_of(fx: &mut Fx) -> RequestId {
        match fx.take().as_slice() {
            [LedgerEffect::CasMetadata { id, version: 4, .. } | LedgerEffect::ReadMetadata { id, .. }] => *id,
            other => panic!("MetadataCas I1, I3: one request, for version 4, not {other:?}"),
        }
    }

    #[test]
    fn a_committed_put_wins_and_foreign_responses_are_ignored() {
        let (mut ids, mut cas, _, mut fx) = started();
        let foreign = ids.allocate();
        let id = id_of(&mut fx);
        let committed = MetadataOutcome::Committed { version: 5 };
        assert_eq!(cas.handle(&mut ids, now(1), foreign, committed.clone(), &mut fx), CasStatus::Pending);
        assert_eq!(cas.handle(&mut ids, now(1), id, committed, &mut fx), CasStatus::Won { version: 5 });
    }

    #[test]
    fn a_put_whose_response_was_lost_is_recognised_as_won() {
        let (mut ids, mut cas, open, mut fx) = started();
        let id = id_of(&mut fx);
        assert_eq!(cas.handle(&mut ids, now(1), id, MetadataOutcome::Unavailable, &mut fx), CasStatus::Pending);
        cas.on_deadline(&mut ids, now(2), &mut fx);
        assert!(fx.is_empty(), "it backs off before retrying");
        cas.on_deadline(&mut ids, now(101), &mut fx);
        let id = id_of(&mut fx);
        let actual = VersionedMetadata { metadata: open.in_recovery(), version: 5 };
        let current = MetadataOutcome::Current(Some(actual));
        let status = cas.handle(&mut ids, now(110), id, current, &mut fx);
        assert_eq!(status, CasStatus::Won { version: 5 }, "MetadataCas I2");
    }

    #[test]
    fn a_put_that_did_not_happen_is_repeated_and_a_different_record_is_a_defeat() {
        let (mut ids, mut cas, open, mut fx) = started();
        id_of(&mut fx);
        cas.on_deadline(&mut ids, now(5_000), &mut fx); // no response at all
        cas.on_deadline(&mut ids, now(5_100), &mut fx);
        let id = id_of(&mut fx);
        let unchanged = VersionedMetadata { metadata: open.clone(), version: 4 };
        let current = MetadataOutcome::Current(Some(unchanged));
        assert_eq!(cas.handle(&mut ids, now(5_200), id, current, &mut fx), CasStatus::Pending);
        let id = id_of(&mut fx);
        let closed = VersionedMetadata { metadata: open.closed_at(base::EntryId(3), 9), version: 6 };
        let conflict = MetadataOutcome::Conflict { actual: Some(closed.clone()) };
        assert_eq!(cas.handle(&mut ids, now(5_300), id, conflict, &mut fx), CasStatus::Lost(Some(closed)));
        assert_eq!(cas.failures(), 1);
    }
}
