//! Spreads the bundles of a region over its nodes by what they carry: the load manager.
//!
//! **What**  Every node says at each beat how much traffic it serves and which of its bundles carry the most. The node that leads
//! the metadata moves bundles: away from a node that stays hotter than the others, and, where traffic says nothing, to nodes
//! that serve fewer, so that a node that was away gets work again. A move is a wish in the owner record; the owner closes
//! the bundle's topics and hands it over (`broker`). Everything is found again by looking, so a change of leader costs a pause.
//!
//! Why it comes to rest while traffic is steady: a move for heat makes the hotter of its two nodes cooler by
//! [`GAIN_PERCENT`], and a move for counts never lifts a node above what [`warm`] calls warm. So the list of warm nodes, hottest first,
//! only ever falls in the order of words, and between two such moves the counts only ever come closer.
//!
//! **Invariants**
//! - I1  only a leader that has not lost its region moves anything, and one bundle at a time.
//! - I2  nothing moves to a node that is down, draining or read-only, or that has not said what it serves. Nor does anything
//!   leave one that is read-only: where its metadata log has no room either, it does not hear of the wish, and the bundle, whose
//!   owner record has changed under it, could open no topic until there is space.
//! - I3  a node sheds for heat only after [`SAMPLES`] beats in a row above [`HOT_PERCENT`] of the mean and [`HOT_MIN`], and only a
//!   bundle whose move makes the hotter of the two nodes cooler.
//! - I4  a bundle that moved rests for [`BalanceOptions::cooldown`], unless a rule wants it elsewhere.
//! - I5  bundles of excluded namespaces stay where they are; they count as what their nodes serve.
//! - I6  a bundle moves only to a node that the rules like best (`view::Chooser`). Bundles on other nodes move before anything else
//!   does, once there have been some for [`SAMPLES`] beats.
//!
//! **Not here**  Bundles without an owner (`View::assign`), splitting a bundle that is too hot by itself (`broker`).
//!
//! **Tests**  `balance/tests.rs`: steady traffic of any shape comes to rest.

use crate::view::Chooser;
use crate::{BundleId, View};
use base::{Effects, Mono, NameError, NamespaceName, NodeId, Now, OwnerId, RequestId};
use meta_api::{MetaRequest, MetaResponse};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Beats in a row for which a node is hot, or counts are uneven, before something moves.
const SAMPLES: u32 = 3;
/// A node is hot above this share of the mean …
const HOT_PERCENT: u64 = 130;
/// … and above this traffic, whatever the others do.
pub const HOT_MIN: u64 = 1_000;
/// A node up to this share of the mean is not warm.
const WARM_PERCENT: u64 = 110;
/// How much cooler the hotter node is after a move, in percent of what it was.
const GAIN_PERCENT: u64 = 5;
/// Bundles of which a node says how much they carry, the heaviest.
pub const REPORTED_BUNDLES_MAX: usize = 64;

/// What a node serves. Traffic is counted in units: a message is one, and a KiB is one, in and out, per second.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeLoad {
    /// All of its traffic.
    pub units: u64,
    /// Its bookie has no room.
    pub read_only: bool,
    /// Its bundles with the most traffic, at most [`REPORTED_BUNDLES_MAX`], heaviest first; bundles without traffic are left out.
    pub bundles: Vec<(BundleId, u64)>,
}

/// The name of Pulsar's setting for [`BalanceOptions::excluded`], which may be changed at run time.
pub const SHEDDING_EXCLUDED: &str = "loadBalancerSheddingExcludedNamespaces";

/// Whether and how fast bundles move, and which.
#[derive(Clone, Debug)]
pub struct BalanceOptions {
    /// `loadBalancerEnabled`, `loadBalancerSheddingEnabled`: off, bundles move for dead owners and by hand only.
    pub enabled: bool,
    /// How often nodes say what they serve, and at most how often something moves.
    pub interval: Duration,
    /// How long a bundle stays where it was moved to.
    pub cooldown: Duration,
    /// `loadBalancerSheddingExcludedNamespaces`: their bundles move for dead owners and by hand only.
    pub excluded: BTreeSet<NamespaceName>,
}

impl BalanceOptions {
    /// A beat each 10 s, and 5 min of rest.
    pub fn standard() -> Self {
        Self::interval(Duration::from_secs(10))
    }

    /// A beat each so often, and thirty of them of rest.
    pub fn interval(every: Duration) -> Self {
        let every = every.max(Duration::from_millis(1));
        Self { enabled: true, interval: every, cooldown: every * 30, excluded: BTreeSet::new() }
    }
}

/// Reads a list of namespaces, `tenant/name` each, with commas between them.
pub fn parse_namespaces(text: &str) -> impl Iterator<Item = Result<NamespaceName, NameError>> {
    text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(NamespaceName::parse)
}

/// One thing to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BalanceEffect {
    /// Tell every other node.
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
    /// Its bundles, by their weights.
    count: usize,
    /// Whether it takes bundles and gives them.
    writable: bool,
}

/// The machine of one node.
#[derive(Debug)]
pub struct Balancer {
    owner: OwnerId,
    options: BalanceOptions,
    /// Namespaces whose bundles stay (I5).
    excluded: BTreeSet<NamespaceName>,
    leading: bool,
    due: Option<Mono>,
    /// The nodes that are hot, and for how many beats in a row.
    hot: BTreeMap<NodeId, u32>,
    /// For how many beats in a row counts were uneven.
    uneven: u32,
    /// For how many beats in a row some bundle was not where the rules want it.
    misplaced: u32,
    /// Bundles that moved, and until when they rest.
    cooldowns: BTreeMap<BundleId, Mono>,
    /// A move is being written.
    pending: Option<u64>,
    seq: u64,
}

