//! Values as JSON.

use crate::sql::semantics;
use crate::sql::types::Type;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use datafusion::arrow::array::{Array, ArrayRef, AsArray};
use datafusion::arrow::compute::cast;
use datafusion::arrow::datatypes::DataType;
use datafusion::arrow::util::display::{ArrayFormatter, FormatOptions};
use datafusion::error::Result;
use serde_json::Value;

/// Appends each row as an array and a comma.
pub(super) fn write_rows(columns: &[ArrayRef], rows: usize, out: &mut Vec<u8>) -> Result<()> {
    for row in 0..rows {
        let values = columns.iter().map(|column| value(column, row)).collect::<Result<Value>>()?;
        out.extend_from_slice(values.to_string().as_bytes());
        out.push(b',');
    }
    Ok(())
}

pub(super) fn text(array: &dyn Array, row: usize) -> Result<String> {
    let text = match array.as_string_opt::<i32>() {
        Some(strings) => strings.value(row).to_owned(),
        None if let Some(digits) = semantics::numeric_text(array, row) => digits,
        None => ArrayFormatter::try_new(array, &FormatOptions::new())?.value(row).try_to_string()?,
    };
    Ok(if array.data_type().is_floating() { text.replace("inf", "Infinity") } else { text })
}

pub(super) fn value(array: &dyn Array, row: usize) -> Result<Value> {
    let list = |items: ArrayRef| (0..items.len()).map(|index| value(&items, index)).collect();
    match array.data_type() {
        kind if kind.is_null() || array.is_null(row) => Ok(Value::Null),
        _ if let Some(text) = semantics::mirrored::http_text(array, row) => Ok(text.into()),
        DataType::Boolean => Ok(array.as_boolean().value(row).into()),
        DataType::List(_) => list(array.as_list::<i32>().value(row)),
        DataType::LargeList(_) => list(array.as_list::<i64>().value(row)),
        DataType::FixedSizeList(..) => list(array.as_fixed_size_list().value(row)),
        DataType::Struct(fields) => {
            let members = fields.iter().zip(array.as_struct().columns());
            members.map(|(field, column)| Ok((field.name(), value(column, row)?))).collect()
        }
        DataType::Map(..) => {
            let entries = array.as_map().value(row);
            (0..entries.len())
                .map(|index| Ok((text(entries.column(0), index)?, value(entries.column(1), index)?)))
                .collect()
        }
        kind if Type::of(kind) == Type::Bytea => {
            Ok(STANDARD.encode(cast(&array.slice(row, 1), &DataType::Binary)?.as_binary::<i32>().value(0)).into())
        }
        // A larger integer would be rounded as a number.
        kind @ DataType::Decimal256(_, 0)
            if semantics::is_inferred(kind) && text(array, row)?.parse::<i64>().is_err() =>
        {
            text(array, row).map(|digits| digits.parse::<u64>().map_or_else(|_| digits.into(), Value::from))
        }
        // JSON has no number for NaN and the infinities.
        kind if kind.is_integer() || kind.is_floating() || semantics::is_inferred(kind) => {
            text(array, row).map(|text| text.parse().map_or_else(|_| text.into(), Value::Number))
        }
        _ => text(array, row).map(Value::from),
    }
}
