//! PostgreSQL's `jsonb`. A value keeps its text under a tag of `mirrored`, and is parsed where it is shown or compared.

use super::kernel::{Value, per_row};
use super::mirrored::{tag_of, tagged, untagged};
use super::operand::{Kind, Operand};
use crate::sql::error::invalid_input;
use crate::sql::warnings;
use datafusion::arrow::datatypes::DataType;
use datafusion::logical_expr::Expr;
use serde_json::value::RawValue;
use std::collections::BTreeMap;

pub(super) const TAG: &str = "jsonb";
const DEPTH_MAX: usize = 256;

/// A struct, list or map is JSON already.
pub(super) fn cast(value: Operand) -> Operand {
    let text = match value.kind() {
        Kind::Text | Kind::Null => value,
        Kind::Bytes => per_row("json_text", vec![value], &DataType::Utf8, |row| {
            let text = str::from_utf8(row.bytes(0)).inspect_err(|_| warnings::INVALID_JSON.raise());
            Ok(text.map_or(Value::Null, |text| Value::Text(text.to_owned())))
        }),
        _ if tag_of(&value.data_type) == Some("json") => untagged(value),
        _ => return value,
    };
    tagged(text, TAG)
}

/// A message that is not JSON stays as it is, because it must not fail the queries of its topic.
pub(super) fn normalized(text: &str) -> String {
    let value = Json::parse(text);
    warnings::INVALID_JSON.raise_if(value.is_none());
    value.map_or_else(|| text.to_owned(), |value| value.text(true))
}

/// To an index, a scalar is an array of one element.
pub(super) fn indexable(text: Operand) -> Operand {
    per_row("jsonb_indexable", vec![text], &DataType::Utf8, |row| {
        let text = row.text(0).trim_start_matches('\u{feff}').trim_start();
        let is_scalar = !text.starts_with(['[', '{']) && serde_json::from_str::<&RawValue>(text).is_ok();
        Ok(Value::Text(if is_scalar { format!("[{text}]") } else { text.to_owned() }))
    })
}

/// The result of `->>`, from that of `->`.
pub(super) fn member_text(member: Operand) -> Operand {
    per_row("jsonb_text", vec![member], &DataType::Utf8, |row| {
        Ok(match Json::parse(row.text(0)) {
            Some(Json::Null) => Value::Null,
            Some(Json::String(text)) => Value::Text(text),
            Some(other) => Value::Text(other.text(true)),
            None => Value::Text(normalized(row.text(0))),
        })
    })
}

/// Bytes in the order of the values. After their last 0 comes the text of an equal value.
pub(super) fn key(text: Operand) -> Operand {
    per_row("parse<jsonb>", vec![text], &DataType::Binary, |row| {
        let value = Json::parse(row.text(0)).ok_or_else(|| invalid_input(TAG, row.text(0)))?;
        let mut key = Vec::new();
        // Unless it is nested, an empty array comes before everything.
        if !matches!(&value, Json::Array(items) if items.is_empty()) {
            value.write_key(&mut key);
        }
        key.push(0);
        key.extend(value.text(false).bytes());
        Ok(Value::Bytes(key))
    })
}

pub(super) fn text_of_key(key: Operand) -> Operand {
    per_row("jsonb_of", vec![key], &DataType::Utf8, |row| {
        let text = row.bytes(0).rsplit(|byte| *byte == 0).next().unwrap_or_default();
        Ok(Value::Text(String::from_utf8_lossy(text).into_owned()))
    })
}

/// For an expression that is compared.
pub(super) fn warn_if_text(expr: &Expr) {
    match expr {
        Expr::Alias(alias) => warn_if_text(&alias.expr),
        Expr::ScalarFunction(call) => {
            warnings::JSON_AS_TEXT.raise_if(["json_extract_path", "json_member", "json_step"].contains(&call.name()))
        }
        _ => (),
    }
}

enum Json {
    Null,
    String(String),
    Number(Number),
    Bool(bool),
    Array(Vec<Self>),
    /// Sorted by the length of the name, and then by the name.
    Object(Vec<(String, Self)>),
}

