//! The steps of opening a log, and the replay that rebuilds the state derived from it.
//!
//! **Invariants**
//! - I1  the replay starts right after the checkpoint, or at the first entry, and ends at the last entry confirmed when the log
//!   opened; nothing is added meanwhile. If only deduplication needs it and there is no checkpoint, only the tail is replayed.
//! - I2  neither a restored history nor a released ledger is replayed, so that a topic loads, and can be deleted, without the object
//!   store. Like trimming, a release waits for open transactions, and for the checkpoint while any state is derived from the log.
//! - I3  a log without a checkpoint that ends with a batch of an idempotent producer was closed before its first checkpoint was
//!   durable, and its tail is replayed. Until that checkpoint, no other message follows such a batch.
//! - I4  a log whose record is `stateless` has no entry of another region, so enabling replication does not replay it. It accepts
//!   links only after a reopen has cleared that mark.

use crate::TopicEnv;
use crate::log::requests::{ReadResult, Requester, Ticket};
use crate::log::state::{LogState, Track};
use crate::log::{Phase, TopicLog};
use base::{Mono, Position};
use entry::{EntryView, kafka};
use managed::{Checkpoint, Entry, Read};
use txn::participant::{Participant, decided_up_to};
use wire::stored::StoredHead;

/// How far the replay got.
#[derive(Debug)]
pub(crate) enum ReplayProgress {
    /// It waits for a read.
    Waiting,
    Done,
    /// The log cannot be read now; the next attempt to open it may succeed.
    Unreadable(String),
    Corrupt(String),
}

/// Limits of one read during replay.
const REPLAY_ENTRIES: u32 = 1_000;

const REPLAY_BYTES: u64 = 4 << 20;

/// Limits of the tail replayed without a checkpoint. A topic that has had deduplication on for longer has a checkpoint.
const UNSAVED_ENTRIES_MAX: u64 = 200_000;

const UNSAVED_BYTES_MAX: u64 = 1 << 30;

/// The current step of opening.
#[derive(Debug)]
pub enum Opening {
    Record {
        create: CreateTopic,
        /// The name was a partition of a partitioned topic when it was requested.
        is_partition: bool,
    },
    Log,
    Replay(Replay),
    /// The subscriptions are being built from the cursors; `due` is the time of the next step.
    Subscriptions {
        due: Mono,
    },
}

/// What to do when the record does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateTopic {
    Never,
    IfAbsent { properties: std::collections::BTreeMap<String, String> },
}

/// The part of the log still to be observed.
#[derive(Debug)]
pub struct Replay {
    next: Position,
    until: Position,
    mode: ReplayMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplayMode {
    /// Replay every entry.
    All,
    /// Only the message index is derived, so the last entry is enough.
    LastOnly,
    /// The last pass: finds the newest entries of open transactions.
    Transactions,
}

impl TopicLog {
    /// The log is open: restore the checkpoint, then replay what came after it.
    pub(crate) fn start_replay(&mut self, checkpoint: Option<Checkpoint>, env: &TopicEnv<'_>) -> ReplayProgress {
        let last = self.ledger.chain().last_stored();
        let is_cut_off = checkpoint.as_ref().is_some_and(|saved| saved.position > last)
            && (self.tail_state().cut.is_some() || (self.copy.is_none() && self.was_copied()));
        let checkpoint = checkpoint.filter(|_| !is_cut_off);
        let had_checkpoint = checkpoint.is_some();
        if let Some(checkpoint) = checkpoint {
            match LogState::restore(env.core.options.region, checkpoint.position, &checkpoint.bytes) {
                Some(state) => self.state = state,
                None => {
                    let reason = format!("the checkpoint of topic {} at {} is damaged", self.name, checkpoint.position);
                    return ReplayProgress::Corrupt(reason);
                }
            }
        }
        self.load_copy_state(env);
        self.state.decide_up_to(self.decided_at_open());
        if self.state.has_idempotent_producers() {
            self.apply_checkpoint_rule(env);
        }
        let restored = self.ledger.store().record().restored();
        restored.iter().for_each(|restored| self.state.skip_restored(restored, self.ledger.chain()));
        let until = self.ledger.chain().last_confirmed();
        let is_replicated =
            !self.settings.remote_regions.is_empty() || self.copy.is_some() || self.common_end() > Position::EARLIEST;
        let needs_origins = is_replicated && !self.ledger.store().was_stateless(); // I4
        let all = had_checkpoint || needs_origins || self.is_dedup_enabled();
        let mode = if all { ReplayMode::All } else { ReplayMode::LastOnly };
        let next = match mode {
            ReplayMode::All if !is_cut_off && (had_checkpoint || needs_origins) => {
                self.ledger.chain().next(self.state.observed()) // I1
            }
            ReplayMode::All => self.replay_start_without_checkpoint(),
            ReplayMode::LastOnly | ReplayMode::Transactions => until,
        };
        // The checkpoint may cover everything, but it never describes the last entry.
        let (next, mode) = if next > until { (until, ReplayMode::LastOnly) } else { (next, mode) };
        let next = restored.map_or(next, |restored| next.max(restored.last.next())); // I2
        let replay = Replay { next, until, mode };
        self.phase = Phase::Opening(Opening::Replay(replay));
        self.continue_replay(env)
    }

