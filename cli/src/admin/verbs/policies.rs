//! Namespace and topic policies. One row generates `set-…`, `get-…` and `remove-…` at each level that has the policy.

use super::flags::{APPLIED, CLUSTERS, DISABLE, ENABLE, ON, SUB};
use super::{Action, POLICIES, Permission, Verb, grouped};
use crate::admin::field::{Field, Target, body, key, path, query};
use client::admin::value::Kind::{
    Bytes, Choice, Choices, Fraction, Is, List, Means, Mebibytes, Millis, Minutes, Number, Seconds, Text,
};
use client::admin::value::{DELETE_MODES, QUOTA_POLICIES, STRATEGIES, SUBSCRIPTION_TYPES};

struct Policy {
    /// Spellings after `get-`, separated by `|`.
    names: &'static str,
    /// The HTTP method that sets it.
    method: &'static str,
    word: &'static str,
    fields: &'static [Field],
    what: &'static str,
    example: &'static str,
}

macro_rules! policies {
    ($($names:literal $method:ident $word:literal $fields:tt $what:literal $example:literal;)*) => {
        &[$(Policy {
            names: $names, method: stringify!($method), word: $word, fields: &$fields, what: $what, example: $example,
        }),*]
    };
}

const fn limit(flags: &'static str) -> Field {
    body(flags, Number, "The maximum; 0 is no limit")
}

const SWITCH: [Field; 2] = [ENABLE, DISABLE];
const TTL: Field = body("--messageTTL --ttl -ttl -t", Seconds, "The time; 0 is never");
const EXPIRY: Field = body("--time -t", Minutes, "The time; a number alone is minutes, 0 is never");
const THRESHOLD: Field = body("--threshold -t", Bytes, "The size; 0 is never");
const RETENTION: [Field; 2] = [
    key("--time -t", "retentionTimeInMinutes", Minutes, "A number alone is minutes; -1 is forever").required(),
    key("--size -s", "retentionSizeInMB", Mebibytes, "A number alone is MiB; -1 is no limit").required(),
];
const QUOTA_TYPE: Field =
    query("--type -t", "backlogQuotaType", Choice("destination_storage message_age"), "By size or by age")
        .or("destination_storage");
