//! The source's positions, and the batch that commits with them.

use super::catalog::{TABLES_MAX, Table};
use super::history::History;
use super::layout::{Deviation, Layout, Repair, Tracked};
use super::publication::Published;
use crate::framework::{Barrier, Batch, Error, Positions, TopicSchema, TopicSchemas};
use crate::postgres::settings::SourceSettings;
use functions::message::Output;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const BATCH_BYTES: usize = 1 << 20;

/// The database and `snapshotVersion` that the positions refer to.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) version: u64,
    pub(super) system: u64,
    pub(super) database: u32,
}

/// Transactions that commit before `commit_lsn` are published, and the one at it up to a change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) commit_lsn: u64,
    pub(super) change_lsn: u64,
    /// The rows of a `COPY` share LSNs.
    pub(super) ordinal: u64,
}

impl Position {
    pub(super) fn before(commit_lsn: u64) -> Self {
        Self { commit_lsn, ..Self::default() }
    }
}

#[derive(Serialize, Deserialize)]
struct StoredPosition {
    #[serde(flatten)]
    position: Position,
    #[serde(default)]
    history: History,
}

/// Compares as the snapshot's query sorts.
#[derive(Clone, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum KeyPart {
    Integer(i64),
    Text(String),
}

/// The rows of a table that are published.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Coverage {
    #[default]
    Empty,
    /// The published rows are outdated, so the next snapshot starts with a truncation.
    Stale,
    UpTo(Vec<KeyPart>),
    Complete,
}

/// The covered rows that are published again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Refresh {
    OneRow,
    All,
    After(Vec<KeyPart>),
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) table: Table,
    pub(super) coverage: Coverage,
    /// Only with complete coverage.
    refresh: Option<Refresh>,
    pub(super) tracked: Option<Tracked>,
    /// It has a mirror, which must be told when the table is no longer captured.
    #[serde(default)]
    is_mirrored: bool,
}

impl Entry {
    /// Returns a warning if the table is truncated, or if the settings rule out its repair.
    fn adopt(&mut self, layout: &Layout, settings: &SourceSettings) -> Option<String> {
        if !std::mem::replace(&mut self.is_mirrored, settings.mirror) && settings.mirror {
            self.coverage = Coverage::Stale;
        }
        let tracked = self.tracked.get_or_insert_with(|| Tracked::new(layout.clone()));
        let (repair, cause) = tracked.adopt(layout, &self.table.key)?;
        let Table { schema, name, .. } = &self.table;
        match (repair, &self.coverage) {
            (Repair::Sample, Coverage::Complete) if settings.mirror => _ = self.refresh.get_or_insert(Refresh::OneRow),
            (Repair::Sample, _) | (_, Coverage::Empty | Coverage::Stale) => {}
            _ if !settings.snapshot || !settings.resnapshot() => {
                return Some(format!(
                    "copies of table {schema}.{name} may differ from it: {cause}; to repair them, set snapshot and \
                     resnapshot to true, and raise snapshotVersion"
                ));
            }
            (Repair::Refresh, Coverage::Complete) => self.refresh = Some(Refresh::All),
            _ => {
                self.coverage = Coverage::Stale;
                return Some(format!("table {schema}.{name} gets a t event and a new snapshot: {cause}"));
            }
        }
        None
    }

    fn has_layout(&self, layout: &Layout) -> bool {
        self.tracked.as_ref().is_some_and(|tracked| tracked.layout == *layout && tracked.deviations.is_empty())
    }
}

#[derive(Default)]
pub(super) struct Progress {
    pub(super) origin: Option<Origin>,
    pub(super) position: Position,
    pub(super) history: History,
    /// Rows have shown a new deviation, so the catalog must be read again.
    pub(super) has_deviation: bool,
    schemas: Arc<TopicSchemas>,
    /// Added to each message.
    pub(super) property: Option<(String, String)>,
    entries: BTreeMap<String, Entry>,
    changed: BTreeSet<String>,
    /// The count of failovers, if the tables have not been reconciled since the last one.
    new_failovers: Option<u64>,
    batch: Batch,
    bytes: usize,
}

fn key_of(table: &Table) -> String {
    format!("table/{}", table.quoted())
}

fn decode<T: DeserializeOwned>(json: &str) -> Result<T, Error> {
    serde_json::from_str(json)
        .map_err(|_| Error::new("the positions are not those of a postgres source; create a new source"))
}

