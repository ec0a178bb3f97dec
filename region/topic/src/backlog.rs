//! Enforcement of backlog quotas and message TTL.
//!
//! The backlog is everything that the slowest durable subscription has not acknowledged. Its size is always known. Its age is the
//! broker timestamp of its oldest entry, which is read when that position changes. Producer clocks are not used.
//!
//! **Invariants**
//! - I1  while the log grows and a quota or TTL is set, the backlog is checked every [`CHECK_INTERVAL`], so it exceeds its
//!   quota by at most that interval's ingress.
//! - I2  an unchanged backlog is next checked when its oldest entry becomes too old, or after [`IDLE_CHECK_INTERVAL`]; and within
//!   [`CHECK_INTERVAL`] when its slowest subscription moves.

use crate::admin::respond_move;
use crate::time_search::{SearchPurpose, broker_ms};
use crate::{Topic, TopicEnv};
use api::client::Durability;
use base::{Mono, Position, earliest};
use context::work::SUBSCRIPTION_UNITS;
use managed::{Entry, Read};
use std::collections::VecDeque;
use std::time::Duration;
use subscription::env::SubId;
use subscription::{MoveReply, Subscription};
use tenancy::BacklogAction;

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Subscriptions that one check advances, slowest first; later checks handle the rest.
pub const EXPIRED_AT_ONCE_MAX: usize = 2_000;
/// Bounds how late a jump of the wall clock is noticed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(300);

/// The oldest unacknowledged entry and the time of the next check.
#[derive(Debug, Default)]
pub(crate) struct BacklogGuard {
    due: Option<Mono>,
    /// The oldest unacknowledged entry and its broker timestamp.
    oldest: Option<(Position, u64)>,
    /// A search for expired entries is running.
    expiring: bool,
    /// The slowest mark-delete position, while `due` assumes that it does not move (I2).
    idle_at: Option<Position>,
    expiries: VecDeque<ExpireAll>,
}

/// An operator's request to expire the messages of all subscriptions, which may take several steps.
#[derive(Debug)]
struct ExpireAll {
    up_to: Position,
    remaining: std::vec::IntoIter<SubId>,
    due: Mono,
    reply: MoveReply,
}

/// The subscriptions to expire once a search by time has found the position.
#[derive(Debug)]
pub struct ExpiryTarget {
    /// `None`: all durable subscriptions.
    pub sub: Option<SubId>,
    pub reply: MoveReply,
}

impl BacklogGuard {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        earliest(self.due, self.expiries.front().map(|expiry| expiry.due))
    }

    /// Age of the oldest unacknowledged message in seconds; 0 when there is none.
    pub(crate) fn oldest_age_s(&self, wall_ms: u64) -> u64 {
        self.oldest.map_or(0, |(_, broker_ms)| wall_ms.saturating_sub(broker_ms) / 1000)
    }
}

impl Topic {
    /// The mark-delete of the slowest durable subscription; `None` without any.
    fn slowest(&self) -> Option<(Position, SubId)> {
        self.subs.slowest(&self.ledger).next()
    }

    /// Bytes after the slowest durable subscription's mark-delete.
    pub(crate) fn backlog_bytes(&self) -> u64 {
        self.slowest().map_or(0, |(position, _)| self.ledger.bytes_after(position))
    }

    fn has_backlog_limit(&self) -> bool {
        let policies = &self.settings.policies;
        policies.backlog_by_bytes.limit_bytes.is_some()
            || policies.backlog_by_age.limit_s.is_some()
            || policies.storage.message_ttl_s.is_some()
    }

    /// Schedules a check because the log grew or the policies changed.
    pub(crate) fn arm_backlog(&mut self, env: &TopicEnv<'_>) {
        if self.backlog.if_used().and_then(|backlog| backlog.idle_at.take()).is_some() {
            self.backlog.due = self.backlog.due.filter(|due| *due < env.now.mono + CHECK_INTERVAL);
        }
        if self.backlog.due.is_none() && self.has_backlog_limit() && !self.subs.by_id.is_empty() {
            self.backlog.due = Some(env.now.mono + CHECK_INTERVAL); // I1
        }
    }

    /// Runs the check immediately, for an admin request.
    pub fn check_backlog_now(&mut self, env: &mut TopicEnv<'_>) {
        if self.is_ready() && self.has_backlog_limit() {
            self.backlog.due = Some(env.now.mono);
            self.on_backlog_deadline(env);
        }
    }

