//! Converts a column of one version of a schema to the type of another.

use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef, ListArray, MapArray, StructArray, new_null_array};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{ArrowError, DataType, FieldRef, Fields};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Nested fields are matched by their Parquet IDs if both sides have them and otherwise by name, and missing ones are null.
///
/// # Errors
/// The type or a value cannot be converted.
pub fn conform(array: &ArrayRef, to: &DataType) -> Result<ArrayRef, String> {
    convert(array, to).map_err(|error| error.to_string())
}

fn convert(array: &ArrayRef, to: &DataType) -> Result<ArrayRef, ArrowError> {
    let nulls = array.nulls().cloned();
    Ok(match (array.data_type(), to) {
        (from, to) if from == to => Arc::clone(array),
        (DataType::Struct(_), DataType::Struct(fields)) => Arc::new(convert_fields(array.as_struct(), fields)?),
        (DataType::List(_), DataType::List(item)) => {
            let list = array.as_list::<i32>();
            let items = convert(list.values(), item.data_type())?;
            Arc::new(ListArray::try_new(Arc::clone(item), list.offsets().clone(), items, nulls)?)
        }
        (DataType::Map(..), DataType::Map(entry, is_sorted)) if let DataType::Struct(fields) = entry.data_type() => {
            let map = array.as_map();
            let entries = convert_fields(map.entries(), fields)?;
            Arc::new(MapArray::try_new(Arc::clone(entry), map.offsets().clone(), entries, nulls, *is_sorted)?)
        }
        _ => cast_with_options(array, to, &CastOptions { safe: false, ..CastOptions::default() })?,
    })
}

fn convert_fields(array: &StructArray, fields: &Fields) -> Result<StructArray, ArrowError> {
    let id = |field: &FieldRef| field.metadata().get("PARQUET:field_id").cloned();
    let has_ids = fields.iter().chain(array.fields()).all(|field| id(field).is_some());
    let key = |field: &FieldRef| id(field).filter(|_| has_ids).unwrap_or_else(|| field.name().clone());
    let by_key: BTreeMap<_, _> = array.fields().iter().map(key).zip(array.columns()).collect();
    let columns = fields.iter().map(|field| match by_key.get(&key(field)) {
        Some(column) => convert(column, field.data_type()),
        None => Ok(new_null_array(field.data_type(), array.len())),
    });
    StructArray::try_new_with_length(
        fields.clone(),
        columns.collect::<Result<_, _>>()?,
        array.nulls().cloned(),
        array.len(),
    )
}
