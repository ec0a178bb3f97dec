//! What a region's checkpoints say of its logs: which ledgers each has, and which of them are still in a journal (ADR 0064).
//!
//! **Invariants**
//! - I1  an offloaded ledger is left out only if the checkpoints know that it was deleted. They may be older than it.
//! - I2  every entry of a log that is not restored is reported as missing, unless the source had recorded its loss.
//! - I3  an entry of a transaction is visible only if the transaction is known to be committed (with `scan`).
//! - I4  what is missing becomes a recorded loss, and the topic's offsets continue after it.

use super::journals::{Coverage, DamagedObject, JournalObject, JournalRow};
use super::ledger::{Ledger, Stored};
use super::pieces::Pieces;
use base::{LedgerId, Loss, LossKind, Position, TopicName};
use managed::{AttachedSet, LedgerRecord, LedgerStart, ManagedRecord, SetName, SourceLog, index_after_ledger};
use offload::checkpoint::{Image, TopicState};
use offload::journal::CopyRequest;
use offload::{LedgerDescription, Location, TopicDescription};
use serde::Deserialize;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use tenancy::PartitionedRecord;
use tenancy::keys::{self, Key};

/// So many of a log's missing ledgers are recorded as lost. Its record has limited room.
const RECORDED_LEDGERS_MAX: usize = 256;

/// The fields of a topic's record that a restore needs.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct TopicRecord {
    created_ms: u64,
    terminated: Option<Position>,
    properties: BTreeMap<String, String>,
}

#[derive(Debug)]
struct Log {
    key: String,
    topic: TopicRecord,
    /// Otherwise the topic's record was in a delta that is lost.
    has_topic_record: bool,
    partitions: u32,
    record: ManagedRecord,
    chain: Vec<LedgerRecord>,
    /// The id of later checkpoints in which it has further ledgers, and an offset after theirs.
    successor: Option<(u64, u64)>,
}

/// What is restored of a topic besides its ledgers.
#[derive(Clone, Debug)]
pub(super) struct Rest {
    pub(super) log: SourceLog,
    /// The ledgers of the log's sets.
    pub(super) attached: Vec<(LedgerDescription, Pieces)>,
    pub(super) partitions: u32,
    pub(super) properties: BTreeMap<String, String>,
    pub(super) is_terminated: bool,
    /// None of the source's ledgers survives.
    pub(super) is_empty: bool,
    /// Whether the source's positions name the ledgers as they are described. They do not if it had itself restored them.
    pub(super) has_valid_positions: bool,
    pub(super) state: Option<TopicState>,
    /// It wrote to a journal, and its last owner has saved no state.
    pub(super) has_stale_state: bool,
    /// It has never written to a journal, so the store was not meant to have all of it.
    pub(super) is_on_disks: bool,
}

/// The logs of a region, as its checkpoints have them.
#[derive(Debug)]
pub(super) struct Logs {
    image: Image,
    logs: BTreeMap<TopicName, Log>,
    /// The topics whose records cannot be used.
    unreadable: Vec<TopicName>,
    /// For each ledger that may be in a journal.
    pieces: BTreeMap<LedgerId, Pieces>,
    coverage: Coverage,
    damaged: Vec<DamagedObject>,
    /// The highest counter in the id of a ledger of any log.
    highest_counter: u64,
    is_complete: bool,
}

/// The ledgers of each topic, by their id in the source's log.
pub(super) type Found = BTreeMap<TopicName, BTreeMap<LedgerId, Ledger>>;

impl Logs {
    pub(super) fn new(image: Image, series: u64, is_wanted: impl Fn(&TopicName) -> bool) -> Self {
        let is_complete = image.is_complete();
        let mut logs = BTreeMap::new();
        let mut unreadable = Vec::new();
        let mut pieces = BTreeMap::new();
        let mut listed = BTreeSet::new();
        let mut highest_counter = 0;
        for (key, stored) in image.range(keys::MANAGED_LEDGERS) {
            let Some(Key::ManagedLedger(topic)) = Key::parse(key) else { continue };
            let record = ManagedRecord::read(stored);
            if let Some(record) = &record {
                listed.extend(record.listed_ledgers());
                let ledgers = record.listed_ledgers().chain([record.trimmed_address()]);
                highest_counter = ledgers.map(LedgerId::counter).fold(highest_counter, u64::max);
            }
            // The deletion of a topic removes its two records one after the other.
            if !is_wanted(&topic) || is_absent(&image, &topic, is_complete) {
                continue;
            }
            let Some(log) = record.and_then(|record| Log::read(&image, &topic, record)) else {
                unreadable.push(topic);
                continue;
            };
            listed.extend(log.chain.iter().map(|ledger| ledger.id));
            let chain = log.chain.iter().filter(|ledger| ledger.is_in_journal()).map(|ledger| ledger.id);
            let attached = log.record.attached_ledgers().map(|ledger| ledger.id);
            pieces.extend(chain.chain(attached).map(|ledger| (ledger, Pieces::default())));
            logs.insert(topic, log);
        }
        let coverage = Coverage::new(&image, series, listed);
        Self { image, logs, unreadable, pieces, coverage, damaged: Vec::new(), highest_counter, is_complete }
    }

