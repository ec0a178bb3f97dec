//! The index entries of all ledgers. Those of small ledgers that are not being written are packed into about 25 bytes, because each
//! idle topic has two.
//!
//! A ledger is unpacked when it changes. Once too many are unpacked, a clock hand packs those that have not changed during its last
//! round.
//!
//! **Invariants**
//! - I1  a ledger is either packed or unpacked, and reads the same in both forms.
//! - I2  a ledger in limbo is unpacked, so that finding those does not visit all ledgers.
//!
//! **Tests**  below; the bookie's other tests keep a single ledger unpacked.

use super::files::FileNo;
use super::runs::RunList;
use crate::layout::LimboMark;
use base::{EntryId, LedgerId, PackedMap, varint};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Bound;

/// Each read of a packed ledger decodes all its runs.
const PACKED_RUNS_MAX: usize = 16;
/// Steps of the hand for each ledger that is unpacked. Packing one takes two.
const HAND_STEPS: usize = 4;

const UNTOUCHED: u8 = 1;
const CACHED: u8 = 2;
const FENCED: u8 = 4;
const MARKED: u8 = 8;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ledger {
    pub(crate) runs: RunList,
    /// The highest LAC carried by any entry.
    pub(crate) lac: EntryId,
    /// The file that contains the fence record.
    pub(crate) fence: Option<FileNo>,
    /// The ledger's limbo mark and the file that contains it.
    pub(crate) mark: Option<(LimboMark, FileNo)>,
    /// Found at boot and not written to since.
    pub(crate) untouched: bool,
    /// A durable entry was added with write caching.
    pub(crate) cached: bool,
}

impl Ledger {
    fn new(untouched: bool) -> Self {
        Self { runs: RunList::default(), lac: EntryId::NONE, fence: None, mark: None, untouched, cached: false }
    }

    /// Its mark, if it may have lost entries and is not repaired.
    fn limbo_mark(&self) -> Option<LimboMark> {
        self.mark.map(|(mark, _)| mark).filter(|mark| !mark.repaired)
    }

    /// `None` if it must stay unpacked.
    fn pack(&self) -> Option<Vec<u8>> {
        if self.runs.len() > PACKED_RUNS_MAX || self.limbo_mark().is_some() {
            return None; // I2
        }
        let flags = [
            (UNTOUCHED, self.untouched),
            (CACHED, self.cached),
            (FENCED, self.fence.is_some()),
            (MARKED, self.mark.is_some()),
        ];
        let mut bytes = Vec::with_capacity(32);
        bytes.push(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag).sum());
        // The LAC is often -1.
        varint::put(&mut bytes, self.lac.0.wrapping_add(1).cast_unsigned());
        if let Some(file) = self.fence {
            varint::put(&mut bytes, file.into());
        }
        if let Some((mark, file)) = self.mark {
            varint::put(&mut bytes, mark.loss.into());
            varint::put(&mut bytes, file.into());
        }
        self.runs.pack(&mut bytes);
        Some(bytes)
    }

    fn unpack(bytes: &[u8]) -> Self {
        Self::try_unpack(bytes).expect("LedgerTable I1: a packed ledger reads back")
    }

    fn try_unpack(bytes: &[u8]) -> Option<Self> {
        let (flags, mut rest) = bytes.split_first()?;
        let has = |flag: u8| flags & flag != 0;
        let mut ledger = Self::new(has(UNTOUCHED));
        ledger.cached = has(CACHED);
        ledger.lac = EntryId(varint::take(&mut rest).ok()?.cast_signed().wrapping_sub(1));
        let mut take_u32 = || u32::try_from(varint::take(&mut rest).ok()?).ok();
        if has(FENCED) {
            ledger.fence = Some(take_u32()?);
        }
        if has(MARKED) {
            let mark = LimboMark { loss: take_u32()?, repaired: true };
            ledger.mark = Some((mark, take_u32()?));
        }
        ledger.runs = RunList::unpack(rest)?;
        Some(ledger)
    }
}

