//! `[resources]`: threads, caches and the memory limit.

use super::value::{count, size};
use super::{Setting, settings};
use crate::config::resources::THREADS_MAX;
use base::SHARDS_MAX;

#[rustfmt::skip]
pub(super) const ROWS: &[Setting] = settings! {
    /// Broker shards, each with its own thread and bundles: 1 to 64, or `auto` for half the cores, but at most one per
    /// 256 MiB of the memory limit.
    "resources" "shards" "" {
        String,
        |s, v| auto_or_count(v, SHARDS_MAX).map(|shards| s.config.resources.shards = shards),
        |s| s.config.resources.shards.map_or_else(|| "auto".to_owned(), |shards| shards.to_string())
    }
    /// Threads for sockets, TLS, HTTP and QUIC. [default: half the cores, or one per shard up to all cores; 2 to 64]
    "resources" "io_threads" "" (threads config.resources.io_threads)
    /// Threads for MQTT and AMQP, if they have a port. [default: a quarter of the cores; 2 to 16]
    "resources" "service_threads" "" (threads config.resources.service_threads)
    /// Threads for tiered storage, if it is configured. [default: an eighth of the cores; 2 to 8]
    "resources" "offload_threads" "" (threads config.resources.offload_threads)
    /// Reader threads per log directory. [default: a quarter of the cores; 1 to 4]
    "resources" "disk_read_threads" "" (threads config.resources.disk_read_threads)
    /// Caps the default budgets, and applies backpressure when the process nears it; at least 128 MiB.
    /// [default: 90% of the memory of the machine or its cgroup]
    "resources" "memory_limit_bytes" "" (size config.resources.memory_limit_bytes)
    /// Recent and read-ahead entries of all topics, divided among the shards.
    /// [default: 64 MiB per core or shard, from 1/16 to 1/8 of the limit]
    "resources" "entry_cache_bytes" "" (size config.resources.entry_cache_bytes)
    /// Loaded topics that have no client, divided among the shards. Beyond this, they are
    /// [evicted](docs/reference/limits.md#many-topics). [default: 1/8 of the limit]
    "resources" "idle_topic_bytes" "" (size config.resources.idle_topic_bytes)
    /// Recent entries of one topic. [default: 16 to 64 MiB, at most half of a shard's cache; more for lagging consumers]
    "resources" "topic_cache_bytes" "" (size config.resources.topic_cache_bytes)
    /// Blocks read from the message log, divided among its directories.
    /// [default: 32 MiB per core or disk, at most 1/16 of the limit]
    "resources" "block_cache_bytes" "" (size config.resources.block_cache_bytes)
    /// Published bytes that are not yet durable, above which producers' sockets are paused. It is divided among the
    /// shards, each of which needs 16 MiB. [default: 64 MiB per shard, at most 1/16 of the limit]
    "resources" "publish_buffer_bytes" "" (size config.resources.publish_buffer_bytes)
    /// Client connections above which a shard closes the newest one of the tenant with the most. Established MQTT and AMQP
    /// connections do not count.
    "resources" "max_connections_per_shard" "" (connections config.resources.connections_max)
};

fn auto_or_count(value: &str, max: usize) -> Result<Option<usize>, String> {
    let given = (!value.eq_ignore_ascii_case("auto")).then(|| count(value, max));
    given.transpose().map_err(|rule| format!("{rule}, or auto"))
}

fn threads(value: &str) -> Result<Option<usize>, String> {
    auto_or_count(value, THREADS_MAX)
}

fn connections(value: &str) -> Result<u64, String> {
    value.parse().ok().filter(|max| *max > 0).ok_or_else(|| format!("'{value}' is not a whole number of at least 1"))
}
