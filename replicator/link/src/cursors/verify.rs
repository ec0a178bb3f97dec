//! Comparison of two regions' acknowledgements, for `geo verify`.
//!
//! One region exports all of its acks ([`ReplicatedCursor::full_state`]); another reports which of those entries it stores and
//! has not acknowledged ([`ReplicatedCursor::diff`]). Both are read-only.
//!
//! **Invariants**
//! - I1  only entries stored here count: one that has not arrived yet or was trimmed is no difference.

use crate::cursors::inbox::AckInbox;
use crate::cursors::replicated_cursor::ReplicatedCursor;
use crate::cursors::view::{CursorView, last_entry_of};
use crate::cursors::{AckSync, AckedSet};
use base::Position;
use std::ops::Range;

/// The acks of another region that this region lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckDiff {
    /// One region has a later seek, so the sets are not comparable.
    DifferentEpoch,
    Entries {
        count: u64,
        /// The local position of the first such entry.
        first: Option<Position>,
    },
}

impl<R: Ord + Clone> ReplicatedCursor<R> {
    /// Everything that is acknowledged here; beyond the mark-delete, only what is in `page`.
    pub fn full_state(&self, subscription: &str, page: Range<Position>, view: &impl CursorView) -> AckSync {
        AckSync {
            subscription: subscription.to_owned(),
            epoch_state: self.epoch_state().clone(),
            seq: 0,
            wants_floors: false,
            up_to: self.own_up_to(view),
            acked: self.acks_above(&[], page, view),
        }
    }

    /// Compares another region's full state with the acks here.
    pub fn diff(&self, remote: &AckSync, view: &impl CursorView) -> AckDiff {
        if remote.epoch_state.epoch != self.epoch_state().epoch {
            return AckDiff::DifferentEpoch;
        }
        let mut inbox = AckInbox::default();
        inbox.try_add(&remote.acked);
        if let Some(up_to) = remote.up_to {
            inbox.add_range(up_to, &[]);
        }
        let remote = inbox.take_ready(self.own(), view);
        let ends = remote.ranges().flat_map(|(ledger, start, end)| [start, end].map(|at| Position::new(ledger, at)));
        let ends = ends.chain(remote.partial().map(|(position, _)| position));
        let (low, high) =
            ends.fold((Position::LATEST, Position::EARLIEST), |(low, high), at| (low.min(at), high.max(at)));
        let mark_delete = view.mark_delete();
        let here = view.individual_acks(low..high.next());
        let mut count = 0;
        let mut first = None;
        for (ledger, start, end) in remote.ranges() {
            let Some(last) = last_entry_of(view, ledger) else { continue }; // I1
            let start = if ledger == mark_delete.ledger { start.max(mark_delete.entry.0 + 1) } else { start };
            let end = end.min(last);
            if ledger < mark_delete.ledger || start > end {
                continue;
            }
            let (unacked, at) = here.unacked_within(ledger, start, end);
            count += unacked;
            first = first.or(at);
        }
        for (position, left) in
            remote.partial().filter(|(position, _)| *position > mark_delete && view.contains(*position))
        {
            if here.has_more_unacked(position, left) {
                count += 1;
                first = Some(first.map_or(position, |first: Position| first.min(position)));
            }
        }
        AckDiff::Entries { count, first }
    }
}

impl AckedSet {
    /// How many entries of a range are not wholly acknowledged, and the first of them.
    fn unacked_within(&self, ledger: base::LedgerId, start: i64, end: i64) -> (u64, Option<Position>) {
        let all = end.abs_diff(start) + 1;
        let Some(set) = self.of_ledger(ledger) else { return (all, Some(Position::new(ledger, start))) };
        let unacked = all - set.count_within(start, end);
        let mut at = start;
        while let Some((_, last)) = set.range_of(at) {
            at = last + 1;
        }
        (unacked, (unacked > 0).then_some(Position::new(ledger, at)))
    }

    /// Whether a batch has messages that are unacknowledged here and acknowledged in the other region.
    fn has_more_unacked(&self, position: Position, there: &[i64]) -> bool {
        if self.contains(position) {
            return false;
        }
        let here = self.partial_at(position);
        // Partially acknowledged there, not at all here.
        let Some(here) = here else { return true };
        here.iter().enumerate().any(|(at, word)| word & !there.get(at).copied().unwrap_or(0) != 0)
    }
}
