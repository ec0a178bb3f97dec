//! Lets one side of AND or OR guard the other, as in `b <> 0 AND a / b > 1`. DataFusion evaluates both for every row.

use datafusion::common::ScalarValue;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::error::Result;
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::split_binary;
use datafusion::logical_expr::{Expr, LogicalPlan, Operator, binary_expr, case, lit, when};

/// Functions that fail for ordinary values, without the target type in their names.
const PARTIAL_FUNCTIONS: &str =
    "acos acosh asin atanh div divide ln log log10 modulo narrow parse power sqrt to_date to_timestamp";

pub(super) fn can_fail(expr: &Expr) -> bool {
    let is_partial = |name: &str| PARTIAL_FUNCTIONS.split(' ').any(|known| name.split('<').next() == Some(known));
    let found = expr.exists(|part| {
        Ok(matches!(part, Expr::ScalarFunction(call) if is_partial(call.name()) && part.any_column_refs() && !has_safe_divisor(call)))
    });
    found.unwrap_or(true)
}

fn has_safe_divisor(call: &ScalarFunction) -> bool {
    let is_not_zero = |value: &ScalarValue| ScalarValue::new_zero(&value.data_type()).is_ok_and(|zero| zero != *value);
    ["divide", "modulo"].contains(&call.name()) && call.args.last().and_then(Expr::as_literal).is_some_and(is_not_zero)
}

/// For an optimized plan, whose scans have their filters already.
pub(super) fn add(node: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    if !matches!(
        node,
        LogicalPlan::Filter(_) | LogicalPlan::Projection(_) | LogicalPlan::Join(_) | LogicalPlan::Aggregate(_)
    ) {
        return Ok(Transformed::no(node));
    }
    let names = NamePreserver::new(&node);
    let condition = match &node {
        LogicalPlan::Filter(filter) => Some(filter.predicate.clone()),
        LogicalPlan::Join(join) => join.filter.clone(),
        _ => None,
    };
    node.map_expressions(|root| {
        if !can_fail(&root) || matches!(root, Expr::GroupingSet(_)) {
            return Ok(Transformed::no(root));
        }
        let name = names.save(&root);
        let is_condition = condition.as_ref() == Some(&root);
        Ok(Transformed::yes(name.restore(guarded(root, is_condition)?)))
    })
}

/// In a condition, null and false are the same.
fn guarded(expr: Expr, is_condition: bool) -> Result<Expr> {
    let operator = match &expr {
        Expr::BinaryExpr(binary) if binary.op.is_logic_operator() && can_fail(&expr) && !expr.is_volatile() => {
            binary.op
        }
        _ => return Ok(expr.map_children(|operand| guarded(operand, false).map(Transformed::yes))?.data),
    };
    let mut parts = split_binary(&expr, operator)
        .into_iter()
        .cloned()
        .map(|part| guarded(part, is_condition))
        .collect::<Result<Vec<_>>>()?;
    // The optimizer puts the filters of a subquery after those of its parent.
    parts.sort_by_cached_key(can_fail);
    let is_or = operator == Operator::Or;
    let last = parts.pop().unwrap_or_else(|| lit(!is_or));
    parts.into_iter().try_rfold(last, |rest, part| {
        if is_condition {
            return if is_or { when(part, lit(true)).otherwise(rest) } else { when(part, rest).otherwise(lit(false)) };
        }
        // Repeating the smaller side keeps nested guards from growing exponentially.
        if size(&rest) < size(&part) {
            let unknown = binary_expr(lit(ScalarValue::Boolean(None)), operator, rest.clone());
            return case(part).when(lit(is_or), lit(is_or)).when(lit(!is_or), rest).otherwise(unknown);
        }
        let decides = if is_or { part.clone().is_true() } else { part.clone().is_false() };
        when(decides, lit(is_or)).otherwise(binary_expr(part, operator, rest))
    })
}

fn size(expr: &Expr) -> usize {
    let mut nodes = 0;
    _ = expr.exists(|_| {
        nodes += 1;
        Ok(false)
    });
    nodes
}
