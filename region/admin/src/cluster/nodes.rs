//! Node status and permanent node removal. A Meridian extension.
//!
//! Removal deletes the node's record: it no longer counts as alive, its bundles are reassigned, and the metadata leader removes
//! it from the voters. Its cookie key stays, so that its disk cannot rejoin under any node id.
//!
//! **Out of scope**  Raft membership (`server`), bundles of removed nodes (`cluster`), the replicas lost with the node
//! (`last_replica`).

use crate::cluster::last_replica::{require_other_bookies, require_other_replicas, require_spares};
use crate::handler::call::Call;
use crate::handler::record::{Edit, edit_record, get_record};
use crate::handler::step::{Context, Next, Step, Then};
use crate::http::listeners::web_urls;
use crate::http::response::{ApiError, json, no_content};
use api::admin_command::{AdminCommand, AdminReply};
use base::NodeId;
use context::BrokerContext;
use membership::{NodeRecord, View};
use meta_api::{Compare, Write};
use serde_json::{Value, json as object};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tenancy::keys;

/// How long a node has to report its revision.
const REVISION_TIME_MAX: Duration = Duration::from_secs(2);

/// The region's nodes with their state and roles.
pub(crate) fn status(context: &Context<'_>, call: Call) -> Next {
    let core = context.core;
    let listener = call.listener.as_deref();
    let Some(view) = core.cluster.view() else {
        let bundles =
            context.directory().namespaces().map(|(_, record)| record.policies.bundles.ranges().count()).sum();
        let node = describe(core, listener, core.options.node, &core.options.own_record(), true, bundles);
        return Ok(Step::Reply(json(&object!({ "region": core.options.region_name, "nodes": [node] }))));
    };
    let bundles = |node: NodeId| view.bundles_on(node).count();
    let nodes: Vec<Value> = view
        .nodes()
        .map(|(node, record, _)| describe(core, listener, node, record, view.alive(node).is_some(), bundles(node)))
        .collect();
    let mut status = object!({ "region": core.options.region_name, "nodes": nodes });
    if view.is_isolated() {
        status["isolated"] = true.into();
    }
    Ok(Step::Reply(json(&status)))
}

fn describe(
    core: &BrokerContext,
    listener: Option<&str>,
    node: NodeId,
    record: &NodeRecord,
    up: bool,
    bundles: usize,
) -> Value {
    let (http_url, https_url) = web_urls(core, listener, record);
    let is_leader = core.leader == Some(node);
    let zone = core.cluster.view().and_then(|view| view.zones().find(|(own, _)| *own == node));
    let metadata = match (&core.members, is_leader) {
        (_, true) => "leader",
        (members, _) if members.voters.contains(&node) => "voter",
        (members, _) if members.learners.contains(&node) => "learner",
        _ => "none",
    };
    object!({
        "id": node.0,
        "role": record.role,
        "zone": zone.map(|(_, zone)| zone),
        "up": up,
        "draining": record.draining || record.retiring,
        "awaitsStop": record.awaits_stop,
        "leaving": record.is_leaving,
        "notReady": core.readiness(node).err().map(|reason| reason.to_string()),
        "replacedBy": core.cluster.view().and_then(|view| view.successor_of(node)).map(|successor| successor.0),
        "diskFull": core.cluster.view().map_or_else(|| core.is_bookie_full(), |view| view.is_full(node)),
        "incarnation": if core.options.shared { record.incarnation } else { 0 },
        "version": record.version,
        "metadata": metadata,
        "gateway": core.gateways.contains(&node),
        "bundles": bundles,
        "shards": shards(core, node, record),
        "peerAddress": record.peer_address,
        "pulsarUrl": record.pulsar_url,
        "pulsarTlsUrl": record.pulsar_tls_url,
        "httpUrl": http_url,
        "httpsUrl": https_url,
        "quicUrl": record.quic_url,
        "advertisedListeners": record.listeners,
    })
}

