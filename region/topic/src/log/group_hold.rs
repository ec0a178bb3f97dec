//! Keeps the records that Kafka's groups have not read, in a topic without retention.
//!
//! Only the namespace's coordinator stores the groups' offsets, so a commit costs nothing here. The topic asks for the lowest one when
//! it could remove a ledger, and at intervals while a backlog limit or its deletion for inactivity depends on it.
//!
//! **Invariants**
//! - I1  a ledger is removed only if no group needed it in a response to a request that was sent after nothing else kept it. So a
//!   restart, a lost message or an unavailable coordinator delays trimming, and loses nothing.
//!
//! **Tests**  `region/broker/src/topic_tests/group_hold.rs`.

use crate::TopicEnv;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::summary::Idle;
use api::group::coordinator_topic;
use api::group_admin::HoldMessage;
use base::{Mono, Now, Position, RegionId};
use context::outbox::TopicEvent;
use managed::{Entry, IndexSearch, IndexStep, Read, ReadId, TrimHolder};
use std::time::Duration;
use subscription::log_start::start_offset;

/// The time between requests doubles from the first to the second while nothing changes.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(8);
/// The same while the topic is evicted, when each request costs a load.
const EVICTED_PAUSE_MS_MIN: u64 = 600_000;
const EVICTED_PAUSE_MS_MAX: u64 = 86_400_000;
const READ_BYTES: u64 = 1 << 20;

/// What a topic knows of the groups that read it.
#[derive(Debug, Default)]
pub(crate) struct GroupHold {
    /// The slowest group; `None` before a response, and `Some(None)` if no group has an offset.
    slowest: Option<Option<Slowest>>,
    /// A message TTL or an eviction has ended the hold up to here.
    expired: Option<Position>,
    /// What the last request was about, and when it was sent.
    asked: Option<(Demand, Mono)>,
    request_id: u64,
    /// The read for the position of an offset.
    search: Option<(ReadId, IndexSearch, u64)>,
    pause: Duration,
    due: Option<Mono>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Slowest {
    offset: u64,
    /// The group has read the entries up to here.
    mark: Position,
}

/// Why the topic needs the groups' offsets. A change leads to a new request without the pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Demand {
    /// The end of the ledgers that only the groups may keep.
    removable: Option<Position>,
    /// The end of the log, if a policy depends on the groups' backlog.
    end: Option<Position>,
}

fn is_needed(log: &TopicLog, env: &TopicEnv<'_>) -> bool {
    let directory = &env.core.directory;
    log.settings.policies.storage.retention.keeps_nothing()
        && directory.uses_kafka(log.name.namespace())
        && !log.name.is_system()
        // An exact copy trims only what the primary has trimmed.
        && !log.is_copy_standby()
        && coordinator_topic(log.name.namespace()).is_some_and(|topic| directory.has_topic(&topic))
}

/// Called before a retention applies.
pub(super) fn begin_if_needed(log: &mut TopicLog, env: &TopicEnv<'_>) {
    if log.kafka.hold().is_none() && is_needed(log, env) {
        log.kafka.parts().hold = Some(GroupHold::default());
        log.hold_trim(env.now, TrimHolder::Groups, Position::EARLIEST); // I1
    }
}

/// Called after a retention applies.
pub(super) fn end_unless_needed(log: &mut TopicLog, env: &TopicEnv<'_>) {
    if log.kafka.hold().is_some() && !is_needed(log, env) {
        log.kafka.parts().hold = None;
        log.hold_trim(env.now, TrimHolder::Groups, Position::LATEST);
    }
}

/// The position after which the backlog of the slowest group begins.
pub(crate) fn mark(log: &TopicLog) -> Option<Position> {
    let hold = log.kafka.hold()?;
    Some(hold.slowest??.mark).max(hold.expired)
}

/// Whether it is known that no group has unread records.
pub(crate) fn is_caught_up(log: &TopicLog) -> bool {
    let chain = log.chain();
    log.kafka.hold().is_none_or(|hold| hold.slowest.is_some() || chain.entries() == 0)
        && mark(log).is_none_or(|mark| chain.entries_after(mark) == 0)
}

/// Ends the hold for the entries up to `last`, as expiry acknowledges them for a subscription.
pub(crate) fn expire_up_to(last: Position, log: &mut TopicLog) {
    log.kafka.hold_mut().into_iter().for_each(|hold| hold.expired = hold.expired.max(Some(last)));
}

pub(crate) fn next_deadline(log: &TopicLog) -> Option<Mono> {
    log.kafka.hold()?.due
}

/// An evicted topic asks the less often the older its last record is. A group that reads the records loads the topic anyway.
pub(crate) fn idle(log: &TopicLog, now: Now) -> Idle {
    let Some(hold) = log.kafka.hold().filter(|hold| hold.asked.is_some()) else { return Idle::Forever };
    if hold.slowest.is_none() || hold.request_id != 0 || hold.search.is_some() {
        return Idle::No;
    }
    let newest_ms = log.chain().ledgers().filter_map(|ledger| ledger.closed_ms).max().unwrap_or(now.wall_ms);
    let pause_ms = now.wall_ms.saturating_sub(newest_ms).clamp(EVICTED_PAUSE_MS_MIN, EVICTED_PAUSE_MS_MAX);
    Idle::Until(now.wall_ms + pause_ms)
}

