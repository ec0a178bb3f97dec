//! The Pulsar sink. The other cluster's deduplication stores how far it has written.
//!
//! A message ID does not fit into a sequence ID, so the ledger is part of the producer's name.
//!
//! **Invariants**
//! - I1  a message that is delivered again gets the same producer name, partition and sequence ID.
//! - I2  a producer has one entry in flight. Otherwise a later entry could be stored after a refused one, and hide it.

use crate::framework::Presence::{Default, Required};
use crate::framework::SettingType::{Flag, Number, Text};
use crate::framework::{
    BatchLimits, Context, DeadLetters, Definition, Error, Guarantee, Setting, Settings, Sink, SinkWriter, tls,
};
use crate::pulsar::cluster::{self, Cluster, copy, failed, persistent_topic};
use async_trait::async_trait;
use base::TopicName;
use client::error::ClientError;
use client::pulsar::{Client, Producer};
use functions::message::Message;
use functions::placement::stable_hash;
use futures_util::future::try_join_all;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wire::pulsar::ServerError;

const BATCH_INDEX_BITS: u32 = 24;
/// Schema versions alternate during a rolling upgrade, and each needs its own producer.
const PRODUCERS_PER_ROUTE: usize = 4;

pub(crate) const DEFINITION: Definition<dyn Sink> = Definition {
    name: "pulsar",
    description: "Publishes to a topic of another Pulsar or Meridian cluster",
    settings: &[
        cluster::SERVICE_URL,
        cluster::TOKEN,
        Setting::new("topic", Text, Required, "the topic of the other cluster"),
        Setting::new("deduplication", Flag, Default("true"), "whether that topic has deduplication enabled"),
        Setting::new(
            "batchingMaxBytes",
            Number(1, 1 << 20),
            Default("524288"),
            "the size of a batch; 1 disables batching",
        ),
        tls::TRUST_CERTS,
        tls::CERTIFICATE,
        tls::KEY,
    ],
    configure,
};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PulsarSink {
    #[serde(flatten)]
    cluster: Cluster,
    topic: String,
    deduplication: bool,
    batching_max_bytes: usize,
}

fn configure(settings: Settings) -> Result<Box<dyn Sink>, Error> {
    let sink: PulsarSink = serde_json::from_value(settings.into()).map_err(Error::new)?;
    sink.cluster.url()?;
    persistent_topic(&sink.topic)?;
    Ok(Box::new(sink))
}

#[async_trait]
impl Sink for PulsarSink {
    fn guarantee(&self) -> Guarantee {
        if self.deduplication { Guarantee::ExactlyOnce } else { Guarantee::AtLeastOnce }
    }

    fn decodes_values(&self) -> bool {
        false
    }

    fn batch_limits(&self) -> BatchLimits {
        BatchLimits { messages: 20_000, bytes: 8 << 20, linger: Duration::ZERO }
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let client = self.cluster.client(&context)?;
        let topic = persistent_topic(&self.topic)?;
        let partitions = match client.existing_partitions(&topic).await {
            Err(error) if error.is(ServerError::TopicNotFound) => {
                return Ok(vec![format!(
                    "the other cluster has no topic {topic}; create it, unless that happens automatically"
                )]);
            }
            other => other.map_err(failed)?,
        };
        for partition in partitions {
            client.owner(&partition.to_string()).await.map_err(failed)?;
        }
        Ok(Vec::new())
    }

    async fn open(&self, context: Arc<dyn Context>) -> Result<Box<dyn SinkWriter>, Error> {
        let client = self.cluster.client(&context)?;
        let partitions = client.partitions(&persistent_topic(&self.topic)?).await.map_err(failed)?;
        let target = Target { client, context, partitions, entry_bytes: self.batching_max_bytes };
        Ok(Box::new(Writer { target, producers: BTreeMap::new(), must_verify: self.deduplication }))
    }
}

/// Those of one route, each with its ledger. The last one was used last.
type Producers = Vec<(u64, Producer)>;

struct Writer {
    target: Target,
    /// By input partition and output partition.
    producers: BTreeMap<(Arc<str>, usize), Producers>,
    must_verify: bool,
}

