//! The pure state machine of the metadata store.
//!
//! A sorted map of keys to versioned values. [`MetaState::apply`] depends only on the state and the request, so all replicas that
//! apply the same requests in the same order are identical, byte for byte.
//!
//! **States**  None: every request is applied at once.
//!
//! **Invariants**
//! - I1  a transaction applies wholly or not at all.
//! - I2  a key's version is the revision of its last put; revisions grow by one per committed transaction with writes.
//! - I3  the events of one revision are emitted together, in write order, and none is omitted.
//! - I4  `bytes` is the sum of the lengths of all keys and values.
//!
//! **Out of scope**  Where the items are (`items`, `paged`), ordering requests (`meta`), watch queues, durability.
//!
//! **Tests**  `state/tests.rs`: every request against a reference model; `chaos/sim` runs the region on it.

use crate::items::{Items, MemoryItems, ReadError, scan_map};
use crate::limits::{RANGE_BYTES_MAX, RANGE_ITEMS_MAX, STATE_BYTES_MAX, check_limits, len_u64, put_bytes};
use crate::snapshot::format::{Header, encode_item};
use crate::{Compare, MetaEvent, MetaRequest, MetaResponse, Versioned, Write};
use bytes::{BufMut, Bytes, BytesMut};
use std::convert::Infallible;
use std::ops::Bound;

/// Bytes of a snapshot that are gathered for one write.
const SNAPSHOT_PART_BYTES: usize = 1 << 20;

/// All keys with their values and versions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetaState<I = MemoryItems> {
    pub(crate) items: I,
    pub(crate) revision: u64,
    pub(crate) len: usize,
    pub(crate) bytes: u64,
}

impl MetaState {
    /// An empty store in memory, at revision 0.
    pub fn new() -> Self {
        Self::default()
    }

    pub fn get(&self, key: &str) -> Option<&Versioned> {
        self.items.get(key)
    }

    /// Keys that start with `prefix`, in order.
    pub fn iter_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a Versioned)> {
        scan_map(&self.items, prefix, Bound::Included(prefix)).map(|(key, item)| (key.as_str(), item))
    }
}

impl<I: Items> MetaState<I> {
    /// Applies one request. Events are empty unless the response is `Committed` or `Reserved`. Only after a
    /// [failure](Self::failure) is it `Unavailable`.
    pub fn apply(&mut self, request: &MetaRequest) -> (MetaResponse, Vec<MetaEvent>) {
        self.apply_within(request, STATE_BYTES_MAX)
    }

    /// Like `apply` without [`STATE_BYTES_MAX`], for a log entry that starts with [`MetaRequest::admitted_marker`].
    pub fn apply_admitted(&mut self, request: &MetaRequest) -> (MetaResponse, Vec<MetaEvent>) {
        self.apply_within(request, u64::MAX)
    }

    fn apply_within(&mut self, request: &MetaRequest, bytes_max: u64) -> (MetaResponse, Vec<MetaEvent>) {
        if let Some(reason) = check_limits(request) {
            return (MetaResponse::Refused { reason }, Vec::new());
        }
        let revision_before = self.revision;
        let (response, events) = match request {
            MetaRequest::Get { key } => (self.read_key(key), Vec::new()),
            MetaRequest::Range { prefix, after, limit } => {
                (self.read_range(prefix, after.as_deref(), *limit), Vec::new())
            }
            MetaRequest::Txn { compare, writes } => self.apply_txn(compare, writes, bytes_max),
            MetaRequest::Reserve { key, by } => self.apply_reserve(key, *by, bytes_max),
        };
        let committed = matches!(response, MetaResponse::Committed { .. } | MetaResponse::Reserved { .. });
        assert!(
            committed || (self.revision == revision_before && events.is_empty()),
            "MetaState I1: a transaction applies wholly or not at all"
        );
        match self.unavailable() {
            Some(unavailable) => (unavailable, Vec::new()),
            None => (response, events),
        }
    }

