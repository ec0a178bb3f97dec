//! The ledger reader: reads confirmed entries from any replica, with speculative reads.
//!
//! A read is split into parts, each a run of entries on one bookie: one part if every bookie has every entry, several if entries
//! are striped or the range crosses fragments. The first part is requested alone; once the entry size is known, as many further
//! parts as fit in `bytes_max` are requested in parallel. A part goes to one replica, and to the next one immediately after a
//! negative or inconclusive response. If a bookie does not respond within `speculate_after`, the next replica is tried as well
//! and the first good response wins, so a slow bookie costs only that delay rather than a timeout. While the first replica still
//! wins, all are busy and further requests only add to their load, so the delay grows.
//!
//! **States** (of each part)  requested → requested (further replicas) → finished: complete, short or unanswered. A read is done
//! when its first incomplete part is finished.
//!
//! **Invariants**
//! - I1  a read returns one or more consecutive entries, starting at the requested one, or an error.
//! - I2  no entry above a closed ledger's last entry is returned.
//! - I3  an entry is reported lost only when every slot of its write set explicitly denied it (B5, B8) or is vacant.
//! - I4  reads in flight ≤ `options.reads_max`, each in at most [`PARTS_MAX`] parts; a part tries each replica once.
//! - I5  a part goes to another bookie only after a negative or unusable response, or none within
//!   `speculate_after`; only the first good response counts.
//!
//! **Out of scope**  Caching, read-ahead, retrying a read that failed on every replica (`managed`).
//!
//! **Tests**  `reader/tests.rs`; the simulator in `tests/` reads everything back.

mod parts;
#[cfg(test)]
mod tests;

use crate::validate::is_consecutive_from;
use crate::{LedgerEffect, LedgerMetadata, LedgerState, RequestIds, SlotSet, Zones};
use base::{Effects, EntryData, EntryId, LedgerId, Mono, NodeId, Now, RequestId, earliest};
use parts::{Part, PartRequest, PendingRead};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::bookie::{BookieRequest, BookieResponse, ReadOutcome};

const SPECULATION_BACKOFF_MAX: u32 = 8;

/// Maximum number of parts of one read in flight.
const PARTS_MAX: usize = 16;

/// The effects of a reader.
pub type ReaderEffects = Effects<LedgerEffect<ReaderEvent>>;

/// Limits and timeouts of a reader.
#[derive(Clone, Copy, Debug)]
pub struct ReaderOptions {
    /// Timeout of a request to one replica.
    pub read_timeout: Duration,
    /// Delay after which the next replica is tried in parallel. At or above `read_timeout`, replicas are tried sequentially.
    pub speculate_after: Duration,
    /// Maximum number of concurrent reads.
    pub reads_max: usize,
    /// The bookie to try first if it has a replica, such as the local one.
    pub prefer: Option<NodeId>,
}

impl ReaderOptions {
    /// The bookie that a reader on the node `own` prefers: an available one of its zone if it has no replica itself.
    pub fn nearest(own: NodeId, metadata: &LedgerMetadata, zones: &Zones, available: &[NodeId]) -> NodeId {
        let zone = zones.of(own);
        let bookies = metadata.fragments.iter().rev().flat_map(|fragment| &fragment.bookies).copied();
        let near = bookies.filter(|bookie| !zone.is_empty() && zones.of(*bookie) == zone);
        near.filter(|bookie| *bookie == own || available.contains(bookie))
            .min_by_key(|bookie| *bookie != own)
            .unwrap_or(own)
    }
}

/// Identifies a read within one reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReadId(pub u64);

/// An event for the reader's owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReaderEvent {
    /// One or more consecutive entries, starting at the requested one; possibly fewer than requested.
    ReadDone { id: ReadId, result: Result<Vec<(EntryId, EntryData)>, ReadError> },
}

/// A failed read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    #[error("entry {entry} of ledger {ledger} is beyond its end; read at or below the last confirmed entry")]
    BeyondEnd { ledger: LedgerId, entry: EntryId },
    #[error("the reader of ledger {ledger} has too many reads in flight; wait for one to finish")]
    Busy { ledger: LedgerId },
    #[error("no bookie with a replica of entry {entry} of ledger {ledger} answers; try again")]
    Unavailable { ledger: LedgerId, entry: EntryId },
    #[error("entry {entry} of ledger {ledger} is lost: no bookie of its write set has it")]
    Lost { ledger: LedgerId, entry: EntryId },
}

/// The reader of one ledger, open or closed.
#[derive(Debug)]
pub struct LedgerReader {
    ids: RequestIds,
    ledger: LedgerId,
    metadata: LedgerMetadata,
    options: ReaderOptions,
    /// Bookies that are tried only when no other replica is left.
    avoided: BTreeSet<NodeId>,
    /// Multiplies `speculate_after`.
    speculation_backoff: u32,
    next_read: u64,
    reads: Vec<PendingRead>,
}

