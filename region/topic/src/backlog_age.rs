//! Backlog age in topic stats, read from the timestamps of the first unacknowledged entries.
//!
//! **Invariants**
//! - I1  stats do not hang when storage does: after [`AGE_TIMEOUT`] they are returned without the age. A request for the time of
//!   each subscription gets all of them or an error, within [`PER_SUBSCRIPTION_TIMEOUT`].
//! - I2  a request has at most one read in flight, and an unchanged backlog is read only once.

use crate::admin::{fail, reply};
use crate::stats_job::{Collected, StatsJob};
use crate::time_search::broker_ms;
use crate::{Topic, TopicEnv};
use api::admin_command::{AdminReply, FailureKind};
use api::client::Durability;
use api::io::AdminId;
use api::stats::{BacklogAgeScope, TopicStats};
use base::{Mono, Position, SubscriptionName, untouched};
use entry::EntryView;
use managed::{Entry, Read, ReadError, ReadId};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

const AGE_TIMEOUT: Duration = Duration::from_millis(500);
const PER_SUBSCRIPTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Stats requests that wait for the log; the admin API limits their number.
#[derive(Debug, Default)]
pub(crate) struct StatsRequests {
    waiting: Vec<(ReadId, AgeRequest)>,
    /// Requests whose subscription stats are still being collected, each with the time since which it waits for a step.
    collecting: VecDeque<(StatsJob, Mono)>,
    /// The oldest backlog entry as of the last request (I2).
    cached: Option<(Position, EntryTimes)>,
}

untouched!(StatsRequests);

/// Timestamps of an entry, in Unix milliseconds.
#[derive(Clone, Copy, Debug)]
struct EntryTimes {
    /// Broker timestamp in this region; used by quotas and expiry.
    broker_ms: u64,
    /// Publish time by the producer's clock.
    published_ms: u64,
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
    unread: BTreeMap<Position, Vec<SubscriptionName>>,
}

impl StatsRequests {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        let collecting = self.collecting.front().map(|(_, since)| *since);
        self.waiting.iter().map(|(_, request)| request.until).chain(collecting).min()
    }
}

impl Topic {
    pub(crate) fn admin_stats(&mut self, id: AdminId, dated: Option<BacklogAgeScope>, env: &mut TopicEnv<'_>) {
        self.start_collecting(StatsJob::new(id, Collected::Stats(dated, BTreeMap::new())), env);
    }

    pub(crate) fn admin_internal_stats(&mut self, id: AdminId, env: &mut TopicEnv<'_>) {
        self.start_collecting(StatsJob::new(id, Collected::Internal(BTreeMap::new())), env);
    }

    fn start_collecting(&mut self, job: StatsJob, env: &mut TopicEnv<'_>) {
        if self.stats_requests.collecting.is_empty() {
            self.collect(job, env);
        } else {
            self.stats_requests.collecting.push_back((job, env.now.mono));
        }
    }

    pub(super) fn continue_collecting(&mut self, env: &mut TopicEnv<'_>) {
        if let Some((job, _)) = self.stats_requests.if_used().and_then(|pending| pending.collecting.pop_front()) {
            self.collect(job, env);
        }
    }

    fn collect(&mut self, mut job: StatsJob, env: &mut TopicEnv<'_>) {
        if !job.advance((&self.subs, &self.ledger), |cursor| self.cursor_internals(cursor), env.now, &mut env.out.work)
        {
            return self.stats_requests.collecting.push_front((job, env.now.mono));
        }
        match job.collected {
            Collected::Internal(all) => {
                reply(env.out, job.id, AdminReply::Internal(Box::new(self.internal_stats(all))))
            }
            Collected::Stats(dated, all) => {
                let stats = Box::new(self.stats_with(all, env));
                match dated {
                    Some(dated) => self.add_backlog_age(job.id, dated, stats, env),
                    None => reply(env.out, job.id, AdminReply::Stats(stats)),
                }
            }
        }
    }

    /// Fails the queued requests because the topic has ended.
    pub(super) fn fail_collecting(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for (job, _) in self.stats_requests.if_used().into_iter().flat_map(|pending| pending.collecting.drain(..)) {
            fail(env.out, job.id, FailureKind::Unavailable, reason.to_owned());
        }
    }

