//! Events from an endpoint to its owner.

use base::{RegionId, RegionName};
use tokio::sync::OwnedSemaphorePermit;
use wire::region::RegionFrame;

/// Something that happened on a connection. For one region and lane the order is: `Up`, its frames, `Down`, `Up`, …
#[derive(Debug)]
pub enum QuicEvent {
    /// Connected and authenticated as this region.
    Up { region: RegionName, number: RegionId },
    /// The connection is gone; everything that the protocol above has not acknowledged must be resent.
    Down { region: RegionName, reason: String },
    /// One frame. Keep `permit` until the frame's bytes are dropped: it bounds inbound memory.
    Frame { region: RegionName, frame: RegionFrame, permit: FramePermit },
    /// After [`crate::SendStatus::Full`] there is room again.
    Writable { region: RegionName },
    /// Entries with this `link` field have left the queue, so many bytes since the last such event.
    Dequeued { region: RegionName, link: u64, bytes: u64 },
    /// A connection that was alive but sent no responses was closed; follows `Down`.
    HungReset { region: RegionName },
    /// A connection attempt failed; emitted once per cause, with the cause and the remedy.
    Unreachable { region: RegionName, reason: String },
}

/// Holds a share of a peer's inbound bound until dropped.
#[derive(Debug)]
pub struct FramePermit(#[expect(dead_code, reason = "dropping it is its use")] pub(crate) OwnedSemaphorePermit);
