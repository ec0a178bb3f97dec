//! Publishes to one topic, with a producer for each partition that has messages.
//!
//! An entry has one message: a backlog then counts messages, and Key_Shared subscriptions and selectors are exact.
//!
//! **Invariants**
//! - I1  a partition's messages are sent in order, and after a reconnect again from the oldest without a receipt.
//! - I2  a partition with nothing in flight may send, so a throttled topic does not stop the others.

use crate::context::{Context, Ids, OPERATION_TIMEOUT, Reply, error_of, unavailable};
use crate::handle::{Handle, Role};
use crate::layout::Layout;
use api::client::CHECKS_STORAGE_QUOTA;
use api::event::{ClientEvent, ErrorCode};
use api::publish::{MessagePublish, PublishKind};
use api::request::{AccessMode, ClientRequest, CreateProducer, PublishRequest};
use base::Mono;
use entry::EntryFormat;
use service::{ClientId, Error, ErrorKind, Event, Kind, Message, Ticket};
use std::collections::VecDeque;
use std::time::Duration;
use wire::payload::{BatchBuilder, Partitioner, build_body};
use wire::pulsar::{KeyValue, MessageMetadata, SingleMessageMetadata};

/// The windows of the storage classes `disk` and `object`.
const IN_FLIGHT_BYTES_MAX: [usize; 2] = [4 << 20, 32 << 20];
/// An unused writer closes its producers, which count against quotas and keep a topic from being deleted.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Slightly below the broker's limits for the properties in an entry's metadata.
const PROPERTIES_MAX: usize = 1_000;
const PROPERTY_BYTES_MAX: usize = 60 << 10;

/// A message that waits for its receipt.
pub(crate) struct Publish {
    ticket: Ticket,
    sender: Option<ClientId>,
    key: Option<String>,
    pub body: bytes::Bytes,
    pub awaits_fsync: bool,
}

impl Publish {
    /// The ticket is its sequence id. `is_local` keeps it from other regions.
    pub(crate) fn new(
        ticket: Ticket,
        message: Message,
        sender: Option<ClientId>,
        is_local: bool,
        cx: &Context,
    ) -> Self {
        let mut metadata = MessageMetadata {
            producer_name: cx.producer_name.clone(),
            sequence_id: ticket.0,
            publish_time: cx.now.wall_ms,
            properties: message.properties.into_iter().map(|(key, value)| KeyValue { key, value }).collect(),
            replicate_to: is_local.then(|| "__local__".to_owned()).into_iter().collect(),
            partition_key: message.key,
            event_time: message.event_time_ms,
            deliver_at_time: message.deliver_at_ms.map(|at| i64::try_from(at).unwrap_or(i64::MAX)),
            ..MessageMetadata::default()
        };
        let payload = batch_if_needed(&mut metadata, message.payload);
        metadata.uncompressed_size = u32::try_from(payload.len()).ok();
        Self { ticket, sender, body: build_body(&metadata, &payload), key: metadata.partition_key, awaits_fsync: false }
    }

    /// Its memory here and in the broker.
    pub(crate) fn size(&self) -> usize {
        self.body.len() + self.key.as_ref().map_or(0, String::len) + 256
    }

    pub(crate) fn complete(self, outcome: Result<(), Error>, cx: &mut Context) {
        cx.completed.extend(self.sender.map(|sender| (sender, self.size())));
        cx.events.push_back(Event::Done(self.ticket, outcome));
    }
}

/// Makes a message whose properties do not fit into the metadata a batch of one, which has them in its payload.
fn batch_if_needed(metadata: &mut MessageMetadata, payload: bytes::Bytes) -> bytes::Bytes {
    const ENCODING_BYTES: usize = 8;
    let bytes: usize = metadata.properties.iter().map(|pair| ENCODING_BYTES + pair.key.len() + pair.value.len()).sum();
    if metadata.properties.len() <= PROPERTIES_MAX && bytes <= PROPERTY_BYTES_MAX {
        return payload;
    }
    let single = SingleMessageMetadata {
        properties: std::mem::take(&mut metadata.properties),
        partition_key: metadata.partition_key.clone(),
        event_time: metadata.event_time,
        ..SingleMessageMetadata::default()
    };
    let mut batch = BatchBuilder::default();
    batch.push(single, &payload);
    metadata.num_messages_in_batch = Some(1);
    batch.finish()
}

