//! The producer of an application. Like the Java client, it resends until each entry has a receipt or NotAllowedError.

use super::connection::{Connection, Failure, retry, unexpected};
use super::runtime::App;
use crate::history::apps::{MessageNumber, Published, Receipt, TxnNumber};
use bytes::Bytes;
use std::collections::VecDeque;
use std::ops::Range;
use wire::payload::{BatchBuilder, build_body};
use wire::pulsar::base_command::Command;
use wire::pulsar::{CommandProducer, CommandSend, KeyValue, MessageMetadata, ServerError, SingleMessageMetadata};

/// The property that holds a message's number.
pub(super) const NUMBER: &str = "number";

/// A message to publish.
#[derive(Clone, Debug, Default)]
pub(super) struct Draft {
    pub(super) key: Option<String>,
    pub(super) is_tombstone: bool,
    /// Only for a message outside a batch.
    pub(super) deliver_at_ms: Option<u64>,
}

struct PendingSend {
    command: CommandSend,
    body: Bytes,
    messages: Range<MessageNumber>,
}

pub(super) struct Producer {
    app: App,
    region: usize,
    topic: String,
    name: String,
    /// How far its clock is ahead.
    pub(super) skew_ms: u64,
    /// It connects to the primary region, if there is one.
    pub(super) follows_primary: bool,
    connection: Option<Connection>,
    epoch: u64,
    sequence_id: u64,
    pending: VecDeque<PendingSend>,
}

/// The payload of a message that is not a tombstone.
pub(super) fn payload_of(number: MessageNumber) -> String {
    format!("{number}:{}", "x".repeat(number * 37 % 200))
}

impl Producer {
    pub(super) fn new(app: &App, region: usize, topic: &str, name: &str) -> Self {
        let app = app.clone();
        let topic = topic.to_owned();
        let name = format!("{name}-{region}");
        Self {
            app,
            region,
            topic,
            name,
            skew_ms: 0,
            follows_primary: false,
            connection: None,
            epoch: 0,
            sequence_id: 0,
            pending: [].into(),
        }
    }

    pub(super) fn topic(&self) -> &str {
        &self.topic
    }

    /// Queues one entry for [`Self::flush`], and returns the numbers of its messages.
    pub(super) fn push(&mut self, drafts: &[Draft], txn: Option<TxnNumber>) -> Range<MessageNumber> {
        let publish_time_ms = self.app.wall_ms() + self.skew_ms;
        let step = self.app.step();
        let mut history = self.app.history();
        let messages = history.messages.len()..history.messages.len() + drafts.len();
        history.messages.extend(drafts.iter().map(|draft| Published {
            region: self.region,
            topic: self.topic.clone(),
            producer: self.name.clone(),
            first_of_entry: messages.start,
            txn,
            key: draft.key.clone(),
            is_tombstone: draft.is_tombstone,
            publish_time_ms,
            deliver_at_ms: draft.deliver_at_ms,
            step,
            receipt: None,
            may_repeat: false,
        }));
        let id = txn.map(|txn| history.txns[txn].id);
        let count = drafts.len() as u64;
        let command = CommandSend {
            producer_id: 1,
            sequence_id: self.sequence_id,
            num_messages: i32::try_from(count).ok(),
            highest_sequence_id: (count > 1).then_some(self.sequence_id + count - 1),
            txnid_most_bits: id.map(|id| id.0),
            txnid_least_bits: id.map(|id| id.1),
            ..CommandSend::default()
        };
        let body = body_of(&command, &history.messages[messages.clone()], messages.start);
        self.sequence_id += count;
        self.pending.push_back(PendingSend { command, body, messages: messages.clone() });
        messages
    }

    /// Sends the queued entries; false if the broker refused any.
    pub(super) async fn flush(&mut self) -> bool {
        let app = self.app.clone();
        let mut is_accepted = true;
        retry(&app, async || self.send_pending(&mut is_accepted).await).await;
        is_accepted
    }

