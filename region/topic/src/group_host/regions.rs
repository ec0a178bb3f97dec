//! Connects the replication of a namespace's groups to its primary record and to the other regions.

use super::Namespace;
use crate::TopicEnv;
use crate::replication::{STALL_REMEDY, STALL_TIME, stall_severity};
use base::TopicName;
use base::{NamespaceName, Now, RegionId, RegionName};
use context::BrokerContext;
use context::outbox::Progress;
use context::primary::Routing;
use groups::{Coordinator, GroupReplication, Outgoing, RegionRole};
use parity::{Obstacle, StateKind};
use std::time::Duration;
use wire::region::RegionMessage;

/// How long after a failover the new primary waits for the offsets of other standbys. Those of an older version never respond.
const TAKEOVER_WAIT_MS: u64 = 10_000;
/// A region announces its nodes every second. After this silence it counts as lost, although its connection has not timed out.
const SILENCE_MAX: Duration = Duration::from_secs(3);

pub(super) fn role(namespace: &NamespaceName, core: &BrokerContext) -> RegionRole {
    let own = &core.options.region_name;
    // The target of a failback gets no members. It stays a standby, and so removes any that it has from before the failover.
    let is_failback = || {
        core.directory.primary(namespace).is_some_and(|record| record.failed_over)
            && !base::seeded::is_active("KafkaMembersKeptAtFailback")
    };
    match core.consumer_routing(namespace) {
        Routing::Local => RegionRole::Serving,
        Routing::Unconfirmed | Routing::Emptied => RegionRole::Unconfirmed,
        Routing::Switchover(from, to) if from == own => {
            to.and_then(|to| core.region_number(to)).map_or(RegionRole::Unconfirmed, RegionRole::Leaving)
        }
        Routing::Switchover(_, to) if to == Some(own) && !is_failback() => RegionRole::Joining,
        Routing::Switchover(..) | Routing::Remote(_) => RegionRole::Standby,
    }
}

/// Removes the members from before a failover. Called when the table is loaded, and before each request or frame.
pub(super) fn apply_term(coordinator: &mut Coordinator, namespace: &NamespaceName, env: &TopicEnv<'_>) {
    let directory = &env.core.directory;
    if directory.namespace(namespace).is_some_and(|policies| policies.replication_clusters.len() > 1) {
        coordinator.apply_term(directory.primary(namespace).map_or(0, |record| record.term), env.now);
    }
}

/// The namespace's other regions, unless those have exact copies of the table.
pub fn peer_regions(namespace: &NamespaceName, core: &BrokerContext) -> Vec<RegionId> {
    let own = &core.options.region_name;
    let all = core.directory.namespace(namespace).map(|policies| &policies.replication_clusters);
    let others = all
        .filter(|all| all.contains(own) && core.log_copies(namespace).is_none())
        .into_iter()
        .flatten()
        .filter(|region| *region != own);
    others.filter_map(|region| core.region_number(region)).collect()
}

/// A region of an older version, or without a Kafka port, has announced no nodes and gets no groups.
fn kafka_region(region: RegionId, core: &BrokerContext) -> Option<&RegionName> {
    core.region_names.get(&region).filter(|name| core.kafka_regions.contains_key(*name))
}

/// The region that a switchover from here must wait for. It sends confirmations only to a region that serves Kafka.
pub(super) fn switchover_target(namespace: &NamespaceName, core: &BrokerContext) -> Option<RegionId> {
    let RegionRole::Leaving(to) = role(namespace, core) else { return None };
    // A node that has just started may not have heard from the target yet.
    let may_serve_kafka = !core.regions_without_kafka.contains(core.region_names.get(&to)?);
    (may_serve_kafka && core.serves_kafka()).then_some(to)
}

/// Whether a region that is about to take over lacks offsets. Without a primary, any region can become that.
pub(super) fn has_unsent_offsets(
    replication: &GroupReplication,
    namespace: &NamespaceName,
    core: &BrokerContext,
) -> bool {
    if core.primary_record(namespace).is_some() {
        return switchover_target(namespace, core).is_some_and(|to| replication.is_behind(to));
    }
    let mut peers = peer_regions(namespace, core).into_iter();
    peers.any(|region| kafka_region(region, core).is_some() && replication.is_behind(region))
}

