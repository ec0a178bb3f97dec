//! Reads large values that the stream omits from the table. They may be newer than the change; a later change then follows.

use super::capture::Row;
use super::pgoutput::Cell;
use crate::framework::Error;
use crate::postgres::database::{Database, list};
use functions::message::Output;
use futures_util::TryStreamExt;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use std::pin::pin;
use std::time::Duration;
use tokio_postgres::error::SqlState;
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};

pub(super) struct ToastReader<'a> {
    database: &'a Database,
    visible_xid: u32,
}

impl<'a> ToastReader<'a> {
    pub(super) fn new(database: &'a Database) -> Self {
        Self { database, visible_xid: 0 }
    }

    /// The placeholder remains if the row or column no longer exists.
    pub(super) async fn complete(&mut self, row: Row<'_, '_>) -> Result<Output, Error> {
        let Row { encoder, stamp, op, cells } = row;
        self.await_visible(stamp.transaction.xid).await?;
        let missing: Vec<_> = (0..cells.len()).filter(|index| cells[*index] == Cell::Unchanged).collect();
        let names =
            |indexes: &[usize]| list(indexes.iter().map(|index| escape_identifier(&encoder.columns[*index].name)));
        let key = list(encoder.key.iter().map(|index| match cells[*index] {
            Cell::Text(text) => escape_literal(text),
            _ => "NULL".to_owned(),
        }));
        let query = format!(
            "SELECT {} FROM {} WHERE ({}) = ({key})",
            names(&missing),
            encoder.table.scope(),
            names(&encoder.key)
        );
        let found = match self.first_row(&query).await {
            Err(error) if matches!(error.code(), Some(&SqlState::UNDEFINED_TABLE | &SqlState::UNDEFINED_COLUMN)) => {
                None
            }
            found => found.map_err(|error| self.database.explain(&error))?,
        };
        let mut cells = cells;
        for (column, index) in missing.into_iter().enumerate() {
            if let Some(Ok(value)) = found.as_ref().map(|row| row.try_get(column)) {
                cells[index] = value.map_or(Cell::Null, Cell::Text);
            }
        }
        Ok(encoder.message(op, None, Some(&cells), stamp))
    }

    /// A commit is in the log before queries see it. The transaction holds its own lock until they do.
    async fn await_visible(&mut self, xid: u32) -> Result<(), Error> {
        let is_running = format!("EXISTS (SELECT FROM pg_locks WHERE transactionid = '{xid}')");
        while self.visible_xid != xid && self.database.value::<bool>(&is_running).await? {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        self.visible_xid = xid;
        Ok(())
    }

    async fn first_row(&self, query: &str) -> Result<Option<SimpleQueryRow>, tokio_postgres::Error> {
        let mut messages = pin!(self.database.client.simple_query_raw(query).await?);
        while let Some(message) = messages.try_next().await? {
            if let SimpleQueryMessage::Row(row) = message {
                return Ok(Some(row));
            }
        }
        Ok(None)
    }
}
