//! Key_Shared hash range assignment: the 65,536 key hash slots, divided among consumers.
//!
//! In auto-split mode the broker divides all slots evenly (`rebalance`). In sticky mode every consumer specifies its own ranges.
//!
//! **Invariants**
//! - I1  no slot has two owners, and no two ranges of one auto-split consumer touch.
//! - I2  auto-split: while there are consumers, every slot has an owner and every consumer at least one range.
//! - I3  sticky: a consumer owns exactly the slots that it specified.
//!
//! **Out of scope**  Whether a slot's messages may go to its owner yet (`draining`), permits (`shared`).

use super::rebalance::Rebalance;
use super::slot_table::{SLOTS, SlotTable, Span};
use api::client::{ConsumerKey, ConsumerSpec, KeySharedMode};
use api::event::{BrokerError, ErrorCode};
use std::collections::{BTreeMap, BTreeSet};

/// Slots from `start` to `end`, both inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SlotRange {
    pub start: u16,
    pub end: u16,
}

impl SlotRange {
    fn of(span: Span) -> Self {
        let slot = |slot: u32| u16::try_from(slot).unwrap_or(u16::MAX);
        Self { start: slot(span.start), end: slot(span.end - 1) }
    }
}

/// Ranges whose owner changed, each with its former owner; where there was none, with the new one.
pub type MovedRanges = Vec<(SlotRange, ConsumerKey)>;

fn moved(spans: impl IntoIterator<Item = Span>) -> MovedRanges {
    spans.into_iter().map(|span| (SlotRange::of(span), span.owner)).collect()
}

/// Why a consumer gets no range.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RangeError {
    #[error("no range is left to split: {consumers} consumers share 65536 hash slots")]
    NothingToSplit { consumers: usize },
    #[error("a sticky Key_Shared consumer must name at least one hash range")]
    NoRange,
    #[error("hash range [{start}, {end}] is not within 0 to 65535 or ends before it starts")]
    Malformed { start: i32, end: i32 },
    #[error("hash range [{start}, {end}] overlaps [{with_start}, {with_end}] of the same or another consumer")]
    Overlap { start: u16, end: u16, with_start: u16, with_end: u16 },
}

impl From<RangeError> for BrokerError {
    fn from(error: RangeError) -> Self {
        (ErrorCode::HashRangeConflict, error.to_string())
    }
}

/// The division of the slots among consumers.
#[derive(Clone, Debug, Default)]
pub struct KeyRanges {
    table: SlotTable,
}

impl KeyRanges {
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a consumer in the mode that it asks for.
    pub(crate) fn add(&mut self, spec: &ConsumerSpec) -> Result<MovedRanges, RangeError> {
        match spec.key_shared.as_ref().map(|key_shared| &key_shared.mode) {
            None | Some(KeySharedMode::AutoSplit) => self.add_auto(spec.key),
            Some(KeySharedMode::Sticky(named)) => self.add_sticky(spec.key, named),
        }
    }

    /// Gives `consumer` its share of all slots.
    ///
    /// # Errors
    /// [`RangeError::NothingToSplit`] when there are as many consumers as slots.
    pub fn add_auto(&mut self, consumer: ConsumerKey) -> Result<MovedRanges, RangeError> {
        assert!(self.table.share(consumer) == 0, "KeyRanges I2: a newcomer has no range yet");
        if self.table.owners() >= SLOTS as usize {
            return Err(RangeError::NothingToSplit { consumers: self.table.owners() });
        }
        Ok(moved(Rebalance::join(&mut self.table, consumer)))
    }

    /// Divides the slots of an auto-split consumer that left among the others (I2). Unknown consumers own nothing.
    pub fn remove_auto(&mut self, consumer: ConsumerKey) -> MovedRanges {
        moved(Rebalance::leave(&mut self.table, consumer))
    }

    /// Gives a new consumer exactly the named ranges, `(start, end)` inclusive.
    ///
    /// # Errors
    /// [`RangeError`] when there is none, one is malformed, or two overlap; nothing changed then.
    pub fn add_sticky(&mut self, consumer: ConsumerKey, named: &[(i32, i32)]) -> Result<MovedRanges, RangeError> {
        if named.is_empty() {
            return Err(RangeError::NoRange);
        }
        if let Err(error) = named.iter().try_for_each(|range| self.add_sticky_range(consumer, *range)) {
            self.table.remove_owner(consumer);
            return Err(error);
        }
        Ok(moved(self.table.spans_of(consumer)))
    }

    fn add_sticky_range(&mut self, owner: ConsumerKey, (start, end): (i32, i32)) -> Result<(), RangeError> {
        let (start, end) = match (u16::try_from(start), u16::try_from(end)) {
            (Ok(start), Ok(end)) if start <= end => (start, end),
            _ => return Err(RangeError::Malformed { start, end }),
        };
        let span = Span { start: start.into(), end: u32::from(end) + 1, owner };
        if let Some(with) = self.table.overlapping(span.start, span.end).next().map(SlotRange::of) {
            return Err(RangeError::Overlap { start, end, with_start: with.start, with_end: with.end }); // I1
        }
        self.table.insert(span);
        Ok(())
    }

    /// The owners of ranges that overlap `named`; empty if one of those is malformed.
    pub fn owners_within(&self, named: &[(i32, i32)]) -> BTreeSet<ConsumerKey> {
        let slots = |&(start, end): &(i32, i32)| Some((u16::try_from(start).ok()?, u16::try_from(end).ok()?));
        let Some(mut named) = named.iter().map(slots).collect::<Option<Vec<_>>>() else { return BTreeSet::new() };
        named.sort_unstable();
        let mut owners = BTreeSet::new();
        // Visit each slot once, however often it is listed.
        let mut seen_up_to = None;
        for (start, end) in named {
            let start = seen_up_to.map_or(Some(start), |seen: u16| Some(start.max(seen.checked_add(1)?)));
            let Some(start) = start.filter(|start| *start <= end) else { continue };
            owners.extend(self.table.overlapping(start.into(), u32::from(end) + 1).map(|span| span.owner));
            seen_up_to = Some(end);
        }
        owners
    }

    /// Removes the ranges of a sticky consumer that left; they stay unowned (I3).
    pub fn remove_sticky(&mut self, consumer: ConsumerKey) -> MovedRanges {
        moved(self.table.remove_owner(consumer))
    }

    /// The owner of `slot`.
    pub fn owner(&self, slot: u16) -> Option<ConsumerKey> {
        self.table.at(slot.into()).map(|span| span.owner)
    }

    /// The ranges of one consumer, ascending.
    pub fn ranges_of(&self, consumer: ConsumerKey) -> Vec<SlotRange> {
        let mut ranges: Vec<SlotRange> = self.table.spans_of(consumer).map(SlotRange::of).collect();
        ranges.sort_unstable();
        ranges
    }

    /// The ranges of every consumer, ascending.
    pub fn by_owner(&self) -> BTreeMap<ConsumerKey, Vec<SlotRange>> {
        self.table.shares().map(|(_, owner)| (owner, self.ranges_of(owner))).collect()
    }

    /// All ranges, ascending, with their owners.
    pub fn iter(&self) -> impl Iterator<Item = (SlotRange, ConsumerKey)> + '_ {
        self.table.iter().map(|span| (SlotRange::of(span), span.owner))
    }
}
