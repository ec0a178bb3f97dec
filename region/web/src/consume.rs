//! The consumers of one client: one for each topic or partition.
//!
//! **What**  Entries wait here as they came, and are opened one at a time, when the client takes their messages.
//!
//! **Invariants**
//! - I1  a client gets no more messages than it may have now.
//! - I2  what waits is bounded by the permits given to the broker, and by its window: an entry counts there until its messages
//!   are taken.

use crate::answer::Refusal;
use crate::find::PARTITIONS_MAX;
use crate::id::MessageId;
use crate::open::{Message, Opened, messages_of};
use crate::session::Want;
use base::{Effects, Position, TopicName};
use broker::admin_command::{Force, StartAt};
use broker::ask::{AckAsk, Acked, AckedId, Ask, GiveBackAsk, SubscribeAsk};
use broker::fact::{Delivered, Fact, Why};
use broker::subscription::{Durability, SubType};
use std::collections::{BTreeMap, VecDeque};

/// Acknowledgements kept for consumers that are lost; what is beyond comes again.
const KEPT_ACKS_MAX: usize = 1000;

/// How a client wants to consume.
#[derive(Clone, Debug)]
pub(crate) struct ConsumerSpec {
    pub subscription: String,
    pub sub_type: SubType,
    pub durability: Durability,
    pub name: String,
    pub priority: i32,
    pub start: StartAt,
    /// Messages up to this one of the first batch are passed over.
    pub behind: Option<MessageId>,
    /// Messages that the broker may send ahead.
    pub queue: u32,
    /// Whatever the client has taken counts as acknowledged.
    pub acks_itself: bool,
    /// Its topics match a pattern: it creates none, and goes on when one is deleted.
    pub is_by_pattern: bool,
}

impl ConsumerSpec {
    /// With a subscription that lasts as long as its client.
    pub(crate) fn reader(
        client: &str,
        name: Option<&str>,
        (start, behind): (StartAt, Option<MessageId>),
        queue: u32,
    ) -> Self {
        Self {
            subscription: format!("reader-{client}"),
            sub_type: SubType::Exclusive,
            durability: Durability::Volatile,
            name: name.unwrap_or_default().to_owned(),
            priority: 0,
            start,
            behind,
            queue,
            acks_itself: true,
            is_by_pattern: false,
        }
    }

    /// # Errors
    /// It begins with a message, which lies in one partition, and there are several.
    fn check(&self, topics: &[TopicName]) -> Result<(), Refusal> {
        let begins_with_one = matches!(self.start, StartAt::Position(_) | StartAt::After(_));
        if topics.len() > 1 && begins_with_one {
            let text = format!(
                "a message id names a place in one partition, and topic {} has {}: read one of them",
                topics[0].partitioned(),
                topics.len()
            );
            return Err(Refusal::bad(text));
        }
        Ok(())
    }
}

#[derive(Debug)]
struct Lane {
    partition: i32,
    /// Where a new subscription begins.
    start: StartAt,
    /// The topic matched the pattern, and no longer exists.
    is_deleted: bool,
    /// Messages of this entry up to this one are passed over.
    behind: Option<MessageId>,
    /// The last one that the client was given.
    last: Option<MessageId>,
    joined: bool,
    /// Everything is read and acknowledged, and nothing more comes.
    ended: bool,
    /// Permits that the broker has not used; it counts below zero when an entry has more messages than there were.
    permits: i64,
    /// Messages that wait here.
    waiting: u32,
    /// What the client has acknowledged while the consumer was lost.
    acks: Vec<AckedId>,
}

impl Lane {
    fn new(topic: &TopicName, start: StartAt, behind: Option<MessageId>) -> Self {
        Self {
            partition: topic.partition().and_then(|index| i32::try_from(index).ok()).unwrap_or(-1),
            start,
            is_deleted: false,
            behind,
            last: None,
            joined: false,
            ended: false,
            permits: 0,
            waiting: 0,
            acks: Vec::new(),
        }
    }
}

/// An entry whose messages are being taken.
#[derive(Debug)]
struct Current {
    lane: usize,
    opened: Opened,
    /// Messages that it counts for and that were not taken.
    messages: u32,
    /// What it counts for in the broker's window.
    bytes: u64,
}

/// What the broker said of the consumers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Heard {
    Nothing,
    /// All of them have joined.
    Joined,
    /// The broker ended this one: the topic is served elsewhere, or anew.
    Closed(u64),
}

