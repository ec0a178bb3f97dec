//! A Pulsar consumer of any number of topics and partitions: flow permits, message delivery and acknowledgements.

use super::chunks::Reassembler;
use super::message::{ack_id, unpack_entry};
use super::pool::Pool;
use super::{Incoming, MessageId, Received, server_error};
use crate::access::{Caller, ServiceUrl};
use crate::error::ClientError;
use api::request::{ONLY_EXISTING, WITH_COMPACTED};
use base::TopicName;
use std::collections::{BTreeMap, VecDeque};
use wire::payload::PayloadView;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    BaseCommand, CommandAck, CommandCloseConsumer, CommandFlow, CommandGetLastMessageId, CommandSubscribe, KeyValue,
    MessageIdData, ServerError,
};

/// Limit on the permits of all partitions together.
const PERMITS_MAX: usize = 50_000;

/// How to subscribe.
#[derive(Clone, Debug)]
pub struct ConsumerOptions {
    pub subscription: String,
    pub kind: SubType,
    pub from: InitialPosition,
    pub durable: bool,
    /// Receiver queue size of each partition, in messages.
    pub permits: u32,
}

/// What a subscribe request may create. If it may not, the topic is skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Create {
    TopicAndSubscription,
    Subscription,
    Nothing,
}

/// The consumer of one topic or partition. Its index is its consumer id.
#[derive(Debug)]
struct Partition {
    topic: TopicName,
    from: InitialPosition,
    /// `None` while not subscribed.
    node: Option<ServiceUrl>,
    /// Permits to return to the server.
    taken: u32,
    /// A non-durable subscription resumes after this entry.
    last_received: Option<MessageId>,
    /// The last acknowledged message, and the number of messages that follow it in its batch.
    last_acked: Option<(MessageId, u32)>,
    /// Cleared by the first chunk, since a cumulative acknowledgement could cover the chunks of an incomplete message.
    acks_cumulatively: bool,
}

#[derive(Debug)]
pub struct Consumer {
    pub(super) pool: Pool,
    options: ConsumerOptions,
    partitions: Vec<Partition>,
    indexes: BTreeMap<TopicName, usize>,
    /// The rest of the entry that was received last.
    ready: VecDeque<Received>,
    chunks: Reassembler,
    /// If the server closes the consumer of one topic, the others continue.
    pub(super) survives_close: bool,
}

impl Consumer {
    /// Connects and subscribes to a topic, or to all its partitions.
    ///
    /// # Errors
    /// [`ClientError`] of any kind.
    pub async fn open(
        url: &ServiceUrl,
        caller: &Caller,
        topic: &str,
        options: &ConsumerOptions,
    ) -> Result<Self, ClientError> {
        let mut consumer = Self::connect(url, caller, options).await?;
        let topics = consumer.pool.layout(topic, true).await?.topics;
        consumer.subscribe(&topics, options.from, Create::TopicAndSubscription).await?;
        Ok(consumer)
    }

    pub(super) async fn connect(
        url: &ServiceUrl,
        caller: &Caller,
        options: &ConsumerOptions,
    ) -> Result<Self, ClientError> {
        Ok(Self {
            pool: Pool::open(url, caller).await?,
            options: options.clone(),
            partitions: Vec::new(),
            indexes: BTreeMap::new(),
            ready: VecDeque::new(),
            chunks: Reassembler::default(),
            survives_close: false,
        })
    }

    /// Subscribes to those of `topics` that it does not consume yet, and returns their number.
    pub(super) async fn subscribe(
        &mut self,
        topics: &[TopicName],
        from: InitialPosition,
        create: Create,
    ) -> Result<usize, ClientError> {
        let mut wanted = BTreeMap::new();
        for topic in topics {
            let index = *self.indexes.entry(topic.clone()).or_insert(self.partitions.len());
            if index == self.partitions.len() {
                let topic = topic.clone();
                self.partitions.push(Partition {
                    topic,
                    from,
                    node: None,
                    taken: 0,
                    last_received: None,
                    last_acked: None,
                    acks_cumulatively: matches!(self.options.kind, SubType::Exclusive | SubType::Failover),
                });
            }
            if self.partitions[index].node.is_none() {
                // The topic may have been deleted and recreated since the last request.
                self.partitions[index].from = from;
                wanted.insert(index, topic);
            }
        }
        let nodes = self.pool.locate(&wanted.values().copied().collect::<Vec<_>>()).await?;
        let requests: Vec<_> = nodes.into_iter().zip(wanted.into_keys()).collect();
        let build = |index: &usize, id| subscribe_command(&self.options, &self.partitions[*index], *index, create, id);
        let responses = self.pool.call_all(&requests, build).await?;
        let mut subscribed = 0;
        for ((node, index), response) in requests.into_iter().zip(responses) {
            match response {
                Ok(_) => subscribed += 1,
                Err(error) if create != Create::TopicAndSubscription && error.has_code(ServerError::TopicNotFound) => {
                    continue;
                }
                Err(error) if create == Create::Nothing && error.has_code(ServerError::SubscriptionNotFound) => {
                    continue;
                }
                Err(error) => return Err(error),
            }
            (self.partitions[index].node, self.partitions[index].taken) = (Some(node), self.permits());
            self.return_permits(index).await?;
        }
        Ok(subscribed)
    }

