//! In-memory copy of the Raft log: the vote, the unpurged entries, and the commit and purge marks.
//!
//! The same records are applied in the same order at run time and at startup, so a restart recovers the same state. A long log
//! keeps its committed entries in encoded form, which takes a third of the memory; they are decoded again only for a lagging
//! voter.
//!
//! **Invariants**
//! - I1  entries have consecutive indexes.
//! - I2  no entry is at or below the purge mark, and the purge mark only grows.
//!
//! **Out of scope**  Files (`wal`), openraft's traits (`log_store`).
//!
//! **Tests**  below, and `log_store/tests.rs`.

use crate::raft_types::{Entry, LogId, Vote};
use crate::storage::wal::LogRecord;
use bytes::BytesMut;
use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};

/// A log of fewer bytes is not worth packing.
const PACK_FROM_BYTES: u64 = 4 << 20;

/// The log's state.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct MemLog {
    vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    entries: BTreeMap<u64, StoredEntry>,
    /// Bytes that the entries take in the file.
    live_bytes: u64,
    /// The next index to pack.
    next_packed: u64,
}

#[derive(Clone, Debug, PartialEq)]
struct StoredEntry {
    log_id: LogId,
    form: Form,
    bytes: u64,
}

#[derive(Clone, Debug, PartialEq)]
enum Form {
    Decoded(Entry),
    /// The bytes of its record.
    Packed(Box<[u8]>),
}

impl StoredEntry {
    fn entry(&self) -> Entry {
        match &self.form {
            Form::Decoded(entry) => entry.clone(),
            Form::Packed(bytes) => match LogRecord::decode_all(bytes).map(|mut records| records.pop()) {
                Ok(Some((LogRecord::Entry(entry), _))) => entry,
                other => panic!("MemLog: entry {} was packed here, and reads as {other:?}", self.log_id),
            },
        }
    }
}

/// Purged entries, returned so that the caller can drop them on another thread.
#[derive(Debug, Default)]
#[expect(dead_code, reason = "it is there to be dropped")]
pub(crate) struct Purged(BTreeMap<u64, StoredEntry>);

/// A record that cannot follow the ones before it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct NonContiguous(String);

impl MemLog {
    /// Applies one record; `bytes` is what it takes in the file.
    ///
    /// # Errors
    /// [`NonContiguous`] when it would leave a hole; the state is unchanged then.
    pub(crate) fn apply(&mut self, record: LogRecord, bytes: u64) -> Result<(), NonContiguous> {
        match record {
            LogRecord::Vote(vote) => self.vote = Some(vote),
            LogRecord::Committed(log_id) => self.committed = log_id,
            LogRecord::Purged(upto) => drop(self.purge(upto)),
            LogRecord::Truncate(since) => self.truncate(since.index),
            LogRecord::Entry(entry) => self.push(entry, bytes)?,
        }
        Ok(())
    }

    pub(crate) fn vote(&self) -> Option<Vote> {
        self.vote
    }

    pub(crate) fn committed(&self) -> Option<LogId> {
        self.committed
    }

    pub(crate) fn purged(&self) -> Option<LogId> {
        self.purged
    }

