//! Enforcement of backlog quotas and message TTL.
//!
//! The backlog is everything that the slowest durable subscription has not acknowledged, or the slowest Kafka group that keeps its
//! records has not read (`log::group_hold`). Its size is always known. Its age is the
//! broker timestamp of its oldest entry, which is read when that position changes. Producer clocks are not used, and an entry
//! that was restored or migrated is no older than its topic. A topic with delayed messages is measured differently: `delayed`.
//!
//! **Invariants**
//! - I1  while the log grows and a quota or TTL is set, the backlog is checked every [`CHECK_INTERVAL`], so it exceeds its
//!   quota by at most that interval's ingress. Only the scan of an earlier owner's entries (`inherited`) delays that.
//! - I2  an unchanged backlog is next checked when its oldest entry becomes too old, or after [`IDLE_CHECK_INTERVAL`]; and within
//!   [`CHECK_INTERVAL`] when its slowest subscription moves.

mod delayed;
mod inherited;

use crate::TopicEnv;
use crate::backlog::delayed::DelayedBacklog;
use crate::backlog::inherited::{InheritedScan, is_delayed};
use crate::call::reply::respond_move;
use crate::call::takeover::PendingTakeovers;
use crate::data_path::DataPath;
use crate::log::requests::{ReadResult, Requester};
use crate::log::{TopicLog, group_hold};
use crate::publishing::Publishing;
use crate::subscriptions::time_search::{ExpiryTarget, SearchOutcome, SearchPurpose, broker_ms};
use crate::subscriptions::{Subscriptions, fail_if_deleted};
use crate::summary::Idle;
use api::client::Durability;
use base::lazy_box::LazyBox;
use base::{LedgerId, Mono, Position, earliest, untouched};
use context::work::SUBSCRIPTION_UNITS;
use managed::{Entry, Read, ReadId};
use std::collections::VecDeque;
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};
use tenancy::{Backlog, BacklogAction, BacklogPolicy};

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Subscriptions that one check advances, slowest first; later checks handle the rest.
pub const EXPIRED_AT_ONCE_MAX: usize = 2_000;
/// Bounds how late a jump of the wall clock is noticed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(300);

/// Enforces the backlog quota and message TTL of a topic.
#[derive(Debug, Default)]
pub struct BacklogGuard {
    state: LazyBox<BacklogState>,
}

/// The oldest unacknowledged entry and the time of the next check.
#[derive(Debug, Default)]
struct BacklogState {
    due: Option<Mono>,
    /// The oldest unacknowledged entry and its broker timestamp.
    oldest: Option<(Position, u64)>,
    /// The read of that entry.
    reading: Option<ReadId>,
    /// A search for expired entries is running.
    expiring: bool,
    /// The slowest mark-delete position, while `due` assumes that it does not move (I2).
    idle_at: Option<Position>,
    expiries: VecDeque<ExpireAll>,
    /// Replaces `oldest` once the topic has had a delayed message.
    delayed: Option<Box<DelayedBacklog>>,
    /// The last ledger of earlier owners.
    inherited: LedgerId,
    scan: Option<Box<InheritedScan>>,
}

untouched!(BacklogState);

/// An operator's request to expire the messages of all subscriptions, which may take several steps.
#[derive(Debug)]
struct ExpireAll {
    up_to: Position,
    remaining: std::vec::IntoIter<SubId>,
    due: Mono,
    reply: MoveReply,
}

impl BacklogGuard {
    /// Called when the topic has become ready, before anything is published.
    pub(crate) fn open(&mut self, log: &TopicLog) {
        if log.chain().entries() > 0 {
            self.state.or_default().inherited = log.chain().last_confirmed().ledger;
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.state.due, self.state.expiries.front().map(|expiry| expiry.due))
    }

    /// Until a message of an unchanged backlog expires. A quota that only stops producers needs no check without them.
    pub(crate) fn idle(&self, log: &TopicLog, subs: &Subscriptions, env: &TopicEnv<'_>) -> Idle {
        if self.state.expiring || !self.state.expiries.is_empty() {
            return Idle::No;
        }
        let start = backlog_start(log, subs).filter(|position| log.chain().entries_after(*position) > 0);
        let Some(start) = start.filter(|_| has_backlog_limit(log)) else { return Idle::Forever };
        let oldest = self.state.oldest.filter(|(known, _)| *known == log.chain().next(start));
        let is_evicting = matches!(self.check_backlog_quota(log, subs, env), BacklogAction::Evict { .. });
        let Some((_, arrival_ms)) = oldest.filter(|_| !is_evicting && self.state.delayed.is_none()) else {
            return Idle::No;
        };
        let policies = &log.settings().policies;
        let quota = policies.backlog_by_age;
        let quota_s = quota.limit_s.filter(|_| quota.policy == BacklogPolicy::ConsumerBacklogEviction);
        let limit_s = quota_s.into_iter().chain(policies.storage.message_ttl_s.map(u64::from)).min();
        // Ages count in whole seconds, and one that equals a limit is within it.
        let expiry_ms = |limit_s: u64| arrival_ms.saturating_add(limit_s.saturating_add(1).saturating_mul(1000));
        limit_s.map_or(Idle::Forever, |limit_s| Idle::Until(expiry_ms(limit_s)))
    }

