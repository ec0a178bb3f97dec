//! The metadata watch: feeds the node a snapshot and then every change, and updates peer nodes and regions.

use crate::clock::Clock;
use crate::cluster::startup::{AddressBook, LocalNode};
use crate::geo::GeoHandle;
use crate::node_handle::{NodeHandle, ShardInput};
use crate::stop;
use base::RegionName;
use membership::NodeRecord;
use meta::Watch;
use meta_api::MetaEvent;
use node::{Input, Node};
use std::collections::BTreeMap;
use tenancy::ClusterData;
use tenancy::keys::Key;

fn apply_cluster_change(clusters: &mut BTreeMap<RegionName, ClusterData>, key: &str, value: Option<&[u8]>) -> bool {
    let Some(Key::Cluster(name)) = Key::parse(key) else { return false };
    match value.and_then(|value| serde_json::from_slice(value).ok()) {
        Some(data) => clusters.insert(name, data),
        None => clusters.remove(&name),
    };
    true
}

/// Applies a node record change. Exits if this node was removed, or another process has started with its id.
fn apply_node_change(address_book: &AddressBook, me: LocalNode, key: &str, value: Option<&[u8]>) {
    let node = match Key::parse(key) {
        Some(Key::Node(node)) => node,
        Some(Key::Alive(node)) if value.is_none() => {
            return tracing::info!("node {} is declared dead: the other nodes take over its topics", node.0);
        }
        _ => return,
    };
    let record = value.and_then(NodeRecord::decode);
    if node == me.node {
        match record {
            Some(record) if record.incarnation > me.incarnation => stop::identity_lost(&format!(
                "another process has started as node {} of this region: two processes share one identity",
                me.node.0
            )),
            Some(_) => (),
            None => stop::identity_lost(&format!("node {} was removed from this region", me.node.0)),
        }
        return;
    }
    if let Some(record) = &record {
        address_book.expect_cookie(node, record.cookie);
    }
    address_book.set(node, record.map(|record| record.peer_address));
}

pub(crate) fn feed_snapshot(
    node: &mut Node,
    clock: Clock,
    watch: &Watch,
    out: &mut Vec<node::Output>,
) -> BTreeMap<RegionName, ClusterData> {
    let mut clusters = BTreeMap::new();
    let mut events = Vec::with_capacity(watch.items.len());
    for (key, versioned) in &watch.items {
        apply_cluster_change(&mut clusters, key, Some(&versioned.value));
        let value = Some(versioned.value.clone());
        events.push(MetaEvent { revision: versioned.version, key: key.clone(), value });
    }
    node.handle(clock.now(), Input::MetaEvents(events), out);
    clusters
}

pub(crate) async fn watch(
    mut watch: Watch,
    node: NodeHandle,
    geo: GeoHandle,
    own: RegionName,
    mut clusters: BTreeMap<RegionName, ClusterData>,
    address_book: Option<(AddressBook, LocalNode)>,
) {
    if let Some((address_book, me)) = &address_book {
        // Nodes that joined while this one was starting appear only in the snapshot.
        let known = watch.items.iter();
        known.for_each(|(key, found)| apply_node_change(address_book, *me, key, Some(&found.value)));
    }
    watch.items = Vec::new(); // Free the snapshot, which has a record for every topic.
    loop {
        match watch.events.next().await {
            Ok(events) => {
                let changed = events.iter().fold(false, |changed, event| {
                    apply_cluster_change(&mut clusters, &event.key, event.value.as_deref()) | changed
                });
                if let Some((address_book, me)) = &address_book {
                    events
                        .iter()
                        .for_each(|event| apply_node_change(address_book, *me, &event.key, event.value.as_deref()));
                }
                if changed {
                    geo.set_peers(&own, &clusters);
                }
                if node.send(ShardInput::Node(Input::MetaEvents(events))).await.is_err() {
                    return;
                }
            }
            // In a graceful shutdown, the node thread exits before the metadata store.
            Err(_) if node.is_gone() => return,
            Err(reason) => stop::storage_failed("the metadata watch ended", &reason),
        }
    }
}