/// Empty for a node with one shard.
fn shards(core: &BrokerContext, node: NodeId, record: &NodeRecord) -> Vec<Value> {
    let Some(view) = core.cluster.view() else { return Vec::new() };
    let owners: Vec<usize> = view.bundles_on(node).map(|(_, owner)| owner.node.shard_index()).collect();
    let shards = record.shards.iter().enumerate().map(|(index, shard)| {
        object!({
            "index": index,
            "active": view.node(node.shard(index)).is_some(),
            "bundles": owners.iter().filter(|owner| **owner == index).count(),
            "pulsarUrl": shard.pulsar_url,
            "pulsarTlsUrl": shard.pulsar_tls_url,
            "kafkaAddress": shard.kafka_address,
            "kafkaTlsAddress": shard.kafka_tls_address,
        })
    });
    shards.collect()
}

/// The metadata's Raft group, with the revision that each member has applied; null if it does not respond.
pub(crate) fn quorum(context: &Context<'_>, _call: Call) -> Next {
    let mut members = context.core.members.clone();
    let own = context.core.options.node.node();
    // A single node has no list of members.
    members.voters.extend(context.core.leader);
    let peers: Vec<_> = members.voters.union(&members.learners).copied().filter(|node| *node != own).collect();
    let commands = peers.iter().map(|node| AdminCommand::Revision { node: *node }).collect();
    let then: Then<Vec<AdminReply>> = Box::new(move |context, replies| {
        let mut revisions = BTreeMap::from([(own, context.core.revision())]);
        for (node, reply) in peers.into_iter().zip(replies) {
            if let AdminReply::Revision(revision) = reply {
                revisions.insert(node, revision);
            }
        }
        let show = |nodes: &BTreeSet<NodeId>| {
            Vec::from_iter(nodes.iter().map(|node| object!({ "id": node.0, "revision": revisions.get(node) })))
        };
        Ok(Step::Reply(json(&object!({
            "leader": context.core.leader.map(|node| node.0),
            "term": context.core.term,
            "voters": show(&members.voters),
            "learners": show(&members.learners),
        }))))
    });
    Ok(Step::BestEffort { commands, time: REVISION_TIME_MAX, then })
}

/// The log directories of the node that responds.
pub(crate) fn disks(context: &Context<'_>, _call: Call) -> Next {
    Ok(Step::Reply(json(&object!({ "node": context.core.options.node.0, "items": context.core.disks }))))
}

/// Removes a node permanently, or with `drain` prepares that.
pub(crate) fn remove(context: &Context<'_>, call: Call) -> Next {
    let node = NodeId(call.number("node")?);
    let force = call.flag("force");
    let core = context.core;
    let Some(view) = core.cluster.view().filter(|view| view.nodes().any(|(id, ..)| id == node)) else {
        return confirm_replaced(node);
    };
    if call.flag("drain") {
        return require_spares(node, move |_| drain(node));
    }
    check_removable(core, view, node, force)?;
    if force { delete_node(node, force) } else { require_other_replicas(node, move |_| delete_node(node, force)) }
}

/// Succeeds for a node that the region has removed by itself. Scripts that replace a machine expect to remove its node.
fn confirm_replaced(node: NodeId) -> Next {
    get_record(keys::replaced_key(node), move |_, found| match found {
        Some(_) => Ok(Step::Reply(no_content())),
        None => Err(unknown(node)),
    })
}

/// Starts to copy a node's replicas to the other nodes.
fn drain(node: NodeId) -> Next {
    edit_record(keys::node_key(node), move |context, found| {
        let record = found.and_then(NodeRecord::decode).ok_or_else(|| unknown(node))?;
        if !record.role.stores() {
            return Err(drain_refusal(node, "a broker stores nothing; stop it, and it is removed automatically"));
        }
        let changed = || ApiError::new(409, "another node changed just now: try again");
        let conditions = drain_conditions(context, node, 1)?;
        let compare = conditions.into_iter().map(|condition| (condition, changed())).collect();
        let value = NodeRecord { retiring: true, ..record }.encode();
        let writes = vec![Write::Put { key: keys::node_key(node), value }];
        Ok(Edit { compare, writes, response: no_content() })
    })
}

