//! The table that has the last written message of each sink, region and partition.

use crate::framework::{Context, Copies, CopyState, Error, Watermark};
use crate::postgres::database::{Database, list};
use crate::postgres::fence::{self, Fence};
use functions::message::Message;
use postgres_protocol::escape::escape_literal;
use std::collections::BTreeMap;

/// In place of a topic, in the row that has [`PendingKeys`].
const PENDING_KEYS: &str = "key updates";
/// Precedes the topic, in the rows that have a [`CopyState`].
const SEQUENCES: &str = "sequences of ";

/// By topic: the values of the old key, between the two messages of a key update.
pub(super) type PendingKeys = BTreeMap<String, Vec<Option<String>>>;

pub(super) struct PositionTable {
    name: String,
    /// The values of `sink` and `region`, as SQL.
    owner: String,
    /// Likewise for the rows that all regions share, whose `region` is empty.
    shared: String,
    region: String,
}

/// The tables of a schema that sinks write; `None` if the role may not find out.
pub(super) async fn targets(database: &Database, schema: &str) -> Result<Option<Vec<String>>, Error> {
    let is_readable = format!(
        "(SELECT has_table_privilege(oid, 'SELECT') AND has_schema_privilege(relnamespace, 'USAGE') FROM pg_class
          WHERE relname = 'meridian_sink_positions' AND relnamespace = {}::regnamespace)",
        escape_literal(schema)
    );
    let query =
        format!("SELECT watermark->'table' FROM {schema}.meridian_sink_positions WHERE region = '' AND topic = ''");
    Ok(match database.value::<Option<bool>>(&is_readable).await? {
        Some(true) => Some(database.query(&query).await?),
        Some(false) => None,
        None => Some(Vec::new()),
    })
}

impl PositionTable {
    pub(super) fn new(schema: &str, context: &dyn Context) -> Self {
        let sink = format!("{}/{}", context.name(), context.id());
        let owner = list([escape_literal(&sink), escape_literal(context.region())]);
        let shared = list([escape_literal(&sink), escape_literal("")]);
        Self { name: format!("{schema}.meridian_sink_positions"), owner, shared, region: context.region().to_owned() }
    }

    pub(super) async fn create(&self, database: &Database, end: &str) -> Result<(), Error> {
        let name = &self.name;
        // IF NOT EXISTS alone needs the permission to create, and fails if another sink does the same at once.
        if database.value::<bool>(&format!("to_regclass({}) IS NOT NULL", escape_literal(name))).await? {
            return Ok(());
        }
        let create = format!(
            "BEGIN; SELECT pg_advisory_xact_lock(hashtext('meridian_sink_positions'));
             CREATE TABLE IF NOT EXISTS {name} (sink text, region text, topic text, watermark jsonb, PRIMARY KEY (sink, region, topic));
             {end}"
        );
        database.execute(&create).await.map_err(|error| Error::new(format!("cannot create the table {name}: {error}")))
    }