struct Producer {
    handle: Handle,
    sent: VecDeque<Publish>,
    unsent: VecDeque<Publish>,
    /// Set while messages wait for the handle.
    give_up_at: Option<Mono>,
    /// Index into [`IN_FLIGHT_BYTES_MAX`].
    window: usize,
}

pub(crate) struct Writer {
    pub layout: Layout,
    task: u64,
    /// It fences other producers, and fails instead of reconnecting: another writer may have been there meanwhile.
    is_exclusive: bool,
    producers: Vec<Producer>,
    /// Until the partitions are known.
    unrouted: Vec<Publish>,
    active_at: Mono,
}

impl Writer {
    pub(crate) fn new(task: u64, topic: &str, is_exclusive: bool, now: Mono) -> Self {
        let layout = Layout::new(task, topic, false);
        Self { layout, task, is_exclusive, producers: Vec::new(), unrouted: Vec::new(), active_at: now }
    }

    pub(crate) fn push(&mut self, publish: Publish) {
        let partitioner = Partitioner::Murmur3.unless_kafka(self.layout.is_kafka);
        let index = publish.key.as_ref().map_or(0, |key| partitioner.partition(key, self.producers.len()));
        match self.producers.get_mut(index) {
            Some(producer) => producer.unsent.push_back(publish),
            None => self.unrouted.push(publish),
        }
    }

    pub(crate) fn is_busy(&self) -> bool {
        !self.unrouted.is_empty() || self.producers.iter().any(|one| one.sent.len() + one.unsent.len() > 0)
    }

    /// Returns whether the writer is finished.
    pub(crate) fn poll(&mut self, cx: &mut Context) -> Result<bool, Error> {
        self.layout.poll(cx);
        let access = if self.is_exclusive { AccessMode::ExclusiveWithFencing } else { AccessMode::Shared };
        for producer in &mut self.producers {
            if producer.handle.take_lost(cx) {
                if self.is_exclusive {
                    return Err(producer.handle.error.take().unwrap_or_else(|| unavailable(&self.layout.topic)));
                }
                producer.rewind(cx);
                self.layout.recheck(cx);
            }
            if producer.handle.is_open() {
                producer.send(cx);
            } else if !producer.unsent.is_empty() {
                // MQTT clients may have repeated these messages at the next host, where late copies would break QoS 2.
                let is_too_late = cx.is_stopping && !self.is_exclusive && cx.config.kind == Kind::Mqtt;
                producer.connect(self.layout.is_confirmed && !is_too_late, access, &self.layout.topic, cx);
            }
        }
        if self.producers.is_empty() && cx.is_due(self.active_at + OPERATION_TIMEOUT) {
            return Err(unavailable(&self.layout.topic));
        }
        Ok(!self.is_exclusive && !self.is_busy() && cx.is_due(self.active_at + IDLE_TIMEOUT))
    }

    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &mut Context) -> Result<(), Error> {
        if let Some(producer) = self.producers.get_mut(Ids::partition_of(id)) {
            self.active_at = cx.now.mono;
            if let Reply::Event(event) = reply {
                if self.is_exclusive
                    && let ClientEvent::ProducerReady(ready) = &event
                {
                    cx.host_epoch = ready.topic_epoch;
                }
                producer.handle_event(id, event, cx);
            }
            return Ok(());
        }
        self.layout.handle_reply(id, reply, cx)?;
        for (index, log) in self.layout.logs_from(self.producers.len()) {
            let handle = Handle::new(Role::Producer, log, Ids::new(self.task, index));
            self.producers.push(Producer {
                handle,
                sent: VecDeque::new(),
                unsent: VecDeque::new(),
                give_up_at: None,
                window: 0,
            });
        }
        std::mem::take(&mut self.unrouted).into_iter().for_each(|publish| self.push(publish));
        Ok(())
    }

    /// Fails the pending messages.
    pub(crate) fn close(self, error: &Error, cx: &mut Context) {
        for mut producer in self.producers {
            producer.handle.close(cx);
            producer.rewind(cx);
            producer.fail(error, cx);
        }
        self.unrouted.into_iter().for_each(|publish| publish.complete(Err(error.clone()), cx));
    }
}

impl Producer {
    /// I1
    fn rewind(&mut self, cx: &mut Context) {
        while let Some(publish) = self.sent.pop_back() {
            cx.bytes_in_flight[self.window] -= publish.size();
            self.unsent.push_front(publish);
        }
        self.window = 0;
    }

