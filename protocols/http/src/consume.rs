//! The consumers of one client: one per topic or partition.
//!
//! Entries are queued as received, and unpacked one at a time as the client reads their messages.
//!
//! **Invariants**
//! - I1  a client gets no more messages than it currently has credit for.
//! - I2  the queue is limited by the permits given to the broker and by its window, where an entry counts until its
//!   messages are consumed.

mod spec;

pub(crate) use spec::ConsumerSpec;

use crate::handler::HandlerAction;
use crate::id::MessageId;
use crate::response::WebError;
use crate::target::PARTITIONS_MAX;
use crate::unpack::{Message, UnpackedEntry, message_count};
use api::admin_command::{Force, StartAt};
use api::client::Durability;
use api::event::{ClientEvent, ErrorCode, OwnedDelivery};
use api::request::{AckRequest, AckedId, AckedIds, ClientRequest, RedeliverRequest, Redelivery, SubscribeRequest};
use base::{Effects, Position, TopicName, seeded};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// Acknowledgements buffered for a disconnected consumer; further messages are redelivered.
const PENDING_ACKS_MAX: usize = 1000;
/// The ids of the requests for a start position, by consumer. A late response must not pass for that of a new subscribe request.
const START_REQUESTS: Range<u64> = 1 << 32..1 << 33;

#[derive(Debug, Default)]
struct PartitionConsumer {
    partition: i32,
    /// Where a new subscription begins.
    start: StartAt,
    /// The topic matched the pattern, and no longer exists.
    is_deleted: bool,
    /// Messages of this entry up to and including this one are skipped.
    skip_through: Option<MessageId>,
    /// The last message delivered to the client.
    last: Option<MessageId>,
    subscribed: bool,
    /// The position at which the subscription has begun was requested.
    awaits_start: bool,
    /// The topic is terminated, and everything is read and acknowledged.
    ended: bool,
    /// Permits that the broker has not used; negative when an entry had more messages than there were permits.
    permits: i64,
    /// Messages queued here.
    queued: u32,
    /// Acknowledgements received while the consumer was disconnected.
    acks: Vec<AckedId>,
}

impl PartitionConsumer {
    fn new(topic: &TopicName, start: StartAt, skip_through: Option<MessageId>) -> Self {
        Self {
            partition: topic.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1),
            start,
            skip_through,
            ..Self::default()
        }
    }
}

/// The entry whose messages are being delivered.
#[derive(Debug)]
struct CurrentEntry {
    consumer: usize,
    unpacked: UnpackedEntry,
    /// Its messages that are not yet delivered.
    messages: u32,
    /// Its size in the broker's window.
    bytes: u64,
}

/// The effect of a broker event on the consumers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConsumerUpdate {
    Nothing,
    /// All consumers are subscribed.
    Subscribed,
    /// The broker closed this consumer: the topic moved or was reloaded.
    Closed(u64),
}

/// Consumers, numbered from 0.
#[derive(Debug)]
pub(crate) struct Subscriber {
    consumers: Vec<PartitionConsumer>,
    topics: Vec<TopicName>,
    ids: BTreeMap<TopicName, u64>,
    spec: ConsumerSpec,
    entries: VecDeque<Box<OwnedDelivery>>,
    current: Option<CurrentEntry>,
    /// Messages that the client may receive now.
    credit: u64,
    /// The client has disconnected and gets no more credit.
    has_left: bool,
}

/// The start position after a message, and how much of its batch to skip.
pub(crate) fn after(id: MessageId) -> (StartAt, Option<MessageId>) {
    // Others of its batch may follow.
    let rest_of_batch = id.batch.is_some_and(|batch| batch.index + 1 < batch.size);
    let start = if rest_of_batch { StartAt::Position(id.position) } else { StartAt::After(id.position) };
    (start, rest_of_batch.then_some(id))
}