    /// Age of the oldest unacknowledged message in seconds; 0 when there is none.
    pub(crate) fn oldest_age_s(&self, wall_ms: u64) -> u64 {
        if let Some(delayed) = &self.state.delayed {
            return delayed.age_s;
        }
        self.state.oldest.map_or(0, |(_, broker_ms)| wall_ms.saturating_sub(broker_ms) / 1000)
    }

    /// Schedules a check because the log grew or the policies changed.
    pub(crate) fn arm_backlog(&mut self, log: &TopicLog, subs: &Subscriptions, env: &TopicEnv<'_>) {
        if self.state.if_used().and_then(|backlog| backlog.idle_at.take()).is_some() {
            self.state.or_default().due = self.state.due.filter(|due| *due < env.now.mono + CHECK_INTERVAL);
        }
        if self.state.due.is_none()
            && has_backlog_limit(log)
            && (!subs.by_id.is_empty() || group_hold::mark(log).is_some())
        {
            self.state.or_default().due = Some(env.now.mono + CHECK_INTERVAL); // I1
        }
    }

    /// Runs the check immediately, for an admin request.
    pub(crate) fn check_backlog_now(
        &mut self,
        path: &mut DataPath,
        takeovers: &mut PendingTakeovers,
        env: &mut TopicEnv<'_>,
    ) {
        if path.log.is_ready() && has_backlog_limit(&path.log) {
            self.state.or_default().due = Some(env.now.mono);
            self.on_backlog_deadline(path, takeovers, env);
        }
    }

    pub(crate) fn on_backlog_deadline(
        &mut self,
        path: &mut DataPath,
        takeovers: &mut PendingTakeovers,
        env: &mut TopicEnv<'_>,
    ) {
        let DataPath { log, subs, publishing, .. } = path;
        if self.state.due.is_none_or(|due| due > env.now.mono) {
            return;
        }
        self.schedule(None, None);
        if !self.has_delayed(log) {
            self.refresh_oldest(log, subs, env);
            if let Some(target) = self.state.scan.as_ref().map(|scan| scan.target) {
                self.scan_inherited(target, log, subs, env);
            }
        }
        if self.has_delayed(log) {
            return self.check_delayed(path, takeovers, env);
        }
        match self.check_backlog_quota(log, subs, env) {
            BacklogAction::Within => (),
            BacklogAction::HoldProducers(_) | BacklogAction::RejectProducers(_) => {
                close_producers_over_quota(publishing, takeovers, env)
            }
            BacklogAction::Evict { down_to_bytes, down_to_age_s } => {
                if let Some(last) = down_to_bytes.and_then(|bytes| last_to_evict(bytes, log)) {
                    self.expire_checked(last, log, subs, env);
                }
                if let Some(age_s) = down_to_age_s {
                    self.expire_older_than(age_s, log, subs, env);
                }
            }
        }
        if let Some(ttl) = log.settings().policies.storage.message_ttl_s
            && self.oldest_age_s(env.now.wall_ms) > u64::from(ttl)
        {
            self.expire_older_than(u64::from(ttl), log, subs, env);
        }
        let Some(mark_delete) = backlog_start(log, subs).filter(|position| log.chain().entries_after(*position) > 0)
        else {
            return;
        };
        match self.time_within_limits(mark_delete, log, subs, env) {
            Some(time) => self.schedule(Some(env.now.mono + time), Some(mark_delete)),
            None => self.arm_backlog(log, subs, env),
        }
    }

    fn has_delayed(&self, log: &TopicLog) -> bool {
        self.state.delayed.is_some()
            || log.delays().as_used().is_some()
            || self.state.scan.as_ref().is_some_and(|scan| scan.has_found)
    }

    /// Expires the entries up to `last` that are known not to be delayed. Later checks expire the rest.
    fn expire_checked(&mut self, last: Position, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        let checked = self.scan_inherited(last, log, subs, env).unwrap_or(last);
        expire_slowest_up_to(checked, log, subs, env);
    }

