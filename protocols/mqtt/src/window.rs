//! A session's messages in flight: their packet identifiers, and the order in which they are sent and sent again.

use crate::limits::{RECEIVE_MAX, WINDOW_BYTES_MAX};
use crate::queues::{Options, Slot};
use std::collections::{BTreeMap, VecDeque};

/// Packet identifiers are divided into ranges, each larger than a window.
const ID_RANGES: u16 = 32;
const IDS_PER_RANGE: u16 = u16::MAX / ID_RANGES;
const _: () = assert!(IDS_PER_RANGE > RECEIVE_MAX);

pub(crate) struct Flight {
    /// It may have been dropped from its queue since.
    pub(crate) entry: u64,
    pub(crate) slot: Slot,
    pub(crate) options: Options,
    pub(crate) bytes: usize,
    /// The entry still belongs to a shared group, and returns there if the client disconnects.
    pub(crate) is_borrowed: bool,
    /// It must be durable before the next packet is sent.
    pub(crate) checkpoint: u64,
    /// The client may have got it on an earlier connection.
    pub(crate) is_duplicate: bool,
    is_sent: bool,
}

impl Flight {
    pub(crate) fn new(entry: u64, slot: Slot, options: Options, bytes: usize) -> Self {
        Self { entry, slot, options, bytes, is_borrowed: false, checkpoint: 0, is_duplicate: false, is_sent: false }
    }

    /// One from the stored state, which its client may have got.
    pub(crate) fn restored(entry: u64, slot: Slot, options: Options, bytes: usize) -> Self {
        Self { is_duplicate: true, ..Self::new(entry, slot, options, bytes) }
    }
}

/// A QoS 0 message passes through it too, which keeps it in order with the others.
#[derive(Default)]
pub(crate) struct Window {
    flights: BTreeMap<u16, Flight>,
    unsent: VecDeque<u16>,
    bytes: usize,
    last_id: u16,
    last_order: u64,
}

impl Window {
    pub(crate) fn len(&self) -> usize {
        self.flights.len()
    }

    pub(crate) fn has_room(&self, limit: u16) -> bool {
        self.flights.len() < usize::from(limit) && self.bytes < WINDOW_BYTES_MAX
    }

    pub(crate) fn contains(&self, packet_id: u16) -> bool {
        self.flights.contains_key(&packet_id)
    }

    /// Requires room. Each term has its own range: after a failover, a client may hold QoS 2 identifiers that were not
    /// replicated, and would discard a new message with one of them.
    pub(crate) fn next_slot(&self, term: u64) -> Slot {
        let start = (term % u64::from(ID_RANGES)) as u16 * IDS_PER_RANGE;
        let next = |id: u16| start + id % IDS_PER_RANGE + 1;
        let mut packet_id = next(self.last_id);
        while self.contains(packet_id) {
            packet_id = next(packet_id);
        }
        Slot { packet_id, order: self.last_order + 1, is_released: false }
    }

    pub(crate) fn push(&mut self, flight: Flight) {
        self.last_id = flight.slot.packet_id;
        self.last_order = self.last_order.max(flight.slot.order);
        self.bytes += flight.bytes;
        self.unsent.push_back(self.last_id);
        self.flights.insert(self.last_id, flight);
    }

    /// The next one to send, unless the client's Receive Maximum is reached.
    pub(crate) fn next_unsent(&mut self, receive_max: u16) -> Option<&mut Flight> {
        let has_quota = self.flights.len() - self.unsent.len() < usize::from(receive_max);
        self.flights.get_mut(self.unsent.front().filter(|_| has_quota)?)
    }

    pub(crate) fn mark_sent(&mut self) {
        if let Some(flight) = self.unsent.pop_front().and_then(|id| self.flights.get_mut(&id)) {
            flight.is_sent = true;
        }
    }

    /// A message that was sent on the current connection.
    pub(crate) fn sent(&mut self, packet_id: u16) -> Option<&mut Flight> {
        self.flights.get_mut(&packet_id).filter(|flight| flight.is_sent)
    }

    /// Removes a message that was sent.
    pub(crate) fn remove(&mut self, packet_id: u16) {
        self.bytes -= self.flights.remove(&packet_id).map_or(0, |flight| flight.bytes);
        if self.flights.is_empty() {
            // An idle session keeps no buffers.
            (self.flights, self.unsent) = Default::default();
        }
    }

    /// Prepares to send everything again on a new connection.
    pub(crate) fn rewind(&mut self) {
        for flight in self.flights.values_mut() {
            flight.is_duplicate |= std::mem::take(&mut flight.is_sent);
        }
        let mut slots: Vec<Slot> = self.flights.values().map(|flight| flight.slot).collect();
        slots.sort_unstable_by_key(|slot| slot.order);
        if base::seeded::is_active("MqttResendsOutOfOrder") {
            slots.reverse();
        }
        self.unsent = slots.iter().map(|slot| slot.packet_id).collect();
    }

    /// The messages of shared groups.
    pub(crate) fn borrowed(&mut self) -> impl Iterator<Item = &mut Flight> {
        self.flights.values_mut().filter(|flight| flight.is_borrowed)
    }

    /// Removes some messages, sent or not, and returns their entries.
    pub(crate) fn take_if(&mut self, is_taken: impl Fn(&Flight) -> bool) -> Vec<u64> {
        let mut entries = Vec::new();
        for (_, flight) in self.flights.extract_if(.., |_, flight| is_taken(flight)) {
            self.bytes -= flight.bytes;
            entries.push(flight.entry);
        }
        self.unsent.retain(|id| self.flights.contains_key(id));
        entries
    }
}
