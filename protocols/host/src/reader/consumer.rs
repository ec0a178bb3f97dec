//! The consumer of one partition.
//!
//! **Invariants**
//! - I1  the backlog is requested only while no acknowledgement is in flight, so that it includes every held entry.

use super::backlog::Backlog;
use super::end::End;
use super::flow::Flow;
use super::held::{Held, has_bit};
use super::reloads::Reloads;
use super::unpack::{self, Chunks};
use crate::context::{Context, Ids, REQUEST_TIMEOUT, RETRY, Reply};
use crate::handle::{Handle, Role};
use api::client::{Durability, METERS_DELIVERIES, MQTT_SHARDS, SubType};
use api::event::{ClientEvent, OwnedDelivery};
use api::position::StartAt;
use api::request::{AckRequest, AckedIds, ClientRequest, ONLY_EXISTING, SubscribeRequest};
use api::usage::Amount;
use base::{Mono, Position};
use entry::with_head;
use service::{Blocker, ConsumerId, ConsumerSpec, Event, Kind, MessageId, Mode, Received, Stamp};
use wire::payload::PayloadView;

pub(super) struct Consumer {
    pub handle: Handle,
    pub held: Held,
    pub reloads: Reloads,
    pub backlog: Backlog,
    pub end: End,
    /// The subscription has existed, so if it is missing, an operator has deleted it.
    pub has_subscribed: bool,
    owner: ConsumerId,
    partition: u32,
    newest_received: Option<Position>,
    newest_before_reconnect: Option<Position>,
    flow: Flow,
    /// The held entries that the broker has yet to send again after a subscribe. They take permits too.
    duplicates: u64,
    chunks: Chunks,
    reading_since: Option<Mono>,
    /// The acknowledgement or backlog request in flight.
    request: Option<u64>,
    /// Its time-out, or else the time for the next one.
    request_at: Mono,
    has_counted_last: bool,
    failures: u32,
}

impl Consumer {
    pub(super) fn new(owner: ConsumerId, index: usize, log: String) -> Self {
        Self {
            handle: Handle::new(Role::Consumer, log, Ids::new(owner.0, index)),
            held: Held::default(),
            reloads: Reloads::default(),
            backlog: Backlog::default(),
            end: End::default(),
            has_subscribed: false,
            owner,
            partition: index as u32,
            newest_received: None,
            newest_before_reconnect: None,
            flow: Flow::default(),
            duplicates: 0,
            chunks: Chunks::default(),
            reading_since: None,
            request: None,
            request_at: Mono(0),
            has_counted_last: false,
            failures: 0,
        }
    }

    pub(super) fn take_lost(&mut self, cx: &mut Context) -> bool {
        if self.request.is_some() && cx.is_due(self.request_at) {
            self.handle.close(cx);
        }
        let was_lost = self.handle.take_lost(cx);
        if was_lost {
            self.newest_before_reconnect = self.newest_received;
            self.flow.permits = 0;
            self.request = None;
            self.request_at = Mono(0);
            self.reading_since = None;
            self.reloads.acknowledged = None;
        }
        was_lost
    }

    /// Subscribes again, for which the broker drops the permits and goes back to the first unacknowledged entry.
    pub(super) fn restart(&mut self, now: Mono) {
        self.handle.reopen(now);
        self.flow.permits = 0;
        self.reading_since = None;
    }

    /// See [`service::Topics::release`].
    pub(super) fn release(&mut self, position: Position, messages: u32, now: Mono) -> bool {
        if !self.held.may_release(position, messages) || !self.reloads.wanted.is_empty() {
            return false;
        }
        self.held.forget(position);
        // Its return is no sign of a reset cursor.
        let previous = Some(position.previous());
        self.newest_received = self.newest_received.min(previous);
        self.newest_before_reconnect = self.newest_before_reconnect.min(previous);
        self.restart(now);
        true
    }

    /// Forgets a count in flight, which may predate the messages in question.
    pub(super) fn start_count(&mut self, now: Mono) {
        if self.has_counted_last {
            self.request = None;
            self.request_at = Mono(0);
        }
        self.backlog = Backlog::start(now);
    }

    pub(super) fn blocker(&self) -> Option<Blocker> {
        let reached = self.newest_received.max(self.reloads.acknowledged);
        self.backlog.blocker(self.end.position.is_some() && self.end.position <= reached)
    }

