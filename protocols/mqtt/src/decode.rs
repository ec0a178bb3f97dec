//! Decodes the packets of clients into their MQTT 5 form, and adds the checks that the codec lacks.

use crate::failure::{Code, Failure};
use crate::limits::{CONTROL_BYTES_MAX, PROPERTY_BYTES_MAX};
use bytes::Bytes;
use mqtt_proto::v5::{self, ErrorV5, Packet};
use mqtt_proto::{Error, PollHeader, Protocol, QoS, v3};

const PUBLISH: u8 = 3;

/// One complete packet.
pub(crate) struct Frame<'a> {
    pub(crate) first_byte: u8,
    pub(crate) body: &'a [u8],
    /// Includes the fixed header.
    pub(crate) size: usize,
}

/// A Variable Byte Integer and its length, or `None` if it is incomplete.
fn variable_integer(bytes: &[u8]) -> Result<Option<(usize, usize)>, Failure> {
    let mut value = 0;
    for (index, byte) in bytes.iter().take(4).enumerate() {
        value |= usize::from(byte & 0x7F) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok(Some((value, index + 1)));
        }
    }
    Code::Malformed.unless(bytes.len() < 4, "malformed packet: a length has more than four bytes").map(|()| None)
}

/// The first packet, if it is complete. An oversized one fails as soon as its length is known.
pub(crate) fn frame(input: &[u8], bytes_max: usize) -> Result<Option<Frame<'_>>, Failure> {
    let Some((&first_byte, rest)) = input.split_first() else { return Ok(None) };
    let Some((length, length_bytes)) = variable_integer(rest)? else { return Ok(None) };
    let size = 1 + length_bytes + length;
    let limit = if first_byte >> 4 == PUBLISH { bytes_max } else { bytes_max.min(CONTROL_BYTES_MAX) };
    if size > limit {
        return Err(Code::TooLarge.because(format!("a packet of {size} bytes exceeds the limit of {limit}: split it")));
    }
    Ok(input.get(1 + length_bytes..size).map(|body| Frame { first_byte, body, size }))
}

fn malformed(error: impl Into<ErrorV5>) -> Failure {
    match error.into() {
        ErrorV5::Common(Error::InvalidProtocol(..)) => {
            Code::UnsupportedVersion.because("unknown protocol name or level: use MQTT 3.1, 3.1.1 or 5")
        }
        ErrorV5::Common(error @ Error::InvalidTopicName(_)) => Code::InvalidTopic.because(error.to_string()),
        ErrorV5::Common(Error::InvalidString) => Code::Malformed.because("malformed packet: a string is not UTF-8"),
        ErrorV5::Common(Error::IoError(_)) => Code::Malformed.because("malformed packet: a field is truncated"),
        ErrorV5::Common(error) => Code::Malformed.because(format!("malformed packet: {error}")),
        error @ ErrorV5::InvalidPayloadFormat => Code::InvalidPayloadFormat.because(error.to_string()),
        error @ (ErrorV5::DuplicatedProperty(_) | ErrorV5::InvalidByteProperty(..) | ErrorV5::InvalidResponseTopic) => {
            Code::ProtocolError.because(error.to_string())
        }
        error => Code::Malformed.because(format!("malformed packet: {error}")),
    }
}

fn parse<H: PollHeader<Error: Into<ErrorV5>>>(first_byte: u8, body: &[u8]) -> Result<H::Packet, Failure> {
    let length = u32::try_from(body.len()).unwrap_or(u32::MAX);
    let header = H::new_with(first_byte, length, length).map_err(malformed)?;
    let mut offset = 0;
    // `decode_buffer` panics on the packets that have no body.
    let packet = match header.build_empty_packet() {
        Some(packet) => packet,
        None => header.decode_buffer(body, &mut offset).map_err(malformed)?,
    };
    Code::Malformed.unless(offset == body.len(), "malformed packet: bytes follow its last field")?;
    Ok(packet)
}

pub(crate) fn packet(protocol: Protocol, first_byte: u8, body: &[u8]) -> Result<Packet, Failure> {
    match protocol {
        Protocol::V500 if first_byte >> 4 == PUBLISH => publish(first_byte, body),
        Protocol::V500 => parse::<v5::Header>(first_byte, body),
        // MQTT 3.1 also sets DUP on a repeated PUBREL, SUBSCRIBE or UNSUBSCRIBE.
        Protocol::V310 if first_byte >> 4 != PUBLISH => upgrade(parse::<v3::Header>(first_byte & !0x08, body)?),
        _ => upgrade(parse::<v3::Header>(first_byte, body)?),
    }
}

/// The codec gets no payload, because it refuses one that is wrongly declared as UTF-8, which other brokers pass on.
fn publish(first_byte: u8, body: &[u8]) -> Result<Packet, Failure> {
    let (header, payload) = body.split_at_checked(payload_offset(first_byte, body)?).unwrap_or((body, &[]));
    let Packet::Publish(packet) = parse::<v5::Header>(first_byte, header)? else { return Err(unexpected()) };
    Ok(v5::Publish { payload: Bytes::copy_from_slice(payload), ..packet }.into())
}

