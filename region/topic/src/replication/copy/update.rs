//! One update of a topic's progress: a JSON header, the changes of the cursor ledger, and the state of producers. The first two
//! follow their lengths, in LEB128.

use super::sized::{put_sized, take_sized};
use crate::log::copy::PrimaryView;
use api::properties::CREATED_AFTER;
use base::{NamespaceName, Position};
use bytes::Bytes;
use managed::{Cursor, RequiredCursor};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::num::NonZeroU64;

#[derive(Debug, Default)]
pub(super) struct Update {
    pub(super) header: Header,
    /// From `managed`; empty if nothing has changed.
    pub(super) cursors: Bytes,
    /// A checkpoint of the log's state, or empty.
    pub(super) producers: Bytes,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Header {
    /// `None` in an update that only announces subscriptions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) view: Option<PrimaryView>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) announced: Vec<Announcement>,
    /// The other namespaces whose transaction logs have used the topic. They are announced like subscriptions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) other_logs: Vec<NamespaceName>,
    /// The version of the topic's new schema. The standby confirms the message only when its metadata has that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) schema: Option<u64>,
    /// The topic's identity, in the first message of an attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) identity: Option<NonZeroU64>,
}

/// A subscription as it was created, which says nothing about what has been processed.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Announcement {
    name: String,
    after: Position,
    properties: BTreeMap<String, String>,
}

impl Announcement {
    pub(super) fn of(cursor: &Cursor) -> Self {
        let created_after = crate::replication::links::position_property(cursor, CREATED_AFTER);
        let after = created_after.unwrap_or(Position::EARLIEST).min(cursor.mark_delete());
        let mut properties = cursor.properties().clone();
        properties.remove(api::properties::COMPACTED_POSITION);
        Self { name: cursor.name().to_owned(), after, properties }
    }

    pub(super) fn into_cursor(self) -> RequiredCursor {
        RequiredCursor { name: self.name, mark_delete: self.after, properties: self.properties }
    }
}

impl Update {
    pub(super) fn encode(&self) -> Bytes {
        // Numbers and strings always serialise.
        let header = serde_json::to_vec(&self.header).unwrap_or_default();
        let mut out = Vec::new();
        put_sized(&mut out, &header);
        put_sized(&mut out, &self.cursors);
        out.extend_from_slice(&self.producers);
        out.into()
    }

    pub(super) fn decode(mut message: Bytes) -> Option<Self> {
        let header = serde_json::from_slice(&take_sized(&mut message)?).ok()?;
        let cursors = take_sized(&mut message)?;
        Some(Self { header, cursors, producers: message })
    }
}
