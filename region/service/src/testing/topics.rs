//! The topics of a simulated host. Publishes and acknowledgements of each topic complete in order, and independently of all else.

use super::MemoryEnv;
use crate::{
    Blocker, ClientId, ConsumerId, ConsumerSpec, Error, ErrorKind, Event, Message, MessageId, Mode, Received,
    ScanStart, Stamp, Ticket, Topics,
};
use base::{LedgerId, Position, Rng};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

#[derive(Default)]
pub struct MemoryTopic {
    pub id: u128,
    pub log: BTreeMap<MessageId, Received>,
    /// The unacknowledged messages of each.
    pub subscriptions: BTreeMap<String, BTreeSet<MessageId>>,
    /// Every publish fails with it.
    pub refusal: Option<ErrorKind>,
    /// No message can be read: syncs and reloads give up at once.
    pub is_stalled: bool,
    pub blocker: Option<Blocker>,
}

struct Consumer {
    spec: ConsumerSpec,
    /// `None` until it has subscribed.
    unread: Option<BTreeSet<MessageId>>,
    is_reading: bool,
    read_limit: u64,
    syncs: Vec<Ticket>,
}

impl Consumer {
    fn paused(spec: ConsumerSpec, unread: Option<BTreeSet<MessageId>>) -> Self {
        Self { spec, unread, is_reading: false, read_limit: u64::MAX, syncs: Vec::new() }
    }
}

type Operation = Box<dyn FnOnce(&mut MemoryTopics) -> Option<Event>>;

#[derive(Default)]
pub struct MemoryTopics {
    pub by_name: BTreeMap<String, MemoryTopic>,
    consumers: BTreeMap<ConsumerId, Consumer>,
    /// By topic, and whether they are publishes.
    pending: BTreeMap<(String, bool), VecDeque<Operation>>,
    last_id: u64,
    pub(super) run: u64,
}

fn error(kind: ErrorKind, topic: &str) -> Error {
    Error { kind, text: format!("topic {topic}: {kind:?}") }
}

impl MemoryTopics {
    /// Stores a message at once. `is_own` is false for another producer's.
    pub fn append(&mut self, name: &str, message: Message, publish_time_ms: u64, is_own: bool) -> Result<(), Error> {
        let id =
            MessageId { partition: 0, position: Position::new(LedgerId(1), self.next_id().cast_signed()), index: 0 };
        let topic = self.by_name.get_mut(name).ok_or_else(|| error(ErrorKind::NotFound, name))?;
        topic.refusal.map_or(Ok(()), |kind| Err(error(kind, name)))?;
        // Like Kafka's, the other producers have neither their own names nor sequence ids.
        let stamp = if is_own { Stamp::new(&self.run.to_string(), self.last_id) } else { Stamp::new("other", 0) };
        let offset = Some(topic.log.len() as u64);
        let is_replicated = false;
        let is_from_service = is_own;
        let is_rewound = false;
        self.store(
            name,
            Received {
                id,
                stamp,
                message,
                publish_time_ms,
                is_replicated,
                is_own,
                is_from_service,
                is_from_peer: false,
                is_rewound,
                stored_ms: None,
                offset,
            },
        );
        Ok(())
    }

    fn store(&mut self, name: &str, received: Received) {
        let topic = self.by_name.entry(name.to_owned()).or_default();
        let consumers = self.consumers.values_mut().filter(|consumer| consumer.spec.topic == name);
        for ids in topic.subscriptions.values_mut().chain(consumers.filter_map(|consumer| consumer.unread.as_mut())) {
            ids.insert(received.id);
        }
        topic.log.insert(received.id, received);
    }

    /// Stores the last message of a topic again, as the retry of a host does.
    pub fn repeat_last(&mut self, name: &str) -> Option<()> {
        let mut copy = self.by_name.get(name)?.log.values().next_back()?.clone();
        copy.id.position = Position::new(LedgerId(1), self.next_id().cast_signed());
        self.store(name, copy);
        Some(())
    }

    /// Adds the newer messages of another shard's copy.
    pub(super) fn copy_from(&mut self, other: &Self) {
        self.last_id = self.last_id.max(other.last_id);
        for (name, topic) in &other.by_name {
            let last = self.by_name.get(name).and_then(|own| own.log.keys().next_back().copied());
            for received in topic.log.values().rev().take_while(|received| Some(received.id) > last) {
                self.store(name, Received { is_own: false, ..received.clone() });
            }
        }
    }

    /// Resets all subscriptions of a topic to its start.
    pub fn rewind(&mut self, name: &str) {
        let Some(topic) = self.by_name.get_mut(name) else { return };
        topic.log.values_mut().for_each(|stored| stored.is_rewound = true);
        let consumers = self.consumers.values_mut().filter(|consumer| consumer.spec.topic == name);
        for ids in topic.subscriptions.values_mut().chain(consumers.filter_map(|consumer| consumer.unread.as_mut())) {
            ids.extend(topic.log.keys());
        }
    }

