//! The topics that the caller may consume, or their columns. It fetches the schemas only of topics that pass the filters.

use crate::sql::error::external;
use crate::sql::source::Source;
use crate::sql::topic::Topic;
use crate::sql::types::Type;
use async_trait::async_trait;
use base::{NamespaceName, TopicName};
use datafusion::arrow::array::{ArrayRef, AsArray, Int64Array, RecordBatch, StringArray, UInt64Array};
use datafusion::arrow::compute::take_arrays;
use datafusion::arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use datafusion::catalog::{Session, TableProvider};
use datafusion::datasource::memory::MemorySourceConfig;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, TableProviderFilterPushDown, TableType, lit};
use datafusion::physical_plan::ExecutionPlan;
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use tokio::sync::OnceCell;

const FIELDS: [(&str, DataType); 8] = [
    ("table_catalog", DataType::Utf8),
    ("table_schema", DataType::Utf8),
    ("table_name", DataType::Utf8),
    ("schema_oid", DataType::Int64),
    ("oid", DataType::Int64),
    ("column_name", DataType::Utf8),
    ("ordinal_position", DataType::Int64),
    ("type_oid", DataType::Int64),
];
/// This many of [`FIELDS`] describe the topic.
const TOPIC_FIELDS: usize = 5;
const CONCURRENT_TOPICS: usize = 16;

fn schema(fields: usize) -> SchemaRef {
    Arc::new(Schema::new(&FIELDS.map(|(name, kind)| Arc::new(Field::new(name, kind, false)))[..fields]))
}

#[derive(Debug)]
pub(super) struct Topics {
    pub source: Arc<Source>,
    pub namespace: NamespaceName,
    pub has_one_tenant: bool,
    pub names: OnceCell<Vec<TopicName>>,
}

impl Topics {
    fn batch(&self, names: &[TopicName]) -> Result<RecordBatch> {
        let texts =
            |part: fn(&TopicName) -> &str| Arc::new(StringArray::from_iter_values(names.iter().map(part))) as ArrayRef;
        // An OID is a hash, so that it is the same in the next query. It is odd in the current namespace.
        let oids = |key: fn(&TopicName) -> String| {
            let mut taken = BTreeMap::new();
            Arc::new(Int64Array::from_iter_values(names.iter().map(|name| {
                let key = key(name);
                let mut hash = (1 << 16) | (BuildHasherDefault::<DefaultHasher>::new().hash_one(&key) >> 35);
                while *taken.entry(hash).or_insert_with(|| key.clone()) != key {
                    hash += 1;
                }
                2 * hash.cast_signed() + i64::from(*name.namespace() == self.namespace)
            }))) as ArrayRef
        };
        let columns = vec![
            texts(|name| name.tenant().as_str()),
            texts(|name| name.namespace().local()),
            texts(TopicName::local),
            oids(|name| name.namespace().to_string()),
            oids(TopicName::to_string),
        ];
        Ok(RecordBatch::try_new(schema(TOPIC_FIELDS), columns)?)
    }

    /// A topic that cannot be queried has no columns, so that it does not hide the others.
    async fn schema_of(&self, name: &TopicName) -> Option<SchemaRef> {
        let authorized = Topic::authorize(&self.source, name.clone()).await.ok()?;
        Some(Topic::open(&self.source, authorized).await.ok()?.schema)
    }

    async fn columns(&self, names: &[TopicName], session: &dyn Session, filters: &[Expr]) -> Result<RecordBatch> {
        let topics = self.batch(names)?;
        let known = topics.schema();
        let filters = filters
            .iter()
            .filter(|filter| filter.column_refs().iter().all(|column| known.index_of(&column.name).is_ok()));
        let filter = filters.cloned().fold(lit(true), Expr::and);
        let passes =
            session.create_physical_expr(filter, &known.try_into()?)?.evaluate(&topics)?.into_array(names.len())?;
        let wanted: Vec<_> = (0..names.len()).filter(|row| passes.as_boolean().value(*row)).collect();
        let (mut rows, mut labels, mut positions, mut types) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for chunk in wanted.chunks(CONCURRENT_TOPICS) {
            let schemas = join_all(chunk.iter().map(|row| self.schema_of(&names[*row]))).await;
            for (row, schema) in chunk.iter().zip(schemas) {
                for (position, field) in (1i64..).zip(schema.iter().flat_map(|schema| schema.fields())) {
                    rows.push(*row as u64);
                    labels.push(field.name().clone());
                    positions.push(position);
                    types.push(Type::of(field.data_type()) as i64);
                }
            }
        }
        let mut columns = take_arrays(topics.columns(), &UInt64Array::from(rows), None)?;
        columns.push(Arc::new(StringArray::from(labels)));
        columns.extend([positions, types].map(|numbers| Arc::new(Int64Array::from(numbers)) as ArrayRef));
        Ok(RecordBatch::try_new(schema(FIELDS.len()), columns)?)
    }
}

#[derive(Debug)]
pub(super) struct Listing {
    pub topics: Arc<Topics>,
    pub has_columns: bool,
}

#[async_trait]
impl TableProvider for Listing {
    fn schema(&self) -> SchemaRef {
        schema(if self.has_columns { FIELDS.len() } else { TOPIC_FIELDS })
    }

    fn table_type(&self) -> TableType {
        TableType::View
    }

    fn supports_filters_pushdown(&self, filters: &[&Expr]) -> Result<Vec<TableProviderFilterPushDown>> {
        Ok(vec![TableProviderFilterPushDown::Inexact; filters.len()])
    }

    async fn scan(
        &self,
        session: &dyn Session,
        projection: Option<&Vec<usize>>,
        filters: &[Expr],
        _: Option<usize>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let topics = &self.topics;
        let tenant = topics.has_one_tenant.then(|| topics.namespace.tenant());
        let names = topics.names.get_or_try_init(|| topics.source.directory.list(tenant)).await.map_err(external)?;
        let batch =
            if self.has_columns { topics.columns(names, session, filters).await? } else { topics.batch(names)? };
        Ok(MemorySourceConfig::try_new_exec(&[vec![batch]], self.schema(), projection.cloned())?)
    }
}
