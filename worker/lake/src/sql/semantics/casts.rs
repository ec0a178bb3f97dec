//! Conversions between types, both explicit and implicit, where Arrow's differ from PostgreSQL's.

use super::decimal::{self, Decimal, VARIABLE_SCALE};
use super::interval::{DAY, Interval, clock_text};
use super::kernel::{Row, Value, map_rows, per_row};
use super::narrow::{self, Operation};
use super::operand::{Kind, Operand, element, standard};
use super::{arrays, calendar, mirrored};
use crate::sql::error::{invalid_input, out_of_range};
use crate::sql::warnings;
use datafusion::arrow::datatypes::DataType;
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use datafusion::logical_expr::try_cast;
use std::fmt::{Display, LowerExp};
use std::str::FromStr;

type Conversion = fn(&Row) -> Result<Value>;

impl Operand {
    pub(super) fn to(self, to: &DataType) -> Result<Self> {
        match (self.kind(), element(to)) {
            _ if self.data_type == *to => return Ok(self),
            (Kind::Null, _) if self.expr.as_literal().is_some() => {
                return Ok(Self::constant(ScalarValue::try_from(to)?));
            }
            _ if let Some(tag) = mirrored::tag_of(&self.data_type) => {
                return mirrored::cast_from(self.clone(), tag, to);
            }
            _ if let Some(tag) = mirrored::tag_of(to) => return mirrored::cast_to(self, tag),
            (Kind::Text, Some(_)) => return arrays::from_text(self).to(to),
            (Kind::List, Some(item)) => return Ok(arrays::map(self, |value| value.to(item))?.cast(to)),
            (Kind::List, None) if Kind::of(to) == Kind::Text => return arrays::to_text(self),
            (Kind::Bytes, None) => warnings::BYTES_AS_TEXT.raise_if(Kind::of(to) == Kind::Text),
            _ => (),
        }
        let Some(convert) = conversion(&self.data_type, to) else { return Ok(self.cast(to)) };
        // A bigint literal would be a position in GROUP BY.
        if let Some(value) = self.expr.as_literal()
            && *to != DataType::Int64
            && let Ok(converted) = map_rows(&[value.to_array()?], to, &convert)
        {
            return Ok(Self::constant(ScalarValue::try_from_array(&converted, 0)?));
        }
        // See `guards`.
        let verb = match self.kind() {
            Kind::Text => "parse",
            Kind::Float => "narrow",
            _ if to.is_integer() || matches!(to, DataType::Decimal128(..)) => "narrow",
            _ => "cast",
        };
        Ok(narrow::per_row(&format!("{verb}<{to}>"), Operation::Rescale, vec![self], to, convert))
    }

    /// Null for a value that cannot be converted.
    pub(super) fn try_to(self, to: &DataType) -> Self {
        let Some(convert) = conversion(&self.data_type, to) else {
            return Self { expr: try_cast(self.expr, to.clone()), data_type: to.clone() };
        };
        let wide = if to.is_integer() { DataType::Int64 } else { to.clone() };
        let target = to.clone();
        let converted = per_row(&format!("try_cast<{to}>"), vec![self], &wide, move |row| match convert(row) {
            Ok(Value::Numeric(value)) => Ok(value.fit(&target).map_or(Value::Null, Value::Numeric)),
            other => Ok(other.unwrap_or(Value::Null)),
        });
        if wide == *to { converted } else { converted.try_to(to) }
    }

    /// A cast to `numeric` without a scale.
    pub(super) fn into_numeric(self) -> Result<Self> {
        if let Some(text) = self.text() {
            return decimal::literal(text, false);
        }
        let is_exact = !matches!(self.kind(), Kind::Text | Kind::Float);
        let scale = if is_exact { decimal::scale(&self.data_type) } else { VARIABLE_SCALE };
        self.to(&decimal::data_type(scale, false))
    }

