//! What regions tell each other of a subscription, as bytes. They travel on the topic's link, which names the topic.

use crate::acked::{decode_floors, encode_floors};
use crate::number::{put, take, take_count};
use crate::{Acked, Epoch, Standing};
use base::{Position, RegionId};

/// Of both frames; a later build may read more than one.
const FORMAT: u64 = 1;
/// Longest name of a subscription, in bytes.
const NAME_BYTES_MAX: usize = 4 << 10;

/// Why bytes are not what regions tell each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameError {
    #[error("it ends too early")]
    Short,
    #[error("{0} bytes follow it")]
    Long(usize),
    #[error("a number in it is out of its range")]
    Number,
    #[error("its format is unknown to this build")]
    Format,
    #[error("the name of its subscription is no text")]
    Name,
}

/// From the region that acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    pub subscription: String,
    pub standing: Standing,
    /// Tells answers apart.
    pub number: u64,
    /// How far the other region has acknowledged everything is to be answered.
    pub asks: bool,
    /// Everything that the telling region published after the first entry up to the second is acknowledged there.
    pub up_to: Option<(Position, Position)>,
    pub acked: Acked,
}

/// The answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heard {
    pub subscription: String,
    /// The one that holds where the answer comes from.
    pub epoch: Epoch,
    pub number: u64,
    /// By region, the last entry up to which everything is acknowledged there: to a question.
    pub floors: Option<Vec<Position>>,
}

pub(crate) fn put_text(out: &mut Vec<u8>, text: &str) {
    put(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

pub(crate) fn take_text(rest: &mut &[u8]) -> Result<String, FrameError> {
    let bytes = take_count(rest, 1)?;
    let (text, behind) = rest.split_at(bytes);
    *rest = behind;
    String::from_utf8(text.to_vec()).map_err(|_| FrameError::Name)
}

fn put_name(out: &mut Vec<u8>, name: &str) {
    put(out, FORMAT);
    put_text(out, name);
}

fn take_name(rest: &mut &[u8]) -> Result<String, FrameError> {
    if take(rest)? != FORMAT {
        return Err(FrameError::Format);
    }
    Some(take_text(rest)?).filter(|name| name.len() <= NAME_BYTES_MAX).ok_or(FrameError::Name)
}

pub(crate) fn take_flag(rest: &mut &[u8]) -> Result<bool, FrameError> {
    match take(rest)? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(FrameError::Number),
    }
}

pub(crate) fn whole<T>(value: T, rest: &[u8]) -> Result<T, FrameError> {
    if rest.is_empty() { Ok(value) } else { Err(FrameError::Long(rest.len())) }
}

impl Told {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_name(&mut out, &self.subscription);
        self.standing.encode_into(&mut out);
        put(&mut out, self.number);
        put(&mut out, u64::from(self.asks));
        let up_to: Vec<Position> = self.up_to.iter().flat_map(|(from, to)| [*from, *to]).collect();
        encode_floors(&up_to, &mut out);
        self.acked.encode(&mut out);
        out
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(mut rest: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut rest;
        let (subscription, standing) = (take_name(rest)?, Standing::decode_from(rest)?);
        let (number, asks) = (take(rest)?, take_flag(rest)?);
        let up_to = match decode_floors(rest)?[..] {
            [] => None,
            [from, to] => Some((from, to)),
            _ => return Err(FrameError::Number),
        };
        whole(Self { subscription, standing, number, asks, up_to, acked: Acked::decode(rest)? }, rest)
    }
}

impl Heard {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_name(&mut out, &self.subscription);
        put(&mut out, self.epoch.number);
        put(&mut out, u64::from(self.epoch.region.0));
        put(&mut out, self.number);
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
        let (subscription, number) = (take_name(rest)?, take(rest)?);
        let region = RegionId(u8::try_from(take(rest)?).map_err(|_| FrameError::Number)?);
        let epoch = Epoch { number, region };
        let number = take(rest)?;
        let floors = if take_flag(rest)? { Some(decode_floors(rest)?) } else { None };
        whole(Self { subscription, epoch, number, floors }, rest)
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
        let mut acked = Acked::default();
        acked.insert(position(0).ledger, 4, 700);
        acked.insert_part(position(900), vec![-1, 5]);
        let standing =
            Standing { epoch: Epoch::default().after(RegionId(2)), base: vec![position(-1)], start: Vec::new() };
        let told = Told {
            subscription: "s ü".to_owned(),
            standing: standing.clone(),
            number: 300,
            asks: true,
            up_to: Some((position(1), position(3))),
            acked,
        };
        assert_eq!(Told::decode(&told.encode()), Ok(told.clone()));
        assert_eq!(Told::decode(&told.encode()[..20]), Err(FrameError::Short));
        for floors in [None, Some(Vec::new()), Some(vec![position(12)])] {
            let heard = Heard { subscription: "s".to_owned(), epoch: standing.epoch, number: 7, floors };
            assert_eq!(Heard::decode(&heard.encode()), Ok(heard));
        }
    }

    proptest! {
        #[test]
        fn garbage_is_refused_without_a_panic(mut bytes in proptest::collection::vec(any::<u8>(), 0..64)) {
            let _ = (Told::decode(&bytes), Heard::decode(&bytes));
            bytes.splice(0..0, [1, 1, b's']);
            let _ = (Told::decode(&bytes), Heard::decode(&bytes));
        }
    }
}
