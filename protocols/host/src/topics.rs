//! The tasks that work on topics. A task is polled after a call, a response or its timer, so idle topics cost nothing.

use crate::context::{Context, Ids, Reply};
use crate::layout::Layout;
use crate::operation::{Operation, Step};
use crate::reader::{Reader, Scan};
use crate::writer::{Publish, Writer};
use api::event::ClientEvent;
use base::timers::Timers;
use base::{Mono, Position};
use service::{ConsumerId, ConsumerSpec, Error, Event, ScanStart, Ticket, queue_names};
use std::collections::{BTreeMap, BTreeSet};

const POLLS_PER_TURN_MAX: usize = 256;

enum Task {
    Writer(Writer),
    Reader(Reader),
    Scan(Scan),
    Operation(Operation),
}

impl Task {
    fn topic(&self) -> &str {
        match self {
            Self::Writer(writer) => &writer.layout.topic,
            Self::Reader(reader) => &reader.spec.topic,
            Self::Scan(scan) => &scan.handle.log,
            Self::Operation(operation) => &operation.topic,
        }
    }
}

#[derive(Default)]
pub(crate) struct TopicTasks {
    tasks: BTreeMap<u64, Box<Task>>,
    writers: BTreeMap<String, u64>,
    /// The last unfinished deletion on each topic.
    deletions: BTreeMap<String, u64>,
    /// The tasks that start after each deletion, and all of them together.
    followers: BTreeMap<u64, Vec<u64>>,
    waiting: BTreeSet<u64>,
    timers: Timers<u64>,
    /// The task that was scheduled last, if it has not been polled since.
    scheduled: u64,
    last_task: u64,
    last_ticket: u64,
    /// Why the writer of the state topic has ended.
    pub state_error: Option<Error>,
}