    /// The text that a client would receive, which differs from a cast for booleans.
    pub(super) fn into_output(self) -> Result<Self> {
        match self.kind() {
            Kind::Bool => Ok(per_row("bool_output", vec![self], &DataType::Utf8, |row| {
                Ok(Value::Text(if row.int(0) == 0 { "f" } else { "t" }.to_owned()))
            })),
            Kind::Text => Ok(self),
            Kind::Other => mirrored::output(self)?.to(&DataType::Utf8),
            _ => self.to(&DataType::Utf8),
        }
    }

    pub(super) fn standardized(self) -> Self {
        let to = standard(&self.data_type);
        self.cast(&to)
    }
}

fn conversion(from: &DataType, to: &DataType) -> Option<Conversion> {
    let is_real = *from == DataType::Float32;
    Some(match (Kind::of(from), Kind::of(to)) {
        (Kind::Text, _) => return parser(to),
        (_, Kind::Text) => return printer(from),
        (Kind::Int | Kind::Numeric, Kind::Numeric) => |row| Ok(Value::Numeric(row.numeric(0))),
        (Kind::Float, Kind::Numeric) if is_real => {
            |row| Decimal::parse(&format!("{:.5e}", row.float(0))).map(Value::Numeric)
        }
        (Kind::Float, Kind::Numeric) => |row| Decimal::parse(&format!("{:.14e}", row.float(0))).map(Value::Numeric),
        (Kind::Numeric, Kind::Int) => |row| row.numeric(0).to_integer().map(Value::Int),
        (Kind::Float, Kind::Int) => |row| rounded(row.float(0)).map(Value::Int),
        (Kind::Numeric | Kind::Float, Kind::Float) if *to == DataType::Float32 => |row| {
            let wide = row.float(0);
            let narrow = row.float(0) as f32;
            let fits = wide.is_finite() == narrow.is_finite() && (wide == 0.0) == (narrow == 0.0);
            if fits { Ok(Value::Float(wide)) } else { Err(out_of_range("real")) }
        },
        (Kind::Numeric, Kind::Float) => |row| Ok(Value::Float(row.float(0))),
        (Kind::Numeric | Kind::Float, Kind::Timestamp) => |row| rounded(row.float(0) * 1e6).map(Value::Int),
        (Kind::Timestamp, Kind::Date) => |row| Ok(Value::Int(row.int(0).div_euclid(DAY))),
        (Kind::Timestamp, Kind::Time) => |row| Ok(Value::Int(row.int(0).rem_euclid(DAY))),
        (Kind::Date, Kind::Timestamp) => {
            |row| row.int(0).checked_mul(DAY).map(Value::Int).ok_or_else(|| out_of_range("timestamp"))
        }
        (Kind::Time, Kind::Interval) => |row| Ok(Value::Interval(Interval::new(0, 0, row.int(0)))),
        (Kind::Interval, Kind::Time) => |row| Ok(Value::Int(row.interval(0).micros.rem_euclid(DAY))),
        (Kind::Interval, Kind::Int) => |row| Decimal::new(row.interval(0).length(), 0).to_integer().map(Value::Int),
        _ => return None,
    })
}

pub(super) fn rounded(value: f64) -> Result<i64> {
    let fits = (i64::MIN as f64..i64::MAX as f64).contains(&value);
    if fits { Ok(value.round_ties_even() as i64) } else { Err(out_of_range("bigint")) }
}

