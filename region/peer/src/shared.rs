//! What all tasks of an endpoint share.

use crate::config::{Hello, PeerConfig, PeerLimits};
use crate::event::{CallHandler, PeerEvent};
use crate::owner_thread::OwnerThread;
use crate::peer_state::PeerState;
use crate::{OpenError, handshake};
use base::{NodeId, RegionName};
use identity::{Identity, RegionVerifier, Trust};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;

/// Chosen by both sides in the handshake; anything else is no node of a region.
const PROTOCOL: &[u8] = b"meridian-peer/1";
/// Refused strangers are logged at most this often; the others are counted.
const REJECTION_LOG_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Shared {
    pub(crate) region: RegionName,
    pub(crate) limits: PeerLimits,
    pub(crate) client: Arc<rustls::ClientConfig>,
    pub(crate) server: Arc<rustls::ServerConfig>,
    /// Of the region's certificate authority.
    pub(crate) fingerprint: String,
    pub(crate) encrypt_bulk: bool,
    pub(crate) hello: watch::Sender<Arc<Hello>>,
    pub(crate) handler: Arc<dyn CallHandler>,
    pub(crate) inbound_single_calls: Arc<Semaphore>,
    /// Calls of ours to addresses.
    pub(crate) outbound_single_calls: Semaphore,
    pub(crate) owner_thread: OnceLock<OwnerThread>,
    events: Box<dyn Fn(PeerEvent) + Send + Sync>,
    expected: Mutex<BTreeMap<NodeId, u64>>,
    peers: Mutex<BTreeMap<NodeId, Arc<PeerState>>>,
    sessions: AtomicU64,
    rejection_log: Mutex<RejectionLog>,
}

#[derive(Default)]
struct RejectionLog {
    last: Option<Instant>,
    suppressed: u64,
}

impl Shared {
    pub(crate) fn new(
        config: PeerConfig,
        handler: Arc<dyn CallHandler>,
        events: Box<dyn Fn(PeerEvent) + Send + Sync>,
    ) -> Result<Self, OpenError> {
        let PeerConfig { bind: _, region, identity, encrypt_bulk, limits, hello } = config;
        limits.check()?;
        if hello.region != region {
            return Err(OpenError::Region { region, hello_region: hello.region });
        }
        let unusable = |rule| OpenError::Identity { rule };
        let (client, server) = tls_configs(&identity, &region).map_err(unusable)?;
        Ok(Self {
            region,
            client: Arc::new(client),
            server: Arc::new(server),
            fingerprint: identity.fingerprint(),
            encrypt_bulk,
            hello: watch::Sender::new(Arc::new(hello)),
            handler,
            inbound_single_calls: Arc::new(Semaphore::new(limits.single_calls_max)),
            outbound_single_calls: Semaphore::new(limits.single_calls_max),
            owner_thread: OnceLock::new(),
            events,
            expected: Mutex::default(),
            peers: Mutex::default(),
            sessions: AtomicU64::new(1),
            rejection_log: Mutex::default(),
            limits,
        })
    }

    pub(crate) fn emit(&self, event: PeerEvent) {
        (self.events)(event);
    }

    /// Tells that a node was heard, unless that was just told.
    pub(crate) fn record_activity(&self, node: NodeId, peer: &PeerState) {
        if peer.should_report() {
            self.emit(PeerEvent::Activity { node });
        }
    }

    pub(crate) fn hello(&self) -> Arc<Hello> {
        Arc::clone(&self.hello.borrow())
    }

    /// The number of a new session, larger than all before in this process.
    pub(crate) fn next_session(&self) -> u64 {
        self.sessions.fetch_add(1, Ordering::Relaxed)
    }

    /// What is kept of a node; `None` when there are too many.
    pub(crate) fn peer(&self, node: NodeId) -> Option<Arc<PeerState>> {
        let mut peers = lock(&self.peers);
        if let Some(face) = peers.get(&node) {
            return Some(Arc::clone(face));
        }
        if peers.len() >= self.limits.nodes_max {
            // Of nodes that nobody dials and that are not connected nothing has to be kept.
            peers.retain(|_, face| Arc::strong_count(face) > 1);
        }
        if peers.len() >= self.limits.nodes_max {
            return None;
        }
        let face = Arc::new(PeerState::new(&self.limits));
        peers.insert(node, Arc::clone(&face));
        Some(face)
    }

    /// The nodes that have dialled this one and are still there, and where they say that they listen.
    pub(crate) fn inbound_peers(&self) -> BTreeMap<NodeId, String> {
        lock(&self.peers).iter().filter_map(|(node, peer)| Some((*node, peer.inbound_address()?))).collect()
    }

    pub(crate) fn expect_cookie(&self, node: NodeId, cookie: u64) {
        lock(&self.expected).insert(node, cookie);
        let peer = lock(&self.peers).get(&node).cloned();
        if let Some(peer) = peer {
            peer.require_cookie(cookie);
        }
    }

    /// Whether the other side may speak as what its hello says.
    ///
    /// # Errors
    /// A sentence with rule and remedy.
    pub(crate) fn validate_hello(&self, hello: &Hello) -> Result<(), String> {
        let expected = hello.node.and_then(|node| lock(&self.expected).get(&node).copied());
        handshake::validate_hello(&self.hello(), hello, expected)
    }

    /// Logs why somebody was refused.
    pub(crate) fn log_rejection(&self, from: SocketAddr, reason: &str) {
        let now = Instant::now();
        let mut log = lock(&self.rejection_log);
        if log.last.is_some_and(|last| now - last < REJECTION_LOG_INTERVAL) {
            log.suppressed += 1;
            return;
        }
        log.last = Some(now);
        let suppressed = std::mem::take(&mut log.suppressed);
        drop(log);
        tracing::warn!(%from, suppressed, reason, "peer: a connection was refused");
    }
}

fn tls_configs(
    identity: &Identity,
    region: &RegionName,
) -> Result<(rustls::ClientConfig, rustls::ServerConfig), String> {
    let trust = Trust::parse(identity.ca_pem()).map_err(|error| error.to_string())?;
    let verifier = RegionVerifier::new(region.clone(), trust);
    let client = identity::client_config(identity, verifier.clone(), PROTOCOL)?;
    let server = identity::server_config(identity, Arc::new(verifier), PROTOCOL)?;
    Ok((client, server))
}

/// The maps stay whole even if a holder panicked: single insertions do not.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
