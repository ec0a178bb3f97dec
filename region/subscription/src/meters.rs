//! Traffic counters of consumers and subscriptions.

use api::stats::SubscriptionTimes;
use api::stats::{RateMeter, SubscriptionTraffic};
use base::{Mono, Now};

/// Counters for sent, redelivered and acknowledged messages.
#[derive(Clone, Debug, Default)]
pub struct ConsumerMeters {
    pub messages: RateMeter,
    pub bytes: RateMeter,
    pub redelivered: RateMeter,
    pub acked: RateMeter,
    pub messages_total: u64,
    pub bytes_total: u64,
    pub entries_total: u64,
    /// Unix milliseconds, 0 for never.
    pub last_sent_ms: u64,
    /// Unix milliseconds, 0 for never.
    pub last_acked_ms: u64,
    /// Unix milliseconds, 0 for never.
    pub last_flow_ms: u64,
    /// Unix milliseconds, 0 for never.
    pub first_sent_ms: u64,
    /// Unix milliseconds, 0 for never.
    pub first_flow_ms: u64,
}

/// One sent entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sent {
    pub messages: u32,
    pub bytes: u64,
    /// Redeliveries of it so far.
    pub redeliveries: u32,
}

impl ConsumerMeters {
    pub(super) fn record_sent(&mut self, now: Now, sent: Sent) {
        self.messages.record(now.mono, u64::from(sent.messages));
        self.bytes.record(now.mono, sent.bytes);
        if sent.redeliveries > 0 {
            self.redelivered.record(now.mono, u64::from(sent.messages));
        }
        self.messages_total += u64::from(sent.messages);
        self.bytes_total += sent.bytes;
        if self.entries_total == 0 {
            self.first_sent_ms = now.wall_ms;
        }
        self.entries_total += 1;
        self.last_sent_ms = now.wall_ms;
    }

    pub(super) fn record_acked(&mut self, now: Now, messages: u64) {
        self.acked.record(now.mono, messages);
        self.last_acked_ms = now.wall_ms;
    }

    pub(super) fn record_flow(&mut self, now: Now) {
        if self.first_flow_ms == 0 {
            self.first_flow_ms = now.wall_ms;
        }
        self.last_flow_ms = now.wall_ms;
    }

    /// These counters as subscription stats; they must cover all its consumers.
    pub(super) fn of_subscription(&self, now: Mono) -> SubscriptionTraffic {
        SubscriptionTraffic {
            msg_rate_out: self.messages.rate(now),
            msg_throughput_out: self.bytes.rate(now),
            bytes_out_counter: self.bytes_total,
            msg_out_counter: self.messages_total,
            msg_rate_redeliver: self.redelivered.rate(now),
            message_ack_rate: self.acked.rate(now),
            ..SubscriptionTraffic::default()
        }
    }

    /// Messages per entry on average, at least 1.
    pub(super) fn messages_per_entry(&self) -> u64 {
        self.messages_total.checked_div(self.entries_total).unwrap_or(1).max(1)
    }
}

/// A subscription's counters, which outlive its consumers.
#[derive(Clone, Debug, Default)]
pub struct SubscriptionMeters {
    pub(crate) traffic: ConsumerMeters,
    pub(crate) expired: RateMeter,
    expired_total: u64,
    /// Unix milliseconds, 0 for never.
    last_expired_ms: u64,
    /// Unix milliseconds, 0 for never.
    pub(crate) last_mark_delete_ms: u64,
}

base::untouched!(SubscriptionMeters);

impl SubscriptionMeters {
    /// Outgoing messages and bytes per second.
    pub fn sent_rates(&self, now: Now) -> (f64, f64) {
        let traffic = &self.traffic;
        (traffic.messages.rate(now.mono), traffic.bytes.rate(now.mono))
    }

    pub fn traffic(&self, now: Mono) -> SubscriptionTraffic {
        SubscriptionTraffic {
            msg_rate_expired: self.expired.rate(now),
            msg_expired: self.expired.count(now),
            total_msg_expired: self.expired_total,
            ..self.traffic.of_subscription(now)
        }
    }

    pub(crate) fn record_expired(&mut self, now: Now, entries: u64) {
        self.expired.record(now.mono, entries);
        self.expired_total += entries;
        self.last_expired_ms = now.wall_ms;
    }

    pub(crate) fn times(&self) -> SubscriptionTimes {
        SubscriptionTimes {
            last_expire_timestamp: self.last_expired_ms,
            last_consumed_flow_timestamp: self.traffic.last_flow_ms,
            last_consumed_timestamp: self.traffic.last_sent_ms,
            last_acked_timestamp: self.traffic.last_acked_ms,
            last_mark_delete_advanced_timestamp: self.last_mark_delete_ms,
        }
    }
}
