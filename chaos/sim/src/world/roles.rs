//! Checks of node roles, which end the run at the first violation.
//!
//! - N1  a broker writes nothing to its disk, and no ledger names it.
//! - N2  no bundle is assigned to a storage node, or asked to move to one.

use super::World;
use ledger::{LedgerMetadata, VACANT};
use membership::OwnerRecord;
use meta_api::{MetaRequest, Write};
use tenancy::keys;

pub(super) fn check_disk_use(world: &mut World, host: usize) {
    if !world.options.role_of(world.hosts[host].node).stores() {
        world.broken = Some(format!("N1: broker {host} uses its disk"));
    }
}

pub(super) fn check_write(world: &mut World, request: &MetaRequest) {
    let options = &world.options;
    let (true, MetaRequest::Txn { writes, .. }) = (options.has_roles, request) else { return };
    let violation = writes.iter().find_map(|write| match write {
        Write::Put { key, value } if key.starts_with(keys::LEDGERS) => {
            let ledger: LedgerMetadata = serde_json::from_slice(value).ok()?;
            let mut bookies = ledger.fragments.iter().flat_map(|fragment| fragment.bookies.iter().copied());
            // Journals have ids above those of the nodes.
            let broker = bookies.find(|id| *id != VACANT && id.0 <= options.nodes && !options.role_of(*id).stores())?;
            Some(format!("N1: {key} names broker {broker}"))
        }
        Write::Put { key, value } if key.starts_with(keys::OWNERS) => {
            let owner = OwnerRecord::decode(value).filter(|owner| !owner.is_released())?;
            let node = owner.moving_to.into_iter().chain([owner.node]).find(|id| !options.role_of(*id).serves())?;
            Some(format!("N2: {key} names storage node {node}"))
        }
        Write::Put { .. } | Write::Delete { .. } => None,
    });
    world.broken = world.broken.take().or(violation);
}
