//! Traffic and latency counters of a topic.

use super::offload_meters::OffloadMeters;
use api::stats::{
    EntryStats, LATENCY_BOUNDS_US, RateMeter, ReplicatorStats, SIZE_BOUNDS, SubscriptionTraffic, TopicTraffic,
    WindowCounts,
};
use base::lazy_box::LazyBox;
use base::{Mono, RegionName, untouched};
use std::borrow::Borrow;
use std::time::Duration;

/// Counters of one topic since it was loaded.
#[derive(Debug, Default)]
pub struct TopicMeters {
    pub messages_in: RateMeter,
    pub bytes_in: RateMeter,
    pub(crate) messages_in_total: u64,
    pub(crate) bytes_in_total: u64,
    pub(crate) last_publish_ms: u64,
    pub entries_read: RateMeter,
    entries_written: RateMeter,
    pub(crate) entries_written_total: u64,
    latency: WindowCounts<10>,
    size: WindowCounts<9>,
    /// Totals since the broker last took them.
    publishes: PublishTotals,
    rare: LazyBox<RareMeters>,
}

/// Counters that most topics never use.
#[derive(Debug, Default)]
struct RareMeters {
    /// Traffic sent to subscriptions that no longer exist, and by lookups.
    messages_out: u64,
    bytes_out: u64,
    has_chunks: bool,
    links: Vec<LinkMeters>,
    publish_rate_limited: u64,
    offload: Option<Box<OffloadMeters>>,
}

untouched!(RareMeters);

/// Traffic from and to one remote region.
#[derive(Debug)]
pub(crate) struct LinkMeters {
    region: RegionName,
    pub(crate) received: TrafficMeter,
    pub(crate) sent: TrafficMeter,
}

/// Messages and bytes of one direction.
#[derive(Debug, Default)]
pub(crate) struct TrafficMeter {
    messages: RateMeter,
    bytes: RateMeter,
    messages_total: u64,
    bytes_total: u64,
}

impl TrafficMeter {
    pub(crate) fn record(&mut self, now: Mono, messages: u32, bytes: u64) {
        self.messages.record(now, u64::from(messages));
        self.bytes.record(now, bytes);
        self.messages_total += u64::from(messages);
        self.bytes_total += bytes;
    }
}

/// Entries made durable, and their total latency.
#[derive(Clone, Copy, Debug, Default)]
pub struct PublishTotals {
    pub count: u64,
    pub latency_us: u64,
}

impl TopicMeters {
    /// `None` until the topic uses tiered storage.
    pub(crate) fn offload(&self) -> Option<&OffloadMeters> {
        self.rare.as_used()?.offload.as_deref()
    }

    pub(crate) fn offload_mut(&mut self) -> &mut OffloadMeters {
        self.rare.or_default().offload.get_or_insert_default()
    }

    pub(crate) fn count_rate_limited(&mut self, is_limited: bool) {
        if is_limited {
            self.rare.or_default().publish_rate_limited += 1;
        }
    }

    pub(crate) fn record_in(&mut self, now: Mono, messages: u32, bytes: u64) {
        self.messages_in.record(now, u64::from(messages));
        self.bytes_in.record(now, bytes);
        self.messages_in_total += u64::from(messages);
        self.bytes_in_total += bytes;
    }

    /// Records the size and write latency of an entry that became durable.
    pub(crate) fn record_written(&mut self, now: Mono, latency: Duration, bytes: u64) {
        let us = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
        self.latency.record(now, us, &LATENCY_BOUNDS_US);
        self.size.record(now, bytes, &SIZE_BOUNDS);
        self.entries_written.record(now, 1);
        self.entries_written_total += 1;
        self.publishes.count += 1;
        self.publishes.latency_us = self.publishes.latency_us.saturating_add(us);
    }

    pub(crate) fn record_chunk(&mut self) {
        self.rare.or_default().has_chunks = true;
    }

    /// Keeps the traffic of a removed subscription in the topic's totals.
    pub(crate) fn retain_sent(&mut self, sent: &SubscriptionTraffic) {
        if sent.msg_out_counter > 0 {
            self.rare.or_default().messages_out += sent.msg_out_counter;
            self.rare.or_default().bytes_out += sent.bytes_out_counter;
        }
    }

    pub(crate) fn record_lookup(&mut self, bytes: u64) {
        self.rare.or_default().messages_out += 1;
        self.rare.or_default().bytes_out += bytes;
    }

    pub(crate) fn link(&mut self, region: &RegionName) -> &mut LinkMeters {
        let links = &mut self.rare.or_default().links;
        let index = links.iter().position(|link| link.region == *region).unwrap_or(links.len());
        if index == links.len() {
            links.reserve_exact(1);
            links.push(LinkMeters {
                region: region.clone(),
                received: TrafficMeter::default(),
                sent: TrafficMeter::default(),
            });
        }
        &mut links[index]
    }

    /// Adds a link's traffic to its stats.
    pub(crate) fn with_traffic(&self, now: Mono, region: &RegionName, stats: ReplicatorStats) -> ReplicatorStats {
        let Some(link) = self.rare.links.iter().find(|link| link.region == *region) else { return stats };
        ReplicatorStats {
            msg_rate_in: link.received.messages.rate(now),
            msg_throughput_in: link.received.bytes.rate(now),
            msg_in_count: link.received.messages_total,
            bytes_in_count: link.received.bytes_total,
            msg_rate_out: link.sent.messages.rate(now),
            msg_throughput_out: link.sent.bytes.rate(now),
            msg_out_count: link.sent.messages_total,
            bytes_out_count: link.sent.bytes_total,
            ..stats
        }
    }

    /// Traffic from producers and other regions, and to `subs` and removed subscriptions.
    pub(crate) fn traffic(&self, now: Mono, subs: impl Iterator<Item: Borrow<SubscriptionTraffic>>) -> TopicTraffic {
        let mut traffic = TopicTraffic {
            msg_rate_in: self.messages_in.rate(now),
            msg_throughput_in: self.bytes_in.rate(now),
            msg_in_counter: self.messages_in_total,
            bytes_in_counter: self.bytes_in_total,
            msg_out_counter: self.rare.messages_out,
            bytes_out_counter: self.rare.bytes_out,
            msg_chunk_published: self.rare.has_chunks,
            publish_rate_limited_times: self.rare.publish_rate_limited,
            ..TopicTraffic::default()
        };
        for LinkMeters { received, .. } in &self.rare.links {
            traffic.msg_rate_in += received.messages.rate(now);
            traffic.msg_throughput_in += received.bytes.rate(now);
            traffic.msg_in_counter += received.messages_total;
            traffic.bytes_in_counter += received.bytes_total;
        }
        for sub in subs {
            let sub: &SubscriptionTraffic = sub.borrow();
            traffic.msg_rate_out += sub.msg_rate_out;
            traffic.msg_throughput_out += sub.msg_throughput_out;
            traffic.msg_out_counter += sub.msg_out_counter;
            traffic.bytes_out_counter += sub.bytes_out_counter;
        }
        traffic.average_msg_size = traffic.bytes_in_counter as f64 / traffic.msg_in_counter.max(1) as f64;
        traffic
    }

    pub fn take_publishes(&mut self) -> PublishTotals {
        std::mem::take(&mut self.publishes)
    }

    pub(crate) fn entries(&self, now: Mono) -> EntryStats {
        EntryStats {
            write_rate: self.entries_written.rate(now),
            read_rate: self.entries_read.rate(now),
            reads: self.entries_read.count(now),
            write_latency: self.latency.counts(now),
            size: self.size.counts(now),
        }
    }
}
