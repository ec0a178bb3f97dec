//! A consumer of any number of partitions.
//!
//! **Invariants**
//! - I1  an Exclusive consumer returns no message twice, so a cumulative acknowledgement covers each message once.

use crate::connection::Handle;
use crate::decode::{Decoder, Received, Ticket};
use crate::error::Error;
use crate::inbox::{Delivery, Inbox};
use crate::lookup::Client;
use crate::start::Start;
use crate::transaction::Transaction;
use crate::{Position, acks};
use base::TopicName;
use bytes::Bytes;
use functions::message::{Message, MessageId, Schema};
use futures_util::future::try_join_all;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use wire::pulsar::base_command::Command;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{
    CommandAck, CommandConsumerStats, CommandFlow, CommandGetLastMessageId, CommandSubscribe, CommandUnsubscribe,
    KeyValue,
};

/// Permits are chosen so that about this much is prefetched.
const PREFETCH_BYTES: usize = 8 << 20;
/// Until the size of the messages is known.
const FIRST_PERMITS: u32 = 10;
const IDS_PER_ACK: usize = 1000;
const SCHEMAS_MAX: usize = 64;

#[derive(Clone, Debug)]
pub struct ConsumerOptions {
    pub subscription: String,
    pub name: String,
    pub kind: SubType,
    pub from: InitialPosition,
    /// A durable subscription is also replicated.
    pub durable: bool,
    pub reads_compacted: bool,
}

impl ConsumerOptions {
    pub fn reader(from: InitialPosition) -> Result<Self, Error> {
        let name = format!("worker-{:016x}", u64::from_le_bytes(client::secret::entropy().map_err(Error::failed)?));
        Ok(Self {
            subscription: name.clone(),
            name,
            kind: SubType::Exclusive,
            from,
            durable: false,
            reads_compacted: false,
        })
    }
}

/// The extent of a subscription's unacknowledged entries, as positions in this region's log.
#[derive(Clone, Copy, Debug)]
pub struct Backlog {
    /// All entries before it are acknowledged.
    pub start: Position,
    /// `None` if there are none.
    pub last: Option<Position>,
}

struct Partition {
    handle: Arc<Handle>,
    topic: Arc<str>,
    partitioned: TopicName,
    number: i32,
    is_persistent: bool,
    /// The permits that the server has, or has spent on entries in the inbox.
    granted: i64,
    window: i64,
    window_max: i64,
    last: Option<Position>,
}

pub struct Consumer {
    client: Client,
    options: ConsumerOptions,
    inbox: Arc<Inbox>,
    partitions: Vec<Partition>,
    decoder: Decoder,
    /// The rest of the last entry, and the size of that entry.
    ready: VecDeque<Received>,
    ready_bytes: usize,
    schemas: BTreeMap<(TopicName, Bytes), Option<Arc<Schema>>>,
}

impl Consumer {
    pub fn new(client: Client, options: ConsumerOptions) -> Self {
        // The reader of a compacted topic keeps up with the socket, and could not resume after an overflow.
        let inbox = Arc::new(Inbox::new(if options.reads_compacted { usize::MAX } else { 8 * PREFETCH_BYTES }));
        let (partitions, ready, schemas) = (Vec::new(), VecDeque::new(), BTreeMap::new());
        Self { client, options, inbox, partitions, decoder: Decoder::default(), ready, ready_bytes: 0, schemas }
    }

    /// Requests [`Ticket::stored`]. Such a consumer creates no topic.
    #[must_use]
    pub fn with_heads(mut self) -> Self {
        self.decoder.has_heads = true;
        self
    }

    /// Returns an unreadable entry as a message with a [`Ticket::defect`], instead of failing.
    #[must_use]
    pub fn lenient(mut self) -> Self {
        self.decoder.is_lenient = true;
        self.inbox = Arc::new(Inbox::new(8 * PREFETCH_BYTES));
        self
    }

