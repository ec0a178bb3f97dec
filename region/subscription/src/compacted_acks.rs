//! Acknowledgements of a subscription that reads the compacted log.
//!
//! A cursor cannot lie before the first ledger, but the compacted log does. A subscription that starts there has [`FreedAcks`]: a
//! second mark-delete with individual acknowledgements, for the entries that only the compacted log still has. A durable
//! subscription keeps them in a cursor property until it has acknowledged all of those entries.
//!
//! Consumers never see what compaction has removed, so they cannot acknowledge it. The *sweep* follows the compacted log from the
//! mark-delete, and moves both mark-deletes to just before the first live message that is not acknowledged.
//!
//! **Invariants**
//! - I1  the sweep passes only entries whose live messages are all acknowledged, and never passes [`CompactedAcks::view`].
//! - I2  the property is written before the cursor operation that responds to an acknowledgement or a reset.
//! - I3  at most [`ACKS_MAX`] individual acknowledgements are kept, and the oldest [`PROPERTY_BYTES`] of them are stored; after a
//!   restart the others are redelivered.
//!
//! **Tests**  `region/broker/src/topic_tests/compacted_reads.rs`.

use crate::env::{Env, SubId, cursor, mark_delete};
use api::event::{BrokerError, ErrorCode};
use api::properties::COMPACTED_POSITION;
use base::{LedgerId, Mono, Position, untouched};
use managed::{AckSet, CursorId, CursorKind};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use storage_index::compacted::{CompactedLog, CompactedRead, LiveEntry, ReadError};
use txn::participant::{Remaining, TxnAck, intersect};

const ACKS_MAX: usize = 100_000;
const PROPERTY_BYTES: usize = 16 << 10;
/// How long to wait after a failed read of the compacted log.
const READ_RETRY: Duration = Duration::from_millis(200);

/// A subscription's position among the entries that only the compacted log has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreedAcks {
    /// Everything up to here is acknowledged.
    mark: Position,
    /// The cursor alone tracks what follows. [`Position::LATEST`] for a non-durable subscription, which trimming may overtake.
    until: Position,
    /// Individual acknowledgements, each with the unacknowledged rest of its batch.
    acked: BTreeMap<Position, Option<AckSet>>,
}

impl FreedAcks {
    /// For a subscription that starts after `mark`. `None` if it is durable and its cursor can track all that follows.
    pub fn after(mark: Position, kind: CursorKind, log: &CompactedLog) -> Option<Self> {
        let until = match kind {
            CursorKind::Volatile => Position::LATEST,
            CursorKind::Durable => log.horizon().filter(|horizon| mark < *horizon)?,
        };
        Some(Self { mark, until, acked: BTreeMap::new() })
    }

    /// Leaves only these messages of the batch at `position` unacknowledged.
    pub fn with_partial(mut self, position: Position, left: Option<AckSet>) -> Self {
        if let Some(left) = left.filter(|_| position > self.mark) {
            self.acked.insert(position, Some(left).filter(|left| !left.is_empty()));
        }
        self
    }

    /// The value of the cursor property: `mark until`, then `position` or `position=word=word…` for each acknowledgement.
    pub fn to_text(&self) -> String {
        let mut text = format!("{} {}", self.mark, self.until);
        for (position, left) in &self.acked {
            let words: String = left.iter().flat_map(AckSet::to_wire).map(|word| format!("={word}")).collect();
            if text.len() + words.len() > PROPERTY_BYTES {
                break; // I3
            }
            text += &format!(" {position}{words}");
        }
        text
    }

    /// Reads the cursor property.
    pub fn of(properties: &BTreeMap<String, String>) -> Option<Self> {
        let mut items = properties.get(COMPACTED_POSITION)?.split(' ');
        let mark = parse_position(items.next()?)?;
        let until = parse_position(items.next()?)?;
        let ack = |item: &str| {
            let mut parts = item.split('=');
            let position = parse_position(parts.next()?)?;
            let words = parts.map(|word| word.parse().ok()).collect::<Option<Vec<i64>>>()?;
            Some((position, (!words.is_empty()).then(|| AckSet::from_wire(&words))))
        };
        Some(Self { mark, until, acked: items.filter_map(ack).collect() })
    }

