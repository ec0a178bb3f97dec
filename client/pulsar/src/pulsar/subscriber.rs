//! A consumer of several topics and topic patterns, which also subscribes to topics and partitions that are created later.

use super::consumer::{Consumer, ConsumerOptions};
use super::decode::{Received, Ticket};
use super::entry_consumer::EntryConsumer;
use super::lookup::{Client, Layout, request_all};
use super::pattern::TopicPattern;
use super::routes::DETACHED;
use super::start::Start;
use super::{Position, acks, flags};
use crate::access::{Caller, ServiceUrl};
use crate::clock;
use crate::error::ClientError;
use api::request::{ONLY_EXISTING, WITH_COMPACTED};
use base::TopicName;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandSubscribe, ServerError};

/// Limit on the permits of all partitions together.
const PERMITS_MAX: usize = 50_000;
/// How often to look for new topics, and to ask for mark-delete positions.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(2);
/// A request suspends backpressure until its response arrives, so none asks for mark-delete positions above this.
const POLL_BUFFERED_BYTES_MAX: usize = 16 << 20;

/// The topics to consume.
#[derive(Debug, Default)]
pub struct Selection {
    /// Full names.
    pub topics: Vec<String>,
    pub patterns: Vec<TopicPattern>,
    /// Waits for a missing topic instead of creating it.
    pub waits_for_missing: bool,
    /// Finds out whether the subscription exists, which costs a request per partition.
    pub detects_existing: bool,
    /// Receiver queue size of each partition, in messages.
    pub permits: u32,
}

/// What [`Subscriber::open`] found.
#[derive(Debug, Default)]
pub struct Subscribed {
    /// The named topics that did not exist.
    pub missing: Vec<String>,
    /// The topics and partitions that are consumed.
    pub topics: Vec<TopicName>,
    /// With `detects_existing`: the subscription existed on at least one of them.
    pub existed: bool,
}

/// What a subscribe request may create. If it may not, the topic is skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Create {
    TopicAndSubscription,
    Subscription,
    Nothing,
}

/// It has the same index as in the [`Consumer`].
struct Partition {
    topic: TopicName,
    /// The last known mark-delete position of a non-durable subscription; at first, the entry after which it has started.
    mark_delete: Option<Position>,
    last_acked: Option<Ticket>,
}

pub struct Subscriber {
    client: Client,
    consumer: Consumer,
    options: ConsumerOptions,
    permits: u32,
    partitions: Vec<Partition>,
    indexes: BTreeMap<TopicName, usize>,
    patterns: Vec<TopicPattern>,
    /// Named topics that do not exist yet.
    awaited: Vec<String>,
    /// Named topics that have partitions, with their number.
    partitioned: BTreeMap<String, usize>,
    next_discovery: Instant,
}

