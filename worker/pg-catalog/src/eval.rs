//! Turns a syntax tree into closures, checking its names and types.
//!
//! Every item of a `FROM` clause is a *source* with a number, and the [`Context`] has the current row of each. A correlated
//! subquery therefore reads an outer column like any other. It runs again only when the columns that it reads have changed.

mod aggregate;
mod expression;
mod from;
mod functions;
mod join;
mod operators;
mod query;
mod select;

use crate::Result;
use crate::catalog::Context;
use crate::types::Type;
use crate::value::{Row, Value};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

/// Columns, each as its source and its position.
pub(crate) type Reads = BTreeSet<(usize, usize)>;
pub(crate) type Rows = Rc<Vec<Row>>;
type Closure<T> = Rc<dyn Fn(&Context<'_>) -> Result<T>>;

/// What the binder and the join planner need to know of an expression.
#[derive(Clone)]
enum Shape {
    Other,
    Null,
    Column,
    Parameter(usize),
    Equal(Rc<[Expr; 2]>),
    And(Rc<[Expr; 2]>),
}

#[derive(Clone)]
pub(crate) struct Expr {
    pub kind: Type,
    reads: Reads,
    shape: Shape,
    closure: Closure<Value>,
}

impl Expr {
    pub(crate) fn new(kind: Type, reads: Reads, closure: impl Fn(&Context<'_>) -> Result<Value> + 'static) -> Self {
        let closure: Closure<Value> = Rc::new(closure);
        let closure = if reads.is_empty() { memoized(Reads::new(), closure) } else { closure };
        Self { kind, reads, shape: Shape::Other, closure }
    }

    pub(crate) fn constant(kind: Type, value: impl Into<Value>) -> Self {
        let value: Value = value.into();
        let shape = if value.is_null() { Shape::Null } else { Shape::Other };
        Self { kind, reads: Reads::new(), shape, closure: Rc::new(move |_| Ok(value.clone())) }
    }

    fn column(kind: Type, source: usize, position: usize) -> Self {
        let column = (source, position);
        Self { shape: Shape::Column, ..Self::new(kind, [column].into(), move |context| Ok(context.get(column))) }
    }

    /// A function of the values of `arguments`.
    pub(crate) fn call(
        kind: Type,
        arguments: Vec<Self>,
        body: impl Fn(&Context<'_>, &[Value]) -> Result<Value> + 'static,
    ) -> Self {
        Self::new(kind, reads_of(&arguments), move |context| body(context, &values_of(&arguments, context)?))
    }

    /// Like [`Self::call`], but null if an argument is.
    pub(crate) fn strict(
        kind: Type,
        arguments: Vec<Self>,
        body: impl Fn(&Context<'_>, &[Value]) -> Result<Value> + 'static,
    ) -> Self {
        Self::call(kind, arguments, move |context, values| {
            if values.iter().any(Value::is_null) { Ok(Value::Null) } else { body(context, values) }
        })
    }

    pub(crate) fn value(&self, context: &Context<'_>) -> Result<Value> {
        (self.closure)(context)
    }

    fn is_true(&self, context: &Context<'_>) -> Result<bool> {
        Ok(self.value(context)?.truth() == Some(true))
    }
}

pub(crate) fn reads_of<'a>(expressions: impl IntoIterator<Item = &'a Expr>) -> Reads {
    expressions.into_iter().flat_map(|expression| &expression.reads).copied().collect()
}

pub(crate) fn values_of(expressions: &[Expr], context: &Context<'_>) -> Result<Vec<Value>> {
    expressions.iter().map(|expression| expression.value(context)).collect()
}

/// Keeps the last result until one of `reads` changes.
fn memoized<T: Clone + 'static>(reads: Reads, closure: Closure<T>) -> Closure<T> {
    let last: RefCell<Option<(Vec<Value>, T)>> = RefCell::default();
    Rc::new(move |context| {
        let key: Vec<_> = reads.iter().map(|column| context.get(*column)).collect();
        if let Some((_, result)) = last.borrow().as_ref().filter(|(known, _)| *known == key) {
            return Ok(result.clone());
        }
        let result = closure(context)?;
        last.replace(Some((key, result.clone())));
        Ok(result)
    })
}

/// Anything that has rows: a query, a relation or a set-returning function.
#[derive(Clone)]
pub(crate) struct Query {
    pub columns: Vec<(String, Type)>,
    /// Of sources outside it.
    reads: Reads,
    closure: Closure<Rows>,
}

impl Query {
    pub(crate) fn new(
        columns: Vec<(String, Type)>,
        reads: Reads,
        rows: impl Fn(&Context<'_>) -> Result<Vec<Row>> + 'static,
    ) -> Self {
        let closure: Closure<Rows> = Rc::new(move |context| rows(context).map(Rc::new));
        Self { columns, closure: memoized(reads.clone(), closure), reads }
    }

    pub(crate) fn rows(&self, context: &Context<'_>) -> Result<Rows> {
        (self.closure)(context)
    }
}

/// A column that expressions can name.
#[derive(Clone)]
struct Named {
    table: String,
    name: String,
    expr: Expr,
    /// `USING` has merged it with another, so it needs its table's name.
    is_merged: bool,
}

/// The names of one `SELECT`, and the calls in it whose results are the columns of three more sources.
#[derive(Default)]
struct Scope {
    columns: Vec<Named>,
    /// That of the aggregates. Those of the window functions and the set-returning functions follow.
    first_source: usize,
    /// Whether the clause that is being bound may have such calls.
    allows_calls: bool,
    aggregates: Vec<aggregate::Aggregate>,
    windows: Vec<aggregate::Window>,
    sets: Vec<Query>,
}

#[derive(Default)]
pub(crate) struct Binder {
    pub parameters: Vec<Type>,
    pub sources: usize,
    pub uses_catalog: bool,
    pub reads_topic: bool,
    pub unqualified: Vec<&'static str>,
    /// The expressions bound so far, without literals.
    expressions: usize,
    scope: Scope,
    /// The innermost is last, as in `common_tables`.
    outer_scopes: Vec<Scope>,
    common_tables: Vec<(String, Query)>,
}

impl Binder {
    pub(crate) fn new(parameter_types: &[u32]) -> Self {
        let parameters = parameter_types.iter().map(|oid| if *oid == 0 { Type::UNKNOWN } else { Type(*oid) }).collect();
        Self { parameters, ..Self::default() }
    }

    fn new_source(&mut self) -> usize {
        self.sources += 1;
        self.sources - 1
    }
}
