//! Per-peer state shared by both directions: inbound budgets, counters and the inbound session.
//!
//! **Invariants**
//! - I2  one connection per node and kind delivers frames at a time: a newer one waits until the older one has stopped.

use crate::peer::config::PeerLimits;
use crate::peer::event::FramePermit;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Notify, OwnedMutexGuard, Semaphore, watch};
use tokio::time::Instant;

/// Minimum interval between `Activity` events per node.
const ACTIVITY_INTERVAL_MS: u64 = 50;
/// Minimum budget charged per delivered frame, which limits the number of small frames.
const INBOUND_FRAME_BYTES_MIN: usize = 1024;

/// Orders the sessions of one node: incarnation, then the session number within that process.
pub(crate) type SessionOrder = (u64, u64);

/// A node's inbound session: the control connection, later joined by the bulk connection.
#[derive(Debug)]
struct InboundSession {
    order: SessionOrder,
    cookie: u64,
    /// The node's advertised address.
    address: String,
    /// Dropped when a newer session replaces this one.
    stop: watch::Sender<()>,
}

/// Limit on delivered but unreleased bytes, per node and connection kind.
#[derive(Debug)]
pub(crate) struct InboundBudget {
    bytes: Arc<Semaphore>,
    bytes_max: u32,
    /// I2: held by the connection that is being read.
    read_lock: Arc<tokio::sync::Mutex<()>>,
}

impl InboundBudget {
    fn new(bytes_max: u32) -> Self {
        Self { bytes: Arc::new(Semaphore::new(bytes_max as usize)), bytes_max, read_lock: Arc::default() }
    }

    fn cost(&self, bytes: usize) -> u32 {
        u32::try_from(bytes.max(INBOUND_FRAME_BYTES_MIN)).unwrap_or(u32::MAX).min(self.bytes_max)
    }

    /// Waits until the owner has released enough bytes.
    pub(crate) async fn acquire(&self, bytes: usize) -> Option<FramePermit> {
        Arc::clone(&self.bytes).acquire_many_owned(self.cost(bytes)).await.ok().map(FramePermit)
    }

    /// Acquires budget only if it is available now.
    pub(crate) fn try_acquire(&self, bytes: usize) -> Option<FramePermit> {
        Arc::clone(&self.bytes).try_acquire_many_owned(self.cost(bytes)).ok().map(FramePermit)
    }

    /// Waits until the previous connection has stopped reading (I2).
    pub(crate) async fn read_lock(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.read_lock).lock_owned().await
    }
}

/// State kept for one other node.
#[derive(Debug)]
pub(crate) struct PeerState {
    started: Instant,
    /// Time of the last `Activity` event in milliseconds since `started`, plus one; 0 before the first.
    last_activity_ms: AtomicU64,
    pub(crate) sent_bytes: Arc<AtomicU64>,
    pub(crate) received_bytes: AtomicU64,
    pub(crate) bulk: InboundBudget,
    pub(crate) control: InboundBudget,
    session: Mutex<Option<InboundSession>>,
    /// The highest incarnation seen on an inbound connection from the node.
    incarnation: AtomicU64,
    /// Signaled when a higher incarnation connects: the node is listening again, so the reconnect backoff can end.
    pub(crate) restarted: Notify,
}

impl PeerState {
    pub(crate) fn new(limits: &PeerLimits) -> Self {
        Self {
            started: Instant::now(),
            last_activity_ms: AtomicU64::new(0),
            sent_bytes: Arc::default(),
            received_bytes: AtomicU64::new(0),
            bulk: InboundBudget::new(limits.inbound_bytes_max),
            control: InboundBudget::new(limits.control_inbound_bytes_max),
            session: Mutex::new(None),
            incarnation: AtomicU64::new(0),
            restarted: Notify::new(),
        }
    }

