//! The unacknowledged messages of each *holder*: a session or a shared group.
//!
//! A message has one body, and an entry for each holder. Both take their ids from one counter. They reach the state only if they
//! still exist at a checkpoint, so a subscriber that keeps up causes almost no writes.

use crate::limits::{Budget, NAMESPACE_QUEUE_BYTES_MAX, QUEUE_BYTES_MAX};
use crate::mapping::Publication;
use crate::rows::{self, Table};
use base::FixedMap;
use serde::{Deserialize, Serialize};
use service::Env;
use std::collections::{BTreeMap, BTreeSet, VecDeque, hash_map};

/// What an entry and a body each count, besides the message.
const OVERHEAD_BYTES: usize = 128;

/// Identifies one value of a retained message.
pub(crate) type Revision = (u64, u64);

/// The place of an entry in its session's window.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Slot {
    pub(crate) packet_id: u16,
    pub(crate) order: u64,
    /// PUBREC has arrived.
    pub(crate) is_released: bool,
}

/// What the matching subscriptions make of a message.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Options {
    pub(crate) qos: u8,
    pub(crate) retain: bool,
    pub(crate) subscription_ids: Vec<u32>,
}

/// A stored row.
#[derive(Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) holder: u64,
    pub(crate) body: u64,
    pub(crate) options: Options,
    pub(crate) slot: Option<Slot>,
    pub(crate) is_durable: bool,
}

pub(crate) struct Body {
    pub(crate) publication: Publication,
    /// Reading it from the log has paid for one delivery.
    pub(crate) is_prepaid: bool,
    revision: Option<Revision>,
    references: usize,
    is_stored: bool,
}

#[derive(Default)]
pub(crate) struct Queue {
    /// In ascending order.
    pub(crate) waiting: VecDeque<u64>,
    /// Entries that are in a window.
    taken: BTreeSet<u64>,
    pub(crate) bytes: usize,
    /// The total of the entries that were delivered.
    pub(crate) completed_bytes: u64,
    pub(crate) dropped: u64,
    /// At least the number of bits in `bytes`. It is lowered only when the largest queue is needed.
    rank: u32,
}

impl Queue {
    fn pop_oldest(&mut self) -> Option<u64> {
        self.waiting.pop_front().or_else(|| self.taken.pop_first())
    }

    fn true_rank(&self) -> u32 {
        usize::BITS - self.bytes.leading_zeros()
    }
}

#[derive(Default)]
pub(crate) struct Queues {
    queues: FixedMap<u64, Queue>,
    entries: BTreeMap<u64, Entry>,
    bodies: FixedMap<u64, Box<Body>>,
    retained_bodies: BTreeMap<Revision, u64>,
    /// Ranks and holders.
    by_size: BTreeSet<(u32, u64)>,
    /// Queues without a holder, whose entries are freed in slices.
    closed: Vec<Queue>,
    body_bytes: usize,
    next_id: u64,
    /// Durable entries below this id are stored, unless they are in `changed`.
    saved_below: u64,
    changed: BTreeSet<u64>,
    obsolete_rows: VecDeque<[u8; 9]>,
    pub(crate) dropped: u64,
}

impl Queues {
    pub(crate) fn starting_at(next_id: u64) -> Self {
        Self { next_id, saved_below: next_id, ..Self::default() }
    }

    pub(crate) fn next_id(&self) -> u64 {
        self.next_id
    }

