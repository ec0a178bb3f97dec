//! Load manager: balances the bundles of a region across its nodes. Each shard that gets bundles counts as a node here.
//!
//! On each tick every node reports its traffic and its busiest bundles. The metadata leader moves bundles off a node that stays
//! hotter than the others and, where traffic does not decide, to nodes with fewer bundles, so that a returning node gets work
//! again. A move is requested in the owner record; the owner then closes the bundle's topics and hands it over (`broker`). All
//! state is rebuilt from the view, so a leader change only causes a pause.
//!
//! It converges under steady traffic: a move for load lowers the hotter of its two nodes by [`GAIN_PERCENT`], and a move for
//! counts never lifts a node above [`warm_limit`]. So the loads of the warm nodes, sorted descending, only decrease
//! lexicographically, and between two such moves the counts only get closer.
//!
//! **Invariants**
//! - I1  only a leader that is not isolated moves bundles, and only one at a time, except to a new broker (`newcomers`).
//! - I2  nothing moves to a node that is down, draining, read-only, unfit to serve or has not reported its load. Nothing leaves a
//!   read-only node either: if its metadata log is full too, it never sees the move request, and the bundle, whose owner record has changed,
//!   could open no topic until there is space.
//! - I3  a node sheds load only after [`SAMPLES`] consecutive ticks above [`HOT_PERCENT`] of the mean and [`HOT_MIN`], and only a
//!   bundle whose move lowers the load of the hotter of the two nodes.
//! - I4  a moved bundle stays for [`BalanceOptions::cooldown`], unless a placement rule or a new broker requires it elsewhere.
//! - I5  bundles of excluded namespaces never move; they still count towards their node's load.
//! - I6  a bundle moves only to a node that the placement rules rank best (`view::Chooser`). Misplaced bundles move first, once
//!   there have been some for [`SAMPLES`] ticks.
//! - I7  a pinned bundle moves only off a node that an isolation policy forbids. Its move would disconnect MQTT or AMQP clients.
//!
//! **Out of scope**  Unowned bundles (`View::assign`), splitting a bundle that is too hot by itself (`broker`).
//!
//! **Tests**  `balance/tests.rs`: steady traffic of any shape converges.

mod newcomers;

use crate::view::Chooser;
use crate::{BundleId, View};
use base::{Effects, Mono, NameError, NamespaceName, NodeId, Now, OwnerId, RequestId};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Consecutive ticks for which a node must be hot, or counts uneven, before a bundle moves.
const SAMPLES: u32 = 3;
/// A node is hot above this percentage of the mean traffic.
const HOT_PERCENT: u64 = 130;
/// A node is never hot at or below this traffic.
pub const HOT_MIN: u64 = 1_000;
/// A node up to this share of the mean is not warm.
const WARM_PERCENT: u64 = 110;
/// Minimum load reduction of the hotter node by a move, in percent.
const GAIN_PERCENT: u64 = 5;
/// How many of its busiest bundles a node reports.
pub const REPORTED_BUNDLES_MAX: usize = 64;

/// A node's load report. Traffic is in units per second, in and out: one per message plus one per KiB.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeLoad {
    /// Total traffic.
    pub units: u64,
    /// The node's bookie is out of disk space.
    pub read_only: bool,
    /// Its disk is so full that the region offloads early.
    pub is_filling: bool,
    /// The busiest bundles, at most [`REPORTED_BUNDLES_MAX`], in descending order; idle bundles are omitted.
    pub bundles: Vec<(BundleId, u64)>,
}

/// The name of Pulsar's setting for [`BalanceOptions::excluded`], which may be changed at run time.
pub const SHEDDING_EXCLUDED: &str = "loadBalancerSheddingExcludedNamespaces";

/// Load balancer settings.
#[derive(Clone, Debug)]
pub struct BalanceOptions {
    /// `loadBalancerEnabled`, `loadBalancerSheddingEnabled`: off, bundles move for dead owners and by hand only.
    pub enabled: bool,
    /// Interval between load reports, and minimum interval between moves.
    pub interval: Duration,
    /// How long a moved bundle is not moved again.
    pub cooldown: Duration,
    /// `loadBalancerSheddingExcludedNamespaces`: their bundles move for dead owners and by hand only.
    pub excluded: BTreeSet<NamespaceName>,
}

impl BalanceOptions {
    /// A tick every 10 s and a cooldown of 5 min.
    pub fn standard() -> Self {
        Self::interval(Duration::from_secs(10))
    }

    /// The given tick interval and a cooldown of thirty ticks.
    pub fn interval(every: Duration) -> Self {
        let every = every.max(Duration::from_millis(1));
        Self { enabled: true, interval: every, cooldown: every * 30, excluded: BTreeSet::new() }
    }
}

