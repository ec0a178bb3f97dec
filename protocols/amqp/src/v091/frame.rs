//! Splits input into frames, and encodes frames.

use crate::queues::{Delivery, Message, Table};
use crate::v091::exception::{Code, Exception, MethodId, Result};
use crate::v091::fields::{Reader, put_short, put_sized};
use crate::v091::properties;
use amq_protocol::protocol::{AMQPClass, channel, connection, gen_class, parse_class};
use amq_protocol::types::ShortString;
use bytes::BufMut;

pub(crate) const PROTOCOL_HEADER: &[u8] = b"AMQP\0\0\x09\x01";
/// The type, channel and size before a payload, and the end marker after it.
pub(crate) const OVERHEAD: usize = 8;
const END: u8 = 0xCE;

pub(crate) const BASIC: u16 = 60;
pub(crate) const BASIC_QOS: MethodId = (BASIC, 10);
pub(crate) const BASIC_PUBLISH: MethodId = (BASIC, 40);
pub(crate) const BASIC_DELIVER: MethodId = (BASIC, 60);
pub(crate) const BASIC_GET: MethodId = (BASIC, 70);
pub(crate) const BASIC_ACK: MethodId = (BASIC, 80);
pub(crate) const CHANNEL_OPEN: MethodId = (20, 10);
pub(crate) const CHANNEL_CLOSE: MethodId = (20, 40);
pub(crate) const CHANNEL_CLOSE_OK: MethodId = (20, 41);
pub(crate) const CONNECTION_CLOSE: MethodId = (10, 50);
pub(crate) const CONNECTION_CLOSE_OK: MethodId = (10, 51);
pub(crate) const CONNECTION_UPDATE_SECRET: MethodId = (10, 70);

/// Builds a method of the codec, as in `method!(Basic, basic::CancelOk { consumer_tag })`.
macro_rules! method {
    ($class:ident, $module:ident :: $name:ident $fields:tt) => {
        amq_protocol::protocol::AMQPClass::$class($module::AMQPMethod::$name($module::$name $fields))
    };
}
pub(crate) use method;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Method = 1,
    Header = 2,
    Body = 3,
    Heartbeat = 8,
}

#[derive(Clone, Copy)]
pub(crate) struct Frame<'a> {
    pub kind: Kind,
    pub channel: u16,
    pub payload: &'a [u8],
}

impl<'a> Frame<'a> {
    /// The first frame, if it is complete. As in RabbitMQ, the limit excludes the overhead, which some clients forget.
    pub(crate) fn parse(input: &'a [u8], frame_max: usize) -> Result<Option<Self>> {
        let Some((&[kind, high, low, ref size @ ..], rest)) = input.split_first_chunk::<7>() else { return Ok(None) };
        let known =
            [Kind::Method, Kind::Header, Kind::Body, Kind::Heartbeat].into_iter().find(|own| *own as u8 == kind);
        let kind = known.ok_or_else(|| Code::FRAME_ERROR.because(format!("unknown frame type {kind}")))?;
        let size = u32::from_be_bytes(*size) as usize;
        if size > frame_max {
            return Err(Code::FRAME_ERROR.because(format!("a frame of {size} bytes exceeds frame_max ({frame_max})")));
        }
        match rest.get(size) {
            None => Ok(None),
            Some(&END) => Ok(Some(Self { kind, channel: u16::from_be_bytes([high, low]), payload: &rest[..size] })),
            Some(_) => Err(Code::FRAME_ERROR.because("a frame lacks its end marker")),
        }
    }

    pub(crate) fn size(self) -> usize {
        self.payload.len() + OVERHEAD
    }

    /// Zeros for other frames than methods.
    pub(crate) fn method_id(self) -> MethodId {
        let id =
            self.payload.first_chunk().filter(|_| self.kind == Kind::Method).map_or(0, |id| u32::from_be_bytes(*id));
        ((id >> 16) as u16, id as u16)
    }

