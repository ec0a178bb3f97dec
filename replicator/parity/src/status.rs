//! Geo-replication status (`geo status`): lag and health per remote region, with remedies.
//!
//! [`StatusBuilder`] takes topic links one by one and keeps sums by region, tenant and namespace, plus the topics with the most
//! lag. Each node builds a [`GeoStatus`] for the topics that it serves; the results merge.
//!
//! **Invariants**
//! - S1  sums cover all topics; only rows of topics, tenants and namespaces are truncated, and their count is reported.
//! - S2  a remote region is healthy only if it is connected, or not needed, and no topic's link to it is stalled.
//! - S3  a status is healthy only if it covers every replicated topic.

use crate::humanize::{format_duration, pluralize};
use crate::lag::{Lag, LagRanking, LagRow};
use base::{RegionName, TopicName};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Maximum tenants and namespaces that a node lists; the rest are only counted.
const GROUPS_MAX: usize = 1000;

/// The replication state of one topic to one region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicLink {
    pub region: RegionName,
    pub lag: Lag,
    /// Why it is stalled; `None` while it progresses or is idle.
    pub error: Option<String>,
    /// When the region last confirmed something, Unix milliseconds.
    pub progress_ms: Option<u64>,
    /// The topic was deliberately deleted there, so no entries wait for it.
    pub is_deleted_there: bool,
    /// The replicas differ until an operator acts; `error` says how.
    pub is_diverged: bool,
    /// Publishing to the topic waits for the region.
    pub blocks_publishing: bool,
}

/// Why the status has no links for a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Uncounted {
    /// The node owns it and has not loaded it.
    Unloaded,
    /// No node owns it.
    Unowned,
    /// Its own policy keeps it in this region, although its namespace is replicated.
    Unreplicated,
}

/// Replicated topics whose lag is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UnknownLag {
    pub unloaded: u64,
    pub unowned: u64,
    pub first: Option<String>,
}

impl UnknownLag {
    pub fn topics(&self) -> u64 {
        self.unloaded + self.unowned
    }
}

/// How a region is connected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RegionConnection {
    pub is_up: bool,
    /// Since when, Unix milliseconds; `None` if it has not connected since the node started.
    #[serde(rename = "since")]
    pub since_ms: Option<u64>,
    /// Why it ended.
    pub reason: Option<String>,
    /// The region's address; `None` if none is configured.
    pub address: Option<String>,
    /// Whether a namespace is replicated there.
    pub is_needed: bool,
    /// The relay regions on the route, nearest first; empty for a direct connection.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub by: Vec<String>,
    /// This region's gateways, by lane; empty in a single-node region.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub gateways: Vec<GatewayStatus>,
}

/// A lane's gateway, and whether it is connected to the remote region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GatewayStatus {
    pub node: u64,
    pub is_up: bool,
}

/// A topic that is behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TopicRow {
    #[serde(flatten)]
    pub row: LagRow,
    pub trouble: Option<String>,
    pub last_progress_at: Option<u64>,
}

/// The status of replication to one remote region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RemoteStatus {
    pub is_well: bool,
    /// A description of the state.
    pub state: String,
    /// The remedy, if unhealthy.
    pub advice: Option<String>,
    pub connection: RegionConnection,
    pub lag: Lag,
    /// Topics that are replicated there, and how many of them are stalled.
    pub topics: u64,
    pub troubled: u64,
    /// Those of the troubled topics that differ between the regions until an operator acts.
    pub diverged: u64,
    /// One troubled topic with its reason, even if `lagging_topics` has no room for it.
    pub first_trouble: Option<String>,
    /// Topics that were deleted there and still exist here.
    pub deleted_there: u64,
    pub last_progress_at: Option<u64>,
    /// Topics to which publishing waits for the region, and one of them.
    pub held: u64,
    pub first_held: Option<String>,
    pub tenants: LagRanking,
    pub namespaces: LagRanking,
    pub lagging: u64,
    pub lagging_topics: Vec<TopicRow>,
}

/// Messages that no other region has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UnreplicatedData {
    pub lag: Lag,
    /// Namespaces that are replicated nowhere, on purpose: what they hold is not counted.
    pub unreplicated_namespaces: u64,
    /// The same for topics of replicated namespaces.
    pub unreplicated_topics: u64,
}

/// Another node of the region, which reports its own status.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NodeAddress {
    pub id: u64,
    pub is_up: bool,
    pub http_url: String,
    pub https_url: Option<String>,
}

/// The geo-replication status of a node or a region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct GeoStatus {
    pub region: String,
    /// Unix milliseconds.
    pub taken_at: u64,
    pub regions: BTreeMap<String, RemoteStatus>,
    pub only_here: UnreplicatedData,
    pub unknown: UnknownLag,
    /// The other nodes of the region, which serve other topics.
    pub other_nodes: Vec<NodeAddress>,
}