    /// Advances the scan towards `target`. Until that is reached, returns the position after which entries may be delayed.
    fn scan_inherited(
        &mut self,
        target: Position,
        log: &mut TopicLog,
        subs: &Subscriptions,
        env: &TopicEnv<'_>,
    ) -> Option<Position> {
        let (mark, _) = subs.slowest_mark(log).filter(|(mark, _)| mark.ledger <= self.state.inherited)?;
        let state = self.state.or_default();
        let scan = state.scan.get_or_insert_with(|| Box::new(InheritedScan::new(mark)));
        scan.target = target.min(Position::new(state.inherited, i64::MAX));
        if scan.advance(mark, env.now, log) {
            state.due = Some(env.now.mono);
            state.idle_at = None;
        }
        scan.unchecked_after(log)
    }

    /// The check of a topic with delayed messages.
    fn check_delayed(&mut self, path: &mut DataPath, takeovers: &mut PendingTakeovers, env: &mut TopicEnv<'_>) {
        let DataPath { log, subs, publishing, .. } = path;
        log.ensure_delay_index();
        let action = self.check_backlog_quota(log, subs, env);
        let mut excess = None;
        match action {
            BacklogAction::Within => (),
            BacklogAction::HoldProducers(_) | BacklogAction::RejectProducers(_) => {
                close_producers_over_quota(publishing, takeovers, env)
            }
            BacklogAction::Evict { down_to_bytes, .. } => excess = down_to_bytes,
        }
        if let Some(last) = excess.and_then(|bytes| last_to_evict(bytes, log)) {
            group_hold::expire_up_to(last, log);
        }
        let wait = self.state.or_default().delayed.get_or_insert_default().advance(excess, log, subs, env);
        let slowest = backlog_start(log, subs);
        if has_backlog_limit(log) && slowest.is_some_and(|position| log.chain().entries_after(position) > 0) {
            self.state.or_default().due = Some(env.now.mono + wait.min(IDLE_CHECK_INTERVAL));
            self.state.or_default().idle_at = slowest.filter(|_| wait > CHECK_INTERVAL);
        } else {
            self.state.or_default().delayed = None;
        }
    }

    /// How long an unchanged backlog after `mark_delete` stays within all limits; `None` if unknown or short (I2).
    fn time_within_limits(
        &self,
        mark_delete: Position,
        log: &TopicLog,
        subs: &Subscriptions,
        env: &TopicEnv<'_>,
    ) -> Option<Duration> {
        let (_, broker_ms) = self.state.oldest.filter(|(known, _)| *known == log.chain().next(mark_delete))?;
        if !has_backlog_limit(log) || self.check_backlog_quota(log, subs, env) != BacklogAction::Within {
            return None;
        }
        let policies = &log.settings().policies;
        let limits_s = policies.backlog_by_age.limit_s.into_iter().chain(policies.storage.message_ttl_s.map(u64::from));
        let age = Duration::from_millis(env.now.wall_ms.saturating_sub(broker_ms));
        // Ages count in whole seconds, and one that equals a limit is within it.
        let left = limits_s.map(|limit_s| Duration::from_secs(limit_s.saturating_add(1)).saturating_sub(age));
        Some(left.fold(IDLE_CHECK_INTERVAL, Duration::min)).filter(|left| *left > CHECK_INTERVAL)
    }

    /// Runs after every input. Schedules a check if an idle backlog moved (I2), or if a backlog appeared without a publish: by
    /// loading, a new subscription or a seek.
    pub fn track_backlog(&mut self, log: &TopicLog, subs: &Subscriptions, env: &TopicEnv<'_>) {
        if self.state.due.is_none()
            && has_backlog_limit(log)
            && log.is_ready()
            && backlog_start(log, subs).is_some_and(|position| log.chain().entries_after(position) > 0)
        {
            self.arm_backlog(log, subs, env);
        }
        if self.state.idle_at.is_some() && self.state.delayed.as_ref().is_some_and(|delayed| delayed.is_outdated(log)) {
            self.arm_backlog(log, subs, env);
        }
        if self.state.idle_at.is_some_and(|still| backlog_start(log, subs).is_none_or(|position| position != still)) {
            self.schedule(Some(env.now.mono + CHECK_INTERVAL), None);
        }
    }

