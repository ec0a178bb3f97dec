//! What a topic remembers of each producer name so that a sequence id is stored at most once.
//!
//! **What**  Per producer name the highest sequence id handed to the log and the highest that is durable. [`Dedup::observe`] is
//! called for each entry that becomes durable, with the numbers of the command that brought it, and [`Dedup::replay`] for those
//! behind the last checkpoint when the topic opens. Entries of other regions count as well ([`Dedup::push_replicated`]): a producer
//! that moves here goes on where it was there.
//!
//! **Invariants**
//! - I1  `persisted ≤ pushed`, both only grow until [`Dedup::forget_unpersisted`].
//! - I2  a sequence id at or below `persisted` was stored; one between the two is under way.
//! - I3  chunks of one message share a sequence id; only the last chunk moves the numbers, the others move the chunk id.
//! - I4  at most [`PRODUCERS_MAX`] names are remembered, each of at most [`NAME_BYTES_MAX`]; the one idle for the longest is
//!   forgotten first, and all that are idle for as long as the caller says.
//! - I5  while a producer is connected here, no number from another region counts: it was told where it was when it came, and
//!   what it has numbered since is new. Two producers of one name in two regions lose nothing to each other.
//! - I6  what was stored was new then: an entry of this region that is replayed with a number that its name had passed shows that the
//!   name had been forgotten, or that nobody looked at numbers, and that they began anew. So does one that [`Dedup::rewind_if_reused`] let in.
//! - I7  a producer that reconnects may have got its numbers from a region that lacked some of ours. Its first new message then
//!   lowers both numbers, which is the one exception to I1.

mod history;

pub(crate) use history::Arrival;

use history::History;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Producer names remembered per topic.
const PRODUCERS_MAX: usize = 10_000;
/// Longest name of a producer, or of a chunked message, that is remembered. Producers here are never called longer.
const NAME_BYTES_MAX: usize = 320;

/// The part of a message that deduplication looks at.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sequence<'a> {
    pub producer: &'a str,
    /// The highest sequence id of the batch, or the message's own.
    pub highest: u64,
    /// Unix milliseconds by the producer's clock; a resend keeps it.
    pub published_ms: u64,
    pub chunk: Option<Chunk<'a>>,
}

/// A piece of a chunked message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Chunk<'a> {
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
pub(crate) enum DedupResult {
    New,
    /// Stored already, or being stored by a publish that is under way before this one.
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
    /// I5: the highest number that came from another region since the producer is connected here.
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
    /// Producers of this name published in two regions at once: only what was published here counts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    shared: bool,
    /// Number of the entry that touched it last, for I4.
    touched: u64,
    /// When something of it was last stored, or its producer left, Unix milliseconds. Not saved: a topic that opens begins anew.
    #[serde(skip)]
    seen_ms: u64,
}

impl ProducerState {
    /// Whether something of it is on its way to the log.
    fn is_in_flight(&self) -> bool {
        self.pushed != self.persisted
    }

    fn has_chunk(&self, chunk: Chunk<'_>, published_ms: u64) -> bool {
        self.chunk_ms == published_ms
            && self.chunk.as_ref().is_some_and(|(uuid, id)| uuid == chunk.uuid && chunk.id <= *id)
    }

    fn record_chunk(&mut self, chunk: Chunk<'_>, published_ms: u64) {
        (self.chunk, self.chunk_ms) = (Some((chunk.uuid.to_owned(), chunk.id)), published_ms);
    }
}

/// The deduplication state of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Dedup {
    producers: BTreeMap<String, ProducerState>,
    clock: u64,
}

