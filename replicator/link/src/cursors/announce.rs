//! Announcement of a topic's [`IdClaim`] to another region, repeated until that region confirms it.
//!
//! The frame is an empty `PositionMap` frame followed by more bytes, which older versions drop without an alarm. The response is
//! the same frame.
//!
//! **Invariants**
//! - I1  a new claim is sent at once; an unconfirmed one is repeated with exponential backoff.
//! - I2  a claim is marked as delayed if it is older than the link, or is being repeated.

use crate::cursors::ids::GENERATION_MAX;
use crate::cursors::position_sync::{FORMAT, retry_delay};
use crate::cursors::varint::{put, take};
use crate::cursors::{FrameError, IdClaim, IdRange};
use base::{Mono, RegionId};

/// The first varints of the frame: the format of `PositionMap`, zero extents, and the letter `I`.
const HEADER: [u64; 3] = [FORMAT, 0, 0x49];

/// A claim sent to another region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announcement {
    pub claim: IdClaim,
    /// A consumer may have reached the other region before this frame (I2).
    pub is_delayed: bool,
}

impl Announcement {
    pub fn encode(&self) -> Vec<u8> {
        let IdClaim { range, term } = self.claim;
        let fields = [range.generation.into(), range.region.0.into(), term, self.is_delayed.into()];
        let mut out = Vec::new();
        HEADER.into_iter().chain(fields).for_each(|number| put(&mut out, number));
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        for expected in HEADER {
            if take(rest)? != expected {
                return Err(FrameError::UnknownFormat);
            }
        }
        let generation = u32::try_from(take(rest)?).ok().filter(|generation| *generation <= GENERATION_MAX);
        let region = u8::try_from(take(rest)?).ok().map(RegionId);
        let (Some(generation), Some(region)) = (generation, region) else { return Err(FrameError::OutOfRange) };
        let claim = IdClaim { range: IdRange { generation, region }, term: take(rest)? };
        Ok(Self { claim, is_delayed: take(rest)? != 0 })
    }
}

/// The sender's state on one open link.
#[derive(Clone, Copy, Debug, Default)]
pub struct Announcer {
    sent: Option<IdClaim>,
    attempts: u32,
    /// `None` once `sent` is confirmed.
    retry_at: Option<Mono>,
}

impl Announcer {
    /// The frame to send now, given the topic's current claim.
    pub fn step(&mut self, now: Mono, claim: IdClaim) -> Option<Announcement> {
        let is_repeated = self.sent == Some(claim);
        if is_repeated && self.retry_at.is_none_or(|at| now < at) {
            return None;
        }
        let is_delayed = self.sent.is_none() || is_repeated; // I2
        self.attempts = if is_repeated { self.attempts.saturating_add(1) } else { 0 };
        self.sent = Some(claim);
        self.retry_at = Some(now + retry_delay(self.attempts)); // I1
        Some(Announcement { claim, is_delayed })
    }

    pub fn handle_response(&mut self, response: Announcement) {
        if self.sent == Some(response.claim) {
            self.retry_at = None;
        }
    }

    pub fn next_deadline(&self) -> Option<Mono> {
        self.retry_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cursors::{PositionMap, PositionMapAck, is_position_frame};

    #[test]
    fn a_claim_is_repeated_until_it_is_confirmed() {
        let first = IdClaim::default().taken_by(RegionId(2), 0);
        let second = first.taken_by(RegionId(1), 0);
        let mut announcer = Announcer::default();
        let now = Mono(1);
        let opening = announcer.step(now, first).unwrap();
        assert!(opening.is_delayed, "I2");
        assert_eq!(announcer.step(now, first), None);
        assert_eq!(announcer.step(now, second), Some(Announcement { claim: second, is_delayed: false }), "I1");
        announcer.handle_response(opening);
        let now = announcer.next_deadline().unwrap();
        let repeated = announcer.step(now, second).unwrap();
        assert!(repeated.is_delayed, "I2");
        announcer.handle_response(repeated);
        assert_eq!((announcer.step(Mono(u64::MAX), second), announcer.next_deadline()), (None, None));
    }

    #[test]
    fn older_versions_treat_the_frame_as_an_undecodable_position_map() {
        let frame = Announcement { claim: IdClaim::default().taken_by(RegionId(9), 3), is_delayed: true };
        let bytes = frame.encode();
        assert_eq!(Announcement::decode(&bytes), Ok(frame));
        assert!(
            is_position_frame(&bytes)
                && PositionMap::decode(&bytes).is_err()
                && PositionMapAck::decode(&bytes).is_err()
        );
        for other in [PositionMap(Vec::new()).encode(), PositionMapAck(base::Position::EARLIEST).encode()] {
            assert!(Announcement::decode(&other).is_err());
        }
    }
}
