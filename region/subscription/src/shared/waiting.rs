//! Reads and sends the entries of the replay queue.

use super::{ActiveRead, Progress, Shared};
use crate::capacity::ReadBudget;
use crate::chunks::Source;
use crate::deliver::DispatchCtx;
use crate::due;
use crate::env::Env;
use crate::pace::{READ_ENTRIES_MAX, spend};
use base::Position;
use managed::{Entry, Read};

impl Shared {
    /// Reads and offers waiting entries group by group.
    pub(super) fn send_waiting(
        &mut self,
        waiting: Vec<Position>,
        budget: ReadBudget,
        cx: &mut DispatchCtx<'_>,
        env: &mut Env<'_>,
        left: &mut u32,
    ) -> Progress {
        for group in read_groups(&waiting) {
            // The next step, or the end of the call, handles each of these causes.
            if *left == 0 || self.is_full(cx.options, cx.consumers) {
                return Progress::Continue;
            }
            let may_continue = self.pace.check_limit(env);
            if !may_continue {
                return Progress::Continue;
            }

            spend(left, group.len());
            let (Some(first), Some(last)) = (group.first(), group.last()) else { continue };
            let span = u32::try_from(last.entry.0 - first.entry.0 + 1).unwrap_or(u32::MAX);
            let entries_max = span.min(READ_ENTRIES_MAX);
            match env.read(cx.id, *first, entries_max, budget.bytes) {
                Read::Ready(entries) => {
                    self.offer_group(group, &entries, cx, env);
                    // After a short read, later groups must not overtake the rest of this one.
                    if entries.last().is_some_and(|entry| entry.position < *last) {
                        return Progress::Continue;
                    }
                }
                Read::Pending(read) => {
                    debug_assert!(self.reading.is_none(), "Shared I4: a second read in flight");
                    self.reading = Some(ActiveRead::Replay(read, group.to_vec()));
                    return Progress::Wait;
                }
                Read::AtTail => self.offer_group(group, &[], cx, env),
                Read::Busy => {
                    self.pace.wait_for_log(env.now.mono);
                    return Progress::Wait;
                }
            }
        }
        Progress::Continue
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
        // It may have been acknowledged while the read was in flight.
        let Some(slot) = self.replay.slot(entry.position) else { return };
        if cx.is_filter_busy() {
            return;
        }
        let Some(unacked) = cx.unacked(env, entry) else {
            self.dequeue(entry.position);
            return;
        };
        if let Some(key) = self.choose(slot, Source::Replay(entry.position), cx, env) {
            // An entry is never both waiting and pending (`shared` I1).
            self.dequeue(entry.position);
            self.send_to(key, slot, entry, unacked, cx, env);
        }
    }
}

/// Splits ascending positions into groups that one read each can fetch.
fn read_groups(positions: &[Position]) -> impl Iterator<Item = &[Position]> + '_ {
    positions.chunk_by(|a, b| due::is_near(*a, *b))
}
