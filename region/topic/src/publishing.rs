//! The write side of a topic: its producers, and their publishes from the send command to the receipt.

mod confirmation;
mod dedup_geo;
pub(crate) mod kafka;
pub mod producers;
pub mod queue;
mod receipts;
mod spans;

use crate::TopicEnv;
use crate::call::spec::send_close_producer;
use crate::log::dedup::Sequence;
use crate::log::state::{has_pulsar_sequence, sequence_of};
use crate::log::{TopicLog, imported};
use crate::publishing::confirmation::PendingProducers;
use crate::publishing::dedup_geo::deduplicate;
use crate::publishing::kafka::Batch;
use crate::publishing::producers::{Producer, Producers};
use crate::publishing::queue::admission::Publish;
use crate::publishing::queue::{NewEntry, OwnedSequence, PublishQueue, REPLICATOR_PREFIX, Source, check};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::producer_txn::TXN_OF_PRODUCER;
use api::request::{IMPORTER, KEEPS_OFFSETS, PublishRequest};
use api::txn::Access;
use base::EntryData;
use base::lazy_box::LazyBox;
use context::BrokerContext;
use context::broker_context::LOG_FULL;
use context::limits::{Charge, Throttle};
use context::outbox::TopicEvent;
use entry::{EntryFormat, EntryView};
use wire::stored::{Origin, StoredHead};

/// The producers of a topic and their pending publishes.
#[derive(Debug, Default)]
pub struct Publishing {
    pub producers: Producers,
    pub(crate) unconfirmed: LazyBox<PendingProducers>,
    pub queue: PublishQueue,
}

/// A client's message that is to be appended.
pub(crate) struct AcceptedPublish {
    pub(crate) source: Source,
    pub(crate) entry: NewEntry,
    /// Its producer's name is also in use in another region.
    pub(crate) is_conflict: bool,
}

/// The deduplication key: the command's sequence ids and the producer's local name. A Pulsar replicator forwards messages of many
/// producers under one name, so the message's own values are used for it.
fn sequence_of_send<'a>(producer: &'a str, request: &PublishRequest, view: &'a EntryView) -> Sequence<'a> {
    let stored = sequence_of(view);
    if producer.starts_with(REPLICATOR_PREFIX) {
        return stored;
    }
    let highest = request.sequence_id.max(request.highest_sequence_id.unwrap_or(0));
    Sequence { producer, highest, ..stored }
}

impl Publishing {
    /// Removes a producer and starts the idle time of its name.
    pub(crate) fn drop_producer(&mut self, key: ProducerKey, log: &mut TopicLog, env: &TopicEnv<'_>) {
        if let Some(producer) = self.producers.get(key) {
            log.mark_producer_idle(&producer.spec.name, env.now);
            log.schedule_dedup_expiry(env);
        }
        self.producers.remove(key);
    }

    pub(crate) fn disconnect_producers(&mut self, env: &mut TopicEnv<'_>) {
        for key in self.producers.take_all() {
            send_close_producer(key, env);
        }
        self.disconnect_waiting_producers(env);
    }

    /// Accepts no further message. A producer on the internal API first gets its pending receipts: it would otherwise send those
    /// messages again, without its client having seen a failure. Pulsar's clients are closed at once.
    pub(crate) fn close_producers_after_receipts(&mut self, env: &mut TopicEnv<'_>) {
        for key @ ProducerKey { conn, producer_id } in self.producers.take_all() {
            let closed = ClientEvent::ProducerClosed { producer_id };
            if env.out.wire_protocol(conn).is_none() && self.queue.close_after(key, closed).is_ok() {
                env.out.notify(TopicEvent::ProducerGone { conn, producer_id });
            } else {
                send_close_producer(key, env);
            }
        }
    }

    pub(crate) fn disconnect_waiting_producers(&mut self, env: &mut TopicEnv<'_>) {
        for spec in self.producers.take_waiting() {
            send_close_producer(spec.key, env);
        }
    }