    pub(super) fn connect(&mut self, spec: &ConsumerSpec, topic_id: Option<u128>, cx: &mut Context) {
        let shard = Some(cx.config.metadata.shard).filter(|shard| !shard.is_alone() && spec.topic != cx.state_topic);
        // MQTT's bookmarks need a publish time that is the same in every region.
        let kafka_heads = (cx.config.kind == Kind::Amqp).then_some(with_head::KAFKA_CONSUMER_KEY);
        // The replay of the state needs offsets.
        let heads = if spec.topic == cx.state_topic { Some(with_head::CONSUMER_KEY) } else { kafka_heads };
        self.duplicates = self.held.len();
        self.handle.connect(cx, |id, topic, cx| {
            ClientRequest::Subscribe(Box::new(SubscribeRequest {
                request_id: id,
                consumer_id: id,
                topic,
                subscription: spec.subscription.clone(),
                sub_type: if spec.mode == Mode::Log { SubType::Exclusive } else { SubType::Shared },
                durability: Durability::Durable,
                consumer_name: cx.producer_name.clone(),
                // The broker closes the consumers of earlier hosts, which would share the queue's messages.
                epoch: cx.host_epoch.filter(|_| spec.mode == Mode::Queue),
                metadata: self
                    .has_subscribed
                    .then(|| (ONLY_EXISTING.to_owned(), "true".to_owned()))
                    .into_iter()
                    .chain(shard.map(|shard| (MQTT_SHARDS.to_owned(), shard.count.to_string())))
                    .chain(heads.map(|key| (key.to_owned(), "true".to_owned())))
                    .chain([(METERS_DELIVERIES.to_owned(), "true".to_owned())])
                    .collect(),
                start: if spec.start.is_latest(topic_id) { StartAt::Latest } else { StartAt::Earliest },
                // Without a primary, each region's service needs every message of a log.
                replicated: spec.mode == Mode::Queue
                    || spec.topic == cx.state_topic
                    || (cx.config.replication.primary.is_some() && spec.topic != service::MQTT_PEERS_TOPIC),
                ..SubscribeRequest::default()
            }))
        });
    }

    /// Sends the requests of an open consumer.
    pub(super) fn poll(&mut self, is_reading: bool, read_limit: u64, cx: &mut Context) {
        self.reading_since = is_reading.then(|| self.reading_since.unwrap_or(cx.now.mono));
        for chunk in self.reading_since.map(|since| self.chunks.expire(since, cx.now.mono)).unwrap_or_default() {
            self.held.ack(chunk, 0);
        }
        self.send_request(cx);
        self.end.poll(&self.handle, cx);
        for (position, indexes) in self.reloads.poll(&mut self.handle, &mut self.held, cx) {
            let ids = indexes.into_iter().map(|index| MessageId { partition: self.partition, position, index });
            cx.events.extend(ids.map(|id| Event::Reloaded(self.owner, id, None)));
        }
        let duplicates = self.duplicates.min(self.held.len());
        let reads = if is_reading { read_limit.saturating_add(duplicates) } else { 0 };
        if let Some(messages) = self.flow.refill(reads.max(self.reloads.permits())) {
            cx.request(self.handle.session, ClientRequest::Flow { consumer_id: self.handle.id, messages });
        }
    }

    /// I1. Counts and acknowledgements take turns.
    fn send_request(&mut self, cx: &mut Context) {
        let has_acks = self.held.has_acks();
        if self.request.is_some() || !(has_acks || self.backlog.is_wanted) || !cx.is_due(self.request_at) {
            return;
        }
        let request_id = self.handle.ids.next();
        let consumer_id = self.handle.id;
        self.has_counted_last = self.backlog.is_wanted && !(has_acks && self.has_counted_last);
        let request = if self.has_counted_last {
            // An operator or a TTL may have removed held entries. The service learns of them as of failed reloads.
            if self.held.len() > 0 || self.backlog.has_open_transaction {
                let request_id = self.handle.ids.next();
                cx.request(self.handle.session, ClientRequest::GetLastMessageId { request_id, consumer_id });
            }
            ClientRequest::GetConsumerStats { request_id, consumer_id }
        } else {
            let acked = AckedIds::Individual(self.held.next_acks());
            ClientRequest::Ack(AckRequest { consumer_id, request_id: Some(request_id), acked, txn: None })
        };
        self.request = Some(request_id);
        self.request_at = cx.wake_after(REQUEST_TIMEOUT);
        cx.request(self.handle.session, request);
    }

