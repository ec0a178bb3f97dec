//! Outgoing traffic of a topic: entries sent to consumers and other regions, and acknowledged by them.
//!
//! An entry is counted when it is acknowledged. The sums are stored as the log's note, in the same cursor ledger record as the
//! acknowledgement. Entry sizes are remembered at dispatch. An entry of unknown size, such as one that a previous owner sent, is
//! *owed*: the record lists it until the topic has read it.
//!
//! **Invariants**
//! - I1  an entry is counted when a cursor first has all of it acknowledged, and never for a rejected acknowledgement.
//! - I2  an entry is counted at most once per region, however often its link rewinds or restarts.
//! - I3  at most [`OWED_MAX`] ranges are owed; further ones stay uncounted.
//!
//! **Out of scope**  Reading owed entries (`topic::accounting::account`).

use api::client::SubType;
use api::usage::{Amount, Meter, Usage};
use base::{Effects, Now, Position, RegionName, untouched};
use entry::EntryView;
use link::{Forward, LinkEntry};
use managed::{AckSet, Cursor, CursorId, CursorKind, Entry, ManagedEffect, ManagedLedger};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use wire::stored::StoredHead;

const OWED_MAX: usize = 4_000;
/// While at least this many ranges are owed, the record is saved only once per this many counted ranges.
const SAVE_EVERY: usize = 128;
/// Entry sizes remembered for a cursor with in-order acks, plus one per ack hole. Entries beyond that are owed as one range.
const SIZES_IN_ORDER_MAX: usize = 50_000;
/// The limit for out-of-order acks: as many entries as consumers may hold unacknowledged.
const SIZES_MAX: usize = 1_000_000;
/// The limit while the tenant is short of memory.
const SIZES_SHORT_MAX: usize = 100;

/// An inclusive range of entries.
pub type Span = (Position, Position);

/// A log with the time and the effect list that its operations need.
pub struct LogAccess<'a> {
    pub now: Now,
    pub ledger: &'a mut ManagedLedger,
    pub fx: &'a mut Effects<ManagedEffect>,
}

/// The outflow state that is saved with the cursors.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OutflowRecord {
    pub passed: OutflowTotals,
    /// The last counted position per region (I2).
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    links: BTreeMap<RegionName, Position>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    owed: Vec<OwedRange>,
}

/// Acknowledged entries that must be read before they can be counted. Stored as `[[first, last], region]`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "(Span, Option<RegionName>)", into = "(Span, Option<RegionName>)")]
struct OwedRange {
    first: Position,
    last: Position,
    /// The receiving region; `None` for a subscription.
    region: Option<RegionName>,
}

impl From<(Span, Option<RegionName>)> for OwedRange {
    fn from(((first, last), region): (Span, Option<RegionName>)) -> Self {
        Self { first, last, region }
    }
}

impl From<OwedRange> for (Span, Option<RegionName>) {
    fn from(range: OwedRange) -> Self {
        ((range.first, range.last), range.region)
    }
}

/// Counts one topic's outgoing traffic.
#[derive(Debug, Default)]
pub struct Outflow {
    pub record: OutflowRecord,
    /// Sizes of sent, unacknowledged entries.
    sizes: BTreeMap<CursorId, BTreeMap<Position, Amount>>,
    /// Usage that is not stored with a cursor, since the accountant last took it.
    egress: Amount,
    reader_out: Amount,
    pub(crate) delivered: Amount,
    /// Entries may be owed, in memory or in the durable record.
    pub may_owe: bool,
}

untouched!(Outflow);

impl OutflowRecord {
    pub fn durable(ledger: &ManagedLedger) -> Option<Self> {
        serde_json::from_str(ledger.cursors().durable_annotation()?).ok()
    }

    /// The oldest owed entry.
    pub fn oldest_owed(&self) -> Option<Position> {
        self.owed.iter().map(|range| range.first).min()
    }

    /// The next owed range to read.
    pub fn next_owed(&self) -> Option<Span> {
        self.owed.first().map(|range| (range.first, range.last))
    }

    fn add(&mut self, region: Option<&RegionName>, amount: Amount) {
        let total = if region.is_some() { &mut self.passed.replicated } else { &mut self.passed.out };
        *total += amount;
    }

    fn add_owed(&mut self, (first, last): Span, region: Option<&RegionName>, ledger: &ManagedLedger) {
        if let Some(previous) = self.owed.last_mut()
            && previous.region.as_ref() == region
            && previous.last < first
            && ledger.chain().next(previous.last) == first
        {
            previous.last = last;
        } else if self.owed.len() < OWED_MAX {
            self.owed.push(OwedRange { first, last, region: region.cloned() }); // I3
        }
    }
}

