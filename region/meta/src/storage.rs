//! A node's files: the Raft log, snapshots and identity, behind openraft's storage traits.

pub(crate) mod compaction;
pub(crate) mod directory;
pub(crate) mod identity;
pub(crate) mod log_recovery;
pub(crate) mod log_store;
pub(crate) mod mem_log;
pub(crate) mod shared_log;
pub(crate) mod snapshots;
pub(crate) mod state_machine;
pub(crate) mod vote_floor;
pub(crate) mod wal;
