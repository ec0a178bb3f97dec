//! Tells one other region what is acknowledged here.
//!
//! **States**  Silent (there is no link) → Asking (how far is the other region?) → Telling (first what it lacks, then what is new) →
//! Asking, when an answer fails to come or too much became new at once. Outrun: the other region follows a later seek; its
//! own words will bring that here.
//!
//! **Invariants**
//! - I1  frames leave at most [`TELL_EVERY`] after there is something to say, and not more often, unless one does not hold it all.
//! - I2  nothing depends on a frame's arrival: what is not answered within [`PATIENCE`] leads to a new question.
//! - I3  at most [`UNHEARD_MAX`] frames wait for an answer, at most [`NEWS_PIECES_MAX`] pieces to be told.

use crate::Acked;
use base::{Mono, Position};
use std::collections::BTreeMap;
use std::time::Duration;

/// How often something new is told at the most.
pub const TELL_EVERY: Duration = Duration::from_millis(100);
/// How long an answer may take.
const PATIENCE: Duration = Duration::from_secs(2);
/// How long the other region may take to tell of a later seek.
const OUTRUN_PATIENCE: Duration = Duration::from_secs(30);
const UNHEARD_MAX: usize = 16;
const NEWS_PIECES_MAX: usize = 200_000;
/// Ranges and words of batches in one frame: some 20 KiB.
const FRAME_PIECES_MAX: usize = 4_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Silent,
    /// The question goes out at this instant.
    Asking(Mono),
    Telling,
}

/// What to say now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub(crate) number: u64,
    pub(crate) asks: bool,
    pub(crate) acked: Acked,
}

/// The part of what the other region lacks that is not queued yet.
#[derive(Clone, Debug)]
pub(crate) struct CatchUp {
    /// How far the other region said it is.
    pub(crate) floors: Vec<Position>,
    pub(crate) from: Position,
}

/// Of one subscription and one region.
#[derive(Clone, Debug)]
pub(crate) struct Teller {
    phase: Phase,
    news: Acked,
    /// With the number of the last frame that must be answered first.
    catch_up: Option<(CatchUp, u64)>,
    number: u64,
    /// Number → until when an answer is waited for.
    unheard: BTreeMap<u64, Mono>,
    /// When the next news may go.
    tell_at: Mono,
    /// The number of the last frame of the initial catch-up, once that has been sent.
    sync_end: Option<u64>,
}

impl Default for Teller {
    fn default() -> Self {
        let (phase, news, unheard) = (Phase::Silent, Acked::default(), BTreeMap::new());
        Self { phase, news, catch_up: None, number: 0, unheard, tell_at: Mono(0), sync_end: None }
    }
}

impl Teller {
    /// There is a (new) link, or what was told so far is void.
    pub(crate) fn begin(&mut self, now: Mono) {
        self.ask_at(now);
    }

    fn ask_at(&mut self, at: Mono) {
        self.phase = Phase::Asking(at);
        (self.news, self.catch_up) = (Acked::default(), None);
        self.unheard.clear();
        self.sync_end = None;
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.phase == Phase::Silent
    }

    /// Whether [`Teller::add`] is of use: before the other region has said how far it is, it will be told everything anyway.
    pub(crate) fn is_telling(&self) -> bool {
        self.phase == Phase::Telling
    }

    /// Everything that is to be told has been heard.
    pub(crate) fn is_heard(&self) -> bool {
        self.is_telling() && self.news.is_empty() && self.catch_up.is_none() && self.unheard.is_empty()
    }

    /// Queues one page of a catch-up. The `rest` waits until that page is answered: a region that gets more than it can store
    /// within [`PATIENCE`] would be sent everything again and again.
    pub(crate) fn add_page(&mut self, now: Mono, page: &Acked, rest: Option<CatchUp>) {
        self.add(now, page);
        let last_frame = self.number + self.news.pieces().div_ceil(FRAME_PIECES_MAX) as u64;
        self.catch_up = rest.filter(|_| self.is_telling()).map(|rest| (rest, last_frame));
    }

