//! The write side of a topic: its producers, and their publishes from the send command to the receipt.

mod confirmation;
mod dedup_geo;
pub(crate) mod kafka;
mod message;
pub mod producers;
pub mod queue;
mod receipts;
mod spans;

use crate::TopicEnv;
use crate::call::spec::{ProducerSpec, send_close_producer};
use crate::log::{TopicLog, origin_offset};
use crate::publishing::confirmation::PendingProducers;
use crate::publishing::kafka::Batch;
use crate::publishing::message::Message;
use crate::publishing::producers::Producers;
use crate::publishing::queue::{NewEntry, Provenance, PublishQueue, Source, check_for_log};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::ClientEvent;
use api::publish::{PublishKind, PublishRequest};
use base::EntryData;
use base::lazy_box::LazyBox;
use context::limits::{Charge, Throttle};
use context::outbox::TopicEvent;
use entry::EntryView;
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

    /// Like [`Self::disconnect_producers`], except for the active producers that `stays` selects.
    pub(crate) fn disconnect_producers_unless(
        &mut self,
        stays: impl Fn(&ProducerSpec) -> bool,
        env: &mut TopicEnv<'_>,
    ) {
        let leaving = self.producers.iter().filter(|producer| !stays(&producer.spec));
        let keys: Vec<_> = leaving.map(|producer| producer.spec.key).collect();
        for key in keys {
            self.producers.remove(key);
            send_close_producer(key, env);
        }
        self.disconnect_waiting_producers(env);
    }

    /// Accepts no further message. A producer on the internal API first gets its pending receipts: it would otherwise send those
    /// messages again, without its client having seen a failure. Pulsar's clients are closed at once.
    pub(crate) fn close_producers_after_receipts(&mut self, env: &mut TopicEnv<'_>) {
        for key @ ProducerKey { conn, producer_id } in self.producers.take_all() {
            if env.out.wire_protocol(conn).is_some() {
                send_close_producer(key, env);
                continue;
            }
            match self.queue.close_after(key, ClientEvent::ProducerClosed { producer_id }) {
                Ok(()) => env.out.notify(TopicEvent::ProducerGone { conn, producer_id }),
                Err(_) => send_close_producer(key, env),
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
    /// The condition that the message must wait for. The session then calls this again with the same message.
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
        if !log.is_ready() || self.queue.is_closing() || !self.producers.contains(key) {
            return Ok(None);
        }

        let view = match check_for_log(request, self.queue.next_index, log, env.core) {
            Ok(view) => view,
            Err(error) => {
                self.queue.reject_in_order(key, request, error, log, links, env);
                return Ok(None);
            }
        };
        match &request.kind {
            PublishKind::Message(publish) => {
                self.accept_message(key, Message { request, publish, view: &view }, charge, log, links, env)
            }
            PublishKind::Kafka(publish) => {
                self.accept_kafka(key, Batch { request, publish, view: &view }, charge, log, links, env)
            }
        }
    }

    fn role_of(&mut self, key: ProducerKey) -> Option<&str> {
        self.producers.get(key)?.spec.role.as_deref()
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
        let offset = origin_offset::to_keep(&data.head, &view, self.queue.next_index, log, env.core);
        let provenance = Provenance::Replicated { origin, offset };

        let entry = NewEntry::new(data.body.clone(), &view, provenance, sequence, txn, log, env.core);
        self.queue.append(Source::Link, entry, log, env)?;
        Ok(true)
    }

    /// Appends an entry from the tail of a former primary's log. After an error the caller must abort the topic.
    pub(crate) fn append_late(
        &mut self,
        data: EntryData,
        origin: wire::stored::LateOrigin,
        log: &mut TopicLog,
        env: &mut TopicEnv<'_>,
    ) -> Result<(), String> {
        let view = EntryView::of(&data).map_err(|error| error.to_string())?;
        index_if_delayed(&view, log, env);
        let sequence = self.track_replicated(&view, &data.body, log);
        if let Some(batch) = entry::kafka::sequence_of(view.format, &data.body) {
            log.reserve_late_kafka_sequence(batch);
        }
        let entry = NewEntry::new(data.body, &view, Provenance::Late(origin), sequence, None, log, env.core);
        self.queue.append(Source::Internal, entry, log, env)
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
