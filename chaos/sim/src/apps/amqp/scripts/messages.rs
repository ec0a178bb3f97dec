//! The fields and types of messages, within and between protocols (`docs/reference/message-model.md`).

use super::script::Script;
use crate::apps::amqp::error::{Result, expect};
use crate::apps::amqp::pulsar;
use crate::apps::amqp::v1::Source;
use crate::apps::amqp::v1::codec::Value::{Binary, Bool, List, Long, Map, Null, Other, Ubyte, Uint, Ulong};
use crate::apps::amqp::v1::codec::{code, composite, described, symbol, symbols, text};
use crate::apps::amqp::v091::table;
use amq_protocol::protocol::basic::AMQPProperties;
use amq_protocol::types::{AMQPValue, DecimalValue};
use serde_json::json;

/// Constructors of AMQP 1.0.
const CHAR: u8 = 0x73;
const DOUBLE: u8 = 0x82;
const TIMESTAMP: u8 = 0x83;
const UUID: u8 = 0x98;

pub(super) async fn properties_keep_their_types(Script { client, .. }: &mut Script) -> Result {
    let mut headers = table(&json!({ "nested": { "list": [1, "two", null, true] }, "priority": "own", "ce-id": "7" }));
    let values = [
        AMQPValue::ShortShortInt(-1),
        AMQPValue::ShortShortUInt(2),
        AMQPValue::ShortInt(-3),
        AMQPValue::ShortUInt(4),
        AMQPValue::LongInt(-5),
        AMQPValue::LongUInt(6),
        AMQPValue::Float(0.1),
        AMQPValue::Double(-2.5),
        AMQPValue::DecimalValue(DecimalValue { scale: 2, value: 5 }),
        AMQPValue::Timestamp(1_700_000_000),
        AMQPValue::ByteArray(vec![0, 255].into()),
        AMQPValue::LongString(vec![255].into()),
        AMQPValue::Void,
    ];
    headers.insert("all".into(), AMQPValue::FieldArray(values.to_vec().into()));
    for (index, value) in values.into_iter().enumerate() {
        headers.insert(format!("header-{index}").into(), value);
    }
    let properties = AMQPProperties::default()
        .with_headers(headers)
        .with_content_type("text/plain".into())
        .with_content_encoding("identity".into())
        .with_delivery_mode(1)
        .with_priority(3)
        .with_correlation_id("request".into())
        .with_reply_to("replies".into())
        .with_message_id("id".into())
        .with_timestamp(1_700_000_000)
        .with_type("order".into())
        .with_user_id("guest".into())
        .with_app_id("sim".into());
    let queue = &client.temporary_queue(&json!({})).await?;
    client.store("", queue, properties.clone(), "").await?;
    expect(client.head(queue).await?.properties, properties)
}

pub(super) async fn sections_keep_their_types(script: &mut Script) -> Result {
    let values = [
        Bool(true),
        Ubyte(1),
        Uint(2),
        Ulong(u64::MAX),
        symbol("name"),
        symbols(&["a", "b"]),
        Other(CHAR, vec![0, 0, 0, b'x']),
        Other(DOUBLE, 2.5f64.to_be_bytes().into()),
        List(vec![Long(1), Null]),
        Map(vec![text("key"), Binary(vec![255])]),
    ];
    let headers = values.iter().enumerate().flat_map(|(index, value)| [text(&format!("p{index}")), value.clone()]);
    let mut sections = vec![
        described(code::ANNOTATIONS, Map(vec![symbol("x-opt-own"), Long(1)])),
        composite(
            code::PROPERTIES,
            &[Other(UUID, vec![7; 16]), Null, Null, text("subject"), text("replies"), Binary(vec![255])],
        ),
        described(code::APPLICATION_PROPERTIES, Map(headers.collect())),
    ];
    sections.extend(match script.app.index(3) {
        0 => vec![described(code::DATA, Binary(vec![1, 2])); 2],
        1 => vec![composite(code::SEQUENCE, &values)],
        _ => vec![composite(code::VALUE, &values)],
    });
    sections.push(described(code::FOOTER, Map(vec![symbol("x-sum"), Long(2)])));
    let mut client = script.v1().await?;
    let (sender, queue) = client.temporary("temporary-queue").await?;
    client.store(sender, &sections).await?;
    let receiver = client.receiver(Source::of(&queue)).await?;
    // The server adds a header.
    expect(&client.receive(receiver).await?.sections[1..], sections)
}

pub(super) async fn cloud_event_crosses_versions(script: &mut Script) -> Result {
    let mut publisher = script.v1().await?;
    let Script { client, name, .. } = script;
    client.declare_queue(name, &json!({})).await?;
    client.bind(name, "amq.direct", name, &json!({})).await?;
    let sender = publisher.sender(Some(&format!("/exchanges/amq.direct/{name}"))).await?;
    let time = Other(TIMESTAMP, 951_782_400_123u64.to_be_bytes().into());
    let sections = [
        described(code::ANNOTATIONS, Map(vec![symbol("x-origin"), text("sim")])),
        described(code::APPLICATION_PROPERTIES, Map(vec![text("cloudEvents:time"), time])),
        described(code::VALUE, text("event")),
    ];
    publisher.store(sender, &sections).await?;
    let received = client.head(name).await?;
    let headers = table(&json!({ "ce-time": "2000-02-29T00:00:00.123Z", "x-origin": "sim" }));
    expect((received.body.as_str(), received.properties.headers()), ("event", &Some(headers)))
}

pub(super) async fn pulsar_clients_share_the_topic(Script { app, client, name, region, .. }: &mut Script) -> Result {
    client.declare_queue(name, &json!({})).await?;
    let consumer = pulsar::subscribe(app, *region, name).await?;
    client.store("", name, AMQPProperties::default().with_headers(table(&json!({ "n": -7 }))), "old").await?;
    let message = pulsar::receive(app, &consumer).await?;
    let property = message.metadata.properties.iter().find(|pair| pair.key == "n").map(|pair| pair.value.as_str());
    expect((&message.payload[..], property), (&b"old"[..], Some("-7")))?;
    // The subscription keeps the topic, so the next queue starts at its end.
    expect(client.delete(name).await?, 1)?;
    client.declare_queue(name, &json!({})).await?;
    let batch = ["a", "b"].map(str::to_owned);
    pulsar::publish(app, *region, name, name.clone(), &batch).await?;
    expect(client.drain(name).await?, batch)
}
