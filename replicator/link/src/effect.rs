//! Inputs and effects of a [`crate::LinkSender`].

use crate::{LinkAlarm, LinkResume};
use base::{EntryData, Position, RequestId};
use wire::region::RegionFrame;

/// Whether an entry is to be forwarded on this link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forward {
    Yes,
    /// Not sent, for example because it came from another region or `replicate_to` excludes the remote.
    Skip,
}

/// One entry of the log, as the owner read it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkEntry {
    pub position: Position,
    pub data: EntryData,
    pub forward: Forward,
    /// Messages of the topic up to and including this entry.
    pub messages_end: u64,
    /// When the broker accepted the entry, Unix milliseconds.
    pub published_ms: u64,
}

/// A failed read; the sender retries it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadFailed;

/// An effect of the sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkEffect {
    /// Send this frame to the remote region, in order with the link's other frames.
    Send(RegionFrame),
    /// Read the log from `from` (inclusive; the next readable position if it does not exist) and respond with `handle_read`: at
    /// least one entry if there is one, an empty list at the end of the log.
    ReadFrom {
        id: RequestId,
        from: Position,
        entries_max: u32,
        bytes_max: u64,
    },
    /// Move the durable link cursor forward: properties before or together with the mark-delete. While entries stream, at most
    /// once in `LinkOptions::report_every`.
    Acked(LinkResume),
    /// Move the durable link cursor back, at once, so that retention keeps what is sent again.
    Rewound(LinkResume),
    Alarm(LinkAlarm),
}

/// The sender's state, for status output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkPhase {
    /// No connection to the remote region.
    Offline,
    /// `Open` was sent and has no response yet.
    Opening,
    Streaming,
    /// Waiting to open again.
    BackingOff,
    /// Stopped by an alarm; retried periodically and on every new connection.
    Halted,
    Closed,
}

/// How far the remote is behind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkLag {
    /// Messages in this region's log that the link has not yet dealt with.
    pub messages: u64,
    /// Age of the oldest entry that waits to be acknowledged, milliseconds; 0 when there is none.
    pub oldest_ms: u64,
    /// Sent and not yet acknowledged.
    pub unacked_bytes: u64,
}

/// Counters since the sender was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkStats {
    pub entries_sent: u64,
    pub rewinds: u64,
    pub opens: u64,
    /// Number of times that the link was reopened after a stall.
    pub stalls: u64,
}
