//! Local cache of the region's nodes and bundle owners, updated from metadata changes.
//!
//! Holds records with their versions, as seen through watches and this node's own writes. Every decision is a compare-and-put on
//! those versions ([`View::assign`], [`View::release`]), so a stale view cannot commit anything.
//!
//! **Invariants**
//! - I1  an owner counts only while `/alive/NODE` carries its incarnation; this includes the local node.
//! - I2  the higher version of a record wins, in whatever order updates arrive.
//! - I3  an assignment raises the epoch by one, also after a release, and goes to a node that is alive and not draining.
//! - I4  a node that is partitioned from the majority of its region owns nothing and assigns nothing.
//! - I5  the parts of a split bundle get their records in the transaction that deletes the original's record.
//!
//! **Out of scope**  Failure detection (`Controller`), the consequences of losing a bundle (`broker`).
//!
//! **Tests**  `view/tests.rs`.

use crate::shards::ActiveShards;
use crate::{AliveRecord, NodeLoad, NodeRecord, NodeRole, OwnerRecord};
use base::{NamespaceName, NodeId};
use bytes::Bytes;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use tenancy::BundleRange;
use tenancy::keys::{self, Key};

mod chooser;
mod moves;
mod readiness;
mod replicas;
mod rules;

pub(crate) use chooser::Chooser;
pub use moves::OwnerChange;
pub use readiness::{NodeFault, NotReady};
pub use rules::PlacementRule;

/// The metadata prefixes that a view must be fed with.
pub const VIEW_PREFIXES: [&str; 3] = [keys::NODES, keys::ALIVE, keys::OWNERS];

/// The version of the node and liveness records of a standalone node with shards, which exist only in its views.
pub const UNSTORED: u64 = 0;

/// A bundle of a namespace.
pub type BundleId = (NamespaceName, BundleRange);

/// A record and the revision that wrote it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct VersionedRecord<R> {
    record: R,
    version: u64,
}

/// The owner of a bundle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// This shard; `moving_to` is the target of a handover in progress.
    Local { version: u64, epoch: u64, moving_to: Option<NodeId> },
    /// Another shard that is alive, of this node or another.
    Remote(NodeId),
    /// No live node owns the bundle.
    Unowned,
}

/// The part of the view that a change affected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ViewChange {
    Node(NodeId),
    Alive(NodeId),
    Owner(BundleId),
    /// The record cannot be read; it counts as absent.
    Corrupt,
    /// The key is not tracked, or the update is stale.
    Unchanged,
}

/// A compare-and-put of an owner record, and what it writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    pub record: OwnerRecord,
    /// Condition 0 is the owner record as seen, condition 1 that the new owner is alive.
    pub request: MetaRequest,
}

/// One node's view of membership and bundle ownership.
#[derive(Clone, Debug, Default)]
pub struct View {
    me: NodeId,
    incarnation: u64,
    nodes: BTreeMap<NodeId, VersionedRecord<NodeRecord>>,
    pub(crate) shards: ActiveShards,
    alive: BTreeMap<NodeId, VersionedRecord<AliveRecord>>,
    owners: BTreeMap<BundleId, VersionedRecord<OwnerRecord>>,
    /// The records of bundles that their owners have released.
    released: BTreeMap<BundleId, VersionedRecord<OwnerRecord>>,
    /// Revision of the newest applied change.
    revision: u64,
    /// This node is partitioned from the majority, so its view of other nodes is stale.
    isolated: bool,
    /// The latest load report of each live node.
    loads: BTreeMap<NodeId, NodeLoad>,
    /// Placement rules for bundles and replicas.
    rules: Box<rules::Rules>,
}

/// Minimum traffic attributed to a bundle, so that noise on nearly idle nodes does not affect placement.
const BUNDLE_TRAFFIC_MIN: u64 = 100;

impl View {
    /// An empty view for this node, which runs as `incarnation`.
    pub fn new(me: NodeId, incarnation: u64) -> Self {
        Self { me, incarnation, ..Self::default() }
    }

    pub fn me(&self) -> NodeId {
        self.me
    }

