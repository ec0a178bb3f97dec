//! The frames with which a standby reads the primary's compacted log. They use the standby's own link.
//!
//! | Frame | Payload |
//! |---|---|
//! | `AckSync` | `62`, the request as JSON |
//! | `AckSyncReply` | `62`; the header as JSON, the set's state, and the head and the body of each entry, each after its length in LEB128 |

use super::sized::{put_sized, take_sized};
use base::{EntryData, LedgerId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};

const MARKER: u8 = wire::region::COMPACTED_VALUES_MARKER;

/// A stored entry of a compacted log. The primary begins at the first one if it has another ledger now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub(crate) ledger: Option<LedgerId>,
    pub(crate) entry: u64,
}

impl Request {
    pub(crate) fn encode(self) -> Bytes {
        // Numbers always serialise.
        [&[MARKER][..], &serde_json::to_vec(&self).unwrap_or_default()].concat().into()
    }

    /// `None` for any other payload.
    pub(crate) fn decode(payload: &[u8]) -> Option<Self> {
        serde_json::from_slice(payload.strip_prefix(&[MARKER])?).ok()
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Header {
    pub asked: Request,
    /// The first entry of the response.
    pub first: Request,
    /// The number of entries in the ledger.
    pub total: u64,
}

#[derive(Clone, Debug)]
pub struct Response {
    pub(crate) header: Header,
    /// Empty if the primary has no compacted log.
    pub(crate) state: Bytes,
    pub(crate) entries: Vec<EntryData>,
}

impl Response {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![MARKER];
        // Numbers always serialise.
        put_sized(&mut out, &serde_json::to_vec(&self.header).unwrap_or_default());
        put_sized(&mut out, &self.state);
        for entry in &self.entries {
            put_sized(&mut out, &entry.head);
            put_sized(&mut out, &entry.body);
        }
        out.into()
    }

    /// `None` for any other payload.
    pub(crate) fn decode(payload: &[u8]) -> Option<Self> {
        let rest = &mut Bytes::copy_from_slice(payload.strip_prefix(&[MARKER])?);
        let header = serde_json::from_slice(&take_sized(rest)?).ok()?;
        let state = take_sized(rest)?;
        let mut entries = Vec::new();
        while !rest.is_empty() {
            entries.push(EntryData::new(take_sized(rest)?, take_sized(rest)?));
        }
        Some(Self { header, state, entries })
    }
}