    /// Serves a read; `None` if the request is a write.
    pub fn read(&self, request: &MetaRequest) -> Option<MetaResponse> {
        if let (false, Some(reason)) = (request.is_write(), check_limits(request)) {
            return Some(MetaResponse::Refused { reason });
        }
        let response = match request {
            MetaRequest::Txn { .. } | MetaRequest::Reserve { .. } => return None,
            MetaRequest::Get { key } => self.read_key(key),
            MetaRequest::Range { prefix, after, limit } => self.read_range(prefix, after.as_deref(), *limit),
        };
        Some(self.unavailable().unwrap_or(response))
    }

    /// The result is valid only if there is no [failure](Self::failure) afterwards.
    pub fn find(&self, key: &str) -> Option<Versioned> {
        self.items.find(key)
    }

    /// Keys that start with `prefix`, in order. The result is valid only if there is no [failure](Self::failure) afterwards.
    pub fn scan<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (String, Versioned)> {
        self.items.scan(prefix, Bound::Included(prefix))
    }

    /// The first read of stored items that has failed. The state is of no use from then on.
    pub fn failure(&self) -> Option<&ReadError> {
        self.items.failure()
    }

    /// The revision of the last committed transaction; 0 before the first.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Number of keys.
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Bytes of all keys and values together.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Length of the state's snapshot.
    pub fn snapshot_bytes(&self) -> u64 {
        self.snapshot_header().snapshot_bytes(self.bytes)
    }

    /// Passes the state's snapshot to `write`, in parts. After a [failure](Self::failure) it lacks its end, and so is invalid.
    ///
    /// # Errors
    /// The first error of `write`.
    pub fn write_snapshot<E>(&self, mut write: impl FnMut(&[u8]) -> Result<(), E>) -> Result<(), E> {
        let mut part = BytesMut::new();
        let mut crc = 0;
        self.snapshot_header().encode(&mut part);
        for (key, item) in self.scan("") {
            encode_item(&mut part, &key, &item);
            if part.len() >= SNAPSHOT_PART_BYTES {
                crc = crc32c::crc32c_append(crc, &part);
                write(&part)?;
                part.clear();
            }
        }
        if self.failure().is_none() {
            part.put_u32_le(crc32c::crc32c_append(crc, &part));
        }
        write(&part)
    }

    /// The snapshot of a small state, in one piece.
    pub fn to_snapshot(&self) -> Bytes {
        let mut snapshot = BytesMut::new();
        let Ok(()) = self.write_snapshot::<Infallible>(|part| {
            snapshot.put_slice(part);
            Ok(())
        });
        snapshot.freeze()
    }

    fn snapshot_header(&self) -> Header {
        Header { revision: self.revision, items: len_u64(self.len) }
    }

    fn unavailable(&self) -> Option<MetaResponse> {
        self.failure().map(|error| MetaResponse::Unavailable { reason: error.to_string() })
    }

    fn read_key(&self, key: &str) -> MetaResponse {
        MetaResponse::Value(self.find(key))
    }

    fn read_range(&self, prefix: &str, after: Option<&str>, limit: u32) -> MetaResponse {
        let start = match after {
            Some(after) if after >= prefix => Bound::Excluded(after),
            Some(_) | None => Bound::Included(prefix),
        };
        let items_max = usize::try_from(limit).unwrap_or(RANGE_ITEMS_MAX).min(RANGE_ITEMS_MAX);
        let mut items = Vec::new();
        let mut bytes = 0usize;
        for (key, item) in self.items.scan(prefix, start) {
            bytes = bytes.saturating_add(key.len() + item.value.len());
            if items.len() >= items_max || (bytes > RANGE_BYTES_MAX && !items.is_empty()) {
                return MetaResponse::Range { items, more: true };
            }
            items.push((key, item));
        }
        MetaResponse::Range { items, more: false }
    }

    fn apply_txn(&mut self, compare: &[Compare], writes: &[Write], bytes_max: u64) -> (MetaResponse, Vec<MetaEvent>) {
        for (index, condition) in compare.iter().enumerate() {
            if let Err(actual) = self.check_condition(condition) {
                let index = u32::try_from(index).unwrap_or(u32::MAX);
                return (MetaResponse::Conflict { index, actual }, Vec::new());
            }
        }
        match self.commit(writes, bytes_max) {
            Ok(events) => (MetaResponse::Committed { revision: self.revision }, events),
            Err(reason) => (MetaResponse::Refused { reason }, Vec::new()),
        }
    }

