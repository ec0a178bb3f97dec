//! The changes to a table of latest values that are still only in the log.

use crate::log::{BATCH_BYTES, LogRange, LogReader};
use datafusion::arrow::array::{AsArray, BooleanArray, RecordBatch};
use datafusion::arrow::compute::filter_record_batch;
use datafusion::arrow::datatypes::{Int32Type, SchemaRef};
use datafusion::error::Result;
use messaging::Error;
use std::collections::{BTreeMap, HashMap, HashSet};

#[derive(Default)]
pub(crate) struct Changes {
    /// The keys that are replaced or deleted, by partition.
    keys: BTreeMap<i32, HashSet<String>>,
    pub rows: Vec<RecordBatch>,
}

impl Changes {
    pub(crate) async fn read(&mut self, range: LogRange, schema: &SchemaRef) -> Result<(), Error> {
        let (partition, mut reader, mut latest) =
            (range.number.cast_signed(), LogReader::open(range).await?, HashMap::new());
        while let Some(received) = reader.next_message().await? {
            // An undecodable message changes nothing, and only a conversion can tell.
            if let (Ok(()), Some(key)) = (reader.convert(&received), &received.message.key) {
                latest.insert(key.clone(), received);
            }
            if reader.rows.bytes() > BATCH_BYTES {
                reader.rows.finish(schema)?;
            }
        }
        reader.rows.finish(schema)?;
        for (key, received) in latest {
            reader.convert(&received)?;
            self.keys.entry(partition).or_default().insert(key);
        }
        self.rows.extend(reader.rows.finish(schema)?);
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// Unless there are no changes, the last two columns are the partition and the key.
    pub(crate) fn remove_replaced(&self, batch: RecordBatch) -> Result<RecordBatch> {
        let (false, [.., partitions, keys]) = (self.is_empty(), batch.columns()) else { return Ok(batch) };
        let rows = partitions.as_primitive::<Int32Type>().values().iter().zip(keys.as_string::<i32>());
        let kept = rows
            .map(|(partition, key)| self.keys.get(partition).zip(key).is_none_or(|(keys, key)| !keys.contains(key)));
        Ok(filter_record_batch(&batch, &BooleanArray::from(kept.collect::<Vec<_>>()))?)
    }
}
