//! Verbs for topics, subscriptions, messages and schemas.

use super::flags::{ACTIONS, APPLIED, BUNDLE, DISABLE, ENABLE, FORCE, GLOBAL, ON, ROLE, SUB, SYSTEM};
use super::{Action, Verb, WorkerAction, grouped, policies};
use crate::admin::field::{Field, Target, body, key, local, path, query};
use client::admin::value::Kind::{
    Ago, Ahead, Bytes, Choice, EntryId, File, MessageId, Millis, Number, Numbers, Pair, Pairs, Seconds, Text,
};

const DOMAIN: Field = local("--topic-domain -td", "domain", Choice("persistent non-persistent"), "Only this kind");
const PARTITIONS: Field = body("--partitions -p", Number, "How many partitions it has");
const PROPERTY: Field = body("--property -p", Pair, "A property; may be repeated");
const METADATA: Field = PROPERTY.with_flags("--metadata -m").optional();
const SCHEMA_TOO: Field =
    local("--deleteSchema -d", "schema", ON, "Ignored: the schema is always deleted with the topic");
const REBUILD: Field = query(
    "--rebuild",
    "rebuild",
    ON,
    "In a standby of a protected namespace: only this replica, which the primary then sends again",
);
const DELETE: [Field; 5] = [
    FORCE,
    REBUILD,
    local("--regex -r", "regex", ON, "The last part of the name is a pattern: all topics that match it fully"),
    local("--from-file", "list", ON, "The argument is a file with one topic per line"),
    SCHEMA_TOO,
];
const STATS: [Field; 7] = [
    local("--full", "full", ON, "Every value, one per line, as is the default in a pipe"),
    local("--summary", "summary", ON, "The summary, as is the default on a terminal"),
    query("--get-precise-backlog -gpb", "getPreciseBacklog", ON, "Count the backlog exactly"),
    query("--get-subscription-backlog-size -sbs", "subscriptionBacklogSize", ON, "With the bytes of each backlog"),
    query("--get-earliest-time-in-backlog -etb", "getEarliestTimeInBacklog", ON, "With the age of each backlog"),
    query("--exclude-publishers -ep", "excludePublishers", ON, "Without the producers"),
    query("--exclude-consumers -ec", "excludeConsumers", ON, "Without the consumers"),
];
const LEDGERS: Field =
    local("--ledgers", "ledgers", Numbers, "Read only these ledgers, separated by commas").optional();
pub(super) const DRY_RUN: Field = local("--dry-run", "dry", ON, "Only list what is lost");
pub(super) const ACCEPT_LOSS: Field =
    local("--accept-loss", "accept", ON, "Give up what is lost without a confirmation");
const WAIT: Field = local("--wait-complete -w", "wait", ON, "Wait for completion");
const ID: Field =
    body("--message-id --messageId -m", MessageId, "A message id as clients print it, earliest or latest");
const POSITION: Field = ID.with_flags("--position -p");
const EXCLUDE: Field = key("--exclude-reset-position -e", "excluded", ON, "Without that message itself");
const SINCE: Field = path("--time -t", "time", Ago, "A duration before now, or a date like 2026-06-28T16:53:08Z");
const OLDER: Field = path("--expireTime --expire-time -t", "time", Seconds, "Messages older than this");
const SCHEMA_FILE_HELP: &str = "An Avro schema (.avsc), or for any schema type a wrapper in JSON or YAML: \
    {\"type\": \"JSON\", \"schema\": {\"type\": \"record\", …}, \"properties\": {\"owner\": \"shop\"}}";

pub(super) fn all() -> Vec<Verb> {
    let mut verbs = grouped([
        ("Topics", lifecycle()),
        ("Maintenance", maintenance()),
        ("Statistics and lookup", state()),
        ("Permissions and properties", permissions_and_properties()),
        ("Subscriptions", subscriptions()),
        ("Messages", messages()),
        ("Delayed messages", delayed()),
        ("Iceberg table", table()),
    ]);
    verbs.extend(policies::of_topics(GLOBAL));
    verbs
}

