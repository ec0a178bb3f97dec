//! What clients of the test bed say, and what they have heard.

use super::words::{Heard, line, words};
use super::{Bed, TOPIC};
use crate::io::{BrokerInput, ClientInput, ConnId, ConnInfo};
use bytes::Bytes;
use wire::frame::{RawFrame, encode_command};
use wire::payload::build_body;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    BaseCommand, CommandAck, CommandConnect, CommandFlow, CommandProducer, CommandSend, CommandSubscribe,
    MessageIdData, MessageMetadata, command_ack,
};

/// A producer with this name.
pub(crate) fn named(request_id: u64, name: &str) -> CommandProducer {
    CommandProducer { request_id, producer_name: Some(name.to_owned()), ..CommandProducer::default() }
}

/// A consumer of this type that gets everything when its subscription is new.
pub(crate) fn earliest(request_id: u64, kind: SubType) -> CommandSubscribe {
    let initial_position = Some(InitialPosition::Earliest as i32);
    CommandSubscribe { request_id, sub_type: kind as i32, initial_position, ..CommandSubscribe::default() }
}

pub(super) fn frame_of(conn: u64, command: impl Into<BaseCommand>, payload: Option<Bytes>) -> BrokerInput {
    let frame = RawFrame { command: encode_command(&command.into()).slice(8..), payload };
    BrokerInput::Client(ClientInput::Frames { conn: ConnId(conn), frames: vec![frame] })
}

/// The given id, or the next one where none is given.
fn or_next(given: u64, next: &mut u64) -> u64 {
    if given == 0 {
        *next += 1;
        return *next;
    }
    given
}

fn or_else(given: String, standard: &str) -> String {
    if given.is_empty() { standard.to_owned() } else { given }
}

impl Bed {
    /// A connection that has said nothing yet.
    pub(crate) fn open(&mut self, conn: u64) {
        let info = ConnInfo { peer: format!("127.0.0.1:{conn}"), tls_common_name: None, tls: false };
        self.hear(BrokerInput::Client(ClientInput::Opened { conn: ConnId(conn), info }));
    }

    pub(crate) fn connect(&mut self, conn: u64) {
        self.open(conn);
        self.say(conn, CommandConnect { protocol_version: Some(21), ..CommandConnect::default() });
        self.taken(conn);
    }

    pub(crate) fn close(&mut self, conn: u64) {
        self.hear(BrokerInput::Client(ClientInput::Closed { conn: ConnId(conn) }));
    }

    pub(crate) fn frame(&mut self, conn: u64, command: impl Into<BaseCommand>, payload: Option<Bytes>) {
        self.hear(frame_of(conn, command, payload));
    }

    pub(crate) fn say(&mut self, conn: u64, command: impl Into<BaseCommand>) {
        self.frame(conn, command, None);
    }

    /// Asks for a producer of a connection: 1 on [`TOPIC`] unless the command says otherwise.
    pub(crate) fn produce(&mut self, conn: u64, command: CommandProducer) {
        let request_id = or_next(command.request_id, &mut self.requests);
        let (topic, producer_id) = (or_else(command.topic, TOPIC), command.producer_id.max(1));
        self.say(conn, CommandProducer { topic, producer_id, request_id, ..command });
    }

    /// Asks for a consumer of a connection: 1 on the subscription `s` of [`TOPIC`] unless the command says otherwise.
    pub(crate) fn subscribe(&mut self, conn: u64, command: CommandSubscribe) {
        let request_id = or_next(command.request_id, &mut self.requests);
        let (topic, subscription) = (or_else(command.topic, TOPIC), or_else(command.subscription, "s"));
        let consumer_id = command.consumer_id.max(1);
        self.say(conn, CommandSubscribe { topic, subscription, consumer_id, request_id, ..command });
    }

    pub(crate) fn flow(&mut self, conn: u64, message_permits: u32) {
        self.say(conn, CommandFlow { consumer_id: 1, message_permits });
    }

    pub(crate) fn send(&mut self, conn: u64, sequence_id: u64, metadata: MessageMetadata, payload: &[u8]) {
        let metadata = MessageMetadata { producer_name: "p".to_owned(), sequence_id, ..metadata };
        let command = CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() };
        self.frame(conn, command, Some(build_body(&metadata, payload)));
    }

    /// Sends a short message.
    pub(crate) fn publish(&mut self, conn: u64, sequence_id: u64, text: &str) {
        self.send(conn, sequence_id, MessageMetadata::default(), text.as_bytes());
    }

    /// Sends short messages that arrive in one input.
    pub(crate) fn publish_together(&mut self, conn: u64, sequence_ids: std::ops::Range<u64>) {
        let frame = |sequence_id| {
            let command = CommandSend { producer_id: 1, sequence_id, ..CommandSend::default() };
            let body = build_body(&MessageMetadata { sequence_id, ..MessageMetadata::default() }, b"x");
            RawFrame { command: encode_command(&command.into()).slice(8..), payload: Some(body) }
        };
        let frames = sequence_ids.map(frame).collect();
        self.hear(BrokerInput::Client(ClientInput::Frames { conn: ConnId(conn), frames }));
    }

    /// Acknowledges single entries for consumer 1.
    pub(crate) fn ack(&mut self, conn: u64, entries: &[u64], request_id: Option<u64>) {
        let message_id = entries.iter().map(|entry| self.id(*entry)).collect();
        let ack_type = command_ack::AckType::Individual as i32;
        self.say(conn, CommandAck { consumer_id: 1, ack_type, message_id, request_id, ..CommandAck::default() });
    }

    /// The id of an entry, as clients heard it last.
    pub(crate) fn id(&self, entry: u64) -> MessageIdData {
        self.ids.get(&entry).unwrap_or_else(|| panic!("nobody heard of entry {entry}")).clone()
    }

    pub(super) fn remember(&mut self, conn: u64, heard: Heard) {
        let id = match &heard.command {
            Command::SendReceipt(receipt) => receipt.message_id.as_ref(),
            Command::Message(message) => Some(&message.message_id),
            _ => None,
        };
        if let Some(id) = id {
            self.ids.insert(
                id.entry_id,
                MessageIdData { ledger_id: id.ledger_id, entry_id: id.entry_id, ..Default::default() },
            );
        }
        self.heard.entry(conn).or_default().push(heard);
    }

    /// What a connection was sent since the last call.
    pub(crate) fn taken(&mut self, conn: u64) -> Vec<Command> {
        self.heard.remove(&conn).unwrap_or_default().into_iter().map(|heard| heard.command).collect()
    }

    /// The same in one line per command.
    pub(crate) fn said(&mut self, conn: u64) -> Vec<String> {
        self.heard.remove(&conn).unwrap_or_default().iter().map(line).collect()
    }

    /// The same, where it is a refusal whose words name all of this.
    #[track_caller]
    pub(crate) fn refusal(&mut self, conn: u64, names: &[&str]) -> String {
        let heard = self.heard.remove(&conn).unwrap_or_default();
        let lines: Vec<String> = heard.iter().map(line).collect();
        let words = heard.first().and_then(|first| words(&first.command)).unwrap_or_default();
        for name in names {
            assert!(words.contains(name), "{lines:?} does not name '{name}': {words}");
        }
        lines.join(", ")
    }
}
