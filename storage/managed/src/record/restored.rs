//! Ledgers that another region has offloaded, attached to the start of a log without an owner's help.
//!
//! **Invariants**
//! - I1  restored ledgers precede all others, and are released from the start.
//! - I2  a restore raises the epoch, so that an owner of the shorter log can change nothing and opens it again.
//! - I3  positions of the source, which its compacted log and its trim marks have, are used only if its ledgers keep their ids.
//!   The entries then keep their positions too, also those of an exact copy, which differ from their addresses.
//!
//! **Out of scope**  Ledger ids, locations and the transaction (crate `admin`).

use crate::record::addresses::{Addresses, ledger_after, position_in};
use crate::record::attached::{AttachedChange, AttachedSet, SetName};
use crate::record::{LedgerRecord, LedgerStart, ManagedRecord, NO_TIME};
use base::{EntryId, Epoch, LedgerId, Loss, LossKind, NodeId, Position};
use bytes::Bytes;
use ledger::{LedgerMetadata, LedgerState, ReplicationConfig};
use meta_api::Write;
use offload::{LedgerDescription, TopicDescription};
use serde::{Deserialize, Serialize};
use std::num::NonZeroU64;

const PAGE_LEDGERS: usize = 256;
/// Later gaps are not remembered.
const GAPS_MAX: usize = 256;

/// The id that a ledger had in the source, and when it was closed.
type SourceLedger = (LedgerId, u64);

/// A history may have been written by one region after another, and ids of different regions have no order.
fn is_at_or_before(description: &LedgerDescription, (ledger, closed_ms): SourceLedger) -> bool {
    if description.ledger.region() == ledger.region() {
        description.ledger <= ledger
    } else {
        description.closed_ms <= closed_ms
    }
}

/// The position of the first entry of a ledger that is restored as `id`, after the entry `last` (I3).
fn first_position(id: LedgerId, description: &LedgerDescription, last: Position) -> Position {
    let kept = description.first.filter(|first| id == description.ledger && *first > last);
    kept.unwrap_or_else(|| Position::new(ledger_after(id, last.ledger), 0))
}

/// What an owner needs to know of the last restored entry, so that it opens the log without the object store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoredEnd {
    pub next_index: u64,
    /// Of its last message; −1 if it is not a batch.
    pub batch_index: i32,
    pub broker_ms: u64,
}

/// What a log remembers of its restore. It outlives the ledgers, so that a repeated restore adds nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restored {
    /// Identifies the incarnation of the source's topic.
    pub created_ms: u64,
    /// The last restored entry.
    pub last: Position,
    /// Its address, if that differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    address: Option<Position>,
    pub end: RestoredEnd,
    /// The ledger of that entry.
    source: SourceLedger,
    /// Neighbours between which the source may have had other ledgers. The first gap precedes all restored ledgers.
    gaps: Vec<[SourceLedger; 2]>,
    /// The first and last entry of each aborted run, for the stored ledgers that have some and are not trimmed. They are positions.
    pub aborted: Vec<(LedgerId, Vec<(i64, i64)>)>,
}

/// What the source's record says of a log, besides its chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceLog {
    /// Identifies the incarnation of its topic.
    pub created_ms: u64,
    pub trimmed: Position,
    /// The last stored ledger that was trimmed, if the log's positions have differed from its addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trimmed_address: Option<LedgerId>,
    pub freed: Position,
    pub next_index: u64,
    /// The attached sets that cannot be rebuilt.
    pub sets: Vec<(SetName, AttachedSet)>,
    /// The losses in ledgers that are not restored.
    #[serde(default)]
    pub lost: Vec<Loss>,
}

impl SourceLog {
    /// The last stored ledger that was trimmed.
    pub fn last_trimmed(&self) -> LedgerId {
        self.trimmed_address.unwrap_or(self.trimmed.ledger)
    }
}

