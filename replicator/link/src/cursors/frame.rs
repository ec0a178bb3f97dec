//! Ack sync frames and their encoding. They travel on the topic's link, which identifies the topic.

use crate::cursors::acked::{decode_floors, encode_floors};
use crate::cursors::varint::{put, take, take_count};
use crate::cursors::{AckedSet, Epoch, EpochState};
use base::{Position, RegionId};

/// Format version of both frames; a later build may accept several.
const FORMAT: u64 = 1;
/// Longest name of a subscription, in bytes.
const NAME_BYTES_MAX: usize = 4 << 10;

/// Decoding error of a frame or checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("the frame is truncated")]
    Truncated,
    #[error("the frame has {0} trailing bytes")]
    TrailingBytes(usize),
    #[error("a number in the frame is out of range")]
    OutOfRange,
    #[error("the frame format is unknown to this build")]
    UnknownFormat,
    #[error("the subscription name is not UTF-8 or is too long")]
    InvalidName,
}

/// Acknowledgements of one subscription, sent to another region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckSync {
    pub subscription: String,
    pub epoch_state: EpochState,
    /// Matches the reply to this frame.
    pub seq: u64,
    /// Requests the receiver's floors: up to where it has acknowledged everything.
    pub wants_floors: bool,
    /// The sender has acknowledged all of its own entries in this range (start exclusive, end inclusive).
    pub up_to: Option<(Position, Position)>,
    pub acked: AckedSet,
}

/// The reply to an [`AckSync`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AckSyncReply {
    pub subscription: String,
    /// The current epoch in the replying region.
    pub epoch: Epoch,
    pub seq: u64,
    /// If requested: per origin region, the position up to which the replying region has acknowledged everything.
    pub floors: Option<Vec<Position>>,
}

pub(crate) fn put_text(out: &mut Vec<u8>, text: &str) {
    put(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

pub(crate) fn take_text(rest: &mut &[u8]) -> Result<String, FrameError> {
    let bytes = take_count(rest, 1)?;
    let (text, tail) = rest.split_at(bytes);
    *rest = tail;
    String::from_utf8(text.to_vec()).map_err(|_| FrameError::InvalidName)
}

fn put_name(out: &mut Vec<u8>, name: &str) {
    put(out, FORMAT);
    put_text(out, name);
}

fn take_name(rest: &mut &[u8]) -> Result<String, FrameError> {
    if take(rest)? != FORMAT {
        return Err(FrameError::UnknownFormat);
    }
    Some(take_text(rest)?).filter(|name| name.len() <= NAME_BYTES_MAX).ok_or(FrameError::InvalidName)
}

pub(crate) fn take_flag(rest: &mut &[u8]) -> Result<bool, FrameError> {
    match take(rest)? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(FrameError::OutOfRange),
    }
}

pub(crate) fn expect_end<T>(value: T, rest: &[u8]) -> Result<T, FrameError> {
    if rest.is_empty() { Ok(value) } else { Err(FrameError::TrailingBytes(rest.len())) }
}

impl AckSync {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_name(&mut out, &self.subscription);
        self.epoch_state.encode_into(&mut out);
        put(&mut out, self.seq);
        put(&mut out, u64::from(self.wants_floors));
        let up_to: Vec<Position> = self.up_to.iter().flat_map(|(from, to)| [*from, *to]).collect();
        encode_floors(&up_to, &mut out);
        self.acked.encode(&mut out);
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        let subscription = take_name(rest)?;
        let epoch_state = EpochState::decode_from(rest)?;
        let seq = take(rest)?;
        let wants_floors = take_flag(rest)?;
        let up_to = match decode_floors(rest)?[..] {
            [] => None,
            [from, to] => Some((from, to)),
            _ => return Err(FrameError::OutOfRange),
        };
        expect_end(Self { subscription, epoch_state, seq, wants_floors, up_to, acked: AckedSet::decode(rest)? }, rest)
    }
}

impl AckSyncReply {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_name(&mut out, &self.subscription);
        put(&mut out, self.epoch.number);
        put(&mut out, u64::from(self.epoch.region.0));
        put(&mut out, self.seq);
        put(&mut out, u64::from(self.floors.is_some()));
        if let Some(floors) = &self.floors {
            encode_floors(floors, &mut out);
        }
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        let subscription = take_name(rest)?;
        let seq = take(rest)?;
        let region = RegionId(u8::try_from(take(rest)?).map_err(|_| FrameError::OutOfRange)?);
        let epoch = Epoch { number: seq, region };
        let seq = take(rest)?;
        let floors = if take_flag(rest)? { Some(decode_floors(rest)?) } else { None };
        expect_end(Self { subscription, epoch, seq, floors }, rest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base::LedgerId;
    use proptest::prelude::{any, proptest};

    fn position(entry: i64) -> Position {
        Position::new(LedgerId::compose(RegionId(3), 8), entry)
    }

    #[test]
    fn frames_read_back_as_they_were_written() {
        let mut acked = AckedSet::default();
        acked.insert(position(0).ledger, 4, 700);
        acked.insert_partial(position(900), vec![-1, 5]);
        let epoch_state =
            EpochState { epoch: Epoch::default().after(RegionId(2)), base: vec![position(-1)], start: Vec::new() };
        let sync = AckSync {
            subscription: "s ü".to_owned(),
            epoch_state: epoch_state.clone(),
            seq: 300,
            wants_floors: true,
            up_to: Some((position(1), position(3))),
            acked,
        };
        assert_eq!(AckSync::decode(&sync.encode()), Ok(sync.clone()));
        assert_eq!(AckSync::decode(&sync.encode()[..20]), Err(FrameError::Truncated));
        for floors in [None, Some(Vec::new()), Some(vec![position(12)])] {
            let reply = AckSyncReply { subscription: "s".to_owned(), epoch: epoch_state.epoch, seq: 7, floors };
            assert_eq!(AckSyncReply::decode(&reply.encode()), Ok(reply));
        }
    }

    proptest! {
        #[test]
        fn garbage_is_refused_without_a_panic(mut bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = (AckSync::decode(&bytes), AckSyncReply::decode(&bytes));
            bytes.splice(0..0, [1, 1, b's']);
            let _ = (AckSync::decode(&bytes), AckSyncReply::decode(&bytes));
        }
    }
}