impl Progress {
    pub(super) fn load(positions: &Positions, region: &str, failovers: u64) -> Result<Self, Error> {
        let mut progress = Self::default();
        for (key, json) in positions {
            if key == "stream" {
                let (origin, StoredPosition { position, mut history }) = decode(json)?;
                if history.stored_lsn != position.commit_lsn {
                    history.track_from(position.commit_lsn);
                }
                progress.origin = origin;
                progress.position = position;
                progress.history = history;
            } else if key != "region" && key != "failovers" {
                progress.entries.insert(key.clone(), decode(json)?);
            }
        }
        let known = positions.get("failovers").map_or(Ok(0), |json| decode::<u64>(json))?;
        progress.new_failovers = (known != failovers).then_some(failovers);
        if known != failovers || positions.get("region").is_none_or(|last| last != region) {
            progress.batch.positions.push(("region".to_owned(), Some(region.to_owned())));
            // After a failover, the topics can have more of a snapshot than the positions say.
            for (key, entry) in &mut progress.entries {
                match (&entry.coverage, &entry.refresh) {
                    (Coverage::Complete, Some(Refresh::After(_))) => entry.refresh = Some(Refresh::All),
                    (Coverage::Complete, _) => continue,
                    _ => entry.coverage = Coverage::Stale,
                }
                progress.changed.insert(key.clone());
            }
        }
        Ok(progress)
    }

    /// Forgets the slot and any gap, unless they belong to this `snapshotVersion`.
    pub(super) fn select_version(&mut self, version: u64) {
        if self.origin.as_ref().is_none_or(|origin| origin.version != version) {
            let is_from_start = self.origin.is_none() || self.history.is_from_start;
            self.origin = None;
            self.history = History { is_from_start, ..History::default() };
        }
    }

    /// Continues on a new slot.
    pub(super) fn restart(&mut self, origin: Origin, lsn: u64) {
        self.origin = Some(origin);
        self.position = Position::before(lsn);
        self.history.track_from(lsn);
        self.invalidate(|_, _| true);
    }

    fn invalidate(&mut self, is_outdated: impl Fn(&str, &Table) -> bool) {
        for (key, entry) in &mut self.entries {
            if entry.coverage != Coverage::Empty && is_outdated(key, &entry.table) {
                entry.coverage = Coverage::Stale;
                self.changed.insert(key.clone());
            }
        }
    }

    /// Whether a covered table was altered, or its name or OID now belongs to a table that differs from it.
    pub(super) fn has_altered(&self, published: &Published) -> bool {
        let covered = self.covered();
        published.tables.iter().any(|table| {
            let namesake = self.entries.get(&key_of(table)).map(|entry| entry.table.oid);
            let mut entries = namesake.iter().chain([&table.oid]).filter_map(|oid| covered.get(oid));
            entries.any(|entry| entry.table != *table || !entry.has_layout(&published.layouts[&table.oid]))
        })
    }

    pub(super) fn layout(&self, table: &Table) -> Option<&Layout> {
        Some(&self.entries.get(&key_of(table))?.tracked.as_ref()?.layout)
    }

    /// Adopts the new partitions of `layout`, which have brought no rows.
    pub(super) fn add_empty_partitions(&mut self, table: &Table, layout: &Layout) {
        let Some(tracked) = self.entries.get_mut(&key_of(table)).and_then(|entry| entry.tracked.as_mut()) else {
            return;
        };
        for (oid, partition) in &layout.partitions {
            tracked.layout.partitions.entry(*oid).or_insert_with(|| partition.clone());
        }
        self.changed.insert(key_of(table));
    }

    /// Stores how the rows that are being published differ from the table's layout.
    pub(super) fn record(&mut self, table: &Table, deviations: impl IntoIterator<Item = Deviation>) {
        let key = key_of(table);
        let Some(tracked) = self.entries.get_mut(&key).and_then(|entry| entry.tracked.as_mut()) else { return };
        for deviation in deviations {
            let is_known =
                matches!(&deviation, Deviation::Partition(oid) if tracked.layout.partitions.contains_key(oid));
            if !is_known && tracked.deviations.insert(deviation) {
                self.has_deviation = true;
                self.changed.insert(key.clone());
            }
        }
    }

    /// Adopts the layouts of the reconciled tables, and returns warnings. The stream must have passed the DDL that led to them.
    pub(super) fn adopt(&mut self, published: &Published, settings: &SourceSettings) -> Vec<String> {
        let mut warnings = Vec::new();
        self.has_deviation = false;
        for table in &published.tables {
            let key = key_of(table);
            let layout = &published.layouts[&table.oid];
            let Some(entry) = self.entries.get_mut(&key) else { continue };
            if entry.has_layout(layout) && entry.is_mirrored == settings.mirror {
                continue;
            }
            self.changed.insert(key);
            warnings.extend(entry.adopt(layout, settings));
        }
        warnings
    }

    pub(super) fn needs_snapshot(&self, table: &Table) -> bool {
        self.coverage(table) != Coverage::Complete || self.refresh(table).is_some()
    }

    pub(super) fn refresh(&self, table: &Table) -> Option<Refresh> {
        self.entries.get(&key_of(table)).filter(|entry| entry.coverage == Coverage::Complete)?.refresh.clone()
    }

