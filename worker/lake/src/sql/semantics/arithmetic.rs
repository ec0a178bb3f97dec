//! The arithmetic operators, on numbers and on times. An overflow or a division by zero is an error.

use super::calendar;
use super::decimal::{self, VARIABLE_SCALE};
use super::interval::{DAY, Interval};
use super::kernel::{Row, Value, checked_cast, map_rows, per_batch, per_row};
use super::narrow::{self, Operation};
use super::operand::{INTERVAL, Kind, Operand, TIME, TIMESTAMP, standard, unified, wider};
use crate::sql::error::{division_by_zero, out_of_range};
use crate::sql::types::Type;
use datafusion::arrow::array::{ArrayRef, AsArray, Datum, Scalar, new_empty_array};
use datafusion::arrow::compute::kernels::numeric;
use datafusion::arrow::datatypes::{DataType, Float64Type};
use datafusion::arrow::error::ArrowError;
use datafusion::error::Result;
use datafusion::logical_expr::Operator::{self, Divide, Minus, Modulo, Multiply, Plus};
use std::sync::Arc;

fn name(operator: Operator) -> &'static str {
    match operator {
        Plus => "add",
        Minus => "subtract",
        Multiply => "multiply",
        Divide => "divide",
        _ => "modulo",
    }
}

/// `None` if PostgreSQL has no such operator.
pub(super) fn apply(left: Operand, operator: Operator, right: Operand) -> Result<Option<Operand>> {
    let left = with_type(left, operator, &right)?;
    let right = with_type(right, operator, &left)?;
    Ok(Some(match (left.kind(), right.kind()) {
        (Kind::Int, Kind::Int) => {
            let operands = unified(vec![left, right])?;
            let returns = operands[0].data_type.clone();
            per_batch(name(operator), operands, &returns, move |arrays| checked(operator, arrays))
        }
        (Kind::Int | Kind::Numeric, Kind::Int | Kind::Numeric) => exact(left, operator, right),
        (first, second) if first.is_number() && second.is_number() => {
            let returns = if left.data_type == right.data_type { left.data_type.clone() } else { DataType::Float64 };
            let operands = vec![left.to(&returns)?, right.to(&returns)?];
            per_batch(name(operator), operands, &returns, move |arrays| floating(operator, arrays))
        }
        _ => return temporal(left, operator, right),
    }))
}

/// Gives a quoted literal or NULL its type.
fn with_type(operand: Operand, operator: Operator, other: &Operand) -> Result<Operand> {
    let is_timestamp = operand.text().is_none_or(|text| calendar::parse(text).is_some());
    match (other.kind(), operator) {
        _ if !operand.is_untyped() => Ok(operand),
        (Kind::Null, _) => operand.to(&DataType::Int32),
        (Kind::Numeric, _) => operand.into_numeric(),
        (Kind::Interval, Multiply | Divide) => operand.to(&DataType::Float64),
        (Kind::Interval, _) if is_timestamp && operand.text().is_some() => operand.to(&TIMESTAMP),
        (Kind::Timestamp | Kind::Time, Plus) => operand.to(&INTERVAL),
        (Kind::Timestamp, Minus) if !is_timestamp => operand.to(&INTERVAL),
        _ => operand.to(&standard(&other.data_type)),
    }
}

fn checked(operator: Operator, arrays: &[ArrayRef]) -> Result<ArrayRef> {
    let datum = |array: &ArrayRef| -> Box<dyn Datum> {
        if array.len() == 1 { Box::new(Scalar::new(Arc::clone(array))) } else { Box::new(Arc::clone(array)) }
    };
    let kernel = match operator {
        Plus => numeric::add,
        Minus => numeric::sub,
        Multiply => numeric::mul,
        Divide => numeric::div,
        _ => numeric::rem,
    };
    kernel(&*datum(&arrays[0]), &*datum(&arrays[1])).map_err(|error| match error {
        ArrowError::DivideByZero => division_by_zero(),
        ArrowError::ArithmeticOverflow(_) => out_of_range(Type::of(arrays[0].data_type()).name()),
        other => other.into(),
    })
}

