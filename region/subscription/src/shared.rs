//! The multi-consumer dispatcher for Shared and Key_Shared subscriptions.
//!
//! The log is read once, ahead of acknowledgements, and `route` chooses each entry's consumer. An entry that is blocked or
//! redelivered waits as a position in [`Replay`] and is read again later. A delayed entry waits in the topic's index and returns
//! through the [`DueQueue`]. Waiting entries go before due ones, and those before new ones.
//!
//! **Invariants**
//! - I1  every entry between the mark-delete and `read_from` is acknowledged (perhaps not yet durably) or in exactly
//!   one of: pending with a consumer, replay, delayed (`due` I1), set aside (`outage`).
//! - I2  an entry is pending from the moment it is sent until its acknowledgement is durable, or its consumer returns
//!   it or leaves.
//! - I3  nothing is sent to a consumer at `unacked_max_per_consumer` messages, nor to any while the total is at
//!   `unacked_max_per_subscription`.
//! - I4  at most one read is in flight, besides those of the due queue and the probe of an outage.
//! - I5  (Key_Shared) at most [`LOOK_AHEAD_MAX`] entries wait in replay before reading ahead stops.
//!
//! **Out of scope**  Consumer selection (`route`), acknowledgement (`acks`).
//!
//! **Tests**  `tests_shared.rs`, `tests_key_shared.rs`, `tests_delayed.rs`, `tests_model.rs`.

mod outage;
mod waiting;

use super::SubscriptionOptions;
use super::capacity::{Capacity, ReadBudget};
use super::consumer::Consumers;
use super::deliver::{DispatchCtx, Unacked, skip_acked};
use super::due::{self, DueQueue};
use super::key_shared::RangeError;
use super::pace::{CALL_ENTRIES_MAX, Pace, spend};
use super::pending::{ENTRIES_MAX, HOST_ENTRIES_MAX, Pending, PendingEntry};
use super::replay::Replay;
use super::round_robin::{Readiness, RoundRobin};
use super::route::Route;
use crate::chunks::Source;
use crate::env::{Env, SHORT_ENTRIES_MAX, cursor, mark_delete};
use api::client::{ConsumerKey, ConsumerSpec};
use base::{Mono, Position};
use entry::EntryView;
use managed::{Entry, Read, ReadError, ReadId};
use outage::Outage;

/// Key_Shared entries that may wait for their consumers before reading ahead stops.
pub(super) const LOOK_AHEAD_MAX: usize = 20_000;
/// The same limit per consumer.
pub(super) const LOOK_AHEAD_PER_CONSUMER_MAX: usize = 2_000;
/// The chunks of one message for which a tenant that is short of memory has room.
const CHUNKS_MAX: usize = 1_000;

/// The dispatcher.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(super) route: Route,
    rotation: RoundRobin,
    pub(super) replay: Replay,
    due: DueQueue,
    pub(super) pending: Pending,
    read_from: Position,
    pub reading: Option<ActiveRead>,
    pace: Pace,
    outage: Outage,
    /// No consumer has capacity, so new entries alone need no dispatch.
    starved: bool,
    /// The most chunks of any message that was read, up to [`CHUNKS_MAX`].
    chunks: usize,
}

/// The read in flight.
#[derive(Debug)]
pub(crate) enum ActiveRead {
    Log(ReadId),
    /// With the replay positions that it fetches.
    Replay(ReadId, Vec<Position>),
}

impl ActiveRead {
    fn id(&self) -> ReadId {
        match self {
            Self::Log(id) | Self::Replay(id, _) => *id,
        }
    }
}

/// The outcome of one step of a dispatch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    /// Another step may be able to send more.
    Continue,
    /// Nothing more can be sent until an input or a deadline.
    Wait,
}

/// The outcome of offering an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Offer {
    /// It was sent, queued or skipped.
    Done,
    /// It must be read again later.
    Hold,
}

/// Where an entry that was never sent comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    Log,
    Due,
}

impl Shared {
    pub(super) fn new(first: &ConsumerSpec, cx: &DispatchCtx<'_>, env: &Env<'_>) -> Self {
        Self {
            route: Route::for_first(first),
            rotation: RoundRobin::default(),
            replay: Replay::default(),
            due: DueQueue::new(cx, env),
            pending: Pending::default(),
            read_from: mark_delete(env, cx.cursor).next(),
            reading: None,
            pace: Pace::new(),
            outage: Outage::default(),
            starved: false,
            chunks: 0,
        }
    }

