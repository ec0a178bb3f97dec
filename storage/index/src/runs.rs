//! Immutable sorted runs of fixed-size rows: the on-disk part of the key index and of the delayed-message index.
//!
//! A [`RunWriter`] turns ascending rows into numbered blocks: data blocks, then the blocks of a sparse index. The caller stores
//! them, usually as the entries of one ledger, and keeps the [`RunMeta`]. A [`Run`] is the sparse index in memory, and names the
//! one block that a point lookup reads. A [`RunReader`] reads a run in order, and a [`Merge`] reads several.
//!
//! **Out of scope**  I/O, checksums and encryption (the ledger's), and what rows mean.

mod block;
mod reader;
mod run;
#[cfg(test)]
mod tests;
mod writer;

pub use block::{Block, CorruptRun, Row};
pub use reader::{Merge, Next, RunReader};
pub use run::{Run, RunMeta};
pub use writer::RunWriter;
