//! The records of a state topic, and the replay that builds a table from them.
//!
//! Regions append to the topic independently, so it can mix several histories. A record names its history by an [`Epoch`]. The
//! result is the last complete snapshot of the highest epoch, with that epoch's later changes.
//!
//! **Format**  A message's payload is the byte 1, a [`Header`] in postcard's encoding, and a piece of an entry of the table. An
//! empty payload marks the start of a host. A record of a page (data format 22) has the byte 2, a [`Header`], a [`PagePiece`], and
//! the bytes of that piece. It counts in its host's sequence like an empty entry.
//!
//! **Invariants**
//! - I1  after a record that is missing because it was refused, no later change of the same host is applied.
//! - I2  a record whose loss is recorded (ADR 0063) takes only its own changes with it. Unlike a refused one, it leaves a gap in
//!   the offsets.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use table::{Change, CorruptEntry, LogEntry, SNAPSHOT_BYTES_MIN, Table};

const FORMAT: u8 = 1;
const PAGE_FORMAT: u8 = 2;
const FIRST_TERM_KEY: &[u8] = b"\0term";

/// The term in which a history began empty, if that was after a failover and no earlier history has been merged into it.
pub(super) fn first_term(table: &Table) -> Option<u64> {
    table.get(FIRST_TERM_KEY)?.try_into().ok().map(u64::from_be_bytes)
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Epoch {
    /// The highest term and step of the namespace's primary record so far.
    pub primary: Option<(u64, u64)>,
    pub counter: u64,
    /// A hash of the writing region and its replication settings.
    pub settings: u32,
}

impl Epoch {
    pub(super) fn term(self) -> Option<u64> {
        self.primary.map(|(term, _)| term)
    }
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Header {
    pub epoch: Epoch,
    /// Counts the records of one host, from 0.
    pub sequence: u64,
    /// Identifies the host.
    pub run: u64,
    pub ends_entry: bool,
    pub starts_snapshot: bool,
    pub ends_snapshot: bool,
}

/// The place of a record in its page.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct PagePiece {
    pub page: u64,
    pub index: u32,
    pub is_last: bool,
}

/// A decoded message of the state topic.
pub(super) struct Record<'a> {
    pub header: Header,
    /// A piece of an entry of the table.
    pub entry: &'a [u8],
    pub page: Option<(PagePiece, &'a [u8])>,
}

impl<'a> Record<'a> {
    pub(super) fn decode(payload: &'a [u8]) -> Result<Self, CorruptEntry> {
        let (format, rest) = payload.split_first().ok_or(CorruptEntry)?;
        let (header, rest) = postcard::take_from_bytes(rest).map_err(|_| CorruptEntry)?;
        match *format {
            FORMAT => Ok(Self { header, entry: rest, page: None }),
            PAGE_FORMAT => {
                let page = postcard::take_from_bytes(rest).map_err(|_| CorruptEntry)?;
                Ok(Self { header, entry: &[], page: Some(page) })
            }
            _ => Err(CorruptEntry),
        }
    }
}

impl Header {
    /// The records of an entry. Advances `sequence`.
    pub(super) fn encode(&mut self, entry: &LogEntry, piece_bytes: usize) -> Vec<Bytes> {
        let count = entry.bytes.len().div_ceil(piece_bytes).max(1);
        let records = entry.bytes.chunks(piece_bytes).chain([&[][..]]).take(count).enumerate().map(|(index, piece)| {
            self.ends_entry = index + 1 == count;
            self.starts_snapshot = entry.starts_snapshot && index == 0;
            self.ends_snapshot = entry.ends_snapshot && self.ends_entry;
            let mut header = vec![FORMAT];
            postcard::to_extend(self, &mut header).expect("a header has only numbers");
            self.sequence += 1;
            [&header, piece].concat().into()
        });
        records.collect()
    }

    /// The records of a page. Advances `sequence`.
    pub(super) fn encode_page(&mut self, page: u64, bytes: &[u8], piece_bytes: usize) -> Vec<Bytes> {
        let count = bytes.len().div_ceil(piece_bytes).max(1);
        let mut records = Vec::new();
        for (index, piece) in bytes.chunks(piece_bytes).chain([&[][..]]).take(count).enumerate() {
            let header = Self { ends_entry: true, starts_snapshot: false, ends_snapshot: false, ..*self };
            let place = PagePiece { page, index: index as u32, is_last: index + 1 == count };
            let mut record = vec![PAGE_FORMAT];
            postcard::to_extend(&(header, place), &mut record).expect("a header has only numbers");
            record.extend_from_slice(piece);
            records.push(record.into());
            self.sequence += 1;
        }
        records
    }
}

struct History {
    /// The record that may come next.
    next: Header,
    partial: Vec<u8>,
    /// The first pieces of the current entry may be lost.
    may_lack_start: bool,
    /// No snapshot in the log has its rows.
    has_passed_loss: bool,
    table: Table,
}

impl History {
    fn new(next: Header) -> Self {
        Self {
            next,
            partial: Vec::new(),
            may_lack_start: false,
            has_passed_loss: false,
            table: Table::new(SNAPSHOT_BYTES_MIN),
        }
    }

    fn expects(&self, header: Header) -> bool {
        let expected = if header.run == self.next.run { self.next.sequence } else { 0 };
        header.epoch == self.next.epoch && header.sequence == expected
    }

    /// Returns whether the record belongs to this history.
    fn apply(&mut self, header: Header, piece: &[u8]) -> Result<bool, CorruptEntry> {
        if !self.expects(header) {
            return Ok(false); // I1
        }
        if header.run != self.next.run {
            self.partial.clear();
        }
        self.next = Header { sequence: header.sequence.wrapping_add(1), ..header };
        self.partial.extend_from_slice(piece);
        if header.ends_entry {
            let entry = std::mem::take(&mut self.partial);
            let is_fragment = std::mem::take(&mut self.may_lack_start) && Table::new(0).replay(&entry).is_err();
            if !is_fragment {
                self.table.replay(&entry)?;
            }
        }
        Ok(true)
    }
}

/// The records between two failovers.
#[derive(Default)]
struct Term {
    complete: Option<History>,
    /// From the start of a snapshot to its end.
    building: Option<History>,
}

impl Term {
    fn apply(&mut self, header: Header, piece: &[u8]) -> Result<(), CorruptEntry> {
        if header.starts_snapshot
            && self.complete.iter().chain(&self.building).all(|one| one.next.epoch <= header.epoch)
        {
            self.building = Some(History::new(header));
        }
        if let Some(complete) = &mut self.complete {
            complete.apply(header, piece)?;
        }
        if self.building.as_mut().map_or(Ok(false), |building| building.apply(header, piece))? && header.ends_snapshot {
            self.complete = self.building.take();
        }
        Ok(())
    }

    /// Whether the record would be ignored, although it is of the latest epoch.
    fn is_cut_off(&self, header: Header) -> bool {
        let is_late = self.complete.iter().chain(&self.building).any(|one| one.next.epoch > header.epoch);
        let continues_complete = self.complete.as_ref().is_some_and(|one| one.expects(header));
        let continues_snapshot =
            self.building.as_ref().is_some_and(|one| one.expects(header) && one.next.run == header.run);
        !(header.starts_snapshot || is_late || continues_complete || continues_snapshot)
    }
}

/// Missing offsets before the next record.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Gap {
    #[default]
    None,
    Adjacent,
    /// They precede the start of a host. A failover or a power loss can leave such a gap too.
    BeforeMarker,
}

