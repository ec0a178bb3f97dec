//! The state of the route to each remote region.

use crate::BrokerContext;
use base::{NamespaceName, Now, RegionId, RegionName};
use membership::Owner;
use parity::{GatewayStatus, RegionConnection};
use wire::region::Lane;

/// The last known state of the route to a region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RegionRoute {
    /// When it was connected or disconnected, Unix milliseconds.
    since_ms: Option<u64>,
    reason: Option<String>,
    /// Relay regions, if there is no direct connection.
    via: Vec<RegionName>,
    /// The connected lanes, if this region has several.
    lanes: Vec<Lane>,
}

impl BrokerContext {
    /// Whether the region with this id is reachable.
    pub fn is_region_id_up(&self, region: RegionId) -> bool {
        self.region_names.get(&region).is_some_and(|name| self.is_region_up(name))
    }

    pub fn record_region_up(&mut self, region: &RegionName, now: Now) {
        self.regions_up.insert(region.clone());
        let route = self.routes.entry(region.clone()).or_default();
        route.since_ms = Some(now.wall_ms);
        route.reason = None;
    }

    pub fn record_region_down(&mut self, region: &RegionName, reason: String, now: Now) {
        self.regions_up.remove(region);
        let route = self.routes.entry(region.clone()).or_default();
        route.since_ms = Some(now.wall_ms);
        route.reason = Some(reason);
    }

    /// Records the relay regions on the route to a reachable region.
    pub fn record_region_routed(&mut self, region: RegionName, by: Vec<RegionName>) {
        self.routes.entry(region).or_default().via = by;
    }

    pub fn record_region_lanes(&mut self, region: RegionName, up: Vec<Lane>) {
        self.routes.entry(region).or_default().lanes = up;
    }

    /// Records a failed connection attempt.
    pub fn record_region_unreachable(&mut self, region: RegionName, reason: String) {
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
        let lanes = (0..).zip(&self.gateways).filter(|_| self.options.shared);
        let is_lane_up = |lane| is_up && (self.gateways.len() == 1 || route.lanes.contains(&lane));
        let gateways = lanes.map(|(lane, node)| GatewayStatus { node: node.0, is_up: is_lane_up(lane) }).collect();
        let RegionRoute { since_ms, reason, .. } = route;
        RegionConnection { is_up, since_ms, reason, address, is_needed: false, by, gateways }
    }
}

impl BrokerContext {
    /// The number of a region that is registered as a cluster.
    pub fn region_number(&self, region: &RegionName) -> Option<RegionId> {
        self.region_numbers.get(region).copied()
    }
}

impl BrokerContext {
    /// The owner of each bundle of a namespace, with its epoch; none in a region of one shard.
    pub fn bundle_owners<'a>(&'a self, namespace: &'a NamespaceName) -> impl Iterator<Item = (Owner, u64)> {
        let known = self.cluster.view().zip(self.directory.namespace(namespace));
        known.into_iter().flat_map(move |(view, policies)| {
            let bundles = policies.bundles.ranges().map(move |range| (namespace.clone(), range));
            bundles.map(|bundle| (view.owner(&bundle), view.epoch(&bundle)))
        })
    }

    /// Changes with a namespace's bundles and their owners, and when its standbys become or stop being exact copies. Two shards with
    /// the same digest agree on which topics each has.
    pub fn listing_digest(&self, namespace: &NamespaceName) -> u64 {
        let owners = self.bundle_owners(namespace).map(|(owner, epoch)| (owner == Owner::Unowned, epoch));
        let copies_since = self.log_copies(namespace).map(|copies| copies.first_tenure.0);
        tenancy::digest_of(&(owners.collect::<Vec<_>>(), copies_since))
    }
}
