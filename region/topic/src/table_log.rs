//! Keeps a [`Table`] in a system topic's log, so that it is owned through a bundle and fenced like any topic.
//!
//! Each entry of the table is one local message. The cursor [`CURSOR`] stays before the last complete snapshot: a replay starts
//! there, and the log is trimmed up to there. Messages of other producers are skipped.
//!
//! **States**  [`TableLoad`] creates the cursor at the first use and replays the log; then [`TableWriter`] appends, and [`Pager`] reads pages.

mod pager;

pub(crate) use pager::Pager;

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::own_cursor::{CURSOR, find_cursor};
use crate::log::requests::{Completion, Requester};
use base::{Mono, Position};
use managed::{Entry, Read};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use table::{CorruptEntry, LogEntry, Table, Version};

const PRODUCER: &str = "meridian.table";
const READ_ENTRIES: u32 = 1_000;
const READ_BYTES: u64 = 1 << 20;
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// In simulations, so that snapshots are frequent.
const SIMULATED_SNAPSHOT_BYTES: u64 = 2_000;

/// The table's entry in an entry of the log, if that has one.
pub(crate) fn table_entry(entry: &Entry) -> Option<bytes::Bytes> {
    entry::internal::decode(PRODUCER, &entry.data.body)
}

/// Replays a table.
#[derive(Debug)]
pub(crate) struct TableLoad {
    table: Table,
    /// Everything up to here is replayed.
    replayed: Position,
    /// The table's entries among them, and their size.
    pub entries: u64,
    pub bytes: usize,
    requester: Requester,
    /// The time of the next step; `None` while a request is pending.
    due: Option<Mono>,
}