    /// Adds a partition, of which it prefetches up to `queue_size` messages. With 0, it only creates the subscription.
    pub async fn subscribe(&mut self, topic: &TopicName, queue_size: u32) -> Result<(), Error> {
        self.subscribe_at(topic, queue_size, Start::Earliest).await
    }

    /// Any start but `Earliest` replaces the initial position of a non-durable subscription.
    pub async fn subscribe_at(&mut self, topic: &TopicName, queue_size: u32, start: Start) -> Result<(), Error> {
        let has_heads = self.decoder.has_heads;
        let mut metadata = vec![KeyValue { key: "application".into(), value: "pulsar-function".into() }];
        metadata.extend(has_heads.then(|| KeyValue { key: entry::with_head::CONSUMER_KEY.into(), value: "1".into() }));
        let (name, options) = (topic.to_string(), &self.options);
        let handle = Handle::consumer(self.client.owner(&name).await?, self.partitions.len(), Arc::clone(&self.inbox))?;
        let request = |request_id| CommandSubscribe {
            topic: name.clone(),
            subscription: options.subscription.clone(),
            sub_type: options.kind as i32,
            consumer_id: handle.id,
            request_id,
            consumer_name: Some(options.name.clone()),
            durable: Some(options.durable),
            metadata,
            start_message_id: start.message_id(),
            start_message_rollback_duration_sec: start.rollback_seconds(),
            force_topic_creation: has_heads.then_some(false),
            read_compacted: Some(options.reads_compacted),
            initial_position: Some(options.from as i32),
            replicate_subscription_state: (options.durable && topic.is_persistent()).then_some(true),
            ..CommandSubscribe::default()
        };
        handle.connection.call(request).await?;
        let mut partition = Partition {
            handle: Arc::new(handle),
            topic: name.into(),
            partitioned: topic.partitioned(),
            number: topic.partition().map_or(-1, u32::cast_signed),
            is_persistent: topic.is_persistent(),
            granted: 0,
            // A non-persistent topic drops the messages for which there are no permits.
            window: if topic.is_persistent() { queue_size.min(FIRST_PERMITS) } else { queue_size }.into(),
            window_max: queue_size.into(),
            last: None,
        };
        partition.grant();
        self.partitions.push(partition);
        Ok(())
    }

    /// Waits for an error, or if `wants_message` until [`Self::try_next`] has work. Cancel-safe.
    pub async fn wait(&self, wants_message: bool) -> Result<(), Error> {
        if wants_message && !self.ready.is_empty() { Ok(()) } else { self.inbox.wait(wants_message).await }
    }

    /// The next prefetched message. An error is left for [`Self::wait`], so that earlier messages can be acknowledged.
    pub fn try_next(&mut self) -> Option<Received> {
        while self.ready.is_empty() {
            let delivery = self.inbox.pop()?;
            if let Err(reason) = self.unpack(&delivery) {
                self.ready.clear();
                self.inbox.fail(reason.into());
            }
        }
        self.ready.pop_front()
    }

    fn unpack(&mut self, delivery: &Delivery) -> Result<(), String> {
        let budget = PREFETCH_BYTES / self.partitions.len();
        let (partition, at) = (&mut self.partitions[delivery.partition], &delivery.command.message_id);
        let id = MessageId { ledger: at.ledger_id, entry: at.entry_id, partition: partition.number, batch_index: -1 };
        let (topic, position) = (Arc::clone(&partition.topic), Some((id.ledger, id.entry)));
        if self.options.kind == SubType::Exclusive && partition.is_persistent && position <= partition.last {
            return Err(format!("the subscription on {topic} was rewound; subscribing again")); // I1
        }
        let template = Message { topic, id, ..Message::default() };
        self.ready_bytes = self.decoder.decode(delivery, &template, &mut self.ready).map_err(|reason| {
            format!(
                "message {id} of {} cannot be read: {reason}; drop it with `meridian admin topics skip`",
                template.topic
            )
        })?;
        let cost = delivery.command.message_permits.map_or_else(|| self.ready.len().max(1) as i64, i64::from);
        let fitting = budget as i64 * cost / delivery.body.len().max(1) as i64;
        partition.window = (partition.window + 4 * cost).min(fitting.max(2)).min(partition.window_max);
        (partition.granted, partition.last) = (partition.granted - cost, position);
        partition.grant();
        Ok(())
    }