    pub(super) fn series(&self) -> u64 {
        self.coverage.series()
    }

    pub(super) fn highest_counter(&self) -> u64 {
        self.highest_counter
    }

    pub(super) fn into_image(self) -> Image {
        self.image
    }

    pub(super) fn unreadable(&self) -> &[TopicName] {
        &self.unreadable
    }

    pub(super) fn add_object(&mut self, object: JournalObject) {
        self.coverage.add(&object);
        for JournalRow { ledger, confirmed, piece, is_readable } in object.rows {
            let Some(pieces) = self.pieces.get_mut(&ledger) else { continue };
            pieces.confirm(confirmed);
            if is_readable { pieces.add(piece) } else { pieces.add_unreadable(piece) }
        }
        for (ledger, confirmed) in object.unconfirmed {
            self.pieces.entry(ledger).and_modify(|pieces| pieces.confirm(confirmed));
        }
    }

    pub(super) fn add_damaged_object(&mut self, object: DamagedObject) {
        self.damaged.push(object);
    }

    /// Finds the topics that a later region of the same name has continued, after a restore or a start from a copy.
    pub(super) fn add_successor(&mut self, series: u64, image: &Image) {
        for (topic, log) in &mut self.logs {
            let record = image.get(&log.key).and_then(|stored| ManagedRecord::read(stored));
            let later =
                record.filter(ManagedRecord::has_own_ledgers).and_then(|record| Log::read(image, topic, record));
            let Some(later) = later.filter(|later| later.topic.created_ms == log.topic.created_ms) else { continue };
            if later.newest() > log.newest() || later.newest().region() != log.newest().region() {
                let start = later.chain.last().and_then(|row| row.start).map_or(0, LedgerStart::index);
                log.successor = Some((series, index_after_ledger(Some(start.max(later.record.next_index)))));
            }
        }
    }

    /// Whether an offloaded ledger was trimmed, or belongs to a deleted topic (I1).
    pub(super) fn is_deleted(&self, topic: &TopicName, description: &LedgerDescription) -> bool {
        let created_ms = description.topic.created_ms;
        let is_same_topic = |log: &&Log| log.topic.created_ms == created_ms || !log.has_topic_record;
        let Some(log) = self.logs.get(topic).filter(is_same_topic) else {
            let is_replaced = self.logs.get(topic).is_some_and(|log| log.topic.created_ms > created_ms);
            let is_gone = self.is_complete || is_replaced || is_absent(&self.image, topic, false);
            return is_gone && created_ms <= self.image.written_ms && !self.unreadable.contains(topic);
        };
        let newest = log.newest();
        let is_listed = log.chain.binary_search_by_key(&description.ledger, |ledger| ledger.id).is_ok();
        // The copies that an earlier restore has made have the ids of its source.
        let is_foreign = description.ledger.region() != newest.region();
        !is_listed && (description.ledger <= newest || is_foreign)
    }

