//! Requests of a standby region to the primary region, and frames about the existence of a subscription. They
//! travel on the topic's link, like acknowledgements.
//!
//! **Invariants**
//! - I1  versions that predate these frames discard them without an alarm.

use crate::cursors::FrameError;
use crate::cursors::frame::{expect_end, put_text, take_flag, take_text};
use crate::cursors::varint::{put, take, take_count};
use std::collections::BTreeMap;

/// Parses as a `PositionMap` frame with an impossible length, which older versions discard silently (I1).
const PREFIX: [u8; 6] = [2, 0xff, 0xff, 0xff, 0xff, 0x0f];

/// Where a new subscription starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InitialPosition {
    Earliest,
    Latest,
    /// The first message published at or after this time, in Unix milliseconds.
    Time(u64),
}

/// A subscription that a standby region asks the primary region to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewSubscription {
    pub name: String,
    pub start: InitialPosition,
    /// The client asked for replication; otherwise a policy does.
    pub replicated: bool,
    pub properties: BTreeMap<String, String>,
}

/// The state of a requested subscription in the primary region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CreateStatus {
    /// Its cursor is durable.
    Exists,
    /// Its cursor is being written: retry.
    Creating,
    /// Automatic creation is off.
    NotFound(String),
    /// A limit or policy forbids it.
    Refused(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControlFrame {
    /// Create this subscription unless it exists.
    Create { request: u64, subscription: NewSubscription },
    /// The response to [`ControlFrame::Create`].
    Status { request: u64, status: CreateStatus },
    /// The response to acknowledgements that the region does not apply: it deleted the subscription, up to the generation
    /// `deleted`, or does not replicate it.
    Declined { subscription: String, deleted: Option<u32> },
    /// Asks for the last sequence id that is stored under a producer name.
    GetSequence { request: u64, producer: String },
    /// Response to [`ControlFrame::GetSequence`]. `in_use`: that producer is connected, so `last` may still grow.
    Sequence { request: u64, last: Option<u64>, in_use: bool },
}

impl ControlFrame {
    pub fn encode(&self) -> Vec<u8> {
        let mut frame = PREFIX.to_vec();
        let out = &mut frame;
        match self {
            Self::Create { request, subscription } => {
                put(out, 0);
                put(out, *request);
                subscription.encode_into(out);
            }
            Self::Status { request, status } => {
                let (code, reason) = match status {
                    CreateStatus::Exists => (0, ""),
                    CreateStatus::Creating => (1, ""),
                    CreateStatus::NotFound(reason) => (2, reason.as_str()),
                    CreateStatus::Refused(reason) => (3, reason.as_str()),
                };
                [1, *request, code].into_iter().for_each(|number| put(out, number));
                put_text(out, reason);
            }
            Self::Declined { subscription, deleted } => {
                put(out, 2);
                put_text(out, subscription);
                put(out, deleted.map_or(0, |generation| u64::from(generation) + 1));
            }
            Self::GetSequence { request, producer } => {
                [3, *request].into_iter().for_each(|number| put(out, number));
                put_text(out, producer);
            }
            Self::Sequence { request, last, in_use } => {
                let numbers = [4, *request, u64::from(*in_use), u64::from(last.is_some()), last.unwrap_or(0)];
                numbers.into_iter().for_each(|number| put(out, number));
            }
        }
        frame
    }

    /// # Errors
    /// [`FrameError`] for other bytes.
    pub fn decode(frame: &[u8]) -> Result<Self, FrameError> {
        let rest = &mut frame.strip_prefix(&PREFIX[..]).ok_or(FrameError::UnknownFormat)?;
        let control = match take(rest)? {
            0 => Self::Create { request: take(rest)?, subscription: NewSubscription::decode_from(rest)? },
            1 => {
                let request = take(rest)?;
                let status = match (take(rest)?, take_text(rest)?) {
                    (0, _) => CreateStatus::Exists,
                    (1, _) => CreateStatus::Creating,
                    (2, reason) => CreateStatus::NotFound(reason),
                    (_, reason) => CreateStatus::Refused(reason),
                };
                Self::Status { request, status }
            }
            2 => {
                let subscription = take_text(rest)?;
                let deleted = take(rest)?.checked_sub(1).map(u32::try_from).transpose();
                Self::Declined { subscription, deleted: deleted.map_err(|_| FrameError::OutOfRange)? }
            }
            3 => Self::GetSequence { request: take(rest)?, producer: take_text(rest)? },
            4 => {
                let request = take(rest)?;
                let in_use = take_flag(rest)?;
                Self::Sequence { request, in_use, last: take_flag(rest)?.then_some(take(rest)?) }
            }
            _ => return Err(FrameError::UnknownFormat),
        };
        expect_end(control, rest)
    }
}

impl NewSubscription {
    fn encode_into(&self, out: &mut Vec<u8>) {
        put_text(out, &self.name);
        let (start, time) = match self.start {
            InitialPosition::Earliest => (0, 0),
            InitialPosition::Latest => (1, 0),
            InitialPosition::Time(ms) => (2, ms),
        };
        for number in [start, time, u64::from(self.replicated), self.properties.len() as u64] {
            put(out, number);
        }
        for (key, value) in &self.properties {
            put_text(out, key);
            put_text(out, value);
        }
    }

    fn decode_from(rest: &mut &[u8]) -> Result<Self, FrameError> {
        let name = take_text(rest)?;
        let start = match (take(rest)?, take(rest)?) {
            (0, _) => InitialPosition::Earliest,
            (1, _) => InitialPosition::Latest,
            (2, ms) => InitialPosition::Time(ms),
            _ => return Err(FrameError::OutOfRange),
        };
        let replicated = take_flag(rest)?;
        let properties = (0..take_count(rest, 2)?).map(|_| Ok((take_text(rest)?, take_text(rest)?)));
        Ok(Self { name, start, replicated, properties: properties.collect::<Result<_, FrameError>>()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cursors::{AckSyncReply, PositionMap, PositionMapAck, is_position_frame};
    use proptest::prelude::{any, proptest};

    #[test]
    fn i1_frames_round_trip_and_are_no_frame_of_an_older_version() {
        let create = |start| {
            let properties = BTreeMap::from([("k".to_owned(), "ü".to_owned())]);
            let subscription = NewSubscription { name: "s".to_owned(), start, replicated: true, properties };
            ControlFrame::Create { request: 300, subscription }
        };
        let status = |status| ControlFrame::Status { request: 7, status };
        let declined = |deleted| ControlFrame::Declined { subscription: "s".to_owned(), deleted };
        for control in [
            create(InitialPosition::Earliest),
            create(InitialPosition::Latest),
            create(InitialPosition::Time(1 << 40)),
            status(CreateStatus::Exists),
            status(CreateStatus::Creating),
            status(CreateStatus::NotFound("off".to_owned())),
            status(CreateStatus::Refused("limit".to_owned())),
            declined(None),
            declined(Some(0)),
            declined(Some(u32::MAX)),
            ControlFrame::GetSequence { request: 8, producer: "p".to_owned() },
            ControlFrame::Sequence { request: 8, last: None, in_use: true },
            ControlFrame::Sequence { request: 8, last: Some(u64::MAX), in_use: false },
        ] {
            let frame = control.encode();
            assert_eq!(ControlFrame::decode(&frame), Ok(control));
            assert!(is_position_frame(&frame) && PositionMap::decode(&frame).is_err());
            assert!(PositionMapAck::decode(&frame).is_err() && AckSyncReply::decode(&frame).is_err());
        }
    }

    proptest! {
        #[test]
        fn a_frame_that_decodes_encodes_to_the_same_value(body in proptest::collection::vec(any::<u8>(), 0..24)) {
            if let Ok(control) = ControlFrame::decode(&[&PREFIX[..], &body].concat()) {
                assert_eq!(ControlFrame::decode(&control.encode()), Ok(control));
            }
        }
    }
}
