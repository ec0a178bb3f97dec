//! `[resources]`: thread counts and memory budgets, and their defaults for a machine.
//!
//! **Invariants**
//! - I1  defaults grow with the cores or shards, and each takes at most a fixed fraction of the memory limit, or its minimum.
//! - I2  a node whose `[resources]` are all defaults or `auto` starts on any machine.

use super::{ConfigError, ServerConfig};
use base::SHARDS_MAX;
use bookie::BookieOptions;
use context::BrokerOptions;
use context::ingress::{JOURNAL_WINDOW_MAX, PENDING_BYTES_CONN_MAX};
use net::peer::PeerLimits;
use std::fmt;
use storage_io::disk::DiskOptions;

const MIB: u64 = 1 << 20;
pub(super) const THREADS_MAX: usize = 256;
const MEMORY_LIMIT_MIN: u64 = 128 * MIB;
/// Assumed where the machine's memory is unknown.
const MEMORY_ASSUMED: u64 = 4096 * MIB;
/// `auto` starts no more shards than can have this much each.
const MEMORY_PER_SHARD: u64 = 256 * MIB;
/// Per shard or disk: a few blocks of read-ahead.
pub(crate) const CACHE_BYTES_MIN: u64 = 4 * MIB;

/// The settings as given; `None` is derived from the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResourcesConfig {
    pub shards: Option<usize>,
    pub io_threads: Option<usize>,
    pub service_threads: Option<usize>,
    pub offload_threads: Option<usize>,
    pub disk_read_threads: Option<usize>,
    pub memory_limit_bytes: Option<u64>,
    pub entry_cache_bytes: Option<u64>,
    pub topic_cache_bytes: Option<u64>,
    pub idle_topic_bytes: Option<u64>,
    pub block_cache_bytes: Option<u64>,
    pub publish_buffer_bytes: Option<u64>,
    pub connections_max: u64,
}

impl Default for ResourcesConfig {
    fn default() -> Self {
        Self {
            shards: Some(1),
            io_threads: None,
            service_threads: None,
            offload_threads: None,
            disk_read_threads: None,
            memory_limit_bytes: None,
            entry_cache_bytes: None,
            topic_cache_bytes: None,
            idle_topic_bytes: None,
            block_cache_bytes: None,
            publish_buffer_bytes: None,
            connections_max: 50_000,
        }
    }
}

/// The effective values, for the whole node unless noted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Resources {
    pub cores: usize,
    pub shards: usize,
    pub disks: usize,
    pub io_threads: usize,
    pub service_threads: usize,
    pub offload_threads: usize,
    /// Per disk.
    pub disk_read_threads: usize,
    pub memory_limit_bytes: u64,
    pub entry_cache_bytes: u64,
    /// The part of the entry cache that one topic may use.
    pub topic_cache_bytes: u64,
    /// Loaded topics without clients.
    pub idle_topic_bytes: u64,
    pub block_cache_bytes: u64,
    pub log_extent_bytes: u64,
    pub publish_buffer_bytes: u64,
    pub throttle_queue_bytes: u64,
    /// Per tenant: messages that consumers' sockets have not taken yet.
    pub dispatch_buffer_bytes: u64,
    pub key_index_bytes: u64,
    /// Per shard, since a client may connect to each.
    pub connections_max: u64,
    /// The entry cache without the part that only spare memory adds.
    needed_cache_bytes: u64,
    cached_lag_bytes_max: u64,
    bulk_write_percent: u32,
    bulk_read_percent: u32,
}

impl Resources {
    /// Sets one shard's part of the budgets.
    pub fn broker_options(&self, options: BrokerOptions) -> BrokerOptions {
        BrokerOptions {
            pending_bytes_max: self.publish_buffer_bytes / self.shards as u64,
            cache_bytes_max: self.entry_cache_bytes / self.shards as u64,
            topic_cache_bytes: self.topic_cache_bytes,
            idle_topic_bytes_max: self.idle_topic_bytes / self.shards as u64,
            cached_lag_bytes_max: self.cached_lag_bytes_max,
            connections_max: self.connections_max,
            ..options
        }
    }

    /// The options of one disk.
    pub fn disk_options(&self) -> DiskOptions {
        let cache_bytes = usize::try_from(self.block_cache_bytes).unwrap_or(usize::MAX) / self.disks;
        DiskOptions {
            cache_bytes,
            extent_bytes: self.log_extent_bytes / self.disks as u64,
            reader_threads: self.disk_read_threads,
            bulk_write_percent: self.bulk_write_percent,
            bulk_read_percent: self.bulk_read_percent,
            ..DiskOptions::standard()
        }
    }

