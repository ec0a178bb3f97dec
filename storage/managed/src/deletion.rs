//! Deletion of unreferenced ledgers from their bookies.
//!
//! A delete request is retried a bounded number of times. A bookie that never receives it garbage-collects the ledger when it
//! next compares its ledgers with the metadata.

use crate::ManagedEffect;
use crate::context::{Context, Fx};
use base::lazy_box::LazyBox;
use base::{LedgerId, Mono, NodeId, Now, RequestId};
use wire::bookie::BookieRequest;

/// Maximum attempts per delete request.
const ATTEMPTS_MAX: u32 = 4;
/// Trimming and the removal of a log pause while this many requests are outstanding.
const IN_FLIGHT_MAX: usize = 4096;

/// A ledger and the bookies that store it.
pub(crate) type LedgerReplicas = (LedgerId, Vec<NodeId>);

#[derive(Debug)]
struct DeleteRequest {
    id: RequestId,
    to: NodeId,
    ledger: LedgerId,
    due: Mono,
    sent: u32,
}

/// Unacknowledged delete requests.
#[derive(Debug, Default)]
pub(crate) struct LedgerDeletions {
    in_flight: LazyBox<Vec<DeleteRequest>>,
}

impl LedgerDeletions {
    /// Sends delete requests to these bookies. The ledger's metadata must already be durably deleted, so that no reader can
    /// request its entries.
    pub(crate) fn start(&mut self, now: Now, ledger: LedgerId, bookies: Vec<NodeId>, cx: &mut Context, fx: &mut Fx) {
        for to in bookies {
            let mut request = DeleteRequest { id: cx.request_id(), to, ledger, due: now.mono, sent: 0 };
            request.send(now, cx, fx);
            self.in_flight.or_default().push(request);
        }
    }

    /// Calls [`Self::start`] for each ledger.
    pub(crate) fn start_all(&mut self, now: Now, ledgers: Vec<LedgerReplicas>, cx: &mut Context, fx: &mut Fx) {
        for (ledger, bookies) in ledgers {
            self.start(now, ledger, bookies, cx, fx);
        }
    }

    pub(crate) fn handle_deleted(&mut self, id: RequestId) {
        let Some(in_flight) = self.in_flight.if_used() else { return };
        in_flight.retain(|request| request.id != id);
        if in_flight.is_empty() {
            self.in_flight = LazyBox::default();
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.in_flight.iter().map(|request| request.due).min()
    }

    pub(crate) fn on_deadline(&mut self, now: Now, cx: &Context, fx: &mut Fx) {
        let Some(in_flight) = self.in_flight.if_used() else { return };
        in_flight.retain(|request| request.due > now.mono || request.sent < ATTEMPTS_MAX);
        in_flight.iter_mut().filter(|request| request.due <= now.mono).for_each(|d| d.send(now, cx, fx));
    }

    pub(crate) fn awaits_any_of(&self, bookies: &[NodeId]) -> bool {
        self.in_flight.iter().any(|request| bookies.contains(&request.to))
    }

    /// Whether so many requests are outstanding that no more ledgers should be released.
    pub(crate) fn is_full(&self) -> bool {
        self.in_flight.len() >= IN_FLIGHT_MAX
    }

    pub(crate) fn len(&self) -> usize {
        self.in_flight.len()
    }
}

impl DeleteRequest {
    fn send(&mut self, now: Now, cx: &Context, fx: &mut Fx) {
        self.sent += 1;
        self.due = now.mono + cx.options.bookie_timeout;
        fx.push(ManagedEffect::Bookie {
            to: self.to,
            request: BookieRequest::Delete { id: self.id, ledger: self.ledger },
        });
    }
}
