//! Counting and finding the entries that a cursor has not acknowledged.

use crate::cursor_ops::CursorOps;
use base::Position;
use managed::{CursorId, ManagedLedger};

/// The `nth` (from 1) unacknowledged entry, counting queued acknowledgements as applied.
pub(crate) fn nth_left(id: CursorId, ops: &CursorOps, nth: u64, ledger: &ManagedLedger) -> Option<Position> {
    let cursor = ledger.cursor(id)?;
    let mut passed = 0;
    loop {
        let found = nth_unacked(id, nth + passed, ledger)?;
        let (up_to, each) = ops.queued();
        let up_to = up_to.unwrap_or(Position::EARLIEST).min(found);
        let each = each.take_while(|position| *position <= found).filter(|position| *position > up_to);
        let waiting = unacked_up_to(id, up_to, ledger) + each.filter(|one| !cursor.is_acked(*one)).count() as u64;
        if waiting == passed {
            return Some(found);
        }
        passed = waiting; // Monotonic and bounded by the queue, so the loop ends.
    }
}

/// The `nth` (from 1) entry that is not acknowledged.
pub fn nth_unacked(id: CursorId, nth: u64, ledger: &ManagedLedger) -> Option<Position> {
    let cursor = ledger.cursor(id)?;
    let mut left = nth.checked_sub(1)?;
    let mut at = ledger.chain().next(cursor.mark_delete());
    for (acked_in, first, last) in cursor.individually_acked() {
        let gap_end = Position::new(acked_in, first);
        let gap = if at.ledger == acked_in { first.abs_diff(at.entry.0) } else { entries_between(at, gap_end, ledger) };
        if left < gap {
            return ledger.chain().position_at(at, left);
        }
        left -= gap;
        at = Position::new(acked_in, last).next();
    }
    ledger.chain().position_at(at, left)
}

/// Entries up to `position` that are not acknowledged.
pub(crate) fn unacked_up_to(id: CursorId, position: Position, ledger: &ManagedLedger) -> u64 {
    let Some(cursor) = ledger.cursor(id) else { return 0 };
    let all = entries_between(cursor.mark_delete().next(), position.next(), ledger);
    all.saturating_sub(cursor.acked_up_to(position))
}

/// Entries at or after `from` and before `to`.
fn entries_between(from: Position, to: Position, ledger: &ManagedLedger) -> u64 {
    ledger.chain().entries_after(from.previous()).saturating_sub(ledger.chain().entries_after(to.previous()))
}
