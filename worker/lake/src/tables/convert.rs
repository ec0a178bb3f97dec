//! Converts messages to rows.

use crate::tables::columns::{Columns, project, with_id};
use crate::tables::error::{Result, text};
use arrow_array::builder::{
    ArrayBuilder, Int32Builder, Int64Builder, LargeBinaryBuilder, MapBuilder, MapFieldNames, StringBuilder,
    TimestampMicrosecondBuilder,
};
use arrow_array::{ArrayRef, RecordBatch};
use arrow_schema::{DataType, Field, Fields, SchemaRef};
use client::pulsar::{Received, Stored};
use functions::message::{MessageId, Schema};
use functions::records::Decoder;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;

/// A batch is encoded without yielding.
const BATCH_BYTES: usize = 2 << 20;
const SCHEMAS_MAX: usize = 64;
/// The end of the year 9999. Many readers fail on later times.
pub(crate) const TIME_MAX_MS: u64 = 253_402_300_799_999;

pub struct Converter {
    pub(crate) columns: Columns,
    /// With the reason, for a schema that cannot be used.
    by_schema: Vec<(Option<Arc<Schema>>, Result<Rows>)>,
    batches: Vec<RecordBatch>,
    bytes: usize,
}

/// The open batch of one schema.
struct Rows {
    decoder: Decoder,
    ids: Vec<i32>,
    metadata: MetadataColumns,
    bytes: usize,
}

impl Converter {
    pub fn new(columns: Columns) -> Self {
        Self { columns, by_schema: Vec::new(), batches: Vec::new(), bytes: 0 }
    }

    /// Adds a message whose schema is resolved, or nothing after an error.
    pub fn push(&mut self, received: &Received) -> Result<()> {
        self.push_value(received, received.message.value.as_deref())
    }

    pub(crate) fn push_value(&mut self, received: &Received, value: Option<&[u8]>) -> Result<()> {
        if let Some(defect) = received.ticket.defect() {
            return Err(format!("the entry cannot be read: {defect}"));
        }
        let stored = stored(received)?;
        let index = self.index_of(&received.message.schema)?;
        let rows = self.by_schema[index].1.as_mut().map_err(|reason| reason.clone())?;
        if rows.bytes >= BATCH_BYTES {
            self.batches.push(rows.finish()?);
        }
        let before = rows.decoder.bytes();
        rows.decoder.append(value)?;
        // Columns that the schema lacks take memory too.
        let bytes =
            (rows.decoder.bytes() - before + rows.metadata.push(received, stored)).max(8 * self.columns.count());
        rows.bytes += bytes;
        self.bytes += bytes;
        Ok(())
    }

    pub(crate) fn has_schema(&self, schema: &Arc<Schema>) -> bool {
        self.by_schema.iter().any(|(known, _)| known.as_ref().is_some_and(|known| Arc::ptr_eq(known, schema)))
    }

    /// Makes this the only schema, and the fields of its decoder the only columns.
    pub(crate) fn replace_schema(&mut self, schema: &Arc<Schema>, decoder: Decoder) -> Result<()> {
        self.close_batches()?;
        let rows =
            Rows { ids: self.columns.replace(decoder.fields())?, decoder, metadata: MetadataColumns::new(), bytes: 0 };
        self.by_schema = vec![(Some(Arc::clone(schema)), Ok(rows))];
        self.bytes += self.empty_batch_bytes();
        Ok(())
    }

    fn empty_batch_bytes(&self) -> usize {
        (64 << 10) + 256 * self.columns.count()
    }

    fn index_of(&mut self, schema: &Option<Arc<Schema>>) -> Result<usize> {
        let address = schema.as_ref().map(Arc::as_ptr);
        if let Some(index) = self.by_schema.iter().position(|(known, _)| known.as_ref().map(Arc::as_ptr) == address) {
            return Ok(index);
        }
        if self.by_schema.len() >= SCHEMAS_MAX {
            self.close_batches()?;
            self.by_schema.clear();
        }
        let rows = Decoder::new(schema.as_deref()).and_then(|decoder| {
            Ok(Rows { ids: self.columns.bind(decoder.fields())?, decoder, metadata: MetadataColumns::new(), bytes: 0 })
        });
        self.bytes += self.empty_batch_bytes();
        self.by_schema.push((schema.clone(), rows));
        Ok(self.by_schema.len() - 1)
    }

    fn close_batches(&mut self) -> Result<()> {
        for rows in self.by_schema.iter_mut().flat_map(|(_, rows)| rows).filter(|rows| rows.bytes > 0) {
            self.batches.push(rows.finish()?);
        }
        Ok(())
    }

    /// About the memory of the rows.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Takes the rows, with any selection of the columns. Only the rows of one schema keep their order.
    pub fn finish(&mut self, schema: &SchemaRef) -> Result<Vec<RecordBatch>> {
        self.take()?.iter().map(|batch| project(batch, schema)).collect()
    }

    /// Each batch has the metadata columns, and then those of its own schema.
    pub(crate) fn take(&mut self) -> Result<Vec<RecordBatch>> {
        self.close_batches()?;
        self.bytes = 0;
        Ok(std::mem::take(&mut self.batches))
    }
}