    /// Adds the ledgers that only the checkpoints know, and returns the rest of each topic. A note in `missing` has its topic, if known.
    pub(super) fn complete(
        &mut self,
        found: &mut Found,
        is_borrowed: bool,
        missing: &mut Vec<(Option<TopicName>, String)>,
    ) -> BTreeMap<TopicName, Rest> {
        found.values().flat_map(BTreeMap::keys).for_each(|ledger| self.coverage.explain(*ledger));
        missing.extend(self.coverage.describe_missing(&self.image).into_iter().map(|note| (None, note))); // I2
        let mut rests = BTreeMap::new();
        for (topic, mut log) in std::mem::take(&mut self.logs) {
            let mut ledgers = found.remove(&topic).unwrap_or_default();
            if let Some(newest) = ledgers.values().next_back().filter(|_| !log.has_topic_record) {
                log.topic.created_ms = newest.description.topic.created_ms;
                log.partitions = log.partitions.max(newest.description.topic.partitions);
            }
            // Otherwise the topic was deleted and created again after the last checkpoint.
            if ledgers.values().all(|ledger| ledger.description.topic.created_ms == log.topic.created_ms) {
                let mut lacks = Vec::new();
                let absent = self.complete_chain(&topic, &log, &mut ledgers, is_borrowed, &mut lacks);
                let rest = self.rest_of(&topic, log, &mut ledgers, &absent, &mut lacks);
                missing.extend(lacks.into_iter().map(|text| (Some(topic.clone()), format!("{topic}: {text}"))));
                rests.insert(topic.clone(), rest);
            }
            if !ledgers.is_empty() {
                found.insert(topic, ledgers);
            }
        }
        if self.coverage.has_unknown_ledgers() {
            // Any topic may have continued in one of them (I4).
            let now_ms = self.image.written_ms;
            let last_ledgers = found.values_mut().filter_map(|ledgers| ledgers.values_mut().next_back());
            last_ledgers.for_each(|last| lose_end(&mut last.description, now_ms));
            let emptied = rests.values_mut().filter(|rest| rest.is_empty);
            emptied.for_each(|rest| lose_later_ledgers(&mut rest.log, now_ms));
        }
        rests
    }

    /// Returns the indexes of the rows whose ledgers are missing.
    fn complete_chain(
        &mut self,
        topic: &TopicName,
        log: &Log,
        ledgers: &mut BTreeMap<LedgerId, Ledger>,
        is_borrowed: bool,
        lacks: &mut Vec<String>,
    ) -> Vec<usize> {
        if let Some(last) =
            self.image.state(&log.key, log.topic.created_ms).and_then(|state| log.address_of(state.last))
            && let Some(pieces) = self.pieces.get_mut(&last.ledger)
        {
            pieces.confirm(last.entry.count());
        }
        let mut absent = Vec::new();
        let mut previous = None;
        for (at, row) in log.chain.iter().enumerate() {
            let mut description = log.describe(topic, row, &self.image);
            let in_journal = self.pieces.get(&row.id).map_or(0, Pieces::end);
            let open_end = self.pieces.get(&row.id).map_or(0, Pieces::open_end);
            let entries = if row.closed_ms.is_some() { row.entries } else { open_end };
            let is_intact = self.pieces.get(&row.id).is_some_and(|pieces| pieces.gaps(entries).is_empty())
                && row.id > log.record.offloaded().stored;
            // An earlier restore may have copied only the start of an open ledger, or without its later commits.
            let is_whole = |offloaded: &Ledger| match offloaded.description.entries.cmp(&entries) {
                Ordering::Less => in_journal == 0,
                Ordering::Equal => !(is_intact && is_copy(offloaded)),
                Ordering::Greater => true,
            };
            let stored = if let Some(offloaded) = ledgers.remove(&row.id).filter(is_whole) {
                // The ledger may have been closed since the checkpoint, and its losses recorded since the upload.
                let LedgerDescription { lost, topic, .. } = description;
                let topic = TopicDescription { aborted: offloaded.description.topic.aborted.clone(), ..topic };
                let lost = if lost.is_empty() { offloaded.description.lost.clone() } else { lost };
                description = LedgerDescription { lost, topic, ..offloaded.description };
                Some(offloaded.stored)
            } else if let Some(location) = self.restored_location(row.id) {
                description.ledger = location.ledger;
                Some(Stored::Offloaded(Location { is_borrowed: is_borrowed || location.is_borrowed, ..location }))
            } else {
                // Only the object of an offloaded ledger lists its aborted entries (I3).
                let pieces = self.pieces.remove(&row.id).filter(|_| row.id > log.record.offloaded().stored);
                let next_offset = log.first_index(at + 1);
                let now_ms = self.image.written_ms;
                pieces.and_then(|pieces| fit_to_journal(&mut description, row, pieces, next_offset, now_ms, lacks))
            };
            let is_cause = |object: &&DamagedObject| object.may_continue(&row.bookies, &self.image);
            let damaged = self.damaged.iter().find(is_cause).filter(|_| row.closed_ms.is_none());
            if let Some(DamagedObject { key }) = damaged {
                lacks.push(format!(
                    "its last messages may be in the damaged object {key}: restore it from the bucket's versions"
                )); // I2
                lose_end(&mut description, self.image.written_ms);
            }
            let is_empty = row.is_in_journal() && row.closed_ms.is_none() && open_end == 0 && damaged.is_none();
            let is_given_up = row.closed_ms.is_some() && description.last_surviving().is_none();
            match stored {
                Some(stored) => {
                    description.previous = previous.replace(description.ledger);
                    let mut ledger = Ledger::new(description, stored);
                    if row.closed_ms.is_some() {
                        ledger.hide_cut_entries(row.entries);
                    }
                    ledgers.insert(row.id, ledger);
                }
                None if is_empty || is_given_up => (),
                None => absent.push(at),
            }
        }
        if let Some(first) = absent.first().map(|at| &log.chain[*at]) {
            let place = if first.is_in_journal() { "is not in the store" } else { "was only on the disks" };
            let count = absent.len();
            lacks.push(format!("the messages of ledgers are missing ({count}); the first, {}, {place}", first.id)); // I2
        }
        absent
    }

