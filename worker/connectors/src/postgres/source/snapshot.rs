//! Reads the rows that are not covered yet, as of one LSN.

use super::catalog::Table;
use super::events::{Encoder, Stamp};
use super::pgoutput::{Cell, Column, Transaction};
use super::progress::{Coverage, KeyPart, Progress};
use super::publisher::Publisher;
use super::replication::Replication;
use super::session::Session;
use super::slot;
use crate::framework::{Error, Lag};
use crate::postgres::database::list;
use crate::postgres::server::malformed;
use crate::postgres::types::{ColumnType, Scalar};
use futures_util::TryStreamExt;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use std::pin::pin;
use tokio_postgres::SimpleQueryMessage;
use tokio_postgres::types::PgLsn;

pub(super) struct Snapshot<'a> {
    /// It sees exactly the transactions that commit before this.
    pub(super) lsn: u64,
    /// Has its own connection, with the open transaction.
    session: Session<'a>,
    stamp: Stamp,
}

impl<'a> Snapshot<'a> {
    /// Only the creation of a slot relates a snapshot to an LSN. The slot is temporary, and ends with this function.
    pub(super) async fn export(main: &Session<'a>) -> Result<Self, Error> {
        main.context.set_activity("starting a snapshot, which waits for the database's open transactions");
        slot::drop_all_but(main, &main.slot()).await?;
        let mut exporter = Replication::connect(main.server, main.context).await?;
        let create =
            format!("CREATE_REPLICATION_SLOT {}_snapshot TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT", main.own_name());
        let created = exporter.command(&create).await?;
        let [_, lsn, name, ..] = &created[..] else { return Err(malformed()) };
        let lsn = lsn.parse::<PgLsn>().map_err(|_| malformed())?.into();
        let session = Session::open(main.server, main.settings, main.context).await?;
        let begin = format!(
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT {}",
            escape_literal(name)
        );
        session.database.execute(&begin).await?;
        let time_ms = session.database.value("(extract(epoch FROM now()) * 1000)::int8").await?;
        Ok(Self { lsn, session, stamp: Stamp::new(Transaction { commit_lsn: lsn, time_ms, xid: 0 }) })
    }

    /// The stream's position must be at the snapshot's LSN.
    pub(super) async fn read(
        &self,
        table: &Table,
        publisher: &Publisher<'_>,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let Session { database, context, settings, .. } = &self.session;
        context.set_activity(&format!("snapshot of {}.{}", table.schema, table.name));
        let mut rows_left = self.lock(table).await?;
        let columns = format!(
            "SELECT json_build_object('name', attname, 'kind', atttypid::int8) FROM pg_attribute
             WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum",
            table.oid
        );
        let encoder = Encoder::new(table, database.query(&columns).await?, settings);
        let coverage = progress.coverage(table);
        let last = if let Coverage::UpTo(last) = &coverage { bound(&encoder, last) } else { None };
        if last.is_none() && coverage != Coverage::Empty {
            encoder.truncate(&self.stamp, progress);
        }
        let explain = |error| database.explain(&error);
        let mut messages = pin!(database.client.simple_query_raw(&query(&encoder, last)).await.map_err(explain)?);
        while let Some(message) = messages.try_next().await.map_err(explain)? {
            let SimpleQueryMessage::Row(row) = message else { continue };
            let cells = (0..encoder.columns.len()).map(|index| Ok(row.try_get(index)?.map_or(Cell::Null, Cell::Text)));
            let cells = cells.collect::<Result<Vec<_>, _>>().map_err(explain)?;
            progress.push(encoder.message("r", None, Some(&cells), &self.stamp));
            rows_left = rows_left.saturating_sub(1);
            if progress.is_full() {
                let key = encoder.sort_key(&cells);
                progress.cover(table, if key.is_empty() { Coverage::Stale } else { Coverage::UpTo(key) });
                context.set_lag(Lag::Messages(rows_left));
                publisher.flush(progress).await?;
            }
        }
        progress.cover(table, Coverage::Complete);
        publisher.flush(progress).await?;
        database.execute("ROLLBACK TO unlocked").await
    }

    /// Returns an estimate of the rows. A table that was rewritten after the snapshot started would appear empty.
    async fn lock(&self, table: &Table) -> Result<u64, Error> {
        let (oid, name) = (table.oid, table.quoted());
        let query = format!(
            "SAVEPOINT unlocked; LOCK {} IN ACCESS SHARE MODE;
             SELECT to_json(max(greatest(reltuples, 0))::int8) FROM pg_class
             WHERE oid = {oid} OR oid IN (SELECT relid FROM pg_partition_tree({oid}))
             HAVING bool_and(relfilenode = coalesce(pg_relation_filenode(oid), 0)) AND {}::regclass = {oid}::oid",
            table.scope(),
            escape_literal(&name)
        );
        let rows = self.session.database.query(&query).await?.pop();
        rows.ok_or_else(|| {
            Error(format!("table {name} was rewritten during the snapshot; the source resumes with a new one"))
        })
    }
}

/// Other types are sorted by the bytes of their text, because the source cannot reproduce their order or collation.
fn sorts_natively(column: &Column) -> bool {
    matches!(column.kind, ColumnType::Scalar(Scalar::Integer | Scalar::Uuid))
}

/// The last covered key in SQL, unless the key's types have changed.
fn bound(encoder: &Encoder, last: &[KeyPart]) -> Option<String> {
    let parts = encoder.key.iter().zip(last).map(|(index, part)| {
        let column = &encoder.columns[*index];
        match (part, column.kind == ColumnType::Scalar(Scalar::Integer)) {
            (KeyPart::Integer(number), true) => Some(format!("'{number}'::int8")),
            (KeyPart::Text(text), false) if sorts_natively(column) => Some(escape_literal(text)),
            (KeyPart::Text(text), false) => Some(format!("convert_to({}, 'UTF8')", escape_literal(text))),
            _ => None,
        }
    });
    parts.collect::<Option<Vec<_>>>().filter(|parts| parts.len() == last.len()).map(list)
}

fn query(encoder: &Encoder, last: Option<String>) -> String {
    let columns = list(encoder.columns.iter().map(|column| escape_identifier(&column.name)));
    let key = list(encoder.key.iter().map(|index| {
        let column = &encoder.columns[*index];
        let name = escape_identifier(&column.name);
        if sorts_natively(column) { name } else { format!("convert_to(concat({name}), 'UTF8')") }
    }));
    let filter = last.map(|last| format!("WHERE ({key}) > ({last})")).unwrap_or_default();
    let order = if key.is_empty() { "" } else { "ORDER BY" };
    format!("SELECT {columns} FROM {} {filter} {order} {key}", encoder.table.scope())
}