    pub(super) fn handle_reply(&mut self, id: u64, reply: Reply, spec: &ConsumerSpec, cx: &mut Context) {
        let Reply::Event(event) = reply else { return self.backlog.handle_reply(id, &reply, spec, cx) };
        let outcome = match event {
            // It was sent before a restart, and comes again in its proper place.
            ClientEvent::Entry(_) if !self.handle.is_open() => return,
            ClientEvent::Entry(entry) if id == self.handle.id => return self.handle_entry(*entry, cx),
            ClientEvent::LastMessage { acknowledged, last, .. } => {
                self.end.record(id, link::cursors::decode_id(last.position).1);
                let last = *self.reloads.acknowledged.insert(link::cursors::decode_id(acknowledged).1);
                self.end.acknowledged = Some(last);
                let removed = if spec.mode == Mode::Queue { self.held.forget_through(last) } else { Vec::new() };
                let ids = removed.into_iter().map(|(position, index)| MessageId {
                    partition: self.partition,
                    position,
                    index,
                });
                return cx.events.extend(ids.map(|id| Event::Reloaded(self.owner, id, None)));
            }
            ClientEvent::Acked { outcome, .. } if self.request == Some(id) => outcome.map(|()| self.held.confirm()),
            ClientEvent::ConsumerStats { outcome, .. } if self.request == Some(id) => outcome
                .map(|report| self.backlog.record_count(report.backlog.saturating_sub(self.held.len()), cx.now.mono)),
            other => {
                self.handle.handle_event(id, other, cx);
                return self.has_subscribed |= self.handle.is_open();
            }
        };
        self.request = None;
        match outcome {
            Ok(()) => {
                self.request_at = Mono(0);
                self.failures = 0;
            }
            Err(_) => self.request_at = cx.now.mono + RETRY.record_failure(&mut self.failures),
        }
    }

    fn handle_entry(&mut self, entry: OwnedDelivery, cx: &mut Context) {
        let OwnedDelivery { position, ack_set, origin, body, .. } = entry;
        // After a reconnect, a held entry may come again under an id of a higher generation (ADR 0023).
        let (_, position) = link::cursors::decode_id(position);
        let (head, inner) = with_head::split(&body).map(|(head, _, inner)| (head, inner)).unzip();
        let body = inner.unwrap_or(body);
        let (metadata, payload) = PayloadView::parse(&body)
            .map_or_else(|_| (Default::default(), body.clone()), |view| (view.metadata, view.payload));
        self.flow.record(&metadata, &ack_set, body.len());
        self.newest_received = self.newest_received.max(Some(position));
        let is_new = !self.held.contains(position);
        self.duplicates = if is_new { 0 } else { self.duplicates.saturating_sub(1) };
        self.backlog.record_entry(is_new, cx.now.mono);
        self.reloads.is_overtaken |= is_new;
        if !is_new && !self.reloads.take(position) {
            return;
        }
        let chunks = if is_new { &mut self.chunks } else { &mut self.reloads.chunks };
        let Some((payload, chunks)) = chunks.add(position, &metadata, payload, cx.now.mono) else {
            return if is_new {
                self.held.insert_chunk(position)
            };
        };
        let publish_time_ms = unpack::publish_time_ms(&metadata, head);
        let is_own = metadata.producer_name == cx.producer_name;
        // A delayed message follows later ones even at its first delivery.
        let is_rewound = Some(position) <= self.newest_before_reconnect && metadata.deliver_at_time.is_none();
        let is_from_service = cx.is_service_producer(&metadata.producer_name);
        let is_from_peer = cx.is_peer_producer(&metadata.producer_name);
        let stamp = Stamp::new(&metadata.producer_name, metadata.sequence_id);
        let mut messages = unpack::messages(metadata, payload);
        let id = |index| MessageId { partition: self.partition, position, index };
        let received = |index, message| Received {
            id: id(index),
            stamp,
            message,
            publish_time_ms,
            stored_ms: head.map(|head| head.broker_timestamp_ms),
            is_replicated: origin.is_some(),
            is_own,
            is_from_service,
            is_from_peer,
            is_rewound,
            offset: head.map(|head| head.first_index() + u64::from(index)),
        };
        if is_new {
            if messages.len() > 1 {
                (0..).zip(&mut messages).for_each(|(index, one)| drop(one.take_if(|_| !has_bit(&ack_set, index))));
            }
            let count = messages.iter().flatten().count();
            cx.record_read(self.handle.session, Amount(count as u64, body.len() as u64));
            self.held.insert(position, &messages, chunks);
            let messages = (0..).zip(messages).filter_map(|(index, message)| Some(received(index, message?)));
            return cx.events.extend(messages.map(|message| Event::Message(self.owner, message)));
        }
        for index in self.reloads.wanted.remove(&position).unwrap_or_default() {
            let message = messages.get_mut(index as usize).and_then(Option::take);
            cx.events.push_back(Event::Reloaded(
                self.owner,
                id(index),
                message.map(|message| received(index, message)),
            ));
        }
    }
}
