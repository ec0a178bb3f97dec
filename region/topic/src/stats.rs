//! Stats and metrics of a topic, assembled from its parts.

pub mod divergence;
pub mod drain_status;
pub(crate) mod job;
pub mod lags;
pub mod missing_data;
pub(crate) mod obstacles;
pub(crate) mod requests;
mod subscription_lag;

use crate::TopicEnv;
use crate::compaction::Compaction;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::publishing::producers::Producer;
use crate::replication::links::Links;
use crate::stats::job::sub_stats;
use crate::stats::lags::replicator;
use crate::subscriptions::Subscriptions;
use api::request::AccessMode;
use api::stats::{
    CursorInternals, InternalStats, LedgerInternals, PublisherStats, ReplicatorStats, SubscriptionStats, TopicMetrics,
    TopicStats, TopicStorage, TopicTraffic, iso_time,
};
use base::{LedgerId, Now};
use managed::{AttachedLedger, Cursor, SetName};
use std::collections::BTreeMap;

/// Acknowledged ranges of one cursor that internal stats list; their count is always complete.
const RANGES_LISTED_MAX: usize = 100_000;

/// Collects the full stats in one step.
pub(crate) fn stats(path: &DataPath, compaction: &Compaction, env: &TopicEnv<'_>) -> TopicStats {
    let ids = path.subs.by_id.values().map(|sub| (sub.name().to_string(), sub_stats(sub, &path.log, env.now)));
    stats_with(ids.collect(), path, compaction, env)
}

pub(crate) fn stats_with(
    subscriptions: BTreeMap<String, SubscriptionStats>,
    path: &DataPath,
    compaction: &Compaction,
    env: &TopicEnv<'_>,
) -> TopicStats {
    let DataPath { log, subs, replication, publishing } = path;
    let now = env.now;
    let mut stats = TopicStats { storage: storage_stats(log, subs), subscriptions, ..TopicStats::default() };
    stats.publishers = publishing.producers.iter().map(|producer| publisher(producer, now)).collect();
    for one in stats.subscriptions.values() {
        let sum = &mut stats.storage;
        sum.non_contiguous_deleted_messages_ranges += one.backlog.non_contiguous_deleted_messages_ranges;
        sum.non_contiguous_deleted_messages_ranges_serialized_size +=
            one.backlog.non_contiguous_deleted_messages_ranges_serialized_size;
    }
    stats.traffic = log.meters().traffic(now.mono, stats.subscriptions.values().map(|sub| &sub.traffic));
    stats.traffic.waiting_publishers = publishing.producers.waiting() as u64;
    stats.replication = replicator_stats(now, log, &replication.links).into_iter().collect();
    stats.transactions = transaction_counts(log);
    stats.pending_adds = log.ledger().appender().pending();
    stats.compaction = compaction.stats();
    let home = env.core.primary_record(log.name().namespace()).and_then(|record| record.home.as_ref());
    stats.home = home.map(ToString::to_string);
    let dedup = if log.is_dedup_enabled() { "Enabled" } else { "Disabled" };
    stats.deduplication_status = dedup.to_owned();
    let stalled = log.is_store_stalled(env).then(|| log.stall_reason());
    stats.publishing_held = stalled.or_else(|| publishing.queue.blocked_reason(log, env));
    stats.storage_class = log.settings().is_object.then_some(tenancy::StorageClass::Object);
    let url = env.core.options.http_url.as_str();
    stats.owner_broker = Some(url.split_once("://").map_or(url, |(_, name)| name).to_owned());
    stats.topic_epoch = publishing.producers.epoch();
    stats.topic_creation_time_stamp = log.record().created_ms;
    stats.last_publish_time_stamp = log.meters().last_publish_ms.max(log.state().last.map_or(0, |last| last.broker_ms));
    stats
}

/// The open transactions, and those that have ended since the topic was loaded.
pub(crate) fn transaction_counts(log: &TopicLog) -> api::stats::TransactionCounts {
    let open = log.txns().open().len() as u64;
    let totals = log.txns().totals();
    api::stats::TransactionCounts {
        ongoing_txn_count: open,
        aborted_txn_count: totals.aborted,
        committed_txn_count: totals.committed,
        hidden_txn_entries: log.txns().hidden_entries(),
    }
}

