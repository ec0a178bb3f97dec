//! The endpoint's public handle: sets peers, sends frames, emits events.

use crate::peers::PeerTable;
use crate::shared::{Shared, Slots};
use crate::supervisor::Supervisor;
use crate::{Peer, QuicConfig, QuicEvent, tls, transport};
use base::{RegionId, RegionName};
use std::net::SocketAddr;
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;
use wire::region::{Lane, RegionFrame};

/// How long `close` waits for the peers to be notified.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Why the endpoint could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("cannot listen on {bind} (UDP)")]
    Bind {
        bind: SocketAddr,
        #[source]
        source: std::io::Error,
    },
    #[error("region identity: {rule}")]
    Identity { rule: String },
    #[error("quic limits: {rule}")]
    Limits { rule: &'static str },
}

/// The state of the queue after a frame was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendStatus {
    Writable,
    /// Send no more until [`QuicEvent::Writable`].
    Full,
}

/// Why a frame was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendErrorKind {
    /// No connection to that region.
    Down,
    /// The caller kept sending long after [`SendStatus::Full`].
    Overflow,
    /// The region's version does not support this frame; reported only for frames that are never resent.
    Unsupported,
}

/// A rejected frame, returned to the caller.
#[derive(Debug, PartialEq, Eq)]
pub struct FrameSendError {
    pub kind: SendErrorKind,
    pub frame: Box<RegionFrame>,
}

/// The status of one lane to a peer, for operators and metrics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    pub region: RegionName,
    pub number: RegionId,
    pub lane: Lane,
    pub connected: bool,
    /// Why it is not connected.
    pub reason: Option<String>,
    pub remote_address: Option<SocketAddr>,
    /// Of the connection in use.
    pub rtt_us: u64,
    pub queued_bytes: u64,
    /// Since the peer was configured.
    pub sent_bytes: u64,
    pub received_bytes: u64,
    /// Of the connection in use.
    pub lost_packets: u64,
}

/// The region's end of all connections to other regions. Dropping it ends them without waiting; see `close`.
#[derive(Debug)]
pub struct QuicEndpoint {
    local: SocketAddr,
    peers: watch::Sender<Arc<PeerTable>>,
    slots: Slots,
    stop: oneshot::Sender<()>,
    /// The supervisor, which owns every other task.
    task: JoinSet<()>,
}

impl QuicEndpoint {
    /// Listens and starts to serve; call within a tokio runtime. `events` is called from tasks of that runtime and must
    /// not block.
    ///
    /// # Errors
    /// [`OpenError`] when the address is taken, the identity unusable or a limit out of range.
    pub fn open(
        config: QuicConfig,
        events: impl Fn(Lane, QuicEvent) + Send + Sync + 'static,
    ) -> Result<Self, OpenError> {
        let socket = transport::wrap_socket(transport::open_socket(&config)?);
        let bind = config.bind;
        Self::open_over(config, socket.map_err(|source| OpenError::Bind { bind, source })?, events)
    }

    /// Like [`QuicEndpoint::open`], over the caller's socket, for example an in-memory one.
    ///
    /// # Errors
    /// [`OpenError`], likewise.
    pub fn open_over(
        config: QuicConfig,
        socket: Arc<dyn quinn::AsyncUdpSocket>,
        events: impl Fn(Lane, QuicEvent) + Send + Sync + 'static,
    ) -> Result<Self, OpenError> {
        config.limits.check()?;
        let (peers, peers_rx) = watch::channel(Arc::new(PeerTable::default()));
        let transport = transport::transport_config(&config.limits);
        let crypto = tls::server_config(&config.identity, peers_rx.clone())?;
        let server = transport::server_config(crypto, &config.limits, Arc::clone(&transport));
        let endpoint = transport::open_endpoint(&config, server, socket)?;
        let local = endpoint.local_addr().map_err(|source| OpenError::Bind { bind: config.bind, source })?;
        let slots = Slots::default();
        let shared = Arc::new(Shared { config, endpoint, transport, peers: peers_rx, events: Arc::new(events) });
        let (stop, stop_rx) = oneshot::channel();
        let mut task = JoinSet::new();
        task.spawn(Supervisor::new(shared, Arc::clone(&slots)).run(stop_rx));
        Ok(Self { local, peers, slots, stop, task })
    }

    /// Replaces the peers: new ones are dialled, and missing ones are disconnected. A changed one is reconnected if it has lost a
    /// CA or all of its former addresses.
    pub fn set_peers(&self, peers: Vec<Peer>) {
        self.peers.send_modify(|table| Arc::make_mut(table).set_peers(peers));
    }

    /// Sets whether this endpoint holds a lane's connections to all peers. No lane is active at first.
    pub fn set_lane(&self, lane: Lane, active: bool) {
        self.peers.send_modify(|table| Arc::make_mut(table).set_lane(lane, active));
    }

    /// Queues a frame for a region; frames of one `group` arrive in order. `Opened`, `Refused`, `Ack`, `Rewind` and `Policy` are
    /// ordered among themselves instead and overtake bulk data; `NonPersistent` has the lowest priority. Never blocks.
    ///
    /// # Errors
    /// [`FrameSendError`] returns the frame.
    pub fn send(
        &self,
        region: &RegionName,
        lane: Lane,
        group: u64,
        frame: RegionFrame,
    ) -> Result<SendStatus, FrameSendError> {
        let slots = self.slots.read().unwrap_or_else(PoisonError::into_inner);
        match slots.get(&(region.clone(), lane)) {
            Some(slot) => slot.send(group, frame),
            None => Err(FrameSendError { kind: SendErrorKind::Down, frame: Box::new(frame) }),
        }
    }

    /// The address in use, with the port that the system chose for port 0.
    pub fn local_addr(&self) -> SocketAddr {
        self.local
    }

    /// All active lanes, ordered by peer and lane.
    pub fn status(&self) -> Vec<PeerStatus> {
        let slots = Arc::clone(&self.slots.read().unwrap_or_else(PoisonError::into_inner));
        slots.values().map(|slot| slot.status()).collect()
    }

    /// Closes all connections and waits briefly for the peers to be notified.
    pub async fn close(mut self) {
        let _ = self.stop.send(());
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.task.join_next()).await;
    }
}