impl Dedup {
    /// Decides about a message and, when it is new, remembers it as under way.
    pub(crate) fn push(&mut self, sequence: Sequence<'_>) -> DedupResult {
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
            (state.pushed, state.chunk) = (Some(sequence.highest), None);
        }
        state.first_ms.get_or_insert(sequence.published_ms);
        DedupResult::New
    }

    /// Called before [`Dedup::push`] for a producer that has reconnected to a replicated topic (I7). `was_delayed` says whether
    /// another region may have lacked an entry.
    pub(crate) fn rewind_if_reused(&mut self, sequence: Sequence<'_>, was_delayed: impl FnOnce(Arrival) -> bool) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.first_ms.is_none()
            && state.pushed >= Some(sequence.highest)
            && state.history.suggests_reuse(sequence.highest, sequence.published_ms, was_delayed)
        {
            let before = sequence.highest.checked_sub(1);
            (state.pushed, state.persisted, state.chunk) = (before, before, None);
        }
    }

    /// A producer connects: it goes on behind everything that is here by now.
    pub(crate) fn producer_connected(&mut self, producer: &str) {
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

    /// Another region's entry is being stored; it is never refused for its number. Answers whether the number counts here.
    pub(crate) fn push_replicated(&mut self, sequence: Sequence<'_>, is_connected: bool) -> bool {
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

    /// Whether a message that is published here proves that the name is used in two regions at once: it has a number that came
    /// from there since its producer is connected. True once for each name. Entries published before this producer's first message
    /// are a previous instance's, and are disregarded.
    pub(crate) fn detect_name_conflict(&mut self, sequence: Sequence<'_>) -> bool {
        let Some(state) = self.producers.get_mut(sequence.producer) else { return false };
        let is_new = state.pushed.is_none_or(|pushed| sequence.highest > pushed);
        let found = is_new && state.aside.is_some_and(|aside| sequence.highest <= aside);
        if !found {
            return false;
        }
        state.aside = None;
        state.shared = state.aside_ms >= state.first_ms.unwrap_or(sequence.published_ms);
        state.shared
    }

    /// An entry of another region is found while the log is replayed.
    pub(crate) fn replay_replicated(&mut self, sequence: Sequence<'_>) {
        if !self.producers.get(sequence.producer).is_some_and(|state| state.shared) {
            self.observe(sequence, 0);
        }
    }

    /// An entry that was published here is found while the log is replayed.
    pub(crate) fn replay(&mut self, sequence: Sequence<'_>) {
        if let Some(state) = self.producers.get_mut(sequence.producer)
            && state.persisted.is_some_and(|persisted| sequence.highest <= persisted)
        {
            (state.pushed, state.persisted, state.chunk) = (None, None, None); // I6
        }
        self.observe(sequence, 0);
    }

    /// An entry is durable.
    pub(crate) fn observe(&mut self, sequence: Sequence<'_>, stored_ms: u64) {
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
    pub(crate) fn last_persisted(&self, producer: &str) -> Option<u64> {
        self.producers.get(producer).and_then(|state| state.persisted)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.producers.is_empty()
    }

    /// The producer of this name leaves.
    pub(crate) fn record_disconnect(&mut self, producer: &str, now_ms: u64) {
        if let Some(state) = self.producers.get_mut(producer) {
            state.seen_ms = state.seen_ms.max(now_ms);
        }
    }

    /// The topic opens: its producers left a moment ago.
    pub(crate) fn record_all_disconnected(&mut self, now_ms: u64) {
        self.producers.values_mut().for_each(|state| state.seen_ms = now_ms);
    }

    /// Forgets names that nobody has used since `until_ms`; answers since when the next one has been idle. A producer that is
    /// connected, or of which something is under way, may send again what it sent before.
    pub(crate) fn forget_idle(&mut self, until_ms: u64, is_connected: impl Fn(&str) -> bool) -> Option<u64> {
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

    /// Forgets all names: nobody looks at numbers any more, or begins to.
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

    /// The log was given up with adds of unknown outcome: only what is durable counts (the log is replayed next).
    pub(crate) fn forget_unpersisted(&mut self) {
        for state in self.producers.values_mut() {
            state.pushed = state.persisted;
            state.chunk = None;
        }
    }

    /// What is known of the producer of a message; `None`: its names are too long to be kept (I4).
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
