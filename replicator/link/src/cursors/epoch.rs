//! Subscription epochs: the seek that acks belong to, and the entries that count as acknowledged from its start.

use crate::cursors::acked::{decode_floors, encode_floors};
use crate::cursors::varint::{put, take};
use crate::cursors::{FrameError, OriginIndex};
use base::{Position, RegionId};

/// The low bits of an epoch's number count seeks.
const SEEK_BITS: u32 = 32;

/// Identifies the last seek of a subscription. The later seek wins; ties go to the higher region number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch {
    /// The generation, and below it the number of seeks since the subscription was created.
    pub number: u64,
    /// The region where the seek happened.
    pub region: RegionId,
}

impl Epoch {
    /// The epoch in which a subscription of this generation is created. It names no region, so that subscriptions which two regions
    /// create at the same time are one.
    pub fn first_of(generation: u32) -> Self {
        Self { number: u64::from(generation) << SEEK_BITS, ..Self::default() }
    }

    /// How often a subscription of this name was deleted before this one was created.
    pub fn generation(self) -> u32 {
        u32::try_from(self.number >> SEEK_BITS).unwrap_or(u32::MAX)
    }

    /// The epoch that starts with a seek in `region`.
    pub fn after(self, region: RegionId) -> Self {
        Self { number: self.number + 1, region }
    }
}

/// The state that a replicated subscription stores with its cursor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EpochState {
    pub epoch: Epoch,
    /// Per region, ascending: the origin position of the last entry before the start of the epoch. Everything up to it counts as
    /// acknowledged. A region that is not listed has no entry before the start.
    pub base: Vec<Position>,
    /// Like `base`, for where this replica resumed: later if the seek target was trimmed here. Never sent.
    pub start: Vec<Position>,
}

impl EpochState {
    /// The same epoch in a replica that resumes after the given local position.
    pub fn started_at(mut self, place: Position, index: &OriginIndex) -> Self {
        self.start = index.floors(place);
        self
    }

    /// Lowers the base so that it covers nothing beyond these floors.
    pub fn limit_base(&mut self, floors: &[Position]) {
        let floor_of = |base: &Position| floors.iter().find(|floor| floor.ledger.region() == base.ledger.region());
        self.base = self.base.iter().filter_map(|base| Some(*base.min(floor_of(base)?))).collect();
    }

    pub(crate) fn encode_into(&self, out: &mut Vec<u8>) {
        put(out, self.epoch.number);
        put(out, u64::from(self.epoch.region.0));
        encode_floors(&self.base, out);
    }

    pub(crate) fn decode_from(rest: &mut &[u8]) -> Result<Self, FrameError> {
        let number = take(rest)?;
        let region = RegionId(u8::try_from(take(rest)?).map_err(|_| FrameError::OutOfRange)?);
        Ok(Self { epoch: Epoch { number, region }, base: decode_floors(rest)?, start: Vec::new() })
    }

    /// Text for a cursor property: epoch, region, ledger and entry of each base, a dash, then the same for each start.
    pub fn to_text(&self) -> String {
        let mut text = format!("{}/{}", self.epoch.number, self.epoch.region);
        self.base.iter().for_each(|base| text += &format!("/{base}"));
        text += "/-";
        self.start.iter().for_each(|start| text += &format!("/{start}"));
        text
    }

    /// Parses the output of [`EpochState::to_text`]; `None` for other text.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('/');
        let number = parts.next()?.parse().ok()?;
        let region = RegionId(parts.next()?.parse().ok()?);
        let mut lists = [Vec::new(), Vec::new()];
        let position = |part: &str| {
            let (ledger, entry) = part.split_once(':')?;
            Some(Position::new(base::LedgerId(ledger.parse().ok()?), entry.parse().ok()?))
        };
        let mut list = 0;
        for part in parts {
            match part {
                "-" if list == 0 => list = 1,
                part => lists[list].push(position(part)?),
            }
        }
        let [base, start] = lists;
        Some(Self { epoch: Epoch { number, region }, base, start })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;

    #[test]
    fn an_epoch_state_round_trips_through_text() {
        let base = vec![Position::new(LedgerId::compose(RegionId(1), 7), 3), Position::new(LedgerId(9), -1)];
        let epoch_state = EpochState { epoch: Epoch::default().after(RegionId(4)), start: base[..1].to_vec(), base };
        assert_eq!(EpochState::parse(&epoch_state.to_text()), Some(epoch_state));
        assert_eq!(EpochState::parse("0/0/-"), Some(EpochState::default()));
        for wrong in ["", "1", "x/1", "1/300", "1/1/2", "1/1/2:x"] {
            assert_eq!(EpochState::parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_new_generation_wins_over_every_seek_of_the_old_one() {
        let sought = Epoch::first_of(3).after(RegionId(9)).after(RegionId(9));
        assert!(sought.generation() == 3 && Epoch::first_of(4) > sought);
        assert_eq!(Epoch::first_of(0), Epoch::default());
    }

    #[test]
    fn the_later_seek_wins_and_of_two_at_once_the_higher_region() {
        let first = Epoch::default().after(RegionId(9));
        let second = Epoch::default().after(RegionId(2));
        assert!(first > second && second.after(RegionId(1)) > first && second > Epoch::default());
    }
}
