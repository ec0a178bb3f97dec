//! The types of all formats, their Arrow types, and the limits of schemas and records.

use arrow_schema::{DataType, Field, Fields, TimeUnit};
use std::collections::BTreeSet;
use std::sync::Arc;

const DEPTH_MAX: usize = 32;
const TYPES_MAX: usize = 20_000;
const NAME_BYTES_MAX: usize = 512;
const RECORD_BYTES_MAX: usize = 64 << 20;
const VALUE_BYTES: usize = 32;

pub(crate) enum Type {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Text,
    /// With the length, if that is fixed.
    Bytes(Option<usize>),
    Enum(Vec<String>),
    Decimal {
        precision: u8,
        scale: u8,
        fixed: Option<usize>,
    },
    Date,
    Time(Unit),
    Timestamp {
        unit: Unit,
        is_utc: bool,
    },
    List(Box<Type>),
    Map(Box<Type>),
    Record(Vec<(String, Type)>),
    Union(Vec<Type>),
}

/// The unit of an encoded time. Columns have microseconds.
#[derive(Clone, Copy)]
pub(crate) enum Unit {
    Millis,
    Micros,
    Nanos,
}

impl Type {
    pub(crate) fn record(fields: Vec<(String, Self)>) -> Result<Self, String> {
        let mut names = BTreeSet::new();
        for (name, _) in &fields {
            if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !names.insert(name) {
                return Err(format!(
                    "the field name '{name:.100}' must be unique, and have 1 to {NAME_BYTES_MAX} bytes"
                ));
            }
        }
        Ok(Self::Record(fields))
    }

    /// The type of the decoded value. Iceberg has no unions and no empty records, so those are text.
    pub(crate) fn decoded(&self) -> &Self {
        match self {
            Self::Union(branches) => match &branches[..] {
                [only] | [Self::Null, only] | [only, Self::Null] => only.decoded(),
                _ => &Self::Text,
            },
            Self::Record(fields) if fields.is_empty() => &Self::Text,
            other => other,
        }
    }

    pub(crate) fn to_arrow(&self) -> DataType {
        match self.decoded() {
            Self::Boolean => DataType::Boolean,
            Self::Int => DataType::Int32,
            Self::Long => DataType::Int64,
            Self::Float => DataType::Float32,
            Self::Double => DataType::Float64,
            Self::Null | Self::Text | Self::Enum(_) | Self::Union(_) => DataType::Utf8,
            Self::Bytes(_) => DataType::LargeBinary,
            Self::Decimal { precision, scale, .. } => DataType::Decimal128(*precision, scale.cast_signed()),
            Self::Date => DataType::Date32,
            Self::Time(_) => DataType::Time64(TimeUnit::Microsecond),
            Self::Timestamp { is_utc, .. } => {
                DataType::Timestamp(TimeUnit::Microsecond, is_utc.then(|| "+00:00".into()))
            }
            Self::List(item) => DataType::List(Arc::new(Field::new("element", item.to_arrow(), true))),
            Self::Map(value) => {
                let entry = vec![Field::new("key", DataType::Utf8, false), Field::new("value", value.to_arrow(), true)];
                DataType::Map(Arc::new(Field::new_struct("key_value", entry, false)), false)
            }
            Self::Record(fields) => DataType::Struct(
                fields.iter().map(|(name, kind)| Field::new(name, kind.to_arrow(), true)).collect::<Fields>(),
            ),
        }
    }

    /// The memory that a value can take without any input, as columns or as JSON.
    fn weight(&self) -> usize {
        VALUE_BYTES
            + match self {
                Self::Record(fields) => fields.iter().map(|(name, kind)| name.len() + kind.weight()).sum(),
                Self::Union(branches) => branches.iter().map(Self::weight).sum(),
                _ => 0,
            }
    }
}

/// Bounds a schema while its named types are expanded.
#[derive(Default)]
pub(crate) struct Expansion {
    types: usize,
    open: Vec<String>,
}

impl Expansion {
    pub(crate) fn count(&mut self, types: usize, depth: usize) -> Result<(), String> {
        self.types += types;
        if depth > DEPTH_MAX {
            return Err(format!("its types are nested more than {DEPTH_MAX} deep"));
        }
        if self.types > TYPES_MAX {
            return Err(format!("it expands to more than {TYPES_MAX} types and symbols"));
        }
        Ok(())
    }

    pub(crate) fn enter(&mut self, name: &str) -> Result<(), String> {
        if self.open.iter().any(|open| open == name) {
            return Err(format!(
                "type {name} is recursive, and columns cannot be; make the recursive field a string or bytes"
            ));
        }
        self.open.push(checked_name(name)?.to_owned());
        Ok(())
    }

    pub(crate) fn leave(&mut self) {
        self.open.pop();
    }
}

pub(crate) fn checked_name(name: &str) -> Result<&str, String> {
    if name.len() > NAME_BYTES_MAX {
        return Err(format!("the name '{name:.100}' has more than {NAME_BYTES_MAX} bytes"));
    }
    Ok(name)
}

/// Bounds a decoded record: a few bytes can encode a long list of nulls or defaults.
#[derive(Default)]
pub(crate) struct Budget(usize);

impl Budget {
    pub(crate) fn take_items(&mut self, count: usize, item: &Type) -> Result<(), String> {
        if count == 0 { Ok(()) } else { self.take(count.saturating_mul(item.weight())) }
    }

    pub(crate) fn take(&mut self, bytes: usize) -> Result<(), String> {
        self.0 = self.0.saturating_add(bytes);
        if self.0 > RECORD_BYTES_MAX {
            return Err(format!("its lists and maps decode to more than {} MiB", RECORD_BYTES_MAX >> 20));
        }
        Ok(())
    }
}

/// Adds a field to an error. Nested fields form a path, as in `field order.price: …`.
pub(crate) fn in_field(name: &str) -> impl FnOnce(String) -> String {
    move |reason| match reason.strip_prefix("field ") {
        Some(inner) => format!("field {name:.100}.{inner}"),
        None => format!("field {name:.100}: {reason}"),
    }
}
