//! A value as the text that other protocols see, and the *shape* that restores its type.
//!
//! The shape of a scalar is the name of its type, followed by `=` and the exact value if the text does not determine that. The
//! shape of an array or table is a JSON array or object of shapes.

use crate::queues::limits::VALUE_DEPTH_MAX;
use crate::queues::value::Value;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde_json::Value as Json;
use std::borrow::Cow;

pub(crate) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "bool",
        Value::I8(_) => "i8",
        Value::U8(_) => "u8",
        Value::I16(_) => "i16",
        Value::U16(_) => "u16",
        Value::I32(_) => "i32",
        Value::U32(_) => "u32",
        Value::I64(_) => "i64",
        Value::U64(_) => "u64",
        Value::F32(_) => "f32",
        Value::F64(_) => "f64",
        Value::Decimal { .. } => "decimal",
        Value::Timestamp(_) => "timestamp",
        Value::Char(_) => "char",
        Value::Uuid(_) => "uuid",
        Value::Text(_) => "text",
        Value::Symbol(_) => "symbol",
        Value::RawText(_) => "raw",
        Value::Binary(_) => "binary",
        Value::Array(_) => "array",
        Value::Table(_) => "table",
        Value::Encoded(_) => "encoded",
    }
}

pub(crate) fn text(value: &Value) -> Cow<'_, str> {
    Cow::Owned(match value {
        Value::Text(text) | Value::Symbol(text) => return Cow::Borrowed(text),
        Value::Null => String::new(),
        Value::F32(number) => format!("{number:?}"),
        Value::F64(number) => format!("{number:?}"),
        Value::Timestamp(ms) => ms.to_string(),
        Value::Char(character) => character.to_string(),
        Value::RawText(bytes) | Value::Binary(bytes) | Value::Encoded(bytes) => STANDARD.encode(bytes),
        Value::Decimal { scale, value } => {
            let scale = usize::from(*scale);
            let mut digits = format!("{value:0width$}", width = scale + 1 + usize::from(*value < 0));
            if scale > 0 {
                digits.insert(digits.len() - scale, '.');
            }
            digits
        }
        Value::Uuid(uuid) => uuid_text(uuid),
        _ => json(value).to_string(),
    })
}

pub(crate) fn uuid_text(uuid: &[u8; 16]) -> String {
    let hex = format!("{:032x}", u128::from_be_bytes(*uuid));
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

pub(crate) fn json(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Bool(flag) => (*flag).into(),
        Value::U64(number) => (*number).into(),
        Value::F32(number) => (*number).into(),
        Value::F64(number) => (*number).into(),
        Value::Timestamp(ms) => i64::try_from(*ms).map_or_else(|_| ms.to_string().into(), Json::from),
        Value::Array(items) => items.iter().map(json).collect(),
        Value::Table(table) => table.iter().map(|(name, value)| (name.as_str(), json(value))).collect(),
        _ => value.as_i64().map_or_else(|| text(value).into(), Json::from),
    }
}

pub(crate) fn shape(value: &Value) -> Json {
    // JSON has no NaN, and its parser may round.
    let nested =
        |value| if matches!(value, &Value::F32(_) | &Value::F64(_)) { exact_shape(value) } else { shape(value) };
    match value {
        Value::Array(items) => items.iter().map(nested).collect(),
        Value::Table(table) => table.iter().map(|(name, value)| (name.as_str(), nested(value))).collect(),
        _ => type_name(value).into(),
    }
}

pub(crate) fn exact_shape(scalar: &Value) -> Json {
    format!("{}={}", type_name(scalar), text(scalar)).into()
}

/// `None` if the text does not fit the shape.
pub(crate) fn parse(text: &str, shape: &Json) -> Option<Value> {
    match shape {
        Json::String(shape) => parse_scalar(text, shape),
        _ => from_json(&serde_json::from_str(text).ok()?, shape, VALUE_DEPTH_MAX),
    }
}

fn from_json(json: &Json, shape: &Json, levels: usize) -> Option<Value> {
    match (json, shape) {
        (Json::String(text), Json::String(shape)) => parse_scalar(text, shape),
        (_, Json::String(shape)) => parse_scalar(&json.to_string(), shape),
        (Json::Array(items), Json::Array(shapes)) if levels > 0 && items.len() == shapes.len() => {
            let items = items.iter().zip(shapes).map(|(item, shape)| from_json(item, shape, levels - 1));
            items.collect::<Option<_>>().map(Value::Array)
        }
        (Json::Object(fields), Json::Object(shapes)) if levels > 0 => {
            let typed =
                |(name, item): (&String, _)| Some((name.clone(), from_json(item, shapes.get(name)?, levels - 1)?));
            fields.iter().map(typed).collect::<Option<_>>().map(Value::Table)
        }
        _ => None,
    }
}

pub(crate) fn parse_scalar(text: &str, shape: &str) -> Option<Value> {
    let (kind, text) = shape.split_once('=').unwrap_or((shape, text));
    let bytes = || STANDARD.decode(text).ok().map(Bytes::from);
    Some(match kind {
        "null" => Value::Null,
        "bool" => Value::Bool(text.parse().ok()?),
        "i8" => Value::I8(text.parse().ok()?),
        "u8" => Value::U8(text.parse().ok()?),
        "i16" => Value::I16(text.parse().ok()?),
        "u16" => Value::U16(text.parse().ok()?),
        "i32" => Value::I32(text.parse().ok()?),
        "u32" => Value::U32(text.parse().ok()?),
        "i64" => Value::I64(text.parse().ok()?),
        "u64" => Value::U64(text.parse().ok()?),
        "f32" => Value::F32(text.parse().ok()?),
        "f64" => Value::F64(text.parse().ok()?),
        "decimal" => {
            let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
            Value::Decimal { scale: fraction.len().try_into().ok()?, value: [whole, fraction].concat().parse().ok()? }
        }
        "timestamp" => Value::Timestamp(text.parse().ok()?),
        "char" => Value::Char(text.parse().ok()?),
        "uuid" => Value::Uuid(u128::from_str_radix(&text.replace('-', ""), 16).ok()?.to_be_bytes()),
        "text" => text.into(),
        "symbol" => Value::Symbol(text.to_owned()),
        "raw" => Value::RawText(bytes()?),
        "binary" => Value::Binary(bytes()?),
        "utf8" => Value::Binary(Bytes::copy_from_slice(text.as_bytes())),
        "encoded" => Value::Encoded(bytes()?),
        _ => return None,
    })
}
