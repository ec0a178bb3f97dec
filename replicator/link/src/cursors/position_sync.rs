//! Position sync: regions exchange their origin indexes, so that a message id of one region resolves in another, even after the
//! first is lost.
//!
//! **States**  per remote region: unknown (query its progress) → confirmed up to a position → in flight → confirmed.
//!
//! **Invariants**
//! - I1  one frame is in flight at a time, and the next waits for [`SEND_INTERVAL`]; without a reply it is resent.

use crate::cursors::frame::expect_end;
use crate::cursors::varint::{put, put_position, take, take_count, take_position};
use crate::cursors::{FrameError, OriginIndex};
use base::{Backoff, Mono, Position};
use std::time::Duration;

/// Distinguishes these frames from ack sync frames, which start with another number.
pub(crate) const FORMAT: u64 = 2;
/// Minimum interval between frames.
const SEND_INTERVAL: Duration = Duration::from_secs(1);
/// Reply timeout. It doubles with each missed reply, so that a region that predates these frames causes almost no traffic.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);
const REPLY_TIMEOUT_MAX: Duration = Duration::from_secs(3600);
/// Ranges per frame: about 60 KiB.
const RANGES_MAX: usize = 4_000;

/// Entries that are consecutive in both logs: first origin position, first local position, count.
pub(crate) type MappedRange = (Position, Position, u32);

/// How long to wait for a response after so many frames got none.
pub(crate) fn retry_delay(unanswered: u32) -> Duration {
    Backoff::new(REPLY_TIMEOUT, REPLY_TIMEOUT_MAX).delay(unanswered)
}

/// Whether a frame belongs to position sync.
pub fn is_position_frame(frame: &[u8]) -> bool {
    frame.first().is_some_and(|first| u64::from(*first) == FORMAT)
}

/// The sender's local positions for these entries. An empty map queries the receiver's progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PositionMap(pub Vec<MappedRange>);

/// The reply: the sender's local position up to which the receiver has the map.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PositionMapAck(pub Position);

impl PositionMap {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put(&mut out, FORMAT);
        put(&mut out, self.0.len() as u64);
        for (origin, local, entries) in &self.0 {
            put_position(&mut out, *origin);
            put_position(&mut out, *local);
            put(&mut out, u64::from(*entries));
        }
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        if take(rest)? != FORMAT {
            return Err(FrameError::UnknownFormat);
        }
        let ranges = (0..take_count(rest, 5)?).map(|_| {
            let origin = take_position(rest)?;
            let local = take_position(rest)?;
            let entries = u32::try_from(take(rest)?).map_err(|_| FrameError::OutOfRange)?;
            let end = i64::MAX / 2;
            let fits = entries > 0 && (0..end).contains(&origin.entry.0) && (0..end).contains(&local.entry.0);
            if fits { Ok((origin, local, entries)) } else { Err(FrameError::OutOfRange) }
        });
        let ranges = ranges.collect::<Result<_, _>>()?;
        expect_end(Self(ranges), rest)
    }
}

impl PositionMapAck {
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
            return Err(FrameError::UnknownFormat);
        }
        let known = Self(take_position(rest)?);
        expect_end(known, rest)
    }
}

/// Sends one topic's position map to one region.
#[derive(Clone, Copy, Debug, Default)]
pub struct PositionSender {
    confirmed: Option<Position>,
    /// When the next frame may be sent: soon after a reply, otherwise at the timeout.
    next_at: Mono,
    /// Frames sent since the last reply.
    unanswered: u32,
}

impl PositionSender {
    /// The region has confirmed the map up to this position.
    pub fn handle_ack(&mut self, now: Mono, known: PositionMapAck) {
        self.confirmed = Some(known.0);
        self.unanswered = 0;
        self.next_at = self.next_at.min(now + SEND_INTERVAL);
    }

    fn has_more(&self, index: &OriginIndex) -> bool {
        self.unanswered > 0 || self.confirmed.is_none_or(|confirmed| confirmed < index.last_local())
    }

    pub fn next_deadline(&self, index: &OriginIndex) -> Option<Mono> {
        self.has_more(index).then_some(self.next_at)
    }

    /// The frame to send now, if any.
    pub fn step(&mut self, now: Mono, index: &OriginIndex) -> Option<PositionMap> {
        if now < self.next_at || !self.has_more(index) {
            return None;
        }
        self.next_at = now + retry_delay(self.unanswered);
        self.unanswered += 1; // I1
        Some(PositionMap(self.confirmed.map(|confirmed| index.ranges_after(confirmed, RANGES_MAX)).unwrap_or_default()))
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
    fn another_region_learns_all_positions_despite_lost_frames() {
        let mut replica = OriginIndex::new(RegionId(2));
        (0..9_000).for_each(|entry| replica.observe(at(1, entry * 2), at(2, entry * 3)));
        (0..50).for_each(|entry| replica.observe(at(3, entry), at(2, 30_000 + entry)));
        let mut known = OriginIndex::new(RegionId(2));
        let mut sender = PositionSender::default();
        let mut now = Mono(1);
        for round in 0..20 {
            if let Some(map) = sender.step(now, &replica) {
                assert!(sender.step(now, &replica).is_none(), "I1");
                let map = PositionMap::decode(&map.encode()).unwrap();
                if round % 3 != 1 {
                    map.0.iter().for_each(|range| known.observe_range(*range));
                    sender
                        .handle_ack(now, PositionMapAck::decode(&PositionMapAck(known.last_local()).encode()).unwrap());
                }
            }
            now = sender.next_deadline(&replica).unwrap_or(now);
        }
        assert_eq!((&known, sender.next_deadline(&replica)), (&replica, None));
        replica.observe(at(3, 50), at(2, 30_050));
        assert_eq!(sender.step(now + REPLY_TIMEOUT, &replica), Some(PositionMap(vec![(at(3, 50), at(2, 30_050), 1)])));
    }
}
