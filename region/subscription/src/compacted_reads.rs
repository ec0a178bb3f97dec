//! What a consumer with `read_compacted` gets: the compacted log up to its horizon, and then the topic's log.
//!
//! A consumer that has been sent something keeps its horizon when a later run moves the topic's, for as long as the topic's log has
//! everything after it. Otherwise a table view that lags would miss tombstones and keep the deleted keys for ever.
//!
//! Kafka's consumers all have `read_compacted`. Unless `cleanup.policy` compacts the topic, they read the compacted log only in place of
//! deleted ledgers, and so get every record that is retained, with or without a key. So does a consumer with `with_compacted`.
//!
//! A topic that an older version has compacted has no compacted log until its next run. A cursor hides its superseded messages.
//!
//! **Tests**  `region/broker/src/topic_tests/compacted_reads.rs`.

use crate::compacted_acks::read_compacted;
use crate::deliver::{DispatchCtx, Unacked};
use crate::env::{Env, cursor, mark_delete};
use crate::{Dispatcher, Subscription};
use base::Position;
use managed::{AckSet, Chain, Entry};
use std::collections::VecDeque;
use storage_index::compacted::{CompactedRead, LiveEntry};
use txn::participant::Remaining;

/// Where a dispatcher gets its next entry from.
#[derive(Debug)]
pub(crate) enum Source {
    Compacted(LiveEntry),
    /// A read of the compacted log is pending.
    Pending,
    Log,
}

/// A dispatcher's reads of the compacted log since its last rewind.
#[derive(Debug)]
pub(crate) struct CompactedReader {
    /// The rest of the last block that was read.
    ahead: VecDeque<LiveEntry>,
    /// The horizon of the log that `ahead` is from.
    horizon: Option<Position>,
    /// The ticket of the pending read.
    reading: Option<u64>,
    /// The consumer has been sent something.
    has_sent: bool,
}

impl CompactedReader {
    /// Starts at the first unacknowledged entry, whose position it returns too.
    pub(crate) fn new(cx: &mut DispatchCtx<'_>, env: &Env<'_>) -> (Self, Position) {
        cx.ops.compacted.or_default().set_read(true);
        let from = cx.ops.compacted.mark(mark_delete(env, cx.cursor)).next();
        (Self { ahead: VecDeque::new(), horizon: None, reading: None, has_sent: false }, from)
    }

    /// Finds the next entry at or after `from`, and moves `from` past what compaction has removed.
    pub(crate) fn next(&mut self, from: &mut Position, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) -> Source {
        let Some(view) = self.update_view(*from, cx, env) else { return Source::Log };
        *from = cx.ops.compacted.mark(mark_delete(env, cx.cursor)).next().max(*from);
        while *from <= view {
            match self.ahead.pop_front() {
                Some(entry) if entry.position < *from => (),
                Some(entry) if entry.position <= view => return Source::Compacted(entry),
                Some(_) => *from = view.next(),
                None if self.reading.is_some() => return Source::Pending,
                None => match read_compacted(env, cx.id, *from) {
                    (_, CompactedRead::Ready(entries)) => self.ahead = entries.into(),
                    (ticket, CompactedRead::Pending) => self.reading = Some(ticket),
                    (_, CompactedRead::End) => *from = view.next(),
                },
            }
        }
        self.ahead = VecDeque::new();
        Source::Log
    }

    /// The position up to which the consumer reads the compacted log.
    fn update_view(&mut self, from: Position, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) -> Option<Position> {
        let horizon = env.compacted.horizon();
        let before = cx.ops.compacted.view();
        if std::mem::replace(&mut self.horizon, horizon) != horizon {
            self.ahead = VecDeque::new();
            self.reading = None;
        }
        let stays = self.log_needed_after(from, before, env.ledger.chain()).is_some();
        let view = match stays {
            true => before.min(horizon),
            false if cx.prefers_log() => horizon.min(Some(env.ledger.chain().dropped_up_to())),
            false => horizon,
        };
        cx.ops.compacted.or_default().set_view(view);
        if view != before {
            cx.submit_acks(env); // Starts the sweep.
        }
        view
    }

    /// See [`Subscription::log_needed_after`]. `from` is the next position to read, and `view` the consumer's horizon.
    pub(crate) fn log_needed_after(&self, from: Position, view: Option<Position>, chain: &Chain) -> Option<Position> {
        let after = view.unwrap_or(Position::EARLIEST).max(from.previous());
        (self.has_sent && chain.dropped_up_to() <= after).then_some(after)
    }

