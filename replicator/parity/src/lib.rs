//! How far regions are apart: what one of them has that others lack, and whether what they have is the same.
//!
//! **What**  Questions of an operator, as data and pure machines. [`StatusBuilder`] adds up the lags of topics by region, tenant and
//! namespace, and says in words how the way to each region is. [`Digest`] makes short proofs of a topic's log, block by block of
//! the positions at which the origin regions stored the entries, so that they are equal in all regions whatever their logs look
//! like; [`LogCheck`] asks regions for them and names the first difference. [`AckCheck`] does the same for what replicated
//! subscriptions have acknowledged. [`PrimaryMove`] takes the home of a namespace from one region to another.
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

mod ack_check;
mod compare;
mod digest;
mod divergence;
mod hex;
mod humanize;
mod lag;
mod log_check;
mod moves;
mod policies;
mod status;

pub use ack_check::{
    AckCheck, AckCheckQuery, AckCheckRequest, AckCheckResponse, AckCheckResult, AckDifference, AckMismatch, MissingAcks,
};
pub use compare::{Difference, Mismatch};
pub use digest::{BLOCK_ENTRIES, Block, Digest, DigestPage, DigestRequest, DigestRules, Hash};
pub use divergence::Divergence;
pub use hex::HexBytes;
pub use humanize::{format_bytes, format_duration, pluralize};
pub use lag::{Lag, LagRanking, LagRow};
pub use log_check::{DigestQuery, LogCheck, LogCheckResult, OriginSummary};
pub use moves::{
    Backlog, BlockingTopics, DrainStatus, MoveBlocker, MoveKind, MoveRequest, MoveResponse, PossibleLoss, PrimaryMove,
    ReceivedStatus, ReceivedTopic,
};
pub use moves::{MoveOutcome, MovePlan, MoveProgress, MoveQuery, MoveRegion};
pub use policies::{ReplicationPolicies, ReplicationPolicy};
pub use status::{
    GeoStatus, NodeAddress, RegionConnection, RemoteStatus, StatusBuilder, TopicLink, TopicRow, Uncounted, UnknownLag,
    UnreplicatedData,
};
