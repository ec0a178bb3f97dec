//! The API of a region's versioned key-value store: compare-and-put, range read, watch.
//!
//! Requests, responses and events as plain data, and [`MetaState`], the pure state machine behind every implementation (openraft
//! in `meta`, the ideal and the flaky store in `sim`). As a [`PagedState`] it reads most items from a snapshot instead of memory.
//!
//! **Invariants**  I1–I4 of [`MetaState`]; every implementation of the store keeps them, and adds:
//! - a read is linearizable: it sees every write that was acknowledged before the read was sent;
//! - a write is durable before it gets any response but [`MetaResponse::Unavailable`].
//!
//! **Out of scope**  Replication, durability and watch queues (`meta`), the layout of keys (`tenancy::keys`).
//!
//! **Tests**  `state/tests.rs` against a reference model, `codec/tests.rs` with golden bytes.

mod admission;
mod codec;
mod items;
mod limits;
mod paged;
mod snapshot;
mod state;

pub use admission::{Admission, AdmissionPlan, GROWTH_BYTES_MAX};
pub use codec::DecodeError;
pub use items::{Items, MemoryItems, ReadError};
pub use limits::{
    COMPARES_MAX, KEY_BYTES_MAX, RANGE_BYTES_MAX, RANGE_ITEMS_MAX, STATE_BYTES_MAX, VALUE_BYTES_MAX, WRITES_BYTES_MAX,
    WRITES_MAX,
};
pub use paged::{PagedItems, PagedState, Prefetch};
pub use snapshot::format::SnapshotError;
pub use snapshot::index::{SnapshotIndex, SnapshotIndexer};
pub use snapshot::reader::{IndexedSnapshot, SnapshotSource};
pub use state::MetaState;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A value and the revision that wrote it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versioned {
    pub value: Bytes,
    pub version: u64,
}

/// A condition of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Compare {
    /// The key does not exist.
    Absent { key: String },
    /// The key's version is exactly this.
    Version { key: String, version: u64 },
    /// The key exists, whatever its version.
    Exists { key: String },
    /// No key starts with this prefix.
    NoneWithPrefix { prefix: String },
    /// Always holds. The leader uses it in [`MetaRequest::admitted_marker`]; versions up to commit 8d82549 cannot decode it.
    Admitted,
}

impl Compare {
    /// The key is still as it was read: at this version, or absent.
    pub fn unchanged(key: String, version: Option<u64>) -> Self {
        match version {
            Some(version) => Self::Version { key, version },
            None => Self::Absent { key },
        }
    }

    /// Its key or prefix.
    fn key(&self) -> Option<&str> {
        match self {
            Self::Absent { key } | Self::Version { key, .. } | Self::Exists { key } => Some(key),
            Self::NoneWithPrefix { prefix } => Some(prefix),
            Self::Admitted => None,
        }
    }
}

/// A write of a transaction. Writes of one transaction apply in the order given.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Write {
    Put {
        key: String,
        value: Bytes,
    },
    /// Deleting an absent key is no error and makes no event.
    Delete {
        key: String,
    },
}

/// A request to the store. Reads are linearizable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaRequest {
    Get {
        key: String,
    },
    /// Keys that start with `prefix` and sort after `after` (if given), in order, at most `limit`. The store may return fewer
    /// ([`RANGE_ITEMS_MAX`], [`RANGE_BYTES_MAX`]) and then sets `more`.
    Range {
        prefix: String,
        after: Option<String>,
        limit: u32,
    },
    /// All writes if every condition holds, else none. Without writes it is a check and takes no revision.
    Txn {
        compare: Vec<Compare>,
        writes: Vec<Write>,
    },
    /// Adds `by` to a decimal counter (0 if absent) and returns the previous value, which reserves a block of ids.
    Reserve {
        key: String,
        by: u64,
    },
}

impl MetaRequest {
    /// Whether the request may change the state, and therefore has to be replicated and made durable.
    pub fn is_write(&self) -> bool {
        match self {
            Self::Get { .. } | Self::Range { .. } => false,
            Self::Txn { .. } | Self::Reserve { .. } => true,
        }
    }

    /// The limit that the request violates regardless of state, so that it can be rejected without replication.
    pub fn limit_violation(&self) -> Option<String> {
        limits::check_limits(self)
    }

    /// The keys that it reads or writes, or at which it starts a scan.
    fn keys(&self) -> impl Iterator<Item = &str> {
        let (single, compare, writes) = match self {
            Self::Get { key } | Self::Reserve { key, .. } => (Some(key), &[][..], &[][..]),
            Self::Range { prefix, after, .. } => (after.as_ref().or(Some(prefix)), &[][..], &[][..]),
            Self::Txn { compare, writes } => (None, &compare[..], &writes[..]),
        };
        let written = writes.iter().map(|(Write::Put { key, .. } | Write::Delete { key })| key);
        single.into_iter().chain(written).map(String::as_str).chain(compare.iter().filter_map(Compare::key))
    }
}

/// A response of the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetaResponse {
    Value(Option<Versioned>),
    Range {
        items: Vec<(String, Versioned)>,
        more: bool,
    },
    /// The transaction's writes are durable; every written key now has this version.
    Committed {
        revision: u64,
    },
    /// Condition `index` failed; `actual` is the value of its key (for a prefix: of the first matching key).
    Conflict {
        index: u32,
        actual: Option<Versioned>,
    },
    Reserved {
        first: u64,
    },
    /// The request itself breaks a limit or a rule: nothing was changed, and the same request will be refused again
    /// (by a full store, until it has space).
    Refused {
        reason: String,
    },
    /// The store could not respond: for a write the outcome is unknown.
    Unavailable {
        reason: String,
    },
}

/// One change that a watcher sees.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaEvent {
    pub revision: u64,
    pub key: String,
    /// `None`: deleted.
    pub value: Option<Bytes>,
}
