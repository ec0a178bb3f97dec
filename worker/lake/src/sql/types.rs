//! The PostgreSQL types in which clients see Arrow's.

use datafusion::arrow::datatypes::{DataType, Field, IntervalUnit, TimeUnit};

pub(crate) const UTC: &str = "+00:00";
/// PostgreSQL's binary dates and times count from 2000-01-01.
pub(crate) const EPOCH_DAYS: i32 = 10_957;
pub(crate) const EPOCH_MICROS: i64 = EPOCH_DAYS as i64 * 86_400_000_000;

/// The discriminant is the OID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Bool = 16,
    Bytea = 17,
    Int8 = 20,
    Int2 = 21,
    Int4 = 23,
    Text = 25,
    Json = 114,
    Float4 = 700,
    Float8 = 701,
    Varchar = 1043,
    Date = 1082,
    Time = 1083,
    Timestamp = 1114,
    Timestamptz = 1184,
    Interval = 1186,
    Numeric = 1700,
    Uuid = 2950,
}

/// Each with its name in SQL.
const TYPES: [(Type, &str); 17] = [
    (Type::Bool, "boolean"),
    (Type::Bytea, "bytea"),
    (Type::Int8, "bigint"),
    (Type::Int2, "smallint"),
    (Type::Int4, "integer"),
    (Type::Text, "text"),
    (Type::Json, "json"),
    (Type::Float4, "real"),
    (Type::Float8, "double precision"),
    (Type::Varchar, "character varying"),
    (Type::Date, "date"),
    (Type::Time, "time without time zone"),
    (Type::Timestamp, "timestamp without time zone"),
    (Type::Timestamptz, "timestamp with time zone"),
    (Type::Interval, "interval"),
    (Type::Numeric, "numeric"),
    (Type::Uuid, "uuid"),
];

impl Type {
    pub(crate) fn of(data_type: &DataType) -> Self {
        use DataType as Arrow;
        match data_type {
            Arrow::Boolean => Self::Bool,
            Arrow::Int8 | Arrow::UInt8 | Arrow::Int16 => Self::Int2,
            Arrow::UInt16 | Arrow::Int32 => Self::Int4,
            Arrow::UInt32 | Arrow::Int64 | Arrow::UInt64 => Self::Int8,
            Arrow::Float16 | Arrow::Float32 => Self::Float4,
            Arrow::Float64 => Self::Float8,
            Arrow::Binary | Arrow::LargeBinary | Arrow::BinaryView | Arrow::FixedSizeBinary(_) => Self::Bytea,
            Arrow::Date32 | Arrow::Date64 => Self::Date,
            Arrow::Time32(_) | Arrow::Time64(_) => Self::Time,
            Arrow::Timestamp(_, None) => Self::Timestamp,
            Arrow::Timestamp(..) => Self::Timestamptz,
            Arrow::Interval(_) | Arrow::Duration(_) => Self::Interval,
            Arrow::Dictionary(_, values) => Self::of(values),
            other if other.is_numeric() => Self::Numeric,
            other if other.is_nested() => Self::Json,
            _ => Self::Text,
        }
    }

    pub(crate) fn from_oid(oid: u32) -> Option<Self> {
        TYPES.iter().map(|(known, _)| *known).find(|known| *known as u32 == oid)
    }

    pub(crate) fn name(self) -> &'static str {
        TYPES.iter().find(|(known, _)| *known == self).map_or("", |(_, name)| name)
    }

    /// The one Arrow type from which values are encoded.
    pub(crate) fn canonical(self) -> DataType {
        match self {
            Self::Bool => DataType::Boolean,
            Self::Bytea => DataType::Binary,
            Self::Int2 => DataType::Int16,
            Self::Int4 => DataType::Int32,
            Self::Int8 => DataType::Int64,
            Self::Float4 => DataType::Float32,
            Self::Float8 => DataType::Float64,
            Self::Date => DataType::Date32,
            Self::Time => DataType::Time64(TimeUnit::Microsecond),
            Self::Timestamp => DataType::Timestamp(TimeUnit::Microsecond, None),
            Self::Timestamptz => DataType::Timestamp(TimeUnit::Microsecond, Some(UTC.into())),
            Self::Interval => DataType::Interval(IntervalUnit::MonthDayNano),
            Self::Text | Self::Varchar | Self::Json | Self::Numeric | Self::Uuid => DataType::Utf8,
        }
    }
}

/// A field as clients see it.
pub(crate) fn column(field: &Field, has_arrays: bool) -> pg_catalog::Column {
    let (data_type, is_array) = match field.data_type() {
        DataType::List(item) if has_arrays && !item.data_type().is_nested() => (item.data_type(), true),
        other => (other, false),
    };
    let digits = match data_type {
        DataType::Decimal128(precision, scale) => Some((i32::from(*precision), i32::from(*scale))),
        _ => None,
    };
    let scalar = pg_catalog::Type(Type::of(data_type) as u32);
    let kind = scalar.array().filter(|_| is_array).unwrap_or(scalar);
    pg_catalog::Column { name: field.name().clone(), kind, digits, is_nullable: true }
}

/// The type's name, with the parts of a nested type.
pub(crate) fn describe(data_type: &DataType) -> String {
    match data_type {
        DataType::Struct(fields) => {
            let fields: Vec<_> =
                fields.iter().map(|field| format!("{} {}", field.name(), describe(field.data_type()))).collect();
            format!("struct({})", fields.join(", "))
        }
        DataType::Map(entries, _) => describe(entries.data_type()).replacen("struct", "map", 1),
        DataType::List(item) => describe(item.data_type()) + "[]",
        DataType::Decimal128(precision, scale) => format!("numeric({precision},{scale})"),
        other => Type::of(other).name().to_owned(),
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|digit| char::from_digit(digit.into(), 16))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_catalog_has_every_type_and_its_array() {
        for (kind, name) in TYPES {
            assert_eq!(pg_catalog::Type(kind as u32).array().unwrap().sql_name(), format!("{name}[]"));
        }
    }
}