impl TableLoad {
    /// With a `paged_kind`, the rows of that kind may stay in the log.
    pub(crate) fn new(requester: Requester, paged_kind: Option<u8>, env: &TopicEnv<'_>) -> Self {
        let snapshot_bytes =
            env.core.options.sim_overrides.map_or(table::SNAPSHOT_BYTES_MIN, |_| SIMULATED_SNAPSHOT_BYTES);
        Self {
            table: paged_kind.map_or_else(|| Table::new(snapshot_bytes), |kind| Table::paged(snapshot_bytes, kind)),
            replayed: Position::EARLIEST,
            entries: 0,
            bytes: 0,
            requester,
            due: Some(env.now.mono),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Takes the next step if it is due. Returns the table once it is complete.
    pub(crate) fn advance(&mut self, log: &mut TopicLog, env: &TopicEnv<'_>) -> Result<Option<Table>, CorruptEntry> {
        if self.next_deadline().is_none_or(|due| due > env.now.mono) {
            return Ok(None);
        }
        // An exact copy gets the cursor from the primary.
        let start = find_cursor(log).map(|(_, start)| start);
        let Some(start) = start.or_else(|| log.is_copy_standby().then_some(Position::EARLIEST)) else {
            log.create_cursor(self.requester, env.now, CURSOR, Position::EARLIEST, BTreeMap::new());
            self.due = None;
            return Ok(None);
        };
        let from = log.chain().next(if self.replayed == Position::EARLIEST { start } else { self.replayed });
        match log.read(self.requester, env.now, from, READ_ENTRIES, READ_BYTES) {
            Read::Ready(entries) => self.replay(&entries)?,
            Read::Pending(_) => self.due = None,
            Read::Busy => self.due = Some(env.now.mono + RETRY_AFTER),
            Read::AtTail => return Ok(Some(std::mem::replace(&mut self.table, Table::new(0)))),
        }
        Ok(None)
    }

    pub(crate) fn complete(&mut self, done: Completion, now: Mono) -> Result<(), CorruptEntry> {
        self.due = Some(now);
        match done {
            Completion::Read { result: Ok(entries), .. } => self.replay(&entries)?,
            Completion::Cursor { result: Ok(()), .. } => (),
            _ => self.due = Some(now + RETRY_AFTER),
        }
        Ok(())
    }

    fn replay(&mut self, entries: &[Entry]) -> Result<(), CorruptEntry> {
        for entry in entries {
            self.replayed = entry.position;
            if let Some(payload) = table_entry(entry) {
                self.entries += 1;
                self.bytes += payload.len();
                self.table.replay_at(&payload, entry.position)?;
            }
        }
        Ok(())
    }
}

#[derive(Debug)]
struct InFlight {
    /// The message index after the entry.
    end_index: u64,
    version: Version,
    /// Set if it is durable and waits for the standbys: a position at or after it, and since when.
    awaited: Option<(Position, Mono)>,
    /// It completes a snapshot that started after this position.
    frees: Option<Position>,
}

impl InFlight {
    fn confirm(self, table: &mut Table, log: &mut TopicLog, env: &TopicEnv<'_>) {
        table.confirm(self.version);
        if let Some(position) = self.frees.filter(|position| log.chain().contains(*position))
            && let Some((cursor, _)) = find_cursor(log)
        {
            // If this fails, the next snapshot moves the cursor.
            log.ack_up_to(env.now, cursor, position);
        }
    }
}

/// Appends a table's entries, and confirms them.
#[derive(Debug, Default)]
pub(crate) struct TableWriter {
    in_flight: VecDeque<InFlight>,
    /// A position before the start of the newest snapshot.
    before_snapshot: Option<Position>,
    /// The log has refused an entry, so no later one may be written.
    has_failed: bool,
}

impl TableWriter {
    /// Lets the replayed entries wait like new ones. The previous owner may have stored them without reaching the standbys.
    pub(crate) fn confirm_replay_again(&mut self, table: &mut Table, log: &TopicLog) {
        table.await_confirmation_of_replay();
        let end_index = log.state().next_index;
        self.in_flight.push_back(InFlight { end_index, version: Version::default(), awaited: None, frees: None });
    }

    /// Tells the table the position of the entry that the log has just stored.
    pub(crate) fn handle_persisted(&self, position: Position, table: &mut Table, log: &TopicLog) {
        let end_index = log.state().next_index;
        if let Ok(index) = self.in_flight.binary_search_by_key(&end_index, |entry| entry.end_index) {
            table.locate(self.in_flight[index].version, position);
        }
    }

    /// Confirms the entries that have become durable.
    pub(crate) fn confirm(&mut self, table: &mut Table, log: &mut TopicLog, env: &TopicEnv<'_>) {
        while let Some(done) = self.in_flight.pop_front_if(|first| first.end_index <= log.state().next_index) {
            done.confirm(table, log, env);
        }
    }

    /// Like [`Self::confirm`], but entries also wait for the standbys as receipts do. Returns when to call it again at the latest.
    pub(crate) fn confirm_replicated(
        &mut self,
        table: &mut Table,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) -> Option<Mono> {
        let log = &mut path.log;
        let queue = &mut path.publishing.queue;
        let first_new = self.in_flight.partition_point(|entry| entry.awaited.is_some());
        for entry in self.in_flight.range_mut(first_new..).take_while(|entry| entry.end_index <= log.state().next_index)
        {
            entry.awaited = Some((log.last_position(), env.now.mono));
            queue.record_stable(log.last_position(), env.now.mono);
        }
        loop {
            let awaited @ (position, _) = self.in_flight.front()?.awaited?;
            if !queue.may_confirm(position, log, env) {
                return queue.report_blocked_commit(awaited, log, env);
            }
            self.in_flight.pop_front()?.confirm(table, log, env);
        }
    }

    /// Whether an entry is on its way to the log.
    pub(crate) fn is_writing(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Appends the new entries. During a switchover they wait, as if the owner had crashed.
    pub(crate) fn append(&mut self, table: &mut Table, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let DataPath { log, publishing, .. } = path;
        if !log.may_change(env.core) {
            return;
        }
        while !self.has_failed
            && let Some(LogEntry { version, bytes, starts_snapshot, ends_snapshot }) = table.take_entry()
        {
            if starts_snapshot {
                self.before_snapshot = Some(log.chain().last_confirmed());
            }
            match publishing.append_internal(entry::internal::encode(PRODUCER, env.now.wall_ms, &bytes), log, env) {
                Ok(end_index) => {
                    let frees = self.before_snapshot.filter(|_| ends_snapshot);
                    self.in_flight.push_back(InFlight { end_index, version, awaited: None, frees });
                }
                // The log has stopped, which ends the topic.
                Err(_) => self.has_failed = true,
            }
        }
    }
}
