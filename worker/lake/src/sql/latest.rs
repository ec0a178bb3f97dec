//! The changes to a table of latest values that are still only in the log.

use crate::tables::{Bounds, Effect, KEY, OFFSET, PARTITION, PUBLISH_TIME, REGION, Snapshot, Version, project};
use client::pulsar::Received;
use datafusion::arrow::array::{AsArray, BooleanArray, RecordBatch};
use datafusion::arrow::compute::filter_record_batch;
use datafusion::arrow::datatypes::{Int32Type, Int64Type, Schema, SchemaRef, TimestampMicrosecondType};
use datafusion::error::Result;
use futures_util::TryStreamExt;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Changes {
    /// The latest message of each key, by partition.
    latest: BTreeMap<i32, HashMap<String, Latest>>,
    /// The partitions that have lost all their committed rows.
    truncated: BTreeSet<i32>,
    /// Some of their rows may be replaced already.
    batches: Vec<RecordBatch>,
}

struct Latest {
    offset: u64,
    publish_time_ms: u64,
    version: Version,
}

impl Changes {
    pub(crate) fn record(&mut self, partition: i32, Received { message, ticket }: Received, effect: Effect) {
        match (effect, message.key) {
            (Effect::Replace(version), Some(key)) => {
                let latest = self.latest.entry(partition).or_default();
                let offset = ticket.stored().unwrap_or_default().offset;
                if latest.get(&key).is_none_or(|earlier| version.replaces(earlier.version)) {
                    latest.insert(key, Latest { offset, publish_time_ms: message.publish_time_ms, version });
                }
            }
            (Effect::Truncate, _) => {
                self.latest.remove(&partition);
                self.truncated.insert(partition);
            }
            _ => (),
        }
    }

    /// Takes the rows of recorded messages. Replaced rows are freed once they are the majority.
    pub(crate) fn add_rows(&mut self, batches: Vec<RecordBatch>) -> Result<(), String> {
        self.batches.extend(batches);
        let keys: usize = self.latest.values().map(HashMap::len).sum();
        if self.batches.iter().map(RecordBatch::num_rows).sum::<usize>() > 2 * keys {
            self.batches = self.batches.iter().map(|batch| self.retain_latest(batch)).collect::<Result<_, _>>()?;
            self.batches.retain(|batch| batch.num_rows() > 0);
        }
        Ok(())
    }

    fn retain_latest(&self, batch: &RecordBatch) -> Result<RecordBatch, String> {
        let keys = batch[PARTITION].as_primitive::<Int32Type>().values().iter().zip(batch[KEY].as_string::<i32>());
        let kept = keys.zip(batch[OFFSET].as_primitive::<Int64Type>().values()).map(|((partition, key), offset)| {
            self.find(*partition, key).is_some_and(|latest| latest.offset == offset.cast_unsigned())
        });
        filter_record_batch(batch, &BooleanArray::from(kept.collect::<Vec<_>>())).map_err(|error| error.to_string())
    }

    fn find(&self, partition: i32, key: Option<&str>) -> Option<&Latest> {
        self.latest.get(&partition)?.get(key?)
    }

    /// Drops the messages for which the table has a later value from another region.
    pub(crate) async fn drop_outdated(&mut self, snapshot: &Snapshot) -> Result<(), String> {
        let times = self.latest.values().flat_map(HashMap::values).map(|latest| latest.publish_time_ms);
        let Some(oldest_ms) = times.min() else { return Ok(()) };
        let can_win =
            |bounds: &Bounds| bounds.of(PUBLISH_TIME).is_none_or(|(_, last)| last.unsigned_abs() / 1000 >= oldest_ms);
        let mut fields = snapshot.columns.arrow().fields().to_vec();
        fields.retain(|field| [PARTITION, KEY, PUBLISH_TIME, REGION].contains(&field.name().as_str()));
        let schema = Arc::new(Schema::new(fields));
        let files: Vec<_> = snapshot.files.iter().filter(|file| can_win(&file.bounds)).collect();
        for file in files {
            let file = snapshot.open(file).await?;
            let groups =
                (0..).zip(file.row_groups()).filter_map(|(index, bounds)| can_win(&bounds).then_some(index)).collect();
            let mut batches = file.read(groups, Arc::clone(&schema))?;
            while let Some(batch) = batches.try_next().await? {
                self.drop_outdated_by(&batch);
            }
        }
        Ok(())
    }

    fn drop_outdated_by(&mut self, batch: &RecordBatch) {
        let [partitions, regions] = [PARTITION, REGION].map(|name| batch[name].as_primitive::<Int32Type>());
        let times = batch[PUBLISH_TIME].as_primitive::<TimestampMicrosecondType>();
        for (row, (key, time_us)) in batch[KEY].as_string::<i32>().iter().zip(times).enumerate() {
            let stored = Version::new(time_us.unwrap_or(0).unsigned_abs() / 1000, regions.value(row) as u8);
            if let Some((latest, key)) = self.latest.get_mut(&partitions.value(row)).zip(key)
                && latest.get(key).is_some_and(|message| !message.version.replaces(stored))
                && !self.truncated.contains(&partitions.value(row))
            {
                latest.remove(key);
            }
        }
    }

    pub(crate) fn rows(&self, schema: &SchemaRef) -> Result<Vec<RecordBatch>, String> {
        self.batches.iter().map(|batch| project(&self.retain_latest(batch)?, schema)).collect()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.latest.is_empty() && self.truncated.is_empty()
    }

    /// Unless there are no changes, the last two columns are the partition and the key.
    pub(crate) fn remove_replaced(&self, batch: RecordBatch) -> Result<RecordBatch> {
        let (false, [.., partitions, keys]) = (self.is_empty(), batch.columns()) else { return Ok(batch) };
        let rows = partitions.as_primitive::<Int32Type>().values().iter().zip(keys.as_string::<i32>());
        let kept =
            rows.map(|(partition, key)| !self.truncated.contains(partition) && self.find(*partition, key).is_none());
        Ok(filter_record_batch(&batch, &BooleanArray::from(kept.collect::<Vec<_>>()))?)
    }
}