    /// The position up to which no entry of another region's transaction is undecided. A new primary inherits the later ones.
    fn decided_at_open(&self) -> Position {
        match self.copy_role() {
            None if self.may_have_open_txns_of_primary() => self.decided_in_copy(),
            None => decided_up_to(&self.ledger).max(self.common_end()),
            Some(role) if role.is_primary => self.covered_end(),
            Some(_) => self.decided_in_copy(),
        }
    }

    /// Whether replication was enabled after the log began to open (I4).
    pub(crate) fn must_reopen_to_replicate(&self) -> bool {
        !self.settings.remote_regions.is_empty() && self.ledger.store().record().stateless
    }

    /// Whether only batches of idempotent producers may be added now (I3).
    pub(crate) fn awaits_first_checkpoint(&self) -> bool {
        self.state.idempotence.as_used().is_some_and(|state| state.is_used())
            && !self.settings.derives_state()
            && !self.ledger.cursors().has_durable_checkpoint()
    }

    /// Where the replay starts in a log without a checkpoint.
    fn replay_start_without_checkpoint(&self) -> Position {
        let chain = self.ledger.chain();
        let observed = self.state.observed();
        let entries = chain.entries_after(observed);
        let first = chain.next(observed);
        let by_bytes = UNSAVED_BYTES_MAX / (chain.bytes_after(observed) / entries.max(1)).max(1);
        let skipped = entries.saturating_sub(UNSAVED_ENTRIES_MAX.min(by_bytes.max(1)));
        self.ledger.chain().position_at(first, skipped).unwrap_or(first)
    }

    /// Reads until the end, a pending read or a failure.
    fn continue_replay(&mut self, env: &TopicEnv<'_>) -> ReplayProgress {
        loop {
            let Phase::Opening(Opening::Replay(replay)) = &mut self.phase else { return ReplayProgress::Waiting };
            if let Some(end) = self.ledger.released_end().filter(|end| *end >= replay.next) {
                replay.next = self.ledger.chain().next(end); // I2
            }
            if replay.next > replay.until || replay.until.entry == base::EntryId::NONE {
                if replay.mode == ReplayMode::Transactions {
                    return ReplayProgress::Done;
                }
                if self.copy.as_ref().is_some_and(|copy| !copy.role.is_primary) {
                    self.restore_copied_txns();
                    return ReplayProgress::Done;
                }
                match Participant::recover(&self.ledger, env.now) {
                    Ok(None) if self.state.undecided.is_none() => return ReplayProgress::Done,
                    Ok(None) => (),
                    Ok(Some(txns)) => *self.txns.or_default() = txns,
                    Err(key) => return ReplayProgress::Corrupt(format!("transaction record {key} is damaged")),
                }
                let inherited = self.state.undecided.take_if(|_| self.copy.is_some()).map(|range| range.0);
                self.txns.or_default().set_first_undecided(self.state.undecided.as_ref().map(|range| range.0));
                let from = self.txns.scan_from().into_iter().chain(inherited).min();
                let first = from.map(|from| self.ledger.chain().next(from.previous()));
                replay.next = first.unwrap_or(Position::LATEST);
                replay.mode = ReplayMode::Transactions;
                continue;
            }
            match self.ledger.read(env.now, replay.next, REPLAY_ENTRIES, REPLAY_BYTES, &mut self.ledger_fx) {
                Read::Ready(entries) => {
                    if let Err(reason) = self.observe_replayed(entries, env) {
                        return ReplayProgress::Corrupt(reason);
                    }
                }
                Read::Pending(id) => {
                    self.expect(Ticket::Read(id), Requester::Replay);
                    return ReplayProgress::Waiting;
                }
                // The last confirmed entry may be trimmed: then there is nothing left to observe.
                Read::AtTail => replay.next = Position::LATEST,
                Read::Busy => return ReplayProgress::Unreadable("the log is not readable after opening".to_owned()),
            }
        }
    }

