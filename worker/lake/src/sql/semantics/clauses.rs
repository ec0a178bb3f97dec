//! Rewrites or refuses the clauses that DataFusion parses and then ignores.

use super::{markers, using};
use crate::sql::error::{failed, unsupported};
use crate::sql::names;
use crate::sql::syntax::{self, expression, folded};
use datafusion::error::Result;
use datafusion::sql::sqlparser::ast::{
    DataType, Distinct, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, GroupByExpr, Ident, LimitClause,
    NamedWindowDefinition, NamedWindowExpr, OrderBy, Query, Select, SelectItem, SetExpr, TableAliasColumnDef,
    TableFactor, WindowSpec, WindowType,
};
use postgres_wire::sql_state;
use std::collections::BTreeMap;

fn refuse(clauses: &[(bool, &str, &str)]) -> Result<()> {
    clauses.iter().find(|(is_used, ..)| *is_used).map_or(Ok(()), |(_, clause, remedy)| Err(unsupported(clause, remedy)))
}

pub(super) fn rewrite(query: &mut Query) -> Result<()> {
    refuse(&[(query.for_clause.is_some(), "FOR JSON, XML or BROWSE", "remove it")])?;
    if let Some(fetch) = query.fetch.take() {
        refuse(&[(fetch.with_ties || fetch.percent, "FETCH with TIES or PERCENT", "filter by rank()")])?;
        let offset = match query.limit_clause.take() {
            None => None,
            Some(LimitClause::LimitOffset { limit: None, offset, .. }) => offset,
            Some(_) => return Err(unsupported("FETCH together with LIMIT", "remove one")),
        };
        let limit = Some(fetch.quantity.map_or_else(|| expression("1", &[]), Ok)?);
        query.limit_clause = Some(LimitClause::LimitOffset { limit, offset, limit_by: Vec::new() });
    }
    // Each step of a recursion is cast to the types of the first, which would round a numeric.
    for table in query.with.iter_mut().filter(|with| with.recursive).flat_map(|with| &mut with.cte_tables) {
        if let SetExpr::SetOperation { left, right, .. } = &mut *table.query.body {
            share_casts(cells(left).chain(cells(right)).collect())?;
        }
        for item in names::first_select(&mut table.query.body).into_iter().flat_map(|select| &mut select.projection) {
            let (expr, alias) = match &*item {
                SelectItem::ExprWithAlias { expr, alias } => (expr.clone(), alias.clone()),
                SelectItem::UnnamedExpr(expr) => (expr.clone(), Ident::with_quote('"', names::default_name(expr))),
                _ => continue,
            };
            *item = SelectItem::ExprWithAlias { expr: markers::call("variable_scale", vec![expr])?, alias };
        }
        // That marker parses the strings of a mirror, so the later steps must do the same.
        let SetExpr::SetOperation { right, .. } = &mut *table.query.body else { continue };
        for item in names::first_select(right).into_iter().flat_map(|select| &mut select.projection) {
            if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item {
                *expr = markers::call("recursive_value", vec![expr.clone()])?;
            }
        }
    }
    rewrite_body(&mut query.body, &mut query.order_by)
}

fn rewrite_body(body: &mut SetExpr, order: &mut Option<OrderBy>) -> Result<()> {
    match body {
        SetExpr::SetOperation { left, right, .. } => {
            rewrite_body(left, &mut None).and_then(|()| rewrite_body(right, &mut None))
        }
        SetExpr::Values(values) => {
            share_casts(values.rows.iter_mut().flat_map(|row| row.iter_mut().enumerate()).collect())
        }
        SetExpr::Select(select) => {
            let (GroupByExpr::All(modifiers) | GroupByExpr::Expressions(_, modifiers)) = &select.group_by;
            refuse(&[
                (!modifiers.is_empty(), "this form of GROUP BY", "separate its items with commas"),
                (!select.connect_by.is_empty(), "CONNECT BY", "use WITH RECURSIVE"),
            ])?;
            for item in &mut select.projection {
                if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item {
                    expand_series(expr)?;
                }
            }
            resolve_distinct_on(select);
            name_series(select)?;
            using::mark(select, order)?;
            inline_windows(select, order)
        }
        _ => Ok(()),
    }
}

/// The expressions of a select list before any wildcard, with their indexes.
fn cells(body: &mut SetExpr) -> impl Iterator<Item = (usize, &mut Expr)> {
    let items = names::first_select(body).into_iter().flat_map(|select| &mut select.projection);
    items.enumerate().map_while(|(index, item)| match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some((index, expr)),
        _ => None,
    })
}

/// DataFusion finds no common type for a tagged value and text in a column of VALUES or of a recursive query.
fn share_casts(cells: Vec<(usize, &mut Expr)>) -> Result<()> {
    let templates = cells.iter().filter_map(|(column, cell)| match &**cell {
        Expr::Cast { data_type: DataType::JSONB, .. } => Some((*column, "$1::jsonb")),
        Expr::Cast { data_type: DataType::Uuid, .. } => Some((*column, "$1::uuid")),
        _ => None,
    });
    let templates: BTreeMap<_, _> = templates.collect();
    for (column, cell) in cells {
        if let Some(template) = templates.get(&column) {
            *cell = expression(template, std::slice::from_ref(cell))?;
        }
    }
    Ok(())
}

