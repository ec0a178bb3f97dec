//! The requests that applications make with AMQP 0-9-1. Arguments and headers are written as JSON.

use super::{Client, Received, method};
use crate::apps::amqp::error::{Result, unexpected};
use amq_protocol::protocol::basic::AMQPProperties;
use amq_protocol::protocol::{AMQPClass, basic, queue};
use amq_protocol::types::{AMQPValue, FieldTable};
use serde_json::Value;

pub(crate) fn table(object: &Value) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in object.as_object().into_iter().flatten() {
        table.insert(name.as_str().into(), field(value));
    }
    table
}

fn field(value: &Value) -> AMQPValue {
    match value {
        Value::Null => AMQPValue::Void,
        Value::Bool(flag) => AMQPValue::Boolean(*flag),
        Value::Number(number) => AMQPValue::LongLongInt(number.as_i64().expect("an integer")),
        Value::String(text) => AMQPValue::LongString(text.as_str().into()),
        Value::Array(items) => AMQPValue::FieldArray(Vec::from_iter(items.iter().map(field)).into()),
        Value::Object(_) => AMQPValue::FieldTable(table(value)),
    }
}

impl Client {
    pub(crate) async fn declare_exchange(&mut self, name: &str, kind: &str, arguments: &Value) -> Result {
        self.call(method!(
            Exchange,
            exchange::Declare,
            exchange = name,
            kind = kind,
            durable = true,
            arguments = table(arguments)
        ))
        .await
    }

    pub(crate) async fn declare_queue(&mut self, name: &str, arguments: &Value) -> Result {
        self.call(method!(Queue, queue::Declare, queue = name, durable = true, arguments = table(arguments))).await
    }

    /// Declares an exclusive queue, and returns the name that the server has chosen.
    pub(crate) async fn temporary_queue(&mut self, arguments: &Value) -> Result<String> {
        match self.request(method!(Queue, queue::Declare, exclusive = true, arguments = table(arguments))).await? {
            AMQPClass::Queue(queue::AMQPMethod::DeclareOk(declared)) => Ok(declared.queue.into()),
            other => Err(unexpected(other)),
        }
    }

    pub(crate) async fn bind(&mut self, queue: &str, exchange: &str, key: &str, arguments: &Value) -> Result {
        self.call(method!(
            Queue,
            queue::Bind,
            queue = queue,
            exchange = exchange,
            routing_key = key,
            arguments = table(arguments)
        ))
        .await
    }

    async fn message_count(&mut self, request: AMQPClass) -> Result<u32> {
        match self.request(request).await? {
            AMQPClass::Queue(queue::AMQPMethod::DeclareOk(response)) => Ok(response.message_count),
            AMQPClass::Queue(queue::AMQPMethod::PurgeOk(response)) => Ok(response.message_count),
            AMQPClass::Queue(queue::AMQPMethod::DeleteOk(response)) => Ok(response.message_count),
            other => Err(unexpected(other)),
        }
    }

    pub(crate) async fn length(&mut self, queue: &str) -> Result<u32> {
        self.message_count(method!(Queue, queue::Declare, queue = queue, passive = true)).await
    }

    pub(crate) async fn purge(&mut self, queue: &str) -> Result<u32> {
        self.message_count(method!(Queue, queue::Purge, queue = queue)).await
    }

    pub(crate) async fn delete(&mut self, queue: &str) -> Result<u32> {
        self.message_count(method!(Queue, queue::Delete, queue = queue)).await
    }

    /// Publishes with confirms, and returns false for `basic.nack`.
    pub(crate) async fn try_store(
        &mut self,
        exchange: &str,
        key: &str,
        properties: AMQPProperties,
        body: &str,
    ) -> Result<bool> {
        if self.published == 0 {
            self.send(method!(Confirm, confirm::Select, nowait = true));
        }
        let sequence = self.publish(exchange, key, properties, body);
        self.wait(|client| client.confirms.remove(&sequence)).await
    }

    pub(crate) async fn store(&mut self, exchange: &str, key: &str, properties: AMQPProperties, body: &str) -> Result {
        let is_stored = self.try_store(exchange, key, properties, body).await?;
        if is_stored { Ok(()) } else { Err(self.transport.unavailable("basic.nack")) }
    }

    /// Stores plain messages in a queue.
    pub(crate) async fn fill(&mut self, queue: &str, bodies: &[&str]) -> Result {
        for body in bodies {
            self.store("", queue, AMQPProperties::default(), body).await?;
        }
        Ok(())
    }

    pub(crate) async fn consume(&mut self, queue: &str, tag: &str, arguments: &Value) -> Result {
        self.call(method!(Basic, basic::Consume, queue = queue, consumer_tag = tag, arguments = table(arguments))).await
    }

    pub(crate) async fn delivery(&mut self) -> Result<Received> {
        self.wait(|client| client.deliveries.pop_front()).await
    }

    pub(crate) async fn get(&mut self, queue: &str, no_ack: bool) -> Result<Option<Received>> {
        match self.request(method!(Basic, basic::Get, queue = queue, no_ack = no_ack)).await? {
            AMQPClass::Basic(basic::AMQPMethod::GetOk(_)) => Ok(self.deliveries.pop_back()),
            AMQPClass::Basic(basic::AMQPMethod::GetEmpty(_)) => Ok(None),
            other => Err(unexpected(other)),
        }
    }

    /// Gets a message that must be there, without acknowledging it.
    pub(crate) async fn head(&mut self, queue: &str) -> Result<Received> {
        self.get(queue, false).await?.ok_or_else(|| unexpected(format_args!("get-empty from {queue}")))
    }

    /// Empties a queue, and returns the bodies.
    pub(crate) async fn drain(&mut self, queue: &str) -> Result<Vec<String>> {
        let mut bodies = Vec::new();
        while let Some(received) = self.get(queue, true).await? {
            bodies.push(received.body);
        }
        Ok(bodies)
    }

    pub(crate) fn ack(&mut self, tag: u64) {
        self.send(method!(Basic, basic::Ack, delivery_tag = tag));
    }

    pub(crate) fn reject(&mut self, tag: u64, requeue: bool) {
        self.send(method!(Basic, basic::Reject, delivery_tag = tag, requeue = requeue));
    }
}
