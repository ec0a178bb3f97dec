//! An ordered *link* to each other shard of the namespace, through one topic that all of them read (ADR 0052).
//!
//! A shard that starts, or notices a lost frame, publishes a hello. That replaces all of its links, and its place in the topic names
//! the new ones. Both ends of a new link describe their state again, so nothing is resent on this level.

pub(crate) mod messages;

use crate::checkpoints::Checkpoints;
use crate::limits::Budget;
use crate::rows;
use base::{Mono, earliest};
use bytes::{Buf, BytesMut};
use messages::{Frame, Notice, PeerMessage};
use service::{ConsumerId, ConsumerSpec, Env, Event, Message, MessageId, Mode, Received, Shard, Stamp, Start, Ticket};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const RETRY_DELAY: Duration = Duration::from_secs(1);
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
const ACK_DELAY: Duration = Duration::from_secs(1);
const FRAME_BYTES_MAX: usize = 256 << 10;
/// With this much unconfirmed, messages wait and notices are dropped.
const PENDING_BYTES_MAX: usize = 8 << 20;

#[derive(Default)]
struct Link {
    /// `None` until this shard has read its own hello.
    id: Option<MessageId>,
    is_new: bool,
    frames_sent: u64,
    frames_received: u64,
    /// Each with the checkpoint that must be durable first.
    outbox: VecDeque<(u64, PeerMessage)>,
    /// Messages, each after its length in four bytes.
    input: BytesMut,
    /// The start of the input that had arrived before the last barrier was requested. `None` once a later message is read.
    ordered_bytes: Option<usize>,
}

impl Link {
    /// The end of the first message in the input, if that is complete.
    fn message_end(&self) -> Option<usize> {
        Some(4 + u32::from_be_bytes(*self.input.first_chunk()?) as usize).filter(|end| *end <= self.input.len())
    }
}

#[derive(Default)]
pub(crate) struct Peers {
    pub(crate) shard: Shard,
    /// By shard. A shard that is alone has none.
    links: BTreeMap<u8, Link>,
    consumer: Option<ConsumerId>,
    is_subscribed: bool,
    /// When to subscribe, or to publish a hello.
    join_at: Option<Mono>,
    /// Frames before the first hello were meant for an earlier run.
    has_joined: bool,
    /// The size of each unconfirmed frame, and whether it is a notice.
    pending: BTreeMap<Ticket, (usize, bool)>,
    pending_bytes: usize,
    ack: Option<(Mono, MessageId)>,
    last_notices: BTreeMap<u8, Stamp>,
    pub(crate) notices: Vec<(u8, Notice)>,
    /// Why the links are down.
    pub(crate) error: Option<String>,
}

