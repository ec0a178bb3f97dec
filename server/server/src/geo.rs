//! Adapter between the node and the QUIC endpoint: peer regions, outbound frames and inbound events.
//!
//! **Invariants**
//! - I1  nothing is queued here: the endpoint orders frames, and a region's links send no more than it has room for.

mod lane_metrics;

use crate::metrics::ServerMetrics;
use crate::node_handle::{NodeHandle, ShardInput};
use api::io::RegionEvent;
use base::RegionName;
use lane_metrics::LaneMetrics;
use node::Input;
use quic::{Peer, PeerAddress, QuicConfig, QuicEndpoint, QuicEvent, SendErrorKind, Trust};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tenancy::ClusterData;
use tokio::sync::mpsc;
use wire::region::{Lane, RegionFrame};

/// Capacity of the event channel; the endpoint's permits limit its bytes.
const EVENTS_MAX: usize = 65_536;
const METRICS_INTERVAL: Duration = Duration::from_secs(1);

/// The endpoint's events, for [`forward_events`].
pub(crate) struct GeoEvents {
    receiver: mpsc::Receiver<(Lane, QuicEvent)>,
    endpoint: Weak<QuicEndpoint>,
}

/// Sends frames to other regions, from the node thread.
#[derive(Clone, Debug)]
pub(crate) struct GeoHandle {
    endpoint: Arc<QuicEndpoint>,
}

impl GeoHandle {
    /// Opens the endpoint; pass the returned events to [`forward_events`].
    ///
    /// # Errors
    /// As [`QuicEndpoint::open`].
    pub(crate) fn open(config: QuicConfig) -> Result<(Self, GeoEvents), quic::OpenError> {
        let (events, receiver) = mpsc::channel(EVENTS_MAX);
        let endpoint = QuicEndpoint::open(config, move |lane, event| {
            // Bounded by the endpoint's own permits; a full queue means that the node hangs, and then losing a frame is
            // harmless: links rewind.
            let _ = events.try_send((lane, event));
        })?;
        let endpoint = Arc::new(endpoint);
        let events = GeoEvents { receiver, endpoint: Arc::downgrade(&endpoint) };
        Ok((Self { endpoint }, events))
    }

    pub(crate) fn local_addr(&self) -> std::net::SocketAddr {
        self.endpoint.local_addr()
    }

    /// Sends a frame. Links resend what a disconnected region missed once it is back.
    ///
    /// # Errors
    /// Returns the frame if it was not sent and no link will resend it.
    pub(crate) fn send(
        &self,
        to: &RegionName,
        lane: Lane,
        group: u64,
        frame: RegionFrame,
    ) -> Result<(), Box<RegionFrame>> {
        match self.endpoint.send(to, lane, group, frame) {
            Err(refused) if refused.frame.is_non_persistent() => return Err(refused.frame),
            Err(refused) if refused.kind == SendErrorKind::Overflow => {
                // The other side notices the gap and asks for what is missing.
                tracing::debug!("a frame to region {to} is dropped: its send queue is full");
            }
            Ok(_) | Err(_) => (),
        }
        Ok(())
    }

    /// Sets whether this node is a lane's gateway (ADR 0037).
    pub(crate) fn set_lane(&self, lane: Lane, active: bool) {
        self.endpoint.set_lane(lane, active);
    }

    /// Records the clusters that have a replicator URL; the gateways connect to them.
    pub(crate) fn set_peers(&self, own: &RegionName, clusters: &BTreeMap<RegionName, ClusterData>) {
        let peers =
            clusters.iter().filter(|(name, _)| *name != own).filter_map(|(name, data)| peer(name, data)).collect();
        self.endpoint.set_peers(peers);
    }
}

fn peer(name: &RegionName, data: &ClusterData) -> Option<Peer> {
    let url = data.replicator_url.as_ref()?;
    let trust = data.replicator_trust.as_ref()?;
    let number = data.number?;
    let warn = |error: &dyn std::fmt::Display| tracing::warn!("region {name} is not connected: {error}");
    let urls = PeerAddress::parse_url(url).inspect_err(|error| warn(error)).ok()?;
    let trust = Trust::parse(trust).inspect_err(|error| warn(error)).ok()?;
    Some(Peer { region: name.clone(), number, urls, trust })
}

/// Passes the endpoint's events to the node.
pub(crate) async fn forward_events(mut events: GeoEvents, node: NodeHandle, metrics: ServerMetrics) {
    let mut repairs = BTreeMap::new();
    let mut lanes = LaneMetrics::new(metrics.clone());
    let mut ticks = tokio::time::interval(METRICS_INTERVAL);
    loop {
        let received = tokio::select! {
            received = events.receiver.recv() => received,
            _ = ticks.tick() => {
                lanes.export(events.endpoint.upgrade().map(|endpoint| endpoint.status()).unwrap_or_default());
                continue;
            }
        };
        let Some((lane, event)) = received else { return };
        let on_lane = |event| Input::Lane { lane, event };
        let input = match event {
            QuicEvent::Up { region, .. } => {
                tracing::info!(lane, "region {region} is connected");
                ShardInput::Node(on_lane(RegionEvent::Up { region }))
            }
            QuicEvent::Down { region, reason } => {
                tracing::info!(lane, "region {region} is disconnected: {reason}");
                ShardInput::Node(on_lane(RegionEvent::Down { region, reason }))
            }
            QuicEvent::Frame { region, frame, permit } => {
                if frame.opened_topic().is_some() {
                    lanes.count_open(&region, lane);
                }
                ShardInput::Region(on_lane(RegionEvent::Frame { from: region, frame }), permit)
            }
            QuicEvent::Dequeued { region, link, bytes } => {
                let frame = RegionFrame::Dequeued { link, bytes };
                ShardInput::Node(on_lane(RegionEvent::Frame { from: region, frame }))
            }
            QuicEvent::Writable { .. } => continue, // I1
            QuicEvent::HungReset { region } => {
                let repairs = repairs.entry(region.clone()).or_insert(0_u32);
                *repairs += 1;
                let labels = [("remote_cluster", region.as_str())];
                let help = "Connections to the region that were reopened because they stalled.";
                metrics.counter("meridian_replication_connection_repairs_total", help, &labels, f64::from(*repairs));
                continue;
            }
            QuicEvent::Unreachable { region, reason } => {
                tracing::info!("region {region} cannot be reached: {reason}");
                ShardInput::Node(on_lane(RegionEvent::Unreachable { region, reason }))
            }
        };
        if node.send(input).await.is_err() {
            return;
        }
    }
}
