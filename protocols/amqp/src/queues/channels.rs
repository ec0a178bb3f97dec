//! Clients, their channels and consumers, and the credit that limits deliveries to them.

use crate::queues::api::{ChannelId, ConsumeSpec, ConsumerHandle, Delivery, Notice, Outcome, QueueId};
use crate::queues::error::{Result, check_limit, check_setting};
use crate::queues::filter;
use crate::queues::limits::{
    CONSUMERS_PER_CLIENT_MAX, CONSUMERS_PER_CLIENT_MIN, PENDING_BYTES_PER_SOURCE_MAX, SELECTOR_BYTES_MAX, TURN_WORK,
    UNSETTLED_MAX, UNSETTLED_PER_CLIENT_MAX, UNSETTLED_PER_CLIENT_MIN,
};
use crate::queues::replies::{DirectReplies, DirectReply};
use crate::queues::window::{Cursor, Entry};
use base::timers::Timers;
use base::{FixedMap, Mono};
use selector::Rule;
use service::{ClientId, Env, LimitValues, ObjectLimit, Permissions};
use std::collections::{BTreeMap, BTreeSet, VecDeque, btree_map};
use std::sync::Arc;

/// Blocked consumers. The one whose last delivery is oldest comes first, so that they share scarce credit.
type Parked = BTreeSet<(u64, ConsumerHandle)>;

#[derive(Default)]
pub(crate) struct Client {
    pub permissions: Arc<Permissions>,
    pub channels: BTreeSet<ChannelId>,
    pub exclusive_queues: BTreeSet<QueueId>,
    /// See [`crate::queues::VirtualHost::interrupt`].
    pub is_interrupted: bool,
    consumers: usize,
    unsettled: usize,
    parked: Parked,
    /// Of its messages that are not yet durable, and its direct replies that are not yet delivered.
    pending_bytes: usize,
    /// The last turn in which it had input, and the work of that input.
    turn: u64,
    work: usize,
    input: Input,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Input {
    #[default]
    Flowing,
    AwaitsTurn,
    /// Until its pending bytes have fallen to this.
    AwaitsWrites(usize),
}

#[derive(Default)]
pub(crate) struct Channel {
    pub consumers: BTreeSet<ConsumerHandle>,
    pub unsettled: BTreeMap<u64, Unsettled>,
    /// The tags of those that have a deadline.
    deadlines: BTreeSet<(Mono, u64)>,
    pub prefetch: u32,
    /// While the prefetch limit is reached, consumers that do not acknowledge wait too.
    pub prefetch_holds_all: bool,
    pub is_paused: bool,
    /// Its publishes have been checked against the length limits, so no queue refuses a part of a commit.
    pub is_transactional: bool,
    /// For direct reply-to.
    pub reply_address: Option<String>,
    /// The queues in which it has settled messages since the last `FlushAcks`.
    pub settled_in: BTreeSet<QueueId>,
    last_tag: u64,
    /// The unsettled deliveries of consumers, without those of `Get`.
    prefetched: u32,
    parked: Parked,
}

pub(crate) struct Unsettled {
    pub queue: QueueId,
    pub consumer: Option<ConsumerHandle>,
    pub entry: Entry,
    /// From the queue's `x-consumer-timeout`.
    pub deadline: Option<Mono>,
}

pub(crate) struct Consumer {
    pub channel: ChannelId,
    /// `None` for direct reply-to.
    pub queue: Option<QueueId>,
    pub spec: ConsumeSpec,
    pub rule: Option<Box<Rule>>,
    pub cursor: Cursor,
    pub credit: Option<u32>,
    pub unsettled: u32,
    pub is_draining: bool,
    /// `Notice::Drained` is due. New credit withdraws it.
    pub is_drained: bool,
    /// The drains that were requested since its `Operation::Drain` was submitted, or 0 without one.
    pub drain_requests: u64,
    last_delivery: u64,
}

impl Consumer {
    /// The deliveries that its own limits allow.
    pub(crate) fn room(&self) -> u32 {
        let prefetch = if self.spec.prefetch == 0 { u32::MAX } else { self.spec.prefetch };
        prefetch.saturating_sub(self.unsettled).min(self.credit.unwrap_or(u32::MAX))
    }

