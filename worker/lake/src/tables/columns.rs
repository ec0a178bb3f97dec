//! The columns of a table, and how they follow the schemas of its messages.
//!
//! Columns are only added or widened. A field that does not fit the column of its name gets the column `NAME_2`, and so on.
//! Only a mirror drops and replaces columns.

use crate::tables::error::{Result, text};
use crate::tables::times;
use arrow_array::{RecordBatch, RecordBatchOptions, new_null_array};
use arrow_schema::{DataType, Field, Fields, SchemaRef};
use functions::changes::SOURCE_TYPE;
use iceberg::arrow::{arrow_type_to_type, schema_to_arrow_schema};
use iceberg::spec::{
    ListType, MapType, NestedField, NestedFieldRef, PrimitiveType, Schema, StructType, TableMetadata, Type,
};
use parquet::arrow::PARQUET_FIELD_ID_META_KEY;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub const PARTITION: &str = "__partition";
pub const OFFSET: &str = "__offset";
/// When the broker stored the message.
pub const TIME: &str = "__time";
pub const PUBLISH_TIME: &str = "__publish_time";
pub const EVENT_TIME: &str = "__event_time";
pub const KEY: &str = "__key";
/// The number of the region in which the message was published.
pub const REGION: &str = "__region";
/// Their field IDs are 1, 2 and so on, in every table.
pub(crate) const METADATA: [&str; 9] =
    [PARTITION, OFFSET, TIME, PUBLISH_TIME, EVENT_TIME, KEY, REGION, "__message_id", "__headers"];
/// The name of the partition field.
pub(crate) const PERIOD: &str = "__period";
/// Precedes the field's name in the comment of a column with a numbered name.
const FIELD_COMMENT: &str = "Values of the field ";
/// Starts the first line in the comment of a mirror's column whose strings stand for another type.
const TYPE_COMMENT: &str = "PostgreSQL type ";

/// With nested ones.
const COLUMNS_MAX: i32 = 2000;
const DEPTH_MAX: usize = 20;
const WARNINGS_MAX: usize = 10;

#[derive(Clone, Debug)]
pub struct Columns {
    fields: Vec<NestedFieldRef>,
    arrow: SchemaRef,
    /// The schema of the files, in which `text_times` are strings.
    stored: SchemaRef,
    /// The IDs of times of day. The native ones are from earlier versions, or from other programs.
    text_times: BTreeSet<i32>,
    native_times: BTreeSet<i32>,
    last_id: i32,
    /// Whether numbers also fit a double or string column. A query without a table shows no column `NAME_2` for them.
    pub converts_numbers: bool,
}

impl Default for Columns {
    fn default() -> Self {
        Self::new()
    }
}

impl Columns {
    /// Only the metadata columns.
    pub fn new() -> Self {
        use PrimitiveType::{Int, Long, String, Timestamptz};
        let headers = Type::Map(MapType::optional(10, String.into(), 11, String.into()));
        let types = [Int, Long, Timestamptz, Timestamptz, Timestamptz, String, Int, String]
            .map(Type::from)
            .into_iter()
            .chain([headers]);
        let fields = METADATA
            .into_iter()
            .zip(types)
            .map(|(name, kind)| NestedField::optional(metadata_id(name), name, kind).into());
        Self::from_fields(fields.collect(), 11, BTreeSet::new()).expect("the metadata columns are valid")
    }

    pub(crate) fn of(metadata: &TableMetadata) -> Result<Self> {
        let schema = metadata.current_schema();
        if let Some(name) = METADATA.iter().find(|name| schema.field_id_by_name(name) != Some(metadata_id(name))) {
            return Err(format!(
                "another program has dropped or renamed the column {name}; restore the table's schema"
            ));
        }
        let listed = metadata.properties().get(times::PROPERTY).map_or("", String::as_str);
        let text_times = listed.split(',').filter_map(|id| id.parse().ok()).collect();
        let fields = times::retype(schema.as_struct().fields(), &text_times, &PrimitiveType::Time);
        Self::from_fields(fields, metadata.last_column_id(), times::ids_of(schema, &PrimitiveType::Time))
    }

