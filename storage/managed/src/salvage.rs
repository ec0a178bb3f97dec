//! Finds the lost entries of a log, and records them if that is accepted (ADR 0063).
//!
//! It works from the metadata, so the log need not be open, and it disturbs an owner only to record a loss.
//!
//! **States**  Reading (the record and its pages) → for each ledger: Inspecting → Committing, if a loss is accepted → Ended.
//!
//! **Invariants**
//! - I1  nothing is recorded unless the options or the ledger's metadata accept it.
//! - I2  a node or a store that does not respond ends the salvage with an error. What is recorded by then stays.
//!
//! **Out of scope**  Skipping the entries (`chain`), when to run it (the owner).
//!
//! **Tests**  `machine/tests/salvage.rs`.

mod commit;
mod end;
mod env;
mod inspection;
mod offloaded;
mod progress;
mod replicas;

pub use env::{SalvageError, SalvageInput};

use crate::ManagedOptions;
use crate::context::{Context, Fx};
use crate::record::attached::SetName;
use crate::record::{LedgerRecord, ManagedRecord};
use base::{LedgerId, Loss, LossKind, Mono, NodeId, Now, OwnerId, Position};
use commit::{Commit, CommitOutcome};
use crypt::LogKeys;
use env::{Env, MetaCall, Nodes};
use inspection::{Inspection, Mode, Target, Tier};
use meta_api::MetaResponse;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// Inspections of a ledger that a repair or a recovery changes meanwhile.
const INSPECTIONS_MAX: u32 = 5;

/// What a salvage reads, and what it does with a loss.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SalvageScope {
    /// One ledger from this entry on, until the first loss.
    Check(Position),
    /// These ledgers, or all if there are none.
    Report(BTreeSet<LedgerId>),
    /// The same, and the losses are recorded.
    Accept(BTreeSet<LedgerId>),
}

#[derive(Debug)]
pub struct SalvageOptions {
    /// The metadata key of the log's record.
    pub key: String,
    pub scope: SalvageScope,
    pub log: Arc<ManagedOptions>,
    /// Only for the offsets of the losses.
    pub keys: Option<Arc<LogKeys>>,
    /// The region's bookies, also those that are down; `None` if it has no membership.
    pub members: Option<BTreeSet<NodeId>>,
}

#[derive(Debug)]
enum Step {
    /// With the record, while its pages are read.
    Reading(MetaCall, Option<Box<ManagedRecord>>),
    Inspecting(Box<Inspection>),
    Committing(Box<Commit>),
    Ended(Result<(), SalvageError>),
}

/// One search for the lost entries of a log.
#[derive(Debug)]
pub struct Salvage {
    cx: Context,
    scope: SalvageScope,
    nodes: Nodes,
    step: Step,
    /// The first one is in progress.
    targets: VecDeque<Target>,
    finished: u64,
    inspections: u32,
    losses: Vec<Loss>,
    earlier: Vec<Loss>,
}

impl Salvage {
    /// `owner` identifies its requests.
    pub fn start(owner: OwnerId, options: SalvageOptions, now: Now, fx: &mut Fx) -> Self {
        let mut cx = Context::new(owner, options.key.clone(), options.log, Vec::new());
        cx.keys = options.keys;
        let mut nodes = Nodes { members: options.members, removed: BTreeSet::new() };
        let call = MetaCall::get(options.key, &mut Env { now, cx: &mut cx, nodes: &mut nodes, fx });
        Self {
            cx,
            scope: options.scope,
            nodes,
            step: Step::Reading(call, None),
            targets: VecDeque::new(),
            finished: 0,
            inspections: 0,
            losses: Vec::new(),
            earlier: Vec::new(),
        }
    }

    /// `None` while it is running.
    pub fn outcome(&self) -> Option<&Result<(), SalvageError>> {
        if let Step::Ended(outcome) = &self.step { Some(outcome) } else { None }
    }

    /// What it has found or recorded so far.
    pub fn losses(&self) -> &[Loss] {
        &self.losses
    }

    /// What was recorded before it began.
    pub fn earlier_losses(&self) -> &[Loss] {
        &self.earlier
    }

    /// How many ledgers are finished, and how many there are.
    pub fn progress(&self) -> (u64, u64) {
        (self.finished, self.finished + self.targets.len() as u64)
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match &self.step {
            Step::Reading(call, _) => Some(call.due),
            Step::Inspecting(inspection) => inspection.due(),
            Step::Committing(commit) => Some(commit.due()),
            Step::Ended(_) => None,
        }
    }

    /// Unexpected responses are ignored.
    pub fn handle(&mut self, now: Now, input: &SalvageInput, fx: &mut Fx) {
        if let Err(error) = self.advance(now, input, fx) {
            self.step = Step::Ended(Err(error)); // I2
        }
    }

