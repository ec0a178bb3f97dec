//! An HTTP and WebSocket client that connects to any node and follows redirects.

use crate::apps::connection::Failure;
use crate::apps::runtime::App;
use crate::apps::socket::{Protocol, Socket};
use crate::history::apps::http::{Delivery, Place, Read, Source};
use crate::http_frame::{Body, HttpFrame};
use crate::queue::{SECOND, Time};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::BytesMut;
use prost::Message;
use serde_json::Value;
use wire::pulsar::MessageIdData;

pub(super) const TOPIC: &str = "persistent/sim/both/http-events";
pub(super) const DEAD_LETTERS: &str = "persistent/sim/both/http-dead-letters";
/// Shorter than the server's, so that a retry can overlap its original.
pub(super) const TIMEOUT: Time = 6 * SECOND;
const REDIRECTS_MAX: usize = 3;

/// The payload of a message starts with its number. Some are larger than a socket's window.
pub(super) fn payload_of(message: usize) -> String {
    format!("{message} {}", "x".repeat(if message % 23 == 7 { 5000 } else { message % 40 }))
}

/// Parses `LEDGER:ENTRY:PARTITION` or Pulsar's Base64 form; `None` for the id of a duplicate.
pub(super) fn place_of(region: usize, id: &Value) -> Option<Place> {
    let text = id.as_str()?;
    let place = if let Ok(bytes) = BASE64_STANDARD.decode(text) {
        let id = MessageIdData::decode(&bytes[..]).ok()?;
        Place {
            region,
            ledger: id.ledger_id.cast_signed(),
            entry: id.entry_id.cast_signed(),
            partition: id.partition().into(),
        }
    } else {
        let mut parts = text.split(':').map(|part| part.parse().ok());
        Place { region, ledger: parts.next()??, entry: parts.next()??, partition: parts.next()?? }
    };
    (place.entry >= 0).then_some(place)
}

#[derive(Clone)]
pub(super) struct Client {
    pub(super) app: App,
    /// Used if the namespace has no primary region.
    pub(super) region: usize,
    pub(super) nodes: u64,
}

impl Client {
    /// Returns the connection and the body of a successful response. `on_send` gets the region of each attempt.
    pub(super) async fn request(
        &self,
        target: &str,
        body: Option<Body>,
        mut on_send: impl FnMut(usize),
    ) -> Result<(Connection, Value), Failure> {
        let app = &self.app;
        let request_step = self.app.step();
        let mut socket =
            Socket::connect(app, app.region_or(self.region), app.range(1, self.nodes), Protocol::Http).await?;
        for _ in 0..=REDIRECTS_MAX {
            on_send(socket.region());
            let is_websocket = target.starts_with("/ws/");
            let mut connection =
                Connection { app: app.clone(), socket, input: BytesMut::new(), is_websocket, request_step, read: None };
            connection.send_frame(&HttpFrame::Request { target: target.to_owned(), body: body.clone() });
            match connection.next_frame(app.now() + TIMEOUT).await? {
                Some(HttpFrame::Begin) => return Ok((connection, Value::Null)),
                Some(HttpFrame::Response { status: 200 | 204, body, .. }) => {
                    return Ok((connection, serde_json::from_str(&body).unwrap_or_default()));
                }
                Some(HttpFrame::Response { status: 307, location: Some(url), .. }) => {
                    let host = url.split(['/', ':']).nth(3).unwrap_or_default();
                    socket = Socket::connect_to(app, host, Protocol::Http as u16).await?;
                }
                // 409: another client, or this one's previous connection, has exclusive access.
                frame @ (None | Some(HttpFrame::Response { status: 409 | 429 | 500 | 503, .. })) => {
                    return Err(format!("{target}: {frame:?}"));
                }
                Some(frame) => return Err(connection.invalid(format!("{target} got {frame:?}"))),
            }
        }
        Err(format!("{target}: too many redirects"))
    }

