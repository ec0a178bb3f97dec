//! The auditor's task on one ledger: recovery if it is abandoned, then repair.
//!
//! **Out of scope**  The protocols (`ledger`), ordering and pacing of ledgers (`leader`, `worker`).

use super::AuditorEffect;
use super::scan::encode;
use base::{Effects, LedgerId, Mono, NodeId, Now, RequestId};
use ledger::{
    LedgerEffect, LedgerRecovery, LedgerRepair, MetadataOutcome, Placement, RecoveryEvent, RecoveryOptions,
    RepairError, RepairEvent, RepairOptions, RepairThrottle, RepairWork, RequestIds, VersionedMetadata,
};
use meta_api::{Compare, MetaRequest, Write};
use std::time::Duration;
use wire::bookie::BookieResponse;

#[derive(Debug)]
enum Operation {
    Recovering(Box<LedgerRecovery>),
    Repairing(Box<LedgerRepair>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) enum TaskOutcome {
    /// The ledger was recovered: its last fragment is settled.
    Closed,
    Repaired,
    Failed(Option<RepairError>),
}

/// A recovery or repair of one ledger.
#[derive(Debug)]
pub(super) struct LedgerTask {
    key: String,
    operation: Operation,
    pub(super) ledger: LedgerId,
    started: Mono,
}

impl LedgerTask {
    pub(super) fn repair(
        ids: RequestIds,
        (key, ledger, metadata): (String, LedgerId, VersionedMetadata),
        work: RepairWork,
        options: RepairOptions,
        now: Now,
        fx: &mut Effects<AuditorEffect>,
    ) -> (Self, Option<TaskOutcome>) {
        let mut inner = Effects::new();
        let repair = LedgerRepair::start(ids, ledger, metadata, work, options, now, &mut inner);
        let work = Self { key, operation: Operation::Repairing(Box::new(repair)), ledger, started: now.mono };
        let outcome = work.forward(inner, fx).map(repaired);
        (work, outcome)
    }

    pub(super) fn recover(
        ids: RequestIds,
        (key, ledger, metadata): (String, LedgerId, VersionedMetadata),
        placement: Placement,
        now: Now,
        fx: &mut Effects<AuditorEffect>,
    ) -> (Self, Option<TaskOutcome>) {
        let options = RecoveryOptions {
            request_timeout: Duration::from_secs(5),
            attempts_max: 2,
            window_entries: 256,
            read_bytes_max: 1 << 20,
        };
        let mut inner = Effects::new();
        let recovery = LedgerRecovery::start(ids, ledger, metadata, options, placement, now, &mut inner);
        let work = Self { key, operation: Operation::Recovering(Box::new(recovery)), ledger, started: now.mono };
        let outcome = work.forward(inner, fx).map(closed);
        (work, outcome)
    }

    pub(super) fn owns(&self, id: RequestId) -> bool {
        match &self.operation {
            Operation::Recovering(recovery) => recovery.owns(id),
            Operation::Repairing(repair) => repair.owns(id),
        }
    }

    pub(super) fn handle_meta(
        &mut self,
        now: Now,
        id: RequestId,
        outcome: MetadataOutcome,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<TaskOutcome> {
        match &mut self.operation {
            Operation::Recovering(recovery) => {
                let mut inner = Effects::new();
                recovery.handle_metadata(now, id, outcome, &mut inner);
                self.forward(inner, fx).map(closed)
            }
            Operation::Repairing(repair) => {
                let mut inner = Effects::new();
                repair.handle_metadata(now, id, outcome, &mut inner);
                self.forward(inner, fx).map(repaired)
            }
        }
    }

    pub(super) fn handle_bookie(
        &mut self,
        now: Now,
        from: NodeId,
        response: BookieResponse,
        fx: &mut Effects<AuditorEffect>,
    ) -> Option<TaskOutcome> {
        match &mut self.operation {
            Operation::Recovering(recovery) => {
                let mut inner = Effects::new();
                recovery.handle_bookie(now, from, response, &mut inner);
                self.forward(inner, fx).map(closed)
            }
            Operation::Repairing(repair) => {
                let mut inner = Effects::new();
                repair.handle_bookie(now, from, response, &mut inner);
                self.forward(inner, fx).map(repaired)
            }
        }
    }

    pub(super) fn on_deadline(&mut self, now: Now, fx: &mut Effects<AuditorEffect>) -> Option<TaskOutcome> {
        match &mut self.operation {
            Operation::Recovering(recovery) => {
                let mut inner = Effects::new();
                recovery.on_deadline(now, &mut inner);
                self.forward(inner, fx).map(closed)
            }
            Operation::Repairing(repair) => {
                let mut inner = Effects::new();
                repair.on_deadline(now, &mut inner);
                self.forward(inner, fx).map(repaired)
            }
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        match &self.operation {
            Operation::Recovering(recovery) => recovery.next_deadline(),
            Operation::Repairing(repair) => repair.next_deadline(),
        }
    }

    /// When the rate limit has covered the bytes read so far.
    pub(super) fn throttled_until(&self) -> Mono {
        match &self.operation {
            Operation::Recovering(_) => self.started,
            Operation::Repairing(repair) => repair.throttled_until(),
        }
    }

    pub(super) fn throttle(&mut self) -> Option<&mut RepairThrottle> {
        match &mut self.operation {
            Operation::Recovering(_) => None,
            Operation::Repairing(repair) => Some(repair.throttle()),
        }
    }

    /// Entry replicas that became durable so far, and their bytes.
    pub(super) fn copied(&self) -> (u64, u64) {
        match &self.operation {
            Operation::Recovering(_) => (0, 0),
            Operation::Repairing(repair) => repair.copied(),
        }
    }

    /// Forwards the inner state machine's requests; returns its final event, if any.
    fn forward<E>(&self, mut inner: Effects<LedgerEffect<E>>, fx: &mut Effects<AuditorEffect>) -> Option<E> {
        let mut outcome = None;
        for effect in inner.drain() {
            let key = self.key.clone();
            match effect {
                LedgerEffect::Bookie { to, request } => fx.push(AuditorEffect::Bookie { to, request }),
                LedgerEffect::ReadMetadata { id, .. } => {
                    fx.push(AuditorEffect::Meta { id, request: MetaRequest::Get { key } });
                }
                LedgerEffect::CasMetadata { id, version, metadata, .. } => {
                    let compare = vec![Compare::Version { key: key.clone(), version }];
                    let writes = vec![Write::Put { key, value: encode(&metadata) }];
                    fx.push(AuditorEffect::Meta { id, request: MetaRequest::Txn { compare, writes } });
                }
                LedgerEffect::Event(event) => outcome = Some(event),
            }
        }
        outcome
    }
}

fn repaired(event: RepairEvent) -> TaskOutcome {
    match event {
        RepairEvent::Done { .. } | RepairEvent::Deleted => TaskOutcome::Repaired,
        RepairEvent::Failed(error) => TaskOutcome::Failed(Some(error)),
    }
}

fn closed(event: RecoveryEvent) -> TaskOutcome {
    match event {
        RecoveryEvent::Recovered { .. } => TaskOutcome::Closed,
        RecoveryEvent::Failed(_) => TaskOutcome::Failed(None),
    }
}