fn table() -> Vec<Verb> {
    let settings = [
        key("--mode", "mode", Choice("append latest"), "A row for each message, or for each key's latest value"),
        key("--partition-by", "partitionBy", Choice("none hour day month"), "The time span of a table partition"),
        key("--commit-interval", "commitIntervalMs", Millis, "How often new rows are committed"),
        key("--snapshot-retention", "snapshotRetentionSeconds", Seconds, "How long old snapshots are kept"),
        key("--allow-unencrypted", "allowUnencrypted", ON, "Even if the tenant is encrypted at rest; for super users"),
    ];
    let purge = query("--purge", "purge", ON, "Also delete the table's files; without a table, those of earlier ones");
    let send = Action::Worker(WorkerAction::Send);
    verbs! {
        "enable-table" PUT "{topic}/table" settings Admin "Keep the topic as an Iceberg table, or change its settings"
            -> "The table's status" => send;
        "disable-table" DELETE "{topic}/table" [purge] Admin "Stop writing the table, and remove it from the catalog" => send;
        "table-status" GET "{topic}/table" [] Consumer "The state, size and backlog of the topic's table" -> "The status" => send;
    }
}

fn lifecycle() -> Vec<Verb> {
    let grow = [
        PARTITIONS,
        query("--update-local-only -ulo", "updateLocalTopicOnly", ON, "Only in this region"),
        Field { help: "Even if it already has that many", ..FORCE },
    ];
    verbs! {
        "list|list-in-bundle" GET "persistent/{ns}" [DOMAIN, BUNDLE.at(Target::Query).optional(), SYSTEM] Client "Topics of a namespace" -> "One name per line" => Action::ListTopics;
        "list-partitioned-topics" GET "persistent/{ns}/partitioned" [DOMAIN, SYSTEM] Client "Partitioned topics of a namespace" -> "One name per line" => Action::ListTopics;
        "create" PUT "{topic}" [METADATA] Admin "Create a topic without partitions" "--metadata owner=shop";
        "create-partitioned-topic" PUT "{topic}/partitions" [PARTITIONS, Field { key: "properties", ..METADATA.at(Target::Local) }] Admin
            "Create a topic with partitions" "--partitions 2" => Action::CreatePartitions;
        "update-partitioned-topic" POST "{topic}/partitions" grow Admin "Add partitions" "--partitions 4";
        "create-missed-partitions" POST "{topic}/createMissedPartitions" [] Admin "Create missing partitions";
        "get-partitioned-topic-metadata" GET "{topic}/partitions" [] Client "How many partitions" -> "Their number; 0 for a topic without";
        "delete-partitioned-topic" DELETE "{topic}/partitions" [FORCE, REBUILD, SCHEMA_TOO] Admin "Remove a partitioned topic";
        "delete" DELETE "{topic}" DELETE Admin "Remove a topic, or many" -> "Nothing for one; the names of many" => Action::DeleteTopics;
    }
}

