//! Owner ids, which route the response to a request back to the component that sent it.

use base::OwnerId;

/// Topic slots count up from here. A topic's random generator is seeded from its slot, so another value changes every simulator run.
pub const FIRST_SLOT: u64 = 16;

/// [`Component`] ids are the last 256 of the 32 bits that an owner may use; the node tags requests to peers in the bits above.
const FIRST_COMPONENT: u64 = (1 << 32) - 256;

/// Declares [`Component`] together with the list of its variants, so that none can be left out.
macro_rules! components {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A sender of metadata or bookie requests that exists once per node.
        ///
        /// Its id is never stored, and peers only echo it, so variants can be added and reordered freely.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Component {
            $($(#[$doc])* $name,)*
        }

        const COMPONENTS: &[Component] = &[$(Component::$name),*];
    };
}

components! {
    /// Requests whose response is ignored.
    NoReply,
    /// The broker's ledger id reservations.
    LedgerIds,
    /// Partitioned topics that sessions create.
    Partitions,
    /// Schemas that sessions register.
    Schemas,
    /// Records that came from other regions.
    PolicySync,
    /// The decisions of automatic failovers.
    Failover,
    /// The ballots of the region's voter.
    Voter,
    /// Bundle ownership changes.
    Bundles,
    /// Ownership checks for client commands that may have reached the wrong node.
    OwnershipChecks,
    /// Confirmations of ownership for held responses.
    Confirmations,
    /// Usage records and per-topic accounting positions.
    Accounting,
    /// The health check.
    Health,
    /// The admin API.
    Admin,
    /// The membership controller.
    Controller,
    /// The auditor of under-replicated ledgers.
    Auditor,
    /// The bookie's checks whether a ledger exists; sequence numbers are ledger ids.
    Bookie,
    /// Reads of message bodies for remote sessions.
    ZoneReader,
    /// The load balancer.
    Balancer,
    /// The uploader of offloaded ledgers.
    Uploader,
    /// The collector of offloaded objects that are no longer needed.
    Collector,
    /// The search for orphaned ledgers on the node's disks.
    Orphans,
    /// The journals of the storage class `object`.
    Journals,
}

impl Component {
    pub const fn id(self) -> OwnerId {
        OwnerId(FIRST_COMPONENT + self as u64)
    }

    /// The component with this id; `None` for a topic or another log.
    pub fn of(owner: OwnerId) -> Option<Self> {
        COMPONENTS.get(usize::try_from(owner.0.checked_sub(FIRST_COMPONENT)?).ok()?).copied()
    }
}

/// The owner of requests whose response is ignored.
pub const NO_REPLY: OwnerId = Component::NoReply.id();

/// Requests of the topic itself, as opposed to those of its log, carry this bit in the owner.
pub const TOPIC_RECORD_BIT: u64 = 1 << 63;

/// Request id bit that marks a topic's request; the remaining bits are its slot.
pub const TOPIC_REQUEST: u64 = 1 << 62;

/// Request id bit that marks the sweep's request. Ids with neither bit belong to the accountant.
pub const SWEEP_REQUEST: u64 = 1 << 61;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_names_one_component_and_a_slot_names_none() {
        for component in COMPONENTS {
            assert_eq!(Component::of(component.id()), Some(*component));
            assert!(u32::try_from(component.id().0).is_ok(), "{component:?} leaves the upper bits free");
        }
        for slot in [0, FIRST_SLOT + 1, FIRST_COMPONENT - 1] {
            assert_eq!(Component::of(OwnerId(slot)), None);
            assert_eq!(Component::of(OwnerId(slot | TOPIC_RECORD_BIT)), None);
        }
    }
}
