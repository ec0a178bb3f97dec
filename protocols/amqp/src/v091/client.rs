//! The client's side of the codec, as far as `meridian migrate` needs it to read another broker's queues on one channel.

use crate::queues::{Message, Value, encode_stored, field};
use crate::v091::exception::Result;
use crate::v091::frame::{self, BASIC, BASIC_DELIVER, Frame, Kind, PROTOCOL_HEADER, method, short};
use crate::v091::limits::FRAME_BYTES_MAX;
use crate::v091::properties;
use amq_protocol::protocol::{AMQPClass, basic, channel, connection, queue};
use amq_protocol::types::{AMQPValue, FieldTable};
use bytes::{Buf, BytesMut};

const STREAM_OFFSET: &str = "x-stream-offset";
const DELIVERY_COUNT: &str = "x-delivery-count";
const BASIC_GET_OK: (u16, u16) = (BASIC, 71);
/// A content header cannot be split, so RabbitMQ sends one that exceeds `frame_max`.
const HEADER_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, Copy)]
pub enum StreamStart {
    LastChunk,
    Offset(i64),
}

/// All but `Tune` and `Ack` have one response.
#[derive(Clone, Copy)]
pub enum Command<'a> {
    Start,
    Login {
        user: &'a str,
        password: &'a str,
    },
    Tune {
        frame_max: u32,
    },
    Open {
        virtual_host: &'a str,
    },
    OpenChannel,
    Count {
        queue: &'a str,
    },
    Prefetch(u16),
    Consume {
        queue: &'a str,
        tag: &'a str,
        start: Option<StreamStart>,
    },
    Cancel {
        tag: &'a str,
    },
    Get {
        queue: &'a str,
    },
    /// Covers all deliveries up to this tag.
    Ack(u64),
    Close,
}

impl Command<'_> {
    pub fn encode(self, out: &mut Vec<u8>) {
        let method = match self {
            Self::Start => return out.extend(PROTOCOL_HEADER),
            Self::Login { user, password } => login(user, password),
            Self::Tune { frame_max } => {
                method!(Connection, connection::TuneOk { channel_max: 1, frame_max, heartbeat: 0 })
            }
            Self::Open { virtual_host } => method!(Connection, connection::Open { virtual_host: short(virtual_host) }),
            Self::OpenChannel => method!(Channel, channel::Open {}),
            Self::Count { queue } => {
                method!(Queue, queue::Declare { queue: short(queue), passive: true, ..Default::default() })
            }
            Self::Prefetch(prefetch_count) => method!(Basic, basic::Qos { prefetch_count, global: false }),
            Self::Consume { queue, tag, start } => {
                let queue = short(queue);
                let consumer_tag = short(tag);
                let mut arguments = FieldTable::default();
                if let Some(start) = start {
                    let value = match start {
                        StreamStart::LastChunk => AMQPValue::LongString("last".into()),
                        StreamStart::Offset(offset) => AMQPValue::LongLongInt(offset),
                    };
                    arguments.insert(short(STREAM_OFFSET), value);
                }
                method!(Basic, basic::Consume { queue, consumer_tag, arguments, ..Default::default() })
            }
            Self::Cancel { tag } => method!(Basic, basic::Cancel { consumer_tag: short(tag), nowait: false }),
            Self::Get { queue } => method!(Basic, basic::Get { queue: short(queue), no_ack: false }),
            Self::Ack(delivery_tag) => method!(Basic, basic::Ack { delivery_tag, multiple: true }),
            Self::Close => method!(Connection, connection::Close { reply_code: 200, ..Default::default() }),
        };
        frame::put_method(out, u16::from(!matches!(method, AMQPClass::Connection(_))), &method);
    }
}

fn login(user: &str, password: &str) -> AMQPClass {
    let mut client_properties = FieldTable::default();
    let mut capabilities = FieldTable::default();
    capabilities.insert(short("authentication_failure_close"), AMQPValue::Boolean(true));
    client_properties.insert(short("capabilities"), AMQPValue::FieldTable(capabilities));
    client_properties.insert(short("connection_name"), AMQPValue::LongString("meridian-migrate".into()));
    let mechanism = short("PLAIN");
    let locale = short("en_US");
    let response = format!("\0{user}\0{password}").as_str().into();
    method!(Connection, connection::StartOk { client_properties, mechanism, response, locale })
}

