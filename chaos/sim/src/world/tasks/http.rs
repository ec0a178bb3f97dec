//! The I/O of an HTTP request or WebSocket that publishes or consumes.

use super::{Accepted, Driver, Turn};
use crate::http_frame::{Body, HttpFrame};
use crate::tcp::SharedStream;
use api::client::ConnInfo;
use api::io::ConnId;
use base::Mono;
use bytes::BytesMut;
use http_protocol::{JsonResponse, Request, SessionEnd, Verb};
use node::tasks::http::{CLOSE_TIMEOUT, HttpCall, HttpTask, SessionEvent};
use std::task::Poll;

struct Io {
    stream: SharedStream,
    input: BytesMut,
}

impl Io {
    /// `None` at the end of the stream.
    fn read(&mut self) -> Poll<Option<HttpFrame>> {
        let pipe = &mut self.stream.borrow_mut().to_server;
        loop {
            if let Some(frame) = HttpFrame::decode(&mut self.input) {
                return Poll::Ready(Some(frame));
            }
            match pipe.read(usize::MAX) {
                None => return Poll::Ready(None),
                Some(bytes) if bytes.is_empty() => return Poll::Pending,
                Some(bytes) => self.input.extend_from_slice(&bytes),
            }
        }
    }

    fn can_write(&self) -> bool {
        let mut stream = self.stream.borrow_mut();
        stream.is_blocked = stream.room() == 0;
        !stream.is_blocked
    }

    fn write(&self, frame: &HttpFrame) {
        self.stream.borrow_mut().to_client.write(&frame.encode());
    }
}

fn last_frame(end: SessionEnd) -> HttpFrame {
    match end {
        SessionEnd::Response(JsonResponse { status, headers, body }) => {
            let location = headers.into_iter().find_map(|(name, url)| (name == "Location").then_some(url));
            HttpFrame::Response { status, location, body }
        }
        SessionEnd::Close { code, reason } => HttpFrame::Close { code, reason },
    }
}

/// Waits for the request.
struct RequestDriver {
    io: Io,
    conn: ConnId,
    info: ConnInfo,
}

pub(super) fn accept(Accepted { stream, conn, info, .. }: Accepted) -> Box<dyn Driver> {
    Box::new(RequestDriver { io: Io { stream, input: BytesMut::new() }, conn, info })
}

impl Driver for RequestDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        let Poll::Ready(frame) = self.io.read() else { return Some(self) };
        let HttpFrame::Request { target, body } = frame? else { unreachable!("a client starts with a request") };
        let (path, query) = target.split_once('?').unwrap_or((&target, ""));
        let request = Request {
            client: self.conn.0.to_string(),
            verb: if body.is_some() { Verb::Post } else { Verb::Get },
            path: path.to_owned(),
            query: query.to_owned(),
            tls: false,
            has_certificate: false,
            is_upgrade: path.starts_with("/ws/"),
            origin: None,
            host: None,
            fetch_site: None,
            authorization: None,
            original_principal: None,
            content_type: body.as_ref().map(|body| body.content_type.clone()),
            event_headers: Vec::new(),
        };
        match http_protocol::route(&request).expect("admin requests do not use sockets") {
            Ok(params) => {
                let task = HttpTask::open(turn.now, self.conn, self.info, &request, params);
                Box::new(SessionDriver { io: self.io, task, body, has_begun: false }).run(turn)
            }
            Err(response) => {
                self.io.write(&last_frame(SessionEnd::Response(response)));
                None
            }
        }
    }

    fn next_deadline(&self) -> Option<Mono> {
        None
    }
}

struct SessionDriver {
    io: Io,
    task: HttpTask,
    body: Option<Body>,
    has_begun: bool,
}

impl SessionDriver {
    /// Returns whether there was an input for the task.
    fn feed(&mut self, turn: &Turn<'_>) -> bool {
        let task = &mut self.task;
        let now = turn.now;
        if let Some(item) = turn.next_item(task.inbox()) {
            task.handle_item(now, item);
        } else if self.has_begun && task.is_connected() && self.io.stream.borrow().to_server.has_ended() {
            task.handle_disconnect(now);
        } else if task.wants_to_write() && self.io.can_write() {
            if let Some(text) = task.next_text(now) {
                self.io.write(&HttpFrame::Text(text));
            }
        } else if self.has_begun
            && task.may_read()
            && let Poll::Ready(frame) = self.io.read()
        {
            match frame {
                Some(HttpFrame::Text(text)) => task.handle_message(now, text.as_bytes()),
                _ => task.handle_end_of_input(now),
            }
        } else {
            return false;
        }
        true
    }
}

impl Driver for SessionDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        self.task.on_deadline(turn.now);
        let end = loop {
            turn.call(self.task.take_calls().filter_map(|call| match call {
                HttpCall::Shard(call) => Some(call),
                HttpCall::ConnectLegacy { url, .. } => unreachable!("the node at {url} has remote sessions"),
                HttpCall::Legacy { .. } => None, // For a session that has ended.
            }));
            match self.task.take_event() {
                Some(SessionEvent::Begin) => {
                    self.has_begun = true;
                    self.io.write(&HttpFrame::Begin);
                }
                Some(SessionEvent::ReadBody) => {
                    self.task.handle_body(turn.now, self.body.take().expect("only a POST has a body").text.into());
                }
                Some(SessionEvent::End(end)) => break Some(end),
                None if self.task.is_drained() => break None,
                None if self.feed(turn) => (),
                None => return Some(self),
            }
        };
        turn.call([self.task.close()]);
        let last = last_frame(end?);
        let until = turn.now.mono + CLOSE_TIMEOUT;
        Box::new(ClosingDriver { io: self.io, task: self.task, last, until }).run(turn)
    }

    fn next_deadline(&self) -> Option<Mono> {
        self.task.next_deadline()
    }
}

/// Holds the last frame until the nodes have released the client.
struct ClosingDriver {
    io: Io,
    task: HttpTask,
    last: HttpFrame,
    until: Mono,
}

impl Driver for ClosingDriver {
    fn run(mut self: Box<Self>, turn: &mut Turn<'_>) -> Option<Box<dyn Driver>> {
        while let Some(item) = turn.next_item(self.task.inbox()) {
            self.task.handle_item(turn.now, item);
        }
        if !self.task.is_released() && turn.now.mono < self.until {
            return Some(self);
        }
        self.io.write(&self.last);
        None
    }

    fn next_deadline(&self) -> Option<Mono> {
        Some(self.until)
    }
}