/// What one transaction of a restore adds to a log.
#[derive(Debug)]
pub struct Addition<'a> {
    /// Each with its id in this region.
    pub ledgers: Vec<(LedgerId, &'a LedgerDescription)>,
    /// `None` if no entry of these ledgers survives.
    pub end: Option<RestoredEnd>,
    /// Only with the last ledgers.
    pub source: Option<&'a SourceLog>,
    pub keeps_ids: bool,
    /// The journal that has the ledgers of the source's sets.
    pub journal: NodeId,
    pub wall_ms: u64,
}

impl Restored {
    /// Whether its messages have the ids that they had in the source.
    pub fn keeps_ids(&self) -> bool {
        self.last_address().ledger == self.source.0
    }

    pub fn last_address(&self) -> Position {
        self.address.unwrap_or(self.last)
    }

    /// The aborted runs of a stored ledger.
    fn aborted_in(&self, row: &LedgerRecord) -> Option<usize> {
        let positions = row.first_position()..=row.last_position();
        let is_of_row = |(ledger, runs): &(LedgerId, Vec<(i64, i64)>)| {
            runs.first().is_some_and(|(first, _)| positions.contains(&Position::new(*ledger, *first)))
        };
        self.aborted.iter().position(is_of_row)
    }

    pub(super) fn forget_aborted(&mut self, row: &LedgerRecord) {
        if let Some(index) = self.aborted_in(row) {
            self.aborted.remove(index);
        }
    }

    /// Whether the restore has passed this ledger.
    pub fn covers(&self, description: &LedgerDescription) -> bool {
        is_at_or_before(description, self.source) && description.topic.created_ms == self.created_ms
    }

    /// Whether it has passed this ledger without attaching it.
    pub fn has_skipped(&self, description: &LedgerDescription) -> bool {
        let is_within = |[before, after]: &[SourceLedger; 2]| {
            !is_at_or_before(description, *before)
                && is_at_or_before(description, *after)
                && description.ledger != after.0
        };
        self.covers(description) && self.gaps.iter().any(is_within)
    }
}

impl ManagedRecord {
    pub fn restored(&self) -> Option<&Restored> {
        self.restored.as_deref()
    }

    /// Whether the restored copy of this ledger lacks or hides entries that the source has now.
    pub fn lacks_part_of(&self, description: &LedgerDescription) -> bool {
        let Some(restored) = self.restored().filter(|restored| restored.covers(description)) else { return false };
        let is_last = description.ledger == restored.source.0;
        // The copy may have another id.
        let is_copy = |row: &&LedgerRecord| row.start.is_some_and(|at| Some(at.index()) == description.first_index);
        let earlier = || self.ledgers.iter().find(is_copy).map_or(description.ledger, |row| row.id);
        let id = if is_last { restored.last_address().ledger } else { earlier() };

        let has_grown = is_last && description.entries > restored.last_address().entry.count();
        let is_found = |entry| entry < description.entries && description.loss_of(entry).is_none();
        let mut losses = self.losses().iter().filter(|loss| loss.kind == LossKind::Messages && loss.ledger == id);
        let size = |runs: &[(i64, i64)]| runs.iter().map(|(first, last)| last - first + 1).sum::<i64>();
        let aborted = match self.ledger(id) {
            Some(row) => restored.aborted_in(row),
            None => restored.aborted.iter().position(|(ledger, _)| *ledger == id && description.first.is_none()),
        };
        let hidden = aborted.map_or(0, |index| size(&restored.aborted[index].1));
        has_grown || losses.any(|loss| is_found(loss.first_entry)) || hidden > size(&description.topic.aborted)
    }

    /// Whether the log has ever had a ledger that was not restored.
    pub fn has_own_ledgers(&self) -> bool {
        self.last_position().ledger > self.restored().map_or(Position::EARLIEST, |restored| restored.last).ledger
    }

    /// What an object says about a ledger of the chain, except for its predecessor and its topic.
    pub fn describe(&self, log: &str, ledger: &LedgerRecord, closed_ms: u64) -> LedgerDescription {
        let is_own = |loss: &&Loss| loss.kind == LossKind::Messages && loss.ledger == ledger.id;
        LedgerDescription {
            log: log.to_owned(),
            ledger: ledger.id,
            previous: None,
            first: ledger.first.as_deref().copied(),
            previous_entries: None,
            entries: ledger.entries,
            bytes: ledger.bytes,
            closed_ms,
            first_index: ledger.start.map(LedgerStart::index),
            first_ms: ledger.start.and_then(LedgerStart::time_ms),
            key: ledger.key,
            lost: self.losses().iter().filter(is_own).copied().collect(),
            topic: TopicDescription::default(),
        }
    }

