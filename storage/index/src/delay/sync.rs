//! Sends cancellations and reschedules to another region, on the topic's replication link.
//!
//! Edits are state, not operations: a cancellation beats every reschedule, and the latest reschedule beats the others, so they may
//! be repeated and reordered. A sender therefore stores nothing. It sends all edits whenever a link opens, and each new one at once.
//!
//! **Invariants**
//! - I1  one page is in flight, and it is repeated until the region confirms that it is durable.
//! - I2  an edit whose entry has not reached the region yet is sent again later, and holds back no other.
//! - I3  versions that predate these frames discard them without an alarm.

use crate::codec::{put_position, take_position};
use crate::delay::index::{DelayIndex, Edit, Reschedule};
use crate::delay::snapshot::list;
use base::{Backoff, Mono, Position};
use bytes::{Buf, BufMut};
use std::collections::BTreeSet;

/// The prefix of the control frames in `replicator/link/src/cursors/control.rs`, which leave the kinds below unused (I3).
const PREFIX: [u8; 6] = [2, 0xff, 0xff, 0xff, 0xff, 0x0f];
const KIND_EDITS: u8 = 0x40;
const KIND_CONFIRMED: u8 = 0x41;

const PAGE_EDITS: usize = 512;
/// With more edits queued than this, all edits are sent again instead.
const QUEUED_MAX: usize = 16_384;
const RETRY: Backoff = Backoff::from_millis(250, 32_000);
/// A region that is connected and ignores this many pages runs an older version.
const IGNORED_MAX: u32 = 12;

/// A frame about edits. Positions are those in the region where the entry was published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EditFrame {
    Edits {
        request: u64,
        edits: Vec<(Position, Edit)>,
    },
    /// The edits are durable, except those of the `missing` entries (I2).
    Confirmed {
        request: u64,
        missing: Vec<Position>,
    },
}

impl EditFrame {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = PREFIX.to_vec();
        match self {
            Self::Edits { request, edits } => {
                out.put_u8(KIND_EDITS);
                [*request, edits.len() as u64].into_iter().for_each(|number| out.put_u64(number));
                for (origin, edit) in edits {
                    put_position(&mut out, *origin);
                    out.put_u8(u8::from(*edit != Edit::Cancelled));
                    if let Edit::Rescheduled(moved) = edit {
                        [moved.changed_ms, moved.due_ms, moved.original_ms].into_iter().for_each(|ms| out.put_u64(ms));
                    }
                }
            }
            Self::Confirmed { request, missing } => {
                out.put_u8(KIND_CONFIRMED);
                [*request, missing.len() as u64].into_iter().for_each(|number| out.put_u64(number));
                missing.iter().for_each(|origin| put_position(&mut out, *origin));
            }
        }
        out
    }

    /// `None` for any other frame.
    pub fn decode(frame: &[u8]) -> Option<Self> {
        let input = &mut frame.strip_prefix(&PREFIX[..])?;
        let kind = input.try_get_u8().ok()?;
        let request = input.try_get_u64().ok()?;
        match kind {
            KIND_EDITS => {
                Some(Self::Edits { request, edits: list(input, |input| Some((take_position(input)?, edit(input)?)))? })
            }
            KIND_CONFIRMED => Some(Self::Confirmed { request, missing: list(input, take_position)? }),
            _ => None,
        }
    }
}

fn edit(input: &mut &[u8]) -> Option<Edit> {
    if input.try_get_u8().ok()? == 0 {
        return Some(Edit::Cancelled);
    }
    let mut next = || input.try_get_u64().ok();
    Some(Edit::Rescheduled(Reschedule { changed_ms: next()?, due_ms: next()?, original_ms: next()? }))
}

/// A wait that doubles while there is no progress.
#[derive(Clone, Copy, Debug, Default)]
struct RetryTimer {
    attempts: u32,
    until: Option<Mono>,
}

impl RetryTimer {
    fn start(&mut self, now: Mono) {
        self.until = Some(now + RETRY.record_failure(&mut self.attempts));
    }
}

/// The edits that one region has not confirmed, by local position.
#[derive(Debug)]
pub struct EditSender {
    link: Option<u64>,
    /// Where the pass over all edits continues.
    pass: Option<Position>,
    queued: BTreeSet<Position>,
    /// The local and the origin positions of the page in flight.
    in_flight: Vec<(Position, Position)>,
    request: u64,
    resend: RetryTimer,
    /// Their entries are missing in the region; `None` if there were too many to remember.
    deferred: Option<BTreeSet<Position>>,
    undefer: RetryTimer,
    /// When the page in flight was taken, if no edit was left for a later page.
    last_page_at: Option<Mono>,
    /// The region has all edits that were made before this time.
    confirmed_before: Option<Mono>,
}

