//! The Kafka source. Its positions are the next offsets, under the keys `TOPIC/PARTITION`; it joins no group.
//! `TOPIC/PARTITION/id` has the ID of the topic to which the offset belongs.

use crate::framework::{Batch, Context, Error, Guarantee, Lag, Positions, Settings, Source, SourceWriter};
use crate::kafka::convert::to_output;
use crate::kafka::settings::{self, Access};
use async_trait::async_trait;
use functions::message::Output;
use futures_util::future::try_join_all;
use kafka_client::admin::{self, Bound, Metadata, Partition};
use kafka_client::{Address, Cluster, Fetched, Fetcher};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often new partitions and leaders are looked up.
const METADATA_INTERVAL: Duration = Duration::from_secs(5);
/// Brokers whose responses are in memory at once.
const FETCHES_MAX: usize = 4;
const IDLE_WAIT_MS: i32 = 200;
/// While one broker has records, the others must not delay it.
const BUSY_WAIT_MS: i32 = 5;
const BATCH_BYTES: usize = 2 << 20;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct KafkaSource {
    #[serde(flatten)]
    access: Access,
    topic: Vec<String>,
    auto_offset_reset: String,
    copy_headers_enabled: bool,
}

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    let source: KafkaSource = settings::parse(settings)?;
    source.access.validate()?;
    Ok(Box::new(source))
}

#[async_trait]
impl Source for KafkaSource {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn parallelism_max(&self) -> u32 {
        64
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        self.access.check(&context, &self.topic).await
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        stored: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let cluster = self.access.cluster(&context)?;
        let mut session =
            Session { source: self, context: &*context, cluster: &cluster, writer, stored, next: BTreeMap::new() };
        let mut fetchers = Vec::new();
        let mut known = BTreeMap::new();
        let mut known_ids = BTreeMap::new();
        loop {
            let metadata = settings::metadata(&cluster, &self.topic).await?;
            let ids = admin::topic_ids(&cluster, &self.topic).await.map_err(Error::new)?;
            if metadata.partitions != known || ids != known_ids {
                fetchers = session.assign(&metadata, &ids).await?;
                known = metadata.partitions;
                known_ids = ids;
            }
            session.read(&mut fetchers, Instant::now() + METADATA_INTERVAL).await?;
        }
    }
}

fn key_of(partition: &Partition) -> String {
    format!("{}/{}", partition.topic, partition.index)
}

struct Session<'a> {
    source: &'a KafkaSource,
    context: &'a dyn Context,
    cluster: &'a Cluster,
    writer: &'a dyn SourceWriter,
    /// The positions at the start, and the topic IDs seen since.
    stored: Positions,
    next: BTreeMap<Partition, i64>,
}

