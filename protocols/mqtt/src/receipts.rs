//! Exactly-once for incoming QoS 2 messages.
//!
//! A message can be in the log twice: its client resends it, or the host retries. The first copy that is routed leaves a receipt
//! under its session and packet identifier, and later copies are skipped. PUBREL removes the receipt after a barrier, when no copy
//! is left to read. Receipts are stored atomically with the position in the log, and PUBCOMP waits for that, so a replay never
//! meets two different messages with one identifier.

use crate::limits::{Budget, NAMESPACE_RECEIPTS_MAX};
use crate::rows::Table;
use crate::sequences::Sequences;
use service::{ClientId, Message};
use std::collections::{BTreeMap, VecDeque};

/// The publisher of a message in the log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Origin {
    pub(crate) session: u64,
    /// 0 unless the message has QoS 2.
    pub(crate) packet_id: u16,
}

pub(crate) type Checksum = [u8; 4];

/// A session may have this many even if others have used up the namespace's limit.
const GUARANTEED: usize = 20;
const UNSAVED_MAX: usize = 4096;

/// Guards against a stale receipt, as after a restore from a backup or with a client that has lost its state.
pub(crate) fn checksum(message: &Message) -> Checksum {
    let key = message.key.as_deref().unwrap_or_default();
    crc32c::crc32c_append(crc32c::crc32c(key.as_bytes()), &message.payload).to_be_bytes()
}

/// A PUBREL that waits for a barrier.
pub(crate) struct Release {
    pub(crate) barrier: u64,
    pub(crate) origin: Origin,
    pub(crate) client: ClientId,
}

#[derive(Default)]
pub(crate) struct Receipts {
    /// With whether each is durable.
    receipts: BTreeMap<Origin, (Checksum, bool)>,
    unsaved: BTreeMap<Origin, Option<Checksum>>,
    pub(crate) releases: VecDeque<Release>,
    pub(crate) sequences: Sequences,
}

impl Receipts {
    fn of(&self, session: u64) -> impl Iterator<Item = Origin> {
        let all = Origin { session, packet_id: 0 }..=Origin { session, packet_id: u16::MAX };
        self.receipts.range(all).map(|(origin, _)| *origin)
    }

    pub(crate) fn has_room(&self, session: u64) -> bool {
        self.receipts.len() < NAMESPACE_RECEIPTS_MAX || self.is_guaranteed(session)
    }

    pub(crate) fn is_guaranteed(&self, session: u64) -> bool {
        self.of(session).nth(GUARANTEED).is_none()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        (self.receipts.len() + self.releases.len()) * 2 * size_of::<Release>()
    }

    pub(crate) fn contains(&self, origin: Origin, message: &Message) -> bool {
        self.receipts.get(&origin).is_some_and(|(own, _)| *own == checksum(message))
    }

    pub(crate) fn insert(&mut self, origin: Origin, message: &Message, is_durable: bool) {
        // Publishes are refused much earlier, but another producer can forge origins.
        if self.receipts.len() < 2 * NAMESPACE_RECEIPTS_MAX {
            let checksum = checksum(message);
            self.receipts.insert(origin, (checksum, is_durable));
            self.unsaved.extend(is_durable.then_some((origin, Some(checksum))));
        }
    }

    pub(crate) fn restore(&mut self, origin: Origin, checksum: Checksum) {
        self.receipts.insert(origin, (checksum, true));
    }

    pub(crate) fn remove(&mut self, origin: Origin) {
        if let Some((_, true)) = self.receipts.remove(&origin) {
            self.unsaved.insert(origin, None);
        }
    }

    /// Removes a session's receipts while the budget lasts.
    pub(crate) fn purge(&mut self, session: u64, budget: &mut Budget) {
        while budget.remains() {
            let Some(origin) = self.of(session).next() else { return };
            budget.spend(1);
            self.remove(origin);
        }
    }

    pub(crate) fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    /// The changes must fit in one update, so routing waits for a checkpoint.
    pub(crate) fn needs_checkpoint(&self) -> bool {
        self.unsaved.len() >= UNSAVED_MAX
    }

    /// Keys, and the values of those that are not removed.
    pub(crate) fn take_unsaved(&mut self) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
        let unsaved = std::mem::take(&mut self.unsaved).into_iter();
        let key = |origin: Origin| Table::Receipts.key_with(origin.session, &origin.packet_id.to_be_bytes());
        unsaved
            .map(|(origin, value)| (key(origin), value.map(Vec::from)))
            .chain(self.sequences.take_unsaved())
            .collect()
    }
}
