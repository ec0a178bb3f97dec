//! Pulsar clients on the topic of an AMQP queue.

use super::error::{Result, unexpected};
use crate::apps::connection::Connection;
use crate::apps::runtime::App;
use crate::client::RESPONSE_TIMEOUT;
use crate::options::NAMESPACE;
use wire::payload::{BatchBuilder, PayloadView, build_body};
use wire::pulsar::base_command::Command;
use wire::pulsar::{
    CommandFlow, CommandProducer, CommandSend, CommandSubscribe, MessageMetadata, SingleMessageMetadata,
};

pub(super) fn topic_of(queue: &str) -> String {
    format!("persistent://{}/{}/{queue}", NAMESPACE.0, NAMESPACE.1)
}

/// Publishes one batch with a new producer, which must have a new name.
pub(super) async fn publish(app: &App, region: usize, queue: &str, producer_name: String, bodies: &[String]) -> Result {
    let topic = topic_of(queue);
    let mut connection = Connection::open(app, region, &topic).await?;
    let create = |request_id| CommandProducer {
        topic,
        request_id,
        producer_name: Some(producer_name.clone()),
        ..CommandProducer::default()
    };
    connection.request(create).await?;
    let mut batch = BatchBuilder::default();
    for body in bodies {
        batch.push(SingleMessageMetadata::default(), body.as_bytes());
    }
    let count = i32::try_from(bodies.len()).ok();
    let metadata = MessageMetadata {
        producer_name,
        // The producer's clock may be ahead.
        publish_time: app.wall_ms() + [0, 60_000][app.index(2)],
        num_messages_in_batch: count,
        ..MessageMetadata::default()
    };
    let command = CommandSend { num_messages: count, ..CommandSend::default() };
    let mut bytes = Vec::new();
    wire::frame::encode_send(&command, &build_body(&metadata, &batch.finish()), &mut bytes);
    connection.send_bytes(bytes);
    match connection.response().await?.command {
        Command::SendReceipt(_) => Ok(()),
        other => Err(format!("no receipt: {other:?}").into()),
    }
}

/// Creates a durable subscription at the end of the topic, with a permit for one message.
pub(super) async fn subscribe(app: &App, region: usize, queue: &str) -> Result<Connection> {
    let topic = topic_of(queue);
    let mut connection = Connection::open(app, region, &topic).await?;
    let subscribe = |request_id| CommandSubscribe {
        topic,
        request_id,
        subscription: "pulsar".to_owned(),
        ..CommandSubscribe::default()
    };
    connection.request(subscribe).await?;
    connection.send(CommandFlow { consumer_id: 0, message_permits: 1 });
    Ok(connection)
}

pub(super) async fn receive(app: &App, consumer: &Connection) -> Result<PayloadView> {
    let frame = consumer.message(app.now() + RESPONSE_TIMEOUT).await?;
    let body = frame.and_then(|frame| frame.body).ok_or_else(|| "the Pulsar consumer got no message".to_owned())?;
    PayloadView::parse(&body).map_err(unexpected)
}
