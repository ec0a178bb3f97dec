//! Comparisons. Arrow orders floats by their bits and intervals field by field, so both are compared by a key.

use super::interval::Interval;
use super::kernel::{Value, at, checked_cast, map_rows, opaque, per_batch, row_count};
use super::mirrored::{self, Usage};
use super::operand::{INTERVAL, Kind, Operand, common_type, element, expressions};
use super::{arrays, jsonb, sharing};
use crate::sql::error::unsupported;
use crate::sql::types::describe;
use crate::tables::{EVENT_TIME, OFFSET, PARTITION, PUBLISH_TIME, TIME};
use datafusion::arrow::array::{Array, ArrayRef, AsArray, BooleanArray, make_array, make_comparator};
use datafusion::arrow::compute::{SortOptions, sort};
use datafusion::arrow::datatypes::{DataType, Float64Type};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, ScalarValue};
use datafusion::error::Result;
use datafusion::logical_expr::type_coercion::binary::comparison_coercion;
use datafusion::logical_expr::{Expr, Operator, binary_expr, lit};
use std::cmp::Ordering;
use std::sync::{Arc, OnceLock};

const NULLS_LAST: SortOptions = SortOptions { descending: false, nulls_first: false };

pub(super) fn needs_key(data_type: &DataType) -> bool {
    has_equal_forms(data_type) || mirrored::needs_key(data_type)
}

fn has_equal_forms(data_type: &DataType) -> bool {
    match data_type {
        DataType::List(item) => has_equal_forms(item.data_type()),
        DataType::Struct(fields) => fields.iter().any(|field| has_equal_forms(field.data_type())),
        other => matches!(Kind::of(other), Kind::Float | Kind::Interval),
    }
}

/// One representative of the values that are equal: 0 for -0, one NaN, and `1 day` for `24 hours`.
pub(super) fn key(operand: Operand) -> Operand {
    jsonb::warn_if_text(&operand.expr);
    if !has_equal_forms(&operand.data_type) {
        return operand;
    }
    let returns = if operand.kind() == Kind::Interval { INTERVAL } else { operand.data_type.clone() };
    per_batch("sort_key", vec![operand], &returns, |arrays| representatives(&arrays[0]))
}

fn representatives(array: &ArrayRef) -> Result<ArrayRef> {
    match Kind::of(array.data_type()) {
        Kind::Float => {
            let doubles = checked_cast(array, &DataType::Float64)?;
            let normal = |value: f64| if value.is_nan() { f64::NAN } else { value + 0.0 };
            Ok(Arc::new(doubles.as_primitive::<Float64Type>().unary::<_, Float64Type>(normal)))
        }
        Kind::Interval => map_rows(std::slice::from_ref(array), &INTERVAL, &|row| {
            Ok(Value::Interval(Interval::from_length(row.interval(0).length())))
        }),
        _ if has_equal_forms(array.data_type()) => {
            let data = array.to_data();
            let mut parts = Vec::new();
            for part in data.child_data() {
                parts.push(checked_cast(&representatives(&make_array(part.clone()))?, part.data_type())?.to_data());
            }
            Ok(make_array(data.into_builder().child_data(parts).build()?))
        }
        _ => Ok(Arc::clone(array)),
    }
}

pub(super) fn key_of(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    Ok(key(mirrored::key(Operand::new(expr, schema)?, Usage::Equality)?).expr)
}

pub(super) fn sort_key_of(expr: Expr, schema: &DFSchema) -> Result<Expr> {
    Ok(key(mirrored::key(Operand::new(expr, schema)?, Usage::Order)?).expr)
}

/// The two sides of a comparison, without the tags of a mirror.
pub(super) fn plain_sides(left: Operand, operator: Operator, right: Operand) -> Result<(Operand, Operand)> {
    let mut sides = mirrored::compared(vec![left, right], Usage::of(operator))?;
    Ok((sides.remove(0), sides.remove(0)))
}

/// The type in which values are compared. Unlike in a CASE, a `real` meets another number as a double.
fn compared_type(operands: &[Operand]) -> Option<DataType> {
    let common = common_type(operands)?;
    let first = &operands[0].data_type;
    let has_type = |operand: &Operand| operand.is_untyped() || operand.data_type == common;
    // If the first operand's type holds the constants exactly, no row needs a conversion.
    let fits = |operand: &Operand| -> Option<bool> {
        let narrowed = operand.clone().to(first).ok()?.to(&common).ok()?;
        Some(narrowed.expr.as_literal()? == operand.clone().to(&common).ok()?.expr.as_literal()?)
    };
    Some(match Kind::of(&common) {
        Kind::Float if !operands.iter().all(has_type) => DataType::Float64,
        Kind::Numeric
            if Kind::of(first) == Kind::Numeric && operands[1..].iter().all(|other| fits(other) == Some(true)) =>
        {
            first.clone()
        }
        _ => common,
    })
}