    /// A bookie fails requests beyond its limits, so they stay above what the brokers admit, even if all goes to one disk.
    pub fn bookie_options(&self) -> BookieOptions {
        let standard = BookieOptions::standard();
        BookieOptions {
            pending_bytes_max: standard.pending_bytes_max.max(2 * self.publish_buffer_bytes),
            pending_read_bytes_max: standard.pending_read_bytes_max.max(self.entry_cache_bytes / 2),
            ..standard
        }
    }

    /// Growth of the metadata log at which a snapshot is due. Memory holds the log, and the values that it has changed.
    pub(crate) fn metadata_log_bytes(&self) -> u64 {
        (self.memory_limit_bytes / 32).min(meta::MetaOptions::LOG_BYTES_MAX)
    }

    /// All of the publish buffer may be on its way to one other node.
    pub fn peer_limits(&self) -> PeerLimits {
        let standard = PeerLimits::standard();
        PeerLimits { queue_bytes_max: standard.queue_bytes_max.max(self.publish_buffer_bytes), ..standard }
    }

    /// The size of each thread pool, by its label in the metrics.
    pub fn threads(&self) -> [(&'static str, usize); 5] {
        [
            ("shard", self.shards),
            ("io", self.io_threads),
            ("service", self.service_threads),
            ("offload", self.offload_threads),
            ("disk_read", self.disk_read_threads * self.disks),
        ]
    }

    /// Each memory budget, by its label in the metrics.
    pub fn budgets(&self) -> [(&'static str, u64); 8] {
        [
            ("entry_cache", self.entry_cache_bytes),
            ("block_cache", self.block_cache_bytes),
            ("publish_buffer", self.publish_buffer_bytes),
            ("throttle_queue", self.throttle_queue_bytes),
            ("dispatch_buffer", self.dispatch_buffer_bytes),
            ("key_index", self.key_index_bytes),
            ("log_extents", self.log_extent_bytes),
            ("idle_topics", self.idle_topic_bytes),
        ]
    }
}

impl fmt::Display for Resources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let threads = self.threads().map(|(name, count)| format!("{name} {count}")).join(", ");
        let budgets = self.budgets().map(|(name, bytes)| format!("{name} {}", bytes / MIB)).join(", ");
        let cores = self.cores;
        let limit = self.memory_limit_bytes / MIB;
        write!(f, "cores: {cores}; threads: {threads}; memory in MiB: limit {limit}, {budgets}")
    }
}

impl ServerConfig {
    /// Completes the settings with the defaults for this machine (I1).
    pub fn resources(&self) -> Resources {
        let given = &self.resources;
        let cores = self.machine.cores;
        let disks = self.storage.log_dirs.len().max(1);
        // A cgroup also counts socket buffers and dirty pages.
        let available = self.machine.memory_bytes.map(|bytes| bytes / 10 * 9);
        let limit = given.memory_limit_bytes.or(available).unwrap_or(MEMORY_ASSUMED);
        let limit = limit.min(self.machine.memory_bytes.unwrap_or(u64::MAX));
        let auto_shards = (cores / 2).min((limit / MEMORY_PER_SHARD) as usize).clamp(1, SHARDS_MAX);
        let shards = given.shards.unwrap_or(auto_shards);
        let budget = |mebibytes: usize, fraction: u64| (mebibytes as u64 * MIB).min(limit / fraction);
        let entry_cache = budget(64 * cores.max(shards).max(2), 8).max(CACHE_BYTES_MIN * shards as u64);
        let needed_cache_bytes = given.entry_cache_bytes.unwrap_or(entry_cache);

        let entry_cache_bytes = given.entry_cache_bytes.unwrap_or_else(|| entry_cache.max(limit / 16));
        let shard_cache = needed_cache_bytes / shards as u64;
        let topic_cache = (shard_cache / 8).clamp(16 * MIB, 64 * MIB).min(shard_cache / 2);
        let spare_cache = entry_cache_bytes.saturating_sub(entry_cache) / shards as u64;
        let block_cache = budget(32 * cores.max(disks).max(2), 16).max(CACHE_BYTES_MIN * disks as u64);
        let publish_buffer = budget(64 * shards, 16).max(PENDING_BYTES_CONN_MAX * shards as u64);
        Resources {
            cores,
            shards,
            disks,
            io_threads: given.io_threads.unwrap_or_else(|| (cores / 2).max(shards.min(cores)).clamp(2, 64)),
            service_threads: given.service_threads.unwrap_or_else(|| (cores / 4).clamp(2, 16)),
            offload_threads: given.offload_threads.unwrap_or_else(|| (cores / 8).clamp(2, 8)),
            disk_read_threads: given.disk_read_threads.unwrap_or_else(|| (cores / 4).clamp(1, 4)),
            memory_limit_bytes: limit,
            entry_cache_bytes,
            topic_cache_bytes: given.topic_cache_bytes.unwrap_or(topic_cache).min(entry_cache_bytes / shards as u64),
            idle_topic_bytes: given.idle_topic_bytes.unwrap_or(limit / 8),
            needed_cache_bytes,
            cached_lag_bytes_max: given.topic_cache_bytes.map_or(spare_cache / 4, |_| 0),
            log_extent_bytes: limit / 32,
            block_cache_bytes: given.block_cache_bytes.unwrap_or(block_cache),
            publish_buffer_bytes: given.publish_buffer_bytes.unwrap_or(publish_buffer),
            throttle_queue_bytes: budget(256 * shards, 8),
            dispatch_buffer_bytes: budget(256 * shards, 8),
            key_index_bytes: budget(128 * shards, 16),
            connections_max: given.connections_max,
            bulk_write_percent: self.storage.bulk_write_percent,
            bulk_read_percent: self.storage.bulk_read_percent,
        }
    }

