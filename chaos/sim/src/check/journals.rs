//! Checks of the storage class `object`, on a region's metadata and objects.
//!
//! At all times:
//! - J1  every object that a run holds exists, and has a reference that keeps it from the collector.
//! - J2  a journal has every entry of its closed ledgers, and every entry with a receipt of the others.
//! - J3  no entry beyond a ledger's closed end has a receipt. A fenced writer may commit such an entry, but never confirms it.
//! - J4  a topic that always had the class has its messages and indexes only in journals, and no disk has a journal's ledger.
//!
//! Once the region is at rest:
//! - J5  each level of a journal has fewer runs than a merge takes, however many flushes there were.
//!
//! O2 and O3 of `offload` cover the objects and records of runs too.

use crate::history::Acked;
use crate::region::Region;
use base::{EntryId, LedgerId, NodeId};
use meta_api::MetaState;
use offload::journal::Run;
use offload::{JournalRequest, MemoryStore, StoreRequest, StoreResponse, Upload, keys};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const FAN_IN: usize = 16;

/// The journals of a region, as of the last [`Self::check`].
#[derive(Default)]
pub(crate) struct JournalChecker {
    /// By metadata key.
    runs: BTreeMap<String, Arc<Run>>,
    /// Every ledger that was seen in a journal, with its last entry once it is closed.
    ledgers: BTreeMap<LedgerId, Option<EntryId>>,
}

impl JournalChecker {
    /// J1 and J2.
    pub(crate) fn check(&mut self, region: &Region, store: &mut MemoryStore, acked: &[Acked]) -> Option<String> {
        let found = self.load_runs(region.metadata(), store).err();
        found.or_else(|| self.missing_object(region.metadata(), store)).or_else(|| self.missing_entry(region, acked))
    }

    fn load_runs(&mut self, meta: &MetaState, store: &mut MemoryStore) -> Result<(), String> {
        self.runs.retain(|key, _| meta.get(key).is_some());
        for (key, stored) in meta.iter_prefix(keys::RUNS) {
            if self.runs.contains_key(key) {
                continue;
            }
            let record = serde_json::from_slice(&stored.value).map_err(|error| format!("J1: run {key}: {error}"))?;
            match store.execute(&StoreRequest::Journal(JournalRequest::Load(record))) {
                Ok(StoreResponse::Run(run)) => self.runs.insert(key.to_owned(), run),
                other => return Err(format!("J1: run {key} has no directory: {other:?}")),
            };
        }
        Ok(())
    }

    /// The uploads that runs hold.
    pub(crate) fn uploads(&self) -> impl Iterator<Item = &Upload> {
        self.runs.values().flat_map(|run| &run.directory.uploads).map(|held| &held.upload)
    }

    fn missing_object(&self, meta: &MetaState, store: &MemoryStore) -> Option<String> {
        self.uploads().find_map(|upload| {
            if meta.get(&keys::journal_reference(upload)).is_none() {
                return Some(format!("J1: a run holds {}, which has no reference", upload.name));
            }
            let mut objects = (0..upload.parts as usize).map(|part| (upload.bucket.clone(), upload.key(part)));
            let (_, key) = objects.find(|key| !store.objects.contains_key(key))?;
            Some(format!("J1: a run holds object {key}, which does not exist"))
        })
    }

    fn missing_entry(&mut self, region: &Region, acked: &[Acked]) -> Option<String> {
        region.ledgers().find_map(|(ledger, metadata)| {
            let journal = metadata.journal()?;
            let last = metadata.closed().map(|(last, _)| last);
            self.ledgers.insert(ledger, last);
            let receipts = acked.iter().filter_map(|acked| acked.position).filter(|at| at.ledger == ledger);
            let needed = last.or_else(|| receipts.map(|at| at.entry).max())?;
            let missing = self.first_missing(journal, ledger);
            (missing <= needed).then(|| format!("J2: its journal lacks entry {missing} of ledger {ledger}"))
        })
    }

    fn first_missing(&self, journal: NodeId, ledger: LedgerId) -> EntryId {
        let prefix = keys::runs(journal);
        let mut next = 0;
        let runs = || self.runs.iter().filter(|(key, _)| key.starts_with(&prefix));
        while let Some(row) = runs().find_map(|(_, run)| run.find(ledger, next)) {
            next = row.extent.end_entry();
        }
        EntryId(next.cast_signed())
    }

    /// J3.
    pub(crate) fn receipt_beyond_end(&self, acked: &[Acked]) -> Option<String> {
        acked.iter().filter_map(|acked| acked.position).find_map(|position| {
            let last = self.ledgers.get(&position.ledger)?.filter(|last| *last < position.entry)?;
            Some(format!("J3: {position} has a receipt, but its ledger was closed at entry {last}"))
        })
    }

    /// Whether a ledger is or was in a journal, for `world::object_class`.
    pub(crate) fn has_seen(&self, ledger: LedgerId) -> bool {
        self.ledgers.contains_key(&ledger) // J4
    }

    /// J5.
    pub(crate) fn unmerged_level(&self) -> Option<String> {
        let mut counts = BTreeMap::new();
        for run in self.runs.values() {
            *counts.entry((run.record.upload.directory(), run.record.level)).or_insert(0) += 1;
        }
        let ((journal, level), count) = counts.into_iter().find(|(_, count)| *count >= FAN_IN)?;
        Some(format!("J5: {journal} has {count} runs of level {level}"))
    }

    /// For O3: the records of the runs that have an existing ledger.
    pub(crate) fn needed_records(&self, meta: &MetaState) -> BTreeSet<String> {
        let mut needed = BTreeSet::new();
        for (key, run) in &self.runs {
            if run.directory.rows.iter().any(|row| meta.get(&row.ledger.key()).is_some()) {
                needed.insert(key.clone());
                needed.extend(key.rsplit('/').nth(1).map(|node| format!("{}{node}", keys::FENCES)));
                needed.extend(run.directory.uploads.iter().map(|held| keys::journal_reference(&held.upload)));
            }
        }
        needed
    }
}
