//! The life of queues and consumers in AMQP 0-9-1.

use super::script::{NOTHING, Script};
use crate::apps::amqp::error::{Result, expect, unexpected};
use crate::apps::amqp::pulsar;
use crate::apps::amqp::v091::{ACCESS_REFUSED, NOT_FOUND, PRECONDITION_FAILED, RESOURCE_LOCKED, method, table};
use crate::queue::SECOND;
use amq_protocol::protocol::basic::AMQPProperties;
use serde_json::json;

pub(super) async fn requeued_messages_keep_their_place(Script { client, .. }: &mut Script) -> Result {
    let queue = &client.temporary_queue(&json!({})).await?;
    client.fill(queue, &["a", "b", "c"]).await?;
    let first = client.head(queue).await?;
    let second = client.head(queue).await?;
    expect((first.is_redelivered, client.length(queue).await?), (false, 1))?;
    client.reject(second.tag, true);
    client.call(method!(Basic, basic::Recover, requeue = true)).await?;
    let again = client.head(queue).await?;
    expect((again.body.as_str(), again.is_redelivered), ("a", true))?;
    client.ack(first.tag);
    expect(client.channel_error().await?, Some(PRECONDITION_FAILED))?;
    expect(client.drain(queue).await?, ["a", "b", "c"])
}

pub(super) async fn purge_spares_unacknowledged_messages(Script { client, name, .. }: &mut Script) -> Result {
    client.declare_queue(name, &json!({})).await?;
    client.fill(name, &["a", "b", "c"]).await?;
    client.head(name).await?;
    expect(client.purge(name).await?, 2)?;
    client.fill(name, &["d"]).await?;
    client.replace_channel().await?;
    expect(client.drain(name).await?, ["a", "d"])
}

pub(super) async fn deletion_cancels_consumers_and_drops_messages(Script { client, name, .. }: &mut Script) -> Result {
    let name = name.as_str();
    client.declare_queue(name, &json!({})).await?;
    client.fill(name, &["old"]).await?;
    let if_empty = method!(Queue, queue::Delete, queue = name, if_empty = true);
    expect(client.refusal(if_empty).await?, Some(PRECONDITION_FAILED))?;
    client.consume(name, "first", &json!({})).await?;
    let if_unused = method!(Queue, queue::Delete, queue = name, if_unused = true);
    expect(client.refusal(if_unused).await?, Some(PRECONDITION_FAILED))?;
    client.consume(name, "second", &json!({})).await?;
    client.delete(name).await?;
    expect(client.wait(|client| client.cancelled.pop()).await?, "second")?;
    expect(client.refusal(method!(Basic, basic::Get, queue = name)).await?, Some(NOT_FOUND))?;
    client.declare_queue(name, &json!({})).await?;
    client.fill(name, &["new"]).await?;
    expect(client.drain(name).await?, ["new"])
}

pub(super) async fn invalid_declarations_are_refused(Script { client, name, .. }: &mut Script) -> Result {
    client.declare_queue(name, &json!({ "x-max-length": 5, "x-unknown": 1 })).await?;
    for arguments in
        [json!({ "x-max-length": 6 }), json!({ "x-max-length": "five" }), json!({ "x-dead-letter-routing-key": "key" })]
    {
        let declare =
            method!(Queue, queue::Declare, queue = name.as_str(), durable = true, arguments = table(&arguments));
        expect(client.refusal(declare).await?, Some(PRECONDITION_FAILED))?;
    }
    client.declare_queue(name, &json!({ "x-max-length": 5, "x-consumer-timeout": 1000 })).await?;
    expect(client.refusal(method!(Queue, queue::Declare, queue = "amq.mine")).await?, Some(ACCESS_REFUSED))?;
    expect(client.refusal(method!(Tx, tx::Commit)).await?, Some(PRECONDITION_FAILED))?;
    expect(client.delete(name).await?, 0)
}

pub(super) async fn exclusive_queue_ends_with_its_connection(script: &mut Script) -> Result {
    let mut owner = script.client_with_heartbeat(0).await?;
    let Script { client, name, .. } = script;
    let declare = method!(Queue, queue::Declare, queue = name.as_str(), exclusive = true);
    owner.call(declare.clone()).await?;
    client.fill(name, &["a"]).await?;
    let refusal = client.refusal(declare.clone()).await?;
    // The response shows that the owner was still connected.
    owner.close().await?;
    expect(refusal, Some(RESOURCE_LOCKED))?;
    client.call(declare).await?;
    expect(client.drain(name).await?, NOTHING)
}

