//! The bytes that this node exchanges with nodes and clients of other zones. Each shard stores its part, and a scrape adds them up.

use super::ServerMetrics;
use base::NodeId;
use net::peer::PeerEndpoint;
use node::{Node, ZoneReadStats, ZoneTraffic};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

#[derive(Debug, Default)]
struct Sample {
    own_zone: String,
    /// The metadata revision from which the zones are.
    revision: u64,
    /// Only on shard 0, because the shards share the connections to other nodes.
    peers: Weak<PeerEndpoint>,
    /// A node that has left the region stays here, so that the sum of its zone does not fall.
    nodes: BTreeMap<NodeId, (String, ZoneTraffic)>,
    clients: Vec<(String, ZoneTraffic)>,
    reads: ZoneReadStats,
}

/// `None` on a node without a zone.
#[derive(Debug, Default)]
pub(crate) struct ZoneMetrics(Mutex<Option<Sample>>);

impl ZoneMetrics {
    pub(crate) fn sample(&self, node: &Node, peers: Option<&Arc<PeerEndpoint>>) {
        let core = node.broker().core();
        let Some(own_zone) = core.zone_of(core.options.node) else { return };
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let sample = guard.get_or_insert_default();
        sample.reads = node.zone_read_stats();
        if sample.clients != node.client_traffic() {
            node.client_traffic().clone_into(&mut sample.clients);
        }
        if std::mem::replace(&mut sample.revision, core.revision) == core.revision {
            return;
        }
        own_zone.clone_into(&mut sample.own_zone);
        if let Some((peers, view)) = peers.zip(core.cluster.view()).filter(|_| core.options.node.shard_index() == 0) {
            sample.peers = Arc::downgrade(peers);
            view.zones().for_each(|(node, zone)| sample.nodes.entry(node).or_default().0 = zone);
        }
    }
}

pub(super) fn export<'a>(shards: impl Iterator<Item = &'a ZoneMetrics>, metrics: &ServerMetrics) {
    let mut sums = BTreeMap::<(&str, String), ZoneTraffic>::new();
    let mut reads = ZoneReadStats::default();
    for shard in shards {
        let mut guard = shard.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(sample) = guard.as_mut() else { return };
        reads.read_bytes += sample.reads.read_bytes;
        reads.fallback_bytes += sample.reads.fallback_bytes;
        for status in sample.peers.upgrade().map(|peers| peers.status()).unwrap_or_default() {
            if let Some((_, traffic)) = sample.nodes.get_mut(&status.node) {
                *traffic = ZoneTraffic { sent_bytes: status.sent_bytes, received_bytes: status.received_bytes };
            }
        }
        let nodes = sample.nodes.values().map(|(zone, traffic)| ("node", zone, traffic));
        let clients = sample.clients.iter().map(|(zone, traffic)| ("client", zone, traffic));
        for (peer, zone, traffic) in nodes.chain(clients).filter(|(_, zone, _)| **zone != sample.own_zone) {
            let sum = sums.entry((peer, zone.clone())).or_default();
            sum.sent_bytes += traffic.sent_bytes;
            sum.received_bytes += traffic.received_bytes;
        }
    }
    let help = "Bytes of messages that were read in this zone for an owner in another.";
    metrics.counter("meridian_zone_read_bytes_total", help, &[], reads.read_bytes as f64);
    let help = "Bytes of messages that could not be read in this zone, and came from their owner.";
    metrics.counter("meridian_zone_read_fallback_bytes_total", help, &[], reads.fallback_bytes as f64);
    for ((peer, zone), sum) in sums {
        let labels = &[("peer", peer), ("peer_zone", zone.as_str())];
        let help = "Bytes sent to the nodes or clients of another zone.";
        metrics.counter("meridian_cross_zone_sent_bytes_total", help, labels, sum.sent_bytes as f64);
        let help = "Bytes received from the nodes or clients of another zone.";
        metrics.counter("meridian_cross_zone_received_bytes_total", help, labels, sum.received_bytes as f64);
    }
}
