//! Ends the rebuild of a standby that has started on empty or old disks, once it is an exact copy again (ADR 0065, section 7).
//!
//! The primary's gateway sees the standby's mark in its inventory, and tells it when it has caught up. The standby then deletes the mark,
//! so it votes, campaigns and can become the primary again (`context::primary` I3).
//!
//! **Invariants**
//! - I1  the barrier began after the standby had announced its mark, which opens its links again. So nothing that it confirmed
//!   earlier counts.
//! - I2  a majority without the standby has stored a record that makes it ineligible. That record overrules every vote and bar that the
//!   standby has forgotten, and every earlier record by which it could be elected.
//!
//! **Tests**  `topic_tests/auto_failover/rebuilds.rs`; the simulator's runs with `--wipes`.

use super::FailoverEnv;
use super::standbys::ineligible_for;
use super::transport::Transport;
use crate::broker_message::failover::Body;
use crate::replication::barriers::CatchUp;
use base::{NamespaceName, RegionName, Tenure};
use context::BrokerContext;
use lease::Holder;
use meta_api::{Compare, MetaRequest, Write};
use parity::{Evidence, Inventory, Verdict};
use tenancy::keys;

/// The tenure of a namespace whose standbys are exact copies, if this region serves it.
fn own_tenure(namespace: &NamespaceName, core: &BrokerContext) -> Option<Tenure> {
    let is_served = core.is_primary_of(namespace) && !core.emptied.contains(namespace) && !core.is_fenced(namespace);
    Some(core.log_copies(namespace).filter(|_| is_served)?.tenure)
}

/// Called every tick on the gateway, with the barriers that have passed since the last one.
pub(super) fn review(passed: &[CatchUp], holder: &Holder, transport: &mut Transport, env: &mut FailoverEnv<'_>) {
    for CatchUp { namespace, region, began, .. } in passed.iter().filter(|one| !one.is_partial) {
        let marked_since = env.core.inventories.emptied_since(namespace, region);
        let is_current = marked_since.is_some_and(|since| since <= began.mono); // I1
        let Some(tenure) = own_tenure(namespace, env.core).filter(|_| is_current) else { continue };
        if is_known_as_emptied(namespace, region, holder) && has_metadata(namespace, region, env) {
            transport.send(region, Body::Rebuilt(namespace.clone(), tenure));
        }
    }

    for (namespace, region) in env.core.inventories.emptied() {
        if own_tenure(namespace, env.core).is_some() && env.core.is_region_up(region) {
            env.barriers.request_catch_up(namespace, region, env.now.mono, env.core);
        }
    }
}

/// I2
fn is_known_as_emptied(namespace: &NamespaceName, region: &RegionName, holder: &Holder) -> bool {
    let Some(claim) = holder.claim(namespace).filter(|claim| claim.voters().contains(region)) else { return true };
    let state = ineligible_for(&parity::Obstacle::emptied(region, true));
    claim.auto.standbys.get(region) == Some(&state) && holder.is_confirmed(namespace)
}

/// A barrier covers only the logs. The inventories show whether the standby has the rest, and can store.
fn has_metadata(namespace: &NamespaceName, region: &RegionName, env: &FailoverEnv<'_>) -> bool {
    let Some(own) = env.core.namespace_inventory(namespace) else { return false };
    let Some(mut theirs) = env.core.inventories.get(env.now.mono, namespace, region) else { return false };
    theirs.namespace.is_emptied = false;

    let own = Inventory { region: env.core.region_inventory(env.now), namespace: own };
    let verdict = Verdict::of(region, Evidence { differences: own.obstacles(&theirs), ..Evidence::default() });
    verdict.blockers.is_empty() && verdict.pending.is_empty()
}

/// On the standby's gateway. The primary repeats its message until the inventory shows no mark.
pub(super) fn handle_rebuilt(from: &RegionName, namespace: &NamespaceName, tenure: Tenure, env: &mut FailoverEnv<'_>) {
    let core = &*env.core;
    let is_of_primary = core.directory.protected_primary(namespace) == Some(from)
        && core.log_copies(namespace).is_some_and(|copies| copies.tenure == tenure);
    if !is_of_primary || !core.emptied.contains(namespace) {
        return;
    }

    let record = keys::primary_key(namespace);
    let compare = vec![Compare::unchanged(record.clone(), core.version_of(&record))];
    let writes = vec![Write::Delete { key: keys::emptied_key(namespace) }];
    env.out.send_unawaited(MetaRequest::Txn { compare, writes });
}
