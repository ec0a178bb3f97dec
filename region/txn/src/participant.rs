//! A topic's part in transactions: which entries are open or aborted, and which acknowledgements are pending.
//!
//! The log has no markers. A participant tracks the positions of each open transaction, and an abort moves them to one set of
//! aborted positions. Only the coordinator decides; the topic passes its messages in and sends the [`Notice`]s out.
//!
//! **States** of a transaction  Registered → Ending (its appends finish, then its entries and acknowledgements are resolved in
//! slices) → removed.
//!
//! **Invariants**
//! - I1  an entry or acknowledgement is accepted only between a durable registration and the decision.
//! - I2  the stable position passes an entry only when its outcome is durable, so it never moves back, even after a crash.
//! - I3  an abort hides only entries that were appended since the registration that it ends.
//! - I4  recovery reads about [`UNSAVED_ENTRIES_MAX`] entries or [`UNSAVED_BYTES_MAX`] at most.
//!
//! **Out of scope**  Applying acknowledgements to cursors and consumers (`subscription`), routing (`topic`).
//!
//! **Tests**  `participant/tests.rs`: crashes between any two effects, against a reference model.

mod acks;
mod copied;
mod description;
mod inherited;
mod journal;
mod open;
mod positions;
mod preparation;
mod records;
mod recovery;
mod replicated;
#[cfg(test)]
mod tests;

pub use acks::{PendingAcks, Remaining, TxnAck, intersect};
pub use copied::{has_open_without_log, hides_entries_up_to, is_open_in, is_txn_record, open_after};
pub use journal::Notice;
pub use positions::{PositionSet, Run};
pub use preparation::{is_other_log_key, other_log_record, other_logs};
pub use replicated::{Replicated, decided_up_to};

use acks::Conflict;
use api::client::ConsumerKey;
use api::event::{BrokerError, ErrorCode};
use api::producer_txn::ProducerEpoch;
use api::txn::{Access, OpenTxn, Outcome, Registration};
use base::{Effects, Mono, NamespaceName, Now, Position, TxnId, earliest};
use journal::Journal;
use managed::{Chain, CursorId, Entry, ManagedEffect, ManagedLedger};
use open::{Open, RESOLVE_AFTER};
use records::{CursorRef, Record};
use std::collections::{BTreeMap, BTreeSet};

/// Transactions that may be open on one topic.
pub const OPEN_MAX: usize = 10_000;
/// Pending acknowledgements of one topic: one for each entry, and one more per 64 messages of a partly acknowledged batch.
pub const PENDING_ACKS_MAX: usize = 200_000;
/// The positions of open transactions are saved whenever the log has grown by this much.
const UNSAVED_ENTRIES_MAX: u64 = 10_000;
const UNSAVED_BYTES_MAX: u64 = 32 << 20;
/// Responses that may wait for storage.
const WAITING_MAX: usize = 100_000;
/// Acknowledgements in one record or one step, and blocks that one step forgets.
const SLICE: usize = 1_024;
/// Roughly the memory of an open transaction, a pending acknowledgement and a block of aborted entries, with their records.
const OPEN_BYTES: usize = 1_024;
const ACK_BYTES: usize = 160;
const BLOCK_BYTES: usize = 448;

/// The next piece of work for a transaction that has its decision.
#[derive(Debug, PartialEq, Eq)]
pub enum EndStep {
    /// Its appends are in flight, or storage is busy.
    Wait,
    /// Apply these to the cursor, then call [`Participant::release_acks`].
    Commit(CursorId, Vec<TxnAck>),
    /// These are no longer pending: redeliver their messages.
    Redeliver(CursorId, Vec<TxnAck>),
    /// Some of its entries were hidden.
    Hidden,
    /// [`Notice::Ended`] follows.
    Done,
}

/// Transactions that ended on the topic since it was loaded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    pub committed: u64,
    pub aborted: u64,
}

