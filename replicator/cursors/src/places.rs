//! Regions tell each other where they have the entries of others, so that a message id of one is understood in another, also when
//! the first is gone.
//!
//! **States**  of what one region is told: unknown (it is asked how far it knows) → heard up to a place → under way → heard.
//!
//! **Invariants**
//! - I1  one frame is under way at a time, and what follows it waits for [`TELL_EVERY`]; without an answer it is said again.

use crate::number::{put, put_position, take, take_count, take_position};
use crate::{FrameError, NameIndex};
use base::{Mono, Position};
use std::time::Duration;

/// Tells these frames from those about subscriptions, which begin with another number.
pub(crate) const FORMAT: u64 = 2;
/// How often places are told.
const TELL_EVERY: Duration = Duration::from_secs(1);
/// How long an answer may take; each time that none comes, twice as long as before, so that a region that does not know these frames
/// costs nothing.
const PATIENCE: Duration = Duration::from_secs(5);
const PATIENCE_MAX: Duration = Duration::from_secs(3600);
/// Runs in one frame: some 60 KiB.
const RUNS_MAX: usize = 4_000;

/// Neighbours in both logs: the first name, the first place, and how many.
pub(crate) type Stretch = (Position, Position, u32);

/// How long to wait for a response after so many frames got none.
pub(crate) fn retry_delay(unanswered: u32) -> Duration {
    PATIENCE.saturating_mul(1 << unanswered.min(16)).min(PATIENCE_MAX)
}

/// Whether a frame is of this kind.
pub fn is_about_places(said: &[u8]) -> bool {
    said.first().is_some_and(|first| u64::from(*first) == FORMAT)
}

/// From a copy: where it has these entries. Nothing: a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placed(pub Vec<Stretch>);

/// The answer: up to where in the other copy everything is known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known(pub Position);

impl Placed {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, FORMAT);
        put(&mut out, self.0.len() as u64);
        for (name, place, entries) in &self.0 {
            put_position(&mut out, *name);
            put_position(&mut out, *place);
            put(&mut out, u64::from(*entries));
        }
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        if take(rest)? != FORMAT {
            return Err(FrameError::Format);
        }
        let stretches = (0..take_count(rest, 5)?).map(|_| {
            let (name, place) = (take_position(rest)?, take_position(rest)?);
            let entries = u32::try_from(take(rest)?).map_err(|_| FrameError::Number)?;
            let end = i64::MAX / 2;
            let fits = entries > 0 && (0..end).contains(&name.entry.0) && (0..end).contains(&place.entry.0);
            if fits { Ok((name, place, entries)) } else { Err(FrameError::Number) }
        });
        let stretches = stretches.collect::<Result<_, _>>()?;
        if rest.is_empty() { Ok(Self(stretches)) } else { Err(FrameError::Long(rest.len())) }
    }
}

impl Known {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, FORMAT);
        put_position(&mut out, self.0);
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        if take(rest)? != FORMAT {
            return Err(FrameError::Format);
        }
        let known = Self(take_position(rest)?);
        if rest.is_empty() { Ok(known) } else { Err(FrameError::Long(rest.len())) }
    }
}

/// What one region is told of one topic.
#[derive(Clone, Copy, Debug, Default)]
pub struct Placing {
    heard: Option<Position>,
    /// When the next frame may go: after an answer soon, without one later.
    next_at: Mono,
    /// Frames since the last answer.
    unanswered: u32,
}

impl Placing {
    /// The region knows everything up to this place.
    pub fn handle_known(&mut self, now: Mono, known: Known) {
        (self.heard, self.unanswered) = (Some(known.0), 0);
        self.next_at = self.next_at.min(now + TELL_EVERY);
    }

    fn has_more(&self, index: &NameIndex) -> bool {
        self.unanswered > 0 || self.heard.is_none_or(|heard| heard < index.last_place())
    }

    pub fn next_deadline(&self, index: &NameIndex) -> Option<Mono> {
        self.has_more(index).then_some(self.next_at)
    }

    /// What is to be said now.
    pub fn step(&mut self, now: Mono, index: &NameIndex) -> Option<Placed> {
        if now < self.next_at || !self.has_more(index) {
            return None;
        }
        (self.next_at, self.unanswered) = (now + retry_delay(self.unanswered), self.unanswered + 1); // I1
        Some(Placed(self.heard.map(|heard| index.stretches_after(heard, RUNS_MAX)).unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::{LedgerId, RegionId};

    fn at(region: u8, entry: i64) -> Position {
        Position::new(LedgerId::compose(RegionId(region), 3), entry)
    }

    #[test]
    fn another_region_learns_where_everything_stands_though_frames_are_lost() {
        let mut copy = NameIndex::new(RegionId(2));
        (0..9_000).for_each(|entry| copy.observe(at(1, entry * 2), at(2, entry * 3)));
        (0..50).for_each(|entry| copy.observe(at(3, entry), at(2, 30_000 + entry)));
        let (mut known, mut placing, mut now) = (NameIndex::new(RegionId(2)), Placing::default(), Mono(1));
        for round in 0..20 {
            if let Some(placed) = placing.step(now, &copy) {
                assert!(placing.step(now, &copy).is_none(), "I1");
                let placed = Placed::decode(&placed.encode()).unwrap();
                if round % 3 != 1 {
                    placed.0.iter().for_each(|stretch| known.observe_all(*stretch));
                    placing.handle_known(now, Known::decode(&Known(known.last_place()).encode()).unwrap());
                }
            }
            now = placing.next_deadline(&copy).unwrap_or(now);
        }
        assert_eq!((&known, placing.next_deadline(&copy)), (&copy, None));
        copy.observe(at(3, 50), at(2, 30_050));
        assert_eq!(placing.step(now + PATIENCE, &copy), Some(Placed(vec![(at(3, 50), at(2, 30_050), 1)])));
    }
}