/// The alias of `generate_series` also names its column, unless the query uses DataFusion's name for it.
fn name_series(select: &mut Select) -> Result<()> {
    let references = syntax::references(select)?;
    for from in &mut select.from {
        for factor in [&mut from.relation].into_iter().chain(from.joins.iter_mut().map(|join| &mut join.relation)) {
            if let TableFactor::Table { name: function, args: Some(_), alias: Some(alias), .. } = factor
                && syntax::built_in(function) == "generate_series"
                && alias.columns.is_empty()
                && let name = folded(&alias.name)
                && references.contains(&name)
                && !references.contains("value")
                && !references.contains(&format!("{name}.value"))
            {
                alias.columns.push(TableAliasColumnDef { name: alias.name.clone(), data_type: None });
            }
        }
    }
    Ok(())
}

/// In a select list, `generate_series` returns rows. As a function's argument, it remains DataFusion's array.
fn expand_series(expr: &mut Expr) -> Result<()> {
    match expr {
        Expr::Function(function) if syntax::built_in(&function.name) == "generate_series" => {
            if let FunctionArguments::List(list) = &mut function.args {
                mark_series_arguments(&mut list.args)?;
            }
            *expr = expression("unnest($1)", std::slice::from_ref(expr))?;
            Ok(())
        }
        Expr::Cast { expr, .. } | Expr::Nested(expr) => expand_series(expr),
        Expr::BinaryOp { left, right, .. } => expand_series(left).and_then(|()| expand_series(right)),
        _ => Ok(()),
    }
}

/// Like ORDER BY, DISTINCT ON takes the positions and names of the result's columns.
fn resolve_distinct_on(select: &mut Select) {
    let Some(Distinct::On(keys)) = &mut select.distinct else { return };
    for key in keys {
        let item = match &*key {
            Expr::Value(value) => value
                .to_string()
                .parse::<usize>()
                .ok()
                .and_then(|position| select.projection.get(position.checked_sub(1)?)),
            Expr::Identifier(name) => select
                .projection
                .iter()
                .find(|item| matches!(item, SelectItem::ExprWithAlias { alias, .. } if folded(alias) == folded(name))),
            _ => None,
        };
        if let Some(SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }) = item {
            *key = expr.clone();
        }
    }
}

/// DataFusion ignores the `w` in `OVER (w ORDER BY x)`.
fn inline_windows(select: &mut Select, order: &mut Option<OrderBy>) -> Result<()> {
    if select.named_window.is_empty() {
        return Ok(());
    }
    let mut known = Vec::new();
    for NamedWindowDefinition(name, definition) in std::mem::take(&mut select.named_window) {
        let window = match definition {
            NamedWindowExpr::NamedWindow(other) => WindowType::NamedWindow(other),
            NamedWindowExpr::WindowSpec(spec) => WindowType::WindowSpec(spec),
        };
        known.push((folded(&name), resolved(&window, &known)?));
    }
    let mut inline = |expr: &mut Expr| -> Result<Option<Expr>> {
        if let Expr::Function(function) = expr
            && let Some(window) = &mut function.over
        {
            *window = WindowType::WindowSpec(resolved(window, &known)?);
        }
        Ok(None)
    };
    let mut nested = |query: &mut Query| rewrite_body(&mut query.body, &mut query.order_by);
    syntax::rewrite(select, &mut nested, &mut inline)?;
    syntax::rewrite(order, &mut nested, &mut inline)
}

pub(super) fn resolved(window: &WindowType, known: &[(String, WindowSpec)]) -> Result<WindowSpec> {
    let find = |name: &Ident| match known.iter().find(|(known, _)| *known == folded(name)) {
        Some((_, spec)) => Ok(spec.clone()),
        None => Err(failed(sql_state::SYNTAX_ERROR, format!("window {name} does not exist; define it with WINDOW"))),
    };
    match window {
        WindowType::NamedWindow(name) => find(name),
        WindowType::WindowSpec(WindowSpec { window_name: Some(name), order_by, window_frame, .. }) => {
            let mut base = find(name)?;
            base.order_by.extend(order_by.iter().cloned());
            Ok(WindowSpec { window_frame: window_frame.clone(), ..base })
        }
        WindowType::WindowSpec(spec) => Ok(spec.clone()),
    }
}

pub(super) fn rewrite_table(factor: &mut TableFactor) -> Result<()> {
    match factor {
        TableFactor::Table { sample: Some(_), .. } | TableFactor::Derived { sample: Some(_), .. } => {
            Err(unsupported("TABLESAMPLE", "use WHERE random() < 0.1"))
        }
        TableFactor::Table { with_ordinality: true, .. } | TableFactor::Function { with_ordinality: true, .. } => {
            Err(unsupported("WITH ORDINALITY", "use row_number()"))
        }
        TableFactor::Table { args: Some(list), .. } => mark_series_arguments(&mut list.args),
        _ => Ok(()),
    }
}

fn mark_series_arguments(arguments: &mut [FunctionArg]) -> Result<()> {
    for argument in arguments {
        if let FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) = argument {
            *expr = markers::call("series_argument", vec![expr.clone()])?;
        }
    }
    Ok(())
}