    fn from_fields(fields: Vec<NestedFieldRef>, last_id: i32, native_times: BTreeSet<i32>) -> Result<Self> {
        let schema = Schema::builder().with_fields(fields.clone()).build().map_err(text)?;
        let text_times = &times::ids_of(&schema, &PrimitiveType::Time) - &native_times;
        Ok(Self {
            arrow: Arc::new(schema_to_arrow_schema(&schema).map_err(text)?),
            stored: Arc::new(schema_to_arrow_schema(&stored_schema(&fields, &text_times)?).map_err(text)?),
            fields,
            text_times,
            native_times,
            last_id,
            converts_numbers: false,
        })
    }

    pub fn arrow(&self) -> SchemaRef {
        Arc::clone(&self.arrow)
    }

    pub(crate) fn iceberg(&self) -> Result<Schema> {
        stored_schema(&self.fields, &self.text_times)
    }

    pub(crate) fn stored(&self) -> SchemaRef {
        Arc::clone(&self.stored)
    }

    /// The table property that goes with [`Self::iceberg`].
    pub(crate) fn property(&self) -> (String, String) {
        (times::PROPERTY.to_owned(), self.text_times.iter().map(i32::to_string).collect::<Vec<_>>().join(","))
    }

    /// What the users of other engines must know.
    pub fn warnings(&self) -> Vec<String> {
        let Ok(schema) = self.iceberg() else { return Vec::new() };
        let mut seen = BTreeSet::new();
        let mut warnings = Vec::new();
        for (id, name) in BTreeMap::from_iter(schema.field_id_to_name_map()) {
            let problem = if !seen.insert(name.to_lowercase()) {
                "differs from another only in letter case, which Spark and DuckDB ignore; rename the field"
            } else if self.native_times.contains(id) {
                "has the type time, so Spark cannot read this table; a new table stores it as a string"
            } else if self.text_times.contains(id) {
                "is stored as a string, because Spark cannot read a table with the type time"
            } else {
                continue;
            };
            warnings.push(format!("column {name:.100} {problem}"));
        }
        warnings.truncate(WARNINGS_MAX);
        warnings
    }

    /// With nested ones.
    pub(crate) fn count(&self) -> usize {
        self.last_id.unsigned_abs() as usize
    }

    /// Adds what the messages of this schema need.
    pub fn add(&mut self, schema: Option<&functions::message::Schema>) -> Result<()> {
        self.bind(functions::records::Decoder::new(schema)?.fields()).map(drop)
    }

    /// Makes the columns equal to the fields, and returns their IDs. A column that cannot be widened is replaced by an empty one.
    pub(crate) fn replace(&mut self, fields: &Fields) -> Result<Vec<i32>> {
        let types: BTreeMap<_, _> = fields.iter().map(|field| (field.name().as_str(), field.data_type())).collect();
        let mut kept = self.fields.clone();
        kept.retain(|column| {
            metadata_id(&column.name) > 0
                || types.get(field_name(column)).is_some_and(|kind| keeps_values(&column.field_type, kind))
        });
        let mut next = Self::from_fields(kept, self.last_id, BTreeSet::new())?;
        let ids = next.bind(fields)?;
        next.fields.sort_by_cached_key(|column| ids.iter().position(|id| *id == column.id).unwrap_or(usize::MAX));
        for (column, field) in next.fields.iter_mut().zip(fields) {
            let kind =
                field.metadata().get(SOURCE_TYPE).map(|kind| format!("{TYPE_COMMENT}{}", kind.replace('\n', " ")));
            let origin = (field_name(column) != column.name).then(|| format!("{FIELD_COMMENT}{}", field_name(column)));
            Arc::make_mut(column).doc =
                kind.into_iter().chain(origin).reduce(|kind, origin| format!("{kind}\n{origin}"));
        }
        *self = Self::from_fields(next.fields, next.last_id, BTreeSet::new())?;
        Ok(ids)
    }

