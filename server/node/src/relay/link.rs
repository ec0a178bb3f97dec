//! Links: ordered, flow-controlled message streams between an origin and an owner, shared by their sessions.
//!
//! The transport keeps frames in order, but drops them when a connection breaks or its queue is full, and may tell only the sender.
//! So each frame carries its offset in the stream, and heartbeats reveal a loss at the end. A link that has lost a frame is reset,
//! and the origin starts one with a new id.
//!
//! **Invariants**
//! - I1  at most [`WINDOW_BYTES`] and one message are in flight per direction, so that sessions never fill the transport's queue,
//!   which bookie traffic shares. Further messages wait, and their sessions take turns.
//! - I2  messages are acknowledged on receipt, so a slow client delays no other session.
//! - I3  a link that one node has dropped ends on the other within [`SILENCE_MAX`] and one [`HEARTBEAT_INTERVAL`].
//!
//! **Tests**  `relay/tests.rs`.

use super::codec::{CodecError, CodecResult, Field, records, variants};
use super::effect::{RelayEffect, RelayOutput};
use super::message::{self, ToOrigin, ToOwner};
use api::remote::RemoteId;
use base::{Effects, Mono, NodeId};
use bytes::Bytes;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::time::Duration;

pub(super) const WINDOW_BYTES: u64 = 8 << 20;
/// The least that a message counts in the window, as in the transport's inbound budget.
const MESSAGE_COST_MIN: u64 = 1024;
pub(super) const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(10);

/// A node's end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Role {
    Origin,
    Owner,
}

/// The other node, and this node's role.
pub(super) type LinkKey = (NodeId, Role);
/// The origin's incarnation, and a number within it.
type LinkId = (u64, u64);

#[derive(Debug)]
struct Header {
    receiver: Role,
    link: LinkId,
    /// The sender has dropped the link.
    is_reset: bool,
    /// The cost of all earlier messages in this direction.
    offset: u64,
    /// The cost of all messages received in the other direction.
    ack: u64,
}

variants! { Role { 1 Origin, 2 Owner, } }
records! { Header { receiver, link, is_reset, offset, ack } }

impl Header {
    /// The header of a frame that this node sends on a link.
    fn new((_, role): LinkKey, link: LinkId) -> Self {
        let receiver = if role == Role::Origin { Role::Owner } else { Role::Origin };
        Self { receiver, link, is_reset: false, offset: 0, ack: 0 }
    }

    fn send(&self, to: NodeId, content: Bytes, fx: &mut Effects<RelayEffect>) {
        let mut head = Vec::with_capacity(64);
        self.encode(&mut head).expect("a header has a fixed size");
        let checksum = crc32c::crc32c_append(crc32c::crc32c(&head), &content);
        head.splice(..0, checksum.to_be_bytes());
        let chunks = [head.into(), content].into_iter().filter(|chunk| !chunk.is_empty()).collect();
        fx.push(RelayEffect::Output(RelayOutput::Frame { to, chunks }));
    }
}

fn send_reset(key: LinkKey, link: LinkId, fx: &mut Effects<RelayEffect>) {
    Header { is_reset: true, ..Header::new(key, link) }.send(key.0, Bytes::new(), fx);
}

fn cost(content: &[u8]) -> u64 {
    if content.is_empty() { 0 } else { (content.len() as u64).max(MESSAGE_COST_MIN) }
}

/// A received frame: a CRC32C of the rest, the header, and one message or none.
#[derive(Debug)]
pub(super) struct Frame<'a> {
    header: Header,
    pub content: &'a [u8],
}

impl<'a> Frame<'a> {
    pub(super) fn decode(mut bytes: &'a [u8]) -> CodecResult<Self> {
        if u32::decode(&mut bytes)? != crc32c::crc32c(bytes) {
            return Err(CodecError::Malformed);
        }
        Ok(Self { header: Header::decode(&mut bytes)?, content: bytes })
    }

    pub(super) fn receiver(&self) -> Role {
        self.header.receiver
    }
}

#[derive(Debug)]
struct Link {
    key: LinkKey,
    id: LinkId,
    sent: u64,
    acked: u64,
    received: u64,
    /// The value of `received` that the other node was last sent.
    reported: u64,
    last_received: Mono,
    /// Messages that wait for the window; no queue is empty.
    queues: BTreeMap<RemoteId, VecDeque<Bytes>>,
    /// The session that sent last.
    turn: Bound<RemoteId>,
}

impl Link {
    fn new(now: Mono, key: LinkKey, id: LinkId) -> Self {
        let queues = BTreeMap::new();
        let turn = Bound::Unbounded;
        Self { key, id, sent: 0, acked: 0, received: 0, reported: 0, last_received: now, queues, turn }
    }

    fn transmit(&mut self, content: Bytes, fx: &mut Effects<RelayEffect>) {
        let header = Header { offset: self.sent, ack: self.received, ..Header::new(self.key, self.id) };
        self.sent += cost(&content);
        self.reported = self.received;
        header.send(self.key.0, content, fx);
    }

    /// Sends waiting messages while the window is open (I1).
    fn flush(&mut self, fx: &mut Effects<RelayEffect>) {
        while self.sent - self.acked < WINDOW_BYTES
            && let Some(content) = self.pop()
        {
            self.transmit(content, fx);
        }
    }

