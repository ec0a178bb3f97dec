//! A topic as one query sees it: one snapshot of its table, if it has a table, and the log after that.

use crate::sql::error::{external, failed};
use crate::sql::source::Source;
use crate::tables::{Columns, ERRORS_SUFFIX, ErrorRows, Location, Mode, Snapshot, SourceState};
use base::TopicName;
use client::pulsar::{Received, Start};
use client::task::lock;
use datafusion::arrow::datatypes::SchemaRef;
use datafusion::error::{DataFusionError, Result};
use postgres_wire::{Error, sql_state};
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Below the default time limit of a query, whose error would not name the store.
const METADATA_TIMEOUT: Duration = Duration::from_secs(45);

pub(crate) struct Authorized {
    pub name: TopicName,
    partitions: u32,
    /// The query has named the topic's error table.
    errors_name: Option<TopicName>,
}

pub(crate) struct Topic {
    pub source: Arc<Source>,
    pub name: TopicName,
    pub partitions: Vec<TopicName>,
    /// Of the rows that the query gets, with field IDs.
    pub schema: SchemaRef,
    pub columns: Columns,
    /// Set if the query gets the undecodable messages.
    pub error_columns: Option<Columns>,
    /// Partitions whose logs had nothing before the snapshot's position when a scan ended.
    pub possibly_trimmed: Mutex<Vec<u32>>,
    table: Option<(Location, Snapshot)>,
    error_table: Option<(Location, Snapshot)>,
}

impl Topic {
    pub(crate) async fn authorize(source: &Source, name: TopicName) -> Result<Authorized> {
        let mut error = match source.directory.authorize(&name).await {
            Ok(partitions) => return Ok(Authorized { name, partitions, errors_name: None }),
            Err(error) if matches!(error.http_status(), 403 | 404) => error,
            Err(error) => return Err(external(error)),
        };
        if let Some(topic) = name.to_string().strip_suffix(ERRORS_SUFFIX).and_then(|full| TopicName::parse(full).ok())
            && let Ok(partitions) = source.directory.authorize(&topic).await
        {
            return Ok(Authorized { name: topic, partitions, errors_name: Some(name) });
        }
        if error.sql_state == sql_state::UNDEFINED_TABLE {
            error.reason =
                format!("topic {name} does not exist; see SHOW TABLES, and put a name with capitals in double quotes");
        }
        Err(external(error))
    }

    pub(crate) async fn open(
        source: &Arc<Source>,
        Authorized { name, partitions, errors_name }: Authorized,
    ) -> Result<Self> {
        let partitions = match partitions {
            0 => vec![name.clone()],
            count => (0..count).map(|index| name.with_partition(index)).collect(),
        };
        // A topic that is itself named like an error table must not get the errors of another one.
        let table = if name.local().ends_with(ERRORS_SUFFIX) { None } else { load(source, &name).await? };
        // The error table commits first, so in this order it has all errors before the table's positions.
        let error_table = match errors_name.as_ref().filter(|_| table.is_some()) {
            Some(errors_name) => load(source, errors_name).await?,
            None => None,
        };
        let latest = Box::pin(source.client.schema(&partitions[0].to_string(), None))
            .await
            .map_err(|error| unreadable(&name, error))?;
        let columns_of =
            |table: &Option<(_, Snapshot)>| table.as_ref().map_or_else(Columns::new, |(_, at)| at.columns.clone());
        let mut columns = columns_of(&table);
        // A mirror's columns are those of its last event.
        let is_mirror = table.as_ref().is_some_and(|(_, snapshot)| snapshot.mode == Mode::Mirror);
        if !is_mirror && let (Err(reason), None, None) = (columns.add(latest.as_ref()), &table, &errors_name) {
            let reason = format!(
                "the schema of {name} has no columns: {reason}; {}{ERRORS_SUFFIX} has the payloads",
                name.local()
            );
            return Err(failed(sql_state::FEATURE_NOT_SUPPORTED, reason));
        }
        columns.converts_numbers = table.is_none();
        let error_rows = errors_name.map(|_| ErrorRows::new(columns_of(&error_table))).transpose();
        let error_columns = error_rows.map_err(|error| unreadable(&name, error))?.map(|rows| rows.columns);
        let source = Arc::clone(source);
        let schema = error_columns.as_ref().unwrap_or(&columns).arrow();
        Ok(Self {
            source,
            name,
            partitions,
            schema,
            columns,
            error_columns,
            possibly_trimmed: Mutex::default(),
            table,
            error_table,
        })
    }

    /// The snapshot whose files the query reads.
    pub(crate) fn snapshot(&self) -> Option<&Snapshot> {
        if self.error_columns.is_some() { &self.error_table } else { &self.table }
            .as_ref()
            .map(|(_, snapshot)| snapshot)
    }

    pub(crate) fn mode(&self) -> Mode {
        self.table.as_ref().map_or(Mode::Append, |(_, snapshot)| snapshot.mode)
    }

    pub(crate) fn source_state(&self, partition: u32) -> SourceState {
        self.table.as_ref().map(|(_, snapshot)| snapshot.positions.source(partition)).unwrap_or_default()
    }

    /// Where the log continues the table; `None` without a table.
    pub(crate) fn start(&self, partition: u32) -> Option<Start> {
        self.table.as_ref().map(|(_, snapshot)| snapshot.positions.start(partition))
    }

    pub(crate) fn is_in_table(&self, received: &Received) -> bool {
        self.table.iter().chain(&self.error_table).any(|(_, snapshot)| snapshot.positions.contains(received))
    }

    /// Readers do not retain the log. A commit during the query can therefore have released messages that it had yet to read.
    pub(crate) async fn may_have_gap(&self) -> Result<bool> {
        let partitions = lock(&self.possibly_trimmed).clone();
        let Some((location, used)) = self.table.as_ref().filter(|_| !partitions.is_empty()) else { return Ok(false) };
        let current = Snapshot::load(location).await.map_err(|error| self.unreadable(error))?;
        Ok(partitions
            .into_iter()
            .any(|partition| current.positions.start(partition) != used.positions.start(partition)))
    }

    pub(crate) fn unreadable(&self, cause: impl fmt::Display) -> DataFusionError {
        unreadable(&self.name, cause)
    }
}

impl fmt::Debug for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name)
    }
}

async fn load(source: &Source, table: &TopicName) -> Result<Option<(Location, Snapshot)>> {
    let Some(location) = source.directory.locate(table).await.map_err(external)? else { return Ok(None) };
    let silent = format!("its table's store has not responded in {METADATA_TIMEOUT:?}; ask the operator to check it");
    let loaded = tokio::time::timeout(METADATA_TIMEOUT, Box::pin(Snapshot::load(&location))).await;
    let snapshot = loaded.map_err(|_| unreadable(table, silent))?.map_err(|error| unreadable(table, error))?;
    Ok(Some((location, snapshot)))
}

fn unreadable(topic: &TopicName, cause: impl fmt::Display) -> DataFusionError {
    external(Error::unavailable(format!("cannot read {topic}: {cause}")))
}
