//! Finds the exact entry and record of an offset, so that a backup can carry it to a log with other offsets.
//!
//! The compacted log has no index of offsets. Its search alternates between the lowest block that is left and a bisection of
//! positions, so it takes at most about 200 reads.
//!
//! **Tests**  `chaos/live/python/kafka/group_backup.py`.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::log::TopicLog;
use crate::log::requests::{Completion, Requester, Ticket};
use api::admin_command::{AdminReply, FailureKind};
use api::group_admin::{KafkaReply, RecordPosition};
use api::io::AdminId;
use base::lazy_box::LazyBox;
use base::{LedgerId, Position};
use managed::{Entry, IndexSearch, IndexStep, Read};
use std::collections::BTreeMap;
use storage_index::compacted::{CompactedRead, LiveEntry};
use wire::stored::StoredHead;

const PENDING_MAX: usize = 64;
const READ_BYTES: u64 = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Locator {
    pending: LazyBox<BTreeMap<Ticket, Search>>,
}

#[derive(Debug)]
struct Search {
    id: AdminId,
    offset: u64,
    index: IndexSearch,
    /// Every entry before this position precedes the offset.
    low: Position,
    /// No entry of the compacted log from here on does.
    high: Position,
    /// What is being read: a position between them, or the entry that the log itself has for the offset.
    probe: Option<Position>,
}

enum Step {
    Read { from: Position, entries: u32 },
    Entries(Vec<Entry>),
    ReadCompacted,
    Live(Vec<LiveEntry>),
    Wait(Ticket),
    Done(RecordPosition),
    Failed(String),
}

fn before(entry: Position) -> Step {
    Step::Done(RecordPosition { entry, skip: 0, skip_live: 0, accepted_ms: None })
}

fn accepted_ms(head: &[u8]) -> Option<u64> {
    StoredHead::decode(head).ok().map(|head| head.broker_timestamp_ms)
}

impl Locator {
    pub(crate) fn start(&mut self, id: AdminId, offset: u64, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let high = log.state().observed().max(log.chain().dropped_up_to()).next();
        let step = if offset >= log.state().next_index {
            before(high)
        } else if self.pending.len() >= PENDING_MAX {
            Step::Failed(format!("{PENDING_MAX} searches are under way"))
        } else {
            Step::Entries(Vec::new())
        };
        let search = Search { id, offset, index: IndexSearch::new(offset), low: Position::EARLIEST, high, probe: None };
        self.run(search, step, log, env);
    }

    pub(crate) fn complete(&mut self, done: Completion, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(search) = self.pending.or_default().remove(&done.ticket()) else { return };
        let step = match done {
            Completion::Read { result: Ok(entries), .. } if !entries.is_empty() => Step::Entries(entries),
            Completion::Compacted { result: Ok(entries), .. } => Step::Live(entries),
            _ => Step::Failed("a read has failed".to_owned()),
        };
        self.run(search, step, log, env);
    }

    pub(crate) fn end(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for search in std::mem::take(&mut self.pending).values() {
            fail(env.out, search.id, FailureKind::Unavailable, reason);
        }
    }

    fn run(&mut self, mut search: Search, mut step: Step, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        loop {
            step = match step {
                Step::Read { from, entries } => {
                    match log.read_sparse(Requester::Locator, env.now, from, entries, READ_BYTES) {
                        Read::Ready(entries) if !entries.is_empty() => Step::Entries(entries),
                        Read::Pending(read) => Step::Wait(Ticket::Read(read)),
                        Read::Ready(_) | Read::AtTail | Read::Busy => Step::Failed("the log is busy".to_owned()),
                    }
                }
                Step::Entries(entries) => search.in_log(&entries, log),
                Step::ReadCompacted => {
                    match log.read_compacted(Requester::Locator, env.now, search.probe.unwrap_or(search.low)) {
                        (_, CompactedRead::Ready(entries)) => Step::Live(entries),
                        (_, CompactedRead::End) => Step::Live(Vec::new()),
                        (ticket, CompactedRead::Pending) => Step::Wait(Ticket::Context(ticket)),
                    }
                }
                Step::Live(entries) => search.in_compacted(&entries),
                Step::Wait(awaited) => {
                    self.pending.or_default().insert(awaited, search);
                    return;
                }
                Step::Done(found) => return reply(env.out, search.id, AdminReply::Kafka(KafkaReply::Located(found))),
                Step::Failed(reason) => {
                    let text = format!(
                        "offset {} of topic {} cannot be found now; try again: {reason}",
                        search.offset,
                        log.name()
                    );
                    return fail(env.out, search.id, FailureKind::Unavailable, text);
                }
            };
        }
    }
}

impl Search {
    /// How many of an entry's records precede the offset; `None` if all do.
    fn skip(&self, head: &[u8]) -> Option<u32> {
        let head = StoredHead::decode(head).ok().filter(|head| head.index >= self.offset)?;
        self.offset.saturating_sub(head.first_index()).try_into().ok()
    }

    fn in_log(&mut self, entries: &[Entry], log: &TopicLog) -> Step {
        if let Some(found) = self.probe {
            let own = entries.first().filter(|entry| entry.position == found);
            let skip = own.and_then(|entry| self.skip(&entry.data.head)).unwrap_or(0);
            let accepted_ms = own.and_then(|entry| accepted_ms(&entry.data.head));
            return Step::Done(RecordPosition { entry: found, skip, skip_live: 0, accepted_ms });
        }
        let chain = log.chain();
        match self.index.step(chain, log.ledger().store().record(), entries) {
            IndexStep::Read { from, entries } => Step::Read { from, entries },
            IndexStep::Found(from) => Step::Read { from: *self.probe.insert(from), entries: 1 },
            IndexStep::Absent => {
                self.low = self.index.last_before(chain).map_or(Position::EARLIEST, Position::next);
                if log.compacted().horizon().is_some() { Step::ReadCompacted } else { before(self.low) }
            }
        }
    }

    fn in_compacted(&mut self, entries: &[LiveEntry]) -> Step {
        let (passed, rest) = entries.split_at(entries.partition_point(|entry| self.skip(&entry.data.head).is_none()));
        match (self.probe.take(), passed.last(), rest.first()) {
            (Some(probe), None, _) => self.high = probe,
            (_, _, Some(LiveEntry { position, data, live })) => {
                let skip = self.skip(&data.head).unwrap_or(0);
                let skip_live =
                    live.as_ref().map_or(skip, |live| (0..skip).map(|index| u32::from(live.is_unacked(index))).sum());
                let accepted_ms = accepted_ms(&data.head);
                return Step::Done(RecordPosition { entry: *position, skip, skip_live, accepted_ms });
            }
            (None, None, None) => return before(self.low),
            (probe, Some(last), None) => {
                self.low = last.position.next();
                self.probe = midpoint(self.low, self.high).filter(|middle| probe.is_none() && *middle > self.low);
            }
        }
        Step::ReadCompacted
    }
}

fn midpoint(low: Position, high: Position) -> Option<Position> {
    let number = |at: Position| Some(u128::from(at.ledger.0) << 32 | u128::from(u32::try_from(at.entry.0).ok()?));
    let middle = number(low)?.midpoint(number(high)?);
    Some(Position::new(LedgerId((middle >> 32).try_into().ok()?), (middle & u128::from(u32::MAX)).try_into().ok()?))
}
