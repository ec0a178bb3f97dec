//! Binds `WITH`, set operations, `VALUES` and `LIMIT`.

use super::from::rename;
use super::{Binder, Context, Expr, Query, reads_of, values_of};
use crate::catalog::identifiers::folded;
use crate::types::Type;
use crate::value::{Row, Value};
use crate::{Result, invalid, unsupported};
use sqlparser::ast::{self, LimitClause, OrderByKind, SetExpr, SetOperator, SetQuantifier};
use std::collections::BTreeSet;

impl Binder {
    /// A query in which a column of unknown type is text.
    pub(crate) fn subquery(&mut self, tree: &ast::Query) -> Result<Query> {
        let mut query = self.query(tree)?;
        query.columns.iter_mut().for_each(|(_, kind)| *kind = kind.resolved());
        Ok(query)
    }

    fn query(&mut self, tree: &ast::Query) -> Result<Query> {
        if tree.fetch.is_some() || !tree.locks.is_empty() || tree.for_clause.is_some() {
            return unsupported("FETCH or FOR");
        }
        let outer_tables = self.common_tables.len();
        self.with(tree.with.as_ref())?;
        let order = match tree.order_by.as_ref().map(|order| &order.kind) {
            Some(OrderByKind::Expressions(keys)) => keys.as_slice(),
            Some(OrderByKind::All(_)) => return unsupported("ORDER BY ALL"),
            None => &[],
        };
        let query = match &*tree.body {
            SetExpr::Select(select) => self.select(select, order)?,
            body if order.is_empty() => self.body(body)?,
            body => {
                let query = self.body(body)?;
                self.sorted(query, order)?
            }
        };
        let query = match &tree.limit_clause {
            None => query,
            Some(LimitClause::LimitOffset { limit, offset, limit_by }) if limit_by.is_empty() => {
                self.limit(query, [offset.as_ref().map(|offset| &offset.value), limit.as_ref()])?
            }
            Some(other) => return unsupported(other),
        };
        self.common_tables.truncate(outer_tables);
        Ok(query)
    }

    fn with(&mut self, with: Option<&ast::With>) -> Result<()> {
        let Some(with) = with else { return Ok(()) };
        for table in &with.cte_tables {
            let is_plain =
                table.query.order_by.is_none() && table.query.limit_clause.is_none() && table.query.fetch.is_none();
            let mut query = match &*table.query.body {
                SetExpr::SetOperation { left, op: SetOperator::Union, set_quantifier, right }
                    if with.recursive && is_plain =>
                {
                    self.recursive(table, left, right, *set_quantifier == SetQuantifier::All)?
                }
                _ => self.subquery(&table.query)?,
            };
            rename(&mut query, &table.alias);
            self.common_tables.push((folded(&table.alias.name), query));
        }
        Ok(())
    }

    /// The rows of the previous round are the only value of a source, so the second part runs again when they change.
    fn recursive(
        &mut self,
        table: &ast::Cte,
        first: &SetExpr,
        next: &SetExpr,
        keeps_duplicates: bool,
    ) -> Result<Query> {
        let outer_tables = self.common_tables.len();
        let previous = (self.new_source(), 0);
        self.with(table.query.with.as_ref())?;
        let mut first = self.body(first)?;
        rename(&mut first, &table.alias);
        let working = Query::new(first.columns.clone(), [previous].into(), move |context| {
            Ok(context.get(previous).elements().iter().map(|row| row.elements().into()).collect())
        });
        self.common_tables.push((folded(&table.alias.name), working));
        let next = self.body(next)?;
        self.common_tables.truncate(outer_tables);
        if !next.reads.contains(&previous) {
            return combine(first, SetOperator::Union, keeps_duplicates, next);
        }
        common_columns(&first, &next)?;
        let reads = first.reads.union(&next.reads).copied().filter(|read| *read != previous).collect();
        Ok(Query::new(first.columns.clone(), reads, move |context| {
            let mut all = Vec::new();
            let mut seen = BTreeSet::new();
            let mut round = first.rows(context)?.to_vec();
            loop {
                round.retain(|row| keeps_duplicates || seen.insert(Row::clone(row)));
                if round.is_empty() {
                    return Ok(all);
                }
                context.set(previous.0, [round.iter().cloned().map(Value::Array).collect::<Value>()].into());
                all.append(&mut round);
                round = converted(&next, &first.columns, context)?;
            }
        }))
    }

