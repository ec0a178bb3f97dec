//! Message deduplication state: per producer name, ensures that a sequence id is stored at most once.
//!
//! Tracks the highest sequence id pushed to the log and the highest durable one. [`Dedup::observe`] is called for each entry that
//! becomes durable, with the sequence ids of its send command, and [`Dedup::replay`] for entries after the last checkpoint when
//! the topic opens. Replicated entries count too ([`Dedup::push_replicated`]), so a producer that moves here continues its
//! sequence.
//!
//! **Invariants**
//! - I1  `persisted ≤ pushed`; both only grow until [`Dedup::forget_unpersisted`].
//! - I2  a sequence id at or below `persisted` was stored; one between the two is in flight.
//! - I3  chunks of one message share a sequence id; only the last chunk advances it, the others advance the chunk id.
//! - I4  at most [`PRODUCERS_MAX`] names of at most [`NAME_BYTES_MAX`] each are tracked. The longest-idle one is evicted first,
//!   and the caller expires all that are idle for a given time.
//! - I5  while a producer is connected here, sequence ids from other regions are ignored: it got its last id when it connected,
//!   and everything that it sent since is new. Two producers with one name in two regions never drop each other's messages.
//! - I6  a stored entry was new at the time. A replayed local entry with an already passed id shows that the sequence restarted:
//!   the name had expired, deduplication was off, or [`Dedup::rewind_if_reused`] accepted it.
//! - I7  a reconnecting producer may have got its last id from a region that lacked some of our entries. Its first new message
//!   then lowers both ids, which is the one exception to I1.
//! - I8  a late message can be published between its producer's connection and its resend. Despite I5, it then counts for a message
//!   that is not newer, until the producer has sent a new one.

mod history;

pub use history::Arrival;

use history::History;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Producer names remembered per topic.
const PRODUCERS_MAX: usize = 10_000;
/// Longest tracked producer name or chunked message uuid. Local producers never have longer names.
pub const NAME_BYTES_MAX: usize = 320;

/// The message fields that deduplication uses.
#[derive(Clone, Copy, Debug)]
pub struct Sequence<'a> {
    pub producer: &'a str,
    /// The highest sequence id of the batch, or the message's own.
    pub highest: u64,
    /// Unix milliseconds by the producer's clock; a resend keeps it.
    pub published_ms: u64,
    pub chunk: Option<Chunk<'a>>,
}

/// A chunk of a chunked message.
#[derive(Clone, Copy, Debug)]
pub struct Chunk<'a> {
    pub uuid: &'a str,
    pub id: i32,
    pub count: i32,
}

impl Chunk<'_> {
    fn is_last(&self) -> bool {
        self.id + 1 >= self.count
    }
}

/// Whether a message is new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DedupResult {
    New,
    /// Already stored, or being stored by an earlier in-flight publish.
    Duplicate,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct ProducerState {
    pushed: Option<u64>,
    persisted: Option<u64>,
    /// Unfinished chunked message: uuid and highest chunk id seen.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    chunk: Option<(String, i32)>,
    /// Publish time of that message: a restarted producer may give its uuid to another one.
    #[serde(skip)]
    chunk_ms: u64,
    /// I5: the highest sequence id replicated from another region since the producer connected here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    aside: Option<u64>,
    /// The latest publish time among those entries.
    #[serde(skip)]
    aside_ms: u64,
    /// Publish time of the first new message of the connected producer.
    #[serde(skip)]
    first_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "History::is_empty")]
    history: History,
    /// The name was used in two regions at once, so only local messages count.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    shared: bool,
    /// Logical time of the last access, for eviction (I4).
    touched: u64,
    /// Time of the last stored message or disconnect, in Unix milliseconds. Not saved: it restarts when the topic opens.
    #[serde(skip)]
    seen_ms: u64,
}

impl ProducerState {
    /// Whether one of its messages is pushed but not yet durable.
    fn is_in_flight(&self) -> bool {
        self.pushed != self.persisted
    }

    fn has_chunk(&self, chunk: Chunk<'_>, published_ms: u64) -> bool {
        self.chunk_ms == published_ms
            && self.chunk.as_ref().is_some_and(|(uuid, id)| uuid == chunk.uuid && chunk.id <= *id)
    }

    fn record_chunk(&mut self, chunk: Chunk<'_>, published_ms: u64) {
        self.chunk = Some((chunk.uuid.to_owned(), chunk.id));
        self.chunk_ms = published_ms;
    }
}

/// The deduplication state of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dedup {
    producers: BTreeMap<String, ProducerState>,
    clock: u64,
}