    pub(crate) fn on_backlog_deadline(&mut self, env: &mut TopicEnv<'_>) {
        if self.backlog.due.is_none_or(|due| due > env.now.mono) {
            return;
        }
        (self.backlog.due, self.backlog.idle_at) = (None, None);
        self.refresh_oldest(env);
        match self.check_backlog_quota(env) {
            BacklogAction::Within => (),
            BacklogAction::HoldProducers(_) | BacklogAction::RejectProducers(_) => self.close_producers_over_quota(env),
            BacklogAction::Evict { down_to_bytes, down_to_age_s } => {
                if let Some(bytes) = down_to_bytes {
                    self.evict_to_bytes(bytes, env);
                }
                if let Some(age_s) = down_to_age_s {
                    self.expire_older_than(age_s, env);
                }
            }
        }
        if let Some(ttl) = self.settings.policies.storage.message_ttl_s
            && self.backlog.oldest_age_s(env.now.wall_ms) > u64::from(ttl)
        {
            self.expire_older_than(u64::from(ttl), env);
        }
        let Some((mark_delete, _)) = self.slowest().filter(|(position, _)| self.ledger.entries_after(*position) > 0)
        else {
            return;
        };
        match self.time_within_limits(mark_delete, env) {
            Some(time) => (self.backlog.due, self.backlog.idle_at) = (Some(env.now.mono + time), Some(mark_delete)),
            None => self.arm_backlog(env),
        }
    }

    /// How long an unchanged backlog after `mark_delete` stays within all limits; `None` if unknown or short (I2).
    fn time_within_limits(&self, mark_delete: Position, env: &TopicEnv<'_>) -> Option<Duration> {
        let (_, broker_ms) =
            self.backlog.oldest.filter(|(known, _)| *known == self.ledger.next_position(mark_delete))?;
        if !self.has_backlog_limit() || self.check_backlog_quota(env) != BacklogAction::Within {
            return None;
        }
        let policies = &self.settings.policies;
        let limits_s = policies.backlog_by_age.limit_s.into_iter().chain(policies.storage.message_ttl_s.map(u64::from));
        let age = Duration::from_millis(env.now.wall_ms.saturating_sub(broker_ms));
        // Ages count in whole seconds, and one that equals a limit is within it.
        let left = limits_s.map(|limit_s| Duration::from_secs(limit_s.saturating_add(1)).saturating_sub(age));
        Some(left.fold(IDLE_CHECK_INTERVAL, Duration::min)).filter(|left| *left > CHECK_INTERVAL)
    }

    /// Runs after every input. Schedules a check if an idle backlog moved (I2), or if a backlog appeared without a publish: by
    /// loading, a new subscription or a seek.
    pub fn track_backlog(&mut self, env: &TopicEnv<'_>) {
        if self.backlog.due.is_none()
            && self.has_backlog_limit()
            && self.is_ready()
            && self.slowest().is_some_and(|(position, _)| self.ledger.entries_after(position) > 0)
        {
            self.arm_backlog(env);
        }
        if self.backlog.idle_at.is_some_and(|still| self.slowest().is_none_or(|(position, _)| position != still)) {
            (self.backlog.due, self.backlog.idle_at) = (Some(env.now.mono + CHECK_INTERVAL), None);
        }
    }

    /// Reads the timestamp of the oldest unacknowledged entry if that entry changed.
    fn refresh_oldest(&mut self, env: &mut TopicEnv<'_>) {
        let Some((mark_delete, _)) = self.slowest() else {
            self.backlog.oldest = None;
            return;
        };
        let next = self.ledger.next_position(mark_delete);
        if self.ledger.entries_after(mark_delete) == 0 {
            self.backlog.oldest = None;
        } else if self.backlog.oldest.is_none_or(|(known, _)| known != next) {
            match self.ledger.read(env.now, next, 1, 1, &mut self.ledger_fx) {
                Read::Ready(entries) => self.record_oldest(&entries),
                Read::Pending(read) => self.admin.expect_oldest(read),
                Read::AtTail | Read::Busy => (),
            }
        }
    }

    pub(crate) fn record_oldest(&mut self, entries: &[Entry]) {
        if let Some(entry) = entries.first()
            && let Some(taken_ms) = broker_ms(entry)
        {
            self.backlog.oldest = Some((entry.position, taken_ms));
        }
    }

    /// Closes all producers. They get the reason when they reconnect (`check_producer`).
    fn close_producers_over_quota(&mut self, env: &mut TopicEnv<'_>) {
        self.takeovers.record_departure();
        for key in self.producers.take_all() {
            self.send_close_producer(key, env);
        }
    }