    /// Adds a consumer, before it is added to `Consumers`.
    ///
    /// # Errors
    /// [`RangeError`] if it gets no key range.
    pub(super) fn add(&mut self, spec: &ConsumerSpec) -> Result<(), RangeError> {
        self.route.add(spec, &self.replay)?;
        self.rotation.add(spec.key, spec.priority_level);
        Ok(())
    }

    /// The consumer has more permits or fewer unacknowledged messages.
    pub(super) fn resume(&mut self, key: ConsumerKey) {
        self.rotation.resume(key);
        self.route.resume(key);
    }

    /// The limit on unacknowledged messages may be higher.
    pub(super) fn resume_all(&mut self) {
        let exhausted: Vec<ConsumerKey> = self.rotation.exhausted().collect();
        for key in exhausted {
            self.resume(key);
        }
    }

    /// Requeues the pending entries of a consumer that was removed from `cx.consumers`.
    pub(super) fn remove(&mut self, key: ConsumerKey, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) {
        for (position, entry) in self.pending.take_consumer(key) {
            self.route.release(entry.slot, key, &self.replay);
            self.enqueue(position, entry.slot);
            env.out.work.add(1);
        }
        self.route.remove(key, &self.replay);
        self.rotation.remove(key);
        self.dispatch(cx, env);
    }

    /// The cursor was moved before anything was sent: starts after the mark-delete.
    pub(super) fn restart(&mut self, cx: &DispatchCtx<'_>, env: &Env<'_>) {
        assert!(self.pending.len() + self.replay.len() == 0, "Shared I1: restarted with pending or queued entries");
        self.reading = None;
        self.due = DueQueue::new(cx, env);
        self.outage = Outage::default();
        self.read_from = mark_delete(env, cx.cursor).next();
    }

    pub(super) fn read_from(&self) -> Position {
        self.read_from
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        base::earliest(self.pace.next_deadline(), self.outage.next_deadline())
    }

    /// Releases the acknowledged part of an entry, or a trimmed entry. Returns the consumer to credit and its message count.
    pub(super) fn settle(
        &mut self,
        position: Position,
        cx: &mut DispatchCtx<'_>,
        env: &Env<'_>,
    ) -> Option<(ConsumerKey, u64)> {
        let cursor = cursor(env, cx.cursor)?;
        if cursor.is_acked(position) || env.ledger.chain().is_dropped(position) {
            // The acknowledgement may come after the entry was returned, so it can be in the replay queue instead of pending.
            cx.redeliveries.forget(position);
            self.dequeue(position);
            self.route.resolve(position, &self.replay);

            let (key, entry) = self.pending.remove(position)?;
            self.route.release(entry.slot, key, &self.replay);
            self.resume(key);
            return Some((key, u64::from(entry.messages)));
        }

        // Part of a batch is left. The entry stays pending, and counts for fewer messages against the limits (I3).
        let left = cursor.batch_ack(position)?.unacked();
        let (key, acked) = self.pending.shrink(position, left)?;
        self.resume(key);
        Some((key, u64::from(acked)))
    }

    /// Everything up to `mark_delete` was acknowledged at once.
    pub(super) fn forget_up_to(&mut self, mark_delete: Position) {
        for position in self.pending.up_to(mark_delete) {
            self.take_back(position);
        }
        for position in self.replay.up_to(mark_delete) {
            self.dequeue(position);
        }
        self.route.resolve_up_to(mark_delete, &self.replay);
    }

    /// Dispatches after new entries or another wake-up, unless no consumer has capacity.
    pub(super) fn wake(&mut self, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) {
        if !self.starved {
            self.dispatch(cx, env);
        }
    }

    /// Sends as many entries as possible.
    pub(super) fn dispatch(&mut self, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) {
        if cx.paused {
            return;
        }
        self.pace.begin(env.now.mono);
        self.check_store(cx, env);
        self.starved = false;

        // A wake-up does not say which connection has become writable, so all that were full are checked.
        let unblocked = self.rotation.unblock(|conn| env.may_send_to(conn));
        for key in unblocked {
            self.route.resume(key);
        }

        let mut left = CALL_ENTRIES_MAX;
        while self.step(cx, env, &mut left) == Progress::Continue {
            if left == 0 {
                self.pace.yield_now(env.now.mono);
                break;
            }
        }
        // No completion follows when only the filter's work budget has ended the loop.
        if cx.filter.is_exhausted() {
            self.pace.yield_now(env.now.mono);
        }

        self.rotation.end_turn();
        self.watch_store(env);
    }