    /// The whole chain, given the stored pages of the log in order; `None` if they are not those of this record.
    pub fn chain_with<'a>(
        &self,
        log: &str,
        stored: impl Iterator<Item = (&'a str, &'a Bytes)>,
    ) -> Option<Vec<LedgerRecord>> {
        let Some(mut pages) = self.pages.clone() else { return Some(self.ledgers.clone()) };
        for (key, page) in stored {
            pages.load(log, key, page).ok()?;
        }
        let is_complete = pages.is_complete(self.trimmed_address(), self.ledgers.first().map(|ledger| ledger.id));
        is_complete.then(|| pages.iter().chain(&self.ledgers).cloned().collect())
    }

    /// This record as the source of a restore.
    pub fn as_source(&self, created_ms: u64) -> SourceLog {
        let required = SetName::ALL.into_iter().filter(|name| name.is_required());
        let sets = required.filter_map(|name| Some((name, self.attached(name)?.clone()))).collect();
        SourceLog {
            created_ms,
            trimmed: self.trimmed,
            trimmed_address: self.addresses.as_ref().map(|addresses| addresses.trimmed),
            freed: self.freed,
            next_index: self.next_index,
            sets,
            lost: Vec::new(),
        }
    }

    /// The ledgers with entries that the record lists outside its pages, also attached ones that are not committed.
    pub fn listed_ledgers(&self) -> impl Iterator<Item = LedgerId> {
        let attached = self.attached_replicas().map(|(ledger, _)| ledger);
        self.ledgers.iter().map(|ledger| ledger.id).chain(attached)
    }

    /// The writes that add to the log with the key `log`. The pages need not be loaded.
    ///
    /// # Panics
    /// If the log has ledgers of its own (I1), or the ids do not ascend.
    pub fn restore(mut self, log: &str, addition: &Addition<'_>) -> Vec<Write> {
        assert!(!self.has_own_ledgers(), "Restored I1: the log has no other ledgers");
        let mut writes = Vec::new();
        let none = || Restored {
            created_ms: 0,
            last: Position::EARLIEST,
            address: None,
            end: RestoredEnd::default(),
            source: Default::default(),
            gaps: Vec::new(),
            aborted: Vec::new(),
        };
        let mut restored = self.restored.take().map_or_else(none, |restored| *restored);
        restored.end = addition.end.unwrap_or(restored.end);
        let mut losses = Vec::new();
        for &(id, description) in &addition.ledgers {
            self.append_restored(id, description, &mut restored);
            losses.extend(description.lost.iter().map(|loss| Loss { ledger: id, ..*loss }));
        }
        for loss in addition.source.into_iter().flat_map(|source| &source.lost) {
            // This log may later get a ledger with the source's id (I3), so the loss is recorded after the restored entries.
            let is_moved = !addition.keeps_ids && loss.kind == LossKind::Messages;
            let end = restored.last_address();
            let at_end = Loss { ledger: end.ledger, first_entry: end.entry.count(), last_entry: None, ..*loss };
            losses.push(if is_moved { at_end } else { *loss });
        }
        if !losses.is_empty() {
            self.add_losses(log, &losses, &mut writes);
        }
        if let Some(source) = addition.source {
            restored.created_ms = source.created_ms;
            self.next_index = self.next_index.max(source.next_index);
            // I3
            if addition.keeps_ids {
                self.adopt_positions(source, &mut restored);
                self.adopt_sets(source, addition, &mut writes);
            }
        }
        restored.end.next_index = restored.end.next_index.max(self.next_index);
        self.restored = Some(Box::new(restored));
        while self.ledgers.len() > PAGE_LEDGERS {
            self.pages.get_or_insert_default().push(log, self.ledgers.drain(..PAGE_LEDGERS).collect(), &mut writes);
        }
        self.epoch = Epoch(self.epoch.0 + 1);
        self.serial = 0; // I2
        writes.push(Write::Put { key: log.to_owned(), value: self.encode() });
        writes
    }

    fn append_restored(&mut self, id: LedgerId, description: &LedgerDescription, restored: &mut Restored) {
        assert!(id > restored.last_address().ledger, "Restored I1: ledger ids ascend");
        let first = first_position(id, description, restored.last);
        let LedgerDescription { ledger, entries, bytes, closed_ms, key, ref topic, .. } = *description;
        let time_ms = description.first_ms.and_then(NonZeroU64::new).unwrap_or(NO_TIME);
        let start = description.first_index.map(|index| LedgerStart(index, time_ms));
        let row = LedgerRecord {
            id,
            entries,
            bytes,
            closed_ms: Some(closed_ms),
            bookies: [].into(),
            key,
            start,
            first: (first != Position::new(id, 0)).then(|| Box::new(first)),
        };
        let offloaded = &mut self.marks.get_or_insert_default().offloaded;
        offloaded.intended = id;
        offloaded.stored = id;
        offloaded.released = id;
        offloaded.bytes += row.plain_bytes();
        offloaded.released_bytes += row.plain_bytes();
        let has_gap = description.previous.is_some_and(|previous| previous != restored.source.0);
        if restored.gaps.is_empty() || (has_gap && restored.gaps.len() < GAPS_MAX) {
            restored.gaps.push([restored.source, (ledger, closed_ms)]);
        }
        restored.created_ms = topic.created_ms;
        restored.source = (ledger, closed_ms);
        restored.last = row.last_position();
        restored.address = row.first.is_some().then(|| row.address_of(restored.last));
        let shift = |entry| position_in(first, EntryId(entry)).entry.0;
        let aborted: Vec<_> = topic.aborted.iter().map(|&(from, to)| (shift(from), shift(to))).collect();
        restored.aborted.extend((!aborted.is_empty()).then_some((first.ledger, aborted)));
        self.push_ledger(row);
    }

    /// Takes over the marks of what the source has trimmed and freed.
    fn adopt_positions(&mut self, source: &SourceLog, restored: &mut Restored) {
        // A ledger that the source has trimmed since an earlier restore stays. The first gap ends with the oldest ledger.
        let oldest = restored.gaps.first().map(|[_, (oldest, _)]| *oldest);
        if oldest.is_none_or(|oldest| source.last_trimmed() < oldest) && source.trimmed > self.trimmed {
            self.trimmed = source.trimmed;
            if source.trimmed_address.is_some() || self.addresses.is_some() {
                self.addresses = Some(Box::new(Addresses { trimmed: source.last_trimmed() }));
            }
        }
        if restored.last < self.trimmed {
            restored.last = self.trimmed;
            restored.address = source.trimmed_address.map(|ledger| Position::new(ledger, self.trimmed.entry.0));
            restored.source.0 = source.last_trimmed();
        }
        self.freed = self.freed.max(source.freed.min(restored.last));
    }

    /// Replaces the attached sets. Any that the log has were built from a part of it.
    fn adopt_sets(&mut self, source: &SourceLog, addition: &Addition<'_>, writes: &mut Vec<Write>) {
        let mut sets = source.sets.clone();
        if sets.is_empty() {
            return;
        }
        self.drop_attached(&SetName::ALL, writes);
        for ledger in sets.iter_mut().flat_map(|(_, set)| &mut set.ledgers) {
            ledger.bookies = vec![addition.journal];
            let metadata = LedgerMetadata::new(ReplicationConfig::SINGLE, ledger.bookies.clone(), addition.wall_ms);
            let Ok(mut metadata) = metadata else { panic!("a journal is a whole ensemble") };
            let last_entry = base::EntryId(ledger.entries.cast_signed() - 1);
            metadata.state = LedgerState::Closed { last_entry, length: ledger.bytes };
            writes.push(Write::Put { key: ledger.id.key(), value: crate::context::encode_json(&metadata) });
        }
        self.attached.get_or_insert_default().apply(&AttachedChange::Commit { ctx: 0, sets }, &mut Vec::new(), writes);
    }
}
