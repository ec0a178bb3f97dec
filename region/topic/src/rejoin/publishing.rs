//! The primary's side: it judges late entries, and appends those that may be published. It handles one request at a time.
//!
//! **States**  Watching (the request's keys and producers) → Reading (its own log since then) → Subscribing → Appending → Storing.
//!
//! **Invariants**
//! - I1  an entry is appended only if the log shows it neither at its original position nor as a late entry.
//! - I2  no message is appended whose key has a later value, in the log or on its way there.
//! - I3  the subscriptions for which the entries were stored exist first, unless they were deleted after the failover.
//!
//! **Tests**  `region/broker/src/topic_tests/copies/rejoin.rs`.

use super::conflicts::Conflicts;
use super::set_aside::{YIELD_INTERVAL, read_from};
use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{Completion, Ticket};
use crate::log::tail::TailEntry;
use crate::replication::copy::late_frames::{Request, Response, TailSubscription};
use crate::replication::links::values;
use api::late::HoldReason;
use base::{EntryData, Mono, Position, RegionName};
use link::ReadFailed;
use link::copy::ends::has_same_writer;
use managed::Entry;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::stored::StoredHead;

/// Late entries that may be on their way to the disks.
const APPENDING_MAX: usize = 256;
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The region whose entries they are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sender {
    Local,
    /// With the attempt of its link.
    Region(RegionName, u64),
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// With the number of entries that are watched.
    Watching(usize),
    /// After this position.
    Reading(Position),
    Subscribing,
    Appending,
    /// Until the log has the messages before this index.
    Storing(u64),
}

#[derive(Debug)]
struct Running {
    sender: Sender,
    request: Request,
    conflicts: Conflicts,
    stage: Stage,
    /// The messages before this index were appended before the log was watched (I2).
    unwatched_end: u64,
    /// The earliest place of an entry that the log lacks.
    first_missing: Position,
    /// For the entries that are judged.
    holds: Vec<Option<HoldReason>>,
    /// The original positions of those that are appended. A set has an entry twice if two failovers have found it.
    appended: BTreeSet<Position>,
    reading: Option<Ticket>,
    paused_until: Option<Mono>,
}

#[derive(Debug, Default)]
pub(super) struct Publisher(Option<Box<Running>>);

impl Publisher {
    pub(super) fn is_idle(&self) -> bool {
        self.0.is_none()
    }

    /// A request that gets no response is repeated.
    pub(super) fn begin(&mut self, sender: Sender, request: Request, path: &mut DataPath) {
        if let Some(running) = &mut self.0 {
            let is_same_region = matches!((&running.sender, &sender), (Sender::Region(own, _), Sender::Region(other, _)) if own == other);
            if is_same_region && running.request.number == request.number {
                running.sender = sender;
            }
            return;
        }
        // A log that is no copy any more publishes its own tail.
        if !path.log.is_copy_primary() && (path.log.is_copy_standby() || sender != Sender::Local) {
            return;
        }
        let settings = path.log.settings();
        let has_keys = path.log.keeps_latest_values() || path.subs.by_id.values().any(|sub| settings.is_table(sub));
        let conflicts = Conflicts::new(has_keys, &path.log);
        path.log.watch_adds(true);
        self.0 = Some(Box::new(Running {
            sender,
            request,
            conflicts,
            stage: Stage::Watching(0),
            unwatched_end: path.publishing.queue.next_index,
            first_missing: Position::LATEST,
            holds: Vec::new(),
            appended: BTreeSet::new(),
            reading: None,
            paused_until: None,
        }));
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.0.as_ref()?.paused_until
    }

    pub(super) fn awaits(&self, ticket: Ticket) -> bool {
        self.0.as_ref().is_some_and(|running| running.reading == Some(ticket))
    }

    pub(super) fn complete(&mut self, done: Completion, log: &TopicLog, env: &mut TopicEnv<'_>) {
        if let Some(running) = &mut self.0 {
            running.reading = None;
            running.handle_read(values::completed(done, log), log, env);
        }
    }