impl Dedup {
    /// Takes the producers of which `other` has stored later messages, up to the limit. True if there are any.
    pub(crate) fn adopt(&mut self, other: Self) -> bool {
        let mut has_changed = false;
        for (name, state) in other.producers {
            let is_later = match self.producers.get(&name) {
                Some(own) => own.persisted < state.persisted,
                None => self.producers.len() < PRODUCERS_MAX,
            };
            if is_later {
                self.clock += 1;
                self.producers.insert(name, ProducerState { touched: self.clock, ..state });
                has_changed = true;
            }
        }
        has_changed
    }

    pub(crate) fn producer_count(&self) -> usize {
        self.producers.len()
    }

    /// Checks a message and, if it is new, records it as in flight.
    pub fn push(&mut self, sequence: Sequence<'_>) -> DedupResult {
        let Some(state) = self.touch(sequence) else { return DedupResult::New };
        if state.pushed.is_some_and(|pushed| sequence.highest <= pushed) {
            return DedupResult::Duplicate;
        }
        if let Some(chunk) = sequence.chunk
            && !chunk.is_last()
        {
            if state.has_chunk(chunk, sequence.published_ms) {
                return DedupResult::Duplicate;
            }
            state.record_chunk(chunk, sequence.published_ms); // I3
        } else {
            state.pushed = Some(sequence.highest);
            state.chunk = None;
        }
        state.first_ms.get_or_insert(sequence.published_ms);
        DedupResult::New
    }

    /// Called before [`Dedup::push`] for a producer that has reconnected to a replicated topic (I7). `was_delayed` says whether
    /// another region may have lacked an entry.
    pub fn rewind_if_reused(&mut self, sequence: Sequence<'_>, was_delayed: impl FnOnce(Arrival) -> bool) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.first_ms.is_none()
            && state.pushed >= Some(sequence.highest)
            && state.history.suggests_reuse(sequence.highest, sequence.published_ms, was_delayed)
        {
            let before = sequence.highest.checked_sub(1);
            state.pushed = before;
            state.persisted = before;
            state.chunk = None;
        }
    }

    /// Called before [`Dedup::push`] for a producer that has reconnected to the primary of exact copies (I8).
    pub(crate) fn count_late_if_resent(&mut self, sequence: Sequence<'_>) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.first_ms.is_none()
            && state.aside >= Some(sequence.highest)
            && state.aside_ms >= sequence.published_ms
        {
            self.producer_connected(sequence.producer);
        }
    }

    /// Called when a producer connects: it continues after everything stored here so far.
    pub fn producer_connected(&mut self, producer: &str) {
        if let Some(state) = self.producers.get_mut(producer) {
            let aside = state.aside.take();
            if aside > state.pushed {
                state.history.record_late();
            }
            state.first_ms = None;
            state.persisted = state.persisted.max(aside);
            state.pushed = state.pushed.max(aside);
        }
    }

    /// Records a replicated entry, which is never rejected for its sequence id. Returns whether that id counts here.
    pub fn push_replicated(&mut self, sequence: Sequence<'_>, is_connected: bool) -> bool {
        let Some(state) = self.touch(sequence) else { return false };
        if state.shared {
            return false;
        }
        if is_connected {
            if sequence.chunk.is_none_or(|chunk| chunk.is_last()) {
                state.aside = state.aside.max(Some(sequence.highest)); // I5
                state.aside_ms = state.aside_ms.max(sequence.published_ms);
                state.history.record(sequence.highest, sequence.published_ms);
            }
            return false;
        }
        self.push(sequence);
        true
    }

    /// Whether a local message proves that the name is used in two regions at once: its sequence id was also replicated here
    /// since the producer connected. True once per name. Entries published before this producer's first message belong to a
    /// previous instance and are ignored.
    pub fn detect_name_conflict(&mut self, sequence: Sequence<'_>) -> bool {
        let Some(state) = self.producers.get_mut(sequence.producer) else { return false };
        let is_new = state.pushed.is_none_or(|pushed| sequence.highest > pushed);
        let was_replicated = state.aside.is_some_and(|aside| sequence.highest <= aside);
        if !is_new || !was_replicated {
            return false;
        }

        let first_ms = state.first_ms.unwrap_or(sequence.published_ms);
        state.aside = None;
        state.shared = state.aside_ms >= first_ms;
        state.shared
    }

    /// Replays an entry from another region.
    pub fn replay_replicated(&mut self, sequence: Sequence<'_>) {
        if !self.producers.get(sequence.producer).is_some_and(|state| state.shared) {
            self.observe(sequence, 0);
        }
    }

    /// Replays an entry that was published here.
    pub fn replay(&mut self, sequence: Sequence<'_>) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.persisted.is_some_and(|persisted| sequence.highest <= persisted)
        {
            state.pushed = None;
            state.persisted = None;
            state.chunk = None; // I6
        }
        self.observe(sequence, 0);
    }