    /// Whether a run has replaced the compacted log since the last call of [`Self::next`], or only that log still has `from`.
    pub(crate) fn is_outdated(&self, from: Position, env: &Env<'_>) -> bool {
        self.horizon != env.compacted.horizon()
            || self.horizon.min(Some(env.ledger.chain().dropped_up_to())) >= Some(from)
    }

    pub(crate) fn record_sent(&mut self, env: &Env<'_>) {
        // A consumer that depends on the hiding cursor has to switch to the compacted log that replaces it.
        self.has_sent = env.compaction_cursor.is_none() || self.horizon.is_some();
    }

    /// Takes the entries of a read if this reader has started it.
    pub(crate) fn handle_read(&mut self, ticket: u64, entries: Vec<LiveEntry>) {
        if self.reading.take_if(|reading| *reading == ticket).is_some() {
            self.ahead = entries.into();
        }
    }

    pub(crate) fn awaits(&self, ticket: u64) -> bool {
        self.reading == Some(ticket)
    }
}

impl DispatchCtx<'_> {
    fn prefers_log(&self) -> bool {
        (!self.options.is_kafka_compacted && self.consumers.read_by_offset())
            || self.consumers.iter().any(|consumer| consumer.spec.options.with_compacted)
    }

    /// The live and unacknowledged part of an entry of the compacted log, unless the filter rejects it.
    pub(crate) fn unacked_live(&mut self, env: &mut Env<'_>, live: LiveEntry) -> Option<(Entry, Unacked)> {
        let all =
            Unacked { messages: live.messages(), left: live.live.as_ref().map(AckSet::to_wire).unwrap_or_default() };
        let entry = Entry { position: live.position, data: live.data };
        if env.ledger.chain().contains(entry.position) {
            let unacked = self.unacked(env, &entry)?.within(live.live.as_ref())?;
            return Some((entry, unacked));
        }
        let unacked = match self.ops.compacted.remaining_of_freed(entry.position) {
            Remaining::All => all,
            Remaining::Some(left) => all.within(Some(&left))?,
            Remaining::Nothing => return None,
        };
        if self.filter.is_out_of_range(&entry) {
            return None;
        }
        if !self.filter.accepts(&entry) {
            self.filter.record_dropped(unacked.messages);
            // If there is no room for it, the entry is filtered again after the next rewind.
            let _ = self.ops.compacted.or_default().ack_one(entry.position, None, env.compacted);
            return None;
        }
        Some((entry, unacked))
    }

    fn submit_acks(&mut self, env: &mut Env<'_>) {
        self.ops.submit(crate::cursor_ops::OpTarget { sub: self.id, cursor: self.cursor }, env);
    }
}

impl Subscription {
    /// The position after which a consumer with `read_compacted` continues in the topic's log, whatever later runs remove. `None` if
    /// there is no such consumer, or it follows the compacted log.
    pub fn log_needed_after(&self, chain: &Chain) -> Option<Position> {
        let Dispatcher::Single(single) = &self.dispatcher else { return None };
        single.compacted.as_ref()?.log_needed_after(single.read_from(), self.acks.ops.compacted.view(), chain)
    }
}

/// The cursor that hides superseded messages, while there is no compacted log.
pub(crate) fn hiding_cursor(env: &Env<'_>) -> Option<managed::CursorId> {
    env.compaction_cursor.filter(|_| env.compacted.horizon().is_none())
}

impl Unacked {
    /// The part that the hiding cursor has left; `None` if it hides the whole entry.
    pub(super) fn compacted(self, position: Position, env: &Env<'_>) -> Option<Self> {
        let Some(hidden) = hiding_cursor(env).and_then(|id| cursor(env, id)) else { return Some(self) };
        if hidden.is_acked(position) { None } else { self.within(hidden.batch_ack(position)) }
    }

    /// The part that is also in `shown`, where `None` stands for the whole entry.
    fn within(self, shown: Option<&AckSet>) -> Option<Self> {
        let Some(shown) = shown else { return Some(self) };
        let both = if self.left.is_empty() { shown.clone() } else { shown.intersect(&AckSet::from_wire(&self.left)) };
        (!both.is_empty()).then(|| Self { messages: both.unacked(), left: both.to_wire() })
    }
}