    /// The location of a ledger that the source had itself restored.
    fn restored_location(&self, ledger: LedgerId) -> Option<Location> {
        serde_json::from_slice(self.image.get(&offload::keys::location(ledger))?).ok()
    }

    /// The source's record, with the losses in the ledgers that are not restored (I4).
    fn source_of(&self, log: &Log, ledgers: &BTreeMap<LedgerId, Ledger>, absent: &[usize]) -> SourceLog {
        let mut source = log.record.as_source(log.topic.created_ms);
        // The first ledger that is not restored tells where the offsets continue, at the least.
        let is_after_end = |row: &&LedgerRecord| ledgers.keys().next_back() < Some(&row.id);
        let starts = log.chain.iter().filter(is_after_end).filter_map(|row| Some(row.start?.index()));
        source.next_index = starts.fold(source.next_index, u64::max);
        if let Some(&at) = absent.last().filter(|at| is_after_end(&&log.chain[**at])) {
            let next_index = log.first_index(at + 1).unwrap_or_else(|| index_after_ledger(log.first_index(at)));
            source.next_index = source.next_index.max(next_index);
        }

        let is_elsewhere = |loss: &&Loss| {
            loss.kind == LossKind::Messages
                && loss.ledger > source.last_trimmed()
                && !ledgers.contains_key(&loss.ledger)
        };
        source.lost = log.record.losses().iter().filter(is_elsewhere).copied().collect();
        for &at in absent.iter().take(RECORDED_LEDGERS_MAX) {
            let row = &log.chain[at];
            let end = if row.closed_ms.is_some() { row.entries } else { u64::MAX };
            let loss = recorded(LossKind::Messages, row.id, &(0..end), self.image.written_ms);
            source.lost.push(Loss { first_offset: log.first_index(at), next_offset: log.first_index(at + 1), ..loss });
        }
        source
    }

    fn rest_of(
        &mut self,
        topic: &TopicName,
        log: Log,
        ledgers: &mut BTreeMap<LedgerId, Ledger>,
        absent: &[usize],
        lacks: &mut Vec<String>,
    ) -> Rest {
        let now_ms = self.image.written_ms;
        let has_end = absent.last().is_none_or(|at| ledgers.keys().next_back() > Some(&log.chain[*at].id));
        let has_valid_positions = ledgers.iter().all(|(id, ledger)| *id == ledger.description.ledger);
        let mut source = self.source_of(&log, ledgers, absent);

        let state = self.image.state(&log.key, log.topic.created_ms).cloned();
        let offloaded = ledgers.last_key_value().map(|(id, last)| last.description.first.map_or(*id, |at| at.ledger));
        let newest = log.chain.last().map(|row| row.first_position().ledger).max(offloaded);
        let is_beyond_end = |known: &Position| {
            known.entry.count() > 0 && Some(known.ledger) > newest && *known > source.trimmed.max(source.freed)
        };
        let known = state.as_ref().map(|state| state.last).filter(is_beyond_end);
        if let Some(known) = known {
            lacks.push(format!("its newest messages, at least up to the ID {known}, are not in the store")); // I2
        }
        if let Some((series, next_index)) = log.successor {
            lacks.push(format!("a later region has continued it: restore its messages too with --source-id {series}"));
            source.next_index = source.next_index.max(next_index);
        }
        if known.is_some() || log.successor.is_some() {
            match ledgers.values_mut().next_back() {
                Some(last) => lose_end(&mut last.description, now_ms),
                None => lose_later_ledgers(&mut source, now_ms),
            }
        }
        if !has_valid_positions {
            source.trimmed = Position::EARLIEST;
            source.trimmed_address = None;
            source.freed = Position::EARLIEST;
        }

        let mut attached = Vec::new();
        source.sets.retain(|(name, set)| {
            let copies = set.ledgers.iter().map(|ledger| {
                let pieces = self.pieces.remove(&ledger.id).filter(|pieces| pieces.gaps(ledger.entries).is_empty())?;
                let description = LedgerDescription {
                    log: log.key.clone(),
                    ledger: ledger.id,
                    entries: ledger.entries,
                    topic: TopicDescription { name: topic.to_string(), ..TopicDescription::default() },
                    ..LedgerDescription::default()
                };
                Some((description, pieces))
            });
            let copies = copies.collect::<Option<Vec<_>>>().filter(|_| has_end && has_valid_positions);
            let is_restored = copies.is_some();
            if !is_restored {
                lacks.push(describe_lost_set(*name)); // I2
                source.lost.extend(loss_of_set(*name, set, now_ms));
            }
            attached.extend(copies.into_iter().flatten());
            is_restored
        });
        let is_current = state.as_ref().is_some_and(|state| state.version.1 >= log.record.epoch.0);
        Rest {
            has_stale_state: !is_current && log.chain.last().is_some_and(LedgerRecord::is_in_journal),
            is_on_disks: state.is_none() && !log.chain.iter().any(LedgerRecord::is_in_journal),
            log: source,
            attached,
            partitions: log.partitions,
            is_terminated: log.topic.terminated.is_some(),
            is_empty: ledgers.is_empty(),
            has_valid_positions,
            state,
            properties: log.topic.properties,
        }
    }
}