    /// Returns the response once all that it has appended is durable.
    ///
    /// # Errors
    /// The reason why the caller must abort the topic.
    pub(super) fn advance(
        &mut self,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<(Sender, Response)>, String> {
        let Some(running) = &mut self.0 else { return Ok(None) };
        let is_done = running.advance(path, env)?;
        let Some(ended) = self.0.take_if(|_| is_done) else { return Ok(None) };
        path.log.watch_adds(false);
        if let Sender::Region(region, _) = &ended.sender {
            path.log.note_rejoining(region, env.now);
        }
        let response =
            Response { number: ended.request.number, holds: ended.holds, end: path.log.chain().last_stored() };
        Ok(Some((ended.sender, response)))
    }
}

impl Running {
    fn advance(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) -> Result<bool, String> {
        self.paused_until.take_if(|until| *until <= env.now.mono);
        loop {
            let mut cost = 0;
            if !matches!(self.stage, Stage::Watching(_)) {
                for data in path.log.take_watched_adds() {
                    self.conflicts.observe(Position::LATEST, &data, &mut cost); // I2
                }
            }
            if self.reading.is_some() || self.paused_until.is_some() {
                return Ok(false);
            }
            if env.out.work.is_spent() {
                self.paused_until = Some(env.now.mono + YIELD_INTERVAL);
                return Ok(false);
            }

            let log = &mut path.log;
            match self.stage {
                Stage::Watching(count) => self.watch(count, log, &mut cost),
                Stage::Reading(after) if self.conflicts.needs_more() && after < log.chain().last_confirmed() => {
                    match read_from(after.next(), log, env.now) {
                        Ok(result) => self.handle_read(result, log, env),
                        Err(ticket) => self.reading = Some(ticket),
                    }
                }
                Stage::Reading(_) if log.state().next_index < self.unwatched_end => return Ok(false),
                Stage::Reading(_) => self.stage = Stage::Subscribing,
                // Only the recovery says which transactions the log shows.
                Stage::Subscribing | Stage::Appending if log.awaits_commits() || !log.may_change(env.core) => {
                    return Ok(false);
                }
                Stage::Subscribing => {
                    self.create_subscriptions(path, env);
                    self.stage = Stage::Appending;
                }
                Stage::Appending if self.holds.is_empty() && !path.subs.creating.is_empty() => return Ok(false), // I3
                Stage::Appending if self.holds.len() == self.request.entries.len() => {
                    self.stage = Stage::Storing(path.publishing.queue.next_index);
                }
                Stage::Appending if log.ledger().appender().pending() >= APPENDING_MAX => return Ok(false),
                Stage::Appending if log.is_journal_full(env) => self.paused_until = Some(env.now.mono + RETRY_INTERVAL),
                Stage::Appending => {
                    let end = path.publishing.queue.next_index + self.request.entries[self.holds.len()].messages();
                    if !path.replication.links.admit_offsets(end, log, env) {
                        self.paused_until = Some(env.now.mono + RETRY_INTERVAL);
                        continue;
                    }
                    let hold = self.publish_next(path, &mut cost, env)?;
                    self.holds.push(hold);
                }
                // The standbys get only what has its fsync.
                Stage::Storing(end) => return Ok(end <= log.state().next_index),
            }
            env.out.work.add(1 + (cost >> 10) as u64);
        }
    }

    /// I3
    fn create_subscriptions(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, .. } = path;
        let tenure = self.request.entries.iter().map(|entry| u32::from(entry.origin.position.ledger.tenure().0)).max();
        for TailSubscription { name, after, properties } in std::mem::take(&mut self.request.subscriptions) {
            let is_deleted = log.state().tombstones.generation(name.as_str()) > tenure;
            if !is_deleted && !subs.has_subscription(&name) {
                subs.create_after(name, log.chain().clamp(after), properties, log, env);
            }
        }
    }

    fn watch(&mut self, count: usize, log: &TopicLog, cost: &mut usize) {
        let Some(entry) = self.request.entries.get(count) else {
            self.stage = Stage::Reading(self.first_missing);
            return;
        };
        if !is_shown_in_place(entry, log) {
            self.conflicts.watch(entry, cost);
            self.first_missing = self.first_missing.min(place_of(entry, log));
        }
        self.stage = Stage::Watching(count + 1);
    }

    fn handle_read(&mut self, result: Result<Vec<Entry>, ReadFailed>, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let Ok(entries) = result else {
            self.paused_until = Some(env.now.mono + RETRY_INTERVAL);
            return;
        };
        let mut cost = 0;
        for entry in entries.iter().filter(|entry| !entry.data.head.is_empty() && !log.is_aborted(entry.position)) {
            self.conflicts.observe(entry.position, &entry.data, &mut cost);
        }
        env.out.work.add((entries.len() + (cost >> 10)) as u64);
        self.stage = Stage::Reading(entries.last().map_or_else(|| log.chain().last_confirmed(), |last| last.position));
    }

