//! Writes each batch in one transaction, together with its positions.

mod apply;
mod fields;
mod operation;
mod positions;
mod statement;
mod table;
#[cfg(test)]
mod tests;
mod values;

use crate::framework::{BatchLimits, Context, DeadLetters, Error, Guarantee, Settings, Sink, SinkWriter};
use crate::postgres::database::Database;
use crate::postgres::server::Server;
use crate::postgres::settings::{self, SinkSettings};
use async_trait::async_trait;
use functions::message::Message;
use operation::Converter;
use positions::PositionTable;
use std::sync::Arc;
use std::time::Duration;
use table::Table;

/// The time-out ends the transaction of a frozen worker, whose locks would block its successor.
const SESSION: &str = "SET idle_in_transaction_session_timeout = '2min'; \
    SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'";

struct PostgresSink {
    server: Server,
    settings: SinkSettings,
}

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    let (server, settings) = settings::parse::<SinkSettings>(settings)?;
    if settings.table_name.is_wildcard() {
        return Err(Error::new("tableName must name one table; create a sink for each"));
    }
    Ok(Box::new(PostgresSink { server, settings }))
}

impl PostgresSink {
    /// Creates the table of positions in a transaction that ends with the statement `end`.
    async fn prepare(&self, context: &dyn Context, end: &str) -> Result<Writer, Error> {
        let database = Database::connect(&self.server, context).await?;
        database.execute(SESSION).await?;
        let table = Table::describe(&database, &self.settings).await?;
        let positions = PositionTable::new(&table.schema, context);
        positions.create(&database, end).await?;
        Ok(Writer { database, settings: self.settings.clone(), positions, table })
    }
}

#[async_trait]
impl Sink for PostgresSink {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn batch_limits(&self) -> BatchLimits {
        BatchLimits { messages: self.settings.batch_size, bytes: 8 << 20, linger: Duration::from_millis(20) }
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let Writer { database, table, .. } = self.prepare(&*context, "ROLLBACK").await?;
        database.execute(&statement::probe(&table)).await?;
        let lacks_key = table.key.is_empty() && self.settings.insert_mode == settings::InsertMode::Upsert;
        Ok(Vec::from_iter(
            lacks_key.then(|| format!("table {} has no primary key, so rows are only inserted", table.name)),
        ))
    }

    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error> {
        Ok(Box::new(self.prepare(&*context, "COMMIT").await?))
    }
}

struct Writer {
    database: Database,
    settings: SinkSettings,
    positions: PositionTable,
    table: Table,
}

#[async_trait]
impl SinkWriter for Writer {
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error> {
        let database = &self.database;
        // The lock keeps the description true. A deferred constraint would fail the commit, and not name its row.
        let begin = format!(
            "BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL IMMEDIATE; LOCK ONLY {} IN ROW EXCLUSIVE MODE",
            self.table.name
        );
        database.execute(&begin).await?;
        self.table = Table::describe(database, &self.settings).await?;
        let mut unwritten = self.positions.advance(database, messages).await?.into_iter();
        let source_table = self.positions.source_table(database).await?;
        let (mut converter, mut rejected) =
            (Converter::new(&self.table, &self.settings, source_table.clone()), Vec::new());
        let mut chunk = Vec::new();
        while !chunk.is_empty() || unwritten.len() > 0 {
            // The next chunk is converted while the server works.
            let convert = async {
                tokio::task::yield_now().await;
                converter.chunk(&mut unwritten, &mut rejected)
            };
            let apply = apply::apply(database, &self.table, &chunk, self.settings.unknown_fields);
            let (refused, next) = tokio::try_join!(apply, convert)?;
            rejected.extend(refused);
            chunk = next;
        }
        if let (None, Some(first)) = (source_table, &converter.source_table) {
            self.positions.set_source_table(database, first).await?;
        }
        // After the commit, a redelivery would skip them.
        if !rejected.is_empty() {
            rejected.sort_by_key(|(message, _)| message.id);
            dead_letters.send(rejected).await?;
        }
        database.execute("COMMIT").await
    }
}