    fn body(&mut self, tree: &SetExpr) -> Result<Query> {
        match tree {
            SetExpr::Select(select) => self.select(select, &[]),
            SetExpr::Query(query) => self.query(query),
            SetExpr::Values(values) => self.values(values),
            SetExpr::SetOperation { left, op, set_quantifier, right } => {
                let left = self.body(left)?;
                let right = self.body(right)?;
                match (op, set_quantifier) {
                    (SetOperator::Union, SetQuantifier::All) => combine(left, *op, true, right),
                    (_, SetQuantifier::None | SetQuantifier::Distinct) => combine(left, *op, false, right),
                    _ => unsupported(format!("{op} {set_quantifier}")),
                }
            }
            _ => unsupported(tree),
        }
    }

    fn values(&mut self, tree: &ast::Values) -> Result<Query> {
        let width = tree.rows.first().map_or(0, |row| row.content.len());
        if tree.rows.iter().any(|row| row.content.len() != width) {
            return unsupported("VALUES with rows of different lengths");
        }
        let mut columns = Vec::new();
        let mut rows = vec![Vec::new(); tree.rows.len()];
        for position in 0..width {
            let column = self.exprs(tree.rows.iter().map(|row| &row.content[position]))?;
            let (kind, column) = self.unify(column)?;
            columns.push((format!("column{}", position + 1), kind));
            rows.iter_mut().zip(column).for_each(|(row, expr)| row.push(expr));
        }
        Ok(Query::new(columns, reads_of(rows.iter().flatten()), move |context| {
            rows.iter().map(|row| values_of(row, context).map(Row::from)).collect()
        }))
    }

    fn limit(&mut self, query: Query, offset_and_limit: [Option<&ast::Expr>; 2]) -> Result<Query> {
        let absent = || Ok(Expr::constant(Type::INT8, Value::Null));
        let [offset, limit] =
            offset_and_limit.map(|tree| tree.map_or_else(absent, |tree| self.typed(tree, Type::INT8)));
        let offset = offset?;
        let limit = limit?;
        Ok(Query::new(query.columns.clone(), &query.reads | &reads_of([&offset, &limit]), move |context| {
            let count = |expr: &Expr, default: usize| match expr.value(context)? {
                Value::Integer(count) => {
                    usize::try_from(count).map_err(|_| invalid("LIMIT and OFFSET must not be negative"))
                }
                _ => Ok(default),
            };
            Ok(query.rows(context)?.iter().skip(count(&offset, 0)?).take(count(&limit, usize::MAX)?).cloned().collect())
        }))
    }
}

fn common_columns(left: &Query, right: &Query) -> Result<Vec<(String, Type)>> {
    if left.columns.len() != right.columns.len() {
        return unsupported("combining queries with different numbers of columns");
    }
    left.columns
        .iter()
        .zip(&right.columns)
        .map(|((name, left), (_, right))| Ok((name.clone(), left.common(*right)?)))
        .collect()
}

fn converted(query: &Query, columns: &[(String, Type)], context: &Context<'_>) -> Result<Vec<Row>> {
    let convert =
        |(index, value): (usize, &Value)| context.convert(value.clone(), query.columns[index].1, columns[index].1);
    query.rows(context)?.iter().map(|row| row.iter().enumerate().map(convert).collect()).collect()
}

fn combine(left: Query, operator: SetOperator, keeps_duplicates: bool, right: Query) -> Result<Query> {
    let columns = common_columns(&left, &right)?;
    Ok(Query::new(columns.clone(), &left.reads | &right.reads, move |context| {
        let mut rows = converted(&left, &columns, context)?;
        let others = converted(&right, &columns, context)?;
        if operator == SetOperator::Union {
            rows.extend(others);
        } else {
            let others = BTreeSet::from_iter(others);
            rows.retain(|row| others.contains(row) == (operator == SetOperator::Intersect));
        }
        let mut seen = BTreeSet::new();
        rows.retain(|row| keeps_duplicates || seen.insert(Row::clone(row)));
        Ok(rows)
    }))
}