    pub(crate) fn arguments(self) -> Reader<'a> {
        Reader(self.payload.get(4..).unwrap_or_default())
    }

    /// The method, and its field table if it has one. Reading that first bounds the nesting that the codec sees.
    pub(crate) fn decode(self) -> Result<(AMQPClass, Table)> {
        if self.kind != Kind::Method {
            return Err(self.unexpected("a method"));
        }
        let table = self.table()?;
        match parse_class(self.payload) {
            Ok(([], method)) => Ok((method, table)),
            _ => Err(Code::FRAME_ERROR.because("the method is unknown, malformed or not UTF-8")),
        }
    }

    fn table(self) -> Result<Table> {
        // Before the table come fixed bytes, short strings, and bytes of flags.
        let (fixed, strings, flags) = match self.method_id() {
            (10, 10) => (2, 0, 0),                 // connection.start
            (10, 11) => (0, 0, 0),                 // connection.start-ok
            (50, 10) => (2, 1, 1),                 // queue.declare
            (40, 10) | (60, 20) => (2, 2, 1),      // exchange.declare, basic.consume
            (40, 30 | 40) | (50, 20) => (2, 3, 1), // exchange.bind, exchange.unbind, queue.bind
            (50, 50) => (2, 3, 0),                 // queue.unbind
            _ => return Ok(Table::new()),
        };
        let mut reader = self.arguments();
        reader.take(fixed)?;
        for _ in 0..strings {
            reader.short_text()?;
        }
        reader.take(flags)?;
        reader.table()
    }

    pub(crate) fn unexpected(self, expected: &str) -> Exception {
        let Self { kind, channel, .. } = self;
        Code::UNEXPECTED_FRAME.because(format!("expected {expected} on channel {channel}, got a {kind:?} frame"))
    }
}

/// The codec panics on longer text, and refuses to encode NUL.
pub(crate) fn short(text: &str) -> ShortString {
    ShortString::truncated(text.replace('\0', "\u{fffd}"))
}

pub(crate) fn put(out: &mut Vec<u8>, kind: Kind, channel: u16, write: impl FnOnce(&mut Vec<u8>)) {
    out.push(kind as u8);
    out.put_u16(channel);
    put_sized(out, write);
    out.push(END);
}

/// The method's text must come from [`short`].
pub(crate) fn put_method(out: &mut Vec<u8>, channel: u16, method: &AMQPClass) {
    put(out, Kind::Method, channel, |out| {
        *out = gen_class(method)(std::mem::take(out).into()).expect("the method's strings are valid").write;
    });
}

/// Closes a channel, or on channel 0 the connection.
pub(crate) fn put_close(out: &mut Vec<u8>, channel: u16, exception: &Exception) {
    let reply_code = exception.code.0;
    let reply_text = short(&exception.text);
    let (class_id, method_id) = exception.method.unwrap_or_default();
    let close = match channel {
        0 => method!(Connection, connection::Close { reply_code, reply_text, class_id, method_id }),
        _ => method!(Channel, channel::Close { reply_code, reply_text, class_id, method_id }),
    };
    put_method(out, channel, &close);
}

pub(crate) fn put_deliver(out: &mut Vec<u8>, channel: u16, consumer_tag: &str, delivery: &Delivery) {
    put(out, Kind::Method, channel, |out| {
        out.put_u16(BASIC_DELIVER.0);
        out.put_u16(BASIC_DELIVER.1);
        put_short(out, consumer_tag);
        out.put_u64(delivery.tag);
        out.push(delivery.is_redelivered.into());
        put_short(out, &delivery.message.exchange);
        put_short(out, delivery.message.routing_key());
    });
}

pub(crate) fn put_content(out: &mut Vec<u8>, channel: u16, message: &Message, frame_max: usize) {
    put(out, Kind::Header, channel, |out| {
        out.put_u16(BASIC);
        out.put_u16(0);
        out.put_u64(message.body.len() as u64);
        properties::encode(out, message);
    });
    for chunk in message.body.chunks(frame_max - OVERHEAD) {
        put(out, Kind::Body, channel, |out| out.put_slice(chunk));
    }
}
