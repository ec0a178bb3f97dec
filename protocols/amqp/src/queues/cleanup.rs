//! Removes the subscriptions and topics of deleted queues, also after a restart.
//!
//! A topic survives if it is not the queue's own or has other clients. A tombstone then makes the next queue of that name start
//! at the topic's end, unless the topic has been recreated.

use crate::queues::api::QueueId;
use crate::queues::definition::Location;
use crate::queues::error::Error;
use crate::queues::limits::{PUBLISH_WAIT, STEP_MESSAGES};
use crate::queues::names;
use crate::queues::queue::Queue;
use crate::queues::schedule::Schedule;
use crate::queues::store::{self, Store, Waiter};
use crate::queues::unforwarded::Unforwarded;
use base::timers::Timers;
use base::{FixedMap, Mono};
use serde::{Deserialize, Serialize};
use service::{ConsumerId, Env, ErrorKind, Event, Start, Ticket};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const RETRY: Duration = Duration::from_secs(2);
/// Deletions in progress, which count against the tenant's limit of concurrent admin requests. One that a new queue awaits is exempt.
const DELETIONS_MAX: usize = 32;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Remains {
    pub location: Location,
    pub owns_topic: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unforwarded: Option<Box<Unforwarded>>,
    /// [`Env::primary_term`] at the deletion.
    #[serde(default)]
    pub term: Option<u64>,
}

impl Remains {
    /// Whether a failover has interrupted the deletion. The lost region may have finished it and declared the queue again, and the
    /// messages of that queue are yet to arrive, so the subscription and the topic must stay.
    pub(crate) fn is_undone(&self, env: &dyn Env) -> bool {
        self.term.is_some_and(|term| term < env.primary_term())
            && self.can_be_redeclared()
            && self.unforwarded.is_none()
    }

    pub(crate) fn row(&self) -> String {
        format!("{}/{}", self.location.topic, self.location.subscription)
    }

    fn can_be_redeclared(&self) -> bool {
        self.location.subscription == names::SUBSCRIPTION && !self.location.topic.starts_with(names::GENERATED_PREFIX)
    }
}

#[derive(Serialize, Deserialize)]
struct Tombstone {
    region: String,
    topic_id: u128,
    state_id: Option<u64>,
}

impl Tombstone {
    /// The same topic has another id in another region, and after a restore.
    fn has_valid_id(&self, env: &dyn Env) -> bool {
        self.region == env.region() && self.state_id.is_none_or(|id| Some(id) == env.metadata().state_id)
    }
}

#[derive(Default)]
struct Task {
    topic_id: Option<u128>,
    remains: Remains,
    reader: Option<ConsumerId>,
    is_subscribed: bool,
    is_recorded: bool,
    /// The deleted queue still uses the subscription.
    is_held: bool,
    /// Of publishes that could otherwise arrive in the next queue of this name.
    writing_bytes: usize,
    /// It subscribes a second time, to learn whether the topic is gone.
    is_probing: bool,
    error: Option<Error>,
    successor: Option<QueueId>,
}

#[derive(Default)]
pub(crate) struct Cleanup {
    tasks: FixedMap<QueueId, Task>,
    by_location: BTreeMap<Location, QueueId>,
    by_reader: FixedMap<ConsumerId, QueueId>,
    by_ticket: FixedMap<Ticket, QueueId>,
    /// The tasks that [`DELETIONS_MAX`] holds back.
    waiting: BTreeSet<QueueId>,
    retries: Timers<QueueId>,
}

pub(crate) fn has_tombstone(topic: &str, env: &dyn Env) -> bool {
    env.get(&store::key(store::TOMBSTONE, topic)).is_some()
}

/// Where a new queue on this topic starts.
pub(crate) fn start_of(topic: &str, env: &dyn Env) -> Start {
    match env.get(&store::key(store::TOMBSTONE, topic)).map(serde_json::from_slice::<Tombstone>) {
        None => Start::Earliest,
        Some(Ok(tombstone)) if tombstone.has_valid_id(env) => Start::LatestOf(tombstone.topic_id),
        Some(_) => Start::Latest,
    }
}

impl Cleanup {
    pub(crate) fn count(&self) -> usize {
        self.tasks.len()
    }

    /// Commits the store. A second task for one location is not needed, because its queue has never subscribed.
    pub(crate) fn start(&mut self, id: QueueId, remains: Remains, store: &mut Store, env: &mut dyn Env) {
        if !self.by_location.contains_key(&remains.location) {
            store.put(store::CLEANUP, remains.row(), &remains);
            self.by_location.insert(remains.location.clone(), id);
            self.tasks.insert(id, Task { remains, ..Task::default() });
        }
        store.commit_for(Waiter::Cleanup(id), env);
    }

    /// Suspends the task until [`Self::adopt`].
    pub(crate) fn hold(&mut self, id: QueueId) {
        self.tasks.entry(id).and_modify(|task| task.is_held = true);
    }

    /// Whether a new queue waits for the task.
    pub(crate) fn has_successor(&self, id: QueueId) -> bool {
        self.tasks.get(&id).is_some_and(|task| task.successor.is_some())
    }

