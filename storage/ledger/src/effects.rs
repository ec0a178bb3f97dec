//! Effects of the ledger state machines, and the request ids that route responses back to them.
//!
//! Each state machine gets a [`RequestIds`] with its own machine number, so an owner of several can route a response by calling
//! each one's `owns(id)`. Metadata requests also carry an id; their responses go to `handle_metadata`.

use crate::LedgerMetadata;
use base::{LedgerId, NodeId, OwnerId, RequestId};
use std::hash::{Hash, Hasher};
use wire::bookie::BookieRequest;

/// One effect. `E` is the state machine's own event type.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LedgerEffect<E> {
    /// Send a request to a bookie. The response may be late, duplicated or lost; each state machine has its own timeouts.
    Bookie { to: NodeId, request: BookieRequest },
    /// Read the ledger's metadata; respond with [`MetadataOutcome::Current`] or [`MetadataOutcome::Unavailable`].
    ReadMetadata { id: RequestId, ledger: LedgerId },
    /// Put the ledger's metadata if its version is still `version`; respond with [`MetadataOutcome::Committed`],
    /// [`MetadataOutcome::Conflict`] or [`MetadataOutcome::Unavailable`].
    CasMetadata { id: RequestId, ledger: LedgerId, version: u64, metadata: LedgerMetadata },
    /// An event for the owner.
    Event(E),
}

/// Metadata and the version under which it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct VersionedMetadata {
    pub metadata: LedgerMetadata,
    pub version: u64,
}

/// The response to a metadata request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MetadataOutcome {
    /// The current value; `None` if the ledger was deleted.
    Current(Option<VersionedMetadata>),
    /// The put is durable under this version.
    Committed { version: u64 },
    /// The put was rejected; `actual` is the current value, `None` if the ledger was deleted.
    Conflict { actual: Option<VersionedMetadata> },
    /// No response; a put may or may not have been applied.
    Unavailable,
}

/// Width of the request counter in `seq`; the machine number occupies the bits above.
const COUNTER_BITS: u32 = 40;
const COUNTER_MASK: u64 = (1 << COUNTER_BITS) - 1;

/// Allocates the request ids of one state machine: `seq` is the machine number (24 bits) above a counter (40 bits). The counter
/// wraps; an id is unique among the last 2^40 of its state machine.
#[derive(Clone, Debug)]
pub struct RequestIds {
    owner: OwnerId,
    machine: u64,
    counter: u64,
}

/// Hashes like the next id, so that a model checker can recognize ids by their machine number and ignore them.
impl Hash for RequestIds {
    fn hash<H: Hasher>(&self, state: &mut H) {
        RequestId::new(self.owner, self.machine | self.counter).hash(state);
    }
}

impl RequestIds {
    /// Ids for machine number `machine` of `owner`. The owner must give each state machine a different number (only the low 24
    /// bits count).
    pub fn new(owner: OwnerId, machine: u32) -> Self {
        Self { owner, machine: u64::from(machine & 0x00ff_ffff) << COUNTER_BITS, counter: 0 }
    }

    /// The next id.
    pub fn allocate(&mut self) -> RequestId {
        let id = RequestId::new(self.owner, self.machine | self.counter);
        self.counter = (self.counter + 1) & COUNTER_MASK;
        id
    }

    /// Whether `id` was allocated here.
    pub fn owns(&self, id: RequestId) -> bool {
        id.owner == self.owner && id.seq & !COUNTER_MASK == self.machine
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machines_of_one_owner_never_share_an_id() {
        let mut one = RequestIds::new(OwnerId(7), 1);
        let mut two = RequestIds::new(OwnerId(7), 2);
        let other_owner = RequestIds::new(OwnerId(8), 1);
        let a = one.allocate();
        let b = two.allocate();
        assert_ne!(a, b);
        assert_ne!(a, one.allocate());
        assert!(one.owns(a) && !one.owns(b) && !two.owns(a) && !other_owner.owns(a));
    }
}
