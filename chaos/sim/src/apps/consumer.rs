//! The consumer or reader of an application, on one connection. It records every message that it receives.

use super::connection::{Connection, Failure, retry, unexpected};
use super::producer::{NUMBER, payload_of};
use super::runtime::App;
use crate::client::Frame;
use crate::history::SubKey;
use crate::history::apps::{LastId, MessageNumber, Received, TxnNumber};
use crate::queue::{SECOND, Time};
use base::Position;
use bytes::Bytes;
use wire::commands::{message_id, position};
use wire::payload::{BatchView, PayloadView};
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandAck, CommandFlow, CommandGetLastMessageId, CommandSubscribe, KeyValue, MessageIdData};

#[derive(Clone, Debug)]
pub(super) struct Subscription {
    pub(super) key: SubKey,
    pub(super) sub_type: SubType,
    pub(super) ack_type: AckType,
    pub(super) is_durable: bool,
    pub(super) reads_compacted: bool,
    /// The topic to which its messages were published, if that is not its own.
    pub(super) restored_from: Option<&'static str>,
}

/// One message as a consumer holds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delivery {
    pub(super) message: MessageNumber,
    pub(super) position: Position,
    /// Its index in its batch, and the size of the batch.
    pub(super) batch: Option<(u32, u32)>,
}

pub(super) struct Consumer {
    app: App,
    subscription: Subscription,
    connection: Connection,
    queue_size: u32,
    /// Permits that were used since the last FLOW.
    used: u32,
}

impl Subscription {
    /// A durable subscription with individual acknowledgements.
    pub(super) fn new(region: usize, topic: &str, name: &str, sub_type: SubType) -> Self {
        let key = SubKey { region, topic: topic.to_owned(), name: name.to_owned() };
        Self {
            key,
            sub_type,
            ack_type: AckType::Individual,
            is_durable: true,
            reads_compacted: false,
            restored_from: None,
        }
    }

    /// A reader from the earliest message. Like Java's, it acknowledges cumulatively.
    pub(super) fn reader(region: usize, topic: &str, name: &str) -> Self {
        Self { is_durable: false, ack_type: AckType::Cumulative, ..Self::new(region, topic, name, SubType::Exclusive) }
    }

    pub(super) async fn subscribe(&self, app: &App) -> Result<Consumer, Failure> {
        let mut connection = Connection::open(app, self.key.region, &self.key.topic).await?;
        let subscribe = |request_id| CommandSubscribe {
            topic: self.key.topic.clone(),
            subscription: self.key.name.clone(),
            sub_type: self.sub_type as i32,
            consumer_id: 1,
            request_id,
            durable: Some(self.is_durable),
            start_message_id: (!self.is_durable).then(|| message_id(Position::EARLIEST)),
            read_compacted: Some(self.reads_compacted),
            initial_position: Some(InitialPosition::Earliest as i32),
            ..CommandSubscribe::default()
        };
        connection.request(subscribe).await?;
        let queue_size = u32::try_from(app.range(4, 60)).unwrap_or(4);
        Ok(Consumer { app: app.clone(), subscription: self.clone(), connection, queue_size, used: queue_size })
    }

    /// Creates the subscription, and starts a task that receives and acknowledges until the run ends. `asks_last_id`: the task
    /// also requests the last message id now and then.
    pub(super) async fn follow(self, app: &App, asks_last_id: bool) {
        let mut first = Some(retry(app, async || self.subscribe(app).await).await);
        let app = app.clone();
        app.clone().spawn(format!("{:?}", self.key), async move {
            let attempt = async || {
                let mut consumer = match first.take() {
                    Some(consumer) => consumer,
                    None => self.subscribe(&app).await?,
                };
                loop {
                    let deliveries = consumer.receive(app.now() + app.range(1, 4 * SECOND)).await?;
                    if !deliveries.is_empty() {
                        consumer.acknowledge_entries(&deliveries).await?;
                    }
                    if asks_last_id && app.percent(if deliveries.is_empty() { 100 } else { 20 }) {
                        let last = consumer.last_id().await?;
                        app.history().last_ids.push(last);
                    }
                }
            };
            retry(&app, attempt).await
        });
    }
}

impl Consumer {
    /// The messages of all entries that have arrived; none at the deadline.
    pub(super) async fn receive(&mut self, deadline: Time) -> Result<Vec<Delivery>, Failure> {
        let mut deliveries = Vec::new();
        loop {
            if self.used * 2 >= self.queue_size {
                self.connection.send(CommandFlow { consumer_id: 1, message_permits: std::mem::take(&mut self.used) });
            }
            match self.connection.message(if deliveries.is_empty() { deadline } else { 0 }).await? {
                Some(frame) => self.unpack(&frame, &mut deliveries),
                None => return Ok(deliveries),
            }
        }
    }

    /// Receives up to the last message id, as a table view does.
    pub(super) async fn read_to_end(&mut self) -> Result<Vec<MessageNumber>, Failure> {
        let last = self.last_id().await?.position;
        let mut messages = Vec::new();
        let mut is_at_end = last.entry.0 < 0;
        while !is_at_end {
            let deliveries = self.receive(self.app.now() + 5 * SECOND).await?;
            let newest =
                deliveries.last().ok_or_else(|| format!("{:?} waits for the last id {last}", self.subscription.key))?;
            is_at_end = newest.position >= last;
            messages.extend(deliveries.iter().map(|delivery| delivery.message));
        }
        Ok(messages)
    }

