//! Evaluates an operand once, although a rewrite uses it several times.

use super::budget::Budget;
use super::kernel::{checked_cast, per_batch, row_count};
use super::operand::Operand;
use super::relations::{columns, project};
use datafusion::arrow::array::{RecordBatch, UInt32Array};
use datafusion::arrow::compute::take;
use datafusion::arrow::datatypes::{Field, Schema};
use datafusion::common::DFSchema;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::error::Result;
use datafusion::execution::context::ExecutionProps;
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{Aggregate, Expr, ExprSchemable, LogicalPlan, Window, ident};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use datafusion::physical_expr::create_physical_expr;
use std::sync::Arc;

/// A smaller operand is repeated, which keeps it visible to the optimizer and to pruning.
const REPEATED_MAX: Budget = Budget(16);
const INPUT: &str = "shared_input";

pub(super) fn is_repeatable(expr: &Expr) -> bool {
    REPEATED_MAX.check(expr).is_ok() && !expr.is_volatile()
}

/// `build` may repeat the first `repeated` operands. If they do not allow that, it gets columns in place of all but the
/// literals, and its expression becomes a kernel.
pub(super) fn once(
    name: &str,
    mut operands: Vec<Operand>,
    repeated: usize,
    build: &dyn Fn(Vec<Operand>) -> Result<Expr>,
) -> Result<Expr> {
    if operands.iter().take(repeated).all(|operand| is_repeatable(&operand.expr)) {
        return build(operands);
    }
    let mut arguments = Vec::new();
    let mut fields = Vec::new();
    for operand in operands.iter_mut().filter(|operand| operand.expr.as_literal().is_none()) {
        let field = Field::new(format!("${}", fields.len() + 1), operand.data_type.clone(), true);
        let column = Operand { expr: ident(field.name()), data_type: operand.data_type.clone() };
        arguments.push(std::mem::replace(operand, column));
        fields.push(field);
    }
    let schema = Arc::new(DFSchema::try_from(Schema::new(fields))?);
    let simplifier = ExprSimplifier::new(SimplifyContext::builder().with_schema(Arc::clone(&schema)).build());
    let body = simplifier.coerce(build(operands)?, &schema)?;
    let name = format!("{name}<{body}>");
    let returns = body.get_type(&schema)?;
    let physical = create_physical_expr(&simplifier.simplify(body)?, &schema, &ExecutionProps::new())?;
    let kernel = per_batch(&name, arguments, &returns, move |arrays| {
        let rows = row_count(arrays);
        let columns = arrays.iter().zip(schema.fields()).map(|(array, field)| {
            let array = checked_cast(array, field.data_type())?;
            Ok(if array.len() == rows { array } else { take(&array, &UInt32Array::from_value(0, rows), None)? })
        });
        let batch = RecordBatch::try_new(Arc::clone(schema.inner()), columns.collect::<Result<_>>()?)?;
        physical.evaluate(&batch)?.into_array(rows)
    });
    Ok(kernel.expr)
}

/// Marks a volatile operand that several aggregates will read, for [`compute_inputs`].
pub(super) fn input(operand: Operand) -> Operand {
    if !operand.expr.is_volatile() {
        return operand;
    }
    let returns = operand.data_type.clone();
    per_batch(INPUT, vec![operand], &returns, |arrays| Ok(Arc::clone(&arrays[0])))
}

/// Moves the marked operands of aggregates and window functions to a projection before them.
pub(super) fn compute_inputs(node: LogicalPlan) -> Result<LogicalPlan> {
    let (mut calls, source) = match &node {
        LogicalPlan::Aggregate(node) => ([&node.group_expr[..], &node.aggr_expr[..]].concat(), &node.input),
        LogicalPlan::Window(node) => (node.window_expr.clone(), &node.input),
        _ => return Ok(node),
    };
    let mut inputs = columns(source.schema());
    for call in calls.iter_mut().filter(|call| call.is_volatile()) {
        let replaced = call.clone().transform_down(|part| {
            if !matches!(&part, Expr::ScalarFunction(marker) if marker.name() == INPUT) {
                return Ok(Transformed::no(part));
            }
            let name = part.to_string();
            let input = part.alias(&name);
            if !inputs.contains(&input) {
                inputs.push(input);
            }
            Ok(Transformed::yes(ident(name)))
        });
        let name = call.schema_name().to_string();
        *call = replaced?.data.alias_if_changed(name)?;
    }
    if inputs.len() == source.schema().fields().len() {
        return Ok(node);
    }
    let source = Arc::new(project(Arc::clone(source), inputs)?);
    match node {
        LogicalPlan::Aggregate(node) => {
            let functions = calls.split_off(node.group_expr.len());
            Aggregate::try_new(source, calls, functions).map(LogicalPlan::Aggregate)
        }
        _ => project(LogicalPlan::Window(Window::try_new(calls, source)?), columns(node.schema())),
    }
}
