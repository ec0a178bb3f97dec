//! The settings of the source and the sink.

use crate::framework::Presence::{Default, Optional, Required};
use crate::framework::SettingType::{Choice, Flag, List, Number, Secret, Text};
use crate::framework::{Error, Presence, Setting, SettingType, Settings};
use crate::postgres::name::TableName;
use crate::postgres::server::Server;
use serde::Deserialize;
use serde::de::DeserializeOwned;

const fn setting(name: &'static str, kind: SettingType, presence: Presence, help: &'static str) -> Setting {
    Setting { name, kind, presence, help }
}

const SSL_MODES: &[&str] = &["disable", "prefer", "require", "verify-ca", "verify-full"];

macro_rules! with_server {
    ($($own:expr),* $(,)?) => {
        &[
            setting("host", Text, Required, "The server's name or address"),
            setting("port", Number(1, 65535), Default("5432"), "The server's port"),
            setting("database", Text, Required, "The database"),
            setting("userName", Text, Required, "The role"),
            setting("password", Secret, Optional, "The role's password"),
            setting("sslMode", Choice(SSL_MODES), Default("prefer"), "As libpq's sslmode"),
            setting("sslRootCert", Text, Optional, "The trusted CAs, as PEM"),
            setting("sslCert", Text, Optional, "The client certificate, as PEM"),
            setting("sslKey", Secret, Optional, "The client certificate's key, as PEM"),
            $($own),*
        ]
    };
}

pub(crate) const SOURCE: &[Setting] = with_server![
    setting("tables", List, Required, "Each is TABLE, SCHEMA.TABLE or SCHEMA.*"),
    setting("format", Choice(&["events", "rows"]), Default("events"), "Change events, or rows with tombstones"),
    setting("topicPrefix", Text, Optional, "Publishes each table to the topic PREFIX.SCHEMA.TABLE"),
    setting("snapshot", Flag, Default("true"), "Publishes the existing rows first"),
    setting(
        "snapshotVersion",
        Number(1, 1_000_000),
        Default("1"),
        "Raise it to start again with a new slot and snapshot"
    ),
    setting("publicationName", Text, Optional, "An existing publication, for a role that does not own the tables"),
    setting("resnapshot", Flag, Optional, "Reads a table again after DDL that changes its rows; on for a new source"),
    setting("registerSchema", Flag, Default("false"), "Registers a schema for each version of a table"),
    setting("mirror", Flag, Default("false"), "Publishes what a mirror needs: schemas, whole rows and empty tables"),
];

pub(crate) const SINK: &[Setting] = with_server![
    setting("tableName", Text, Required, "TABLE or SCHEMA.TABLE"),
    setting(
        "insertMode",
        Choice(&["upsert", "insert"]),
        Default("upsert"),
        "With insert, no row is updated or deleted"
    ),
    setting("key", List, Optional, "The columns of a unique index; by default the primary key"),
    setting("unknownFields", Choice(&["wait", "ignore", "reject"]), Default("wait"), "For a field without a column"),
    setting("exactCopy", Flag, Optional, "Waits at a change event that the table cannot follow exactly"),
    setting("timeUnit", Choice(&["s", "ms", "us", "ns"]), Optional, "The unit of numbers in columns of times"),
    setting("sourceTable", Text, Optional, "Skips the change events of other tables"),
    setting("batchSize", Number(1, 100_000), Default("20000"), "The most messages in a transaction"),
];

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SourceSettings {
    pub(crate) tables: Vec<TableName>,
    pub(crate) format: Format,
    pub(crate) topic_prefix: Option<String>,
    pub(crate) snapshot: bool,
    pub(crate) snapshot_version: u64,
    pub(crate) publication_name: Option<String>,
    resnapshot: Option<bool>,
    /// The source first ran on a worker without `resnapshot`, so it keeps that worker's defaults.
    #[serde(skip)]
    pub(crate) is_upgraded: bool,
    register_schema: bool,
    pub(crate) mirror: bool,
    pub(crate) database: String,
}

impl SourceSettings {
    pub(crate) fn resnapshot(&self) -> bool {
        self.resnapshot.unwrap_or(!self.is_upgraded)
    }

    pub(crate) fn has_schema(&self) -> bool {
        self.register_schema || self.mirror
    }
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Format {
    Events,
    Rows,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SinkSettings {
    pub(crate) table_name: TableName,
    pub(crate) insert_mode: InsertMode,
    #[serde(default)]
    pub(crate) key: Vec<String>,
    pub(crate) unknown_fields: UnknownFields,
    /// The sink decides on the default when it opens.
    pub(crate) exact_copy: Option<bool>,
    pub(crate) time_unit: Option<TimeUnit>,
    pub(crate) source_table: Option<TableName>,
    pub(crate) batch_size: usize,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum InsertMode {
    Upsert,
    Insert,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum UnknownFields {
    Wait,
    Ignore,
    Reject,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TimeUnit {
    S,
    Ms,
    Us,
    Ns,
}

pub(crate) fn parse<T: DeserializeOwned>(settings: Settings) -> Result<(Server, T), Error> {
    let settings = serde_json::Value::Object(settings);
    let server = Server::deserialize(&settings).map_err(Error::new)?;
    server.tls.validate()?;
    Ok((server, T::deserialize(&settings).map_err(Error::new)?))
}
