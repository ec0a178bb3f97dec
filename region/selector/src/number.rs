//! Numbers in selectors and properties: integers are exact, everything else is a double.

use std::cmp::Ordering;

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Number {
    whole: Option<i128>,
    real: f64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl Number {
    pub(super) const ZERO: Self = Self::integer(0);

    pub(super) const fn integer(whole: i128) -> Self {
        Self { whole: Some(whole), real: whole as f64 }
    }

    pub(super) fn double(real: f64) -> Self {
        Self { whole: None, real }
    }

    /// A decimal number.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let real: f64 = text.trim().parse().ok().filter(|real: &f64| real.is_finite())?;
        Some(Self { whole: text.trim().parse().ok(), real })
    }

    /// The nearest value of a Java `float`.
    pub(super) fn to_float(self) -> Self {
        Self::double(f64::from(self.real as f32))
    }

    /// As in Java's `Double.compareTo`, NaN is greater than any number.
    pub(super) fn compare(self, other: Self) -> Ordering {
        match (self.whole, other.whole) {
            (Some(one), Some(other)) => one.cmp(&other),
            _ => self.real.partial_cmp(&other.real).unwrap_or_else(|| self.real.is_nan().cmp(&other.real.is_nan())),
        }
    }

    /// As in DataStax's filter, division keeps the fraction even for integers.
    pub(super) fn apply(self, operator: Operator, other: Self) -> Self {
        let exact = |apply: fn(i128, i128) -> Option<i128>| apply(self.whole?, other.whole?);
        let (whole, real) = match operator {
            Operator::Add => (exact(i128::checked_add), self.real + other.real),
            Operator::Subtract => (exact(i128::checked_sub), self.real - other.real),
            Operator::Multiply => (exact(i128::checked_mul), self.real * other.real),
            Operator::Divide => (None, self.real / other.real),
            Operator::Remainder => (exact(i128::checked_rem), self.real % other.real),
        };
        whole.map_or_else(|| Self::double(real), Self::integer)
    }
}
