//! The unacknowledged messages of each *holder*: a session or a shared group.
//!
//! A message has one body, and an entry for each holder. Both take their ids from one counter. They reach the state only if they
//! still exist at a checkpoint, so a subscriber that keeps up causes almost no writes.

mod runs;

use crate::holders::{Holders, Oldest, Queue};
use crate::limits::Budget;
use crate::mapping::Publication;
use crate::pages::Pages;
use crate::rows::{self, Table};
use base::FixedMap;
pub(crate) use runs::PageContent;
use serde::{Deserialize, Serialize};
use service::Env;
use std::collections::{BTreeMap, BTreeSet, VecDeque, hash_map};

/// What an entry and a body each count, besides the message.
const OVERHEAD_BYTES: usize = 128;

/// Identifies one value of a retained message.
pub(crate) type Revision = (u64, u64);

/// A session, and the id of an entry in shard 0, which has lent it to that session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct LoanId {
    pub(crate) session: u64,
    pub(crate) entry: u64,
}

/// The place of an entry in its session's window. In a group's queue, it names the member instead: see `lending`.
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
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) holder: u64,
    pub(crate) body: u64,
    pub(crate) options: Options,
    pub(crate) slot: Option<Slot>,
    pub(crate) is_durable: bool,
}

impl Entry {
    fn bytes(&self) -> usize {
        OVERHEAD_BYTES + size_of_val(&self.options.subscription_ids[..])
    }
}

pub(crate) struct Body {
    pub(crate) publication: Publication,
    /// Unix milliseconds; known for a message from the log. It follows the publication in the row, unless that is from 0.3.0.
    publish_time_ms: Option<u64>,
    revision: Option<Revision>,
    /// Callers of `add_body`, and entries.
    references: usize,
    entries: BTreeSet<u64>,
    /// The entry whose holder is charged for it.
    charged_entry: Option<u64>,
    is_stored: bool,
    /// It counts in [`Queues::reserved_bytes`].
    is_reserved: bool,
    /// It was read from a page, and a page is still charged for it. So it is not charged again when it is paged out.
    is_copy: bool,
}

impl Body {
    fn new(publication: Publication) -> Box<Self> {
        Box::new(Self {
            publication,
            publish_time_ms: None,
            revision: None,
            references: 0,
            entries: BTreeSet::new(),
            charged_entry: None,
            is_stored: false,
            is_reserved: false,
            is_copy: false,
        })
    }

    fn bytes(&self) -> usize {
        OVERHEAD_BYTES + self.publication.size()
    }

    /// Returns the bytes that were reserved for its row.
    fn end_reservation(&mut self) -> usize {
        if std::mem::take(&mut self.is_reserved) { self.bytes() } else { 0 }
    }

    /// Writes its row, unless that exists.
    fn store(&mut self, id: u64, budget: &mut Budget, env: &mut dyn Env) {
        if !std::mem::replace(&mut self.is_stored, true) {
            let row = (&self.publication, self.publish_time_ms);
            budget.spend_on_bytes(rows::put(&Table::Bodies.key(id), &row, env));
        }
    }
}

#[derive(Default)]
pub(crate) struct Queues {
    pub(crate) holders: Holders,
    pub(crate) pages: Pages,
    entries: BTreeMap<u64, Entry>,
    bodies: FixedMap<u64, Box<Body>>,
    /// The rows that the next checkpoint would add for bodies. They are charged in advance, because a checkpoint cannot be refused.
    pub(crate) reserved_bytes: usize,
    retained_bodies: BTreeMap<Revision, u64>,
    /// Unix milliseconds, and entries.
    by_expiry: BTreeSet<(u64, u64)>,
    /// Queues without a holder, whose entries are freed in slices.
    closed: Vec<Queue>,
    next_id: u64,
    /// Durable entries below this id are stored, unless they are in `changed`.
    saved_below: u64,
    changed: BTreeSet<u64>,
    /// Runs whose charge has changed since their row was written.
    changed_runs: BTreeSet<u64>,
    /// Holders whose entries from this id on become durable with the next checkpoint.
    becoming_durable: BTreeMap<u64, u64>,
    obsolete_rows: VecDeque<[u8; 9]>,
    pub(crate) dropped: u64,
    /// The holder of the last entry that was dropped.
    pub(crate) last_dropped_from: u64,
    pub(crate) expired: u64,
    /// Entries whose pages an operator has given up as lost.
    pub(crate) lost: u64,
    /// Borrowed entries, and the loans of those that have been removed, with whether a limit has dropped each.
    pub(crate) watched: BTreeMap<u64, LoanId>,
    pub(crate) removed: Vec<(LoanId, bool)>,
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

