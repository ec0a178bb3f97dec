//! Binds and runs one `SELECT`: joins, groups, window functions, set-returning functions, order and `DISTINCT`.

use super::aggregate::{Frame, Order};
use super::join::{self, Cost, Group, Step};
use super::{Binder, Context, Expr, Query, Reads, Scope, Shape, reads_of, values_of};
use crate::catalog::identifiers::{folded, split};
use crate::types::Type;
use crate::value::{Row, Value};
use crate::{Result, unsupported};
use sqlparser::ast::{
    self, Distinct, Expr as Ast, GroupByExpr, OrderByExpr, SelectItem, SelectItemQualifiedWildcardKind,
};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Offsets from [`Scope::first_source`].
pub(super) const AGGREGATES: usize = 0;
pub(super) const WINDOWS: usize = 1;
pub(super) const SETS: usize = 2;

struct Output<'a> {
    name: String,
    expr: Expr,
    tree: Option<&'a Ast>,
}

#[derive(Default)]
struct Select {
    scope: Scope,
    steps: Vec<Step>,
    /// Those of a [`Frame`]: the aggregates, the window functions, and the `FROM` clause.
    sources: Vec<usize>,
    /// `None` if the rows are not grouped.
    keys: Option<Vec<Expr>>,
    having: Option<Expr>,
    outputs: Vec<Expr>,
    order: Order,
    distinct_on: Vec<Expr>,
}

impl Binder {
    pub(super) fn select(&mut self, tree: &ast::Select, order: &[OrderByExpr]) -> Result<Query> {
        self.enter_scope();
        let mut group = Group::default();
        let mut select = Select::default();
        for tables in &tree.from {
            group.append(self.joined_tables(tables)?);
        }
        let is_standard =
            tree.into.is_none() && tree.top.is_none() && tree.qualify.is_none() && tree.sort_by.is_empty();
        let keys = match &tree.group_by {
            GroupByExpr::Expressions(keys, modifiers)
                if is_standard && modifiers.is_empty() && tree.lateral_views.is_empty() =>
            {
                keys
            }
            _ => return unsupported("this form of SELECT"),
        };
        if let Some(condition) = &tree.selection {
            group.filter(self.typed(condition, Type::BOOL)?);
        }
        self.scope.allows_calls = true;
        let outputs = self.outputs(&tree.projection)?;
        select.having = tree.having.as_ref().map(|condition| self.typed(condition, Type::BOOL)).transpose()?;
        select.order = Order::new(order, |key| self.output_or_expr(key, &outputs))?;
        select.distinct_on = match &tree.distinct {
            Some(Distinct::Distinct) => outputs.iter().map(|output| output.expr.clone()).collect(),
            Some(Distinct::On(keys)) => {
                keys.iter().map(|key| self.output_or_expr(key, &outputs)).collect::<Result<_>>()?
            }
            Some(Distinct::All) | None => Vec::new(),
        };
        if !keys.is_empty() || !self.scope.aggregates.is_empty() || select.having.is_some() {
            // Unlike in ORDER BY, the name of an input column comes before that of an output.
            let keys = keys.iter().map(|key| match key {
                Ast::Identifier(name) if self.scope.columns.iter().any(|column| column.name == folded(name)) => {
                    self.expr(key)
                }
                _ => self.output_or_expr(key, &outputs),
            });
            select.keys = Some(keys.collect::<Result<_>>()?);
        }
        self.leave_scope(select, group, outputs)
    }

    /// Sorts the result of a set operation.
    pub(super) fn sorted(&mut self, query: Query, order: &[OrderByExpr]) -> Result<Query> {
        self.enter_scope();
        let group = self.scan(query, "", None, Cost::InMemory);
        let outputs = self.wildcard(None)?;
        let order = Order::new(order, |key| self.output_or_expr(key, &outputs))?;
        self.leave_scope(Select { order, ..Select::default() }, group, outputs)
    }

    fn enter_scope(&mut self) {
        let scope = Scope { first_source: self.sources, ..Scope::default() };
        self.sources += SETS + 1;
        self.outer_scopes.push(std::mem::replace(&mut self.scope, scope));
    }

