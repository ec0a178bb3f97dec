//! A client of AMQP 0-9-1 with one channel at a time. `commands` has the requests of an application.

mod commands;

pub(super) use commands::table;

use super::error::{Error, Result, expect, unexpected};
use super::transport::Transport;
use crate::options::NAMESPACE;
use crate::queue::{SECOND, Time};
use amq_protocol::frame::{AMQPContentHeader, AMQPFrame, frame_len, gen_frame, parse_frame};
use amq_protocol::protocol::basic::AMQPProperties;
use amq_protocol::protocol::{AMQPClass, basic, channel, connection};
use amq_protocol::types::AMQPValue;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const FRAME_BYTES_MAX: usize = 4096;
const FRAME_OVERHEAD: usize = 8;
const HEARTBEAT: &[u8] = &[8, 0, 0, 0, 0, 0, 0, 0xCE];
const CONNECTION_FORCED: u16 = 320;
const INTERNAL_ERROR: u16 = 541;
pub(super) const ACCESS_REFUSED: u16 = 403;
pub(super) const NOT_FOUND: u16 = 404;
pub(super) const RESOURCE_LOCKED: u16 = 405;
pub(super) const PRECONDITION_FAILED: u16 = 406;

/// A method whose omitted fields have their defaults.
macro_rules! method {
    ($class:ident, $module:ident :: $name:ident $(, $field:ident = $value:expr)*) => {{
        use amq_protocol::protocol::{AMQPClass, $module};
        #[allow(clippy::needless_update, clippy::useless_conversion)]
        let fields = $module::$name { $($field: $value.into(),)* ..Default::default() };
        AMQPClass::$class($module::AMQPMethod::$name(fields))
    }};
}
pub(super) use method;

/// A delivered or returned message.
#[derive(Debug, Default)]
pub(super) struct Received {
    pub(super) consumer: String,
    pub(super) tag: u64,
    pub(super) is_redelivered: bool,
    pub(super) properties: AMQPProperties,
    pub(super) body: String,
}

impl Received {
    pub(super) fn header(&self, name: &str) -> Option<&AMQPValue> {
        self.properties.headers().as_ref()?.inner().get(name)
    }
}

pub(super) struct Client {
    transport: Transport,
    channel: u16,
    responses: VecDeque<AMQPClass>,
    pub(super) deliveries: VecDeque<Received>,
    pub(super) returns: Vec<Received>,
    /// The tags of the consumers that the server has cancelled.
    pub(super) cancelled: Vec<String>,
    published: u64,
    unconfirmed: BTreeSet<u64>,
    /// By publish sequence number; false for `basic.nack`.
    pub(super) confirms: BTreeMap<u64, bool>,
    /// Why the server has closed the channel.
    closed: Option<channel::Close>,
}

impl Client {
    pub(super) async fn open(mut transport: Transport, heartbeat_seconds: u16) -> Result<Self> {
        transport.send(b"AMQP\0\0\x09\x01".to_vec());
        let mut client = Self {
            transport,
            channel: 0,
            responses: VecDeque::new(),
            deliveries: VecDeque::new(),
            returns: Vec::new(),
            cancelled: Vec::new(),
            published: 0,
            unconfirmed: BTreeSet::new(),
            confirms: BTreeMap::new(),
            closed: None,
        };
        client.response().await?;
        let properties = table(&json!({ "product": "sim", "capabilities": { "consumer_cancel_notify": true } }));
        let login = method!(
            Connection,
            connection::StartOk,
            client_properties = properties,
            mechanism = "PLAIN",
            response = "\0guest\0guest"
        );
        client.call(login).await?;
        client.send(method!(
            Connection,
            connection::TuneOk,
            frame_max = FRAME_BYTES_MAX as u32,
            heartbeat = heartbeat_seconds
        ));
        let virtual_host = format!("{}/{}", NAMESPACE.0, NAMESPACE.1);
        client.call(method!(Connection, connection::Open, virtual_host = virtual_host)).await?;
        client.transport.set_heartbeat(Time::from(heartbeat_seconds) * SECOND, HEARTBEAT);
        client.open_channel().await?;
        Ok(client)
    }

