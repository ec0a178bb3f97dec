//! Mathematical functions.

use super::decimal::{self, Decimal, Rounding, VARIABLE_SCALE};
use super::kernel::{Value, per_row};
use super::narrow::{self, Operation};
use super::operand::{Kind, Operand};
use super::{arithmetic, sharing};
use crate::sql::error::{invalid_argument, out_of_range};
use datafusion::arrow::datatypes::DataType;
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, Operator};

pub(super) fn call(name: &str, arguments: &[Operand]) -> Result<Option<Operand>> {
    if !arguments.iter().all(|argument| argument.kind().is_number() || argument.kind() == Kind::Null) {
        return Ok(None);
    }
    let is_exact = arguments.iter().all(|argument| argument.kind() != Kind::Float);
    let is_inferred =
        arguments.first().is_some_and(|first| first.kind() != Kind::Numeric || decimal::is_inferred(&first.data_type));
    let all = arguments.to_vec();
    let whole = decimal::data_type(0, is_inferred);
    let rounding = match name {
        "round" => Rounding::Nearest,
        "floor" => Rounding::Floor,
        "ceil" => Rounding::Ceiling,
        _ => Rounding::TowardZero,
    };
    Ok(Some(match (name, arguments) {
        ("mod", [left, right]) => return arithmetic::apply(left.clone(), Operator::Modulo, right.clone()),
        ("div", [_, _]) if is_exact => per_row(name, all, &whole, move |row| {
            row.numeric(0).quotient(row.numeric(1), 0, rounding).map(Value::Numeric)
        }),
        ("floor", [value]) if let Some(operands) = time_bucket(value) => {
            per_row("floor_quotient", operands, &whole, move |row| {
                row.numeric(0).quotient(row.numeric(1), 0, rounding).map(Value::Numeric)
            })
        }
        ("round" | "trunc" | "floor" | "ceil", [value]) if value.kind() == Kind::Numeric => {
            per_row(name, all, &whole, move |row| row.numeric(0).round(0, rounding).map(Value::Numeric))
        }
        ("round", [value, digits]) if is_exact && let Some(scale @ 0..=38) = digits.integer() => {
            let returns = decimal::data_type(scale as i32, is_inferred);
            narrow::per_row(&format!("round<{scale}>"), Operation::Rescale, vec![value.clone()], &returns, |row| {
                Ok(Value::Numeric(row.numeric(0)))
            })
        }
        ("round" | "trunc", [_, digits]) if is_exact => {
            let scale = digits.integer().map_or(VARIABLE_SCALE, |digits| digits.clamp(0, 38) as i32);
            per_row(name, all, &decimal::data_type(scale, is_inferred), move |row| {
                let value = row.numeric(0);
                let digits = row.numeric(1).to_integer()?;
                value.round(digits.clamp(-200, value.scale.into()) as i32, rounding).map(Value::Numeric)
            })
        }
        ("sign", [value]) if value.kind() == Kind::Numeric => per_row(name, all, &whole, |row| {
            Ok(Value::Numeric(Decimal { units: row.numeric(0).units.signum(), scale: 0 }))
        }),
        ("power", [base, exponent])
            if base.kind() == Kind::Numeric
                && let Some(count @ 1..=4) = exponent.integer() =>
        {
            let raised = |base: &Operand| {
                (1..count).fold(base.clone(), |product, _| arithmetic::exact(product, Operator::Multiply, base.clone()))
            };
            let expr = sharing::once("product", vec![base.clone()], 1, &|all| Ok(raised(&all[0]).expr))?;
            Operand { expr, ..raised(base) }
        }
        ("factorial", [value]) if value.kind() == Kind::Int => per_row(name, all, &whole, |row| match row.int(0) {
            ..0 => Err(invalid_argument("factorial is not defined for a negative number")),
            last => (1..=last)
                .try_fold(Decimal::new(1, 0), |product, next| product.times(Decimal::new(next.into(), 0), 0))
                .map(Value::Numeric),
        }),
        _ => return Ok(floating(name, all)),
    }))
}

/// The operands of `extract(epoch FROM time) / constant`. Dashboards round it down in every row, which needs no decimals.
fn time_bucket(value: &Operand) -> Option<Vec<Operand>> {
    let Expr::ScalarFunction(division) = &value.expr else { return None };
    let [seconds @ Expr::ScalarFunction(field), Expr::Literal(step, _)] = division.args.as_slice() else { return None };
    let seconds = Operand { expr: seconds.clone(), data_type: decimal::data_type(6, true) };
    (division.name() == "divide" && field.name() == "extract_epoch")
        .then(|| vec![seconds, Operand::constant(step.clone())])
}

/// Computes in doubles. A NaN or an infinity that no argument explains is an error.
fn floating(name: &str, arguments: Vec<Operand>) -> Option<Operand> {
    let body: fn(f64, f64) -> f64 = match (name, arguments.len()) {
        ("round", 1) => |x, _| x.round_ties_even(),
        ("trunc", 1) => |x, _| x.trunc(),
        ("floor", 1) => |x, _| x.floor(),
        ("ceil", 1) => |x, _| x.ceil(),
        ("sign", 1) => |x, _| f64::from(i8::from(x > 0.0) - i8::from(x < 0.0)),
        ("sqrt", 1) => |x, _| x.sqrt(),
        ("exp", 1) => |x, _| x.exp(),
        ("ln", 1) => |x, _| x.ln(),
        ("log" | "log10", 1) => |x, _| x.log10(),
        ("log", 2) => logarithm,
        ("power", 2) => f64::powf,
        ("sin", 1) => |x, _| x.sin(),
        ("cos", 1) => |x, _| x.cos(),
        ("tan", 1) => |x, _| x.tan(),
        ("asin", 1) => |x, _| x.asin(),
        ("acos", 1) => |x, _| x.acos(),
        ("acosh", 1) => |x, _| x.acosh(),
        ("atanh", 1) => |x, _| x.atanh(),
        _ => return None,
    };
    let function = name.to_owned();
    Some(per_row(name, arguments, &DataType::Float64, move |row| {
        let x = row.float(0);
        let y = if row.has(1) { row.float(1) } else { 0.0 };
        match body(x, y) {
            result if result.is_finite() || x.is_nan() || y.is_nan() => Ok(Value::Float(result)),
            result if result.is_nan() || x == 0.0 => {
                Err(invalid_argument(format!("{function} is not defined for {x}; exclude such values with CASE")))
            }
            _ if x.is_finite() && y.is_finite() && function != "atanh" => Err(out_of_range("double precision")),
            infinite => Ok(Value::Float(infinite)),
        }
    }))
}

/// Exact for a power of the base.
fn logarithm(base: f64, value: f64) -> f64 {
    let result = if base > 0.0 { value.ln() / base.ln() } else { f64::NAN };
    if base.powf(result.round()) == value { result.round() } else { result }
}
