//! Names the columns of a result. DataFusion needs unique names and SQL does not, so a name can get a hidden suffix.

use crate::sql::syntax::{built_in, folded};
use datafusion::sql::sqlparser::ast::{Expr, Ident, OrderBy, OrderByKind, Query, Select, SelectItem, SetExpr};
use std::collections::BTreeMap;

const SEPARATOR: char = '\u{1f}';

pub(crate) fn visible(name: &str) -> &str {
    name.rsplit_once(SEPARATOR).map_or(name, |(visible, _)| visible)
}

pub(crate) fn first_select(body: &mut SetExpr) -> Option<&mut Select> {
    match body {
        SetExpr::Select(select) => Some(select),
        SetExpr::SetOperation { left, .. } => first_select(left),
        _ => None,
    }
}

/// PostgreSQL calls `sum(a)` just `sum`. Other clients get the whole expression, because they use names as keys.
pub(crate) fn assign(query: &mut Query, as_postgres: bool) {
    let Some(select) = first_select(&mut query.body) else { return };
    let has_wildcard = select
        .projection
        .iter()
        .any(|item| matches!(item, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..)));
    // What each name means in ORDER BY, if it has changed.
    let (mut renamed, mut by_expression) = (BTreeMap::new(), BTreeMap::new());
    for (index, item) in select.projection.iter_mut().enumerate() {
        let (expr, name, keeps_name) = match &*item {
            SelectItem::ExprWithAlias { expr, alias } => (expr, folded(alias), true),
            SelectItem::UnnamedExpr(expr) => {
                (expr, default_name(expr), matches!(expr, Expr::Identifier(_)) && !has_wildcard)
            }
            _ => continue,
        };
        if keeps_name && renamed.insert(name.clone(), None) != Some(None) {
            continue;
        }
        let is_named = as_postgres || keeps_name || matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_));
        let alias = Ident::with_quote(
            '"',
            format!("{}{SEPARATOR}{index}", if is_named { name.clone() } else { expr.to_string() }),
        );
        // A number in ORDER BY is a position.
        if !matches!(expr, Expr::Value(_) | Expr::Identifier(_)) {
            by_expression.insert(expr.to_string(), alias.clone());
        }
        renamed.entry(name).or_insert_with(|| Some(alias.clone()));
        *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias };
    }
    let Some(OrderBy { kind: OrderByKind::Expressions(keys), .. }) = &mut query.order_by else { return };
    for key in keys {
        if let Expr::Identifier(name) = &mut key.expr
            && let Some(Some(alias)) = renamed.get(&folded(name))
        {
            *name = alias.clone();
        } else if let Some(alias) = by_expression.get(&key.expr.to_string()) {
            key.expr = Expr::Identifier(alias.clone());
        }
    }
}

/// Within its own definition, DataFusion ignores the column names in `WITH RECURSIVE t(a, b)`.
pub(crate) fn assign_recursive(query: &mut Query) {
    for table in query.with.iter_mut().filter(|with| with.recursive).flat_map(|with| &mut with.cte_tables) {
        let items = first_select(&mut table.query.body).into_iter().flat_map(|select| &mut select.projection);
        for (item, column) in items.zip(&table.alias.columns) {
            if let SelectItem::UnnamedExpr(expr) = item {
                *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: column.name.clone() };
            }
        }
    }
}

pub(crate) fn default_name(expr: &Expr) -> String {
    match expr {
        Expr::Identifier(name) => folded(name),
        Expr::CompoundIdentifier(names) => names.last().map(folded).unwrap_or_default(),
        Expr::Function(function) => built_in(&function.name),
        Expr::Cast { expr, .. } | Expr::Nested(expr) => default_name(expr),
        _ => "?column?".to_owned(),
    }
}