    pub(super) fn step(&mut self, wall_ms: u64, rng: &mut Rng, events: &mut VecDeque<Event>) -> bool {
        let is_busy = !self.pending.is_empty();
        let mut due = Vec::new();
        self.pending.retain(|_, queue| {
            due.extend(queue.drain(..rng.below(queue.len() as u64 + 1) as usize));
            !queue.is_empty()
        });
        events.extend(due.into_iter().filter_map(|operation| operation(self)));
        self.consumers.retain(|id, Consumer { spec, unread, is_reading, read_limit, syncs }| {
            let Some(unread) = unread else { return true };
            let Some(topic) = self.by_name.get(&spec.topic) else {
                events.push_back(Event::ConsumerFailed(*id, error(ErrorKind::NotFound, &spec.topic)));
                return false;
            };
            let is_due =
                |id: &MessageId| spec.mode == Mode::Log || topic.log[id].message.deliver_at_ms <= Some(wall_ms);
            let is_reading = *is_reading && !topic.is_stalled;
            let count = if is_reading { (1 + rng.below(100)).min(*read_limit) as usize } else { 0 };
            events.extend(
                unread.extract_if(.., is_due).take(count).map(|at| Event::Message(*id, topic.log[&at].clone())),
            );
            if !(syncs.is_empty() || (is_reading && unread.iter().any(is_due))) {
                let unread = unread.iter().copied().filter(is_due).count() as u64;
                events.extend(syncs.drain(..).map(|ticket| Event::Synced { ticket, unread }));
            }
            true
        });
        is_busy
    }

    pub(super) fn crash(&mut self) {
        self.run += 1;
        self.pending.clear();
        self.consumers.clear();
        self.by_name.values_mut().flat_map(|topic| topic.log.values_mut()).for_each(|stored| stored.is_own = false);
    }

    pub(super) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn later(
        &mut self,
        topic: &str,
        is_publish: bool,
        work: impl FnOnce(&mut Self, Ticket) -> Option<Event> + 'static,
    ) -> Ticket {
        let ticket = Ticket(self.next_id());
        let queue = self.pending.entry((topic.to_owned(), is_publish)).or_default();
        queue.push_back(Box::new(move |topics| work(topics, ticket)));
        ticket
    }

    fn later_for(&mut self, id: ConsumerId, work: impl FnOnce(&mut Self, Ticket) -> Option<Event> + 'static) -> Ticket {
        let topic = self.consumers.get(&id).map(|consumer| consumer.spec.topic.clone());
        self.later(&topic.unwrap_or_default(), false, work)
    }

    fn topic_of(&self, id: ConsumerId) -> Option<&MemoryTopic> {
        self.by_name.get(&self.consumers.get(&id)?.spec.topic)
    }

    fn unacknowledged(&mut self, id: ConsumerId) -> Option<&mut BTreeSet<MessageId>> {
        let spec = &self.consumers.get(&id)?.spec;
        self.by_name.get_mut(&spec.topic)?.subscriptions.get_mut(&spec.subscription)
    }

    fn join(&mut self, id: ConsumerId) -> Option<Event> {
        let Consumer { spec, unread, .. } = self.consumers.get_mut(&id)?;
        *unread = Some(BTreeSet::new());
        if spec.create_topic {
            self.by_name.entry(spec.topic.clone()).or_default();
        }
        let MemoryTopic { id: topic_id, log, subscriptions, .. } = self.by_name.get_mut(&spec.topic)?;
        let initial = || log.keys().copied().filter(|_| !spec.start.is_latest(Some(*topic_id))).collect();
        *unread = Some(subscriptions.entry(spec.subscription.clone()).or_insert_with(initial).clone());
        Some(Event::Subscribed(id))
    }
}

impl Topics for MemoryEnv {
    fn publish(&mut self, topic: &str, message: Message, _: Option<ClientId>) -> Ticket {
        let name = topic.to_owned();
        let time = self.now.wall_ms;
        self.topics.later(topic, true, move |all, ticket| {
            let outcome = all.append(&name, message, time, true);
            if outcome.is_ok() {
                all.by_name.get_mut(&name)?.log.values_mut().next_back()?.stamp.sequence_id = ticket.0;
            }
            Some(Event::Done(ticket, outcome))
        })
    }

    fn create_topic(&mut self, topic: &str) -> Ticket {
        let name = topic.to_owned();
        self.topics.later(topic, false, |all, ticket| {
            all.by_name.entry(name).or_default();
            Some(Event::Done(ticket, Ok(())))
        })
    }

