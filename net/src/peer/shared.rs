//! State shared by all tasks of an endpoint.

use crate::identity::{Identity, Verifier};
use crate::peer::config::{Hello, PeerConfig, PeerLimits};
use crate::peer::event::{CallHandler, PeerEvent};
use crate::peer::owner_thread::OwnerThread;
use crate::peer::peer_state::PeerState;
use crate::peer::{OpenError, handshake};
use base::{NodeId, RegionName};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;

/// The ALPN protocol id that both sides must negotiate.
const PROTOCOL: &[u8] = b"meridian-peer/1";
/// Rejected connections are logged at most this often; the others are counted.
const REJECTION_LOG_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Shared {
    pub(crate) region: RegionName,
    pub(crate) limits: PeerLimits,
    pub(crate) client: Arc<rustls::ClientConfig>,
    pub(crate) server: Arc<rustls::ServerConfig>,
    /// Fingerprint of the region's CA.
    pub(crate) fingerprint: String,
    pub(crate) encrypt_bulk: bool,
    pub(crate) hello: watch::Sender<Arc<Hello>>,
    pub(crate) handler: Arc<dyn CallHandler>,
    pub(crate) inbound_single_calls: Arc<Semaphore>,
    /// Limits concurrent `call_address` calls.
    pub(crate) outbound_single_calls: Semaphore,
    pub(crate) owner_thread: OnceLock<OwnerThread>,
    events: Box<dyn Fn(PeerEvent) + Send + Sync>,
    expected: Mutex<BTreeMap<NodeId, u64>>,
    peers: Mutex<BTreeMap<NodeId, Arc<PeerState>>>,
    /// The addresses of the members that have dialled this node before it had an id.
    early_dialers: Mutex<BTreeSet<String>>,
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
        let (client, server) = tls_configs(&identity).map_err(unusable)?;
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
            early_dialers: Mutex::default(),
            sessions: AtomicU64::new(1),
            rejection_log: Mutex::default(),
            limits,
        })
    }

    pub(crate) fn emit(&self, event: PeerEvent) {
        (self.events)(event);
    }

    /// Emits a rate-limited `Activity` event.
    pub(crate) fn record_activity(&self, node: NodeId, peer: &PeerState) {
        if peer.should_report() {
            self.emit(PeerEvent::Activity { node });
        }
    }

    pub(crate) fn hello(&self) -> Arc<Hello> {
        Arc::clone(&self.hello.borrow())
    }

    /// Allocates a session number, increasing within this process.
    pub(crate) fn next_session(&self) -> u64 {
        self.sessions.fetch_add(1, Ordering::Relaxed)
    }

    /// Gets or creates a node's state; `None` when `nodes_max` is reached.
    pub(crate) fn peer(&self, node: NodeId) -> Option<Arc<PeerState>> {
        let mut peers = lock(&self.peers);
        if let Some(face) = peers.get(&node) {
            return Some(Arc::clone(face));
        }
        if peers.len() >= self.limits.nodes_max {
            // Evict nodes that have neither a link nor an inbound connection.
            peers.retain(|_, face| Arc::strong_count(face) > 1);
        }
        if peers.len() >= self.limits.nodes_max {
            return None;
        }
        let face = Arc::new(PeerState::new(&self.limits));
        peers.insert(node, Arc::clone(&face));
        Some(face)
    }

    /// The nodes with an inbound session, and their advertised addresses.
    pub(crate) fn inbound_peers(&self) -> BTreeMap<NodeId, String> {
        lock(&self.peers).iter().filter_map(|(node, peer)| Some((*node, peer.inbound_address()?))).collect()
    }

    pub(crate) fn record_dialer(&self, dialer: &Hello) {
        if self.hello().node.is_some() || dialer.node.is_none() {
            return;
        }
        let mut dialers = lock(&self.early_dialers);
        if dialers.len() < self.limits.nodes_max {
            dialers.insert(dialer.address.clone());
        }
    }

    pub(crate) fn take_early_dialers(&self) -> BTreeSet<String> {
        std::mem::take(&mut lock(&self.early_dialers))
    }

    pub(crate) fn expect_cookie(&self, node: NodeId, cookie: u64) {
        lock(&self.expected).insert(node, cookie);
        let peer = lock(&self.peers).get(&node).cloned();
        if let Some(peer) = peer {
            peer.require_cookie(cookie);
        }
    }

    /// Validates a peer's hello.
    ///
    /// # Errors
    /// A message with the rule and the remedy.
    pub(crate) fn validate_hello(&self, hello: &Hello) -> Result<(), String> {
        let expected = hello.node.and_then(|node| lock(&self.expected).get(&node).copied());
        handshake::validate_hello(&self.hello(), hello, expected)
    }

    /// Logs a rejected connection, rate-limited.
    pub(crate) fn log_rejection(&self, from: SocketAddr, reason: &str) {
        if base::error_text::is_still_joining(reason) {
            return tracing::debug!(%from, reason, "peer: a connection was refused");
        }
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

fn tls_configs(identity: &Identity) -> Result<(rustls::ClientConfig, rustls::ServerConfig), String> {
    let verifier = Verifier::of(identity.clone());
    let client = crate::identity::client_config(identity, verifier.clone(), PROTOCOL)?;
    let server = crate::identity::server_config(identity, Arc::new(verifier), PROTOCOL)?;
    Ok((client, server))
}

/// Ignores poisoning: single insertions cannot leave a map inconsistent.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
