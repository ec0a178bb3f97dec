//! Lets one side of AND or OR guard the other, as in `b <> 0 AND a / b > 1`. DataFusion evaluates both for every row.

use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::error::Result;
use datafusion::logical_expr::expr_rewriter::NamePreserver;
use datafusion::logical_expr::utils::split_binary;
use datafusion::logical_expr::{Expr, LogicalPlan, Operator, binary_expr, lit, when};

/// Functions that fail for ordinary values, without the target type in their names.
const PARTIAL_FUNCTIONS: &str =
    "acos acosh asin atanh cast div divide ln log log10 modulo parse power sqrt to_date to_timestamp";

pub(super) fn can_fail(expr: &Expr) -> bool {
    let is_partial = |name: &str| PARTIAL_FUNCTIONS.split(' ').any(|known| name.split('<').next() == Some(known));
    let found = expr.exists(|part| {
        Ok(matches!(part, Expr::ScalarFunction(call) if is_partial(call.name()) && part.any_column_refs()))
    });
    found.unwrap_or(true)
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
    node.map_expressions(|root| {
        if !can_fail(&root) || matches!(root, Expr::GroupingSet(_)) {
            return Ok(Transformed::no(root));
        }
        let name = names.save(&root);
        Ok(Transformed::yes(name.restore(guarded(root)?)))
    })
}

fn guarded(expr: Expr) -> Result<Expr> {
    let operator = match &expr {
        Expr::BinaryExpr(binary) if binary.op.is_logic_operator() && can_fail(&expr) && !expr.is_volatile() => {
            binary.op
        }
        _ => return Ok(expr.map_children(|operand| guarded(operand).map(Transformed::yes))?.data),
    };
    let mut parts = split_binary(&expr, operator).into_iter().cloned().map(guarded).collect::<Result<Vec<_>>>()?;
    // The optimizer puts the filters of a subquery after those of its parent.
    parts.sort_by_cached_key(can_fail);
    let is_or = operator == Operator::Or;
    let last = parts.pop().unwrap_or_else(|| lit(!is_or));
    parts.into_iter().try_rfold(last, |rest, part| {
        let decides = if is_or { part.clone().is_true() } else { part.clone().is_false() };
        when(decides, lit(is_or)).otherwise(binary_expr(part, operator, rest))
    })
}
