//! Writes, reads and membership changes: queued, then run on the leader or forwarded to it.

pub(crate) mod admission;
pub(crate) mod members;
pub(crate) mod read_queue;
pub(crate) mod write_queue;
