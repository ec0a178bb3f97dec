//! Slot rebalancing for auto-split Key_Shared consumers on join and leave.
//!
//! A new consumer takes from the largest shares, at range borders so that two donors yield one range. A leaving consumer's ranges
//! go to their neighbours, or else to the smallest shares. Nothing else moves, because a moved slot has to drain first. The work
//! is proportional to the ranges that move, not to the number of consumers.
//!
//! **Invariants**
//! - I1  every share is within [`TOLERANCE_PERCENT`] of the mean, plus rounding to whole slots.
//! - I2  no consumer has more than [`RANGES_MAX`] ranges.
//! - I3  a new consumer takes about the mean share, and the others lose nothing when one leaves, unless I2 requires it.

use super::slot_table::{SLOTS, SlotTable, Span};
use api::client::ConsumerKey;

/// Allowed deviation of a share from the mean. Less would fragment the ranges, and key hashing adds variance anyway.
pub(super) const TOLERANCE_PERCENT: u32 = 2;
/// Maximum ranges per consumer; beyond it all slots are reassigned.
pub(crate) const RANGES_MAX: usize = 128;

/// One join or leave.
#[derive(Debug)]
pub(crate) struct Rebalance<'a> {
    table: &'a mut SlotTable,
    /// The smallest and largest share that I1 allows afterwards.
    low: u32,
    high: u32,
    /// Slots that may still move without being needed to bring a share within these bounds.
    free: u32,
    /// Slots that moved, each with its former owner.
    moved: Vec<Span>,
    is_fragmented: bool,
}

impl<'a> Rebalance<'a> {
    fn new(table: &'a mut SlotTable, consumers: u32) -> Self {
        let low = (SLOTS / consumers).min((SLOTS * (100 - TOLERANCE_PERCENT)).div_ceil(consumers * 100));
        let high = SLOTS.div_ceil(consumers).max(SLOTS * (100 + TOLERANCE_PERCENT) / (consumers * 100));
        Self { table, low, high, free: 0, moved: Vec::new(), is_fragmented: false }
    }

    /// Gives a new consumer its share. Returns the slots that moved, with their former owners.
    pub(super) fn join(table: &'a mut SlotTable, consumer: ConsumerKey) -> Vec<Span> {
        let consumers = count(table.owners() + 1);
        if consumers == 1 {
            let all = Span { start: 0, end: SLOTS, owner: consumer };
            table.insert(all);
            return vec![all];
        }
        let mut rebalance = Self::new(table, consumers);
        let excess = sum_up_to(
            rebalance.table.shares().rev().map(|(share, _)| share.saturating_sub(rebalance.high)),
            rebalance.high,
        );
        let mut wanted = excess.max(SLOTS / consumers); // I1, I3
        rebalance.free = wanted - excess;
        while let Some(taken) = rebalance.take_from_largest(consumer, wanted).filter(|taken| *taken > 0) {
            wanted -= taken;
        }
        rebalance.finish()
    }

    /// Divides a consumer's slots among the others. Returns the slots that moved, with their former owners.
    pub(super) fn leave(table: &'a mut SlotTable, consumer: ConsumerKey) -> Vec<Span> {
        let share = table.share(consumer);
        let consumers = count(table.owners());
        if share == 0 || consumers == 1 {
            return table.remove_owner(consumer);
        }
        let mut rebalance = Self::new(table, consumers - 1);
        let others = rebalance.table.shares().filter(|(_, owner)| *owner != consumer);
        rebalance.free = share - sum_up_to(others.map(|(share, _)| rebalance.low.saturating_sub(share)), share);
        while rebalance.give_widest(consumer).is_some() {}
        rebalance.finish()
    }

    /// Takes up to `wanted` slots on both sides of one border of the largest share; returns how many.
    fn take_from_largest(&mut self, consumer: ConsumerKey, wanted: u32) -> Option<u32> {
        let (_, donor) = self.table.shares().rev().find(|(_, owner)| *owner != consumer)?;
        let span = self.table.spans_of(donor).next()?;
        let other = |span: Option<Span>| span.filter(|span| span.owner != consumer);
        let below = other(self.table.before(span.start));
        let above = other(self.table.at(span.end));
        let share = |span: Option<Span>| span.map_or(0, |span| self.table.share(span.owner));
        let (border, neighbour) = if share(above) >= share(below) { (span.end, above) } else { (span.start, below) };
        let mut taken = 0;
        for from in [Some(span), neighbour].into_iter().flatten() {
            let share = self.table.share(from.owner);
            let excess = share.saturating_sub(self.high);
            let slots = from.width().min(share.saturating_sub(self.low)).min(excess + self.free).min(wanted - taken);
            self.transfer(from, border, slots, consumer, excess);
            taken += slots;
        }
        Some(taken)
    }

    /// Gives away as much of the consumer's widest span as one receiver can take; `None` if it has no span left.
    fn give_widest(&mut self, consumer: ConsumerKey) -> Option<()> {
        let span = self.table.spans_of(consumer).next()?;
        let takes = |share: u32| {
            span.width().min(self.high.saturating_sub(share)).min(self.low.saturating_sub(share) + self.free)
        };
        let sides = [(self.table.before(span.start), span.start), (self.table.at(span.end), span.end)];
        let neighbours = sides.into_iter().filter_map(|(neighbour, border)| {
            let owner = neighbour?.owner;
            Some(((self.table.share(owner), owner), border)).filter(|((share, _), _)| takes(*share) > 0)
        });
        let smallest = || Some((self.table.shares().find(|(_, owner)| *owner != consumer)?, span.start));
        let ((share, receiver), border) = neighbours.min().or_else(smallest)?;
        let slots = Some(takes(share)).filter(|slots| *slots > 0).unwrap_or_else(|| span.width());
        self.transfer(span, border, slots, receiver, self.low.saturating_sub(share));
        Some(())
    }

    /// Moves `slots` from the end of `from` that lies at `border`. I1 requires `needed` of them to move.
    fn transfer(&mut self, from: Span, border: u32, slots: u32, to: ConsumerKey, needed: u32) {
        if slots == 0 {
            return;
        }
        let start = if border == from.start { border } else { border - slots };
        let part = Span { start, end: start + slots, ..from };
        self.table.transfer(from, Span { owner: to, ..part });
        self.moved.push(part);
        self.free = self.free.saturating_sub(slots.saturating_sub(needed));
        self.is_fragmented |= self.table.span_count(to) > RANGES_MAX;
    }

    /// I2: reassigns all slots, one range per consumer, if a consumer has too many ranges.
    fn finish(mut self) -> Vec<Span> {
        if self.is_fragmented {
            let old = std::mem::take(self.table);
            let border = |nth: usize| count(nth * SLOTS as usize / old.owners());
            for (nth, (_, owner)) in old.shares().enumerate() {
                self.table.insert(Span { start: border(nth), end: border(nth + 1), owner });
            }
            self.moved.extend(old.iter());
        }
        self.moved
    }
}

/// The sum of descending terms, at most `limit`; stops at the first zero.
fn sum_up_to(terms: impl Iterator<Item = u32>, limit: u32) -> u32 {
    terms.take_while(|term| *term > 0).take(limit as usize).sum::<u32>().min(limit)
}

pub(crate) fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(SLOTS)
}
