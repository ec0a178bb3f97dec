//! Reads one subscription of a topic, with a consumer for each partition.

mod backlog;
mod consumer;
mod end;
mod flow;
mod held;
mod reloads;
mod scan;
mod unpack;

use crate::context::{Context, Ids, Reply};
use crate::layout::Layout;
use base::{Mono, Position};
use consumer::Consumer;
pub(crate) use scan::Scan;
use service::{Blocker, ConsumerId, ConsumerSpec, Error, ErrorKind, Event, MessageId, Mode, Start, Ticket};
use std::collections::VecDeque;

pub(crate) struct Reader {
    pub spec: ConsumerSpec,
    pub is_reading: bool,
    /// The most permits of each partition.
    pub read_limit: u64,
    pub layout: Layout,
    /// Of the last sync.
    pub blocker: Option<Blocker>,
    id: ConsumerId,
    consumers: Vec<Consumer>,
    is_subscribed: bool,
    /// Syncs that the current count covers, and those that came after it started.
    syncs: Vec<Ticket>,
    next_syncs: Vec<Ticket>,
    /// These wait for the end of each partition.
    end_searches: Vec<Ticket>,
    /// With what each partition must have confirmed.
    flushes: VecDeque<(Ticket, Vec<u64>)>,
}

impl Reader {
    pub(crate) fn new(id: ConsumerId, spec: ConsumerSpec) -> Self {
        let mut layout = Layout::new(id.0, &spec.topic, spec.create_topic);
        layout.wants_id = spec.mode == Mode::Queue || spec.topic == service::MQTT_TOPIC;
        Self {
            layout,
            spec,
            is_reading: false,
            read_limit: u64::MAX,
            blocker: None,
            id,
            consumers: Vec::new(),
            is_subscribed: false,
            syncs: Vec::new(),
            next_syncs: Vec::new(),
            end_searches: Vec::new(),
            flushes: VecDeque::new(),
        }
    }

    pub(crate) fn ack(&mut self, id: MessageId, is_cumulative: bool) {
        match self.consumers.get_mut(id.partition as usize) {
            Some(consumer) if is_cumulative => consumer.held.ack_through(id.position, id.index),
            Some(consumer) => consumer.held.ack(id.position, id.index),
            None => (),
        }
    }

    pub(crate) fn reload(&mut self, id: MessageId) {
        if let Some(consumer) = self.consumers.get_mut(id.partition as usize) {
            consumer.reloads.add(id.position, id.index, &consumer.held);
        }
    }

    pub(crate) fn cancel_reads(&mut self, now: Mono) {
        self.consumers.iter_mut().for_each(|consumer| consumer.restart(now));
    }

    pub(crate) fn release(&mut self, id: MessageId, messages: u32, now: Mono) -> bool {
        let consumer = self.consumers.get_mut(id.partition as usize);
        consumer.is_some_and(|consumer| consumer.release(id.position, messages, now))
    }

    pub(crate) fn sync(&mut self, ticket: Ticket) {
        self.next_syncs.push(ticket);
    }

    pub(crate) fn find_ends(&mut self, ticket: Ticket) {
        self.end_searches.push(ticket);
        self.consumers.iter_mut().for_each(|consumer| consumer.end.refresh(&mut consumer.handle));
    }

    pub(crate) fn ends(&self) -> Vec<Position> {
        self.consumers.iter().map(|consumer| consumer.end.position.unwrap_or(Position::EARLIEST)).collect()
    }

    /// The log of a topic that has only one, with the positions before and at the end of its backlog.
    pub(crate) fn only_backlog(&self) -> Option<(String, (Position, Position))> {
        let [only] = self.consumers.as_slice() else { return None };
        Some((only.handle.log.clone(), only.end.acknowledged.zip(only.end.position)?))
    }

    pub(crate) fn flush_acks(&mut self, ticket: Ticket) {
        self.flushes.push_back((ticket, self.consumers.iter().map(|consumer| consumer.held.queued()).collect()));
    }

    pub(crate) fn is_busy(&self) -> bool {
        self.consumers.iter().any(|consumer| consumer.held.has_acks())
    }