pub(crate) fn metrics(path: &DataPath, env: &TopicEnv<'_>) -> TopicMetrics {
    let now = env.now.mono;
    let mut subscriptions = Vec::with_capacity(path.subs.by_id.len());
    subscriptions.extend(path.subs.by_id.values().map(|sub| {
        let mut metrics = sub.metrics(path.log.ledger(), now);
        sub.count_delayed(path.log.ledger(), path.log.delays(), &mut metrics.backlog);
        metrics
    }));
    let traffic = path.log.meters().traffic(now, subscriptions.iter().map(|sub| &sub.traffic));
    TopicMetrics {
        storage: storage_stats(&path.log, &path.subs),
        entries: path.log.meters().entries(now),
        producers: path.publishing.producers.len() as u64,
        is_publishing_held: path.publishing.queue.blocked_reason(&path.log, env).is_some(),
        cache_bytes: path.log.ledger().read_path().cache_bytes(),
        ledger_work: path.log.ledger().activity(),
        subscriptions,
        ..metrics_with(traffic, env.now, &path.log, &path.replication.links)
    }
}

/// Only the metrics that the namespace's counters need, which cost little per subscription.
pub(crate) fn counters(path: &DataPath, env: &TopicEnv<'_>) -> TopicMetrics {
    let now = env.now.mono;
    let traffic = path.log.meters().traffic(now, path.subs.by_id.values().map(|sub| sub.meters.traffic(now)));
    metrics_with(traffic, env.now, &path.log, &path.replication.links)
}

fn metrics_with(traffic: TopicTraffic, now: Now, log: &TopicLog, links: &Links) -> TopicMetrics {
    let mut figures = TopicMetrics::new(log.name().clone(), traffic);
    figures.replication = replicator_stats(now, log, links);
    figures.counters.link_repairs = figures.replication.iter().map(|(_, link)| link.link_repairs).sum();
    figures
}

pub(crate) fn storage_stats(log: &TopicLog, subs: &Subscriptions) -> TopicStorage {
    let limit = |limit: Option<u64>| limit.and_then(|limit| i64::try_from(limit).ok()).unwrap_or(-1);
    let offloaded = log.ledger().store().record().offloaded();
    let meters = log.meters().offload();
    TopicStorage {
        storage_size: log.chain().bytes() + log.ledger().store().record().attached_bytes(),
        backlog_size: subs.backlog_bytes(log),
        offloaded_storage_size: offloaded.bytes,
        last_offload_ledger_id: offloaded.stored.0,
        last_offload_success_time_stamp: meters.map_or(0, |meters| meters.last_success_ms),
        last_offload_failure_time_stamp: meters.map_or(0, |meters| meters.last_failure_ms),
        backlog_quota_limit_size: limit(log.settings().policies.backlog_by_bytes.limit_bytes),
        backlog_quota_limit_time: limit(log.settings().policies.backlog_by_age.limit_s),
        oldest_backlog_message_age_seconds: -1,
        delayed_message_index_size_in_bytes: log.delays().bytes(),
        ..TopicStorage::default()
    }
}

/// Replication stats, one item per remote region.
fn replicator_stats(now: Now, log: &TopicLog, links: &Links) -> Vec<(String, ReplicatorStats)> {
    let mut all: Vec<_> = links.declined.stats().collect();
    all.reserve_exact(links.out.len());
    for (region, link) in &links.out {
        if all.iter().all(|(unwanted, _)| unwanted != region.as_str()) {
            let state = link.sender.as_ref().map(|sender| replicator(sender, now, log)).unwrap_or_default();
            all.push((region.to_string(), log.meters().with_traffic(now.mono, region, state)));
        }
    }
    all
}

