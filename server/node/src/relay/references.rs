//! References in place of message bodies, for an origin in another zone that reads the bodies itself (ADR 0057).
//!
//! **Invariants**
//! - I1  the owner keeps a body until the client has consumed its event, so it can always send it after all. Its broker's outbound
//!   window counts the whole event, which bounds the memory of both nodes.
//! - I2  the origin holds all events behind one whose body is missing.
//!
//! **Tests**  `relay/tests/references.rs`.

use api::event::ClientEvent;
use api::io::Outgoing;
use base::{LedgerId, Mono, Position};
use broker::EntrySource;
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// A smaller body is not worth a read.
pub(super) const BODY_BYTES_MIN: u32 = 1024;
/// How long the owner sends the bodies of a ledger that the origin has failed to read.
pub(super) const FALLBACK_TIME: Duration = Duration::from_secs(30);

/// Stands for the body of a stored entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reference {
    /// The sum of [`ClientEvent::bytes`] of the session's events, up to and including this one.
    pub id: u64,
    /// The entry's address on the bookies, which is not its position in an exact copy.
    pub position: Position,
    pub length: u32,
    /// CRC32C of the body as it is delivered, which differs from the stored one if the owner has converted it.
    pub checksum: u32,
    pub source: EntrySource,
}

impl Reference {
    /// The delivered part of a stored body. That is only its end if Pulsar's protocol has added the origin region to the metadata.
    pub(crate) fn find_in<'a>(&self, stored: &'a [u8]) -> Option<&'a [u8]> {
        let body = &stored[stored.len().checked_sub(self.length as usize)?..];
        (crc32c::crc32c(body) == self.checksum).then_some(body)
    }
}

/// What a broker sends to a client: an event, or the encoded frames of a tunnel.
#[derive(Debug)]
pub(super) enum ToClient {
    Event(ClientEvent),
    Frames(Outgoing),
}

impl ToClient {
    /// The charge in the connection's window.
    fn bytes(&self) -> u64 {
        match self {
            Self::Event(event) => event.bytes(),
            Self::Frames(frames) => frames.len() as u64,
        }
    }

    /// The consumer, position and body of a delivery.
    fn delivery_parts(&mut self) -> Option<(u64, Position, &mut Bytes)> {
        match self {
            Self::Event(ClientEvent::Entry(entry)) => Some((entry.consumer_id, entry.position, &mut entry.body)),
            Self::Event(ClientEvent::Stored(entry)) => Some((entry.consumer_id, entry.position, &mut entry.data.body)),
            Self::Frames(Outgoing::Two(header, body)) => {
                let (consumer_id, position) = pulsar_protocol::delivered_entry(header)?;
                Some((consumer_id, position, body))
            }
            _ => None,
        }
    }
}

/// The owner's side of one session.
#[derive(Debug, Default)]
pub(super) struct RetainedBodies {
    /// The client has named its zone.
    pub is_enabled: bool,
    emitted_bytes: u64,
    consumed_bytes: u64,
    /// By the ids of their references.
    bodies: BTreeMap<u64, (LedgerId, Bytes)>,
    fallback_until: BTreeMap<LedgerId, Mono>,
}

impl RetainedBodies {
    /// Call for every event. If it returns a reference, it has taken the event's body.
    pub(super) fn take_body(
        &mut self,
        now: Mono,
        event: &mut ToClient,
        locate: impl FnOnce(u64, Position) -> Option<(Position, EntrySource)>,
    ) -> Option<Reference> {
        self.emitted_bytes += event.bytes();
        let (consumer_id, position, body) = event.delivery_parts().filter(|_| self.is_enabled)?;
        let length = u32::try_from(body.len()).ok().filter(|length| *length >= BODY_BYTES_MIN)?;
        if self.fallback_until.get(&position.ledger).is_some_and(|until| now < *until) {
            return None;
        }
        let (address, source) = locate(consumer_id, position)?;
        let checksum = crc32c::crc32c(body);
        let reference = Reference { id: self.emitted_bytes, position: address, length, checksum, source };
        self.bodies.insert(reference.id, (position.ledger, std::mem::take(body)));
        Some(reference)
    }

    /// The origin passes events on in order, so it has passed on at least the first bytes that the client has consumed (I1).
    pub(super) fn record_consumed(&mut self, bytes: u64) {
        self.consumed_bytes = self.consumed_bytes.saturating_add(bytes);
        while self.bodies.first_key_value().is_some_and(|(id, _)| *id <= self.consumed_bytes) {
            self.bodies.pop_first();
        }
    }

    /// Returns a body that the origin cannot read.
    pub(super) fn fall_back(&mut self, now: Mono, reference: u64) -> Option<Bytes> {
        let (ledger, body) = self.bodies.remove(&reference)?;
        if self.fallback_until.insert(ledger, now + FALLBACK_TIME).is_none() {
            self.fallback_until.retain(|_, until| now < *until);
        }
        Some(body)
    }
}

/// The origin's side of one session.
#[derive(Debug, Default)]
pub(super) struct HeldEvents {
    /// Each with the id of its reference, if it lacks its body.
    events: VecDeque<(ToClient, Option<u64>)>,
    bodies: BTreeMap<u64, Bytes>,
}

impl HeldEvents {
    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub(super) fn push(&mut self, event: ToClient, reference: Option<u64>) {
        self.events.push_back((event, reference));
    }

    /// Returns the events that are complete now.
    pub(super) fn fill(&mut self, reference: u64, body: Bytes) -> impl Iterator<Item = ToClient> {
        self.bodies.insert(reference, body);
        std::iter::from_fn(move || self.pop())
    }

    fn pop(&mut self) -> Option<ToClient> {
        if let (event, Some(reference)) = self.events.front_mut()? {
            *event.delivery_parts()?.2 = self.bodies.remove(reference)?; // I2
        }
        self.events.pop_front().map(|(event, _)| event)
    }
}
