//! The bytes that this node exchanges with nodes and clients of other zones. Each shard samples its part, and a scrape adds them up.

use super::ServerMetrics;
use base::{Mono, NodeId};
use net::peer::PeerEndpoint;
use node::{Node, ZoneReadStats, ZoneTraffic};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
struct Sample {
    due: Mono,
    /// A node that has left the region stays here, so that the sum of its zone does not fall.
    nodes: BTreeMap<(NodeId, String), ZoneTraffic>,
    clients: Vec<(String, ZoneTraffic)>,
    reads: ZoneReadStats,
}

/// `None` on a node without a zone.
#[derive(Debug, Default)]
pub(crate) struct ZoneMetrics(Mutex<Option<Sample>>);

impl ZoneMetrics {
    pub(crate) fn sample(&self, now: Mono, node: &Node, peers: Option<&PeerEndpoint>) {
        let core = node.broker().core();
        let Some(own) = core.zone_of(core.options.node) else { return };
        let mut guard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let sample = guard.get_or_insert_default();
        if now < sample.due {
            return;
        }
        sample.due = now + SAMPLE_INTERVAL;
        sample.reads = node.zone_read_stats();
        sample.clients = node.client_traffic().iter().filter(|(zone, _)| zone != own).cloned().collect();
        // The shards share the connections to other nodes.
        for peer in peers.filter(|_| core.options.node.shard_index() == 0).into_iter().flat_map(PeerEndpoint::status) {
            if let Some(zone) = core.zone_of(peer.node).filter(|zone| *zone != own) {
                let traffic = ZoneTraffic { sent_bytes: peer.sent_bytes, received_bytes: peer.received_bytes };
                sample.nodes.insert((peer.node, zone.to_owned()), traffic);
            }
        }
    }
}

pub(super) fn export<'a>(shards: impl Iterator<Item = &'a ZoneMetrics>, metrics: &ServerMetrics) {
    let mut sums = BTreeMap::<(&str, String), ZoneTraffic>::new();
    let mut reads = ZoneReadStats::default();
    for shard in shards {
        let guard = shard.0.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(sample) = guard.as_ref() else { return };
        reads.read_bytes += sample.reads.read_bytes;
        reads.fallback_bytes += sample.reads.fallback_bytes;
        let nodes = sample.nodes.iter().map(|((_, zone), traffic)| ("node", zone, traffic));
        let clients = sample.clients.iter().map(|(zone, traffic)| ("client", zone, traffic));
        for (peer, zone, traffic) in nodes.chain(clients) {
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
