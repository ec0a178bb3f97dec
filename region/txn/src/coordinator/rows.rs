//! The rows of a coordinator's table, and the numbering of transactions.
//!
//! | key | value |
//! |---|---|
//! | `n` | the last sequence number |
//! | `t`, key | the [`Header`] of an unfinished transaction, as JSON |
//! | `t`, key, a [`Member`] as JSON | `d` if it is delegated, and otherwise empty |
//! | `r` | only in the log (`crate::redo`) |
//! | `o`, block number | outcomes (`outcomes`) |
//! | `i`, namespace, id | a transactional id (`id_store`); these rows are paged |
//!
//! Numbers are big-endian u64. A sequence number has the region's number in bits 45–52, so it is safe in JSON. A transaction's *key* is its
//! sequence number. For one of another coordinator, the top byte has that coordinator's number plus 1.

use api::producer_txn::ProducerEpoch;
use api::txn::{Access, Outcome};
use api::txn_log::Delegation;
use base::{NamespaceName, RegionId, SubscriptionName, Tenure, TopicName, TxnId};
use serde::{Deserialize, Serialize};
use table::{CorruptEntry, Table};

pub(super) const LAST_SEQUENCE: &[u8] = b"n";
const TRANSACTIONS: u8 = b't';

pub(super) const DELEGATED: &[u8] = b"d";

const SEQUENCE_BITS: u32 = 56;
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
    /// Only in a region's coordinator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delegate: Option<Box<Delegate>>,
    /// Only in a transaction log: the tenure in which the transaction began, or that it has outlasted a failover in.
    #[serde(default, skip_serializing_if = "is_first_tenure")]
    pub tenure: Tenure,
}

/// The transaction log that decides a transaction, and its namespace's tenure when it was chosen.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Delegate {
    pub namespace: NamespaceName,
    pub tenure: Tenure,
}

pub(super) fn is_first_tenure(tenure: &Tenure) -> bool {
    *tenure == Tenure::default()
}

impl Header {
    pub(super) fn new(owner: Option<String>, opened_ms: u64, deadline_ms: u64) -> Self {
        Self { owner, opened_ms, deadline_ms, outcome: None, producer: None, delegate: None, tenure: Tenure::default() }
    }

    pub(super) fn of_delegation(Delegation { owner, timeout_ms, .. }: Delegation, now_ms: u64) -> Self {
        Self::new(owner, now_ms, now_ms.saturating_add(timeout_ms))
    }

    pub(super) fn delegation(&self, tenure: Tenure) -> Delegation {
        Delegation { owner: self.owner.clone(), timeout_ms: self.deadline_ms.saturating_sub(self.opened_ms), tenure }
    }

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

pub(super) fn key_of(id: TxnId, coordinator: u64) -> u64 {
    if id.coordinator == coordinator { id.sequence } else { id.sequence | (id.coordinator + 1) << SEQUENCE_BITS }
}

pub(super) fn id_of(key: u64, coordinator: u64) -> TxnId {
    let coordinator = (key >> SEQUENCE_BITS).checked_sub(1).unwrap_or(coordinator);
    TxnId { coordinator, sequence: key % (1 << SEQUENCE_BITS) }
}

pub(super) fn txn_key(key: u64) -> [u8; 9] {
    numbered_key(TRANSACTIONS, key)
}

pub(super) fn member_key(key: u64, member: &Member) -> Vec<u8> {
    [&txn_key(key)[..], &serde_json::to_vec(member).unwrap_or_default()].concat()
}

pub(super) fn last_sequence(table: &Table) -> Result<u64, CorruptEntry> {
    table.get(LAST_SEQUENCE).map_or(Ok(0), |value| value.try_into().map(u64::from_be_bytes).map_err(|_| CorruptEntry))
}

/// The same count with another region's number, for a transaction log that has moved there.
pub(super) fn in_region(sequence: u64, region: RegionId) -> u64 {
    (u64::from(region.0) << COUNTER_BITS) + sequence % (1 << COUNTER_BITS)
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

pub(super) struct StoredTxn {
    pub key: u64,
    pub header: Header,
    pub members: Vec<Member>,
    pub delegated: Vec<TopicName>,
}

/// The unfinished transactions, by key.
pub(super) fn transactions(table: &Table) -> Result<Vec<StoredTxn>, CorruptEntry> {
    let mut found: Vec<StoredTxn> = Vec::new();
    for (row, value) in table.rows(&[TRANSACTIONS]) {
        let (key, member) = row[1..].split_first_chunk().ok_or(CorruptEntry)?;
        let key = u64::from_be_bytes(*key);
        if member.is_empty() {
            let header = serde_json::from_slice(value).map_err(|_| CorruptEntry)?;
            found.push(StoredTxn { key, header, members: Vec::new(), delegated: Vec::new() });
        } else {
            let txn = found.last_mut().filter(|last| last.key == key).ok_or(CorruptEntry)?;
            let member: Member = serde_json::from_slice(member).map_err(|_| CorruptEntry)?;
            txn.delegated.extend((value == DELEGATED).then(|| member.topic.clone()));
            txn.members.push(member);
        }
    }
    Ok(found)
}