    /// Opens a WebSocket or a streamed response.
    pub(super) async fn open(&self, target: &str) -> Result<Connection, Failure> {
        self.request(target, None, |_| ()).await.map(|(connection, _)| connection)
    }
}

pub(super) enum Next<T> {
    Item(T),
    TimedOut,
    /// The server has ended the stream normally.
    End,
}

pub(super) struct Received {
    pub(super) delivery: Delivery,
    /// The id for acknowledgements.
    pub(super) id: Value,
}

pub(super) struct Connection {
    app: App,
    socket: Socket,
    input: BytesMut,
    is_websocket: bool,
    request_step: u64,
    /// Its index in the history's reads.
    read: Option<usize>,
}

impl Connection {
    pub(super) fn region(&self) -> usize {
        self.socket.region()
    }

    /// Records the messages of this connection in the history.
    pub(super) fn record_as(&mut self, source: Source) {
        let reads = &mut self.app.history().http.reads;
        self.read = Some(reads.len());
        reads.push(Read {
            source,
            request_step: self.request_step,
            accept_step: self.app.step(),
            deliveries: Vec::new(),
        });
    }

    pub(super) fn send(&self, message: &Value) {
        self.send_frame(&HttpFrame::Text(message.to_string()));
    }

    pub(super) async fn next_json(&mut self, deadline: Time) -> Result<Next<Value>, Failure> {
        match self.next_frame(deadline).await? {
            None => Ok(Next::TimedOut),
            Some(HttpFrame::Text(text)) => {
                serde_json::from_str(&text).map(Next::Item).map_err(|error| self.invalid(format!("{text}: {error}")))
            }
            Some(HttpFrame::Close { code: 1000, .. }) => Ok(Next::End),
            Some(HttpFrame::Close { code: 1011 | 1013, reason }) => Err(reason),
            Some(frame) => Err(self.invalid(format!("a valid client got {frame:?}"))),
        }
    }

    pub(super) async fn next_message(&mut self, deadline: Time) -> Result<Next<Received>, Failure> {
        let mut line = match self.next_json(deadline).await? {
            Next::Item(line) => line,
            Next::TimedOut => return Ok(Next::TimedOut),
            Next::End => return Ok(Next::End),
        };
        let delivery = self.identify(&line).ok_or_else(|| self.invalid(format!("no producer sent {line}")))?;
        if let Some(read) = self.read {
            self.app.history().http.reads[read].deliveries.push(delivery);
        }
        Ok(Next::Item(Received { delivery, id: line["messageId"].take() }))
    }

    /// Records a response that is wrong whatever else has happened.
    pub(super) fn invalid(&self, text: String) -> Failure {
        self.app.history().invalid.push(format!("HTTP socket {}: {text}", self.socket.id()));
        text
    }

    fn identify(&self, line: &Value) -> Option<Delivery> {
        let mut payload = line["payload"].as_str()?.to_owned();
        if self.is_websocket {
            payload = String::from_utf8(BASE64_STANDARD.decode(payload).ok()?).ok()?;
        }
        let message: usize = payload.split_once(' ')?.0.parse().ok()?;
        let is_intact =
            payload == payload_of(message) && line["key"] == self.app.history().http.messages.get(message)?.key;
        is_intact.then_some(Delivery { message, place: place_of(self.region(), &line["messageId"])? })
    }

    fn send_frame(&self, frame: &HttpFrame) {
        self.app.trace(format_args!("socket {} > {frame:?}", self.socket.id()));
        self.socket.send(frame.encode());
    }

    async fn next_frame(&mut self, deadline: Time) -> Result<Option<HttpFrame>, Failure> {
        loop {
            if let Some(frame) = HttpFrame::decode(&mut self.input) {
                self.app.trace(format_args!("socket {} < {frame:?}", self.socket.id()));
                return Ok(Some(frame));
            }
            if !self.socket.receive(&mut self.input, deadline).await? {
                return Ok(None);
            }
        }
    }
}
