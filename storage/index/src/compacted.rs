//! The compacted log of a topic: the entries that a compaction run has kept, with their original positions and heads.
//!
//! It is one immutable attached ledger: blocks of entries, then a sparse index of the blocks. Its [`Summary`] is the state of the
//! set `Compacted`. Each run writes a new log, and one commit replaces the old one.
//!
//! **Reading order**  `block` → `index`, `summary` → `writer` → `log`.
//!
//! **Out of scope**  Which messages are kept (`keys`); delivery and acknowledgement (`subscription`).
//!
//! **Tests**  `tests.rs`: against a list of entries, on a managed ledger, with crashes and replaced logs.

mod block;
mod index;
mod log;
mod summary;
#[cfg(test)]
mod tests;
mod writer;

pub use block::{Block, Damaged, LiveEntry, pack, with_placeholders};
pub use log::{CompactedLog, CompactedRead, ReadError};
use managed::{AttachmentError, AttachmentRequest, AttachmentResponse};
pub use summary::{KafkaState, Summary};
pub use writer::{Writer, removal};

/// Sends a request to the managed ledger and returns its context.
pub type Submit<'a> = &'a mut dyn FnMut(AttachmentRequest) -> u64;
/// The outcome of such a request.
pub type Response = Result<AttachmentResponse, AttachmentError>;
