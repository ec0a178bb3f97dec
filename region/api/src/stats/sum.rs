//! Aggregation of the stats of a topic's partitions.

use super::{
    ConsumerStats, DrainingStats, PublisherStats, ReplicatorStats, SubscriptionBacklog, SubscriptionStats,
    SubscriptionTimes, SubscriptionTraffic, TopicStats, TopicStorage, TopicTraffic,
};
use crate::stats::drops::DropStats as Drops;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

impl TopicStats {
    /// The combined stats of a topic's partitions.
    pub fn sum<'a>(partitions: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        partitions.into_iter().for_each(|stats| sum.add(stats));
        sum
    }

    /// Adds another partition of the same topic: counts and rates are added, producers and consumers of the same name
    /// become one.
    fn add(&mut self, other: &Self) {
        self.traffic.add(&other.traffic);
        self.storage.add(&other.storage);
        self.transactions.ongoing_txn_count += other.transactions.ongoing_txn_count;
        self.transactions.aborted_txn_count += other.transactions.aborted_txn_count;
        self.transactions.committed_txn_count += other.transactions.committed_txn_count;
        self.transactions.hidden_txn_entries += other.transactions.hidden_txn_entries;
        add_publishers(&mut self.publishers, &other.publishers);
        for (name, subscription) in &other.subscriptions {
            match self.subscriptions.get_mut(name) {
                Some(same) => same.add(subscription),
                None => drop(self.subscriptions.insert(name.clone(), subscription.clone())),
            }
        }
        for (region, replicator) in &other.replication {
            let first = || ReplicatorStats { connected: true, ..ReplicatorStats::default() };
            self.replication.entry(region.clone()).or_insert_with(first).add(replicator);
        }
        self.storage_class = self.storage_class.or(other.storage_class);
        if self.deduplication_status.is_empty() {
            self.deduplication_status.clone_from(&other.deduplication_status);
        }
        if self.publishing_held.is_none() {
            self.publishing_held.clone_from(&other.publishing_held);
        }
        Drops::add_optional(&mut self.dropped, other.dropped.as_ref());
        self.topic_creation_time_stamp = earlier(self.topic_creation_time_stamp, other.topic_creation_time_stamp);
        self.last_publish_time_stamp = self.last_publish_time_stamp.max(other.last_publish_time_stamp);
    }
}

/// An unnamed producer gets a different generated name per partition, so it is matched by its address.
fn add_publishers(sum: &mut Vec<PublisherStats>, more: &[PublisherStats]) {
    let names: BTreeSet<&str> = more.iter().map(|other| other.producer_name.as_str()).collect();
    let mut unmatched: BTreeMap<&str, VecDeque<usize>> = BTreeMap::new();
    for (index, own) in sum.iter().enumerate().filter(|(_, own)| !names.contains(own.producer_name.as_str())) {
        unmatched.entry(&own.address).or_default().push_back(index);
    }
    let by_name = first_indexes(sum.iter().map(|own| own.producer_name.as_str()));
    let index_of = |other: &PublisherStats| {
        let namesake = by_name.get(other.producer_name.as_str()).copied();
        namesake.or_else(|| unmatched.get_mut(other.address.as_str())?.pop_front())
    };
    let indexes: Vec<Option<usize>> = more.iter().map(index_of).collect();
    for (publisher, index) in more.iter().zip(indexes) {
        match index {
            Some(index) => sum[index].add(publisher),
            None => sum.push(publisher.clone()),
        }
    }
}

fn add_consumers(sum: &mut Vec<ConsumerStats>, more: &[ConsumerStats]) {
    let mut by_name = first_indexes(sum.iter().map(|own| own.consumer_name.as_str()));
    let mut count = sum.len();
    let mut indexes = Vec::with_capacity(more.len());
    for consumer in more {
        let index = *by_name.entry(&consumer.consumer_name).or_insert(count);
        count += usize::from(index == count);
        indexes.push(index);
    }
    for (consumer, index) in more.iter().zip(indexes) {
        match sum.get_mut(index) {
            Some(same) => same.add(consumer),
            None => sum.push(consumer.clone()),
        }
    }
}

/// Where each name first occurs.
fn first_indexes<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, usize> {
    let mut first = BTreeMap::new();
    for (index, name) in names.enumerate() {
        first.entry(name).or_insert(index);
    }
    first
}

/// The earlier of two points in time where 0 stands for "never".
fn earlier(left: u64, right: u64) -> u64 {
    match (left, right) {
        (0, only) | (only, 0) => only,
        (left, right) => left.min(right),
    }
}

