//! What leaves a topic: sent to consumers and regions, and acknowledged by them.
//!
//! **What**  An entry is counted when an acknowledgement passes it, and the sums go into the same record of the cursor ledger as that
//! acknowledgement, as the log's note. Its size is remembered from when it was sent. An entry of unknown size, such as one that a
//! former owner sent, is *owed*: the note names it until the topic has read it.
//!
//! **Invariants**
//! - I1  an entry is counted when a cursor first has all of it acknowledged, and never by an acknowledgement that was refused.
//! - I2  an entry is counted at most once for each region, however often its link goes back or begins anew.
//! - I3  at most [`OWED_MAX`] ranges are owed; what would be more stays uncounted.
//!
//! **Not here**  Reading what is owed (`topic::account`).

use super::mark::OutflowTotals;
use super::{Amount, Meter, Usage};
use crate::lazy_box::untouched;
use crate::subscription::SubType;
use crate::topic::links::forward_to;
use base::{Effects, Now, Position, RegionName};
use link::{Forward, LinkEntry};
use managed::{AckSet, Cursor, CursorId, CursorKind, Entry, ManagedEffect, ManagedLedger};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::stored::StoredHead;

const OWED_MAX: usize = 4_000;
/// While more ranges than these are owed, so many are paid before that is written.
const SAVE_EVERY: usize = 128;
/// Sizes that are remembered for a cursor that is acknowledged in order, besides one per hole: beyond them one range is owed.
const SIZES_IN_ORDER_MAX: usize = 50_000;
/// The same where acknowledgements come in any order: as many as may lie with consumers.
const SIZES_MAX: usize = 1_000_000;

/// The first and the last of consecutive entries.
pub(crate) type Span = (Position, Position);

/// A log, and what its operations need.
pub(crate) struct LogAccess<'a> {
    pub now: Now,
    pub ledger: &'a mut ManagedLedger,
    pub fx: &'a mut Effects<ManagedEffect>,
}

/// What is saved with the cursors.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct OutflowRecord {
    pub passed: OutflowTotals,
    /// Up to where each region is counted (I2).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    links: BTreeMap<RegionName, Position>,
    /// With the region that got them, if no subscription did.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    owed: Vec<(Span, Option<RegionName>)>,
}

/// Of one topic.
#[derive(Debug, Default)]
pub(crate) struct Outflow {
    pub record: OutflowRecord,
    /// Of entries that were sent and are not acknowledged.
    sizes: BTreeMap<CursorId, BTreeMap<Position, Amount>>,
    /// What no cursor keeps, since the accountant last took it.
    egress: Amount,
    reader_out: Amount,
    /// Something is owed, here or in the durable note.
    pub may_owe: bool,
}

untouched!(Outflow);

impl OutflowRecord {
    pub(crate) fn durable(ledger: &ManagedLedger) -> Option<Self> {
        serde_json::from_str(ledger.durable_annotation()?).ok()
    }

    /// The oldest entry that is owed.
    pub(crate) fn oldest_owed(&self) -> Option<Position> {
        self.owed.iter().map(|((first, _), _)| *first).min()
    }

    /// What is to be read next.
    pub(crate) fn next_owed(&self) -> Option<Span> {
        self.owed.first().map(|(span, _)| *span)
    }

    fn add(&mut self, region: Option<&RegionName>, amount: Amount) {
        *(if region.is_some() { &mut self.passed.replicated } else { &mut self.passed.out }) += amount;
    }

    fn add_owed(&mut self, (first, last): Span, region: Option<&RegionName>, ledger: &ManagedLedger) {
        let before = self
            .owed
            .last_mut()
            .filter(|((_, end), own)| own.as_ref() == region && *end < first && ledger.next_position(*end) == first);
        if let Some(((_, end), _)) = before {
            *end = last;
        } else if self.owed.len() < OWED_MAX {
            self.owed.push(((first, last), region.cloned())); // I3
        }
    }
}

impl Outflow {
    // ---- sending ----