#[derive(Debug)]
struct Unpacked {
    ledger: Ledger,
    /// Since the hand last passed it.
    has_changed: bool,
}

#[derive(Debug)]
pub(crate) struct LedgerTable {
    unpacked: BTreeMap<LedgerId, Unpacked>,
    /// By the id in big-endian order.
    packed: PackedMap,
    unpacked_max: usize,
    /// The last ledger that the hand has passed.
    hand: LedgerId,
}

impl LedgerTable {
    /// Packs no changed ledger while at most `unpacked_max` are unpacked.
    pub(crate) fn new(unpacked_max: usize) -> Self {
        Self { unpacked: BTreeMap::new(), packed: PackedMap::default(), unpacked_max, hand: LedgerId(0) }
    }

    pub(crate) fn len(&self) -> usize {
        self.unpacked.len() + self.packed.len()
    }

    #[inline]
    pub(crate) fn get(&self, id: LedgerId) -> Option<Cow<'_, Ledger>> {
        match self.unpacked.get(&id) {
            Some(unpacked) => Some(Cow::Borrowed(&unpacked.ledger)),
            None => self.packed.get(&key(id)).map(Ledger::unpack).map(Cow::Owned),
        }
    }

    /// Changes a ledger, creating it if it is unknown.
    #[inline]
    pub(crate) fn update<T>(&mut self, id: LedgerId, change: impl FnOnce(&mut Ledger) -> T) -> T {
        if let Some(unpacked) = self.unpacked.get_mut(&id) {
            unpacked.has_changed = true;
            return change(&mut unpacked.ledger);
        }
        if self.unpacked.len() >= self.unpacked_max {
            (0..HAND_STEPS).for_each(|_| self.advance_hand());
        }
        let mut ledger = self.take_packed(id).unwrap_or_else(|| Ledger::new(false));
        let result = change(&mut ledger);
        self.unpacked.insert(id, Unpacked { ledger, has_changed: true });
        result
    }

    /// Like [`Self::update`], for records that are found at startup. The ledger stays packed.
    pub(crate) fn recover(&mut self, id: LedgerId, change: impl FnOnce(&mut Ledger)) {
        if let Some(unpacked) = self.unpacked.get_mut(&id) {
            return change(&mut unpacked.ledger);
        }
        let mut ledger = self.packed.get(&key(id)).map_or_else(|| Ledger::new(true), Ledger::unpack);
        change(&mut ledger);
        if let Some(bytes) = ledger.pack() {
            return self.packed.insert(&key(id), &bytes);
        }
        self.packed.remove(&key(id));
        self.unpacked.insert(id, Unpacked { ledger, has_changed: false });
    }

    pub(crate) fn remove(&mut self, id: LedgerId) -> Option<Ledger> {
        self.unpacked.remove(&id).map(|unpacked| unpacked.ledger).or_else(|| self.take_packed(id))
    }

    /// All ledgers, in no particular order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (LedgerId, Cow<'_, Ledger>)> {
        let unpacked = self.unpacked.iter().map(|(id, unpacked)| (*id, Cow::Borrowed(&unpacked.ledger)));
        let packed = self.packed.iter_from(&[]).map(|(key, bytes)| (id_of(&key), Cow::Owned(Ledger::unpack(bytes))));
        unpacked.chain(packed)
    }

    /// The ids from `first` on, in order.
    pub(crate) fn ids_from(&self, first: LedgerId) -> impl Iterator<Item = LedgerId> {
        let mut unpacked = self.unpacked.range(first..).map(|(id, _)| *id).peekable();
        let mut packed = self.packed.iter_from(&key(first)).map(|(key, _)| id_of(&key)).peekable();
        std::iter::from_fn(move || {
            let is_lowest = |id: &LedgerId| packed.peek().is_none_or(|other| id < other);
            unpacked.next_if(is_lowest).or_else(|| packed.next())
        })
    }

    /// Ledgers that may have lost entries and are not repaired.
    pub(crate) fn in_limbo(&self) -> impl Iterator<Item = (LedgerId, LimboMark)> {
        self.unpacked.iter().filter_map(|(id, unpacked)| Some((*id, unpacked.ledger.limbo_mark()?))) // I2
    }

    fn take_packed(&mut self, id: LedgerId) -> Option<Ledger> {
        let ledger = Ledger::unpack(self.packed.get(&key(id))?);
        self.packed.remove(&key(id));
        Some(ledger)
    }

    fn advance_hand(&mut self) {
        let ahead = self.unpacked.range((Bound::Excluded(self.hand), Bound::Unbounded));
        let Some((&id, _)) = ahead.chain(&self.unpacked).next() else { return };
        self.hand = id;
        if let Some(unpacked) = self.unpacked.get_mut(&id)
            && !std::mem::take(&mut unpacked.has_changed)
            && let Some(bytes) = unpacked.ledger.pack()
        {
            self.unpacked.remove(&id);
            self.packed.insert(&key(id), &bytes);
        }
    }
}

