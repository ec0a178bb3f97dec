//! A transactional producer of one topic, which commits a checkpoint together with its records.
//!
//! The checkpoint is the metadata of an offset in partition 0, in the group that is named like the transactional id.

use crate::admin::{self, Metadata, Partition};
use crate::apis::name;
use crate::batch::transactional;
use crate::cluster::{Cluster, Route};
use crate::error::Error;
use bytes::Bytes;
use entry::kafka::{Builder, ProducerSequence, Record};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest, ProduceRequest,
    ProducerId, TxnOffsetCommitRequest,
};
use std::collections::BTreeMap;
use std::sync::Arc;

const TRANSACTION_TIMEOUT_MS: i32 = 60_000;
const PRODUCE_TIMEOUT_MS: i32 = 25_000;

/// After an error, open a new one.
pub struct Producer {
    topic: Arc<str>,
    transactional_id: String,
    id: ProducerId,
    epoch: i16,
    /// The next sequence number in each partition.
    sequences: BTreeMap<i32, u32>,
}

impl Producer {
    /// Fences earlier producers with this id, and returns their last checkpoint.
    pub async fn open(
        cluster: &Cluster,
        topic: &str,
        transactional_id: String,
    ) -> Result<(Self, Option<String>), Error> {
        let key = transactional_id.as_str();
        let first = Partition { topic: topic.into(), index: 0 };
        let request = InitProducerIdRequest::default().with_transactional_id(Some(name(key)));
        let request = request.with_transaction_timeout_ms(TRANSACTION_TIMEOUT_MS);
        let response = cluster.request(Route::Transaction(key), &request, key).await?;
        let checkpoint = admin::commits(cluster, key, Some(&first)).await?.pop().map(|commit| commit.metadata);
        let id = response.producer_id;
        let epoch = response.producer_epoch;
        Ok((Self { topic: first.topic, transactional_id, id, epoch, sequences: BTreeMap::new() }, checkpoint))
    }

    /// Writes the batches of each partition, and the checkpoint, in one transaction.
    pub async fn commit(
        &mut self,
        cluster: &Cluster,
        metadata: &Metadata,
        batches: BTreeMap<i32, Vec<Vec<Record<'_>>>>,
        checkpoint: &str,
    ) -> Result<(), Error> {
        let key = &self.transactional_id.clone();
        let subject = &format!("topic {}", self.topic);
        let topic = AddPartitionsToTxnTopic::default().with_name(name(&self.topic));
        let add = AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(name(key))
            .with_v3_and_below_producer_id(self.id)
            .with_v3_and_below_producer_epoch(self.epoch)
            .with_v3_and_below_topics(vec![topic.with_partitions(batches.keys().copied().collect())]);
        cluster.request(Route::Transaction(key), &add, subject).await?;
        // A request has at most one batch of each partition.
        let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (index, batches) in batches {
            let leader = metadata.leader(&Partition { topic: Arc::clone(&self.topic), index })?;
            for (turn, records) in batches.into_iter().enumerate() {
                let data =
                    PartitionProduceData::default().with_index(index).with_records(Some(self.encode(index, records)));
                requests.entry((turn, leader)).or_default().push(data);
            }
        }
        for ((_, leader), data) in requests {
            let topic = TopicProduceData::default().with_name(name(&self.topic)).with_partition_data(data);
            let request = ProduceRequest::default().with_transactional_id(Some(name(key))).with_acks(-1);
            let request = request.with_timeout_ms(PRODUCE_TIMEOUT_MS).with_topic_data(vec![topic]);
            cluster.request(Route::Broker(leader), &request, subject).await?;
        }
        self.add_checkpoint(cluster, checkpoint).await?;
        let end = EndTxnRequest::default().with_transactional_id(name(key)).with_committed(true);
        let end = end.with_producer_id(self.id).with_producer_epoch(self.epoch);
        cluster.request(Route::Transaction(key), &end, key).await.map(drop)
    }

    fn encode(&mut self, partition: i32, records: Vec<Record<'_>>) -> Bytes {
        let mut builder = Builder::default();
        let count = records.len() as u32;
        let next = self.sequences.entry(partition).or_default();
        (0..).zip(records).for_each(|(offset_delta, record)| builder.push(&Record { offset_delta, ..record }));
        let first = std::mem::replace(next, (*next + count) % (1 << 31));
        let producer_id = self.id.0.cast_unsigned();
        let epoch = self.epoch.cast_unsigned();
        transactional(builder.finish(Some(ProducerSequence { producer_id, epoch, first, records: count })))
    }

    async fn add_checkpoint(&self, cluster: &Cluster, checkpoint: &str) -> Result<(), Error> {
        let key = &self.transactional_id;
        let add = AddOffsetsToTxnRequest::default().with_transactional_id(name(key)).with_group_id(name(key));
        cluster
            .request(Route::Transaction(key), &add.with_producer_id(self.id).with_producer_epoch(self.epoch), key)
            .await?;
        let offset = TxnOffsetCommitRequestPartition::default().with_committed_metadata(Some(name(checkpoint)));
        let topic = TxnOffsetCommitRequestTopic::default().with_name(name(&self.topic)).with_partitions(vec![offset]);
        let commit = TxnOffsetCommitRequest::default().with_transactional_id(name(key)).with_group_id(name(key));
        let commit = commit.with_producer_id(self.id).with_producer_epoch(self.epoch).with_topics(vec![topic]);
        cluster.request(Route::Group(key), &commit, key).await.map(drop)
    }
}

/// The partition that Kafka's Java producer chooses for a key, by MurmurHash2.
pub fn partition_of(key: &[u8], partitions: usize) -> i32 {
    (entry::kafka::murmur2(key) as usize % partitions.max(1)) as i32
}
