//! How far other regions are behind this node's topics, and how they are connected.
//!
//! **Invariants**
//! - I1  one portion looks at [`PORTION`] topics at most, so that nobody waits for long; slots are never reused, so a topic that is
//!   loaded all the while is in exactly one portion.
//!
//! **Not here**  Sums and words (`parity`), who asks for the next portion (`admin`). Topics that are replicated are loaded all the
//! time (`ownership`).

use crate::admin_command::{AdminReply, LagScope};
use crate::core::Core;
use crate::topics::Topics;
use base::{Now, OwnerId, RegionId, RegionName, TopicName};
use parity::Connection;
use std::ops::Bound;

const PORTION: usize = 2_000;
/// So many topics tell their lag in the time that one part of a topic tells its numbers.
const LIGHTER: usize = 2;

/// What was last heard of the way to a region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Way {
    /// When it was connected or disconnected, Unix milliseconds.
    since_ms: Option<u64>,
    reason: Option<String>,
    /// Regions on the way there, when it is not connected itself.
    by: Vec<RegionName>,
}

impl LagScope {
    fn covers(&self, topic: &TopicName) -> bool {
        match self {
            Self::Region => true,
            Self::Tenant(tenant) => topic.tenant() == tenant,
            Self::Namespace(namespace) => topic.namespace() == namespace,
            Self::Topic(name) => topic == name || topic.partitioned() == *name,
        }
    }
}

impl Topics {
    /// The lags of the topics behind `after`, where an earlier portion ended.
    pub(crate) fn lags(&mut self, after: Option<OwnerId>, scope: &LagScope, now: Now) -> AdminReply {
        // Less than a region is what a switchover asks for, while clients wait.
        let most = if matches!(scope, LagScope::Region) {
            self.pace.weight(now.mono, after, self.by_name.len()) * LIGHTER
        } else {
            PORTION
        };
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut rest = self.by_slot.range((from, Bound::Unbounded));
        let (mut list, mut last) = (Vec::new(), None);
        for (slot, topic) in rest.by_ref().take(most) {
            // I1
            last = Some(*slot);
            if !topic.links.out.is_empty() && scope.covers(&topic.name) {
                list.push((topic.name.clone(), topic.lags(now)));
            }
        }
        AdminReply::Lags { list, last: last.filter(|_| rest.next().is_some()) }
    }
}

impl Core {
    /// Whether the region with this number can be reached.
    pub(crate) fn is_number_up(&self, region: RegionId) -> bool {
        self.region_names.get(&region).is_some_and(|name| self.is_region_up(name))
    }

    pub(crate) fn note_region_up(&mut self, region: &RegionName, now: Now) {
        self.regions_up.insert(region.clone());
        let way = self.ways.entry(region.clone()).or_default();
        (way.since_ms, way.reason) = (Some(now.wall_ms), None);
    }

    pub(crate) fn note_region_down(&mut self, region: &RegionName, reason: String, now: Now) {
        self.regions_up.remove(region);
        let way = self.ways.entry(region.clone()).or_default();
        (way.since_ms, way.reason) = (Some(now.wall_ms), Some(reason));
    }

    /// Which regions lie on the way to one that is up.
    pub(crate) fn note_region_routed(&mut self, region: RegionName, by: Vec<RegionName>) {
        self.ways.entry(region).or_default().by = by;
    }

    /// An attempt to connect failed.
    pub(crate) fn note_region_unreachable(&mut self, region: RegionName, reason: String) {
        let is_up = self.is_region_up(&region);
        let way = self.ways.entry(region).or_default();
        if !is_up || !way.by.is_empty() {
            way.reason = Some(reason);
        }
    }

    /// How a region is connected; whether anything is replicated there is not known here.
    pub fn connection(&self, region: &RegionName) -> Connection {
        let way = self.ways.get(region).cloned().unwrap_or_default();
        let address = self.directory.cluster(region).and_then(|data| data.replicator_url.clone());
        let is_up = self.is_region_up(region);
        let by = if is_up { way.by.iter().map(ToString::to_string).collect() } else { Vec::new() };
        Connection { is_up, since_ms: way.since_ms, reason: way.reason, address, is_needed: false, by }
    }
}