    fn is_ready_for_page(&self) -> bool {
        self.catch_up.as_ref().is_some_and(|(_, last_frame)| {
            let is_sent = self.news.is_empty() || self.number >= *last_frame;
            is_sent && self.unheard.range(..=*last_frame).next().is_none()
        })
    }

    /// The rest of a catch-up, if its next page is to be queued now.
    pub(crate) fn take_due_page(&mut self, now: Mono) -> Option<CatchUp> {
        let is_due = self.tell_at <= now && self.is_ready_for_page();
        self.catch_up.take_if(|_| is_due).map(|(rest, _)| rest)
    }

    /// Whether the other region has confirmed the initial sync. Later acknowledgements may be in flight.
    pub(crate) fn is_synced(&self) -> bool {
        self.is_heard() || self.sync_end.is_some_and(|end| self.unheard.keys().all(|number| *number > end))
    }

    /// These entries were acknowledged.
    pub(crate) fn add(&mut self, now: Mono, acked: &Acked) {
        if !self.is_telling() {
            return;
        }
        self.news.merge(acked);
        if self.news.pieces() > NEWS_PIECES_MAX {
            self.ask_at(now + PATIENCE); // I3
        }
    }

    /// An answer in the present epoch, perhaps with how far the other region is. True when that was the question: what it lacks
    /// is to be added now.
    pub(crate) fn handle_heard(&mut self, number: u64, says_how_far: bool) -> bool {
        let expected = self.unheard.remove(&number).is_some();
        let answered = expected && says_how_far && !self.is_telling();
        if answered {
            self.phase = Phase::Telling;
            self.unheard.clear();
        }
        answered
    }