#[derive(Debug, Default)]
struct RegionTotals {
    remote: RemoteStatus,
    tenants: BTreeMap<String, Lag>,
    namespaces: BTreeMap<String, Lag>,
}

/// Adds up the links of a node.
#[derive(Debug)]
pub struct StatusBuilder {
    now_ms: u64,
    topics_max: usize,
    regions: BTreeMap<String, RegionTotals>,
    only_here: UnreplicatedData,
    unknown: UnknownLag,
}

impl StatusBuilder {
    /// A builder that lists the `topics_max` topics with the most lag for each region.
    pub fn new(now_ms: u64, topics_max: usize) -> Self {
        Self {
            now_ms,
            topics_max,
            regions: BTreeMap::new(),
            only_here: UnreplicatedData::default(),
            unknown: UnknownLag::default(),
        }
    }

    /// A region that is known here.
    pub fn add_region(&mut self, region: &RegionName, connection: RegionConnection) {
        self.regions.entry(region.to_string()).or_default().remote.connection = connection;
    }

    /// A topic that has no links to report.
    pub fn add_uncounted(&mut self, topic: &TopicName, reason: Uncounted) {
        match reason {
            Uncounted::Unreplicated => return self.only_here.unreplicated_topics += 1,
            Uncounted::Unloaded => self.unknown.unloaded += 1,
            Uncounted::Unowned => self.unknown.unowned += 1,
        }
        self.unknown.first.get_or_insert_with(|| topic.to_string());
    }

    /// A topic with all of its links.
    pub fn add_topic(&mut self, topic: &TopicName, links: Vec<TopicLink>) {
        // Each region has a prefix of what was published here, so the smallest lag is what all of them lack.
        let least = links.iter().filter(|link| !link.is_deleted_there).map(|link| link.lag).min_by_key(Lag::sort_key);
        self.only_here.lag.add(least.or_else(|| Some(links.first()?.lag)).unwrap_or_default());
        for link in links {
            let sums = self.regions.entry(link.region.to_string()).or_default();
            let remote = &mut sums.remote;
            remote.deleted_there += u64::from(link.is_deleted_there);
            if link.is_deleted_there && !link.is_diverged {
                continue;
            }
            remote.topics += 1;
            remote.troubled += u64::from(link.error.is_some());
            remote.diverged += u64::from(link.is_diverged);
            if let Some(trouble) = &link.error {
                remote.first_trouble.get_or_insert_with(|| format!("{topic}: {trouble}"));
            }
            remote.last_progress_at = remote.last_progress_at.max(link.progress_ms);
            remote.lag.add(link.lag); // S1
            if link.blocks_publishing {
                remote.held += 1;
                remote.first_held.get_or_insert_with(|| topic.to_string());
            }
            if link.lag.is_zero() && link.error.is_none() {
                continue;
            }
            remote.lagging += 1;
            sums.tenants.entry(topic.tenant().to_string()).or_default().add(link.lag);
            sums.namespaces.entry(topic.namespace().to_string()).or_default().add(link.lag);
            let row = LagRow { name: topic.to_string(), lag: link.lag };
            remote.lagging_topics.push(TopicRow { row, trouble: link.error, last_progress_at: link.progress_ms });
            if remote.lagging_topics.len() >= 2 * self.topics_max.max(1) {
                keep_most_lagging(&mut remote.lagging_topics, self.topics_max);
            }
        }
    }

    /// The status of this node.
    pub fn finish(self, region: &RegionName, unreplicated_namespaces: u64, other_nodes: Vec<NodeAddress>) -> GeoStatus {
        let now_ms = self.now_ms;
        let topics_max = self.topics_max;
        let regions = self.regions.into_iter().map(|(name, sums)| {
            let mut remote = sums.remote;
            remote.tenants = LagRanking::of(sums.tenants, GROUPS_MAX);
            remote.namespaces = LagRanking::of(sums.namespaces, GROUPS_MAX);
            keep_most_lagging(&mut remote.lagging_topics, topics_max);
            remote.evaluate_health(&name, now_ms);
            (name, remote)
        });
        GeoStatus {
            region: region.to_string(),
            taken_at: now_ms,
            regions: regions.collect(),
            only_here: UnreplicatedData { unreplicated_namespaces, ..self.only_here },
            unknown: self.unknown,
            other_nodes,
        }
    }
}

