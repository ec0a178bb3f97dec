//! The index of the latest message of each key, and its two uses: lookup by key and compaction.
//!
//! The index maps a 128-bit hash of a key to the position of its latest message. It is a small log-structured merge tree: a
//! memtable, and sorted runs in the attached ledgers of the set `Keys`. A compaction merges all runs, sorts the winners by
//! position, and copies them into a new compacted log. Memory is bounded, and all work per message runs in the pool.
//!
//! **Reading order**  `row` → `resolve` (which message is the latest) → `hashing`, `memtable`, `stored`, `merge` → `index` →
//! `lookup`; `plan`, `sort`, `copy` → `compaction`; then `engine`, which polls them all through `host`.
//!
//! **Out of scope**  When to compact, and what holds back trimming (`topic`); storing and reading the result (`compacted`).
//!
//! **Tests**  `tests/model.rs`, `tests/formats.rs`, `tests/bounds.rs`.

mod cache;
mod compaction;
mod copy;
mod engine;
mod filter;
mod hashing;
mod host;
mod index;
mod ledgers;
mod lookup;
mod memtable;
mod merge;
mod message;
mod plan;
mod resolve;
mod row;
mod sort;
mod stored;
#[cfg(test)]
mod tests;

pub use engine::{Engine, Event, LOOKUP_TIMEOUT, LOOKUPS_MAX};
pub use host::{Completion, Error, Host, Output, Ticket, Work, whole_entries};
pub use lookup::{Found, LookupError};
pub use message::{Unreadable, Value, keys_of, only_live, only_messages};
pub use plan::{Expiry, RunPlan, Scope};
pub use resolve::{GRACE_MS, KeyRules};
pub use row::Seed;