pub(crate) fn internal_stats(cursors: BTreeMap<String, CursorInternals>, log: &TopicLog) -> InternalStats {
    let ledgers: Vec<_> = log.chain().ledgers().collect();
    let mut stats = InternalStats {
        entries_added_counter: log.meters().entries_written_total,
        last_ledger_created_timestamp: log.ledger().appender().open_ledger_created_ms().map(iso_time),
        properties: log.record().properties.clone(),
        number_of_entries: log.chain().entries(),
        total_size: log.chain().bytes(),
        pending_add_entries_count: log.ledger().appender().pending() as u64,
        last_confirmed_entry: log.chain().last_confirmed().to_string(),
        state: if log.terminated().is_some() { "Terminated" } else { "LedgerOpened" }.to_owned(),
        ..InternalStats::default()
    };
    if let Some(current) = ledgers.last() {
        stats.current_ledger_entries = current.entries;
        stats.current_ledger_size = current.bytes;
    }
    stats.ledgers = ledgers.iter().map(|info| ledger_internals(info.ledger, info.entries, info.bytes)).collect();
    let marks = log.ledger().store().record().offloaded();
    for (shown, info) in stats.ledgers.iter_mut().zip(&ledgers) {
        shown.offloaded = info.ledger <= marks.stored;
        shown.bookkeeper_deleted = info.ledger <= marks.released;
    }
    for name in SetName::ALL {
        let Some(set) = log.ledger().store().attached(name) else { continue };
        let shown = |ledger: &AttachedLedger| ledger_internals(ledger.id, ledger.entries, ledger.bytes);
        stats.attached_ledgers.insert(name.to_string(), set.ledgers.iter().map(shown).collect());
        if let Some(first) = set.ledgers.first().filter(|_| name == SetName::Compacted) {
            let entries = set.ledgers.iter().map(|ledger| ledger.entries).sum();
            stats.compacted_ledger = ledger_internals(first.id, entries, set.bytes());
        }
    }
    stats.waiting_cursors_count = cursors.values().map(|one| u64::from(one.waiting_read_op)).sum();
    stats.cursors = cursors;
    stats
}

pub(crate) fn cursor_internals(cursor: &Cursor, log: &TopicLog) -> CursorInternals {
    let ranges: Vec<String> = cursor
        .individually_acked()
        .take(RANGES_LISTED_MAX)
        .map(|(ledger, first, last)| format!("({ledger}:{}..{ledger}:{last}]", first - 1))
        .collect();
    let written = log.ledger().cursors().open_ledger();
    CursorInternals {
        mark_delete_position: cursor.mark_delete().to_string(),
        read_position: log.chain().next(cursor.mark_delete()).to_string(),
        total_non_contiguous_deleted_messages_range: cursor.range_count() as u64,
        individually_deleted_messages: format!("[{}]", ranges.join(",")),
        messages_consumed_counter: log
            .meters()
            .entries_written_total
            .saturating_sub(cursor.backlog_entries(log.ledger())),
        cursor_ledger: log.ledger().store().cursor_ledger().map_or(-1, |ledger| signed(ledger.0)),
        cursor_ledger_last_entry: written.map_or(-1, |(_, last)| last.0),
        last_ledger_switch_timestamp: iso_time(written.map_or_else(|| log.record().created_ms, |(at_ms, _)| at_ms)),
        state: "Open".to_owned(),
        active: true,
        number_of_entries_since_first_not_acked_message: log.chain().entries_after(cursor.mark_delete()),
        properties: cursor.properties().iter().filter_map(|(k, v)| Some((k.clone(), v.parse().ok()?))).collect(),
        ..CursorInternals::default()
    }
}

fn ledger_internals(ledger: LedgerId, entries: u64, bytes: u64) -> LedgerInternals {
    let ledger_id = signed(ledger.0);
    let entries = signed(entries);
    let size = signed(bytes);
    LedgerInternals { ledger_id, entries, size, ..LedgerInternals::default() }
}

fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

pub fn publisher(producer: &Producer, now: Now) -> PublisherStats {
    let spec = &producer.spec;
    let messages = producer.messages.rate(now.mono);
    let bytes = producer.bytes.rate(now.mono);
    PublisherStats {
        access_mode: match spec.access {
            AccessMode::Shared => "Shared",
            AccessMode::Exclusive => "Exclusive",
            AccessMode::WaitForExclusive => "WaitForExclusive",
            AccessMode::ExclusiveWithFencing => "ExclusiveWithFencing",
        }
        .to_owned(),
        msg_rate_in: messages,
        msg_throughput_in: bytes,
        average_msg_size: if messages > 0.0 { bytes / messages } else { 0.0 },
        chunked_message_rate: producer.chunked.as_ref().map_or(0.0, |chunked| chunked.rate(now.mono)),
        producer_id: spec.key.producer_id,
        producer_name: spec.name.clone(),
        address: format!("/{}", spec.address),
        connected_since: iso_time(spec.connected_since_ms),
        client_version: spec.client_version.replace(' ', "-"),
        metadata: spec.metadata.clone(),
        ..PublisherStats::default()
    }
}