    /// The entries in memory.
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(crate) fn queue(&self, holder: u64) -> Option<&Queue> {
        self.holders.get(holder)
    }

    /// The first waiting entry, which may be in a page.
    pub(crate) fn front(&self, holder: u64) -> Option<u64> {
        self.queue(holder)?.first_waiting()
    }

    /// The publish time of a holder's oldest message.
    pub(crate) fn oldest_publish_time_ms(&self, holder: u64) -> Option<u64> {
        let queue = self.queue(holder)?;
        let firsts = queue.taken.first().into_iter().chain(queue.waiting.first());
        let in_memory = firsts.filter_map(|id| self.bodies.get(&self.entries.get(id)?.body)?.publish_time_ms);
        let runs = queue.paged.window.iter().chain(queue.paged.runs.values().next());
        in_memory.chain(runs.filter_map(|run| self.pages.run(*run)?.oldest_publish_time_ms)).min()
    }

    pub(crate) fn get(&self, id: u64) -> Option<(&Entry, &Body)> {
        let entry = self.entries.get(&id)?;
        Some((entry, self.bodies.get(&entry.body)?))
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
        let id = self.new_id();
        let mut body = Body::new(publication);
        body.revision = revision;
        body.references = 1;
        self.retained_bodies.extend(revision.zip(Some(id)));
        self.bodies.insert(id, body);
        id
    }

    /// Like `add_body`, for a message from the log.
    pub(crate) fn add_logged_body(&mut self, publication: Publication, publish_time_ms: u64) -> u64 {
        let id = self.add_body(publication, None);
        self.bodies.entry(id).and_modify(|body| body.publish_time_ms = Some(publish_time_ms));
        id
    }

    pub(crate) fn release_body(&mut self, id: u64) {
        let hash_map::Entry::Occupied(mut body) = self.bodies.entry(id) else { return };
        body.get_mut().references -= 1;
        if body.get().references == 0 {
            let mut body = body.remove();
            self.reserved_bytes -= body.end_reservation();
            if let Some(revision) = &body.revision {
                self.retained_bodies.remove(revision);
            }
            self.obsolete_rows.extend(body.is_stored.then(|| Table::Bodies.key(id)));
            if self.bodies.len().max(1024) < self.bodies.capacity() / 16 {
                self.bodies.shrink_to_fit();
            }
        }
    }

    /// Appends an entry, and drops the oldest ones if the queue is full.
    pub(crate) fn push(&mut self, entry: Entry, budget: &mut Budget) {
        let id = self.new_id();
        let holder = entry.holder;
        self.insert(id, entry, false);
        while self.queue(holder).is_some_and(Queue::is_over_limit) && self.drop_oldest(holder) {
            budget.spend(1);
        }
    }

    /// Appends a message that was not read from the log. `entry` gets the id of its body. Returns the id of the entry.
    pub(crate) fn push_unlogged(
        &mut self,
        publication: Publication,
        entry: impl FnOnce(u64) -> Entry,
        budget: &mut Budget,
    ) -> u64 {
        let body = self.add_body(publication, None);
        let id = self.next_id;
        self.push(entry(body), budget);
        self.release_body(body);
        id
    }

    /// Adds the loan to `removed` once the entry is gone.
    pub(crate) fn watch(&mut self, id: u64, loan: LoanId) {
        if self.entries.contains_key(&id) {
            self.watched.insert(id, loan);
        } else {
            self.removed.push((loan, false));
        }
    }

    /// Removes an entry, waiting or not, without reporting it.
    pub(crate) fn withdraw(&mut self, id: u64) {
        if let Some(queue) = self.entries.get(&id).and_then(|entry| self.holders.get_mut(entry.holder)) {
            queue.waiting.remove(&id);
        }
        self.watched.remove(&id);
        self.remove(id, false);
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
        body.entries.insert(id);
        if entry.is_durable && !body.is_stored && !body.is_reserved {
            body.is_reserved = true;
            self.reserved_bytes += body.bytes();
        }
        self.holders.add_entry(entry.holder, id, is_taken, entry.bytes() + body.bytes());
        let is_charged = *body.charged_entry.get_or_insert(id) == id;
        self.holders.charge(entry.holder, entry.bytes() + if is_charged { body.bytes() } else { 0 });
        self.by_expiry.extend(body.publication.expires_at_ms.map(|at| (at, id)));
        self.entries.insert(id, entry);
    }