    fn leave_scope(&mut self, mut select: Select, group: Group, outputs: Vec<Output<'_>>) -> Result<Query> {
        select.scope = std::mem::replace(&mut self.scope, self.outer_scopes.pop().unwrap_or_default());
        let first = select.scope.first_source;
        let columns = outputs.iter().map(|output| (output.name.clone(), output.expr.kind)).collect();
        select.outputs = outputs.into_iter().map(|output| output.expr).collect();
        select.sources = [first + AGGREGATES, first + WINDOWS].into_iter().chain(group.sources()).collect();
        select.check_grouping()?;
        let reads = select.reads().into_iter().chain(group.reads()).filter(|(source, _)| *source < first).collect();
        select.steps = group.plan()?;
        Ok(Query::new(columns, reads, move |context| select.run(context)))
    }

    fn outputs<'a>(&mut self, items: &'a [SelectItem]) -> Result<Vec<Output<'a>>> {
        let mut outputs = Vec::new();
        for item in items {
            match item {
                SelectItem::UnnamedExpr(tree) => {
                    outputs.push(Output { name: output_name(tree), expr: self.expr(tree)?, tree: Some(tree) })
                }
                SelectItem::ExprWithAlias { expr: tree, alias } => {
                    outputs.push(Output { name: folded(alias), expr: self.expr(tree)?, tree: Some(tree) });
                }
                SelectItem::Wildcard(options) if options.to_string().is_empty() => outputs.extend(self.wildcard(None)?),
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(table), options)
                    if options.to_string().is_empty() =>
                {
                    outputs.extend(self.wildcard(Some(&split(table).1))?);
                }
                _ => return unsupported(item),
            }
        }
        Ok(outputs)
    }

    fn wildcard<'a>(&self, table: Option<&str>) -> Result<Vec<Output<'a>>> {
        let columns = self.scope.columns.iter().filter(|column| match table {
            Some(table) => column.table == table && matches!(column.expr.shape, Shape::Column),
            None => !column.is_merged,
        });
        let outputs: Vec<_> =
            columns.map(|column| Output { name: column.name.clone(), expr: column.expr.clone(), tree: None }).collect();
        if outputs.is_empty() { unsupported("* without its table") } else { Ok(outputs) }
    }

    /// An output by its position, name or expression; otherwise an expression of the inputs.
    fn output_or_expr(&mut self, tree: &Ast, outputs: &[Output<'_>]) -> Result<Expr> {
        let found = match tree {
            Ast::Value(value) if let Ok(position) = value.to_string().parse::<usize>() => {
                match outputs.get(position.wrapping_sub(1)) {
                    None => return unsupported(format!("position {position}, which is not in the select list,")),
                    found => found,
                }
            }
            Ast::Identifier(name) => outputs.iter().find(|output| output.name == folded(name)),
            _ => outputs.iter().find(|output| output.tree == Some(tree)),
        };
        found.map_or_else(|| self.expr(tree), |output| Ok(output.expr.clone()))
    }
}

fn output_name(tree: &Ast) -> String {
    own_name(tree).unwrap_or_else(|| match tree {
        Ast::Cast { data_type, .. } if let Some(kind) = Type::named(&data_type.to_string()) => {
            kind.element().unwrap_or(kind).definition().name.to_owned()
        }
        Ast::Nested(inner) => output_name(inner),
        Ast::Case { .. } => "case".to_owned(),
        _ => "?column?".to_owned(),
    })
}

/// A name that a cast or `CASE` around the expression keeps.
fn own_name(tree: &Ast) -> Option<String> {
    match tree {
        Ast::Identifier(name) => Some(folded(name)),
        Ast::CompoundIdentifier(names) => names.last().map(folded),
        Ast::CompoundFieldAccess { root, access_chain } => {
            let field = access_chain
                .iter()
                .rev()
                .find_map(|step| if let ast::AccessExpr::Dot(field) = step { Some(field) } else { None });
            own_name(field.unwrap_or(root))
        }
        Ast::Function(function) => Some(split(&function.name).1),
        Ast::Cast { expr, .. }
        | Ast::Nested(expr)
        | Ast::Collate { expr, .. }
        | Ast::Case { else_result: Some(expr), .. } => own_name(expr),
        Ast::Subquery(query) => match query.body.as_select()?.projection.first()? {
            SelectItem::UnnamedExpr(expr) => Some(output_name(expr)),
            SelectItem::ExprWithAlias { alias, .. } => Some(folded(alias)),
            _ => None,
        },
        Ast::Exists { negated: false, .. } => Some("exists".to_owned()),
        Ast::Array(_) => Some("array".to_owned()),
        Ast::Substring { shorthand, .. } => Some(if *shorthand { "substr" } else { "substring" }.to_owned()),
        _ => None,
    }
}