/// Consumers, numbered from 0.
#[derive(Debug)]
pub(crate) struct Subscriber {
    lanes: Vec<Lane>,
    topics: Vec<TopicName>,
    numbers: BTreeMap<TopicName, u64>,
    spec: ConsumerSpec,
    entries: VecDeque<Box<Delivered>>,
    current: Option<Current>,
    /// Messages that the client may have now.
    allowed: u64,
    /// Then it may have none any more.
    has_left: bool,
}

/// Where to begin behind a message, and which of its batch to pass over.
pub(crate) fn after(id: MessageId) -> (StartAt, Option<MessageId>) {
    // Others of its batch may follow.
    let rest_of_batch = id.batch.is_some_and(|batch| batch.index + 1 < batch.size);
    let start = if rest_of_batch { StartAt::Position(id.position) } else { StartAt::After(id.position) };
    (start, rest_of_batch.then_some(id))
}

impl Subscriber {
    /// Asks for all consumers; they join when the broker has answered for each.
    ///
    /// # Errors
    /// The client names a message to begin with, and several partitions.
    pub(crate) fn open(
        topics: &[TopicName],
        spec: &ConsumerSpec,
        allowed: u64,
        fx: &mut Effects<Want>,
    ) -> Result<Self, Refusal> {
        spec.check(topics)?;
        let lanes = topics.iter().map(|topic| Lane::new(topic, spec.start, spec.behind)).collect();
        let (numbers, topics, spec) = (topics.iter().cloned().zip(0..).collect(), topics.to_vec(), spec.clone());
        let subscriber =
            Self { lanes, topics, numbers, spec, entries: VecDeque::new(), current: None, allowed, has_left: false };
        (0..subscriber.lanes.len() as u64).for_each(|lane| subscriber.subscribe(lane, fx));
        Ok(subscriber)
    }

    fn subscribe(&self, lane: u64, fx: &mut Effects<Want>) {
        let Some(index) = usize::try_from(lane).ok().filter(|index| *index < self.lanes.len()) else { return };
        let spec = &self.spec;
        // A subscription that does not last begins anew where its client stopped.
        let last = self.lanes[index].last.filter(|_| spec.durability == Durability::Volatile);
        fx.push(Want::Ask(Ask::Subscribe(Box::new(SubscribeAsk {
            request_id: lane,
            consumer_id: lane,
            topic: self.topics[index].to_string(),
            subscription: spec.subscription.clone(),
            sub_type: spec.sub_type,
            durability: spec.durability,
            consumer_name: spec.name.clone(),
            priority_level: spec.priority,
            key_shared: None,
            epoch: None,
            metadata: BTreeMap::new(),
            start: last.map_or(self.lanes[index].start, |last| after(last).0),
            properties: BTreeMap::new(),
            schema: None,
            read_compacted: false,
            replicated: false,
            create_topic: !spec.is_by_pattern,
        }))));
    }

    /// One consumer is gone: what waits of its messages goes with it, and comes again.
    pub(crate) fn lose(&mut self, consumer_id: u64, fx: &mut Effects<Want>) {
        let mut lost: Vec<u64> = Vec::new();
        self.entries.retain(|entry| {
            let is_lost = entry.consumer_id == consumer_id;
            lost.extend(is_lost.then(|| Fact::Entry(entry.clone()).bytes()));
            !is_lost
        });
        if let Some(current) = self.current.take_if(|current| current.lane as u64 == consumer_id) {
            lost.push(current.bytes);
        }
        lost.into_iter().for_each(|bytes| fx.push(Want::Took { consumer_id, bytes }));
        if let Some(lane) = self.lane(consumer_id) {
            (lane.joined, lane.permits, lane.waiting) = (false, 0, 0);
            lane.behind = lane.last.or(lane.behind);
        }
    }

    /// Asks for a lost consumer again.
    pub(crate) fn reopen(&mut self, consumer_id: u64, fx: &mut Effects<Want>) {
        if let Some(lane) = self.lane(consumer_id) {
            lane.is_deleted = false;
        }
        self.subscribe(consumer_id, fx);
    }

    /// Adds the topics that are not read yet, and returns them with their numbers for [`Self::reopen`]. They are read from their
    /// beginning, so that nothing is missed that was published before they were noticed.
    ///
    /// # Errors
    /// All numbers are taken, also by deleted topics.
    pub(crate) fn add_new(&mut self, topics: Vec<TopicName>) -> Result<Vec<(u64, TopicName)>, Refusal> {
        let mut added = Vec::new();
        for topic in topics {
            let lane = Lane::new(&topic, StartAt::Earliest, None);
            let number = self.numbers.get(&topic).copied().unwrap_or(self.lanes.len() as u64);
            match self.lane(number) {
                Some(known) if known.is_deleted => *known = lane,
                Some(_) => continue,
                None if number >= u64::from(PARTITIONS_MAX) => {
                    return Err(Refusal::new(
                        503,
                        format!(
                            "there are now more than {PARTITIONS_MAX} topics and partitions to read: connect again"
                        ),
                    ));
                }
                None => {
                    self.lanes.push(lane);
                    self.topics.push(topic.clone());
                    self.numbers.insert(topic.clone(), number);
                }
            }
            added.push((number, topic));
        }
        Ok(added)
    }

