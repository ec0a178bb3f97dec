//! Verbs for the MQTT and AMQP services of a namespace.

use super::{Action, Verb, grouped};
use crate::admin::field::{body, key, path, query};
use client::admin::value::Kind::{Choice, Choices, Is, Json, Number, Text};

const SESSIONS: &str = "CLIENT=clientId ROLE=role CONNECTED=connected ADDRESS=peer SUBSCRIPTIONS=subscriptionCount \
                        QUEUED=queuedMessages IN-FLIGHT=inFlight DROPPED=dropped";
const QUEUES: &str = "QUEUE=name READY=messagesReady UNACKED=messagesUnacknowledged CONSUMERS=consumers \
                      DURABLE=durable EXCLUSIVE=exclusive TOPIC=topic TYPE=type POLICY=policy";

pub(super) fn mqtt() -> Vec<Verb> {
    let matching = query("--filter", "filter", Text, "A topic filter, such as 'sensors/#'");
    let topic = query("--topic -t", "topic", Text, "An MQTT topic name").required();
    let state = verbs! {
        "stats" GET "meridian/mqtt/{ns}" [] Admin "Totals of a namespace" -> "Counts of sessions, subscriptions and messages";
        "sessions" GET "meridian/mqtt/{ns}/sessions" [] Admin "The sessions, connected or not"
            -> "The connection and the queue of each" => Action::List(SESSIONS);
        "session" GET "meridian/mqtt/{ns}/sessions/{client-id}" [] Admin "One session" -> "Its state, subscriptions and will";
        "delete-session" DELETE "meridian/mqtt/{ns}/sessions/{client-id}" [] Admin
            "Disconnect a client, and delete its subscriptions and queued messages" -> "The number of deleted sessions";
        "retained" GET "meridian/mqtt/{ns}/retained" [matching] Admin "The retained messages"
            -> "The topic, size and first bytes of each" => Action::List("TOPIC=topic QOS=qos BYTES=bytes PAYLOAD=payload");
        "delete-retained" DELETE "meridian/mqtt/{ns}/retained" [matching.required()] Admin "Delete retained messages"
            "--filter 'sensors/#'" -> "The number of deleted messages" => Action::DeleteRetained;
        "match" GET "meridian/mqtt/{ns}/match" [topic] Admin "The subscriptions that match a topic" "--topic sensors/7"
            -> "The client and filter of each" => Action::List("CLIENT=clientId FILTER=filter QOS=qos CONNECTED=connected");
    };
    let role = path("--role -r", "role", Text, "The role, or '*' for every authenticated role");
    let filter = path("--filter", "filter", Text, "A topic filter, which may contain ${clientid} and ${role}");
    let actions = body("--actions -a", Choices("produce consume"), "All actions that the role may perform there");
    let permissions = verbs! {
        "permissions" GET "meridian/mqtt/{ns}/permissions" [] Admin "Permissions by topic filter"
            -> "The role, filter and actions of each" => Action::List("ROLE=role FILTER=filter ACTIONS=actions");
        "grant-permission" POST "meridian/mqtt/{ns}/permissions/{role}/{filter}" [role, filter, actions] Admin
            "Allow a role to publish or subscribe within a topic filter" "--role app --filter 'sensors/#' --actions consume";
        "revoke-permission" DELETE "meridian/mqtt/{ns}/permissions/{role}|meridian/mqtt/{ns}/permissions/{role}/{filter}"
            [role, filter.optional()] Admin "Revoke one filter of a role, or all" "--role app --filter 'sensors/#'";
    };
    let count = body("--shards", Number, "1, 2, 4, 8 or 16; once clients have connected, it can only grow");
    let shards = verbs! {
        "get-shards" GET "meridian/mqtt/{ns}/shards" [] Admin "The number of shards that serve the clients" -> "The number";
        "set-shards" POST "meridian/mqtt/{ns}/shards" [count] Admin
            "Divide the clients among several cores and nodes; they reconnect" "--shards 4";
    };
    grouped([("Sessions and messages", state), ("Permissions", permissions), ("Shards", shards)])
}

