//! Moves closed ledgers to the object store, oldest first. It works on the stored ledgers, which it names by their addresses.
//!
//! **States** (of a ledger)  local → intended → uploading → stored → (deletion lag) → verifying → released.
//!
//! **Invariants**
//! - I1  an upload is requested only after its intent is durable, so that the ledger's deletion reaches its objects.
//! - I2  no ledger with an entry of an open transaction is uploaded: its description lists the aborted entries.
//! - I3  replicas are deleted only after all of the ledger was read back, and its release is durable.
//! - I4  what an open replays is not released: the last entry, and those after the checkpoint. A log on disks opens without the store.
//! - I5  at most one change of `intended`, `stored` or `released` is being committed.
//!
//! **Out of scope**  The marks (`record/offloaded`), reads (`reads`), the upload itself (crate `offloader`).
//!
//! **Tests**  `machine/tests/offloading.rs`.

use crate::ManagedEffect;
use crate::chain::Chain;
use crate::context::{Context, Fx};
use crate::record::offloaded::OffloadChange;
use crate::record::{LedgerRecord, ManagedRecord};
use crate::store::{Change, RecordStore};
use base::{LedgerId, Mono, Now, Position, RequestId, earliest};
use offload::{Destination, Job, LedgerDescription, OffloadRequest, OffloadResponse, OffloadResult};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Ledgers that are uploaded at once, so that small ones share objects; and likewise verified.
const WINDOW_LEDGERS: usize = 128;
/// The window ends at this size, if it has enough ledgers to keep the uploader busy.
const WINDOW_BYTES: u64 = 256 << 20;
const WINDOW_LEDGERS_MIN: usize = 4;
/// Backoff after a failure; doubles with each one.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// Where and when a log is offloaded. A closed ledger is offloaded if either threshold applies, or on request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffloadRule {
    pub destination: Arc<Destination>,
    /// Applies to a ledger that, together with all later ones, is larger than this.
    pub threshold_bytes: Option<u64>,
    /// Applies to a ledger that was closed this long ago.
    pub threshold_age: Option<Duration>,
    /// How long a stored ledger keeps its replicas on bookies.
    pub deletion_lag: Duration,
    /// The `threshold_age` of a ledger in a journal and of all before it. Such a ledger has no deletion lag.
    pub journal_age: Duration,
}

/// The state of offloading under this owner.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OffloadProgress {
    /// The last ledger that was requested with [`crate::OffloadInput::Before`].
    pub requested: Option<LedgerId>,
    /// Whether a ledger that is due or requested is not stored yet.
    pub is_running: bool,
    /// The last failure, until an attempt succeeds.
    pub error: Option<String>,
    /// The size of the ledgers that are intended or requested, and not stored yet.
    pub pending_bytes: u64,
    pub uploaded_bytes: u64,
    pub errors: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Uploading(RequestId),
    Uploaded,
    Verifying(RequestId),
    Verified { version: u64 },
}

/// The parts of the managed ledger that offloading needs.
pub(crate) struct OffloadEnv<'a> {
    pub(crate) now: Now,
    pub(crate) cx: &'a mut Context,
    pub(crate) chain: &'a Chain,
    pub(crate) store: &'a mut RecordStore,
    /// Entries after it may belong to an open transaction.
    pub(crate) stable: Position,
    /// Entries after it are replayed by the next open.
    pub(crate) checkpoint: Position,
    pub(crate) fx: &'a mut Fx,
}

#[derive(Debug, Default)]
pub(crate) struct Offloading {
    rule: Option<OffloadRule>,
    requested: LedgerId,
    steps: BTreeMap<LedgerId, Step>,
    is_committing: bool,
    recheck: bool,
    due: Option<Mono>,
    /// The log's last entry, if a release waits for a later one (I4).
    waits_after: Option<Position>,
    paused_until: Option<Mono>,
    pause: Duration,
    error: Option<String>,
    uploaded_bytes: u64,
    errors: u64,
}