pub(super) async fn auto_delete_queue_ends_with_its_consumer(Script { client, name, .. }: &mut Script) -> Result {
    let name = name.as_str();
    client.call(method!(Queue, queue::Declare, queue = name, auto_delete = true)).await?;
    client.call(method!(Basic, basic::Consume, queue = name, no_ack = true, exclusive = true)).await?;
    client.fill(name, &["a"]).await?;
    expect(client.delivery().await?.body, "a")?;
    // The refusal closes the channel of the exclusive consumer.
    expect(client.refusal(method!(Basic, basic::Consume, queue = name)).await?, Some(ACCESS_REFUSED))?;
    expect(client.refusal(method!(Basic, basic::Get, queue = name)).await?, Some(NOT_FOUND))
}

pub(super) async fn only_the_active_consumer_gets_messages(Script { client, .. }: &mut Script) -> Result {
    let queue = &client.temporary_queue(&json!({ "x-single-active-consumer": true })).await?;
    client.consume(queue, "first", &json!({})).await?;
    client.consume(queue, "second", &json!({ "x-priority": 9 })).await?;
    for active in ["first", "second"] {
        client.fill(queue, &["a", "b"]).await?;
        expect([client.delivery().await?.consumer, client.delivery().await?.consumer], [active; 2])?;
        client.call(method!(Basic, basic::Cancel, consumer_tag = active)).await?;
    }
    Ok(())
}

pub(super) async fn direct_reply_reaches_the_requester(Script { client, .. }: &mut Script) -> Result {
    const REPLY_TO: &str = "amq.rabbitmq.reply-to";
    let queue = &client.temporary_queue(&json!({})).await?;
    client.call(method!(Basic, basic::Consume, queue = REPLY_TO, no_ack = true)).await?;
    client.store("", queue, AMQPProperties::default().with_reply_to(REPLY_TO.into()), "request").await?;
    let request = client.head(queue).await?;
    let address = request.properties.reply_to().as_ref().ok_or_else(|| unexpected(&request))?.as_str();
    expect(client.length(address).await?, 0)?;
    client.fill(address, &["reply"]).await?;
    expect(client.delivery().await?.body, "reply")
}

pub(super) async fn purge_reaches_beyond_the_read_ahead(
    Script { app, client, name, region, .. }: &mut Script,
) -> Result {
    client.declare_queue(name, &json!({})).await?;
    let batch = Vec::from_iter((0..1_100).map(|number| number.to_string()));
    for producer in ["first", "second", "third"] {
        pulsar::publish(app, *region, name, producer.to_owned(), &batch).await?;
    }
    expect(client.head(name).await?.body, "0")?;
    expect(client.purge(name).await?, 3_299)?;
    client.fill(name, &["later"]).await?;
    client.replace_channel().await?;
    expect(client.drain(name).await?, ["0", "later"])
}

pub(super) async fn silent_client_loses_its_deliveries(script: &mut Script) -> Result {
    let mut silent = script.client_with_heartbeat(1).await?;
    let Script { client, name, .. } = script;
    client.declare_queue(name, &json!({})).await?;
    client.fill(name, &["a"]).await?;
    silent.head(name).await?;
    client.consume(name, "", &json!({})).await?;
    client.idle(2 * SECOND).await?;
    let received = client.delivery().await?;
    expect((received.body.as_str(), received.is_redelivered), ("a", true))
}

pub(super) async fn stream_is_read_again_from_an_offset(script: &mut Script) -> Result {
    // Higher offsets are refused while several regions publish.
    let middle = usize::from(!script.has_several_regions());
    let has_gap = script.may_start_above_gap();
    let Script { client, name, .. } = script;
    let bodies = ["a", "b", "c"];
    client.declare_queue(name, &json!({ "x-queue-type": "stream" })).await?;
    client.call(method!(Basic, basic::Qos, prefetch_count = 1u16)).await?;
    client.fill(name, &bodies).await?;
    let mut first_offset = (!has_gap).then_some(0);
    for (start, first) in [(Some("first"), 0), (None, middle), (Some("last"), 2)] {
        let start = start.map_or_else(|| json!(first_offset.unwrap_or(0) + middle as i64), |name| json!(name));
        client.consume(name, "", &json!({ "x-stream-offset": start })).await?;
        for (index, body) in (0i64..).zip(bodies).skip(first) {
            let delivery = client.delivery().await?;
            let offset = delivery.header("x-stream-offset").and_then(|value| value.as_long_long_int());
            first_offset = first_offset.or(offset);
            expect(offset, Some(first_offset.unwrap_or(0) + index))?;
            expect(delivery.body, body)?;
            client.ack(delivery.tag);
        }
    }
    expect(client.delete(name).await?, 3)
}