impl Subscriber {
    /// Requests all consumers; each is subscribed when the broker responds.
    ///
    /// # Errors
    /// When the start is a message id and there are several partitions.
    pub(crate) fn open(
        topics: &[TopicName],
        spec: &ConsumerSpec,
        credit: u64,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<Self, WebError> {
        spec.check(topics)?;
        let consumers =
            topics.iter().map(|topic| PartitionConsumer::new(topic, spec.start, spec.skip_through)).collect();
        let ids = topics.iter().cloned().zip(0..).collect();
        let topics = topics.to_vec();
        let spec = spec.clone();
        let subscriber =
            Self { consumers, topics, ids, spec, entries: VecDeque::new(), current: None, credit, has_left: false };
        (0..subscriber.consumers.len() as u64).for_each(|consumer| subscriber.subscribe(consumer, fx));
        Ok(subscriber)
    }

    fn subscribe(&self, consumer: u64, fx: &mut Effects<HandlerAction>) {
        let Some(index) = usize::try_from(consumer).ok().filter(|index| *index < self.consumers.len()) else { return };
        let spec = &self.spec;
        // A non-durable subscription resumes where its client stopped.
        let last = self.consumers[index].last.filter(|_| spec.durability == Durability::NonDurable);
        fx.push(HandlerAction::Request(ClientRequest::Subscribe(Box::new(SubscribeRequest {
            request_id: consumer,
            consumer_id: consumer,
            topic: self.topics[index].to_string(),
            subscription: spec.subscription.clone(),
            sub_type: spec.sub_type,
            durability: spec.durability,
            consumer_name: spec.name.clone(),
            priority_level: spec.priority,
            start: last.map_or(self.consumers[index].start, |last| after(last).0),
            create_topic: !spec.is_by_pattern,
            ..SubscribeRequest::default()
        }))));
    }

    /// Drops the queued messages of a lost consumer; they are redelivered.
    pub(crate) fn handle_lost(&mut self, consumer_id: u64, fx: &mut Effects<HandlerAction>) {
        let mut lost: Vec<u64> = Vec::new();
        self.entries.retain(|entry| {
            let is_lost = entry.consumer_id == consumer_id;
            lost.extend(is_lost.then(|| ClientEvent::Entry(entry.clone()).bytes()));
            !is_lost
        });
        if let Some(current) = self.current.take_if(|current| current.consumer as u64 == consumer_id) {
            lost.push(current.bytes);
        }
        lost.into_iter().for_each(|bytes| fx.push(HandlerAction::Consumed { consumer_id, bytes }));
        if let Some(consumer) = self.consumer_mut(consumer_id) {
            consumer.subscribed = false;
            consumer.queued = 0;
            if !seeded::is_active("HttpPermitsOutliveConsumer") {
                consumer.permits = 0;
            }
            consumer.skip_through = consumer.last.or(consumer.skip_through);
        }
    }

    /// Resubscribes a lost consumer.
    pub(crate) fn reopen(&mut self, consumer_id: u64, fx: &mut Effects<HandlerAction>) {
        if let Some(consumer) = self.consumer_mut(consumer_id) {
            consumer.is_deleted = false;
        }
        self.subscribe(consumer_id, fx);
    }

    /// Adds the topics that are not read yet, and returns them with their numbers for [`Self::reopen`]. They are read from their
    /// beginning, so that nothing is missed that was published before they were noticed.
    ///
    /// # Errors
    /// All numbers are taken, also by deleted topics.
    pub(crate) fn add_new(&mut self, topics: Vec<TopicName>) -> Result<Vec<(u64, TopicName)>, WebError> {
        let mut added = Vec::new();
        for topic in topics {
            let consumer = PartitionConsumer::new(&topic, StartAt::Earliest, None);
            let number = self.ids.get(&topic).copied().unwrap_or(self.consumers.len() as u64);
            match self.consumer_mut(number) {
                Some(known) if known.is_deleted => *known = consumer,
                Some(_) => continue,
                None if number >= u64::from(PARTITIONS_MAX) => {
                    return Err(WebError::new(
                        503,
                        format!(
                            "there are now more than {PARTITIONS_MAX} topics and partitions to read: connect again"
                        ),
                    ));
                }
                None => {
                    self.consumers.push(consumer);
                    self.topics.push(topic.clone());
                    self.ids.insert(topic.clone(), number);
                }
            }
            added.push((number, topic));
        }
        Ok(added)
    }

    /// A non-durable subscription is created again when its topic moves. If it began at the latest message again, it would skip
    /// what was published meanwhile, so its first position is requested before any message is delivered.
    fn request_start(&mut self, consumer_id: u64, fx: &mut Effects<HandlerAction>) {
        let is_persistent = self.topics.get(consumer_id as usize).is_some_and(TopicName::is_persistent);
        if self.spec.durability == Durability::NonDurable
            && is_persistent
            && !seeded::is_active("HttpReaderRestartsAtLatest")
            && let Some(consumer) = self.consumer_mut(consumer_id).filter(|consumer| consumer.start == StartAt::Latest)
        {
            consumer.awaits_start = true;
            let request_id = START_REQUESTS.start + consumer_id;
            fx.push(HandlerAction::Request(ClientRequest::GetLastMessageId { request_id, consumer_id }));
        }
    }

    fn awaiting_start(&mut self, request_id: u64) -> Option<&mut PartitionConsumer> {
        self.consumer_mut(request_id.checked_sub(START_REQUESTS.start)?)
            .filter(|consumer| consumer.subscribed && consumer.awaits_start)
    }

    fn progress(&self) -> ConsumerUpdate {
        if self.consumers.iter().all(|consumer| (consumer.subscribed && !consumer.awaits_start) || consumer.is_deleted)
        {
            ConsumerUpdate::Subscribed
        } else {
            ConsumerUpdate::Nothing
        }
    }

    /// # Errors
    /// When a subscribe request was rejected, or the broker reports an error.
    pub(crate) fn handle_event(
        &mut self,
        event: ClientEvent,
        fx: &mut Effects<HandlerAction>,
    ) -> Result<ConsumerUpdate, WebError> {
        match event {
            ClientEvent::Success { request_id } => {
                if let Some(consumer) = self.consumer_mut(request_id) {
                    consumer.subscribed = true;
                    // Acknowledge before granting permits, so that these messages are not redelivered.
                    let acks = std::mem::take(&mut consumer.acks);
                    if !acks.is_empty() {
                        acknowledge(request_id, acks, fx);
                    }
                }
                self.request_start(request_id, fx);
                return Ok(self.progress());
            }
            ClientEvent::LastMessage { request_id, acknowledged, .. } => {
                if let Some(consumer) = self.awaiting_start(request_id) {
                    consumer.start = StartAt::After(acknowledged);
                    consumer.awaits_start = false;
                }
                return Ok(self.progress());
            }
            ClientEvent::Rejected { request_id, text, .. } if START_REQUESTS.contains(&request_id) => {
                let is_late = self.awaiting_start(request_id).is_none();
                return if is_late { Ok(ConsumerUpdate::Nothing) } else { Err(WebError::new(503, text)) };
            }
            ClientEvent::ConsumerRejected { request_id, code: ErrorCode::TopicNotFound, .. }
            | ClientEvent::Rejected { request_id, code: ErrorCode::TopicNotFound, .. }
                if self.spec.is_by_pattern =>
            {
                if let Some(consumer) = self.consumer_mut(request_id) {
                    consumer.is_deleted = true;
                    consumer.acks = Vec::new();
                }
                return Ok(self.progress());
            }
            ClientEvent::Entry(delivered) => {
                let messages = message_count(&delivered);
                let consumer = self.consumer_mut(delivered.consumer_id).filter(|consumer| consumer.subscribed);
                if let Some(consumer) = consumer {
                    consumer.permits -= i64::from(messages);
                    consumer.queued += messages;
                    self.entries.push_back(delivered);
                } else {
                    let consumer_id = delivered.consumer_id;
                    fx.push(HandlerAction::Consumed { consumer_id, bytes: ClientEvent::Entry(delivered).bytes() });
                }
            }
            ClientEvent::EndOfTopic { consumer_id } => {
                if let Some(consumer) = self.consumer_mut(consumer_id) {
                    consumer.ended = true;
                }
            }
            ClientEvent::ConsumerClosed { consumer_id } => {
                self.handle_lost(consumer_id, fx);
                return Ok(ConsumerUpdate::Closed(consumer_id));
            }
            ClientEvent::ConsumerRejected { code, text, .. }
            | ClientEvent::Rejected { code, text, .. }
            | ClientEvent::ConnectionError { code, text } => {
                return Err((code, text).into());
            }
            _ => (),
        }
        Ok(ConsumerUpdate::Nothing)
    }

    /// Lets the client receive this many more messages.
    pub(crate) fn add_credit(&mut self, messages: u64, fx: &mut Effects<HandlerAction>) {
        if !self.has_left {
            self.credit = self.credit.saturating_add(messages);
            self.refill(fx);
        }
    }

    /// Stops delivery; the client's acknowledgements are still sent.
    pub(crate) fn handle_disconnect(&mut self) {
        self.credit = 0;
        self.has_left = true;
    }

    /// Whether all acknowledgements have been sent to the broker.
    pub(crate) fn is_drained(&self) -> bool {
        self.consumers.iter().all(|consumer| consumer.acks.is_empty())
    }

    /// Grants the broker permits for the client's credit, minus the queued messages.
    pub(crate) fn refill(&mut self, fx: &mut Effects<HandlerAction>) {
        let share = (self.spec.receiver_queue_size.max(1)
            / u32::try_from(self.consumers.len().max(1)).unwrap_or(u32::MAX))
        .max(1);
        let wanted = u32::try_from(self.credit).unwrap_or(u32::MAX).min(share);
        for (consumer, consumer_id) in self.consumers.iter_mut().zip(0..).filter(|(consumer, _)| consumer.subscribed) {
            let missing = i64::from(wanted) - consumer.permits - i64::from(consumer.queued);
            // More permits are useless while the queue already covers the credit.
            if wanted > consumer.queued && missing >= i64::from(wanted.div_ceil(2)) {
                let messages = u32::try_from(missing).unwrap_or(u32::MAX);
                consumer.permits += i64::from(messages);
                fx.push(HandlerAction::Request(ClientRequest::Flow { consumer_id, messages }));
            }
        }
    }

    /// The client acknowledges a message.
    pub(crate) fn acknowledge(&mut self, consumer_id: u64, id: MessageId, fx: &mut Effects<HandlerAction>) {
        match self.consumer_mut(consumer_id) {
            Some(consumer) if !consumer.subscribed => {
                if consumer.acks.len() < PENDING_ACKS_MAX && !consumer.is_deleted {
                    consumer.acks.push(id.acked());
                }
            }
            _ => acknowledge(consumer_id, vec![id.acked()], fx),
        }
    }

    /// Whether a message can be delivered to the client.
    pub(crate) fn has_next(&self) -> bool {
        self.credit > 0 && (self.current.is_some() || !self.entries.is_empty())
    }

    /// The next message; the client has consumed all earlier ones (I1).
    pub(crate) fn next(&mut self, fx: &mut Effects<HandlerAction>) -> Option<Message> {
        if self.current.as_ref().is_some_and(|current| current.unpacked.is_done()) {
            self.finish_entry(fx);
        }
        while self.credit > 0 {
            let Some(current) = &mut self.current else {
                let delivered = self.entries.pop_front()?;
                let consumer = usize::try_from(delivered.consumer_id).ok()?;
                let messages = message_count(&delivered);
                let bytes = ClientEvent::Entry(delivered.clone()).bytes();
                self.current =
                    Some(CurrentEntry { consumer, unpacked: UnpackedEntry::new(*delivered), messages, bytes });
                continue;
            };
            let Some(message) = current.unpacked.next() else {
                self.finish_entry(fx);
                continue;
            };
            if current.messages > 0 {
                current.messages -= 1;
                self.consumers[current.consumer].queued -= 1;
            }
            let consumer = &mut self.consumers[current.consumer];
            if consumer.skip_through.is_some_and(|skip_through| {
                message.id.position == skip_through.position && message.id.batch <= skip_through.batch
            }) {
                continue;
            }
            if self.spec.durability == Durability::NonDurable {
                consumer.last = Some(message.id);
            }
            self.credit -= 1;
            self.refill(fx);
            return Some(message);
        }
        None
    }

    /// Releases the current entry (I2). Its undelivered messages stay unacknowledged.
    pub(crate) fn finish_entry(&mut self, fx: &mut Effects<HandlerAction>) {
        if let Some(CurrentEntry { consumer, unpacked, messages, bytes }) = self.current.take() {
            self.consumers[consumer].queued -= messages;
            if self.spec.auto_ack {
                acknowledge(consumer as u64, vec![unpacked.remaining()], fx);
            }
            fx.push(HandlerAction::Consumed { consumer_id: consumer as u64, bytes });
            // The entry may have had no message for the client.
            self.refill(fx);
        }
    }

    /// The consumer of a message, by its partition.
    pub(crate) fn consumer_of(&self, id: MessageId) -> Option<u64> {
        let index = self.consumers.iter().position(|consumer| consumer.partition == id.partition);
        // A hand-written id may omit the partition if there is only one.
        let index = index.or_else(|| (self.consumers.len() == 1 && id.partition < 0).then_some(0))?;
        u64::try_from(index).ok()
    }

    pub(crate) fn consumer_of_topic(&self, topic: &TopicName) -> Option<u64> {
        self.ids.get(topic).copied()
    }

    /// The consumer and the topic of the message that [`Self::next`] has just returned.
    pub(crate) fn source(&self) -> Option<(u64, &TopicName)> {
        self.current.as_ref().map(|current| (current.consumer as u64, &self.topics[current.consumer]))
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.consumers.iter().any(|consumer| consumer.ended)
            && self.consumers.iter().all(|consumer| consumer.ended || consumer.is_deleted)
    }

    /// Unsubscribes all consumers, and returns the number of responses to expect.
    pub(crate) fn unsubscribe(&self, fx: &mut Effects<HandlerAction>) -> usize {
        let existing = || self.consumers.iter().zip(0..).filter(|(consumer, _)| !consumer.is_deleted);
        for (_, consumer_id) in existing() {
            fx.push(HandlerAction::Request(ClientRequest::Unsubscribe {
                request_id: consumer_id,
                consumer_id,
                force: Force::No,
            }));
        }
        existing().count()
    }

    fn consumer_mut(&mut self, id: u64) -> Option<&mut PartitionConsumer> {
        self.consumers.get_mut(usize::try_from(id).ok()?)
    }
}

fn acknowledge(consumer_id: u64, ids: Vec<AckedId>, fx: &mut Effects<HandlerAction>) {
    let acked = AckedIds::Individual(ids);
    fx.push(HandlerAction::Request(ClientRequest::Ack(AckRequest { consumer_id, request_id: None, acked, txn: None })));
}

/// Requests redelivery of entries.
pub(crate) fn redeliver(consumer_id: u64, positions: Vec<Position>, fx: &mut Effects<HandlerAction>) {
    let entries = Redelivery::Only(positions);
    fx.push(HandlerAction::Request(ClientRequest::Redeliver(RedeliverRequest { consumer_id, entries, epoch: None })));
}
