//! Decodes the payloads of `AckSync` and `AckSyncReply` frames, which carry everything on a link except its entries.
//!
//! The first bytes select the message. Later messages have bytes that older versions discard without an alarm.
//!
//! | First bytes | `AckSync`, from the link's sender | `AckSyncReply`, from its receiver |
//! |---|---|---|
//! | `01` | acknowledgements | their confirmation |
//! | `02` | positions of entries | their confirmation |
//! | `02 00 49` | a claim of message ids | its confirmation |
//! | `02 ff ff ff ff 0f`, and a kind below `40` | a request of a standby | its response, or a declined subscription |
//! | `02 ff ff ff ff 0f`, and `40` or `41` | edits of delayed messages | their confirmation |
//! | `60` | a chunk of an exact copy's progress | its confirmation |
//! | `61` | a standby's late messages | the primary's response |
//! | `62` | a standby's request for the compacted log | a part of it |
//! | `70` | | the layout of offsets |
//! | `72` | | the topic's properties |
//! | `73` | | whether the replica is in use, idle or evicted |
//! | `7e` | | the entry formats that the receiver stores |
//! | `7f` | | the state of the replica |

use crate::replication::copy::{late_frames, value_frames};
use crate::replication::links::presence::Presence;
use crate::replication::links::properties::PropertiesReport;
use crate::replication::links::replicas::ReplicaState;
use base::Position;
use link::copy::channel::{Chunk, Confirmation};
use link::cursors::{
    AckSync, AckSyncReply, Announcement, ControlFrame, CreateStatus, FrameError, NewSubscription, OffsetLayout,
    PositionMap, PositionMapAck, is_position_frame,
};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use storage_index::delay::EditFrame;

const OFFSETS_MARKER: u8 = 0x70;

/// The payload of an `AckSync` frame.
#[derive(Debug)]
pub enum SyncMessage {
    Acks(AckSync),
    Positions(PositionMap),
    IdClaim(Announcement),
    CreateSubscription {
        request: u64,
        subscription: NewSubscription,
    },
    GetSequence {
        request: u64,
        producer: String,
    },
    DelayEdits(EditFrame),
    Progress(Chunk),
    Late(late_frames::Request),
    Values(value_frames::Request),
    /// A message of a newer version.
    Unknown,
    /// Acknowledgements that this version cannot read.
    Unreadable(FrameError),
}

impl SyncMessage {
    pub fn decode(payload: &[u8]) -> Self {
        if let Some(chunk) = Chunk::decode(payload) {
            return Self::Progress(chunk);
        }
        if let Some(request) = late_frames::Request::decode(payload) {
            return Self::Late(request);
        }
        if let Some(request) = value_frames::Request::decode(payload) {
            return Self::Values(request);
        }

        // These begin like a frame of positions, so they are tried before it.
        if let Some(frame) = EditFrame::decode(payload) {
            return Self::DelayEdits(frame);
        }
        if let Ok(announcement) = Announcement::decode(payload) {
            return Self::IdClaim(announcement);
        }
        if let Ok(control) = ControlFrame::decode(payload) {
            return match control {
                ControlFrame::Create { request, subscription } => Self::CreateSubscription { request, subscription },
                ControlFrame::GetSequence { request, producer } => Self::GetSequence { request, producer },
                ControlFrame::Status { .. } | ControlFrame::Declined { .. } | ControlFrame::Sequence { .. } => {
                    Self::Unknown
                }
            };
        }

        if is_position_frame(payload) {
            return PositionMap::decode(payload).map_or(Self::Unknown, Self::Positions);
        }
        AckSync::decode(payload).map_or_else(Self::Unreadable, Self::Acks)
    }
}