    /// Empty without one.
    pub(crate) fn selector(&self) -> &str {
        self.spec.selector.as_deref().unwrap_or("")
    }

    pub(crate) fn is_presettled(&self) -> bool {
        self.spec.is_auto_ack || self.spec.is_browser
    }
}

/// Why a consumer cannot take a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Block {
    Credit,
    Prefetch,
    ChannelPaused,
    ChannelPrefetch,
    Socket,
    UnsettledLimit,
}

#[derive(Default)]
pub(crate) struct Channels {
    pub clients: FixedMap<ClientId, Client>,
    pub by_id: FixedMap<ChannelId, Channel>,
    pub consumers: FixedMap<ConsumerHandle, Consumer>,
    pub reply_addresses: BTreeMap<String, ConsumerHandle>,
    pub direct_replies: DirectReplies,
    /// Consumers to enter into their rotations.
    pub unblocked: VecDeque<ConsumerHandle>,
    /// The deliveries of closed channels, to requeue.
    abandoned: VecDeque<(btree_map::IntoValues<u64, Unsettled>, Outcome)>,
    /// No later than each channel's first deadline.
    timeouts: Timers<ChannelId>,
    pub unsettled: usize,
    pub deliveries: u64,
    /// The tenant has no memory for more traffic.
    pub is_short_of_memory: bool,
    selector_bytes: usize,
    last_serial: u64,
    turn: u64,
    input_work: usize,
    awaiting_turn: VecDeque<ClientId>,
}

fn unpark(parked: &mut Parked, unblocked: &mut VecDeque<ConsumerHandle>) {
    unblocked.extend(std::mem::take(parked).into_iter().map(|(_, handle)| handle));
}

impl Channels {
    pub(crate) fn attach(&mut self, client: ClientId, permissions: Arc<Permissions>) {
        self.clients.entry(client).or_default().permissions = permissions;
    }

    pub(crate) fn open(&mut self, client: ClientId, label: u64) -> ChannelId {
        self.last_serial += 1;
        let id = ChannelId { client, label, serial: self.last_serial };
        if let Some(client) = self.clients.get_mut(&client) {
            client.channels.insert(id);
            self.by_id.insert(id, Channel::default());
        }
        id
    }

    /// Its consumers must have been removed.
    pub(crate) fn close(&mut self, id: ChannelId) {
        let (Some(channel), Some(client)) = (self.by_id.remove(&id), self.clients.get_mut(&id.client)) else { return };
        client.channels.remove(&id);
        self.direct_replies.unblock(id.client);
        self.timeouts.set(id, None);
        if !channel.unsettled.is_empty() {
            client.unsettled -= channel.unsettled.len();
            self.unsettled -= channel.unsettled.len();
            let outcome = if client.is_interrupted { Outcome::Release } else { Outcome::Requeue };
            self.abandoned.push_back((channel.unsettled.into_values(), outcome));
            self.unblock_client(id.client);
        }
    }

    pub(crate) fn pop_abandoned(&mut self) -> Option<(Unsettled, Outcome)> {
        let (rest, outcome) = self.abandoned.front_mut()?;
        let next = rest.next().map(|unsettled| (unsettled, *outcome));
        self.abandoned.pop_front_if(|(rest, _)| rest.len() == 0);
        next
    }

    pub(crate) fn channel(&self, id: ChannelId) -> Option<&Channel> {
        self.by_id.get(&id)
    }

    pub(crate) fn is_open(&self, id: ChannelId) -> bool {
        self.by_id.contains_key(&id)
    }

    pub(crate) fn is_publishing(&self, id: ClientId) -> bool {
        self.clients.get(&id).is_some_and(|client| client.pending_bytes > 0)
    }

    /// Whether a notice still applies.
    pub(crate) fn admit(&mut self, notice: &Notice) -> bool {
        match notice {
            Notice::Drained { consumer, .. } => {
                self.consumers.get_mut(consumer).is_some_and(|own| std::mem::take(&mut own.is_drained))
            }
            _ => notice.channel().is_some_and(|channel| self.is_open(channel)),
        }
    }

