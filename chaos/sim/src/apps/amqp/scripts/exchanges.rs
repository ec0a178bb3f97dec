//! Changes to exchanges and bindings, and routing by headers.

use super::script::Script;
use crate::apps::amqp::error::{Result, expect};
use crate::apps::amqp::v091::{ACCESS_REFUSED, Client, NOT_FOUND, PRECONDITION_FAILED, method, table};
use amq_protocol::protocol::basic::AMQPProperties;
use amq_protocol::types::AMQPValue;
use serde_json::json;

async fn is_routed(client: &mut Client, exchange: &str, key: &str) -> Result<bool> {
    client.store(exchange, key, AMQPProperties::default(), key).await?;
    Ok(client.returns.pop().is_none())
}

pub(super) async fn unbinding_and_deletion_end_routes(Script { client, name, .. }: &mut Script) -> Result {
    let name = name.as_str();
    let queue = &*client.temporary_queue(&json!({})).await?;
    client.declare_exchange(name, "topic", &json!({})).await?;
    client.bind(queue, name, "a.*.c", &json!({})).await?;
    client.bind(queue, name, "a.b.#", &json!({})).await?;
    expect(is_routed(client, name, "a.b.c").await?, true)?;
    client.call(method!(Queue, queue::Unbind, queue = queue, exchange = name, routing_key = "a.*.c")).await?;
    expect([is_routed(client, name, "a.x.c").await?, is_routed(client, name, "a.b").await?], [false, true])?;
    let if_unused = method!(Exchange, exchange::Delete, exchange = name, if_unused = true);
    expect(client.refusal(if_unused).await?, Some(PRECONDITION_FAILED))?;
    client.call(method!(Exchange, exchange::Delete, exchange = name)).await?;
    client.publish(name, "a.b", AMQPProperties::default(), "no exchange");
    expect(client.channel_error().await?, Some(NOT_FOUND))?;
    client.declare_exchange(name, "fanout", &json!({})).await?;
    expect(is_routed(client, name, "a.b").await?, false)?;
    expect(client.drain(queue).await?, ["a.b.c", "a.b"])
}

pub(super) async fn internal_exchange_ends_with_its_last_binding(Script { client, name, .. }: &mut Script) -> Result {
    let name = name.as_str();
    let queue = &client.temporary_queue(&json!({})).await?;
    client
        .call(method!(
            Exchange,
            exchange::Declare,
            exchange = name,
            kind = "fanout",
            internal = true,
            auto_delete = true
        ))
        .await?;
    client.bind(queue, name, "", &json!({})).await?;
    client.publish(name, "", AMQPProperties::default(), "refused");
    expect(client.channel_error().await?, Some(ACCESS_REFUSED))?;
    client
        .call(method!(Exchange, exchange::Bind, source = "amq.direct", destination = name, routing_key = name))
        .await?;
    expect(is_routed(client, "amq.direct", name).await?, true)?;
    client
        .call(method!(Exchange, exchange::Unbind, source = "amq.direct", destination = name, routing_key = name))
        .await?;
    expect(is_routed(client, "amq.direct", name).await?, false)?;
    expect(client.delete(queue).await?, 1)?;
    let lookup = method!(Exchange, exchange::Declare, exchange = name, passive = true);
    expect(client.refusal(lookup).await?, Some(NOT_FOUND))
}

pub(super) async fn cc_and_bcc_add_routing_keys(Script { client, name, .. }: &mut Script) -> Result {
    let queues = [client.temporary_queue(&json!({})).await?, client.temporary_queue(&json!({})).await?];
    let headers = table(&json!({ "CC": [queues[0]], "BCC": [queues[1]] }));
    client.store("", name, AMQPProperties::default().with_headers(headers), "a").await?;
    for queue in &queues {
        expect(client.head(queue).await?.properties.headers(), &Some(table(&json!({ "CC": [queues[0]] }))))?;
    }
    Ok(())
}

pub(super) async fn delayed_exchange_holds_messages(Script { app, client, name, .. }: &mut Script) -> Result {
    let queue = &client.temporary_queue(&json!({})).await?;
    client.declare_exchange(name, "x-delayed-message", &json!({ "x-delayed-type": "fanout" })).await?;
    client.bind(queue, name, "", &json!({})).await?;
    client.consume(queue, "", &json!({})).await?;
    let due_ms = app.wall_ms() + 700;
    client.store(name, "", AMQPProperties::default().with_headers(table(&json!({ "x-delay": 700 }))), "a").await?;
    expect(client.delivery().await?.header("x-delay"), Some(&AMQPValue::LongInt(-700)))?;
    expect(app.wall_ms() >= due_ms, true)
}

pub(super) async fn consistent_hash_keeps_a_key_in_one_queue(Script { client, name, .. }: &mut Script) -> Result {
    let queues = [client.temporary_queue(&json!({})).await?, client.temporary_queue(&json!({})).await?];
    client.declare_exchange(name, "x-consistent-hash", &json!({})).await?;
    for queue in &queues {
        client.bind(queue, name, "1", &json!({})).await?;
    }
    for body in ["a", "b", "c"] {
        client.store(name, "key", AMQPProperties::default(), body).await?;
    }
    let first = client.drain(&queues[0]).await?;
    let second = client.drain(&queues[1]).await?;
    expect(first.is_empty() || second.is_empty(), true)?;
    expect([first, second].concat(), ["a", "b", "c"])
}
