//! An expression with its type, and PostgreSQL's rules for the common type of several.

use super::{decimal, mirrored};
use crate::sql::types::UTC;
use datafusion::arrow::datatypes::{DataType, IntervalUnit, TimeUnit};
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::error::Result;
use datafusion::logical_expr::{Expr, ExprSchemable, cast, lit};

pub(super) const TIMESTAMP: DataType = DataType::Timestamp(TimeUnit::Microsecond, None);
pub(super) const TIME: DataType = DataType::Time64(TimeUnit::Microsecond);
pub(super) const INTERVAL: DataType = DataType::Interval(IntervalUnit::MonthDayNano);

pub(super) fn timestamptz() -> DataType {
    DataType::Timestamp(TimeUnit::Microsecond, Some(UTC.into()))
}

/// A type without its size, scale or time zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Null,
    Bool,
    Int,
    Numeric,
    Float,
    Text,
    Bytes,
    Date,
    Time,
    Timestamp,
    Interval,
    List,
    Other,
}

impl Kind {
    pub(super) fn of(data_type: &DataType) -> Self {
        match data_type {
            DataType::Null => Self::Null,
            DataType::Boolean => Self::Bool,
            DataType::Decimal128(..) | DataType::Decimal256(..) => Self::Numeric,
            DataType::Float32 | DataType::Float64 => Self::Float,
            DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => Self::Text,
            DataType::Binary | DataType::LargeBinary | DataType::BinaryView => Self::Bytes,
            DataType::Date32 => Self::Date,
            DataType::Time32(_) | DataType::Time64(_) => Self::Time,
            DataType::Timestamp(..) => Self::Timestamp,
            DataType::Interval(_) | DataType::Duration(_) => Self::Interval,
            DataType::List(_) => Self::List,
            DataType::Dictionary(_, values) => Self::of(values),
            other if other.is_integer() => Self::Int,
            _ => Self::Other,
        }
    }

