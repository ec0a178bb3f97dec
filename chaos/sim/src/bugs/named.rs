//! Seeded bugs inside the product, which `base::seeded` activates by name. Each reverts the fix of a real bug.

use crate::options::Workload;

/// A bug, and the runs in which it is searched for.
#[derive(Debug, PartialEq, Eq)]
pub struct NamedBug {
    /// The argument of `base::seeded::is_active`, and the value of `--bug`.
    pub name: &'static str,
    pub workload: Workload,
    /// Where the test starts its search; `sim catch` prints a seed that makes it quick.
    pub seed: u64,
}

pub const NAMED: &[NamedBug] = &[
    // Kafka
    // A failback hands the members of groups over, so that they commit past records that they have dropped.
    NamedBug { name: "KafkaMembersKeptAtFailback", workload: Workload::Kafka, seed: 2 },
    // After a move, TxnOffsetCommit gets an error on which Kafka Streams shuts down.
    NamedBug { name: "KafkaFatalTxnOffsetError", workload: Workload::Kafka, seed: 1 },
    // The last member's LeaveGroup is confirmed before it is stored.
    NamedBug { name: "KafkaLeaveNotDurable", workload: Workload::Kafka, seed: 36 },
    // The batches behind a producer's failed first batch are stored.
    NamedBug { name: "KafkaFirstBatchOvertaken", workload: Workload::Kafka, seed: 89 },
    // A request that needs more lookups than the quota has always fails.
    NamedBug { name: "KafkaLookupQuotaNotAwaited", workload: Workload::Kafka, seed: 12 },
    // OffsetCommit is confirmed before it is stored.
    NamedBug { name: "KafkaCommitNotDurable", workload: Workload::Kafka, seed: 21 },
    // A member that was removed from its group can still commit.
    NamedBug { name: "KafkaFormerMemberCommits", workload: Workload::Kafka, seed: 7 },
    // OffsetFetch returns an offset of another region's log.
    NamedBug { name: "KafkaOffsetNotTranslated", workload: Workload::Kafka, seed: 1 },
    // The offsets of an aborted transaction take effect.
    NamedBug { name: "KafkaAbortedOffsetsStored", workload: Workload::Kafka, seed: 1 },
    // OffsetFetch does not wait for an open transaction.
    NamedBug { name: "KafkaUnstableOffsetsFetched", workload: Workload::Kafka, seed: 2 },
    // An idempotent producer's retry is stored again.
    NamedBug { name: "KafkaSequenceNotChecked", workload: Workload::Kafka, seed: 3 },
    // A standby region lists only the nodes of a primary that does not respond (3391141d).
    NamedBug { name: "KafkaStandbyNotListed", workload: Workload::Kafka, seed: 1 },
    // A batch with a false record count is refused as too large, so that clients split it and try again (352c540d).
    NamedBug { name: "KafkaFalseCountTooLarge", workload: Workload::Kafka, seed: 0 },
    // ListOffsets returns the end of the log for a special timestamp that it does not support (4507e38c).
    NamedBug { name: "KafkaUnknownTimestampIsLatest", workload: Workload::Kafka, seed: 0 },
    // A consumer with `read_uncommitted` gets no record from an open transaction on.
    NamedBug { name: "KafkaUncommittedNotRead", workload: Workload::Kafka, seed: 4 },
    // A consumer gets no record or marker for the aborted records at the end of a log.
    NamedBug { name: "KafkaTrailingGapNotFilled", workload: Workload::Kafka, seed: 2 },
    // Compaction removes a partition's last record, an expired tombstone.
    NamedBug { name: "KafkaLastTombstoneRemoved", workload: Workload::Kafka, seed: 0 },
    // MQTT
    // A host whose state producer a switchover has closed stops before it learns the reason (1c7c5c64).
    NamedBug { name: "HostMissesSwitchover", workload: Workload::Mqtt, seed: 45 },
    // A switchover leaves routed messages unacknowledged, so the next primary routes them again (d112351b).
    NamedBug { name: "MqttSwitchoverKeepsBacklog", workload: Workload::Mqtt, seed: 6 },
    // A retained message from another region replaces a newer one (d112351b).
    NamedBug { name: "MqttOlderRetainedWins", workload: Workload::Mqtt, seed: 8 },
    // A restart forgets which QoS 2 messages have no PUBREL yet.
    NamedBug { name: "MqttReceiptsNotRestored", workload: Workload::Mqtt, seed: 18 },
    // A restart forgets the queued messages.
    NamedBug { name: "MqttQueuesNotRestored", workload: Workload::Mqtt, seed: 1 },
    // A restart forgets the wills.
    NamedBug { name: "MqttWillsNotRestored", workload: Workload::Mqtt, seed: 6 },
    // A reconnecting client gets its unacknowledged messages in reverse order.
    NamedBug { name: "MqttResendsOutOfOrder", workload: Workload::Mqtt, seed: 6 },
    // A restart brings back subscriptions that were removed.
    NamedBug { name: "MqttUnsubscribeNotStored", workload: Workload::Mqtt, seed: 6 },
    // CONNACK does not wait until the session and the will are durable.
    NamedBug { name: "MqttConnackBeforeDurable", workload: Workload::Mqtt, seed: 63 },
    // A restarted shard forgets which QoS 2 messages of shared groups its members have borrowed.
    NamedBug { name: "MqttLoansNotRestored", workload: Workload::MqttShards, seed: 3 },
    // A new shard copies its sessions without their queued messages.
    NamedBug { name: "MqttSplitDropsQueues", workload: Workload::MqttShards, seed: 10 },
    // AMQP
    // A publish is confirmed when it is routed.
    NamedBug { name: "AmqpConfirmBeforeWrite", workload: Workload::Amqp, seed: 10 },
    // After a restart, the backlog is not flagged as redelivered.
    NamedBug { name: "AmqpRestartClearsRedelivered", workload: Workload::Amqp, seed: 2 },
    // That backlog is recognized by its publish times, which come from other clocks.
    NamedBug { name: "AmqpRedeliveredByPublishTime", workload: Workload::Amqp, seed: 33 },
    // Closing a channel removes its unacknowledged messages.
    NamedBug { name: "AmqpCloseDropsUnacked", workload: Workload::Amqp, seed: 2 },
    // A binding is kept only in memory.
    NamedBug { name: "AmqpBindingNotStored", workload: Workload::Amqp, seed: 4 },
    // A dead letter leaves its queue before its target has stored it.
    NamedBug { name: "AmqpDeadLetterAckedEarly", workload: Workload::Amqp, seed: 4 },
    // The next commit includes what was rolled back.
    NamedBug { name: "AmqpRollbackIgnored", workload: Workload::Amqp, seed: 3 },
    // New link credit does not count the transfers that crossed the flow frame.
    NamedBug { name: "AmqpCreditIgnoresInFlight", workload: Workload::Amqp, seed: 7 },
    // HTTP
    // A reader of new messages skips those that are published while its topic moves.
    NamedBug { name: "HttpReaderRestartsAtLatest", workload: Workload::Http, seed: 2 },
    // A WebSocket is closed as invalid because the owner still has an earlier producer or consumer.
    NamedBug { name: "HttpBusyEndsReconnect", workload: Workload::Http, seed: 17 },
    // A consumer counts on permits that it gave to the topic's previous owner.
    NamedBug { name: "HttpPermitsOutliveConsumer", workload: Workload::Http, seed: 0 },
    // A repeated POST is not deduplicated.
    NamedBug { name: "HttpSequenceIdIgnored", workload: Workload::Http, seed: 0 },
    // Users and ACLs
    // The record of a user from another region replaces its tombstone.
    NamedBug { name: "UserTombstoneOverwritten", workload: Workload::Access, seed: 1 },
    // A region that connects again does not get the ACLs that it has missed.
    NamedBug { name: "AclsNotSentOnConnect", workload: Workload::Access, seed: 0 },
    // Other workloads
    // A policy that changes in a removed region does not reach the others when that region is added again.
    NamedBug { name: "ReturningRegionKeepsPolicy", workload: Workload::Lifecycle, seed: 6 },
    // The deletion of a namespace removes keys of a new namespace with the same name.
    NamedBug { name: "PurgeAfterRecreation", workload: Workload::Lifecycle, seed: 36 },
    // A node that was replaced during a pause responds from its memory (ADR 0040).
    NamedBug { name: "PausedOwnerResponds", workload: Workload::Pulsar, seed: 14 },
];