impl Balancer {
    /// `owner` names its metadata requests.
    pub fn new(owner: OwnerId, options: BalanceOptions) -> Self {
        let (hot, cooldowns) = (BTreeMap::new(), BTreeMap::new());
        let excluded = options.excluded.clone();
        Self {
            owner,
            options,
            excluded,
            leading: false,
            due: None,
            hot,
            uneven: 0,
            misplaced: 0,
            cooldowns,
            pending: None,
            seq: 0,
        }
    }

    pub fn set_options(&mut self, options: BalanceOptions) {
        self.excluded.clone_from(&options.excluded);
        self.options = options;
    }

    /// Whether bundles move for load, from now on.
    pub fn set_enabled(&mut self, enabled: bool) {
        self.options.enabled = enabled;
    }

    /// What an operator excluded at run time, in place of what the options exclude; `None`: nothing was said. What is no
    /// name of a namespace is left out.
    pub fn set_excluded(&mut self, value: Option<&str>) {
        self.excluded = value.map_or_else(
            || self.options.excluded.clone(),
            |value| parse_namespaces(value).filter_map(Result::ok).collect(),
        );
    }

    /// Whether this node leads the metadata. The first beat of a node comes as soon as it knows that.
    pub fn set_leading(&mut self, now: Now, leading: bool) {
        self.due = self.due.or(Some(now.mono));
        if std::mem::replace(&mut self.leading, leading) != leading {
            self.hot.clear();
            (self.uneven, self.misplaced, self.pending) = (0, 0, None);
        }
    }

    /// The answer to a request of this machine. What it changed is seen in the view.
    pub fn handle_meta(&mut self, id: RequestId, _response: &MetaResponse) {
        self.pending = self.pending.filter(|seq| *seq != id.seq);
    }

    /// What this node serves has changed in a way that the others are to know now.
    pub fn report_now(&mut self) {
        self.due = self.due.and(Some(Mono(0)));
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.due
    }

    /// A beat: `own` is what this node serves now.
    pub fn on_tick(&mut self, now: Now, own: NodeLoad, view: &View, fx: &mut Effects<BalanceEffect>) {
        self.due = Some(now.mono + self.options.interval);
        fx.push(BalanceEffect::Report(own));
        self.cooldowns.retain(|_, until| now.mono < *until);
        if !self.leading || !self.options.enabled || view.is_isolated() || self.pending.is_some() {
            return; // I1
        }
        let moves = view.bundles().any(|(bundle, _)| view.is_moving(bundle));
        let chooser = Chooser::new(view);
        let Some(nodes) = node_usages(view, &chooser).filter(|nodes| nodes.len() > 1 && !moves) else { return };
        let misplaced = self.find_misplaced(view, &chooser);
        self.misplaced = if misplaced.is_some() { self.misplaced.saturating_add(1) } else { 0 };
        let choice = match misplaced {
            Some(choice) => (self.misplaced >= SAMPLES).then_some(choice), // I6
            None => self.shed(&nodes, view, &chooser).or_else(|| self.even_out(&nodes, view, &chooser)),
        };
        let Some((bundle, to)) = choice else { return };
        let Some(request) = view.move_bundle(&bundle, to) else { return };
        self.cooldowns.insert(bundle, now.mono + self.options.cooldown); // I4
        self.seq += 1;
        self.pending = Some(self.seq);
        fx.push(BalanceEffect::Meta { id: RequestId::new(self.owner, self.seq), request });
    }

    /// A bundle that the rules want elsewhere, and where.
    fn find_misplaced(&self, view: &View, chooser: &Chooser<'_>) -> Option<(BundleId, NodeId)> {
        if !view.has_rules() {
            return None;
        }
        let gives = |node: &NodeId| !view.is_full(*node) && view.node(*node).is_some_and(|record| !record.draining);
        let mut seen = BTreeSet::new();
        view.bundles().filter(|(bundle, _)| !self.excluded.contains(&bundle.0)).find_map(|(bundle, _)| {
            let from = view.served_by(bundle).filter(|from| gives(from) && seen.insert((&bundle.0, *from)))?;
            let candidates = chooser.candidates(&bundle.0, Some(from));
            let lingers = || view.may_stay(&bundle.0, from) && !view.allowed(&bundle.0).contains(&from);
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
        self.hot.remove(&from); // What is left is looked at anew.
        Some(choice)
    }

    /// The bundle of a hot node whose move to the coolest makes the hotter of the two the coolest.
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

    /// A bundle to take from the node that serves the most to the one that serves the fewest, where traffic allows it. When
    /// nothing of the one may move, the next is looked at.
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

    /// The bundle of a node that carries the least of those whose move brings two counts closer, and where it goes.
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
        // What is not said is at most as heavy as the lightest that is, and nothing when there was room to say it.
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
        !stays && view.served_by(bundle) == Some(from)
    }
}

/// The traffic up to which a node may be filled for the sake of counts.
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

/// The nodes that serve; `None` until all of them have said what they do (I2).
fn node_usages(view: &View, chooser: &Chooser<'_>) -> Option<Vec<NodeUsage>> {
    let usage = |node: NodeId| {
        let load = view.load(node)?;
        let count = chooser.weight_of(node);
        Some(NodeUsage { node, units: load.units, count, writable: !load.read_only })
    };
    view.open_nodes().map(usage).collect()
}

#[cfg(test)]
mod tests;
