//! Recovery reads: finds the entries above the known LAC in order, until one cannot have been confirmed.
//!
//! Every slot of an entry's write set is read; one response may carry many entries. An entry with an ack quorum of replicas is
//! recoverable. So is one with a single replica if the undecided slots of its write set are unresponsive: it may have been
//! confirmed, and writing it back before the close is safe either way (B6). For an entry without any replica, recovery waits
//! until enough slots deny it.
//!
//! **Invariants**
//! - I1  the ledger ends only at an entry that `write_quorum − ack_quorum + 1` slots of its write set explicitly deny.
//! - I2  timeouts, damage, overload and limbo are neither positive nor negative responses (B5, B8).
//! - I3  reads go to the ensemble that the writer wrote to, and they fence (B3).
//! - I4  responses kept in memory ≤ `window_entries` per slot, all at or above `next`.
//! - I5  a vacant slot denies every entry: the writer counted no ack from it.
//! - I6  `NotSynced` denies an entry only if it is on no slot that responds, and either all respond or an ack quorum has lost power.
//! - I7  a slot that is given up is not read, and denies an entry only after all other slots of its write set have.
//!
//! **Tests**  the table below; the simulator in `tests/`.

use super::{RecoveryEffects, RecoveryOptions};
use crate::validate::is_consecutive_from;
use crate::{LedgerEffect, ReadTally, Recoverability, ReplicationConfig, RequestIds, SlotSet, VACANT};
use base::{EntryData, EntryId, LedgerId, NodeId, RequestId};
use std::collections::BTreeMap;
use wire::bookie::{BookieRequest, ReadOutcome, StoredEntry};

/// The decision on the next entry.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TailStep {
    /// The entry must be kept.
    Entry(EntryData),
    /// It cannot have been confirmed: the ledger ends before it.
    End,
    /// Not known yet.
    Wait,
}

#[derive(Clone, Copy, Debug, Hash)]
struct InFlightRead {
    id: RequestId,
    from: EntryId,
}

#[derive(Clone, Debug, Hash)]
struct EntryResponses {
    tally: ReadTally,
    not_synced: SlotSet,
    /// The negatives that are due to an unclean recovery, or to I7.
    given_up: SlotSet,
    data: Option<EntryData>,
}

/// The fencing reads of one recovery.
#[derive(Clone, Debug, Hash)]
pub(super) struct TailReads {
    ledger: LedgerId,
    replication: ReplicationConfig,
    options: RecoveryOptions,
    bookies: Vec<NodeId>,
    next: EntryId,
    responses: BTreeMap<EntryId, EntryResponses>,
    /// Per slot, the read in flight.
    in_flight: Vec<Option<InFlightRead>>,
    /// Slots whose last read timed out or was inconclusive.
    unresponsive: SlotSet,
    vacant: SlotSet,
    given_up: SlotSet,
    /// Slots that have responded `NotSynced` for any entry.
    power_lost: SlotSet,
    /// The end was found by I6, or an unclean recovery has given entries up.
    pub(super) is_truncated: bool,
    /// Without an unclean recovery, too few slots would have denied the entry after the end.
    pub(super) is_end_lost: bool,
}

impl TailReads {
    pub(super) fn new(
        ledger: LedgerId,
        replication: ReplicationConfig,
        options: RecoveryOptions,
        bookies: Vec<NodeId>,
        next: EntryId,
    ) -> Self {
        let in_flight = vec![None; bookies.len()];
        let responses = BTreeMap::new();
        let unresponsive = SlotSet::EMPTY;
        let vacant = (0..).zip(&bookies).filter(|(_, node)| **node == VACANT).map(|(slot, _)| slot).collect();
        Self {
            ledger,
            replication,
            options,
            bookies,
            next,
            responses,
            in_flight,
            unresponsive,
            vacant,
            given_up: SlotSet::EMPTY,
            power_lost: SlotSet::EMPTY,
            is_truncated: false,
            is_end_lost: false,
        }
    }

    /// I7
    pub(super) fn with_given_up(self, given_up: SlotSet) -> Self {
        Self { given_up, ..self }
    }

    /// Sends reads for the next entry to the undecided slots without a read in flight; to unresponsive ones only on `retry`.
    pub(super) fn send_reads(&mut self, retry: RetryUnresponsive, ids: &mut RequestIds, fx: &mut RecoveryEffects) {
        let from = self.next;
        let responses = self.responses_for(from);
        let mut slots = responses.tally.unanswered().without(responses.not_synced).without(self.given_up);
        match retry {
            RetryUnresponsive::No => slots = slots.without(self.unresponsive),
            RetryUnresponsive::Yes => (),
        }
        for slot in slots.iter() {
            let Ok(index) = usize::try_from(slot) else { continue };
            if self.in_flight[index].is_some() {
                continue;
            }
            let entries_max =
                self.options.window_entries.min(self.replication.run_length(from, slot).unwrap_or(u32::MAX));
            // Seeded bug (B3): recovery reads do not fence.
            let id = ids.allocate();
            let fence = !base::seeded::is_active("Ledger(RecoveryReadWithoutFence)");
            let ledger = self.ledger;
            let bytes_max = self.options.read_bytes_max;
            assert!(fence || base::seeded::is_any_active("Ledger"), "TailReads I3: recovery reads fence");
            let request = BookieRequest::Read { id, ledger, from, entries_max, bytes_max, fence };
            fx.push(LedgerEffect::Bookie { to: self.bookies[index], request });
            self.in_flight[index] = Some(InFlightRead { id, from });
        }
    }