impl TopicTasks {
    pub(crate) fn next_ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        Ticket(self.last_ticket)
    }

    fn schedule(&mut self, task: u64, now: Mono) {
        if std::mem::replace(&mut self.scheduled, task) != task && self.timers.get(task).is_none_or(|at| at > now) {
            self.timers.set(task, Some(now));
        }
    }

    pub(crate) fn schedule_all(&mut self, now: Mono) {
        self.tasks.keys().for_each(|task| self.timers.set(*task, Some(now)));
    }

    fn start(&mut self, cx: &Context, build: impl FnOnce(u64) -> Task) -> u64 {
        self.last_task += 1;
        let id = self.last_task;
        let task = build(self.last_task);
        if let Some(deletion) = self.deletions.get(task.topic()) {
            self.followers.entry(*deletion).or_default().push(id);
            self.waiting.insert(id);
        }
        self.tasks.insert(id, Box::new(task));
        self.schedule(id, cx.now.mono);
        id
    }

    pub(crate) fn publish(&mut self, topic: &str, publish: Publish, cx: &mut Context) {
        let is_state = topic == cx.state_topic;
        if let Some(error) = self.state_error.as_ref().filter(|_| is_state) {
            return publish.complete(Err(error.clone()), cx);
        }
        let id = self.writers.get(topic).copied().unwrap_or_else(|| {
            let id = self.start(cx, |id| Task::Writer(Writer::new(id, topic, is_state, cx.now.mono)));
            self.writers.insert(topic.to_owned(), id);
            id
        });
        self.schedule(id, cx.now.mono);
        if let Some(Task::Writer(writer)) = self.tasks.get_mut(&id).map(Box::as_mut) {
            writer.push(publish);
        }
    }

    pub(crate) fn run(&mut self, topic: &str, cx: &Context, step: impl FnOnce(u64) -> Step) -> Ticket {
        let ticket = self.next_ticket();
        self.start(cx, |id| Task::Operation(Operation::new(id, ticket, topic, step(id))));
        ticket
    }

    pub(crate) fn create_topic(&mut self, topic: &str, cx: &Context) -> Ticket {
        self.run(topic, cx, |id| Step::Create(Box::new(Layout::new(id, topic, true))))
    }

    pub(crate) fn subscribe(&mut self, spec: ConsumerSpec, cx: &Context) -> ConsumerId {
        ConsumerId(self.start(cx, |id| Task::Reader(Reader::new(ConsumerId(id), spec))))
    }

    pub(crate) fn scan(&mut self, of: ConsumerId, start: ScanStart, cx: &Context) -> Option<ConsumerId> {
        let (log, backlog) = self.with_reader(of, cx, |reader| reader.only_backlog())??;
        Some(ConsumerId(self.start(cx, |id| Task::Scan(Scan::new(ConsumerId(id), log, backlog, start)))))
    }

    /// Reads a number of entries of a log without partitions.
    pub(crate) fn read_range(&mut self, log: &str, first: Position, entries: u64, cx: &Context) -> ConsumerId {
        ConsumerId(self.start(cx, |id| Task::Scan(Scan::of_range(ConsumerId(id), log.to_owned(), first, entries))))
    }

    pub(crate) fn set_reading(&mut self, id: ConsumerId, is_reading: bool, cx: &Context) {
        self.schedule(id.0, cx.now.mono);
        match self.tasks.get_mut(&id.0).map(Box::as_mut) {
            Some(Task::Reader(reader)) => reader.is_reading = is_reading,
            Some(Task::Scan(scan)) => scan.is_reading = is_reading,
            _ => (),
        }
    }

    /// Runs `change` unless the consumer is closed.
    pub(crate) fn with_reader<T>(
        &mut self,
        id: ConsumerId,
        cx: &Context,
        change: impl FnOnce(&mut Reader) -> T,
    ) -> Option<T> {
        self.schedule(id.0, cx.now.mono);
        let Task::Reader(reader) = self.tasks.get_mut(&id.0)?.as_mut() else { return None };
        Some(change(reader))
    }

    pub(crate) fn unsubscribe(&mut self, id: ConsumerId, delete_topic: bool, cx: &mut Context) -> Option<Ticket> {
        let ConsumerSpec { topic, subscription, .. } = self.with_reader(id, cx, |reader| reader.spec.clone())?;
        self.finish(id.0, Ok(()), cx);
        // An idle producer would delay the deletion of a retired topic.
        if let Some(writer) = self.writers.get(&topic).copied().filter(|_| subscription == queue_names::SUBSCRIPTION)
            && matches!(self.tasks.get(&writer).map(Box::as_ref), Some(Task::Writer(own)) if !own.is_busy())
        {
            self.finish(writer, Ok(()), cx);
        }
        let ticket = self.run(&topic, cx, |_| Step::Unsubscribe { subscription, delete_topic });
        self.deletions.insert(topic, self.last_task);
        Some(ticket)
    }

    pub(crate) fn handle_event(&mut self, event: ClientEvent, cx: &mut Context) {
        let id = match &event {
            ClientEvent::Entry(entry) => Some(entry.consumer_id),
            ClientEvent::SendReceipt { producer_id: id, .. }
            | ClientEvent::SendError { producer_id: id, .. }
            | ClientEvent::StorageClass { producer_id: id, .. }
            | ClientEvent::ProducerClosed { producer_id: id }
            | ClientEvent::ConsumerClosed { consumer_id: id } => Some(*id),
            other => other.request_id(),
        };
        if let Some(id) = id {
            self.handle_reply(id, Reply::Event(event), cx);
        }
    }

    pub(crate) fn handle_reply(&mut self, id: u64, reply: Reply, cx: &mut Context) {
        let task = Ids::task_of(id);
        let is_finished = match self.tasks.get_mut(&task).map(Box::as_mut) {
            Some(Task::Writer(writer)) => writer.handle_reply(id, reply, cx).map(|()| false),
            Some(Task::Reader(reader)) => reader.handle_reply(id, reply, cx).map(|()| false),
            Some(Task::Scan(scan)) => scan.handle_reply(id, reply, cx).map(|()| false),
            Some(Task::Operation(operation)) => operation.handle_reply(id, reply, cx),
            None => return,
        };
        match is_finished {
            Ok(false) => self.schedule(task, cx.now.mono),
            outcome => self.finish(task, outcome.map(drop), cx),
        }
    }

    pub(crate) fn poll(&mut self, cx: &mut Context) {
        for _ in 0..POLLS_PER_TURN_MAX {
            let Some(task) = self.timers.pop_due(cx.now.mono) else { return };
            self.scheduled = 0;
            cx.wake_at = None;
            let is_finished = match self.tasks.get_mut(&task).filter(|_| !self.waiting.contains(&task)).map(Box::as_mut)
            {
                Some(Task::Writer(writer)) => writer.poll(cx),
                Some(Task::Reader(reader)) => reader.poll(cx).map(|()| false),
                Some(Task::Scan(scan)) => scan.poll(cx).map(|()| false),
                Some(Task::Operation(operation)) => {
                    operation.poll(cx);
                    Ok(false)
                }
                None => continue,
            };
            match is_finished {
                Ok(false) => self.timers.set(task, cx.wake_at),
                outcome => self.finish(task, outcome.map(drop), cx),
            }
        }
    }

    pub(crate) fn finish(&mut self, id: u64, outcome: Result<(), Error>, cx: &mut Context) {
        self.timers.set(id, None);
        match self.tasks.remove(&id).map(|task| *task) {
            Some(Task::Writer(writer)) => {
                let topic = &writer.layout.topic;
                let error = outcome.err().unwrap_or_else(|| crate::context::unavailable(topic));
                self.writers.remove(topic);
                if *topic == cx.state_topic {
                    self.state_error = Some(error.clone());
                }
                writer.close(&error, cx);
            }
            Some(Task::Reader(reader)) => {
                cx.events.extend(outcome.err().map(|error| Event::ConsumerFailed(ConsumerId(id), error)));
                reader.close(cx);
            }
            Some(Task::Scan(mut scan)) => {
                cx.events.extend(outcome.err().map(|error| Event::ConsumerFailed(ConsumerId(id), error)));
                scan.handle.close(cx);
            }
            Some(Task::Operation(Operation { ticket, topic, .. })) => {
                if self.deletions.get(&topic) == Some(&id) {
                    self.deletions.remove(&topic);
                }
                for follower in self.followers.remove(&id).unwrap_or_default() {
                    self.waiting.remove(&follower);
                    self.schedule(follower, cx.now.mono);
                }
                cx.events.push_back(Event::Done(ticket, outcome));
            }
            None => (),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.timers.next()
    }

    /// Whether all messages and acknowledgements are durable, and no operation runs.
    pub(crate) fn is_idle(&self) -> bool {
        self.tasks.values().all(|task| match &**task {
            Task::Reader(reader) => !reader.is_busy(),
            Task::Writer(writer) => !writer.is_busy(),
            Task::Scan(_) | Task::Operation(_) => false,
        })
    }

    /// Closes the readers whose acknowledgements are durable, since a switchover waits for them. Returns whether all messages
    /// and acknowledgements are durable.
    pub(crate) fn close_idle(&mut self, cx: &mut Context) -> bool {
        let mut idle = Vec::new();
        let mut is_busy = false;
        for (id, task) in &self.tasks {
            match &**task {
                Task::Reader(reader) if reader.is_busy() => is_busy = true,
                Task::Reader(_) | Task::Scan(_) => idle.push(*id),
                Task::Writer(writer) => is_busy |= writer.is_busy(),
                Task::Operation(_) => (),
            }
        }
        idle.into_iter().for_each(|id| self.finish(id, Ok(()), cx));
        !is_busy
    }
}