    /// This node's incarnation.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// Whether this node is partitioned from the majority of its region (I4).
    pub fn is_isolated(&self) -> bool {
        self.isolated
    }

    /// Sets the isolated flag; returns whether it changed.
    pub fn set_isolated(&mut self, isolated: bool) -> bool {
        std::mem::replace(&mut self.isolated, isolated) != isolated
    }

    /// Applies a change: a watch event, or the node's own committed write (I2).
    pub fn apply(&mut self, key: &str, version: u64, value: Option<&[u8]>) -> ViewChange {
        self.revision = self.revision.max(version);
        match Key::parse(key) {
            Some(Key::Node(node)) => {
                let read = value.map(NodeRecord::decode);
                let change = apply_record(&mut self.nodes, node, version, read, ViewChange::Node(node));
                self.update_placement(node);
                self.shards = ActiveShards::of(&self.nodes().map(|(id, record, _)| (id, record)).collect::<Vec<_>>());
                change
            }
            Some(Key::Alive(node)) => {
                let read = value.map(AliveRecord::decode);
                self.loads.retain(|shard, _| shard.node() != node); // The node started or stopped.
                apply_record(&mut self.alive, node, version, read, ViewChange::Alive(node))
            }
            Some(Key::Owner(namespace, range)) => self.apply_owner((namespace, range), version, value),
            _ => ViewChange::Unchanged,
        }
    }

    fn apply_owner(&mut self, bundle: BundleId, version: u64, value: Option<&[u8]>) -> ViewChange {
        if self.stored(&bundle).is_some_and(|stored| stored.version >= version) {
            return ViewChange::Unchanged; // I2
        }
        self.released.remove(&bundle);
        let mut read = value.map(OwnerRecord::decode);
        if let Some(Some(record)) = read.take_if(|read| read.is_some_and(|record| record.is_released())) {
            self.released.insert(bundle.clone(), VersionedRecord { record, version });
        }
        apply_record(&mut self.owners, bundle.clone(), version, read, ViewChange::Owner(bundle))
    }

    /// A bundle's record, also if it is released.
    fn stored(&self, bundle: &BundleId) -> Option<&VersionedRecord<OwnerRecord>> {
        self.owners.get(bundle).or_else(|| self.released.get(bundle))
    }

    /// The epoch of a bundle's current or last owner; 0 if it never had one.
    pub fn epoch(&self, bundle: &BundleId) -> u64 {
        self.stored(bundle).map_or(0, |stored| stored.record.epoch)
    }

    /// The revision of the newest change that the view was fed with.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    // ---- nodes ----

    /// The active shards of a node, starting with shard 0.
    pub fn shards_of(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        (0..self.shards.count(node)).map(move |index| node.shard(index))
    }

    /// The record of a node, or of an active shard.
    pub fn node(&self, node: NodeId) -> Option<&NodeRecord> {
        self.nodes.get(&node).map(|stored| &stored.record).or_else(|| self.shards.record(node))
    }