/// Checks that the other bookies suffice for every policy, and are at least `others_min`. The conditions keep two drains from
/// counting on each other's node.
pub(super) fn drain_conditions(context: &Context<'_>, node: NodeId, others_min: u32) -> Result<Vec<Compare>, ApiError> {
    let core = context.core;
    if !core.is_format_18_enabled() {
        return Err(drain_refusal(node, "a node of the region runs an older version; upgrade every node"));
    }
    let directory = context.directory();
    let policies = directory.namespaces().filter_map(|(_, record)| record.policies.persistence.as_ref());
    let default = directory.defaults().persistence.bookkeeper_ensemble.max(others_min);
    let wanted = policies.map(|policy| policy.bookkeeper_ensemble).fold(default, u32::max);
    require_other_bookies(context, node, wanted)?;

    let others = core.cluster.view().into_iter().flat_map(|view| view.bookies()).filter(|(id, ..)| *id != node);
    Ok(others.map(|(id, _, version)| Compare::Version { key: keys::node_key(id), version }).collect())
}

fn drain_refusal(node: NodeId, rule: &str) -> ApiError {
    ApiError::new(412, format!("node {node} cannot be drained: {rule}"))
}

/// Lets a drained node take entries again. Replicas that were copied stay on the other nodes.
pub(crate) fn cancel_drain(_context: &Context<'_>, call: Call) -> Next {
    let node = NodeId(call.number("node")?);
    edit_record(keys::node_key(node), move |_, found| {
        let record = found.and_then(NodeRecord::decode).ok_or_else(|| unknown(node))?;
        if !record.retiring {
            return Err(ApiError::new(412, format!("node {node} is not being drained: see `cluster status`")));
        }
        if record.is_leaving {
            let reason = format!("node {node} is leaving, because its StatefulSet was scaled down: scale it up again");
            return Err(ApiError::new(412, reason));
        }
        let value = NodeRecord { retiring: false, ..record }.encode();
        let writes = vec![Write::Put { key: keys::node_key(node), value }];
        Ok(Edit { compare: Vec::new(), writes, response: no_content() })
    })
}

pub(super) fn unknown(node: NodeId) -> ApiError {
    ApiError::new(404, format!("the region has no node {node}: `cluster status` lists its nodes"))
}

fn delete_node(node: NodeId, force: bool) -> Next {
    edit_record(keys::node_key(node), move |context, found| {
        found.ok_or_else(|| unknown(node))?;
        let core = context.core;
        let view = core.cluster.view().ok_or_else(|| unknown(node))?;
        check_removable(core, view, node, force)?;
        let alive = keys::alive_key(node);
        let mut writes = view.node(node).ok_or_else(|| unknown(node))?.removal(node);
        let condition = match view.alive(node) {
            Some((_, version)) => {
                writes.push(Write::Delete { key: alive.clone() });
                Compare::Version { key: alive, version }
            }
            None => Compare::Absent { key: alive },
        };
        let moved = ApiError::new(409, format!("node {node} went up or down just now: check its state, then retry"));
        Ok(Edit { compare: vec![(condition, moved)], writes, response: no_content() })
    })
}

/// Checks that the region can do without the node.
fn check_removable(core: &BrokerContext, view: &View, node: NodeId, force: bool) -> Result<(), ApiError> {
    if view.nodes().count() < 2 {
        return Err(ApiError::new(412, format!("node {node} is the only one of its region")));
    }
    if view.bookies().all(|(other, ..)| other == node) {
        return Err(ApiError::new(
            412,
            format!("node {node} is the last storage node of its region: add another first"),
        ));
    }
    let drained = view.node(node).is_some_and(|record| record.draining || record.retiring)
        && view.bundles_on(node).next().is_none();
    if !force && !drained && view.alive(node).is_some() {
        let reason = format!(
            "node {node} is up: stop it first, so that it hands its topics over, or pass --force, which stops it at \
             once"
        );
        return Err(ApiError::new(412, reason));
    }
    let stay = || core.members.voters.iter().filter(|voter| **voter != node);
    let up = stay().filter(|voter| view.alive(**voter).is_some()).count();
    if core.members.voters.contains(&node) && up * 2 <= stay().count() {
        let down: Vec<String> =
            stay().filter(|voter| view.alive(**voter).is_none()).map(|voter| voter.0.to_string()).collect();
        let reason = format!(
            "without node {node} the metadata would have no majority, because these voters are down: {}. Start or remove \
             them first, or let a new node join",
            down.join(", ")
        );
        return Err(ApiError::new(412, reason));
    }
    Ok(())
}
