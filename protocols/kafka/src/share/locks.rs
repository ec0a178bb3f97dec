//! The acquisition locks that one client holds in one partition.
//!
//! The subscription gives an entry to one consumer at a time. So the unacknowledged records of an entry are acquired together, and
//! have one delivery count. The entry goes back when the client holds none of its records.
//!
//! **Invariants**
//! - I1  a record is acknowledged to the subscription only if the client has accepted or rejected it, or released it on its last
//!   delivery.
//! - I2  acknowledgements that fail the checks change nothing.

use crate::errors::Error;
use api::request::AckedId;
use base::{Mono, Position};
use kafka_protocol::ResponseError as Code;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Acknowledge types. A gap, accept (1) and reject (3) all finish a record.
const GAP: i8 = 0;
pub(super) const RELEASE: i8 = 2;
pub(super) const RENEW: i8 = 4;

/// Consecutive offsets, with one acknowledge type for all or one for each.
#[derive(Clone, Debug)]
pub(super) struct AckBatch {
    pub first: i64,
    pub last: i64,
    pub types: Vec<i8>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Record {
    Acquired,
    /// Or not acquired in this delivery.
    Released,
    Finished,
}

pub(super) struct Lock {
    position: Position,
    records: Vec<Record>,
    is_last_delivery: bool,
    expires_at: Mono,
}

impl Lock {
    /// `live` is a bitset of the unacknowledged records; empty for all.
    pub(super) fn new(position: Position, count: u32, live: &[i64], is_last_delivery: bool, expires_at: Mono) -> Self {
        let is_live = |at: usize| live.is_empty() || live.get(at / 64).is_some_and(|word| word >> (at % 64) & 1 == 1);
        let records = (0..count as usize).map(|at| if is_live(at) { Record::Acquired } else { Record::Released });
        Self { position, records: records.collect(), is_last_delivery, expires_at }
    }

    fn acked_id(&self) -> AckedId {
        let word =
            |records: &[Record]| records.iter().rfold(0, |word, one| word << 1 | i64::from(*one != Record::Finished));
        AckedId { position: self.position, ack_set: self.records.chunks(64).map(word).collect() }
    }
}

/// What acknowledgements mean for the subscription.
#[derive(Debug, Default)]
pub(super) struct Acknowledged {
    pub ids: Vec<AckedId>,
    /// Entries of which the client holds nothing any more.
    pub unlocked: Vec<Position>,
}

#[derive(Default)]
pub(super) struct Locks {
    /// By the first offset of the entry.
    held: BTreeMap<i64, Lock>,
    expiry: BTreeSet<(Mono, i64)>,
    /// All records of the held entries.
    pub records: usize,
}

impl Locks {
    /// Locks an entry, and returns the acquired offsets.
    pub(super) fn insert(&mut self, first: i64, lock: Lock) -> Vec<Range<i64>> {
        let mut ranges = Vec::new();
        let mut end = first;
        for run in lock.records.chunk_by(PartialEq::eq) {
            let start = end;
            end += (run.len() as u64).cast_signed();
            ranges.extend((run[0] == Record::Acquired).then_some(start..end));
        }
        self.remove(first);
        self.records += lock.records.len();
        self.expiry.insert((lock.expires_at, first));
        self.held.insert(first, lock);
        ranges
    }

    fn remove(&mut self, first: i64) -> Option<Position> {
        let lock = self.held.remove(&first)?;
        self.records -= lock.records.len();
        self.expiry.remove(&(lock.expires_at, first));
        Some(lock.position)
    }

    /// The entry and the index of an acquired record.
    fn find(&self, offset: i64) -> Option<(i64, usize)> {
        let (first, lock) = self.held.range(..=offset).next_back()?;
        let index = usize::try_from(offset - first).ok()?;
        (lock.records.get(index) == Some(&Record::Acquired)).then_some((*first, index))
    }

    /// The index and type of each record, by entry. Offsets ascend and must be held, so the work is bounded by the locks.
    fn check(&self, batches: &[AckBatch]) -> Result<BTreeMap<i64, Vec<(usize, i8)>>, Error> {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        let mut previous = -1;
        for AckBatch { first, last, types } in batches {
            let has_types = || types.len() == 1 || types.len() as u64 == last.abs_diff(*first) + 1;
            if *first <= previous
                || last < first
                || !has_types()
                || !types.iter().all(|one| (GAP..=RENEW).contains(one))
            {
                let text = "acknowledged offsets must ascend, and have one valid type for a batch or for each offset";
                return Err(Error::new(Code::InvalidRequest, text));
            }
            previous = *last;
            for (offset, kind) in (*first..=*last).zip(types.iter().cycle()) {
                let (entry, index) = self.find(offset).ok_or_else(|| not_acquired(offset))?;
                changes.entry(entry).or_default().push((index, *kind));
            }
        }
        Ok(changes)
    }

    /// Applies a client's acknowledgements. A renewed lock lasts until `renewed_until`.
    pub(super) fn acknowledge(&mut self, batches: &[AckBatch], renewed_until: Mono) -> Result<Acknowledged, Error> {
        let mut acknowledged = Acknowledged::default();
        // I2
        for (first, changes) in self.check(batches)? {
            let Some(lock) = self.held.get_mut(&first) else { continue };
            self.expiry.remove(&(lock.expires_at, first));
            let mut has_finished = false;
            for (index, kind) in changes {
                match kind {
                    RENEW => lock.expires_at = renewed_until,
                    RELEASE if !lock.is_last_delivery => lock.records[index] = Record::Released,
                    _ => {
                        lock.records[index] = Record::Finished;
                        has_finished = true;
                    } // I1
                }
            }
            self.expiry.insert((lock.expires_at, first));
            acknowledged.ids.extend(has_finished.then(|| lock.acked_id()));
            if !lock.records.contains(&Record::Acquired) {
                acknowledged.unlocked.extend(self.remove(first));
            }
        }
        Ok(acknowledged)
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.expiry.first().map(|(at, _)| *at)
    }

    /// Removes the locks that have timed out, and returns their entries.
    pub(super) fn expire(&mut self, now: Mono) -> Vec<Position> {
        let mut entries = Vec::new();
        while let Some(&(at, offset)) = self.expiry.first()
            && at <= now
        {
            let Some(entry) = self.remove(offset) else { break };
            entries.push(entry);
        }
        entries
    }
}

pub(super) fn not_acquired(offset: i64) -> Error {
    let text =
        format!("this member holds no lock on offset {offset}: the lock has timed out, or the partition has moved");
    Error::new(Code::InvalidRecordState, text)
}
