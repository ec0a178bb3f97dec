//! Pending (sent but unacknowledged) entries of Shared and Key_Shared consumers, and redelivery counts.
//!
//! **Invariants**
//! - I1  an entry is pending with at most one consumer.
//! - I2  `unacked` of a consumer is the sum of the messages of its entries; `unacked_total` the sum over all consumers.

use api::client::ConsumerKey;
use base::{FixedMap, Position};
use std::collections::BTreeMap;

/// An entry that is pending with a consumer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PendingEntry {
    /// Messages of it that are not acknowledged.
    pub messages: u32,
    pub slot: u16,
}

#[derive(Debug, Default)]
struct Held {
    entries: BTreeMap<Position, PendingEntry>,
    unacked: u64,
}

/// All pending entries. Bounded by the limits on unacknowledged messages and by `ENTRIES_MAX`.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    holders: FixedMap<Position, ConsumerKey>,
    held: BTreeMap<ConsumerKey, Held>,
    unacked_total: u64,
}

/// Maximum pending entries per subscription, even if its limits are disabled.
pub(crate) const ENTRIES_MAX: usize = 1_000_000;
/// The same for a service's host. It exceeds what the service holds of all its topics together.
pub(crate) const HOST_ENTRIES_MAX: usize = 4_000_000;

impl Pending {
    pub(super) fn insert(&mut self, consumer: ConsumerKey, position: Position, entry: PendingEntry) {
        let before = self.holders.insert(position, consumer);
        assert!(before.is_none(), "Pending I1: {position} was sent while already pending");
        let held = self.held.entry(consumer).or_default();
        held.entries.insert(position, entry);
        // I2
        held.unacked += u64::from(entry.messages);
        self.unacked_total += u64::from(entry.messages);
    }

    /// The consumer that holds the entry.
    pub(super) fn holder(&self, position: Position) -> Option<ConsumerKey> {
        self.holders.get(&position).copied()
    }

    /// The entry, if this consumer holds it.
    pub(super) fn entry(&self, consumer: ConsumerKey, position: Position) -> Option<PendingEntry> {
        self.held.get(&consumer)?.entries.get(&position).copied()
    }

    /// Removes a pending entry and returns it with its consumer.
    pub(super) fn remove(&mut self, position: Position) -> Option<(ConsumerKey, PendingEntry)> {
        let consumer = self.holders.remove(&position)?;
        let held = self.held.get_mut(&consumer)?;
        let entry = held.entries.remove(&position)?;
        held.unacked -= u64::from(entry.messages);
        self.unacked_total -= u64::from(entry.messages);
        Some((consumer, entry))
    }

    /// Reduces a batch to `messages` unacknowledged ones; returns its consumer and the decrease.
    pub(super) fn shrink(&mut self, position: Position, messages: u32) -> Option<(ConsumerKey, u32)> {
        let consumer = self.holder(position)?;
        let held = self.held.get_mut(&consumer)?;
        let entry = held.entries.get_mut(&position)?;
        let less = entry.messages.saturating_sub(messages);
        entry.messages -= less;
        held.unacked -= u64::from(less);
        self.unacked_total -= u64::from(less);
        Some((consumer, less))
    }

    /// Removes and returns all entries of a consumer that left.
    pub(super) fn take_consumer(&mut self, consumer: ConsumerKey) -> BTreeMap<Position, PendingEntry> {
        let Some(held) = self.held.remove(&consumer) else { return BTreeMap::new() };
        for position in held.entries.keys() {
            self.holders.remove(position);
        }
        self.unacked_total -= held.unacked;
        held.entries
    }

    /// The entries of one consumer, ascending.
    pub(super) fn entries_of(&self, consumer: ConsumerKey) -> Vec<Position> {
        self.held.get(&consumer).map(|held| held.entries.keys().copied().collect()).unwrap_or_default()
    }

    /// Every entry at or below `position`, ascending per consumer.
    pub(super) fn up_to(&self, position: Position) -> Vec<Position> {
        self.held.values().flat_map(|held| held.entries.range(..=position).map(|(p, _)| *p)).collect()
    }

    /// Unacknowledged messages of one consumer.
    pub(super) fn unacked(&self, consumer: ConsumerKey) -> u64 {
        self.held.get(&consumer).map_or(0, |held| held.unacked)
    }

    /// Unacknowledged messages of `consumer`, by slot.
    pub(super) fn unacked_by_slot(&self, consumer: ConsumerKey) -> BTreeMap<u16, u64> {
        let mut by_slot = BTreeMap::new();
        for entry in self.held.get(&consumer).iter().flat_map(|held| held.entries.values()) {
            *by_slot.entry(entry.slot).or_default() += u64::from(entry.messages);
        }
        by_slot
    }

    pub(super) fn unacked_total(&self) -> u64 {
        self.unacked_total
    }

    /// Entries of all consumers.
    pub(super) fn len(&self) -> usize {
        self.holders.len()
    }
}

/// How often each entry was redelivered. Survives consumers, not the topic; only entries redelivered at least once cost
/// anything, and they leave when they are acknowledged.
#[derive(Debug, Default)]
pub(crate) struct RedeliveryCounts {
    counts: BTreeMap<Position, u32>,
}

/// Maximum entries with a redelivery count; further entries report 0.
const COUNTED_MAX: usize = 200_000;

impl RedeliveryCounts {
    pub(super) fn count(&self, position: Position) -> u32 {
        self.counts.get(&position).copied().unwrap_or(0)
    }

    pub(super) fn increment(&mut self, position: Position) {
        if self.counts.len() < COUNTED_MAX || self.counts.contains_key(&position) {
            let count = self.counts.entry(position).or_default();
            *count = count.saturating_add(1);
        }
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (Position, u32)> {
        self.counts.iter().map(|(position, count)| (*position, *count))
    }

    pub(super) fn extend(&mut self, counts: &[(Position, u32)]) {
        self.counts.extend(counts.iter().copied());
    }

    pub(super) fn forget(&mut self, position: Position) {
        self.counts.remove(&position);
    }

    /// Everything at or below `position` is acknowledged.
    pub(super) fn forget_up_to(&mut self, position: Position) {
        while let Some((&first, _)) = self.counts.first_key_value().filter(|(first, _)| **first <= position) {
            self.counts.remove(&first);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.counts.len()
    }

    pub(super) fn clear(&mut self) {
        self.counts.clear();
    }
}