fn floating(operator: Operator, arrays: &[ArrayRef]) -> Result<ArrayRef> {
    let result = checked(operator, arrays)?;
    let doubles = checked_cast(&result, &DataType::Float64)?;
    if doubles.as_primitive::<Float64Type>().values().iter().all(|value| value.is_finite()) {
        return Ok(result);
    }
    map_rows(&[Arc::clone(&arrays[0]), Arc::clone(&arrays[1]), doubles], result.data_type(), &|row| {
        let [left, right, value] = [0, 1, 2].map(|argument| row.float(argument));
        if matches!(operator, Divide | Modulo) && right == 0.0 && !left.is_nan() {
            Err(division_by_zero())
        } else if value.is_infinite() && left.is_finite() && right.is_finite() {
            Err(out_of_range(Type::of(result.data_type()).name()))
        } else {
            Ok(Value::Float(value))
        }
    })
}

pub(super) fn exact(left: Operand, operator: Operator, right: Operand) -> Operand {
    // Arrow is faster, and exact unless it has to limit the precision.
    let narrow = [&left, &right]
        .map(|side| if side.kind() == Kind::Int { DataType::Decimal128(20, 0) } else { side.data_type.clone() });
    if matches!(operator, Plus | Minus | Multiply)
        && narrow.iter().all(|side| matches!(side, DataType::Decimal128(..)))
        && let Ok(empty) = checked(operator, &narrow.each_ref().map(new_empty_array))
        && matches!(empty.data_type(), DataType::Decimal128(..38, _))
    {
        let operands = vec![left.cast(&narrow[0]), right.cast(&narrow[1])];
        return per_batch(name(operator), operands, empty.data_type(), move |arrays| checked(operator, arrays));
    }
    let first = decimal::scale(&left.data_type);
    let second = decimal::scale(&right.data_type);
    let scale = match operator {
        Multiply => (first + second).min(VARIABLE_SCALE).max(first).max(second),
        Divide => VARIABLE_SCALE,
        _ => first.max(second),
    };
    // A fractional literal makes any result inferred; an inferred integer, such as a sum, does not.
    let is_inferred =
        [&left, &right].iter().any(|side| decimal::is_inferred(&side.data_type) && decimal::scale(&side.data_type) > 0)
            || [&left, &right].iter().all(|side| decimal::is_inferred(&side.data_type) || side.kind() == Kind::Int);
    let returns = decimal::data_type(scale, is_inferred);
    narrow::per_row(name(operator), Operation::Arithmetic(operator), vec![left, right], &returns, move |row| {
        let left = row.numeric(0);
        let right = row.numeric(1);
        let result = match operator {
            Plus => left.plus(right)?,
            Minus => left.plus(right.negated())?,
            Multiply => left.times(right, scale)?,
            Divide => left.divided_by(right)?,
            _ => left.modulo(right)?,
        };
        let underflows =
            matches!(operator, Multiply | Divide) && result.is_zero() && !left.is_zero() && !right.is_zero();
        if underflows {
            Err(out_of_range("numeric, which has 32 decimals; use double precision"))
        } else {
            Ok(Value::Numeric(result))
        }
    })
}

