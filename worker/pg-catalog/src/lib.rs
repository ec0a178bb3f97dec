//! PostgreSQL's system catalogs for topics, and the evaluation of queries that read nothing else (ADR 0061).
//!
//! | module | job |
//! |---|---|
//! | `statement` | describes and executes a query |
//! | `catalog` | the relations, their rows, and the names of objects |
//! | `eval` | turns a syntax tree into closures that compute it row by row |
//! | `types`, `value`, `array` | types, values and their wire formats |
//! | `session` | the caller and its settings |
//!
//! There is no I/O. [`execute`] reports the topics or columns that it lacks; the caller adds them to the [`Catalog`] and repeats it.
//!
//! **Out of scope**  Queries that read topics (`lake`); permissions (a catalog is given only what its role may read).
//!
//! **Tests**  `chaos/live/python/sql/catalog.py` compares with PostgreSQL.
//! `chaos/live/python/sql/catalog_data.py` writes `data/`.

pub mod array;
mod catalog;
mod eval;
mod session;
mod statement;
#[cfg(test)]
mod tests;
mod types;
mod value;

pub use catalog::identifiers::quote_ident;
pub use catalog::relations::Relation;
pub use catalog::{Catalog, Column, Table};
pub use session::Session;
pub use statement::{Description, Outcome, describe, execute};
pub use types::{Class, Type};
pub use value::{Row, Value};

use postgres_wire::{Error, sql_state};

type Result<T> = std::result::Result<T, Error>;

fn unsupported<T>(construct: impl std::fmt::Display) -> Result<T> {
    let reason =
        format!("{construct} is not supported in this query of the system catalogs; rewrite the query without it");
    Err(Error::new(sql_state::FEATURE_NOT_SUPPORTED, reason))
}

fn invalid(reason: impl ToString) -> Error {
    Error::new(sql_state::DATA_EXCEPTION, reason)
}