/// Sends a request if one is due. `is_watched`: a policy depends on the groups' backlog.
pub(crate) fn settle(is_watched: bool, log: &mut TopicLog, env: &mut TopicEnv<'_>) {
    let Some(hold) = log.kafka.hold_mut() else { return };
    let chain = log.ledger.chain();
    let now = env.now.mono;
    let end = (is_watched && chain.entries() > 0).then(|| chain.last_confirmed());
    let demand = Demand { removable: log.ledger.awaits_groups(), end };
    if demand.removable.is_none() && demand.end.is_none() {
        *hold = GroupHold::default();
        return;
    }
    if hold.asked.is_none_or(|(asked, _)| asked != demand) && hold.request_id == 0 && hold.search.is_none() {
        hold.pause = PAUSE_MIN;
    }
    if hold.asked.is_none_or(|(_, at)| at + hold.pause <= now) && hold.search.is_none() {
        hold.pause = (2 * hold.pause).min(PAUSE_MAX);
        hold.asked = Some((demand, now));
        hold.request_id = log.rng.range(1, u64::MAX >> 11);
        let request = HoldMessage::Request { log: log.name.clone(), request_id: hold.request_id };
        env.out.notify(TopicEvent::GroupHold(Box::new(request)));
    }
    hold.due = hold.asked.filter(|_| hold.search.is_none()).map(|(_, at)| at + hold.pause);
}

pub(crate) fn handle_response(
    request_id: u64,
    lowest: &[(Option<RegionId>, u64)],
    log: &mut TopicLog,
    env: &TopicEnv<'_>,
) {
    let Some(hold) = log.kafka.hold_mut().filter(|hold| hold.request_id == request_id) else { return };
    hold.request_id = 0;
    let known = hold.slowest.flatten();
    let end = log.state.next_index;
    let start = start_offset(&log.ledger, &log.compacted, false).min(end);
    let local = |&(region, offset): &(Option<RegionId>, u64)| match (region, log.offset_map()) {
        (None, _) => offset.max(start),
        (Some(region), Some(map)) => map.translate(region, offset, start),
        (Some(_), None) => start,
    };
    match lowest.iter().map(local).min() {
        None => apply(None, log, env),
        Some(offset) if offset >= end => {
            apply(Some(Slowest { offset: end, mark: log.chain().last_confirmed() }), log, env);
        }
        Some(offset) if known.is_some_and(|known| known.offset == offset) => apply(known, log, env),
        Some(offset) => locate(IndexSearch::new(offset), offset, Vec::new(), log, env),
    }
}

pub(crate) fn handle_read(read: ReadId, result: ReadResult, log: &mut TopicLog, env: &TopicEnv<'_>) {
    let Some(hold) = log.kafka.hold_mut() else { return };
    let Some((_, search, offset)) = hold.search.take_if(|(own, ..)| *own == read) else { return };
    // After a failure, the next response starts the search again.
    if let Some(entries) = result.ok().filter(|entries| !entries.is_empty()) {
        locate(search, offset, entries, log, env);
    }
}

pub(crate) fn is_active(log: &TopicLog) -> bool {
    log.kafka.hold().is_some()
}

fn locate(mut search: IndexSearch, offset: u64, mut entries: Vec<Entry>, log: &mut TopicLog, env: &TopicEnv<'_>) {
    let mark = loop {
        let chain = log.chain();
        let (from, count) = match search.step(chain, log.ledger.store().record(), &entries) {
            IndexStep::Read { from, entries } => (from, entries),
            IndexStep::Found(position) => break position.previous(),
            IndexStep::Absent => break search.last_before(chain).unwrap_or(Position::EARLIEST),
        };
        match log.read_sparse(Requester::GroupHold, env.now, from, count, READ_BYTES) {
            Read::Ready(found) if !found.is_empty() => entries = found,
            Read::Pending(read) => {
                return log.kafka.hold_mut().into_iter().for_each(|hold| hold.search = Some((read, search, offset)));
            }
            Read::Ready(_) | Read::AtTail | Read::Busy => return,
        }
    };
    apply(Some(Slowest { offset, mark }), log, env);
}

fn apply(slowest: Option<Slowest>, log: &mut TopicLog, env: &TopicEnv<'_>) {
    let Some(hold) = log.kafka.hold_mut() else { return };
    if hold.slowest.replace(slowest) != Some(slowest) {
        hold.pause = PAUSE_MIN;
    }
    if let Some(removable) = hold.asked.and_then(|(demand, _)| demand.removable) {
        let last = mark(log).map_or(removable, |mark| mark.min(removable)); // I1
        log.hold_trim(env.now, TrimHolder::Groups, last);
    }
}
