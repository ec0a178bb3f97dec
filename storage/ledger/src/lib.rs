//! The quorum protocol of one ledger: writer, recovery with fencing, reader, repair.
//!
//! A ledger is a sequence of entries with one writer, stored on an ensemble of bookies: every entry goes to `write_quorum` of
//! them and is confirmed once `ack_quorum` of those have it durably. [`LedgerWriter`] appends, [`LedgerRecovery`] takes a ledger
//! over from a writer that may be dead or merely slow, [`LedgerReader`] reads, and [`LedgerRepair`] re-replicates the entries of
//! a lost bookie. Ledger metadata changes only by compare-and-put.
//!
//! **Invariants** of the protocol (BookKeeper's, with its two known defects fixed); each state machine's own `I…` list shows
//! where it enforces them:
//! - B1  an entry is confirmed only when `ack_quorum` nodes of its write set store it and all before it are confirmed.
//! - B2  a fence is complete at `ensemble − ack_quorum + 1` positive responses.
//! - B3  recovery reads fence too: a lost fence request must not leave the old writer a quorum.
//! - B4  recovery starts at the current fragment's first entry at the earliest, never at −1.
//! - B5  only `write_quorum − ack_quorum + 1` explicit negative responses end a ledger; a timeout is not one.
//! - B6  recovered entries are written back to `ack_quorum` nodes before the close; the close is a compare-and-put.
//! - B7  an ensemble changes only by compare-and-put while the ledger is open, from LAC + 1 on; a conflict with a
//!   recovery fences the writer.
//! - B8  (client side) `Unknown` from a node that may have lost data is never treated as a negative response.
//!
//! **Out of scope**  Ledger chains, epochs and trimming (`managed`); fence tables, disk identity, limbo and deletion (`bookie`);
//! scheduling repairs.
//!
//! **Tests**  A test named `b1_…` to `b8_…` for each rule, most in `recovery/tests.rs`. `testing` simulates the writer,
//! recoveries and bookies under every fault that the rules guard against, and uses seeded bugs to show that it detects violations.

mod cas;
mod effects;
mod metadata;
mod pending;
mod placement;
mod quorum;
mod reader;
mod recovery;
mod repair;
mod replication;
#[cfg(feature = "testing")]
pub mod testing;
mod under_replication;
mod validate;
mod writer;

pub use effects::{LedgerEffect, MetadataOutcome, RequestIds, VersionedMetadata};
pub use metadata::{Fragment, GivenUpBookies, LedgerMetadata, LedgerState, LostRanges, MetadataError, VACANT};
pub use placement::{Placement, Zones};
pub use quorum::{FenceCoverage, ReadTally, Recoverability, SlotSet};
pub use reader::{LedgerReader, ReadError, ReadId, ReaderEffects, ReaderEvent, ReaderOptions};
pub use recovery::{LedgerRecovery, RecoveryEffects, RecoveryError, RecoveryEvent, RecoveryOptions};
pub use repair::{LedgerRepair, RepairEffects, RepairError, RepairEvent, RepairOptions, RepairThrottle, RepairWork};
pub use replication::{ENSEMBLE_MAX, ReplicationConfig, ReplicationError};
pub use under_replication::{UnderReplicatedFragment, UnderReplication};
pub use writer::{AddError, LedgerWriter, WriterEffects, WriterEvent, WriterOptions};
