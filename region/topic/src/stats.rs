//! Stats and metrics of a topic, assembled from its parts.

use crate::lags::replicator;
use crate::producers::Producer;
use crate::{Topic, TopicEnv};
use api::request::AccessMode;
use api::stats::{
    CursorInternals, InternalStats, LedgerInternals, PublisherStats, ReplicatorStats, SubscriptionStats, TopicMetrics,
    TopicStats, TopicStorage, TopicTraffic, iso_time,
};
use base::Now;
use managed::Cursor;
use std::collections::BTreeMap;

/// Acknowledged ranges of one cursor that internal stats list; their count is always complete.
const RANGES_LISTED_MAX: usize = 100_000;

impl Topic {
    /// Collects the full stats in one step.
    pub fn stats(&self, env: &TopicEnv<'_>) -> TopicStats {
        let subs = self.subs.by_id.values().map(|sub| (sub.name().to_string(), sub.stats(&self.ledger, env.now)));
        self.stats_with(subs.collect(), env)
    }

    pub(super) fn stats_with(
        &self,
        subscriptions: BTreeMap<String, SubscriptionStats>,
        env: &TopicEnv<'_>,
    ) -> TopicStats {
        let now = env.now;
        let mut stats = TopicStats { storage: self.storage(), subscriptions, ..TopicStats::default() };
        stats.publishers = self.producers.iter().map(|producer| publisher(producer, now)).collect();
        for one in stats.subscriptions.values() {
            let sum = &mut stats.storage;
            sum.non_contiguous_deleted_messages_ranges += one.backlog.non_contiguous_deleted_messages_ranges;
            sum.non_contiguous_deleted_messages_ranges_serialized_size +=
                one.backlog.non_contiguous_deleted_messages_ranges_serialized_size;
            sum.delayed_message_index_size_in_bytes += one.backlog.delayed_message_index_size_in_bytes;
        }
        stats.traffic = self.meters.traffic(now.mono, stats.subscriptions.values().map(|sub| &sub.traffic));
        stats.traffic.waiting_publishers = self.producers.waiting() as u64;
        stats.replication = self.replication(now).into_iter().collect();
        stats.pending_adds = self.ledger.pending_adds();
        stats.compaction = self.compaction.stats();
        let home = env.core.primary_record(self.name.namespace()).and_then(|record| record.home.as_ref());
        stats.home = home.map(ToString::to_string);
        let dedup = if self.settings.policies.deduplication_enabled { "Enabled" } else { "Disabled" };
        stats.deduplication_status = dedup.to_owned();
        stats.publishing_held = self.blocked_reason(env);
        let url = env.core.options.http_url.as_str();
        stats.owner_broker = Some(url.split_once("://").map_or(url, |(_, name)| name).to_owned());
        stats.topic_epoch = self.producers.epoch();
        stats.topic_creation_time_stamp = self.record.value.created_ms;
        stats.last_publish_time_stamp =
            self.meters.last_publish_ms.max(self.last_entry().map_or(0, |last| last.broker_ms));
        stats
    }

    pub fn metrics(&self, env: &TopicEnv<'_>) -> TopicMetrics {
        let now = env.now.mono;
        let mut subscriptions = Vec::with_capacity(self.subs.by_id.len());
        subscriptions.extend(self.subs.by_id.values().map(|sub| sub.metrics(&self.ledger, now)));
        let traffic = self.meters.traffic(now, subscriptions.iter().map(|sub| &sub.traffic));
        TopicMetrics {
            storage: self.storage(),
            entries: self.meters.entries(now),
            producers: self.producers.len() as u64,
            is_publishing_held: self.blocked_reason(env).is_some(),
            cache_bytes: self.ledger.cache_bytes(),
            ledger_work: self.ledger.ledger_activity(),
            subscriptions,
            ..self.metrics_with(traffic, env.now)
        }
    }

    /// Only the metrics that the namespace's counters need, which cost little per subscription.
    pub fn counters(&self, env: &TopicEnv<'_>) -> TopicMetrics {
        let now = env.now.mono;
        let traffic = self.meters.traffic(now, self.subs.by_id.values().map(|sub| sub.traffic(now)));
        self.metrics_with(traffic, env.now)
    }

