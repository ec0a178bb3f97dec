//! A tenant's quota usage and recent throttles on one node.

use serde::Serialize;
use std::collections::BTreeMap;

/// Usage from which a tenant is near a quota, in percent.
const NEAR_PERCENT: u128 = 80;

/// What one node knows of a tenant's limits.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Throttling {
    pub suspended: bool,
    /// Bytes of its producers' messages in throttle queues.
    pub held_bytes: u64,
    /// Bytes published and not yet durable.
    pub unstored_bytes: u64,
    /// Bytes in its topics' caches.
    pub cached_bytes: u64,
    /// Bytes dispatched and not yet written to its consumers' sockets.
    pub unsent_bytes: u64,
    pub memory: MemoryUse,
    pub quotas: Vec<Quota>,
    pub throttles: Vec<ThrottleInfo>,
}

/// The estimated memory of a tenant's state and clients, on all shards of the node.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MemoryUse {
    pub used_bytes: u64,
    /// Its quota, or its default share.
    pub limit_bytes: Option<u64>,
    /// The node is at its memory limit, and the tenant is among the largest.
    pub restricted: bool,
    pub kinds: BTreeMap<&'static str, u64>,
}

/// One limit of the tenant's record, and how much of it is used.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Quota {
    pub limit: &'static str,
    pub unit: &'static str,
    pub value: u64,
    pub used: u64,
    pub near: bool,
}

/// A limit that delayed or rejected the tenant's clients in the last few minutes.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ThrottleInfo {
    pub limit: &'static str,
    pub owner: String,
    pub value: String,
    /// The limit is still throttling.
    pub active: bool,
    /// Unix milliseconds.
    pub since: u64,
    pub times: u64,
    pub longest_wait_ms: u64,
    pub remedy: String,
}

impl Quota {
    pub fn new(limit: &'static str, unit: &'static str, value: u64, used: u64) -> Self {
        Self { limit, unit, value, used, near: u128::from(used) * 100 >= u128::from(value) * NEAR_PERCENT }
    }
}
