//! Backlog limits of a topic with delayed messages, whose mark-delete positions say little about its backlog.
//!
//! The size counts only unacknowledged entries. The age of a delayed message starts when it is due, so ages are not in log order:
//! a sweep reads the old entries that are due and unacknowledged, finds the oldest, and expires them one by one.
//!
//! **Invariants**
//! - I1  a message is never expired or evicted before it is due.
//! - I2  a step of a sweep does bounded work, and sweeps run for at most a fifth of the time.
//!
//! **Tests**  `region/broker/src/topic_tests/delayed_backlog.rs`.

use crate::TopicEnv;
use crate::backlog::arrival_ms;
use crate::log::TopicLog;
use crate::log::requests::Requester;
use crate::subscriptions::Subscriptions;
use base::{Mono, Position};
use entry::EntryView;
use managed::{Cursor, Entry, LedgerInfo, Read, ReadId};
use std::time::Duration;
use subscription::env::SubId;
use tenancy::BacklogPolicy;

/// Checks of one entry against one cursor in one step.
const CHECKS_MAX: usize = 20_000;
const READ_ENTRIES: usize = 500;
const READ_BYTES: u64 = 1 << 20;
/// The shortest pause between sweeps, and the pause after a failure.
const PAUSE: Duration = Duration::from_millis(250);
/// The pause after a sweep, in multiples of its duration.
const PAUSE_FACTOR: u32 = 4;

/// The state of the age checks and of expiry.
#[derive(Debug, Default)]
pub(super) struct DelayedBacklog {
    sweep: Option<Sweep>,
    /// The age of the oldest entry as the last sweep found it.
    pub(super) age_s: u64,
    /// No entry is older than this, in Unix milliseconds; 0 before the first sweep.
    oldest_ms: u64,
    paused_until: Mono,
    rewinds: u32,
}

#[derive(Debug)]
struct Sweep {
    started: Mono,
    next: Position,
    reading: Option<ReadId>,
    entries: Vec<Entry>,
    /// The start of the oldest entry so far that stays, or of the sweep.
    oldest_ms: u64,
    eviction: Option<Eviction>,
}

/// Evicts the entries up to a position from the subscriptions with at least this many unacknowledged entries.
#[derive(Clone, Copy, Debug)]
struct Eviction {
    up_to: Position,
    entries_min: u64,
}

/// The result of one step of a sweep.
enum Progress {
    Continues,
    Waits,
    /// The entries from here on were stored at or after this time.
    Done(u64),
}

/// The limits on age, in seconds.
#[derive(Clone, Copy)]
struct AgeLimits {
    /// Older entries expire.
    expiry_s: Option<u64>,
    lowest_s: Option<u64>,
}

impl AgeLimits {
    fn of(log: &TopicLog) -> Self {
        let quota = &log.settings().policies.backlog_by_age;
        let ttl_s = log.settings().policies.storage.message_ttl_s;
        let evicts = quota.limit_s.filter(|_| quota.policy == BacklogPolicy::ConsumerBacklogEviction);
        let with_ttl = |limit_s: Option<u64>| limit_s.into_iter().chain(ttl_s.map(u64::from)).min();
        Self { expiry_s: with_ttl(evicts), lowest_s: with_ttl(quota.limit_s) }
    }
}

/// When an entry whose age starts at `start_ms` exceeds a limit. Ages count in whole seconds.
fn exceeds_at_ms(start_ms: u64, limit_s: Option<u64>) -> u64 {
    limit_s.map_or(u64::MAX, |limit_s| start_ms.saturating_add(limit_s.saturating_add(1).saturating_mul(1000)))
}