fn maintenance() -> Vec<Verb> {
    let shadow = [
        local("--source -s", "source", Text, "The original"),
        local("--properties -p", "with", Pairs, "Its properties"),
    ];
    verbs! {
        "unload" PUT "{topic}/unload" [] Admin "Close a topic; clients reconnect";
        "truncate" DELETE "{topic}/truncate" [] Admin "Drop all its messages";
        "trim-topic" POST "{topic}/trim" [] Admin "Delete ledgers that no subscription or retention policy needs";
        "terminate" POST "{topic}/terminate" [] Admin "Permanently reject new messages" -> "The id of the last message";
        "partitioned-terminate" POST "{topic}/terminate/partitions" [] Admin "Permanently reject new messages on all partitions" -> "The last id of each";
        "compact" PUT "{topic}/compaction" [] Admin "Compact a topic: compacted reads get only the newest message of each key";
        "compaction-status" GET "{topic}/compaction" [WAIT] Admin "Status of the last compaction" "--wait-complete" -> "NOT_RUN, RUNNING, SUCCESS or ERROR" => Action::Progress;
        "offload" PUT "{topic}/offload" [local("--size-threshold -s", "size", Bytes, "How much of the newest data is not offloaded").or("0")] Admin
            "Offload closed ledgers to tiered storage" "-s 10G" => Action::Offload;
        "offload-status" GET "{topic}/offload" [WAIT] Admin "Status of offloading" "--wait-complete" -> "NOT_RUN, RUNNING, SUCCESS or ERROR, and sizes" => Action::OffloadStatus;
        "recover" GET "{topic}/recovery" [LEDGERS, DRY_RUN, ACCEPT_LOSS] Super "Find a topic's lost data, and give it up so that the rest is served" "--dry-run"
            -> "each lost range" => Action::Recover;
        "create-shadow-topic" PUT "{topic}" shadow Admin "Create a topic that mirrors another" "--source acme/orders/paid"
            => Action::Unsupported("Meridian has no shadow topics; subscribe to the original");
        "get-shadow-source" GET "{topic}/properties" [] Admin "The topic that it mirrors" -> "Its name, or nothing" => Action::Pick("PULSAR.SHADOW_SOURCE");
        "enable-deduplication" POST "{topic}/deduplicationEnabled" [] Admin "Enable deduplication" => Action::Switch(true);
        "disable-deduplication" POST "{topic}/deduplicationEnabled" [] Admin "Disable deduplication" => Action::Switch(false);
    }
}

fn state() -> Vec<Verb> {
    let summed = [&STATS[..], &[query("--per-partition", "perPartition", ON, "Also show each partition")]].concat();
    verbs! {
        "stats" GET "{topic}/stats" STATS Client "Rates, producers, subscriptions, replication"
            -> "On a terminal a summary, otherwise one line per value" => Action::Stats;
        "partitioned-stats" GET "{topic}/partitioned-stats" summed Client "The statistics of all partitions, summed"
            -> "On a terminal a summary, otherwise one line per value" => Action::Stats;
        "stats-internal" GET "{topic}/internalStats" [query("--metadata -m", "metadata", ON, "With the metadata of ledgers")] Client "Ledgers and cursors" -> "One line per value";
        "partitioned-stats-internal" GET "{topic}/partitioned-internalStats" [] Client "Ledgers and cursors of all partitions" -> "One line per value";
        "info-internal" GET "{topic}/internal-info" [] Client "Stored metadata of its managed ledger" -> "Ledgers and cursors";
        "get-backlog-size" PUT "{topic}/backlogSize" [ID.or("earliest")] Client "How much is stored from a message on" -> "Bytes";
        "lookup" GET "/lookup/v2/topic/{topic}" [] Client "The server that owns it" -> "Its addresses";
        "partitioned-lookup" GET "{topic}/partitions" [local("--sort-by-broker -s", "sort", ON, "The partitions of each server")] Client
            "The servers that own its partitions" -> "The address for each partition" => Action::LookUpPartitions;
        "bundle-range" GET "/lookup/v2/topic/{topic}/bundle" [] Client "The bundle that it belongs to" -> "The range";
    }
}

fn permissions_and_properties() -> Vec<Verb> {
    verbs! {
        "grant-permission" POST "{topic}/permissions/{role}" [ROLE, ACTIONS] Admin "Allow a role to produce or consume" "--role app --actions consume";
        "permissions" GET "{topic}/permissions" [] Admin "Permissions by role" -> "The actions of each role";
        "revoke-permission" DELETE "{topic}/permissions/{role}" [ROLE] Admin "Revoke a role's permissions" "--role app";
        "update-properties" PUT "{topic}/properties" [PROPERTY] Admin "Set properties; others are unchanged" "-p tier=1";
        "get-properties" GET "{topic}/properties" [] Admin "All properties" -> "Keys and values";
        "remove-properties" DELETE "{topic}/properties" [query("--key -k", "key", Text, "The property").required()] Admin "Remove one property" "--key tier";
    }
}

