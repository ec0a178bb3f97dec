//! A transactional producer, with explicit additions or with those of KIP-890.

use super::apis::{Release, text};
use super::client::{Client, Route};
use super::consumer::Consumer;
use super::context::EVENTS;
use super::producer::Producer;
use super::records::ProducerIdentity;
use crate::history::apps::kafka::{Initialization, Partition, RecordNumber, Transaction, TxnNumber};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest, TxnOffsetCommitRequest,
};

/// The errors after which an application replaces its producer.
const FENCED: &[Code] = &[Code::ProducerFenced, Code::InvalidProducerEpoch, Code::InvalidProducerIdMapping];

pub(super) struct TxnProducer {
    pub(super) producer: Producer,
    pub(super) initialization: Initialization,
    coordinator: Route,
}

impl TxnProducer {
    /// Fences the previous producer. The client's name is the transactional id.
    pub(super) async fn initialize(mut client: Client, timeout_ms: i32) -> Self {
        let id = client.settings.name.clone();
        let coordinator = Route::TxnCoordinator(id.clone());
        let request = InitProducerIdRequest::default()
            .with_transactional_id(Some(text(&id)))
            .with_transaction_timeout_ms(timeout_ms);
        let response = client.call(&coordinator, &request, &[]).await;
        let initialization = Initialization { transactional_id: id.clone(), trip: response.trip };
        client.app.history().kafka.initializations.push(initialization.clone());
        let mut producer = Producer::new(client);
        producer.transactional_id = Some(id);
        producer
            .set_identity(ProducerIdentity { id: response.body.producer_id.0, epoch: response.body.producer_epoch });
        Self { producer, initialization, coordinator }
    }

    pub(super) fn begin(&self) -> TxnNumber {
        let transactions = &mut self.producer.client.app.history().kafka.transactions;
        transactions.push(Transaction { initialization: self.initialization.clone(), ..Transaction::default() });
        transactions.len() - 1
    }

    /// Writes a record for each item of `sources`, in small batches.
    pub(super) async fn send(
        &mut self,
        txn: TxnNumber,
        partition: &Partition,
        sources: &[Option<RecordNumber>],
    ) -> Result<(), Code> {
        let identity = self.producer.identity();
        let client = &mut self.producer.client;
        if !client.is(Release::Newest) {
            let topic = AddPartitionsToTxnTopic::default()
                .with_name(text(&partition.topic))
                .with_partitions(vec![partition.index]);
            let request = AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(text(&self.initialization.transactional_id))
                .with_v3_and_below_producer_id(identity.id.into())
                .with_v3_and_below_producer_epoch(identity.epoch)
                .with_v3_and_below_topics(vec![topic]);
            client.call(&self.coordinator, &request, FENCED).await.error.map_or(Ok(()), Err)?;
        }
        sources.chunks(sources.len().div_ceil(2)).for_each(|batch| self.producer.push(partition, batch, Some(txn)));
        self.producer.flush(FENCED).await
    }

    /// Adds the consumer's positions. Returns false if it has lost its partitions, so that the transaction must be aborted.
    pub(super) async fn send_offsets(&mut self, txn: TxnNumber, consumer: &mut Consumer) -> Result<bool, Code> {
        let identity = self.producer.identity();
        let client = &mut self.producer.client;
        let offsets = consumer.take_offsets(Some(txn));
        let member = &consumer.member;
        if !client.is(Release::Newest) {
            let request = AddOffsetsToTxnRequest::default()
                .with_transactional_id(text(&self.initialization.transactional_id))
                .with_producer_id(identity.id.into())
                .with_producer_epoch(identity.epoch)
                .with_group_id(text(&member.group));
            client.call(&self.coordinator, &request, FENCED).await.error.map_or(Ok(()), Err)?;
        }
        let partitions = offsets.iter().map(|new| {
            TxnOffsetCommitRequestPartition::default()
                .with_partition_index(new.index)
                .with_committed_offset(new.position.offset)
                .with_committed_leader_epoch(new.position.epoch)
                .with_committed_metadata(Some(new.number.to_string().into()))
        });
        let topic =
            TxnOffsetCommitRequestTopic::default().with_name(text(EVENTS)).with_partitions(partitions.collect());
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(text(&self.initialization.transactional_id))
            .with_producer_id(identity.id.into())
            .with_producer_epoch(identity.epoch)
            .with_group_id(text(&member.group))
            .with_member_id(member.id.clone())
            .with_generation_id_or_member_epoch(member.epoch)
            .with_topics(vec![topic]);
        // Kafka Streams shuts down on any other error here.
        let handled =
            [Code::ProducerFenced, Code::InvalidProducerEpoch, Code::UnknownMemberId, Code::IllegalGeneration];
        let response = client.call(&member.route(), &request, &handled).await;
        match response.error {
            Some(code) if FENCED.contains(&code) => Err(code),
            Some(_) => Ok(false),
            None => {
                let commits = &mut client.app.history().kafka.commits;
                offsets.iter().for_each(|offset| commits[offset.number].accepted = Some(response.trip));
                Ok(true)
            }
        }
    }

    pub(super) async fn end(&mut self, txn: TxnNumber, commits: bool) -> Result<(), Code> {
        let identity = self.producer.identity();
        let client = &mut self.producer.client;
        client.app.history().kafka.transactions[txn].commit_requested = commits.then(|| client.app.step());
        let request = EndTxnRequest::default()
            .with_transactional_id(text(&self.initialization.transactional_id))
            .with_producer_id(identity.id.into())
            .with_producer_epoch(identity.epoch)
            .with_committed(commits);
        let response = client.call(&self.coordinator, &request, FENCED).await;
        response.error.map_or(Ok(()), Err)?;
        client.app.history().kafka.transactions[txn].is_committed = commits;
        if commits {
            let now = client.app.now();
            client.app.shared().committed_at = Some(now);
        }
        if client.is(Release::Newest) {
            self.producer.set_identity(ProducerIdentity {
                id: response.body.producer_id.0,
                epoch: response.body.producer_epoch,
            });
        }
        Ok(())
    }
}
