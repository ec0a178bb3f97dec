//! Which evicted topics of this shard are known to be equal in each other region (ADR 0074).
//!
//! A summary's seal says what a region had when the topic was evicted. That region may have lost its disks since, so a seal counts
//! only once the region has confirmed it. A *listing* visits a namespace's topics in the directory, and is then kept up to date.
//!
//! **States**  A topic that is not loaded: unconfirmed → confirmed, or loaded because its replicas differ.
//!
//! **Invariants**
//! - I1  once a listing is complete, each topic of its namespace that this shard owns is loaded, or is in `unconfirmed`, or is evicted
//!   with a seal that the region has confirmed.
//! - I2  all listings of a region begin again when it connects, disconnects, or may have lost data.
//! - I3  during a switchover, a seal counts only after the target has responded again. That shows a restart behind a relay.
//!
//! **Out of scope**  Running the listings, and the messages (`replication::seals`).
//!
//! **Tests**  `topic_tests/eviction/replicated.rs`.

use crate::topics::Topics;
use api::io::AdminId;
use base::{Domain, Mono, NamespaceName, RegionName, TopicName};
use context::BrokerContext;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A request for the state of a topic's replication, which waits for the comparison (`replication::seals::drains`).
#[derive(Debug)]
pub(crate) struct WaitingDrain {
    pub id: AdminId,
    pub topic: TopicName,
    pub until: Mono,
}

/// One namespace, as compared with one region.
#[derive(Debug)]
pub(crate) struct Listing {
    /// The [`BrokerContext::listing_digest`] with which it began.
    pub digest: u64,
    /// The last topic that it has visited.
    pub after: Option<String>,
    unconfirmed: BTreeSet<TopicName>,
    /// The first request that was sent after a switchover began (I3).
    first_request: u64,
}

/// The comparison with one region.
#[derive(Debug, Default)]
pub(crate) struct Comparison {
    pub listings: BTreeMap<NamespaceName, Listing>,
    /// The namespaces whose listings are not complete.
    pub incomplete: BTreeSet<NamespaceName>,
    /// Unconfirmed topics to look at, each with the number of requests for it that had no response.
    pub queue: VecDeque<(TopicName, u32)>,
    /// The namespaces whose evicted topics the barriers must look at again.
    pub reopened: BTreeSet<NamespaceName>,
    /// The last request to which the region has responded.
    pub last_response: u64,
    /// A switchover waits for a response (I3).
    pub needs_response: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Comparisons {
    pub regions: BTreeMap<RegionName, Comparison>,
    pub last_request: u64,
    /// There is new work for `replication::seals`.
    pub has_work: bool,
    /// Changes when this shard deletes a replica that another region may take for confirmed.
    pub rebuilds: u64,
    pub drains: Vec<WaitingDrain>,
}

impl Comparison {
    fn begin_listing(&mut self, namespace: &NamespaceName, core: &BrokerContext) {
        let digest = core.listing_digest(namespace);
        let first_request = self.listings.get(namespace).map_or(0, |listing| listing.first_request);
        let listing = Listing { digest, after: None, unconfirmed: BTreeSet::new(), first_request };
        self.listings.insert(namespace.clone(), listing);
        self.incomplete.insert(namespace.clone());
        self.reopened.insert(namespace.clone());
    }

    /// I2
    pub(crate) fn begin_again(&mut self) {
        self.queue.clear();
        for (namespace, listing) in &mut self.listings {
            listing.after = None;
            listing.unconfirmed.clear();
            self.incomplete.insert(namespace.clone());
            self.reopened.insert(namespace.clone());
        }
    }

    pub(crate) fn add_unconfirmed(&mut self, topic: &TopicName) {
        if let Some(listing) = self.listings.get_mut(topic.namespace()) {
            listing.unconfirmed.insert(topic.clone());
            self.queue.push_back((topic.clone(), 0));
        }
    }

    pub(crate) fn is_unconfirmed(&self, topic: &TopicName) -> bool {
        self.listings.get(topic.namespace()).is_some_and(|listing| listing.unconfirmed.contains(topic))
    }

    pub(crate) fn remove_unconfirmed(&mut self, topic: &TopicName) {
        if let Some(listing) = self.listings.get_mut(topic.namespace()) {
            listing.unconfirmed.remove(topic);
        }
    }

    /// I3
    pub(crate) fn is_awaiting_response(&self) -> bool {
        self.listings.values().any(|listing| listing.first_request > self.last_response)
    }

    fn complete_listing(&self, namespace: &NamespaceName) -> Option<&Listing> {
        let listing = self.listings.get(namespace).filter(|_| !self.incomplete.contains(namespace))?;
        (listing.first_request <= self.last_response).then_some(listing) // I3
    }
}

impl Comparisons {
    /// Begins a listing, unless there is one for the current owners of the namespace.
    pub(crate) fn ensure_listing(&mut self, namespace: &NamespaceName, region: &RegionName, core: &BrokerContext) {
        let comparison = self.regions.entry(region.clone()).or_default();
        let digest = core.listing_digest(namespace);
        if comparison.listings.get(namespace).is_none_or(|listing| listing.digest != digest) {
            comparison.begin_listing(namespace, core);
            self.has_work = true;
        }
    }

    /// Called when the summary of an evicted topic no longer describes all its replicas.
    pub(crate) fn invalidate(&mut self, topic: &TopicName, core: &BrokerContext) {
        self.add_unconfirmed(topic, core);
        for comparison in self.regions.values_mut().filter(|one| one.listings.contains_key(topic.namespace())) {
            comparison.reopened.insert(topic.namespace().clone());
        }
    }

