//! Reads the states of many ledgers from the metadata.

use super::env::Env;
use crate::call::{Event, META_PAUSE, META_TIMEOUT, MetaSender};
use base::{LedgerId, Mono};
use ledger::{LedgerMetadata, LedgerState};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::BTreeMap;

/// Reads in flight.
pub(super) const CHECKS_MAX: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LedgerStatus {
    Open,
    /// It is closed or in recovery, or its metadata is damaged.
    Fenced,
    Deleted,
}

#[derive(Debug)]
pub(super) struct LedgerChecks {
    unsent: Vec<LedgerId>,
    /// By the sequence number of the request.
    sent: BTreeMap<u64, LedgerId>,
    found: Vec<(LedgerId, LedgerStatus)>,
    /// When the reads in flight are sent again.
    pub(super) due: Mono,
}

impl LedgerChecks {
    pub(super) fn new(ledgers: Vec<LedgerId>, now: Mono) -> Self {
        Self { unsent: ledgers, sent: BTreeMap::new(), found: Vec::new(), due: now }
    }

    /// All states, once they are known. The first call sends the first reads.
    pub(super) fn poll(&mut self, event: &Event, env: &mut Env) -> Option<Vec<(LedgerId, LedgerStatus)>> {
        match event {
            Event::Meta(id, MetaResponse::Value(stored)) => {
                let status = || match stored.as_ref().map(|stored| serde_json::from_slice(&stored.value)) {
                    Some(Ok(LedgerMetadata { state: LedgerState::Open, .. })) => LedgerStatus::Open,
                    Some(_) => LedgerStatus::Fenced,
                    None => LedgerStatus::Deleted,
                };
                self.found.extend(self.sent.remove(&id.seq).map(|ledger| (ledger, status())));
            }
            Event::Meta(id, _) if self.sent.contains_key(&id.seq) => self.due = self.due.min(env.now.mono + META_PAUSE),
            Event::Deadline if self.due <= env.now.mono => {
                self.unsent.extend(std::mem::take(&mut self.sent).into_values())
            }
            _ => (),
        }
        if self.sent.is_empty() {
            self.due = env.now.mono + META_TIMEOUT;
            for ledger in self.unsent.drain(self.unsent.len().saturating_sub(CHECKS_MAX)..) {
                self.sent.insert(env.send_meta(MetaRequest::Get { key: ledger.key() }).seq, ledger);
            }
        }
        if !self.sent.is_empty() {
            return None;
        }
        Some(std::mem::take(&mut self.found))
    }
}
