//! PostgreSQL's `numeric`, in 256 bits. All values of an expression have one scale.

use super::operand::Operand;
use crate::sql::error::{division_by_zero, invalid_input, out_of_range};
use datafusion::arrow::array::{Array, AsArray};
use datafusion::arrow::datatypes::{DataType, Decimal256Type, i256};
use datafusion::common::ScalarValue;
use datafusion::error::Result;
use num_bigint::BigInt;
use std::fmt;
use std::sync::LazyLock;

/// For an expression whose scale in PostgreSQL depends on the value. It is shown without trailing zeros.
pub(super) const VARIABLE_SCALE: i32 = 32;
const PRECISION: u8 = 76;
/// Marks a numeric that comes from a literal or from integers, not from a declared type. In JSON it is a number.
const INFERRED_PRECISION: u8 = 75;
/// The significant digits that a quotient has at least.
pub(super) const QUOTIENT_DIGITS: i32 = 16;

static POWERS: LazyLock<Vec<i256>> =
    LazyLock::new(|| std::iter::successors(Some(i256::ONE), |power| power.checked_mul(i256::from_i128(10))).collect());

pub(super) fn power(exponent: i32) -> Result<i256> {
    POWERS.get(exponent.max(0) as usize).copied().ok_or_else(|| out_of_range("numeric"))
}

/// `weight` is the estimated position of the quotient's first digit in base 10,000.
pub(super) fn quotient_scale(weight: i32, operand_scale: i32) -> i32 {
    (QUOTIENT_DIGITS - 4 * weight).max(operand_scale).clamp(0, VARIABLE_SCALE)
}

pub(super) fn data_type(scale: i32, is_inferred: bool) -> DataType {
    let precision = if is_inferred { INFERRED_PRECISION } else { PRECISION };
    DataType::Decimal256(precision, scale.clamp(0, precision.into()) as i8)
}

pub(crate) fn is_inferred(data_type: &DataType) -> bool {
    matches!(data_type, DataType::Decimal256(INFERRED_PRECISION, _))
}

pub(super) fn scale(data_type: &DataType) -> i32 {
    if let DataType::Decimal128(_, scale) | DataType::Decimal256(_, scale) = data_type { (*scale).into() } else { 0 }
}

/// `None` unless the array has computed numerics.
pub(crate) fn numeric_text(array: &dyn Array, row: usize) -> Option<String> {
    let units = array.as_primitive_opt::<Decimal256Type>()?.value(row);
    Some(Decimal { units, scale: scale(array.data_type()) }.to_string())
}

pub(super) fn literal(text: &str, is_inferred: bool) -> Result<Operand> {
    let value = Decimal::parse(text)?;
    let value = value.fit(&data_type(value.scale, is_inferred))?;
    let precision = if is_inferred { INFERRED_PRECISION } else { PRECISION };
    Ok(Operand::constant(ScalarValue::Decimal256(Some(value.units), precision, value.scale as i8)))
}

#[derive(Clone, Copy)]
pub(super) enum Rounding {
    /// A half is rounded away from zero.
    Nearest,
    TowardZero,
    Floor,
    Ceiling,
}

