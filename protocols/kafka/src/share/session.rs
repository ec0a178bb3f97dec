//! A connection's share session. It ends with the connection, which releases its records.
//!
//! A request first stores its acknowledgements, reads the group's configs and opens missing consumers. Then it waits for records.
//!
//! **Invariants**
//! - I1  the outcome of an acknowledgement is sent only once it is durable.
//! - I2  consumers have permits only while a fetch waits, so new records go to the members that are idle.
//! - I3  a session has at most [`PARTITIONS_MAX`] partitions, and acquires nothing while it holds [`LOCKED_RECORDS_MAX`].

use super::consumer::{Consumer, LockRules, Room};
use super::forward::{forward, no_session};
use super::locks::not_acquired;
use super::messages::{self, Key, Results, ShareRequest};
use crate::configs::group;
use crate::errors::{self, Error};
use crate::forwarded::{ForwardedAck, ShareSessionKey};
use crate::frame::{Header, Request, Response};
use crate::scope::{Scope, log_of};
use crate::task::{Effect, Output, Task, Tasks};
use api::admin_command::StartAt;
use api::offsets::StoredDelivery;
use api::share_group::{DELIVERY_LIMIT, LOCK_DURATION, ShareConfigs};
use base::{Mono, Position};
use kafka_protocol::ResponseError as Code;
use kafka_protocol::messages::ApiKey;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const OPEN_EPOCH: i32 = 0;
const CLOSE_EPOCH: i32 = -1;
pub(super) const NAME_BYTES_MAX: usize = 256;
const PARTITIONS_MAX: usize = 10_000;
const LOCKED_RECORDS_MAX: usize = 50_000;
/// How long a fetch asks only a partition with a backlog. Otherwise a slow client would be sent entries of all of its partitions
/// for every fetch, and return most of them.
const PROBE_TIME: Duration = Duration::from_millis(20);
/// Clients repeat a failed fetch at once, so an error waits this long for records.
const ERROR_WAIT: Duration = Duration::from_millis(100);

pub(crate) struct Finished(Step);

enum Step {
    Configured(Result<(ShareConfigs, StartAt), Error>),
    Opened(u64, Key, Result<Consumer, Error>),
    Acknowledged(Key, Result<(), Error>, Vec<Position>),
}

/// The request in progress.
struct Waiting {
    header: Header,
    results: Result<Results, Error>,
    room: Room,
    deadline: Mono,
    granted: Granted,
    is_forwarded: bool,
}

/// The consumers that have been given permits for a request.
#[derive(Clone, Copy)]
enum Granted {
    None,
    OneUntil(Mono),
    All,
}

impl Waiting {
    fn fail_partition(&mut self, now: Mono, key: Key, error: Error) {
        if let Ok(results) = &mut self.results {
            let data = results.entry(key).or_default();
            (data.error_code, data.error_message) = errors::fields::<()>(&Err(error));
        }
        self.deadline = self.deadline.min(now + ERROR_WAIT);
    }
}

#[derive(Default)]
pub(crate) struct ShareSession {
    pub tasks: Tasks<Finished>,
    unfinished: usize,
    /// The group and the member.
    names: (String, String),
    /// Of the next request; `None` without a session.
    epoch: Option<i32>,
    rules: LockRules,
    /// The partitions to fetch from. Another one keeps its consumer as long as the client holds locks in it.
    fetched: BTreeSet<Key>,
    consumers: BTreeMap<Key, Consumer>,
    /// By consumer id, from the request to subscribe on.
    keys: BTreeMap<u64, Key>,
    /// The next response starts after this partition.
    last_served: Key,
    waiting: Option<Waiting>,
    /// Starts after the request in progress.
    forwarded: Option<Box<ForwardedAck>>,
    /// Other connections can find the session. It is registered only once its role is known to have the group's permission.
    is_registered: bool,
}

impl ShareSession {
    pub(crate) fn is_waiting(&self) -> bool {
        self.waiting.is_some() || self.forwarded.is_some()
    }

