//! The client's side of the packets of MQTT 3.1.1 and 5. It shares no code with the server.

use crate::history::apps::mqtt::Subscription;
use bytes::{Buf, BufMut, Bytes, BytesMut};

pub(super) const PUBACK: u8 = 0x40;
pub(super) const PUBREC: u8 = 0x50;
pub(super) const PUBREL: u8 = 0x62;
pub(super) const PUBCOMP: u8 = 0x70;
pub(super) const SUBACK: u8 = 0x90;
pub(super) const UNSUBACK: u8 = 0xB0;
pub(super) const PINGREQ: &[u8] = &[0xC0, 0];
pub(super) const DISCONNECT: &[u8] = &[0xE0, 0];
pub(super) const DISCONNECT_WITH_WILL: &[u8] = &[0xE0, 1, 0x04];

/// A property of MQTT 5.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Property {
    PayloadFormat(u8),
    MessageExpiry(u32),
    ContentType(String),
    ResponseTopic(String),
    CorrelationData(Bytes),
    SubscriptionId(u32),
    SessionExpiry(u32),
    AssignedClientId(String),
    WillDelay(u32),
    Reason(String),
    ReceiveMaximum(u16),
    AliasMaximum(u16),
    Alias(u16),
    User(String, String),
    MaximumPacketSize(u32),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Publish {
    pub(super) topic: String,
    pub(super) qos: u8,
    pub(super) retain: bool,
    pub(super) is_duplicate: bool,
    pub(super) packet_id: u16,
    pub(super) properties: Vec<Property>,
    pub(super) payload: Bytes,
}

pub(super) struct Connect<'a> {
    pub(super) client_id: &'a str,
    pub(super) user: &'a str,
    pub(super) clean_start: bool,
    pub(super) keep_alive_s: u16,
    pub(super) properties: Vec<Property>,
    pub(super) will: Option<Publish>,
}

