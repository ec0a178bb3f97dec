//! Disk scheduling for latency: small writes of quiet ledgers do not wait behind bulk writes or long reads (ADR 0038).
//!
//! Each log device has one [`AppendScheduler`] and one [`ReadPacer`], so they cover the requests of all shards and nodes.
//!
//! **Out of scope**  Shares between tenants (`context::limits`); clocks, threads and files (`disk`).

mod appends;
mod cost;
mod reads;
mod syncs;
#[cfg(test)]
mod tests;

pub use appends::AppendScheduler;
pub use reads::ReadPacer;
pub use syncs::SyncQueue;

/// A write of up to this many bytes takes little longer than its fsync.
pub const SMALL_WRITE_BYTES: u64 = 32 << 10;
