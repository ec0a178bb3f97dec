//! Owner ids, which route the response to a request back to the component that sent it.

use base::OwnerId;

/// First topic slot. Lower owner ids are broker components, except 8 to 12: the node's other state machines (`node::route`).
pub const FIRST_SLOT: u64 = 16;

/// The broker's ledger id reservations.
pub const LEDGER_IDS: OwnerId = OwnerId(1);

/// Partitioned topics that sessions create.
pub const PARTITIONS: OwnerId = OwnerId(2);

/// Requests whose response is ignored.
pub const NO_REPLY: OwnerId = OwnerId(3);

/// Schemas that sessions register.
pub const SCHEMAS: OwnerId = OwnerId(4);

/// Records that came from other regions.
pub const RECORDS: OwnerId = OwnerId(5);

/// Bundle ownership changes.
pub const BUNDLES: OwnerId = OwnerId(6);

/// Ownership checks for client commands that may have reached the wrong node.
pub const OWNERSHIP_CHECKS: OwnerId = OwnerId(7);

/// Usage records and per-topic accounting positions.
pub const ACCOUNTS: OwnerId = OwnerId(14);

/// The health check.
pub const HEALTH: OwnerId = OwnerId(15);

/// Requests of the topic itself, as opposed to those of its log, carry this bit in the owner.
pub const TOPIC_RECORD_BIT: u64 = 1 << 63;

/// Request id bit that marks a topic's request; the remaining bits are its slot.
pub const TOPIC_REQUEST: u64 = 1 << 62;

/// Request id bit that marks the sweep's request. Ids with neither bit belong to the accountant.
pub const SWEEP_REQUEST: u64 = 1 << 61;