impl Outflow {
    // ---- sending ----

    /// Counts the delivery of `messages` messages of an entry to a consumer.
    pub(crate) fn count_delivery(
        &mut self,
        ledger: &ManagedLedger,
        cursor: CursorId,
        kind: SubType,
        entry: &Entry,
        messages: u32,
        is_short_of_memory: bool,
    ) {
        let sent = Amount::of(messages, entry.data.body.len());
        self.egress += sent;
        let Some(acks) = durable(ledger, cursor) else {
            self.reader_out += sent;
            return;
        };
        let max = match kind {
            _ if is_short_of_memory => SIZES_SHORT_MAX,
            SubType::Exclusive | SubType::Failover => SIZES_IN_ORDER_MAX + acks.holes(),
            SubType::Shared | SubType::KeyShared => SIZES_MAX,
        };
        // Evict entries that a consumer has skipped; otherwise every later entry would have to be read a second time.
        if let Some(sizes) = self.sizes.get_mut(&cursor).filter(|sizes| sizes.len() >= max && acks.holes() > 0)
            && let Some(oldest) = sizes.first_entry().filter(|oldest| *oldest.key() < acks.last_acked())
        {
            oldest.remove();
        }
        self.remember(cursor, entry.position, Amount::of_entry(&entry.data), max);
    }

    /// Counts a value that a lookup by key has returned, as a delivery to a reader.
    pub fn count_lookup(&mut self, sent: Amount) {
        self.egress += sent;
        self.delivered += sent;
        self.reader_out += sent;
    }

    /// The entries whose sizes are remembered for a cursor.
    pub(crate) fn remembered(&self, cursor: CursorId) -> usize {
        self.sizes.get(&cursor).map_or(0, BTreeMap::len)
    }

    pub fn count_egress(&mut self, sent: Amount) {
        self.egress += sent;
    }

    /// Remembers the sizes of entries that a link has read.
    pub fn record_link_read(&mut self, cursor: CursorId, entries: &[LinkEntry]) {
        for entry in entries {
            let size = if entry.forward == Forward::Yes { Amount::of_entry(&entry.data) } else { Amount::default() };
            self.remember(cursor, entry.position, size, SIZES_IN_ORDER_MAX);
        }
    }

    /// Counts as zero an entry that the subscription acknowledges itself, without delivery, or that a service's host reads.
    pub(crate) fn record_dropped(&mut self, cursor: CursorId, position: Position) {
        self.remember(cursor, position, Amount::default(), usize::MAX);
    }

    fn remember(&mut self, cursor: CursorId, position: Position, size: Amount, max: usize) {
        let sizes = self.sizes.entry(cursor).or_default();
        if sizes.len() < max {
            sizes.insert(position, size);
        }
    }

    /// Takes the egress and the traffic to readers since the last call.
    pub fn take_unmarked(&mut self) -> Usage {
        let mut usage = Usage::default();
        usage[Meter::Egress] = std::mem::take(&mut self.egress);
        usage[Meter::Delivered] = std::mem::take(&mut self.delivered);
        usage[Meter::Out] = std::mem::take(&mut self.reader_out);
        usage
    }

    // ---- acknowledging ----

    /// [`ManagedLedger::ack_each`] with accounting. The entries must be distinct.
    pub(crate) fn ack_each(&mut self, log: LogAccess<'_>, id: CursorId, acks: &[(Position, Option<AckSet>)], ctx: u64) {
        let is_open = |position: &Position| durable(log.ledger, id).is_some_and(|cursor| !cursor.is_acked(*position));
        let spans: Vec<Span> = acks.iter().map(|(position, _)| *position).filter(is_open).map(|at| (at, at)).collect();
        log.ledger.hold_records();
        log.ledger.ack_each(log.now, id, acks, ctx, log.fx);
        self.count(log, id, None, spans);
    }

    /// [`ManagedLedger::ack_up_to`] with accounting.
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

    /// Cumulative ack on a link's cursor: its region has everything up to `last`.
    pub fn ack_link(&mut self, log: LogAccess<'_>, region: &RegionName, id: CursorId, last: Position, ctx: u64) {
        let passed = log.ledger.cursor(id).map(Cursor::mark_delete).max(self.record.links.get(region).copied()); // I2
        let first = log.ledger.chain().next(passed.unwrap_or(last));
        log.ledger.hold_records();
        log.ledger.ack_up_to(log.now, id, last, None, ctx, log.fx);
        self.count(log, id, Some(region), if first <= last { vec![(first, last)] } else { Vec::new() });
    }

