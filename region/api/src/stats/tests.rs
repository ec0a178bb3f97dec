//! The JSON keys are those of Pulsar's stats, sums add up, rates follow what happened.

use super::{ConsumerStats, InternalStats, PublisherStats, RateMeter, SubscriptionStats, TopicStats, iso_time};
use base::Mono;
use std::time::Duration;

fn keys<T: serde::Serialize>(value: &T) -> Vec<String> {
    let value = serde_json::to_value(value).unwrap();
    let mut keys: Vec<String> = value.as_object().unwrap().keys().cloned().collect();
    keys.sort();
    keys
}

fn has_keys<T: serde::Serialize>(value: &T, wanted: &str) {
    let keys = keys(value);
    for key in wanted.split(',').map(str::trim) {
        assert!(keys.iter().any(|k| k == key), "{key} is missing in {keys:?}");
    }
}

#[test]
fn topic_stats_have_every_key_that_tools_read() {
    has_keys(
        &TopicStats::default(),
        "msgRateIn, msgThroughputIn, msgRateOut, msgThroughputOut, bytesInCounter, msgInCounter, \
         systemTopicBytesInCounter, bytesOutCounter, msgOutCounter, bytesOutInternalCounter, averageMsgSize, \
         msgChunkPublished, storageSize, backlogSize, backlogQuotaLimitSize, backlogQuotaLimitTime, \
         oldestBacklogMessageAgeSeconds, oldestBacklogMessageSubscriptionName, earliestMsgPublishTimeInBacklogs, \
         offloadedStorageSize, publishRateLimitedTimes, ongoingTxnCount, abortedTxnCount, committedTxnCount, \
         waitingPublishers, publishers, subscriptions, replication, deduplicationStatus, \
         nonContiguousDeletedMessagesRanges, nonContiguousDeletedMessagesRangesSerializedSize, \
         delayedMessageIndexSizeInBytes, compaction, ownerBroker, topicEpoch, topicCreationTimeStamp, \
         lastPublishTimeStamp",
    );
    assert_eq!(serde_json::to_value(TopicStats::default()).unwrap()["publishers"], serde_json::json!([]));
}

#[test]
fn producer_subscription_and_consumer_stats_have_every_key_that_tools_read() {
    has_keys(
        &PublisherStats::default(),
        "accessMode, msgRateIn, msgThroughputIn, averageMsgSize, chunkedMessageRate, producerId, \
         supportsPartialProducer, producerName, address, connectedSince, clientVersion, metadata",
    );
    has_keys(
        &SubscriptionStats::default(),
        "msgRateOut, msgThroughputOut, bytesOutCounter, msgOutCounter, msgRateRedeliver, messageAckRate, \
         chunkedMessageRate, msgBacklog, backlogSize, earliestMsgPublishTimeInBacklog, msgBacklogNoDelayed, \
         blockedSubscriptionOnUnackedMsgs, msgDelayed, msgInReplay, unackedMessages, type, activeConsumerName, \
         msgRateExpired, totalMsgExpired, lastExpireTimestamp, lastConsumedFlowTimestamp, lastConsumedTimestamp, \
         lastAckedTimestamp, lastMarkDeleteAdvancedTimestamp, consumers, isDurable, isReplicated, \
         allowOutOfOrderDelivery, keySharedMode, consumersAfterMarkDeletePosition, drainingHashesCount, \
         drainingHashesClearedTotal, drainingHashesUnackedMessages, retryingHashesCount, retryingPositionsCount, nonContiguousDeletedMessagesRanges, \
         nonContiguousDeletedMessagesRangesSerializedSize, delayedMessageIndexSizeInBytes, subscriptionProperties, \
         filterProcessedMsgCount, filterAcceptedMsgCount, filterRejectedMsgCount, filterRescheduledMsgCount, durable, \
         replicated",
    );
    let key_hash_ranges = Some(vec!["[0, 65535]".into()]);
    let key_hash_range_arrays = Some(vec![(0, 65535)]);
    let consumer = ConsumerStats { key_hash_ranges, key_hash_range_arrays, ..ConsumerStats::default() };
    has_keys(
        &consumer,
        "msgRateOut, msgThroughputOut, bytesOutCounter, msgOutCounter, msgRateRedeliver, messageAckRate, \
         chunkedMessageRate, consumerName, availablePermits, unackedMessages, avgMessagesPerEntry, \
         blockedConsumerOnUnackedMsgs, readPositionWhenJoining, address, connectedSince, clientVersion, \
         lastAckedTimestamp, lastConsumedTimestamp, lastConsumedFlowTimestamp, keyHashRanges, keyHashRangeArrays, \
         drainingHashesCount, drainingHashes, metadata",
    );
}

#[test]
fn internal_stats_have_every_key_that_tools_read() {
    has_keys(
        &InternalStats::default(),
        "entriesAddedCounter, numberOfEntries, totalSize, currentLedgerEntries, currentLedgerSize, \
         lastLedgerCreatedTimestamp, lastLedgerCreationFailureTimestamp, waitingCursorsCount, \
         pendingAddEntriesCount, lastConfirmedEntry, state, ledgers, cursors, schemaLedgers, compactedLedger",
    );
    has_keys(
        &super::CursorInternals::default(),
        "markDeletePosition, readPosition, waitingReadOp, pendingReadOps, messagesConsumedCounter, cursorLedger, \
         cursorLedgerLastEntry, individuallyDeletedMessages, lastLedgerSwitchTimestamp, state, active, \
         numberOfEntriesSinceFirstNotAckedMessage, totalNonContiguousDeletedMessagesRange, \
         subscriptionHavePendingRead, subscriptionHavePendingReplayRead, properties",
    );
}