    /// Reads only the mark-delete of the cursor property.
    pub fn mark_of(properties: &BTreeMap<String, String>) -> Option<Position> {
        parse_position(properties.get(COMPACTED_POSITION)?.split(' ').next()?)
    }

    /// Where tracking ends, at the latest at `last`, and the individual acknowledgements up to there in wire form.
    pub fn acked_up_to(&self, last: Position) -> (Position, Vec<(Position, Vec<i64>)>) {
        let until = self.until.min(last);
        let words = |left: &Option<AckSet>| left.iter().flat_map(AckSet::to_wire).collect();
        (until, self.acked.range(..=until).map(|(position, left)| (*position, words(left))).collect())
    }

    fn tracks(&self, position: Position) -> bool {
        self.mark < position && position <= self.until
    }

    fn is_durable(&self) -> bool {
        self.until < Position::LATEST
    }
}

fn parse_position(text: &str) -> Option<Position> {
    let (ledger, entry) = text.split_once(':')?;
    Some(Position::new(LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
}

/// A cursor operation that [`CompactedAcks`] needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CursorWrite {
    Property,
    Advance(Position),
}

#[derive(Debug, Default)]
struct Sweep {
    /// The next entries of the compacted log, with their live messages.
    ahead: VecDeque<(Position, Option<AckSet>)>,
    /// The horizon and message count of the log that `ahead` is from. A run may remove messages and keep the horizon.
    log: Option<(Position, u64)>,
    /// The ticket of the pending read.
    reading: Option<u64>,
    retry_at: Option<Mono>,
    /// How far the sweep has come.
    passed: Option<Position>,
}

/// The state of a subscription that reads the compacted log, or may do so.
#[derive(Debug, Default)]
pub(crate) struct CompactedAcks {
    freed: Option<FreedAcks>,
    /// The consumer reads the compacted log up to here, and the topic's log from there on.
    view: Option<Position>,
    /// Whether the consumers read compacted; `None` before the first.
    is_read: Option<bool>,
    /// A consumer has been served since the last reset, so the cursor has moved too.
    is_served: bool,
    /// `freed` has changed since it was written.
    is_dirty: bool,
    sweep: Sweep,
}

untouched!(CompactedAcks);

impl CompactedAcks {
    /// Starts at a new position.
    pub(crate) fn reset(&mut self, freed: Option<FreedAcks>) {
        *self =
            Self { is_dirty: self.is_dirty || self.freed != freed, freed, is_read: self.is_read, ..Self::default() };
    }

    /// Adopts a position that is stored already, or needs no storing.
    pub(crate) fn restore(&mut self, freed: FreedAcks) {
        self.freed = Some(freed);
    }

    /// Records whether the consumers that are served now read compacted.
    pub(crate) fn set_read(&mut self, is_read: bool) {
        self.is_read = Some(is_read);
        self.view = None;
    }

    pub(crate) fn view(&self) -> Option<Position> {
        self.view
    }

    /// Called whenever a consumer with `read_compacted` is served.
    pub(crate) fn set_view(&mut self, view: Option<Position>) {
        self.view = view;
        self.is_served = true;
    }

    /// The position up to which a consumer with `read_compacted` has acknowledged everything, given the cursor's.
    pub(crate) fn mark(&self, cursor_mark: Position) -> Position {
        self.freed.as_ref().map_or(cursor_mark, |freed| freed.mark.min(cursor_mark))
    }

    /// The unacknowledged entries before the cursor's mark-delete; 0 unless the consumers read compacted.
    pub(crate) fn backlog(&self, cursor_mark: Position, log: &CompactedLog) -> u64 {
        let Some(freed) = self.freed.as_ref().filter(|_| self.is_read == Some(true)) else { return 0 };
        let last = freed.until.min(cursor_mark);
        if last <= freed.mark {
            return 0;
        }
        let acked = freed.acked.range(..=last).filter(|(_, left)| left.is_none()).count();
        log.entries_between(freed.mark, last).saturating_sub(acked as u64)
    }

    /// Whether a consumer with `read_compacted` may have entries left before the cursor's mark-delete.
    pub(crate) fn is_behind(&self, cursor_mark: Position, log: &CompactedLog) -> bool {
        let last = log.summary().and_then(|summary| summary.last).map(|(last, _)| last.min(cursor_mark));
        self.is_read == Some(true) && last.is_some_and(|last| self.mark(cursor_mark) < last)
    }

    /// The unacknowledged messages of an entry that the topic's log no longer has.
    pub(crate) fn remaining_of_freed(&self, position: Position) -> Remaining {
        let Some(freed) = self.freed.as_ref().filter(|freed| freed.tracks(position)) else { return Remaining::Nothing };
        freed.acked.get(&position).map_or(Remaining::All, |left| Remaining::after_ack(left.as_ref()))
    }

    /// Records an individual acknowledgement, which leaves `left` of its batch. True if the entry is tracked here.
    ///
    /// # Errors
    /// There are too many (I3).
    pub(crate) fn ack_one(
        &mut self,
        position: Position,
        left: Option<AckSet>,
        log: &CompactedLog,
    ) -> Result<bool, BrokerError> {
        if self.is_read == Some(false) {
            self.ack_up_to(Position::LATEST, None); // Other consumers have moved on without the freed entries.
        }
        let is_compacted = log.horizon().is_some_and(|horizon| position <= horizon);
        let Some(freed) = self.freed.as_mut().filter(|freed| is_compacted && freed.tracks(position)) else {
            return Ok(false);
        };
        let is_oldest = self.sweep.ahead.front().is_some_and(|(oldest, _)| *oldest == position);
        let left = match freed.acked.get(&position) {
            Some(before) => intersect(before.clone(), left),
            None if freed.acked.len() < ACKS_MAX || is_oldest => left,
            None => {
                let text = format!(
                    "entry {position} was not acknowledged: {ACKS_MAX} entries of the compacted log are acknowledged out of \
                     order, which is the limit; acknowledge older messages first"
                );
                return Err((ErrorCode::TooMany, text));
            }
        };
        self.is_dirty |= freed.acked.insert(position, left.clone()) != Some(left) && freed.is_durable();
        Ok(true)
    }

    /// Records a cumulative acknowledgement, which leaves `left` of the batch at `position`.
    pub(crate) fn ack_up_to(&mut self, position: Position, left: Option<AckSet>) {
        let Some(freed) = self.freed.as_mut().filter(|freed| position > freed.mark) else { return };
        self.is_dirty |= freed.is_durable();
        freed.mark = if left.is_some() { position.previous().max(freed.mark) } else { position };
        while freed.acked.first_key_value().is_some_and(|(first, _)| *first <= freed.mark) {
            freed.acked.pop_first();
        }
        if let Some(left) = left {
            let both = freed
                .acked
                .get(&position)
                .map_or_else(|| Some(left.clone()), |old| intersect(old.clone(), Some(left.clone())));
            freed.acked.insert(position, both);
        }
        if freed.mark >= freed.until {
            self.freed = None;
        }
    }

    /// Records an acknowledgement of a committed transaction. One that exceeds the limit (I3) is redelivered.
    pub(crate) fn commit(&mut self, ack: &TxnAck, log: &CompactedLog) {
        match ack.is_cumulative {
            true => self.ack_up_to(ack.position, ack.left.clone()),
            false => drop(self.ack_one(ack.position, ack.left.clone(), log)),
        }
    }

    /// A cursor's properties, with this state's set or removed.
    pub(crate) fn added_to(&self, properties: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let mut properties = properties.clone();
        match self.freed.as_ref().filter(|freed| freed.is_durable()) {
            Some(freed) => properties.insert(COMPACTED_POSITION.to_owned(), freed.to_text()),
            None => properties.remove(COMPACTED_POSITION),
        };
        properties
    }

    /// Sweeps, and returns the cursor operations that are due, in order.
    pub(crate) fn settle(&mut self, sub: SubId, id: CursorId, env: &mut Env<'_>) -> [Option<CursorWrite>; 2] {
        let cursor_mark = mark_delete(env, id);
        let horizon = env.compacted.horizon();
        if let Some(freed) = &self.freed {
            let is_in_log = horizon <= Some(freed.mark) || env.ledger.chain().dropped_up_to() <= freed.mark;
            match (freed.is_durable(), horizon) {
                (true, None) => self.ack_up_to(Position::LATEST, None), // The compacted log was removed.
                (false, _) if is_in_log && self.is_served => self.ack_up_to(cursor_mark, None),
                _ => (),
            }
        }
        let before = self.sweep.passed;
        self.advance_sweep(sub, id, env);
        // An advance that moves nothing still completes, and so tells consumers about the end of a terminated topic.
        let passed = self.sweep.passed.filter(|passed| Some(*passed) != before);
        let up_to = passed.filter(|passed| *passed > cursor_mark || Some(*passed) == self.view);
        let advance = up_to.map(|up_to| CursorWrite::Advance(env.ledger.chain().clamp(up_to)));
        [std::mem::take(&mut self.is_dirty).then_some(CursorWrite::Property), advance] // I2
    }

    /// I1
    fn advance_sweep(&mut self, sub: SubId, id: CursorId, env: &mut Env<'_>) {
        self.sweep.retry_at.take_if(|at| *at <= env.now.mono);
        let horizon = env.compacted.horizon();
        let Some(end) = self.view.min(horizon) else { return };
        let log = env.compacted.summary().map(|summary| (summary.horizon, summary.messages));
        if std::mem::replace(&mut self.sweep.log, log) != log {
            self.sweep.ahead = VecDeque::new();
            self.sweep.reading = None;
        }
        let start = self.mark(mark_delete(env, id)).max(self.sweep.passed.unwrap_or(Position::EARLIEST));
        let mut passed = start;
        while passed < end {
            if let Some((position, live)) = self.sweep.ahead.front() {
                if *position > passed && (*position > end || !self.is_acked(*position, live.as_ref(), id, env)) {
                    passed = passed.max(position.previous()).min(end);
                    break;
                }
                passed = passed.max(*position);
                self.sweep.ahead.pop_front();
            } else if self.sweep.reading.is_some() || self.sweep.retry_at.is_some() {
                break;
            } else {
                match read_compacted(env, sub, passed.next()) {
                    (_, CompactedRead::Ready(entries)) => self.sweep.feed(entries),
                    (ticket, CompactedRead::Pending) => self.sweep.reading = Some(ticket),
                    (_, CompactedRead::End) => passed = end,
                }
            }
        }
        if passed > start || (passed == end && self.sweep.passed.is_none_or(|before| before < end)) {
            self.sweep.passed = Some(passed);
            self.ack_up_to(passed, None);
        }
    }

    /// Whether all live messages of an entry are acknowledged.
    fn is_acked(&self, position: Position, live: Option<&AckSet>, id: CursorId, env: &Env<'_>) -> bool {
        let left = match cursor(env, id).filter(|_| env.ledger.chain().contains(position)) {
            Some(cursor) => Remaining::in_cursor(cursor, position),
            None => self.remaining_of_freed(position),
        };
        match left {
            Remaining::Nothing => true,
            Remaining::Some(left) => live.is_some_and(|live| left.intersect(live).is_empty()),
            Remaining::All => false,
        }
    }

    /// Takes the result of a read if the sweep has started it.
    pub(crate) fn handle_read(&mut self, ticket: u64, result: Result<Vec<LiveEntry>, ReadError>, now: Mono) {
        if self.sweep.reading.take_if(|reading| *reading == ticket).is_some() {
            match result {
                Ok(entries) => self.sweep.feed(entries),
                Err(_) => self.sweep.retry_at = Some(now + READ_RETRY),
            }
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.sweep.retry_at
    }
}

impl Sweep {
    fn feed(&mut self, entries: Vec<LiveEntry>) {
        self.ahead.extend(entries.into_iter().map(|entry| (entry.position, entry.live)));
    }
}

/// Reads the compacted log. The topic passes the result of a pending read to the subscription that owns the ticket.
pub(crate) fn read_compacted(env: &mut Env<'_>, sub: SubId, from: Position) -> (u64, CompactedRead) {
    let ticket = env.requests.context(sub);
    let read = env.compacted.or_default().read(from, ticket, &mut |request| {
        let ctx = env.requests.context(SubId::TOPIC);
        env.ledger.attachment(env.now, ctx, request, env.ledger_fx);
        ctx
    });
    (ticket, read)
}
