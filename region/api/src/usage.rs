//! Usage counters of a tenant or namespace.
//!
//! Sums wrap: one node may trim what another stored, so only the sum over all nodes is guaranteed to be non-negative.

use base::{EntryData, NodeId};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::{AddAssign, Index, IndexMut, Sub};
use wire::stored::StoredHead;

/// Stands for the files of tables in the key of a usage record.
pub const TABLES_NODE: NodeId = NodeId(u64::MAX);

/// A message count and a byte count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amount(pub u64, pub u64);

/// A kind of usage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meter {
    In,
    Out,
    ReplicatedIn,
    ReplicatedOut,
    Egress,
    /// Counts entries instead of messages. It can decrease, like the next.
    Stored,
    /// Two parts of the stored bytes: those in tiered storage, and of these, those that no bookie has any more.
    Offloaded,
    /// Like `Egress` for consumers only, at the size after the server's conversion and decompression.
    Delivered,
    /// Microseconds of CPU time: all, and the part in thread pools.
    Cpu,
}

/// An amount for each meter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage([Amount; Meter::ALL.len()]);

impl Amount {
    pub fn of(messages: u32, bytes: usize) -> Self {
        Self(messages.into(), bytes as u64)
    }

    /// The size of a stored entry as its producer sent it.
    pub fn of_entry(data: &EntryData) -> Self {
        Self::of(StoredHead::decode(&data.head).map_or(1, |head| head.messages), data.body.len())
    }
}

impl AddAssign for Amount {
    fn add_assign(&mut self, more: Self) {
        *self = Self(self.0.wrapping_add(more.0), self.1.wrapping_add(more.1));
    }
}

impl Sub for Amount {
    type Output = Self;

    fn sub(self, less: Self) -> Self {
        Self(self.0.wrapping_sub(less.0), self.1.wrapping_sub(less.1))
    }
}

impl Meter {
    pub const ALL: [Self; 9] = [
        Self::In,
        Self::Out,
        Self::ReplicatedIn,
        Self::ReplicatedOut,
        Self::Egress,
        Self::Stored,
        Self::Offloaded,
        Self::Delivered,
        Self::Cpu,
    ];

    /// Field names of the message and byte counters, in records and API responses.
    pub fn names(self) -> [&'static str; 2] {
        match self {
            Self::In => ["msgIn", "bytesIn"],
            Self::Out => ["msgOut", "bytesOut"],
            Self::ReplicatedIn => ["msgReplicatedIn", "bytesReplicatedIn"],
            Self::ReplicatedOut => ["msgReplicatedOut", "bytesReplicatedOut"],
            Self::Egress => ["msgEgress", "bytesEgress"],
            Self::Stored => ["storedEntries", "storedBytes"],
            Self::Offloaded => ["offloadedBytes", "releasedBytes"],
            Self::Delivered => ["msgDelivered", "bytesDelivered"],
            Self::Cpu => ["cpuMicros", "poolCpuMicros"],
        }
    }
}

impl Usage {
    /// Decodes a metadata record.
    pub fn decode(record: &[u8]) -> Option<Self> {
        let fields: BTreeMap<&str, i64> = serde_json::from_slice(record).ok()?;
        let field = |name| fields.get(name).map_or(0, |value| value.cast_unsigned());
        Some(Self(Meter::ALL.map(|meter| meter.names().map(field)).map(|[messages, bytes]| Amount(messages, bytes))))
    }

    pub fn encode(&self) -> Bytes {
        let fields: BTreeMap<&str, i64> = self.signed().filter(|(_, value)| *value != 0).collect();
        // Names and numbers always serialise.
        serde_json::to_vec(&fields).unwrap_or_default().into()
    }

    /// All counters by name. Only valid for a sum over all nodes.
    pub fn fields(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        self.signed().map(|(name, value)| (name, u64::try_from(value).unwrap_or(0)))
    }

    /// Only valid for a sum over all nodes.
    pub fn stored_bytes(&self) -> u64 {
        u64::try_from(self[Meter::Stored].1.cast_signed()).unwrap_or(0)
    }

    fn signed(&self) -> impl Iterator<Item = (&'static str, i64)> + '_ {
        let values = |meter| [self[meter].0.cast_signed(), self[meter].1.cast_signed()];
        Meter::ALL.into_iter().flat_map(move |meter| meter.names().into_iter().zip(values(meter)))
    }
}

impl Index<Meter> for Usage {
    type Output = Amount;

    fn index(&self, meter: Meter) -> &Amount {
        &self.0[meter as usize]
    }
}

impl IndexMut<Meter> for Usage {
    fn index_mut(&mut self, meter: Meter) -> &mut Amount {
        &mut self.0[meter as usize]
    }
}

impl AddAssign for Usage {
    fn add_assign(&mut self, more: Self) {
        Meter::ALL.into_iter().for_each(|meter| self[meter] += more[meter]);
    }
}

impl Sub for Usage {
    type Output = Self;

    fn sub(self, less: Self) -> Self {
        Self(Meter::ALL.map(|meter| self[meter] - less[meter]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_trimmed_what_another_stored_has_a_negative_record() {
        let mut stored = Usage::default();
        let mut trimmed = Usage::default();
        stored[Meter::In] = Amount(3, 70);
        stored[Meter::Stored] = Amount(2, 100);
        trimmed[Meter::Stored] = Amount::default() - Amount(1, 60);
        assert_eq!(trimmed.encode(), r#"{"storedBytes":-60,"storedEntries":-1}"#);
        assert_eq!(stored.encode(), r#"{"bytesIn":70,"msgIn":3,"storedBytes":100,"storedEntries":2}"#);
        stored += Usage::decode(&trimmed.encode()).unwrap();
        assert_eq!((stored.stored_bytes(), trimmed.stored_bytes()), (40, 0));
    }
}
