//! Finds what this node lacks, and keeps that in its record, from which readiness and placement follow (ADR 0066).
//!
//! The I/O layer checks the object store. Its first result starts the reports, and reaches only shard 0 in a region of several nodes.

use super::{Node, Output};
use base::{Mono, NodeId, Now, RequestId};
use context::owners::NO_REPLY;
use membership::NodeFaults;
use meta_api::MetaEvent;
use std::collections::BTreeSet;
use std::time::Duration;
use tenancy::keys;

/// Between two looks at the bookie, which take time in proportion to its ledgers. A write that has failed is repeated then too.
const REVIEW_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Faults {
    /// As of the last check.
    has_store_access: bool,
    /// The other nodes that report a fault of the store.
    others_without_store: BTreeSet<NodeId>,
    review_at: Mono,
}

impl Node {
    pub(super) fn faults_deadline(&self) -> Option<Mono> {
        self.faults.as_ref().map(|faults| faults.review_at)
    }

    pub(super) fn handle_store_access(&mut self, now: Now, has_store_access: bool) {
        let others_without_store = self.others_without_store();
        self.faults = Some(Faults { has_store_access, others_without_store, review_at: now.mono });
    }

    pub(super) fn review_faults_after(&mut self, now: Now, events: &[MetaEvent]) {
        let prefixes = [keys::NODES, keys::ALIVE, keys::MASTER_KEY];
        if let Some(faults) = &mut self.faults
            && events.iter().any(|event| prefixes.iter().any(|prefix| event.key.starts_with(prefix)))
        {
            faults.review_at = now.mono;
        }
    }

    pub(super) fn review_faults(&mut self, now: Now, out: &mut Vec<Output>) {
        let others_without_store = self.others_without_store();
        let Some(faults) = &mut self.faults else { return };
        faults.review_at = now.mono + REVIEW_INTERVAL;

        // What another node has noticed may be a change of the store itself.
        if faults.others_without_store != others_without_store {
            faults.others_without_store = others_without_store;
            out.push(Output::CheckStore);
        }

        let core = self.broker.core();
        let found = NodeFaults {
            store: !faults.has_store_access,
            keys: core.keyring.lacks_master(),
            entries: self.bookie.may_lack_entries(),
        };
        if let Some(request) = core.cluster.view().and_then(|view| view.edit_own_record(|record| record.faults = found))
        {
            out.push(Output::Meta { id: RequestId::new(NO_REPLY, 0), request });
        }
    }

    fn others_without_store(&self) -> BTreeSet<NodeId> {
        let Some(view) = self.view() else { return BTreeSet::new() };
        let lacks_store = |node: &NodeId| view.node(*node).is_some_and(|record| record.faults.store);
        view.live_nodes().filter(|node| *node != self.id).filter(lacks_store).collect()
    }
}