    async fn open_channel(&mut self) -> Result {
        self.channel += 1;
        self.published = 0;
        self.unconfirmed.clear();
        self.deliveries.clear();
        self.call(method!(Channel, channel::Open)).await
    }

    /// Closes the channel, and opens another.
    pub(super) async fn replace_channel(&mut self) -> Result {
        self.call(method!(Channel, channel::Close, reply_code = 200u16)).await?;
        self.open_channel().await
    }

    pub(super) async fn close(mut self) -> Result {
        self.channel = 0;
        self.call(method!(Connection, connection::Close, reply_code = 200u16)).await
    }

    fn send_frames(&mut self, frames: &[AMQPFrame]) {
        let append = |bytes: Vec<u8>, frame| gen_frame(frame)(bytes.into()).expect("a valid frame").write;
        self.transport.send(frames.iter().fold(Vec::new(), append));
    }

    pub(super) fn send(&mut self, method: AMQPClass) {
        self.transport.trace(format_args!("> {method:?}"));
        self.send_frames(&[AMQPFrame::Method(self.channel, method)]);
    }

    /// Sends a mandatory message, and returns its sequence number.
    pub(super) fn publish(&mut self, exchange: &str, key: &str, properties: AMQPProperties, body: &str) -> u64 {
        self.transport.trace(format_args!("> publish '{body:.8}' to '{exchange}' with key '{key}'"));
        let publish = method!(Basic, basic::Publish, exchange = exchange, routing_key = key, mandatory = true);
        let header = AMQPContentHeader { class_id: basic::CLASS_ID, body_size: body.len() as u64, properties };
        let mut frames = vec![AMQPFrame::Method(self.channel, publish), AMQPFrame::Header(self.channel, header)];
        let parts = body.as_bytes().chunks(FRAME_BYTES_MAX - FRAME_OVERHEAD);
        frames.extend(parts.map(|part| AMQPFrame::Body(self.channel, part.to_vec())));
        self.send_frames(&frames);
        self.published += 1;
        self.unconfirmed.insert(self.published);
        self.published
    }

    pub(super) async fn call(&mut self, method: AMQPClass) -> Result {
        self.request(method).await.map(drop)
    }

    pub(super) async fn request(&mut self, method: AMQPClass) -> Result<AMQPClass> {
        self.send(method);
        self.response().await
    }

    async fn response(&mut self) -> Result<AMQPClass> {
        self.wait(|client| client.responses.pop_front()).await
    }

    /// The next response: `Ok`, or the code with which the server has closed the channel.
    pub(super) fn take_status(&mut self) -> Option<std::result::Result<(), u16>> {
        self.responses.pop_front().map(|_| Ok(())).or_else(|| Some(Err(self.closed.take()?.reply_code)))
    }

    /// Sends a request, and returns the error code if the server refuses it.
    pub(super) async fn refusal(&mut self, method: AMQPClass) -> Result<Option<u16>> {
        self.send(method);
        self.channel_error().await
    }

    /// Waits for a response, or else for the server to close the channel, which is then replaced.
    pub(super) async fn channel_error(&mut self) -> Result<Option<u16>> {
        let Err(code) = self.wait(Self::take_status).await? else { return Ok(None) };
        self.send(method!(Channel, channel::CloseOk));
        self.open_channel().await?;
        Ok(Some(code))
    }

    /// Reads until `ready` returns a value, or the client's time-out ends.
    pub(super) async fn wait<T>(&mut self, ready: impl FnMut(&mut Self) -> Option<T>) -> Result<T> {
        self.wait_until(self.transport.deadline(), ready).await?.ok_or_else(|| self.transport.unavailable("timed out"))
    }

    /// Keeps reading and sending heartbeats for this time.
    pub(super) async fn idle(&mut self, time: Time) -> Result {
        self.wait_until(self.transport.app.now() + time, |_| None::<()>).await.map(drop)
    }

    pub(super) async fn wait_until<T>(
        &mut self,
        deadline: Time,
        mut ready: impl FnMut(&mut Self) -> Option<T>,
    ) -> Result<Option<T>> {
        loop {
            if let Some(value) = ready(self) {
                return Ok(Some(value));
            }
            if let Some(close) = &self.closed {
                return Err(self.error(close.reply_code, close.reply_text.as_str()));
            }
            match self.frame(deadline).await? {
                None => return Ok(None),
                Some(AMQPFrame::Method(_, method)) => Box::pin(self.handle_method(method)).await?,
                Some(other) => return Err(unexpected(other)),
            }
        }
    }