    /// The outcome of a read.
    pub(super) fn handle_read(
        &mut self,
        read: ReadId,
        result: Result<Vec<Entry>, ReadError>,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let is_consumed_by_outage = self.handle_store_read(read, result.is_err(), cx, env);
        if is_consumed_by_outage {
            self.dispatch(cx, env);
            return;
        }

        if self.due.awaits(read) {
            self.due.handle_read(read, result.as_deref().ok());
            if let Err(error) = result {
                self.pace.wait_after(&error, env.now.mono);
            }
            self.dispatch(cx, env);
            return;
        }

        // Any other read was given up, by a restart or an outage.
        let Some(active) = self.reading.take_if(|active| active.id() == read) else { return };
        match (active, result) {
            (ActiveRead::Log(_), Ok(entries)) => {
                self.offer_new(&entries, cx, env);
            }
            (ActiveRead::Replay(_, group), Ok(entries)) => self.offer_group(&group, &entries, cx, env),
            (_, Err(error)) => self.pace.wait_after(&error, env.now.mono),
        }
        self.dispatch(cx, env);
    }

    /// Reads from one source and offers its entries. `left` counts the entries that this call of `dispatch` may still handle.
    fn step(&mut self, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>, left: &mut u32) -> Progress {
        if cx.is_filter_busy() || cx.awaits_merge(env) {
            return Progress::Wait;
        }
        let may_continue = self.pace.check_limit(env);
        if !may_continue {
            return Progress::Wait;
        }
        if self.reading.is_some() || self.is_full(cx.options, cx.consumers) {
            return Progress::Wait; // I4, I3
        }

        let capacity = Capacity::new(cx, &self.pending, env);
        debug_assert!(self.rotation.exhausted().take(4).all(|key| capacity.readiness(key) == Readiness::Exhausted));
        let Some(budget) = capacity.read_budget(&mut self.rotation) else {
            // Permits and acknowledgements dispatch by themselves, but a writable connection arrives as a wake-up.
            self.starved = !self.rotation.has_blocked();
            return Progress::Wait;
        };

        // 1. The entries that wait in the replay queue.
        let permits = usize::try_from(budget.permits).unwrap_or(usize::MAX);
        let after = self.outage.unreadable_up_to(env).unwrap_or(Position::EARLIEST);
        let waiting = self.route.candidates(&self.replay, after, permits, &mut self.rotation, &capacity);
        if !waiting.is_empty() {
            return self.send_waiting(waiting, budget, cx, env, left);
        }

        // These hold back only the entries that were never sent (I5).
        if self.replay.len() >= look_ahead(cx) || env.delays.is_loading() || self.awaits_memory(cx, env) {
            return Progress::Wait;
        }

        // 2. The entries that are due. Most topics have neither delayed entries nor any that an outage has set aside.
        if env.delays.as_used().is_some() || self.outage.has_set_aside {
            let has_advanced = self.send_due(budget, cx, env, left);
            if has_advanced {
                return Progress::Continue;
            }
            self.read_from = due::skip_held(self.read_from, cx, env, left);
        } else {
            self.read_from = skip_acked(self.read_from, cx.cursor, env);
        }
        if *left == 0 {
            return Progress::Continue; // Skipping has spent the budget, so `dispatch` yields.
        }

        // 3. New entries.
        self.send_new(budget, cx, env, left)
    }