    pub(crate) fn poll(&mut self, cx: &mut Context) -> Result<(), Error> {
        self.layout.poll(cx);
        if !self.is_subscribed && self.layout.is_confirmed && self.consumers.iter().all(|one| one.has_subscribed) {
            // A partition that is added later has only new messages.
            self.is_subscribed = true;
            self.spec.start = Start::Earliest;
            cx.events.push_back(Event::Subscribed(self.id));
        }
        if self.is_subscribed {
            self.poll_syncs(cx);
        }
        let is_reading = self.is_reading && self.is_subscribed;
        for consumer in &mut self.consumers {
            if consumer.take_lost(cx) {
                // A subscription that has worked waits for a quota or policy to allow it again.
                let is_final = |error: &Error| {
                    error.kind == ErrorKind::NotFound || (!self.is_subscribed && error.kind != ErrorKind::Unavailable)
                };
                consumer.handle.error.take().filter(is_final).map_or(Ok(()), Err)?;
                self.layout.recheck(cx);
            }
            if consumer.handle.is_open() {
                consumer.poll(is_reading, self.read_limit, cx);
            } else if self.layout.is_confirmed {
                consumer.connect(&self.spec, self.layout.topic_id, cx);
            }
        }
        if !self.end_searches.is_empty() && self.consumers.iter().all(|one| one.end.is_fresh()) {
            cx.events.extend(self.end_searches.drain(..).map(|ticket| Event::Done(ticket, Ok(()))));
        }
        let is_flushed = |(_, marks): &mut (_, Vec<u64>)| {
            self.consumers.iter().zip(marks).all(|(one, mark)| one.held.confirmed >= *mark)
        };
        while let Some((ticket, _)) = self.flushes.pop_front_if(is_flushed) {
            cx.events.push_back(Event::Done(ticket, Ok(())));
        }
        Ok(())
    }

    /// Stops at the first partition with an unexplained delay, so that they do not all read their stats at once.
    fn is_synced(&mut self, cx: &mut Context) -> bool {
        if !self.is_reading {
            return self.consumers.iter().all(|one| one.backlog.unread.is_some());
        }
        let mut is_synced = true;
        for one in &mut self.consumers {
            if !one.backlog.is_complete(&self.spec, one.held.has_acks(), &mut one.handle, cx) {
                is_synced = false;
                if one.blocker().is_none() {
                    break;
                }
            }
        }
        is_synced
    }

    fn poll_syncs(&mut self, cx: &mut Context) {
        if !self.syncs.is_empty() && self.is_synced(cx) {
            let behind = self.consumers.iter().filter(|one| one.backlog.unread > Some(0));
            self.blocker = behind.map(Consumer::blocker).min().flatten();
            let unread = self.consumers.iter().filter_map(|consumer| consumer.backlog.unread).sum();
            cx.events.extend(self.syncs.drain(..).map(|ticket| Event::Synced { ticket, unread }));
        }
        if self.syncs.is_empty() && !self.next_syncs.is_empty() {
            std::mem::swap(&mut self.syncs, &mut self.next_syncs);
            self.consumers.iter_mut().for_each(|consumer| consumer.start_count(cx.now.mono));
        }
    }

    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &mut Context) -> Result<(), Error> {
        if let Some(consumer) = self.consumers.get_mut(Ids::partition_of(id)) {
            consumer.handle_reply(id, reply, &self.spec, cx);
            return Ok(());
        }
        self.layout.handle_reply(id, reply, cx)?;
        for (index, log) in self.layout.logs_from(self.consumers.len()) {
            self.consumers.push(Consumer::new(self.id, index, log));
            if !self.syncs.is_empty() {
                self.consumers[index].start_count(cx.now.mono);
            }
        }
        Ok(())
    }

    /// Completes the pending operations: the subscription is gone.
    pub(crate) fn close(mut self, cx: &mut Context) {
        self.consumers.iter_mut().for_each(|consumer| consumer.handle.close(cx));
        cx.events
            .extend(self.syncs.into_iter().chain(self.next_syncs).map(|ticket| Event::Synced { ticket, unread: 0 }));
        let tickets = self.flushes.into_iter().map(|(ticket, _)| ticket).chain(self.end_searches);
        cx.events.extend(tickets.map(|ticket| Event::Done(ticket, Ok(()))));
    }
}