    fn error(&self, code: u16, text: &str) -> Error {
        let is_unfinished_purge = code == PRECONDITION_FAILED && text.contains("the purge of queue");
        if matches!(code, CONNECTION_FORCED | INTERNAL_ERROR) || is_unfinished_purge {
            self.transport.unavailable(text)
        } else {
            Error::Wrong(format!("unexpected error {code}: {text}"))
        }
    }

    /// The next frame that is not a heartbeat.
    async fn frame(&mut self, deadline: Time) -> Result<Option<AMQPFrame>> {
        loop {
            let input = &mut self.transport.input;
            let size = frame_len(&input[..]).map_or(usize::MAX, |size| size as usize);
            if size <= input.len() {
                expect(size <= FRAME_BYTES_MAX, true)?;
                let (_, frame) = parse_frame(&input.split_to(size)[..]).map_err(unexpected)?;
                if frame != AMQPFrame::Heartbeat {
                    return Ok(Some(frame));
                }
            } else if !self.transport.receive(deadline).await? {
                return Ok(None);
            }
        }
    }

    async fn handle_method(&mut self, method: AMQPClass) -> Result {
        use basic::AMQPMethod::{Ack, Cancel, Deliver, GetOk, Nack, Return};
        self.transport.trace(format_args!("< {method:?}"));
        match method {
            AMQPClass::Basic(Deliver(deliver)) => {
                let content = self.content().await?;
                let consumer = deliver.consumer_tag.into();
                self.deliveries.push_back(Received {
                    consumer,
                    tag: deliver.delivery_tag,
                    is_redelivered: deliver.redelivered,
                    ..content
                });
            }
            AMQPClass::Basic(GetOk(ref got)) => {
                let content = self.content().await?;
                self.deliveries.push_back(Received {
                    tag: got.delivery_tag,
                    is_redelivered: got.redelivered,
                    ..content
                });
                self.responses.push_back(method);
            }
            AMQPClass::Basic(Return(_)) => {
                let content = self.content().await?;
                self.returns.push(content);
            }
            AMQPClass::Basic(Ack(ack)) => self.handle_confirm(ack.delivery_tag, ack.multiple, true)?,
            AMQPClass::Basic(Nack(nack)) => self.handle_confirm(nack.delivery_tag, nack.multiple, false)?,
            AMQPClass::Basic(Cancel(cancel)) => self.cancelled.push(cancel.consumer_tag.into()),
            AMQPClass::Channel(channel::AMQPMethod::Close(close)) => self.closed = Some(close),
            AMQPClass::Connection(connection::AMQPMethod::Close(close)) => {
                self.channel = 0;
                self.send(method!(Connection, connection::CloseOk));
                return Err(self.error(close.reply_code, close.reply_text.as_str()));
            }
            response => self.responses.push_back(response),
        }
        Ok(())
    }

    fn handle_confirm(&mut self, last: u64, is_multiple: bool, is_stored: bool) -> Result {
        expect(self.unconfirmed.get(&last), Some(&last))?;
        let first = if is_multiple { 0 } else { last };
        self.confirms.extend(self.unconfirmed.extract_if(first..=last, |_| true).map(|tag| (tag, is_stored)));
        Ok(())
    }

    async fn content(&mut self) -> Result<Received> {
        let mut received = Received::default();
        let mut size = None;
        while size != Some(received.body.len() as u64) {
            match (self.frame(self.transport.deadline()).await?, size) {
                (Some(AMQPFrame::Header(_, header)), None) => {
                    received.properties = header.properties;
                    size = Some(header.body_size);
                }
                (Some(AMQPFrame::Body(_, part)), Some(_)) => received.body.push_str(&String::from_utf8_lossy(&part)),
                (Some(other), _) => return Err(unexpected(other)),
                (None, _) => return Err(self.transport.unavailable("timed out within a message")),
            }
        }
        self.transport.trace(format_args!("< body '{:.8}'", received.body));
        Ok(received)
    }
}
