//! Moving the home of a namespace from one region to another, as the one who drives it sees it.
//!
//! **What**  The regions keep the record of where a namespace is at home ([`tenancy::PrimaryRecord`]) and do what it says; whoever drives a
//! move asks them ([`MoveQuery`]) and is answered ([`MoveResponse`]). [`PrimaryMove`] decides what to ask next, when to give up, and what to tell people.
//! Nothing of it has to be kept: who is interrupted begins again, and the records say how far it has come.
//!
//! **Not here**  Requests and their answers' form (the program), serving and fencing (`broker`), which record wins in a region (`tenancy`).
//!
//! **Tests**  `tests/moves.rs`: regions in memory that lose answers, die and are driven by several people at once.

mod blocker;
mod driver;
mod failback;
mod failover;
mod outcome;
mod plan;
mod reports;
mod switchover;

pub use blocker::MoveBlocker;
pub use driver::{MoveQuery, MoveRequest, MoveResponse, PrimaryMove};
pub use outcome::{MoveOutcome, MoveProgress, PossibleLoss};
pub use plan::{MoveKind, MovePlan, MoveRegion};
pub use reports::{Backlog, BlockingTopics, DrainStatus, ReceivedStatus, ReceivedTopic};
