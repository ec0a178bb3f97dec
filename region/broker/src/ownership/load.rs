//! Load reports for the region's balancer, and automatic splitting of overloaded bundles.
//!
//! At each heartbeat, topic load is summed by bundle. An owned bundle that stays over a limit is split by topic count, and its
//! parts go to different nodes (`ownership::split`). A sole node never splits automatically: no other node could take the parts.
//!
//! **Invariants**
//! - I1  at most one automatic split starts per heartbeat, and only for a bundle over a limit for [`SAMPLES`] consecutive
//!   samples.
//! - I2  none starts while the disk is full: if the metadata log is full too, this node would not see its own split, and would
//!   open no new topic of the bundle until there is space.
//!
//! **Out of scope**  Which bundle moves where (`membership::Balancer`).

use crate::ownership::{BundleEnv, Bundles};
use crate::topics::Topics;
use api::admin_command::SplitStrategy;
use base::{NamespaceName, Now};
use context::BrokerContext;
use membership::{BundleId, NodeLoad, REPORTED_BUNDLES_MAX};
use std::collections::BTreeMap;
use tenancy::{Balancing, BundleRange};

/// Consecutive samples over a limit after which a bundle is split.
const SAMPLES: u32 = 3;
const KIB: f64 = 1024.0;
const MIB: f64 = 1024.0 * 1024.0;

/// The load of one bundle.
#[derive(Clone, Copy, Debug, Default)]
struct BundleLoad {
    topics: u64,
    messages: f64,
    bytes: f64,
}

impl BundleLoad {
    fn units(&self) -> u64 {
        (self.messages + self.bytes / KIB).round() as u64
    }

    fn is_over(&self, limits: &Balancing) -> bool {
        let hot =
            self.messages > limits.bundle_messages_max as f64 || self.bytes > limits.bundle_mebibytes_max as f64 * MIB;
        self.topics > 1 && (self.topics > limits.bundle_topics_max || hot)
    }
}

/// State kept between load samples.
#[derive(Debug, Default)]
pub(super) struct OverloadTracker {
    /// Bundles over a limit, with the number of consecutive samples.
    over: BTreeMap<BundleId, u32>,
}

/// The load of each bundle with loaded topics, at one moment.
pub(crate) struct LoadSample(BTreeMap<BundleId, BundleLoad>);

impl LoadSample {
    pub(crate) fn take(now: Now, topics: &Topics, core: &BrokerContext) -> Self {
        let persistent =
            topics.by_slot.values().map(|topic| (topic.path.log.name(), topic.path.subs.traffic(now, &topic.path.log)));
        let non_persistent = topics.non_persistent.values().map(|topic| (&topic.name, topic.traffic(now)));
        let mut loads: BTreeMap<BundleId, BundleLoad> = BTreeMap::new();
        for (name, (messages, bytes)) in persistent.chain(non_persistent) {
            let Some(bundle) = core.bundle_of(name) else { continue };
            let sum = loads.entry(bundle).or_default();
            sum.topics += 1;
            sum.messages += messages;
            sum.bytes += bytes;
        }
        Self(loads)
    }

    /// The report for the balancer: the total and the busiest bundles.
    pub(crate) fn into_report(self) -> NodeLoad {
        let mut bundles: Vec<(BundleId, u64)> =
            self.0.into_iter().map(|(bundle, load)| (bundle, load.units())).collect();
        bundles.retain(|(_, units)| *units > 0);
        bundles.sort_by(|(one, more), (other, less)| less.cmp(more).then_with(|| one.cmp(other)));
        let units = bundles.iter().map(|(_, units)| units).sum();
        bundles.truncate(REPORTED_BUNDLES_MAX);
        NodeLoad { units, bundles, ..NodeLoad::default() }
    }

    /// The namespace's busiest bundle according to the owners' reports; `None` if there is no traffic.
    pub(crate) fn hottest(self, namespace: &NamespaceName, core: &BrokerContext) -> Option<BundleRange> {
        let own = self.0.into_iter().map(|(bundle, loads)| (loads.units(), bundle));
        let view = core.cluster.view();
        let others = view.into_iter().flat_map(|view| {
            view.live_nodes().flat_map(|node| view.shards_of(node)).filter_map(|node| view.load(node))
        });
        let others = others.flat_map(|load| load.bundles.iter().map(|(bundle, units)| (*units, bundle.clone())));
        let known = core.directory.namespace(namespace)?;
        let exists = |range: BundleRange| known.bundles.ranges().any(|own| own == range);
        let of_it =
            own.chain(others).filter(|(units, bundle)| *units > 0 && bundle.0 == *namespace && exists(bundle.1));
        of_it.max().map(|(_, bundle)| bundle.1)
    }
}

impl Bundles {
    /// Splits the largest bundle that has stayed over a limit.
    pub(crate) fn split_largest(&mut self, LoadSample(loads): &LoadSample, env: &mut BundleEnv<'_>) {
        let over = &mut self.watch.over;
        let limits = &env.core.directory.defaults().balancing;
        let shared = env.core.cluster.view().is_some_and(|view| !view.is_isolated());
        if !limits.enabled || !limits.split || !shared || env.core.is_bookie_full() {
            return over.clear(); // I2
        }
        over.retain(|bundle, _| loads.get(bundle).is_some_and(|loads| loads.is_over(limits)));
        for (bundle, _) in loads.iter().filter(|(_, loads)| loads.is_over(limits)) {
            *over.entry(bundle.clone()).or_default() += 1;
        }
        let below_max = |bundle: &BundleId| {
            let policies = env.core.directory.namespace(&bundle.0);
            policies.is_some_and(|policies| (policies.bundles.ranges().count() as u64) < limits.bundles_max)
        };
        let candidates =
            over.iter().filter(|(bundle, samples)| **samples >= SAMPLES && below_max(bundle)).map(|(bundle, _)| bundle);
        let weight = |bundle: &BundleId| loads.get(bundle).map_or((0, 0), |c| (c.units(), c.topics));
        let Some(bundle) = candidates.max_by_key(|bundle| weight(bundle)).cloned() else { return };
        over.remove(&bundle); // I1
        self.split(None, &bundle, SplitStrategy::TopicCount, true, env);
    }
}
