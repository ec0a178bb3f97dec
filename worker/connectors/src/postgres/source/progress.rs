//! The source's positions, and the batch that commits with them.

use super::catalog::{TABLES_MAX, Table};
use crate::framework::{Batch, Error, Positions};
use crate::postgres::settings::SourceSettings;
use functions::message::Output;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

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

/// Compares as the snapshot's query sorts.
#[derive(Clone, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum KeyPart {
    Integer(i64),
    Text(String),
}

/// The rows of a table that are published.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Coverage {
    Empty,
    /// The published rows are outdated, so the next snapshot starts with a truncation.
    Stale,
    UpTo(Vec<KeyPart>),
    Complete,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) table: Table,
    pub(super) coverage: Coverage,
}

#[derive(Default)]
pub(super) struct Progress {
    pub(super) origin: Option<Origin>,
    pub(super) position: Position,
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
                (progress.origin, progress.position) = decode(json)?;
            } else if key != "region" && key != "failovers" {
                progress.entries.insert(key.clone(), decode(json)?);
            }
        }
        let known = positions.get("failovers").map_or(Ok(0), |json| decode::<u64>(json))?;
        progress.new_failovers = (known != failovers).then_some(failovers);
        if known != failovers || positions.get("region").is_none_or(|last| last != region) {
            progress.batch.positions.push(("region".to_owned(), Some(region.to_owned())));
            // After a failover, the topics can have more of a snapshot than the positions say.
            for (key, entry) in progress.entries.iter_mut().filter(|(_, entry)| entry.coverage != Coverage::Complete) {
                entry.coverage = Coverage::Stale;
                progress.changed.insert(key.clone());
            }
        }
        Ok(progress)
    }

    /// Continues on a new slot.
    pub(super) fn restart(&mut self, origin: Origin, lsn: u64) {
        (self.origin, self.position) = (Some(origin), Position::before(lsn));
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

    /// Whether a covered table's name or OID now belongs to a table that differs from it.
    pub(super) fn has_replaced(&self, tables: &[Table]) -> bool {
        let covered = self.covered();
        tables.iter().any(|table| {
            let namesake = self.entries.get(&key_of(table)).map(|entry| entry.table.oid);
            namesake.iter().chain([&table.oid]).filter_map(|oid| covered.get(oid)).any(|entry| entry.table != *table)
        })
    }

    /// Adopts the current tables, and returns those that need a snapshot.
    pub(super) fn reconcile<'a>(&mut self, tables: &'a [Table], settings: &SourceSettings) -> Vec<&'a Table> {
        let current: BTreeMap<_, _> = tables.iter().map(|table| (key_of(table), table)).collect();
        let oids: BTreeSet<_> = tables.iter().map(|table| table.oid).collect();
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
        }
        tables.iter().filter(|table| self.coverage(table) != Coverage::Complete).collect()
    }

    pub(super) fn coverage(&self, table: &Table) -> Coverage {
        self.entries.get(&key_of(table)).map_or(Coverage::Empty, |entry| entry.coverage.clone())
    }

    pub(super) fn cover(&mut self, table: &Table, coverage: Coverage) {
        let key = key_of(table);
        if self.entries.get(&key).is_none_or(|entry| entry.table != *table || entry.coverage != coverage) {
            self.entries.insert(key.clone(), Entry { table: table.clone(), coverage });
            self.changed.insert(key);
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

    pub(super) fn reject(&mut self, message: Output, cause: String) {
        self.bytes += message.bytes();
        self.batch.rejected.push((message, cause));
    }

    pub(super) fn has_messages(&self) -> bool {
        self.bytes > 0
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES
    }

    pub(super) fn take_batch(&mut self) -> Batch {
        let mut batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        batch.positions.push(("stream".to_owned(), Some(serde_json::json!([self.origin, self.position]).to_string())));
        for key in std::mem::take(&mut self.changed) {
            let entry = self.entries.get(&key).map(|entry| serde_json::json!(entry).to_string());
            batch.positions.push((key, entry));
        }
        batch
    }
}
