//! A simulated TCP connection between an application and a task of a node. Both ends share it, and the world moves its bytes.

use base::Rng;
use bytes::{Bytes, BytesMut};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// Shard N of a node with several has its own Kafka listener on this port plus N.
pub(crate) const KAFKA_SHARD_PORTS: u16 = 19092;

/// The listeners of a node, and their ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Kafka = 9092,
    Mqtt = 1883,
    Amqp = 5672,
    Http = 8080,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    ToServer,
    ToClient,
}

/// One direction of a connection.
#[derive(Default)]
pub(crate) struct Pipe {
    in_flight: BytesMut,
    arrived: BytesMut,
    /// Nothing more can be written.
    is_shut: bool,
    /// The end of the stream has arrived.
    has_ended: bool,
    /// The number of bytes of the delivery that is scheduled.
    scheduled: Option<usize>,
}

impl Pipe {
    pub(crate) fn write(&mut self, bytes: &[u8]) {
        if !self.is_shut {
            self.in_flight.extend_from_slice(bytes);
        }
    }

    /// Ends the stream after the bytes in flight.
    pub(crate) fn shut(&mut self) {
        self.is_shut = true;
    }

    /// Takes up to `room` bytes; `None` at the end of the stream.
    pub(crate) fn read(&mut self, room: usize) -> Option<Bytes> {
        let is_over = self.has_ended && self.arrived.is_empty();
        (!is_over).then(|| self.arrived.split_to(room.min(self.arrived.len())).freeze())
    }

    pub(crate) fn is_readable(&self) -> bool {
        self.has_ended || !self.arrived.is_empty()
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.has_ended
    }

    fn unread(&self) -> usize {
        self.in_flight.len() + self.arrived.len()
    }

    /// Chooses the size of the next delivery. Returns whether one must be scheduled.
    pub(crate) fn plan_delivery(&mut self, rng: &mut Rng) -> bool {
        let all = self.in_flight.len();
        let is_due = self.scheduled.is_none() && (all > 0 || self.is_shut && !self.has_ended);
        if is_due {
            self.scheduled = Some(if all > 1 && rng.percent(15) { rng.range(1, all as u64) as usize } else { all });
        }
        is_due
    }

    /// Completes the scheduled delivery, and returns its bytes.
    pub(crate) fn deliver(&mut self) -> Bytes {
        let count = self.scheduled.take().unwrap_or(0).min(self.in_flight.len());
        let bytes = self.in_flight.split_to(count).freeze();
        self.arrived.extend_from_slice(&bytes);
        self.has_ended = self.is_shut && self.in_flight.is_empty();
        bytes
    }
}

pub(crate) type SharedStream = Rc<RefCell<TcpStream>>;

#[derive(Default)]
pub(crate) struct TcpStream {
    pub(crate) id: usize,
    pub(crate) region: usize,
    pub(crate) node: u64,
    pub(crate) port: u16,
    /// `Some(false)` if the connection was refused.
    pub(crate) is_accepted: Option<bool>,
    pub(crate) to_server: Pipe,
    pub(crate) to_client: Pipe,
    /// How much the server can write beyond what the client has read.
    pub(crate) window: usize,
    /// The server waits for room in the window.
    pub(crate) is_blocked: bool,
    pub(crate) is_reset: bool,
}

impl TcpStream {
    pub(crate) fn pipe(&mut self, direction: Direction) -> &mut Pipe {
        match direction {
            Direction::ToServer => &mut self.to_server,
            Direction::ToClient => &mut self.to_client,
        }
    }

    /// Ends both directions, and loses the bytes in flight.
    pub(crate) fn reset(&mut self) {
        self.is_reset = true;
        for pipe in [&mut self.to_server, &mut self.to_client] {
            pipe.in_flight.clear();
            pipe.shut();
        }
    }

    /// How much the server can write now. Output for a client that has gone is accepted and never read.
    pub(crate) fn room(&self) -> usize {
        if self.to_server.has_ended { usize::MAX } else { self.window.saturating_sub(self.to_client.unread()) }
    }

    /// Writes as much of the server's output as fits in the window, and returns the number of bytes.
    pub(crate) fn write_now(&mut self, chunks: &mut VecDeque<Bytes>) -> usize {
        let mut written = 0;
        while let Some(chunk) = chunks.front_mut()
            && self.room() > 0
        {
            let piece = chunk.split_to(chunk.len().min(self.room()));
            self.to_client.write(&piece);
            written += piece.len();
            if chunk.is_empty() {
                chunks.pop_front();
            }
        }
        self.is_blocked |= !chunks.is_empty();
        written
    }
}