    /// `messages` of an entry go to a consumer.
    pub(crate) fn count_delivery(
        &mut self,
        ledger: &ManagedLedger,
        cursor: CursorId,
        kind: SubType,
        entry: &Entry,
        messages: u32,
    ) {
        let sent = Amount::of(messages, entry.data.body.len());
        self.egress += sent;
        let Some(acks) = durable(ledger, cursor) else {
            self.reader_out += sent;
            return;
        };
        let max = match kind {
            SubType::Exclusive | SubType::Failover => SIZES_IN_ORDER_MAX + acks.holes(),
            SubType::Shared | SubType::KeyShared => SIZES_MAX,
        };
        // Entries that a consumer has passed over make room: otherwise every later entry would have to be read a second time.
        if let Some(sizes) = self.sizes.get_mut(&cursor).filter(|sizes| sizes.len() >= max && acks.holes() > 0)
            && let Some(oldest) = sizes.first_entry().filter(|oldest| *oldest.key() < acks.last_acked())
        {
            oldest.remove();
        }
        self.remember(cursor, entry.position, Amount::of_entry(&entry.data), max);
    }

    pub(crate) fn count_egress(&mut self, sent: Amount) {
        self.egress += sent;
    }

    /// A link has read these.
    pub(crate) fn record_link_read(&mut self, cursor: CursorId, entries: &[LinkEntry]) {
        for entry in entries {
            let size = if entry.forward == Forward::Yes { Amount::of_entry(&entry.data) } else { Amount::default() };
            self.remember(cursor, entry.position, size, SIZES_IN_ORDER_MAX);
        }
    }

    /// The subscription acknowledges this entry by itself.
    pub(crate) fn record_dropped(&mut self, cursor: CursorId, position: Position) {
        self.remember(cursor, position, Amount::default(), usize::MAX);
    }

    fn remember(&mut self, cursor: CursorId, position: Position, size: Amount, max: usize) {
        let sizes = self.sizes.entry(cursor).or_default();
        if sizes.len() < max {
            sizes.insert(position, size);
        }
    }

    /// Egress, and what went to readers, since the last call.
    pub(crate) fn take_unmarked(&mut self) -> Usage {
        let mut usage = Usage::default();
        (usage[Meter::Egress], usage[Meter::Out]) =
            (std::mem::take(&mut self.egress), std::mem::take(&mut self.reader_out));
        usage
    }

    // ---- acknowledging ----

    /// [`ManagedLedger::ack_each`], of different entries.
    pub(crate) fn ack_each(&mut self, log: LogAccess<'_>, id: CursorId, acks: &[(Position, Option<AckSet>)], ctx: u64) {
        let is_open = |position: &Position| durable(log.ledger, id).is_some_and(|cursor| !cursor.is_acked(*position));
        let spans: Vec<Span> = acks.iter().map(|(position, _)| *position).filter(is_open).map(|at| (at, at)).collect();
        log.ledger.hold_records();
        log.ledger.ack_each(log.now, id, acks, ctx, log.fx);
        self.count(log, id, None, spans);
    }

    /// [`ManagedLedger::ack_up_to`].
    pub(crate) fn ack_up_to(
        &mut self,
        log: LogAccess<'_>,
        id: CursorId,
        last: Position,
        left: Option<AckSet>,
        ctx: u64,
    ) {
        let spans = durable(log.ledger, id).map(|cursor| unacked_up_to(cursor, last, log.ledger)).unwrap_or_default();
        log.ledger.hold_records();
        log.ledger.ack_up_to(log.now, id, last, left, ctx, log.fx);
        self.count(log, id, None, spans);
    }

    /// The same for the cursor of a link: its region has everything up to `last`.
    pub(crate) fn ack_link(&mut self, log: LogAccess<'_>, region: &RegionName, id: CursorId, last: Position, ctx: u64) {
        let passed = log.ledger.cursor(id).map(Cursor::mark_delete).max(self.record.links.get(region).copied()); // I2
        let span = (log.ledger.next_position(passed.unwrap_or(last)), last);
        log.ledger.hold_records();
        log.ledger.ack_up_to(log.now, id, last, None, ctx, log.fx);
        self.count(log, id, Some(region), Some(span).filter(|(first, last)| first <= last).into_iter().collect());
    }

