//! Gives a broker that has just come up its share of the bundles quickly, since it was probably started to relieve the others.
//!
//! It gets one bundle first, and then at most doubles them with each tick. So a fault that only shows in use affects few topics.

use super::{NodeUsage, WARM_PERCENT};
use crate::view::Chooser;
use crate::{BundleId, View};
use base::{Mono, NodeId};
use meta_api::MetaRequest;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// The interval of load reports and moves while a broker is new.
pub(super) const TICK: Duration = Duration::from_secs(1);
/// How long a broker is new after it came up or got bundles.
const NEW_FOR: Duration = Duration::from_secs(10);
/// Maximum moves per tick.
const MOVES_MAX: usize = 64;

/// Until when each open node with the role `broker` is new. Every node tracks this, because any may lead next.
#[derive(Debug, Default)]
pub(super) struct Newcomers(BTreeMap<NodeId, Mono>);

/// A shard with its movable bundles and their traffic, as they are after the moves planned so far.
struct Shard<'a> {
    usage: NodeUsage,
    bundles: Vec<(&'a BundleId, u64)>,
    /// How many more bundles it may get in this tick, if it is new.
    intake: usize,
}

impl Newcomers {
    /// Returns whether a broker has come up.
    pub(super) fn update(&mut self, now: Mono, view: &View) -> bool {
        let before = std::mem::take(&mut self.0);
        let brokers = view.open_nodes().filter(|node| !view.role(*node).stores() && !view.is_unfit_to_serve(*node));
        self.0 = brokers.map(|node| (node, before.get(&node).map_or_else(|| now + NEW_FOR, |until| *until))).collect();
        self.0.keys().any(|node| !before.contains_key(node))
    }

    pub(super) fn any(&self, now: Mono) -> bool {
        self.0.values().any(|until| now < *until)
    }

    /// The moves that raise the bundle counts of the new brokers to those of the others. Without any, no broker is new any more.
    pub(super) fn fill(
        &mut self,
        now: Mono,
        usages: Vec<NodeUsage>,
        view: &View,
        stays: impl Fn(&BundleId) -> bool,
    ) -> Vec<MetaRequest> {
        let mean = usages.iter().map(|usage| usage.units).sum::<u64>() / usages.len().max(1) as u64;
        let mut shards: Vec<Shard<'_>> =
            usages.into_iter().filter(|usage| usage.writable).map(|usage| Shard::new(usage, view, &stays)).collect();
        let is_new = |index: &usize| self.0.get(&shards[*index].usage.node.node()).is_some_and(|until| now < *until);
        let mut takers: Vec<usize> = (0..shards.len()).filter(is_new).collect();
        let mut chooser = Chooser::new(view);
        let mut moves = Vec::new();
        while moves.len() < MOVES_MAX
            && let Some(to) = takers.iter().copied().min_by_key(|index| shards[*index].usage.count)
        {
            let mut givers: Vec<usize> = (0..shards.len()).collect();
            givers.sort_by_key(|index| Reverse((shards[*index].usage.count, shards[*index].usage.units)));
            let best = |from: usize| Some((from, shards[from].best_for(shards[to].usage, mean, view, &chooser)?));
            let Some((from, index)) = givers.into_iter().find_map(best) else {
                takers.retain(|taker| *taker != to);
                continue;
            };
            let (bundle, units) = shards[from].bundles.remove(index);
            let giver = &mut shards[from].usage;
            chooser.remove(bundle, giver.node);
            giver.count = chooser.weight_of(giver.node);
            giver.units = giver.units.saturating_sub(units);
            let taker = &mut shards[to].usage;
            chooser.add(bundle, taker.node);
            taker.count = chooser.weight_of(taker.node);
            taker.units += units;
            moves.extend(view.move_bundle(bundle, taker.node));

            shards[to].intake -= 1;
            takers.retain(|taker| shards[*taker].intake > 0);
        }
        for until in self.0.values_mut().filter(|until| now < **until) {
            *until = if moves.is_empty() { now } else { now + NEW_FOR };
        }
        moves
    }
}

impl<'a> Shard<'a> {
    fn new(usage: NodeUsage, view: &'a View, stays: &impl Fn(&BundleId) -> bool) -> Self {
        let reported = view.load(usage.node).map(|load| load.bundles.as_slice()).unwrap_or_default();
        let units = |bundle: &BundleId| reported.iter().find(|(own, _)| own == bundle).map_or(0, |(_, units)| *units);
        let own = view
            .bundles()
            .filter(|(bundle, record)| record.node == usage.node && view.served_by(bundle).is_some() && !stays(bundle));
        Self { usage, bundles: own.map(|(bundle, _)| (bundle, units(bundle))).collect(), intake: usage.count.max(1) }
    }

    /// The index of the bundle that best evens out the traffic without making `to` warm, among those that bring the counts closer.
    /// Ties go to the namespace with the most bundles here.
    fn best_for(&self, to: NodeUsage, mean: u64, view: &View, chooser: &Chooser<'_>) -> Option<usize> {
        let from = self.usage;
        let mut counts = BTreeMap::new();
        if from.count < to.count + 2 {
            return None;
        }
        for (bundle, _) in &self.bundles {
            *counts.entry(&bundle.0).or_insert(0_usize) += 1;
        }
        counts.retain(|namespace, _| chooser.candidates(namespace, Some(from.node)).contains(&to.node)); // Balancer I6
        let ranks = self.bundles.iter().enumerate().filter_map(|(index, &(bundle, units))| {
            let count = counts.get(&bundle.0).filter(|_| to.count + view.weight(bundle) < from.count)?;
            let left = from.units.saturating_sub(units);
            let taken = to.units + units;
            Some((taken.saturating_sub(mean * WARM_PERCENT / 100), left.max(taken), Reverse(*count), index))
        });
        ranks.min().map(|(.., index)| index)
    }
}