    fn subscribe(&mut self, spec: ConsumerSpec) -> ConsumerId {
        let id = ConsumerId(self.topics.next_id());
        self.topics.consumers.insert(id, Consumer::paused(spec, None));
        self.topics.later_for(id, move |all, _| all.join(id));
        id
    }

    fn topic_id(&mut self, consumer: ConsumerId) -> Option<u128> {
        Some(self.topics.topic_of(consumer)?.id)
    }

    fn set_reading(&mut self, consumer: ConsumerId, is_reading: bool) {
        self.topics.consumers.entry(consumer).and_modify(|consumer| consumer.is_reading = is_reading);
    }

    fn set_read_limit(&mut self, consumer: ConsumerId, entries: u64) {
        self.topics.consumers.entry(consumer).and_modify(|consumer| consumer.read_limit = entries);
    }

    /// Here, no message is on its way after a pause.
    fn cancel_reads(&mut self, _: ConsumerId) {}

    fn release(&mut self, consumer: ConsumerId, id: MessageId, messages: u32) -> bool {
        let unread = self.topics.consumers.get_mut(&consumer).and_then(|consumer| consumer.unread.as_mut());
        messages == 1 && unread.is_some_and(|unread| unread.insert(id))
    }

    fn ack(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.later_for(consumer, move |all, _| {
            all.unacknowledged(consumer)?.remove(&id);
            None
        });
    }

    fn ack_through(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.later_for(consumer, move |all, _| {
            all.unacknowledged(consumer)?.retain(|other| *other > id);
            None
        });
    }

    fn flush_acks(&mut self, consumer: ConsumerId) -> Ticket {
        self.topics.later_for(consumer, |_, ticket| Some(Event::Done(ticket, Ok(()))))
    }

    fn reload(&mut self, consumer: ConsumerId, id: MessageId) {
        self.topics.later_for(consumer, move |all, _| {
            let own = all.consumers.get_mut(&consumer)?;
            let topic = all.by_name.get(&own.spec.topic)?;
            if topic.is_stalled {
                own.unread.as_mut()?.insert(id);
                return Some(Event::Reloaded(consumer, id, None));
            }
            Some(Event::Reloaded(consumer, id, topic.log.get(&id).cloned()))
        });
    }

    fn sync(&mut self, consumer: ConsumerId) -> Ticket {
        self.topics.later_for(consumer, move |all, ticket| {
            let Some(consumer) = all.consumers.get_mut(&consumer) else {
                return Some(Event::Synced { ticket, unread: 0 });
            };
            consumer.syncs.push(ticket);
            None
        })
    }

    fn blocker(&mut self, consumer: ConsumerId) -> Option<Blocker> {
        self.topics.topic_of(consumer)?.blocker
    }

    fn find_ends(&mut self, consumer: ConsumerId) -> Ticket {
        self.flush_acks(consumer)
    }

    fn ends(&mut self, consumer: ConsumerId) -> Vec<Position> {
        let end = |topic: &MemoryTopic| topic.log.last_key_value().map_or(Position::EARLIEST, |(id, _)| id.position);
        Vec::from_iter(self.topics.topic_of(consumer).map(end))
    }

    fn scan(&mut self, of: ConsumerId, start: ScanStart) -> Option<ConsumerId> {
        let spec = ConsumerSpec { mode: Mode::Log, ..self.topics.consumers.get(&of)?.spec.clone() };
        let mut unread = self.topics.unacknowledged(of)?.clone();
        let log = &self.topics.topic_of(of)?.log;
        let last = unread.last().copied();
        unread.retain(|id| match start {
            ScanStart::First => true,
            ScanStart::Last => Some(*id) == last,
            ScanStart::Next => false,
            ScanStart::Offset(offset) => log[id].offset >= Some(offset),
            ScanStart::Time(ms) => log[id].publish_time_ms >= ms,
        });
        let id = ConsumerId(self.topics.next_id());
        self.topics.consumers.insert(id, Consumer::paused(spec, Some(unread)));
        Some(id)
    }

    fn end_scan(&mut self, scan: ConsumerId) {
        self.topics.consumers.remove(&scan);
    }

    fn unsubscribe(&mut self, consumer: ConsumerId, delete_topic: bool) -> Ticket {
        let Some(Consumer { spec, syncs, .. }) = self.topics.consumers.remove(&consumer) else {
            return self.flush_acks(consumer);
        };
        self.events.extend(syncs.into_iter().map(|ticket| Event::Synced { ticket, unread: 0 }));
        self.topics.later(&spec.topic.clone(), false, move |all, ticket| {
            if let Some(topic) = all.by_name.get_mut(&spec.topic) {
                topic.subscriptions.remove(&spec.subscription);
                if delete_topic && topic.subscriptions.is_empty() {
                    all.by_name.remove(&spec.topic);
                }
            }
            Some(Event::Done(ticket, Ok(())))
        })
    }
}
