//! Snapshot encoding of a whole [`MetaState`](crate::MetaState), for the snapshot file and for lagging nodes.
//!
//! Magic `MDNMETA`, a format byte, revision, count, then key, version and value of every item in key order, then the CRC32C of
//! all preceding bytes. The same state always encodes to the same bytes.
//!
//! A snapshot is never in memory as a whole. It is written in parts, verified and indexed in parts (`index`), and then read by
//! block (`reader`).
//!
//! **Out of scope**  Files and their location (`meta::storage::snapshots`).
//!
//! **Tests**  `codec/tests.rs`, `paged/tests.rs`.

mod block_cache;
pub(crate) mod format;
pub(crate) mod index;
pub(crate) mod reader;