/// The payload of an `AckSyncReply` frame.
#[derive(Debug)]
pub enum SyncReply {
    /// The link's sender reads the formats from the frame.
    Formats,
    ReplicaState(Box<ReplicaState>),
    Properties(Box<PropertiesReport>),
    Presence(Presence),
    Offsets(Box<OffsetReport<'static>>),
    DelayEdits(EditFrame),
    Subscriptions(SubscriptionReply),
    Progress(Confirmation),
    Late(late_frames::Response),
    Values(Box<value_frames::Response>),
    /// A message of a newer version.
    Unknown,
}

impl SyncReply {
    pub fn decode(payload: &[u8]) -> Self {
        if link::announced_formats(payload).is_some() {
            return Self::Formats;
        }
        if let Some(confirmation) = Confirmation::decode(payload) {
            return Self::Progress(confirmation);
        }
        if let Some(response) = late_frames::Response::decode(payload) {
            return Self::Late(response);
        }
        if let Some(response) = value_frames::Response::decode(payload) {
            return Self::Values(Box::new(response));
        }
        if let Some(state) = ReplicaState::decode(payload) {
            return Self::ReplicaState(Box::new(state));
        }
        if let Some(report) = PropertiesReport::decode(payload) {
            return Self::Properties(Box::new(report));
        }
        if let Some(presence) = Presence::decode(payload) {
            return Self::Presence(presence);
        }
        if let Some(report) = OffsetReport::decode(payload) {
            return Self::Offsets(Box::new(report));
        }

        // These begin like the confirmation of positions, so they are tried before it.
        if let Some(frame) = EditFrame::decode(payload) {
            return Self::DelayEdits(frame);
        }
        if let Ok(announcement) = Announcement::decode(payload) {
            return Self::Subscriptions(SubscriptionReply::IdClaimConfirmed(announcement));
        }
        if let Ok(control) = ControlFrame::decode(payload) {
            let reply = match control {
                ControlFrame::Status { request, status } => SubscriptionReply::Created { request, status },
                ControlFrame::Declined { subscription, deleted } => {
                    SubscriptionReply::Declined { subscription, deleted }
                }
                ControlFrame::Sequence { request, last, in_use } => {
                    SubscriptionReply::Sequence { request, last, in_use }
                }
                ControlFrame::Create { .. } | ControlFrame::GetSequence { .. } => return Self::Unknown,
            };
            return Self::Subscriptions(reply);
        }

        if let Ok(known) = PositionMapAck::decode(payload) {
            return Self::Subscriptions(SubscriptionReply::PositionsConfirmed(known));
        }
        match AckSyncReply::decode(payload) {
            Ok(reply) => Self::Subscriptions(SubscriptionReply::AcksConfirmed(reply)),
            Err(_) => Self::Unknown,
        }
    }
}

/// The replies for `replicated`.
#[derive(Debug)]
pub enum SubscriptionReply {
    AcksConfirmed(AckSyncReply),
    PositionsConfirmed(PositionMapAck),
    IdClaimConfirmed(Announcement),
    /// See [`ControlFrame::Status`].
    Created {
        request: u64,
        status: CreateStatus,
    },
    /// See [`ControlFrame::Declined`].
    Declined {
        subscription: String,
        deleted: Option<u32>,
    },
    /// See [`ControlFrame::Sequence`].
    Sequence {
        request: u64,
        last: Option<u64>,
        in_use: bool,
    },
}

/// A region's report of its offsets (`offset_sync`).
#[derive(Debug, Serialize, Deserialize)]
pub struct OffsetReport<'a> {
    pub(crate) layout: Cow<'a, OffsetLayout>,
    /// The last entry that the reporting region has of the receiving one.
    pub(crate) watermark: Option<Position>,
    /// The end that its log has as the primary, even after a crash. Earlier versions leave it out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) durable_end: Option<u64>,
}

impl OffsetReport<'_> {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // Numbers always serialise.
        [vec![OFFSETS_MARKER], serde_json::to_vec(self).unwrap_or_default()].concat()
    }

    fn decode(payload: &[u8]) -> Option<Self> {
        serde_json::from_slice(payload.strip_prefix(&[OFFSETS_MARKER])?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn control(rest: &[u8]) -> Vec<u8> {
        [[2, 0xff, 0xff, 0xff, 0xff, 0x0f].as_slice(), rest].concat()
    }

    #[test]
    fn the_first_bytes_select_the_message() {
        assert!(matches!(SyncMessage::decode(&[2, 0]), SyncMessage::Positions(_)));
        assert!(matches!(SyncMessage::decode(&[2, 0, 0x49, 1, 1, 0, 0]), SyncMessage::IdClaim(_)));
        assert!(matches!(SyncMessage::decode(&control(&[3, 8, 1, b'p'])), SyncMessage::GetSequence { request: 8, .. }));
        assert!(matches!(SyncMessage::decode(&control(&[0x3f])), SyncMessage::Unknown));
        assert!(matches!(SyncMessage::decode(&[9]), SyncMessage::Unreadable(FrameError::UnknownFormat)));
    }

    #[test]
    fn the_first_bytes_select_the_reply() {
        assert!(matches!(SyncReply::decode(&[0x7e, 0, 1]), SyncReply::Formats));
        assert!(matches!(SyncReply::decode(b"\x7f{}"), SyncReply::ReplicaState(_)));
        assert!(matches!(
            SyncReply::decode(&control(&[2, 1, b's', 4])),
            SyncReply::Subscriptions(SubscriptionReply::Declined { deleted: Some(3), .. })
        ));
        assert!(matches!(SyncReply::decode(&[0x71]), SyncReply::Unknown));
    }
}
