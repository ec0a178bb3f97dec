//! Turns the replication stream into messages. It skips changes that are published already, and rows that are not covered.

use super::events::{Encoder, Stamp};
use super::pgoutput::{Cell, Change, Message};
use super::progress::{Coverage, Entry, Position, Progress};
use crate::framework::Error;
use crate::postgres::server::malformed;
use crate::postgres::settings::{Format, SourceSettings};
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct Capture<'a> {
    settings: &'a SourceSettings,
    tables: BTreeMap<u32, Entry>,
    encoders: BTreeMap<u32, Encoder>,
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
    pub(super) op: &'static str,
    pub(super) cells: Vec<Cell<'m>>,
}

impl<'a> Capture<'a> {
    pub(super) fn new(settings: &'a SourceSettings, progress: &Progress, end_lsn: u64) -> Self {
        Self {
            settings,
            tables: progress.covered(),
            encoders: BTreeMap::new(),
            stamp: None,
            current: Position::default(),
            end_lsn,
        }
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
            Message::Relation { oid, columns } => {
                if let Some(entry) = self.tables.get(&oid) {
                    self.encoders.insert(oid, Encoder::new(&entry.table, columns, self.settings));
                }
            }
            Message::Change { lsn, change } if self.advance(lsn, progress) => return self.change(change, progress),
            Message::Truncate { lsn, mut oids } if self.advance(lsn, progress) => {
                let stamp = self.stamp.as_ref().ok_or_else(malformed)?;
                oids.retain(|oid| self.tables.contains_key(oid));
                for oid in BTreeSet::from_iter(oids) {
                    self.encoders.get(&oid).ok_or_else(malformed)?.truncate(stamp, progress);
                }
            }
            _ => {}
        }
        Ok(None)
    }

    fn reach(&mut self, lsn: u64, progress: &mut Progress) {
        self.current = Position::before(lsn.min(self.end_lsn));
        progress.position = progress.position.max(self.current);
    }

    /// Whether the change is new.
    fn advance(&mut self, lsn: u64, progress: &mut Progress) -> bool {
        if lsn > self.current.change_lsn {
            (self.current.change_lsn, self.current.ordinal) = (lsn, 0);
        }
        self.current.ordinal += 1;
        let is_new = self.current > progress.position;
        progress.position = progress.position.max(self.current);
        is_new
    }

    fn change<'m>(&self, change: Change<'m>, progress: &mut Progress) -> Result<Option<Row<'_, 'm>>, Error> {
        let Some(entry) = self.tables.get(&change.oid) else { return Ok(None) };
        let (encoder, stamp) = self.encoders.get(&change.oid).zip(self.stamp.as_ref()).ok_or_else(malformed)?;
        let mut op = if change.old.is_some() { "u" } else { "c" };
        let (mut old, mut new) = (change.old.filter(|old| !old.is_empty()), change.new);
        if old.iter().chain(&new).any(|row| row.len() != encoder.columns.len()) {
            return Err(malformed());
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
        if let Some(deleted) = old.take_if(|old| is_deleted(old)) {
            op = "c";
            if is_covered(&deleted) {
                progress.push(encoder.message("d", Some(&deleted), None, stamp));
            }
        }
        let Some(cells) = new.filter(|new| is_covered(new)) else { return Ok(None) };
        let must_be_whole = op == "c" || self.settings.format == Format::Rows;
        if must_be_whole && !encoder.key.is_empty() && cells.contains(&Cell::Unchanged) {
            return Ok(Some(Row { encoder, stamp, op, cells }));
        }
        progress.push(encoder.message(op, old.as_deref(), Some(&cells), stamp));
        Ok(None)
    }
}
