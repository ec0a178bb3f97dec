//! The delayed entries that a Shared or Key_Shared dispatcher has passed and that are due now.
//!
//! The dispatcher's log reader skips the entries that the topic's index holds. [`DueQueue`] follows the index's releases, and reads
//! the released entries that lie behind the reader, several at once because they are scattered over the log. The reader itself
//! finds the others, so a delayed entry never overtakes an earlier entry without a delay. A subscription that has missed releases
//! searches its unacknowledged positions instead, which needs no read.
//!
//! **Invariants**
//! - I1  an entry that the reader skipped is held, or is in the queue, in a release not yet taken, or in the range to search.
//! - I2  entries leave the queue in the order in which they entered it.
//! - I3  the queue buffers about [`READ_BYTES_MAX`] at most, judged by the sizes of recent entries.
//!
//! **Tests**  `tests_delayed.rs`, `tests_model.rs`.

use super::deliver::{DispatchCtx, skip_acked};
use super::pace::{READ_BYTES_MAX, READ_ENTRIES_MAX};
use crate::env::{Env, mark_delete};
use base::Position;
use managed::{Entry, Read, ReadId};
use std::collections::VecDeque;
use std::ops::Range;
use storage_index::delay::Released;
use txn::participant::Remaining;

/// Entries at most this far apart are fetched by one read.
const GROUP_GAP_MAX: i64 = 4;
/// A read of fewer entries fetches nothing around them.
const DENSE_ENTRIES_MIN: u32 = 32;
/// Reads in flight.
const READS_MAX: usize = 32;

#[derive(Debug)]
enum Fetch {
    Unread,
    Reading(ReadId),
    Read(Entry),
}

/// The due entries of one dispatcher.
#[derive(Debug)]
pub(crate) struct DueQueue {
    next_release: u64,
    search: Option<Range<Position>>,
    queue: VecDeque<(Position, Fetch)>,
    reads: Vec<ReadId>,
    /// The size of the largest recent entry; it decays.
    entry_bytes: u64,
    /// Whether delayed delivery was enabled at the last call.
    was_enabled: bool,
}

/// Whether one read should fetch both entries.
pub(super) fn is_near(first: Position, second: Position) -> bool {
    first.ledger == second.ledger && (1..=GROUP_GAP_MAX).contains(&(second.entry.0 - first.entry.0))
}

/// Whether the dispatcher passes this entry without looking at it.
pub(super) fn is_held(position: Position, cx: &DispatchCtx<'_>, env: &Env<'_>) -> bool {
    cx.options.delayed_delivery && env.delays.as_used().is_some_and(|index| index.held().contains(position))
}

/// Acknowledges an entry that is cancelled, or holds one that is not due; false if it is to be sent.
pub(super) fn withhold(
    position: Position,
    deliver_at_ms: Option<i64>,
    cx: &mut DispatchCtx<'_>,
    env: &mut Env<'_>,
) -> bool {
    if env.delays.is_cancelled(position) {
        cx.ops.drop_entry(position);
        cx.filter.record_dropped(0);
        return true;
    }
    let due_ms = env.delays.due_ms(position, deliver_at_ms);
    let is_early = cx.options.delayed_delivery && due_ms > env.now.wall_ms;
    if is_early {
        env.delays.or_default().hold(position, due_ms, env.now.wall_ms);
    }
    is_early
}

/// The first position at or after `from` that is neither acknowledged nor held, as far as the budget `left` and the stable
/// position allow.
pub(super) fn skip_held(mut from: Position, cx: &DispatchCtx<'_>, env: &Env<'_>, left: &mut u32) -> Position {
    while *left > 0 {
        let first = env.ledger.chain().next(from.previous()).max(from);
        from = skip_acked(first, cx.cursor, env);
        if cx.options.delayed_delivery {
            from = env.delays.held().next_absent(from).min(first_unstable(env).max(from));
        }
        if from == first {
            break;
        }
        *left -= 1;
    }
    from
}

/// The number of entries from `from` to the next held one, if so many are held there that reading ahead would be wasted.
pub(super) fn sparse_run(from: Position, cx: &DispatchCtx<'_>, env: &Env<'_>) -> Option<u32> {
    let held = env.delays.as_used().filter(|_| cx.options.delayed_delivery)?.held();
    let run = held
        .next_member(from)
        .filter(|next| next.ledger == from.ledger && *next > from && *next <= first_unstable(env))?;
    let entries = run.entry.0 - from.entry.0;
    let skipped = held.next_absent(run).entry.0 - run.entry.0;
    let is_sparse = entries < i64::from(DENSE_ENTRIES_MIN) && skipped >= i64::from(READ_ENTRIES_MAX);
    u32::try_from(entries).ok().filter(|_| is_sparse)
}

