//! Reads large values that the stream omits from the table. They may be newer than the change; a later change then follows.

use super::capture::Row;
use super::columns;
use super::layout::Deviation;
use super::pgoutput::{Cell, Column};
use super::progress::Progress;
use super::session::Session;
use crate::framework::Error;
use crate::postgres::database::list;
use crate::postgres::server::malformed;
use futures_util::TryStreamExt;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;
use tokio_postgres::error::SqlState;
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};

/// A table as it is now. A dropped one has no columns.
struct Current {
    name: String,
    columns: Vec<Column>,
}

/// The indexes of the cells that were queried, and their values if the row exists.
type Found = (Vec<usize>, Option<SimpleQueryRow>);

impl Current {
    /// The unchanged cells whose columns still exist with the same type, and a query for them.
    fn query(&self, row: &Row<'_, '_>) -> Option<(Vec<usize>, String)> {
        let Row { encoder, cells, .. } = row;
        let exists = |index: &usize| {
            let Column { name, type_oid, .. } = &encoder.columns[*index];
            self.columns.iter().any(|own| own.name == *name && own.type_oid == *type_oid)
        };
        let wanted: Vec<_> = (0..cells.len()).filter(|index| cells[*index] == Cell::Unchanged).filter(exists).collect();
        if wanted.is_empty() || !encoder.key.iter().all(exists) {
            return None;
        }
        let name = |index: &usize| escape_identifier(&encoder.columns[*index].name);
        let key = encoder.key.iter().map(|index| match cells[*index] {
            // COALESCE gives the literal the column's type, which `=` does not do for a composite.
            Cell::Text(text) => format!("{0} = coalesce({1}, {0})", name(index), escape_literal(text)),
            _ => "false".to_owned(),
        });
        // If a type has changed meanwhile, the table is read again.
        let types = wanted.iter().map(|at| format!("pg_typeof({})::oid = {}", name(at), encoder.columns[*at].type_oid));
        let names = list(wanted.iter().map(name));
        let filter = key.chain(types).collect::<Vec<_>>().join(" AND ");
        let only = if encoder.table.is_partitioned { "" } else { "ONLY" };
        Some((wanted, format!("SELECT {names} FROM {only} {} WHERE {filter}", self.name)))
    }
}

pub(super) struct ToastReader<'a> {
    session: &'a Session<'a>,
    tables: BTreeMap<u32, Current>,
    visible_xid: u32,
}

impl<'a> ToastReader<'a> {
    pub(super) fn new(session: &'a Session<'a>) -> Self {
        Self { session, tables: BTreeMap::new(), visible_xid: 0 }
    }

    /// The table may have been altered.
    pub(super) fn forget(&mut self, oid: u32) {
        self.tables.remove(&oid);
    }

    /// Publishes the row. A placeholder remains if the row or its column no longer exists.
    pub(super) async fn complete(&mut self, row: Row<'_, '_>, progress: &mut Progress) -> Result<(), Error> {
        self.await_visible(row.stamp.transaction.xid).await?;
        let encoder = row.encoder;
        let was_cached = self.tables.contains_key(&row.encoder.table.oid);
        let (queried, found) = match self.fetch(&row).await {
            Err(_) if was_cached => self.fetch(&row).await?,
            result => result?,
        };
        let mut row = row;
        for (index, cell) in row.cells.iter_mut().enumerate().filter(|(_, cell)| **cell == Cell::Unchanged) {
            match (queried.binary_search(&index), &found) {
                (Ok(at), Some(found)) => {
                    *cell = found.try_get(at).map_err(|_| malformed())?.map_or(Cell::Null, Cell::Text)
                }
                (Ok(_), None) => {}
                (Err(_), _) => {
                    progress.record(&encoder.table, [Deviation::Column(encoder.columns[index].name.clone(), None)])
                }
            }
        }
        progress.push(row.into_message());
        Ok(())
    }

    /// An error removes the table from the cache.
    async fn fetch(&mut self, row: &Row<'_, '_>) -> Result<Found, Error> {
        let oid = row.encoder.table.oid;
        let database = &self.session.database;
        let table = match self.tables.remove(&oid) {
            Some(table) => table,
            None => Current {
                name: database.value(&format!("{oid}::oid::regclass")).await?,
                columns: columns::current(self.session, oid).await?,
            },
        };
        let found = match table.query(row) {
            Some((wanted, query)) => match self.first_row(&query).await {
                // The key has an enum label or composite type that was altered, so the table is read again.
                Err(error) if error.code() == Some(&SqlState::INVALID_TEXT_REPRESENTATION) => Found::default(),
                found => (wanted, found.map_err(|error| database.explain(&error))?),
            },
            None => Found::default(),
        };
        self.tables.insert(oid, table);
        Ok(found)
    }

    /// A commit is in the log before queries see it. The transaction holds its own lock until they do.
    async fn await_visible(&mut self, xid: u32) -> Result<(), Error> {
        let is_running = format!("EXISTS (SELECT FROM pg_locks WHERE transactionid = '{xid}')");
        while self.visible_xid != xid && self.session.database.value::<bool>(&is_running).await? {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        self.visible_xid = xid;
        Ok(())
    }

    async fn first_row(&self, query: &str) -> Result<Option<SimpleQueryRow>, tokio_postgres::Error> {
        let mut messages = pin!(self.session.database.client.simple_query_raw(query).await?);
        while let Some(message) = messages.try_next().await? {
            if let SimpleQueryMessage::Row(row) = message {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }
}
