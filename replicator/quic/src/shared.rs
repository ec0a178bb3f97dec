//! State shared by all tasks of an endpoint, and the per-peer slot that `send` looks up.

use crate::outbound::Outbound;
use crate::peers::PeerTable;
use crate::{FrameSendError, Peer, PeerStatus, QuicConfig, QuicEvent, SendErrorKind, SendStatus};
use base::{RegionId, RegionName};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use tokio::sync::watch;
use wire::region::{Lane, RegionFrame};

/// Where events go.
pub(crate) type Events = Arc<dyn Fn(Lane, QuicEvent) + Send + Sync>;

pub(crate) struct Shared {
    pub(crate) config: QuicConfig,
    pub(crate) endpoint: quinn::Endpoint,
    pub(crate) transport: Arc<quinn::TransportConfig>,
    pub(crate) peers: watch::Receiver<Arc<PeerTable>>,
    pub(crate) events: Events,
}

impl Shared {
    pub(crate) fn emit(&self, lane: Lane, event: QuicEvent) {
        (self.events)(lane, event);
    }
}

/// The connection in use.
#[derive(Clone, Debug)]
pub(crate) struct Current {
    pub(crate) connection: quinn::Connection,
    pub(crate) outbound: Arc<Outbound>,
}

/// The shared state of one lane to a peer. The locks guard single assignments and are never held across an await.
#[derive(Debug)]
pub(crate) struct PeerSlot {
    pub(crate) region: RegionName,
    pub(crate) number: RegionId,
    pub(crate) lane: Lane,
    current: Mutex<Option<Current>>,
    /// Why there is no connection.
    reason: Mutex<Option<String>>,
    sent_bytes: AtomicU64,
    received_bytes: AtomicU64,
}

impl PeerSlot {
    pub(crate) fn new(peer: &Peer, lane: Lane) -> Self {
        Self {
            region: peer.region.clone(),
            number: peer.number,
            lane,
            current: Mutex::new(None),
            reason: Mutex::new(None),
            sent_bytes: AtomicU64::new(0),
            received_bytes: AtomicU64::new(0),
        }
    }

    pub(crate) fn is_connected(&self) -> bool {
        lock(&self.current).is_some()
    }

    pub(crate) fn send(&self, group: u64, frame: RegionFrame) -> Result<SendStatus, FrameSendError> {
        let outbound = lock(&self.current).as_ref().map(|current| Arc::clone(&current.outbound));
        match outbound {
            Some(outbound) => outbound.send(group, frame),
            None => Err(FrameSendError { kind: SendErrorKind::Down, frame: Box::new(frame) }),
        }
    }

    pub(crate) fn set_current(&self, current: Option<Current>) {
        *lock(&self.current) = current;
    }

    /// Sets the reason for being disconnected. Returns whether it changed.
    pub(crate) fn set_reason(&self, reason: Option<String>) -> bool {
        let mut held = lock(&self.reason);
        let is_changed = *held != reason;
        *held = reason;
        is_changed
    }

    pub(crate) fn count_sent(&self, bytes: u64) {
        self.sent_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn count_received(&self, bytes: u64) {
        self.received_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn status(&self) -> PeerStatus {
        let current = lock(&self.current).clone();
        let micros = |c: &Current| u64::try_from(c.connection.rtt().as_micros()).unwrap_or(u64::MAX);
        PeerStatus {
            region: self.region.clone(),
            number: self.number,
            lane: self.lane,
            connected: current.is_some(),
            reason: lock(&self.reason).clone(),
            remote_address: current.as_ref().map(|c| c.connection.remote_address()),
            rtt_us: current.as_ref().map_or(0, micros),
            queued_bytes: current.as_ref().map_or(0, |c| c.outbound.queued_bytes()),
            sent_bytes: self.sent_bytes.load(Ordering::Relaxed),
            received_bytes: self.received_bytes.load(Ordering::Relaxed),
            lost_packets: current.as_ref().map_or(0, |c| c.connection.stats().path.lost_packets),
        }
    }
}

/// Ignores poisoning: the locks guard only assignments, which cannot panic.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The slots of all peers, replaced as a whole when peers change.
pub(crate) type Slots = Arc<RwLock<Arc<BTreeMap<(RegionName, Lane), Arc<PeerSlot>>>>>;
