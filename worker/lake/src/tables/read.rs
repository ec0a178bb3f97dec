//! Reads a Parquet file in the table's current schema, without its deleted rows.

use crate::tables::columns::{id_of, project, with_id};
use crate::tables::error::{Result, text};
use crate::tables::file::{Bounds, DELETED_ROW_ID, DataFile};
use crate::tables::store::{PARALLEL_REQUESTS, Store};
use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use arrow_array::{BooleanArray, RecordBatch};
use arrow_schema::{DataType, Field, Schema, SchemaRef};
use arrow_select::filter::filter_record_batch;
use bytes::Bytes;
use futures_util::future::{BoxFuture, try_join_all};
use futures_util::stream::BoxStream;
use futures_util::{FutureExt, StreamExt, TryStreamExt};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::async_reader::AsyncFileReader;
use parquet::arrow::{ParquetRecordBatchStreamBuilder, ProjectionMask};
use parquet::errors::{ParquetError, Result as ParquetResult};
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

const BATCH_ROWS: usize = 8192;
/// The first request reads this much: usually the footer, and all of a small file.
const TAIL_BYTES: u64 = 64 << 10;
/// Columns that are at most this far apart are read with one request.
const GAP_BYTES_MAX: u64 = 64 << 10;

#[derive(Clone)]
pub struct ParquetFile {
    source: Source,
    metadata: ArrowReaderMetadata,
    /// Row numbers, sorted.
    pub(crate) deleted: Arc<[i64]>,
}

impl ParquetFile {
    pub(crate) async fn open(store: &Store, file: &DataFile) -> Result<Self> {
        let deleted = deleted_rows(store, file).await?.into();
        Ok(Self { deleted, ..Self::open_whole(store, file).await? })
    }

    async fn open_whole(store: &Store, file: &DataFile) -> Result<Self> {
        let mut source =
            Source { store: store.clone(), path: file.path.clone(), bytes: file.bytes, tail: Bytes::new() };
        source.tail = source.fetch(file.bytes.saturating_sub(TAIL_BYTES)..file.bytes).await.map_err(text)?;
        let metadata = ArrowReaderMetadata::load_async(&mut source, ArrowReaderOptions::new()).await;
        let metadata = metadata.map_err(|error| format!("cannot read {}: {error}", file.path))?;
        if metadata.schema().fields().iter().any(|field| id_of(field).is_none()) {
            return Err(format!("another program has added {} without field IDs; rewrite it", file.path));
        }
        Ok(Self { source, metadata, deleted: Arc::default() })
    }

    pub fn row_groups(&self) -> Vec<Bounds> {
        self.metadata.metadata().row_groups().iter().map(Bounds::of_row_group).collect()
    }

    pub(crate) fn read_all(&self, schema: SchemaRef) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        self.read((0..self.metadata.metadata().num_row_groups()).collect(), schema)
    }

    /// Makes the reader decode the columns that are string views in `schema` as such.
    fn metadata_for(&self, schema: &Schema) -> Result<ArrowReaderMetadata> {
        let views = schema.fields().iter().filter(|field| *field.data_type() == DataType::Utf8View);
        let views: BTreeSet<_> = views.map(|field| id_of(field)).collect();
        if views.is_empty() {
            return Ok(self.metadata.clone());
        }
        let fields = self.metadata.schema().fields().iter().map(|field| match field.data_type() {
            DataType::Utf8 if views.contains(&id_of(field)) => Field::clone(field).with_data_type(DataType::Utf8View),
            _ => Field::clone(field),
        });
        let options = ArrowReaderOptions::new().with_schema(Schema::new(fields.collect::<Vec<_>>()).into());
        ArrowReaderMetadata::try_new(Arc::clone(self.metadata.metadata()), options).map_err(text)
    }

    /// `schema` is any selection of the table's columns, in which strings may be views.
    pub fn read(&self, row_groups: Vec<usize>, schema: SchemaRef) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let wanted: BTreeSet<_> = schema.fields().iter().map(|field| id_of(field)).collect();
        let fields = self.metadata.schema().fields();
        let roots = (0..fields.len()).filter(|index| wanted.contains(&id_of(&fields[*index])));
        let mut ranges = Vec::new();
        let mut end = 0i64;
        for group in self.metadata.metadata().row_groups() {
            let start = end;
            end = end.saturating_add(group.num_rows());
            ranges.push(start..end);
        }
        let mut numbers = row_groups.clone().into_iter().filter_map(move |group| ranges.get(group).cloned()).flatten();
        let stream =
            ParquetRecordBatchStreamBuilder::new_with_metadata(self.source.clone(), self.metadata_for(&schema)?)
                .with_projection(ProjectionMask::roots(self.metadata.parquet_schema(), roots))
                .with_row_groups(row_groups)
                .with_batch_size(BATCH_ROWS)
                .build();
        let deleted = Arc::clone(&self.deleted);
        let path = self.source.path.clone();
        let batches = stream.map_err(text)?.map(move |batch| {
            let mut batch = batch.map_err(|error| format!("cannot read {path}: {error}"))?;
            if !deleted.is_empty() {
                let live: Vec<_> =
                    numbers.by_ref().take(batch.num_rows()).map(|row| deleted.binary_search(&row).is_err()).collect();
                batch = filter_record_batch(&batch, &BooleanArray::from(live)).map_err(text)?;
            }
            project(&batch, &schema)
        });
        Ok(batches.boxed())
    }
}