    /// Called when a topic has closed.
    pub(crate) fn add_unconfirmed(&mut self, topic: &TopicName, core: &BrokerContext) {
        for (_, comparison) in self.regions.iter_mut().filter(|(region, _)| core.is_region_up(region)) {
            comparison.add_unconfirmed(topic);
            self.has_work |= !comparison.queue.is_empty();
        }
    }

    /// Called when a topic is loaded or deleted.
    pub(crate) fn forget_topic(&mut self, topic: &TopicName) {
        self.regions.values_mut().for_each(|comparison| comparison.remove_unconfirmed(topic));
    }

    /// Called when an evicted topic has this region in its summary.
    pub(super) fn require_listing(&mut self, namespace: &NamespaceName, region: &RegionName, core: &BrokerContext) {
        if !self.regions.get(region).is_some_and(|comparison| comparison.listings.contains_key(namespace)) {
            self.ensure_listing(namespace, region, core);
        }
    }

    /// Called when summaries of the namespace have come or gone without their topics (I1).
    pub(super) fn list_again(&mut self, namespace: &NamespaceName, core: &BrokerContext) {
        for comparison in self.regions.values_mut() {
            let has_begun = |listing: &Listing| listing.after.is_some() || !comparison.incomplete.contains(namespace);
            if comparison.listings.get(namespace).is_some_and(has_begun) {
                comparison.begin_listing(namespace, core);
                self.has_work = true;
            }
        }
    }

    /// I2
    pub(crate) fn compare_again(&mut self, region: &RegionName) {
        if let Some(comparison) = self.regions.get_mut(region) {
            comparison.begin_again();
            self.has_work = true;
        }
    }

    /// Called when a namespace's primary record has changed.
    pub(crate) fn handle_primary_change(&mut self, namespace: &NamespaceName, core: &BrokerContext) {
        let target = core.directory.primary(namespace).and_then(|record| record.to.as_ref());
        for (region, comparison) in &mut self.regions {
            let Some(listing) = comparison.listings.get_mut(namespace) else { continue };
            if target == Some(region) {
                listing.first_request = self.last_request + 1; // I3
                comparison.needs_response = true;
            }
            if listing.digest != core.listing_digest(namespace) {
                comparison.begin_listing(namespace, core);
            }
            self.has_work = true;
        }
    }

    /// Numbers grow through restarts, so that a response to an earlier process matches no request.
    pub(crate) fn next_request(&mut self, now: base::Now) -> u64 {
        self.last_request = (self.last_request + 1).max(now.wall_ms << 10);
        self.last_request
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.has_work.then_some(Mono(0))
    }
}

impl Topics {
    /// Whether a topic is evicted, and the region is known to have everything of it.
    pub(crate) fn is_confirmed_by(&self, name: &TopicName, region: &RegionName, core: &BrokerContext) -> bool {
        let comparison = self.comparisons.regions.get(region).filter(|_| core.is_region_up(region));
        let listing = comparison.and_then(|comparison| comparison.complete_listing(name.namespace()));
        listing.is_some_and(|listing| !listing.unconfirmed.contains(name))
            && self.evicted.get(name).is_some_and(|topic| topic.summary.seal_with(name, region, core).is_some())
    }

    /// The summary of an evicted topic, if it is true for all regions that have the topic now. One that is not connected cannot
    /// confirm it, so its lag is the one at the eviction.
    pub(crate) fn replicated_summary(
        &self,
        name: &TopicName,
        core: &BrokerContext,
    ) -> Option<&topic::summary::Summary> {
        let summary = &self.evicted.get(name)?.summary;
        let own = core.directory.cluster_name();
        let policies = core.directory.effective(name)?;
        let regions = policies.replication_clusters.iter().filter(|region| *region != own);
        let summarized = || summary.replicas(core).map(|(region, _)| region);
        let has_all = regions.clone().count() == summarized().count()
            && summarized().all(|region| policies.replication_clusters.contains(region));

        let target = core.directory.primary(name.namespace()).and_then(|record| record.to.as_ref());
        let is_known = |region: &RegionName| {
            let has_lost_data = || core.inventories.emptied_since(name.namespace(), region).is_some();
            let is_absent = !core.is_region_up(region) && target != Some(region) && !has_lost_data();
            is_absent || self.is_confirmed_by(name, region, core)
        };
        (summary.replication.is_some() && has_all && summarized().all(is_known)).then_some(summary)
    }

    /// This shard's topics of a namespace that the region may lack something of (I1); `None` until the listing is complete.
    pub(crate) fn active_topics<'a>(
        &'a mut self,
        namespace: &'a NamespaceName,
        region: &RegionName,
        core: &BrokerContext,
    ) -> Option<impl Iterator<Item = &'a TopicName> + use<'a>> {
        self.comparisons.ensure_listing(namespace, region, core);
        let comparison = self.comparisons.regions.get(region).filter(|_| core.is_region_up(region))?;
        let listing = comparison.complete_listing(namespace)?;
        let from = self.by_name.range(TopicName::min_in(Domain::Persistent, namespace.clone())..);
        let loaded =
            from.map(|(name, _)| name).take_while(move |name| name.is_persistent() && name.namespace() == namespace);
        Some(loaded.chain(&listing.unconfirmed))
    }
}
