//! Replication lag of this node's topics, and the connection state of other regions.
//!
//! **Invariants**
//! - I1  one page of a survey covers at most [`PAGE_SIZE`] topics and namespaces, so that other requests do not wait for long.
//! - I2  a survey lists every replicated topic that no other node owns: with its links, or as unknown.
//!
//! **Out of scope**  Sums and messages (`parity`), requesting the next page (`admin`), loading topics (`maintenance::loader`).

use crate::admin_command::{AdminReply, LagScope, SurveyCursor};
use crate::context::BrokerContext;
use crate::maintenance::loader::BackgroundLoader;
use crate::topic::divergence;
use crate::topics::Topics;
use base::{Domain, NamespaceName, Now, OwnerId, RegionId, RegionName, TopicName};
use cluster::Owner;
use parity::{RegionConnection, TopicLink, Uncounted};
use std::ops::Bound;
use tenancy::{Directory, EffectivePolicies};

pub(crate) const PAGE_SIZE: usize = 500;
/// Topics whose lag takes as long to collect as one weight unit of metrics.
const LAGS_PER_WEIGHT: usize = 2;

/// The last known state of the route to a region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RegionRoute {
    /// When it was connected or disconnected, Unix milliseconds.
    since_ms: Option<u64>,
    reason: Option<String>,
    /// Relay regions, if there is no direct connection.
    via: Vec<RegionName>,
}

impl LagScope {
    /// Whether the scope includes topics of this namespace.
    pub fn covers_namespace(&self, namespace: &NamespaceName) -> bool {
        match self {
            Self::Region => true,
            Self::Tenant(tenant) => namespace.tenant() == tenant,
            Self::Namespace(own) => own == namespace,
            Self::Topic(topic) => topic.namespace() == namespace,
        }
    }

    fn covers(&self, topic: &TopicName) -> bool {
        match self {
            Self::Topic(name) => topic == name || topic.partitioned() == *name,
            _ => self.covers_namespace(topic.namespace()),
        }
    }

    fn first_namespace<'a>(&'a self, directory: &'a Directory) -> Option<&'a NamespaceName> {
        match self {
            Self::Region => directory.namespace_after(None),
            Self::Tenant(tenant) => directory.namespaces_of(tenant).next().map(|(name, _)| name),
            Self::Namespace(namespace) => Some(namespace),
            Self::Topic(topic) => Some(topic.namespace()),
        }
    }
}

impl Topics {
    /// The lag of the page of loaded topics that starts after `after`.
    pub(crate) fn lags(&mut self, after: Option<OwnerId>, now: Now, core: &BrokerContext) -> AdminReply {
        let limit = self.pacer.weight(now.mono, after, self.by_name.len()) * LAGS_PER_WEIGHT;
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut rest = self.by_slot.range((from, Bound::Unbounded));
        let (mut list, mut last) = (Vec::new(), None);
        for (slot, topic) in rest.by_ref().take(limit) {
            last = Some(*slot);
            let links = divergence::links(topic, now, core);
            if !links.is_empty() {
                list.push((topic.name.clone(), links));
            }
        }
        AdminReply::Lags { list, last: last.filter(|_| rest.next().is_some()) }
    }
}