    /// Counts those spans that the cursor has acknowledged by now (I1), and lets the record go.
    fn count(&mut self, log: LogAccess<'_>, id: CursorId, region: Option<&RegionName>, mut spans: Vec<Span>) {
        let ledger = &*log.ledger;
        spans.retain(|(_, last)| ledger.cursor(id).is_some_and(|cursor| cursor.is_acked(*last)));
        let sizes = self.sizes.entry(id).or_default();
        for &(mut next, last) in &spans {
            while next <= last {
                let mut end = next;
                if let Some(size) = sizes.remove(&next) {
                    self.record.add(region, size);
                } else {
                    end = sizes.range(next..=last).next().map_or(last, |(known, _)| ledger.previous_position(*known));
                    self.record.add_owed((next, end), region, ledger);
                    self.may_owe = true;
                }
                next = ledger.next_position(end).max(end.next());
            }
            if let Some(region) = region {
                self.record.links.insert(region.clone(), last);
            }
        }
        forget_acked(sizes, ledger.cursor(id));
        assert!(self.record.owed.len() <= OWED_MAX, "Outflow I3");
        let note = (!spans.is_empty()).then(|| self.encode_record(ledger));
        log.ledger.release_records(log.now, note, log.fx);
    }

    /// What was owed first is read up to `through`; `entries` are those of it that the log still has.
    pub(crate) fn count_owed(&mut self, log: LogAccess<'_>, entries: &[Entry], through: Position) {
        let Some(((_, last), region)) = self.record.owed.first().cloned() else { return };
        let is_sent = |entry: &&Entry| {
            let is_own = || StoredHead::decode(&entry.data.head).is_ok_and(|head| head.origin.is_none());
            region.as_ref().is_none_or(|region| is_own() && forward_to(entry, region) == Forward::Yes)
        };
        entries
            .iter()
            .filter(is_sent)
            .for_each(|entry| self.record.add(region.as_ref(), Amount::of_entry(&entry.data)));
        if through < last {
            self.record.owed[0].0.0 = through.next();
        } else {
            self.record.owed.remove(0);
        }
        // The note is as long as what is owed: writing it each time would take the square of that.
        let owed = self.record.owed.len();
        let note = (owed < SAVE_EVERY || owed.is_multiple_of(SAVE_EVERY)).then(|| self.encode_record(log.ledger));
        log.ledger.release_records(log.now, note, log.fx);
    }

    fn encode_record(&mut self, ledger: &ManagedLedger) -> String {
        if self.record.passed.series == 0 {
            self.record.passed.series = ledger.record_version();
        }
        // Names and numbers always serialise.
        serde_json::to_string(&self.record).unwrap_or_default()
    }

    /// Forgets the sizes of what was skipped, has expired, or belongs to a cursor that is gone.
    pub(crate) fn prune(&mut self, ledger: &ManagedLedger) {
        self.sizes.retain(|id, sizes| {
            forget_acked(sizes, ledger.cursor(*id));
            !sizes.is_empty()
        });
        if self.sizes.is_empty() {
            self.sizes.clear(); // An emptied tree keeps a node.
        }
    }
}

fn durable(ledger: &ManagedLedger, id: CursorId) -> Option<&Cursor> {
    ledger.cursor(id).filter(|cursor| cursor.kind() == CursorKind::Durable)
}

fn forget_acked(sizes: &mut BTreeMap<Position, Amount>, cursor: Option<&Cursor>) {
    let passed = cursor.map_or(Position::LATEST, Cursor::mark_delete);
    while let Some(first) = sizes.first_entry().filter(|first| *first.key() <= passed) {
        first.remove();
    }
}

/// What is not acknowledged up to `last`; that entry stands by itself, since a part of it may remain.
fn unacked_up_to(cursor: &Cursor, last: Position, ledger: &ManagedLedger) -> Vec<Span> {
    if last <= cursor.mark_delete() || !ledger.contains(last) {
        return Vec::new();
    }
    let acked = cursor.individually_acked().map(|(id, start, end)| (Position::new(id, start), Position::new(id, end)));
    let (mut spans, mut next) = (Vec::new(), ledger.next_position(cursor.mark_delete()));
    for (start, end) in acked.take_while(|(start, _)| *start <= last) {
        spans.extend((next < start).then(|| (next, ledger.previous_position(start))));
        next = ledger.next_position(end);
    }
    spans.extend((next < last).then(|| (next, ledger.previous_position(last))));
    spans.extend((next <= last).then_some((last, last)));
    spans
}
