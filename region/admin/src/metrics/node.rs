//! Node-level metric families.

use super::columns::{Column, sum};
use super::process::ProcessUsage;
use super::snapshot::{Members, MetricsSnapshot, ShardLoad};
use super::text::{Families, Labels};
use super::{latency, number};
use api::admin_command::BrokerStats;
use api::stats::{BalanceCounts, DiskState, DiskStats, OffloadMetrics, OffloaderStats, TopicMetrics};
use api::txn::CoordinatorStats;

#[rustfmt::skip]
const BROKER: &[Column<BrokerStats>] = &[
    sum("pulsar_active_connections", "Connections of clients.", |own| number(own.connections)),
    sum("pulsar_broker_topics_count", "Loaded topics.", |own| number(own.topics)),
    sum("meridian_broker_topics_evicted", "Idle topics of which only a summary is in memory.", |own| number(own.evicted_topics)),
    sum("meridian_broker_topic_evictions_total", "Idle topics that were evicted.", |own| number(own.evictions_total)),
    sum("meridian_broker_topic_reloads_total", "Evicted topics that were loaded again.", |own| number(own.reloads_total)),
    sum("meridian_broker_services_evicted", "MQTT and AMQP services that do not run because they are idle.", |own| number(own.evicted_services)),
    sum("meridian_broker_topics_truncated", "Loaded topics that a power loss may have shortened.", |own| number(own.truncated_topics)),
    sum("meridian_broker_topics_damaged", "Topics that have lost data which is neither restored nor given up.", |own| number(own.damaged_topics)),
    sum("meridian_broker_losses_recorded_total", "Ranges of lost data that were given up on this node.", |own| number(own.recorded_losses)),
    sum("pulsar_ml_cache_used_size", "Bytes of cached entries.", |own| number(own.cache_bytes)),
    sum("pulsar_ml_cache_hits_rate", "Entries per second that are read from memory.", |own| own.cache.hits_rate),
    sum("pulsar_ml_cache_hits_throughput", "Bytes per second that are read from memory.", |own| own.cache.hits_throughput),
    sum("pulsar_ml_cache_misses_rate", "Entries per second that are fetched from the log.", |own| own.cache.misses_rate),
    sum("pulsar_ml_cache_misses_throughput", "Bytes per second that are fetched from the log.", |own| own.cache.misses_throughput),
    sum("pulsar_ml_cache_evictions", "Entries that left the cache in the last minute.", |own| own.cache.evictions),
    sum("meridian_pending_publish_bytes", "Bytes that are published and not durable yet.", |own| number(own.pending_publish_bytes)),
    sum("meridian_lookups_waiting_for_home", "Lookups waiting for a switchover to finish.", |own| number(own.primaries.waiting_lookups)),
    sum("meridian_lookups_sent_home_total", "Lookups redirected to another region.", |own| number(own.primaries.redirected_total)),
    sum("meridian_consumers_sent_home_total", "Consumers redirected to another region.", |own| number(own.primaries.redirected_consumers_total)),
    sum("meridian_offload_deletion_suspended", "1 while the region cannot confirm that it alone owns its objects.", |own| number(u64::from(own.offloader.collector.is_suspended))),
    sum("meridian_journal_stalled_topics", "Topics that refuse messages until the object store responds.", |own| number(own.offloader.stalled_topics)),
    sum("meridian_journal_damaged", "1 while objects of a journal are missing or damaged.", |own| number(u64::from(own.offloader.journal.is_damaged))),
];

/// Uses BookKeeper's names where they exist. Only the metadata leader reports under-replication; other nodes report 0.
#[rustfmt::skip]
const AUDIT: &[Column<membership::AuditStats>] = &[
    sum("auditor_NUM_UNDER_REPLICATED_LEDGERS", "Under-replicated ledgers.", |own| number(own.ledgers)),
    sum("meridian_under_replicated_entries", "Under-replicated entries.", |own| number(own.entries)),
    sum("meridian_entries_below_ack_quorum", "Entries with fewer replicas than the ack quorum.",
        |own| number(own.entries_below_ack_quorum)),
    sum("meridian_ledgers_in_limbo", "Ledgers of which a bookie may have lost entries.", |own| number(own.ledgers_in_limbo)),
    sum("meridian_ledgers_unchecked", "Recovered ledgers not yet checked on all bookies.", |own| number(own.ledgers_unchecked)),
    sum("meridian_ledgers_without_copies", "Ledgers with entries that have no reachable replica.",
        |own| number(own.ledgers_without_copies)),
    sum("replication_worker_NUM_FULL_OR_PARTIAL_LEDGERS_REPLICATED", "Ledgers repaired.", |own| number(own.repaired_ledgers_total)),
    sum("replication_worker_NUM_ENTRIES_WRITTEN", "Entries copied by repairs.", |own| number(own.repaired_entries_total)),
    sum("replication_worker_NUM_BYTES_WRITTEN", "Bytes copied by repairs.", |own| number(own.repaired_bytes_total)),
    sum("meridian_repairs_running", "Ledgers that this node is copying.", |own| number(own.repairs_running)),
    sum("meridian_repair_rate_limit_bytes", "Bytes per second that this node's repairs are allowed.",
        |own| number(own.repair_bytes_per_s_max)),
    sum("meridian_failed_repairs_total", "Repairs that failed.", |own| number(own.failed_repairs_total)),
];