/// A packet of the server.
#[derive(Debug)]
pub(super) enum Packet {
    Connack {
        session_present: bool,
        code: u8,
        properties: Vec<Property>,
    },
    Publish(Publish),
    /// Any packet that consists of a packet identifier and a reason code. `kind` is its first byte.
    Ack {
        kind: u8,
        packet_id: u16,
        code: u8,
    },
    Pingresp,
    Disconnect {
        code: u8,
        properties: Vec<Property>,
    },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Version {
    V311 = 4,
    #[default]
    V5 = 5,
}

fn variable_integer(mut value: usize) -> Vec<u8> {
    let mut out = Vec::new();
    while value > 0x7F {
        out.push(0x80 | (value & 0x7F) as u8);
        value >>= 7;
    }
    out.push(value as u8);
    out
}

/// A string or binary field.
fn field(value: impl AsRef<[u8]>) -> Vec<u8> {
    [&(value.as_ref().len() as u16).to_be_bytes(), value.as_ref()].concat()
}

fn packet(first_byte: u8, body: &[u8]) -> Bytes {
    [&[first_byte], &variable_integer(body.len())[..], body].concat().into()
}

pub(super) fn ack(kind: u8, packet_id: u16) -> Bytes {
    packet(kind, &packet_id.to_be_bytes())
}

/// The filter of a subscription as it is on the wire.
pub(super) fn full_filter(subscription: &Subscription) -> String {
    let prefix = if subscription.is_shared { "$share/workers/" } else { "" };
    format!("{prefix}{}", subscription.filter)
}

fn take_variable_integer(input: &mut impl Buf) -> Option<usize> {
    let mut value = 0;
    for shift in [0, 7, 14, 21] {
        let byte = input.try_get_u8().ok()?;
        value |= usize::from(byte & 0x7F) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn take_bytes(input: &mut Bytes, length: usize) -> Option<Bytes> {
    (length <= input.len()).then(|| input.split_to(length))
}

fn take_field(input: &mut Bytes) -> Option<Bytes> {
    let length = input.try_get_u16().ok()?;
    take_bytes(input, length.into())
}

fn take_string(input: &mut Bytes) -> Option<String> {
    String::from_utf8(take_field(input)?.into()).ok()
}

/// Removes the first packet from the input, if it is complete.
pub(super) fn take_frame(input: &mut BytesMut) -> Option<Bytes> {
    let mut rest = input.get(1..)?;
    let body_bytes = take_variable_integer(&mut rest)?;
    let surplus = rest.len().checked_sub(body_bytes)?;
    Some(input.split_to(input.len() - surplus).freeze())
}

impl Property {
    fn encode(&self, out: &mut Vec<u8>) {
        let (id, value) = match self {
            Self::PayloadFormat(format) => (0x01, vec![*format]),
            Self::MessageExpiry(seconds) => (0x02, seconds.to_be_bytes().into()),
            Self::ContentType(text) => (0x03, field(text)),
            Self::ResponseTopic(name) => (0x08, field(name)),
            Self::CorrelationData(data) => (0x09, field(data)),
            Self::SubscriptionId(id) => (0x0B, variable_integer(*id as usize)),
            Self::SessionExpiry(seconds) => (0x11, seconds.to_be_bytes().into()),
            Self::AssignedClientId(id) => (0x12, field(id)),
            Self::WillDelay(seconds) => (0x18, seconds.to_be_bytes().into()),
            Self::Reason(text) => (0x1F, field(text)),
            Self::ReceiveMaximum(count) => (0x21, count.to_be_bytes().into()),
            Self::AliasMaximum(count) => (0x22, count.to_be_bytes().into()),
            Self::Alias(alias) => (0x23, alias.to_be_bytes().into()),
            Self::User(name, value) => (0x26, [field(name), field(value)].concat()),
            Self::MaximumPacketSize(bytes) => (0x27, bytes.to_be_bytes().into()),
        };
        out.push(id);
        out.extend(value);
    }

    fn decode(input: &mut Bytes) -> Option<Self> {
        Some(match input.try_get_u8().ok()? {
            0x01 => Self::PayloadFormat(input.try_get_u8().ok()?),
            0x02 => Self::MessageExpiry(input.try_get_u32().ok()?),
            0x03 => Self::ContentType(take_string(input)?),
            0x08 => Self::ResponseTopic(take_string(input)?),
            0x09 => Self::CorrelationData(take_field(input)?),
            0x0B => Self::SubscriptionId(take_variable_integer(input)? as u32),
            0x12 => Self::AssignedClientId(take_string(input)?),
            0x1F => Self::Reason(take_string(input)?),
            0x21 => Self::ReceiveMaximum(input.try_get_u16().ok()?),
            0x22 => Self::AliasMaximum(input.try_get_u16().ok()?),
            0x23 => Self::Alias(input.try_get_u16().ok()?),
            0x26 => Self::User(take_string(input)?, take_string(input)?),
            0x27 => Self::MaximumPacketSize(input.try_get_u32().ok()?),
            _ => return None,
        })
    }
}

impl Version {
    fn put_properties(self, properties: &[Property], out: &mut Vec<u8>) {
        if self == Self::V5 {
            let mut encoded = Vec::new();
            properties.iter().for_each(|property| property.encode(&mut encoded));
            out.extend(variable_integer(encoded.len()));
            out.extend(encoded);
        }
    }

    fn take_properties(self, input: &mut Bytes) -> Option<Vec<Property>> {
        let length = if self == Self::V5 { take_variable_integer(input)? } else { 0 };
        let mut encoded = take_bytes(input, length)?;
        let mut properties = Vec::new();
        while !encoded.is_empty() {
            properties.push(Property::decode(&mut encoded)?);
        }
        Some(properties)
    }

    pub(super) fn connect(self, connect: &Connect<'_>) -> Bytes {
        const HAS_USER: u8 = 0x80;
        const HAS_WILL: u8 = 0x04;
        let will_flags = connect.will.as_ref().map_or(0, |will| HAS_WILL | will.qos << 3 | u8::from(will.retain) << 5);
        let mut body = field("MQTT");
        body.extend([self as u8, HAS_USER | will_flags | u8::from(connect.clean_start) << 1]);
        body.put_u16(connect.keep_alive_s);
        self.put_properties(&connect.properties, &mut body);
        body.extend(field(connect.client_id));
        if let Some(will) = &connect.will {
            self.put_properties(&will.properties, &mut body);
            body.extend(field(&will.topic));
            body.extend(field(&will.payload));
        }
        body.extend(field(connect.user));
        packet(0x10, &body)
    }

    pub(super) fn publish(self, publish: &Publish) -> Bytes {
        let mut body = field(&publish.topic);
        if publish.qos > 0 {
            body.put_u16(publish.packet_id);
        }
        self.put_properties(&publish.properties, &mut body);
        body.put_slice(&publish.payload);
        packet(0x30 | u8::from(publish.is_duplicate) << 3 | publish.qos << 1 | u8::from(publish.retain), &body)
    }

    pub(super) fn subscribe(self, packet_id: u16, subscription: &Subscription) -> Bytes {
        let Subscription { qos, no_local, retain_as_published, skips_retained, id, .. } = *subscription;
        let mut body = packet_id.to_be_bytes().to_vec();
        self.put_properties(id.map(Property::SubscriptionId).as_slice(), &mut body);
        body.extend(field(full_filter(subscription)));
        body.push(qos | u8::from(no_local) << 2 | u8::from(retain_as_published) << 3 | u8::from(skips_retained) << 5);
        packet(0x82, &body)
    }

    pub(super) fn unsubscribe(self, packet_id: u16, subscription: &Subscription) -> Bytes {
        let mut body = packet_id.to_be_bytes().to_vec();
        self.put_properties(&[], &mut body);
        body.extend(field(full_filter(subscription)));
        packet(0xA2, &body)
    }

    /// `None` if the packet is malformed.
    pub(super) fn decode(self, mut frame: Bytes) -> Option<Packet> {
        let input = &mut frame;
        let kind = input.try_get_u8().ok()?;
        take_variable_integer(input)?;
        Some(match kind {
            0x20 => Packet::Connack {
                session_present: input.try_get_u8().ok()? == 1,
                code: input.try_get_u8().ok()?,
                properties: self.take_properties(input)?,
            },
            0x30..=0x3F => {
                let qos = kind >> 1 & 3;
                Packet::Publish(Publish {
                    qos,
                    retain: kind & 0x01 != 0,
                    is_duplicate: kind & 0x08 != 0,
                    topic: take_string(input)?,
                    packet_id: if qos > 0 { input.try_get_u16().ok().filter(|id| *id != 0)? } else { 0 },
                    properties: self.take_properties(input)?,
                    payload: frame,
                })
            }
            PUBACK | PUBREC | PUBREL | PUBCOMP | SUBACK | UNSUBACK => {
                let packet_id = input.try_get_u16().ok()?;
                if matches!(kind, SUBACK | UNSUBACK) {
                    self.take_properties(input)?;
                }
                Packet::Ack { kind, packet_id, code: input.try_get_u8().unwrap_or(0) }
            }
            0xD0 => Packet::Pingresp,
            0xE0 if self == Self::V5 => {
                Packet::Disconnect { code: input.try_get_u8().ok()?, properties: self.take_properties(input)? }
            }
            _ => return None,
        })
    }
}