/// The open and aborted transactions of one topic.
#[derive(Debug, Default)]
pub struct Participant {
    open: BTreeMap<TxnId, Open>,
    by_producer: BTreeSet<(ProducerEpoch, TxnId)>,
    ending: BTreeMap<TxnId, Outcome>,
    /// The transaction logs of the transactions that are open or await a reply.
    logs: BTreeMap<TxnId, NamespaceName>,
    /// The number of the last preparation since the topic was loaded.
    preparations: u64,
    /// The first entry of each transaction whose outcome is not durable (I2).
    unstable: BTreeMap<Position, TxnId>,
    resolves: BTreeSet<(Mono, TxnId)>,
    acks: PendingAcks,
    aborted: PositionSet,
    replicated: Replicated,
    journal: Journal,
    /// Transactional appends in flight, and the last position that is known not to be one of them.
    appending: Option<(usize, Position)>,
    saved_up_to: Option<Position>,
    /// Entries and bytes after `saved_up_to`, counted while a transaction is open.
    unsaved: (u64, u64),
    last_finished: Option<Position>,
    /// With synchronous standbys: the last entry that all of them have.
    confirmed: Option<Position>,
    has_records: bool,
    totals: Totals,
    /// A cache for the topic: the batch index of the last message of an entry that was [`Self::last_visible`].
    pub last_batch_index: Option<(Position, i32)>,
}

base::untouched!(Participant);

impl Participant {
    // ---- isolation ----

    /// The position from which nothing may be read, because a transaction is open or undecided there, or a standby lacks it.
    pub fn first_unstable(&self) -> Option<Position> {
        self.first_uncommitted().into_iter().chain(self.first_unconfirmed()).min()
    }

    /// The first entry of a transaction that is open, in this region or in another.
    pub fn first_uncommitted(&self) -> Option<Position> {
        self.first_open().into_iter().chain(self.replicated.first_undecided).min()
    }

    /// The position from which not even uncommitted entries may be read.
    pub fn first_unconfirmed(&self) -> Option<Position> {
        self.confirmed.map(Position::next)
    }

    pub fn confirmed(&self) -> Option<Position> {
        self.confirmed
    }

    pub fn set_confirmed(&mut self, last: Option<Position>) {
        self.confirmed = last;
    }

    /// Like [`Self::first_unstable`], without the transactions of other regions.
    pub fn first_open(&self) -> Option<Position> {
        // The log confirms entries before the topic learns whose they are.
        let appending = self.appending.map(|(_, known)| known.next());
        self.oldest_entry().into_iter().chain(appending).min()
    }

    /// Whether an entry before [`Self::first_unstable`] belongs to an aborted transaction.
    pub fn is_aborted(&self, entry: &Entry) -> bool {
        self.is_aborted_at(entry.position)
    }

    pub fn is_aborted_at(&self, position: Position) -> bool {
        self.aborted.run_of(position).is_some()
    }

    pub fn aborted(&self) -> &PositionSet {
        &self.aborted
    }

    pub fn acks(&self) -> &PendingAcks {
        &self.acks
    }

    /// The last entry that may be read and is not aborted.
    pub fn last_visible(&self, chain: &Chain) -> Option<Position> {
        let stable = self.first_unstable().map_or_else(|| chain.last_confirmed(), |first| chain.previous(first));
        self.last_not_aborted(stable, chain)
    }

    /// The last entry at or before `last` that is not aborted.
    pub fn last_not_aborted(&self, mut last: Position, chain: &Chain) -> Option<Position> {
        while let Some(run) = self.aborted.run_of(last).filter(|_| chain.contains(last)) {
            last = chain.previous(run.start());
        }
        chain.contains(last).then_some(last)
    }

    /// Removes the entries that may not be read yet from the end of a read's result.
    pub fn cut_unstable(&self, entries: &mut Vec<Entry>) {
        if let Some(first) = self.first_unstable() {
            entries.truncate(entries.partition_point(|entry| entry.position < first));
        }
    }

    // ---- state ----

    /// The first entry of the oldest transaction whose outcome is not durable.
    pub fn oldest_entry(&self) -> Option<Position> {
        self.unstable.keys().next().copied()
    }

    /// The transaction at the stable position, and since when it has had an entry, in Unix milliseconds.
    pub fn oldest(&self) -> Option<(OpenTxn, u64)> {
        let txn = *self.unstable.values().next()?;
        Some((self.describe(txn)?, self.open.get(&txn)?.first_ms))
    }

    /// Without its acknowledgements.
    pub fn describe(&self, txn: TxnId) -> Option<OpenTxn> {
        let Open { owner, deadline_ms, first, .. } = self.open.get(&txn)?;
        Some(OpenTxn { txn, owner: owner.clone(), deadline_ms: *deadline_ms, first: *first, acks: Vec::new() })
    }

