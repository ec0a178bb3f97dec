//! Bounds the memory of channels, partial messages and transactions, per connection and per namespace.

use crate::v091::exception::{Code, Result};
use crate::v091::limits::{CONNECTION_BYTES_MAX, CONNECTION_BYTES_MIN, NAMESPACE_BYTES_MAX};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The bytes in use. One thread changes them; they are atomic because a service is `Send`.
#[derive(Clone, Default)]
pub(crate) struct Budget {
    namespace: Arc<AtomicUsize>,
    connection: Arc<AtomicUsize>,
    message_bytes_max: usize,
}

impl Budget {
    pub(crate) fn for_connection(&self, message_bytes_max: usize) -> Self {
        Self { namespace: Arc::clone(&self.namespace), connection: Arc::default(), message_bytes_max }
    }

    pub(crate) fn reservation(&self) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }

    fn check(&self, more: usize) -> Result {
        let own = self.connection.load(Relaxed) + more;
        let (scope, limit) = if own.saturating_sub(self.message_bytes_max) > CONNECTION_BYTES_MAX {
            ("connection", CONNECTION_BYTES_MAX)
        } else if own > CONNECTION_BYTES_MIN && self.namespace.load(Relaxed) + more > NAMESPACE_BYTES_MAX {
            ("virtual host", NAMESPACE_BYTES_MAX)
        } else {
            return Ok(());
        };
        Err(Code::RESOURCE_ERROR.because(format!(
            "the {scope} holds more than {} MiB in channels, partial messages and transactions; commit more often",
            limit >> 20
        )))
    }
}

/// A part of a budget, which is returned on drop.
pub(crate) struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Reservation {
    pub(crate) fn resize(&mut self, bytes: usize) -> Result {
        if bytes > self.bytes {
            self.budget.check(bytes - self.bytes)?;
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

impl Drop for Reservation {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_namespace_still_serves_small_connections() {
        let namespace = Budget::default();
        let connect = || namespace.for_connection(0).reservation();
        let mut large: Vec<_> = (0..NAMESPACE_BYTES_MAX / CONNECTION_BYTES_MAX).map(|_| connect()).collect();
        large.iter_mut().for_each(|each| each.resize(CONNECTION_BYTES_MAX).unwrap());
        let mut small = connect();
        small.resize(CONNECTION_BYTES_MIN).unwrap();
        assert!(small.resize(CONNECTION_BYTES_MIN + 1).unwrap_err().text.contains("virtual host"));
        large.pop();
        small.resize(CONNECTION_BYTES_MAX).unwrap();
    }
}