const QUOTA: [Field; 4] = [
    key("--limit -l", "limitSize", Bytes, "The size, for destination_storage").or("-1"),
    key("--limitTime --limit-time -lt", "limitTime", Seconds, "The age, for message_age").or("-1"),
    key("--policy -p", "policy", Choice(QUOTA_POLICIES), "What happens at the limit").required(),
    QUOTA_TYPE,
];
const PUBLISH: [Field; 2] = [
    key("--msg-publish-rate -m", "publishThrottlingRateInMsg", Number, "Messages per second").or("-1"),
    key("--byte-publish-rate -b", "publishThrottlingRateInByte", Bytes, "Bytes per second").or("-1"),
];
const DISPATCH: [Field; 4] = [
    key("--msg-dispatch-rate -md", "dispatchThrottlingRateInMsg", Number, "Messages per period").or("-1"),
    key("--byte-dispatch-rate -bd", "dispatchThrottlingRateInByte", Bytes, "Bytes per period").or("-1"),
    key("--dispatch-rate-period -dt", "ratePeriodInSecond", Seconds, "The period").or("1"),
    key("--relative-to-publish-rate -rp", "relativeToPublishRate", ON, "On top of what is published"),
];
const SUBSCRIBE: [Field; 2] = [
    key("--subscribe-rate -sr", "subscribeThrottlingRatePerConsumer", Number, "Times per period").or("-1"),
    key("--subscribe-rate-period -st", "ratePeriodInSecond", Seconds, "The period").or("30"),
];
const PERSISTENCE: [Field; 5] = [
    key("--bookkeeper-ensemble -e", "bookkeeperEnsemble", Number, "Nodes that a ledger is spread over").or("2"),
    key("--bookkeeper-write-quorum -w", "bookkeeperWriteQuorum", Number, "Replicas of an entry").or("2"),
    key("--bookkeeper-ack-quorum -a", "bookkeeperAckQuorum", Number, "Replicas required to acknowledge a publish")
        .or("2"),
    key("--ml-mark-delete-max-rate -r", "managedLedgerMaxMarkDeleteRate", Fraction, "Cursor writes per second").or("0"),
    key("--ml-storage-class -c", "managedLedgerStorageClassName", Text, "A storage class of Apache Pulsar"),
];
const DELAYED: [Field; 4] = [
    key("--enable -e", "active", ON, "Messages wait until they are due").either(),
    key("--disable -d", "active", Is(false), "Messages are delivered immediately").either(),
    key("--time -t", "tickTime", Millis, "Tick time: how late a message may be delivered").or("1s"),
    key("--maxDelay -md", "maxDeliveryDelayInMillis", Millis, "The longest delay; 0 is no limit").or("0"),
];
const INACTIVE: [Field; 4] = [
    key("--enable-delete-while-inactive -e", "deleteWhileInactive", ON, "Delete them").either(),
    key("--disable-delete-while-inactive -d", "deleteWhileInactive", Is(false), "Keep them").either(),
    key("--max-inactive-duration -t", "maxInactiveDurationSeconds", Seconds, "After how long").required(),
    key("--delete-mode -m", "inactiveTopicDeleteMode", Choice(DELETE_MODES), "Which topics count as inactive")
        .required(),
];
const AUTO_TOPIC: [Field; 4] = [
    key("--enable -e", "allowAutoTopicCreation", ON, "Clients may create topics").either(),
    key("--disable -d", "allowAutoTopicCreation", Is(false), "Only admins create topics").either(),
    key("--type -t", "topicType", Choice("non-partitioned partitioned"), "Type of the created topics")
        .or("non-partitioned"),
    key("--num-partitions -n", "defaultNumPartitions", Number, "Partitions of the created topics"),
];
const DURABILITY: [Field; 3] = [
    key("--mode -m", "mode", Text, "async, bounded with --seconds, or sync with --regions").required(),
    key("--seconds -s", "seconds", Seconds, "How far other regions may lag"),
    key("--regions -r", "regions", Number, "How many other regions must have a message"),
];
const AFFINITY: [Field; 2] = [
    key("--primary-group -pg", "bookkeeperAffinityGroupPrimary", Text, "Groups of bookies").required(),
    key("--secondary-group -sg", "bookkeeperAffinityGroupSecondary", Text, "Fallback groups"),
];
const AUTO_UPDATE: [Field; 2] = [
    body("--compatibility -c", Choice("Full Backward Forward None=AlwaysCompatible"), "The strategy").either(),
    body("--disabled -d", Means("AutoUpdateDisabled"), "Reject all schema updates").either(),
];
#[rustfmt::skip]
const OFFLOAD: [Field; 14] = [
    key("--driver -d", "managedLedgerOffloadDriver", Text, "The driver of the region's store").required(),
    key("--region -r", "managedLedgerOffloadRegion", Text, "The store's region; not used"),
    key("--bucket -b", "managedLedgerOffloadBucket", Text, "BUCKET or BUCKET/PREFIX, among those that the operator allows"),
    key("--endpoint -e", "managedLedgerOffloadServiceEndpoint", Text, "The store's endpoint; not used"),
    key("--aws-id -i", "s3ManagedLedgerOffloadCredentialId", Text, "An access key ID; not used or stored"),
    key("--aws-secret -s", "s3ManagedLedgerOffloadCredentialSecret", Text, "Its secret; not used or stored"),
    key("--s3-role --ro -ro", "s3ManagedLedgerOffloadRole", Text, "A role to assume; not used"),
    key("--s3-role-session-name -rsn", "s3ManagedLedgerOffloadRoleSessionName", Text, "Its session name; not used"),
    key("--maxBlockSize --maxBlockSizeInBytes -mbs -m", "managedLedgerOffloadMaxBlockSizeInBytes", Bytes, "Maximum block size; not used"),
    key("--readBufferSize --readBufferSizeInBytes -rbs -rb", "managedLedgerOffloadReadBufferSizeInBytes", Bytes, "Read buffer size; not used"),
    key("--offloadAfterElapsed --offloadDeletionLagInMillis -oae -dl", "managedLedgerOffloadDeletionLagInMillis", Millis, "How long the local replicas stay after an offload"),
    key("--offloadAfterThreshold --offloadThresholdInBytes -oat -t", "managedLedgerOffloadThresholdInBytes", Bytes, "How much of a topic is not offloaded"),
    key("--offloadAfterThresholdInSeconds --offloadThresholdInSeconds -oats -ts", "managedLedgerOffloadThresholdInSeconds", Seconds, "The age at which a closed ledger is offloaded"),
    key("--offloadedReadPriority -orp", "managedLedgerOffloadedReadPriority", Choice("BOOKKEEPER_FIRST TIERED_STORAGE_FIRST"), "Not used: local replicas are read while they exist"),
];