    /// Handles a response; returns false if it is unexpected or inconclusive.
    pub(super) fn handle_read(&mut self, from: NodeId, id: RequestId, outcome: ReadOutcome) -> bool {
        let Some(index) = self.bookies.iter().position(|bookie| *bookie == from) else { return false };
        let (Some(read), Ok(slot)) = (self.in_flight[index], u32::try_from(index)) else { return false };
        if read.id != id {
            return false; // Late: a newer read was sent to this slot.
        }
        self.in_flight[index] = None;
        self.unresponsive.remove(slot);
        if matches!(outcome, ReadOutcome::GivenUp) && read.from >= self.next {
            self.responses_for(read.from).given_up.insert(slot);
        }
        match outcome {
            ReadOutcome::Entries(entries) if is_consecutive_from(&entries, read.from) => {
                self.record_entries(slot, entries);
                true
            }
            ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger | ReadOutcome::GivenUp if read.from >= self.next => {
                self.responses_for(read.from).tally.record_negative(slot);
                true
            }
            ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger | ReadOutcome::GivenUp => true, // Decided meanwhile.
            ReadOutcome::NotSynced => {
                self.power_lost.insert(slot);
                if read.from >= self.next {
                    self.responses_for(read.from).not_synced.insert(slot);
                }
                true
            }
            ReadOutcome::Entries(_) | ReadOutcome::Unknown => {
                self.mark_unresponsive(slot, read.from); // I2
                false
            }
        }
    }

    /// Times out the reads in flight and marks their slots as unresponsive.
    pub(super) fn time_out_reads(&mut self) {
        for slot in SlotSet::first(self.replication.ensemble()).iter() {
            let read = usize::try_from(slot).ok().and_then(|index| self.in_flight[index].take());
            if let Some(read) = read {
                self.mark_unresponsive(slot, read.from);
            }
        }
    }

    /// Decides the next entry if its responses allow it.
    pub(super) fn take_next(&mut self) -> TailStep {
        self.deny_for_given_up();
        if self.is_lost_with_power() {
            self.is_truncated = true;
            return TailStep::End;
        }
        let unresponsive = self.unresponsive.union(self.power_lost).union(self.given_up);
        let replication = self.replication;
        let responses = self.responses_for(self.next);
        let tally = responses.tally;
        let alone = tally.has_positive() && tally.unanswered().without(unresponsive).is_empty();
        match tally.recoverability() {
            Recoverability::Unrecoverable => {
                let given_up = responses.given_up;
                self.is_end_lost = tally.negatives().without(given_up).count() < replication.negative_coverage();
                self.is_truncated |= self.is_end_lost;
                TailStep::End // I1
            }
            Recoverability::Unknown if !alone => TailStep::Wait,
            Recoverability::Recoverable | Recoverability::Unknown => {
                let data = responses.data.take();
                assert!(data.is_some(), "TailReads I1: entry {} was read from a replica", self.next);
                self.responses.remove(&self.next);
                self.next = self.next.next();
                TailStep::Entry(data.unwrap_or_default())
            }
        }
    }

    /// I7
    fn deny_for_given_up(&mut self) {
        let given_up = self.given_up;
        let responses = self.responses_for(self.next);
        let unanswered = responses.tally.unanswered();
        if responses.tally.has_positive() || !unanswered.without(given_up).without(responses.not_synced).is_empty() {
            return;
        }
        for slot in unanswered.iter().filter(|slot| given_up.contains(*slot)) {
            responses.tally.record_negative(slot);
            responses.given_up.insert(slot);
        }
    }

    /// Whether the next entry was never durable on an ack quorum, and waiting for it is in vain (I6).
    fn is_lost_with_power(&mut self) -> bool {
        let EntryResponses { mut tally, not_synced, .. } = *self.responses_for(self.next);
        if tally.has_positive() || tally.recoverability() != Recoverability::Unknown {
            return false;
        }
        not_synced.iter().for_each(|slot| tally.record_negative(slot));
        let is_quorum_lost = not_synced.count() >= self.replication.ack_quorum();
        let awaited = tally.unanswered().without(if is_quorum_lost { self.unresponsive } else { SlotSet::EMPTY });
        awaited.is_empty() && tally.recoverability() == Recoverability::Unrecoverable
    }

    /// Reads from other bookies from now on; only a seeded bug does so.
    pub(super) fn read_from(&mut self, bookies: Vec<NodeId>) {
        self.bookies = bookies;
    }

    fn record_entries(&mut self, slot: u32, entries: Vec<StoredEntry>) {
        let window = usize::try_from(self.options.window_entries).unwrap_or(usize::MAX);
        for stored in entries.into_iter().take(window) {
            if stored.entry >= self.next {
                let responses = self.responses_for(stored.entry);
                responses.tally.record_positive(slot);
                responses.data.get_or_insert(stored.data);
            }
        }
    }

    fn mark_unresponsive(&mut self, slot: u32, from: EntryId) {
        self.unresponsive.insert(slot);
        // Seeded bug (B5, B8): timeouts and `Unknown` count as "no such entry".
        if base::seeded::is_active("Ledger(UnknownCountedNegative)") && from >= self.next {
            self.responses_for(from).tally.record_negative(slot);
        }
    }

    fn responses_for(&mut self, entry: EntryId) -> &mut EntryResponses {
        assert!(entry >= self.next, "TailReads I4: {entry} is not decided yet, {} is next", self.next);
        let replication = self.replication;
        let vacant = self.vacant;
        self.responses.entry(entry).or_insert_with(|| {
            let mut tally = ReadTally::new(replication, replication.write_set(entry));
            vacant.iter().for_each(|slot| tally.record_negative(slot)); // I5
            EntryResponses { tally, not_synced: SlotSet::EMPTY, given_up: SlotSet::EMPTY, data: None }
        })
    }
}

/// Whether unresponsive slots are retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RetryUnresponsive {
    Yes,
    No,
}