pub(super) fn amqp() -> Vec<Verb> {
    let route = [
        query("--exchange -e", "exchange", Text, "The exchange, unless it is the default exchange"),
        query("--key -k", "key", Text, "The routing key"),
    ];
    let kinds = Choice("all queues classic_queues quorum_queues streams exchanges");
    let policy = [
        key("--pattern", "pattern", Text, "A regular expression that is searched in each name").required(),
        key("--definition", "definition", Json, "The settings, such as message-ttl and max-length").required(),
        key("--apply-to", "apply-to", kinds, "The kind of objects; all by default"),
        key("--priority", "priority", Number, "Of the matching policies, only the highest applies; 0 by default"),
        query("--dry-run", "dryRun", Is(true), "Only validate the policy"),
    ];
    verbs! {
        "stats" GET "meridian/amqp/{ns}" [] Client "Totals of a namespace" -> "Counts of connections, queues and messages";
        "queues" GET "meridian/amqp/{ns}/queues" [] Client "The queues" -> "The length and consumers of each" => Action::List(QUEUES);
        "queue" GET "meridian/amqp/{ns}/queues/{queue}" [] Client "One queue" -> "Its settings, consumers and bindings";
        "purge-queue" DELETE "meridian/amqp/{ns}/queues/{queue}/messages" [] Admin "Delete the ready messages of a queue"
            -> "The number of messages that were ready";
        "delete-queue" DELETE "meridian/amqp/{ns}/queues/{queue}" [] Admin "Delete a queue with its messages and bindings"
            -> "The number of messages that were ready";
        "exchanges" GET "meridian/amqp/{ns}/exchanges" [] Admin "The exchanges" -> "The type of each"
            => Action::List("EXCHANGE=name TYPE=type DURABLE=durable BINDINGS=bindings ALTERNATE=alternateExchange POLICY=policy");
        "bindings" GET "meridian/amqp/{ns}/bindings" [] Admin "The bindings" -> "The source, key and destination of each"
            => Action::List("EXCHANGE=source KEY=routingKey DESTINATION=destination TYPE=destinationType ARGUMENTS=arguments");
        "route" GET "meridian/amqp/{ns}/route" route Admin "The queues that a message without headers would reach"
            "--exchange amq.topic --key orders.paid" -> "Their names" => Action::Pick("queues");
        "policies" GET "meridian/amqp/{ns}/policies" [] Admin "The policies" -> "The pattern and definition of each"
            => Action::List("POLICY=name PATTERN=pattern APPLY-TO=apply-to PRIORITY=priority DEFINITION=definition");
        "set-policy" PUT "meridian/amqp/{ns}/policies/{policy}" policy Admin "Apply settings to all matching queues and exchanges"
            r#"--pattern '^orders' --definition '{"max-length":10000}'"#;
        "delete-policy" DELETE "meridian/amqp/{ns}/policies/{policy}" [] Admin "Delete a policy" -> "The deleted policy";
        "consumers" GET "meridian/amqp/{ns}/consumers" [] Admin "The consumers" -> "The queue, role and prefetch limit of each"
            => Action::List("CONSUMER=name QUEUE=queue ROLE=role ADDRESS=peer PREFETCH=prefetch UNACKED=unacknowledged");
        "connections" GET "meridian/amqp/{ns}/connections" [] Admin "The connections" -> "The id, role and address of each"
            => Action::List("ID=id PROTOCOL=protocol ROLE=role ADDRESS=peer TLS=tls NAME=name");
        "close-connection" DELETE "meridian/amqp/{ns}/connections/{connection}" [] Admin
            "Close a connection, and requeue its unacknowledged messages" -> "The closed connection";
    }
}