/// One page of the topics in the directory (I1, I2).
pub(crate) fn page(
    from: Option<SurveyCursor>,
    scope: &LagScope,
    now: Now,
    topics: &Topics,
    core: &BrokerContext,
    rounds: &mut BackgroundLoader,
) -> AdminReply {
    let directory = &core.directory;
    let start = |namespace: &NamespaceName| SurveyCursor { namespace: namespace.clone(), after: None };
    let is_replicated = |policies: Option<EffectivePolicies>| {
        let regions = policies.map(|policies| policies.replication_clusters).unwrap_or_default();
        regions.len() > 1 && regions.contains(&core.options.region_name)
    };
    let mut next = from.or_else(|| scope.first_namespace(directory).map(start));
    let (mut list, mut budget) = (Vec::new(), PAGE_SIZE);
    while budget > 0
        && let Some(SurveyCursor { namespace, after }) = next.take()
    {
        let by_default = is_replicated(directory.effective_of_namespace(&namespace));
        let limit = if by_default || directory.has_topic_policies(&namespace) { budget } else { 0 };
        let names = directory.topics_of(&namespace, Domain::Persistent, after.as_ref().map(TopicName::local), limit);
        next = if names.len() == budget {
            Some(SurveyCursor { namespace, after: names.last().cloned() })
        } else {
            directory.namespace_after(Some(&namespace)).filter(|next| scope.covers_namespace(next)).map(start)
        };
        budget -= names.len().max(1);
        for name in names.into_iter().filter(|name| scope.covers(name)) {
            let has_policies = directory.topic_policies(&name).is_some();
            let state = if (has_policies && is_replicated(directory.effective(&name))) || (!has_policies && by_default)
            {
                state_of(&name, now, topics, core)
            } else {
                by_default.then_some(Err(Uncounted::Unreplicated))
            };
            if matches!(state, Some(Err(Uncounted::Unloaded | Uncounted::Unowned))) {
                rounds.begin_by(now.mono);
            }
            list.extend(state.map(|state| (name, state)));
        }
    }
    AdminReply::Survey { list, next }
}

/// The links of a replicated topic, or why they are not known; `None` if another node reports it.
fn state_of(
    name: &TopicName,
    now: Now,
    topics: &Topics,
    core: &BrokerContext,
) -> Option<Result<Vec<TopicLink>, Uncounted>> {
    match core.owner_of(name) {
        Owner::Remote(_) => None,
        Owner::Unowned => Some(Err(Uncounted::Unowned)),
        Owner::Local { .. } => {
            let topic = topics.slot_of(name).and_then(|slot| topics.by_slot.get(&slot));
            let links = topic.filter(|topic| topic.is_ready()).and_then(|topic| {
                let links = divergence::links(topic, now, core);
                // The topic may not have applied a new policy yet, or have failed to create a link.
                (links.len() >= topic.settings.remote_regions.len().max(1)).then_some(links)
            });
            Some(links.ok_or(Uncounted::Unloaded))
        }
    }
}

impl BrokerContext {
    /// Whether the region with this id is reachable.
    pub(crate) fn is_region_id_up(&self, region: RegionId) -> bool {
        self.region_names.get(&region).is_some_and(|name| self.is_region_up(name))
    }

    pub(crate) fn record_region_up(&mut self, region: &RegionName, now: Now) {
        self.regions_up.insert(region.clone());
        let route = self.routes.entry(region.clone()).or_default();
        (route.since_ms, route.reason) = (Some(now.wall_ms), None);
    }

    pub(crate) fn record_region_down(&mut self, region: &RegionName, reason: String, now: Now) {
        self.regions_up.remove(region);
        let route = self.routes.entry(region.clone()).or_default();
        (route.since_ms, route.reason) = (Some(now.wall_ms), Some(reason));
    }

    /// Records the relay regions on the route to a reachable region.
    pub(crate) fn record_region_routed(&mut self, region: RegionName, by: Vec<RegionName>) {
        self.routes.entry(region).or_default().via = by;
    }

    /// Records a failed connection attempt.
    pub(crate) fn record_region_unreachable(&mut self, region: RegionName, reason: String) {
        let is_up = self.is_region_up(&region);
        let route = self.routes.entry(region).or_default();
        if !is_up || !route.via.is_empty() {
            route.reason = Some(reason);
        }
    }

    /// A region's connection state; `is_needed` is left for the caller to set.
    pub fn connection(&self, region: &RegionName) -> RegionConnection {
        let route = self.routes.get(region).cloned().unwrap_or_default();
        let address = self.directory.cluster(region).and_then(|data| data.replicator_url.clone());
        let is_up = self.is_region_up(region);
        let by = if is_up { route.via.iter().map(ToString::to_string).collect() } else { Vec::new() };
        RegionConnection { is_up, since_ms: route.since_ms, reason: route.reason, address, is_needed: false, by }
    }
}