/// The same for namespaces and topics.
const OF_BOTH: &[Policy] = policies! {
    "retention" POST "retention" RETENTION "the retention of acknowledged messages" "--time 3d --size 10G";
    "backlog-quota|backlog-quotas" POST "backlogQuota" QUOTA "the backlog quotas" "--limit 2G --policy producer_exception";
    "persistence" POST "persistence" PERSISTENCE "the ensemble size and the write and ack quorums" "-e 3 -w 3 -a 2";
    "publish-rate" POST "publishRate" PUBLISH "the publish rate limit of a topic" "--msg-publish-rate 1000";
    "dispatch-rate" POST "dispatchRate" DISPATCH "the dispatch rate limit of a topic" "-md 1000 -bd 10M";
    "subscription-dispatch-rate" POST "subscriptionDispatchRate" DISPATCH "the dispatch rate limit of a subscription" "-md 500";
    "replicator-dispatch-rate" POST "replicatorDispatchRate" DISPATCH "the replication rate limit of a topic" "-bd 5M";
    "subscribe-rate" POST "subscribeRate" SUBSCRIBE "how often a consumer may subscribe" "-sr 10 -st 1m";
    "delayed-delivery" POST "delayedDelivery" DELAYED "whether and how long messages may be delayed" "--enable --maxDelay 1d";
    "inactive-topic-policies" POST "inactiveTopicPolicies" INACTIVE "when an inactive topic is deleted" "-e -t 7d -m delete_when_no_subscriptions";
    "geo-durability" POST "geoDurability" DURABILITY "what other regions must have before a publish is acknowledged" "--mode bounded --seconds 1s";
    "storage-class" POST "storageClass" [body("--class -c", Choice("disk object"), "The class")] "where new messages are stored" "--class object";
    "auto-subscription-creation" POST "autoSubscriptionCreation"
        [key("--enable -e", "allowAutoSubscriptionCreation", ON, "Consumers may create subscriptions").or("false")] "whether subscriptions are created automatically" "--enable";
    "subscription-types-enabled" POST "subscriptionTypesEnabled" [body("--types -t", Choices(SUBSCRIPTION_TYPES), "The types")]
        "which types of subscription are allowed" "--types Shared,Key_Shared";
    "max-consumers-per-subscription" POST "maxConsumersPerSubscription" [limit("--max-consumers-per-subscription -c")] "the maximum number of consumers of a subscription" "-c 20";
    "max-subscriptions-per-topic|max-subscriptions" POST "maxSubscriptionsPerTopic" [limit("--max-subscriptions-per-topic -m -s")] "the maximum number of subscriptions of a topic" "-m 50";
    "deduplication-snapshot-interval" POST "deduplicationSnapshotInterval" [body("--interval -i", Seconds, "The time")]
        "the seconds between deduplication snapshots" "--interval 2m";
    "schema-compatibility-strategy" PUT "schemaCompatibilityStrategy" [body("--compatibility --strategy -c -s", Choice(STRATEGIES), "The strategy")]
        "the schema compatibility strategy" "--compatibility BACKWARD";
    "entry-filters|entry-filters-per-topic" POST "entryFilters" [key("--entry-filters-name -efn", "entryFilterNames", Text, "Names, with commas").required()]
        "the filters that choose a subscription's messages" "-efn jms";
    "replicate-subscription-state" POST "replicateSubscriptionState" SWITCH "whether all subscriptions are replicated" "--enable";
    "dispatcher-pause-on-ack-state-persistent" POST "dispatcherPauseOnAckStatePersistent" [] "the pause for acknowledgements that cannot be stored (Meridian stores all)" "";
    "offload-policies" POST "offloadPolicies" OFFLOAD "the offload policies" "--driver aws-s3 --bucket cold/acme --offloadAfterThreshold 10G";
};

