//! The index of a segment: the storage time, offsets, transaction and origin of each entry. No I/O.
//!
//! It is a file of its own, which earlier versions neither read nor prune. It has [`MAGIC`], then a row of [`COLUMNS`] zigzag varints
//! for each entry that is not aborted. Each number is the difference from the one in the row before.
//! A compacted batch has a row for each run of consecutive offsets that it has left.

use base::{LedgerId, Position, TxnId};
use bytes::Bytes;
use prost::encoding::{decode_varint, encode_varint};
use serde::{Deserialize, Serialize};

/// Follows the key of the segment.
pub(super) const SUFFIX: &str = ".index";
const MAGIC: &[u8; 8] = b"MRDNIX1\n";
const COLUMNS: usize = 9;

/// An index in the manifest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct IndexInfo {
    pub(super) bytes: usize,
    pub(super) crc32c: u32,
    /// The lowest and the highest storage time.
    pub(super) first_ms: u64,
    pub(super) last_ms: u64,
    /// The offset after the last record.
    pub(super) end_offset: u64,
    pub(super) has_transactions: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) position: Position,
    pub(super) stored_ms: u64,
    pub(super) first_offset: u64,
    pub(super) end_offset: u64,
    pub(super) txn: Option<TxnId>,
    /// The number of the region that it was replicated from, or 0.
    pub(super) origin: u8,
    /// It has another offset in that region.
    pub(super) is_displaced: bool,
}

#[derive(Debug)]
pub(super) struct IndexBuilder {
    info: IndexInfo,
    file: Vec<u8>,
    previous: [u64; COLUMNS],
}

impl Row {
    /// The rows of a batch that has only the messages whose bit is set in `live`; an empty set stands for all.
    pub(super) fn runs(self, live: &[i64]) -> impl Iterator<Item = Self> {
        let mut runs: Vec<Self> = Vec::new();
        let bits = live.iter().flat_map(|word| (0..64).map(move |bit| word >> bit & 1 == 1));
        for (offset, _) in (self.first_offset..self.end_offset).zip(bits).filter(|(_, is_live)| *is_live) {
            match runs.last_mut().filter(|last| last.end_offset == offset) {
                Some(last) => last.end_offset += 1,
                None => runs.push(Self { first_offset: offset, end_offset: offset + 1, ..self }),
            }
        }
        runs.into_iter().chain(live.is_empty().then_some(self))
    }

    fn numbers(self) -> [u64; COLUMNS] {
        let ledger = self.position.ledger.0;
        let entry = self.position.entry.0.cast_unsigned();
        let (coordinator, sequence) = self.txn.map_or((0, 0), |txn| (txn.coordinator.saturating_add(1), txn.sequence));
        [
            ledger,
            entry,
            self.stored_ms,
            self.first_offset,
            self.end_offset,
            coordinator,
            sequence,
            self.origin.into(),
            self.is_displaced.into(),
        ]
    }

    fn of(
        [ledger, entry, stored_ms, first_offset, end_offset, coordinator, sequence, origin, displaced]: [u64; COLUMNS],
    ) -> Self {
        let txn = coordinator.checked_sub(1).map(|coordinator| TxnId { coordinator, sequence });
        Self {
            position: Position::new(LedgerId(ledger), entry.cast_signed()),
            stored_ms,
            first_offset,
            end_offset,
            txn,
            origin: origin as u8,
            is_displaced: displaced != 0,
        }
    }
}

impl IndexBuilder {
    pub(super) fn new() -> Self {
        Self {
            info: IndexInfo { first_ms: u64::MAX, ..IndexInfo::default() },
            file: MAGIC.to_vec(),
            previous: [0; COLUMNS],
        }
    }

    pub(super) fn push(&mut self, row: Row) {
        for (number, previous) in row.numbers().into_iter().zip(&mut self.previous) {
            let delta = number.wrapping_sub(std::mem::replace(previous, number)).cast_signed();
            encode_varint(((delta << 1) ^ (delta >> 63)).cast_unsigned(), &mut self.file);
        }
        self.info.first_ms = self.info.first_ms.min(row.stored_ms);
        self.info.last_ms = self.info.last_ms.max(row.stored_ms);
        self.info.end_offset = row.end_offset;
        self.info.has_transactions |= row.txn.is_some();
    }

    pub(super) fn finish(self) -> (IndexInfo, Bytes) {
        (IndexInfo { bytes: self.file.len(), crc32c: crc32c::crc32c(&self.file), ..self.info }, self.file.into())
    }
}

/// `None` if the file is not the one that `info` describes.
pub(super) fn rows(info: &IndexInfo, file: &[u8]) -> Option<Vec<Row>> {
    let is_intact = file.len() == info.bytes && crc32c::crc32c(file) == info.crc32c;
    let mut rest = file.strip_prefix(MAGIC).filter(|_| is_intact)?;
    let mut numbers = [0u64; COLUMNS];
    let mut rows = Vec::new();
    while !rest.is_empty() {
        for number in &mut numbers {
            let zigzag = decode_varint(&mut rest).ok()?;
            *number = number.wrapping_add((zigzag >> 1) ^ (zigzag & 1).wrapping_neg());
        }
        rows.push(Row::of(numbers));
    }
    Some(rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_round_trip_and_corruption_is_detected() {
        let wanted = [
            [7, 9, 1_000, 0, 5, 1, u64::MAX, 0, 0],
            [8, 0, 1_000, 5, 6, 0, 0, 2, 1],
            [8, 4, 1_002, 9, 11, 3, 1 << 63, 255, 0],
        ]
        .map(Row::of);
        let mut builder = IndexBuilder::new();
        wanted.into_iter().for_each(|row| builder.push(row));
        let (info, file) = builder.finish();
        assert_eq!((info.first_ms, info.last_ms, info.end_offset, info.has_transactions), (1_000, 1_002, 11, true));
        assert_eq!(rows(&info, &file).unwrap(), wanted);
        for at in 0..file.len() {
            let mut changed = file.to_vec();
            changed[at] ^= 1;
            assert_eq!((rows(&info, &changed), rows(&info, &file[..at])), (None, None), "{at}");
        }
    }
}