    /// Takes out an entry that is not waiting. The caller releases its body.
    fn extract(&mut self, id: u64, is_delivered: bool) -> Option<Entry> {
        let entry = self.entries.remove(&id)?;
        let body = self.bodies.get_mut(&entry.body)?;
        body.entries.remove(&id);
        if let Some(at) = body.publication.expires_at_ms {
            self.by_expiry.remove(&(at, id));
        }
        let bytes = entry.bytes() + body.bytes();
        if self.holders.loaded_bytes > 0 {
            self.holders.discount_loaded(entry.holder, bytes);
        }
        if let Some(queue) = self.holders.get_mut(entry.holder) {
            queue.taken.remove(&id);
            queue.bytes -= bytes;
            queue.completed_bytes += if is_delivered { bytes as u64 } else { 0 };
        }
        self.holders.refund(entry.holder, entry.bytes());
        if body.charged_entry == Some(id) {
            self.holders.refund(entry.holder, body.bytes());
            body.charged_entry = body.entries.last().copied();
            if let Some(next) = body.charged_entry.and_then(|next| self.entries.get(&next)) {
                self.holders.charge(next.holder, body.bytes());
            }
        }
        Some(entry)
    }

    /// Marks the first waiting entry as being in a window, unless a run must be read first.
    pub(crate) fn take(&mut self, holder: u64) -> Option<u64> {
        let queue = self.holders.get_mut(holder).filter(|queue| queue.blocking_run().is_none())?;
        let id = queue.waiting.pop_first()?;
        queue.taken.insert(id);
        Some(id)
    }

    /// Undoes `take`, and returns the holder.
    pub(crate) fn put_back(&mut self, id: u64) -> Option<u64> {
        let entry = self.entries.get(&id)?;
        self.holders.get_mut(entry.holder)?.taken.take(&id)?;
        self.holders.add_entry(entry.holder, id, false, 0);
        self.by_expiry.extend(self.bodies.get(&entry.body)?.publication.expires_at_ms.map(|at| (at, id)));
        Some(entry.holder)
    }

    /// Moves a taken entry from a group to a member. It keeps its row, so the move is atomic.
    pub(crate) fn transfer(&mut self, id: u64, holder: u64, options: Options, is_durable: bool) {
        let Some(Entry { body, is_durable: was_durable, .. }) = self.extract(id, true) else { return };
        self.insert(id, Entry { holder, body, options, slot: None, is_durable }, true);
        self.release_body(body);
        self.obsolete_rows.extend((was_durable && !is_durable).then(|| Table::Entries.key(id)));
    }

    pub(crate) fn set_slot(&mut self, id: u64, slot: impl Into<Option<Slot>>) {
        let Some(entry) = self.entries.get_mut(&id) else { return };
        entry.slot = slot.into();
        if entry.is_durable && id < self.saved_below {
            self.changed.insert(id);
        }
    }

    /// Has the next checkpoint store the QoS 1 and 2 entries that a holder has already.
    pub(crate) fn make_durable(&mut self, holder: u64) {
        self.becoming_durable.insert(holder, 0);
    }

    /// One step of [`Self::make_durable`].
    fn make_next_durable(&mut self, holder: u64, from: u64) -> Option<()> {
        let queue = self.holders.get(holder)?;
        let id = *[&queue.waiting, &queue.taken].into_iter().filter_map(|ids| ids.range(from..).next()).min()?;
        self.becoming_durable.insert(holder, id + 1);
        self.make_entry_durable(id)
    }

    pub(crate) fn make_entry_durable(&mut self, id: u64) -> Option<()> {
        let entry = self.entries.get_mut(&id).filter(|entry| !entry.is_durable && entry.options.qos > 0)?;
        entry.is_durable = true;
        self.changed.extend((id < self.saved_below).then_some(id));
        Some(())
    }

    /// Removes an entry that is not waiting.
    pub(crate) fn remove(&mut self, id: u64, is_delivered: bool) {
        let Some(entry) = self.extract(id, is_delivered) else { return };
        self.removed.extend(self.watched.remove(&id).map(|loan| (loan, false)));
        if entry.is_durable && id < self.saved_below {
            self.changed.remove(&id);
            self.obsolete_rows.push_back(Table::Entries.key(id));
        }
        self.release_body(entry.body);
    }