const OF_NAMESPACES: &[Policy] = policies! {
    "clusters" POST "replication" [CLUSTERS] "the regions that it is replicated to" "--clusters east,west";
    "allowed-clusters" POST "allowedClusters" [CLUSTERS] "the regions that its messages, topics and policies may reach" "--clusters east,west";
    "message-ttl" POST "messageTTL" [TTL] "the seconds after which unacknowledged messages expire" "--messageTTL 12h";
    "subscription-expiration-time" POST "subscriptionExpirationTime" [EXPIRY] "the minutes after which an unused subscription is deleted" "--time 7d";
    "deduplication" POST "deduplication" SWITCH "whether messages are deduplicated" "--enable";
    "write-caching" POST "writeCaching" SWITCH "whether a publish is acknowledged before its fsync" "--enable";
    "auto-topic-creation" POST "autoTopicCreation" AUTO_TOPIC "whether topics are created automatically" "--enable --type partitioned -n 4";
    "namespace-publish-rate" POST "namespacePublishRate" PUBLISH "the publish rate limit of the whole namespace" "-b 50M";
    "namespace-dispatch-rate" POST "namespaceDispatchRate" DISPATCH "the dispatch rate limit of the whole namespace" "-bd 100M";
    "namespace-replication-rate" POST "namespaceReplicationRate" DISPATCH "the replication rate limit of the whole namespace" "-bd 20M";
    "compaction-threshold" PUT "compactionThreshold" [THRESHOLD] "the new bytes after which a topic is compacted" "--threshold 100M";
    "max-producers-per-topic" POST "maxProducersPerTopic" [limit("--max-producers-per-topic -p")] "the maximum number of producers of a topic" "-p 10";
    "max-consumers-per-topic" POST "maxConsumersPerTopic" [limit("--max-consumers-per-topic -c")] "the maximum number of consumers of a topic" "-c 100";
    "max-unacked-messages-per-consumer" POST "maxUnackedMessagesPerConsumer" [limit("--max-unacked-messages-per-consumer --max-unacked-messages-per-topic -c")]
        "the maximum number of unacknowledged messages of a consumer" "-c 1000";
    "max-unacked-messages-per-subscription" POST "maxUnackedMessagesPerSubscription" [limit("--max-unacked-messages-per-subscription -c")]
        "the maximum number of unacknowledged messages of a subscription" "-c 10000";
    "max-topics-per-namespace" POST "maxTopicsPerNamespace" [limit("--max-topics-per-namespace -t")] "the maximum number of topics" "-t 500";
    "encryption-required" POST "encryptionRequired" SWITCH "whether producers must encrypt" "--enable";
    "subscription-auth-mode" POST "subscriptionAuthMode" [body("--subscription-auth-mode -m", Choice("None Prefix"), "The rule")]
        "whether a subscription's name must begin with the role" "-m Prefix";
    "schema-autoupdate-strategy" PUT "schemaAutoUpdateCompatibilityStrategy" AUTO_UPDATE "the schema compatibility strategy, in its legacy form" "-c Backward";
    "is-allow-auto-update-schema" POST "isAllowAutoUpdateSchema" SWITCH "whether clients register schemas" "--disable";
    "schema-validation-enforce" POST "schemaValidationEnforced" SWITCH "whether producers without a schema are refused" "--enable";
    "anti-affinity-group" POST "antiAffinity" [body("--group -g", Text, "The group")] "the group whose namespaces are kept on different nodes" "--group shops";
    "bookie-affinity-group" POST "persistence/bookieAffinity" AFFINITY "the groups of bookies that store it" "--primary-group fast";
    "resource-group" POST "resourcegroup" [path("--resource-group-name -rgn", "group", Text, "The group")] "the resource group whose rates it shares" "-rgn gold";
    "offload-deletion-lag" PUT "offloadDeletionLagMs" [body("--lag -l", Millis, "The time")] "the deletion lag of offloaded ledgers" "--lag 4h";
};

