//! A connection after its handshake: input, channels, heartbeats and closing.

use crate::queues::Notice;
use crate::v091::channel::Channel;
use crate::v091::context::Context;
use crate::v091::exception::{Code, Exception, Result};
use crate::v091::frame::{self, Frame, Kind, method};
use crate::v091::limits::{CLOSE_TIMEOUT, FRAME_BYTES_MAX, LINGER_TIMEOUT, STALL_TIMEOUT};
use crate::v091::memory::Budget;
use crate::v091::requests::invalid_method;
use amq_protocol::protocol::{AMQPClass, channel, connection};
use base::{Mono, earliest};
use bytes::{Buf, BytesMut};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

#[derive(PartialEq, Eq)]
enum State {
    Open,
    /// The client has sent `connection.close`, and the channels are finishing their work.
    Draining,
    /// The server has sent `connection.close` with this text, and discards input until the response.
    Failed(String),
    Closed,
}

pub(crate) struct Connection {
    state: State,
    input: BytesMut,
    is_paused: bool,
    /// The host is checking the secret of a `connection.update-secret`.
    is_renewing: bool,
    /// The socket is gone, but the publishes and acknowledgements in the input still count.
    is_detached: bool,
    channels: BTreeMap<u16, Box<Channel>>,
    /// Channels that the server has closed. Their frames are discarded until `channel.close-ok`.
    failed: BTreeSet<u16>,
    /// Channels whose command continues in the next turn.
    unfinished: BTreeSet<u16>,
    /// Channels that may have confirms to send.
    unflushed: BTreeSet<u16>,
    budget: Budget,
    last_input: Mono,
    deadline: Option<Mono>,
    /// See [`STALL_TIMEOUT`].
    stall_deadline: Option<Mono>,
}

impl Connection {
    pub(crate) fn open(budget: Budget, cx: &mut Context<'_>) -> Self {
        cx.send(0, &method!(Connection, connection::OpenOk {}));
        let now = cx.env.now().mono;
        Self {
            state: State::Open,
            input: BytesMut::new(),
            is_paused: false,
            is_renewing: false,
            is_detached: false,
            channels: BTreeMap::new(),
            failed: BTreeSet::new(),
            unfinished: BTreeSet::new(),
            unflushed: BTreeSet::new(),
            budget,
            last_input: now,
            stall_deadline: None,
            deadline: (!heartbeat(cx).is_zero()).then(|| now + heartbeat(cx) / 2),
        }
    }

    pub(crate) fn deadline(&self) -> Option<Mono> {
        earliest(self.deadline, self.stall_deadline)
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self.state, State::Open | State::Draining) && !self.is_detached
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    pub(crate) fn channels(&self) -> impl ExactSizeIterator<Item = &Channel> {
        self.channels.values().map(Box::as_ref)
    }

    pub(crate) fn on_data(&mut self, bytes: &[u8], cx: &mut Context<'_>) {
        self.last_input = cx.env.now().mono;
        self.input.extend_from_slice(bytes);
        self.run(cx);
    }

    /// Runs before the next deliveries, which would fill the socket ahead of a waiting `basic.get`.
    pub(crate) fn on_writable(&mut self, cx: &mut Context<'_>) {
        self.stall_deadline = None;
        self.run(cx);
    }

    pub(crate) fn on_renewed(&mut self, cx: &mut Context<'_>) {
        if std::mem::take(&mut self.is_renewing) && self.is_open() {
            cx.send(0, &method!(Connection, connection::UpdateSecretOk {}));
        }
        self.run(cx);
    }

    pub(crate) fn on_detached(&mut self, cx: &mut Context<'_>) {
        self.is_detached = true;
        self.deadline = Some(cx.env.now().mono + LINGER_TIMEOUT);
        self.run(cx);
    }

