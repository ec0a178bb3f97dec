//! Record batches as Kafka stores them, with transaction markers and without Meridian's limit on the number of records.

mod legacy;

use bytes::{Buf, BufMut, Bytes};
use entry::kafka::{Batch, Record};
use entry::{EntryError, EntryFormat};
use std::collections::BTreeSet;
use std::ops::Range;

const LENGTH_AT: usize = 8;
const LEADER_EPOCH_AT: usize = 12;
const MAGIC_AT: usize = 16;
const CRC_AT: usize = 17;
const ATTRIBUTES_AT: usize = 21;
const FLAGS_AT: usize = 22;
const LAST_DELTA_AT: usize = 23;
const PRODUCER_AT: usize = 43;
const COUNT_AT: usize = 57;
const HEADER_BYTES: usize = 61;

const TRANSACTIONAL: u8 = 0x10;
const CONTROL: u8 = 0x20;
const DELETE_HORIZON: u8 = 0x40;
/// A record can take seven bytes in a batch, and hundreds once it is decoded.
const RECORDS_MAX: u32 = 1 << 19;

/// A whole batch with a valid checksum.
#[derive(Clone, Debug)]
pub struct RecordBatch {
    bytes: Bytes,
    pub offsets: Range<i64>,
}

impl RecordBatch {
    pub fn parse(bytes: Bytes) -> Result<Self, EntryError> {
        entry::verify_checksum(EntryFormat::Kafka, &bytes)?;
        let start = (&bytes[..]).get_i64();
        let last_delta = (&bytes[LAST_DELTA_AT..]).get_i32();
        let end = start.checked_add(i64::from(last_delta) + 1).filter(|_| start >= 0 && last_delta >= 0);
        Ok(Self { offsets: start..end.ok_or(EntryError::InvalidBatch("its offsets are negative"))?, bytes })
    }

    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    pub fn count(&self) -> u32 {
        (&self.bytes[COUNT_AT..]).get_u32()
    }

    pub fn leader_epoch(&self) -> u32 {
        (&self.bytes[LEADER_EPOCH_AT..]).get_u32()
    }

    /// Whether compaction has removed records, or replaced the base timestamp.
    pub fn is_compacted(&self) -> bool {
        i64::from(self.count()) != self.offsets.end - self.offsets.start || self.bytes[FLAGS_AT] & DELETE_HORIZON != 0
    }

    /// Decompresses it, and calls `visit` with each offset and record.
    pub fn for_each(&self, mut visit: impl FnMut(i64, Record<'_>)) -> Result<(), EntryError> {
        if self.count() > RECORDS_MAX {
            return Err(EntryError::BatchTooLarge { max: RECORDS_MAX as usize, unit: "records" });
        }
        // `Batch::parse` applies the broker's limit to the counts, so it gets them afterwards.
        let mut copy = self.bytes.to_vec();
        copy[LAST_DELTA_AT..][..4].fill(0);
        copy[PRODUCER_AT..COUNT_AT].fill(0xff);
        copy[COUNT_AT..HEADER_BYTES].fill(0);
        let mut batch = Batch::parse(&copy)?;
        batch.count = self.count();
        batch.offsets = (self.offsets.end - self.offsets.start) as u32;
        batch
            .for_each(&batch.decompress()?, |record| visit(self.offsets.start + i64::from(record.offset_delta), record))
    }

    /// Appends a copy that belongs to no producer or transaction, with `offsets` and this leader epoch.
    pub fn append_anonymous(&self, leader_epoch: u32, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&self.bytes);
        let copy = &mut out[start..];
        (&mut copy[..]).put_i64(self.offsets.start);
        (&mut copy[LEADER_EPOCH_AT..]).put_u32(leader_epoch);
        copy[FLAGS_AT] &= !TRANSACTIONAL;
        copy[PRODUCER_AT..COUNT_AT].fill(0xff);
        if copy[ATTRIBUTES_AT..HEADER_BYTES] != self.bytes[ATTRIBUTES_AT..HEADER_BYTES] {
            write_checksum(copy);
        }
    }
}

fn write_checksum(batch: &mut [u8]) {
    let checksum = crc32c::crc32c(&batch[ATTRIBUTES_AT..]);
    (&mut batch[CRC_AT..]).put_u32(checksum);
}

