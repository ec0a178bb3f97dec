//! What regions tell of a namespace beside the record of its home.

use super::MoveBlocker;
use base::{Position, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What another region lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backlog {
    pub messages: u64,
    pub bytes: u64,
}

/// Topics that forbid a planned move to a region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockingTopics {
    pub topics: u64,
    /// The first of them, with the reason and the remedy.
    pub first: String,
}

/// What stands between a namespace and its leaving a region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct DrainStatus {
    pub topics: u64,
    pub producers: u64,
    /// Messages without a receipt.
    pub publishing: u64,
    /// Delivered and not acknowledged.
    pub unacked: u64,
    pub behind: BTreeMap<RegionName, Backlog>,
    /// Subscriptions of whose acknowledgements the other region lacks some.
    pub untold: u64,
    /// By target region. Waiting does not resolve these.
    pub blocked: BTreeMap<RegionName, BlockingTopics>,
    pub drained: bool,
    /// In words, some of them.
    pub waits_for: Vec<String>,
}

impl DrainStatus {
    /// What `region` lacks.
    pub fn behind(&self, region: &RegionName) -> Backlog {
        self.behind.get(region).copied().unwrap_or_default()
    }

    /// Why `to` must not become primary, however long the move waits.
    pub fn divergence(&self, to: &RegionName) -> Option<MoveBlocker> {
        let BlockingTopics { topics, first } = self.blocked.get(to)?.clone();
        Some(MoveBlocker::Diverged { to: to.clone(), topics, first })
    }
}

/// The last that a region got of a topic from another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReceivedTopic {
    pub topic: String,
    /// `ledger:entry` at its origin.
    #[serde(default)]
    pub up_to: Option<String>,
    #[serde(default)]
    pub stored_ms: Option<u64>,
}

impl ReceivedTopic {
    /// The place at its origin; `None` when there is nothing, or nothing that can be read.
    pub fn position(&self) -> Option<Position> {
        let (ledger, entry) = self.up_to.as_deref()?.split_once(':')?;
        Some(Position::new(base::LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
    }
}

/// What a region knows of another one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReceivedStatus {
    pub connected: bool,
    pub last_heard_ms: Option<u64>,
    pub topics: Vec<ReceivedTopic>,
}