    /// All registered nodes with the versions of their records.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &NodeRecord, u64)> {
        self.nodes.iter().map(|(node, stored)| (*node, &stored.record, stored.version))
    }

    /// Which incarnation counts as alive, and the version of that record. An active shard is alive with its node.
    pub fn alive(&self, node: NodeId) -> Option<(u64, u64)> {
        let stored = self.alive.get(&node.node()).filter(|_| node.shard_index() < self.shards.count(node.node()));
        stored.map(|stored| (stored.record.incarnation, stored.version))
    }

    /// Nodes that count as alive, ascending.
    pub fn live_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.alive.keys().copied().filter(|node| self.nodes.contains_key(node))
    }

    /// Nodes that are alive and not draining, ascending.
    pub fn open_nodes(&self) -> impl Iterator<Item = NodeId> {
        self.live_nodes().filter(|node| self.node(*node).is_some_and(|record| !record.draining))
    }

    /// The role of a node, or of a shard's node.
    pub fn role(&self, node: NodeId) -> NodeRole {
        let record = self.node(node.node()).filter(|_| !base::seeded::is_active("Roles(StorageNodeServes)"));
        record.map_or(NodeRole::All, |record| record.role)
    }

    /// The open nodes that may take bundles.
    pub fn open_brokers(&self) -> impl Iterator<Item = NodeId> {
        self.open_nodes().filter(|node| self.role(*node).serves())
    }

    /// The open nodes that may take entries.
    pub fn open_bookies(&self) -> impl Iterator<Item = NodeId> {
        self.open_nodes().filter(|node| self.keeps_replicas(*node))
    }

    /// False for a broker, and for a node whose bookie is being drained.
    pub fn keeps_replicas(&self, node: NodeId) -> bool {
        self.node(node.node()).is_none_or(|record| record.role.stores() && !record.retiring)
            || base::seeded::is_active("Roles(BrokerStores)")
    }

    /// The registered nodes that have a bookie.
    pub fn bookies(&self) -> impl Iterator<Item = (NodeId, &NodeRecord, u64)> {
        self.nodes().filter(|(_, record, _)| record.role.stores())
    }

    /// The number of storage nodes that limits the replicas of a ledger.
    pub fn region_size(&self) -> usize {
        let recorded = self.bookies().filter_map(|(_, record, _)| record.region_size_min).max();
        self.bookies().count().max(recorded.map_or(0, usize::from))
    }

    /// The registered nodes without the brokers that are down, which the region does not miss.
    pub fn expected_nodes(&self) -> impl Iterator<Item = (NodeId, &NodeRecord, u64)> {
        self.nodes().filter(|(node, record, _)| record.role.stores() || self.alive(*node).is_some())
    }

    // ---- owners ----

    /// The owner of a bundle (I1).
    pub fn owner(&self, bundle: &BundleId) -> Owner {
        let Some(VersionedRecord { record, version }) = self.owners.get(bundle) else { return Owner::Unowned };
        if self.alive(record.node).map(|(incarnation, _)| incarnation) != Some(record.incarnation) {
            return Owner::Unowned;
        }
        if record.node != self.me {
            return Owner::Remote(record.node);
        }
        if record.incarnation != self.incarnation || self.isolated {
            return Owner::Unowned; // I4
        }
        Owner::Local { version: *version, epoch: record.epoch, moving_to: record.moving_to }
    }

    /// The shard that serves a bundle, this one or another.
    pub fn served_by(&self, bundle: &BundleId) -> Option<NodeId> {
        match self.owner(bundle) {
            Owner::Local { .. } => Some(self.me),
            Owner::Remote(node) => Some(node),
            Owner::Unowned => None,
        }
    }

    /// The bundles that the shards of a node serve.
    pub fn bundles_on(&self, node: NodeId) -> impl Iterator<Item = (&BundleId, &OwnerRecord)> {
        self.bundles().filter(move |(bundle, _)| self.served_by(bundle).map(NodeId::node) == Some(node))
    }

    /// The shard of a node that should get its next bundle.
    pub fn least_loaded_shard(&self, node: NodeId) -> NodeId {
        Chooser::new(self).least_loaded(self.shards.owners(node).collect()).unwrap_or(node)
    }

    /// All bundles that have an owner record, whether or not the owner is alive.
    pub fn bundles(&self) -> impl Iterator<Item = (&BundleId, &OwnerRecord)> {
        self.owners.iter().map(|(bundle, stored)| (bundle, &stored.record))
    }

    /// The bundles that this node serves, with the versions of their records.
    pub fn owned_bundles(&self) -> impl Iterator<Item = (&BundleId, u64)> {
        self.owners.keys().filter_map(|bundle| match self.owner(bundle) {
            Owner::Local { version, .. } => Some((bundle, version)),
            Owner::Remote(_) | Owner::Unowned => None,
        })
    }

    /// Bundles whose record names a node that does not count as alive.
    pub fn orphans(&self) -> impl Iterator<Item = &BundleId> {
        self.owners.keys().filter(|bundle| self.owner(bundle) == Owner::Unowned)
    }

    /// Stores a node's load report; ignored unless the node is alive.
    pub fn set_load(&mut self, node: NodeId, load: NodeLoad) {
        if self.alive(node).is_some() {
            self.loads.insert(node, load);
        }
    }

    /// The latest load report of a live node.
    pub fn load(&self, node: NodeId) -> Option<&NodeLoad> {
        self.loads.get(&node)
    }

    /// A full node gets bundles last: if its metadata log is full too, it never sees the assignment.
    pub fn is_full(&self, node: NodeId) -> bool {
        self.loads.get(&node.node()).is_some_and(|load| load.read_only)
    }

    /// The least loaded node. The score is its bundle count plus its traffic, measured in average bundles.
    fn least_loaded(&self, counts: impl IntoIterator<Item = (NodeId, usize)>) -> Option<NodeId> {
        let counts: Vec<(NodeId, usize)> = counts.into_iter().collect();
        let traffic = |node: NodeId| self.loads.get(&node).map_or(0, |load| load.units);
        let total: u64 = counts.iter().map(|(node, _)| traffic(*node)).sum();
        let bundles = counts.iter().map(|(_, count)| *count as u64).sum::<u64>().max(1);
        let each = (total / bundles).max(BUNDLE_TRAFFIC_MIN);
        let score = |(node, count): &(NodeId, usize)| {
            (*count as u64 + traffic(*node) / each, traffic(*node) / each.min(BUNDLE_TRAFFIC_MIN), *node)
        };
        counts.iter().min_by_key(|pair| score(pair)).map(|(node, _)| *node)
    }

    /// Assigns an unowned bundle to the best node; `in_flight` holds assignments not yet in the view. `None` if the bundle has an
    /// owner or no node can take it.
    pub fn assign(&self, bundle: &BundleId, in_flight: &BTreeMap<BundleId, NodeId>) -> Option<Assignment> {
        if self.isolated || self.owner(bundle) != Owner::Unowned {
            return None; // I4
        }
        let mut chooser = Chooser::new(self);
        in_flight.iter().for_each(|(bundle, node)| chooser.add(bundle, *node));
        self.assign_to(bundle, chooser.choose(&bundle.0)?)
    }

    /// Like [`Self::assign`], but spreads the bundles of `group` over the nodes, and over the shards of each.
    ///
    /// Ties are broken by the bundle's place in the group and not by load, so that nodes that assign concurrently choose differently.
    pub fn assign_apart(
        &self,
        bundle: &BundleId,
        group: &[BundleId],
        in_flight: &BTreeMap<BundleId, NodeId>,
    ) -> Option<Assignment> {
        let usual = self.assign(bundle, in_flight)?;
        let Some(place) = group.iter().position(|own| own == bundle).filter(|_| group.len() > 1) else {
            return Some(usual);
        };
        let taken: Vec<_> =
            group.iter().filter_map(|own| self.served_by(own).or_else(|| in_flight.get(own).copied())).collect();
        let mut candidates = Chooser::new(self).candidates(&bundle.0, None);
        candidates.sort_by_key(|shard| (shard.shard_index(), *shard));
        let offset: usize = bundle.0.to_string().bytes().map(usize::from).sum();
        let first = (offset + place).checked_rem(candidates.len())?;
        candidates.rotate_left(first);
        let crowding = |shard: &NodeId| {
            let on_node = taken.iter().filter(|other| other.node() == shard.node());
            (on_node.clone().count(), on_node.filter(|other| *other == shard).count())
        };
        self.assign_to(bundle, candidates.into_iter().min_by_key(crowding)?)
    }

    /// Assigns a bundle to `node` (I3). `None` if the node is down, draining or a storage node.
    pub fn assign_to(&self, bundle: &BundleId, node: NodeId) -> Option<Assignment> {
        let (incarnation, alive_version) = self.alive(node)?;
        if self.node(node)?.draining || !self.role(node).serves() {
            return None;
        }
        let key = keys::owner_key(&bundle.0, bundle.1);
        let (condition, epoch) = match self.stored(bundle) {
            Some(stored) => (Compare::Version { key: key.clone(), version: stored.version }, stored.record.epoch),
            None => (Compare::Absent { key: key.clone() }, 0),
        };
        let record = OwnerRecord { node, incarnation, epoch: epoch + 1, moving_to: None };
        let is_alive = still_alive(node, alive_version);
        let writes = vec![Write::Put { key, value: record.encode() }];
        Some(Assignment { record, request: MetaRequest::Txn { compare: vec![condition, is_alive], writes } })
    }

    /// Gives up a bundle that this node serves. `None` when it is not ours.
    pub fn release(&self, bundle: &BundleId) -> Option<MetaRequest> {
        let Owner::Local { version, epoch, .. } = self.owner(bundle) else { return None };
        let key = keys::owner_key(&bundle.0, bundle.1);
        let compare = vec![Compare::Version { key: key.clone(), version }];
        Some(MetaRequest::Txn {
            compare,
            writes: vec![Write::Put { key, value: OwnerRecord::released(epoch).encode() }],
        })
    }

    /// Marks this node as draining. `None` on shards other than 0, and when its record is not stored or says so already.
    pub fn drain(&self, is_gradual: bool) -> Option<MetaRequest> {
        self.edit_own_record(|record| {
            record.draining = true;
            record.drains_gradually = is_gradual && !record.role.stores();
        })
    }

    /// The compare-and-put that changes this node's record. `None` on shards other than 0, and if the change has no effect.
    pub fn edit_own_record(&self, edit: impl FnOnce(&mut NodeRecord)) -> Option<MetaRequest> {
        let stored = self.nodes.get(&self.me).filter(|stored| stored.version != UNSTORED)?;
        let mut record = stored.record.clone();
        edit(&mut record);
        if record == stored.record {
            return None;
        }
        let key = keys::node_key(self.me);
        let compare = vec![Compare::Version { key: key.clone(), version: stored.version }];
        Some(MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: record.encode() }] })
    }

    /// The condition that this node still owns the bundle; guards every change to its topics' logs.
    pub fn guard(&self, bundle: &BundleId) -> Option<Compare> {
        let Owner::Local { version, .. } = self.owner(bundle) else { return None };
        Some(Compare::Version { key: keys::owner_key(&bundle.0, bundle.1), version })
    }
}

