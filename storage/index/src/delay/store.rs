//! Drives one index: loads it, releases what is due, bounds its memory, saves it and lists it.
//!
//! The owner calls [`DelayStore::poll`] after a change of the index, after a response and at the deadline. It then passes the
//! requests to the managed ledger and handles the events.
//!
//! **Invariants**
//! - I1  a poll handles a bounded number of records.
//! - I2  while anything is held, the wall clock is checked every [`TICK`], so that a jump delays no release for longer.
//! - I3  a stored index with cancellations or reschedules is never given up; anything else that is unreadable is rebuilt.
//!
//! **Tests**  `tests.rs`.

use crate::delay::budget::{MemoryBudget, Share};
use crate::delay::index::DelayIndex;
use crate::delay::io::{Requests, Token};
use crate::delay::listing::{Listing, Page};
use crate::delay::load::{Load, Loaded};
use crate::delay::record::Record;
use crate::delay::run_set::{RunError, RunSet};
use crate::delay::save::Saver;
use crate::delay::snapshot::SetState;
use base::{LedgerId, Mono, Now, Position, earliest};
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse, ManagedLedger, SetName};
use std::time::Duration;

const TICK: Duration = Duration::from_secs(1);
/// Records that one poll releases, and that it copies or lists (I1).
const RELEASE_MAX: u64 = 1024;
const COPY_MAX: u64 = 4096;
/// Releases stay known for one to two of these periods; a subscription that is further behind searches for them.
const UPKEEP_EVERY: Duration = Duration::from_secs(30);
const LOAD_ATTEMPTS_MAX: u32 = 3;

/// An outcome for the owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreEvent {
    /// A save of the index as of this count of [changes](DelayIndex::changes) has ended.
    Saved {
        changes: u64,
        result: Result<(), String>,
    },
    Listed {
        id: u64,
        result: Result<Page, String>,
    },
    /// A run could not be written; its records stay where they were.
    WriteFailed {
        reason: String,
    },
    /// Nothing is held any longer, and the log must be scanned again.
    Lost {
        reason: String,
    },
    /// The index cannot be loaded and must not be rebuilt (I3). Terminal.
    Unavailable {
        reason: String,
    },
}

/// The storage and the timer of one [`DelayIndex`].
#[derive(Debug)]
pub struct DelayStore {
    /// The index covers the log up to this position. The owner advances it.
    pub scanned: Position,
    requests: Requests,
    events: Vec<StoreEvent>,
    load: Option<Load>,
    load_attempts: u32,
    runs: RunSet,
    saver: Saver,
    listings: Vec<Listing>,
    share: Share,
    is_writable: bool,
    /// The time of the last upkeep, and the number of the first release after it.
    upkeep: (Mono, u64),
    deadline: Option<Mono>,
}

impl DelayStore {
    /// While this is set, records are written to runs early.
    pub fn set_short_of_memory(&mut self, is_short: bool) {
        self.share.is_short_of_memory = is_short;
    }

    /// Starts loading into `index` if the log has a stored index.
    pub fn open(index: &mut DelayIndex, log: &ManagedLedger, budget: &MemoryBudget, now: Mono) -> Self {
        let scanned = stored_state(log).map_or(Position::EARLIEST, |state| state.scanned);
        let mut store = Self {
            scanned,
            requests: Requests::default(),
            events: Vec::new(),
            load: None,
            load_attempts: 0,
            runs: RunSet::default(),
            saver: Saver::new(scanned, budget.buffer_max()),
            listings: Vec::new(),
            share: budget.share(),
            is_writable: false,
            upkeep: (now, 0),
            deadline: None,
        };
        store.start_load(index, log);
        store
    }