    pub(crate) fn handle_replay_read(&mut self, result: ReadResult, env: &TopicEnv<'_>) -> ReplayProgress {
        match result.map(|entries| self.observe_replayed(entries, env)) {
            Ok(Ok(())) => self.continue_replay(env),
            Ok(Err(reason)) => ReplayProgress::Corrupt(reason),
            Err(error) => ReplayProgress::Unreadable(format!(
                "the log cannot be replayed: {error}; `meridian doctor` tells whether a node or the object store is down, or \
                 data is lost"
            )),
        }
    }

    fn observe_replayed(&mut self, entries: Vec<Entry>, env: &TopicEnv<'_>) -> Result<(), String> {
        let decided = self.decided_at_open();
        let is_copy = self.copy.is_some();
        for entry in entries {
            let Phase::Opening(Opening::Replay(replay)) = &mut self.phase else { break };
            if entry.position > replay.until {
                break;
            }
            let mode = replay.mode;
            replay.next = entry.position.next();
            let (head, view) = match (StoredHead::decode(&entry.data.head), EntryView::of(&entry.data)) {
                (Ok(head), Ok(view)) => (head, view),
                (Err(error), _) => {
                    return Err(format!("entry {} has no readable head: {error}", entry.position));
                }
                (_, Err(error)) => {
                    return Err(format!("entry {} has no readable metadata: {error}", entry.position));
                }
            };
            self.kafka.observe_format(head.format);
            match mode {
                ReplayMode::All => {
                    let track =
                        if self.settings.policies.deduplication_enabled { Track::Producers } else { Track::Nothing };
                    let is_common = entry.position <= self.common_end();
                    if is_common {
                        self.observe_common(&head);
                    } else if !is_copy || entry.position.ledger.region() == env.core.options.region {
                        self.state.observe_origin(&entry, &head);
                    }
                    self.state.observe(&entry, &head, &view, track);
                    if (is_copy || is_common || head.origin.is_some()) && entry.position > decided {
                        self.state.add_undecided(
                            entry.position,
                            StoredHead::txn_of(&entry.data.head).is_some(),
                            &self.name,
                        );
                    }
                }
                // I3
                ReplayMode::LastOnly
                    if entry.position > self.state.observed()
                        && kafka::sequence_of(head.format, &entry.data.body).is_some() =>
                {
                    let next = self.replay_start_without_checkpoint();
                    let until = entry.position;
                    let replay = Replay { next, until, mode: ReplayMode::All };
                    self.phase = Phase::Opening(Opening::Replay(replay));
                    break;
                }
                ReplayMode::LastOnly => self.state.skip_to(&entry, &head, &view),
                ReplayMode::Transactions => {
                    let txns = self.txns.or_default();
                    if is_copy && entry.position > decided {
                        txns.inherit(&entry, decided, self.name.namespace(), env.now);
                    }
                    txns.scan(&entry, env.now.wall_ms);
                }
            }
        }
        Ok(())
    }
}