/// The regions that get this region's offsets. A standby sends its own to a primary that has taken over.
fn targets(namespace: &NamespaceName, role: RegionRole, core: &BrokerContext) -> Vec<RegionId> {
    let mut regions = peer_regions(namespace, core);
    if role == RegionRole::Standby {
        let primary = core.primary_record(namespace).filter(|record| record.failed_over);
        let primary = primary.and_then(|record| core.region_number(record.home.as_ref()?));
        regions.retain(|region| Some(*region) == primary);
    }
    regions
}

/// The regions that may have received more offsets from the lost primary than this one, which has just taken over.
fn takeover_sources(namespace: &NamespaceName, now: Now, core: &BrokerContext) -> Vec<RegionId> {
    let Some(record) = core.primary_record(namespace).filter(|record| record.failed_over) else { return Vec::new() };
    let is_recent = record.changed_ms.is_some_and(|at| at.abs_diff(now.wall_ms) < TAKEOVER_WAIT_MS);
    if !is_recent || role(namespace, core) != RegionRole::Serving {
        return Vec::new();
    }

    let mut regions = peer_regions(namespace, core);
    // The only other region is the lost one.
    if regions.len() < 2 {
        return Vec::new();
    }
    let is_running = |name: &RegionName| {
        let announced = core.kafka_regions.get(name);
        core.is_region_up(name) && announced.is_some_and(|nodes| now.mono.since(nodes.received_at) < SILENCE_MAX)
    };
    regions.retain(|region| core.region_names.get(region).is_some_and(is_running));
    regions
}

/// Whether another standby may still send offsets that this region did not get from the lost primary.
pub(super) fn awaits_offsets(replication: &GroupReplication, namespace: &NamespaceName, env: &TopicEnv<'_>) -> bool {
    takeover_sources(namespace, env.now, env.core).into_iter().any(|region| !replication.has_offsets_of(region))
}

/// The connected regions that have not received recent offsets.
pub(super) fn missing_offsets(
    replication: &GroupReplication,
    namespace: &NamespaceName,
    env: &TopicEnv<'_>,
) -> Vec<(RegionName, Obstacle)> {
    let stalled = replication.stalled(env.now.mono, STALL_TIME).filter_map(|region| kafka_region(region, env.core));
    let obstacle = |to: &RegionName| {
        let what = format!("region {to} has not received the offsets that Kafka groups committed in the last 10 s");
        let obstacle =
            Obstacle::new(StateKind::GroupOffsets, stall_severity(namespace, env.core), what, STALL_REMEDY.to_owned());
        (to.clone(), obstacle.resolving_if(true))
    };
    stalled.filter(|to| env.core.is_region_up(to)).map(obstacle).collect()
}

/// Applies the region's role, handles a frame if there is one, and sends those that are due.
pub(super) fn exchange(
    replication: &mut GroupReplication,
    coordinator: &mut Coordinator,
    topic: &TopicName,
    received: Option<(RegionId, &[u8])>,
    env: &mut TopicEnv<'_>,
) {
    let name = topic.namespace();
    let core = env.core;
    let catalog = Namespace { name, caller: None, core: env.core };
    let role = role(name, core);
    replication.configure(role, &targets(name, role, core), coordinator, env.now);
    replication.set_takeover_sources(&takeover_sources(name, env.now, core));
    if let Some(frame) = received {
        apply_term(coordinator, name, env);
        replication.handle_frame(frame, coordinator, &catalog, env.now);
    }
    for (region, outgoing) in replication.take_outgoing(coordinator, &catalog, env.now) {
        let Some(to) = kafka_region(region, core).filter(|to| core.is_region_up(to)).cloned() else { continue };
        match outgoing {
            Outgoing::Frame(frame) => {
                let message = RegionMessage::KafkaGroups { namespace: name.clone(), frame: frame.into() };
                env.out.send_message(to, core.options.region, message);
            }
            Outgoing::Barrier(ticket) => env.out.request_barrier(topic, &to, Progress::GroupOffsets, ticket),
        }
    }
}
