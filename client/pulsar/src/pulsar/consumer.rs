//! A consumer of any number of partitions.
//!
//! **Invariants**
//! - I1  a worker's Exclusive consumer returns no message twice, so a cumulative acknowledgement covers each message once.

use super::decode::{Decoder, Received, Ticket};
use super::duplicates::EntryRanges;
use super::entry_consumer::EntryConsumer;
use super::inbox::{Delivery, Inbox, Overflow};
use super::lookup::Client;
use super::settings::Mode;
use super::start::Start;
use super::transaction::Transaction;
use super::{Position, acks};
use crate::error::ClientError;
use api::request::QUOTA_ROLE;
use base::TopicName;
use bytes::Bytes;
use entry::message::{Message, MessageId, Schema};
use futures_util::future::try_join_all;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use wire::pulsar::command_ack::AckType;
use wire::pulsar::command_subscribe::{InitialPosition, SubType};
use wire::pulsar::{CommandSubscribe, KeyValue};

/// Permits are chosen so that about this much is prefetched.
const PREFETCH_BYTES: usize = 8 << 20;
/// Until the size of the messages is known.
const FIRST_PERMITS: u32 = 10;
const IDS_PER_ACK: usize = 1000;
const SCHEMAS_MAX: usize = 64;

#[derive(Clone, Debug, Default)]
pub struct ConsumerOptions {
    pub subscription: String,
    pub name: String,
    pub kind: SubType,
    pub from: InitialPosition,
    /// [`Consumer::subscribe`] also replicates a durable subscription.
    pub durable: bool,
    pub reads_compacted: bool,
}

impl ConsumerOptions {
    pub(super) fn command(&self, topic: &TopicName) -> CommandSubscribe {
        CommandSubscribe {
            topic: topic.to_string(),
            subscription: self.subscription.clone(),
            sub_type: self.kind as i32,
            consumer_name: Some(self.name.clone()).filter(|name| !name.is_empty()),
            durable: Some(self.durable),
            read_compacted: Some(self.reads_compacted),
            initial_position: Some(self.from as i32),
            ..CommandSubscribe::default()
        }
    }

    /// Whether a new subscription must start at the first unacknowledged entry of the lost one. A shared subscription delivers
    /// out of order, so a delayed message may lie before the last received entry.
    pub(super) fn resumes_at_mark_delete(&self) -> bool {
        !self.durable && matches!(self.kind, SubType::Shared | SubType::KeyShared)
    }

    pub fn reader(from: InitialPosition) -> Result<Self, ClientError> {
        let name =
            format!("worker-{:016x}", u64::from_le_bytes(crate::secret::entropy().map_err(ClientError::failed)?));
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
    entries: EntryConsumer,
    topic: Arc<str>,
    partitioned: TopicName,
    number: i32,
    is_persistent: bool,
    window_max: u32,
    last: Option<Position>,
    /// With [`ConsumerOptions::resumes_at_mark_delete`]: the entries to skip after a reconnect.
    returned: EntryRanges,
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
    /// Whether it acknowledges the entries that it skips because it has already returned their messages.
    pub(super) acks_duplicates: bool,
    /// The number of entries skipped after reconnects.
    pub(super) skipped: u64,
}

impl Consumer {
    pub fn new(client: Client, options: ConsumerOptions) -> Self {
        let overflow = match client.mode() {
            Mode::Tool => Overflow::Pause,
            // The reader of a compacted topic keeps up with the socket, and could not resume after an overflow.
            Mode::Worker if options.reads_compacted => Overflow::Fail(usize::MAX),
            Mode::Worker => Overflow::Fail(8 * PREFETCH_BYTES),
        };
        let inbox = Arc::new(Inbox::new(overflow));
        let decoder = Decoder::new(client.mode());
        let partitions = Vec::new();
        let ready = VecDeque::new();
        let schemas = BTreeMap::new();
        let acks_duplicates = client.mode() == Mode::Worker;
        Self {
            client,
            options,
            inbox,
            partitions,
            decoder,
            ready,
            ready_bytes: 0,
            schemas,
            acks_duplicates,
            skipped: 0,
        }
    }

    /// Requests [`Ticket::stored`]. Such a consumer creates no topic, and leaves all acknowledgements to its caller.
    #[must_use]
    pub fn with_heads(mut self) -> Self {
        self.decoder.has_heads = true;
        self.acks_duplicates = false;
        self
    }

    /// Returns an unreadable entry as a message with a [`Ticket::defect`], instead of failing.
    #[must_use]
    pub fn lenient(mut self) -> Self {
        self.decoder.is_lenient = true;
        self.inbox = Arc::new(Inbox::new(Overflow::Fail(8 * PREFETCH_BYTES)));
        self
    }

