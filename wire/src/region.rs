//! Geo-replication protocol frames: one link per topic and remote region, several links on one connection.
//!
//! The sender of a link is the origin region of the entries. `position` is the entry's origin position, `previous` that of the
//! entry forwarded before it on this link ([`Position::EARLIEST`] for the first). Entries that are not forwarded are invisible:
//! `previous` skips them. The receiver stores an entry only when `previous` equals its watermark, which it derives from its own
//! log. Frames for a region without a direct connection travel inside [`RegionFrame::Relay`].

mod codec;
mod compressed;
mod copy_offer;
mod generation;
mod message;

pub use codec::{RegionFrameSplitter, decode, encode};
pub use compressed::encode_compressed;
pub use copy_offer::CopyOffer;
pub use generation::StatedGeneration;
pub use message::{RawRecord, RegionMessage};

use base::{EntryData, Position, RegionId, RegionName, TopicName};
use bytes::Bytes;

/// The first byte of a [`RegionFrame::AckSync`] with late messages, and of its reply (ADR 0065).
pub const LATE_MESSAGES_MARKER: u8 = 0x61;
/// The first byte of a [`RegionFrame::AckSyncReply`] with a part of a compacted log, and of its request.
pub const COMPACTED_VALUES_MARKER: u8 = 0x62;

/// Version of this frame format, sent in [`RegionFrame::Hello`].
pub const REGION_PROTOCOL_VERSION: u16 = 1;

/// The number of one of the parallel connections between two regions (ADR 0037).
pub type Lane = u8;
/// The lane that every region and version has. Only this lane carries relayed frames.
pub const BASE_LANE: Lane = 0;
/// Maximum number of lanes, and so of a region's gateways.
pub const LANES_MAX: Lane = 8;

/// One frame of the region-to-region protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionFrame {
    /// First frame in each direction. A wrong name or number ends the connection.
    Hello { version: u16, region: RegionName, number: RegionId },
    /// Opens a link for `topic`; `link` is the sender's number for it, unique within the sender's process. With `copy`, the
    /// standbys' logs are exact copies: the primary's link carries every entry, and the other links none.
    Open { link: u64, topic: TopicName, generation: StatedGeneration, copy: Option<Box<CopyOffer>> },
    /// The receiver is ready: its watermark for this origin (`None`: it has no such entries), the incarnation of its replica, and
    /// how many unacknowledged bytes may be in flight.
    Opened { link: u64, incarnation: u64, watermark: Option<Position>, credit_bytes: u64 },
    /// The receiver rejects the topic; `retry` says whether the error is retryable. `base::error_text` decodes the text.
    Refused { link: u64, retry: bool, reason: String },
    /// One entry, its stored head and body as the origin's log holds them.
    Entry { link: u64, previous: Position, position: Position, data: EntryData },
    /// Everything up to `position` (inclusive) is durable at the receiver, and the credit window.
    Ack { link: u64, position: Position, credit_bytes: u64 },
    /// `previous` did not match: send again from the entry after `watermark`.
    Rewind { link: u64, watermark: Option<Position> },
    /// From the sender: acks of one of the topic's subscriptions (`cursors`). Only to regions that support it.
    AckSync { link: u64, payload: Bytes },
    /// From the receiver: the reply to [`RegionFrame::AckSync`].
    AckSyncReply { link: u64, payload: Bytes },
    /// Region-internal: the gateway notifies the node that sends on this link that this many entry bytes have left its send
    /// queue.
    Dequeued { link: u64, bytes: u64 },
    /// The sender ends the link. `base::error_text` decodes the text.
    Close { link: u64, reason: String },
    /// A metadata record. The receiver merges it by the versions inside `value`; `version` and `writer` are only for diagnosis.
    Policy { key: String, version: u64, writer: RegionId, value: Option<Bytes> },
    /// A message that belongs to no link and is never stored.
    Message { sender: RegionId, message: RegionMessage },
    /// Like `Open`, for a third region's entries that the sender has replicated; positions are origin positions.
    OpenBackfill { link: u64, topic: TopicName, origin: RegionId, generation: StatedGeneration },
    /// Route advertisement: each route lists its regions, nearest first, and ends with a region that the sender reaches. It
    /// replaces the previous advertisement.
    Routes { routes: Vec<Vec<RegionName>> },
    /// A frame relayed between two regions without a direct connection; it may be forwarded `hops` more times. On every
    /// connection it stays in order within its group.
    Relay { from: RegionName, to: RegionName, hops: u8, group: u64, frame: Box<RegionFrame> },
    /// Inside `Relay`, instead of an `Entry`: a reference to an entry that recently crossed this connection.
    EntryRef { link: u64, previous: Position, position: Position },
    /// Messages of a non-persistent topic, published in the sending region: one body with `messages` messages. Delivered at most
    /// once. Only to regions that support it.
    NonPersistent { topic: TopicName, messages: u32, body: Bytes },
    /// Region-internal: the gateway notifies the topic's owner that this many non-persistent messages could not be sent to a
    /// region.
    Dropped { topic: TopicName, messages: u32 },
}

impl RegionFrame {
    /// The topic of a link that the frame opens.
    pub fn opened_topic(&self) -> Option<&TopicName> {
        match self {
            Self::Open { topic, .. } | Self::OpenBackfill { topic, .. } => Some(topic),
            Self::Relay { frame, .. } => frame.opened_topic(),
            _ => None,
        }
    }

    /// Whether it carries non-persistent messages, which are sent once and dropped on overflow.
    pub fn is_non_persistent(&self) -> bool {
        match self {
            Self::NonPersistent { .. } => true,
            Self::Relay { frame, .. } => frame.is_non_persistent(),
            _ => false,
        }
    }

    /// Whether it carries an entry, which the receiver requests again if it is lost.
    pub fn is_entry(&self) -> bool {
        match self {
            Self::Entry { .. } | Self::EntryRef { .. } => true,
            Self::Relay { frame, .. } => frame.is_entry(),
            _ => false,
        }
    }

    /// The link that a frame belongs to.
    pub fn link(&self) -> Option<u64> {
        match self {
            Self::Open { link, .. }
            | Self::OpenBackfill { link, .. }
            | Self::Opened { link, .. }
            | Self::Refused { link, .. }
            | Self::Entry { link, .. }
            | Self::EntryRef { link, .. }
            | Self::Ack { link, .. }
            | Self::Dequeued { link, .. }
            | Self::Rewind { link, .. }
            | Self::AckSync { link, .. }
            | Self::AckSyncReply { link, .. }
            | Self::Close { link, .. } => Some(*link),
            Self::Relay { frame, .. } => frame.link(),
            Self::Hello { .. }
            | Self::Policy { .. }
            | Self::Message { .. }
            | Self::Routes { .. }
            | Self::NonPersistent { .. }
            | Self::Dropped { .. } => None,
        }
    }
}