    /// Records an entry that became durable.
    pub fn observe(&mut self, sequence: Sequence<'_>, stored_ms: u64) {
        let Some(state) = self.touch(sequence) else { return };
        state.seen_ms = state.seen_ms.max(stored_ms);
        if let Some(chunk) = sequence.chunk
            && !chunk.is_last()
        {
            if state.pushed < Some(sequence.highest) && !state.has_chunk(chunk, sequence.published_ms) {
                state.record_chunk(chunk, sequence.published_ms);
            }
            return;
        }
        state.history.record(sequence.highest, sequence.published_ms);
        state.persisted = state.persisted.max(Some(sequence.highest)); // I2
        state.pushed = state.pushed.max(state.persisted);
        assert!(state.persisted <= state.pushed, "Dedup I1: persisted <= pushed");
    }

    /// Follows [`Dedup::observe`] or a replay: where the entry came from, and when it was stored here.
    pub(crate) fn record_arrival(&mut self, sequence: Sequence<'_>, arrival: Arrival, stored_ms: u64) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.persisted == Some(sequence.highest)
        {
            state.history.record_highest(arrival, stored_ms.saturating_sub(sequence.published_ms));
        }
    }

    /// Whether the highest sequence id of a producer name is not durable yet.
    pub(crate) fn is_in_flight(&self, producer: &str) -> bool {
        self.producers.get(producer).is_some_and(ProducerState::is_in_flight)
    }

    /// The highest durable sequence id of a producer name.
    pub fn last_persisted(&self, producer: &str) -> Option<u64> {
        self.producers.get(producer).and_then(|state| state.persisted)
    }

    /// [`Self::last_persisted`] of all names.
    pub(crate) fn all_persisted(&self) -> BTreeMap<String, u64> {
        self.producers.iter().filter_map(|(name, state)| Some((name.clone(), state.persisted?))).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.producers.is_empty()
    }

    /// Starts the idle time of a name whose producer disconnected.
    pub fn record_disconnect(&mut self, producer: &str, now_ms: u64) {
        if let Some(state) = self.producers.get_mut(producer) {
            state.seen_ms = state.seen_ms.max(now_ms);
        }
    }

    /// Called when the topic opens: all producers count as just disconnected.
    pub(crate) fn record_all_disconnected(&mut self, now_ms: u64) {
        for state in self.producers.values_mut() {
            state.seen_ms = now_ms;
        }
    }

    /// Forgets names unused since `until_ms`, and returns since when the next one has been idle. Keeps producers that are
    /// connected or have messages in flight, because they may resend.
    pub fn forget_idle(&mut self, until_ms: u64, is_connected: impl Fn(&str) -> bool) -> Option<u64> {
        let mut next = None;
        self.producers.retain(|name, state| {
            if is_connected(name) {
                return true;
            }
            if state.seen_ms <= until_ms && !state.is_in_flight() {
                return false;
            }
            next = Some(next.map_or(state.seen_ms, |next: u64| next.min(state.seen_ms)));
            true
        });
        next
    }

    /// Forgets all names, when deduplication is enabled or disabled.
    pub(crate) fn clear(&mut self) {
        self.producers.clear();
    }

    /// Forgets the half of the names that has been idle for longest.
    pub(crate) fn evict_idle_half(&mut self) {
        let mut touched: Vec<u64> = self.producers.values().map(|state| state.touched).collect();
        touched.sort_unstable();
        let middle = touched.get(touched.len() / 2).copied().unwrap_or(0);
        self.producers.retain(|_, state| state.touched > middle);
    }

    /// Keeps only the durable state, after adds with an unknown outcome. The log is replayed next.
    pub fn forget_unpersisted(&mut self) {
        for state in self.producers.values_mut() {
            state.pushed = state.persisted;
            state.chunk = None;
        }
    }

    /// The state of a message's producer; `None` if its name or uuid is too long to track (I4).
    fn touch(&mut self, sequence: Sequence<'_>) -> Option<&mut ProducerState> {
        let uuid_bytes = sequence.chunk.map_or(0, |chunk| chunk.uuid.len());
        if sequence.producer.len().max(uuid_bytes) > NAME_BYTES_MAX {
            return None;
        }
        self.clock += 1;
        if !self.producers.contains_key(sequence.producer) && self.producers.len() >= PRODUCERS_MAX {
            let oldest = self.producers.iter().min_by_key(|(_, state)| state.touched).map(|(name, _)| name.clone());
            if let Some(name) = oldest {
                self.producers.remove(&name);
            }
        }
        let clock = self.clock;
        let state = self.producers.entry(sequence.producer.to_owned()).or_default();
        state.touched = clock;
        Some(state)
    }
}

#[cfg(test)]
mod tests;
