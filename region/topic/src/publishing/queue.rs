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

pub(super) mod admission;
mod geo_durability;
mod new_entry;
mod overdue;
mod validation;

pub use validation::check;

pub(crate) use new_entry::{NewEntry, Provenance};
pub(crate) use validation::check_for_log;

use crate::TopicEnv;
use crate::accounting::account::Account;
use crate::log::dedup::{Chunk, Sequence};
use crate::log::state::{LastEntry, StoredEntry, batch_index, has_pulsar_sequence, sequence_of};
use crate::log::{TopicLog, origin_offset};
use crate::publishing::Publishing;
use crate::publishing::queue::geo_durability::{ProducerResponse, ResponseKind};
use crate::publishing::receipts::Receipts;
use crate::publishing::spans::Traced;
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent};
use api::publish::{PublishKind, PublishRequest, SequenceIds};
use base::{EntryData, Mono, Position, RegionName, TxnId};
use bytes::Bytes;
use entry::EntryView;
use entry::kafka::{self, ProducerSequence};
use std::collections::VecDeque;
use wire::payload::{self, RUN_BYTES_MAX, RUN_FRAME_BYTES_MAX};
use wire::stored::{DedupKey, EntryFormat, HeadExtension, LateOrigin, StoredHead};

/// A run of sends shares one allocation, so stored messages keep their rejected or duplicate neighbours in memory, which no budget
/// counts. After such a message, this many get allocations of their own. That bounds the waste to 16 bytes per entry.
const COPIES_AFTER_UNSTORED: u16 = (RUN_BYTES_MAX / 16) as u16;

/// Minimum bytes charged for a rejected message while its error is queued.
const REJECTED_BYTES_MIN: u64 = 256;

/// The party that waits for the outcome of an add.
#[derive(Clone, Debug)]
pub enum Source {
    Client {
        key: ProducerKey,
        ids: SequenceIds,
        /// The target regions, if the message names them and receipts wait for regions.
        only: Option<Box<[RegionName]>>,
        is_transactional: bool,
    },
    /// A Kafka producer, whose receipt has the offset.
    Kafka {
        key: ProducerKey,
        sequence: Option<ProducerSequence>,
        is_transactional: bool,
        has_append_time: bool,
    },
    /// A client whose message is rejected. The error follows the responses to its earlier messages.
    Rejected {
        key: ProducerKey,
        error: Box<ClientEvent>,
    },
    Link,
    /// The broker itself, which needs no response.
    Internal,
    /// The client no longer waits: it got an error for an overdue add, or was closed with the lease. The entry may still be stored.
    Abandoned,
}

impl Source {
    /// The producer that waits for a response.
    fn producer(&self) -> Option<ProducerKey> {
        match self {
            Self::Client { key, .. } | Self::Kafka { key, .. } | Self::Rejected { key, .. } => Some(*key),
            Self::Link | Self::Internal | Self::Abandoned => None,
        }
    }
}

/// An in-flight publish.
#[derive(Debug)]
struct PendingPublish {
    source: Source,
    bytes: u64,
    /// The bytes that count for its connection; none if they count for the journal.
    charged: u64,
    stored: Option<PendingEntry>,
    since: Mono,
    /// The producer's close event, sent after this response.
    on_close: Option<Box<ClientEvent>>,
}

/// Data for the log state once the entry is durable; absent for a duplicate, which is not stored.
#[derive(Debug)]
pub struct PendingEntry {
    /// An upper bound of its messages' timestamps, for the time index.
    latest_ms: u64,
    ctx: u64,
    head: StoredHead,
    batch_index: i32,
    sequence: Option<OwnedSequence>,
    idempotent: Option<ProducerSequence>,
    origin_offset: Option<u64>,
    late: Option<Box<LateOrigin>>,
    traced: Option<Box<Traced>>,
    txn: Option<TxnId>,
    is_copy: bool,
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
    pub(crate) fn new(sequence: Sequence<'_>) -> Self {
        Self {
            producer: sequence.producer.to_owned(),
            highest: sequence.highest,
            published_ms: sequence.published_ms,
            chunk: sequence.chunk.map(|chunk| (chunk.uuid.to_owned(), chunk.id, chunk.count)),
            differs_from_message: false,
        }
    }

