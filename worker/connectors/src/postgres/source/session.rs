//! What the steps of one run of the source share.

use crate::framework::{Context, Error};
use crate::postgres::database::Database;
use crate::postgres::server::Server;
use crate::postgres::settings::SourceSettings;

pub(super) struct Session<'a> {
    pub(super) server: &'a Server,
    pub(super) settings: &'a SourceSettings,
    pub(super) context: &'a dyn Context,
    pub(super) database: Database,
}

impl<'a> Session<'a> {
    pub(super) async fn open(
        server: &'a Server,
        settings: &'a SourceSettings,
        context: &'a dyn Context,
    ) -> Result<Self, Error> {
        let database = Database::connect(server, context).await?;
        // A policy that would hide rows then causes an error.
        database.execute("SET row_security = off").await?;
        Ok(Self { server, settings, context, database })
    }

    /// The name of the source's own publication, and the prefix of its slots. It needs no quotes.
    pub(super) fn own_name(&self) -> String {
        format!("meridian_{}", self.context.id())
    }

    pub(super) fn publication(&self) -> String {
        self.settings.publication_name.clone().unwrap_or_else(|| self.own_name())
    }

    pub(super) fn slot(&self) -> String {
        format!("{}_{}", self.own_name(), self.settings.snapshot_version)
    }

    pub(super) async fn current_lsn(&self) -> Result<u64, Error> {
        self.database.value("pg_current_wal_lsn() - '0/0'").await
    }

    /// Adds the remedy to a problem after which the stream cannot continue.
    pub(super) fn gap(&self, problem: &str) -> Error {
        let next = self.settings.snapshot_version + 1;
        Error(format!(
            "{problem}, so changes may be missing; set snapshotVersion to {next} to start again with a new snapshot"
        ))
    }
}