    async fn send_pending(&mut self, is_accepted: &mut bool) -> Result<(), Failure> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await?,
        };
        for PendingSend { command, body, messages } in &self.pending {
            self.app.trace(format_args!("{} sends {messages:?} to {}: {command:?}", self.name, self.topic));
            let mut bytes = Vec::new();
            wire::frame::encode_send(command, body, &mut bytes);
            connection.send_bytes(bytes);
        }
        while let Some(oldest) = self.pending.front() {
            let frame = connection.response().await?;
            let sequence_id = oldest.command.sequence_id;
            // The Java client matches an error to the highest sequence id of a batch.
            let highest = oldest.command.highest_sequence_id.unwrap_or(sequence_id);
            match &frame.command {
                Command::SendReceipt(receipt) if receipt.sequence_id == sequence_id => {
                    let id = receipt.message_id.as_ref().filter(|id| id.entry_id != u64::MAX);
                    let receipt = Receipt { position: id.map(wire::commands::position), step: frame.stamp.step };
                    for number in oldest.messages.clone() {
                        self.app.history().messages[number].receipt = Some(receipt);
                        self.app.history().confirmed += 1;
                    }
                }
                Command::SendError(error)
                    if error.sequence_id == highest && error.error() == ServerError::NotAllowedError =>
                {
                    if oldest.command.txnid_most_bits.is_none() {
                        self.app.history().invalid.push(format!("an ordinary message was refused: {error:?}"));
                    }
                    *is_accepted = false;
                }
                other => return Err(unexpected(other)),
            }
            self.pending.pop_front();
        }
        self.connection = Some(connection);
        Ok(())
    }

    fn move_to(&mut self, region: usize) {
        self.region = region;
        let has_failed_over = self.app.operations().has_failover();
        for number in self.pending.iter().flat_map(|pending| pending.messages.clone()) {
            let message = &mut self.app.history().messages[number];
            message.region = region;
            message.may_repeat = has_failed_over;
        }
    }

    async fn connect(&mut self) -> Result<Connection, Failure> {
        let records_moves = self.follows_primary && !self.app.history().has_one_log;
        if let Some(primary) = self.app.primary().filter(|primary| records_moves && *primary != self.region) {
            self.move_to(primary);
        }
        let mut connection = Connection::open(&self.app, self.region, &self.topic).await?;
        self.epoch += 1;
        let open = |request_id| CommandProducer {
            topic: self.topic.clone(),
            producer_id: 1,
            request_id,
            producer_name: Some(self.name.clone()),
            user_provided_producer_name: Some(true),
            epoch: Some(self.epoch - 1),
            txn_enabled: Some(true),
            ..CommandProducer::default()
        };
        connection.request(open).await?;
        Ok(connection)
    }
}

fn body_of(command: &CommandSend, messages: &[Published], first: MessageNumber) -> Bytes {
    let properties = |number: MessageNumber| vec![KeyValue { key: NUMBER.to_owned(), value: number.to_string() }];
    let payload = |number, message: &Published| if message.is_tombstone { String::new() } else { payload_of(number) };
    let metadata = MessageMetadata {
        producer_name: messages[0].producer.clone(),
        sequence_id: command.sequence_id,
        publish_time: messages[0].publish_time_ms,
        partition_key: messages[0].key.clone(),
        txnid_most_bits: command.txnid_most_bits,
        txnid_least_bits: command.txnid_least_bits,
        ..MessageMetadata::default()
    };
    if let [message] = messages {
        let deliver_at_time = message.deliver_at_ms.map(u64::cast_signed);
        let metadata = MessageMetadata { properties: properties(first), deliver_at_time, ..metadata };
        return build_body(&metadata, payload(first, message).as_bytes());
    }
    let mut batch = BatchBuilder::default();
    for ((message, number), sequence_id) in messages.iter().zip(first..).zip(command.sequence_id..) {
        let single = SingleMessageMetadata {
            properties: properties(number),
            partition_key: message.key.clone(),
            sequence_id: Some(sequence_id),
            ..SingleMessageMetadata::default()
        };
        batch.push(single, payload(number, message).as_bytes());
    }
    let num_messages_in_batch = command.num_messages;
    let highest_sequence_id = command.highest_sequence_id;
    build_body(&MessageMetadata { num_messages_in_batch, highest_sequence_id, ..metadata }, &batch.finish())
}
