//! Moves the positions to a new state of the catalog, which decides the tables that need a snapshot.

use super::catalog::Table;
use super::columns;
use super::events::{Encoder, Stamp};
use super::layout::{Deviation, Layout};
use super::pgoutput::Transaction;
use super::progress::{Coverage, Progress};
use super::publication::Published;
use super::publisher::Publisher;
use super::session::Session;
use super::stream::{self, Until};
use crate::framework::Error;
use crate::postgres::database::list;
use functions::changes::STOPPED;

pub(super) async fn adopt(
    session: &Session<'_>,
    published: &Published,
    publisher: &Publisher<'_>,
    progress: &mut Progress,
) -> Result<(), Error> {
    let known = std::mem::replace(&mut progress.history.publication, published.publication.clone());
    if published.publication.as_ref().zip(known).is_some_and(|(current, known)| current.may_have_paused(&known)) {
        published.tables.iter().for_each(|table| progress.record(table, [Deviation::Interruption]));
    }
    if progress.has_altered(published) {
        // The stream may still have changes that were made before the DDL.
        stream::run(session, publisher, progress, Until::Lsn(session.current_lsn().await?)).await?;
    }
    for table in &published.tables {
        adopt_empty_partitions(session, table, &published.layouts[&table.oid], progress).await?;
    }
    for (table, cause) in &published.refused {
        if session.settings.mirror && matches!(progress.coverage(table), Coverage::Complete | Coverage::UpTo(_)) {
            stop_mirror(session, table, cause, publisher, progress).await?;
        }
    }
    progress.reconcile(&published.tables, session.settings);
    progress.adopt(published, session.settings).iter().for_each(|warning| session.context.warn(warning));
    publisher.flush(progress).await
}

/// Partition managers attach empty tables regularly, which needs no snapshot.
async fn adopt_empty_partitions(
    session: &Session<'_>,
    table: &Table,
    layout: &Layout,
    progress: &mut Progress,
) -> Result<(), Error> {
    let is_new = |oid: &&u32| progress.layout(table).is_some_and(|known| !known.partitions.contains_key(*oid));
    let oids = list(layout.partitions.keys().filter(is_new).map(u32::to_string));
    let are_empty =
        format!("(SELECT bool_and(pg_relation_size(part) = 0) FROM unnest('{{{oids}}}'::oid[]) part) IS TRUE");
    if !oids.is_empty() && session.database.value::<bool>(&are_empty).await? {
        progress.add_empty_partitions(table, layout);
    }
    Ok(())
}

/// Tells a mirror that its table goes on changing without events.
async fn stop_mirror(
    session: &Session<'_>,
    table: &Table,
    cause: &str,
    publisher: &Publisher<'_>,
    progress: &mut Progress,
) -> Result<(), Error> {
    let columns = columns::current(session, table.oid).await?;
    let details = columns::details(session, table.oid, &columns).await?;
    let encoder = Encoder::new(table, columns, &details, session.settings);
    publisher.use_schema(&encoder, progress).await?;
    let transaction =
        Transaction { commit_lsn: progress.position.commit_lsn, time_ms: client::clock::wall_ms(), xid: 0 };
    let mut message = encoder.message("e", None, None, &Stamp::new(transaction));
    message.set_property(STOPPED, format!("table {}.{} is not captured: {cause}", table.schema, table.name));
    progress.push(message);
    progress.cover(table, Coverage::Stale);
    Ok(())
}
