//! The Pulsar source. Its subscription makes the other cluster keep messages, and its positions drop those that come twice.

use crate::framework::Presence::{self, Optional, Required};
use crate::framework::SettingType::{Choice, List, Text};
use crate::framework::{
    Batch, Context, Definition, Error, Guarantee, Lag, Positions, Setting, Settings, Source, SourceWriter, tls,
};
use crate::pulsar::cluster::{self, Cluster, copy, failed, persistent_topic};
use crate::pulsar::redelivery::{Position, Verdict};
use async_trait::async_trait;
use base::TopicName;
use client::error::ClientError;
use client::pulsar::{Client, Consumer, ConsumerOptions, Received, Ticket};
use functions::message::Output;
use functions::placement::stable_hash;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use wire::pulsar::command_subscribe::InitialPosition;

const TOPICS_MAX: usize = 1000;
const QUEUE_SIZE: u32 = 20_000;
const BATCH_BYTES: usize = 1 << 20;
/// Messages that wait for a standby region. Further ones are acknowledged when they are delivered again.
const UNACKNOWLEDGED_MAX: usize = 2_000_000;
const LOOKUPS_AT_ONCE: usize = 32;
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(30);
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) const DEFINITION: Definition<dyn Source> = Definition {
    name: "pulsar",
    description: "Copies topics of another Pulsar or Meridian cluster",
    settings: &[
        cluster::SERVICE_URL,
        cluster::TOKEN,
        Setting::new("topics", List, Required, "the topics of the other cluster"),
        Setting::new("topicPrefix", Text, Optional, "publishes each topic under this prefix and its local name"),
        Setting::new("subscriptionName", Text, Optional, "by default meridian-ID, which is deleted with the source"),
        Setting::new(
            "subscriptionPosition",
            Choice(&["Earliest", "Latest"]),
            Presence::Default("Earliest"),
            "where the source starts",
        ),
        tls::TRUST_CERTS,
        tls::CERTIFICATE,
        tls::KEY,
    ],
    configure,
};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PulsarSource {
    #[serde(flatten)]
    cluster: Cluster,
    topics: Vec<String>,
    topic_prefix: Option<String>,
    subscription_name: Option<String>,
    subscription_position: String,
}

fn configure(settings: Settings) -> Result<Box<dyn Source>, Error> {
    let source: PulsarSource = serde_json::from_value(settings.into()).map_err(Error::new)?;
    source.cluster.url()?;
    if !(1..=TOPICS_MAX).contains(&source.topics.len()) {
        return Err(format!("topics needs 1 to {TOPICS_MAX} names").into());
    }
    for name in &source.topics {
        source.destination(&persistent_topic(name)?).as_deref().map(persistent_topic).transpose()?;
    }
    Ok(Box::new(source))
}

impl PulsarSource {
    fn destination(&self, partition: &TopicName) -> Option<String> {
        self.topic_prefix.as_ref().map(|prefix| format!("{prefix}{}", partition.partitioned().local()))
    }

    async fn partitions(&self, client: &Client) -> Result<BTreeSet<TopicName>, Error> {
        let mut all = BTreeSet::new();
        let topics = self.topics.iter().map(|name| persistent_topic(name)).collect::<Result<Vec<_>, _>>()?;
        for topics in topics.chunks(LOOKUPS_AT_ONCE) {
            let lookups: Vec<_> = topics.iter().map(|topic| client.existing_partitions(topic)).collect();
            all.extend(futures_util::future::try_join_all(lookups).await.map_err(failed)?.concat());
        }
        Ok(all)
    }

    fn consumer(&self, client: &Client, context: &dyn Context, from: InitialPosition) -> Result<Consumer, Error> {
        let subscription = self.subscription_name.clone().unwrap_or_else(|| format!("meridian-{}", context.id()));
        let options = ConsumerOptions::reader(from).map_err(Error::new)?;
        Ok(Consumer::new(
            client.clone(),
            ConsumerOptions { subscription, name: context.name().to_owned(), durable: true, ..options },
        )
        .lenient())
    }