impl LedgerReader {
    pub fn new(ids: RequestIds, ledger: LedgerId, metadata: LedgerMetadata, options: ReaderOptions) -> Self {
        Self {
            ids,
            ledger,
            metadata,
            options,
            avoided: BTreeSet::new(),
            speculation_backoff: 1,
            next_read: 0,
            reads: Vec::new(),
        }
    }

    /// Reads up to `entries_max` entries and about `bytes_max` bytes (at least one entry), starting at `from`. If the ledger is
    /// not closed, the caller must request only confirmed entries: `from + entries_max − 1` ≤ LAC.
    ///
    /// # Errors
    /// [`ReadError::BeyondEnd`] and [`ReadError::Busy`] immediately; the others arrive with the event.
    pub fn read(
        &mut self,
        now: Now,
        from: EntryId,
        entries_max: u32,
        bytes_max: u32,
        fx: &mut ReaderEffects,
    ) -> Result<ReadId, ReadError> {
        let end = match self.metadata.state {
            LedgerState::Closed { last_entry, .. } => last_entry, // I2
            LedgerState::Open | LedgerState::InRecovery => EntryId(i64::MAX - 1),
        };
        if from < EntryId(0) || from > end {
            return Err(ReadError::BeyondEnd { ledger: self.ledger, entry: from });
        }
        if self.reads.len() >= self.options.reads_max {
            return Err(ReadError::Busy { ledger: self.ledger }); // I4
        }
        let id = ReadId(self.next_read);
        self.next_read += 1;
        let last = EntryId(from.0.saturating_add(i64::from(entries_max.max(1)) - 1)).min(end);
        self.advance(now, PendingRead::new(id, from, last, bytes_max), fx);
        Ok(id)
    }

    /// Handles a bookie's response; unexpected ones are ignored.
    pub fn handle_bookie(&mut self, now: Now, from: NodeId, response: BookieResponse, fx: &mut ReaderEffects) {
        let BookieResponse::Read { id, outcome, .. } = response else { return };
        let Some(index) = self.reads.iter().position(|read| read.find_request(id, from).is_some()) else { return };
        let mut read = self.reads.swap_remove(index);
        let Some((part, sent)) = read.find_request(id, from) else { return };
        let part = &mut read.parts[part];
        let sent = part.in_flight.swap_remove(sent);
        match outcome {
            ReadOutcome::Entries(entries) if is_consecutive_from(&entries, part.next) => {
                if let Some(other) = part.in_flight.iter().map(|other| other.deadline).min() {
                    let longer = SPECULATION_BACKOFF_MAX.min(2 * self.speculation_backoff);
                    self.speculation_backoff = if sent.deadline < other { longer } else { 1 };
                } else if sent.deadline + self.options.speculate_after > now.mono + self.options.read_timeout {
                    self.speculation_backoff = self.speculation_backoff.div_ceil(2); // It came within the shortest delay.
                }
                part.take_entries(entries, sent.count)
            }
            ReadOutcome::NoSuchEntry | ReadOutcome::NoSuchLedger => drop(part.denied.insert(sent.slot)),
            ReadOutcome::Entries(_) | ReadOutcome::NotSynced | ReadOutcome::GivenUp | ReadOutcome::Unknown => {}
        }
        if part.may_get_more() {
            self.request_part(now, part, fx);
        }
        self.advance(now, read, fx);
    }

    /// Updates the metadata after an ensemble change or close.
    pub fn set_metadata(&mut self, metadata: LedgerMetadata) {
        self.metadata = metadata;
    }

    /// Sets the bookies to try last, because they are down or suspect.
    pub fn avoid(&mut self, bookies: BTreeSet<NodeId>) {
        self.avoided = bookies;
    }

    /// For an owner in this crate that also sends other requests.
    pub(crate) fn ids(&mut self) -> &mut RequestIds {
        &mut self.ids
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        let sent = self.reads.iter().flat_map(|read| &read.parts).flat_map(|part| &part.in_flight);
        sent.fold(None, |first, sent| earliest(first, Some(sent.next_deadline())))
    }

    pub fn on_deadline(&mut self, now: Now, fx: &mut ReaderEffects) {
        let is_overdue = |part: &Part| part.in_flight.iter().any(|sent| sent.next_deadline() <= now.mono);
        while let Some(index) = self.reads.iter().position(|read| read.parts.iter().any(is_overdue)) {
            let mut read = self.reads.swap_remove(index);
            for part in read.parts.iter_mut().filter(|part| is_overdue(part)) {
                part.in_flight.retain(|sent| sent.deadline > now.mono);
                for sent in &mut part.in_flight {
                    sent.speculate_at = sent.speculate_at.filter(|at| *at > now.mono); // I5
                }
                self.request_part(now, part, fx);
            }
            self.advance(now, read, fx);
        }
    }

