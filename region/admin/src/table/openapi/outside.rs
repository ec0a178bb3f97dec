//! The operations that have no row in the route table: `http-protocol`, `server::http` or a worker matches their paths.

use super::Endpoint;
use crate::Method::{self, Delete, Get, Post, Put};
use crate::handler::access::{Access, Target};
use serde_json::{Value, json};
use tenancy::Operation;

const PRODUCE: Access = Access::On(Operation::Produce, Target::Topic);
const CONSUME: Access = Access::On(Operation::Consume, Target::Subscription);
const READ: Access = Access::On(Operation::ReadMessages, Target::Topic);

const FORWARD: &str = "admin/v2/meridian/forward/:broker/*";
const FORWARD_SUMMARY: &str = "Run a request on the node that advertises an HTTP address";

/// A method, a pattern, an access rule, a summary, and the details.
type Row = (Method, &'static str, Access, &'static str, fn() -> Value);

#[rustfmt::skip]
const ROWS: &[Row] = &[
    (Get, "", Access::Open, "Go to the console", root),
    (Post, "topics/:domain/:tenant/:namespace/:topic", PRODUCE, "Publish messages", publish),
    (Post, "topics/:domain/:tenant/:namespace/:topic/partitions/:partition", PRODUCE, "Publish messages to one partition", publish),
    (Get, "topics/:domain/:tenant/:namespace/:topic", CONSUME, "Read messages without a subscription", read),
    (Get, "topics/:domain/:tenant/:namespace/:topic/subscription/:subscription", CONSUME, "Consume messages", consume),
    (Post, "topics/:domain/:tenant/:namespace/:topic/subscription/:subscription/ack", CONSUME, "Acknowledge messages", acknowledge),
    (Get, "topics/:domain/:tenant/:namespace/:topic/keys/:key", READ, "Get the latest value of a key", Value::default),
    (Get, "ws/v2/producer/:domain/:tenant/:namespace/:topic", PRODUCE, "Open a WebSocket producer", upgrade),
    (Get, "ws/v2/consumer/:domain/:tenant/:namespace/:topic/:subscription", CONSUME, "Open a WebSocket consumer", upgrade),
    (Get, "ws/v2/reader/:domain/:tenant/:namespace/:topic", CONSUME, "Open a WebSocket reader", upgrade),
    (Get, "ws/v3/consumer/:subscription", CONSUME, "Open a WebSocket consumer of several topics", several_topics),
    (Get, "mqtt", Access::Open, "Open an MQTT connection over WebSocket, and log in there; 404 if MQTT is off", upgrade),
    (Get, "admin/v2/meridian/pulsar", Access::Open, "Open a Pulsar connection, and log in there", pulsar_upgrade),
    (Get, FORWARD, Access::AnyRole, FORWARD_SUMMARY, forward),
    (Put, FORWARD, Access::AnyRole, FORWARD_SUMMARY, forward),
    (Post, FORWARD, Access::AnyRole, FORWARD_SUMMARY, forward),
    (Delete, FORWARD, Access::AnyRole, FORWARD_SUMMARY, forward),
    (Get, "iceberg/v1/config", Access::AnyRole, "Get the catalog's configuration", Value::default),
    (Get, "iceberg/v1/namespaces", Access::AnyRole, "List the catalog's namespaces", Value::default),
    (Get, "iceberg/v1/namespaces/:levels", Access::AnyRole, "Get a namespace of the catalog", Value::default),
    (Get, "iceberg/v1/namespaces/:levels/tables", Access::AnyRole, "List the tables that the caller may read", Value::default),
    (Get, "iceberg/v1/namespaces/:levels/tables/:table", READ, "Load a table", Value::default),
    (Post, "iceberg/v1/namespaces/:levels/tables/:table/metrics", Access::AnyRole, "Send a scan report, which is ignored", Value::default),
];

pub(super) fn endpoints() -> Vec<Endpoint> {
    let endpoint = |&(method, pattern, access, summary, details): &Row| Endpoint {
        method,
        pattern,
        access,
        summary,
        details: details(),
    };
    ROWS.iter().map(endpoint).collect()
}

