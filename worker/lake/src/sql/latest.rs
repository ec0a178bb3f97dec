//! The changes to a table of latest values that are still only in the log.

use crate::sql::log::{BATCH_BYTES, LogRange, LogReader};
use crate::tables::{
    Bounds, Columns, Converter, KEY, PARTITION, PUBLISH_TIME, REGION, Snapshot, Version, is_tombstone,
};
use client::error::ClientError;
use client::pulsar::Received;
use datafusion::arrow::array::{AsArray, BooleanArray, RecordBatch};
use datafusion::arrow::compute::filter_record_batch;
use datafusion::arrow::datatypes::{Int32Type, Schema, SchemaRef, TimestampMicrosecondType};
use datafusion::error::Result;
use futures_util::TryStreamExt;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The latest message of each key, by partition.
#[derive(Default)]
pub(crate) struct Changes(BTreeMap<i32, HashMap<String, Received>>);

fn version(received: &Received) -> Version {
    Version::new(received.message.publish_time_ms, received.ticket.stored().unwrap_or_default().origin_region())
}

impl Changes {
    pub(crate) async fn read(&mut self, range: LogRange) -> Result<(), ClientError> {
        let (partition, mut reader) = (range.number.cast_signed(), LogReader::open(range).await?);
        while let Some(received) = reader.next_message().await? {
            // An undecodable message changes nothing, and only a conversion can tell.
            if let (Ok(()), Some(key)) = (reader.convert(&received), &received.message.key) {
                let latest = self.0.entry(partition).or_default();
                if latest.get(key).is_none_or(|earlier| version(&received).replaces(version(earlier))) {
                    latest.insert(key.clone(), received);
                }
            }
            if reader.rows.bytes() > BATCH_BYTES {
                reader.rows.finish(&Schema::empty().into())?;
            }
        }
        Ok(())
    }

    /// Drops the messages for which the table has a later value from another region.
    pub(crate) async fn drop_outdated(&mut self, snapshot: &Snapshot) -> Result<(), String> {
        let times = self.0.values().flat_map(HashMap::values).map(|received| received.message.publish_time_ms);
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
            if let Some((latest, key)) = self.0.get_mut(&partitions.value(row)).zip(key)
                && latest.get(key).is_some_and(|received| !version(received).replaces(stored))
            {
                latest.remove(key);
            }
        }
    }

    pub(crate) fn rows(&self, columns: &Columns, schema: &SchemaRef) -> Result<Vec<RecordBatch>, String> {
        let mut rows = Converter::new(columns.clone());
        for received in self.0.values().flat_map(HashMap::values).filter(|received| !is_tombstone(received)) {
            rows.push(received)?;
        }
        rows.finish(schema)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Unless there are no changes, the last two columns are the partition and the key.
    pub(crate) fn remove_replaced(&self, batch: RecordBatch) -> Result<RecordBatch> {
        let (false, [.., partitions, keys]) = (self.is_empty(), batch.columns()) else { return Ok(batch) };
        let rows = partitions.as_primitive::<Int32Type>().values().iter().zip(keys.as_string::<i32>());
        let kept = rows.map(|(partition, key)| {
            self.0.get(partition).zip(key).is_none_or(|(latest, key)| !latest.contains_key(key))
        });
        Ok(filter_record_batch(&batch, &BooleanArray::from(kept.collect::<Vec<_>>()))?)
    }
}