    /// Changes a limit of the channel.
    pub(crate) fn adjust(&mut self, id: ChannelId, change: impl FnOnce(&mut Channel)) {
        if let Some(channel) = self.by_id.get_mut(&id) {
            change(channel);
            unpark(&mut channel.parked, &mut self.unblocked);
        }
    }

    pub(crate) fn unblock_client(&mut self, id: ClientId) {
        self.direct_replies.unblock(id);
        if let Some(client) = self.clients.get_mut(&id) {
            unpark(&mut client.parked, &mut self.unblocked);
        }
    }

    /// The channel must be open.
    pub(crate) fn add_consumer(
        &mut self,
        channel: ChannelId,
        queue: Option<QueueId>,
        spec: ConsumeSpec,
        limits: &LimitValues,
    ) -> Result<ConsumerHandle> {
        let own = self.clients.get(&channel.client).map_or(0, |client| client.consumers);
        let selector_bytes = self.selector_bytes + spec.selector.as_ref().map_or(0, String::len);
        let rule = filter::parse(spec.selector.as_deref())?.map(Box::new);
        if self.is_short_of_memory {
            check_limit(own, CONSUMERS_PER_CLIENT_MIN, "consumers per connection of a tenant that is out of memory")?;
        }
        check_limit(own, CONSUMERS_PER_CLIENT_MAX, "consumers per connection")?;
        check_setting(self.consumers.len(), ObjectLimit::AmqpConsumers, limits)?;
        check_limit(selector_bytes, SELECTOR_BYTES_MAX, "bytes of consumers' selectors per virtual host")?;
        self.selector_bytes = selector_bytes;
        self.last_serial += 1;
        let handle = ConsumerHandle(self.last_serial);
        self.clients.entry(channel.client).and_modify(|client| client.consumers += 1);
        self.by_id.entry(channel).and_modify(|channel| _ = channel.consumers.insert(handle));
        let credit = spec.needs_credit.then_some(0);
        let cursor = Cursor::default();
        let consumer = Consumer {
            channel,
            queue,
            spec,
            rule,
            cursor,
            credit,
            unsettled: 0,
            is_draining: false,
            is_drained: false,
            drain_requests: 0,
            last_delivery: 0,
        };
        self.consumers.insert(handle, consumer);
        Ok(handle)
    }

    pub(crate) fn remove_consumer(&mut self, handle: ConsumerHandle) -> Option<Consumer> {
        let consumer = self.consumers.remove(&handle)?;
        let channel = self.by_id.get_mut(&consumer.channel)?;
        let client = self.clients.get_mut(&consumer.channel.client)?;
        self.selector_bytes -= consumer.spec.selector.as_ref().map_or(0, String::len);
        client.consumers -= 1;
        client.parked.remove(&(consumer.last_delivery, handle));
        channel.parked.remove(&(consumer.last_delivery, handle));
        channel.consumers.remove(&handle);
        if let Some(address) = channel.reply_address.take_if(|_| consumer.queue.is_none()) {
            self.reply_addresses.remove(&address);
        }
        Some(consumer)
    }

    /// The client's unsettled deliveries, and their limit.
    pub(crate) fn unsettled_of(&self, client: ClientId) -> (usize, usize) {
        let has_room = self.unsettled < UNSETTLED_MAX && !self.is_short_of_memory;
        let limit = if has_room { UNSETTLED_PER_CLIENT_MAX } else { UNSETTLED_PER_CLIENT_MIN };
        (self.clients.get(&client).map_or(0, |client| client.unsettled), limit)
    }

