//! Maps between encoded values and the typed values of the queues.

use super::sections::values_allowed;
use crate::queues::{Table, Value};
use crate::v1::codec::decode::{Decode, Encoded, Kind};
use crate::v1::codec::encode::{Binary, Encode, Map, NULL, Symbol, write_list};
use crate::v1::limits::METADATA_VALUES_MAX;
use bytes::Bytes;
use serde_amqp::Value as Scalar;
use serde_amqp::primitives::{Timestamp, Uuid};
use std::collections::BTreeMap;

/// `None` unless the bytes are exactly one valid value.
pub(super) fn validated(mut bytes: &[u8]) -> Option<Encoded<'_>> {
    let mut values_left = values_allowed(bytes, METADATA_VALUES_MAX);
    Encoded::read(&mut bytes).ok().filter(|value| bytes.is_empty() && value.validate(&mut values_left).is_ok())
}

/// `None` if a key is not text.
pub(super) fn to_table(map: Encoded<'_>) -> Option<Table> {
    map.entries().map(|(key, value)| Some((key.get::<&str>()?.to_owned(), value.get()?))).collect()
}

/// The keys of a map are unique, so the last field of each name wins.
pub(super) fn to_map<'a>(fields: impl Iterator<Item = &'a (String, Value)> + Clone) -> Map {
    let last: BTreeMap<_, _> = fields.clone().enumerate().map(|(index, (name, _))| (name, index)).collect();
    let mut map = Map::default();
    for (_, (name, value)) in fields.enumerate().filter(|(index, (name, _))| last.get(name) == Some(index)) {
        map.insert(name, &value);
    }
    map
}

impl Decode<'_> for Value {
    fn decode(value: Encoded<'_>) -> Option<Self> {
        let opaque = || Self::Encoded(value.to_bytes().into());
        Some(match value.kind() {
            _ if value.is_described() => opaque(),
            Kind::Null => Self::Null,
            Kind::Binary => Self::Binary(Bytes::copy_from_slice(value.content())),
            Kind::String => Self::Text(value.get::<&str>()?.to_owned()),
            Kind::Symbol => Self::Symbol(value.get::<&str>()?.to_owned()),
            Kind::List => Self::Array(value.elements().map(Encoded::get).collect::<Option<_>>()?),
            Kind::Map if value.entries().all(|(key, _)| key.kind() == Kind::String) => Self::Table(to_table(value)?),
            Kind::Map | Kind::Array => opaque(),
            Kind::Scalar => match value.scalar()? {
                Scalar::Bool(flag) => Self::Bool(flag),
                Scalar::Byte(number) => Self::I8(number),
                Scalar::Ubyte(number) => Self::U8(number),
                Scalar::Short(number) => Self::I16(number),
                Scalar::Ushort(number) => Self::U16(number),
                Scalar::Int(number) => Self::I32(number),
                Scalar::Uint(number) => Self::U32(number),
                Scalar::Long(number) => Self::I64(number),
                Scalar::Ulong(number) => Self::U64(number),
                Scalar::Float(number) => Self::F32(number.0),
                Scalar::Double(number) => Self::F64(number.0),
                Scalar::Char(character) => Self::Char(character),
                Scalar::Timestamp(time) => Self::Timestamp(time.milliseconds().into()),
                Scalar::Uuid(id) => Self::Uuid(id.into_inner()),
                _ => opaque(),
            },
        })
    }
}

pub(super) fn timestamp(ms: i128) -> Timestamp {
    Timestamp::from(ms.clamp(i64::MIN.into(), i64::MAX.into()) as i64)
}

impl Encode for &Value {
    fn encode(&self, output: &mut Vec<u8>) {
        match self {
            Value::Null => NULL.encode(output),
            Value::Bool(flag) => flag.encode(output),
            Value::I8(number) => number.encode(output),
            Value::U8(number) => number.encode(output),
            Value::I16(number) => number.encode(output),
            Value::U16(number) => number.encode(output),
            Value::I32(number) => number.encode(output),
            Value::U32(number) => number.encode(output),
            Value::I64(number) => number.encode(output),
            Value::U64(number) => number.encode(output),
            Value::F32(number) => number.encode(output),
            Value::F64(number) => number.encode(output),
            // Few clients can compute with the decimal types of AMQP 1.0.
            Value::Decimal { scale, value } => (f64::from(*value) / 10f64.powi((*scale).into())).encode(output),
            Value::Timestamp(ms) => timestamp(*ms).encode(output),
            Value::Char(character) => character.encode(output),
            Value::Uuid(id) => Uuid::from(*id).encode(output),
            Value::Text(text) => text.encode(output),
            Value::Symbol(text) => Symbol(text).encode(output),
            Value::Encoded(bytes) if validated(bytes).is_some() => output.extend_from_slice(bytes),
            Value::Encoded(bytes) | Value::RawText(bytes) | Value::Binary(bytes) => Binary(bytes).encode(output),
            Value::Array(items) => write_list(output, |output| {
                items.iter().for_each(|item| item.encode(output));
                items.len()
            }),
            Value::Table(table) => to_map(table.iter()).encode(output),
        }
    }
}
