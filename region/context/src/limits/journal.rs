//! Flow control of the storage class `object`: what a shard's topics have in flight to the node's journal.
//!
//! A write to the store takes a hundred times as long as an fsync. So these bytes have a large window of their own, and count neither
//! for their connection (`ingress`) nor for the tenant's share of the disks.
//!
//! **Invariants**
//! - I1  `bytes` and `stalled_bytes` are the sums over the flights, and over those that are stalled.
//! - I2  a stalled topic holds no share, so every waiting producer gets a turn, in which it is served or refused.
//! - I3  memory is bounded while the store is down: a stalled topic takes nothing more, no topic does once half of the window is
//!   stalled, and what a closed topic has left in the journal shrinks the window until a write succeeds.
//!
//! **Tests**  `region/broker/src/topic_tests/storage_class.rs`.

use super::shares::{ShareClaim, Shares};
use base::{Mono, OwnerId, TenantName};
use std::collections::BTreeMap;
use std::time::Duration;

/// A topic without a receipt for this long is stalled. Clients time out after 30 s without learning the cause.
pub const STALL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a request that delays its connection waits for reads of the store.
pub const STORE_WAIT_MAX: Duration = Duration::from_secs(3);
/// The memory of an entry in flight, besides its data.
pub const ENTRY_OVERHEAD_BYTES: u64 = 512;
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
struct Flight {
    tenant: TenantName,
    bytes: u64,
    progress_at: Mono,
    is_stalled: bool,
}

/// The in-flight bytes of all topics of the class.
#[derive(Debug)]
pub struct JournalWindow {
    pub shares: Shares,
    flights: BTreeMap<OwnerId, Flight>,
    bytes: u64,
    stalled_bytes: u64,
    abandoned_bytes: u64,
    check_at: Option<Mono>,
}

impl Default for JournalWindow {
    fn default() -> Self {
        let shares = Shares::always_limited();
        let flights = BTreeMap::new();
        Self { shares, flights, bytes: 0, stalled_bytes: 0, abandoned_bytes: 0, check_at: None }
    }
}

impl JournalWindow {
    /// Counts a client's message if it may proceed; otherwise queues its producer.
    pub fn try_take(&mut self, now: Mono, window: u64, claim: &ShareClaim<'_>) -> bool {
        self.shares.try_take(now, window.saturating_sub(self.abandoned_bytes).max(1), claim) // I3
    }

    /// Whether an entry from another region may proceed. Local producers alone do not reach this limit.
    pub fn has_room_for_links(&self, window: u64) -> bool {
        self.bytes == 0 || self.bytes + self.abandoned_bytes < 2 * window
    }

    pub fn is_stalled(&self, slot: OwnerId) -> bool {
        self.stalled_bytes > 0 && self.flights.get(&slot).is_some_and(|flight| flight.is_stalled)
    }

    /// Whether every topic of the class refuses messages (I3).
    pub fn is_exhausted(&self, window: u64) -> bool {
        self.stalled_bytes > window / 2
    }

    /// Updates a topic's in-flight bytes after it has settled. A topic that has left the class counts until its next receipt.
    pub fn observe(&mut self, now: Mono, tenant: &TenantName, slot: OwnerId, bytes: u64, is_object: bool) {
        if !is_object && !self.flights.contains_key(&slot) {
            return;
        }
        let before = self.remove(slot);
        let has_progress = before.as_ref().is_some_and(|flight| bytes < flight.bytes);
        if has_progress {
            self.abandoned_bytes = 0;
        }
        let bytes = if has_progress && !is_object { 0 } else { bytes };
        let flight = match before {
            Some(flight) if !has_progress => Flight { bytes, ..flight },
            _ => Flight { tenant: tenant.clone(), bytes, progress_at: now, is_stalled: false },
        };
        self.shares.observe(now, tenant, slot, if flight.is_stalled { 0 } else { bytes });
        if bytes > 0 {
            self.bytes += bytes;
            self.stalled_bytes += if flight.is_stalled { bytes } else { 0 };
            self.flights.insert(slot, flight);
            self.check_at.get_or_insert(now + CHECK_INTERVAL);
        }
    }

    /// The topic no longer waits for its entries, but the journal still holds them (I3).
    pub fn abandon(&mut self, now: Mono, tenant: &TenantName, slot: OwnerId) {
        self.abandoned_bytes += self.remove(slot).map_or(0, |flight| flight.bytes);
        self.shares.observe(now, tenant, slot, 0);
    }

    fn remove(&mut self, slot: OwnerId) -> Option<Flight> {
        let flight = self.flights.remove(&slot)?;
        self.bytes -= flight.bytes; // I1
        self.stalled_bytes -= if flight.is_stalled { flight.bytes } else { 0 };
        Some(flight)
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.check_at
    }

    /// Marks the stalled topics. Returns the slow and the stalled ones, with the time since their last receipt.
    pub fn on_deadline(&mut self, now: Mono) -> Vec<(OwnerId, Duration)> {
        let mut slow = Vec::new();
        if self.check_at.is_none_or(|at| at > now) {
            return slow;
        }
        self.check_at = (!self.flights.is_empty()).then_some(now + CHECK_INTERVAL);
        for (slot, flight) in &mut self.flights {
            let waited = now.since(flight.progress_at);
            if waited >= STALL_TIMEOUT && !flight.is_stalled {
                flight.is_stalled = true;
                self.stalled_bytes += flight.bytes;
                self.shares.observe(now, &flight.tenant, *slot, 0); // I2
            }
            slow.extend((waited >= CHECK_INTERVAL).then_some((*slot, waited)));
        }
        slow
    }

    pub fn stalled(&self) -> impl Iterator<Item = OwnerId> {
        self.flights.iter().filter(|(_, flight)| flight.is_stalled).map(|(slot, _)| *slot)
    }

    pub fn stalled_topics(&self) -> u64 {
        self.stalled().count() as u64
    }
}
