//! Records of ownership and log changes in the metadata, for the checker.
//!
//! **Out of scope**  Checking (`check::owners`).

use super::World;
use crate::history::{BundleOwner, LogChanged, NodeIncarnation, OwnerChanged};
use crate::host::ShardRef;
use meta_api::{MetaRequest, Write};
use tenancy::keys::{self, Key};

/// The owners before a change.
#[derive(Debug, Default)]
pub(super) struct OwnersBefore {
    owners: Vec<(String, Option<BundleOwner>)>,
    logs: Vec<(String, Option<NodeIncarnation>)>,
}

impl World {
    /// The id and incarnation of a shard.
    pub(super) fn incarnation_of(&self, shard: ShardRef) -> Option<NodeIncarnation> {
        self.incarnations.get(&shard).copied()
    }

    /// The current owners of what a request is about to change.
    pub(super) fn owners_before(&self, region: usize, request: &MetaRequest) -> OwnersBefore {
        let MetaRequest::Txn { writes, .. } = request else { return OwnersBefore::default() };
        let mut before = OwnersBefore::default();
        let region = &self.regions[region];
        for write in writes {
            let (Write::Put { key, .. } | Write::Delete { key }) = write;
            if key.starts_with(keys::OWNERS) {
                before.owners.push((key.clone(), region.bundle_owner(key)));
            } else if let Some(Key::ManagedLedger(topic)) = Key::parse(key) {
                before.logs.push((topic.to_string(), region.owner_of(&topic)));
            }
        }
        before
    }

    /// A request was committed.
    pub(super) fn record_change(&mut self, index: usize, by: NodeIncarnation, before: OwnersBefore) {
        let region = &self.regions[index];
        let step = self.step;
        for (bundle, before) in before.owners {
            // Any node may remove the owner records of a deleted namespace.
            if let Some(Key::Owner(namespace, _)) = Key::parse(&bundle)
                && !region.has_key(&keys::namespace_key(&namespace))
                && !region.has_key(&bundle)
            {
                continue;
            }
            let after = region.bundle_owner(&bundle);
            // Until the leader notices a restart, views combine the new shards with the old incarnation.
            let exists = |owner: &BundleOwner| {
                let mut starts = self.incarnations.iter();
                starts.any(|(shard, start)| {
                    self.hosts[shard.host].region == index
                        && start.node == owner.holder.node
                        && start.incarnation >= owner.holder.incarnation
                })
            };
            let alive = after.filter(exists).and_then(|after| match self.options.nodes {
                1 => Some(by.incarnation),
                _ => region.alive(after.holder.node),
            });
            let change = OwnerChanged { region: index, bundle, by, before, after, alive, step };
            self.history.owner_changes.push(change);
            self.owners_changed_at = self.now;
        }
        for (topic, owner) in before.logs {
            self.history.log_changes.push(LogChanged { region: index, topic, by, owner, step });
        }
    }
}
