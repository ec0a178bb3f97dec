//! Publish path of a persistent topic, from the send command to the receipt.
//!
//! A message is validated, charged to quotas, deduplicated and added to the log. Its receipt is sent once the log reports it
//! durable and, if the policy requires it, other regions have confirmed it (`geo_durability`). Responses keep the send order per
//! topic.
//!
//! **Invariants**
//! - I1  `pending` is in add order and the log confirms in that order, so a confirmed entry is the first stored one.
//! - I2  a receipt is sent only after the log confirmed the entry. The response to a duplicate or rejected message follows those
//!   to all earlier ones.
//! - I3  every byte charged to a connection is released once.
//! - I4  broker timestamps never decrease within a log, whichever node assigned them: searches by time see them in order, and a
//!   slow clock never makes an entry look older than it is.

mod admission;
pub(super) mod geo_durability;
mod overdue;

use crate::dedup::{Chunk, DedupResult, Sequence};
use crate::dedup_geo::was_delayed;
use crate::log_state::{LastEntry, StoredEntry, batch_index, sequence_of};
use crate::receipts::Receipts;
use crate::spans::Traced;
use crate::{Topic, TopicEnv};
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::request::PublishRequest;
use base::{EntryData, Mono, Position, RegionName};
use bytes::{Bytes, BytesMut};
use context::BrokerContext;
use context::broker_context::LOG_FULL;
use context::limits::{Charge, Throttle};
use entry::EntryView;
use geo_durability::{ProducerResponse, ResponseKind};
use std::collections::VecDeque;
use wire::payload;
use wire::payload::body_bytes_max;
use wire::stored::{DedupKey, EntryFormat, Origin, StoredHead};

/// Maximum size of an entry's head, in bytes.
const HEAD_BYTES: usize = 40;

/// Minimum bytes charged for a rejected message while its error is queued.
const REJECTED_BYTES_MIN: u64 = 256;

/// Name prefix of the producers of Pulsar's replicators.
const REPLICATOR_PREFIX: &str = "pulsar.repl";

/// The party that waits for the outcome of an add.
#[derive(Clone, Debug)]
pub enum Source {
    Client {
        key: ProducerKey,
        sequence_id: u64,
        highest_sequence_id: Option<u64>,
        /// The target regions, if the message names them and receipts wait for regions.
        only: Option<Box<[RegionName]>>,
    },
    /// A client whose message is rejected. The error follows the responses to its earlier messages.
    Rejected {
        key: ProducerKey,
        error: Box<ClientEvent>,
    },
    Link,
    /// A client that already got an error for an overdue add; the entry may still be stored.
    TimedOut,
}

impl Source {
    /// The producer that waits for a response.
    fn producer(&self) -> Option<ProducerKey> {
        match self {
            Self::Client { key, .. } | Self::Rejected { key, .. } => Some(*key),
            Self::Link | Self::TimedOut => None,
        }
    }
}

/// An in-flight publish.
#[derive(Debug)]
struct PendingPublish {
    source: Source,
    bytes: u64,
    stored: Option<PendingEntry>,
    since: Mono,
    /// The producer's close event, sent after this response.
    on_close: Option<Box<ClientEvent>>,
}

/// Data for the log state once the entry is durable; absent for a duplicate, which is not stored.
#[derive(Debug)]
pub struct PendingEntry {
    ctx: u64,
    head: StoredHead,
    batch_index: i32,
    sequence: Option<OwnedSequence>,
    traced: Option<Box<Traced>>,
}

#[derive(Debug)]
pub struct OwnedSequence {
    producer: String,
    highest: u64,
    published_ms: u64,
    chunk: Option<(String, i32, i32)>,
    /// The message's metadata has different values, so the entry's head must store these.
    differs_from_message: bool,
}

impl OwnedSequence {
    pub(super) fn new(sequence: Sequence<'_>) -> Self {
        Self {
            producer: sequence.producer.to_owned(),
            highest: sequence.highest,
            published_ms: sequence.published_ms,
            chunk: sequence.chunk.map(|chunk| (chunk.uuid.to_owned(), chunk.id, chunk.count)),
            differs_from_message: false,
        }
    }