    pub(crate) fn block(&self, consumer: &Consumer, env: &dyn Env) -> Option<Block> {
        let channel = self.by_id.get(&consumer.channel)?;
        let needs_ack = !consumer.is_presettled();
        let (unsettled, limit) = self.unsettled_of(consumer.channel.client);
        let is_channel_full = channel.prefetch > 0 && channel.prefetched >= channel.prefetch;
        let blocks = [
            (consumer.credit == Some(0), Block::Credit),
            (consumer.room() == 0, Block::Prefetch),
            (channel.is_paused, Block::ChannelPaused),
            (is_channel_full && (needs_ack || channel.prefetch_holds_all), Block::ChannelPrefetch),
            (!env.is_writable(consumer.channel.client), Block::Socket),
            (needs_ack && unsettled >= limit, Block::UnsettledLimit),
        ];
        blocks.into_iter().find_map(|(applies, block)| applies.then_some(block))
    }

    /// If the consumer is blocked, it appears in `unblocked` when that may have changed.
    pub(crate) fn park_if_blocked(&mut self, handle: ConsumerHandle, env: &dyn Env) -> Option<Block> {
        let consumer = self.consumers.get(&handle)?;
        let block = self.block(consumer, env)?;
        let parked = match block {
            Block::Credit | Block::Prefetch => return Some(block),
            Block::ChannelPaused | Block::ChannelPrefetch => &mut self.by_id.get_mut(&consumer.channel)?.parked,
            Block::Socket | Block::UnsettledLimit => &mut self.clients.get_mut(&consumer.channel.client)?.parked,
        };
        parked.insert((consumer.last_delivery, handle));
        Some(block)
    }

    /// Takes the credit for a delivery, keeps its entry if it is unsettled, and returns its tag.
    pub(crate) fn deliver(
        &mut self,
        id: ChannelId,
        consumer: Option<ConsumerHandle>,
        kept: Option<Unsettled>,
    ) -> Option<u64> {
        let channel = self.by_id.get_mut(&id)?;
        channel.last_tag += 1;
        self.deliveries += 1;
        if let Some(consumer) = consumer.and_then(|handle| self.consumers.get_mut(&handle)) {
            consumer.credit = consumer.credit.map(|credit| credit.saturating_sub(1));
            consumer.unsettled += u32::from(kept.is_some());
            consumer.last_delivery = self.deliveries;
        }
        if let Some(unsettled) = kept {
            self.clients.get_mut(&id.client)?.unsettled += 1;
            self.unsettled += 1;
            channel.prefetched += u32::from(consumer.is_some());
            if let Some(at) = unsettled.deadline {
                channel.deadlines.insert((at, channel.last_tag));
                if self.timeouts.get(id).is_none_or(|earlier| at < earlier) {
                    self.timeouts.set(id, Some(at));
                }
            }
            channel.unsettled.insert(channel.last_tag, unsettled);
        }
        Some(channel.last_tag)
    }

    pub(crate) fn settle(&mut self, id: ChannelId, tag: u64, env: &dyn Env) -> Option<Unsettled> {
        let channel = self.by_id.get_mut(&id)?;
        let client = self.clients.get_mut(&id.client)?;
        let unsettled = channel.unsettled.remove(&tag)?;
        if let Some(at) = unsettled.deadline {
            channel.deadlines.remove(&(at, tag));
        }
        self.unsettled -= 1;
        client.unsettled -= 1;
        if !client.parked.is_empty() && env.is_writable(id.client) {
            unpark(&mut client.parked, &mut self.unblocked);
        }
        if let Some(handle) = unsettled.consumer {
            channel.prefetched -= 1;
            unpark(&mut channel.parked, &mut self.unblocked);
            if let Some(consumer) = self.consumers.get_mut(&handle) {
                self.unblocked.extend((consumer.unsettled == consumer.spec.prefetch).then_some(handle));
                consumer.unsettled -= 1;
            }
        }
        Some(unsettled)
    }

    /// A channel that has not settled a delivery by its deadline, and the delivery's queue, which still `exists`.
    pub(crate) fn pop_timed_out(
        &mut self,
        now: Mono,
        exists: impl Fn(QueueId) -> bool,
    ) -> Option<(ChannelId, QueueId)> {
        while let Some(id) = self.timeouts.pop_due(now) {
            let Some(channel) = self.by_id.get_mut(&id) else { continue };
            let overdue = channel.deadlines.extract_if(..=(now, u64::MAX), |_| true);
            let mut queues = overdue.filter_map(|(_, tag)| Some(channel.unsettled.get(&tag)?.queue));
            if let Some(queue) = queues.find(|queue| exists(*queue)) {
                return Some((id, queue));
            }
            drop(queues);
            self.timeouts.set(id, channel.deadlines.first().map(|(at, _)| *at));
        }
        None
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timeouts.next()
    }