    pub(crate) fn count_drops(&mut self, holder: u64, count: u64) {
        self.dropped += count;
        self.last_dropped_from = holder;
        if let Some(queue) = self.holders.get_mut(holder) {
            queue.dropped += count;
        }
    }

    fn drop_oldest(&mut self, holder: u64) -> bool {
        let count = match self.holders.get_mut(holder).and_then(Queue::pop_oldest) {
            Some(Oldest::Entry(id)) => {
                self.removed.extend(self.watched.remove(&id).map(|loan| (loan, true)));
                self.remove(id, false);
                1
            }
            Some(Oldest::Run(id)) => self.discard_run(id),
            None => return false,
        };
        self.count_drops(holder, count);
        true
    }

    fn count_expired(&mut self, holder: u64) {
        self.expired += 1;
        if let Some(queue) = self.holders.get_mut(holder) {
            queue.expired += 1;
        }
    }

    /// An entry in a window stays, because its client may have got it.
    fn expire(&mut self, id: u64) {
        let Some(holder) = self.entries.get(&id).map(|entry| entry.holder) else { return };
        let was_waiting = self.holders.get_mut(holder).is_some_and(|queue| queue.waiting.remove(&id));
        if was_waiting {
            self.count_expired(holder);
            self.remove(id, false);
        }
    }

    pub(crate) fn close(&mut self, holder: u64) {
        self.closed.extend(self.holders.remove(holder));
    }

    /// When `trim` has work, in Unix milliseconds.
    pub(crate) fn next_trim_ms(&self) -> Option<u64> {
        let is_due = !self.closed.is_empty() || self.holders.is_over_limit();
        if is_due { Some(0) } else { self.by_expiry.first().map(|(at, _)| *at) }
    }

    /// Frees closed queues and expired entries. Only after that does it drop entries at a limit of the namespace.
    pub(crate) fn trim(&mut self, now_ms: u64, budget: &mut Budget) {
        while budget.remains() && self.next_trim_ms().is_some_and(|at| at <= now_ms) {
            budget.spend(1);
            if let Some(queue) = self.closed.last_mut() {
                match queue.pop_oldest() {
                    Some(Oldest::Entry(id)) => self.remove(id, false),
                    Some(Oldest::Run(id)) => _ = self.discard_run(id),
                    None => drop(self.closed.pop()),
                }
            } else if let Some(&(at, id)) = self.by_expiry.first().filter(|(at, _)| *at <= now_ms) {
                self.by_expiry.remove(&(at, id));
                self.expire(id);
            } else if let Some(holder) = self.holders.choose_for_drop() {
                self.drop_oldest(holder);
            }
        }
    }

    pub(crate) fn has_stale_rows(&self) -> bool {
        !self.changed.is_empty() || !self.changed_runs.is_empty() || !self.obsolete_rows.is_empty()
    }

    /// Continues to write the changes, and returns whether all are written. Removals come first, so that two rows of a session
    /// never have the same packet identifier.
    pub(crate) fn save(&mut self, budget: &mut Budget, env: &mut dyn Env) -> bool {
        while budget.remains() {
            budget.spend(1);
            if let Some(key) = self.obsolete_rows.pop_front() {
                // A body can have returned from a page.
                let body = rows::split_key(&key).filter(|_| Table::of(&key) == Some(Table::Bodies));
                if !body.is_some_and(|(id, _)| self.has_body(id)) {
                    rows::remove(&key, env);
                }
                continue;
            }
            if let Some(id) = self.changed_runs.pop_first() {
                if let Some(run) = self.pages.run(id) {
                    rows::put(&Table::Runs.key(id), run, env);
                }
                continue;
            }
            if let Some((holder, from)) = self.becoming_durable.pop_first() {
                self.make_next_durable(holder, from);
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
                self.reserved_bytes -= body.end_reservation();
                body.store(entry.body, budget, env);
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
            let (publication, rest) = postcard::take_from_bytes(env.get(&Table::Bodies.key(entry.body))?).ok()?;
            let body = vacant.insert(Body::new(publication));
            body.is_stored = true;
            body.publish_time_ms = rows::decode::<Option<u64>>(rest).flatten();
        }
        let is_taken = entry.slot.is_some();
        self.insert(id, entry, is_taken);
        self.get(id).map(|(_, body)| body.publication.size())
    }
}