    /// Call [`Self::run`] afterwards, except for a delivery or `Resumed`.
    pub(crate) fn on_notice(&mut self, notice: Notice, cx: &mut Context<'_>) {
        if let Some(id) = notice.channel() {
            self.with_channel(id.label as u16, cx, |channel, cx| channel.on_notice(notice, cx));
        } else {
            // At once, so that the virtual host counts this work before it resumes another client.
            self.run(cx);
        }
    }

    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.env.now().mono;
        let interval = heartbeat(cx);
        if self.state == State::Draining || cx.env.has_unread_input(cx.peer.id) {
            self.last_input = now;
        }
        if !self.is_open() {
            self.close(None, cx);
        } else if self.stall_deadline.is_some_and(|at| at <= now) {
            self.close(Some("the client sends basic.get, but does not read its messages"), cx);
        } else if now.since(self.last_input) >= 2 * interval {
            self.close(Some(&format!("missed heartbeats from the client; the interval is {interval:?}")), cx);
        } else {
            cx.write(|out| frame::put(out, Kind::Heartbeat, 0, |_| ()));
            self.deadline = Some(now + interval / 2);
        }
    }

    /// Does all the work that need not wait.
    pub(crate) fn run(&mut self, cx: &mut Context<'_>) {
        for number in std::mem::take(&mut self.unfinished) {
            self.with_channel(number, cx, |_, _| Ok(()));
        }
        let is_waiting = self.read_input(cx);
        self.flush_confirms(cx);
        if self.state == State::Draining && self.channels.is_empty() {
            cx.send(0, &method!(Connection, connection::CloseOk {}));
            self.close(None, cx);
        } else if self.is_detached && !is_waiting && !self.channels().any(Channel::is_busy) {
            self.close(None, cx);
        } else if self.is_paused != (self.input.len() > FRAME_BYTES_MAX + frame::OVERHEAD) {
            self.is_paused = !self.is_paused;
            cx.env.set_paused(cx.peer.id, self.is_paused);
        }
        let next = Frame::parse(&self.input, cx.peer.hello.frame_max);
        let is_stalled = self.is_paused
            && !cx.env.is_throttled(cx.peer.id)
            && matches!(next, Ok(Some(frame)) if self.awaits_socket(frame, cx));
        self.stall_deadline =
            is_stalled.then(|| self.stall_deadline.unwrap_or_else(|| cx.env.now().mono + STALL_TIMEOUT));
    }

    /// Sends `connection.close`, and releases everything that the client holds.
    pub(crate) fn fail(&mut self, exception: Exception, cx: &mut Context<'_>) {
        if !matches!(self.state, State::Open | State::Draining) {
            return;
        }
        self.flush_confirms(cx);
        cx.write(|out| frame::put_close(out, 0, &exception));
        if self.state == State::Draining {
            cx.send(0, &method!(Connection, connection::CloseOk {}));
        }
        self.channels.clear();
        cx.host.detach(cx.peer.id, cx.env);
        self.state = State::Failed(exception.text);
        self.deadline = Some(cx.env.now().mono + CLOSE_TIMEOUT);
    }

    fn close(&mut self, error: Option<&str>, cx: &mut Context<'_>) {
        match std::mem::replace(&mut self.state, State::Closed) {
            State::Failed(text) => cx.env.close(cx.peer.id, Some(&text)),
            _ => cx.env.close(cx.peer.id, error),
        }
        cx.host.detach(cx.peer.id, cx.env);
        self.deadline = None;
        self.stall_deadline = None;
    }

    fn flush_confirms(&mut self, cx: &mut Context<'_>) {
        while let Some(number) = self.unflushed.pop_first() {
            if let Some(channel) = self.channels.get_mut(&number) {
                channel.confirms.flush(number, cx);
            }
        }
    }

    /// Returns whether a complete frame has to wait.
    fn read_input(&mut self, cx: &mut Context<'_>) -> bool {
        let mut input = std::mem::take(&mut self.input);
        let is_waiting = loop {
            match Frame::parse(&input, cx.peer.hello.frame_max) {
                Ok(None) => break false,
                Ok(Some(frame)) if self.must_wait(frame, cx) => break true,
                Ok(Some(frame)) => {
                    if let Err(exception) = self.on_frame(frame, cx) {
                        self.fail(exception.during(frame.method_id()), cx);
                    }
                    let size = frame.size();
                    input.advance(size);
                }
                Err(exception) => {
                    self.fail(exception, cx);
                    input.clear();
                }
            }
        };
        // An idle connection keeps no buffer.
        if !input.is_empty() {
            self.input = input;
        }
        is_waiting
    }

    fn must_wait(&self, frame: Frame<'_>, cx: &mut Context<'_>) -> bool {
        self.state == State::Open
            && (self.channels.get(&frame.channel).is_some_and(|channel| channel.is_busy())
                || self.awaits_socket(frame, cx)
                || (self.is_renewing && !self.is_detached && frame.method_id() == frame::CONNECTION_UPDATE_SECRET)
                || cx.host.must_wait(cx.peer.id))
    }

    fn awaits_socket(&self, frame: Frame<'_>, cx: &Context<'_>) -> bool {
        frame.method_id() == frame::BASIC_GET && self.is_open() && !cx.env.is_writable(cx.peer.id)
    }

    fn on_frame(&mut self, frame: Frame<'_>, cx: &mut Context<'_>) -> Result {
        match (&self.state, frame.channel, frame.method_id()) {
            (State::Open, 0, _) if frame.kind == Kind::Heartbeat => (),
            (State::Open, 0, frame::CONNECTION_CLOSE) => {
                self.state = State::Draining;
                for number in Vec::from_iter(self.channels.keys().copied()) {
                    self.with_channel(number, cx, |channel, cx| {
                        channel.start_closing(cx);
                        Ok(())
                    });
                }
            }
            (State::Open, 0, frame::CONNECTION_UPDATE_SECRET) => {
                let AMQPClass::Connection(connection::AMQPMethod::UpdateSecret(update)) = frame.decode()?.0 else {
                    return Err(invalid_method());
                };
                self.is_renewing = true;
                cx.env.renew_credentials(cx.peer.id, update.new_secret.as_bytes());
            }
            (State::Open, 0, _) => return frame.decode().and_then(|_| Err(invalid_method())),
            (State::Open, ..) => return self.on_channel_frame(frame, cx),
            (State::Failed(_), 0, frame::CONNECTION_CLOSE) => cx.send(0, &method!(Connection, connection::CloseOk {})),
            (State::Failed(_), 0, frame::CONNECTION_CLOSE_OK) => self.close(None, cx),
            _ => (),
        }
        Ok(())
    }

    fn on_channel_frame(&mut self, frame: Frame<'_>, cx: &mut Context<'_>) -> Result {
        let number = frame.channel;
        let limit = cx.peer.hello.channel_max;
        match frame.method_id() {
            frame::CHANNEL_CLOSE_OK => _ = self.failed.remove(&number),
            frame::BASIC_GET if self.is_detached => (),
            _ if self.channels.contains_key(&number) => {
                self.with_channel(number, cx, |channel, cx| channel.on_frame(frame, cx))
            }
            frame::CHANNEL_CLOSE => cx.send(number, &method!(Channel, channel::CloseOk {})),
            frame::CHANNEL_OPEN if number > limit => {
                return Err(Code::NOT_ALLOWED.because(format!("channel {number} exceeds channel_max ({limit})")));
            }
            frame::CHANNEL_OPEN => {
                self.failed.remove(&number);
                self.channels.insert(number, Box::new(Channel::open(number, &self.budget, cx)?));
            }
            _ if self.failed.contains(&number) => (),
            _ => return Err(Code::CHANNEL_ERROR.because(format!("expected 'channel.open' on channel {number}"))),
        }
        Ok(())
    }

    /// Applies an event to a channel and continues its command. Removes the channel if it has ended.
    fn with_channel(
        &mut self,
        number: u16,
        cx: &mut Context<'_>,
        apply: impl FnOnce(&mut Channel, &mut Context<'_>) -> Result,
    ) {
        let Some(channel) = self.channels.get_mut(&number) else { return };
        let result = apply(channel, cx).and_then(|()| channel.resume(cx));
        if channel.confirms.is_selected() {
            self.unflushed.insert(number);
        }
        let exception = match result.map_err(|exception| exception.during(channel.method)) {
            Ok(false) => {
                self.unfinished.insert(number);
                return;
            }
            Ok(true) if channel.is_busy() || !channel.is_closing => return,
            Err(exception) if !exception.code.is_soft() || self.state == State::Draining => {
                return self.fail(exception, cx);
            }
            result => result.err(),
        };
        channel.confirms.flush(number, cx);
        if let Some(exception) = exception {
            cx.write(|out| frame::put_close(out, number, &exception));
            self.failed.insert(number);
        }
        if channel.is_closing && channel.method == frame::CHANNEL_CLOSE {
            cx.send(number, &method!(Channel, channel::CloseOk {}));
        }
        cx.host.close_channel(channel.id, cx.env);
        self.channels.remove(&number);
    }
}

fn heartbeat(cx: &Context<'_>) -> Duration {
    Duration::from_secs(cx.peer.hello.heartbeat_seconds.into())
}
