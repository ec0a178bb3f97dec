//! The tags of the OpenAPI document, and the meaning of path parameters.

use crate::Method;
use crate::policies::policy::{Policy, Setter};
use crate::policies::{namespace_policies, topic_policies};
use serde_json::{Value, json};

/// A name, the starts of its paths without `admin/vN/` and `meridian/`, and a description. The first match wins.
#[rustfmt::skip]
const TAGS: &[(&str, &str, &str)] = &[
    ("Messages", "topics/", "Publish, consume and look up keys over HTTP."),
    ("WebSocket", "ws/", "Publish and consume over WebSocket."),
    ("Subscriptions", ":domain/:tenant/:namespace/:topic/subscription :domain/:tenant/:namespace/:topic/all_", "Pulsar's subscriptions."),
    ("Tables and SQL", ":domain/:tenant/:namespace/:topic/table sql", "Needs a worker."),
    ("Topics", ":domain/ lookup/", "Topics, their policies and their messages."),
    ("Groups", "groups/ kafka/", "Consumer groups, their lag, and Kafka's offsets."),
    ("MQTT", "mqtt", "Sessions, retained messages and permissions by topic filter."),
    ("AMQP", "amqp/", "Queues, exchanges, bindings and connections."),
    ("Namespaces", "namespaces/", "Namespaces, their policies and their permissions."),
    ("Tenants", "tenants usage default-quotas quota-check resourcegroups", "Tenants, quotas and usage."),
    ("Security", "users/ acls/ revoked-tokens master-keys", "Users, ACLs, revoked tokens and master keys."),
    ("Schemas", "schemas/", "Pulsar's schemas of topics."),
    ("Schema registry", "schema-registry/", "Confluent's API. Without `/namespaces/TENANT/NAMESPACE` in the path, the login selects the namespace."),
    ("Transactions", "transactions/", "Open transactions and their coordinators."),
    ("Functions", "functions/ packages/", "Functions and their packages. Needs a worker."),
    ("Connectors", "source sink webhooks/", "Sources and sinks. Needs a worker. The paths in the singular are aliases."),
    ("Iceberg catalog", "iceberg/", "The read-only part of Iceberg's REST catalog. Needs a worker."),
    ("Geo-replication", "geo/ clusters", "Regions, replication, switchover and failover."),
    ("Monitoring", "metrics status.html livez readyz brokers/health brokers/ready broker-stats/", "Probes, metrics and statistics."),
    ("Nodes", "brokers bookies/ cluster/ resource-quotas forward/", "The nodes of this region and their settings."),
    ("Diagnostics", "top dispatch/ consumers/ message/ ledger/ offload-store policies-without-effect", "For `meridian top`, `explain`, `trace` and `doctor`."),
    ("Console", "console/", "The data of the console's pages."),
    ("Workers", "worker", "The workers, and the requests that they send to the region."),
    ("General", "", "Everything else."),
];

pub(super) fn tags() -> Value {
    TAGS.iter().map(|(name, _, description)| json!({ "name": name, "description": description })).collect()
}

pub(super) fn tag(pattern: &str) -> &'static str {
    let prefixes = ["admin/v2/", "admin/v3/", "meridian/"];
    let path = prefixes.iter().fold(pattern, |path, prefix| path.strip_prefix(prefix).unwrap_or(path));
    let found = TAGS.iter().find(|(_, starts, _)| starts.split(' ').any(|start| path.starts_with(start)));
    found.map_or("", |(name, ..)| name)
}

/// The description and the schema of a path parameter.
pub(super) fn parameter(method: Method, pattern: &str, name: &str) -> (String, Value) {
    let description = match name {
        "domain" => {
            let schema = json!({ "type": "string", "enum": ["persistent", "non-persistent"] });
            return ("Whether the topic stores its messages.".to_owned(), schema);
        }
        "policy" => return policy(method, pattern),
        "namespace" => "The namespace, without its tenant.",
        "topic" => "The topic, without its namespace.",
        "cluster" => "The region.",
        "bundle" => "The bundle's range, such as `0x00000000_0x40000000`.",
        "broker" | "bookie" => "The node, as `HOST:PORT`.",
        "most" => "The upper half of the transaction id.",
        "least" => "The lower half of the transaction id.",
        "nth" => "The position in the backlog, from 1.",
        "time" => "Milliseconds.",
        "seconds" => "The age in seconds.",
        "type" => "`function`, `source` or `sink`.",
        "levels" => "`TENANT.NAMESPACE`, or a tenant.",
        "path" => "The rest of the path, which may contain slashes.",
        other => &format!("The {other}."),
    };
    (description.to_owned(), json!({ "type": "string" }))
}

/// Each policy is set with only one of POST and PUT.
fn policy(method: Method, pattern: &str) -> (String, Value) {
    let of_topic = pattern.contains(":topic");
    let policies: Vec<&Policy> = match of_topic {
        true => topic_policies::TABLE.iter().map(|row| &row.policy).collect(),
        false => namespace_policies::TABLE.iter().collect(),
    };
    let setter = match method {
        Method::Post => Some(Setter::Post),
        Method::Put => Some(Setter::Put),
        Method::Delete if !of_topic => {
            return ("The policy, or a bundle's range.".to_owned(), json!({ "type": "string" }));
        }
        Method::Get | Method::Delete => None,
    };
    let names =
        policies.iter().filter(|policy| setter.is_none_or(|setter| setter == policy.setter)).map(|policy| policy.path);
    ("The policy.".to_owned(), json!({ "type": "string", "enum": names.collect::<Vec<_>>() }))
}
