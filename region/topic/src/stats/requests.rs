//! Backlog age in topic stats, read from the timestamps of the first unacknowledged entries.
//!
//! **Invariants**
//! - I1  stats do not hang when storage does: after [`AGE_TIMEOUT`] they are returned without the age. A request for the time of
//!   each subscription gets all of them or an error, within [`PER_SUBSCRIPTION_TIMEOUT`].
//! - I2  a request has at most one read in flight, and an unchanged backlog is read only once.

use crate::TopicEnv;
use crate::call::reply::{fail, reply};
use crate::compaction::Compaction;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::stats::job::{Collected, StatsJob};
use crate::stats::{cursor_internals, internal_stats, stats_with};
use api::admin_command::{AdminReply, FailureKind};
use api::client::Durability;
use api::io::AdminId;
use api::stats::{BacklogAgeScope, SubscriptionLag, TopicStats};
use base::lazy_box::LazyBox;
use base::{Mono, Position, SubscriptionName, untouched};
use entry::EntryView;
use managed::{Entry, Read, ReadId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use wire::stored::StoredHead;

const AGE_TIMEOUT: Duration = Duration::from_millis(500);
const PER_SUBSCRIPTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Serves the stats requests of a topic.
#[derive(Debug, Default)]
pub(crate) struct StatsRequests {
    pending: LazyBox<PendingStats>,
}

/// Stats requests that wait for the log; the admin API limits their number.
#[derive(Debug, Default)]
struct PendingStats {
    waiting: Vec<(ReadId, AgeRequest)>,
    /// Requests whose subscription stats are still being collected, each with the time since which it waits for a step.
    collecting: VecDeque<(StatsJob, Mono)>,
    /// The entries at which backlogs started as of the last request (I2).
    cached: BTreeMap<Position, EntryTimes>,
}

untouched!(PendingStats);

/// Timestamps of an entry, in Unix milliseconds, and its messages.
#[derive(Clone, Copy, Debug)]
struct EntryTimes {
    /// Broker timestamp in this region; used by quotas and expiry.
    broker_ms: u64,
    /// Publish time by the producer's clock.
    published_ms: u64,
    /// When it was accepted or, if it is delayed, when it is due.
    due_ms: u64,
    /// The number of its first message in the topic.
    first_index: u64,
    messages: u32,
}

/// A subscription whose backlog starts at an entry.
#[derive(Debug)]
struct Behind {
    name: SubscriptionName,
    /// The unacknowledged messages of that entry, if others are acknowledged.
    unacked: Option<u32>,
}

#[derive(Debug)]
struct AgeRequest {
    id: AdminId,
    dated: BacklogAgeScope,
    until: Mono,
    stats: Box<TopicStats>,
    /// The first entry of the slowest durable subscription.
    oldest: Option<Position>,
    /// Entries still to read, each with the subscriptions whose backlog starts there.
    unread: BTreeMap<Position, Vec<Behind>>,
}

impl StatsRequests {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let collecting = self.pending.collecting.front().map(|(_, since)| *since);
        self.pending.waiting.iter().map(|(_, request)| request.until).chain(collecting).min()
    }

    pub(crate) fn start(
        &mut self,
        job: StatsJob,
        path: &mut DataPath,
        compaction: &Compaction,
        env: &mut TopicEnv<'_>,
    ) {
        if self.pending.collecting.is_empty() {
            self.collect(job, path, compaction, env);
        } else {
            self.pending.or_default().collecting.push_back((job, env.now.mono));
        }
    }

    pub(crate) fn continue_collecting(&mut self, path: &mut DataPath, compaction: &Compaction, env: &mut TopicEnv<'_>) {
        if let Some((job, _)) = self.pending.if_used().and_then(|pending| pending.collecting.pop_front()) {
            self.collect(job, path, compaction, env);
        }
    }

    fn collect(&mut self, mut job: StatsJob, path: &mut DataPath, compaction: &Compaction, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, .. } = path;
        if !job.advance(subs, log, |cursor| cursor_internals(cursor, log), env.now, &mut env.out.work) {
            return self.pending.or_default().collecting.push_front((job, env.now.mono));
        }
        match job.collected {
            Collected::Internal(all) => {
                reply(env.out, job.id, AdminReply::Internal(Box::new(internal_stats(all, log))))
            }
            Collected::Stats(dated, all) => {
                let stats = Box::new(stats_with(all, path, compaction, env));
                match dated {
                    Some(dated) => self.add_backlog_age(job.id, dated, stats, path, env),
                    None => reply(env.out, job.id, AdminReply::Stats(stats)),
                }
            }
        }
    }

    /// Fails the queued requests because the topic has ended.
    pub(crate) fn fail_collecting(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for (job, _) in self.pending.if_used().into_iter().flat_map(|pending| pending.collecting.drain(..)) {
            fail(env.out, job.id, FailureKind::Unavailable, reason.to_owned());
        }
    }

    fn add_backlog_age(
        &mut self,
        id: AdminId,
        dated: BacklogAgeScope,
        mut stats: Box<TopicStats>,
        path: &mut DataPath,
        env: &mut TopicEnv<'_>,
    ) {
        let behind = path.subs.by_id.values().filter(|sub| sub.backlog(path.log.ledger()) > 0).filter_map(|sub| {
            Some((path.log.chain().next(path.log.ledger().cursor(sub.cursor())?.mark_delete()), sub))
        });
        let behind: Vec<_> = behind.collect();
        let durable = behind.iter().filter(|(_, sub)| sub.durability() == Durability::Durable);
        let slowest = durable.min_by_key(|(first, _)| *first);
        stats.storage.oldest_backlog_message_subscription_name = slowest.map(|(_, sub)| sub.name().to_string());
        let oldest = slowest.map(|(first, _)| *first);
        let mut unread: BTreeMap<_, Vec<_>> = oldest.map(|first| (first, Vec::new())).into_iter().collect();
        let mut until = env.now.mono + AGE_TIMEOUT;
        if dated == BacklogAgeScope::Each {
            until = env.now.mono + PER_SUBSCRIPTION_TIMEOUT;
        }
        if let Some(pending) = self.pending.if_used() {
            let starts: BTreeSet<Position> = behind.iter().map(|(first, _)| *first).collect();
            pending.cached.retain(|first, _| starts.contains(first));
        }
        let is_wanted = |name: &str| dated != BacklogAgeScope::Slowest && stats.subscriptions.contains_key(name);
        for (first, sub) in behind.iter().filter(|(_, sub)| is_wanted(sub.name().as_str())) {
            let batch = path.log.ledger().cursor(sub.cursor()).and_then(|cursor| cursor.batch_ack(*first));
            let unacked = batch.map(|batch| batch.unacked());
            unread.entry(*first).or_default().push(Behind { name: sub.name().clone(), unacked });
        }
        self.read_times(AgeRequest { id, dated, until, stats, oldest, unread }, &mut path.log, env);
    }

    /// Handles a completed read, unless its request has timed out.
    pub(crate) fn handle_read(&mut self, read: ReadId, result: ReadResult, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(index) = self.pending.waiting.iter().position(|(own, _)| *own == read) else { return };
        let (_, mut request) = self.pending.or_default().waiting.remove(index);
        let Ok(entries) = result else { return respond_with_ages(request, log, env) };
        self.record_times(&mut request, times_of(&entries), log, env);
        self.read_times(request, log, env);
    }

    /// Responds to the requests whose deadline is at or before `by` (I1).
    pub(crate) fn expire_age_requests(&mut self, by: Mono, log: &TopicLog, env: &mut TopicEnv<'_>) {
        while let Some(index) = self.pending.waiting.iter().position(|(_, request)| request.until <= by) {
            let (_, request) = self.pending.or_default().waiting.remove(index);
            respond_with_ages(request, log, env);
        }
    }

    fn read_times(&mut self, mut request: AgeRequest, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        while let Some(first) = request.unread.keys().next().copied() {
            let times = match self.pending.cached.get(&first).copied() {
                Some(times) => Some(times),
                None => match log.read(Requester::Stats, env.now, first, 1, 1) {
                    Read::Ready(entries) => times_of(&entries),
                    Read::Pending(read) => return self.pending.or_default().waiting.push((read, request)), // I2
                    Read::AtTail => None,
                    Read::Busy => break,
                },
            };
            self.record_times(&mut request, times, log, env);
        }
        respond_with_ages(request, log, env);
    }

    /// Records the timestamps of a request's next entry; `None`: it was trimmed meanwhile.
    fn record_times(
        &mut self,
        request: &mut AgeRequest,
        times: Option<EntryTimes>,
        log: &TopicLog,
        env: &TopicEnv<'_>,
    ) {
        let (Some((first, behind)), Some(times)) = (request.unread.pop_first(), times) else { return };
        self.pending.or_default().cached.insert(first, times);
        if request.oldest == Some(first) {
            let (storage, age_s) = (&mut request.stats.storage, env.now.wall_ms.saturating_sub(times.broker_ms) / 1000);
            storage.oldest_backlog_message_age_seconds = i64::try_from(age_s).unwrap_or(i64::MAX);
            if request.dated == BacklogAgeScope::Each {
                storage.earliest_msg_publish_time_in_backlogs = times.published_ms;
            }
        }
        let entries = log.chain().entries_after(first) + 1;
        let messages = log.state().next_index.saturating_sub(times.first_index);
        for Behind { name, unacked } in behind {
            let Some(sub) = request.stats.subscriptions.get_mut(name.as_str()) else { continue };
            sub.backlog.earliest_msg_publish_time_in_backlog = times.published_ms;
            if let Some(SubscriptionLag { messages: lag, since_ms }) = sub.lag.as_mut().filter(|lag| lag.messages > 0) {
                let acked = unacked.map_or(0, |unacked| times.messages.saturating_sub(unacked));
                *lag = messages_in(*lag, entries, messages).saturating_sub(acked.into());
                // A first entry that is not due says nothing about the later ones that are.
                *since_ms = Some(times.due_ms).filter(|due_ms| *due_ms <= env.now.wall_ms.max(times.broker_ms));
            }
        }
    }
}

