//! One execution of a query: its current rows, and what it has missed in the catalog.

use super::relations::Relation;
use super::{Catalog, Column, Table, Tables};
use crate::session::Session;
use crate::value::{Row, Value};
use crate::{Result, invalid};
use postgres_wire::Error;
use regex::Regex;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

pub(crate) struct Context<'a> {
    pub catalog: &'a Catalog,
    pub lacks_tables: Cell<bool>,
    pub lacks_columns: RefCell<BTreeMap<u32, Table>>,
    pub parameters: &'a [Option<String>],
    /// By source. An empty row has null in every column.
    pub current: RefCell<Vec<Row>>,
    patterns: RefCell<BTreeMap<String, Rc<Regex>>>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(catalog: &'a Catalog, parameters: &'a [Option<String>], sources: usize) -> Self {
        let current = RefCell::new(vec![Row::default(); sources]);
        Self {
            catalog,
            lacks_tables: Cell::new(false),
            lacks_columns: RefCell::default(),
            parameters,
            current,
            patterns: RefCell::default(),
        }
    }

    pub(crate) fn session(&self) -> &'a Session {
        &self.catalog.session
    }

    pub(crate) fn tables(&self) -> Result<&'a Tables> {
        self.lacks_tables.set(self.catalog.tables.is_none());
        self.catalog.tables.as_ref().ok_or_else(|| Error::unavailable("the topics are not listed yet"))
    }

    /// Empty while they are not fetched, so that one execution finds all tables whose columns it needs.
    pub(crate) fn columns(&self, oid: u32) -> Result<&'a [Column]> {
        let known =
            self.catalog.columns.get(&oid).map(Vec::as_slice).or_else(|| Some(Relation::with_oid(oid)?.columns()));
        if let (None, Some(table)) = (known, self.tables()?.get(oid)) {
            self.lacks_columns.borrow_mut().insert(oid, table.clone());
        }
        Ok(known.unwrap_or_default())
    }

    pub(crate) fn regex(&self, pattern: &str, ignores_case: bool) -> Result<Rc<Regex>> {
        let mut patterns = self.patterns.borrow_mut();
        let flagged = [if ignores_case { "(?si)" } else { "(?s)" }, pattern].concat();
        if let Some(regex) = patterns.get(&flagged) {
            return Ok(Rc::clone(regex));
        }
        let regex = Regex::new(&flagged).map_err(|error| invalid(format!("invalid regular expression: {error}")))?;
        Ok(Rc::clone(patterns.entry(flagged).or_insert_with(|| Rc::new(regex))))
    }

    pub(crate) fn get(&self, (source, position): (usize, usize)) -> Value {
        self.current.borrow()[source].get(position).cloned().unwrap_or(Value::Null)
    }

    pub(crate) fn set(&self, source: usize, row: Row) {
        self.current.borrow_mut()[source] = row;
    }
}