fn first_unstable(env: &Env<'_>) -> Position {
    env.txns.as_used().and_then(|txns| txns.first_unstable()).unwrap_or(Position::LATEST)
}

/// Reads stable entries without reading ahead.
pub(super) fn read_sparse(from: Position, entries: u32, cx: &DispatchCtx<'_>, env: &mut Env<'_>) -> Read {
    let read = env.ledger.read_sparse(env.now, from, entries, READ_BYTES_MAX, env.ledger_fx);
    if let Read::Pending(id) = &read {
        env.requests.expect_read(*id, cx.id);
    }
    read
}

impl DueQueue {
    /// For a reader that starts at the mark-delete, and so has skipped nothing.
    pub(super) fn new(cx: &DispatchCtx<'_>, env: &Env<'_>) -> Self {
        Self {
            next_release: env.delays.releases(),
            search: None,
            queue: VecDeque::new(),
            reads: Vec::new(),
            entry_bytes: READ_BYTES_MAX / 16,
            was_enabled: cx.options.delayed_delivery,
        }
    }

    /// Whether it has handed out everything that was released.
    pub(super) fn is_caught_up(&self, env: &Env<'_>) -> bool {
        self.queue.is_empty() && self.search.is_none() && self.next_release == env.delays.releases()
    }

    /// Queues due entries before `read_from`, for about `permits` messages. `is_taken`: the dispatcher has the entry already.
    pub(super) fn fill(
        &mut self,
        read_from: Position,
        permits: i64,
        is_taken: impl Fn(Position) -> bool,
        cx: &DispatchCtx<'_>,
        env: &Env<'_>,
        left: &mut u32,
    ) {
        let is_enabled = cx.options.delayed_delivery;
        if std::mem::replace(&mut self.was_enabled, is_enabled) && !is_enabled {
            self.start_search(read_from, cx, env);
        }
        let room = (READ_BYTES_MAX / self.entry_bytes.max(1)).min(permits.unsigned_abs()); // I3
        while (self.queue.len() as u64) < room.clamp(1, READ_ENTRIES_MAX.into()) && *left > 0 {
            let position = match (self.search.take(), env.delays.released(self.next_release)) {
                (Some(range), _) => {
                    let found = skip_held(range.start, cx, env, left);
                    let is_candidate = *left > 0 && found < range.end;
                    let next = if is_candidate { found.next() } else { found };
                    self.search = (next < range.end).then_some(next..range.end);
                    if !is_candidate {
                        continue;
                    }
                    found
                }
                (None, Released::Entry(position)) => {
                    self.next_release += 1;
                    position
                }
                (None, Released::Gap) => {
                    self.start_search(read_from, cx, env);
                    continue;
                }
                (None, Released::NotYet) => return,
            };
            *left -= 1;
            // An entry that a transaction has acknowledged must be offered, so that an abort redelivers it.
            let is_in_txn =
                || env.txns.as_used().is_some_and(|txns| txns.acks().remaining(cx.cursor, position) != Remaining::All);
            if position < read_from && !is_taken(position) && (!cx.is_acked(env, position) || is_in_txn()) {
                self.queue.push_back((position, Fetch::Unread));
            }
        }
    }

    /// The search covers all releases so far (I1).
    fn start_search(&mut self, read_from: Position, cx: &DispatchCtx<'_>, env: &Env<'_>) {
        self.next_release = env.delays.releases();
        self.search = Some(mark_delete(env, cx.cursor).next()..read_from);
    }

    /// Forgets the queue, and searches all positions before `read_from` again, in the order of the log.
    pub(super) fn start_over(&mut self, read_from: Position, cx: &DispatchCtx<'_>, env: &Env<'_>) {
        self.queue.clear();
        self.start_search(read_from, cx, env);
    }

    /// Removes the entries up to `last`, which only [`Self::start_over`] finds again; false if there were none.
    pub(super) fn remove_up_to(&mut self, last: Position) -> bool {
        let before = self.queue.len();
        self.queue.retain(|(position, _)| *position > last);
        self.queue.len() < before
    }

