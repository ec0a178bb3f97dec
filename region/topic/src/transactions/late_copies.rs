//! Publishes the hidden entries of a region again when it returns (ADR 0043).
//!
//! Their transactions were committed there, so they must be delivered. Consumers have passed their positions, and therefore get copies
//! at the end of the log, with the mark of a late message.
//!
//! **States**  Idle → Reading → Appending → Idle, for each page of hidden entries.
//!
//! **Invariants**
//! - I1  a hidden entry is forgotten only when its copy is durable. After a crash a page may be copied twice.
//! - I2  the region's own link waits meanwhile, so its entries keep their order.
//! - I3  so does a third region's backfill of an entry that must follow the hidden ones. It has them copied at once, because their
//!   region may never return.
//!
//! **Tests**  `region/broker/src/topic_tests/whole_transactions.rs`.

use super::undecided::Role;
use crate::TopicEnv;
use crate::data_path::DataPath;
use crate::log::TopicLog;
use crate::log::requests::{ReadResult, Requester};
use crate::log::undecided::depends_on_earlier_entries;
use base::lazy_box::LazyBox;
use base::{Mono, Position, RegionId, RegionName};
use context::BrokerContext;
use entry::EntryView;
use managed::{Entry, Read};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::stored::StoredHead;

const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// A page is decompressed in one step.
const READ_ENTRIES: u32 = 100;
const READ_BYTES: u64 = 256 << 10;

#[derive(Clone, Copy, Debug, Default)]
enum Stage {
    #[default]
    Idle,
    Pausing(Mono),
    Reading(RegionId),
    /// The copies of a region's entries up to `last` end before the message index `end`.
    Appending {
        origin: RegionId,
        last: Position,
        end: u64,
        has_chunks: bool,
    },
}

#[derive(Debug, Default)]
struct State {
    stage: Stage,
    /// Regions that have not returned, but whose entries are needed: a third region has sent a commit record or a later entry.
    requested: BTreeSet<RegionId>,
}

base::untouched!(State);

#[derive(Debug, Default)]
pub(crate) struct LateCopies(LazyBox<State>);

/// Whether the entries on a link must wait (I2, I3). The next one has this head.
pub(crate) fn blocks_link(
    from: &RegionName,
    origin: RegionId,
    head: &[u8],
    log: &TopicLog,
    core: &BrokerContext,
) -> bool {
    (log.txns().replicated().has_hidden(origin) || may_hide(log, core))
        && (core.region_number(from) == Some(origin)
            || StoredHead::txn_of(head).is_some()
            || depends_on_earlier_entries(log.name()))
}

fn may_hide(log: &TopicLog, core: &BrokerContext) -> bool {
    let has_undecided = log.undecided().is_some() || log.txns().replicated().is_appending();
    has_undecided && matches!(Role::of(log, core), Role::TookOver { .. })
}

impl LateCopies {
    /// Copies a region's hidden entries before it returns.
    pub(crate) fn request(&mut self, origin: RegionId) {
        self.0.or_default().requested.insert(origin);
    }

    pub(crate) fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        if path.log.is_ready() && (self.0.as_used().is_some() || !path.log.txns().replicated().hidden().is_empty()) {
            self.0.or_default().settle(path, env);
        }
    }

    pub(crate) fn handle_read(&mut self, result: ReadResult, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        let state = self.0.or_default();
        state.stage = match (state.stage, result) {
            (Stage::Reading(origin), Ok(entries)) => append(origin, &entries, path, env),
            _ => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
        };
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if let Stage::Pausing(until) = self.0.stage { Some(until) } else { None }
    }
}

impl State {
    fn settle(&mut self, path: &mut DataPath, env: &mut TopicEnv<'_>) {
        match self.stage {
            Stage::Idle => (),
            Stage::Pausing(until) if until <= env.now.mono => self.stage = Stage::Idle,
            Stage::Appending { origin, last, end, has_chunks } if end <= path.log.state().next_index => {
                let chunks_end = has_chunks.then(|| path.log.chain().last_confirmed());
                record_copied(origin, last, chunks_end, path, env); // I1
                self.stage = Stage::Idle;
            }
            Stage::Pausing(_) | Stage::Reading(_) | Stage::Appending { .. } => return,
        }
        let log = &mut path.log;
        let links = &path.replication.links;
        let replicated = log.txns().replicated();
        self.requested.retain(|origin| replicated.has_hidden(*origin));
        // After a conversion, their region never opens such a link.
        let is_due = |origin: RegionId| {
            log.is_copy_primary() || self.requested.contains(&origin) || links.is_receiving_from(origin, env.core)
        };
        // While entries are being hidden, a page could pass some that are hidden later.
        let is_hiding = may_hide(log, env.core);
        let due = replicated.hidden().iter().find(|(origin, ..)| !is_hiding && is_due(*origin));
        let Some(&(origin, first, last)) = due else { return };
        let from = log.chain().next(first.previous());
        self.stage = match log.read(Requester::LateCopies, env.now, from, READ_ENTRIES, READ_BYTES) {
            Read::Ready(entries) => append(origin, &entries, path, env),
            Read::Pending(_) => Stage::Reading(origin),
            Read::AtTail => Stage::Appending { origin, last, end: 0, has_chunks: false },
            Read::Busy => Stage::Pausing(env.now.mono + RETRY_INTERVAL),
        };
        if let Stage::Appending { origin, last, end: 0, .. } = self.stage {
            record_copied(origin, last, None, path, env);
            self.stage = Stage::Pausing(env.now.mono + Duration::from_millis(1));
        }
    }
}

fn record_copied(
    origin: RegionId,
    last: Position,
    chunks_end: Option<Position>,
    path: &mut DataPath,
    env: &mut TopicEnv<'_>,
) {
    path.log.participant().record_copied(origin, last, chunks_end);
    if path.log.txns().replicated().has_hidden(origin) {
        return;
    }
    path.subs.active.extend(path.subs.by_id.keys()); // They have withheld acknowledgements.
    let region = env.core.region_names.get(&origin).map_or("unknown", RegionName::as_str);
    env.out.alarm(format!(
        "{} has delivered the last transactions of region {region} as late messages. If their input was processed again after the \
         failover, its results and its changes of state now exist twice",
        path.log.name()
    ));
}

/// Appends the copies of the hidden entries among these. Without any, the stage's `end` is 0.
fn append(origin: RegionId, entries: &[Entry], path: &mut DataPath, env: &mut TopicEnv<'_>) -> Stage {
    let DataPath { log, publishing, .. } = path;
    let name = env.core.region_names.get(&origin).map_or("unknown", RegionName::as_str);
    let mut last = None;
    let mut end = 0;
    let mut has_chunks = false;
    for entry in entries {
        let from = StoredHead::decode(&entry.data.head).ok().and_then(|head| head.origin);
        if log.is_aborted(entry.position) && from.is_some_and(|from| from.region == origin) {
            let mut cost = 0;
            let copy =
                entry::late::copy(&entry.data, (origin, name), env.core.options.message_bytes_max as usize, &mut cost);
            env.out.work.add(1 + (cost >> 10) as u64);
            match publishing.append_copy(copy, log, env) {
                Ok(index) => end = index,
                Err(_) => break,
            }
            has_chunks |= EntryView::of(&entry.data).is_ok_and(|view| view.chunk.is_some());
        }
        last = Some(entry.position);
        if env.out.work.is_spent() {
            break;
        }
    }
    last.map_or(Stage::Pausing(env.now.mono + RETRY_INTERVAL), |last| Stage::Appending {
        origin,
        last,
        end,
        has_chunks,
    })
}