impl Peers {
    pub(crate) fn new(shard: Shard) -> Self {
        let mut peers = Self { shard, ..Self::default() };
        peers.rejoin(Mono(0));
        peers
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = u8> + use<> {
        let Shard { index, count } = self.shard;
        (0..count).filter(move |other| *other != index)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.pending_bytes + self.links.values().map(|link| link.input.len()).sum::<usize>()
    }

    /// Ends all links, and replaces them at this time.
    pub(crate) fn rejoin(&mut self, at: Mono) {
        self.links = self.others().map(|peer| (peer, Link::default())).collect();
        self.join_at = (!self.shard.is_alone()).then_some(at);
    }

    /// Returns the event unless it concerns the shards' topic.
    pub(crate) fn filter(&mut self, event: Event, env: &mut dyn Env) -> Option<Event> {
        let Some(own) = self.consumer else { return Some(event) };
        let now = env.now().mono;
        match event {
            Event::Subscribed(id) if id == own => {
                self.is_subscribed = true;
                env.set_reading(id, true);
            }
            Event::ConsumerFailed(id, error) if id == own => {
                *self = Self { error: Some(error.text), shard: self.shard, ..Self::default() };
                self.rejoin(now + RETRY_DELAY);
            }
            Event::Message(id, received) if id == own => _ = self.on_frame(&received, now),
            Event::Done(ticket, result) if self.pending.contains_key(&ticket) => {
                let (bytes, is_notice) = self.pending.remove(&ticket)?;
                self.pending_bytes -= bytes;
                if let Some(error) = result.err().filter(|_| !is_notice) {
                    self.error = Some(error.text);
                    self.rejoin(now + RETRY_DELAY);
                }
            }
            other => return Some(other),
        }
        None
    }

    fn on_frame(&mut self, received: &Received, now: Mono) -> Option<()> {
        self.ack = Some((self.ack.map_or(now + ACK_DELAY, |(at, _)| at), received.id));
        let (from, frame): (u8, Frame<'_>) = rows::decode(&received.message.payload)?;
        let new_link = || Link { id: Some(received.id), is_new: true, ..Link::default() };
        match frame {
            _ if received.is_replicated => {}
            Frame::Hello if received.is_own => {
                self.links.values_mut().for_each(|link| *link = new_link());
                self.join_at = None;
                self.has_joined = true;
                self.error = None;
            }
            _ if !self.has_joined => {}
            // It is from a host that has been replaced, and has ended the links at their other ends.
            Frame::Hello if from == self.shard.index => self.rejoin(now + RETRY_DELAY),
            Frame::Hello => *self.links.get_mut(&from).filter(|link| link.id.is_some())? = new_link(),
            Frame::Data { to, link: id, sequence, bytes } => {
                let link = self.links.get_mut(&from).filter(|link| to == self.shard.index && link.id == Some(id))?;
                if sequence == link.frames_received {
                    link.frames_received += 1;
                    link.input.extend_from_slice(bytes);
                } else if sequence > link.frames_received {
                    self.rejoin(now);
                }
            }
            Frame::Notice(notice) => {
                let Stamp { producer, sequence_id } = received.stamp;
                let is_copy = |last: &Stamp| last.producer == producer && sequence_id <= last.sequence_id;
                if self.links.contains_key(&from) && !self.last_notices.get(&from).is_some_and(is_copy) {
                    self.last_notices.insert(from, received.stamp);
                    self.notices.push((from, notice));
                }
            }
        }
        Some(())
    }

    /// Whether the link has been replaced since the last call. It carries nothing before this call.
    pub(crate) fn accept(&mut self, peer: u8) -> bool {
        self.links.get_mut(&peer).is_some_and(|link| std::mem::take(&mut link.is_new))
    }

    pub(crate) fn is_open(&self, peer: u8) -> bool {
        self.links.get(&peer).is_some_and(|link| link.id.is_some() && !link.is_new)
    }

    pub(crate) fn receive(&mut self, peer: u8, budget: &mut Budget) -> Option<PeerMessage> {
        loop {
            let link = self.links.get_mut(&peer).filter(|link| !link.is_new && budget.remains())?;
            let end = link.message_end()?;
            budget.spend_on_bytes(end);
            let message = rows::decode(&link.input[4..end]);
            link.input.advance(end);
            link.ordered_bytes = link.ordered_bytes.and_then(|bytes| bytes.checked_sub(end));
            if link.input.is_empty() {
                link.input = BytesMut::new();
            }
            // A later version may have more kinds of messages.
            if message.is_some() {
                return message;
            }
        }
    }

    /// Whether the last message is newer than the link's last barrier. The new one then covers all input so far.
    pub(crate) fn needs_barrier(&mut self, peer: u8) -> bool {
        let Some(link) = self.links.get_mut(&peer).filter(|link| link.ordered_bytes.is_none()) else { return false };
        link.ordered_bytes = Some(link.input.len());
        true
    }

    pub(crate) fn send(&mut self, peer: u8, message: PeerMessage) {
        self.send_after(0, peer, message);
    }

    /// Later messages wait for the checkpoint too. Without an open link, the message is dropped.
    pub(crate) fn send_after(&mut self, checkpoint: u64, peer: u8, message: PeerMessage) {
        if self.is_open(peer) {
            self.links.entry(peer).or_default().outbox.push_back((checkpoint, message));
        }
    }

    /// Sends it to all other shards, at most once. Returns false if it was dropped here.
    pub(crate) fn broadcast(&mut self, notice: Notice, env: &mut dyn Env) -> bool {
        let has_room = self.is_subscribed && self.pending_bytes < PENDING_BYTES_MAX / 2;
        if has_room {
            self.publish(&Frame::Notice(notice), env);
        }
        has_room
    }

    fn publish(&mut self, frame: &Frame<'_>, env: &mut dyn Env) {
        let message = Message { payload: rows::encode(&(self.shard.index, frame)).into(), ..Message::default() };
        let bytes = message.size();
        let is_notice = matches!(frame, Frame::Notice(_));
        self.pending_bytes += bytes;
        self.pending.insert(env.publish(service::MQTT_PEERS_TOPIC, message, None), (bytes, is_notice));
    }

    fn flush(&mut self, to: u8, checkpoints: &Checkpoints, env: &mut dyn Env) -> Option<()> {
        let link = self.links.get_mut(&to)?;
        let id = link.id?;
        let mut output = Vec::new();
        while self.pending_bytes + output.len() < PENDING_BYTES_MAX
            && let Some((_, message)) = link.outbox.pop_front_if(|(after, _)| checkpoints.is_durable(*after))
        {
            let bytes = rows::encode(&message);
            output.extend((bytes.len() as u32).to_be_bytes());
            output.extend(bytes);
        }
        let pieces = output.chunks((env.message_bytes_max() / 2).clamp(1, FRAME_BYTES_MAX));
        let first = link.frames_sent;
        link.frames_sent += pieces.len() as u64;
        for (sequence, bytes) in (first..).zip(pieces) {
            self.publish(&Frame::Data { to, link: id, sequence, bytes }, env);
        }
        Some(())
    }

    pub(crate) fn advance(&mut self, checkpoints: &Checkpoints, env: &mut dyn Env) {
        let now = env.now().mono;
        if self.next_join().is_some_and(|at| at <= now) {
            self.join(env);
        }
        if let Some((consumer, (_, id))) = self.consumer.zip(self.ack.take_if(|(at, _)| *at <= now)) {
            env.ack_through(consumer, id);
        }
        self.others().for_each(|peer| _ = self.flush(peer, checkpoints, env));
    }

    fn join(&mut self, env: &mut dyn Env) {
        if self.is_subscribed {
            self.join_at = Some(env.now().mono + HELLO_TIMEOUT);
            return self.publish(&Frame::Hello, env);
        }
        let topic = service::MQTT_PEERS_TOPIC.to_owned();
        let subscription = self.shard.subscription();
        let spec = ConsumerSpec { topic, subscription, mode: Mode::Log, start: Start::Latest, create_topic: true };
        self.consumer = Some(env.subscribe(spec));
    }

    fn next_join(&self) -> Option<Mono> {
        self.join_at.filter(|_| self.is_subscribed || self.consumer.is_none())
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.next_join(), self.ack.map(|(at, _)| at))
    }
}
