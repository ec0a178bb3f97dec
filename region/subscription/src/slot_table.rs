//! The owners of Key_Shared hash slots, indexed by slot, by consumer and by size of share. Every change takes logarithmic time.
//!
//! **Out of scope**  Which slots a consumer gets (`key_shared`, `rebalance`).
//!
//! **Tests**  `tests_parts.rs`.

use api::client::ConsumerKey;
use std::collections::{BTreeMap, BTreeSet};

/// The number of slots.
pub(crate) const SLOTS: u32 = 1 << 16;

/// The slots `start..end` and their owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Span {
    pub start: u32,
    pub end: u32,
    pub owner: ConsumerKey,
}

impl Span {
    pub(super) fn width(self) -> u32 {
        self.end - self.start
    }
}

#[derive(Clone, Debug, Default)]
struct Owned {
    share: u32,
    /// Width and start of each span.
    spans: BTreeSet<(u32, u32)>,
}

/// Non-overlapping spans.
#[derive(Clone, Debug, Default)]
pub(crate) struct SlotTable {
    by_start: BTreeMap<u32, Span>,
    by_owner: BTreeMap<ConsumerKey, Owned>,
    by_share: BTreeSet<(u32, ConsumerKey)>,
}

impl SlotTable {
    /// Consumers that own a slot.
    pub(super) fn owners(&self) -> usize {
        self.by_owner.len()
    }

    /// The number of slots that `owner` has.
    pub(super) fn share(&self, owner: ConsumerKey) -> u32 {
        self.by_owner.get(&owner).map_or(0, |owned| owned.share)
    }

    /// Owners with their shares, smallest first.
    pub(super) fn shares(&self) -> impl DoubleEndedIterator<Item = (u32, ConsumerKey)> + '_ {
        self.by_share.iter().copied()
    }

    /// The spans of `owner`, widest first.
    pub(super) fn spans_of(&self, owner: ConsumerKey) -> impl Iterator<Item = Span> + '_ {
        let spans = self.by_owner.get(&owner).into_iter().flat_map(|owned| owned.spans.iter().rev());
        spans.map(move |&(width, start)| Span { start, end: start + width, owner })
    }

    pub(super) fn span_count(&self, owner: ConsumerKey) -> usize {
        self.by_owner.get(&owner).map_or(0, |owned| owned.spans.len())
    }

    /// The span that contains `slot`.
    pub(super) fn at(&self, slot: u32) -> Option<Span> {
        self.overlapping(slot, slot + 1).next()
    }

    /// The span that contains the slot before `border`.
    pub(super) fn before(&self, border: u32) -> Option<Span> {
        self.at(border.checked_sub(1)?)
    }

    /// The spans that overlap `start..end`, descending.
    pub(super) fn overlapping(&self, start: u32, end: u32) -> impl Iterator<Item = Span> + '_ {
        self.by_start.range(..end).rev().map(|(_, span)| *span).take_while(move |span| span.end > start)
    }

    /// All spans, ascending.
    pub(super) fn iter(&self) -> impl Iterator<Item = Span> + '_ {
        self.by_start.values().copied()
    }

    /// Assigns slots that have no owner.
    pub(super) fn insert(&mut self, span: Span) {
        self.link(span);
        self.resize(span.owner, |share| share + span.width());
    }

    /// Leaves the slots of `owner` without an owner, and returns them.
    pub(super) fn remove_owner(&mut self, owner: ConsumerKey) -> Vec<Span> {
        let spans: Vec<Span> = self.spans_of(owner).collect();
        spans.iter().for_each(|span| self.unlink(*span));
        self.resize(owner, |_| 0);
        spans
    }

    /// Cuts `part` out of the span `from`, and merges it with adjacent spans of its new owner.
    pub(super) fn transfer(&mut self, from: Span, part: Span) {
        self.unlink(from);
        let rest = [Span { end: part.start, ..from }, Span { start: part.end, ..from }];
        rest.into_iter().filter(|rest| rest.width() > 0).for_each(|rest| self.link(rest));
        let mut merged = part;
        for neighbour in [self.before(part.start), self.at(part.end)].into_iter().flatten() {
            if neighbour.owner == part.owner {
                self.unlink(neighbour);
                merged.start = merged.start.min(neighbour.start);
                merged.end = merged.end.max(neighbour.end);
            }
        }
        self.link(merged);
        self.resize(from.owner, |share| share - part.width());
        self.resize(part.owner, |share| share + part.width());
    }

    fn link(&mut self, span: Span) {
        self.by_start.insert(span.start, span);
        self.by_owner.entry(span.owner).or_default().spans.insert((span.width(), span.start));
    }

    fn unlink(&mut self, span: Span) {
        self.by_start.remove(&span.start);
        if let Some(owned) = self.by_owner.get_mut(&span.owner) {
            owned.spans.remove(&(span.width(), span.start));
        }
    }

    fn resize(&mut self, owner: ConsumerKey, new_share: impl FnOnce(u32) -> u32) {
        let Some(owned) = self.by_owner.get_mut(&owner) else { return };
        self.by_share.remove(&(owned.share, owner));
        owned.share = new_share(owned.share);
        if owned.share == 0 {
            self.by_owner.remove(&owner);
        } else {
            self.by_share.insert((owned.share, owner));
        }
    }
}