    /// The last entry, or the purge mark when there is none.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.entries.last_key_value().map(|(_, stored)| stored.log_id).or(self.purged)
    }

    /// The last entry that this node had and lost. Only then is a commit mark beyond the last entry written.
    pub(crate) fn vote_floor(&self) -> Option<LogId> {
        self.committed.filter(|committed| Some(*committed) > self.last())
    }

    pub(crate) fn live_bytes(&self) -> u64 {
        self.live_bytes
    }

    pub(crate) fn first(&self) -> Option<LogId> {
        self.entries.first_key_value().map(|(_, stored)| stored.log_id)
    }

    /// The id at an index, if known from an entry or the purge mark.
    pub(crate) fn at(&self, index: u64) -> Option<LogId> {
        let entry = self.entries.get(&index).map(|stored| stored.log_id);
        entry.or_else(|| self.purged.filter(|purged| purged.index == index))
    }

    pub(crate) fn range(&self, range: impl RangeBounds<u64>) -> Vec<Entry> {
        if is_inverted(&range) {
            return Vec::new();
        }
        self.entries.range(range).map(|(_, stored)| stored.entry()).collect()
    }

    /// Entries of `start..end` whose bytes stay within `bytes_max`, at least one when there is one.
    pub(crate) fn range_limited(&self, start: u64, end: u64, bytes_max: u64) -> Vec<Entry> {
        let mut entries = Vec::new();
        let mut bytes = 0;
        if start >= end {
            return entries;
        }
        for stored in self.entries.range(start..end).map(|(_, stored)| stored) {
            bytes += stored.bytes;
            if bytes > bytes_max && !entries.is_empty() {
                break;
            }
            entries.push(stored.entry());
        }
        entries
    }

    /// The minimal records that reproduce this state.
    pub(crate) fn to_records(&self) -> Vec<LogRecord> {
        let vote = self.vote.map(LogRecord::Vote);
        let purged = self.purged.map(LogRecord::Purged);
        let committed = self.committed.map(|log_id| LogRecord::Committed(Some(log_id)));
        let entries = self.entries.values().map(|stored| LogRecord::Entry(stored.entry()));
        vote.into_iter().chain(purged).chain(committed).chain(entries).collect()
    }

    /// Removes all entries up to `upto`. Returns them, because dropping many takes time.
    pub(crate) fn purge(&mut self, upto: LogId) -> Purged {
        if self.purged.is_some_and(|purged| purged.index >= upto.index) {
            return Purged::default(); // MemLog I2: a purge that arrives late changes nothing.
        }
        self.purged = Some(upto);
        let left = self.entries.split_off(&(upto.index + 1));
        let purged = std::mem::replace(&mut self.entries, left);
        self.live_bytes -= purged.values().map(|stored| stored.bytes).sum::<u64>();
        assert!(
            self.entries.first_key_value().is_none_or(|(index, _)| *index == upto.index + 1),
            "MemLog I2: the remaining entries start after the purge mark"
        );
        Purged(purged)
    }

    /// Packs about `bytes` of the oldest decoded entries below the commit mark.
    pub(crate) fn pack(&mut self, bytes: usize) {
        let Some(committed) = self.committed.filter(|_| self.live_bytes >= PACK_FROM_BYTES) else { return };
        let mut packed = 0;
        let mut record = BytesMut::new();
        for (index, stored) in self.entries.range_mut(self.next_packed..) {
            if *index >= committed.index || packed >= bytes {
                return;
            }
            record.clear();
            LogRecord::Entry(stored.entry()).encode(&mut record);
            stored.form = Form::Packed(record[..].into());
            packed += record.len();
            self.next_packed = index + 1;
        }
    }

    fn truncate(&mut self, since: u64) {
        let removed = self.entries.split_off(&since);
        self.live_bytes -= removed.values().map(|stored| stored.bytes).sum::<u64>();
    }

    fn push(&mut self, entry: Entry, bytes: u64) -> Result<(), NonContiguous> {
        let index = entry.log_id.index;
        if self.purged.is_some_and(|purged| index <= purged.index) {
            return Ok(()); // MemLog I2: a snapshot holds it already.
        }
        let fits = match (self.entries.last_key_value(), self.purged) {
            (Some((last, _)), _) => index == last + 1,
            (None, Some(purged)) => index == purged.index + 1,
            (None, None) => true,
        };
        if !fits {
            let last = self.last().map_or_else(|| "none".to_owned(), |last| last.index.to_string());
            return Err(NonContiguous(format!("entry {index} does not follow the last entry, {last}")));
        }
        self.live_bytes += bytes;
        let before =
            self.entries.insert(index, StoredEntry { log_id: entry.log_id, form: Form::Decoded(entry), bytes });
        assert!(before.is_none(), "MemLog I1: an index is used once");
        Ok(())
    }
}

/// `BTreeMap::range` panics on these, and a reader may ask for them.
fn is_inverted(range: &impl RangeBounds<u64>) -> bool {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    match range.end_bound() {
        Bound::Included(end) => start > *end,
        Bound::Excluded(end) => start >= *end,
        Bound::Unbounded => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft_types::WriteBatch;
    use meta_api::MetaRequest;
    use openraft::{CommittedLeaderId, EntryPayload};

    #[test]
    fn committed_entries_of_a_long_log_are_packed_and_read_as_before() {
        let log_id = |index| LogId::new(CommittedLeaderId::new(1, 1), index);
        let mut log = MemLog::default();
        for index in 0..6 {
            let batch = WriteBatch::new(vec![MetaRequest::Reserve { key: "/n".to_owned(), by: index }]);
            let entry = Entry { log_id: log_id(index), payload: EntryPayload::Normal(batch) };
            log.apply(LogRecord::Entry(entry), PACK_FROM_BYTES).unwrap();
        }
        log.apply(LogRecord::Committed(Some(log_id(4))), 0).unwrap();
        let before = (log.range(..), log.to_records());
        for (bytes, wanted) in [(1, 1), (usize::MAX, 4)] {
            log.pack(bytes);
            assert_eq!(log.entries.values().filter(|stored| matches!(stored.form, Form::Packed(_))).count(), wanted);
            assert_eq!((log.range(..), log.to_records()), before);
        }
    }
}