/// Only the metadata leader deletes objects; other nodes report 0.
#[rustfmt::skip]
const OFFLOADER: &[Column<OffloaderStats>] = &[
    sum("meridian_offload_waiting_ledgers", "Ledgers that wait for their upload or verification.", |own| number(own.uploader.waiting_ledgers)),
    sum("meridian_offload_uploaded_ledgers_total", "Ledgers that were offloaded.", |own| number(own.uploader.uploaded_ledgers)),
    sum("meridian_offload_uploaded_bytes_total", "Bytes that were offloaded.", |own| number(own.uploader.uploaded_bytes)),
    sum("meridian_offload_verified_ledgers_total", "Ledgers that were read back intact.", |own| number(own.uploader.verified_ledgers)),
    sum("meridian_offload_damaged_ledgers_total", "Ledgers with a missing or changed object.", |own| number(own.uploader.damaged_ledgers)),
    sum("meridian_offload_failed_ledgers_total", "Failed uploads and verifications.", |own| number(own.uploader.failed_ledgers)),
    sum("brk_ledgeroffloader_delete_offload_ops", "Uploads whose objects were deleted.", |own| number(own.collector.deleted_uploads_total)),
    sum("meridian_offload_abandoned_uploads_total", "Interrupted uploads that were found.", |own| number(own.collector.abandoned_uploads_total)),
    sum("meridian_offload_deletion_errors_total", "Failed requests to delete objects.", |own| number(own.collector.errors_total)),
    sum("meridian_offload_waiting_deletions", "Uploads whose deletion waits for the store.", |own| number(own.collector.waiting_uploads)),
    sum("meridian_offload_delayed_uploads", "Deleted uploads that wait for keep_deleted_seconds.", |own| number(own.collector.delayed_uploads)),
    sum("meridian_offload_delayed_bytes", "Bytes of those uploads.", |own| number(own.collector.delayed_bytes)),
    sum("meridian_offload_early_deletions_total", "Uploads that were deleted sooner, because too many were waiting.", |own| number(own.collector.early_deletions_total)),
    sum("meridian_journal_flushes_total", "Objects that this node's journal has written.", |own| number(own.journal.flushes)),
    sum("meridian_journal_flushed_bytes_total", "Bytes of those objects.", |own| number(own.journal.flushed_bytes)),
    sum("meridian_journal_failed_flushes_total", "Writes of the journal that failed and are retried.", |own| number(own.journal.failed_flushes)),
    sum("meridian_journal_merges_total", "Merges of small objects of a journal.", |own| number(own.journal.merges)),
    sum("meridian_journal_merged_bytes_total", "Bytes that merges have written.", |own| number(own.journal.merged_bytes)),
    sum("meridian_journal_runs", "Runs of objects in the journals that this node maintains.", |own| number(own.journal.runs)),
    sum("meridian_journal_pending_bytes", "Bytes that wait for the object store.", |own| number(own.journal.pending_bytes)),
    sum("meridian_journal_failing", "1 while the journal cannot write.", |own| number(u64::from(own.journal.is_failing))),
];

#[rustfmt::skip]
const DISK: &[Column<DiskStats>] = &[
    sum("meridian_disk_failed", "1 if the log directory is out of service.", |own| f64::from(own.state == DiskState::Failed)),
    sum("meridian_disk_full", "1 if the log directory takes no entries.", |own| f64::from(own.state == DiskState::Full)),
    sum("meridian_disk_ledgers", "Ledgers in the log directory.", |own| number(own.ledgers)),
    sum("meridian_disk_pending_bytes", "Bytes that wait for their fsync.", |own| number(own.pending_bytes)),
    sum("meridian_disk_written_bytes_total", "Bytes of entries written.", |own| number(own.written_bytes)),
    sum("meridian_disk_read_bytes_total", "Bytes of entries read.", |own| number(own.read_bytes)),
];