    pub(crate) fn owns(&self, consumer_id: u64) -> bool {
        self.keys.contains_key(&consumer_id)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let waiting = self.waiting.as_ref().filter(|_| self.unfinished == 0);
        let own =
            waiting.map(|waiting| if let Granted::OneUntil(at) = waiting.granted { at } else { waiting.deadline });
        self.consumers.values().filter_map(Consumer::next_deadline).chain(own).min()
    }

    /// Starts a ShareFetch or ShareAcknowledge, or returns the task that forwards it. An error closes the connection.
    pub(crate) fn handle(
        &mut self,
        now: Mono,
        request: &Request,
        scope: &Scope,
        out: &mut Output,
    ) -> Result<Option<Task<Response>>, String> {
        let header = request.header;
        let decoded = ShareRequest::decode(request)?;
        if header.key == ApiKey::ShareAcknowledge && (self.epoch.is_none() || self.names != decoded.names) {
            return Ok(Some(forward(scope.clone(), request.clone(), decoded)));
        }
        self.waiting = Some(self.begin(now, header, decoded, scope, out));
        Ok(None)
    }

    pub(crate) fn handle_forwarded(&mut self, request: Box<ForwardedAck>) {
        self.end_fetch();
        self.forwarded = Some(request);
    }

    /// Makes the request in progress respond without records.
    pub(crate) fn end_fetch(&mut self) {
        if let Some(waiting) = &mut self.waiting {
            waiting.room = Room::default();
        }
    }

    pub(crate) fn locked_records(&self) -> usize {
        self.consumers.values().map(|one| one.locks.records).sum()
    }

    fn begin_forwarded(&mut self, now: Mono, scope: &Scope, out: &mut Output) -> Option<Waiting> {
        let ForwardedAck { request, refused, .. } = *self.forwarded.take()?;
        let header = request.header;
        let mut request = ShareRequest::decode(&request).unwrap_or_default();
        for (key, error) in refused {
            request.partitions.remove(&key);
            self.start(Task::Done(Step::Acknowledged(key, Err(error), Vec::new())), out);
        }
        Some(Waiting { is_forwarded: true, ..self.begin(now, header, request, scope, out) })
    }

    fn begin(&mut self, now: Mono, header: Header, request: ShareRequest, scope: &Scope, out: &mut Output) -> Waiting {
        let admitted = self.admit(&request, header.key == ApiKey::ShareFetch, out);
        let room = if admitted.is_ok() && self.epoch.is_some() { request.room } else { Room::default() };
        let results = admitted.map(|()| request.partitions.keys().map(|key| (*key, Default::default())).collect());
        for (key, batches) in
            request.partitions.into_iter().filter(|(_, batches)| results.is_ok() && !batches.is_empty())
        {
            let stored = match self.consumers.get_mut(&key) {
                Some(consumer) => consumer.acknowledge(&self.names.0, &batches, now + self.rules.duration),
                None => Task::Done((Err(not_acquired(batches[0].first)), Vec::new())),
            };
            self.start(stored.map(move |(outcome, unlocked)| Step::Acknowledged(key, outcome, unlocked)), out);
        }
        if !room.is_full() {
            self.start(group::load(scope, &self.names.0).map(Step::Configured), out);
        }
        Waiting { header, results, room, deadline: now + request.wait, granted: Granted::None, is_forwarded: false }
    }

