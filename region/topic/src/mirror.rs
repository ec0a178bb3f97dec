//! Follows the termination, truncation, deletion of records and compaction of the primary region's topic (ADR 0042).
//!
//! Every region reports that state when a link opens and when it changes (`replicas`). [`outstanding`] compares a report with the
//! local replica. In a protected namespace a standby then performs the operations; otherwise they are obstacles to a move.
//!
//! **Invariants**
//! - I1  a standby deletes only entries that the primary has deleted: by origin position, or by translated offset.
//! - I2  only the primary is followed, and its predecessor in a switchover, whose last report may arrive after the move.
//! - I3  a standby keeps the ledgers after the last one that the primary has deleted, because a subscription there can go back.
//!
//! **Tests**  `region/broker/src/topic_tests/mirror.rs`.

use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::copy::PrimaryView;
use crate::replication::links::replicas::{ReplicaState, applied_records, mirrored_horizon, raise};
use crate::replication::replicated::cursor_view;
use base::lazy_box::LazyBox;
use base::{Mono, Position, RegionId, RegionName};
use context::BrokerContext;
use link::cursors::CursorView;
use managed::TrimHolder;
use std::time::Duration;
use subscription::log_start;

/// Between two attempts at the outstanding operations.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// An operation that another region has performed, and this one has not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outstanding {
    Compact,
    CompactAgain,
    DeleteCompaction,
    /// Deletes the records before this local offset.
    DeleteBefore(u64),
    /// Deletes the entries up to a local position, which these origin positions cover.
    Truncate(Position, Vec<Position>),
    /// Only stores these origin positions, which cover no entry here. Later, the origins of compacted values are not known.
    RecordTruncation(Vec<Position>),
    Terminate,
}

/// The parts of the local [`ReplicaState`] that change without a report of their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Reported {
    /// The number of regions that have all entries of the terminated topic.
    ended_in: usize,
    truncated: Option<Position>,
    deleted_before: u64,
    is_compacted: bool,
    horizon: Option<Position>,
    dropped: Option<Position>,
    applied: Option<(Position, Position)>,
}

#[derive(Debug, Default)]
struct State {
    reported: Reported,
    /// When the outstanding operations are attempted again.
    due: Option<Mono>,
    /// In a standby: the primary's last report of its deleted ledgers, which the trim hold follows (I3).
    dropped: Option<Vec<Position>>,
}

base::untouched!(State);

#[derive(Debug, Default)]
pub(crate) struct Mirror(LazyBox<State>);

impl Mirror {
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.0.due
    }

    /// I3
    pub(crate) fn hold_trim(&mut self, path: &mut DataPath, env: &TopicEnv<'_>) {
        let DataPath { log, replication, .. } = path;
        if log.copy_role().is_some() {
            return; // `log::copy` I2
        }
        let primary =
            log.settings().policies.is_protected.then(|| env.core.directory.protected_primary(log.name().namespace()));
        let primary = primary.flatten().filter(|primary| log.settings().remote_regions.contains(*primary));
        let reported =
            primary.map(|primary| replication.links.reported_by(primary).map_or(&[][..], |state| &state.dropped));
        if reported == self.0.dropped.as_deref() {
            return;
        }
        let own = env.core.options.region;
        let hold = reported.map_or(Position::LATEST, |floors| {
            // The primary's floor stops before this region's last entries if they were never sent, like aborted ones.
            let sent = primary.and_then(|primary| Some(replication.links.out.get(primary)?.sender.as_ref()?.resume()));
            let sent = sent
                .filter(|sent| !floors.is_empty() && sent.last_forwarded.is_none_or(|last| is_covered(&last, floors)));
            let mut floors = floors.to_vec();
            raise(&mut floors, sent.map(|sent| sent.mark_delete).as_slice());
            first_kept(&floors, own, log)
                .map_or_else(|| log.chain().last_confirmed(), |first| log.chain().previous(first))
        });
        self.0.or_default().dropped = reported.map(<[Position]>::to_vec);
        log.hold_trim(env.now, TrimHolder::Mirror, hold);
    }

    /// Reports changes of the local replica, and returns the operations that are due here.
    pub(crate) fn settle(&mut self, path: &DataPath, env: &mut TopicEnv<'_>) -> Vec<Outstanding> {
        let log = &path.log;
        let links = &path.replication.links;
        if log.settings().remote_regions.is_empty() {
            self.0 = LazyBox::default();
            return Vec::new();
        }
        let reported = Reported {
            ended_in: log.settings().remote_regions.iter().filter(|region| links.has_ended_in(region, log)).count(),
            truncated: log
                .record()
                .truncated
                .iter()
                .flat_map(|floors| floors.iter())
                .find(|floor| floor.ledger.region() == env.core.options.region)
                .copied(),
            deleted_before: log_start::deleted_before(log.ledger()),
            is_compacted: log.is_compacted(),
            horizon: mirrored_horizon(log),
            applied: applied_records(log),
            dropped: env.core.orders_progress(log.name().namespace()).then(|| log.chain().dropped_up_to()),
        };
        if reported != self.0.reported && log.copy_role().is_none() {
            self.0.or_default().reported = reported;
            links.report_replica_state(|_| true, env.out, log);
        }
        if self.0.due.is_some_and(|due| env.now.mono < due) {
            return Vec::new();
        }
        let due: Vec<_> = followed(path, env.core, env.now.wall_ms)
            .flat_map(|(from, state)| outstanding(from, state, log, env.core))
            .chain(outstanding_in_copy(log))
            .collect();
        if !due.is_empty() || self.0.due.is_some() {
            self.0.or_default().due = (!due.is_empty()).then(|| env.now.mono + RETRY_INTERVAL);
        }
        due
    }
}

