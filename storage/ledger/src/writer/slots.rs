//! Failure detection for the bookies of the current ensemble.
//!
//! An entry leaves the pending window at its ack quorum, so a dead bookie beyond the quorum would go unnoticed there. This module
//! tracks the last entry sent to and acknowledged by each slot; a slot with an outstanding add that does not respond within the
//! add timeout becomes a suspect. Entries confirmed without a slot's ack are tracked until the ack arrives, so that the metadata
//! can record missing replicas.
//!
//! **Invariants**
//! - I1  a slot without outstanding adds has no timeout.
//! - I2  any ack clears the suspicion: only a timeout, a rejection or unavailability makes a suspect.

use super::unacked::UnackedRuns;
use crate::{ReplicationConfig, SlotSet};
use base::{EntryId, Mono, earliest};
use std::time::Duration;

#[derive(Clone, Debug, Hash)]
struct Slot {
    sent_up_to: EntryId,
    acked_up_to: EntryId,
    /// Since when an add has been outstanding without any response.
    waiting_since: Option<Mono>,
    unacked: UnackedRuns,
}

impl Slot {
    fn fresh() -> Self {
        Self {
            sent_up_to: EntryId::NONE,
            acked_up_to: EntryId::NONE,
            waiting_since: None,
            unacked: UnackedRuns::default(),
        }
    }
}

/// The slots of one writer's current ensemble.
#[derive(Clone, Debug, Hash)]
pub(super) struct SlotMonitor {
    slots: Box<[Slot]>,
    suspects: SlotSet,
    /// Slots that are vacant or whose bookies are unavailable.
    absent: SlotSet,
    replication: ReplicationConfig,
    /// Half the size of a `Duration`; every open ledger has it.
    timeout_ns: u64,
}

impl SlotMonitor {
    pub(super) fn new(replication: ReplicationConfig, timeout: Duration) -> Self {
        let slots = (0..replication.ensemble()).map(|_| Slot::fresh()).collect();
        let timeout_ns = u64::try_from(timeout.as_nanos()).unwrap_or(u64::MAX);
        Self { slots, suspects: SlotSet::EMPTY, absent: SlotSet::EMPTY, replication, timeout_ns }
    }

    pub(super) fn record_sent(&mut self, now: Mono, slot: u32, entry: EntryId) {
        if let Some(slot) = self.slot_mut(slot) {
            slot.sent_up_to = slot.sent_up_to.max(entry);
            // A resent old entry has its own deadline.
            if slot.acked_up_to < slot.sent_up_to {
                slot.waiting_since = slot.waiting_since.or(Some(now));
            }
        }
    }

    pub(super) fn record_acked(&mut self, now: Mono, slot: u32, entry: EntryId) {
        self.suspects.remove(slot); // I2
        if let Some(slot) = self.slot_mut(slot) {
            slot.acked_up_to = slot.acked_up_to.max(entry);
            slot.unacked.remove(entry);
            slot.waiting_since = (slot.acked_up_to < slot.sent_up_to).then_some(now); // I1
        }
    }

    pub(super) fn suspect(&mut self, slots: SlotSet) {
        self.suspects = self.suspects.union(slots);
    }

    /// The entry was confirmed; these slots have not acknowledged it.
    pub(super) fn record_confirmed(&mut self, entry: EntryId, missing: SlotSet) {
        for index in missing.iter() {
            let previous = self.replication.previous_of(entry, index);
            if let Some(slot) = self.slot_mut(index) {
                slot.unacked.insert(previous, entry);
            }
        }
    }

    /// The confirmed entries that a slot has not acknowledged, as runs from the first to the last.
    pub(super) fn unacked(&self, slot: u32) -> impl Iterator<Item = (EntryId, EntryId)> {
        let slot = usize::try_from(slot).ok().and_then(|index| self.slots.get(index));
        slot.into_iter().flat_map(|slot| slot.unacked.runs())
    }

    /// Marks the slot's bookie as unavailable.
    pub(super) fn suspect_absent(&mut self, slot: u32) {
        self.absent.insert(slot);
    }

