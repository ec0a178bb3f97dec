//! The frames with which a standby has its late messages published. They use the standby's own link. Numbers are LEB128.
//!
//! | Frame | Payload |
//! |---|---|
//! | `AckSync` | `61`, the request's number, `01` for an operator's and otherwise `00`; the subscriptions as JSON, and the head and the body of each entry, each after its length |
//! | `AckSyncReply` | `61`, the response as JSON |

use super::sized::{put_sized, take_sized};
use crate::log::tail::TailEntry;
use api::late::HoldReason;
use base::{Position, SubscriptionName, varint};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const MARKER: u8 = wire::region::LATE_MESSAGES_MARKER;

/// A subscription that the standby has. It may have been created too late to reach the primary.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct TailSubscription {
    pub name: SubscriptionName,
    pub after: Position,
    pub properties: BTreeMap<String, String>,
}

/// Asks the primary to publish entries. It is repeated until its response arrives.
#[derive(Clone, Debug)]
pub struct Request {
    pub(crate) number: u64,
    /// An operator wants them published despite their reasons.
    pub(crate) is_forced: bool,
    pub(crate) subscriptions: Vec<TailSubscription>,
    pub(crate) entries: Vec<TailEntry>,
}

impl Request {
    pub(crate) fn encode(&self) -> Bytes {
        let mut out = vec![MARKER];
        varint::put(&mut out, self.number);
        out.push(self.is_forced.into());
        // Numbers and names always serialise.
        put_sized(&mut out, &serde_json::to_vec(&self.subscriptions).unwrap_or_default());
        for data in self.entries.iter().map(TailEntry::encode) {
            put_sized(&mut out, &data.head);
            put_sized(&mut out, &data.body);
        }
        out.into()
    }

    /// `None` for any other payload.
    pub(crate) fn decode(payload: &[u8]) -> Option<Self> {
        let rest = &mut payload.strip_prefix(&[MARKER])?;
        let number = varint::take(rest).ok()?;
        let is_forced = *rest.split_off_first()? == 1;
        let rest = &mut Bytes::copy_from_slice(rest);
        let subscriptions = serde_json::from_slice(&take_sized(rest)?).ok()?;
        let mut entries = Vec::new();
        while !rest.is_empty() {
            entries.push(TailEntry::decode(take_sized(rest)?, take_sized(rest)?)?);
        }
        Some(Self { number, is_forced, subscriptions, entries })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Response {
    pub(crate) number: u64,
    /// For each entry, unless the primary's log has it now.
    pub(crate) holds: Vec<Option<HoldReason>>,
    /// The log has those entries up to here.
    pub(crate) end: Position,
}

impl Response {
    pub(crate) fn encode(&self) -> Bytes {
        // Numbers and names always serialise.
        [&[MARKER][..], &serde_json::to_vec(self).unwrap_or_default()].concat().into()
    }

    /// `None` for any other payload.
    pub(crate) fn decode(payload: &[u8]) -> Option<Self> {
        serde_json::from_slice(payload.strip_prefix(&[MARKER])?).ok()
    }
}
