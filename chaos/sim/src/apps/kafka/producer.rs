//! A producer that pipelines its batches, and repeats each one until it is acknowledged.

use super::apis::text;
use super::client::{Client, Route};
use super::connection::Response;
use super::records::{self, ProducerIdentity};
use crate::apps::connection::Failure;
use crate::history::apps::kafka::{Partition, Record, RecordNumber, TxnNumber};
use crate::queue::MS;
use bytes::Bytes;
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ApiKey, InitProducerIdRequest, ProduceRequest, ProduceResponse};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

const IN_FLIGHT_MAX: usize = 5;

struct Batch {
    partition: Partition,
    records: Range<RecordNumber>,
    request: ProduceRequest,
    was_sent: bool,
    is_acknowledged: bool,
}

pub(super) struct Producer {
    pub(super) client: Client,
    pub(super) transactional_id: Option<String>,
    identity: ProducerIdentity,
    sequences: BTreeMap<Partition, i32>,
    pending: Vec<Batch>,
}

pub(super) fn produce_request(partition: &Partition, batch: Bytes) -> ProduceRequest {
    let data = PartitionProduceData::default().with_index(partition.index).with_records(Some(batch));
    let topic = TopicProduceData::default().with_name(text(&partition.topic)).with_partition_data(vec![data]);
    ProduceRequest::default().with_acks(-1).with_topic_data(vec![topic])
}

impl Producer {
    pub(super) fn new(client: Client) -> Self {
        let identity = ProducerIdentity::NONE;
        Self { client, transactional_id: None, identity, sequences: BTreeMap::new(), pending: Vec::new() }
    }

    /// Gets a new producer id.
    pub(super) async fn enable_idempotence(&mut self) {
        let request = InitProducerIdRequest::default().with_transactional_id(None);
        let response = self.client.call(&Route::Controller, &request, &[]).await.body;
        self.set_identity(ProducerIdentity { id: response.producer_id.0, epoch: response.producer_epoch });
    }

    pub(super) fn identity(&self) -> ProducerIdentity {
        self.identity
    }

    pub(super) fn set_identity(&mut self, identity: ProducerIdentity) {
        self.identity = identity;
        self.sequences.clear();
    }

    /// Queues one batch for [`Self::flush`], with a record for each item of `sources`.
    pub(super) fn push(&mut self, partition: &Partition, sources: &[Option<RecordNumber>], txn: Option<TxnNumber>) {
        let app = &self.client.app;
        let producer_id = (self.identity != ProducerIdentity::NONE).then_some(self.identity.id);
        let sequence = self.sequences.entry(partition.clone()).or_default();
        let first = app.history().kafka.records.len();
        let has_zones = self.client.settings.rack.is_some();
        let records = sources.iter().zip(first..).map(|(&source, number)| {
            // Timestamps need not ascend.
            let timestamp = (app.wall_ms() - app.range(0, 1_000)).cast_signed();
            let record =
                Record { partition: partition.clone(), producer_id, txn, source, timestamp, ..Record::default() };
            app.history().kafka.records.push(record);
            kafka_protocol::records::Record {
                transactional: txn.is_some(),
                producer_id: self.identity.id,
                producer_epoch: self.identity.epoch,
                sequence: producer_id.map_or(-1, |_| *sequence),
                // Only large batches are read in the zone of their consumer.
                headers: (has_zones && number % 2 == 1)
                    .then(|| (text("padding"), Some(vec![0; 1024].into())))
                    .into_iter()
                    .collect(),
                ..records::plain_record(records::value_of(number), timestamp)
            }
        });
        let request = produce_request(partition, records::encode(records.collect()))
            .with_transactional_id(self.transactional_id.as_deref().map(text));
        let records = first..first + sources.len();
        let name = &self.client.settings.name;
        app.trace(format_args!(
            "{name} queues {records:?} for {partition:?}: {:?}, sequence {sequence}",
            self.identity
        ));
        *sequence += sources.len() as i32;
        self.pending.push(Batch {
            partition: partition.clone(),
            records,
            request,
            was_sent: false,
            is_acknowledged: false,
        });
    }

    /// Sends the queued batches. At one of the errors that the caller handles, it discards the rest.
    pub(super) async fn flush(&mut self, handled: &[Code]) -> Result<(), Code> {
        while let Some(first) = self.pending.first() {
            let route = Route::Leader(first.partition.clone());
            let outcome = self.send_window(&route).await;
            self.pending.retain(|batch| !batch.is_acknowledged);
            let mut failure = outcome.as_ref().err().cloned();
            for code in outcome.unwrap_or_default() {
                if handled.contains(&code) {
                    self.pending.clear();
                    return Err(code);
                }
                failure = Some(self.client.handle_error(&route, ApiKey::Produce, code));
            }
            if let Some(failure) = failure {
                self.client.back_off(failure).await;
            }
        }
        Ok(())
    }

    /// Pipelines the first batches that have the same leader, and returns the errors in their responses.
    async fn send_window(&mut self, route: &Route) -> Result<Vec<Code>, Failure> {
        let (address, mut connection) = Box::pin(self.client.connect(route)).await?;
        let app = self.client.app.clone();
        let linger_max = if app.percent(40) { 3 * MS } else { 50 * MS };
        let broker_of = |batch: &Batch| self.client.metadata.leader(&batch.partition).map(|leader| leader.broker);
        let broker = broker_of(&self.pending[0]);
        let mut in_flight = 0;
        // A quota's refusal is final, so later batches may be stored. Repeating the refused one requires that there are none.
        let window = if app.shared().limits_memory { 1 } else { IN_FLIGHT_MAX };
        for batch in self.pending.iter_mut().take(window).take_while(|batch| broker_of(batch) == broker) {
            for record in &mut app.history().kafka.records[batch.records.clone()] {
                record.sent_to.insert(connection.socket.region());
            }
            connection.send(&batch.request);
            in_flight += 1;
            // As in the Java client, nothing follows a retry or a response that has not been handled.
            let is_retry = std::mem::replace(&mut batch.was_sent, true);
            let linger_until = app.now() + app.range(0, linger_max);
            if is_retry || app.until(linger_until, || connection.socket.is_readable().then_some(())).await.is_some() {
                break;
            }
        }
        let mut errors = Vec::new();
        let mut failed = BTreeSet::new();
        for index in 0..in_flight {
            let response = connection.receive::<ProduceRequest>().await;
            let response = response.inspect_err(|_| self.client.handle_disconnect(&address))?;
            match response.error {
                None | Some(Code::DuplicateSequenceNumber) => self.acknowledge(index, &response),
                Some(Code::OutOfOrderSequenceNumber) if failed.contains(&self.pending[index].partition) => (),
                Some(code) => {
                    failed.insert(self.pending[index].partition.clone());
                    errors.push(code);
                }
            }
        }
        self.client.release(address, connection);
        Ok(errors)
    }

    fn acknowledge(&mut self, index: usize, response: &Response<ProduceResponse>) {
        let batch = &mut self.pending[index];
        let mut history = self.client.app.history();
        batch.is_acknowledged = true;
        history.confirmed += 1;
        let base_offset = response.body.responses[0].partition_responses[0].base_offset;
        for (record, offset) in history.kafka.records[batch.records.clone()].iter_mut().zip(base_offset..) {
            record.is_acknowledged = true;
            record.stored_at = response.error.is_none().then_some((response.trip.region, offset));
        }
    }
}