pub enum Event {
    Tune {
        frame_max: u32,
    },
    Count {
        messages: u32,
        consumers: u32,
    },
    Delivery(Box<Delivery>),
    /// The broker has closed the channel or the connection.
    Closed {
        code: u16,
        text: String,
    },
    /// Any other response.
    Done,
}

pub struct Delivery {
    pub tag: u64,
    pub stream_offset: Option<i64>,
    /// As a queue's topic stores it, or why that is impossible.
    pub message: std::result::Result<service::Message, String>,
}

struct Partial {
    tag: u64,
    message: Result<Message>,
    size: Option<u64>,
    body: Vec<u8>,
}

#[derive(Default)]
pub struct Decoder {
    pub input: BytesMut,
    partial: Option<Box<Partial>>,
}

impl Decoder {
    /// `None` if it needs more input.
    pub fn event(&mut self) -> std::result::Result<Option<Event>, String> {
        while let Some(frame) = Frame::parse(&self.input, HEADER_BYTES_MAX).map_err(|error| error.text)? {
            let size = frame.size();
            let event = on_frame(&mut self.partial, frame).map_err(|error| error.text)?;
            self.input.advance(size);
            if event.is_some() {
                return Ok(event);
            }
        }
        Ok(None)
    }
}

fn on_frame(partial: &mut Option<Box<Partial>>, frame: Frame<'_>) -> Result<Option<Event>> {
    let mut reader = frame.arguments();
    match (frame.kind, partial.as_deref_mut()) {
        (Kind::Heartbeat, _) => (),
        (Kind::Method, _) if !matches!(frame.method_id(), BASIC_DELIVER | BASIC_GET_OK) => {
            return Ok(Some(response(frame.decode()?.0)));
        }
        (Kind::Method, None) => {
            if frame.method_id() == BASIC_DELIVER {
                reader.short_bytes()?;
            }
            let tag = u64::from_be_bytes(reader.array()?);
            let _is_redelivered = reader.byte()?;
            let message = reader.short_text().and_then(|exchange| {
                Ok(Message {
                    exchange,
                    key: Some(reader.short_text()?).filter(|key| !key.is_empty()),
                    ..Message::default()
                })
            });
            *partial = Some(Box::new(Partial { tag, message, size: None, body: Vec::new() }));
        }
        (Kind::Header, Some(own)) if own.size.is_none() => {
            own.size = Some(u64::from_be_bytes(reader.array()?));
            if let Ok(message) = &mut own.message
                && let Err(error) = properties::decode(reader, message)
            {
                own.message = Err(error);
            }
        }
        (Kind::Body, Some(own)) if own.size >= Some((own.body.len() + frame.payload.len()) as u64) => {
            own.body.extend_from_slice(frame.payload);
        }
        _ => return Err(frame.unexpected("the next part of a delivery")),
    }
    Ok(partial.take_if(|own| own.size == Some(own.body.len() as u64)).map(|own| own.finish()))
}

fn response(method: AMQPClass) -> Event {
    match method {
        AMQPClass::Connection(connection::AMQPMethod::Tune(tune)) => {
            Event::Tune { frame_max: if tune.frame_max == 0 { FRAME_BYTES_MAX as u32 } else { tune.frame_max } }
        }
        AMQPClass::Queue(queue::AMQPMethod::DeclareOk(queue)) => {
            Event::Count { messages: queue.message_count, consumers: queue.consumer_count }
        }
        AMQPClass::Connection(connection::AMQPMethod::Close(connection::Close { reply_code, reply_text, .. }))
        | AMQPClass::Channel(channel::AMQPMethod::Close(channel::Close { reply_code, reply_text, .. })) => {
            Event::Closed { code: reply_code, text: reply_text.to_string() }
        }
        _ => Event::Done,
    }
}

impl Partial {
    fn finish(self) -> Event {
        let offset = self.message.as_ref().ok().and_then(|message| field(&message.headers, STREAM_OFFSET));
        let stream_offset = offset.and_then(Value::as_i64);
        let message = self.message.map_err(|error| error.text).map(|mut message| {
            // These describe the delivery, and the queue that delivers the message next sets its own.
            message.headers.retain(|(name, _)| name != STREAM_OFFSET && name != DELIVERY_COUNT);
            message.body = self.body.into();
            encode_stored(&message)
        });
        Event::Delivery(Box::new(Delivery { tag: self.tag, stream_offset, message }))
    }
}
