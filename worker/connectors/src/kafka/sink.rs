//! The Kafka sink. Each input partition has its own transactional id, so that its next owner fences the previous one, and commits
//! the ID of its last message together with the records.

use crate::framework::{BatchLimits, Context, DeadLetters, Error, Guarantee, Settings, Sink, SinkWriter, Watermark};
use crate::kafka::convert::{Decoded, timestamp_ms};
use crate::kafka::settings::{self, Access};
use async_trait::async_trait;
use functions::message::Message;
use kafka_client::admin::{self, Metadata, TopicConfig};
use kafka_client::{Cluster, Producer, partition_of};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

/// Kafka's default for `max.message.bytes`.
const RECORD_BATCH_BYTES: usize = 1 << 20;

#[derive(Deserialize)]
struct KafkaSink {
    #[serde(flatten)]
    access: Access,
    topic: String,
}

pub(crate) fn configure(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    let sink: KafkaSink = settings::parse(settings)?;
    sink.access.validate()?;
    Ok(Box::new(KafkaSink { topic: sink.topic.trim().to_owned(), ..sink }))
}

#[async_trait]
impl Sink for KafkaSink {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn batch_limits(&self) -> BatchLimits {
        BatchLimits { messages: 10_000, bytes: 4 << 20, linger: Duration::from_millis(50) }
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        self.access.check(&context, slice::from_ref(&self.topic)).await
    }

    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error> {
        let cluster = self.access.cluster(&context)?;
        settings::metadata(&cluster, slice::from_ref(&self.topic)).await?;
        let configs = match admin::configs(&cluster, &self.topic).await {
            Err(kafka_client::Error::Failed(reason)) => {
                context.warn(&format!("the sink assumes Kafka's default limits: {reason}"));
                BTreeMap::new()
            }
            configs => configs.map_err(Error::new)?,
        };
        let topic = self.topic.clone();
        let rules = TopicRules::new(&configs);
        Ok(Box::new(Writer { context, cluster, topic, rules, producers: BTreeMap::new() }))
    }
}

/// What the Kafka topic accepts.
struct TopicRules {
    bytes_max: usize,
    needs_key: bool,
    ahead_ms_max: u64,
    behind_ms_max: u64,
}

impl TopicRules {
    fn new(configs: &BTreeMap<String, TopicConfig>) -> Self {
        let number = |name: &str| configs.get(name)?.value.parse::<u64>().ok();
        let keeps_times = configs.get("message.timestamp.type").is_none_or(|kind| kind.value != "LogAppendTime");
        // Before Kafka 3.6, one config limits both directions.
        let limit =
            |name: &str| number(name).or_else(|| number("message.timestamp.difference.max.ms")).filter(|_| keeps_times);
        Self {
            bytes_max: number("max.message.bytes").map_or(RECORD_BATCH_BYTES, |bytes| bytes as usize),
            needs_key: configs.get("cleanup.policy").is_some_and(|policy| policy.value.contains("compact")),
            ahead_ms_max: limit("message.timestamp.after.max.ms").unwrap_or(u64::MAX),
            behind_ms_max: limit("message.timestamp.before.max.ms").unwrap_or(u64::MAX),
        }
    }

    fn violation(&self, message: &Message, now_ms: u64) -> Option<String> {
        let times = now_ms.saturating_sub(self.behind_ms_max)..=now_ms.saturating_add(self.ahead_ms_max);
        if message.bytes() > self.bytes_max {
            Some(format!("the message exceeds the Kafka topic's max.message.bytes of {}; raise it", self.bytes_max))
        } else if self.needs_key && message.key.is_none() {
            Some("the Kafka topic is compacted, so a message needs a key".to_owned())
        } else if !times.contains(&timestamp_ms(message)) {
            Some(
                "the time is outside the Kafka topic's message.timestamp limits; raise them, and give event times in \
                 Unix milliseconds"
                    .to_owned(),
            )
        } else {
            None
        }
    }
}