fn temporal(left: Operand, operator: Operator, right: Operand) -> Result<Option<Operand>> {
    use Kind::{Date, Float, Int, Numeric, Time, Timestamp};
    type Body = fn(&Row, i64) -> Result<Value>;
    let (returns, body): (DataType, Body) = match (left.kind(), operator, right.kind()) {
        (Int | Numeric | Time | Kind::Interval, Plus, Date | Timestamp)
        | (Kind::Interval, Plus, Time)
        | (Int | Numeric | Float, Multiply, Kind::Interval) => return temporal(right, operator, left),
        (Date, Plus | Minus, Kind::Interval | Time) | (Date, Minus, Timestamp) => {
            return temporal(left.to(&TIMESTAMP)?, operator, right);
        }
        (Timestamp, Minus, Date) => return temporal(left, operator, right.to(&TIMESTAMP)?),
        (Timestamp, Plus | Minus, Time) => return temporal(left, operator, right.to(&INTERVAL)?),
        (Date, Plus | Minus, Int | Numeric) if decimal::scale(&right.data_type) == 0 => {
            (DataType::Date32, |row, sign| {
                Ok(Value::Int(row.int(0).saturating_add(row.numeric(1).to_integer()?.saturating_mul(sign))))
            })
        }
        (Date, Minus, Date) => (DataType::Int64, |row, _| Ok(Value::Int(row.int(0) - row.int(1)))),
        (Timestamp | Time, Minus, other) if other == left.kind() => (INTERVAL, |row, _| {
            Ok(Value::Interval(Interval::from_length(i128::from(row.int(0)) - i128::from(row.int(1)))))
        }),
        (Timestamp, Plus | Minus, Kind::Interval) => {
            (standard(&left.data_type), |row, sign| calendar::add(row.int(0), row.interval(1), sign).map(Value::Int))
        }
        (Time, Plus | Minus, Kind::Interval) => {
            (TIME, |row, sign| Ok(Value::Int((row.int(0) + sign * row.interval(1).micros).rem_euclid(DAY))))
        }
        (Kind::Interval, Plus | Minus, Kind::Interval) => {
            (INTERVAL, |row, sign| Ok(Value::Interval(row.interval(0).plus(row.interval(1), sign))))
        }
        (Kind::Interval, Multiply, Int | Numeric | Float) => {
            (INTERVAL, |row, _| row.interval(0).scaled(|field| field * row.float(1)).map(Value::Interval))
        }
        (Kind::Interval, Divide, Int | Numeric | Float) => (INTERVAL, |row, _| match row.float(1) {
            0.0 => Err(division_by_zero()),
            divisor => row.interval(0).scaled(|field| field / divisor).map(Value::Interval),
        }),
        _ => return Ok(None),
    };
    let sign = if operator == Minus { -1 } else { 1 };
    Ok(Some(per_row(name(operator), vec![left, right], &returns, move |row| body(row, sign))))
}

pub(super) fn negate(operand: Operand) -> Result<Operand> {
    let operand = operand.standardized();
    let returns = operand.data_type.clone();
    Ok(match operand.expr.as_literal() {
        _ if returns.is_null() => operand,
        Some(value) if operand.kind() == Kind::Numeric && !value.is_null() => {
            Operand::constant(value.arithmetic_negate()?)
        }
        _ => per_batch("negate", vec![operand], &returns, |arrays| Ok(numeric::neg(&arrays[0])?)),
    })
}

/// A shift takes its count modulo the width of the type. The optimizer's rules for `#` lose nulls.
pub(super) fn bitwise(left: Operand, operator: Operator, right: Operand, is_int4: bool) -> Option<Operand> {
    let returns = wider(&left.data_type, &right.data_type).filter(DataType::is_integer)?;
    let name = format!("bits{}{operator}", if is_int4 { 32 } else { 64 });
    Some(per_row(&name, vec![left, right], &returns, move |row| {
        let value = row.int(0);
        let count = row.int(1) as u32;
        let is_int4 = is_int4 && i32::try_from(value).is_ok();
        Ok(Value::Int(match operator {
            Operator::BitwiseShiftLeft if is_int4 => (value as i32).wrapping_shl(count).into(),
            Operator::BitwiseShiftLeft => value.wrapping_shl(count),
            Operator::BitwiseShiftRight => value.wrapping_shr(if is_int4 { count % 32 } else { count }),
            _ => value ^ row.int(1),
        }))
    }))
}