    pub(super) fn set_refresh(&mut self, table: &Table, refresh: Option<Refresh>) {
        if let Some(entry) = self.entries.get_mut(&key_of(table)).filter(|entry| entry.refresh != refresh) {
            entry.refresh = refresh;
            self.changed.insert(key_of(table));
        }
    }

    /// Adopts the current tables.
    pub(super) fn reconcile(&mut self, tables: &[Table], settings: &SourceSettings) {
        let current: BTreeMap<_, _> = tables.iter().map(|table| (key_of(table), table)).collect();
        let oids: BTreeSet<_> = tables.iter().map(|table| table.oid).collect();
        let interrupted = self.entries.iter().filter(|(key, entry)| current.get(*key) != Some(&&entry.table));
        for table in interrupted.map(|(_, entry)| entry.table.clone()).collect::<Vec<_>>() {
            self.record(&table, [Deviation::Interruption]);
        }
        self.invalidate(|key, known| match current.get(key) {
            Some(table) => *table != known,
            // A dropped table stays covered, because the stream may still have changes of it.
            None => {
                oids.contains(&known.oid) || !settings.tables.iter().any(|own| own.matches(&known.schema, &known.name))
            }
        });
        if self.entries.len() > 2 * TABLES_MAX {
            self.changed.extend(self.entries.extract_if(.., |key, _| !current.contains_key(key)).map(|(key, _)| key));
        }
        if let Some(failovers) = self.new_failovers.take() {
            self.batch.positions.push(("failovers".to_owned(), Some(failovers.to_string())));
            // The lost region may have published tables that the positions do not name.
            for table in tables {
                if self.coverage(table) == Coverage::Empty {
                    self.cover(table, Coverage::Stale);
                }
            }
        }
        for table in tables {
            self.cover(table, if settings.snapshot { self.coverage(table) } else { Coverage::Complete });
            if !settings.snapshot || !settings.resnapshot() {
                self.set_refresh(table, None);
            }
        }
    }

    pub(super) fn coverage(&self, table: &Table) -> Coverage {
        self.entries.get(&key_of(table)).map_or(Coverage::Empty, |entry| entry.coverage.clone())
    }

    pub(super) fn cover(&mut self, table: &Table, coverage: Coverage) {
        let key = key_of(table);
        if self.entries.get(&key).is_none_or(|entry| entry.table != *table || entry.coverage != coverage) {
            let entry = self.entries.entry(key.clone()).or_default();
            entry.table = table.clone();
            entry.coverage = coverage;
            self.changed.insert(key);
        }
    }

    pub(super) fn mirrored(&self) -> Vec<Table> {
        self.entries.values().filter(|entry| entry.is_mirrored).map(|entry| entry.table.clone()).collect()
    }

    pub(super) fn end_mirror(&mut self, table: &Table) {
        if let Some(entry) = self.entries.get_mut(&key_of(table)) {
            entry.is_mirrored = false;
            self.changed.insert(key_of(table));
        }
    }

    /// The tables with covered rows, by OID.
    pub(super) fn covered(&self) -> BTreeMap<u32, Entry> {
        let covered =
            self.entries.values().filter(|entry| matches!(entry.coverage, Coverage::UpTo(_) | Coverage::Complete));
        covered.map(|entry| (entry.table.oid, entry.clone())).collect()
    }

    pub(super) fn push(&mut self, mut message: Output) {
        message.properties.extend(self.property.clone());
        self.bytes += message.bytes();
        self.batch.messages.push(message);
    }

    /// Whether the topic's messages have had another schema.
    pub(super) fn replaces_schema(&self, topic: &Option<String>, schema: &TopicSchema) -> bool {
        self.schemas.get(topic).is_some_and(|known| known != schema)
    }

    pub(super) fn set_schema(&mut self, topic: Option<String>, schema: TopicSchema) {
        Arc::make_mut(&mut self.schemas).insert(topic, schema);
    }

    /// The batch must have only truncations.
    pub(super) fn set_barrier(&mut self, barrier: Barrier) {
        self.batch.barrier = Some(barrier);
    }

    pub(super) fn reject(&mut self, message: Output, cause: String) {
        self.bytes += message.bytes();
        self.batch.rejected.push((message, cause));
    }

    pub(super) fn has_messages(&self) -> bool {
        self.bytes > 0
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES || self.batch.barrier.is_some()
    }

    pub(super) fn take_batch(&mut self) -> Batch {
        let mut batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        batch.topic_schemas = Arc::clone(&self.schemas);
        self.history.stored_lsn = self.position.commit_lsn;
        let stored = StoredPosition { position: self.position, history: self.history.clone() };
        batch.positions.push(("stream".to_owned(), Some(serde_json::json!([self.origin, stored]).to_string())));
        for key in std::mem::take(&mut self.changed) {
            let entry = self.entries.get(&key).map(|entry| serde_json::json!(entry).to_string());
            batch.positions.push((key, entry));
        }
        batch
    }
}
