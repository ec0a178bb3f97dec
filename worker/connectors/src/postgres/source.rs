//! Change capture: snapshots and logical replication.
//!
//! The topics always hold the *covered* rows of each table as of the stream's position, and the stream publishes only changes of
//! covered rows. To cover more, the source exports a snapshot, streams up to its LSN, and reads the remaining rows in key order.
//! The first start, an interrupted snapshot, an added table and DDL that changes rows are all this one case.

mod adoption;
mod capture;
mod catalog;
mod columns;
mod events;
mod history;
mod json;
mod layout;
mod pgoutput;
mod progress;
mod publication;
mod publisher;
mod replication;
mod schema;
mod session;
mod slot;
mod snapshot;
mod stream;
#[cfg(test)]
mod tests;
mod toast;

use crate::framework::{Context, Error, Guarantee, Positions, Settings, Source, SourceWriter};
use crate::postgres::server::Server;
use crate::postgres::settings::{self, Format, SourceSettings};
use async_trait::async_trait;
use progress::{Origin, Progress};
use publication::Poller;
use publisher::Publisher;
use replication::Replication;
use session::Session;
use snapshot::Snapshot;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use stream::Until;

const DROP_RETRY_INTERVAL: Duration = Duration::from_secs(10);

struct PostgresSource {
    server: Server,
    settings: SourceSettings,
}

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    let (server, settings) = settings::parse::<SourceSettings>(settings)?;
    if !(1..=catalog::TABLES_MAX).contains(&settings.tables.len()) {
        return Err(Error::new(format!("tables must have 1 to {} names", catalog::TABLES_MAX)));
    }
    let is_short_name = |prefix: &String| {
        prefix.len() <= 100
            && prefix.starts_with(|first: char| first.is_ascii_alphanumeric())
            && prefix.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
    };
    if !settings.topic_prefix.iter().all(is_short_name) {
        return Err(Error::new(
            "topicPrefix has up to 100 letters, digits and - _ . and starts with a letter or digit",
        ));
    }
    let has_several = settings.tables.len() > 1 || settings.tables[0].is_wildcard();
    if has_several && settings.format == Format::Rows && settings.topic_prefix.is_none() {
        return Err(Error::new(
            "rows of several tables cannot share a topic; set topicPrefix, or use the format events",
        ));
    }
    if has_several && settings.has_schema() && settings.topic_prefix.is_none() {
        return Err(Error::new("tables with registered schemas cannot share a topic; set topicPrefix"));
    }
    if settings.mirror && (settings.format == Format::Rows || !settings.snapshot || !settings.resnapshot()) {
        return Err(Error::new("a mirror needs the format events, snapshot and resnapshot; remove these settings"));
    }
    Ok(Box::new(PostgresSource { server, settings }))
}

impl PostgresSource {
    async fn drop_slot(&self, context: &dyn Context, lsn: u64) -> Result<(), Error> {
        slot::drop_after_gap(&Session::open(&self.server, &self.settings, context).await?, lsn).await
    }
}

#[async_trait]
impl Source for PostgresSource {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn is_numbered(&self) -> bool {
        true
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let session = Session::open(&self.server, &self.settings, &*context).await?;
        slot::check_server(&session).await?;
        Replication::connect(&self.server, &*context).await?;
        let mut selection = catalog::select(&session).await?;
        selection.warnings.extend(slot::server_warning(&session).await?);
        selection.errors.into_iter().next().map_or(Ok(selection.warnings), |error| Err(Error::new(error)))
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let mut progress = Progress::load(&positions, context.region(), context.failovers())?;
        progress.property = crate::postgres::fence::property(&*context);
        progress.select_version(self.settings.snapshot_version);
        if progress.history.gap.is_none() {
            let mut settings = self.settings.clone();
            settings.is_upgraded = !progress.history.is_from_start && !settings.mirror;
            let session = Session::open(&self.server, &settings, &*context).await?;
            let Err(error) = Box::pin(start(&session, &Publisher::new(writer), &mut progress)).await;
            let (cause, origin) = session.found_gap.get().zip(progress.origin.as_mut()).ok_or(error)?;
            // A worker that knows no gaps sees another database, and stops too.
            progress.history.gap = Some(cause.clone());
            origin.system = 0;
            for table in adoption::mirrored(&settings, &progress) {
                adoption::stop_mirror(&settings, &table, cause, &mut progress);
            }
            let number = writer.write(progress.take_batch()).await?;
            writer.committed().wait_for(|committed| *committed >= number).await.map_err(Error::new)?;
        }
        context.report_gap(&progress.history.gap.unwrap_or_default());
        while let Err(error) = Box::pin(self.drop_slot(&*context, progress.position.commit_lsn)).await {
            context.warn(&format!("cannot drop the replication slot, which retains WAL: {error}"));
            tokio::time::sleep(DROP_RETRY_INTERVAL).await;
        }
        std::future::pending().await
    }

    async fn clean_up(&self, context: Arc<dyn Context>) -> Result<(), Error> {
        let session = Session::open(&self.server, &self.settings, &*context).await?;
        slot::drop_all_but(&session, "").await?;
        session.database.execute(&format!("DROP PUBLICATION IF EXISTS {}", session.own_name())).await
    }
}

async fn start(session: &Session<'_>, publisher: &Publisher<'_>, progress: &mut Progress) -> Result<Infallible, Error> {
    slot::check_server(session).await?;
    if let Some(warning) = slot::server_warning(session).await? {
        session.context.warn(&warning);
    }
    let origin = slot::identify(session, progress).await?;
    // Another publication has other transactions.
    if progress.history.publication.take_if(|known| known.name != session.publication()).is_some() {
        progress.history.track_from(progress.position.commit_lsn);
    }
    let poller = Poller::new(session, publisher.writer, progress.history.publication.clone());
    tokio::select! {
        result = Box::pin(poller.run()) => result,
        result = Box::pin(follow(session, &poller, &origin, publisher, progress)) => result,
    }
}

async fn follow(
    session: &Session<'_>,
    poller: &Poller<'_>,
    origin: &Origin,
    publisher: &Publisher<'_>,
    progress: &mut Progress,
) -> Result<Infallible, Error> {
    loop {
        // Decoding fails at changes that are older than the publication, so it precedes the slot.
        let published = poller.read().await?;
        if progress.origin.is_none() {
            progress.restart(origin.clone(), slot::create(session).await?);
        }
        adoption::adopt(session, &published, publisher, progress).await?;
        let incomplete: Vec<_> = published.tables.iter().filter(|table| progress.needs_snapshot(table)).collect();
        if !incomplete.is_empty() {
            let snapshot = Snapshot::export(session).await?;
            stream::run(session, publisher, progress, Until::Lsn(snapshot.lsn)).await?;
            for table in incomplete {
                snapshot.read(table, publisher, progress).await?;
            }
        }
        stream::run(session, publisher, progress, Until::TablesChange(poller)).await?;
    }
}
