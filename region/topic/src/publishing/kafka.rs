//! Publishes of Kafka's producers: they are checked by producer id, and their receipts have offsets.
//!
//! A Kafka entry that arrives tagged on a Pulsar connection, as in a restore, takes the ordinary path and is not checked.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::dedup::DedupResult;
use crate::publishing::queue::admission::Publish;
use crate::publishing::queue::{NewEntry, Provenance, Source};
use crate::publishing::{AcceptedPublish, Publishing};
use crate::replication::links::Links;
use api::client::ProducerKey;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::producer_txn::ProducerEpoch;
use api::publish::{KafkaPublish, PublishRequest};
use api::txn::Access;
use base::TxnId;
use context::BrokerContext;
use context::limits::{Charge, Throttle};
use entry::{EntryView, kafka};
use tenancy::accounts::Growth;
use wire::payload::PULSAR_BATCH_MESSAGES_MAX;

/// A validated record batch.
#[derive(Clone, Copy)]
pub(super) struct Batch<'a> {
    pub request: &'a PublishRequest,
    pub publish: &'a KafkaPublish,
    pub view: &'a EntryView,
}

impl Publishing {
    /// Continues [`Publishing::accept_publish`] for a valid batch.
    pub(super) fn accept_kafka(
        &mut self,
        key: ProducerKey,
        batch @ Batch { request, publish, view }: Batch<'_>,
        charge: Charge,
        log: &mut TopicLog,
        links: &mut Links,
        env: &mut TopicEnv<'_>,
    ) -> Result<Option<AcceptedPublish>, Throttle> {
        let sequence = kafka::sequence_of(view.format, &request.body);
        let role = if publish.is_transactional { self.role_of(key) } else { None };
        let (txn, result) = match check_batch(batch, sequence, role, log, env) {
            Ok(checked) => checked,
            Err(error) => {
                if matches!(error.0, ErrorCode::Invalid | ErrorCode::InvalidTimestamp) {
                    let rules = Box::new(record_rules(log, env.now.wall_ms));
                    env.out.emit(key.conn, ClientEvent::RecordRules { producer_id: key.producer_id, rules });
                }
                self.queue.reject_in_order(key, request, error, log, links, env);
                return Ok(None);
            }
        };

        // A batch that must wait comes here again. So it is counted, and reserves its sequence numbers, only after its admission.
        let bytes = request.body.len() as u64;
        let is_idempotent = sequence.is_some();
        let admitted = Publish { messages: view.num_messages, bytes, is_idempotent };
        self.admit_publish(key, admitted, charge, log, links, env)?;
        self.count_publish(key, view, bytes, log, env);

        let has_append_time = log.settings().kafka.is_some_and(|configs| configs.uses_append_time);
        let source = Source::Kafka { key, sequence, is_transactional: txn.is_some(), has_append_time };
        if result == DedupResult::Duplicate {
            self.queue.respond_in_order(source, bytes, log, links, env);
            return Ok(None);
        }
        if let Some(sequence) = sequence {
            log.reserve_kafka_sequence(sequence);
        }

        // The same time as in the entry's head, so it never decreases.
        let append_ms = self.queue.broker_ms.max(env.now.wall_ms);
        let body =
            if has_append_time { kafka::with_append_time(&request.body, append_ms) } else { request.body.clone() };
        let provenance = Provenance::Published { awaits_fsync: false };
        let mut entry = NewEntry::new(body, view, provenance, None, txn, log, env.core);
        if has_append_time {
            entry.time_ms = append_ms;
        }
        Ok(Some(AcceptedPublish { source, entry, is_conflict: false }))
    }
}

/// Returns the batch's transaction, and whether the batch is a duplicate.
fn check_batch(
    batch: Batch<'_>,
    sequence: Option<kafka::ProducerSequence>,
    role: Option<&str>,
    log: &TopicLog,
    env: &TopicEnv<'_>,
) -> Result<(Option<TxnId>, DedupResult), BrokerError> {
    let mut txn = None;
    if batch.publish.is_transactional {
        let producer = sequence.map(|own| ProducerEpoch { id: own.producer_id, epoch: own.epoch }).unwrap_or_default();
        txn = Some(log.txns().check_producer(producer, Access::Publish, role)?);
        // The batch does not name its transaction, and the one that is open here may have committed in the former primary.
        if log.is_recovering() {
            let text = format!("topic {} is recovering its transactions after a failover; try again", log.name());
            return Err((ErrorCode::NotReady, text));
        }
    }
    check_replicas(log, env.core)?;
    // The topic remembers each idempotent producer, so beyond a minimum a new one needs room in the tenant's memory.
    let known = &log.state().idempotence;
    if known.producer_count() >= crate::SEQUENCES_MIN && sequence.is_some_and(|own| !known.knows(own.producer_id)) {
        env.core
            .check_growth(env.now.mono, log.name(), Growth::Traffic)
            .map_err(|text| (ErrorCode::NotAllowed, text))?;
    }
    let result = match sequence {
        Some(sequence) => check_sequence(sequence, log, env.core)?,
        None => DedupResult::New,
    };
    // A duplicate is stored already, so it gets its receipt even if the configs have changed since.
    if result == DedupResult::New {
        check_configs(batch, log, env)?;
    }
    Ok((txn, result))
}

