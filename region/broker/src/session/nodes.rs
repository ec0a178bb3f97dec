//! The list of the nodes that serve a namespace.

use crate::session::env::SessionEnv;
use api::event::ClientEvent;
use api::io::ConnId;
use api::nodes::{NodeAddresses, NodeList};
use base::NamespaceName;
use context::BrokerContext;
use context::primary::Routing;

/// Needs no permission: lookups give the same addresses to any tenant.
pub(crate) fn list(conn: ConnId, request_id: u64, namespace: &NamespaceName, env: &mut SessionEnv<'_>) {
    let core = &env.router.core;
    let primary = match core.consumer_routing(namespace) {
        Routing::Remote(name) => core.region_number(name).zip(core.kafka_regions.get(name)),
        _ => None,
    };
    let list = NodeList {
        request_id,
        region: primary.map_or(core.options.region, |(region, _)| region),
        is_remote: primary.is_some(),
        leader_epoch: api::leader_epoch::current(core.directory.primary(namespace)),
        own: core.options.node,
        keep_address: core.keep_client_address && primary.is_none(),
        nodes: primary.map_or_else(|| live_nodes(core), |(_, region)| region.nodes.clone()),
        owners: primary.and_then(|(_, region)| region.owners.get(&namespace.to_string()).cloned()).unwrap_or_default(),
    };
    env.router.out.emit(conn, ClientEvent::Nodes(Box::new(list)));
}

/// In the order of their ids. This node is described by its options, because the view may still hold its previous record.
pub(crate) fn live_nodes(core: &BrokerContext) -> Vec<NodeAddresses> {
    let own = &core.options;
    let mut nodes = vec![NodeAddresses {
        id: own.node,
        urls: own.urls.clone(),
        kafka: own.kafka_address.clone(),
        kafka_tls: own.kafka_tls_address.clone(),
    }];
    if let Some(view) = core.cluster.view() {
        let others = view.nodes().filter(|(id, ..)| *id != own.node && view.alive(*id).is_some());
        nodes.extend(others.map(|(id, record, _)| NodeAddresses {
            id,
            urls: record.broker_urls(),
            kafka: record.kafka_address.clone(),
            kafka_tls: record.kafka_tls_address.clone(),
        }));
    }
    nodes.sort_by_key(|node| node.id);
    nodes
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::Authenticator;
    use base::{NodeId, RegionId, RegionName};
    use context::BrokerOptions;
    use membership::{AliveRecord, NodeRecord, Ownership};
    use tenancy::{Authorization, BrokerDefaults, keys};

    #[test]
    fn the_list_has_this_node_and_the_others_that_are_up() {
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
    }
}