    pub fn open(&self) -> impl ExactSizeIterator<Item = TxnId> + '_ {
        self.open.keys().copied()
    }

    /// Whether the transaction has an entry here, durable or not.
    pub fn has_entries(&self, txn: TxnId) -> bool {
        self.open.get(&txn).is_some_and(|open| open.first.is_some() || open.appending > 0)
    }

    /// The last entry of any transaction that has ended, until it is trimmed.
    pub fn last_finished(&self) -> Option<Position> {
        self.last_finished
    }

    pub fn memory_bytes(&self) -> usize {
        self.open.len() * OPEN_BYTES + self.acks.cost() * ACK_BYTES + self.aborted.block_count() * BLOCK_BYTES
    }

    pub fn totals(&self) -> Totals {
        self.totals
    }

    // ---- registration ----

    /// Registers a transaction on a log that ends at `last`; [`Notice::Registered`] follows unless storage is far behind.
    ///
    /// # Errors
    /// The reason for refusing it.
    pub fn register(&mut self, txn: TxnId, wanted: Registration, last: Position, now: Now) -> Result<(), String> {
        if self.ending.contains_key(&txn) {
            return Err(format!("transaction {txn} has ended"));
        }
        if self.open.len() >= OPEN_MAX && !self.open.contains_key(&txn) {
            return Err(format!("{OPEN_MAX} transactions are open on it, which is the limit; commit or abort some"));
        }
        if self.journal.waiting() >= WAITING_MAX {
            return Ok(()); // The coordinator repeats it.
        }
        let open = self.open.entry(txn).or_insert_with(|| Open::new(&wanted, now, RESOLVE_AFTER));
        self.resolves.insert((open.resolve_at, txn));
        self.by_producer.extend(open.producer.map(|producer| (producer, txn)));
        let access = wanted.access;
        if open.registered[access as usize].is_none() {
            let mut changes = vec![Record::Registered { txn, registration: wanted, after: last }.put()];
            changes.extend(self.logs.get(&txn).map(|log| Record::Log { txn, log: log.clone() }.put()));
            let push = self.journal.push(changes);
            open.register(access, last, push); // I3
            self.has_records = true;
        }
        self.journal.notify(Notice::Registered { txn, access });
        Ok(())
    }

    /// Checks that `role` may use the transaction in this way now (I1).
    ///
    /// # Errors
    /// The same error for an unknown transaction and for another role's.
    pub fn check(&self, txn: TxnId, access: Access, role: Option<&str>) -> Result<(), BrokerError> {
        let is_usable = self.open.get(&txn).is_some_and(|open| {
            let is_registered = open.registered[access as usize].is_some_and(|push| self.journal.is_durable(push));
            is_registered && open.owner.as_deref() == role && !open.is_described && !self.ending.contains_key(&txn)
        });
        if is_usable {
            return Ok(());
        }
        let text = format!(
            "transaction {txn} is not open on this topic: it has ended or timed out, belongs to another role, or has not added \
             the topic since that was created; use a new transaction"
        );
        Err((ErrorCode::NotAllowed, text))
    }

    /// The newest transaction of a producer's epoch. A repeated registration can reopen an older one until it is resolved.
    pub fn of_producer(&self, producer: ProducerEpoch) -> Option<TxnId> {
        let last = TxnId { coordinator: u64::MAX, sequence: u64::MAX };
        self.by_producer.range((producer, TxnId::default())..=(producer, last)).next_back().map(|(_, txn)| *txn)
    }

    /// Like [`Self::check`], for the transaction of a producer's epoch, which it returns.
    ///
    /// # Errors
    /// `ProducerFenced`.
    pub fn check_producer(
        &self,
        producer: ProducerEpoch,
        access: Access,
        role: Option<&str>,
    ) -> Result<TxnId, BrokerError> {
        self.of_producer(producer).filter(|txn| self.check(*txn, access, role).is_ok()).ok_or_else(|| {
            let ProducerEpoch { id, epoch } = producer;
            let text = format!(
                "producer {id} has no open transaction on this topic in epoch {epoch}: it has ended, timed out or was \
                 fenced; abort it"
            );
            (ErrorCode::ProducerFenced, text)
        })
    }

    // ---- publishing ----

    /// Called before a checked entry is added to a log whose confirmed entries end at `last`.
    pub fn begin_append(&mut self, txn: TxnId, last: Position) {
        let Some(open) = self.open.get_mut(&txn) else { panic!("Participant I1: {txn} appends without registration") };
        open.appending += 1;
        self.count_append(last);
    }

    /// The same for an entry of another region's transaction.
    pub fn begin_replicated_append(&mut self, last: Position) {
        self.replicated.appending += 1;
        self.count_append(last);
    }

    fn count_append(&mut self, last: Position) {
        self.appending.get_or_insert((0, last)).0 += 1;
    }

    /// Called when such an entry has become durable.
    pub fn end_replicated_append(&mut self) {
        self.replicated.appending -= 1;
    }

    /// Called for every entry that becomes durable, in order.
    pub fn observe(&mut self, position: Position, bytes: u64, txn: Option<TxnId>, wall_ms: u64) {
        if let Some(open) = txn.and_then(|txn| self.open.get_mut(&txn)) {
            open.appending -= 1;
        }
        let left = self.appending.map(|(count, known)| (count - usize::from(txn.is_some()), known.max(position)));
        self.appending = left.filter(|(count, _)| *count > 0);
        self.track(position, bytes, txn, wall_ms);
    }

    fn track(&mut self, position: Position, bytes: u64, txn: Option<TxnId>, wall_ms: u64) {
        if let Some((txn, open)) = txn.and_then(|txn| Some((txn, self.open.get_mut(&txn)?))) {
            if open.first.is_none() {
                self.unstable.insert(position, txn);
            }
            open.add_entry(position, wall_ms);
        }
        self.unsaved = if self.open.is_empty() { (0, 0) } else { (self.unsaved.0 + 1, self.unsaved.1 + bytes) };
        if self.unsaved.0 >= UNSAVED_ENTRIES_MAX || self.unsaved.1 >= UNSAVED_BYTES_MAX {
            self.save_positions(position); // I4
        }
    }

    /// Stores which of the entries up to `last`, the newest one, belong to open transactions.
    fn save_positions(&mut self, last: Position) {
        let mut changes = vec![Record::Progress(last).put()];
        for (&txn, open) in &mut self.open {
            changes.extend(open.save().iter().map(|block| Record::Entries { txn, block: block.clone() }.put()));
        }
        self.journal.push(changes);
        self.saved_up_to = Some(last);
        self.unsaved = (0, 0);
    }

    // ---- acknowledging ----

    /// Adds acknowledgements of a checked transaction, all or none. `remaining` gives an entry's messages that are not
    /// acknowledged outside transactions. With `reply`, a consumer and its request id, [`Notice::Acked`] follows.
    ///
    /// # Errors
    /// A conflict, or a limit.
    pub fn acknowledge(
        &mut self,
        txn: TxnId,
        (cursor, name): (CursorId, &str),
        acks: Vec<TxnAck>,
        remaining: impl Fn(Position) -> Remaining,
        reply: Option<(ConsumerKey, u64)>,
    ) -> Result<(), BrokerError> {
        let cost = acks.iter().map(TxnAck::cost).sum::<usize>();
        if self.acks.cost() + cost > PENDING_ACKS_MAX || self.journal.waiting() >= WAITING_MAX {
            let text = format!(
                "open transactions may hold {PENDING_ACKS_MAX} acknowledgements on one topic; commit or abort some, or \
                 acknowledge cumulatively"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        for ack in &acks {
            let text = match self.acks.check(txn, cursor, ack, remaining(ack.position)) {
                Ok(()) => continue,
                Err(Conflict::Acknowledged) => "it is already acknowledged".to_owned(),
                Err(Conflict::Held(other)) => format!("transaction {other} has acknowledged it and is still open"),
            };
            let text = format!("transaction {txn} cannot acknowledge message {}: {text}", ack.position);
            return Err((ErrorCode::TxnConflict, text));
        }
        let Some(open) = self.open.get_mut(&txn) else { panic!("Participant I1: {txn} acks without registration") };
        let mut changed = acks.into_iter().filter_map(|ack| self.acks.insert(txn, cursor, ack)).peekable();
        while changed.peek().is_some() {
            let number = open.next_acks;
            let acks = changed.by_ref().take(SLICE).collect();
            let cursor =
                if self.logs.contains_key(&txn) { CursorRef::Name(name.to_owned()) } else { CursorRef::Id(cursor) };
            self.journal.push(vec![Record::Acks { txn, number, cursor, acks }.put()]);
            open.next_acks += 1;
        }
        if let Some((consumer, request_id)) = reply {
            self.journal.notify(Notice::Acked { consumer, request_id });
        }
        Ok(())
    }

    // ---- ending ----

    /// Takes the coordinator's decision. [`Notice::Ended`] follows, also for an unknown transaction.
    pub fn end(&mut self, txn: TxnId, outcome: Outcome) {
        if self.open.contains_key(&txn) {
            self.ending.entry(txn).or_insert(outcome);
        } else if self.journal.waiting() < WAITING_MAX {
            // An owner that was replaced without noticing does not know its successor's transactions, and cannot write.
            self.journal.push(vec![records::remove_txn(txn)]);
            self.journal.notify(Notice::Ended { txn, outcome, first: None });
        }
    }

    /// The first transaction after `previous` that needs [`Self::continue_ending`].
    pub fn next_ending(&self, previous: Option<TxnId>) -> Option<TxnId> {
        let from = previous.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        self.ending.range((from, std::ops::Bound::Unbounded)).next().map(|(txn, _)| *txn)
    }

    /// Does one short step towards the end of a transaction.
    pub fn continue_ending(&mut self, txn: TxnId) -> EndStep {
        let (Some(&outcome), Some(open)) = (self.ending.get(&txn), self.open.get_mut(&txn)) else {
            return EndStep::Done;
        };
        if open.appending > 0 || self.journal.is_blocked() {
            return EndStep::Wait;
        }
        if outcome == Outcome::Abort {
            let changed = self.aborted.insert(open.take_runs());
            if !changed.is_empty() {
                self.journal.push(changed.into_iter().map(|block| Record::Aborted(block).put()).collect());
                return EndStep::Hidden;
            }
        }
        match (self.acks.slice(txn, SLICE), outcome) {
            (Some((cursor, acks)), Outcome::Commit) => return EndStep::Commit(cursor, acks),
            (Some((cursor, acks)), Outcome::Abort) => {
                self.release_acks(txn, cursor);
                return EndStep::Redeliver(cursor, acks);
            }
            (None, Outcome::Commit) => self.totals.committed += 1,
            (None, Outcome::Abort) => self.totals.aborted += 1,
        }
        let mut changes = vec![records::remove_txn(txn)];
        if outcome == Outcome::Commit && !open.is_described {
            changes.extend(open.last.and_then(|last| self.replicated.pass_unrecorded(last)));
        }
        if open.last > self.last_finished {
            self.last_finished = open.last;
            changes.extend(open.last.map(|last| Record::Last(last).put()));
        }
        self.journal.push(changes);
        self.journal.notify(Notice::Ended { txn, outcome, first: open.first });
        self.resolves.remove(&(open.resolve_at, txn));
        open.producer.map(|producer| self.by_producer.remove(&(producer, txn)));
        self.open.remove(&txn);
        self.ending.remove(&txn);
        EndStep::Done
    }

    /// The acknowledgements of an [`EndStep::Commit`] are in the cursor, which stores them before any later record.
    pub fn release_acks(&mut self, txn: TxnId, cursor: CursorId) {
        self.acks.remove_slice(txn, cursor, SLICE);
    }

    /// A transaction whose coordinator should be asked for its outcome now.
    pub fn pop_resolve(&mut self, now: Now) -> Option<TxnId> {
        self.resolves.first().filter(|(at, _)| *at <= now.mono)?;
        let (_, txn) = self.resolves.pop_first()?;
        let open = self.open.get_mut(&txn)?;
        open.back_off(now);
        self.resolves.insert((open.resolve_at, txn));
        Some(txn)
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        earliest(self.resolves.first().map(|(at, _)| *at), self.journal.next_deadline())
    }

    // ---- storage ----

    /// Forgets what the log has trimmed, and writes all changes.
    pub fn write(
        &mut self,
        now: Now,
        ledger: &mut ManagedLedger,
        next_ctx: impl FnMut() -> u64,
        fx: &mut Effects<ManagedEffect>,
    ) {
        let first = ledger.chain().first();
        if self.has_records && self.open.is_empty() && self.last_finished.is_none_or(|last| last < first) {
            self.journal.push(vec![records::remove(records::PREFIX)]);
            self.has_records = false;
            self.last_finished = None;
            self.saved_up_to = None;
            self.aborted = PositionSet::default();
            self.forget_hidden();
        }
        let trimmed = std::iter::from_fn(|| self.aborted.pop_before(first)).take(SLICE);
        self.journal.push(trimmed.map(records::remove_aborted).collect());
        self.journal.write(now, ledger, next_ctx, fx);
    }

    /// Handles a durable cursor operation; false if it is not the participant's.
    pub fn handle_durable(&mut self, ctx: u64) -> bool {
        self.journal.handle_durable(ctx)
    }

    pub fn pop_notice(&mut self) -> Option<Notice> {
        let notice = self.journal.pop_notice()?;
        if let Notice::Ended { first: Some(first), .. } = notice {
            self.unstable.remove(&first); // I2
        }
        Some(notice)
    }

    /// The notices whose changes may never become durable, because the topic is gone.
    pub fn take_waiting(&mut self) -> impl Iterator<Item = Notice> + '_ {
        self.journal.take_waiting()
    }
}