fn key(id: LedgerId) -> [u8; 8] {
    id.0.to_be_bytes()
}

fn id_of(key: &[u8]) -> LedgerId {
    LedgerId(key.iter().fold(0, |id, byte| id << 8 | u64::from(*byte)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{FileId, Placement};
    use crate::machine::files::FileTable;

    fn add_entry(ledger: &mut Ledger, entry: i64, offset: u64, files: &mut FileTable) {
        ledger.runs.record(EntryId(entry), Placement { file: FileId(300), offset, len: 200 }, files);
    }

    fn files() -> FileTable {
        let mut files = FileTable::default();
        files.add(300, 64 << 20, true);
        files
    }

    #[test]
    fn i1_every_field_survives_packing() {
        let mut ledger = Ledger::new(false);
        let changes: [fn(&mut Ledger); 7] = [
            |_| (),
            |ledger| ledger.untouched = true,
            |ledger| ledger.cached = true,
            |ledger| ledger.lac = EntryId(i64::MAX),
            |ledger| ledger.fence = Some(FileNo::MAX),
            |ledger| ledger.mark = Some((LimboMark { loss: 7, repaired: true }, 9)),
            |ledger| {
                [0, 1, 1 << 40].into_iter().zip(1..).for_each(|(id, n)| add_entry(ledger, id, n << 9, &mut files()))
            },
        ];
        for change in changes {
            change(&mut ledger);
            assert_eq!(Ledger::unpack(&ledger.pack().unwrap()), ledger);
        }
    }

    #[test]
    fn an_idle_ledger_takes_under_30_bytes_and_active_ones_stay_unpacked() {
        let mut table = LedgerTable::new(100);
        let mut files = files();
        let first = 1 << 50;
        let [active, suspect] = [LedgerId(first - 1), LedgerId(first - 2)];
        table.update(suspect, |ledger| ledger.mark = Some((LimboMark { loss: 1, repaired: false }, 300)));
        for number in 0..20_000 {
            table.update(active, |ledger| ledger.lac.0 += 1);
            table.update(LedgerId(first + number), |ledger| add_entry(ledger, 0, number * 3000, &mut files));
            assert!(table.unpacked.contains_key(&active) && table.unpacked.len() <= 200);
        }
        let bytes = table.packed.memory_bytes() / table.packed.len();
        assert!(bytes < 30, "{bytes}");
        assert_eq!(Vec::from_iter(table.in_limbo().map(|(id, _)| id)), [suspect], "I2");
        assert!(table.ids_from(active).eq((active.0..first + 20_000).map(LedgerId)));
        assert_eq!((table.len(), table.iter().count()), (20_002, 20_002));
    }
}
