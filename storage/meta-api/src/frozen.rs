//! A copy-on-write view of the state at one revision, read in chunks while the state keeps changing.
//!
//! Nothing is copied when the view is created. The caller passes each request to the view before applying it, and the view
//! preserves the unread values that the request may change. So a snapshot of a large state blocks nothing and is never in memory
//! as a whole.
//!
//! **States**  reading → done
//!
//! **Invariants**
//! - I1  the view yields the state as of its creation: each item once, in key order.
//!
//! **Out of scope**  Scheduling the reads (`meta::storage::state_machine`).
//!
//! **Tests**  `frozen/tests.rs` against a copy of the state.

use crate::snapshot::{encoded_bytes, put_head, put_item};
use crate::{MetaRequest, MetaState, Versioned, Write};
use bytes::{BufMut, BytesMut};
use std::collections::BTreeMap;
use std::ops::Bound;

/// A chunk ends with the item that reaches this size.
const CHUNK_BYTES: usize = 256 << 10;

/// A point-in-time view of a [`MetaState`].
#[derive(Debug)]
pub struct FrozenView {
    revision: u64,
    /// Count and bytes of the items when the view was created.
    len: usize,
    bytes: u64,
    /// Count of the items read, up to `end`, and the checksum of all bytes emitted.
    read: usize,
    crc: u32,
    end: Option<String>,
    is_done: bool,
    /// Original values of changed keys after `end`; `None` for a key that did not exist.
    before: BTreeMap<String, Option<Versioned>>,
}

impl FrozenView {
    /// A view of the state as it is now.
    pub fn new(state: &MetaState) -> Self {
        Self {
            revision: state.revision(),
            len: state.len(),
            bytes: state.bytes(),
            read: 0,
            crc: 0,
            end: None,
            is_done: false,
            before: BTreeMap::new(),
        }
    }

    /// Preserves the values that the request may change. Call before the state applies it.
    pub fn preserve(&mut self, state: &MetaState, request: &MetaRequest) {
        match request {
            MetaRequest::Get { .. } | MetaRequest::Range { .. } => (),
            MetaRequest::Reserve { key, by: _ } => self.preserve_key(state, key),
            MetaRequest::Txn { compare: _, writes } => {
                for Write::Put { key, .. } | Write::Delete { key } in writes {
                    self.preserve_key(state, key);
                }
            }
        }
    }

    fn preserve_key(&mut self, state: &MetaState, key: &str) {
        let is_read = self.is_done || self.end.as_deref().is_some_and(|end| key <= end);
        if !is_read && !self.before.contains_key(key) {
            self.before.insert(key.to_owned(), state.get(key).cloned());
        }
    }

    /// Appends about `items_max` more items to `out`, fewer of large ones; `true` when all are read.
    /// All that was appended is then what [`MetaState::to_snapshot`] would have given when the view was made.
    pub fn read_next(&mut self, state: &MetaState, items_max: usize, out: &mut BytesMut) -> bool {
        if self.is_done {
            return true;
        }
        let start = self.end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        let mut live = state.items.range::<str, _>((start, Bound::Unbounded));
        let mut chunk = Vec::new();
        let mut bytes = 0;
        while chunk.len() < items_max.max(1)
            && bytes < CHUNK_BYTES
            && let Some((key, item)) = live.next()
        {
            bytes += key.len() + item.value.len();
            chunk.push((key.as_str(), item));
        }
        let mut chunk: BTreeMap<&str, &Versioned> = chunk.into_iter().collect();
        let end = chunk.last_key_value().map(|(key, _)| (*key).to_owned());
        self.is_done = live.next().is_none();
        let before = self.take_before(end.as_deref());
        for (key, item) in &before {
            match item {
                Some(item) => chunk.insert(key, item),
                None => chunk.remove(key.as_str()),
            };
        }
        let from = out.len();
        if self.end.is_none() {
            put_head(out, self.revision, self.len);
        }
        self.read += chunk.len();
        chunk.into_iter().for_each(|(key, item)| put_item(out, key, item));
        self.crc = crc32c::crc32c_append(self.crc, &out[from..]);
        if self.is_done {
            out.put_u32_le(self.crc);
        }
        self.end = end;
        assert!(!self.is_done || self.read == self.len, "FrozenView I1: the view yields the state as of its creation");
        self.is_done
    }

    /// Takes the preserved values up to `end`, or all of them at the end of the state.
    fn take_before(&mut self, end: Option<&str>) -> BTreeMap<String, Option<Versioned>> {
        let Some(end) = end.filter(|_| !self.is_done) else { return std::mem::take(&mut self.before) };
        let mut rest = self.before.split_off(end);
        let at_end = rest.remove_entry(end);
        let mut taken = std::mem::replace(&mut self.before, rest);
        taken.extend(at_end);
        taken
    }

    /// Total bytes that [`Self::read_next`] emits.
    pub fn snapshot_bytes(&self) -> u64 {
        encoded_bytes(self.len, self.bytes)
    }
}

#[cfg(test)]
mod tests;