/// Whether the checkpoints know that the topic does not exist.
fn is_absent(image: &Image, topic: &TopicName, is_complete: bool) -> bool {
    let key = keys::topic_key(topic);
    if is_complete { image.get(&key).is_none() } else { image.has_deletion(&key) }
}

/// Whether a restore has written this ledger's object.
fn is_copy(ledger: &Ledger) -> bool {
    ledger.location().is_some_and(|location| location.upload.id().contains(CopyRequest::UPLOAD_LABEL))
}

fn recorded(kind: LossKind, ledger: LedgerId, entries: &Range<u64>, now_ms: u64) -> Loss {
    Loss { recorded_ms: Some(now_ms), ..Loss::new(kind, ledger, entries) }
}

/// Records that messages may have followed this ledger. The region then raises the topic's offsets.
fn lose_end(description: &mut LedgerDescription, now_ms: u64) {
    if description.loss_of(description.entries).is_none() {
        let entries = description.entries..u64::MAX;
        description.lost.push(recorded(LossKind::Messages, description.ledger, &entries, now_ms));
    }
}

/// Like [`lose_end`], for a log without ledgers.
fn lose_later_ledgers(log: &mut SourceLog, now_ms: u64) {
    let entries = log.trimmed.entry.count()..u64::MAX;
    log.lost.push(recorded(LossKind::Messages, log.last_trimmed(), &entries, now_ms));
    log.next_index = index_after_ledger(Some(log.next_index));
}

pub(super) fn loss_of_set(name: SetName, set: &AttachedSet, now_ms: u64) -> Option<Loss> {
    set.ledgers.first().map(|first| recorded(name.loss_kind(), first.id, &(0..u64::MAX), now_ms))
}

pub(super) fn describe_lost_set(name: SetName) -> String {
    match name {
        SetName::Compacted => "the values that only its compacted log had are missing".to_owned(),
        _ => "the cancellations and new times of its delayed messages are missing".to_owned(),
    }
}

/// Completes the description of a ledger from its pieces; `None` if they have none of its entries. `next_offset` is the first of
/// the next ledger.
fn fit_to_journal(
    description: &mut LedgerDescription,
    row: &LedgerRecord,
    pieces: Pieces,
    next_offset: Option<u64>,
    now_ms: u64,
    lacks: &mut Vec<String>,
) -> Option<Stored> {
    if row.closed_ms.is_none() {
        description.entries = pieces.open_end();
        description.bytes = pieces.bytes_before(description.entries);
    }
    let gaps = pieces.gaps(description.entries);
    if description.entries == 0 || gaps.first() == Some(&(0..description.entries)) {
        return None;
    }
    for gap in gaps {
        for range in unrecorded(&gap, description) {
            let next_offset = next_offset.filter(|_| range.end == description.entries);
            let loss = Loss { next_offset, ..recorded(LossKind::Messages, row.id, &range, now_ms) };
            let objects = pieces.describe_objects(&range);
            lacks.push(format!("{loss} are not in the store: restore {objects} from the bucket's versions")); // I2
            description.lost.push(loss);
        }
    }
    let last = description.entries.cast_signed() - 1;
    description.topic.aborted.retain(|(first, _)| *first <= last);
    description.topic.aborted.iter_mut().for_each(|run| run.1 = run.1.min(last));
    Some(Stored::Journal(pieces))
}

