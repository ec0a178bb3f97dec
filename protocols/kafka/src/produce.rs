//! Produce requests. The connection has one producer for each partition that it writes to.
//!
//! Several requests may be in progress. With any `acks`, a batch is acknowledged once it is durable.
//!
//! **Invariants**
//! - I1  a partition's batches reach its topic in the order of their requests.
//! - I2  every batch gets exactly one outcome: the topic responds in order, or closes the producer.
//! - I3  one step decompresses at most one batch, so a request full of small bombs does not hold its thread.
//! - I4  if an idempotent batch is lost with its partition, the batches in flight behind it fail too. The topic accepts
//!   any sequence from an unknown producer, and a gap from one that has failed over, so they would overtake the retry.
//!   Batches fail until the sequence numbers stop rising: a client begins each retry with its oldest batch. That need not be the
//!   lost one, which another node may have stored meanwhile.
//! - I5  from version 12, the first batch of a transaction waits until its partition is added, and so do the batches behind it.

use crate::errors::{self, Error};
use crate::frame::{Header, OWN_BUFFER_BYTES, Response};
use crate::scope::{self, Fallible, Scope};
use crate::task::{Output, Task, Tasks};
use crate::throttle::ThrottleTime;
use crate::transactions;
use api::client::HANDLES_MAX;
use api::event::{BrokerError, ClientEvent, ErrorCode};
use api::producer_txn::{ProducerEpoch, TRANSACTIONAL_ID_BYTES_MAX};
use api::publish::{KafkaPublish, PublishKind};
use api::request::{ClientRequest, CreateProducer, PublishRequest};
use bytes::Bytes;
use entry::EntryFormat;
use entry::kafka::{RecordFault, RecordRules, RecordSummary};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::produce_response::{
    BatchIndexAndErrorMessage, PartitionProduceResponse, TopicProduceResponse,
};
use kafka_protocol::messages::{ProduceRequest, ProduceResponse};
use kafka_protocol::protocol::StrBytes;
use std::collections::{BTreeMap, VecDeque};

/// Requests in progress, and their bytes, at which the connection stops reading.
const REQUESTS_MAX: usize = 1_024;
const BYTES_MAX: usize = 8 << 20;
/// Replaces [`BYTES_MAX`] once the connection has written to a topic of the storage class `object`.
const OBJECT_BYTES_MAX: usize = 64 << 20;

/// In one response. A small compressed batch can have very many records.
const RECORD_ERRORS_MAX: usize = 1_000;

/// A request that waits for the outcomes of its batches.
struct Pending {
    header: Header,
    wants_response: bool,
    response: ProduceResponse,
    missing: usize,
    bytes: usize,
    record_errors: usize,
}

/// Where a batch's outcome goes: the request's number, and the indexes in its response.
#[derive(Clone, Copy)]
struct Slot {
    request: u64,
    topic: usize,
    partition: usize,
}

/// A stored batch.
#[derive(Clone, Copy)]
pub(crate) struct Receipt {
    /// `None` for a duplicate whose offset is forgotten.
    pub offset: Option<u64>,
    pub append_ms: Option<u64>,
}

struct Unchecked {
    slot: Slot,
    topic: StrBytes,
    index: i32,
    records: Bytes,
    /// The batch is nearly all of its allocation.
    fills_buffer: bool,
    transactional_id: Option<StrBytes>,
    adds_partition: bool,
}

/// A valid batch.
struct Checked {
    body: Bytes,
    summary: RecordSummary,
    is_transactional: bool,
    /// Adds the partition to the batch's transaction (I5).
    addition: Option<Fallible<()>>,
}

/// A batch that the topic has refused because of some of its records, which the response names (KIP-467).
struct Refused {
    slot: Slot,
    body: Bytes,
    rules: RecordRules,
    error: Error,
}

#[derive(Default)]
struct Producer {
    topic: String,
    index: i32,
    unsent: VecDeque<Checked>,
    /// A task opens the producer, or adds its partition to a transaction.
    is_waiting: bool,
    is_open: bool,
    /// The epoch of the last addition. Each transaction has its own.
    added_for: Option<ProducerEpoch>,
    /// The batches without an outcome.
    slots: VecDeque<(Slot, Bytes)>,
    /// From the topic's last refusal of a record.
    rules: Option<RecordRules>,
}

impl Producer {
    fn flush(&mut self, id: u64, tasks: &mut Tasks<(u64, Result<(), Error>)>, out: &mut Output) {
        while !self.is_waiting
            && let Some(mut batch) = self.unsent.pop_front()
        {
            if let Some(addition) = batch.addition.take() {
                self.unsent.push_front(batch);
                self.is_waiting = true; // I5
                tasks.start(addition.map(move |added| (id, added)), out);
            } else {
                send(id, batch, out);
            }
        }
    }
}

