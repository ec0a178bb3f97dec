//! Values in PostgreSQL's text and binary formats. Each array has its [`Type::canonical`] type.

use super::{canonical, json};
use crate::sql::numeric;
use crate::sql::semantics::Interval;
use crate::sql::types::{EPOCH_DAYS, EPOCH_MICROS, Type, hex};
use datafusion::arrow::array::{Array, ArrayRef, AsArray};
use datafusion::arrow::datatypes::{
    Date32Type, Float32Type, Float64Type, Int16Type, Int32Type, Int64Type, IntervalMonthDayNanoType,
    Time64MicrosecondType, TimestampMicrosecondType,
};
use datafusion::error::Result;
use pg_catalog::array::{put_value, to_binary, to_text};
use pg_catalog::{Description, Row};
use postgres_wire::{backend, is_binary};

pub(super) fn write_rows(
    columns: &[ArrayRef],
    types: &[Type],
    formats: &[u16],
    has_arrays: bool,
    rows: usize,
    out: &mut Vec<u8>,
) -> Result<()> {
    for row in 0..rows {
        let mut body = (columns.len() as u16).to_be_bytes().to_vec();
        for (index, (array, kind)) in columns.iter().zip(types).enumerate() {
            let lists = if has_arrays { array.as_list_opt::<i32>() } else { None };
            let value = match lists {
                _ if array.is_null(row) => None,
                Some(lists) if !lists.value_type().is_nested() => {
                    Some(list_as_array(lists.value(row), is_binary(formats, index))?)
                }
                _ if is_binary(formats, index) => Some(binary(array, *kind, row)?),
                _ => Some(text(array, *kind, row)?.into_bytes()),
            };
            put_value(&mut body, value.as_deref());
        }
        backend::message(out, b'D', &body);
    }
    Ok(())
}

pub(super) fn write_catalog_row(row: &Row, description: &Description, formats: &[u16], out: &mut Vec<u8>) {
    let mut body = (row.len() as u16).to_be_bytes().to_vec();
    for (index, (value, (_, kind))) in row.iter().zip(&description.columns).enumerate() {
        let encoded =
            if is_binary(formats, index) { value.binary(*kind) } else { value.text(*kind).map(String::into_bytes) };
        put_value(&mut body, encoded.as_deref());
    }
    backend::message(out, b'D', &body);
}

fn list_as_array(items: ArrayRef, is_binary: bool) -> Result<Vec<u8>> {
    let kind = Type::of(items.data_type());
    let items = canonical(items, kind)?;
    let rows = (0..items.len()).map(|row| items.is_valid(row).then_some(row));
    Ok(if is_binary {
        let elements = rows.map(|row| row.map(|row| binary(&items, kind, row)).transpose());
        to_binary(kind as u32, &elements.collect::<Result<Vec<_>>>()?)
    } else {
        let elements = rows.map(|row| row.map(|row| text(&items, kind, row)).transpose());
        to_text(elements.collect::<Result<Vec<_>>>()?).into_bytes()
    })
}

fn text(array: &dyn Array, kind: Type, row: usize) -> Result<String> {
    Ok(match kind {
        Type::Bool => if array.as_boolean().value(row) { "t" } else { "f" }.to_owned(),
        Type::Bytea => format!("\\x{}", hex(array.as_binary::<i32>().value(row))),
        Type::Float4 | Type::Float8 => json::text(array, row)?.trim_end_matches(".0").to_owned(),
        Type::Timestamp | Type::Timestamptz => json::text(array, row)?.replace('T', " ").replace('Z', "+00"),
        Type::Interval => Interval::from(array.as_primitive::<IntervalMonthDayNanoType>().value(row)).to_string(),
        Type::Json => json::value(array, row)?.to_string(),
        _ => json::text(array, row)?,
    })
}

fn binary(array: &dyn Array, kind: Type, row: usize) -> Result<Vec<u8>> {
    Ok(match kind {
        Type::Bool => vec![array.as_boolean().value(row).into()],
        Type::Bytea => array.as_binary::<i32>().value(row).into(),
        Type::Int2 => array.as_primitive::<Int16Type>().value(row).to_be_bytes().into(),
        Type::Int4 => array.as_primitive::<Int32Type>().value(row).to_be_bytes().into(),
        Type::Int8 => array.as_primitive::<Int64Type>().value(row).to_be_bytes().into(),
        Type::Float4 => array.as_primitive::<Float32Type>().value(row).to_be_bytes().into(),
        Type::Float8 => array.as_primitive::<Float64Type>().value(row).to_be_bytes().into(),
        Type::Date => array.as_primitive::<Date32Type>().value(row).saturating_sub(EPOCH_DAYS).to_be_bytes().into(),
        Type::Time => array.as_primitive::<Time64MicrosecondType>().value(row).to_be_bytes().into(),
        Type::Timestamp | Type::Timestamptz => array
            .as_primitive::<TimestampMicrosecondType>()
            .value(row)
            .saturating_sub(EPOCH_MICROS)
            .to_be_bytes()
            .into(),
        Type::Interval => {
            let value = array.as_primitive::<IntervalMonthDayNanoType>().value(row);
            [&(value.nanoseconds / 1000).to_be_bytes()[..], &value.days.to_be_bytes(), &value.months.to_be_bytes()]
                .concat()
        }
        Type::Numeric => numeric::encode(&text(array, kind, row)?),
        Type::Text | Type::Varchar | Type::Json | Type::Uuid => text(array, kind, row)?.into(),
    })
}