    fn set_window(&mut self, window: usize, cx: &mut Context) {
        let bytes: usize = self.sent.iter().map(Publish::size).sum();
        cx.bytes_in_flight[std::mem::replace(&mut self.window, window)] -= bytes;
        cx.bytes_in_flight[window] += bytes;
    }

    fn fail(&mut self, error: &Error, cx: &mut Context) {
        self.give_up_at = None;
        std::mem::take(&mut self.unsent).into_iter().for_each(|publish| publish.complete(Err(error.clone()), cx));
    }

    fn connect(&mut self, may_open: bool, access: AccessMode, topic: &str, cx: &mut Context) {
        let checks_quota = cx.checks_storage_quota(topic);
        let is_late = cx.is_due(*self.give_up_at.get_or_insert(cx.now.mono + OPERATION_TIMEOUT));
        if is_late || self.handle.error.as_ref().is_some_and(|error| error.kind != ErrorKind::Unavailable) {
            let error = self.handle.error.take().unwrap_or_else(|| unavailable(&self.handle.log));
            self.fail(&error, cx);
        } else if may_open {
            self.handle.connect(cx, |id, topic, cx| {
                let name = Some(cx.producer_name.clone());
                let epoch = cx.now.mono.0;
                let option = checks_quota.then(|| (CHECKS_STORAGE_QUOTA.to_owned(), "true".to_owned()));
                let request = CreateProducer {
                    request_id: id,
                    producer_id: id,
                    topic,
                    name,
                    epoch,
                    access,
                    metadata: option.into_iter().collect(),
                    ..Default::default()
                };
                ClientRequest::CreateProducer(Box::new(request))
            });
        }
    }

    fn send(&mut self, cx: &mut Context) {
        self.give_up_at = None;
        let is_paused = cx.paused_sessions.contains(&self.handle.session);
        // I2
        while (self.sent.is_empty()
            || (!is_paused && cx.bytes_in_flight[self.window] < IN_FLIGHT_BYTES_MAX[self.window]))
            && let Some(publish) = self.unsent.pop_front()
        {
            let single = MessagePublish::single(publish.ticket.0, EntryFormat::Pulsar);
            let kind = PublishKind::Message(MessagePublish { awaits_fsync: publish.awaits_fsync, ..single });
            let request = PublishRequest { producer_id: self.handle.id, body: publish.body.clone(), kind };
            cx.request(self.handle.session, ClientRequest::Publish(request));
            cx.bytes_in_flight[self.window] += publish.size();
            self.sent.push_back(publish);
        }
    }

    fn handle_event(&mut self, id: u64, event: ClientEvent, cx: &mut Context) {
        let (sequence_id, outcome) = match event {
            _ if id != self.handle.id => return,
            ClientEvent::SendReceipt { sequence_id, .. } => (sequence_id, Ok(())),
            ClientEvent::SendError { code: ErrorCode::NotReady, .. } => return self.handle.close(cx),
            ClientEvent::SendError { sequence_id, code, text, .. } => (sequence_id, Err(error_of((code, text)))),
            ClientEvent::StorageClass { is_object, .. } => return self.set_window(is_object.into(), cx),
            other => return self.handle.handle_event(id, other, cx),
        };
        let index = self.sent.iter().position(|publish| publish.ticket.0 == sequence_id);
        if let Some(publish) = index.and_then(|index| self.sent.remove(index)) {
            cx.bytes_in_flight[self.window] -= publish.size();
            publish.complete(outcome, cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stopping_mqtt_host_opens_no_producer() {
        for (kind, is_stopping, lookups) in [(Kind::Mqtt, false, 1), (Kind::Mqtt, true, 0), (Kind::Amqp, true, 1)] {
            let cx = &mut Context::for_test();
            let mut writer = Writer::new(1, "t", false, Mono(0));
            writer.push(Publish::new(Ticket(1), Message::default(), None, false, cx));
            writer.poll(cx).unwrap();
            let request_id = Ids::new(1, Ids::TOPIC).next();
            let exists = ClientEvent::Partitions { request_id, outcome: Ok(0), is_kafka: false };
            writer.handle_reply(request_id, Reply::Event(exists), cx).unwrap();
            cx.effects.clear();
            cx.is_stopping = is_stopping;
            cx.config.kind = kind;
            writer.poll(cx).unwrap();
            assert_eq!(cx.effects.len(), lookups);
        }
    }
}