fn subscriptions() -> Vec<Verb> {
    let replicated = query("--replicated -r", "replicated", ON, "Replicate acknowledgements to other regions");
    let create = [SUB, ID.or("latest"), replicated, Field { key: "properties", ..PROPERTY.at(Target::Key).optional() }];
    let clear = local("--clear -c", "clear", ON, "Remove all properties").either();
    verbs! {
        "create-subscription" PUT "{topic}/subscription/{sub}" create Consumer "Create a subscription, at the end or at a message" "-s billing -m earliest";
        "subscriptions" GET "{topic}/subscriptions" [] Consumer "Names of its subscriptions" -> "One name per line";
        "unsubscribe" DELETE "{topic}/subscription/{sub}" [SUB, FORCE] Consumer "Remove a subscription" "-s billing";
        "update-subscription-properties" PUT "{topic}/subscription/{sub}/properties" [SUB, PROPERTY.either(), clear] Consumer
            "Replace the properties of a subscription" "-s billing -p owner=finance";
        "get-subscription-properties" GET "{topic}/subscription/{sub}/properties" [SUB] Consumer "The properties of a subscription" "-s billing" -> "Keys and values";
        "analyze-backlog" POST "{topic}/subscription/{sub}/analyzeBacklog" [SUB, POSITION.optional()] Consumer
            "Read a backlog and count it" "-s billing" -> "Entries and messages, and filter results";
        "skip" POST "{topic}/subscription/{sub}/skip/{count}" [SUB, path("--count -n", "count", Number, "How many")] Consumer "Skip messages" "-s billing -n 1";
        "expire-messages" POST "{topic}/subscription/{sub}/expireMessages/{time}|{topic}/subscription/{sub}/expireMessages" [SUB, OLDER.either(), POSITION.either(), EXCLUDE] Consumer
            "Expire messages older than a time or a message id" "-s billing -t 1h";
        "expire-messages-all-subscriptions" POST "{topic}/all_subscription/expireMessages/{time}" [OLDER] Admin "Expire old messages in all subscriptions" "-t 1h";
        "clear-backlog|skip-all" POST "{topic}/subscription/{sub}/skip_all" [SUB] Consumer "Clear the backlog of a subscription" "-s billing";
        "reset-cursor|reset-cursor-to-time|reset-cursor-to-id" POST "{topic}/subscription/{sub}/resetcursor/{time}|{topic}/subscription/{sub}/resetcursor"
            [SUB, SINCE.either(), ID.either(), EXCLUDE] Consumer "Reset the cursor to a time or a message id" "-s billing --time 3h";
        "set-replicated-subscription-status" POST "{topic}/subscription/{sub}/replicatedSubscriptionStatus" [SUB, ENABLE, DISABLE] Consumer
            "Enable or disable replication of a subscription" "-s billing --enable";
        "get-replicated-subscription-status" GET "{topic}/subscription/{sub}/replicatedSubscriptionStatus" [SUB] Consumer
            "Whether a subscription is replicated" "-s billing" -> "true or false for each partition";
    }
}

fn messages() -> Vec<Verb> {
    let levels = Choice("READ_COMMITTED READ_UNCOMMITTED");
    let peek = [
        SUB,
        local("--count -n", "count", Number, "How many messages; a batch is shown whole").or("1"),
        local("--position", "position", Number, "Begin at this entry of the backlog").or("1"),
        local("--details", "details", ON, "With ids, times, keys and properties, as is the default on a terminal"),
        local("--show-server-marker -ssm", "markers", ON, "Include server markers"),
        local("--transaction-isolation-level -til", "level", levels, "Ignored: a peek shows the stored entry"),
    ];
    let examine = [
        query("--initialPosition -i", "initialPosition", Choice("latest earliest"), "From which end").or("latest"),
        query("--messagePosition -m", "messagePosition", Number, "Which entry from there").or("1"),
    ];
    let entry =
        [path("--ledgerId -l", "ledger", Number, "The ledger"), path("--entryId -e", "entry", Number, "The entry")];
    verbs! {
        "peek-messages" GET "{topic}/subscription/{sub}/position" peek Consumer "Show the next messages of a subscription without consuming them" "-s billing -n 10 --details"
            -> "The content of each: text, or a hex dump" => Action::Peek;
        "examine-messages" GET "{topic}/examinemessage" examine Consumer "Show an entry, counted from one end" "-i earliest -m 1"
            -> "Id, times, key, properties and content of its messages" => Action::Entry;
        "get-message-by-id" GET "{topic}/ledger/{ledger}/entry/{entry}" entry Consumer "Show one entry" "-l 12 -e 0"
            -> "Id, times, key, properties and content of its messages" => Action::Entry;
        "last-message-id" GET "{topic}/lastMessageId" [] Consumer "Id of the newest message" -> "Ledger and entry";
        "get-message-id" GET "{topic}/messageid/{time}" [SINCE.with_flags("--datetime --time -d")] Consumer
            "Id of the first message since a time" "--datetime 2021-06-28T16:53:08Z" -> "Ledger and entry";
        "get-message-id-by-index" GET "{topic}/getMessageIdByIndex" [query("--index -i", "index", Number, "Counted from 0").required()] Consumer
            "Id of a message by its number in the topic" "--index 0" -> "Ledger and entry";
    }
}

