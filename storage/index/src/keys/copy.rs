//! Copies the winners from the old compacted log and the topic's log into a new compacted log, and commits it.
//!
//! It reads only from the position of the next winner on, so stretches of superseded messages are skipped.
//!
//! **States**  Feeding → Reading → Working (in the pool), repeated → Closing → Committing.

use crate::compacted::{Block, LiveEntry, Summary, Writer, pack};
use crate::keys::hashing::JOB_COST_MAX;
use crate::keys::host::{Error, Io, Task, Ticket};
use crate::keys::index::Winners;
use crate::keys::ledgers::Feeder;
use crate::keys::message::retain;
use crate::keys::plan::RunPlan;
use crate::runs::{Merge, Next};
use base::{LedgerId, Position};
use bytes::Bytes;
use managed::AttachmentRequest;
use std::collections::VecDeque;

const TASK: Task = Task::Compaction;
/// Live entries are packed once they reach this size, so that few blocks are short.
const PACK_BYTES: usize = 512 << 10;
/// The cost of taking one location from the merge, in the units of [`JOB_COST_MAX`].
const LOCATION_COST: usize = 32;

/// What the last job stopped for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    /// Another job, after more locations were read if necessary.
    Locations,
    Entries(Position),
    Nothing,
}

/// The state that moves to the pool and back.
#[derive(Debug)]
struct Work {
    /// `None` copies every entry up to the horizon.
    locations: Option<Merge<3>>,
    horizon: Position,
    plan: RunPlan,
    /// The next entry to copy, and its live batch indexes so far.
    next: Option<(Position, Vec<u32>)>,
    entries: VecDeque<LiveEntry>,
    /// No entry up to here is still to be read.
    read_up_to: Position,
    live: Vec<LiveEntry>,
    live_bytes: usize,
    blocks: Vec<Block>,
    decompressed_bytes: usize,
    need: Need,
}

impl Work {
    fn run(mut self: Box<Self>) -> Box<Self> {
        self.need = self.copy();
        if self.live_bytes >= PACK_BYTES || self.need == Need::Nothing {
            self.blocks = pack(&std::mem::take(&mut self.live));
            self.live_bytes = 0;
        }
        self
    }

    fn copy(&mut self) -> Need {
        let mut cost = 0;
        while cost + self.decompressed_bytes < JOB_COST_MAX {
            let Some(locations) = &mut self.locations else { return self.copy_all() };
            match locations.peek() {
                Next::Starved { .. } => break,
                Next::End if self.next.is_none() => return Need::Nothing,
                Next::Row((_, [ledger, entry, index])) => {
                    let position = Position::new(LedgerId(ledger), entry.cast_signed());
                    let (next, indexes) = self.next.get_or_insert((position, Vec::new()));
                    if *next == position {
                        indexes.extend((index as u32).checked_sub(1));
                        locations.pop();
                        cost += LOCATION_COST;
                        continue;
                    }
                }
                Next::End => (),
            }
            match self.next.take() {
                Some((position, indexes)) if position <= self.read_up_to => self.copy_entry(position, indexes),
                Some((position, indexes)) => {
                    self.next = Some((position, indexes));
                    return Need::Entries(position);
                }
                None => (),
            }
        }
        Need::Locations
    }

    fn copy_all(&mut self) -> Need {
        while let Some(entry) = self.entries.pop_front() {
            self.push(entry);
            if self.decompressed_bytes >= JOB_COST_MAX {
                return Need::Locations;
            }
        }
        if self.read_up_to < self.horizon { Need::Entries(self.read_up_to.next()) } else { Need::Nothing }
    }

    /// An entry is missing if it was trimmed before the topic's first compaction.
    fn copy_entry(&mut self, position: Position, mut indexes: Vec<u32>) {
        while self.entries.pop_front_if(|entry| entry.position < position).is_some() {}
        let Some(entry) = self.entries.pop_front_if(|entry| entry.position == position) else { return };
        if let Some(live) = entry.live.as_ref().filter(|_| !indexes.is_empty()) {
            // After its lifetime is raised, the index can name a tombstone that an earlier run has removed.
            indexes.retain(|index| live.is_unacked(*index));
            if indexes.is_empty() {
                return;
            }
        }
        let entry = retain(entry, &indexes, &mut self.decompressed_bytes);
        self.push(entry);
    }

    fn push(&mut self, mut entry: LiveEntry) {
        if !self.plan.retains(&entry, &mut self.decompressed_bytes) {
            return;
        }
        // The entry may wait for many more reads, and must not keep the buffer of this one alive.
        entry.data.head = Bytes::copy_from_slice(&entry.data.head);
        entry.data.body = Bytes::copy_from_slice(&entry.data.body);
        self.live_bytes += entry.data.len();
        self.live.push(entry);
    }
}