    /// Asks where non-durable subscriptions have started, so that a reconnect before their first message skips nothing.
    pub(super) async fn record_start(&mut self) -> Result<(), ClientError> {
        if self.options.durable || self.options.from == InitialPosition::Earliest {
            return Ok(());
        }
        let persistent = self.partitions.iter().enumerate().filter(|(_, partition)| partition.topic.is_persistent());
        let requests: Vec<_> = persistent.filter_map(|(index, one)| Some((one.node.clone()?, index))).collect();
        let build =
            |index: &usize, request_id| CommandGetLastMessageId { consumer_id: *index as u64, request_id }.into();
        for ((_, index), response) in requests.iter().zip(self.pool.call_all(&requests, build).await?) {
            if let Ok(Command::GetLastMessageIdResponse(response)) = response {
                let Partition { topic, last_received, .. } = &mut self.partitions[*index];
                *last_received = response.consumer_mark_delete_position.map(|id| MessageId::of_entry(&id, topic));
            }
        }
        Ok(())
    }

    /// Connects again. Unless `survives_close` is set, also subscribes again; a deleted topic or subscription is an error.
    pub(super) async fn reconnect(&mut self) -> Result<(), ClientError> {
        self.partitions.iter_mut().for_each(|partition| (partition.node, partition.last_acked) = (None, None));
        if self.options.durable {
            self.ready.clear(); // They are delivered again.
        }
        self.pool.reconnect().await?;
        if self.survives_close {
            return Ok(());
        }
        let (persistent, others): (Vec<_>, Vec<_>) = self.indexes.keys().cloned().partition(TopicName::is_persistent);
        let create = if self.options.durable { Create::Nothing } else { Create::Subscription };
        // Each partition has a subscription or a position to resume at, unless it is read from its start.
        self.subscribe(&persistent, InitialPosition::Earliest, create).await?;
        self.subscribe(&others, self.options.from, Create::TopicAndSubscription).await?;
        let Some(gone) = self.partitions.iter().find(|partition| partition.node.is_none()) else { return Ok(()) };
        let reason = format!("topic {} or its subscription {} no longer exists", gone.topic, self.options.subscription);
        Err(server_error(ServerError::TopicNotFound as i32, reason))
    }

    fn permits(&self) -> u32 {
        self.options.permits.min((PERMITS_MAX / self.partitions.len()) as u32).max(2)
    }

    async fn return_permits(&mut self, index: usize) -> Result<(), ClientError> {
        let message_permits = std::mem::take(&mut self.partitions[index].taken);
        self.send(index, CommandFlow { consumer_id: index as u64, message_permits }.into()).await
    }

    async fn send(&mut self, index: usize, command: BaseCommand) -> Result<(), ClientError> {
        let Some(node) = &self.partitions[index].node else { return Ok(()) };
        self.pool.to(node).await?.send(&command).await
    }

    /// The next message. Cancel-safe while waiting.
    ///
    /// # Errors
    /// [`ClientError::Closed`] if the server closes the consumer; also if a message cannot be parsed.
    pub async fn next(&mut self) -> Result<Received, ClientError> {
        loop {
            if let Some(message) = self.ready.pop_front() {
                return Ok(message);
            }
            match self.pool.next().await? {
                Incoming::Message { consumer_id, id, redeliveries, ack_set, body } => {
                    let index = consumer_id as usize;
                    let Some(partition) = self.partitions.get_mut(index) else { continue };
                    let (id, view) = (MessageId::of_entry(&id, &partition.topic), PayloadView::parse(&body)?);
                    let whole = if view.metadata.num_chunks_from_msg() > 1 {
                        partition.acks_cumulatively = false;
                        self.chunks.push(&partition.topic, id, view)?
                    } else {
                        Some((view, Vec::new()))
                    };
                    if let Some((view, chunks)) = whole {
                        self.ready = unpack_entry(&partition.topic, id, redeliveries, &ack_set, view, chunks)?.into();
                    }
                    partition.last_received = Some(id);
                    partition.taken += self.ready.len().max(1) as u32;
                    if partition.taken >= self.permits() / 2 {
                        self.return_permits(index).await?;
                    }
                }
                Incoming::Closed(consumer_id) => {
                    if let Some(partition) = self.partitions.get_mut(consumer_id as usize) {
                        (partition.node, partition.last_acked) = (None, None);
                    }
                    if !self.survives_close || self.pool.is_redirected() {
                        return Err(ClientError::Closed);
                    }
                }
                Incoming::Receipt { .. } | Incoming::SendError { .. } | Incoming::Other(_) => (),
            }
        }
    }