fn delayed() -> Vec<Verb> {
    let page = [
        query("--count -n", "limit", Number, "How many messages, at most 1000").or("100"),
        query("--after", "after", Text, "Continue the list, with the value that the previous page gave"),
    ];
    let id = path("--message-id -m", "id", EntryId, "The message id, as the list or a client prints it");
    let due = key("--time -t", "deliverAt", Ahead, "A duration from now, or a date like 2026-06-28T16:53:08Z");
    verbs! {
        "list-delayed" GET "{topic}/delayedMessages" page Consumer "Delayed messages that are not due yet, earliest first" "-n 20"
            -> "The id and due time of each" => Action::Delayed;
        "cancel-delayed" DELETE "{topic}/delayedMessages/{id}" [id] Admin "Cancel a delayed message" "-m 12:0";
        "reschedule-delayed" PUT "{topic}/delayedMessages/{id}" [id, due.required()] Admin "Change the due time of a delayed message" "-m 12:0 --time 2h";
    }
}

pub(super) fn policies() -> Vec<Verb> {
    let mut verbs = verbs! {
        "get|get-policies" GET "{topic}/policies" [APPLIED, GLOBAL] Admin "All policies of a topic" "--applied" -> "The value of each, and where it is set";
        "delete" DELETE "{topic}/policies" [] Admin "Remove all topic-level policies";
    };
    verbs.extend(policies::of_topics(GLOBAL.or("false")));
    verbs
}

pub(super) fn schemas() -> Vec<Verb> {
    let file = [body("--filename -f", File, SCHEMA_FILE_HELP)];
    let get = [
        path("--version -v", "version", Number, "This version").optional(),
        local("--all-version -a", "all", ON, "All versions"),
    ];
    let extract = [
        local("--jar -j", "jar", Text, "The archive"),
        local("--classname -c", "class", Text, "The class"),
        local("--type -t", "type", Text, "avro or json"),
        local("--always-allow-null -a", "null", Text, "Whether every field may be null"),
        local("--dry-run -n", "dry", ON, "Only show it"),
    ];
    verbs! {
        "upload" POST "schemas/{subject}/schema" file Producer "Register a schema" "--filename order.avsc" -> "Its version" => Action::SendSchema;
        "get" GET "schemas/{subject}/schema|schemas/{subject}/schema/{version}" get Client "The newest schema, or others" -> "Version, type, definition and properties" => Action::Schemas;
        "compatibility" POST "schemas/{subject}/compatibility" file Client "Whether a schema is compatible" "--filename order.json"
            -> "The result and the strategy" => Action::SendSchema;
        "metadata" GET "schemas/{subject}/metadata" [] Client "Where the versions are stored" -> "The position of each version";
        "delete" DELETE "schemas/{subject}/schema" [Field { help: "Erase it: old messages lose it too", ..FORCE }] Admin "Delete the schema of a topic" -> "The last version";
        "extract" POST "schemas/{subject}/schema" extract Producer "Register the schema of a Java class" "--jar shop.jar --classname shop.Order --type avro"
            => Action::Unsupported("reading a Java class needs a JVM; write the schema into a file and use `schemas upload`");
    }
}