    /// Reads and offers the next entries of the log.
    fn send_new(
        &mut self,
        budget: ReadBudget,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
        left: &mut u32,
    ) -> Progress {
        // This can move `read_from`, so it precedes the test for holes.
        let is_readable = self.pass_unreadable(cx, env);
        if !is_readable || cx.waits_for_holes(env, self.read_from) {
            return Progress::Wait;
        }

        let read = match due::sparse_run(self.read_from, cx, env) {
            Some(entries) => due::read_sparse(self.read_from, entries, cx, env),
            None => env.read(cx.id, self.read_from, self.pace.entries(budget.permits), budget.bytes),
        };
        match read {
            Read::Ready(entries) => {
                spend(left, entries.len());
                let used = self.offer_new(&entries, cx, env);
                // An entry that waits for the due queue is offered again when that has read its own.
                let awaits_due_queue = used == 0 && !self.due.is_caught_up(env);
                if entries.is_empty() || awaits_due_queue { Progress::Wait } else { Progress::Continue }
            }
            Read::Pending(read) => {
                debug_assert!(self.reading.is_none(), "Shared I4: a second read in flight");
                self.reading = Some(ActiveRead::Log(read));
                Progress::Wait
            }
            Read::AtTail => Progress::Wait,
            Read::Busy => {
                self.pace.wait_for_log(env.now.mono);
                Progress::Wait
            }
        }
    }

    /// Offers the delayed entries that are due and read. Returns false if there was nothing to do, so that new entries go next: they
    /// do not wait for the reads of due ones.
    fn send_due(&mut self, budget: ReadBudget, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>, left: &mut u32) -> bool {
        let left_before = *left;
        let is_known = |position| is_taken(&self.pending, &self.replay, position);
        self.due.fill(self.read_from, budget.permits, is_known, cx, env, left);
        self.set_aside_due(env);

        let is_log_available = self.due.read(self.outage.unreadable_up_to(env), cx, env);
        if !is_log_available {
            // The next step sees the wait, and ends the dispatch.
            self.pace.wait_for_log(env.now.mono);
            return true;
        }

        while let Some(entry) = self.due.pop() {
            spend(left, 1);
            if is_taken(&self.pending, &self.replay, entry.position) {
                continue; // I1
            }
            if self.offer(&entry, Lane::Due, cx, env) == Offer::Hold {
                self.due.put_back(entry);
                break;
            }
        }
        *left < left_before
    }

    /// Offers entries that come next in the log and returns how many were used; the rest is read again later.
    fn offer_new(&mut self, entries: &[Entry], cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) -> usize {
        let mut used = 0;
        for entry in entries {
            assert!(entry.position >= self.read_from, "Shared I1: {} read before {}", entry.position, self.read_from);
            if self.offer(entry, Lane::Log, cx, env) == Offer::Hold {
                break;
            }
            self.read_from = entry.position.next();
            used += 1;
        }
        self.pace.adapt(entries.len(), used);
        used
    }

    /// Sends, queues or skips an entry that was never sent.
    fn offer(&mut self, entry: &Entry, lane: Lane, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) -> Offer {
        // The index of delayed messages releases it to the due queue later.
        if due::is_held(entry.position, cx, env) {
            return Offer::Done;
        }
        if cx.is_filter_busy() || self.awaits_memory(cx, env) {
            return Offer::Hold;
        }
        // A due entry lies behind the reader, and its acknowledgement fills a hole.
        if lane == Lane::Log && cx.waits_for_holes(env, entry.position) {
            return Offer::Hold;
        }

        let Some(unacked) = cx.unacked(env, entry) else { return Offer::Done };
        let view = EntryView::of(&entry.data).unwrap_or_default();
        let slot = self.route.slot_of(&view);

        if let Some(chunk) = &view.chunk {
            self.chunks = usize::try_from(chunk.count).unwrap_or(0).clamp(self.chunks, CHUNKS_MAX);
            // Outage I2.
            if self.outage.has_set_aside {
                match lane {
                    Lane::Log => {
                        self.outage.holds_reader = true;
                        return Offer::Hold;
                    }
                    // The search after the outage finds it again.
                    Lane::Due if self.outage.is_down() => return Offer::Done,
                    Lane::Due => (),
                }
            }
        }

        if view.deliver_at_ms.is_some() {
            let is_withheld = due::withhold(entry.position, view.deliver_at_ms, cx, env);
            if is_withheld {
                return Offer::Done;
            }
            // Related messages with the same delivery time keep their order.
            if lane == Lane::Log && self.route.may_wait(slot) && !self.due.is_caught_up(env) {
                self.outage.holds_reader |= self.outage.is_down();
                return Offer::Hold;
            }
        }

        match self.choose(slot, Source::Log(entry.position), cx, env) {
            Some(key) => {
                self.send_to(key, slot, entry, unacked, cx, env);
                Offer::Done
            }
            None => self.queue_or_hold(entry.position, slot, cx, env),
        }
    }

