//! Describes and executes a query of the catalogs.

use crate::Result;
use crate::catalog::{Catalog, Context, Table};
use crate::eval::Binder;
use crate::types::Type;
use crate::value::{Row, Value};
use postgres_wire::{Binding, is_binary};
use sqlparser::ast;

#[derive(Debug)]
pub struct Description {
    pub columns: Vec<(String, Type)>,
    pub parameters: Vec<Type>,
    /// The relations that the query names without a schema.
    pub unqualified: Vec<&'static str>,
}

#[derive(Debug)]
pub enum Outcome {
    Rows(Vec<Row>),
    /// Call [`Catalog::set_tables`], and execute the query again.
    NeedsTables,
    /// Call [`Catalog::set_columns`] for each, and execute the query again.
    NeedsColumns(Vec<Table>),
}

/// `None` if the query reads a topic, or uses nothing of the catalogs. A parameter type of 0 is inferred.
pub fn describe(query: &ast::Query, parameter_types: &[u32]) -> Option<Result<Description>> {
    let mut binder = Binder::new(parameter_types);
    let bound = binder.subquery(query);
    (binder.uses_catalog && !binder.reads_topic).then(|| {
        let parameters = binder.parameters.iter().map(|kind| kind.resolved()).collect();
        Ok(Description { columns: bound?.columns, parameters, unqualified: binder.unqualified })
    })
}

/// `binding` has the types of the parameters and the formats of the result. `values` are in text format.
pub fn execute(query: &ast::Query, catalog: &Catalog, binding: &Binding, values: &[Option<String>]) -> Result<Outcome> {
    let mut binder = Binder::new(&binding.types);
    let query = binder.subquery(query)?;
    let context = Context::new(catalog, values, binder.sources);
    let output = |(index, value): (usize, &Value)| {
        if is_binary(&binding.result_formats, index) {
            Ok(value.clone())
        } else {
            context.with_names(value.clone(), query.columns[index].1)
        }
    };
    let rows: Result<Vec<Row>> = query
        .rows(&context)
        .and_then(|rows| rows.iter().map(|row| row.iter().enumerate().map(output).collect()).collect());
    // Rows and errors that result from an incomplete catalog are discarded.
    let lacks_columns = context.lacks_columns.take();
    if context.lacks_tables.get() {
        Ok(Outcome::NeedsTables)
    } else if lacks_columns.is_empty() {
        rows.map(Outcome::Rows)
    } else {
        Ok(Outcome::NeedsColumns(lacks_columns.into_values().collect()))
    }
}