    fn pop(&mut self) -> Option<Bytes> {
        let (&id, _) = self.queues.range((self.turn, Bound::Unbounded)).chain(&self.queues).next()?;
        self.turn = Bound::Excluded(id);
        let queue = self.queues.get_mut(&id)?;
        let content = queue.pop_front();
        if queue.is_empty() {
            self.queues.remove(&id);
        }
        content
    }

    fn accept(&mut self, now: Mono, frame: &Frame<'_>, fx: &mut Effects<RelayEffect>) {
        self.last_received = now;
        self.received += cost(frame.content);
        self.acked = frame.header.ack.clamp(self.acked, self.sent);
        self.flush(fx);
        if self.received - self.reported >= WINDOW_BYTES / 4 {
            self.transmit(Bytes::new(), fx); // I2
        }
    }
}

/// The outcome of receiving a frame.
#[derive(Debug, Default)]
pub(super) struct Received {
    /// The link that existed before the frame has ended, for this reason.
    pub ended: Option<&'static str>,
    /// The frame's content is the next message of the current link.
    pub has_message: bool,
}

/// All links of this node.
#[derive(Debug)]
pub(super) struct Links {
    by_key: BTreeMap<LinkKey, Link>,
    last_id: LinkId,
    next_heartbeat: Option<Mono>,
}

impl Links {
    pub(super) fn new(incarnation: u64) -> Self {
        Self { by_key: BTreeMap::new(), last_id: (incarnation, 0), next_heartbeat: None }
    }

    /// Starts a link to an owner, unless there is one. A message must follow at once.
    pub(super) fn connect(&mut self, now: Mono, owner: NodeId) {
        if !self.by_key.contains_key(&(owner, Role::Origin)) {
            self.last_id.1 += 1;
            self.insert(now, (owner, Role::Origin), self.last_id);
        }
    }

    /// Returns whether it replaces a link.
    fn insert(&mut self, now: Mono, key: LinkKey, id: LinkId) -> bool {
        self.next_heartbeat.get_or_insert(now + HEARTBEAT_INTERVAL);
        self.by_key.insert(key, Link::new(now, key, id)).is_some()
    }

    /// Removes the links to all shards of a node.
    pub(super) fn remove_node(&mut self, node: NodeId) -> Vec<LinkKey> {
        self.by_key.extract_if(.., |(shard, _), _| shard.node() == node).map(|(key, _)| key).collect()
    }

    /// Queues a message for an owner, and returns its encoded size.
    pub(super) fn send_to_owner(
        &mut self,
        owner: NodeId,
        id: RemoteId,
        message: &ToOwner,
        fx: &mut Effects<RelayEffect>,
    ) -> CodecResult<u64> {
        message::encode(id, message).map(|content| self.send((owner, Role::Origin), id, content, fx))
    }

    pub(super) fn send_to_origin(
        &mut self,
        origin: NodeId,
        id: RemoteId,
        message: &ToOrigin,
        fx: &mut Effects<RelayEffect>,
    ) -> CodecResult<u64> {
        message::encode(id, message).map(|content| self.send((origin, Role::Owner), id, content, fx))
    }

    fn send(&mut self, key: LinkKey, id: RemoteId, content: Bytes, fx: &mut Effects<RelayEffect>) -> u64 {
        let bytes = content.len() as u64;
        if let Some(link) = self.by_key.get_mut(&key) {
            link.queues.entry(id).or_default().push_back(content);
            link.flush(fx);
        }
        bytes
    }

    pub(super) fn receive(
        &mut self,
        now: Mono,
        from: NodeId,
        frame: &Frame<'_>,
        fx: &mut Effects<RelayEffect>,
    ) -> Received {
        let Header { receiver, link: id, is_reset, offset, .. } = frame.header;
        let key = (from, receiver);
        let mut received = Received::default();
        if receiver == Role::Owner && offset == 0 && !is_reset {
            let has_replaced = self.insert(now, key, id);
            if has_replaced {
                received.ended = Some("it has started a new link");
            }
        }
        match self.by_key.get_mut(&key).filter(|link| link.id == id) {
            Some(link) if !is_reset && offset == link.received => {
                link.accept(now, frame, fx);
                received.has_message = !frame.content.is_empty();
                return received;
            }
            Some(_) => {
                self.by_key.remove(&key);
                received.ended = Some("data between the nodes was lost");
            }
            None => (),
        }
        if !is_reset {
            send_reset(key, id, fx);
        }
        received
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.next_heartbeat
    }

    /// Sends heartbeats, and resets the links that are unused or silent (I3). Returns those.
    pub(super) fn on_deadline(
        &mut self,
        now: Mono,
        is_unused: impl Fn(LinkKey) -> bool,
        fx: &mut Effects<RelayEffect>,
    ) -> Vec<LinkKey> {
        let mut ended = Vec::new();
        self.by_key.retain(|&key, link| {
            let has_ended = is_unused(key) || now.since(link.last_received) >= SILENCE_MAX;
            if has_ended {
                send_reset(key, link.id, fx);
                ended.push(key);
            } else {
                link.transmit(Bytes::new(), fx);
            }
            !has_ended
        });
        self.next_heartbeat = (!self.by_key.is_empty()).then(|| now + HEARTBEAT_INTERVAL);
        ended
    }
}
