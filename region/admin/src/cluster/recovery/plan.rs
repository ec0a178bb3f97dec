//! The changes of the metadata that remove all nodes but the survivors.
//!
//! **Invariants**
//! - I1  the counters skip the ids that the lost nodes may have handed out after this metadata was written.
//! - I2  a ledger is marked only if the lost nodes may have had the only replica of a confirmed entry.
//! - I3  new ledgers do not get fewer replicas because the lost nodes are removed.
//! - I4  the ledgers are marked before their bookies are removed.
//!
//! **Tests**  `tests/recovery.rs`, and the simulator's kind `operations`.

use super::report::{LedgerLoss, RecoveryReport};
use base::{LedgerId, NodeId};
use context::ledger_counter;
use ledger::{LedgerMetadata, UnderReplication, VACANT};
use membership::{NodeRecord, RecoveryRecord};
use meta_api::{Items, MetaRequest, MetaState, WRITES_MAX, Write};
use offload::OwnerStamp;
use std::collections::{BTreeMap, BTreeSet};
use tenancy::keys::{self, Key};

/// A node reserves a thousand ledger ids at a time.
const SKIPPED_LEDGER_IDS: u64 = 1 << 24;
const SKIPPED_NODE_IDS: u64 = 1000;
/// The default policy has three replicas. A larger policy is refused while the region has too few nodes.
const REGION_SIZE_KEPT: u8 = 3;

/// A recovery that has not been applied yet.
#[derive(Debug)]
pub struct RecoveryPlan {
    pub report: RecoveryReport,
    /// To be applied in this order, right after the metadata that the plan was made from.
    pub requests: Vec<MetaRequest>,
}

impl RecoveryPlan {
    /// The survivors are the registered storage nodes among `responding`. Brokers are removed, and join again by themselves.
    pub fn new(metadata: &MetaState<impl Items>, responding: &BTreeSet<NodeId>, wall_ms: u64) -> Self {
        let nodes = registered_nodes(metadata);
        let is_storage_node = |node: &NodeId| nodes.get(node).is_some_and(|record| record.role.stores());
        let survivors = &responding.iter().copied().filter(is_storage_node).collect::<BTreeSet<NodeId>>();
        let mut losses = BTreeMap::new();
        let mut marks = Vec::new();
        for (ledger, stored) in ledgers(metadata) {
            let Some((loss, marked)) = assess(ledger, stored, survivors) else { continue };
            losses.insert(ledger, loss);
            marks.push(put(ledger.key(), &marked));
        }

        let mut membership = skip_ids(metadata, survivors, wall_ms);
        membership.extend(raise_owner_stamp(metadata, wall_ms));
        membership.extend(keep_only(&nodes, survivors));
        let batches = marks.chunks(WRITES_MAX).chain(membership.chunks(WRITES_MAX)); // I4
        let requests = batches.map(|writes| MetaRequest::Txn { compare: Vec::new(), writes: writes.to_vec() });
        Self { report: RecoveryReport::new(metadata, &nodes, survivors, &losses), requests: requests.collect() }
    }
}

fn registered_nodes(metadata: &MetaState<impl Items>) -> BTreeMap<NodeId, NodeRecord> {
    let nodes = metadata.scan(keys::NODES).filter_map(|(key, stored)| match Key::parse(&key)? {
        Key::Node(node) => Some((node, NodeRecord::decode(&stored.value)?)),
        _ => None,
    });
    nodes.collect()
}

fn ledgers(metadata: &MetaState<impl Items>) -> impl Iterator<Item = (LedgerId, LedgerMetadata)> {
    metadata.scan(keys::LEDGERS).filter_map(|(key, stored)| match Key::parse(&key)? {
        Key::Ledger(ledger) => Some((ledger, serde_json::from_slice(&stored.value).ok()?)),
        _ => None,
    })
}

/// What the ledger loses, and its metadata with the marks; `None` if the survivors have all of it (I2).
fn assess(
    ledger: LedgerId,
    metadata: LedgerMetadata,
    survivors: &BTreeSet<NodeId>,
) -> Option<(LedgerLoss, LedgerMetadata)> {
    let missing = UnderReplication::find([(ledger, &metadata)], survivors);
    let has_lost_ack_quorum = missing.fragments.iter().any(|fragment| {
        let lost = fragment.lost.iter().filter(|node| **node != VACANT);
        lost.count() >= metadata.replication.ack_quorum() as usize
    });
    // Only the writer of a ledger, and a later check, know that each bookie has all entries of its slot.
    let may_lose_more = has_lost_ack_quorum && (metadata.closed().is_none() || metadata.unchecked);
    if missing.entries_without_replica == 0 && !may_lose_more {
        return None;
    }
    let loss = LedgerLoss { entries: missing.entries_without_replica, may_lose_more };
    let given_up = metadata.bookies().difference(survivors).copied().collect();
    Some((loss, metadata.giving_up(given_up)))
}

/// I1
fn skip_ids(metadata: &MetaState<impl Items>, survivors: &BTreeSet<NodeId>, wall_ms: u64) -> Vec<Write> {
    let counter = |key| ledger_counter::value_of(metadata.find(key).as_ref()).unwrap_or(0);
    let next_ledger = ledger_counter::floor_above(counter(keys::LEDGER_COUNTER), wall_ms) + SKIPPED_LEDGER_IDS;
    let last_former_node = NodeId(counter(keys::NODE_COUNTER) + SKIPPED_NODE_IDS);
    vec![
        put(keys::LEDGER_COUNTER.to_owned(), &next_ledger),
        put(keys::NODE_COUNTER.to_owned(), &last_former_node.0),
        put(keys::RECOVERY.to_owned(), &RecoveryRecord { survivors: survivors.clone(), last_former_node }),
    ]
}

/// The lost nodes may have raised the stamp in the object store. The region would take them for a second copy of itself, and stop
/// deleting objects. If they still run, they raise it again, and that is detected.
fn raise_owner_stamp(metadata: &MetaState<impl Items>, wall_ms: u64) -> Option<Write> {
    let stamp: OwnerStamp = serde_json::from_slice(&metadata.find(offload::keys::OWNER)?.value).ok()?;
    Some(put(offload::keys::OWNER.to_owned(), &OwnerStamp { value: stamp.value.raised(wall_ms), ..stamp }))
}

fn keep_only(nodes: &BTreeMap<NodeId, NodeRecord>, survivors: &BTreeSet<NodeId>) -> Vec<Write> {
    let bookies = nodes.values().filter(|record| record.role.stores()).count();
    let size_before = u8::try_from(bookies).unwrap_or(u8::MAX).min(REGION_SIZE_KEPT);
    let mut writes = Vec::new();
    // The survivors come first, so that no watcher sees a smaller region without this size (I3).
    for (node, record) in nodes.iter().filter(|(node, _)| survivors.contains(node)) {
        let region_size_min = record.region_size_min.max(Some(size_before));
        let mut record = NodeRecord { region_size_min, retiring: false, ..record.clone() };
        record.cancel_leaving();
        writes.push(Write::Put { key: keys::node_key(*node), value: record.encode() });
    }
    for (node, record) in nodes.iter().filter(|(node, _)| !survivors.contains(node)) {
        writes.push(Write::Delete { key: keys::alive_key(*node) });
        writes.extend(record.removal(*node));
    }
    writes
}

fn put(key: String, value: &impl serde::Serialize) -> Write {
    // Serializing these types cannot fail.
    Write::Put { key, value: serde_json::to_vec(value).unwrap_or_default().into() }
}
