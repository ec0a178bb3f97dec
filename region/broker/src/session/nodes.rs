//! The list of the nodes that serve a namespace. Each shard is listed as a node.

use crate::session::env::SessionEnv;
use api::event::{ClientEvent, ErrorCode};
use api::group::coordinator_topic;
use api::io::ConnId;
use api::nodes::{FormerNodes, NodeAddresses, NodeList, OwnerEpochs, RegionNodes};
use base::{Mono, NamespaceName, NodeId, RegionId};
use context::BrokerContext;
use context::primary::Routing;
use membership::{NodeRecord, Owner};
use std::collections::BTreeMap;
use std::time::Duration;

/// Two of their intervals.
const ANNOUNCEMENT_OVERDUE: Duration = Duration::from_secs(2);
/// About the session time-out of a Kafka broker.
const DOWN_NODES_LISTED: Duration = Duration::from_secs(10);

/// Needs no permission: lookups give the same addresses to any tenant.
pub(crate) fn list(conn: ConnId, request_id: u64, namespace: &NamespaceName, env: &mut SessionEnv<'_>) {
    // A Kafka client that got this region's nodes would forget its bootstrap servers, and never find the primary.
    if env.router.core.lookup_routing(namespace) == Routing::Emptied {
        return env.reject_connection(conn, ErrorCode::NotReady, &Routing::Emptied.reason(namespace, true));
    }
    let core = &env.router.core;
    let primary = match core.lookup_routing(namespace) {
        Routing::Remote(name) => core.region_number(name).zip(core.kafka_regions.get(name)),
        _ => None,
    };
    let announcement_age =
        primary.map(|(_, region)| env.now.mono.since(region.received_at)).filter(|age| *age < ANNOUNCEMENT_OVERDUE);
    let mut former = FormerNodes { ids: former_nodes(namespace, env.now.mono, core), group_coordinator: None };
    if !former.ids.is_empty() {
        former.group_coordinator = group_coordinator(namespace, primary.map(|(_, region)| region), core);
    }
    let list = NodeList {
        announcement_age,
        request_id,
        region: primary.map_or(core.options.region, |(region, _)| region),
        own_region: core.options.region,
        extra: match primary {
            Some(_) if announcement_age.is_some() || base::seeded::is_active("KafkaStandbyNotListed") => Vec::new(),
            Some(_) if !core.node_role().serves() => {
                live_nodes(core).into_iter().map(|node| (core.options.region, node)).collect()
            }
            Some(_) => vec![(core.options.region, own_addresses(core))],
            None => recently_down(&env.router.bundles.liveness_changed_at, env.now.mono, core),
        },
        former,
        leader_epoch: api::leader_epoch::current(core.directory.primary(namespace)),
        owner_epochs: owner_epochs(namespace, core),
        own: core.options.node,
        keep_address: core.keep_client_address,
        nodes: primary.map_or_else(|| live_nodes(core), |(_, region)| region.nodes.clone()),
        has_txn_log: core.txn_log_of(namespace).is_some(),
        owners: primary.and_then(|(_, region)| region.owners.get(&namespace.to_string()).cloned()).unwrap_or_default(),
    };
    env.router.out.emit(conn, ClientEvent::Nodes(Box::new(list)));
}

/// Clients ignore metadata with a lower epoch than they have seen, so an owner's epoch is used only where it cannot fall.
fn owner_epochs(namespace: &NamespaceName, core: &BrokerContext) -> OwnerEpochs {
    let counts_owners = core.options.shared && core.is_format_11_enabled();
    let Some((view, policies)) = core.cluster.view().filter(|_| counts_owners).zip(core.directory.namespace(namespace))
    else {
        return OwnerEpochs::Constant;
    };
    // A primary without its lease keeps its own epochs while it names a standby, because its clients have seen those.
    if matches!(core.consumer_routing(namespace), Routing::Remote(_)) {
        return OwnerEpochs::Constant;
    }
    if policies.replication_clusters.len() > 1 && core.primary_record(namespace).is_none() {
        return OwnerEpochs::Incomparable;
    }
    let epoch_of = |range: tenancy::BundleRange| (range.lower, view.epoch(&(namespace.clone(), range)));
    OwnerEpochs::ByBundle(policies.bundles.ranges().map(epoch_of).collect())
}

/// The nodes of the regions that were listed before a move. librdkafka 2.16 can deadlock if one response both moves a partition and
/// removes the broker at which it is validating its position (confluentinc/librdkafka#5476).
fn former_nodes(namespace: &NamespaceName, now: Mono, core: &BrokerContext) -> Vec<(RegionId, NodeId)> {
    let mut ids = Vec::new();
    for name in core.listed_regions.former(namespace, now) {
        let Some(region) = core.number_of(name) else { continue };
        if region == core.options.region {
            ids.extend(live_nodes(core).iter().map(|node| (region, node.id)));
        } else if let Some(announced) = core.kafka_regions.get(name) {
            ids.extend(announced.nodes.iter().map(|node| (region, node.id)));
        }
    }
    ids
}