    /// Reads the timestamp of the oldest unacknowledged entry if that entry changed.
    fn refresh_oldest(&mut self, log: &mut TopicLog, subs: &Subscriptions, env: &mut TopicEnv<'_>) {
        let Some(mark_delete) = backlog_start(log, subs) else {
            self.state.or_default().oldest = None;
            return;
        };
        let next = log.chain().next(mark_delete);
        if log.chain().entries_after(mark_delete) == 0 {
            self.state.or_default().oldest = None;
        } else if self.state.oldest.is_none_or(|(known, _)| known != next) {
            match log.read(Requester::Backlog, env.now, next, 1, 1) {
                Read::Ready(entries) => self.record_oldest(&entries, log),
                Read::Pending(read) => self.state.or_default().reading = Some(read),
                Read::AtTail | Read::Busy => (),
            }
        }
    }

    /// Handles a read of the oldest entry, the sweep or the scan. A failed one is repeated at the next check.
    pub(crate) fn handle_read(&mut self, read: ReadId, result: ReadResult, log: &TopicLog) {
        let state = self.state.or_default();
        let entries = result.unwrap_or_default();
        if state.reading.take_if(|own| *own == read).is_some() {
            return self.record_oldest(&entries, log);
        }
        let can_continue = state.scan.as_mut().is_some_and(|scan| scan.handle_read(read, &entries, log))
            || state.delayed.as_mut().is_some_and(|delayed| delayed.handle_read(read, entries));
        if can_continue {
            self.schedule(Some(Mono(0)), None);
        }
    }

    fn schedule(&mut self, due: Option<Mono>, idle_at: Option<Position>) {
        let state = self.state.or_default();
        state.due = due;
        state.idle_at = idle_at;
    }

    fn record_oldest(&mut self, entries: &[Entry], log: &TopicLog) {
        if let Some(entry) = entries.first()
            && let Some(taken_ms) = arrival_ms(entry, log)
        {
            self.state.or_default().oldest = Some((entry.position, taken_ms));
            if is_delayed(entry, log) {
                self.state.or_default().delayed.get_or_insert_default();
            }
        }
    }

    fn expire_older_than(&mut self, age_s: u64, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        if self.state.expiring {
            return;
        }
        self.state.or_default().expiring = true;
        let target = env.now.wall_ms.saturating_sub(age_s * 1000);
        self.expire_stored_before(target, ExpiryTarget { sub: None, reply: MoveReply::Ignore }, log, subs, env);
    }

    /// Expires the entries that were stored before `time_ms`.
    pub(crate) fn expire_stored_before(
        &mut self,
        time_ms: u64,
        expire: ExpiryTarget,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if let Some((outcome, SearchPurpose::Expire(expire))) =
            subs.search_time(time_ms, SearchPurpose::Expire(expire), log, env)
        {
            self.handle_expire_found(outcome, expire, log, subs, env);
        }
    }

    /// Expires everything before the found position; `None` means all entries.
    pub(crate) fn handle_expire_found(
        &mut self,
        outcome: SearchOutcome,
        expire: ExpiryTarget,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) {
        if expire.reply == MoveReply::Ignore {
            self.state.or_default().expiring = false;
        }
        if expire.reply == MoveReply::Ignore && expire.sub.is_none() && self.has_delayed(log) {
            return; // The first delayed message arrived during the search.
        }
        let up_to = match outcome {
            Ok(Some(position)) => log.chain().previous(position),
            Ok(None) => log.chain().last_confirmed(),
            Err(text) => return respond_move(expire.reply, Err(text), env.out),
        };
        match expire.sub {
            Some(id) => {
                let begun =
                    subs.with_sub(id, log, env, |sub, sub_env| sub.acks.expire_up_to(up_to, expire.reply, sub_env));
                fail_if_deleted(begun, expire.reply, log, env);
            }
            None if expire.reply == MoveReply::Ignore => self.expire_checked(up_to, log, subs, env),
            None => {
                let remaining = subs.by_id.keys().copied().collect::<Vec<_>>().into_iter();
                self.state.or_default().expiries.push_back(ExpireAll {
                    up_to,
                    remaining,
                    due: env.now.mono,
                    reply: expire.reply,
                });
                self.continue_expiry(log, subs, env);
            }
        }
    }

    /// Advances the oldest request by at least one subscription, and by more while the step's budget lasts.
    pub(crate) fn continue_expiry(&mut self, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
        let Some(mut expiry) = self.state.if_used().and_then(|backlog| backlog.expiries.pop_front()) else { return };
        let up_to = expiry.up_to;
        for id in expiry.remaining.by_ref() {
            let is_behind = |sub: &Subscription| {
                sub.durability() == Durability::Durable
                    && !log.settings().is_table(sub)
                    && log.ledger().cursor(sub.cursor()).is_some_and(|cursor| cursor.mark_delete() < up_to)
            };
            if subs.by_id.get(&id).is_some_and(is_behind) {
                subs.with_sub(id, log, env, |sub, sub_env| sub.acks.expire_up_to(up_to, MoveReply::Ignore, sub_env));
            }
            env.out.work.add(SUBSCRIPTION_UNITS);
            if env.out.work.is_spent() {
                break;
            }
        }
        if expiry.remaining.as_slice().is_empty() {
            respond_move(expiry.reply, Ok(()), env.out);
        } else {
            self.state.or_default().expiries.push_front(ExpireAll { due: env.now.mono, ..expiry });
        }
    }