#[test]
fn stats_survive_a_round_trip_through_json() {
    let mut stats = TopicStats::default();
    stats.traffic.msg_rate_in = 1.5;
    stats.storage.backlog_quota_limit_size = -1;
    stats.topic_epoch = Some(3);
    stats.subscriptions.insert("s".into(), SubscriptionStats { sub_type: Some("Shared".into()), ..Default::default() });
    let text = serde_json::to_string(&stats).unwrap();
    assert_eq!(serde_json::from_str::<TopicStats>(&text).unwrap(), stats);
}

#[test]
fn partitions_add_up_and_members_of_the_same_name_become_one() {
    let part = |rate: f64, created: u64, consumer: &str| {
        let mut stats = TopicStats::default();
        stats.traffic.msg_rate_in = rate;
        stats.traffic.average_msg_size = rate * 10.0;
        stats.topic_creation_time_stamp = created;
        stats.publishers.push(PublisherStats { producer_name: "p".into(), msg_rate_in: rate, ..Default::default() });
        let mut sub = SubscriptionStats::default();
        sub.backlog.msg_backlog = 7;
        sub.consumers.push(ConsumerStats {
            consumer_name: consumer.into(),
            available_permits: 5,
            ..Default::default()
        });
        stats.subscriptions.insert("s".into(), sub);
        stats
    };
    let sum = TopicStats::sum(&[part(1.0, 9, "a"), part(3.0, 5, "a")]);
    assert_eq!(sum.traffic.msg_rate_in, 4.0);
    assert_eq!(sum.traffic.average_msg_size, (10.0 + 3.0 * 30.0) / 4.0);
    assert_eq!(sum.topic_creation_time_stamp, 5);
    assert_eq!(sum.publishers.len(), 1);
    assert_eq!(sum.publishers[0].msg_rate_in, 4.0);
    let sub = &sum.subscriptions["s"];
    assert_eq!((sub.backlog.msg_backlog, sub.consumers.len(), sub.consumers[0].available_permits), (14, 1, 10));
}

#[test]
fn partitions_are_connected_when_all_are_and_a_nameless_producer_is_known_by_its_connection() {
    let part = |connected: bool, producers: &[(&str, &str)]| {
        let mut stats = TopicStats::default();
        stats.storage.backlog_quota_limit_size = -1;
        stats.replication.insert("west".into(), super::ReplicatorStats { connected, ..Default::default() });
        for (name, address) in producers {
            let producer_name = name.to_string();
            let address = address.to_string();
            stats.publishers.push(PublisherStats { producer_name, address, msg_rate_in: 1.0, ..Default::default() });
        }
        stats
    };
    let first = part(true, &[("p", "a"), ("0", "a")]);
    let second = part(false, &[("1", "a"), ("p", "a"), ("q", "b")]);
    let sum = TopicStats::sum([&first, &second]);
    let rates: Vec<_> = sum.publishers.iter().map(|one| (one.producer_name.as_str(), one.msg_rate_in)).collect();
    assert_eq!(rates, [("p", 2.0), ("0", 2.0), ("q", 1.0)]);
    assert_eq!((sum.storage.backlog_quota_limit_size, sum.replication["west"].connected), (-1, false));
    assert!(TopicStats::sum([&first]).replication["west"].connected);
}

#[test]
fn a_rate_follows_a_steady_stream_and_decays_when_it_stops() {
    let second = |s: u64| Mono::default() + Duration::from_secs(1000 + s);
    let mut meter = RateMeter::new();
    assert_eq!(meter.rate(second(0)), 0.0);
    for s in 0..300 {
        meter.record(second(s), 50);
        if s > 5 {
            assert!((45.0..61.0).contains(&meter.rate(second(s))), "second {s}: {}", meter.rate(second(s)));
        }
    }
    assert!(meter.rate(second(330)) < 30.0);
    assert_eq!(meter.rate(second(500)), 0.0);
    meter.record(second(900), 10);
    assert_eq!(meter.rate(second(905)), 2.0);
}

#[test]
fn times_are_written_as_iso_text() {
    assert_eq!(iso_time(0), "1970-01-01T00:00:00.000Z");
    assert_eq!(iso_time(951_782_400_000), "2000-02-29T00:00:00.000Z");
    assert_eq!(iso_time(1_742_618_779_286), "2025-03-22T04:46:19.286Z");
    assert_eq!(iso_time(4_107_542_399_999), "2100-02-28T23:59:59.999Z");
    assert_eq!(iso_time(13_574_563_200_000), "2400-02-29T00:00:00.000Z");
}

#[test]
fn consumers_of_partitions_are_matched_by_name_in_any_order() {
    let part = |names: &[&str]| {
        let consumer =
            |name: &&str| ConsumerStats { consumer_name: name.to_string(), available_permits: 1, ..Default::default() };
        let sub = SubscriptionStats { consumers: names.iter().map(consumer).collect(), ..Default::default() };
        TopicStats { subscriptions: [("s".to_owned(), sub)].into(), ..Default::default() }
    };
    let sum = TopicStats::sum(&[part(&["b", "a"]), part(&["c", "a", "c", "d"])]);
    let consumers = sum.subscriptions["s"].consumers.iter();
    let permits: Vec<_> = consumers.map(|one| (one.consumer_name.as_str(), one.available_permits)).collect();
    assert_eq!(permits, [("b", 1), ("a", 2), ("c", 2), ("d", 1)]);
}