    /// Sets the schema with which a message was written.
    pub async fn resolve_schema(&mut self, Received { message, ticket }: &mut Received) -> Result<(), Error> {
        let Some(version) = &ticket.entry.schema_version else { return Ok(()) };
        let key = (self.partitions[ticket.entry.partition].partitioned.clone(), Bytes::copy_from_slice(version));
        if let Some(known) = self.schemas.get(&key) {
            message.schema.clone_from(known);
            return Ok(());
        }
        message.schema = Box::pin(self.client.schema(&message.topic, Some(version.clone()))).await?.map(Arc::new);
        if self.schemas.len() >= SCHEMAS_MAX {
            self.schemas.pop_first();
        }
        self.schemas.insert(key, message.schema.clone());
        Ok(())
    }

    /// A future that sends the acknowledgements when it is first polled, and ends when they are durable.
    ///
    /// In a transaction, an Exclusive consumer acknowledges cumulatively. Its successor then gets no message until the transaction
    /// has ended, which keeps the order. `tickets` must then have no gap.
    pub fn ack(
        &self,
        mut tickets: Vec<Ticket>,
        transaction: Option<&Transaction>,
    ) -> impl Future<Output = Result<(), Error>> + Send + use<> {
        // It would also cover the chunks of an incomplete message.
        let is_cumulative =
            transaction.is_some() && self.options.kind == SubType::Exclusive && !self.decoder.has_seen_chunks;
        let ack_type = if is_cumulative { AckType::Cumulative } else { AckType::Individual } as i32;
        let (txnid_most_bits, txnid_least_bits) = transaction.map(|transaction| transaction.id).unzip();
        tickets.retain(|ticket| self.partitions[ticket.entry.partition].is_persistent);
        tickets.sort_by_key(|ticket| (ticket.entry.partition, ticket.entry.position));
        let mut requests = Vec::new();
        for group in tickets.chunk_by(|a, b| a.entry.partition == b.entry.partition) {
            let ids =
                if is_cumulative { vec![acks::cumulative(&group[group.len() - 1])] } else { acks::individual(group) };
            for ids in ids.chunks(IDS_PER_ACK) {
                let (handle, message_id) =
                    (Arc::clone(&self.partitions[group[0].entry.partition].handle), ids.to_vec());
                let ack = CommandAck {
                    consumer_id: handle.id,
                    ack_type,
                    message_id,
                    txnid_least_bits,
                    txnid_most_bits,
                    ..Default::default()
                };
                requests
                    .push(async move { handle.connection.call(|id| CommandAck { request_id: Some(id), ..ack }).await });
            }
        }
        async { try_join_all(requests).await.map(drop) }
    }

    /// Acknowledges all entries of a partition up to this one.
    pub async fn ack_up_to(&self, partition: usize, last: Position) -> Result<(), Error> {
        let (handle, message_id) = (&self.partitions[partition].handle, vec![acks::whole(last)]);
        let ack = CommandAck {
            consumer_id: handle.id,
            ack_type: AckType::Cumulative as i32,
            message_id,
            ..Default::default()
        };
        handle.connection.call(|id| CommandAck { request_id: Some(id), ..ack }).await.map(drop)
    }