impl DelayedBacklog {
    /// Starts or continues a sweep if one is needed; `down_to_bytes` asks for an eviction. Returns the time until the next call.
    pub(super) fn advance(
        &mut self,
        down_to_bytes: Option<u64>,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> Duration {
        let now = env.now;
        let limits = AgeLimits::of(log);
        // An eviction would count the waiting messages that the index does not have yet.
        let awaits_index = down_to_bytes.is_some() && log.is_indexing_delays();
        if log.delays().is_loading() || awaits_index || now.mono < self.paused_until {
            return PAUSE.max(self.paused_until.since(now.mono));
        }
        if self.sweep.is_none() && self.is_outdated(log) {
            self.oldest_ms = 0;
            self.rewinds = log.ledger().cursors().rewinds();
        }
        let wait_ms = exceeds_at_ms(self.oldest_ms, limits.lowest_s).saturating_sub(now.wall_ms);
        if self.sweep.is_none() && wait_ms > 0 && down_to_bytes.is_none() {
            self.age_s = 0;
            return Duration::from_millis(wait_ms);
        }
        let sweep = self.sweep.get_or_insert_with(|| {
            let eviction = down_to_bytes.and_then(|bytes| plan_eviction(bytes, log, subs));
            let started = now.mono;
            let next = Position::EARLIEST;
            Sweep { started, next, reading: None, entries: Vec::new(), oldest_ms: now.wall_ms, eviction }
        });
        match sweep.step(limits, log, subs, env) {
            Progress::Continues => Duration::ZERO,
            Progress::Waits => PAUSE,
            Progress::Done(rest_ms) => {
                let pause = PAUSE.max(PAUSE_FACTOR * now.mono.since(sweep.started)); // I2
                self.age_s = now.wall_ms.saturating_sub(sweep.oldest_ms) / 1000;
                self.oldest_ms = sweep.oldest_ms.min(rest_ms);
                self.paused_until = now.mono + pause;
                self.sweep = None;
                PAUSE
            }
        }
    }

    /// Whether a subscription was created or moved back since the last sweep began, which can add old entries.
    pub(super) fn is_outdated(&self, log: &TopicLog) -> bool {
        self.rewinds != log.ledger().cursors().rewinds()
    }

    /// Takes the result of a read if the sweep started it. Returns whether the sweep can continue now.
    pub(super) fn handle_read(&mut self, read: ReadId, entries: Vec<Entry>) -> bool {
        let Some(sweep) = self.sweep.as_mut().filter(|sweep| sweep.reading == Some(read)) else { return false };
        sweep.reading = None;
        sweep.entries = entries;
        !sweep.entries.is_empty()
    }
}

impl Sweep {
    fn step(
        &mut self,
        limits: AgeLimits,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> Progress {
        if self.reading.is_some() {
            return Progress::Waits;
        }
        if !self.entries.is_empty() {
            return self.check_entries(limits, log, subs, env);
        }
        let cursors: Vec<&Cursor> = cursors(log, subs).map(|(_, cursor)| cursor).collect();
        let is_found;
        (self.next, is_found) = skip_settled(self.next, &cursors, log);
        if self.next > log.chain().last_confirmed() {
            return Progress::Done(u64::MAX);
        }
        let entries_max = u32::try_from((CHECKS_MAX / cursors.len().max(1)).clamp(1, READ_ENTRIES)).unwrap_or(1);
        match is_found.then(|| log.read_sparse(Requester::Backlog, env.now, self.next, entries_max, READ_BYTES)) {
            None => return Progress::Continues,
            Some(Read::Ready(entries)) => self.entries = entries,
            Some(Read::Pending(read)) => self.reading = Some(read),
            Some(Read::AtTail | Read::Busy) => (),
        }
        if self.entries.is_empty() { Progress::Waits } else { self.check_entries(limits, log, subs, env) }
    }

    /// Expires the entries that were read, or records their age.
    fn check_entries(
        &mut self,
        limits: AgeLimits,
        log: &mut TopicLog,
        subs: &mut Subscriptions,
        env: &mut TopicEnv<'_>,
    ) -> Progress {
        let now_ms = env.now.wall_ms;
        let entries = std::mem::take(&mut self.entries);
        let is_due =
            |entry: &&Entry| log.chain().contains(entry.position) && !log.delays().held().contains(entry.position);
        let starts = entries.iter().filter(is_due).map(|entry| (entry.position, start_ms(entry, log)));
        let starts: Vec<_> = starts.filter(|(_, start_ms)| *start_ms <= now_ms).collect(); // I1
        let mut expired: Vec<(SubId, Vec<Position>)> = Vec::new();
        for (id, cursor) in cursors(log, subs) {
            let eviction =
                self.eviction.filter(|eviction| cursor.backlog_entries(log.ledger()) >= eviction.entries_min);
            let mut own = Vec::new();
            for &(position, start_ms) in starts.iter().filter(|(position, _)| !cursor.is_acked(*position)) {
                let is_evicted = eviction.is_some_and(|eviction| position <= eviction.up_to);
                if is_evicted || exceeds_at_ms(start_ms, limits.expiry_s) <= now_ms {
                    own.push(position);
                } else {
                    self.oldest_ms = self.oldest_ms.min(start_ms);
                }
            }
            expired.extend((!own.is_empty()).then_some((id, own)));
        }
        let mut is_congested = false;
        for (id, own) in expired {
            is_congested |= subs.with_sub(id, log, env, |sub, sub_env| sub.expire_each(&own, sub_env)) == Some(false);
        }
        let Some(last) = entries.last().filter(|_| !is_congested) else { return Progress::Waits };
        self.next = last.position.next();
        let stored_ms = arrival_ms(last, log).unwrap_or(0);
        let is_over_quota = limits.expiry_s.is_none() && exceeds_at_ms(self.oldest_ms, limits.lowest_s) <= now_ms;
        let has_ages = is_over_quota || exceeds_at_ms(stored_ms, limits.lowest_s) > now_ms;
        let has_evicted = self.eviction.is_none_or(|eviction| self.next > eviction.up_to);
        if has_ages && has_evicted { Progress::Done(stored_ms) } else { Progress::Continues }
    }
}

/// The time from which the age of an entry counts.
fn start_ms(entry: &Entry, log: &TopicLog) -> u64 {
    let deliver_at_ms = EntryView::of(&entry.data).ok().and_then(|view| view.deliver_at_ms);
    let deliver_at_ms = deliver_at_ms.filter(|_| log.settings().policies.delayed_delivery.active);
    arrival_ms(entry, log).unwrap_or(0).max(log.delays().due_ms(entry.position, deliver_at_ms))
}

/// The durable subscriptions with their cursors.
fn cursors<'a>(log: &'a TopicLog, subs: &'a Subscriptions) -> impl Iterator<Item = (SubId, &'a Cursor)> {
    subs.slowest_limited(log).filter_map(|(_, id)| Some((id, log.ledger().cursor(subs.by_id.get(&id)?.cursor())?)))
}

/// Skips the entries that are held or acknowledged by all cursors (I2). Returns where it stopped, and whether that is an
/// entry to read.
fn skip_settled(mut at: Position, cursors: &[&Cursor], log: &TopicLog) -> (Position, bool) {
    let chain = log.chain();
    let mut checked = None;
    for _ in 0..(CHECKS_MAX / cursors.len().max(1)).max(2) {
        let Some(from) = chain.position_at(at, 0) else { return (Position::LATEST, false) };
        let info = chain.ledgers_from(from.ledger).next().filter(|_| checked.replace(from.ledger) != Some(from.ledger));
        if let Some(info) = info.filter(|info| cursors.iter().all(|cursor| unacked_in(*info, cursor, false, log) == 0))
        {
            at = Position::new(info.ledger, info.entries.cast_signed());
            continue;
        }
        let due = log.delays().held().next_absent(from);
        let first_unacked =
            |cursor: &&Cursor| cursor.acked_through(due).map_or(due, Position::next).max(cursor.mark_delete().next());
        at = cursors.iter().map(first_unacked).min().unwrap_or(Position::LATEST);
        if at == from {
            return (at, true);
        }
    }
    (at, false)
}

/// The entries of one ledger that a cursor has not acknowledged, with or without those that are held.
fn unacked_in(info: LedgerInfo, cursor: &Cursor, counts_held: bool, log: &TopicLog) -> u64 {
    let unacked = info.entries.saturating_sub(cursor.acked_in(info.ledger));
    let held = log.delays().held();
    let mark = cursor.mark_delete();
    match (counts_held, info.ledger == mark.ledger) {
        (true, _) => unacked,
        (false, false) => unacked.saturating_sub(held.count_in(info.ledger)),
        (false, true) => {
            let later = held.count_after(Position::new(info.ledger, info.entries.cast_signed()));
            unacked.saturating_sub(held.count_after(mark) - later)
        }
    }
}

/// The bytes of `entries` entries of a ledger, by its mean entry size.
fn bytes_of(entries: u64, info: LedgerInfo) -> u64 {
    u64::try_from(u128::from(info.bytes) * u128::from(entries) / u128::from(info.entries.max(1))).unwrap_or(info.bytes)
}

fn largest<'a>(log: &'a TopicLog, subs: &'a Subscriptions) -> Option<&'a Cursor> {
    cursors(log, subs).map(|(_, cursor)| cursor).max_by_key(|cursor| cursor.backlog_entries(log.ledger()))
}

/// The size of the largest backlog. Held entries count unless the quota evicts, because evicting others would not remove them.
pub(super) fn backlog_bytes(log: &TopicLog, subs: &Subscriptions) -> u64 {
    let quota = &log.settings().policies.backlog_by_bytes;
    let Some(cursor) = quota.limit_bytes.and_then(|_| largest(log, subs)) else { return 0 };
    let counts_held = quota.policy != BacklogPolicy::ConsumerBacklogEviction;
    let ledgers = log.chain().ledgers_from(cursor.mark_delete().ledger);
    ledgers.map(|info| bytes_of(unacked_in(info, cursor, counts_held, log), info)).sum()
}

/// The eviction that leaves at most `bytes` of the largest backlog.
fn plan_eviction(bytes: u64, log: &TopicLog, subs: &Subscriptions) -> Option<Eviction> {
    let cursor = largest(log, subs)?;
    let held = log.delays().held();
    let mut room = bytes;
    let mut kept = 0;
    for info in log.chain().ledgers_from(cursor.mark_delete().ledger).rev() {
        let unacked = unacked_in(info, cursor, false, log);
        if bytes_of(unacked, info) <= room {
            room -= bytes_of(unacked, info);
            kept += unacked;
            continue;
        }
        let fitting = room / info.bytes.div_ceil(info.entries.max(1)).max(1);
        let entries = (0..info.entries.cast_signed()).rev().map(|entry| Position::new(info.ledger, entry));
        let up_to =
            entries.filter(|at| !cursor.is_acked(*at) && !held.contains(*at)).nth(usize::try_from(fitting).ok()?)?;
        return Some(Eviction { up_to, entries_min: kept + fitting + held.count_after(cursor.mark_delete()) + 1 });
    }
    None
}
