//! Whether two regions have acknowledged the same, for operators who compare them.
//!
//! **What**  One region says all that it has acknowledged, as it would tell somebody who knows nothing ([`SharedCursor::whole`]); another
//! one says what of that is here and not acknowledged ([`SharedCursor::lacks`]). Neither changes anything.
//!
//! **Invariants**
//! - I1  only entries that stand here count: what is not here yet, or not any more, is lacked by nobody.

use crate::inbox::Inbox;
use crate::shared::{CursorView, SharedCursor, last_entry_of};
use crate::{Acked, Told};
use base::Position;
use std::ops::Range;

/// What a region has not acknowledged of what another one has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lacking {
    /// One of the two follows a later seek: their sets say nothing of each other.
    Moved,
    Entries {
        count: u64,
        /// Its place here.
        first: Option<Position>,
    },
}

impl<R: Ord + Clone> SharedCursor<R> {
    /// Everything that is acknowledged here; beyond the mark-delete, only what is in `page`.
    pub fn whole(&self, subscription: &str, page: Range<Position>, view: &impl CursorView) -> Told {
        Told {
            subscription: subscription.to_owned(),
            standing: self.standing().clone(),
            number: 0,
            asks: false,
            up_to: self.own_up_to(view),
            acked: self.lacking(&[], page, view),
        }
    }

    /// What of another region's whole set is not acknowledged here.
    pub fn lacks(&self, told: &Told, view: &impl CursorView) -> Lacking {
        if told.standing.epoch != self.standing().epoch {
            return Lacking::Moved;
        }
        let mut inbox = Inbox::default();
        inbox.take(&told.acked);
        if let Some(up_to) = told.up_to {
            inbox.pass(up_to, &[]);
        }
        let told = inbox.take_ready(self.own(), view);
        let ends = told.ranges().flat_map(|(ledger, start, end)| [start, end].map(|at| Position::new(ledger, at)));
        let ends = ends.chain(told.parts().map(|(position, _)| position));
        let (low, high) =
            ends.fold((Position::LATEST, Position::EARLIEST), |(low, high), at| (low.min(at), high.max(at)));
        let (mark_delete, here) = (view.mark_delete(), view.beyond(low..high.next()));
        let (mut count, mut first) = (0, None);
        for (ledger, start, end) in told.ranges() {
            let Some(last) = last_entry_of(view, ledger) else { continue }; // I1
            let start = if ledger == mark_delete.ledger { start.max(mark_delete.entry.0 + 1) } else { start };
            let end = end.min(last);
            if ledger < mark_delete.ledger || start > end {
                continue;
            }
            let (open, at) = here.open_within(ledger, start, end);
            count += open;
            first = first.or(at);
        }
        for (position, left) in told.parts().filter(|(position, _)| *position > mark_delete && view.holds(*position)) {
            if here.has_more_left(position, left) {
                count += 1;
                first = Some(first.map_or(position, |first: Position| first.min(position)));
            }
        }
        Lacking::Entries { count, first }
    }
}

impl Acked {
    /// How many entries of a range are not wholly acknowledged, and the first of them.
    fn open_within(&self, ledger: base::LedgerId, start: i64, end: i64) -> (u64, Option<Position>) {
        let all = end.abs_diff(start) + 1;
        let Some(set) = self.of_ledger(ledger) else { return (all, Some(Position::new(ledger, start))) };
        let open = all - set.count_within(start, end);
        let mut at = start;
        while let Some((_, last)) = set.range_of(at) {
            at = last + 1;
        }
        (open, (open > 0).then_some(Position::new(ledger, at)))
    }

    /// Whether more of a batch is left here than in another region.
    fn has_more_left(&self, position: Position, there: &[i64]) -> bool {
        if self.contains(position) {
            return false;
        }
        let here = self.part(position);
        // Nothing of it is acknowledged here, and something there.
        let Some(here) = here else { return true };
        here.iter().enumerate().any(|(at, word)| word & !there.get(at).copied().unwrap_or(0) != 0)
    }
}