/// The reports that this replica follows (I2).
fn followed<'a>(
    path: &'a DataPath,
    core: &'a BrokerContext,
    now_ms: u64,
) -> impl Iterator<Item = (&'a RegionName, &'a ReplicaState)> {
    let log = &path.log;
    let reports = path.replication.links.replicas.states().filter(|_| log.settings().policies.is_protected);
    reports.filter(move |(from, state)| {
        **state != ReplicaState::default()
            && core.primary_record(log.name().namespace()).is_some_and(|record| record.is_followed(from, now_ms))
    })
}

/// What region `from` has done to its replica, and this one has not.
pub(crate) fn outstanding(
    from: &RegionName,
    state: &ReplicaState,
    log: &TopicLog,
    core: &BrokerContext,
) -> Vec<Outstanding> {
    let compact = (state.is_compacted && !log.keeps_latest_values()).then_some(Outstanding::Compact);
    let compact = compact
        .or_else(|| is_less_compacted(&state.compacted, core.options.region, log).then_some(Outstanding::CompactAgain));
    let terminate = (state.has_ended && log.terminated().is_none()).then_some(Outstanding::Terminate);
    let delete = deleted_records(from, state.deleted_before, log, core).map(Outstanding::DeleteBefore);
    let truncate = truncation(&state.truncated, core.options.region, log);
    [compact, delete, truncate, terminate].into_iter().flatten().collect()
}

/// What the primary had done as of the last update of an exact copy. A region that has taken over still completes it.
pub(crate) fn outstanding_in_copy(log: &TopicLog) -> impl Iterator<Item = Outstanding> + use<> {
    let state = log.primary_view().map(|view| view.state);
    let horizon =
        state.and_then(|state| state.horizon).filter(|_| log.is_copy_standby() || log.lacks_first_compaction());
    let first_uncompacted = log.chain().next(log.compacted().horizon().unwrap_or(Position::EARLIEST));
    let is_behind = |horizon: Position| log.chain().contains(first_uncompacted) && first_uncompacted <= horizon;
    let is_due = horizon.is_some_and(is_behind) || log.lacks_first_compaction();
    let compact = (is_due && !log.settings().is_kafka_compacted()).then_some(Outstanding::Compact);
    // With a threshold, each region compacts by itself. A compacted log that was copied may be newer than the last update.
    let has_seen = |view: PrimaryView| log.compacted().horizon().is_some_and(|horizon| horizon <= view.end);
    let is_undone = state.is_some_and(|state| state.horizon.is_none())
        && log.is_copy_standby()
        && log.primary_view().is_some_and(has_seen)
        && log.settings().policies.storage.compaction_threshold_bytes.is_none();
    let compact = compact.or_else(|| is_undone.then_some(Outstanding::DeleteCompaction));

    let truncated = state.and_then(|state| state.truncated).filter(|last| Some(*last) > log.last_truncated());
    let truncate = truncated.map(|last| {
        let has_values =
            log.compacted().summary().is_some_and(|summary| summary.entries > 0 && summary.horizon <= last);
        if log.chain().contains(last) || (has_values && log.chain().is_dropped(last)) {
            Outstanding::Truncate(last, vec![last])
        } else {
            Outstanding::RecordTruncation(vec![last])
        }
    });
    let terminate = state.is_some_and(|state| state.is_terminated) && log.terminated().is_none();
    [compact, truncate, terminate.then_some(Outstanding::Terminate)].into_iter().flatten()
}

