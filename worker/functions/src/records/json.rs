//! Decodes JSON by a type. Values stay unparsed until their type is known, so decimals keep all digits.

use crate::records::datum::{DAY_MICROS, Datum};
use crate::records::types::{Budget, Type, in_field};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use serde::Deserialize;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeMap;

const SEPARATORS_MAX: usize = 1_000_000;

#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Text<'a>(#[serde(borrow)] pub Cow<'a, str>);

pub(crate) type Object<'a> = BTreeMap<Text<'a>, &'a RawValue>;

pub(crate) fn parse<'a, T: Deserialize<'a>>(payload: &'a [u8]) -> Result<T, String> {
    // A parsed value takes many times the size of its text.
    if payload.len() > SEPARATORS_MAX && payload.iter().filter(|byte| b",[{".contains(byte)).count() > SEPARATORS_MAX {
        return Err(format!("the JSON has more than {SEPARATORS_MAX} commas and brackets"));
    }
    let text = payload.strip_prefix(b"\xef\xbb\xbf").unwrap_or(payload);
    serde_json::from_slice(text).map_err(|error| format!("it is not JSON in UTF-8: {error}"))
}

pub(crate) fn decode<'a>(kind: &'a Type, payload: &'a [u8]) -> Result<Datum<'a>, String> {
    read(kind, parse(payload)?, &mut Budget::default())
}

pub(crate) fn read<'a>(kind: &'a Type, raw: &'a RawValue, budget: &mut Budget) -> Result<Datum<'a>, String> {
    let json = raw.get();
    let object = || serde_json::from_str::<Object>(json).map_err(|_| format!("{json:.40} is not an object"));
    match kind.decoded() {
        _ if json == "null" => Ok(Datum::Null),
        Type::Record(fields) => {
            let object = object()?;
            let values = fields.iter().map(|(name, kind)| {
                object
                    .get(&Text(name.into()))
                    .map_or(Ok(Datum::Null), |raw| read(kind, raw, budget))
                    .map_err(in_field(name))
            });
            values.collect::<Result<_, _>>().map(Datum::Many)
        }
        Type::Map(value) => {
            let object = object()?;
            budget.take_items(object.len(), value)?;
            let entries = object.into_iter().map(|(key, raw)| Ok((key.0, read(value, raw, budget)?)));
            entries.collect::<Result<_, _>>().map(Datum::map)
        }
        Type::List(item) => {
            let items: Vec<&RawValue> =
                serde_json::from_str(json).map_err(|_| format!("{json:.40} is not an array"))?;
            budget.take_items(items.len(), item)?;
            items.into_iter().map(|raw| read(item, raw, budget)).collect::<Result<_, _>>().map(Datum::Many)
        }
        kind if json.starts_with('"') => {
            scalar(kind, serde_json::from_str::<Text>(json).map_err(|error| error.to_string())?.0)
        }
        kind => scalar(kind, json.into()),
    }
}

fn scalar<'a>(kind: &Type, text: Cow<'a, str>) -> Result<Datum<'a>, String> {
    let mismatch = |expected| format!("'{text:.40}' is not {expected}");
    match kind {
        Type::Boolean => text.to_ascii_lowercase().parse().map(Datum::Boolean).map_err(|_| mismatch("a boolean")),
        Type::Float | Type::Double => text.parse().map(Datum::Real).map_err(|_| mismatch("a number")),
        Type::Int | Type::Long => {
            let number = text.parse().ok().or_else(|| unscaled(&text, 0)?.try_into().ok());
            Datum::integer(number.ok_or_else(|| mismatch("an integer of 64 bits"))?, kind)
        }
        Type::Decimal { precision, scale, .. } => Datum::decimal(unscaled(&text, *scale), *precision),
        Type::Date | Type::Time(_) | Type::Timestamp { .. } => match text.parse() {
            Ok(number) => Datum::integer(number, kind),
            Err(_) => time(kind, &text).map(Datum::Integer).ok_or_else(|| mismatch("a date or time in ISO 8601")),
        },
        // Pulsar's Java client writes Base64, and its Python client the text itself.
        Type::Bytes(_) => Ok(Datum::Bytes(STANDARD.decode(&*text).unwrap_or_else(|_| text.as_bytes().into()).into())),
        _ => Ok(Datum::Text(text)),
    }
}

fn time(kind: &Type, text: &str) -> Option<i64> {
    if let Type::Time(_) = kind {
        return (text.parse::<NaiveTime>().ok()? - NaiveTime::MIN).num_microseconds().filter(|time| *time < DAY_MICROS);
    }
    let midnight = || Some(text.parse::<NaiveDate>().ok()?.and_time(NaiveTime::MIN).and_utc());
    if let Type::Date = kind {
        return Some(midnight()?.timestamp_micros() / DAY_MICROS);
    }
    let local = || Some(text.replacen(' ', "T", 1).parse::<NaiveDateTime>().ok()?.and_utc());
    let time = text.parse::<DateTime<Utc>>().ok().or_else(local).or_else(midnight);
    // Jackson writes an instant as seconds with nine decimals.
    let seconds = || (unscaled(text, 9).filter(|nanos| nanos.unsigned_abs() < 10u128.pow(20))? / 1000).try_into().ok();
    time.map(|time| time.timestamp_micros()).or_else(seconds)
}

/// The number times 10 to the power of `scale`, if that is an integer.
fn unscaled(text: &str, scale: u8) -> Option<i128> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let shift = i64::from(exponent.parse::<i32>().ok()?) + i64::from(scale) - fraction.len() as i64;
    let factor = 10i128.checked_pow(shift.unsigned_abs().try_into().ok()?)?;
    if shift >= 0 { digits.checked_mul(factor) } else { (digits % factor == 0).then(|| digits / factor) }
}
