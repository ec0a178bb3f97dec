//! Turns the replication stream into messages. It skips changes that are published already, and rows that are not covered.

use super::columns::Details;
use super::events::{Encoder, Stamp};
use super::layout::Deviation;
use super::pgoutput::{Cell, Change, Column, Message};
use super::progress::{Coverage, Entry, Position, Progress};
use crate::framework::Error;
use crate::postgres::server::malformed;
use crate::postgres::settings::{Format, SourceSettings};
use functions::changes::{NEW_KEY, OLD_KEY, TRUNCATED};
use functions::message::Output;
use std::collections::{BTreeMap, BTreeSet};

/// Half of what the properties of a message may have.
const TRUNCATED_BYTES_MAX: usize = 32 << 10;

/// A table as the stream has last described it.
struct Relation {
    encoder: Encoder,
    /// The indexes of the stream's generated columns, in descending order.
    omitted: Vec<usize>,
    /// Recorded with the first new change, because a stream starts with changes that are published already.
    deviations: Vec<Deviation>,
}

pub(super) struct Capture<'a> {
    settings: &'a SourceSettings,
    tables: BTreeMap<u32, Entry>,
    relations: BTreeMap<u32, Relation>,
    /// The stream describes a partition right before its first change, which names the root.
    partition: Option<u32>,
    /// The open transaction, and its last change.
    stamp: Option<Stamp>,
    current: Position,
    /// The position never passes it.
    end_lsn: u64,
}

/// A row to publish.
pub(super) struct Row<'a, 'm> {
    pub(super) encoder: &'a Encoder,
    pub(super) stamp: &'a Stamp,
    pub(super) cells: Vec<Cell<'m>>,
    op: &'static str,
    old: Option<Vec<Cell<'m>>>,
    /// Set by an update of the key.
    old_key: Option<String>,
}

impl Row<'_, '_> {
    pub(super) fn into_message(self) -> Output {
        let mut message = self.encoder.message(self.op, self.old.as_deref(), Some(&self.cells), self.stamp);
        if let Some(key) = self.old_key {
            message.set_property(OLD_KEY, key);
        }
        message
    }
}

impl<'a> Capture<'a> {
    pub(super) fn new(settings: &'a SourceSettings, progress: &Progress, end_lsn: u64) -> Self {
        Self {
            settings,
            tables: progress.covered(),
            relations: BTreeMap::new(),
            partition: None,
            stamp: None,
            current: Position::default(),
            end_lsn,
        }
    }

    pub(super) fn covers(&self, oid: u32) -> bool {
        self.tables.contains_key(&oid)
    }

    /// Takes the stream's description of a covered table.
    pub(super) fn describe(
        &mut self,
        oid: u32,
        has_full_identity: bool,
        mut columns: Vec<Column>,
        mut details: Vec<Details>,
    ) -> &Encoder {
        let Entry { table, tracked, .. } = &self.tables[&oid];
        let layout = tracked.as_ref().map(|tracked| &tracked.layout);
        // The layout is older than the change, and the details are newer.
        let is_omitted = |index: &usize| match (layout, &columns[*index].name) {
            (Some(layout), name) if layout.columns.contains_key(name) => false,
            (Some(layout), name) if layout.omitted.contains(name) => true,
            _ => details[*index].is_omitted,
        };
        let omitted: Vec<_> = (0..details.len().min(columns.len())).rev().filter(is_omitted).collect();
        for index in &omitted {
            columns.remove(*index);
            details.remove(*index);
        }
        let mut deviations = layout.map(|layout| layout.deviations(&columns)).unwrap_or_default();
        if !has_full_identity && columns.iter().any(|column| column.is_key != table.key.contains(&column.name)) {
            deviations.push(Deviation::Key);
        }
        let encoder = Encoder::new(table, columns, &details, self.settings);
        self.relations.insert(oid, Relation { encoder, omitted, deviations });
        &self.relations[&oid].encoder
    }