impl Rows {
    fn finish(&mut self) -> Result<RecordBatch> {
        self.bytes = 0;
        self.metadata.finish(&self.ids, self.decoder.finish()?)
    }
}

/// The rows of an error table.
pub struct ErrorRows {
    pub columns: Columns,
    pub bytes: usize,
    ids: Vec<i32>,
    reasons: StringBuilder,
    values: LargeBinaryBuilder,
    metadata: MetadataColumns,
}

impl ErrorRows {
    pub fn new(mut columns: Columns) -> Result<Self> {
        let fields = vec![Field::new("error", DataType::Utf8, true), Field::new("value", DataType::LargeBinary, true)];
        let ids = columns.bind(&fields.into())?;
        let (reasons, values) = Default::default();
        Ok(Self { columns, bytes: 0, ids, reasons, values, metadata: MetadataColumns::new() })
    }

    pub fn push(&mut self, received: &Received, stored: Stored, reason: &str) {
        let reason = &reason[..reason.floor_char_boundary(1024)];
        let value = received.message.value.as_deref();
        self.reasons.append_value(reason);
        self.values.append_option(value);
        self.bytes += reason.len() + value.map_or(0, <[u8]>::len) + self.metadata.push(received, stored);
    }

    /// Takes the rows, with any selection of the columns.
    pub fn finish(&mut self, schema: &SchemaRef) -> Result<RecordBatch> {
        project(&self.take()?, schema)
    }

    pub(crate) fn take(&mut self) -> Result<RecordBatch> {
        self.bytes = 0;
        self.metadata.finish(&self.ids, vec![Arc::new(self.reasons.finish()), Arc::new(self.values.finish())])
    }
}

struct MetadataColumns {
    partitions: Int32Builder,
    offsets: Int64Builder,
    times: [TimestampMicrosecondBuilder; 3],
    keys: StringBuilder,
    regions: Int32Builder,
    ids: StringBuilder,
    headers: MapBuilder<StringBuilder, StringBuilder>,
}

impl MetadataColumns {
    fn new() -> Self {
        let names = MapFieldNames { entry: "key_value".into(), key: "key".into(), value: "value".into() };
        let headers = MapBuilder::new(Some(names), StringBuilder::new(), StringBuilder::new());
        let times = [(); 3].map(|()| TimestampMicrosecondBuilder::new().with_timezone("+00:00"));
        let (partitions, offsets, keys, regions, ids) = Default::default();
        Self { partitions, offsets, times, keys, regions, ids, headers }
    }

    /// Returns about the bytes that it has added.
    fn push(&mut self, received: &Received, stored: Stored) -> usize {
        let message = &received.message;
        self.partitions.append_value(partition_of(received).cast_signed());
        self.offsets.append_value(stored.offset.cast_signed());
        for (column, ms) in self.times.iter_mut().zip([stored.time_ms, message.publish_time_ms, message.event_time_ms])
        {
            column.append_option((1..=TIME_MAX_MS).contains(&ms).then(|| ms.cast_signed() * 1000));
        }
        self.keys.append_option(message.key.as_ref());
        self.regions.append_value(stored.origin_region().into());
        _ = write!(self.ids, "{}", MessageId { ledger: stored.position.0, entry: stored.position.1, ..message.id });
        self.ids.append_value("");
        let mut bytes = 72 + message.key.as_ref().map_or(0, String::len);
        // Readers refuse a map that has a key twice.
        for (name, value) in message.properties.iter().map(|(name, value)| (name, value)).collect::<BTreeMap<_, _>>() {
            self.headers.keys().append_value(name);
            self.headers.values().append_value(value);
            bytes += 8 + name.len() + value.len();
        }
        self.headers.append(true).expect("each key has a value");
        bytes
    }

    fn finish(&mut self, ids: &[i32], values: Vec<ArrayRef>) -> Result<RecordBatch> {
        let [time, publish_time, event_time] = &mut self.times;
        let builders: [&mut dyn ArrayBuilder; 9] = [
            &mut self.partitions,
            &mut self.offsets,
            time,
            publish_time,
            event_time,
            &mut self.keys,
            &mut self.regions,
            &mut self.ids,
            &mut self.headers,
        ];
        let arrays: Vec<_> = builders.into_iter().map(|builder| builder.finish()).chain(values).collect();
        let names = crate::tables::columns::METADATA.into_iter().zip(1..).chain(ids.iter().map(|id| ("", *id)));
        let fields: Fields = names
            .zip(&arrays)
            .map(|((name, id), array)| with_id(Field::new(name, array.data_type().clone(), true), id))
            .collect();
        RecordBatch::try_new(Arc::new(arrow_schema::Schema::new(fields)), arrays).map_err(text)
    }
}

/// A topic without partitions is its own partition 0, as for Kafka clients.
pub(crate) fn partition_of(received: &Received) -> u32 {
    received.message.id.partition.max(0).cast_unsigned()
}

pub(crate) fn stored(received: &Received) -> Result<Stored> {
    received
        .ticket
        .stored()
        .ok_or_else(|| format!("the node of {} sends no offsets; upgrade it", received.message.topic))
}
