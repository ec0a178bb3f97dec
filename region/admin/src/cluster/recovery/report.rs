//! What a recovery loses, by node and by topic.

use base::{LedgerId, NodeId};
use managed::{ManagedRecord, read_page};
use membership::NodeRecord;
use meta_api::{Items, MetaState};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::PrimaryRecord;
use tenancy::keys::{self, Key};

/// The report names at most this many topics, those with the worst losses first.
const TOPICS_MAX: usize = 1000;

/// What one ledger loses.
#[derive(Clone, Copy, Debug)]
pub(super) struct LedgerLoss {
    /// Entries that no survivor was meant to store.
    pub(super) entries: u64,
    /// The lost nodes may have confirmed entries that had not reached a survivor yet.
    pub(super) may_lose_more: bool,
}

/// The response of the recovery route.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecoveryReport {
    /// Whether the recovery was applied.
    pub recovered: bool,
    pub survivors: Vec<ReportedNode>,
    /// The storage nodes that are given up.
    pub lost_nodes: Vec<ReportedNode>,
    /// When the survivor with the newest metadata last reached a majority, in Unix milliseconds. Later changes may be lost.
    pub last_contact_ms: Option<u64>,
    /// The number of topics that lose or may lose something.
    pub affected_topics: usize,
    pub topics: Vec<TopicLoss>,
    /// The number of protected namespaces. A standby may have what the survivors lack.
    #[serde(default)]
    pub protected_namespaces: usize,
    /// Whether topics have messages in the object store. The lost nodes may have deleted objects that this metadata refers to.
    #[serde(default)]
    pub uses_object_store: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReportedNode {
    pub id: NodeId,
    pub peer_address: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicLoss {
    pub topic: String,
    /// Entries of which no replica and no offloaded copy survives. An entry is a message or a batch.
    pub lost_entries: u64,
    /// Messages may be lost that had not reached a survivor yet.
    pub may_lose_latest: bool,
    /// A part of its cursor ledger, compacted log or indexes has no surviving replica.
    pub loses_state: bool,
    /// The latest changes of those may be lost, such as acknowledgements.
    pub may_lose_latest_state: bool,
}

impl RecoveryReport {
    pub(super) fn new(
        metadata: &MetaState<impl Items>,
        nodes: &BTreeMap<NodeId, NodeRecord>,
        survivors: &BTreeSet<NodeId>,
        losses: &BTreeMap<LedgerId, LedgerLoss>,
    ) -> Self {
        let storage_nodes = nodes.iter().filter(|(_, record)| record.role.stores());
        let reported =
            storage_nodes.map(|(id, record)| ReportedNode { id: *id, peer_address: record.peer_address.clone() });
        let (survivors, lost_nodes) = reported.partition(|node| survivors.contains(&node.id));

        let logs = metadata.scan(keys::MANAGED_LEDGERS);
        let mut topics: Vec<TopicLoss> =
            logs.filter_map(|(key, stored)| topic_loss(metadata, &key, &stored.value, losses)).collect();
        let affected_topics = topics.len();
        topics.sort_by_key(|topic| Reverse((topic.lost_entries, topic.loses_state, topic.may_lose_latest)));
        topics.truncate(TOPICS_MAX);

        let primaries = metadata.scan(keys::PRIMARIES);
        let primaries = primaries.filter_map(|(_, stored)| serde_json::from_slice::<PrimaryRecord>(&stored.value).ok());
        let has_keys = |prefix| metadata.scan(prefix).next().is_some();
        Self {
            recovered: false,
            survivors,
            lost_nodes,
            last_contact_ms: None,
            affected_topics,
            topics,
            protected_namespaces: primaries.filter(|record| record.protected).count(),
            uses_object_store: has_keys(offload::keys::FENCES) || has_keys(offload::keys::LOCATIONS),
        }
    }

    pub fn survivor_ids(&self) -> BTreeSet<NodeId> {
        self.survivors.iter().map(|node| node.id).collect()
    }
}

/// `None` if the log under this key loses nothing.
fn topic_loss(
    metadata: &MetaState<impl Items>,
    key: &str,
    stored: &[u8],
    losses: &BTreeMap<LedgerId, LedgerLoss>,
) -> Option<TopicLoss> {
    let Some(Key::ManagedLedger(topic)) = Key::parse(key) else { return None };
    let record = ManagedRecord::read(stored)?;
    let prefix = managed::pages_prefix(key);
    let pages = metadata.scan(&prefix).filter_map(|(key, page)| Some(read_page(&key, &page.value)?.1));
    let chain = pages.flatten().chain(record.ledgers.iter().map(|ledger| ledger.id));

    let mut loss = TopicLoss { topic: topic.to_string(), ..TopicLoss::default() };
    let offloaded_up_to = record.offloaded().stored;
    for lost in chain.filter(|ledger| *ledger > offloaded_up_to).filter_map(|ledger| losses.get(&ledger)) {
        loss.lost_entries += lost.entries;
        loss.may_lose_latest |= lost.may_lose_more;
    }
    let state_ledgers = record.attached_ledgers().map(|ledger| ledger.id).chain(record.cursor_ledger);
    for lost in state_ledgers.filter_map(|ledger| losses.get(&ledger)) {
        loss.loses_state |= lost.entries > 0;
        loss.may_lose_latest_state |= lost.may_lose_more;
    }
    let is_affected = loss.lost_entries > 0 || loss.may_lose_latest || loss.loses_state || loss.may_lose_latest_state;
    is_affected.then_some(loss)
}
