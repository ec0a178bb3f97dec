//! What operators say about placement, on its way from the metadata to the picture of the region and to the topics' logs.
//!
//! **Not here**  What it means (`cluster`).

use crate::broker::Broker;
use crate::context::BrokerContext;
use crate::ownership::{BundleEnv, OwnershipAction};
use base::{NamespaceName, Now};
use cluster::{Ownership, PlacementRule};
use ledger::Zones;
use serde::de::DeserializeOwned;
use tenancy::{LocalPolicies, keys};

impl BrokerContext {
    /// Where the bookies stand, and which of them a namespace prefers.
    pub(crate) fn zones_of(&self, namespace: &NamespaceName) -> Zones {
        self.cluster.view().and_then(|view| view.zones_of(namespace)).unwrap_or_else(|| self.zones.clone())
    }
}

impl Broker {
    /// The record of a namespace changed, or is gone.
    pub(crate) fn place_namespace(&mut self, now: Now, namespace: &NamespaceName) {
        let Ownership::Shared(view) = &mut self.core.cluster else { return };
        let nothing = LocalPolicies::default();
        let local = self.core.directory.namespace_record(namespace).map_or(&nothing, |record| &record.local);
        if view.set_namespace(namespace, local) {
            self.with_topics(now, |name| name.namespace() == namespace, |topic, env| topic.handle_bookies_changed(env));
        }
    }
}

/// A record under [`keys::PLACEMENT`] changed. Those of other clusters mean nothing here.
///
/// # Errors
/// It cannot be read; what it said before still holds.
pub(super) fn apply(key: &str, value: Option<&[u8]>, env: &mut BundleEnv<'_>) -> serde_json::Result<()> {
    let core = &mut *env.core;
    let rule = match key {
        keys::RACKS => PlacementRule::Racks(read(value)?),
        keys::DEFAULT_RESOURCE_QUOTA => PlacementRule::Quota(read(value)?),
        _ if key == keys::failure_domains_key(&core.options.region_name) => PlacementRule::Domains(read(value)?),
        _ if key == keys::isolation_key(&core.options.region_name) => {
            core.isolation = core.isolation.updated(read(value)?);
            PlacementRule::Isolation(core.isolation.clone())
        }
        _ => return Ok(()),
    };
    let Ownership::Shared(view) = &mut core.cluster else { return Ok(()) };
    view.set_rule(rule);
    if key == keys::RACKS {
        core.zones = view.zones().collect();
        env.push(OwnershipAction::RefreshBookies);
    }
    Ok(())
}

fn read<T: DeserializeOwned + Default>(value: Option<&[u8]>) -> serde_json::Result<T> {
    value.map_or_else(|| Ok(T::default()), serde_json::from_slice)
}