/// The condition that the liveness record of a shard's node is unchanged.
fn still_alive(shard: NodeId, version: u64) -> Compare {
    let key = keys::alive_key(shard.node());
    if version == UNSTORED { Compare::Absent { key } } else { Compare::Version { key, version } }
}

fn apply_record<K: Ord, R>(
    map: &mut BTreeMap<K, VersionedRecord<R>>,
    key: K,
    version: u64,
    read: Option<Option<R>>,
    change: ViewChange,
) -> ViewChange {
    if map.get(&key).is_some_and(|stored| stored.version >= version) {
        return ViewChange::Unchanged; // I2
    }
    match read {
        Some(Some(record)) => {
            map.insert(key, VersionedRecord { record, version });
        }
        Some(None) => {
            map.remove(&key);
            return ViewChange::Corrupt;
        }
        None if map.remove(&key).is_none() => return ViewChange::Unchanged,
        None => (),
    }
    change
}

/// How a broker determines which bundles it owns.
#[derive(Clone, Debug)]
pub enum Ownership {
    /// The only shard of its region: it owns every bundle without a lookup.
    Sole,
    /// One of several.
    Shared(View),
}

impl Ownership {
    pub fn view(&self) -> Option<&View> {
        match self {
            Self::Sole => None,
            Self::Shared(view) => Some(view),
        }
    }

    pub fn owner(&self, bundle: &BundleId) -> Owner {
        match self {
            Self::Sole => Owner::Local { version: 0, epoch: 0, moving_to: None },
            Self::Shared(view) => view.owner(bundle),
        }
    }
}

/// The keys and values of a committed write, as watch events would carry them.
pub fn written_values(request: &MetaRequest) -> Vec<(String, Option<Bytes>)> {
    let MetaRequest::Txn { writes, .. } = request else { return Vec::new() };
    let change = |write: &Write| match write {
        Write::Put { key, value } => (key.clone(), Some(value.clone())),
        Write::Delete { key } => (key.clone(), None),
    };
    writes.iter().map(change).collect()
}

#[cfg(test)]
mod shard_tests;
#[cfg(test)]
mod tests;
