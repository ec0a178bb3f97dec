//! The operator's settings of tiered storage.

use std::time::Duration;

/// What the broker knows of the node's object store. Endpoints and credentials stay in the I/O layer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffloadOptions {
    /// As Pulsar names it.
    pub driver: String,
    /// The bucket of topics whose policies name none.
    pub bucket: String,
    pub prefix: String,
    /// What policies may name besides: `BUCKET` or `BUCKET/PREFIX`, in which `{tenant}` stands for the tenant.
    pub allowed: Vec<String>,
    /// The defaults of topics without a policy.
    pub threshold_bytes: Option<u64>,
    pub threshold_age: Option<Duration>,
    pub deletion_lag: Duration,
    /// Topics offload early while a disk is at least this full.
    pub early_percent: u8,
    /// For the storage class `object`: the time between two objects that are not full.
    pub flush_interval: Duration,
    /// How long a closed ledger of that class stays in its journal before it is offloaded.
    pub journal_age: Duration,
    /// Lost objects of journals are given up, with their messages.
    pub unclean_recovery: bool,
}