impl Subscriber {
    /// Connects and subscribes to the selected topics.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn open(
        url: &ServiceUrl,
        caller: &Caller,
        selection: Selection,
        options: &ConsumerOptions,
    ) -> Result<(Self, Subscribed), ClientError> {
        let Selection { topics, patterns, waits_for_missing, detects_existing, permits } = selection;
        let client = Client::new(url, caller);
        let mut found = Subscribed::default();
        let mut awaited = Vec::new();
        let mut partitioned = BTreeMap::new();
        for topic in topics {
            let layout = client.probe(&topic, !waits_for_missing).await?;
            found.missing.extend(layout.was_missing.then(|| topic.clone()));
            if layout.was_missing && waits_for_missing {
                // Fails if the namespace does not exist either.
                client.owner(&topic).await?;
                awaited.push(topic);
            } else {
                partitioned.extend(partition_count(&topic, &layout));
                found.topics.extend(layout.topics);
            }
        }
        let named = found.topics.len();
        for pattern in &patterns {
            found.topics.extend(pattern.list(&client).await?);
        }
        let mut subscriber = Self {
            consumer: Consumer::new(client.clone(), options.clone()),
            client,
            options: options.clone(),
            permits,
            partitions: Vec::new(),
            indexes: BTreeMap::new(),
            patterns,
            awaited,
            partitioned,
            next_discovery: clock::now() + DISCOVERY_INTERVAL,
        };
        if detects_existing && options.durable {
            let persistent: Vec<_> = found.topics.iter().filter(|topic| topic.is_persistent()).cloned().collect();
            found.existed = subscriber.subscribe(&persistent, options.from, Create::Nothing).await? > 0;
        }
        let (named, matched) = found.topics.split_at(named);
        subscriber.subscribe(named, options.from, Create::TopicAndSubscription).await?;
        subscriber.subscribe(matched, options.from, Create::Subscription).await?;
        if !options.durable && options.from != InitialPosition::Earliest {
            // A reconnect before the first message must skip nothing.
            subscriber.record_mark_delete((0..subscriber.partitions.len()).collect()).await?;
        }
        Ok((subscriber, found))
    }

    /// Subscribes to those of `topics` that it does not consume yet, and returns their number.
    async fn subscribe(
        &mut self,
        topics: &[TopicName],
        from: InitialPosition,
        create: Create,
    ) -> Result<usize, ClientError> {
        let mut seen = BTreeSet::new();
        let wanted: Vec<_> = topics.iter().filter(|topic| !self.consumes(topic) && seen.insert(*topic)).collect();
        let opened = request_all(wanted.len(), |index| self.request(wanted[index], from, create)).await?;
        let total = self.partitions.len() + wanted.iter().filter(|topic| !self.indexes.contains_key(topic)).count();
        let count = opened.iter().flatten().count();
        for (topic, entries) in wanted.into_iter().zip(opened) {
            let Some(entries) = entries else { continue };
            let partition = Partition { topic: topic.clone(), mark_delete: self.resume_after(topic), last_acked: None };
            let index = *self.indexes.entry(topic.clone()).or_insert(self.partitions.len());
            match self.partitions.get_mut(index) {
                Some(closed) => *closed = partition,
                None => self.partitions.push(partition),
            }
            self.consumer.attach(index, topic, entries, self.permits.min((PERMITS_MAX / total) as u32).max(2));
        }
        self.client.close_unused().await;
        Ok(count)
    }

    fn consumes(&self, topic: &TopicName) -> bool {
        self.indexes.get(topic).is_some_and(|index| self.consumer.partition(*index).is_open())
    }

    /// A non-durable subscription loses its position when the server closes its consumer.
    fn resume_after(&self, topic: &TopicName) -> Option<Position> {
        let index = *self.indexes.get(topic).filter(|_| !self.options.durable && topic.is_persistent())?;
        let last = self.consumer.last_received(index).filter(|_| !self.options.resumes_at_mark_delete());
        last.or(self.partitions[index].mark_delete)
    }

    /// `None` if the topic or the subscription is missing, and may not be created.
    async fn request(
        &self,
        topic: &TopicName,
        from: InitialPosition,
        create: Create,
    ) -> Result<Option<EntryConsumer>, ClientError> {
        let only_existing = (create == Create::Nothing).then_some(ONLY_EXISTING);
        let with_compacted = (self.options.kind == SubType::Exclusive).then_some(WITH_COMPACTED);
        let command = CommandSubscribe {
            initial_position: Some(from as i32),
            start_message_id: self.resume_after(topic).and_then(|last| Start::After(last).message_id()),
            force_topic_creation: Some(create == Create::TopicAndSubscription),
            metadata: flags(only_existing.into_iter().chain(with_compacted)),
            ..self.options.command(topic)
        };
        match EntryConsumer::subscribe(&self.client.owner(&command.topic).await?, command).await {
            Err(error) if create != Create::TopicAndSubscription && error.is(ServerError::TopicNotFound) => Ok(None),
            Err(error) if create == Create::Nothing && error.is(ServerError::SubscriptionNotFound) => Ok(None),
            other => other.map(Some),
        }
    }

    /// Asks up to where the non-durable subscriptions of these partitions are acknowledged.
    async fn record_mark_delete(&mut self, mut indexes: Vec<usize>) -> Result<(), ClientError> {
        indexes.retain(|index| self.partitions[*index].topic.is_persistent());
        let query = |at: usize| {
            let entries = self.consumer.partition(indexes[at]);
            async move {
                match entries.last_message_id().await {
                    Err(ClientError::Refused(..)) => Ok(None),
                    response => Ok(response?.consumer_mark_delete_position.map(|id| (id.ledger_id, id.entry_id))),
                }
            }
        };
        let positions = request_all(indexes.len(), query).await?;
        for (index, position) in indexes.into_iter().zip(positions) {
            let Some(position) = position else { continue };
            self.partitions[index].mark_delete = Some(position);
            self.consumer.returned(index).remove_up_to(position);
        }
        Ok(())
    }

    /// Connects and subscribes again, and follows a redirect to another region.
    ///
    /// # Errors
    /// [`ClientError`], also if a named topic or its subscription was deleted; the call may be repeated.
    pub async fn reconnect(&mut self) -> Result<(), ClientError> {
        self.consumer.detach_all();
        self.partitions.iter_mut().for_each(|partition| partition.last_acked = None);
        self.client.reconnect(true).await?;
        if self.patterns.is_empty() {
            let (persistent, others): (Vec<_>, Vec<_>) =
                self.indexes.keys().cloned().partition(TopicName::is_persistent);
            let create = if self.options.durable { Create::Nothing } else { Create::Subscription };
            // Each partition has a subscription or a position to resume at, unless it is read from its start.
            if self.subscribe(&persistent, InitialPosition::Earliest, create).await? < persistent.len()
                && let Some(gone) = persistent.iter().find(|topic| !self.consumes(topic))
            {
                let reason = self.explain_missing(gone, self.client.connect().await?.url());
                return Err(ClientError::Refused(ServerError::TopicNotFound, reason));
            }
            self.subscribe(&others, self.options.from, Create::TopicAndSubscription).await?;
        }
        self.discover().await
    }

    /// Why a reconnect to `server` has not found a topic or its subscription.
    fn explain_missing(&self, topic: &TopicName, server: &ServiceUrl) -> String {
        let name = &self.options.subscription;
        let previous = self.consumer.partition(self.indexes[topic]).connection();
        if !self.options.durable || previous.url() == server {
            return format!("topic {topic} or its subscription {name} no longer exists");
        }
        // The protocol does not say to which region a server belongs.
        format!(
            "subscription {name} of topic {topic} was not found after moving from {} to {server}: if that is another region, \
             it was not replicated (see `meridian admin topics set-replicated-subscription-status`); otherwise it no longer exists",
            previous.url()
        )
    }

    /// The next message, or `None` if none arrives within `limit`.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn next(&mut self, limit: Option<Duration>) -> Result<Option<Received>, ClientError> {
        let next_deadline = || limit.and_then(|limit| clock::now().checked_add(limit));
        let mut deadline = next_deadline();
        loop {
            let is_watching = !(self.patterns.is_empty() && self.awaited.is_empty() && self.partitioned.is_empty())
                || self.options.resumes_at_mark_delete();
            let now = clock::now();
            if is_watching && now >= self.next_discovery {
                if self.options.resumes_at_mark_delete() && self.consumer.buffered_bytes() < POLL_BUFFERED_BYTES_MAX {
                    let open =
                        (0..self.partitions.len()).filter(|index| self.consumer.partition(*index).is_open()).collect();
                    Box::pin(self.record_mark_delete(open)).await?;
                }
                Box::pin(self.discover()).await?;
                // Subscribing is not time spent waiting for a message.
                deadline = deadline.and_then(|deadline| deadline.checked_add(now.elapsed()));
            }
            let Some(wake) = deadline.into_iter().chain(is_watching.then_some(self.next_discovery)).min() else {
                return self.receive().await.map(Some);
            };
            let skipped = self.consumer.skipped;
            match tokio::time::timeout_at(wake.into(), self.receive()).await {
                Ok(message) => return message.map(Some),
                // New messages may lie behind the entries that are delivered again after a reconnect.
                Err(_) if self.consumer.skipped > skipped => deadline = next_deadline(),
                Err(_) if Some(wake) == deadline => return Ok(None),
                Err(_) => (),
            }
        }
    }

    /// Cancel-safe.
    async fn receive(&mut self) -> Result<Received, ClientError> {
        loop {
            if let Some(received) = self.consumer.try_next() {
                return Ok(received);
            }
            match self.consumer.wait(true).await {
                // A topic that matches a pattern may be deleted at any time. If it still exists, discovery finds it again.
                Err(ClientError::Detached(_)) if !self.patterns.is_empty() && !self.client.is_redirected().await => {
                    self.consumer.dismiss_error();
                    for (index, partition) in self.partitions.iter_mut().enumerate() {
                        partition.last_acked.take_if(|_| !self.consumer.partition(index).is_open());
                    }
                }
                other => other?,
            }
        }
    }

    /// The topic or partition of a message.
    pub fn topic_of(&self, ticket: &Ticket) -> &TopicName {
        &self.partitions[ticket.partition()].topic
    }

    /// Acknowledges a message, without waiting for a response. Call it for every message, in order: an entry is acknowledged
    /// with its last message, or in part by [`Self::close`].
    pub async fn ack(&mut self, ticket: &Ticket) -> Result<(), ClientError> {
        self.partitions[ticket.partition()].last_acked = Some(ticket.clone());
        // Not earlier, since a caller that never acknowledges must leave the subscription unchanged.
        self.consumer.acks_duplicates = true;
        let entries = self.consumer.partition(ticket.partition());
        if !ticket.ends_entry || !entries.is_open() {
            return Ok(());
        }
        let ids =
            ticket.entry.earlier_chunks.iter().chain([&ticket.entry.position]).copied().map(acks::whole).collect();
        entries.ack_unconfirmed(self.ack_type(), ids).await
    }

    fn ack_type(&self) -> AckType {
        // A cumulative acknowledgement could cover the chunks of an incomplete message.
        match self.options.kind {
            SubType::Exclusive | SubType::Failover if !self.consumer.has_seen_chunks() => AckType::Cumulative,
            _ => AckType::Individual,
        }
    }

    /// Waits until all acknowledgements are durable and the subscription is free for the next consumer.
    ///
    /// # Errors
    /// Also if the server has closed a consumer whose acknowledgements it has not confirmed.
    pub async fn close(mut self) -> Result<(), ClientError> {
        self.consumer.detach_all();
        let confirmed = request_all(self.partitions.len(), |index| self.close_partition(index)).await?;
        if confirmed.contains(&false) { Err(DETACHED) } else { Ok(()) }
    }

    /// Returns false if acknowledgements may be lost.
    async fn close_partition(&self, index: usize) -> Result<bool, ClientError> {
        let Partition { topic, last_acked, .. } = &self.partitions[index];
        let entries = self.consumer.partition(index);
        let unconfirmed = last_acked.as_ref().filter(|_| self.options.durable && topic.is_persistent());
        if !entries.is_open() && entries.connection().is_open() {
            // The server has closed it.
            return Ok(unconfirmed.is_none());
        }
        // The last acknowledgement is repeated as a request; its response covers the earlier ones too.
        if let Some(last) = unconfirmed {
            let id = if last.ends_entry { acks::whole(last.entry.position) } else { acks::cumulative(last) };
            entries.ack(self.ack_type(), [id]).await?;
        }
        // If this fails, the end of the connection closes the consumer.
        drop(entries.close().await);
        Ok(true)
    }

    /// Subscribes to new topics and partitions. They are read from the start, since all their messages are newer than this consumer.
    async fn discover(&mut self) -> Result<(), ClientError> {
        let mut topics = Vec::new();
        let mut awaited = Vec::new();
        for topic in &self.awaited {
            match self.client.probe(topic, false).await? {
                layout if layout.was_missing => awaited.push(topic.clone()),
                layout => {
                    self.partitioned.extend(partition_count(topic, &layout));
                    topics.extend(layout.topics);
                }
            }
        }
        self.subscribe(&topics, InitialPosition::Earliest, Create::TopicAndSubscription).await?;
        self.awaited = awaited;
        for (topic, count) in self.partitioned.clone() {
            let added = match self.client.without_quota_wait().probe(&topic, false).await {
                Ok(layout) => layout.topics.into_iter().skip(count).collect::<Vec<_>>(),
                // The next round asks again.
                Err(error) if error.is_throttled() || error.is_over_lookup_quota() => continue,
                Err(error) => return Err(error),
            };
            if !added.is_empty() {
                self.subscribe(&added, InitialPosition::Earliest, Create::TopicAndSubscription).await?;
                self.partitioned.insert(topic, count + added.len());
            }
        }
        for index in 0..self.patterns.len() {
            let topics = self.patterns[index].list(&self.client).await?;
            self.subscribe(&topics, InitialPosition::Earliest, Create::Subscription).await?;
        }
        self.next_discovery = clock::now() + DISCOVERY_INTERVAL;
        Ok(())
    }
}

/// `None` unless `topic` names a partitioned topic as a whole.
fn partition_count(topic: &str, layout: &Layout) -> Option<(String, usize)> {
    let is_partitioned = layout.topics.first().is_some_and(|first| first.to_string() != topic);
    is_partitioned.then(|| (topic.to_owned(), layout.topics.len()))
}