    pub(crate) fn new_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id - 1
    }

    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.body_bytes + (self.entries.len() + self.bodies.len()) * OVERHEAD_BYTES
    }

    pub(crate) fn queue(&self, holder: u64) -> Option<&Queue> {
        self.queues.get(&holder)
    }

    pub(crate) fn front(&self, holder: u64) -> Option<u64> {
        self.queue(holder)?.waiting.front().copied()
    }

    pub(crate) fn get(&mut self, id: u64) -> Option<(&Entry, &mut Body)> {
        let entry = self.entries.get(&id)?;
        Some((entry, self.bodies.get_mut(&entry.body)?))
    }

    /// The first entry from this id on that must survive a restart.
    pub(crate) fn first_durable(&self, from: u64) -> Option<u64> {
        self.entries.range(from..).find(|(_, entry)| entry.is_durable).map(|(id, _)| *id)
    }

    pub(crate) fn has_body(&self, id: u64) -> bool {
        self.bodies.contains_key(&id)
    }

    /// The caller holds a reference until it calls `release_body`. The subscribers of a retained message share its body.
    pub(crate) fn add_body(&mut self, publication: Publication, revision: Option<Revision>) -> u64 {
        if let Some(&id) = revision.and_then(|revision| self.retained_bodies.get(&revision)) {
            self.bodies.entry(id).and_modify(|body| body.references += 1);
            return id;
        }
        let (id, is_prepaid) = (self.new_id(), revision.is_none());
        self.retained_bodies.extend(revision.zip(Some(id)));
        self.body_bytes += publication.size();
        self.bodies.insert(id, Box::new(Body { publication, is_prepaid, revision, references: 1, is_stored: false }));
        id
    }

    pub(crate) fn release_body(&mut self, id: u64) {
        let hash_map::Entry::Occupied(mut body) = self.bodies.entry(id) else { return };
        body.get_mut().references -= 1;
        if body.get().references == 0 {
            let body = body.remove();
            if let Some(revision) = &body.revision {
                self.retained_bodies.remove(revision);
            }
            self.body_bytes -= body.publication.size();
            self.obsolete_rows.extend(body.is_stored.then(|| Table::Bodies.key(id)));
            if self.bodies.len().max(1024) < self.bodies.capacity() / 16 {
                self.bodies.shrink_to_fit();
            }
        }
    }

    /// Appends an entry, and drops the oldest ones if the queue is full.
    pub(crate) fn push(&mut self, entry: Entry, budget: &mut Budget) {
        let (id, holder) = (self.new_id(), entry.holder);
        self.insert(id, entry, false);
        while self.queue(holder).is_some_and(|queue| queue.bytes > QUEUE_BYTES_MAX) && self.drop_oldest(holder) {
            budget.spend(1);
        }
    }

    /// Adds an entry that goes straight into a window.
    pub(crate) fn push_taken(&mut self, entry: Entry) -> u64 {
        let id = self.new_id();
        self.insert(id, entry, true);
        id
    }

    fn insert(&mut self, id: u64, entry: Entry, is_taken: bool) {
        let Some(body) = self.bodies.get_mut(&entry.body) else { return };
        body.references += 1;
        let queue = self.queues.entry(entry.holder).or_default();
        queue.bytes += weight(body);
        if is_taken {
            queue.taken.insert(id);
        } else {
            queue.waiting.push_back(id);
        }
        if queue.true_rank() > queue.rank {
            self.by_size.remove(&(queue.rank, entry.holder));
            queue.rank = queue.true_rank();
            self.by_size.insert((queue.rank, entry.holder));
        }
        self.entries.insert(id, entry);
    }

    /// Takes out an entry that is not waiting. The caller releases its body.
    fn extract(&mut self, id: u64, is_delivered: bool) -> Option<Entry> {
        let entry = self.entries.remove(&id)?;
        if let (Some(queue), Some(body)) = (self.queues.get_mut(&entry.holder), self.bodies.get(&entry.body)) {
            queue.taken.remove(&id);
            queue.bytes -= weight(body);
            queue.completed_bytes += if is_delivered { weight(body) as u64 } else { 0 };
            if queue.waiting.len() < queue.waiting.capacity() / 8 {
                queue.waiting.shrink_to(queue.waiting.len() * 2);
            }
        }
        Some(entry)
    }

    /// Marks the first waiting entry as being in a window.
    pub(crate) fn take(&mut self, holder: u64) -> Option<u64> {
        let queue = self.queues.get_mut(&holder)?;
        let id = queue.waiting.pop_front()?;
        queue.taken.insert(id);
        Some(id)
    }

    /// Undoes `take`, and returns the holder.
    pub(crate) fn put_back(&mut self, id: u64) -> Option<u64> {
        let holder = self.entries.get(&id)?.holder;
        let queue = self.queues.get_mut(&holder)?;
        queue.taken.take(&id)?;
        queue.waiting.insert(queue.waiting.partition_point(|other| *other < id), id);
        Some(holder)
    }

    /// Moves a taken entry from a group to a member. It keeps its row, so the move is atomic.
    pub(crate) fn transfer(&mut self, id: u64, holder: u64, options: Options, is_durable: bool) {
        let Some(Entry { body, is_durable: was_durable, .. }) = self.extract(id, true) else { return };
        self.insert(id, Entry { holder, body, options, slot: None, is_durable }, true);
        self.release_body(body);
        self.obsolete_rows.extend((was_durable && !is_durable).then(|| Table::Entries.key(id)));
    }

    pub(crate) fn set_slot(&mut self, id: u64, slot: Slot) {
        let Some(entry) = self.entries.get_mut(&id) else { return };
        entry.slot = Some(slot);
        if entry.is_durable && id < self.saved_below {
            self.changed.insert(id);
        }
    }

    /// Removes an entry that is not waiting.
    pub(crate) fn remove(&mut self, id: u64, is_delivered: bool) {
        let Some(entry) = self.extract(id, is_delivered) else { return };
        if entry.is_durable && id < self.saved_below {
            self.changed.remove(&id);
            self.obsolete_rows.push_back(Table::Entries.key(id));
        }
        self.release_body(entry.body);
    }

    pub(crate) fn count_drop(&mut self, holder: u64) {
        self.dropped += 1;
        self.queues.entry(holder).and_modify(|queue| queue.dropped += 1);
    }

    fn drop_oldest(&mut self, holder: u64) -> bool {
        let Some(id) = self.queues.get_mut(&holder).and_then(Queue::pop_oldest) else { return false };
        self.remove(id, false);
        self.count_drop(holder);
        true
    }

    pub(crate) fn close(&mut self, holder: u64) {
        if let Some(queue) = self.queues.remove(&holder) {
            self.by_size.remove(&(queue.rank, holder));
            self.closed.push(queue);
        }
    }

    pub(crate) fn is_over_limit(&self) -> bool {
        self.bytes() > NAMESPACE_QUEUE_BYTES_MAX && !self.entries.is_empty()
    }

    pub(crate) fn needs_trim(&self) -> bool {
        !self.closed.is_empty() || self.is_over_limit()
    }

    /// Frees closed queues. Over the namespace's limit, then drops from a queue that is at least half as large as any other.
    pub(crate) fn trim(&mut self, budget: &mut Budget) {
        while budget.remains() && self.needs_trim() {
            budget.spend(1);
            match self.closed.last_mut().map(Queue::pop_oldest) {
                Some(Some(id)) => self.remove(id, false),
                Some(None) => drop(self.closed.pop()),
                None => self.trim_largest(),
            }
        }
    }

    fn trim_largest(&mut self) {
        let Some((rank, holder)) = self.by_size.pop_last() else { return };
        let Some(queue) = self.queues.get_mut(&holder) else { return };
        queue.rank = queue.true_rank();
        self.by_size.insert((queue.rank, holder));
        if queue.rank == rank {
            self.drop_oldest(holder);
        }
    }

    pub(crate) fn has_stale_rows(&self) -> bool {
        !self.changed.is_empty() || !self.obsolete_rows.is_empty()
    }

    /// Continues to write the changes, and returns whether all are written. Removals come first, so that two rows of a session
    /// never have the same packet identifier.
    pub(crate) fn save(&mut self, budget: &mut Budget, env: &mut dyn Env) -> bool {
        while budget.remains() {
            budget.spend(1);
            if let Some(key) = self.obsolete_rows.pop_front() {
                rows::remove(&key, env);
                continue;
            }
            let from = self.changed.pop_first().unwrap_or(self.saved_below);
            let Some((id, entry)) = self.entries.range(from..).next() else {
                self.saved_below = self.next_id;
                return true;
            };
            self.saved_below = self.saved_below.max(id + 1);
            if entry.is_durable
                && let Some(body) = self.bodies.get_mut(&entry.body)
            {
                if !std::mem::replace(&mut body.is_stored, true) {
                    budget.spend_on_bytes(rows::put(&Table::Bodies.key(entry.body), &body.publication, env));
                }
                budget.spend_on_bytes(rows::put(&Table::Entries.key(*id), entry, env));
            }
        }
        false
    }

    /// Adds a stored entry, and returns the size of its message. An entry of an incomplete checkpoint is refused, because its
    /// message is read from the log again.
    pub(crate) fn restore(&mut self, id: u64, entry: Entry, env: &dyn Env) -> Option<usize> {
        if id >= self.saved_below {
            return None;
        }
        if let hash_map::Entry::Vacant(vacant) = self.bodies.entry(entry.body) {
            let publication: Publication = rows::decode(env.get(&Table::Bodies.key(entry.body))?)?;
            self.body_bytes += publication.size();
            vacant.insert(Box::new(Body {
                publication,
                is_prepaid: false,
                revision: None,
                references: 0,
                is_stored: true,
            }));
        }
        let is_taken = entry.slot.is_some();
        self.insert(id, entry, is_taken);
        self.get(id).map(|(_, body)| body.publication.size())
    }
}

/// What a message counts in each queue that holds it.
fn weight(body: &Body) -> usize {
    body.publication.size() + 2 * OVERHEAD_BYTES
}
