//! Status reports of a region about a namespace, used during a move of its primary region.

use super::MoveBlocker;
use super::readiness::{LocalSubscription, Obstacle, Severity, StateKind};
use base::{Position, RegionName};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The replication backlog for another region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Backlog {
    pub messages: u64,
    pub bytes: u64,
}

/// Topics that block a planned move to a region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockingTopics {
    pub topics: u64,
    /// The first of them, with the reason and the remedy.
    pub first: String,
}

/// The in-flight work that must finish before a namespace can leave a region.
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
    /// Subscriptions with acks that have not reached the other region.
    pub untold: u64,
    /// By target region. Waiting does not resolve these.
    pub blocked: BTreeMap<RegionName, BlockingTopics>,
    pub drained: bool,
    /// Descriptions of some of the pending items.
    pub waits_for: Vec<String>,
    /// By region: state that it lacks, other than recent changes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub missing_in: BTreeMap<RegionName, Vec<Obstacle>>,
    /// By region: its deletions that were not applied here.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub not_followed: BTreeMap<RegionName, Vec<Obstacle>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub local_subscriptions: Vec<LocalSubscription>,
}

/// Maximum lag of the new primary at the start of a switchover: it is replicated while clients are paused.
const LAG_MESSAGES_MAX: u64 = 20_000;
const LAG_BYTES_MAX: u64 = 8 << 20;

impl DrainStatus {
    /// The replication backlog for `region`.
    pub fn behind(&self, region: &RegionName) -> Backlog {
        self.behind.get(region).copied().unwrap_or_default()
    }

    /// Why `to` must not become primary, however long the move waits.
    pub fn divergence(&self, to: &RegionName) -> Option<MoveBlocker> {
        let BlockingTopics { topics, first } = self.blocked.get(to)?.clone();
        Some(MoveBlocker::Diverged { to: to.clone(), topics, first })
    }

    /// Why a switchover from `primary` to `to` cannot begin yet.
    pub fn excessive_lag(&self, primary: &RegionName, to: &RegionName) -> Option<MoveBlocker> {
        let primary = primary.clone();
        let messages = self.behind(to).messages;
        let to = to.clone();
        let behind = self.behind(&to);
        let lags = behind.messages > LAG_MESSAGES_MAX || behind.bytes > LAG_BYTES_MAX;
        lags.then_some(MoveBlocker::Undrained { primary, to, messages, unsynced: self.untold })
    }

    /// The reasons for which a switchover is refused in any case, as obstacles.
    pub(crate) fn blocking_obstacles(&self, primary: &RegionName, to: &RegionName) -> impl Iterator<Item = Obstacle> {
        let blockers = self.divergence(to).into_iter().chain(self.excessive_lag(primary, to));
        blockers.map(|one| Obstacle::new(StateKind::Messages, Severity::Blocked, one.to_string(), one.remedy()))
    }
}

/// The last entry of a topic that a region received from another one.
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
    /// The origin position; `None` if it is absent or malformed.
    pub fn position(&self) -> Option<Position> {
        let (ledger, entry) = self.up_to.as_deref()?.split_once(':')?;
        Some(Position::new(base::LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
    }
}

/// What a region has received from another one, and when.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReceivedStatus {
    pub connected: bool,
    pub last_heard_ms: Option<u64>,
    pub topics: Vec<ReceivedTopic>,
    /// The topics that this standby has cut, and has not yet copied again from that region.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejoining: Vec<String>,
}

impl ReceivedStatus {
    /// The topics of which this region has received more than another one, from the same origin.
    pub fn topics_ahead_of(&self, other: Option<&Self>) -> Vec<&str> {
        let theirs = other.into_iter().flat_map(|received| &received.topics);
        let known: BTreeMap<&str, Option<Position>> =
            theirs.map(|topic| (topic.topic.as_str(), topic.position())).collect();
        let is_ahead = |topic: &&ReceivedTopic| known.get(topic.topic.as_str()).copied().flatten() < topic.position();
        self.topics.iter().filter(is_ahead).map(|topic| topic.topic.as_str()).collect()
    }
}