    fn progress(&self) -> Heard {
        if self.lanes.iter().all(|lane| lane.joined || lane.is_deleted) { Heard::Joined } else { Heard::Nothing }
    }

    /// # Errors
    /// Why a consumer was not let in, or what went wrong.
    pub(crate) fn hear(&mut self, fact: Fact, fx: &mut Effects<Want>) -> Result<Heard, Refusal> {
        match fact {
            Fact::Done { request_id } => {
                if let Some(lane) = self.lane(request_id) {
                    lane.joined = true;
                    // Before there are permits: then none of these comes again.
                    let acks = std::mem::take(&mut lane.acks);
                    if !acks.is_empty() {
                        acknowledge(request_id, acks, fx);
                    }
                }
                return Ok(self.progress());
            }
            Fact::ConsumerRefused { request_id, why: Why::NoTopic, .. }
            | Fact::Refused { request_id, why: Why::NoTopic, .. }
                if self.spec.is_by_pattern =>
            {
                if let Some(lane) = self.lane(request_id) {
                    (lane.is_deleted, lane.acks) = (true, Vec::new());
                }
                return Ok(self.progress());
            }
            Fact::Entry(delivered) => {
                let messages = messages_of(&delivered);
                let lane = self.lane(delivered.consumer_id).filter(|lane| lane.joined);
                if let Some(lane) = lane {
                    lane.permits -= i64::from(messages);
                    lane.waiting += messages;
                    self.entries.push_back(delivered);
                } else {
                    let consumer_id = delivered.consumer_id;
                    fx.push(Want::Took { consumer_id, bytes: Fact::Entry(delivered).bytes() });
                }
            }
            Fact::EndOfTopic { consumer_id } => {
                if let Some(lane) = self.lane(consumer_id) {
                    lane.ended = true;
                }
            }
            Fact::ConsumerClosed { consumer_id } => {
                self.lose(consumer_id, fx);
                return Ok(Heard::Closed(consumer_id));
            }
            Fact::ConsumerRefused { why, text, .. } | Fact::Refused { why, text, .. } | Fact::Trouble { why, text } => {
                return Err((why, text).into());
            }
            _ => (),
        }
        Ok(Heard::Nothing)
    }

    /// The client may have so many more messages.
    pub(crate) fn allow(&mut self, messages: u64, fx: &mut Effects<Want>) {
        if !self.has_left {
            self.allowed = self.allowed.saturating_add(messages);
            self.refill(fx);
        }
    }

    /// The client takes no more messages, but what it has acknowledged counts.
    pub(crate) fn leave(&mut self) {
        (self.allowed, self.has_left) = (0, true);
    }

    /// Whether the broker has been told of all that the client has acknowledged.
    pub(crate) fn is_settled(&self) -> bool {
        self.lanes.iter().all(|lane| lane.acks.is_empty())
    }

    /// Gives the broker permits for what the client may have beyond what waits here.
    pub(crate) fn refill(&mut self, fx: &mut Effects<Want>) {
        let share = (self.spec.queue.max(1) / u32::try_from(self.lanes.len().max(1)).unwrap_or(u32::MAX)).max(1);
        let wanted = u32::try_from(self.allowed).unwrap_or(u32::MAX).min(share);
        for (lane, consumer_id) in self.lanes.iter_mut().zip(0..).filter(|(lane, _)| lane.joined) {
            let missing = i64::from(wanted) - lane.permits - i64::from(lane.waiting);
            // While more waits here than the client may have, permits would bring nothing.
            if wanted > lane.waiting && missing >= i64::from(wanted.div_ceil(2)) {
                let messages = u32::try_from(missing).unwrap_or(u32::MAX);
                lane.permits += i64::from(messages);
                fx.push(Want::Ask(Ask::Flow { consumer_id, messages }));
            }
        }
    }

