//! Finds the lost entries of one ledger, in whichever tier it is.
//!
//! **States**  Loading (its metadata) → Ending, unless it is closed → Replicas → Locating → Offloaded. A released ledger starts
//! at Locating, and one that is not offloaded ends before it. An unclosed ledger whose loss is accepted goes through Marking, and is
//! then inspected again.
//!
//! **Invariants**
//! - I1  a ledger is closed only at an end that was found after it was marked as in recovery, and with a fence.
//! - I2  an entry is lost only if both the replicas and the offloaded copy lack it.

use super::end::{End, EndSearch};
use super::env::{Env, MetaCall, SalvageError, SalvageInput};
use super::offloaded::OffloadedScan;
use super::progress::Progress;
use super::replicas::ReplicaScan;
use crate::context::{decode_ledger, encode_json};
use base::{EntryId, LedgerId, Loss, LossKind, Mono};
use crypt::KeyParams;
use ledger::{LedgerMetadata, LedgerState, VersionedMetadata};
use meta_api::{Compare, MetaRequest, MetaResponse, Write};
use std::ops::Range;

/// Where a ledger's entries are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tier {
    Replicas,
    Both,
    Offloaded,
}

/// A ledger as its log's record describes it.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) ledger: LedgerId,
    pub(super) kind: LossKind,
    pub(super) tier: Tier,
    /// Its entries, if it is offloaded.
    pub(super) entries: u64,
    pub(super) key: Option<KeyParams>,
    /// The offsets of its first message and of the next ledger's.
    pub(super) offsets: [Option<u64>; 2],
    pub(super) recorded: Vec<Range<u64>>,
}

/// What is done with a loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// Report the first one from this entry on, unless the ledger's metadata accepts its losses.
    Check {
        from: u64,
    },
    Report,
    Accept,
}

/// The result of an inspection.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) losses: Vec<Loss>,
    pub(super) is_accepted: bool,
    /// Holds while the findings do.
    pub(super) condition: Option<Compare>,
    /// The ledger's metadata with the losses, unless it is released.
    pub(super) metadata: Option<LedgerMetadata>,
}

#[derive(Debug)]
enum Step {
    Loading(MetaCall),
    Marking(MetaCall),
    Ending(EndSearch),
    Replicas(Box<ReplicaScan>),
    Locating(MetaCall),
    Offloaded(OffloadedScan),
    Done,
}

#[derive(Debug)]
pub(super) struct Inspection {
    target: Target,
    mode: Mode,
    step: Step,
    current: Option<VersionedMetadata>,
    condition: Option<Compare>,
    /// I1
    is_fenced: bool,
    end: Option<End>,
    progress: Progress,
    /// What the replicas lack, while the offloaded copy is read.
    of_replicas: Option<Progress>,
}

impl Inspection {
    pub(super) fn start(target: Target, mode: Mode, env: &mut Env<'_>) -> Self {
        let step = match target.tier {
            Tier::Replicas | Tier::Both => Step::Loading(MetaCall::get(target.ledger.key(), env)),
            Tier::Offloaded => Step::Locating(MetaCall::get(offload::keys::location(target.ledger), env)),
        };
        let progress = Progress::new(0..0, Vec::new(), None, false);
        Self {
            target,
            mode,
            step,
            current: None,
            condition: None,
            is_fenced: false,
            end: None,
            progress,
            of_replicas: None,
        }
    }

    pub(super) fn due(&self) -> Option<Mono> {
        match &self.step {
            Step::Loading(call) | Step::Marking(call) | Step::Locating(call) => Some(call.due),
            Step::Ending(search) => Some(search.due()),
            Step::Replicas(scan) => scan.due(),
            Step::Offloaded(_) | Step::Done => None,
        }
    }

    pub(super) fn poll(&mut self, input: &SalvageInput, env: &mut Env<'_>) -> Result<Option<Findings>, SalvageError> {
        match (&mut self.step, &self.current) {
            (Step::Loading(call), _) => {
                let Some(response) = call.poll(input, env)? else { return Ok(None) };
                self.handle_metadata(response, env)?;
            }
            (Step::Marking(call), _) => {
                if call.poll(input, env)?.is_some() {
                    self.step = Step::Loading(MetaCall::get(self.target.ledger.key(), env));
                }
            }
            (Step::Ending(search), Some(current)) => {
                let Some(end) = search.poll(input, &current.metadata, env)? else { return Ok(None) };
                self.end = Some(end);
                self.scan_replicas(end.entries, env);
            }
            (Step::Replicas(scan), _) => {
                scan.handle(input, &mut self.progress, env)?;
                if self.progress.is_done() {
                    self.finish_replicas(env);
                }
            }
            (Step::Locating(call), _) => {
                let Some(response) = call.poll(input, env)? else { return Ok(None) };
                self.handle_location(response, env)?;
            }
            (Step::Offloaded(scan), _) => {
                scan.handle(input, &mut self.progress, env)?;
                if self.progress.is_done() {
                    self.step = Step::Done;
                }
            }
            (Step::Ending(_) | Step::Done, _) => (),
        }
        Ok(matches!(self.step, Step::Done).then(|| self.findings()))
    }