    /// Validates, admits and deduplicates a message; `None` if it is not to be stored.
    ///
    /// # Errors
    /// The condition that the message must wait for.
    pub(crate) fn accept_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        charge: Charge,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<AcceptedPublish>, Throttle> {
        // While closing: the client will get CloseProducer, and resends after it reconnects.
        if !log.is_ready() || self.queue.is_closing() || self.producers.get(key).is_none() {
            return Ok(None);
        }
        let (view, imported_offset) = match self.check_publish(key, request, env.core, log) {
            Ok(checked) => checked,
            Err(error) => {
                self.queue.reject_in_order(key, request, error, log, links, env);
                return Ok(None);
            }
        };
        let is_kafka_producer = view.format == EntryFormat::Kafka
            && request.txn.is_none_or(|txn| txn == TXN_OF_PRODUCER)
            && env.out.wire_protocol(key.conn).is_none();
        if is_kafka_producer {
            return self.accept_kafka(key, Batch { request, view: &view }, charge, log, links, env);
        }
        if let Some(txn) = request.txn
            && let Err(error) = log.txns().check(txn, Access::Publish, self.role_of(key))
        {
            self.reject_transactional(key, request, error, log, links, env);
            return Ok(None);
        }
        let bytes = request.body.len() as u64;
        let publish = Publish { messages: view.num_messages, bytes, is_idempotent: false };
        self.admit_publish(key, publish, charge, log, env)?;
        self.count_publish(key, &view, bytes, log, env);
        index_if_delayed(&view, log, env);
        let PublishRequest { sequence_id, highest_sequence_id, .. } = *request;
        let only = self.queue.named_regions(&view, log);
        let source =
            Source::Client { key, sequence_id, highest_sequence_id, only, is_transactional: request.txn.is_some() };
        let Some(Producer { spec, .. }) = self.producers.get(key) else { return Ok(None) };
        let is_deduplicated = log.is_dedup_enabled() && has_pulsar_sequence(&view);
        let sequence = is_deduplicated.then(|| sequence_of_send(&spec.name, request, &view));
        let dedup = sequence.map(|sequence| deduplicate(sequence, spec, log, links)).unwrap_or_default();
        if dedup.is_duplicate {
            match request.txn.filter(|txn| !log.txns().has_entries(*txn)) {
                None => self.queue.respond_in_order(source, bytes, log, links, env),
                // The transaction has no entry yet, so this is not a resend. The earlier message with this id may have been
                // aborted, and a receipt would then lose this one.
                Some(txn) => {
                    let text = format!(
                        "sequence id {sequence_id} was already used outside transaction {txn}; use a higher one"
                    );
                    self.reject_transactional(key, request, (ErrorCode::NotAllowed, text), log, links, env);
                }
            }
            return Ok(None);
        }
        let is_import = spec.metadata.contains_key(IMPORTER);
        if is_import && let Some(sequence) = sequence {
            // Otherwise the name's idle time would start at the old publish time of the imported message.
            log.mark_producer_idle(sequence.producer, env.now);
        }
        let sequence = sequence.map(|sequence| OwnedSequence::of_send(sequence, &view));
        let mut entry = NewEntry::new(request.body.clone(), &view, sequence, request.txn, log, env.core);
        entry.imported_ms = is_import.then_some(view.publish_time_ms);
        entry.imported_offset = imported_offset;
        // The host of MQTT and AMQP asks for an fsync by repeating the sequence id, which older owners accept too.
        let is_requested = || highest_sequence_id == Some(sequence_id) && env.out.wire_protocol(key.conn).is_none();
        entry.awaits_fsync = log.settings().caching.is_some() && (spec.awaits_fsync() || is_requested());
        Ok(Some(AcceptedPublish { source, entry, is_conflict: dedup.has_name_conflict }))
    }

    /// Validates a message. Returns its metadata, and its first offset if the producer chooses it ([`KEEPS_OFFSETS`]).
    fn check_publish(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        core: &BrokerContext,
        log: &TopicLog,
    ) -> Result<(EntryView, Option<u64>), BrokerError> {
        let view = check_publish(request, core, log)?;
        let end = self.queue.next_index;
        if !self.producers.get(key).is_some_and(|producer| producer.spec.metadata.contains_key(KEEPS_OFFSETS)) {
            return Ok((view, None));
        }
        if request.sequence_id != end {
            let topic = log.name();
            let expected = request.sequence_id;
            let text = format!(
                "topic {topic} ends at offset {end}, and the import expects {expected}; stop its other producers"
            );
            return Err((ErrorCode::NotAllowed, text));
        }
        let offset = request.highest_sequence_id.unwrap_or(end);
        imported::check_offset(offset, log, core).map(|()| (view, Some(offset)))
    }

