//! Bounds the late messages and compacted values that a shard's topics have in flight between regions (ADR 0065).
//!
//! A returning region has such transfers for many topics at once, and no link's window covers them.

use base::{Mono, OwnerId};
use std::collections::BTreeMap;

/// The last transfer that starts may exceed it.
const BYTES_MAX: u64 = 16 << 20;

#[derive(Debug, Default)]
pub struct BulkTransfers {
    /// The size of each topic's transfer, and when it counts as lost.
    running: BTreeMap<OwnerId, (u64, Mono)>,
    bytes: u64,
    /// When the lost transfers were last removed.
    pruned_at: Mono,
}

impl BulkTransfers {
    /// Whether a transfer may start. If not, the topic asks again later.
    pub fn has_room(&mut self, now: Mono) -> bool {
        if self.bytes >= BYTES_MAX && self.pruned_at < now {
            self.pruned_at = now;
            let lost = self.running.extract_if(.., |_, (_, until)| *until <= now);
            self.bytes -= lost.map(|(_, (bytes, _))| bytes).sum::<u64>();
        }
        self.bytes < BYTES_MAX
    }

    /// Replaces the topic's earlier transfer.
    pub fn start(&mut self, topic: OwnerId, bytes: u64, until: Mono) {
        self.end(topic);
        self.running.insert(topic, (bytes, until));
        self.bytes += bytes;
    }

    pub fn end(&mut self, topic: OwnerId) {
        self.bytes -= self.running.remove(&topic).map_or(0, |(bytes, _)| bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_waits_until_another_one_has_ended_or_is_lost() {
        let mut transfers = BulkTransfers::default();
        transfers.start(OwnerId(1), BYTES_MAX / 2, Mono(10));
        transfers.start(OwnerId(1), BYTES_MAX / 2, Mono(10));
        assert!(transfers.has_room(Mono(1)));
        transfers.start(OwnerId(2), BYTES_MAX / 2, Mono(20));
        assert!(!transfers.has_room(Mono(2)));
        transfers.end(OwnerId(2));
        assert!(transfers.has_room(Mono(3)));
        transfers.start(OwnerId(3), BYTES_MAX / 2, Mono(20));
        assert_eq!([9, 10].map(|now| transfers.has_room(Mono(now))), [false, true]);
    }
}