/// The parts of a gap whose loss is not recorded.
fn unrecorded(gap: &Range<u64>, description: &LedgerDescription) -> Vec<Range<u64>> {
    let mut ranges = Vec::new();
    let mut next = gap.start;
    while next < gap.end {
        if let Some(loss) = description.loss_of(next) {
            next = loss.entries().end;
            continue;
        }
        let later = description.lost.iter().map(|loss| loss.first_entry).filter(|first| *first > next);
        let end = later.fold(gap.end, u64::min);
        ranges.push(next..end);
        next = end;
    }
    ranges
}

impl Log {
    fn read(image: &Image, name: &TopicName, record: ManagedRecord) -> Option<Self> {
        let key = keys::managed_ledger_key(name);
        let chain = record.chain_with(&key, image.range(&managed::pages_prefix(&key)))?;
        let stored = image.get(&keys::topic_key(name));
        let topic = match stored {
            Some(stored) => serde_json::from_slice(stored).ok()?,
            None => TopicRecord { created_ms: image.created_ms_of_state(&key).unwrap_or(0), ..TopicRecord::default() },
        };
        let whole = name.partition().and_then(|_| image.get(&keys::partitioned_key(&name.partitioned())));
        let whole = whole.and_then(|stored| serde_json::from_slice::<PartitionedRecord>(stored).ok());
        let partitions = whole.map_or(0, |whole| whole.partitions);
        Some(Self { key, topic, has_topic_record: stored.is_some(), partitions, record, chain, successor: None })
    }

    /// The last ledger that it has had.
    fn newest(&self) -> LedgerId {
        self.chain.last().map_or_else(|| self.record.trimmed_address(), |ledger| ledger.id)
    }

    /// `None` unless the chain has the ledger of this position.
    fn address_of(&self, position: Position) -> Option<Position> {
        let row = self.chain.iter().rfind(|row| row.first_position() <= position)?;
        (row.first_position().ledger == position.ledger).then(|| row.address_of(position))
    }

    /// The offset of the first message in a row of the chain.
    fn first_index(&self, at: usize) -> Option<u64> {
        self.chain.get(at)?.start.map(LedgerStart::index)
    }

    /// An open ledger counts as closed when the checkpoints end.
    fn describe(&self, name: &TopicName, row: &LedgerRecord, image: &Image) -> LedgerDescription {
        let saved = image.state(&self.key, self.topic.created_ms).into_iter().flat_map(|state| &state.aborted);
        let start = row.first_position();
        let saved = saved.filter(|(ledger, ..)| *ledger == start.ledger).map(|(_, first, last)| (*first, *last));
        let restored = self.record.restored().into_iter().flat_map(|restored| &restored.aborted);
        let restored =
            restored.filter(|(ledger, _)| *ledger == start.ledger).flat_map(|(_, runs)| runs.iter().copied());
        // The runs are positions, and may reach into other parts of the ledger.
        let end = if row.closed_ms.is_some() { row.entries.cast_signed() - 1 } else { i64::MAX };
        let in_row = |(first, last): (i64, i64)| ((first - start.entry.0).max(0), (last - start.entry.0).min(end));
        let runs = saved.chain(restored).map(in_row).filter(|(first, last)| first <= last);
        let topic = TopicDescription {
            name: name.to_string(),
            created_ms: self.topic.created_ms,
            partitions: self.partitions,
            aborted: join_runs(runs.collect()),
            compacted: self.record.attached(SetName::Compacted).is_some(),
        };
        LedgerDescription { topic, ..self.record.describe(&self.key, row, row.closed_ms.unwrap_or(image.written_ms)) }
    }
}

/// Sorted, and without overlaps.
pub(super) fn join_runs(mut runs: Vec<(i64, i64)>) -> Vec<(i64, i64)> {
    runs.sort_unstable();
    runs.dedup_by(|run, earlier| {
        let is_joined = run.0 <= earlier.1 + 1;
        if is_joined {
            earlier.1 = earlier.1.max(run.1);
        }
        is_joined
    });
    runs
}

#[cfg(test)]
mod tests;