#[async_trait]
impl SinkWriter for Writer {
    async fn write(&mut self, messages: &[Message], dead_letters: &mut dyn DeadLetters) -> Result<(), Error> {
        let mut routed = BTreeMap::<_, Vec<_>>::new();
        for message in messages {
            routed.entry(self.target.route(message)).or_default().push(message);
        }
        routed.keys().for_each(|route| _ = self.producers.entry(route.clone()).or_default());
        let mut sending = Vec::new();
        for (route, producer) in &mut self.producers {
            sending.extend(routed.get(route).map(|messages| self.target.send(producer, messages)));
        }
        let rejected = try_join_all(sending).await.map_err(failed)?.concat();
        // The protocol shows deduplication only to a producer that returns.
        if let Some(last) = messages.last().filter(|_| rejected.is_empty() && std::mem::take(&mut self.must_verify)) {
            let previous = self.producers.entry(self.target.route(last)).or_default();
            if let Some((_, producer)) = previous.pop() {
                producer.close().await.map_err(failed)?;
            }
            if !self.target.producer(previous, last).await.map_err(failed)?.has_stored(sequence_id(last)) {
                self.target
                    .context
                    .warn("the other topic does not deduplicate, so messages may repeat; enable deduplication");
            }
        }
        dead_letters.send(rejected).await
    }
}

struct Target {
    client: Client,
    context: Arc<dyn Context>,
    partitions: Vec<TopicName>,
    entry_bytes: usize,
}

impl Target {
    /// Keys are routed as the Java client does. Other messages keep the order of their partition.
    fn route(&self, message: &Message) -> (Arc<str>, usize) {
        let hash = client::pulsar::java_string_hash(message.key.as_deref().unwrap_or(&message.topic));
        (Arc::clone(&message.topic), hash as usize % self.partitions.len())
    }

    /// I1
    fn producer_name(&self, Message { topic, schema, id, .. }: &Message) -> String {
        let (kind, definition) = schema.as_ref().map_or(("", ""), |schema| (&schema.kind, &schema.definition));
        let stream =
            stable_hash(&format!("{} {topic} {} {kind} {definition}", self.context.region(), self.partitions.len()));
        format!("meridian-{}-{stream:016x}-{}", self.context.id(), id.ledger)
    }

    async fn producer<'p>(&self, open: &'p mut Producers, message: &Message) -> Result<&'p mut Producer, ClientError> {
        let partition = &self.partitions[self.route(message).1];
        let name = self.producer_name(message);
        let producer = if let Some(index) = open.iter().position(|(_, producer)| producer.name() == name) {
            open.remove(index).1
        } else {
            while open.len() >= PRODUCERS_PER_ROUTE || open.first().is_some_and(|first| first.0 != message.id.ledger) {
                open.remove(0).1.close().await?;
            }
            Box::pin(Producer::open(&self.client, partition.to_string(), Some(&name), message.schema.as_deref()))
                .await?
        };
        let index = open.len();
        open.push((message.id.ledger, producer));
        Ok(&mut open[index].1)
    }

    /// Sends the messages of one route, and returns the dead letters.
    async fn send<'a>(
        &self,
        open: &mut Producers,
        messages: &[&'a Message],
    ) -> Result<Vec<(&'a Message, String)>, ClientError> {
        let runs: Vec<_> = messages.chunk_by(|a, b| a.id.ledger == b.id.ledger && a.schema == b.schema).collect();
        let mut rejected = Vec::new();
        for run in runs {
            let producer = self.producer(open, run[0]).await?;
            let limit = producer.entry_bytes_max();
            let mut entry = Vec::new();
            let mut bytes = 0;
            let mut last = 0;
            for &message in run {
                let output = copy(message.clone());
                // The entry's metadata repeats the key of its first message.
                let size = output.bytes() + output.key.as_ref().map_or(0, String::len);
                if size > limit {
                    rejected.push((
                        message,
                        format!("the message has {size} bytes, and the other cluster's limit is {limit}"),
                    ));
                } else if !producer.has_stored(sequence_id(message)) {
                    if bytes + size > self.entry_bytes.min(limit) {
                        producer.send_sequenced(&std::mem::take(&mut entry), last).await?; // I2
                        bytes = 0;
                    }
                    bytes += size;
                    last = sequence_id(message);
                    entry.push(output);
                }
            }
            producer.send_sequenced(&entry, last).await?;
        }
        Ok(rejected)
    }
}

fn sequence_id(message: &Message) -> u64 {
    message.id.entry << BATCH_INDEX_BITS | u64::try_from(message.id.batch_index).unwrap_or(0)
}