#[rustfmt::skip]
const MEMBERS: &[Column<Members>] = &[
    sum("meridian_members", "Nodes that are members of the region.", |own| own.registered as f64),
    sum("meridian_members_up", "Members that are up; 1 on a node that has lost the majority.", |own| own.up as f64),
    sum("meridian_brokers_up", "Members that are up and take bundles.", |own| own.brokers_up as f64),
    sum("meridian_bookies_up", "Members that are up and take entries.", |own| own.bookies_up as f64),
    sum("meridian_node_ready", "1 while this node can serve clients.", |own| f64::from(own.is_ready)),
    sum("meridian_node_awaits_stop", "1 while this node's shutdown waits for its region.", |own| f64::from(own.awaits_stop)),
];

#[rustfmt::skip]
const SHARD: &[Column<ShardLoad>] = &[
    sum("meridian_shard_bundles", "Bundles that the shard owns.", |own| own.bundles as f64),
    sum("meridian_shard_load", "Messages plus KiB per second, in and out, as reported to the balancer.", |own| number(own.units)),
];

#[rustfmt::skip]
const ALL_TOPICS: &[Column<TopicMetrics>] = &[
    sum("pulsar_broker_producers_count", "Connected producers.", |own| number(own.producers)),
    sum("pulsar_broker_consumers_count", "Connected consumers.", |own| number(own.consumers())),
    sum("pulsar_broker_subscriptions_count", "Subscriptions of loaded topics.", |own| own.subscriptions.len() as f64),
    sum("pulsar_broker_rate_in", "Messages per second from producers and other regions.", |own| own.traffic.msg_rate_in),
    sum("pulsar_broker_rate_out", "Messages per second to consumers.", |own| own.traffic.msg_rate_out),
    sum("pulsar_broker_throughput_in", "Bytes per second from producers and other regions.", |own| own.traffic.msg_throughput_in),
    sum("pulsar_broker_throughput_out", "Bytes per second to consumers.", |own| own.traffic.msg_throughput_out),
    sum("pulsar_broker_storage_size", "Bytes of one replica of the logs of loaded topics.", |own| number(own.storage.storage_size)),
    sum("pulsar_broker_msg_backlog", "Unacknowledged entries, summed over subscriptions.", |own| number(own.backlog())),
    sum("meridian_offload_pending_bytes", "Bytes that wait to be offloaded.", |own| number(offload(own).pending_bytes)),
    sum("meridian_offload_failing_topics", "Topics whose last upload or verification failed.", |own| f64::from(offload(own).is_failing)),
];

#[rustfmt::skip]
const COORDINATOR: &[Column<CoordinatorStats>] = &[
    sum("pulsar_txn_active_count", "Unfinished transactions.", |own| number(own.unfinished)),
    sum("pulsar_txn_created_total", "Transactions that began.", |own| number(own.created_total)),
    sum("pulsar_txn_committed_total", "Transactions that were committed.", |own| number(own.committed_total)),
    sum("pulsar_txn_aborted_total", "Transactions that were aborted, also by a timeout.", |own| number(own.aborted_total)),
    sum("pulsar_txn_timeout_total", "Transactions that timed out.", |own| number(own.timed_out_total)),
    sum("meridian_txn_oldest_age_seconds", "Age of the oldest unfinished transaction.", |own| number(own.oldest_age_ms / 1000)),
];

/// Both suffixes are exported because dashboards differ.
#[rustfmt::skip]
const BALANCE: &[Column<BalanceCounts>] = &[
    sum("pulsar_lb_unload_bundle_total", "Bundles that the balancer of this node moved.", |own| number(own.moved.done)),
    sum("pulsar_lb_unload_bundle_count", "Bundles that the balancer of this node moved.", |own| number(own.moved.done)),
    sum("pulsar_lb_unload_broker_total", "Load shedding operations, one bundle each.", |own| number(own.moved.done)),
    sum("pulsar_lb_unload_broker_count", "Load shedding operations, one bundle each.", |own| number(own.moved.done)),
    sum("pulsar_lb_bundles_split_total", "Bundles that this node split.", |own| number(own.split.done)),
    sum("pulsar_lb_bundles_split_count", "Bundles that this node split.", |own| number(own.split.done)),
];