    /// A ledger without metadata was trimmed or released meanwhile.
    fn handle_metadata(&mut self, response: &MetaResponse, env: &mut Env<'_>) -> Result<(), SalvageError> {
        let ledger = self.target.ledger;
        self.progress.found.clear();
        self.end = None;
        let MetaResponse::Value(Some(stored)) = response else {
            self.step = Step::Done;
            return Ok(());
        };
        let current = decode_ledger(stored).ok_or_else(|| damaged(&ledger.key()))?;
        env.nodes.removed.extend(current.metadata.given_up_bookies());
        if current.metadata.accepts_loss && matches!(self.mode, Mode::Check { .. }) {
            self.mode = Mode::Accept;
        }
        self.condition = Some(Compare::Version { key: ledger.key(), version: current.version });
        self.is_fenced = self.mode == Mode::Accept && current.metadata.state == LedgerState::InRecovery;
        let closed = current.metadata.closed();
        if closed.is_none() {
            self.step = Step::Ending(EndSearch::start(ledger, &current.metadata, self.is_fenced, env));
        }
        self.current = Some(current);
        if let Some((last, _)) = closed {
            self.scan_replicas(last.count(), env);
        }
        Ok(())
    }

    fn new_progress(&self, entries: u64) -> Progress {
        let first = if let Mode::Check { from } = self.mode { from } else { 0 };
        // Any other ledger is given up from its first loss on.
        let stops_at_loss = self.target.kind != LossKind::Messages || matches!(self.mode, Mode::Check { .. });
        Progress::new(first..entries, self.target.recorded.clone(), self.target.key, stops_at_loss)
    }

    fn scan_replicas(&mut self, entries: u64, env: &mut Env<'_>) {
        self.progress = self.new_progress(entries);
        match self.current.as_ref().filter(|_| !self.progress.is_done()) {
            Some(current) => {
                let scan = ReplicaScan::start(self.target.ledger, current.metadata.clone(), &self.progress, env);
                self.step = Step::Replicas(Box::new(scan));
            }
            None => self.finish_replicas(env),
        }
    }

    fn finish_replicas(&mut self, env: &mut Env<'_>) {
        if self.end.is_some_and(|end| end.is_lost) {
            self.progress.record_lost_end();
        }
        let ledger = self.target.ledger;
        let is_unfenced = self.mode == Mode::Accept && self.end.is_some() && !self.is_fenced;
        self.step = match &self.current {
            _ if self.progress.found.is_empty() => Step::Done,
            // I1
            Some(current) if is_unfenced => {
                let compare = vec![Compare::Version { key: ledger.key(), version: current.version }];
                let writes =
                    vec![Write::Put { key: ledger.key(), value: encode_json(&current.metadata.in_recovery()) }];
                Step::Marking(MetaCall::start(MetaRequest::Txn { compare, writes }, env))
            }
            _ if self.target.tier == Tier::Both => {
                self.of_replicas = Some(self.progress.clone());
                Step::Locating(MetaCall::get(offload::keys::location(ledger), env))
            }
            _ => Step::Done,
        };
    }

    fn handle_location(&mut self, response: &MetaResponse, env: &mut Env<'_>) -> Result<(), SalvageError> {
        self.progress = self.new_progress(self.target.entries);
        self.step = Step::Done;
        let MetaResponse::Value(Some(stored)) = response else { return Ok(()) };
        let key = offload::keys::location(self.target.ledger);
        let location = serde_json::from_slice(&stored.value).map_err(|_| damaged(&key))?;
        self.condition.get_or_insert(Compare::Version { key, version: stored.version });
        if !self.progress.is_done() {
            self.step = Step::Offloaded(OffloadedScan::start(self.target.ledger, location, &self.progress, env));
        }
        Ok(())
    }

    fn findings(&mut self) -> Findings {
        if let Some(of_replicas) = &self.of_replicas {
            self.progress.intersect(of_replicas); // I2
        }
        let Some(first) = self.progress.found.first() else { return Findings::default() };
        let losses = match self.target.kind {
            LossKind::Messages => self.progress.found.iter().map(|range| self.describe(range)).collect(),
            kind => vec![Loss::new(kind, self.target.ledger, &(first.start..u64::MAX))],
        };
        let metadata = self.current.as_ref().map(|current| self.with_losses(&current.metadata));
        Findings { losses, is_accepted: self.mode == Mode::Accept, condition: self.condition.take(), metadata }
    }

    fn describe(&self, range: &Range<u64>) -> Loss {
        let [ledger_start, next_start] = self.target.offsets;
        let offset_at = |entry: u64| self.progress.offsets.get(&entry).copied();
        let is_last = range.end >= self.progress.end();
        Loss {
            first_offset: offset_at(range.start).or_else(|| ledger_start.filter(|_| range.start == 0)),
            next_offset: if is_last { next_start } else { offset_at(range.end) },
            ..Loss::new(LossKind::Messages, self.target.ledger, range)
        }
    }

    /// A cursor ledger ends before its first loss, because each record builds on the earlier ones.
    fn with_losses(&self, metadata: &LedgerMetadata) -> LedgerMetadata {
        let found = &self.progress.found;
        let end = match (self.target.kind, found.first()) {
            (LossKind::Cursors, Some(first)) => Some((first.start, 0)),
            _ => self.end.map(|end| (end.entries, end.bytes)),
        };
        let mut changed = LedgerMetadata { accepts_loss: false, given_up: None, ..metadata.clone() };
        if let Some((entries, bytes)) = end {
            changed = changed.closed_at(EntryId(entries.cast_signed() - 1), bytes);
            changed.unchecked = entries > 0 && changed.replication.vacancies_max() > 0;
        }
        let entries = changed.closed().map_or(0, |(last, _)| last.count());
        let within = found.iter().map(|range| range.start..range.end.min(entries));
        within.filter(|range| !range.is_empty()).for_each(|range| changed.add_lost(range));
        changed
    }
}

fn damaged(key: &str) -> SalvageError {
    SalvageError::Metadata(format!("the record {key} is damaged"))
}
