//! Plans the scan of a topic: which row groups and which parts of the log can have matching rows.

mod execution;

use crate::sql::latest::Changes;
use crate::sql::log::{LogRange, LogReader};
use crate::sql::pruning::{Ranges, UNBOUNDED};
use crate::sql::semantics::mirrored;
use crate::sql::tags;
use crate::sql::topic::Topic;
use crate::tables::{Bounds, KEY, Mode, PARTITION, Snapshot};
use async_trait::async_trait;
use client::task::lock;
use datafusion::arrow::datatypes::{DataType, Field, Fields, Schema, SchemaRef};
use datafusion::arrow::temporal_conversions::timestamp_us_to_datetime;
use datafusion::catalog::{Session, TableProvider};
use datafusion::common::DFSchema;
use datafusion::datasource::source::DataSourceExec;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType};
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::projection::ProjectionExec;
use execution::{Part, Scan, SharedScan, query_type};
use futures_util::future::try_join_all;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;

const CONCURRENT_FILES: usize = 32;
const EXPLAINED_PARTITIONS_MAX: usize = 8;

pub(crate) struct TopicProvider {
    topic: Arc<Topic>,
    /// With field IDs.
    schema: SchemaRef,
    /// A mirror's log is read before the query is planned, because its events change the columns.
    mirrored: Option<Arc<Changes>>,
}

impl TopicProvider {
    pub(crate) async fn open(topic: Arc<Topic>) -> Result<Self> {
        if topic.snapshot().is_none_or(|snapshot| snapshot.mode != Mode::Mirror) {
            return Ok(Self { schema: Arc::clone(&topic.schema), topic, mirrored: None });
        }
        let partition = topic.partitions[0].clone();
        let mut changes = Changes::default();
        let range = LogRange { topic: Arc::clone(&topic), partition, number: 0, ranges: Ranges::ALL };
        let reader = Box::pin(read_changes(range, &mut changes)).await?;
        // After a gap, neither the columns nor the state are reliable, and the query starts again.
        let may_have_gap = topic.may_have_gap().await?;
        topic.source.is_stale.fetch_or(may_have_gap, SeqCst);
        lock(&topic.possibly_trimmed).clear();
        if let Some(problem) = reader.state.mirror.problem() {
            return Err(topic.unreadable(problem));
        }
        Ok(Self { schema: reader.rows.columns.arrow(), topic, mirrored: Some(Arc::new(changes)) })
    }
}

impl fmt::Debug for TopicProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.topic.name)
    }
}

#[async_trait]
impl TableProvider for TopicProvider {
    fn schema(&self) -> SchemaRef {
        retyped(&self.schema, |field| tags::column_type(field).unwrap_or_else(|| query_type(field)))
    }

    fn table_type(&self) -> TableType {
        TableType::Base
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }

    async fn scan(
        &self,
        session: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        limit: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let topic = &self.topic;
        let mut columns = projection.cloned().unwrap_or_else(|| (0..self.schema.fields().len()).collect());
        let names: Vec<_> = columns.iter().map(|index| self.schema.field(*index).name().as_str()).collect();
        let selected = self.schema.project(&columns)?;
        let mut scan = Scan {
            topic: Arc::clone(topic),
            output: retyped(&selected, query_type),
            input: selected.clone().into(),
            parts: Vec::new(),
            changes: Arc::default(),
            limit: limit.filter(|_| filters.is_empty()),
            threads: session.config().target_partitions(),
            file_rows: 0,
            explanation: vec![format!("topic={}", topic.name), format!("columns=[{}]", names.join(", "))],
        };
        scan.explanation.extend(scan.limit.map(|limit| format!("limit={limit}")));
        // The log comes first, before retention removes what the table commits meanwhile.
        scan.changes = match &self.mirrored {
            Some(changes) => Arc::clone(changes),
            None => Arc::new(Box::pin(add_log(&mut scan, filters)).await?),
        };
        let rows = scan.changes.rows(&scan.input).map_err(|error| topic.unreadable(error))?;
        scan.parts.extend(rows.into_iter().map(Part::Rows));
        if !scan.changes.is_empty() {
            columns.extend([self.schema.index_of(PARTITION)?, self.schema.index_of(KEY)?]);
            scan.input = self.schema.project(&columns)?.into();
        }
        if let Some(snapshot) = topic.snapshot() {
            add_files(&mut scan, snapshot, filters).await?;
        }
        with_source_types(DataSourceExec::from_data_source(SharedScan(Arc::new(scan))), &selected, session)
    }
}

/// Without field IDs, which DataFusion would compare between the inputs of a union.
fn retyped(schema: &Schema, type_of: fn(&Field) -> DataType) -> SchemaRef {
    let fields = schema.fields().iter().map(|field| Field::new(field.name(), type_of(field), true));
    Arc::new(Schema::new(fields.collect::<Fields>()))
}

