//! Makes the queues, the scans, the receipts and the position in the log durable as one consistent state.
//!
//! Entries are written in slices while routing waits. The checkpoint's own row follows and commits them. Checkpoints are numbered
//! from 1 in each run, and one is in flight at a time, so many requests share each.

use crate::limits::Budget;
use crate::log::{Log, Positions};
use crate::queues::Queues;
use crate::receipts::Receipts;
use crate::rows::{self, Table};
use crate::sessions::Sessions;
use base::Mono;
use serde::{Deserialize, Serialize};
use service::{Change, ClientId, Env, Version};
use std::collections::BTreeSet;
use std::time::Duration;

pub(crate) const KEY: &[u8] = &[Table::Checkpoint as u8];
const INTERVAL: Duration = Duration::from_secs(1);
const STALL_TIME: Duration = Duration::from_secs(5);

/// A stored row. The log's bookmarks follow it, except in a row of an earlier version.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    /// The region in which the positions are valid.
    pub(crate) region: String,
    pub(crate) positions: Positions,
    /// Entries from this id on are not committed.
    pub(crate) next_id: u64,
}

#[derive(Default)]
pub(crate) struct Checkpoints {
    durable: u64,
    in_flight: Option<(Version, Mono)>,
    due_at: Option<Mono>,
    pub(crate) is_writing: bool,
    waiters: BTreeSet<ClientId>,
}

impl Checkpoints {
    /// Starts a checkpoint soon that includes all changes so far, and returns its number.
    pub(crate) fn request(&mut self) -> u64 {
        self.due_at = Some(Mono(0));
        self.durable + 1 + u64::from(self.in_flight.is_some())
    }

    /// Starts a checkpoint within the interval.
    pub(crate) fn schedule(&mut self, now: Mono) {
        self.due_at.get_or_insert(now + INTERVAL);
    }

    pub(crate) fn is_durable(&self, checkpoint: u64) -> bool {
        checkpoint <= self.durable
    }

    /// Whether the checkpoint is durable. If not, the client is woken after the next one.
    pub(crate) fn poll(&mut self, checkpoint: u64, client: ClientId) -> bool {
        if checkpoint > self.durable {
            self.waiters.insert(client);
        }
        checkpoint <= self.durable
    }

    pub(crate) fn remove_waiter(&mut self, client: ClientId) {
        self.waiters.remove(&client);
    }

    /// The state cannot be written, so routing must not add to it.
    pub(crate) fn is_stalled(&self, now: Mono) -> bool {
        self.in_flight.is_some_and(|(_, since)| now.since(since) > STALL_TIME)
    }

    /// Returns the clients to wake.
    pub(crate) fn on_durable(&mut self, version: Version, log: &mut Log, now: Mono) -> BTreeSet<ClientId> {
        if self.in_flight.take_if(|(own, _)| *own <= version).is_none() {
            return BTreeSet::new();
        }
        self.durable += 1;
        log.on_checkpoint_durable(now);
        std::mem::take(&mut self.waiters)
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.due_at.filter(|_| self.in_flight.is_none())
    }

    /// Requires that no message is partly routed. Returns whether it has written a checkpoint.
    pub(crate) fn advance(
        &mut self,
        queues: &mut Queues,
        receipts: &mut Receipts,
        sessions: &mut Sessions,
        log: &mut Log,
        env: &mut dyn Env,
    ) -> bool {
        let now = env.now().mono;
        if receipts.needs_checkpoint() {
            self.request();
        } else if log.has_unsaved()
            || queues.has_stale_rows()
            || receipts.has_unsaved()
            || !sessions.unsaved_scans.is_empty()
        {
            self.schedule(now);
        }
        if self.next_deadline().is_none_or(|at| at > now) {
            return false;
        }
        self.is_writing = !queues.save(&mut Budget::slice(), env);
        if self.is_writing {
            return false;
        }
        let region = env.region().to_owned();
        let positions = log.positions.clone();
        let row = rows::encode(&(Checkpoint { region, positions, next_id: queues.next_id() }, &log.bookmarks));
        let mut unsaved = sessions.take_unsaved_scans();
        unsaved.extend(receipts.take_unsaved());
        let changes = unsaved
            .iter()
            .map(|(key, value)| value.as_ref().map_or(Change::Remove(key), |value| Change::Put(key, value)));
        let changes: Vec<Change<'_>> = changes.chain([Change::Put(KEY, &row)]).collect();
        self.in_flight = Some((env.update(&changes), now));
        self.due_at = None;
        log.on_checkpoint_written();
        true
    }
}