    /// Finds or adds a column for each field, and returns their IDs. After an error, nothing has changed.
    pub(crate) fn bind(&mut self, fields: &Fields) -> Result<Vec<i32>> {
        let mut columns = self.fields.clone();
        let mut bound = Vec::new();
        let mut ids = Ids { last: self.last_id, converts_numbers: self.converts_numbers };
        // Most query engines ignore letter case.
        let by_name: BTreeMap<_, _> = columns.iter().map(|column| column.name.to_lowercase()).zip(0..).collect();
        let own: BTreeSet<_> = fields.iter().map(|field| field.name().to_lowercase()).collect();
        let mut taken: BTreeSet<_> = METADATA.into_iter().chain([PERIOD]).map(str::to_owned).collect();
        // Exact names go first, so that `id` and `ID` keep their columns in any order.
        let mut unbound: BTreeMap<_, _> = fields.iter().map(|field| (field.name().as_str(), field)).collect();
        let mut exact = BTreeMap::new();
        for column in columns.iter_mut().filter(|column| metadata_id(&column.name) == 0) {
            if let Some(&field) = unbound.get(field_name(column))
                && ids.fit(column, field)
            {
                unbound.remove(field.name().as_str());
                taken.insert(column.name.to_lowercase());
                exact.insert(field.name(), column.id);
            }
        }
        let mut numbers = BTreeMap::new();
        for field in fields {
            if let Some(id) = exact.get(field.name()) {
                bound.push(*id);
                continue;
            }
            let number = numbers.entry(field.name().to_lowercase()).or_insert(0);
            let index = loop {
                *number += 1;
                let name = if *number == 1 { field.name().clone() } else { format!("{}_{number}", field.name()) };
                let key = name.to_lowercase();
                if (*number > 1 && own.contains(&key)) || !taken.insert(key.clone()) {
                    continue;
                }
                let Some(&index) = by_name.get(&key) else {
                    let column = Arc::unwrap_or_clone(ids.column(&name, field.data_type(), 0)?);
                    let doc = (*number > 1).then(|| format!("{FIELD_COMMENT}{}", field.name()));
                    columns.push(NestedField { doc, ..column }.into());
                    break columns.len() - 1;
                };
                let column = &mut columns[index];
                if field_name(column).to_lowercase() == field.name().to_lowercase() && ids.fit(column, field) {
                    break index;
                }
            };
            bound.push(columns[index].id);
        }
        if columns != self.fields {
            columns.sort_by_key(|column| METADATA.contains(&column.name.as_str()));
            let changed = Self::from_fields(columns, ids.last, self.native_times.clone())?;
            *self = Self { converts_numbers: self.converts_numbers, ..changed };
        }
        Ok(bound)
    }
}

fn stored_schema(fields: &[NestedFieldRef], text_times: &BTreeSet<i32>) -> Result<Schema> {
    Schema::builder().with_fields(times::retype(fields, text_times, &PrimitiveType::String)).build().map_err(text)
}

/// Whether a mirror's column stays when its type changes. The source does not read rows again for a decimal's precision.
fn keeps_values(old: &Type, new: &DataType) -> bool {
    match (old, new) {
        (Type::List(old), DataType::List(new)) => keeps_values(&old.element_field.field_type, new.data_type()),
        (Type::Primitive(old), _) if let Ok(Type::Primitive(new)) = arrow_type_to_type(new) => {
            promote(old, &new).is_some_and(|wider| *wider == new || matches!(wider, PrimitiveType::Decimal { .. }))
        }
        _ => false,
    }
}

/// The field for which the column was added.
fn field_name(column: &NestedField) -> &str {
    let doc = column.doc.as_deref().unwrap_or_default();
    let origin = doc.split_once('\n').filter(|_| doc.starts_with(TYPE_COMMENT)).map_or(doc, |(_, rest)| rest);
    origin.strip_prefix(FIELD_COMMENT).unwrap_or(&column.name)
}

/// The [`SOURCE_TYPE`] of a field of [`Columns::arrow`].
pub(crate) fn source_type(field: &Field) -> Option<&str> {
    field.metadata().get("doc")?.strip_prefix(TYPE_COMMENT)?.lines().next()
}

/// Assigns field IDs to new and widened columns.
#[derive(Clone, Copy)]
struct Ids {
    last: i32,
    converts_numbers: bool,
}

impl Ids {
    /// Widens the column for the field, or returns false and changes nothing.
    fn fit(&mut self, column: &mut NestedFieldRef, field: &Field) -> bool {
        let mut attempt = *self;
        let Some(wider) = attempt.widen(column, field.data_type(), 0) else { return false };
        *column = wider;
        *self = attempt;
        true
    }

