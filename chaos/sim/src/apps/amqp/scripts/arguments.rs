//! The arguments of queues: priorities, limits, time-outs and dead letters.

use super::script::{NOTHING, Script};
use crate::apps::amqp::error::{Result, expect};
use crate::apps::amqp::v091::{Client, NOT_FOUND, PRECONDITION_FAILED, method, table};
use crate::queue::SECOND;
use amq_protocol::protocol::basic::AMQPProperties;
use amq_protocol::types::AMQPValue;
use serde_json::{Value, json};

/// Declares a queue whose dead letters the client consumes.
async fn declare_with_dead_letters(client: &mut Client, name: &str, mut arguments: Value) -> Result {
    let target = client.temporary_queue(&json!({})).await?;
    client.consume(&target, "dead letters", &json!({})).await?;
    arguments["x-dead-letter-exchange"] = json!("");
    arguments["x-dead-letter-routing-key"] = json!(target);
    client.declare_queue(name, &arguments).await
}

async fn expect_dead_letter(client: &mut Client, body: &str, reason: &str) -> Result {
    let letter = client.delivery().await?;
    expect(letter.body.as_str(), body)?;
    expect(letter.properties.expiration(), &None)?;
    expect(letter.header("x-first-death-reason"), Some(&AMQPValue::LongString(reason.into())))
}

pub(super) async fn higher_priorities_come_first(Script { client, .. }: &mut Script) -> Result {
    let queue = &client.temporary_queue(&json!({ "x-max-priority": 5 })).await?;
    for (body, priority) in [("low", 1), ("high", 5), ("middle", 3), ("capped", 9)] {
        client.store("", queue, AMQPProperties::default().with_priority(priority), body).await?;
    }
    expect(client.drain(queue).await?, ["high", "capped", "middle", "low"])
}

pub(super) async fn full_queue_drops_its_head(Script { app, client, name, .. }: &mut Script) -> Result {
    let limit = ["x-max-length", "x-max-length-bytes"][app.index(2)];
    declare_with_dead_letters(client, name, json!({ limit: 2 })).await?;
    client.fill(name, &["a", "b", "c"]).await?;
    expect_dead_letter(client, "a", "maxlen").await?;
    expect(client.drain(name).await?, ["b", "c"])
}

pub(super) async fn full_queue_refuses_publishes_and_commits(Script { client, name, .. }: &mut Script) -> Result {
    declare_with_dead_letters(client, name, json!({ "x-max-length": 2, "x-overflow": "reject-publish-dlx" })).await?;
    client.fill(name, &["a", "b"]).await?;
    expect(client.try_store("", name, AMQPProperties::default(), "c").await?, false)?;
    expect_dead_letter(client, "c", "maxlen").await?;
    expect(client.drain(name).await?, ["a", "b"])?;
    client.replace_channel().await?;
    client.call(method!(Tx, tx::Select)).await?;
    for body in ["d", "e", "f"] {
        client.publish("", name, AMQPProperties::default(), body);
    }
    expect(client.refusal(method!(Tx, tx::Commit)).await?, Some(PRECONDITION_FAILED))?;
    expect(client.drain(name).await?, NOTHING)
}

pub(super) async fn earlier_ttl_wins(Script { client, name, .. }: &mut Script) -> Result {
    declare_with_dead_letters(client, name, json!({ "x-message-ttl": 3_600_000 })).await?;
    client.store("", name, AMQPProperties::default().with_expiration("200".into()), "short").await?;
    client.fill(name, &["long"]).await?;
    expect_dead_letter(client, "short", "expired").await?;
    expect(client.drain(name).await?, ["long"])
}

pub(super) async fn delivery_limit_ends_requeueing(Script { client, name, .. }: &mut Script) -> Result {
    declare_with_dead_letters(client, name, json!({ "x-queue-type": "quorum", "x-delivery-limit": 2 })).await?;
    client.fill(name, &["poison"]).await?;
    for count in [None, Some(1), Some(2)] {
        let received = client.head(name).await?;
        expect(received.header("x-delivery-count").cloned(), count.map(AMQPValue::LongLongInt))?;
        client.reject(received.tag, true);
    }
    expect_dead_letter(client, "poison", "delivery_limit").await?;
    expect(client.delete(name).await?, 0)
}

pub(super) async fn dead_letter_waits_for_a_route(Script { app, client, name, .. }: &mut Script) -> Result {
    let arguments = json!({
        "x-dead-letter-exchange": "amq.direct",
        "x-dead-letter-strategy": "at-least-once",
        "x-overflow": "reject-publish",
    });
    client.declare_queue(name, &arguments).await?;
    let hidden_key = format!("{name}.hidden");
    client.store("", name, AMQPProperties::default().with_headers(table(&json!({ "BCC": [hidden_key] }))), "a").await?;
    let received = client.head(name).await?;
    client.reject(received.tag, false);
    if app.percent(50) {
        client.delete(name).await?;
    }
    let target = &client.temporary_queue(&json!({})).await?;
    client.bind(target, "amq.direct", &hidden_key, &json!({})).await?;
    client.consume(target, "", &json!({})).await?;
    // The server routes it again every five seconds.
    client.idle(5 * SECOND).await?;
    expect_dead_letter(client, "a", "rejected").await
}

pub(super) async fn slow_consumer_times_out(Script { client, .. }: &mut Script) -> Result {
    let queue = &client.temporary_queue(&json!({ "x-consumer-timeout": 300 })).await?;
    client.fill(queue, &["a"]).await?;
    client.consume(queue, "", &json!({})).await?;
    expect(client.channel_error().await?, Some(PRECONDITION_FAILED))?;
    expect(client.drain(queue).await?, ["a"])
}

pub(super) async fn unused_queue_expires(Script { client, name, .. }: &mut Script) -> Result {
    client.declare_queue(name, &json!({ "x-expires": 200 })).await?;
    loop {
        client.idle(SECOND).await?;
        if let Some(code) = client.refusal(method!(Basic, basic::Get, queue = name.as_str())).await? {
            return expect(code, NOT_FOUND);
        }
    }
}
