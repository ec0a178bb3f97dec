//! The bookie (storage node): fencing, log layout, sparse index and compaction.
//!
//! [`Bookie`] is the state machine that serves ledger clients. [`layout`] encodes records for the disk and rebuilds the index
//! from them. [`disk`] is the interface between the bookie and its log device. [`DiskSet`] joins the bookies of several disks.
//!
//! **Out of scope**  Files and threads (`disk`, level 7), quorums (`ledger`), ledger metadata: a bookie knows writers only
//! through fencing.

pub mod disk;
pub mod layout;
mod machine;
mod options;
pub mod schedule;
mod set;

pub use layout::{DamageReport, RecoveredLog};
pub use machine::{Bookie, LedgerExistence};
pub use options::{BookieEffect, BookieOptions, BookieStart, BookieStats, Damage, LedgerListing};
pub use set::{DiskId, DiskInput, DiskOutput, DiskSet, DiskSetEffect, DiskStart, DiskStatus};

#[cfg(test)]
mod memory_disk;