    /// Subscribes to this instance's new partitions.
    async fn discover(
        &self,
        client: &Client,
        context: &dyn Context,
        stored: &Positions,
        reader: &mut Reader,
    ) -> Result<(), Error> {
        let (index, instances) = context.instance();
        for topic in self.partitions(client).await? {
            let number = (stable_hash(topic.partitioned().local()) >> 1) + u64::from(topic.partition().unwrap_or(0));
            let name = topic.to_string();
            if number % u64::from(instances) == u64::from(index) && !reader.partitions.contains_key(&name) {
                let position =
                    stored.get(&name).map_or_else(|| Some(Position::default()), |text| serde_json::from_str(text).ok());
                let position = position.ok_or_else(|| format!("the position of {name} is invalid; reset it"))?;
                reader.consumer.subscribe(&topic, QUEUE_SIZE).await.map_err(failed)?;
                reader.partitions.insert(
                    name,
                    Partition { position, destination: self.destination(&topic), unverified: Vec::new() },
                );
            }
        }
        // Partitions that are added from now on are read whole.
        reader.consumer.start_at(InitialPosition::Earliest);
        Ok(())
    }
}

#[async_trait]
impl Source for PulsarSource {
    fn guarantee(&self) -> Guarantee {
        Guarantee::ExactlyOnce
    }

    fn parallelism_max(&self) -> u32 {
        64
    }

    async fn check(&self, context: Arc<dyn Context>) -> Result<Vec<String>, Error> {
        let client = self.cluster.client(&context)?;
        for partition in self.partitions(&client).await? {
            client.owner(&partition.to_string()).await.map_err(failed)?;
        }
        Ok(Vec::new())
    }

    async fn run(
        &self,
        context: Arc<dyn Context>,
        positions: Positions,
        writer: &dyn SourceWriter,
    ) -> Result<Infallible, Error> {
        let client = self.cluster.client(&context)?;
        let started = format!("started/{}", context.instance().0);
        let skips_backlog = self.subscription_position == "Latest" && !positions.contains_key(&started);
        let from = if skips_backlog { InitialPosition::Latest } else { InitialPosition::Earliest };
        let mut reader = Reader {
            consumer: self.consumer(&client, &*context, from)?,
            partitions: BTreeMap::new(),
            next: None,
            unverified: 0,
            replaced: None,
        };
        self.discover(&client, &*context, &positions, &mut reader).await?;
        if skips_backlog {
            writer.write(Batch { positions: vec![(started, Some("true".to_owned()))], ..Batch::default() }).await?;
        }
        let mut durable = writer.durable();
        let mut refresh = tokio::time::interval(REFRESH_INTERVAL);
        let mut discovery = tokio::time::interval(DISCOVERY_INTERVAL);
        discovery.reset();
        let mut unacknowledged = VecDeque::<(u64, Ticket)>::new();
        let mut has_overflowed = false;
        loop {
            tokio::select! {
                biased;
                _ = discovery.tick() => {
                    self.discover(&client, &*context, &positions, &mut reader).await?;
                    discovery.reset();
                }
                _ = refresh.tick() => {
                    context.set_lag(Lag::Messages(reader.consumer.backlog_entries().await.map_err(failed)?));
                    refresh.reset();
                }
                Ok(()) = durable.changed() => {
                    let last = *durable.borrow();
                    let count = unacknowledged.partition_point(|(batch, _)| *batch <= last);
                    let tickets = unacknowledged.drain(..count).map(|(_, ticket)| ticket).collect();
                    reader.acknowledge(tickets).await.map_err(failed)?;
                    if has_overflowed && unacknowledged.is_empty() {
                        return Err(Error::new("replication has caught up; subscribing again to acknowledge the backlog"));
                    }
                }
                () = std::future::ready(()), if reader.next.is_some() => (),
                result = reader.consumer.wait(true) => result.map_err(failed)?,
            }
            let (mut batch, tickets) = reader.next_batch(&*context).await?;
            if let Some(name) = reader.replaced.take() {
                batch.positions.push((name.to_string(), None));
                writer.write(batch).await?;
                return Err(Error::new(format!("{name} has been replaced; copying its unacknowledged messages")));
            }
            if !tickets.is_empty() {
                let number = writer.write(batch).await?;
                has_overflowed |= unacknowledged.len() > UNACKNOWLEDGED_MAX;
                if !has_overflowed {
                    unacknowledged.extend(tickets.into_iter().map(|ticket| (number, ticket)));
                }
            }
        }
    }