    /// Whether an `Activity` event is due.
    pub(crate) fn should_report(&self) -> bool {
        self.should_report_at(1 + u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX - 1))
    }

    fn should_report_at(&self, now_ms: u64) -> bool {
        let last_ms = self.last_activity_ms.load(Ordering::Relaxed);
        let due = last_ms == 0 || now_ms.saturating_sub(last_ms) >= ACTIVITY_INTERVAL_MS;
        // If two tasks find it due, only one emits the event.
        due && self.last_activity_ms.compare_exchange(last_ms, now_ms, Ordering::Relaxed, Ordering::Relaxed).is_ok()
    }

    /// Registers a control connection, replacing an older session. The receiver fails when this session is replaced in turn.
    /// Returns `None` if a newer session exists.
    pub(crate) fn open_session(&self, order: SessionOrder, cookie: u64, address: &str) -> Option<watch::Receiver<()>> {
        let mut session = self.session();
        if session.as_ref().is_some_and(|before| before.order >= order) {
            return None;
        }
        let (stop, stopped) = watch::channel(());
        *session = Some(InboundSession { order, cookie, address: address.to_owned(), stop });
        if self.incarnation.fetch_max(order.0, Ordering::Relaxed) < order.0 {
            self.restarted.notify_one();
        }
        Some(stopped)
    }

    /// The node's advertised address, if it has an inbound session.
    pub(crate) fn inbound_address(&self) -> Option<String> {
        self.session().as_ref().map(|session| session.address.clone())
    }

    /// Attaches a bulk connection to the current session.
    pub(crate) fn join_session(&self, order: SessionOrder) -> Option<watch::Receiver<()>> {
        self.session().as_ref().filter(|session| session.order == order).map(|session| session.stop.subscribe())
    }

    /// Ends the session, which closes both of its connections.
    pub(crate) fn close_session(&self, order: SessionOrder) {
        let mut session = self.session();
        if session.as_ref().is_some_and(|session| session.order == order) {
            *session = None;
        }
    }

    /// Closes a session that presented a different cookie.
    pub(crate) fn require_cookie(&self, cookie: u64) {
        let mut session = self.session();
        if session.as_ref().is_some_and(|session| session.cookie != cookie) {
            *session = None;
        }
    }

    fn session(&self) -> MutexGuard<'_, Option<InboundSession>> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::PeerState;
    use crate::peer::config::PeerLimits;

    #[test]
    fn a_newer_session_replaces_an_older_one_but_not_the_reverse() {
        let peer = PeerState::new(&PeerLimits::standard());
        let first = peer.open_session((1, 5), 7, "a:1").unwrap();
        assert!(peer.open_session((1, 4), 7, "a:1").is_none(), "an older session");
        assert!(peer.join_session((1, 4)).is_none());
        assert!(peer.join_session((1, 5)).is_some());
        let second = peer.open_session((2, 1), 7, "a:1").unwrap();
        assert!(first.has_changed().is_err(), "I2: the older one is told to stop");
        peer.close_session((1, 5));
        assert!(second.has_changed().is_ok(), "the older one's end is not the newer one's");
        peer.require_cookie(7);
        assert!(second.has_changed().is_ok());
        assert_eq!(peer.inbound_address().as_deref(), Some("a:1"));
        peer.require_cookie(8);
        assert!(second.has_changed().is_err());
        assert_eq!(peer.inbound_address(), None);
    }

    #[test]
    fn each_restart_of_a_node_ends_one_backoff() {
        let peer = PeerState::new(&PeerLimits::standard());
        let wakes = [(1, 1), (1, 2), (2, 1)].map(|order| {
            peer.open_session(order, 7, "a:1").unwrap();
            std::pin::pin!(peer.restarted.notified()).enable()
        });
        assert_eq!(wakes, [true, false, true]);
    }

    #[test]
    fn activity_is_reported_at_most_every_fifty_milliseconds() {
        let peer = PeerState::new(&PeerLimits::standard());
        let reported: Vec<u64> = [1, 2, 50, 51, 100, 101].into_iter().filter(|at| peer.should_report_at(*at)).collect();
        assert_eq!(reported, [1, 51, 101]);
    }
}