impl Default for EditSender {
    fn default() -> Self {
        Self {
            link: None,
            pass: Some(Position::EARLIEST),
            queued: BTreeSet::new(),
            in_flight: Vec::new(),
            request: 0,
            resend: RetryTimer::default(),
            deferred: Some(BTreeSet::new()),
            undefer: RetryTimer::default(),
            last_page_at: None,
            confirmed_before: None,
        }
    }
}

impl EditSender {
    /// Records a new edit.
    pub fn queue(&mut self, position: Position) {
        self.queued.insert(position);
        if self.queued.len() > QUEUED_MAX {
            self.queued = BTreeSet::new();
            self.pass = Some(Position::EARLIEST);
        }
    }

    /// No edit before this position still has to be sent or confirmed; `None` if none has, or the region ignores them.
    pub fn first_unconfirmed(&self) -> Option<Position> {
        let in_flight = self.in_flight.iter().map(|(local, _)| *local);
        // An entry that is not replicated to the region stays missing, so deferred edits count only for some attempts.
        let deferred = self.deferred.as_ref().map_or(Some(Position::EARLIEST), |deferred| deferred.first().copied());
        let deferred = deferred.filter(|_| self.undefer.attempts < IGNORED_MAX);
        let first = in_flight.chain(deferred).chain(self.pass).chain(self.queued.first().copied()).min();
        first.filter(|_| self.resend.attempts < IGNORED_MAX)
    }

    /// Whether the region has all edits that were made until this time. Later ones may still be on their way.
    pub fn has_confirmed(&self, until: Mono) -> bool {
        self.confirmed_before > Some(until) || self.first_unconfirmed().is_none()
    }

    fn has_deferred(&self) -> bool {
        self.deferred.as_ref().is_none_or(|deferred| !deferred.is_empty())
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        base::earliest(self.resend.until, self.undefer.until).filter(|_| self.link.is_some())
    }

    /// The frame to send on the open `link`, if any is due. Edits for which `origin_of` gives nothing are skipped.
    pub fn poll(
        &mut self,
        link: Option<u64>,
        index: &DelayIndex,
        mut origin_of: impl FnMut(Position) -> Option<Position>,
        now: Mono,
    ) -> Option<EditFrame> {
        if link.is_some() && link != self.link {
            *self = Self { request: self.request, queued: std::mem::take(&mut self.queued), ..Self::default() };
        }
        self.link = link;
        link?;
        if self.undefer.until.take_if(|at| *at <= now).is_some() {
            match self.deferred.replace(BTreeSet::new()) {
                Some(deferred) => self.queued.extend(deferred),
                None => self.pass = self.pass.or(Some(Position::EARLIEST)),
            }
        }
        if self.resend.until.is_some_and(|at| now < at) {
            return None; // I1
        }
        if self.in_flight.is_empty() {
            let page = self.take_page(index);
            self.in_flight = page.into_iter().filter_map(|local| Some((local, origin_of(local)?))).collect();
            self.request += u64::from(!self.in_flight.is_empty());
            let is_last_page = self.pass.is_none() && self.queued.is_empty() && !self.has_deferred();
            self.last_page_at = is_last_page.then_some(now);
        }
        if self.in_flight.is_empty() {
            self.resend.until = (self.pass.is_some() || !self.queued.is_empty()).then_some(now);
            return None;
        }
        self.resend.start(now);
        let edits = self.in_flight.iter().filter_map(|(local, origin)| Some((*origin, index.edit_of(*local)?)));
        Some(EditFrame::Edits { request: self.request, edits: edits.collect() })
    }

    fn take_page(&mut self, index: &DelayIndex) -> Vec<Position> {
        let mut page: Vec<Position> = std::iter::from_fn(|| self.queued.pop_first()).take(PAGE_EDITS).collect();
        while let Some(from) = self.pass.filter(|_| page.len() < PAGE_EDITS) {
            let next = index.next_edited(from);
            self.pass = next.map(Position::next);
            page.extend(next);
        }
        page
    }