    /// Whether `id` is a request of this reader.
    pub fn owns(&self, id: RequestId) -> bool {
        self.ids.owns(id)
    }

    pub fn ledger(&self) -> LedgerId {
        self.ledger
    }

    pub fn metadata(&self) -> &LedgerMetadata {
        &self.metadata
    }

    /// The number of reads in flight.
    pub fn reads(&self) -> usize {
        self.reads.len()
    }

    fn bookie_of(&self, entry: EntryId, slot: u32) -> Option<NodeId> {
        self.metadata.fragment_of(entry).bookies.get(usize::try_from(slot).ok()?).copied()
    }

    /// Collects results, requests further parts, and finishes the read when nothing is outstanding.
    fn advance(&mut self, now: Now, mut read: PendingRead, fx: &mut ReaderEffects) {
        let mut proceed = read.collect_results();
        while proceed && let Some(mut part) = read.next_part() {
            self.request_part(now, &mut part, fx);
            proceed = !(read.parts.is_empty() && part.has_no_requests());
            read.push(part);
        }
        if !proceed || read.parts.is_empty() {
            return self.finish(read, fx);
        }
        assert!(self.reads.len() < self.options.reads_max, "LedgerReader I4: capacity for the read in flight");
        self.reads.push(read);
    }

    /// Requests a part from the next replica, if there is one.
    fn request_part(&mut self, now: Now, part: &mut Part, fx: &mut ReaderEffects) {
        let replication = self.metadata.replication;
        let vacant = self.metadata.fragment_of(part.next).vacant();
        let untried = replication.write_set(part.next).without(part.tried).without(vacant);
        let chosen =
            self.choose_slot(part.next, untried).and_then(|slot| Some((slot, self.bookie_of(part.next, slot)?)));
        let Some((slot, to)) = chosen else { return };
        let run = replication.run_length(part.next, slot).unwrap_or(u32::MAX);
        let end = self.metadata.fragment_end(part.next).unwrap_or(EntryId(i64::MAX)).min(part.end);
        let count = u32::try_from(end.0 - part.next.0).unwrap_or(u32::MAX).min(run);
        assert!(count >= 1, "LedgerReader I1: something is left to read");
        let id = self.ids.allocate();
        let ledger = self.ledger;
        let bytes_max = part.bytes_max;
        let request = BookieRequest::Read { id, ledger, from: part.next, entries_max: count, bytes_max, fence: false };
        fx.push(LedgerEffect::Bookie { to, request });
        assert!(!part.tried.contains(slot), "LedgerReader I4: slot {slot} is asked once for {}", part.next);
        part.tried.insert(slot);
        let deadline = now.mono + self.options.read_timeout;
        // Only the newest request can trigger another speculative read (I5).
        part.in_flight.iter_mut().for_each(|sent| sent.speculate_at = None);
        let more = !untried.without(SlotSet::from_iter([slot])).is_empty();
        let speculate_at = Some(now.mono + self.options.speculate_after * self.speculation_backoff)
            .filter(|at| more && *at < deadline);
        part.in_flight.push(PartRequest { id, to, slot, count, deadline, speculate_at });
    }

    /// Among bookies not avoided: the preferred one if it has a replica, else the slot with the longest run. Reads of entries
    /// that all bookies have are spread over them.
    fn choose_slot(&self, entry: EntryId, candidates: SlotSet) -> Option<u32> {
        let replication = self.metadata.replication;
        let avoided = |slot: &u32| self.bookie_of(entry, *slot).is_some_and(|node| self.avoided.contains(&node));
        let good: SlotSet = candidates.iter().filter(|slot| !avoided(slot)).collect();
        let candidates = if good.is_empty() { candidates } else { good };
        let preferred =
            |slot: &u32| self.options.prefer.is_some() && self.bookie_of(entry, *slot) == self.options.prefer;
        let by_run = || (0..replication.write_quorum()).rev().map(|replica| replication.slot(entry, replica));
        candidates.iter().find(preferred).or_else(|| by_run().find(|slot| candidates.contains(*slot)))
    }

    fn finish(&mut self, read: PendingRead, fx: &mut ReaderEffects) {
        let ledger = self.ledger;
        let result = match read.parts.front() {
            Some(part) if read.found.is_empty() => {
                let entry = part.next;
                let vacant = self.metadata.fragment_of(part.next).vacant();
                let may_exist = self.metadata.replication.write_set(entry).without(vacant).without(part.denied);
                let lost = may_exist.is_empty(); // I3
                Err(if lost { ReadError::Lost { ledger, entry } } else { ReadError::Unavailable { ledger, entry } })
            }
            Some(_) | None => Ok(read.found), // I1
        };
        fx.push(LedgerEffect::Event(ReaderEvent::ReadDone { id: read.id, result }));
    }
}
