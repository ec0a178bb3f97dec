//! Switchover, failover and failback of a namespace's primary region, from the driver's side.
//!
//! The regions store the record of a namespace's primary ([`tenancy::PrimaryRecord`]) and enforce it. The driver sends them
//! requests ([`MoveQuery`]) and gets responses ([`MoveResponse`]). [`PrimaryMove`] decides the next request, when to abort, and
//! what to report. It needs no durable state: an interrupted move is run again, and the records show its progress.
//!
//! **Out of scope**  HTTP encoding (the CLI), serving and fencing (`broker`), which record wins in a region (`tenancy`).
//!
//! **Tests**  `tests/moves.rs`: in-memory regions with lost responses, crashes and concurrent operators.

mod blocker;
mod checks;
mod driver;
mod failback;
mod failover;
mod outcome;
mod plan;
pub(crate) mod readiness;
mod reports;
mod switchover;

pub use blocker::MoveBlocker;
pub use driver::{MoveQuery, MoveRequest, MoveResponse, PrimaryMove};
pub use outcome::{MoveOutcome, MoveProgress, PossibleLoss};
pub use plan::{MoveKind, MovePlan, MoveRegion};
pub use reports::{Backlog, BlockingTopics, DrainStatus, ReceivedStatus, ReceivedTopic};
