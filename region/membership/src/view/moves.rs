//! Metadata requests that move or split bundles, built from the view.
//!
//! **Out of scope**  Closing topics before the owner releases a bundle (`broker`); when to move (`balance`).

use super::{BundleId, Chooser, Owner, VersionedRecord, View, still_alive};
use crate::OwnerRecord;
use base::{NamespaceName, NodeId};
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeSet;
use tenancy::BundleRange;
use tenancy::keys;

/// The part of a transaction that concerns owner records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnerChange {
    pub compare: Vec<Compare>,
    pub writes: Vec<Write>,
}

impl View {
    /// Requests that the owners of a namespace's bundles close their topics and hand each bundle to the best node. `None` if no
    /// bundle of the namespace is served.
    pub fn unload(&self, namespace: &NamespaceName) -> Option<MetaRequest> {
        self.hand_over(namespace, None, |_| true)
    }

    /// Asks the other owners of a namespace's bundles to hand them to this node. `None` when it has all that are served,
    /// or is a storage node.
    pub fn gather(&self, namespace: &NamespaceName) -> Option<MetaRequest> {
        self.hand_over(namespace, Some(self.me), |owner| owner.node() != self.me.node() && self.role(self.me).serves())
    }

    /// Requests a handover of the namespace's bundles on nodes that isolation forbids. `None` if there are none.
    pub fn move_misplaced(&self, namespace: &NamespaceName) -> Option<MetaRequest> {
        self.hand_over(namespace, None, |node| self.is_misplaced(namespace, node))
    }

    /// The namespaces for which [`View::move_misplaced`] has something to do.
    pub fn misplaced_namespaces(&self) -> BTreeSet<NamespaceName> {
        let served: BTreeSet<(&NamespaceName, NodeId)> =
            self.owners.keys().filter_map(|bundle| Some((&bundle.0, self.served_by(bundle)?))).collect();
        served.into_iter().filter(|(name, node)| self.is_misplaced(name, *node)).map(|(name, _)| name.clone()).collect()
    }

    pub(crate) fn is_misplaced(&self, namespace: &NamespaceName, node: NodeId) -> bool {
        let allowed = self.allowed(namespace);
        !allowed.is_empty() && !allowed.contains(&node.node()) && !self.may_stay(namespace, node)
    }

    /// A bundle that no node may take is handed back to its current owner.
    fn hand_over(
        &self,
        namespace: &NamespaceName,
        to: Option<NodeId>,
        gives: impl Fn(NodeId) -> bool,
    ) -> Option<MetaRequest> {
        let mut chooser = Chooser::new(self);
        let mut compare = Vec::new();
        let mut writes = Vec::new();
        for (bundle, held) in self.owners.iter().filter(|(bundle, _)| bundle.0 == *namespace) {
            let stays = held.record.moving_to.is_some() || !gives(held.record.node);
            if stays || self.owner(bundle) == Owner::Unowned {
                continue;
            }
            chooser.remove(bundle, held.record.node);
            let node = to.or_else(|| chooser.choose(namespace)).unwrap_or(held.record.node);
            chooser.add(bundle, node);
            let key = keys::owner_key(&bundle.0, bundle.1);
            let record = OwnerRecord { moving_to: Some(node), ..held.record };
            compare.push(Compare::Version { key: key.clone(), version: held.version });
            writes.push(Write::Put { key, value: record.encode() });
        }
        (!writes.is_empty()).then_some(MetaRequest::Txn { compare, writes })
    }

    /// Whether a bundle of the namespace is being handed over.
    pub fn is_unloading(&self, namespace: &NamespaceName) -> bool {
        let moves = |(bundle, held): (&BundleId, &VersionedRecord<OwnerRecord>)| {
            bundle.0 == *namespace && held.record.moving_to.is_some() && self.owner(bundle) != Owner::Unowned
        };
        self.owners.iter().any(moves)
    }

    /// Whether a bundle is being handed over.
    pub fn is_moving(&self, bundle: &BundleId) -> bool {
        let moves = self.owners.get(bundle).is_some_and(|held| held.record.moving_to.is_some());
        moves && self.owner(bundle) != Owner::Unowned
    }

    /// Requests that a bundle's owner hand it to `to`. `None` if `to` is down or draining, or the bundle is unowned, already
    /// moving, or already there.
    pub fn move_bundle(&self, bundle: &BundleId, to: NodeId) -> Option<MetaRequest> {
        let held = self.owners.get(bundle).filter(|held| held.record.moving_to.is_none() && held.record.node != to)?;
        if self.owner(bundle) == Owner::Unowned
            || !self.open_brokers().flat_map(|node| self.shards_of(node)).any(|shard| shard == to)
        {
            return None;
        }
        let key = keys::owner_key(&bundle.0, bundle.1);
        let record = OwnerRecord { moving_to: Some(to), ..held.record };
        let compare = vec![Compare::Version { key: key.clone(), version: held.version }];
        Some(MetaRequest::Txn { compare, writes: vec![Write::Put { key, value: record.encode() }] })
    }

    /// The owner record changes for splitting a bundle into `parts` in the same transaction (I5). This node keeps those for
    /// which `stays` holds, and each other one goes to the best node. A bundle without an owner yields parts without
    /// one. `None` while the bundle is moving, or if this node does not own it.
    pub fn split(
        &self,
        bundle: &BundleId,
        parts: &[BundleRange],
        stays: impl Fn(&BundleRange) -> bool,
    ) -> Option<OwnerChange> {
        let key = keys::owner_key(&bundle.0, bundle.1);
        let Some(held) = self.stored(bundle) else {
            return Some(OwnerChange { compare: vec![Compare::Absent { key }], writes: Vec::new() });
        };
        if held.record.is_released() {
            let put =
                |part: &BundleRange| Write::Put { key: keys::owner_key(&bundle.0, *part), value: held.record.encode() };
            let writes = std::iter::once(Write::Delete { key: key.clone() }).chain(parts.iter().map(put)).collect();
            return Some(OwnerChange { compare: vec![Compare::Version { key, version: held.version }], writes });
        }
        let Owner::Local { moving_to: None, version, epoch } = self.owner(bundle) else { return None };
        // I3: this node may have been declared down without knowing it.
        let (_, alive_version) = self.alive(self.me)?;
        let mut change = OwnerChange {
            compare: vec![Compare::Version { key: key.clone(), version }, still_alive(self.me, alive_version)],
            writes: vec![Write::Delete { key }],
        };
        let mut chooser = Chooser::new(self);
        chooser.remove(bundle, self.me);
        let (kept, spread): (Vec<_>, Vec<_>) = parts.iter().partition(|part| stays(part));
        for part in kept.into_iter().chain(spread) {
            let least = if stays(part) { None } else { chooser.choose(&bundle.0) };
            let target = least.and_then(|node| Some((node, self.alive(node)?)));
            let (node, incarnation) = match target {
                Some((node, (incarnation, alive))) if node != self.me => {
                    let lives = still_alive(node, alive);
                    if !change.compare.contains(&lives) {
                        change.compare.push(lives);
                    }
                    (node, incarnation)
                }
                _ => (self.me, held.record.incarnation),
            };
            chooser.add(&(bundle.0.clone(), *part), node);
            let record = OwnerRecord { node, incarnation, epoch: epoch + 1, moving_to: None };
            change.writes.push(Write::Put { key: keys::owner_key(&bundle.0, *part), value: record.encode() });
        }
        Some(change)
    }
}
