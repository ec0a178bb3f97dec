//! Finds the expressions that are `integer` in PostgreSQL and have 64 bits here, because literals do.
//!
//! The width decides the results of shifts and `to_hex`, and whether `sum(x) / 2` has decimals.

use datafusion::arrow::datatypes::DataType;
use datafusion::common::{Column, DFSchema, ScalarValue};
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// They return an `integer` unless an argument is a bigint.
const INT4_FUNCTIONS: &str = "abs add array_length cardinality coalesce divide gcd greatest lcm least modulo multiply negate nullif \
    regexp_count regexp_instr subtract";

/// Has the columns of the relation that was last planned under each name.
#[derive(Debug, Default)]
pub(super) struct Widths(Mutex<BTreeMap<Column, bool>>);

impl Widths {
    pub(super) fn record(&self, relation: &LogicalPlan) {
        let columns = relation
            .schema()
            .columns()
            .into_iter()
            .enumerate()
            .filter(|(index, _)| *relation.schema().field(*index).data_type() == DataType::Int64);
        let columns: Vec<_> = columns.map(|(index, column)| (column, is_int4_column(relation, index))).collect();
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(columns);
    }

    pub(super) fn is_int4(&self, expr: &Expr, schema: &DFSchema) -> bool {
        let columns = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        is_int4(expr, schema, &|column| columns.get(column) == Some(&true))
    }
}

fn is_int4_column(plan: &LogicalPlan, index: usize) -> bool {
    let over = |expr: &Expr, input: &LogicalPlan| {
        let schema = input.schema();
        is_int4(expr, schema, &|column| {
            schema.maybe_index_of_column(column).is_some_and(|index| is_int4_column(input, index))
        })
    };
    match plan {
        _ if *plan.schema().field(index).data_type() != DataType::Int64 => true,
        LogicalPlan::Projection(node) => over(&node.expr[index], &node.input),
        LogicalPlan::Values(node) => node.values.iter().all(|row| is_int4(&row[index], &DFSchema::empty(), &|_| false)),
        LogicalPlan::Union(node) => node.inputs.iter().all(|input| is_int4_column(input, index)),
        LogicalPlan::RecursiveQuery(node) => is_int4_column(&node.static_term, index),
        LogicalPlan::SubqueryAlias(node) => is_int4_column(&node.input, index),
        LogicalPlan::TableScan(scan) => scan.table_name.table() == "generate_series()",
        LogicalPlan::Aggregate(node) => {
            node.group_expr.iter().chain(&node.aggr_expr).nth(index).is_some_and(|expr| over(expr, &node.input))
        }
        _ => {
            let column = Expr::from(plan.schema().qualified_field(index));
            plan.inputs().into_iter().any(|input| over(&column, input))
        }
    }
}

/// True also for other types, which do not make a function's result a bigint.
fn is_int4(expr: &Expr, schema: &DFSchema, column: &dyn Fn(&Column) -> bool) -> bool {
    let check = |operand: &Expr| is_int4(operand, schema, column);
    match expr {
        _ if expr.get_type(schema).is_ok_and(|found| !matches!(found, DataType::Int64 | DataType::UInt64)) => true,
        Expr::Literal(ScalarValue::Int64(value), _) => value.is_none_or(|value| i32::try_from(value).is_ok()),
        Expr::Column(name) => column(name),
        Expr::Alias(alias) => check(&alias.expr),
        // Only an explicit cast has an operand of the same type.
        Expr::Cast(cast) => {
            cast.expr.get_type(schema).is_ok_and(|from| from.is_integer() && from != DataType::Int64)
                && check(&cast.expr)
        }
        Expr::BinaryExpr(binary) => check(&binary.left) && check(&binary.right),
        Expr::Case(case) => {
            case.when_then_expr.iter().map(|(_, result)| result).chain(&case.else_expr).all(|result| check(result))
        }
        Expr::ScalarFunction(call) => {
            let is_known =
                call.name().starts_with("bits") || INT4_FUNCTIONS.split(' ').any(|known| known == call.name());
            is_known && call.args.iter().all(check)
        }
        Expr::AggregateFunction(call) => {
            ["min", "max"].contains(&call.func.name()) && call.params.args.iter().all(check)
        }
        _ => false,
    }
}