    /// Queues an entry that no consumer can take now, if that lets later entries go to other consumers.
    fn queue_or_hold(&mut self, position: Position, slot: u16, cx: &DispatchCtx<'_>, env: &mut Env<'_>) -> Offer {
        if !self.route.may_wait(slot) {
            return Offer::Hold;
        }
        if !self.may_send(cx, env) {
            return Offer::Hold;
        }
        if !self.has_ready_consumer(cx, env) {
            return Offer::Hold;
        }
        if self.replay.len() >= look_ahead(cx) {
            return Offer::Hold; // I5
        }
        self.enqueue(position, slot);
        Offer::Done
    }

    /// The consumer that gets the entry now, if it may be sent at all.
    fn choose(&mut self, slot: u16, source: Source, cx: &DispatchCtx<'_>, env: &mut Env<'_>) -> Option<ConsumerKey> {
        if !self.may_send(cx, env) {
            return None;
        }
        let capacity = Capacity::new(cx, &self.pending, env);
        self.route.choose(slot, source, &self.replay, &mut self.rotation, &capacity)
    }

    fn has_ready_consumer(&mut self, cx: &DispatchCtx<'_>, env: &Env<'_>) -> bool {
        let capacity = Capacity::new(cx, &self.pending, env);
        self.rotation.available(|key| capacity.readiness(key)).next().is_some()
    }

    fn send_to(
        &mut self,
        key: ConsumerKey,
        slot: u16,
        entry: &Entry,
        unacked: Unacked,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let messages = unacked.messages;
        self.pending.insert(key, entry.position, PendingEntry { messages, slot }); // I2
        self.route.take(slot, key, &self.replay);
        cx.send(env, key, entry, unacked);
    }

    /// Removes an entry from the consumer that holds it.
    pub(super) fn take_back(&mut self, position: Position) -> Option<PendingEntry> {
        let (key, entry) = self.pending.remove(position)?;
        self.route.release(entry.slot, key, &self.replay);
        self.resume(key);
        Some(entry)
    }

    pub(super) fn enqueue(&mut self, position: Position, slot: u16) {
        assert!(self.pending.holder(position).is_none(), "Shared I1: {position} is queued while still pending");
        self.replay.insert(position, slot);
        self.route.refresh(slot, &self.replay);
    }

    fn dequeue(&mut self, position: Position) -> Option<u16> {
        let slot = self.replay.remove(position)?;
        self.route.refresh(slot, &self.replay);
        Some(slot)
    }

    /// Whether any entry may be sent now. A completed read is offered without a `dispatch`, so this repeats its conditions.
    fn may_send(&mut self, cx: &DispatchCtx<'_>, env: &mut Env<'_>) -> bool {
        if cx.paused || cx.awaits_merge(env) || self.is_full(cx.options, cx.consumers) {
            return false;
        }
        self.pace.check_limit(env)
    }

    /// Whether entries that were never sent must wait. Redeliveries go on, and a consumer can complete a chunked message.
    fn awaits_memory(&self, cx: &DispatchCtx<'_>, env: &Env<'_>) -> bool {
        cx.is_short_of_memory(env) && self.pending.len() + self.replay.len() >= SHORT_ENTRIES_MAX + self.chunks
    }

    /// Whether the limit of all consumers together is reached (I3).
    pub(super) fn is_full(&self, options: SubscriptionOptions, consumers: &Consumers) -> bool {
        let max = u64::from(options.unacked_max_per_subscription);
        let entries_max = if consumers.is_only_host() { HOST_ENTRIES_MAX } else { ENTRIES_MAX };
        (max > 0 && self.pending.unacked_total() >= max) || self.pending.len() >= entries_max
    }
}

fn is_taken(pending: &Pending, replay: &Replay, position: Position) -> bool {
    pending.holder(position).is_some() || replay.slot(position).is_some()
}

/// I5: how many entries may wait before reading ahead stops.
fn look_ahead(cx: &DispatchCtx<'_>) -> usize {
    (cx.consumers.len() * LOOK_AHEAD_PER_CONSUMER_MAX).min(LOOK_AHEAD_MAX)
}