    pub(crate) fn start_turn(&mut self) {
        self.turn += 1;
        self.input_work = 0;
    }

    /// Counts the work that a client's input has caused, and the memory that it holds until `release`.
    pub(crate) fn charge(&mut self, id: ClientId, work: usize, bytes: usize) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        client.work = work + if client.turn == self.turn { client.work } else { 0 };
        client.turn = self.turn;
        client.pending_bytes += bytes;
        self.input_work += work;
    }

    pub(crate) fn release(&mut self, id: ClientId, bytes: usize) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        client.pending_bytes -= bytes;
        if matches!(client.input, Input::AwaitsWrites(level) if client.pending_bytes <= level) {
            client.input = Input::AwaitsTurn;
            self.awaiting_turn.push_back(id);
        }
    }

    pub(crate) fn must_wait(&mut self, id: ClientId, is_ready: bool, is_congested: bool) -> bool {
        let Some(client) = self.clients.get_mut(&id) else { return false };
        let has_used_turn = client.turn == self.turn && client.work >= TURN_WORK;
        let limit = if is_congested { 0 } else { PENDING_BYTES_PER_SOURCE_MAX };
        if client.input == Input::Flowing && client.pending_bytes > limit {
            client.input = Input::AwaitsWrites(limit / 2);
        } else if client.input == Input::Flowing && (!is_ready || has_used_turn) {
            client.input = Input::AwaitsTurn;
            self.awaiting_turn.push_back(id);
        }
        client.input != Input::Flowing
    }

    /// The reply counts as a pending message of its sender, so a throttled requester slows the sender.
    pub(crate) fn push_direct_reply(&mut self, reply: DirectReply) {
        let Some(requester) = self.consumers.get(&reply.consumer).map(|own| own.channel.client) else { return };
        self.charge(reply.sender, 0, reply.memory_bytes());
        self.direct_replies.push(requester, reply);
    }

    /// Drops the replies whose consumer is gone or has no credit.
    fn pop_direct_reply(&mut self, env: &mut dyn Env) -> Option<Notice> {
        loop {
            // A full socket holds back no reply, because a requester that has stalled would block the sender for good.
            let is_throttled = |client| !env.is_writable(client) && env.is_throttled(client);
            let must_wait = |reply: &DirectReply| {
                self.consumers.get(&reply.consumer).is_some_and(|own| is_throttled(own.channel.client))
            };
            let reply = self.direct_replies.pop(must_wait)?;
            self.release(reply.sender, reply.memory_bytes());
            let DirectReply { consumer, delivery, .. } = reply;
            if let Some(channel) = self.consumers.get(&consumer).filter(|own| own.room() > 0).map(|own| own.channel) {
                let tag = self.deliver(channel, Some(consumer), None)?;
                env.charge_delivery(channel.client, delivery.message.billed_bytes());
                return Some(Notice::Deliver { channel, consumer, delivery: Delivery { tag, ..delivery } });
            }
        }
    }

    /// A direct reply, or a client whose input may continue.
    pub(crate) fn pop_notice(&mut self, env: &mut dyn Env) -> Option<Notice> {
        if let Some(reply) = self.pop_direct_reply(env) {
            return Some(reply);
        }
        while let Some(id) = self.awaiting_turn.pop_front_if(|_| self.input_work < TURN_WORK) {
            if let Some(client) = self.clients.get_mut(&id) {
                client.input = Input::Flowing;
                return Some(Notice::Resumed(id));
            }
        }
        None
    }

    pub(crate) fn has_work(&self) -> bool {
        self.direct_replies.has_work() || self.unblocked.len() + self.abandoned.len() + self.awaiting_turn.len() > 0
    }
}