/// Whether the entries that the other region has compacted have arrived, and the last of them is not compacted here.
fn is_less_compacted(floors: &[Position], own: RegionId, log: &TopicLog) -> bool {
    let Some(horizon) = mirrored_horizon(log).filter(|_| !floors.is_empty()) else { return false };
    let mut foreign = floors.iter().filter(|floor| floor.ledger.region() != own);
    let chain = log.chain();
    match first_kept(floors, own, log) {
        Some(first) => chain.entries_after(horizon) > chain.entries_after(chain.previous(first)),
        None => {
            chain.entries_after(horizon) > 0
                && foreign.any(|floor| log.state().origins.durable(floor.ledger.region()) == Some(*floor))
        }
    }
}

/// Whether records that the other region has deleted follow one here that it keeps, so that no deletion here can match.
pub(crate) fn keeps_deleted_records(from: &RegionName, before: u64, log: &TopicLog, core: &BrokerContext) -> bool {
    let Some((map, region)) = log.state().offsets.as_ref().zip(core.region_number(from)) else { return false };
    let start = || log_start::start_offset(log.ledger(), log.compacted(), false);
    before > 0 && deleted_records(from, before, log, core).is_none() && map.has_any_before(region, before, start())
}

/// The local offset before which all records are deleted in the other region, if some of them can be read here (I1).
fn deleted_records(from: &RegionName, before: u64, log: &TopicLog, core: &BrokerContext) -> Option<u64> {
    let map = log.state().offsets.as_ref().filter(|_| before > 0)?;
    let end = log.state().next_index;
    let start = log_start::start_offset(log.ledger(), log.compacted(), false).min(end);
    Some(map.translate(core.region_number(from)?, before, start).min(end)).filter(|offset| *offset > start)
}

fn is_covered(position: &Position, floors: &[Position]) -> bool {
    floors.iter().any(|floor| floor.ledger.region() == position.ledger.region() && floor >= position)
}

fn truncation(floors: &[Position], own: RegionId, log: &TopicLog) -> Option<Outstanding> {
    let applied = log.record().truncated.as_deref().map_or(&[][..], Vec::as_slice);
    (!floors.iter().all(|floor| is_covered(floor, applied))).then(|| match last_truncated(floors, own, log) {
        Some(last) => Outstanding::Truncate(last, floors.to_vec()),
        None => Outstanding::RecordTruncation(floors.to_vec()),
    })
}

/// The last entry here of a prefix that the origin positions cover (I1).
fn last_truncated(floors: &[Position], own: RegionId, log: &TopicLog) -> Option<Position> {
    let chain = log.chain();
    let kept = first_kept(floors, own, log).map_or(0, |first| chain.entries_after(chain.previous(first)));
    match chain.entries_after(Position::EARLIEST).checked_sub(kept + 1) {
        Some(before_last) => chain.position_at(chain.first(), before_last),
        // The compacted log may have values of deleted ledgers. They go only if it has no later ones, whose origins are not known.
        None => {
            let last = log.compacted().summary().filter(|summary| summary.entries > 0)?.horizon;
            let has_later = log.state().origins.iter().any(|origin| !is_covered(&origin.position, floors));
            (!has_later && first_kept(floors, own, log).is_none_or(|first| last < first)).then_some(last)
        }
    }
}

/// The first entry here that the origin positions do not cover.
fn first_kept(floors: &[Position], own: RegionId, log: &TopicLog) -> Option<Position> {
    let view = cursor_view(None, log);
    let after = floors.iter().copied().find(|floor| floor.ledger.region() == own).unwrap_or(Position::EARLIEST);
    let published_here = view.index().first_own_after(after, view.ledgers_from(after.ledger));
    [published_here, view.index().first_above(floors, Position::EARLIEST)].into_iter().flatten().min()
}