impl Select {
    /// What is computed from a group, if there are groups.
    fn results(&self) -> impl Iterator<Item = &Expr> {
        let windows = self.scope.windows.iter().flat_map(|window| window.inputs());
        self.outputs.iter().chain(&self.having).chain(&self.order.keys).chain(&self.distinct_on).chain(windows)
    }

    fn reads(&self) -> Reads {
        let aggregates = self.scope.aggregates.iter().flat_map(|aggregate| aggregate.inputs());
        let mut reads = reads_of(self.results().chain(self.keys.iter().flatten()).chain(aggregates));
        reads.extend(self.scope.sets.iter().flat_map(|set| &set.reads));
        reads
    }

    /// A group is represented by its first row, so every result must be the same for all its rows.
    fn check_grouping(&self) -> Result<()> {
        let Some(keys) = &self.keys else { return Ok(()) };
        let calls = self.scope.first_source..=self.scope.first_source + SETS;
        if reads_of(keys).iter().any(|(source, _)| calls.contains(source)) {
            return unsupported("grouping by an aggregate, window or set-returning function");
        }
        let grouped = reads_of(keys.iter().filter(|key| matches!(key.shape, Shape::Column)));
        let is_fixed = |expr: &Expr| {
            keys.iter().any(|key| Rc::ptr_eq(&key.closure, &expr.closure))
                || expr.reads.iter().all(|read| read.0 <= *calls.end() || grouped.contains(read))
        };
        if self.results().all(is_fixed) {
            Ok(())
        } else {
            unsupported("a column that is neither in GROUP BY nor in an aggregate")
        }
    }

    fn run(&self, context: &Context<'_>) -> Result<Vec<Row>> {
        let mut frames = Vec::new();
        join::run(&self.steps, context, &mut || {
            frames.push(Frame::save(&self.sources, context));
            Ok(())
        })?;
        if let Some(keys) = &self.keys {
            frames = self.group(frames, keys, context)?;
        }
        let ranks =
            self.scope.windows.iter().map(|window| window.compute(&frames, context)).collect::<Result<Vec<_>>>()?;
        let mut rows = Vec::new();
        for (index, mut frame) in frames.into_iter().enumerate() {
            frame.rows[WINDOWS] = ranks.iter().map(|ranks| Value::from(ranks[index])).collect();
            frame.restore(context);
            let sets = self.scope.sets.iter().map(|set| set.rows(context)).collect::<Result<Vec<_>>>()?;
            for position in 0..sets.iter().map(|set| set.len()).max().unwrap_or(1) {
                let as_value =
                    |row: &Row| if let [value] = &row[..] { value.clone() } else { Value::Array(Row::clone(row)) };
                let current = sets.iter().map(|set| set.get(position).map_or(Value::Null, as_value));
                context.set(self.scope.first_source + SETS, current.collect());
                let row = Row::from(values_of(&self.outputs, context)?);
                rows.push((values_of(&self.order.keys, context)?, (values_of(&self.distinct_on, context)?, row)));
            }
        }
        self.order.sort(&mut rows);
        let mut seen = BTreeSet::new();
        Ok(rows.into_iter().filter_map(|(_, (key, row))| (key.is_empty() || seen.insert(key)).then_some(row)).collect())
    }

    fn group<'a>(&'a self, frames: Vec<Frame<'a>>, keys: &[Expr], context: &Context<'_>) -> Result<Vec<Frame<'a>>> {
        let mut groups: BTreeMap<Vec<Value>, Vec<Frame<'a>>> = BTreeMap::new();
        if keys.is_empty() {
            groups.insert(Vec::new(), Vec::new());
        }
        for frame in frames {
            frame.restore(context);
            groups.entry(values_of(keys, context)?).or_default().push(frame);
        }
        let mut results = Vec::new();
        for members in groups.into_values() {
            let aggregates = self
                .scope
                .aggregates
                .iter()
                .map(|aggregate| aggregate.compute(&members, context))
                .collect::<Result<Row>>()?;
            let mut frame = members.into_iter().next().unwrap_or_else(|| Frame::save(&self.sources, context));
            frame.rows[AGGREGATES] = aggregates;
            frame.restore(context);
            if self.having.as_ref().map_or(Ok(true), |condition| condition.is_true(context))? {
                results.push(frame);
            }
        }
        Ok(results)
    }
}
