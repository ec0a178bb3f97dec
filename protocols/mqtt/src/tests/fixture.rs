//! A simulated host with MQTT 5 clients.

use crate::decode;
use bytes::Bytes;
use mqtt_proto::v5::{self, Packet};
use mqtt_proto::{Pid, QoS, QosPid};
use serde_json::Value;
use service::testing::{MemoryTopic, TestHost};
use service::{AdminRequest, ClientId, Message, State};
use std::time::Duration;

pub(super) fn bytes(packet: impl Into<Packet>) -> Vec<u8> {
    packet.into().encode().unwrap().as_ref().to_vec()
}

pub(super) fn packets(mut input: &[u8]) -> Vec<Packet> {
    let mut packets = Vec::new();
    while !input.is_empty() {
        let size = decode::frame(input, usize::MAX).unwrap().unwrap().size;
        packets.push(Packet::decode(input.split_off(..size).unwrap()).unwrap().unwrap());
    }
    packets
}

pub(super) fn clean(client_id: &str) -> v5::Connect {
    v5::Connect::new(client_id.into(), 0)
}

pub(super) fn persistent(client_id: &str) -> v5::Connect {
    let properties = v5::ConnectProperties { session_expiry_interval: Some(3600), ..Default::default() };
    v5::Connect { clean_start: false, properties, ..clean(client_id) }
}

/// The payload is the client id.
pub(super) fn with_will(connect: v5::Connect, topic: &str, delay_s: u32) -> v5::Connect {
    let mut will = v5::LastWill::new(QoS::Level1, topic.try_into().unwrap(), connect.client_id.to_string().into());
    will.properties.delay_interval = Some(delay_s);
    v5::Connect { last_will: Some(will), ..connect }
}

pub(super) fn message(topic: &str, payload: &str, qos: u8) -> v5::Publish {
    let qos_pid = [QosPid::Level0, QosPid::Level1(Pid::default()), QosPid::Level2(Pid::default())][usize::from(qos)];
    v5::Publish::new(qos_pid, topic.try_into().unwrap(), payload.to_owned().into())
}

pub(super) fn retained(topic: &str, payload: &str) -> v5::Publish {
    v5::Publish { retain: true, ..message(topic, payload, 1) }
}

pub(super) fn subscription(filter: &str, qos: u8) -> v5::Subscribe {
    let options = v5::SubscriptionOptions::new(QoS::from_u8(qos).unwrap());
    v5::Subscribe::new(Pid::default(), vec![(filter.try_into().unwrap(), options)])
}

pub(super) const NONE: [&str; 0] = [];

pub(super) struct Broker {
    pub(super) host: TestHost,
}

impl Broker {
    pub(super) fn new() -> Self {
        Self { host: TestHost::new(crate::service, 1) }
    }

    /// One that pages out the offline queues beyond this size.
    pub(super) fn paging(seed: u64, offline_memory_bytes: usize) -> Self {
        let mut host = TestHost::new(crate::service, seed);
        host.env.metadata.supports_pages = true;
        host.env.metadata.offline_memory_bytes = offline_memory_bytes;
        Self { host }
    }

    /// Selects the shard of a client.
    pub(super) fn on(&mut self, client_id: &str) -> &mut Self {
        self.host.select_client(client_id);
        self
    }

    /// Takes one packet.
    pub(super) fn next(&mut self, client: ClientId) -> Packet {
        self.host.settle();
        let mut output = self.host.receive(client);
        let size = decode::frame(&output, usize::MAX).unwrap().expect("a packet").size;
        self.host.client(client).output = output.split_off(size);
        packets(&output).remove(0)
    }

