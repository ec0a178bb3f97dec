//! Bounds a plan by the size of its query, because nested rewrites that repeat an operand grow exponentially.

use crate::sql::error::failed;
use datafusion::common::tree_node::{TreeNode, TreeNodeRecursion};
use datafusion::error::Result;
use datafusion::logical_expr::expr::{Exists, InSubquery, SetComparison};
use datafusion::logical_expr::{Expr, LogicalPlan};
use postgres_wire::sql_state;

const BASE_OPERATIONS: usize = 10_000;
const OPERATIONS_PER_BYTE: usize = 4;
const OPERATIONS_PER_NODE: usize = 4;
const COPIES_MAX: usize = 4;

/// A number of operations. Columns and literals are free.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Budget(pub(super) usize);

impl Budget {
    pub(crate) fn for_request(bytes: usize) -> Self {
        Self(BASE_OPERATIONS + OPERATIONS_PER_BYTE * bytes)
    }

    /// Adds room for a plan that the size of the request does not account for.
    pub(super) fn allow(&mut self, plan: &LogicalPlan) -> Result<()> {
        let mut rest = Self(usize::MAX);
        rest.spend_on_plan(plan)?;
        self.0 += COPIES_MAX * (usize::MAX - rest.0);
        Ok(())
    }

    pub(super) fn check(mut self, expr: &Expr) -> Result<()> {
        self.spend_on(expr).map(drop)
    }

    pub(super) fn check_plan(mut self, plan: &LogicalPlan) -> Result<()> {
        self.spend_on_plan(plan).map(drop)
    }

    pub(super) fn spend(&mut self, operations: usize) -> Result<TreeNodeRecursion> {
        let reason = "the query expands to too many operations; nest fewer expressions and subqueries";
        self.0 = self.0.checked_sub(operations).ok_or_else(|| failed(sql_state::LIMIT_EXCEEDED, reason))?;
        Ok(TreeNodeRecursion::Continue)
    }

    fn spend_on(&mut self, expr: &Expr) -> Result<TreeNodeRecursion> {
        expr.apply(|part| match part {
            Expr::Column(_) | Expr::Literal(..) | Expr::Alias(_) => self.spend(0),
            Expr::ScalarSubquery(subquery)
            | Expr::Exists(Exists { subquery, .. })
            | Expr::InSubquery(InSubquery { subquery, .. })
            | Expr::SetComparison(SetComparison { subquery, .. }) => self.spend_on_plan(&subquery.subquery),
            // The optimizer repeats all arguments but the last.
            Expr::ScalarFunction(call) if call.name() == "coalesce" || call.name() == "nvl" => {
                call.args.iter().rev().skip(1).try_for_each(|argument| self.spend_on(argument).map(drop))?;
                self.spend(1)
            }
            _ => self.spend(1),
        })
    }

    fn spend_on_plan(&mut self, plan: &LogicalPlan) -> Result<TreeNodeRecursion> {
        plan.apply(|node| {
            self.spend(OPERATIONS_PER_NODE)?;
            node.apply_expressions(|expr| self.spend_on(expr))
        })
    }
}
