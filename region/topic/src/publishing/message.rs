//! Publishes of all protocols but Kafka's: they are deduplicated by producer name and sequence id, and their receipts have positions.

use crate::TopicEnv;
use crate::call::spec::ProducerSpec;
use crate::log::TopicLog;
use crate::log::dedup::Sequence;
use crate::log::state::{has_pulsar_sequence, sequence_of};
use crate::publishing::dedup_geo::deduplicate;
use crate::publishing::producers::Producer;
use crate::publishing::queue::admission::Publish;
use crate::publishing::queue::{NewEntry, OwnedSequence, Provenance, Source};
use crate::publishing::{AcceptedPublish, Publishing, index_if_delayed};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::publish::{MessagePublish, Numbering, PublishRequest, SequenceIds, is_marked_as_copy};
use api::txn::Access;
use context::limits::{Charge, Throttle};
use context::outbox::TopicEvent;
use entry::EntryView;

/// A validated message or batch.
#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    pub request: &'a PublishRequest,
    pub publish: &'a MessagePublish,
    pub view: &'a EntryView,
}

impl Publishing {
    /// Continues [`Publishing::accept_publish`] for a valid message.
    pub(super) fn accept_message(
        &mut self,
        key: ProducerKey,
        message @ Message { request, publish, view }: Message<'_>,
        charge: Charge,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<AcceptedPublish>, Throttle> {
        if let Some(txn) = publish.txn
            && let Err(error) = log.txns().check(txn, Access::Publish, self.role_of(key))
        {
            self.reject_transactional(key, request, error, log, links, env);
            return Ok(None);
        }

        // A message that must wait comes here again. So it is counted, and reserves its sequence id, only after its admission.
        let bytes = request.body.len() as u64;
        let admitted = Publish { messages: view.num_messages, bytes, is_idempotent: false };
        self.admit_publish(key, admitted, charge, log, links, env)?;
        self.count_publish(key, view, bytes, log, env);
        index_if_delayed(view, log, env);

        let ids = publish.numbering.sequence_ids();
        let only = self.queue.named_regions(view, log);
        let source = Source::Client { key, ids, only, is_transactional: publish.txn.is_some() };
        let Some(Producer { spec, .. }) = self.producers.get(key) else { return Ok(None) };
        let provenance = provenance_of(publish, view, spec);
        let is_copy = spec.options.is_host && is_marked_as_copy(&request.body);

        let mut stored_sequence = None;
        let mut is_conflict = false;
        if log.is_dedup_enabled() && has_pulsar_sequence(view) {
            let sequence = sequence_of_send(spec, ids, view);
            let check = deduplicate(sequence, spec, log, links);
            if check.is_duplicate {
                self.respond_to_duplicate(key, message, source, log, links, env);
                return Ok(None);
            }
            if spec.options.is_importer {
                // Otherwise the name's idle time would start at the old publish time of the imported message.
                log.mark_producer_idle(sequence.producer, env.now);
            }
            stored_sequence = Some(OwnedSequence::of_send(sequence, view));
            is_conflict = check.has_name_conflict;
        }

        let mut entry =
            NewEntry::new(request.body.clone(), view, provenance, stored_sequence, publish.txn, log, env.core);
        entry.is_copy = is_copy;
        Ok(Some(AcceptedPublish { source, entry, is_conflict }))
    }

    fn respond_to_duplicate(
        &mut self,
        key: ProducerKey,
        Message { request, publish, .. }: Message<'_>,
        source: Source,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) {
        // If the transaction has no entry yet, this is not a resend. The earlier message with this id may have been aborted, and a
        // receipt would then lose this one.
        if let Some(txn) = publish.txn
            && !log.txns().has_entries(txn)
        {
            let sequence_id = publish.numbering.sequence_ids().first;
            let text =
                format!("sequence id {sequence_id} was already used outside transaction {txn}; use a higher one");
            return self.reject_transactional(key, request, (ErrorCode::NotAllowed, text), log, links, env);
        }
        self.queue.respond_in_order(source, request.body.len() as u64, log, links, env);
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
}

/// The deduplication key: the command's sequence ids and the producer's local name. For a Pulsar replicator they do not identify the
/// message, so its own values are used.
fn sequence_of_send<'a>(producer: &'a ProducerSpec, ids: SequenceIds, view: &'a EntryView) -> Sequence<'a> {
    let stored = sequence_of(view);
    if producer.is_pulsar_replicator() {
        return stored;
    }
    Sequence { producer: &producer.name, highest: ids.last(), ..stored }
}

fn provenance_of(publish: &MessagePublish, view: &EntryView, producer: &ProducerSpec) -> Provenance {
    let publish_time_ms = producer.options.is_importer.then_some(view.publish_time_ms);
    match publish.numbering {
        Numbering::Offsets(offsets) => Provenance::Imported { publish_time_ms, offset: Some(offsets.first()) },
        Numbering::Sequence(_) if producer.options.is_importer => {
            Provenance::Imported { publish_time_ms, offset: None }
        }
        Numbering::Sequence(_) => {
            Provenance::Published { awaits_fsync: publish.awaits_fsync || producer.options.awaits_fsync }
        }
    }
}