/// The messages in `count` entries, out of `entries` that hold `messages`.
fn messages_in(count: u64, entries: u64, messages: u64) -> u64 {
    let further = u128::from(messages.saturating_sub(entries)) * u128::from(count.min(entries)) / u128::from(entries);
    count.saturating_add(further.try_into().unwrap_or(u64::MAX))
}

fn respond_with_ages(request: AgeRequest, log: &TopicLog, env: &mut TopicEnv<'_>) {
    if request.dated == BacklogAgeScope::Each && !request.unread.is_empty() {
        let name = log.name();
        let reason =
            format!("the backlog of {name} cannot be read now: try again, or without getEarliestTimeInBacklog");
        return fail(env.out, request.id, FailureKind::Unavailable, reason);
    }
    reply(env.out, request.id, AdminReply::Stats(request.stats));
}

fn times_of(entries: &[Entry]) -> Option<EntryTimes> {
    let entry = entries.first()?;
    let head = StoredHead::decode(&entry.data.head).ok()?;
    let broker_ms = head.broker_timestamp_ms;
    let (published_ms, deliver_at_ms) =
        EntryView::of(&entry.data).map_or((broker_ms, None), |view| (view.publish_time_ms, view.deliver_at_ms));
    Some(EntryTimes {
        broker_ms,
        // Tools parse it as a signed number, and a producer may send any value.
        published_ms: published_ms.min(i64::MAX.unsigned_abs()),
        due_ms: deliver_at_ms.and_then(|at| u64::try_from(at).ok()).unwrap_or(0).max(broker_ms),
        first_index: head.first_index(),
        messages: head.messages,
    })
}
