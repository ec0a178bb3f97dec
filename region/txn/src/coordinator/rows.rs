//! The rows of a coordinator's table, and the numbering of transactions.
//!
//! | key | value |
//! |---|---|
//! | `n` | the last sequence number |
//! | `t`, sequence number | the [`Header`] of an unfinished transaction, as JSON |
//! | `t`, sequence number, a [`Member`] as JSON | empty |
//! | `o`, block number | outcomes (`outcomes`) |
//! | `i`, namespace, id | a transactional id (`id_store`) |
//!
//! Numbers are big-endian u64. A sequence number has the region's number in bits 45–52, so it is safe in JSON.

use api::producer_txn::ProducerEpoch;
use api::txn::{Access, Outcome};
use base::{RegionId, SubscriptionName, TopicName};
use serde::{Deserialize, Serialize};
use table::{CorruptEntry, Table};

pub(super) const LAST_SEQUENCE: &[u8] = b"n";
const TRANSACTIONS: u8 = b't';

const COUNTER_BITS: u32 = 45;
/// The clock reserves 2^15 numbers per second from the start of 2026, which lasts until 2060.
const PER_SECOND_BITS: u32 = 15;
const EPOCH_S: u64 = 1_767_225_600;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    pub owner: Option<String>,
    /// Unix milliseconds.
    pub opened_ms: u64,
    pub deadline_ms: u64,
    pub outcome: Option<Outcome>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer: Option<ProducerEpoch>,
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        // Text and numbers always serialise.
        serde_json::to_vec(self).unwrap_or_default()
    }
}

/// A topic that a transaction publishes to, or a subscription on which it acknowledges.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Member {
    pub topic: TopicName,
    pub subscription: Option<SubscriptionName>,
}

impl Member {
    pub(super) fn access(&self) -> Access {
        if self.subscription.is_some() { Access::Acknowledge } else { Access::Publish }
    }

    /// Its size for limits: the names, and 100 bytes.
    pub(super) fn bytes(&self) -> u64 {
        let subscription = self.subscription.as_ref().map_or(0, |name| name.as_str().len());
        let topic =
            self.topic.tenant().as_str().len() + self.topic.namespace().local().len() + self.topic.local().len();
        (100 + topic + subscription) as u64
    }
}

pub(super) fn numbered_key(kind: u8, number: u64) -> [u8; 9] {
    let mut key = [kind; 9];
    key[1..].copy_from_slice(&number.to_be_bytes());
    key
}

pub(super) fn txn_key(sequence: u64) -> [u8; 9] {
    numbered_key(TRANSACTIONS, sequence)
}

pub(super) fn member_key(sequence: u64, member: &Member) -> Vec<u8> {
    [&txn_key(sequence)[..], &serde_json::to_vec(member).unwrap_or_default()].concat()
}

pub(super) fn last_sequence(table: &Table) -> Result<u64, CorruptEntry> {
    table.get(LAST_SEQUENCE).map_or(Ok(0), |value| value.try_into().map(u64::from_be_bytes).map_err(|_| CorruptEntry))
}

/// A number above those that this region has used before this time.
pub(super) fn sequence_floor(region: RegionId, wall_ms: u64) -> u64 {
    // A clock that is decades ahead must not use up the counter.
    let seconds = (wall_ms / 1000).saturating_sub(EPOCH_S).min((1 << (COUNTER_BITS - PER_SECOND_BITS)) - (1 << 24));
    u64::from(region.0) << COUNTER_BITS | seconds << PER_SECOND_BITS
}

pub(super) fn region_of(sequence: u64) -> Option<RegionId> {
    u8::try_from(sequence >> COUNTER_BITS).ok().map(RegionId)
}

/// The unfinished transactions, by sequence number.
pub(super) fn transactions(table: &Table) -> Result<Vec<(u64, Header, Vec<Member>)>, CorruptEntry> {
    let mut found: Vec<(u64, Header, Vec<Member>)> = Vec::new();
    for (key, value) in table.rows(&[TRANSACTIONS]) {
        let (sequence, member) = key[1..].split_first_chunk().ok_or(CorruptEntry)?;
        let sequence = u64::from_be_bytes(*sequence);
        if member.is_empty() {
            found.push((sequence, serde_json::from_slice(value).map_err(|_| CorruptEntry)?, Vec::new()));
        } else {
            let (_, _, members) = found.last_mut().filter(|last| last.0 == sequence).ok_or(CorruptEntry)?;
            members.push(serde_json::from_slice(member).map_err(|_| CorruptEntry)?);
        }
    }
    Ok(found)
}