    pub fn handle_confirmed(&mut self, request: u64, missing: &[Position], now: Mono) {
        if request != self.request || self.in_flight.is_empty() {
            return;
        }
        let missing: BTreeSet<&Position> = missing.iter().collect();
        let again = self.in_flight.drain(..).filter(|(_, origin)| missing.contains(origin)).map(|(local, _)| local);
        self.deferred.iter_mut().zip([again]).for_each(|(deferred, again)| deferred.extend(again)); // I2
        self.deferred.take_if(|deferred| deferred.len() > QUEUED_MAX);
        self.resend = RetryTimer::default();
        if missing.is_empty() {
            self.confirmed_before = self.confirmed_before.max(self.last_page_at);
        }
        match self.undefer.until {
            None if missing.is_empty() => self.undefer.attempts = 0,
            None => self.undefer.start(now),
            Some(_) => (),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    fn at(entry: i64) -> Position {
        Position::new(LedgerId(7), entry)
    }

    fn page(sender: &mut EditSender, link: u64, index: &DelayIndex, now: Mono) -> Option<(u64, Vec<Position>)> {
        let frame = sender.poll(Some(link), index, Some, now)?;
        assert_eq!(EditFrame::decode(&frame.encode()).as_ref(), Some(&frame));
        let EditFrame::Edits { request, edits } = frame else { panic!("{frame:?}") };
        Some((request, edits.into_iter().map(|(position, _)| position).collect()))
    }

    #[test]
    fn pages_are_repeated_until_confirmed_and_missing_entries_hold_back_no_others() {
        let mut index = DelayIndex::default();
        let mut sender = EditSender::default();
        let now = Mono(0);
        (0..600).for_each(|entry| index.cancel(at(entry)));
        assert!(index.reschedule(at(600), 5, 9, 1));
        let (request, first) = page(&mut sender, 1, &index, now).unwrap();
        assert_eq!(page(&mut sender, 1, &index, now), None, "I1");
        let now = sender.next_deadline().unwrap();
        assert_eq!(page(&mut sender, 1, &index, now), Some((request, first)));
        sender.handle_confirmed(request, &[at(3)], now);
        let (request, second) = page(&mut sender, 1, &index, now).unwrap();
        assert_eq!((second, sender.first_unconfirmed()), ((512..=600).map(at).collect(), Some(at(3))), "I2");
        sender.handle_confirmed(request, &[], now);
        assert_eq!((page(&mut sender, 1, &index, now), sender.first_unconfirmed()), (None, Some(at(3))));
        let now = sender.next_deadline().unwrap();
        let (request, again) = page(&mut sender, 1, &index, now).unwrap();
        assert_eq!(again, [at(3)]);
        sender.handle_confirmed(request, &[], now);
        assert_eq!((sender.next_deadline(), sender.first_unconfirmed()), (None, None));
        assert_eq!(page(&mut sender, 2, &index, now).unwrap().1.len(), PAGE_EDITS, "a new link gets everything");
    }

    #[test]
    fn an_edit_counts_as_confirmed_while_later_ones_are_in_flight_but_not_while_its_entry_is_missing() {
        let mut index = DelayIndex::default();
        let mut sender = EditSender::default();
        let mut cancel = |entry: i64, sender: &mut EditSender| {
            index.cancel(at(entry));
            sender.queue(at(entry));
            page(sender, 1, &index, Mono(10 * entry.cast_unsigned())).unwrap().0
        };
        let request = cancel(1, &mut sender);
        assert!(!sender.has_confirmed(Mono(9)));
        sender.handle_confirmed(request, &[], Mono(11));

        let request = cancel(2, &mut sender);
        assert!(sender.has_confirmed(Mono(9)));
        assert!(!sender.has_confirmed(Mono(19)));
        sender.handle_confirmed(request, &[at(2)], Mono(21));

        let request = cancel(3, &mut sender);
        sender.handle_confirmed(request, &[], Mono(31));
        assert!(!sender.has_confirmed(Mono(19)));
    }

    #[test]
    fn an_entry_that_never_arrives_stops_counting_as_unconfirmed() {
        let mut index = DelayIndex::default();
        let mut sender = EditSender::default();
        let mut now = Mono(0);
        index.cancel(at(0));
        for _ in 0..IGNORED_MAX {
            assert!(sender.first_unconfirmed().is_some());
            let (request, _) = page(&mut sender, 1, &index, now).unwrap();
            sender.handle_confirmed(request, &[at(0)], now);
            now = sender.next_deadline().unwrap();
        }
        assert_eq!(sender.first_unconfirmed(), None);
    }

    #[test]
    fn edits_give_the_same_result_in_any_order() {
        let moved = |changed_ms, due_ms| Edit::Rescheduled(Reschedule { changed_ms, due_ms, original_ms: 1 });
        let edits = [moved(1, 90), moved(2, 50), moved(2, 40), Edit::Cancelled];
        for (count, winner) in [(3, edits[1]), (4, Edit::Cancelled)] {
            for first in 0..count {
                let mut index = DelayIndex::default();
                (0..count).for_each(|n| _ = index.merge(at(0), edits[(first + n) % count]));
                assert_eq!(index.edit_of(at(0)), Some(winner));
                assert!(edits[..count].iter().all(|edit| !index.merge(at(0), *edit)));
            }
        }
    }
}