    /// Checks a request against the session, and updates the epoch and the partitions.
    fn admit(&mut self, request: &ShareRequest, is_fetch: bool, out: &mut Output) -> Result<(), Error> {
        let ShareRequest { names, epoch, partitions, forgotten, .. } = request;
        if ![&names.0, &names.1].iter().all(|name| (1..=NAME_BYTES_MAX).contains(&name.len())) {
            return Err(Error::new(Code::InvalidRequest, "the group id and the member id must have 1 to 256 bytes"));
        }
        match (*epoch, self.epoch.filter(|_| self.names == *names)) {
            (OPEN_EPOCH, _) if is_fetch => {
                if partitions.values().any(|batches| !batches.is_empty()) {
                    return Err(Error::new(
                        Code::InvalidRequest,
                        "the first request of a share session cannot acknowledge",
                    ));
                }
                self.close(out);
                self.names.clone_from(names);
                self.is_registered = false;
            }
            (_, None) => return Err(no_session()),
            (epoch, Some(next)) if epoch != next && epoch != CLOSE_EPOCH => {
                let text = format!("the share session expects epoch {next}, and not {epoch}");
                return Err(Error::new(Code::InvalidShareSessionEpoch, text));
            }
            _ => (),
        }
        self.epoch = (*epoch != CLOSE_EPOCH).then(|| epoch.checked_add(1).unwrap_or(1));
        self.fetched.extend(partitions.keys().filter(|_| is_fetch));
        forgotten.iter().for_each(|key| _ = self.fetched.remove(key));
        if self.fetched.len() > PARTITIONS_MAX {
            self.epoch = None; // I3
            let text = format!("a share session has at most {PARTITIONS_MAX} partitions; subscribe to fewer topics");
            return Err(Error::new(Code::ShareSessionLimitReached, text));
        }
        Ok(())
    }

    fn start(&mut self, task: Task<Step>, out: &mut Output) {
        self.unfinished += 1;
        self.tasks.start(task.map(Finished), out);
    }

    pub(crate) fn close(&mut self, out: &mut Output) {
        std::mem::take(&mut self.consumers).into_values().for_each(|consumer| consumer.close(out));
        self.fetched.clear();
        self.keys.clear();
    }

    /// Forgets a consumer and its locks. Also called when the broker has closed it; the next fetch then opens another.
    pub(crate) fn remove(&mut self, consumer_id: u64, out: &mut Output) {
        if let Some(consumer) = self.keys.remove(&consumer_id).and_then(|key| self.consumers.remove(&key)) {
            consumer.close(out);
        }
    }

    /// `bytes` is its charge in the window. Only open consumers have permits.
    pub(crate) fn handle_delivery(&mut self, now: Mono, delivery: Box<StoredDelivery>, bytes: u64, out: &mut Output) {
        if let Some(consumer) = self.keys.get(&delivery.consumer_id).and_then(|key| self.consumers.get_mut(key)) {
            consumer.push(now, delivery, bytes, self.rules, out);
        }
    }

    fn apply(&mut self, now: Mono, step: Step, waiting: &mut Waiting, scope: &Scope, out: &mut Output) {
        match step {
            Step::Configured(Ok((configs, start))) => {
                if !std::mem::replace(&mut self.is_registered, true) {
                    let key = ShareSessionKey(scope.namespace.clone(), self.names.clone());
                    out.effects.push(Effect::RegisterShareSession(key));
                }
                self.rules = LockRules {
                    duration: configs.duration(LOCK_DURATION),
                    delivery_limit: configs.number(DELIVERY_LIMIT),
                };
                for key in Vec::from_iter(self.fetched.iter().copied().filter(|key| !self.consumers.contains_key(key)))
                {
                    let id = out.next_id();
                    let names = self.names.clone();
                    self.keys.insert(id, key);
                    let log = scope
                        .topic_by_id(key.0)
                        .map(move |found| found.and_then(|(topic, count)| log_of(&topic, count, key.1)));
                    let opened = log.and_then(move |log| Consumer::open(id, log, names, start));
                    self.start(opened.map(move |opened| Step::Opened(id, key, opened)), out);
                }
            }
            Step::Configured(Err(error)) if error.kind.is_retriable() => {
                let error = Error { kind: Code::NotLeaderOrFollower, ..error };
                let missing = self.fetched.iter().filter(|key| !self.consumers.contains_key(key));
                missing.for_each(|key| waiting.fail_partition(now, *key, error.clone()));
            }
            Step::Configured(Err(error)) => {
                waiting.results = Err(error);
                waiting.room = Room::default();
            }
            Step::Opened(id, key, Ok(consumer)) if self.owns(id) => _ = self.consumers.insert(key, consumer),
            Step::Opened(_, _, Ok(consumer)) => consumer.close(out),
            Step::Opened(id, key, Err(error)) => {
                self.keys.remove(&id);
                waiting.fail_partition(now, key, error);
            }
            Step::Acknowledged(key, outcome, unlocked) => {
                if let Some(consumer) = self.consumers.get(&key) {
                    consumer.redeliver(unlocked, out);
                }
                if let Ok(data) = waiting.results.as_mut().map(|results| results.entry(key).or_default()) {
                    (data.acknowledge_error_code, data.acknowledge_error_message) = errors::fields(&outcome);
                }
            }
        }
    }