/// Parses a comma-separated list of `tenant/name` namespaces.
pub fn parse_namespaces(text: &str) -> impl Iterator<Item = Result<NamespaceName, NameError>> {
    text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(NamespaceName::parse)
}

/// An effect of the balancer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BalanceEffect {
    /// Broadcast this node's load to all other nodes.
    Report(NodeLoad),
    Meta {
        id: RequestId,
        request: MetaRequest,
    },
}

/// One node as the balancer compares it with others.
#[derive(Clone, Copy, Debug)]
struct NodeUsage {
    node: NodeId,
    units: u64,
    /// Weighted bundle count.
    count: usize,
    /// Whether bundles may move to or from the node.
    writable: bool,
}

/// The load balancer state machine of one node.
#[derive(Debug)]
pub struct Balancer {
    owner: OwnerId,
    options: BalanceOptions,
    /// Namespaces whose bundles stay (I5).
    excluded: BTreeSet<NamespaceName>,
    /// Bundles with the state topic of a service (I7).
    pinned: BTreeSet<BundleId>,
    leading: bool,
    due: Option<Mono>,
    /// The hot nodes, with their consecutive hot ticks.
    hot: BTreeMap<NodeId, u32>,
    /// Consecutive ticks with uneven bundle counts.
    uneven: u32,
    /// Consecutive ticks with a bundle that violates the placement rules.
    misplaced: u32,
    /// Recently moved bundles, with the end of their cooldown.
    cooldowns: BTreeMap<BundleId, Mono>,
    newcomers: newcomers::Newcomers,
    /// Sequence number of the move being written.
    pending: Option<u64>,
    seq: u64,
}

impl Balancer {
    /// `owner` identifies its metadata requests.
    pub fn new(owner: OwnerId, options: BalanceOptions) -> Self {
        let hot = BTreeMap::new();
        let cooldowns = BTreeMap::new();
        let excluded = options.excluded.clone();
        Self {
            owner,
            options,
            excluded,
            pinned: BTreeSet::new(),
            leading: false,
            due: None,
            hot,
            uneven: 0,
            misplaced: 0,
            cooldowns,
            newcomers: newcomers::Newcomers::default(),
            pending: None,
            seq: 0,
        }
    }

    pub fn set_options(&mut self, options: BalanceOptions) {
        self.excluded.clone_from(&options.excluded);
        self.options = options;
    }

    /// Enables or disables load-based moves.
    pub fn set_enabled(&mut self, enabled: bool) {
        self.options.enabled = enabled;
    }

    /// Overrides the excluded namespaces at run time; `None` restores those of the options. Invalid names are ignored.
    pub fn set_excluded(&mut self, value: Option<&str>) {
        self.excluded = value.map_or_else(
            || self.options.excluded.clone(),
            |value| parse_namespaces(value).filter_map(Result::ok).collect(),
        );
    }

    /// Sets the bundles that stay with their owners (I7).
    pub fn set_pinned(&mut self, bundles: BTreeSet<BundleId>) {
        self.pinned = bundles;
    }

    /// Sets whether this node leads the metadata. The first call also schedules the first tick.
    pub fn set_leading(&mut self, now: Now, leading: bool) {
        self.due = self.due.or(Some(now.mono));
        if std::mem::replace(&mut self.leading, leading) != leading {
            self.hot.clear();
            self.uneven = 0;
            self.misplaced = 0;
            self.pending = None;
        }
    }

    /// Handles a metadata response. Its effect arrives through the view.
    pub fn handle_meta(&mut self, id: RequestId, _response: &MetaResponse) {
        self.pending = self.pending.filter(|seq| *seq != id.seq);
    }

    /// Handles a change of the nodes' liveness.
    pub fn handle_view(&mut self, now: Now, view: &View) {
        if self.newcomers.update(now.mono, view) {
            self.report_now();
        }
    }