/// Converts the columns that a mirror stores as strings.
fn with_source_types(
    scan: Arc<dyn ExecutionPlan>,
    stored: &Schema,
    session: &dyn Session,
) -> Result<Arc<dyn ExecutionPlan>> {
    if stored.fields().iter().all(|field| tags::column_type(field).is_none()) {
        return Ok(scan);
    }
    let scanned = DFSchema::try_from(scan.schema())?;
    let mut columns = Vec::new();
    for field in stored.fields() {
        let value = mirrored::column(field, &query_type(field))?;
        columns.push((session.create_physical_expr(value, &scanned)?, field.name().clone()));
    }
    Ok(Arc::new(ProjectionExec::try_new(columns, scan)?))
}

async fn read_changes(range: LogRange, changes: &mut Changes) -> Result<LogReader> {
    let topic = Arc::clone(&range.topic);
    let mut reader = LogReader::open(range).await.map_err(|error| topic.unreadable(error))?;
    reader.read_changes(changes).await.map_err(|error| topic.unreadable(error))?;
    Ok(reader)
}

/// The log of a table of latest values is read at once, and returned as changes.
async fn add_log(scan: &mut Scan, filters: &[Expr]) -> Result<Changes> {
    let topic = &scan.topic;
    let mut explained = Vec::new();
    let mut changes = Changes::default();
    for partition in &topic.partitions {
        let number = partition.partition().unwrap_or(0);
        let Some(ranges) = Ranges::of_partition(filters, number) else { continue };
        let range = LogRange { topic: Arc::clone(topic), partition: partition.clone(), number, ranges };
        if topic.snapshot().is_some_and(|snapshot| snapshot.mode == Mode::Latest) {
            // A message that does not match still replaces a row that does.
            let whole = LogRange { ranges: Ranges::ALL, ..range };
            explained.push(explain(&whole));
            Box::pin(read_changes(whole, &mut changes)).await?;
        } else {
            explained.push(explain(&range));
            scan.parts.push(Part::Log(Box::new(range)));
        }
    }
    if let Some(snapshot) = topic.snapshot() {
        changes.drop_outdated(snapshot).await.map_err(|error| topic.unreadable(error))?;
    }
    scan.explanation.push(format!("log_partitions={}/{}", explained.len(), topic.partitions.len()));
    scan.explanation.extend(explained.into_iter().flatten().take(EXPLAINED_PARTITIONS_MAX));
    Ok(changes)
}

/// `None` if it is read whole.
fn explain(LogRange { number, ranges, .. }: &LogRange) -> Option<String> {
    let bound = |name: &str, range: (i64, i64), format: fn(i64) -> Option<String>| {
        let end = |value| format(value).filter(|_| ![i64::MIN, i64::MAX].contains(&value)).unwrap_or_default();
        (range != UNBOUNDED).then(|| format!("{name} {}..{}", end(range.0), end(range.1)))
    };
    let offsets = bound("offset", ranges.offsets(), |offset| Some(offset.to_string()));
    let times = bound("time", ranges.times(), |micros| Some(format!("{:?}Z", timestamp_us_to_datetime(micros)?)));
    offsets.into_iter().chain(times).reduce(|a, b| format!("{a}, {b}")).map(|bounds| format!("log_{number}=[{bounds}]"))
}

async fn add_files(scan: &mut Scan, snapshot: &Snapshot, filters: &[Expr]) -> Result<()> {
    let can_match = |bounds: &Bounds| Ranges::matching(filters, |name| bounds.of(name)).is_some();
    let enough = scan.limit.filter(|_| scan.changes.is_empty()).unwrap_or(usize::MAX);
    let mut files = Vec::new();
    for file in &snapshot.files {
        if scan.file_rows < enough && can_match(&file.bounds) {
            scan.file_rows += file.rows as usize;
            files.push(file);
        }
    }
    if scan.input.fields().is_empty() {
        // The manifests have the count.
        scan.parts.extend(files.drain(..).map(|file| Part::Count(file.rows as usize)));
    }
    // Small parts come last, so that the threads finish together.
    files.sort_by_key(|file| std::cmp::Reverse(file.rows));
    let parts_before = scan.parts.len();
    let mut row_groups = 0;
    for chunk in files.chunks(CONCURRENT_FILES) {
        let opening: Vec<_> = chunk.iter().map(|file| snapshot.open(file)).collect();
        for file in try_join_all(opening).await.map_err(|error| scan.topic.unreadable(error))? {
            let groups = file.row_groups();
            let file = Arc::new(file);
            let matching = (0..groups.len()).filter(|index| can_match(&groups[*index]));
            scan.parts.extend(matching.map(|index| Part::RowGroup(Arc::clone(&file), index)));
            row_groups += groups.len();
        }
    }
    scan.explanation.push(format!("files={}/{}", files.len(), snapshot.files.len()));
    scan.explanation.push(format!("row_groups={}/{row_groups}", scan.parts.len() - parts_before));
    Ok(())
}
