//! Metrics of the lanes whose gateway is this node.

use crate::metrics::ServerMetrics;
use base::RegionName;
use quic::PeerStatus;
use std::collections::BTreeMap;
use wire::region::Lane;

pub(super) struct LaneMetrics {
    metrics: ServerMetrics,
    /// The exported lanes, with the number of links that the remote region has opened on each.
    opens: BTreeMap<(RegionName, Lane), u64>,
}

impl LaneMetrics {
    pub(super) fn new(metrics: ServerMetrics) -> Self {
        Self { metrics, opens: BTreeMap::new() }
    }

    pub(super) fn count_open(&mut self, region: &RegionName, lane: Lane) {
        let opens = self.opens.entry((region.clone(), lane)).or_default();
        *opens += 1;
        let lane = lane.to_string();
        let help = "Links that the region has opened or reopened on the lane.";
        let labels = [("remote_cluster", region.as_str()), ("lane", &lane)];
        self.metrics.counter("meridian_gateway_link_opens_total", help, &labels, *opens as f64);
    }

    /// Exports these lanes, and removes all others.
    pub(super) fn export(&mut self, lanes: Vec<PeerStatus>) {
        let mut former = std::mem::take(&mut self.opens);
        let metrics = &self.metrics;
        for status in lanes {
            let lane = status.lane.to_string();
            let labels = [("remote_cluster", status.region.as_str()), ("lane", &lane)];
            let help = "1 while this node, as the lane's gateway, is connected to the region.";
            metrics.gauge("meridian_gateway_connected", help, &labels, f64::from(status.connected));
            let help = "Bytes sent to the region on the lane.";
            metrics.counter("meridian_gateway_sent_bytes_total", help, &labels, status.sent_bytes as f64);
            let help = "Bytes received from the region on the lane.";
            metrics.counter("meridian_gateway_received_bytes_total", help, &labels, status.received_bytes as f64);
            let key = (status.region, status.lane);
            let opens = former.remove(&key).unwrap_or(0);
            self.opens.insert(key, opens);
        }
        for (region, lane) in former.into_keys() {
            metrics.remove("meridian_gateway_", &[("remote_cluster", region.as_str()), ("lane", &lane.to_string())]);
        }
    }
}