    pub(super) fn is_number(self) -> bool {
        matches!(self, Self::Int | Self::Numeric | Self::Float)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Operand {
    pub expr: Expr,
    pub data_type: DataType,
}

impl Operand {
    pub(super) fn new(expr: Expr, schema: &DFSchema) -> Result<Self> {
        Ok(Self { data_type: expr.get_type(schema)?, expr })
    }

    pub(super) fn all<'a>(exprs: impl IntoIterator<Item = &'a Expr>, schema: &DFSchema) -> Result<Vec<Self>> {
        exprs.into_iter().map(|expr| Self::new(expr.clone(), schema)).collect()
    }

    pub(super) fn constant(value: impl Into<ScalarValue>) -> Self {
        let value: ScalarValue = value.into();
        Self { data_type: value.data_type(), expr: lit(value) }
    }

    pub(super) fn boolean(expr: Expr) -> Self {
        Self { expr, data_type: DataType::Boolean }
    }

    pub(super) fn kind(&self) -> Kind {
        Kind::of(&self.data_type)
    }

    pub(super) fn text(&self) -> Option<&str> {
        self.expr.as_literal()?.try_as_str()?
    }

    pub(super) fn integer(&self) -> Option<i64> {
        match &self.expr {
            Expr::Cast(cast) if self.kind() == Kind::Int => Self::constant(cast.expr.as_literal()?.clone()).integer(),
            Expr::Literal(ScalarValue::Int64(value), _) => *value,
            _ => None,
        }
    }

    /// A quoted literal or NULL takes its type from its context.
    pub(super) fn is_untyped(&self) -> bool {
        self.kind() == Kind::Null || self.text().is_some()
    }

    pub(super) fn has_zone(&self) -> bool {
        matches!(self.data_type, DataType::Timestamp(_, Some(_)))
    }

    /// Arrow's cast, which the optimizer and pruning can look through.
    pub(super) fn cast(self, to: &DataType) -> Self {
        if self.data_type == *to { self } else { Self { expr: cast(self.expr, to.clone()), data_type: to.clone() } }
    }

    /// As DataFusion's own functions expect a number.
    pub(super) fn native(self) -> Result<Self> {
        match decimal::scale(&self.data_type) {
            _ if !decimal::is_inferred(&self.data_type) => Ok(self),
            0 => self.to(&DataType::Int64),
            _ => self.to(&DataType::Float64),
        }
    }
}

pub(super) fn expressions(operands: Vec<Operand>) -> Vec<Expr> {
    operands.into_iter().map(|operand| operand.expr).collect()
}

/// The type with PostgreSQL's resolution and signedness.
pub(super) fn standard(data_type: &DataType) -> DataType {
    match Kind::of(data_type) {
        Kind::Timestamp if matches!(data_type, DataType::Timestamp(_, None)) => TIMESTAMP,
        Kind::Timestamp => timestamptz(),
        Kind::Time => TIME,
        Kind::Interval => INTERVAL,
        // Without the name and the field ID that the elements have in a table.
        Kind::List if let Some(item) = element(data_type) => DataType::new_list(item.clone(), true),
        Kind::Int if !data_type.is_signed_integer() => DataType::Int64,
        _ => data_type.clone(),
    }
}

pub(super) fn wider(left: &DataType, right: &DataType) -> Option<DataType> {
    let left = standard(left);
    let right = standard(right);
    Some(match (Kind::of(&left), Kind::of(&right)) {
        _ if left == right => left,
        (Kind::Int, Kind::Int) | (Kind::Float, Kind::Float) => {
            std::cmp::max_by_key(left, right, DataType::primitive_width)
        }
        (_, Kind::Null) | (Kind::Float, Kind::Int | Kind::Numeric) | (Kind::Timestamp, Kind::Date) => left,
        (Kind::Null, _) | (Kind::Int | Kind::Numeric, Kind::Float) | (Kind::Date, Kind::Timestamp) => right,
        (Kind::Int | Kind::Numeric, Kind::Int | Kind::Numeric) => {
            let is_inferred = [&left, &right].iter().all(|side| side.is_integer() || decimal::is_inferred(side));
            decimal::data_type(decimal::scale(&left).max(decimal::scale(&right)), is_inferred)
        }
        // Outside mirrors, a uuid is text.
        (_, Kind::Text) if mirrored::is_uuid(&left) => left,
        (Kind::Text, _) if mirrored::is_uuid(&right) => right,
        (Kind::Other, Kind::Other) if mirrored::lacks_order(&left) || mirrored::lacks_order(&right) => return None,
        (Kind::Other, _) if let Some(plain) = mirrored::plain_type(&left) => wider(&plain, &right)?,
        (_, Kind::Other) if let Some(plain) = mirrored::plain_type(&right) => wider(&left, &plain)?,
        (Kind::Timestamp, Kind::Timestamp) => timestamptz(),
        (Kind::Text, Kind::Text) => DataType::Utf8,
        (Kind::Bytes, Kind::Bytes) => DataType::LargeBinary,
        _ => DataType::new_list(wider(element(&left)?, element(&right)?)?, true),
    })
}

pub(super) fn element(list: &DataType) -> Option<&DataType> {
    if let DataType::List(item) = list { Some(item.data_type()) } else { None }
}

/// `None` if PostgreSQL has no common type, which leaves the decision to DataFusion.
pub(super) fn common_type(operands: &[Operand]) -> Option<DataType> {
    let mut typed = operands.iter().filter(|operand| !operand.is_untyped());
    let common = typed.try_fold(DataType::Null, |common, operand| wider(&common, &operand.data_type))?;
    operands.iter().filter_map(Operand::text).try_fold(common, |common, text| match Kind::of(&common) {
        Kind::Null => Some(DataType::Utf8),
        Kind::Int if text.trim().parse::<i64>().is_err() => None,
        Kind::Numeric => wider(&common, &decimal::literal(text, true).ok()?.data_type),
        Kind::Other if mirrored::tag_of(&common).is_none() => None,
        _ => Some(common),
    })
}

/// Converts the operands to their common type, if they have one.
pub(super) fn unified(operands: Vec<Operand>) -> Result<Vec<Operand>> {
    let Some(common) = common_type(&operands) else { return Ok(operands) };
    operands.into_iter().map(|operand| operand.to(&common)).collect()
}