/// What the server adds to a route of the table.
pub(super) fn details_of_route(pattern: &str) -> Value {
    match pattern {
        "topics/:domain/:tenant/:namespace/:topic/keys" => {
            json!({ "parameters": [query("key", "string", "The message key.")] })
        }
        "iceberg/v1/oauth/tokens" => json!({
            "description": "Needs any authenticated role. The credentials may be the form's `client_id` and `client_secret`.",
            "security": super::components::security(&[json!({})]),
        }),
        _ => Value::Null,
    }
}

fn query(name: &str, kind: &str, description: &str) -> Value {
    json!({ "name": name, "in": "query", "description": description, "schema": { "type": kind } })
}

fn root() -> Value {
    json!({ "operationId": "getRoot", "responses": { "307": { "description": "A redirect to `/ui/`." } } })
}

fn publish() -> Value {
    let message = json!({ "type": "object", "properties": {
        "payload": { "description": "A string, or any other JSON value." },
        "payloadBase64": { "type": "string", "contentEncoding": "base64" },
        "key": { "type": "string" },
        "properties": { "type": "object" },
    } });
    let envelope = json!({
        "type": "object",
        "required": ["messages"],
        "properties": { "messages": { "type": "array", "items": message } },
    });
    let result = json!({ "type": "object", "properties": {
        "messageId": { "type": "string" },
        "errorCode": { "type": "integer", "description": "0 stored, 1 retry, 2 change the message." },
        "errorMsg": { "type": "string" },
    } });
    let results =
        json!({ "type": "object", "properties": { "messagePublishResults": { "type": "array", "items": result } } });
    json!({
        "parameters": [query("key", "string", "The key of a body that is one message.")],
        "requestBody": {
            "description": "JSON is an envelope of messages, or a CloudEvent. Any other body is one message.",
            "content": { "application/json": { "schema": envelope }, "*/*": {} },
        },
        "responses": {
            "200": { "description": "One result for each message.", "content": { "application/json": { "schema": results } } },
        },
    })
}

fn stream(more: &[Value]) -> Value {
    let parameters = [
        query("max", "integer", "End the response after this many messages."),
        query("wait", "integer", "End the response after this many seconds without a message."),
        query("from", "string", "Where to start: `earliest`, `latest`, or after a message id."),
        query("cloudEvents", "boolean", "Add the member `cloudEvent` to each CloudEvent."),
    ];
    let description =
        "One line of JSON for each message, with `messageId`, `payload` or `payloadBase64`, and `properties`.";
    json!({
        "parameters": parameters.iter().chain(more).collect::<Vec<_>>(),
        "responses": { "200": { "description": description, "content": { "application/x-ndjson": {} } } },
    })
}

fn read() -> Value {
    stream(&[])
}

fn consume() -> Value {
    stream(&[
        query("ack", "string", "`manual`, or `auto` to acknowledge a message once it is written to the response."),
        query("type", "string", "`Shared`, `Exclusive`, `Failover` or `Key_Shared`."),
        query("name", "string", "The consumer's name in statistics."),
    ])
}

fn acknowledge() -> Value {
    let ids =
        json!({ "type": "object", "properties": { "messageIds": { "type": "array", "items": { "type": "string" } } } });
    json!({
        "requestBody": {
            "description": "The message ids as JSON, or one on each line, or the lines that were read.",
            "required": true,
            "content": { "application/json": { "schema": ids }, "text/plain": {} },
        },
        "responses": { "204": { "description": "The acknowledgements are durable." } },
    })
}

fn upgrade() -> Value {
    json!({ "responses": { "101": { "description": "The WebSocket is open. This document does not describe its messages." } } })
}

fn pulsar_upgrade() -> Value {
    json!({
        "description": "Needs the header `Upgrade: pulsar`, and must be the connection's first request.",
        "responses": { "101": { "description": "The connection now carries Pulsar's binary protocol." } },
    })
}

fn forward() -> Value {
    json!({
        "description": "Needs any authenticated role, and the permission of the forwarded request. The response is that of the other \
            node if it has the header `x-meridian-forwarded`.",
    })
}

fn several_topics() -> Value {
    let mut details = upgrade();
    details["parameters"] = json!([
        query("topics", "string", "Topics, separated by commas."),
        query("topicsPattern", "string", "A regular expression over the topics of one namespace."),
    ]);
    details
}