    /// Takes one packet, and returns its reason code.
    pub(super) fn code(&mut self, client: ClientId) -> u8 {
        match self.next(client) {
            Packet::Connack(packet) => packet.reason_code as u8,
            Packet::Puback(packet) => packet.reason_code as u8,
            Packet::Suback(packet) => packet.topics[0] as u8,
            Packet::Unsuback(packet) => packet.topics[0] as u8,
            Packet::Disconnect(packet) => packet.reason_code as u8,
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn connect(&mut self, connect: v5::Connect) -> ClientId {
        self.on(&connect.client_id);
        let client = self.host.connect(crate::handshake(), &bytes(connect)).unwrap();
        assert_eq!(self.code(client), 0);
        client
    }

    pub(super) fn request(&mut self, client: ClientId, packet: impl Into<Packet>) -> u8 {
        self.host.send(client, &bytes(packet));
        self.code(client)
    }

    pub(super) fn subscriber(&mut self, connect: v5::Connect, filter: &str) -> ClientId {
        let client = self.connect(connect);
        assert_eq!(self.request(client, subscription(filter, 1)), 1);
        client
    }

    /// Publishes with QoS 1 on a connection of its own.
    pub(super) fn publish(&mut self, packet: v5::Publish) {
        let client = self.connect(clean("publisher"));
        assert_eq!(self.request(client, packet), 0);
        self.detach(client);
    }

    /// Publishes as a client of another protocol.
    pub(super) fn produce(&mut self, key: &str, payload: impl Into<Bytes>, properties: &[(&str, &str)]) {
        let properties = properties.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let message = Message { key: Some(key.to_owned()), payload: payload.into(), properties, ..Message::default() };
        self.host.env.topics.append("mqtt", message, self.host.env.now.wall_ms, false).unwrap();
    }

    pub(super) fn detach(&mut self, client: ClientId) {
        self.host.detach(client);
        self.host.settle();
    }

    /// Takes and acknowledges the messages that have been sent.
    pub(super) fn read_once(&mut self, client: ClientId) -> Vec<v5::Publish> {
        self.host.settle();
        let mut messages = Vec::new();
        let mut acks = Vec::new();
        for packet in packets(&self.host.receive(client)) {
            let Packet::Publish(message) = packet else { panic!("{packet:?}") };
            acks.extend(message.qos_pid.pid().into_iter().flat_map(|id| bytes(v5::Puback::new_success(id))));
            messages.push(message);
        }
        self.host.send(client, &acks);
        messages
    }

    pub(super) fn messages(&mut self, client: ClientId) -> Vec<v5::Publish> {
        std::iter::repeat_with(|| self.read_once(client)).take_while(|batch| !batch.is_empty()).flatten().collect()
    }

    pub(super) fn payloads(&mut self, client: ClientId) -> Vec<String> {
        self.messages(client).iter().map(|message| String::from_utf8_lossy(&message.payload).into_owned()).collect()
    }

    pub(super) fn elapse(&mut self, seconds: u64) {
        self.host.elapse(Duration::from_secs(seconds));
    }

    pub(super) fn log(&mut self) -> &mut MemoryTopic {
        self.host.env.topics.by_name.get_mut("mqtt").unwrap()
    }

    /// The first letter of each key.
    pub(super) fn rows(&self) -> String {
        self.host.env.rows(b"", b"").map(|(key, _)| char::from(key[0])).collect()
    }

    /// The body, or the status of an error.
    pub(super) fn admin(&mut self, is_delete: bool, target: &str) -> Value {
        self.host.settle();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let query =
            query.split('&').filter_map(|pair| pair.split_once('=')).map(|(name, value)| (name.into(), value.into()));
        let request = AdminRequest {
            body: None,
            permissions: None,
            is_delete,
            path: path.split_terminator('/').map(Into::into).collect(),
            query: query.collect(),
        };
        self.host.service.handle_admin(&request, &mut self.host.env).unwrap_or_else(|(status, _)| status.into())
    }

    pub(super) fn get(&mut self, target: &str) -> Value {
        self.admin(false, target)
    }

    pub(super) fn explains(&mut self, client_id: &str, words: &str) -> bool {
        self.get(&format!("sessions/{client_id}"))["explanation"].to_string().contains(words)
    }
}
