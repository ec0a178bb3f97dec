//! Reads a Kafka partition. Batches pass through, unless they have gaps or exceed the target's limits.

use crate::endpoint::TIMEOUT;
use crate::source::{Feed, Pending};
use crate::stamped::Entry;
use client::clock;
use client::exit::Failure;
use entry::EntryError;
use entry::kafka::{Builder, Record};
use kafka_client::{Error, Fetcher, RecordBatch};
use std::ops::Range;
use wire::payload::PULSAR_BATCH_MESSAGES_MAX;

const WAIT_MS: i32 = 500;
/// Larger batches are split. It is above Kafka's default limit, and leaves room for the conversion to Pulsar's format.
const BATCH_BYTES_MAX: usize = 2 << 20;

pub(super) fn failure(error: Error) -> Failure {
    match error {
        Error::Unavailable(reason) => Failure::unreachable(reason),
        Error::Failed(reason) => Failure::refused(reason),
    }
}

pub(super) struct KafkaFeed<'a> {
    pub(super) fetcher: Result<Fetcher<'a>, Error>,
    /// What remains to be read.
    pub(super) offsets: Range<i64>,
}

impl Feed for KafkaFeed<'_> {
    fn next(&mut self) -> Pending<'_, Vec<Entry>> {
        Box::pin(async {
            let mut entries = Vec::new();
            let mut advanced = clock::now();
            while entries.is_empty() && !self.offsets.is_empty() {
                let fetcher = self.fetcher.as_mut().map_err(|error| failure(error.clone()))?;
                let Range { start, end } = self.offsets.clone();
                for fetched in fetcher.next(WAIT_MS, end).await.map_err(failure)? {
                    for batch in fetched.batches.into_iter().filter(|batch| batch.offsets.start < end) {
                        let offset = batch.offsets.start;
                        let parts = split(batch, start)
                            .map_err(|error| Failure::refused(format!("offset {offset}: {error}")))?;
                        entries.extend(parts.into_iter().map(Entry::Kafka));
                    }
                    self.offsets.start = fetched.offsets.end;
                }
                if self.offsets.start > start {
                    advanced = clock::now();
                } else if advanced.elapsed() > TIMEOUT {
                    return Err(Failure::unreachable(format!(
                        "Kafka delivers nothing from offset {start}; check its quotas"
                    )));
                }
            }
            Ok(entries)
        })
    }
}

/// The records from an offset on, in batches without gaps.
fn split(batch: RecordBatch, from: i64) -> Result<Vec<RecordBatch>, EntryError> {
    let fits = batch.count() <= PULSAR_BATCH_MESSAGES_MAX && batch.bytes().len() <= BATCH_BYTES_MAX;
    if fits && batch.offsets.start >= from && !batch.is_compacted() {
        return Ok(vec![batch]);
    }
    let mut parts = Vec::<(Range<i64>, Builder)>::new();
    let mut bytes = 0;
    batch.for_each(|offset, record| {
        let headers = record.headers.iter().flat_map(|(name, value)| [Some(*name), *value]);
        let size: usize =
            headers.chain([record.key, record.value]).map(|field| 16 + field.map_or(0, <[u8]>::len)).sum();
        bytes += size;
        let continues = |(own, _): &(Range<i64>, Builder)| {
            own.end == offset && offset - own.start < PULSAR_BATCH_MESSAGES_MAX.into()
        };
        if offset >= from && (bytes > BATCH_BYTES_MAX || !parts.last().is_some_and(continues)) {
            parts.push((offset..offset, Builder::default()));
            bytes = size;
        }
        if let Some((offsets, builder)) = parts.last_mut() {
            builder.push(&Record { offset_delta: (offset - offsets.start) as u32, ..record });
            offsets.end += 1;
        }
    })?;
    let finish = |(offsets, builder): (Range<i64>, Builder)| {
        let mut part = RecordBatch::parse(builder.finish(None))?;
        part.offsets = offsets;
        Ok(part)
    };
    parts.into_iter().map(finish).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_split_at_gaps_and_limits() {
        let mut builder = Builder::default();
        [0, 1, 2, 5]
            .into_iter()
            .chain(7..10_010)
            .for_each(|offset_delta| builder.push(&Record { offset_delta, ..Record::default() }));
        let parts = split(RecordBatch::parse(builder.finish(None)).unwrap(), 1).unwrap();
        let stored = parts.into_iter().map(|part| Entry::decode(Entry::Kafka(part).encode(0)).unwrap().0);
        let found: Vec<_> = stored.map(|entry| (entry.start().entry.0, entry.messages())).collect();
        assert_eq!(found, [(1, 2), (5, 1), (7, 10_000), (10_007, 3)]);
    }
}