    /// Marks the slot's bookie as available.
    pub(super) fn clear_absence(&mut self, slot: u32) {
        self.absent.remove(slot);
    }

    /// Marks timed-out slots as suspects. Their timer restarts only with the next entry, so that an idle ledger has no deadline.
    pub(super) fn check_timeouts(&mut self, now: Mono) {
        for (slot, index) in self.slots.iter_mut().zip(0..) {
            if slot.waiting_since.is_some_and(|since| since + Duration::from_nanos(self.timeout_ns) <= now) {
                assert!(slot.acked_up_to < slot.sent_up_to, "SlotMonitor I1: slot {index} has an outstanding add");
                slot.waiting_since = None;
                self.suspects.insert(index);
            }
        }
    }

    /// Stops the timers of slots whose replacement is proposed. Their unacked entries are kept for the metadata.
    pub(super) fn begin_replace(&mut self, slots: SlotSet) {
        self.suspects = self.suspects.without(slots);
        self.absent = self.absent.without(slots);
        for slot in slots.iter() {
            if let Some(slot) = self.slot_mut(slot) {
                slot.waiting_since = None;
            }
        }
    }

    /// Resets slots that now have new bookies.
    pub(super) fn replace(&mut self, slots: SlotSet) {
        self.suspects = self.suspects.without(slots);
        self.absent = self.absent.without(slots);
        for slot in slots.iter() {
            if let Some(slot) = self.slot_mut(slot) {
                *slot = Slot::fresh();
            }
        }
    }

    pub(super) fn suspects(&self) -> SlotSet {
        self.suspects.union(self.absent)
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        let since = self.slots.iter().fold(None, |first, slot| earliest(first, slot.waiting_since));
        since.map(|since| since + Duration::from_nanos(self.timeout_ns))
    }

    fn slot_mut(&mut self, slot: u32) -> Option<&mut Slot> {
        self.slots.get_mut(usize::try_from(slot).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_nanos(10);

    fn monitor() -> SlotMonitor {
        SlotMonitor::new(ReplicationConfig::new(3, 3, 2).unwrap(), TIMEOUT)
    }

    #[test]
    fn only_a_slot_with_an_outstanding_add_becomes_a_suspect() {
        let mut watch = monitor();
        watch.record_sent(Mono(0), 0, EntryId(0));
        watch.record_sent(Mono(0), 1, EntryId(0));
        watch.record_acked(Mono(3), 0, EntryId(0));
        assert_eq!(watch.next_deadline(), Some(Mono(10)));
        watch.check_timeouts(Mono(9));
        assert!(watch.suspects().is_empty());
        watch.check_timeouts(Mono(10));
        assert_eq!(watch.suspects().iter().collect::<Vec<_>>(), [1]);
        assert_eq!(watch.next_deadline(), None, "an idle ledger has no deadline");
        watch.record_acked(Mono(11), 1, EntryId(0));
        assert!(watch.suspects().is_empty(), "SlotMonitor I2");
    }

    #[test]
    fn a_slow_slot_that_keeps_answering_is_no_suspect() {
        let mut watch = monitor();
        for entry in 0..5 {
            watch.record_sent(Mono(0), 2, EntryId(entry));
        }
        for entry in 0..4 {
            let now = Mono(9 * (u64::try_from(entry).unwrap() + 1));
            watch.check_timeouts(now);
            watch.record_acked(now, 2, EntryId(entry));
        }
        assert!(watch.suspects().is_empty());
        watch.check_timeouts(Mono(46));
        assert_eq!(watch.suspects().count(), 1);
    }

    #[test]
    fn a_replaced_slot_starts_afresh() {
        let mut watch = monitor();
        watch.record_sent(Mono(0), 1, EntryId(7));
        watch.suspect(SlotSet::from_iter([0, 1]));
        watch.replace(SlotSet::from_iter([1]));
        assert_eq!(watch.suspects().iter().collect::<Vec<_>>(), [0]);
        assert_eq!(watch.next_deadline(), None);
    }
}