#[derive(Default)]
pub(crate) struct Producers {
    /// The outcomes of opening producers and of adding their partitions, by id.
    pub tasks: Tasks<(u64, Result<(), Error>)>,
    pub throttle: ThrottleTime,
    pub writes_objects: bool,
    ids: BTreeMap<String, BTreeMap<i32, u64>>,
    by_id: BTreeMap<u64, Producer>,
    pending: VecDeque<Pending>,
    /// The partitions that have lost batches, with their lowest sequence number or that of the last batch that failed behind it (I4).
    blocked: BTreeMap<(String, i32), u32>,
    /// The rest of the newest request.
    unchecked: VecDeque<Unchecked>,
    refused: VecDeque<Refused>,
    /// The number of the first pending request.
    first: u64,
    bytes: usize,
}

impl Producers {
    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }

    pub(crate) fn requests(&self) -> usize {
        self.pending.len()
    }

    pub(crate) fn is_full(&self) -> bool {
        let bytes_max = if self.writes_objects { OBJECT_BYTES_MAX } else { BYTES_MAX };
        self.pending.len() >= REQUESTS_MAX || self.bytes >= bytes_max || !self.unchecked.is_empty()
    }

    pub(crate) fn handle(&mut self, header: Header, request: ProduceRequest, body_bytes: usize, scope: &Scope) {
        let number = self.first + self.pending.len() as u64;
        let response = ProduceResponse::default();
        let wants_response = request.acks != 0;
        let mut pending = Pending { header, wants_response, response, missing: 0, bytes: 0, record_errors: 0 };
        let checked = check_request(&request);
        for (topic, data) in request.topic_data.into_iter().enumerate() {
            // A copy, so that the response does not keep the request's buffer.
            let name = StrBytes::from(data.name.to_string());
            // The name of a topic that has a producer was valid then.
            let check_name =
                |()| if self.ids.contains_key(name.as_str()) { Ok(()) } else { scope.topic(&name).map(drop) };
            let refusal = checked.clone().and_then(check_name).err().map(Err);
            let mut responses = Vec::with_capacity(data.partition_data.len());
            for (partition, one) in data.partition_data.into_iter().enumerate() {
                let mut response = PartitionProduceResponse::default().with_index(one.index);
                let records = one.records.unwrap_or_default();
                pending.bytes += size_of_val(&response) + records.len();
                if let Some(refusal) = &refusal {
                    fill(&mut response, refusal);
                } else {
                    pending.missing += 1;
                    let slot = Slot { request: number, topic, partition };
                    self.unchecked.push_back(Unchecked {
                        slot,
                        topic: name.clone(),
                        index: one.index,
                        fills_buffer: OWN_BUFFER_BYTES.contains(&body_bytes) && records.len() > body_bytes / 16 * 15,
                        records,
                        transactional_id: request.transactional_id.clone().map(|id| id.0),
                        adds_partition: header.version >= 12,
                    });
                }
                responses.push(response);
            }
            let response = TopicProduceResponse::default().with_name(name.into());
            pending.response.responses.push(response.with_partition_responses(responses));
        }
        self.bytes += pending.bytes;
        self.pending.push_back(pending);
    }

    /// Checks and publishes one batch (I3). Returns false if none is left.
    pub(crate) fn publish_next(&mut self, scope: &Scope, out: &mut Output) -> bool {
        let Some(Unchecked { slot, topic, index, records, fills_buffer, transactional_id, adds_partition }) =
            self.unchecked.pop_front()
        else {
            return false;
        };
        let is_transactional = transactional_id.is_some();
        match check_batch(records, fills_buffer, is_transactional, scope.message_bytes_max) {
            Ok((batch, _)) if self.would_overtake(&topic, index, &batch) => {
                self.complete(slot, &Err(Error::new(Code::NotLeaderOrFollower, "an earlier batch has failed")));
            }
            Ok((batch, summary)) => {
                let id = self.producer_of(&topic, index, scope, out);
                let addition = transactional_id.filter(|_| adds_partition).and_then(|name| {
                    let sequence = entry::kafka::sequence_of(EntryFormat::Kafka, &batch)?;
                    let epoch = ProducerEpoch { id: sequence.producer_id, epoch: sequence.epoch };
                    let is_new = self.by_id.get_mut(&id)?.added_for.replace(epoch) != Some(epoch);
                    is_new.then(|| transactions::add_implicitly(scope, &name, epoch, (&topic, index)))
                });
                self.publish(id, Checked { body: batch, summary, is_transactional, addition }, slot, out);
            }
            Err(error) => self.complete(slot, &Err(error)),
        }
        true
    }

    fn would_overtake(&mut self, topic: &str, index: i32, batch: &[u8]) -> bool {
        if self.blocked.is_empty() || base::seeded::is_active("KafkaFirstBatchOvertaken") {
            return false;
        }
        let key = (topic.to_owned(), index);
        let Some(failed) = self.blocked.remove(&key) else { return false };
        let Some(follower) = first_sequence(batch).filter(|sequence| *sequence > failed) else { return false };
        self.blocked.insert(key, follower);
        true
    }

    fn producer_of(&mut self, topic: &str, index: i32, scope: &Scope, out: &mut Output) -> u64 {
        if let Some(id) = self.ids.get(topic).and_then(|ids| ids.get(&index)) {
            return *id;
        }
        let producer_id = out.next_id();
        self.ids.entry(topic.to_owned()).or_default().insert(index, producer_id);
        let producer = Producer { topic: topic.to_owned(), index, is_waiting: true, ..Producer::default() };
        self.by_id.insert(producer_id, producer);
        let opened = scope.log(topic, index).and_then(move |topic| {
            let log = topic.clone();
            let create = move |request_id| CreateProducer { request_id, producer_id, topic, ..Default::default() };
            let created =
                scope::call(|id| ClientRequest::CreateProducer(Box::new(create(id)))).map(|event| match event {
                    Some(ClientEvent::ProducerReady(_)) => Ok(()),
                    other => Err(scope::rejection(other)),
                });
            scope::at_owner(log, created)
        });
        self.tasks.start(Task::map(opened, move |opened| (producer_id, opened)), out);
        producer_id
    }

    fn publish(&mut self, id: u64, batch: Checked, slot: Slot, out: &mut Output) {
        let Some(producer) = self.by_id.get_mut(&id) else { return };
        producer.slots.push_back((slot, batch.body.clone()));
        producer.unsent.push_back(batch); // I1
        producer.flush(id, &mut self.tasks, out);
    }

    /// Sends or fails the batches of the producers whose tasks have finished.
    pub(crate) fn advance(&mut self, out: &mut Output) {
        while let Some((id, opened)) = self.tasks.finished.pop_front() {
            match (opened, self.by_id.get_mut(&id)) {
                (Ok(()), Some(producer)) => {
                    producer.is_waiting = false;
                    producer.is_open = true;
                    producer.flush(id, &mut self.tasks, out);
                }
                (Ok(()), None) => (),
                (Err(error), producer) => {
                    if producer.is_some_and(|producer| producer.is_open) {
                        let request_id = out.next_id();
                        out.request(ClientRequest::CloseProducer { request_id, producer_id: id });
                    }
                    self.remove(id, error);
                }
            }
        }
    }

    pub(crate) fn handle_outcome(&mut self, id: u64, outcome: Result<Receipt, BrokerError>) {
        let Some(producer) = self.by_id.get_mut(&id) else { return };
        let Some((slot, body)) = producer.slots.pop_front() else { return };
        match (outcome, &producer.rules) {
            (Err(error @ (ErrorCode::Invalid | ErrorCode::InvalidTimestamp, _)), Some(rules)) => {
                self.refused.push_back(Refused { slot, body, rules: rules.clone(), error: error.into() });
            }
            (outcome, _) => self.complete(slot, &outcome.map_err(Error::from)), // I2
        }
    }

    pub(crate) fn handle_rules(&mut self, id: u64, rules: RecordRules) {
        if let Some(producer) = self.by_id.get_mut(&id) {
            producer.rules = Some(rules);
        }
    }

    /// Finds the invalid records of one refused batch (I3). Returns false if none is left.
    pub(crate) fn explain_next(&mut self) -> bool {
        let Some(Refused { slot, body, rules, error }) = self.refused.pop_front() else { return false };
        if let Some(pending) = self.pending_of(slot) {
            let faults = rules.faults(&body, RECORD_ERRORS_MAX - pending.record_errors);
            pending.record_errors += faults.len();
            let response = &mut pending.response.responses[slot.topic].partition_responses[slot.partition];
            response.record_errors = faults.into_iter().map(record_error).collect();
        }
        self.complete(slot, &Err(error)); // I2
        true
    }

    /// Batches without a receipt may or may not be stored, as after a change of leader in Kafka.
    pub(crate) fn handle_closed(&mut self, id: u64) {
        self.remove(id, Error::new(Code::NotLeaderOrFollower, "the partition was closed on this node"));
    }

    fn remove(&mut self, id: u64, error: Error) {
        let Some(Producer { topic, index, slots, .. }) = self.by_id.remove(&id) else { return };
        if let Some(ids) = self.ids.get_mut(&topic) {
            let was_listed = ids.remove(&index).is_some();
            if was_listed && ids.is_empty() {
                self.ids.remove(&topic);
            }
        }
        if error.kind.is_retriable()
            && let Some(sequence) = slots.iter().filter_map(|(_, body)| first_sequence(body)).min()
        {
            if self.blocked.len() >= HANDLES_MAX {
                self.blocked.pop_first();
            }
            self.blocked.insert((topic, index), sequence); // I4
        }
        let outcome = Err(error);
        slots.into_iter().for_each(|(slot, _)| self.complete(slot, &outcome)); // I2
    }

    fn pending_of(&mut self, slot: Slot) -> Option<&mut Pending> {
        self.pending.get_mut(usize::try_from(slot.request - self.first).ok()?)
    }

    fn complete(&mut self, slot: Slot, outcome: &Result<Receipt, Error>) {
        let Some(pending) = self.pending_of(slot) else { return };
        fill(&mut pending.response.responses[slot.topic].partition_responses[slot.partition], outcome);
        pending.missing -= 1;
    }

    /// The response to the oldest request, if it is complete.
    pub(crate) fn take_response(&mut self) -> Option<Response> {
        let Pending { header, wants_response, response, bytes, .. } =
            self.pending.pop_front_if(|first| first.missing == 0)?;
        self.first += 1;
        self.bytes -= bytes;
        if wants_response {
            return Some(header.respond(&response.with_throttle_time_ms(self.throttle.take_ms())));
        }
        // Closing is the only way to make such a client refresh its metadata.
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        Some(match partitions.find_map(|partition| partition.error_message.as_ref()) {
            Some(message) => Err(format!("a Produce request with acks=0 failed: {message}")),
            None => Ok(Bytes::new()),
        })
    }
}