    /// Like the Java client, skips the messages of a batch that are acknowledged or compacted out.
    fn unpack(&mut self, frame: &Frame, deliveries: &mut Vec<Delivery>) {
        let Command::Message(command) = &frame.command else { return };
        let at = position(&command.message_id);
        let sub = &self.subscription.key;
        let mut history = self.app.history();
        let Some((parts, is_batch)) = frame.body.as_ref().and_then(parts_of) else {
            return history.invalid.push(format!("{sub:?} got an entry at {at} that cannot be parsed"));
        };
        let size = u32::try_from(parts.len()).unwrap_or(0);
        for (part, index) in parts.into_iter().zip(0..) {
            if command.ack_set.first().is_some_and(|word| word >> index & 1 == 0) {
                continue;
            }
            self.used += 1;
            let Some(part) = part else { continue };
            let is_intact = |number: &MessageNumber| {
                history.messages.get(*number).is_some_and(|sent| {
                    let payload = if sent.is_tombstone { String::new() } else { payload_of(*number) };
                    sent.topic == self.subscription.restored_from.unwrap_or(&sub.topic)
                        && sent.key == part.key
                        && part.payload == payload.as_bytes()
                })
            };
            let Some(message) = part.number.filter(is_intact) else {
                history.invalid.push(format!("{sub:?} got a message at {at} that was never sent: {part:?}"));
                continue;
            };
            let step = frame.stamp.step;
            let wall_ms = frame.stamp.wall_ms;
            if history.has_one_log {
                let sent = &mut history.messages[message];
                sent.may_repeat |= self.app.operations().may_cut_between(sent.step, step);
            }
            history.received.push(Received { sub: sub.clone(), message, position: at, step, wall_ms });
            deliveries.push(Delivery { message, position: at, batch: is_batch.then_some((index, size)) });
        }
    }

    /// Acknowledges the whole entries of these messages.
    pub(super) async fn acknowledge_entries(&mut self, deliveries: &[Delivery]) -> Result<(), Failure> {
        let mut ids: Vec<MessageIdData> = deliveries.iter().map(|delivery| message_id(delivery.position)).collect();
        ids.dedup();
        if self.subscription.ack_type == AckType::Cumulative {
            ids.drain(..ids.len() - 1);
        }
        self.acknowledge(ids, None).await
    }

    /// Acknowledges one message in a transaction; with cumulative acknowledgements, also those before it.
    pub(super) async fn acknowledge_in(&mut self, txn: TxnNumber, delivery: Delivery) -> Result<(), Failure> {
        let mut id = message_id(delivery.position);
        if let Some((index, size)) = delivery.batch {
            let acked = if self.subscription.ack_type == AckType::Cumulative { (2 << index) - 1 } else { 1 << index };
            let unacked: i64 = ((1 << size) - 1) & !acked;
            id.ack_set = if unacked == 0 { Vec::new() } else { vec![unacked] };
            id.batch_size = i32::try_from(size).ok();
        }
        let txn_id = self.app.history().txns[txn].id;
        self.acknowledge(vec![id], Some(txn_id)).await
    }

    pub(super) async fn acknowledge(
        &mut self,
        ids: Vec<MessageIdData>,
        txn: Option<(u64, u64)>,
    ) -> Result<(), Failure> {
        let ack = |request_id| CommandAck {
            consumer_id: 1,
            ack_type: self.subscription.ack_type as i32,
            message_id: ids,
            request_id: Some(request_id),
            txnid_most_bits: txn.map(|id| id.0),
            txnid_least_bits: txn.map(|id| id.1),
            ..CommandAck::default()
        };
        match self.connection.request(ack).await?.command {
            Command::AckResponse(response) if response.error.is_none() => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    pub(super) async fn last_id(&mut self) -> Result<LastId, Failure> {
        let request_step = self.app.step();
        let frame =
            self.connection.request(|request_id| CommandGetLastMessageId { consumer_id: 1, request_id }).await?;
        let Command::GetLastMessageIdResponse(response) = &frame.command else {
            return Err(unexpected(&frame.command));
        };
        let sub = self.subscription.key.clone();
        let acknowledged = response.consumer_mark_delete_position.as_ref().map(position);
        let position = position(&response.last_message_id);
        let is_acknowledged = acknowledged >= Some(position);
        Ok(LastId { sub, position, is_acknowledged, request_step, step: frame.stamp.step })
    }
}

/// A message as it is on the wire.
#[derive(Debug)]
struct Part {
    number: Option<MessageNumber>,
    key: Option<String>,
    payload: Bytes,
}

/// The messages of an entry (`None`: compacted out), and whether it is a batch.
fn parts_of(body: &Bytes) -> Option<(Vec<Option<Part>>, bool)> {
    let part = |properties: &[KeyValue], key, payload| {
        let number = properties.iter().find(|pair| pair.key == NUMBER).and_then(|pair| pair.value.parse().ok());
        Part { number, key, payload }
    };
    let PayloadView { metadata, payload, .. } = PayloadView::parse(body).ok()?;
    let Some(count) = metadata.num_messages_in_batch else {
        return Some((vec![Some(part(&metadata.properties, metadata.partition_key, payload))], false));
    };
    let parts = BatchView::new(payload, u32::try_from(count).ok()?).map(|one| {
        let one = one.ok()?;
        let is_live = !one.metadata.compacted_out();
        Some(is_live.then(|| part(&one.metadata.properties, one.metadata.partition_key, one.payload)))
    });
    Some((parts.collect::<Option<_>>()?, true))
}
