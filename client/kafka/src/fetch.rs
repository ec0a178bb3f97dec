//! Reads the committed batches of partitions from their leader.

use crate::address::Address;
use crate::admin::Partition;
use crate::apis::name;
use crate::batch::{RecordBatch, committed};
use crate::cluster::Cluster;
use crate::connection::Connection;
use crate::error::{Error, check};
use kafka_protocol::messages::FetchRequest;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use std::collections::BTreeMap;
use std::ops::Range;

const FETCH_BYTES: i32 = 2 << 20;
/// Messages of the old formats are decompressed on arrival. Those beyond this size are fetched again.
const CONVERTED_BYTES: usize = 16 << 20;
const READ_COMMITTED: i8 = 1;

#[derive(Debug)]
pub struct Fetched {
    pub partition: Partition,
    /// From the fetched offset to the next one. The first batch may start earlier.
    pub offsets: Range<i64>,
    pub batches: Vec<RecordBatch>,
    pub high_watermark: i64,
}

pub struct Fetcher<'a> {
    cluster: &'a Cluster,
    leader: Address,
    /// The next offset of each partition.
    offsets: BTreeMap<Partition, i64>,
    /// The connection on which the next request has been sent.
    prefetching: Option<Connection>,
    requests: usize,
}

impl<'a> Fetcher<'a> {
    pub fn new(cluster: &'a Cluster, leader: Address, offsets: BTreeMap<Partition, i64>) -> Self {
        Self { cluster, leader, offsets, prefetching: None, requests: 0 }
    }

    /// Fetches once. If a partition has more below the offset `prefetch_below`, it sends the next request before it returns.
    /// After an error, use a new fetcher.
    pub async fn next(&mut self, wait_ms: i32, prefetch_below: i64) -> Result<Vec<Fetched>, Error> {
        let (mut connection, response) = match self.prefetching.take() {
            Some(mut connection) => {
                connection.receive::<FetchRequest>().await.map(|response| (connection, response))?
            }
            None => {
                let request = self.request(wait_ms);
                self.cluster.exchange(Some(&self.leader), &request).await?
            }
        };
        check(response.error_code, &self.leader)?;
        let mut all = Vec::new();
        let mut has_more = false;
        let mut budget = CONVERTED_BYTES;
        for found in response.responses {
            let mut partition = Partition { topic: found.topic.as_str().into(), index: 0 };
            for data in found.partitions {
                partition.index = data.partition_index;
                let Some(next) = self.offsets.get_mut(&partition) else { continue };
                let start = *next;
                check(data.error_code, format_args!("offset {start} in {partition}"))?;
                let aborted =
                    data.aborted_transactions.iter().flatten().map(|one| (one.first_offset, one.producer_id.0));
                let batches = committed(data.records.unwrap_or_default(), aborted.collect(), next, &mut budget)
                    .map_err(|error| Error::Failed(format!("offset {next} in {partition} cannot be read: {error}")))?;
                has_more |= *next < data.last_stable_offset.min(prefetch_below);
                let partition = partition.clone();
                let high_watermark = data.high_watermark;
                all.push(Fetched { partition, offsets: start..*next, batches, high_watermark });
            }
        }
        if has_more && !connection.is_expiring() {
            connection.send(&self.request(wait_ms)).await?;
            self.prefetching = Some(connection);
        } else {
            self.cluster.keep(connection);
        }
        Ok(all)
    }

    fn request(&mut self, wait_ms: i32) -> FetchRequest {
        // The broker fills its response in this order, so each partition must come first in turn.
        let mut order: Vec<_> = self.offsets.iter().collect();
        order.rotate_left(self.requests % self.offsets.len().max(1));
        self.requests += 1;
        let topics = order.chunk_by(|one, next| one.0.topic == next.0.topic).map(|same| {
            let partitions = same.iter().map(|(partition, offset)| {
                let wanted = FetchPartition::default().with_partition(partition.index).with_fetch_offset(**offset);
                wanted.with_partition_max_bytes(FETCH_BYTES)
            });
            FetchTopic::default().with_topic(name(&same[0].0.topic)).with_partitions(partitions.collect())
        });
        let request = FetchRequest::default().with_max_wait_ms(wait_ms).with_min_bytes(1).with_max_bytes(FETCH_BYTES);
        request.with_isolation_level(READ_COMMITTED).with_topics(topics.collect())
    }
}