    /// Adds a partition, of which it prefetches up to `queue_size` messages. With 0, it only creates the subscription.
    pub async fn subscribe(&mut self, topic: &TopicName, queue_size: u32) -> Result<(), ClientError> {
        self.subscribe_at(topic, queue_size, Start::Earliest).await
    }

    /// Any start but `Earliest` replaces the initial position of a non-durable subscription.
    pub async fn subscribe_at(&mut self, topic: &TopicName, queue_size: u32, start: Start) -> Result<(), ClientError> {
        let has_heads = self.decoder.has_heads;
        let mut metadata = vec![KeyValue { key: "application".into(), value: "pulsar-function".into() }];
        metadata.extend(has_heads.then(|| KeyValue { key: entry::with_head::CONSUMER_KEY.into(), value: "1".into() }));
        let role = self.client.quota_role.as_deref();
        metadata.extend(role.map(|role| KeyValue { key: QUOTA_ROLE.into(), value: role.into() }));
        let command = CommandSubscribe {
            metadata,
            start_message_id: start.message_id(),
            start_message_rollback_duration_sec: start.rollback_seconds(),
            force_topic_creation: has_heads.then_some(false),
            replicate_subscription_state: (self.options.durable && topic.is_persistent()).then_some(true),
            ..self.options.command(topic)
        };
        let entries = EntryConsumer::subscribe(&self.client.owner(&command.topic).await?, command).await?;
        self.attach(self.partitions.len(), topic, entries, queue_size);
        Ok(())
    }

    /// Starts to receive from a partition. `index` is the next free one, or that of the closed partition which it replaces.
    pub(super) fn attach(&mut self, index: usize, topic: &TopicName, mut entries: EntryConsumer, queue_size: u32) {
        // A non-persistent topic drops the messages for which there are no permits.
        let starts_slowly = self.client.mode() == Mode::Worker && topic.is_persistent();
        entries.window = if starts_slowly { queue_size.min(FIRST_PERMITS) } else { queue_size };
        let partition = Partition {
            entries,
            topic: topic.to_string().into(),
            partitioned: topic.partitioned(),
            number: topic.partition().map_or(-1, u32::cast_signed),
            is_persistent: topic.is_persistent(),
            window_max: queue_size,
            last: None,
            returned: EntryRanges::default(),
        };
        if let Some(closed) = self.partitions.get_mut(index) {
            *closed = Partition { returned: std::mem::take(&mut closed.returned), ..partition };
            self.inbox.remove_partition(index);
        } else {
            self.partitions.push(partition);
        }
        let entries = &mut self.partitions[index].entries;
        entries.deliver_to(&self.inbox, index);
        entries.replenish(0);
    }

    /// Continues with the other partitions after [`Self::wait`] has reported that one is closed.
    pub(super) fn dismiss_error(&self) {
        self.inbox.dismiss_error();
    }

    /// Drops the messages that a new subscription delivers again, and all that the current partitions receive from now on.
    pub(super) fn detach_all(&mut self) {
        let discard = Arc::new(Inbox::new(Overflow::Discard));
        self.partitions.iter().for_each(|partition| partition.entries.deliver_to(&discard, 0));
        self.inbox = Arc::new(Inbox::new(Overflow::Pause));
        if self.options.durable {
            self.ready.clear();
        }
    }

    /// Waits for an error, or if `wants_message` until [`Self::try_next`] has work. Cancel-safe.
    pub async fn wait(&self, wants_message: bool) -> Result<(), ClientError> {
        if wants_message && !self.ready.is_empty() { Ok(()) } else { self.inbox.wait(wants_message).await }
    }

    /// The next prefetched message. An error is left for [`Self::wait`], so that earlier messages can be acknowledged.
    pub fn try_next(&mut self) -> Option<Received> {
        while self.ready.is_empty() {
            let delivery = self.inbox.pop()?;
            if let Err(error) = self.unpack(&delivery) {
                self.ready.clear();
                self.inbox.fail(error);
            }
        }
        self.ready.pop_front()
    }