fn check_request(request: &ProduceRequest) -> Result<(), Error> {
    if !(-1..=1).contains(&request.acks) {
        return Err(Error::new(Code::InvalidRequiredAcks, "acks must be 0, 1 or all"));
    }
    if request.transactional_id.as_ref().is_some_and(|id| id.len() > TRANSACTIONAL_ID_BYTES_MAX) {
        return Err(Error::new(
            Code::InvalidRequest,
            format!("a transactional id has at most {TRANSACTIONAL_ID_BYTES_MAX} bytes"),
        ));
    }
    Ok(())
}

/// Returns the batch in an allocation of its own, because the topic caches it, and a summary of its records.
fn check_batch(
    mut records: Bytes,
    fills_buffer: bool,
    is_transactional: bool,
    message_bytes_max: u32,
) -> Result<(Bytes, RecordSummary), Error> {
    if is_transactional {
        let mut copy = records.to_vec();
        entry::kafka::clear_transactional(&mut copy)?;
        records = copy.into();
    } else if !fills_buffer {
        records = Bytes::copy_from_slice(&records);
    }
    let [batch] = <[Bytes; 1]>::try_from(entry::kafka::split(records)?)
        .map_err(|_| Error::new(Code::InvalidRecord, "a request must have exactly one record batch for a partition"))?;
    Ok(entry::kafka::validate_and_summarize(&batch, message_bytes_max)?)
}