impl<'a> Session<'a> {
    /// A fetcher for each leader of this instance's partitions.
    async fn assign(&mut self, metadata: &Metadata, ids: &BTreeMap<String, String>) -> Result<Vec<Fetcher<'a>>, Error> {
        let (instance, instances) = self.context.instance();
        // Partitions that are added after the first start are read from their beginning.
        let started = format!("started-{instance}");
        let skips_history =
            self.source.auto_offset_reset == "latest" && self.stored.insert(started.clone(), String::new()).is_none();
        // An instance that is added later takes over partitions that have been read.
        let mut is_start = skips_history;
        let mut positions = Vec::from_iter(skips_history.then(|| (started, Some("latest".to_owned()))));
        let mut by_leader: BTreeMap<&Address, BTreeMap<_, _>> = BTreeMap::new();
        for partition in metadata.partitions.keys() {
            if crc32c::crc32c(partition.topic.as_bytes()).wrapping_add_signed(partition.index) % instances.max(1)
                != instance
            {
                continue;
            }
            let leader = metadata.leader(partition).map_err(Error::new)?;
            if let Some(id) = ids.get(&*partition.topic) {
                positions.push(self.check_topic_id(partition, id)?);
            }
            if !self.next.contains_key(partition) {
                is_start &= !self.stored.contains_key(&key_of(partition));
                let offset = self.first_offset(leader, partition, skips_history).await?;
                positions.push((key_of(partition), Some(offset.to_string())));
                self.next.insert(partition.clone(), offset);
            }
            by_leader.entry(leader).or_default().insert(partition.clone(), self.next[partition]);
        }
        self.writer.write(Batch { positions, is_start, ..Batch::default() }).await?;
        Ok(by_leader.into_iter().map(|(leader, offsets)| Fetcher::new(self.cluster, leader.clone(), offsets)).collect())
    }

    /// Returns the position that records the ID.
    fn check_topic_id(&mut self, partition: &Partition, id: &str) -> Result<(String, Option<String>), Error> {
        let topic = &partition.topic;
        let key = key_of(partition);
        let has_offset = self.next.contains_key(partition) || self.stored.contains_key(&key);
        let id_key = key + "/id";
        if self.stored.insert(id_key.clone(), id.to_owned()).is_some_and(|old| has_offset && old != id) {
            return Err(Error::new(format!(
                "topic {topic} has a new ID: it was recreated, or this is another cluster. To read it from its start, stop \
                 the source and remove the positions that begin with {topic}/"
            )));
        }
        Ok((id_key, Some(id.to_owned())))
    }

    async fn first_offset(&self, leader: &Address, partition: &Partition, skips_history: bool) -> Result<i64, Error> {
        let key = key_of(partition);
        let offset = |bound| admin::offset(self.cluster, leader, partition, bound);
        let Some(text) = self.stored.get(&key) else {
            return offset(if skips_history { Bound::LastStable } else { Bound::Start }).await.map_err(Error::new);
        };
        let start = offset(Bound::Start).await.map_err(Error::new)?;
        let end = offset(Bound::HighWatermark).await.map_err(Error::new)?;
        text.trim().parse().ok().filter(|next| (start..=end).contains(next)).ok_or_else(|| {
            Error::new(format!(
                "position {key} is {text:.40}, but Kafka has the offsets {start} to {end}: it has deleted unread records, or the \
                 topic was recreated. To continue, stop the source and set that position to {start}"
            ))
        })
    }

    async fn read(&mut self, fetchers: &mut [Fetcher<'a>], until: Instant) -> Result<(), Error> {
        if fetchers.is_empty() {
            tokio::time::sleep_until(until).await;
        }
        let mut is_busy = true;
        while Instant::now() < until {
            let wait_ms = if std::mem::take(&mut is_busy) { BUSY_WAIT_MS } else { IDLE_WAIT_MS };
            let mut lag = 0_u64;
            for some in fetchers.chunks_mut(FETCHES_MAX) {
                let fetches: Vec<_> = some.iter_mut().map(|fetcher| fetcher.next(wait_ms, 0)).collect();
                for fetched in try_join_all(fetches).await.map_err(Error::new)?.into_iter().flatten() {
                    lag = lag.saturating_add(
                        fetched.high_watermark.saturating_sub(fetched.offsets.end).max(0).cast_unsigned(),
                    );
                    if !fetched.offsets.is_empty() {
                        is_busy = true;
                        self.publish(fetched).await?;
                    }
                }
            }
            self.context.set_lag(Lag::Messages(lag));
        }
        Ok(())
    }

    async fn publish(&mut self, Fetched { partition, offsets, batches, .. }: Fetched) -> Result<(), Error> {
        let up_to =
            |next: i64, batch: Batch| Batch { positions: vec![(key_of(&partition), Some(next.to_string()))], ..batch };
        let mut batch = Batch::default();
        let mut bytes = 0;
        for fetched in batches {
            let mut outputs = Vec::new();
            let decoded = fetched.for_each(|offset, mut record| {
                if !self.source.copy_headers_enabled {
                    record.headers.clear();
                }
                outputs.extend((offset >= offsets.start).then(|| (offset, to_output(&record))));
            });
            if let Err(error) = decoded {
                let cause =
                    format!("the batch at offset {} in {partition} cannot be read: {error}", fetched.offsets.start);
                batch.rejected.push((Output { value: Some(fetched.bytes().clone()), ..Output::default() }, cause));
                outputs.clear();
            }
            for (offset, output) in outputs {
                bytes += output.bytes();
                batch.messages.push(output);
                if bytes >= BATCH_BYTES {
                    self.writer.write(up_to(offset + 1, std::mem::take(&mut batch))).await?;
                    bytes = 0;
                }
            }
            // Decompression counts towards the CPU quota between batches.
            tokio::task::yield_now().await;
        }
        self.writer.write(up_to(offsets.end, batch)).await?;
        self.next.insert(partition, offsets.end);
        Ok(())
    }
}