    fn unpack(&mut self, delivery: &Delivery) -> Result<(), ClientError> {
        let mode = self.client.mode();
        let budget = PREFETCH_BYTES / self.partitions.len();
        let partition = &mut self.partitions[delivery.partition];
        let at = &delivery.command.message_id;
        let id = MessageId { ledger: at.ledger_id, entry: at.entry_id, partition: partition.number, batch_index: -1 };
        let topic = Arc::clone(&partition.topic);
        let position = (id.ledger, id.entry);
        let is_ordered = self.options.kind == SubType::Exclusive && partition.is_persistent;
        if mode == Mode::Worker && is_ordered && Some(position) <= partition.last {
            return Err(format!("the subscription on {topic} was rewound; subscribing again").into()); // I1
        }
        let was_returned = partition.returned.contains(position);
        let cost = if was_returned {
            self.skipped += 1;
            delivery.permits()
        } else {
            let template = Message { topic, id, ..Message::default() };
            let decoded = self.decoder.decode(delivery, &template, &mut self.ready);
            self.ready_bytes = decoded.map_err(|defect| defect.into_error(&template, mode))?;
            delivery.command.message_permits.unwrap_or_else(|| self.ready.len().max(1) as u32)
        };
        if (was_returned || self.decoder.was_resent_chunk) && self.acks_duplicates && partition.entries.is_open() {
            partition.entries.queue_ack(AckType::Individual, vec![acks::whole(position)]);
        }
        if self.options.resumes_at_mark_delete()
            && partition.is_persistent
            && let Some(first) = self.ready.front()
        {
            first.ticket.entry.earlier_chunks.iter().chain([&position]).for_each(|at| partition.returned.insert(*at));
        }
        if mode == Mode::Worker {
            let fitting = u32::try_from(budget * cost as usize / delivery.body.len().max(1)).unwrap_or(u32::MAX);
            let grown = partition.entries.window.saturating_add(cost.saturating_mul(4));
            partition.entries.window = grown.min(fitting.max(2)).min(partition.window_max);
        }
        partition.last = Some(position);
        partition.entries.replenish(cost);
        Ok(())
    }

    /// Sets the schema with which a message was written.
    pub async fn resolve_schema(&mut self, Received { message, ticket }: &mut Received) -> Result<(), ClientError> {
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
    ) -> impl Future<Output = Result<(), ClientError>> + Send + use<> {
        // It would also cover the chunks of an incomplete message.
        let is_cumulative =
            transaction.is_some() && self.options.kind == SubType::Exclusive && !self.decoder.has_seen_chunks();
        let ack_type = if is_cumulative { AckType::Cumulative } else { AckType::Individual };
        let transaction = transaction.map(|transaction| transaction.id);
        tickets.retain(|ticket| self.partitions[ticket.entry.partition].is_persistent);
        tickets.sort_by_key(|ticket| (ticket.entry.partition, ticket.entry.position));
        let mut requests = Vec::new();
        for group in tickets.chunk_by(|a, b| a.entry.partition == b.entry.partition) {
            let ids =
                if is_cumulative { vec![acks::cumulative(&group[group.len() - 1])] } else { acks::individual(group) };
            for ids in ids.chunks(IDS_PER_ACK) {
                let entries = self.partition(group[0].entry.partition).clone();
                let ids = ids.to_vec();
                requests.push(async move { entries.ack_in(transaction, ack_type, ids).await });
            }
        }
        async { try_join_all(requests).await.map(drop) }
    }

    /// Acknowledges all entries of a partition up to this one.
    pub async fn ack_up_to(&self, partition: usize, last: Position) -> Result<(), ClientError> {
        self.partition(partition).ack(AckType::Cumulative, [acks::whole(last)]).await
    }

    pub async fn backlog(&self, partition: usize) -> Result<Backlog, ClientError> {
        let response = self.partition(partition).last_message_id().await?;
        // The ledger or the entry is -1 in an ID that precedes all others.
        let position = |id: wire::pulsar::MessageIdData| {
            (id.ledger_id != u64::MAX).then(|| super::encode::in_log(id.ledger_id, id.entry_id))
        };
        let acknowledged = response.consumer_mark_delete_position.and_then(position);
        let start = acknowledged.map_or((0, 0), |(ledger, entry)| (ledger, entry.wrapping_add(1)));
        Ok(Backlog {
            start,
            last: position(response.last_message_id).filter(|last| last.1 != u64::MAX && *last >= start),
        })
    }

    /// The unacknowledged entries of all partitions.
    pub async fn backlog_entries(&self) -> Result<u64, ClientError> {
        let requests: Vec<_> = self.partitions.iter().map(|partition| partition.entries.backlog_entries()).collect();
        Ok(try_join_all(requests).await?.into_iter().fold(0, u64::saturating_add))
    }

    /// Where the subscriptions start that it creates from now on.
    pub fn start_at(&mut self, from: InitialPosition) {
        self.options.from = from;
    }

    /// Deletes the subscription on all partitions.
    pub async fn unsubscribe(self) -> Result<(), ClientError> {
        for partition in &self.partitions {
            partition.entries.unsubscribe().await?;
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
    pub fn position(&self) -> Option<Position> {
        self.partitions[0].last.filter(|_| self.ready.is_empty())
    }

    pub(super) fn has_seen_chunks(&self) -> bool {
        self.decoder.has_seen_chunks()
    }

    /// The last entry of a partition that it has decoded.
    pub(super) fn last_received(&self, index: usize) -> Option<Position> {
        self.partitions[index].last
    }

    pub(super) fn returned(&mut self, index: usize) -> &mut EntryRanges {
        &mut self.partitions[index].returned
    }

    pub fn partition(&self, index: usize) -> &EntryConsumer {
        &self.partitions[index].entries
    }
}
