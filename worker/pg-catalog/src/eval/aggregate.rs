//! Binds function calls, and computes those that take several rows: aggregates and ranks.

use super::functions::function_name;
use super::select::{AGGREGATES, SETS, WINDOWS};
use super::{Binder, Context, Expr, reads_of, values_of};
use crate::types::Type;
use crate::value::{Row, Value};
use crate::{Result, unsupported};
use sqlparser::ast::{
    self, FunctionArg, FunctionArgExpr, FunctionArgumentClause, FunctionArguments, OrderByExpr, WindowType,
};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

const AGGREGATE_NAMES: [&str; 9] =
    ["count", "sum", "min", "max", "bool_and", "every", "bool_or", "array_agg", "string_agg"];

/// One row of a join: a row of each source.
pub(super) struct Frame<'a> {
    sources: &'a [usize],
    pub rows: Vec<Row>,
}

impl<'a> Frame<'a> {
    pub(super) fn save(sources: &'a [usize], context: &Context<'_>) -> Self {
        let current = context.current.borrow();
        Self { sources, rows: sources.iter().map(|source| Row::clone(&current[*source])).collect() }
    }

    pub(super) fn restore(&self, context: &Context<'_>) {
        self.sources.iter().zip(&self.rows).for_each(|(source, row)| context.set(*source, Row::clone(row)));
    }
}

#[derive(Default)]
pub(super) struct Order {
    pub keys: Vec<Expr>,
    options: Vec<ast::OrderByOptions>,
}

impl Order {
    pub(super) fn new(trees: &[OrderByExpr], bind: impl FnMut(&ast::Expr) -> Result<Expr>) -> Result<Self> {
        let keys = trees.iter().map(|tree| &tree.expr).map(bind).collect::<Result<_>>()?;
        Ok(Self { keys, options: trees.iter().map(|tree| tree.options).collect() })
    }

    /// Each item has the values of the keys.
    pub(super) fn sort<T>(&self, items: &mut [(Vec<Value>, T)]) {
        items.sort_by(|(left, _), (right, _)| {
            let mut orderings = left.iter().zip(right).zip(&self.options).map(|((left, right), options)| {
                let nulls_first = options.nulls_first.filter(|_| left.is_null() || right.is_null());
                let is_descending = options.asc == Some(false);
                if nulls_first.unwrap_or(is_descending) { right.cmp(left) } else { left.cmp(right) }
            });
            orderings.find(|ordering| ordering.is_ne()).unwrap_or(Ordering::Equal)
        });
    }
}

pub(super) struct Aggregate {
    name: String,
    arguments: Vec<Expr>,
    filter: Expr,
    order: Order,
    is_distinct: bool,
}

impl Aggregate {
    pub(super) fn inputs(&self) -> impl Iterator<Item = &Expr> {
        self.arguments.iter().chain([&self.filter]).chain(&self.order.keys)
    }

    pub(super) fn compute(&self, frames: &[Frame<'_>], context: &Context<'_>) -> Result<Value> {
        let mut rows = Vec::new();
        for frame in frames {
            frame.restore(context);
            if self.filter.is_true(context)? {
                rows.push((values_of(&self.order.keys, context)?, values_of(&self.arguments, context)?));
            }
        }
        rows.retain(|(_, arguments)| self.name == "array_agg" || !arguments[0].is_null());
        if self.is_distinct {
            rows = BTreeSet::from_iter(rows).into_iter().collect();
        }
        self.order.sort(&mut rows);
        let mut values = rows.iter().map(|(_, arguments)| arguments[0].clone());
        Ok(match self.name.as_str() {
            "count" => rows.len().into(),
            _ if rows.is_empty() => Value::Null,
            "sum" => {
                Value::in_range(values.try_fold(0, |sum: i64, value| sum.checked_add(value.integer())), Type::INT8)?
            }
            "min" | "bool_and" | "every" => values.min().into(),
            "max" | "bool_or" => values.max().into(),
            "array_agg" => values.collect(),
            _ => rows
                .iter()
                .flat_map(|(_, arguments)| [arguments[1].str(), arguments[0].str()])
                .skip(1)
                .collect::<String>()
                .into(),
        })
    }
}

/// `row_number`, `rank` or `dense_rank`.
pub(super) struct Window {
    name: String,
    partition: Vec<Expr>,
    order: Order,
}

impl Window {
    pub(super) fn inputs(&self) -> impl Iterator<Item = &Expr> {
        self.partition.iter().chain(&self.order.keys)
    }

