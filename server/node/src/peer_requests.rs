//! This node's outstanding requests to the bookies of other nodes.
//!
//! When a node is lost, its outstanding requests complete with an unknown outcome, so ledgers continue at once instead of waiting
//! for their timeouts.
//!
//! **Invariants**
//! - I1  at most [`REQUESTS_MAX`] requests to one node are tracked; further ones rely on their timeouts.
//!
//! **Out of scope**  Handling an unknown outcome (`ledger`).

use base::{EntryId, LedgerId, NodeId, RequestId};
use std::collections::BTreeMap;
use wire::bookie::{AddOutcome, BookieRequest, BookieResponse, LacOutcome, ReadOutcome};

/// Maximum number of tracked requests per node.
const REQUESTS_MAX: usize = 100_000;

#[derive(Clone, Copy, Debug)]
enum RequestKind {
    Add(LedgerId, EntryId),
    Read(LedgerId),
    Lac(LedgerId),
    Missing(LedgerId, EntryId),
}

/// The unanswered requests, by node.
#[derive(Debug, Default)]
pub(crate) struct PeerRequests {
    by_node: BTreeMap<NodeId, BTreeMap<RequestId, RequestKind>>,
}

impl PeerRequests {
    /// Tracks a sent request, unless it is of a kind whose response is not awaited.
    pub(crate) fn record_sent(&mut self, to: NodeId, request: &BookieRequest) {
        let kind = match request {
            BookieRequest::Add { ledger, entry, .. } => RequestKind::Add(*ledger, *entry),
            BookieRequest::Read { ledger, .. } => RequestKind::Read(*ledger),
            BookieRequest::ReadLac { ledger, .. } => RequestKind::Lac(*ledger),
            BookieRequest::Missing { ledger, range, .. } => RequestKind::Missing(*ledger, range.first),
            BookieRequest::Delete { .. }
            | BookieRequest::Repaired { .. }
            | BookieRequest::Sync { .. }
            | BookieRequest::Limbo { .. } => return,
        };
        let requests = self.by_node.entry(to).or_default();
        if requests.len() < REQUESTS_MAX {
            requests.insert(request.id(), kind); // I1
        }
    }

    pub(crate) fn record_response(&mut self, from: NodeId, id: RequestId) {
        if let Some(requests) = self.by_node.get_mut(&from) {
            requests.remove(&id);
        }
    }

    /// The response for a request that could not be sent.
    pub(crate) fn fail_unsent(&mut self, to: NodeId, id: RequestId) -> Option<BookieResponse> {
        let kind = self.by_node.get_mut(&to)?.remove(&id)?;
        Some(unknown(id, kind))
    }

    /// The responses for all outstanding requests to a lost node.
    pub(crate) fn fail_all(&mut self, node: NodeId) -> Vec<BookieResponse> {
        let requests = self.by_node.remove(&node).unwrap_or_default();
        requests.into_iter().map(|(id, kind)| unknown(id, kind)).collect()
    }
}

fn unknown(id: RequestId, kind: RequestKind) -> BookieResponse {
    match kind {
        RequestKind::Add(ledger, entry) => BookieResponse::Added { id, ledger, entry, outcome: AddOutcome::Unknown },
        RequestKind::Read(ledger) => BookieResponse::Read { id, ledger, outcome: ReadOutcome::Unknown },
        RequestKind::Lac(ledger) => BookieResponse::Lac { id, ledger, outcome: LacOutcome::Unknown },
        // An empty range that ends at the first entry carries no information.
        RequestKind::Missing(ledger, until) => BookieResponse::Missing { id, ledger, until, ranges: Vec::new() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{EntryData, OwnerId};
    use wire::bookie::EntryRange;

    fn add(seq: u64) -> BookieRequest {
        let id = RequestId::new(OwnerId(20), seq);
        let ledger = LedgerId(7);
        let entry = EntryId(3);
        BookieRequest::Add {
            id,
            ledger,
            entry,
            lac: EntryId::NONE,
            recovery: false,
            cached: false,
            data: EntryData::default(),
        }
    }

    #[test]
    fn requests_to_a_lost_node_complete_once_with_an_unknown_outcome() {
        let mut requests = PeerRequests::default();
        let node = NodeId(2);
        for seq in 1..=3 {
            requests.record_sent(node, &add(seq));
        }
        let id = RequestId::new(OwnerId(20), 4);
        let range = EntryRange { first: EntryId(5), end: EntryId(9) };
        requests.record_sent(node, &BookieRequest::Missing { id, ledger: LedgerId(7), range });
        requests.record_sent(node, &BookieRequest::Delete { id: RequestId::new(OwnerId(20), 9), ledger: LedgerId(7) });
        requests.record_response(node, RequestId::new(OwnerId(20), 1));
        let unsent = requests.fail_unsent(node, RequestId::new(OwnerId(20), 2));
        assert!(matches!(unsent, Some(BookieResponse::Added { outcome: AddOutcome::Unknown, .. })));
        let lost = requests.fail_all(node);
        assert_eq!(lost.len(), 2);
        assert_eq!(lost[0].id(), RequestId::new(OwnerId(20), 3));
        let has_result =
            matches!(&lost[1], BookieResponse::Missing { until, ranges, .. } if until.0 > 5 || !ranges.is_empty());
        assert!(!has_result, "{:?}", lost[1]);
        assert!(requests.fail_all(node).is_empty());
    }

    #[test]
    fn i1_tracked_requests_per_node_are_bounded() {
        let mut requests = PeerRequests::default();
        for seq in 0..=REQUESTS_MAX as u64 {
            requests.record_sent(NodeId(2), &add(seq));
        }
        assert_eq!(requests.fail_all(NodeId(2)).len(), REQUESTS_MAX, "I1");
    }
}