    /// The other region follows a later seek.
    pub(crate) fn handle_outrun(&mut self, now: Mono) {
        if self.phase != Phase::Silent {
            self.ask_at(now + OUTRUN_PATIENCE);
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        match self.phase {
            Phase::Silent => None,
            Phase::Asking(at) => Some(at),
            Phase::Telling => {
                let late = self.unheard.values().min().copied();
                let has_more = !self.news.is_empty() || self.is_ready_for_page();
                let tell = (has_more && self.unheard.len() < UNHEARD_MAX).then_some(self.tell_at);
                base::earliest(late, tell)
            }
        }
    }

    /// What is to be said now, if anything; ask again until it is nothing.
    pub(crate) fn step(&mut self, now: Mono) -> Option<Step> {
        if self.unheard.values().any(|until| *until <= now) && self.is_telling() {
            self.ask_at(now); // I2
        }
        let asks = match self.phase {
            Phase::Asking(at) if at <= now => {
                self.phase = Phase::Asking(now + PATIENCE);
                // Only the answer to the last question counts: an earlier one is of an earlier time.
                self.unheard.clear();
                true
            }
            Phase::Telling if self.tell_at <= now && !self.news.is_empty() && self.unheard.len() < UNHEARD_MAX => false,
            _ => return None,
        };
        let acked = self.news.take_pieces(FRAME_PIECES_MAX);
        self.number += 1;
        self.unheard.insert(self.number, now + PATIENCE);
        if !asks && self.news.is_empty() {
            self.tell_at = now + TELL_EVERY; // I1
            self.sync_end = self.sync_end.or_else(|| self.catch_up.is_none().then_some(self.number));
        }
        Some(Step { number: self.number, asks, acked })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    const START: Mono = Mono(1_000_000_000);

    fn one(entry: i64) -> Acked {
        let mut acked = Acked::default();
        acked.insert(LedgerId(7), entry, entry);
        acked
    }

    /// A teller whose question was answered.
    fn telling() -> Teller {
        let mut teller = Teller::default();
        teller.begin(START);
        let question = teller.step(START).unwrap();
        assert!(question.asks && teller.step(START).is_none());
        assert!(teller.handle_heard(question.number, true));
        teller
    }

    #[test]
    fn news_is_told_at_once_and_then_every_tenth_of_a_second() {
        let mut teller = telling();
        teller.add(START, &one(1));
        let first = teller.step(START).unwrap();
        assert_eq!((first.asks, first.acked), (false, one(1)));
        teller.add(START, &one(2));
        assert_eq!((teller.step(START), teller.next_deadline()), (None, Some(START + TELL_EVERY)));
        let second = teller.step(START + TELL_EVERY).unwrap();
        assert_eq!(second.acked, one(2));
        assert!(!teller.is_heard());
        assert!(!teller.handle_heard(first.number, false) && !teller.handle_heard(second.number, false));
        assert!(teller.is_heard() && teller.next_deadline().is_none(), "nobody wakes up for nothing");
    }

    #[test]
    fn what_nobody_heard_leads_to_a_new_question() {
        let mut teller = telling();
        teller.add(START, &one(1));
        teller.step(START).unwrap();
        let late = START + PATIENCE;
        assert_eq!(teller.next_deadline(), Some(late));
        assert!(teller.step(late).unwrap().asks);
        assert!(!teller.handle_heard(2, false), "too late");
        assert!(teller.step(late + PATIENCE).unwrap().asks, "asked again");
        assert!(!teller.handle_heard(3, true) && !teller.is_telling(), "the answer to an earlier question");
        assert!(teller.handle_heard(4, true));
    }

    #[test]
    fn a_large_set_goes_in_several_frames_at_once_and_no_more_than_may_wait_for_answers() {
        let mut teller = telling();
        let mut much = Acked::default();
        (0..100_000).for_each(|entry| much.insert(LedgerId(7), entry * 2, entry * 2));
        teller.add(START, &much);
        let frames: Vec<Step> = std::iter::from_fn(|| teller.step(START)).collect();
        assert_eq!(frames.len(), UNHEARD_MAX);
        assert!(frames.iter().all(|frame| frame.acked.pieces() == FRAME_PIECES_MAX));
        teller.handle_heard(frames[0].number, false);
        assert!(teller.step(START).is_some());
        teller.add(START, &{
            let mut more = Acked::default();
            (0..200_000).for_each(|entry| more.insert(LedgerId(9), entry * 2, entry * 2));
            more
        });
        assert!(
            !teller.is_telling() && teller.next_deadline() == Some(START + PATIENCE),
            "too much: it asks again later"
        );
    }

    #[test]
    fn the_next_page_of_a_catch_up_waits_for_the_answer_to_the_last_one_but_not_for_later_frames() {
        let (mut teller, later) = (telling(), START + TELL_EVERY);
        teller.add_page(START, &one(1), Some(CatchUp { floors: Vec::new(), from: Position::EARLIEST }));
        let page = teller.step(START).unwrap();
        assert!(teller.take_due_page(later).is_none());
        assert_eq!(teller.next_deadline(), Some(START + PATIENCE));
        teller.add(later, &one(9));
        teller.step(later).unwrap();
        teller.handle_heard(page.number, false);
        assert_eq!(teller.next_deadline(), Some(later + TELL_EVERY));
        assert!(teller.take_due_page(later + TELL_EVERY).is_some());
    }

    #[test]
    fn the_initial_sync_ends_with_its_last_page_while_later_frames_are_in_flight() {
        let (mut teller, later) = (telling(), START + TELL_EVERY);
        teller.add_page(START, &one(1), Some(CatchUp { floors: Vec::new(), from: Position::EARLIEST }));
        let first = teller.step(START).unwrap();
        teller.handle_heard(first.number, false);
        assert!(!teller.is_synced() && teller.take_due_page(later).is_some());
        teller.add_page(later, &one(3), None);
        let last = teller.step(later).unwrap();
        teller.add(later, &one(5));
        assert!(teller.step(later + TELL_EVERY).is_some() && !teller.is_synced());
        teller.handle_heard(last.number, false);
        assert!(teller.is_synced() && !teller.is_heard());
    }

    #[test]
    fn without_a_link_nothing_is_said() {
        let mut teller = Teller::default();
        teller.add(START, &one(1));
        assert!(teller.next_deadline().is_none() && teller.step(START + PATIENCE).is_none());
    }
}
