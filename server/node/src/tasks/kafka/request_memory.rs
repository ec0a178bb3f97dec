//! Bounds the memory of large requests that have arrived in part, over all Kafka connections of a node.

use base::Mono;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

/// A connection's first unit is free, so the requests of clients with default settings are never refused.
const UNIT_BYTES: usize = 2 << 20;
const UNITS_MAX: usize = 128;
/// The clients' default request time-out.
const HOLD_MAX: Duration = Duration::from_secs(30);

const TOO_SLOW: &str = "a request of more than 2 MiB has not arrived within 30 s; lower max.request.size";
const EXHAUSTED: &str =
    "unfinished requests of more than 2 MiB have used up the node's 256 MiB for them; retry, or lower max.request.size";

/// The units that the connections of a node hold.
#[derive(Clone, Debug, Default)]
pub struct RequestMemoryPool(Arc<AtomicUsize>);

/// One connection's share.
pub(super) struct RequestMemory {
    pool: RequestMemoryPool,
    held: usize,
    deadline: Option<Mono>,
}

impl Drop for RequestMemory {
    fn drop(&mut self) {
        self.pool.0.fetch_sub(self.held, Relaxed);
    }
}

impl RequestMemory {
    pub(super) fn new(pool: RequestMemoryPool) -> Self {
        Self { pool, held: 0, deadline: None }
    }

    pub(super) fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// An error closes the connection. Waiting for room could deadlock connections that each hold a part.
    pub(super) fn resize(&mut self, now: Mono, buffered_bytes: usize) -> Result<(), &'static str> {
        let units = buffered_bytes / UNIT_BYTES;
        let resized = |total| Some(total - self.held + units).filter(|total| *total <= UNITS_MAX);
        if units != self.held && self.pool.0.try_update(Relaxed, Relaxed, resized).is_ok() {
            self.held = units;
        }
        self.deadline = (units > 0).then(|| self.deadline.unwrap_or(now + HOLD_MAX));
        match self.deadline {
            Some(deadline) if deadline <= now => Err(TOO_SLOW),
            _ if self.held < units => Err(EXHAUSTED),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_requests_are_refused_on_a_full_node_or_when_they_stall() {
        let node = RequestMemoryPool::default();
        let mut first = RequestMemory::new(node.clone());
        let mut second = RequestMemory::new(node);
        let now = Mono(0);
        let all = UNITS_MAX * UNIT_BYTES;
        assert_eq!(first.resize(now, all), Ok(()));
        assert_eq!([UNIT_BYTES - 1, UNIT_BYTES].map(|bytes| second.resize(now, bytes)), [Ok(()), Err(EXHAUSTED)]);
        assert_eq!([first.resize(now, 0), second.resize(now, all)], [Ok(()); 2]);
        assert_eq!(second.resize(now + HOLD_MAX, all), Err(TOO_SLOW));
    }
}