/// `left * right / divisor`, where the product may exceed 256 bits.
fn multiply_divide(left: i256, right: i256, divisor: i256, rounding: Rounding) -> Result<i256> {
    if divisor == i256::ZERO {
        return Err(division_by_zero());
    }
    let narrow = || {
        let product = left.to_i128()?.checked_mul(right.to_i128()?)?;
        let divisor = divisor.to_i128()?;
        let quotient = product.checked_div(divisor)?;
        Some((i256::from_i128(quotient), i256::from_i128(product - quotient * divisor)))
    };
    let wide = || left.checked_mul(right).map(|product| (product.wrapping_div(divisor), product.wrapping_rem(divisor)));
    let unbounded = || {
        let [left, right, divisor] =
            [left, right, divisor].map(|part| BigInt::from_signed_bytes_le(&part.to_le_bytes()));
        let product = left * right;
        i256::from_string(&(&product / &divisor).to_string()).zip(i256::from_string(&(product % divisor).to_string()))
    };
    let (quotient, rest) = narrow().or_else(wide).or_else(unbounded).ok_or_else(|| out_of_range("numeric"))?;
    let is_negative = rest.is_negative() != divisor.is_negative();
    let rounds_away = match rounding {
        _ if rest == i256::ZERO => false,
        Rounding::Nearest => rest.wrapping_abs() >= divisor.wrapping_abs().wrapping_sub(rest.wrapping_abs()),
        Rounding::TowardZero => false,
        Rounding::Floor => is_negative,
        Rounding::Ceiling => !is_negative,
    };
    let step = if is_negative { i256::MINUS_ONE } else { i256::ONE };
    Ok(if rounds_away { quotient.wrapping_add(step) } else { quotient })
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Decimal {
    pub units: i256,
    pub scale: i32,
}

impl Decimal {
    pub(super) fn new(units: i128, scale: i32) -> Self {
        Self { units: i256::from_i128(units), scale }
    }

    pub(super) fn parse(text: &str) -> Result<Self> {
        let (mantissa, exponent) = text.trim().split_once(['e', 'E']).unwrap_or_else(|| (text.trim(), "0"));
        let unsigned = mantissa.strip_prefix(['+', '-']).unwrap_or(mantissa);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let digits = [whole, fraction].concat();
        let is_valid = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        let exponent =
            exponent.parse::<i16>().ok().filter(|_| is_valid).ok_or_else(|| invalid_input("numeric", text))?;
        let units = i256::from_string(&digits).ok_or_else(|| out_of_range("numeric"))?;
        let value = Self { units, scale: fraction.len() as i32 - i32::from(exponent) };
        Ok(if mantissa.starts_with('-') { value.negated() } else { value })
    }

    pub(super) fn to_float(mut self) -> f64 {
        self = self.trimmed();
        match self.units.to_i128() {
            Some(units) if units.unsigned_abs() < 1 << 53 && (0..16).contains(&self.scale) => {
                units as f64 / 10i64.pow(self.scale as u32) as f64
            }
            _ => format!("{}e{}", self.units, -self.scale).parse().unwrap_or(f64::NAN),
        }
    }

    pub(super) fn to_integer(self) -> Result<i64> {
        let units = self.round(0, Rounding::Nearest)?.units.to_i128();
        units.and_then(|units| units.try_into().ok()).ok_or_else(|| out_of_range("bigint"))
    }

    pub(super) fn round(self, scale: i32, rounding: Rounding) -> Result<Self> {
        let units = match scale - self.scale {
            0 => self.units,
            more @ 1.. => self.units.checked_mul(power(more)?).ok_or_else(|| out_of_range("numeric"))?,
            fewer => multiply_divide(self.units, i256::ONE, power((-fewer).min(PRECISION.into()))?, rounding)?,
        };
        Ok(Self { units, scale })
    }

    /// Rounds to the type's scale, and checks its precision.
    pub(super) fn fit(self, data_type: &DataType) -> Result<Self> {
        let (DataType::Decimal128(precision, scale) | DataType::Decimal256(precision, scale)) = *data_type else {
            return Ok(self);
        };
        let rounded = self.round(scale.into(), Rounding::Nearest)?;
        if rounded.units.wrapping_abs() >= power(precision.into())? {
            return Err(out_of_range(&format!("numeric({precision},{scale})")));
        }
        Ok(rounded)
    }

    pub(super) fn is_zero(self) -> bool {
        self.units == i256::ZERO
    }

    pub(super) fn negated(self) -> Self {
        Self { units: self.units.wrapping_neg(), ..self }
    }

    fn aligned(self, other: Self, operation: fn(i256, i256) -> Result<i256>) -> Result<Self> {
        let scale = self.scale.max(other.scale);
        let units =
            operation(self.round(scale, Rounding::Nearest)?.units, other.round(scale, Rounding::Nearest)?.units)?;
        Ok(Self { units, scale })
    }

    pub(super) fn plus(self, other: Self) -> Result<Self> {
        self.aligned(other, |left, right| left.checked_add(right).ok_or_else(|| out_of_range("numeric")))
    }

    pub(super) fn modulo(self, other: Self) -> Result<Self> {
        self.aligned(other, |left, right| left.checked_rem(right).ok_or_else(division_by_zero))
    }

    pub(super) fn times(self, other: Self, scale_max: i32) -> Result<Self> {
        let exact = self.scale + other.scale;
        let units = multiply_divide(self.units, other.units, power(exact - scale_max)?, Rounding::Nearest)?;
        Ok(Self { units, scale: exact.min(scale_max) })
    }

    pub(super) fn quotient(self, divisor: Self, scale: i32, rounding: Rounding) -> Result<Self> {
        let divisor = divisor.round(divisor.scale.max(self.scale - scale), rounding)?;
        let units = multiply_divide(self.units, power(scale + divisor.scale - self.scale)?, divisor.units, rounding)?;
        Ok(Self { units, scale })
    }

    /// Rounds where PostgreSQL does, which estimates the quotient's size in base 10,000.
    pub(super) fn divided_by(self, divisor: Self) -> Result<Self> {
        let dividend = self.trimmed();
        let divisor = divisor.trimmed();
        let (weight, digit) = dividend.leading_digit()?;
        let (divisor_weight, divisor_digit) = divisor.leading_digit()?;
        let scale = quotient_scale(
            weight - divisor_weight - i32::from(digit <= divisor_digit),
            dividend.scale.max(divisor.scale),
        );
        dividend.quotient(divisor, scale, Rounding::Nearest)
    }

    /// The position and the value of the first digit in base 10,000.
    fn leading_digit(self) -> Result<(i32, i256)> {
        let digits = POWERS.partition_point(|power| *power <= self.units.wrapping_abs()) as i32;
        let weight = if digits == 0 { 0 } else { (digits - 1 - self.scale).div_euclid(4) };
        Ok((weight, self.round(-4 * weight, Rounding::TowardZero)?.units.wrapping_abs()))
    }

    fn trimmed(mut self) -> Self {
        if self.scale == VARIABLE_SCALE {
            for zeros in [32, 16, 8, 4, 2, 1] {
                let power = POWERS[zeros as usize];
                if self.scale >= zeros && self.units.wrapping_rem(power) == i256::ZERO {
                    self = Self { units: self.units.wrapping_div(power), scale: self.scale - zeros };
                }
            }
        }
        self
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { units, scale } = self.trimmed();
        let decimals = scale.max(0) as usize;
        let zeros = "0".repeat((-scale).max(0) as usize);
        let digits = format!("{:0>width$}", units.wrapping_abs().to_string(), width = decimals + 1);
        let (whole, fraction) = digits.split_at(digits.len() - decimals);
        let sign = if units.is_negative() { "-" } else { "" };
        let point = if decimals > 0 { "." } else { "" };
        write!(formatter, "{sign}{whole}{zeros}{point}{fraction}")
    }
}