/// Also limits the size of the properties, because the codec allocates for each. It lies beyond a truncated packet.
fn payload_offset(first_byte: u8, body: &[u8]) -> Result<usize, Failure> {
    let Some(topic_length) = body.first_chunk() else { return Ok(usize::MAX) };
    let start = 2 + usize::from(u16::from_be_bytes(*topic_length)) + if first_byte & 0x06 == 0 { 0 } else { 2 };
    match variable_integer(body.get(start..).unwrap_or_default())? {
        Some((length, _)) if length > PROPERTY_BYTES_MAX => Err(Code::TooLarge.because(format!(
            "properties of {length} bytes exceed the limit of {PROPERTY_BYTES_MAX}: move data to the payload"
        ))),
        Some((length, length_bytes)) => Ok(start + length_bytes + length),
        None => Ok(usize::MAX),
    }
}

pub(crate) fn unexpected() -> Failure {
    Code::ProtocolError.because("a connected client may not send a packet of this type")
}

fn upgrade(packet: v3::Packet) -> Result<Packet, Failure> {
    let options =
        |qos: QoS| v5::SubscriptionOptions { retain_as_published: false, ..v5::SubscriptionOptions::new(qos) };
    Ok(match packet {
        v3::Packet::Connect(old) => Packet::Connect(v5::Connect {
            protocol: old.protocol,
            clean_start: old.clean_session,
            keep_alive: old.keep_alive,
            properties: v5::ConnectProperties {
                session_expiry_interval: (!old.clean_session).then_some(u32::MAX),
                ..Default::default()
            },
            client_id: old.client_id,
            last_will: old.last_will.map(|will| v5::LastWill {
                retain: will.retain,
                ..v5::LastWill::new(will.qos, will.topic_name, will.message)
            }),
            username: old.username,
            password: old.password,
        }),
        v3::Packet::Publish(v3::Publish { dup, retain, qos_pid, topic_name, payload }) => {
            v5::Publish { dup, retain, qos_pid, topic_name, payload, properties: Default::default() }.into()
        }
        v3::Packet::Puback(id) => v5::Puback::new_success(id).into(),
        v3::Packet::Pubrec(id) => v5::Pubrec::new_success(id).into(),
        v3::Packet::Pubrel(id) => v5::Pubrel::new_success(id).into(),
        v3::Packet::Pubcomp(id) => v5::Pubcomp::new_success(id).into(),
        v3::Packet::Subscribe(old) => {
            v5::Subscribe::new(old.pid, old.topics.into_iter().map(|(filter, qos)| (filter, options(qos))).collect())
                .into()
        }
        v3::Packet::Unsubscribe(old) => v5::Unsubscribe::new(old.pid, old.topics).into(),
        v3::Packet::Pingreq => Packet::Pingreq,
        v3::Packet::Disconnect => v5::Disconnect::new_normal().into(),
        _ => return Err(unexpected()),
    })
}

/// The version in the body of a CONNECT, and the offset of the flags that follow it.
pub(crate) fn protocol(body: &[u8]) -> Result<(Protocol, usize), Failure> {
    let mut offset = 0;
    Ok((Protocol::decode(body, &mut offset).map_err(malformed)?, offset))
}

pub(crate) fn connect(body: &[u8]) -> Result<v5::Connect, Failure> {
    let (protocol, flags_at) = protocol(body)?;
    let Packet::Connect(connect) = packet(protocol, 0x10, body)? else { return Err(unexpected()) };
    let properties = &connect.properties;
    let retains_will = body.get(flags_at).is_some_and(|flags| flags & 0x20 != 0);
    Code::Malformed.unless(!retains_will || connect.last_will.is_some(), "Will Retain is set without a will")?;
    let has_null =
        connect.client_id.contains('\0') || connect.username.as_ref().is_some_and(|name| name.contains('\0'));
    Code::Malformed.unless(!has_null, "the client id or user name contains U+0000")?;
    let has_zero = properties.receive_max == Some(0) || properties.max_packet_size == Some(0);
    Code::ProtocolError.unless(!has_zero, "Receive Maximum and Maximum Packet Size must not be 0")?;
    let is_basic = properties.auth_method.is_none() && properties.auth_data.is_none();
    Code::BadAuthenticationMethod
        .unless(is_basic, "enhanced authentication is not supported: send a password or token")?;
    if protocol != Protocol::V500 {
        Code::Malformed
            .unless(connect.username.is_some() || connect.password.is_none(), "a password needs a user name")?;
        let is_named = connect.clean_start || !connect.client_id.is_empty();
        Code::InvalidClientId.unless(is_named, "a persistent session needs a client id")?;
    }
    Ok(connect)
}