    async fn clean_up(&self, context: Arc<dyn Context>) -> Result<(), Error> {
        if self.subscription_name.is_some() {
            return Ok(());
        }
        let client = self.cluster.client(&context)?;
        let mut consumer = self.consumer(&client, &*context, InitialPosition::Latest)?;
        for partition in self.partitions(&client).await? {
            consumer.subscribe(&partition, 0).await.map_err(failed)?;
        }
        consumer.unsubscribe().await.map_err(failed)
    }
}

struct Partition {
    position: Position,
    destination: Option<String>,
    unverified: Vec<Ticket>,
}

struct Reader {
    consumer: Consumer,
    partitions: BTreeMap<String, Partition>,
    /// The number of unverified messages in all partitions.
    unverified: usize,
    /// A partition whose position belongs to another log.
    replaced: Option<Arc<str>>,
    /// The message that did not fit into the last batch.
    next: Option<Received>,
}

impl Reader {
    /// A broker does not respond once it has closed the consumer.
    async fn acknowledge(&self, tickets: Vec<Ticket>) -> Result<(), ClientError> {
        tokio::select! {
            biased;
            result = self.consumer.ack(tickets, None) => result,
            closed = self.consumer.wait(false) => closed,
        }
    }

    /// A batch has whole entries, because Pulsar may ignore the acknowledgement of a part.
    async fn next_batch(&mut self, context: &dyn Context) -> Result<(Batch, Vec<Ticket>), Error> {
        let mut batch = Batch::default();
        let mut tickets = Vec::new();
        let mut advanced = BTreeSet::new();
        let mut bytes = 0;
        let mut last_entry = None;
        let mut skipped = 0_usize;
        while let Some(mut received) = self.next.take().or_else(|| self.consumer.try_next()) {
            let entry =
                Some((Arc::clone(&received.message.topic), received.message.id.ledger, received.message.id.entry));
            if entry != last_entry {
                self.consumer.resolve_schema(&mut received).await.map_err(failed)?;
                if last_entry.is_some() && (bytes >= BATCH_BYTES || received.message.schema != batch.schema) {
                    self.next = Some(received);
                    break;
                }
                batch.schema = received.message.schema.take();
                last_entry = entry;
            }
            let Received { message, ticket, .. } = received;
            bytes += message.bytes();
            let Some(partition) = self.partitions.get_mut(&*message.topic) else { continue };
            match partition.position.advance(&message) {
                Verdict::New => {
                    advanced.insert(Arc::clone(&message.topic));
                    let output = Output { topic: partition.destination.clone(), ..copy(message) };
                    match ticket.defect() {
                        Some(defect) => batch.rejected.push((output, format!("the entry cannot be read: {defect}"))),
                        None => batch.messages.push(output),
                    }
                    tickets.push(ticket);
                    continue;
                }
                Verdict::Unverified if self.unverified < UNACKNOWLEDGED_MAX => {
                    self.unverified += 1;
                    partition.unverified.push(ticket);
                }
                Verdict::Unverified | Verdict::Redelivered => {
                    self.unverified -= partition.unverified.len();
                    tickets.extend(std::mem::take(&mut partition.unverified));
                    tickets.push(ticket);
                }
                Verdict::OtherLog => {
                    self.replaced = Some(message.topic);
                    break;
                }
            }
            skipped += 1;
        }
        if skipped > 0 {
            context.warn(&format!(
                "skipped {skipped} redelivered messages; if the cluster was replaced, remove the positions"
            ));
        }
        batch.positions = advanced
            .iter()
            .map(|name| (name.to_string(), Some(serde_json::json!(self.partitions[&**name].position).to_string())))
            .collect();
        Ok((batch, tickets))
    }
}
