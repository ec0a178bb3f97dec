//! Reads and sends the entries of the replay queue.

use super::{ActiveRead, Shared};
use crate::capacity::ReadBudget;
use crate::chunks::Source;
use crate::deliver::DispatchCtx;
use crate::due;
use crate::env::Env;
use crate::pace::READ_ENTRIES_MAX;
use base::Position;
use managed::{Entry, Read};

impl Shared {
    /// Reads and offers waiting entries group by group; false if a read is in flight or the log is busy.
    pub(super) fn send_waiting(
        &mut self,
        waiting: Vec<Position>,
        budget: ReadBudget,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
        left: &mut u32,
    ) -> bool {
        for group in read_groups(&waiting) {
            if *left == 0 || self.is_full(cx.options, cx.consumers) || !self.pace.may_continue(env) {
                return true; // The next step, or the end of the call, handles the cause.
            }
            *left = left.saturating_sub(u32::try_from(group.len()).unwrap_or(u32::MAX));
            let (Some(first), Some(last)) = (group.first(), group.last()) else { continue };
            let span = u32::try_from(last.entry.0 - first.entry.0 + 1).unwrap_or(u32::MAX);
            let entries_max = span.min(READ_ENTRIES_MAX);
            match env.read(cx.id, *first, entries_max, budget.bytes) {
                Read::Ready(entries) => {
                    self.offer_group(group, &entries, cx, env);
                    // After a short read, later groups must not overtake the rest of this one.
                    if entries.last().is_some_and(|entry| entry.position < *last) {
                        return true;
                    }
                }
                Read::Pending(read) => {
                    self.reading = Some(ActiveRead::Replay(read, group.to_vec()));
                    return false;
                }
                Read::AtTail => self.offer_group(group, &[], cx, env),
                Read::Busy => {
                    self.pace.wait_for_log(env.now.mono);
                    return false;
                }
            }
        }
        true
    }

    /// Offers the entries read for the positions in `group`. Positions that the read skipped are no longer in the log.
    pub(super) fn offer_group(
        &mut self,
        group: &[Position],
        entries: &[Entry],
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
    ) {
        let end = entries.last().map_or(Position::LATEST, |entry| entry.position);
        let mut found = entries.iter().peekable();
        for position in group.iter().filter(|position| **position <= end) {
            while found.peek().is_some_and(|entry| entry.position < *position) {
                found.next();
            }
            match found.peek() {
                Some(entry) if entry.position == *position => self.offer_waiting(entry, cx, env),
                _ => {
                    self.dequeue(*position);
                    self.route.resolve(*position, &self.replay);
                }
            }
        }
    }

    /// Sends one waiting entry if it may go now.
    fn offer_waiting(&mut self, entry: &Entry, cx: &mut DispatchCtx<'_>, env: &mut Env<'_>) {
        let Some(slot) = self.replay.slot(entry.position).filter(|_| !cx.is_filter_busy()) else { return };
        let Some(unacked) = cx.unacked(env, entry) else {
            self.dequeue(entry.position);
            return;
        };
        if let Some(key) = self.choose(slot, Source::Replay(entry.position), cx, env) {
            self.dequeue(entry.position);
            self.send_to(key, slot, entry, unacked, cx, env);
        }
    }
}

/// Splits ascending positions into groups that one read each can fetch.
fn read_groups(positions: &[Position]) -> impl Iterator<Item = &[Position]> + '_ {
    positions.chunk_by(|a, b| due::is_near(*a, *b))
}
