//! The ledgers that wait for an upload, grouped into batches that each become one upload.
//!
//! A large ledger is a batch of its own. Small ones with the same destination wait for each other. Full batches take turns by
//! destination, so that a namespace with a long history does not delay the others.
//!
//! **Invariants**
//! - I1  batches that are not full start at least [`LINGER`] apart.

use super::env::Task;
use base::Mono;
use offload::Destination;
use offload::format::ENTRY_OVERHEAD;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::sync::Arc;
use std::time::Duration;

/// An object ends with the read that reaches this size.
pub const PART_BYTES: u64 = 16 << 20;
/// A ledger of this size shares no object, and a batch of this size does not wait.
const FULL_BYTES: u64 = PART_BYTES / 2;
/// A commit has up to four writes for each ledger.
const BATCH_LEDGERS_MAX: usize = 250;
const LINGER: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Batch {
    destination: Arc<Destination>,
    tasks: Vec<Task>,
    bytes: u64,
    since: Mono,
}

#[derive(Debug, Default)]
pub(super) struct Queue {
    full: BTreeMap<Arc<Destination>, VecDeque<Vec<Task>>>,
    /// The destination whose turn it was last.
    last: Option<Arc<Destination>>,
    /// By number, oldest first.
    partial: BTreeMap<u64, Batch>,
    /// The number of the partial batch that takes a destination's next small ledger.
    open: BTreeMap<Arc<Destination>, u64>,
    batches: u64,
    next_partial: Mono,
}

impl Queue {
    pub(super) fn push(&mut self, now: Mono, task: Task) {
        let destination = Arc::clone(&task.job.destination);
        let description = &task.job.description;
        let bytes = description.bytes + description.entries * ENTRY_OVERHEAD as u64;
        if bytes >= FULL_BYTES || task.is_underestimated {
            return self.full.entry(destination).or_default().push_back(vec![task]);
        }
        self.batches += 1;
        let number = *self.open.entry(Arc::clone(&destination)).or_insert(self.batches);
        let new = || Batch { destination: Arc::clone(&destination), tasks: Vec::new(), bytes: 0, since: now };
        let batch = self.partial.entry(number).or_insert_with(new);
        batch.tasks.push(task);
        batch.bytes += bytes;
        if batch.bytes >= FULL_BYTES || batch.tasks.len() >= BATCH_LEDGERS_MAX {
            self.open.remove(&destination);
        }
        if batch.bytes >= FULL_BYTES {
            self.full.entry(destination).or_default().extend(self.partial.remove(&number).map(|batch| batch.tasks));
        }
    }

    /// When the oldest batch that is not full may start (I1).
    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.partial.first_key_value().map(|(_, batch)| self.next_partial.max(batch.since + LINGER))
    }

    pub(super) fn pop(&mut self, now: Mono) -> Option<(Arc<Destination>, Vec<Task>)> {
        if self.next_deadline().is_some_and(|due| due <= now) {
            let (number, batch) = self.partial.pop_first()?;
            if self.open.get(&batch.destination) == Some(&number) {
                self.open.remove(&batch.destination);
            }
            self.next_partial = now + LINGER;
            return Some((batch.destination, batch.tasks));
        }
        let after = self.last.take().map_or(Bound::Unbounded, Bound::Excluded);
        let (destination, _) =
            self.full.range((after, Bound::Unbounded)).next().or_else(|| self.full.first_key_value())?;
        let destination = Arc::clone(destination);
        let batches = self.full.get_mut(&destination)?;
        let tasks = batches.pop_front()?;
        if batches.is_empty() {
            self.full.remove(&destination);
        }
        self.last = Some(Arc::clone(&destination));
        Some((destination, tasks))
    }
}
