//! Publishes of Kafka's producers: they are checked by producer id, and their receipts have offsets.
//!
//! A Kafka entry that arrives tagged on a Pulsar connection, as in a restore, takes the ordinary path and is not checked.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::dedup::DedupResult;
use crate::publishing::queue::{NewEntry, Source};
use crate::publishing::{AcceptedPublish, Publishing};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::BrokerError;
use api::producer_txn::ProducerEpoch;
use api::request::PublishRequest;
use api::txn::Access;
use context::BrokerContext;
use context::limits::{Charge, Throttle};
use entry::{EntryView, kafka};

impl Publishing {
    /// Continues [`Publishing::accept_publish`] for a valid batch.
    pub(super) fn accept_kafka(
        &mut self,
        key: ProducerKey,
        (request, hints): (&PublishRequest, &EntryView),
        charge: Charge,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<AcceptedPublish>, Throttle> {
        let sequence = kafka::sequence_of(request.format, &request.body);
        let txn = request.txn.map(|_| {
            let producer = sequence.map(|own| ProducerEpoch { id: own.producer_id, epoch: own.epoch });
            log.txns.check_producer(producer.unwrap_or_default(), Access::Publish, self.role_of(key))
        });
        let result = sequence.map_or(Ok(DedupResult::New), |sequence| check_sequence(sequence, log, env.core));
        let (txn, result) = match txn.transpose().and_then(|txn| Ok((txn, result?))) {
            Ok(checked) => checked,
            Err(error) => {
                self.queue.reject_in_order(key, request, error, log, links, env);
                return Ok(None);
            }
        };
        let bytes = request.body.len() as u64;
        self.admit_publish(key, (hints.num_messages, bytes), sequence.is_some(), charge, log, env)?;
        self.count_publish(key, hints, bytes, log, env);
        let source = Source::Kafka { key, sequence, is_transactional: txn.is_some() };
        if result == DedupResult::Duplicate {
            self.queue.respond_in_order(source, bytes, log, links, env);
            return Ok(None);
        }
        if let Some(sequence) = sequence {
            log.state.idempotence.push(sequence);
        }
        let entry = NewEntry::new(request.body.clone(), hints, None, txn, env.core);
        Ok(Some(AcceptedPublish { source, entry, is_conflict: false }))
    }
}

/// A producer that has moved here without a switchover may have left batches behind. librdkafka would not survive their rejection.
fn check_sequence(
    batch: kafka::ProducerSequence,
    log: &TopicLog,
    core: &BrokerContext,
) -> Result<DedupResult, BrokerError> {
    let is_unplanned = || core.primary_record(log.name.namespace()).is_none_or(|record| record.step == 0);
    match log.state.idempotence.check(batch) {
        Err(_) if log.state.idempotence.continues_remote(batch) && is_unplanned() => Ok(DedupResult::New),
        checked => checked,
    }
}