    /// Returns the reason why the sender must keep the entry, if any.
    fn publish_next(
        &mut self,
        path: &mut DataPath,
        cost: &mut usize,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<HoldReason>, String> {
        let entry = &self.request.entries[self.holds.len()];
        let log = &mut path.log;
        let superseded = self.conflicts.superseded(entry, place_of(entry, log), cost);
        if log.state().late.contains(entry.origin.position) || self.appended.contains(&entry.origin.position) {
            // The other messages of a batch stay held when only some were published.
            return Ok(superseded.contains(&Some(true)).then_some(HoldReason::Superseded)); // I1
        }
        if is_shown_in_place(entry, log) {
            return Ok(None); // I1
        }
        if let Some(reason) = self.reason_to_hold(entry, path.publishing.producers.has_exclusive(), log, env) {
            return Ok(Some(reason));
        }

        // Compaction may have removed the tombstone of a key. Only an operator can accept that risk.
        let is_uncertain = !self.request.is_forced && log.chain().dropped_up_to() > place_of(entry, log);
        if is_uncertain && superseded.iter().any(Option::is_some) {
            return Ok(Some(HoldReason::Superseded));
        }
        let current: Vec<u32> =
            superseded.iter().zip(0..).filter(|(message, _)| **message != Some(true)).map(|(_, index)| index).collect();
        let is_whole = current.len() == superseded.len();
        let data = match &current[..] {
            _ if is_whole => Some(entry.data.clone()),
            [] => None,
            indexes => storage_index::keys::only_messages(entry.data.clone(), indexes, cost).ok(), // I2
        };
        if let Some(data) = data {
            let marked = mark(entry, data, cost, env);
            path.publishing.append_late(marked, entry.origin, log, env)?;
            self.appended.insert(entry.origin.position);
        }
        Ok((!is_whole).then_some(HoldReason::Superseded))
    }

    fn reason_to_hold(
        &self,
        entry: &TailEntry,
        has_exclusive_producer: bool,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) -> Option<HoldReason> {
        if log.terminated().is_some() {
            return Some(HoldReason::Terminated);
        }
        if self.request.is_forced {
            return None;
        }
        let copies = env.core.log_copies(log.name().namespace()).unwrap_or_default();
        let original = entry.origin.position;
        let is_unknown = self.conflicts.has_producer(entry) && log.chain().dropped_up_to() > place_of(entry, log);
        let reasons = [
            (copies.is_lossless_since(original.ledger.tenure()), HoldReason::Unconfirmed),
            (copies.holds_late_messages, HoldReason::Policy),
            (has_exclusive_producer, HoldReason::Exclusive),
            (is_unknown || self.conflicts.is_repeated(entry), HoldReason::Repeated),
            (!log.state().late.has_room(original, APPENDING_MAX), HoldReason::Untracked),
        ];
        entry.hold.or_else(|| reasons.into_iter().find(|(applies, _)| *applies).map(|(_, reason)| reason))
    }
}

/// The position after which the log's entries are newer than this one. Any may be newer than one of a replica from before the conversion.
fn place_of(entry: &TailEntry, log: &TopicLog) -> Position {
    if log.is_of_other_replica(entry.origin.position) { Position::EARLIEST } else { entry.origin.position }
}

/// Whether the log has the entry at its original position, as part of a message that consumers get, or has it from a replica.
fn is_shown_in_place(entry: &TailEntry, log: &TopicLog) -> bool {
    let position = entry.origin.position;
    // A primary has lacked a judged entry, so the ends of this log say nothing about it.
    if entry.is_in_txn || entry.is_judged {
        let is_complete = entry.is_in_txn || log.chain().contains(entry.message_end);
        return is_complete && log.chain().contains(position) && !log.is_aborted(position);
    }
    let has_end = |end: Position| has_same_writer(end, entry.message_end) && entry.message_end <= end;
    // A link between replicas has left out the entries that were kept from its region.
    let was_received = entry.hold != Some(HoldReason::Restricted) && log.had_received(position);
    was_received || (log.tenure_ends().into_iter().any(has_end) && !log.passes_over(entry.message_end))
}

/// With the mark of a late message, unless it has that or cannot get it.
fn mark(entry: &TailEntry, data: EntryData, cost: &mut usize, env: &TopicEnv<'_>) -> EntryData {
    if StoredHead::late_origin_of(&entry.data.head).is_some() {
        return data;
    }
    let origin = entry.origin.position.ledger.region();
    let name = env.core.region_names.get(&origin).map_or("unknown", RegionName::as_str);
    let bytes_max = env.core.options.message_bytes_max as usize;
    let marked = entry::late::mark_to_store(&data, name, cost);
    marked.filter(|marked| entry::late::fits(marked, &data, bytes_max)).unwrap_or(data)
}
