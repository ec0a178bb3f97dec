//! Moving the home of a namespace from one region to another, as the one who drives it sees it.
//!
//! **What**  The regions keep the record of where a namespace is at home ([`tenancy::HomeRecord`]) and do what it says; whoever drives a
//! move asks them ([`Question`]) and is answered ([`Answer`]). [`Move`] decides what to ask next, when to give up, and what to tell people.
//! Nothing of it has to be kept: who is interrupted begins again, and the records say how far it has come.
//!
//! **Not here**  Requests and their answers' form (the program), serving and fencing (`broker`), which record wins in a region (`tenancy`).
//!
//! **Tests**  `tests/moves.rs`: regions in memory that lose answers, die and are driven by several people at once.

mod home;
mod leaving;
mod mover;
mod obstacle;
mod outcome;
mod plan;
mod returning;
mod taking;

pub use home::{Behind, Blocked, Drain, Heard, HeardTopic};
pub use mover::{Answer, Ask, Move, Question};
pub use obstacle::Obstacle;
pub use outcome::{Missing, Outcome, Progress};
pub use plan::{Kind, Place, Plan};