    /// Acknowledges a message, without waiting for a response. Call it for every message, in order: an entry is acknowledged
    /// with its last message, or in part by [`Self::close`].
    ///
    /// # Errors
    /// If the connection is lost.
    pub async fn ack(&mut self, message: &Received) -> Result<(), ClientError> {
        let Some(&index) = self.indexes.get(&message.topic) else { return Ok(()) };
        self.partitions[index].last_acked = Some((message.id, message.following));
        if message.following > 0 {
            return Ok(());
        }
        let ids = message.earlier_chunks.iter().chain([&message.id]).map(|id| ack_id(*id, 0)).collect();
        self.send(index, ack_command(&self.partitions[index], index, ids, None)).await
    }

    /// Waits until all acknowledgements are durable and the subscription is free for the next consumer.
    ///
    /// # Errors
    /// If a connection is lost or an acknowledgement is rejected.
    pub async fn close(mut self) -> Result<(), ClientError> {
        self.pool.drop_messages();
        let (mut acks, mut closes) = (Vec::new(), Vec::new());
        for (index, Partition { topic, node, last_acked, .. }) in self.partitions.iter().enumerate() {
            let Some(node) = node else { continue };
            if let Some((id, following)) = last_acked.filter(|_| self.options.durable && topic.is_persistent()) {
                acks.push((node.clone(), (index, ack_id(id, following))));
            }
            closes.push((node.clone(), index as u64));
        }
        // The last acknowledgement is repeated with a request id; its response covers the earlier ones too.
        let ack = |(index, id): &(usize, MessageIdData), request_id| {
            ack_command(&self.partitions[*index], *index, vec![id.clone()], Some(request_id))
        };
        for response in self.pool.call_all(&acks, ack).await? {
            if let Command::AckResponse(response) = response?
                && let Some(code) = response.error
            {
                return Err(server_error(code, response.message.unwrap_or_default()));
            }
        }
        let close = |&consumer_id: &u64, request_id| {
            CommandCloseConsumer { consumer_id, request_id, ..CommandCloseConsumer::default() }.into()
        };
        // If this fails, the end of the connection closes the consumers.
        drop(self.pool.call_all(&closes, close).await);
        Ok(())
    }
}

fn subscribe_command(
    options: &ConsumerOptions,
    partition: &Partition,
    index: usize,
    create: Create,
    request_id: u64,
) -> BaseCommand {
    let flags = [(ONLY_EXISTING, create == Create::Nothing), (WITH_COMPACTED, options.kind == SubType::Exclusive)];
    let metadata = flags
        .iter()
        .filter(|(_, is_set)| *is_set)
        .map(|(key, _)| KeyValue { key: (*key).to_owned(), value: "true".to_owned() });
    // A non-durable subscription has lost its position if the server closed its consumer.
    let resume_at = partition.last_received.filter(|_| !options.durable && partition.topic.is_persistent());
    let subscribe = CommandSubscribe {
        topic: partition.topic.to_string(),
        subscription: options.subscription.clone(),
        sub_type: options.kind as i32,
        consumer_id: index as u64,
        request_id,
        durable: Some(options.durable),
        initial_position: Some(partition.from as i32),
        start_message_id: resume_at.map(|last| ack_id(MessageId { entry: last.entry.wrapping_add(1), ..last }, 0)),
        force_topic_creation: Some(create == Create::TopicAndSubscription),
        metadata: metadata.collect(),
        ..CommandSubscribe::default()
    };
    subscribe.into()
}

fn ack_command(
    partition: &Partition,
    index: usize,
    message_id: Vec<MessageIdData>,
    request_id: Option<u64>,
) -> BaseCommand {
    let ack_type = if partition.acks_cumulatively { AckType::Cumulative } else { AckType::Individual } as i32;
    CommandAck { consumer_id: index as u64, ack_type, message_id, request_id, ..CommandAck::default() }.into()
}