    /// Like `new`, for a message from a client.
    fn of_send(sequence: Sequence<'_>, hints: &EntryView) -> Self {
        let own = sequence_of(hints);
        let differs_from_message = (own.producer, own.highest) != (sequence.producer, sequence.highest);
        Self { differs_from_message, ..Self::new(sequence) }
    }

    fn sent_as(&self) -> Option<DedupKey<'_>> {
        self.differs_from_message.then_some(DedupKey { highest_sequence_id: self.highest, producer: &self.producer })
    }

    fn as_ref(&self) -> Sequence<'_> {
        let chunk = self.chunk.as_ref().map(|(uuid, id, count)| Chunk { uuid, id: *id, count: *count });
        Sequence { producer: &self.producer, highest: self.highest, published_ms: self.published_ms, chunk }
    }
}

/// A topic's publishes that have no response yet.
#[derive(Debug, Default)]
pub struct PublishQueue {
    pending: VecDeque<PendingPublish>,
    next_ctx: u64,
    /// Message index after the last pending entry.
    next_index: u64,
    /// Broker timestamp of the last pending entry.
    broker_ms: u64,
    /// Receipts of locally durable messages that wait for other regions.
    receipts: Receipts<ProducerResponse>,
    /// A producer's close is, or was, queued behind its receipts.
    has_closing_producers: bool,
    /// Set while the topic waits for these receipts in order to close: the deadline for closing.
    close_by: Option<Mono>,
}

impl PublishQueue {
    /// A queue that continues after the stored entries.
    pub(crate) fn after(next_index: u64, last: Option<LastEntry>) -> Self {
        Self { next_index, broker_ms: last.map_or(0, |last| last.broker_ms), ..Self::default() }
    }

    /// Frees the capacity of an empty queue.
    pub(crate) fn shrink(&mut self) {
        base::release_if_empty(&mut self.pending);
    }

    /// Number of client messages without a response.
    pub(crate) fn unanswered(&self) -> u64 {
        self.pending.iter().filter(|pending| matches!(pending.source, Source::Client { .. })).count() as u64
    }

    /// Whether any producer waits for a response. Timed-out publishes precede all others.
    fn is_awaited(&self) -> bool {
        let mut from_clients = self.pending.iter().rev().filter(|pending| !matches!(pending.source, Source::Link));
        from_clients.next().is_some_and(|last| last.source.producer().is_some())
    }

    /// Delays `response` until this producer's last publish has been responded to.
    ///
    /// # Errors
    /// Returns `response` if no publish is in flight.
    pub(crate) fn close_after(&mut self, key: ProducerKey, response: ClientEvent) -> Result<(), ClientEvent> {
        self.has_closing_producers = true;
        match self.pending.iter_mut().rev().find(|pending| pending.source.producer() == Some(key)) {
            Some(pending) => {
                pending.on_close = Some(Box::new(response));
                Ok(())
            }
            None => self.close_after_receipts(key, response),
        }
    }

    fn head(
        &self,
        wall_ms: u64,
        (format, messages): (EntryFormat, u32),
        origin: Option<Origin>,
        sent: Option<DedupKey<'_>>,
    ) -> (StoredHead, Bytes) {
        let index = self.next_index + u64::from(messages) - 1;
        let broker_ms = self.broker_ms.max(wall_ms); // I4
        let head = StoredHead { format, broker_timestamp_ms: broker_ms, index, messages, origin };
        // It lives as long as the entry, so it gets a small allocation of its own.
        let mut encoded = BytesMut::with_capacity(HEAD_BYTES);
        match sent {
            Some(sent) => head.encode_with_dedup_key(sent, &mut encoded),
            None => head.encode(&mut encoded),
        }
        (head, encoded.freeze())
    }
}

/// The deduplication key: the command's sequence ids and the producer's local name. A Pulsar replicator forwards messages of many
/// producers under one name, so the message's own values are used for it.
fn sequence_of_send<'a>(producer: &'a str, request: &PublishRequest, hints: &'a EntryView) -> Sequence<'a> {
    let stored = sequence_of(hints);
    if producer.starts_with(REPLICATOR_PREFIX) {
        return stored;
    }
    let highest = request.sequence_id.max(request.highest_sequence_id.unwrap_or(0));
    Sequence { producer, highest, ..stored }
}

