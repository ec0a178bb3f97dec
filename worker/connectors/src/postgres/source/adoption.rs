//! Moves the positions to a new state of the catalog, which decides the tables that need a snapshot.

use super::catalog::Table;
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
use crate::postgres::settings::SourceSettings;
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
    let mut ended = mirrored(session.settings, progress);
    ended
        .retain(|known| !published.tables.iter().any(|table| table.name == known.name && table.schema == known.schema));
    if progress.has_altered(published) || !ended.is_empty() {
        // The stream may still have changes that were made before the DDL.
        stream::run(session, publisher, progress, Until::Lsn(session.current_lsn().await?)).await?;
    }
    for table in &published.tables {
        adopt_empty_partitions(session, table, &published.layouts[&table.oid], progress).await?;
    }
    for table in &ended {
        let refusal = published.refused.iter().find(|(refused, _)| refused.oid == table.oid);
        let cause = refusal.map_or("it was dropped, renamed or removed from the setting tables", |(_, cause)| *cause);
        stop_mirror(session.settings, table, cause, progress);
        progress.end_mirror(table);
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

/// The tables that have a mirror.
pub(super) fn mirrored(settings: &SourceSettings, progress: &Progress) -> Vec<Table> {
    if settings.mirror { progress.mirrored() } else { Vec::new() }
}

/// Tells a mirror that it gets no more changes. The event has no time, so that a failed region's is always skipped as late.
pub(super) fn stop_mirror(settings: &SourceSettings, table: &Table, cause: &str, progress: &mut Progress) {
    let encoder = Encoder::new(table, Vec::new(), &[], settings);
    if let Some(schema) = encoder.schema.clone().filter(|schema| !progress.replaces_schema(&encoder.topic, schema)) {
        progress.set_schema(encoder.topic.clone(), schema);
    }
    let transaction = Transaction { commit_lsn: progress.position.commit_lsn, time_ms: 0, xid: 0 };
    let mut message = encoder.message("e", None, None, &Stamp::new(transaction));
    message.set_property(STOPPED, format!("table {}.{} is not captured: {cause}", table.schema, table.name));
    progress.push(message);
    progress.cover(table, Coverage::Stale);
}