impl TopicTraffic {
    fn add(&mut self, other: &Self) {
        let messages = self.msg_rate_in + other.msg_rate_in;
        if messages > 0.0 {
            let bytes = self.average_msg_size * self.msg_rate_in + other.average_msg_size * other.msg_rate_in;
            self.average_msg_size = bytes / messages;
        } else {
            self.average_msg_size = self.average_msg_size.max(other.average_msg_size);
        }
        self.msg_rate_in = messages;
        self.msg_throughput_in += other.msg_throughput_in;
        self.msg_rate_out += other.msg_rate_out;
        self.msg_throughput_out += other.msg_throughput_out;
        self.bytes_in_counter += other.bytes_in_counter;
        self.msg_in_counter += other.msg_in_counter;
        self.system_topic_bytes_in_counter += other.system_topic_bytes_in_counter;
        self.bytes_out_counter += other.bytes_out_counter;
        self.msg_out_counter += other.msg_out_counter;
        self.bytes_out_internal_counter += other.bytes_out_internal_counter;
        self.msg_chunk_published |= other.msg_chunk_published;
        self.publish_rate_limited_times += other.publish_rate_limited_times;
        self.waiting_publishers += other.waiting_publishers;
    }
}

impl TopicStorage {
    fn add(&mut self, other: &Self) {
        self.storage_size += other.storage_size;
        self.backlog_size += other.backlog_size;
        self.offloaded_storage_size += other.offloaded_storage_size;
        self.last_offload_ledger_id = self.last_offload_ledger_id.max(other.last_offload_ledger_id);
        self.last_offload_success_time_stamp =
            self.last_offload_success_time_stamp.max(other.last_offload_success_time_stamp);
        self.last_offload_failure_time_stamp =
            self.last_offload_failure_time_stamp.max(other.last_offload_failure_time_stamp);
        self.backlog_quota_limit_size = other.backlog_quota_limit_size;
        self.backlog_quota_limit_time = other.backlog_quota_limit_time;
        if other.oldest_backlog_message_age_seconds > self.oldest_backlog_message_age_seconds {
            self.oldest_backlog_message_age_seconds = other.oldest_backlog_message_age_seconds;
            self.oldest_backlog_message_subscription_name.clone_from(&other.oldest_backlog_message_subscription_name);
        }
        self.earliest_msg_publish_time_in_backlogs =
            earlier(self.earliest_msg_publish_time_in_backlogs, other.earliest_msg_publish_time_in_backlogs);
        self.non_contiguous_deleted_messages_ranges += other.non_contiguous_deleted_messages_ranges;
        self.non_contiguous_deleted_messages_ranges_serialized_size +=
            other.non_contiguous_deleted_messages_ranges_serialized_size;
        self.delayed_message_index_size_in_bytes += other.delayed_message_index_size_in_bytes;
    }
}

impl PublisherStats {
    fn add(&mut self, other: &Self) {
        self.msg_rate_in += other.msg_rate_in;
        self.msg_throughput_in += other.msg_throughput_in;
        self.average_msg_size = self.average_msg_size.max(other.average_msg_size);
        self.chunked_message_rate += other.chunked_message_rate;
        Drops::add_optional(&mut self.dropped, other.dropped.as_ref());
    }
}

impl SubscriptionStats {
    fn add(&mut self, other: &Self) {
        self.traffic.add(&other.traffic);
        self.backlog.add(&other.backlog);
        self.times.add(&other.times);
        self.draining.add(&other.draining);
        Drops::add_optional(&mut self.dropped, other.dropped.as_ref());
        self.retrying.retrying_hashes_count += other.retrying.retrying_hashes_count;
        self.retrying.retrying_positions_count += other.retrying.retrying_positions_count;
        self.filters.filter_processed_msg_count += other.filters.filter_processed_msg_count;
        self.filters.filter_accepted_msg_count += other.filters.filter_accepted_msg_count;
        self.filters.filter_rejected_msg_count += other.filters.filter_rejected_msg_count;
        if self.sub_type.is_none() {
            self.sub_type.clone_from(&other.sub_type);
        }
        add_consumers(&mut self.consumers, &other.consumers);
    }
}

impl SubscriptionTraffic {
    fn add(&mut self, other: &Self) {
        self.msg_rate_out += other.msg_rate_out;
        self.msg_throughput_out += other.msg_throughput_out;
        self.bytes_out_counter += other.bytes_out_counter;
        self.msg_out_counter += other.msg_out_counter;
        self.msg_rate_redeliver += other.msg_rate_redeliver;
        self.message_ack_rate += other.message_ack_rate;
        self.chunked_message_rate += other.chunked_message_rate;
        self.msg_rate_expired += other.msg_rate_expired;
        self.msg_expired += other.msg_expired;
        self.total_msg_expired += other.total_msg_expired;
    }
}