/// Validates a message and extracts the metadata that the broker needs.
pub fn check(request: &PublishRequest, message_bytes_max: u32) -> Result<EntryView, BrokerError> {
    let body = &request.body;
    if let Some(highest) = request.highest_sequence_id
        && highest != 0
        && request.sequence_id > highest
    {
        let text = format!("sequence id {} is above the batch's highest sequence id {highest}", request.sequence_id);
        return Err((ErrorCode::Invalid, text));
    }
    let most = body_bytes_max(message_bytes_max);
    if body.len() as u64 > u64::from(most) {
        let text = format!(
            "message of {} bytes exceeds the maximum message size: maxMessageSize of the broker, the tenant or the topic is \
             {message_bytes_max}, and with metadata {most} bytes are taken; send smaller messages, enable chunking or raise it",
            body.len()
        );
        return Err((ErrorCode::NotAllowed, text));
    }
    entry::verify_checksum(request.format, body).map_err(|error| (ErrorCode::Checksum, error.to_string()))?;
    let hints = EntryView::validate(request.format, body).map_err(|error| (ErrorCode::Invalid, error.to_string()))?;
    api::message_size::check(body, &hints, message_bytes_max)?;
    Ok(hints)
}

impl Topic {
    /// Handles a published message. The session has checked that the producer id belongs to this topic.
    ///
    /// # Errors
    /// The condition that the message must wait for.
    pub fn handle_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        charge: Charge,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), Throttle> {
        // While closing: the client will get CloseProducer, and resends after it reconnects.
        if !self.is_ready() || self.publishing.is_closing() || self.producers.get(key).is_none() {
            return Ok(());
        }
        let hints = match self.check_publish(request, env.core) {
            Ok(hints) => hints,
            Err(error) => {
                self.reject_in_order(key, request, error, env);
                return Ok(());
            }
        };
        let bytes = request.body.len() as u64;
        self.admit_publish(key, hints.num_messages, bytes, charge, env)?;
        self.count_publish(key, &hints, bytes, env);
        let (sequence_id, highest_sequence_id) = (request.sequence_id, request.highest_sequence_id);
        let source = Source::Client { key, sequence_id, highest_sequence_id, only: self.named_regions(&hints) };
        let producer = self.producers.get(key).filter(|_| self.settings.policies.deduplication_enabled);
        let has_reconnected = producer.as_ref().is_some_and(|producer| producer.spec.epoch > 0);
        let sequence = producer.map(|producer| sequence_of_send(&producer.spec.name, request, &hints));
        if let Some(sequence) = sequence.filter(|_| has_reconnected && !self.links.out.is_empty()) {
            self.log.dedup.rewind_if_reused(sequence, |arrival| was_delayed(&self.links, arrival));
        }
        let is_conflict = sequence.is_some_and(|sequence| self.log.dedup.detect_name_conflict(sequence));
        if let Some(sequence) = sequence
            && self.log.dedup.push(sequence) == DedupResult::Duplicate
        {
            self.respond_in_order(source, bytes, env);
            return Ok(());
        }
        let stored = (batch_index(&hints), sequence.map(|sequence| OwnedSequence::of_send(sequence, &hints)));
        if is_conflict {
            self.record_name_conflict(key, env);
        }
        self.append(source, &hints, None, request.body.clone(), stored, env);
        Ok(())
    }

    fn check_publish(&self, request: &PublishRequest, core: &BrokerContext) -> Result<EntryView, BrokerError> {
        if self.terminated.is_some() {
            return Err((ErrorCode::Terminated, format!("topic {} is terminated", self.name)));
        }
        if core.is_log_full() {
            return Err((ErrorCode::Storage, LOG_FULL.to_owned()));
        }
        if let Some(reason) = self.rollover_error() {
            return Err((ErrorCode::Storage, reason));
        }
        core.check_format(request.format).map_err(|reason| (ErrorCode::NotAllowed, reason))?;
        let hints = check(request, self.settings.policies.limits.message_bytes)?;
        if self.settings.policies.encryption_required && !hints.has_encryption_keys {
            let text = format!("namespace {} requires encrypted messages", self.name.namespace());
            return Err((ErrorCode::Invalid, text));
        }
        if let Some(deliver_at_ms) = hints.deliver_at_ms {
            self.settings.check_delay(deliver_at_ms.saturating_sub_unsigned(hints.publish_time_ms))?;
        }
        Ok(hints)
    }

    /// Appends an entry from another region, already verified to be the exact successor.
    pub(crate) fn publish_replicated(&mut self, origin: Origin, data: &EntryData, env: &mut TopicEnv<'_>) -> bool {
        let Ok(hints) = EntryView::of(data) else { return false };
        if env.core.check_format(hints.format).is_err() {
            return false;
        }
        let body = data.body.clone();
        let stored = (batch_index(&hints), self.track_replicated(&hints, &body));
        self.append(Source::Link, &hints, Some(origin), body, stored, env)
    }

    fn count_publish(&mut self, key: ProducerKey, hints: &EntryView, bytes: u64, env: &mut TopicEnv<'_>) {
        let messages = hints.num_messages;
        env.ingress.charge(key.conn, bytes, env.out);
        self.meters.record_in(env.now.mono, messages, bytes);
        if let Some(producer) = self.producers.get(key) {
            producer.messages.record(env.now.mono, u64::from(messages));
            producer.bytes.record(env.now.mono, bytes);
            if let Some(chunk) = &hints.chunk {
                self.meters.record_chunk();
                producer.chunked.get_or_insert_default().record(env.now.mono, u64::from(chunk.id == 0));
            }
        }
    }

    fn append(
        &mut self,
        source: Source,
        hints: &EntryView,
        origin: Option<Origin>,
        body: Bytes,
        (batch_index, sequence): (i32, Option<OwnedSequence>),
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let bytes = body.len() as u64;
        let sent = sequence.as_ref().and_then(OwnedSequence::sent_as);
        let (head, encoded) = self.publishing.head(env.now.wall_ms, (hints.format, hints.num_messages), origin, sent);
        self.publishing.next_ctx += 1;
        let ctx = self.publishing.next_ctx;
        let traced = Traced::find(env.core, hints, &body);
        let data = match source {
            Source::Client { .. } if hints.format == EntryFormat::Pulsar => payload::verified_entry(encoded, body),
            _ => EntryData::new(encoded, body),
        };
        if let Err(refused) = self.ledger.add(env.now, ctx, data, &mut self.ledger_fx) {
            // The log's limits exceed what clients and other regions can have pending, so the log has stopped. Clients reconnect
            // and resend; none of these messages got a response.
            self.release(&source, bytes, env);
            self.abort(format!("the log rejected an entry: {refused}"), env);
            return false;
        }
        (self.publishing.next_index, self.publishing.broker_ms) = (head.index + 1, head.broker_timestamp_ms);
        let stored = Some(PendingEntry { ctx, head, batch_index, sequence, traced });
        self.publishing.pending.push_back(PendingPublish {
            source,
            bytes,
            stored,
            since: env.now.mono,
            on_close: None,
        });
        true
    }

    /// Clients match an error to their oldest pending message, so it must be sent in order.
    fn reject_in_order(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        error: BrokerError,
        env: &mut TopicEnv<'_>,
    ) {
        let error = Box::new(not_stored(key, request, error));
        if !self.publishing.is_awaited() {
            return self.respond_when_confirmed(
                ProducerResponse { key, kind: ResponseKind::Rejected(error), on_close: None },
                None,
                env,
            );
        }
        let bytes = REJECTED_BYTES_MIN.max(request.body.len() as u64);
        env.ingress.charge(key.conn, bytes, env.out);
        self.respond_in_order(Source::Rejected { key, error }, bytes, env);
    }

    /// Queues the response to a duplicate or rejected message behind all earlier publishes.
    fn respond_in_order(&mut self, source: Source, bytes: u64, env: &mut TopicEnv<'_>) {
        let pending = PendingPublish { source, bytes, stored: None, since: env.now.mono, on_close: None };
        if self.publishing.pending.is_empty() {
            self.respond(pending, None, env);
        } else {
            self.publishing.pending.push_back(pending);
        }
    }

    /// The log confirmed the oldest add.
    pub(crate) fn handle_persisted(&mut self, ctx: u64, position: Position, env: &mut TopicEnv<'_>) {
        let Some(pending) = self.publishing.pending.pop_front() else { return };
        let stored = pending.stored.as_ref();
        let expected = stored.map(|stored| stored.ctx);
        assert_eq!(expected, Some(ctx), "PublishQueue I1: the log confirms in the order of the adds");
        let is_dedup_on = self.settings.policies.deduplication_enabled;
        if let Some(stored) = stored {
            let now = StoredEntry {
                head: stored.head,
                batch_index: stored.batch_index,
                // Skip if deduplication was disabled meanwhile.
                sequence: stored.sequence.as_ref().filter(|_| is_dedup_on).map(OwnedSequence::as_ref),
            };
            self.log.observe_stored(position, &now);
            self.account.count_stored(position, &stored.head, pending.bytes);
            if let Some(traced) = &stored.traced {
                traced.stored(&self.name, position, &stored.head, env.now.mono.since(pending.since), env);
            }
        }
        self.meters.record_written(env.now.mono, env.now.mono.since(pending.since), pending.bytes);
        self.meters.last_publish_ms = env.now.wall_ms;
        let name = stored.and_then(|stored| stored.sequence.as_ref()).filter(|_| !self.awaiting_epoch.is_empty());
        let is_last_of_name = name.is_some_and(|sequence| !self.log.dedup.is_in_flight(&sequence.producer));
        self.respond(pending, Some(position), env); // I2
        if is_last_of_name {
            self.confirm_pending_producers(env);
        }
        while self.publishing.pending.front().is_some_and(|next| next.stored.is_none()) {
            if let Some(unstored) = self.publishing.pending.pop_front() {
                self.respond(unstored, None, env);
            }
        }
        self.log_grew = true;
        self.settle_termination(env);
    }

    /// The outcome of the pending adds is unknown, so they get no response: clients resend and links rewind. A closing producer
    /// does neither and gets its close event.
    pub(crate) fn handle_adds_unknown(&mut self, env: &mut TopicEnv<'_>) {
        for pending in std::mem::take(&mut self.publishing.pending) {
            self.release(&pending.source, pending.bytes, env);
            if let (Some(key), Some(then)) = (pending.source.producer(), pending.on_close) {
                env.out.emit(key.conn, *then);
            }
        }
        self.log.dedup.forget_unpersisted();
        self.reject_pending_producers("the topic is reloading; look it up again", env);
    }

    fn respond(&mut self, pending: PendingPublish, position: Option<Position>, env: &mut TopicEnv<'_>) {
        self.release(&pending.source, pending.bytes, env);
        match pending.source {
            Source::Client { key, sequence_id, highest_sequence_id, only } => {
                let kind = ResponseKind::Stored { sequence_id, highest_sequence_id, position };
                let response = ProducerResponse { key, kind, on_close: pending.on_close };
                self.respond_to_client(response, only, pending.since, env);
            }
            Source::Rejected { key, error } => {
                self.respond_when_confirmed(
                    ProducerResponse { key, kind: ResponseKind::Rejected(error), on_close: pending.on_close },
                    None,
                    env,
                );
            }
            Source::Link => self.handle_link_stored(env),
            Source::TimedOut => (),
        }
    }

    fn release(&mut self, source: &Source, bytes: u64, env: &mut TopicEnv<'_>) {
        if let Some(key) = source.producer() {
            env.ingress.release(key.conn, bytes, env.out); // I3
        }
    }

    /// The newest durable entry.
    pub(crate) fn last_entry(&self) -> Option<LastEntry> {
        self.log.last
    }
}

/// Rejects a message of a non-persistent topic immediately.
pub fn reject(env: &mut TopicEnv<'_>, key: ProducerKey, request: &PublishRequest, error: BrokerError) {
    env.out.emit(key.conn, not_stored(key, request, error));
}

fn not_stored(key: ProducerKey, request: &PublishRequest, (code, text): BrokerError) -> ClientEvent {
    let sequence_id = request.sequence_id.max(request.highest_sequence_id.unwrap_or(0));
    ClientEvent::SendError { producer_id: key.producer_id, sequence_id, code, text }
}
