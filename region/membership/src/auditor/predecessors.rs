//! Removes a node that has left, or whose address a new node has taken, once its entries are copied (ADR 0066).
//!
//! **Invariants**
//! - I1  a predecessor is removed only after a scan in which no ledger has named it, and only if it has not started since that began.
//!   Until then its disk may return.
//!
//! **Tests**  `tests/predecessors.rs` checks I1.

use crate::{NodeRecord, View};
use base::NodeId;
use ledger::LedgerMetadata;
use meta_api::{Compare, MetaRequest, Write};
use std::collections::BTreeMap;
use tenancy::keys;

/// What the scanned ledgers still expect of a predecessor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Remainder {
    Nothing,
    /// Only entries that had no other replica, which no repair can restore.
    SingleReplicas,
    Replicas,
}

#[derive(Debug)]
struct Predecessor {
    record: NodeRecord,
    version: u64,
    remainder: Remainder,
}

/// The nodes that were replaced or have left, during one scan.
#[derive(Debug, Default)]
pub(super) struct Predecessors(BTreeMap<NodeId, Predecessor>);

/// The end of a replacement.
pub(super) struct Completion {
    pub(super) request: MetaRequest,
    pub(super) log_text: String,
}

impl Predecessors {
    pub(super) fn of(view: &View) -> Self {
        let has_left = |node: NodeId, record: &NodeRecord| record.is_leaving && view.alive(node).is_none();
        let gone =
            view.bookies().filter(|(node, record, _)| has_left(*node, record) || view.successor_of(*node).is_some());
        let predecessor = |(node, record, version): (NodeId, &NodeRecord, u64)| {
            (node, Predecessor { record: record.clone(), version, remainder: Remainder::Nothing })
        };
        Self(gone.map(predecessor).collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn count_ledger(&mut self, metadata: &LedgerMetadata) {
        let is_replicated = metadata.replication.write_quorum() > 1;
        let remainder = if is_replicated { Remainder::Replicas } else { Remainder::SingleReplicas };
        for (node, predecessor) in &mut self.0 {
            if metadata.fragments.iter().any(|fragment| fragment.bookies.contains(node)) {
                predecessor.remainder = predecessor.remainder.max(remainder);
            }
        }
    }

    /// The writes that follow from a complete scan.
    pub(super) fn completions(&self) -> Vec<Completion> {
        self.0.iter().filter_map(|(node, predecessor)| predecessor.completion(*node)).collect()
    }
}

impl Predecessor {
    fn completion(&self, node: NodeId) -> Option<Completion> {
        let key = keys::node_key(node);
        let cause = match self.record.is_leaving {
            true => format!("node {node} has left the region"),
            false => format!("node {node} was replaced by a new node at {}", self.record.peer_address),
        };
        let (writes, log_text) = match self.remainder {
            Remainder::Nothing => {
                let mut writes = self.record.removal(node);
                writes.push(Write::Put { key: keys::replaced_key(node), value: "true".into() });
                if self.record.is_leaving {
                    writes.push(Write::Put { key: keys::left_key(self.record.cookie), value: "true".into() });
                }
                (writes, format!("{cause}, and is removed: its entries are copied"))
            }
            Remainder::SingleReplicas if !self.record.is_replaced => {
                let value = NodeRecord { is_replaced: true, ..self.record.clone() }.encode();
                let log_text = format!(
                    "{cause}, but had the only replica of some entries: start it on its disk again, or give them up \
                     with `meridian admin cluster remove-node {node} --force`"
                );
                (vec![Write::Put { key: key.clone(), value }], log_text)
            }
            Remainder::SingleReplicas | Remainder::Replicas => return None,
        };
        let is_unchanged = Compare::Version { key, version: self.version }; // I1
        let is_down = Compare::Absent { key: keys::alive_key(node) };
        Some(Completion { request: MetaRequest::Txn { compare: vec![is_unchanged, is_down], writes }, log_text })
    }
}