impl SubscriptionBacklog {
    fn add(&mut self, other: &Self) {
        self.msg_backlog += other.msg_backlog;
        self.backlog_size += other.backlog_size;
        self.earliest_msg_publish_time_in_backlog =
            earlier(self.earliest_msg_publish_time_in_backlog, other.earliest_msg_publish_time_in_backlog);
        self.msg_backlog_no_delayed += other.msg_backlog_no_delayed;
        self.blocked_subscription_on_unacked_msgs |= other.blocked_subscription_on_unacked_msgs;
        self.blocked_subscription_on_ack_holes |= other.blocked_subscription_on_ack_holes;
        self.ack_holes += other.ack_holes;
        self.rejected_ack_count += other.rejected_ack_count;
        self.msg_delayed += other.msg_delayed;
        self.msg_in_replay += other.msg_in_replay;
        self.unacked_messages += other.unacked_messages;
        self.non_contiguous_deleted_messages_ranges += other.non_contiguous_deleted_messages_ranges;
        self.non_contiguous_deleted_messages_ranges_serialized_size +=
            other.non_contiguous_deleted_messages_ranges_serialized_size;
        self.delayed_message_index_size_in_bytes += other.delayed_message_index_size_in_bytes;
    }
}

impl SubscriptionTimes {
    fn add(&mut self, other: &Self) {
        self.last_expire_timestamp = self.last_expire_timestamp.max(other.last_expire_timestamp);
        self.last_consumed_flow_timestamp = self.last_consumed_flow_timestamp.max(other.last_consumed_flow_timestamp);
        self.last_consumed_timestamp = self.last_consumed_timestamp.max(other.last_consumed_timestamp);
        self.last_acked_timestamp = self.last_acked_timestamp.max(other.last_acked_timestamp);
        self.last_mark_delete_advanced_timestamp =
            self.last_mark_delete_advanced_timestamp.max(other.last_mark_delete_advanced_timestamp);
    }
}

impl DrainingStats {
    pub fn add(&mut self, other: &Self) {
        self.draining_hashes_count += other.draining_hashes_count;
        self.draining_hashes_cleared_total += other.draining_hashes_cleared_total;
        self.draining_hashes_unacked_messages += other.draining_hashes_unacked_messages;
    }
}

impl ConsumerStats {
    fn add(&mut self, other: &Self) {
        self.traffic.msg_rate_out += other.traffic.msg_rate_out;
        self.traffic.msg_throughput_out += other.traffic.msg_throughput_out;
        self.traffic.bytes_out_counter += other.traffic.bytes_out_counter;
        self.traffic.msg_out_counter += other.traffic.msg_out_counter;
        self.traffic.msg_rate_redeliver += other.traffic.msg_rate_redeliver;
        self.traffic.message_ack_rate += other.traffic.message_ack_rate;
        self.traffic.chunked_message_rate += other.traffic.chunked_message_rate;
        self.draining.add(&other.draining);
        self.first_messages_sent_timestamp =
            earlier(self.first_messages_sent_timestamp, other.first_messages_sent_timestamp);
        self.first_consumed_flow_timestamp =
            earlier(self.first_consumed_flow_timestamp, other.first_consumed_flow_timestamp);
        self.available_permits += other.available_permits;
        self.unacked_messages += other.unacked_messages;
        self.avg_messages_per_entry = self.avg_messages_per_entry.max(other.avg_messages_per_entry);
        self.blocked_consumer_on_unacked_msgs |= other.blocked_consumer_on_unacked_msgs;
        self.last_acked_timestamp = self.last_acked_timestamp.max(other.last_acked_timestamp);
        self.last_consumed_timestamp = self.last_consumed_timestamp.max(other.last_consumed_timestamp);
        self.last_consumed_flow_timestamp = self.last_consumed_flow_timestamp.max(other.last_consumed_flow_timestamp);
    }
}

impl ReplicatorStats {
    fn add(&mut self, other: &Self) {
        self.msg_rate_in += other.msg_rate_in;
        self.msg_throughput_in += other.msg_throughput_in;
        self.msg_rate_out += other.msg_rate_out;
        self.msg_throughput_out += other.msg_throughput_out;
        self.msg_rate_expired += other.msg_rate_expired;
        self.replication_backlog += other.replication_backlog;
        self.link_repairs += other.link_repairs;
        self.connected &= other.connected;
        self.msg_in_count += other.msg_in_count;
        self.bytes_in_count += other.bytes_in_count;
        self.msg_out_count += other.msg_out_count;
        self.bytes_out_count += other.bytes_out_count;
        Drops::add_optional(&mut self.dropped, other.dropped.as_ref());
        self.replication_delay_in_seconds = self.replication_delay_in_seconds.max(other.replication_delay_in_seconds);
        for (mine, theirs) in [
            (&mut self.inbound_connection, &other.inbound_connection),
            (&mut self.inbound_connected_since, &other.inbound_connected_since),
            (&mut self.outbound_connection, &other.outbound_connection),
            (&mut self.outbound_connected_since, &other.outbound_connected_since),
        ] {
            if mine.is_none() {
                mine.clone_from(theirs);
            }
        }
    }
}
