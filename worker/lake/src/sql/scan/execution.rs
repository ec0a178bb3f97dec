//! Executes a scan. Each thread takes the next part when it has finished one.

use crate::sql::latest::Changes;
use crate::sql::log::{LogRange, LogReader};
use crate::sql::topic::Topic;
use crate::tables::{KEY, ParquetFile};
use datafusion::arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use datafusion::arrow::compute::cast;
use datafusion::arrow::datatypes::{DataType, Field, Fields, Schema, SchemaRef};
use datafusion::common::stats::{Precision, Statistics};
use datafusion::config::ConfigOptions;
use datafusion::datasource::source::{DataSource, OpenArgs};
use datafusion::error::Result;
use datafusion::execution::{SendableRecordBatchStream, TaskContext};
use datafusion::physical_expr::EquivalenceProperties;
use datafusion::physical_expr::projection::ProjectionExprs;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use datafusion::physical_plan::{DisplayFormatType, Partitioning};
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

const BATCH_ROWS: usize = 8192;

/// String views are not copied out of a file's dictionary, and short ones hash as numbers. `Changes` needs plain keys.
pub(super) fn query_type(field: &Field) -> DataType {
    match field.data_type() {
        DataType::Utf8 if field.name() != KEY => DataType::Utf8View,
        other => other.clone(),
    }
}

#[derive(Clone)]
pub(super) enum Part {
    Log(Box<LogRange>),
    RowGroup(Arc<ParquetFile>, usize),
    Rows(RecordBatch),
    /// Rows without columns.
    Count(usize),
}

pub(super) struct Scan {
    pub topic: Arc<Topic>,
    pub output: SchemaRef,
    /// The columns of `output` with their field IDs, and then those that `changes` needs.
    pub input: SchemaRef,
    pub parts: Vec<Part>,
    pub changes: Arc<Changes>,
    /// A hint: the plan applies it.
    pub limit: Option<usize>,
    pub threads: usize,
    pub file_rows: usize,
    pub explanation: Vec<String>,
}

impl Scan {
    async fn read(self: Arc<Self>, part: Part) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        Ok(match part {
            Part::Count(rows) => stream::iter([self.batch(&[], rows)]).boxed(),
            Part::Rows(batch) => stream::iter([self.conform(&batch)]).boxed(),
            Part::RowGroup(file, index) => {
                let fields =
                    self.input.fields().iter().map(|field| Field::clone(field).with_data_type(query_type(field)));
                let schema = Arc::new(Schema::new(fields.collect::<Fields>()));
                let batches = file.read(vec![index], schema).map_err(|error| self.topic.unreadable(error))?;
                Box::pin(batches.map(move |batch| {
                    self.conform(&self.changes.remove_replaced(batch.map_err(|error| self.topic.unreadable(error))?)?)
                }))
            }
            Part::Log(range) => {
                let reader = Box::pin(LogReader::open(*range)).await.map_err(|error| self.topic.unreadable(error))?;
                let steps = stream::try_unfold(Box::new(reader), move |reader| Arc::clone(&self).read_log(reader));
                steps.map_ok(stream::iter).try_flatten().boxed()
            }
        })
    }

    async fn read_log(
        self: Arc<Self>,
        mut reader: Box<LogReader>,
    ) -> Result<Option<(Vec<Result<RecordBatch>>, Box<LogReader>)>> {
        let messages =
            self.limit.filter(|_| self.topic.error_columns.is_none()).unwrap_or(BATCH_ROWS).clamp(1, BATCH_ROWS);
        let batches = reader.next_batches(&self.input, messages).await.map_err(|error| self.topic.unreadable(error))?;
        Ok(batches.map(|batches| (batches.iter().map(|batch| self.conform(batch)).collect(), reader)))
    }

    fn conform(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let columns = batch.columns().iter().zip(self.output.fields());
        let columns = columns.map(|(column, field)| Ok(cast(column, field.data_type())?));
        self.batch(&columns.collect::<Result<Vec<_>>>()?, batch.num_rows())
    }

    fn batch(&self, columns: &[ArrayRef], rows: usize) -> Result<RecordBatch> {
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        Ok(RecordBatch::try_new_with_options(Arc::clone(&self.output), columns.to_vec(), &options)?)
    }
}

pub(super) struct SharedScan(pub Arc<Scan>);

impl fmt::Debug for SharedScan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fmt_as(DisplayFormatType::Default, f)
    }
}

impl DataSource for SharedScan {
    fn open(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        self.open_with_args(OpenArgs::new(partition, context))
    }

    /// The index of the next part.
    fn create_sibling_state(&self, _: &ConfigOptions) -> Option<Arc<dyn Any + Send + Sync>> {
        Some(Arc::new(AtomicUsize::new(0)))
    }

    fn open_with_args(&self, args: OpenArgs) -> Result<SendableRecordBatchStream> {
        let (next, step) = match args.sibling_state.and_then(|state| state.downcast::<AtomicUsize>().ok()) {
            Some(shared) => (shared, 1),
            None => (Arc::new(args.partition.into()), self.output_partitioning().partition_count()),
        };
        let scan = Arc::clone(&self.0);
        let parts = std::iter::from_fn(move || {
            let part = scan.parts.get(next.fetch_add(step, Ordering::Relaxed))?;
            Some(Arc::clone(&scan).read(part.clone()))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            Arc::clone(&self.0.output),
            stream::iter(parts).buffered(1).try_flatten(),
        )))
    }

    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.explanation.join(if format == DisplayFormatType::TreeRender { "\n" } else { ", " }))
    }

    fn output_partitioning(&self) -> Partitioning {
        Partitioning::UnknownPartitioning(self.0.parts.len().clamp(1, self.0.threads))
    }

    fn eq_properties(&self) -> EquivalenceProperties {
        EquivalenceProperties::new(Arc::clone(&self.0.output))
    }

    /// Lets a join keep its smaller input in memory. The log counts as one batch.
    fn partition_statistics(&self, partition: Option<usize>) -> Result<Arc<Statistics>> {
        let rows = partition.map_or(Precision::Inexact(self.0.file_rows + BATCH_ROWS), |_| Precision::Absent);
        Ok(Arc::new(Statistics::new_unknown(&self.0.output).with_num_rows(rows)))
    }

    fn with_fetch(&self, _: Option<usize>) -> Option<Arc<dyn DataSource>> {
        None
    }

    fn fetch(&self) -> Option<usize> {
        None
    }

    fn try_swapping_with_projection(&self, _: &ProjectionExprs) -> Result<Option<Arc<dyn DataSource>>> {
        Ok(None)
    }
}