impl Json {
    fn parse(text: &str) -> Option<Self> {
        Self::from_raw(serde_json::from_str(text.trim_start_matches('\u{feff}')).ok()?, DEPTH_MAX)
    }

    /// `serde_json::Value` would round numbers.
    fn from_raw(raw: &RawValue, levels: usize) -> Option<Self> {
        let text = raw.get();
        let nested = |raw: &RawValue| Self::from_raw(raw, levels.checked_sub(1)?);
        Some(match text.bytes().next()? {
            b'n' => Self::Null,
            b't' | b'f' => Self::Bool(text == "true"),
            b'"' => Self::String(serde_json::from_str(text).ok()?),
            b'[' => {
                let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
                Self::Array(items.into_iter().map(nested).collect::<Option<_>>()?)
            }
            b'{' => {
                let members: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
                let mut members =
                    members.into_iter().map(|(name, raw)| Some((name, nested(raw)?))).collect::<Option<Vec<_>>>()?;
                members.sort_by_key(|(name, _)| name.len());
                Self::Object(members)
            }
            _ => Self::Number(Number::parse(text)?),
        })
    }

    fn text(&self, keeps_zeros: bool) -> String {
        let quoted = |text: &str| serde_json::Value::from(text).to_string();
        match self {
            Self::Null => "null".to_owned(),
            Self::String(text) => quoted(text),
            Self::Number(number) => number.text(keeps_zeros),
            Self::Bool(truth) => truth.to_string(),
            Self::Array(items) => {
                format!("[{}]", items.iter().map(|item| item.text(keeps_zeros)).collect::<Vec<_>>().join(", "))
            }
            Self::Object(members) => {
                let members =
                    members.iter().map(|(name, value)| format!("{}: {}", quoted(name), value.text(keeps_zeros)));
                format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
            }
        }
    }

    /// The first byte is the rank of the type.
    fn write_key(&self, key: &mut Vec<u8>) {
        let counted = |rank: u8, count: usize| [rank].into_iter().chain((count as u32).to_be_bytes());
        match self {
            Self::Null => key.push(1),
            Self::String(text) => key.extend([2].into_iter().chain(text.bytes()).chain([0])),
            Self::Number(Number { is_negative, whole, fraction }) => {
                let digits = whole.bytes().chain(fraction.trim_end_matches('0').bytes());
                let magnitude = counted(u8::MAX, whole.len()).chain(digits).chain([0]);
                key.push(3);
                key.extend(magnitude.map(|byte| if *is_negative { !byte } else { byte }));
            }
            Self::Bool(truth) => key.extend([4, u8::from(*truth)]),
            Self::Array(items) => {
                key.extend(counted(5, items.len()));
                items.iter().for_each(|item| item.write_key(key));
            }
            Self::Object(members) => {
                key.extend(counted(6, members.len()));
                for (name, value) in members {
                    key.extend(name.bytes().chain([0]));
                    value.write_key(key);
                }
            }
        }
    }
}

struct Number {
    is_negative: bool,
    /// Without leading zeros.
    whole: String,
    fraction: String,
}

impl Number {
    fn parse(text: &str) -> Option<Self> {
        let unsigned = text.trim_start_matches('-');
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let point = whole.len() as isize + isize::from(exponent.parse::<i16>().ok()?);
        let leading = "0".repeat(point.min(0).unsigned_abs());
        let point = point.max(0) as usize;
        let trailing = "0".repeat(point.saturating_sub(whole.len() + fraction.len()));
        let digits = format!("{leading}{whole}{fraction}{trailing}");
        Some(Self {
            is_negative: text.starts_with('-') && digits.contains(|digit| digit != '0'),
            whole: digits[..point].trim_start_matches('0').to_owned(),
            fraction: digits[point..].to_owned(),
        })
    }

    fn text(&self, keeps_zeros: bool) -> String {
        let fraction = if keeps_zeros { self.fraction.as_str() } else { self.fraction.trim_end_matches('0') };
        let sign = if self.is_negative { "-" } else { "" };
        let point = if fraction.is_empty() { "" } else { "." };
        format!("{sign}{:0>1}{point}{fraction}", self.whole)
    }
}