/// Marks the result of a `Builder` as transactional.
pub(crate) fn transactional(batch: Bytes) -> Bytes {
    let mut batch = Vec::from(batch);
    batch[FLAGS_AT] |= TRANSACTIONAL;
    write_checksum(&mut batch);
    batch.into()
}

/// The size of the first batch or message, if it is complete. Kafka cuts the last one at the size limit of a fetch.
fn first_len(records: &[u8]) -> Option<usize> {
    let length = LEADER_EPOCH_AT + records.get(LENGTH_AT..LEADER_EPOCH_AT)?.get_u32() as usize;
    (length <= records.len()).then_some(length)
}

/// The committed batches of a fetch from `next`, which it advances. `aborted` has each transaction's first offset and producer.
/// Messages of the old formats are converted until they have used up `conversion_budget`, in bytes.
pub(crate) fn committed(
    mut records: Bytes,
    mut aborted: Vec<(i64, i64)>,
    next: &mut i64,
    conversion_budget: &mut usize,
) -> Result<Vec<RecordBatch>, EntryError> {
    aborted.sort_unstable_by(|one, other| other.cmp(one));
    let mut batches = Vec::new();
    let mut aborting = BTreeSet::new();
    while let Some(length) = first_len(&records) {
        let batch = match legacy::is_legacy(&records) {
            false => RecordBatch::parse(records.split_to(length))?,
            true if *conversion_budget == 0 => break,
            true => {
                let batch = legacy::take_batch(&mut records)?;
                *conversion_budget = conversion_budget.saturating_sub(batch.bytes.len());
                batch
            }
        };
        let flags = batch.bytes[FLAGS_AT];
        let producer = (&batch.bytes[PRODUCER_AT..]).get_i64();
        let end = batch.offsets.end;
        while let Some((_, producer)) = aborted.pop_if(|(first, _)| *first < end) {
            aborting.insert(producer);
        }
        if flags & CONTROL != 0 {
            aborting.remove(&producer);
        } else if end > *next && batch.count() > 0 && (flags & TRANSACTIONAL == 0 || !aborting.contains(&producer)) {
            batches.push(batch);
        }
        *next = end.max(*next);
    }
    Ok(batches)
}

#[cfg(test)]
mod tests {
    use super::*;
    use entry::kafka::{Builder, ProducerSequence};

    fn batch(offset: i64, producer_id: u64, flags: u8, records: u32) -> Vec<u8> {
        let mut builder = Builder::default();
        (0..records).for_each(|offset_delta| builder.push(&Record { offset_delta, ..Record::default() }));
        let mut batch = builder.finish(Some(ProducerSequence { producer_id, epoch: 0, first: 0, records })).to_vec();
        (&mut batch[..]).put_i64(offset);
        batch[FLAGS_AT] = flags;
        write_checksum(&mut batch);
        batch
    }

    #[test]
    fn markers_aborted_batches_and_a_cut_batch_are_left_out() {
        let log = [(7, 0), (7, CONTROL), (7, 0), (8, 0), (7, 0), (7, CONTROL), (7, 0), (7, CONTROL), (8, 0)];
        let mut records: Vec<u8> = (0..)
            .zip(log)
            .flat_map(|(offset, (producer, flags))| batch(offset, producer, flags | TRANSACTIONAL, 1))
            .collect();
        records.pop();
        let mut next = 0;
        let found = committed(records.into(), vec![(2, 7)], &mut next, &mut 0).unwrap();
        assert_eq!((found.iter().map(|batch| batch.offsets.start).collect::<Vec<_>>(), next), (vec![0, 3, 6], 8));
    }

    #[test]
    fn a_batch_may_have_as_many_records_as_the_broker_takes() {
        let mut offsets = Vec::new();
        RecordBatch::parse(batch(5, 1, 0, 524_288).into()).unwrap().for_each(|offset, _| offsets.push(offset)).unwrap();
        assert!(offsets.into_iter().eq(5..524_293));
        let too_large = RecordBatch::parse(batch(5, 1, 0, 524_289).into()).unwrap().for_each(|_, _| ());
        assert!(matches!(too_large, Err(EntryError::BatchTooLarge { .. })), "{too_large:?}");
        assert!(RecordBatch::parse(batch(i64::MAX, 1, 0, 1).into()).is_err());
    }
}
