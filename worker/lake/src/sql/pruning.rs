//! Derives from a query's filters which partitions, offsets and times can match. The filters are still applied to every row.

use crate::tables::{EVENT_TIME, OFFSET, PARTITION, PUBLISH_TIME, TIME};
use datafusion::arrow::datatypes::{DataType, TimeUnit};
use datafusion::logical_expr::{BinaryExpr, Expr, Operator};
use datafusion::scalar::ScalarValue;

const COLUMNS: [&str; 5] = [OFFSET, TIME, PARTITION, PUBLISH_TIME, EVENT_TIME];
pub(crate) const UNBOUNDED: (i64, i64) = (i64::MIN, i64::MAX);

/// The least and the greatest value of each of [`COLUMNS`], with times in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Ranges([(i64, i64); 5]);

impl Ranges {
    pub(crate) const ALL: Self = Self([UNBOUNDED; 5]);

    /// The ranges of the rows within `bounds` that can pass all filters; `None` if no row can.
    pub(crate) fn matching(filters: &[Expr], bounds: impl Fn(&str) -> Option<(i64, i64)>) -> Option<Self> {
        let all = Self(COLUMNS.map(|name| bounds(name).unwrap_or(UNBOUNDED)));
        filters.iter().try_fold(all, Self::narrow)
    }

    pub(crate) fn of_partition(filters: &[Expr], partition: u32) -> Option<Self> {
        Self::matching(filters, |name| (name == PARTITION).then_some((partition.into(), partition.into())))
    }

    pub(crate) fn offsets(&self) -> (i64, i64) {
        self.0[0]
    }

    pub(crate) fn times(&self) -> (i64, i64) {
        self.0[1]
    }

    /// The optimizer has already expanded BETWEEN, removed NOT and folded constants.
    fn narrow(self, filter: &Expr) -> Option<Self> {
        match filter {
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::And, right }) => self.narrow(left)?.narrow(right),
            Expr::BinaryExpr(BinaryExpr { left, op: Operator::Or, right }) => {
                [left, right].into_iter().filter_map(|side| self.narrow(side)).reduce(Self::hull)
            }
            Expr::BinaryExpr(BinaryExpr { left, op, right }) => {
                op.swap().map_or(Some(self), |swapped| self.compare(left, *op, right)?.compare(right, swapped, left))
            }
            Expr::InList(list) if !list.negated => {
                list.list.iter().filter_map(|item| self.compare(&list.expr, Operator::Eq, item)).reduce(Self::hull)
            }
            _ => Some(self),
        }
    }

    fn compare(mut self, column: &Expr, operator: Operator, value: &Expr) -> Option<Self> {
        let (Some(index), Some((floor, ceiling))) = (index_of(column), rounded(value)) else { return Some(self) };
        let (least, greatest) = match operator {
            Operator::Eq => (ceiling, floor),
            Operator::Gt => (floor.saturating_add(1), i64::MAX),
            Operator::GtEq => (ceiling, i64::MAX),
            Operator::Lt => (i64::MIN, ceiling.saturating_sub(1)),
            Operator::LtEq => (i64::MIN, floor),
            _ => UNBOUNDED,
        };
        let range = &mut self.0[index];
        *range = (range.0.max(least), range.1.min(greatest));
        (range.0 <= range.1).then_some(self)
    }

    fn hull(self, other: Self) -> Self {
        Self(std::array::from_fn(|index| {
            (self.0[index].0.min(other.0[index].0), self.0[index].1.max(other.0[index].1))
        }))
    }
}

/// Looks through a cast that keeps the value.
fn index_of(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column(column) => COLUMNS.iter().position(|name| *name == column.name),
        Expr::Cast(cast) if matches!(*cast.expr, Expr::Column(_)) => {
            index_of(&cast.expr).filter(|index| match cast.field.data_type() {
                DataType::Timestamp(TimeUnit::Microsecond | TimeUnit::Nanosecond, _) => {
                    ![OFFSET, PARTITION].contains(&COLUMNS[*index])
                }
                other => *other == DataType::Int64,
            })
        }
        _ => None,
    }
}

/// A constant, rounded down and up to the unit of its column.
fn rounded(expr: &Expr) -> Option<(i64, i64)> {
    match *expr.as_literal()? {
        ScalarValue::Int32(Some(value)) => Some((value.into(), value.into())),
        ScalarValue::Int64(Some(value)) | ScalarValue::TimestampMicrosecond(Some(value), _) => Some((value, value)),
        ScalarValue::TimestampNanosecond(Some(nanos), _) => {
            Some((nanos.div_euclid(1000), nanos.div_euclid(1000) + i64::from(nanos % 1000 != 0)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use datafusion::prelude::{cast, col, lit};

    #[test]
    fn each_partition_gets_its_own_offsets() {
        let first = col(PARTITION).eq(lit(0)).and(lit(7i64).lt(col(OFFSET)));
        let filter = [first.or(col(PARTITION).eq(lit(1)).and(col(OFFSET).in_list(vec![lit(9i64), lit(3i64)], false)))];
        let offsets =
            [0, 1, 2].map(|partition| Ranges::of_partition(&filter, partition).map(|ranges| ranges.offsets()));
        assert_eq!(offsets, [Some((8, i64::MAX)), Some((3, 9)), None]);
    }

    #[test]
    fn only_a_condition_that_every_match_meets_narrows_a_range() {
        let nanos = |name| {
            cast(col(name), DataType::Timestamp(TimeUnit::Nanosecond, None))
                .lt(lit(ScalarValue::TimestampNanosecond(Some(1500), None)))
        };
        assert_eq!(Ranges::of_partition(&[nanos(TIME)], 0).unwrap().times(), (i64::MIN, 1));
        let others = [nanos(OFFSET), nanos(TIME).or(col("a").eq(lit(1))), col(OFFSET).not_eq(lit(1i64)), !nanos(TIME)];
        assert_eq!(Ranges::of_partition(&others, 0), Ranges::of_partition(&[], 0));
    }
}
