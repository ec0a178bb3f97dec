//! The metadata watch: feeds each shard a snapshot and then every change, and updates peer nodes and regions.
//!
//! **Invariants**
//! - I1  a metadata response is queued after earlier changes are queued for all shards. Otherwise a client could be told that
//!   its topic is created, and then get 404 for it.

use crate::clock::Clock;
use crate::cluster::startup::{AddressBook, LocalNode};
use crate::geo::GeoHandle;
use crate::node_handle::{AfterChanges, ShardInput};
use crate::shard_set::ShardSet;
use crate::stop;
use base::RegionName;
use membership::NodeRecord;
use meta::{Watch, WatchItems};
use meta_api::{MetaEvent, Versioned};
use node::{Input, Node};
use std::collections::BTreeMap;
use tenancy::ClusterData;
use tenancy::keys::Key;
use tokio::sync::mpsc;

const RESPONSES_MAX: usize = 1_024;

/// Called for each record of a broker or a storage node.
pub(crate) type RolesHook = Box<dyn Fn() + Send + Sync>;
/// What follows the node records in a multi-node region.
pub(crate) struct NodeWatchers {
    pub address_book: AddressBook,
    pub me: LocalNode,
    pub on_role: RolesHook,
}

/// Metadata responses on their way to the node.
pub(crate) struct ResponseQueue<R> {
    queue: mpsc::Receiver<R>,
    /// Received, and waiting for this many earlier changes.
    held: Option<(R, usize)>,
}

#[derive(Debug, PartialEq)]
enum Next<C, R> {
    Change(C),
    Response(R),
}

impl<R> ResponseQueue<R> {
    pub(crate) fn channel() -> (mpsc::Sender<R>, Self) {
        let (sender, queue) = mpsc::channel(RESPONSES_MAX);
        (sender, Self { queue, held: None })
    }

    async fn next<W: Changes>(&mut self, changes: &mut W) -> Next<W::Item, R> {
        let (response, ahead) = match self.held.take() {
            Some(held) => held,
            None => tokio::select! {
                change = changes.next() => return Next::Change(change),
                Some(response) = self.queue.recv() => (response, changes.queued()), // I1
            },
        };
        let Some(ahead) = ahead.checked_sub(1) else { return Next::Response(response) };
        self.held = Some((response, ahead));
        Next::Change(changes.next().await)
    }
}

/// A cancel-safe queue of changes.
trait Changes {
    type Item;
    fn queued(&self) -> usize;
    fn next(&mut self) -> impl Future<Output = Self::Item> + Send;
}

impl Changes for Watch {
    type Item = Result<Vec<MetaEvent>, meta::WatchClosed>;

    fn queued(&self) -> usize {
        self.events.queued()
    }

    fn next(&mut self) -> impl Future<Output = Self::Item> + Send {
        self.events.next()
    }
}

/// Returns whether the key is the record of a region.
fn apply_cluster_change(clusters: &mut BTreeMap<RegionName, ClusterData>, key: &str, value: Option<&[u8]>) -> bool {
    let Some(Key::Cluster(name)) = Key::parse(key) else { return false };
    match value.and_then(|value| serde_json::from_slice(value).ok()) {
        Some(data) => clusters.insert(name, data),
        None => clusters.remove(&name),
    };
    true
}

/// Applies a node record change. Exits if this node was removed, or another process has started with its id.
fn apply_node_change(watchers: &NodeWatchers, key: &str, value: Option<&[u8]>) {
    let NodeWatchers { address_book, me, on_role } = watchers;
    let node = match Key::parse(key) {
        Some(Key::Node(node)) => node,
        Some(Key::Alive(node)) if value.is_none() => {
            return tracing::info!("node {} is declared dead: the other nodes take over its topics", node.0);
        }
        _ => return,
    };
    let record = value.and_then(NodeRecord::decode);
    if record.as_ref().is_some_and(|record| !record.role.is_all()) {
        on_role();
    }
    if node == me.node {
        match record {
            Some(record) if record.incarnation > me.incarnation => stop::identity_lost(&format!(
                "another process has started as node {} of this region: two processes share one identity",
                me.node.0
            )),
            Some(_) => (),
            None => stop::removed(me.node, me.role),
        }
        return;
    }
    if let Some(record) = &record {
        address_book.expect_cookie(node, record.cookie);
    }
    address_book.set(node, record.map(|record| record.peer_address));
}