    /// `Err` with the conflicting value if the condition fails.
    pub(crate) fn check_condition(&self, condition: &Compare) -> Result<(), Option<Versioned>> {
        match condition {
            Compare::Absent { key } => self.find(key).map_or(Ok(()), |item| Err(Some(item))),
            Compare::Version { key, version } => match self.find(key) {
                Some(item) if item.version == *version => Ok(()),
                other => Err(other),
            },
            Compare::Exists { key } => self.find(key).map(|_| ()).ok_or(None),
            Compare::NoneWithPrefix { prefix } => self.scan(prefix).next().map_or(Ok(()), |(_, item)| Err(Some(item))),
            Compare::Admitted => Ok(()),
        }
    }

    fn apply_reserve(&mut self, key: &str, by: u64, bytes_max: u64) -> (MetaResponse, Vec<MetaEvent>) {
        let outcome = counter_value(self.find(key).as_ref()).and_then(|first| {
            let next = first.checked_add(by)?;
            Some((first, Bytes::from(next.to_string())))
        });
        let Some((first, value)) = outcome else {
            let reason = format!("key {key} holds no decimal counter that {by} can be added to");
            return (MetaResponse::Refused { reason }, Vec::new());
        };
        match self.commit(&[Write::Put { key: key.to_owned(), value }], bytes_max) {
            Ok(events) => (MetaResponse::Reserved { first }, events),
            Err(reason) => (MetaResponse::Refused { reason }, Vec::new()),
        }
    }

    /// Takes the next revision and applies all writes with it, or refuses them all (I1).
    fn commit(&mut self, writes: &[Write], bytes_max: u64) -> Result<Vec<MetaEvent>, String> {
        let added = u64::try_from(put_bytes(writes)).unwrap_or(u64::MAX);
        if added > 0 && self.bytes.saturating_add(added) > bytes_max {
            return Err(format!("the metadata store is full: its limit is {bytes_max} bytes, delete something"));
        }
        if writes.is_empty() {
            return Ok(Vec::new());
        }
        self.revision += 1;
        let mut events = Vec::with_capacity(writes.len());
        for write in writes {
            match write {
                Write::Put { key, value } => self.put(key, value, &mut events),
                Write::Delete { key } => self.delete(key, &mut events),
            }
        }
        assert!(
            events.iter().all(|event| event.revision == self.revision),
            "MetaState I3: events of one revision leave together"
        );
        Ok(events)
    }

    fn put(&mut self, key: &str, value: &Bytes, events: &mut Vec<MetaEvent>) {
        // Copy the value: it may be a slice of a much larger log record, which it would pin. The event gets its own copy, because
        // `Bytes` that were ever shared keep a reference count allocation.
        let item = Versioned { value: Bytes::copy_from_slice(value), version: self.revision };
        let old = self.items.put(key, item);
        self.len += usize::from(old.is_none());
        assert!(
            old.as_ref().is_none_or(|old| old.version <= self.revision),
            "MetaState I2: the version of a key never goes back"
        );
        let freed = old.map_or(0, |old| len_u64(key.len() + old.value.len()));
        self.bytes += len_u64(key.len() + value.len());
        assert!(self.bytes >= freed, "MetaState I4: bytes is the sum of all keys and values");
        self.bytes -= freed;
        events.push(MetaEvent {
            revision: self.revision,
            key: key.to_owned(),
            value: Some(Bytes::copy_from_slice(value)),
        });
    }

    fn delete(&mut self, key: &str, events: &mut Vec<MetaEvent>) {
        let Some(old) = self.items.delete(key) else { return };
        self.len -= 1;
        let freed = len_u64(key.len() + old.value.len());
        assert!(self.bytes >= freed, "MetaState I4: bytes is the sum of all keys and values");
        self.bytes -= freed;
        events.push(MetaEvent { revision: self.revision, key: key.to_owned(), value: None });
    }
}

/// The counter under a key: 0 when absent, `None` when the value is no decimal number.
fn counter_value(item: Option<&Versioned>) -> Option<u64> {
    match item {
        None => Some(0),
        Some(item) => std::str::from_utf8(&item.value).ok()?.parse().ok(),
    }
}

#[cfg(test)]
pub(crate) mod tests;