    fn add_backlog_age(
        &mut self,
        id: AdminId,
        dated: BacklogAgeScope,
        mut stats: Box<TopicStats>,
        env: &mut TopicEnv<'_>,
    ) {
        let behind =
            self.subs.by_id.values().filter(|sub| sub.backlog(&self.ledger) > 0).filter_map(|sub| {
                Some((self.ledger.next_position(self.ledger.cursor(sub.cursor())?.mark_delete()), sub))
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
            behind.iter().for_each(|(first, sub)| unread.entry(*first).or_default().push(sub.name().clone()));
        }
        self.read_times(AgeRequest { id, dated, until, stats, oldest, unread }, env);
    }

    /// Handles a completed read; false if no stats request started it.
    pub(crate) fn handle_age_read(
        &mut self,
        read: ReadId,
        result: &mut Option<Result<Vec<Entry>, ReadError>>,
        env: &mut TopicEnv<'_>,
    ) -> bool {
        let Some(index) = self.stats_requests.waiting.iter().position(|(own, _)| *own == read) else { return false };
        let (_, mut request) = self.stats_requests.waiting.remove(index);
        match result.take() {
            Some(Ok(entries)) => {
                self.record_times(&mut request, times_of(&entries), env);
                self.read_times(request, env);
            }
            Some(Err(_)) | None => self.respond_with_ages(request, env),
        }
        true
    }

    /// Responds to the requests whose deadline is at or before `by` (I1).
    pub(crate) fn expire_age_requests(&mut self, by: Mono, env: &mut TopicEnv<'_>) {
        while let Some(index) = self.stats_requests.waiting.iter().position(|(_, request)| request.until <= by) {
            let (_, request) = self.stats_requests.waiting.remove(index);
            self.respond_with_ages(request, env);
        }
    }

    fn read_times(&mut self, mut request: AgeRequest, env: &mut TopicEnv<'_>) {
        while let Some(first) = request.unread.keys().next().copied() {
            let times = match self.stats_requests.cached {
                Some((known, times)) if known == first => Some(times),
                Some(_) | None => match self.ledger.read(env.now, first, 1, 1, &mut self.ledger_fx) {
                    Read::Ready(entries) => times_of(&entries),
                    Read::Pending(read) => return self.stats_requests.waiting.push((read, request)), // I2
                    Read::AtTail => None,
                    Read::Busy => break,
                },
            };
            self.record_times(&mut request, times, env);
        }
        self.respond_with_ages(request, env);
    }

    /// Records the timestamps of a request's next entry; `None`: it was trimmed meanwhile.
    fn record_times(&mut self, request: &mut AgeRequest, times: Option<EntryTimes>, env: &TopicEnv<'_>) {
        let (Some((first, names)), Some(times)) = (request.unread.pop_first(), times) else { return };
        if request.oldest == Some(first) {
            self.stats_requests.cached = Some((first, times));
            let (storage, age_s) = (&mut request.stats.storage, env.now.wall_ms.saturating_sub(times.broker_ms) / 1000);
            storage.oldest_backlog_message_age_seconds = i64::try_from(age_s).unwrap_or(i64::MAX);
            if request.dated == BacklogAgeScope::Each {
                storage.earliest_msg_publish_time_in_backlogs = times.published_ms;
            }
        }
        for name in names {
            if let Some(sub) = request.stats.subscriptions.get_mut(name.as_str()) {
                sub.backlog.earliest_msg_publish_time_in_backlog = times.published_ms;
            }
        }
    }

    fn respond_with_ages(&self, request: AgeRequest, env: &mut TopicEnv<'_>) {
        if request.dated == BacklogAgeScope::Each && !request.unread.is_empty() {
            let name = &self.name;
            let reason =
                format!("the backlog of {name} cannot be read now: try again, or without getEarliestTimeInBacklog");
            return fail(env.out, request.id, FailureKind::Unavailable, reason);
        }
        reply(env.out, request.id, AdminReply::Stats(request.stats));
    }
}

fn times_of(entries: &[Entry]) -> Option<EntryTimes> {
    let entry = entries.first()?;
    let taken_ms = broker_ms(entry)?;
    let published_ms = EntryView::of(&entry.data).map_or(taken_ms, |hints| hints.publish_time_ms);
    // Tools parse it as a signed number, and a producer may send any value.
    Some(EntryTimes { broker_ms: taken_ms, published_ms: published_ms.min(i64::MAX.unsigned_abs()) })
}
