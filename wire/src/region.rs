//! Frames between regions: one link per topic and remote region, several links on one connection.
//!
//! **What**  The sender of a link is the origin region of the entries. `position` is the entry's origin position,
//! `previous` the origin position of the entry forwarded before it on this link ([`Position::EARLIEST`] for the first).
//! Entries that are not to be forwarded leave no trace: `previous` passes over them. The receiver stores an entry only
//! when `previous` equals its watermark, which it derives from its own log. Regions that are not connected speak through
//! others: a frame for a region further on travels inside [`RegionFrame::Relay`].

mod codec;
mod compressed;

pub use codec::{RegionFrameSplitter, decode, encode};
pub use compressed::encode_compressed;

use base::{EntryData, Position, RegionId, RegionName, TopicName};
use bytes::Bytes;

/// Version of this frame format, sent in [`RegionFrame::Hello`].
pub const REGION_PROTOCOL_VERSION: u16 = 1;

/// One frame of the region-to-region protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegionFrame {
    /// First frame in each direction. A wrong name or number ends the connection.
    Hello { version: u16, region: RegionName, number: RegionId },
    /// The sender wants to forward `topic`; `link` is its number for it, unique within the sender's process life.
    Open { link: u64, topic: TopicName },
    /// The receiver is ready: its watermark for this origin (`None`: it holds nothing of it), which copy of the topic
    /// this is, and how many bytes may be under way without an acknowledgement.
    Opened { link: u64, incarnation: u64, watermark: Option<Position>, credit_bytes: u64 },
    /// The receiver will not take the topic; `retry` says whether asking again later makes sense.
    Refused { link: u64, retry: bool, reason: String },
    /// One entry, its stored head and body as the origin's log holds them.
    Entry { link: u64, previous: Position, position: Position, data: EntryData },
    /// Everything up to `position` (inclusive) is durable at the receiver, and the credit window.
    Ack { link: u64, position: Position, credit_bytes: u64 },
    /// `previous` did not match: send again from the entry after `watermark`.
    Rewind { link: u64, watermark: Option<Position> },
    /// From the sender: what is acknowledged of a subscription of the topic (`cursors`). Only to regions that read it.
    AckSync { link: u64, payload: Bytes },
    /// From the receiver: the answer to [`RegionFrame::AckSync`].
    AckSyncReply { link: u64, payload: Bytes },
    /// Never between regions: a region's gateway tells the node that sends on this link that so many bytes of entries have left
    /// its queue.
    Dequeued { link: u64, bytes: u64 },
    /// Either side ends the link.
    Close { link: u64, reason: String },
    /// A replicated policy record (namespace or topic), last writer wins by `(version, region number)`.
    Policy { key: String, version: u64, writer: RegionId, value: Option<Bytes> },
    /// As `Open`, for the entries of a third region, which the sender has a copy of: positions are those at their origin.
    OpenBackfill { link: u64, topic: TopicName, origin: RegionId },
    /// Which regions the sender reaches, and how: each way names the regions on it, the nearest first. It replaces what was
    /// said before.
    Routes { routes: Vec<Vec<RegionName>> },
    /// A frame between two regions that are not connected, for a region on the way; it may be passed on `hops` times more. On every
    /// connection it keeps its order with others of its group.
    Relay { from: RegionName, to: RegionName, hops: u8, group: u64, frame: Box<RegionFrame> },
    /// Inside of `Relay`, in place of an `Entry`: one that went over this connection lately, so that the neighbour has its bytes.
    EntryRef { link: u64, previous: Position, position: Position },
    /// Messages of a non-persistent topic, published in the region that sends them: one body with so many of them. Sent once; whoever
    /// has no use for it now has missed it. Only to regions that read it.
    NonPersistent { topic: TopicName, messages: u32, body: Bytes },
    /// Never between regions: so many messages of a non-persistent topic could not be sent to a region. A region's gateway tells the
    /// node that serves the topic.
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

    /// Whether it brings a message that is sent once, and is lost when there is no room for it.
    pub fn is_non_persistent(&self) -> bool {
        match self {
            Self::NonPersistent { .. } => true,
            Self::Relay { frame, .. } => frame.is_non_persistent(),
            _ => false,
        }
    }

    /// Whether it brings an entry, which is asked for again when it does not come.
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
            | Self::Routes { .. }
            | Self::NonPersistent { .. }
            | Self::Dropped { .. } => None,
        }
    }
}
