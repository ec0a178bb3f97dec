//! Encodes the server's packets for a client's version and limits.
//!
//! PUBLISH and the acknowledgements bypass the codec, which copies the payload for each subscriber, allows only one Subscription
//! Identifier, and writes a wrong failure code in the SUBACK of MQTT 3.

use crate::failure::{Code, Failure};
use base::varint;
use bytes::BufMut;
use mqtt_proto::Protocol;
use mqtt_proto::v5::{self, PropertyId};

pub(crate) const PUBACK: u8 = 0x40;
pub(crate) const PUBREC: u8 = 0x50;
pub(crate) const PUBREL: u8 = 0x62;
pub(crate) const PUBCOMP: u8 = 0x70;
pub(crate) const SUBACK: u8 = 0x90;
pub(crate) const UNSUBACK: u8 = 0xB0;
pub(crate) const PINGRESP: [u8; 2] = [0xD0, 0];
const CONNACK: u8 = 0x20;
const PUBLISH: u8 = 0x30;
const DISCONNECT: u8 = 0xE0;
/// The largest Remaining Length.
const PACKET_BYTES_MAX: usize = (1 << 28) - 1;

fn put_variable(out: &mut Vec<u8>, value: usize) {
    varint::put(out, value as u64);
}

fn variable_size(value: usize) -> usize {
    mqtt_proto::var_int_len(value).unwrap_or(5)
}

/// Appends a string or binary property. Each field has at most 65,535 bytes.
pub(crate) fn put_property(out: &mut Vec<u8>, id: PropertyId, fields: &[&[u8]]) {
    out.push(id as u8);
    for field in fields {
        out.put_u16(field.len() as u16);
        out.put_slice(field);
    }
}

fn packet(first_byte: u8, parts: &[&[u8]]) -> Vec<u8> {
    let mut out = vec![first_byte];
    put_variable(&mut out, parts.iter().map(|part| part.len()).sum());
    parts.iter().for_each(|part| out.put_slice(part));
    out
}

/// A successful acknowledgement, which is the same in all versions.
pub(crate) fn ack(first_byte: u8, packet_id: u16) -> [u8; 4] {
    let [high, low] = packet_id.to_be_bytes();
    [first_byte, 2, high, low]
}

/// A PUBLISH up to its payload.
pub(crate) struct PublishHeader<'a> {
    pub(crate) topic: &'a str,
    pub(crate) qos: u8,
    pub(crate) packet_id: u16,
    pub(crate) is_duplicate: bool,
    pub(crate) is_retained: bool,
    pub(crate) alias: Option<u16>,
    pub(crate) expiry_s: Option<u32>,
    pub(crate) subscription_ids: &'a [u32],
    /// The encoded properties that all subscribers get.
    pub(crate) properties: &'a [u8],
    pub(crate) payload_bytes: usize,
}

#[derive(Clone, Copy)]
pub(crate) struct Encoder {
    pub(crate) protocol: Protocol,
    pub(crate) packet_bytes_max: usize,
    wants_reasons: bool,
}

impl Encoder {
    pub(crate) fn new(protocol: Protocol, properties: &v5::ConnectProperties) -> Self {
        let packet_bytes_max =
            properties.max_packet_size.map_or(usize::MAX, |size| size as usize).min(PACKET_BYTES_MAX);
        Self { protocol, packet_bytes_max, wants_reasons: properties.request_problem_info != Some(false) }
    }

    pub(crate) fn is_v5(self) -> bool {
        self.protocol == Protocol::V500
    }

    /// An MQTT 5 packet, with a Reason String between `head` and `tail` if the client accepts it.
    fn with_reason(self, first_byte: u8, head: &[u8], failure: Option<&Failure>, tail: &[u8]) -> Vec<u8> {
        let failure = failure.filter(|_| self.wants_reasons || matches!(first_byte, CONNACK | DISCONNECT));
        let explained = failure.map(|failure| {
            let mut properties = Vec::new();
            put_variable(&mut properties, 3 + failure.text.len());
            put_property(&mut properties, PropertyId::ReasonString, &[failure.text.as_bytes()]);
            packet(first_byte, &[head, &properties, tail])
        });
        let fitting = explained.filter(|packet| packet.len() <= self.packet_bytes_max);
        fitting.unwrap_or_else(|| packet(first_byte, &[head, &[0], tail]))
    }

