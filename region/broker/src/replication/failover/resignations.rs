//! A primary that has lost its data, has no broker, or cannot store messages, asks the voters to elect a standby (ADR 0065, section 8).
//!
//! It cannot just stop renewing, because a voter still hears the renewals of its other namespaces. A resignation lapses unless it is
//! repeated, and the election begins after a whole time-out. It needs no write here, and the primary keeps its lease until the vote.
//!
//! **Invariants**
//! - I1  a primary that can serve reads resigns only while a standby is ready, and has all of its data.
//!
//! **Tests**  `topic_tests/auto_failover/resignations.rs`; `chaos/live/python/operations/lost_brokers.py`.

use super::FailoverEnv;
use super::transport::Transport;
use crate::broker_message::failover::Body;
use crate::replication::barriers::CatchUp;
use base::{NamespaceName, RegionName};
use context::BrokerContext;
use lease::Holder;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::StorageClass;

#[derive(Debug, Default)]
pub(super) struct Resignations {
    /// The namespaces that cannot store, and whose resignation the log has reported.
    reported: BTreeSet<NamespaceName>,
    has_reported_brokers: bool,
}

impl Resignations {
    /// Called every tick on every shard, with the barriers that have passed since the last one.
    pub(super) fn review(
        &mut self,
        passed: &[CatchUp],
        holder: &Holder,
        transport: &mut Transport,
        env: &mut FailoverEnv<'_>,
    ) {
        let unwritable = unwritable_namespaces(holder, env);
        self.reported.retain(|namespace| unwritable.contains(namespace));
        let ready = ready_standbys(&unwritable, env);
        for (namespace, standby) in &ready {
            env.barriers.request_catch_up(namespace, standby, env.now.mono, env.core);
        }

        let mut resigned: BTreeSet<_> = env.core.emptied.iter().filter(|_| env.core.is_gateway).collect();
        let unserved = namespaces_without_broker(holder, env.core);
        if !unserved.is_empty() && !self.has_reported_brokers {
            let text = "this region has no broker: if that lasts for the time-out of an automatic failover, a standby takes over";
            env.out.alarm(text.to_owned());
        }
        self.has_reported_brokers = !unserved.is_empty();
        resigned.extend(unserved);

        for CatchUp { namespace, region, .. } in passed {
            // I1
            if !ready.contains(&(namespace, region.clone())) {
                continue;
            }
            resigned.insert(namespace);
            if self.reported.insert(namespace.clone()) {
                env.out.alarm(format!(
                    "this region cannot store the messages of namespace {namespace}: if that lasts for the time-out of its \
                     automatic failover, a standby takes over"
                ));
            }
        }

        let mut by_voter = BTreeMap::<&RegionName, Vec<NamespaceName>>::new();
        for namespace in resigned {
            for voter in env.core.own_failover(namespace).iter().flat_map(|auto| &auto.settings.voters) {
                by_voter.entry(voter).or_default().push(namespace.clone());
            }
        }
        for (voter, namespaces) in by_voter {
            transport.send(voter, Body::Resignation(namespaces));
        }
    }
}

/// Storage nodes renew the leases, also while no client is served. Without a broker, no barrier can tell what a standby has, so the
/// region counts as lost.
fn namespaces_without_broker<'a>(holder: &'a Holder, core: &BrokerContext) -> Vec<&'a NamespaceName> {
    let Some(view) = core.cluster.view().filter(|_| core.is_gateway) else { return Vec::new() };
    if view.live_nodes().chain([view.me()]).any(|node| view.role(node).serves()) {
        return Vec::new();
    }
    holder.claims().map(|(namespace, _)| namespace).filter(|namespace| core.log_copies(namespace).is_some()).collect()
}

/// The gateway reports the region's full disks, and each shard its own topics that wait for the object store.
fn unwritable_namespaces(holder: &Holder, env: &FailoverEnv<'_>) -> BTreeSet<NamespaceName> {
    let core = &*env.core;
    let stalled = env.journal.stalled().filter_map(|slot| env.topics.by_slot.get(&slot));
    let mut all: BTreeSet<_> = stalled.map(|topic| topic.path.log.name().namespace().clone()).collect();

    if core.is_gateway && core.is_log_full() {
        let has_store = context::offload_rules::check_object_class(core).is_ok();
        for (namespace, _) in holder.claims() {
            let class = core.directory.namespace(namespace).and_then(|policies| policies.storage_class);
            if !has_store || class != Some(StorageClass::Object) {
                all.insert(namespace.clone());
            }
        }
    }
    all.retain(|namespace| holder.claim(namespace).is_some() && core.log_copies(namespace).is_some());
    all
}

fn ready_standbys<'a>(
    namespaces: &'a BTreeSet<NamespaceName>,
    env: &FailoverEnv<'_>,
) -> BTreeSet<(&'a NamespaceName, RegionName)> {
    let mut ready = BTreeSet::new();
    if namespaces.is_empty() {
        return ready;
    }
    let region = env.core.region_inventory(env.now);
    for namespace in namespaces {
        let verdicts = env.core.verdicts(env.now.mono, &region, namespace).into_iter();
        ready.extend(verdicts.filter(parity::Verdict::can_take_over).map(|verdict| (namespace, verdict.standby)));
    }
    ready
}
