//! Search for the next readable entry after one that is unreadable on every replica.
//!
//! All bookies of the fragment are queried in parallel for their missing entries. A bookie that does not respond by the deadline
//! counts as empty; entries that only it has must wait until it is back.
//!
//! **Invariants**
//! - I1  an entry is skipped only if every bookie that responded reported it as missing.

use super::RepairEffects;
use crate::{LedgerEffect, RequestIds};
use base::{EntryId, LedgerId, Mono, NodeId, RequestId};
use wire::bookie::{BookieRequest, EntryRange};

#[derive(Debug)]
pub(super) struct Search {
    range: EntryRange,
    pending: Vec<(RequestId, NodeId)>,
    /// The first entry of the range that some bookie has; the range's end if there is none.
    found: EntryId,
    deadline: Mono,
}

impl Search {
    pub(super) fn start(
        ledger: LedgerId,
        range: EntryRange,
        bookies: impl Iterator<Item = NodeId>,
        deadline: Mono,
        ids: &mut RequestIds,
        fx: &mut RepairEffects,
    ) -> Self {
        let mut pending = Vec::new();
        for to in bookies {
            let id = ids.allocate();
            fx.push(LedgerEffect::Bookie { to, request: BookieRequest::Missing { id, ledger, range } });
            pending.push((id, to));
        }
        Self { range, pending, found: range.end, deadline }
    }

    /// Handles one bookie's missing entries up to `until`. A response that covers nothing is ignored.
    pub(super) fn handle_missing(&mut self, id: RequestId, until: EntryId, missing: &[EntryRange]) {
        let waits = self.pending.iter().position(|(sent, _)| *sent == id);
        let Some(index) = waits else { return };
        self.pending.swap_remove(index);
        if until <= self.range.first {
            return;
        }
        let mut has = self.range.first;
        for range in missing.iter().take_while(|range| range.end <= until) {
            if range.first > has {
                break;
            }
            has = has.max(range.end);
        }
        assert!(has <= until, "Search I1: {has} is above {until}, where the response ends");
        self.found = self.found.min(has);
    }

    pub(super) fn is_done(&self) -> bool {
        self.pending.is_empty()
    }

    pub(super) fn found(&self) -> EntryId {
        self.found
    }

    pub(super) fn deadline(&self) -> Mono {
        self.deadline
    }

    /// The bookies that have not responded.
    pub(super) fn unresponsive(&self) -> impl Iterator<Item = NodeId> {
        self.pending.iter().map(|(_, node)| *node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{Effects, OwnerId};

    /// The end of the range that a response covers, and the missing entries in it.
    type MissingResponse<'a> = (i64, &'a [EntryRange]);

    fn range(first: i64, end: i64) -> EntryRange {
        EntryRange { first: EntryId(first), end: EntryId(end) }
    }

    #[test]
    fn i1_the_first_entry_on_any_bookie_is_found() {
        let table: [(&[MissingResponse<'_>], i64); 6] = [
            (&[(20, &[range(5, 20)]), (20, &[range(5, 9), range(12, 20)])], 9),
            (&[(20, &[range(5, 20)]), (20, &[range(5, 20)])], 20),
            (&[(20, &[range(7, 20)]), (20, &[range(5, 20)])], 5),
            (&[(5, &[]), (20, &[range(5, 8)])], 8),
            (&[(5, &[]), (5, &[])], 20),
            // A page that ends inside a missing range: the search continues from there.
            (&[(11, &[range(5, 11)]), (20, &[range(5, 20)])], 11),
        ];
        for (responses, found) in table {
            let mut ids = RequestIds::new(OwnerId(1), 1);
            let mut fx = Effects::new();
            let bookies = [NodeId(1), NodeId(2)].into_iter();
            let mut search = Search::start(LedgerId(1), range(5, 20), bookies, Mono(9), &mut ids, &mut fx);
            for (effect, (until, missing)) in fx.take().into_iter().zip(responses) {
                let LedgerEffect::Bookie { request, .. } = effect else { panic!("{effect:?}") };
                assert!(!search.is_done());
                search.handle_missing(request.id(), EntryId(*until), missing);
            }
            assert!(search.is_done());
            assert_eq!(search.found().0, found, "Search I1");
        }
    }
}
