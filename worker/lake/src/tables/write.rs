//! Writes data files and position delete files, and describes them for a manifest.

use crate::tables::columns::{METADATA, id_of, project, with_id};
use crate::tables::error::{Result, text};
use crate::tables::file::{DELETED_PATH_ID, DELETED_ROW_ID, DataFile, statistics};
use crate::tables::store::Store;
use arrow_array::{Int64Array, RecordBatch, StringArray};
use arrow_schema::{DataType, Field, Schema, SchemaRef};
use iceberg::spec::{self, DataContentType, DataFileBuilder, DataFileFormat, Datum, Struct};
use parquet::arrow::ArrowWriter;
use parquet::basic::{Compression, ZstdLevel};
use parquet::file::metadata::RowGroupMetaData;
use parquet::file::properties::{EnabledStatistics, WriterProperties};
use std::collections::HashMap;
use std::sync::Arc;

/// Decoded. It bounds the memory of readers, however well the rows compress.
const ROW_GROUP_BYTES: usize = 96 << 20;
const DICTIONARY_BYTES: usize = 256 << 10;
/// Manifests have statistics for the metadata columns and this many others.
const COLUMNS_WITH_STATISTICS: usize = 16;
const BOUND_BYTES_MAX: usize = 64;

pub(crate) struct FileWriter {
    parquet: Box<ArrowWriter<Vec<u8>>>,
    schema: SchemaRef,
    partition: Struct,
    row_group_bytes: usize,
}

impl FileWriter {
    pub(crate) fn new(schema: SchemaRef, partition: Struct) -> Result<Self> {
        let properties = WriterProperties::builder()
            .set_compression(Compression::ZSTD(ZstdLevel::default()))
            .set_dictionary_page_size_limit(DICTIONARY_BYTES)
            .set_statistics_enabled(EnabledStatistics::Chunk)
            .set_statistics_truncate_length(Some(BOUND_BYTES_MAX));
        let parquet = ArrowWriter::try_new(Vec::new(), Arc::clone(&schema), Some(properties.build())).map_err(text)?;
        Ok(Self { parquet: Box::new(parquet), schema, partition, row_group_bytes: 0 })
    }

    pub(crate) async fn write(&mut self, batch: &RecordBatch) -> Result<()> {
        let batch = project(batch, &self.schema)?;
        self.parquet.write(&batch).map_err(text)?;
        self.row_group_bytes += batch.get_array_memory_size();
        if self.row_group_bytes >= ROW_GROUP_BYTES {
            self.row_group_bytes = 0;
            self.parquet.flush().map_err(text)?;
        }
        tokio::task::yield_now().await;
        Ok(())
    }

    pub(crate) async fn finish(self, store: &Store) -> Result<spec::DataFile> {
        self.upload(store).await?.content(DataContentType::Data).build().map_err(text)
    }

    async fn upload(mut self, store: &Store) -> Result<DataFileBuilder> {
        self.parquet.flush().map_err(text)?;
        let mut file = describe(&self.schema, self.parquet.flushed_row_groups());
        let url = store.new_url("data", "parquet");
        let content = self.parquet.into_inner().map_err(text)?;
        file.file_path(url.clone())
            .file_format(DataFileFormat::Parquet)
            .file_size_in_bytes(content.len() as u64)
            .partition(self.partition);
        store.add(&url, content.into()).await?;
        Ok(file)
    }
}

/// `rows` are sorted.
pub(crate) async fn write_deletes(store: &Store, target: &DataFile, rows: &[i64]) -> Result<spec::DataFile> {
    let schema = Arc::new(Schema::new(vec![
        with_id(Field::new("file_path", DataType::Utf8, false), DELETED_PATH_ID),
        with_id(Field::new("pos", DataType::Int64, false), DELETED_ROW_ID),
    ]));
    let mut writer = FileWriter::new(Arc::clone(&schema), target.partition.clone())?;
    for rows in rows.chunks(8192) {
        let paths = Arc::new(StringArray::from_iter_values(std::iter::repeat_n(&target.path, rows.len())));
        let batch = RecordBatch::try_new(Arc::clone(&schema), vec![paths, Arc::new(Int64Array::from(rows.to_vec()))]);
        writer.write(&batch.map_err(text)?).await?;
    }
    // Older readers find the data file by these bounds.
    let mut file = writer.upload(store).await?;
    let path = HashMap::from([(DELETED_PATH_ID, Datum::string(&target.path))]);
    file.content(DataContentType::PositionDeletes).referenced_data_file(Some(target.path.clone()));
    file.lower_bounds(path.clone()).upper_bounds(path).build().map_err(text)
}

fn describe(schema: &Schema, groups: &[RowGroupMetaData]) -> DataFileBuilder {
    let rows = groups.iter().map(|group| group.num_rows().unsigned_abs()).sum();
    let mut values = HashMap::new();
    let mut nulls = HashMap::new();
    let mut lower = HashMap::new();
    let mut upper = HashMap::new();
    for (index, field) in schema.fields().iter().filter(|field| !field.data_type().is_nested()).enumerate() {
        let is_wanted = index < COLUMNS_WITH_STATISTICS || METADATA.contains(&field.name().as_str());
        let Some(id) = id_of(field).filter(|_| is_wanted) else { continue };
        values.insert(id, rows);
        let count: Option<u64> = groups.iter().map(|group| statistics(group, id)?.null_count_opt()).sum();
        nulls.extend(count.map(|count| (id, count)));
        if let Some((least, greatest)) = bounds(groups, id, field.data_type()) {
            lower.insert(id, least);
            upper.insert(id, greatest);
        }
    }
    let mut file = DataFileBuilder::default();
    file.record_count(rows).value_counts(values).null_value_counts(nulls).lower_bounds(lower).upper_bounds(upper);
    file
}

/// Only for the types whose bounds Parquet and Iceberg encode and order alike.
fn bounds(groups: &[RowGroupMetaData], id: i32, kind: &DataType) -> Option<(Datum, Datum)> {
    if !(kind.is_integer() || kind.is_temporal() || *kind == DataType::Utf8) {
        return None;
    }
    let kind = iceberg::arrow::arrow_type_to_type(kind).ok()?.as_primitive_type()?.clone();
    let datum = |bytes: Option<&[u8]>| {
        Datum::try_from_bytes(bytes.filter(|bytes| bytes.len() <= BOUND_BYTES_MAX)?, kind.clone()).ok()
    };
    let mut all = Vec::new();
    for group in groups {
        let values = statistics(group, id)?;
        all.push((datum(values.min_bytes_opt())?, datum(values.max_bytes_opt())?));
    }
    all.into_iter().reduce(|a, b| (if b.0 < a.0 { b.0 } else { a.0 }, if b.1 > a.1 { b.1 } else { a.1 }))
}