    /// Schedules an immediate load report.
    pub fn report_now(&mut self) {
        self.due = self.due.and(Some(Mono(0)));
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// Runs one tick; `own` is this node's current load.
    pub fn on_tick(&mut self, now: Now, own: NodeLoad, view: &View, fx: &mut Effects<BalanceEffect>) {
        let has_newcomers = self.newcomers.any(now.mono);
        let interval = self.options.interval;
        self.due = Some(now.mono + if has_newcomers { interval.min(newcomers::TICK) } else { interval });
        fx.push(BalanceEffect::Report(own));
        self.cooldowns.retain(|_, until| now.mono < *until);
        if !self.leading || !self.options.enabled || view.is_isolated() || self.pending.is_some() {
            return; // I1
        }
        let moves = view.bundles().any(|(bundle, _)| view.is_moving(bundle));
        let chooser = Chooser::new(view);
        let Some(nodes) = node_usages(view, &chooser).filter(|nodes| nodes.len() > 1 && !moves) else { return };
        if has_newcomers {
            let stays = |bundle: &BundleId| self.excluded.contains(&bundle.0) || self.pinned.contains(bundle); // I5, I7
            for request in self.newcomers.fill(now.mono, nodes, view, stays) {
                self.submit(request, fx);
            }
            return;
        }
        let misplaced = self.find_misplaced(view, &chooser);
        self.misplaced = if misplaced.is_some() { self.misplaced.saturating_add(1) } else { 0 };
        let choice = match misplaced {
            Some(choice) => (self.misplaced >= SAMPLES).then_some(choice), // I6
            None => self.shed(&nodes, view, &chooser).or_else(|| self.even_out(&nodes, view, &chooser)),
        };
        let Some((bundle, to)) = choice else { return };
        let Some(request) = view.move_bundle(&bundle, to) else { return };
        self.cooldowns.insert(bundle, now.mono + self.options.cooldown); // I4
        self.submit(request, fx);
    }

    fn submit(&mut self, request: MetaRequest, fx: &mut Effects<BalanceEffect>) {
        self.seq += 1;
        self.pending = Some(self.seq);
        fx.push(BalanceEffect::Meta { id: RequestId::new(self.owner, self.seq), request });
    }

    /// A bundle that violates the placement rules, and its destination.
    fn find_misplaced(&self, view: &View, chooser: &Chooser<'_>) -> Option<(BundleId, NodeId)> {
        if !view.has_rules() && view.shards.is_empty() {
            return None;
        }
        let gives = |node: &NodeId| !view.is_full(*node) && view.node(*node).is_some_and(|record| !record.draining);
        let mut seen = BTreeSet::new();
        view.bundles().filter(|(bundle, _)| !self.excluded.contains(&bundle.0)).find_map(|(bundle, _)| {
            let may_leave = |from: &NodeId| !self.pinned.contains(bundle) || view.is_misplaced(&bundle.0, *from); // I7
            let from = view.served_by(bundle).filter(|from| gives(from) && may_leave(from))?;
            let is_new = seen.insert((&bundle.0, from));
            if !is_new {
                return None;
            }
            let candidates = chooser.candidates(&bundle.0, Some(from));
            let lingers = || view.may_stay(&bundle.0, from) && !view.allowed(&bundle.0).contains(&from.node());
            if candidates.contains(&from) || lingers() {
                return None;
            }
            Some((bundle.clone(), chooser.least_loaded(candidates).filter(|to| !view.is_full(*to))?)) // I2
        })
    }

    /// The bundle to take from a node that stays hot (I3), and where it goes.
    fn shed(&mut self, nodes: &[NodeUsage], view: &View, chooser: &Chooser<'_>) -> Option<(BundleId, NodeId)> {
        let mean = nodes.iter().map(|usage| usage.units).sum::<u64>() / nodes.len().max(1) as u64;
        let mut hot: Vec<&NodeUsage> = nodes
            .iter()
            .filter(|usage| usage.writable && usage.units > (mean * HOT_PERCENT / 100).max(HOT_MIN))
            .collect();
        hot.sort_by_key(|usage| std::cmp::Reverse((usage.units, usage.node)));
        let before = std::mem::take(&mut self.hot);
        let ticks = |usage: &&NodeUsage| (usage.node, before.get(&usage.node).copied().unwrap_or(0) + 1);
        self.hot = hot.iter().map(ticks).collect();
        let stays = |usage: &&NodeUsage| self.hot.get(&usage.node).is_some_and(|ticks| *ticks >= SAMPLES);
        let choice = hot
            .into_iter()
            .filter(stays)
            .find_map(|usage| Some((usage.node, self.best_move_from(usage, nodes, view, chooser)?)));
        let (from, choice) = choice?;
        self.hot.remove(&from); // Sample the node's remaining load afresh.
        Some(choice)
    }

    /// The move from a hot node to the coolest one that minimizes the higher of the two loads.
    fn best_move_from(
        &self,
        hot: &NodeUsage,
        nodes: &[NodeUsage],
        view: &View,
        chooser: &Chooser<'_>,
    ) -> Option<(BundleId, NodeId)> {
        let able = view.load(hot.node)?.bundles.iter().filter(|(bundle, _)| self.may_move(bundle, hot.node, view));
        let moves = able.filter_map(|(bundle, units)| {
            let coolest =
                targets(nodes, chooser, &bundle.0, hot.node).min_by_key(|to| (to.units, to.count, to.node))?;
            Some((hot.units.saturating_sub(*units).max(coolest.units + units), bundle, coolest.node))
        });
        let (after, bundle, to) = moves.min().filter(|(after, ..)| after * 100 <= hot.units * (100 - GAIN_PERCENT))?;
        assert!(after < hot.units, "Balancer I3: a move makes the hotter node cooler");
        Some((bundle.clone(), to))
    }

    /// A move from the node with the most bundles to the one with the fewest, if traffic allows. Tries the next node when the
    /// fullest has no movable bundle.
    fn even_out(&mut self, nodes: &[NodeUsage], view: &View, chooser: &Chooser<'_>) -> Option<(BundleId, NodeId)> {
        let fewest = nodes.iter().filter(|usage| usage.writable).map(|usage| usage.count).min()?;
        let mut full: Vec<&NodeUsage> =
            nodes.iter().filter(|usage| usage.writable && usage.count >= fewest + 2).collect();
        full.sort_by_key(|usage| std::cmp::Reverse((usage.count, usage.units, usage.node)));
        let found = full.into_iter().find_map(|usage| self.lightest(usage, nodes, view, chooser));
        self.uneven = if found.is_some() { self.uneven.saturating_add(1) } else { 0 };
        let (units, bundle, to) = found.filter(|_| self.uneven >= SAMPLES)?;
        (to.units + units <= warm_limit(nodes)).then(|| (bundle.clone(), to.node))
    }

    /// The node's lightest bundle whose move brings two counts closer, and its destination.
    fn lightest<'a>(
        &self,
        from: &NodeUsage,
        nodes: &[NodeUsage],
        view: &'a View,
        chooser: &Chooser<'_>,
    ) -> Option<(u64, &'a BundleId, NodeUsage)> {
        let node = from.node;
        let load = view.load(node)?;
        let units = |bundle: &BundleId| load.bundles.iter().find(|(value, _)| value == bundle).map(|(_, units)| *units);
        // An unreported bundle is at most as heavy as the lightest reported one, and idle if the report was not full.
        let full = load.bundles.len() >= REPORTED_BUNDLES_MAX;
        let unreported = load.bundles.last().map_or(0, |(_, units)| if full { *units } else { 0 });
        let theirs = view.bundles().map(|(bundle, _)| bundle).filter(|bundle| self.may_move(bundle, node, view));
        let mut fewest = BTreeMap::new();
        let moves = theirs.filter_map(|bundle| {
            let find = || targets(nodes, chooser, &bundle.0, node).min_by_key(|to| (to.count, to.units, to.node));
            let to = fewest
                .entry(&bundle.0)
                .or_insert_with(find)
                .filter(|to| to.count + view.weight(bundle) < from.count)?;
            Some((units(bundle).unwrap_or(unreported), bundle, to))
        });
        moves.min_by_key(|(units, bundle, _)| (*units, *bundle))
    }