    /// Returns a row that lacks unchanged values. The caller fetches them, and adds the row to the same batch.
    pub(super) fn apply<'m>(
        &mut self,
        message: Message<'m>,
        progress: &mut Progress,
    ) -> Result<Option<Row<'_, 'm>>, Error> {
        match message {
            Message::KeepAlive { sent_lsn } if self.stamp.is_none() => self.reach(sent_lsn, progress),
            Message::Begin(transaction) => {
                self.stamp = Some(Stamp::new(transaction));
                self.reach(transaction.commit_lsn, progress);
            }
            Message::Commit { end_lsn } => {
                self.stamp = None;
                self.reach(end_lsn, progress);
            }
            Message::Relation { oid, .. } => self.partition = Some(oid),
            Message::Change { lsn, change } => {
                let partition = self.partition.take();
                let is_new = self.advance(lsn, progress);
                if is_new && self.covers(change.oid) {
                    self.record_deviations(change.oid, partition, progress)?;
                    return self.change(change, progress);
                }
            }
            Message::Truncate { lsn, oids } => {
                self.partition = None;
                if self.advance(lsn, progress) {
                    self.truncate(oids, progress)?;
                }
            }
            _ => {}
        }
        Ok(None)
    }

    fn record_deviations(&mut self, oid: u32, partition: Option<u32>, progress: &mut Progress) -> Result<(), Error> {
        let Relation { encoder, deviations, .. } = self.relations.get_mut(&oid).ok_or_else(malformed)?;
        if let Some(partition) = partition.filter(|_| encoder.table.is_partitioned) {
            deviations.push(Deviation::Partition(partition));
        }
        if !deviations.is_empty() {
            progress.record(&encoder.table, std::mem::take(deviations));
        }
        Ok(())
    }

    fn truncate(&mut self, oids: Vec<u32>, progress: &mut Progress) -> Result<(), Error> {
        let oids: BTreeSet<_> = oids.into_iter().filter(|oid| self.covers(*oid)).collect();
        let tables = oids.iter().map(|oid| &self.tables[oid].table);
        let names =
            serde_json::Value::from_iter(tables.map(|own| vec![own.schema.as_str(), own.name.as_str()])).to_string();
        let property = (oids.len() > 1 && names.len() <= TRUNCATED_BYTES_MAX).then_some((TRUNCATED, names.as_str()));
        for oid in oids {
            self.record_deviations(oid, None, progress)?;
            self.relations[&oid].encoder.truncate(self.stamp.as_ref().ok_or_else(malformed)?, property, progress);
        }
        Ok(())
    }

    fn reach(&mut self, lsn: u64, progress: &mut Progress) {
        self.current = Position::before(lsn.min(self.end_lsn));
        progress.position = progress.position.max(self.current);
    }

    /// Whether the change is new.
    fn advance(&mut self, lsn: u64, progress: &mut Progress) -> bool {
        if lsn > self.current.change_lsn {
            self.current.change_lsn = lsn;
            self.current.ordinal = 0;
        }
        self.current.ordinal += 1;
        let is_new = self.current > progress.position;
        progress.position = progress.position.max(self.current);
        if is_new {
            progress.history.last = self.stamp.as_ref().map(|stamp| stamp.transaction);
        }
        is_new
    }

    fn change<'m>(&self, change: Change<'m>, progress: &mut Progress) -> Result<Option<Row<'_, 'm>>, Error> {
        let entry = &self.tables[&change.oid];
        let stamp = self.stamp.as_ref().ok_or_else(malformed)?;
        let Relation { encoder, omitted, .. } = &self.relations[&change.oid];
        let mut op = if change.old.is_some() { "u" } else { "c" };
        let mut old = change.old.filter(|old| !old.is_empty());
        let mut new = change.new;
        if old.iter().chain(&new).any(|row| row.len() != encoder.columns.len() + omitted.len()) {
            return Err(malformed());
        }
        for index in omitted {
            old.iter_mut().chain(&mut new).for_each(|row| _ = row.remove(*index));
        }
        for (new, old) in new.iter_mut().flatten().zip(old.iter().flatten()) {
            if *new == Cell::Unchanged && *old != Cell::Null {
                *new = *old;
            }
        }
        let is_covered = |row: &[Cell<'_>]| match &entry.coverage {
            Coverage::UpTo(last) => encoder.sort_key(row) <= *last,
            _ => true,
        };
        // An update of the key is a delete and an insert, so that each key has a complete history.
        let is_deleted =
            |old: &[Cell<'_>]| new.as_ref().is_none_or(|new| encoder.key.iter().any(|at| old[*at] != new[*at]));
        let deleted = old.take_if(|old| is_deleted(old));
        let new = new.filter(|new| is_covered(new));
        let mut old_key = None;
        if deleted.is_some() {
            op = "c";
        }
        if let Some(deleted) = deleted.filter(|deleted| is_covered(deleted)) {
            let mut message = encoder.message("d", Some(&deleted), None, stamp);
            if let Some(new) = &new {
                message.set_property(NEW_KEY, encoder.key_json(new));
                old_key.clone_from(&message.key);
            }
            progress.push(message);
        }
        let Some(cells) = new else { return Ok(None) };
        let row = Row { encoder, stamp, cells, op, old, old_key };
        let must_be_whole = op == "c" || self.settings.format == Format::Rows || self.settings.mirror;
        if must_be_whole && !encoder.key.is_empty() && row.cells.contains(&Cell::Unchanged) {
            return Ok(Some(row));
        }
        progress.push(row.into_message());
        Ok(None)
    }
}