pub(super) fn parser(to: &DataType) -> Option<Conversion> {
    fn timestamp(row: &Row) -> Result<(i64, i64, calendar::Zone)> {
        calendar::parse(row.text(0)).ok_or_else(|| invalid_input("date or timestamp in ISO 8601", row.text(0)))
    }
    Some(match Kind::of(to) {
        Kind::Int if *to == DataType::UInt64 => return None,
        Kind::Int => {
            |row| row.text(0).trim().parse().map(Value::Int).map_err(|_| invalid_input("integer", row.text(0)))
        }
        Kind::Float if *to == DataType::Float32 => |row| parse_float::<f32>(row.text(0)),
        Kind::Float => |row| parse_float::<f64>(row.text(0)),
        Kind::Numeric => |row| Decimal::parse(row.text(0)).map(Value::Numeric),
        Kind::Interval => |row| Interval::parse(row.text(0)).map(Value::Interval),
        Kind::Bytes => |row| Ok(Value::Bytes(unescaped(row.text(0)).unwrap_or_else(|| row.text(0).into()))),
        Kind::Date => |row| Ok(Value::Int(timestamp(row)?.0 / DAY)),
        Kind::Timestamp if matches!(to, DataType::Timestamp(_, None)) => {
            |row| timestamp(row).map(|(day, time, _)| Value::Int(day + time))
        }
        Kind::Timestamp => {
            |row| timestamp(row).and_then(|(day, time, zone)| zone.to_instant(day + time)).map(Value::Int)
        }
        Kind::Time => |row| {
            let time = calendar::parse_time(row.text(0)).filter(|_| !row.text(0).trim().is_empty());
            time.map(|(time, _)| Value::Int(time)).ok_or_else(|| invalid_input("time", row.text(0)))
        },
        _ => return None,
    })
}

fn parse_float<T: FromStr + Into<f64>>(text: &str) -> Result<Value> {
    let value: f64 = text.trim().parse::<T>().map_err(|_| invalid_input("floating-point number", text))?.into();
    if value.is_infinite() && text.contains(|c: char| c.is_ascii_digit()) {
        return Err(out_of_range("a floating-point number"));
    }
    Ok(Value::Float(value))
}

/// The bytes of `\xff` or `a\377`.
fn unescaped(mut text: &str) -> Option<Vec<u8>> {
    if let Some(hex) = text.strip_prefix("\\x") {
        return (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok()).collect();
    }
    let mut bytes = Vec::new();
    while let Some((before, after)) = text.split_once('\\') {
        let (byte, length) =
            if after.starts_with('\\') { (b'\\', 1) } else { (u8::from_str_radix(after.get(..3)?, 8).ok()?, 3) };
        bytes.extend(before.bytes().chain([byte]));
        text = &after[length..];
    }
    bytes.extend(text.bytes());
    Some(bytes)
}

fn printer(from: &DataType) -> Option<Conversion> {
    Some(match Kind::of(from) {
        // With Arrow's cast, the optimizer would compare `n::text` as a number.
        Kind::Int if *from != DataType::UInt64 => |row| Ok(Value::Text(row.int(0).to_string())),
        Kind::Numeric => |row| Ok(Value::Text(row.numeric(0).to_string())),
        Kind::Float if *from == DataType::Float32 => |row| Ok(Value::Text(float_text(row.float(0) as f32, 6))),
        Kind::Float => |row| Ok(Value::Text(float_text(row.float(0), 15))),
        Kind::Time => |row| Ok(Value::Text(clock_text(row.int(0)))),
        Kind::Timestamp if matches!(from, DataType::Timestamp(_, None)) => {
            |row| calendar::text(row.int(0)).map(Value::Text)
        }
        Kind::Timestamp => |row| Ok(Value::Text(calendar::text(row.int(0))? + "+00")),
        Kind::Interval => |row| Ok(Value::Text(row.interval(0).to_string())),
        _ => return None,
    })
}

fn float_text(value: impl Display + LowerExp, digits: i32) -> String {
    match format!("{value:e}").split_once('e').map(|(mantissa, exponent)| (mantissa, exponent.parse::<i32>())) {
        Some((mantissa, Ok(exponent))) if !(-4..digits).contains(&exponent) => format!("{mantissa}e{exponent:+03}"),
        _ => value.to_string().replace("inf", "Infinity"),
    }
}
