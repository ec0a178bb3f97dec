//! Counts the memory that each connection holds, and all connections of a namespace. Each version of AMQP has its own limits.

use service::{Account, Growth};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// What a connection may hold while its tenant is out of memory.
const CONNECTION_BYTES_MIN: usize = 256 << 10;
const OUT_OF_MEMORY: &str =
    "the tenant has no memory for more partial messages and transactions; see `meridian explain throttle`";

pub(crate) trait Limits: Clone {
    type Error;

    fn error(text: &str) -> Self::Error;

    /// Whether a connection and its namespace may grow to these numbers of bytes.
    fn check(&self, connection: usize, namespace: usize) -> Result<(), Self::Error>;
}

/// The bytes in use. One thread changes them; they are atomic because a service is `Send`.
#[derive(Clone, Default)]
pub(crate) struct Budget<L> {
    namespace: Arc<AtomicUsize>,
    connection: Arc<AtomicUsize>,
    account: Account,
    limits: L,
}

impl<L: Limits> Budget<L> {
    pub(crate) fn for_connection(&self, limits: L, account: Account) -> Self {
        Self { namespace: Arc::clone(&self.namespace), connection: Arc::default(), account, limits }
    }

    pub(crate) fn namespace_bytes(&self) -> usize {
        self.namespace.load(Relaxed)
    }

    pub(crate) fn connection_bytes(&self) -> usize {
        self.connection.load(Relaxed)
    }

    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation<L>, L::Error> {
        let mut reservation = Reservation { budget: self.clone(), bytes: 0 };
        reservation.grow(bytes)?;
        Ok(reservation)
    }
}

/// A part of a budget, which is returned on drop.
pub(crate) struct Reservation<L: Limits> {
    budget: Budget<L>,
    bytes: usize,
}

impl<L: Limits> Reservation<L> {
    pub(crate) fn grow(&mut self, more: usize) -> Result<(), L::Error> {
        self.resize(self.bytes + more)
    }

    pub(crate) fn resize(&mut self, bytes: usize) -> Result<(), L::Error> {
        if bytes > self.bytes {
            let Budget { namespace, connection, account, limits } = &self.budget;
            let more = bytes - self.bytes;
            limits.check(connection.load(Relaxed) + more, namespace.load(Relaxed) + more)?;
            if connection.load(Relaxed) + more > CONNECTION_BYTES_MIN && !account.allows(Growth::Traffic) {
                return Err(L::error(OUT_OF_MEMORY));
            }
        }
        self.set(bytes);
        Ok(())
    }

    fn set(&mut self, bytes: usize) {
        for used in [&self.budget.namespace, &self.budget.connection] {
            used.store(used.load(Relaxed) - self.bytes + bytes, Relaxed);
        }
        self.bytes = bytes;
    }
}

impl<L: Limits> Drop for Reservation<L> {
    fn drop(&mut self) {
        self.set(0);
    }
}