struct Writer {
    context: Arc<dyn Context>,
    cluster: Cluster,
    topic: String,
    rules: TopicRules,
    /// By input partition.
    producers: BTreeMap<String, (Producer, Watermark)>,
}

#[async_trait]
impl SinkWriter for Writer {
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error> {
        let metadata = settings::metadata(&self.cluster, slice::from_ref(&self.topic)).await?;
        let mut by_input: BTreeMap<&str, Vec<&Message>> = BTreeMap::new();
        messages.iter().for_each(|message| by_input.entry(&message.topic).or_default().push(message));
        for (input, messages) in by_input {
            let (mut producer, mut checkpoint) = match self.producers.remove(input) {
                Some(open) => open,
                None => self.open_producer(input).await?,
            };
            let mut accepted = Vec::new();
            let mut rejected = Vec::new();
            let now_ms = client::clock::wall_ms();
            for message in messages.into_iter().filter(|message| checkpoint.advance(message)) {
                match self.rules.violation(message, now_ms) {
                    Some(cause) => rejected.push((message, cause)),
                    None => accepted.push(Decoded::new(message)),
                }
            }
            if !rejected.is_empty() {
                dead_letters.send(rejected).await?;
            }
            if !accepted.is_empty() {
                self.commit(&mut producer, &metadata, &accepted, checkpoint).await?;
            }
            self.producers.insert(input.to_owned(), (producer, checkpoint));
        }
        Ok(())
    }
}

impl Writer {
    async fn open_producer(&self, input: &str) -> Result<(Producer, Watermark), Error> {
        let digest =
            ring::digest::digest(&ring::digest::SHA256, format!("{} {input}", self.context.region()).as_bytes());
        let hash = digest.as_ref().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        let id = format!("meridian-{}-{hash:016x}", self.context.id());
        let (producer, stored) = Producer::open(&self.cluster, &self.topic, id).await.map_err(Error::new)?;
        Ok((producer, stored.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()))
    }

    async fn commit(
        &self,
        producer: &mut Producer,
        metadata: &Metadata,
        messages: &[Decoded<'_>],
        checkpoint: Watermark,
    ) -> Result<(), Error> {
        let mut batches = BTreeMap::<_, Vec<Vec<_>>>::new();
        let mut room = BTreeMap::<_, usize>::new();
        for decoded in messages {
            let record = decoded.record();
            let input = decoded.message.topic.as_bytes();
            let bytes = decoded.message.bytes();
            // Messages without a key keep the order of their input partition.
            let partition = partition_of(record.key.unwrap_or(input), metadata.partitions.len());
            let batches = batches.entry(partition).or_default();
            let room = room.entry(partition).or_default();
            if let Some(last) = batches.last_mut().filter(|_| bytes <= *room) {
                last.push(record);
            } else {
                batches.push(vec![record]);
                *room = self.rules.bytes_max.min(RECORD_BATCH_BYTES);
            }
            *room = room.saturating_sub(bytes);
        }
        let checkpoint = serde_json::to_string(&checkpoint).map_err(Error::new)?;
        producer.commit(&self.cluster, metadata, batches, &checkpoint).await.map_err(Error::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamp_limits_count_from_the_time_of_the_write() {
        let accepts = |kind: &str, event_time_ms, now_ms| {
            let config = |(name, value): (&str, &str)| {
                (format!("message.timestamp.{name}"), TopicConfig { value: value.to_owned(), is_own: true })
            };
            let rules = TopicRules::new(&[("type", kind), ("before.max.ms", "10")].map(config).into());
            rules.violation(&Message { publish_time_ms: 100, event_time_ms, ..Message::default() }, now_ms).is_none()
        };
        for event_time_ms in [0, 100] {
            assert!(accepts("CreateTime", event_time_ms, 110));
            assert!(!accepts("CreateTime", event_time_ms, 111));
            assert!(accepts("LogAppendTime", event_time_ms, 111));
        }
    }
}