    pub(super) fn check_resources(&self) -> Result<(), ConfigError> {
        let given = &self.resources;
        let Resources { shards, disks, .. } = self.resources();
        let minimums = [
            ("memory_limit_bytes", given.memory_limit_bytes, MEMORY_LIMIT_MIN, 1, "node"),
            ("entry_cache_bytes", given.entry_cache_bytes, CACHE_BYTES_MIN, shards, "shard"),
            ("block_cache_bytes", given.block_cache_bytes, CACHE_BYTES_MIN, disks, "log directory"),
            ("publish_buffer_bytes", given.publish_buffer_bytes, PENDING_BYTES_CONN_MAX, shards, "shard"),
        ];
        for (key, bytes, each, count, part) in minimums {
            if let Some(bytes) = bytes.filter(|bytes| *bytes < each * count as u64) {
                let all = each / MIB * count as u64;
                let each = each / MIB;
                let rule = format!("{bytes} bytes is less than {each} MiB per {part}: use at least {all}M");
                return Err(ConfigError::new(&format!("[resources] {key}"), rule));
            }
        }
        let is_default = ResourcesConfig { shards: given.shards.or(Some(1)), ..*given } == ResourcesConfig::default();
        // The window of the storage class `object` only causes a warning, because a node with a store may never use it.
        match self.memory_shortage(0) {
            Some(rule) if !is_default => Err(ConfigError::new("[resources]", rule)),
            _ => Ok(()), // I2
        }
    }

    /// The budgets that ordinary traffic fills must leave room for topics, connections and metadata.
    fn memory_shortage(&self, journal_bytes: u64) -> Option<String> {
        let resources = self.resources();
        let offload = self.offload.driver.as_ref().map_or(0, |_| self.offload.cache.memory_bytes);
        let [entries, blocks, publishes, offload] =
            [resources.needed_cache_bytes, resources.block_cache_bytes, resources.publish_buffer_bytes, offload]
                .map(|bytes| bytes / MIB);
        let limit = resources.memory_limit_bytes / MIB;
        let journal = journal_bytes / MIB;
        (entries + blocks + publishes + offload + journal > limit * 2 / 3).then(|| {
            let class =
                if journal > 0 { format!(", plus {journal} MiB with the storage class object") } else { String::new() };
            format!(
                "the entry cache ({entries} MiB), block cache ({blocks} MiB), offload cache ({offload} MiB) and \
                 publish buffer ({publishes} MiB{class}) take more than two thirds of the memory limit of {limit} MiB: \
                 lower them or --shards, or raise --memory-limit"
            )
        })
    }

    pub(super) fn resource_warnings(&self) -> impl Iterator<Item = String> {
        let Resources { shards, cores, memory_limit_bytes, publish_buffer_bytes, .. } = self.resources();
        let window = publish_buffer_bytes.min(JOURNAL_WINDOW_MAX * shards as u64);
        let journal_bytes = if self.offload.driver.is_some() { window } else { 0 };
        let shards = (shards > cores).then(|| {
            format!("there are more shards ({shards}) than cores ({cores}), so they delay each other: lower --shards")
        });
        let lowered = self.resources.memory_limit_bytes.filter(|given| *given > memory_limit_bytes).map(|_| {
            let limit = memory_limit_bytes / MIB;
            format!(
                "--memory-limit exceeds the {limit} MiB of this machine or its cgroup, which apply instead: lower it"
            )
        });
        [shards, lowered, self.memory_shortage(journal_bytes)].into_iter().flatten()
    }
}

#[cfg(test)]
mod tests;