    fn column(&mut self, name: &str, kind: &DataType, depth: usize) -> Result<NestedFieldRef> {
        if self.last >= COLUMNS_MAX || depth > DEPTH_MAX {
            return Err(format!(
                "field {name} does not fit: a table has at most {COLUMNS_MAX} columns, nested {DEPTH_MAX} deep"
            ));
        }
        self.last += 1;
        let id = self.last;
        let mut nested = |field: &Field| self.column(field.name(), field.data_type(), depth + 1);
        let kind = match kind {
            DataType::Struct(fields) => {
                Type::Struct(StructType::new(fields.iter().map(|field| nested(field)).collect::<Result<_>>()?))
            }
            DataType::List(element) => Type::List(ListType::new(nested(element)?)),
            DataType::Map(entry, _) if let DataType::Struct(pair) = entry.data_type() => {
                let key = NestedField { required: true, ..Arc::unwrap_or_clone(nested(&pair[0])?) };
                Type::Map(MapType::new(key.into(), nested(&pair[1])?))
            }
            primitive => arrow_type_to_type(primitive).map_err(text)?,
        };
        Ok(NestedField::optional(id, name, kind).into())
    }

    /// The column, changed as Iceberg allows so that it also holds values of this type.
    fn widen(&mut self, column: &NestedField, kind: &DataType, depth: usize) -> Option<NestedFieldRef> {
        let wider = match (&*column.field_type, kind) {
            (Type::Struct(old), DataType::Struct(new)) => {
                let mut fields = old.fields().to_vec();
                let by_name: BTreeMap<_, _> =
                    old.fields().iter().map(|field| field.name.to_lowercase()).zip(0usize..).collect();
                let exact: BTreeMap<_, _> = old.fields().iter().map(|field| &field.name).zip(0usize..).collect();
                for field in new {
                    match exact.get(field.name()) {
                        Some(&index) => fields[index] = self.widen(&fields[index], field.data_type(), depth + 1)?,
                        None if by_name.contains_key(&field.name().to_lowercase()) => return None,
                        None => fields.push(self.column(field.name(), field.data_type(), depth + 1).ok()?),
                    }
                }
                Type::Struct(StructType::new(fields))
            }
            (Type::List(old), DataType::List(new)) => {
                Type::List(ListType::new(self.widen(&old.element_field, new.data_type(), depth + 1)?))
            }
            (Type::Map(old), DataType::Map(entry, _)) if let DataType::Struct(pair) = entry.data_type() => {
                let value = self.widen(&old.value_field, pair[1].data_type(), depth + 1)?;
                Type::Map(MapType::new(Arc::clone(&old.key_field), value))
            }
            (Type::Primitive(old @ (PrimitiveType::Double | PrimitiveType::String)), new)
                if self.converts_numbers && new.is_numeric() =>
            {
                old.clone().into()
            }
            (Type::Primitive(old), new) if !new.is_nested() => {
                promote(old, arrow_type_to_type(new).ok()?.as_primitive_type()?)?.clone().into()
            }
            _ => return None,
        };
        Some(NestedField { field_type: Box::new(wider), ..column.clone() }.into())
    }
}

fn promote<'a>(old: &'a PrimitiveType, new: &'a PrimitiveType) -> Option<&'a PrimitiveType> {
    use PrimitiveType::{Binary, Decimal, Double, Float, Int, Long, String};
    match (old, new) {
        (Int, Long) | (Float, Double) => Some(new),
        (Long | Double, Int) | (Double, Float) | (Binary, String) => Some(old),
        (Decimal { precision, scale }, Decimal { precision: digits, scale: same }) if scale == same => {
            Some(if digits > precision { new } else { old })
        }
        _ => (old == new).then_some(old),
    }
}

/// 0 for any other name.
pub(crate) fn metadata_id(name: &str) -> i32 {
    METADATA.iter().position(|known| *known == name).map_or(0, |index| index as i32 + 1)
}

pub(crate) fn id_of(field: &Field) -> Option<i32> {
    field.metadata().get(PARQUET_FIELD_ID_META_KEY)?.parse().ok()
}

pub(crate) fn with_id(field: Field, id: i32) -> Field {
    field.with_metadata([(PARQUET_FIELD_ID_META_KEY.to_owned(), id.to_string())].into())
}

/// Matches columns by their IDs. Missing ones are null.
pub(crate) fn project(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch> {
    let by_id: BTreeMap<_, _> =
        batch.schema_ref().fields().iter().map(|field| id_of(field)).zip(batch.columns()).collect();
    let columns = schema.fields().iter().map(|field| match by_id.get(&id_of(field)) {
        Some(column) => functions::records::conform(column, field.data_type()),
        None => Ok(new_null_array(field.data_type(), batch.num_rows())),
    });
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(Arc::clone(schema), columns.collect::<Result<_>>()?, &options).map_err(text)
}