    pub(crate) fn connack(self, session_present: bool, properties: v5::ConnackProperties) -> Vec<u8> {
        if !self.is_v5() {
            return vec![CONNACK, 2, u8::from(session_present && self.protocol == Protocol::V311), 0];
        }
        let connack = v5::Connack { session_present, reason_code: v5::ConnectReasonCode::Success, properties };
        v5::Packet::Connack(connack).encode().map(|bytes| bytes.as_ref().to_vec()).unwrap_or_default()
    }

    /// A CONNACK with an error; empty if MQTT 3 has no code for it.
    pub(crate) fn refusal(self, failure: &Failure) -> Vec<u8> {
        let code = match failure.code {
            code if self.is_v5() => return self.with_reason(CONNACK, &[0, code as u8], Some(failure), &[]),
            Code::UnsupportedVersion => 1,
            Code::InvalidClientId => 2,
            Code::Unavailable | Code::QuotaExceeded | Code::UseAnotherServer => 3,
            Code::BadCredentials => 4,
            Code::NotAuthorized => 5,
            _ => return Vec::new(),
        };
        vec![CONNACK, 2, 0, code]
    }

    /// Empty in MQTT 3.
    pub(crate) fn disconnect(self, failure: &Failure) -> Vec<u8> {
        if self.is_v5() { self.with_reason(DISCONNECT, &[failure.code as u8], Some(failure), &[]) } else { Vec::new() }
    }

    /// A PUBACK or PUBREC with an error, which only MQTT 5 has.
    pub(crate) fn negative_ack(self, first_byte: u8, packet_id: u16, failure: &Failure) -> Vec<u8> {
        let [high, low] = packet_id.to_be_bytes();
        self.with_reason(first_byte, &[high, low, failure.code as u8], Some(failure), &[])
    }

    /// A SUBACK or UNSUBACK.
    pub(crate) fn filter_ack(self, first_byte: u8, packet_id: u16, codes: &[u8], failure: Option<&Failure>) -> Vec<u8> {
        if self.is_v5() {
            return self.with_reason(first_byte, &packet_id.to_be_bytes(), failure, codes);
        }
        let codes: Vec<u8> = codes.iter().filter(|_| first_byte == SUBACK).map(|code| *code.min(&0x80)).collect();
        packet(first_byte, &[&packet_id.to_be_bytes(), &codes])
    }

    /// Replaces `out` with the header. False if the packet is too large for the client.
    pub(crate) fn publish(self, header: &PublishHeader<'_>, out: &mut Vec<u8>) -> bool {
        let ids: usize = header.subscription_ids.iter().map(|id| 1 + variable_size(*id as usize)).sum();
        let properties =
            header.properties.len() + ids + header.alias.map_or(0, |_| 3) + header.expiry_s.map_or(0, |_| 5);
        let property_bytes = if self.is_v5() { variable_size(properties) + properties } else { 0 };
        let id_bytes = if header.qos > 0 { 2 } else { 0 };
        out.clear();
        out.push(PUBLISH | u8::from(header.is_duplicate) << 3 | header.qos << 1 | u8::from(header.is_retained));
        put_variable(out, 2 + header.topic.len() + id_bytes + property_bytes + header.payload_bytes);
        out.put_u16(header.topic.len() as u16);
        out.put_slice(header.topic.as_bytes());
        out.put_slice(&header.packet_id.to_be_bytes()[..id_bytes]);
        if self.is_v5() {
            put_variable(out, properties);
            if let Some(alias) = header.alias {
                out.push(PropertyId::TopicAlias as u8);
                out.put_u16(alias);
            }
            if let Some(seconds) = header.expiry_s {
                out.push(PropertyId::MessageExpiryInterval as u8);
                out.put_u32(seconds);
            }
            for id in header.subscription_ids {
                out.push(PropertyId::SubscriptionIdentifier as u8);
                put_variable(out, *id as usize);
            }
            out.put_slice(header.properties);
        }
        out.len() + header.payload_bytes <= self.packet_bytes_max
    }
}