impl Offloading {
    pub(crate) fn set_rule(&mut self, rule: Option<OffloadRule>) {
        if self.rule != rule {
            self.rule = rule;
            self.paused_until = None;
            self.error = None;
            self.recheck = true;
        }
    }

    /// Offloads the ledgers up to `last` whatever the thresholds say, and retries at once.
    pub(crate) fn request(&mut self, last: LedgerId, store: &mut RecordStore) {
        if last > store.record().offloaded().stored {
            store.change(Change::Offload(OffloadChange::Requested(last)));
        }
        self.requested = self.requested.max(last);
        self.paused_until = None;
        self.error = None;
        self.recheck = true;
    }

    pub(crate) fn recheck(&mut self) {
        self.recheck = true;
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.steps.is_empty() && !self.is_committing && self.paused_until.is_none()
    }

    /// Starts whatever is due.
    pub(crate) fn advance(&mut self, env: &mut OffloadEnv<'_>) {
        let has_grown = self.waits_after.is_some_and(|last| last != env.chain.last_confirmed());
        if !(self.recheck || has_grown || self.due.is_some_and(|due| due <= env.now.mono)) {
            return;
        }
        self.paused_until.take_if(|until| *until <= env.now.mono);
        self.recheck = false;
        self.waits_after = None;
        self.due = self.paused_until;
        let record = env.store.record();
        self.steps.retain(|ledger, _| record.ledger(*ledger).is_some_and(|ledger| is_in_chain(ledger, env.chain)));
        self.commit_finished(env);
        let Some(rule) = self.rule.clone().filter(|_| self.paused_until.is_none()) else { return };
        self.upload(&rule, env);
        self.verify(&rule, env);
        if self.steps.is_empty() && !self.is_committing {
            self.error = None;
        }
    }

    /// Moves a mark over the ledgers that follow it and have finished their step.
    fn commit_finished(&mut self, env: &mut OffloadEnv<'_>) {
        let record = env.store.record();
        let marks = record.offloaded();
        let step = |ledger: &LedgerRecord| Some((ledger.id, *self.steps.get(&ledger.id)?));
        let uploaded = after(marks.stored, record, env.chain).map_while(step);
        let uploaded = uploaded.take_while(|(_, step)| *step == Step::Uploaded);
        let ledgers: Vec<_> = uploaded.map(|(ledger, _)| ledger).collect();
        let version =
            |(ledger, step)| if let Step::Verified { version } = step { Some((ledger, version)) } else { None };
        let verified: Vec<_> = after(marks.released, record, env.chain).map_while(step).map_while(version).collect();
        if !verified.is_empty() {
            self.commit(OffloadChange::Released(verified), env);
        } else if !ledgers.is_empty() {
            self.commit(OffloadChange::Stored { ledgers, at_ms: env.now.wall_ms }, env);
        }
    }

    fn commit(&mut self, change: OffloadChange, env: &mut OffloadEnv<'_>) {
        if !std::mem::replace(&mut self.is_committing, true) {
            env.store.change(Change::Offload(change)); // I5
        }
    }

    fn upload(&mut self, rule: &OffloadRule, env: &mut OffloadEnv<'_>) {
        let marks = env.store.record().offloaded();
        let mut unintended = None;
        let mut unstored = env.store.record().ledgers.iter().rev().take_while(|ledger| ledger.id > marks.stored);
        let last_in_journal = unstored.find(|ledger| ledger.is_in_journal()).map(|ledger| ledger.id);
        for Closed { ledger, bytes, closed_ms, last } in window(marks.stored, env.store.record(), env.chain) {
            if last > env.stable {
                break; // I2
            }
            let is_large = rule.threshold_bytes.is_some_and(|kept| bytes + env.chain.bytes_after(last) > kept);
            let is_due = ledger <= marks.requested
                || is_large
                || (Some(ledger) <= last_in_journal && self.has_passed(rule.journal_age, closed_ms, env.now))
                || rule.threshold_age.is_some_and(|age| self.has_passed(age, closed_ms, env.now));
            if !is_due {
                break;
            }
            if ledger > marks.intended {
                unintended = Some(ledger); // I1
            } else if !self.steps.contains_key(&ledger) {
                let id = send(OffloadRequest::Upload, ledger, rule, env);
                self.steps.extend(id.map(|id| (ledger, Step::Uploading(id))));
            }
        }
        unintended.into_iter().for_each(|ledger| self.commit(OffloadChange::Intended(ledger), env));
    }