fn first_sequence(batch: &[u8]) -> Option<u32> {
    entry::kafka::sequence_of(EntryFormat::Kafka, batch).map(|sequence| sequence.first)
}

fn send(producer_id: u64, Checked { body, summary, is_transactional, .. }: Checked, out: &mut Output) {
    let kind = PublishKind::Kafka(KafkaPublish { records: summary, is_transactional });
    out.request(ClientRequest::Publish(PublishRequest { producer_id, body, kind }));
}

fn record_error((index, fault): (u32, RecordFault)) -> BatchIndexAndErrorMessage {
    let text = match fault {
        RecordFault::MissingKey => "the topic is compacted, and the record has no key",
        RecordFault::Timestamp => {
            "the record's timestamp is outside the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms"
        }
    };
    BatchIndexAndErrorMessage::default()
        .with_batch_index(index.cast_signed())
        .with_batch_index_error_message(Some(text.into()))
}

fn fill(response: &mut PartitionProduceResponse, outcome: &Result<Receipt, Error>) {
    (response.error_code, response.error_message) = errors::fields(outcome);
    response.base_offset = -1;
    match outcome {
        Ok(Receipt { offset: Some(offset), append_ms }) => {
            response.base_offset = offset.cast_signed();
            response.log_append_time_ms = append_ms.map_or(-1, u64::cast_signed);
        }
        // Clients take this as a success with an unknown offset.
        Ok(Receipt { offset: None, .. }) => response.error_code = Code::DuplicateSequenceNumber.code(),
        Err(_) => (),
    }
}