/// `primary` is the announcement of the region that serves the namespace, unless this one does.
fn group_coordinator(namespace: &NamespaceName, primary: Option<&RegionNodes>, core: &BrokerContext) -> Option<NodeId> {
    let topic = coordinator_topic(namespace)?;
    if let Some(primary) = primary {
        return primary.owners.get(&namespace.to_string())?.owner_of(&topic.to_string());
    }
    match core.owner_of(&topic) {
        Owner::Local { .. } => Some(core.options.node),
        Owner::Remote(node) => Some(node),
        Owner::Unowned => None,
    }
}

/// This region's nodes that may just have gone down. librdkafka 2.16 replaces the cached group coordinator of a transactional
/// producer after a failed connection attempt, but makes none to a broker that is no longer listed, and so waits forever.
fn recently_down(
    changed_at: &BTreeMap<NodeId, Mono>,
    now: Mono,
    core: &BrokerContext,
) -> Vec<(RegionId, NodeAddresses)> {
    let Some(view) = core.cluster.view() else { return Vec::new() };
    view.nodes()
        .filter(|(id, record, _)| record.role.serves() && *id != core.options.node.node() && view.alive(*id).is_none())
        .filter(|(id, ..)| changed_at.get(id).is_some_and(|at| now < *at + DOWN_NODES_LISTED))
        .flat_map(|(node, ..)| view.shards_of(node))
        .filter_map(|id| Some((core.options.region, addresses(id, view.node(id)?, core))))
        .collect()
}

fn addresses(id: NodeId, record: &NodeRecord, core: &BrokerContext) -> NodeAddresses {
    NodeAddresses {
        id,
        urls: record.broker_urls(),
        kafka: record.kafka_address.clone(),
        kafka_tls: record.kafka_tls_address.clone(),
        zone: core.zone_of(id).filter(|_| core.options.zone_reads).map(str::to_owned),
        has_zone_reads: false,
    }
}

/// From the options, because the view may still hold this node's previous record.
fn own_addresses(core: &BrokerContext) -> NodeAddresses {
    let own = &core.options;
    NodeAddresses {
        id: own.node,
        urls: own.urls.clone(),
        kafka: own.kafka_address.clone(),
        kafka_tls: own.kafka_tls_address.clone(),
        zone: core.zone_of(own.node).filter(|_| own.zone_reads).map(str::to_owned),
        has_zone_reads: false,
    }
}

/// In the order of their ids, and without storage nodes.
pub(crate) fn live_nodes(core: &BrokerContext) -> Vec<NodeAddresses> {
    let mut nodes = vec![own_addresses(core)];
    if let Some(view) = core.cluster.view() {
        let others = view.live_nodes().flat_map(|node| view.shards_of(node)).filter(|id| *id != core.options.node);
        nodes.extend(others.filter_map(|id| Some(addresses(id, view.node(id)?, core))));
        nodes.retain(|node| view.role(node.id).serves());
    }
    nodes.sort_by_key(|node| node.id);
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::Authenticator;
    use base::RegionName;
    use context::BrokerOptions;
    use membership::{AliveRecord, Ownership};
    use tenancy::{Authorization, BrokerDefaults, keys};

    #[test]
    fn the_list_has_this_node_and_the_others_that_are_up_or_just_went_down() {
        let options = BrokerOptions {
            node: NodeId(2),
            shared: true,
            kafka_address: Some("own:9092".to_owned()),
            ..BrokerOptions::standard(RegionName::parse("east").unwrap(), RegionId(1))
        };
        let mut core =
            BrokerContext::new(options, BrokerDefaults::standalone(), Authenticator::Off, Authorization::Off);
        let Ownership::Shared(view) = &mut core.cluster else { panic!("the region has several nodes") };
        for (id, address, is_up) in [(1, Some("one:9092"), true), (2, None, true), (3, None, false), (4, None, true)] {
            let record =
                NodeRecord { incarnation: 1, kafka_address: address.map(str::to_owned), ..NodeRecord::default() };
            view.apply(&keys::node_key(NodeId(id)), 2 * id, Some(&record.encode()));
            if is_up {
                view.apply(&keys::alive_key(NodeId(id)), 2 * id + 1, Some(&AliveRecord { incarnation: 1 }.encode()));
            }
        }
        let nodes = live_nodes(&core);
        let addresses: Vec<_> = nodes.iter().map(|node| (node.id.0, node.kafka.as_deref())).collect();
        assert_eq!(addresses, [(1, Some("one:9092")), (2, Some("own:9092")), (4, None)]);

        let changed_at = (1..=4).map(|id| (NodeId(id), Mono(0))).collect();
        let down = |now| Vec::from_iter(recently_down(&changed_at, now, &core).iter().map(|(_, node)| node.id.0));
        assert_eq!((down(Mono(1)), down(Mono(0) + DOWN_NODES_LISTED)), (vec![3], vec![]));
    }
}