    pub(super) fn compute(&self, frames: &[Frame<'_>], context: &Context<'_>) -> Result<Vec<usize>> {
        let mut partitions = BTreeMap::<_, Vec<_>>::new();
        let mut ranks = vec![0; frames.len()];
        for (index, frame) in frames.iter().enumerate() {
            frame.restore(context);
            partitions
                .entry(values_of(&self.partition, context)?)
                .or_default()
                .push((values_of(&self.order.keys, context)?, index));
        }
        for mut members in partitions.into_values() {
            self.order.sort(&mut members);
            let mut rank = 1;
            for peers in members.chunk_by(|left, right| self.name != "row_number" && left.0 == right.0) {
                peers.iter().for_each(|(_, index)| ranks[*index] = rank);
                rank += if self.name == "dense_rank" { 1 } else { peers.len() };
            }
        }
        Ok(ranks)
    }
}

impl Binder {
    pub(super) fn function(&mut self, tree: &ast::Function) -> Result<Expr> {
        let name = function_name(&tree.name)?;
        let list = match &tree.args {
            FunctionArguments::None => return self.scalar_function(&name, Vec::new()),
            FunctionArguments::Subquery(query) if name == "array" => {
                let (kind, values) = self.column_of(query)?;
                return Ok(Expr { kind: kind.array_or_error()?, ..values });
            }
            FunctionArguments::List(list) if tree.within_group.is_empty() && tree.null_treatment.is_none() => list,
            _ => return unsupported(tree),
        };
        let (kind, offset, count) = if let Some(window) = &tree.over {
            self.window(name, window)?;
            (Type::INT8, WINDOWS, self.scope.windows.len())
        } else if AGGREGATE_NAMES.contains(&name.as_str()) {
            (self.aggregate(name, list, tree.filter.as_deref())?, AGGREGATES, self.scope.aggregates.len())
        } else {
            let arguments = self.arguments(&list.args)?;
            let Some(set) = self.set_function(&name, &arguments)? else {
                return self.scalar_function(&name, arguments);
            };
            let kind = match set.columns[..] {
                _ if set.reads.iter().any(|(source, _)| *source == self.scope.first_source + SETS) => {
                    return unsupported(tree);
                }
                [(_, kind)] => kind,
                _ if name == "_pg_expandarray" => Type::RECORD,
                _ => return unsupported(tree),
            };
            self.scope.sets.push(set);
            (kind, SETS, self.scope.sets.len())
        };
        if !self.scope.allows_calls {
            return unsupported(format!("{tree} in this place"));
        }
        Ok(Expr::column(kind, self.scope.first_source + offset, count - 1))
    }

    pub(super) fn arguments(&mut self, trees: &[FunctionArg]) -> Result<Vec<Expr>> {
        let bind = |tree: &FunctionArg| match tree {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(tree)) => self.expr(tree),
            _ => unsupported(format!("the argument {tree}")),
        };
        trees.iter().map(bind).collect()
    }

    fn window(&mut self, name: String, tree: &WindowType) -> Result<()> {
        let (
            WindowType::WindowSpec(spec @ ast::WindowSpec { window_name: None, .. }),
            "row_number" | "rank" | "dense_rank",
        ) = (tree, name.as_str())
        else {
            return unsupported(format!("{name} OVER {tree}"));
        };
        let partition = self.exprs(&spec.partition_by)?;
        let order = Order::new(&spec.order_by, |key| self.expr(key))?;
        self.scope.windows.push(Window { name, partition, order });
        Ok(())
    }

    /// Returns the type of the result.
    fn aggregate(
        &mut self,
        name: String,
        list: &ast::FunctionArgumentList,
        filter: Option<&ast::Expr>,
    ) -> Result<Type> {
        let allowed = std::mem::take(&mut self.scope.allows_calls);
        let always = Expr::constant(Type::BOOL, true);
        let arguments = match &list.args[..] {
            [FunctionArg::Unnamed(FunctionArgExpr::Wildcard)] if name == "count" => vec![always.clone()],
            trees => self.arguments(trees)?,
        };
        let (input, result) = match (name.as_str(), &arguments[..]) {
            ("count", [_]) => (Type::ANY, Type::INT8),
            ("sum", [_]) => (Type::INT8, Type::INT8),
            ("min" | "max", [value]) => (Type::ANY, value.kind.resolved()),
            ("bool_and" | "every" | "bool_or", [_]) => (Type::BOOL, Type::BOOL),
            ("array_agg", [value]) => (Type::ANY, value.kind.array_or_error()?),
            ("string_agg", [_, _]) => (Type::TEXT, Type::TEXT),
            _ => return unsupported(format!("{name}({list})")),
        };
        let arguments = arguments.into_iter().map(|argument| self.coerce(argument, input)).collect::<Result<_>>()?;
        let order = match &list.clauses[..] {
            [] => Order::default(),
            [FunctionArgumentClause::OrderBy(keys)] => Order::new(keys, |key| self.expr(key))?,
            _ => return unsupported(format!("{name}({list})")),
        };
        let filter = filter.map_or(Ok(always), |condition| self.typed(condition, Type::BOOL))?;
        let is_distinct = list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
        let aggregate = Aggregate { name, arguments, filter, order, is_distinct };
        if reads_of(aggregate.inputs()).last().is_some_and(|(source, _)| *source < self.scope.first_source) {
            return unsupported("an aggregate of an outer query's columns");
        }
        self.scope.allows_calls = allowed;
        self.scope.aggregates.push(aggregate);
        Ok(result)
    }
}
