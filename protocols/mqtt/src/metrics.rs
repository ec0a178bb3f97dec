//! The metrics of a namespace, which are also the fields of its summary in the admin API.

use crate::namespace::Namespace;
use service::{Metric, MetricKind};

/// Each with its name in JSON.
pub(crate) fn all(ns: &Namespace) -> impl Iterator<Item = (&'static str, Metric)> {
    gauges(ns).chain(counters(ns)).map(|(field, metric)| {
        // The sum over the shards is the namespace's value.
        let is_reported = match field {
            "sharedGroups" | "retainedMessages" | "retainedBytes" | "retainedDropped" | "skipped" => ns.is_lender(),
            "unmatched" => ns.peers.shard.is_alone(),
            _ => true,
        };
        (field, if is_reported { metric } else { Metric { value: 0, ..metric } })
    })
}

fn gauges(ns: &Namespace) -> impl Iterator<Item = (&'static str, Metric)> {
    let queues = &ns.queues.holders;
    let gauges = [
        ("connections", "meridian_mqtt_connections", "Open MQTT connections.", ns.connections.len()),
        ("sessions", "meridian_mqtt_sessions", "Sessions, connected or not.", ns.sessions.len()),
        ("sessionBytes", "meridian_mqtt_session_bytes", "Size of the sessions and wills.", ns.session_bytes()),
        ("subscriptions", "meridian_mqtt_subscriptions", "Subscriptions of all sessions.", ns.subscriptions.len()),
        (
            "subscriptionBytes",
            "meridian_mqtt_subscription_bytes",
            "Size of the subscriptions.",
            ns.subscriptions.bytes(),
        ),
        ("sharedGroups", "meridian_mqtt_shared_groups", "Groups of shared subscriptions.", ns.groups.len()),
        ("queuedMessages", "meridian_mqtt_queued_messages", "Messages queued or in flight.", ns.queued()),
        ("queuedBytes", "meridian_mqtt_queued_bytes", "Size of the messages queued or in flight.", queues.bytes()),
        (
            "offlineQueuedBytes",
            "meridian_mqtt_offline_queued_bytes",
            "Size of the messages queued for offline sessions.",
            queues.offline_bytes(),
        ),
        (
            "pagedBytes",
            "meridian_mqtt_paged_bytes",
            "Size of the queued messages that wait on disk.",
            ns.queues.pages.bytes,
        ),
        ("retainedMessages", "meridian_mqtt_retained_messages", "Retained messages.", ns.retained.count),
        ("retainedBytes", "meridian_mqtt_retained_bytes", "Size of the retained messages.", ns.retained.bytes),
        ("bufferBytes", "meridian_mqtt_buffer_bytes", "Size of unprocessed input.", ns.connections.buffer_bytes()),
        (
            "awaitsMemory",
            "meridian_mqtt_awaits_memory",
            "1 while messages wait in the log because the tenant is over its memory limit.",
            usize::from(ns.log.awaits_memory),
        ),
    ];
    let kind = MetricKind::Gauge;
    gauges.into_iter().map(move |(field, name, help, value)| (field, Metric { name, help, kind, value: value as u64 }))
}

fn counters(ns: &Namespace) -> impl Iterator<Item = (&'static str, Metric)> {
    let totals = &ns.counters;
    let rejected = totals.rejected + ns.wills.refused;
    let counters = [
        ("published", "meridian_mqtt_published_total", "Messages of clients that were stored.", totals.published),
        ("rejected", "meridian_mqtt_rejected_total", "Messages of clients that were refused.", rejected),
        ("delivered", "meridian_mqtt_delivered_total", "Messages sent to subscribers.", totals.delivered),
        ("dropped", "meridian_mqtt_dropped_total", "Messages dropped at the limit of a queue.", ns.queues.dropped),
        (
            "discarded",
            "meridian_mqtt_discarded_total",
            "Messages not sent: expired, too large for the client, or not permitted.",
            totals.discarded + ns.queues.expired,
        ),
        ("unmatched", "meridian_mqtt_unmatched_total", "Messages that matched no subscription.", totals.unmatched),
        (
            "skipped",
            "meridian_mqtt_skipped_total",
            "Messages of other protocols without a valid topic name, or too large.",
            totals.skipped,
        ),
        (
            "retainedDropped",
            "meridian_mqtt_retained_dropped_total",
            "Messages not retained at the limit.",
            ns.retained.dropped,
        ),
        ("wills", "meridian_mqtt_wills_total", "Wills that were published.", ns.wills.published),
        ("publisherPauses", "meridian_mqtt_publisher_pauses_total", "Pauses for slow subscribers.", totals.pauses),
        ("takeovers", "meridian_mqtt_takeovers_total", "Connections replaced by their client id.", totals.takeovers),
        (
            "connectionErrors",
            "meridian_mqtt_connection_errors_total",
            "Connections closed with an error.",
            totals.connection_errors,
        ),
    ];
    let kind = MetricKind::Counter;
    counters.into_iter().map(move |(field, name, help, value)| (field, Metric { name, help, kind, value }))
}