    /// The reads in flight, each with the positions that wait for it.
    pub(super) fn reads(&self) -> impl Iterator<Item = (ReadId, Position)> + '_ {
        let read_of = |fetch: &Fetch| if let Fetch::Reading(read) = fetch { Some(*read) } else { None };
        self.queue.iter().filter_map(move |(position, fetch)| Some((read_of(fetch)?, *position)))
    }

    /// Stops waiting for the reads of the entries up to `last`.
    pub(super) fn abandon_reads(&mut self, last: Position) {
        let reads: Vec<_> = self.reads().filter(|(_, position)| *position <= last).collect();
        reads.into_iter().for_each(|(read, _)| self.handle_read(read, None));
    }

    /// Reads the queued entries that follow `after`; false if the log is too busy.
    pub(super) fn read(&mut self, after: Option<Position>, cx: &DispatchCtx<'_>, env: &mut Env<'_>) -> bool {
        let mut start = 0;
        while self.reads.len() < READS_MAX {
            let is_unread =
                |(position, fetch): &(Position, Fetch)| matches!(fetch, Fetch::Unread) && Some(*position) > after;
            let Some(skipped) = self.queue.range(start..).position(is_unread) else { break };
            start += skipped;
            // One read fetches the following entries too, as long as they are close together.
            let pairs = self.queue.range(start..).zip(self.queue.range(start + 1..));
            let end = start + 1 + pairs.take_while(|(one, next)| is_unread(next) && is_near(one.0, next.0)).count();
            let first = self.queue[start].0;
            let last = self.queue[end - 1].0;
            let span = u32::try_from(last.entry.0 - first.entry.0 + 1).unwrap_or(u32::MAX).min(READ_ENTRIES_MAX);
            let read = match span < DENSE_ENTRIES_MIN {
                true => read_sparse(first, span, cx, env),
                false => env.read(cx.id, first, span, READ_BYTES_MAX),
            };
            match read {
                Read::Ready(entries) => self.store(start..end, &entries),
                Read::AtTail => self.store(start..end, &[]),
                Read::Pending(id) => {
                    self.queue.range_mut(start..end).for_each(|(_, fetch)| *fetch = Fetch::Reading(id));
                    self.reads.push(id);
                }
                Read::Busy => return false,
            }
        }
        true
    }

    pub(super) fn awaits(&self, read: ReadId) -> bool {
        self.reads.contains(&read)
    }

    /// Handles the outcome of a read that it awaits; `None` if it failed.
    pub(super) fn handle_read(&mut self, read: ReadId, entries: Option<&[Entry]>) {
        self.reads.retain(|id| *id != read);
        let is_its = |(_, fetch): &(Position, Fetch)| matches!(fetch, Fetch::Reading(id) if *id == read);
        let (Some(first), Some(last)) = (self.queue.iter().position(is_its), self.queue.iter().rposition(is_its))
        else {
            return;
        };
        self.queue.range_mut(first..=last).for_each(|(_, fetch)| *fetch = Fetch::Unread);
        entries.into_iter().for_each(|entries| self.store(first..last + 1, entries));
    }

    /// Keeps the entries read for a part of the queue. Positions that the read skipped are no longer in the log.
    fn store(&mut self, part: Range<usize>, entries: &[Entry]) {
        for index in part.rev() {
            match entries.binary_search_by_key(&self.queue[index].0, |entry| entry.position) {
                Ok(found) => {
                    self.entry_bytes = (self.entry_bytes / 8 * 7).max(entries[found].data.len() as u64);
                    self.queue[index].1 = Fetch::Read(entries[found].clone());
                }
                // The read ended before this position, so it stays unread.
                Err(after) if after == entries.len() && !entries.is_empty() => (),
                Err(_) => drop(self.queue.remove(index)),
            }
        }
    }

    /// The first entry, once it is read (I2).
    pub(super) fn pop(&mut self) -> Option<Entry> {
        match self.queue.pop_front()? {
            (_, Fetch::Read(entry)) => Some(entry),
            waiting => {
                self.queue.push_front(waiting);
                None
            }
        }
    }

    /// Returns the entry that [`Self::pop`] gave.
    pub(super) fn put_back(&mut self, entry: Entry) {
        self.queue.push_front((entry.position, Fetch::Read(entry)));
    }
}