    /// Like `new`, for a message from a client.
    pub(crate) fn of_send(sequence: Sequence<'_>, view: &EntryView) -> Self {
        let own = sequence_of(view);
        let differs_from_message = (own.producer, own.highest) != (sequence.producer, sequence.highest);
        Self { differs_from_message, ..Self::new(sequence) }
    }

    /// The key for the entry's head, if a replay could not take it from the message.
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
    pub(crate) next_index: u64,
    /// Broker timestamp of the last pending entry.
    pub(super) broker_ms: u64,
    /// Receipts of locally durable messages that wait for other regions.
    receipts: Receipts<ProducerResponse>,
    /// A producer's close is, or was, queued behind its receipts.
    has_closing_producers: bool,
    /// Set while the topic waits for these receipts in order to close: the deadline for closing.
    close_by: Option<Mono>,
    /// See [`COPIES_AFTER_UNSTORED`].
    copies_left: u16,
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
        let is_client = |source: &Source| matches!(source, Source::Client { .. } | Source::Kafka { .. });
        self.pending.iter().filter(|pending| is_client(&pending.source)).count() as u64
    }

    /// The number of pending entries up to the last one that is abandoned, or whose producer is gone.
    pub(crate) fn count_through_abandoned(&self, is_connected: impl Fn(ProducerKey) -> bool) -> u64 {
        let is_abandoned = |source: &Source| {
            matches!(source, Source::Abandoned) || source.producer().is_some_and(|key| !is_connected(key))
        };
        self.pending.iter().rposition(|pending| is_abandoned(&pending.source)).map_or(0, |last| last as u64 + 1)
    }

    /// Whether any producer waits for a response. Abandoned publishes precede all others.
    pub(crate) fn is_awaited(&self) -> bool {
        let mut from_clients =
            self.pending.iter().rev().filter(|pending| !matches!(pending.source, Source::Link | Source::Internal));
        from_clients.next().is_some_and(|last| last.source.producer().is_some())
    }

    /// Sends a producer's close event after the responses to its publishes, or now if none is in flight.
    pub(crate) fn close_in_order(&mut self, key: ProducerKey, event: ClientEvent, env: &mut TopicEnv<'_>) {
        self.copies_left = COPIES_AFTER_UNSTORED; // The rest of its run is dropped.
        if let Err(event) = self.close_after(key, event) {
            env.out.emit(key.conn, event);
        }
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

    /// Adds an entry to the log. After an error the caller must abort the topic.
    pub(crate) fn append(
        &mut self,
        source: Source,
        entry: NewEntry,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), String> {
        if log.is_copy_standby() {
            return Err("this region has a copy of the primary region's log, and cannot add to it".to_owned());
        }
        let head = self.head_for(&entry, log, env);
        let NewEntry { format, body, batch_index, time_ms, sequence, traced, txn, provenance, is_copy, .. } = entry;
        debug_assert_eq!(matches!(source, Source::Link), head.origin.is_some(), "only links append replicated entries");

        let origin_offset = match provenance {
            Provenance::Replicated { offset, .. } => offset,
            Provenance::Published { .. } | Provenance::Imported { .. } | Provenance::Late(_) | Provenance::Internal => {
                None
            }
        };
        let late = if let Provenance::Late(origin) = provenance { Some(origin) } else { None };
        let dedup_key = sequence.as_ref().and_then(OwnedSequence::sent_as);
        debug_assert!(dedup_key.is_none() || origin_offset.is_none(), "a head has room for one extension");
        let extension = match dedup_key {
            Some(key) => Some(HeadExtension::DedupKey(key)),
            None => origin_offset.map(HeadExtension::OriginOffset).or_else(|| late.map(HeadExtension::Late)),
        };
        let encoded = head.encoded(txn, extension);

        let body = self.detach_from_run(body);
        let bytes = body.len() as u64;
        let idempotent = kafka::sequence_of(format, &body);
        // Validation has verified the checksum of a client's message, so the body is not read again for the entry's checksum.
        let data = match source {
            Source::Client { .. } if format == EntryFormat::Pulsar => payload::verified_entry(encoded, body),
            Source::Kafka { .. } => kafka::verified_entry(encoded, body),
            _ => EntryData::new(encoded, body),
        };

        // A coordinator records that the entries of a transaction are stored, so they wait for the fsync too.
        let cached =
            provenance.allows_caching() && txn.is_none() && log.may_cache(&head, &data.body, self.next_index, env);
        self.next_ctx += 1;
        let ctx = self.next_ctx;
        if let Err(refused) = log.add(env.now, ctx, data, &head, txn, cached) {
            // The log's limits exceed what clients and other regions can have pending, so the log has stopped. Clients reconnect
            // and resend; none of these messages got a response.
            return Err(format!("the log rejected an entry: {refused}"));
        }
        self.next_index = head.index + 1;
        self.broker_ms = head.broker_timestamp_ms;

        // The journal has a window of its own, which admission has charged.
        let mut charged = 0;
        if !log.writes_to_journal() {
            charge(&source, bytes, env);
            charged = bytes;
        }
        let stored = Some(PendingEntry {
            ctx,
            head,
            latest_ms: time_ms,
            batch_index,
            sequence,
            idempotent,
            origin_offset,
            late: late.map(Box::new),
            traced,
            txn,
            is_copy,
        });
        self.pending.push_back(PendingPublish { source, bytes, charged, stored, since: env.now.mono, on_close: None });
        Ok(())
    }

    /// Chooses the offsets and the timestamp of the next entry.
    fn head_for(&self, entry: &NewEntry, log: &TopicLog, env: &TopicEnv<'_>) -> StoredHead {
        // Offsets may have gaps, but are never reused.
        let lowest_offset = match entry.provenance.kept_offset() {
            Some(offset) => offset,
            None => origin_offset::lowest_own(log, env.core),
        };
        let index = self.next_index.max(lowest_offset) + u64::from(entry.messages) - 1;

        // An imported entry keeps its publish time, unless that is in the future.
        let stored_ms = match entry.provenance {
            Provenance::Imported { publish_time_ms: Some(ms), .. } => ms.max(1).min(env.now.wall_ms),
            _ => env.now.wall_ms,
        };
        let broker_timestamp_ms = self.broker_ms.max(stored_ms); // I4

        let origin = match entry.provenance {
            Provenance::Replicated { origin, .. } => Some(origin),
            _ => None,
        };
        StoredHead { format: entry.format, broker_timestamp_ms, index, messages: entry.messages, origin }
    }

    /// Gives a small body an allocation of its own if a neighbour was not stored; see [`COPIES_AFTER_UNSTORED`].
    fn detach_from_run(&mut self, body: Bytes) -> Bytes {
        if self.copies_left == 0 {
            return body;
        }
        self.copies_left -= 1;
        if body.len() <= RUN_FRAME_BYTES_MAX { Bytes::copy_from_slice(&body) } else { body }
    }

    /// Clients match an error to their oldest pending message, so it must be sent in order.
    pub(crate) fn reject_in_order(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        error: BrokerError,
        log: &TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        self.copies_left = COPIES_AFTER_UNSTORED;
        let error = Box::new(not_stored(key, request, error));
        if !self.is_awaited() {
            let response = ProducerResponse { key, kind: ResponseKind::Rejected(error), on_close: None };
            return self.respond_when_confirmed(response, None, log, env);
        }
        let bytes = REJECTED_BYTES_MIN.max(request.body.len() as u64);
        self.respond_in_order(Source::Rejected { key, error }, bytes, log, links, env);
    }

    /// Queues the response to a duplicate or rejected message behind all earlier publishes.
    pub(crate) fn respond_in_order(
        &mut self,
        source: Source,
        bytes: u64,
        log: &TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        self.copies_left = COPIES_AFTER_UNSTORED;
        charge(&source, bytes, env);
        let pending =
            PendingPublish { source, bytes, charged: bytes, stored: None, since: env.now.mono, on_close: None };
        let Some(oldest) = self.pending.front() else { return self.respond(pending, None, log, links, env) };
        debug_assert!(oldest.stored.is_some(), "PublishQueue I1: a confirmation will release this response");
        self.pending.push_back(pending);
    }

    fn respond(
        &mut self,
        pending: PendingPublish,
        position: Option<Position>,
        log: &TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        release(&pending.source, pending.charged, env);
        let (key, kind, only) = match pending.source {
            Source::Client { key, ids, only, is_transactional } => {
                (key, ResponseKind::Stored { ids, position, is_transactional }, only)
            }
            Source::Kafka { key, sequence, is_transactional, has_append_time } => {
                let mut append_ms = None;
                let offset = match pending.stored {
                    Some(PendingEntry { head, .. }) => {
                        append_ms = has_append_time.then_some(head.broker_timestamp_ms);
                        Some(head.first_index())
                    }
                    None => offset_of_duplicate(sequence, log),
                };
                (key, ResponseKind::Offset { position, offset, append_ms, is_transactional }, None)
            }
            Source::Rejected { key, error } => (key, ResponseKind::Rejected(error), None),
            Source::Link => return links.handle_link_stored(log, env),
            Source::Internal | Source::Abandoned => return,
        };
        // Other links than those to exact copies send the entries of a transaction only when it has ended (`record_stable`).
        if let ResponseKind::Stored { position: Some(position), is_transactional, .. }
        | ResponseKind::Offset { position: Some(position), is_transactional, .. } = kind
            && (!is_transactional || log.is_copy_primary())
        {
            self.receipts.record_stored(pending.since, position);
        }
        self.respond_when_confirmed(ProducerResponse { key, kind, on_close: pending.on_close }, only, log, env);
    }
}

