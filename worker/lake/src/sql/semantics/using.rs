//! Merges the columns of `JOIN … USING` and `NATURAL JOIN`.
//!
//! DataFusion keeps both columns, and may read the null side of an outer join. It cannot have `k` beside `a.k`, so the
//! columns are merged only if the query does not need them apart. Each join carries the query's references in an alias.

use super::operand::{Operand, expressions, unified};
use super::relations::{named, project};
use crate::sql::error::unsupported;
use crate::sql::syntax;
use crate::sql::warnings;
use crate::tables::{OFFSET, PARTITION, TIME};
use datafusion::common::{self, Column, JoinType};
use datafusion::error::Result;
use datafusion::functions::core::expr_fn::coalesce;
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::sql::sqlparser::ast::{
    Ident, Join, JoinConstraint, JoinOperator, OrderBy, Select, SelectItem, TableAlias, TableAliasColumnDef,
    TableFactor, TableWithJoins,
};
use std::collections::BTreeSet;

const ALIAS: &str = "\u{1f}references";
const WILDCARD: &str = "*";
const QUALIFIED_WILDCARD: &str = ".*";
/// A later join of this kind may read the merged column.
const LATER_JOIN: &str = "\u{1f}join";
const NATURAL: &str = "\u{1f}natural";

fn constraint(join: &Join) -> Option<&JoinConstraint> {
    use JoinOperator::{FullOuter, Inner, Left, LeftOuter, Right, RightOuter};
    let (JoinOperator::Join(on) | Inner(on) | Left(on) | LeftOuter(on) | Right(on) | RightOuter(on) | FullOuter(on)) =
        &join.join_operator
    else {
        return None;
    };
    Some(on)
}

fn merges(join: &Join) -> bool {
    matches!(constraint(join), Some(JoinConstraint::Using(_) | JoinConstraint::Natural))
}

/// Makes each such join a relation of its own, which the planner is asked for.
pub(super) fn mark(select: &mut Select, order: &mut Option<OrderBy>) -> Result<()> {
    if !select.from.iter().any(|from| !from.joins.is_empty() || matches!(from.relation, TableFactor::NestedJoin { .. }))
    {
        return Ok(());
    }
    let mut references = column_references(select.clone(), order)?;
    references.extend(select.projection.iter().filter_map(|item| match item {
        SelectItem::Wildcard(_) => Some(WILDCARD.to_owned()),
        SelectItem::QualifiedWildcard(..) => Some(QUALIFIED_WILDCARD.to_owned()),
        _ => None,
    }));
    select.from.iter_mut().for_each(|from| nest(from, &references));
    Ok(())
}

/// Without the names inside derived tables, and without the result's names in ORDER BY.
fn column_references(mut select: Select, order: &mut Option<OrderBy>) -> Result<BTreeSet<String>> {
    for from in &mut select.from {
        for factor in [&mut from.relation].into_iter().chain(from.joins.iter_mut().map(|join| &mut join.relation)) {
            if let TableFactor::Derived { lateral: false, subquery, .. } = factor {
                *subquery = syntax::query("SELECT 1", &[])?;
            }
        }
    }
    let mut references = syntax::references(order)?;
    for item in &select.projection {
        if let SelectItem::ExprWithAlias { alias, .. } = item {
            references.remove(&syntax::folded(alias));
        }
    }
    Ok(&references | &syntax::references(&mut select)?)
}

fn nest(from: &mut TableWithJoins, references: &BTreeSet<String>) {
    for factor in [&mut from.relation].into_iter().chain(from.joins.iter_mut().map(|join| &mut join.relation)) {
        if let TableFactor::NestedJoin { table_with_joins, .. } = factor {
            nest(table_with_joins, references);
        }
    }
    while let Some(last) = from.joins.iter().position(merges) {
        let natural = matches!(constraint(&from.joins[last]), Some(JoinConstraint::Natural)).then_some(NATURAL);
        let nested = TableWithJoins { relation: from.relation.clone(), joins: from.joins.drain(..=last).collect() };
        let names = references.iter().map(String::as_str).chain(from.joins.iter().any(merges).then_some(LATER_JOIN));
        let alias = TableAlias {
            explicit: true,
            name: Ident::new(ALIAS),
            columns: names.chain(natural).map(TableAliasColumnDef::from_name).collect(),
            at: None,
        };
        from.relation = TableFactor::NestedJoin { table_with_joins: Box::new(nested), alias: Some(alias) };
    }
}

pub(super) fn take_references(factor: &mut TableFactor) -> Option<BTreeSet<String>> {
    let TableFactor::NestedJoin { alias, .. } = factor else { return None };
    Some(
        alias.take_if(|alias| alias.name.value == ALIAS)?.columns.into_iter().map(|column| column.name.value).collect(),
    )
}

pub(super) fn merge(plan: LogicalPlan, references: &BTreeSet<String>) -> Result<LogicalPlan> {
    let LogicalPlan::Join(mut join) = plan else { return Ok(plan) };
    // Whole rows of topics also share the columns of their messages, by which no two would match.
    let name = |(left, _): &(Expr, Expr)| left.qualified_name().1;
    if references.contains(NATURAL)
        && [OFFSET, PARTITION, TIME].iter().all(|own| join.on.iter().any(|key| name(key) == *own))
    {
        join.on.retain(|key| !name(key).starts_with("__"));
    }
    let pair = |(left, right): &(Expr, Expr)| left.try_as_col().cloned().zip(right.try_as_col().cloned());
    let mut pairs: Vec<_> = join.on.iter().filter_map(pair).collect();
    if join.join_type == JoinType::Right {
        pairs = pairs.into_iter().map(|(left, right)| (right, left)).collect();
    }
    let is_named = |column: &Column| {
        column.relation.as_ref().is_some_and(|table| references.contains(&format!("{}.{}", table.table(), column.name)))
    };
    let is_full = join.join_type == JoinType::Full;
    if references.contains(QUALIFIED_WILDCARD)
        || pairs.iter().any(|(kept, other)| is_named(other) || is_full && is_named(kept))
    {
        // DataFusion takes the left column for a name, and the alphabetically first for a wildcard.
        let is_wrong = |(kept, other): &&(Column, Column)| {
            let by_name = references.contains(&kept.name) || references.contains(LATER_JOIN);
            by_name && join.join_type != JoinType::Left || references.contains(WILDCARD) && (is_full || other < kept)
        };
        return match pairs.iter().find(is_wrong).filter(|_| join.join_type != JoinType::Inner) {
            Some((kept, _)) => Err(unsupported(
                format!("reading \"{}\" of this outer join both with and without its table", kept.name),
                "join with ON",
            )),
            None => {
                warnings::USING_ORDER.raise_if(references.contains(WILDCARD));
                Ok(LogicalPlan::Join(join))
            }
        };
    }
    let mut outputs = Vec::new();
    for (kept, other) in &pairs {
        let sides = expressions(unified(Operand::all(
            &[Expr::Column(kept.clone()), Expr::Column(other.clone())],
            &join.schema,
        )?)?);
        outputs.push(if is_full { named(coalesce(sides), kept.clone()) } else { Expr::Column(kept.clone()) });
    }
    let is_key = |column: &Column| pairs.iter().any(|(kept, other)| column == kept || column == other);
    outputs.extend(join.schema.columns().into_iter().filter(|column| !is_key(column)).map(Expr::Column));
    join.join_constraint = common::JoinConstraint::On;
    project(LogicalPlan::Join(join), outputs)
}
