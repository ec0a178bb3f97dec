//! Applies operators' placement rules from the metadata to the region's view and to the topics' logs.
//!
//! **Out of scope**  The rules' semantics (`cluster`).

use crate::ownership::{BundleEnv, OwnershipAction};
use base::NamespaceName;
use context::BrokerContext;
use membership::{Ownership, PlacementRule};
use serde::de::DeserializeOwned;
use tenancy::{LocalPolicies, keys};

/// Applies a changed or deleted namespace record to the view; returns true if its topics must choose their bookies again.
pub(crate) fn place_namespace(namespace: &NamespaceName, core: &mut BrokerContext) -> bool {
    let Ownership::Shared(view) = &mut core.cluster else { return false };
    let nothing = LocalPolicies::default();
    let local = core.directory.namespace_record(namespace).map_or(&nothing, |record| &record.local);
    view.set_namespace(namespace, local)
}

/// Applies a changed record under [`keys::PLACEMENT`]. Records of other clusters are ignored.
///
/// # Errors
/// The record cannot be parsed; its previous value stays in effect.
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