    fn advance(&mut self, now: Now, input: &SalvageInput, fx: &mut Fx) -> Result<(), SalvageError> {
        let env = &mut Env { now, cx: &mut self.cx, nodes: &mut self.nodes, fx };
        let found = match &mut self.step {
            Step::Reading(call, record) => {
                let Some(response) = call.poll(input, env)? else { return Ok(()) };
                let Some(record) = read_record(response, call, record, env)? else { return Ok(()) };
                self.earlier = record.losses().to_vec();
                self.targets = targets(&record).filter(|target| self.scope.includes(target.ledger)).collect();
                None
            }
            Step::Inspecting(inspection) => {
                let Some(findings) = inspection.poll(input, env)? else { return Ok(()) };
                // I1
                if findings.is_accepted {
                    self.step = Step::Committing(Box::new(Commit::start(self.targets[0].ledger, findings, env)));
                    return Ok(());
                }
                Some(findings.losses)
            }
            Step::Committing(commit) => match commit.poll(input, env)? {
                None => return Ok(()),
                Some(CommitOutcome::Recorded(losses)) => Some(losses),
                Some(CommitOutcome::Outdated) if self.inspections < INSPECTIONS_MAX => None,
                Some(CommitOutcome::Outdated) => {
                    return Err(SalvageError::Metadata(format!("ledger {} keeps changing", self.targets[0].ledger)));
                }
            },
            Step::Ended(_) => return Ok(()),
        };
        if let Some(losses) = found {
            self.losses.extend(losses);
            self.targets.pop_front();
            self.finished += 1;
            self.inspections = 0;
        }
        self.inspections += 1;
        self.step = match self.targets.front() {
            Some(target) => Step::Inspecting(Box::new(Inspection::start(target.clone(), self.scope.mode(), env))),
            None => Step::Ended(Ok(())),
        };
        Ok(())
    }
}

impl SalvageScope {
    pub fn includes(&self, ledger: LedgerId) -> bool {
        match self {
            Self::Check(position) => position.ledger == ledger,
            Self::Report(ledgers) | Self::Accept(ledgers) => ledgers.is_empty() || ledgers.contains(&ledger),
        }
    }

    fn mode(&self) -> Mode {
        match self {
            Self::Check(position) => Mode::Check { from: position.entry.previous().count() },
            Self::Report(_) => Mode::Report,
            Self::Accept(_) => Mode::Accept,
        }
    }
}

/// Returns the record once it has all its pages, and else requests more. A log without a record has lost nothing.
fn read_record(
    response: &MetaResponse,
    call: &mut MetaCall,
    partial: &mut Option<Box<ManagedRecord>>,
    env: &mut Env<'_>,
) -> Result<Option<Box<ManagedRecord>>, SalvageError> {
    let mut has_more = true;
    let mut record = match (response, partial.take()) {
        (MetaResponse::Value(Some(stored)), _) => {
            Box::new(ManagedRecord::decode(&stored.value).map_err(|error| SalvageError::Metadata(error.to_string()))?)
        }
        (_, Some(record)) => record,
        (_, None) => Box::new(ManagedRecord::empty()),
    };
    let trimmed = record.trimmed.ledger;
    let next = record.ledgers.first().map(|ledger| ledger.id);
    let Some(pages) = record.pages.as_deref_mut() else { return Ok(Some(record)) };
    if let MetaResponse::Range { items, more } = response {
        items
            .iter()
            .try_for_each(|(key, page)| pages.load(&env.cx.key, key, &page.value))
            .map_err(SalvageError::Metadata)?;
        has_more = *more;
    }
    if has_more {
        let request = pages.next_request(&env.cx.key);
        *call = MetaCall::start(request, env);
        *partial = Some(record);
        return Ok(None);
    }
    if !pages.is_complete(trimmed, next) {
        return Err(SalvageError::Metadata("the topic's list of ledgers changed while it was read".to_owned()));
    }
    Ok(Some(record))
}

/// The chain, the cursor ledger, and the attached ledgers.
fn targets(record: &ManagedRecord) -> impl Iterator<Item = Target> {
    let marks = record.offloaded();
    let on_bookies = |ledger, kind| Target {
        ledger,
        kind,
        tier: Tier::Replicas,
        entries: 0,
        key: None,
        offsets: [None; 2],
        recorded: Vec::new(),
    };
    let of_messages = move |(ledger, next): (&LedgerRecord, Option<&LedgerRecord>)| {
        let tier = match ledger.id {
            id if id <= marks.released => Tier::Offloaded,
            id if id <= marks.stored => Tier::Both,
            _ => Tier::Replicas,
        };
        let mut recorded: Vec<_> =
            record.losses().iter().filter(|loss| loss.ledger == ledger.id).map(Loss::entries).collect();
        recorded.sort_by_key(|range| range.start);
        let offsets = [Some(ledger), next].map(|ledger| Some(ledger?.start?.index()));
        Target {
            tier,
            entries: ledger.entries,
            key: ledger.key,
            offsets,
            recorded,
            ..on_bookies(ledger.id, LossKind::Messages)
        }
    };
    let following = record.all_ledgers().skip(1).map(Some).chain([None]);
    let cursors = record.cursor_ledger.map(|ledger| on_bookies(ledger, LossKind::Cursors));
    let attached = SetName::ALL.into_iter().flat_map(move |name| {
        let kind = name.loss_kind();
        record.attached(name).into_iter().flat_map(|set| &set.ledgers).map(move |ledger| on_bookies(ledger.id, kind))
    });
    record.all_ledgers().zip(following).map(of_messages).chain(cursors).chain(attached)
}