impl Publishing {
    /// Appends an entry of the broker's own in Pulsar's format, without a response or quota. Returns the message index after it.
    /// After an error the caller must abort the topic.
    pub fn append_internal(&mut self, body: Bytes, log: &mut TopicLog, env: &mut TopicEnv<'_>) -> Result<u64, String> {
        let view = EntryView::validate(EntryFormat::Pulsar, &body).map_err(|error| error.to_string())?;
        let entry = NewEntry::new(body, &view, Provenance::Internal, None, None, log, env.core);
        self.queue.append(Source::Internal, entry, log, env)?;
        Ok(self.queue.next_index)
    }

    /// Like [`Self::append_internal`], for the copy of a hidden entry. Its producer's sequence id is not counted again.
    pub(crate) fn append_copy(
        &mut self,
        copy: EntryData,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<u64, String> {
        let view = EntryView::of(&copy).map_err(|error| error.to_string())?;
        super::index_if_delayed(&view, log, env);
        // Without a key of its own, a replay would count the copy for the original's producer.
        let sequence = Sequence { producer: entry::late::PROPERTY, highest: 0, published_ms: 0, chunk: None };
        let sequence = has_pulsar_sequence(&view).then(|| OwnedSequence::of_send(sequence, &view));
        let entry = NewEntry::new(copy.body, &view, Provenance::Internal, sequence, None, log, env.core);
        self.queue.append(Source::Internal, entry, log, env)?;
        Ok(self.queue.next_index)
    }

    /// The log confirmed the oldest add.
    pub(crate) fn handle_persisted(
        &mut self,
        ctx: u64,
        position: Position,
        log: &mut TopicLog,
        account: &mut Account,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        let Some(pending) = self.queue.pending.pop_front() else { return };
        let Some(stored) = pending.stored.as_ref().filter(|stored| stored.ctx == ctx) else {
            panic!("PublishQueue I1: the log confirms in the order of the adds, but {ctx} is not the oldest")
        };
        let entry = StoredEntry {
            head: stored.head,
            batch_index: stored.batch_index,
            // Skip if deduplication was disabled meanwhile.
            sequence: stored.sequence.as_ref().filter(|_| log.is_dedup_enabled()).map(OwnedSequence::as_ref),
            idempotent: stored.idempotent,
            origin_offset: stored.origin_offset,
            late: stored.late.as_deref(),
            txn: stored.txn,
            bytes: pending.bytes,
            latest_ms: stored.latest_ms,
            latency: env.now.mono.since(pending.since),
        };
        // The state comes first, because the responses below read it: the stable position, and the offsets of duplicates.
        log.handle_stored(position, &entry, env);
        account.count_stored(position, &entry.head, entry.bytes, stored.is_copy);
        if let Some(traced) = &stored.traced {
            traced.stored(log.name(), position, &entry.head, entry.latency, env);
        }
        // A new producer waits until no message under its name is in flight.
        let is_last_of_name = !self.unconfirmed.is_empty()
            && stored.sequence.as_ref().is_some_and(|sequence| !log.state().dedup.is_in_flight(&sequence.producer));
        self.queue.respond(pending, Some(position), log, links, env); // I2
        if is_last_of_name {
            self.confirm_pending_producers(log, env);
        }
        // Duplicates and rejected messages that waited behind this entry get their responses now.
        while let Some(unstored) = self.queue.pending.pop_front_if(|next| next.stored.is_none()) {
            self.queue.respond(unstored, None, log, links, env);
        }
    }

    /// The outcome of the pending adds is unknown, so they get no response: clients resend and links rewind. A closing producer
    /// does neither and gets its close event.
    pub(crate) fn handle_adds_unknown(&mut self, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        for pending in std::mem::take(&mut self.queue.pending) {
            release(&pending.source, pending.charged, env);
            if let (Some(key), Some(then)) = (pending.source.producer(), pending.on_close) {
                env.out.emit(key.conn, *then);
            }
        }
        log.release_reserved_sequences();
        self.reject_pending_producers("the topic is reloading; look it up again", env);
    }
}

/// The offset at which a Kafka producer's batch was first stored, unless it is forgotten.
fn offset_of_duplicate(sequence: Option<ProducerSequence>, log: &TopicLog) -> Option<u64> {
    let idempotence = log.state().idempotence.as_used()?;
    idempotence.offset_of(sequence?)
}

fn charge(source: &Source, bytes: u64, env: &mut TopicEnv<'_>) {
    if let Some(key) = source.producer() {
        env.ingress.charge(key.conn, bytes, env.out);
    }
}

fn release(source: &Source, bytes: u64, env: &mut TopicEnv<'_>) {
    if let Some(key) = source.producer() {
        env.ingress.release(key.conn, bytes, env.out); // I3
    }
}

/// Rejects a message of a non-persistent topic immediately.
pub fn reject(env: &mut TopicEnv<'_>, key: ProducerKey, request: &PublishRequest, error: BrokerError) {
    env.out.emit(key.conn, not_stored(key, request, error));
}

fn not_stored(key: ProducerKey, request: &PublishRequest, (code, text): BrokerError) -> ClientEvent {
    let sequence_id = match request.kind {
        PublishKind::Message(message) => message.numbering.sequence_ids().last(),
        // Kafka's producers match responses by their order.
        PublishKind::Kafka(_) => 0,
    };
    ClientEvent::SendError { producer_id: key.producer_id, sequence_id, code, text }
}
