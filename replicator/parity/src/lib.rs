//! How far regions are apart: what one of them has that others lack, and whether what they have is the same.
//!
//! **What**  Questions of an operator, as data and pure machines. [`Surveyor`] adds up the lags of topics by region, tenant and
//! namespace, and says in words how the way to each region is. [`Digest`] makes short proofs of a topic's log, block by block of
//! the positions at which the origin regions stored the entries, so that they are equal in all regions whatever their logs look
//! like; [`Check`] asks regions for them and names the first difference. [`AckedCheck`] does the same for what replicated
//! subscriptions have acknowledged. [`Move`] takes the home of a namespace from one region to another.
//!
//! **Why blocks by origin positions**  Regions trim at different times and get entries of several origins in different order. One
//! hash over a log would differ in health. A block has the same content everywhere, and where it has not, its entries are looked
//! at one by one.
//!
//! **Not here**  Where lags come from (`link`, `broker`), how regions are asked (the program), what a home means in a region
//! (`tenancy`, `broker`).
//!
//! **Tests**  `tests/logs.rs`: a changed byte, a missing entry and two that are swapped are found in logs of any shape; healthy
//! logs that are trimmed, behind and still growing are equal.

mod acked;
mod check;
mod compare;
mod digest;
mod divergence;
mod hex;
mod lag;
mod moves;
mod policies;
mod survey;
mod words;

pub use acked::{AckedAnswer, AckedAsk, AckedCheck, AckedDifference, AckedFault, AckedQuestion, AckedVerdict, Lack};
pub use check::{Ask, Check, OriginProof, Verdict};
pub use compare::{Difference, Fault};
pub use digest::{BLOCK_ENTRIES, Block, Digest, DigestAsk, DigestPiece, Hash, Rules};
pub use divergence::Divergence;
pub use hex::Opaque;
pub use lag::{Lag, Ranking, Row};
pub use moves::{Answer, Ask as MoveAsk, Behind, Blocked, Drain, Heard, HeardTopic, Kind, Missing, Move, Obstacle};
pub use moves::{Outcome, Place, Plan, Progress, Question};
pub use policies::{ReplicationPolicies, ReplicationPolicy};
pub use survey::{
    Connection, NodeAddress, OnlyHere, Remote, Survey, Surveyor, TopicLink, TopicRow, Uncounted, Unknown,
};
pub use words::{count, size, span};