    /// Takes over what the queue had under way.
    pub(crate) fn adopt(&mut self, queue: &Queue, is_subscribed: bool, env: &mut dyn Env) {
        let Queue { id, reader, writing_bytes, .. } = *queue;
        self.by_reader.extend(reader.filter(|_| self.tasks.contains_key(&id)).map(|reader| (reader, id)));
        self.proceed(id, env, |task| {
            task.reader = reader;
            task.is_subscribed = is_subscribed;
            task.writing_bytes = writing_bytes;
            task.is_held = false;
        });
    }

    /// Whether a new queue may subscribe. If not, it is woken when that changes.
    pub(crate) fn is_clear(&mut self, location: &Location, successor: QueueId) -> Result<bool, Error> {
        let found = self.by_location.get(location).and_then(|id| Some((*id, self.tasks.get_mut(id)?)));
        let Some((id, task)) = found else { return Ok(true) };
        if self.waiting.remove(&id) {
            self.retries.set(id, Some(Mono(0)));
        }
        task.successor = Some(successor);
        task.error.clone().map_or(Ok(false), Err)
    }

    pub(crate) fn on_recorded(&mut self, id: QueueId, env: &mut dyn Env) {
        self.proceed(id, env, |task| task.is_recorded = true);
    }

    pub(crate) fn on_written(&mut self, id: QueueId, size: usize, env: &mut dyn Env) {
        if self.tasks.get(&id).is_some_and(|task| task.writing_bytes > 0) {
            self.proceed(id, env, |task| task.writing_bytes -= size);
        }
    }

    pub(crate) fn advance(&mut self, env: &mut dyn Env) {
        while self.by_ticket.len() < DELETIONS_MAX
            && let Some(id) = self.waiting.pop_first()
        {
            self.proceed(id, env, |_| ());
        }
        for _ in 0..STEP_MESSAGES {
            let Some(id) = self.retries.pop_due(env.now().mono) else { break };
            // A backlog quota may hold the writes until the subscription is gone.
            self.proceed(id, env, |task| task.writing_bytes = 0);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.retries.next()
    }

    fn proceed(&mut self, id: QueueId, env: &mut dyn Env, change: impl FnOnce(&mut Task)) {
        let Some(task) = self.tasks.get_mut(&id) else { return };
        change(task);
        if task.is_held {
            return;
        }
        if !task.is_recorded || task.writing_bytes > 0 {
            return self.retries.set(id, task.is_recorded.then(|| env.now().mono + PUBLISH_WAIT));
        }
        self.retries.set(id, None);
        self.waiting.remove(&id);
        if self.by_ticket.len() >= DELETIONS_MAX
            && task.successor.is_none()
            && task.reader.is_some()
            && task.is_subscribed
        {
            self.waiting.insert(id);
        } else if let Some(reader) = task.reader.take_if(|_| task.is_subscribed) {
            self.by_reader.remove(&reader);
            task.topic_id = env.topic_id(reader).or(task.topic_id);
            self.by_ticket.insert(env.unsubscribe(reader, task.remains.owns_topic), id);
        } else if task.reader.is_none() {
            let reader = env.subscribe(task.remains.location.consumer(Start::Latest, false));
            task.reader = Some(reader);
            task.is_subscribed = false;
            self.by_reader.insert(reader, id);
        }
    }

    /// Returns the event unless it belongs to a task.
    pub(crate) fn intercept(
        &mut self,
        event: Event,
        store: &mut Store,
        schedule: &mut Schedule,
        env: &mut dyn Env,
    ) -> Option<Event> {
        let id = match &event {
            Event::Subscribed(reader) => self.by_reader.get(reader).copied(),
            Event::ConsumerFailed(reader, _) => self.by_reader.remove(reader),
            Event::Done(ticket, _) => self.by_ticket.remove(ticket),
            _ => None,
        };
        let Some((id, task)) = id.and_then(|id| Some((id, self.tasks.get_mut(&id)?))) else { return Some(event) };
        task.successor.into_iter().for_each(|successor| schedule.wake(successor));
        let is_unsubscribed_and_idle = !task.is_subscribed && task.writing_bytes == 0;
        match event {
            Event::Subscribed(_) => self.proceed(id, env, |task| task.is_subscribed = true),
            Event::ConsumerFailed(_, error) | Event::Done(_, Err(error)) => match error.kind {
                ErrorKind::NotFound if is_unsubscribed_and_idle => self.finish(id, false, store, env),
                ErrorKind::NotFound => self.proceed(id, env, |task| task.reader = None),
                _ => {
                    task.reader = None;
                    task.error = Some(error.into());
                    self.retries.set(id, Some(env.now().mono + RETRY));
                }
            },
            _ if task.remains.owns_topic && task.remains.can_be_redeclared() && !task.is_probing => {
                self.proceed(id, env, |task| task.is_probing = true);
            }
            _ => self.finish(id, true, store, env),
        }
        None
    }

    fn finish(&mut self, id: QueueId, may_topic_exist: bool, store: &mut Store, env: &mut dyn Env) {
        let Some(Task { remains, topic_id, .. }) = self.tasks.remove(&id) else { return };
        self.by_location.remove(&remains.location);
        store.remove(store::CLEANUP, remains.row());
        if may_topic_exist && remains.can_be_redeclared() {
            let state_id = env.metadata().state_id;
            let tombstone = topic_id.map(|topic_id| Tombstone { region: env.region().to_owned(), topic_id, state_id });
            store.put(store::TOMBSTONE, &remains.location.topic, &tombstone);
        }
        store.commit(env);
    }
}