    fn role_of(&mut self, key: ProducerKey) -> Option<&str> {
        self.producers.get(key)?.spec.role.as_deref()
    }

    /// Rejects a message that its transaction cannot take. If the client cannot fail a single message, its producer is closed
    /// instead; it then reconnects and resends until the message times out.
    fn reject_transactional(
        &mut self,
        key: ProducerKey,
        request: &PublishRequest,
        error: BrokerError,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        let ProducerKey { conn, producer_id } = key;
        if env.out.library(conn).can_fail_one_message() {
            return self.queue.reject_in_order(key, request, error, log, links, env);
        }
        let (code, text) = error;
        env.out.emit(conn, ClientEvent::ConnectionError { code, text }); // The client logs it.
        self.drop_producer(key, log, env);
        env.out.notify(TopicEvent::ProducerGone { conn, producer_id });
        self.queue.close_in_order(key, ClientEvent::ProducerClosed { producer_id }, env);
    }

    /// Appends an entry from another region, already verified to be the exact successor; false if it is unreadable or its
    /// format is not accepted.
    pub(crate) fn publish_replicated(
        &mut self,
        origin: Origin,
        data: &EntryData,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<bool, String> {
        let Ok(view) = EntryView::of(data) else { return Ok(false) };
        if env.core.check_format(view.format).is_err() {
            return Ok(false);
        }
        index_if_delayed(&view, log, env);
        let sequence = self.track_replicated(&view, &data.body, log);
        // In the primary region the entry is late, and waits for no commit record.
        let is_standby = || env.core.is_mirror_of(log.name().namespace()) && env.core.is_format_12_enabled();
        let txn = StoredHead::txn_of(&data.head).filter(|_| is_standby());
        let mut entry = NewEntry::new(data.body.clone(), &view, sequence, txn, log, env.core);
        entry.origin_offset =
            crate::log::origin_offset::to_keep(&data.head, &view, self.queue.next_index, log, env.core);
        self.queue.append(Source::Link, Some(origin), entry, log, env).map(|()| true)
    }

    fn count_publish(
        &mut self,
        key: ProducerKey,
        view: &EntryView,
        bytes: u64,
        log: &mut TopicLog,
        env: &TopicEnv<'_>,
    ) {
        let messages = view.num_messages;
        log.meters_mut().record_in(env.now.mono, messages, bytes);
        if let Some(producer) = self.producers.get(key) {
            producer.messages.record(env.now.mono, u64::from(messages));
            producer.bytes.record(env.now.mono, bytes);
            if let Some(chunk) = &view.chunk {
                log.meters_mut().record_chunk();
                producer.chunked.get_or_insert_default().record(env.now.mono, u64::from(chunk.id == 0));
            }
        }
    }
}

/// The first message that is not due creates the topic's index of delayed messages, which then follows the log.
fn index_if_delayed(view: &EntryView, log: &mut TopicLog, env: &TopicEnv<'_>) {
    if view.deliver_at_ms.is_some_and(|at| at > env.now.wall_ms.cast_signed()) {
        log.ensure_delay_index();
    }
}

fn check_publish(request: &PublishRequest, core: &BrokerContext, log: &TopicLog) -> Result<EntryView, BrokerError> {
    if log.terminated().is_some() {
        return Err((ErrorCode::Terminated, format!("topic {} is terminated", log.name())));
    }
    if log.is_disk_full(core) {
        return Err((ErrorCode::Storage, LOG_FULL.to_owned()));
    }
    if let Some(reason) = log.rollover_error() {
        return Err((ErrorCode::Storage, reason));
    }
    core.check_format(request.format).map_err(|reason| (ErrorCode::NotAllowed, reason))?;
    let view = check(request, log.settings().policies.limits.message_bytes)?;
    if log.settings().policies.encryption_required && !view.has_encryption_keys {
        let text = format!("namespace {} requires encrypted messages", log.name().namespace());
        return Err((ErrorCode::Invalid, text));
    }
    if let Some(deliver_at_ms) = view.deliver_at_ms {
        log.settings().check_delay(deliver_at_ms.saturating_sub_unsigned(view.publish_time_ms))?;
    }
    Ok(view)
}