    /// Counts the spans that the cursor has acknowledged by now (I1), and releases the held cursor record.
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
                    end = sizes.range(next..=last).next().map_or(last, |(known, _)| ledger.chain().previous(*known));
                    self.record.add_owed((next, end), region, ledger);
                    self.may_owe = true;
                }
                next = ledger.chain().next(end).max(end.next());
            }
            if let Some(region) = region {
                self.record.links.insert(region.clone(), last);
            }
        }
        forget_acked(sizes, ledger.cursor(id));
        assert!(self.record.owed.len() <= OWED_MAX, "Outflow I3");
        // The totals go into the same cursor record as the acknowledgement, so a crash keeps both or neither.
        let note = if spans.is_empty() { None } else { Some(self.encode_record(ledger)) };
        log.ledger.release_records(log.now, note, log.fx);
    }

    /// Counts the first owed range up to `through`; `entries` are those of its entries that the log still has.
    pub fn count_owed(&mut self, log: LogAccess<'_>, entries: &[Entry], through: Position) {
        let Some(OwedRange { last, region, .. }) = self.record.owed.first().cloned() else { return };
        let is_sent = |entry: &&Entry| {
            let is_own = || StoredHead::decode(&entry.data.head).is_ok_and(|head| head.origin.is_none());
            region.as_ref().is_none_or(|region| is_own() && forward_to(entry, region) == Forward::Yes)
        };
        for entry in entries.iter().filter(is_sent) {
            self.record.add(region.as_ref(), Amount::of_entry(&entry.data));
        }
        if through < last {
            self.record.owed[0].first = through.next();
        } else {
            self.record.owed.remove(0);
        }
        // The record grows with the number of owed ranges, so writing it every time would be quadratic.
        let owed = self.record.owed.len();
        let is_save_due = owed < SAVE_EVERY || owed.is_multiple_of(SAVE_EVERY);
        let note = if is_save_due { Some(self.encode_record(log.ledger)) } else { None };
        log.ledger.release_records(log.now, note, log.fx);
    }

    fn encode_record(&mut self, ledger: &ManagedLedger) -> String {
        if self.record.passed.series == 0 {
            self.record.passed.series = ledger.store().committed_version();
        }
        // Names and numbers always serialise.
        serde_json::to_string(&self.record).unwrap_or_default()
    }

    /// Drops the sizes of skipped and expired entries, and those of deleted cursors.
    pub fn prune(&mut self, ledger: &ManagedLedger) {
        self.sizes.retain(|id, sizes| {
            forget_acked(sizes, ledger.cursor(*id));
            !sizes.is_empty()
        });
        if self.sizes.is_empty() {
            self.sizes.clear(); // An emptied `BTreeMap` keeps a node allocated.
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

/// The unacknowledged spans up to `last`. That entry is a span of its own, since part of its batch may stay unacknowledged.
fn unacked_up_to(cursor: &Cursor, last: Position, ledger: &ManagedLedger) -> Vec<Span> {
    if last <= cursor.mark_delete() || !ledger.chain().contains(last) {
        return Vec::new();
    }
    let acked = cursor.individually_acked().map(|(id, start, end)| (Position::new(id, start), Position::new(id, end)));
    let mut spans = Vec::new();
    let mut next = ledger.chain().next(cursor.mark_delete());
    for (start, end) in acked.take_while(|(start, _)| *start <= last) {
        if next < start {
            spans.push((next, ledger.chain().previous(start)));
        }
        next = ledger.chain().next(end);
    }
    if next < last {
        spans.push((next, ledger.chain().previous(last)));
    }
    if next <= last {
        spans.push((last, last));
    }
    spans
}

/// Traffic acknowledged by a topic's cursors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutflowTotals {
    /// Changes, and the sums restart, after a version without accounting has written the cursors.
    pub series: u64,
    pub out: Amount,
    pub replicated: Amount,
}

impl OutflowTotals {
    pub fn is_none(&self) -> bool {
        *self == Self::default()
    }
}

pub fn forward_to(entry: &Entry, region: &RegionName) -> Forward {
    let Ok(view) = EntryView::of(&entry.data) else { return Forward::Yes };
    let listed =
        view.replicate_to.is_empty() || view.replicate_to.iter().any(|name| name == region.as_str().as_bytes());
    if listed { Forward::Yes } else { Forward::Skip }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owed_range_is_stored_as_nested_arrays() {
        let first = Position::new(base::LedgerId(7), 1);
        let last = Position::new(base::LedgerId(7), 5);
        let stored = serde_json::json!([[first, last], "west"]);
        let range: OwedRange = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!((range.first, range.last), (first, last));
        assert_eq!(serde_json::to_value(range).unwrap(), stored);
    }
}