/// The copy phase of a compaction run.
#[derive(Debug)]
pub(crate) struct Copying {
    horizon: Position,
    /// `None` while it is in the pool, and at the end.
    work: Option<Box<Work>>,
    job: Option<Ticket>,
    feeder: Feeder,
    /// The read in flight, and the end of the log that it reads.
    read: Option<(Ticket, Position)>,
    writer: Writer,
    /// The contexts of the writer's requests, oldest first.
    writes: VecDeque<u64>,
    commit: Option<u64>,
}

impl Copying {
    pub(crate) fn of_winners(
        Winners { horizon, locations, feeder, tombstone_ms, .. }: Winners,
        mut plan: RunPlan,
    ) -> Self {
        plan.kafka.iter_mut().for_each(|state| state.tombstone_ms = tombstone_ms);
        Self::new(horizon, Some(locations), feeder, plan)
    }

    /// Copies what retention keeps of the compacted log.
    pub(crate) fn of_compacted_log(summary: Option<Summary>, mut plan: RunPlan) -> Self {
        if let Some((new, old)) = plan.kafka.as_mut().zip(summary.and_then(|summary| summary.kafka)) {
            new.tombstone_ms = old.tombstone_ms;
        }
        Self::new(summary.map_or(Position::EARLIEST, |summary| summary.horizon), None, Feeder::new(Vec::new()), plan)
    }

    fn new(horizon: Position, locations: Option<Merge<3>>, feeder: Feeder, plan: RunPlan) -> Self {
        let work = Work {
            locations,
            horizon,
            plan,
            next: None,
            entries: VecDeque::new(),
            read_up_to: Position::EARLIEST,
            live: Vec::new(),
            live_bytes: 0,
            blocks: Vec::new(),
            decompressed_bytes: 0,
            need: Need::Locations,
        };
        let work = Some(Box::new(work));
        let writer = Writer::new();
        Self { horizon, work, job: None, feeder, read: None, writer, writes: VecDeque::new(), commit: None }
    }

    /// True once the new compacted log is committed.
    pub(crate) fn poll(&mut self, io: &mut Io<'_>) -> Result<bool, Error> {
        while let Some(&ctx) = self.writes.front()
            && let Some(response) = io.take_response(ctx)
        {
            self.writes.pop_front();
            self.writer.handle(ctx, response, &mut submitter(&mut self.writes, io))?;
        }
        if let Some(mut work) = self.job.and_then(|job| io.take_output::<Box<Work>>(job)) {
            self.job = None;
            io.charge(std::mem::take(&mut work.decompressed_bytes));
            self.writer.push(std::mem::take(&mut work.blocks), &mut submitter(&mut self.writes, io));
            if work.need == Need::Nothing {
                self.writer.set_kafka_state(work.plan.kafka);
                self.writer.finish(self.horizon, &mut submitter(&mut self.writes, io));
            } else {
                self.work = Some(work);
            }
        }
        if self.poll_input(io)?
            && let Some(work) = self.work.take()
        {
            self.job = Some(io.spawn(TASK, move || work.run()));
        }
        if let Some(commit) = self.commit {
            return Ok(io.take_response(commit).transpose()?.is_some());
        }
        self.commit = self.writer.commit().map(|set| io.submit(TASK, AttachmentRequest::Commit { sets: vec![set] }));
        Ok(false)
    }

    /// True if the next job can start.
    fn poll_input(&mut self, io: &mut Io<'_>) -> Result<bool, Error> {
        let Some(work) = &mut self.work else { return Ok(false) };
        if !self.writer.has_room() || io.is_throttled() {
            return Ok(false);
        }
        if let Need::Entries(from) = work.need {
            if self.read.is_none() {
                let end = io.horizon().filter(|old| from <= *old).unwrap_or(self.horizon);
                self.read = io.scan(TASK, from).map(|ticket| (ticket, end));
            }
            let Some((ticket, end)) = self.read else { return Ok(false) };
            let Some(entries) = io.take_entries(ticket)? else { return Ok(false) };
            io.charge(entries.iter().map(|entry| entry.data.len()).sum());
            work.read_up_to = entries.last().map_or(end, |entry| entry.position);
            work.entries = entries.into();
            work.need = Need::Locations;
            self.read = None;
        }
        work.locations.as_mut().map_or(Ok(true), |locations| self.feeder.poll(locations, TASK, io))
    }
}

fn submitter<'a>(writes: &'a mut VecDeque<u64>, io: &'a mut Io<'_>) -> impl FnMut(AttachmentRequest) -> u64 {
    move |request| {
        let ctx = io.submit(TASK, request);
        writes.push_back(ctx);
        ctx
    }
}
