//! Recognizes the second copy of a QoS 2 message that a host's retry has left in the log. Only the publisher's shard has a receipt
//! for it, but the first copies of one producer are in the order of their sequence ids.

use crate::rows::{self, Table};
use service::Received;
use std::collections::{BTreeMap, BTreeSet};

/// Beyond this, the one that has been silent for longest is forgotten.
const SOURCES_MAX: usize = 4096;

/// A producer and a partition.
type Source = (u64, u32);

#[derive(Default)]
pub(crate) struct Sequences {
    /// The highest sequence id, and its publish time. Checkpoints store them.
    highest: BTreeMap<Source, (u64, u64)>,
    unsaved: BTreeSet<Source>,
}

impl Sequences {
    /// Returns false for a further copy.
    pub(crate) fn record(&mut self, received: &Received) -> bool {
        let source = (received.stamp.producer, received.id.partition);
        let sequence_id = received.stamp.sequence_id;
        if self.highest.get(&source).is_some_and(|(highest, _)| sequence_id <= *highest) {
            return false;
        }
        self.highest.insert(source, (sequence_id, received.publish_time_ms));
        self.unsaved.insert(source);
        if self.highest.len() > SOURCES_MAX
            && let Some((&oldest, _)) = self.highest.iter().min_by_key(|(_, (_, time_ms))| *time_ms)
        {
            self.highest.remove(&oldest);
            self.unsaved.insert(oldest);
        }
        true
    }

    pub(crate) fn restore(&mut self, producer: u64, partition: &[u8], value: &[u8]) -> Option<()> {
        self.highest.insert((producer, u32::from_be_bytes(partition.try_into().ok()?)), rows::decode(value)?);
        Some(())
    }

    /// Keys, and the values of those that are not removed.
    pub(crate) fn take_unsaved(&mut self) -> impl Iterator<Item = (Vec<u8>, Option<Vec<u8>>)> {
        std::mem::take(&mut self.unsaved).into_iter().map(|source @ (producer, partition)| {
            (Table::Sequences.key_with(producer, &partition.to_be_bytes()), self.highest.get(&source).map(rows::encode))
        })
    }
}