/// The keys of the operands, in one type.
pub(super) fn comparable(operands: Vec<Operand>) -> Result<Vec<Operand>> {
    let operands = mirrored::compared(operands, Usage::Equality)?;
    match compared_type(&operands) {
        Some(common) => operands.into_iter().map(|operand| operand.to(&common).map(key)).collect(),
        None => operands.into_iter().map(Operand::native).collect(),
    }
}

/// The optimizer turns a comparison of its own `date_part('year', …)` into a range, by which scans prune.
pub(super) fn years_as_integers(mut test: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let (value, others): (&mut Expr, &mut [Expr]) = match &mut test {
        Expr::BinaryExpr(binary) => (&mut binary.left, std::slice::from_mut(&mut *binary.right)),
        Expr::InList(list) => (&mut list.expr, &mut list.list),
        _ => return Ok(Transformed::no(test)),
    };
    if let Expr::Cast(cast) = &*value
        && super::decimal::is_inferred(cast.field.data_type())
        && matches!(&*cast.expr, Expr::ScalarFunction(call) if call.name() == "date_part")
        && !others.iter().any(Expr::any_column_refs)
    {
        *value = Expr::clone(&cast.expr);
        for other in others {
            *other = Operand::new(other.clone(), schema)?.native()?.expr;
        }
    }
    Ok(Transformed::yes(test))
}

pub(super) fn compare(left: Operand, operator: Operator, right: Operand) -> Result<Expr> {
    // The optimizer takes `1 = x AND x = 1` as a contradiction.
    if !left.expr.any_column_refs()
        && right.expr.any_column_refs()
        && let Some(swapped) = operator.swap()
    {
        return compare(right, swapped, left);
    }
    let (left, right) = plain_sides(left, operator, right)?;
    let mut sides = comparable(vec![left, right])?;
    if sides.iter().all(|side| side.kind() == Kind::List)
        && matches!(operator, Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq)
    {
        return Ok(binary_expr(list_order(sides).expr, operator, lit(0)));
    }
    let right = sides.remove(1);
    Ok(binary_expr(sides.remove(0).expr, operator, right.expr))
}

/// -1, 0 or 1. A null element is greater than any other.
fn list_order(sides: Vec<Operand>) -> Operand {
    per_batch("array_order", sides, &DataType::Int32, |arrays| {
        let order = make_comparator(&arrays[0], &arrays[1], NULLS_LAST)?;
        let orders = (0..row_count(arrays)).map(|row| {
            let left = at(arrays[0].len(), row);
            let right = at(arrays[1].len(), row);
            (arrays[0].is_valid(left) && arrays[1].is_valid(right)).then(|| order(left, right) as i32)
        });
        Ok(Arc::new(orders.collect::<datafusion::arrow::array::Int32Array>()))
    })
}

/// The value comes first in `operands`.
pub(super) fn in_list(operands: Vec<Operand>) -> Result<Expr> {
    sharing::once("in", operands, 1, &equals_any)
}

fn equals_any(mut operands: Vec<Operand>) -> Result<Expr> {
    let is_variable = |item: &mut Operand| {
        item.expr.any_column_refs()
            || item.expr.contains_outer()
            || item.expr.as_literal().is_some_and(ScalarValue::is_null)
    };
    let variables: Vec<_> = operands.extract_if(1.., is_variable).collect();
    let mut tests = variables
        .into_iter()
        .map(|item| compare(operands[0].clone(), Operator::Eq, item))
        .collect::<Result<Vec<_>>>()?;
    if operands.len() == 2 {
        tests.push(compare(operands[0].clone(), Operator::Eq, operands[1].clone())?);
    } else if operands.len() > 2 {
        if operands[0].data_type == DataType::Float32 {
            operands = super::operand::unified(operands)?;
        }
        let mut list = expressions(comparable(operands)?);
        tests.push(shielded(list.remove(0).in_list(list, false)));
    }
    Ok(tests.into_iter().reduce(Expr::or).unwrap_or_else(|| lit(false)))
}

/// The optimizer intersects IN lists without regard to nulls. It still sees those by which scans prune.
pub(super) fn shielded(test: Expr) -> Expr {
    let prunes = test
        .column_refs()
        .iter()
        .all(|column| [OFFSET, PARTITION, TIME, PUBLISH_TIME, EVENT_TIME].contains(&column.name.as_str()));
    if prunes { test } else { opaque(Operand::boolean(test)).expr }
}

