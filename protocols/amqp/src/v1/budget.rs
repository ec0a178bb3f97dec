//! Bounds the memory of each connection, and of all connections of a namespace.

use crate::v1::error::{Error, Result};
use crate::v1::limits::{CONNECTION_BYTES_MAX, NAMESPACE_BYTES_MAX};
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

/// The counters are atomic only because a service may move between threads.
#[derive(Clone, Default)]
pub(crate) struct Budget {
    connection: Arc<AtomicUsize>,
    namespace: Arc<AtomicUsize>,
}

impl Budget {
    pub(crate) fn for_new_connection(&self) -> Self {
        Self { connection: Arc::default(), namespace: Arc::clone(&self.namespace) }
    }

    pub(crate) fn connection_bytes(&self) -> usize {
        self.connection.load(Relaxed)
    }

    pub(crate) fn reserve(&self, bytes: usize) -> Result<Reservation> {
        let mut reservation = Reservation { budget: self.clone(), bytes: 0 };
        reservation.grow(bytes)?;
        Ok(reservation)
    }
}

/// Returns its bytes when it is dropped.
pub(crate) struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Reservation {
    pub(crate) fn grow(&mut self, bytes: usize) -> Result {
        let Budget { connection, namespace } = &self.budget;
        // The last eighth is kept for connections that use little, so that a few cannot lock the others out.
        let is_large = connection.load(Relaxed) + bytes > CONNECTION_BYTES_MAX / 16;
        let namespace_limit = if is_large { NAMESPACE_BYTES_MAX / 8 * 7 } else { NAMESPACE_BYTES_MAX };
        for (used, limit, owner) in
            [(connection, CONNECTION_BYTES_MAX, "connection"), (namespace, namespace_limit, "namespace")]
        {
            if used.load(Relaxed) + bytes > limit {
                return Err(Error::limit(format!(
                    "the links, partly transferred messages and open transactions of this {owner} exceed {} MiB; \
                     close links or commit more often",
                    limit >> 20
                )));
            }
        }
        connection.fetch_add(bytes, Relaxed);
        namespace.fetch_add(bytes, Relaxed);
        self.bytes += bytes;
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.connection.fetch_sub(self.bytes, Relaxed);
        self.budget.namespace.fetch_sub(self.bytes, Relaxed);
    }
}