    fn verify(&mut self, rule: &OffloadRule, env: &mut OffloadEnv<'_>) {
        let released = env.store.record().offloaded().released;
        for Closed { ledger, last, .. } in window(released, env.store.record(), env.chain) {
            let marks = env.store.record().marks.as_ref().filter(|marks| ledger <= marks.offloaded.stored);
            let Some(marks) = marks else { break };
            if last >= env.chain.last_confirmed() {
                self.waits_after = Some(env.chain.last_confirmed()); // I4
                break;
            }
            let stored_ms = marks.stored_ms(ledger).unwrap_or(0);
            let is_in_journal = env.store.record().ledger(ledger).is_some_and(|ledger| ledger.is_in_journal());
            if last > env.checkpoint || !(is_in_journal || self.has_passed(rule.deletion_lag, stored_ms, env.now)) {
                break;
            }
            if !self.steps.contains_key(&ledger) {
                let id = send(OffloadRequest::Verify, ledger, rule, env);
                self.steps.extend(id.map(|id| (ledger, Step::Verifying(id))));
            }
        }
    }

    /// Whether `time` has passed since `since_ms`. If not, the next check is scheduled for then.
    fn has_passed(&mut self, time: Duration, since_ms: u64, now: Now) -> bool {
        let left = time.saturating_sub(Duration::from_millis(now.wall_ms.saturating_sub(since_ms)));
        if !left.is_zero() {
            // The limit keeps any policy from overflowing the clock.
            let wait = left.clamp(Duration::from_millis(1), Duration::from_secs(3600));
            self.due = earliest(self.due, Some(now.mono + wait));
        }
        left.is_zero()
    }

    /// Handles the response to an upload or a verification; others are ignored. Returns the ledger if its upload has failed.
    pub(crate) fn handle_response(&mut self, now: Now, id: RequestId, result: OffloadResult) -> Option<LedgerId> {
        let is_awaited = |step: &Step| [Step::Uploading(id), Step::Verifying(id)].contains(step);
        let (ledger, step) = self.steps.extract_if(.., |_, step| is_awaited(step)).next()?;
        let has_failed = matches!(step, Step::Uploading(_)) && result.is_err();
        self.recheck = true;
        let next = match (step, result) {
            (Step::Uploading(_), Ok(_)) => Ok(Step::Uploaded),
            (_, Ok(OffloadResponse::Verified { version })) => Ok(Step::Verified { version }),
            (_, Ok(_)) => Err(format!("the offloaded copy of ledger {ledger} was damaged, and was uploaded again")),
            (_, Err(error)) => Err(format!("ledger {ledger} stays on the bookies: {error}")),
        };
        match next {
            Ok(step) => self.steps.extend([(ledger, step)]),
            Err(error) => self.fail(now, error),
        }
        has_failed.then_some(ledger)
    }

    fn fail(&mut self, now: Now, error: String) {
        self.error = Some(error);
        self.errors += 1;
        if self.paused_until.is_none() {
            self.pause = (2 * self.pause).clamp(RETRY_MIN, RETRY_MAX);
            self.paused_until = Some(now.mono + self.pause);
        }
    }

