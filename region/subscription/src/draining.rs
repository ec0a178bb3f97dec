//! Key_Shared draining: which consumer holds unacknowledged messages of a slot, so a key never runs on two at once.
//!
//! A slot that changes owner while the former owner holds messages of it is *draining*: nothing of it is sent until the former
//! owner has acknowledged or returned them, or has disconnected.
//!
//! **Invariants**
//! - I1  at most one consumer holds messages of a slot.
//! - I2  a slot without held entries is not in the table.

use api::client::ConsumerKey;
use std::collections::BTreeMap;

/// The holders of all slots. At most 65,536 entries.
#[derive(Debug, Default)]
pub(crate) struct SlotHolders {
    held: BTreeMap<u16, Holder>,
}

#[derive(Clone, Copy, Debug)]
struct Holder {
    consumer: ConsumerKey,
    entries: u32,
    /// New entries of the slot that had to wait for this consumer.
    blocked: u32,
}

impl SlotHolders {
    /// Whether messages of `slot` may go to `consumer` now.
    pub(super) fn allows(&self, slot: u16, consumer: ConsumerKey) -> bool {
        self.held.get(&slot).is_none_or(|holder| holder.consumer == consumer)
    }

    /// The consumer that holds messages of `slot`.
    pub(super) fn holder(&self, slot: u16) -> Option<ConsumerKey> {
        self.held.get(&slot).map(|holder| holder.consumer)
    }

    /// Counts an entry of `slot` that has to wait for the holder.
    pub(super) fn record_blocked(&mut self, slot: u16) {
        if let Some(holder) = self.held.get_mut(&slot) {
            holder.blocked = holder.blocked.saturating_add(1);
        }
    }

    /// An entry of `slot` was sent to `consumer`.
    pub(super) fn take(&mut self, slot: u16, consumer: ConsumerKey) {
        let holder = self.held.entry(slot).or_insert(Holder { consumer, entries: 0, blocked: 0 });
        assert!(holder.consumer == consumer, "SlotHolders I1: slot {slot} is held by another consumer");
        holder.entries += 1;
    }

    /// An entry of `slot` is no longer pending with its consumer.
    pub(super) fn release(&mut self, slot: u16) {
        let Some(holder) = self.held.get_mut(&slot) else { return };
        assert!(holder.entries > 0, "SlotHolders I2: slot {slot} has no held entries");
        holder.entries -= 1;
        if holder.entries == 0 {
            self.held.remove(&slot);
        }
    }

    /// Whether no consumer holds entries of `slot`.
    pub(super) fn is_free(&self, slot: u16) -> bool {
        !self.held.contains_key(&slot)
    }

    /// Every held slot in ascending order, with its holder and the number of entries blocked by it.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u16, ConsumerKey, u32)> + '_ {
        self.held.iter().map(|(slot, holder)| (*slot, holder.consumer, holder.blocked))
    }
}