    fn start_load(&mut self, index: &mut DelayIndex, log: &ManagedLedger) {
        let Some(set) = log.store().attached(SetName::Delay) else { return };
        index.is_loading = true;
        self.load_attempts += 1;
        match set.ledgers.first().filter(|_| stored_state(log).is_some()) {
            Some(snapshot) => self.load = Some(Load::start(snapshot.id, snapshot.entries, &mut self.requests)),
            None => self.events.push(StoreEvent::Unavailable { reason: "its format is unknown".to_owned() }),
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Asks for another poll by this time.
    pub fn poll_at(&mut self, at: Mono) {
        self.deadline = earliest(self.deadline, Some(at));
    }

    pub fn take_requests(&mut self) -> Vec<(Token, AttachmentRequest)> {
        std::mem::take(&mut self.requests.queue)
    }

    pub fn take_events(&mut self) -> Vec<StoreEvent> {
        std::mem::take(&mut self.events)
    }

    /// Saves the index as soon as possible.
    pub fn request_save(&mut self) {
        self.saver.is_requested = true;
    }

    /// Lists up to `limit` held entries, starting after `after`.
    pub fn list(&mut self, id: u64, after: Option<Record>, limit: usize) {
        let from = after.map_or(Record::FIRST, Record::next);
        self.listings.push(Listing::new(id, from, limit));
    }

    /// Forgets the entries of ledgers that the log no longer has.
    pub fn prune(index: &mut DelayIndex, log: &ManagedLedger, now_ms: u64) {
        let has_ledger = |ledger| log.chain().contains(Position::new(ledger, 0));
        index.prune(has_ledger, now_ms);
    }

    /// Does a bounded amount of work and returns the number of records handled. Writes nothing until `may_write` holds.
    pub fn poll(&mut self, index: &mut DelayIndex, log: &ManagedLedger, now: Now, may_write: impl Fn() -> bool) -> u64 {
        self.deadline = None;
        if index.is_loading {
            return 0;
        }
        let requests = &mut self.requests;
        // The subscriptions have had their turn at the earlier releases.
        index.forget_releases(index.releases().saturating_sub(2 * self.share.buffer_max() as u64));
        if now.mono >= self.upkeep.0 + UPKEEP_EVERY {
            index.forget_releases(self.upkeep.1);
            self.upkeep = (now.mono, index.releases());
            Self::prune(index, log, now.wall_ms);
        }
        let released = self.runs.release(index, now, RELEASE_MAX, requests);
        if index.held.is_empty() && !(index.recent.is_empty() && self.runs.is_empty()) {
            index.release_all();
            self.runs.clear(requests);
        }
        self.is_writable = self.is_writable || may_write();
        if self.is_writable {
            self.runs.start_rewrites(index, self.share.buffer_max(), now.mono, requests);
            self.deadline = self.saver.poll(index, &self.runs, self.scanned, log, now, requests);
        }
        let copied = self.runs.advance_rewrites(index, COPY_MAX, requests);
        let mut budget = COPY_MAX;
        self.listings.retain_mut(|listing| {
            let Some(result) = listing.advance(index, &self.runs, &mut budget, requests) else { return true };
            self.events.push(StoreEvent::Listed { id: listing.id, result });
            false
        });
        self.discard_retired(log);
        self.share.set(index.buffered() + self.runs.records_in_memory());
        index.is_full = self.share.is_full();
        index.runs_due_ms = self.runs.due_times().min();
        let has_yielded = released == RELEASE_MAX || copied >= COPY_MAX || budget == 0;
        self.deadline = earliest(self.deadline, if has_yielded { Some(now.mono) } else { self.next_poll(index, now) });
        released + copied + COPY_MAX - budget
    }

    fn next_poll(&self, index: &DelayIndex, now: Now) -> Option<Mono> {
        let recent = index.recent.first().map(|record| record.due_ms);
        // A record that is due and not released waits for a read, whose response causes a poll.
        let ahead = self.runs.due_times().chain(recent).filter(|due_ms| *due_ms > now.wall_ms);
        match ahead.min().map(|due_ms| Duration::from_millis(due_ms - now.wall_ms)) {
            _ if index.held.is_empty() => {
                (index.buffered() > 0 || index.has_edits()).then(|| self.upkeep.0 + UPKEEP_EVERY)
            }
            wait => Some(now.mono + wait.unwrap_or(TICK).min(TICK)), // I2
        }
    }

    /// Deletes the runs that are not needed and were never committed. The next commit deletes the others.
    fn discard_retired(&mut self, log: &ManagedLedger) {
        if self.saver.token().is_some() {
            return; // Its commit may list them.
        }
        let stored = log.store().attached(SetName::Delay);
        let is_committed = |id: &LedgerId| stored.is_some_and(|set| set.ledgers.iter().any(|ledger| ledger.id == *id));
        self.runs.retired.drain(..).filter(|id| !is_committed(id)).for_each(|id| self.requests.discard(id));
    }

    /// Handles the response to a request.
    pub fn handle(
        &mut self,
        token: Token,
        result: Result<AttachmentResponse, AttachmentError>,
        index: &mut DelayIndex,
        log: &ManagedLedger,
        now: Mono,
    ) {
        if let Some(load) = self.load.take_if(|load| load.token() == token) {
            self.continue_load(load, result, index, log);
        } else if self.saver.token() == Some(token) {
            if let Some((changes, result)) = self.saver.handle(result, &mut self.requests) {
                index.unsaved_edit.take_if(|edit| result.is_ok() && *edit <= changes);
                self.events.push(StoreEvent::Saved { changes, result: result.map_err(|error| error.to_string()) });
            }
        } else if self.runs.expects(token) {
            match self.runs.handle(token, result, now, &mut self.requests) {
                Ok(has_changed) => index.changes += u64::from(has_changed),
                Err(RunError::Write(error)) => self.events.push(StoreEvent::WriteFailed { reason: error.to_string() }),
                Err(RunError::Lost(reason)) => self.rebuild(reason, index),
            }
        } else if let Some(listing) = self.listings.iter_mut().find(|listing| listing.expects(token)) {
            listing.handle(token, result);
        } else if let Ok(AttachmentResponse::Created { ledger }) = result {
            self.requests.discard(ledger);
        }
    }

    fn continue_load(
        &mut self,
        mut load: Load,
        result: Result<AttachmentResponse, AttachmentError>,
        index: &mut DelayIndex,
        log: &ManagedLedger,
    ) {
        let reason = match result.map(|response| load.handle(response, index, &mut self.requests)) {
            Ok(Loaded::NotYet) => return self.load = Some(load),
            Ok(Loaded::Runs(runs)) => {
                runs.into_iter()
                    .for_each(|(saved, run)| self.runs.add(saved.ledger, run, saved.from, &mut self.requests));
                index.is_loading = false;
                return Self::prune(index, log, 0);
            }
            Err(_) if self.load_attempts < LOAD_ATTEMPTS_MAX => return self.start_load(index, log),
            Err(error) => error.to_string(),
            Ok(Loaded::Corrupt) => "it is corrupt".to_owned(),
        };
        if load.has_snapshot() || stored_state(log).is_some_and(|state| !state.has_edits) {
            index.is_loading = false;
            self.rebuild(reason, index);
        } else {
            self.events.push(StoreEvent::Unavailable { reason }); // I3
        }
    }

    fn rebuild(&mut self, reason: String, index: &mut DelayIndex) {
        index.release_all();
        self.runs.clear(&mut self.requests);
        self.scanned = Position::EARLIEST;
        self.events.push(StoreEvent::Lost { reason });
    }
}

fn stored_state(log: &ManagedLedger) -> Option<SetState> {
    SetState::decode(&log.store().attached(SetName::Delay)?.state)
}