    /// Advances lagging durable subscriptions until at most `bytes` of backlog remain.
    fn evict_to_bytes(&mut self, bytes: u64, env: &mut TopicEnv<'_>) {
        let first = self.ledger.first_position();
        let (mut low, mut high) = (0, self.ledger.total_entries());
        while low < high {
            let middle = low + (high - low) / 2;
            let fits = self.ledger.position_at(first, middle).is_none_or(|p| self.ledger.bytes_after(p) <= bytes);
            if fits { high = middle } else { low = middle + 1 }
        }
        if let Some(position) = self.ledger.position_at(first, low) {
            self.meters.evicted_by_quota += 1;
            self.expire_slowest_up_to(position, env);
        }
    }

    fn expire_slowest_up_to(&mut self, position: Position, env: &mut TopicEnv<'_>) {
        let behind = self.subs.slowest(&self.ledger).take_while(|(mark_delete, _)| *mark_delete < position);
        let ids: Vec<SubId> = behind.take(EXPIRED_AT_ONCE_MAX).map(|(_, id)| id).collect();
        for id in ids {
            self.with_sub(id, env, |sub, sub_env| sub.expire_up_to(position, MoveReply::Ignore, sub_env));
        }
    }

    fn expire_older_than(&mut self, age_s: u64, env: &mut TopicEnv<'_>) {
        if self.backlog.expiring {
            return;
        }
        self.backlog.expiring = true;
        let target = env.now.wall_ms.saturating_sub(age_s * 1000);
        let purpose = SearchPurpose::Expire(ExpiryTarget { sub: None, reply: MoveReply::Ignore });
        self.search_time(target, purpose, env);
    }

    /// Expires everything before the found position; `None` means all entries.
    pub(crate) fn handle_expire_found(
        &mut self,
        outcome: Result<Option<Position>, String>,
        expire: ExpiryTarget,
        env: &mut TopicEnv<'_>,
    ) {
        if expire.reply == MoveReply::Ignore {
            self.backlog.expiring = false;
        }
        let up_to = match outcome {
            Ok(Some(position)) => self.ledger.previous_position(position),
            Ok(None) => self.ledger.last_confirmed(),
            Err(text) => return respond_move(expire.reply, Err(text), env.out),
        };
        match expire.sub {
            Some(id) => {
                let begun = self.with_sub(id, env, |sub, sub_env| sub.expire_up_to(up_to, expire.reply, sub_env));
                self.fail_if_deleted(begun, expire.reply, env);
            }
            None if expire.reply == MoveReply::Ignore => self.expire_slowest_up_to(up_to, env),
            None => {
                let remaining = self.subs.by_id.keys().copied().collect::<Vec<_>>().into_iter();
                self.backlog.expiries.push_back(ExpireAll { up_to, remaining, due: env.now.mono, reply: expire.reply });
                self.continue_expiry(env);
            }
        }
    }

    /// Advances the oldest request by at least one subscription, and by more while the step's budget lasts.
    pub(super) fn continue_expiry(&mut self, env: &mut TopicEnv<'_>) {
        let Some(mut expiry) = self.backlog.if_used().and_then(|backlog| backlog.expiries.pop_front()) else { return };
        let up_to = expiry.up_to;
        for id in expiry.remaining.by_ref() {
            let is_behind = |sub: &Subscription| {
                sub.durability() == Durability::Durable
                    && self.ledger.cursor(sub.cursor()).is_some_and(|cursor| cursor.mark_delete() < up_to)
            };
            if self.subs.by_id.get(&id).is_some_and(is_behind) {
                self.with_sub(id, env, |sub, sub_env| sub.expire_up_to(up_to, MoveReply::Ignore, sub_env));
            }
            env.out.work.add(SUBSCRIPTION_UNITS);
            if env.out.work.is_spent() {
                break;
            }
        }
        if expiry.remaining.as_slice().is_empty() {
            respond_move(expiry.reply, Ok(()), env.out);
        } else {
            self.backlog.expiries.push_front(ExpireAll { due: env.now.mono, ..expiry });
        }
    }

    /// Fails unfinished expiry requests because the topic has ended.
    pub(super) fn fail_expiries(&mut self, reason: &str, env: &mut TopicEnv<'_>) {
        for expiry in self.backlog.if_used().into_iter().flat_map(|backlog| backlog.expiries.drain(..)) {
            respond_move(expiry.reply, Err(reason.to_owned()), env.out);
        }
    }
}
