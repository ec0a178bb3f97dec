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
use crate::stats::job::{Collected, StatsJob, sub_stats};
use crate::stats::subscription_lag::{Backlog, EntrySummary, HOLES_MAX, Summaries};
use crate::stats::{cursor_internals, internal_stats, stats_with};
use api::admin_command::{AdminReply, FailureKind};
use api::client::Durability;
use api::io::AdminId;
use api::stats::{BacklogAgeScope, SubscriptionLag, TopicStats};
use base::lazy_box::LazyBox;
use base::{Mono, Now, Position, untouched};
use managed::{Read, ReadId};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use subscription::Subscription;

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
    /// The oldest backlog entry as of the last request, and the entries of the last request for lags (I2).
    cached: Option<(Position, EntrySummary)>,
    cached_for_lag: Summaries,
}

untouched!(PendingStats);

#[derive(Debug)]
struct AgeRequest {
    id: AdminId,
    dated: BacklogAgeScope,
    until: Mono,
    stats: Box<TopicStats>,
    /// The first entry of the slowest durable subscription.
    oldest: Option<Position>,
    backlogs: Vec<Backlog>,
    unread: BTreeSet<Position>,
    read: Summaries,
    /// After the first entry of each backlog, it reads those that the lags need.
    needs_more: bool,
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

    /// The lag of each subscription, as far as the entries that the last request for lags has read show it.
    pub(crate) fn known_lags<'a>(
        &'a self,
        path: &'a DataPath,
        now: Now,
    ) -> impl Iterator<Item = (&'a Subscription, SubscriptionLag)> {
        let log = &path.log;
        let mut holes_left = HOLES_MAX;
        path.subs.by_id.values().map(move |sub| {
            let counted = sub_stats(sub, log, now).backlog;
            let lag = match log.ledger().cursor(sub.cursor()).filter(|_| sub.backlog(log.ledger()) > 0) {
                Some(cursor) => {
                    let backlog = Backlog::of(sub, cursor, log, &mut holes_left);
                    backlog.lag(&counted, &self.pending.cached_for_lag, now.wall_ms)
                }
                None => SubscriptionLag { messages: counted.msg_backlog_no_delayed, since_ms: None },
            };
            (sub, lag)
        })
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
        let needs_more = dated == BacklogAgeScope::Lag;
        let log = &path.log;
        let mut holes_left = if needs_more { HOLES_MAX } else { 0 };
        let is_wanted = |name: &str| dated != BacklogAgeScope::Slowest && stats.subscriptions.contains_key(name);
        let wanted = behind.iter().filter(|(_, sub)| is_wanted(sub.name().as_str()));
        let backlogs: Vec<_> = wanted
            .filter_map(|(_, sub)| Some(Backlog::of(sub, log.ledger().cursor(sub.cursor())?, log, &mut holes_left)))
            .collect();
        let unread = oldest.into_iter().chain(backlogs.iter().map(Backlog::first)).collect();
        let until = env.now.mono + if dated == BacklogAgeScope::Each { PER_SUBSCRIPTION_TIMEOUT } else { AGE_TIMEOUT };
        let request =
            AgeRequest { id, dated, until, stats, oldest, backlogs, unread, read: Summaries::new(), needs_more };
        self.read_entries(request, &mut path.log, env);
    }

    /// Handles a completed read, unless its request has timed out.
    pub(crate) fn handle_read(&mut self, read: ReadId, result: ReadResult, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        let Some(index) = self.pending.waiting.iter().position(|(own, _)| *own == read) else { return };
        let (_, mut request) = self.pending.or_default().waiting.remove(index);
        let Ok(entries) = result else { return self.respond(request, log, env) };
        request.record(entries.first().and_then(EntrySummary::of));
        self.read_entries(request, log, env);
    }

    /// Responds to the requests whose deadline is at or before `by` (I1).
    pub(crate) fn expire_age_requests(&mut self, by: Mono, log: &TopicLog, env: &mut TopicEnv<'_>) {
        while let Some(index) = self.pending.waiting.iter().position(|(_, request)| request.until <= by) {
            let (_, request) = self.pending.or_default().waiting.remove(index);
            self.respond(request, log, env);
        }
    }

    fn read_entries(&mut self, mut request: AgeRequest, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
        while let Some(next) = request.next_unread() {
            let oldest = self.pending.cached.filter(|(known, _)| *known == next).map(|(_, summary)| summary);
            let summary = match oldest.or_else(|| self.pending.cached_for_lag.get(&next).copied()) {
                Some(summary) => Some(summary),
                None => match log.read(Requester::Stats, env.now, next, 1, 1) {
                    Read::Ready(entries) => entries.first().and_then(EntrySummary::of),
                    Read::Pending(read) => return self.pending.or_default().waiting.push((read, request)), // I2
                    Read::AtTail => None,
                    Read::Busy => break,
                },
            };
            request.record(summary);
        }
        self.respond(request, log, env);
    }

    fn respond(&mut self, request: AgeRequest, log: &TopicLog, env: &mut TopicEnv<'_>) {
        let AgeRequest { id, dated, mut stats, oldest, backlogs, unread, read, .. } = request;
        if let Some((first, summary)) = oldest.and_then(|first| Some((first, *read.get(&first)?))) {
            self.pending.or_default().cached = Some((first, summary));
            let age_s = env.now.wall_ms.saturating_sub(summary.broker_ms) / 1000;
            stats.storage.oldest_backlog_message_age_seconds = i64::try_from(age_s).unwrap_or(i64::MAX);
            if dated == BacklogAgeScope::Each {
                stats.storage.earliest_msg_publish_time_in_backlogs = summary.published_ms;
            }
        }
        if dated == BacklogAgeScope::Each && !unread.is_empty() {
            let name = log.name();
            let reason =
                format!("the backlog of {name} cannot be read now: try again, or without getEarliestTimeInBacklog");
            return fail(env.out, id, FailureKind::Unavailable, reason);
        }
        for backlog in backlogs {
            let Some(sub) = stats.subscriptions.get_mut(backlog.name.as_str()) else { continue };
            let first = read.get(&backlog.first());
            sub.backlog.earliest_msg_publish_time_in_backlog = first.map_or(0, |first| first.published_ms);
            sub.lag = sub.lag.map(|_| backlog.lag(&sub.backlog, &read, env.now.wall_ms));
        }
        if dated == BacklogAgeScope::Lag && !(read.is_empty() && self.pending.cached_for_lag.is_empty()) {
            self.pending.or_default().cached_for_lag = read;
        }
        reply(env.out, id, AdminReply::Stats(stats));
    }
}

impl AgeRequest {
    fn next_unread(&mut self) -> Option<Position> {
        if self.unread.is_empty() && self.needs_more {
            self.needs_more = false;
            let wanted = self.backlogs.iter().flat_map(|backlog| backlog.wanted(&self.read));
            self.unread.extend(wanted.filter(|position| !self.read.contains_key(position)));
        }
        self.unread.first().copied()
    }

    /// Records the next unread entry; `None`: it was trimmed meanwhile.
    fn record(&mut self, summary: Option<EntrySummary>) {
        self.read.extend(self.unread.pop_first().zip(summary));
    }
}