    /// Moves the positions past `messages` in the open transaction, and returns those that are not written yet, each with
    /// whether it is current.
    pub(super) async fn advance<'m>(
        &self,
        database: &Database,
        messages: &'m [Message],
    ) -> Result<Vec<(&'m Message, bool)>, Error> {
        let runs = messages.chunk_by(|a, b| a.topic == b.topic);
        let mut marks: BTreeMap<_, _> = runs.map(|run| (run[0].topic.to_string(), Watermark::default())).collect();
        // This waits for the outcome of an earlier instance's transaction.
        let lock =
            format!("{} RETURNING json_build_array(topic, watermark)", self.upsert(&self.owner, &marks, "stored"));
        marks.extend(database.query::<(String, Watermark)>(&lock).await?);
        let is_new = |message: &&Message| marks.get_mut(&*message.topic).is_none_or(|mark| mark.advance(message));
        let unwritten = messages.iter().filter(is_new).collect();
        database.execute(&self.upsert(&self.owner, &marks, "excluded")).await?;
        self.mark_superseded(database, unwritten).await
    }

    async fn mark_superseded<'m>(
        &self,
        database: &Database,
        messages: Vec<&'m Message>,
    ) -> Result<Vec<(&'m Message, bool)>, Error> {
        let runs = messages.chunk_by(|a, b| a.topic == b.topic);
        let runs = runs.filter(|run| run.iter().any(|message| fence::term_of(message).is_some()));
        let mut fences: BTreeMap<_, _> = runs.map(|run| (run[0].topic.to_string(), Fence::default())).collect();
        let mut messages: Vec<_> = messages.into_iter().map(|message| (message, true)).collect();
        if !fences.is_empty() {
            let lock = format!(
                "{} RETURNING json_build_array(topic, watermark)",
                self.upsert(&self.shared, &fences, "stored")
            );
            fences.extend(database.query::<(String, Fence)>(&lock).await?);
            for (message, is_current) in &mut messages {
                *is_current = fences.get_mut(&*message.topic).is_none_or(|fence| fence.admit(message, &self.region));
            }
            database.execute(&self.upsert(&self.shared, &fences, "excluded")).await?;
        }
        Ok(messages)
    }

    /// The table whose change events the sink applies. Its row has an empty topic.
    pub(super) async fn source_table(&self, database: &Database) -> Result<Option<[String; 2]>, Error> {
        let Self { name, owner, .. } = self;
        database.value(&format!("(SELECT watermark FROM {name} WHERE (sink, region, topic) = ({owner}, ''))")).await
    }

    pub(super) async fn set_source_table(&self, database: &Database, table: &[String; 2]) -> Result<(), Error> {
        database.execute(&self.upsert(&self.owner, &BTreeMap::from([("", table)]), "stored")).await
    }

    /// Tells other sinks that this one writes the table, in a row with an empty region and topic. Returns whether the sink had
    /// positions before it had that row, which means that an earlier version has run it.
    pub(super) async fn register(&self, database: &Database, table: &str) -> Result<bool, Error> {
        let Self { name, shared, .. } = self;
        let table = escape_literal(table);
        let register = format!(
            "INSERT INTO {name} AS stored VALUES ({shared}, '',
               jsonb_build_object('table', {table}, 'isUpgraded', EXISTS (SELECT FROM {name} WHERE (sink, '') = ({shared}))))
             ON CONFLICT (sink, region, topic) DO UPDATE SET watermark = stored.watermark || (excluded.watermark - 'isUpgraded')
             RETURNING watermark->'isUpgraded'"
        );
        Ok(database.query::<bool>(&register).await?.contains(&true))
    }

    pub(super) async fn pending_keys(&self, database: &Database) -> Result<PendingKeys, Error> {
        let Self { name, shared, .. } = self;
        let query = format!("SELECT watermark FROM {name} WHERE (sink, region, topic) = ({shared}, '{PENDING_KEYS}')");
        Ok(database.query(&query).await?.pop().unwrap_or_default())
    }

    pub(super) async fn set_pending_keys(&self, database: &Database, keys: &PendingKeys) -> Result<(), Error> {
        database.execute(&self.upsert(&self.shared, &BTreeMap::from([(PENDING_KEYS, keys)]), "excluded")).await
    }

    pub(super) async fn copies(&self, database: &Database) -> Result<Copies, Error> {
        let Self { name, shared, .. } = self;
        let query = format!(
            "SELECT json_build_array(substr(topic, {}), watermark) FROM {name}
             WHERE (sink, region) = ({shared}) AND topic LIKE '{SEQUENCES}%'",
            SEQUENCES.len() + 1
        );
        Ok(database.query::<(String, CopyState)>(&query).await?.into_iter().collect())
    }

    /// Writes only changed rows, because other instances own the rest.
    pub(super) async fn set_copies(&self, database: &Database, old: &Copies, new: &Copies) -> Result<(), Error> {
        let empty = CopyState::default();
        let changed = new.iter().filter(|(topic, copy)| old.get(*topic).unwrap_or(&empty) != *copy);
        let rows: BTreeMap<_, _> = changed.map(|(topic, copy)| (format!("{SEQUENCES}{topic}"), copy)).collect();
        if rows.is_empty() { Ok(()) } else { database.execute(&self.upsert(&self.shared, &rows, "excluded")).await }
    }

    fn upsert(&self, owner: &str, by_topic: &impl serde::Serialize, winner: &str) -> String {
        let name = &self.name;
        format!(
            "INSERT INTO {name} AS stored SELECT {owner}, key, value FROM jsonb_each({})
             ON CONFLICT (sink, region, topic) DO UPDATE SET watermark = {winner}.watermark",
            escape_literal(&serde_json::json!(by_topic).to_string())
        )
    }
}
