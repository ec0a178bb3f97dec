//! Adaptive message size for replication to one node.
//!
//! A message that takes longer than the heartbeat interval delays heartbeats. One that takes much longer makes the connection
//! time out, and then never arrives, however often it is resent. So each message is sized, from the timing of earlier ones, to
//! arrive within one heartbeat interval.
//!
//! **Invariants**
//! - I1  the size is between [`CHUNK_MIN`] and [`CHUNK_MAX`] bytes.

use crate::raft_types::HEARTBEAT_MS;
use std::time::Duration;

/// Arrives within the election timeout even at 2 Mbit/s.
const CHUNK_MIN: usize = 32 << 10;
const CHUNK_INITIAL: usize = 256 << 10;
/// Encoding more would block the thread for too long.
const CHUNK_MAX: usize = 1 << 20;
/// Target round-trip time of one message.
const TARGET_MS: usize = HEARTBEAT_MS as usize;

/// The current message size, in bytes.
#[derive(Debug)]
pub(crate) struct ChunkSize(usize);

impl Default for ChunkSize {
    fn default() -> Self {
        Self(CHUNK_INITIAL)
    }
}

impl ChunkSize {
    pub(crate) fn bytes(&self) -> usize {
        self.0
    }

    /// Adapts the size to an acknowledged message.
    pub(crate) fn record_response(&mut self, sent: usize, took: Duration) {
        let took_ms = usize::try_from(took.as_millis()).unwrap_or(usize::MAX);
        let next = match took_ms {
            0..=TARGET_MS if sent >= self.0 / 2 => self.0 * 2,
            // A small message's latency says little about the link's bandwidth.
            _ if took_ms <= TARGET_MS || sent < CHUNK_MIN => self.0,
            _ => sent * TARGET_MS / took_ms,
        };
        self.0 = next.clamp(CHUNK_MIN, CHUNK_MAX); // I1
    }

    /// Shrinks the size after an unacknowledged message.
    pub(crate) fn record_timeout(&mut self, sent: usize) {
        self.0 = self.0.min(sent / 4).max(CHUNK_MIN);
    }
}

#[cfg(test)]
mod tests {
    use super::{CHUNK_INITIAL, CHUNK_MAX, CHUNK_MIN, ChunkSize, TARGET_MS};
    use std::time::Duration;

    const TARGET: Duration = Duration::from_millis(TARGET_MS as u64);

    #[test]
    fn chunks_grow_on_a_fast_link_and_shrink_at_once_on_a_slow_one() {
        let mut size = ChunkSize::default();
        for _ in 0..10 {
            size.record_response(size.bytes(), TARGET / 10);
        }
        assert_eq!(size.bytes(), CHUNK_MAX, "I1");
        size.record_response(CHUNK_MAX, TARGET * 4);
        assert_eq!(size.bytes(), CHUNK_MAX / 4);
        size.record_timeout(size.bytes());
        size.record_timeout(size.bytes());
        assert_eq!(size.bytes(), CHUNK_MIN, "I1");
    }

    #[test]
    fn a_small_message_does_not_change_the_size() {
        let mut size = ChunkSize::default();
        size.record_response(100, TARGET / 10);
        size.record_response(100, TARGET * 10);
        assert_eq!(size.bytes(), CHUNK_INITIAL);
    }
}