    pub async fn backlog(&self, partition: usize) -> Result<Backlog, Error> {
        let handle = &self.partitions[partition].handle;
        let request = |request_id| CommandGetLastMessageId { consumer_id: handle.id, request_id };
        let Command::GetLastMessageIdResponse(response) = handle.connection.call(request).await? else {
            return Err(Error::unexpected());
        };
        // The ledger or the entry is -1 in an ID that precedes all others.
        let position = |id: wire::pulsar::MessageIdData| {
            (id.ledger_id != u64::MAX).then(|| crate::encode::in_log(id.ledger_id, id.entry_id))
        };
        let acknowledged = response.consumer_mark_delete_position.and_then(position);
        let start = acknowledged.map_or((0, 0), |(ledger, entry)| (ledger, entry.wrapping_add(1)));
        Ok(Backlog {
            start,
            last: position(response.last_message_id).filter(|last| last.1 != u64::MAX && *last >= start),
        })
    }

    /// The unacknowledged entries of all partitions.
    pub async fn backlog_entries(&self) -> Result<u64, Error> {
        let mut requests = Vec::new();
        for Partition { handle, .. } in &self.partitions {
            requests
                .push(handle.connection.call(|request_id| CommandConsumerStats { request_id, consumer_id: handle.id }));
        }
        try_join_all(requests).await?.iter().try_fold(0u64, |sum, response| match response {
            Command::ConsumerStatsResponse(stats) => Ok(sum.saturating_add(stats.msg_backlog())),
            _ => Err(Error::unexpected()),
        })
    }

    /// Where the subscriptions start that it creates from now on.
    pub fn start_at(&mut self, from: InitialPosition) {
        self.options.from = from;
    }

    /// Deletes the subscription on all partitions.
    pub async fn unsubscribe(self) -> Result<(), Error> {
        for Partition { handle, .. } in &self.partitions {
            handle
                .connection
                .call(|request_id| CommandUnsubscribe { consumer_id: handle.id, request_id, force: None })
                .await?;
        }
        Ok(())
    }

    /// The partitions of these messages.
    pub fn topics_of(&self, tickets: &[Ticket]) -> Vec<String> {
        let mut indexes: Vec<_> = tickets.iter().map(|ticket| ticket.entry.partition).collect();
        indexes.sort_unstable();
        indexes.dedup();
        indexes.into_iter().map(|index| self.partitions[index].topic.to_string()).collect()
    }

    /// The partitions of which it has prefetched messages.
    pub fn queued_partitions(&self) -> impl Iterator<Item = Arc<str>> {
        let indexes =
            self.inbox.partitions().into_iter().chain(self.ready.front().map(|next| next.ticket.entry.partition));
        indexes.map(|index| Arc::clone(&self.partitions[index].topic))
    }

    pub fn buffered_bytes(&self) -> usize {
        self.inbox.bytes() + self.decoder.bytes() + if self.ready.is_empty() { 0 } else { self.ready_bytes }
    }

    /// For a consumer of one partition: the last entry of which it has returned all messages.
    pub(crate) fn position(&self) -> Option<Position> {
        self.partitions[0].last.filter(|_| self.ready.is_empty())
    }

    pub(crate) fn has_seen_chunks(&self) -> bool {
        self.decoder.has_seen_chunks
    }

    pub(crate) fn handle(&self) -> Arc<Handle> {
        Arc::clone(&self.partitions[0].handle)
    }
}

impl Partition {
    fn grant(&mut self) {
        if self.window > 0 && self.granted <= self.window / 2 {
            let message_permits = (self.window - self.granted) as u32;
            self.handle.connection.send(CommandFlow { consumer_id: self.handle.id, message_permits });
            self.granted = self.window;
        }
    }
}

/// The last entry that a consumer has got or will get; `None` if there is none.
pub(crate) async fn last_position(handle: &Handle) -> Result<Option<Position>, Error> {
    let request = |request_id| CommandGetLastMessageId { consumer_id: handle.id, request_id };
    let Command::GetLastMessageIdResponse(response) = handle.connection.call(request).await? else {
        return Err(Error::unexpected());
    };
    let id = response.last_message_id;
    Ok((id.entry_id != u64::MAX).then_some((id.ledger_id, id.entry_id)))
}
