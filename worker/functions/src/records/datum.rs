//! A decoded value, and its JSON form.

use crate::records::types::{Type, Unit};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chrono::{DateTime, SecondsFormat};
use serde_json::Value;
use std::borrow::Cow;

pub(crate) const DAY_MICROS: i64 = 86_400_000_000;

pub(crate) enum Datum<'a> {
    Null,
    Boolean(bool),
    /// Also days and microseconds.
    Integer(i64),
    Real(f64),
    Decimal(i128),
    Text(Cow<'a, str>),
    Bytes(Cow<'a, [u8]>),
    /// The items of a list, the fields of a record, or the keys and values of a map in turn.
    Many(Vec<Datum<'a>>),
}

impl<'a> Datum<'a> {
    pub(crate) fn text(bytes: &'a [u8]) -> Result<Self, String> {
        str::from_utf8(bytes).map(|text| Self::Text(text.into())).map_err(|_| "a string is not UTF-8".to_owned())
    }

    /// An encoded integer, date or time.
    pub(crate) fn integer(number: i64, kind: &Type) -> Result<Self, String> {
        let micros = |unit: &Unit| match unit {
            Unit::Millis => number.checked_mul(1000),
            Unit::Micros => Some(number),
            Unit::Nanos => Some(number.div_euclid(1000)),
        };
        let converted = match kind {
            Type::Int | Type::Date => i32::try_from(number).ok().map(i64::from),
            Type::Time(unit) => micros(unit).filter(|time| (0..DAY_MICROS).contains(time)),
            Type::Timestamp { unit, .. } => micros(unit),
            _ => Some(number),
        };
        converted.map(Self::Integer).ok_or_else(|| format!("{number} is outside the range of its type"))
    }

    pub(crate) fn decimal(unscaled: Option<i128>, precision: u8) -> Result<Self, String> {
        let fitting = unscaled.filter(|number| number.unsigned_abs() < 10u128.pow(precision.into()));
        fitting.map(Self::Decimal).ok_or_else(|| "the value does not fit the decimal's precision and scale".to_owned())
    }

    /// Readers of Parquet refuse duplicate keys, so the last value of a key wins.
    pub(crate) fn map(entries: std::collections::BTreeMap<Cow<'a, str>, Self>) -> Self {
        Self::Many(entries.into_iter().flat_map(|(key, value)| [Self::Text(key), value]).collect())
    }

    pub(crate) fn record(fields: Vec<Self>) -> Self {
        if fields.is_empty() { Self::Text("{}".into()) } else { Self::Many(fields) }
    }

    /// A string as it is, and anything else as JSON.
    pub(crate) fn into_text(self, kind: &Type) -> Cow<'a, str> {
        match self {
            Self::Text(text) => text,
            other => match other.into_json(kind) {
                Value::String(text) => text.into(),
                json => json.to_string().into(),
            },
        }
    }

    pub(crate) fn into_json(self, kind: &Type) -> Value {
        match (self, kind.decoded()) {
            (Self::Boolean(flag), _) => flag.into(),
            (Self::Integer(number), kind) => format_time(number, kind).map_or_else(|| number.into(), Value::String),
            (Self::Real(number), _) if !number.is_finite() => number.to_string().replace("inf", "Infinity").into(),
            (Self::Real(number), Type::Float) => (number as f32).to_string().parse().unwrap_or(number).into(),
            (Self::Real(number), _) => number.into(),
            (Self::Decimal(number), Type::Decimal { scale, .. }) => format_decimal(number, (*scale).into()).into(),
            (Self::Text(text), _) => text.into(),
            (Self::Bytes(bytes), _) => STANDARD.encode(bytes).into(),
            (Self::Many(items), Type::List(item)) => items.into_iter().map(|each| each.into_json(item)).collect(),
            (Self::Many(values), Type::Record(fields)) => {
                fields.iter().zip(values).map(|((name, kind), value)| (name, value.into_json(kind))).collect()
            }
            (Self::Many(entries), Type::Map(value)) => {
                let mut rest = entries.into_iter();
                std::iter::from_fn(|| Some((rest.next()?.into_text(&Type::Text), rest.next()?.into_json(value))))
                    .collect()
            }
            (Self::Null | Self::Decimal(_) | Self::Many(_), _) => Value::Null,
        }
    }
}

fn format_time(number: i64, kind: &Type) -> Option<String> {
    let at = DateTime::from_timestamp_micros;
    Some(match kind {
        Type::Date => at(number.checked_mul(DAY_MICROS)?)?.date_naive().to_string(),
        Type::Time(_) => at(number)?.time().to_string(),
        Type::Timestamp { is_utc: true, .. } => at(number)?.to_rfc3339_opts(SecondsFormat::AutoSi, true),
        Type::Timestamp { .. } => format!("{:?}", at(number)?.naive_utc()),
        _ => return None,
    })
}

fn format_decimal(unscaled: i128, scale: usize) -> String {
    let sign = if unscaled < 0 { "-" } else { "" };
    let mut text = format!("{sign}{:0width$}", unscaled.unsigned_abs(), width = scale + 1);
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    text
}
