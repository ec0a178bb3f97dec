//! An ordered effect queue that coalesces consecutive receipts for one connection into one effect.
//!
//! **Invariants**
//! - I1  no effect overtakes an earlier receipt.

use super::unconfirmed::Unconfirmed;
use api::io::{BrokerEffect, ClientEffect, ConnId, Outgoing};
use bytes::{Bytes, BytesMut};

/// Pending effects, followed by the receipts being coalesced.
#[derive(Debug, Default)]
pub(crate) struct EffectQueue {
    effects: Vec<BrokerEffect>,
    /// The connection of `receipts`, which follow all `effects`.
    conn: Option<ConnId>,
    receipts: BytesMut,
    unconfirmed: Unconfirmed,
}

impl EffectQueue {
    pub(super) fn push(&mut self, effect: BrokerEffect) {
        self.flush_receipts(); // I1
        self.queue_unless_held(effect);
    }

    pub(super) fn is_confirming(&self) -> bool {
        self.unconfirmed.is_enabled
    }

    /// The held effects. Earlier receipts are queued first (I1).
    pub(super) fn unconfirmed(&mut self) -> &mut Unconfirmed {
        self.flush_receipts();
        &mut self.unconfirmed
    }

    pub(super) fn set_confirming(&mut self, is_enabled: bool) {
        self.unconfirmed.is_enabled = is_enabled;
    }

    /// Receipts that are being coalesced stay behind the responses of either round.
    pub(super) fn begin_round(&mut self) -> Option<u64> {
        self.unconfirmed.begin_round()
    }

    pub(super) fn release_round(&mut self) {
        let released = self.unconfirmed().release();
        self.effects.extend(released);
    }

    /// Returns the encoded size in bytes.
    pub(super) fn push_receipt(&mut self, conn: ConnId, encode: impl FnOnce(&mut BytesMut)) -> u64 {
        if self.conn != Some(conn) {
            self.flush_receipts();
            self.conn = Some(conn);
        }
        let before = self.receipts.len();
        encode(&mut self.receipts);
        (self.receipts.len() - before) as u64
    }

    pub(super) fn drain(&mut self) -> impl Iterator<Item = BrokerEffect> {
        self.flush_receipts();
        self.effects.drain(..)
    }

    fn flush_receipts(&mut self) {
        let Some(conn) = self.conn.take() else { return };
        // A copy, so that the buffer keeps its capacity for the next batch.
        let bytes = Outgoing::One(Bytes::copy_from_slice(&self.receipts));
        self.receipts.clear();
        self.queue_unless_held(BrokerEffect::Client(ClientEffect::Send { conn, bytes }));
    }

    fn queue_unless_held(&mut self, effect: BrokerEffect) {
        debug_assert!(self.receipts.is_empty(), "EffectQueue I1: earlier receipts are queued first");
        if let Some(effect) = self.unconfirmed.pass(effect) {
            self.effects.push(effect);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use wire::commands::{receipt, send_receipt};
    use wire::frame::{encode_command, encode_receipt};

    #[test]
    fn consecutive_receipts_are_coalesced() {
        let mut queue = EffectQueue::default();
        for (conn, number) in [(1, 0), (1, 1), (2, 2)] {
            queue.push_receipt(ConnId(conn), |frames| encode_receipt(&receipt(7, number, None, None), frames));
        }
        queue.push(BrokerEffect::Client(ClientEffect::PauseReads { conn: ConnId(2) }));
        let counted = queue.push_receipt(ConnId(2), |frames| encode_receipt(&receipt(7, 3, None, None), frames));
        let sent = queue.drain().map(|effect| match effect {
            BrokerEffect::Client(ClientEffect::Send { conn, bytes: Outgoing::One(bytes) }) => Some((conn.0, bytes)),
            _ => None,
        });
        let frame = |number| encode_command(&send_receipt(7, number, None, None));
        let both = Bytes::from([frame(0), frame(1)].concat());
        assert_eq!(sent.collect::<Vec<_>>(), [Some((1, both)), Some((2, frame(2))), None, Some((2, frame(3)))], "I1");
        assert_eq!(counted, frame(3).len() as u64);
    }
}
