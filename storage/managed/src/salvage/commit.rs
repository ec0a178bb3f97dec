//! Records the losses of one ledger, in one transaction with the ledger's metadata.
//!
//! **Invariants**
//! - I1  the commit raises the log's epoch, so that an owner of the old chain can change nothing and opens it again.
//! - I2  it requires the metadata that was inspected, and the guard of the log's owner.

use super::env::{Env, MetaCall, SalvageError, SalvageInput};
use super::inspection::Findings;
use crate::ManagedEffect;
use crate::context::encode_json;
use crate::record::ManagedRecord;
use crate::record::attached::SetName;
use crate::record::losses::LOSSES_MAX;
use base::{Epoch, LedgerId, Loss, LossKind, Mono};
use meta_api::{Compare, MetaRequest, MetaResponse, Versioned, Write};
use wire::bookie::BookieRequest;

/// Each attempt to open the log changes its record.
const ATTEMPTS_MAX: u32 = 50;

#[derive(Debug)]
pub(super) enum CommitOutcome {
    Recorded(Vec<Loss>),
    /// The ledger has changed since its inspection.
    Outdated,
}

#[derive(Debug)]
pub(super) struct Commit {
    ledger: LedgerId,
    findings: Findings,
    call: MetaCall,
    attempts: u32,
}

impl Commit {
    pub(super) fn start(ledger: LedgerId, mut findings: Findings, env: &mut Env<'_>) -> Self {
        findings.losses.iter_mut().for_each(|loss| loss.recorded_ms = Some(env.now.wall_ms));
        Self { ledger, findings, call: MetaCall::get(env.cx.key.clone(), env), attempts: 0 }
    }

    pub(super) fn due(&self) -> Mono {
        self.call.due
    }

    pub(super) fn poll(
        &mut self,
        input: &SalvageInput,
        env: &mut Env<'_>,
    ) -> Result<Option<CommitOutcome>, SalvageError> {
        match self.call.poll(input, env)? {
            None => Ok(None),
            Some(MetaResponse::Committed { .. }) => Ok(Some(self.finish(env))),
            Some(MetaResponse::Value(Some(stored)) | MetaResponse::Conflict { index: 0, actual: Some(stored) }) => {
                self.handle_record(stored, env)
            }
            Some(MetaResponse::Conflict { index: 2, .. }) => Err(SalvageError::Moved),
            Some(_) => Ok(Some(CommitOutcome::Outdated)),
        }
    }

    fn handle_record(&mut self, stored: &Versioned, env: &mut Env<'_>) -> Result<Option<CommitOutcome>, SalvageError> {
        let key = env.cx.key.clone();
        let mut record =
            ManagedRecord::decode(&stored.value).map_err(|error| SalvageError::Metadata(error.to_string()))?;
        // The response to an earlier attempt was lost.
        if self.findings.losses.iter().all(|loss| record.losses().contains(loss)) {
            return Ok(Some(self.finish(env)));
        }
        if self.ledger <= record.trimmed_address() && self.findings.losses[0].kind == LossKind::Messages {
            return Ok(Some(CommitOutcome::Recorded(Vec::new())));
        }
        self.attempts += 1;
        if self.attempts > ATTEMPTS_MAX {
            return Err(SalvageError::Metadata("the topic's record keeps changing".to_owned()));
        }
        let mut writes = Vec::new();
        match (dropped_sets(self.findings.losses[0].kind), &self.findings.metadata) {
            ([], Some(metadata)) => {
                writes.push(Write::Put { key: self.ledger.key(), value: encode_json(&metadata.stored_form()) })
            }
            (sets, _) => record.drop_attached(sets, &mut writes),
        }
        record.add_losses(&key, &self.findings.losses, &mut writes);
        if record.losses().len() > LOSSES_MAX {
            return Err(SalvageError::TooManyLosses);
        }
        record.epoch = Epoch(record.epoch.0 + 1); // I1
        record.serial = 0;
        let mut compare = vec![Compare::Version { key: key.clone(), version: stored.version }];
        compare.extend(self.findings.condition.clone()); // I2
        compare.extend(env.cx.options.guard.clone());
        writes.push(Write::Put { key, value: record.encode() });
        self.call = MetaCall::start(MetaRequest::Txn { compare, writes }, env);
        Ok(None)
    }

    /// A journal stops reporting the damage. No response follows.
    fn finish(&mut self, env: &mut Env<'_>) -> CommitOutcome {
        if let Some(to) = self.findings.metadata.as_ref().and_then(|metadata| metadata.journal()) {
            let request = BookieRequest::Repaired { id: env.cx.request_id(), ledger: self.ledger, loss: 0 };
            env.fx.push(ManagedEffect::Bookie { to, request });
        }
        CommitOutcome::Recorded(std::mem::take(&mut self.findings.losses))
    }
}

/// An attached set is usable only as a whole, and the index of keys refers to the compacted log.
fn dropped_sets(kind: LossKind) -> &'static [SetName] {
    match kind {
        LossKind::Messages | LossKind::Cursors => &[],
        LossKind::CompactedLog => &[SetName::Compacted, SetName::Keys],
        LossKind::KeyIndex => &[SetName::Keys],
        LossKind::DelayIndex => &[SetName::Delay],
        LossKind::DelayEdits => &[SetName::DelayEdits],
        LossKind::LateMessages => &[SetName::Tail],
    }
}
