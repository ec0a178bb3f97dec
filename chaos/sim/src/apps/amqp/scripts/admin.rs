//! The admin routes of a virtual host (`docs/guides/amqp.md`).

use super::script::Script;
use crate::apps::amqp::error::{Error, Result, expect, unexpected};
use crate::apps::amqp::v091::method;
use crate::queue::SECOND;
use admin::Method;
use amq_protocol::protocol::basic::AMQPProperties;
use serde_json::{Value, json};

async fn get(script: &Script, route: &str) -> Result<Value> {
    script.admin(Method::Get, route, Value::Null).await
}

/// Pages through a list until an item has this value in a field.
async fn find(script: &Script, list: &str, field: &str, value: &str) -> Result<Value> {
    let mut after = String::new();
    loop {
        let page = get(script, &format!("/{list}?limit=4&after={after}")).await?;
        if let Some(item) = page["items"].as_array().into_iter().flatten().find(|item| item[field] == value) {
            return Ok(item.clone());
        }
        after = page["next"].as_str().ok_or_else(|| unexpected(format_args!("{list} without {value}")))?.to_owned();
    }
}

pub(super) async fn operator_declares_and_lists(script: &mut Script) -> Result {
    let name = &script.name.clone();
    let arguments = json!({ "x-max-length": 9 });
    script.admin(Method::Put, &format!("/exchanges/{name}"), json!({ "type": "topic" })).await?;
    script.admin(Method::Put, &format!("/queues/{name}"), json!({ "arguments": arguments })).await?;
    script
        .admin(Method::Post, "/bindings", json!({ "source": name, "destination": name, "routingKey": "a.*" }))
        .await?;
    expect(&find(script, "exchanges", "name", name).await?["type"], "topic")?;
    expect(&find(script, "queues", "name", name).await?["arguments"], &arguments)?;
    expect(&find(script, "bindings", "source", name).await?["routingKey"], "a.*")?;
    expect(&get(script, &format!("/route?exchange={name}&key=a.b")).await?["queues"], &json!([name]))?;
    expect(get(script, "").await?["bindings"].as_u64() > Some(0), true)?;
    script.client.store(name, "a.b", AMQPProperties::default(), "a").await?;
    expect(script.client.drain(name).await?, ["a"])
}

pub(super) async fn operator_inspects_purges_and_disconnects(script: &mut Script) -> Result {
    let name = &script.name.clone();
    script.client.declare_queue(name, &json!({})).await?;
    script.client.fill(name, &["a", "b", "c"]).await?;
    script.client.call(method!(Basic, basic::Qos, prefetch_count = 1u16)).await?;
    script.client.consume(name, "slow", &json!({})).await?;
    let held = script.client.delivery().await?;
    let queue = get(script, &format!("/queues/{name}")).await?;
    expect([&queue["messagesReady"], &queue["messagesUnacknowledged"], &queue["consumers"]], [2, 1, 1])?;
    expect(queue["explanation"].to_string().contains("'slow' is at its prefetch limit"), true)?;
    let purged = script.admin(Method::Delete, &format!("/queues/{name}/messages"), Value::Null).await?;
    expect(&purged["messages"], 2)?;
    script.client.fill(name, &["d"]).await?;
    script.client.ack(held.tag);
    expect(script.client.delivery().await?.body, "d")?;
    let id = queue["consumerDetails"][0]["connection"].as_str().ok_or_else(|| unexpected(&queue))?;
    expect(&find(script, "connections", "id", id).await?["consumers"], 1)?;
    script.admin(Method::Delete, &format!("/connections/{id}"), Value::Null).await?;
    match script.client.idle(5 * SECOND).await {
        Err(Error::Unavailable(text)) if text.contains("an operator closed the connection") => Ok(()),
        other => other.and_then(|()| Err("the connection is still open".to_owned().into())),
    }
}

pub(super) async fn policy_limits_an_existing_queue(script: &mut Script) -> Result {
    let name = &script.name.clone();
    let route = &format!("/policies/{}", script.name);
    script.client.declare_queue(name, &json!({})).await?;
    script.client.fill(name, &["a", "b", "c"]).await?;
    script
        .admin(Method::Put, route, json!({ "pattern": format!("^{name}$"), "definition": { "max-length": 1 } }))
        .await?;
    expect(script.client.drain(name).await?, ["c"])?;
    script.admin(Method::Delete, route, Value::Null).await?;
    script.client.fill(name, &["d", "e"]).await?;
    expect(script.client.drain(name).await?, ["d", "e"])
}
