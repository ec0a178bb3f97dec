//! Replication lag of this node's topics, and the connection state of other regions.
//!
//! **Invariants**
//! - I1  one page of a survey covers at most [`PAGE_SIZE`] topics and namespaces, so that other requests do not wait for long.
//! - I2  a survey lists every replicated topic that no other node owns: with its links, or as unknown.
//!
//! **Out of scope**  Sums and messages (`parity`), requesting the next page (`admin`), loading topics (`maintenance::loader`).

use crate::maintenance::loader::BackgroundLoader;
use crate::topics::Topics;
use crate::topics::evicted::Place;
use crate::topics::evicted_metrics::{cursor_at, place_of};
use api::admin_command::{AdminReply, SurveyCursor, TopicScope};
use base::{Domain, NamespaceName, Now, OwnerId, TopicName};
use context::BrokerContext;
use membership::Owner;
use parity::{TopicLink, Uncounted};
use std::ops::Bound;
use tenancy::{EffectivePolicies, ServiceTopic, is_temporary_topic};

pub(crate) const PAGE_SIZE: usize = 500;
const SUMMARIES_PER_PAGE: usize = 8_192;
/// Topics whose lag takes as long to collect as one weight unit of metrics.
const LAGS_PER_WEIGHT: usize = 2;

impl Topics {
    /// The lag of the page of topics that starts after `after`. The evicted topics that a region lacks messages of follow the loaded ones.
    pub(crate) fn lags(&mut self, after: Option<OwnerId>, now: Now, core: &BrokerContext) -> AdminReply {
        if let Some(place) = after.and_then(place_of) {
            return self.evicted_lags(place, now, core);
        }
        let limit = self.pacer.weight(now.mono, after, self.by_name.len()) * LAGS_PER_WEIGHT;
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut rest = self.by_slot.range((from, Bound::Unbounded));
        let mut list = Vec::new();
        let mut last = None;
        for (slot, topic) in rest.by_ref().take(limit) {
            last = Some(*slot);
            let links = topic.link_statuses(now, core);
            if !links.is_empty() {
                list.push((topic.path.log.name().clone(), links));
            }
        }
        let first_evicted = (!self.comparisons.regions.is_empty()).then(|| cursor_at(Place::default()));
        AdminReply::Lags { list, last: last.filter(|_| rest.next().is_some()).or(first_evicted) }
    }

    fn evicted_lags(&self, from: Place, now: Now, core: &BrokerContext) -> AdminReply {
        let mut list = Vec::new();
        let mut last_place = None;
        for (read, (place, namespace, local, topic)) in self.evicted.topics_from(from).enumerate() {
            if (read >= SUMMARIES_PER_PAGE || list.len() >= PAGE_SIZE) && last_place != Some(place) {
                return AdminReply::Lags { list, last: Some(cursor_at(place)) };
            }
            last_place = Some(place);
            if topic.summary.replicas(core).any(|(_, replica)| !replica.lag(now).is_zero()) {
                list.extend(namespace.name_of(local).map(|name| (name, topic.summary.link_statuses(now, core))));
            }
        }
        AdminReply::Lags { list, last: None }
    }
}

/// One page of the topics in the directory (I1, I2).
pub(crate) fn page(
    from: Option<SurveyCursor>,
    scope: &TopicScope,
    now: Now,
    topics: &Topics,
    core: &BrokerContext,
    loader: &mut BackgroundLoader,
) -> AdminReply {
    let directory = &core.directory;
    let start = |namespace: &NamespaceName| SurveyCursor { namespace: namespace.clone(), after: None };
    let is_replicated = |policies: Option<EffectivePolicies>| {
        let regions = policies.map(|policies| policies.replication_clusters).unwrap_or_default();
        regions.len() > 1 && regions.contains(&core.options.region_name)
    };
    let mut next = from.or_else(|| scope.first_namespace(directory).map(start));
    let mut list = Vec::new();
    let mut budget = PAGE_SIZE;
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
        for name in names
            .into_iter()
            .filter(|name| scope.covers(name) && !name.is_group_coordinator() && !is_temporary_topic(name))
            .filter(|name| !ServiceTopic::is_peers(name))
        {
            let has_policies = directory.topic_policies(&name).is_some() || ServiceTopic::of(&name).is_some();
            let state = if (has_policies && is_replicated(directory.effective(&name))) || (!has_policies && by_default)
            {
                state_of(&name, now, topics, core)
            } else {
                by_default.then_some(Err(Uncounted::Unreplicated))
            };
            if matches!(state, Some(Err(Uncounted::Unloaded | Uncounted::Unowned))) {
                loader.begin_by(now.mono);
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
            if let Some(summary) = topics.replicated_summary(name, core) {
                return Some(Ok(summary.link_statuses(now, core)));
            }
            let topic = topics.slot_of(name).and_then(|slot| topics.by_slot.get(&slot));
            let links = topic.filter(|topic| topic.is_ready()).and_then(|topic| {
                let links = topic.link_statuses(now, core);
                // The topic may not have applied a new policy yet, or have failed to create a link.
                (links.len() >= topic.path.log.settings().remote_regions.len().max(1)).then_some(links)
            });
            Some(links.ok_or(Uncounted::Unloaded))
        }
    }
}
