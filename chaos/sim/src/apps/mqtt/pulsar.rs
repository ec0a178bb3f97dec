//! Pulsar clients of the topic `mqtt`: a producer whose messages reach the devices, and a consumer of the devices' messages.

use super::content::{self, PAYLOAD_BYTES_MIN};
use super::site::{Site, namespace};
use crate::apps::connection::{Connection, Failure, retry, unexpected};
use crate::history::apps::mqtt::Message;
use crate::queue::{SECOND, Time};
use bytes::Bytes;
use wire::payload::{BatchBuilder, PayloadView, build_body};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandAck, CommandFlow, CommandProducer, CommandSend, CommandSubscribe, KeyValue, MessageMetadata,
    SingleMessageMetadata,
};

const PRODUCER_PREFIX: &str = "backend";

fn topic() -> String {
    format!("persistent://{}/mqtt", namespace())
}

/// Publishes until the faults end. It does not repeat a message whose connection fails.
pub(super) async fn produce(site: Site) {
    let app = &site.app;
    let attempt = async || {
        let opened_step = app.step();
        let name = format!("{PRODUCER_PREFIX}-{opened_step}");
        let mut connection = Connection::open(app, site.region(), &topic()).await?;
        let topic = topic();
        let producer_name = Some(name.clone());
        let open =
            |request_id| CommandProducer { topic, producer_id: 1, request_id, producer_name, ..Default::default() };
        connection.request(open).await?;
        while !app.is_healed() {
            let numbers: Vec<usize> = (0..app.range(1, 3)).map(|_| new_message(&site)).collect();
            app.trace(format_args!("mqtt {name} sends {numbers:?}"));
            let mut confirmation = None;
            for (metadata, payload) in entries(&site, &name, &numbers) {
                let region = send(&connection, &metadata, &payload).await?;
                confirmation = Some(site.confirmation(region, opened_step));
            }
            for number in numbers {
                site.history().messages[number].publish.confirmed = confirmation;
            }
            app.pause(2 * SECOND).await;
        }
        Ok(())
    };
    retry(app, attempt).await;
}

fn new_message(site: &Site) -> usize {
    // The memory quota does not refuse this producer, so its messages build the backlog.
    let payload_bytes = if site.layout.options.limits_memory() { 60_000 } else { 2 * PAYLOAD_BYTES_MIN };
    site.add_message(Message { qos: 1, payload_bytes, ..site.random_message() })
}

/// A batch of several messages, or two chunks of one.
fn entries(site: &Site, producer: &str, numbers: &[usize]) -> Vec<(MessageMetadata, Bytes)> {
    let metadata = MessageMetadata {
        producer_name: producer.to_owned(),
        sequence_id: numbers[0] as u64,
        publish_time: site.app.wall_ms(),
        ..MessageMetadata::default()
    };
    let single = |number: usize| {
        let message = &site.history().messages[number];
        let properties = vec![KeyValue { key: "meridian.mqtt.retain".to_owned(), value: message.retain.to_string() }];
        let partition_key = Some(message.topic.clone());
        (SingleMessageMetadata { properties, partition_key, ..Default::default() }, content::payload(number, message))
    };
    if let [number] = numbers {
        let (SingleMessageMetadata { properties, partition_key, .. }, payload) = single(*number);
        let whole = MessageMetadata {
            properties,
            partition_key,
            uuid: Some(format!("{producer}-{number}")),
            num_chunks_from_msg: Some(2),
            total_chunk_msg_size: Some(payload.len() as i32),
            ..metadata
        };
        let chunk = |(id, part)| (MessageMetadata { chunk_id: Some(id), ..whole.clone() }, payload.slice_ref(part));
        return (0..).zip(payload.chunks(payload.len().div_ceil(2))).map(chunk).collect();
    }
    let mut batch = BatchBuilder::default();
    for (metadata, payload) in numbers.iter().copied().map(single) {
        batch.push(metadata, &payload);
    }
    vec![(MessageMetadata { num_messages_in_batch: Some(numbers.len() as i32), ..metadata }, batch.finish())]
}

/// Returns the region that has sent the receipt. A lookup may have redirected the connection away from the region that it asked.
async fn send(connection: &Connection, metadata: &MessageMetadata, payload: &[u8]) -> Result<usize, Failure> {
    let command = CommandSend {
        producer_id: 1,
        sequence_id: metadata.sequence_id,
        num_messages: metadata.num_messages_in_batch,
        is_chunk: Some(metadata.chunk_id.is_some()),
        ..CommandSend::default()
    };
    let mut bytes = Vec::new();
    wire::frame::encode_send(&command, &build_body(metadata, payload), &mut bytes);
    connection.send_bytes(bytes);
    let response = connection.response().await?;
    match response.command {
        Command::SendReceipt(_) => Ok(response.stamp.region),
        other => Err(unexpected(&other)),
    }
}

/// Creates the subscription, and starts a task that consumes until the run ends.
pub(super) async fn start_consumer(site: Site) {
    retry(&site.app, async || subscribe(&site).await).await;
    site.history().consumed_by_pulsar = Some([].into());
    site.app
        .clone()
        .spawn("Pulsar consumer of mqtt", async move { retry(&site.app, async || consume(&site).await).await });
}

async fn subscribe(site: &Site) -> Result<Connection, Failure> {
    let mut connection = Connection::open(&site.app, site.region(), &topic()).await?;
    let subscribe = |request_id| CommandSubscribe {
        topic: topic(),
        subscription: "backend".to_owned(),
        sub_type: SubType::Shared as i32,
        consumer_id: 1,
        request_id,
        initial_position: Some(InitialPosition::Earliest as i32),
        replicate_subscription_state: Some(site.app.primary().is_some()),
        ..CommandSubscribe::default()
    };
    connection.request(subscribe).await?;
    Ok(connection)
}

async fn consume(site: &Site) -> Result<(), Failure> {
    let connection = subscribe(site).await?;
    connection.send(CommandFlow { consumer_id: 1, message_permits: 100_000 });
    while let Some(frame) = connection.message(Time::MAX).await? {
        let (Command::Message(command), Some(body)) = (&frame.command, &frame.body) else { continue };
        let PayloadView { metadata, payload, .. } = PayloadView::parse(body).map_err(|error| error.to_string())?;
        if !metadata.producer_name.starts_with(PRODUCER_PREFIX) && !payload.is_empty() {
            let number = content::identify(&site.history().messages, metadata.partition_key(), &payload);
            match number {
                Some(number) => _ = site.history().consumed_by_pulsar.get_or_insert_default().insert(number),
                None => site.report(format!("a Pulsar consumer got a message that was never sent: {metadata:?}")),
            }
        }
        connection.send(CommandAck {
            consumer_id: 1,
            message_id: vec![command.message_id.clone()],
            ..Default::default()
        });
    }
    Ok(())
}