const OF_TOPICS: &[Policy] = policies! {
    "replication-clusters" POST "replication" [CLUSTERS] "the regions that it is replicated to" "--clusters east,west";
    "message-ttl" POST "messageTTL" [Field { key: "messageTTL", ..TTL.at(Target::Query) }] "the seconds after which unacknowledged messages expire" "--ttl 1h";
    "subscription-expiration-time" POST "subscriptionExpirationTime" [Field { key: "subscriptionExpirationTime", ..EXPIRY.at(Target::Query) }]
        "the minutes after which an unused subscription is deleted" "--time 1d";
    "deduplication|deduplication-enabled" POST "deduplicationEnabled" SWITCH "whether messages are deduplicated" "--enable";
    "compaction-threshold" POST "compactionThreshold" [THRESHOLD] "the new bytes after which it is compacted" "--threshold 100M";
    "max-producers|maxProducers" POST "maxProducers" [limit("--max-producers -p")] "the maximum number of producers" "-p 10";
    "max-consumers" POST "maxConsumers" [limit("--max-consumers -c")] "the maximum number of consumers" "-c 100";
    "max-message-size" POST "maxMessageSize" [body("--max-message-size -m", Bytes, "The size")] "the maximum message size" "-m 1M";
    "max-unacked-messages-per-consumer|max-unacked-messages-on-consumer" POST "maxUnackedMessagesOnConsumer" [limit("--maxNum -m")]
        "the maximum number of unacknowledged messages of a consumer" "-m 1000";
    "max-unacked-messages-per-subscription|max-unacked-messages-on-subscription" POST "maxUnackedMessagesOnSubscription" [limit("--maxNum -m")]
        "the maximum number of unacknowledged messages of a subscription" "-m 10000";
    "schema-validation-enforce" POST "schemaValidationEnforced" [ENABLE.or("false")] "whether producers without a schema are refused" "--enable";
    "shadow-topics" PUT "shadowTopics" [body("--topics -t", List, "Full names")] "the topics that mirror it (Meridian has none)" "--topics persistent://acme/orders/mirror";
};

impl Policy {
    /// `set`, `get` and `remove`, below `base`.
    fn verbs(&self, base: &str, above: &str) -> [Verb; 3] {
        let verb = |prefix: &str, method, help| Verb {
            names: self.names.split('|').map(|name| format!("{prefix}-{name}")).collect::<Vec<_>>().join("|"),
            group: POLICIES,
            method,
            path: format!("{base}/{}", self.word),
            fields: Vec::new(),
            permission: Permission::Admin,
            help,
            example: "",
            prints: String::new(),
            action: Action::Send,
        };
        let what = self.what;
        let keys: Vec<&str> =
            self.fields.iter().filter(|field| field.target == Target::Key).map(|field| field.key).collect();
        let keys: Vec<&str> = keys.chunk_by(|a, b| a == b).map(|same| same[0]).collect();
        let value = if keys.is_empty() { "The value".to_owned() } else { keys.join(", ") };
        let set = verb("set", self.method, format!("Set {what}"));
        let mut get = verb("get", "GET", format!("Show {what}"));
        let mut remove = verb("remove", "DELETE", format!("Inherit from {above} {what}"));
        get.prints = format!("{value}; nothing or the default where it is not set");
        if self.word == "backlogQuota" {
            get.path.push_str("Map");
            remove.fields.push(QUOTA_TYPE);
        }
        [Verb { fields: self.fields.to_vec(), example: self.example, ..set }, get, remove]
    }
}

pub(super) fn of_namespaces() -> Vec<Verb> {
    let verbs = |policy: &Policy| {
        let [mut set, mut get, mut remove] = policy.verbs("namespaces/{ns}", "the region");
        match policy.word {
            "replication" | "allowedClusters" => return grouped([("Replication", vec![set, get])]),
            "resourcegroup" => {
                set.path.push_str("/{group}");
                set.permission = Permission::Super;
                remove.permission = Permission::Super;
            }
            "schemaValidationEnforced" => get.fields.push(APPLIED),
            "antiAffinity" | "persistence/bookieAffinity" => remove.names += &format!("|delete-{}", policy.names),
            "offloadDeletionLagMs" => remove.names += "|clear-offload-deletion-lag",
            "offloadPolicies" => remove.path = "namespaces/{ns}/removeOffloadPolicies".to_owned(),
            "deduplicationSnapshotInterval" => remove.method = "POST",
            _ => (),
        }
        vec![set, get, remove]
    };
    OF_BOTH.iter().chain(OF_NAMESPACES).flat_map(verbs).collect()
}

/// `global` is the flag that selects the local or the global policy.
pub(super) fn of_topics(global: Field) -> Vec<Verb> {
    let verbs = |policy: &Policy| {
        policy.verbs("{topic}", "the namespace").map(|mut verb| {
            verb.fields.extend((verb.method == "GET").then_some(APPLIED));
            verb.fields.push(global);
            if policy.word == "subscriptionDispatchRate" {
                verb.path.push_str("|{topic}/{sub}/dispatchRate");
                verb.fields.push(SUB.optional());
            }
            verb
        })
    };
    OF_BOTH.iter().chain(OF_TOPICS).flat_map(verbs).collect()
}