#[derive(Default)]
pub(super) struct Replay {
    terms: BTreeMap<Option<u64>, Term>,
    pub highest: Epoch,
    /// Some record was published in this region, or arrived before the last failover.
    pub has_timely_records: bool,
    next_offset: Option<u64>,
    gap: Gap,
}

impl Replay {
    /// Called for each message of the topic, before [`Self::apply`].
    pub(super) fn observe(&mut self, offset: u64, is_replicated: bool, is_marker: bool) {
        // A replica may begin anywhere. A region's own records are trimmed only up to a snapshot.
        let expected = self.next_offset.unwrap_or(if is_replicated { offset } else { 0 });
        self.next_offset = Some(offset + 1);
        if offset > expected {
            self.gap = Gap::Adjacent;
        }
        if is_marker && self.gap == Gap::Adjacent {
            self.gap = Gap::BeforeMarker;
        }
    }

    pub(super) fn apply(&mut self, header: Header, piece: &[u8]) -> Result<(), CorruptEntry> {
        self.highest = self.highest.max(header.epoch);
        let term = header.epoch.term();
        let may_follow_loss = match std::mem::take(&mut self.gap) {
            Gap::None => false,
            Gap::Adjacent => true,
            Gap::BeforeMarker => header.sequence == 0, // I1
        };
        if may_follow_loss && self.terms.entry(term).or_default().is_cut_off(header) {
            self.pass_loss(header); // I2
        }
        self.terms.entry(term).or_default().apply(header, piece)
    }

