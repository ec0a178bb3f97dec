//! The types that a mirror's string columns have in a query. `semantics::mirrored` gives them their meaning.

use crate::tables::source_type;
use datafusion::arrow::datatypes::{DataType, Field, Fields};
use functions::changes::BASE64;

const TAG_PREFIX: char = '\u{1f}';

pub(crate) fn tag_of(data_type: &DataType) -> Option<&str> {
    let DataType::Struct(fields) = data_type else { return None };
    let field = fields.first().filter(|field| *field.data_type() == DataType::Utf8View)?;
    field.name().strip_prefix(TAG_PREFIX)
}

pub(crate) fn tag_fields(tag: &str) -> Fields {
    vec![Field::new(format!("{TAG_PREFIX}{tag}"), DataType::Utf8View, true)].into()
}

/// A type that holds all of PostgreSQL's values needs no tag.
pub(crate) fn scalar_type(tag: &str) -> DataType {
    match tag {
        "bool" => DataType::Boolean,
        "int2" | "int4" => DataType::Int32,
        "int8" | "oid" => DataType::Int64,
        "float4" => DataType::Float32,
        "float8" => DataType::Float64,
        "bytea" | BASE64 => DataType::LargeBinary,
        _ => DataType::Struct(tag_fields(tag)),
    }
}

/// The type of a table's column in a query; `None` if it is the stored one.
pub(crate) fn column_type(field: &Field) -> Option<DataType> {
    let scalar = scalar_type(source_type(field)?);
    Some(if matches!(field.data_type(), DataType::List(_)) { DataType::new_list(scalar, true) } else { scalar })
}
