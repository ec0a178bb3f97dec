//! A publisher that knows the partition of each message before it is queued, which its sequence number depends on.

use crate::region::Region;
use base::TopicName;
use client::error::ClientError;
use client::pulsar::{Client, Publisher, Receipt, Transaction};
use functions::message::{Output, Schema};
use functions::sequence::Numbering;
use functions::spec::Batching;
use futures_util::future::try_join_all;
use wire::payload::Partitioner;

const OPENED_AT_ONCE: usize = 16;

pub(super) struct Router {
    topic: TopicName,
    /// With their full names. Without numbering, one publisher has the whole topic.
    targets: Vec<(String, Publisher)>,
    partitioner: Partitioner,
    /// The target of messages without a key; it advances with each flush.
    round_robin: usize,
}

/// A publisher reveals its partitioner only by where it queues a key. Nothing is sent.
fn partitioner_of(mut publisher: Publisher, partitions: &[TopicName]) -> Partitioner {
    let pulsar = Partitioner::JavaString;
    let kafka = Partitioner::Murmur2;
    let count = partitions.len();
    let mut keys = (0..100).map(|number: u32| number.to_string());
    let Some(key) = keys.find(|key| pulsar.partition(key, count) != kafka.partition(key, count)) else { return pulsar };
    let by_kafka = partitions[kafka.partition(&key, count)].to_string();
    publisher.queue(Output { key: Some(key), ..Output::default() });
    pulsar.unless_kafka(publisher.queued_partitions().any(|name| name == by_kafka))
}

impl Router {
    pub(super) async fn open(
        region: &Region,
        client: &Client,
        topic: &TopicName,
        schema: Option<&Schema>,
        is_numbered: bool,
    ) -> Result<Self, ClientError> {
        let whole = Box::pin(region.publisher(client, topic, schema)).await?;
        let mut router =
            Self { topic: topic.clone(), targets: Vec::new(), partitioner: Partitioner::default(), round_robin: 0 };
        let partitions =
            if is_numbered && topic.is_persistent() { client.partitions(topic).await? } else { vec![topic.clone()] };
        if is_numbered && !whole.has_all_partitions(client).await? {
            return Err(format!("{topic} has got new partitions").into());
        }
        if let [only] = &partitions[..] {
            router.targets.push((only.to_string(), whole));
            return Ok(router);
        }
        router.partitioner = partitioner_of(whole, &partitions);
        for names in partitions.chunks(OPENED_AT_ONCE) {
            let opened = try_join_all(names.iter().map(|name| region.publisher(client, name, schema))).await?;
            router.targets.extend(names.iter().map(ToString::to_string).zip(opened));
        }
        Ok(router)
    }

    pub(super) async fn has_all_partitions(&self, client: &Client) -> Result<bool, ClientError> {
        match &self.targets[..] {
            [(_, whole)] => whole.has_all_partitions(client).await,
            targets => Ok(client.partitions(&self.topic).await?.len() == targets.len()),
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.targets.iter().all(|(_, publisher)| publisher.is_open())
    }

    pub(super) fn check(&self, message: &Output) -> Result<(), String> {
        self.targets[0].1.check(message)
    }

    pub(super) fn queue(&mut self, mut message: Output, numbering: Option<&mut Numbering>) {
        let index = match (&message.key, self.targets.len()) {
            (None, _) | (_, 1) => self.round_robin,
            (Some(key), count) if message.key_is_binary => self.partitioner.partition_of_base64(key, count),
            (Some(key), count) => self.partitioner.partition(key, count),
        };
        let (name, publisher) = &mut self.targets[index];
        if let Some(numbering) = numbering.filter(|_| self.topic.is_persistent()) {
            numbering.assign(name, &mut message);
        }
        publisher.queue(message);
    }

    pub(super) fn queue_for_every_partition(&mut self, message: &Output, mut numbering: Option<&mut Numbering>) {
        for (name, publisher) in &mut self.targets {
            let mut message = message.clone();
            numbering.iter_mut().for_each(|numbering| numbering.assign(name, &mut message));
            publisher.queue_for_every_partition(&message);
        }
    }

    /// Takes over the queued messages of an earlier router of the topic. Numbered ones keep their partitions.
    pub(super) fn adopt(&mut self, old: Self) {
        let count = self.targets.len();
        for (index, (_, publisher)) in old.targets.into_iter().enumerate() {
            publisher.into_queued().for_each(|message| self.targets[index % count].1.queue(message));
        }
    }

    pub(super) fn queued_partitions(&self) -> impl Iterator<Item = String> {
        self.targets.iter().flat_map(|(_, publisher)| publisher.queued_partitions())
    }

    pub(super) fn flush(&mut self, batching: &Batching, transaction: Option<&Transaction>) -> Vec<Receipt> {
        let receipts: Vec<_> =
            self.targets.iter_mut().flat_map(|(_, publisher)| publisher.flush(batching, transaction)).collect();
        self.round_robin = (self.round_robin + usize::from(!receipts.is_empty())) % self.targets.len();
        receipts
    }
}