    /// Ends locks that have timed out, and continues the request in progress.
    pub(crate) fn take_response(&mut self, now: Mono, scope: &Scope, out: &mut Output) -> Option<Response> {
        self.consumers.values_mut().for_each(|consumer| consumer.expire(now, out));
        let mut waiting = self.waiting.take().or_else(|| self.begin_forwarded(now, scope, out))?;
        while let Some(Finished(step)) = self.tasks.finished.pop_front() {
            self.unfinished -= 1;
            self.apply(now, step, &mut waiting, scope, out);
        }
        // I1
        if self.unfinished > 0 || !(waiting.room.is_full() || self.fetch(now, &mut waiting, out)) {
            self.waiting = Some(waiting);
            return None;
        }
        self.consumers.values_mut().for_each(|consumer| consumer.set_permits(0, out)); // I2
        let unused = self.consumers.iter().filter(|(key, one)| !self.fetched.contains(key) && one.locks.records == 0);
        Vec::from_iter(unused.map(|(_, one)| one.id)).into_iter().for_each(|id| self.remove(id, out));
        if self.epoch.is_none() {
            self.close(out);
        }
        let response = messages::respond(waiting.header, waiting.results, self.rules.duration);
        if waiting.is_forwarded {
            out.effects.push(Effect::ForwardedResponse(response.ok()));
            return None;
        }
        Some(response)
    }

    /// Acquires records, or asks for some. Returns whether the response is due.
    fn fetch(&mut self, now: Mono, waiting: &mut Waiting, out: &mut Output) -> bool {
        let has_room = self.locked_records() < LOCKED_RECORDS_MAX; // I3
        let mut open =
            Vec::from_iter(self.consumers.iter_mut().filter(|(key, _)| has_room && self.fetched.contains(key)));
        let served = open.partition_point(|(key, _)| **key <= self.last_served);
        open.rotate_left(served);
        if !open.iter().any(|(_, consumer)| consumer.has_data()) {
            grant_permits(now, open.into_iter().map(|(_, consumer)| consumer).collect(), waiting, out);
            return waiting.deadline <= now;
        }
        for (key, consumer) in open.into_iter().filter(|(_, consumer)| consumer.has_data()) {
            self.last_served = *key;
            match (consumer.acquire(now, &mut waiting.room, self.rules, out), &mut waiting.results) {
                (Ok((records, acquired)), Ok(results)) => {
                    let data = results.entry(*key).or_default();
                    data.records = Some(records);
                    data.acquired_records = acquired;
                }
                (Err(error), _) => waiting.fail_partition(now, *key, error),
                (Ok(_), Err(_)) => (),
            }
            if waiting.room.is_full() {
                break;
            }
        }
        true
    }
}

fn grant_permits(now: Mono, mut consumers: Vec<&mut Consumer>, waiting: &mut Waiting, out: &mut Output) {
    match waiting.granted {
        Granted::None => {
            // Even a fetch that may not wait leaves the subscription time to read.
            waiting.deadline = waiting.deadline.max(now + 2 * PROBE_TIME);
            if let Some(consumer) = consumers.iter_mut().find(|consumer| consumer.has_backlog) {
                consumer.has_backlog = false;
                waiting.granted = Granted::OneUntil(now + PROBE_TIME);
                return consumer.set_permits(waiting.room.records, out);
            }
        }
        Granted::OneUntil(until) if now < until => return,
        Granted::OneUntil(_) | Granted::All => (),
    }
    waiting.granted = Granted::All;
    consumers.into_iter().for_each(|consumer| consumer.set_permits(waiting.room.records, out));
}