    /// Continues at this record with the rows of the last complete history, and those of an unfinished snapshot.
    fn pass_loss(&mut self, header: Header) {
        let term = header.epoch.term();
        let building = self.terms.entry(term).or_default().building.take();
        let latest = self.terms.range(..=term).rev().find_map(|(_, term)| term.complete.as_ref());
        let mut history = History { may_lack_start: true, has_passed_loss: true, ..History::new(header) };
        for known in latest.into_iter().chain(&building) {
            let rows: Vec<_> = known.table.rows(b"").map(|(key, value)| Change::Put(key, value)).collect();
            history.table.write(&rows);
        }
        // The next snapshot stores these rows.
        while history.table.take_entry().is_some() {}
        self.terms.entry(term).or_default().complete = Some(history);
    }

    /// Returns the state for a host in this `term`, with its epoch unless it needs a new snapshot.
    pub(super) fn finish(self, term: u64, merge: impl FnOnce(&Table, &mut Table)) -> (Option<Epoch>, Table) {
        let mut histories = self.terms.into_values().rev().filter_map(|term| term.complete);
        let Some(History { next, mut table, has_passed_loss, .. }) = histories.next() else {
            let mut table = Table::new(SNAPSHOT_BYTES_MIN);
            if term > 0 {
                table.write(&[Change::Put(FIRST_TERM_KEY, &term.to_be_bytes())]);
            }
            return (None, table);
        };
        let unrelated = Some(0)..first_term(&table);
        let Some(lost) = histories.find(|history| unrelated.contains(&history.next.epoch.term())) else {
            return ((!has_passed_loss).then_some(next.epoch), table);
        };
        merge(&lost.table, &mut table);
        table.write(&[Change::Remove(FIRST_TERM_KEY)]);
        // The snapshot stores these changes, atomically and in slices.
        while table.take_entry().is_some() {}
        (None, table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MARKER: Bytes = Bytes::new();
    /// It has an offset, and is not delivered.
    const LOST: Bytes = Bytes::from_static(b"lost");

    struct Writer(Header, Table);

    impl Writer {
        fn new(run: u64, term: u64) -> Self {
            let epoch = Epoch { primary: Some((term, 0)), ..Epoch::default() };
            Self(Header { epoch, run, ..Header::default() }, Table::new(SNAPSHOT_BYTES_MIN))
        }

        /// Several records, because pieces are small.
        fn put(&mut self, key: &str) -> Vec<Bytes> {
            self.1.write(&[Change::Put(key.as_bytes(), b"value")]);
            std::iter::from_fn(|| self.1.take_entry()).flat_map(|entry| self.0.encode(&entry, 4)).collect()
        }

        fn snapshot_with(&mut self, key: &str) -> Vec<Bytes> {
            self.1.restart_snapshot();
            self.put(key)
        }
    }

    fn load(log: &[&[Bytes]]) -> Table {
        let mut replay = Replay::default();
        for (offset, record) in (0..).zip(log.concat()).filter(|(_, record)| *record != LOST) {
            replay.observe(offset, false, record.is_empty());
            if record.is_empty() {
                continue;
            }
            let Record { header, entry, .. } = Record::decode(&record).unwrap();
            replay.apply(header, entry).unwrap();
        }
        let merge = |lost: &Table, current: &mut Table| {
            current.write(&lost.rows(b"").map(|(key, value)| Change::Put(key, value)).collect::<Vec<_>>());
        };
        replay.finish(2, merge).1
    }

    fn keys(log: &[&[Bytes]]) -> String {
        load(log).rows_from(b"", &[1]).map(|(key, _)| str::from_utf8(key).unwrap()).collect()
    }

    #[test]
    fn late_records_of_an_earlier_primary_are_ignored() {
        let mut east = Writer::new(1, 1);
        let mut west = Writer::new(2, 2);
        let first = east.snapshot_with("a");
        let late = east.snapshot_with("b");
        let new = west.snapshot_with("c");
        let newer = west.put("d");
        for cut in 0..=new.len() {
            assert_eq!(keys(&[&first, &new[..cut], &late, &new[cut..], &newer]), "cd");
        }
        assert_eq!(keys(&[&first, &new[..new.len() - 1]]), "a", "an incomplete snapshot does not count");
    }

    #[test]
    fn a_history_that_began_empty_gets_the_late_one_of_the_lost_primary_once() {
        let mut east = Writer::new(1, 1);
        let mut west = Writer::new(2, 2);
        let snapshot = east.snapshot_with("a");
        let change = east.put("b");
        let (early, late) = snapshot.split_at(snapshot.len() - 1);
        west.1 = load(&[early]);
        let own = west.snapshot_with("c");
        assert_eq!(keys(&[early, &own]), "c");
        let log = [early, &own, late, &change].concat();
        assert_eq!(keys(&[&log]), "abc", "StateLog I3");
        west.1 = load(&[&log]);
        west.1.write(&[Change::Remove(b"a")]);
        assert_eq!(keys(&[&log, &west.snapshot_with("d")]), "bcd");
    }

    #[test]
    fn a_torn_or_refused_write_ends_the_changes_of_its_host() {
        let mut old = Writer::new(1, 1);
        let first = old.snapshot_with("a");
        let torn = old.put("b");
        let after = old.put("c");
        let next = Writer::new(2, 1).put("d");
        assert_eq!(keys(&[&first, &torn, &after, &next]), "abcd");
        for cut in 0..torn.len() {
            assert_eq!(keys(&[&first, &torn[..cut], &after, &next]), "ad", "Replay I1");
        }
    }

    #[test]
    fn a_lost_record_takes_only_its_own_entry_with_it() {
        let mut old = Writer::new(1, 1);
        let entries = [old.snapshot_with("a"), old.put("b"), old.put("c"), Writer::new(2, 1).put("d")];
        for (index, expected) in ["bcd", "acd", "abd", "abc"].into_iter().enumerate() {
            for piece in 0..entries[index].len() {
                let mut log = entries.clone();
                log[index][piece] = LOST;
                let found = keys(&[&[MARKER], &log[0], &log[1], &log[2], &[MARKER], &log[3]]);
                // The first row is both in a change and in the snapshot.
                let found = if index == 0 { found.trim_start_matches('a') } else { &found };
                assert_eq!(found, expected, "Replay I2: piece {piece}");
            }
        }
        assert_eq!(keys(&[&[LOST], &entries[2]]), "c");
        assert_eq!(keys(&[&[MARKER, LOST, MARKER], &entries[3]]), "d");
    }

    #[test]
    fn a_gap_before_a_marker_excuses_no_refused_record_and_a_lost_snapshot_keeps_the_earlier_rows() {
        let first = Writer::new(1, 1).snapshot_with("a");
        let mut west = Writer::new(2, 2);
        west.snapshot_with("b");
        let change = west.put("c");
        assert_eq!(keys(&[&first, &[LOST, MARKER], &change]), "a", "Replay I1");
        assert_eq!(keys(&[&first, &[MARKER, LOST], &change]), "ac", "Replay I2");
    }

    #[test]
    fn a_later_format_is_refused() {
        assert!(Record::decode(&[PAGE_FORMAT + 1; 20]).is_err());
    }
}
