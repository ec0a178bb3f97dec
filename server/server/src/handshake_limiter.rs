//! Limits on unauthenticated connections, with eviction of the oldest.
//!
//! A connection counts as an [`UnauthenticatedConn`] until it has authenticated (or, for HTTP, sent a request). At a limit the
//! oldest one is evicted: a legitimate peer needs only milliseconds, so the oldest is most likely stalled, and new clients are
//! still served during a flood.
//!
//! **Invariants**
//! - I1  there are at most `total_max` unauthenticated connections.
//! - I2  one address has at most `per_address_max` of them, so a flood from one address evicts only its own. A trusted
//!   proxy's connections count for no address until their PROXY protocol header has named the client.
//!
//! **Out of scope**  Handshake timeouts (the broker's session, the HTTP listener), the limit on all connections.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Notify;

/// The first eviction is logged, and then one in this many.
const LOG_EVERY: u64 = 1000;

/// Limits on unauthenticated connections.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HandshakeLimits {
    pub total_max: usize,
    pub per_address_max: usize,
}

#[derive(Debug, Default)]
struct PendingConns {
    /// In the order of arrival.
    by_number: BTreeMap<u64, (Option<IpAddr>, Arc<Notify>)>,
    by_address: HashMap<IpAddr, BTreeSet<u64>>,
    last_number: u64,
    evictions: u64,
}

impl PendingConns {
    fn remove(&mut self, number: u64) -> Option<Arc<Notify>> {
        let (address, evicted) = self.by_number.remove(&number)?;
        if let Some(address) = address
            && let Some(same) = self.by_address.get_mut(&address)
        {
            same.remove(&number);
            if same.is_empty() {
                self.by_address.remove(&address);
            }
        }
        Some(evicted)
    }
}

/// Tracks the unauthenticated connections of one listener.
#[derive(Debug)]
pub(crate) struct HandshakeLimiter {
    listener: &'static str,
    limits: HandshakeLimits,
    pending: Mutex<PendingConns>,
}

/// Counts a connection as unauthenticated until dropped.
#[derive(Debug)]
pub(crate) struct UnauthenticatedConn {
    limiter: Arc<HandshakeLimiter>,
    number: u64,
    evicted: Arc<Notify>,
}

impl HandshakeLimiter {
    pub(crate) fn new(listener: &'static str, limits: HandshakeLimits) -> Arc<Self> {
        Arc::new(Self { listener, limits, pending: Mutex::default() })
    }

    /// Registers a connection, evicting the oldest one if a limit is reached.
    pub(crate) fn admit(self: &Arc<Self>, address: IpAddr) -> UnauthenticatedConn {
        self.register(Some(address))
    }

    /// Like [`Self::admit`], for a connection whose client is not known yet.
    pub(crate) fn admit_from_proxy(self: &Arc<Self>) -> UnauthenticatedConn {
        self.register(None)
    }

    fn register(self: &Arc<Self>, address: Option<IpAddr>) -> UnauthenticatedConn {
        let mut pending = self.pending.lock().unwrap_or_else(PoisonError::into_inner);
        let same = address.and_then(|address| pending.by_address.get(&address));
        let oldest = match same.filter(|same| same.len() >= self.limits.per_address_max) {
            Some(same) => same.first().copied(),
            None if pending.by_number.len() >= self.limits.total_max => pending.by_number.keys().next().copied(),
            None => None,
        };
        if let Some(evicted) = oldest.and_then(|number| pending.remove(number)) {
            evicted.notify_one();
            pending.evictions += 1;
            if pending.evictions % LOG_EVERY == 1 {
                self.warn(address, pending.evictions);
            }
        }
        pending.last_number += 1;
        let number = pending.last_number;
        let evicted = Arc::new(Notify::new());
        pending.by_number.insert(number, (address, Arc::clone(&evicted)));
        if let Some(address) = address {
            let same = pending.by_address.entry(address).or_default();
            same.insert(number);
            let count = same.len();
            assert!(count <= self.limits.per_address_max, "HandshakeLimiter I2: {count} connections from {address}");
        }
        assert!(
            pending.by_number.len() <= self.limits.total_max,
            "HandshakeLimiter I1: {} connections",
            pending.by_number.len()
        );
        drop(pending);
        UnauthenticatedConn { limiter: Arc::clone(self), number, evicted }
    }

    fn warn(&self, address: Option<IpAddr>, evictions: u64) {
        tracing::warn!(
            listener = self.listener,
            newest = address.map(tracing::field::display),
            evictions,
            "too many unauthenticated connections ({} allowed, {} from one address): closing the oldest",
            self.limits.total_max,
            self.limits.per_address_max
        );
    }
}

impl UnauthenticatedConn {
    /// Notifies one waiter when the connection is evicted; never after this guard was dropped.
    pub(crate) fn evicted(&self) -> Arc<Notify> {
        Arc::clone(&self.evicted)
    }
}

impl Drop for UnauthenticatedConn {
    fn drop(&mut self) {
        self.limiter.pending.lock().unwrap_or_else(PoisonError::into_inner).remove(self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::task::{Context, Poll, Waker};

    fn is_evicted(conn: &UnauthenticatedConn) -> bool {
        let evicted = conn.evicted();
        let mut notified = std::pin::pin!(evicted.notified());
        notified.as_mut().poll(&mut Context::from_waker(Waker::noop())) == Poll::Ready(())
    }

    fn limiter(total_max: usize, per_address_max: usize) -> Arc<HandshakeLimiter> {
        HandshakeLimiter::new("test", HandshakeLimits { total_max, per_address_max })
    }

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    #[test]
    fn a_flood_from_one_address_evicts_only_its_own_oldest() {
        let entrance = limiter(8, 3);
        let other = entrance.admit(address(1));
        let flood: Vec<UnauthenticatedConn> = (0..10_000).map(|_| entrance.admit(address(2))).collect();
        let left = flood.iter().filter(|conn| is_evicted(conn)).count();
        assert_eq!(left, 10_000 - 3, "HandshakeLimiter I2");
        assert!(!is_evicted(&other) && !is_evicted(flood.last().unwrap()));
    }

    #[test]
    fn a_flood_from_many_addresses_evicts_the_oldest() {
        let entrance = limiter(4, 3);
        let flood: Vec<UnauthenticatedConn> = (0..6).map(|n| entrance.admit(address(n))).collect();
        let gone: Vec<bool> = flood.iter().map(is_evicted).collect();
        assert_eq!(gone, [true, true, false, false, false, false], "HandshakeLimiter I1");
    }

    #[test]
    fn a_proxy_is_subject_only_to_the_total_limit() {
        let limiter = limiter(3, 1);
        let flood: Vec<UnauthenticatedConn> = (0..4).map(|_| limiter.admit_from_proxy()).collect();
        let gone: Vec<bool> = flood.iter().map(is_evicted).collect();
        assert_eq!(gone, [true, false, false, false]);
    }

    #[test]
    fn an_authenticated_connection_frees_its_slot_and_is_never_evicted() {
        let entrance = limiter(2, 2);
        let known = entrance.admit(address(1));
        let evicted = known.evicted();
        drop(known);
        let rest: Vec<UnauthenticatedConn> = (0..5).map(|_| entrance.admit(address(1))).collect();
        let mut notified = std::pin::pin!(evicted.notified());
        assert_eq!(notified.as_mut().poll(&mut Context::from_waker(Waker::noop())), Poll::Pending);
        drop(rest);
        let pending = entrance.pending.lock().unwrap();
        assert!(pending.by_number.is_empty() && pending.by_address.is_empty(), "closed connections leave no state");
    }
}
