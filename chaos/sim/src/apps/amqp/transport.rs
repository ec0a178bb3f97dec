//! What the clients of both versions share: a socket with its input buffer, time-outs and heartbeats.

use super::error::{Error, Result};
use crate::apps::runtime::App;
use crate::apps::socket::{Protocol, Socket};
use crate::queue::{SECOND, Time};
use bytes::BytesMut;
use std::fmt;

pub(super) struct Transport {
    pub(super) app: App,
    pub(super) input: BytesMut,
    socket: Socket,
    timeout: Time,
    heartbeat: Option<Heartbeat>,
    sent_at: Time,
    received_at: Time,
}

#[derive(Clone, Copy)]
struct Heartbeat {
    interval: Time,
    frame: &'static [u8],
}

impl Transport {
    pub(super) async fn connect(app: &App, region: usize, node: u64) -> Result<Self> {
        let socket = Socket::connect(app, region, node, Protocol::Amqp).await?;
        let timeout = [2, 5, 15][app.index(3)] * SECOND;
        let now = app.now();
        Ok(Self {
            app: app.clone(),
            input: BytesMut::new(),
            socket,
            timeout,
            heartbeat: None,
            sent_at: now,
            received_at: now,
        })
    }

    /// An interval of 0 turns heartbeats off.
    pub(super) fn set_heartbeat(&mut self, interval: Time, frame: &'static [u8]) {
        self.heartbeat = (interval > 0).then_some(Heartbeat { interval, frame });
    }

    /// For a request that is sent now.
    pub(super) fn deadline(&self) -> Time {
        self.app.now() + self.timeout
    }

    pub(super) fn trace(&self, text: fmt::Arguments<'_>) {
        self.app.trace(format_args!("amqp socket {} {text}", self.socket.id()));
    }

    pub(super) fn unavailable(&self, cause: &str) -> Error {
        Error::Unavailable(format!("amqp socket {}: {cause}", self.socket.id()))
    }

    pub(super) fn send(&mut self, bytes: Vec<u8>) {
        self.sent_at = self.app.now();
        self.socket.send(bytes);
    }

    /// Waits for more input; false at the deadline.
    pub(super) async fn receive(&mut self, deadline: Time) -> Result<bool> {
        loop {
            let mut wake_at = deadline;
            if let Some(Heartbeat { interval, frame }) = self.heartbeat {
                if self.app.now() >= self.sent_at + interval / 2 {
                    self.send(frame.to_vec());
                }
                wake_at = deadline.min(self.sent_at + interval / 2);
            }
            if self.socket.receive(&mut self.input, wake_at).await? {
                self.received_at = self.app.now();
                return Ok(true);
            }
            if self.heartbeat.is_some_and(|own| self.app.now() > self.received_at + 2 * own.interval) {
                return Err(self.unavailable("missed heartbeats"));
            }
            if self.app.now() >= deadline {
                return Ok(false);
            }
        }
    }
}