/// Passes the snapshot to every shard, and returns the records of the regions in it.
pub(crate) fn feed_snapshot(
    shards: &mut [(Node, Vec<node::Output>)],
    clock: Clock,
    watch: &Watch,
    topics: &WatchItems,
) -> BTreeMap<RegionName, ClusterData> {
    let mut clusters = BTreeMap::new();
    for (key, versioned) in &watch.items {
        apply_cluster_change(&mut clusters, key, Some(&versioned.value));
    }
    for (node, out) in shards {
        let records = watch.items.iter().cloned().map(put_event).collect();
        let topics = topics.read().map(|read| match read {
            Ok(item) => put_event(item),
            Err(reason) => stop::storage_failed("the metadata snapshot", &reason),
        });
        node.load_metadata(clock.now(), records, topics, out);
    }
    clusters
}

fn put_event((key, item): (String, Versioned)) -> MetaEvent {
    MetaEvent { revision: item.version, key, value: Some(item.value) }
}

pub(crate) async fn watch(
    mut watch: Watch,
    mut responses: ResponseQueue<AfterChanges>,
    shards: ShardSet,
    geo: GeoHandle,
    own: RegionName,
    mut clusters: BTreeMap<RegionName, ClusterData>,
    watchers: Option<NodeWatchers>,
) {
    if let Some(watchers) = &watchers {
        // Nodes that joined while this one was starting appear only in the snapshot.
        for (key, found) in &watch.items {
            apply_node_change(watchers, key, Some(&found.value));
        }
    }
    watch.items = Vec::new(); // Free the snapshot.
    loop {
        let sent = match responses.next(&mut watch).await {
            Next::Response(AfterChanges::Response { shard, id, response }) => {
                shards.all()[shard].send(ShardInput::Node(Input::Meta { id, response })).await
            }
            Next::Response(AfterChanges::Notify(waiter)) => {
                let _ = waiter.send(());
                continue;
            }
            Next::Change(Ok(events)) => {
                let mut regions_changed = false;
                for event in &events {
                    regions_changed |= apply_cluster_change(&mut clusters, &event.key, event.value.as_deref());
                    if let Some(watchers) = &watchers {
                        apply_node_change(watchers, &event.key, event.value.as_deref());
                    }
                }
                if regions_changed {
                    geo.set_peers(&own, &clusters);
                }
                shards.broadcast(events, Input::MetaEvents).await
            }
            // In a graceful shutdown, the node thread exits before the metadata store.
            Next::Change(Err(_)) if shards.first().is_gone() => return,
            Next::Change(Err(reason)) => stop::storage_failed("the metadata watch ended", &reason),
        };
        if sent.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Changes for mpsc::Receiver<u64> {
        type Item = Option<u64>;

        fn queued(&self) -> usize {
            self.len()
        }

        fn next(&mut self) -> impl Future<Output = Self::Item> + Send {
            self.recv()
        }
    }

    #[tokio::test]
    async fn a_response_follows_earlier_changes_and_does_not_wait_for_later_ones() {
        let (responder, mut responses) = ResponseQueue::channel();
        let (sender, mut changes) = mpsc::channel::<u64>(1_000);
        (0..1_000).for_each(|revision| sender.try_send(revision).unwrap());
        responder.try_send("committed").unwrap();
        for revision in 0..1_000 {
            assert_eq!(responses.next(&mut changes).await, Next::Change(Some(revision)));
        }
        sender.try_send(1_000).unwrap();
        assert_eq!(responses.next(&mut changes).await, Next::Response("committed"));
    }
}