/// Sorts topics by how far they are behind and keeps the first ones.
fn keep_most_lagging(topics: &mut Vec<TopicRow>, count: usize) {
    topics.sort_by(|left, right| {
        let key = |topic: &TopicRow| Reverse((topic.row.lag.sort_key(), topic.trouble.is_some()));
        key(left).cmp(&key(right)).then_with(|| left.row.name.cmp(&right.row.name))
    });
    topics.truncate(count);
}

impl GeoStatus {
    /// Merges the status of another node of the same region.
    pub fn add(&mut self, other: Self, topics_max: usize) {
        for (name, theirs) in other.regions {
            let mine = self.regions.entry(name.clone()).or_default();
            mine.add(theirs, topics_max);
            mine.evaluate_health(&name, self.taken_at);
        }
        self.only_here.lag.add(other.only_here.lag);
        self.unknown.unloaded += other.unknown.unloaded;
        // Every node counts the topics without an owner.
        self.unknown.unowned = self.unknown.unowned.max(other.unknown.unowned);
        self.unknown.first = self.unknown.first.take().or(other.unknown.first);
    }

    /// Whether replication to every region is healthy.
    pub fn is_healthy(&self) -> bool {
        self.unknown.topics() == 0 && self.regions.values().all(|remote| remote.is_well) // S3
    }

    /// Whether `only_here` is everything that would be lost with this region.
    pub fn is_complete(&self) -> bool {
        self.unknown.topics() == 0 && self.regions.values().all(|remote| remote.troubled == 0)
    }
}

impl RemoteStatus {
    fn add(&mut self, other: Self, topics_max: usize) {
        // All nodes share the gateways' connections: prefer the report that shows a problem.
        let names_more = other.connection.by.len() > self.connection.by.len();
        if self.connection.address.is_none() || (self.connection.is_up && !other.connection.is_up) || names_more {
            self.connection = other.connection;
        }
        self.lag.add(other.lag);
        self.topics += other.topics;
        self.troubled += other.troubled;
        self.diverged += other.diverged;
        self.first_trouble = self.first_trouble.take().or(other.first_trouble);
        self.deleted_there += other.deleted_there;
        self.held += other.held;
        self.first_held = self.first_held.take().or(other.first_held);
        self.last_progress_at = self.last_progress_at.max(other.last_progress_at);
        self.tenants.add(other.tenants, GROUPS_MAX);
        self.namespaces.add(other.namespaces, GROUPS_MAX);
        self.lagging += other.lagging;
        self.lagging_topics.extend(other.lagging_topics);
        keep_most_lagging(&mut self.lagging_topics, topics_max);
    }

    /// Sets health (S2), state text and advice.
    fn evaluate_health(&mut self, name: &str, now_ms: u64) {
        let RegionConnection { is_up, since_ms, reason, address, is_needed, by, .. } = &self.connection;
        let up = if by.is_empty() { "connected".to_owned() } else { format!("reached via {}", by.join(", ")) };
        let (is_well, state, advice) = match (is_needed, is_up, address) {
            (false, _, _) if self.topics == 0 => (true, "nothing is replicated there".to_owned(), None),
            (_, false, None) => {
                let advice =
                    format!("run `meridian geo connect --peer-admin-url URL` with the admin URL of region {name}");
                (false, "no address is known".to_owned(), Some(advice))
            }
            (_, false, Some(address)) => {
                let since = since_ms.map_or_else(
                    || "not connected since this node started".to_owned(),
                    |since| format!("not connected for {}", format_duration(now_ms.saturating_sub(since))),
                );
                let why = reason.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
                let state = format!("{since}{why}");
                let advice = format!(
                    "check that region {name} is running, is reachable at {address} (UDP) and trusts this region; \
                     messages published meanwhile stay in the log and are replicated later"
                );
                (false, state, Some(advice))
            }
            (_, true, _) if self.troubled > 0 => {
                let how = match self.diverged {
                    0 => "not moving",
                    diverged if diverged == self.troubled => "diverged",
                    _ => "not moving or diverged",
                };
                let state = format!("{up}, but {} of {} {how}", self.troubled, pluralize(self.topics, "topic"));
                let first =
                    self.lagging_topics.iter().find_map(|topic| Some((&topic.row.name, topic.trouble.as_ref()?)));
                let first = first.map(|(topic, trouble)| format!("{topic}: {trouble}"));
                (false, state, first.or_else(|| self.first_trouble.clone()))
            }
            (_, true, _) if self.lag.is_zero() => (true, format!("{up}, nothing waits"), None),
            (_, true, _) => (true, format!("{up}, on its way"), None),
        };
        let state = match self.deleted_there {
            0 => state,
            deleted => format!("{state}; {} deleted there on purpose", pluralize(deleted, "topic")),
        };
        self.is_well = is_well;
        self.state = state;
        self.advice = advice;
    }
}

#[cfg(test)]
mod tests;
