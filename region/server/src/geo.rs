//! Adapter between the node and the QUIC endpoint: peer regions, outbound frames and inbound events.
//!
//! **Invariants**
//! - I1  nothing is queued here: the endpoint orders frames, and a region's links send no more than it has room for.

use crate::metrics::ServerMetrics;
use crate::node_handle::{NodeHandle, ShardInput};
use api::io::RegionEvent;
use base::RegionName;
use node::Input;
use quic::{Peer, PeerAddress, QuicConfig, QuicEndpoint, QuicEvent, SendErrorKind, Trust};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tenancy::ClusterData;
use tokio::sync::mpsc;
use wire::region::RegionFrame;

/// Capacity of the event channel; the endpoint's permits limit its bytes.
const EVENTS_MAX: usize = 65_536;

/// The peer regions, and whether to connect to them: only a region's gateway does (ADR 0010).
#[derive(Debug, Default)]
struct Peers {
    known: Vec<Peer>,
    active: bool,
}

/// Sends frames to other regions, from the node thread.
#[derive(Clone, Debug)]
pub(crate) struct GeoHandle {
    endpoint: Arc<QuicEndpoint>,
    peers: Arc<Mutex<Peers>>,
}

impl GeoHandle {
    /// Opens the endpoint; pass the returned receiver to [`forward_events`].
    ///
    /// # Errors
    /// As [`QuicEndpoint::open`].
    pub(crate) fn open(config: QuicConfig) -> Result<(Self, mpsc::Receiver<QuicEvent>), quic::OpenError> {
        let (events, receiver) = mpsc::channel(EVENTS_MAX);
        let endpoint = QuicEndpoint::open(config, move |event| {
            // Bounded by the endpoint's own permits; a full queue means that the node hangs, and then losing a frame is
            // harmless: links rewind.
            let _ = events.try_send(event);
        })?;
        Ok((Self { endpoint: Arc::new(endpoint), peers: Arc::default() }, receiver))
    }

    pub(crate) fn local_addr(&self) -> std::net::SocketAddr {
        self.endpoint.local_addr()
    }

    /// Sends a frame. Links resend what a disconnected region missed once it is back.
    ///
    /// # Errors
    /// Returns the frame if it was not sent and no link will resend it.
    pub(crate) fn send(&self, to: &RegionName, group: u64, frame: RegionFrame) -> Result<(), Box<RegionFrame>> {
        match self.endpoint.send(to, group, frame) {
            Err(refused) if refused.frame.is_non_persistent() => return Err(refused.frame),
            Err(refused) if refused.kind == SendErrorKind::Overflow => {
                // The other side notices the gap and asks for what is missing.
                tracing::debug!("a frame to region {to} is dropped: its send queue is full");
            }
            Ok(_) | Err(_) => (),
        }
        Ok(())
    }

    /// Whether this node holds the region's connections to others.
    pub(crate) fn set_active(&self, active: bool) {
        self.change_peers(|peers| peers.active = active);
    }

    fn change_peers(&self, change: impl FnOnce(&mut Peers)) {
        let mut peers = self.peers.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut peers);
        self.endpoint.set_peers(if peers.active { peers.known.clone() } else { Vec::new() });
    }

    /// Records the clusters that have a replicator URL; the gateway connects to them.
    pub(crate) fn set_peers(&self, own: &RegionName, clusters: &BTreeMap<RegionName, ClusterData>) {
        let peers =
            clusters.iter().filter(|(name, _)| *name != own).filter_map(|(name, data)| peer(name, data)).collect();
        self.change_peers(|held| held.known = peers);
    }
}

fn peer(name: &RegionName, data: &ClusterData) -> Option<Peer> {
    let (url, trust, number) = (data.replicator_url.as_ref()?, data.replicator_trust.as_ref()?, data.number?);
    let urls = match PeerAddress::parse_url(url) {
        Ok(urls) => urls,
        Err(error) => {
            tracing::warn!("region {name} is not connected: {error}");
            return None;
        }
    };
    match Trust::parse(trust) {
        Ok(trust) => Some(Peer { region: name.clone(), number, urls, trust }),
        Err(error) => {
            tracing::warn!("region {name} is not connected: {error}");
            None
        }
    }
}

/// Passes the endpoint's events to the node.
pub(crate) async fn forward_events(mut events: mpsc::Receiver<QuicEvent>, node: NodeHandle, metrics: ServerMetrics) {
    let mut repairs = BTreeMap::new();
    while let Some(event) = events.recv().await {
        let input = match event {
            QuicEvent::Up { region, .. } => {
                tracing::info!("region {region} is connected");
                ShardInput::Node(Input::Region(RegionEvent::Up { region }))
            }
            QuicEvent::Down { region, reason } => {
                tracing::info!("region {region} is disconnected: {reason}");
                ShardInput::Node(Input::Region(RegionEvent::Down { region, reason }))
            }
            QuicEvent::Frame { region, frame, permit } => {
                ShardInput::Region(Input::Region(RegionEvent::Frame { from: region, frame }), permit)
            }
            QuicEvent::Dequeued { region, link, bytes } => {
                let frame = RegionFrame::Dequeued { link, bytes };
                ShardInput::Node(Input::Region(RegionEvent::Frame { from: region, frame }))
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
                ShardInput::Node(Input::Region(RegionEvent::Unreachable { region, reason }))
            }
        };
        if node.send(input).await.is_err() {
            return;
        }
    }
}