/// The type in which a value is compared with the elements of an array or the rows of a subquery.
pub(super) fn member_type(value: &Operand, member: &DataType) -> Result<DataType> {
    let other = Operand::constant(ScalarValue::try_from(member)?);
    let common =
        compared_type(&[opaque(other), if value.is_untyped() { value.clone() } else { opaque(value.clone()) }]);
    common.or_else(|| comparison_coercion(&value.data_type, member)).ok_or_else(|| {
        unsupported(format!("comparing {} with {}", describe(&value.data_type), describe(member)), "add a cast")
    })
}

/// `value OPERATOR ANY (list)`.
pub(super) fn any_element(value: Operand, operator: Operator, mut list: Operand) -> Result<Expr> {
    if list.kind() != Kind::List {
        list = mirrored::key(list, Usage::Computation)?;
        let item = match value.kind() {
            Kind::Numeric => super::decimal::data_type(super::decimal::VARIABLE_SCALE, false),
            _ => value.data_type.clone(),
        };
        list = list.to(&DataType::new_list(item, true))?;
    }
    let (value, list) = plain_sides(value, operator, list)?;
    let common = member_type(&value, element(&list.data_type).unwrap_or(&DataType::Null))?;
    let value = key(value.to(&common)?);
    let list = arrays::map(list, |item| item.to(&common).map(key))?;
    // Scans prune by an IN list.
    if operator == Operator::Eq
        && let Some(items) = arrays::constants(&list.expr)
    {
        return in_list([value].into_iter().chain(items).collect());
    }
    Ok(any(value, operator, list, None))
}

/// Like [`any_element`], for keys of one type. `if_null` is the result for a null list.
pub(super) fn any(value: Operand, operator: Operator, list: Operand, if_null: Option<bool>) -> Expr {
    // A subquery's rows are sorted only once.
    let first: OnceLock<(ArrayRef, ArrayRef)> = OnceLock::new();
    let name = format!("any_{}{operator}", if if_null.is_some() { "row" } else { "element" });
    let body = move |arrays: &[ArrayRef]| -> Result<ArrayRef> {
        let lists = arrays[1].as_list::<i32>();
        let mut results = Vec::new();
        for (index, items) in lists.iter().enumerate() {
            let values =
                if lists.len() == 1 { Arc::clone(&arrays[0]) } else { arrays[0].slice(at(arrays[0].len(), index), 1) };
            let Some(items) = items else {
                results.extend(std::iter::repeat_n(if_null, values.len()));
                continue;
            };
            let sorted = match first.get() {
                Some((source, sorted)) if lists.len() == 1 && Arc::ptr_eq(source, &arrays[1]) => Arc::clone(sorted),
                _ if items.data_type().is_null() => items,
                _ => sort(&checked_cast(&items, values.data_type())?, Some(NULLS_LAST))?,
            };
            first.get_or_init(|| (Arc::clone(&arrays[1]), Arc::clone(&sorted)));
            results.extend(any_sorted(&values, operator, &sorted)?);
        }
        Ok(Arc::new(BooleanArray::from(results)))
    };
    per_batch(&name, vec![value, list], &DataType::Boolean, body).expr
}

fn any_sorted(values: &ArrayRef, operator: Operator, sorted: &ArrayRef) -> Result<Vec<Option<bool>>> {
    let count = sorted.len() - sorted.logical_null_count();
    let otherwise = (count == sorted.len()).then_some(false);
    if count == 0 {
        return Ok(vec![otherwise; values.len()]);
    }
    let order = make_comparator(values, sorted, NULLS_LAST)?;
    let contains = |row: usize| {
        let mut low = 0;
        let mut high = count;
        while low < high {
            let middle = usize::midpoint(low, high);
            match order(row, middle) {
                Ordering::Equal => return true,
                Ordering::Less => high = middle,
                Ordering::Greater => low = middle + 1,
            }
        }
        false
    };
    let matches = |row: usize| match operator {
        Operator::Eq => contains(row),
        Operator::Gt => order(row, 0).is_gt(),
        Operator::GtEq => order(row, 0).is_ge(),
        Operator::Lt => order(row, count - 1).is_lt(),
        Operator::LtEq => order(row, count - 1).is_le(),
        _ => order(row, 0).is_ne() || order(row, count - 1).is_ne(),
    };
    Ok((0..values.len())
        .map(|row| if values.is_null(row) { None } else { matches(row).then_some(true).or(otherwise) })
        .collect())
}