/// Sorted.
pub(crate) async fn deleted_rows(store: &Store, file: &DataFile) -> Result<Vec<i64>> {
    let mut rows = Vec::new();
    for deletes in &file.deletes {
        let schema = Schema::new(vec![with_id(Field::new("pos", DataType::Int64, false), DELETED_ROW_ID)]);
        let mut batches = ParquetFile::open_whole(store, deletes).await?.read_all(schema.into())?;
        while let Some(batch) = batches.try_next().await? {
            rows.extend_from_slice(batch.column(0).as_primitive::<Int64Type>().values());
        }
    }
    rows.sort();
    Ok(rows)
}

#[derive(Clone)]
struct Source {
    store: Store,
    path: String,
    bytes: u64,
    tail: Bytes,
}

impl Source {
    async fn fetch(&self, range: Range<u64>) -> ParquetResult<Bytes> {
        let damaged = || ParquetError::General(format!("{} is truncated or damaged", self.path));
        let length =
            range.end.checked_sub(range.start).filter(|_| range.end <= self.bytes).ok_or_else(damaged)? as usize;
        if let Some(start) = range.start.checked_sub(self.bytes - self.tail.len() as u64) {
            return Ok(self.tail.slice(start as usize..start as usize + length));
        }
        let bytes = self.store.read(&self.path, Some(range)).await.map_err(ParquetError::General)?;
        if bytes.len() == length { Ok(bytes) } else { Err(damaged()) }
    }

    async fn fetch_adjacent(&self, ranges: &[Range<u64>]) -> ParquetResult<Vec<Bytes>> {
        let start = ranges[0].start;
        let all = self.fetch(start..ranges[ranges.len() - 1].end).await?;
        Ok(ranges.iter().map(|range| all.slice((range.start - start) as usize..(range.end - start) as usize)).collect())
    }
}

impl AsyncFileReader for Source {
    fn get_bytes(&mut self, range: Range<u64>) -> BoxFuture<'_, ParquetResult<Bytes>> {
        self.fetch(range).boxed()
    }

    fn get_byte_ranges(&mut self, ranges: Vec<Range<u64>>) -> BoxFuture<'_, ParquetResult<Vec<Bytes>>> {
        Box::pin(async move {
            let runs: Vec<_> =
                ranges.chunk_by(|a, b| b.start.checked_sub(a.end).is_some_and(|gap| gap <= GAP_BYTES_MAX)).collect();
            let mut parts = Vec::new();
            for runs in runs.chunks(PARALLEL_REQUESTS) {
                parts.extend(try_join_all(runs.iter().map(|run| self.fetch_adjacent(run))).await?.concat());
            }
            Ok(parts)
        })
    }

    fn get_metadata<'a>(
        &'a mut self,
        _: Option<&'a ArrowReaderOptions>,
    ) -> BoxFuture<'a, ParquetResult<Arc<ParquetMetaData>>> {
        let bytes = self.bytes;
        Box::pin(async move { ParquetMetaDataReader::new().load_and_finish(self, bytes).await.map(Arc::new) })
    }
}
