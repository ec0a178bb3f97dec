//! The lag of a subscription in messages and time. A cursor counts entries, so the messages of batches follow from the indexes in
//! the first and last entry of each unacknowledged run.

use crate::log::TopicLog;
use api::stats::{SubscriptionBacklog, SubscriptionLag};
use base::{Position, SubscriptionName};
use entry::EntryView;
use managed::{Cursor, Entry};
use std::collections::BTreeMap;
use std::ops::Range;
use subscription::Subscription;
use wire::stored::StoredHead;

/// Acknowledged ranges and partly acknowledged batches that one request looks at, over all subscriptions. Batches behind them are
/// taken to have the average size.
pub(super) const HOLES_MAX: usize = 500;
/// Delayed and acknowledged ranges that are passed in the search for the first message that is due.
const SKIPS_MAX: usize = 32;

/// What stats need of an entry. Times are Unix milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct EntrySummary {
    /// Broker timestamp in this region; used by quotas and expiry.
    pub broker_ms: u64,
    /// Publish time by the producer's clock.
    pub published_ms: u64,
    /// When it was accepted or, if it is delayed, when it is due.
    due_ms: u64,
    /// The number of its first message in the topic.
    first_index: u64,
    messages: u32,
}

pub(super) type Summaries = BTreeMap<Position, EntrySummary>;

impl EntrySummary {
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        let head = StoredHead::decode(&entry.data.head).ok()?;
        let broker_ms = head.broker_timestamp_ms;
        let (published_ms, deliver_at_ms) =
            EntryView::of(&entry.data).map_or((broker_ms, None), |view| (view.publish_time_ms, view.deliver_at_ms));
        Some(Self {
            broker_ms,
            // Tools parse it as a signed number, and a producer may send any value.
            published_ms: published_ms.min(i64::MAX.unsigned_abs()),
            due_ms: deliver_at_ms.and_then(|at| u64::try_from(at).ok()).unwrap_or(0).max(broker_ms),
            first_index: head.first_index(),
            messages: head.messages,
        })
    }
}

/// Consecutive entries.
#[derive(Clone, Copy, Debug)]
struct Run {
    first: Position,
    /// `None` at the end of the log.
    last: Option<Position>,
    entries: u64,
}

/// Where the unacknowledged entries of a subscription were when a request started.
#[derive(Debug)]
pub(super) struct Backlog {
    pub name: SubscriptionName,
    /// From the first of them to the end of the log.
    whole: Run,
    end_index: u64,
    /// The indexes that failovers have skipped.
    gaps: Vec<Range<u64>>,
    first_due: Option<Position>,
    /// Without acknowledged entries, except that one at the end of the log has those beyond [`HOLES_MAX`].
    runs: Vec<Run>,
    /// Partly acknowledged batches, with their unacknowledged messages.
    partial: Vec<(Position, u32)>,
}

impl Backlog {
    /// `holes_left` is what remains of [`HOLES_MAX`].
    pub(super) fn of(sub: &Subscription, cursor: &Cursor, log: &TopicLog, holes_left: &mut usize) -> Self {
        let chain = log.chain();
        let run = |first, last: Option<Position>| {
            let entries =
                (chain.entries_after(first) + 1).saturating_sub(last.map_or(0, |last| chain.entries_after(last)));
            Run { first, last, entries }
        };
        let whole = run(chain.next(cursor.mark_delete()), None);
        let mut runs = Vec::new();
        let mut start = whole.first;
        for (ledger, first, last) in cursor.individually_acked().take(*holes_left) {
            let acked = Position::new(ledger, first);
            runs.extend((start < acked).then(|| run(start, Some(chain.previous(acked)))));
            start = start.max(chain.next(Position::new(ledger, last)));
            *holes_left -= 1;
        }
        runs.extend(chain.contains(start).then(|| run(start, None)));
        let partial = Vec::from_iter(cursor.batch_acks().take(*holes_left).map(|(at, batch)| (at, batch.unacked())));
        *holes_left -= partial.len();
        let is_waiting = sub.delayed(log.ledger(), log.delays()) > 0;
        let first_due = if is_waiting { first_due(cursor, log) } else { Some(whole.first) };
        let gaps = subscription::log_start::gaps(log.ledger()).collect();
        Self { name: sub.name().clone(), whole, end_index: log.state().next_index, gaps, first_due, runs, partial }
    }

    pub(super) fn first(&self) -> Position {
        self.whole.first
    }

    /// The entries to read after the first.
    pub(super) fn wanted(&self, read: &Summaries) -> Vec<Position> {
        let has_batches = self.messages(self.whole, read).is_some_and(|messages| messages > self.whole.entries);
        let bounds = self.runs.iter().flat_map(|run| [Some(run.first), run.last]).flatten();
        let of_batches = bounds.chain(self.partial.iter().map(|(at, _)| *at)).filter(|_| has_batches);
        self.first_due.into_iter().chain(of_batches).collect()
    }

    fn messages(&self, run: Run, read: &Summaries) -> Option<u64> {
        let end = |last| read.get(&last).map(|last| last.first_index + u64::from(last.messages));
        let end = run.last.map_or(Some(self.end_index), end)?;
        let start = read.get(&run.first)?.first_index;
        let skipped: u64 = self.gaps.iter().map(|gap| gap.end.min(end).saturating_sub(gap.start.max(start))).sum();
        Some(end.saturating_sub(start).saturating_sub(skipped))
    }

    /// The messages of `unacked` entries within a run, besides the first of each.
    fn batched(&self, run: Run, unacked: u64, read: &Summaries) -> Option<u64> {
        let all = u128::from(self.messages(run, read)?.saturating_sub(run.entries));
        (all * u128::from(unacked.min(run.entries))).checked_div(run.entries.into())?.try_into().ok()
    }

    pub(super) fn lag(&self, counted: &SubscriptionBacklog, read: &Summaries, now_ms: u64) -> SubscriptionLag {
        let mut left = counted.msg_backlog;
        let due = counted.msg_backlog_no_delayed;
        let of_run = |run: &Run| {
            let unacked = left;
            left = left.saturating_sub(run.entries);
            self.batched(*run, unacked, read)
        };
        let exact: Option<u64> = self.runs.iter().map(of_run).sum();
        let batched = exact.or_else(|| self.batched(self.whole, counted.msg_backlog, read)).unwrap_or(0);
        let acked = |(at, unacked): &(Position, u32)| Some(u64::from(read.get(at)?.messages.saturating_sub(*unacked)));
        let batched = batched.saturating_sub(self.partial.iter().filter_map(acked).sum());
        let first_due = self.first_due.and_then(|at| read.get(&at)).filter(|_| due > 0);
        // A subscription that ignores delays has a message from its arrival on.
        let since_ms = first_due.map(|first| if first.due_ms <= now_ms { first.due_ms } else { first.broker_ms });
        SubscriptionLag { messages: if due > 0 { due + batched } else { 0 }, since_ms }
    }
}

fn first_due(cursor: &Cursor, log: &TopicLog) -> Option<Position> {
    let chain = log.chain();
    let held = log.delays().held();
    let mut at = chain.next(cursor.mark_delete());
    for _ in 0..SKIPS_MAX {
        let last_skipped = match cursor.acked_through(at) {
            Some(last) => last,
            None if held.contains(at) => Position::new(at.ledger, held.next_absent(at).entry.0 - 1),
            None => return chain.contains(at).then_some(at),
        };
        at = chain.next(last_skipped);
    }
    None
}
