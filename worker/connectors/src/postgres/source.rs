//! Change capture: snapshots and logical replication.
//!
//! The topics always hold the *covered* rows of each table as of the stream's position, and the stream publishes only changes of
//! covered rows. To cover more, the source exports a snapshot, streams up to its LSN, and reads the remaining rows in key order.
//! The first start, an interrupted snapshot and an added table are all this one case.

mod capture;
mod catalog;
mod events;
mod json;
mod pgoutput;
mod progress;
mod publisher;
mod replication;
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
use progress::Progress;
use publisher::Publisher;
use replication::Replication;
use session::Session;
use snapshot::Snapshot;
use std::convert::Infallible;
use std::sync::Arc;
use stream::Until;

struct PostgresSource {
    server: Server,
    settings: SourceSettings,
}

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    let (server, settings) = settings::parse::<SourceSettings>(settings)?;
    if !(1..=catalog::TABLES_MAX).contains(&settings.tables.len()) {
        return Err(Error(format!("tables must have 1 to {} names", catalog::TABLES_MAX)));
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
    Ok(Box::new(PostgresSource { server, settings }))
}

#[async_trait]
impl Source for PostgresSource {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let session = Session::open(&self.server, &self.settings, &*context).await?;
        slot::check_server(&session).await?;
        Replication::connect(&self.server, &*context).await?;
        let selection = catalog::select(&session).await?;
        selection.errors.into_iter().next().map_or(Ok(selection.warnings), |error| Err(Error(error)))
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let session = Session::open(&self.server, &self.settings, &*context).await?;
        let mut progress = Progress::load(&positions, context.region(), context.failovers())?;
        progress.property = crate::postgres::fence::property(&*context);
        let publisher = Publisher::new(writer);
        slot::check_server(&session).await?;
        let origin = slot::identify(&session, &progress).await?;
        loop {
            // Decoding fails at changes that are older than the publication, so it precedes the slot.
            let tables = catalog::publish(&session).await?;
            if progress.origin.as_ref() != Some(&origin) {
                progress.restart(origin.clone(), slot::create(&session).await?);
            }
            if progress.has_replaced(&tables) {
                // The stream may still have changes that were made before the table was renamed or replaced.
                stream::run(&session, &publisher, &mut progress, Until::Lsn(session.current_lsn().await?)).await?;
            }
            let incomplete = progress.reconcile(&tables, &self.settings);
            publisher.flush(&mut progress).await?;
            if !incomplete.is_empty() {
                let snapshot = Snapshot::export(&session).await?;
                stream::run(&session, &publisher, &mut progress, Until::Lsn(snapshot.lsn)).await?;
                for table in incomplete {
                    snapshot.read(table, &publisher, &mut progress).await?;
                }
            }
            stream::run(&session, &publisher, &mut progress, Until::TablesChange(&tables)).await?;
        }
    }

    async fn clean_up(&self, context: Arc<dyn Context>) -> Result<(), Error> {
        let session = Session::open(&self.server, &self.settings, &*context).await?;
        slot::drop_all_but(&session, "").await?;
        session.database.execute(&format!("DROP PUBLICATION IF EXISTS {}", session.own_name())).await
    }
}
