//! Fast paths of `numeric` for values of ordinary size. A batch with any other value is computed row by row.

use super::decimal::{self, QUOTIENT_DIGITS, VARIABLE_SCALE, power};
use super::kernel::{Row, Value, at, checked_cast, map_rows, per_batch, row_count};
use super::operand::Operand;
use datafusion::arrow::array::{Array, ArrayRef, AsArray, Decimal128Array, Decimal256Array};
use datafusion::arrow::buffer::NullBuffer;
use datafusion::arrow::datatypes::{DataType, Decimal256Type, Int64Type, i256};
use datafusion::error::Result;
use datafusion::logical_expr::Operator;
use std::sync::Arc;

static POWERS: [i128; 39] = {
    let mut powers = [1; 39];
    let mut exponent = 1;
    while exponent < powers.len() {
        powers[exponent] = powers[exponent - 1] * 10;
        exponent += 1;
    }
    powers
};

#[derive(Clone, Copy)]
pub(super) enum Operation {
    Arithmetic(Operator),
    /// Rounds the first operand to the scale of the result.
    Rescale,
}

/// Like `kernel::per_row`, for a `body` that computes `operation`.
pub(super) fn per_row(
    name: &str,
    operation: Operation,
    arguments: Vec<Operand>,
    returns: &DataType,
    body: impl Fn(&Row) -> Result<Value> + Send + Sync + 'static,
) -> Operand {
    let to = returns.clone();
    per_batch(name, arguments, returns, move |arrays| {
        compute(operation, arrays, &to).map_or_else(|| map_rows(arrays, &to, &body), Ok)
    })
}

fn compute(operation: Operation, arrays: &[ArrayRef], to: &DataType) -> Option<ArrayRef> {
    let DataType::Decimal256(precision, _) = *to else { return None };
    let left = arrays.first()?;
    let right = arrays.last()?;
    let [first, second, scale] = [left.data_type(), right.data_type(), to].map(decimal::scale);
    let batch = Batch { left: units(left)?, right: units(right)?, rows: row_count(arrays) };
    let results = match operation {
        // Every result below has at most 71 digits.
        _ if precision < 71 || scale > VARIABLE_SCALE || first.min(second) < 0 => None,
        Operation::Rescale if scale < first => {
            let divisor = ten_to(first - scale)?;
            batch.map(|value, _| rounded_quotient(value, divisor).map(i256::from_i128))
        }
        Operation::Rescale => {
            let factor = power(scale - first).ok()?;
            batch.map(|value, _| Some(i256::from_i128(value).wrapping_mul(factor)))
        }
        Operation::Arithmetic(operator @ (Operator::Plus | Operator::Minus)) => {
            let sign = if operator == Operator::Plus { 1 } else { -1 };
            let factors = (ten_to(scale - first)?, sign * ten_to(scale - second)?);
            batch.map(|left, right| {
                product(left, factors.0)?.checked_add(product(right, factors.1)?).map(i256::from_i128)
            })
        }
        Operation::Arithmetic(Operator::Multiply) if scale == first + second => {
            batch.map(|left, right| product(left, right).map(i256::from_i128))
        }
        Operation::Arithmetic(Operator::Divide) if first.max(second) < VARIABLE_SCALE => batch
            .terminating_quotients(first - second)
            .or_else(|| batch.map(|left, right| quotient((left, first), (right, second)))),
        Operation::Arithmetic(_) => None,
    };
    Some(Arc::new(results?.with_data_type(to.clone())))
}

fn units(array: &ArrayRef) -> Option<Decimal128Array> {
    match array.data_type() {
        _ if array.null_count() == array.len() => None,
        DataType::Decimal128(..) => Some(array.as_primitive().clone()),
        DataType::Decimal256(..) => {
            array.as_primitive::<Decimal256Type>().try_unary(|units| units.to_i128().ok_or(())).ok()
        }
        other if other.is_integer() => {
            Some(checked_cast(array, &DataType::Int64).ok()?.as_primitive::<Int64Type>().unary(i128::from))
        }
        _ => None,
    }
}

/// A constant has one row, and is not null.
struct Batch {
    left: Decimal128Array,
    right: Decimal128Array,
    rows: usize,
}

impl Batch {
    fn map(&self, operation: impl Fn(i128, i128) -> Option<i256>) -> Option<Decimal256Array> {
        let [left, right] = [&self.left, &self.right].map(|side| side.nulls().filter(|_| side.len() == self.rows));
        let nulls = NullBuffer::union(left, right);
        let mut results = Vec::with_capacity(self.rows);
        let left: &[i128] = self.left.values();
        let right: &[i128] = self.right.values();
        for row in 0..self.rows {
            results.push(match operation(left[at(left.len(), row)], right[at(right.len(), row)]) {
                Some(result) => result,
                None if nulls.as_ref()?.is_null(row) => i256::ZERO,
                None => return None,
            });
        }
        Some(Decimal256Array::new(results.into(), nulls))
    }

    /// A division by a constant such as 100.0 is a multiplication, if the quotient is too short to be rounded.
    fn terminating_quotients(&self, scale: i32) -> Option<Decimal256Array> {
        let divisor = (self.right.len() == 1).then(|| self.right.value(0))?;
        let zeros = POWERS.iter().position(|power| power.checked_rem(divisor) == Some(0))?;
        let padding = Some(VARIABLE_SCALE - scale - zeros as i32).and_then(ten_to).map(i256::from_i128)?;
        let factor = POWERS[zeros] / divisor;
        let limit = ten_to(QUOTIENT_DIGITS)?.unsigned_abs();
        self.map(|dividend, _| {
            let digits = product(dividend, factor).filter(|digits| digits.unsigned_abs() < limit)?;
            Some(i256::from_i128(digits).wrapping_mul(padding))
        })
    }
}

fn ten_to(exponent: i32) -> Option<i128> {
    POWERS.get(exponent as usize).copied()
}

fn product(left: i128, right: i128) -> Option<i128> {
    match (i64::try_from(left), i64::try_from(right)) {
        (Ok(left), Ok(right)) => Some(i128::from(left) * i128::from(right)),
        _ => left.checked_mul(right),
    }
}

fn rounded_quotient(dividend: i128, divisor: i128) -> Option<i128> {
    dividend.checked_add(dividend.signum() * (divisor / 2).abs())?.checked_div(divisor)
}

/// Like `Decimal::divided_by`, for units with their scales.
fn quotient(dividend: (i128, i32), divisor: (i128, i32)) -> Option<i256> {
    if dividend.0 == 0 && divisor.0 != 0 {
        return Some(i256::ZERO);
    }
    let (weight, digit) = leading_digit(dividend)?;
    let (divisor_weight, divisor_digit) = leading_digit(divisor)?;
    let scale =
        decimal::quotient_scale(weight - divisor_weight - i32::from(digit <= divisor_digit), dividend.1.max(divisor.1));
    let units = rounded_quotient(product(dividend.0, ten_to(scale + divisor.1 - dividend.1)?)?, divisor.0)?;
    (units != 0).then_some(i256::from_i128(units).wrapping_mul(i256::from_i128(ten_to(VARIABLE_SCALE - scale)?)))
}

fn leading_digit((units, scale): (i128, i32)) -> Option<(i32, u64)> {
    let units = u64::try_from(units.unsigned_abs()).ok()?;
    let weight = (units.checked_ilog10()? as i32 - scale).div_euclid(4);
    let shift = scale + 4 * weight;
    let factor = ten_to(shift.abs())? as u64;
    Some((weight, if shift < 0 { units * factor } else { units / factor }))
}