    fn metrics_with(&self, traffic: TopicTraffic, now: Now) -> TopicMetrics {
        let mut figures = TopicMetrics::new(self.name.clone(), traffic);
        figures.replication = self.replication(now);
        figures.counters.link_repairs = figures.replication.iter().map(|(_, link)| link.link_repairs).sum();
        figures
    }

    fn storage(&self) -> TopicStorage {
        let limit = |limit: Option<u64>| limit.and_then(|limit| i64::try_from(limit).ok()).unwrap_or(-1);
        TopicStorage {
            storage_size: self.ledger.total_bytes(),
            backlog_size: self.backlog_bytes(),
            backlog_quota_limit_size: limit(self.settings.policies.backlog_by_bytes.limit_bytes),
            backlog_quota_limit_time: limit(self.settings.policies.backlog_by_age.limit_s),
            oldest_backlog_message_age_seconds: -1,
            ..TopicStorage::default()
        }
    }

    /// Replication stats, one item per remote region.
    fn replication(&self, now: Now) -> Vec<(String, ReplicatorStats)> {
        let mut all: Vec<_> = self.links.declined.stats().collect();
        all.reserve_exact(self.links.out.len());
        for (region, link) in &self.links.out {
            if all.iter().all(|(unwanted, _)| unwanted != region.as_str()) {
                let state = link.sender.as_ref().map(|sender| replicator(sender, now)).unwrap_or_default();
                all.push((region.to_string(), self.meters.with_traffic(now.mono, region, state)));
            }
        }
        all
    }

    pub(super) fn internal_stats(&self, cursors: BTreeMap<String, CursorInternals>) -> InternalStats {
        let ledgers = self.ledger.ledgers();
        let mut stats = InternalStats {
            entries_added_counter: self.meters.entries_written_total,
            last_ledger_created_timestamp: self.ledger.open_ledger_created_ms().map(iso_time),
            properties: self.record.value.properties.clone(),
            number_of_entries: self.ledger.total_entries(),
            total_size: self.ledger.total_bytes(),
            pending_add_entries_count: self.ledger.pending_adds() as u64,
            last_confirmed_entry: self.ledger.last_confirmed().to_string(),
            state: if self.terminated.is_some() { "Terminated" } else { "LedgerOpened" }.to_owned(),
            ..InternalStats::default()
        };
        if let Some(current) = ledgers.last() {
            stats.current_ledger_entries = current.entries;
            stats.current_ledger_size = current.bytes;
        }
        stats.ledgers = ledgers
            .iter()
            .map(|ledger| LedgerInternals {
                ledger_id: signed(ledger.ledger.0),
                entries: signed(ledger.entries),
                size: signed(ledger.bytes),
                ..LedgerInternals::default()
            })
            .collect();
        stats.waiting_cursors_count = cursors.values().map(|one| u64::from(one.waiting_read_op)).sum();
        stats.cursors = cursors;
        stats
    }

    pub(super) fn cursor_internals(&self, cursor: &Cursor) -> CursorInternals {
        let ranges: Vec<String> = cursor
            .individually_acked()
            .take(RANGES_LISTED_MAX)
            .map(|(ledger, first, last)| format!("({ledger}:{}..{ledger}:{last}]", first - 1))
            .collect();
        let written = self.ledger.open_cursor_ledger();
        CursorInternals {
            mark_delete_position: cursor.mark_delete().to_string(),
            read_position: self.ledger.next_position(cursor.mark_delete()).to_string(),
            total_non_contiguous_deleted_messages_range: cursor.range_count() as u64,
            individually_deleted_messages: format!("[{}]", ranges.join(",")),
            messages_consumed_counter: self
                .meters
                .entries_written_total
                .saturating_sub(cursor.backlog_entries(&self.ledger)),
            cursor_ledger: self.ledger.cursor_ledger().map_or(-1, |ledger| signed(ledger.0)),
            cursor_ledger_last_entry: written.map_or(-1, |(_, last)| last.0),
            last_ledger_switch_timestamp: iso_time(written.map_or(self.record.value.created_ms, |(at_ms, _)| at_ms)),
            state: "Open".to_owned(),
            active: true,
            number_of_entries_since_first_not_acked_message: self.ledger.entries_after(cursor.mark_delete()),
            properties: cursor.properties().iter().filter_map(|(k, v)| Some((k.clone(), v.parse().ok()?))).collect(),
            ..CursorInternals::default()
        }
    }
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