/// Checks a new batch against the topic's Kafka configs, and the region's data format.
fn check_configs(
    Batch { request, publish, view }: Batch<'_>,
    log: &TopicLog,
    env: &TopicEnv<'_>,
) -> Result<(), BrokerError> {
    let topic = log.name();
    if log.settings().is_kafka_compacted() && publish.records.has_keyless {
        let text = format!(
            "{topic} is compacted, and compaction removes records without a key; give every record a key, or set \
             cleanup.policy=delete"
        );
        return Err((ErrorCode::Invalid, text));
    }
    if view.num_messages > PULSAR_BATCH_MESSAGES_MAX && !env.core.is_format_11_enabled() {
        let text = format!(
            "a batch for {topic} has {} records, and some node of this region reads at most {PULSAR_BATCH_MESSAGES_MAX}; send \
             smaller batches, or upgrade every node",
            view.num_messages
        );
        return Err((ErrorCode::TooLarge, text));
    }
    let Some(configs) = log.settings().kafka else { return Ok(()) };
    let bytes = request.body.len();
    let bytes_max = log.settings().policies.limits.message_bytes;
    if configs.limits_batches && bytes > bytes_max as usize {
        let text = format!(
            "a batch of {bytes} bytes exceeds max.message.bytes={bytes_max} of {topic}; send smaller batches or raise it"
        );
        return Err((ErrorCode::TooLarge, text));
    }
    if configs.uses_append_time {
        return Ok(());
    }

    let now_ms = env.now.wall_ms;
    let earliest_ms = publish.records.earliest_ms.unwrap_or(now_ms);
    let latest_ms = view.publish_time_ms;
    let bounds = [
        ("before", now_ms.saturating_sub(earliest_ms), configs.before_ms_max),
        ("after", latest_ms.saturating_sub(now_ms), configs.after_ms_max),
    ];
    for (side, ms, max) in bounds {
        if let Some(max) = max.filter(|max| ms > *max) {
            let text = format!(
                "a record's timestamp is {ms} ms {side} the node's time, and {topic} has message.timestamp.{side}.max.ms={max}; \
                 correct the timestamp or raise it"
            );
            return Err((ErrorCode::InvalidTimestamp, text));
        }
    }
    Ok(())
}

/// The rules of [`check_configs`] that single records can break.
fn record_rules(log: &TopicLog, now_ms: u64) -> kafka::RecordRules {
    let configs = log.settings().kafka.filter(|configs| !configs.uses_append_time);
    let earliest_ms = configs.and_then(|configs| configs.before_ms_max).map_or(0, |max| now_ms.saturating_sub(max));
    let latest_ms = configs.and_then(|configs| configs.after_ms_max).map_or(u64::MAX, |max| now_ms.saturating_add(max));
    kafka::RecordRules { needs_key: log.settings().is_kafka_compacted(), timestamps_ms: earliest_ms..=latest_ms }
}

/// Enforces `min.insync.replicas`. Duplicates are checked too, because a new owner may have recovered them from fewer replicas.
fn check_replicas(log: &TopicLog, core: &BrokerContext) -> Result<(), BrokerError> {
    let required = (log.settings().acks_min() as usize).min(core.nodes);
    let writable = core.bookies.len();
    let topic = log.name();
    if required > 1 && writable < required {
        let text = format!(
            "{topic} needs {required} replicas in sync, and {writable} nodes take writes; start the others or lower \
             min.insync.replicas"
        );
        return Err((ErrorCode::NotEnoughReplicas, text));
    }
    Ok(())
}

/// Warns if the region has too few nodes for a topic's replicas. Kafka refuses such a topic, but older versions accepted it.
pub(crate) fn warn_of_missing_replicas(log: &TopicLog, env: &mut TopicEnv<'_>) {
    let Some(configs) = log.settings().kafka.filter(|_| log.partition() <= 0 && !log.settings().is_object) else {
        return;
    };
    let stored = log.settings().replication(env.core).write_quorum();
    if u32::from(configs.replicas) > stored {
        let text = format!(
            "topic {} has replication factor {} and min.insync.replicas={}, but this region can store only {stored} of its \
             replicas, and acknowledges records without the others; add nodes",
            log.name().partitioned(),
            configs.replicas,
            configs.min_insync
        );
        env.out.alarm(text);
    }
}

/// A producer that has moved here without a switchover may have left batches behind. librdkafka would not survive their rejection.
fn check_sequence(
    batch: kafka::ProducerSequence,
    log: &TopicLog,
    core: &BrokerContext,
) -> Result<DedupResult, BrokerError> {
    let may_leave_gap = || {
        let record = core.primary_record(log.name().namespace());
        let is_switchover = record.is_some_and(|record| record.step > 0 && !record.failed_over);
        log.state().idempotence.continues_remote(batch, is_switchover)
    };
    match log.state().idempotence.check(batch) {
        Err(_) if may_leave_gap() => Ok(DedupResult::New),
        checked => checked,
    }
}