    /// The client acknowledges a message.
    pub(crate) fn acknowledge(&mut self, consumer_id: u64, id: MessageId, fx: &mut Effects<Want>) {
        match self.lane(consumer_id) {
            Some(lane) if !lane.joined => {
                if lane.acks.len() < KEPT_ACKS_MAX && !lane.is_deleted {
                    lane.acks.push(id.acked());
                }
            }
            _ => acknowledge(consumer_id, vec![id.acked()], fx),
        }
    }

    /// Whether there is a message that the client may have.
    pub(crate) fn has_next(&self) -> bool {
        self.allowed > 0 && (self.current.is_some() || !self.entries.is_empty())
    }

    /// The next message; the client has taken those before (I1).
    pub(crate) fn next(&mut self, fx: &mut Effects<Want>) -> Option<Message> {
        if self.current.as_ref().is_some_and(|current| current.opened.is_done()) {
            self.finish_entry(fx);
        }
        while self.allowed > 0 {
            let Some(current) = &mut self.current else {
                let delivered = self.entries.pop_front()?;
                let (lane, messages) = (usize::try_from(delivered.consumer_id).ok()?, messages_of(&delivered));
                let bytes = Fact::Entry(delivered.clone()).bytes();
                self.current = Some(Current { lane, opened: Opened::new(*delivered), messages, bytes });
                continue;
            };
            let Some(message) = current.opened.next() else {
                self.finish_entry(fx);
                continue;
            };
            if current.messages > 0 {
                current.messages -= 1;
                self.lanes[current.lane].waiting -= 1;
            }
            let lane = &mut self.lanes[current.lane];
            if lane
                .behind
                .is_some_and(|behind| message.id.position == behind.position && message.id.batch <= behind.batch)
            {
                continue;
            }
            if self.spec.durability == Durability::Volatile {
                lane.last = Some(message.id);
            }
            self.allowed -= 1;
            self.refill(fx);
            return Some(message);
        }
        None
    }

    /// Lets go of the entry whose messages are being taken (I2). What the client has not taken of it stays unacknowledged.
    pub(crate) fn finish_entry(&mut self, fx: &mut Effects<Want>) {
        if let Some(Current { lane, opened, messages, bytes }) = self.current.take() {
            self.lanes[lane].waiting -= messages;
            if self.spec.acks_itself {
                let acked = Acked::Each(vec![opened.remaining()]);
                fx.push(Want::Ask(Ask::Ack(AckAsk { consumer_id: lane as u64, request_id: None, acked })));
            }
            fx.push(Want::Took { consumer_id: lane as u64, bytes });
            // It may have had nothing for the client.
            self.refill(fx);
        }
    }

    /// The consumer of a message, by its partition.
    pub(crate) fn consumer_of(&self, id: MessageId) -> Option<u64> {
        let place = self.lanes.iter().position(|lane| lane.partition == id.partition);
        // Ids that people write need not name the only partition.
        let place = place.or_else(|| (self.lanes.len() == 1 && id.partition < 0).then_some(0))?;
        u64::try_from(place).ok()
    }

    pub(crate) fn consumer_of_topic(&self, topic: &TopicName) -> Option<u64> {
        self.numbers.get(topic).copied()
    }

    /// The consumer and the topic of the message that [`Self::next`] has just returned.
    pub(crate) fn source(&self) -> Option<(u64, &TopicName)> {
        self.current.as_ref().map(|current| (current.lane as u64, &self.topics[current.lane]))
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.lanes.iter().any(|lane| lane.ended) && self.lanes.iter().all(|lane| lane.ended || lane.is_deleted)
    }

    /// Ends the subscription everywhere, and returns how many responses will come.
    pub(crate) fn unsubscribe(&self, fx: &mut Effects<Want>) -> usize {
        let existing = || self.lanes.iter().zip(0..).filter(|(lane, _)| !lane.is_deleted);
        for (_, consumer_id) in existing() {
            fx.push(Want::Ask(Ask::Unsubscribe { request_id: consumer_id, consumer_id, force: Force::No }));
        }
        existing().count()
    }

    fn lane(&mut self, id: u64) -> Option<&mut Lane> {
        self.lanes.get_mut(usize::try_from(id).ok()?)
    }
}

fn acknowledge(consumer_id: u64, ids: Vec<AckedId>, fx: &mut Effects<Want>) {
    let acked = Acked::Each(ids);
    fx.push(Want::Ask(Ask::Ack(AckAsk { consumer_id, request_id: None, acked })));
}

/// Has entries delivered again.
pub(crate) fn give_back(consumer_id: u64, positions: Vec<Position>, fx: &mut Effects<Want>) {
    fx.push(Want::Ask(Ask::GiveBack(GiveBackAsk { consumer_id, positions, epoch: None })));
}