    fn may_move(&self, bundle: &BundleId, from: NodeId, view: &View) -> bool {
        let stays = self.cooldowns.contains_key(bundle) || self.excluded.contains(&bundle.0); // I4, I5
        !stays && !self.pinned.contains(bundle) && view.served_by(bundle) == Some(from)
    }
}

/// The traffic up to which a node may be filled to even out bundle counts.
fn warm_limit(nodes: &[NodeUsage]) -> u64 {
    let mean = nodes.iter().map(|usage| usage.units).sum::<u64>() / nodes.len().max(1) as u64;
    (mean * WARM_PERCENT / 100).max(HOT_MIN)
}

/// The nodes to which a bundle of this namespace may move (I2, I6).
fn targets(
    nodes: &[NodeUsage],
    chooser: &Chooser<'_>,
    namespace: &NamespaceName,
    from: NodeId,
) -> impl Iterator<Item = NodeUsage> {
    let candidates = chooser.candidates(namespace, Some(from));
    nodes.iter().copied().filter(move |usage| usage.writable && usage.node != from && candidates.contains(&usage.node))
}

/// The usage of all open nodes that are fit to serve; `None` until each has reported its load (I2).
fn node_usages(view: &View, chooser: &Chooser<'_>) -> Option<Vec<NodeUsage>> {
    let usage = |node: NodeId| {
        let load = view.load(node)?;
        let count = chooser.weight_of(node);
        Some(NodeUsage { node, units: load.units, count, writable: !view.is_full(node) })
    };
    view.open_brokers()
        .filter(|node| !view.is_unfit_to_serve(*node))
        .flat_map(|node| view.shards.owners(node))
        .map(usage)
        .collect()
}

#[cfg(test)]
mod tests;