pub(super) fn add(families: &mut Families, cluster: &Labels, snapshot: &MetricsSnapshot, usage: &ProcessUsage) {
    let broker = &snapshot.broker;
    let version = cluster.and("version", &snapshot.options.server_version);
    families.add("pulsar_version_info", "The version, in a label.", &version, 1.0);
    let help = "There is no JVM: dashboards make their list of brokers from this name.";
    families.add("jvm_info", help, &cluster.and("runtime", "none"), 1.0);
    families.add_row(BROKER, cluster, broker);
    let role = cluster.and("node_role", snapshot.members.role.name());
    families.add("meridian_node_info", "The node's role, in a label.", &role, 1.0);
    families.add_row(MEMBERS, cluster, &snapshot.members);
    for (index, shard) in snapshot.members.shards.iter().enumerate().filter(|_| snapshot.options.shard_count() > 1) {
        families.add_row(SHARD, &cluster.and("shard", &index.to_string()), shard);
    }
    families.add_row(AUDIT, cluster, &broker.audit);
    for disk in &snapshot.disks {
        families.add_row(DISK, &cluster.and("path", &disk.path), disk);
    }
    if snapshot.options.offload.is_some() {
        families.add_row(OFFLOADER, cluster, &broker.offloader);
    }
    for (id, stats) in broker.coordinators.iter().enumerate().filter_map(|(id, stats)| Some((id, stats.as_ref()?))) {
        families.add_row(COORDINATOR, &cluster.and("coordinator_id", &id.to_string()), stats);
    }
    for column in ALL_TOPICS {
        families.add(column.name, column.help, cluster, snapshot.topics().map(column.value).sum());
    }
    let primaries = &broker.primaries;
    for (state, count) in
        [("here", primaries.here), ("elsewhere", primaries.elsewhere), ("moving", primaries.switching)]
    {
        let labels = cluster.and("state", state);
        families.add("meridian_namespace_homes", "Namespaces with a primary region.", &labels, number(count));
    }
    add_readiness(families, cluster, snapshot);
    latency::add(families, cluster, snapshot);
    let node = cluster.and("broker", snapshot.host());
    add_balance(families, &node, &broker.balance);
    add_usage(families, &node.and("metric", "loadBalancing"), snapshot, usage);
}

fn add_readiness(families: &mut Families, cluster: &Labels, snapshot: &MetricsSnapshot) {
    snapshot.failovers.write(families, cluster);
    for ((namespace, to), counts) in &snapshot.obstacles {
        let labels = cluster.and("namespace", &namespace.to_string()).and("remote_cluster", to.as_str());
        let help = "1 while this node knows of no obstacle that fails `geo check`.";
        families.add("meridian_standby_ready", help, &labels, number(u64::from(counts.is_empty())));
        for (kind, count) in counts {
            let help = "Obstacles to a switchover.";
            let labels = labels.and("kind", kind.name());
            families.add("meridian_standby_obstacles", help, &labels, number(*count));
        }
    }
}

fn offload(topic: &TopicMetrics) -> OffloadMetrics {
    topic.features.as_ref().and_then(|features| features.offload).unwrap_or_default()
}

fn add_balance(families: &mut Families, node: &Labels, counts: &BalanceCounts) {
    families.add_row(BALANCE, node, counts);
    for (name, help, outcomes) in [
        ("pulsar_lb_assign_broker_breakdown_total", "Attempts to assign a bundle.", counts.assigned),
        ("pulsar_lb_unload_broker_breakdown_total", "Balancer attempts to move a bundle.", counts.moved),
        ("pulsar_lb_bundles_split_breakdown_total", "Attempts to split a bundle.", counts.split),
    ] {
        for (result, count) in [("Success", outcomes.done), ("Skip", outcomes.skipped), ("Failure", outcomes.failed)] {
            families.add(name, help, &node.and("result", result), number(count));
        }
    }
}

/// A resource without a known limit has no series.
fn add_usage(families: &mut Families, labels: &Labels, snapshot: &MetricsSnapshot, usage: &ProcessUsage) {
    for (name, help, used) in [
        ("pulsar_lb_cpu_usage", "Percent of the cores that the process may use.", usage.cpu),
        ("pulsar_lb_memory_usage", "Percent of the memory that the process may use.", usage.memory),
        ("pulsar_lb_directMemory_usage", "Percent of the memory for messages.", snapshot.message_memory()),
        ("pulsar_lb_bandwidth_in_usage", "Percent of the network's speed, inbound.", usage.network_in),
        ("pulsar_lb_bandwidth_out_usage", "Percent of the network's speed, outbound.", usage.network_out),
    ] {
        if let Some(share) = used.share() {
            families.add(name, help, labels, share * 100.0);
        }
    }
    if usage.cpu.share().is_some() {
        for (feature, share) in [("max", usage.largest_share()), ("max_ema", usage.smoothed_share)] {
            let help = "The largest share of cores, memory and network, from 0 to 1.";
            families.add("pulsar_lb_resource_usage", help, &labels.and("feature", feature), share);
        }
    }
}
