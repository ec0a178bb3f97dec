//! Reads the stored ids in slices, and removes those that have expired or belong to a deleted namespace.
//!
//! A sweep through all ids runs when the coordinator starts, and once an hour. The deletion of a namespace starts one through its ids.
//! No request waits for a sweep: it removes its own id first if that is obsolete.

use super::{Producers, abort};
use crate::coordinator::Coordinator;
use crate::coordinator::id_store::{EXPIRY_MS, IdRow, Key, PAGED_KIND, Phase, namespace_prefix};
use base::{Mono, NamespaceName, Now};
use std::collections::BTreeMap;
use std::time::Duration;

const ALL_IDS: &[u8] = &[PAGED_KIND];
/// As in Kafka.
pub(super) const SWEEP_INTERVAL: Duration = Duration::from_secs(3_600);
const SLICE_ROWS: usize = if cfg!(test) { 2 } else { 1_000 };
const SLICE_PAUSE: Duration = Duration::from_millis(1);

/// For each namespace, the metadata revision up to which its ids are those of a deleted one.
type DeletedUpTo<'a> = &'a dyn Fn(&NamespaceName) -> u64;

#[derive(Debug)]
pub(super) struct Sweeps {
    /// The prefix of each running sweep, and the key at which it continues.
    running: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The time of the next slice; `None` while that waits for the log.
    slice_at: Option<Mono>,
    /// The start of the next sweep through all ids.
    pub start_at: Mono,
}

impl Sweeps {
    pub(super) fn new(now: Mono) -> Self {
        let mut sweeps = Self { running: BTreeMap::new(), slice_at: None, start_at: now + SWEEP_INTERVAL };
        sweeps.start(ALL_IDS.to_vec(), now);
        sweeps
    }

    pub(super) fn is_running(&self) -> bool {
        !self.running.is_empty()
    }

    fn start(&mut self, prefix: Vec<u8>, now: Mono) {
        self.running.insert(prefix, Vec::new());
        self.slice_at = Some(now);
    }
}

/// Whether the id has expired, or its namespace was deleted.
pub(super) fn is_obsolete(row: &IdRow, coordinator: &Coordinator, deleted_up_to: u64, now: Now) -> bool {
    // A transaction log is deleted with its namespace.
    let is_deleted =
        coordinator.own_log.is_none() && row.revision.is_some_and(|own| (1..=deleted_up_to).contains(&own));
    let is_idle = !coordinator.unfinished.contains_key(&row.txn);
    is_deleted || (is_idle && now.wall_ms.saturating_sub(row.used_ms) > EXPIRY_MS)
}

impl Producers {
    /// Starts to remove the namespace's ids from metadata revisions up to this one.
    pub fn mark_deleted(&mut self, namespace: &NamespaceName, revision: u64, now: Mono) {
        if self.ids.take_older(namespace, revision) {
            self.sweeps.start(namespace_prefix(namespace), now);
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        match self.sweeps.is_running() {
            true => self.sweeps.slice_at,
            false => (!self.ids.is_empty()).then_some(self.sweeps.start_at),
        }
    }

    /// Handles a slice if one is due. `is_new_round`: the table has just begun a round.
    pub fn sweep(&mut self, coordinator: &mut Coordinator, is_new_round: bool, deleted: DeletedUpTo<'_>, now: Now) {
        if !self.sweeps.is_running() && self.sweeps.start_at <= now.mono {
            self.sweeps = Sweeps::new(now.mono);
        }
        let is_due = is_new_round || self.sweeps.slice_at.is_some_and(|at| at <= now.mono);
        if !is_due || !self.sweeps.is_running() {
            return;
        }

        self.sweeps.slice_at = Some(now.mono + SLICE_PAUSE);
        let mut room = SLICE_ROWS;
        // The sweep of a namespace has a longer prefix, and comes first.
        while room > 0
            && !coordinator.table.is_congested()
            && let Some((prefix, from)) = self.sweeps.running.pop_last()
        {
            let Some(scanned) = coordinator.table.scan(&prefix, &from, room) else {
                self.sweeps.running.insert(prefix, from);
                self.sweeps.slice_at = None;
                return;
            };
            room -= scanned.rows.len().max(1);
            // A row that cannot be read stays, and fails the requests for its id.
            let rows: Vec<_> =
                scanned.rows.iter().filter_map(|(key, value)| self.ids.decode(key, value).ok()).collect();
            if prefix == ALL_IDS {
                self.ids.count_swept(&rows, scanned.next.as_deref());
            }
            for of_namespace in rows.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
                let ((namespace, _), _) = &of_namespace[0];
                let deleted_up_to = deleted(namespace);
                for (key, row) in of_namespace {
                    self.remove_if_obsolete(key, row, coordinator, deleted_up_to, now);
                }
            }
            if let Some(next) = scanned.next {
                self.sweeps.running.insert(prefix, next);
            }
        }
    }

    pub(super) fn remove_if_obsolete(
        &mut self,
        key: &Key,
        row: &IdRow,
        coordinator: &mut Coordinator,
        deleted_up_to: u64,
        now: Now,
    ) {
        if !is_obsolete(row, coordinator, deleted_up_to, now) {
            return;
        }
        if row.phase == Phase::Begun {
            abort(row, coordinator);
        }
        self.ids.remove(key, &mut coordinator.table);
    }
}