    /// Handles a committed change.
    pub(crate) fn handle_change(&mut self, change: &OffloadChange, record: &ManagedRecord) {
        self.recheck = true;
        let finished = match change {
            OffloadChange::Requested(_) => return,
            OffloadChange::Intended(_) => Vec::new(),
            OffloadChange::Stored { ledgers, .. } => {
                let stored = ledgers.iter().filter_map(|ledger| record.ledger(*ledger));
                self.uploaded_bytes += stored.map(LedgerRecord::plain_bytes).sum::<u64>();
                ledgers.clone()
            }
            OffloadChange::Released(ledgers) => ledgers.iter().map(|(ledger, _)| *ledger).collect(),
        };
        self.is_committing = false;
        self.steps.retain(|ledger, _| finished.binary_search(ledger).is_err());
        if !finished.is_empty() && self.paused_until.is_none() {
            self.error = None;
            self.pause = Duration::ZERO;
        }
    }

    pub(crate) fn progress(&self, chain: &Chain, store: &RecordStore) -> OffloadProgress {
        let marks = store.record().offloaded();
        let requested = self.requested.max(marks.requested);
        let bytes_after = |ledger| chain.bytes_after(store.record().end_of(ledger));
        let pending_bytes = bytes_after(marks.stored).saturating_sub(bytes_after(requested.max(marks.intended)));
        let is_requested = after(marks.stored, store.record(), chain).next().is_some_and(|next| next.id <= requested);
        let is_uploading = self.steps.last_key_value().is_some_and(|(ledger, _)| *ledger > marks.stored);
        OffloadProgress {
            requested: Some(requested).filter(|ledger| *ledger != LedgerId::default()),
            is_running: self.rule.is_some()
                && (is_requested || is_uploading || self.error.is_some() && pending_bytes > 0),
            error: self.error.clone(),
            pending_bytes,
            uploaded_bytes: self.uploaded_bytes,
            errors: self.errors,
        }
    }
}

/// False while the ledger's trim is being committed.
fn is_in_chain(ledger: &LedgerRecord, chain: &Chain) -> bool {
    chain.info(ledger.first_position().ledger).is_some()
}

fn after<'a>(mark: LedgerId, record: &'a ManagedRecord, chain: &Chain) -> impl Iterator<Item = &'a LedgerRecord> {
    record.ledgers_after(mark).skip_while(|ledger| !is_in_chain(ledger, chain))
}

/// A stored ledger that is closed.
struct Closed {
    ledger: LedgerId,
    bytes: u64,
    closed_ms: u64,
    last: Position,
}

/// The ledgers after a mark that are worked on at once.
fn window(mark: LedgerId, record: &ManagedRecord, chain: &Chain) -> Vec<Closed> {
    let mut window = Vec::new();
    let mut total = 0;
    for ledger in after(mark, record, chain).take(WINDOW_LEDGERS) {
        let bytes = ledger.plain_bytes();
        total += bytes;
        let has_room = window.len() < WINDOW_LEDGERS_MIN || total <= WINDOW_BYTES;
        let Some(closed_ms) = ledger.closed_ms.filter(|_| has_room) else { break };
        window.push(Closed { ledger: ledger.id, bytes, closed_ms, last: ledger.last_position() });
    }
    window
}

fn send(
    request: fn(Box<Job>) -> OffloadRequest,
    ledger: LedgerId,
    rule: &OffloadRule,
    env: &mut OffloadEnv<'_>,
) -> Option<RequestId> {
    let record = env.store.record();
    let row = record.ledger(ledger)?;
    let before = env.chain.previous(row.first_position());
    let previous = record.ledger_at(before).filter(|previous| previous.id < ledger);
    let description = LedgerDescription {
        previous: previous.map(|previous| previous.id),
        previous_entries: previous.filter(|_| row.first.is_some()).map(|previous| previous.entries),
        ..record.describe(&env.cx.key, row, row.closed_ms?)
    };
    let id = env.cx.request_id();
    let job = Job { destination: Arc::clone(&rule.destination), description };
    env.fx.push(ManagedEffect::Offload { id, request: request(Box::new(job)) });
    Some(id)
}