    /// Fails unfinished expiry requests because the topic has ended.
    pub(crate) fn fail_expiries(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for expiry in self.state.if_used().into_iter().flat_map(|backlog| backlog.expiries.drain(..)) {
            respond_move(expiry.reply, Err(reason.to_owned()), env.out);
        }
    }

    pub(crate) fn check_backlog_quota(
        &self,
        log: &TopicLog,
        subs: &Subscriptions,
        env: &TopicEnv<'_>,
    ) -> BacklogAction {
        let policies = &log.settings().policies;
        let bytes = if self.has_delayed(log) { delayed::backlog_bytes(log, subs) } else { subs.backlog_bytes(log) };
        let bytes = bytes.max(group_hold::mark(log).map_or(0, |mark| log.chain().bytes_after(mark)));
        let is_unread =
            policies.backlog_by_age.limit_s.is_some() && self.state.oldest.is_none() && !self.has_delayed(log);
        let oldest_age_s =
            if is_unread { least_age_s(log, subs, env.now.wall_ms) } else { self.oldest_age_s(env.now.wall_ms) };
        tenancy::check_backlog(&policies.backlog_by_bytes, &policies.backlog_by_age, Backlog { bytes, oldest_age_s })
    }
}

/// The time since the ledger with the oldest unacknowledged entry was closed. A topic that was loaded for a producer has not read that
/// entry yet.
fn least_age_s(log: &TopicLog, subs: &Subscriptions, wall_ms: u64) -> u64 {
    let chain = log.chain();
    let oldest = backlog_start(log, subs).map(|start| chain.next(start)).filter(|oldest| chain.contains(*oldest));
    let closed_ms = oldest.and_then(|oldest| chain.ledgers_from(oldest.ledger).next()?.closed_ms);
    closed_ms.map_or(0, |closed_ms| wall_ms.saturating_sub(closed_ms) / 1000)
}

/// The position after which the backlog begins; `None` without a subscription or group.
fn backlog_start(log: &TopicLog, subs: &Subscriptions) -> Option<Position> {
    subs.slowest_mark(log).map(|(position, _)| position).into_iter().chain(group_hold::mark(log)).min()
}

pub(crate) fn has_backlog_limit(log: &TopicLog) -> bool {
    let policies = &log.settings().policies;
    policies.backlog_by_bytes.limit_bytes.is_some()
        || policies.backlog_by_age.limit_s.is_some()
        || policies.storage.message_ttl_s.is_some()
}

/// Closes all producers. They get the reason when they reconnect (`check_producer`).
fn close_producers_over_quota(publishing: &mut Publishing, takeovers: &mut PendingTakeovers, env: &mut TopicEnv<'_>) {
    takeovers.record_departure();
    publishing.close_producers_after_receipts(env);
}

/// The first entry after which at most `bytes` remain.
fn last_to_evict(bytes: u64, log: &TopicLog) -> Option<Position> {
    let first = log.chain().first();
    let mut low = 0;
    let mut high = log.chain().entries();
    while low < high {
        let middle = low + (high - low) / 2;
        let fits = log.chain().position_at(first, middle).is_none_or(|p| log.chain().bytes_after(p) <= bytes);
        if fits { high = middle } else { low = middle + 1 }
    }
    log.chain().position_at(first, low)
}

fn expire_slowest_up_to(position: Position, log: &mut TopicLog, subs: &mut Subscriptions, env: &mut TopicEnv<'_>) {
    group_hold::expire_up_to(position, log);
    let behind = subs.slowest_limited(log).take_while(|(mark_delete, _)| *mark_delete < position);
    let ids: Vec<SubId> = behind.take(EXPIRED_AT_ONCE_MAX).map(|(_, id)| id).collect();
    for id in ids {
        subs.with_sub(id, log, env, |sub, sub_env| sub.acks.expire_up_to(position, MoveReply::Ignore, sub_env));
    }
}

/// When this topic got the entry, at the earliest. So a restore does not expire the messages that it has just brought back.
fn arrival_ms(entry: &Entry, log: &TopicLog) -> Option<u64> {
    broker_ms(entry).map(|stored_ms| stored_ms.max(log.record().created_ms))
}
